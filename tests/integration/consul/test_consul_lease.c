/* test_consul_lease.c: leased keys of Consul: what sessions do to the keys that
 * they hold, who may know, and what a put does to a key that another holds. */
#include "tests/fixtures/tcp_proxy.h"
#include "tests/lib/integration/test_consul_world.h"

/* ---- as others do it ----------------------------------------------------- */

/* A session; its id is to be freed. */
static char *session(struct world *w, const char *behavior, const char *delay)
{
	char body[256];
	char *out = NULL;
	char *id;

	(void)snprintf(body, sizeof body,
		       "{\"Behavior\":\"%s\",\"TTL\":\"1h\",\"LockDelay\":"
		       "\"%s\"}",
		       behavior, delay);
	CHECK(consul_server_call(w->server, "PUT", "/v1/session/create", body,
				 &out) == 200);
	CHECK(strncmp(out, "{\"ID\":\"", 7) == 0);
	id = strndup(out + 7, CONSUL_SESSION);
	free(out);
	return id;
}

static void destroy(struct world *w, char *id)
{
	char path[128];

	(void)snprintf(path, sizeof path, "/v1/session/destroy/%s", id);
	CHECK(consul_server_call(w->server, "PUT", path, "", NULL) == 200);
	free(id);
}

/* PUT t/NAME?WHAT=ID; WHAT: acquire, release. */
static void hold(struct world *w, const char *name, const char *what,
		 const char *id)
{
	char path[256];
	char *out = NULL;

	(void)snprintf(path, sizeof path, "/v1/kv/t/%s?%s=%s", name, what, id);
	CHECK(consul_server_call(w->server, "PUT", path, "v", &out) == 200);
	CHECK(strncmp(out, "true", 4) == 0);
	free(out);
}

static void put_plain(struct world *w, const char *name)
{
	char path[256];

	(void)snprintf(path, sizeof path, "/v1/kv/t/%s", name);
	CHECK(consul_server_call(w->server, "PUT", path, "v", NULL) == 200);
}

/* Who holds it: "" or the id, to be freed. */
static char *holder(struct world *w, const char *name)
{
	static const char needle[] = "\"Session\":\"";
	char path[256];
	char *out = NULL;
	char *at;
	char *id;

	(void)snprintf(path, sizeof path, "/v1/kv/t/%s", name);
	CHECK(consul_server_call(w->server, "GET", path, NULL, &out) == 200);
	at = strstr(out, needle);
	id = at == NULL ? strdup("")
			: strndup(at + sizeof needle - 1, CONSUL_SESSION);
	free(out);
	return id;
}

static bool is_held_by(struct world *w, const char *name, const char *id)
{
	char *who = holder(w, name);
	bool same = strcmp(who, id) == 0;

	free(who);
	return same;
}

/* ---- calls --------------------------------------------------------------- */

static void lease_cb(struct store_lease_req *req)
{
	*(bool *)req->data = true;
}

/* The store's own lease; its id in `id` (STORE_LEASE_MAX bytes). */
static void take_lease(struct world *w, struct store *st, char *id)
{
	bool done = false;
	struct store_lease_req req = {.cb = lease_cb, .data = &done};

	CHECK(store_lease(st, &req) == KV_OK);
	test_loop_until(&w->e.loop, &done);
	CHECK_STATUS(req.err, KV_OK);
	memcpy(id, req.id, STORE_LEASE_MAX);
}

static struct store_op op_put(const char *key, bool leased)
{
	return (struct store_op){.kind = STORE_OP_PUT,
				 .key = slice_str(key),
				 .value = slice_str("ours"),
				 .leased = leased};
}

static struct store_op at_version(struct store_op op, struct store_version v)
{
	op.guard = STORE_GUARD_VERSION;
	op.expect = v;
	return op;
}

static struct kv_err write_ops(struct world *w, struct store *st,
			       struct store_op *ops, size_t n)
{
	struct store_write req = {0};

	ew_write(&w->e, st, &req, ops, n);
	return req.err;
}

static struct store_single get(struct world *w, struct store *st,
			       const char *key)
{
	return ew_single(&w->e, st, store_get, key, slice_str(""));
}

static struct store_version version_of(struct world *w, struct store *st,
				       const char *key)
{
	struct store_single req = get(w, st, key);
	struct store_version v = req.pair.version;

	CHECK_STATUS(req.err, KV_OK);
	store_single_free(&req);
	return v;
}

