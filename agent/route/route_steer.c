/* route_steer.c: the commands that a person gives a running route.
 *
 *   PAUSE      finishes what is under way, then LOAD and PAUSED
 *   RESUME     LOAD: continues at its checkpoint, as after a start
 *   RECONCILE  LOAD: reconcile_reason() finds the command
 *   RELEASE    upkeep/held.c applies the released deletes; a route that was in
 *              doubt goes to LOAD
 *   VERIFY     upkeep/compare/verifier.c begins a round when the route follows
 *   CANCEL     takes RECONCILE, RELEASE or VERIFY back
 *
 * Commands wait in a queue, and each is saved in the state before it takes
 * effect. After a restart, LOAD reads it, and the route does the same. No other
 * code saves a pause, so a saved pause is always one that a person asked for.
 */
#include <stdio.h>

#include "agent/context/position.h"
#include "agent/context/text/topic.h"
#include "agent/route/route_int.h"
#include "agent/write/apply/unchecked.h"
#include "agent/write/reverse.h"
#include "conf/suggest.h"
#include "state/commit.h"
#include "store/base/log.h"
#include "store/base/text/shell_word.h"

/* How long a pause lets the changes that were read go to the target. After that
 * it only waits for the writes that were sent. */
#define FINISH_MS 5000
/* A command is answered within this time, before `ctl` gives up by default. */
#define ANSWER_MS 25000
#define ANSWER_POLL_MS 100
/* The wall clock may be set meanwhile: it is looked at so often. */
#define UNTIL_MS 30000

/* ---- saving an order ---- */

/* The serial of a person's command is its time, unless the last one's is as
 * high. So the clocks only decide between commands that did not know of each
 * other. Add 2, because serial + 1 is reserved for the automatic resume. */
static uint64_t next_serial(const struct state_orders *o, uint64_t wall_ms)
{
	return KV_MAX(wall_ms, o->serial + 2);
}

static int change_orders(const struct route_command *c, uint64_t wall_ms,
			 struct state_orders *o, struct kv_err *err)
{
	switch (c->order) {
	case ROUTE_ORDER_PAUSE:
		if (c->until_ms != 0 && c->until_ms <= wall_ms) {
			return kv_fail(err, KV_BAD_ARGUMENT,
				       "the end of the pause is in the past");
		}
		o->serial = next_serial(o, wall_ms);
		o->paused_ms =
		    route_pause_is_over(o, wall_ms) ? wall_ms : o->paused_ms;
		o->until_ms = c->until_ms;
		break;
	case ROUTE_ORDER_RESUME:
		/* The end of a pause must not end a longer one. */
		if (c->until_ms == 0 || c->until_ms == o->until_ms) {
			o->serial = c->until_ms == 0 ? next_serial(o, wall_ms)
						     : o->serial + 1;
			o->paused_ms = 0;
			o->until_ms = 0;
		}
		break;
	case ROUTE_ORDER_RECONCILE:
		o->reconcile_ms =
		    o->reconcile_ms == 0 ? wall_ms : o->reconcile_ms;
		break;
	case ROUTE_ORDER_VERIFY:
		o->verify_ms = o->verify_ms == 0 ? wall_ms : o->verify_ms;
		break;
	case ROUTE_ORDER_CANCEL:
		if (o->release_ms != 0) {
			return kv_fail(err, KV_REFUSED,
				       "the release is not canceled: the route "
				       "has not read its state yet; pause it, "
				       "or try again later");
		}
		o->reconcile_ms = 0;
		o->verify_ms = 0;
		break;
	case ROUTE_ORDER_RELEASE:
	default:
		return kv_fail(
		    err, KV_REFUSED,
		    "nothing is released: the route has not read its state "
		    "yet; check its status, and try again");
	}
	return KV_OK;
}

