/* space.h: asks how full a server is that keeps old values until somebody
 * compacts it. It is not installed. */
#ifndef KV_STORE_SPACE_H
#define KV_STORE_SPACE_H

#include "store/store.h"

/* Below this use, a backend need not find out more than the use. */
#define STORE_SPACE_SMALL ((uint64_t)1024 * 1024)

struct store_use {
	uint64_t bytes;	     /* of the whole server; 0: unknown */
	uint64_t file_bytes; /* likewise, with the free pages */
	uint64_t
	    quota; /* for its file, at which it refuses writes; 0: unknown */
	bool is_uncompacted; /* it still has every value that it ever had */
};

struct store_space {
	struct store_req req;
	/* [in] An answer that another user of the connection got within this
	 * time is good enough. */
	uint64_t max_age_ms;
	void (*cb)(struct store_space *req); /* [in] */
	struct kv_err err;		     /* out */
	struct store_use use; /* out; what a server denies stays unknown */
};

/* Follows the rules for requests in store.h. KV_CALL_NOT_SUPPORTED: the backend
 * has no such limit. */
int store_space(struct store *st, struct store_space *req) KV_MUSTCHECK;

#endif /* KV_STORE_SPACE_H */
