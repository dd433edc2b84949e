/* test_lock.c: locks: one holder, who is told when it is one no more, and whose
 * writes are refused from then on; whatever others do to the hold, or to the
 * key of that name. */
#include <stdio.h>

#include "tests/conformance/suite.h"

static void need_locks(struct world *w)
{
	need(w->be->ops->lock != NULL, "lock");
}

static struct call *do_lock(struct world *w, struct store *st, const char *key,
			    bool try_only)
{
	struct call *c = start_lock(w, st, S(key), try_only);

	call_wait(c);
	return c;
}

static struct call *do_unlock(struct world *w, struct store *st,
			      const struct call *held)
{
	struct call *c = start_unlock(w, st, held);

	call_wait(c);
	return c;
}

/* A put that relies on a hold. */
static struct call *start_fenced(struct world *w, struct store *st,
				 const struct call *held, const char *value)
{
	struct call *c = call_new(w, st, CALL_WRITE);

	c->ops[0] = op_put(S("/data"), S(value));
	c->u.write.ops = c->ops;
	c->u.write.n_ops = 1;
	c->u.write.lock_key = held->u.lock.key;
	c->u.write.lock_token = held->u.lock.token;
	call_begin(c);
	call_submitted(c, store_write(st, &c->u.write));
	return c;
}

static int fenced(struct world *w, struct store *st, const struct call *held,
		  const char *value)
{
	struct call *c = start_fenced(w, st, held, value);

	call_wait(c);
	return c->status;
}

static void a_lock_has_one_holder(void **state)
{
	struct world *w = *state;
	struct store *other;
	struct call *a, *b;

	need_locks(w);
	other = world_open(w, w->prefix);
	a = do_lock(w, w->st, "/l", true);
	expect_status(a, KV_OK);
	assert_int_not_equal(a->u.lock.token, 0);
	expect_status(do_lock(w, other, "/l", true), KV_CANNOT_LOCK);
	expect_status(do_lock(w, w->st, "/l", true), KV_CANNOT_LOCK);
	b = do_lock(w, other, "/m", true);
	expect_status(b, KV_OK);
	expect_status(do_unlock(w, other, a), KV_KEY_NOT_FOUND);
	expect_status(do_unlock(w, w->st, a), KV_OK);
	expect_status(do_unlock(w, w->st, a), KV_KEY_NOT_FOUND);
	a = do_lock(w, other, "/l", true);
	expect_status(a, KV_OK);
	assert_int_equal(a->lost + b->lost, 0);
}

/* A lock stands beside the key of its name: whether that is there, is made or
 * written or deleted meanwhile, is its user's business. */
static void the_key_of_its_name_is_free(void **state)
{
	struct world *w = *state;
	struct store *other;
	struct call *c;

	need_locks(w);
	other = world_open(w, w->prefix);
	(void)put_ok(w, "/l", "before");
	c = do_lock(w, w->st, "/l", true);
	expect_status(c, KV_OK);
	expect_stored(w, S("/l"), S("before"));
	(void)put_ok(w, "/l", "by its holder");
	expect_status(do_lock(w, other, "/l", true), KV_CANNOT_LOCK);
	assert_int_equal(fenced(w, w->st, c, "1"), KV_OK);
	expect_status(do_unlock(w, w->st, c), KV_OK);
	expect_stored(w, S("/l"), S("by its holder"));
	c = do_lock(w, other, "/l", true);
	expect_status(c, KV_OK);
	(void)delete_ok(w, "/l");
	expect_status(do_lock(w, w->st, "/l", true), KV_CANNOT_LOCK);
	expect_status(do_unlock(w, other, c), KV_OK);
	expect_missing(w, S("/l"));
	expect_status(do_lock(w, w->st, "/l", true), KV_OK);
}

