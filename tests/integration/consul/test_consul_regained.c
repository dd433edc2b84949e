/* test_consul_regained.c: a watch of a real Consul whose token loses a right
 * and regains it. A relay changes the rights between two requests of a round.
 * No change may be lost, and none may look like a delete or a restore. */
#include "store/consul/watch/consul_watch.h"
#include "tests/lib/http_relay.h"
#include "tests/lib/integration/test_consul_world.h"
#include "tests/lib/integration/test_known.h"

#define ALL "key_prefix \"t/\" { policy = \"read\" } "
#define PART ALL "key_prefix \"t/shut/\" { policy = \"deny\" }"

/* What the requests of a round contain. */
#define WAIT "&wait="
#define CHECK_KEYS "/v1/txn"
#define ANY "/v1/"

/* The token gets `rules` just before the server sees such a request. */
struct turn {
	const char *request;
	const char *rules;
};

struct story {
	struct world w;
	struct http_relay relay;
	struct store *st;
	struct store_watch *watch;
	uint64_t index; /* at which the watch began */
	const struct turn *turns;
};

static void before(void *ctx, const char *request)
{
	struct story *x = ctx;

	if (x->turns != NULL && x->turns->request != NULL &&
	    strstr(request, x->turns->request) != NULL) {
		consul_server_allow(x->w.server, x->turns->rules);
		x->turns++;
	}
}

static void put(struct story *x, const char *key, const char *value)
{
	char path[256];

	(void)snprintf(path, sizeof path, "/v1/kv/t%s", key);
	assert_int_equal(
	    consul_server_call(x->w.server, "PUT", path, value, NULL), 200);
}

static int start_server(void **state)
{
	static struct story x;

	(void)signal(SIGPIPE, SIG_IGN);
	world_open(&x.w, &(struct consul_options){.acl = true});
	(void)setenv("KVTEST_PART", consul_server_token(x.w.server, ALL), 1);
	http_relay_open(&x.relay, &x.w.e.loop.uv,
			consul_server_port(x.w.server));
	x.relay.before = before;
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

	x->turns = NULL;
	consul_server_allow(x->w.server, ALL);
	assert_int_equal(consul_server_call(x->w.server, "DELETE",
					    "/v1/kv/t/?recurse", NULL, NULL),
			 200);
	put(x, "/open", "old");
	(void)snprintf(uri, sizeof uri,
		       "consul://127.0.0.1:%d/t?token=env:KVTEST_PART",
		       x->relay.port);
	CHECK(store_open(&x->w.e.registry, x->w.e.loop.sched, uri, 0, &x->st,
			 &err) == KV_OK);
	/* Otherwise the first watch asks this with a transaction. */
	consul_of(x->st)->ops_asked = true;
	return 0;
}

static int tear_down(void **state)
{
	struct story *x = *state;

	store_watch_close(x->watch);
	ew_shut(&x->w.e, x->st);
	return 0;
}

static void begin_watch(struct story *x)
{
	x->watch = ew_watch_now(&x->w.e, x->st, "", 0, &x->index);
}

/* Skips progress reports. NULL: the watch has ended with *err. */
static struct store_batch *next_changes(struct story *x, uint64_t want,
					struct kv_err *err)
{
	uint64_t began_ms = sched_now(x->w.e.loop.sched);
	struct store_batch *b;

	while ((b = ew_next(&x->w.e, x->watch, want, err)) != NULL &&
	       b->n == 0) {
		assert_int_equal(b->inferred_deletes, 0);
		store_batch_free(b);
		assert_true(sched_now(x->w.e.loop.sched) - began_ms <
			    (uint64_t)4 * HTTP_WAIT_LONG_MS);
	}
	return b;
}

/* `value` NULL: the key is reported as unreadable. */
static void expect_put(struct story *x, uint64_t want, const char *key,
		       const char *value)
{
	struct kv_err err;
	struct store_batch *b = next_changes(x, want, &err);

	CHECK_STATUS(err, KV_OK);
	assert_int_equal(b->n, 1);
	assert_int_equal(b->changes[0].action, STORE_SET);
	assert_true(slice_eq(b->changes[0].key, slice_str(key)));
	assert_int_equal(b->changes[0].unreadable, value == NULL);
	assert_true(value == NULL ||
		    slice_eq(b->changes[0].value, slice_str(value)));
	store_batch_free(b);
}

