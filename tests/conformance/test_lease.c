/* test_lease.c: leased keys: who tells of them, and the store's own lease,
 * whose keys go with it. */
#include "tests/conformance/suite.h"

enum { GONE_MS = 60000 };

static uint32_t past_lease_ms(const struct world *w)
{
	return lease_ms(w) + 2000;
}

static struct store *open_telling(struct world *w)
{
	char uri[SUITE_URI_MAX];
	struct kv_err err = {0};
	struct store *st;

	w->be->uri(w->env, w->serial, w->prefix, uri, sizeof uri);
	st = world_open_uri(w, uri, STORE_CREATE | STORE_LEASES, &err);
	assert_non_null(st);
	return st;
}

/* A store that tells, and can bind keys; skips the test where none can. */
static struct store *need_leases(struct world *w)
{
	struct store *st = open_telling(w);

	need(store_capabilities(st)->leases, "lease of its own");
	assert_true(store_tells_leases(st));
	return st;
}

static struct call *waited(struct call *c)
{
	call_wait(c);
	return c;
}

static struct call *do_lease(struct world *w, struct store *st, const char *id)
{
	struct call *c = waited(start_lease(w, st, id));

	expect_status(c, KV_OK);
	assert_true(c->u.lease.id[0] != '\0');
	return c;
}

static void do_end(struct world *w, struct store *st)
{
	expect_status(waited(start_lease_end(w, st)), KV_OK);
}

static struct call *put_leased(struct world *w, struct store *st,
			       const char *key, const char *value)
{
	struct store_op *op = world_ops(w, 1);

	op[0] = op_leased(op_put(S(key), S(value)));
	return do_write(w, st, op, 1);
}

static struct store_pair get(struct world *w, struct store *st, const char *key)
{
	struct call *c = do_get(w, st, S(key));

	expect_status(c, KV_OK);
	return c->u.single.pair;
}

static void expect_leased(const struct store_pair *p, bool leased, bool own)
{
	assert_int_equal(p->leased, leased);
	assert_int_equal(p->own_lease, own);
}

/* Waits until the key is gone, by a watch. */
static void until_gone(struct world *w, struct store *st, const char *key)
{
	struct tail *t = tail_open_key(w, st, S(key), 0);
	const struct store_change *c;

	tail_init(t);
	c = tail_last(t, S(key));
	while (c != NULL && c->action != STORE_DELETE) {
		assert_int_equal(tail_pull(t, 0), KV_OK);
		c = tail_last(t, S(key));
	}
	tail_close(t);
	expect_status(do_get(w, st, S(key)), KV_KEY_NOT_FOUND);
}

/* ---- what is not there is refused ---------------------------------------- */

static void leases_are_there_or_not_supported(void **state)
{
	struct world *w = *state;
	struct store *st = open_telling(w);
	struct store_op *op = world_ops(w, 1);

	need(!store_capabilities(st)->leases, "missing lease");
	expect_status(start_lease(w, st, ""), KV_CALL_NOT_SUPPORTED);
	expect_status(start_lease_end(w, st), KV_CALL_NOT_SUPPORTED);
	op[0] = op_leased(op_put(S("/a"), S("1")));
	expect_status(start_write(w, st, op, 1), KV_CALL_NOT_SUPPORTED);
	expect_missing(w, S("/a"));
}

static void a_leased_put_needs_a_lease(void **state)
{
	struct world *w = *state;
	struct store *st = need_leases(w);
	struct store_op *op = world_ops(w, 2);

	op[0] = op_put(S("/a"), S("1"));
	op[1] = op_leased(op_put(S("/b"), S("1")));
	expect_status(start_write(w, st, op, 2), KV_CANNOT_LOCK);
	expect_status(start_lease_end(w, st), KV_KEY_NOT_FOUND);
	(void)do_lease(w, st, "");
	expect_status(start_lease(w, st, ""), KV_CANNOT_LOCK);
	expect_status(do_write(w, st, op, 2), KV_OK);
	do_end(w, st);
	expect_status(start_write(w, st, op, 2), KV_CANNOT_LOCK);
	expect_status(start_lease_end(w, st), KV_KEY_NOT_FOUND);
	expect_stored(w, S("/a"), S("1"));
	expect_missing(w, S("/b"));
}

