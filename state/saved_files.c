/* saved_files.c: the files beside a state file that hold replaced values. */
#include "state/saved_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "state/state_int.h"
#include "store/base/files/path.h"
#include "store/base/text/time_text.h"

#define MIDDLE "-saved-"
#define ENDING "-replaced.sqlite"
#define SCRATCH MIDDLE "scratch."
#define LOST "-lost"
#define SECONDS_FORMAT "%Y%m%dT%H%M%S"
#define TIME_CHARS (sizeof "20261227T010203.456Z" - 1)
/* What follows ROUTE. */
#define TAIL_CHARS (1 + TIME_CHARS + sizeof ENDING - 1)
#define DATE_CHARS (sizeof "20261227" - 1)
#define ROUTINE_TAIL_CHARS (1 + DATE_CHARS + sizeof ENDING - 1)
#define BUSY_MS 5000
#define COUNT_BUSY_MS 100

/* ---- names ---- */

char *saved_file_route(const char *state, const char *route)
{
	/* SQLite keeps files with longer names beside a database. */
	size_t longest = strlen(path_name(state)) + strlen(MIDDLE) +
			 strlen(route) + TAIL_CHARS + strlen(LOST "-journal");
	struct kv_hash hash = kv_hash(slice_str(route));
	char hex[KV_HASH_HEX_MAX];

	if (strchr(route, '/') != NULL || longest > NAME_MAX) {
		return kv_strdup(kv_hash_hex(&hash, hex));
	}
	return kv_strdup(route);
}

/* The state file's directory as an absolute path, with a slash at its end. */
static char *directory_of(const char *state)
{
	char *beside =
	    kv_asprintf("%.*s" MIDDLE, (int)(path_name(state) - state), state);
	char *whole = path_absolute(beside);

	whole[path_name(whole) - whole] = '\0';
	kv_free(beside);
	return whole;
}

char *saved_file_path(const char *state, const char *route,
		      struct saved_name name)
{
	char *directory = directory_of(state);
	char *word = saved_file_route(state, route);
	char when[TIME_TEXT_MAX];
	char *path;

	(void)time_text_compact(name.time_ms, when);
	if (name.kind == SAVED_ROUTINE) {
		when[DATE_CHARS] = '\0';
	}
	path = kv_asprintf("%s%s" MIDDLE "%s-%s%s" ENDING, directory,
			   path_name(state), word, when,
			   name.kind == SAVED_LOST ? LOST : "");
	kv_free(directory);
	kv_free(word);
	return path;
}

char *saved_file_pattern(const char *state, const char *route)
{
	char *directory = directory_of(state);
	char *word = saved_file_route(state, route);
	char *pattern = kv_asprintf("%s%s" MIDDLE "%s-*" ENDING, directory,
				    path_name(state), word);

	kv_free(directory);
	kv_free(word);
	return pattern;
}

char *saved_file_scratch(const char *state)
{
	uint64_t random = 0;

	(void)!getrandom(&random, sizeof random, 0);
	return kv_asprintf("%s" SCRATCH "%016" PRIx64 ".sqlite", state, random);
}

bool saved_file_has_name(const char *path)
{
	const char *middle = strstr(path_name(path), MIDDLE);
	const char *extension = middle == NULL ? NULL : strrchr(middle, '.');

	return extension != NULL && strcmp(extension, ".sqlite") == 0;
}

/* Reads what follows ROUTE. False: it is not the tail of such a name. */
static bool parse_tail(const char *tail, uint64_t *time_ms)
{
	struct tm tm = {0};
	const char *rest = strptime(tail, "-" SECONDS_FORMAT ".", &tm);

	if (rest == NULL || strspn(rest, "0123456789") != 3) {
		return false;
	}
	if (strcmp(rest + 3, "Z" ENDING) != 0 &&
	    strcmp(rest + 3, "Z" LOST ENDING) != 0) {
		return false;
	}
	*time_ms = (uint64_t)timegm(&tm) * 1000 + strtoul(rest, NULL, 10);
	return true;
}

