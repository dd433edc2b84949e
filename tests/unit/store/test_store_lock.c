/* test_store_lock.c: taking, keeping, losing and giving back locks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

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

static void open_store(struct world *w)
{
	struct kv_err err = {0};

	w->closed = false;
	assert_int_equal(
	    store_open(&w->registry, w->loop.sched, "mem:a", 0, &w->st, &err),
	    KV_OK);
}

static int setup(void **state)
{
	struct world *w = calloc(1, sizeof *w);
	struct kv_err err = {0};

	sweep_begin();
	test_loop_open(&w->loop);
	assert_int_equal(store_register(&w->registry, &mem_ops, &err), KV_OK);
	open_store(w);
	*state = w;
	return 0;
}

static void close_store(struct world *w)
{
	if (w->st != NULL) {
		store_close(w->st, note_closed, w);
		test_loop_until(&w->loop, &w->closed);
		w->st = NULL;
	}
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

struct lock {
	struct store_lock_req req;
	bool done;
	bool lost;
	unsigned losses;
	unsigned kept;
	uint64_t until_ms;
	struct kv_err why;
};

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

static void lock_kept(void *ctx, uint64_t until_ms)
{
	struct lock *l = ctx;

	assert_true(until_ms >= l->until_ms);
	l->until_ms = until_ms;
	l->kept++;
}

static void lock_fill(struct lock *l, const char *key, bool try_only)
{
	memset(l, 0, sizeof *l);
	l->req.key = slice_str(key);
	l->req.try_only = try_only;
	l->req.ttl_ms = 1000;
	l->req.lost = lock_lost;
	l->req.kept = lock_kept;
	l->req.lost_ctx = l;
	l->req.cb = lock_cb;
	l->req.data = l;
}

static int lock_start(struct world *w, struct lock *l, const char *key,
		      bool try_only)
{
	lock_fill(l, key, try_only);
	return store_lock(w->st, &l->req);
}

static int lock_now(struct world *w, struct lock *l, const char *key,
		    bool try_only)
{
	assert_int_equal(lock_start(w, l, key, try_only), KV_OK);
	assert_false(l->done);
	test_loop_until(&w->loop, &l->done);
	return l->req.err.status;
}

static int unlock_now(struct world *w, struct lock *l)
{
	int rv;

	l->done = false;
	rv = store_unlock(w->st, &l->req);
	if (rv != KV_OK) {
		return rv;
	}
	test_loop_until(&w->loop, &l->done);
	return l->req.err.status;
}

/* The key that is the hold. */
static const char *hold_of(const struct lock *l)
{
	static char key[64];

	(void)snprintf(key, sizeof key, "%s/_lock/%llu",
		       (const char *)l->req.key.p,
		       (unsigned long long)l->req.token);
	return key;
}

/* For so long that no renewal comes meanwhile. */
static void lock_long(struct world *w, struct lock *l, const char *key)
{
	lock_fill(l, key, true);
	l->req.ttl_ms = 600000;
	assert_int_equal(store_lock(w->st, &l->req), KV_OK);
	test_loop_until(&w->loop, &l->done);
	assert_int_equal(l->req.err.status, KV_OK);
}

static void a_lock_is_one_holders(void **state)
{
	struct world *w = *state;
	struct lock a, b;

	mem_put(w->st, "/l", "data");
	assert_int_equal(lock_now(w, &a, "/l", true), KV_OK);
	assert_int_not_equal(a.req.token, 0);
	assert_true(mem_has(w->st, hold_of(&a)));
	assert_int_equal(a.kept, 1);
	assert_int_equal(lock_start(w, &b, "/l", true), KV_CANNOT_LOCK);
	mem_put(w->st, "/other/_lock/1", "theirs");
	assert_int_equal(lock_now(w, &b, "/other", true), KV_CANNOT_LOCK);
	assert_non_null(strstr(b.req.err.text, "theirs"));
	assert_int_equal(lock_now(w, &b, "/free", true), KV_OK);
	assert_int_equal(unlock_now(w, &a), KV_OK);
	assert_false(mem_has(w->st, hold_of(&a)));
	assert_true(mem_has(w->st, "/l"));
	assert_int_equal(unlock_now(w, &a), KV_KEY_NOT_FOUND);
	b.req.token++;
	assert_int_equal(unlock_now(w, &b), KV_KEY_NOT_FOUND);
	b.req.token--;
	assert_true(mem_has(w->st, hold_of(&b)));
}

