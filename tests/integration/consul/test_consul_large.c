/* test_consul_large.c: values that a transaction of Consul does not hold, up to
 * the server's own limit: they go alone, under the same guards. */
#include "tests/lib/integration/test_consul_world.h"

/* The largest that fits into a transaction beside any name; what a server takes
 * when it is not told otherwise; and what one takes here that is. */
enum { IN_TXN = 274896, MOST = 524288, MORE = 4 << 20 };

/* A server sends nothing until it has encoded a whole answer, which has up to
 * 43 MB here. On a busy machine, that takes longer than the default timeout. */
#define PATIENT "?timeout_ms=300s"

static const uint8_t flags[8] = {255, 255, 255, 255, 255, 255, 255, 254};

/* n bytes that no other `seed` gives; valid until the next call with it. */
static struct slice bytes_of(uint8_t seed, size_t n)
{
	static uint8_t all[4][MORE + 1];
	uint8_t *p = all[seed % 4];

	for (size_t i = 0; i < n; i++) {
		p[i] = (uint8_t)(i * 7 + i / 255 + seed);
	}
	return slice_of(p, n);
}

static struct store_op put_of(const char *key, struct slice value,
			      enum store_guard guard)
{
	return (struct store_op){.kind = STORE_OP_PUT,
				 .guard = guard,
				 .key = slice_str(key),
				 .value = value};
}

static struct kv_err write_one(struct world *w, struct store *st,
			       struct store_op *op)
{
	struct store_write req = {0};

	ew_write(&w->e, st, &req, op, 1);
	CHECK(op->status == req.err.status);
	return req.err;
}

static void expect_pair(struct world *w, struct store *st, const char *key,
			const struct store_op *op)
{
	struct store_single req =
	    ew_single(&w->e, st, store_get, key, slice_str(""));

	CHECK_STATUS(req.err, KV_OK);
	CHECK(slice_eq(req.pair.value, op->value));
	CHECK(slice_eq(req.pair.attrs, op->attrs));
	CHECK(store_version_eq(req.pair.version, op->version));
	CHECK(req.pair.index == op->index);
	store_single_free(&req);
}

static void every_size_is_written_and_read(void **state)
{
	static const size_t sizes[] = {IN_TXN, IN_TXN + 1, 400000, MOST};
	struct store *st;
	struct world w;
	char key[16];

	(void)state;
	world_open(&w, &(struct consul_options){0});
	st = open_store(&w, PATIENT, STORE_ATTRS);
	for (size_t i = 0; i < KV_COUNT(sizes); i++) {
		struct store_op op;

		(void)snprintf(key, sizeof key, "/k%zu", i);
		op = put_of(key, bytes_of(0, sizes[i]), STORE_GUARD_ABSENT);
		op.attrs = slice_of(flags, sizeof flags);
		CHECK_STATUS(write_one(&w, st, &op), KV_OK);
		expect_pair(&w, st, key, &op);
		op = put_of(key, bytes_of(1, sizes[i]), STORE_GUARD_NONE);
		CHECK_STATUS(write_one(&w, st, &op), KV_OK);
		expect_pair(&w, st, key, &op);
	}
	CHECK_STATUS(ew_put(&w.e, st, "/over", bytes_of(0, MOST + 1)),
		     KV_TOO_LARGE);
	CHECK_STATUS(ew_get(&w.e, st, "/over"), KV_KEY_NOT_FOUND);
	ew_shut(&w.e, st);
	world_close(&w);
}

