/* history_hints.h: the commands that `store history` suggests on standard
 * error, after its list. */
#ifndef KV_HISTORY_HINTS_H
#define KV_HISTORY_HINTS_H

#include "agent/cli/copy/history_advice.h"

/* The template that undoes deletes. The user names the tree and the moment,
 * because a history does not show which deletes were a mistake. */
void print_restore_hint(const struct history_advice *advice);
/* For a list that has ready commands and no template: which store they need. */
void print_primary_hint(void);
/* How to list names without a leading slash. `key` may be NULL. `exist`: the
 * store has some, or all its keys were meant. Prints nothing if the URI has a
 * raw_prefix. */
void print_unslashed_hint(const struct uri *u, const char *key, bool exist);
/* How to list the key at the URI's prefix. Prints nothing without a prefix. */
void print_prefix_key_hint(const struct uri *u, bool exists);
/* How to list the keys below `key`. */
void print_folder_hint(const struct uri *u, const char *key);

#endif /* KV_HISTORY_HINTS_H */
