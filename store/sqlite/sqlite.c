/* sqlite.c: the backend's table, scans and writes. Each request is a job
 * for the store's worker thread. Only that thread uses the file.
 *
 *   scan, write --> job: kvfile_scan, kvfile_write --> store_done
 */
#include "store/sqlite/sqlite.h"

#include <sys/stat.h>

#include "store/base/log.h"
#include "store/internal/incomplete.h"
#include "store/sqlite/place.h"
#include "store/sqlite/schema.h"
#include "store/sqlite/sqlite_impl.h"

#define MAX_OPS 1024
#define MAX_VALUE ((size_t)64 << 20)
#define MAX_BYTES (MAX_VALUE + ((size_t)1 << 20))
#define MAX_KEY ((size_t)64 << 10)
#define SCAN_PAGE 2000
/* So many stores keep their page caches, of up to 4 MiB each, between jobs. */
#define CACHES_MAX 8

static atomic_uint n_open_stores;

/* A scan, a write, a manifest, or a page of the history. */
struct job {
	struct worker_job work;
	struct sqlite_store *backend;
	struct store_req *req;
	atomic_bool canceled;
	uint64_t now_ms;  /* the wall time when it was submitted */
	bool has_history; /* afterwards; of a scan or a write */
};

/* ---- scan and write ------------------------------------------------------*/

static struct job *job_of(struct worker_job *work)
{
	return kv_container_of(work, struct job, work);
}

void sqlite_trim_cache(struct kvfile *f)
{
	if (f->h != NULL && atomic_load(&n_open_stores) > CACHES_MAX) {
		(void)sqlite3_db_release_memory(f->h);
	}
}

static void work_scan(struct worker_job *work)
{
	struct job *job = job_of(work);
	struct sqlite_store *b = job->backend;
	struct store_scan *req =
	    kv_container_of(job->req, struct store_scan, req);

	b->file.canceled = &job->canceled;
	b->file.now_ms = job->now_ms;
	(void)!kvfile_scan(&b->file, b->store, req);
	sqlite_trim_cache(&b->file);
	job->has_history = b->file.has[SCHEMA_HISTORY];
	b->file.canceled = NULL;
}

static void work_write(struct worker_job *work)
{
	struct job *job = job_of(work);
	struct sqlite_store *b = job->backend;
	struct store_write *req =
	    kv_container_of(job->req, struct store_write, req);

	b->file.canceled = &job->canceled;
	b->file.now_ms = job->now_ms;
	(void)!kvfile_write(&b->file, b->store, req);
	sqlite_trim_cache(&b->file);
	job->has_history = b->file.has[SCHEMA_HISTORY];
	b->file.canceled = NULL;
}

static void work_history(struct worker_job *work)
{
	struct job *job = job_of(work);
	struct sqlite_store *b = job->backend;

	b->file.canceled = &job->canceled;
	(void)!kvfile_history(
	    &b->file, b->store,
	    kv_container_of(job->req, struct store_history, req));
	b->file.canceled = NULL;
}

static void work_manifest(struct worker_job *work)
{
	struct job *job = job_of(work);
	struct sqlite_store *b = job->backend;

	b->file.canceled = &job->canceled;
	(void)!kvfile_save_manifest(
	    &b->file, b->store,
	    kv_container_of(job->req, struct store_backup, req));
	b->file.canceled = NULL;
}

void sqlite_publish_view(struct sqlite_store *b)
{
	b->store->past = b->file.view.shown;
}

static void finish_job(struct job *job)
{
	struct store_req *req = job->req;

	kv_free(job);
	store_done(req);
}

static void done_scan(struct worker_job *work)
{
	struct job *job = job_of(work);

	if (kv_container_of(job->req, struct store_scan, req)->page != NULL) {
		sqlite_publish_view(job->backend);
		job->backend->store->keeps_history = job->has_history;
	}
	finish_job(job);
}

static void done_history(struct worker_job *work)
{
	finish_job(job_of(work));
}

/* Wakes the watches, as kvfile_check_changed() does not notice the writes of
 * our own connection. */
static void done_write(struct worker_job *work)
{
	struct job *job = job_of(work);

	job->backend->store->keeps_history = job->has_history;
	sqlite_await_idle(job->backend);
	sqlite_wake_all(job->backend);
	finish_job(job);
}

static void done_manifest(struct worker_job *work)
{
	sqlite_await_idle(job_of(work)->backend);
	finish_job(job_of(work));
}

