/* test_snapshot.c: a small database of etcd as a store: pages, watches, its
 * history, and failing allocations. integration/test_etcd_snapshot has real
 * files. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "store/file/file.h"
#include "tests/lib/bolt_meta.h"
#include "tests/lib/loop.h"
#include "tests/lib/sweep.h"

#define PAGE_BYTES 4096
#define PAGES 4

/* ---- the file ---- */

struct change_row {
	uint8_t revision, number;
	const char *name;
	const char *value; /* NULL: a delete */
};

static const struct change_row changes[] = {
    {2, 0, "/t/a", "1"},   {2, 1, "/t/d/x", "2"}, {2, 2, "/t/d/y", "3"},
    {2, 3, "/t/d0", "4"},  {3, 0, "/tt/a", "5"},  {4, 0, "/t/a", NULL},
    {5, 0, "/t/d/x", "6"},
};

struct leaf {
	uint8_t *page;
	size_t added, end;
};

static struct leaf leaf_begin(uint8_t *page, uint64_t id, size_t count)
{
	bolt_put(page, id, 8);
	bolt_put(page + 8, 2, 2);
	bolt_put(page + 10, count, 2);
	return (struct leaf){.page = page, .end = 16 + 16 * count};
}

static void leaf_add(struct leaf *l, bool is_bucket, struct slice key,
		     struct slice value)
{
	size_t at = 16 + 16 * l->added++;

	bolt_put(l->page + at, is_bucket, 4);
	bolt_put(l->page + at + 4, l->end - at, 4);
	bolt_put(l->page + at + 8, key.n, 4);
	bolt_put(l->page + at + 12, value.n, 4);
	memcpy(l->page + l->end, key.p, key.n);
	memcpy(l->page + l->end + key.n, value.p, value.n);
	l->end += key.n + value.n;
}

static void add_change(struct leaf *l, const struct change_row *c)
{
	uint8_t place[18] = {[7] = c->revision, '_', [16] = c->number, 't'};
	char record[64];
	int n = snprintf(record, sizeof record, "\n%c%s", (int)strlen(c->name),
			 c->name);

	if (c->value != NULL) {
		n += snprintf(record + n, sizeof record - (size_t)n,
			      "\030%c*\001%s", c->revision, c->value);
	}
	leaf_add(l, false, slice_of(place, c->value == NULL ? 18 : 17),
		 slice_of(record, (size_t)n));
}

struct world {
	char path[256];
	int fd;
	uint8_t scheduled; /* the revision of a compaction that has begun */
	struct test_loop loop;
	struct store_registry registry;
	struct store *st;
	bool done;
	char text[256]; /* what the last call has read */
};

/* Leaves out the change `missing`, unless that is SIZE_MAX. */
static void write_file(const struct world *w, size_t missing)
{
	uint8_t file[PAGES][PAGE_BYTES] = {0};
	uint8_t paged[16] = {3}, meta[96] = {0};
	uint8_t scheduled[17] = {[7] = w->scheduled, '_'};
	struct leaf inline_meta = leaf_begin(meta + 16, 0, 1);
	struct leaf root = leaf_begin(file[BOLT_ROOT_PAGE], BOLT_ROOT_PAGE, 2);
	struct leaf keys =
	    leaf_begin(file[3], 3, KV_COUNT(changes) - (missing != SIZE_MAX));

	bolt_put_meta(file[0], PAGE_BYTES, PAGES);
	leaf_add(&inline_meta, false, slice_str("scheduledCompactRev"),
		 slice_of(scheduled, sizeof scheduled));
	leaf_add(&root, true, slice_str("key"), slice_of(paged, sizeof paged));
	leaf_add(&root, true, slice_str("meta"), slice_of(meta, sizeof meta));
	for (size_t i = 0; i < KV_COUNT(changes); i++) {
		if (i != missing) {
			add_change(&keys, &changes[i]);
		}
	}
	assert_int_equal(pwrite(w->fd, file, sizeof file, 0), sizeof file);
}

static int set_up(void **state)
{
	struct world *w = test_calloc(1, sizeof *w);
	const char *tmp = getenv("TMPDIR");

	(void)snprintf(w->path, sizeof w->path, "%s/kvtest-snapshot-XXXXXX",
		       tmp == NULL ? "/tmp" : tmp);
	w->fd = mkstemp(w->path);
	assert_true(w->fd >= 0);
	write_file(w, SIZE_MAX);
	*state = w;
	return 0;
}

static int tear_down(void **state)
{
	struct world *w = *state;

	(void)close(w->fd);
	(void)unlink(w->path);
	test_free(w);
	return 0;
}