static void tokens_grow(void **state)
{
	struct world *w = *state;
	struct lock l;
	uint64_t token = 0;

	for (int i = 0; i < 3; i++) {
		assert_int_equal(lock_now(w, &l, "/l", true), KV_OK);
		assert_true(l.req.token > token);
		token = l.req.token;
		assert_int_equal(unlock_now(w, &l), KV_OK);
	}
}

static void a_waiter_gets_it_when_it_is_free(void **state)
{
	struct world *w = *state;
	struct lock l;

	mem_put(w->st, "/l/_lock/1", "theirs");
	assert_int_equal(lock_start(w, &l, "/l", false), KV_OK);
	test_loop_turns(&w->loop, 20);
	assert_false(l.done);
	mem_delete(w->st, "/l/_lock/1");
	test_loop_until(&w->loop, &l.done);
	assert_int_equal(l.req.err.status, KV_OK);
	assert_int_equal(unlock_now(w, &l), KV_OK);
}

/* A watch that ends at once, as where no server is there, is not made anew at
 * every turn. */
static void a_waiter_does_not_spin(void **state)
{
	struct world *w = *state;
	struct mem_impl *m = mem_of(w->st);
	struct lock l;

	mem_put(w->st, "/l/_lock/1", "theirs");
	assert_int_equal(lock_start(w, &l, "/l", false), KV_OK);
	for (unsigned i = 0; i < 50; i++) {
		m->fail = KV_NOT_REACHABLE;
		test_loop_turns(&w->loop, 1);
	}
	m->fail = KV_OK;
	assert_int_equal(m->nexts, 1);
	mem_delete(w->st, "/l/_lock/1");
	test_loop_until(&w->loop, &l.done);
	assert_int_equal(l.req.err.status, KV_OK);
}

static void a_wait_can_be_canceled(void **state)
{
	struct world *w = *state;
	struct lock l;

	/* At once, and while it waits for its turn. */
	for (unsigned turns = 0; turns < 30; turns++) {
		mem_put(w->st, "/l/_lock/1", "theirs");
		assert_int_equal(lock_start(w, &l, "/l", false), KV_OK);
		test_loop_turns(&w->loop, turns);
		assert_false(l.done);
		store_cancel(&l.req.req);
		assert_false(l.done);
		test_loop_until(&w->loop, &l.done);
		assert_int_equal(l.req.err.status, KV_CANCELED);
	}
}

static int lock_within(struct world *w, struct lock *l, uint32_t wait_ms)
{
	lock_fill(l, "/l", false);
	l->req.wait_ms = wait_ms;
	assert_int_equal(store_lock(w->st, &l->req), KV_OK);
	test_loop_until(&w->loop, &l->done);
	assert_false(l->req.try_only);
	return l->req.err.status;
}

/* The last try says who holds it. A lock that is free is taken, however short
 * the wait may be. */
static void a_wait_has_a_limit(void **state)
{
	struct world *w = *state;
	struct lock l;

	for (uint32_t ms = 1; ms < 5; ms++) {
		mem_put(w->st, "/l/_lock/1", "theirs");
		assert_int_equal(lock_within(w, &l, ms), KV_CANNOT_LOCK);
		assert_non_null(strstr(l.req.err.text, "theirs"));
		mem_delete(w->st, "/l/_lock/1");
		assert_int_equal(lock_within(w, &l, ms), KV_OK);
		assert_int_equal(unlock_now(w, &l), KV_OK);
	}
	mem_put(w->st, "/l/_lock/1", "theirs");
	lock_fill(&l, "/l", false);
	l.req.wait_ms = 600000;
	assert_int_equal(store_lock(w->st, &l.req), KV_OK);
	test_loop_turns(&w->loop, 20);
	store_cancel(&l.req.req);
	test_loop_until(&w->loop, &l.done);
	assert_int_equal(l.req.err.status, KV_CANCELED);
}

static void closing_ends_a_wait(void **state)
{
	struct world *w = *state;
	struct lock l, held;

	assert_int_equal(lock_now(w, &held, "/held", false), KV_OK);
	mem_put(w->st, "/l/_lock/1", "theirs");
	assert_int_equal(lock_start(w, &l, "/l", false), KV_OK);
	test_loop_turns(&w->loop, 20);
	close_store(w);
	assert_true(l.done);
	assert_int_equal(l.req.err.status, KV_CANCELED);
	assert_int_equal(held.losses, 0);
}

