/* cutover_findings.c: puts the findings of a cutover into words, and aborts it
 * if one of them blocks. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "agent/cutover/cutover_int.h"
#include "agent/cutover/failover/route_relation.h"
#include "store/base/text/duration.h"
#include "store/base/text/shell_word.h"
#include "store/base/text/shown.h"
#include "store/internal/unreadable.h"

void cutover_find(struct cutover *c, enum finding_kind kind, uint64_t n,
		  const char *fmt, ...)
{
	struct finding *f = &c->st.found[kind];
	va_list args;

	f->n = n;
	va_start(args, fmt);
	(void)vsnprintf(f->text, sizeof f->text, fmt, args);
	va_end(args);
}

void cutover_add_finding(struct cutover *c, enum finding_kind kind, uint64_t n,
			 const char *text)
{
	const struct finding before = c->st.found[kind];

	cutover_find(c, kind, before.n + n, "%s%s%s", before.text,
		     before.n > 0 ? "; " : "", text);
}

/* "2 keys are excluded, such as /a: ADVICE". `one` and `many` follow the
 * number. */
static void describe_keys(struct cutover *c, enum finding_kind kind,
			  const char *one, const char *many, const char *advice)
{
	const struct finding *f = &c->st.found[kind];

	cutover_find(c, kind, f->n, "%" PRIu64 " %s, such as %s: %s", f->n,
		     plural(f->n, one, many), f->example, advice);
}

void cutover_take_forecast(struct cutover *c, const struct forecast *f)
{
	for (size_t i = 0; i < f->n_entries; i++) {
		const struct forecast_entry *e = &f->entries[i];
		struct finding *found = &c->st.found[e->kind];
		size_t n = strlen(found->text);

		if (i == 0 || f->entries[i - 1].kind != e->kind) {
			*found = e->finding;
		} else {
			found->n += e->finding.n;
			(void)snprintf(found->text + n, sizeof found->text - n,
				       "; %s", e->finding.text);
		}
	}
}

/* Not if it fails over too, or reads none of the keys that move. */
static bool is_left_behind(const struct agent_route *reader, const void *ctx)
{
	const struct cutover *c = ctx;
	enum source_sharing sharing;

	if (c->st.order.kind != CUTOVER_FAILOVER || c->st.order.back) {
		return true;
	}
	sharing =
	    route_relation_of(agent_find(c->agent, c->name), reader).sharing;
	return sharing != SHARING_TWIN && sharing != SHARING_SPLIT &&
	       !failover_forces_too(c, reader);
}

enum cutover_result cutover_check_neighbours(struct cutover *c)
{
	const struct agent_route *r = agent_find(c->agent, c->name);
	const char *other = c->keeper.ask.other_primary;
	struct finding *left = &c->st.found[FINDING_LEFT_BEHIND];

	cutover_find(
	    c, FINDING_OTHER_PRIMARY, other[0] != '\0',
	    "the old store has already handed over to %s, so this switch "
	    "makes two primaries, and nothing mirrors one into the other",
	    other);
	if (r != NULL) {
		left->n = agent_name_readers(
		    r, c->st.order.back ? AGENT_TARGET : AGENT_SOURCE,
		    is_left_behind, c,
		    c->failover.is_forced && !c->st.order.back, left->text,
		    sizeof left->text);
	}
	return CUTOVER_PROCEED;
}

static const char *usual_lease_life(const char *backend)
{
	if (strcmp(backend, "zookeeper") == 0) {
		return "a session that is not closed lasts until its timeout, "
		       "which is at most 40 s by default";
	}
	if (strcmp(backend, "consul") == 0) {
		return "a session that is not renewed lasts up to twice its "
		       "TTL, or as long as its node if it has no TTL";
	}
	return "a lease that is not renewed lasts until its TTL has passed";
}

