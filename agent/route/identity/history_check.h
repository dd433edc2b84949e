/* history_check.h: checks whether both stores still have the history that the
 * route's checkpoint and ledger were made with.
 *
 * A store may have been wiped, restored from a backup, or replaced by another
 * one at the same address. Then an index no longer means the same change, and a
 * key that is missing was not deleted by anybody. Few servers offer a sure sign
 * of that: an identity can survive a wipe, and an index that went back can be
 * overtaken. The check combines what there is:
 *
 *   the newest rows of the ledger --> read their keys at source and target
 *     HISTORY_REPLACED  another identity, an index that went back, or a known
 *                       key with a version that it cannot have
 *     HISTORY_DOUBTED   no known key is as the ledger has it, or a source that
 *                       can withhold changes has one that it never reported
 *     HISTORY_SAME      neither
 *
 * After a gap, that is not enough for the source: its newest keys may be
 * heartbeats. Unless a ZooKeeper server has run without a break since before
 * the gap, it `needs_proof`, and the route lists all keys (route_audit.c). It
 * `is_unproven` if it cannot even show them as they were at the checkpoint.
 *
 * The ledger lacks the changes that still wait for the target. These have a
 * check of their own (undone_check.h).
 *
 * The check fails if the primary marks say that the route must not write
 * (marks.h), or if the server that has answered cannot be believed
 * (server_check.h).
 */
#ifndef KV_HISTORY_CHECK_H
#define KV_HISTORY_CHECK_H

#include "agent/context/env.h"
#include "agent/read/follow/permits.h"
#include "agent/read/sample.h"
#include "agent/route/identity/server_check.h"
#include "agent/route/identity/undone_check.h"

/* So many of the newest keys are read. */
#define HISTORY_CHECK_KEYS 8

struct history_check {
	struct route_env *env;
	struct worker_job job;
	struct arena arena;
	/* The newest changes of the source, and the newest rows of the ledger,
	 * newest first. They differ only by the open intents of a journal. */
	bool is_from_journal;
	struct state_row *rows, *written;
	size_t n, n_written;
	struct sample read[2]; /* source, target */
	unsigned pending;      /* outstanding ones of `read` */
	bool defers_values;
	struct permit permit; /* to read the target's values */
	struct sched_task read_values;
	struct marks_check marks;
	struct server_check servers;
	struct undone_check waiting; /* its `is_undone` is a result, too */
	bool running;
	bool canceled;
	/* What the route knew as the check began. The route goes on meanwhile;
	 * compared with later values, an answer would look as if the store went
	 * back. */
	uint64_t saved_to; /* source changes up to here are saved; 0: unknown */
	uint64_t source_index;
	uint64_t target_index;
	bool has_gap;
	/* What the source's newest keys are like at present. */
	bool newest_matches;
	bool looks_familiar; /* one matches, or each has a later change */

	/* [in] 0, or the source's greatest index when the watch saw it go back.
	 * One write can hide that, so it is kept until a check has a verdict.
	 */
	uint64_t lost_index;

	/* Results. */
	struct kv_err err; /* a store or the state could not be read */
	/* Also with `err`: the source has answered with an index before the
	 * checkpoint. */
	bool source_is_behind;
	enum history source_history;
	enum history target_history;
	bool needs_proof; /* the source may have been restored in a gap */
	bool is_unproven; /* see above */
	/* Each of the newest keys is gone or rewritten.
	 */
	bool all_newest_differ;
	bool source_forgot; /* the doubt is routine: caps.local_indexes */
	bool target_lacks;  /* one of the keys that were read is missing */
	/* Nothing but missing keys makes the target HISTORY_REPLACED. */
	bool is_target_emptied;
	struct store_origin source;
	struct store_origin target;
	void (*done)(struct history_check *c);
	void *ctx;
};

void history_check_init(struct history_check *c, struct route_env *env,
			const struct received *received,
			void (*done)(struct history_check *c), void *ctx);
/* Makes the check take turns with those of other routes to read the target's
 * values, which may be large. */
void history_check_share_memory(struct history_check *c,
				struct permits *permits);
/* Frees what the check holds. It must not be running. */
void history_check_clear(struct history_check *c);
/* Starts a check; it must not be running. `done` is called once, later. If
 * c->err.status is KV_OK then, env has the epochs of the connections that were
 * checked. `has_gap`: the route's watch has not been running all the time. */
void history_check_start(struct history_check *c, bool has_gap);
/* Asks for an early end. `done` is still called, with KV_CANCELED or the
 * result. */
void history_check_cancel(struct history_check *c);

#endif /* KV_HISTORY_CHECK_H */
