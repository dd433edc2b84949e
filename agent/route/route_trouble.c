/* route_trouble.c: records errors and the reasons to start over.
 *
 * An error stops only what met it, and no other stage begins. After a wait, the
 * history of both stores is checked. If they are the same stores, everything
 * continues (route_start.c). If not, the route restarts.
 *
 * A restart cancels the scope `run` at once, so that nothing more is written.
 * The step function continues when that scope is empty. */
#include "agent/context/text/topic.h"
#include "agent/route/login_hint.h"
#include "agent/route/route_int.h"
#include "agent/write/history.h"
#include "agent/write/new_mark.h"
#include "agent/write/shared.h"
#include "store/base/log.h"

/* The shortest wait after an error that a person has to fix, such as refused
 * credentials. */
#define ROUTE_FAILED_MS 30000
/* The wait after a KV_TAG_DOCUMENT: a corrected file should count at once. */
#define ROUTE_DOCUMENT_MS 500
/* The wait while both ends are one tree. */
#define ROUTE_ONE_TREE_MS 5000
/* A route in trouble gives its turn to others after this time. */
#define ROUTE_PATIENCE_MS 10000
/* If the history is lost again so soon after a reconcile, the route waits
 * before the next one. */
#define ROUTE_LOST_AGAIN_MS 10000

/* Could the source have been restored without the route's watch noticing? */
static bool has_gap(const struct route *r)
{
	return r->stage <= STAGE_TURN || r->trouble.watch_lost;
}

static void retry(void *ctx)
{
	struct route *r = ctx;
	struct kv_err err = {0};

	if (r->stage == STAGE_HELD && r->held.keeps_doubt) {
		route_retry_after(r, held_delay_ms(&r->held));
	} else if (r->stage == STAGE_HELD) {
		route_restart(r, r->restart.why);
	} else if (state_check_place(r->env.state, &err) != KV_OK) {
		route_trouble(r, &err);
	} else if (r->stage < STAGE_CHECK) {
		r->u.trouble = false; /* the stage CHECK is still to come */
		route_wake(r);
	} else if (!route_checks_history(r)) {
		r->trouble.checked_ms = sched_now(r->env.sched);
		history_check_start(&r->check, has_gap(r));
	}
}

void route_retry_after(struct route *r, uint64_t delay_ms)
{
	scope_timer_start(&r->run, &r->trouble.timer, delay_ms, retry, r);
}

/* Counts and records the error. Logs it as a warning, but once if it repeats.
 */
static void note_trouble(struct route *r, const struct kv_err *err)
{
	bool known = r->trouble.logged.status == err->status &&
		     strcmp(r->trouble.logged.text, err->text) == 0;
	bool is_fatal = kv_status_class(err->status) == KV_CLASS_FATAL;
	enum topic topic = is_fatal ? TOPIC_FAILURE : TOPIC_RETRY;
	enum log_level level = known ? LOG_LEVEL_DEBUG : LOG_LEVEL_WARN;

	LOG_TOPIC(topic, level, "trouble", LOG_S("route", r->p.conf->name),
		  LOG_S("side", count_side_name(err)),
		  LOG_S("error", kv_status_text(err->status)),
		  LOG_S("reason", err->text));
	r->trouble.logged = *err;
	count_error(&r->env.counts, err, sched_wall(r->env.sched));
	incidents_error(&r->incidents, err);
}

/* A server that is starting may refuse credentials that it knows: Consul says
 * "ACL not found" until it has read its state. A refusal counts when it lasts.
 */
#define DENIED_MS 3000

/* Does the trouble not pass by itself? */
static bool is_persistent(const struct route *r, const struct kv_err *err)
{
	if (err->status == KV_DENIED) {
		return sched_now(r->env.sched) - r->incidents.denied_ms >=
		       DENIED_MS;
	}
	return kv_status_class(err->status) == KV_CLASS_FATAL;
}

/* Must the route end in DONE because of this error? A one-shot must after a
 * fatal error, or after timeout_ms; a route that follows only if its stores
 * have never answered. */
static bool must_give_up(struct route *r, const struct kv_err *err)
{
	uint64_t waited = sched_now(r->env.sched) - r->trouble.since_ms;
	bool once = !r->p.follow;
	bool fatal = is_persistent(r, err);

	if (fatal &&
	    (once || (r->p.timeout_ms > 0 && !r->trouble.both_answered))) {
		return true;
	}
	return r->p.timeout_ms > 0 && waited >= r->p.timeout_ms &&
	       (once || !r->trouble.both_answered);
}

void route_end_turn(struct route *r)
{
	if (r->p.turns != NULL) {
		turns_give_back(r->p.turns, &r->turn);
	}
}

