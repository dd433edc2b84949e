/* test_quarantine.c: keys in quarantine delay nothing when a route starts
 * again. Each cause of quarantine meets each way to start, first with FEW keys
 * below /app/q, and then with MANY. */
#include <stdio.h>
#include <stdlib.h>

#include "state/commit.h"
#include "story_team.h"

#define FEW 20U
#define MANY 100U
/* Beside its first changes, a route reads one page of hidden keys. */
#define HIDDEN_PAGE 250U
/* The first retry of 16 keys may come before or after the new change. */
#define SPARE_REQUESTS 28U

#define KEYS "/app/q"
#define BACK                                                   \
	"- {name: back, source: 'fake://west:1/app', target: " \
	"'fake://east:1/app'}\n"
#define SHARER                                                 \
	"- {name: more, source: 'fake://east:1/cfg', target: " \
	"'fake://west:1/app'}\n"

static unsigned n_keys, requests, hidden_reads;
static bool has_rivals;

/* `value` NULL: deletes them. */
static void write_keys(struct fake_world *w, const char *value)
{
	char key[32];

	fake_begin(w);
	for (unsigned i = 0; i < n_keys; i++) {
		(void)snprintf(key, sizeof key, KEYS "%05u", i);
		if (value != NULL) {
			fake_put(w, slice_str(key), slice_str(value),
				 FAKE_OWNER);
		} else {
			fake_delete(w, slice_str(key), FAKE_OWNER);
		}
	}
	fake_end(w);
}

/* Locks and journals are polled, so their requests do not count. */
static int screen(struct fake_world *w, enum fake_access access,
		  struct slice key)
{
	/* At such a moment, a full store would carry the write out. */
	if (w->no_space_until_ms != 0 && story_now() % 4 == 0) {
		return FAKE_STALLS;
	}
	if (access != FAKE_WATCHES && slice_starts(key, slice_str("/app"))) {
		requests++;
	}
	if (access == FAKE_READS && w == west && w->hidden.n > 0 &&
	    !w->lets_read && slice_starts(key, w->hidden)) {
		hidden_reads++;
	}
	if (has_rivals && w == west && access == FAKE_WRITES &&
	    slice_starts(key, slice_str(KEYS))) {
		write_keys(west, "rival");
	}
	return KV_OK;
}

/* ---- the causes ---- */

static void hide(void)
{
	west->hidden = slice_str(KEYS);
}

static void deny(void)
{
	hide();
	west->lets_read = true;
}

static void hide_at_source(void)
{
	east->hidden = slice_str(KEYS);
	run(host_a, "ctl reconcile app", 0, "");
}

static void fill_target(void)
{
	west->no_space_until_ms = SITE_FOREVER;
}

static void contest(void)
{
	has_rivals = true;
}

static void break_saving(void)
{
	refuse(disk, FAKE_WRITES, "", KV_BROKEN);
	write_keys(west, "theirs");
}

static void remove_causes(void)
{
	east->hidden = west->hidden = slice_str("");
	west->no_space_until_ms = 0;
	has_rivals = false;
	repair(disk);
}

#define MAX_VALUE 4096
static char too_large[MAX_VALUE + 2];

static const struct cause {
	const char *name;
	void (*begin)(void); /* may be NULL */
	const char *value;   /* that the source then writes; NULL: it deletes */
	bool needs_client;   /* at west, whose writes a pair would copy back */
} causes[] = {
    {"denied_deletes", deny, NULL, false},
    {"denied_puts", deny, "2", false},
    {"hidden_deletes", hide, NULL, false},
    {"hidden_puts", hide, "2", false},
    {"contested_deletes", contest, NULL, true},
    {"contested_puts", contest, "2", true},
    {"unsaved_deletes", break_saving, NULL, true},
    {"unsaved_puts", break_saving, "2", true},
    {"hidden_source", hide_at_source, "2", false},
    {"no_room", fill_target, "2", false},
    {"too_large", NULL, too_large, false},
};

