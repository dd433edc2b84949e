/* request.h: the part that all requests have in common. Their rules are at the
 * top of store.h. */
#ifndef KV_STORE_REQUEST_H
#define KV_STORE_REQUEST_H

#include "store/base/sched.h"
#include "store/base/status.h"

struct store;
struct store_watch;

/* The first member of every request. It belongs to the store: do not touch it
 * after filling the request with zeros. */
struct store_req {
	struct list link;	/* in the store's list of open requests */
	struct sched_task task; /* calls back on a later turn of the loop */
	struct store *store;
	struct store_watch *watch;
	void (*deliver)(struct store_req *req);
	void *impl;	   /* for the backend; NULL when the request is made */
	uint64_t began_ms; /* see measure.h */
	uint8_t kind;
	uint8_t state;
	bool canceled;
};

#endif /* KV_STORE_REQUEST_H */
