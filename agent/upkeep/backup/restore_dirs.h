/* restore_dirs.h: chooses the parents that a restore to ZooKeeper brings back.
 *
 * A backup saves its parents some time after its keys, so the newest
 * directories may be unknown. These must not come back open below a protected
 * znode: they get the ACL of their parent. */
#ifndef KV_UPKEEP_RESTORE_DIRS_H
#define KV_UPKEEP_RESTORE_DIRS_H

#include "agent/upkeep/results.h"
#include "conf/conf.h"
#include "store/internal/backup.h"

struct restore_dirs {
	struct store_parents *saved; /* [in] */
	bool with_acls;		     /* [in] */
	bool
	    needs_root; /* [in] the prefix was a znode of the backup's source */
	struct store_parents unsaved;
	/* The keys and directories whose paths begin the last key, the shortest
	 * first. */
	struct restore_znode *stack;
	size_t depth, cap;
};

/* Call this for each key to restore, in ascending order. */
void restore_dirs_add_key(struct restore_dirs *d, struct slice key,
			  struct slice acl);
/* Turns `saved` into the list to restore, counts in `result`, and frees the
 * rest. */
void restore_dirs_finish(struct restore_dirs *d, const struct conf_route *conf,
			 struct restore_result *result);

#endif /* KV_UPKEEP_RESTORE_DIRS_H */