/* Also before its first try. */
static void closing_ends_a_wait_at_any_moment(void **state)
{
	struct world *w = *state;
	struct lock l;

	for (unsigned turns = 0; turns < 30; turns++) {
		mem_put(w->st, "/l/_lock/1", "theirs");
		assert_int_equal(lock_start(w, &l, "/l", false), KV_OK);
		test_loop_turns(&w->loop, turns);
		close_store(w);
		assert_true(l.done);
		assert_int_equal(l.req.err.status, KV_CANCELED);
		open_store(w);
	}
}

static void a_hold_is_renewed(void **state)
{
	struct world *w = *state;
	struct mem_impl *m = mem_of(w->st);
	struct lock l;

	assert_int_equal(lock_now(w, &l, "/l", true), KV_OK);
	while (m->renews < 4) { /* more than its time */
		test_loop_turns(&w->loop, 1);
	}
	assert_false(l.lost);
	assert_int_equal(unlock_now(w, &l), KV_OK);
}

static void silence_loses_it(void **state)
{
	struct world *w = *state;
	struct lock l;

	assert_int_equal(lock_now(w, &l, "/l", true), KV_OK);
	mem_of(w->st)->deaf = true;
	test_loop_until(&w->loop, &l.lost);
	assert_int_equal(l.why.status, KV_CANNOT_LOCK);
	assert_int_equal(mem_of(w->st)->overdue, 1);
	assert_int_equal(unlock_now(w, &l), KV_KEY_NOT_FOUND);
	assert_int_equal(l.losses, 1);
}

static void the_server_says_that_it_is_lost(void **state)
{
	struct world *w = *state;
	struct lock l;

	assert_int_equal(lock_now(w, &l, "/l", true), KV_OK);
	mem_of(w->st)->lose_locks = true;
	test_loop_until(&w->loop, &l.lost);
	assert_int_equal(l.losses, 1);
	assert_int_equal(mem_of(w->st)->overdue, 0);
}

/* ---- what others do to the hold ------------------------------------------ */

static void whose_hold_is_deleted_learns_it(void **state)
{
	struct world *w = *state;
	struct lock l;

	lock_long(w, &l, "/l");
	mem_delete(w->st, hold_of(&l));
	test_loop_until(&w->loop, &l.lost);
	assert_int_equal(l.why.status, KV_CANNOT_LOCK);
	assert_non_null(strstr(l.why.text, "deleted"));
	assert_int_equal(unlock_now(w, &l), KV_KEY_NOT_FOUND);
	assert_int_equal(l.losses, 1);
	assert_int_equal(mem_of(w->st)->renews, 0);
}

static void whose_hold_is_written_over_learns_it(void **state)
{
	struct world *w = *state;
	struct lock l;

	lock_long(w, &l, "/l");
	test_loop_turns(&w->loop, 20);
	mem_put(w->st, hold_of(&l), "x");
	test_loop_until(&w->loop, &l.lost);
	assert_non_null(strstr(l.why.text, "overwrote"));
	assert_int_equal(mem_of(w->st)->renews, 0);
}

/* Other changes, a watch that ends, a server that does not answer: no proof. */
static void only_a_read_proves_a_loss(void **state)
{
	struct world *w = *state;
	struct mem_impl *m = mem_of(w->st);
	struct lock l;
	unsigned scans;

	lock_long(w, &l, "/l");
	test_loop_turns(&w->loop, 20);
	scans = m->scans;
	mem_put(w->st, "/l", "data");
	mem_put(w->st, "/l/_lock/0", "copy");
	test_loop_turns(&w->loop, 20);
	assert_int_equal(m->scans, scans);
	mem_put(w->st, hold_of(&l), "x");
	m->fail = KV_NOT_REACHABLE; /* of the first read */
	while (m->fail != KV_OK) {
		test_loop_turns(&w->loop, 1);
	}
	test_loop_turns(&w->loop, 20);
	assert_false(l.lost);
	test_loop_until(&w->loop, &l.lost);
	assert_int_equal(m->scans, scans + 2);
}

/* ---- writes that rely on a lock ------------------------------------------ */

struct put {
	struct store_write req;
	struct store_op op;
	bool done;
};

static void put_cb(struct store_write *req)
{
	((struct put *)req->data)->done = true;
}

static void put_fill(struct put *p, const char *lock, uint64_t token)
{
	*p = (struct put){.op = {.key = slice_str("/a")}};
	p->req = (struct store_write){.ops = &p->op,
				      .n_ops = 1,
				      .lock_key = slice_str(lock),
				      .lock_token = token,
				      .cb = put_cb,
				      .data = p};
}

