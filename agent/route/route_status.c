/* route_status.c: what a route shows of itself. */
#include <stdio.h>

#include "agent/route/route_int.h"
#include "agent/write/replaced/replaced.h"
#include "agent/write/reverse.h"
#include "store/base/log.h"

const char *route_phase_name(enum route_phase phase)
{
	static const char *const names[] = {
#define X(name) #name,
	    ROUTE_PHASE_MAP(X)
#undef X
	};

	PRE((size_t)phase < KV_COUNT(names));
	return names[phase];
}

/* May the phase `to` follow `from`? */
static bool move_allowed(enum route_phase from, enum route_phase to)
{
#define BIT(p) (1U << ROUTE_##p)
	static const unsigned ends = BIT(BACKOFF) | BIT(FAILED) | BIT(HELD) |
				     BIT(DRAINING) | BIT(CLOSED) | BIT(DONE) |
				     BIT(LOADING) | BIT(PAUSED);
	static const unsigned next[] = {
	    [ROUTE_INIT] = BIT(LOADING) | BIT(PAUSED) | BIT(DRAINING) |
			   BIT(CLOSED) | BIT(DONE),
	    [ROUTE_LOADING] = BIT(PROBING) | ends,
	    [ROUTE_PROBING] = BIT(RECONCILING) | BIT(FOLLOWING) | ends,
	    [ROUTE_RECONCILING] = BIT(FOLLOWING) | BIT(PROBING) | ends,
	    [ROUTE_FOLLOWING] = BIT(RECONCILING) | BIT(PROBING) | ends,
	    [ROUTE_BACKOFF] =
		BIT(PROBING) | BIT(RECONCILING) | BIT(FOLLOWING) | ends,
	    [ROUTE_HELD] =
		BIT(PROBING) | BIT(RECONCILING) | BIT(FOLLOWING) | ends,
	    [ROUTE_FAILED] =
		BIT(PROBING) | BIT(RECONCILING) | BIT(FOLLOWING) | ends,
	    [ROUTE_PAUSED] = BIT(PROBING) | ends,
	    [ROUTE_CUT] = 0,
	    [ROUTE_STANDBY] = 0,
	    [ROUTE_DRAINING] = BIT(CLOSED),
	    [ROUTE_CLOSED] = 0,
	    [ROUTE_DONE] = BIT(DRAINING) | BIT(CLOSED)};
#undef BIT

	return (next[from] & (1U << to)) != 0;
}

void route_set_phase(struct route *r, enum route_phase phase)
{
	if (r->phase == phase || r->life.canceled) {
		return;
	}
	PRE(move_allowed(r->phase, phase));
	LOG_DEBUG("phase", LOG_S("route", r->p.conf->name),
		  LOG_S("from", route_phase_name(r->phase)),
		  LOG_S("to", route_phase_name(phase)));
	r->phase = phase;
	r->shown.phase_since_ms =
	    (phase == ROUTE_BACKOFF || phase == ROUTE_FAILED) &&
		    incidents_in_outage(&r->incidents)
		? r->incidents.outage.since_ms
		: sched_wall(r->env.sched);
	live_save_soon(&r->live);
	route_let_later_ones_copy(r);
	if (r->p.changed != NULL) {
		r->p.changed(r, r->p.ctx);
	}
}

bool route_pause_is_over(const struct state_orders *o, uint64_t wall_ms)
{
	return o->paused_ms == 0 ||
	       (o->until_ms != 0 && wall_ms >= o->until_ms);
}

bool route_is_paused(const struct route *r)
{
	return !route_pause_is_over(&r->u.orders, sched_wall(r->env.sched));
}

void route_orders_status(const struct state_orders *o, uint64_t wall_ms,
			 struct route_status *out)
{
	out->paused = !route_pause_is_over(o, wall_ms);
	if (out->paused) {
		out->paused_since_ms = o->paused_ms;
		out->paused_until_ms = o->until_ms;
	}
	if (o->reconcile_ms != 0) {
		out->command = "reconcile";
		out->command_since_ms = o->reconcile_ms;
	} else if (o->release_ms != 0) {
		out->command = "release";
		out->command_since_ms = o->release_ms;
	} else if (o->verify_ms != 0) {
		out->command = "verify";
		out->command_since_ms = o->verify_ms;
	}
}

/* Writes what the route waits for into the text of `err`, if it waits for
 * anything. */
