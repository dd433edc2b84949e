/* test_consul_far.c: a Consul at the end of a long line: pages that are read
 * ahead, a watch of a tree where nothing moves, a delete, and a write over a
 * thin line.
 */
#include "tests/fixtures/tcp_proxy.h"
#include "tests/lib/integration/test_consul_world.h"

enum { TREE = 6000, VALUE = 300 };

struct far {
	struct world w;
	struct tcp_proxy line;
	struct store *near;
	struct store *far;
};

/* ---- surroundings -------------------------------------------------------- */

static int set_up(void **state)
{
	struct far *x = calloc(1, sizeof *x);
	struct kv_err err = {0};
	char uri[128];

	assert_non_null(x);
	(void)signal(SIGPIPE, SIG_IGN);
	world_open(&x->w, &(struct consul_options){0});
	tcp_proxy_start(&x->line, consul_server_port(x->w.server));
	tcp_proxy_shape(&x->line, 10, 0);
	x->near = open_store(&x->w, "", 0);
	ew_fill(&x->w.e, x->near, "/f", TREE, VALUE);
	(void)snprintf(uri, sizeof uri, "consul://127.0.0.1:%d/t",
		       x->line.port);
	CHECK(store_open(&x->w.e.registry, x->w.e.loop.sched, uri, 0, &x->far,
			 &err) == KV_OK);
	*state = x;
	return 0;
}

static int tear_down(void **state)
{
	struct far *x = *state;

	ew_shut(&x->w.e, x->far);
	ew_shut(&x->w.e, x->near);
	tcp_proxy_end(&x->line);
	world_close(&x->w);
	free(x);
	return 0;
}

/* The index of the change. */
static uint64_t put(struct far *x, const char *key, const char *value)
{
	struct store_single req =
	    ew_single(&x->w.e, x->near, store_put, key, slice_str(value));
	uint64_t index = req.pair.index;

	CHECK_STATUS(req.err, KV_OK);
	store_single_free(&req);
	return index;
}

/* ---- pages --------------------------------------------------------------- */

#define CHANGED "/f/k004100"
#define MADE "/f/k004100a"
#define DELETED "/f/k004101"

/* Between the first page and the second; the first change's index. */
static uint64_t change_some(struct far *x)
{
	uint64_t index = put(x, CHANGED, "changed");

	(void)put(x, MADE, "made");
	CHECK_STATUS(ew_delete(&x->w.e, x->near, DELETED), KV_OK);
	return index;
}

/* Does the page show a state that is no older than it says? */
static void check_page(const struct store_page *page, uint64_t changed_at)
{
	for (size_t i = 0; i < page->n; i++) {
		const struct store_pair *p = &page->pairs[i];

		assert_true(p->index > 0);
		if (p->value.n == VALUE) {
			assert_true(!slice_eq(p->key, slice_str(CHANGED)) ||
				    page->at < changed_at);
		} else {
			assert_true(slice_eq(p->value, slice_str("changed")));
		}
	}
}

/* Pulls until both keys were told. */
static void await_changes(struct far *x, uint64_t after)
{
	struct store_watch *watch = ew_watch(x->far, "", after);
	bool changed = false, made = false;

	while (!changed || !made) {
		struct kv_err err;
		struct store_batch *b = ew_next(&x->w.e, watch, 0, &err);

		CHECK_STATUS(err, KV_OK);
		for (size_t i = 0; i < b->n; i++) {
			struct slice key = b->changes[i].key;

			changed |= slice_eq(key, slice_str(CHANGED));
			made |= slice_eq(key, slice_str(MADE));
		}
		store_batch_free(b);
	}
	store_watch_close(watch);
}

/* Values that were read ahead may be older than the page that shows them, but
 * not older than the index that it stands for: who watches from there on misses
 * nothing. */
