/* file.c: the backend's table. It keeps the keys up to date with the file, and
 * polls the file's status once a watch was opened. One stat() finds an edit, a
 * rename and a swapped link anywhere in the path, on any file system. */
#include "store/file/file.h"

#include <errno.h>
#include <unistd.h>

#include "store/base/files/path.h"
#include "store/base/hash.h"
#include "store/file/keys.h"
#include "store/file/reader.h"
#include "store/file/snapshot/other_files.h"
#include "store/file/snapshot/snapshot.h"
#include "store/internal/source.h"

#define CHECK_MS 200
#define MAX_MS (24 * 3600 * 1000)

struct file {
	struct relist *relist; /* must be first */
	struct store *store;
	struct worker *worker;
	struct list questions;
	bool is_polling;
	struct sched_timer timer;
	struct worker_job check;
	atomic_bool is_watched;
	/* for the worker */
	bool check_found_news;
	struct file_reader reader;
	struct file_keys keys;
	bool is_parsed; /* `keys` or `flaw` is the result for `text_hash` */
	struct kv_hash text_hash;
	struct kv_err flaw;
	bool is_listed; /* relist has these keys */
};

static const struct option_row options[] = {
    {"format", OPTION_ENUM, "auto",
     "auto|consul|consul-api|etcd|etcd-v2|kvmirror|yaml|json|properties|env",
     false, "format of the file"},
    {"lists", OPTION_ENUM, "json", "json|numbered", false,
     "whether a list is one key with JSON, or has a key for each item"},
    {"raw_prefix", OPTION_STR, NULL, NULL, false,
     "literal prefix of the names: raw_prefix=app/ reads app/x as /x"},
    {"at", OPTION_STR, NULL, NULL, false,
     "read an etcd snapshot as of this revision, such as r4711"},
    {"quiet", OPTION_MS, "200", NULL, false,
     "how long the file must be unchanged before it is read"},
    {"wait", OPTION_MS, "10000", NULL, false,
     "how long to wait for a file that is open for writing; 0 turns the "
     "check off"},
    {NULL, OPTION_STR, NULL, NULL, false, NULL}};

static const struct store_ops snapshot_ops;

/* ---- on the worker ------------------------------------------------------- */

static bool has_news(const struct file *f)
{
	if (!f->is_parsed) {
		return true;
	}
	return !f->store->is_stream && file_reader_has_news(&f->reader);
}

static bool needs_listing(const struct file *f)
{
	return !f->is_listed || has_news(f);
}

static void take_text(struct file *f, struct slice text)
{
	struct kv_hash hash = kv_hash(text);

	if (f->is_parsed && kv_hash_eq(&hash, &f->text_hash)) {
		return;
	}
	f->text_hash = hash;
	f->flaw.status = file_keys_parse(&f->keys, text, &f->flaw);
	f->is_parsed = f->flaw.status != KV_NO_MEMORY;
}

static int read_stream(const char *path, struct slice *text, struct kv_err *err)
{
	int rv = input_of_stream(path, text, err);

	return rv == KV_OK ? other_refuse_text(path, *text, err) : rv;
}

static int read_file(struct file_reader *r, struct input *text,
		     struct kv_err *err)
{
	int rv = other_refuse_file(r->path, err);

	if (rv != KV_OK) {
		r->is_read = false;
		return rv;
	}
	return file_reader_read(r, text, err);
}

static int load(struct file *f, struct kv_err *err)
{
	struct input in = {0};
	struct slice text = {0};
	int rv;

	f->is_listed = false;
	if (f->store->is_stream) {
		rv = read_stream(f->store->uri->path, &text, err);
	} else {
		rv = read_file(&f->reader, &in, err);
		text = slice_of(in.p, in.n);
	}
	if (rv == KV_OK) {
		take_text(f, text);
	}
	kv_free(in.p);
	return rv;
}

static int refresh(struct file *f, struct kv_err *err)
{
	int rv = has_news(f) ? load(f, err) : KV_OK;

	if (rv == KV_OK && f->flaw.status != KV_OK) {
		*err = f->flaw;
		return err->status;
	}
	return rv;
}

