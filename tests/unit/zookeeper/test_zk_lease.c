/* test_zk_lease.c: a store's lease on ZooKeeper, over a played server: whose
 * the znodes are, which answers are lost, when it ends under a write.
 *
 *   store_lease, store_write --> zk_lease --> zk_lasting_session --> zk_played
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

struct world {
	struct test_loop loop;
	struct played server;
	struct store_registry registry;
	struct store *st;
	bool closed;
	struct store_lease_req lease;
	bool leased; /* the request is done */
	bool lost;
	unsigned losses;
	struct store_op ops[3];
	struct store_write write;
	bool written;
};

static void note_closed(void *ctx)
{
	((struct world *)ctx)->closed = true;
}

static int open_store(struct world *w)
{
	struct kv_err err = {0};
	char uri[128];

	(void)snprintf(uri, sizeof uri, "zk://%s/app?timeout_ms=5000",
		       w->server.endpoint);
	return store_open(&w->registry, w->loop.sched, uri, STORE_LEASES,
			  &w->st, &err);
}

static void close_store(struct world *w)
{
	if (w->st != NULL) {
		w->closed = false;
		store_close(w->st, note_closed, w);
		w->st = NULL;
		test_loop_until(&w->loop, &w->closed);
	}
}

static int world_open(struct world *w)
{
	struct kv_err err = {0};
	int rv;

	memset(w, 0, sizeof *w);
	test_loop_open(&w->loop);
	played_open(&w->server, &w->loop);
	if (w->loop.sched == NULL) {
		return KV_NO_MEMORY;
	}
	rv = store_register(&w->registry, &store_zookeeper_ops, &err);
	return rv == KV_OK ? open_store(w) : rv;
}

static void world_close(struct world *w)
{
	close_store(w);
	store_registry_free(&w->registry);
	played_close(&w->server);
	test_loop_close(&w->loop);
}

static int set_up(void **state)
{
	struct world *w = malloc(sizeof *w);

	assert_non_null(w);
	assert_int_equal(world_open(w), KV_OK);
	*state = w;
	return 0;
}

static int tear_down(void **state)
{
	world_close(*state);
	free(*state);
	return 0;
}

/* ---- calls --------------------------------------------------------------- */

static void lease_cb(struct store_lease_req *req)
{
	((struct world *)req->data)->leased = true;
}

static void lease_lost(void *ctx, const struct kv_err *why)
{
	struct world *w = ctx;

	assert_int_equal(why->status, KV_CANNOT_LOCK);
	w->lost = true;
	w->losses++;
}

static int wait_lease(struct world *w, int rv)
{
	if (rv != KV_OK) {
		return rv;
	}
	test_loop_until(&w->loop, &w->leased);
	return w->lease.err.status;
}

static int do_lease(struct world *w, const char *id)
{
	char copy[STORE_LEASE_MAX];

	(void)snprintf(copy, sizeof copy, "%s", id);
	memset(&w->lease, 0, sizeof w->lease);
	memcpy(w->lease.id, copy, sizeof copy);
	w->lease.ttl_ms = 10000;
	w->lease.lost = lease_lost;
	w->lease.lost_ctx = w;
	w->lease.cb = lease_cb;
	w->lease.data = w;
	w->leased = w->lost = false;
	return wait_lease(w, store_lease(w->st, &w->lease));
}

static int do_end(struct world *w)
{
	struct store_lease_req req = {.cb = lease_cb, .data = w};

	w->leased = false;
	if (store_lease_end(w->st, &req) != KV_OK) {
		return req.err.status;
	}
	test_loop_until(&w->loop, &w->leased);
	return req.err.status;
}

static struct store_op put(const char *key, const char *value, bool leased)
{
	return (struct store_op){.kind = STORE_OP_PUT,
				 .key = slice_str(key),
				 .value = slice_str(value),
				 .leased = leased};
}

static void write_cb(struct store_write *req)
{
	((struct world *)req->data)->written = true;
}

static int start_write(struct world *w, size_t n)
{
	w->write = (struct store_write){
	    .ops = w->ops, .n_ops = n, .cb = write_cb, .data = w};
	w->written = false;
	return store_write(w->st, &w->write);
}

static int do_write(struct world *w, size_t n)
{
	int rv = start_write(w, n);

	if (rv != KV_OK) {
		return rv;
	}
	test_loop_until(&w->loop, &w->written);
	return w->write.err.status;
}

static int64_t owner(struct world *w, const char *path)
{
	const struct played_node *n = played_find(&w->server, path);

	assert_non_null(n);
	return n->stat.ephemeral_owner;
}

static bool holds(struct world *w, const char *path, const char *data)
{
	const struct played_node *n = played_find(&w->server, path);

	return n != NULL && !n->null &&
	       slice_eq(slice_of(n->data, n->n), slice_str(data));
}

