/* test_consul_small.c: the watch of a small tree in a real Consul, whose wait
 * brings the values: what it costs, what it must still notice, and when it
 * returns to lists of names. */
#include "store/consul/watch/consul_watch.h"
#include "tests/lib/http_relay.h"
#include "tests/lib/integration/test_consul_world.h"

#define ALL "key_prefix \"t/\" { policy = \"write\" } "
#define PART ALL "key_prefix \"t/k00000\" { policy = \"deny\" }"
/* PART hides the first ten keys. */
#define SECRET "/k000001"
#define KEY "/k000015"

struct story {
	struct world w;
	struct http_relay relay;
	struct store *st;
	struct store_watch *watch;
	size_t allowance;
	struct sched_task permit_changed;
	struct store_next next;
	bool pulled;
	/* Since the last pull began: */
	bool waits;
	unsigned requests;
	unsigned pair_waits;
	uint64_t sent; /* bytes of the requests' bodies */
};

static void count(void *ctx, const char *request)
{
	struct story *x = ctx;

	x->requests++;
	x->sent += strlen(strstr(request, "\r\n\r\n") + 4);
	if (strstr(request, "&wait=") != NULL) {
		x->waits = true;
		x->pair_waits += strstr(request, "?recurse") != NULL ? 1 : 0;
	}
}

/* `value` NULL: deletes the key. */
static void set(struct story *x, const char *key, const char *value)
{
	const char *method = value == NULL ? "DELETE" : "PUT";
	char path[256];

	(void)snprintf(path, sizeof path, "/v1/kv/t%s", key);
	assert_int_equal(
	    consul_server_call(x->w.server, method, path, value, NULL), 200);
}

/* Text that compresses badly. It is valid until the next call. */
static const char *noise(size_t n)
{
	static char text[500000];
	static uint32_t state;

	assert_true(n < sizeof text);
	for (size_t i = 0; i < n; i++) {
		state = state * 1664525U + 1013904223U;
		text[i] = "0123456789abcdef"[state >> 28];
	}
	text[n] = '\0';
	return text;
}

static void fill(struct story *x, const char *dir, size_t keys, size_t value_n)
{
	enum { STEP = 20 };
	struct arena a = {0};

	for (size_t at = 0; at < keys; at += STEP) {
		struct store_op *ops = ew_ops(&a, dir, at, STEP, 0);
		struct store_write req = {.epoch = 0};

		for (size_t i = 0; i < STEP; i++) {
			ops[i].value = slice_dup(&a, slice_str(noise(value_n)));
		}
		ew_write(&x->w.e, x->st, &req, ops, STEP);
		CHECK_STATUS(req.err, KV_OK);
	}
	arena_free(&a);
}

static int start_server(void **state)
{
	static struct story x;

	(void)signal(SIGPIPE, SIG_IGN);
	world_open(&x.w, &(struct consul_options){.acl = true});
	http_relay_open(&x.relay, &x.w.e.loop.uv,
			consul_server_port(x.w.server));
	x.relay.before = count;
	x.relay.ctx = &x;
	*state = &x;
	return 0;
}

static int stop_server(void **state)
{
	struct story *x = *state;

	http_relay_close(&x->relay);
	world_close(&x->w);
	return 0;
}

static int set_up(void **state)
{
	struct story *x = *state;
	struct kv_err err = {0};
	char uri[256];

	(void)setenv("KVTEST_PART", consul_server_token(x->w.server, ALL), 1);
	set(x, "/?recurse", NULL);
	(void)snprintf(uri, sizeof uri,
		       "consul://127.0.0.1:%d/t?token=env:KVTEST_PART",
		       x->relay.port);
	CHECK(store_open(&x->w.e.registry, x->w.e.loop.sched, uri, 0, &x->st,
			 &err) == KV_OK);
	/* Otherwise the first watch asks this with a transaction. */
	consul_of(x->st)->ops_asked = true;
	/* A client that has just started keeps its waits short. */
	consul_of(x->st)->http->opened_ms -= (uint64_t)2 * HTTP_WAIT_LONG_MS;
	x->allowance = ALLOWANCE_UNLIMITED;
	return 0;
}

