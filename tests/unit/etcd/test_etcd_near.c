/* test_etcd_near.c: scans whose pages end where the server is asked to stop,
 * for trees of all kinds. Each key must come exactly once and in order, with
 * few requests, and the server may not have to look at the whole tree for each.
 *
 *   scan --> played server: a sorted list of names
 */
#include "store/etcd/etcd.h"
#include "tests/unit/etcd/test_etcd_played.h"

enum { KEYS = 2000, LIMIT = 20, PREFIX = 5 };
/* For each full page. */
#define REQUESTS_MAX 2.5
/* How often the server may look at each key, on average. If each page were
 * requested up to the end of the tree, it would be 50 times. */
#define VISITS_MAX 20.0

struct world {
	struct server s;
	struct store_registry registry;
	struct store *st;
	struct arena arena;
	struct slice names[KEYS]; /* as stored, ascending */
	size_t n;
	unsigned requests;
	uint64_t visits; /* keys in the ranges that were requested */
	struct store_scan scan;
	bool done;
	bool closed;
};

static struct world *world; /* the server's callbacks know no other way */

/* The first name that is not less than `key`. */
static size_t first_from(struct slice key)
{
	size_t i = 0;

	while (i < world->n && slice_cmp(world->names[i], key) < 0) {
		i++;
	}
	return i;
}

static void answer_range(struct conn *c, int32_t id,
			 const Etcdserverpb__RangeRequest *q)
{
	Etcdserverpb__RangeResponse m = ETCDSERVERPB__RANGE_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader h = ETCDSERVERPB__RESPONSE_HEADER__INIT;
	Etcdserverpb__KeyValue kvs[LIMIT], *list[LIMIT];
	size_t from = first_from(slice_of(q->key.data, q->key.len));
	size_t to = first_from(slice_of(q->range_end.data, q->range_end.len));

	assert_true(q->limit > 0 && q->limit <= LIMIT);
	h.cluster_id = 7;
	h.revision = 9;
	m.header = &h;
	m.kvs = list;
	m.count = to > from ? (int64_t)(to - from) : 0;
	m.n_kvs = KV_MIN((size_t)m.count, (size_t)q->limit);
	m.more = (size_t)m.count > m.n_kvs;
	for (size_t i = 0; i < m.n_kvs; i++) {
		etcdserverpb__key_value__init(&kvs[i]);
		kvs[i].key = etcd_bytes(world->names[from + i]);
		kvs[i].mod_revision = 3;
		list[i] = &kvs[i];
	}
	world->requests++;
	world->visits += (uint64_t)m.count;
	answer_with(c, id, &m.base);
}

static void on_message(struct conn *c, int32_t id, const char *path,
		       const uint8_t *p, size_t n)
{
	Etcdserverpb__RangeRequest *range;
	struct arena a = {0};

	assert_string_equal(path, "/etcdserverpb.KV/Range");
	assert_int_equal(etcd_unpack(&etcdserverpb__range_request__descriptor,
				     &a, p, n, &range, NULL),
			 KV_OK);
	answer_range(c, id, range);
	arena_free(&a);
}

/* ---- trees --------------------------------------------------------------- */

static uint64_t seed;

static uint64_t draw(void)
{
	seed ^= seed << 13;
	seed ^= seed >> 7;
	seed ^= seed << 17;
	return seed;
}

/* Each writes name number i, without the prefix, and returns its length. */
static int padded(char *b, size_t i)
{
	return sprintf(b, "%06zu", i);
}
static int decimal(char *b, size_t i)
{
	return sprintf(b, "key%zu", i);
}
static int hex(char *b, size_t i KV_UNUSED)
{
	return sprintf(b, "%016lx", draw());
}
static int binary(char *b, size_t i KV_UNUSED)
{
	uint64_t v = draw(), len = 1 + draw() % 8;

	memcpy(b, &v, 8);
	return (int)len;
}
/* All but the last bytes are the same in all names. */
static int long_names(char *b, size_t i)
{
	memset(b, 'x', 250);
	return 250 + sprintf(b + 250, "/%zu", i);
}
/* Far apart: each name is the beginning of the next one, for a while. */
static int deeper(char *b, size_t i)
{
	memset(b, 'a' + (int)(i / 200), i % 200 + 1);
	return (int)(i % 200) + 1;
}
static int directories(char *b, size_t i)
{
	return sprintf(b, "dir%02zu/key%04zu", i / 150, i % 150);
}
static int random_directories(char *b, size_t i)
{
	return sprintf(b, "%016lx/%zu", (i / 50 + 1) * 0x9e3779b97f4a7c15UL,
		       i % 50);
}
/* One huge directory between single keys. */
static int huge(char *b, size_t i)
{
	return i % 100 == 0 ? sprintf(b, "%c%zu", (int)('a' + i / 100), i)
			    : sprintf(b, "k/%zu", i);
}
static int words(char *b, size_t i KV_UNUSED)
{
	static const char *const w[] = {"alpha", "beta",  "gamma", "config",
					"host",	 "users", "prod",  "eu-west"};

	return sprintf(b, "%s/%s/%s-%lu", w[draw() % 8], w[draw() % 8],
		       w[draw() % 8], draw() % 1000);
}
/* The largest and the smallest bytes. */
static int extremes(char *b, size_t i KV_UNUSED)
{
	uint64_t bits = draw(), len = 1 + draw() % 40;

	for (size_t k = 0; k < len; k++) {
		b[k] = (char)(bits >> k & 1 ? 0xff : 0);
	}
	return (int)len;
}