/* ---- telling ------------------------------------------------------------- */

static void expect_page(struct call *c, bool told)
{
	const struct store_page *page = c->u.scan.page;

	expect_status(c, KV_OK);
	assert_non_null(page);
	expect_keys(page, S("/a"), S("/b"), S("/c"));
	for (size_t i = 0; i < page->n; i++) {
		expect_leased(&page->pairs[i], told && i == 1, told && i == 1);
	}
}

static void reading_tells_what_is_leased(void **state)
{
	struct world *w = *state;
	struct store *st = need_leases(w);
	struct slice keys[] = {S("/a"), S("/b"), S("/c")};
	struct call *c;

	(void)do_lease(w, st, "");
	(void)put_ok(w, "/a", "1");
	expect_status(put_leased(w, st, "/b", "1"), KV_OK);
	(void)put_ok(w, "/c", "1");
	expect_page(do_scan(w, st, store_scan, S(""), NOTHING, 0), true);
	expect_page(do_scan(w, st, store_get_tree, S("/"), NOTHING, 0), true);
	expect_page(do_scan(w, st, store_list, S("/"), NOTHING, 0), true);
	for (int names = 0; names < 2; names++) {
		c = call_new(w, st, CALL_SCAN);
		c->u.scan.keys = keys;
		c->u.scan.n_keys = KV_COUNT(keys);
		c->u.scan.names_only = names == 1;
		call_begin(c);
		call_submitted(c, store_scan(st, &c->u.scan));
		expect_page(waited(c), true);
	}
	expect_page(do_scan(w, w->st, store_scan, S(""), NOTHING, 0), false);
}

static void own_is_this_store_objects(void **state)
{
	struct world *w = *state;
	struct store *st = need_leases(w);
	struct store *other = open_telling(w);
	struct store_pair p;

	(void)do_lease(w, st, "");
	(void)do_lease(w, other, "");
	expect_status(put_leased(w, st, "/a", "1"), KV_OK);
	p = get(w, st, "/a");
	expect_leased(&p, true, true);
	p = get(w, other, "/a");
	expect_leased(&p, true, false);
	/* The other takes it over. */
	expect_status(put_leased(w, other, "/a", "1"), KV_OK);
	p = get(w, other, "/a");
	expect_leased(&p, true, true);
	do_end(w, st);
	p = get(w, other, "/a");
	expect_leased(&p, true, true);
	do_end(w, other);
	expect_missing(w, S("/a"));
}

/* Whoever mirrors must not take somebody's registration for its own copy, and
 * its guards must notice that a key has been taken over. */
static void what_others_hold_is_always_told(void **state)
{
	struct world *w = *state;
	struct store *other = need_leases(w);
	struct store_op *op = world_ops(w, 2);
	struct store_pair p;

	(void)do_lease(w, other, "");
	(void)put_ok(w, "/taken", "1");
	op[0] =
	    op_version(op_delete(S("/taken")), get(w, w->st, "/taken").version);
	assert_false(get(w, w->st, "/taken").other_lease);
	expect_status(put_leased(w, other, "/taken", "1"), KV_OK);
	expect_status(put_leased(w, other, "/new", "1"), KV_OK);
	expect_status(do_write(w, w->st, op, 1), KV_KEY_MODIFIED);
	p = get(w, w->st, "/taken");
	assert_true(p.other_lease);
	expect_leased(&p, false, false);
	assert_false(get(w, other, "/taken").other_lease);
	/* A put takes it off the other's lease. */
	op[0] = op_version(op_put(S("/taken"), S("2")), p.version);
	op[0].unbind = true;
	p = get(w, w->st, "/new");
	assert_true(p.other_lease);
	op[1] = op_version(op_put(S("/new"), S("2")), p.version);
	op[1].unbind = true;
	expect_status(do_write(w, w->st, op, 2), KV_OK);
	p = get(w, w->st, "/taken");
	assert_false(p.other_lease);
	assert_true(store_version_eq(p.version, op[0].version));
	do_end(w, other);
	expect_stored(w, S("/taken"), S("2"));
	expect_stored(w, S("/new"), S("2"));
}

