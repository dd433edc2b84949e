/* test_sqlite_past.h: for tests of a file's history. They set SQLite's clock,
 * which is where the times in a file come from. */
#ifndef KV_TEST_SQLITE_PAST_H
#define KV_TEST_SQLITE_PAST_H

#include <stdatomic.h>

#include "tests/unit/sqlite/test_sqlite_world.h"

#define START_MS INT64_C(1577836800000) /* 2020-01-01T00:00:00Z */

static _Atomic int64_t clock_ms;

static inline int tell_time(sqlite3_vfs *vfs KV_UNUSED,
			    sqlite3_int64 *julian_ms)
{
	*julian_ms = clock_ms + INT64_C(210866760000000);
	return SQLITE_OK;
}

static inline void begin(struct world *w, const char *options)
{
	clock_ms = START_MS;
	world_set_up(w);
	world_open(w, options);
	assert_tree(w, "");
}

/* Opens the file a second time, as a source. */
static inline struct store *open_source(struct world *w, const char *options)
{
	struct store *target = w->st, *source;

	if (world_try_open(w, options, 0) != KV_OK) {
		fail_msg("%s", w->err.text);
	}
	source = w->st;
	w->st = target;
	return source;
}

static inline void swap(struct world *w, struct store **other)
{
	struct store *st = w->st;

	w->st = *other;
	*other = st;
}

/* Closes w->st, and goes back to the store that swap() has put aside. */
static inline void leave(struct world *w, struct store *aside)
{
	world_close(w);
	w->st = aside;
}

static inline void assert_view(struct world *w, const char *options,
			       const char *tree)
{
	struct store *other = open_source(w, options);

	swap(w, &other);
	assert_tree(w, tree);
	leave(w, other);
}

static inline void assert_scan_fails(struct world *w, int status,
				     const char *text)
{
	assert_null(world_scan(w, &(struct store_scan){0}));
	if (w->err.status != status || strstr(w->err.text, text) == NULL) {
		fail_msg("%s: %s", kv_status_name(w->err.status), w->err.text);
	}
}

static inline void assert_refused(struct world *w, const char *options,
				  int status, const char *text)
{
	struct store *other = open_source(w, options);

	swap(w, &other);
	assert_scan_fails(w, status, text);
	leave(w, other);
}

static inline int64_t query(struct world *w, const char *sql)
{
	sqlite3 *h = plain_open(w->path);
	int64_t n = plain_int(h, sql);

	(void)sqlite3_close(h);
	return n;
}

#endif /* KV_TEST_SQLITE_PAST_H */