static bool is_out_of_patience(const struct route *r)
{
	return sched_now(r->env.sched) - r->trouble.since_ms >
	       ROUTE_PATIENCE_MS;
}

/* Do other routes wait for their turn while this one has it, and its store has
 * not answered for long? */
static bool blocks_others(const struct route *r)
{
	return r->p.turns != NULL && r->turn.at == TURN_TAKEN &&
	       turns_are_awaited(r->p.turns) && is_out_of_patience(r);
}

void route_give_up(struct route *r, const struct kv_err *err)
{
	if (r->restart.after != STAGE_DONE && r->stage != STAGE_DONE) {
		r->trouble.error = *err;
		route_done(r, err->status);
	}
}

/* The marks say that the target is primary, see agent/write/marks/marks.h. */
static void stop_at_mark(struct route *r, const struct kv_err *err)
{
	if (r->p.follow) {
		route_restart_later(r, err, "the target was primary");
	} else {
		route_give_up(r, err);
	}
}

bool route_stop_at_new_mark(struct route *r)
{
	/* A dry run goes on in doubt, to show what a release would change. */
	bool may_write = r->u.mode >= UPKEEP_RECONCILES && !r->p.dry_run;

	if (!may_write || !env_meets_new_mark(&r->env)) {
		return false;
	}
	route_restart(r, "the primary marks have changed");
	route_stop(r); /* also if it is being closed */
	return true;
}

void route_stop_at_one_tree(struct route *r)
{
	bool is_at_work =
	    r->stage > STAGE_TURN && r->stage < STAGE_HELD && !r->run.canceled;
	struct kv_err err = {0};

	if (is_at_work && !r->u.trouble &&
	    ends_verdict(r->env.marks) == TREES_ONE) {
		(void)ends_refuse(r->env.marks, &err);
		route_trouble(r, &err);
	}
}

/* Its batches may be waiting for ours, and so never find out. */
static void tell_reverse_of_one_tree(const struct route *r)
{
	struct route *reverse = route_reverse(r);

	if (reverse != NULL && ends_verdict(r->env.marks) == TREES_ONE) {
		ends_share(r->env.marks, reverse->env.marks);
		route_wake(reverse);
	}
}

/* The wait in the phase FAILED. */
static uint64_t failed_delay(const struct route *r, const struct kv_err *err,
			     uint64_t backoff_ms)
{
	if (kv_err_has(err, KV_TAG_DOCUMENT)) {
		return ROUTE_DOCUMENT_MS;
	}
	if (ends_verdict(r->env.marks) == TREES_ONE) {
		return ROUTE_ONE_TREE_MS;
	}
	return KV_MAX(backoff_ms, ROUTE_FAILED_MS);
}

/* That is no new reason to reconcile. The old one decides what the reconcile
 * may overwrite and delete, so it is kept, or found again by the next check. */
static void give_up_turn(struct route *r, const struct kv_err *err)
{
	bool reconciles = r->restart.reconciles;
	const char *why = r->restart.why;

	route_restart_later(r, err, "other routes are waiting for their turn");
	r->restart.reconciles = reconciles;
	r->restart.why = why;
}

/* Waits before the next check, or gives up. */
static void back_off(struct route *r, const struct kv_err *err)
{
	struct route_trouble *t = &r->trouble;
	bool persists = is_persistent(r, err);
	uint64_t delay;

	if (must_give_up(r, err)) {
		route_done(r, err->status);
	} else if (blocks_others(r)) {
		give_up_turn(r, err);
	} else {
		delay = backoff_after(&t->backoff,
				      sched_now(r->env.sched) -
					  KV_MAX(t->checked_ms, t->since_ms),
				      sched_random(r->env.sched));
		route_set_phase(r, persists ? ROUTE_FAILED : ROUTE_BACKOFF);
		route_retry_after(r, persists ? failed_delay(r, err, delay)
					      : delay);
	}
}

/* LOAD saves the finding, so that it outlasts the key that has proved it. */
static void restart_after_rollback(struct route *r, const struct kv_err *err)
{
	LOG_WARN("the source went back", LOG_S("route", r->p.conf->name),
		 LOG_S("reason", err->text));
	history_note(&r->env, HISTORY_REPLACED, HISTORY_SAME);
	route_restart_reverse(r);
	route_restart(r, ROUTE_SOURCE_REPLACED);
	route_stop(r); /* also if it is being closed */
}

/* The last counters need only the target, and nothing can read them again from
 * a source that is lost. */
static bool drains_despite(const struct route *r, const struct kv_err *err)
{
	return kv_err_has(err, KV_TAG_SOURCE) &&
	       counter_watch_has_work(&r->counter_watch);
}