/* The same where the store minds who holds its keys. */
static void a_put_by_a_store_that_minds_leases(void **state)
{
	struct world *w = *state;
	char uri[SUITE_URI_MAX];
	struct kv_err err = {0};
	struct store *minds;
	struct call *c;

	need_locks(w);
	w->be->uri(w->env, w->serial, w->prefix, uri, sizeof uri);
	minds = world_open_uri(w, uri, STORE_CREATE | STORE_LEASES, &err);
	assert_non_null(minds);
	for (int i = 0; i < 2; i++) {
		c = do_lock(w, minds, "/l", true);
		expect_status(c, KV_OK);
		expect_status(do_put(w, minds, S("/l"), S("mine")), KV_OK);
		expect_status(do_unlock(w, minds, c), KV_OK);
		expect_stored(w, S("/l"), S("mine"));
	}
}

/* What a mirror makes of a tree with locks: keys of the same names, which hang
 * on nothing. */
static void copies_of_a_hold_lock_nothing(void **state)
{
	struct world *w = *state;
	struct store *other;
	struct call *page, *a, *b;
	size_t n;

	need_locks(w);
	other = world_open(w, w->prefix);
	a = do_lock(w, w->st, "/l", true);
	expect_status(a, KV_OK);
	page = do_scan(w, w->st, store_scan, S("/l"), NOTHING, 0);
	expect_status(page, KV_OK);
	n = page->u.scan.page->n;
	for (size_t i = 0; i < n; i++) {
		const struct store_pair *p = &page->u.scan.page->pairs[i];
		struct slice to =
		    world_key(w, "/m%.*s", (int)p->key.n - 2, p->key.p + 2);

		expect_status(do_put(w, other, to, p->value), KV_OK);
	}
	for (int i = 0; i < 2; i++) {
		b = do_lock(w, other, "/m", i == 0);
		expect_status(b, KV_OK);
		assert_int_equal(fenced(w, w->st, b, "1"), KV_OK);
		expect_status(do_lock(w, w->st, "/m", true), KV_CANNOT_LOCK);
		expect_status(do_unlock(w, other, b), KV_OK);
	}
	page = do_scan(w, w->st, store_scan, S("/m"), NOTHING, 0);
	assert_int_equal(page->u.scan.page->n, n);
	assert_int_equal(a->lost, 0);
}

static void a_token_is_greater_than_those_before(void **state)
{
	struct world *w = *state;
	struct store *other;
	uint64_t token = 0;

	need_locks(w);
	other = world_open(w, w->prefix);
	for (int i = 0; i < 4; i++) {
		struct store *st = i % 2 == 0 ? w->st : other;
		struct call *c = do_lock(w, st, "/l", true);

		expect_status(c, KV_OK);
		assert_true(c->u.lock.token > token);
		token = c->u.lock.token;
		expect_status(do_unlock(w, st, c), KV_OK);
	}
}

static void a_waiter_gets_it_next(void **state)
{
	struct world *w = *state;
	struct store *other;
	struct call *a, *b;

	need_locks(w);
	other = world_open(w, w->prefix);
	a = do_lock(w, w->st, "/l", false);
	expect_status(a, KV_OK);
	b = start_lock(w, other, S("/l"), false);
	assert_false(call_wait_ms(b, 300));
	expect_status(do_unlock(w, w->st, a), KV_OK);
	call_wait(b);
	expect_status(b, KV_OK);
	assert_true(b->u.lock.token > a->u.lock.token);
	expect_status(do_unlock(w, other, b), KV_OK);
}

static void a_wait_can_be_canceled(void **state)
{
	struct world *w = *state;
	struct store *other;
	struct call *a, *b;

	need_locks(w);
	other = world_open(w, w->prefix);
	a = do_lock(w, w->st, "/l", false);
	b = start_lock(w, other, S("/l"), false);
	assert_false(call_wait_ms(b, 300));
	store_cancel(&b->u.lock.req);
	call_wait(b);
	expect_status(b, KV_CANCELED);
	expect_status(do_unlock(w, w->st, a), KV_OK);
	expect_status(do_lock(w, other, "/l", true), KV_OK);
}