static int file_list(struct store *st, struct relist_listing *out,
		     bool watched KV_UNUSED, struct kv_err *err)
{
	struct file *f = st->impl;
	int rv = refresh(f, err);

	if (rv == KV_OK) {
		rv = file_keys_list(&f->keys, out, err);
	}
	f->is_listed = rv == KV_OK;
	return rv;
}

/* During a watch only a listing loads a new file, so that all of its changes
 * are one transaction. */
static int file_begin_reads(struct store *st, struct kv_err *err)
{
	struct file *f = st->impl;

	if (f->is_listed && atomic_load(&f->is_watched)) {
		return KV_OK;
	}
	return refresh(f, err);
}

static int file_read(struct store *st, struct store_pair *pair, bool names_only,
		     struct arena *a, struct kv_err *err)
{
	const struct file *f = st->impl;

	return file_keys_read(&f->keys, pair, names_only, a, err);
}

/* ---- watching ------------------------------------------------------------ */

static void check_work(struct worker_job *job)
{
	struct file *f = kv_container_of(job, struct file, check);

	f->check_found_news = needs_listing(f);
}

static void check_done(struct worker_job *job)
{
	struct file *f = kv_container_of(job, struct file, check);

	if (!f->is_polling) {
		return;
	}
	sched_timer_start(f->store->sched, &f->timer, CHECK_MS);
	if (f->check_found_news) {
		relist_moved(f->relist);
	}
}

static void check_due(struct sched_timer *timer)
{
	struct file *f = kv_container_of(timer, struct file, timer);

	worker_submit(f->worker, &f->check);
}

static int file_changes(struct store_watch *w, struct store_next *req)
{
	struct file *f = w->store->impl;

	atomic_store(&f->is_watched, true);
	if (!f->is_polling) {
		f->is_polling = true;
		sched_timer_start(f->store->sched, &f->timer, CHECK_MS);
	}
	return relist_changes(w, req);
}

static void file_unwatch(struct store_watch *w)
{
	struct file *f = w->store->impl;

	atomic_store(&f->is_watched, false);
	relist_unwatch(w);
}

/* ---- scans --------------------------------------------------------------- */

/* A scan that relist cannot answer alone: one for names without a slash, or for
 * the latest index, which must include an edit since the last poll. */
struct question {
	struct worker_job job;
	struct list link;
	struct file *file;
	struct store_scan *req; /* NULL: canceled */
	bool is_unslashed;
	bool found_news;
	struct store_page *page;
	struct kv_err err;
};

static void question_work(struct worker_job *job)
{
	struct question *q = kv_container_of(job, struct question, job);

	if (!q->is_unslashed) {
		q->found_news = needs_listing(q->file);
	} else if (file_begin_reads(q->file->store, &q->err) == KV_OK) {
		q->page = file_keys_unslashed(&q->file->keys);
		if (q->page == NULL) {
			(void)kv_fail(&q->err, KV_NO_MEMORY,
				      "no memory for a scan");
		}
	}
}

static void question_done(struct worker_job *job)
{
	struct question *q = kv_container_of(job, struct question, job);

	list_remove(&q->link);
	if (q->req == NULL) {
		store_page_free(q->page);
	} else if (q->is_unslashed) {
		q->req->page = q->page;
		q->req->err = q->err;
		store_done(&q->req->req);
	} else {
		if (q->found_news) {
			relist_moved(q->file->relist);
		}
		if (relist_scan(q->file->store, q->req) != KV_OK) {
			store_done(&q->req->req);
		}
	}
	kv_free(q);
}

static int file_scan(struct store *st, struct store_scan *req)
{
	struct file *f = st->impl;
	struct question *q;

	if (!req->unslashed && !req->origin_only) {
		return relist_scan(st, req);
	}
	q = kv_malloc(sizeof *q);
	if (q == NULL) {
		return kv_fail(&req->err, KV_NO_MEMORY, "no memory for a scan");
	}
	*q = (struct question){
	    .job = {.work = question_work, .done = question_done},
	    .file = f,
	    .req = req,
	    .is_unslashed = req->unslashed};
	list_init(&q->link);
	list_push_back(&f->questions, &q->link);
	worker_submit(f->worker, &q->job);
	return KV_OK;
}