static void put_start(struct world *w, struct put *p, uint64_t token)
{
	put_fill(p, "/l", token);
	assert_int_equal(store_write(w->st, &p->req), KV_OK);
	assert_false(p->done);
}

static int put_now(struct world *w, uint64_t token)
{
	struct put p;

	put_start(w, &p, token);
	test_loop_until(&w->loop, &p.done);
	assert_int_equal(p.op.status,
			 p.req.err.status == KV_OK ? KV_OK : KV_CANCELED);
	return p.req.err.status;
}

static void a_write_relies_on_its_lock(void **state)
{
	struct world *w = *state;
	struct lock l;

	assert_int_equal(lock_now(w, &l, "/l", true), KV_OK);
	assert_int_equal(put_now(w, l.req.token), KV_OK);
	assert_int_equal(put_now(w, l.req.token + 1), KV_CANNOT_LOCK);
	assert_int_equal(unlock_now(w, &l), KV_OK);
	assert_int_equal(put_now(w, l.req.token), KV_CANNOT_LOCK);
}

/* Another store object's hold is found by its token. */
static void a_write_relies_on_anothers_lock(void **state)
{
	struct world *w = *state;
	struct mem_impl *m = mem_of(w->st);
	struct put p;
	uint64_t token;

	/* More than a page of this store. */
	for (char name[] = "/l/_lock/a"; name[9] < 'i'; name[9]++) {
		mem_put(w->st, name, "copy");
	}
	mem_put(w->st, "/l/_lock/i", "theirs");
	token = m->rev;
	assert_int_equal(put_now(w, token), KV_OK);
	m->fail = KV_NOT_REACHABLE;
	assert_int_equal(put_now(w, token), KV_NOT_REACHABLE);
	/* Canceled, and closed, before the write was sent. */
	m->writes = 0;
	put_start(w, &p, token);
	store_cancel(&p.req.req);
	test_loop_until(&w->loop, &p.done);
	assert_int_equal(p.req.err.status, KV_CANCELED);
	put_start(w, &p, token);
	close_store(w);
	assert_true(p.done);
	assert_int_equal(p.req.err.status, KV_CANCELED);
}

static void a_write_may_not_rely_on_nothing(void **state)
{
	struct world *w = *state;
	struct store_op op = {.key = slice_str("/a")};
	struct store_write req = {.ops = &op,
				  .n_ops = 1,
				  .lock_key = slice_str("no-slash"),
				  .cb = (store_write_cb)abort};

	assert_int_equal(store_write(w->st, &req), KV_INVALID_KEY);
}

/* Opens, locks, writes under it and under another's, closes. */
static int whole(void *ctx)
{
	struct world *w = ctx;
	struct kv_err err = {0};
	struct lock a;
	int rv =
	    store_open(&w->registry, w->loop.sched, "mem:b", 0, &w->st, &err);

	if (rv != KV_OK) {
		return rv;
	}
	mem_put(w->st, "/m/_lock/x", "theirs");
	rv = lock_start(w, &a, "/l", false);
	if (rv == KV_OK) {
		test_loop_until(&w->loop, &a.done);
		rv = a.req.err.status;
	}
	for (int own = 0; own < 2 && rv == KV_OK; own++) {
		struct put p;

		put_fill(&p, own ? "/l" : "/m", own ? a.req.token : 1);
		rv = store_write(w->st, &p.req);
		if (rv == KV_OK) {
			test_loop_until(&w->loop, &p.done);
			rv = p.req.err.status;
		}
	}
	w->closed = false;
	close_store(w);
	return rv;
}

static void memory_may_fail(void **state)
{
	struct world *w = *state;

	close_store(w);
	assert_true(sweep_run(whole, w) > 15);
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
	const struct CMUnitTest tests[] = {
	    T(a_lock_is_one_holders),
	    T(tokens_grow),
	    T(a_waiter_gets_it_when_it_is_free),
	    T(a_waiter_does_not_spin),
	    T(a_wait_can_be_canceled),
	    T(a_wait_has_a_limit),
	    T(closing_ends_a_wait),
	    T(closing_ends_a_wait_at_any_moment),
	    T(a_hold_is_renewed),
	    T(silence_loses_it),
	    T(the_server_says_that_it_is_lost),
	    T(whose_hold_is_deleted_learns_it),
	    T(whose_hold_is_written_over_learns_it),
	    T(only_a_read_proves_a_loss),
	    T(a_write_relies_on_its_lock),
	    T(a_write_relies_on_anothers_lock),
	    T(memory_may_fail),
	    T(a_write_may_not_rely_on_nothing),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
