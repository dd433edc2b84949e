/* dropped.h: counts the source's keys that have an attribute which the route
 * does not copy: Consul's Flags, or a ZooKeeper ACL that is not open.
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

/* Follows "N existing parents keep their ACLs,", for
 * restore_result.other_logins. */
#define OTHER_LOGINS_WARNING                                                  \
	"with other logins than the backup has (%s), so applications may be " \
	"locked out, and revoked logins let in: check that with getAcl in "   \
	"zkCli.sh, and correct it with setAcl"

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

/* The count, with what the route's URIs say about it. */
struct dropped_warning {
	struct state_dropped keys;
	const char *remedy; /* static */
	bool is_accepted;   /* the user has asked for it with acls=open */
};

/* A URI is NULL if it is unknown. */
struct dropped_warning dropped_warning_of(const struct state_dropped *keys,
					  const char *source,
					  const char *target);

/* Writes the warning: how many keys, what they lose, and an example. Returns
 * `text`, or NULL if the count is 0 or the loss is accepted. */
const char *dropped_text(const struct dropped_warning *w, char *text,
			 size_t cap);

/* The same without the example and the advice, for screens that repeat the
 * warning about ACLs. NULL also for the warning about Flags. */
const char *dropped_brief(const struct dropped_warning *w, char *text,
			  size_t cap);

/* Would a key that is copied back to this source lack its Flags? The count does
 * not tell, because it starts again when the source is wiped. */
bool dropped_lacks_flags(const struct store *source);
#define DROPPED_FLAGS_ADVICE                                                  \
	"new keys get 0. If any are locks of Vault or `consul lock`, delete " \
	"them, or those locks fail. Set other Flags with `consul kv put "     \
	"-flags`"

#endif /* KV_DROPPED_H */
