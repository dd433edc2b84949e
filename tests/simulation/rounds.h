/* rounds.h: what the simulations expect of the comparison that always runs. */
#ifndef SIM_ROUNDS_H
#define SIM_ROUNDS_H

#include "agent/route/route.h"
#include "trace.h"

/* After the faults, every difference is repaired or listed within this time. */
#define ROUNDS_HEAL_MS 120000

/* For conf_route.verify_every_ms: a third of the seeds compare almost without a
 * pause, so that rounds meet changes, crashes and take-overs. */
static inline uint64_t rounds_every_ms(uint64_t seed)
{
	return seed % 3 == 0 ? 50 * (1 + seed / 3 % 20) : 0;
}

/* For a route whose stores have lost nothing, and whose copies no client has
 * touched. */
static inline void rounds_expect_no_finding(const struct route_status *st)
{
	if (st->verify.repairs.n > 0) {
		run_fail("a round of %s has repaired a healthy mirror",
			 st->name);
	}
	if (state_count_differences(st->verify.n) > 0) {
		run_fail("a round of %s lists a key of a healthy mirror",
			 st->name);
	}
}

#endif /* SIM_ROUNDS_H */
