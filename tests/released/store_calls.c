/* store_calls.c: a program written for the released versions of store.h. It
 * makes each call on a SQLite store, and expects the results that they gave.
 * Do not adapt an expectation to a change of the library: programs rely on it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <uv.h>

#include "store/sqlite/sqlite.h"
#include "store/store.h"

#define S(text) slice_str(text)

static uv_loop_t loop;
static struct sched *sched;
static struct store_registry registry;
static struct kv_err err;
static char folder[1024], uri[1100];
/* Two store objects for the same tree. */
static struct store *st, *other;

static void set_flag(void *ctx)
{
	*(bool *)ctx = true;
}

#define CALLBACK(type)                           \
	static void type##_end(struct type *req) \
	{                                        \
		set_flag(req->data);             \
	}
CALLBACK(store_single)
CALLBACK(store_scan)
CALLBACK(store_write)
CALLBACK(store_next)
CALLBACK(store_lock_req)
CALLBACK(store_lease_req)

/* Waits for the callback of a call that returned `rv`. The request's status. */
static int finish(int rv, const bool *done, const struct kv_err *result)
{
	assert_false(*done);
	if (rv != KV_OK) {
		return rv;
	}
	while (!*done) {
		assert_true(uv_run(&loop, UV_RUN_ONCE) != 0 || *done);
	}
	return result->status;
}

/* Makes a call and waits for it: its status. */
static bool ended;
#define CALL(type, call, on, req)                                     \
	(ended = false, (req)->cb = type##_end, (req)->data = &ended, \
	 finish(call(on, req), &ended, &(req)->err))
#define SINGLE(call, req) CALL(store_single, call, st, req)
#define SCAN(call, req) CALL(store_scan, call, st, req)
#define WRITE(req) CALL(store_write, store_write, st, req)
#define NEXT(watch, req) CALL(store_next, store_watch_next, watch, req)
#define LOCK(call, on, req) CALL(store_lock_req, call, on, req)

static void expect(int got, int want, int line)
{
	if (got != want) {
		fail_msg("line %d: %s, expected %s", line, kv_status_name(got),
			 kv_status_name(want));
	}
}
#define EXPECT(got, want) expect((got), (want), __LINE__)
#define EXPECT_TEXT(bytes, text) assert_true(slice_eq((bytes), S(text)))

static void close_store(struct store *s)
{
	bool closed = false;

	store_close(s, set_flag, &closed);
	(void)finish(KV_OK, &closed, &err);
}

static int set_up(void **state KV_UNUSED)
{
	const char *tmp = getenv("TMPDIR");

	(void)snprintf(folder, sizeof folder, "%s/calls-XXXXXX",
		       tmp != NULL ? tmp : "/tmp");
	assert_non_null(mkdtemp(folder));
	(void)snprintf(uri, sizeof uri, "sqlite:%s/kv.db?prefix=/app", folder);
	assert_int_equal(uv_loop_init(&loop), 0);
	sched = sched_uv_open(&loop);
	registry = (struct store_registry){0};
	EXPECT(store_register(&registry, &store_sqlite_ops, &err), KV_OK);
	EXPECT(store_open(&registry, sched, uri, 0, &st, &err),
	       KV_KEY_NOT_FOUND);
	EXPECT(store_open(&registry, sched, uri, STORE_CREATE, &st, &err),
	       KV_OK);
	EXPECT(store_open(&registry, sched, uri, STORE_CREATE, &other, &err),
	       KV_OK);
	return 0;
}

static int tear_down(void **state KV_UNUSED)
{
	char file[1100];

	if (other != NULL) {
		close_store(other);
	}
	close_store(st);
	store_registry_free(&registry);
	sched_uv_close(sched);
	assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
	assert_int_equal(uv_loop_close(&loop), 0);
	(void)snprintf(file, sizeof file, "%s/kv.db", folder);
	(void)unlink(file);
	(void)rmdir(folder);
	return 0;
}

