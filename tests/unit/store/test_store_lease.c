/* test_store_lease.c: the store's own lease: having it, losing it, ending it,
 * and what puts make of it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "store/store.h"
#include "tests/lib/loop.h"
#include "tests/lib/mem_store.h"
#include "tests/lib/sweep.h"

struct world {
	struct test_loop loop;
	struct store_registry registry;
	struct store *st;
	bool closed;
};

static void note_closed(void *ctx)
{
	((struct world *)ctx)->closed = true;
}

static void open_store(struct world *w, const char *uri, unsigned flags)
{
	struct kv_err err = {0};

	assert_int_equal(
	    store_open(&w->registry, w->loop.sched, uri, flags, &w->st, &err),
	    KV_OK);
}

static void close_store(struct world *w)
{
	if (w->st != NULL) {
		w->closed = false;
		store_close(w->st, note_closed, w);
		test_loop_until(&w->loop, &w->closed);
		w->st = NULL;
	}
}

static int setup(void **state)
{
	struct world *w = calloc(1, sizeof *w);
	struct kv_err err = {0};

	sweep_begin();
	test_loop_open(&w->loop);
	assert_int_equal(store_register(&w->registry, &mem_ops, &err), KV_OK);
	assert_int_equal(store_register(&w->registry, &mem_plain_ops, &err),
			 KV_OK);
	open_store(w, "mem:a", STORE_LEASES);
	*state = w;
	return 0;
}

static int teardown(void **state)
{
	struct world *w = *state;

	close_store(w);
	test_loop_close(&w->loop);
	store_registry_free(&w->registry);
	sweep_end();
	free(w);
	return 0;
}

struct lease {
	struct store_lease_req req;
	bool done;
	bool lost;
	unsigned losses;
	int why;
};

static void lease_cb(struct store_lease_req *req)
{
	((struct lease *)req->data)->done = true;
}

static void lease_lost(void *ctx, const struct kv_err *why)
{
	struct lease *l = ctx;

	l->lost = true;
	l->losses++;
	l->why = why->status;
}

static int lease_start(struct world *w, struct lease *l, const char *id)
{
	memset(l, 0, sizeof *l);
	memcpy(l->req.id, id, strlen(id) + 1);
	l->req.ttl_ms = 1000;
	l->req.lost = lease_lost;
	l->req.lost_ctx = l;
	l->req.cb = lease_cb;
	l->req.data = l;
	return store_lease(w->st, &l->req);
}

static int lease_now(struct world *w, struct lease *l, const char *id)
{
	assert_int_equal(lease_start(w, l, id), KV_OK);
	assert_false(l->done);
	test_loop_until(&w->loop, &l->done);
	return l->req.err.status;
}

static int end_now(struct world *w, struct lease *l)
{
	int rv;

	l->done = false;
	rv = store_lease_end(w->st, &l->req);
	if (rv != KV_OK) {
		return rv;
	}
	test_loop_until(&w->loop, &l->done);
	return l->req.err.status;
}

struct put {
	struct store_write req;
	struct store_op op;
	bool done;
};

static void put_cb(struct store_write *req)
{
	((struct put *)req->data)->done = true;
}

/* The status, of the submission or of the write. */
static int put_leased(struct world *w, const char *key)
{
	struct put p = {.op = {.key = slice_str(key), .leased = true},
			.req = {.n_ops = 1, .cb = put_cb}};
	int rv;

	p.req.ops = &p.op;
	p.req.data = &p;
	rv = store_write(w->st, &p.req);
	if (rv == KV_OK) {
		test_loop_until(&w->loop, &p.done);
	}
	assert_int_equal(p.req.err.status == KV_OK, p.op.status == KV_OK);
	return p.req.err.status;
}