static void file_cancel(struct store *st, struct store_req *req)
{
	struct file *f = st->impl;

	for (struct list *l = f->questions.next; l != &f->questions;
	     l = l->next) {
		struct question *q = kv_container_of(l, struct question, link);

		if (q->req != NULL && &q->req->req == req) {
			(void)kv_fail(&q->req->err, KV_CANCELED, "canceled");
			q->req = NULL;
			store_done(req);
			return;
		}
	}
	relist_cancel(st, req);
}

/* ---- opening and closing ------------------------------------------------- */

static int read_format(const struct uri *u, struct file_keys *k,
		       struct kv_err *err)
{
	static const char *const names[] = {
	    [DOCUMENT_YAML] = "yaml",
	    [DOCUMENT_JSON] = "json",
	    [DOCUMENT_PROPERTIES] = "properties",
	    [DOCUMENT_ENV] = "env",
	    [DOCUMENT_CONSUL] = "consul",
	    [DOCUMENT_ETCD] = "etcd",
	    [DOCUMENT_KVMIRROR] = "kvmirror",
	    [DOCUMENT_CONSUL_API] = "consul-api",
	    [DOCUMENT_ETCD_V2] = "etcd-v2"};
	char *text = NULL;
	int rv = option_text(options, u->options, u->n_options, "format", &text,
			     err);

	for (size_t i = 0; rv == KV_OK && i < KV_COUNT(names); i++) {
		if (strcmp(text, names[i]) == 0) {
			k->has_format = true;
			k->format = (enum document_format)i;
		}
	}
	kv_free(text);
	return rv;
}

static int read_lists(const struct uri *u, struct file_keys *k,
		      struct kv_err *err)
{
	char *text = NULL;
	int rv =
	    option_text(options, u->options, u->n_options, "lists", &text, err);

	if (rv == KV_OK && strcmp(text, "numbered") == 0) {
		k->lists = DOCUMENT_LISTS_NUMBERED;
	}
	kv_free(text);
	return rv;
}

static int read_options(const struct uri *u, struct file *f, struct kv_err *err)
{
	if (read_format(u, &f->keys, err) != KV_OK ||
	    read_lists(u, &f->keys, err) != KV_OK ||
	    option_uint(options, u->options, u->n_options, "quiet",
			&f->reader.quiet_ms, err) != KV_OK ||
	    option_uint(options, u->options, u->n_options, "wait",
			&f->reader.wait_ms, err) != KV_OK) {
		return err->status;
	}
	if (f->reader.quiet_ms > MAX_MS || f->reader.wait_ms > MAX_MS) {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "file: options quiet and wait must be at most 24h");
	}
	return KV_OK;
}

/* A route must know this before the file is read. */
static bool may_have_flags(const struct file_keys *k, const char *path)
{
	enum document_format named;

	if (k->has_format) {
		return document_is_from_consul(k->format) ||
		       k->format == DOCUMENT_KVMIRROR;
	}
	return !document_named(slice_str(path), &named) ||
	       named == DOCUMENT_JSON;
}

/* A snapshot has a table of its own. */
static int maybe_become_snapshot(struct store *st, struct kv_err *err)
{
	const struct file *f = st->impl;
	uint64_t revision;

	if (!st->is_stream && !f->keys.has_format &&
	    snapshot_is_file(st->uri->path)) {
		st->ops = &snapshot_ops;
		st->is_snapshot = true;
		st->has_flags = false;
		st->only_source = "kvmirror never changes a snapshot";
	}
	return past_read_option(st, &revision, err);
}