static void a_wait_has_a_limit(void **state)
{
	struct world *w = *state;
	struct store *other;
	struct call *a, *b;

	need_locks(w);
	other = world_open(w, w->prefix);
	a = do_lock(w, w->st, "/l", false);
	for (int free = 0; free < 2; free++) {
		b = call_new(w, other, CALL_LOCK);
		b->u.lock.key = S("/l");
		b->u.lock.wait_ms = 1;
		call_begin(b);
		call_submitted(b, store_lock(other, &b->u.lock));
		call_wait(b);
		expect_status(b, free ? KV_OK : KV_CANNOT_LOCK);
		if (!free) {
			expect_status(do_unlock(w, w->st, a), KV_OK);
		}
	}
	expect_status(do_unlock(w, other, b), KV_OK);
}

static void closing_gives_it_back(void **state)
{
	struct world *w = *state;
	struct store *other;
	struct call *a, *b;

	need_locks(w);
	other = world_open(w, w->prefix);
	a = do_lock(w, other, "/l", true);
	expect_status(a, KV_OK);
	world_close(w, other);
	b = do_lock(w, w->st, "/l", false);
	expect_status(b, KV_OK);
	assert_int_equal(a->lost, 0);
}

/* Longer than its time: it must have been renewed. False: nobody answered for
 * all that time. */
static bool is_renewed(struct world *w, struct store *other)
{
	struct call *a = start_lock_for(w, w->st, S("/l"), false, 4000), *b;
	uint64_t first;

	call_wait(a);
	expect_status(a, KV_OK);
	first = a->until_ms;
	b = start_lock(w, other, S("/l"), false);
	while (sched_now(w->sched) <= first && a->lost == 0) {
		(void)world_run_until(w, &a->lost, 500);
	}
	if (a->lost == 0) {
		assert_true(a->until_ms > first);
		assert_int_equal(b->called, 0);
		assert_int_equal(fenced(w, w->st, a, "1"), KV_OK);
		expect_status(do_unlock(w, w->st, a), KV_OK);
	}
	call_wait(b);
	expect_status(b, KV_OK);
	expect_status(do_unlock(w, other, b), KV_OK);
	assert_true(a->lost == 0 || a->is_silent);
	return a->lost == 0;
}

/* A server that a busy machine keeps from running for so long takes a lock from
 * its holder. It does not do so every time; a renewal that fails does. */
static void a_hold_is_renewed(void **state)
{
	struct world *w = *state;
	struct store *other;
	int tries = 1;

	need_locks(w);
	other = world_open(w, w->prefix);
	while (!is_renewed(w, other)) {
		assert_true(++tries <= 3);
	}
}

static void a_write_relies_on_the_hold(void **state)
{
	struct world *w = *state;
	struct store *other;
	struct call *a, *b;

	need_locks(w);
	other = world_open(w, w->prefix);
	a = do_lock(w, w->st, "/l", true);
	expect_status(a, KV_OK);
	assert_int_equal(fenced(w, w->st, a, "1"), KV_OK);
	/* Whoever knows the token may write. */
	assert_int_equal(fenced(w, other, a, "2"), KV_OK);
	expect_status(do_unlock(w, w->st, a), KV_OK);
	assert_int_equal(fenced(w, w->st, a, "3"), KV_CANNOT_LOCK);
	b = do_lock(w, other, "/l", true);
	expect_status(b, KV_OK);
	assert_int_equal(fenced(w, w->st, a, "4"), KV_CANNOT_LOCK);
	expect_stored(w, S("/data"), S("2"));
	assert_int_equal(fenced(w, other, b, "5"), KV_OK);
	expect_stored(w, S("/data"), S("5"));
}

/* ---- the value at the key ------------------------------------------------ */

static struct call *start_at_key(struct world *w, struct store *st,
				 const char *value, bool try_only,
				 uint32_t ttl_ms)
{
	struct call *c = call_new(w, st, CALL_LOCK);

	c->u.lock.key = S("/l");
	c->u.lock.value = S(value);
	c->u.lock.at_key = true;
	c->u.lock.try_only = try_only;
	c->u.lock.ttl_ms = ttl_ms;
	call_begin(c);
	call_submitted(c, store_lock(st, &c->u.lock));
	return c;
}

