/* cutover_step.c: the step function of a cutover. It takes the stages of the
 * plan (cutover_plan.c) for as long as none has to wait, and cleans up when the
 * cutover is over. */
#include "agent/cutover/cutover_int.h"
#include "agent/read/paced.h"
#include "store/base/log.h"

/* How often a stage that POLLS is checked. */
#define TICK_MS 20

/* ---- turns ---- */

/* A tree counts as one more small one for each so many bytes. The limit lets
 * six large trees be read at once: pages bound the memory that each needs. */
#define SMALL_TREE_BYTES ((uint64_t)256 * 1024)
#define WEIGHT_MAX ((uint64_t)11)
/* What a scan needs for a key besides its name and value. */
#define KEY_OVERHEAD 256

void cutover_weigh_page(struct cutover *c, const struct store_page *page)
{
	c->tree_bytes += paced_page_bytes(page) + page->n * KEY_OVERHEAD;
}

static unsigned weight_of_tree(uint64_t bytes)
{
	return (unsigned)KV_MIN(1 + bytes / SMALL_TREE_BYTES, WEIGHT_MAX);
}

/* Each kind of scan has its own queue: a rejoin may copy for hours, which must
 * not delay a preview, and neither may delay a switch. Applications wait for a
 * switch, so trees that an earlier stage has found small are read together. */
static void choose_queue(struct cutover *c)
{
	struct agent *a = c->agent;

	c->turn.weight = 1;
	if (c->st.order.kind == CUTOVER_REJOIN) {
		c->queue = &a->rejoins;
	} else if (c->stage->step == CUTOVER_VERIFY) {
		c->queue = &a->comparisons;
		c->turn.weight = weight_of_tree(c->tree_bytes);
	} else if (c->stage->begin == failover_begin_count) {
		c->queue = &a->counts;
	} else if (c->stage->begin == failover_begin_old) {
		c->queue = &a->forecasts;
		c->turn.weight = weight_of_tree(c->tree_bytes);
	} else {
		c->queue = &a->previews;
	}
}

static void turn_begins(struct turn *turn)
{
	scope_wake(&kv_container_of(turn, struct cutover, turn)->scope);
}

static bool take_turn(struct cutover *c)
{
	if (c->turn.at == TURN_NONE) {
		choose_queue(c);
		if (!turns_take(c->queue, &c->turn)) {
			LOG_INFO("waiting until other routes are compared",
				 LOG_S("route", c->name));
		}
	}
	return c->turn.at == TURN_TAKEN;
}

/* A cutover's turn lasts for one stage, because later ones wait for the other
 * routes of its group. A rejoin keeps its turn until it has copied, because its
 * open file of saved keys needs memory too. */
static bool keeps_turn(const struct cutover *c,
		       const struct cutover_stage *next)
{
	return c->st.order.kind == CUTOVER_REJOIN &&
	       next->step != CUTOVER_SWITCH;
}

void cutover_end_turn(struct cutover *c)
{
	if (c->queue != NULL) {
		turns_give_back(c->queue, &c->turn);
	}
}

/* ---- from stage to stage ---- */

static void enter_step(struct cutover *c, enum cutover_step step)
{
	uint64_t now = cutover_now(c);

	c->st.took_ms[c->st.step] += now - c->step_ms;
	c->st.step = step;
	c->step_ms = now;
	LOG_INFO(cutover_log_name(&c->st.order), LOG_S("route", c->name),
		 LOG_S("step", cutover_step_name(step)));
}

static void go_to(struct cutover *c, const struct cutover_stage *stage)
{
	/* The last stage of each plan ends the command. */
	PRE(stage < c->plan->stages + c->plan->n);
	if (!keeps_turn(c, stage)) {
		cutover_end_turn(c);
	}
	c->stage = stage;
	c->has_begun = false;
	c->stage_ms = cutover_now(c);
	if (stage->step != c->st.step) {
		enter_step(c, stage->step);
	}
}

static void repeat(struct cutover *c)
{
	const struct cutover_stage *stage = c->plan->stages;

	PRE(!c->committed);
	while (stage->step != c->plan->repeats_from) {
		stage++;
	}
	go_to(c, stage);
}

