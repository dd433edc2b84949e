/* snapshot_place.c: looks for the target's prefix in a snapshot; see
 * snapshot_place.h. */
#include "agent/cli/copy/snapshot_place.h"

#include "agent/context/text/command_text.h"
#include "agent/process/loop.h"
#include "agent/read/prefix/nesting.h"
#include "store/base/log.h"
#include "store/history.h"
#include "store/internal/backup.h"
#include "store/internal/source.h"

struct look {
	struct store *store;
	struct store_scan scan;
	bool has_key;
};

static void scan_cb(struct store_scan *req)
{
	struct look *l = req->data;

	l->has_key = req->page != NULL && req->page->n > 0;
	store_page_free(req->page);
	store_close(l->store, NULL, NULL);
}

/* The route reports any error when it reads the file. */
static bool has_key(const struct store_registry *registry, const char *uri)
{
	struct look l = {
	    .scan = {
		.limit = 1, .names_only = true, .cb = scan_cb, .data = &l}};
	struct kv_err ignored = {0};
	struct loop loop;

	if (loop_open(&loop, &ignored) != KV_OK) {
		return false;
	}
	if (store_open(registry, loop.sched, uri, 0, &l.store, NULL) == KV_OK &&
	    store_scan(l.store, &l.scan) != KV_OK) {
		store_close(l.store, NULL, NULL);
	}
	loop_close(&loop);
	return l.has_key;
}

static enum export_share share_of(const struct export_keys *keys,
				  const char *start, bool is_raw)
{
	char *option = command_start_option(start, is_raw);
	char *uri = command_with_prefix(keys->uri, option);
	bool has_some = has_key(keys->ctx, uri);

	kv_free(option);
	kv_free(uri);
	return has_some ? EXPORT_SOME_KEYS : EXPORT_NO_KEY;
}

static bool names_tree(const struct uri *u)
{
	char *option = command_prefix_option(u);
	bool has_option = option[0] != '\0';

	kv_free(option);
	return has_option || u->prefix_given;
}

/* A whole snapshot below a new prefix disturbs nothing. A tree at the root of a
 * server lands among the keys of all its applications. */
static int check_other_names(const struct uri *file, const struct uri *target,
			     struct kv_err *err)
{
	char *from = command_prefix_option(file);
	char *to = command_prefix_option(target);
	bool differ = target->path == NULL && strcmp(from, to) != 0;
	int status = KV_OK;

	if (differ && !names_tree(target)) {
		status = kv_fail(err, KV_BAD_ARGUMENT,
				 "only the snapshot's URI has a prefix, so its "
				 "keys would land at the target's root; add %s "
				 "to the target's URI, or prefix=/ if you mean "
				 "the root",
				 from);
	} else if (differ && !names_tree(file)) {
		LOG_WARN("only one URI has a prefix, so the keys get other "
			 "names than in the snapshot",
			 LOG_S("target", to));
	}
	kv_free(from);
	kv_free(to);
	return status;
}

int snapshot_check_place(const struct store_registry *registry,
			 const struct conf_route *route, struct kv_err *err)
{
	struct store *source = NULL, *target = NULL;
	int status = KV_OK;

	if (route->target != NULL &&
	    store_name(registry, route->source, &source, NULL) == KV_OK &&
	    store_name(registry, route->target, &target, NULL) == KV_OK &&
	    store_is_past(source) && !store_keeps_backups(source)) {
		struct export_keys keys = {store_uri(source), share_of,
					   registry};

		status = nesting_check(&keys, "", store_uri(target), err);
		if (status == KV_OK && store_is_snapshot(source)) {
			status = check_other_names(store_uri(source),
						   store_uri(target), err);
		}
	}
	store_forget(source);
	store_forget(target);
	return status;
}
