/* backup.h: a route to a file saves there what a restore needs beside the keys
 * (store/internal/backup.h): its manifest, and the parents of a ZooKeeper.
 *
 * A route that follows saves its manifest whenever the source has confirmed
 * that the file is up to date. Counters are saved as the watch reads them
 * (counter_watch.h). But the watch reports no ACLs, and has gaps, so the
 * route also reads the whole tree again after changes:
 *
 *   list the parents --> the file catches up --> save them with the manifest
 *
 * By then the route has judged the deletes that the list reflects. While any
 * are held, the file loses no parent. A one-shot does all of this once, in the
 * stage BACKUP. */
#ifndef KV_UPKEEP_BACKUP_H
#define KV_UPKEEP_BACKUP_H

#include "agent/context/keys/parent_set.h"
#include "agent/upkeep/status/lag.h"
#include "store/internal/backup.h"

/* The last list of the parents. */
struct backup_list {
	struct store_parents parents;
	enum { LIST_NONE, LIST_READ, LIST_SAVED } state;
	uint64_t began_ms, ended_ms;
	/* When it began: the source's index, the route's number of writes, and
	 * lag.proven_ms. */
	uint64_t index, written, proven_ms;
	uint64_t acl_sum; /* see store_backup */
	bool has_new_acls;
	bool misses_gap;	 /* a watch was opened after it began */
	struct parent_set newer; /* counters that were saved after it began */
};

/* Times are those of sched_now(), unless they say otherwise. */
struct backup {
	struct upkeep *u;
	struct lag *lag;
	uint64_t once_wall_ms; /* a one-shot copies all changes up to then */

	struct store_backup req;
	struct scope_work asking;
	struct arena arena;
	struct scope_timer retry;
	bool has_failed; /* the last request has, and that is logged */
	struct backup_list list;
	/* backup_finish() was called, and has begun its list. */
	bool finishes, lists_last;
	struct scope_timer last_list;

	bool has_manifest;  /* since the route began to follow */
	bool continues;	    /* see store_backup */
	uint64_t proven_ms; /* of `lag`, at the last step */
	/* At the last save: that time, and the route's number of writes. */
	uint64_t saved_ms, written;
	/* Manifest and parents show the source of then; after the save under
	 * way; and as a caller of backup_has_as_of() needs them. */
	uint64_t complete_ms, completes_ms, wanted_ms;
};

/* Does the route write a file? */
bool backup_is_on(const struct backup *b);
/* Is that file the backup of a ZooKeeper? */
bool backup_keeps_parents(const struct backup *b);
/* Must the file keep the parents that the source lacks? */
bool backup_only_adds(const struct backup *b);
/* Before a scan: marks a first copy as unfinished, until the next manifest. */
void backup_begin_copy(struct backup *b);
/* The stage BACKUP. */
void backup_once(struct backup *b);
/* The route begins to follow. */
void backup_follow(struct backup *b);
/* After a gap in the watch: the next list does not wait for its time. */
void backup_list_again(struct backup *b);
/* Has a list that reflects this index of the source been sent to the file? */
bool backup_has_listed(const struct backup *b, uint64_t index);
/* These counters are being saved. A list that was read before must not undo
 * that. */
void backup_note_counters(struct backup *b, const struct store_parents *saved);
/* Call this whenever the route or its lag may have moved. */
void backup_step(struct backup *b);
/* The route has drained. If it closes, saves the parents once more. False: call
 * this again when the route is woken. */
bool backup_finish(struct backup *b);
/* See route_has_as_of. */
bool backup_has_as_of(struct backup *b, uint64_t when_ms);
void backup_clear(struct backup *b);

#endif /* KV_UPKEEP_BACKUP_H */
