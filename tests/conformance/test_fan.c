/* test_fan.c: several watches of one store over the same directory: each is
 * told what it would be told alone, and they share one watch at the server (see
 * store/watch/hub.h, of which alone these tests know more than a user does). */
#include <stdio.h>

#include "store/watch/hub.h"
#include "tests/conformance/suite.h"

#define TAILS 4
#define KEYS 8
#define WAIT_MS 120000

/* A watch that is always asked. */
struct fan {
	struct world *w;
	struct tail *tails[TAILS];
	struct call *calls[TAILS];
	bool rests[TAILS];   /* not asked for now */
	char last[KEYS][16]; /* value; "": none */
};

static struct slice name_of(struct world *w, size_t key)
{
	return world_key(w, "/s/k%zu", key);
}

static void open_tail(struct fan *f, size_t i, uint64_t after)
{
	f->tails[i] = tail_open(f->w, f->w->st, S("/s"), after);
	f->calls[i] = NULL;
}

static void close_tail(struct fan *f, size_t i)
{
	tail_close(f->tails[i]);
	if (f->calls[i] != NULL) {
		call_wait(f->calls[i]); /* canceled */
		f->calls[i] = NULL;
	}
}

/* Takes what has come, asks again. */
static void serve(struct fan *f, size_t i)
{
	struct tail *t = f->tails[i];

	if (f->calls[i] != NULL && f->calls[i]->called > 0) {
		expect_code(tail_take(t, f->calls[i]), KV_OK);
		f->calls[i] = NULL;
	}
	if (f->calls[i] == NULL && !f->rests[i]) {
		f->calls[i] = start_next(f->w, t->watch, 0);
		expect_code(f->calls[i]->rv, KV_OK);
	}
}

static void serve_all(struct fan *f)
{
	for (size_t i = 0; i < TAILS; i++) {
		if (f->tails[i] != NULL && f->tails[i]->watch != NULL) {
			serve(f, i);
		}
	}
	world_turns(f->w, 2);
}

/* A write of key i; the others go on meanwhile. */
static void change(struct fan *f, size_t key, const char *value)
{
	struct world *w = f->w;
	struct slice name = name_of(w, key);
	struct call *c;

	if (value[0] == '\0' && f->last[key][0] == '\0') {
		return;
	}
	c = value[0] == '\0'
		? start_delete(w, w->st, name, false)
		: start_put(w, w->st, name, world_copy(w, S(value)));
	while (c->called == 0) {
		serve_all(f);
	}
	expect_status(c, KV_OK);
	(void)snprintf(f->last[key], sizeof f->last[key], "%s", value);
}

/* A last change, to another value than before; waits until all that are asked
 * have told all up to it. */
static void settle(struct fan *f, const char *sentinel)
{
	uint64_t end = sched_now(f->w->sched) + WAIT_MS;
	uint64_t index;

	change(f, KEYS - 1, sentinel);
	index = pair_of(f->w, name_of(f->w, KEYS - 1)).index;
	for (size_t i = 0; i < TAILS; i++) {
		struct tail *t = f->tails[i];

		while (t != NULL && t->watch != NULL && !f->rests[i] &&
		       t->index < index) {
			if (sched_now(f->w->sched) > end) {
				fail_msg("watch %zu was not told of %s", i,
					 sentinel);
			}
			serve_all(f);
		}
	}
}

/* Each has been told the last of each key that changed behind where it began.
 */
static void check_told(struct fan *f)
{
	for (size_t i = 0; i < TAILS; i++) {
		const struct tail *t = f->tails[i];

		for (size_t k = 0; t != NULL && !f->rests[i] && k < KEYS; k++) {
			const struct store_change *ch =
			    tail_last(t, name_of(f->w, k));

			if (ch == NULL) {
				continue;
			}
			assert_int_equal(ch->action == STORE_DELETE,
					 f->last[k][0] == '\0');
			expect_bytes(ch->value, slice_str(f->last[k]));
		}
	}
}

static void storm(struct fan *f, unsigned n, unsigned seed)
{
	char value[16];

	for (unsigned i = 0; i < n; i++) {
		seed = seed * 1103515245U + 12345U;
		(void)snprintf(value, sizeof value, "%u", i);
		change(f, (seed >> 16) % (KEYS - 1),
		       (seed >> 20) % 4 == 0 ? "" : value);
		serve_all(f);
	}
}

/* How many watches at the server do they stand on? */
static size_t count_feeds(const struct fan *f)
{
	const void *feeds[TAILS];
	size_t n = 0;

	for (size_t i = 0; i < TAILS; i++) {
		const struct subscriber *sub;
		const void *feed;
		size_t k = 0;

		if (f->tails[i] == NULL || f->tails[i]->watch == NULL) {
			continue;
		}
		sub = subscriber_of(f->tails[i]->watch);
		feed = sub->hub != NULL ? (const void *)sub->hub->feed
					: (const void *)sub->feed;
		while (k < n && feeds[k] != feed) {
			k++;
		}
		feeds[n] = feed;
		n += k == n;
	}
	return n;
}

/* That one is asked no more, once what it is being asked for has come. */
static void let_rest(struct fan *f, size_t i)
{
	char value[16];

	f->rests[i] = true;
	for (unsigned n = 0; f->calls[i] != NULL; n++) {
		(void)snprintf(value, sizeof value, "rest %u", n);
		change(f, 0, value);
		serve_all(f);
	}
}

