/* zk_behind.c: keeps the order of writes that are under way together, see
 * store_write.behind.
 *
 *   plan is ready --> the multi ahead was sent --> check of its witness + steps
 *         `--> BEHIND: it is not sent yet; zk_write_turn() plans again
 *
 * A session keeps the order of its multis, but one that fails does not stop the
 * next. So a multi begins with a check that one znode of the multi ahead, the
 * witness, has the data version which that multi gives it.
 */
#include "store/zookeeper/write/zk_write.h"

/* A write with a delete runs alone, see zk_writer.c. */
uint32_t zk_room_behind(const struct store_write *ahead, bool deletes)
{
	const struct zk_writing *x = ahead->req.impl;

	return deletes || x->deletes ? 0 : ahead->req.store->caps.max_loose;
}

/* The step whose result shows that the multi was done: a set that expects a
 * version. NULL: there is none, or the multi is not on its way. */
static const struct zk_step *find_witness(const struct zk_writing *ahead)
{
	if (ahead->phase != ZK_WRITE_SENT || ahead->plan.parents_only) {
		return NULL;
	}
	for (size_t i = 0; i < ahead->plan.n_steps; i++) {
		const struct zk_step *s = &ahead->plan.steps[i];

		if (s->kind == ZK_STEP_SET && s->version >= 0 &&
		    s->version < INT32_MAX && s->node->fate != ZK_REPLACED &&
		    !zk_plan_sets_again(&ahead->plan, i)) {
			return s;
		}
	}
	return NULL;
}

/* Adds the check to the plan. False: it cannot be made, or does not fit. */
static bool add_witness(struct zk_writing *x)
{
	const struct zk_step *s = find_witness(x->req->turn.ahead->req.impl);
	struct slice path;

	if (s == NULL) {
		return false;
	}
	path = s->node->path;
	path.p = arena_memdup(&x->arena, path.p, path.n + 1); /* with its NUL */
	return path.p != NULL &&
	       zk_plan_add_witness(&x->plan, path, s->version + 1);
}

bool zk_writing_has_turn(struct zk_writing *x, bool sends)
{
	enum store_turn turn = store_turn(x->req);

	if (turn == STORE_TURN_LOST) {
		store_turn_missed(x->req);
		zk_writing_end(x);
		return false;
	}
	if (turn == STORE_TURN_FIRST ||
	    (turn == STORE_TURN_BEHIND && sends && add_witness(x))) {
		return true;
	}
	x->phase = ZK_WRITE_BEHIND;
	return false;
}

void zk_write_turn(struct store_write *req)
{
	struct zk_writing *x = req->req.impl;

	if (x->phase == ZK_WRITE_BEHIND) {
		zk_writing_step(x);
	}
}
