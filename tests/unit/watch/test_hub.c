/* test_hub.c: watches that share a feed, case by case (by chance:
 * test_hub_random.c): who shares, what is handed out, who falls out and goes
 * on, what ends all of them, and that a lone watch stays as it is. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "store/internal/rights.h"
#include "store/watch/hub.h"
#include "tests/lib/loop.h"
#include "tests/lib/play_store.h"
#include "tests/lib/sweep.h"

#define MOST 5

/* A watch, and what it has been given. */
struct user {
	struct store_watch *watch;
	struct store_next next;
	bool outstanding;
	int status;
	struct store_batch *batch; /* the last one; NULL: an error */
	uint64_t index;
	size_t changes;
	uint64_t last;
	uint64_t init;
};

struct world {
	struct test_loop loop;
	struct store_registry registry;
	struct store *st;
	struct user users[MOST];
	bool closed;
};

static void note_closed(void *ctx)
{
	((struct world *)ctx)->closed = true;
}

static struct play *play(const struct world *w)
{
	return play_of(w->st);
}

static int world_open(struct world *w, const char *uri)
{
	struct kv_err err = {0};
	int rv;

	test_loop_open(&w->loop);
	if (w->loop.sched == NULL) {
		return KV_NO_MEMORY;
	}
	rv = store_register(&w->registry, &play_ops, &err);
	if (rv == KV_OK) {
		rv = store_open(&w->registry, w->loop.sched, uri, 0, &w->st,
				&err);
	}
	if (rv == KV_OK) {
		sim_rand_init(&play(w)->rand, 7, 7);
		play_write(w->st, 1);
	}
	return rv;
}

static void world_close(struct world *w)
{
	if (w->st != NULL) {
		store_close(w->st, note_closed, w);
		test_loop_until(&w->loop, &w->closed);
	}
	for (size_t i = 0; i < MOST; i++) {
		store_batch_free(w->users[i].batch);
	}
	test_loop_close(&w->loop);
	store_registry_free(&w->registry);
}

static int setup_told(void **state)
{
	struct world *w = calloc(1, sizeof *w);

	sweep_begin();
	assert_int_equal(world_open(w, "play:told"), KV_OK);
	*state = w;
	return 0;
}

static int setup_inferred(void **state)
{
	struct world *w = calloc(1, sizeof *w);

	sweep_begin();
	assert_int_equal(world_open(w, "play:inferred"), KV_OK);
	*state = w;
	return 0;
}

static int teardown(void **state)
{
	struct world *w = *state;

	world_close(w);
	sweep_end();
	free(w);
	return 0;
}

static void next_cb(struct store_next *req)
{
	struct user *u = req->data;

	u->outstanding = false;
	u->status = req->err.status;
	store_batch_free(u->batch);
	u->batch = req->batch;
	if (u->batch == NULL) {
		return;
	}
	u->index = u->batch->index;
	u->init = u->batch->init ? u->index : u->init;
	u->changes += u->batch->n;
	for (size_t i = 0; i < u->batch->n; i++) {
		u->last = u->batch->changes[i].index;
	}
}

static int open_user(struct world *w, size_t i, uint64_t after)
{
	struct store_watch_params p = {.dir = slice_str("/d"), .after = after};

	store_batch_free(w->users[i].batch);
	w->users[i] = (struct user){.watch = store_watch_open(w->st, &p)};
	return w->users[i].watch == NULL ? KV_NO_MEMORY : KV_OK;
}

static int pull_want(struct user *u, uint64_t want)
{
	int rv;

	memset(&u->next, 0, sizeof u->next);
	u->next.want = want;
	u->next.cb = next_cb;
	u->next.data = u;
	u->outstanding = true;
	rv = store_watch_next(u->watch, &u->next);
	u->outstanding = rv == KV_OK;
	return rv;
}

static int pull(struct user *u)
{
	return pull_want(u, 0);
}

