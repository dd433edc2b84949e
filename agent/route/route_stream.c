/* route_stream.c: the source's watch, from the stage WATCH on, and the stage
 * FOLLOW. */
#include "agent/route/health.h"
#include "agent/route/route_int.h"
#include "agent/rules/identity/identity.h"
#include "agent/write/history.h"
#include "store/base/log.h"
#include "store/internal/confirm.h"
#include "store/internal/rights.h"

void route_open_watch(struct route *r, enum follow_mode mode, uint64_t after)
{
	r->trouble.watch_lost = false;
	follow_open(&r->follow, mode, after, known_list(&r->known, after));
}

void route_reopen_watch(struct route *r)
{
	bool live = r->stage == STAGE_FOLLOW;
	bool never_ready = r->stage == STAGE_WATCH && r->work != WORK_DONE;

	if (!r->trouble.watch_lost || r->u.trouble || r->u.draining ||
	    r->run.canceled) {
		return;
	}
	if (live && !route_reports_deletes(r) && !follow_is_idle(&r->follow)) {
		/* Such a watch compares with the ledger, which must first have
		 * what is on its way. on_moved comes back here. */
		follow_flush(&r->follow);
		return;
	}
	route_open_watch(r, live ? FOLLOW_LIVE : FOLLOW_DRAIN,
			 never_ready ? 0 : r->follow.position);
	if (!live && r->stage >= STAGE_QUIET) {
		follow_pause(
		    &r->follow); /* nothing more may enter the backlog */
	}
}

void route_renew_watch(struct route *r)
{
	store_distrust_watches(r->env.source);
	follow_renew(&r->follow);
}

static void restart_with_new_target(struct route *r, const char *why)
{
	route_restart_reverse(r);
	route_restart(r, why);
}

void route_recheck_target(struct route *r)
{
	enum env_sign sign;

	if (r->u.trouble || r->run.canceled || r->life.canceled) {
		return;
	}
	sign = history_take_sign(&r->env);
	if (sign == ENV_SIGN_BACK) {
		history_note(&r->env, HISTORY_SAME, HISTORY_REPLACED);
		restart_with_new_target(
		    r, "the target was rolled back to an older state");
	} else if (sign == ENV_SIGN_EMPTIED) {
		history_note_emptied_target(&r->env);
		restart_with_new_target(r, "the target has lost its keys");
	} else if (sign == ENV_SIGN_DOUBT) {
		history_note(&r->env, HISTORY_SAME, HISTORY_DOUBTED);
		route_restart(r, "the target may have been restored");
	} else if (sign == ENV_SIGN_LOST) {
		verifier_doubt_target(&r->verify); /* it may have lost more */
	}
}

void route_doubt_target(struct route *r)
{
	history_note_sign(&r->env, ENV_SIGN_DOUBT);
	if (r->stage == STAGE_FOLLOW) {
		route_recheck_target(r);
	}
}

static void warn_of_no_keys(const struct route *r)
{
	const struct route_env *reverse = r->env.pair.reverse;
	struct route_status status;
	const char *warning;

	/* One side of a pair may start empty. */
	if (reverse != NULL &&
	    (r->seed.at_target > 0 || reverse->lists.keys > 0)) {
		return;
	}
	route_status(r, &status);
	warning = route_no_keys_warning(&status);
	if (r->p.follow && warning != NULL) {
		LOG_WARN_ONCE(warning, LOG_S("route", r->p.conf->name),
			      LOG_S("source", store_uri(r->env.source)->shown));
	}
}

static void note_progress(struct route *r)
{
	r->trouble.moved_at =
	    KV_MAX(r->env.pos.cp.source_index, r->lag.source_index);
}