static void tick_fire(void *ctx)
{
	struct cutover *c = ctx;

	scope_wake(&c->scope);
}

/* Begins the stage, or checks it. False: the cutover has to wait. */
static bool advance(struct cutover *c)
{
	const struct cutover_stage *stage = c->stage;
	enum cutover_result result;

	if (!c->has_begun) {
		if (stage->waits == QUEUES && !take_turn(c)) {
			return false;
		}
		c->has_begun = true;
		if (stage->begin != NULL) {
			stage->begin(c);
		}
		return true;
	}
	if (stage->waits != POLLS && !scope_is_empty(&c->scope)) {
		return false;
	}
	result = stage->check(c);
	POST(result != CUTOVER_OVER || c->scope.canceled);
	if (result == CUTOVER_PROCEED) {
		go_to(c, stage + 1);
	} else if (result == CUTOVER_REPEAT) {
		repeat(c);
	} else if (stage->waits == POLLS && !scope_timer_running(&c->tick)) {
		scope_timer_start(&c->scope, &c->tick, TICK_MS, tick_fire, c);
	}
	return result != CUTOVER_WAIT;
}

/* A route that is paused or holds deletes cannot bring its target up to date.
 * A hold has no reason until its deletes are judged, and may still end then.
 * A rejoin may look at the old store all the same. */
static void abort_if_halted(struct cutover *c)
{
	bool minds =
	    c->st.order.kind == CUTOVER_PLANNED || c->st.step != CUTOVER_LOOK;
	struct route_status st;

	if (!minds || c->live == NULL || !cutover_is_abortable(c)) {
		return;
	}
	agent_status(c->live, &st);
	if (st.paused) {
		cutover_abort(c, CUTOVER_ABORTED, "route %s was paused",
			      c->live->conf.name);
	} else if (st.held != NULL && st.held[0] != '\0') {
		cutover_abort(c, CUTOVER_ABORTED, "route %s is HELD: %s",
			      c->live->conf.name, st.held);
	}
}

static bool goes_on(const struct cutover *c)
{
	return !c->scope.canceled && !c->agent->stopping;
}

/* ---- the end ---- */

void cutover_answer_cancel(struct cutover *c)
{
	struct agent_command *command = c->cancel;

	c->cancel = NULL;
	if (command != NULL) {
		command->done(command);
	}
}

static void close_stores(struct cutover *c)
{
	store_page_free(c->look.page);
	c->look.page = NULL;
	store_page_free(c->count.page);
	c->count.page = NULL;
	failover_clear_old(&c->old);
	if (c->source != NULL) {
		sources_put(&c->agent->sources, c->source, NULL, NULL);
		c->source = NULL;
	}
	unfit_clear(&c->former.unfit);
	c->adopt->rescue = NULL;
	rescue_close(c->rescue);
	c->rescue = NULL;
}

/* All that the stages have begun has ended. If the agent is stopping, its next
 * start drops the ledger. */
static void clean_up(struct cutover *c)
{
	cutover_end_turn(c);
	close_stores(c);
	if (c->agent->stopping) {
		return;
	}
	PRE(c->ending != CUTOVER_RUNS);
	if (c->ledger.prepared != NULL) {
		PRE(c->ending != CUTOVER_DONE);
		cutover_drop_ledger(c);
	}
	if (scope_is_empty(&c->scope)) {
		c->st.end = c->ending;
		cutover_answer_cancel(c);
	}
}

/* ---- the step ---- */

static void step(struct sched_task *task)
{
	struct cutover *c = kv_container_of(task, struct cutover, step);

	if (goes_on(c)) {
		cutover_step_pass(c);
	}
	do {
		abort_if_halted(c);
	} while (goes_on(c) && advance(c));
	agent_announce(c->agent, c->name);
	if (c->scope.canceled && scope_is_empty(&c->scope)) {
		clean_up(c);
	}
}

void cutover_start(struct cutover *c, const struct cutover_plan *plan)
{
	c->step.run = step;
	c->turn.begin = turn_begins;
	scope_init(&c->scope, agent_sched(c->agent), &c->step);
	c->plan = plan;
	c->step_ms = cutover_now(c);
	go_to(c, plan->stages);
	scope_wake(&c->scope);
}
