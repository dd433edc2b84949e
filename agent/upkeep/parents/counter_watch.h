/* counter_watch.h: passes the counters of sequential names that the source's
 * watch reads on to the target: a ZooKeeper, or a backup.
 *
 *   reported --(after a second)--> batch --(its keys are written)--> target
 *
 * This needs no answer from the source, so it still happens if the source has
 * just died. A backup also needs the ACL of a new parent, so it asks for that
 * as soon as the parent has lost a child, or else when the file wants it.
 *
 * What the watch has missed is left to the next listing of the whole source. */
#ifndef KV_UPKEEP_COUNTER_WATCH_H
#define KV_UPKEEP_COUNTER_WATCH_H

#include "agent/upkeep/backup/backup.h"
#include "agent/upkeep/parents/counters.h"
#include "store/internal/source.h"

/* Times are those of sched_now(). */
struct counter_watch {
	struct upkeep *u;
	struct counters *counters;
	struct backup *backup;
	struct store_counter_listener listener;

	/* For a backup: the directories that were reported lately. If one is
	 * deleted, the file must drop it again, or a restore would create it.
	 */
	struct key_table directories;

	/* For a backup: the parents whose ACL was wanted lately, those among
	 * them that wait for the request, and those in it. */
	struct key_table introduced;
	struct parent_set unread;
	struct store_parents reading;
	struct store_backup acl_req;
	struct scope_work acl_asking;

	struct parent_set reported;
	uint64_t reported_ms; /* when the first of them was */

	struct store_parents batch;
	uint64_t batch_ms;    /* when it was taken from `reported` */
	uint64_t batch_index; /* of its newest change */
	bool is_early;	      /* it was sent before its keys were written */
	struct raising raising;
	struct store_backup req;
	struct scope_work asking;
	uint64_t done_ms; /* when the last batch that has succeeded was taken */
	uint64_t awaited_ms; /* see counter_watch_has_as_of() */
	bool has_failed; /* the last batch has, and is in `reported` again */
	struct scope_timer timer;
};

/* Set the first three members before. */
void counter_watch_init(struct counter_watch *w);
/* The route follows with a watch that has just been opened, or has just gone
 * live. */
void counter_watch_follow(struct counter_watch *w);
/* Call this whenever the route may have moved. */
void counter_watch_step(struct counter_watch *w);
/* Are there counters that can still reach the target? */
bool counter_watch_has_work(const struct counter_watch *w);
/* Has the target all counters that were reported up to then? If not, they are
 * sent at once. */
bool counter_watch_has_as_of(struct counter_watch *w, uint64_t when_ms);
/* The route has drained. False: call this again when the route is woken. */
bool counter_watch_finish(struct counter_watch *w);
void counter_watch_clear(struct counter_watch *w);

#endif /* KV_UPKEEP_COUNTER_WATCH_H */
