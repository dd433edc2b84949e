/* client_int.h: what the files client*.c share. */
#ifndef KV_CLIENT_INT_H
#define KV_CLIENT_INT_H

#include <stdatomic.h>

#include "store/base/loop_thread.h"
#include "store/client.h"

struct kv_client {
	struct loop_thread *thread;
	char *uri;
	/* The user's, until kv_close(), and those of watches, locks, leases and
	 * calls that use the loop several times. The last one to go ends the
	 * thread. */
	atomic_uint refs;
	atomic_bool closed;
	/* Used on the loop thread only. */
	struct store_registry registry;
	struct store *store; /* NULL after kv_close() */
	struct list leases;  /* struct kv_lease */
};

void client_retain(struct kv_client *c);
/* Not on the loop thread. */
void client_release(struct kv_client *c);

/* Sets *err to KV_CANCELED, because the client was closed. */
int client_fail_closed(struct kv_err *err);

/* Closes the store of the first of c->leases, then calls `closed`. On the loop
 * thread. */
void client_close_lease(struct kv_client *c, void (*closed)(void *ctx),
			void *ctx);

/* Puts a key. *store is that of the client or of a lease. `how` has the fields
 * for leases and locks. */
int client_put(struct kv_client *c, struct store **store, const char *key,
	       struct slice value, const struct store_single *how,
	       struct kv_err *err);

/* Copies an error to the caller's, which may be NULL, and returns its status.
 */
int client_result(const struct kv_err *from, struct kv_err *err);

/* Copies a key and, if not NULL, its value. False: no memory. */
bool client_entry(struct kv_entry *e, struct slice key,
		  const struct slice *value) KV_MUSTCHECK;

#endif /* KV_CLIENT_INT_H */
