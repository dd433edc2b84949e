/* lease.h: what `leases: keep` does with a leased key.
 *
 * A key is "short" if its TTL is at most a minute, or its session shows none.
 * It is a lock or a registration, which is worthless without its client. Any
 * other leased key, such as a token, is data.
 *
 *   target              a following route          a single pass
 *   etcd                a lease for each original  the same for data
 *   ZooKeeper, Consul   the route's session        data is refused
 *   SQLite              the lease is recorded      the same
 *   a folder            a plain file               data is refused
 *
 * Except for SQLite, a single pass leaves short keys out, because nobody would
 * renew their copies. A pair refuses all leased keys. */
#ifndef KV_RULES_LEASE_H
#define KV_RULES_LEASE_H

#include "conf/conf.h"
#include "state/ledger/ledger.h"
#include "store/store.h"

#define LEASE_SHORT_S 60

/* What the copy of a leased key is attached to. */
enum lease_holder {
	HOLDER_NONE,
	HOLDER_RECORD,
	HOLDER_SESSION,
	HOLDER_NAMED_LEASE
};

struct lease_policy {
	bool is_on; /* `leases: keep`, and the source reports leased keys */
	enum lease_holder holder;
	uint64_t trees;	      /* a hash of both, in either order */
	uint32_t short_ttl_s; /* lease_ttl */
	/* The target has denied the use of a lease. An original's lease can
	 * have keys to which kvmirror has no right. */
	bool avoids_originals;
	bool is_single_pass; /* the caller sets these two */
	bool is_paired;
};

/* `target` may be NULL. */
struct lease_policy lease_policy_of(const struct conf_route *conf,
				    const struct store *source,
				    const struct store *target);

/* The setting lease_ttl, in seconds. */
uint32_t lease_short_ttl(const struct conf_route *conf);

static inline bool lease_is_short(struct key_lease lease)
{
	return lease.ttl_s <= LEASE_SHORT_S;
}

/* Is the key leased, and known to be data? `pair` may be NULL. */
bool lease_is_data(const struct store_pair *pair);

/* A leased row's lease. Its TTL is unknown if 1.1 has written the row, or if it
 * comes from a note in the journal. */
struct key_lease lease_of_row(const struct state_row *row);

/* The lease of a copy, as the ledger has it: an ID that is derived from the
 * original's, and the original's TTL. The opposite direction derives the
 * original's ID again, so a key that is copied back returns to its lease,
 * unless the route `avoids_originals`. */
struct key_lease lease_of_copy(const struct lease_policy *p,
			       struct key_lease original);
/* The TTL with which that lease is granted. */
uint32_t lease_ttl_of_copy(const struct lease_policy *p,
			   struct key_lease lease);

/* Is the target's key on a lease that the route has granted, or would grant?
 * The store cannot know that, and reports it as another client's. The other
 * arguments may be NULL. */
bool lease_is_routes(const struct lease_policy *p,
		     const struct store_pair *source,
		     const struct store_pair *target,
		     const struct state_row *row);
/* The same key as the route's own. */
struct store_pair lease_as_routes(const struct store_pair *target);

/* Must the copy be deleted with its original, whatever `delete` and
 * `max_delete` say? Other copies run out, as their lease is no longer renewed.
 */
bool lease_ends_with_original(const struct lease_policy *p,
			      const struct state_row *row);

struct lease_verdict {
	bool is_left_out;    /* the source counts as lacking the key */
	const char *refused; /* why it is quarantined, or NULL */
};

/* Does the route copy every key with this lease? */
bool lease_is_copied(const struct lease_policy *p, struct key_lease lease);
/* What becomes of a key? Both pairs may be NULL. */
struct lease_verdict lease_judge(const struct lease_policy *p,
				 const struct store_pair *source,
				 const struct store_pair *target);

/* How each reason for the quarantine ends, except in a pair. */
#define LEASE_REMEDIES                                                      \
	"set leases to drop for a copy that never expires, or to skip for " \
	"none"

#endif /* KV_RULES_LEASE_H */