static void add_login_hints(const struct route *r, struct kv_err *err)
{
	const char *uri =
	    login_hint_side(err, r->p.conf->source, r->p.conf->target);

	login_hint_add(err, uri);
	if (r->p.follow) {
		login_hint_add_restart(err, uri);
	}
}

void route_trouble(struct route *r, const struct kv_err *err)
{
	struct kv_err hinted = *err;

	PRE(err->status != KV_OK);
	route_wake(r); /* what has failed may have been the last work */
	if (r->run.canceled || r->stage >= STAGE_HELD) {
		return;
	}
	if (kv_err_has(err, KV_TAG_WENT_BACK)) {
		restart_after_rollback(r, err);
		return;
	}
	add_login_hints(r, &hinted);
	if (r->u.draining) {
		if (r->life.canceled) {
			r->trouble.error = hinted; /* for the last status */
		}
		if (drains_despite(r, err)) {
			r->u.trouble = true; /* so it waits for nothing else */
		} else {
			route_stop(r);
		}
		return;
	}
	if (r->env.marks != NULL && r->env.marks->cut &&
	    err->status == KV_BAD_ARGUMENT) {
		stop_at_mark(r, &hinted);
		return;
	}
	if (route_stop_at_new_mark(r)) {
		return;
	}
	r->trouble.error = hinted;
	note_trouble(r, &hinted);
	if (!r->u.trouble) {
		tell_reverse_of_one_tree(r);
		r->u.trouble = true;
		r->trouble.since_ms = sched_now(r->env.sched);
	} else if (scope_timer_running(&r->trouble.timer) ||
		   route_checks_history(r)) {
		return; /* the next try is planned, or under way */
	}
	back_off(r, &hinted);
}

void route_scan_trouble(struct route *r, const struct kv_err *err)
{
	if (err->status == KV_BROKEN && r->p.follow &&
	    !kv_err_has(err, KV_TAG_DOCUMENT)) {
		/* The same page would fail in the same way again. */
		route_restart_later(
		    r, err,
		    "a store's response was not understood during a reconcile");
		return;
	}
	route_trouble(r, err);
}

void route_end_work(struct route *r, const struct kv_err *err)
{
	r->work = err->status == KV_OK ? WORK_DONE : WORK_FAILED;
	journal_sync(r->env.journal);
	route_wake(r);
	if (err->status != KV_OK) {
		route_trouble(r, err);
	}
}

void route_check_history(struct route *r)
{
	if (!r->u.trouble) {
		r->u.trouble = true;
		r->trouble.since_ms = sched_now(r->env.sched);
		history_check_start(&r->check, has_gap(r));
	}
}

void route_state_changed(struct route *r, const struct kv_err *err)
{
	if (err->status == KV_OK) {
		if (r->phase == ROUTE_FAILED &&
		    scope_timer_running(&r->trouble.timer)) {
			route_retry_after(r, 0);
		}
	} else if (r->stage == STAGE_PAUSED || r->stage == STAGE_HELD) {
		route_stop(r); /* LOAD then reports the lost state */
	} else if (r->stage != STAGE_IDLE) { /* not at a standby */
		route_trouble(r, err);
	}
}

void route_progress(struct route *r)
{
	incidents_update(&r->incidents, lag_ms(&r->lag));
	if (!r->u.trouble && !incidents_in_outage(&r->incidents)) {
		backoff_reset(&r->trouble.backoff);
		kv_err_clear(&r->trouble.logged);
	}
	live_save_soon(&r->live);
	route_wake(r);
}

/* ---- starting over ---- */

void route_stop(struct route *r)
{
	if (!r->run.canceled) {
		lag_stop(&r->lag);
		scope_cancel(&r->run);
	}
}

static void end_drain(void *ctx)
{
	route_stop(ctx);
}

void route_drain(struct route *r, uint64_t ms)
{
	bool is_stuck = r->u.trouble && !drains_despite(r, &r->trouble.error);

	if (ms == 0 || !upkeep_follows(&r->u) || is_stuck) {
		route_stop(r);
		return;
	}
	r->u.draining = true;
	follow_pause(&r->follow);
	scope_timer_start(&r->run, &r->restart.drain_timer, ms, end_drain, r);
	route_wake(r);
}

static bool may_restart(const struct route *r)
{
	return !r->run.canceled && !r->life.canceled && r->stage != STAGE_DONE;
}

void route_restart(struct route *r, const char *why)
{
	if (may_restart(r)) {
		LOG_INFO("starting over", LOG_S("route", r->p.conf->name),
			 LOG_S("why", why == NULL ? "requested" : why));
		r->restart.reconciles = true;
		r->restart.why = why;
		route_stop(r);
	}
}

