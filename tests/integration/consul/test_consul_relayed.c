/* test_consul_relayed.c: a Consul that is newer than the real one behind it, or
 * stands behind a proxy, as a relay plays it; or that is far away. One server
 * for all, a prefix for each test. */
#include "store/consul/client/consul_impl.h"
#include "store/consul/consul.h"
#include "store/consul/write/consul_write.h"
#include "store/internal/confirm.h"
#include "tests/fixtures/consul_server.h"
#include "tests/fixtures/tcp_proxy.h"
#include "tests/lib/http_relay.h"
#include "tests/lib/integration/test_etcd_world.h"

static struct consul_server *server;

struct world {
	struct ew e;
	struct http_relay relay;
	struct store *st;
	const char *answer; /* of answer_with() */
	unsigned refused;
	unsigned placed;	/* operations that named the namespace */
	unsigned waits, checks; /* blocking queries, and reads of the index */
};

static int group_set_up(void **state)
{
	(void)state;
	(void)signal(SIGPIPE, SIG_IGN);
	server = consul_server_start(&(struct consul_options){0});
	return 0;
}

static int group_tear_down(void **state)
{
	(void)state;
	consul_server_free(server);
	return 0;
}

static void world_open(struct world *w)
{
	memset(w, 0, sizeof *w);
	test_loop_open(&w->e.loop);
	CHECK(store_register(&w->e.registry, &store_consul_ops, NULL) == KV_OK);
	http_relay_open(&w->relay, &w->e.loop.uv, consul_server_port(server));
	w->relay.ctx = w;
}

/* `path`: what follows host and port. */
static void world_store(struct world *w, const char *path)
{
	struct kv_err err = {0};
	char uri[256];

	(void)snprintf(uri, sizeof uri, "consul://127.0.0.1:%d%s",
		       w->relay.port, path);
	if (store_open(&w->e.registry, w->e.loop.sched, uri, 0, &w->st, &err) !=
	    KV_OK) {
		fail_msg("%s: %s", uri, err.text);
	}
}

static void world_close(struct world *w)
{
	http_relay_close(&w->relay);
	ew_shut(&w->e, w->st);
	ew_close(&w->e);
}

/* ---- names --------------------------------------------------------------- */

/* The next character of a path, and behind it; '\0' at its end. */
static char decoded(const char **at)
{
	char c = **at;
	char hex[3] = "";

	if (c == '\0' || c == ' ' || c == '?') {
		return '\0';
	}
	(*at)++;
	if (c == '%') {
		memcpy(hex, *at, 2);
		*at += 2;
		c = (char)strtoul(hex, NULL, 16);
	}
	return c;
}

/* Consul 1.21.5 takes these in the path of a key, and no others. */
static const char *as_1_21_5(void *ctx, const char *request)
{
	static const char good[] = "abcdefghijklmnopqrstuvwxyz"
				   "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
				   "0123456789,_./-?&=";
	struct world *w = ctx;
	const char *at = strchr(request, ' ') + 1;
	char c;

	if (strncmp(at, "/v1/kv/", 7) != 0) {
		return NULL;
	}
	for (at += 7; (c = decoded(&at)) != '\0';) {
		if (strchr(good, c) == NULL) {
			w->refused++;
			return "500 Internal Server Error\n"
			       "invalid key name, keys should respect the "
			       "\"^[a-zA-Z0-9,_./\\\\-?&=]+$\" format";
		}
	}
	return NULL;
}

/* Pulls until that key's delete was told. */
static void await_delete(struct world *w, struct store_watch *watch,
			 const char *key)
{
	bool gone = false;

	while (!gone) {
		struct kv_err err;
		struct store_batch *b = ew_next(&w->e, watch, 0, &err);

		CHECK_STATUS(err, KV_OK);
		for (size_t i = 0; i < b->n; i++) {
			const struct store_change *c = &b->changes[i];

			gone |= c->action == STORE_DELETE &&
				slice_eq(c->key, slice_str(key));
		}
		store_batch_free(b);
	}
}

/* More keys than are looked at one by one, some with names that such a server
 * does not take, below a prefix that it takes and one that it does not. */
static void names_that_are_refused_in_paths(void **state)
{
	static const char *const paths[] = {"/plain", "/odd:all%20of%20it"};

	(void)state;
	for (size_t i = 0; i < KV_COUNT(paths); i++) {
		struct store_watch *watch;
		struct store_scan scan = {0};
		struct world w;
		uint64_t index;

		world_open(&w);
		w.relay.instead = as_1_21_5;
		world_store(&w, paths[i]);
		ew_fill(&w.e, w.st, "/a:b", 300, 1);
		CHECK_STATUS(ew_put(&w.e, w.st, "/svc:web", slice_str("1")),
			     KV_OK);
		ew_scan(&w.e, w.st, &scan);
		CHECK_STATUS(scan.err, KV_OK);
		assert_int_equal(scan.page->n, 301);
		store_page_free(scan.page);
		watch = ew_watch_now(&w.e, w.st, "", 0, &index);
		CHECK_STATUS(ew_delete(&w.e, w.st, "/svc:web"), KV_OK);
		await_delete(&w, watch, "/svc:web");
		CHECK_STATUS(ew_delete(&w.e, w.st, "/a:b/k000007"), KV_OK);
		await_delete(&w, watch, "/a:b/k000007");
		/* After the first refusal, and those that were on their way. */
		assert_in_range(w.refused, 1, 32);
		store_watch_close(watch);
		world_close(&w);
	}
}

