/* test_write.c: batches of guarded operations: which op did what, all or
 * nothing, limits, the connection they were meant for. */
#include "tests/conformance/suite.h"

static void a_batch_does_all_of_it(void **state)
{
	struct world *w = *state;
	struct store_op *ops = world_ops(w, 4);
	struct call *c;

	(void)put_ok(w, "/old", "1");
	(void)put_ok(w, "/gone", "1");
	ops[0] = op_put(S("/new"), S("2"));
	ops[1] = op_delete(S("/gone"));
	ops[2] = op_put(S("/old"), S("3"));
	ops[3] = op_put(S("/empty"), NOTHING);
	c = do_write(w, w->st, ops, 4);
	expect_status(c, KV_OK);
	for (size_t i = 0; i < 4; i++) {
		expect_code(ops[i].status, KV_OK);
		assert_true(ops[i].index >= 1);
	}
	assert_true(c->u.write.origin.epoch >= 1);
	assert_true(c->u.write.origin.identity[0] != '\0');
	assert_true(c->u.write.origin.index >= ops[3].index);
	expect_stored(w, S("/new"), S("2"));
	expect_stored(w, S("/old"), S("3"));
	expect_stored(w, S("/empty"), NOTHING);
	expect_missing(w, S("/gone"));
}

static void a_put_tells_the_version_it_made(void **state)
{
	struct world *w = *state;
	struct store_op *ops = world_ops(w, 2);
	struct store_pair p;

	ops[0] = op_put(S("/a"), S("1"));
	ops[1] = op_put(S("/b"), S("1"));
	expect_status(do_write(w, w->st, ops, 2), KV_OK);
	for (size_t i = 0; i < 2; i++) {
		p = pair_of(w, ops[i].key);
		assert_true(store_version_eq(p.version, ops[i].version));
		assert_int_equal(p.index, ops[i].index);
	}
}

/* Versions of any source serve as guards. */
static void versions_are_good_guards(void **state)
{
	struct world *w = *state;
	struct store_op *op = world_ops(w, 1);
	struct tail *t = tail_open(w, w->st, S(""), 0);
	struct store_version v;
	struct call *c;

	tail_init(t);
	op[0] = op_put(S("/a"), S("1"));
	expect_status(do_write(w, w->st, op, 1), KV_OK);
	v = op[0].version; /* of a write */
	op[0] = op_version(op_put(S("/a"), S("2")), v);
	expect_status(do_write(w, w->st, op, 1), KV_OK);
	v = pair_of(w, S("/a")).version; /* of a get */
	op[0] = op_version(op_put(S("/a"), S("3")), v);
	expect_status(do_write(w, w->st, op, 1), KV_OK);
	c = do_scan(w, w->st, store_scan, S(""), NOTHING, 0);
	expect_status(c, KV_OK);
	v = c->u.scan.page->pairs[0].version; /* of a scan */
	op[0] = op_version(op_put(S("/a"), S("4")), v);
	expect_status(do_write(w, w->st, op, 1), KV_OK);
	tail_until(t, op[0].index);
	v = tail_last(t, S("/a"))->version; /* of a change */
	op[0] = op_version(op_delete(S("/a")), v);
	expect_status(do_write(w, w->st, op, 1), KV_OK);
	expect_missing(w, S("/a"));
}

/* One op, alone, with a guard that does not hold: its code is the write's, and
 * nothing was done. */
static void refused(struct world *w, struct store_op in, int want)
{
	struct store_op *op = world_ops(w, 1);
	struct call *before = do_get(w, w->st, in.key);
	struct call *after;

	op[0] = in;
	expect_status(do_write(w, w->st, op, 1), want);
	expect_code(op[0].status, want);
	after = do_get(w, w->st, in.key);
	expect_code(after->status, before->status);
	if (before->status == KV_OK) {
		assert_true(store_version_eq(after->u.single.pair.version,
					     before->u.single.pair.version));
		expect_bytes(after->u.single.pair.value,
			     before->u.single.pair.value);
	}
}