static void pages_read_ahead_miss_nothing(void **state)
{
	struct far *x = *state;
	struct store_scan scan;
	uint64_t low = UINT64_MAX, changed_at = UINT64_MAX;
	char after[64] = "";
	size_t n = 0, pages = 0;
	bool more = true;

	while (more) {
		const struct store_pair *last;

		scan = (struct store_scan){.after = slice_str(after)};
		ew_scan(&x->w.e, x->far, &scan);
		CHECK_STATUS(scan.err, KV_OK);
		check_page(scan.page, changed_at);
		assert_true(scan.page->n > 0);
		last = &scan.page->pairs[scan.page->n - 1];
		(void)snprintf(after, sizeof after, "%.*s", (int)last->key.n,
			       (const char *)last->key.p);
		n += scan.page->n;
		low = KV_MIN(low, scan.page->at);
		more = scan.page->more;
		store_page_free(scan.page);
		if (pages++ == 0) {
			changed_at = change_some(x);
		}
	}
	assert_true(pages > 1);
	assert_in_range(n, TREE - 1, TREE);
	assert_true(line_is_far(&((struct consul *)x->far->impl)->http->line));
	await_changes(x, low);
}

/* The first key of the tree, and in *bytes what it took to find out. */
static void first_key(struct far *x, char *key, size_t cap, uint64_t *bytes)
{
	struct store_scan scan = {.names_only = true, .limit = 1};
	uint64_t before = x->line.count->down;
	const struct store_pair *p;

	ew_scan(&x->w.e, x->far, &scan);
	CHECK_STATUS(scan.err, KV_OK);
	assert_int_equal(scan.page->n, 1);
	p = &scan.page->pairs[0];
	(void)snprintf(key, cap, "%.*s", (int)p->key.n, (const char *)p->key.p);
	store_page_free(scan.page);
	*bytes = x->line.count->down - before;
}

/* A second scan needs no list of the names, unless something has changed. */
static void names_are_read_once(void **state)
{
	struct far *x = *state;
	uint64_t first, again;
	char key[64];

	first_key(x, key, sizeof key, &first);
	assert_string_equal(key, "/f/k000000");
	first_key(x, key, sizeof key, &again);
	assert_string_equal(key, "/f/k000000");
	assert_true(again < first / 4);
	(void)put(x, "/f/a", "made");
	first_key(x, key, sizeof key, &again);
	assert_string_equal(key, "/f/a");
}

/* ---- named keys ---------------------------------------------------------- */

#define GONE "/f/gone"

/* The index as of which the key is absent. */
static uint64_t absent_at(struct far *x)
{
	struct slice key = slice_str(GONE);
	struct store_scan scan = {.keys = &key, .n_keys = 1};
	uint64_t at;

	ew_scan(&x->w.e, x->far, &scan);
	CHECK_STATUS(scan.err, KV_OK);
	assert_int_equal(scan.page->n, 0);
	at = scan.page->at;
	store_page_free(scan.page);
	return at;
}

/* If a key is read that was deleted, its absence must be newer than the change
 * that the watch has reported. A route would ignore it as out of date. */
static void absence_is_newer_than_the_reported_key(void **state)
{
	struct far *x = *state;
	uint64_t index, reported = 0;
	struct store_watch *watch =
	    ew_watch_now(&x->w.e, x->far, "", 0, &index);

	(void)absent_at(x);
	assert_true(line_is_far(&((struct consul *)x->far->impl)->http->line));
	(void)put(x, GONE, "value");
	while (reported == 0) {
		struct kv_err err;
		struct store_batch *b = ew_next(&x->w.e, watch, 0, &err);

		CHECK_STATUS(err, KV_OK);
		reported = b->n == 0 ? 0 : b->changes[0].index;
		store_batch_free(b);
	}
	CHECK_STATUS(ew_delete(&x->w.e, x->near, GONE), KV_OK);
	assert_true(absent_at(x) > reported);
	store_watch_close(watch);
}

/* ---- nothing moves ------------------------------------------------------- */

static void await_progress_report(struct far *x, struct store_watch *watch)
{
	struct kv_err err;
	struct store_batch *b = ew_next(&x->w.e, watch, 0, &err);

	CHECK_STATUS(err, KV_OK);
	assert_int_equal(b->n, 0);
	store_batch_free(b);
}

