/* notice.c: has the worker check for changes, when inotify has events and at
 * regular intervals. */
#include "store/dir/notice.h"

#include <sys/inotify.h>
#include <unistd.h>

#include "store/base/log.h"
#include "store/dir/ignored.h"

#define CHECK_MS 250

static uint64_t now_ms(void)
{
	return uv_hrtime() / 1000000;
}

/* ---- on the worker ------------------------------------------------------- */

void dir_notice_begin(struct dir_notice *n)
{
	(void)fstat(n->folder->fd, &n->listed);
	n->began_ms = now_ms();
	n->has_asked = false;
	n->events->fd = n->fd;
	dir_events_begin(n->events, n->folder);
}

void dir_notice_end(struct dir_notice *n)
{
	dir_events_end(n->events);
	n->ended_ms = now_ms();
}

static bool is_listed_folder(const struct dir_notice *n, const struct stat *sb)
{
	return sb->st_dev == n->listed.st_dev && sb->st_ino == n->listed.st_ino;
}

bool dir_notice_knows_changes(const struct dir_notice *n)
{
	struct stat sb;

	if (n->events->has_gaps || n->events->is_deaf) {
		return false;
	}
	return fstat(n->folder->fd, &sb) == 0 && is_listed_folder(n, &sb);
}

/* Without inotify, listings take at most a fifth of the time. */
static bool is_rescan_due(const struct dir_notice *n)
{
	uint64_t pause = KV_MAX(CHECK_MS, 4 * (n->ended_ms - n->began_ms));

	return n->events->is_deaf && !n->has_asked &&
	       now_ms() - n->ended_ms >= pause;
}

static void check_work(struct worker_job *job)
{
	struct dir_notice *n = kv_container_of(job, struct dir_notice, check);
	struct dir_events *ev = n->events;
	struct stat sb = {0};

	dir_events_read(ev);
	(void)stat(n->folder->path, &sb);
	if (!is_listed_folder(n, &sb) || is_rescan_due(n) ||
	    (!ev->has_gaps && ignored_has_changed(n->folder->ignored))) {
		/* Once is enough: more would prolong the quiet time. */
		n->listed = sb;
		n->has_asked = true;
		ev->has_gaps = ev->has_news = true;
	}
	n->moved = ev->has_news;
	ev->has_news = false;
}

/* ---- on the loop --------------------------------------------------------- */

static void begin_check(struct dir_notice *n)
{
	if (!n->is_checking) {
		n->is_checking = true;
		sched_timer_stop(&n->timer);
		worker_submit(n->worker, &n->check);
	}
}

static void check_due(struct sched_timer *timer)
{
	begin_check(kv_container_of(timer, struct dir_notice, timer));
}

/* Only the worker reads events, so that a listing knows which of them it
 * covers. */
static void events_ready(uv_poll_t *poll, int status KV_UNUSED,
			 int events KV_UNUSED)
{
	struct dir_notice *n = poll->data;

	(void)uv_poll_stop(poll);
	relist_set_unsure(n->relist, true);
	begin_check(n);
}

static void check_done(struct worker_job *job)
{
	struct dir_notice *n = kv_container_of(job, struct dir_notice, check);

	n->is_checking = false;
	if (n->closed != NULL) {
		return;
	}
	sched_timer_start(n->sched, &n->timer, CHECK_MS);
	if (n->fd >= 0) {
		(void)uv_poll_start(&n->poll, UV_READABLE, events_ready);
	}
	relist_set_unsure(n->relist, false);
	if (n->moved) {
		relist_moved(n->relist);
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
