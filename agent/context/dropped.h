/* dropped.h: counts the source's keys that have Consul's Flags, if the
 * route does not copy those.
 *
 *   a reconcile begins --> dropped_begin
 *   pages of the source --> dropped_note_page ----+--> env->pos.cp.dropped
 *   changes of the source --> dropped_note_batch -'
 *
 * Each reconcile counts anew. Changes keep the count current for the first few
 * thousand keys, which are remembered in memory. Beyond these, and after a
 * restart, a changed key may have been counted already: the count is then a
 * lower bound. The checkpoint holds the result, so `status` shows it without an
 * agent. */
#ifndef KV_DROPPED_H
#define KV_DROPPED_H

#include "agent/context/key_table.h"
#include "state/state.h"
#include "store/store.h"

struct route_env;

/* For a failover, refill or restore that relies on copied counters. */
#define LAST_NUMBERS_WARNING                                                 \
	"numbers of sequential names from the last second that was copied, " \
	"or from later, can be given out again"

/* Fill it with zeros, and set `env`. */
struct dropped {
	struct route_env *env;
	bool begun;	       /* the members below are valid */
	struct key_table keys; /* a bool: true while the key counts */
	uint64_t known;	       /* keys that count, and are in `keys` */
	uint64_t others;       /* keys that count, and are not */
};

void dropped_begin(struct dropped *d);
void dropped_free(struct dropped *d);
/* `scan`: the page is one of the reconcile's, which shows each key once. */
void dropped_note_page(struct dropped *d, const struct store_page *page,
		       bool scan);
void dropped_note_batch(struct dropped *d, const struct store_batch *b);
/* Logs the warning, unless the count is 0. */
void dropped_log(const struct dropped *d);

/* Writes the warning: how many keys, and an example. Returns `text`, or NULL if
 * the count is 0. */
const char *dropped_text(const struct state_dropped *d, char *text, size_t cap);

/* Would a key that is copied back to this source lack its Flags? The count does
 * not tell, because it starts again when the source is wiped. */
bool dropped_lacks_flags(const struct store *source);
#define DROPPED_FLAGS_ADVICE                                                  \
	"new keys get 0. If any are locks of Vault or `consul lock`, delete " \
	"them, or those locks fail. Set other Flags with `consul kv put "     \
	"-flags`"

#endif /* KV_DROPPED_H */
