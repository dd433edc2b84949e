/* verifier_round.h: takes the verifier's round through its stages. Only
 * verifier.c uses it. */
#ifndef KV_UPKEEP_VERIFIER_ROUND_H
#define KV_UPKEEP_VERIFIER_ROUND_H

#include "agent/upkeep/compare/verifier.h"

/* Begins a round of the kind v->kind, or continues an interrupted one. */
void verifier_round_begin(struct verifier *v);
/* Goes on as far as it can. No save may be under way. */
void verifier_round_step(struct verifier *v);
/* Forgets the round, which must not be busy. */
void verifier_round_drop(struct verifier *v);
/* A round or a reconcile has ended, and v->done describes it. */
void verifier_round_count(struct verifier *v);
/* If not, the route is woken at that time. */
bool verifier_time_has_come(struct verifier *v, uint64_t when_ms);

#endif /* KV_UPKEEP_VERIFIER_ROUND_H */