static int submit_job(struct store *st, struct store_req *req,
		      void (*work)(struct worker_job *),
		      void (*done)(struct worker_job *), struct kv_err *err)
{
	struct sqlite_store *b = st->impl;
	struct job *job = kv_calloc(1, sizeof *job);

	if (job == NULL) {
		return kv_fail(err, KV_NO_MEMORY, "no memory for a request");
	}
	job->work.work = work;
	job->work.done = done;
	job->backend = b;
	job->req = req;
	job->now_ms = sched_wall(st->sched);
	atomic_init(&job->canceled, false);
	req->impl = job;
	worker_submit(b->worker, &job->work);
	return KV_OK;
}

static int sqlite_scan(struct store *st, struct store_scan *req)
{
	return submit_job(st, &req->req, work_scan, done_scan, &req->err);
}

static int sqlite_write(struct store *st, struct store_write *req)
{
	return submit_job(st, &req->req, work_write, done_write, &req->err);
}

static int sqlite_history(struct store *st, struct store_history *req)
{
	return submit_job(st, &req->req, work_history, done_history, &req->err);
}

static int sqlite_backup(struct store *st, struct store_backup *req)
{
	return submit_job(st, &req->req, work_manifest, done_manifest,
			  &req->err);
}

static void sqlite_cancel(struct store *st KV_UNUSED, struct store_req *req)
{
	struct job *job;

	if (req->kind == STORE_REQ_LOCK) {
		sqlite_lock_cancel(
		    kv_container_of(req, struct store_lock_req, req));
		return;
	}
	if (req->kind == STORE_REQ_NEXT) {
		sqlite_watch_cancel(req);
		return;
	}
	job = req->impl;
	atomic_store(&job->canceled, true);
}

/* ---- open ---------------------------------------------------------------- */

static void set_caps(struct store_caps *caps)
{
	caps->atomic = true;
	caps->resumable = true;
	caps->told_deletes = true;
	caps->ordered = true;
	caps->sorted_keys = true;
	caps->max_ops = MAX_OPS;
	caps->max_bytes = MAX_BYTES;
	caps->max_value = MAX_VALUE;
	caps->max_key = MAX_KEY;
	caps->write_timeout_ms = 0;
	caps->scan_page = SCAN_PAGE;
}

static int sqlite_check(struct store *st, struct kv_err *err)
{
	struct sqlite_store *b = st->impl;
	int rv = sqlite_read_uri(b, st->uri, 0, err);

	kv_free(b->path);
	return rv;
}

/* It has a connection of its own, as the store's belongs to the worker. */
static int sqlite_peek(const struct store *st, struct store_peek *peek,
		       struct kv_err *err)
{
	const struct sqlite_store *open = st->impl;
	uint64_t now_ms =
	    open == NULL ? kvfile_clock_ms() : open->file.view.opened_ms;
	struct sqlite_store b = {.file.only_peeks = true};
	int rv = sqlite_read_uri(&b, st->uri, now_ms, err);

	if (rv == KV_OK) {
		b.file.keep_given = false;
		rv = kvfile_peek(&b.file, st, peek, err);
		(void)kvfile_close(&b.file);
	}
	kv_free(b.path);
	return rv;
}

/* For a dry run, a target of no bytes is one that a real run would create. */
static int check_file(const struct kvfile *f, struct kv_err *err)
{
	int rv = place_check(f->path, f->create, err);
	struct stat sb;

	if (rv != KV_OK || !f->is_target || f->create) {
		return rv;
	}
	if (stat(f->path, &sb) == 0 && sb.st_size == 0) {
		return kv_fail(err, KV_KEY_NOT_FOUND,
			       "%s: the file is empty, and not yet a store",
			       f->path);
	}
	return KV_OK;
}

