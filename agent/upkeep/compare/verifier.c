/* verifier.c: decides when a following route begins a round, and when it gives
 * one up. */
#include "agent/upkeep/compare/verifier.h"

#include "agent/upkeep/compare/verifier_round.h"
#include "agent/write/history.h"
#include "store/base/log.h"
#include "store/internal/rights.h"

/* The longest wait after an error, and the wait after one that will not pass by
 * itself. */
#define RETRY_MS 60000

static uint64_t now_ms(const struct verifier *v)
{
	return sched_now(v->u->env->sched);
}

static bool is_on(const struct verifier *v)
{
	return v->u->env->follows && v->u->env->state != NULL;
}

static bool is_ordered(const struct verifier *v)
{
	return v->u->orders.verify_ms != 0;
}

/* ---- reasons for a fast round ---- */

static struct verifier_links links_of(const struct route_env *env)
{
	return (struct verifier_links){env->history.source_epoch,
				       env->history.target_epoch,
				       store_logins(env->source)};
}

static bool has_new_links(const struct verifier *v)
{
	struct verifier_links now = links_of(v->u->env);

	return now.source_epoch != v->links.source_epoch ||
	       now.target_epoch != v->links.target_epoch ||
	       now.logins != v->links.logins;
}

static bool has_news(const struct verifier *v)
{
	const struct route_env *env = v->u->env;

	return has_new_links(v) || env->revealed.any ||
	       env->history.has_spared_drift;
}

static void note_gap(struct verifier *v)
{
	v->links = links_of(v->u->env);
	schedule_call(&v->schedule, now_ms(v), true);
}

/* Calls for the round that has to end before the route is fine again. */
static void call_in_doubt(struct verifier *v)
{
	schedule_call(&v->schedule, now_ms(v), false);
	v->doubted_call = v->schedule.calls;
}

/* The general reader has a watch on each znode, but none on those that were
 * hidden. The round begins after the new watch. */
static void take_revealed(struct verifier *v)
{
	struct route_env *env = v->u->env;

	if (env->revealed.has_key &&
	    store_capabilities(env->source)->watch_reads_all) {
		upkeep_want(v->u)->renew_watch = true;
	}
	env->revealed = (struct env_revealed){};
	v->checks_revealed = true;
	call_in_doubt(v);
}

static void take_news(struct verifier *v)
{
	if (has_new_links(v)) {
		note_gap(v);
	}
	if (v->u->env->revealed.any) {
		take_revealed(v);
	}
	if (history_take_spared_drift(v->u->env)) {
		verifier_doubt_target(v);
	}
	if (v->awaits_end_of_hold && v->u->env->lists.held == 0) {
		v->awaits_end_of_hold = false;
		schedule_call(&v->schedule, now_ms(v), false);
	}
	/* The round that has raised the doubt was given up. */
	if (v->doubts_target && v->stage == VERIFIER_RESTS &&
	    !schedule_is_called(&v->schedule)) {
		call_in_doubt(v);
	}
}

void verifier_call_for_source(struct verifier *v)
{
	schedule_call_for_source(&v->schedule, now_ms(v));
	scope_wake(v->u->run);
}

void verifier_doubt_target(struct verifier *v)
{
	v->doubts_target = true;
	upkeep_want(v->u)->status_changed = true;
	call_in_doubt(v);
	scope_wake(v->u->run);
}

bool verifier_is_called(const struct verifier *v)
{
	return is_on(v) && (schedule_is_called(&v->schedule) ||
			    v->doubts_target || has_news(v));
}

void verifier_hurry(struct verifier *v)
{
	if (verifier_is_called(v) && !v->schedule.is_awaited) {
		v->schedule.is_awaited = true;
		scope_wake(v->u->run);
	}
}

bool verifier_has_as_of(struct verifier *v, uint64_t when_ms)
{
	bool has_doubt = has_news(v) || v->doubts_target || v->checks_revealed;
	bool is_covered = v->schedule.covered_ms > when_ms && !has_doubt;

	if (!is_on(v) || is_covered) {
		return true;
	}
	/* Listed keys may have been put right since. */
	if (verify_state_differences(&v->state) > 0 && !verifier_is_called(v)) {
		schedule_call(&v->schedule, now_ms(v), false);
	}
	verifier_hurry(v);
	return !verifier_is_called(v);
}

