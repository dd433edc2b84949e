/* merge_witness.c: stops the merge at a key which proves that the source went
 * back (agent/rules/identity/row_compare.h). */
#include "agent/read/merge/merge_int.h"

#include "agent/write/history.h"

static void reread_cb(struct named *read)
{
	struct merge *m = read->data;

	if (read->err.status != KV_OK) {
		m->source.err = read->err;
		blame_store(&m->source.err, COUNT_SOURCE);
	} else if (named_compare(read, read->keys[0], ROW_AT_SOURCE,
				 merge_ledger_head(m)) == ROW_OLDER) {
		history_fail_went_back(read->keys[0], &m->source.err);
	} else {
		m->is_head_reread = true;
	}
	named_free(read);
	sched_post(m->p.sched, &m->task);
}

/* A page may have been read ahead, or as of an earlier index. Only a read that
 * begins after the row was loaded is proof. */
static void reread_head(struct merge *m, struct slice source_key)
{
	m->reread = (struct named){.store = m->p.source,
				   .epoch = m->p.source_epoch,
				   .side = "source",
				   .names_only = true,
				   .cb = reread_cb,
				   .data = m};
	named_add(&m->reread, source_key);
	named_start(&m->reread);
}

/* A row with a later index than the whole page was saved since the page was
 * read, from the same history. */
static bool seems_older(const struct merge_item *item)
{
	return row_compare(ROW_AT_SOURCE, item->row, item->source) ==
		   ROW_OLDER &&
	       item->row->source_index <= item->source_at;
}

bool merge_admits(struct merge *m, const struct merge_item *item)
{
	bool has_values = !item->source_is_bare && !item->target_is_bare;

	if (!m->p.has_witnesses || item->row == NULL) {
		return true;
	}
	if (has_values &&
	    row_index_is_reused(item->row, item->source, item->target)) {
		history_fail_went_back(item->source_key, &m->source.err);
		return false;
	}
	if (seems_older(item) && !m->is_head_reread) {
		reread_head(m, item->source_key);
		return false;
	}
	m->is_head_reread = false;
	return true;
}
