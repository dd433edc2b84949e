/* merge_side.c: the stream of one store, the source or the target.
 *
 * One page is being consumed while the next one is fetched. The source is read
 * as of one index, that of its first page, for as long as the store keeps this
 * history. When it is compacted away, the scan continues after its last key at
 * the present index. Pages are then read at different indexes, and
 * merge_source_low() is the lowest.
 *
 * If the mapping changes the order of the keys, a sorter (sorter.h) takes the
 * place of the source's scan. */
#include "agent/read/merge/merge_int.h"

#include "agent/rules/filter.h"
#include "store/base/point.h"
#include "store/internal/acls.h"
#include "store/internal/paging.h"

#define MERGE_PAGE_BYTES (2 * 1024 * 1024)

static void fetch_page(struct side *s);

/* Can the page be used? Not after an error, and not if it came from a
 * connection that the caller has not checked. */
static int check_page(struct side *s, const struct kv_err *err,
		      const struct store_page *page)
{
	if (err->status != KV_OK) {
		s->err = *err;
		blame_store(&s->err,
			    s == &s->m->source ? COUNT_SOURCE : COUNT_TARGET);
		return err->status;
	}
	if (s->epoch != NULL && page->origin.epoch != *s->epoch) {
		return kv_fail(&s->err, KV_NOT_REACHABLE,
			       "the connection to %s was replaced; "
			       "its identity must be checked first",
			       store_uri(s->store)->shown);
	}
	return KV_OK;
}

/* About how many bytes the page takes on the wire, in both directions, if its
 * values are read only where versions do not tell enough. Consul sends JSON
 * with values in Base64, and ZooKeeper needs a request and a Stat for each
 * znode. */
static uint64_t wire_bytes(const struct side *s, const struct store_page *page)
{
	uint64_t prefix = store_uri(s->store)->prefix_n;
	uint64_t bytes = 0;

	if (!store_capabilities(s->store)->names_tell_versions) {
		bytes = (paced_page_bytes(page) + page->skipped.bytes) * 4 / 3;
		return bytes +
		       (page->n + page->skipped.znodes) * (prefix + 150);
	}
	for (size_t i = 0; i < page->n; i++) {
		bytes += prefix + page->pairs[i].key.n + 30;
	}
	return bytes;
}

static void show_source_page(void *side, const struct store_page *page)
{
	struct merge *m = ((struct side *)side)->m;

	m->bytes += paced_page_bytes(page) + page->skipped.bytes;
	m->wire_bytes += wire_bytes(side, page);
	if (m->p.source_page != NULL && !m->closing) {
		m->p.source_page(m->p.ctx, page);
	}
}

void merge_map_source_head(struct merge *m)
{
	const struct store_pair *pair = merge_side_pair(&m->source);

	arena_reset(&m->scratch);
	env_map_and_check(m->p.conf, m->p.mapping, m->p.source, m->p.target,
			  pair->key, content_of_pair(pair), &m->scratch,
			  &m->source.head);
}

/* Keeps the page until the current one is consumed. */
static void keep_page(struct side *s, struct store_page *page)
{
	/* A sorter remembers by itself where it goes on. */
	if (page->n > 0 && s->sorter == NULL) {
		merge_key_set(&s->after, paging_after(page));
	}
	if (s == &s->m->target) {
		s->m->wire_bytes += wire_bytes(s, page);
	} else if (s->sorter == NULL) {
		show_source_page(s, page);
	}
	PRE(s->ahead == NULL);
	s->ahead = page;
	s->last_fetched = !page->more;
	s->origin = page->origin;
	if (s->read_at == 0 && !s->m->p.source_now) {
		s->read_at = page->at;
	}
	if (s == &s->m->source && page->more) {
		POINT("merge.page");
	}
}

/* A page or an error came from the store or the sorter. */
static void on_page(struct side *s, const struct kv_err *err,
		    struct store_page *page)
{
	struct merge *m = s->m;

	s->busy = false;
	if (!m->closing && check_page(s, err, page) == KV_OK) {
		keep_page(s, page);
	} else {
		store_page_free(page);
	}
	merge_step(m);
}

static void scan_cb(struct store_scan *req)
{
	struct side *s = req->data;

	if (req->err.status == KV_HISTORY_LOST && req->at != 0 &&
	    !s->m->closing) {
		s->busy = false;
		s->read_at = 0;
		fetch_page(s);
		if (!s->busy) {
			merge_step(s->m); /* the scan could not start, so no
					     callback will come */
		}
		return;
	}
	on_page(s, &req->err, req->page);
}

static void sorter_cb(void *ctx, const struct kv_err *err,
		      struct store_page *page)
{
	on_page(ctx, err, page);
}