static bool is_leased(struct world *w, struct store *st, const char *key)
{
	struct store_single req = get(w, st, key);
	bool leased = req.pair.leased;

	CHECK_STATUS(req.err, KV_OK);
	store_single_free(&req);
	return leased;
}

/* ---- telling ------------------------------------------------------------- */

static void only_sessions_that_delete_make_leases(void **state)
{
	struct store_scan req = {0}, quiet = {0};
	struct store *st, *deaf;
	struct world w;
	char *deletes, *releases;

	(void)state;
	world_open(&w, &(struct consul_options){0});
	deletes = session(&w, "delete", "0s");
	releases = session(&w, "release", "0s");
	hold(&w, "a", "acquire", deletes);
	hold(&w, "b", "acquire", releases);
	put_plain(&w, "c");
	st = open_store(&w, "", STORE_LEASES);
	deaf = open_store(&w, "", 0);
	ew_scan(&w.e, st, &req);
	CHECK_STATUS(req.err, KV_OK);
	CHECK(req.page->n == 3);
	CHECK(req.page->pairs[0].leased && !req.page->pairs[0].own_lease);
	CHECK(!req.page->pairs[1].leased && !req.page->pairs[2].leased);
	store_page_free(req.page);
	CHECK(is_leased(&w, st, "/a") && !is_leased(&w, st, "/b"));
	ew_scan(&w.e, deaf, &quiet);
	CHECK_STATUS(quiet.err, KV_OK);
	CHECK(quiet.page->n == 3 && !quiet.page->pairs[0].leased);
	store_page_free(quiet.page);
	ew_shut(&w.e, deaf);
	ew_shut(&w.e, st);
	destroy(&w, deletes);
	destroy(&w, releases);
	world_close(&w);
}

/* The next change of /a, waited for. */
static struct store_change next_change(struct world *w,
				       struct store_watch *watch)
{
	struct store_change change = {.action = STORE_ERROR};

	while (change.action == STORE_ERROR) {
		struct kv_err err;
		struct store_batch *b = ew_next(&w->e, watch, 0, &err);

		CHECK_STATUS(err, KV_OK);
		CHECK(b->n <= 1);
		if (b->n == 1) {
			CHECK(slice_eq(b->changes[0].key, slice_str("/a")));
			change = b->changes[0];
		}
		store_batch_free(b);
	}
	return change;
}

/* Neither touches the value. */
static void taking_and_letting_go_are_changes(void **state)
{
	struct store_watch *watch;
	struct store_change c;
	struct store *st;
	struct world w;
	uint64_t index;
	char *id;

	(void)state;
	world_open(&w, &(struct consul_options){0});
	put_plain(&w, "a");
	st = open_store(&w, "", STORE_LEASES);
	watch = ew_watch_now(&w.e, st, "", 0, &index);
	id = session(&w, "delete", "0s");
	hold(&w, "a", "acquire", id);
	c = next_change(&w, watch);
	CHECK(c.action == STORE_SET && c.leased);
	hold(&w, "a", "release", id);
	c = next_change(&w, watch);
	CHECK(c.action == STORE_SET && !c.leased);
	hold(&w, "a", "acquire", id);
	c = next_change(&w, watch);
	CHECK(c.action == STORE_SET && c.leased);
	destroy(&w, id);
	c = next_change(&w, watch);
	CHECK(c.action == STORE_DELETE && !c.leased);
	store_watch_close(watch);
	ew_shut(&w.e, st);
	world_close(&w);
}

static size_t leased_in_scan(struct world *w, struct store *st)
{
	struct store_scan req = {0};
	size_t n = 0;

	ew_scan(&w->e, st, &req);
	CHECK_STATUS(req.err, KV_OK);
	for (size_t i = 0; i < req.page->n; i++) {
		n += req.page->pairs[i].leased;
	}
	store_page_free(req.page);
	return n;
}

