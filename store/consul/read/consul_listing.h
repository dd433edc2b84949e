/* consul_listing.h: what a scan keeps from one page to the next: all names of
 * the tree, and the values of the next ones, which are read ahead.
 *
 *   names:   passed | portion | portion | portion | not asked for
 *                   ^ next      (values ready, or on their way)
 *
 * line_ahead says how many bytes are read ahead. Most portions are all names
 * with a common prefix: one `?recurse` answer has their values and costs the
 * server a sixth of what transactions for the same keys cost. Keys that the
 * answer lacks are then read by name. */
#ifndef KV_CONSUL_LISTING_H
#define KV_CONSUL_LISTING_H

#include "store/consul/read/consul_fetch.h"
#include "store/consul/read/consul_names.h"

struct listing {
	struct list link; /* between two pages: in consul->listings */
	struct consul *c;
	struct consul_names names;
	struct slice dir;   /* the tree's prefix, as stored */
	uint64_t at;	    /* the store's index before the names were read */
	uint64_t at_epoch;  /* of that index and of the answer with the names */
	uint64_t listed_ms; /* when that came */
	bool local;
	size_t next;	      /* number of the next name to put into a page */
	size_t told;	      /* behind the last name that a page has shown */
	enum fetch_kind kind; /* how the names are read */
	/* Set by the scan before listing_item: */
	size_t room_keys;  /* keys that the page still takes */
	size_t room_bytes; /* bytes that the page still takes */
	bool whole;	   /* more pages will follow: read ahead */
	/* The first values have shown that names may be enough for the caller.
	 * The next page says whether they are. */
	bool undecided;
	/* Called when the item that listing_item waits for is there. */
	void (*moved)(struct listing *l);
	void *ctx;
	/* out */
	struct kv_err err;
	uint64_t epoch; /* of the answer that the item came with; 0: none */
	/* private */
	struct arena arena;
	struct list portions; /* in the order of the names */
	size_t asked;	      /* first name behind the portions */
	uint64_t used_ms;
	bool waiting;
};

/* A listing without names. NULL: no memory. */
struct listing *listing_new(struct consul *c, struct slice dir) KV_MUSTCHECK;
/* `l` may be NULL. */
void listing_free(struct listing *l);

/* Returns the item of the name `next`; consul_item.state says whether it
 * exists. NULL with err set: it cannot be read. NULL without: it is on its way,
 * and `moved` will be called. PRE: next < names.n. */
const struct consul_item *listing_item(struct listing *l);
/* Goes on to the next name; the item may be freed. */
void listing_pass(struct listing *l);

/* Keeps the listing for the scan of the next page. When there are too many, the
 * oldest is freed. */
void listing_keep(struct listing *l);
/* Takes out the listing whose last page ended with the key `after`; NULL: there
 * is none. */
struct listing *listing_find(struct consul *c, struct slice dir,
			     struct slice after, bool local,
			     enum fetch_kind kind);
/* Finds a listing for another scan from the start: its names were read when the
 * store had this index, and no scan goes on with it. Call listing_again() to
 * take it out. NULL: there is none. */
struct listing *listing_find_at(struct consul *c, struct slice dir, uint64_t at,
				uint64_t epoch);
void listing_again(struct listing *l, enum fetch_kind kind);
/* Frees listings, and values, that no scan has come back for in time. */
void listing_tidy(struct consul *c);

/* For the backend's table; see consul_scan.c. */
int consul_scan(struct store *st, struct store_scan *req);
void consul_scan_cancel(struct store_scan *req);
int consul_revalidate(struct store *st, struct store_revalidate *req);
void consul_revalidate_cancel(struct store_req *req);
/* Frees what scans keep between pages. */
void consul_scan_forget(struct consul *c);

#endif /* KV_CONSUL_LISTING_H */
