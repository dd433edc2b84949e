/* empty_store.h: a store without keys. A dry run reads it in place of a target
 * file that does not exist yet. */
#ifndef KV_EMPTY_STORE_H
#define KV_EMPTY_STORE_H

#include "store/store.h"

/* Opens it; close it with store_close. */
struct store *empty_open(struct sched *sched) KV_MUSTCHECK;
/* The same in place of a missing file or folder, whose rules for names it
 * keeps. KV_BAD_ARGUMENT: a run could not create that either. */
int empty_open_as(const struct store_registry *known, struct sched *sched,
		  const char *uri, struct store **out,
		  struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_EMPTY_STORE_H */
