/* stranded.c: the reasons for which a key that is left out is listed. */
#include "agent/read/stranded.h"

#include "agent/rules/filter.h"
#include "store/internal/files.h"
#include "store/internal/folder.h"

/* Does the key come from a file whose own name an exclude matches? */
static bool is_in_named_file(const struct merge_params *p, struct slice key)
{
	char path[1 + SLICE_PRINT_MAX] = "/";
	struct conf_route exact = *p->conf;
	const char *prefix = store_uri(p->source)->prefix;
	size_t skipped;

	if (store_find_excluded_file(p->source, key, STORE_FILES_LISTED,
				     path + 1) == STORE_NOT_EXCLUDED) {
		return false;
	}
	exact.has_exact_excludes = true;
	skipped = slice_below(slice_str(path), slice_str(prefix))
		      ? strlen(prefix)
		      : 0;
	return filter_excludes(&exact, slice_str(path + skipped));
}

/* Only a row tells a copy from a key that the exclude protects at the target.
 * Returns the reason for kv_free, or NULL. */
static char *why_below_exclude(const struct merge_params *p,
			       const struct merge_item *item)
{
	const char *glob = merge_is_mirrored(item)
			       ? filter_exclude_above(p->conf, item->source_key)
			       : NULL;
	char *below, *why;

	if (glob == NULL || is_in_named_file(p, item->source_key)) {
		return NULL;
	}
	below = glob_below(glob);
	/* The key /a of the pattern /a/ is not below it. */
	if (!glob_match(below, item->source_key)) {
		kv_free(below);
		below = glob_of_bytes(item->source_key);
	}
	why = kv_asprintf(
	    "exclude '%.100s' also covers this key, so its copy is not "
	    "updated; delete the copy, exclude '%.110s' too to leave it as it "
	    "is, or change the pattern to copy the key again",
	    glob, below);
	kv_free(below);
	return why;
}

/* Is git the only reason for which the route leaves the key out? */
static bool is_ignored(const struct conf_route *conf,
		       const struct store *source, struct slice key,
		       enum store_which_files which, char file[SLICE_PRINT_MAX])
{
	return store_find_excluded_file(source, key, which, file) ==
		   STORE_EXCLUDED_BY_GIT &&
	       filter_pass(conf, key);
}

/* It needs no row: the key may be a secret that an earlier command published,
 * or a file that a job renders and expects to be copied. */
static char *why_ignored(const struct merge_params *p,
			 const struct merge_item *item)
{
	char file[SLICE_PRINT_MAX];
	char *glob, *why;

	if (item->target->directory ||
	    !is_ignored(p->conf, p->source, item->source_key,
			merge_which_files(p, item), file)) {
		return NULL;
	}
	glob = glob_of_bytes(item->source_key);
	why = kv_asprintf(
	    "git ignores the file '%.120s', so this key is not updated; delete "
	    "it at the target, exclude '%.150s' to leave it as it is, or add "
	    "ignored=copy to the source's URI to copy ignored files",
	    file, glob);
	kv_free(glob);
	return why;
}

void stranded_check(const struct merge_params *p, struct merge_item *item,
		    struct arena *arena)
{
	char *why;

	PRE(item->outside);
	item->refused = NULL;
	if (item->target == NULL || item->source_key.n == 0) {
		return;
	}
	why = why_below_exclude(p, item);
	if (why == NULL) {
		why = why_ignored(p, item);
	}
	if (why != NULL) {
		item->refused = arena_memdup(arena, why, strlen(why) + 1);
		item->cause = STATE_CAUSE_STRANDED;
	}
	kv_free(why);
}

bool stranded_may_begin(const struct conf_route *conf,
			const struct store *source,
			const struct store_batch *batch)
{
	char file[SLICE_PRINT_MAX];

	for (size_t i = 0; i < batch->n; i++) {
		const struct store_change *c = &batch->changes[i];

		if (c->action == STORE_DELETE &&
		    is_ignored(conf, source, c->key, STORE_FILES_LISTED,
			       file)) {
			return true;
		}
	}
	return false;
}

bool stranded_is_possible(const struct conf_route *conf,
			  const struct store *source)
{
	return conf->n_exclude > 0 || store_is_folder(source);
}