/* ---- changes of the saved result ---- */

static void save_cancel(struct verifier *v)
{
	struct state_verify row = v->state.saved.row;

	row.began_ms = row.keys = 0;
	row.place = slice_of(NULL, 0);
	row.is_outdated = row.ended_ms != 0;
	v->cancels = false;
	verify_state_save(&v->state, &row, NULL, false);
}

/* Without the differences, the last result would say that the stores were equal
 * at its time. */
static void save_outdated(struct verifier *v)
{
	struct state_verify row = v->state.saved.row;
	struct state_verified all_keys = {};

	row.is_outdated = row.ended_ms != 0;
	verify_state_save(&v->state, &row, v->forgets ? &all_keys : NULL,
			  false);
	v->forgets = v->is_outdated = false;
}

/* True: a save has begun. */
static bool save_changes(struct verifier *v)
{
	const struct state_verify *saved = &v->state.saved.row;

	if (saved->ended_ms == 0 || saved->is_outdated) {
		v->is_outdated = false;
	}
	if (v->cancels || (saved->began_ms != 0 && !is_ordered(v))) {
		save_cancel(v);
	} else if (v->forgets || v->is_outdated) {
		save_outdated(v);
	}
	return verify_state_is_busy(&v->state);
}

/* ---- errors ---- */

static void give_up_round(struct verifier *v)
{
	if (v->stage != VERIFIER_RESTS) {
		round_interrupt(&v->round);
		v->stage = VERIFIER_DROPS;
	}
}

static void warn(struct verifier *v, const struct kv_err *err)
{
	LOG_WARN("verify failed, trying again later",
		 LOG_S("route", v->u->env->conf->name),
		 LOG_S("error", err->text));
	v->next_ms = now_ms(v) + RETRY_MS;
}

/* An error that may pass is the route's concern only if its own check of both
 * stores fails, too. */
static void handle_error(struct verifier *v)
{
	struct kv_err err = v->round.err;
	enum kv_class class = kv_status_class(err.status);

	kv_err_clear(&v->round.err);
	v->next_ms = now_ms(v) +
		     backoff_next(&v->backoff, sched_random(v->u->env->sched));
	if (kv_err_has(&err, KV_TAG_WENT_BACK) || err.status == KV_DENIED) {
		upkeep_want(v->u)->error = err;
		call_in_doubt(v);
		v->checks_revealed |= kv_err_has(&err, KV_TAG_SOURCE);
		v->doubts_target |= kv_err_has(&err, KV_TAG_TARGET);
	} else if (class == KV_CLASS_RETRY || class == KV_CLASS_RESYNC) {
		LOG_DEBUG("the comparison was interrupted",
			  LOG_S("route", v->u->env->conf->name),
			  LOG_S("reason", err.text));
		upkeep_want(v->u)->check_history = true;
	} else {
		warn(v, &err);
	}
}

/* ---- the step ---- */

static enum verify_queue kind_needed(const struct verifier *v)
{
	if (is_ordered(v)) {
		return VERIFY_REQUESTED;
	}
	return schedule_is_called(&v->schedule) ? VERIFY_FAST : VERIFY_REGULAR;
}

/* A slow round makes way for a more urgent one. A fast one is finished first,
 * or repeated gaps would let none end. */
static bool must_make_way(const struct verifier *v)
{
	if (v->stage != VERIFIER_LISTS) {
		return false;
	}
	if (v->kind == VERIFY_REQUESTED) {
		return !is_ordered(v) || v->cancels;
	}
	return !v->done.is_fast && kind_needed(v) != VERIFY_REGULAR;
}

/* Does the route first have to deal with an error, or to open its watch? */
static bool must_wait_for_route(const struct upkeep *u)
{
	const struct upkeep_wants *w = &u->wants;

	if (w->error.status != KV_OK || w->reconcile != NULL || w->take_sign) {
		return true;
	}
	return u->trouble || w->renew_watch || w->check_history ||
	       u->stream->is_opening;
}