static bool parse_routine_tail(const char *tail, uint64_t *time_ms)
{
	struct tm tm = {0};
	const char *rest = strptime(tail, "-%Y%m%d", &tm);

	if (rest == NULL || strcmp(rest, ENDING) != 0) {
		return false;
	}
	*time_ms = (uint64_t)timegm(&tm) * 1000;
	return true;
}

/* Sets what the name says. False: the file is not one of this state's. */
static bool parse_name(const char *state, const char *name, struct arena *arena,
		       struct saved_file *f)
{
	size_t own = strlen(path_name(state));
	size_t head = own + strlen(MIDDLE);
	size_t n = strlen(name);
	size_t tail = ROUTINE_TAIL_CHARS;
	char *route;

	if (n <= head + tail || strncmp(name, path_name(state), own) != 0 ||
	    strncmp(name + own, MIDDLE, strlen(MIDDLE)) != 0) {
		return false;
	}
	f->name.kind = SAVED_ROUTINE;
	if (!parse_routine_tail(name + n - tail, &f->name.time_ms)) {
		bool is_lost = strstr(name + n - tail, LOST) != NULL;

		f->name.kind = is_lost ? SAVED_LOST : SAVED_REPLACED;
		tail = TAIL_CHARS + (is_lost ? strlen(LOST) : 0);
		if (n <= head + tail ||
		    !parse_tail(name + n - tail, &f->name.time_ms)) {
			return false;
		}
	}
	route = arena_memdup(arena, name + head, n - head + 1);
	route[n - head - tail] = '\0';
	f->route = route;
	return true;
}

/* ---- the directory ---- */

static int fail(const char *verb, const char *path, struct kv_err *err)
{
	return kv_fail(err, KV_BROKEN, "cannot %s %s: %s", verb, path,
		       strerror(errno));
}

/* Adds one of SQLite's files to the size and the time of `f`. */
static bool add_part(struct saved_file *f, const char *suffix)
{
	char *path = file_beside(f->path, suffix);
	struct stat s;
	bool exists = lstat(path, &s) == 0 && S_ISREG(s.st_mode);

	if (exists && s.st_size > 0) {
		uint64_t ms = (uint64_t)s.st_mtim.tv_sec * 1000 +
			      (uint64_t)s.st_mtim.tv_nsec / 1000000;

		f->bytes += (uint64_t)s.st_size;
		f->written_ms = KV_MAX(f->written_ms, ms);
	}
	kv_free(path);
	return exists && s.st_size > 0;
}

static bool read_entry(const char *state, const char *directory,
		       const char *name, struct arena *arena,
		       struct saved_file *f)
{
	char *path;

	*f = (struct saved_file){0};
	if (!parse_name(state, name, arena, f)) {
		return false;
	}
	path = file_beside(directory, name);
	f->path = arena_memdup(arena, path, strlen(path) + 1);
	kv_free(path);
	(void)add_part(f, "-wal");
	return add_part(f, "");
}

static int by_name(const void *x, const void *y)
{
	const struct saved_name *a = x, *b = y;

	return (a->time_ms > b->time_ms) - (a->time_ms < b->time_ms);
}

static int by_time(const void *x, const void *y)
{
	const struct saved_file *a = x, *b = y;

	return by_name(&a->name, &b->name);
}

int saved_files_list(const char *state, struct arena *arena,
		     struct saved_file **files, size_t *n, struct kv_err *err)
{
	char *directory = directory_of(state);
	DIR *dir = opendir(directory);
	struct saved_file *found = NULL, one;
	const struct dirent *entry;
	size_t cap = 0;
	int status = KV_OK;

	*files = NULL;
	*n = 0;
	if (dir == NULL && errno != ENOENT) {
		status = fail("list", directory, err);
	}
	while (dir != NULL && (entry = readdir(dir)) != NULL) {
		if (read_entry(state, directory, entry->d_name, arena, &one)) {
			mem_grow((void **)&found, &cap, *n + 1, sizeof *found);
			found[(*n)++] = one;
		}
	}
	if (found != NULL) {
		qsort(found, *n, sizeof *found, by_time);
		*files = arena_memdup(arena, found, *n * sizeof *found);
	}
	if (dir != NULL) {
		(void)closedir(dir);
	}
	kv_free(found);
	kv_free(directory);
	return status;
}