/* ---- whose they are ------------------------------------------------------ */

static void its_znodes_go_with_it_alone(void **state)
{
	struct world *w = *state;
	char id[STORE_LEASE_MAX];
	int64_t session;

	assert_int_equal(do_lease(w, ""), KV_OK);
	assert_true(w->lease.fresh);
	(void)snprintf(id, sizeof id, "%s", w->lease.id);
	/* The session's number may be shown, its password may not. */
	assert_true(slice_eq(store_lease_name(id), slice_str("101")));
	w->ops[0] = put("/d/a", "1", true);
	w->ops[1] = put("/d/b", "1", false);
	assert_int_equal(do_write(w, 2), KV_OK);
	session = owner(w, "/app/d/a");
	assert_int_not_equal(session, 0);
	assert_int_equal(owner(w, "/app/d/b"), 0);
	assert_int_equal(owner(w, "/app/d"), 0);
	/* Closing does not end it: another store object goes on. */
	close_store(w);
	assert_int_equal(played_sessions(&w->server), 1);
	assert_true(holds(w, "/app/d/a", "1"));
	assert_int_equal(open_store(w), KV_OK);
	assert_int_equal(do_lease(w, id), KV_OK);
	assert_false(w->lease.fresh);
	assert_string_equal(w->lease.id, id);
	w->ops[0] = put("/d/c", "1", true);
	assert_int_equal(do_write(w, 1), KV_OK);
	assert_int_equal(owner(w, "/app/d/c"), session);
	assert_int_equal(do_end(w), KV_OK);
	assert_null(played_find(&w->server, "/app/d/a"));
	assert_null(played_find(&w->server, "/app/d/c"));
	assert_true(holds(w, "/app/d/b", "1"));
	/* It is gone; so says the next one. */
	assert_int_equal(do_lease(w, id), KV_OK);
	assert_true(w->lease.fresh);
	assert_string_not_equal(w->lease.id, id);
	assert_int_equal(w->losses, 0);
}

static void what_is_no_id_makes_a_new_one(void **state)
{
	static const char *const ids[] = {
	    "x",
	    "0#00000000000000000000000000000000-1",
	    "101#0101010101010101010101010101010-9000",
	    "101#01010101010101010101010101010101",
	    "101#01010101010101010101010101010101-",
	    "101#0101010101010101010101010101010g-1000",
	    "101#01010101010101010101010101010101-1000x",
	    "101#ffffffffffffffffffffffffffffffff-1000", /* its password */
	};
	struct world *w = *state;

	for (size_t i = 0; i < KV_COUNT(ids); i++) {
		assert_int_equal(do_lease(w, ids[i]), KV_OK);
		assert_true(w->lease.fresh);
		assert_int_equal(do_end(w), KV_OK);
	}
}

static void a_put_changes_the_owner(void **state)
{
	struct world *w = *state;
	int64_t session;

	played_put(&w->server, "/app", NULL);
	played_put(&w->server, "/app/a", "plain");
	played_put(&w->server, "/app/b", "theirs");
	played_find(&w->server, "/app/b")->stat.ephemeral_owner = 77;
	assert_int_equal(do_lease(w, ""), KV_OK);
	w->ops[0] = put("/a", "1", true);
	w->ops[1] = put("/b", "1", true);
	w->ops[2] = put("/c", "1", true);
	assert_int_equal(do_write(w, 3), KV_OK);
	session = owner(w, "/app/a");
	assert_true(session != 0 && session != 77);
	assert_int_equal(owner(w, "/app/b"), session);
	for (size_t i = 0; i < 3; i++) {
		const struct played_node *n;
		char path[16];

		(void)snprintf(path, sizeof path, "/app%s",
			       (const char *)w->ops[i].key.p);
		n = played_find(&w->server, path);
		assert_true(holds(w, path, "1"));
		assert_int_equal(w->ops[i].version.a,
				 (uint64_t)n->stat.version + 1);
		assert_int_equal(w->ops[i].version.b, n->stat.czxid);
	}
	/* One that is ours is set, not made anew. */
	w->ops[0] = put("/a", "2", true);
	w->ops[1] = put("/b", "2", false);
	assert_int_equal(do_write(w, 2), KV_OK);
	assert_int_equal(owner(w, "/app/a"), session);
	assert_int_equal(w->ops[0].version.b,
			 played_find(&w->server, "/app/a")->stat.czxid);
	assert_int_equal(owner(w, "/app/b"), 0);
	assert_true(holds(w, "/app/b", "2"));
}