/* ---- the ways to start ---- */

/* It is a delete, which even a full target takes. */
static void make_new_change(void)
{
	erase(east, "/app/z");
	requests = hidden_reads = 0;
}

static void restart(void)
{
	stop_agent(host_a);
	make_new_change();
	start_agent(host_a);
}

static void resume(void)
{
	run(host_a, "ctl pause app", 0, "");
	make_new_change();
	(void)start(host_a, "ctl resume app");
}

static void reload_route(void)
{
	requests = hidden_reads = 0;
	reload(host_a,
	       "routes:\n- {name: app, source: 'fake://east:1/app', target: "
	       "'fake://west:1,west-b:1/app'}\n");
	AWAIT(requests > 0); /* the new route checks its stores */
	erase(east, "/app/z");
}

static void take_over(void)
{
	start_agent(host_b);
	await_in_phase(host_b, "STANDBY", TTL);
	kill_agent(host_a);
	make_new_change();
}

static const struct way {
	const char *name;
	const char *conf;
	void (*start_again)(void);
	bool infers_deletes;
} ways[] = {
    {"restart", APP, restart, false},
    {"listing_source", APP_WITH("max_delete: 400"), restart, true},
    {"pair", APP BACK, restart, false},
    {"shared_target", APP SHARER, restart, false},
    {"resume", APP, resume, false},
    {"reload", APP, reload_route, false},
    {"take_over", HA APP, take_over, false},
};

/* ---- each cause with each way ---- */

struct row {
	char name[64];
	const struct cause *cause;
	const struct way *way;
};

static bool is_possible(const struct row *row)
{
	if (row->way->start_again == take_over) {
		return row->cause->begin !=
		       fill_target; /* the journal needs room */
	}
	return !row->cause->needs_client ||
	       strstr(row->way->conf, BACK) == NULL;
}

static unsigned long count_quarantined(void)
{
	static const char field[] = "\"quarantine\":";
	struct process *p = start(host_a, "status app --json");

	ends(p, 0, field);
	return strtoul(strstr(p->output, field) + strlen(field), NULL, 10);
}

static void quarantine(const char *conf, const struct cause *cause, unsigned n)
{
	n_keys = n;
	has_rivals = false;
	east->kind.caps.denies_keys = west->kind.caps.denies_keys = true;
	west->kind.caps.write_timeout_ms = 15 * SECONDS;
	west->kind.caps.max_value = MAX_VALUE;
	west->kind.caps.max_ops = 4; /* so that work for each key shows */
	/* The store that hides keys is like Consul. */
	if (cause->begin == hide) {
		infer_deletes(west);
	} else if (cause->begin == hide_at_source) {
		infer_deletes(east);
	}
	east->screen = west->screen = screen;
	write_keys(east, "1");
	put(east, "/app/z", "1");
	begin_mirror(conf);
	/* A start recognizes the stores by their newest keys. */
	put_many(east, "/app/new", 10);
	pass_time(SECONDS);
	if (cause->begin != NULL) {
		cause->begin();
	}
	write_keys(east, cause->value);
	pass_time(12 * SECONDS);
	assert_int_equal(count_quarantined(), n);
}

static unsigned count_requests(const struct row *row, unsigned n)
{
	unsigned counted;

	if (row->way->infers_deletes) {
		infer_deletes(east);
	}
	if (row->cause->begin == hide) {
		n += HIDDEN_PAGE;
	}
	quarantine(row->way->conf, row->cause, n);
	row->way->start_again();
	AWAIT(has(west, "/app/z", NULL));
	/* It is chance how much of the hidden page comes before the new change.
	 */
	counted = requests - KV_MIN(hidden_reads, HIDDEN_PAGE);
	remove_causes();
	if (row->cause->value == NULL) {
		AWAIT(count_keys(west, KEYS, "") == 0);
	}
	return counted;
}