static int tear_down(void **state)
{
	struct story *x = *state;

	store_watch_close(x->watch);
	ew_shut(&x->w.e, x->st);
	return 0;
}

static void on_permit_changed(struct sched_task *task KV_UNUSED)
{
	fail_msg("a small change waits for a permit");
}

/* Like a route, it reads the tree before it watches it. */
static void watch_tree(struct story *x, size_t keys, size_t value_n)
{
	struct store_scan scan = {.limit = 100};
	uint64_t index;

	fill(x, "", keys, value_n);
	ew_scan(&x->w.e, x->st, &scan);
	CHECK_STATUS(scan.err, KV_OK);
	store_page_free(scan.page);
	x->watch = ew_watch_now(&x->w.e, x->st, "", 0, &index);
	x->permit_changed.run = on_permit_changed;
	store_watch_limit(x->watch, &x->allowance, &x->permit_changed);
}

static void begin_pull(struct story *x)
{
	x->waits = x->pulled = false;
	x->requests = x->pair_waits = 0;
	x->sent = 0;
	x->next = (struct store_next){.cb = ew_next_cb, .data = &x->pulled};
	assert_int_equal(store_watch_next(x->watch, &x->next), KV_OK);
}

/* Skips progress reports. NULL: the watch has ended with x->next.err. */
static struct store_batch *end_pull(struct story *x)
{
	struct store_batch *b;

	test_loop_until(&x->w.e.loop, &x->pulled);
	b = x->next.batch;
	for (unsigned i = 0; b != NULL && b->n == 0; i++) {
		assert_in_range(i, 0, 2);
		store_batch_free(b);
		b = ew_next(&x->w.e, x->watch, 0, &x->next.err);
	}
	return b;
}

static void expect_changes(struct story *x, size_t n)
{
	struct store_batch *b;

	begin_pull(x);
	b = end_pull(x);
	CHECK_STATUS(x->next.err, KV_OK);
	assert_int_equal(b->n, n);
	store_batch_free(b);
}

/* Makes a change and awaits it. Returns whether it is `recreated`. */
static bool change(struct story *x, const char *key, const char *value)
{
	struct store_batch *b;
	bool recreated;

	set(x, key, value);
	begin_pull(x);
	b = end_pull(x);
	CHECK_STATUS(x->next.err, KV_OK);
	assert_int_equal(b->n, 1);
	assert_true(slice_eq(b->changes[0].key, slice_str(key)));
	assert_int_equal(b->changes[0].action,
			 value == NULL ? STORE_DELETE : STORE_SET);
	assert_true(value == NULL ||
		    slice_eq(b->changes[0].value, slice_str(value)));
	recreated = b->changes[0].recreated;
	store_batch_free(b);
	return recreated;
}

static bool waits_for_pairs(struct story *x)
{
	(void)change(x, KEY, noise(10));
	return x->pair_waits > 0;
}

/* ---- costs --------------------------------------------------------------- */

static void on_plain(struct http_call *call)
{
	*(bool *)call->ctx = true;
}

static uint64_t bytes_of_plain_query(struct story *x)
{
	bool done = false;
	struct http_call call = {.gzip = true, .done = on_plain, .ctx = &done};

	buf_str(&call.path, "/v1/kv/t/?recurse");
	http_start(consul_of(x->st)->http, &call);
	test_loop_until(&x->w.e.loop, &done);
	assert_int_equal(call.code, 200);
	http_call_reset(&call);
	return call.bytes;
}

static void expect_cheap(struct story *x, const char *key, const char *value)
{
	const struct http_client *http = consul_of(x->st)->http;
	uint64_t plain = bytes_of_plain_query(x);
	uint64_t before = http->bytes;

	(void)change(x, key, value);
	assert_int_equal(x->requests, 2);
	assert_in_range(x->sent + http->bytes - before, 1, plain + plain / 10);
}

static void a_change_among_100_keys_costs_one_query(void **state)
{
	watch_tree(*state, 100, 100);
	assert_true(waits_for_pairs(*state));
	expect_cheap(*state, KEY, "changed");
	expect_cheap(*state, "/new", "created");
	expect_cheap(*state, KEY, NULL);
}

