/* test_share.c: several stores at the same servers, which share what connects
 * them: they do not see each other's keys, do not hear each other's ends, and
 * hear of a break together. */
#include "tests/conformance/suite.h"

static uint64_t put_at(struct world *w, struct store *st, const char *key,
		       const char *value)
{
	struct call *c = do_put(w, st, S(key), S(value));

	expect_status(c, KV_OK);
	return c->u.single.pair.index;
}

static void expect_last(const struct tail *t, const char *key,
			const char *value)
{
	const struct store_change *ch = tail_last(t, S(key));

	if (ch == NULL) {
		fail_msg("%s was not told", key);
		return;
	}
	assert_int_not_equal(ch->action, STORE_DELETE);
	expect_bytes(ch->value, S(value));
}

/* Side by side, one in the other, and the same twice. */
static void each_prefix_is_its_own(void **state)
{
	struct world *w = *state;
	struct store *twin = world_open(w, w->prefix);
	struct store *inner = world_open(w, "/p/in");
	struct store *other = world_open(w, "/pin");
	struct tail *t, *u, *v, *x;
	uint64_t index;

	(void)put_at(w, inner, "/0", "0");
	(void)put_at(w, other, "/0", "0");
	t = tail_open(w, w->st, S(""), 0);
	u = tail_open(w, twin, S(""), 0);
	v = tail_open(w, inner, S(""), 0);
	x = tail_open(w, other, S(""), 0);
	tail_init(t);
	tail_init(u);
	tail_init(v);
	tail_init(x);
	(void)put_at(w, w->st, "/a", "outer");
	(void)put_at(w, inner, "/a", "inner");
	(void)put_at(w, other, "/a", "other");
	(void)put_at(w, twin, "/b", "twin");
	index = put_at(w, inner, "/0", "again");
	tail_until(t, index);
	tail_until(u, index);
	tail_until(v, index);
	tail_until(x, index);
	for (unsigned i = 0; i < 2; i++) {
		struct tail *both = i == 0 ? t : u;

		expect_last(both, "/a", "outer");
		expect_last(both, "/in/a", "inner");
		expect_last(both, "/in/0", "again");
		expect_last(both, "/b", "twin");
		assert_int_equal(both->n, 4);
	}
	expect_last(v, "/a", "inner");
	expect_last(v, "/0", "again");
	assert_int_equal(v->n, 2);
	expect_last(x, "/a", "other");
	assert_int_equal(x->n, 1);
	expect_bytes(do_get(w, twin, S("/in/a"))->u.single.pair.value,
		     S("inner"));
	expect_status(do_get(w, other, S("/b")), KV_KEY_NOT_FOUND);
}

/* A watch that ends, and one that is canceled, take no other one with them. */
static void the_end_of_a_watch_is_its_own(void **state)
{
	struct world *w = *state;
	struct store *twin = world_open(w, w->prefix);
	struct tail *t, *u, *v;
	struct call *waits, *gone;
	uint64_t index;

	(void)put_ok(w, "/d/0", "0");
	t = tail_open(w, w->st, S(""), 0);
	u = tail_open(w, twin, S(""), 0);
	v = tail_open(w, twin, S("/d"), 0);
	tail_init(t);
	tail_init(u);
	tail_init(v);
	waits = start_next(w, t->watch, 0);
	gone = start_next(w, u->watch, 0);
	store_cancel(&gone->u.req);
	call_wait(gone);
	expect_status(gone, KV_CANCELED);
	tail_close(u);
	index = put_ok(w, "/d/a", "1");
	call_wait(waits);
	expect_code(tail_take(t, waits), KV_OK);
	tail_until(t, index);
	tail_until(v, index);
	expect_last(t, "/d/a", "1");
	expect_last(v, "/d/a", "1");
	tail_close(v);
	index = put_ok(w, "/d/a", "2");
	tail_until(t, index);
	expect_last(t, "/d/a", "2");
	assert_int_equal(t->n, 2);
}

/* With requests and pulls of both under way. */
static void closing_one_leaves_the_others(void **state)
{
	enum { N = 20 };
	struct world *w = *state;
	struct store *going = world_open(w, w->prefix);
	struct store *third = world_open(w, "/third");
	struct call *theirs[N], *ours[N], *pull, *lost;
	struct tail *t, *u;
	unsigned closed = 0;
	uint64_t index;

	(void)put_ok(w, "/a", "1");
	t = tail_open(w, w->st, S(""), 0);
	u = tail_open(w, going, S(""), 0);
	tail_init(t);
	tail_init(u);
	pull = start_next(w, t->watch, 0);
	lost = start_next(w, u->watch, 0);
	for (size_t i = 0; i < N; i++) {
		theirs[i] =
		    i % 2 == 0
			? start_get(w, going, S("/a"))
			: start_put(w, going, world_key(w, "/g%zu", i), S("g"));
		ours[i] =
		    i % 2 == 0
			? start_get(w, w->st, S("/a"))
			: start_put(w, w->st, world_key(w, "/o%zu", i), S("o"));
	}
	world_close_begin(w, going, &closed);
	u->watch = NULL;
	index = put_at(w, third, "/x", "3");
	call_wait(lost);
	expect_status(lost, KV_CANCELED);
	for (size_t i = 0; i < N; i++) {
		call_wait(theirs[i]);
		expect_one_of(theirs[i], KV_OK, KV_CANCELED,
			      KV_UNKNOWN_OUTCOME);
		call_wait(ours[i]);
		expect_status(ours[i], KV_OK);
	}
	assert_true(world_run_until(w, &closed, 30000));
	call_wait(pull);
	expect_code(tail_take(t, pull), KV_OK);
	index = KV_MAX(index, put_ok(w, "/end", "1"));
	tail_until(t, index);
	expect_last(t, "/end", "1");
	for (size_t i = 1; i < N; i += 2) {
		expect_last(t, (const char *)world_key(w, "/o%zu%c", i, 0).p,
			    "o");
	}
}

