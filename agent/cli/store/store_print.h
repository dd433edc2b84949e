/* store_print.h: prints the pairs and changes that a store returns. */
#ifndef KV_STORE_PRINT_H
#define KV_STORE_PRINT_H

#include "agent/cli/out.h"
#include "store/store.h"

/* With `value`, the object includes the value and the attributes. */
void print_pair_json(struct out *out, const struct store_pair *p, bool value);
/* Prints the index that a watch starts at. */
void print_watch_start(struct out *out, bool json, const struct store_batch *b);
void print_watch_change(struct out *out, bool json,
			const struct store_change *ch);
/* If the store knows why the key is unreadable, prints that on stderr and
 * returns true. An empty key stands for keys that a listing does not name. */
bool explain_unreadable(const char *command, const struct store *st,
			struct slice key);

#endif /* KV_STORE_PRINT_H */
