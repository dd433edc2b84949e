/* decide.h: the way from what both stores have of a key to what its batch item
 * does about it.
 *
 *   the key at both stores --> decide_input() --> reconcile() --+
 *   its row of the ledger -/                                    |
 *                  write it:     decide_write()    <------------+
 *                  save its row: decide_no_write() <------------'
 *
 * The scan of a reconcile (seed_key.c) and the READ of single keys
 * (apply_decide.c) both go this way. For a change that the source's watch
 * reports, the ledger's row alone is often enough: then by_row.c decides
 * without reading the stores. Why a key may be deleted is in deletes.h.
 */
#ifndef KV_DECIDE_H
#define KV_DECIDE_H

#include "agent/context/env.h"
#include "agent/rules/reconcile.h"
#include "agent/write/apply/batch.h"

/* What the stores and the ledger have of a key. */
struct decide_read {
	const struct store_pair *source; /* NULL: the source lacks it */
	uint64_t source_at;		 /* ... as of this index */
	const struct store_pair *target; /* NULL: the target lacks it */
	uint64_t target_at;
	const struct state_row *row; /* the ledger's, or NULL */
	struct acl_decision acl;
	bool is_reported; /* a change of the source has led to the read */
	bool is_skipped;  /* `source` is NULL because its lease leaves it out */
};

/* Have both ZooKeepers of a pair given this sequential name to a znode of their
 * own? Neither may replace the other. */
bool decide_has_same_number(const struct route_env *env,
			    const struct decide_read *read);
#define DECIDE_SAME_NUMBER                                                 \
	"both stores have given this sequential name to a znode of their " \
	"own; delete one of them, and create such znodes at one side only"

/* pair == NULL: the store lacks the key as of the index `at`. */
struct reconcile_side decide_side_of(const struct store_pair *pair,
				     uint64_t at);

/* Fills `in` with both sides, the row and the route's policies. The caller adds
 * what only it knows, such as open intents; that part is zeroed. The key also
 * counts as evidence for ends.h. */
void decide_input(const struct route_env *env, const struct decide_read *read,
		  struct reconcile_in *in);

/* Does the target have what the ledger says that we left there? */
bool decide_target_is_as_saved(const struct reconcile_in *in);

/* Notes in the item how both sides differed, and whether that is a conflict for
 * the conflict list. */
void decide_conflict(struct batch_item *it, const struct reconcile_in *in,
		     const struct reconcile_out *out);

/* Was a mirrored key created again? After a loss of many keys, that counts even
 * if it has a lease: an application may write its default under a lock. */
bool decide_has_returned(const struct reconcile_in *in);

/* Does the route fill the log of deleted values? A target with a history keeps
 * them itself. */
bool decide_has_log(const struct route_env *env);
/* Would the verdict destroy a value that has to be saved first? `may_be_lost`:
 * see struct batch_item. */
enum save_need decide_save_need(const struct route_env *env,
				const struct reconcile_in *in,
				const struct reconcile_out *out,
				bool may_be_lost);

/* Has the item save the target's pair `old`, which may be NULL with SAVE_NOT.
 * The item must have its new content. */
void decide_rescue(struct batch *b, struct batch_item *it, enum save_need need,
		   const struct store_pair *old);

/* The verdict is PUT or DELETE: the item is to be written with the verdict's
 * guard. */
void decide_write(struct batch_item *it, const struct reconcile_out *out);

/* The target needs no write: sets the row and the list entry that are saved for
 * the key. Leaves the item's step alone. */
void decide_no_write(struct batch_item *it, const struct reconcile_in *in,
		     const struct reconcile_out *out);

/* The source lacks the target's key. Is it a lost ledger's copy of a lock or a
 * registration, on an etcd lease that the route renews for other copies? It
 * would never run out, so it has to be deleted. Leased data stays, because a
 * restored source may have lost it. `row` may be NULL. */
bool decide_is_left_over(const struct route_env *env,
			 const struct store_pair *target,
			 const struct state_row *row);

#endif /* KV_DECIDE_H */