static void a_store_has_one_lease(void **state)
{
	struct world *w = *state;
	struct lease a, b;

	assert_int_equal(lease_start(w, &a, ""), KV_OK);
	assert_int_equal(lease_start(w, &b, ""), KV_CANNOT_LOCK);
	test_loop_until(&w->loop, &a.done);
	assert_int_equal(a.req.err.status, KV_OK);
	assert_true(a.req.fresh);
	assert_string_equal(a.req.id, "1");
	assert_int_equal(lease_start(w, &b, ""), KV_CANNOT_LOCK);
	assert_int_equal(end_now(w, &a), KV_OK);
	assert_int_equal(end_now(w, &a), KV_KEY_NOT_FOUND);
	assert_int_equal(lease_now(w, &b, "1"), KV_OK);
	assert_true(b.req.fresh);
	assert_string_equal(b.req.id, "2");
}

static void what_fails_leaves_none(void **state)
{
	struct world *w = *state;
	struct lease a;

	mem_of(w->st)->refuse = KV_NO_MEMORY;
	assert_int_equal(lease_start(w, &a, ""), KV_NO_MEMORY);
	mem_of(w->st)->fail = KV_NOT_REACHABLE;
	assert_int_equal(lease_now(w, &a, ""), KV_NOT_REACHABLE);
	assert_string_equal(a.req.id, "");
	assert_int_equal(put_leased(w, "/a"), KV_CANNOT_LOCK);
	assert_int_equal(lease_now(w, &a, ""), KV_OK);
	/* An end that fails: it is the store's no more all the same. */
	mem_of(w->st)->fail = KV_NOT_REACHABLE;
	assert_int_equal(end_now(w, &a), KV_NOT_REACHABLE);
	assert_int_equal(put_leased(w, "/a"), KV_CANNOT_LOCK);
	assert_int_equal(lease_now(w, &a, "1"), KV_OK);
	assert_false(a.req.fresh);
}

static void an_id_must_end(void **state)
{
	struct world *w = *state;
	struct store_lease_req req = {.cb = (store_lease_cb)abort};

	memset(req.id, 'x', sizeof req.id);
	assert_int_equal(store_lease(w->st, &req), KV_BAD_ARGUMENT);
}

static void puts_hang_on_it(void **state)
{
	struct world *w = *state;
	struct lease a;

	assert_int_equal(put_leased(w, "/a"), KV_CANNOT_LOCK);
	assert_int_equal(lease_now(w, &a, ""), KV_OK);
	assert_int_equal(put_leased(w, "/a"), KV_OK);
	mem_put(w->st, "/b", "1");
	assert_int_equal(end_now(w, &a), KV_OK);
	assert_false(mem_has(w->st, "/a"));
	assert_true(mem_has(w->st, "/b"));
	assert_int_equal(put_leased(w, "/a"), KV_CANNOT_LOCK);
	assert_int_equal(a.losses, 0);
}

static void no_put_while_it_ends(void **state)
{
	struct world *w = *state;
	struct lease a;

	assert_int_equal(lease_now(w, &a, ""), KV_OK);
	mem_of(w->st)->mode = MEM_HOLD;
	a.done = false;
	assert_int_equal(store_lease_end(w->st, &a.req), KV_OK);
	assert_int_equal(put_leased(w, "/a"), KV_CANNOT_LOCK);
	assert_int_equal(
	    store_lease_end(w->st, &(struct store_lease_req){.cb = lease_cb}),
	    KV_KEY_NOT_FOUND);
	mem_release(w->st);
	test_loop_until(&w->loop, &a.done);
}

static void it_is_renewed(void **state)
{
	struct world *w = *state;
	struct mem_impl *m = mem_of(w->st);
	struct lease a;

	assert_int_equal(lease_now(w, &a, ""), KV_OK);
	while (m->renews < 4) { /* more than its time */
		test_loop_turns(&w->loop, 1);
	}
	assert_false(a.lost);
	assert_int_equal(put_leased(w, "/a"), KV_OK);
}

static void silence_loses_it(void **state)
{
	struct world *w = *state;
	struct lease a;

	assert_int_equal(lease_now(w, &a, ""), KV_OK);
	mem_of(w->st)->deaf = true;
	test_loop_until(&w->loop, &a.lost);
	assert_int_equal(a.why, KV_CANNOT_LOCK);
	assert_int_equal(put_leased(w, "/a"), KV_CANNOT_LOCK);
	assert_int_equal(end_now(w, &a), KV_KEY_NOT_FOUND);
	assert_int_equal(a.losses, 1);
	/* The server may have it still: who asks gets it again. */
	mem_of(w->st)->deaf = false;
	assert_int_equal(lease_now(w, &a, "1"), KV_OK);
	assert_false(a.req.fresh);
}

