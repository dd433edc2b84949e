/* busy.c: polls, for a limited time, until a file has no writer or a lock of
 * git is gone. */
#include "store/dir/busy.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>
#include <uv.h>

#include "store/base/files/file_use.h"
#include "store/base/log.h"
#include "store/dir/git/dot_git.h"
#include "store/dir/read.h"

#define POLL_MS 10
#define OVERDUE_MAX 10000
#define LOCK "/index.lock"

/* ---- waiting ---- */

static uint64_t now_ms(void)
{
	return uv_hrtime() / 1000000;
}

void busy_begin_job(struct busy *b)
{
	b->deadline_ms = 0;
	b->has_waited = false;
}

/* False: the job's time is up. */
static bool pause_once(struct busy *b)
{
	if (b->deadline_ms == 0) {
		b->deadline_ms = now_ms() + b->wait_ms;
	}
	if (now_ms() >= b->deadline_ms || atomic_load(&b->is_closing)) {
		return false;
	}
	b->has_waited = true;
	uv_sleep(POLL_MS);
	return true;
}

/* Waits a little for the file at `path`. False: it has been waited for long
 * enough. */
static bool pause_for(struct busy *b, const char *path)
{
	if (slice_map_get(&b->overdue, slice_str(path)) != NULL) {
		return false;
	}
	if (pause_once(b)) {
		return true;
	}
	/* Forgetting a file only makes the next job wait for it. */
	if (b->overdue.n >= OVERDUE_MAX ||
	    slice_map_put(&b->overdue, slice_str(path), 0) == NULL) {
		slice_map_clear(&b->overdue);
	}
	return false;
}

void busy_await_next_step(struct busy *b)
{
	uint64_t end = now_ms() + b->quiet_ms;
	bool has_time = true;

	while (has_time && now_ms() < end) {
		has_time = pause_once(b);
	}
}

/* ---- files ---- */

/* inotify reports a truncation only after it has happened, and a single pass
 * has no events at all. */
static bool was_just_emptied(const struct busy *b, const struct stat *sb)
{
	struct timespec now;

	(void)clock_gettime(CLOCK_REALTIME, &now);
	return sb->st_size == 0 &&
	       IN(0, read_age_ms(sb, &now), (int64_t)b->quiet_ms);
}

static bool has_writer(struct busy *b, int fd, const char *path,
		       const struct stat *sb)
{
	enum file_use use = file_use_of(fd);

	if (use == FILE_USE_UNKNOWN) {
		return was_just_emptied(b, sb) ||
		       dir_events_show_writer(b->events, path, sb);
	}
	return use == FILE_WRITTEN;
}

bool busy_await_file(struct busy *b, int fd, const char *path,
		     const struct stat *sb)
{
	while (b->wait_ms > 0 && has_writer(b, fd, path, sb)) {
		if (!pause_for(b, path)) {
			return false;
		}
	}
	slice_map_remove(&b->overdue, slice_str(path));
	return true;
}

/* ---- git ---- */

/* `top` has a .git, and a '/' at the end. */
static bool add_lock(struct busy *b, const char *top)
{
	char git[DOT_GIT_PATH_MAX], path[DOT_GIT_PATH_MAX + sizeof LOCK];

	dot_git_folder(top, git);
	(void)snprintf(path, sizeof path, "%s" LOCK, git);
	return slice_map_put(&b->locks, slice_str(path), 0) != NULL;
}

bool busy_add_repository(struct busy *b, const struct folder *f,
			 const char *path)
{
	char top[2 * PATH_MAX];

	(void)snprintf(top, sizeof top, "%s%s%s", f->real, path,
		       path[0] == '\0' ? "" : "/");
	return b->wait_ms == 0 || add_lock(b, top);
}

void busy_forget_repositories(struct busy *b)
{
	slice_map_clear(&b->locks);
}

static bool add_enclosing_repository(struct busy *b, const struct folder *f)
{
	char path[PATH_MAX + sizeof ".git"];

	for (size_t n = strlen(f->real); n > 0;
	     n = folder_part(f->real, n - 1)) {
		(void)snprintf(path, sizeof path, "%.*s.git", (int)n, f->real);
		if (access(path, F_OK) == 0) {
			path[n] = '\0';
			return add_lock(b, path);
		}
	}
	return true;
}

/* git keeps the lock open while it changes files. A closed one is left from a
 * crash, or waits for a commit message. */
static bool is_surely_unused(const char *lock)
{
	int fd = open(lock, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	bool is_unused = fd >= 0 && file_use_of(fd) == FILE_IDLE;

	if (fd >= 0) {
		(void)close(fd);
	}
	return is_unused;
}

static int await_lock(struct busy *b, const struct folder *f, const char *lock,
		      struct kv_err *err)
{
	while (access(lock, F_OK) == 0) {
		if (pause_for(b, lock)) {
			continue;
		}
		if (!is_surely_unused(lock) || atomic_load(&b->is_closing)) {
			return kv_fail_tagged(
			    err, KV_NOT_REACHABLE, KV_TAG_REMEDY,
			    "dir: %s is not read until git has finished "
			    "changing it; if git is not running, remove %s",
			    f->path, lock);
		}
		LOG_WARN_ONCE("git's lock is still there but not in use, so "
			      "the folder is read anyway",
			      LOG_S("lock", lock));
		return KV_OK;
	}
	slice_map_remove(&b->overdue, slice_str(lock));
	return KV_OK;
}

int busy_await_git(struct busy *b, const struct folder *f, struct kv_err *err)
{
	int rv = KV_OK;

	if (b->wait_ms > 0 && !add_enclosing_repository(b, f)) {
		return folder_fail(f, "list", "", ENOMEM, err);
	}
	for (size_t i = 0; rv == KV_OK && i < b->locks.n; i++) {
		rv = await_lock(b, f, (const char *)b->locks.items[i]->key.p,
				err);
	}
	return rv;
}

void busy_free(struct busy *b)
{
	slice_map_clear(&b->locks);
	slice_map_clear(&b->overdue);
}
