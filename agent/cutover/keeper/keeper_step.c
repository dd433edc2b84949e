/* keeper_step.c: the step function of a keeper. A keeper works in rounds. Each
 * begins by reading the marks, and does at most one thing about them. If the
 * route's stores have changed, a SAVE of its cut row comes first.
 *
 *   REST -> READ -+-> PREPARE ---> WRITE -+-> SAVE -> CLOSE -> START -> ANSWER
 *                 +-> DROP_BACK -> WRITE  +-> ANSWER
 *                 +-> ENDS ------> WRITE  `-> REST, to read and try again
 *                 +-> SAVE
 *                 `-> ANSWER -> REST or IDLE
 *
 * A pledge takes WRITE, PREPARE and ANSWER, in that order.
 *
 * A callback only wakes the step function. When the work of a stage has ended,
 * the stage's after_ function names the next one.
 */
#include <stdio.h>

#include "agent/cutover/keeper/keeper_int.h"
#include "conf/suggest.h"
#include "store/base/log.h"
#include "store/base/point.h"
#include "store/internal/poll.h"

#define ROUND_MS 15000
/* To notice that the old store is back, or that another agent has switched. */
#define WAITING_ROUND_MS 3000
#define RETRY_MS 500
#define PATIENCE_MS 10000 /* of a request, with retries */

void keeper_answer(struct keeper_ask *q, const struct kv_err *err)
{
	list_remove(&q->link);
	q->err = *err;
	q->retrying[0] = '\0';
	q->done(q);
}

/* ---- ways to go on, which several stages share ---- */

static enum keeper_stage rest(struct keeper *k, uint64_t ms)
{
	k->rest_ms = ms;
	return KEEPER_REST;
}

static enum keeper_stage succeed(struct keeper *k)
{
	kv_err_clear(&k->err);
	return KEEPER_ANSWER;
}

static enum keeper_stage save(struct keeper *k, enum mark_side side,
			      const struct mark *mark)
{
	keeper_plan_switch(k, side, mark);
	if (mark != NULL) {
		keeper_save_excludes(k, mark->generation, mark->excludes);
	}
	return KEEPER_SAVE;
}

static enum keeper_stage write_decided(struct keeper *k)
{
	keeper_plan_write(k);
	return KEEPER_WRITE;
}

/* The round has failed with k->err. A route whose group has switched follows
 * all the same; its mark is written later, from the cut row. */
static enum keeper_stage give_up(struct keeper *k)
{
	struct keeper_ask *q = k->ask;

	PRE(k->err.status != KV_OK);
	if (q == NULL || !q->decided) {
		return KEEPER_ANSWER;
	}
	(void)snprintf(q->unmarked, sizeof q->unmarked,
		       "the primary mark is not written yet: %.400s",
		       k->err.text);
	memcpy(k->unmarked, q->unmarked, sizeof k->unmarked);
	return save(k, q->side, &q->mark);
}

/* A store has failed with k->err. */
static enum keeper_stage retry(struct keeper *k)
{
	const struct keeper_ask *q = k->ask;

	if (q == NULL) {
		return give_up(k);
	}
	memcpy(k->ask->retrying, k->err.text, sizeof k->err.text);
	/* A switch whose mark may have been written cannot be given up: the
	 * writers would return to a store that is no longer primary. */
	if (q->unsure) {
		return rest(k, RETRY_MS);
	}
	if (k->err.status != KV_DENIED &&
	    keeper_now(k) - q->began_ms < PATIENCE_MS) {
		return rest(k, RETRY_MS);
	}
	return give_up(k);
}

/* A switch that has happened, or may have, cannot be refused any more. */
static bool needs_mark(const struct keeper_ask *q)
{
	return q != NULL && q->needs_mark && !q->decided && !q->unsure;
}

static enum keeper_stage refuse_unmarked(struct keeper *k, const char *verb)
{
	keeper_refuse_unmarked(k, verb);
	/* Later, KV_REFUSED says that somebody else has switched the route. */
	if (k->ask->what == PRIMARY_LOOK) {
		k->err.status = KV_REFUSED;
	}
	return KEEPER_ANSWER;
}

/* Switches without a mark, if anything else will remember it. */
static enum keeper_stage switch_unmarked(struct keeper *k, const char *verb)
{
	struct keeper_ask *q = k->ask;

