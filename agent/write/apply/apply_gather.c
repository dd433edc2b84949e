/* apply_gather.c: what each item of a batch has to save: its row, and its
 * entries in the lists. apply_save.c saves it. */
#include "agent/write/apply/apply_gather.h"
#include "agent/context/position.h"
#include "agent/context/text/topic.h"
#include "agent/write/apply/unchecked.h"
#include "agent/write/client_change.h"
#include "agent/write/reread.h"
#include "agent/write/reverse.h"
#include "store/base/log.h"
#include "store/internal/refused.h"
#include "store/internal/rights.h"
#include "store/internal/znode_acl.h"

/* Room for the lists of the commit while they are filled. The commit has their
 * lengths. */
struct gather {
	struct state_row *rows;
	struct state_row *reverse_rows;
	struct state_conflict *conflicts;
	struct state_quarantined *quarantine;
	struct slice *unquarantine;
	struct slice *foreign;
	struct slice *unforeign;
	struct state_held *hold;
	struct slice *unhold;
	struct slice *rereads;
	struct state_deleted *deleted;
};

static void make_room(struct apply *a, struct gather *g, struct state_commit *c)
{
	struct arena *arena = &a->save->arena;
	size_t n = a->batch->n + 1;

	c->rows = g->rows = arena_alloc(arena, n * sizeof *g->rows);
	c->reverse_rows = g->reverse_rows =
	    arena_alloc(arena, n * sizeof *g->reverse_rows);
	c->conflicts = g->conflicts =
	    arena_alloc(arena, n * sizeof *g->conflicts);
	c->quarantine = g->quarantine =
	    arena_alloc(arena, n * sizeof *g->quarantine);
	c->unquarantine = g->unquarantine =
	    arena_alloc(arena, n * sizeof *g->unquarantine);
	c->foreign = g->foreign = arena_alloc(arena, n * sizeof *g->foreign);
	c->unforeign = g->unforeign =
	    arena_alloc(arena, n * sizeof *g->unforeign);
	c->hold = g->hold = arena_alloc(arena, n * sizeof *g->hold);
	c->unhold = g->unhold = arena_alloc(arena, n * sizeof *g->unhold);
	c->rereads = g->rereads = arena_alloc(arena, n * sizeof *g->rereads);
	c->deleted = g->deleted = arena_alloc(arena, n * sizeof *g->deleted);
}

/* The class under which the key is counted. */
static enum state_class class_of(const struct route_env *env,
				 const struct batch_item *it)
{
	if (it->cause == STATE_CAUSE_ACL) {
		return STATE_CLASS_ACL;
	}
	if (it->cause == STATE_CAUSE_LEASE) {
		return STATE_CLASS_LEASE;
	}
	if (it->cause == STATE_CAUSE_SAME_NUMBER) {
		return STATE_CLASS_NAME;
	}
	if (it->cause == STATE_CAUSE_NO_RIGHT) {
		return STATE_CLASS_DENIED;
	}
	if (it->cause == STATE_CAUSE_NO_ROOM ||
	    it->cause == STATE_CAUSE_CONTESTED ||
	    it->cause == STATE_CAUSE_UNSAVED) {
		return STATE_CLASS_OTHER;
	}
	if (it->cause == STATE_CAUSE_STRANDED ||
	    store_has_refused_name(env->target, it->key)) {
		return STATE_CLASS_NAME;
	}
	if (it->cause == STATE_CAUSE_SOURCE_HIDDEN ||
	    it->cause == STATE_CAUSE_TARGET_HIDDEN) {
		return STATE_CLASS_UNREADABLE;
	}
	return mapping_is_nameless(it->key) ||
		       store_check(env->target, it->key, 0, NULL) != KV_OK
		   ? STATE_CLASS_NAME
		   : STATE_CLASS_SIZE;
}

/* A reason that concerns a file, a pattern or ACLs is logged once for all of
 * its keys. */
static struct slice logged_as(const struct route_env *env,
			      const struct state_quarantined *q)
{
	bool names_file = q->cause == STATE_CAUSE_SOURCE_HIDDEN &&
			  store_hiding_keys(env->source) != NULL;
	bool names_pattern =
	    q->cause == STATE_CAUSE_STRANDED || q->cause == STATE_CAUSE_OMITTED;

	return names_file || names_pattern || q->cause == STATE_CAUSE_ACL
		   ? slice_str("")
		   : q->key;
}

/* Is the entry worth a line in the log? Keys that wait for room have been
 * counted there already. */
