/* notice.c: see notice.h. */
#include "store/dir/notice.h"

#include <errno.h>
#include <linux/magic.h>
#include <stdio.h>
#include <sys/inotify.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "store/base/log.h"

#define CHECK_MS 250
#define EVENTS                                                             \
	(IN_CREATE | IN_DELETE | IN_MOVE | IN_MODIFY | IN_ATTRIB |         \
	 IN_CLOSE_WRITE | IN_DELETE_SELF | IN_MOVE_SELF | IN_EXCL_UNLINK | \
	 IN_ONLYDIR)

static uint64_t now_ms(void)
{
	return uv_hrtime() / 1000000;
}

/* ---- on the worker ------------------------------------------------------- */

/* Can other machines change the files without this kernel knowing? */
static bool is_remote(int fd)
{
	static const uint32_t kinds[] = {
	    NFS_SUPER_MAGIC,	   V9FS_MAGIC,
	    0x00c36400 /* Ceph */, 0x65735546 /* FUSE */,
	    0xff534d42 /* CIFS */, 0xfe534d42 /* SMB2 */};
	struct statfs fs;
	bool known = fstatfs(fd, &fs) == 0, remote = false;

	for (size_t i = 0; known && i < KV_COUNT(kinds); i++) {
		remote = remote || (uint32_t)fs.f_type == kinds[i];
	}
	return remote;
}

void dir_notice_begin(struct dir_notice *n)
{
	(void)fstat(n->folder->fd, &n->listed);
	n->began_ms = now_ms();
	n->deaf = n->fd < 0 || is_remote(n->folder->fd);
}

void dir_notice_add(struct dir_notice *n, const char *path, size_t length)
{
	char whole[2 * PATH_MAX];

	(void)snprintf(whole, sizeof whole, "%s%.*s", n->folder->real,
		       (int)length, path);
	if (n->fd < 0 || inotify_add_watch(n->fd, whole, EVENTS) >= 0) {
		return;
	}
	n->deaf = true;
	if (errno == ENOSPC) {
		LOG_WARN_ONCE("too many folders for inotify, so changes are "
			      "found by rescans; raise "
			      "fs.inotify.max_user_watches",
			      LOG_S("folder", n->folder->path));
	}
}

void dir_notice_end(struct dir_notice *n)
{
	n->ended_ms = now_ms();
}

/* Without inotify, listings take at most a fifth of the time. */
static void check_work(struct worker_job *job)
{
	struct dir_notice *n = kv_container_of(job, struct dir_notice, check);
	uint64_t pause = KV_MAX(CHECK_MS, 4 * (n->ended_ms - n->began_ms));
	struct stat sb = {0};

	(void)stat(n->folder->path, &sb);
	n->moved = sb.st_dev != n->listed.st_dev ||
		   sb.st_ino != n->listed.st_ino ||
		   (n->deaf && now_ms() - n->ended_ms >= pause);
	if (n->moved) { /* once is enough: more would prolong the quiet time */
		n->listed = sb;
		n->deaf = false;
	}
}

/* ---- on the loop --------------------------------------------------------- */

static void check_done(struct worker_job *job)
{
	struct dir_notice *n = kv_container_of(job, struct dir_notice, check);

	if (n->closed != NULL) {
		return;
	}
	sched_timer_start(n->sched, &n->timer, CHECK_MS);
	if (n->moved) {
		relist_moved(n->relist);
	}
}

static void check_due(struct sched_timer *timer)
{
	struct dir_notice *n = kv_container_of(timer, struct dir_notice, timer);

	worker_submit(n->worker, &n->check);
}

/* An overflow of the queue has no name, and counts. So does a ConfigMap's swap.
 */
static bool matters(const struct inotify_event *event)
{
	uint8_t segment[NAME_MAX];
	size_t n;

	return event->len == 0 || strcmp(event->name, "..data") == 0 ||
	       name_to_segment(event->name, segment, &n) != NAME_IS_LEFT_OUT;
}

static void events_ready(uv_poll_t *poll, int status KV_UNUSED,
			 int events KV_UNUSED)
{
	struct dir_notice *n = poll->data;
	_Alignas(struct inotify_event) char buf[16384];
	ssize_t got = read(n->fd, buf, sizeof buf);

	for (ssize_t i = 0; i < got;) {
		const struct inotify_event *event = (const void *)(buf + i);

		if (matters(event)) {
			relist_moved(n->relist);
			return;
		}
		i += (ssize_t)(sizeof *event + event->len);
	}
}

void dir_notice_start(struct dir_notice *n)
{
	uv_loop_t *loop = sched_uv(n->sched);

	if (n->on) {
		return;
	}
	n->on = true;
	n->check.work = check_work;
	n->check.done = check_done;
	n->timer.fire = check_due;
	sched_timer_start(n->sched, &n->timer, CHECK_MS);
	n->fd = loop == NULL ? -1 : inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
	if (n->fd >= 0 && uv_poll_init(loop, &n->poll, n->fd) == 0) {
		n->poll.data = n;
		(void)uv_poll_start(&n->poll, UV_READABLE, events_ready);
		return;
	}
	LOG_WARN("inotify is not available, so changes are found by rescans; "
		 "raise fs.inotify.max_user_instances",
		 LOG_S("folder", n->folder->path));
	dir_notice_free(n);
}

static void poll_closed(uv_handle_t *handle)
{
	struct dir_notice *n = handle->data;

	n->closed(n);
}

void dir_notice_close(struct dir_notice *n,
		      void (*closed)(struct dir_notice *n))
{
	n->closed = closed;
	sched_timer_stop(&n->timer);
	if (n->on && n->fd >= 0) {
		uv_close((uv_handle_t *)&n->poll, poll_closed);
	} else {
		closed(n);
	}
}

void dir_notice_free(struct dir_notice *n)
{
	if (n->on && n->fd >= 0) {
		(void)close(n->fd);
	}
	n->fd = -1;
}