static void watching_tells_what_is_leased(void **state)
{
	struct world *w = *state;
	struct store *st = need_leases(w);
	struct tail *t = tail_open(w, st, S(""), 0);
	struct tail *one;

	tail_init(t);
	(void)do_lease(w, st, "");
	expect_status(put_leased(w, st, "/b", "1"), KV_OK);
	(void)put_ok(w, "/a", "1");
	tail_count(t, 2);
	assert_true(tail_last(t, S("/b"))->leased);
	assert_false(tail_last(t, S("/a"))->leased);
	one = tail_open_key(w, st, S("/b"), 0);
	tail_init(one);
	assert_non_null(tail_last(one, S("/b")));
	assert_true(tail_last(one, S("/b"))->leased);
	do_end(w, st);
	tail_count(t, 3);
	assert_int_equal(tail_last(t, S("/b"))->action, STORE_DELETE);
	assert_false(tail_last(t, S("/b"))->leased);
}

/* ---- binding ------------------------------------------------------------- */

static void a_put_binds_and_unbinds(void **state)
{
	struct world *w = *state;
	struct store *st = need_leases(w);
	struct store_op *op = world_ops(w, 3);
	struct store_pair p;

	(void)do_lease(w, st, "");
	(void)put_ok(w, "/a", "1");
	expect_status(put_leased(w, st, "/b", "1"), KV_OK);
	expect_status(put_leased(w, st, "/c", "1"), KV_OK);
	p = get(w, st, "/a");
	op[0] = op_leased(op_version(op_put(S("/a"), S("2")), p.version));
	p = get(w, st, "/b");
	op[1] = op_version(op_put(S("/b"), S("2")), p.version);
	op[2] = op_leased(op_absent(op_put(S("/d"), S("2"))));
	expect_status(do_write(w, st, op, 3), KV_OK);
	p = get(w, st, "/a");
	expect_leased(&p, true, true);
	assert_true(store_version_eq(p.version, op[0].version));
	p = get(w, st, "/b");
	expect_leased(&p, false, false);
	/* A put without a guard unbinds, too. */
	expect_status(do_put(w, st, S("/c"), S("2")), KV_OK);
	p = get(w, st, "/c");
	expect_leased(&p, false, false);
	do_end(w, st);
	expect_missing(w, S("/a"));
	expect_stored(w, S("/b"), S("2"));
	expect_stored(w, S("/c"), S("2"));
	expect_missing(w, S("/d"));
}

static void a_guard_holds_for_leased_keys(void **state)
{
	struct world *w = *state;
	struct store *st = need_leases(w);
	struct store_op *op = world_ops(w, 1);
	struct store_pair p;

	(void)do_lease(w, st, "");
	expect_status(put_leased(w, st, "/a", "1"), KV_OK);
	p = get(w, st, "/a");
	op[0] = op_leased(op_absent(op_put(S("/a"), S("2"))));
	expect_status(do_write(w, st, op, 1), KV_KEY_EXISTS);
	expect_status(do_put(w, st, S("/a"), S("3")), KV_OK);
	op[0] = op_leased(op_version(op_put(S("/a"), S("2")), p.version));
	expect_status(do_write(w, st, op, 1), KV_KEY_MODIFIED);
	expect_stored(w, S("/a"), S("3"));
}

/* ---- its life ------------------------------------------------------------ */

/* Longer than its time: it was renewed. */
static void a_lease_is_kept_alive(void **state)
{
	struct world *w = *state;
	struct store *st = need_leases(w);
	struct call *lease = do_lease(w, st, "");
	unsigned never = 0;
	struct store_pair p;

	assert_true(lease->u.lease.fresh);
	expect_status(put_leased(w, st, "/a", "1"), KV_OK);
	(void)world_run_until(w, &never, past_lease_ms(w));
	assert_int_equal(lease->lost, 0);
	p = get(w, st, "/a");
	expect_leased(&p, true, true);
}

static void left_alone_its_keys_go(void **state)
{
	struct world *w = *state;
	struct store *st = need_leases(w);
	struct call *lease = do_lease(w, st, "");

	expect_status(put_leased(w, st, "/a", "1"), KV_OK);
	(void)put_ok(w, "/b", "1");
	world_close(w, st);
	/* Closing does not end it. */
	expect_stored(w, S("/a"), S("1"));
	until_gone(w, w->st, "/a");
	expect_stored(w, S("/b"), S("1"));
	assert_int_equal(lease->lost, 0);
}

