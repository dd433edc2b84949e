/* zk_read.c: groups the items of a read into queries; see zk_read.h.
 *
 * When there is no memory for that, a task calls done() on a later turn, so
 * that it never comes from inside zk_read_start.
 */
#include "store/zookeeper/client/zk_read.h"

/* One query: a single read, or a multiRead of several items. */
struct zk_read_request {
	struct zk_query query;
	struct zk_read *read;
	size_t first; /* where its n items begin in zk_read.items */
	enum zk_op *ops;
	size_t n;
	bool started;
	bool multi;
};

static bool fits_multi(enum zk_op op)
{
	return op == ZK_OP_GET_DATA || op == ZK_OP_GET_CHILDREN;
}

/* ---- answers ------------------------------------------------------------- */

/* Gives each answer in the reply to item(). */
static int take_reply(struct zk_read_request *a)
{
	struct zk_call *c = &a->query.call;
	struct zk_read *r = a->read;
	int op, error;
	size_t i;

	if (a->multi && c->error != ZK_OK) {
		return zk_fail(&r->err, c->error, slice_str("(multiRead)"));
	}
	for (i = 0; i < a->n; i++) {
		struct zk_reply res = {.error = c->error,
				       .zxid = (uint64_t)c->zxid};

		if (!zk_get_reply(&c->body, a->ops[i], a->multi, &res)) {
			break;
		}
		r->item(r, a->first + i, &res);
	}
	/* A multiRead must end after its last answer. */
	if (i < a->n ||
	    (a->multi &&
	     (zk_get_multi_result(&c->body, &op, &error) || c->body.failed))) {
		return kv_fail(&r->err, KV_BROKEN,
			       "zookeeper: an answer was not understood");
	}
	return KV_OK;
}

static void cancel_requests(struct zk_read *r)
{
	size_t i;

	for (i = 0; i < r->n_requests; i++) {
		if (r->requests[i].started) {
			zk_query_cancel(&r->requests[i].query);
			r->requests[i].started = false;
		}
	}
}

static void end_read(struct zk_read *r)
{
	cancel_requests(r);
	kv_free(r->requests);
	r->requests = NULL;
	r->done(r);
}

static void answered(struct zk_query *query)
{
	struct zk_read_request *a =
	    kv_container_of(query, struct zk_read_request, query);
	struct zk_read *r = a->read;
	int rv = query->call.err.status;

	a->started = false;
	r->pending--;
	r->epoch = query->epoch;
	r->bytes += query->call.body.n;
	if (rv != KV_OK) {
		r->err = query->call.err;
	} else {
		rv = take_reply(a);
	}
	if (rv != KV_OK || r->pending == 0) {
		end_read(r);
	}
}

/* ---- requests ------------------------------------------------------------ */

static void put_single(struct zk_call *c, enum zk_op op, struct slice path)
{
	zk_call_begin(c, op);
	if (op == ZK_OP_SYNC || op == ZK_OP_GET_ACL) {
		zk_put_path(&c->frame, path);
	} else {
		zk_put_path_watch(&c->frame, path, false);
	}
}

static void send_request(struct zk_session *s, struct zk_read *r,
			 struct zk_read_request *a)
{
	a->read = r;
	a->started = true;
	a->query.need_epoch = r->need_epoch;
	a->query.done = answered;
	zk_query_start(s, &a->query);
}

static void send_multi(struct zk_session *s, struct zk_read *r,
		       struct zk_read_request *a)
{
	size_t i;

	a->multi = true;
	zk_call_begin(&a->query.call, ZK_OP_MULTI_READ);
	for (i = 0; i < a->n; i++) {
		zk_put_multi_read(&a->query.call.frame, a->ops[i],
				  r->items[a->first + i].path);
	}
	zk_put_multi_end(&a->query.call.frame);
	send_request(s, r, a);
}

static void failed_cb(struct sched_task *task)
{
	end_read(kv_container_of(task, struct zk_read, failed));
}

/* Does the item share a request with the one before it? In the fast way,
 * neighbours that may be part of a multiRead do. */
static bool joins_previous(const struct zk_read *r, size_t i, bool fast)
{
	return fast && i > 0 && fits_multi(r->items[i - 1].op) &&
	       fits_multi(r->items[i].op);
}

static size_t count_requests(const struct zk_read *r, bool fast)
{
	size_t n = 0;

	for (size_t i = 0; i < r->n; i++) {
		if (!joins_previous(r, i, fast)) {
			n++;
		}
	}
	return n;
}

/* Gives each item to a request. One block has the requests, followed by the
 * types of their items. False: no memory. */
static bool group_items(struct zk_read *r, bool fast)
{
	size_t n = count_requests(r, fast);
	enum zk_op *ops;

	r->requests =
	    kv_calloc(1, n * sizeof *r->requests + r->n * sizeof *ops);
	if (r->requests == NULL) {
		return false;
	}
	ops = (enum zk_op *)(void *)(r->requests + n);
	for (size_t i = 0; i < r->n; i++) {
		ops[i] = r->items[i].op;
		if (!joins_previous(r, i, fast)) {
			r->requests[r->n_requests].first = i;
			r->requests[r->n_requests].ops = &ops[i];
			r->n_requests++;
		}
		r->requests[r->n_requests - 1].n++;
	}
	POST(r->n_requests == n);
	return true;
}

void zk_read_start(struct zk_session *s, struct zk_read *r)
{
	bool fast = s->up && s->fast;
	size_t i;

	PRE(r->n > 0 && r->item != NULL && r->done != NULL);
	kv_err_clear(&r->err);
	r->bytes = r->n_requests = r->pending = 0;
	if (!group_items(r, fast)) {
		r->failed.run = failed_cb;
		(void)kv_fail(&r->err, KV_NO_MEMORY,
			      "zookeeper: no memory to read");
		sched_post(s->sched, &r->failed);
		return;
	}
	if (fast) {
		/* Another server may not know multiRead. */
		r->need_epoch = s->epoch;
	}
	r->pending = r->n_requests;
	for (i = 0; i < r->n_requests; i++) {
		struct zk_read_request *a = &r->requests[i];

		if (a->n > 1) {
			send_multi(s, r, a);
		} else {
			put_single(&a->query.call, a->ops[0],
				   r->items[a->first].path);
			send_request(s, r, a);
		}
	}
}

void zk_read_cancel(struct zk_read *r)
{
	sched_unpost(&r->failed);
	cancel_requests(r);
	kv_free(r->requests);
	r->requests = NULL;
}
