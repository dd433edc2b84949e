/* sqlite_watch.c: watches, and the check for changes by other programs.
 *
 *   changes ------> job: kvfile_changes --a batch, or an error--> store_done
 *                    ^          |
 *                    |      nothing new
 *                    |          v
 *                    `------ waiting, until the file changes
 *
 * The file has changed if we have written to it, or if kvfile_check_changed()
 * says that another program has. notice.h decides when to call that.
 *
 * No change is missed between "nothing new" and waiting, because jobs are done
 * in order: a kvfile_check_changed() that is done after the watch has read the
 * file also wakes it.
 */
#include "store/internal/allowance.h"
#include "store/internal/prefix_key.h"
#include "store/sqlite/sqlite_impl.h"

static void submit_changes(struct sqlite_watch *wi)
{
	wi->want = wi->req->want;
	wi->cursor.room = watch_room(wi->req->req.watch);
	wi->cursor.lacks_room = false;
	worker_submit(wi->backend->worker, &wi->job);
}

void sqlite_wake_all(struct sqlite_store *b)
{
	struct list *l;

	while ((l = list_pop_front(&b->waiting)) != NULL) {
		submit_changes(kv_container_of(l, struct sqlite_watch, link));
	}
}

static struct sqlite_watch *watch_of(struct worker_job *job)
{
	return kv_container_of(job, struct sqlite_watch, job);
}

static void work_changes(struct worker_job *job)
{
	struct sqlite_watch *wi = watch_of(job);
	struct kvfile *f = &wi->backend->file;

	f->canceled = &wi->canceled;
	(void)!kvfile_changes(f, wi->backend->store, &wi->cursor, wi->want,
			      &wi->batch, &wi->err);
	sqlite_trim_cache(f);
	f->canceled = NULL;
}

static void answer_watch(struct sqlite_watch *wi)
{
	struct store_next *req = wi->req;

	req->err = wi->err;
	req->batch = wi->batch;
	wi->req = NULL;
	wi->batch = NULL;
	store_done(&req->req);
}

static void answer_canceled(struct sqlite_watch *wi)
{
	(void)kv_fail(&wi->err, KV_CANCELED, "%s: canceled", wi->backend->path);
	answer_watch(wi);
}

static void read_with_permit(struct store_watch *w)
{
	struct sqlite_watch *wi = w->impl;

	if (wi->req != NULL) {
		submit_changes(wi);
	}
}

static void done_changes(struct worker_job *job)
{
	struct sqlite_watch *wi = watch_of(job);

	if (wi->batch != NULL) {
		sqlite_publish_view(wi->backend);
	}
	if (wi->batch != NULL && wi->batch->init &&
	    wi->batch->origin.epoch > 1) {
		/* The file was replaced, and perhaps its directory as well. */
		notice_restart(&wi->backend->notice);
	}
	if (wi->err.status != KV_OK || wi->batch != NULL) {
		answer_watch(wi);
	} else if (atomic_load(&wi->canceled)) {
		answer_canceled(wi);
	} else if (wi->cursor.lacks_room) {
		if (watch_may_hold(wi->req->req.watch, wi->cursor.room + 1,
				   read_with_permit)) {
			submit_changes(wi);
		}
	} else if (wi->req->want > wi->want) {
		submit_changes(wi);
	} else {
		watch_drained(wi->req->req.watch);
		store_watch_confirmed(wi->req->req.watch, wi->cursor.position);
		list_push_back(&wi->backend->waiting, &wi->link);
	}
}

/* Sets the range of stored keys that a watch reads. For a directory it goes
 * from `dir/` up to `dir0` ('0' is the character after '/'). For a single key
 * it ends at the key with a NUL after it. */
static int make_range(struct store_watch *w, struct sqlite_watch *wi,
		      struct kv_err *err)
{
	bool one = w->key.n > 0;
	struct slice name = one ? w->key : w->dir;
	const struct uri *u = w->store->uri;
	size_t n;
	uint8_t *p;

	wi->cursor.is_prefix_key = store_is_prefix_key(name);
	if (wi->cursor.is_prefix_key) {
		name = slice_str(u->prefix_n > 0 ? "" : STORE_PREFIX_SLOT);
	}
	n = u->prefix_n + name.n;
	p = kv_malloc(2 * (n + 1));
	if (p == NULL) {
		return kv_fail(err, KV_NO_MEMORY, "no memory for a watch");
	}
	if (u->prefix_n > 0) {
		memcpy(p, u->prefix, u->prefix_n);
	}
	if (name.n > 0) {
		memcpy(p + u->prefix_n, name.p, name.n);
	}
	p[n] = '/';
	memcpy(p + n + 1, p, n);
	p[n + 1 + n] = one ? 0 : '/' + 1;
	wi->bytes = p;
	wi->cursor.range.low = slice_of(p, one ? n : n + 1);
	wi->cursor.range.high = slice_of(p + n + 1, n + 1);
	wi->cursor.one_key = one;
	return KV_OK;
}

