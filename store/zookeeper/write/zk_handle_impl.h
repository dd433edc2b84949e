/* zk_handle_impl.h: what zk_handle.c, which opens and closes sessions of the C
 * library, and zk_lib.c, which makes the calls, share. */
#ifndef KV_ZK_HANDLE_IMPL_H
#define KV_ZK_HANDLE_IMPL_H

#include <stdatomic.h>
#include <zookeeper/zookeeper.h>

#include "store/base/mailbox.h"
#include "store/base/worker.h"
#include "store/zookeeper/write/zk_handle.h"
#include "store/zookeeper/write/zk_hosts.h"

/* One session: a zhandle_t of the library from zookeeper_init to
 * zookeeper_close. */
struct zk_lib_session {
	struct zk_lib_handle *h;
	zhandle_t *zh;	   /* NULL: could not be made */
	struct list calls; /* started and not yet answered */
	char *addresses;   /* of the servers, as the library has got them */
	bool up;
	bool dead;   /* expired, refused or moving: it will be closed */
	bool moving; /* it is closed to continue with other addresses */
	bool closing;
	int problem; /* errno of zookeeper_init */
	/* These are written by the library's threads */
	atomic_int state;
	atomic_bool posted; /* `post` is in the mailbox */
	struct zk_post post;
	struct worker_job job;
	struct zk_post gone;
};

struct zk_lib_handle {
	struct zk_handle base;
	struct sched *sched;
	struct mailbox *mailbox;
	struct worker *worker;
	struct zk_hosts *hosts; /* NULL while closing */
	clientid_t resume;	/* the session to continue; zeros: a new one */
	struct secret *digest;
	unsigned digest_n; /* secret.n of the digest that was sent */
	uint32_t session_ms;
	void (*changed)(void *ctx);
	void *ctx;
	struct zk_lib_session *session; /* NULL: none at present */
	bool opened; /* session->zh may be used: the worker has made it */
	/* While not up: looks the servers up again. While closing: ends the
	 * wait for answers. */
	struct sched_timer timer;
	struct sched_timer away; /* while not up: when to give the session up */
	bool closing;
	void (*closed)(void *ctx);
	void *closed_ctx;
};

static inline struct zk_lib_handle *zk_lib_handle_of(struct zk_handle *h)
{
	return kv_container_of(h, struct zk_lib_handle, base);
}

/* Sends the request with the library. */
void zk_lib_send(struct zk_handle *h, struct zk_lib *c);
/* Calls done() and frees the call. */
void zk_lib_answer(struct zk_lib *c);
/* Continues to close the handle, if that was waiting for a call to end. */
void zk_handle_maybe_close(struct zk_lib_handle *h);

#endif /* KV_ZK_HANDLE_IMPL_H */
