/* test_fence.c: a store whose writes all depend on a lock in another prefix,
 * the notes that these writes carry, and locks that are seized. */
#include <string.h>

#include "tests/conformance/suite.h"

/* w->st is fenced by the lock /l, which `locks` holds. */
struct fenced {
	struct world *w;
	struct store *locks;
	struct store *other; /* at the prefix of `locks` */
	struct call *lock;
	unsigned notes;
};

static struct call *seize(struct world *w, struct store *st)
{
	struct call *c = call_new(w, st, CALL_LOCK);

	c->u.lock.key = S("/l");
	c->u.lock.seize = true;
	c->u.lock.fenced = true;
	call_begin(c);
	call_submitted(c, store_lock(st, &c->u.lock));
	call_wait(c);
	expect_status(c, KV_OK);
	return c;
}

static void fence_with(struct fenced *f, struct store *st)
{
	struct kv_err err = {0};

	expect_code(
	    store_fence(st, f->locks, S("/l"), f->lock->u.lock.token, &err),
	    KV_OK);
}

static struct fenced fence(struct world *w)
{
	struct fenced f = {.w = w,
			   .locks = world_open(w, "/meta"),
			   .other = world_open(w, "/meta")};

	f.lock = start_lock(w, f.locks, S("/l"), true);
	call_wait(f.lock);
	expect_status(f.lock, KV_OK);
	fence_with(&f, w->st);
	return f;
}

/* Puts that create `n` keys in a directory of their own. */
static struct store_op *creates(struct fenced *f, size_t n)
{
	struct store_op *ops = world_ops(f->w, n);

	for (size_t i = 0; i < n; i++) {
		ops[i] = op_absent(
		    op_put(world_key(f->w, "/d%u/%05zu", f->notes, i), S("v")));
	}
	return ops;
}

/* A write with a new note, not submitted yet. */
static struct call *noted(struct fenced *f, struct store_op *ops, size_t n)
{
	struct call *c = call_new(f->w, f->w->st, CALL_WRITE);

	c->u.write.ops = ops;
	c->u.write.n_ops = n;
	c->u.write.note_key = world_key(f->w, "/log/%u", f->notes++);
	c->u.write.note_value = B("a\0note");
	return c;
}

static struct call *submit(struct call *c)
{
	call_begin(c);
	call_submitted(c, store_write(c->st, &c->u.write));
	return c;
}

/* The write ends with this status. Its note exists if it was done, and only
 * then; so does the key of its last operation, if that creates it. */
static void expect_write(struct fenced *f, struct call *c, int status)
{
	const struct store_write *req = &c->u.write;
	const struct store_op *last = &req->ops[req->n_ops - 1];
	int found = status == KV_OK ? KV_OK : KV_KEY_NOT_FOUND;
	struct call *note;

	call_wait(c);
	expect_status(c, status);
	note = do_get(f->w, f->other, req->note_key);
	expect_status(note, found);
	if (status == KV_OK) {
		expect_bytes(note->u.single.pair.value, req->note_value);
	} else if (status != KV_KEY_EXISTS) {
		expect_code(last->status, KV_CANCELED);
	}
	if (last->guard == STORE_GUARD_ABSENT) {
		expect_status(do_get(f->w, f->w->st, last->key), found);
	}
	/* SQLite has an index for each change. */
	if (status == KV_OK && last->kind == STORE_OP_PUT &&
	    f->w->be->network) {
		assert_int_equal(note->u.single.pair.index, last->index);
	}
}

/* Each kind of write, as large as it may be. */
static void write_all_kinds(struct fenced *f, int status)
{
	for (int kind = 0; kind < 5; kind++) {
		const struct store_caps *caps = store_capabilities(f->w->st);
		size_t n = kind == 0   ? 1
			   : kind == 4 ? KV_MAX(caps->max_ops, caps->max_loose)
				       : caps->max_ops;
		struct call *c = noted(f, creates(f, n), n);

		c->u.write.in_gap = kind == 2;
		c->u.write.loose = kind >= 3;
		expect_write(f, submit(c), status);
	}
}

static void every_write_needs_the_lock(void **state)
{
	struct world *w = *state;
	struct fenced f = fence(w);
	struct store_op del = op_delete(S("/d0/00000"));

	write_all_kinds(&f, KV_OK);
	expect_write(&f, submit(noted(&f, &del, 1)), KV_OK);
	(void)put_ok(w, "/a", "without a note");
	world_close(w, f.locks);
	/* A waiter has it when the release has reached the server. */
	call_wait(start_lock(w, f.other, S("/l"), false));
	write_all_kinds(&f, KV_CANNOT_LOCK);
	del = op_delete(S("/a"));
	expect_write(&f, submit(noted(&f, &del, 1)), KV_CANNOT_LOCK);
	expect_status(do_put(w, w->st, S("/a"), S("late")), KV_CANNOT_LOCK);
	expect_status(do_delete(w, w->st, S("/d1"), true), KV_CANNOT_LOCK);
	expect_stored(w, S("/a"), S("without a note"));
}