/* One that only a path can carry is refused for what it is. */
static void a_large_value_under_a_refused_name(void **state)
{
	static uint8_t large[400000];
	struct kv_err err;
	struct world w;

	(void)state;
	world_open(&w);
	w.relay.instead = as_1_21_5;
	world_store(&w, "/large");
	err = ew_put(&w.e, w.st, "/svc:web", slice_of(large, sizeof large));
	CHECK_STATUS(err, KV_TOO_LARGE);
	CHECK_TEXT(err, "URL");
	CHECK_STATUS(
	    ew_put(&w.e, w.st, "/svc-web", slice_of(large, sizeof large)),
	    KV_OK);
	world_close(&w);
}

/* ---- a proxy ------------------------------------------------------------- */

/* "ann:open sesame" */
#define LOGIN "Authorization: Basic YW5uOm9wZW4gc2VzYW1l\r\n"

static struct kv_err try(struct world *w, const char *uri)
{
	struct kv_err err;

	world_store(w, uri);
	err = ew_put(&w->e, w->st, "/a", slice_str("1"));
	ew_shut(&w->e, w->st);
	return err;
}

static void a_proxy_with_a_login_and_a_path(void **state)
{
	struct store_watch *watch;
	struct kv_err err;
	struct world w;
	uint64_t index;

	(void)state;
	(void)setenv("KVTEST_PASSWORD", "open sesame", 1);
	(void)setenv("KVTEST_WRONG", "open barley", 1);
	world_open(&w);
	w.relay.base = "/tools/consul";
	w.relay.login = LOGIN;
	err = try(&w, "/proxy?user=ann&password=env:KVTEST_PASSWORD");
	CHECK_STATUS(err, KV_BROKEN);
	CHECK_TEXT(err, "404");
	CHECK_TEXT(err, "(404 of a proxy)");
	CHECK(strstr(err.text, "Go away") == NULL);
	err = try(&w, "/proxy?base_path=/tools/consul");
	CHECK_STATUS(err, KV_DENIED);
	CHECK_TEXT(err, "(401 of a proxy)");
	err = try(&w, "/proxy?base_path=/tools/consul&user=ann&"
		      "password=env:KVTEST_WRONG");
	CHECK_STATUS(err, KV_DENIED);
	world_store(&w, "/proxy?base_path=/tools/consul&user=ann&"
			"password=env:KVTEST_PASSWORD");
	watch = ew_watch_now(&w.e, w.st, "", 0, &index);
	CHECK_STATUS(ew_put(&w.e, w.st, "/a", slice_str("1")), KV_OK);
	CHECK_STATUS(ew_delete(&w.e, w.st, "/a"), KV_OK);
	CHECK_STATUS(ew_put(&w.e, w.st, "/b", slice_str("1")), KV_OK);
	store_batch_free(ew_next(&w.e, watch, 0, &err));
	CHECK_STATUS(err, KV_OK);
	store_watch_close(watch);
	world_close(&w);
}

/* A page that looks like success is no empty tree, and no list. */
static const char *as_maintenance(void *ctx, const char *request)
{
	(void)ctx;
	(void)request;
	return "200 OK\n<!doctype html><title>Back soon</title>";
}

static void a_page_is_no_answer(void **state)
{
	struct store_scan scan = {0};
	struct kv_err err;
	struct world w;

	(void)state;
	world_open(&w);
	world_store(&w, "/page");
	CHECK_STATUS(ew_put(&w.e, w.st, "/a", slice_str("1")), KV_OK);
	w.relay.instead = as_maintenance;
	ew_scan(&w.e, w.st, &scan);
	CHECK_STATUS(scan.err, KV_BROKEN);
	CHECK_TEXT(scan.err, "(Back soon)");
	err = ew_put(&w.e, w.st, "/a", slice_str("2"));
	CHECK_STATUS(err, KV_UNKNOWN_OUTCOME);
	err = ew_watch_err(&w.e, w.st, "", 5);
	CHECK_STATUS(err, KV_BROKEN);
	world_close(&w);
}

/* ---- namespaces and partitions ------------------------------------------- */

static unsigned count_of(const char *text, const char *what)
{
	unsigned n = 0;

	for (; (text = strstr(text, what)) != NULL; text++) {
		n++;
	}
	return n;
}

