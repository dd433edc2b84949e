/* test_zk_lock.c: locks over a played server: which connections are lost, which
 * answers; who else does what to the znodes.
 *
 *   store_lock --> zk_lock --> zk_lasting_session --> 127.0.0.1 --> zk_played
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "store/store_ops.h"
#include "store/zookeeper/zookeeper.h"
#include "tests/lib/sweep.h"
#include "tests/lib/zk_played.h"

#define STORES 6

struct world {
	struct test_loop loop;
	struct played server;
	struct store_registry registry;
	struct store *stores[STORES];
	bool closed;
	int status; /* of opening */
};

struct lock {
	struct store *st;
	struct store_lock_req req;
	struct store_lock_req back;
	bool done;
	bool lost;
	unsigned losses;
	struct kv_err why;
};

/* ---- stores and locks ---------------------------------------------------- */

static void note_closed(void *ctx)
{
	((struct world *)ctx)->closed = true;
}

static struct store *open_store(struct world *w, const char *options)
{
	struct kv_err err = {0};
	char uri[128];
	size_t i = 0;

	while (w->stores[i] != NULL) {
		i++;
	}
	assert_true(i < STORES);
	(void)snprintf(uri, sizeof uri, "zk://%s/app%s", w->server.endpoint,
		       options);
	w->status = store_open(&w->registry, w->loop.sched, uri, 0,
			       &w->stores[i], &err);
	return w->stores[i];
}

static void close_store(struct world *w, size_t i)
{
	if (w->stores[i] != NULL) {
		w->closed = false;
		store_close(w->stores[i], note_closed, w);
		w->stores[i] = NULL;
		test_loop_until(&w->loop, &w->closed);
	}
}

static int world_open(struct world *w)
{
	struct kv_err err = {0};

	memset(w, 0, sizeof *w);
	test_loop_open(&w->loop);
	played_open(&w->server, &w->loop);
	if (w->loop.sched == NULL) {
		return KV_NO_MEMORY;
	}
	return store_register(&w->registry, &store_zookeeper_ops, &err);
}

static void world_close(struct world *w)
{
	for (size_t i = 0; i < STORES; i++) {
		close_store(w, i);
	}
	store_registry_free(&w->registry);
	played_close(&w->server);
	test_loop_close(&w->loop);
}

static int set_up(void **state)
{
	struct world *w = malloc(sizeof *w);

	assert_non_null(w);
	assert_int_equal(world_open(w), KV_OK);
	assert_non_null(open_store(w, "?timeout_ms=5000"));
	*state = w;
	return 0;
}

static int tear_down(void **state)
{
	world_close(*state);
	free(*state);
	return 0;
}

static void lock_cb(struct store_lock_req *req)
{
	((struct lock *)req->data)->done = true;
}

static void lock_lost(void *ctx, const struct kv_err *why)
{
	struct lock *l = ctx;

	l->lost = true;
	l->losses++;
	l->why = *why;
}

static int start(struct store *st, struct lock *l, const char *key,
		 bool try_only)
{
	memset(l, 0, sizeof *l);
	l->st = st;
	l->req.key = slice_str(key);
	l->req.value = slice_str("me");
	l->req.try_only = try_only;
	l->req.ttl_ms = 1000;
	l->req.lost = lock_lost;
	l->req.lost_ctx = l;
	l->req.cb = lock_cb;
	l->req.data = l;
	return store_lock(st, &l->req);
}

static int finish(struct world *w, struct lock *l)
{
	test_loop_until(&w->loop, &l->done);
	return l->req.err.status;
}

static int lock_now(struct world *w, struct store *st, struct lock *l,
		    const char *key, bool try_only)
{
	assert_int_equal(start(st, l, key, try_only), KV_OK);
	return finish(w, l);
}

static int unlock_now(struct world *w, struct lock *l)
{
	int rv;

	l->done = false;
	l->back = (struct store_lock_req){
	    .key = l->req.key, .token = l->req.token, .cb = lock_cb, .data = l};
	rv = store_unlock(l->st, &l->back);
	if (rv != KV_OK) {
		return rv;
	}
	test_loop_until(&w->loop, &l->done);
	return l->back.err.status;
}

/* Turns until the server was asked so many requests in all. */
static void until_asked(struct world *w, unsigned n)
{
	while (w->server.requests < n) {
		assert_int_not_equal(uv_run(&w->loop.uv, UV_RUN_ONCE), 0);
	}
}