static void done(struct world *w, struct store_op in)
{
	struct store_op *op = world_ops(w, 1);

	op[0] = in;
	expect_status(do_write(w, w->st, op, 1), KV_OK);
	expect_code(op[0].status, KV_OK);
}

static void guard_absent(void **state)
{
	struct world *w = *state;

	done(w, op_absent(op_put(S("/a"), S("1"))));
	expect_stored(w, S("/a"), S("1"));
	refused(w, op_absent(op_put(S("/a"), S("2"))), KV_KEY_EXISTS);
	(void)delete_ok(w, "/a");
	done(w, op_absent(op_put(S("/a"), S("3"))));
	expect_status(do_put(w, w->st, S("/e"), NOTHING), KV_OK);
	refused(w, op_absent(op_put(S("/e"), S("2"))), KV_KEY_EXISTS);
}

static void guard_version_on_put(void **state)
{
	struct world *w = *state;
	struct store_version v1;
	struct store_version v2;

	(void)put_ok(w, "/a", "1");
	v1 = pair_of(w, S("/a")).version;
	done(w, op_version(op_put(S("/a"), S("2")), v1));
	v2 = pair_of(w, S("/a")).version;
	refused(w, op_version(op_put(S("/a"), S("3")), v1), KV_KEY_MODIFIED);
	(void)delete_ok(w, "/a");
	refused(w, op_version(op_put(S("/a"), S("3")), v2), KV_KEY_MODIFIED);
	refused(w, op_version(op_put(S("/never"), S("3")), v2),
		KV_KEY_MODIFIED);
	(void)put_ok(w, "/a", "2");
	refused(w, op_version(op_put(S("/a"), S("3")), v2), KV_KEY_MODIFIED);
}

static void guard_version_on_delete(void **state)
{
	struct world *w = *state;
	struct store_version v1;
	struct store_version v2;

	(void)put_ok(w, "/a", "1");
	v1 = pair_of(w, S("/a")).version;
	(void)put_ok(w, "/a", "2");
	v2 = pair_of(w, S("/a")).version;
	refused(w, op_version(op_delete(S("/a")), v1), KV_KEY_MODIFIED);
	done(w, op_version(op_delete(S("/a")), v2));
	expect_missing(w, S("/a"));
	refused(w, op_version(op_delete(S("/a")), v2), KV_KEY_NOT_FOUND);
	(void)put_ok(w, "/a", "2");
	refused(w, op_version(op_delete(S("/a")), v2), KV_KEY_MODIFIED);
}

/* No guard, no key: the write is fine, the op says what it found. */
static void deleting_nothing_is_no_failure(void **state)
{
	struct world *w = *state;
	struct store_op *ops = world_ops(w, 3);

	ops[0] = op_delete(S("/none"));
	expect_status(do_write(w, w->st, ops, 1), KV_OK);
	expect_code(ops[0].status, KV_KEY_NOT_FOUND);
	ops[0] = op_put(S("/a"), S("1"));
	ops[1] = op_delete(S("/none"));
	ops[2] = op_put(S("/b"), S("1"));
	expect_status(do_write(w, w->st, ops, 3), KV_OK);
	expect_code(ops[0].status, KV_OK);
	expect_code(ops[1].status, KV_KEY_NOT_FOUND);
	expect_code(ops[2].status, KV_OK);
	expect_stored(w, S("/a"), S("1"));
	expect_stored(w, S("/b"), S("1"));
}