/* How long leases last if their clients stop without ending them. */
static const char *lease_life(const struct cutover *c, char *text, size_t cap)
{
	char left[DURATION_TEXT_MAX], timeout[DURATION_TEXT_MAX];

	if (c->look.lease_left_ms == 0) {
		return usual_lease_life(store_backend(c->live->source));
	}
	(void)snprintf(text, cap,
		       "unless they are revoked, the leases have up to %s left "
		       "(--timeout is %s)",
		       duration_about(left, sizeof left, c->look.lease_left_ms),
		       duration_text(c->st.order.timeout_ms, timeout));
	return text;
}

void cutover_describe_leases(struct cutover *c, const struct cutover_keys *k)
{
	struct finding *f = &c->st.found[FINDING_LEASES];
	enum conf_leases leases = c->live->conf.leases;
	char life[128];

	*f = (struct finding){0};
	if (k->listed == 0) {
		return;
	}
	finding_add_key(f, k->key[0]);
	f->n = k->n;
	(void)snprintf(
	    f->brief, sizeof f->brief, "%" PRIu64 " %s %s%.100s): %s must %s.",
	    f->n,
	    store_capabilities(c->live->source)->hierarchical ? "ephemeral"
							      : "leased",
	    plural(f->n, "key (", "keys (such as "), f->example,
	    plural(f->n, "its client", "their clients"),
	    leases == CONF_LEASES_SKIP
		? plural(f->n, "create it again", "create them again")
		: "exit first");
	if (leases == CONF_LEASES_SKIP) {
		describe_keys(
		    c, FINDING_LEASES, "key has a lease or session",
		    "keys have a lease or session",
		    "leases: skip leaves these keys out, so their clients "
		    "must create them again in the new store");
		return;
	}
	cutover_find(
	    c, FINDING_LEASES, f->n,
	    "%" PRIu64 " %s to leases or sessions of running clients, such "
	    "as %.60s: %s. The switch waits until they end, and these keys are "
	    "deleted with them. With leases: skip, it does not wait, and the "
	    "new store lacks these keys",
	    f->n, plural(f->n, "key belongs", "keys belong"), f->example,
	    lease_life(c, life, sizeof life));
}

/* In both directions, these are keys of ROUTE's target. */
static void describe_foreign(struct cutover *c)
{
	const struct finding *f = &c->st.found[FINDING_FOREIGN];

	cutover_find(
	    c, FINDING_FOREIGN, f->n,
	    "%" PRIu64
	    " %s only at %s, such as %s: the applications will %s such keys",
	    f->n, plural(f->n, "foreign key exists", "foreign keys exist"),
	    c->st.labels[AGENT_TARGET], f->example,
	    c->st.order.back ? "no longer see" : "see");
}

/* `ctl reconcile` is offered only where it would end the differences. */
static char *advice_for_different(const struct cutover *c,
				  const struct route_status *st)
{
	const char *new_store = cutover_new_label(&c->st);

	if (st->left_alone > 0) {
		return kv_asprintf(
		    "to end a difference that the last cutover accepted, "
		    "write its key again at %s; for any other, find out what "
		    "writes to %s",
		    cutover_old_label(&c->st), new_store);
	}
	if (c->live->conf.drift == CONF_DRIFT_KEEP) {
		return kv_asprintf("find out what writes to %s; `drift: keep` "
				   "keeps its changes",
				   new_store);
	}
	return kv_asprintf(
	    "find out what writes to %s; "
	    "`kvmirror ctl reconcile %s%s` overwrites its changes",
	    new_store, ROUTE_WORD(c->st.from), c->options);
}

static void describe_different(struct cutover *c, const struct route_status *st)
{
	const struct cutover_keys *different = &c->st.different;
	char *advice = advice_for_different(c, st);
	char keys[200];

	cutover_find(c, FINDING_DIFFERENT, different->n,
		     "%" PRIu64 " %s between the stores, such as %s: %s",
		     different->n,
		     plural(different->n, "key differs", "keys differ"),
		     cutover_name_keys(different, keys, sizeof keys), advice);
	kv_free(advice);
}