static void say_what_it_waits_for(const struct route *r, struct kv_err *err)
{
	if (r->stage == STAGE_WAIT && r->restart.awaited[0] != '\0') {
		err->tags = 0;
		(void)snprintf(
		    err->text, sizeof err->text,
		    "waiting for route %s, the other direction of the pair",
		    r->restart.awaited);
		return;
	}
	if (!r->u.trouble && reverse_waits_for_paused(&r->env)) {
		err->tags = 0;
		(void)snprintf(err->text, sizeof err->text,
			       "waiting for route %s, the other direction of "
			       "the pair, which is paused: the outcome of its "
			       "last writes is checked when it is resumed",
			       r->env.pair.reverse->conf->name);
		return;
	}
	if (r->trouble.error.status == KV_OK && r->incidents.refused > 0 &&
	    incidents_in_outage(&r->incidents)) {
		err->tags = r->incidents.outage.error.tags;
		(void)snprintf(err->text, sizeof err->text, "%s",
			       r->incidents.outage.error.text);
		return;
	}
	if (r->stage != STAGE_TURN) {
		return;
	}
	err->tags = 0;
	if (r->turn.at == TURN_NONE) {
		(void)snprintf(err->text, sizeof err->text,
			       "waiting for the first copy of an earlier route "
			       "to the same target");
		return;
	}
	(void)snprintf(
	    err->text, sizeof err->text,
	    "waiting until other routes are reconciled: at most %u at a time",
	    r->p.turns->max);
}

static void add_commands(const struct route *r, struct route_status *out)
{
	const struct route_steer *s = &r->steer;

	route_orders_status(&r->u.orders, sched_wall(r->env.sched), out);
	out->paused_with_open_write = route_is_paused(r) && s->has_open_write;
	if (s->now != NULL && s->now->order == ROUTE_ORDER_PAUSE &&
	    !scope_job_is_pending(&s->job)) {
		out->command = "pause"; /* what is under way is finished */
		out->command_since_ms = s->wall_ms;
	}
	if (r->env.pos.cp.doubt.hold != 0) {
		out->hold = r->env.pos.cp.doubt.hold;
	} else if (r->env.pos.cp.complete && r->env.lists.held > 0) {
		out->hold = r->env.lists.hold;
	}
}

void route_counts(const struct route *r, struct route_counts *out)
{
	*out = r->env.counts;
	out->throttled_ms =
	    budget_waited_ms(&r->env.pace.throttled, sched_now(r->env.sched));
}

/* While the source is quiet, no change waits for a dead target. But nothing
 * shows that it still has its keys, so its outage counts as lag. */
static uint64_t reported_lag_ms(const struct route *r)
{
	const struct incidents *c = &r->incidents;
	uint64_t lag = lag_ms(&r->lag);

	if (r->env.follows && incidents_in_outage(c) &&
	    kv_err_has(&c->outage.error, KV_TAG_TARGET)) {
		return KV_MAX(lag, sched_now(r->env.sched) - c->began_ms);
	}
	return lag;
}

bool route_looks_for_hidden(const struct route *r)
{
	bool checks_copies = r->p.follow && !vanished_has_checked(&r->vanished);

	return !hidden_has_looked(&r->hidden) || !room_has_tried(&r->room) ||
	       checks_copies;
}