static void until_children(struct world *w, const char *dir, size_t n)
{
	while (played_children(&w->server, dir) != n) {
		assert_int_not_equal(uv_run(&w->loop.uv, UV_RUN_ONCE), 0);
	}
}

/* Until nobody asks for anything any more (but by a clock). */
static void until_quiet(struct world *w)
{
	unsigned last;

	do {
		last = w->server.requests;
		test_loop_turns(&w->loop, 30);
	} while (last != w->server.requests);
}

static const struct played_node *contender(struct world *w, const char *dir)
{
	struct played_node *n = w->server.nodes;

	while (n != NULL && !(slice_below(slice_str(n->path), slice_str(dir)) &&
			      n->stat.ephemeral_owner != 0)) {
		n = n->next;
	}
	return n;
}

/* ---- a lock -------------------------------------------------------------- */

static void it_stands_below_its_key(void **state)
{
	struct world *w = *state;
	const struct played_node *n, *up;
	struct lock l;

	assert_int_equal(lock_now(w, w->stores[0], &l, "/a/l", true), KV_OK);
	assert_int_equal(played_children(&w->server, "/app/a/l"), 1);
	n = contender(w, "/app/a/l");
	assert_non_null(n);
	assert_int_equal(n->stat.czxid, l.req.token);
	assert_int_equal(n->n, 2);
	assert_memory_equal(n->data, "me", 2);
	up = played_find(&w->server, "/app/a/l");
	assert_true(up->null && up->stat.ephemeral_owner == 0);
	/* In one transaction. */
	assert_int_equal(up->stat.czxid, n->stat.czxid);
	assert_int_equal(unlock_now(w, &l), KV_OK);
	/* The prefix stays, as with writes. */
	assert_int_equal(played_count(&w->server), 1);
	assert_non_null(played_find(&w->server, "/app"));
	close_store(w, 0);
	assert_int_equal(played_sessions(&w->server), 0);
}

static void parents_that_are_of_use_stay(void **state)
{
	struct world *w = *state;
	struct lock l;

	played_put(&w->server, "/app", NULL);
	played_put(&w->server, "/app/data", "x");
	played_put(&w->server, "/app/null", NULL);
	played_put(&w->server, "/app/null/other", "y");
	assert_int_equal(lock_now(w, w->stores[0], &l, "/data", true), KV_OK);
	assert_int_equal(unlock_now(w, &l), KV_OK);
	assert_int_equal(lock_now(w, w->stores[0], &l, "/null", true), KV_OK);
	assert_int_equal(unlock_now(w, &l), KV_OK);
	assert_int_equal(lock_now(w, w->stores[0], &l, "/null/l", true), KV_OK);
	assert_int_equal(unlock_now(w, &l), KV_OK);
	assert_int_equal(played_count(&w->server), 4);

	/* The application's empty directory. */
	played_put(&w->server, "/app/queue", NULL);
	assert_int_equal(lock_now(w, w->stores[0], &l, "/queue/l", true),
			 KV_OK);
	assert_int_equal(unlock_now(w, &l), KV_OK);
	assert_int_equal(lock_now(w, w->stores[0], &l, "/queue", true), KV_OK);
	assert_int_equal(unlock_now(w, &l), KV_OK);
	assert_int_equal(played_count(&w->server), 5);
}

static void one_waits_for_the_one_before(void **state)
{
	struct world *w = *state;
	struct lock l[STORES];
	unsigned asked = 0, before;
	size_t i, n;

	/* With one that waits, and with more: who goes wakes one of them. */
	for (n = 2; n <= STORES; n++) {
		for (i = 0; i < n; i++) {
			if (w->stores[i] == NULL) {
				(void)open_store(w, "");
			}
			assert_int_equal(
			    start(w->stores[i], &l[i], "/l", false), KV_OK);
			until_children(w, "/app/l", i + 1);
			until_quiet(w);
		}
		assert_true(l[0].done && !l[1].done);
		before = w->server.requests;
		assert_int_equal(unlock_now(w, &l[0]), KV_OK);
		assert_int_equal(finish(w, &l[1]), KV_OK);
		until_quiet(w);
		if (n > 2) {
			assert_int_equal(w->server.requests - before, asked);
		}
		asked = w->server.requests - before;
		for (i = 1; i < n; i++) {
			assert_int_equal(finish(w, &l[i]), KV_OK);
			assert_true(l[i].req.token > l[i - 1].req.token);
			assert_int_equal(unlock_now(w, &l[i]), KV_OK);
		}
		assert_int_equal(played_count(&w->server), 1);
	}
}

