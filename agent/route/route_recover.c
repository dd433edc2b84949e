/* route_recover.c: settles the writes that an earlier run left open, before
 * anything else is written.
 *
 * Before a batch is written, its intents (keys and hashes) are saved in the
 * state; they are removed when the result is saved. An intent that a start
 * finds is a write of which nobody knows whether it was done.
 *
 *   open intents --> one batch, every key of it is read at both stores
 *     --> resume: FOLLOW      --> reconcile: WATCH, then the scan
 *
 * If the source has a history, and the route resumes, the batch leaves the
 * writing to the replay (replay.h).
 *
 * A delete that waits in quarantine has an intent, too (unchecked.h). The batch
 * only saves that again, and asks neither store.
 *
 * Intents flagged `to_reread` are no writes: other routes ask this one to
 * re-read a key (reread.h). They go to the stream in a batch of their own.
 */
#include <stdlib.h>

#include "agent/route/route_int.h"
#include "agent/write/apply/replay.h"
#include "agent/write/apply/unchecked.h"
#include "agent/write/reread.h"
#include "agent/write/reverse.h"
#include "agent/write/shared.h"
#include "store/base/log.h"

#define HANDED_BATCH_KEYS 1024

/* Does the ledger have the change of intent i, or a later one? Then its result
 * is known. The intent was kept only because its put may still land, if the
 * target lacks the key; it does not make the target's value ours. */
static bool is_settled(const struct route *r, size_t i)
{
	/* If a store was replaced, indexes of the ledger and of the intent may
	 * belong to different histories. */
	return !env_has_replaced_store(&r->env) &&
	       tries_intent_is_over(&r->load.intents[i], &r->load.rows[i]);
}

static int by_key(const void *x, const void *y)
{
	const struct state_intent *a = x;
	const struct state_intent *b = y;

	return slice_cmp(a->key, b->key);
}

void route_give_intents_to_scan(struct route *r)
{
	struct state_intent *intents = r->load.intents;
	size_t n = 0;

	for (size_t i = 0; i < r->load.n; i++) {
		if (!intents[i].to_reread && !is_settled(r, i)) {
			intents[n++] = intents[i];
		}
	}
	if (n > 0) {
		qsort(intents, n, sizeof *intents, by_key);
	}
	r->load.n = 0; /* the rows no longer belong to them */
	r->seed.intents = intents;
	r->seed.n_intents = n;
}

/* Adds to the item what the reverse route left open for the same key. */
static void add_theirs(const struct route *r, struct batch *b,
		       struct batch_item *it)
{
	const struct route_load *l = &r->load;
	struct state_intent *theirs;
	size_t n = 0;

	for (size_t i = 0; i < l->n_theirs; i++) {
		n += slice_eq(l->theirs[i].key, it->source_key) ? 1 : 0;
	}
	if (n == 0 || it->n_theirs > 0) {
		return;
	}
	theirs = arena_alloc(&b->arena, n * sizeof *theirs);
	for (size_t i = 0; i < l->n_theirs; i++) {
		if (slice_eq(l->theirs[i].key, it->source_key)) {
			theirs[it->n_theirs++] = l->theirs[i];
		}
	}
	it->theirs = theirs;
}

/* Why may the key of an open delete be deleted? The intent does not say it. But
 * it was saved after the delete was allowed: either the source's watch had
 * reported it, or the key was absent.
 * If the intent is settled, nothing allows another delete of the key. */
static enum delete_why recover_why(struct route *r, const struct batch_item *it,
				   bool settled)
{
	if (!it->is_delete || settled) {
		return DELETE_NOT;
	}
	return route_reports_deletes(r) ? DELETE_REPORTED : DELETE_ABSENT;
}

/* Adds the key of intent i to the batch: a write that was left open is read at
 * both stores, which then decide. */
static void recover_item(struct route *r, struct batch *b, size_t i)
{
	struct state_intent in = r->load.intents[i];
	struct slice source_key = env_source_key(&r->env, in.key, &b->arena);
	struct batch_item *it;
	bool settled = is_settled(r, i);
	bool found;

	/* The filters may leave the key out by now. At a shared target, it must
	 * still be handed to the next route. */
	if (source_key.n == 0 && !shared_is(&r->env)) {
		return;
	}
	if (in.to_reread) {
		if (r->env.pair.active) {
			reread_add(b, in.key, source_key, 1);
		} else {
			shared_add_reread(&r->env, b, in.key);
		}
		return;
	}
	it = batch_item(b, in.key, source_key, &found);
	it->relevance = source_key.n == 0 ? ITEM_EXCLUDED : ITEM_RELEVANT;
	add_theirs(r, b, it);
	it->step = ITEM_READ;
	it->is_delete = in.is_delete;
	it->why = recover_why(r, it, settled);
	/* The intent is saved before the value is. During a reconcile, it may
	 * be that of an inferred delete from any source. */
	it->may_be_lost = delete_is_inferred(it->why) ||
			  (in.is_delete && r->load.cp.hold.reconciling != 0);
	it->source_index = in.source_index;
	/* Any write of the stream may have been part of a transaction. */
	it->joint_index = r->load.cp.hold.reconciling ? 0 : in.source_index;
	it->hash = in.hash;
	it->row = r->load.rows[i];
	it->row.key = it->key;
	tries_recover(b, it, &in, settled);
	/* Other routes may have changed the row since it was loaded. */
	it->look_again = r->env.pair.reverse != NULL || shared_is(&r->env);
	it->decided_by = it->row;
}

