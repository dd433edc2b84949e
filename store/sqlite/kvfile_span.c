/* kvfile_span.c: which revisions does the history cover, and when was each one
 * written? Both a view and the list of changes need to know. schema.h explains
 * the tables. */
#include <inttypes.h>

#include "store/base/text/time_text.h"
#include "store/sqlite/kvfile_sql.h"
#include "store/sqlite/moment.h"

int kvfile_read_span(struct kvfile *f, struct kvfile_span *span,
		     struct kv_err *err)
{
	struct query q = query_of(f, KVFILE_SPAN);
	int rc;

	if (!f->has[SCHEMA_HISTORY]) {
		/* A view that is fixed has seen a history in this file. */
		return kv_fail(
		    err, f->view.fixed ? KV_HISTORY_LOST : KV_BAD_ARGUMENT,
		    "%s: this file keeps no history; add history=30d to its "
		    "URI where it is the target, and history begins then",
		    f->path);
	}
	if (!query_need_row(&q)) {
		return kvfile_fail(f, q.rc, "reading its history", err);
	}
	span->oldest.revision = query_uint(&q, SPAN_FLOOR);
	span->oldest.time_ms = query_uint(&q, SPAN_OLDEST_MS);
	span->newest_ms = query_uint(&q, SPAN_NEWEST_MS);
	span->keep_ms = query_uint(&q, SPAN_KEEP_MS);
	rc = query_close(&q);
	POST(rc == SQLITE_OK);
	return KV_OK;
}

int kvfile_fail_too_old(const struct kvfile *f, const struct kvfile_span *span,
			int status, struct kv_err *err)
{
	const char *dots = f->view.undoes_deletes ? MOMENT_ONWARD : "";
	char time[TIME_TEXT_MAX];

	return kv_fail(err, status,
		       "%s: %s; the oldest moment is at=%s%s (r%" PRIu64 "%s)",
		       f->path,
		       status == KV_HISTORY_LOST
			   ? "the history was pruned while it was read"
			   : "its history does not go back that far",
		       time_text_ms(span->oldest.time_ms, time), dots,
		       span->oldest.revision, dots);
}

int kvfile_find_write(struct kvfile *f, uint64_t revision,
		      struct store_moment *write)
{
	struct query q = query_of(f, KVFILE_TIME);

	query_bind_uint(&q, 1, revision);
	if (query_need_row(&q)) {
		write->revision = query_uint(&q, TIME_FIRST_REVISION);
		write->time_ms = query_uint(&q, TIME_MS);
	}
	return query_close(&q);
}