void route_begin_follow(struct route *r)
{
	r->trouble.gap = GAP_OF_OUTAGE;
	note_progress(r);
	route_end_turn(r);
	seed_trim(&r->seed);
	if (r->follow.mode == FOLLOW_OFF) {
		route_open_watch(r, FOLLOW_LIVE, r->env.pos.cp.index);
	} else {
		follow_go_live(&r->follow); /* it was open during the scan */
		counter_watch_follow(&r->counter_watch);
	}
	env_limit(&r->env, false);
	incidents_update(&r->incidents, lag_ms(&r->lag));
	prefix_watch_follow(&r->prefix);
	/* A first copy has just read every key. */
	if (r->restart.why_class != COUNT_WHY_FIRST_COPY) {
		vanished_follow(&r->vanished);
	}
	backup_follow(&r->files.backup);
	room_follow(&r->room, r->previous == STAGE_FINISH);
	contest_follow(&r->contest);
	hidden_follow(&r->hidden, r->previous == STAGE_FINISH);
	if (r->previous != STAGE_FINISH) {
		verifier_resumed(&r->verify);
	}
	guard_follow(&r->guard);
	counters_follow(&r->counters);
	target_watch_follow(&r->target);
	space_follow(&r->space);
	left_out_watch_count(&r->left_out);
	warn_of_no_keys(r);
	held_begin(&r->held);
	route_recheck_target(r); /* it may have been restored during the scan */
}

/* ---- what the watch reports ---- */

static bool is_same_source(struct route *r, const struct store_origin *origin)
{
	enum history v =
	    identity_judge(r->env.history.source_identity, origin->identity);

	/* The prefix may have been deleted during the scan. */
	if (history_outlasts_identity(&r->env, MARK_SOURCE, origin)) {
		return true;
	}
	if (v == HISTORY_REPLACED) {
		history_note(&r->env, HISTORY_REPLACED, HISTORY_SAME);
	}
	return v == HISTORY_SAME;
}

static void note_position(struct route *r)
{
	if (r->follow.position >= r->scan.end_index) {
		route_work_done(r, STAGE_CATCHUP);
	}
}

/* Nothing has reported the counters while there was no watch. */
static void follow_counters_anew(struct route *r)
{
	counter_watch_follow(&r->counter_watch);
	if (env_keeps_counters(&r->env)) {
		env_recall_witnesses(&r->env);
		counters_follow(&r->counters);
		verifier_call_for_source(&r->verify);
	}
}

static void on_ready(struct follow *f, const struct store_origin *origin)
{
	struct route *r = f->ctx;
	struct kv_err err = {0};

	if (!is_same_source(r, origin)) {
		route_restart(r, "the source is a different store");
	} else if (origin->epoch != r->env.history.source_epoch) {
		/* The connection is not the one that was checked: another
		 * server may answer there. */
		(void)kv_fail_tagged(&err, KV_NOT_REACHABLE, KV_TAG_SOURCE,
				     "source: the connection was replaced");
		follow_close(f);
		r->trouble.watch_lost = true;
		route_trouble(r, &err);
	} else {
		if (upkeep_may_work(&r->u)) {
			follow_counters_anew(r);
		}
		route_work_done(r, STAGE_WATCH);
		note_position(r);
	}
}

static void on_moved(struct follow *f)
{
	struct route *r = f->ctx;

	note_progress(r);
	lag_update(&r->lag);
	verifier_moved(&r->verify);
	live_save_soon(&r->live);
	route_wake(r);
	note_position(r);
	route_meanwhile_send(r);
	if (r->stage == STAGE_FOLLOW) {
		if (follow_is_idle(f) && !f->more &&
		    list_empty(&r->env.rereads)) {
			delete_clear_pending(&r->env);
		}
		route_progress(r);
		/* The watch must not pull again before this is decided. */
		follow_stop_pulls(f, held_maybe_judge(&r->held));
		route_reopen_watch(r);
		route_recheck_target(r);
	}
}

static void on_up_to_date(struct follow *f)
{
	struct route *r = f->ctx;

	note_progress(r);
	lag_update(&r->lag);
	incidents_update(&r->incidents, lag_ms(&r->lag));
	verifier_moved(&r->verify);
	route_wake(r);
}