static struct call *try_at_key(struct world *w, struct store *st,
			       const char *value, int want)
{
	struct call *c = start_at_key(w, st, value, true, 60000);

	call_wait(c);
	expect_status(c, want);
	return c;
}

static void expect_nothing_left(struct world *w)
{
	struct call *c = do_scan(w, w->st, store_scan, NOTHING, NOTHING, 0);

	expect_status(c, KV_OK);
	assert_int_equal(c->u.scan.page->n, 0);
}

static void the_value_goes_with_the_lock(void **state)
{
	struct world *w = *state;
	struct store *other;
	struct tail *t;

	need_locks(w);
	other = world_open(w, w->prefix);
	/* A tail ignores deletes of keys that the test has never written. */
	(void)put_ok(w, "/l", "");
	(void)delete_ok(w, "/l");
	t = tail_open_key(w, other, S("/l"), 0);
	tail_init(t);
	for (size_t i = 0; i < 2; i++) {
		struct call *c = try_at_key(w, other, "bar", KV_OK);

		expect_stored(w, S("/l"), S("bar"));
		tail_count(t, 2 * i + 1);
		expect_status(do_unlock(w, other, c), KV_OK);
		expect_nothing_left(w);
		tail_count(t, 2 * i + 2);
		assert_int_equal(tail_last(t, S("/l"))->action, STORE_DELETE);
	}
	tail_close(t);
	(void)try_at_key(w, other, "bar", KV_OK);
	world_close(w, other);
	expect_nothing_left(w);
}

/* The holders take turns: with at_key, with it again, without, and with it. */
static void only_the_holder_shows_its_value(void **state)
{
	static const char *const values[] = {"a", "b", NULL, "c"};
	struct world *w = *state;
	struct store *st[2];
	struct call *held;

	need_locks(w);
	st[0] = w->st;
	st[1] = world_open(w, w->prefix);
	held = try_at_key(w, st[0], values[0], KV_OK);
	for (size_t i = 1; i < KV_COUNT(values); i++) {
		struct store *to = st[i % 2], *from = st[1 - i % 2];
		struct call *next;

		(void)try_at_key(w, to, "refused", KV_CANNOT_LOCK);
		expect_status(do_lock(w, to, "/l", true), KV_CANNOT_LOCK);
		next = values[i] == NULL
			   ? start_lock(w, to, S("/l"), false)
			   : start_at_key(w, to, values[i], false, 60000);
		assert_false(call_wait_ms(next, 200));
		if (values[i - 1] == NULL) {
			expect_missing(w, S("/l"));
		} else {
			expect_stored(w, S("/l"), S(values[i - 1]));
		}
		assert_int_equal(fenced(w, w->st, held, "1"), KV_OK);
		expect_status(do_unlock(w, from, held), KV_OK);
		call_wait(next);
		expect_status(next, KV_OK);
		assert_true(next->u.lock.token > held->u.lock.token);
		assert_int_equal(fenced(w, w->st, held, "2"), KV_CANNOT_LOCK);
		held = next;
	}
	expect_stored(w, S("/l"), S("c"));
}

static void the_value_replaces_no_data(void **state)
{
	struct world *w = *state;
	struct call *c;
	bool tree;

	need_locks(w);
	tree = store_capabilities(w->st)->hierarchical;
	(void)put_ok(w, "/l", "data");
	(void)try_at_key(w, w->st, "bar", KV_KEY_EXISTS);
	c = start_at_key(w, w->st, "bar", false, 60000);
	call_wait(c);
	expect_status(c, KV_KEY_EXISTS);
	expect_stored(w, S("/l"), S("data"));
	c = do_lock(w, w->st, "/l", true);
	expect_status(c, KV_OK);
	expect_status(do_unlock(w, w->st, c), KV_OK);
	(void)put_ok(w, "/l", "");
	(void)try_at_key(w, w->st, "bar", KV_KEY_EXISTS);
	(void)delete_ok(w, "/l");

	(void)put_ok(w, "/l/child", "data");
	c = try_at_key(w, w->st, "bar", tree ? KV_KEY_EXISTS : KV_OK);
	if (!tree) {
		expect_status(do_unlock(w, w->st, c), KV_OK);
	}
	expect_stored(w, S("/l/child"), S("data"));
	expect_missing(w, S("/l"));
}