static void a_change_among_1000_keys_costs_one_query(void **state)
{
	watch_tree(*state, 1000, 10);
	assert_true(waits_for_pairs(*state));
	expect_cheap(*state, KEY, "changed");
}

static void a_tree_grows_and_shrinks(void **state)
{
	struct story *x = *state;

	watch_tree(x, 100, 100);
	fill(x, "/more", 600, 100);
	expect_changes(x, 600);
	assert_false(waits_for_pairs(x));
	set(x, "/more/?recurse", NULL);
	expect_changes(x, 600);
	assert_true(waits_for_pairs(x));
}

static void an_answer_that_is_too_long_is_given_up(void **state)
{
	struct story *x = *state;

	watch_tree(x, 20, 10);
	assert_true(waits_for_pairs(x));
	(void)change(x, "/large", noise(400000));
	assert_int_equal(x->pair_waits, 1);
	assert_true(x->requests > 2);
	assert_false(waits_for_pairs(x));
}

static void large_values_are_not_asked_for(void **state)
{
	struct story *x = *state;

	/* The scan reads it first, so the recent values are small. */
	set(x, "/a", noise(400000));
	watch_tree(x, 100, 10);
	assert_false(waits_for_pairs(x));
}

/* As after a restart, the store has read only some small values. */
static void a_sample_finds_large_values(void **state)
{
	struct story *x = *state;

	set(x, "/z", noise(400000));
	watch_tree(x, 200, 10);
	assert_in_range(consul_of(x->st)->pair_size, 1, 32);
	assert_false(waits_for_pairs(x));
}

static void the_answer_must_fit_the_allowance(void **state)
{
	struct story *x = *state;

	x->allowance = (size_t)64 * 1024;
	watch_tree(x, 1000, 10);
	assert_false(waits_for_pairs(x));
	x->allowance = (size_t)1 << 20;
	assert_true(waits_for_pairs(x));
}

static void an_answer_is_given_up_at_the_allowance(void **state)
{
	struct story *x = *state;

	x->allowance = (size_t)64 * 1024;
	watch_tree(x, 20, 10);
	assert_true(waits_for_pairs(x));
	(void)change(x, "/large", noise(30000));
	assert_int_equal(x->pair_waits, 1);
	assert_true(x->requests > 2);
}

static void a_sample_is_given_up_at_the_allowance(void **state)
{
	struct story *x = *state;
	struct consul *c = consul_of(x->st);
	uint64_t before;

	x->allowance = (size_t)128 * 1024;
	set(x, "/z", noise(300000));
	watch_tree(x, 140, 10);
	before = c->http->bytes;
	assert_false(waits_for_pairs(x));
	assert_in_range(c->http->bytes - before, 1, 2 * x->allowance);
	assert_in_range(c->pair_size, 1, 32); /* it has not read that value */
}

static void a_large_value_is_forgotten(void **state)
{
	struct story *x = *state;

	watch_tree(x, 100, 100);
	(void)change(x, "/large", noise(400000));
	(void)change(x, "/large", NULL);
	/* These changes bring the average size down again. */
	for (unsigned i = 0; i < 40; i++) {
		assert_false(waits_for_pairs(x));
	}
	consul_of(x->st)->unfit_ms = 0;
	assert_true(waits_for_pairs(x));
	expect_cheap(x, KEY, "changed");
}

static void a_tree_is_sampled_before_each_new_try(void **state)
{
	struct story *x = *state;

	consul_of(x->st)->unfit_ms = 0;
	watch_tree(x, 20, 10);
	(void)change(x, "/large", noise(400000));
	for (unsigned i = 0; i < 30; i++) {
		assert_false(waits_for_pairs(x));
	}
}

/* ---- what it notices ----------------------------------------------------- */