/* All there is to do is done. */
static void turn(struct world *w)
{
	do {
		test_loop_turns(&w->loop, 4);
	} while (play_step(w->st));
	test_loop_turns(&w->loop, 4);
}

/* Users [from, to) pull until all of them wait, or have ended. */
static void pull_all(struct world *w, size_t from, size_t to)
{
	bool moved = true;

	turn(w);
	while (moved) {
		moved = false;
		for (size_t i = from; i < to; i++) {
			struct user *u = &w->users[i];

			if (u->watch != NULL && !u->outstanding &&
			    u->status == KV_OK) {
				assert_int_equal(pull(u), KV_OK);
				moved = true;
			}
		}
		turn(w);
	}
}

static void open_all(struct world *w)
{
	for (size_t i = 0; i < MOST; i++) {
		assert_int_equal(open_user(w, i, 0), KV_OK);
	}
	pull_all(w, 0, MOST);
}

static struct hub *the_hub(const struct world *w)
{
	const struct list *hubs = &w->st->hubs;

	assert_false(list_empty(hubs));
	assert_ptr_equal(hubs->next->next, hubs);
	return kv_container_of(hubs->next, struct hub, link);
}

/* ---- who shares ---------------------------------------------------------- */

static void all_share_one_watch(void **state)
{
	struct world *w = *state;

	open_all(w);
	play_write(w->st, 3);
	pull_all(w, 0, MOST);
	assert_int_equal(play(w)->n_watches, 1);
	for (size_t i = 0; i < MOST; i++) {
		assert_int_equal(w->users[i].changes, 3);
		/* The very same changes, not copies. */
		assert_ptr_equal(w->users[i].batch->changes,
				 w->users[0].batch->changes);
	}
	/* All have read it: nothing is kept. */
	assert_int_equal(the_hub(w)->n, 0);
}

/* A watch that may have lost sight of some keys takes no new users. */
static void nobody_joins_a_distrusted_watch(void **state)
{
	struct world *w = *state;

	open_all(w);
	store_distrust_watches(w->st);
	for (size_t i = 0; i < MOST; i++) {
		store_watch_close(w->users[i].watch);
		turn(w);
		assert_int_equal(open_user(w, i, 0), KV_OK);
		pull_all(w, 0, MOST);
		assert_int_equal(play(w)->n_watches, i + 1 < MOST ? 2 : 1);
	}
}

static void a_lone_watch_is_no_hub(void **state)
{
	struct world *w = *state;

	assert_int_equal(open_user(w, 0, 0), KV_OK);
	for (unsigned i = 0; i < 5; i++) {
		pull_all(w, 0, 1);
		play_write(w->st, 1);
		turn(w);
		assert_true(list_empty(&w->st->hubs));
		assert_non_null(subscriber_of(w->users[0].watch)->feed);
	}
	assert_int_equal(play(w)->opened, 1);
	assert_int_equal(w->users[0].batch->refs, 0);
}

static void other_directories_and_keys_stand_alone(void **state)
{
	struct world *w = *state;
	struct store_watch_params p = {.key = slice_str("/d/01")};

	open_all(w);
	p.dir = slice_str("");
	w->users[0].status = KV_CANCELED;
	store_watch_close(w->users[0].watch);
	w->users[0].watch = store_watch_open(w->st, &p);
	turn(w);
	w->users[0].status = KV_OK;
	pull_all(w, 0, MOST);
	assert_int_equal(play(w)->n_watches, 2);
	assert_null(subscriber_of(w->users[0].watch)->hub);
}