/* One guard of seven does not hold; each position in turn. */
static void one_failed_guard_undoes_all(void **state)
{
	struct world *w = *state;
	bool atomic = store_capabilities(w->st)->atomic;
	const size_t n = 7;

	for (size_t bad = 0; bad < n; bad++) {
		struct store_op *ops = world_ops(w, n);
		struct call *c;

		for (size_t i = 0; i < n; i++) {
			ops[i] = op_absent(op_put(
			    world_key(w, "/r%zu/k%zu", bad, i), S("new")));
		}
		expect_status(do_put(w, w->st, ops[bad].key, S("old")), KV_OK);
		c = do_write(w, w->st, ops, n);
		expect_status(c, KV_KEY_EXISTS);
		expect_code(ops[bad].status, KV_KEY_EXISTS);
		for (size_t i = 0; i < n; i++) {
			if (i == bad) {
				expect_stored(w, ops[i].key, S("old"));
			} else if (atomic) {
				expect_code(ops[i].status, KV_CANCELED);
				expect_missing(w, ops[i].key);
			} else if (ops[i].status == KV_OK) {
				expect_stored(w, ops[i].key, S("new"));
			} else {
				expect_missing(w, ops[i].key);
			}
		}
	}
}

/* Every op whose own guard failed says so, with its own code: a caller goes on
 * with the rest at once. */
static void each_failed_guard_is_named(void **state)
{
	struct world *w = *state;
	struct store_op *ops = world_ops(w, 6);
	struct store_version stale;
	struct call *c;

	need(store_capabilities(w->st)->atomic, "atomic write");
	(void)put_ok(w, "/modified", "1");
	stale = pair_of(w, S("/modified")).version;
	(void)put_ok(w, "/modified", "2");
	(void)put_ok(w, "/exists", "1");
	(void)put_ok(w, "/fine", "1");
	ops[0] = op_version(op_put(S("/modified"), S("x")), stale);
	ops[1] = op_absent(op_put(S("/exists"), S("x")));
	ops[2] = op_version(op_delete(S("/missing")), stale);
	ops[3] = op_version(op_put(S("/fine"), S("x")),
			    pair_of(w, S("/fine")).version);
	ops[4] = op_absent(op_put(S("/free"), S("x")));
	ops[5] = op_put(S("/any"), S("x"));
	c = do_write(w, w->st, ops, 6);
	expect_one_of(c, KV_KEY_MODIFIED, KV_KEY_EXISTS, KV_KEY_NOT_FOUND);
	expect_code(ops[0].status, KV_KEY_MODIFIED);
	expect_code(ops[1].status, KV_KEY_EXISTS);
	expect_code(ops[2].status, KV_KEY_NOT_FOUND);
	expect_code(ops[3].status, KV_CANCELED);
	expect_code(ops[4].status, KV_CANCELED);
	expect_code(ops[5].status, KV_CANCELED);
	expect_stored(w, S("/modified"), S("2"));
	expect_stored(w, S("/fine"), S("1"));
	expect_missing(w, S("/free"));
	expect_missing(w, S("/any"));
	/* Without those three the rest goes through. */
	expect_status(do_write(w, w->st, ops + 3, 3), KV_OK);
	expect_stored(w, S("/fine"), S("x"));
}

static void a_failed_delete_undoes_the_puts(void **state)
{
	struct world *w = *state;
	struct store_op *ops = world_ops(w, 3);
	struct store_version stale;

	need(store_capabilities(w->st)->atomic, "atomic write");
	(void)put_ok(w, "/d", "1");
	stale = pair_of(w, S("/d")).version;
	(void)put_ok(w, "/d", "2");
	ops[0] = op_put(S("/a"), S("x"));
	ops[1] = op_version(op_delete(S("/d")), stale);
	ops[2] = op_delete(S("/none"));
	expect_status(do_write(w, w->st, ops, 3), KV_KEY_MODIFIED);
	expect_code(ops[0].status, KV_CANCELED);
	expect_code(ops[1].status, KV_KEY_MODIFIED);
	expect_missing(w, S("/a"));
	expect_stored(w, S("/d"), S("2"));
}

static void a_key_stands_once_in_a_batch(void **state)
{
	struct world *w = *state;
	struct store_op *ops = world_ops(w, 3);
	struct call *c;

	ops[0] = op_put(S("/a"), S("1"));
	ops[1] = op_put(S("/b"), S("1"));
	ops[2] = op_delete(S("/a"));
	c = start_write(w, w->st, ops, 3);
	expect_code(c->rv, KV_BAD_ARGUMENT);
	ops[2] = op_put(S("/b"), S("2"));
	c = start_write(w, w->st, ops, 3);
	expect_code(c->rv, KV_BAD_ARGUMENT);
	expect_missing(w, S("/a"));
	expect_missing(w, S("/b"));
}