int route_save_order(struct state *st, const char *name,
		     const struct route_command *c, uint64_t wall_ms,
		     struct state_orders *o, struct kv_err *err)
{
	int rv = state_orders_load(st, name, o, err);

	if (rv == KV_OK) {
		rv = change_orders(c, wall_ms, o, err);
	}
	return rv == KV_OK ? state_orders_save(st, name, o, err) : rv;
}

/* Releases the route's doubt if it has one, and otherwise its held deletes. */
static int save_release(struct state *st, const char *name,
			struct route_steer *s)
{
	struct state_checkpoint cp;
	struct state_commit c = {.route = s->route, .checkpoint = &cp};
	int rv = state_checkpoint_load(st, s->route, &cp, &s->err);

	if (rv != KV_OK) {
		return rv;
	}
	if (cp.doubt.hold == 0) {
		return state_held_release(st, s->route, name, s->now->hold,
					  s->wall_ms, &s->next, &s->err);
	}
	if (cp.doubt.hold != s->now->hold) {
		return kv_fail(&s->err, KV_REFUSED,
			       "nothing is released: the route is held under "
			       "another ID; review its status, and release it "
			       "with the ID that is shown there");
	}
	if (s->now->source != NULL) {
		doubt_note_source(&cp.doubt, s->now->source);
	}
	doubt_release(&cp.doubt);
	s->ends_doubt = true;
	rv = state_orders_load(st, name, &s->next, &s->err);
	return rv == KV_OK ? state_commit(st, &c, &s->err) : rv;
}

static void save_work(void *ctx)
{
	struct route *r = ctx;
	struct route_steer *s = &r->steer;
	const struct route_command *c = s->now;
	struct state *st = r->env.state;
	const char *name = r->p.conf->name;

	if (s->err.status != KV_OK) {
		return; /* refused */
	}
	if (c->order == ROUTE_ORDER_RELEASE && s->route != 0) {
		s->err.status = save_release(st, name, s);
		return;
	}
	if (c->order == ROUTE_ORDER_CANCEL && s->route != 0) {
		s->err.status =
		    state_held_keep(st, s->route, name, &s->next, &s->err);
	}
	if (s->err.status == KV_OK) {
		s->err.status = route_save_order(st, name, c, s->wall_ms,
						 &s->next, &s->err);
	}
}

/* ---- commands, one after the other ---- */

/* A route in doubt begins nothing. */
static bool has_begun_reconcile(const struct route *r)
{
	return r->u.orders.reconcile_ms != 0 && r->env.route != 0 &&
	       !r->env.pos.cp.complete && !wait_is_doubt(r->held.why);
}

/* Does the order make no sense now? Then err says why, and what to do. */
static void maybe_refuse(const struct route *r, const struct route_command *c,
			 struct kv_err *err)
{
	if (c->order == ROUTE_ORDER_RELEASE && r->held.why == WAIT_CONFLICT &&
	    r->env.lists.held == 0) {
		(void)kv_fail(
		    err, KV_REFUSED,
		    "nothing is released: no deletes are held, a conflict has "
		    "stopped the route (conflict: stop); make the key equal on "
		    "both sides, or change the `conflict` setting, then "
		    "request a reconcile, which overwrites differing keys at "
		    "the target as that setting allows");
	} else if (c->order == ROUTE_ORDER_CANCEL && has_begun_reconcile(r)) {
		(void)kv_fail(
		    err, KV_REFUSED,
		    "the reconcile has started and cannot be canceled: the "
		    "route follows the source only after it has finished; "
		    "pause the route to stop its writes");
	}
}

static void save_done(void *ctx);

static void start_next(struct route *r)
{
	struct route_steer *s = &r->steer;
	struct list *first = list_first(&s->commands);

	if (s->now != NULL || first == NULL || r->life.canceled) {
		return;
	}
	s->now = kv_container_of(first, struct route_command, link);
	s->wall_ms = sched_wall(r->env.sched);
	s->ends_doubt = false;
	kv_err_clear(&s->err);
	maybe_refuse(r, s->now, &s->err);
	s->route = r->env.route;
	scope_submit(&r->life, &s->job, r->env.worker, save_work, save_done, r);
}