/* Makes one batch of all open writes, or of all keys to re-read. When it is
 * saved, it closes their intents. The keys are read and written in portions. */
static struct batch *recover_batch(struct route *r, bool rereads)
{
	struct batch *b = batch_new(sched_now(r->env.sched));

	for (size_t i = 0; i < r->load.n; i++) {
		if (r->load.intents[i].to_reread == rereads) {
			recover_item(r, b, i);
			batch_add_intent_id(b, r->load.ids[i]);
		}
	}
	return b;
}

/* Ends the items whose deletes only wait, and prepares the others for their
 * read. Returns the number of those. */
static size_t choose_reads(struct route_env *env, struct batch *b)
{
	size_t n = 0;

	for (size_t i = 0; i < b->n; i++) {
		struct batch_item *it = &b->items[i];

		if (unchecked_carry_over(env, it)) {
			continue;
		}
		if (env_doubts_source(env)) {
			/* An index of the old source must not be saved again.
			 */
			it->source_index = 0;
			tries_forget_indexes(it);
		}
		if (it->why == DELETE_ABSENT) {
			delete_add_pending(env, 1); /* for the fuse */
		}
		n++;
	}
	return n;
}

/* Other routes wait for a batch that has one of their keys, so these batches
 * are small. Each hand-over ends with whichever commit settles its key. */
static void queue_handed_keys(struct route *r)
{
	struct batch *b = NULL;

	for (size_t i = 0; i < r->load.n; i++) {
		if (!r->load.intents[i].to_reread) {
			continue;
		}
		if (b != NULL && b->n == HANDED_BATCH_KEYS) {
			reread_hand_over(&r->env, b);
			b = NULL;
		}
		if (b == NULL) {
			b = batch_new(sched_now(r->env.sched));
		}
		recover_item(r, b, i);
	}
	if (b != NULL) {
		reread_hand_over(&r->env, b);
	}
}

/* No write is open any more. */
static void recovered(struct route *r)
{
	reverse_recovered(&r->env);
	if (r->restart.reconciles) {
		delete_clear_pending(&r->env); /* those deletes are settled */
	}
	route_work_done(r, STAGE_RECOVER);
}

void route_begin_recover(struct route *r)
{
	bool resumes = r->p.follow && !r->restart.reconciles;
	struct batch *b;
	size_t n_reads;

	unchecked_clear(&r->env); /* they are among those that were loaded */
	r->env.open.replay_to = 0;
	if (shared_is(&r->env)) {
		queue_handed_keys(r);
	} else if (r->load.n_rereads > 0) {
		/* As if the reverse route had asked for them just now. */
		reread_hand_over(&r->env, recover_batch(r, true));
	}
	if (r->load.n == r->load.n_rereads) {
		recovered(r);
		return;
	}
	b = recover_batch(r, false);
	/* Intents do not show which of the stream's writes were transactions.
	 */
	b->stays_whole = !r->env.pos.cp.hold.reconciling;
	n_reads = choose_reads(&r->env, b);
	if (resumes) {
		replay_expect(&r->env, b);
	}
	if (n_reads > 0) {
		LOG_INFO("checking unconfirmed writes of the last run",
			 LOG_S("route", r->p.conf->name),
			 LOG_U("keys", n_reads));
	}
	/* A scan does not know of open writes, so all of them must be settled
	 * before it. Otherwise those that need time may wait in the park. */
	r->recover.park = resumes ? &r->follow.park : NULL;
	apply_start(&r->recover, b);
}

static void recover_written(struct apply *a)
{
	(void)a;
}

static void recover_saved(struct apply *a)
{
	struct route *r = a->ctx;

	apply_wake(&r->follow.park);
	if (r->run.canceled) {
		route_wake(r);
	} else if (a->stopped) {
		route_hold(r, WAIT_CONFLICT, a->stop_reason);
	} else if (r->stage == STAGE_RELEASE) {
		held_begin(&r->held); /* the next page of held deletes */
	} else {
		route_progress(r);
		recovered(r);
	}
}

static void apply_trouble_cb(struct apply *a, const struct kv_err *err)
{
	route_trouble(a->ctx, err);
}

static void recover_aborted(struct apply *a)
{
	route_wake(a->ctx);
}

static const struct apply_events recover_events = {.written = recover_written,
						   .saved = recover_saved,
						   .trouble = apply_trouble_cb,
						   .aborted = recover_aborted};

void route_recover_init(struct route *r)
{
	apply_init(&r->recover, &r->env, &recover_events, r);
	r->recover.role = ROLE_SETTLES;
	r->follow.park.siblings[2] = &r->recover;
}
