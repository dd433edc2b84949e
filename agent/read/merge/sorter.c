/* sorter.c: returns a source's keys in the order of the target's names.
 * First, every page of the source is put into the table, each in a job of
 * the worker. Then the table is read page by page. */
#include "agent/read/merge/sorter.h"

#include "agent/rules/filter.h"
#include "state/scratch.h"
#include "store/base/job.h"
#include "store/internal/paging.h"

#define SORTER_ROWS 2000

struct sorter {
	struct sorter_params p;
	struct paced_scan scan;
	struct worker_job job;
	struct store_page *read; /* on its way into the table */
	struct state_sorted *rows;
	size_t n;
	struct arena arena;	  /* of rows */
	struct arena after_arena; /* of after */
	struct slice after; /* last key scanned; then: last key returned */
	struct kv_err err;
	struct store_origin origin;
	uint64_t at; /* lowest and highest index of the pages */
	uint64_t high;
	uint64_t read_at; /* the index to read at; 0: the present */
	struct scan_tally tally;
	uint64_t in_table;
	bool cleared;
	bool more;   /* the source has more pages */
	bool sorted; /* all of the source is in the table */
	bool scanning;
	bool canceled;
};

static void scan_next(struct sorter *s);

static void send_answer(struct sorter *s, struct store_page *page)
{
	struct kv_err err = s->err;

	kv_err_clear(&s->err);
	s->p.page(s->p.ctx, &err, page);
}

/* Remembers the key after which the next page begins. */
static void keep_after(struct sorter *s, struct slice key)
{
	arena_reset(&s->after_arena);
	s->after = slice_dup(&s->after_arena, key);
}

/* ---- pairs and rows -------------------------------------------------------*/

/* The members of a pair from `version` on are copied as one block, so that none
 * can be forgotten. They must not contain pointers. */
#define REST_OFFSET offsetof(struct store_pair, version)
#define REST_SIZE (sizeof(struct store_pair) - REST_OFFSET)

static_assert(REST_OFFSET == 3 * sizeof(struct slice) + sizeof(uint64_t),
	      "each member before `version` needs a column");

/* The row points into the pair. */
static struct state_sorted row_of(struct slice target_key,
				  const struct store_pair *pair)
{
	return (struct state_sorted){
	    .key = target_key,
	    .source_key = pair->key,
	    .value = pair->value,
	    .attrs = pair->attrs,
	    .index = pair->index,
	    .rest = slice_of((const uint8_t *)pair + REST_OFFSET, REST_SIZE)};
}

static struct store_pair pair_of(const struct state_sorted *row)
{
	struct store_pair pair = {.key = row->source_key,
				  .value = row->value,
				  .attrs = row->attrs,
				  .index = row->index};

	PRE(row->rest.n == REST_SIZE);
	memcpy((uint8_t *)&pair + REST_OFFSET, row->rest.p, REST_SIZE);
	return pair;
}

/* ---- out of the table -----------------------------------------------------*/

static struct store_page *build_page(struct sorter *s)
{
	struct store_page *page = kv_calloc(1, sizeof *page);

	page->arena = s->arena; /* the rows' bytes go with the page */
	arena_init(&s->arena);
	page->pairs =
	    arena_alloc(&page->arena, (s->n + 1) * sizeof *page->pairs);
	memset(page->pairs, 0, (s->n + 1) * sizeof *page->pairs);
	for (size_t i = 0; i < s->n; i++) {
		page->pairs[i] = pair_of(&s->rows[i]);
	}
	page->n = s->n;
	page->more = s->n > 0;
	page->at = s->at;
	page->origin = s->origin;
	if (s->p.epoch != NULL) {
		/* The connection was checked when the page was read. It may be
		 * another one by the time the caller compares it. */
		page->origin.epoch = *s->p.epoch;
	}
	return page;
}

static void out_work(struct worker_job *job)
{
	struct sorter *s = kv_container_of(job, struct sorter, job);

	s->err.status = state_sort_page(s->p.state, s->p.route, s->after,
					SORTER_ROWS, s->p.page_bytes, &s->arena,
					&s->rows, &s->n, &s->err);
}

static void out_done(struct worker_job *job)
{
	struct sorter *s = kv_container_of(job, struct sorter, job);
	struct store_page *page = NULL;

	if (s->err.status == KV_OK) {
		page = build_page(s);
		if (s->n > 0) {
			keep_after(s, s->rows[s->n - 1].key);
		}
	}
	send_answer(s, page);
}

static void out_next(struct sorter *s)
{
	arena_reset(&s->arena);
	job_submit(s->p.worker, &s->job, out_work, out_done);
}

/* ---- into the table -------------------------------------------------------*/