static void more_keys_cost_no_more_requests(void **state)
{
	unsigned few = count_requests(*state, FEW);
	unsigned many;

	story_close(state);
	story_open(state);
	many = count_requests(*state, MANY);
	assert_in_range(many, 1, few + SPARE_REQUESTS);
}

static int run_rows(void)
{
	static struct row rows[KV_COUNT(causes) * KV_COUNT(ways)];
	struct CMUnitTest tests[KV_COUNT(rows)];
	size_t n = 0;

	memset(too_large, 'x', MAX_VALUE + 1);
	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		struct row *row = &rows[i];

		row->cause = &causes[i / KV_COUNT(ways)];
		row->way = &ways[i % KV_COUNT(ways)];
		if (!is_possible(row)) {
			continue;
		}
		(void)snprintf(row->name, sizeof row->name, "%s-%s",
			       row->cause->name, row->way->name);
		tests[n++] = (struct CMUnitTest){
		    .name = row->name,
		    .test_func = more_keys_cost_no_more_requests,
		    .setup_func = story_open,
		    .teardown_func = story_close,
		    .initial_state = row};
	}
	return _cmocka_run_group_tests("rows", tests, n, NULL, NULL);
}

/* ---- one denied delete ---- */

#define KEY KEYS "00000"

static void deny_delete(const char *conf)
{
	quarantine(conf, &causes[0], 1);
}

static void run_job(int code, const char *text)
{
	ends(site_spawn(host_a, "sync -c %s --timeout 5s", host_a->conf_path),
	     code, text);
}

static void a_job_does_not_wait(void **state KV_UNUSED)
{
	deny_delete(APP_WITH("max_delete: 0"));
	stop_agent(host_a);
	put(east, "/app/a", "2");
	run_job(1, "quarantine");
	assert_true(has(west, "/app/a", "2"));
	run_job(1, "quarantine");
	remove_causes();
	run_job(0, "");
	assert_true(has(west, KEY, NULL));
}

/* Version 0.8 kept the intent of a refused delete with its guard, so it looks
 * like a delete that may still be on its way. */
static void make_state_old(void)
{
	struct state_commit c = {
	    .route = 1, .n_close_intents = 1, .n_keep_intents = 1};
	struct state_intent *intent;
	struct arena arena = {0};
	struct kv_err err = {0};
	struct state *st;
	uint8_t *bytes;
	int64_t *id;
	size_t n;

	assert_int_equal(
	    state_from_dump(host_a->state.p, host_a->state.n, &st, &err),
	    KV_OK);
	assert_int_equal(
	    state_intents_load(st, c.route, &arena, &intent, &id, &n, &err),
	    KV_OK);
	assert_int_equal(n, 1);
	intent->versioned = true;
	c.close_intents = id;
	c.keep_intents = intent;
	assert_int_equal(state_commit(st, &c, &err), KV_OK);
	assert_int_equal(state_dump(st, &bytes, &n, &err), KV_OK);
	host_a->state = region_dup(&host_a->site->region, slice_of(bytes, n));
	kv_free(bytes);
	arena_free(&arena);
	state_close(st);
}

static void and_only_once_after_an_upgrade(void **state KV_UNUSED)
{
	deny_delete(APP);
	stop_agent(host_a);
	make_state_old();
	ends(site_spawn(host_a, "sync -c %s", host_a->conf_path), 1,
	     "quarantine");
	run_job(1, "quarantine");
}

static void nor_if_the_key_returns(void **state KV_UNUSED)
{
	deny_delete(APP);
	stop_agent(host_a);
	put(east, KEY, "1");
	run_job(0, "");
}

static void a_pause_does_not_stop_the_reverse_route(void **state KV_UNUSED)
{
	deny_delete(APP BACK);
	run(host_a, "ctl pause app", 0, "");
	put(west, KEY, "theirs");
	put(west, "/app/b", "2");
	AWAIT(has(east, "/app/b", "2"));
}