/* Enterprise takes the place from the URL, but for a transaction from each
 * operation. What the real server would refuse is blanked out. */
static void as_enterprise(void *ctx, const char *request)
{
	struct world *w = ctx;
	char *place = strstr(request, "&ns=team&partition=east");
	unsigned ops = count_of(request, "\"Verb\":");

	assert_non_null(place);
	memset(place + 1, 'x', strlen("ns=team&partition"));
	assert_int_equal(count_of(request, "\"Namespace\":\"team\""), ops);
	assert_int_equal(count_of(request, "\"Partition\":\"east\""), ops);
	while ((place = strstr(place, "\"Partition\":")) != NULL) {
		memset(place, ' ', strlen("\"Partition\":\"east\","));
	}
	w->placed += ops;
}

static void lock_cb(struct store_lock_req *req)
{
	*(bool *)req->data = true;
}

static struct kv_err lock_call(struct world *w, struct store_lock_req *req,
			       int (*call)(struct store *st,
					   struct store_lock_req *req))
{
	bool done = false;

	req->key = slice_str("/lock");
	req->cb = lock_cb;
	req->data = &done;
	assert_int_equal(call(w->st, req), KV_OK);
	test_loop_until(&w->e.loop, &done);
	req->data = NULL;
	return req->err;
}

/* Lists, reads, writes, a large value, a watch, a session, a lock, a fence. */
static void use_every_call(struct world *w)
{
	static char large[400000];
	struct store_lock_req lock = {0};
	struct store_write fenced = {.lock_key = slice_str("/lock")};
	struct store_scan scan = {0};
	struct store_watch *watch;
	struct arena a = {0};
	uint64_t index;

	memset(large, 'v', sizeof large);
	ew_fill(&w->e, w->st, "/many", 300, 1);
	ew_scan(&w->e, w->st, &scan);
	CHECK_STATUS(scan.err, KV_OK);
	assert_int_equal(scan.page->n, 300);
	store_page_free(scan.page);
	watch = ew_watch_now(&w->e, w->st, "", 0, &index);
	CHECK_STATUS(
	    ew_put(&w->e, w->st, "/large", slice_of(large, sizeof large)),
	    KV_OK);
	CHECK_STATUS(ew_delete(&w->e, w->st, "/many/k000007"), KV_OK);
	await_delete(w, watch, "/many/k000007");
	store_watch_close(watch);
	CHECK_STATUS(lock_call(w, &lock, store_lock), KV_OK);
	fenced.lock_token = lock.token;
	ew_write(&w->e, w->st, &fenced, ew_ops(&a, "/fenced", 0, 1, 1), 1);
	CHECK_STATUS(fenced.err, KV_OK);
	CHECK_STATUS(lock_call(w, &lock, store_unlock), KV_OK);
	arena_free(&a);
}

static void every_call_names_the_namespace(void **state)
{
	struct store_write full = {0};
	const struct store_caps *caps;
	struct arena a = {0};
	struct world w;

	(void)state;
	world_open(&w);
	w.relay.before = as_enterprise;
	world_store(&w, "/placed?namespace=team&partition=east");
	use_every_call(&w);
	assert_true(w.placed > 300);
	/* The names do not make the largest write too large. */
	caps = store_capabilities(w.st);
	ew_write(&w.e, w.st, &full,
		 ew_ops(&a, "/full", 0, caps->max_ops,
			caps->max_bytes / caps->max_ops - 32),
		 caps->max_ops);
	CHECK_STATUS(full.err, KV_OK);
	arena_free(&a);
	world_close(&w);
}

/* The real server ignores both in a transaction, and `partition` everywhere. */
static void only_enterprise_has_namespaces(void **state)
{
	static const char *const paths[] = {"/misplaced?namespace=team",
					    "/misplaced?partition=east"};
	static uint8_t large[400000];

	(void)state;
	for (size_t i = 0; i < KV_COUNT(paths); i++) {
		struct store_lock_req lock = {0};
		struct store_scan scan = {0};
		struct kv_err errs[6];
		struct world w;

		world_open(&w);
		world_store(&w, paths[i]);
		errs[0] = ew_put(&w.e, w.st, "/a", slice_str("1"));
		errs[1] =
		    ew_put(&w.e, w.st, "/b", slice_of(large, sizeof large));
		errs[2] = ew_get(&w.e, w.st, "/a");
		errs[3] = ew_delete(&w.e, w.st, "/a");
		errs[4] = lock_call(&w, &lock, store_lock);
		ew_scan(&w.e, w.st, &scan);
		errs[5] = scan.err;
		for (size_t k = 0; k < KV_COUNT(errs); k++) {
			CHECK_STATUS(errs[k], KV_BAD_ARGUMENT);
			CHECK_TEXT(errs[k], "is not Consul Enterprise");
		}
		world_close(&w);
	}
	assert_int_equal(consul_server_call(server, "GET",
					    "/v1/kv/misplaced?keys", NULL,
					    NULL),
			 404);
}

