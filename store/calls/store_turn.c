/* store_turn.c: writes that are sent behind others which have no answer yet;
 * see store_write.behind.
 *
 *   write 1 <--ahead-- write 2 <--ahead-- write 3
 *      |  sent, or ended   ^
 *      `-------------------'  ops->turn, on a later turn of the loop
 *
 * This file only knows which write stands behind which. How the server is made
 * to keep that order is up to each backend.
 */
#include "store/calls/store_impl.h"

static void run_turn(struct sched_task *task)
{
	struct store_write *req =
	    kv_container_of(task, struct store_write, turn.task);

	req->req.store->ops->turn(req);
}

static void wake(struct store_write *req)
{
	if (req != NULL && req->req.store->ops->turn != NULL) {
		req->turn.task.run = run_turn;
		sched_post(req->req.store->sched, &req->turn.task);
	}
}

uint32_t store_room_behind(const struct store_write *ahead, bool deletes)
{
	const struct store *st = ahead->req.store;
	uint32_t room;

	if (ahead->req.state != REQ_OUTSTANDING || ahead->req.canceled ||
	    !ahead->leads || ahead->lock_key.n > 0 ||
	    ahead->turn.follower != NULL || st->ops->room_behind == NULL) {
		return 0;
	}
	room = st->ops->room_behind(ahead, deletes);
	return st->fence == NULL ? room : room - KV_MIN(room, FENCE_OPS);
}

int turn_begin(const struct store *st, struct store_write *req)
{
	struct store_write *ahead = req->behind;
	bool deletes = false;

	memset(&req->turn, 0, sizeof req->turn);
	if (ahead == NULL) {
		return KV_OK;
	}
	for (size_t i = 0; i < req->n_ops; i++) {
		deletes = deletes || req->ops[i].kind == STORE_OP_DELETE;
	}
	if (ahead->req.store != st || req->lock_key.n > 0 ||
	    req->n_ops > store_room_behind(ahead, deletes)) {
		return kv_fail(&req->err, KV_BAD_ARGUMENT,
			       "write: it cannot be queued behind that write; "
			       "call store_room_behind() first");
	}
	req->turn.ahead = ahead;
	ahead->turn.follower = req;
	return KV_OK;
}

void turn_end(struct store_write *req)
{
	struct store_write *follower = req->turn.follower;

	sched_unpost(&req->turn.task);
	if (req->turn.ahead != NULL) {
		req->turn.ahead->turn.follower = NULL;
	}
	if (follower != NULL) {
		follower->turn.ahead = NULL;
		follower->turn.lost = req->err.status != KV_OK;
		wake(follower);
	}
	req->turn.ahead = NULL;
	req->turn.follower = NULL;
}

enum store_turn store_turn(const struct store_write *req)
{
	if (req->turn.ahead == NULL) {
		return req->turn.lost ? STORE_TURN_LOST : STORE_TURN_FIRST;
	}
	return req->turn.ahead->turn.sent ? STORE_TURN_BEHIND : STORE_TURN_WAIT;
}

void store_turn_sent(struct store_write *req)
{
	req->turn.sent = true;
	wake(req->turn.follower);
}

void store_turn_missed(struct store_write *req)
{
	req->out_of_turn = true;
	store_set_statuses(req, KV_CANCELED);
	(void)kv_fail(&req->err, KV_CANCELED,
		      "%s: nothing was written, as this write could not follow "
		      "the one before it",
		      req->req.store->ops->name);
}