static void a_try_leaves_nothing(void **state)
{
	struct world *w = *state;
	struct lock a, b;

	(void)open_store(w, "");
	assert_int_equal(lock_now(w, w->stores[0], &a, "/l", true), KV_OK);
	assert_int_equal(lock_now(w, w->stores[1], &b, "/l", true),
			 KV_CANNOT_LOCK);
	assert_int_equal(played_children(&w->server, "/app/l"), 1);
	assert_int_equal(unlock_now(w, &a), KV_OK);
	assert_int_equal(played_count(&w->server), 1);
}

static void a_canceled_wait_leaves_nothing(void **state)
{
	struct world *w = *state;
	struct lock a, b;

	(void)open_store(w, "");
	assert_int_equal(lock_now(w, w->stores[0], &a, "/l", true), KV_OK);
	/* At any moment. */
	for (unsigned turns = 0; turns < 40; turns++) {
		assert_int_equal(start(w->stores[1], &b, "/l", false), KV_OK);
		test_loop_turns(&w->loop, turns);
		assert_false(b.done);
		store_cancel(&b.req.req);
		assert_false(b.done);
		assert_int_equal(finish(w, &b), KV_CANCELED);
		assert_int_equal(played_children(&w->server, "/app/l"), 1);
	}
	assert_int_equal(unlock_now(w, &a), KV_OK);
	assert_int_equal(played_count(&w->server), 1);
}

static void closing_gives_back(void **state)
{
	struct world *w = *state;
	struct lock a, b, c;

	(void)open_store(w, "");
	assert_int_equal(lock_now(w, w->stores[0], &a, "/l", true), KV_OK);
	assert_int_equal(lock_now(w, w->stores[1], &c, "/m", true), KV_OK);
	for (unsigned turns = 0; turns < 40; turns += 3) {
		if (w->stores[1] == NULL) {
			(void)open_store(w, "");
		}
		assert_int_equal(start(w->stores[1], &b, "/l", false), KV_OK);
		test_loop_turns(&w->loop, turns);
		close_store(w, 1);
		assert_true(b.done);
		assert_int_equal(b.req.err.status, KV_CANCELED);
		assert_int_equal(played_children(&w->server, "/app/l"), 1);
		assert_null(played_find(&w->server, "/app/m"));
	}
	assert_int_equal(c.losses, 0);
	close_store(w, 0);
	assert_int_equal(played_count(&w->server), 1);
	assert_int_equal(a.losses, 0);
}

/* ---- connections --------------------------------------------------------- */

static const enum played_fault faults[] = {PLAYED_BEFORE, PLAYED_AFTER,
					   PLAYED_LATE};

/* Whichever request loses its connection. */
static void a_lost_answer_makes_no_second_one(void **state)
{
	struct world *w = *state;
	struct lock l;

	for (size_t f = 0; f < KV_COUNT(faults); f++) {
		unsigned at = 0, lost;

		w->server.fault = faults[f];
		do {
			lost = w->server.lost;
			w->server.fault_at = w->server.requests + ++at;
			assert_int_equal(
			    lock_now(w, w->stores[0], &l, "/a/l", false),
			    KV_OK);
			until_quiet(w);
			assert_int_equal(contender(w, "/app/a/l")->stat.czxid,
					 l.req.token);
			w->server.fault_at = 0;
			assert_int_equal(unlock_now(w, &l), KV_OK);
			assert_int_equal(l.losses, 0);
			until_quiet(w);
			assert_int_equal(played_count(&w->server), 1);
		} while (w->server.lost > lost);
		assert_true(at > 6);
	}
}

/* Behind another: one contender at a time. */
static void a_waiter_keeps_its_place(void **state)
{
	struct world *w = *state;
	struct lock a, b;

	(void)open_store(w, "");
	for (size_t f = 0; f < KV_COUNT(faults); f++) {
		unsigned at = 0, lost;

		w->server.fault = faults[f];
		do {
			lost = w->server.lost;
			assert_int_equal(
			    lock_now(w, w->stores[0], &a, "/l", true), KV_OK);
			w->server.fault_at = w->server.requests + ++at;
			assert_int_equal(start(w->stores[1], &b, "/l", false),
					 KV_OK);
			until_asked(w, w->server.requests + 4);
			until_quiet(w);
			until_children(w, "/app/l", 2);
			until_quiet(w);
			assert_int_equal(played_children(&w->server, "/app/l"),
					 2);
			assert_false(b.done);
			w->server.fault_at = 0;
			assert_int_equal(unlock_now(w, &a), KV_OK);
			assert_int_equal(finish(w, &b), KV_OK);
			assert_int_equal(unlock_now(w, &b), KV_OK);
			assert_int_equal(played_count(&w->server), 1);
		} while (w->server.lost > lost);
		assert_true(at > 4);
	}
}

