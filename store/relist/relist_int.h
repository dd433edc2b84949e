/* relist_int.h: what relist.c shares with relist_watch.c. */
#ifndef KV_RELIST_INT_H
#define KV_RELIST_INT_H

#include "store/relist.h"

#define PAGE_KEYS 1000

struct entry {
	struct store_version version; /* zeros: unreadable, or gone */
	uint64_t index;
	uint32_t n;
	bool gone;
	uint8_t key[];
};

struct relist_listing {
	struct entry **at;
	size_t n, cap;
};

struct relist {
	struct store *st;
	struct worker *worker;
	struct relist_backend be;
	struct relist_listing table; /* sorted */
	struct store_origin origin;  /* with the latest index */
	uint64_t listed;	     /* the index after the last listing */
	uint64_t floor; /* the table has all deletes after this; 0: none yet */
	uint64_t paged_ms;
	struct list scans;   /* struct waiter */
	struct list watches; /* struct waiter */

	/* Listings are numbered. Whoever needs a fresh one waits until `ended`
	 * reaches the number that relist_ask() has returned. */
	uint64_t asked, begun, ended;
	uint64_t wanted; /* the next listing raises the index to this */
	bool dirty;	 /* something has moved since the last one began */
	uint64_t quiet_ms, overdue_ms; /* if dirty: list at the earlier one */
	struct sched_timer timer;
	struct listing_job {
		struct worker_job job;
		bool busy, watched;
		uint64_t wanted;
		struct relist_listing found;
		struct kv_err err;
	} listing;
};

/* A scan or a watch, as the listings see it. */
struct waiter {
	struct list link;
	uint64_t listing; /* called after this listing, and each later one */
	void (*listed)(struct waiter *w, const struct kv_err *err);
	uint64_t index; /* a watch has returned everything up to here */
};

/* Reads the pairs of a page, for a scan or a watch. */
struct read {
	struct worker_job job;
	struct waiter wait;
	struct relist *r;
	struct store_req *req; /* NULL: it was canceled */
	struct store_page *page;
	size_t cap, max_bytes;
	bool names_only;
	struct kv_err err;
};

static inline int no_memory(struct kv_err *err)
{
	return kv_fail(err, KV_NO_MEMORY, "out of memory");
}

static inline struct slice key_of(const struct entry *e)
{
	return slice_of(e->key, e->n);
}

static inline bool is_unreadable(const struct entry *e)
{
	return !e->gone && e->version.a == 0 && e->version.b == 0;
}

struct entry *relist_find(const struct relist_listing *l, struct slice key);
bool relist_is_below_unreadable(const struct relist_listing *l,
				struct slice key);
/* Begins a listing if one is due, or sets the timer. */
void relist_plan(struct relist *r);
/* Asks for a listing that begins after this call. Call relist_plan() next. */
uint64_t relist_ask(struct relist *r);
struct read *relist_new_read(struct relist *r, struct store_req *req,
			     void (*done)(struct worker_job *job));
struct store_pair *relist_add_pair(struct read *rd, struct slice key);
/* Enters what was read into the table, and gives each pair its index. Whether a
 * key that cannot be read has changed is left to the listings. */
int relist_learn(struct read *rd);
void relist_free_read(struct read *rd);

#endif /* KV_RELIST_INT_H */