static struct store_op *many_puts(struct world *w, size_t n, const char *value)
{
	struct store_op *ops = world_ops(w, n);

	for (size_t i = 0; i < n; i++) {
		ops[i] = op_put(world_key(w, "/k/%zu", i), S(value));
	}
	return ops;
}

static void a_batch_at_the_limit_is_done(void **state)
{
	struct world *w = *state;
	size_t max = limit_of(store_capabilities(w->st)->max_ops);
	struct store_op *ops;
	size_t seen = 0;
	struct call *c;

	need(max <= 100000, "limit of operations");
	ops = many_puts(w, max, "1");
	expect_status(do_write(w, w->st, ops, max), KV_OK);
	for (size_t i = 0; i < max; i++) {
		expect_code(ops[i].status, KV_OK);
	}
	c = do_scan(w, w->st, store_list, S("/k"), NOTHING, 1000);
	expect_status(c, KV_OK);
	for (seen = c->u.scan.page->n; c->u.scan.page->more;
	     seen += c->u.scan.page->n) {
		struct store_page *p = c->u.scan.page;

		c = do_scan(w, w->st, store_list, S("/k"),
			    p->pairs[p->n - 1].key, 1000);
		expect_status(c, KV_OK);
	}
	assert_int_equal(seen, max);
}

static void a_batch_over_the_limit_is_refused(void **state)
{
	struct world *w = *state;
	size_t max = limit_of(store_capabilities(w->st)->max_ops);
	struct call *c;

	need(max <= 100000, "limit of operations");
	c = start_write(w, w->st, many_puts(w, max + 1, "1"), max + 1);
	expect_code(c->rv, KV_TOO_LARGE);
	expect_missing(w, S("/k/0"));
}

/* Guarded ones up to the limit: done, or refused at once when guards count. */
static void a_guarded_batch_at_the_limit(void **state)
{
	struct world *w = *state;
	size_t max = limit_of(store_capabilities(w->st)->max_ops);
	size_t n = max;
	struct store_op *ops;
	struct call *c;

	need(max <= 100000, "limit of operations");
	ops = many_puts(w, n, "1");
	for (size_t i = 0; i < n; i++) {
		ops[i] = op_absent(ops[i]);
	}
	c = start_write(w, w->st, ops, n);
	if (c->rv == KV_TOO_LARGE) {
		n = max / 2;
		c = start_write(w, w->st, ops, n);
	}
	call_wait(c);
	expect_status(c, KV_OK);
	expect_stored(w, ops[n - 1].key, S("1"));
	/* And all of them at once by version, then gone. */
	for (size_t i = 0; i < n; i++) {
		ops[i] = op_version(op_delete(ops[i].key), ops[i].version);
	}
	expect_status(do_write(w, w->st, ops, n), KV_OK);
	expect_missing(w, ops[0].key);
}

/* A loose write may be larger than others. It is done in one step. Where a
 * guard fails, the other ops are done without it, or none is. */