static void on_asked(struct follow *f, uint64_t index, uint64_t asked_ms)
{
	struct route *r = f->ctx;

	lag_asked(&r->lag, index, asked_ms);
	prefix_watch_asked(&r->prefix, index);
	incidents_update(&r->incidents, lag_ms(&r->lag));
	live_note_lag(&r->live, lag_ms(&r->lag));
	backup_step(&r->files.backup);
}

static void on_lost(struct follow *f, const struct kv_err *err)
{
	struct route *r = f->ctx;

	if (r->life.canceled) {
		return; /* what was read before is enough for the drain */
	}
	if (err->status == KV_HISTORY_LOST) {
		LOG_WARN("history lost", LOG_S("route", r->p.conf->name),
			 LOG_S("reason", err->text));
		route_restart_after_loss(r, err);
		return;
	}
	if (!route_reports_deletes(r) && r->stage != STAGE_FOLLOW) {
		/* A new watch compares with the ledger. It would report again
		 * what is still in the backlog, and the fuse would count
		 * those deletes twice. */
		r->trouble.watch_lost = false;
		route_restart_later(r, err,
				    "the watch was lost during a reconcile");
		return;
	}
	r->trouble.watch_lost = true;
	route_trouble(r, err);
}

static void on_closed(struct follow *f)
{
	struct route *r = f->ctx;

	r->trouble.watch_lost = true;
	route_reopen_watch(r);
}

static void on_trouble(struct follow *f, const struct kv_err *err)
{
	route_trouble(f->ctx, err);
}

static void on_conflict(struct follow *f, const char *reason)
{
	route_hold(f->ctx, WAIT_CONFLICT, reason);
}

static void on_delays_others(struct follow *f)
{
	route_maybe_drop_changes(f->ctx);
}

static void on_aborted(struct follow *f)
{
	route_wake(f->ctx);
}

void route_stream_init(struct route *r)
{
	follow_init(&r->follow, &r->env, r);
	r->follow.dropped = &r->seed.dropped;
	r->follow.ready = on_ready;
	r->follow.asked = r->p.follow ? on_asked : NULL;
	r->follow.confirmed = on_up_to_date;
	r->follow.moved = on_moved;
	r->follow.lost = on_lost;
	r->follow.closed = on_closed;
	r->follow.trouble = on_trouble;
	r->follow.conflict = on_conflict;
	r->follow.aborted = on_aborted;
	r->follow.delays_others = on_delays_others;
	if (r->p.permits != NULL) {
		follow_share_memory(&r->follow, r->p.permits);
	}
}

/* ---- for a cutover ---- */

static void on_heard(struct follow *f, struct slice key)
{
	const struct route *r = f->ctx;

	r->listener.heard(r->listener.heard_ctx, key);
}

void route_on_prefix_changed(struct prefix_watch *p)
{
	struct route *r = kv_container_of(p, struct route, prefix);

	if (r->listener.heard != NULL) {
		on_heard(&r->follow, slice_str(STORE_PREFIX_KEY));
	}
}

void route_hear(struct route *r, void (*heard)(void *ctx, struct slice key),
		void *ctx)
{
	r->listener.heard = heard;
	r->listener.heard_ctx = ctx;
	r->follow.heard = heard == NULL ? NULL : on_heard;
}

void route_want(struct route *r, uint64_t index)
{
	prefix_watch_check(&r->prefix);
	follow_want(&r->follow, index);
	/* ZooKeeper and Consul act on that only with the next pull. */
	if (r->follow.watch != NULL) {
		store_watch_confirm(r->follow.watch, index);
	}
}

bool route_has_passed(const struct route *r, uint64_t index)
{
	return upkeep_follows(&r->u) && !r->u.trouble &&
	       follow_reached(&r->follow) >= index &&
	       prefix_watch_is_settled(&r->prefix);
}

bool route_has(const struct route *r, uint64_t index)
{
	return route_has_passed(r, index) && follow_is_idle(&r->follow);
}
