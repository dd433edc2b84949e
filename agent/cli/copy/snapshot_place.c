/* snapshot_place.c: looks for the target's prefix in a snapshot; see
 * snapshot_place.h. */
#include "agent/cli/copy/snapshot_place.h"

#include "agent/process/loop.h"
#include "agent/write/command_text.h"
#include "agent/write/marks/mark_format.h"
#include "store/extra/source.h"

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

static bool names_prefix(const struct uri *u)
{
	for (size_t i = 0; i < u->n_options; i++) {
		if (strcmp(u->options[i].name, "raw_prefix") == 0) {
			return true;
		}
	}
	return u->prefix_given;
}

static int check_prefix(const struct store_registry *registry,
			const struct uri *file, const struct uri *target,
			struct kv_err *err)
{
	char *prefix = mark_escape(slice_of(target->prefix, target->prefix_n));
	char *uri =
	    kv_asprintf("%s%cprefix=%s", file->text,
			strchr(file->text, '?') == NULL ? '?' : '&', prefix);
	char *word = command_word(uri);
	int status = KV_OK;

	if (has_key(registry, uri)) {
		status = kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "the snapshot has the whole store, so its keys below %s "
		    "would land below %s%s. To restore them to their place, "
		    "replace the file's URI with %s. To nest them on purpose, "
		    "add prefix=/ instead",
		    prefix, prefix, prefix, word);
	}
	kv_free(prefix);
	kv_free(uri);
	kv_free(word);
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
		const struct uri *from = store_uri(source);
		const struct uri *to = store_uri(target);

		if (!names_prefix(from) && to->prefix_n > 0) {
			status = check_prefix(registry, from, to, err);
		}
	}
	store_forget(source);
	store_forget(target);
	return status;
}