static void it_is_attached_to_again(void **state)
{
	struct world *w = *state;
	struct store *st = need_leases(w);
	struct call *first = do_lease(w, st, ""), *again;
	struct store_pair before, after;
	unsigned never = 0;

	expect_status(put_leased(w, st, "/a", "1"), KV_OK);
	before = get(w, st, "/a");
	world_close(w, st);
	st = open_telling(w);
	again = do_lease(w, st, first->u.lease.id);
	assert_false(again->u.lease.fresh);
	assert_string_equal(again->u.lease.id, first->u.lease.id);
	(void)world_run_until(w, &never, past_lease_ms(w));
	after = get(w, st, "/a");
	expect_leased(&after, true, true);
	assert_true(store_version_eq(before.version, after.version));
	expect_status(put_leased(w, st, "/b", "1"), KV_OK);
	do_end(w, st);
	expect_missing(w, S("/a"));
	expect_missing(w, S("/b"));
	assert_int_equal(again->lost, 0);
}

/* Who hears that it is gone does not see its keys any more. */
static void one_that_is_gone_gives_a_fresh_one(void **state)
{
	struct world *w = *state;
	struct store *st = need_leases(w);
	struct call *first = do_lease(w, st, ""), *again;

	expect_status(put_leased(w, st, "/a", "1"), KV_OK);
	world_close(w, st);
	do {
		/* Attaching keeps it alive: look no more often than it lasts.
		 */
		until_gone(w, w->st, "/a");
		st = open_telling(w);
		again = do_lease(w, st, first->u.lease.id);
	} while (!again->u.lease.fresh);
	assert_string_not_equal(again->u.lease.id, first->u.lease.id);
	expect_missing(w, S("/a"));
	expect_status(put_leased(w, st, "/a", "2"), KV_OK);
	do_end(w, st);
	/* And at once after its end. */
	first = again;
	again = do_lease(w, st, first->u.lease.id);
	assert_true(again->u.lease.fresh);
	assert_string_not_equal(again->u.lease.id, first->u.lease.id);
	/* What is no id of this backend is none that stands. */
	do_end(w, st);
	again = do_lease(w, st, "no such lease");
	assert_true(again->u.lease.fresh);
	do_end(w, st);
}

/* ---- losing it ----------------------------------------------------------- */

static void who_lost_it_is_told(void **state)
{
	struct world *w = *state;
	struct store *st = need_leases(w);
	struct store *other = open_telling(w);
	struct call *lease = do_lease(w, st, "");
	struct call *same;

	expect_status(put_leased(w, st, "/a", "1"), KV_OK);
	same = do_lease(w, other, lease->u.lease.id);
	assert_false(same->u.lease.fresh);
	do_end(w, other);
	assert_int_equal(same->lost, 0);
	assert_true(world_run_until(w, &lease->lost, GONE_MS));
	expect_status(put_leased(w, st, "/b", "1"), KV_CANNOT_LOCK);
	world_turns(w, 5);
	assert_int_equal(lease->lost, 1);
	expect_missing(w, S("/a"));
	expect_missing(w, S("/b"));
	/* The store object goes on with another one. */
	same = do_lease(w, st, lease->u.lease.id);
	assert_true(same->u.lease.fresh);
	expect_status(put_leased(w, st, "/b", "2"), KV_OK);
	expect_stored(w, S("/b"), S("2"));
}

/* The write may be what finds out: nothing of it is done, and the lease is told
 * to be lost. */
static void a_write_finds_it_gone(void **state)
{
	struct world *w = *state;
	struct store *st = need_leases(w);
	struct store *other = open_telling(w);
	struct call *lease = do_lease(w, st, "");
	struct store_op *op = world_ops(w, 2);
	struct call *c;

	(void)do_lease(w, other, lease->u.lease.id);
	do_end(w, other);
	op[0] = op_leased(op_absent(op_put(S("/a"), S("1"))));
	op[1] = op_absent(op_put(S("/b"), S("1")));
	c = do_write(w, st, op, 2);
	assert_int_equal(kv_status_class(c->status), KV_CLASS_RETRY);
	assert_int_not_equal(op[0].status, KV_OK);
	if (store_capabilities(st)->atomic) {
		expect_code(op[1].status, KV_CANCELED);
		expect_missing(w, S("/b"));
	}
	assert_true(world_run_until(w, &lease->lost, GONE_MS));
	assert_int_equal(lease->lost, 1);
	expect_missing(w, S("/a"));
}