/* Many at once are asked for in one list, a single one by itself. */
static void sessions_are_asked_for_once(void **state)
{
	enum { MANY = 30 };
	struct store *st;
	struct world w;
	char *ids[MANY + 1];
	char name[16];

	(void)state;
	world_open(&w, &(struct consul_options){0});
	for (unsigned i = 0; i < MANY; i++) {
		(void)snprintf(name, sizeof name, "k%u", i);
		ids[i] = session(&w, i % 3 == 0 ? "release" : "delete", "0s");
		hold(&w, name, "acquire", ids[i]);
	}
	st = open_store(&w, "", STORE_LEASES);
	CHECK(leased_in_scan(&w, st) == 20);
	CHECK(consul_of(st)->sessions.listed == MANY);
	ids[MANY] = session(&w, "delete", "0s");
	hold(&w, "late", "acquire", ids[MANY]);
	CHECK(leased_in_scan(&w, st) == 21);
	CHECK(consul_of(st)->sessions.listed == MANY);
	CHECK(consul_of(st)->sessions.n == MANY + 1);
	for (unsigned i = 0; i < MANY + 1; i++) {
		destroy(&w, ids[i]);
	}
	CHECK(leased_in_scan(&w, st) == 0);
	ew_shut(&w.e, st);
	world_close(&w);
}

/* Sessions that the token may not see look as if they were not there. */
static void who_may_not_read_sessions_is_denied(void **state)
{
	struct store_scan req = {0};
	struct store_single one;
	struct store *st, *deaf;
	struct kv_err err;
	struct world w;
	char *id;

	(void)state;
	world_open(&w, &(struct consul_options){.acl = true});
	CHECK(setenv("KVTEST_TOKEN",
		     consul_server_token(
			 w.server, "key_prefix \"t/\" { policy = \"write\" }"),
		     1) == 0);
	put_plain(&w, "b");
	st = open_store(&w, "?token=env:KVTEST_TOKEN", STORE_LEASES);
	deaf = open_store(&w, "?token=env:KVTEST_TOKEN", 0);
	CHECK(leased_in_scan(&w, st) == 0); /* nothing to be known */
	id = session(&w, "delete", "0s");
	hold(&w, "a", "acquire", id);
	ew_scan(&w.e, st, &req);
	CHECK_STATUS(req.err, KV_DENIED);
	CHECK_TEXT(req.err, "session:read");
	one = get(&w, st, "/a");
	CHECK_STATUS(one.err, KV_DENIED);
	store_single_free(&one);
	one = get(&w, st, "/b");
	CHECK_STATUS(one.err, KV_OK);
	store_single_free(&one);
	err = ew_get(&w.e, deaf, "/a");
	CHECK_STATUS(err, KV_OK);
	ew_shut(&w.e, deaf);
	ew_shut(&w.e, st);
	CHECK(setenv("KVTEST_TOKEN",
		     consul_server_token(
			 w.server, "key_prefix \"t/\" { policy = \"write\" } "
				   "session_prefix \"\" { policy = "
				   "\"read\" }"),
		     1) == 0);
	st = open_store(&w, "?token=env:KVTEST_TOKEN", STORE_LEASES);
	CHECK(is_leased(&w, st, "/a"));
	ew_shut(&w.e, st);
	free(id);
	world_close(&w);
}

/* A watch that meets a session which it may not read ends. */
static void a_watch_is_denied_too(void **state)
{
	struct store_watch *watch;
	struct store_batch *b;
	struct store *st;
	struct kv_err err;
	struct world w;
	uint64_t index;
	char *id;

	(void)state;
	world_open(&w, &(struct consul_options){.acl = true});
	CHECK(setenv("KVTEST_TOKEN",
		     consul_server_token(
			 w.server, "key_prefix \"t/\" { policy = \"read\" }"),
		     1) == 0);
	put_plain(&w, "a");
	st = open_store(&w, "?token=env:KVTEST_TOKEN", STORE_LEASES);
	watch = ew_watch_now(&w.e, st, "", 0, &index);
	id = session(&w, "delete", "0s");
	hold(&w, "a", "acquire", id);
	b = ew_next(&w.e, watch, 0, &err);
	CHECK_STATUS(err, KV_DENIED);
	CHECK(b == NULL);
	store_watch_close(watch);
	ew_shut(&w.e, st);
	free(id);
	world_close(&w);
}

/* ---- putting ------------------------------------------------------------- */

