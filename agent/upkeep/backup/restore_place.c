/* restore_place.c: refuses a restore that would put a backup below the place
 * that it came from. */
#include "agent/upkeep/backup/restore_place.h"

#include "agent/context/text/command_text.h"
#include "agent/context/text/escape.h"
#include "agent/rules/coverage.h"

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
	char *uri =
	    kv_asprintf("%s%cprefix=%s", file->text,
			strchr(file->text, '?') == NULL ? '?' : '&', tree);
	char *word = command_word(uri);
	int status = kv_fail(
	    err, KV_BAD_ARGUMENT,
	    "the file has this backup below %s, so its keys would land below "
	    "%s%s. To restore them to their place, replace the file's URI with "
	    "%s%s%s. To nest them on purpose, add prefix=/ instead",
	    tree, target->prefix, tree, word,
	    has_setting(backup, "prefix_value", "copy") ? " --prefix-value copy"
							: "",
	    has_setting(backup, "escape", "percent") ? " --escape percent"
						     : "");

	kv_free(tree);
	kv_free(uri);
	kv_free(word);
	return status;
}

int restore_check_place(const struct store_peek *peek, const struct uri *file,
			const struct uri *target, struct kv_err *err)
{
	const struct store_manifest *nested = NULL;

	for (size_t i = 0; !file->prefix_given && i < peek->n_manifests; i++) {
		const struct store_manifest *backup = &peek->manifests[i];

		if (backup->tree.n == 0) {
			return KV_OK; /* the URI names this backup */
		}
		if (is_origin(backup, peek->n_manifests == 1, target) ||
		    (nested == NULL && prefix_ends_in(target, backup->tree))) {
			nested = backup;
		}
	}
	return nested == NULL ? KV_OK : refuse(nested, file, target, err);
}
