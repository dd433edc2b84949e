/* empty_store.c: a store without keys. Writes and watches are refused. */
#include "agent/process/empty_store.h"

#include <libgen.h>
#include <unistd.h>

#include "store/internal/backup.h"
#include "store/internal/prefix_key.h"
#include "store/store_ops.h"

#define EMPTY_IDENTITY "empty"
/* That of SQLite files and of folders. */
#define EMPTY_MAX_VALUE ((size_t)64 << 20)

struct empty {
	struct store *named; /* what it stands for, or NULL */
};

static int open_cb(struct store *st, struct kv_err *err)
{
	(void)err;
	st->caps = (struct store_caps){.atomic = true,
				       .resumable = true,
				       .told_deletes = true,
				       .ordered = true,
				       .sorted_keys = true,
				       .max_ops = 1000,
				       .max_bytes = SIZE_MAX,
				       .max_value = EMPTY_MAX_VALUE,
				       .max_key = SIZE_MAX,
				       .scan_page = 1000};
	return KV_OK;
}

static int scan_cb(struct store *st, struct store_scan *req)
{
	(void)st;
	req->page = store_page_new();
	req->page->at = 1;
	req->page->origin = (struct store_origin){
	    .identity = EMPTY_IDENTITY, .index = 1, .epoch = 1};
	store_done(&req->req);
	return KV_OK;
}

static int changes_cb(struct store_watch *w, struct store_next *req)
{
	(void)w;
	return kv_fail(&req->err, KV_CALL_NOT_SUPPORTED,
		       "an empty store has no changes");
}

static void unwatch_cb(struct store_watch *w)
{
	(void)w;
}

static int write_cb(struct store *st, struct store_write *req)
{
	(void)st;
	return kv_fail(&req->err, KV_CALL_NOT_SUPPORTED,
		       "a dry run writes nothing");
}

static void cancel_cb(struct store *st, struct store_req *req)
{
	(void)st;
	(void)req;
}

static int check_key_cb(const struct store *st, struct slice key,
			struct kv_err *err)
{
	const struct empty *e = st->impl;

	return e->named == NULL ? KV_OK : store_check(e->named, key, 0, err);
}

static void close_cb(struct store *st)
{
	store_forget(((struct empty *)st->impl)->named);
	store_closed(st);
}

static const char *const schemes[] = {"empty", NULL};
static const struct option_row options[] = {{.name = NULL}};

static const struct store_ops empty_ops = {
    .name = "empty",
    .schemes = schemes,
    .options = options,
    .help = "holds nothing",
    .store_size = sizeof(struct empty),
    .watch_size = 1,
    .open = open_cb,
    .check_key = check_key_cb,
    .scan = scan_cb,
    .changes = changes_cb,
    .unwatch = unwatch_cb,
    .write = write_cb,
    .cancel = cancel_cb,
    .close = close_cb,
};

static struct store *open_uri(struct sched *sched, const char *uri)
{
	struct store_registry registry = {0};
	struct store *st = NULL;
	bool opened = store_register(&registry, &empty_ops, NULL) == KV_OK &&
		      store_open(&registry, sched, uri, 0, &st, NULL) == KV_OK;

	POST(opened);
	store_registry_free(&registry);
	return st;
}

struct store *empty_open(struct sched *sched)
{
	return open_uri(sched, "empty://here");
}

static int check_directory(const char *path, struct kv_err *err)
{
	char *copy = kv_strdup(path);
	bool exists = access(dirname(copy), F_OK) == 0;

	kv_free(copy);
	return exists
		   ? KV_OK
		   : kv_fail(
			 err, KV_BAD_ARGUMENT,
			 "%s: its directory does not exist; create that first",
			 path);
}

int empty_open_as(const struct store_registry *known, struct sched *sched,
		  const char *uri, struct store **out, struct kv_err *err)
{
	struct store *named;
	int status = store_name(known, uri, &named, err);

	if (status == KV_OK && store_uri(named)->path != NULL) {
		status = check_directory(store_uri(named)->path, err);
	}
	if (status != KV_OK) {
		store_forget(named);
		return status;
	}
	/* With a prefix, it has a place for the value there. */
	*out = store_holds_prefix_value(named)
		   ? open_uri(sched, "empty://here/prefix")
		   : empty_open(sched);
	((struct empty *)(*out)->impl)->named = named;
	(*out)->caps.records_leases = store_keeps_backups(named);
	return KV_OK;
}
