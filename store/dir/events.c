/* events.c: keeps inotify's watches, and turns its events into paths. */
#include "store/dir/events.h"

#include <errno.h>
#include <stdio.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "store/base/files/file_use.h"
#include "store/base/log.h"

#define EVENTS                                                             \
	(IN_CREATE | IN_DELETE | IN_MOVE | IN_MODIFY | IN_ATTRIB |         \
	 IN_CLOSE_WRITE | IN_DELETE_SELF | IN_MOVE_SELF | IN_EXCL_UNLINK | \
	 IN_ONLYDIR)
/* After more changes than these, the whole folder is listed. */
#define TOUCHED_MAX 10000
/* A folder that never rests must not keep the worker. This many reads take more
 * events than the kernel's queue holds by default. */
#define READS_MAX 512

struct watched {
	int wd;
	uint64_t generation;
	char path[]; /* "", or with a '/' at the end */
};

struct writer {
	int wd;
	bool has_written; /* if not, it has only created the file */
};

static struct slice key_of(const int *wd)
{
	return slice_of(wd, sizeof *wd);
}

/* ---- watches ---- */

void dir_events_begin(struct dir_events *ev, const struct folder *f)
{
	slice_map_clear(&ev->touched);
	ev->has_gaps = false;
	ev->is_deaf = ev->fd < 0 || file_is_remote(f->fd);
	ev->generation++;
}

void dir_events_watch(struct dir_events *ev, const struct folder *f,
		      const char *path, size_t length)
{
	char whole[2 * PATH_MAX];
	struct watched *folder;
	int wd;

	if (ev->fd < 0) {
		return;
	}
	(void)snprintf(whole, sizeof whole, "%s%.*s", f->real, (int)length,
		       path);
	wd = inotify_add_watch(ev->fd, whole, EVENTS);
	if (wd < 0) {
		ev->is_deaf = true;
		if (errno == ENOSPC) {
			LOG_WARN_ONCE("too many folders for inotify, so "
				      "changes are found by rescans; raise "
				      "fs.inotify.max_user_watches",
				      LOG_S("folder", f->path));
		}
		return;
	}
	/* A folder that was renamed keeps its descriptor. */
	slice_map_remove(&ev->folders, key_of(&wd));
	folder = slice_map_put(&ev->folders, key_of(&wd),
			       sizeof *folder + length + 2);
	if (folder == NULL) {
		ev->is_deaf = true;
		return;
	}
	folder->wd = wd;
	folder->generation = ev->generation;
	memcpy(folder->path, path, length);
	if (length > 0 && path[length - 1] != '/') {
		folder->path[length] = '/';
	}
}

/* Is the writer's folder still the one at this path? */
static bool is_in_place(const struct dir_events *ev, const struct writer *w,
			struct slice path)
{
	const struct watched *folder =
	    slice_map_get(&ev->folders, key_of(&w->wd));

	return folder != NULL && folder->generation == ev->generation &&
	       slice_starts(path, slice_str(folder->path));
}

void dir_events_end(struct dir_events *ev)
{
	for (size_t i = ev->folders.n; i-- > 0;) {
		const struct slice_map_item *item = ev->folders.items[i];
		const struct watched *folder = item->value;

		if (folder->generation != ev->generation) {
			(void)inotify_rm_watch(ev->fd, folder->wd);
			slice_map_remove(&ev->folders, item->key);
		}
	}
	for (size_t i = ev->writers.n; i-- > 0;) {
		const struct slice_map_item *item = ev->writers.items[i];

		if (!is_in_place(ev, item->value, item->key)) {
			slice_map_remove(&ev->writers, item->key);
		}
	}
}

void dir_events_free(struct dir_events *ev)
{
	slice_map_clear(&ev->touched);
	slice_map_clear(&ev->folders);
	slice_map_clear(&ev->writers);
}

/* ---- events ---- */

