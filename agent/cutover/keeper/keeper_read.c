/* keeper_read.c: reads the marks of a route's two stores, and asks
 * agent/rules/switch/direction.h what to do about them. */
#include <stdio.h>

#include "agent/cutover/keeper/keeper_int.h"
#include "agent/process/ha/fitness.h"
#include "agent/route/identity/fingerprint.h"
#include "agent/rules/advice/ways_out.h"
#include "agent/survey/roll_call.h"
#include "conf/suggest.h"
#include "store/base/log.h"
#include "store/base/text/shell_word.h"

#define READ_MS 20000
/* Before a failover. A balancer may choose another member each time. */
#define OLD_RETRIES 3
#define TICK_MS 50
/* If we were held up for this long, a failed read may be our own fault. */
#define STALL_MS 1000

/* ---- the stores ---- */

void keeper_close_stores(struct keeper *k)
{
	struct keeper_stores *s = &k->stores;

	PRE(scope_is_empty(&k->scope));
	agent_marks_close(&s->at);
	for (int side = MARK_SOURCE; side <= MARK_TARGET; side++) {
		store_forget(s->named[side]);
		s->named[side] = NULL;
	}
	conf_route_clear(&s->conf);
	kv_free(s->fingerprint);
	s->fingerprint = NULL;
}

static int name_stores(struct keeper *k, const struct agent_route *r)
{
	const struct store_registry *registry = k->agent->p.registry;
	struct keeper_stores *s = &k->stores;
	char *filters = NULL;
	int status;

	conf_route_copy(&r->conf, &s->conf);
	status = store_name(registry, s->conf.source, &s->named[MARK_SOURCE],
			    &k->err);
	if (status == KV_OK) {
		status = store_name(registry, s->conf.target,
				    &s->named[MARK_TARGET], &k->err);
	}
	if (status != KV_OK) {
		return status;
	}
	agent_marks_init(&s->at, k->agent, &s->conf, s->named[MARK_SOURCE],
			 s->named[MARK_TARGET]);
	s->at.marks.lists = &k->excludes.of_round;
	route_fingerprint(&s->conf, s->named[MARK_SOURCE],
			  s->named[MARK_TARGET], &s->fingerprint, &filters);
	kv_free(filters);
	return KV_OK;
}

/* A paused route does not ask its stores who they are. With `ha`, the agent's
 * check of the source does. */
static void learn_from_fitness(struct keeper *k, const struct agent_route *r,
			       enum mark_side source)
{
	struct fitness fitness = agent_fitness(r);
	struct route_status st;

	agent_status(r, &st);
	if (st.paused && fitness.source_identity[0] != '\0') {
		(void)snprintf(k->stores.at.marks.identity[source],
			       STORE_IDENTITY_MAX, "%s",
			       fitness.source_identity);
	}
}

/* The route that runs knows the identities of its stores, and may have a former
 * cut row from the journal. */
static void learn_from_route(struct keeper *k)
{
	bool back = state_cut_runs_back(&k->cut->row);
	const struct agent_route *r =
	    agent_find(k->agent, back ? k->cut->back : k->cut->name);

	if (r != NULL) {
		learn_from_fitness(k, r, back ? MARK_TARGET : MARK_SOURCE);
	}
	for (int side = MARK_SOURCE; r != NULL && side <= MARK_TARGET; side++) {
		const char *identity =
		    r->at.marks.identity[back ? 1 - side : side];

		if (identity[0] != '\0') {
			memcpy(k->stores.at.marks.identity[side], identity,
			       STORE_IDENTITY_MAX);
		}
	}
	if (r != NULL && !back) {
		marks_note_former(&k->stores.at.marks, &r->at.marks.former);
	}
}

int keeper_open_stores(struct keeper *k, const struct agent_route *r)
{
	struct keeper_stores *s = &k->stores;

	if (s->fingerprint == NULL || !conf_route_eq(&s->conf, &r->conf)) {
		int status;

		keeper_close_stores(k);
		status = name_stores(k, r);
		if (status != KV_OK) {
			return status;
		}
	}
	agent_marks_update(&s->at, &s->conf);
	learn_from_route(k);
	return KV_OK;
}

/* ---- READ ---- */

/* Only the needed side is read while writers wait for a switch. */
static bool reads_side(const struct keeper *k, enum mark_side side)
{
	enum keeper_ask_kind request = keeper_request(k);

	return side == k->needed ||
	       (request != PRIMARY_SWITCH && request != PRIMARY_PLEDGE);
}

static void cancel_read(void *read)
{
	mark_read_cancel(read);
}

