/* test_revalidate.c: a listing is current until another client changes its
 * directory, and not a moment longer. */
#include "store/internal/revalidate.h"
#include "tests/conformance/suite.h"

enum { ANSWER_MS = 60000 };

struct revalidation {
	struct store_revalidate req;
	unsigned called;
};

static void revalidated_cb(struct store_revalidate *req)
{
	kv_container_of(req, struct revalidation, req)->called++;
}

static struct store_listing scan_dir(struct world *w)
{
	struct call *c = do_scan(w, w->st, store_scan, S("/d"), NOTHING, 0);
	const struct store_page *page = c->u.scan.page;
	struct store_listing l = {.dir = S("/d")};
	struct slice *keys;

	expect_status(c, KV_OK);
	keys = arena_alloc(&w->arena, page->n * sizeof *keys);
	for (size_t i = 0; i < page->n; i++) {
		keys[i] = page->pairs[i].key;
		l.newest = KV_MAX(l.newest, page->pairs[i].index);
	}
	l.keys = keys;
	l.n = page->n;
	l.at = page->at;
	l.epoch = page->origin.epoch;
	return l;
}

/* If Consul seems far, as on a busy machine, a page is only known to be as new
 * as the scan before it. Such a listing cannot be revalidated. */
static struct store_listing list_dir(struct world *w)
{
	struct store_listing l = scan_dir(w);

	return l.newest <= l.at ? l : scan_dir(w);
}

static struct store_revalidate revalidate(struct world *w,
					  struct store_listing *l)
{
	struct revalidation v = {.req = {.listing = l, .cb = revalidated_cb}};

	expect_code(store_revalidate(w->st, &v.req), KV_OK);
	assert_true(world_run_until(w, &v.called, ANSWER_MS));
	expect_code(v.req.err.status, KV_OK);
	return v.req;
}

static void fill_dir(struct world *w, const char *value)
{
	need(w->be->ops->has_servers, "revalidation");
	(void)put_ok(w, "/d/old", value);
	(void)put_ok(w, "/d/young", value);
}

void a_listing_stays_current_while_other_keys_change(void **state)
{
	struct world *w = *state;
	struct store_listing l;

	fill_dir(w, "1");
	(void)put_ok(w, "/d/gone", "1");
	(void)delete_ok(w, "/d/gone");
	l = list_dir(w);
	for (int i = 0; i < 2; i++) {
		uint64_t index = put_ok(w, "/other", i == 0 ? "1" : "2");
		struct store_revalidate answer = revalidate(w, &l);

		assert_true(answer.is_current);
		assert_true(answer.origin.index >= index);
	}
}

/* Puts one key and deletes another; either may be NULL. */
static void expect_outdated(struct world *w, const char *put,
			    const char *deleted)
{
	for (int was_asked = 0; was_asked <= 1; was_asked++) {
		struct store_listing l;

		fill_dir(w, "1");
		l = list_dir(w);
		assert_true(!was_asked || revalidate(w, &l).is_current);
		if (put != NULL) {
			(void)put_ok(w, put, "2");
		}
		if (deleted != NULL) {
			expect_status(do_delete(w, w->st, S(deleted), true),
				      KV_OK);
		}
		assert_false(revalidate(w, &l).is_current);
		assert_false(revalidate(w, &l).is_current);
		(void)do_delete(w, w->st, S("/d"), true);
	}
}

void any_change_outdates_a_listing(void **state)
{
	struct world *w = *state;

	expect_outdated(w, "/d/old", NULL);
	expect_outdated(w, "/d/new", NULL);
	expect_outdated(w, NULL, "/d/old");
	expect_outdated(w, NULL, "/d/young");
	expect_outdated(w, NULL, "/d");
	expect_outdated(w, "/d/new", "/d/old");
}

void a_listing_of_another_connection_is_not_current(void **state)
{
	struct world *w = *state;
	struct store_listing l;
	struct revalidation v = {.req = {.listing = &l, .cb = revalidated_cb}};

	fill_dir(w, "1");
	l = list_dir(w);
	l.epoch++;
	if (store_revalidate(w->st, &v.req) == KV_OK) {
		assert_true(world_run_until(w, &v.called, ANSWER_MS));
	}
	assert_false(v.req.is_current);
}

void a_canceled_revalidation_hides_no_change(void **state)
{
	struct world *w = *state;
	struct store_listing l;
	struct revalidation v = {.req = {.listing = &l, .cb = revalidated_cb}};

	fill_dir(w, "1");
	l = list_dir(w);
	(void)put_ok(w, "/d/old", "2");
	expect_code(store_revalidate(w->st, &v.req), KV_OK);
	store_cancel(&v.req.req);
	assert_true(world_run_until(w, &v.called, ANSWER_MS));
	expect_code(v.req.err.status, KV_CANCELED);
	assert_false(revalidate(w, &l).is_current);
}