/* The same for a loose write, whose last operation is the leased one. */
static void a_loose_write_finds_it_gone(void **state)
{
	struct world *w = *state;
	struct store *st = need_leases(w);
	size_t n = store_capabilities(st)->max_ops + 1;
	struct store *other;
	struct store_op *ops;
	struct call *lease, *c;

	need(store_capabilities(st)->max_loose >= n, "loose writes");
	other = open_telling(w);
	ops = world_ops(w, n);
	lease = do_lease(w, st, "");
	(void)do_lease(w, other, lease->u.lease.id);
	do_end(w, other);
	for (size_t i = 0; i < n; i++) {
		ops[i] = op_absent(op_put(world_key(w, "/k/%zu", i), S("1")));
	}
	ops[n - 1] = op_leased(ops[n - 1]);
	c = do_write_loose(w, st, ops, n);
	assert_int_equal(kv_status_class(c->status), KV_CLASS_RETRY);
	expect_code(ops[0].status, KV_CANCELED);
	assert_true(world_run_until(w, &lease->lost, GONE_MS));
	expect_missing(w, ops[0].key);
	expect_missing(w, ops[n - 1].key);
}

/* Starts a write of one leased key behind `ahead`. */
static struct call *start_leased_behind(struct world *w, struct store *st,
					struct call *ahead, struct slice key)
{
	struct call *c = call_new(w, st, CALL_WRITE);

	c->ops[0] = op_leased(op_absent(op_put(key, S("1"))));
	c->u.write.ops = c->ops;
	c->u.write.n_ops = 1;
	c->u.write.behind = &ahead->u.write;
	call_begin(c);
	call_submitted(c, store_write(st, &c->u.write));
	return c;
}

/* The lease is overdue, as after a stall of the process, while a write waits
 * for the one ahead. Its key must not get onto another session. */
static void no_write_outlives_its_lease(void **state)
{
	struct world *w = *state;
	struct store *st = need_leases(w);

	need(w->be->ops->room_behind != NULL, "writes behind others");
	for (unsigned turns = 0; turns < 8; turns++) {
		struct slice key = world_key(w, "/leased-%u", turns);
		struct call *lease = do_lease(w, st, "");
		struct call *ahead = call_new(w, st, CALL_WRITE);
		struct call *behind;

		/* ZooKeeper sends nothing behind a write that ends a key's
		 * lease, until that write is answered. */
		expect_status(put_leased(w, st, "/ahead", "1"), KV_OK);
		ahead->ops[0] = op_version(op_put(S("/ahead"), S("plain")),
					   get(w, st, "/ahead").version);
		ahead->u.write.ops = ahead->ops;
		ahead->u.write.n_ops = 1;
		ahead->u.write.leads = true;
		call_begin(ahead);
		call_submitted(ahead, store_write(st, &ahead->u.write));
		behind = start_leased_behind(w, st, ahead, key);
		world_turns(w, turns);
		sched_timer_start(st->sched, &st->lease->deadline, 0);
		call_wait(ahead);
		call_wait(behind);
		assert_true(world_run_until(w, &lease->lost, GONE_MS));
		(void)do_lease(w, st, lease->u.lease.id);
		do_end(w, st);
		expect_missing(w, key);
	}
}

/* A write into a gap that has a key is sent a second time. By then, another
 * write has found the lease gone. */
