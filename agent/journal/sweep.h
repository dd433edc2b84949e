/* sweep.h: deletes the records of a journal that are no longer needed. It lists
 * them first, so it also finds what an earlier leader has left behind. */
#ifndef KV_SWEEP_H
#define KV_SWEEP_H

#include "agent/journal/piece.h"
#include "store/base/scope.h"

/* The lock that each write to a journal depends on. */
struct journal_lock {
	struct slice key;
	uint64_t token;
};

/* Zero it and set the members marked [in]. */
struct sweep {
	const struct journal_place *place; /* [in] */
	struct journal_lock lock;	   /* [in] */
	/* [in] The first piece and the first note that stay. */
	struct state_position piece, note;
	bool all;		       /* [in] nothing stays but the lock */
	void (*done)(struct sweep *s); /* [in] called once, later */
	struct kv_err err;

	/* private */
	struct sched_task step;
	struct scope scope;
	struct scope_work request; /* the scan or the write */
	struct store_scan scan;
	struct store_page *page;
	size_t next; /* in the page */
	struct store_write write;
	struct arena arena;
};

void sweep_start(struct sweep *s);
/* Asks for an early end. Call it only before `done`. */
void sweep_cancel(struct sweep *s);

#endif /* KV_SWEEP_H */