/* The last ones go while another comes. */
static void one_opens_while_the_last_one_closes(void **state)
{
	struct world *w = *state;
	struct store *st;
	struct tail *t;
	struct call *get;
	uint64_t index;

	(void)put_ok(w, "/a", "1");
	(void)start_get(w, w->st, S("/a"));
	for (unsigned i = 0; i < 5; i++) {
		world_close_begin(w, i == 0 ? w->st : st, NULL);
		if (i % 2 == 0) {
			world_turns(w, i);
		}
		st = world_open(w, w->prefix);
		get = start_get(w, st, S("/a"));
		if (i % 2 != 0) {
			call_wait(get);
			expect_status(get, KV_OK);
		}
	}
	call_wait(get);
	expect_status(get, KV_OK);
	t = tail_open(w, st, S(""), 0);
	tail_init(t);
	index = put_at(w, st, "/b", "2");
	tail_until(t, index);
	expect_last(t, "/b", "2");
	w->st = st;
}

/* ---- breaks -------------------------------------------------------------- */

static void await_answer(struct world *w, struct store *st)
{
	uint64_t end = sched_now(w->sched) + 40000;
	unsigned never = 0;
	struct call *c = do_exists(w, st, S("/a"));

	while (c->status != KV_OK && sched_now(w->sched) < end) {
		expect_one_of(c, KV_NOT_REACHABLE, KV_TIMED_OUT);
		(void)world_run_until(w, &never, 100);
		c = do_exists(w, st, S("/a"));
	}
	expect_status(c, KV_OK);
}

/* Each of them: its watch ends, its epoch is another one, and what was written
 * for the old one is not sent. */
static void a_break_is_told_to_all(void **state)
{
	enum { N = 3 };
	static const char *const prefixes[N] = {"/p", "/p", "/q"};
	struct world *w = *state;
	struct store *st[N];
	struct tail *t[N];
	struct call *c[N];
	uint64_t epoch[N];

	need(w->be->kill != NULL, "server to kill");
	for (size_t i = 0; i < N; i++) {
		st[i] = world_open(w, prefixes[i]);
		(void)put_at(w, st[i], "/a", "1");
		t[i] = tail_open(w, st[i], S(""), 0);
		tail_init(t[i]);
		epoch[i] = do_get(w, st[i], S("/a"))->u.single.origin.epoch;
		while (t[i]->n > 0 && tail_pull(t[i], 0) == KV_OK) {
		}
		c[i] = start_next(w, t[i]->watch, 0);
	}
	w->be->kill(w->env);
	for (size_t i = 0; i < N; i++) {
		call_wait(c[i]);
		while (c[i]->status == KV_OK) {
			expect_code(tail_take(t[i], c[i]), KV_OK);
			c[i] = start_next(w, t[i]->watch, 0);
			call_wait(c[i]);
		}
		expect_status(c[i], KV_NOT_REACHABLE);
		tail_close(t[i]);
	}
	w->be->start(w->env);
	for (size_t i = 0; i < N; i++) {
		struct store_op *op = world_ops(w, 1);
		struct call *get, *old = call_new(w, st[i], CALL_WRITE);

		await_answer(w, st[i]);
		get = do_get(w, st[i], S("/a"));
		expect_status(get, KV_OK);
		assert_true(get->u.single.origin.epoch > epoch[i]);
		op[0] = op_put(S("/old"), S("1"));
		old->u.write.ops = op;
		old->u.write.n_ops = 1;
		old->u.write.epoch = epoch[i];
		call_begin(old);
		call_submitted(old, store_write(st[i], &old->u.write));
		call_wait(old);
		expect_status(old, KV_NOT_REACHABLE);
	}
}

int group_share(void)
{
	const struct CMUnitTest tests[] = {
	    suite_test(each_prefix_is_its_own),
	    suite_test(the_end_of_a_watch_is_its_own),
	    suite_test(closing_one_leaves_the_others),
	    suite_test(one_opens_while_the_last_one_closes),
	    suite_test(a_break_is_told_to_all),
	};

	return cmocka_run_group_tests_name("share", tests, NULL, NULL);
}