int sqlite_notice_locks(struct sqlite_store *b, struct kv_err *err)
{
	b->locks = true;
	return notice_start(&b->notice, err);
}

static void maybe_stop_notice(struct sqlite_store *b)
{
	if (b->n_watches == 0 && !b->locks) {
		notice_stop(&b->notice);
	}
}

/* The first request of a watch. The directory must be watched before the file
 * is read, else a change in between could be missed. */
static int start_watch(struct store_watch *w, struct sqlite_watch *wi,
		       struct kv_err *err)
{
	struct sqlite_store *b = w->store->impl;
	int rv = notice_start(&b->notice, err);

	if (rv != KV_OK) {
		return rv;
	}
	if (wi->bytes == NULL) {
		rv = make_range(w, wi, err);
	}
	if (rv != KV_OK) {
		maybe_stop_notice(b);
		return rv;
	}
	wi->backend = b;
	wi->cursor.after = w->after;
	wi->job.work = work_changes;
	wi->job.done = done_changes;
	list_init(&wi->link);
	wi->counted = true;
	b->n_watches++;
	return KV_OK;
}

int sqlite_changes(struct store_watch *w, struct store_next *req)
{
	struct sqlite_watch *wi = w->impl;

	if (!wi->counted) {
		int rv = start_watch(w, wi, &req->err);

		if (rv != KV_OK) {
			return rv;
		}
	}
	PRE(wi->req == NULL);
	wi->req = req;
	kv_err_clear(&wi->err);
	atomic_store(&wi->canceled, false);
	req->req.impl = wi;
	if (wi->cursor.pages == 0) {
		watch_drained(w); /* a permit covers all pages of a unit */
	}
	submit_changes(wi);
	return KV_OK;
}

/* `want` was raised while the request waits. The file may have reached it
 * already: reads it again. */
void sqlite_wanted(struct store_watch *w)
{
	struct sqlite_watch *wi = w->impl;

	if (!list_empty(&wi->link)) {
		list_remove(&wi->link);
		submit_changes(wi);
	}
}

bool sqlite_confirm(struct store_watch *w)
{
	const struct sqlite_watch *wi = w->impl;
	bool waits = !list_empty(&wi->link);

	sqlite_wanted(w);
	return waits;
}

void sqlite_unwatch(struct store_watch *w)
{
	struct sqlite_watch *wi = w->impl;
	struct sqlite_store *b = w->store->impl;

	PRE(wi->req == NULL);
	kv_free(wi->bytes);
	wi->bytes = NULL;
	if (wi->counted) {
		b->n_watches--;
		maybe_stop_notice(b);
	}
}

void sqlite_watch_cancel(struct store_req *req)
{
	struct sqlite_watch *wi = req->impl;

	atomic_store(&wi->canceled, true);
	if (!list_empty(&wi->link) ||
	    watch_permit_state(req->watch) == PERMIT_AWAITED) {
		list_remove(&wi->link);
		answer_canceled(wi);
	}
}

/* ---- has another program changed the file? ------------------------------- */

static void work_file_check(struct worker_job *job)
{
	struct sqlite_store *b =
	    kv_container_of(job, struct sqlite_store, file_check);

	b->changed = false;
	kv_err_clear(&b->file_check_err);
	b->file.now_ms = b->file_check_ms;
	if (kvfile_check_changed(&b->file, &b->changed, &b->file_check_err) ==
	    KV_OK) {
		/* Watches must see the value of a dead lock holder go. */
		kvfile_sweep(&b->file);
	}
	b->changed |= b->file.swept;
	b->file.swept = false;
}

/* If the check has failed, all watches read the file, and so get the error. */
static void done_file_check(struct worker_job *job)
{
	struct sqlite_store *b =
	    kv_container_of(job, struct sqlite_store, file_check);

	if (b->changed || b->file_check_err.status != KV_OK) {
		sqlite_wake_all(b);
		sqlite_check_locks(b);
	}
	notice_checked(&b->notice);
}

void sqlite_start_file_check(struct notice *n)
{
	struct sqlite_store *b =
	    kv_container_of(n, struct sqlite_store, notice);

	b->file_check_ms = sched_wall(b->store->sched);
	b->file_check.work = work_file_check;
	b->file_check.done = done_file_check;
	worker_submit(b->worker, &b->file_check);
}
