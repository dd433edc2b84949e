/* dir.c: the backend's table. It opens and closes the store, and hands writes
 * to the worker. relist.h makes scans and watches from `list` and `read`. */
#include "store/dir/dir.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "store/base/hash.h"
#include "store/dir/busy.h"
#include "store/dir/ignored.h"
#include "store/dir/list.h"
#include "store/dir/lookup.h"
#include "store/dir/place.h"
#include "store/dir/unwritten.h"

#include "store/dir/write.h"

#define MAX_MS (24 * 3600 * 1000)

struct dir {
	struct relist *relist; /* must be first */
	struct store *store;
	struct worker *worker;
	struct dir_notice notice;
	struct unwritten unwritten;
	/* for the worker */
	struct folder folder;
	struct list_memory memory;
	struct lookup_place place;
	struct dir_events events;
	struct busy busy;
	struct ignored ignored;
};

static const struct option_row options[] = {
    {"mode", OPTION_STR, "0600", NULL, false,
     "permissions of new files, and if given, of replaced ones, in octal; new "
     "folders match"},
    {"quiet", OPTION_MS, "200", NULL, false,
     "how long nothing must change before a source is read"
     "; in milliseconds, or with a unit: 10s"},
    {"poll", OPTION_MS, "10000", NULL, false,
     "interval between rescans when inotify reports no change, at least 1s"
     "; in milliseconds, or with a unit: 10s"},
    {"wait", OPTION_MS, "10000", NULL, false,
     "how long a source waits for git, or for a file to be closed, or 0 not to "
     "check"
     "; in milliseconds, or with a unit: 10s"},
    {"trim", OPTION_BOOL, "no", NULL, false,
     "remove one final line ending and a leading BOM from each value"},
    {"strip", OPTION_STR, NULL, NULL, false,
     "extensions to remove from the names of files, such as txt,conf"},
    {"expand", OPTION_STR, NULL, NULL, false,
     "formats of the files to turn into keys: any of yaml,json,properties,env"},
    {"lists", OPTION_ENUM, "json", "json|numbered", false,
     "whether a list is one key with JSON, or has a key for each item"},
    {"hidden", OPTION_ENUM, "copy", "copy|skip", false,
     "whether to read files and folders whose names begin with a dot"},
    {"ignored", OPTION_ENUM, "skip", "skip|copy", false,
     "whether a route's source reads the untracked files that git ignores"},
    {NULL, OPTION_STR, NULL, NULL, false, NULL}};

static const char *const shape_options[] = {
    "trim", "strip", "expand", "hidden", "lists", "ignored", NULL};

/* ---- reading: what relist.h needs ---------------------------------------- */

static int dir_check_key(const struct store *st, struct slice key,
			 struct kv_err *err)
{
	size_t prefix = st->uri->prefix_n,
	       n = store_is_prefix_key(key) ? 0 : key.n;
	char stored[PATH_MAX], path[PATH_MAX], shown[SLICE_PRINT_MAX];

	/* The key need not be a file's name. Or it may stand for a file beyond
	 * the limits, which a listing has reported as unreadable. */
	if (st->only_source != NULL || (st->flags & STORE_AS_SOURCE) != 0) {
		return KV_OK;
	}
	if (prefix + n <= sizeof stored) {
		memcpy(stored, st->uri->prefix, prefix);
		memcpy(stored + prefix, key.p, n);
		if (name_of_key(slice_of(stored, prefix + n), path)) {
			return KV_OK;
		}
	}
	return kv_fail_tagged(
	    err, KV_INVALID_KEY, KV_TAG_NAMES_KEY,
	    "dir: key %s is too long for a file: the limits are 255 "
	    "bytes for a name, 4089 for a path, and 256 levels",
	    slice_print(key, shown, sizeof shown));
}

static int dir_list(struct store *st, struct relist_listing *out, bool watched,
		    struct kv_err *err)
{
	struct dir *d = st->impl;

	return list_folder(st, &d->folder, &d->memory,
			   watched ? &d->notice : NULL, out, err);
}

static bool dir_listed(struct store *st)
{
	struct dir *d = st->impl;

	unwritten_forget(&d->unwritten);
	return excluded_publish(&d->folder.excluded);
}