/* Somebody deletes the value, and stores data there. */
static void an_unlock_deletes_only_its_value(void **state)
{
	struct world *w = *state;
	struct call *c;

	need_locks(w);
	c = try_at_key(w, w->st, "bar", KV_OK);
	(void)delete_ok(w, "/l");
	(void)put_ok(w, "/l", "data");
	expect_one_of(do_unlock(w, w->st, c), KV_OK, KV_KEY_NOT_FOUND);
	expect_stored(w, S("/l"), S("data"));
}

static void a_broken_lock_passes_the_key_on(void **state)
{
	struct world *w = *state;
	struct store *other;
	struct call *a, *b;
	char key[80];

	need_locks(w);
	need(w->be->harm != NULL && !store_capabilities(w->st)->hierarchical,
	     "lock beside its value");
	other = world_open(w, w->prefix);
	a = try_at_key(w, other, "old", KV_OK);
	(void)snprintf(key, sizeof key, "%s/l", w->prefix);
	(void)w->be->harm(w->env, w->serial, key, HARM_DELETE);
	b = start_at_key(w, w->st, "new", false, 60000);
	call_wait(b);
	expect_status(b, KV_OK);
	expect_one_of(do_unlock(w, other, a), KV_OK, KV_KEY_NOT_FOUND);
	world_close(w, other);
	expect_stored(w, S("/l"), S("new"));
}

/* ---- accidents ----------------------------------------------------------- */

/* A renewal would find it, too, but comes later than the test waits. */
#define TTL_MS 60000
#define SOON_MS 15000

static void harm_a_lock(struct world *w, struct store *other, enum harm how)
{
	struct call *a = start_lock_for(w, w->st, S("/l"), true, TTL_MS), *b;
	enum harm_effect effect = HARM_LOSES;
	char key[80];

	call_wait(a);
	expect_status(a, KV_OK);
	(void)snprintf(key, sizeof key, "%s/l", w->prefix);
	if (how == HARM_WIPE) {
		w->be->wipe(w->env, w->serial);
	} else {
		effect = w->be->harm(w->env, w->serial, key, how);
	}
	if (effect != HARM_LOSES) {
		expect_status(do_lock(w, other, "/l", true), KV_CANNOT_LOCK);
		assert_int_equal(fenced(w, other, a, "1"), KV_OK);
		expect_status(do_unlock(w, w->st, a), KV_OK);
		assert_int_equal(a->lost, 0);
		return;
	}
	if (!world_run_until(w, &a->lost, SOON_MS)) {
		fail_msg("harm %d, and the holder does not hear of it", how);
	}
	b = do_lock(w, other, "/l", false);
	expect_status(b, KV_OK);
	if (how != HARM_WIPE) {
		assert_true(b->u.lock.token > a->u.lock.token);
		assert_int_equal(fenced(w, w->st, a, "1"), KV_CANNOT_LOCK);
	}
	assert_int_equal(fenced(w, w->st, b, "2"), KV_OK);
	expect_status(do_unlock(w, w->st, a), KV_KEY_NOT_FOUND);
	expect_status(do_unlock(w, other, b), KV_OK);
	assert_int_equal(a->lost, 1);
	assert_int_equal(b->lost, 0);
}