static void it_is_lost_before_a_write_is_sent_again(void **state)
{
	struct world *w = *state;
	struct store *st = need_leases(w);
	size_t n = store_capabilities(st)->max_ops + 1;
	struct store_op *finder_op, *ops;
	struct call *lease, *finder, *c;
	struct store *other;

	need(store_capabilities(st)->max_loose >= n, "loose writes");
	other = open_telling(w);
	lease = do_lease(w, st, "");
	expect_status(do_put(w, other, S("/k/1x"), S("in the gap")), KV_OK);
	(void)do_lease(w, other, lease->u.lease.id);
	do_end(w, other);
	finder_op = world_ops(w, 1);
	finder_op[0] = op_leased(op_put(S("/a"), S("1")));
	ops = world_ops(w, n);
	for (size_t i = 0; i < n; i++) {
		ops[i] = op_leased(
		    op_absent(op_put(world_key(w, "/k/%zu", i), S("1"))));
	}
	finder = start_write(w, st, finder_op, 1);
	c = call_new(w, st, CALL_WRITE);
	c->u.write.ops = ops;
	c->u.write.n_ops = n;
	c->u.write.loose = true;
	c->u.write.in_gap = true;
	call_begin(c);
	call_submitted(c, store_write(st, &c->u.write));
	call_wait(finder);
	call_wait(c);
	assert_int_equal(kv_status_class(c->status), KV_CLASS_RETRY);
	expect_missing(w, ops[0].key);
}

static void silence_loses_it(void **state)
{
	struct world *w = *state;
	struct store *st = need_leases(w);
	struct call *lease;

	need(w->be->freeze != NULL && w->be->thaw != NULL, "freeze");
	lease = do_lease(w, st, "");
	w->be->freeze(w->env);
	assert_true(world_run_until(w, &lease->lost, GONE_MS));
	expect_status(put_leased(w, st, "/a", "1"), KV_CANNOT_LOCK);
	w->be->thaw(w->env);
	assert_int_equal(lease->lost, 1);
}

/* ---- canceling, closing -------------------------------------------------- */

static void a_lease_can_be_canceled(void **state)
{
	struct world *w = *state;
	struct store *st = need_leases(w);

	for (unsigned turns = 0; turns < 8; turns++) {
		struct call *c = start_lease(w, st, turns % 2 == 0 ? "" : "77");

		expect_code(c->rv, KV_OK);
		world_turns(w, turns);
		store_cancel(&c->u.lease.req);
		call_wait(c);
		expect_one_of(c, KV_OK, KV_CANCELED);
		if (c->status == KV_OK) {
			do_end(w, st);
		}
	}
	(void)do_lease(w, st, "");
}

static void closing_ends_what_is_under_way(void **state)
{
	struct world *w = *state;

	for (unsigned turns = 0; turns < 8; turns++) {
		struct store *st = need_leases(w);
		struct call *c = start_lease(w, st, "");

		world_turns(w, turns);
		world_close(w, st);
		assert_int_equal(c->called, 1);
		expect_one_of(c, KV_OK, KV_CANCELED);
		assert_int_equal(c->lost, 0);
		st = open_telling(w);
		(void)do_lease(w, st, "");
		c = start_lease_end(w, st);
		world_turns(w, turns);
		world_close(w, st);
		expect_one_of(c, KV_OK, KV_CANCELED, KV_UNKNOWN_OUTCOME);
	}
}

int group_lease(void)
{
	const struct CMUnitTest tests[] = {
	    suite_test(leases_are_there_or_not_supported),
	    suite_test(a_leased_put_needs_a_lease),
	    suite_test(reading_tells_what_is_leased),
	    suite_test(own_is_this_store_objects),
	    suite_test(what_others_hold_is_always_told),
	    suite_test(watching_tells_what_is_leased),
	    suite_test(a_put_binds_and_unbinds),
	    suite_test(a_guard_holds_for_leased_keys),
	    suite_test(a_lease_is_kept_alive),
	    suite_test(left_alone_its_keys_go),
	    suite_test(it_is_attached_to_again),
	    suite_test(one_that_is_gone_gives_a_fresh_one),
	    suite_test(who_lost_it_is_told),
	    suite_test(a_write_finds_it_gone),
	    suite_test(a_loose_write_finds_it_gone),
	    suite_test(no_write_outlives_its_lease),
	    suite_test(it_is_lost_before_a_write_is_sent_again),
	    suite_test(a_lease_can_be_canceled),
	    suite_test(closing_ends_what_is_under_way),
	    /* Last, as a thawed cluster may have to elect a leader. */
	    suite_test(silence_loses_it),
	};

	return cmocka_run_group_tests_name("lease", tests, NULL, NULL);
}