/* ---- sessions ------------------------------------------------------------ */

static const char *as_unregistered(void *ctx KV_UNUSED, const char *request)
{
	if (strstr(request, "/v1/session/create") == NULL) {
		return NULL;
	}
	return "500 Internal Server Error\nMissing node registration";
}

static const char *as_unregistered_without_catalog(void *ctx,
						   const char *request)
{
	if (strstr(request, "/v1/catalog/") != NULL) {
		return "403 Forbidden\nnot through this proxy";
	}
	return as_unregistered(ctx, request);
}

static void note_lease_answer(struct store_lease_req *req)
{
	*(bool *)req->data = true;
}

static void a_missing_node_is_final_only_in_another_datacenter(void **state)
{
	static const struct {
		const char *path;
		const char *(*instead)(void *ctx, const char *request);
		int status;
		const char *text;
	} cases[] = {
	    {"/node", as_unregistered, KV_NOT_REACHABLE, "Missing node"},
	    {"/node?dc=dc1", as_unregistered, KV_NOT_REACHABLE, "Missing node"},
	    {"/node?dc=dc2", as_unregistered, KV_BAD_ARGUMENT,
	     "datacenter dc2"},
	    {"/node?dc=dc2", as_unregistered_without_catalog, KV_NOT_REACHABLE,
	     "Missing node"},
	};

	(void)state;
	for (size_t i = 0; i < KV_COUNT(cases); i++) {
		bool answered = false;
		struct store_lease_req req = {.cb = note_lease_answer,
					      .data = &answered};
		struct world w;

		world_open(&w);
		w.relay.instead = cases[i].instead;
		world_store(&w, cases[i].path);
		CHECK(store_lease(w.st, &req) == KV_OK);
		test_loop_until(&w.e.loop, &answered);
		CHECK_STATUS(req.err, cases[i].status);
		CHECK_TEXT(req.err, cases[i].text);
		world_close(&w);
	}
}

/* ---- servers that cannot serve ------------------------------------------- */

static const char *answer_with(void *ctx, const char *request KV_UNUSED)
{
	const struct world *w = ctx;

	return w->answer;
}

/* Lists the relay, and then the server itself. */
static void open_two_servers(struct world *w, const char *options)
{
	char rest[128];

	world_open(w);
	(void)snprintf(rest, sizeof rest, ",127.0.0.1:%d/two%s",
		       consul_server_port(server), options);
	world_store(w, rest);
	w->relay.instead = answer_with;
}

static void only_an_unavailable_server_is_left(void **state)
{
	static const struct {
		const char *options;
		const char *answer;
		bool is_left;
	} cases[] = {
	    {"", "500 E\nNo cluster leader", true},
	    {"", "500 E\nrpc error making call: EOF", true},
	    {"", "504 E\n<html>", true},
	    {"", "500 E\nrpc error making call: ACL not found", false},
	    {"", "500 E\ninvalid session", false},
	    {"?timeout_ms=2s", "503 E\nrate limit exceeded", false},
	    {"?dc=dc1", "500 E\nNo cluster leader", true},
	    {"?dc=dc1", "500 E\nNo known Consul servers", true},
	    {"?dc=dc1", "502 E\n<html>", true},
	    {"?dc=dc1", "500 E\nNo path to datacenter", false},
	    {"?dc=dc1", "500 E\nrpc error making call: No cluster leader",
	     false},
	};

	(void)state;
	for (size_t i = 0; i < KV_COUNT(cases); i++) {
		struct kv_err err;
		struct world w;

		open_two_servers(&w, cases[i].options);
		w.answer = cases[i].answer;
		err = ew_get(&w.e, w.st, "/none");
		if ((err.status == KV_KEY_NOT_FOUND) != cases[i].is_left) {
			fail_msg("%s: %s", w.answer, err.text);
		}
		world_close(&w);
	}
}

static const char *answer_puts_with(void *ctx, const char *request)
{
	const struct world *w = ctx;
	bool is_put = strstr(request, "\"Verb\":\"set\"") != NULL ||
		      strstr(request, "PUT /v1/kv/") != NULL;

	return is_put ? w->answer : NULL;
}

static void a_write_is_not_repeated_at_the_next_server(void **state)
{
	struct world w;

	(void)state;
	open_two_servers(&w, "");
	w.relay.instead = answer_puts_with;
	w.answer = "502 Bad Gateway\n<html>";
	CHECK_STATUS(ew_put(&w.e, w.st, "/k", slice_str("1")),
		     KV_UNKNOWN_OUTCOME);
	CHECK_STATUS(ew_get(&w.e, w.st, "/k"), KV_KEY_NOT_FOUND);
	CHECK_STATUS(ew_put(&w.e, w.st, "/k", slice_str("1")), KV_OK);
	world_close(&w);
}