	if (needs_mark(q)) {
		return refuse_unmarked(k, verb);
	}
	keeper_note_unmarked(k, verb, q->unmarked);
	if (q->what == PRIMARY_PLEDGE) {
		return KEEPER_PREPARE;
	}
	/* A command without an agent may lack a state file that it can write.
	 */
	if ((k->agent->p.state_flags & (STATE_READ | STATE_MEMORY)) != 0) {
		(void)kv_fail(&k->err, KV_REFUSED,
			      "%.300s, and there is no state file to record "
			      "the switch; add "
			      "`cut: yes` to route %s, start an agent, and "
			      "repeat the command with --force",
			      q->unmarked, k->cut->name);
		return KEEPER_ANSWER;
	}
	memcpy(k->unmarked, q->unmarked, sizeof k->unmarked);
	k->next.marked = false;
	return save(k, q->side, &q->mark);
}

static enum keeper_stage write_requested(struct keeper *k)
{
	if (k->decision.action == ACTION_OMIT_MARK) {
		return switch_unmarked(k, "read");
	}
	return write_decided(k);
}

/* ---- IDLE and REST ---- */

static void begin_idle(struct keeper *k)
{
	PRE(list_empty(&k->asks));
	keeper_close_stores(k);
}

static enum keeper_stage after_idle(struct keeper *k)
{
	(void)k;
	return KEEPER_NONE; /* until keeper_wake */
}

static void rest_fire(void *ctx)
{
	struct keeper *k = ctx;

	scope_wake(&k->scope);
}

static void begin_rest(struct keeper *k)
{
	k->ask = NULL;
	scope_timer_start(&k->scope, &k->timer, k->rest_ms, rest_fire, k);
}

/* Begins a round, for the oldest request if there is one. */
static enum keeper_stage after_rest(struct keeper *k)
{
	const struct agent_route *r = agent_find(k->agent, k->cut->name);
	struct list *first = list_first(&k->asks);
	bool is_unsure;

	if (scope_timer_running(&k->timer)) {
		return KEEPER_NONE;
	}
	PRE(k->ask == NULL);
	k->again = false;
	kv_err_clear(&k->err);
	if (r != NULL && keeper_open_stores(k, r) == KV_OK &&
	    keeper_plan_new_stores(k)) {
		return KEEPER_SAVE;
	}
	if (first != NULL) {
		k->ask = kv_container_of(first, struct keeper_ask, link);
	} else if (k->cut->forgotten) {
		k->next.marked = false;
		return save(k, MARK_SOURCE, NULL);
	}
	is_unsure = k->ask != NULL && k->ask->unsure;
	if (r == NULL && is_unsure && k->stores.fingerprint != NULL) {
		return KEEPER_READ; /* the stores of the last round can tell */
	}
	if (r == NULL) {
		(void)kv_fail(&k->err, KV_CANCELED, "route %s no longer exists",
			      k->cut->name);
		/* A reload may bring it back. */
		return is_unsure ? retry(k) : give_up(k);
	}
	return k->err.status == KV_OK ? KEEPER_READ : retry(k);
}

/* ---- READ ---- */

static enum keeper_stage lack_answer(struct keeper *k)
{
	enum mark_side side = k->decision.side;

	k->err = k->side[side].read.err;
	if (keeper_request(k) == PRIMARY_INQUIRE) {
		return KEEPER_ANSWER; /* the other keeper asks again */
	}
	if (keeper_request(k) == PRIMARY_FORGET) {
		(void)kv_wrap(&k->err, "both stores must answer");
	} else {
		(void)kv_wrap(&k->err, "%.150s does not answer",
			      store_uri(k->stores.named[side])->shown);
	}
	return retry(k);
}

static void log_news(const struct keeper *k, const struct mark *news)
{
	if (news->way == MARK_FORGOTTEN) {
		LOG_WARN("the switch of the route was forgotten elsewhere",
			 LOG_S("route", k->cut->name), LOG_S("by", news->by));
		return;
	}
	LOG_WARN("the route was switched elsewhere; following the primary mark",
		 LOG_S("route", k->cut->name),
		 LOG_S("primary",
		       store_uri(k->stores.named[k->decision.side])->shown),
		 LOG_S("by", news->by));
}