static void a_loose_write_leaves_out_what_fails(void **state)
{
	struct world *w = *state;
	const struct store_caps *caps = store_capabilities(w->st);
	size_t n = caps->max_loose;
	struct store_op *ops;
	size_t done = 0;
	struct call *c;

	need(n > caps->max_ops, "loose writes");
	c = start_write(w, w->st, many_puts(w, n, "1"), n);
	expect_code(c->rv, KV_TOO_LARGE); /* it is not loose */
	ops = many_puts(w, n, "1");
	for (size_t i = 0; i < n; i++) {
		ops[i] = op_absent(ops[i]);
	}
	expect_status(do_write_loose(w, w->st, ops, n), KV_OK);
	for (size_t i = 0; i < n; i++) {
		expect_code(ops[i].status, KV_OK);
		assert_int_equal(ops[i].index, ops[0].index);
	}
	expect_stored(w, ops[n - 1].key, S("1"));
	for (size_t i = 0; i < n; i++) {
		ops[i] = op_version(i % 2 == 0 ? op_put(ops[i].key, S("2"))
					       : op_delete(ops[i].key),
				    ops[i].version);
	}
	ops[n / 2].expect.a++;
	c = do_write_loose(w, w->st, ops, n);
	expect_status(c, KV_KEY_MODIFIED);
	expect_code(ops[n / 2].status, KV_KEY_MODIFIED);
	for (size_t i = 0; i < n; i++) {
		done += ops[i].status == KV_OK;
	}
	assert_true(done == 0 || done == n - 1);
	expect_stored(w, ops[n / 2].key, S("1"));
	expect_stored(w, ops[0].key, done == 0 ? S("1") : S("2"));
	if (done == 0) {
		expect_stored(w, ops[1].key, S("1"));
	} else {
		expect_missing(w, ops[1].key);
	}
}

/* Somebody has written all keys of a loose write: one answer says so for each,
 * so that the caller need not find them one by one. */
static void a_loose_write_names_all_that_fail(void **state)
{
	struct world *w = *state;
	const struct store_caps *caps = store_capabilities(w->st);
	size_t n = caps->max_ops + 1;
	struct store_op *ops;

	need(caps->max_loose >= n, "loose writes");
	ops = many_puts(w, n, "theirs");
	expect_status(do_write_loose(w, w->st, ops, n), KV_OK);
	ops = many_puts(w, n, "ours");
	for (size_t i = 0; i < n; i++) {
		ops[i] = op_absent(ops[i]);
	}
	expect_status(do_write_loose(w, w->st, ops, n), KV_KEY_EXISTS);
	for (size_t i = 0; i < n; i++) {
		expect_code(ops[i].status, KV_KEY_EXISTS);
	}
	expect_stored(w, ops[0].key, S("theirs"));
	expect_stored(w, ops[n - 1].key, S("theirs"));
}

/* Somebody has written a key since a scan saw none there. Each key of the write
 * is guarded all the same, the first and the last one too; and a key that only
 * lies between or beside them does no harm. */
static void a_gap_that_is_none_does_no_harm(void **state)
{
	static const char *const theirs[] = {"/g/1",  "/g/3", "/g/5",
					     "/g/2x", "/g/0", "/g/6"};
	static const char *const ours[] = {"/g/3", "/g/5", "/g/1", "/g/2"};
	struct world *w = *state;
	struct store_op *ops = world_ops(w, KV_COUNT(ours));
	struct store_op other;

	for (size_t i = 0; i < KV_COUNT(theirs); i++) {
		bool hit = false;

		other = op_put(S(theirs[i]), S("theirs"));
		expect_status(do_write(w, w->st, &other, 1), KV_OK);
		for (size_t k = 0; k < KV_COUNT(ours); k++) {
			hit = hit || strcmp(ours[k], theirs[i]) == 0;
			ops[k] = op_absent(op_put(S(ours[k]), S("ours")));
		}
		expect_status(do_write_in_gap(w, w->st, ops, KV_COUNT(ours)),
			      hit ? KV_KEY_EXISTS : KV_OK);
		expect_stored(w, S(theirs[i]), S("theirs"));
		for (size_t k = 0; k < KV_COUNT(ours); k++) {
			if (strcmp(ours[k], theirs[i]) == 0) {
				expect_code(ops[k].status, KV_KEY_EXISTS);
			} else if (!hit) {
				expect_code(ops[k].status, KV_OK);
				expect_stored(w, S(ours[k]), S("ours"));
			}
			other = op_delete(S(ours[k]));
			(void)do_write(w, w->st, &other, 1);
		}
		other = op_delete(S(theirs[i]));
		(void)do_write(w, w->st, &other, 1);
	}
}

