/* saved_files.h: the files beside a state file that hold replaced values
 * (agent/write/replaced/replaced.h). Each is an SQLite store with the name
 *
 *   STATE-saved-ROUTE-20261227T010203.456Z-replaced.sqlite
 *   STATE-saved-ROUTE-20261227T010203.456Z-lost-replaced.sqlite
 *   STATE-saved-ROUTE-20261227-replaced.sqlite
 *
 * A "lost" file has values that the source had lost: it went back, or their
 * deletes were held. The name says so, because a checkpoint may be older than
 * the file, and ends with a failover.
 *
 * The file of a rejoin has another ending, so it is never listed.
 * Except for the names, they block. */
#ifndef KV_STATE_SAVED_FILES_H
#define KV_STATE_SAVED_FILES_H

#include "state/state.h"

enum saved_kind {
	SAVED_REPLACED,
	SAVED_LOST,
	SAVED_ROUTINE /* a day's copies of missing keys, which 1.1 has saved */
};

/* What a file's name says, besides its route. */
struct saved_name {
	enum saved_kind kind;
	uint64_t time_ms; /* when it, or its day, was begun */
};

/* Is it the file that a checkpoint names? */
static inline bool saved_file_is_last(struct saved_name name,
				      const struct state_replaced *known)
{
	return name.time_ms == known->file_ms &&
	       (name.kind == SAVED_ROUTINE) == known->file_is_routine;
}

/* ROUTE in these names, for kv_free: the route's name, or its hash if the name
 * cannot be part of a file's. `state` is the path of the state file. */
char *saved_file_route(const char *state, const char *route) KV_MUSTCHECK;
/* A file's absolute path, for kv_free. */
char *saved_file_path(const char *state, const char *route,
		      struct saved_name name) KV_MUSTCHECK;
/* The absolute path of all the route's files, with a * for the time. For
 * kv_free. */
char *saved_file_pattern(const char *state, const char *route) KV_MUSTCHECK;

/* The path of a file that this process needs only for a while, for kv_free. It
 * is named like such a file, but is never listed. */
char *saved_file_scratch(const char *state) KV_MUSTCHECK;

/* Removes those that a killed process has left, and that are older than that.
 */
void saved_files_remove_scratch(const char *state, uint64_t before_ms);

/* Is it named like such a file, or like that of a rejoin? */
bool saved_file_has_name(const char *path);

/* Most of a test's values are replaced right after --forget. Others follow
 * while its application still runs, or when a paused route resumes. */
#define SAVED_FILE_REHEARSAL_MS ((uint64_t)24 * 3600 * 1000)

/* May the file have a rehearsal's values? Then no command is suggested for it,
 * since that would write them to production. `forgotten` is the generation of
 * the last --forget at the route's target, which is a time, or 0. An older file
 * may be that of an earlier rehearsal. */
static inline bool saved_file_is_forgotten(struct saved_name name,
					   uint64_t forgotten)
{
	if (forgotten == 0 || name.kind != SAVED_REPLACED) {
		return false;
	}
	return name.time_ms <= forgotten + SAVED_FILE_REHEARSAL_MS;
}

struct saved_file {
	const char *path;
	const char *route; /* see saved_file_route */
	struct saved_name name;
	uint64_t written_ms; /* when it was last changed */
	uint64_t bytes;
};

/* Lists the files of all routes into the arena, the oldest first. A missing
 * directory has none. */
int saved_files_list(const char *state, struct arena *arena,
		     struct saved_file **files, size_t *n,
		     struct kv_err *err) KV_MUSTCHECK;

/* The names of one route's files, the oldest first, for kv_free. A directory
 * that cannot be read has none. */
struct saved_name *saved_files_of_route(const char *state, const char *route,
					size_t *n) KV_MUSTCHECK;

/* The path of the file that a checkpoint names, for kv_free. */
char *saved_file_last_path(const char *state, const char *route,
			   const struct state_replaced *known) KV_MUSTCHECK;

/* How many more bytes the files may take: together they get at most half of the
 * space that would be free without them. Creates the directory if it is
 * missing. */
int saved_files_room(const char *state, uint64_t *bytes,
		     struct kv_err *err) KV_MUSTCHECK;

/* Reads up to `limit` keys that follow `after`, in bytewise order. */
int saved_file_keys(const char *path, struct slice after, size_t limit,
		    struct arena *arena, struct slice **keys, size_t *n,
		    struct kv_err *err) KV_MUSTCHECK;

/* The number of its values; 0 if it cannot be read at once. */
uint64_t saved_file_count(const char *path);

/* Has it a key below `dir`? False if it cannot be read at once. */
bool saved_file_has_below(const char *path, const char *dir);

int saved_file_remove(const char *path, struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_STATE_SAVED_FILES_H */