/* The round serves its request no more. A LOOK or INQUIRE gets another one. */
static void yield_to_news(struct keeper *k, const struct mark *news)
{
	struct keeper_ask *q = k->ask;
	enum keeper_ask_kind request = keeper_request(k);
	struct kv_err err = {0};

	k->ask = NULL;
	log_news(k, news);
	if (request == PRIMARY_SWITCH || request == PRIMARY_PLEDGE ||
	    request == PRIMARY_FORGET) {
		(void)kv_fail(&err, KV_REFUSED,
			      "the route was switched meanwhile by %s; see "
			      "kvmirror status%s",
			      news->by, suggest_options());
		q->is_overtaken = true;
		keeper_answer(q, &err);
	}
}

static enum keeper_stage follow_news(struct keeper *k)
{
	const struct mark *news = k->decision.mark;
	/* An earlier round has written it, but did not get the answer. */
	bool is_requested = keeper_request(k) == PRIMARY_SWITCH &&
			    news->generation == k->ask->mark.generation &&
			    news->way == k->ask->mark.way &&
			    k->decision.side == k->ask->side;

	if (!is_requested) {
		yield_to_news(k, news);
	}
	k->unmarked[0] = '\0';
	k->next.marked = true;
	return save(k, k->decision.side, news);
}

/* The route waits for a rejoin. A request gets another round afterwards. */
static enum keeper_stage adopt_mark(struct keeper *k)
{
	struct mark mark = *k->decision.mark;

	LOG_INFO("the route takes a primary mark for that of a failover",
		 LOG_S("route", k->cut->name), LOG_S("from", mark.from));
	mark.way = MARK_WAITING;
	k->ask = NULL;
	k->next.marked = true;
	return save(k, k->decision.side, &mark);
}

/* The time of the switch that made the target primary, or else of the last. A
 * repeated --forget undoes the same switch again. */
static uint64_t last_switch_ms(const struct keeper *k)
{
	const struct mark *mark = &k->side[MARK_TARGET].read.found.mark;

	if (mark->there) {
		return mark->time_ms;
	}
	for (int side = MARK_SOURCE; side <= MARK_TARGET; side++) {
		const struct mark *notice = &k->side[side].read.found.notice;

		if (notice->there && notice->way == MARK_FORGOTTEN &&
		    !k->decision.newest->there) {
			return notice->undone_ms;
		}
	}
	return k->decision.newest->time_ms;
}

/* Completes the requested mark or notice. It stays the same in later rounds,
 * which recognize it by its generation. */
static void complete_request(struct keeper *k)
{
	struct mark *mark = &k->ask->mark;

	if (k->ask->what == PRIMARY_FORGET && !mark->there) {
		mark->way = MARK_FORGOTTEN;
		mark->undone_ms = last_switch_ms(k);
	}
	mark->there = true;
	if (mark->time_ms == 0) {
		mark->time_ms = sched_wall(agent_sched(k->agent));
	}
	if (mark->generation == 0) {
		mark->generation = keeper_next_generation(k);
	}
}

static bool has_forget_notice(const struct keeper *k, enum mark_side side)
{
	return k->side[side].read.found.notice.generation ==
	       k->ask->mark.generation;
}

/* Other routes between these stores may have a cut row, too. */
static enum keeper_stage forget_cut_rows(struct keeper *k)
{
	struct agent_cut *other = NULL;
	enum mark_side side;

	complete_request(k);
	/* Other agents would restore the deleted marks from their cut rows. */
	if (keeper_has_ha(k) && !has_forget_notice(k, MARK_SOURCE) &&
	    !has_forget_notice(k, MARK_TARGET)) {
		(void)kv_fail(
		    &k->err, KV_REFUSED,
		    "both stores deny the notice from which the other "
		    "agents would learn of --forget: grant access to "
		    "the whole meta prefix, and repeat the command");
		return KEEPER_ANSWER;
	}
	while ((other = agent_next_cut(k->agent, other)) != NULL) {
		if (other != k->cut &&
		    agent_cut_matches(other, &k->stores.conf,
				      &k->stores.at.marks, &side)) {
			other->forgotten = true;
			keeper_wake(keeper_need(k->agent, other));
		}
	}
	k->ask->lacks_notice = !has_forget_notice(k, MARK_SOURCE);
	k->ask->stays_cut =
	    k->decision.newest == &k->side[MARK_TARGET].read.found.near;
	/* A notice outranks the old cut row, even if the new one is lost. */
	k->next.marked = has_forget_notice(k, MARK_SOURCE);
	return save(k, MARK_SOURCE, k->decision.mark);
}

