/* revived.h: keys that a restore has brought back.
 *
 * kvmirror forgets a key once it has deleted it. If the target is then restored
 * from a backup, the key would count as foreign, and stay for good. So every
 * comparison consults the state's list of deletes. A key that only the target
 * has is revived if it is the copy that was deleted, or an older one. If the
 * target is known to be restored, its name is usually enough. Such a key is
 * mirrored again, and its delete waits for a person, because somebody else may
 * have written it since.
 *
 * In a pair, such a key would be copied into the intact store. So if the store
 * that is not preferred went back, the route that reads it consults the lists
 * of both routes. It gives the key a row of kind REVIVED in both ledgers, and
 * hands it to the reverse route, which holds its delete. The rows last until a
 * person releases that delete, or somebody changes the key at either store.
 */
#ifndef KV_REVIVED_H
#define KV_REVIVED_H

#include "agent/context/key_table.h"
#include "state/lists.h"
#include "store/store.h"

struct route_env;

/* The keys that may have been deleted since the backup was made. */
struct revived_list {
	struct key_table keys; /* by their names at the restored store */
	bool is_full;	       /* older deletes may be missing */
	/* The copies that those deletes have removed: a pointer into the arena
	 * for each key. */
	struct key_table copies;
	struct arena arena;
};

void revived_list_clear(struct revived_list *deleted);

struct revived {
	struct revived_list deleted; /* empty, except in a reconcile */
	uint64_t source_index;	     /* when it began */
	uint64_t foreign_before;     /* foreign keys when it began */
	uint64_t found;
};

/* A reconcile begins. Does it need the list of deletes? */
bool revived_needs_list(const struct route_env *env);
/* Reads that list into an empty one. `reverse` is the name of the reverse route
 * of a pair, or NULL. Runs on the worker. */
int revived_load(const struct route_env *env, const char *reverse,
		 struct revived_list *deleted, struct kv_err *err) KV_MUSTCHECK;
/* Takes over the list, which may be empty, and leaves *deleted empty. */
void revived_begin(struct route_env *env, struct revived_list *deleted);
/* Call this before the list of foreign keys is emptied. */
void revived_note_foreign(struct route_env *env);

/* Can the route tell such keys from other clients'? */
bool revived_applies(const struct route_env *env);
/* Is the target's key, which was read with its value, the copy that a delete
 * has removed, or an older one? */
bool revived_is_copy(const struct route_env *env,
		     const struct state_removed *removed,
		     const struct store_pair *target);

/* Has a restore brought back this key, which the source lacks? `target` and
 * `row` may be NULL. `is_skipped`: the source has it, with a lease that the
 * route leaves out. */
bool revived_is(const struct route_env *env, const struct store_pair *target,
		const struct state_row *row, bool is_skipped);

/* Might it be, once its value is known? */
bool revived_may_be(const struct route_env *env,
		    const struct store_pair *target,
		    const struct state_row *row);

/* Counts such a key, makes deletes wait, and returns its row for the ledger. */
struct state_row revived_take(struct route_env *env, struct slice key,
			      const struct store_pair *target);

/* In a pair: may a restore of the source have brought back this key? `source`
 * may be NULL. */
bool revived_may_be_at_source(const struct route_env *env,
			      const struct store_pair *source);

/* The reconcile has ended: logs what has appeared at the target. */
void revived_end(struct route_env *env);

#endif /* KV_REVIVED_H */