static int file_check(struct store *st, struct kv_err *err)
{
	const struct uri *u = st->uri;
	struct file *f = st->impl;

	if (u->path == NULL || u->path[0] == '\0') {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "file: the URI names no file: file:PATH");
	}
	if (read_options(u, f, err) != KV_OK) {
		return err->status;
	}
	f->keys.is_raw = option_chosen(options, u->options, u->n_options,
				       "raw_prefix") != NULL;
	if (f->keys.is_raw && u->prefix_n > 0) {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "file: the URI has a prefix and raw_prefix: give "
		    "only one of them");
	}
	st->has_flags = may_have_flags(&f->keys, u->path);
	st->is_stream = input_is_stream(u->path);
	st->only_source = "to write an export, use kvmirror store tree with "
			  "--json or --format consul";
	return maybe_become_snapshot(st, err);
}

static bool has_entry(const char *folder, const char *name)
{
	char *path = kv_asprintf("%s/%s", folder, name);
	bool exists = path != NULL && access(path, F_OK) == 0;

	kv_free(path);
	return exists;
}

static int refuse_folder(const char *path, struct kv_err *err)
{
	if (has_entry(path, "member/snap/db") || has_entry(path, "snap/db")) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s has etcd's data; name the file "
			       "member/snap/db",
			       path);
	}
	if (has_entry(path, "version-2") || strstr(path, "version-2") != NULL ||
	    has_entry(path, "raft/raft.db") || has_entry(path, "raft/wal")) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s is a server's data directory; start a "
			       "scratch server on a copy, as in " RESCUE_PAGE,
			       path);
	}
	return kv_fail(err, KV_BAD_ARGUMENT,
		       "%s is a folder; use dir: in place of file:", path);
}

/* Other problems are reported by the first read. */
static int check_path(const char *path, struct kv_err *err)
{
	struct stat sb;

	if (stat(path, &sb) != 0) {
		return errno != ENOENT ? KV_OK
				       : kv_fail(err, KV_KEY_NOT_FOUND,
						 "%s does not exist", path);
	}
	return S_ISDIR(sb.st_mode) ? refuse_folder(path, err) : KV_OK;
}

static int refuse_at(const struct store *st, struct kv_err *err)
{
	if (!st->is_stream && other_refuse_file(st->uri->path, err) != KV_OK) {
		return err->status;
	}
	return kv_fail(err, KV_BAD_ARGUMENT,
		       "file: option at needs a readable etcd snapshot, "
		       "and %s is not one",
		       input_name(st->uri->path));
}

static int refuse_history(struct store *st, struct store_history *req)
{
	if (!st->is_stream &&
	    other_refuse_file(st->uri->path, &req->err) != KV_OK) {
		req->err.status = KV_CALL_NOT_SUPPORTED;
		return req->err.status;
	}
	return kv_fail(
	    &req->err, KV_CALL_NOT_SUPPORTED,
	    "%s keeps no history: it is not a readable etcd snapshot",
	    input_name(st->uri->path));
}

/* The identity is the path, so it survives a swapped link. False: memory is
 * out. */
static bool set_identity(const struct store *st, char *identity)
{
	char *path =
	    st->is_stream ? kv_strdup("-") : path_as_written(st->uri->path);
	struct kv_hash hash;

	if (path == NULL) {
		return false;
	}
	hash = kv_hash(slice_str(path));
	(void)kv_hash_hex(&hash, identity);
	kv_free(path);
	return true;
}

static int file_open(struct store *st, struct kv_err *err)
{
	struct relist_backend backend = {.list = file_list,
					 .begin_reads = file_begin_reads,
					 .read = file_read};
	struct file *f = st->impl;
	int rv = file_check(st, err);

	if (rv == KV_OK && !st->is_stream) {
		rv = check_path(st->uri->path, err);
	}
	if (rv != KV_OK) {
		return rv;
	}
	if (st->is_snapshot) {
		return snapshot_open(st, err);
	}
	if (store_is_past(st)) {
		return refuse_at(st, err);
	}
	st->caps = (struct store_caps){
	    .max_ops = 1024, .read_only = true, .denies_keys = true};
	f->store = st;
	f->timer.fire = check_due;
	f->check = (struct worker_job){.work = check_work, .done = check_done};
	list_init(&f->questions);
	f->reader.path = st->uri->path;
	f->keys.store = st;
	f->keys.tree = store_tree_prefix(st, &f->keys.tree_n);
	if (f->keys.tree != NULL && set_identity(st, backend.identity)) {
		f->worker = worker_open(st->sched, "file");
	}
	if (f->worker != NULL) {
		f->relist = relist_open(st, f->worker, &backend);
		if (f->relist != NULL) {
			return KV_OK;
		}
		worker_close(f->worker, NULL, NULL);
	}
	kv_free(f->keys.tree);
	return kv_fail(err, KV_NO_MEMORY, "no memory to open a store");
}