static bool is_news(struct route_env *env, const struct state_quarantined *q)
{
	bool is_counted = q->cause == STATE_CAUSE_NO_ROOM ||
			  q->cause == STATE_CAUSE_NO_RIGHT ||
			  q->cause == STATE_CAUSE_UNSAVED;

	if (q->cause == STATE_CAUSE_CONTESTED) {
		return !contested_has(&env->contested, q->key);
	}
	return !is_counted &&
	       env_quarantine_is_new(env, logged_as(env, q), q->reason);
}

static void fill_quarantined(struct route_env *env, const struct batch_item *it,
			     struct state_quarantined *q)
{
	q->key = it->source_key.n > 0 ? it->source_key : it->key;
	q->reason = it->refused;
	q->cause = it->cause;
	q->class = class_of(env, it);
	q->source_index = it->source_index;
	q->wall_ms = sched_wall(env->sched);
	q->stale = it->has_row && state_row_is_stale(&it->row);
	if (q->cause == STATE_CAUSE_TARGET_HIDDEN ||
	    q->cause == STATE_CAUSE_ACL ||
	    q->cause == STATE_CAUSE_SAME_NUMBER) {
		env->counts.no_room++;
	}
	if (env->logged.not_copied != NULL) {
		env->logged.not_copied(env, q->key, false, q->reason);
	}
	if (is_news(env, q)) {
		LOG_TOPIC(TOPIC_QUARANTINE, LOG_LEVEL_WARN, "quarantined",
			  LOG_S("route", env->conf->name), LOG_B("key", q->key),
			  LOG_S("reason", q->reason));
	}
}

/* A tombstone keeps older changes that are reported again from bringing the key
 * back. Changes up to the checkpoint are not reported again, so no tombstone is
 * needed for them. */
static struct state_row saved_row(const struct apply *a,
				  const struct batch_item *it)
{
	struct state_row row = it->row;

	if (row.kind == STATE_ROW_GONE && !a->save->keeps_tombstones &&
	    row.source_index <= a->env->pos.cp.index) {
		row.kind = STATE_ROW_NONE;
	}
	return row;
}

/* A conflict is counted and logged once, even if its save is tried again. */
static void gather_conflict(struct apply *a, struct batch_item *it,
			    struct gather *g, struct state_commit *c)
{
	struct route_env *env = a->env;
	const struct reconcile_side *source = &it->conflict_source;
	const struct reconcile_side *target = &it->conflict_target;

	if (env->conf->way_back && it->step == ITEM_WRITE &&
	    client_change_kind(env, target, &it->row) == NULL) {
		it->decision = CLIENT_CHANGE_NONE_LOST;
	}
	if (it->report == CONFLICT_UNREPORTED) {
		ENV_COUNT(env, conflicts);
		if (it->repair) {
			ENV_COUNT(env, repaired);
		}
		env->counts.conflicts[count_decision_of(it->decision)]++;
		LOG_TOPIC(
		    TOPIC_CONFLICT, LOG_LEVEL_WARN, "conflict",
		    LOG_S("route", env->conf->name), LOG_B("key", it->key),
		    LOG_S("decision", it->decision),
		    LOG_H("source", source->present ? &source->hash : NULL),
		    LOG_H("target", target->present ? &target->hash : NULL));
		it->report = CONFLICT_COUNTED;
		if (env->logged.in_conflict != NULL) {
			env->logged.in_conflict(env, it->key);
		}
	}
	g->conflicts[c->n_conflicts++] =
	    (struct state_conflict){.key = it->key,
				    .wall_ms = sched_wall(env->sched),
				    .has_source = source->present,
				    .has_target = target->present,
				    .source_hash = source->hash,
				    .target_hash = target->hash,
				    .source_index = source->index,
				    .decision = it->decision};
}

/* A watch that compares lists is given the keys which the ledger says are ours.
 * The source may have had this key without the ledger naming it. A checkpoint
 * before the index up to which that may be is not `exact`. */
static void note_unnamed(struct apply *a, const struct batch_item *it)
{
	bool named = it->listed == LISTED_QUARANTINED ||
		     (state_row_is_ours(&it->row) && it->hold == HOLD_END);
	uint64_t index = KV_MAX(it->source_index, it->read_index);

	if (named || it->relevance != ITEM_RELEVANT) {
		return;
	}
	a->save->unnamed_to = KV_MAX(a->save->unnamed_to, index);
	position_note_unnamed(a->env, index);
}