struct saved_name *saved_files_of_route(const char *state, const char *route,
					size_t *n)
{
	char *directory = directory_of(state);
	char *word = saved_file_route(state, route);
	DIR *dir = opendir(directory);
	const struct dirent *entry;
	struct arena arena = {0};
	struct saved_name *names = NULL;
	size_t cap = 0;

	*n = 0;
	while (dir != NULL && (entry = readdir(dir)) != NULL) {
		struct saved_file f = {0};

		if (strstr(entry->d_name, word) != NULL &&
		    parse_name(state, entry->d_name, &arena, &f) &&
		    strcmp(f.route, word) == 0) {
			mem_grow((void **)&names, &cap, *n + 1, sizeof *names);
			names[(*n)++] = f.name;
		}
	}
	if (names != NULL) {
		qsort(names, *n, sizeof *names, by_name);
	}
	if (dir != NULL) {
		(void)closedir(dir);
	}
	arena_free(&arena);
	kv_free(word);
	kv_free(directory);
	return names;
}

char *saved_file_last_path(const char *state, const char *route,
			   const struct state_replaced *known)
{
	struct saved_name name = {known->file_is_routine ? SAVED_ROUTINE
							 : SAVED_LOST,
				  known->file_ms};
	char *path = saved_file_path(state, route, name);

	/* The checkpoint does not say whether the values were lost. */
	if (name.kind == SAVED_LOST && access(path, F_OK) != 0) {
		kv_free(path);
		name.kind = SAVED_REPLACED;
		path = saved_file_path(state, route, name);
	}
	return path;
}

static int find_free_bytes(const char *state, uint64_t *bytes,
			   struct kv_err *err)
{
	char *directory = directory_of(state);
	struct statvfs fs;
	int status = KV_OK;

	if (statvfs(directory, &fs) == 0) {
		*bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
	} else {
		status = fail("examine", directory, err);
	}
	kv_free(directory);
	return status;
}

int saved_files_room(const char *state, uint64_t *bytes, struct kv_err *err)
{
	struct arena arena = {0};
	struct saved_file *files = NULL;
	uint64_t used = 0, free_bytes = 0;
	size_t n = 0;
	int status = file_folder(state, err);

	if (status == KV_OK) {
		status = find_free_bytes(state, &free_bytes, err);
	}
	if (status == KV_OK) {
		status = saved_files_list(state, &arena, &files, &n, err);
	}
	for (size_t i = 0; i < n; i++) {
		used += files[i].bytes;
	}
	arena_free(&arena);
	*bytes = free_bytes > used ? (free_bytes - used) / 2 : 0;
	return status;
}

/* The database goes last, so that a later attempt finds what is left. */
int saved_file_remove(const char *path, struct kv_err *err)
{
	static const char *const suffixes[] = {"-shm", "-wal", ""};
	int status = KV_OK;

	for (size_t i = 0; status == KV_OK && i < KV_COUNT(suffixes); i++) {
		char *part = file_beside(path, suffixes[i]);

		if (unlink(part) != 0 && errno != ENOENT) {
			status = fail("remove", part, err);
		}
		kv_free(part);
	}
	return status;
}

void saved_files_remove_scratch(const char *state, uint64_t before_ms)
{
	char *directory = directory_of(state);
	char *head = file_beside(path_name(state), SCRATCH);
	DIR *dir = opendir(directory);
	const struct dirent *entry;
	struct stat s;

	while (dir != NULL && (entry = readdir(dir)) != NULL) {
		const char *name = entry->d_name;

		if (strncmp(name, head, strlen(head)) != 0 ||
		    strstr(name, ENDING) != NULL) {
			continue;
		}
		if (fstatat(dirfd(dir), name, &s, AT_SYMLINK_NOFOLLOW) == 0 &&
		    (uint64_t)s.st_mtime * 1000 < before_ms) {
			(void)unlinkat(dirfd(dir), name, 0);
		}
	}
	if (dir != NULL) {
		(void)closedir(dir);
	}
	kv_free(head);
	kv_free(directory);
}