static void bytes_over_the_limit_are_refused(void **state)
{
	struct world *w = *state;
	const struct store_caps *caps = store_capabilities(w->st);
	size_t n = 8;
	struct store_op *ops = world_ops(w, n);
	struct slice value;
	struct call *c;

	need(limit_of(caps->max_bytes) <= (size_t)80 << 20 &&
		 limit_of(caps->max_value) >
		     limit_of(caps->max_bytes) / n + 64 &&
		 limit_of(caps->max_ops) >= n,
	     "limit of bytes a write that several values can pass");
	value = world_fill(w, limit_of(caps->max_bytes) / n + 64, 'v');
	for (size_t i = 0; i < n; i++) {
		ops[i] = op_put(world_key(w, "/b%zu", i), value);
	}
	c = start_write(w, w->st, ops, n);
	expect_code(c->rv, KV_TOO_LARGE);
	expect_missing(w, S("/b0"));
	/* A little less goes through. */
	value.n = limit_of(caps->max_bytes) / n - 64;
	for (size_t i = 0; i < n; i++) {
		ops[i].value = value;
	}
	expect_status(do_write(w, w->st, ops, n), KV_OK);
	expect_stored(w, S("/b7"), value);
}

static struct call *write_at_epoch(struct world *w, struct slice key,
				   uint64_t epoch)
{
	struct call *c = call_new(w, w->st, CALL_WRITE);
	struct store_op *op = world_ops(w, 1);

	op[0] = op_put(key, S("v"));
	c->u.write.ops = op;
	c->u.write.n_ops = 1;
	c->u.write.epoch = epoch;
	call_begin(c);
	call_submitted(c, store_write(w->st, &c->u.write));
	call_wait(c);
	return c;
}

static void a_write_is_meant_for_one_connection(void **state)
{
	struct world *w = *state;
	uint64_t epoch = do_exists(w, w->st, S("/x"))->u.single.origin.epoch;

	expect_status(write_at_epoch(w, S("/a"), epoch), KV_OK);
	expect_stored(w, S("/a"), S("v"));
	expect_status(write_at_epoch(w, S("/b"), epoch + 1000),
		      KV_NOT_REACHABLE);
	expect_missing(w, S("/b"));
}

static void indexes_of_writes_ascend(void **state)
{
	struct world *w = *state;
	uint64_t last = 0;

	for (unsigned i = 0; i < 10; i++) {
		struct store_op *ops = many_puts(w, 5, i % 2 == 0 ? "v" : "w");

		expect_status(do_write(w, w->st, ops, 5), KV_OK);
		for (size_t k = 0; k < 5; k++) {
			assert_true(ops[k].index > last);
		}
		last = ops[4].index;
	}
}

/* Several writes in flight; where the backend says that it keeps their order,
 * it does. */
static void writes_in_flight(void **state)
{
	struct world *w = *state;
	struct call *calls[20];
	struct store_op *ops[20];

	for (size_t i = 0; i < KV_COUNT(calls); i++) {
		ops[i] = world_ops(w, 2);
		ops[i][0] = op_put(S("/same"), world_key(w, "%zu", i));
		ops[i][1] = op_put(world_key(w, "/own/%zu", i), S("v"));
		calls[i] = start_write(w, w->st, ops[i], 2);
		expect_code(calls[i]->rv, KV_OK);
	}
	for (size_t i = 0; i < KV_COUNT(calls); i++) {
		call_wait(calls[i]);
		expect_status(calls[i], KV_OK);
		expect_stored(w, world_key(w, "/own/%zu", i), S("v"));
	}
	if (store_capabilities(w->st)->ordered) {
		expect_stored(w, S("/same"), S("19"));
		for (size_t i = 1; i < KV_COUNT(calls); i++) {
			assert_true(ops[i][0].index > ops[i - 1][0].index);
		}
	}
}

/* Starts a write behind `ahead`, which may be NULL; or after its answer if
 * there is no room. */
static struct call *start_behind(struct world *w, struct call *ahead,
				 struct store_op op)
{
	struct call *c = call_new(w, w->st, CALL_WRITE);