static void cancel_reads(void *ctx)
{
	struct keeper *k = ctx;

	scope_timer_stop(&k->timer);
	k->patience_ms = 0;
	mark_read_cancel(&k->side[MARK_SOURCE].read);
	mark_read_cancel(&k->side[MARK_TARGET].read);
}

static void tick(void *ctx);

/* Cancels the reads after that time. A failover takes a silent store for dead,
 * so LOOK counts in ticks, which leaves out the time in which this process
 * could not have heard an answer. */
static void set_patience(struct keeper *k, uint64_t ms)
{
	k->patience_ms = ms;
	k->tick_ms = keeper_now(k);
	if (k->roll_call != NULL && ms > TICK_MS) {
		scope_timer_start(&k->scope, &k->timer, TICK_MS, tick, k);
	} else {
		scope_timer_start(&k->scope, &k->timer, ms, cancel_reads, k);
	}
}

static void note_stall(struct keeper *k)
{
	uint64_t now = keeper_now(k);

	k->stalled_ms += now - KV_MIN(now, k->tick_ms + TICK_MS);
	k->tick_ms = now;
}

static void tick(void *ctx)
{
	struct keeper *k = ctx;

	note_stall(k);
	set_patience(k, k->patience_ms - TICK_MS);
}

static void read_side(struct keeper *k, enum mark_side side);

/* True: the old store is read again. */
static bool retry_old_store(struct keeper *k, const struct mark_read *r)
{
	bool is_unreachable = r->err.status == KV_NOT_REACHABLE;
	bool is_silent = is_unreachable || r->err.status == KV_TIMED_OUT;

	if (!is_silent || kv_err_has(&r->err, KV_TAG_CLIENT_REFUSED) ||
	    k->patience_ms == 0 || k->scope.canceled) {
		return false;
	}
	note_stall(k);
	if (k->stalled_ms >= STALL_MS) {
		k->stalled_ms = 0;
	} else if (is_unreachable && k->old_retries > 0) {
		k->old_retries--;
	} else {
		return false;
	}
	(void)scope_end(&k->side[r->side].reading);
	read_side(k, r->side);
	return true;
}

static void read_cb(struct mark_read *r)
{
	struct keeper *k = r->data;

	if (r->err.status == KV_CANCELED) {
		(void)kv_fail(&r->err, KV_TIMED_OUT, "timed out");
	}
	if (r->side != k->needed && k->roll_call != NULL) {
		if (retry_old_store(k, r)) {
			return;
		}
		k->sign_of_life = roll_call_end(k->roll_call);
		k->roll_call = NULL;
	}
	if (scope_end(&k->side[r->side].reading) && r->side == k->needed &&
	    k->patience_ms > 0) {
		note_stall(k);
		set_patience(k, KEEPER_SILENT_MS);
	}
}

static void read_side(struct keeper *k, enum mark_side side)
{
	struct keeper_side *s = &k->side[side];

	s->read = (struct mark_read){
	    .marks = &k->stores.at.marks, .side = side, .data = k};
	if (!reads_side(k, side)) {
		return;
	}
	s->read.cb = read_cb;
	scope_begin(&k->scope, &s->reading, cancel_read, &s->read);
	if (!mark_read_start(&s->read)) {
		read_cb(&s->read);
	}
}

static void start_roll_call(struct keeper *k)
{
	const struct store_registry *registry = k->agent->p.registry;
	struct sched *sched = agent_sched(k->agent);
	const struct uri *old =
	    store_uri(k->stores.named[mark_other(k->needed)]);

	k->old_retries = old->n_endpoints == 1 ? OLD_RETRIES : 0;
	k->roll_call = roll_call_start(registry, sched, old);
}

void keeper_begin_read(struct keeper *k)
{
	if (k->ask != NULL) {
		k->needed = k->ask->side;
	} else {
		k->needed = k->cut->row.back ? MARK_SOURCE : MARK_TARGET;
	}
	if (keeper_request(k) == PRIMARY_LOOK) {
		start_roll_call(k);
	}
	arena_free(&k->excludes.of_round);
	k->stalled_ms = 0;
	set_patience(k, READ_MS);
	read_side(k, MARK_SOURCE);
	read_side(k, MARK_TARGET);
}

void keeper_start_over(struct keeper *k)
{
	PRE(k->ask == NULL);
	k->again = true;
	cancel_reads(k);
	ends_look_cancel(&k->ends);
}

/* ---- what the marks say ---- */

static bool was_read(const struct keeper_side *s)
{
	return s->read.cb != NULL;
}