static void restart_with_backoff(struct route *r, struct backoff *backoff,
				 const struct kv_err *err, const char *why)
{
	uint64_t delay = backoff_next(backoff, sched_random(r->env.sched));
	bool fatal = kv_status_class(err->status) == KV_CLASS_FATAL;

	if (may_restart(r)) {
		note_trouble(r, err);
		r->trouble.error = *err;
		route_set_phase(r, fatal ? ROUTE_FAILED : ROUTE_BACKOFF);
		route_restart(r, why);
		r->restart.delay_ms =
		    fatal ? failed_delay(r, err, delay) : delay;
	}
}

void route_restart_later(struct route *r, const struct kv_err *err,
			 const char *why)
{
	restart_with_backoff(r, &r->trouble.backoff, err, why);
}

/* The time counts from the end of the reconcile, however long that took. */
static bool is_lost_again(const struct route *r)
{
	const struct route_trouble *t = &r->trouble;

	if (t->history_lost) {
		return true;
	}
	return t->recovered_ms != 0 &&
	       sched_now(r->env.sched) - t->recovered_ms < ROUTE_LOST_AGAIN_MS;
}

void route_restart_after_loss(struct route *r, const struct kv_err *err)
{
	static const char why[] =
	    "the source no longer has the history needed to resume";
	bool again = is_lost_again(r);

	r->trouble.history_lost = true;
	if (kv_err_has(err, KV_TAG_WENT_BACK)) {
		r->check.lost_index = r->env.pos.cp.source_index;
	}
	if (again) {
		restart_with_backoff(r, &r->trouble.loss_backoff, err, why);
	} else {
		backoff_reset(&r->trouble.loss_backoff);
		count_error(&r->env.counts, err, sched_wall(r->env.sched));
		route_restart(r, why);
	}
}

/* A FAILED route may wait for days, while its servers work well for others. It
 * reads the changes again from its checkpoint. */
void route_maybe_drop_changes(struct route *r)
{
	if (r->phase == ROUTE_FAILED && may_restart(r) &&
	    scope_timer_running(&r->trouble.timer)) {
		r->restart.delay_ms = failed_delay(r, &r->trouble.error, 0);
		route_stop(r);
	}
}

/* Starting over costs a reconcile its progress. That is not worth it for a
 * short outage of the target, which the other routes cannot write either. */
void route_maybe_make_way(struct route *r)
{
	bool has_failed = r->phase == ROUTE_FAILED;
	bool is_down =
	    r->u.trouble && (has_failed || r->phase == ROUTE_BACKOFF);

	if (!is_down || !shared_is(&r->env) ||
	    !admission_blocks_others(&r->env)) {
		return;
	}
	if (has_failed) {
		r->restart.delay_ms = failed_delay(r, &r->trouble.error, 0);
		route_stop(r);
	} else if (!kv_err_has(&r->trouble.error, KV_TAG_TARGET) ||
		   is_out_of_patience(r)) {
		route_stop(r);
	}
}

/* Until it restarts, the other route would take what the store has lost for
 * changes. One that has yet to read the state finds the news there. */
void route_restart_reverse(struct route *r)
{
	struct route *reverse = route_reverse(r);

	if (reverse == NULL || reverse->stage < STAGE_LOAD ||
	    (reverse->stage == STAGE_LOAD && reverse->work != WORK_DONE)) {
		return;
	}
	/* Its last commits may still save what it knew before. */
	history_note(&reverse->env, r->env.history.target,
		     r->env.history.source);
	route_restart(reverse, "the other direction found that a store was "
			       "replaced or rolled back");
}

void route_hold(struct route *r, enum wait_reason why, const char *reason)
{
	if (r->life.canceled) {
		route_stop(r); /* later changes must not be written */
		return;
	}
	if (r->restart.after == STAGE_DONE || r->stage == STAGE_DONE) {
		return;
	}
	held_set(&r->held, why, reason);
	if (!r->p.follow) {
		route_done(r, KV_OK);
		return;
	}
	r->restart.after = STAGE_HELD;
	r->restart.reconciles = true;
	r->restart.why = "the route was held, and is checked again";
	route_set_phase(r, ROUTE_HELD);
	route_stop(r);
}

void route_done(struct route *r, int status)
{
	struct route_status st;

	if (r->restart.after == STAGE_DONE || r->stage == STAGE_DONE) {
		return;
	}
	route_status(r, &st);
	if (status == KV_OK && st.made_persistent > 0) {
		LOG_OUTCOME("leased keys are copied as persistent keys",
			    LOG_S("route", r->p.conf->name),
			    LOG_U("keys", st.made_persistent),
			    LOG_S("reason", st.made_persistent_text));
	}
	r->restart.exit_status = status;
	r->restart.after = STAGE_DONE;
	route_stop(r);
}