static int dir_begin_reads(struct store *st, struct kv_err *err)
{
	struct dir *d = st->impl;
	int rv = folder_enter(&d->folder, err);

	busy_begin_job(&d->busy);
	lookup_leave(&d->place);
	expanded_begin(&d->memory.expanded);
	if (rv == KV_OK) {
		rv = busy_await_git(&d->busy, &d->folder, err);
	}
	if (rv == KV_OK) {
		ignored_begin(&d->ignored, false);
	}
	return rv;
}

static int dir_read(struct store *st, struct store_pair *pair, bool names_only,
		    struct arena *a, struct kv_err *err)
{
	struct dir *d = st->impl;
	struct arena scratch = {0};
	int rv = lookup_key(st, &d->folder, &d->memory, &d->place, pair,
			    names_only ? &scratch : a, err);

	if (names_only) {
		pair->value = slice_of(NULL, 0);
	}
	arena_free(&scratch);
	return ignored_failure(&d->ignored, err) == KV_OK ? rv : err->status;
}

static int dir_changes(struct store_watch *w, struct store_next *req)
{
	struct dir *d = w->store->impl;

	dir_notice_start(&d->notice);
	return relist_changes(w, req);
}

/* ---- writing ------------------------------------------------------------- */

struct write_job {
	struct worker_job job;
	struct dir *dir;
	struct store_write *req;
	atomic_bool canceled;
};

static void write_work(struct worker_job *job)
{
	struct write_job *j = kv_container_of(job, struct write_job, job);

	if (atomic_load(&j->canceled)) {
		(void)kv_fail(&j->req->err, KV_CANCELED, "dir: canceled");
	} else {
		busy_begin_job(&j->dir->busy);
		write_files(j->dir->store, &j->dir->folder, j->req);
	}
}

static void write_done(struct worker_job *job)
{
	struct write_job *j = kv_container_of(job, struct write_job, job);
	struct store_write *req = j->req;

	relist_wrote(j->dir->relist, req);
	kv_free(j);
	store_done(&req->req);
}

static int dir_write(struct store *st, struct store_write *req)
{
	struct write_job *j;

	if (req->epoch > 1) {
		return kv_fail_tagged(&req->err, KV_NOT_REACHABLE,
				      KV_TAG_REMEDY, "dir: " STORE_EPOCH_OVER);
	}
	if (req->lock.key.n > 0) {
		return kv_fail(&req->err, KV_CALL_NOT_SUPPORTED,
			       "dir: a folder has no locks");
	}
	j = kv_calloc(1, sizeof *j);
	if (j == NULL) {
		return kv_fail(&req->err, KV_NO_MEMORY,
			       "no memory for a write");
	}
	j->job.work = write_work;
	j->job.done = write_done;
	j->dir = st->impl;
	j->req = req;
	req->req.impl = j;
	worker_submit(j->dir->worker, &j->job);
	return KV_OK;
}

static void dir_cancel(struct store *st, struct store_req *req)
{
	if (req->kind == STORE_REQ_WRITE) {
		struct write_job *j = req->impl;

		atomic_store(&j->canceled, true);
	}
	relist_cancel(st, req);
}

/* ---- opening and closing ------------------------------------------------- */

static int read_options(const struct uri *u, mode_t *mode,
			struct relist_backend *backend, struct kv_err *err)
{
	uint64_t quiet, poll;
	char *text, *end;
	unsigned long bits;
	char path[PATH_MAX];
	bool octal;

	if (u->path == NULL || u->path[0] == '\0') {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "dir: the URI names no folder: dir:PATH");
	}
	if (u->prefix_n > 0 &&
	    !name_of_key(slice_of(u->prefix, u->prefix_n), path)) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "dir: the prefix is too long for a path");
	}
	if (option_uint(options, u->options, u->n_options, "quiet", &quiet,
			err) != KV_OK ||
	    option_uint(options, u->options, u->n_options, "poll", &poll,
			err) != KV_OK ||
	    option_text(options, u->options, u->n_options, "mode", &text,
			err) != KV_OK) {
		return err->status;
	}
	bits = strtoul(text, &end, 8);
	octal = text[0] >= '0' && text[0] <= '7' && *end == '\0';
	kv_free(text);
	if (!octal || (bits & ~0666UL) != 0 || (bits & 0400) == 0) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "dir: option mode must be from 0400 to 0666, "
			       "without execute permissions");
	}
	if (quiet > MAX_MS || poll > MAX_MS || poll < 1000) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "dir: options quiet and poll must be at most "
			       "24h, and poll at least 1s");
	}
	*mode = (mode_t)bits;
	backend->quiet_ms = (uint32_t)quiet;
	backend->patience_ms = (uint32_t)quiet * 10;
	backend->rescan_ms = (uint32_t)poll;
	return KV_OK;
}