/* ---- the index of a write ------------------------------------------------ */

/* A route would take an old index for a rollback of its target. */
static void a_delete_beside_an_unchanged_key_has_a_new_index(void **state)
{
	static const enum store_guard guards[] = {STORE_GUARD_VERSION,
						  STORE_GUARD_NONE};
	struct arena a = {0};
	struct world w;

	(void)state;
	world_open(&w);
	world_store(&w, "/unchanged");
	for (size_t i = 0; i < KV_COUNT(guards); i++) {
		struct store_op *ops = ew_ops(&a, "", 2 * i, 2, 1);
		struct store_write first = {0}, second = {0};

		ew_write(&w.e, w.st, &first, ops, 2);
		CHECK_STATUS(first.err, KV_OK);
		for (size_t k = 0; k < 2; k++) {
			ops[k].guard = guards[i];
			ops[k].expect = ops[k].version;
		}
		ops[1].kind = STORE_OP_DELETE;
		ew_write(&w.e, w.st, &second, ops, 2);
		CHECK_STATUS(second.err, KV_OK);
		assert_int_equal(ops[0].version.a, first.origin.index);
		assert_true(ops[1].index > first.origin.index);
		assert_int_equal(second.origin.index, ops[1].index);
	}
	arena_free(&a);
	world_close(&w);
}

/* ---- writes that make the leader step down ------------------------------- */

#define VERIFIER_FAILED \
	"500 E\nraft apply failed: failed updating verifier state"
#define LEADERSHIP_LOST \
	"500 E\nraft apply failed: leadership lost while committing log"

enum { ONE_ENTRY = 400000, TWO_ENTRIES = 512 * 1024 };

/* `answer` NULL: the real server answers. */
static struct kv_err put_answered(struct world *w, size_t n, const char *answer)
{
	static uint8_t value[TWO_ENTRIES];

	w->relay.instead = answer_puts_with;
	w->answer = answer;
	return ew_put(&w->e, w->st, "/k", slice_of(value, n));
}

static void age_elections(struct world *w, uint64_t ms)
{
	const struct slice_map *all = &consul_of(w->st)->http->elections;

	for (size_t i = 0; i < all->n; i++) {
		struct consul_election *e = all->items[i]->value;

		e->at_ms -= ms;
	}
}

static void a_harmful_value_is_withheld_for_a_while(void **state)
{
	struct store *first;
	struct world w;

	(void)state;
	world_open(&w);
	world_store(&w, "/harmful");
	CHECK_STATUS(put_answered(&w, TWO_ENTRIES, VERIFIER_FAILED),
		     KV_TOO_LARGE);
	first = w.st;
	world_store(&w, "/harmful-too");
	ew_shut(&w.e, first);
	age_elections(&w, CONSUL_WITHHOLD_MS / 2);
	CHECK_STATUS(put_answered(&w, TWO_ENTRIES, NULL), KV_TOO_LARGE);
	age_elections(&w, CONSUL_WITHHOLD_MS / 2);
	CHECK_STATUS(put_answered(&w, TWO_ENTRIES, NULL), KV_OK);
	world_close(&w);
}

static void a_write_that_is_not_split_is_not_blamed(void **state)
{
	struct world w;

	(void)state;
	world_open(&w);
	world_store(&w, "/bystander");
	CHECK_STATUS(put_answered(&w, ONE_ENTRY, VERIFIER_FAILED),
		     KV_UNKNOWN_OUTCOME);
	CHECK_STATUS(put_answered(&w, ONE_ENTRY, NULL), KV_OK);
	world_close(&w);
}

static void a_value_is_blamed_for_its_second_election(void **state)
{
	struct world w;

	(void)state;
	world_open(&w);
	world_store(&w, "/elections");
	for (int i = 0; i < 2; i++) {
		CHECK_STATUS(put_answered(&w, TWO_ENTRIES, LEADERSHIP_LOST),
			     KV_UNKNOWN_OUTCOME);
	}
	CHECK_STATUS(put_answered(&w, TWO_ENTRIES, NULL), KV_TOO_LARGE);
	world_close(&w);
}

/* ---- size limits --------------------------------------------------------- */

/* Returns max_bytes after four simultaneous writes of 300 KB were refused. */
static size_t limit_after(const char *answer)
{
	struct store_write writes[4];
	bool done[KV_COUNT(writes)] = {0};
	struct arena a = {0};
	struct world w;
	size_t limit;

	world_open(&w);
	w.relay.instead = answer_puts_with;
	w.answer = answer;
	world_store(&w, "/sizes");
	for (size_t i = 0; i < KV_COUNT(writes); i++) {
		writes[i] =
		    (struct store_write){.ops = ew_ops(&a, "/d", 0, 3, 100000),
					 .n_ops = 3,
					 .cb = ew_write_cb,
					 .data = &done[i]};
		CHECK(store_write(w.st, &writes[i]) == KV_OK);
	}
	for (size_t i = 0; i < KV_COUNT(writes); i++) {
		test_loop_until(&w.e.loop, &done[i]);
		CHECK_STATUS(writes[i].err, KV_TOO_LARGE);
	}
	limit = store_capabilities(w.st)->max_bytes;
	arena_free(&a);
	world_close(&w);
	return limit;
}