static void guards_hold(void **state)
{
	struct store_op first, op;
	struct store *st;
	struct world w;

	(void)state;
	world_open(&w, &(struct consul_options){0});
	st = open_store(&w, PATIENT, 0);
	first = put_of("/a", bytes_of(0, MOST), STORE_GUARD_ABSENT);
	CHECK_STATUS(write_one(&w, st, &first), KV_OK);
	op = put_of("/a", bytes_of(1, MOST), STORE_GUARD_ABSENT);
	CHECK_STATUS(write_one(&w, st, &op), KV_KEY_EXISTS);
	expect_pair(&w, st, "/a", &first);
	op.guard = STORE_GUARD_VERSION;
	CHECK_STATUS(write_one(&w, st, &op), KV_KEY_MODIFIED);
	op.expect = first.version;
	CHECK_STATUS(write_one(&w, st, &op), KV_OK);
	CHECK(op.version.a > first.version.a);
	expect_pair(&w, st, "/a", &op);
	first.guard = STORE_GUARD_VERSION;
	first.expect = first.version;
	CHECK_STATUS(write_one(&w, st, &first), KV_KEY_MODIFIED);
	expect_pair(&w, st, "/a", &op);
	CHECK_STATUS(ew_delete(&w.e, st, "/a"), KV_OK);
	op.expect = op.version;
	CHECK_STATUS(write_one(&w, st, &op), KV_KEY_MODIFIED);
	CHECK_STATUS(ew_get(&w.e, st, "/a"), KV_KEY_NOT_FOUND);
	ew_shut(&w.e, st);
	world_close(&w);
}

/* A put alone has its key in a URL. */
static void names_that_no_url_has_are_refused(void **state)
{
	static const struct {
		const char *key, *probe;
	} good[] = {{"/\xc3\xa9", "/v1/kv/probe/%C3%A9"},
		    {"/a b%2F?#&", "/v1/kv/probe/a%20b%252F%3F%23%26"},
		    {"/.x/..y", "/v1/kv/probe/.x/..y"},
		    {"/dir/", "/v1/kv/probe/dir/"}};
	static const char *const bad[] = {"/x//a",	  "/x/../a", "/x/./a",
					  "/x/..",	  "//a",     "/a\x01",
					  "/\xee\x80\x80"};
	struct slice large = bytes_of(0, MOST);
	struct store *st;
	struct world w;

	(void)state;
	world_open(&w, &(struct consul_options){0});
	st = open_store(&w, PATIENT, 0);
	for (size_t i = 0; i < KV_COUNT(good); i++) {
		struct store_op op =
		    put_of(good[i].key, large, STORE_GUARD_ABSENT);

		/* Newer servers refuse some of these names from any client. */
		if (consul_server_call(w.server, "PUT", good[i].probe, "1",
				       NULL) == 200) {
			CHECK_STATUS(write_one(&w, st, &op), KV_OK);
			expect_pair(&w, st, good[i].key, &op);
		} else {
			CHECK_STATUS(write_one(&w, st, &op), KV_TOO_LARGE);
		}
	}
	CHECK_STATUS(ew_put(&w.e, st, "/a", slice_str("small")), KV_OK);
	for (size_t i = 0; i < KV_COUNT(bad); i++) {
		struct store_op op = put_of(bad[i], large, STORE_GUARD_NONE);
		struct kv_err err = write_one(&w, st, &op);

		CHECK_STATUS(err, KV_TOO_LARGE);
		CHECK_TEXT(err, "URL");
		CHECK_STATUS(ew_get(&w.e, st, bad[i]), KV_KEY_NOT_FOUND);
		op.value.n = IN_TXN;
		CHECK_STATUS(write_one(&w, st, &op), KV_OK);
	}
	CHECK_STATUS(ew_get(&w.e, st, "/x"), KV_KEY_NOT_FOUND);
	ew_shut(&w.e, st);
	world_close(&w);
}

static void a_servers_own_limit_is_told(void **state)
{
	struct store_op op;
	struct store *st;
	struct kv_err err;
	struct world w;

	(void)state;
	world_open(&w, &(struct consul_options){
			   .limits = "kv_max_value_size = 400000"});
	st = open_store(&w, PATIENT, 0);
	op = put_of("/a", bytes_of(0, 400001), STORE_GUARD_ABSENT);
	err = write_one(&w, st, &op);
	CHECK_STATUS(err, KV_TOO_LARGE);
	CHECK_TEXT(err, "max size: 400000 bytes");
	CHECK_STATUS(ew_get(&w.e, st, "/a"), KV_KEY_NOT_FOUND);
	op.value.n--;
	CHECK_STATUS(write_one(&w, st, &op), KV_OK);
	expect_pair(&w, st, "/a", &op);
	ew_shut(&w.e, st);
	world_close(&w);
}

