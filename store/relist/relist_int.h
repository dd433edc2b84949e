/* relist_int.h: what the files behind relist.h share.
 *
 *   entries.c  sorted arrays of keys, and what a backend adds to a listing
 *   table.c    the store's keys and their indexes
 *   listing.c  when the backend lists
 *   scan.c     reading values, and scans
 *   watch.c    watches
 */
#ifndef KV_RELIST_INT_H
#define KV_RELIST_INT_H

#include "store/base/slice_map.h"
#include "store/internal/znode_acl.h"
#include "store/relist/extras.h"

#define PAGE_KEYS 1000

struct relist_entry {
	struct store_version version; /* zeros: unreadable, or gone */
	uint64_t index;
	struct list link; /* in relist.by_index */
	uint64_t digest;  /* of the latest version that was readable */
	char *why;	  /* it is unreadable; or NULL */
	uint32_t n;
	bool gone;
	/* A read found it unreadable, although it was not listed as such. */
	bool was_refused;
	/* It is readable again, with the value that it had before. */
	bool is_restored;
	bool hides_keys; /* see struct relist_unreadable */
	/* It has been unreadable from the start, so the table lacks the keys
	 * that were below it. */
	bool is_blind;
	uint8_t key[];
};

struct entries {
	struct relist_entry **at;
	size_t n, cap;
};

struct relist_listing {
	struct entries keys;
	struct entries covers; /* if partial: see relist_cover() */
	struct slice scope;    /* see relist_scope() */
	bool wants_all, is_partial, is_disturbed;
};

struct relist {
	struct store *st;
	struct worker *worker;
	struct relist_backend be;
	struct entries table; /* sorted */
	struct list by_index; /* its entries, with the latest change last */
	size_t n_gone;	      /* how many of them are deletes */
	struct store_origin origin; /* with the latest index */
	uint64_t listed;	    /* the index after the last listing */
	uint64_t floor; /* the table has all deletes after this; 0: none yet */
	/* The index at which a blind entry has last become readable, or gone.
	 */
	uint64_t revealed;
	struct slice_map hiding; /* the keys with hides_keys */
	uint64_t paged_ms;
	/* The latest listing was only of this directory; empty: of all keys. */
	struct slice scope;
	struct arena scope_arena;
	struct list scans;   /* struct waiter */
	struct list watches; /* struct waiter */

	/* Listings are numbered. Whoever needs a fresh one waits until `ended`
	 * reaches the number that relist_ask() has returned. */
	uint64_t asked, begun, ended;
	uint64_t wanted; /* the next listing raises the index to this */
	bool dirty;	 /* something has moved since the last one began */
	uint64_t quiet_ms, overdue_ms; /* if dirty: list at the earlier one */
	bool wants_all; /* the next listing must not be partial */
	bool is_unsure; /* see relist_set_unsure() */
	/* When the next whole listing is planned, and its latest time. */
	uint64_t rescan_at_ms, rescan_by_ms;
	struct sched_timer timer;
	struct listing_job {
		struct worker_job job;
		bool busy, watched, wants_all;
		bool was_whole, was_disturbed;
		uint64_t wanted;
		struct slice scope; /* in `arena` */
		struct arena arena;
		/* What was listed and is not in the table yet. */
		struct relist_listing found;
		struct kv_err err;
	} listing;
};

/* A scan or a watch, as the listings see it. */
struct waiter {
	struct list link;
	uint64_t listing; /* called after this listing, and each later one */
	void (*listed)(struct waiter *w, const struct kv_err *err);
	struct slice dir; /* of a scan */
	uint64_t index;	  /* a watch has returned everything up to here */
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

static inline struct slice key_of(const struct relist_entry *e)
{
	return slice_of(e->key, e->n);
}

static inline bool is_unreadable(const struct relist_entry *e)
{
	return !e->gone && e->version.a == 0 && e->version.b == 0;
}

/* ---- entries.c ---- */

/* The position of the first of n entries that is not before `key`. */
size_t entries_seek(struct relist_entry *const *at, size_t n, struct slice key);
struct relist_entry *entries_find(const struct entries *l, struct slice key);
/* The nearest entry above `key` that has no version and is not gone, or NULL.
 */
const struct relist_entry *entries_unreadable_above(const struct entries *l,
						    struct slice key);
/* False: memory is out. */
bool entries_add(struct entries *l, struct slice key,
		 struct store_version version, bool gone) KV_MUSTCHECK;
/* Sorts, and drops duplicates. */
void entries_sort(struct entries *l);
void entries_clear(struct entries *l);
void entries_free_one(struct relist_entry *e);
/* Leaves a partial listing that covers nothing. */
void relist_clear_listing(struct relist_listing *l);
/* Updates `older` with `newer`, and clears that. False: memory is out. */
bool relist_overlay(struct relist_listing *older,
		    struct relist_listing *newer) KV_MUSTCHECK;

/* ---- table.c ---- */

uint64_t relist_next_index(const struct relist *r);
/* Both enter what was seen into the table, and clear `seen`. False: memory is
 * out, and the table is as it was. */
bool relist_enter_listing(struct relist *r,
			  struct relist_listing *seen) KV_MUSTCHECK;
bool relist_enter_keys(struct relist *r, struct entries *seen) KV_MUSTCHECK;
void relist_drop_old_deletes(struct relist *r);

/* ---- listing.c ---- */

/* Begins a listing if one is due, or sets the timer. */
void relist_plan(struct relist *r);
/* Asks for a listing that begins after this call. Call relist_plan() next. */
uint64_t relist_ask(struct relist *r);
/* Likewise, for one that does not rely on what the backend has noticed. */
uint64_t relist_ask_all(struct relist *r);

/* ---- scan.c ---- */

struct read *relist_new_read(struct relist *r, struct store_req *req,
			     void (*done)(struct worker_job *job));
struct store_pair *relist_add_pair(struct read *rd, struct slice key);
/* Enters what was read into the table, and gives each pair its index. Whether a
 * key that cannot be read has changed is left to the listings. */
int relist_learn(struct read *rd);
void relist_free_read(struct read *rd);

/* A backend's attrs are Consul's Flags, and `read` returns them even without
 * STORE_ATTRS, so that their loss can be reported. */
static inline bool drops_flags(const struct relist *r,
			       const struct store_pair *p)
{
	return p->attrs.n > 0 && !store_carries_attrs(r->st) &&
	       !znode_acl_is_set(p->attrs);
}

#endif /* KV_RELIST_INT_H */
