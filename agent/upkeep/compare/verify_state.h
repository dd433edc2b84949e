/* verify_state.h: what the state file has of a route's rounds: the last result,
 * the list of differences, and the place of a round that a person has asked
 * for. The worker saves one change at a time. */
#ifndef KV_UPKEEP_VERIFY_STATE_H
#define KV_UPKEEP_VERIFY_STATE_H

#include "agent/upkeep/upkeep.h"

/* What the state has, or is about to get. Its keys are in the arena. */
struct verify_copy {
	struct arena arena;
	struct state_verify row;
	struct state_difference *first; /* see verify_status */
	size_t n_first;
};

/* Fill it with zeros, and set `u`. */
struct verify_state {
	struct upkeep *u;
	struct verify_copy saved;
	struct verify_copy next; /* it belongs to the job */
	struct scope_job job;
	struct state_verified part;
	bool has_part;
	bool ends_order;
	struct kv_err job_err;
	struct kv_err err; /* of the last save; the owner clears it */
};

/* LOAD calls the first on the worker, and then the second on the loop. */
int verify_state_load(struct verify_state *s, int64_t route,
		      struct kv_err *err) KV_MUSTCHECK;
void verify_state_loaded(struct verify_state *s);

/* As state_verify_save(); both arguments are copied. `ends_order`: the round
 * that a person has asked for is complete. The route is woken afterwards. */
void verify_state_save(struct verify_state *s, const struct state_verify *row,
		       const struct state_verified *part, bool ends_order);

static inline bool verify_state_is_busy(const struct verify_state *s)
{
	return scope_job_is_pending(&s->job);
}

/* Does the save that is under way empty the list of differences? */
bool verify_state_is_emptying(const struct verify_state *s);

static inline uint64_t verify_state_differences(const struct verify_state *s)
{
	return state_count_differences(s->saved.row.n);
}

void verify_state_clear(struct verify_state *s);

#endif /* KV_UPKEEP_VERIFY_STATE_H */