/* Returns the index of the change. */
static uint64_t put(const char *key, const char *value)
{
	struct store_single req = {.key = S(key), .value = S(value)};
	uint64_t index;

	EXPECT(SINGLE(store_put, &req), KV_OK);
	index = req.pair.index;
	store_single_free(&req);
	return index;
}

/* `value` is NULL for a key that must be missing. */
static void expect_key(const char *key, const char *value)
{
	struct store_single req = {.key = S(key)};

	EXPECT(SINGLE(store_get, &req),
	       value != NULL ? KV_OK : KV_KEY_NOT_FOUND);
	if (value != NULL) {
		EXPECT_TEXT(req.pair.key, key);
		EXPECT_TEXT(req.pair.value, value);
		assert_int_not_equal(req.pair.index, 0);
	}
	store_single_free(&req);
}

/* `want`: the page as "KEY=VALUE KEY=VALUE ". Frees the page. */
static void expect_page(struct store_scan *req, const char *want, bool more)
{
	char got[256] = "";

	for (size_t i = 0; i < req->page->n; i++) {
		const struct store_pair *p = &req->page->pairs[i];
		size_t n = strlen(got);

		(void)snprintf(got + n, sizeof got - n, "%.*s=%.*s ",
			       (int)p->key.n, p->key.p, (int)p->value.n,
			       p->value.n > 0 ? (const char *)p->value.p : "");
	}
	assert_string_equal(got, want);
	assert_int_equal(req->page->more, more);
	store_page_free(req->page);
}

static void expect_made(char *got, const char *want)
{
	assert_string_equal(got, want);
	kv_free(got);
}

static void names_and_properties(void **state KV_UNUSED)
{
	const struct store_caps *caps = store_capabilities(st);
	char **endpoints =
	    store_create_endpoints((const char *[]){"h:1"}, 1, "http");
	struct store *named;
	unsigned flag = STORE_ATTRS;
	char inner[1200];

	expect_made(endpoints[0], "http://h:1");
	kv_free((void *)endpoints);
	expect_made(store_normalize("a//b/"), "/a/b");
	assert_string_equal(store_action_name(STORE_UPDATE), "update");
	EXPECT(store_register(&registry, &store_sqlite_ops, &err),
	       KV_BAD_ARGUMENT);
	EXPECT(store_open(&registry, sched, "none://h/a", 0, &named, &err),
	       KV_BACKEND_NOT_SUPPORTED);
	EXPECT(store_attrs_flag(&registry, uri, uri, &flag, &err), KV_OK);
	assert_int_equal(flag, 0);
	EXPECT(store_leases_check(&registry, uri, uri, &err), KV_BAD_ARGUMENT);

	assert_true(caps->atomic && caps->resumable && caps->told_deletes);
	assert_false(caps->leases || caps->read_only);
	assert_string_equal(store_uri(st)->prefix, "/app");
	expect_made(store_view(st), "");
	assert_ptr_equal(store_sched(st), sched);
	assert_false(store_carries_attrs(st) || store_tells_leases(st));
	EXPECT(store_check(st, S("/a"), 1, &err), KV_OK);
	EXPECT(store_check(st, S("a"), 1, &err), KV_INVALID_KEY);
	EXPECT(store_check_attrs(st, S("/a"), caps->max_value + 1, 0, &err),
	       KV_TOO_LARGE);

	(void)put("/a", "1");
	(void)snprintf(inner, sizeof inner, "%s/in", uri);
	EXPECT(store_name(&registry, inner, &named, &err), KV_OK);
	assert_true(store_overlap(st, named) && store_same_tree(st, other));
	assert_false(store_same_tree(st, named) || store_is_named(st, inner));
	assert_true(store_is_named(st, uri));
	{
		size_t n = 0;
		char *tree = store_inner_tree(st, named, &n);

		EXPECT_TEXT(slice_of(tree, n), "/in/");
		kv_free(tree);
	}
	assert_string_equal(store_backend(st), "sqlite");
	assert_true(store_answers(st) > 0);
	assert_true(store_takes_option(st, "busy_timeout"));
	assert_false(store_is_named_by(st, "busy_timeout"));
	assert_false(
	    store_option_names_tree(&registry, "sqlite", "busy_timeout"));
	assert_false(store_carries_prefix_value(st) || store_has_leases(st));
	assert_false(store_has_counters(st, other));
	store_forget(named);
}