/* The same for a loose write: none of its operations is done. */
static void a_loose_write_relies_on_the_hold(void **state)
{
	struct world *w = *state;
	const struct store_caps *caps = store_capabilities(w->st);
	size_t n = caps->max_ops + 1;
	struct store_op *ops = world_ops(w, n);
	struct call *held, *c;

	need_locks(w);
	need(caps->max_loose > n, "loose writes");
	held = do_lock(w, w->st, "/l", true);
	expect_status(held, KV_OK);
	for (int round = 0; round < 2; round++) {
		for (size_t i = 0; i < n; i++) {
			ops[i] = op_put(world_key(w, "/k/%zu", i),
					round == 0 ? S("held") : S("lost"));
		}
		c = call_new(w, w->st, CALL_WRITE);
		c->u.write.ops = ops;
		c->u.write.n_ops = n;
		c->u.write.loose = true;
		c->u.write.lock_key = held->u.lock.key;
		c->u.write.lock_token = held->u.lock.token;
		call_begin(c);
		call_submitted(c, store_write(w->st, &c->u.write));
		call_wait(c);
		expect_status(c, round == 0 ? KV_OK : KV_CANNOT_LOCK);
		for (size_t i = 0; i < n; i++) {
			expect_code(ops[i].status,
				    round == 0 ? KV_OK : KV_CANCELED);
		}
		expect_stored(w, ops[0].key, S("held"));
		expect_stored(w, ops[n - 1].key, S("held"));
		if (round == 0) {
			expect_status(do_unlock(w, w->st, held), KV_OK);
		}
	}
}

/* One guard for all new keys must not replace the check of the lock. Only
 * a store with a fence sends the write without first looking for the lock. */
static void a_write_into_a_gap_relies_on_the_hold(void **state)
{
	struct world *w = *state;
	const struct store_caps *caps = store_capabilities(w->st);
	size_t n = caps->max_ops + 1;
	struct store_op *ops = world_ops(w, n);
	struct store *writer;
	struct call *held, *c;
	struct kv_err err;

	need_locks(w);
	need(caps->max_loose > n, "loose writes");
	held = do_lock(w, w->st, "/l", true);
	expect_status(held, KV_OK);
	writer = world_open(w, w->prefix);
	expect_code(store_fence(writer, w->st, held->u.lock.key,
				held->u.lock.token, &err),
		    KV_OK);
	expect_status(do_unlock(w, w->st, held), KV_OK);
	for (size_t i = 0; i < n; i++) {
		ops[i] = op_put(world_key(w, "/k/%zu", i), S("lost"));
		ops[i].guard = STORE_GUARD_ABSENT;
	}
	c = call_new(w, writer, CALL_WRITE);
	c->u.write.ops = ops;
	c->u.write.n_ops = n;
	c->u.write.loose = true;
	c->u.write.in_gap = true;
	call_begin(c);
	call_submitted(c, store_write(writer, &c->u.write));
	call_wait(c);
	expect_status(c, KV_CANNOT_LOCK);
	expect_missing(w, ops[0].key);
}

/* One table, whatever holds a lock in a backend. */
static void whoever_loses_it_is_told_soon(void **state)
{
	static const enum harm all[] = {HARM_DELETE, HARM_WRITE, HARM_END,
					HARM_REPLACE};
	struct world *w = *state;
	struct store *other;

	need_locks(w);
	need(w->be->harm != NULL, "hand that harms locks");
	other = world_open(w, w->prefix);
	for (size_t i = 0; i < KV_COUNT(all); i++) {
		harm_a_lock(w, other, all[i]);
	}
}

/* An older state was put back, or another store stands there. */
static void a_lock_of_a_store_that_is_gone(void **state)
{
	struct world *w = *state;

	need_locks(w);
	need(w->be->wipe != NULL, "wipe");
	harm_a_lock(w, world_open(w, w->prefix), HARM_WIPE);
}

/* ---- a holder that was paused -------------------------------------------- */

static void turn_until(uv_loop_t *loop, const bool *flag)
{
	while (!*flag) {
		int more = uv_run(loop, UV_RUN_ONCE);

		assert_true(more != 0 || *flag);
	}
}

/* A second process, as it were: a loop that turns while the world's does not.
 */
struct neighbour {
	uv_loop_t loop;
	struct sched *sched;
	struct store *st;
	struct store_lock_req req;
	bool done;
	bool closed;
};

