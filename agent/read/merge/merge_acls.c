/* merge_acls.c: reads the ACLs that the scans have left out, where the ledger
 * does not vouch for them (agent/rules/acl.h). When one key needs them, the
 * following keys of the same pages are looked at too, and all are read at once.
 */
#include <stdlib.h>

#include "agent/read/merge/merge_int.h"
#include "agent/rules/filter.h"
#include "store/internal/znode_acl.h"

/* The limits of one round. A read by name also returns the values. */
#define ROUND_KEYS 2048
#define ROUND_BYTES ((size_t)4 * 1024 * 1024)
#define BARE_BYTES ((size_t)64 * 1024)

void merge_decide_acl(const struct merge *m, struct merge_item *item)
{
	struct acl_facts facts = {
	    .source = item->source, .target = item->target, .row = item->row};

	item->acl = acl_decide(&m->p.acls, &facts);
	if (item->acl.verdict == ACL_REFUSE && item->refused == NULL) {
		item->refused = item->acl.refused;
		item->cause = STATE_CAUSE_ACL;
	}
}

/* ---- the answers ---- */

/* Both structs begin with their key. */
static void *find(const void *items, size_t n, size_t size, struct slice key)
{
	static_assert(offsetof(struct store_pair, key) == 0 &&
			  offsetof(struct state_row, key) == 0,
		      "slice_order() compares them");
	return n == 0 ? NULL : bsearch(&key, items, n, size, slice_order);
}

static struct store_pair *find_pair(const struct side *s, struct slice key)
{
	return s->page == NULL ? NULL
			       : find(s->page->pairs, s->page->n,
				      sizeof *s->page->pairs, key);
}

/* A value must not get an ACL that it never had. */
static void take_acl(struct side *s, struct store_pair *pair)
{
	const struct store_pair *now = named_find(&s->acls, pair->key);

	if (!pair->lacks_acl || now == NULL || now->unreadable ||
	    now->acl_stamp != pair->acl_stamp) {
		return;
	}
	if (now->acl_stamp != 0 ||
	    store_version_eq(now->version, pair->version)) {
		pair->attrs =
		    znode_acl_replace(&s->page->arena, pair->attrs, now->attrs);
		pair->lacks_acl = false;
	}
}

static void read_cb(struct named *read)
{
	struct side *s = read->data;
	struct merge *m = s->m;

	if (read->page == NULL) {
		s->err = read->err;
		blame_store(&s->err,
			    s == &m->source ? COUNT_SOURCE : COUNT_TARGET);
		m->source.acls_to = 0;
	}
	for (size_t i = s->pos; read->page != NULL && i < s->page->n; i++) {
		take_acl(s, &s->page->pairs[i]);
	}
	named_free(read);
	sched_post(m->p.sched, &m->task);
}

/* ---- which keys ---- */

/* Do the target's page and the ledger's show what these have of the key? */
static bool is_in_sight(const struct merge *m, struct slice key)
{
	const struct store_page *page = m->target.page;
	const struct rows *rows = &m->ledger.page;

	if (m->target.has_head && page->more &&
	    slice_cmp(key, page->pairs[page->n - 1].key) > 0) {
		return false;
	}
	if (m->ledger.pos == rows->n) {
		return true; /* there are no more rows */
	}
	return (m->ledger.last_fetched && !m->ledger.has_ahead) ||
	       slice_cmp(key, rows->rows[rows->n - 1].key) <= 0;
}

static size_t add_read(struct side *s, const struct store_pair *pair)
{
	if (pair == NULL || !pair->lacks_acl) {
		return 0;
	}
	named_add(&s->acls, pair->key);
	return pair->bare || s->page_is_bare ? BARE_BYTES : pair->value.n;
}

static void choose_keys(struct merge *m)
{
	struct side *source = &m->source;
	struct arena arena = {0};
	size_t i = source->pos, n = 0, bytes = 0;

	for (; i < source->page->n && n < ROUND_KEYS && bytes < ROUND_BYTES;
	     i++) {
		struct acl_facts f = {.source = &source->page->pairs[i]};
		struct slice key;

		if (!filter_pass(m->p.conf, f.source->key) ||
		    filter_skips(m->p.conf, f.source->leased) ||
		    mapping_to_target(m->p.mapping, f.source->key, &arena, &key,
				      NULL) != KV_OK) {
			continue;
		}
		if (i > source->pos && !is_in_sight(m, key)) {
			break;
		}
		f.target = find_pair(&m->target, key);
		f.row = find(m->ledger.page.rows, m->ledger.page.n,
			     sizeof *f.row, key);
		if (acl_decide(&m->p.acls, &f).verdict == ACL_READ) {
			bytes += add_read(source, f.source);
			bytes += add_read(&m->target, f.target);
			n++;
		}
	}
	source->acls_to = i;
	arena_free(&arena);
}

static void prepare_read(struct side *s, const char *name)
{
	s->acls = (struct named){.store = s->store,
				 .epoch = s->epoch,
				 .side = name,
				 .with_acls = true,
				 .cb = read_cb,
				 .data = s};
}

bool merge_wait_for_acls(struct merge *m, const struct merge_item *item)
{
	struct side *sides[] = {&m->source, &m->target};
	bool waits = false;

	if (item->acl.verdict != ACL_READ || item->outside ||
	    m->source.pos < m->source.acls_to) {
		return false;
	}
	prepare_read(&m->source, "source");
	prepare_read(&m->target, "target");
	choose_keys(m);
	for (size_t i = 0; i < KV_COUNT(sides); i++) {
		if (sides[i]->acls.n_keys > 0) {
			named_start(&sides[i]->acls);
			waits = true;
		}
	}
	return waits;
}