static void single_keys(void **state KV_UNUSED)
{
	struct store_single req = {.key = S("/a")};

	expect_key("/a", NULL);
	EXPECT(SINGLE(store_exists, &req), KV_OK);
	assert_false(req.found);
	EXPECT(SINGLE(store_delete, &req), KV_KEY_NOT_FOUND);
	(void)put("/a", "1");
	(void)put("/a", "2");
	(void)put("/a/b", "");
	(void)put("/a/b/c", "3");
	(void)put("/ab", "4");
	expect_key("/a", "2");
	expect_key("/a/b", "");
	EXPECT(SINGLE(store_exists, &req), KV_OK);
	assert_true(req.found);
	EXPECT(SINGLE(store_delete, &req), KV_OK);
	expect_key("/a", NULL);
	expect_key("/a/b/c", "3");
	req.recursive = true;
	EXPECT(SINGLE(store_delete, &req), KV_OK);
	assert_int_equal(req.deleted, 2);
	expect_key("/a/b/c", NULL);
	expect_key("/ab", "4");
	store_single_free(&req);
}

static void atomic_calls(void **state KV_UNUSED)
{
	struct store_single req = {.key = S("/a"), .value = S("1")};
	struct store_pair first, second;

	EXPECT(SINGLE(store_atomic_put, &req), KV_OK);
	first = (struct store_pair){.version = req.pair.version};
	EXPECT(SINGLE(store_atomic_put, &req), KV_KEY_EXISTS);
	EXPECT(SINGLE(store_atomic_delete, &req), KV_PREVIOUS_NOT_SPECIFIED);
	req.previous = &first;
	req.value = S("2");
	EXPECT(SINGLE(store_atomic_put, &req), KV_OK);
	second = (struct store_pair){.version = req.pair.version};
	assert_false(store_version_eq(first.version, second.version));
	req.value = S("3");
	EXPECT(SINGLE(store_atomic_put, &req), KV_KEY_MODIFIED);
	EXPECT(SINGLE(store_atomic_delete, &req), KV_KEY_MODIFIED);
	expect_key("/a", "2");
	req.previous = &second;
	EXPECT(SINGLE(store_atomic_delete, &req), KV_OK);
	EXPECT(SINGLE(store_atomic_delete, &req), KV_KEY_NOT_FOUND);
	store_single_free(&req);
}

static void trees(void **state KV_UNUSED)
{
	const struct slice keys[] = {S("/d/a"), S("/none")};
	struct store_scan req = {.dir = S("/d")};

	EXPECT(SCAN(store_list, &req), KV_KEY_NOT_FOUND);
	req = (struct store_scan){.dir = S("/d")};
	EXPECT(SCAN(store_get_tree, &req), KV_KEY_NOT_FOUND);
	(void)put("/d/b/c", "2");
	(void)put("/d/a", "1");
	(void)put("/d", "0");
	(void)put("/da", "x");
	req = (struct store_scan){.dir = S("/d")};
	EXPECT(SCAN(store_get_tree, &req), KV_OK);
	expect_page(&req, "/d=0 /d/a=1 /d/b/c=2 ", false);
	req = (struct store_scan){.dir = S("/d")};
	EXPECT(SCAN(store_list, &req), KV_OK);
	expect_page(&req, "/d/a= /d/b/c= ", false);
	req = (struct store_scan){.dir = S("/d"), .limit = 1};
	EXPECT(SCAN(store_scan, &req), KV_OK);
	expect_page(&req, "/d/a=1 ", true);
	req = (struct store_scan){.dir = S("/d"), .after = S("/d/a")};
	EXPECT(SCAN(store_scan, &req), KV_OK);
	expect_page(&req, "/d/b/c=2 ", false);
	req = (struct store_scan){.keys = keys, .n_keys = 2};
	EXPECT(SCAN(store_scan, &req), KV_OK);
	expect_page(&req, "/d/a=1 ", false);
}