/* Requests the next page, unless one is there or requested already. */
static void fetch_page(struct side *s)
{
	bool is_source = s == &s->m->source;

	if (s->busy || s->ahead != NULL || s->last_fetched ||
	    s->err.status != KV_OK) {
		return;
	}
	if (s->sorter != NULL) {
		s->busy = true;
		sorter_next(s->sorter);
		return;
	}
	memset(&s->scan, 0, sizeof s->scan);
	s->scan.req.after = merge_key_get(&s->after);
	s->scan.req.max_bytes = MERGE_PAGE_BYTES;
	s->scan.req.spare_values = s->m->p.skip_values;
	s->scan.req.names_only =
	    s->m->p.skip_values &&
	    store_capabilities(s->store)->names_tell_versions;
	s->ahead_is_bare = s->scan.req.names_only;
	s->scan.req.at = is_source ? s->read_at : 0;
	s->scan.req.count = is_source && s->m->p.count;
	s->scan.req.with_acls =
	    is_source ? s->m->p.with_source_acls : s->m->p.with_target_acls;
	s->scan.req.cb = scan_cb;
	s->scan.req.data = s;
	s->busy = true;
	if (paced_scan(&s->scan, s->store, is_source ? s->m->p.reads : NULL) !=
	    KV_OK) {
		s->busy = false;
		s->err = s->scan.req.err;
	}
}

const struct store_pair *merge_side_pair(const struct side *s)
{
	return &s->page->pairs[s->pos];
}

/* Checks that the keys ascend, and remembers the last one. The merge would take
 * a key that comes too late for absent, and its copy could be deleted. The
 * merge therefore ends with an error instead. */
static bool check_order(struct side *s, struct slice key)
{
	if (s->last_head.p != NULL &&
	    slice_cmp(merge_key_get(&s->last_head), key) >= 0) {
		(void)kv_fail(&s->err, KV_BROKEN,
			      "%s returned keys out of order; the comparison "
			      "stopped before it could delete a key by mistake",
			      store_uri(s->store)->shown);
		return false;
	}
	merge_key_set(&s->last_head, key);
	return true;
}

/* Changes to the next page. False: it is not there yet, or there is none. */
static bool next_page(struct side *s)
{
	if (s->ahead == NULL) {
		return false;
	}
	merge_note_pace(s->m);
	store_page_free(s->page);
	s->page = s->ahead;
	s->page_is_bare = s->ahead_is_bare;
	s->ahead = NULL;
	s->pos = s->acls_to = 0;
	if (s->page_is_bare && store_copies_acls(s->store)) {
		for (size_t i = 0; i < s->page->n; i++) {
			s->page->pairs[i].lacks_acl = true;
		}
	}
	s->at = s->page->at;
	s->gap_at = s->gap_at == 0 ? s->at : KV_MIN(s->gap_at, s->at);
	if (s == &s->m->source) {
		s->m->low = s->m->low == 0 ? s->at : KV_MIN(s->m->low, s->at);
		s->m->high = KV_MAX(s->m->high, s->at);
		tally_add(&s->m->tally, s->page);
	}
	return true;
}

/* Makes the current pair the head. False: the pair is left out, or s->err is
 * set. */
static bool fill_head(struct side *s)
{
	const struct store_pair *pair = merge_side_pair(s);
	struct merge *m = s->m;

	if (s == &m->target) {
		s->head.key = pair->key;
		s->head.refused = NULL;
		return check_order(s, pair->key);
	}
	if (pair->unreadable) {
		merge_hide_below(m, pair);
	}
	if (!filter_notices(m->p.conf, pair->key)) {
		return false;
	}
	merge_map_source_head(m);
	m->count++;
	if (s->head.key.n == 0) {
		return !filter_skips(m->p.conf, pair->leased);
	}
	return check_order(s, s->head.key);
}

/* True: there is a head, or the stream is at its end. False: a page is
 * outstanding, or s->err is set. */
bool merge_side_ready(struct side *s)
{
	while (!s->has_head && s->err.status == KV_OK) {
		if (s->page == NULL || s->pos >= s->page->n) {
			if (!next_page(s)) {
				fetch_page(s);
				return s->last_fetched && !s->busy;
			}
			fetch_page(s);
			continue;
		}
		s->has_head = fill_head(s);
		if (!s->has_head && s->err.status == KV_OK) {
			s->pos++;
		}
	}
	return s->has_head;
}

void merge_side_advance(struct side *s)
{
	s->has_head = false;
	s->pos++;
	s->gap_at = s->at;
}

/* The numbers of routes are small and positive. known.c has the negative ones.
 */
static int64_t sort_table(const struct merge_params *p)
{
	return p->route + ((int64_t)p->user << 40);
}

struct sorter *merge_open_sorter(struct merge *m)
{
	struct sorter_params p = {.source = m->p.source,
				  .conf = m->p.conf,
				  .mapping = m->p.mapping,
				  .worker = m->p.worker,
				  .state = m->p.state,
				  .route = sort_table(&m->p),
				  .epoch = m->p.source_epoch,
				  .after = merge_key_get(&m->source.after),
				  .page_bytes = MERGE_PAGE_BYTES,
				  .count = m->p.count,
				  .reads = m->p.reads,
				  .source_page = show_source_page,
				  .with_acls = m->p.with_source_acls,
				  .page = sorter_cb,
				  .ctx = &m->source};

	return sorter_open(&p);
}