static void a_put_takes_over_and_sets_free(void **state)
{
	char own[STORE_LEASE_MAX];
	struct store_op ops[4];
	struct store *st;
	struct world w;
	char *deletes, *releases;

	(void)state;
	world_open(&w, &(struct consul_options){0});
	deletes = session(&w, "delete", "0s");
	releases = session(&w, "release", "0s");
	hold(&w, "a", "acquire", deletes);
	hold(&w, "b", "acquire", deletes);
	hold(&w, "c", "acquire", releases);
	hold(&w, "d", "acquire", releases);
	st = open_store(&w, "", STORE_LEASES);
	take_lease(&w, st, own);
	ops[0] = at_version(op_put("/a", true), version_of(&w, st, "/a"));
	ops[1] = at_version(op_put("/b", false), version_of(&w, st, "/b"));
	ops[2] = at_version(op_put("/c", true), version_of(&w, st, "/c"));
	ops[3] = at_version(op_put("/d", false), version_of(&w, st, "/d"));
	CHECK_STATUS(write_ops(&w, st, ops, 4), KV_OK);
	CHECK(is_held_by(&w, "a", own));
	CHECK(is_held_by(&w, "b", ""));
	CHECK(is_held_by(&w, "c", own));
	/* A session that only lets go has made nobody's key a leased one. */
	CHECK(is_held_by(&w, "d", releases));
	for (int i = 0; i < 4; i++) {
		char key[] = "/a";

		key[1] = (char)('a' + i);
		CHECK(
		    store_version_eq(ops[i].version, version_of(&w, st, key)));
	}
	/* Once more, and back. */
	ops[0] = at_version(op_put("/a", true), version_of(&w, st, "/a"));
	ops[1] = at_version(op_put("/b", true), version_of(&w, st, "/b"));
	ops[2] = at_version(op_put("/c", false), version_of(&w, st, "/c"));
	CHECK_STATUS(write_ops(&w, st, ops, 3), KV_OK);
	CHECK(is_held_by(&w, "a", own) && is_held_by(&w, "b", own));
	CHECK(is_held_by(&w, "c", ""));
	/* Nothing of it where one guard does not hold. */
	ops[0] = at_version(op_put("/a", false), version_of(&w, st, "/a"));
	ops[1] = at_version(op_put("/b", false), version_of(&w, st, "/a"));
	CHECK_STATUS(write_ops(&w, st, ops, 2), KV_KEY_MODIFIED);
	CHECK(ops[0].status == KV_CANCELED);
	CHECK(is_held_by(&w, "a", own) && is_held_by(&w, "b", own));
	ew_shut(&w.e, st);
	destroy(&w, deletes);
	destroy(&w, releases);
	world_close(&w);
}

/* Consul keeps a key from everybody for a while after its session ended badly:
 * that passes. */
static void a_lock_delay_is_trouble_that_passes(void **state)
{
	char own[STORE_LEASE_MAX];
	struct store_op ops[2];
	struct store *st;
	struct kv_err err;
	struct world w;
	char *id;

	(void)state;
	world_open(&w, &(struct consul_options){0});
	id = session(&w, "delete", "1h");
	hold(&w, "a", "acquire", id);
	destroy(&w, id);
	st = open_store(&w, "", STORE_LEASES);
	take_lease(&w, st, own);
	ops[0] = op_put("/a", true);
	ops[0].guard = STORE_GUARD_ABSENT;
	ops[1] = op_put("/b", true);
	err = write_ops(&w, st, ops, 2);
	CHECK(kv_status_class(err.status) == KV_CLASS_RETRY);
	CHECK(err.status != KV_UNKNOWN_OUTCOME && err.status != KV_CANNOT_LOCK);
	CHECK_TEXT(err, "lock delay");
	CHECK_STATUS(ew_get(&w.e, st, "/a"), KV_KEY_NOT_FOUND);
	CHECK_STATUS(ew_get(&w.e, st, "/b"), KV_KEY_NOT_FOUND);
	/* A plain key can be there meanwhile. */
	ops[0].leased = false;
	CHECK_STATUS(write_ops(&w, st, ops, 2), KV_OK);
	ew_shut(&w.e, st);
	world_close(&w);
}

/* What takes three operations each may be more than a transaction holds. */
static void more_than_a_transaction_holds_is_too_large(void **state)
{
	enum { MANY = 30 };
	char own[STORE_LEASE_MAX];
	char keys[MANY][16];
	struct store_op ops[MANY];
	struct store *st;
	struct world w;
	char *id;

	(void)state;
	world_open(&w, &(struct consul_options){0});
	id = session(&w, "delete", "0s");
	st = open_store(&w, "", STORE_LEASES);
	take_lease(&w, st, own);
	CHECK(store_capabilities(st)->max_ops >= MANY);
	CHECK(store_capabilities(st)->max_ops * 2 <= consul_of(st)->txn_ops);
	for (unsigned i = 0; i < MANY; i++) {
		(void)snprintf(keys[i], sizeof keys[i], "/k%02u", i);
		hold(&w, keys[i] + 1, "acquire", id);
		ops[i] = at_version(op_put(keys[i], true),
				    version_of(&w, st, keys[i]));
	}
	if (consul_of(st)->txn_ops < 3 * MANY) {
		CHECK_STATUS(write_ops(&w, st, ops, MANY), KV_TOO_LARGE);
		CHECK(is_held_by(&w, "k00", id));
	}
	CHECK_STATUS(write_ops(&w, st, ops, MANY / 2), KV_OK);
	CHECK(is_held_by(&w, "k00", own));
	ew_shut(&w.e, st);
	destroy(&w, id);
	world_close(&w);
}