static const struct {
	const char *what;
	int (*name)(char *b, size_t i);
} trees[] = {
    {"padded", padded},
    {"decimal", decimal},
    {"hex", hex},
    {"binary", binary},
    {"long names", long_names},
    {"deeper", deeper},
    {"directories", directories},
    {"random directories", random_directories},
    {"huge", huge},
    {"words", words},
    {"extremes", extremes},
};

/* Fills the server with the names, each behind "/app/". */
static void plant_tree(struct world *w, int (*name)(char *b, size_t i))
{
	char b[512] = "/app/";
	size_t n = 0;

	for (size_t i = 0; i < KEYS; i++) {
		size_t len = (size_t)name(b + PREFIX, i);

		w->names[i] = slice_dup(&w->arena, slice_of(b, PREFIX + len));
		assert_non_null(w->names[i].p);
	}
	qsort(w->names, KEYS, sizeof w->names[0], slice_order);
	for (size_t i = 0; i < KEYS; i++) {
		if (n == 0 || !slice_eq(w->names[n - 1], w->names[i])) {
			w->names[n++] = w->names[i];
		}
	}
	w->n = n;
}

/* ---- scans --------------------------------------------------------------- */

static void on_page(struct store_scan *req)
{
	((struct world *)req->data)->done = true;
}

struct reader {
	struct store_page *page; /* the last one */
	size_t n;		 /* keys that have come */
};

/* Reads the next page, and checks that no key is missing. False: it was the
 * last one. */
static bool read_page(struct world *w, struct reader *r, bool names_only)
{
	struct store_page *page;

	memset(&w->scan, 0, sizeof w->scan);
	if (r->page != NULL) {
		w->scan.after = r->page->pairs[r->page->n - 1].key;
	}
	w->scan.limit = LIMIT;
	w->scan.names_only = names_only;
	w->scan.cb = on_page;
	w->scan.data = w;
	w->done = false;
	assert_int_equal(store_scan(w->st, &w->scan), KV_OK);
	test_loop_until(&w->s.loop, &w->done);
	assert_int_equal(w->scan.err.status, KV_OK);
	store_page_free(r->page);
	page = r->page = w->scan.page;
	assert_true(page->n > 0 || !page->more);
	for (size_t i = 0; i < page->n; i++, r->n++) {
		assert_true(r->n < w->n);
		assert_true(slice_eq(page->pairs[i].key,
				     slice_of(w->names[r->n].p + PREFIX - 1,
					      w->names[r->n].n - PREFIX + 1)));
	}
	return page->more;
}

/* Reads the tree by two scans that take turns, one of them a little ahead. */
static void read_all(struct world *w)
{
	struct reader values = {0}, names = {0};
	bool more = read_page(w, &values, false), more_names = true;

	while (more || more_names) {
		more = more && read_page(w, &values, false);
		more_names = more_names && read_page(w, &names, true);
	}
	assert_int_equal(values.n, w->n);
	assert_int_equal(names.n, w->n);
	store_page_free(values.page);
	store_page_free(names.page);
}

static void on_closed(void *ctx)
{
	((struct world *)ctx)->closed = true;
}

static void world_open(struct world *w)
{
	struct kv_err err = {0};
	char uri[64];

	memset(w, 0, sizeof *w);
	world = w;
	server_open(&w->s, NULL, 0);
	w->s.asked = on_message;
	assert_int_equal(store_register(&w->registry, &store_etcd_ops, &err),
			 KV_OK);
	(void)snprintf(uri, sizeof uri, "etcd://127.0.0.1:%s/app", w->s.port);
	assert_int_equal(
	    store_open(&w->registry, w->s.loop.sched, uri, 0, &w->st, &err),
	    KV_OK);
}

static void world_close(struct world *w)
{
	store_close(w->st, on_closed, w);
	test_loop_until(&w->s.loop, &w->closed);
	server_close(&w->s);
	store_registry_free(&w->registry);
	arena_free(&w->arena);
}

static void every_key_comes_once_and_cheaply(void **state)
{
	static struct world w;

	(void)state;
	for (size_t i = 0; i < KV_COUNT(trees); i++) {
		for (uint64_t k = 1; k <= 2; k++) {
			double pages, requests, visits;

			seed = k * 0x2545f4914f6cdd1dULL;
			world_open(&w);
			plant_tree(&w, trees[i].name);
			read_all(&w);
			pages = 2 * ((double)w.n / (double)LIMIT + 1);
			requests = w.requests / pages;
			visits = (double)w.visits / (2 * (double)w.n);
			world_close(&w);
			if (requests > REQUESTS_MAX || visits > VISITS_MAX) {
				fail_msg("%s: %.2f requests a page, each key "
					 "visited %.1f times",
					 trees[i].what, requests, visits);
			}
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(every_key_comes_once_and_cheaply),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