static int read_text(const struct uri *u, const char *name, char **text,
		     struct kv_err *err)
{
	return option_text(options, u->options, u->n_options, name, text, err);
}

static int read_shape(const struct uri *u, struct shape *shape,
		      struct kv_err *err)
{
	char *strip = NULL, *expand = NULL, *hidden = NULL, *lists = NULL;
	int rv = option_bool(options, u->options, u->n_options, "trim",
			     &shape->trims, err);

	if (rv == KV_OK) {
		rv = read_text(u, "strip", &strip, err);
	}
	if (rv == KV_OK) {
		rv = read_text(u, "expand", &expand, err);
	}
	if (rv == KV_OK) {
		rv = read_text(u, "hidden", &hidden, err);
	}
	if (rv == KV_OK) {
		rv = read_text(u, "lists", &lists, err);
	}
	if (rv == KV_OK && strcmp(lists, "numbered") == 0) {
		shape->lists = DOCUMENT_LISTS_NUMBERED;
		if (expand == NULL) {
			rv = kv_fail(err, KV_BAD_ARGUMENT,
				     "dir: option lists needs the option "
				     "expand, such as expand=yaml");
		}
	}
	if (rv == KV_OK) {
		shape->skips_hidden = strcmp(hidden, "skip") == 0;
		rv = shape_set_extensions(shape, strip, expand, err);
	}
	kv_free(strip);
	kv_free(expand);
	kv_free(hidden);
	kv_free(lists);
	return rv;
}

/* Only a route's source leaves out what git ignores. Whoever writes files, or
 * asks what the folder has, must see them all. */
static int read_ignored(struct store *st, struct kv_err *err)
{
	struct dir *d = st->impl;
	char *ignored = NULL;
	int rv = read_text(st->uri, "ignored", &ignored, err);

	if (rv == KV_OK && strcmp(ignored, "skip") == 0 &&
	    (st->flags & STORE_AS_SOURCE) != 0) {
		ignored_init(&d->ignored, &d->folder,
			     slice_of(st->uri->prefix, st->uri->prefix_n));
	}
	kv_free(ignored);
	return rv;
}

/* Reads all options into the store and `backend`. */
static int configure(struct store *st, struct relist_backend *backend,
		     struct kv_err *err)
{
	const struct uri *u = st->uri;
	struct dir *d = st->impl;
	uint64_t wait = 0;
	int rv = read_options(u, &d->folder.mode, backend, err);

	if (rv == KV_OK) {
		rv = read_shape(u, &d->folder.shape, err);
	}
	if (rv == KV_OK) {
		rv = read_ignored(st, err);
	}
	if (rv == KV_OK) {
		rv = option_uint(options, u->options, u->n_options, "wait",
				 &wait, err);
	}
	if (rv != KV_OK) {
		return rv;
	}
	if (wait > MAX_MS) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "dir: option wait must be at most 24h");
	}
	if (shape_is_plain(&d->folder.shape)) {
		d->folder.create = (st->flags & STORE_CREATE) != 0;
	} else {
		st->only_source =
		    "remove the options trim, strip, expand and hidden";
	}
	excluded_init(&d->folder.excluded, st, &d->folder);
	st->drops_extensions = d->folder.shape.n_extensions > 0;
	d->busy.wait_ms = d->folder.create ? 0 : (uint32_t)wait;
	d->busy.quiet_ms = backend->quiet_ms;
	return KV_OK;
}

static int dir_check(struct store *st, struct kv_err *err)
{
	struct relist_backend backend = {0};

	return configure(st, &backend, err);
}