/* The watch asks for a comparison, and claims no restore. */
static void expect_doubt(struct story *x, uint64_t want)
{
	struct kv_err err;

	assert_null(next_changes(x, want, &err));
	CHECK_STATUS(err, KV_HISTORY_LOST);
	assert_false(kv_err_has(&err, KV_TAG_WENT_BACK));
}

static void only_the_check_lacks_the_right(void **state)
{
	static const struct turn turns[] = {
	    {CHECK_KEYS, PART}, {"GET ", ALL}, {0}};
	struct story *x = *state;

	put(x, "/shut/1", "old");
	begin_watch(x);
	put(x, "/shut/1", "new");
	x->turns = turns;
	expect_put(x, 0, "/shut/1", "new");
}

static void only_the_list_lacks_the_right(void **state)
{
	static const struct turn turns[] = {
	    {WAIT, PART}, {CHECK_KEYS, ALL}, {0}};
	struct story *x = *state;

	put(x, "/shut/1", "old");
	begin_watch(x);
	put(x, "/shut/1", "new");
	x->turns = turns;
	expect_put(x, 0, "/shut/1", "new");
}

/* A round that does not wait is never repeated, so repeats come to an end. */
static void the_check_of_a_forced_round_lacks_it(void **state)
{
	static const struct turn turns[] = {{CHECK_KEYS, PART}, {0}};
	struct story *x = *state;

	begin_watch(x);
	put(x, "/shut/1", "new");
	x->turns = turns;
	expect_put(x, x->index + 1, "/shut/1", NULL);
	consul_server_allow(x->w.server, ALL);
	expect_doubt(x, 0);
}

static void the_list_of_a_forced_round_lacks_it(void **state)
{
	static const struct turn turns[] = {
	    {ANY, PART}, {CHECK_KEYS, ALL}, {0}};
	struct story *x = *state;

	put(x, "/shut/1", "old");
	begin_watch(x);
	put(x, "/shut/1", "new");
	x->turns = turns;
	expect_doubt(x, x->index + 1);
}

/* The watch of a first copy has a list of known keys that is not complete. */
static void it_is_granted_before_the_first_round(void **state)
{
	static const char *const no_keys[] = {NULL};
	struct story *x = *state;
	struct knower k = {.keys = no_keys};
	struct kv_err err;

	put(x, "/shut/1", "old");
	consul_server_allow(x->w.server, PART);
	x->watch = knower_watch(x->st, 0, &k);
	store_batch_free(ew_next(&x->w.e, x->watch, 0, &err));
	CHECK_STATUS(err, KV_OK);
	consul_server_allow(x->w.server, ALL);
	put(x, "/open", "new");
	expect_doubt(x, 0);
}

/* The waits for a long list are usually abandoned before it is sent. */
static void a_large_quiet_tree_shows_a_key_that_was_created_hidden(void **state)
{
	static const struct turn turns[] = {{WAIT, PART}, {WAIT, ALL}, {0}};
	struct story *x = *state;
	struct consul *c = consul_of(x->st);
	uint64_t noise = 1;

	for (unsigned i = 0; i < WATCH_LIST_BYTES / 48; i++) {
		char name[130] = "/";

		for (size_t k = 1; k < sizeof name - 1; k++) {
			noise = noise * 6364136223846793005U + 1;
			name[k] = (char)('a' + (noise >> 33) % 26);
		}
		put(x, name, "old");
	}
	c->quiet_ms = 500;
	/* A client that has just started keeps its waits short. */
	c->http->opened_ms -= (uint64_t)2 * HTTP_WAIT_LONG_MS;
	begin_watch(x);
	put(x, "/shut/1", "new");
	x->turns = turns;
	expect_doubt(x, 0);
}

#define STORY(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    STORY(only_the_check_lacks_the_right),
	    STORY(only_the_list_lacks_the_right),
	    STORY(the_check_of_a_forced_round_lacks_it),
	    STORY(the_list_of_a_forced_round_lacks_it),
	    STORY(it_is_granted_before_the_first_round),
	    STORY(a_large_quiet_tree_shows_a_key_that_was_created_hidden),
	};

	if (consul_server_program() == NULL) {
		print_message("SKIP: no consul here\n");
		return 77;
	}
	return cmocka_run_group_tests(tests, start_server, stop_server);
}