/* ---- the keys of a file ---- */

static int select_keys(sqlite3 *db, struct slice after, size_t limit,
		       struct arena *arena, struct slice *keys, size_t *n)
{
	sqlite3_stmt *s = NULL;
	int rc = sqlite3_prepare_v2(db,
				    "SELECT CAST(key AS BLOB) FROM kv"
				    " WHERE CAST(key AS BLOB) > ?"
				    " ORDER BY CAST(key AS BLOB) LIMIT ?",
				    -1, &s, NULL);

	if (rc != SQLITE_OK) {
		return rc;
	}
	(void)sqlite3_bind_blob(s, 1, after.n == 0 ? "" : (const char *)after.p,
				(int)after.n, SQLITE_STATIC);
	(void)sqlite3_bind_int64(s, 2, (int64_t)limit);
	while (sqlite3_step(s) == SQLITE_ROW) {
		const void *bytes = sqlite3_column_blob(s, 0);
		size_t size = (size_t)sqlite3_column_bytes(s, 0);

		keys[(*n)++] = slice_dup(arena, slice_of(bytes, size));
	}
	return sqlite3_finalize(s);
}

/* A connection that may write removes the file's WAL when it closes. */
int saved_file_keys(const char *path, struct slice after, size_t limit,
		    struct arena *arena, struct slice **keys, size_t *n,
		    struct kv_err *err)
{
	sqlite3 *db = NULL;
	int rc = sqlite3_open_v2(path, &db, SQLITE_OPEN_READWRITE, NULL);
	int status = KV_OK;

	*keys = arena_alloc(arena, limit * sizeof **keys);
	*n = 0;
	if (rc == SQLITE_OK) {
		(void)sqlite3_busy_timeout(db, BUSY_MS);
		/* A route may be about to create the table. */
		rc = sqlite3_table_column_metadata(db, NULL, "kv", NULL, NULL,
						   NULL, NULL, NULL, NULL);
	}
	if (rc == SQLITE_OK) {
		rc = select_keys(db, after, limit, arena, *keys, n);
	}
	if (rc != SQLITE_OK && rc != SQLITE_ERROR) {
		status = kv_fail(err, KV_BROKEN, "cannot read %s: %s", path,
				 sqlite3_errstr(rc));
	}
	(void)sqlite3_close(db);
	return status;
}

/* 0 if the file cannot be read at once. `argument` is for ?1, or NULL. */
static uint64_t select_number(const char *path, const char *sql,
			      const char *argument)
{
	sqlite3 *db = NULL;
	sqlite3_stmt *s = NULL;
	int rc = sqlite3_open_v2(path, &db, SQLITE_OPEN_READWRITE, NULL);
	uint64_t n = 0;

	if (rc == SQLITE_OK) {
		(void)sqlite3_busy_timeout(db, COUNT_BUSY_MS);
		rc = sqlite3_prepare_v2(db, sql, -1, &s, NULL);
	}
	if (rc == SQLITE_OK && argument != NULL) {
		rc = sqlite3_bind_text(s, 1, argument, -1, SQLITE_STATIC);
	}
	if (rc == SQLITE_OK && sqlite3_step(s) == SQLITE_ROW) {
		n = (uint64_t)sqlite3_column_int64(s, 0);
	}
	(void)sqlite3_finalize(s);
	(void)sqlite3_close(db);
	return n;
}

uint64_t saved_file_count(const char *path)
{
	return select_number(path, "SELECT count(*) FROM kv", NULL);
}

bool saved_file_has_below(const char *path, const char *dir)
{
	/* '0' is the byte after '/'. */
	return select_number(
		   path,
		   "SELECT 1 FROM kv"
		   " WHERE CAST(key AS BLOB) > CAST(?1 || '/' AS BLOB)"
		   " AND CAST(key AS BLOB) < CAST(?1 || '0' AS BLOB)"
		   " LIMIT 1",
		   dir) != 0;
}