/* A reconcile empties the list of held deletes, but the state remembers them,
 * and whether they were released. */
static bool may_be_held(const struct route_env *env,
			const struct batch_item *it)
{
	return env->lists.held > 0 || (env->pos.cp.hold.reconciling &&
				       state_row_is_stale(&it->decided_by));
}

static bool has_tried_put(const struct batch_item *it)
{
	for (size_t i = 0; i < it->tries.n_intents; i++) {
		if (!it->tries.intents[i].is_delete) {
			return true;
		}
	}
	return false;
}

/* If the key has returned and gone again, its new delete is judged by itself.
 */
static bool ends_hold(const struct batch_item *it)
{
	bool has_returned = it->hold == HOLD_KEEP && has_tried_put(it);
	bool is_decided = it->relevance == ITEM_RELEVANT ||
			  it->relevance == ITEM_EXCLUDED || it->released;

	return is_decided && (it->hold == HOLD_END || has_returned);
}

/* Adds the key to the list of deletes that wait for a person, or drops it. */
static void gather_held(struct route_env *env, const struct batch_item *it,
			struct gather *g, struct state_commit *c)
{
	if (it->hold == HOLD_ADD) {
		struct state_held *h = &g->hold[c->n_hold++];

		h->key = it->key;
		h->source_index = it->source_index;
		h->wall_ms = sched_wall(env->sched);
		h->foreign = it->listed == LISTED_FOREIGN;
		h->has_returned = has_tried_put(it);
		if (it->row.kind == STATE_ROW_REVIVED) {
			delete_hold_revived(env);
		}
		env_count_held(env);
	} else if (may_be_held(env, it) && ends_hold(it)) {
		g->unhold[c->n_unhold++] = it->key;
	}
}

/* An item that leaves a delete to the watch settles nothing: the watch may have
 * reported it already, and the target refused it. */
static bool ends_quarantine(const struct batch_item *it)
{
	return it->source_key.n > 0 && it->relevance == ITEM_RELEVANT &&
	       it->hold != HOLD_KEEP;
}

static bool ends_contest(const struct route_env *env,
			 const struct batch_item *it)
{
	if (!contested_has(&env->contested, it->source_key)) {
		return false;
	}
	if (it->listed == LISTED_QUARANTINED) {
		return it->cause != STATE_CAUSE_CONTESTED;
	}
	return ends_quarantine(it);
}

/* Has RECOVER found a key that the target cannot hold, just before a scan? The
 * scan lists it if it still exists. No watch is open yet, so an earlier entry
 * would outlast the key's delete. */
static bool is_left_to_scan(const struct apply *a, const struct batch_item *it)
{
	bool precedes_scan = a->role == ROLE_SETTLES && a->park == NULL &&
			     a->env->pos.cp.hold.reconciling;

	return precedes_scan && state_is_unfit(it->cause);
}

/* A file gets such a key, but a restore could not give it its ACL. */
static void list_hidden_acl(struct batch_item *it)
{
	if (it->has_row && it->row.kind == STATE_ROW_OWNED &&
	    acl_is_hidden(it->row.acl) && it->listed == LISTED_NOT) {
		it->listed = LISTED_QUARANTINED;
		it->refused = "the file has the value, but " ZNODE_ACL_HIDDEN;
		it->cause = STATE_CAUSE_ACL;
	}
}

/* Adds to the commit all that an item which is done has to save. */
static void gather_item(struct apply *a, struct batch_item *it,
			struct gather *g, struct state_commit *c)
{
	struct route_env *env = a->env;

	note_unnamed(a, it);
	list_hidden_acl(it);
	if (it->has_row) {
		g->rows[c->n_rows++] = saved_row(a, it);
		c->rows_are_noted = c->rows_are_noted && it->is_noted;
	}
	if (it->has_row && c->reverse != 0 &&
	    reverse_row(env, it, &g->reverse_rows[c->n_reverse_rows])) {
		c->n_reverse_rows++;
	}
	if (it->has_row && batch_item_was_deleted(it)) {
		g->deleted[c->n_deleted++] =
		    (struct state_deleted){.key = it->key,
					   .wall_ms = sched_wall(env->sched),
					   .source_index = it->source_index,
					   .why = delete_why_text(it->why),
					   .kind = delete_why_kind(it->why),
					   .copy = it->removed};
	}
	if (it->conflict && it->report != CONFLICT_SAVED) {
		gather_conflict(a, it, g, c);
	}
	if (it->listed == LISTED_QUARANTINED && !is_left_to_scan(a, it)) {
		fill_quarantined(env, it, &g->quarantine[c->n_quarantine++]);
	} else if (env->lists.quarantine > 0 && ends_quarantine(it)) {
		g->unquarantine[c->n_unquarantine++] = it->source_key;
	}
	if (env->pair.active && ends_contest(env, it)) {
		it->leave = true; /* the target's value may win after all */
	}
	if (it->listed == LISTED_FOREIGN) {
		g->foreign[c->n_foreign++] = it->key;
		if (it->spared && env->logged.not_copied != NULL) {
			env->logged.not_copied(env, it->key, true,
					       RECONCILE_SPARED);
		}
	} else if (env->lists.foreign > 0 &&
		   (it->wrote ||
		    (it->has_row && it->row.kind != STATE_ROW_NONE))) {
		g->unforeign[c->n_unforeign++] = it->key;
	}
	gather_held(env, it, g, c);
}