static enum keeper_stage refuse_unknown(struct keeper *k)
{
	enum mark_side side = k->decision.side;
	const struct mark *mark = k->decision.mark;

	if (mark == NULL) {
		mark = &k->side[side].read.found.not_understood[MARK_PRIMARY];
	}
	marks_refuse_unknown(&k->stores.at.marks, side, mark, &k->err);
	if (k->ask == NULL) {
		memcpy(k->unmarked, k->err.text, sizeof k->unmarked);
	}
	k->err.status = KV_REFUSED;
	return KEEPER_ANSWER;
}

/* A switch needs its ledger before its mark. A pledge writes its mark first:
 * after a kill, only that mark gets a kept ledger dropped. */
static enum keeper_stage begin_switch(struct keeper *k)
{
	complete_request(k);
	keeper_choose_excludes(k);
	if (k->ask->what != PRIMARY_PLEDGE) {
		return KEEPER_PREPARE;
	}
	POINT("cutover.pledge");
	return write_requested(k);
}

static enum keeper_stage answer_inquiry(struct keeper *k)
{
	struct keeper_ask *q = k->ask;
	const struct store *store;

	PRE(q != NULL);
	q->switched = k->decision.action == ACTION_REPORT_SWITCHED;
	store = k->stores.at.marks.store[q->side];
	if (store != NULL) {
		q->write_timeout_ms =
		    store_capabilities(store)->write_timeout_ms;
	}
	return succeed(k);
}

static enum keeper_stage after_read(struct keeper *k)
{
	struct keeper_ask *q = k->ask;

	scope_timer_stop(&k->timer);
	if (k->again) {
		return succeed(k);
	}
	keeper_decide(k);
	switch (k->decision.action) {
	case ACTION_NO_ANSWER:
		return lack_answer(k);
	case ACTION_FOLLOW:
		return follow_news(k);
	case ACTION_ADOPT:
		return adopt_mark(k);
	case ACTION_UNREADABLE:
		if (needs_mark(q)) {
			return refuse_unmarked(k, "read");
		}
		keeper_note_unmarked(k, "read",
				     q == NULL ? k->unmarked : q->unmarked);
		return succeed(k);
	case ACTION_NOT_UNDERSTOOD:
		return refuse_unknown(k);
	case ACTION_IN_PLACE:
		k->unmarked[0] = '\0';
		return succeed(k);
	case ACTION_INQUIRE:
		keeper_inquire(k);
		return succeed(k);
	case ACTION_WITHDRAW:
		return keeper_has_stale_ledger(k) ? KEEPER_DROP_BACK
						  : write_decided(k);
	case ACTION_RESTORE:
	case ACTION_AMEND:
	case ACTION_COMPLETE:
	case ACTION_TRY:
		return KEEPER_ENDS;
	case ACTION_DELETE:
	case ACTION_NOTIFY:
		if (q != NULL) {
			complete_request(k);
		}
		return KEEPER_ENDS;
	case ACTION_MARK:
	case ACTION_OMIT_MARK:
		return begin_switch(k);
	case ACTION_FORGET_CUT_ROW:
		return forget_cut_rows(k);
	case ACTION_REPORT_SWITCHED:
	case ACTION_REPORT_NOT_SWITCHED:
		return answer_inquiry(k);
	case ACTION_NONE:
	default:
		return succeed(k);
	}
}

/* ---- ENDS ---- */

static enum keeper_stage after_ends(struct keeper *k)
{
	if (k->ends.err.status != KV_OK) {
		k->err = k->ends.err;
		return retry(k);
	}
	if (keeper_has_one_end(k)) {
		(void)ends_refuse(&k->stores.at.marks, &k->err);
		k->err.status = KV_REFUSED;
		return KEEPER_ANSWER;
	}
	return k->again ? succeed(k) : write_decided(k);
}

/* ---- PREPARE ---- */

static enum keeper_stage after_prepare(struct keeper *k)
{
	const struct keeper_ask *q = k->ask;
	/* A full disk must not prevent a failover. */
	bool needs_ledger = q->mark.way == MARK_RUNNING;

	if (k->err.status != KV_OK && needs_ledger && !q->unsure) {
		return KEEPER_ANSWER;
	}
	return q->what == PRIMARY_PLEDGE ? succeed(k) : write_requested(k);
}

