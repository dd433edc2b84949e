/* target_sample.h: reads a few keys at the target, and compares them with the
 * ledger. rules/damage.h says what follows from that.
 *
 * The sample has the ledger's newest keys, its first and last ones by name, and
 * the recent writes (context/keys/recent_writes.h). Evenly spaced keys
 * (state/ledger/spaced.h) are read with them, but counted separately.
 *
 *   read the rows --> read the versions --> all is well
 *                            |
 *                     read the values of keys with another version
 *                            |
 *                     read the rows again, and the intents --> verdict
 *
 * The route goes on meanwhile. The last step leaves out the keys that it has
 * written, or is writing.
 */
#ifndef KV_UPKEEP_TARGET_SAMPLE_H
#define KV_UPKEEP_TARGET_SAMPLE_H

#include "agent/context/env.h"
#include "agent/read/sample.h"
#include "agent/rules/damage.h"
#include "state/ledger/spaced.h"
#include "store/base/scope.h"

/* Fill it with zeros before its first use. */
struct target_sample {
	/* [in] */
	struct route_env *env;
	struct scope *scope;
	const uint64_t *epoch; /* or NULL; as in struct named */
	/* Or NULL. If another agent writes the target, this brings the state
	 * file up to date, and then calls target_sample_go_on(). */
	void (*refresh)(void *ctx);
	/* Called once, later, unless the scope is canceled. */
	void (*done)(void *ctx);
	void *ctx;

	/* Results. */
	struct kv_err err;
	enum damage_verdict verdict;
	uint64_t checked_to; /* the newest write that was found intact */
	size_t n_met; /* entries of recent_writes.met that it has counted */

	/* private */
	struct arena arena;
	struct slice *names;
	struct store_version *deleted; /* as in struct recent_write */
	struct state_row *rows;
	struct damage_key *keys;
	size_t n; /* of these four */
	/* Keys that are only in `spaced` come after the first sample.n. */
	struct damage_sample sample;
	size_t spaced[STATE_SPACED]; /* indexes of `keys` */
	struct scope_job job;
	struct scope_work reading;
	struct sample read;
	bool is_running;
};

void target_sample_start(struct target_sample *t);
/* After `refresh`; `err` is its result. */
void target_sample_go_on(struct target_sample *t, const struct kv_err *err);

#endif /* KV_UPKEEP_TARGET_SAMPLE_H */