static void in_work(struct worker_job *job)
{
	struct sorter *s = kv_container_of(job, struct sorter, job);

	if (!s->cleared &&
	    state_sort_clear(s->p.state, s->p.route, &s->err) != KV_OK) {
		return;
	}
	s->cleared = true;
	s->err.status =
	    state_sort_put(s->p.state, s->p.route, s->rows, s->n, &s->err);
}

static void in_done(struct worker_job *job)
{
	struct sorter *s = kv_container_of(job, struct sorter, job);
	struct store_page *page = s->read;

	if (s->err.status == KV_OK) {
		if (page->n > 0) {
			keep_after(s, paging_after(page));
		}
		s->more = page->more;
		s->in_table += s->n;
		tally_add(&s->tally, page);
	}
	store_page_free(page);
	s->read = NULL;
	if (s->err.status != KV_OK) {
		send_answer(s, NULL);
	} else if (s->more) {
		scan_next(s);
	} else {
		s->sorted = true;
		s->after = s->p.after;
		out_next(s);
	}
}

static void map_page(struct sorter *s)
{
	const struct store_page *page = s->read;

	arena_reset(&s->arena);
	s->n = 0;
	s->rows = arena_alloc(&s->arena, (page->n + 1) * sizeof *s->rows);
	for (size_t i = 0; i < page->n; i++) {
		const struct store_pair *pair = &page->pairs[i];
		struct slice key;

		if (!filter_notices(s->p.conf, pair->key)) {
			continue;
		}
		/* Keys without a name at the target sort before all others,
		 * which begin with a slash. */
		if (!filter_pass(s->p.conf, pair->key) ||
		    mapping_to_target(s->p.mapping, pair->key, &s->arena, &key,
				      NULL) != KV_OK) {
			key = mapping_nameless(&s->arena, pair->key);
		}
		s->rows[s->n++] = row_of(key, pair);
	}
}

static void put_page_in_table(struct sorter *s)
{
	s->origin = s->read->origin;
	s->at = s->at == 0 ? s->read->at : KV_MIN(s->at, s->read->at);
	s->high = KV_MAX(s->high, s->read->at);
	s->read_at = s->read_at == 0 ? s->read->at : s->read_at;
	map_page(s);
	if (s->p.source_page != NULL) {
		s->p.source_page(s->p.ctx, s->read);
	}
	job_submit(s->p.worker, &s->job, in_work, in_done);
}

/* A page of the source has come. If the source no longer has the state that the
 * earlier pages showed, the rest is read as it is now. */
static void scan_cb(struct store_scan *req)
{
	struct sorter *s = req->data;

	s->scanning = false;
	s->read = req->page;
	s->err = req->err;
	if (s->err.status == KV_HISTORY_LOST && req->at != 0 && !s->canceled) {
		kv_err_clear(&s->err);
		s->read_at = 0;
		scan_next(s);
		return;
	}
	if (s->err.status == KV_OK && s->p.epoch != NULL &&
	    s->read->origin.epoch != *s->p.epoch) {
		(void)kv_fail(&s->err, KV_NOT_REACHABLE,
			      "the connection to the source was replaced; its "
			      "identity must be checked first");
	}
	if (s->err.status != KV_OK) {
		store_page_free(s->read);
		s->read = NULL;
		send_answer(s, NULL);
		return;
	}
	put_page_in_table(s);
}

static void scan_next(struct sorter *s)
{
	memset(&s->scan, 0, sizeof s->scan);
	s->scan.req.after = s->after;
	s->scan.req.max_bytes = s->p.page_bytes;
	s->scan.req.at = s->read_at;
	s->scan.req.count = s->p.count;
	s->scan.req.with_acls = s->p.with_acls;
	s->scan.req.cb = scan_cb;
	s->scan.req.data = s;
	s->scanning = true;
	if (paced_scan(&s->scan, s->p.source, s->p.reads) != KV_OK) {
		s->scanning = false;
		s->err = s->scan.req.err;
		send_answer(s, NULL);
	}
}

/* ---- the interface --------------------------------------------------------*/

struct sorter *sorter_open(const struct sorter_params *p)
{
	struct sorter *s = kv_calloc(1, sizeof *s);

	PRE(p->worker != NULL && p->page != NULL);
	s->p = *p;
	return s;
}

void sorter_next(struct sorter *s)
{
	if (s->sorted) {
		out_next(s);
	} else {
		scan_next(s);
	}
}

bool sorter_is_one(const struct sorter *s)
{
	return s->at == s->high;
}

const struct scan_tally *sorter_tally(const struct sorter *s,
				      uint64_t *in_table)
{
	*in_table = s->in_table;
	return &s->tally;
}

void sorter_cancel(struct sorter *s)
{
	s->canceled = true;
	if (s->scanning) {
		paced_cancel(&s->scan);
	}
}

void sorter_free(struct sorter *s)
{
	if (s == NULL) {
		return;
	}
	PRE(!s->scanning && s->read == NULL);
	arena_free(&s->arena);
	arena_free(&s->after_arena);
	kv_free(s);
}