static bool is_for_reverse(const struct apply *a, const struct batch_item *it)
{
	if (reverse_has_contested(a->env, it->key)) {
		return false; /* it retries the key in any case */
	}
	return it->step == ITEM_DONE &&
	       (it->leave || reverse_must_reread(a, it));
}

/* Gathers the keys that the reverse route has to read: once for the state, and
 * once as a batch for the reverse route. */
static void gather_rereads(struct apply *a, struct slice *rereads)
{
	struct apply_save *s = a->save;
	struct batch *b = a->batch;

	for (size_t i = 0; i < b->n; i++) {
		struct batch_item *it = &b->items[i];

		if (s->commit.reverse == 0 || !is_for_reverse(a, it)) {
			continue;
		}
		if (s->rereads == NULL) {
			s->rereads = batch_new(sched_now(a->env->sched));
		}
		reread_add(s->rereads, it->source_key, it->key, it->asked + 1);
		rereads[s->commit.n_rereads++] = it->source_key;
	}
}

/* Does the item show that the source does not hide its key? */
static bool is_in_sight(const struct batch_item *it)
{
	bool is_hidden = it->listed == LISTED_QUARANTINED &&
			 it->cause == STATE_CAUSE_SOURCE_HIDDEN;

	return it->step == ITEM_DONE && it->relevance == ITEM_RELEVANT &&
	       it->source_key.n > 0 && !is_hidden;
}

/* Gathers the keys that may have been hidden until now: see
 * struct env_revealed. */
static void gather_revealed(struct apply *a)
{
	struct apply_save *s = a->save;
	const struct batch *b = a->batch;

	if (a->env->lists.classes[STATE_CLASS_UNREADABLE] == 0 ||
	    !store_withholds_silently(a->env->source)) {
		return;
	}
	s->revealed = arena_alloc(&s->arena, (b->n + 1) * sizeof *s->revealed);
	for (size_t i = 0; i < b->n; i++) {
		const struct batch_item *it = &b->items[i];
		bool is_key =
		    it->read_index != 0 ? !it->read_absent : !it->is_delete;

		if (is_in_sight(it)) {
			s->revealed[s->n_revealed++] =
			    (struct apply_revealed){it->source_key, is_key};
		}
	}
}

static bool must_keep_tombstones(const struct apply *a)
{
	uint64_t now = sched_now(a->env->sched);

	if (a->save->is_partial || reverse_needs_tombstones(a->env)) {
		return true;
	}
	/* The env learns of this batch's open intents only after the save. */
	return a->env->pair.active && intents_open_until(a, now) > now;
}

void gather_batch(struct apply *a, struct state_commit *c)
{
	struct batch *b = a->batch;
	struct gather g;

	make_room(a, &g, c);
	a->save->keeps_tombstones = must_keep_tombstones(a);
	for (size_t i = 0; i < b->n; i++) {
		if (b->items[i].step == ITEM_DONE) {
			unchecked_note_delete(a->env, b, &b->items[i]);
			unchecked_keep_open(&b->items[i]);
			apply_session_record_use(a->env, &b->items[i]);
			gather_item(a, &b->items[i], &g, c);
		}
	}
	gather_rereads(a, g.rereads);
	gather_revealed(a);
}

void gather_conflicts(struct apply *a, struct state_commit *c)
{
	struct gather g;

	make_room(a, &g, c);
	for (size_t i = 0; i < a->batch->n; i++) {
		if (is_unsaved_conflict(&a->batch->items[i])) {
			gather_conflict(a, &a->batch->items[i], &g, c);
		}
	}
}