static void maybe_begin(struct verifier *v)
{
	uint64_t due_ms = v->next_ms;
	/* Until the verdict, each write has to save what it replaces. */
	bool is_urgent =
	    v->schedule.is_awaited || v->u->env->history.is_unproven;

	if (v->stage == VERIFIER_RESTS) {
		v->kind = kind_needed(v);
	}
	if (v->stage == VERIFIER_RESTS && v->kind != VERIFY_REQUESTED) {
		due_ms = KV_MAX(due_ms, schedule_due_ms(&v->schedule));
	}
	if (!verifier_time_has_come(v, due_ms) || must_wait_for_route(v->u)) {
		verify_turn_give_back(&v->slot);
	} else if (verify_turn_take(&v->slot, v->kind, is_urgent)) {
		v->is_in_turn = true;
		verifier_round_begin(v);
	}
}

static bool is_interrupted(const struct verifier *v)
{
	return v->stage == VERIFIER_LISTS &&
	       v->round.stage == ROUND_INTERRUPTED && !round_is_busy(&v->round);
}

/* Gives the turn back, so that the round joins the end of its queue. */
static void leave_turn(struct verifier *v)
{
	if (v->is_in_turn) {
		v->is_in_turn = false;
		verify_turn_give_back(&v->slot);
	}
	if (v->round.err.status != KV_OK) {
		handle_error(v);
	}
}

void verifier_step(struct verifier *v)
{
	if (!is_on(v) || !upkeep_may_work(v->u) ||
	    verify_state_is_busy(&v->state)) {
		return;
	}
	if (v->state.err.status != KV_OK) {
		warn(v, &v->state.err);
		kv_err_clear(&v->state.err);
		give_up_round(v);
	}
	take_news(v);
	if (must_make_way(v)) {
		give_up_round(v);
		v->next_ms = 0;
	}
	verifier_round_step(v);
	if (is_interrupted(v)) {
		leave_turn(v);
		maybe_begin(v);
	} else if (v->stage == VERIFIER_RESTS) {
		leave_turn(v);
		if (now_ms(v) < v->next_ms || !save_changes(v)) {
			maybe_begin(v);
		}
	}
}

/* ---- what the route reports ---- */

void verifier_reconcile_begins(struct verifier *v)
{
	const struct route_env *env = v->u->env;

	verifier_round_drop(v);
	v->links = links_of(env);
	v->done = (struct schedule_round){
	    .calls = v->schedule.calls,
	    .began_ms = now_ms(v),
	    .has_values = !env->history.versions_are_enough};
	if (env->history.overwrites_edits) {
		repairs_clear(&v->repairs);
	}
}

void verifier_reconciled(struct verifier *v, const struct merge_progress *read)
{
	/* The round that follows lists what was spared. */
	if (!v->u->env->history.has_spared_drift) {
		v->forgets = verify_state_differences(&v->state) > 0;
	}
	v->target_index = v->u->env->pos.cp.target_index;
	v->done.answers = true;
	v->done.bytes = read->bytes;
	v->done.wire_bytes = read->wire_bytes;
	verifier_round_count(v);
	v->schedule.values_affordable_ms = 0;
	v->next_ms = 0;
}

void verifier_resumed(struct verifier *v)
{
	verifier_round_drop(v);
	if (v->schedule.ended_ms == 0) {
		v->intact_at = v->u->env->pos.cp.target_index;
	}
	v->next_ms = 0;
	note_gap(v);
}

void verifier_moved(struct verifier *v)
{
	if (v->round.peer != NULL) {
		scope_wake(v->round.peer->run);
	}
}

void verifier_cancel(struct verifier *v)
{
	bool is_running =
	    v->kind == VERIFY_REQUESTED && v->stage == VERIFIER_LISTS;

	v->cancels = is_running || v->state.saved.row.began_ms != 0;
	scope_wake(v->u->run);
}

void verifier_outdate(struct verifier *v)
{
	v->is_outdated = true;
}

