/* restore_place.c: refuses a restore that would put a backup below the place
 * that it came from. */
#include "agent/upkeep/backup/restore_place.h"

#include "agent/context/key_table.h"
#include "agent/context/text/escape.h"
#include "agent/read/prefix/nesting.h"
#include "agent/rules/coverage.h"
#include "agent/rules/slips.h"

static bool prefix_ends_in(const struct uri *u, struct slice end)
{
	return u->prefix_n >= end.n &&
	       memcmp(u->prefix + u->prefix_n - end.n, end.p, end.n) == 0;
}

/* Is the target the tree that was backed up? It may have a new address, but the
 * backups of several stores may also be meant to lie side by side in one. */
static bool is_origin(const struct store_manifest *backup, bool is_only_backup,
		      const struct uri *target)
{
	struct uri *origin = NULL;
	bool is_same = false;

	if (uri_parse(coverage_setting(backup, "source"), &origin, NULL) ==
		KV_OK &&
	    strcmp(origin->prefix, target->prefix) == 0) {
		is_same = strcmp(origin->shown, target->shown) == 0 ||
			  (is_only_backup && target->path == NULL);
	}
	uri_free(origin);
	return is_same;
}

static bool has_setting(const struct store_manifest *backup, const char *name,
			const char *value)
{
	return strcmp(coverage_setting(backup, name), value) == 0;
}

static int refuse(const struct store_manifest *backup, const struct uri *file,
		  const struct uri *target, struct kv_err *err)
{
	char *tree = escape_bytes(backup->tree);
	char *option = kv_asprintf("prefix=%s", tree);
	char *more = kv_asprintf(
	    "%s%s",
	    has_setting(backup, "prefix_value", "copy") ? " --prefix-value copy"
							: "",
	    has_setting(backup, "escape", "percent") ? " --escape percent"
						     : "");
	int status = nesting_refuse(file, target, option, more, err);

	kv_free(tree);
	kv_free(option);
	kv_free(more);
	return status;
}

static int check_slashes(const struct store_manifest *backup,
			 const struct uri *target, struct kv_err *err)
{
	struct uri *origin = NULL;
	int status = KV_OK;

	if (uri_parse(coverage_setting(backup, "source"), &origin, NULL) ==
	    KV_OK) {
		status = slips_check_slashes(origin, target, err);
	}
	uri_free(origin);
	return status;
}

/* Has the URI left out the prefix of a backup in the file? */
static int check_trees(const struct store_peek *peek, const struct uri *file,
		       const struct uri *target, struct kv_err *err)
{
	const struct store_manifest *nested = NULL;

	for (size_t i = 0; !file->prefix_given && i < peek->n_manifests; i++) {
		const struct store_manifest *backup = &peek->manifests[i];

		if (backup->tree.n == 0) {
			/* The URI names this backup. */
			return check_slashes(backup, target, err);
		}
		if (is_origin(backup, peek->n_manifests == 1, target) ||
		    (nested == NULL && prefix_ends_in(target, backup->tree))) {
			nested = backup;
		}
	}
	return nested == NULL ? KV_OK : refuse(nested, file, target, err);
}

/* ---- a target that is only a part of the backup ---- */

struct tally {
	struct slice start;
	uint64_t keys, below;
};

static void count_key(void *ctx, struct slice key, struct slice acl KV_UNUSED)
{
	struct tally *t = ctx;

	t->keys++;
	t->below += slice_starts(key, t->start);
}

/* The route reports any error when it reads the file. */
static enum export_share share_of(const struct export_keys *keys,
				  const char *start, bool is_raw)
{
	struct tally t = {0};
	struct store_peek peek = {.see_key = count_key, .ctx = &t};
	struct kv_err ignored = {0};

	if (is_raw) {
		return EXPORT_NO_KEY; /* the file has no such option */
	}
	t.start = slice_str(start + keys->uri->prefix_n);
	(void)!store_peek(keys->ctx, &peek, &ignored);
	store_peek_free(&peek);
	if (t.below == 0) {
		return EXPORT_NO_KEY;
	}
	return t.below == t.keys ? EXPORT_ALL_KEYS : EXPORT_SOME_KEYS;
}

/* Do the names in the file end as those of a server did? */
static bool has_names_of(const struct store_manifest *backup,
			 const struct uri *origin)
{
	if (origin->path != NULL || uri_option(origin, "raw_prefix") != NULL) {
		return false;
	}
	return backup->tree.n == 0 || prefix_ends_in(origin, backup->tree);
}

/* The prefix that those names have lost, as a new string; or NULL. */
static char *root_of(const struct store_manifest *backup)
{
	const char *source = coverage_setting(backup, "source");
	struct uri *origin = NULL;
	char *root = NULL;

	if (uri_parse(source, &origin, NULL) == KV_OK &&
	    has_names_of(backup, origin)) {
		size_t n = origin->prefix_n - backup->tree.n;

		root = kv_asprintf("%.*s", (int)n, origin->prefix);
	}
	uri_free(origin);
	return root;
}

static int check_parts(const struct store_peek *peek,
		       const struct store *source, const struct uri *target,
		       struct kv_err *err)
{
	struct export_keys keys = {store_uri(source), share_of, source};
	struct key_table checked = {0};
	int status = KV_OK;

	for (size_t i = 0; status == KV_OK && i < peek->n_manifests; i++) {
		char *root = root_of(&peek->manifests[i]);

		if (root != NULL && !key_table_has(&checked, slice_str(root))) {
			(void)key_table_add(&checked, slice_str(root));
			status = nesting_check(&keys, root, target, err);
		}
		kv_free(root);
	}
	key_table_clear(&checked);
	return status;
}

int restore_check_place(const struct store *source, const struct store *target,
			struct kv_err *err)
{
	struct store_peek peek = {0};
	struct kv_err ignored = {0};
	int status = KV_OK;

	/* A copy within one file is nested on purpose. */
	if (!store_keeps_backups(source) || store_overlap(source, target)) {
		return KV_OK;
	}
	if (store_peek(source, &peek, &ignored) == KV_OK) {
		status = check_trees(&peek, store_uri(source),
				     store_uri(target), err);
		if (status == KV_OK) {
			status =
			    check_parts(&peek, source, store_uri(target), err);
		}
	}
	store_peek_free(&peek);
	return status;
}