/* ---- WRITE ---- */

static enum keeper_stage after_failed_write(struct keeper *k)
{
	struct keeper_ask *q = k->ask;
	int status = k->write.err.status;

	/* If the switch is unsure, one more read shows whether an earlier write
	 * has landed before the lock was lost. */
	if (status == KV_CANNOT_LOCK && (!q->unsure || q->lost_lock)) {
		(void)kv_fail(&k->err, KV_REFUSED,
			      "this agent has lost the lead of route %s",
			      k->cut->name);
		return KEEPER_ANSWER;
	}
	q->lost_lock = status == KV_CANNOT_LOCK;
	q->is_overtaken = status == KV_KEY_EXISTS || status == KV_KEY_MODIFIED;
	if (status == KV_UNKNOWN_OUTCOME && q->what == PRIMARY_SWITCH &&
	    !q->decided) {
		q->unsure = true;
	}
	k->err = k->write.err;
	if (status == KV_KEY_MODIFIED) {
		k->err.status =
		    KV_REFUSED; /* another agent has changed the mark */
	}
	return retry(k);
}

/* A LOOK tries the new store, and with `ha` then the old one. */
static enum keeper_stage after_trial(struct keeper *k, bool denied)
{
	struct keeper_ask *q = k->ask;
	bool tries_old = q->tries_old && q->old_answers && keeper_has_ha(k);
	bool was_old = k->write.side != q->side;

	if (denied && was_old) {
		keeper_refuse_journal(k);
		return KEEPER_ANSWER;
	}
	if (denied && needs_mark(q)) {
		return refuse_unmarked(k, "written");
	}
	if (denied) {
		keeper_note_unmarked(k, "written", q->unmarked);
	} else if (tries_old && !was_old) {
		keeper_plan_trial(k, mark_other(q->side));
		return KEEPER_WRITE;
	}
	return succeed(k);
}

/* The mark is written: that is the switch. */
static enum keeper_stage after_mark(struct keeper *k)
{
	POINT("cutover.marked");
	k->unmarked[0] = '\0';
	k->next.marked = true;
	return save(k, k->ask->side, &k->ask->mark);
}

static enum keeper_stage after_write(struct keeper *k)
{
	enum keeper_ask_kind request = keeper_request(k);
	bool written = k->write.err.status == KV_OK;
	bool denied = k->write.err.status == KV_DENIED;

	if (written && k->write.what == MARK_DELETE) {
		return rest(k, 0); /* there may be another mark */
	}
	if (request == PRIMARY_KEEP) {
		keeper_note_written(k);
		return succeed(k);
	}
	if (k->decision.action == ACTION_NOTIFY && (written || denied)) {
		keeper_note_written(k);
		return rest(k, 0); /* --forget goes on */
	}
	if (request == PRIMARY_FORGET || !(written || denied)) {
		return after_failed_write(k);
	}
	if (request == PRIMARY_LOOK) {
		return after_trial(k, denied);
	}
	PRE(request == PRIMARY_SWITCH || request == PRIMARY_PLEDGE);
	if (denied) {
		return switch_unmarked(k, "written");
	}
	return request == PRIMARY_SWITCH ? after_mark(k) : KEEPER_PREPARE;
}

/* ---- SAVE and CLOSE ---- */

static enum keeper_stage after_save(struct keeper *k)
{
	if (k->err.status == KV_OK) {
		return KEEPER_CLOSE;
	}
	if (!k->next.marked) {
		return KEEPER_ANSWER; /* nothing records the switch */
	}
	LOG_WARN("the switch is recorded only in the primary mark",
		 LOG_S("route", k->cut->name), LOG_S("reason", k->err.text));
	return KEEPER_CLOSE;
}

static enum keeper_stage after_close(struct keeper *k)
{
	(void)k;
	return KEEPER_START;
}

/* ---- ANSWER ---- */

static void begin_answer(struct keeper *k)
{
	struct keeper_ask *q = k->ask;

	k->has_ended_round = true;
	k->ask = NULL;
	if (q != NULL) {
		keeper_answer(q, &k->err);
	}
}