static int sqlite_open(struct store *st, struct kv_err *err)
{
	struct sqlite_store *b = st->impl;
	int rv;

	b->store = st;
	b->notice.sched = st->sched;
	b->notice.check = sqlite_start_file_check;
	b->file.create = (st->flags & STORE_CREATE) != 0;
	b->file.is_target = (st->flags & STORE_AS_TARGET) != 0;
	b->file.view.pins = (st->flags & STORE_AS_SOURCE) != 0;
	b->file.kept = store_kept(st);
	b->file.tells_leases = store_tells_leases(st);
	b->idle.fire = sqlite_idle_cb;
	list_init(&b->waiting);
	list_init(&b->lockers);
	rv = sqlite_read_uri(b, st->uri, sched_wall(st->sched), err);
	if (rv == KV_OK) {
		rv = check_file(&b->file, err);
	}
	if (rv != KV_OK) {
		goto err_path;
	}
	b->worker = worker_open(st->sched, "sqlite");
	if (b->worker == NULL) {
		rv =
		    kv_fail(err, KV_NO_MEMORY, "sqlite: cannot start a thread");
		goto err_path;
	}
	atomic_fetch_add(&n_open_stores, 1);
	set_caps(&st->caps);
	st->caps.records_leases = b->file.tells_leases;
	st->caps.read_only = b->file.view.on;
	return KV_OK;

err_path:
	assert(rv != KV_OK);
	kv_free(b->path);
	return rv;
}

/* ---- close ---------------------------------------------------------------*/

static void worker_closed(void *ctx)
{
	struct sqlite_store *b = ctx;

	kv_free(b->path);
	atomic_fetch_sub(&n_open_stores, 1);
	store_closed(b->store);
}

/* Closing can take long, as it copies the -wal file back. So the worker does
 * it. */
static void work_shut(struct worker_job *job)
{
	struct sqlite_store *b =
	    kv_container_of(job, struct sqlite_store, shut);

	b->shut_rc = kvfile_close(&b->file);
}

/* Several stores may have written to the file, but one warning is enough. */
static void done_shut(struct worker_job *job)
{
	const struct sqlite_store *b =
	    kv_container_of(job, struct sqlite_store, shut);

	if (b->shut_rc == SQLITE_BUSY) {
		LOG_WARN_ONCE(
		    "sqlite: the file is incomplete without its -wal file; do "
		    "not copy it alone, but use sqlite3 FILE '.backup COPY'",
		    LOG_S("file", b->path),
		    LOG_S("reason", "another program has a transaction open"));
	} else if (b->shut_rc != SQLITE_OK) {
		store_note_incomplete_file();
		LOG_ERROR("sqlite: the file is unusable without its -wal file; "
			  "keep both, check the disk, and repeat the command",
			  LOG_S("file", b->path),
			  LOG_S("reason", sqlite3_errstr(b->shut_rc)));
	}
}

static void notice_closed(struct notice *n)
{
	struct sqlite_store *b =
	    kv_container_of(n, struct sqlite_store, notice);

	b->shut.work = work_shut;
	b->shut.done = done_shut;
	worker_submit(b->worker, &b->shut);
	worker_close(b->worker, worker_closed, b);
}

/* A check of the file that is under way ends before the worker is closed, as
 * jobs are done in order. */
static void sqlite_close(struct store *st)
{
	struct sqlite_store *b = st->impl;

	PRE(list_empty(&b->waiting) && list_empty(&b->lockers));
	b->locks = false;
	sched_timer_stop(&b->check);
	sched_timer_stop(&b->idle);
	sqlite_unlock_all(st);
	notice_stop(&b->notice);
	notice_close(&b->notice, notice_closed);
}

/* ---- the table ----------------------------------------------------------- */

static bool sqlite_same_place(const struct store *a, const struct store *b)
{
	const struct sqlite_store *x = a->impl, *y = b->impl;

	return place_same(x->path, y->path);
}

static const char *const schemes[] = {"sqlite", NULL};

const struct store_ops store_sqlite_ops = {
    .name = "sqlite",
    .schemes = schemes,
    .options = sqlite_options,
    .help = "a file with a table kv(key, value): sqlite:PATH?prefix=/a",
    .store_size = sizeof(struct sqlite_store),
    .watch_size = sizeof(struct sqlite_watch),
    .open = sqlite_open,
    .check = sqlite_check,
    .scan = sqlite_scan,
    .history = sqlite_history,
    .backup = sqlite_backup,
    .peek = sqlite_peek,
    .has_prefix_slot = true,
    .shows_leases = true,
    .changes = sqlite_changes,
    .unwatch = sqlite_unwatch,
    .write = sqlite_write,
    .lock = sqlite_lock,
    .unlock = sqlite_unlock,
    .lock_waits = true,
    .renew = sqlite_renew,
    .wanted = sqlite_wanted,
    .confirm = sqlite_confirm,
    .has_unslashed = true,
    .cancel = sqlite_cancel,
    .close = sqlite_close,
    .same_place = sqlite_same_place,
    .same_path = place_same,
};