static void a_write_is_atomic(void **state KV_UNUSED)
{
	struct store_op ops[] = {
	    {.key = S("/new"), .value = S("1")},
	    {.key = S("/old"), .value = S("2"), .guard = STORE_GUARD_ABSENT}};
	struct store_write req = {.ops = ops, .n_ops = 2};
	uint64_t before = put("/old", "0");

	EXPECT(WRITE(&req), KV_KEY_EXISTS);
	EXPECT(ops[0].status, KV_CANCELED);
	EXPECT(ops[1].status, KV_KEY_EXISTS);
	expect_key("/new", NULL);
	ops[1] = (struct store_op){.kind = STORE_OP_DELETE, .key = S("/old")};
	EXPECT(WRITE(&req), KV_OK);
	assert_true(ops[0].index > before);
	expect_key("/new", "1");
	expect_key("/old", NULL);
	ops[1].key = S("/new");
	EXPECT(WRITE(&req), KV_BAD_ARGUMENT);
}

/* The next batch with a change must have just this one. */
static void expect_change(struct store_watch *w, enum store_action action,
			  const char *key, const char *value)
{
	struct store_next req = {0};

	do {
		store_batch_free(req.batch);
		req = (struct store_next){0};
		EXPECT(NEXT(w, &req), KV_OK);
	} while (req.batch->n == 0);
	assert_int_equal(req.batch->n, 1);
	assert_int_equal(req.batch->changes[0].action, action);
	EXPECT_TEXT(req.batch->changes[0].key, key);
	EXPECT_TEXT(req.batch->changes[0].value, value);
	store_batch_free(req.batch);
}

static void watches(void **state KV_UNUSED)
{
	struct store_watch_params tree = {.dir = S("/d"),
					  .after = put("/d/a", "1")};
	struct store_watch_params one = {.key = S("/d/a")};
	struct store_single gone = {.key = S("/d/a")};
	bool done = false;
	struct store_next next = {.cb = store_next_end, .data = &done};
	struct store_watch *w = store_watch_open(other, &one);

	expect_change(w, STORE_GET, "/d/a", "1");
	store_watch_close(w);
	(void)put("/elsewhere", "x");
	(void)put("/d/b", "2");
	w = store_watch_open(other, &tree);
	expect_change(w, STORE_SET, "/d/b", "2");
	EXPECT(SINGLE(store_delete, &gone), KV_OK);
	store_single_free(&gone);
	expect_change(w, STORE_DELETE, "/d/a", "");
	EXPECT(store_watch_next(w, &next), KV_OK);
	store_cancel(&next.req);
	EXPECT(finish(KV_OK, &done, &next.err), KV_CANCELED);
	store_watch_close(w);
}

static void locks(void **state KV_UNUSED)
{
	struct store_lock_req a = {.key = S("/l"), .try_only = true}, b = a;
	struct store_op op = {.key = S("/data"), .value = S("1")};
	struct store_write fenced = {
	    .ops = &op, .n_ops = 1, .lock_key = S("/l")};

	EXPECT(LOCK(store_lock, other, &a), KV_OK);
	EXPECT(LOCK(store_lock, st, &b), KV_CANNOT_LOCK);
	fenced.lock_token = a.token;
	EXPECT(WRITE(&fenced), KV_OK);
	close_store(other); /* which unlocks */
	other = NULL;
	EXPECT(LOCK(store_lock, st, &b), KV_OK);
	assert_true(b.token > a.token);
	op.value = S("2");
	EXPECT(WRITE(&fenced), KV_CANNOT_LOCK);
	expect_key("/data", "1");
	EXPECT(LOCK(store_unlock, st, &b), KV_OK);
	EXPECT(LOCK(store_unlock, st, &b), KV_KEY_NOT_FOUND);
}

