/* zk_handle.h: a ZooKeeper session that the writes of all stores of a client go
 * over. There are two kinds of handles, which do the same for their callers:
 *
 *   zk_lib_handle_open     the C library libzookeeper_mt: zk_handle.c, zk_lib.c
 *   zk_write_session_open  our own client, see zk_session_needs_own_client():
 *                          zk_write_session.c
 *
 *   zk_handle_start --> request --> server --> reply --> done, on the loop
 *
 * When the session expires or is refused, the handle begins another one by
 * itself. It is not up until then, nor while the connection is lost.
 *
 * The library has threads of its own, and a mailbox between them and the loop:
 *
 *   zoo_a* --> the library's threads --> server
 *   done, changed <-- loop <-- mailbox <-- completions, session events
 *   opening and closing: on a worker, as they wait
 *
 * When the library is closed, it never calls the completions of some requests
 * in flight. The handle therefore has its own list of calls, and ends the
 * remaining ones with ZCLOSING. Before it closes the library, it waits a moment
 * for answers, because the library leaks its memory for unanswered requests.
 */
#ifndef KV_ZK_HANDLE_H
#define KV_ZK_HANDLE_H

#include "store/base/sched.h"
#include "store/zookeeper/client/zk_session.h"
#include "store/zookeeper/write/zk_plan.h"

struct zk_handle;
struct zk_lib;
struct zk_write_conn;

struct zk_handle_ops {
	bool (*is_up)(const struct zk_handle *h);
	void (*start)(struct zk_handle *h, struct zk_lib *c);
	void (*close)(struct zk_handle *h, void (*closed)(void *ctx),
		      void *ctx);
};

struct zk_handle {
	const struct zk_handle_ops *ops;
	struct kv_err err; /* why it is not up; KV_OK: the reason is unknown */
};

struct zk_handle_params {
	/* Its servers and credentials are used. It must stay open until the
	 * handle is closed. */
	struct zk_session *session;
	/* The handle has come up or gone down, or has another session. */
	void (*changed)(void *ctx);
	void *ctx;
};

/* These open a handle, which connects in the background. They return KV_OK or
 * KV_NO_MEMORY. */
int zk_lib_handle_open(const struct zk_handle_params *p, struct zk_handle **out,
		       struct kv_err *err) KV_MUSTCHECK;
int zk_write_session_open(const struct zk_handle_params *p,
			  struct zk_handle **out,
			  struct kv_err *err) KV_MUSTCHECK;

/* May requests be sent? */
static inline bool zk_handle_is_up(const struct zk_handle *h)
{
	return h->ops->is_up(h);
}

/* Sends a request. PRE: the handle is up. */
static inline void zk_handle_start(struct zk_handle *h, struct zk_lib *c)
{
	h->ops->start(h, c);
}

/* Cancels all calls and frees the handle, which may take a second. Then calls
 * `closed`, on a later turn. */
static inline void zk_handle_close(struct zk_handle *h,
				   void (*closed)(void *ctx), void *ctx)
{
	h->ops->close(h, closed, ctx);
}

enum zk_lib_kind {
	ZK_LIB_EXISTS,	/* path -> stat */
	ZK_LIB_GET,	/* path -> stat, data, null */
	ZK_LIB_SYNC,	/* path */
	ZK_LIB_GET_ACL, /* path -> attrs */
	ZK_LIB_SET_ACL, /* path, attrs */
	ZK_LIB_MULTI,	/* steps -> stats, failed */
	ZK_LIB_CHILDREN /* path -> names */
};

/* An item of the handle's mailbox: a call was answered, the state of the
 * session has changed, or the session is closed. */
struct zk_post {
	struct list link;
	enum { ZK_POST_DONE, ZK_POST_STATE, ZK_POST_GONE } kind;
};

/* One request to the library, or over our own client (zk_write_conn.h).
 * Create it with zk_lib_new, fill it in, and start it. It is freed when done()
 * returns. What it points to outside its arena may be freed as soon as it was
 * started. */
struct zk_lib {
	enum zk_lib_kind kind;
	void (*done)(struct zk_lib *c); /* on the loop, later */
	void *data;			/* the caller's, both */
	void *arg;
	struct list mine; /* for the caller's list of its calls; removed from it
			     before done() */
	struct arena arena;
	const char *path; /* NUL-terminated */
	struct zk_attrs attrs;
	int32_t version;
	const struct zk_step *steps; /* MULTI */
	size_t n_steps;
	/* out */
	int rc;	     /* a code of the library */
	bool sent;   /* false: certainly not sent; rc says why */
	bool memory; /* there was no memory to keep the answer */
	struct zk_stat stat;
	bool null;
	struct slice out;    /* data; the path made */
	struct slice *names; /* CHILDREN */
	size_t n_names;
	struct zk_stat *stats; /* MULTI, rc ZOK: of the sets */
	size_t failed;	       /* MULTI, rc not ZOK: the step at fault;
				  ZK_NO_NODE: unknown */
	int failed_rc;
	/* private */
	struct list link; /* in the session */
	struct zk_post post;
	struct zk_lib_session *session;
	void *results;
	void *lib_stats;
	struct zk_write_conn *write_conn; /* over our own client */
	struct zk_call call;
};

/* NULL: no memory. */
struct zk_lib *zk_lib_new(enum zk_lib_kind kind, void (*done)(struct zk_lib *c),
			  void *data) KV_MUSTCHECK;
/* Cancels the wait for the answer: no done() will come. */
void zk_lib_forget(struct zk_lib *c);
/* Frees a call that was never started. */
void zk_lib_drop(struct zk_lib *c);

#endif /* KV_ZK_HANDLE_H */