/* The lock and the note are between the smallest and the largest key. */
static void the_lock_may_be_within_the_tree(void **state)
{
	struct world *w = *state;
	struct fenced f = fence(w);

	w->st = world_open(w, "");
	fence_with(&f, w->st);
	for (int loose = 0; loose < 2; loose++) {
		const struct store_caps *caps = store_capabilities(w->st);
		size_t n = loose ? KV_MAX(caps->max_ops, caps->max_loose) : 2;
		struct store_op *ops = creates(&f, n);
		struct call *c = noted(&f, ops, n);

		ops[n - 1].key = world_key(w, "/z%d", loose);
		c->u.write.in_gap = true;
		c->u.write.loose = loose;
		expect_write(&f, submit(c), KV_OK);
	}
}

static void a_failed_guard_leaves_no_note(void **state)
{
	struct world *w = *state;
	struct fenced f = fence(w);

	for (int in_gap = 0; in_gap < 2; in_gap++) {
		struct store_op *ops = creates(&f, 3);
		struct call *c = noted(&f, ops, 3);

		expect_status(do_put(w, w->st, ops[1].key, S("theirs")), KV_OK);
		c->u.write.in_gap = in_gap;
		expect_write(&f, submit(c), KV_KEY_EXISTS);
		expect_code(ops[1].status, KV_KEY_EXISTS);
	}
}

/* Sends writes behind each other, as large as there is room for. */
static void write_in_a_row(struct fenced *f, int status)
{
	size_t most = store_capabilities(f->w->st)->max_ops;
	const size_t sizes[] = {2, 1, most, most - 1, 2 * most};
	struct call *calls[KV_COUNT(sizes)];

	for (size_t i = 0; i < KV_COUNT(sizes); i++) {
		struct store_write *ahead =
		    i == 0 ? NULL : &calls[i - 1]->u.write;

		assert_true(i == 0 ||
			    store_room_behind(ahead, false) >= sizes[i]);
		calls[i] = noted(f, creates(f, sizes[i]), sizes[i]);
		calls[i]->u.write.behind = ahead;
		calls[i]->u.write.leads = calls[i]->u.write.loose = true;
		(void)submit(calls[i]);
	}
	for (size_t i = 0; i < KV_COUNT(sizes); i++) {
		call_wait(calls[i]);
		expect_write(f, calls[i],
			     calls[i]->u.write.out_of_turn ? KV_CANCELED
							   : status);
	}
}

static void fenced_writes_go_behind_others(void **state)
{
	struct world *w = *state;
	struct fenced f = fence(w);

	need(w->be->ops->room_behind != NULL, "writes behind others");
	write_in_a_row(&f, KV_OK);
	(void)seize(w, f.other);
	write_in_a_row(&f, KV_CANNOT_LOCK);
}

static void leased_puts_need_the_lock(void **state)
{
	struct world *w = *state;
	struct fenced f = fence(w);
	struct call *lease;

	need(store_capabilities(w->st)->leases, "leases");
	lease = start_lease(w, w->st, "");
	call_wait(lease);
	expect_status(lease, KV_OK);
	for (int lost = 0; lost < 2; lost++) {
		size_t n = store_capabilities(w->st)->max_ops;
		struct store_op *ops = creates(&f, n);

		for (size_t i = 0; i < n; i++) {
			ops[i].leased = true;
		}
		if (lost) {
			(void)seize(w, f.other);
		}
		expect_write(&f, submit(noted(&f, ops, n)),
			     lost ? KV_CANNOT_LOCK : KV_OK);
	}
	assert_int_equal(lease->lost, 0);
}

static void the_largest_value_fits_with_its_note(void **state)
{
	struct world *w = *state;
	struct fenced f = fence(w);
	struct store_op *op = creates(&f, 1);
	size_t most = store_capabilities(w->st)->max_value;
	struct kv_err err = {0};
	struct call *c = noted(&f, op, 1);

	expect_code(store_check(w->st, op->key, most + 1, &err), KV_TOO_LARGE);
	need(w->be->takes == 0 || most <= w->be->takes,
	     "known limit of values");
	while (store_check(w->st, op->key, most, &err) != KV_OK) {
		most--;
	}
	op->value = world_fill(w, most, 'x');
	c->u.write.note_value = world_fill(
	    w, STORE_NOTE_ROOM + op->key.n - c->u.write.note_key.n, 'n');
	expect_write(&f, submit(c), KV_OK);
}

static void a_refused_note_blames_no_key(void **state)
{
	struct world *w = *state;
	struct fenced f = fence(w);
	char uri[SUITE_URI_MAX];
	struct kv_err err = {0};
	struct store_op *ops = creates(&f, 1);
	struct call *c = noted(&f, ops, 1);

	if (w->be->uri_no_notes == NULL) {
		need(false, "rights");
		return;
	}
	w->be->uri_no_notes(w->env, w->serial, w->prefix, uri, sizeof uri);
	c->st = world_open_uri(w, uri, 0, &err);
	fence_with(&f, c->st);
	expect_write(&f, submit(c), KV_DENIED);
	assert_non_null(strstr(c->err->text, "/meta/log"));
	expect_status(do_put(w, c->st, ops->key, S("no note")), KV_OK);
}

