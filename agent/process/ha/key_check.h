/* key_check.h: has the leader dealt with what the source has now, for some
 * keys?
 *
 *   key_check_add ... --> start --> ledger --> source, target ... --> done
 *   key_check_changed: lists both stores and the ledger, and starts
 *
 * It has if both stores are equal, or if the ledger or a note says so. The
 * target may keep its own value, or somebody may have changed the copy since.
 *
 * A standby asks this about the keys that have changed since the leader's last
 * segment. */
#ifndef KV_KEY_CHECK_H
#define KV_KEY_CHECK_H

#include "agent/context/env.h"
#include "agent/context/named.h"
#include "agent/read/merge/merge.h"
#include "store/base/scope.h"

/* Zero it and set the members marked [in]. */
struct key_check {
	/* [in] Its conf, mapping, stores, state, worker and route are used. */
	const struct route_env *env;
	struct scope *scope; /* [in] */
	/* [in] Not called if the scope is canceled. The keys are forgotten. */
	void (*done)(void *ctx);
	void *ctx; /* [in] */

	struct kv_err err;
	bool is_copied; /* without an error: every key is */

	/* private */
	struct arena arena;
	struct key_check_key {
		struct slice source, target;
		struct state_row row;
		const struct state_intent *newest; /* open; or NULL */
	} *keys;
	size_t n, cap;
	size_t from, to; /* the keys that are being read */
	struct named source, target;
	struct scope_work work;
	struct scope_job job;
	struct merge *merge;
	uint64_t since;
};

/* Adds a key, as the target names it. It is copied, and may be added twice. */
void key_check_add(struct key_check *k, struct slice key);
/* `done` may be called before this returns. */
void key_check_start(struct key_check *k);
/* Adds all keys that the source has changed after this index, or has deleted
 * although the ledger has a copy, and starts. It needs no history. */
void key_check_changed(struct key_check *k, uint64_t since);
/* Forgets the keys. It must not be running. */
void key_check_clear(struct key_check *k);

#endif /* KV_KEY_CHECK_H */