/* The last one takes the feed back. */
static void one_that_is_left_is_no_hub(void **state)
{
	struct world *w = *state;

	open_all(w);
	for (size_t i = 0; i + 1 < MOST; i++) {
		store_watch_close(w->users[i].watch);
		w->users[i].watch = NULL;
		turn(w);
		play_write(w->st, 1);
		pull_all(w, i + 1, MOST);
		assert_int_equal(play(w)->n_watches, 1);
		assert_int_equal(w->users[MOST - 1].changes, i + 1);
	}
	play_write(w->st, 1);
	pull_all(w, MOST - 1, MOST);
	assert_true(list_empty(&w->st->hubs));
}

/* Wherever it begins, it is told what came after, and shares in the end. */
static void one_joins_from_anywhere(void **state)
{
	struct world *w = *state;
	struct play *p = play(w);
	struct user *u = &w->users[3];

	for (size_t i = 0; i < 2; i++) {
		assert_int_equal(open_user(w, i, 0), KV_OK);
	}
	pull_all(w, 0, 2);
	for (unsigned i = 0; i < 30; i++) {
		play_write(w->st, 1 + i % 3);
		pull_all(w, 0, 2);
	}
	for (uint64_t after = 1; after <= p->index; after++) {
		size_t n = 0;

		assert_int_equal(open_user(w, 3, after), KV_OK);
		pull_all(w, 3, 4);
		for (size_t i = 0; i < p->n_log; i++) {
			n += p->log[i].index > after;
		}
		assert_int_equal(u->init, after);
		assert_int_equal(u->changes, n);
		assert_non_null(subscriber_of(u->watch)->hub);
		assert_int_equal(p->n_watches, 1);
		store_watch_close(u->watch);
		u->watch = NULL;
		turn(w);
	}
}

/* ---- who lags ------------------------------------------------------------ */

/* Changes that users [1, MOST) read and user 0 does not. */
/* A progress report that is due is told, also to one who is taken into a hub
 * before its own feed has told it. */
static void a_progress_report_that_is_due_comes(void **state)
{
	struct world *w = *state;
	struct user *a = &w->users[0], *b = &w->users[1];

	assert_int_equal(open_user(w, 0, 0), KV_OK);
	assert_int_equal(pull(a), KV_OK);
	turn(w);
	/* Until the other one is answered first. */
	while (!a->outstanding) {
		if (b->watch != NULL) {
			store_watch_close(b->watch);
			turn(w);
		}
		assert_int_equal(pull_want(a, a->index), KV_OK);
		assert_int_equal(open_user(w, 1, 0), KV_OK);
		assert_int_equal(pull(b), KV_OK);
		while (a->outstanding && b->outstanding) {
			assert_true(play_step(w->st));
			test_loop_turns(&w->loop, 4);
		}
	}
	assert_int_equal(pull(b), KV_OK);
	turn(w);
	assert_false(a->outstanding);
	assert_int_equal(a->status, KV_OK);
}

static void run_ahead(struct world *w, unsigned n)
{
	for (unsigned i = 0; i < n; i++) {
		play_write(w->st, 1);
		pull_all(w, 1, MOST);
		assert_true(the_hub(w)->n <= w->st->hub_batches);
	}
}

/* User 0 has been given what it asked for, and asks no more. */
static void let_lag(struct world *w)
{
	play_write(w->st, 1);
	turn(w);
	pull_all(w, 1, MOST);
	assert_false(w->users[0].outstanding);
}

static void one_that_lags_reads_the_log(void **state)
{
	struct world *w = *state;

	open_all(w);
	let_lag(w);
	run_ahead(w, 50);
	assert_int_equal(w->users[0].changes, 1);
	assert_true(the_hub(w)->n > 0);
	pull_all(w, 0, MOST);
	assert_int_equal(w->users[0].changes, 51);
	assert_int_equal(play(w)->opened, MOST);
	assert_int_equal(the_hub(w)->n, 0);
}

