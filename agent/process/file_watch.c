/* file_watch.c: notices when a file was changed or replaced, also through
 * the links by which Kubernetes swaps mounted files. */
#include "agent/process/file_watch.h"

static bool is_same(const struct stat *a, const struct stat *b)
{
	return a->st_dev == b->st_dev && a->st_ino == b->st_ino &&
	       a->st_size == b->st_size &&
	       a->st_mtim.tv_sec == b->st_mtim.tv_sec &&
	       a->st_mtim.tv_nsec == b->st_mtim.tv_nsec &&
	       a->st_ctim.tv_sec == b->st_ctim.tv_sec &&
	       a->st_ctim.tv_nsec == b->st_ctim.tv_nsec;
}

static void fire(struct sched_timer *t)
{
	struct file_watch *w = kv_container_of(t, struct file_watch, timer);
	struct stat now;

	sched_timer_start(w->sched, t, FILE_WATCH_MS);
	if (stat(w->path, &now) == 0 && !is_same(&now, &w->last)) {
		w->last = now;
		w->changed(w);
	}
}

void file_watch_start(struct file_watch *w)
{
	w->timer.fire = fire;
	sched_timer_start(w->sched, &w->timer, FILE_WATCH_MS);
}

void file_watch_stop(struct file_watch *w)
{
	sched_timer_stop(&w->timer);
}