static void a_limit_follows_from_what_was_sent(void **state)
{
	(void)state;
	assert_in_range(limit_after("413 E\n<html>"), 150000, 151000);
	assert_true(limit_after("413 E\nValue for key \"k\" is too large") >
		    300000);
}

/* ---- rate limits --------------------------------------------------------- */

#define LEADER_LIMIT                                                           \
	"503 Service Unavailable\nrate limit exceeded for operation that can " \
	"only be performed by the leader, try again later"

/* Refuses the first two requests of each kind (list, transaction, session,
 * ...), and nothing else. */
static const char *as_request_limits(void *ctx, const char *request)
{
	static const char *const kinds[] = {"\"Verb\":\"set\"",
					    "\"Verb\":\"lock\"",
					    "\"Verb\":\"delete\"",
					    "?keys",
					    "&wait=",
					    "PUT /v1/kv/",
					    "/v1/session/create"};
	static unsigned seen[KV_COUNT(kinds)];
	struct world *w = ctx;

	for (size_t i = 0; i < KV_COUNT(kinds); i++) {
		if (strstr(request, kinds[i]) != NULL && seen[i]++ < 2) {
			return w->refused++ % 2 == 0 ? "429 Too Many Requests"
						     : LEADER_LIMIT;
		}
	}
	return NULL;
}

static void a_refused_call_is_repeated(void **state)
{
	const struct http_client *http;
	struct world w;

	(void)state;
	world_open(&w);
	w.relay.instead = as_request_limits;
	world_store(&w, "/limited");
	use_every_call(&w);
	assert_int_equal(w.refused, 14);
	/* Full speed returns. */
	http = consul_of(w.st)->http;
	assert_true(http->paces[1].gap_us > 0);
	for (int i = 0; http->paces[0].gap_us + http->paces[1].gap_us > 0;
	     i++) {
		assert_true(i < 150);
		CHECK_STATUS(ew_put(&w.e, w.st, "/a", slice_str("1")), KV_OK);
		CHECK_STATUS(ew_get(&w.e, w.st, "/a"), KV_OK);
	}
	world_close(&w);
}

static const char *as_no_writes(void *ctx, const char *request)
{
	struct world *w = ctx;

	if (strstr(request, "\"Verb\":\"set\"") == NULL) {
		return NULL;
	}
	w->refused++;
	return LEADER_LIMIT;
}

/* The caller hears of it, and knows that nothing was written. */
static void a_limit_that_lets_nothing_through(void **state)
{
	struct kv_err err;
	struct world w;

	(void)state;
	world_open(&w);
	w.relay.instead = as_no_writes;
	world_store(&w, "/shut?timeout_ms=3s");
	err = ew_put(&w.e, w.st, "/a", slice_str("1"));
	CHECK_STATUS(err, KV_NOT_REACHABLE);
	CHECK_TEXT(err, "request_limits");
	assert_in_range(w.refused, 2, 30);
	assert_int_equal(consul_of(w.st)->http->paces[0].gap_us, 0);
	CHECK_STATUS(ew_get(&w.e, w.st, "/a"), KV_KEY_NOT_FOUND);
	world_close(&w);
}

/* A real rpc_rate at a distant server, and many writes at once. */
static void all_arrives_behind_rpc_rate(void **state)
{
	enum { WRITES = 30, OPS = 64 };
	struct consul_server *limited =
	    consul_server_start(&(struct consul_options){
		.limits = "rpc_rate = 30 rpc_max_burst = 6"});
	struct store_write writes[WRITES];
	struct store_scan scan = {.limit = WRITES * OPS};
	bool done[WRITES] = {0};
	struct tcp_proxy line;
	struct arena a = {0};
	struct world w;

	(void)state;
	tcp_proxy_start(&line, consul_server_port(limited));
	tcp_proxy_shape(&line, 100, 0);
	world_open(&w);
	w.relay.port = line.port;
	world_store(&w, "/rate");
	for (size_t i = 0; i < WRITES; i++) {
		writes[i] =
		    (struct store_write){.ops = ew_ops(&a, "", i * OPS, OPS, 1),
					 .n_ops = OPS,
					 .cb = ew_write_cb,
					 .data = &done[i]};
		assert_int_equal(store_write(w.st, &writes[i]), KV_OK);
	}
	for (size_t i = 0; i < WRITES; i++) {
		test_loop_until(&w.e.loop, &done[i]);
		CHECK_STATUS(writes[i].err, KV_OK);
	}
	ew_scan(&w.e, w.st, &scan);
	CHECK_STATUS(scan.err, KV_OK);
	assert_int_equal(scan.page->n, WRITES * OPS);
	store_page_free(scan.page);
	arena_free(&a);
	world_close(&w);
	tcp_proxy_end(&line);
	consul_server_free(limited);
}