static void one_that_lags_falls_out_and_goes_on(void **state)
{
	struct world *w = *state;

	w->st->hub_batches = 10;
	open_all(w);
	let_lag(w);
	run_ahead(w, 50);
	assert_null(subscriber_of(w->users[0].watch)->hub);
	assert_int_equal(w->users[0].changes, 1);
	pull_all(w, 0, MOST);
	assert_int_equal(w->users[0].changes, 51);
	play_write(w->st, 1);
	pull_all(w, 0, MOST);
	assert_int_equal(w->users[0].changes, 52);
	assert_int_equal(play(w)->n_watches, 1);
}

/* It goes on by its own watch, whose history may be gone. */
static void what_was_compacted_is_lost_to_who_lags(void **state)
{
	struct world *w = *state;

	w->st->hub_batches = 10;
	open_all(w);
	let_lag(w);
	run_ahead(w, 50);
	play(w)->compacted = play(w)->index - 5;
	pull_all(w, 0, MOST);
	assert_int_equal(w->users[0].status, KV_HISTORY_LOST);
	assert_int_equal(w->users[1].status, KV_OK);
}

/* What it missed cannot be told: it has to look for itself. */
static void one_that_lags_is_told_to_look(void **state)
{
	struct world *w = *state;

	w->st->hub_batches = 4;
	open_all(w);
	play_write(w->st, 1);
	pull_all(w, 0, MOST);
	assert_int_equal(play(w)->n_watches, 1);
	let_lag(w);
	run_ahead(w, 20);
	pull_all(w, 0, MOST);
	assert_int_equal(w->users[0].status, KV_NOT_REACHABLE);
	assert_int_equal(w->users[1].status, KV_OK);
	assert_int_equal(pull(&w->users[0]), KV_BAD_ARGUMENT);
}

/* An index that is still to come must not delay one that exists. */
static void a_shared_watch_reports_progress(void **state)
{
	struct world *w = *state;

	open_all(w);
	play_write(w->st, 1);
	pull_all(w, 0, MOST);
	play(w)->index++; /* a change elsewhere */
	store_watch_want(w->users[0].watch, play(w)->index + 5);
	store_watch_want(w->users[1].watch, play(w)->index);
	store_watch_want(w->users[2].watch, play(w)->index + 9);
	turn(w);
	for (size_t i = 0; i < MOST; i++) {
		assert_int_equal(w->users[i].status, KV_OK);
	}
	assert_int_equal(w->users[1].index, play(w)->index);
	assert_int_equal(play(w)->n_watches, 1);
}

/* A log of few large batches is bounded, too. */
static void bytes_bound_the_log(void **state)
{
	struct world *w = *state;
	size_t most = 0;

	play(w)->value_size = 4096;
	open_all(w);
	let_lag(w);
	while (subscriber_of(w->users[0].watch)->hub != NULL) {
		struct hub *hub = the_hub(w);

		play_write(w->st, PLAY_KEYS);
		pull_all(w, 1, MOST);
		most = KV_MAX(most, hub->bytes);
		assert_true(hub->bytes <= HUB_BYTES);
		assert_true(play(w)->n_log + PLAY_KEYS < PLAY_LOG);
		w->st->hub_batches = SIZE_MAX;
	}
	assert_true(most > HUB_BYTES / 2);
}

/* ---- what ends them ------------------------------------------------------ */

static void a_lost_connection_ends_all(void **state)
{
	struct world *w = *state;

	open_all(w);
	let_lag(w);
	run_ahead(w, 3);
	play_cut(w->st);
	pull_all(w, 0, MOST);
	for (size_t i = 0; i < MOST; i++) {
		assert_int_equal(w->users[i].status, KV_NOT_REACHABLE);
		assert_int_equal(pull(&w->users[i]), KV_BAD_ARGUMENT);
	}
	assert_true(list_empty(&w->st->hubs));
	assert_int_equal(play(w)->n_watches, 0);
	/* They open again, and find together. */
	for (size_t i = 0; i < MOST; i++) {
		store_watch_close(w->users[i].watch);
	}
	open_all(w);
	play_write(w->st, 1);
	pull_all(w, 0, MOST);
	assert_int_equal(play(w)->n_watches, 1);
}

