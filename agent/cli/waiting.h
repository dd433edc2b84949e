/* waiting.h: shows why a command waits for a store, while it keeps trying. */
#ifndef KV_WAITING_H
#define KV_WAITING_H

#include "store/store.h"

/* After this long, a store that has not answered is worth a line. */
#define WAITING_SILENT_MS 1200

/* Call this for an error that is retried. Without a terminal, it logs the
 * error, unless `previous` is one too. */
void waiting_log(const struct kv_err *previous, const struct kv_err *err);

/* Writes the progress line: the error `last`, if there is one, or else that the
 * stores have been silent. `other` may be NULL. False: there is nothing to show
 * yet. */
bool waiting_line(const struct kv_err *last, uint64_t silent_ms,
		  const struct store *store, const struct store *other,
		  char *buf, size_t cap);

#endif /* KV_WAITING_H */
