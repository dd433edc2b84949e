/* store_req.c: enforces the rules for requests that store.h and store_ops.h
 * promise. store_impl.h shows the states of a request.
 *
 *   user --request--> check --> ops->scan, write, changes, lock, lease
 *                                         |
 *   callback <-- on a later turn <-- store_done(), from anywhere
 *
 * A callback never runs inside store_done(), but as a task on a later turn of
 * the loop. No function of a backend is on the stack then. Therefore a callback
 * may make and cancel requests, and even close the store.
 */
#include "store/calls/store_impl.h"

static void run_delivery(struct sched_task *task)
{
	struct store_req *req = kv_container_of(task, struct store_req, task);
	struct store *st = req->store;

	PRE(req->state == REQ_DONE);
	list_remove(&req->link);
	req->state = REQ_IDLE;
	req->impl = NULL;
	req->deliver(req); /* may free the request */
	store_maybe_close(st);
}

void req_begin(struct store *st, struct store_req *req, uint8_t kind,
	       void (*deliver)(struct store_req *req))
{
	PRE(req->state == REQ_IDLE);
	PRE(st->closing == STORE_OPEN);
	req->store = st;
	req->watch = NULL;
	req->deliver = deliver;
	req->impl = NULL;
	req->kind = kind;
	req->canceled = false;
	req->began_ms = st->measure == NULL ? 0 : sched_now(st->sched);
	req->task.run = run_delivery;
	req->state = REQ_SUBMITTING;
	list_init(&req->link);
	list_push_back(&st->outstanding, &req->link);
}

int req_submitted(struct store_req *req, int rv, struct kv_err *err)
{
	if (rv == KV_OK) {
		PRE(req->state == REQ_SUBMITTING || req->state == REQ_DONE);
		if (req->state == REQ_SUBMITTING) {
			req->state = REQ_OUTSTANDING;
		}
		return KV_OK;
	}
	/* A backend must not refuse a request and call store_done() for it. */
	PRE(req->state == REQ_SUBMITTING);
	list_remove(&req->link);
	req->state = REQ_IDLE;
	req->impl = NULL;
	if (err->status != rv) {
		(void)kv_fail(err, rv, "%s: %s", req->store->ops->name,
			      kv_status_text(rv));
	}
	return rv;
}

void store_done(struct store_req *req)
{
	PRE(req->state == REQ_SUBMITTING || req->state == REQ_OUTSTANDING);
	req->state = REQ_DONE;
	req->store->answers++;
	if (req->kind == STORE_REQ_WRITE) {
		turn_end(kv_container_of(req, struct store_write, req));
	}
	if (req->store->measure != NULL) {
		measure_done(req);
	}
	sched_post(req->store->sched, &req->task);
}

/* This may be called from a timer, so it has to check itself whether the store
 * waits for its last request to close. */
void req_finish(struct store_req *req)
{
	PRE(req->state == REQ_OUTSTANDING);
	list_remove(&req->link);
	req->state = REQ_IDLE;
	req->impl = NULL;
	store_maybe_close(req->store);
}

/* If the result has come already, it is delivered. */
void store_cancel(struct store_req *req)
{
	if (req->state != REQ_OUTSTANDING || req->canceled) {
		return;
	}
	req->canceled = true;
	req->store->cancel(req);
}

int store_accepts(const struct store *st, struct kv_err *err)
{
	if (st->closing != STORE_OPEN) {
		return kv_fail(err, KV_CANCELED, "%s: the store is closing",
			       st->ops->name);
	}
	return KV_OK;
}

void store_maybe_close(struct store *st)
{
	if (st->closing == STORE_WAITING && list_empty(&st->outstanding)) {
		sched_post(st->sched, &st->close_task);
	}
}
