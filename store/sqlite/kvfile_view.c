/* kvfile_view.c: begins a read, and decides which revision it shows.
 *
 * With the option `at`, a store is a view of the past. Its first read chooses
 * the revision, and each read checks that the history still has it. The source
 * of a restore keeps its transaction open, so that it does not see what is
 * pruned meanwhile.
 *
 * With at=MOMENT.., the view shows the newest revision, but ignores the deletes
 * after MOMENT. A key that was deleted since then has its last value. */
#include <inttypes.h>

#include "store/base/text/time_text.h"
#include "store/sqlite/kvfile_sql.h"

static bool is_too_old(const struct kvfile_view *v,
		       const struct kvfile_span *span)
{
	return v->by_revision ? v->at.revision < span->oldest.revision
			      : v->at.time_ms < span->oldest.time_ms;
}

static bool is_in_future(const struct kvfile_view *v,
			 const struct kvfile_span *span, uint64_t newest)
{
	return v->by_revision
		   ? v->at.revision > newest
		   : v->at.time_ms > KV_MAX(v->opened_ms, span->newest_ms);
}

/* Sets at.revision to the last revision from `low` to `high` that was written
 * by at.time_ms. Times ascend with revisions, so a binary search finds it. */
static int search_by_time(struct kvfile *f, uint64_t low, uint64_t high,
			  struct kv_err *err)
{
	while (low < high) {
		uint64_t middle = high - (high - low) / 2;
		struct store_moment write = {0};
		int rc = kvfile_find_write(f, middle, &write);

		if (rc != SQLITE_OK) {
			return kvfile_fail(f, rc, "reading its history", err);
		}
		if (write.time_ms <= f->view.at.time_ms) {
			low = middle;
		} else {
			high = write.revision - 1;
		}
	}
	f->view.at.revision = low;
	return KV_OK;
}

/* Checks the option `at`. If it names a time, sets at.revision. */
static int resolve_at(struct kvfile *f, const struct kvfile_span *span,
		      uint64_t newest, struct kv_err *err)
{
	struct kvfile_view *v = &f->view;
	char time[TIME_TEXT_MAX];
	int rv;

	/* at=0s is the newest revision, even if the clock is wrong. */
	if (!v->by_revision && v->at.time_ms == v->opened_ms) {
		v->at.revision = newest;
		return KV_OK;
	}
	if (is_too_old(v, span)) {
		return kvfile_fail_too_old(f, span, KV_BAD_ARGUMENT, err);
	}
	if (is_in_future(v, span, newest)) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s: option at is in the future; it is now %s, "
			       "and the newest revision is r%" PRIu64,
			       f->path, time_text_ms(v->opened_ms, time),
			       newest);
	}
	if (v->by_revision) {
		return KV_OK;
	}
	rv = search_by_time(f, span->oldest.revision, newest, err);
	return rv == KV_OK ? kvfile_check_time(f, newest, err) : rv;
}

static bool is_in_wal_mode(struct kvfile *f)
{
	struct query q = query_open(f, "PRAGMA journal_mode");
	bool is_wal =
	    query_step(&q) && slice_eq(stmt_column(q.s, 0), slice_str("wal"));

	return query_close(&q) == SQLITE_OK && is_wal;
}

/* Records what the first read has seen, so that later reads can recognize the
 * same history. `written_ms` is the time of the revision that is shown. */
static void fix_view(struct kvfile *f, uint64_t written_ms)
{
	struct kvfile_view *v = &f->view;
	bool shows_a_time = !v->by_revision && !v->undoes_deletes;

	v->fixed = true;
	/* In other modes, an open transaction would block all writers. */
	v->is_pinned = v->pins && is_in_wal_mode(f);
	v->written_ms = written_ms;
	v->shown.time_ms = shows_a_time ? v->at.time_ms : written_ms;
	memcpy(v->identity, f->identity, sizeof v->identity);
}

/* Checks that the file can show the view, and sets `head` to its revision. */
static int enter_view(struct kvfile *f, struct kvfile_head *head,
		      struct kv_err *err)
{
	struct kvfile_view *v = &f->view;
	struct store_moment write = {0};
	struct kvfile_span span = {0};
	int rv = kvfile_read_span(f, &span, err);
	int rc;

	if (rv == KV_OK && !v->fixed) {
		rv = resolve_at(f, &span, head->index, err);
		v->shown.revision =
		    v->undoes_deletes ? head->index : v->at.revision;
	}
	if (rv != KV_OK) {
		return rv;
	}
	if (v->at.revision < span.oldest.revision) {
		return kvfile_fail_too_old(f, &span, KV_HISTORY_LOST, err);
	}
	rc = kvfile_find_write(f, v->shown.revision, &write);
	if (rc != SQLITE_OK) {
		return kvfile_fail(f, rc, "reading its history", err);
	}
	if (!v->fixed) {
		fix_view(f, write.time_ms);
	}
	if (v->shown.revision > head->index || v->written_ms != write.time_ms ||
	    strcmp(v->identity, f->identity) != 0) {
		return kv_fail(err, KV_HISTORY_LOST,
			       "%s: the file or its history was replaced while "
			       "it was read",
			       f->path);
	}
	head->index = head->floor = v->shown.revision;
	return KV_OK;
}

int kvfile_begin_read(struct kvfile *f, enum kvfile_mode mode,
		      struct kvfile_head *head, struct kv_err *err)
{
	int rv = mode == KVFILE_READ && !f->view.on
		     ? kvfile_begin_swept(f, mode, head, err)
		     : kvfile_begin(f, mode, head, err);

	if (rv == KV_OK && f->view.on) {
		rv = enter_view(f, head, err);
		if (rv != KV_OK) {
			kvfile_end(f);
		}
	}
	return rv;
}