static void worker_closed(void *ctx)
{
	struct file *f = ctx;

	relist_free(f->relist);
	document_free(&f->keys.document);
	kv_free(f->keys.tree);
	kv_free(f->keys.target);
	store_closed(f->store);
}

static void file_close(struct store *st)
{
	struct file *f = st->impl;

	f->is_polling = false;
	sched_timer_stop(&f->timer);
	atomic_store(&f->reader.is_closing, true);
	worker_close(f->worker, worker_closed, f);
}

/* ---- exports ------------------------------------------------------------- */

static bool file_check_exports(struct store *st, export_check_fn *check,
			       const char *target)
{
	struct file *f = st->impl;

	PRE(f->keys.check == NULL);
	f->keys.target = kv_strdup(target);
	f->keys.check = f->keys.target != NULL ? check : NULL;
	return f->keys.check != NULL;
}

static bool file_is_export(const struct store *st)
{
	struct file f = {.reader.path = st->uri->path};
	struct kv_err err = {0};
	struct input in = {0};
	bool is_export;

	PRE(!st->is_stream);
	if (read_options(st->uri, &f, &err) != KV_OK ||
	    check_path(st->uri->path, &err) != KV_OK) {
		return false; /* the store cannot be opened */
	}
	if (f.keys.has_format) {
		return document_is_export(f.keys.format);
	}
	if (read_file(&f.reader, &in, &err) != KV_OK) {
		is_export = true;
	} else {
		is_export = document_guess(st->uri->path, f.keys.lists,
					   slice_of(in.p, in.n), &f.keys.format,
					   &err) == KV_OK &&
			    document_is_export(f.keys.format);
	}
	kv_free(in.p);
	return is_export;
}

/* ---- the tables ---------------------------------------------------------- */

static const char *const schemes[] = {"file", NULL};
static const char *const tree_options[] = {"raw_prefix", NULL};
static const char *const view_options[] = {"lists", NULL};

const struct store_ops store_file_ops = {
    .name = "file",
    .shows_leases = true,
    .schemes = schemes,
    .options = options,
    .help = "an export, a configuration file or an etcd snapshot, as a source: "
	    "file:PATH, file:-",
    .store_size = sizeof(struct file),
    .watch_size = RELIST_WATCH_SIZE,
    .has_attrs = true,
    .open = file_open,
    .check = file_check,
    .scan = file_scan,
    .has_unslashed = true,
    .history = refuse_history,
    .changes = file_changes,
    .wanted = relist_wanted,
    .confirm = relist_confirm,
    .unwatch = file_unwatch,
    .local_indexes = true,
    .write = source_refuse_write,
    .cancel = file_cancel,
    .close = file_close,
    .tree_options = tree_options,
    .view_options = view_options,
    .check_exports = file_check_exports,
    .has_prefix_slot = true,
    .is_export = file_is_export,
};

static const struct store_ops snapshot_ops = {
    .name = "file",
    .shows_leases = true,
    .schemes = schemes,
    .options = options,
    .watch_size = SNAPSHOT_WATCH_SIZE,
    .scan = snapshot_scan,
    .has_unslashed = true,
    .history = snapshot_history,
    .changes = snapshot_changes,
    .wanted = snapshot_wanted,
    .confirm = snapshot_confirm,
    .unwatch = snapshot_unwatch,
    .write = source_refuse_write,
    .is_loading = snapshot_is_loading,
    .cancel = snapshot_cancel,
    .close = snapshot_close,
    .tree_options = tree_options,
};