static void neighbour_locked(struct store_lock_req *req)
{
	((struct neighbour *)req->data)->done = true;
}

static void neighbour_closed(void *ctx)
{
	((struct neighbour *)ctx)->closed = true;
}

static void neighbour_lock(struct neighbour *n, struct world *w,
			   struct slice key)
{
	char uri[SUITE_URI_MAX];
	struct kv_err err = {0};

	assert_int_equal(uv_loop_init(&n->loop), 0);
	n->sched = sched_uv_open(&n->loop);
	assert_non_null(n->sched);
	w->be->uri(w->env, w->serial, w->prefix, uri, sizeof uri);
	assert_int_equal(
	    store_open(&w->registry, n->sched, uri, STORE_CREATE, &n->st, &err),
	    KV_OK);
	n->req.key = key;
	n->req.ttl_ms = 60000;
	n->req.cb = neighbour_locked;
	n->req.data = n;
	assert_int_equal(store_lock(n->st, &n->req), KV_OK);
	turn_until(&n->loop, &n->done);
}

static void neighbour_end(struct neighbour *n)
{
	store_close(n->st, neighbour_closed, n);
	turn_until(&n->loop, &n->closed);
	sched_uv_close(n->sched);
	assert_int_equal(uv_run(&n->loop, UV_RUN_DEFAULT), 0);
	assert_int_equal(uv_loop_close(&n->loop), 0);
}

/* The next holder has at_key, and must get past what the first has left. */
static void who_was_paused_cannot_write(void **state)
{
	struct world *w = *state;
	struct neighbour n = {.req = {.at_key = true, .value = S("next")}};
	struct call *a, *put;

	need_locks(w);
	a = start_lock_for(w, w->st, S("/l"), true, 1000);
	call_wait(a);
	expect_status(a, KV_OK);
	assert_int_equal(fenced(w, w->st, a, "before"), KV_OK);
	/* The world stands still until the server gives the lock away. */
	neighbour_lock(&n, w, S("/l"));
	assert_int_equal(n.req.err.status, KV_OK);
	assert_true(n.req.token > a->u.lock.token);
	/* It does not know yet, and writes. */
	assert_int_equal(a->lost, 0);
	put = start_fenced(w, w->st, a, "late");
	call_wait(put);
	assert_int_not_equal(put->status, KV_OK);
	expect_stored(w, S("/data"), S("before"));
	assert_true(world_run_until(w, &a->lost, 20000));
	assert_int_equal(a->lost, 1);
	expect_status(do_unlock(w, w->st, a), KV_KEY_NOT_FOUND);
	expect_stored(w, S("/l"), S("next"));
	neighbour_end(&n);
}

int group_lock(void)
{
	const struct CMUnitTest tests[] = {
	    suite_test(a_lock_has_one_holder),
	    suite_test(the_key_of_its_name_is_free),
	    suite_test(a_put_by_a_store_that_minds_leases),
	    suite_test(copies_of_a_hold_lock_nothing),
	    suite_test(a_token_is_greater_than_those_before),
	    suite_test(a_waiter_gets_it_next),
	    suite_test(a_wait_can_be_canceled),
	    suite_test(a_wait_has_a_limit),
	    suite_test(closing_gives_it_back),
	    suite_test(a_hold_is_renewed),
	    suite_test(a_write_relies_on_the_hold),
	    suite_test(a_loose_write_relies_on_the_hold),
	    suite_test(a_write_into_a_gap_relies_on_the_hold),
	    suite_test(the_value_goes_with_the_lock),
	    suite_test(only_the_holder_shows_its_value),
	    suite_test(the_value_replaces_no_data),
	    suite_test(an_unlock_deletes_only_its_value),
	    suite_test(a_broken_lock_passes_the_key_on),
	    suite_test(whoever_loses_it_is_told_soon),
	    suite_test(who_was_paused_cannot_write),
	    /* The last one: another store stands there then. */
	    suite_test(a_lock_of_a_store_that_is_gone),
	};

	return cmocka_run_group_tests_name("lock", tests, NULL, NULL);
}