/* Answers the command that is at work, and begins the next one. */
static void answer(struct route *r, const struct kv_err *err)
{
	struct route_command *c = r->steer.now;

	if (c == NULL) {
		return;
	}
	scope_timer_stop(&r->steer.answer_timer);
	r->steer.now = NULL;
	list_remove(&c->link);
	c->err = *err;
	c->done(c);
	start_next(r);
}

static void answer_ok(struct route *r)
{
	static const struct kv_err none;

	answer(r, &none);
}

void route_command(struct route *r, struct route_command *c)
{
	PRE(!r->life.canceled && r->env.state != NULL);
	list_init(&c->link);
	list_push_back(&r->steer.commands, &c->link);
	start_next(r);
}

/* Would the next leader know of the command that was saved? */
static bool is_in_journal(struct route *r)
{
	if (r->env.journal == NULL) {
		return true;
	}
	return !route_awaits_journal(r) && journal_has_state(r->env.journal);
}

static void answer_fire(void *ctx)
{
	route_maybe_answer(ctx, false);
}

static bool has_lost_answer(const struct route *r)
{
	return r->env.counts.done.unknown > 0 || !r->steer.no_intents;
}

bool route_write_may_land(const struct route *r)
{
	return has_lost_answer(r) &&
	       sched_now(r->env.sched) < r->env.open.lands_until_ms;
}

void route_fail_unshared_pause(const char *name, const char *why,
			       struct kv_err *err)
{
	(void)kv_fail(err, KV_TIMED_OUT,
		      "route %s is paused at this agent, but another agent "
		      "could still write: pause it at each of the others too, "
		      "or stop those agents; the pause goes into the journal "
		      "as soon as it can: %.300s",
		      name, why);
}

static void fail_unshared(const struct route *r, struct kv_err *err)
{
	const struct kv_err *why = journal_error(r->env.journal);

	if (r->steer.now->order == ROUTE_ORDER_PAUSE) {
		route_fail_unshared_pause(
		    r->p.conf->name,
		    why != NULL ? why->text : "the target does not answer",
		    err);
		return;
	}
	(void)kv_fail(err, KV_TIMED_OUT,
		      "route %s: the command is not in the journal at the "
		      "target, so the next leader may not know of it; repeat "
		      "it when the target is reachable",
		      r->p.conf->name);
}

/* A pause does not wait for a journal that fails, nor for a command before it.
 */
static bool is_urgent(struct route *r)
{
	struct list *commands = &r->steer.commands;

	if (journal_error(r->env.journal) == NULL) {
		return false;
	}
	for (struct list *l = commands->next; l != commands; l = l->next) {
		if (kv_container_of(l, struct route_command, link)->order ==
		    ROUTE_ORDER_PAUSE) {
			return true;
		}
	}
	return false;
}

/* Has LOAD yet to show whether the pause leaves a write open? */
static bool is_loading_open_writes(const struct route *r)
{
	return has_lost_answer(r) && route_is_paused(r) &&
	       IN(STAGE_WAIT, r->stage, STAGE_LOAD);
}