static void the_server_says_that_it_is_lost(void **state)
{
	struct world *w = *state;
	struct lease a;

	assert_int_equal(lease_now(w, &a, ""), KV_OK);
	mem_of(w->st)->lose_locks = true;
	test_loop_until(&w->loop, &a.lost);
	assert_int_equal(a.losses, 1);
	assert_int_equal(put_leased(w, "/a"), KV_CANNOT_LOCK);
}

static void who_is_muted_hears_nothing(void **state)
{
	struct world *w = *state;
	struct lease a;

	store_lease_mute(w->st);
	assert_int_equal(lease_now(w, &a, ""), KV_OK);
	store_lease_mute(w->st);
	mem_of(w->st)->lose_locks = true;
	while (mem_of(w->st)->renews < 1) {
		test_loop_turns(&w->loop, 1);
	}
	assert_int_equal(a.losses, 0);
	assert_int_equal(put_leased(w, "/a"), KV_CANNOT_LOCK);
}

static void a_mirror_asks_who_can(void **state)
{
	struct world *w = *state;
	struct kv_err err = {0};

	assert_int_equal(
	    store_leases_check(&w->registry, "mem:a", "mem:b", &err), KV_OK);
	assert_int_equal(
	    store_leases_check(&w->registry, "plain:a", "mem:b", &err),
	    KV_BAD_ARGUMENT);
	assert_non_null(strstr(err.text, "source (plain)"));
	assert_int_equal(
	    store_leases_check(&w->registry, "mem:a", "plain:b", &err),
	    KV_BAD_ARGUMENT);
	assert_non_null(strstr(err.text, "target (plain)"));
	assert_int_equal(store_leases_check(&w->registry, "mem:a", "?", &err),
			 KV_BAD_ARGUMENT);
}

static void closing_leaves_it(void **state)
{
	struct world *w = *state;
	struct lease a;

	assert_int_equal(lease_now(w, &a, ""), KV_OK);
	close_store(w);
	assert_int_equal(a.losses, 0);
}

static void without_leases_it_is_refused(void **state)
{
	struct world *w = *state;
	struct lease a = {0};

	close_store(w);
	open_store(w, "plain:a", STORE_LEASES);
	assert_false(store_tells_leases(w->st));
	assert_int_equal(lease_start(w, &a, ""), KV_CALL_NOT_SUPPORTED);
	assert_int_equal(end_now(w, &a), KV_CALL_NOT_SUPPORTED);
	assert_int_equal(put_leased(w, "/a"), KV_CALL_NOT_SUPPORTED);
}

/* Opens, leases, puts, closes, with whatever memory there is. */
static int whole(void *ctx)
{
	struct world *w = ctx;
	struct kv_err err = {0};
	struct lease a = {0};
	int rv =
	    store_open(&w->registry, w->loop.sched, "mem:b", 0, &w->st, &err);

	if (rv != KV_OK) {
		return rv;
	}
	rv = lease_start(w, &a, "");
	if (rv == KV_OK) {
		test_loop_until(&w->loop, &a.done);
		rv = a.req.err.status;
	}
	rv = rv == KV_OK ? put_leased(w, "/a") : rv;
	close_store(w);
	return rv;
}

static void memory_may_fail(void **state)
{
	struct world *w = *state;

	close_store(w);
	assert_true(sweep_run(whole, w) >= 4);
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
	const struct CMUnitTest tests[] = {
	    T(a_store_has_one_lease),
	    T(what_fails_leaves_none),
	    T(an_id_must_end),
	    T(puts_hang_on_it),
	    T(no_put_while_it_ends),
	    T(it_is_renewed),
	    T(silence_loses_it),
	    T(the_server_says_that_it_is_lost),
	    T(who_is_muted_hears_nothing),
	    T(a_mirror_asks_who_can),
	    T(closing_leaves_it),
	    T(without_leases_it_is_refused),
	    T(memory_may_fail),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
