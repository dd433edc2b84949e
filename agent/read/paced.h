/* paced.h: a scan that keeps to a budget of bytes per second
 * (agent/context/budget.h).
 *
 *   paced_scan --> take a page's worth of the budget, wait if there is none
 *              --> store_scan --> correct the budget by the page's real size
 *              --> the caller's callback */
#ifndef KV_PACED_H
#define KV_PACED_H

#include "agent/context/budget.h"
#include "store/store.h"

/* Fill it with zeros, then fill `req` as for store_scan. */
struct paced_scan {
	struct store_scan req;
	struct store *store;
	struct budget *budget;
	struct budget_turn turn;
	size_t taken;
	store_scan_cb cb; /* the caller's; req.cb is replaced */
	struct sched_task task;
};

/* As store_scan. A page is at most as large as the budget of one second.
 * `budget` NULL: no limit. */
int paced_scan(struct paced_scan *p, struct store *store,
	       struct budget *budget) KV_MUSTCHECK;
/* What a page, or NULL, takes of the budget. */
size_t paced_page_bytes(const struct store_page *page);
/* As store_cancel: the callback is still called. */
void paced_cancel(struct paced_scan *p);

#endif /* KV_PACED_H */