static void an_unlock_is_done_whatever_is_lost(void **state)
{
	struct world *w = *state;
	struct lock l;

	for (size_t f = 0; f < KV_COUNT(faults); f++) {
		unsigned at = 0, lost;

		w->server.fault = faults[f];
		do {
			lost = w->server.lost;
			assert_int_equal(
			    lock_now(w, w->stores[0], &l, "/a/l", true), KV_OK);
			until_quiet(w);
			w->server.fault_at = w->server.requests + ++at;
			assert_int_equal(unlock_now(w, &l), KV_OK);
			w->server.fault_at = 0;
			until_quiet(w);
			assert_int_equal(played_count(&w->server), 1);
		} while (w->server.lost > lost);
		assert_true(at > 4);
	}
}

static void a_hold_outlives_its_connection(void **state)
{
	struct world *w = *state;
	struct lock l;
	unsigned asked;

	assert_int_equal(lock_now(w, w->stores[0], &l, "/l", true), KV_OK);
	for (unsigned i = 0; i < 3; i++) {
		asked = w->server.requests;
		played_cut(&w->server);
		until_asked(w, asked + 2); /* renewed at once */
		until_quiet(w);
		assert_int_equal(l.losses, 0);
	}
	assert_int_equal(played_sessions(&w->server), 1);
	assert_int_equal(contender(w, "/app/l")->stat.czxid, l.req.token);
	assert_int_equal(unlock_now(w, &l), KV_OK);
}

static void until_renewed(struct world *w)
{
	const struct store_hold *h = kv_container_of(
	    list_first(&w->stores[0]->holds), struct store_hold, link);
	uint64_t was = h->deadline.due_ms;

	while (h->deadline.due_ms == was) {
		assert_int_not_equal(uv_run(&w->loop.uv, UV_RUN_ONCE), 0);
	}
}

static void a_watched_lock_is_renewed_by_one_request(void **state)
{
	struct world *w = *state;
	struct lock l;
	unsigned asked;

	w->server.timeout_ms = 2000;
	assert_int_equal(lock_now(w, w->stores[0], &l, "/l", true), KV_OK);
	until_renewed(w);
	asked = w->server.requests;
	until_renewed(w);
	assert_int_equal(w->server.requests, asked + 1);
	played_delete(&w->server, contender(w, "/app/l")->path);
	test_loop_until(&w->loop, &l.lost);
	assert_non_null(strstr(l.why.text, "deleted"));
}

static void an_expired_session_loses_it(void **state)
{
	struct world *w = *state;
	struct lock l, waits;

	(void)open_store(w, "");
	assert_int_equal(lock_now(w, w->stores[0], &l, "/l", true), KV_OK);
	assert_int_equal(start(w->stores[1], &waits, "/l", false), KV_OK);
	until_children(w, "/app/l", 2);
	played_expire(&w->server);
	test_loop_until(&w->loop, &l.lost);
	assert_int_equal(l.why.status, KV_CANNOT_LOCK);
	assert_non_null(strstr(l.why.text, "expired"));
	assert_int_equal(unlock_now(w, &l), KV_KEY_NOT_FOUND);
	assert_int_equal(finish(w, &waits), KV_NOT_REACHABLE);
	assert_int_equal(l.losses, 1);
	assert_int_equal(played_children(&w->server, "/app/l"), 0);
}

static void a_session_that_ends_under_an_unlock(void **state)
{
	struct world *w = *state;
	struct lock l;

	assert_int_equal(lock_now(w, w->stores[0], &l, "/l", true), KV_OK);
	played_expire(&w->server);
	assert_int_equal(unlock_now(w, &l), KV_KEY_NOT_FOUND);
	assert_int_equal(l.losses, 0);
}