/* The names are not sent again and again; and what moves then is told. */
static void a_quiet_tree_costs_little(void **state)
{
	struct far *x = *state;
	uint64_t before = x->line.count->down, list, index;
	struct store_watch *watch;
	struct store_batch *b;
	struct kv_err err;

	((struct consul *)x->far->impl)->quiet_ms = 500;
	/* A client that has just started keeps its waits short. */
	((struct consul *)x->far->impl)->http->opened_ms -=
	    (uint64_t)2 * HTTP_WAIT_LONG_MS;
	watch = ew_watch_now(&x->w.e, x->far, "", 0, &index);
	list = x->line.count->down - before;
	await_progress_report(x, watch);
	before = x->line.count->down;
	await_progress_report(x, watch);
	print_message("  first list %llu bytes, later %llu\n",
		      (unsigned long long)list,
		      (unsigned long long)(x->line.count->down - before));
	assert_true(x->line.count->down - before < list / 2);
	(void)put(x, "/f/k000007", "news");
	do {
		b = ew_next(&x->w.e, watch, 0, &err);
		CHECK_STATUS(err, KV_OK);
		if (b->n > 0) {
			assert_true(
			    slice_eq(b->changes[0].value, slice_str("news")));
		}
		index = b->n;
		store_batch_free(b);
	} while (index == 0);
	store_watch_close(watch);
}

/* ---- a delete ------------------------------------------------------------ */

/* No answer comes back, and the key is deleted all the same. */
static void a_guarded_delete_takes_one_way(void **state)
{
	struct far *x = *state;
	struct store_op op = {.kind = STORE_OP_DELETE,
			      .guard = STORE_GUARD_VERSION,
			      .key = slice_str("/gone"),
			      .expect.a = put(x, "/gone", "1")};
	bool done = false;
	struct store_write req = {
	    .ops = &op, .n_ops = 1, .cb = ew_write_cb, .data = &done};

	CHECK_STATUS(ew_get(&x->w.e, x->far, "/gone"), KV_OK);
	tcp_proxy_mute(&x->line);
	assert_int_equal(store_write(x->far, &req), KV_OK);
	while (ew_get(&x->w.e, x->near, "/gone").status == KV_OK) {
		assert_false(done);
	}
	CHECK_STATUS(ew_get(&x->w.e, x->near, "/gone"), KV_KEY_NOT_FOUND);
	tcp_proxy_cut(&x->line);
	test_loop_until(&x->w.e.loop, &done);
	CHECK_STATUS(req.err, KV_UNKNOWN_OUTCOME);
}

/* ---- a thin line --------------------------------------------------------- */

enum { THIN_MS = 2000, THIN_RATE = 64 * 1024, THIN_VALUE = 192 * 1024 };

/* A transaction that takes longer than timeout_ms goes once over the line, as
 * its bytes keep moving. */
static void a_long_write_is_sent_once(void **state)
{
	struct far *x = *state;
	char *value = malloc(THIN_VALUE);
	struct store *thin;
	struct store_single req;
	struct kv_err err = {0};
	uint64_t before;
	char uri[128];

	assert_non_null(value);
	memset(value, 'v', THIN_VALUE);
	(void)snprintf(uri, sizeof uri, "consul://127.0.0.1:%d/t?timeout_ms=%d",
		       x->line.port, THIN_MS);
	CHECK(store_open(&x->w.e.registry, x->w.e.loop.sched, uri, 0, &thin,
			 &err) == KV_OK);
	tcp_proxy_shape(&x->line, 0, THIN_RATE);
	before = x->line.count->up;
	req = ew_single(&x->w.e, thin, store_put, "/thin",
			slice_of(value, THIN_VALUE));
	CHECK_STATUS(req.err, KV_OK);
	store_single_free(&req);
	assert_true(x->line.count->up - before < THIN_VALUE / 2 * 3);
	ew_shut(&x->w.e, thin);
	free(value);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(a_long_write_is_sent_once, set_up,
					    tear_down),
	    cmocka_unit_test_setup_teardown(a_guarded_delete_takes_one_way,
					    set_up, tear_down),
	    cmocka_unit_test_setup_teardown(pages_read_ahead_miss_nothing,
					    set_up, tear_down),
	    cmocka_unit_test_setup_teardown(names_are_read_once, set_up,
					    tear_down),
	    cmocka_unit_test_setup_teardown(
		absence_is_newer_than_the_reported_key, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(a_quiet_tree_costs_little, set_up,
					    tear_down),
	};

	if (consul_server_program() == NULL) {
		(void)puts("SKIP: there is no consul");
		return 77;
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}