static void note_forced(struct keeper *k)
{
	const struct keeper_side *target = &k->side[MARK_TARGET];

	if (keeper_request(k) == PRIMARY_SWITCH) {
		k->cut->is_forced = k->ask->mark.is_forced;
	} else if (was_read(target) && target->answers &&
		   target->read.found.mark.there) {
		k->cut->is_forced = target->read.found.mark.is_forced;
	}
}

static void note_running_mark(struct keeper *k)
{
	const struct mark *mark = &k->side[MARK_TARGET].read.found.mark;

	if (mark->there && mark->way == MARK_RUNNING) {
		k->cut->running_generation = mark->generation;
	}
}

/* What shows that the old store is alive although its read has failed, or "".
 */
static const char *why_old_is_alive(const struct keeper *k)
{
	const struct kv_err *err = &k->side[mark_other(k->needed)].read.err;

	if (kv_err_has(err, KV_TAG_CLIENT_REFUSED)) {
		return err->text;
	}
	return err->status == KV_OK ? "" : k->sign_of_life;
}

static void note_answers(struct keeper *k)
{
	/* Both sides, since a switch may follow that changes which is old. */
	for (int side = MARK_SOURCE; side <= MARK_TARGET; side++) {
		struct keeper_side *s = &k->side[side];

		if (was_read(s)) {
			s->was_asked = true;
			s->answers = s->read.err.status == KV_OK;
		}
	}
	note_forced(k);
	note_running_mark(k);
	if (keeper_request(k) == PRIMARY_LOOK) {
		k->ask->old_answers = k->side[mark_other(k->needed)].answers;
		(void)snprintf(k->ask->old_refusal, sizeof k->ask->old_refusal,
			       "%s", why_old_is_alive(k));
	}
}

static void note_old_store(struct keeper *k)
{
	const struct state_cut *row = &k->cut->row;
	enum mark_side old = row->back ? MARK_TARGET : MARK_SOURCE;
	bool was_back = k->old_is_back;
	char *advice;

	k->old_is_back = row->waiting &&
			 !agent_cut_is_stopped_by_edit(k->cut) &&
			 k->side[old].answers;
	if (!k->old_is_back || was_back || k->agent->p.idle) {
		return;
	}
	advice = ways_out_line(
	    k->cut->name, wait_after_failover(row->back, k->cut->is_forced),
	    SIZE_MAX);
	LOG_WARN("the old store answers after a failover: keep applications "
		 "away from it",
		 LOG_S("route", k->cut->name), LOG_S("advice", advice));
	kv_free(advice);
}

/* Can ROUTE and ROUTE-back change places? */
static bool may_follow(const struct keeper *k)
{
	const struct agent_route *r = agent_find(k->agent, k->cut->name);
	bool name_is_taken = !state_cut_runs_back(&k->cut->row) &&
			     agent_find(k->agent, k->cut->back) != NULL;

	if (name_is_taken) {
		return false;
	}
	/* A reload has removed the route. A request must not replace a newer
	 * mark all the same, and has to recognize its own. */
	if (r == NULL) {
		return k->ask != NULL;
	}
	return !agent_has_reverse(r, k->stores.named[MARK_SOURCE],
				  k->stores.named[MARK_TARGET]);
}

static bool may_restore(const struct keeper *k)
{
	if (k->agent->p.idle || k->stores.at.marks.cut_row_needs_proof) {
		return false;
	}
	return keeper_now(k) >= k->restore_ms;
}

static bool may_notify(const struct keeper *k, enum mark_side side)
{
	/* A command without an agent writes only the notices of its switch. */
	if (k->agent->p.idle && k->ask == NULL && !k->has_switched) {
		return false;
	}
	if (k->ask == NULL && k->stores.at.marks.cut_row_needs_proof) {
		return false;
	}
	return keeper_now(k) >= k->side[side].notify_ms;
}

/* Do this agent's filters decide what is copied? A standby may have an older
 * file, and one that keeps the route from running has a mistake. */
static bool has_filters_in_force(const struct keeper *k)
{
	const char *name =
	    state_cut_runs_back(&k->cut->row) ? k->cut->back : k->cut->name;
	const struct agent_route *r = agent_find(k->agent, name);

	if (agent_check_clash(k->agent, name, NULL) != KV_OK) {
		return false;
	}
	return r == NULL || (!agent_is_stuck(r) && agent_leads(r));
}

/* After a failover or --finish, nothing is copied and no agent leads, so
 * nothing shows whose file is the current one. */
bool keeper_may_shrink_list(const struct keeper *k)
{
	const struct state_cut *row = &k->cut->row;

	if (row->waiting || row->finished_ms != 0) {
		return false;
	}
	return k->runs_route && has_filters_in_force(k);
}