/* ---- a long line --------------------------------------------------------- */

/* A page costs one trip of the line: all that it needs is asked for before
 * anything is answered. */
static void a_page_is_asked_for_at_once(void **state)
{
	enum { PAGE = 1280 };
	struct store_scan first = {.limit = PAGE};
	struct store_scan next = {.limit = PAGE};
	struct tcp_proxy line;
	struct world w;
	uint64_t up;
	bool done = false;

	(void)state;
	tcp_proxy_start(&line, consul_server_port(server));
	world_open(&w);
	w.relay.port = line.port;
	world_store(&w, "/page-by-page");
	ew_fill(&w.e, w.st, "", 2 * PAGE, 1);
	ew_scan(&w.e, w.st, &first);
	CHECK_STATUS(first.err, KV_OK);
	assert_int_equal(first.page->n, PAGE);
	assert_true(first.page->more);
	tcp_proxy_mute(&line);
	up = line.count->up;
	next.after = first.page->pairs[PAGE - 1].key;
	next.cb = ew_scan_cb;
	next.data = &done;
	assert_int_equal(store_scan(w.st, &next), KV_OK);
	/* Each key is named in its question. */
	while (line.count->up - up < PAGE * sizeof "/page-by-page/k000000") {
		assert_false(done);
		ew_run_ms(&w.e, 5);
	}
	store_cancel(&next.req);
	test_loop_until(&w.e.loop, &done);
	CHECK_STATUS(next.err, KV_CANCELED);
	store_page_free(first.page);
	world_close(&w);
	tcp_proxy_end(&line);
}

/* ---- enable_key_list_policy ---------------------------------------------- */

/* Such a server refuses the list of "wide" to a token that has "wide/". */
static const char *with_list_policy(void *ctx, const char *request)
{
	struct world *w = ctx;

	if (strstr(request, " /v1/kv/wide?keys") == NULL) {
		return NULL;
	}
	w->refused++;
	return "403 Forbidden\nPermission denied";
}

static void ignore_index(void *ctx KV_UNUSED, uint64_t index KV_UNUSED,
			 uint64_t asked_ms KV_UNUSED)
{
}

static void note_confirmed(void *ctx)
{
	*(bool *)ctx = true;
}

/* The tree has too many names for a short list, and another tree changes. */
static void a_watch_is_confirmed_without_its_neighbours(void **state)
{
	bool confirmed = false, answered = false;
	struct store_watch_params params = {.asked = ignore_index,
					    .confirmed = note_confirmed,
					    .asked_ctx = &confirmed};
	struct store_next next = {.cb = ew_next_cb, .data = &answered};
	struct store_watch *watch;
	struct kv_err err;
	struct world w;

	(void)state;
	world_open(&w);
	w.relay.instead = with_list_policy;
	world_store(&w, "/wide");
	ew_fill(&w.e, w.st, "", 100, 1);
	watch = store_watch_open(w.st, &params);
	store_batch_free(ew_next(&w.e, watch, 0, &err));
	CHECK_STATUS(err, KV_OK);
	while (!confirmed) {
		CHECK(consul_server_call(server, "PUT", "/v1/kv/elsewhere", "1",
					 NULL) == 200);
		answered = false;
		CHECK(store_watch_next(watch, &next) == KV_OK);
		while (!confirmed && !answered) {
			(void)uv_run(&w.e.loop.uv, UV_RUN_ONCE);
			CHECK(w.refused <= 1);
		}
		CHECK_STATUS(next.err, KV_OK);
		store_batch_free(next.batch);
	}
	assert_int_equal(w.refused, 1);
	store_watch_close(watch);
	test_loop_until(&w.e.loop, &answered);
	world_close(&w);
}

static const char *count_waits(void *ctx, const char *request)
{
	struct world *w = ctx;

	w->waits += strstr(request, "&wait=") != NULL;
	w->checks += strstr(request, "no-such-key") != NULL;
	return NULL;
}

/* Pretends that so many other watches wait. Returns how long the next may. */
static uint64_t crowd(struct http_client *http, unsigned n_long,
		      unsigned n_short)
{
	http->waits = n_long + n_short;
	http->short_waits = n_short;
	return http_wait_ms(http, HTTP_WAIT_LONG_MS);
}

