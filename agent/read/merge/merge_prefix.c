/* merge_prefix.c: the value at the prefix itself, with `prefix_value: auto`
 * (agent/rules/prefix_value.h). The scans leave it out. It is read by name at
 * both stores while their first pages are under way, and is the first key that
 * the merge reports. */
#include "agent/read/merge/merge_int.h"

#include "agent/rules/filter.h"
#include "agent/rules/prefix_value.h"
#include "store/internal/export.h"
#include "store/internal/prefix_key.h"

bool merge_wants_prefix(const struct merge_params *p)
{
	if (p->after.n > 0) {
		return false;
	}
	return p->conf->prefix_value == CONF_PREFIX_VALUE_AUTO &&
	       prefix_value_is_read(p->conf, p->source);
}

static void read_cb(struct named *read)
{
	struct side *s = read->data;

	if (read->page == NULL) {
		/* The scan's own error says more. */
		if (s->err.status == KV_OK) {
			s->err = read->err;
			blame_store(&s->err, s == &s->m->source ? COUNT_SOURCE
								: COUNT_TARGET);
		}
		named_free(read);
	}
	sched_post(s->m->p.sched, &s->m->task);
}

static bool is_read(const struct side *s)
{
	return s->prefix.page != NULL;
}

static void start_read(struct side *s, const char *name)
{
	if (is_read(s) || named_is_busy(&s->prefix) || s->err.status != KV_OK) {
		return;
	}
	s->prefix = (struct named){.store = s->store,
				   .epoch = s->epoch,
				   .side = name,
				   .with_acls = s->m->p.acls.target != NULL,
				   .cb = read_cb,
				   .data = s};
	named_add(&s->prefix, slice_str(STORE_PREFIX_KEY));
	named_start(&s->prefix);
}

bool merge_prefix_ready(struct merge *m)
{
	bool reads_target =
	    m->p.target != NULL && store_holds_prefix_value(m->p.target);

	if (!m->is_prefix_due) {
		return true;
	}
	start_read(&m->source, "source");
	if (reads_target) {
		start_read(&m->target, "target");
	}
	return is_read(&m->source) && (!reads_target || is_read(&m->target));
}

static const struct store_pair *pair_of(const struct side *s)
{
	return is_read(s) ? named_find(&s->prefix, slice_str(STORE_PREFIX_KEY))
			  : NULL;
}

/* Would the source show a value that it had? */
static bool can_show_value(const struct merge *m)
{
	const struct store_pair *source = pair_of(&m->source);

	/* Most formats have no name for it. */
	if (store_reads_exports(m->p.source) &&
	    store_uri(m->p.source)->prefix_n == 0) {
		return false;
	}
	return source == NULL || !source->unreadable;
}

/* Without a ledger, only the target shows that a value was emptied or deleted.
 */
static bool is_shown_as_extra(const struct merge *m)
{
	return m->p.shows_foreign_prefix && can_show_value(m) &&
	       prefix_value_is_set(pair_of(&m->target)) &&
	       prefix_value_is_read(m->p.conf, m->p.target);
}

static void fill_source(struct merge *m, const struct store_pair *pair,
			struct merge_item *item)
{
	struct env_key mapped;

	if (filter_skips(m->p.conf, pair->leased)) {
		item->skipped = true;
		item->source_at = KV_MAX(item->source_at, pair->index);
		return;
	}
	arena_reset(&m->inverse);
	env_map_and_check(m->p.conf, m->p.mapping, m->p.source, m->p.target,
			  pair->key, content_of_pair(pair), &m->inverse,
			  &mapped);
	item->source = pair;
	item->source_created = store_pair_created(pair);
	item->refused = mapped.refused;
	item->cause = mapped.cause;
}

/* Shows the source's value to the caller as a page of its own. */
static void show_source(struct merge *m)
{
	const struct store_page *read = m->source.prefix.scans[0].page;
	struct store_page page = {.pairs = read->pairs,
				  .n = read->n,
				  .at = read->at,
				  .origin = read->origin,
				  .dropped = read->dropped};

	m->count++;
	if (m->p.source_page != NULL) {
		m->p.source_page(m->p.ctx, &page);
	}
}

bool merge_report_prefix(struct merge *m)
{
	struct slice key = slice_str(STORE_PREFIX_KEY);
	const struct store_pair *source = pair_of(&m->source);
	struct state_row *row = merge_ledger_head(m);
	struct merge_item item = {.key = key,
				  .item_key = key,
				  .source_key = key,
				  .source_at = m->source.prefix.page->at,
				  .target_at = m->target.gap_at};
	bool is_key, is_reported, go_on = true;

	if (row != NULL && slice_eq(row->key, key)) {
		item.row = row;
	}
	if (is_read(&m->target)) {
		item.target_at = m->target.prefix.page->at;
	}
	is_key = prefix_value_is_key(source, item.row);
	is_reported = is_key || is_shown_as_extra(m);
	if (is_key && source != NULL) {
		fill_source(m, source, &item);
	}
	if (is_reported) {
		item.target = pair_of(&m->target);
		merge_check_target(m, &item);
	}
	acl_convert_row(item.row != NULL ? row : NULL, item.source,
			item.target);
	merge_decide_acl(m, &item);
	if (!merge_admits(m, &item)) {
		return true;
	}
	if (is_key && source != NULL) {
		show_source(m);
	}
	if (is_reported || item.row != NULL) {
		go_on = m->p.item(m->p.ctx, &item);
	}
	m->ledger.pos += item.row != NULL ? 1 : 0;
	m->is_prefix_due = false;
	named_free(&m->source.prefix);
	named_free(&m->target.prefix);
	return go_on;
}