static bool may_amend(const struct keeper *k, enum mark_side side)
{
	uint64_t due_ms =
	    side == k->needed ? k->restore_ms : k->side[side].notify_ms;

	return k->runs_route && !k->stores.at.marks.cut_row_needs_proof &&
	       keeper_now(k) >= due_ms && has_filters_in_force(k);
}

/* The cut rows count only for the source. */
static void note_other_primary(struct keeper *k)
{
	enum mark_side old = mark_other(k->ask->side);
	struct marks *marks = &k->stores.at.marks;
	const struct handover *h = &k->side[old].read.found.handover;

	if (old == MARK_SOURCE) {
		marks->handover = *h;
		h = marks_handover(marks);
	}
	memcpy(k->ask->other_primary, h->primary, sizeof h->primary);
}

static bool has_lost_mark(const struct keeper *k)
{
	const struct mark_findings *found = &k->side[k->needed].read.found;

	/* The switch may have been made under another address. */
	if (found->stranger.there) {
		return false;
	}
	if (found->mark.generation < k->cut->row.generation) {
		return true; /* a backup has brought back an older one */
	}
	return !found->mark.there || found->mark.is_put_back;
}

/* With `rollback: follow`, a restored primary is copied in any case. A renamed
 * route has had no ledger by which to recognize its target. */
static uint64_t former_generation(const struct keeper *k)
{
	const struct mark *former = &k->stores.at.marks.former;

	if (!conf_holds_rollback(&k->stores.conf) ||
	    former->is_of_other_route) {
		return 0;
	}
	return former->generation;
}

void keeper_decide(struct keeper *k)
{
	struct direction_in in = {
	    .side = {[MARK_SOURCE] =
			 mark_read_result(&k->side[MARK_SOURCE].read),
		     [MARK_TARGET] =
			 mark_read_result(&k->side[MARK_TARGET].read)},
	    .request = keeper_request(k),
	    .needed = k->needed,
	    .asked = k->ask == NULL ? NULL : &k->ask->mark,
	    .owns_cut_row = k->stores.at.best_cut == k->cut,
	    .former_generation = former_generation(k),
	    .adopts = k->ask != NULL && k->ask->adopts,
	    .may_follow = may_follow(k),
	    .may_restore = may_restore(k),
	    .may_notify = {may_notify(k, MARK_SOURCE),
			   may_notify(k, MARK_TARGET)},
	    .may_amend = {may_amend(k, MARK_SOURCE), may_amend(k, MARK_TARGET)},
	    .keeps_list = !keeper_may_shrink_list(k),
	    .verdict = k->group.verdict};
	enum direction_action action;

	PRE(was_read(&k->side[k->needed]));
	note_answers(k);
	note_old_store(k);
	keeper_learn_excludes(k);
	k->decision = direction(&in);
	k->highest = KV_MAX(k->highest, k->decision.highest);
	action = k->decision.action;
	for (int side = MARK_SOURCE; k->ask != NULL && side <= MARK_TARGET;
	     side++) {
		const struct mark *stranger = k->decision.stranger[side];

		k->ask->stranger[side] =
		    stranger->there ? stranger->generation : 0;
		memcpy(k->ask->stranger_from[side], stranger->from,
		       sizeof stranger->from);
	}
	if (in.request == PRIMARY_LOOK) {
		PRE(k->ask != NULL);
		note_other_primary(k);
		k->ask->has_lost_mark = has_lost_mark(k);
	}
	if (in.request == PRIMARY_KEEP) {
		k->group.undecided = action == ACTION_INQUIRE ||
				     action == ACTION_COMPLETE ||
				     action == ACTION_WITHDRAW;
	}
}

uint64_t keeper_next_generation(const struct keeper *k)
{
	uint64_t highest = k->highest;

	for (const struct agent_cut *cut = NULL;
	     (cut = agent_next_cut(k->agent, cut)) != NULL;) {
		highest = KV_MAX(highest, cut->row.generation);
	}
	/* Equal generations in both stores would stop both directions, and a
	 * machine whose clock is behind may read only one store. So it skips
	 * the generations of a rejoin and a --finish, and each side has its own
	 * parity. */
	highest += 2;
	/* --forget also skips that of a switch whose mark has yet to arrive. */
	if (keeper_request(k) == PRIMARY_FORGET) {
		highest += 2;
	}
	if (k->ask != NULL && highest % 2 != (uint64_t)k->ask->side) {
		highest++;
	}
	/* The clock orders the switches of commands that cannot read each
	 * other's marks. */
	return KV_MAX(sched_wall(agent_sched(k->agent)), highest + 1);
}
