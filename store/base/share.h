/* share.h: lets several stores of a process share one client, the object with
 * the connections to the servers. Stores can share it if they have the same
 * servers and the same options. Both are in the client's key.
 *
 *   share_find(key) --> a client: this store is one more user of it
 *                   `-> NULL: create a client, then share_add() it
 *   share_leave()   --> the store uses it no more. The last user closes the
 *                       client. From then on share_find() does not find it,
 *                       even while it is still closing.
 *
 * The table counts its holders, and is freed with the last one. Use it on one
 * thread only.
 */
#ifndef KV_SHARE_H
#define KV_SHARE_H

#include "store/base/base.h"

struct share_table;

/* A member of each client. Filled with zeros, it is in no table. */
struct share {
	struct list link;
	char *key; /* may contain secrets, so it is overwritten before it is
		      freed */
	size_t key_n;
	const void *home;
	unsigned users;
};

/* A new table with one holder. NULL: memory is out. */
struct share_table *share_table_new(void) KV_MUSTCHECK;
/* Adds a holder, and returns t. */
struct share_table *share_table_hold(struct share_table *t);
/* Removes a holder. The last one frees the table, but not the clients. */
void share_table_drop(struct share_table *t);
/* A second table, for stores that must not use the clients of t, which holds
 * it. NULL: memory is out. */
struct share_table *share_table_spare(struct share_table *t) KV_MUSTCHECK;

/* A key, made of parts. Fill it with zeros first. Two keys are equal only if
 * all parts are; NULL and "" are different parts. */
struct share_key {
	char *p;
	size_t n;
	size_t cap;
	bool failed; /* memory was out: the key cannot be used */
};

void share_key_add(struct share_key *k, const char *part);
void share_key_num(struct share_key *k, uint64_t part);
/* Overwrites the key, then frees it. */
void share_key_free(struct share_key *k);

/* Finds the client with this key on the loop `home`, and adds a user. NULL:
 * there is none. */
struct share *share_find(struct share_table *t, const struct share_key *k,
			 const void *home);

/* Adds a new client, with the caller as its first user. The table must have no
 * client with this key, and k->failed must be false. Takes the bytes of the
 * key, and leaves *k empty. */
void share_add(struct share_table *t, struct share *s, struct share_key *k,
	       const void *home);

/* Removes a user. True: it was the last one, and the caller must close the
 * client. */
bool share_leave(struct share *s) KV_MUSTCHECK;

#endif /* KV_SHARE_H */
