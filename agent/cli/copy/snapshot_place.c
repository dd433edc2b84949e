/* snapshot_place.c: looks for the target's prefix in a snapshot; see
 * snapshot_place.h. */
#include "agent/cli/copy/snapshot_place.h"

#include "agent/context/text/command_text.h"
#include "agent/process/loop.h"
#include "store/base/log.h"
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

/* `option` selects the target's tree. */
static int check_tree(const struct store_registry *registry,
		      const struct uri *file, const char *option,
		      struct kv_err *err)
{
	const char *prefix = strchr(option, '=') + 1;
	char *uri =
	    kv_asprintf("%s%c%s", file->text,
			strchr(file->text, '?') == NULL ? '?' : '&', option);
	char *word = command_word(uri);
	int status = KV_OK;

	if (prefix[0] != '\0' && has_key(registry, uri)) {
		status = kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "the snapshot has the whole store, so all its keys would "
		    "land below %s. To restore that prefix to its place, "
		    "replace the file's URI with %s. To nest the whole store "
		    "on purpose, add prefix=/ instead",
		    prefix, word);
	}
	kv_free(uri);
	kv_free(word);
	return status;
}

static bool names_tree(const struct uri *u)
{
	char *option = command_prefix_option(u);
	bool has_option = option[0] != '\0';

	kv_free(option);
	return has_option || u->prefix_given;
}

static int check_uris(const struct store_registry *registry,
		      const struct uri *file, const struct uri *target,
		      struct kv_err *err)
{
	char *from = command_prefix_option(file);
	char *to = command_prefix_option(target);
	int status = KV_OK;

	if (!names_tree(file) && to[0] != '\0') {
		status = check_tree(registry, file, to, err);
	}
	if (status == KV_OK && target->path == NULL &&
	    names_tree(file) != names_tree(target) && strcmp(from, to) != 0) {
		LOG_WARN("only one URI has a prefix, so the keys get other "
			 "names than in the snapshot",
			 LOG_S("snapshot", from), LOG_S("target", to));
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

	if (store_name(registry, route->source, &source, NULL) == KV_OK &&
	    store_name(registry, route->target, &target, NULL) == KV_OK &&
	    store_is_snapshot(source)) {
		status = check_uris(registry, store_uri(source),
				    store_uri(target), err);
	}
	store_forget(source);
	store_forget(target);
	return status;
}
