/* kvfile_times.c: questions about the times of a history: can they be trusted,
 * and what would a shorter history lose?
 *
 * If the clock has gone back, it was wrong either before or afterwards, and the
 * file cannot tell which. So the writes that got a later time than the clock
 * showed afterwards are in doubt, and so is every moment next to one of them.
 */
#include <inttypes.h>

#include "store/base/log.h"
#include "store/base/text/time_text.h"
#include "store/sqlite/kvfile_sql.h"
#include "store/sqlite/moment.h"

/* ?1 is the view's revision, and ?2 the present time. */
#define TIME_BEFORE \
	"(SELECT ms FROM kv_times WHERE first <= ?1 ORDER BY first DESC)"
#define TIME_AFTER "(SELECT ms FROM kv_times WHERE first > ?1 ORDER BY first)"

/* Both return the lowest reading of the clock that casts doubt on the view, and
 * the highest time that is in doubt. */
static const char by_setbacks[] =
    "SELECT min(clock), max(ms) FROM kv_setbacks "
    "WHERE first <= ?1 AND ms = " TIME_BEFORE " OR first > ?1 "
    "AND clock + " SCHEMA_SLACK_MS " < " TIME_AFTER;
static const char by_present[] = "SELECT ?2, ms FROM kv_times "
				 "WHERE ?2 + " SCHEMA_SLACK_MS " < " TIME_AFTER
				 " ORDER BY first DESC LIMIT 1";

struct doubt {
	uint64_t low_ms, high_ms; /* high_ms 0: there is none */
};

static int find_doubt(struct kvfile *f, const char *sql, struct doubt *doubt)
{
	struct query q = query_open(f, sql);

	query_bind_uint(&q, 1, f->view.at.revision);
	query_bind_uint(&q, 2, f->view.opened_ms);
	if (query_step(&q)) {
		*doubt = (struct doubt){query_uint(&q, 0), query_uint(&q, 1)};
	}
	return query_close(&q);
}

/* Lowers *revision to the one before the write that the query finds. */
static int stop_before(struct kvfile *f, const char *sql, uint64_t ms,
		       uint64_t *revision)
{
	struct query q = query_open(f, sql);

	query_bind_uint(&q, 1, ms);
	query_bind_uint(&q, 2, f->view.at.revision);
	if (query_step(&q) && query_uint(&q, 0) > 0) {
		*revision = KV_MIN(*revision, query_uint(&q, 0) - 1);
	}
	return query_close(&q);
}

static int refuse_time(struct kvfile *f, struct doubt doubt, uint64_t newest,
		       struct kv_err *err)
{
	static const char by_time[] =
	    "SELECT min(first) FROM kv_times WHERE ms > ?1 "
	    "AND first > (SELECT floor FROM kv_history)";
	static const char by_clock[] = "SELECT min(first) FROM kv_setbacks "
				       "WHERE first > ?2 AND clock > ?1";
	char from[TIME_TEXT_MAX], to[TIME_TEXT_MAX];
	uint64_t low = f->view.at.revision, high = newest, likely;
	int rc = stop_before(f, by_time, doubt.low_ms, &low);

	if (rc == SQLITE_OK) {
		rc = stop_before(f, by_time, doubt.high_ms, &high);
	}
	likely = f->view.at.time_ms < doubt.low_ms ? low : high;
	if (rc == SQLITE_OK && f->has[SCHEMA_JUMPS]) {
		rc = stop_before(f, by_clock, f->view.at.time_ms, &likely);
	}
	if (rc != SQLITE_OK) {
		return kvfile_fail(f, rc, "reading its history", err);
	}
	return kv_fail(err, KV_BAD_ARGUMENT,
		       "%s: that time cannot be trusted, because the clock "
		       "showed %s and later %s; "
		       "use a revision from r%" PRIu64 " to r%" PRIu64
		       " instead, probably at=r%" PRIu64
		       "%s (`store history` lists them)",
		       f->path, time_text_ms(doubt.high_ms, from),
		       time_text_ms(doubt.low_ms, to), low, high, likely,
		       f->view.undoes_deletes ? MOMENT_ONWARD : "");
}

int kvfile_check_time(struct kvfile *f, uint64_t newest, struct kv_err *err)
{
	struct doubt doubt = {0};
	int rc = SQLITE_OK;

	if (f->has[SCHEMA_JUMPS]) {
		rc = find_doubt(f, by_setbacks, &doubt);
	}
	if (rc == SQLITE_OK && doubt.high_ms == 0) {
		rc = find_doubt(f, by_present, &doubt);
	}
	if (rc != SQLITE_OK) {
		return kvfile_fail(f, rc, "reading its history", err);
	}
	return doubt.high_ms == 0 ? KV_OK : refuse_time(f, doubt, newest, err);
}

static const char *shortening_text(bool is_off, bool is_real)
{
	if (is_off) {
		return is_real ? "sqlite: history=off deletes these changes "
				 "from the history"
			       : "sqlite: history=off would delete these "
				 "changes from the history";
	}
	return is_real ? "sqlite: the history is shortened, and later writes "
			 "will prune these changes"
		       : "sqlite: the history would be shortened, and lose "
			 "these changes";
}

int kvfile_tell_shortening(struct kvfile *f, uint64_t newest, bool is_real)
{
	bool is_off = f->history_ms == 0;
	uint64_t now = kvfile_clock_ms();
	uint64_t until = now - KV_MIN(now, f->history_ms);
	char from[TIME_TEXT_MAX], to[TIME_TEXT_MAX];
	struct query q =
	    query_open(f, "SELECT max(0, coalesce((SELECT min(first) - 1 FROM "
			  "kv_times WHERE ms >= ?1), ?2) - floor), "
			  "?2 - floor, (SELECT ms FROM kv_times ORDER BY "
			  "first) FROM kv_history");

	query_bind_uint(&q, 1, is_off ? INT64_MAX : until);
	query_bind_uint(&q, 2, newest);
	if (query_step(&q)) {
		LOG_WARN(
		    shortening_text(is_off, is_real), LOG_S("file", f->path),
		    LOG_U("changes", query_uint(&q, 0)),
		    LOG_U("of", query_uint(&q, 1)),
		    LOG_S("from",
			  time_text_ms(KV_MIN(query_uint(&q, 2), until), from)),
		    LOG_S("until", time_text_ms(until, to)));
	}
	return query_close(&q);
}