/* May a store return, or another agent switch the route? */
static bool expects_news(const struct keeper *k)
{
	const struct state_cut *row = &k->cut->row;
	bool both_answer =
	    k->side[MARK_SOURCE].answers && k->side[MARK_TARGET].answers;

	if (row->waiting || k->group.undecided) {
		return true;
	}
	if (!both_answer && row->finished_ms == 0) {
		return true; /* it may lack its mark or notice */
	}
	return keeper_has_ha(k) && row->cut_ms != 0;
}

/* Is there a mark to keep, or a route that would miss a new one, because it is
 * paused or may not lead? */
static bool has_work(const struct keeper *k, const struct agent_route *r)
{
	struct route_status st;
	struct kv_err bar = {0};

	if (k->group.undecided || agent_cut_mark(k->cut).there) {
		return true;
	}
	agent_status(r, &st);
	return st.paused || agent_check_bar(r, &bar) != KV_OK;
}

static enum keeper_stage after_answer(struct keeper *k)
{
	const struct agent_route *r = agent_find(k->agent, k->cut->name);
	uint64_t period_ms;

	if (!list_empty(&k->asks)) {
		return rest(k, 0);
	}
	/* It was forgotten during this round, or could not be removed. */
	if (k->cut->forgotten) {
		return rest(k, WAITING_ROUND_MS);
	}
	if (r == NULL) {
		return KEEPER_IDLE;
	}
	/* The way back may have recognized a store during this round. */
	if (k->again || keeper_has_new_stores(k)) {
		return rest(k, 0);
	}
	if (!has_work(k, r)) {
		return KEEPER_IDLE;
	}
	if (!conf_route_eq(&k->stores.conf, &r->conf)) {
		return rest(k, 0); /* a reload came during this round */
	}
	period_ms = expects_news(k) ? WAITING_ROUND_MS : ROUND_MS;
	return rest(k, store_poll_delay(agent_sched(k->agent), period_ms));
}

/* ---- the step ---- */

/* clang-format off */
static const struct {
	void (*begin)(struct keeper *k);
	enum keeper_stage (*after)(struct keeper *k);
} stages[] = {
    [KEEPER_IDLE]      = {begin_idle,             after_idle},
    [KEEPER_REST]      = {begin_rest,             after_rest},
    [KEEPER_READ]      = {keeper_begin_read,      after_read},
    [KEEPER_ENDS]      = {keeper_begin_ends,      after_ends},
    [KEEPER_PREPARE]   = {keeper_begin_prepare,   after_prepare},
    [KEEPER_DROP_BACK] = {keeper_begin_drop_back, write_decided},
    [KEEPER_WRITE]     = {keeper_begin_write,     after_write},
    [KEEPER_SAVE]      = {keeper_begin_save,      after_save},
    [KEEPER_CLOSE]     = {keeper_begin_close,     after_close},
    [KEEPER_START]     = {keeper_begin_start,     succeed},
    [KEEPER_ANSWER]    = {begin_answer,           after_answer},
};
/* clang-format on */

static void begin_stage(struct keeper *k, enum keeper_stage stage)
{
	PRE((size_t)stage < KV_COUNT(stages) && scope_is_empty(&k->scope));
	k->stage = stage;
	stages[stage].begin(k);
}

static void step(struct sched_task *task)
{
	struct keeper *k = kv_container_of(task, struct keeper, step);

	if (!k->agent->stopping) {
		keeper_take_inquiry(k);
	}
	while (!k->agent->stopping && scope_is_empty(&k->scope)) {
		enum keeper_stage next = stages[k->stage].after(k);

		if (next == KEEPER_NONE) {
			break;
		}
		begin_stage(k, next);
	}
	if (k->scope.canceled && scope_is_empty(&k->scope)) {
		begin_stage(k, KEEPER_IDLE);
	}
}

struct keeper *keeper_need(struct agent *a, struct agent_cut *cut)
{
	struct keeper *k = cut->keeper;

	if (k == NULL) {
		k = kv_malloc(sizeof *k);
		*k = (struct keeper){.agent = a, .cut = cut, .step.run = step};
		list_init(&k->asks);
		conf_route_init(&k->stores.conf);
		scope_init(&k->scope, agent_sched(a), &k->step);
		cut->keeper = k;
	}
	return k;
}

void keeper_wake(struct keeper *k)
{
	bool is_between_rounds =
	    k->stage == KEEPER_IDLE || k->stage == KEEPER_REST;

	if (is_between_rounds && !k->agent->stopping) {
		begin_stage(k, rest(k, 0));
	}
}