static void but_a_delete_that_was_sent_reserves_its_key(void **state KV_UNUSED)
{
	begin_mirror(APP BACK);
	west->fate = FATE_NEVER;
	refuse(west, FAKE_WRITES, "/app/a", KV_UNKNOWN_OUTCOME);
	erase(east, "/app/a");
	AWAIT(refusals(west) > 0);
	take_down(west);
	run(host_a, "ctl pause app", 0, "");
	kill_agent(host_a);
	repair(west);
	start_agent(host_a);
	pass_time(30 * SECONDS);
	put(west, "/app/a", "theirs");
	pass_time(30 * SECONDS);
	assert_true(has(east, "/app/a", NULL) && has(west, "/app/a", "theirs"));
	put(west, "/app/b", "2");
	pass_time(30 * SECONDS);
	assert_true(has(east, "/app/b", "1"));
	run(host_a, "ctl resume app", 0, "");
	AWAIT(has(east, "/app/b", "2"));
}

static void a_retry_without_an_answer_is_awaited(void **state KV_UNUSED)
{
	deny_delete(APP);
	remove_causes();
	west->fate = FATE_LATER;
	refuse(west, FAKE_WRITES, KEY, KV_UNKNOWN_OUTCOME);
	AWAIT(refusals(west) > 0);
	kill_agent(host_a);
	repair(west);
	put(east, KEY, "1");
	start_agent(host_a);
	AWAIT(has(west, KEY, NULL));
	pass_time(15 * SECONDS);
	assert_true(has(west, KEY, "1"));
	run(host_a, "status app --json", 0, "\"conflicts\":0");
}

/* ---- a stop while deletes are being refused ---- */

static int pass_one_write(struct fake_world *w KV_UNUSED,
			  enum fake_access access, struct slice key)
{
	if (access != FAKE_WRITES || !slice_starts(key, slice_str("/app/"))) {
		return KV_OK;
	}
	requests++;
	return requests == 1 ? KV_OK : KV_NOT_REACHABLE;
}

/* The stop comes after the refusal, and before the rest of its batch. */
static void stop_among_refusals(const char *conf)
{
	west->kind.caps.denies_keys = true;
	put(east, KEY, "1");
	put(east, "/app/z", "1");
	begin_mirror(conf);
	pass_time(SECONDS);
	deny();
	requests = hidden_reads = 0;
	west->screen = pass_one_write;
	fake_begin(east);
	fake_delete(east, slice_str(KEY), FAKE_OWNER);
	fake_delete(east, slice_str("/app/z"), FAKE_OWNER);
	fake_end(east);
	AWAIT(requests > 1);
	stop_agent(host_a);
	west->screen = NULL;
	start_agent(host_a);
	AWAIT(has(west, "/app/z", NULL));
	run(host_a, "ctl reconcile app", 0, "");
	pass_time(12 * SECONDS);
	assert_int_equal(count_quarantined(), 1);
	remove_causes();
	AWAIT(has(west, KEY, NULL));
}

static void a_stop_turns_no_delete_into_a_hold(void **state KV_UNUSED)
{
	stop_among_refusals(APP_WITH("max_delete: 0"));
}

static void nor_in_a_pair(void **state KV_UNUSED)
{
	stop_among_refusals(APP_WITH("max_delete: 0") BACK);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    STORY(a_job_does_not_wait),
	    STORY(and_only_once_after_an_upgrade),
	    STORY(nor_if_the_key_returns),
	    STORY(a_pause_does_not_stop_the_reverse_route),
	    STORY(but_a_delete_that_was_sent_reserves_its_key),
	    STORY(a_retry_without_an_answer_is_awaited),
	    STORY(a_stop_turns_no_delete_into_a_hold),
	    STORY(nor_in_a_pair),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(tests, NULL, NULL) + run_rows() != 0;
}