/* What says who holds a key is a transaction: a value that fits into none is
 * refused where that has to be said, and only there. */
static void large_values_of_leased_keys_are_refused(void **state)
{
	enum { LARGE = 400000 };
	static uint8_t bytes[LARGE];
	struct store_op ops[] = {op_put("/a", true), op_put("/a", false),
				 op_put("/b", false)};
	char own[STORE_LEASE_MAX];
	struct kv_err err;
	struct store *st;
	struct world w;
	char *id;

	(void)state;
	world_open(&w, &(struct consul_options){0});
	id = session(&w, "delete", "0s");
	st = open_store(&w, "", STORE_LEASES);
	take_lease(&w, st, own);
	hold(&w, "a", "acquire", id);
	put_plain(&w, "b");
	for (size_t i = 0; i < KV_COUNT(ops); i++) {
		ops[i].value = slice_of(bytes, LARGE);
	}
	ops[1] = at_version(ops[1], version_of(&w, st, "/a"));
	ops[2] = at_version(ops[2], version_of(&w, st, "/b"));
	for (size_t i = 0; i < 2; i++) {
		err = write_ops(&w, st, &ops[i], 1);
		CHECK_STATUS(err, KV_TOO_LARGE);
		CHECK_TEXT(err, "lease");
		CHECK(is_held_by(&w, "a", id));
	}
	CHECK_STATUS(write_ops(&w, st, &ops[2], 1), KV_OK);
	CHECK(store_version_eq(ops[2].version, version_of(&w, st, "/b")));
	ew_shut(&w.e, st);
	destroy(&w, id);
	world_close(&w);
}

static void lost_cb(void *ctx KV_UNUSED, const struct kv_err *why)
{
	CHECK_STATUS(*why, KV_OK);
}

/* The shortest session lasts no longer than timeout_ms. */
static void a_session_outlasts_a_server_that_hangs(void **state)
{
	bool done = false;
	struct store_lease_req req = {
	    .ttl_ms = 10000, .lost = lost_cb, .cb = lease_cb, .data = &done};
	struct tcp_proxy first;
	struct world w;
	struct store *st;
	struct kv_err err;
	char uri[96];

	(void)state;
	world_open(&w, &(struct consul_options){0});
	tcp_proxy_start(&first, consul_server_port(w.server));
	(void)snprintf(uri, sizeof uri, "consul://127.0.0.1:%d,127.0.0.1:%d/t",
		       first.port, consul_server_port(w.server));
	CHECK(ew_try_store(&w.e, &st, &err, uri) == KV_OK);
	CHECK(store_lease(st, &req) == KV_OK);
	test_loop_until(&w.e.loop, &done);
	CHECK_STATUS(req.err, KV_OK);
	tcp_proxy_stall(&first);
	ew_run_ms(&w.e, req.granted_ms + 500);
	ew_shut(&w.e, st);
	tcp_proxy_end(&first);
	world_close(&w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(only_sessions_that_delete_make_leases),
	    cmocka_unit_test(taking_and_letting_go_are_changes),
	    cmocka_unit_test(sessions_are_asked_for_once),
	    cmocka_unit_test(who_may_not_read_sessions_is_denied),
	    cmocka_unit_test(a_watch_is_denied_too),
	    cmocka_unit_test(a_put_takes_over_and_sets_free),
	    cmocka_unit_test(a_lock_delay_is_trouble_that_passes),
	    cmocka_unit_test(more_than_a_transaction_holds_is_too_large),
	    cmocka_unit_test(large_values_of_leased_keys_are_refused),
	    cmocka_unit_test(a_session_outlasts_a_server_that_hangs),
	};

	if (consul_server_program() == NULL) {
		print_message("SKIP: no consul here\n");
		return 77;
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}
