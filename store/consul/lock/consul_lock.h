/* consul_lock.h: locks (consul_lock.c) and the store's lease (consul_lease.c).
 * Each of them is a session, and consul_call.c has the calls that both need. */
#ifndef KV_CONSUL_LOCK_H
#define KV_CONSUL_LOCK_H

#include "store/consul/client/consul_impl.h"

int consul_lease(struct store *st, struct store_lease_req *req);
int consul_lease_end(struct store *st, struct store_lease_req *req);
void consul_lease_cancel(struct store_lease_req *req);

int consul_lock(struct store *st, struct store_lock_req *req);
int consul_unlock(struct store *st, struct store_lock_req *req);
void consul_renew(struct store *st, struct store_hold *held);
void consul_overdue(struct store *st, struct store_hold *held);
void consul_lock_cancel(struct store_lock_req *req);
void consul_lock_init(struct consul *c);
/* Unlocks all locks, then calls `closed`, perhaps before it returns. */
void consul_lock_close(struct consul *c, void (*closed)(struct consul *c));

/* The HTTP calls of one request, which are sent one after the other. */
struct session_call {
	struct http_call call;
	struct consul *c;
	struct store_req *req; /* that waits; NULL: the call is in c->locks */
	struct list link;
	char session[CONSUL_SESSION + 1]; /* empty: none yet */
	uint32_t ttl_ms;
	uint64_t sent_ms;
	uint64_t hold_id; /* of the store_hold that is being renewed */
	bool granting;	  /* no key was locked or deleted yet */
	bool seizing;	  /* see store_lock_req.seize */
	/* Stored keys of a lock, in the arena. */
	struct slice key; /* the contender key */
	struct slice dir; /* the prefix of all contender keys */
	struct slice at;  /* the lock's key, for at_key */
	struct arena arena;
	/* Of session_create: its `done`, and the error while it is explained.
	 */
	void (*created)(struct http_call *call);
	struct kv_err refusal;
};

/* `req`: the request that waits, or NULL. `session` may be empty. Returns NULL
 * if memory is out. */
struct session_call *session_call_new(struct consul *c, struct store_req *req,
				      const char *session) KV_MUSTCHECK;
/* Cancels the HTTP call and frees `l`. session_call_end also ends its request,
 * or the closing of the store. */
void session_call_free(struct session_call *l);
void session_call_end(struct session_call *l);

/* Sends l->call, whose path and body are set. */
void session_send(struct session_call *l, bool mutates,
		  void (*done)(struct http_call *call));
/* Sends PUT /v1/session/WHAT with the id l->session. */
void session_put(struct session_call *l, const char *what,
		 void (*done)(struct http_call *call));
/* Creates a session that deletes its keys when it ends. Sets l->ttl_ms. */
void session_create(struct session_call *l, uint32_t ttl_ms,
		    void (*done)(struct http_call *call));
/* consul_datacenter.c. Passes the answer to `create` on to l->created. If the
 * agent is in the wrong datacenter, call->err says so by then. */
void session_check_datacenter(struct http_call *call);
/* Reads the answer to `create` or `renew`, and sets l->session. */
int session_take_grant(struct session_call *l, struct consul_grant *grant,
		       struct kv_err *err) KV_MUSTCHECK;

/* Destroys a session in the background. If that fails, the session expires. */
void session_destroy(struct consul *c, const char *session);

/* Calls c->locks_closed when the background calls have ended, or after a short
 * time. */
void session_calls_close(struct consul *c);

#endif /* KV_CONSUL_LOCK_H */