static void a_crowded_watch_costs_little(void **state KV_UNUSED)
{
	bool answered = false;
	struct store_next next = {.cb = ew_next_cb, .data = &answered};
	struct store_watch *watch;
	struct http_client *http;
	struct kv_err err;
	uint64_t index;
	struct world w;

	world_open(&w);
	w.relay.instead = count_waits;
	world_store(&w, "/crowded");
	http = consul_of(w.st)->http;
	http->opened_ms -= (uint64_t)2 * HTTP_WAIT_LONG_MS;
	assert_int_equal(crowd(http, 49, 50), HTTP_WAIT_LONG_MS);
	assert_int_equal(crowd(http, 50, 50), HTTP_WAIT_SHORT_MS);

	watch = ew_watch_now(&w.e, w.st, "", 0, &index);
	ew_fill(&w.e, w.st, "", 1, 1);
	store_batch_free(ew_next(&w.e, watch, 0, &err));
	w.waits = w.checks = 0;
	CHECK(store_watch_next(watch, &next) == KV_OK);
	while (w.waits < 2 && !answered) {
		(void)uv_run(&w.e.loop.uv, UV_RUN_ONCE);
	}
	assert_int_equal(w.checks, 0);
	store_watch_close(watch);
	test_loop_until(&w.e.loop, &answered);
	store_batch_free(next.batch);
	(void)crowd(http, 0, 0);
	world_close(&w);
}

/* Without the store's index, no periodic confirmation begins. */
static const char *hide_index(void *ctx, const char *request)
{
	(void)count_waits(ctx, request);
	return strstr(request, "no-such-key") == NULL
		   ? NULL
		   : "403 Forbidden\nPermission denied";
}

static void a_confirmation_under_way_is_extended(void **state KV_UNUSED)
{
	bool confirmed = false, answered = false;
	struct store_watch_params params = {.asked = ignore_index,
					    .confirmed = note_confirmed,
					    .asked_ctx = &confirmed};
	struct store_next next = {.cb = ew_next_cb, .data = &answered};
	struct store_watch *watch;
	struct kv_err err;
	uint64_t index;
	struct world w;

	world_open(&w);
	world_store(&w, "/extended");
	consul_of(w.st)->http->opened_ms -= (uint64_t)2 * HTTP_WAIT_LONG_MS;
	watch = store_watch_open(w.st, &params);
	store_batch_free(ew_next(&w.e, watch, 0, &err));
	ew_fill(&w.e, w.st, "", 1, 1);
	store_batch_free(ew_next(&w.e, watch, 0, &err));
	w.relay.instead = hide_index;
	CHECK(store_watch_next(watch, &next) == KV_OK);
	while (w.waits == 0 && !answered) {
		(void)uv_run(&w.e.loop.uv, UV_RUN_ONCE);
	}
	index = store_watch_reached(watch);
	for (int i = 0; i < 2; i++) {
		CHECK(consul_server_call(server, "PUT", "/v1/kv/beside",
					 i == 0 ? "1" : "2", NULL) == 200);
		store_watch_confirm(watch, ++index);
	}
	while (store_watch_reached(watch) < index && !answered) {
		(void)uv_run(&w.e.loop.uv, UV_RUN_ONCE);
	}
	assert_false(answered);
	store_watch_close(watch);
	test_loop_until(&w.e.loop, &answered);
	world_close(&w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(names_that_are_refused_in_paths),
	    cmocka_unit_test(a_large_value_under_a_refused_name),
	    cmocka_unit_test(a_proxy_with_a_login_and_a_path),
	    cmocka_unit_test(a_page_is_no_answer),
	    cmocka_unit_test(every_call_names_the_namespace),
	    cmocka_unit_test(only_enterprise_has_namespaces),
	    cmocka_unit_test(
		a_missing_node_is_final_only_in_another_datacenter),
	    cmocka_unit_test(only_an_unavailable_server_is_left),
	    cmocka_unit_test(a_write_is_not_repeated_at_the_next_server),
	    cmocka_unit_test(a_delete_beside_an_unchanged_key_has_a_new_index),
	    cmocka_unit_test(a_harmful_value_is_withheld_for_a_while),
	    cmocka_unit_test(a_write_that_is_not_split_is_not_blamed),
	    cmocka_unit_test(a_value_is_blamed_for_its_second_election),
	    cmocka_unit_test(a_limit_follows_from_what_was_sent),
	    cmocka_unit_test(a_refused_call_is_repeated),
	    cmocka_unit_test(a_limit_that_lets_nothing_through),
	    cmocka_unit_test(all_arrives_behind_rpc_rate),
	    cmocka_unit_test(a_page_is_asked_for_at_once),
	    cmocka_unit_test(a_watch_is_confirmed_without_its_neighbours),
	    cmocka_unit_test(a_crowded_watch_costs_little),
	    cmocka_unit_test(a_confirmation_under_way_is_extended),
	};

	if (consul_server_program() == NULL) {
		print_message("SKIP: no consul here\n");
		return 77;
	}
	return cmocka_run_group_tests(tests, group_set_up, group_tear_down);
}
