/* restore.h: a one-shot from a file is a restore. It reads the file's manifests
 * before it begins. After the keys of a ZooKeeper comes the stage RESTORE:
 *
 *   create missing directories --> raise counters --> set the parents' ACLs
 *
 * The last step is for parents that existed, and were open. */
#ifndef KV_UPKEEP_RESTORE_H
#define KV_UPKEEP_RESTORE_H

#include "agent/read/seed.h"
#include "agent/rules/coverage.h"
#include "agent/upkeep/parents/raisers.h"
#include "agent/upkeep/upkeep.h"

/* Where the parents are restored, and for whom. */
struct restore_job {
	const struct conf_route *conf; /* its filters */
	struct store *store;
	struct store *original; /* see store_counters.from */
	struct scope *scope;
	/* Called once, unless the scope is canceled. */
	void (*done)(void *ctx, const struct kv_err *err);
	void *ctx;
};

struct restore {
	/* The source is a file of saved znodes, where no ACL means the open
	 * one. */
	bool has_saved_acls;
	struct upkeep *u;
	const struct seed *seed;
	struct raisers *raisers;
	struct raising raising;
	struct store_peek file;
	struct coverage coverage;
	struct restore_result result;
	/* at=MOMENT.. has an --include that selects no key. The prefix's value
	 * passes every filter, and must not hide a mistyped tree. */
	bool misses_tree;
	struct restore_job job;
	struct store_backup req;
	struct store_counters counters;
	struct scope_work asking;
};

/* Reads the file, if the route is a restore. After an error, there is nothing
 * to clear. KV_BAD_ARGUMENT, and the errors of store_peek(). */
int restore_open(struct restore *r, const struct conf_route *conf,
		 const struct store *source, const struct store *target,
		 struct kv_err *err) KV_MUSTCHECK;
/* After the scan: has the stage RESTORE anything to do? */
bool restore_has_parents(const struct restore *r);
void restore_parents(struct restore *r);
/* The same for a refill, which is no route, and sets only `raisers`. */
void restore_begin_parents(struct restore *r, const struct restore_job *job);
struct restore_result restore_result(const struct restore *r);
void restore_clear(struct restore *r);

#endif /* KV_UPKEEP_RESTORE_H */