/* What libkv does with every lock, and `at_key` asks for. */
static void a_lock_shows_its_value(void **state KV_UNUSED)
{
	for (int i = 0; i < 2; i++) {
		struct store_lock_req req = {
		    .key = S("/l"), .value = S("bar"), .at_key = true};

		EXPECT(LOCK(store_lock, other, &req), KV_OK);
		expect_key("/l", "bar");
		EXPECT(LOCK(store_unlock, other, &req), KV_OK);
		expect_key("/l", NULL);
	}
}

static void a_lock_leaves_its_key_alone(void **state KV_UNUSED)
{
	struct store_lock_req a = {.key = S("/l"), .value = S("bar")};
	struct store_lock_req b = {.key = S("/l"), .wait_ms = 1};

	EXPECT(LOCK(store_lock, other, &a), KV_OK);
	expect_key("/l", NULL);
	(void)put("/l", "data");
	EXPECT(LOCK(store_lock, st, &b), KV_CANNOT_LOCK);
	EXPECT(LOCK(store_unlock, other, &a), KV_OK);
	EXPECT(LOCK(store_lock, st, &b), KV_OK);
	expect_key("/l", "data");
}

CALLBACK(store_counters)

static void later_calls(void **state KV_UNUSED)
{
	struct store_counters counters = {.from = other};
	struct store_op op = {.key = S("/a")};
	bool done = false;
	struct store_write ahead = {
	    .ops = &op, .n_ops = 1, .cb = store_write_end, .data = &done};
	struct store_watch *w =
	    store_watch_open(st, &(struct store_watch_params){.dir = S("/d")});
	struct store_next next = {0};
	uint64_t index;

	EXPECT(CALL(store_counters, store_raise_counters, st, &counters),
	       KV_CALL_NOT_SUPPORTED);
	EXPECT(store_write(st, &ahead), KV_OK);
	assert_int_equal(store_room_behind(&ahead, false), 0);
	EXPECT(finish(KV_OK, &done, &ahead.err), KV_OK);

	EXPECT(NEXT(w, &next), KV_OK);
	assert_true(next.batch->init);
	store_batch_free(next.batch);
	assert_int_equal(store_watch_reached(w), 0);
	index = put("/elsewhere", "x");
	done = false;
	next = (struct store_next){.cb = store_next_end, .data = &done};
	EXPECT(store_watch_next(w, &next), KV_OK);
	store_watch_want(w, index);
	EXPECT(finish(KV_OK, &done, &next.err), KV_OK);
	assert_int_equal(next.batch->n, 0);
	assert_int_equal(next.batch->index, index);
	store_batch_free(next.batch);
	store_watch_close(w);
}

static void a_file_has_no_leases(void **state KV_UNUSED)
{
	struct store_lease_req req = {0};

	EXPECT(CALL(store_lease_req, store_lease, st, &req),
	       KV_CALL_NOT_SUPPORTED);
	store_lease_mute(st);
	EXPECT(CALL(store_lease_req, store_lease_end, st, &req),
	       KV_CALL_NOT_SUPPORTED);
	EXPECT_TEXT(store_lease_name("name#secret"), "name");
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(names_and_properties),
	    TEST(single_keys),
	    TEST(atomic_calls),
	    TEST(trees),
	    TEST(a_write_is_atomic),
	    TEST(watches),
	    TEST(locks),
	    TEST(a_file_has_no_leases),
	    TEST(a_lock_shows_its_value),
	    TEST(a_lock_leaves_its_key_alone),
	    TEST(later_calls),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