static void it_has_no_children(void **state)
{
	struct world *w = *state;

	played_put(&w->server, "/app", NULL);
	played_put(&w->server, "/app/a", "x");
	played_put(&w->server, "/app/a/b", "x");
	assert_int_equal(do_lease(w, ""), KV_OK);
	w->ops[0] = put("/a", "1", true);
	w->ops[1] = put("/c", "1", false);
	assert_int_equal(do_write(w, 2), KV_INVALID_KEY);
	assert_int_equal(w->ops[0].status, KV_INVALID_KEY);
	assert_int_equal(w->ops[1].status, KV_CANCELED);
	assert_non_null(strstr(w->write.err.text, "children"));
	/* In one batch. */
	w->ops[0] = put("/d", "1", true);
	w->ops[1] = put("/d/e", "1", false);
	assert_int_equal(do_write(w, 2), KV_INVALID_KEY);
	assert_int_equal(w->ops[0].status, KV_INVALID_KEY);
	/* One after the other: the server says so. */
	assert_int_equal(do_write(w, 1), KV_OK);
	w->ops[0] = put("/d/e", "1", false);
	assert_int_equal(do_write(w, 1), KV_INVALID_KEY);
	assert_int_equal(w->ops[0].status, KV_INVALID_KEY);
	assert_null(played_find(&w->server, "/app/c"));
	/* Made a plain one, it may have some. */
	w->ops[1] = put("/d", "2", false);
	assert_int_equal(do_write(w, 2), KV_OK);
	assert_true(holds(w, "/app/d/e", "1"));
}

/* ---- connections --------------------------------------------------------- */

static const enum played_fault faults[] = {PLAYED_BEFORE, PLAYED_AFTER,
					   PLAYED_LATE};

/* Whichever request loses its connection: what is said to be done is done, the
 * lease stands. What nobody answers and nothing shows is unknown. */
static void lost_answers(void **state)
{
	struct world *w = *state;
	unsigned known = 0, unknown = 0;

	for (size_t f = 0; f < KV_COUNT(faults); f++) {
		unsigned at = 0, lost;
		char value[16];
		int rv;

		w->server.fault = faults[f];
		do {
			lost = w->server.lost;
			assert_int_equal(do_lease(w, ""), KV_OK);
			w->server.fault_at = w->server.requests + ++at;
			(void)snprintf(value, sizeof value, "%zu.%u", f, at);
			w->ops[0] = put("/a", value, true);
			w->ops[1] = put("/b", value, false);
			rv = do_write(w, 2);
			assert_true(rv == KV_OK || rv == KV_UNKNOWN_OUTCOME);
			if (rv == KV_OK) {
				assert_true(holds(w, "/app/a", value));
				assert_true(holds(w, "/app/b", value));
				assert_int_not_equal(owner(w, "/app/a"), 0);
			} else {
				assert_true(faults[f] != PLAYED_AFTER);
			}
			known += rv == KV_OK && w->server.lost > lost;
			unknown += rv != KV_OK;
			w->server.fault_at = 0;
			assert_int_equal(do_end(w), KV_OK);
			assert_null(played_find(&w->server, "/app/a"));
			assert_int_equal(w->losses, 0);
		} while (w->server.lost > lost);
		assert_true(at > 2);
	}
	assert_true(known > 3 && unknown > 0);
}

/* The server's answer to any exception, also to one after it has done a write.
 * The first write is the library's, the second one is of the lease's session.
 */
static void a_marshalling_error_is_no_refusal(void **state)
{
	struct world *w = *state;

	played_put(&w->server, "/app", NULL);
	w->server.spoil = ZK_MARSHALLING;
	w->ops[0] = put("/a", "1", false);
	assert_int_equal(do_write(w, 1), KV_OK);
	assert_true(holds(w, "/app/a", "1"));
	assert_int_equal(do_lease(w, ""), KV_OK);
	w->ops[0] = put("/b", "2", true);
	assert_int_equal(do_write(w, 1), KV_OK);
	assert_true(holds(w, "/app/b", "2"));
}

static void an_end_is_done_whatever_is_lost(void **state)
{
	struct world *w = *state;

	for (size_t f = 0; f < 2; f++) {
		unsigned lost = w->server.lost;

		w->server.fault = faults[f];
		assert_int_equal(do_lease(w, ""), KV_OK);
		w->ops[0] = put("/a", "1", true);
		assert_int_equal(do_write(w, 1), KV_OK);
		w->server.fault_at = w->server.requests + 1;
		assert_int_equal(do_end(w), KV_OK);
		assert_int_equal(w->server.lost, lost + 1);
		assert_null(played_find(&w->server, "/app/a"));
	}
}