	if (ahead != NULL &&
	    store_room_behind(&ahead->u.write, op.kind == STORE_OP_DELETE) >
		0) {
		c->u.write.behind = &ahead->u.write;
	} else if (ahead != NULL) {
		call_wait(ahead);
	}
	c->ops[0] = op;
	c->u.write.ops = c->ops;
	c->u.write.n_ops = 1;
	c->u.write.leads = true;
	call_begin(c);
	call_submitted(c, store_write(w->st, &c->u.write));
	expect_code(c->rv, KV_OK);
	return c;
}

/* Creates, updates and deletes. One that has missed its turn has done nothing,
 * and is sent again. */
static void writes_behind_others_keep_their_order(void **state)
{
	struct world *w = *state;
	struct call *calls[24];
	struct store_op *ops = many_puts(w, KV_COUNT(calls), "1");
	uint64_t last = 0;

	expect_status(do_write(w, w->st, ops, KV_COUNT(calls)), KV_OK);
	for (size_t i = 0; i < KV_COUNT(calls); i++) {
		struct store_op op = i % 8 == 7 ? op_delete(ops[i].key)
						: op_put(ops[i].key, S("2"));

		ops[i] =
		    i % 3 == 0
			? op_absent(op_put(world_key(w, "/new%zu", i), S("")))
			: op_version(op, ops[i].version);
		calls[i] =
		    start_behind(w, i == 0 ? NULL : calls[i - 1], ops[i]);
	}
	for (size_t i = 0; i < KV_COUNT(calls); i++) {
		call_wait(calls[i]);
	}
	for (size_t i = 0; i < KV_COUNT(calls); i++) {
		if (calls[i]->u.write.out_of_turn) {
			expect_status(calls[i], KV_CANCELED);
			expect_status(do_write(w, w->st, calls[i]->ops, 1),
				      KV_OK);
		} else {
			expect_status(calls[i], KV_OK);
		}
		if (ops[i].kind == STORE_OP_PUT) {
			assert_true(calls[i]->ops[0].index > last);
			last = calls[i]->ops[0].index;
		}
	}
}

static void a_failed_write_stops_those_behind_it(void **state)
{
	struct world *w = *state;
	struct call *first, *second, *third;

	(void)put_ok(w, "/a", "theirs");
	first = start_behind(w, NULL, op_absent(op_put(S("/a"), S("1"))));
	second = start_behind(w, first, op_absent(op_put(S("/b"), S("1"))));
	third = start_behind(w, second, op_absent(op_put(S("/c"), S("1"))));
	call_wait(first);
	call_wait(second);
	call_wait(third);
	need(second->u.write.behind != NULL, "writes behind others nearby");
	expect_status(first, KV_KEY_EXISTS);
	assert_true(second->u.write.out_of_turn && third->u.write.out_of_turn);
	expect_missing(w, S("/b"));
	expect_missing(w, S("/c"));
}

/* Starts a loose write that creates `n` keys below /`dir`. */
static struct call *start_loose_behind(struct world *w, struct call *ahead,
				       size_t dir, size_t n)
{
	struct call *c = call_new(w, w->st, CALL_WRITE);
	struct store_write *req = &c->u.write;

	req->ops = world_ops(w, n);
	req->n_ops = n;
	for (size_t i = 0; i < n; i++) {
		req->ops[i] =
		    op_absent(op_put(world_key(w, "/%zu/%zu", dir, i), S("v")));
	}
	req->loose = req->leads = true;
	if (ahead != NULL) {
		assert_true(store_room_behind(&ahead->u.write, false) >= n);
		req->behind = &ahead->u.write;
	}
	call_begin(c);
	call_submitted(c, store_write(w->st, req));
	expect_code(c->rv, KV_OK);
	return c;
}

