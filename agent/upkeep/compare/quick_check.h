/* quick_check.h: a quick look at the target between two rounds. It reads the
 * ledger's newest keys there, and its first and last ones by name. A restore
 * undoes the newest writes, and a wipe also takes the others. Since the route
 * may have copied more keys after a restore, it also reads the newest keys of
 * the last check.
 *
 *   read the rows --> read the versions --> all is well
 *                            |
 *                     read the rows again, and the intents --> verdict
 *
 * The route goes on meanwhile. The last step leaves out the keys that it has
 * written, is writing, or has listed as differences.
 */
#ifndef KV_UPKEEP_QUICK_CHECK_H
#define KV_UPKEEP_QUICK_CHECK_H

#include "agent/context/env.h"
#include "agent/read/sample.h"
#include "store/base/scope.h"

enum quick_check_verdict {
	QUICK_INTACT,
	QUICK_DIFFERS,	/* a copy is missing, or was written by a client */
	QUICK_WENT_BACK /* one has an earlier version */
};

#define QUICK_NEWEST 8

/* What one check leaves for the next. It begins as zeros. */
struct quick_memory {
	struct arena arena;
	struct slice keys[QUICK_NEWEST]; /* the newest ones */
	size_t n;
	uint64_t index; /* the source's, of the first */
};

/* Fill it with zeros before its first use. */
struct quick_check {
	/* [in] */
	struct route_env *env;
	struct scope *scope;
	const uint64_t *epoch;	   /* or NULL; as in struct named */
	struct quick_memory *last; /* or NULL */
	/* Or NULL. If another agent writes the target, this brings the state
	 * file up to date, and then calls quick_check_go_on(). */
	void (*refresh)(void *ctx);
	/* Called once, later, unless the scope is canceled. */
	void (*done)(void *ctx);
	void *ctx;

	/* Results. */
	struct kv_err err;
	enum quick_check_verdict verdict;

	/* private */
	struct arena arena;
	struct state_row *newest, *ends;
	size_t n_newest, n_ends;
	struct state_row former[QUICK_NEWEST]; /* the rows of last->keys */
	enum quick_check_verdict *verdicts;    /* of read.keys */
	struct scope_job job;
	struct scope_work reading;
	struct sample read;
	bool is_running;
};

void quick_check_start(struct quick_check *p);
/* After `refresh`; `err` is its result. */
void quick_check_go_on(struct quick_check *p, const struct kv_err *err);

#endif /* KV_UPKEEP_QUICK_CHECK_H */
