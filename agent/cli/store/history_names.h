/* history_names.h: selects the keys that undo one revision's delete in etcd.
 *
 * A restore adds every missing key that its patterns match. The common start of
 * the deleted names is therefore not enough: it may also match a key that the
 * delete spared, or one that got a newer value and was then deleted again. */
#ifndef KV_HISTORY_NAMES_H
#define KV_HISTORY_NAMES_H

#include "store/base/slice_map.h"
#include "store/history.h"

/* What became of each key in the list. Starts as all zeros. */
struct history_names {
	struct slice_map positions; /* in `all`, until that is sorted */
	struct history_name *all;
	size_t n, cap;
	bool is_sorted;
};

void history_names_add(struct history_names *names,
		       const struct store_event *e);
/* The revision of the key's last put so far, or 0. */
uint64_t history_names_last_put(const struct history_names *names,
				struct slice key);
/* The --include and --exclude options for the keys whose last delete is in this
 * revision. All of them start with `begin`. No change may be added afterwards.
 * Returns a new string, or NULL with a reason in *why_not. */
char *history_names_select(struct history_names *names, uint64_t revision,
			   struct slice begin, const char *source,
			   const char **why_not) KV_MUSTCHECK;
/* The revision of the key's delete, if nothing has written it since; or 0.
 * Call it after history_names_select(). */
uint64_t history_names_deleted_in(const struct history_names *names,
				  struct slice key);
void history_names_free(struct history_names *names);

#endif /* KV_HISTORY_NAMES_H */