static void one_that_is_canceled_ends_alone(void **state)
{
	struct world *w = *state;

	open_all(w);
	store_cancel(&w->users[2].next.req);
	turn(w);
	assert_int_equal(w->users[2].status, KV_CANCELED);
	play_write(w->st, 2);
	pull_all(w, 0, MOST);
	for (size_t i = 0; i < MOST; i++) {
		assert_int_equal(w->users[i].changes, i == 2 ? 0 : 2);
	}
}

/* A batch outlives the log, and the other receivers. */
static void a_batch_is_kept_by_who_has_it(void **state)
{
	struct world *w = *state;
	struct store_batch *kept;

	open_all(w);
	play_write(w->st, 1);
	pull_all(w, 0, MOST);
	kept = w->users[0].batch;
	w->users[0].batch = NULL;
	for (size_t i = 0; i < MOST; i++) {
		store_watch_close(w->users[i].watch);
		w->users[i].watch = NULL;
	}
	turn(w);
	for (size_t i = 1; i < MOST; i++) {
		store_batch_free(w->users[i].batch);
		w->users[i].batch = NULL;
	}
	assert_int_equal(kept->refs, 0);
	assert_true(slice_starts(kept->changes[0].key, slice_str("/d/")));
	store_batch_free(kept);
}

/* ---- memory -------------------------------------------------------------- */

/* What a run of several watches does; the first failure, or KV_OK. */
static int sweep_users(struct world *w)
{
	int rv = KV_OK;

	w->st->hub_batches = 3;
	for (size_t i = 0; i < 3 && rv == KV_OK; i++) {
		rv = open_user(w, i, i == 2 ? 1 : 0);
	}
	for (unsigned step = 0; step < 30 && rv == KV_OK; step++) {
		play_write(w->st, 1 + step % 2);
		for (size_t i = 0; i < 3 && rv == KV_OK; i++) {
			struct user *u = &w->users[i];

			if (!u->outstanding && (i != 1 || step % 8 == 7)) {
				rv = u->status != KV_OK ? u->status : pull(u);
			}
		}
		turn(w);
	}
	for (size_t i = 0; i < 3 && rv == KV_OK; i++) {
		rv = w->users[i].status;
	}
	return rv;
}

static int sweep_all(void *ctx KV_UNUSED)
{
	struct world w = {0};
	int rv = world_open(&w, "play:told");

	if (rv == KV_OK) {
		rv = sweep_users(&w);
	}
	world_close(&w);
	return rv;
}

static void out_of_memory_anywhere(void **state KV_UNUSED)
{
	assert_true(sweep_run(sweep_all, NULL) > 100);
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, setup_told, teardown)
#define I(f) cmocka_unit_test_setup_teardown(f, setup_inferred, teardown)
	const struct CMUnitTest tests[] = {
	    T(all_share_one_watch),
	    T(nobody_joins_a_distrusted_watch),
	    T(a_lone_watch_is_no_hub),
	    T(other_directories_and_keys_stand_alone),
	    T(one_that_is_left_is_no_hub),
	    T(one_joins_from_anywhere),
	    T(a_progress_report_that_is_due_comes),
	    T(one_that_lags_reads_the_log),
	    T(one_that_lags_falls_out_and_goes_on),
	    T(what_was_compacted_is_lost_to_who_lags),
	    I(one_that_lags_is_told_to_look),
	    I(a_shared_watch_reports_progress),
	    T(bytes_bound_the_log),
	    T(a_lost_connection_ends_all),
	    T(one_that_is_canceled_ends_alone),
	    T(a_batch_is_kept_by_who_has_it),
	    cmocka_unit_test(out_of_memory_anywhere),
	};
#undef T
#undef I

	return cmocka_run_group_tests(tests, NULL, NULL);
}