/* A pause is answered when the target can no longer change. */
void route_maybe_answer(struct route *r, bool last)
{
	struct route_steer *s = &r->steer;
	uint64_t now = sched_now(r->env.sched);
	bool rests = last || (!r->run.canceled && !r->u.draining);
	/* The route that a reload replaces by this one may still write. */
	bool started = r->stage != STAGE_IDLE;
	bool is_overdue = last || now >= s->answer_ms;
	bool shared, no_write_may_land, has_effect;
	struct kv_err err = {0};

	if (s->now == NULL || scope_job_is_pending(&s->job)) {
		return;
	}
	shared = is_in_journal(r);
	no_write_may_land = !route_write_may_land(r) &&
			    (is_overdue || !is_loading_open_writes(r));
	has_effect = s->now->order != ROUTE_ORDER_PAUSE ||
		     (rests && started && no_write_may_land);
	if (shared && has_effect) {
		answer_ok(r);
	} else if (!shared && (is_overdue || (rests && is_urgent(r)))) {
		fail_unshared(r, &err);
		answer(r, &err);
	} else if (shared && (is_overdue || (rests && !route_is_paused(r)))) {
		(void)kv_fail(&err, KV_TIMED_OUT,
			      "route %s: the pause is saved, but an earlier "
			      "write has not been answered and may still "
			      "change the target; repeat the command to wait "
			      "for it",
			      r->p.conf->name);
		answer(r, &err);
	} else {
		scope_timer_start(&r->life, &s->answer_timer, ANSWER_POLL_MS,
				  answer_fire, r);
	}
}

void route_drop_commands(struct route *r)
{
	struct list *l;

	route_maybe_answer(r, true);
	while ((l = list_pop_front(&r->steer.commands)) != NULL) {
		struct route_command *c =
		    kv_container_of(l, struct route_command, link);

		(void)kv_fail(&c->err, KV_CANCELED, "the route is closed");
		c->done(c);
	}
}

/* ---- a pause ---- */

static void until_fire(void *ctx);

/* Starts the timer that ends the pause, if it has an end. */
static void await_end(struct route *r)
{
	uint64_t now = sched_wall(r->env.sched);
	uint64_t until = r->u.orders.until_ms;

	scope_timer_stop(&r->steer.until_timer);
	if (r->u.orders.paused_ms != 0 && until != 0) {
		scope_timer_start(&r->life, &r->steer.until_timer,
				  until > now ? KV_MIN(until - now, UNTIL_MS)
					      : 0,
				  until_fire, r);
	}
}

static void end_done(struct route_command *c)
{
	struct route *r = kv_container_of(c, struct route, steer.end);

	if (c->err.status != KV_OK) {
		/* The state cannot be written. */
		scope_timer_start(&r->life, &r->steer.until_timer, UNTIL_MS,
				  until_fire, r);
	}
}

static void until_fire(void *ctx)
{
	struct route *r = ctx;
	struct route_command *end = &r->steer.end;

	if (route_is_paused(r)) {
		await_end(r);
	} else if (list_empty(&end->link)) {
		end->order = ROUTE_ORDER_RESUME;
		end->until_ms = r->u.orders.until_ms;
		end->done = end_done;
		route_command(r, end);
	}
}

/* A one-shot cannot wait for the end of the pause. */
static void end_one_shot(struct route *r)
{
	char text[KV_ERR_TEXT_MAX];

	(void)snprintf(
	    text, sizeof text,
	    "the route is paused, and writes nothing until it is resumed: "
	    "start it with %s, then run kvmirror ctl resume %s%s",
	    conf_is_from_file(r->env.conf) ? "kvmirror run"
					   : "run or sync --follow",
	    ROUTE_WORD(r->env.conf->name), suggest_options());
	held_set(&r->held, WAIT_PAUSED, text);
	route_done(r, KV_OK);
}

void route_begin_paused(struct route *r)
{
	if (!r->p.follow) {
		end_one_shot(r);
		return;
	}
	LOG_INFO("paused", LOG_S("route", r->p.conf->name),
		 LOG_U("index", r->env.pos.cp.index));
	topic_say("%s: paused.", r->p.conf->name);
	route_end_turn(r);
	kv_err_clear(&r->trouble.error);
	reverse_rests(&r->env, r->load.intents, r->load.n);
	r->trouble.gap = GAP_OF_PAUSE;
}

static bool has_open_writes(const struct route_load *l)
{
	for (size_t i = 0; i < l->n; i++) {
		if (!unchecked_is_unsent(&l->intents[i])) {
			return true;
		}
	}
	return false;
}

