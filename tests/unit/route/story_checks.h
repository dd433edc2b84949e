/* story_checks.h: the values that a story can read, and its conditions. */
#ifndef KV_TEST_STORY_CHECKS_H
#define KV_TEST_STORY_CHECKS_H

#include <inttypes.h>

#include "tests/unit/route/story.h"

static const char *decimal(uint64_t n)
{
	static char text[24];

	(void)snprintf(text, sizeof text, "%" PRIu64, n);
	return text;
}

static const char *or_none(const char *text)
{
	return text == NULL ? "none" : text;
}

static const char *text_of(struct slice s)
{
	static char text[MAX_WIDTH];

	text[0] = '\0';
	append(text, (const char *)s.p, s.n);
	return text;
}

static const char *target_value(const char *key)
{
	const struct fake_rev *rev = at(PART(target), slice_str(key));

	return rev == NULL ? "none" : text_of(rev->value);
}

static unsigned target_count(const char *prefix)
{
	const struct fake_world *target = PART(target);
	unsigned n = 0;

	for (size_t i = 0; i < target->n_keys; i++) {
		const struct fake_key *key = target->keys[i];

		n += fake_now(key)->present &&
		     after(text_of(key->key), prefix) != NULL;
	}
	return n;
}

static unsigned times_logged(const char *text)
{
	unsigned n = 0;

	assert_non_null(story.lab);
	assert_false(story.is_log_full);
	for (const char *p = story.log; (p = strstr(p, text)) != NULL; p++) {
		n++;
	}
	return n;
}

static const struct fake_rev *target_key(const char *key)
{
	const struct fake_rev *rev = at(PART(target), slice_str(key));

	if (rev == NULL) {
		script_fail("the target has no key %s", key);
	}
	return rev;
}

static bool is_on_our_lease(const char *key)
{
	const struct fake_rev *rev = target_key(key);
	const struct store *to = *PART(to);
	const struct fake_lease *lease =
	    fake_lease_find(PART(target), rev->lease);

	if (!fake_is_leased(rev->value) || lease == NULL) {
		return false;
	}
	return lease->name != 0 ||
	       (to->lease != NULL && rev->lease == to->lease->lease);
}

static unsigned times_created(const char *key)
{
	const struct fake_key *k = fake_find(PART(target), slice_str(key));
	unsigned n = 0;

	for (size_t i = 0; k != NULL && i < k->n; i++) {
		n += k->revs[i].present && (i == 0 || !k->revs[i - 1].present);
	}
	return n;
}

static uint64_t open_intents(void)
{
	struct state_summary *all;
	struct kv_err err = {0};
	struct arena arena = {0};
	uint64_t found;
	size_t n;

	assert_int_equal(state_summaries(*PART(state), &arena, &all, &n, &err),
			 KV_OK);
	assert_int_equal(n, 1);
	found = all[0].intents;
	arena_free(&arena);
	return found;
}

static const struct state_lease *saved_lease(void)
{
	static struct state_lease lease;
	struct kv_err err = {0};

	assert_int_equal(state_lease_load(*PART(state), the_route()->env.route,
					  &lease, &err),
			 KV_OK);
	return &lease;
}

/* How often the round has read its first suspect. */
static unsigned suspects_reads(void)
{
	const struct suspects *s = &the_route()->verify.round.suspects;

	return s->n == 0 ? 0 : s->list[0].reads;
}

static const char *why_deleted(const char *key)
{
	struct state_deleted deleted = {.why = NULL};
	struct kv_err err = {0};
	struct arena arena = {0};
	const char *why = "none";
	bool found;

	assert_int_equal(state_deleted_get(*PART(state), the_route()->env.route,
					   slice_str(key), &arena, &deleted,
					   &found, &err),
			 KV_OK);
	if (found) {
		why = text_of(slice_str(or_none(deleted.why)));
	}
	arena_free(&arena);
	return why;
}

#define TEXT(word, value)     \
	if (is(name, word)) { \
		return value; \
	}
#define NUMBER(word, value) TEXT(word, decimal(value))
#define FIELD(member) NUMBER(#member, st.member)

static const char *verify_value(const char *name)
{
	struct route_status st;
	const uint64_t *n = st.verify.n;

	route_status(the_route(), &st);
	NUMBER("verify.missing", n[STATE_MISSING])
	NUMBER("verify.extra", n[STATE_EXTRA])
	NUMBER("verify.changed", n[STATE_CHANGED] + n[STATE_NEWER])
	NUMBER("verify.newer", n[STATE_NEWER])
	NUMBER("verify.found", state_count_differences(n))
	FIELD(verify.repairs.keys)
	FIELD(verify.repairs.n)
	FIELD(verify.interval_ms)
	FIELD(verify.is_overdue)
	FIELD(verify.began_ms)
	FIELD(verify.keys)
	FIELD(verify.ended_ms)
	FIELD(verify.ended_keys)
	FIELD(verify.n_first)
	TEXT("verify.first",
	     st.verify.n_first == 0 ? "none" : text_of(st.verify.first[0].key))
	script_fail("unknown value '%s'", name);
}

static const char *counts_value(const char *name)
{
	struct route_counts counts;

	route_counts(the_route(), &counts);
	NUMBER("counts.mass_deletes", counts.mass_deletes)
	NUMBER("counts.no_space_errors", counts.errors[COUNT_ERROR_NO_SPACE])
	NUMBER("counts.source_errors", counts.sides[COUNT_SOURCE])
	NUMBER("counts.agent_errors", counts.sides[COUNT_AGENT])
	script_fail("unknown value '%s'", name);
}

