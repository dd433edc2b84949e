/* revalidate.h: asks whether a directory is still what a scan has found, at a
 * cost that does not grow with its size. It is not installed.
 *
 * The answer is as fresh as that of a new scan. It does not cover a change of
 * rights, nor in ZooKeeper a new znode below one of the keys, so scan again
 * from time to time. */
#ifndef KV_STORE_REVALIDATE_H
#define KV_STORE_REVALIDATE_H

#include "store/store.h"

/* What a complete scan of a directory has found. All keys were readable. */
struct store_listing {
	struct slice dir;	  /* such as "/a" */
	const struct slice *keys; /* at least one */
	size_t n;
	uint64_t newest; /* the highest index of these keys */
	uint64_t at;	 /* the lowest store_page.at of its pages */
	uint64_t epoch;	 /* of the first page */
	/* 0 after a scan. The backend keeps in it what it has learned. */
	uint64_t memo;
};

struct store_revalidate {
	struct store_req req;
	struct store_listing *listing;		  /* [in] */
	void (*cb)(struct store_revalidate *req); /* [in] */
	struct kv_err err;			  /* out */
	bool is_current;	    /* out; false: only a scan can tell */
	struct store_origin origin; /* out, if it is current */
};

/* Follows the rules for requests in store.h. KV_CALL_NOT_SUPPORTED: the backend
 * cannot tell, or not for this listing. */
int store_revalidate(struct store *st,
		     struct store_revalidate *req) KV_MUSTCHECK;

#endif /* KV_STORE_REVALIDATE_H */