/* Large and small ones in turn, and those at the limit of a plain write. */
static void loose_writes_keep_their_order(void **state)
{
	struct world *w = *state;
	const struct store_caps *caps = store_capabilities(w->st);
	const size_t most = caps->max_ops;
	const size_t sizes[] = {1, 8 * most, 1,	       most,
				2, most - 1, 4 * most, most + 1};
	struct call *calls[KV_COUNT(sizes)];
	uint64_t last = 0;

	need(caps->max_loose >= 8 * most, "loose writes");
	for (size_t i = 0; i < KV_COUNT(sizes); i++) {
		calls[i] = start_loose_behind(w, i == 0 ? NULL : calls[i - 1],
					      i, sizes[i]);
	}
	for (size_t i = 0; i < KV_COUNT(sizes); i++) {
		call_wait(calls[i]);
	}
	for (size_t i = 0; i < KV_COUNT(sizes); i++) {
		struct store_op *ops = calls[i]->u.write.ops;

		expect_status(calls[i]->u.write.out_of_turn
				  ? do_write_loose(w, w->st, ops, sizes[i])
				  : calls[i],
			      KV_OK);
		assert_true(ops[sizes[i] - 1].index > last);
		last = ops[0].index;
	}
}

static void a_failed_write_stops_a_loose_one(void **state)
{
	struct world *w = *state;
	const struct store_caps *caps = store_capabilities(w->st);
	struct call *first, *second;

	need(caps->max_loose > caps->max_ops, "loose writes");
	(void)put_ok(w, "/0/0", "theirs");
	first = start_loose_behind(w, NULL, 0, 1);
	second = start_loose_behind(w, first, 1, caps->max_ops + 1);
	call_wait(first);
	call_wait(second);
	expect_status(first, KV_KEY_EXISTS);
	assert_true(second->u.write.out_of_turn);
	expect_missing(w, S("/1/0"));
}

/* The write has not left yet, as the one ahead has not. */
static void a_write_that_waits_can_be_canceled(void **state)
{
	struct world *w = *state;
	const struct store_caps *caps = store_capabilities(w->st);
	struct call *first, *second, *third;

	need(caps->max_loose > caps->max_ops, "loose writes");
	first = start_loose_behind(w, NULL, 0, caps->max_ops + 1);
	second = start_loose_behind(w, first, 1, 1);
	third = start_loose_behind(w, second, 2, 1);
	store_cancel(&second->u.write.req);
	call_wait(first);
	call_wait(second);
	call_wait(third);
	expect_status(first, KV_OK);
	expect_status(second, KV_CANCELED);
	assert_true(third->u.write.out_of_turn);
	expect_missing(w, S("/1/0"));
	expect_missing(w, S("/2/0"));
}

int group_write(void)
{
	const struct CMUnitTest tests[] = {
	    suite_test(a_batch_does_all_of_it),
	    suite_test(a_put_tells_the_version_it_made),
	    suite_test(versions_are_good_guards),
	    suite_test(guard_absent),
	    suite_test(guard_version_on_put),
	    suite_test(guard_version_on_delete),
	    suite_test(deleting_nothing_is_no_failure),
	    suite_test(one_failed_guard_undoes_all),
	    suite_test(each_failed_guard_is_named),
	    suite_test(a_failed_delete_undoes_the_puts),
	    suite_test(a_key_stands_once_in_a_batch),
	    suite_test(a_batch_at_the_limit_is_done),
	    suite_test(a_batch_over_the_limit_is_refused),
	    suite_test(a_guarded_batch_at_the_limit),
	    suite_test(a_loose_write_leaves_out_what_fails),
	    suite_test(a_loose_write_names_all_that_fail),
	    suite_test(a_gap_that_is_none_does_no_harm),
	    suite_test(bytes_over_the_limit_are_refused),
	    suite_test(a_write_is_meant_for_one_connection),
	    suite_test(indexes_of_writes_ascend),
	    suite_test(writes_in_flight),
	    suite_test(writes_behind_others_keep_their_order),
	    suite_test(a_failed_write_stops_those_behind_it),
	    suite_test(loose_writes_keep_their_order),
	    suite_test(a_failed_write_stops_a_loose_one),
	    suite_test(a_write_that_waits_can_be_canceled),
	};

	return cmocka_run_group_tests_name("write", tests, NULL, NULL);
}