static const char *status_value(const char *name)
{
	static struct route_status st;

	route_status(the_route(), &st);
	TEXT("phase", route_phase_name(st.phase))
	TEXT("held", or_none(st.held))
	TEXT("command", or_none(st.command))
	TEXT("error", kv_status_name(st.error.status))
	TEXT("health", health_level_name(st.health.level))
	TEXT("health.reason", st.health.reason)
	TEXT("outage.error", kv_status_name(st.outage.error.status))
	TEXT("outage.side", count_side_name(&st.outage.error))
	FIELD(health.since_ms)
	FIELD(outage.since_ms)
	FIELD(outage.ended_ms)
	FIELD(phase_since_ms)
	FIELD(lag_ms)
	FIELD(refused)
	FIELD(applied)
	FIELD(saved)
	FIELD(end_index)
	FIELD(hold)
	FIELD(held_keys)
	FIELD(foreign)
	FIELD(quarantine)
	FIELD(conflicts_open)
	FIELD(looks_for_hidden)
	FIELD(paused)
	FIELD(paused_since_ms)
	FIELD(paused_until_ms)
	FIELD(counters.repaired)
	FIELD(counters.conflicts)
	FIELD(counters.reconciles)
	FIELD(counters.unknown)
	FIELD(counters.splits)
	script_fail("unknown value '%s'", name);
}

/* A value such as "count:/prefix". */
static const char *value_with_argument(const char *word)
{
	size_t colon = strcspn(word, ":");
	const char *argument = word + colon + 1;
	char name[MAX_WIDTH] = "";

	append(name, word, colon);
	NUMBER("count", target_count(argument))
	NUMBER("log", times_logged(argument))
	NUMBER("leased", is_on_our_lease(argument))
	NUMBER("created", times_created(argument))
	NUMBER("version", target_key(argument)->version.a)
	TEXT("why_deleted", why_deleted(argument))
	script_fail("unknown value '%s'", word);
}

/* The result is valid until the next call. */
static const char *value_of(const char *name)
{
	if (name[0] == '/') {
		return target_value(name);
	}
	if (strchr(name, ':') != NULL) {
		return value_with_argument(name);
	}
	if (after(name, "verify.") != NULL) {
		return verify_value(name);
	}
	if (after(name, "counts.") != NULL) {
		return counts_value(name);
	}
	TEXT("answer", kv_status_name(story.command.err.status))
	TEXT("answer.text", story.command.err.text)
	NUMBER("target.leases",
	       PART(target)->leases == NULL ? 0 : PART(target)->leases->id)
	NUMBER("now", PART(sched)->now_ms)
	NUMBER("wall", sched_wall(&PART(sched)->base))
	NUMBER("reconciled", the_world()->reconciles > 0)
	NUMBER("reconciled.times", the_world()->reconciles)
	NUMBER("planned", the_world()->planned)
	NUMBER("state.intents", open_intents())
	TEXT("state.lease", saved_lease()->id)
	NUMBER("state.lease_ttl", saved_lease()->ttl_ms)
	NUMBER("round.began_ms", the_route()->verify.done.began_ms)
	NUMBER("round.reads", suspects_reads())
	NUMBER("source.index", PART(source)->index)
	NUMBER("target.index", PART(target)->index)
	NUMBER("target.held_writes", PART(target)->held_writes)
	NUMBER("target.has_late_writes",
	       !list_empty(&PART(target)->late_writes))
	NUMBER("stores.scans", PART(counts)->scans)
	NUMBER("stores.pages_lost", PART(counts)->pages_lost)
	NUMBER("stores.refused", PART(counts)->refused)
	NUMBER("stores.kept_equal", PART(counts)->kept_equal)
	NUMBER("stores.guards_failed", PART(counts)->guards_failed)
	NUMBER("stores.unknown_done", PART(counts)->unknown_done)
	NUMBER("stores.unknown_never", PART(counts)->unknown_never)
	NUMBER("stores.unknown_later", PART(counts)->unknown_later)
	return status_value(name);
}

static bool compare(const char *actual, const char *op, const char *wanted)
{
	if (is(op, "=")) {
		return is(actual, wanted);
	}
	if (is(op, "!=")) {
		return !is(actual, wanted);
	}
	if (is(op, "contains")) {
		return strstr(actual, wanted) != NULL;
	}
	if (is(op, ">")) {
		return number(actual) > number(wanted);
	}
	if (is(op, ">=")) {
		return number(actual) >= number(wanted);
	}
	if (is(op, "<")) {
		return number(actual) < number(wanted);
	}
	if (is(op, "<=")) {
		return number(actual) <= number(wanted);
	}
	script_fail("unknown comparison '%s'", op);
}

/* Of "VALUE OP TEXT and ...": the first value that is not as stated, or NULL.
 */
static const char *first_mismatch(const struct statement *st)
{
	if (st->n % 4 != 0) {
		script_fail("a condition is incomplete");
	}
	for (unsigned i = 0; i < st->n; i += 4) {
		if (i > 0 && !is(st->word[i], "and")) {
			script_fail("unknown word '%s'", st->word[i]);
		}
		if (!compare(value_of(st->word[i + 1]), st->word[i + 2],
			     st->word[i + 3])) {
			return st->word[i + 1];
		}
	}
	return NULL;
}

static void do_expect(const struct statement *st)
{
	const char *name = first_mismatch(st);

	if (name != NULL) {
		script_fail("%s is '%s'", name, value_of(name));
	}
}

static void do_until(const struct statement *st)
{
	for (unsigned i = 0; i < STEPS_MAX && first_mismatch(st) != NULL; i++) {
		one_step();
	}
	do_expect(st);
}

#endif /* KV_TEST_STORY_CHECKS_H */
