/* cutover_keys.h: keeps the short lists of keys that reports show. */
#ifndef KV_CUTOVER_KEYS_H
#define KV_CUTOVER_KEYS_H

#include "agent/cutover/cutover.h"

void cutover_add_key(struct cutover_keys *k, struct slice key,
		     const char *kind);
/* Takes the key off the list, if it is there. k->n stays. */
void cutover_unlist_key(struct cutover_keys *k, struct slice key);
void cutover_clear_keys(struct cutover_keys *k);
/* The last three keys of the list, as "/a, /b". */
const char *cutover_name_keys(const struct cutover_keys *k, char *text,
			      size_t cap);

#endif /* KV_CUTOVER_KEYS_H */