static void touch_all(struct dir_events *ev)
{
	slice_map_clear(&ev->touched);
	ev->has_gaps = ev->has_news = true;
}

static void touch(struct dir_events *ev, struct slice path)
{
	ev->has_news = true;
	if (ev->has_gaps || ev->touched.n >= TOUCHED_MAX ||
	    slice_map_put(&ev->touched, path, 0) == NULL) {
		touch_all(ev);
	}
}

static void note_writer(struct dir_events *ev,
			const struct inotify_event *event, struct slice path)
{
	struct writer *w;

	if ((event->mask & (IN_CLOSE_WRITE | IN_DELETE | IN_MOVE)) != 0) {
		slice_map_remove(&ev->writers, path);
	} else if ((event->mask & (IN_CREATE | IN_MODIFY)) != 0) {
		w = slice_map_put(&ev->writers, path, sizeof *w);
		if (w != NULL) {
			w->wd = event->wd;
			w->has_written = (event->mask & IN_MODIFY) != 0;
		}
	}
}

static bool is_left_out(const char *name)
{
	uint8_t segment[NAME_MAX];
	size_t n;

	return name_to_segment(name, segment, &n) == NAME_IS_LEFT_OUT;
}

static bool says_what_git_ignores(const char *name)
{
	return strcmp(name, ".gitignore") == 0 || strcmp(name, ".git") == 0;
}

static void take_event(struct dir_events *ev, const struct inotify_event *event)
{
	const struct watched *folder =
	    slice_map_get(&ev->folders, key_of(&event->wd));
	char path[PATH_MAX + NAME_MAX + 2];

	if ((event->mask & IN_Q_OVERFLOW) != 0) {
		slice_map_clear(&ev->writers);
		touch_all(ev);
	}
	if (folder == NULL) {
		return;
	}
	if (event->len == 0 && folder->path[0] == '\0') {
		touch_all(ev);
	} else if (event->len == 0) {
		touch(ev, slice_of(folder->path, strlen(folder->path) - 1));
	} else if (strcmp(event->name, "..data") == 0) {
		touch_all(ev); /* a ConfigMap is swapped */
	} else if (!is_left_out(event->name)) {
		(void)snprintf(path, sizeof path, "%s%s", folder->path,
			       event->name);
		touch(ev, slice_str(path));
		if ((event->mask & IN_ISDIR) == 0) {
			note_writer(ev, event, slice_str(path));
		}
	}
	if (event->len > 0 && says_what_git_ignores(event->name)) {
		touch_all(ev);
	}
	if ((event->mask & IN_IGNORED) != 0) {
		slice_map_remove(&ev->folders, key_of(&event->wd));
	}
}

void dir_events_read(struct dir_events *ev)
{
	alignas(struct inotify_event) char buf[16384];
	ssize_t got = 1;

	for (int n = 0; ev->fd >= 0 && got > 0 && n < READS_MAX; n++) {
		got = read(ev->fd, buf, sizeof buf);
		for (ssize_t i = 0; i < got;) {
			const struct inotify_event *event =
			    (const void *)(buf + i);

			take_event(ev, event);
			i += (ssize_t)(sizeof *event + event->len);
		}
	}
}

bool dir_events_show_writer(struct dir_events *ev, const char *path,
			    const struct stat *sb)
{
	const struct writer *w;

	dir_events_read(ev);
	w = slice_map_get(&ev->writers, slice_str(path));
	if (w == NULL || !is_in_place(ev, w, slice_str(path))) {
		return false;
	}
	if (sb->st_size == 0 && sb->st_nlink == 1) {
		return true;
	}
	/* No close follows a new hard link, or a change of only the time. A
	 * write leaves both times equal. */
	return w->has_written && sb->st_mtim.tv_sec == sb->st_ctim.tv_sec &&
	       sb->st_mtim.tv_nsec == sb->st_ctim.tv_nsec;
}