void route_steer_loaded(struct route *r)
{
	if (!r->p.dry_run) {
		r->u.orders = r->load.orders;
		r->steer.no_intents =
		    r->steer.no_intents || !has_open_writes(&r->load);
		r->steer.has_open_write =
		    has_lost_answer(r) && has_open_writes(&r->load);
		await_end(r); /* also of a pause that ended while nobody ran */
	} else if (r->p.conf->is_file_pass) {
		r->u.orders.paused_ms = r->load.orders.paused_ms;
		r->u.orders.until_ms = r->load.orders.until_ms;
	}
}

/* ---- a command is saved ---- */

/* What the watch has read goes to the target first, so that no write is left
 * without an answer. */
static void pause_route(struct route *r)
{
	if (r->stage > STAGE_PAUSED && r->stage != STAGE_DONE) {
		LOG_INFO("pausing", LOG_S("route", r->p.conf->name));
		r->env.open.awaits_answers = true;
		route_drain(r, FINISH_MS);
	}
}

static void resume_route(struct route *r)
{
	r->env.open.awaits_answers =
	    r->env.open.awaits_answers && route_is_paused(r);
	if (r->stage == STAGE_PAUSED && !route_is_paused(r)) {
		LOG_INFO("resumed", LOG_S("route", r->p.conf->name));
		topic_say("%s: resumed.", r->p.conf->name);
		r->work = WORK_DONE;
	}
}

/* A reconcile that is under way or still to come carries out the command, and
 * the step function stops a route that follows. */
static void reconcile_route(struct route *r)
{
	if (route_is_paused(r)) {
		return;
	}
	if (r->stage == STAGE_HELD ||
	    (r->stage == STAGE_RECOVER && !r->restart.reconciles)) {
		route_stop(r);
	} else if (r->stage >= STAGE_RECOVER &&
		   r->env.pos.cp.is_settings_pass) {
		route_restart(r, NULL); /* this one would not repair drift */
	}
}

/* LOAD finds the release of a doubt. */
static void release_route(struct route *r)
{
	if (!r->steer.ends_doubt) {
		held_judge_again(&r->held);
		return;
	}
	LOG_INFO("released", LOG_S("route", r->p.conf->name));
	topic_say("%s: released.", r->p.conf->name);
	position_edit_doubt(&r->env)->hold = 0;
	held_end(&r->held);
	if (r->restart.after == STAGE_HELD) {
		r->restart.after = STAGE_WAIT;
	}
	route_stop(r);
}

static void obey(struct route *r, enum route_order order)
{
	await_end(r);
	switch (order) {
	case ROUTE_ORDER_PAUSE:
		pause_route(r);
		break;
	case ROUTE_ORDER_RESUME:
		resume_route(r);
		break;
	case ROUTE_ORDER_RECONCILE:
		reconcile_route(r);
		break;
	case ROUTE_ORDER_CANCEL:
		if (r->stage == STAGE_TURN) {
			route_stop(r);
		}
		verifier_cancel(&r->verify);
		break;
	case ROUTE_ORDER_VERIFY:
		route_wake(r);
		break;
	case ROUTE_ORDER_RELEASE:
	default:
		release_route(r);
		break;
	}
}

static void save_done(void *ctx)
{
	struct route *r = ctx;
	struct route_steer *s = &r->steer;
	struct kv_err err = s->err;

	if (err.status != KV_OK) {
		answer(r, &err);
		return;
	}
	r->u.orders = s->next;
	s->answer_ms = sched_now(r->env.sched) + ANSWER_MS;
	journal_sync(r->env.journal);
	if (!r->life.canceled) {
		obey(r, s->now->order); /* the step function answers */
	}
}

void route_steer_init(struct route *r)
{
	list_init(&r->steer.commands);
	list_init(&r->steer.end.link);
}