void cutover_describe_compared(struct cutover *c)
{
	struct finding *found = c->st.found;
	struct route_status st;

	agent_status(c->live, &st);
	/* Counters have a finding of their own. */
	st.quarantine -= KV_MIN(st.quarantine, st.n_counters_behind);
	cutover_find(c, FINDING_UNMIRRORED,
		     KV_MAX(st.quarantine + st.conflicts_open,
			    found[FINDING_UNMIRRORED].n),
		     "route %s does not mirror all keys: %" PRIu64
		     " in quarantine, %" PRIu64
		     " with the target's version kept%s%s: "
		     "see `kvmirror status%s --list %s`",
		     c->st.from, st.quarantine, st.conflicts_open,
		     found[FINDING_UNMIRRORED].n > 0 ? ", such as " : "",
		     found[FINDING_UNMIRRORED].example, c->options,
		     st.quarantine > 0 ? "quarantine" : "conflicts");
	describe_different(c, &st);
	/* That may have begun since the look. */
	if (forecast_hides_wanted_keys(&c->live->conf, c->live->source)) {
		cutover_find(c, FINDING_UNLISTED, 1, "%s",
			     store_why_hiding(c->live->source));
	}
	describe_foreign(c);
	describe_keys(
	    c, FINDING_EXPIRED, "znode has disappeared from ZooKeeper",
	    "znodes have disappeared from ZooKeeper",
	    "the server removes containers and TTL znodes by itself, and "
	    "a client's delete looks the same; the switch recreates them "
	    "as persistent znodes");
	describe_keys(
	    c, FINDING_STALE, "stale key is still in the new store",
	    "stale keys are still in the new store",
	    "applications have deleted them, but the route did not copy the "
	    "deletes");
	forecast_revision(c->look.forecast, c->st.index, c->pass.source_index,
			  &found[FINDING_REVISION]);
}

void cutover_describe_unfit(struct cutover *c)
{
	bool rejoins = c->st.order.kind == CUTOVER_REJOIN;
	/* The values are in the store that the former route copied from. */
	const char *holder =
	    rejoins ? cutover_old_label(&c->st) : cutover_new_label(&c->st);
	const char *other =
	    rejoins ? cutover_new_label(&c->st) : cutover_old_label(&c->st);
	struct finding *found = &c->st.found[FINDING_UNFIT];
	struct cutover_keys keys = {0};
	char names[KV_ERR_TEXT_MAX];

	*found = (struct finding){0};
	cutover_take_keys(&c->adopt->kept, &keys);
	if (keys.n > 0) {
		finding_add_key(found, keys.key[0]);
		cutover_find(
		    c, FINDING_UNFIT, keys.n,
		    "%s could not hold %" PRIu64
		    " %s, such as %s: %s at %s, which has the only copy",
		    other, keys.n, plural(keys.n, "value", "values"),
		    cutover_name_keys(&keys, names, sizeof names),
		    plural(keys.n, "it stays", "they stay"), holder);
	}
	cutover_clear_keys(&keys);
}

enum cutover_result cutover_check_findings(struct cutover *c)
{
	const struct finding *first = NULL;
	unsigned others = 0;
	char more[64] = "";

	for (enum finding_kind kind = 0; kind < FINDING_KINDS; kind++) {
		if (!finding_blocks(kind) || c->st.found[kind].n == 0) {
			continue;
		}
		if (first == NULL) {
			first = &c->st.found[kind];
		} else {
			others++;
		}
	}
	if (first == NULL || c->st.order.accept) {
		return CUTOVER_PROCEED;
	}
	if (others > 0) {
		(void)snprintf(more, sizeof more, " (and %u more %s)", others,
			       plural(others, "problem", "problems"));
	}
	return cutover_abort(c, CUTOVER_ABORTED,
			     "%.430s%s; --accept-differences switches anyway",
			     first->text, more);
}
