/* snapshot.c: opens etcd's database file as a store, and runs its requests on a
 * worker; see snapshot.h. */
#include "store/file/snapshot/snapshot.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "store/base/worker.h"
#include "store/file/snapshot/contents.h"

#define NAMED_KEYS_MAX 1024

struct snapshot {
	struct store *store;
	struct worker *worker;
	uint64_t file_size;
	size_t n_jobs;
	bool is_indexed; /* as of the last job that has ended */
	struct contents contents;
};

struct job {
	struct worker_job job;
	struct snapshot *snapshot;
	struct store_req *req;
	atomic_bool is_canceled;
	/* What the worker has left in `contents` */
	uint64_t revision;
	bool is_indexed;
};

static int open_file(const char *path)
{
	return open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
}

bool snapshot_is_file(const char *path)
{
	int fd = open_file(path);
	bool is_bolt = fd >= 0 && bolt_is_file(fd);

	if (fd >= 0) {
		(void)close(fd);
	}
	return is_bolt;
}

/* ---- requests ------------------------------------------------------------ */

static void job_work(struct worker_job *work)
{
	struct job *j = kv_container_of(work, struct job, job);
	struct contents *c = &j->snapshot->contents;
	int rv;

	c->database.is_canceled = &j->is_canceled;
	if (j->req->kind == STORE_REQ_SCAN) {
		rv = contents_scan(
		    c, kv_container_of(j->req, struct store_scan, req));
	} else {
		rv = contents_history(
		    c, kv_container_of(j->req, struct store_history, req));
	}
	c->database.is_canceled = NULL;
	j->revision = rv == KV_OK ? c->revision : 0;
	j->is_indexed = c->stage == CONTENTS_INDEXED;
}

static void job_done(struct worker_job *work)
{
	struct job *j = kv_container_of(work, struct job, job);
	struct snapshot *s = j->snapshot;

	s->n_jobs--;
	s->is_indexed = j->is_indexed;
	if (j->revision != 0) {
		s->store->past.revision = j->revision;
	}
	store_done(j->req);
	kv_free(j);
}

static int submit(struct store *st, struct store_req *req, struct kv_err *err)
{
	struct snapshot *s = st->impl;
	struct job *j = kv_malloc(sizeof *j);

	if (j == NULL) {
		return kv_fail(err, KV_NO_MEMORY, "no memory for a request");
	}
	*j = (struct job){.job = {.work = job_work, .done = job_done},
			  .snapshot = s,
			  .req = req};
	req->impl = j;
	s->n_jobs++;
	worker_submit(s->worker, &j->job);
	return KV_OK;
}

int snapshot_scan(struct store *st, struct store_scan *req)
{
	const struct snapshot *s = st->impl;

	if (req->unslashed && s->contents.is_raw) {
		return kv_fail(&req->err, KV_CALL_NOT_SUPPORTED,
			       "with raw_prefix no keys are left out");
	}
	return submit(st, &req->req, &req->err);
}

int snapshot_history(struct store *st, struct store_history *req)
{
	return submit(st, &req->req, &req->err);
}

int snapshot_changes(struct store_watch *w, struct store_next *req)
{
	return past_changes(w->impl, w, req);
}

void snapshot_wanted(struct store_watch *w)
{
	past_wanted(w->impl);
}

bool snapshot_confirm(struct store_watch *w)
{
	return past_confirm(w->impl, w);
}

void snapshot_unwatch(struct store_watch *w KV_UNUSED)
{
}

/* If that ends the loading, the next request begins it again. */
void snapshot_cancel(struct store *st KV_UNUSED, struct store_req *req)
{
	struct job *j = req->impl;

	if (req->kind == STORE_REQ_NEXT) {
		past_cancel(req->watch->impl);
	} else {
		atomic_store(&j->is_canceled, true);
	}
}

bool snapshot_is_loading(const struct store *st, unsigned *percent)
{
	const struct snapshot *s = st->impl;
	uint64_t done = atomic_load(&s->contents.database.bytes_read);

	*percent = (unsigned)KV_MIN(done * 100 / (s->file_size + 1), 99);
	return s->n_jobs > 0 && !s->is_indexed;
}

/* ---- opening and closing ------------------------------------------------- */

static void release(struct snapshot *s)
{
	contents_free(&s->contents);
	kv_free(s->contents.tree);
	if (s->contents.fd >= 0) {
		(void)close(s->contents.fd);
	}
}

static int start(struct snapshot *s, struct kv_err *err)
{
	struct store *st = s->store;
	const struct uri *u = st->uri;
	struct contents *c = &s->contents;
	struct stat sb;

	c->store = st;
	c->fd = open_file(u->path);
	if (c->fd < 0 || fstat(c->fd, &sb) != 0) {
		return kv_fail(err, KV_BROKEN, "cannot read %s: %s", u->path,
			       strerror(errno));
	}
	s->file_size = (uint64_t)sb.st_size;
	if (past_read_option(st, &c->revision, err) != KV_OK) {
		return err->status;
	}
	c->is_raw = option_chosen(st->ops->options, u->options, u->n_options,
				  "raw_prefix") != NULL;
	c->tree = store_tree_prefix(st, &c->tree_n);
	if (c->tree != NULL) {
		s->worker = worker_open(st->sched, "snapshot");
	}
	return s->worker != NULL
		   ? KV_OK
		   : kv_fail(err, KV_NO_MEMORY, "no memory to open a store");
}

int snapshot_open(struct store *st, struct kv_err *err)
{
	struct snapshot *s = kv_calloc(1, sizeof *s);

	if (s == NULL) {
		return kv_fail(err, KV_NO_MEMORY, "no memory to open a store");
	}
	kv_free(st->impl);
	st->impl = s;
	s->store = st;
	if (start(s, err) != KV_OK) {
		release(s);
		return err->status;
	}
	st->caps = (struct store_caps){.max_ops = NAMED_KEYS_MAX,
				       .read_only = true,
				       .resumable = true,
				       .told_deletes = true,
				       .sorted_keys = true,
				       .denies_keys = true,
				       .lists_all_or_fails = true};
	return KV_OK;
}

static void worker_closed(void *ctx)
{
	struct snapshot *s = ctx;

	release(s);
	store_closed(s->store);
}

void snapshot_close(struct store *st)
{
	struct snapshot *s = st->impl;

	worker_close(s->worker, worker_closed, s);
}
