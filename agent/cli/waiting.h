/* waiting.h: shows why a command waits for a store, while it keeps trying. */
#ifndef KV_WAITING_H
#define KV_WAITING_H

#include "store/store.h"

/* After this long, a store that has not answered is worth a line. */
#define WAITING_SILENT_MS 1200

/* Call this for an error that is retried. Without a terminal, it logs the
 * error, unless `previous` is one too. */
void waiting_log(const struct kv_err *previous, const struct kv_err *err);

/* Writes the progress line while the store reads a large file. False: it does
 * not. `store` may be NULL. */
bool waiting_for_file(const struct store *store, char *buf, size_t cap);

/* Writes the progress line: that line, or the error `last`, if there is one, or
 * else that the stores have been silent. `other` may be NULL. False: there is
 * nothing to show yet. */
bool waiting_line(const struct kv_err *last, uint64_t silent_ms,
		  const struct store *store, const struct store *other,
		  char *buf, size_t cap);

/* For a command without a progress line: prints the reason, unless it is NULL
 * or empty, or *said is set. Then sets *said. */
void waiting_say(const char *reason, bool *said);

/* ZooKeeper's writes and locks keep connecting until their timeout, while its
 * reads fail at once. So if an answer is late, a read finds out why. */
struct waiting_probe {
	struct store *store;
	struct kv_err *last; /* gets the reason, unless it has one */
	struct sched_timer timer;
	struct store_single read;
};

/* The arguments must last until the store has closed. */
void waiting_probe_start(struct waiting_probe *p, struct store *store,
			 struct slice key, struct kv_err *last);
/* Call it at the first answer, and before closing the store. */
void waiting_probe_stop(struct waiting_probe *p);

#endif /* KV_WAITING_H */