void verifier_note_hold(struct verifier *v)
{
	bool may_save = !v->u->run->canceled && !v->u->draining &&
			v->state.err.status == KV_OK;

	verifier_outdate(v);
	if (!upkeep_follows(v->u) && may_save &&
	    !verify_state_is_busy(&v->state)) {
		(void)save_changes(v);
	}
}

static bool is_under_way(const struct verifier *v)
{
	if (v->stage == VERIFIER_SAVES) {
		return verify_state_is_busy(&v->state);
	}
	return v->stage != VERIFIER_RESTS && v->stage != VERIFIER_DROPS;
}

void verifier_status(const struct verifier *v, struct verify_status *out)
{
	const struct verify_copy *saved = &v->state.saved;
	const struct route_env *env = v->u->env;
	bool works = is_on(v) && upkeep_may_work(v->u);

	*out = verify_status_of(&saved->row, saved->first, saved->n_first);
	out->is_outdated = out->is_outdated || v->is_outdated;
	/* The listed differences are repaired, and a long list takes a while
	 * to delete. */
	if (v->forgets || (verify_state_is_emptying(&v->state) &&
			   verify_state_differences(&v->state) > 0)) {
		memset(out->n, 0, sizeof out->n);
		out->n_first = 0;
		out->is_outdated = out->ended_ms != 0;
	}
	out->awaits_turn =
	    works && !v->u->trouble && verify_turn_is_awaited(&v->slot);
	if (works && is_under_way(v)) {
		out->began_ms = v->began_wall_ms;
		out->keys = v->round.keys;
		out->total = round_total(&v->round);
		out->kind = v->kind;
	} else if (is_ordered(v) && out->began_ms == 0 && works) {
		out->began_ms = v->u->orders.verify_ms;
	}
	out->doubts_target = v->doubts_target || env->history.has_spared_drift;
	out->is_called = verifier_is_called(v);
	out->checks_revealed = v->checks_revealed || env->revealed.any;
	if (works) {
		out->interval_ms = schedule_interval_ms(&v->schedule);
		out->is_overdue = schedule_is_overdue(
		    &v->schedule, env->lists.keys + env->lists.foreign,
		    now_ms(v));
	}
}

/* ---- its life ---- */

static void turn_expired(void *ctx)
{
	struct verifier *v = ctx;

	/* A round that has listed everything holds little. */
	if (v->round.merge != NULL) {
		round_interrupt(&v->round);
	} else {
		verify_turn_give_back(&v->slot);
	}
	scope_wake(v->u->run);
}

static void turn_granted(void *ctx)
{
	struct verifier *v = ctx;

	if (upkeep_may_work(v->u)) {
		scope_wake(v->u->run);
	} else {
		verify_turn_give_back(&v->slot);
	}
}

/* A round that waits stays in the queue, or a route that often restarts would
 * never reach the front. */
static void stop(void *ctx)
{
	struct verifier *v = ctx;

	if (!verify_turn_is_awaited(&v->slot)) {
		verify_turn_give_back(&v->slot);
	}
	v->is_in_turn = false;
	give_up_round(v);
}

/* The round puts its own work into the scope. */
static bool is_never_busy(const void *ctx KV_UNUSED)
{
	return false;
}

void verifier_init(struct verifier *v, struct verify_turns *turns)
{
	v->schedule = (struct schedule){.conf = v->u->env->conf, .all = turns};
	v->state.u = v->u;
	v->round = (struct round){.u = v->u, .filters = v->filters};
	v->repairs.u = v->u;
	v->backoff.max_ms = RETRY_MS;
	v->slot = (struct verify_turn){.all = turns,
				       .scope = v->u->run,
				       .granted = turn_granted,
				       .expired = turn_expired,
				       .ctx = v};
	scope_attach(v->u->run, &v->work, stop, is_never_busy, v);
}

void verifier_set_peer(struct verifier *v, struct verifier *peer)
{
	v->round.peer = peer == NULL ? NULL : peer->u;
	v->round.suspects.peer = NULL;
}

void verifier_clear(struct verifier *v)
{
	verifier_round_drop(v);
	repairs_clear(&v->repairs);
	schedule_clear(&v->schedule);
	verify_state_clear(&v->state);
}