/* They find together with a change or two. */
static void expect_one_feed(struct fan *f)
{
	char sentinel[16];

	for (unsigned i = 0; i < 20 && count_feeds(f) > 1; i++) {
		(void)snprintf(sentinel, sizeof sentinel, "together%u", i);
		settle(f, sentinel);
		serve_all(f);
	}
	assert_int_equal(count_feeds(f), 1);
}

static void fan_open(struct fan *f, struct world *w)
{
	char value[16];
	uint64_t index = 0;

	*f = (struct fan){.w = w};
	for (size_t i = 0; i < TAILS; i++) {
		(void)snprintf(value, sizeof value, "at %zu", i);
		change(f, i, value);
		index = pair_of(w, name_of(w, i)).index;
		open_tail(f, i, i % 2 == 0 ? 0 : index);
		tail_init(f->tails[i]);
	}
}

static void several_are_told_the_same(void **state)
{
	struct world *w = *state;
	struct fan f;

	fan_open(&f, w);
	storm(&f, 150, 1);
	settle(&f, "end");
	check_told(&f);
	expect_one_feed(&f);
	storm(&f, 50, 2);
	settle(&f, "end again");
	check_told(&f);
}

/* Where each change is told: all of them, once, whatever is shared. */
static void every_change_is_told_once(void **state)
{
	struct world *w = *state;
	uint64_t indexes[200];
	char value[16];
	struct fan f;

	need(w->be->every_change, "history of every change");
	fan_open(&f, w);
	for (unsigned i = 0; i < 200; i++) {
		(void)snprintf(value, sizeof value, "%u", i);
		change(&f, i % KEYS, value);
		indexes[i] = pair_of(w, name_of(w, i % KEYS)).index;
	}
	settle(&f, "end");
	for (size_t i = 0; i < TAILS; i++) {
		const struct tail *t = f.tails[i];
		size_t at = 0;

		while (at < t->n && t->changes[at].index < indexes[0]) {
			at++;
		}
		assert_int_equal(t->n, at + 201);
		for (unsigned k = 0; k < 200; k++) {
			assert_int_equal(t->changes[at + k].index, indexes[k]);
		}
	}
	assert_int_equal(count_feeds(&f), 1);
}

/* The first to come may go first. */
static void whoever_closes_leaves_the_others(void **state)
{
	struct world *w = *state;
	char sentinel[16];
	struct fan f;

	fan_open(&f, w);
	storm(&f, 20, 3);
	settle(&f, "all");
	expect_one_feed(&f);
	for (size_t i = 0; i < TAILS; i++) {
		close_tail(&f, i);
		f.tails[i] = NULL;
		storm(&f, 10, 4 + (unsigned)i);
		if (i + 1 < TAILS) {
			(void)snprintf(sentinel, sizeof sentinel, "left %zu",
				       i);
			settle(&f, sentinel);
			assert_int_equal(count_feeds(&f), 1);
		}
		check_told(&f);
	}
}

/* One that does not ask is no burden; it goes on where it stands, or is told
 * that it must look for itself. */
static void one_that_lags_holds_nobody_up(void **state)
{
	struct world *w = *state;
	bool told = store_capabilities(w->st)->told_deletes;
	uint64_t stood;
	struct fan f;

	w->st->hub_batches = 3;
	fan_open(&f, w);
	settle(&f, "all");
	expect_one_feed(&f);
	let_rest(&f, 0);
	stood = f.tails[0]->index;
	for (unsigned i = 0; i < 8; i++) {
		char sentinel[16];

		storm(&f, 3, 7 + i);
		(void)snprintf(sentinel, sizeof sentinel, "on %u", i);
		settle(&f, sentinel);
	}
	check_told(&f);
	f.rests[0] = false;
	if (!told) {
		/* It reads what the log still holds, or nothing. */
		f.calls[0] = start_next(w, f.tails[0]->watch, 0);
		call_wait(f.calls[0]);
		expect_code(tail_take(f.tails[0], f.calls[0]),
			    KV_NOT_REACHABLE);
		f.calls[0] = NULL;
		tail_close(f.tails[0]);
		open_tail(&f, 0, stood);
	}
	settle(&f, "back");
	check_told(&f);
	expect_one_feed(&f);
}

/* A progress report is given to the one that wants it, though another waits for
 * a change. */
static void a_wanted_progress_report_is_given(void **state)
{
	struct world *w = *state;
	struct fan f;
	uint64_t index;
	struct call *c;

	fan_open(&f, w);
	settle(&f, "all");
	expect_one_feed(&f);
	let_rest(&f, 1);
	index = put_ok(w, "/elsewhere", "1");
	c = start_next(w, f.tails[1]->watch, index);
	call_wait(c);
	if (store_capabilities(w->st)->told_deletes) {
		expect_code(tail_take(f.tails[1], c), KV_OK);
		tail_until(f.tails[1], index);
		f.rests[1] = false;
		settle(&f, "end");
		check_told(&f);
		expect_one_feed(&f);
	} else if (tail_take(f.tails[1], c) == KV_OK) {
		assert_true(f.tails[1]->index > 0);
	}
}

int group_fan(void)
{
	const struct CMUnitTest tests[] = {
	    suite_test(several_are_told_the_same),
	    suite_test(every_change_is_told_once),
	    suite_test(whoever_closes_leaves_the_others),
	    suite_test(one_that_lags_holds_nobody_up),
	    suite_test(a_wanted_progress_report_is_given),
	};

	return cmocka_run_group_tests_name("fan", tests, NULL, NULL);
}
