/* apply_turn.c: when may a batch be written while those before it are not
 * finished? Each of them has to be done, or have all that is left of it in a
 * write that is under way. The batch's write is then sent behind the last of
 * these writes, and the target keeps the order (store_write.behind).
 */
#include "agent/write/apply/apply_int.h"

/* The last write that is under way, of `a` and the applies before it; or NULL.
 */
static struct store_write *last_write(struct apply *a)
{
	while (a != NULL && a->request != REQUEST_WRITE) {
		a = a->before;
	}
	return a == NULL ? NULL : &a->write;
}

/* Can the next batch's write be sent behind this one's? */
static bool is_sent(const struct apply *a)
{
	return a->progress != APPLY_WORKING ||
	       (a->request == REQUEST_WRITE && a->writes_all);
}

/* The reads of several batches may overlap, as their writes do. */
static bool saves_old_values(const struct apply *a)
{
	return a->n_writes == 0 &&
	       (a->request == REQUEST_FETCH || a->request == REQUEST_RESCUE);
}

static bool has_room_behind(struct apply *last, size_t n_ops, size_t bytes,
			    bool deletes)
{
	const struct store_write *ahead = last_write(last);

	/* Keeping the order takes some bytes of the request. */
	return ahead == NULL ||
	       (bytes <=
		    store_capabilities(last->env->target)->max_bytes / 8 * 7 &&
		n_ops <= store_room_behind(ahead, deletes));
}

bool apply_may_start_behind(struct apply *last, size_t n_ops, size_t bytes,
			    bool deletes)
{
	PRE(last != NULL);
	for (const struct apply *a = last; a != NULL; a = a->before) {
		if (!is_sent(a) && !saves_old_values(a)) {
			return false;
		}
	}
	return has_room_behind(last, n_ops, bytes, deletes);
}

static bool are_all_sent(const struct apply *last)
{
	while (last != NULL && is_sent(last)) {
		last = last->before;
	}
	return last == NULL;
}

bool apply_take_turn(struct apply *a)
{
	bool deletes = false;

	a->write.leads = apply_has_window(a);
	a->write.behind = NULL;
	if (!apply_is_behind(a)) {
		return true;
	}
	for (size_t i = 0; i < a->write.n_ops; i++) {
		deletes = deletes || a->ops[i].kind == STORE_OP_DELETE;
	}
	if (!are_all_sent(a->before) ||
	    !has_room_behind(a->before, a->write.n_ops, a->bytes, deletes)) {
		a->awaits = AWAITS_TURN;
		return false;
	}
	a->write.behind = last_write(a->before);
	/* Keeping the order may take the room of some operations. */
	a->write.loose =
	    a->write.loose || store_capabilities(a->env->target)->max_loose > 0;
	return true;
}
