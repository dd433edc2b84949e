/* apply_defer.c: the park. Some keys have to wait until an earlier write can no
 * longer land. They are moved to the park, so that the rest of their batch goes
 * on.
 *
 *   batch --keys that wait--> the park's batch --time is over--> READ, ...
 *     |                           |
 *     `-- the others: SAVE        `-- a newer change of a key takes it back
 *
 * The park is an apply, too. Its batch takes in more keys as long as it only
 * waits. The checkpoint stays before the changes of parked keys until they are
 * saved. After a crash the source's watch therefore reports these changes
 * again.
 */
#include "agent/write/apply/apply_int.h"
#include "agent/write/apply/splits.h"
#include "agent/write/shared.h"
#include "store/base/log.h"

bool apply_only_waits(const struct apply *a)
{
	return a->batch != NULL && a->request == REQUEST_NONE &&
	       a->halt == HALT_NONE && a->progress == APPLY_WORKING &&
	       a->awaits == AWAITS_NOTHING && !a->stopped &&
	       sched_timer_running(&a->timer);
}

/* The batch's intents end with the park's batch. */
static void move_ids(struct batch *from, struct batch *to)
{
	for (size_t i = 0; i < from->n_intent_ids; i++) {
		batch_add_intent_id(to, from->intent_ids[i]);
	}
	from->n_intent_ids = 0;
}

static bool is_waiting(const struct apply *a, const struct batch_item *it)
{
	return it->step == ITEM_WAIT ||
	       (it->step == ITEM_WRITE && apply_wait_until(a, it) > 0);
}

/* Moves the items that wait, and all intents of the batch, to the park's batch
 * `to`. */
static void move_waiting(struct apply *a, struct batch *to)
{
	size_t n = 0; /* changes that are late because of this */
	uint64_t n_logged;

	for (size_t i = 0; i < a->batch->n; i++) {
		struct batch_item *it = &a->batch->items[i];

		if (is_waiting(a, it)) {
			n += it->awaits_replay ? 0 : 1;
			batch_copy_item(to, it);
			batch_item_blank(it);
		}
	}
	move_ids(a->batch, to);
	a->parked = true;
	if (n > 0 && n < a->batch->n && !a->batch->is_split) {
		splits_count(a, "a key is deferred");
	}
	n_logged = n == 0 ? 0 : env_log_due(a->env, &a->env->logged.waits, n);
	if (n_logged > 0) {
		LOG_INFO("keys are deferred, because earlier writes may still "
			 "be applied",
			 LOG_S("route", a->env->conf->name),
			 LOG_U("keys", n_logged));
	}
}

bool apply_park(struct apply *a)
{
	struct apply *park = a->park;
	struct batch *to = park->batch;

	if (to != NULL && !apply_only_waits(park)) {
		return false;
	}
	if (to == NULL) {
		to = batch_new(a->batch->born_ms);
	}
	to->move = !to->lent;
	to->stays_whole = to->stays_whole || a->batch->stays_whole;
	move_waiting(a, to);
	if (park->batch == NULL) {
		park->role = ROLE_SETTLES;
		apply_start(park, to);
	} else {
		apply_step(park);
	}
	return true;
}

/* Up to which index of the source does the parked item know the key's changes?
 */
static uint64_t known_to(const struct batch_item *parked)
{
	uint64_t known = parked->read_index;

	if (parked->row.kind != STATE_ROW_NONE) {
		known = KV_MAX(known, parked->row.source_index);
	}
	if (parked->step == ITEM_WRITE) {
		known = KV_MAX(known, parked->source_index);
	}
	return known;
}

/* May a new batch apply its change of the key, and take the key back from the
 * park? Not if the parked item knows the change: the target may already have
 * shown a later one. A delete may be applied all the same if the source was
 * read and lacks the key.
 *
 * At a shared target, the key stays in the park, which has its admission.
 * Otherwise another route could get the key while its writes are unsettled. */
static bool may_take_back(const struct route_env *env,
			  const struct batch_item *it,
			  const struct batch_item *parked)
{
	if (it->refused != NULL || shared_is(env)) {
		return false;
	}
	if (it->source_index > known_to(parked)) {
		return true;
	}
	return it->is_delete && parked->tries.open_puts == 0 &&
	       parked->step == ITEM_WAIT && parked->read_absent;
}

/* The item `it` of a new batch takes over the open intents of the parked item,
 * which ends. */
static void take_back(struct batch *b, struct batch_item *it,
		      struct batch_item *parked)
{
	tries_take_over(b, it, &parked->tries);
	it->source_index = KV_MAX(it->source_index, known_to(parked));
	it->created = KV_MAX(it->created, parked->created);
	batch_item_blank(parked);
}

/* Has the item a reason for a delete, apart from being handed the key? */
static bool has_own_reason(const struct batch_item *it)
{
	return it->why != DELETE_NOT && it->why != DELETE_GIVEN;
}

/* Leaves the change to the park: the parked item will read both stores when its
 * time is over, and so finds the change. */
static void leave_change(const struct apply *park, struct batch_item *parked,
			 struct batch_item *it)
{
	if (it->is_delete &&
	    (!has_own_reason(parked) || it->why == DELETE_REPORTED ||
	     it->why == DELETE_SKIPPED)) {
		parked->why = it->why;
	}
	parked->created = KV_MAX(parked->created, it->created);
	parked->awaits_replay = false;
	if (parked->step == ITEM_WRITE) {
		parked->wait_until_ms = apply_wait_until(park, parked);
		parked->step = ITEM_WAIT;
	}
	batch_item_blank(it);
}

/* Does the same for a key that is to be read again (reread.h). */
static void leave_reread(const struct apply *park, struct batch_item *parked,
			 struct batch_item *it)
{
	leave_change(park, parked, it);
	parked->asked = KV_MAX(parked->asked, it->asked);
	if (has_own_reason(it) && parked->why != DELETE_REPORTED &&
	    parked->why != DELETE_SKIPPED) {
		parked->why = DELETE_FOUND;
	}
}

bool apply_unpark(struct apply *park, struct batch *b)
{
	bool taken = false;

	for (size_t i = 0; park->batch != NULL && i < b->n; i++) {
		struct batch_item *it = &b->items[i];
		struct batch_item *parked = batch_find(park->batch, it->key);

		if (parked == NULL || parked->relevance == ITEM_BLANK ||
		    (it->step != ITEM_LOOKUP && it->step != ITEM_READ)) {
			continue;
		}
		if (!apply_only_waits(park) || parked->step == ITEM_DONE) {
			return false; /* the park works on the key */
		}
		if (it->step == ITEM_READ) {
			move_ids(b, park->batch);
			leave_reread(park, parked, it);
			continue;
		}
		if (!may_take_back(park->env, it, parked)) {
			leave_change(park, parked, it);
			continue;
		}
		take_back(b, it, parked);
		/* The park's changes are all at the target only when this batch
		 * is, too. So the park's batch may not move the checkpoint. */
		park->batch->lent = true;
		park->batch->move = false;
		taken = true;
	}
	if (taken) {
		apply_step(park);
	}
	return true;
}