static void a_recreated_key_is_noticed(void **state)
{
	struct story *x = *state;

	watch_tree(x, 20, 10);
	assert_false(change(x, "/newest", "1"));
	assert_false(change(x, KEY, NULL));
	set(x, "/newest", NULL);
	assert_true(change(x, "/newest", "2"));
	assert_false(change(x, "/newest", "3"));
	assert_int_equal(x->pair_waits, 1);
}

static void a_garbled_name_is_unreadable(void **state)
{
	struct story *x = *state;
	struct store_batch *b;

	watch_tree(x, 20, 10);
	set(x, "/caf%E9", "1");
	begin_pull(x);
	b = end_pull(x);
	CHECK_STATUS(x->next.err, KV_OK);
	assert_true(b->changes[0].unreadable);
	store_batch_free(b);
}

/* Lets a wait for pairs begin with the token's present rights. */
static void begin_wait(struct story *x)
{
	begin_pull(x);
	test_loop_until(&x->w.e.loop, &x->waits);
	assert_int_equal(x->pair_waits, 1);
	/* Consul does not confirm a wait, and one request can overtake it. */
	for (unsigned i = 0; i < 10; i++) {
		CHECK_STATUS(ew_get(&x->w.e, x->st, KEY), KV_OK);
	}
}

static void expect_hidden_keys(struct story *x)
{
	struct store_batch *b = end_pull(x);

	CHECK_STATUS(x->next.err, KV_OK);
	assert_int_equal(b->n, 10);
	for (size_t i = 0; i < b->n; i++) {
		assert_true(b->changes[i].unreadable);
		assert_int_equal(b->changes[i].value.n, 0);
	}
	store_batch_free(b);
}

static void a_revoked_token_gets_no_value(void **state)
{
	struct story *x = *state;

	watch_tree(x, 20, 10);
	begin_wait(x);
	consul_server_revoke(x->w.server);
	set(x, SECRET, "password");
	assert_null(end_pull(x));
	CHECK_STATUS(x->next.err, KV_DENIED);
}

static void write_after_denial(struct story *x, const char *key)
{
	watch_tree(x, 20, 10);
	begin_wait(x);
	consul_server_allow(x->w.server, PART);
	set(x, key, "password");
	expect_hidden_keys(x);
}

static void a_denied_change_brings_no_value(void **state)
{
	write_after_denial(*state, SECRET);
}

static void a_denied_new_key_brings_no_value(void **state)
{
	write_after_denial(*state, SECRET "-new");
}

static void a_quiet_tree_shows_lost_rights_by_its_names(void **state)
{
	struct story *x = *state;
	struct consul *c = consul_of(x->st);
	uint64_t plain, before;

	watch_tree(x, 100, 400);
	assert_true(waits_for_pairs(x));
	plain = bytes_of_plain_query(x);
	c->quiet_ms = 500;
	begin_wait(x);
	before = c->http->bytes;
	consul_server_allow(x->w.server, PART);
	expect_hidden_keys(x);
	assert_in_range(c->http->bytes - before, 1, plain / 2);
}

#define STORY(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    STORY(a_change_among_100_keys_costs_one_query),
	    STORY(a_change_among_1000_keys_costs_one_query),
	    STORY(a_tree_grows_and_shrinks),
	    STORY(an_answer_that_is_too_long_is_given_up),
	    STORY(large_values_are_not_asked_for),
	    STORY(a_sample_finds_large_values),
	    STORY(the_answer_must_fit_the_allowance),
	    STORY(an_answer_is_given_up_at_the_allowance),
	    STORY(a_sample_is_given_up_at_the_allowance),
	    STORY(a_large_value_is_forgotten),
	    STORY(a_tree_is_sampled_before_each_new_try),
	    STORY(a_recreated_key_is_noticed),
	    STORY(a_garbled_name_is_unreadable),
	    STORY(a_revoked_token_gets_no_value),
	    STORY(a_denied_change_brings_no_value),
	    STORY(a_denied_new_key_brings_no_value),
	    STORY(a_quiet_tree_shows_lost_rights_by_its_names),
	};

	if (consul_server_program() == NULL) {
		print_message("SKIP: no consul here\n");
		return 77;
	}
	return cmocka_run_group_tests(tests, start_server, stop_server);
}