void route_status(const struct route *r, struct route_status *out)
{
	memset(out, 0, sizeof *out);
	out->name = r->p.conf->name;
	out->phase = r->phase;
	out->phase_since_ms = r->shown.phase_since_ms;
	out->saved = r->env.pos.saved;
	out->applied = KV_MAX(r->env.pos.cp.index, out->saved);
	out->seen = KV_MAX(r->follow.position, out->applied);
	out->counters = r->env.pos.cp.counters;
	out->seeded = r->env.pos.cp.complete;
	out->keys = r->env.lists.keys;
	out->quarantine =
	    r->env.lists.quarantine + r->env.lists.classes[STATE_CLASS_PARENT];
	memcpy(out->classes, r->env.lists.classes, sizeof out->classes);
	out->foreign = r->env.lists.foreign;
	out->held_keys = r->env.lists.held;
	out->left_out = r->left_out.found.names;
	memcpy(out->left_out_text, r->left_out.found.text,
	       sizeof out->left_out_text);
	/* A route that follows deletes them when they end at the source. */
	if (!r->p.follow && !r->p.dry_run && r->seed.made_persistent.n > 0) {
		out->made_persistent = r->seed.made_persistent.n;
		made_persistent_text(&r->seed.made_persistent, r->p.conf,
				     out->made_persistent_text,
				     sizeof out->made_persistent_text);
	}
	out->skipped = r->seed.skipped + r->env.leases.left_out;
	out->checks_listed = r->scan.has_emptied_lists;
	out->forecast = r->seed.forecast;
	out->unlisted = filter_log_unlisted(&r->seed.filters, &r->env);
	out->space = r->space.text[0] != '\0' ? r->space.text : NULL;
	out->is_space_low = r->space.is_low;
	out->looks_for_hidden =
	    route_looks_for_hidden(r) || verifier_is_called(&r->verify);
	out->past = store_past(r->env.source);
	out->restored = restore_result(&r->files.restore);
	out->dropped = r->env.pos.cp.dropped;
	out->is_session_overfull = session_is_overfull(&r->env.session);
	out->replaced = r->env.pos.cp.replaced;
	out->doubt = r->env.pos.cp.doubt;
	out->forgotten = replaced_forgotten(&r->env);
	out->doubts_first_copy = doubt_is_of_first_copy(&r->env.pos.cp);
	out->changed_variables = r->scan.changed_variables;
	out->extra = r->seed.extra;
	out->saved_values = r->env.counts.saved_values;
	out->not_saved = r->env.counts.not_saved;
	if (r->p.dry_run && conf_keep_ms(r->p.conf) != 0) {
		out->would_save = r->scan.rescues;
	}
	out->left_alone = r->env.lists.left;
	out->conflicts_open = r->env.lists.yielded;
	out->overridden = r->env.lists.overridden;
	out->leased = r->live.details.leased;
	out->intents = r->live.details.intents;
	out->copied = copy_result(&r->copy);
	if (r->stage >= STAGE_PREPARE && r->stage <= STAGE_COUNTERS &&
	    r->restart.reconciles) {
		out->progress = copy_progress(&r->copy, r->stage >= STAGE_SEED);
	}
	verifier_status(&r->verify, &out->verify);
	out->counters_behind = r->counters.summary;
	out->n_counters_behind = r->counters.behind.list.n;
	out->reconciled_ms = r->reconciled_ms;
	out->scanned = r->seed.scanned;
	out->written = r->env.counts.written;
	out->written_bytes = r->env.counts.written_bytes;
	out->source_index = KV_MAX(r->lag.source_index, out->seen);
	out->lag_ms = reported_lag_ms(r);
	out->source_is_empty =
	    r->held.source_empty && !r->seed.emptiness.has_parent;
	out->judges_deletes = held_is_judging(&r->held);
	out->held_for = r->held.why;
	if (r->env.lists.held > 0) {
		out->hold_began_ms = r->env.pos.cp.hold.began_ms;
		out->hold_saved = r->env.pos.cp.hold.saved;
	}
	out->unowned = r->scan.unowned[0] != '\0' ? r->scan.unowned : NULL;
	out->held = r->held.why != WAIT_NONE ? r->held.reason : NULL;
	add_commands(r, out);
	out->error = r->trouble.error;
	say_what_it_waits_for(r, &out->error);
	out->exit_status = r->restart.exit_status;
	out->end_index = r->scan.end_index;
	out->refused = incidents_refused(&r->incidents);
	out->outage = r->incidents.outage;
	out->awaits_turn = r->stage == STAGE_TURN;
	memcpy(out->sameness, r->sameness, sizeof out->sameness);
	out->is_target_doubted = reverse_doubts_target(&r->env);
	out->is_one_tree = ends_verdict(r->env.marks) == TREES_ONE;
	out->lost_ms = r->incidents.lost_ms;
	out->deletes =
	    r->p.follow ? r->incidents.deletes : r->env.counts.latest_deletes;
	out->doubted = r->env.counts.latest_doubted;
	out->health.level = r->shown.level;
	out->health.since_ms = r->shown.level_since_ms;
	out->health = route_health(out, sched_wall(r->env.sched));
}

/* A single pass that has reached its end stays DONE in the state file. */
static enum route_phase phase_to_save(const struct route *r,
				      const struct route_status *st)
{
	bool is_sync = r->p.conf->is_once || r->p.conf->is_file_pass;

	if (r->stage != STAGE_DONE) {
		return st->phase;
	}
	if (is_sync && st->exit_status == KV_OK && st->held == NULL) {
		return ROUTE_DONE;
	}
	return ROUTE_CLOSED;
}

void route_save_status(struct route *r)
{
	struct state_live l = {.applied = r->env.pos.cp.index,
			       .wall_ms = sched_wall(r->env.sched)};
	struct route_status st;

	route_status(r, &st);
	r->shown.level = st.health.level;
	r->shown.level_since_ms = st.health.since_ms;
	(void)snprintf(l.phase, sizeof l.phase, "%s",
		       route_phase_name(phase_to_save(r, &st)));
	(void)snprintf(l.held, sizeof l.held, "%s",
		       st.held == NULL ? "" : st.held);
	memcpy(l.error, st.error.text, sizeof l.error);
	l.error_side = st.error.tags & STATE_SIDES;
	l.seen = KV_MAX(r->follow.position, l.applied);
	l.lag_ms = st.lag_ms;
	l.left_out = r->left_out.found.names;
	memcpy(l.left_out_text, r->left_out.found.text, sizeof l.left_out_text);
	live_save(&r->live, &l);
}