/* ---- calls ---- */

static int open_view(struct world *w, const char *options)
{
	char uri[512];

	w->st = NULL;
	w->registry = (struct store_registry){0};
	test_loop_open(&w->loop);
	if (w->loop.sched == NULL ||
	    store_register(&w->registry, &store_file_ops, NULL) != KV_OK) {
		return KV_NO_MEMORY;
	}
	(void)snprintf(uri, sizeof uri, "file:%s?prefix=/t%s", w->path,
		       options);
	return store_open(&w->registry, w->loop.sched, uri, 0, &w->st, NULL);
}

static void close_view(struct world *w)
{
	if (w->st != NULL) {
		store_close(w->st, NULL, NULL);
	}
	test_loop_close(&w->loop);
	store_registry_free(&w->registry);
}

static void await(struct world *w)
{
	w->done = false;
	test_loop_until(&w->loop, &w->done);
}

static void note(struct world *w, struct slice key, struct slice value)
{
	size_t n = strlen(w->text);

	(void)snprintf(w->text + n, sizeof w->text - n, "%.*s=%.*s ",
		       (int)key.n, key.p, (int)value.n,
		       value.n > 0 ? (const char *)value.p : "");
}

static void scan_cb(struct store_scan *req)
{
	struct world *w = req->data;

	for (size_t i = 0; req->page != NULL && i < req->page->n; i++) {
		note(w, req->page->pairs[i].key, req->page->pairs[i].value);
	}
	if (req->page != NULL && req->page->more) {
		note(w, slice_str("more"), slice_str(""));
	}
	store_page_free(req->page);
	w->done = true;
}

static int scan(struct world *w, struct store_scan req)
{
	w->text[0] = '\0';
	req.cb = scan_cb;
	req.data = w;
	if (store_scan(w->st, &req) == KV_OK) {
		await(w);
	}
	return req.err.status;
}

static void history_cb(struct store_history *req)
{
	struct world *w = req->data;

	for (size_t i = 0; req->err.status == KV_OK && i < req->n; i++) {
		note(w, req->events[i].key, req->events[i].value);
		req->after = req->events[i].revision;
	}
	w->done = true;
}

static int list_history(struct world *w, uint32_t limit)
{
	struct store_history req = {
	    .limit = limit, .cb = history_cb, .data = w};

	w->text[0] = '\0';
	do {
		if (store_history(w->st, &req) == KV_OK) {
			await(w);
		}
	} while (req.err.status == KV_OK && req.more);
	return req.err.status;
}

static void next_cb(struct store_next *req)
{
	struct world *w = req->data;

	for (size_t i = 0; req->batch != NULL && i < req->batch->n; i++) {
		note(w, req->batch->changes[i].key,
		     req->batch->changes[i].value);
	}
	store_batch_free(req->batch);
	w->done = true;
}

/* Takes the first batch, and one that reaches revision 5. */
static int watch(struct world *w, struct store_watch_params p)
{
	struct store_watch *opened = store_watch_open(w->st, &p);
	int rv = opened == NULL ? KV_NO_MEMORY : KV_OK;

	w->text[0] = '\0';
	for (int i = 0; rv == KV_OK && i < 2; i++) {
		struct store_next req = {.want = 5, .cb = next_cb, .data = w};

		if (store_watch_next(opened, &req) == KV_OK) {
			await(w);
		}
		rv = req.err.status;
	}
	if (opened != NULL) {
		store_watch_close(opened);
	}
	return rv;
}

static void expect_scan(struct world *w, struct store_scan req,
			const char *text)
{
	assert_int_equal(scan(w, req), KV_OK);
	assert_string_equal(w->text, text);
}

/* ---- tests ---- */

static void pages_begin_and_end_where_they_are_asked_to(void **state)
{
	struct slice named[] = {slice_str("/a"), slice_str("/d"),
				slice_str("/d0")};
	struct world *w = *state;

	assert_int_equal(open_view(w, ""), KV_OK);
	expect_scan(w, (struct store_scan){0}, "/d/x=6 /d/y=3 /d0=4 ");
	expect_scan(w, (struct store_scan){.dir = slice_str("/d")},
		    "/d/x=6 /d/y=3 ");
	expect_scan(w, (struct store_scan){.limit = 2}, "/d/x=6 /d/y=3 more= ");
	expect_scan(w, (struct store_scan){.max_bytes = 1}, "/d/x=6 more= ");
	expect_scan(
	    w,
	    (struct store_scan){.after = slice_str("/d/x"), .names_only = true},
	    "/d/y= /d0= ");
	expect_scan(w, (struct store_scan){.keys = named, .n_keys = 3},
		    "/d0=4 ");
	close_view(w);
	assert_int_equal(open_view(w, "&at=r3"), KV_OK);
	expect_scan(w, (struct store_scan){0}, "/a=1 /d/x=2 /d/y=3 /d0=4 ");
	assert_int_equal(store_past(w->st).revision, 3);
	close_view(w);
}