/* Servers may be told to take more than usual; and many such values, of which
 * nobody knew how large they are, come in pages of a bearable size. */
static void a_server_may_take_more(void **state)
{
	struct store *st, *other;
	struct store_op op;
	struct world w;
	char key[16];
	size_t n = 0, after_n = 0;
	bool more = true;

	(void)state;
	world_open(&w, &(struct consul_options){
			   .limits = "kv_max_value_size = 4194304"});
	st = open_store(&w, PATIENT, 0);
	for (unsigned i = 0; i < 12; i++) {
		(void)snprintf(key, sizeof key, "/k%02u", i);
		op = put_of(key, bytes_of(0, MORE), STORE_GUARD_ABSENT);
		CHECK_STATUS(write_one(&w, st, &op), KV_OK);
	}
	expect_pair(&w, st, key, &op);
	op = put_of("/over", bytes_of(0, MORE + 1), STORE_GUARD_ABSENT);
	CHECK_STATUS(write_one(&w, st, &op), KV_TOO_LARGE);
	other = open_store(&w, PATIENT, 0);
	while (more) {
		struct store_scan scan = {.after = slice_of(key, after_n)};
		struct slice last;

		ew_scan(&w.e, other, &scan);
		CHECK_STATUS(scan.err, KV_OK);
		CHECK(IN(1, scan.page->n, 4));
		for (size_t i = 0; i < scan.page->n; i++) {
			CHECK(scan.page->pairs[i].value.n == MORE);
		}
		n += scan.page->n;
		last = scan.page->pairs[scan.page->n - 1].key;
		after_n = last.n;
		memcpy(key, last.p, last.n);
		more = scan.page->more;
		store_page_free(scan.page);
	}
	CHECK(n == 12);
	ew_shut(&w.e, other);
	ew_shut(&w.e, st);
	world_close(&w);
}

static void lock_cb(struct store_lock_req *req)
{
	*(bool *)req->data = true;
}

/* Only a transaction can look at the lock. */
static void a_write_that_relies_on_a_lock_has_the_old_limit(void **state)
{
	bool done = false;
	struct store_lock_req lock = {
	    .key = slice_str("/lock"), .cb = lock_cb, .data = &done};
	struct store_op op =
	    put_of("/a", bytes_of(0, MOST), STORE_GUARD_ABSENT);
	struct store_write req = {0};
	struct store *st;
	struct world w;

	(void)state;
	world_open(&w, &(struct consul_options){0});
	st = open_store(&w, PATIENT, 0);
	CHECK(store_lock(st, &lock) == KV_OK);
	test_loop_until(&w.e.loop, &done);
	CHECK_STATUS(lock.err, KV_OK);
	req.lock_key = lock.key;
	req.lock_token = lock.token;
	ew_write(&w.e, st, &req, &op, 1);
	CHECK_STATUS(req.err, KV_TOO_LARGE);
	CHECK_TEXT(req.err, "lock");
	CHECK(op.status == KV_TOO_LARGE);
	CHECK_STATUS(ew_get(&w.e, st, "/a"), KV_KEY_NOT_FOUND);
	op.value.n = IN_TXN;
	ew_write(&w.e, st, &req, &op, 1);
	CHECK_STATUS(req.err, KV_OK);
	ew_shut(&w.e, st);
	world_close(&w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(every_size_is_written_and_read),
	    cmocka_unit_test(guards_hold),
	    cmocka_unit_test(names_that_no_url_has_are_refused),
	    cmocka_unit_test(a_servers_own_limit_is_told),
	    cmocka_unit_test(a_server_may_take_more),
	    cmocka_unit_test(a_write_that_relies_on_a_lock_has_the_old_limit),
	};

	if (consul_server_program() == NULL) {
		print_message("SKIP: no consul here\n");
		return 77;
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}