/* The session ends under a write, at any moment. */
static void it_ends_under_a_write(void **state)
{
	struct world *w = *state;
	unsigned refused = 0;

	for (unsigned turns = 0; turns < 30; turns++) {
		int rv;

		assert_int_equal(do_lease(w, ""), KV_OK);
		w->ops[0] = put("/a", "1", true);
		w->ops[1] = put("/b", "1", false);
		assert_int_equal(start_write(w, 2), KV_OK);
		test_loop_turns(&w->loop, turns);
		/* Not the library's: closing an expired one, it may leak. */
		played_expire_one(&w->server, strtoll(w->lease.id, NULL, 16));
		test_loop_until(&w->loop, &w->written);
		rv = w->write.err.status;
		assert_true(rv == KV_OK || rv == KV_CANNOT_LOCK ||
			    rv == KV_UNKNOWN_OUTCOME);
		refused += rv == KV_CANNOT_LOCK;
		test_loop_until(&w->loop, &w->lost);
		assert_int_equal(w->losses, turns + 1);
		assert_int_equal(start_write(w, 2), KV_CANNOT_LOCK);
		assert_null(played_find(&w->server, "/app/a"));
	}
	assert_true(refused > 0);
	/* The store goes on without it, by the library. */
	w->ops[0] = put("/c", "1", false);
	assert_int_equal(do_write(w, 1), KV_OK);
	assert_true(holds(w, "/app/c", "1"));
	/* And with another one. */
	assert_int_equal(do_lease(w, ""), KV_OK);
	w->ops[0] = put("/c", "2", true);
	assert_int_equal(do_write(w, 1), KV_OK);
	assert_int_not_equal(owner(w, "/app/c"), 0);
}

/* A cancel is for the request: a lease that was only attached to goes on. */
static void an_attach_can_be_canceled(void **state)
{
	struct world *w = *state;
	char id[STORE_LEASE_MAX];

	assert_int_equal(do_lease(w, ""), KV_OK);
	(void)snprintf(id, sizeof id, "%s", w->lease.id);
	w->ops[0] = put("/a", "1", true);
	assert_int_equal(do_write(w, 1), KV_OK);
	for (unsigned turns = 0; turns < 12; turns++) {
		close_store(w);
		assert_int_equal(open_store(w), KV_OK);
		memset(&w->lease, 0, sizeof w->lease);
		(void)snprintf(w->lease.id, sizeof w->lease.id, "%s", id);
		w->lease.cb = lease_cb;
		w->lease.data = w;
		w->leased = false;
		assert_int_equal(store_lease(w->st, &w->lease), KV_OK);
		test_loop_turns(&w->loop, turns);
		store_cancel(&w->lease.req);
		test_loop_until(&w->loop, &w->leased);
		assert_true(w->lease.err.status == KV_CANCELED ||
			    w->lease.err.status == KV_OK);
		test_loop_turns(&w->loop, 20);
		assert_true(holds(w, "/app/a", "1"));
	}
}

static void silence_loses_it(void **state)
{
	struct world *w = *state;

	w->server.timeout_ms = 300;
	assert_int_equal(do_lease(w, ""), KV_OK);
	w->ops[0] = put("/a", "1", true);
	assert_int_equal(do_write(w, 1), KV_OK);
	w->server.silent = true;
	test_loop_until(&w->loop, &w->lost);
	assert_int_equal(start_write(w, 1), KV_CANNOT_LOCK);
	w->server.silent = false;
	w->server.timeout_ms = 20000;
	played_cut(&w->server);
	assert_int_equal(do_lease(w, ""), KV_OK);
	assert_int_equal(do_write(w, 1), KV_OK);
	assert_int_equal(w->losses, 1);
}

/* ---- memory -------------------------------------------------------------- */

static int life(void *ctx)
{
	struct world *w = ctx;
	int rv = world_open(w);

	if (rv == KV_OK) {
		rv = do_lease(w, "");
	}
	if (rv == KV_OK) {
		w->ops[0] = put("/d/a", "1", true);
		w->ops[1] = put("/d/b", "1", false);
		rv = do_write(w, 2);
		/* There may be no memory to read what became of it. */
		rv = rv == KV_UNKNOWN_OUTCOME ? KV_NO_MEMORY : rv;
	}
	if (rv == KV_OK) {
		rv = do_end(w);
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
	    T(its_znodes_go_with_it_alone),
	    T(what_is_no_id_makes_a_new_one),
	    T(a_put_changes_the_owner),
	    T(it_has_no_children),
	    T(lost_answers),
	    T(a_marshalling_error_is_no_refusal),
	    T(an_end_is_done_whatever_is_lost),
	    T(it_ends_under_a_write),
	    T(an_attach_can_be_canceled),
	    T(silence_loses_it),
	    cmocka_unit_test(any_allocation_may_fail),
	};

	(void)signal(SIGPIPE, SIG_IGN);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
