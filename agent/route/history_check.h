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
 *     new_source,    another identity, an index that went back, or a known key
 *     new_target     with a version that it cannot have
 *     doubt_source,  no known key is as the ledger has it
 *     doubt_target
 *     none of them   the same history
 *
 * The check fails if the primary marks say that the route must not write
 * (marks.h), or if the server that has answered cannot be believed
 * (server_check.h).
 *
 * In doubt the route reconciles, which is safe and costs a scan.
 *
 * If the newest key was changed at the source since, a second read settles it:
 *
 *   the source can read the past (etcd)   the key as of that change; if that is
 *                                         compacted away, as of the checkpoint
 *   it cannot                             the other keys decide
 */
#ifndef KV_HISTORY_CHECK_H
#define KV_HISTORY_CHECK_H

#include "agent/route/server_check.h"
#include "agent/write/env.h"
#include "agent/write/named.h"

/* The most keys that are read. */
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
	struct slice source_keys[HISTORY_CHECK_KEYS]; /* of `rows` */
	/* Requests: the first read of both stores, then of the source's past.
	 */
	struct named read[2];
	unsigned pending; /* outstanding ones of `read` */
	struct named past;
	struct marks_check marks;
	struct server_check servers;
	bool running;
	bool canceled;
	/* What the route knew as the check began. The route goes on meanwhile;
	 * compared with later values, an answer would look as if the store went
	 * back. */
	uint64_t saved_to; /* source changes up to here are saved; 0: unknown */
	uint64_t source_index;
	uint64_t target_index;
	size_t matches; /* keys that the source has as the ledger does */
	size_t moved;	/* keys that the source has changed or deleted since */

	/* [in] Set before history_check_start, for one check: a key of the
	 * ledger was missing at the target. Any other missing key then makes
	 * doubt_target. */
	bool strict;

	/* Results. */
	struct kv_err err;  /* a store or the state could not be read */
	bool source_failed; /* ... and it was the source */
	bool new_source;    /* another store, or another history of it */
	bool new_target;
	bool doubt_source; /* nothing proves that its history is the same */
	bool doubt_target;
	bool source_forgot; /* the doubt is routine: caps.local_indexes */
	bool target_lacks;  /* one of the keys that were read is missing */
	struct store_origin source;
	struct store_origin target;
	void (*done)(struct history_check *c);
	void *ctx;
};

void history_check_init(struct history_check *c, struct route_env *env,
			void (*done)(struct history_check *c), void *ctx);
/* Frees what the check holds. It must not be running. */
void history_check_clear(struct history_check *c);
/* Starts a check; it must not be running. `done` is called once, later. If
 * c->err.status is KV_OK then, env has the epochs of the connections that were
 * checked. */
void history_check_start(struct history_check *c);
/* Asks for an early end. `done` is still called, with KV_CANCELED or the
 * result. */
void history_check_cancel(struct history_check *c);

#endif /* KV_HISTORY_CHECK_H */