/* What the holder writes about itself: a large put, an overwrite, and deletes
 * of which most find no key. */
static void the_holder_replaces_its_notes(void **state)
{
	struct world *w = *state;
	struct fenced f = fence(w);
	size_t n = store_capabilities(f.locks)->max_ops - 1;
	struct store_op *ops = world_ops(w, n);

	expect_write(&f, submit(noted(&f, creates(&f, 1), 1)), KV_OK);
	ops[0] = op_put(S("/head"), S("h"));
	ops[1] = op_put(S("/base"), world_fill(w, (size_t)128 << 10, 'b'));
	for (size_t i = 2; i < n; i++) {
		ops[i] = op_delete(world_key(w, "/log/%zu", i - 2));
	}
	for (int round = 0; round < 3; round++) {
		struct call *c = call_new(w, f.locks, CALL_WRITE);

		if (round == 2) {
			expect_write(&f, submit(noted(&f, creates(&f, 1), 1)),
				     KV_OK);
			(void)seize(w, f.other);
		}
		c->u.write.ops = ops;
		c->u.write.n_ops = n;
		c->u.write.lock_key = S("/l");
		c->u.write.lock_token = f.lock->u.lock.token;
		call_wait(submit(c));
		expect_status(c, round == 2 ? KV_CANNOT_LOCK : KV_OK);
		expect_status(do_get(w, f.other, S("/log/0")),
			      KV_KEY_NOT_FOUND);
	}
	expect_status(do_get(w, f.other, S("/log/1")), KV_OK);
}

static void a_lock_is_seized_ahead_of_waiters(void **state)
{
	struct world *w = *state;
	struct fenced f = fence(w);
	struct call *waiter =
	    start_lock(w, world_open(w, "/meta"), S("/l"), false);
	struct call *c;

	assert_false(call_wait_ms(waiter, 300));
	c = seize(w, f.other);
	assert_true(c->u.lock.token > f.lock->u.lock.token);
	expect_status(do_put(w, w->st, S("/a"), S("late")), KV_CANNOT_LOCK);
	assert_true(world_run_until(w, &f.lock->lost, 20000));
	assert_false(f.lock->is_silent);
	assert_false(call_wait_ms(waiter, 300));
	call_wait(start_unlock(w, f.other, c));
	call_wait(waiter);
	expect_status(waiter, KV_OK);
	assert_true(waiter->u.lock.token > c->u.lock.token);
}

static void a_fence_needs_a_lock_that_is_held(void **state)
{
	struct world *w = *state;
	struct store *locks = world_open(w, "/meta");
	uint64_t token = seize(w, locks)->u.lock.token;
	struct fenced f = {.w = w};
	struct kv_err err = {0};

	expect_status(submit(noted(&f, creates(&f, 1), 1)), KV_BAD_ARGUMENT);
	expect_code(store_fence(w->st, locks, S("/l"), token + 1, &err),
		    KV_CANNOT_LOCK);
	expect_code(store_fence(w->st, locks, S("/l"), token, &err), KV_OK);
	expect_code(store_fence(w->st, locks, S("/l"), token, &err),
		    KV_BAD_ARGUMENT);
}

static void count_done(struct store_counters *req)
{
	++*(unsigned *)req->data;
}

static void raising_counters_needs_the_lock(void **state)
{
	struct world *w = *state;
	struct fenced f = fence(w);
	struct store *from = world_open(w, "/from");

	need(store_has_counters(w->st, from), "counters");
	(void)put_ok(w, "/q/0", "");
	expect_status(do_put(w, from, S("/q/0"), S("")), KV_OK);
	for (int lost = 0; lost < 2; lost++) {
		unsigned done = 0;
		struct store_counters req = {
		    .from = from, .most = 10, .cb = count_done, .data = &done};

		expect_status(
		    do_put(w, from, world_key(w, "/q/n%d", lost), S("")),
		    KV_OK);
		if (lost) {
			(void)seize(w, f.other);
		}
		expect_code(store_raise_counters(w->st, &req), KV_OK);
		assert_true(world_run_until(w, &done, 60000));
		expect_code(req.err.status, lost ? KV_CANNOT_LOCK : KV_OK);
		assert_int_equal(req.steps, lost ? 0 : 1);
	}
}

int group_fence(void)
{
	const struct CMUnitTest tests[] = {
	    suite_test(a_fence_needs_a_lock_that_is_held),
	    suite_test(every_write_needs_the_lock),
	    suite_test(the_lock_may_be_within_the_tree),
	    suite_test(a_failed_guard_leaves_no_note),
	    suite_test(fenced_writes_go_behind_others),
	    suite_test(leased_puts_need_the_lock),
	    suite_test(the_largest_value_fits_with_its_note),
	    suite_test(a_refused_note_blames_no_key),
	    suite_test(the_holder_replaces_its_notes),
	    suite_test(a_lock_is_seized_ahead_of_waiters),
	    suite_test(raising_counters_needs_the_lock),
	};

	return cmocka_run_group_tests_name("fence", tests, NULL, NULL);
}