static int dir_open(struct store *st, struct kv_err *err)
{
	struct relist_backend backend = {.list = dir_list,
					 .begin_reads = dir_begin_reads,
					 .read = dir_read,
					 .listed = dir_listed};
	struct dir *d = st->impl;
	struct folder *f = &d->folder;
	struct kv_hash hash;
	int rv = configure(st, &backend, err);

	f->busy = &d->busy;
	f->ignored = &d->ignored;
	d->busy.events = &d->events;
	d->events.fd = -1;
	f->mode_is_given = option_chosen(NULL, st->uri->options,
					 st->uri->n_options, "mode") != NULL;
	f->fd = -1;
	if (rv == KV_OK) {
		rv = dir_place_find(st->uri->path, f->create, &f->path, err);
	}
	if (rv == KV_OK && d->ignored.f != NULL) {
		unwritten_init(&d->unwritten, f, d->ignored.prefix);
	}
	if (rv != KV_OK) {
		return rv;
	}
	hash = kv_hash(slice_str(f->path));
	(void)kv_hash_hex(&hash, backend.identity);
	/* A writer must learn of every new version, for its guards. */
	backend.digest = f->create ? NULL : read_digest;
	st->caps =
	    (struct store_caps){.max_ops = 1024,
				.max_value = READ_MAX_VALUE,
				.max_bytes = READ_MAX_VALUE + (1 << 20),
				.max_key = PATH_MAX - sizeof NAME_BESIDE + 1,
				.denies_keys = true};
	if (f->shape.n_extensions > 0) {
		st->caps.max_key = 0;
	}
	d->store = st;
	d->worker = worker_open(st->sched, "dir");
	d->relist =
	    d->worker == NULL ? NULL : relist_open(st, d->worker, &backend);
	if (d->relist == NULL) {
		if (d->worker != NULL) {
			worker_close(d->worker, NULL, NULL);
		}
		kv_free(f->path);
		return kv_fail(err, KV_NO_MEMORY, "no memory to open a store");
	}
	st->hiding_keys = relist_hiding_keys(d->relist);
	d->notice = (struct dir_notice){.sched = st->sched,
					.worker = d->worker,
					.relist = d->relist,
					.folder = f,
					.events = &d->events};
	return KV_OK;
}

static void worker_closed(void *ctx)
{
	struct dir *d = ctx;

	relist_free(d->relist);
	dir_notice_free(&d->notice);
	lookup_leave(&d->place);
	folder_leave(&d->folder);
	list_memory_free(&d->memory);
	excluded_free(&d->folder.excluded);
	dir_events_free(&d->events);
	busy_free(&d->busy);
	ignored_free(&d->ignored);
	unwritten_free(&d->unwritten);
	kv_free(d->folder.path);
	store_closed(d->store);
}

static void notice_closed(struct dir_notice *n)
{
	struct dir *d = kv_container_of(n, struct dir, notice);

	worker_close(d->worker, worker_closed, d);
}

static void dir_close(struct store *st)
{
	struct dir *d = st->impl;

	atomic_store(&d->busy.is_closing, true);
	dir_notice_close(&d->notice, notice_closed);
}

static struct excluded *excluded_of(const struct store *st)
{
	return &((struct dir *)st->impl)->folder.excluded;
}

static bool exclude_files(struct store *st, struct store_globs globs)
{
	return excluded_set_globs(excluded_of(st), globs);
}

static int find_excluded_file(const struct store *st, struct slice key,
			      int which, char path[SLICE_PRINT_MAX])
{
	struct dir *d = st->impl;

	return (int)excluded_find(excluded_of(st), &d->unwritten, key,
				  (enum store_which_files)which, path);
}

static void visit_excluded_files(const struct store *st,
				 struct store_files_visitor visitor)
{
	excluded_visit(excluded_of(st), visitor);
}

static const char *const schemes[] = {"dir", NULL};

const struct store_ops store_dir_ops = {
    .name = "dir",
    .schemes = schemes,
    .options = options,
    .view_options = shape_options,
    .help = "a folder with one file for each key: dir:PATH?prefix=/a",
    .store_size = sizeof(struct dir),
    .watch_size = RELIST_WATCH_SIZE,
    .open = dir_open,
    .check = dir_check,
    .scan = relist_scan,
    .changes = dir_changes,
    .wanted = relist_wanted,
    .confirm = relist_confirm,
    .unwatch = relist_unwatch,
    .local_indexes = true,
    .write = dir_write,
    .cancel = dir_cancel,
    .close = dir_close,
    .check_key = dir_check_key,
    .same_place = dir_place_same_store,
    .same_path = dir_place_same,
    .tree_path = dir_place_tree,
    .why_unreadable = relist_why_unreadable,
    .exclude_files = exclude_files,
    .find_excluded_file = find_excluded_file,
    .visit_excluded_files = visit_excluded_files,
};