static void whose_znode_is_deleted_learns_it(void **state)
{
	struct world *w = *state;
	struct lock l;
	char path[128];

	assert_int_equal(lock_now(w, w->stores[0], &l, "/l", true), KV_OK);
	(void)snprintf(path, sizeof path, "%s", contender(w, "/app/l")->path);
	played_delete(&w->server, path);
	until_quiet(w); /* and no clock has to run out */
	assert_true(l.lost);
	assert_non_null(strstr(l.why.text, "deleted"));
	assert_int_equal(l.losses, 1);
	/* Before it is told: */
	assert_int_equal(lock_now(w, w->stores[0], &l, "/l", true), KV_OK);
	(void)snprintf(path, sizeof path, "%s", contender(w, "/app/l")->path);
	played_delete(&w->server, path);
	assert_int_equal(unlock_now(w, &l), KV_KEY_NOT_FOUND);
}

/* Nobody answers: it is over by the holder's own clock, and nothing of it is
 * left when the server speaks again. */
static void silence_loses_it(void **state)
{
	struct world *w = *state;
	struct lock l;

	w->server.timeout_ms = 300;
	assert_int_equal(lock_now(w, w->stores[0], &l, "/l", true), KV_OK);
	w->server.silent = true;
	test_loop_until(&w->loop, &l.lost);
	assert_int_equal(l.why.status, KV_CANNOT_LOCK);
	assert_non_null(contender(w, "/app/l"));
	w->server.silent = false;
	played_cut(&w->server);
	until_children(w, "/app", 0);
	assert_int_equal(l.losses, 1);
	w->server.timeout_ms = 20000;
	assert_int_equal(lock_now(w, w->stores[0], &l, "/l", true), KV_OK);
}

static void nobody_there_is_said_in_time(void **state)
{
	struct world *w = *state;
	struct lock l;

	close_store(w, 0);
	(void)open_store(w, "?timeout_ms=300");
	w->server.refuse = true;
	assert_int_equal(lock_now(w, w->stores[0], &l, "/l", false),
			 KV_NOT_REACHABLE);
	w->server.refuse = false;
	w->server.silent = true;
	assert_int_equal(start(w->stores[0], &l, "/l", false), KV_OK);
	(void)finish(w, &l);
	assert_true(l.req.err.status == KV_NOT_REACHABLE ||
		    l.req.err.status == KV_TIMED_OUT);
	w->server.silent = false;
	assert_int_equal(lock_now(w, w->stores[0], &l, "/l", false), KV_OK);
}

static void a_server_may_refuse(void **state)
{
	struct world *w = *state;
	struct lock l;

	w->server.deny = ZK_NO_AUTH;
	assert_int_equal(lock_now(w, w->stores[0], &l, "/l", false), KV_DENIED);
	assert_int_equal(played_count(&w->server), 0);
	w->server.deny = 0;
	assert_int_equal(lock_now(w, w->stores[0], &l, "/l", false), KV_OK);
	w->server.deny = ZK_NO_CHILDREN_FOR_EPHEMERALS;
	(void)open_store(w, "");
	assert_int_equal(lock_now(w, w->stores[1], &l, "/m", false),
			 KV_INVALID_KEY);
}

/* ---- memory -------------------------------------------------------------- */

static int life(void *ctx)
{
	struct world *w = ctx;
	struct lock l;
	int rv = world_open(w);

	if (rv == KV_OK) {
		(void)open_store(w, "?timeout_ms=5000");
		rv = w->status;
	}
	if (rv == KV_OK) {
		rv = start(w->stores[0], &l, "/a/l", false);
	}
	if (rv == KV_OK) {
		rv = finish(w, &l);
	}
	if (rv == KV_OK) {
		rv = unlock_now(w, &l);
	}
	world_close(w);
	return rv;
}

static void any_allocation_may_fail(void **state)
{
	static struct world w;

	(void)state;
	assert_true(sweep_run(life, &w) > 20);
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
	const struct CMUnitTest tests[] = {
	    T(it_stands_below_its_key),
	    T(parents_that_are_of_use_stay),
	    T(one_waits_for_the_one_before),
	    T(a_try_leaves_nothing),
	    T(a_canceled_wait_leaves_nothing),
	    T(closing_gives_back),
	    T(a_lost_answer_makes_no_second_one),
	    T(a_waiter_keeps_its_place),
	    T(an_unlock_is_done_whatever_is_lost),
	    T(a_watched_lock_is_renewed_by_one_request),
	    T(a_hold_outlives_its_connection),
	    T(an_expired_session_loses_it),
	    T(a_session_that_ends_under_an_unlock),
	    T(whose_znode_is_deleted_learns_it),
	    T(silence_loses_it),
	    T(nobody_there_is_said_in_time),
	    T(a_server_may_refuse),
	    cmocka_unit_test(any_allocation_may_fail),
	};

	(void)signal(SIGPIPE, SIG_IGN);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
