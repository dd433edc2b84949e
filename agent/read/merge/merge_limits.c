/* merge_limits.c: in a dry run, has the target find out its limits before the
 * first large value is judged (store/internal/limits.h). */
#include "agent/read/merge/merge_int.h"

#include "store/internal/limits.h"

static void asked_cb(struct named *read)
{
	struct merge *m = read->data;

	if (read->err.status != KV_OK) {
		m->target.err = read->err;
		blame_store(&m->target.err, COUNT_TARGET);
	} else if (!m->closing) {
		m->has_limits = true;
		merge_map_source_head(m);
	}
	named_free(read);
	sched_post(m->p.sched, &m->task);
}

bool merge_needs_limits(const struct merge *m)
{
	if (m->has_limits || m->p.target == NULL) {
		return false;
	}
	if (!m->source.has_head || m->source.head.refused != NULL) {
		return false;
	}
	return store_limits_matter(m->p.target,
				   merge_side_pair(&m->source)->value.n);
}

void merge_ask_limits(struct merge *m)
{
	store_want_limits(m->p.target);
	m->reread = (struct named){.store = m->p.target,
				   .names_only = true,
				   .cb = asked_cb,
				   .data = m};
	named_add(&m->reread, m->source.head.key);
	named_start(&m->reread);
}
