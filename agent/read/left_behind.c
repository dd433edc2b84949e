/* left_behind.c: the reasons for which a key that is left out is listed. */
#include "agent/read/left_behind.h"

#include "agent/rules/filter.h"
#include "store/internal/folder.h"

/* Only a row tells a copy from a key that the exclude protects at the target.
 * Returns the reason for kv_free, or NULL. */
static char *why_below_exclude(const struct conf_route *conf,
			       const struct merge_item *item)
{
	const char *glob = merge_is_mirrored(item)
			       ? filter_exclude_above(conf, item->source_key)
			       : NULL;
	char *below, *why;

	if (glob == NULL) {
		return NULL;
	}
	below = glob_below(glob);
	why = kv_asprintf(
	    "exclude '%.100s' also covers this key, so its copy is not "
	    "updated; delete the copy, exclude '%.110s' too to leave it as it "
	    "is, or change the pattern to copy the key again",
	    glob, below);
	kv_free(below);
	return why;
}

void left_behind_check(const struct merge_params *p, struct merge_item *item,
		       struct arena *arena)
{
	char *why;

	PRE(item->outside);
	item->refused = NULL;
	if (item->target == NULL || item->source_key.n == 0) {
		return;
	}
	why = why_below_exclude(p->conf, item);
	if (why != NULL) {
		item->refused = arena_memdup(arena, why, strlen(why) + 1);
		item->cause = STATE_CAUSE_LEFT_BEHIND;
	}
	kv_free(why);
}

bool left_behind_is_possible(const struct conf_route *conf,
			     const struct store *source)
{
	return conf->n_exclude > 0 || store_is_folder(source);
}
