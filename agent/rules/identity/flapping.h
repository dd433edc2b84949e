/* flapping.h: does an address lead now to one store, now to another, as behind
 * a load balancer with a stray member? Pure: time is an argument.
 *
 * A store that was replaced does not normally come back. So a new identity is
 * followed at once, but the return of a former one is trouble, until the
 * identity has stayed the same for some time. That time grows with each return.
 */
#ifndef KV_FLAPPING_H
#define KV_FLAPPING_H

#include "store/base/base.h"

/* How many former identities are remembered. */
#define FLAPPING_FORMER 2

/* Begins all zero. Identities are hashes here; 0 is an unknown one. */
struct flapping {
	bool is_trouble;
	uint64_t seen;	   /* the identity that was reported last */
	uint64_t since_ms; /* ... since then */
	uint64_t accepted; /* a former identity that has lasted; or 0 */
	unsigned returns;  /* that were accepted */
};

/* How long the identity must stay the same for the trouble to end. */
uint64_t flapping_wait_ms(const struct flapping *f);

/* May the route work with the store that has `reported`, if its ledger is that
 * of `known`? Updates `former`, the latest first, which the caller saves. */
bool flapping_allows(struct flapping *f, uint64_t former[FLAPPING_FORMER],
		     uint64_t known, uint64_t reported, uint64_t now_ms);

#endif /* KV_FLAPPING_H */