static void a_page_of_the_history_may_end_within_a_revision(void **state)
{
	struct world *w = *state;

	assert_int_equal(open_view(w, ""), KV_OK);
	for (uint32_t limit = 0; limit < 5; limit++) {
		assert_int_equal(list_history(w, limit), KV_OK);
		assert_string_equal(w->text,
				    "/a=1 /d/x=2 /d/y=3 /d0=4 /a= /d/x=6 ");
	}
	close_view(w);
}

static void a_watch_returns_no_changes(void **state)
{
	struct world *w = *state;

	assert_int_equal(open_view(w, ""), KV_OK);
	assert_int_equal(watch(w, (struct store_watch_params){.after = 5}),
			 KV_OK);
	assert_string_equal(w->text, "");
	assert_int_equal(
	    watch(w, (struct store_watch_params){.key = slice_str("/d0")}),
	    KV_OK);
	assert_string_equal(w->text, "/d0=4 ");
	assert_int_equal(watch(w, (struct store_watch_params){.after = 2}),
			 KV_HISTORY_LOST);
	close_view(w);
}

static void the_store_closes_while_it_loads(void **state)
{
	struct world *w = *state;
	struct store_next req = {.cb = next_cb, .data = w};
	struct store_watch_params p = {0};

	assert_int_equal(open_view(w, ""), KV_OK);
	assert_int_equal(store_watch_next(store_watch_open(w->st, &p), &req),
			 KV_OK);
	close_view(w);
	assert_int_equal(req.err.status, KV_CANCELED);
}

static void a_missing_change_is_damage(void **state)
{
	struct world *w = *state;

	for (size_t missing = 0; missing + 1 < KV_COUNT(changes); missing++) {
		write_file(w, missing);
		assert_int_equal(open_view(w, ""), KV_OK);
		/* The last change of a revision leaves no gap. */
		assert_int_equal(scan(w, (struct store_scan){0}),
				 missing == 3 ? KV_OK : KV_BROKEN);
		close_view(w);
	}
}

static void an_unfinished_compaction_counts(void **state)
{
	struct world *w = *state;

	w->scheduled = 4;
	write_file(w, 0);
	assert_int_equal(open_view(w, "&at=r3"), KV_OK);
	assert_int_equal(scan(w, (struct store_scan){0}), KV_BAD_ARGUMENT);
	close_view(w);
	assert_int_equal(open_view(w, "&at=r4"), KV_OK);
	expect_scan(w, (struct store_scan){0}, "/d/x=2 /d/y=3 /d0=4 ");
	close_view(w);
}

static void a_file_that_changes_is_not_read_any_further(void **state)
{
	struct world *w = *state;

	assert_int_equal(open_view(w, ""), KV_OK);
	assert_int_equal(scan(w, (struct store_scan){0}), KV_OK);
	assert_int_equal(ftruncate(w->fd, (off_t)(PAGES + 1) * PAGE_BYTES), 0);
	assert_int_equal(scan(w, (struct store_scan){0}), KV_BROKEN);
	close_view(w);
}

static int read_everything(void *ctx)
{
	struct world *w = ctx;
	int rv = open_view(w, "&at=r5");

	if (rv == KV_OK) {
		rv = list_history(w, 2);
	}
	if (rv == KV_OK) {
		rv = scan(w, (struct store_scan){0});
	}
	if (rv == KV_OK) {
		rv = watch(
		    w, (struct store_watch_params){.key = slice_str("/d0")});
	}
	close_view(w);
	return rv;
}

static void any_allocation_may_fail(void **state)
{
	assert_true(sweep_run(read_everything, *state) > 40);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(pages_begin_and_end_where_they_are_asked_to),
	    TEST(a_page_of_the_history_may_end_within_a_revision),
	    TEST(a_watch_returns_no_changes),
	    TEST(the_store_closes_while_it_loads),
	    TEST(a_missing_change_is_damage),
	    TEST(an_unfinished_compaction_counts),
	    TEST(a_file_that_changes_is_not_read_any_further),
	    TEST(any_allocation_may_fail),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
