/* failover.c: the steps of the commands that need no running route. They are
 * kinds of a cutover (cutover.h), and end in the same switch.
 *
 *   failover  LOOK: the marks, then what the state knows --> SWITCH
 *   rejoin    LOOK: the marks, and our rights
 *             --> VERIFY: save what only the old store has
 *             --> DRAIN: make the old store equal --> SWITCH
 *   forget    SWITCH; with `ha`, LOOK first
 */
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>

#include "agent/cutover/cutover_int.h"
#include "agent/write/mark_format.h"
#include "state/summary.h"
#include "store/base/path.h"
#include "store/base/point.h"
#include "store/base/shell_word.h"

#define PAGE 1000

#define LEAD_POLL_MS 20

/* With `ha`, takes the lead of the route that the switch ends. That stops its
 * writes everywhere, and brings its state up to date. True: call again. */
static bool awaits_lead(struct cutover *c)
{
	struct agent_route *r = agent_find(c->agent, c->st.from);
	struct kv_err err = {0};

	c->lead_ms = c->lead_ms == 0 ? cutover_now(c) : c->lead_ms;
	if (r == NULL || cutover_now(c) - c->lead_ms >= CUTOVER_LEAD_MS ||
	    agent_take_lead(r, false, &err) != KV_CANNOT_LOCK) {
		return false;
	}
	sched_timer_start(agent_sched(c->agent), &c->timer, LEAD_POLL_MS);
	return true;
}

/* ---- what the state knows of the new primary ---- */

static int list_leased(struct state *st, int64_t route,
		       struct cutover_keys *out, struct kv_err *err)
{
	struct slice after = slice_str("");
	struct arena pages[2];
	size_t n = PAGE;
	int status = KV_OK;

	arena_init(&pages[0]);
	arena_init(&pages[1]);
	for (size_t at = 0;
	     status == KV_OK && n == PAGE && out->n < CUTOVER_LISTED;
	     at = 1 - at) {
		struct state_row *rows;

		arena_reset(&pages[at]); /* `after` is in the other one */
		status = state_ledger_page(st, route, after, PAGE, &pages[at],
					   &rows, &n, err);
		for (size_t i = 0; status == KV_OK && i < n; i++) {
			after = rows[i].key;
			if (rows[i].leased) {
				cutover_add_key(out, after, NULL);
			}
		}
	}
	arena_free(&pages[0]);
	arena_free(&pages[1]);
	return status;
}

static int list_facts(struct state *st, const struct state_summary *s,
		      struct arena *arena, struct failover_facts *f,
		      struct kv_err *err)
{
	struct state_quarantined *quarantined;
	struct state_held *held;
	size_t n;
	int status = state_held_page(st, s->route, slice_str(""),
				     CUTOVER_LISTED, arena, &held, &n, err);

	for (size_t i = 0; status == KV_OK && i < n; i++) {
		cutover_add_key(&f->held, held[i].key, NULL);
	}
	if (status == KV_OK) {
		status = state_quarantine_page(st, s->route, slice_str(""),
					       CUTOVER_LISTED, arena,
					       &quarantined, &n, err);
	}
	for (size_t i = 0; status == KV_OK && i < n; i++) {
		cutover_add_key(&f->quarantined, quarantined[i].key, NULL);
	}
	if (status == KV_OK && s->leased > 0) {
		status = list_leased(st, s->route, &f->expiring, err);
	}
	f->held.n = s->held;
	f->quarantined.n = s->quarantine;
	f->expiring.n = s->leased;
	return status;
}

/* A damaged state must not prevent a failover: then less is known. */
static void facts_work(struct cutover *c, struct state *st)
{
	struct state_summary *s = NULL;
	struct arena arena = {0};

	if (state_summary_of(st, c->st.from, &arena, &s, NULL) == KV_OK &&
	    s != NULL && list_facts(st, s, &arena, &c->facts, NULL) == KV_OK) {
		c->facts.known = true;
		/* The index of a wiped source says nothing about the keys whose
		 * deletes are held. */
		c->facts.index = s->held > 0 && s->checkpoint.hold.replaced != 0
				     ? 0
				     : s->checkpoint.index;
		c->facts.ms =
		    s->live.wall_ms - KV_MIN(s->live.lag_ms, s->live.wall_ms);
	}
	arena_free(&arena);
}

static void facts_done(struct cutover *c)
{
	const struct agent_route *live = agent_find(c->agent, c->st.from);
	struct failover_facts *f = &c->st.facts;
	struct route_status now = {0};
	struct mark mark = {.way = MARK_WAITING};

	*f = c->facts;
	c->facts = (struct failover_facts){0};
	if (live != NULL && agent_state_number(live) != 0) {
		agent_status(live, &now);
		f->index = KV_MAX(f->index, f->index == 0 ? 0 : now.applied);
		f->ms = sched_wall(agent_sched(c->agent)) - now.lag_ms;
	}
	f->ms = f->index == 0 ? 0 : f->ms;
	mark.index = c->st.index = f->index;
	c->st.needs_force =
	    c->st.old_answers && f->held.n == 0 && now.phase != ROUTE_HELD;
	if (c->ending != CUTOVER_RUNS) {
		cutover_step_later(c);
	} else if (c->st.order.dry_run) {
		cutover_succeed(c, CUTOVER_LOOKED);
	} else if (c->st.needs_force && !c->st.order.force) {
		cutover_abort(c, CUTOVER_ABORTED,
			      "the source still answers: `kvmirror cutover "
			      "%s%s` switches without losing a change; use "
			      "--force to fail over anyway",
			      SHELL_WORD(c->name),
			      c->st.order.back ? " --back" : "");
	} else {
		cutover_begin_step(c, CUTOVER_SWITCH);
		cutover_switch_to(c, &mark);
	}
}

/* The store is primary already, unless the other one has a newer mark that
 * cannot be read now. A new generation settles that. */
static void repeat_failover(struct cutover *c, const struct primary_status *now)
{
	struct mark mark = {
	    .way = MARK_WAITING,
	    .time_ms = now->since_ms,
	    .index = agent_find_record(c->agent, c->name)->row.source_index};

	if (c->st.order.dry_run || c->st.old_answers) {
		cutover_succeed(c, c->st.order.dry_run ? CUTOVER_LOOKED
						       : CUTOVER_DONE);
	} else {
		cutover_begin_step(c, CUTOVER_SWITCH);
		cutover_switch_to(c, &mark);
	}
}

/* The marks are read, and the record is up to date. */
static void failover_looked(struct cutover *c, const struct primary_status *now)
{
	bool is_primary = now->since_ms != 0 && now->side == cutover_side(c);

	if (is_primary && now->way == MARK_WAITING) {
		(void)snprintf(c->st.reason, sizeof c->st.reason,
			       "route %s has failed over already", c->name);
		repeat_failover(c, now);
	} else if (now->way == MARK_FINISHED) {
		cutover_abort(c, CUTOVER_ABORTED,
			      "the cutover of route %s is finished, and the "
			      "old store is out of date",
			      c->name);
	} else if (c->st.old_answers &&
		   (is_primary || (c->st.order.back && now->since_ms == 0))) {
		/* A store that does not answer may have a newer mark, which
		 * only a new switch outranks. */
		cutover_abort(c, CUTOVER_ABORTED,
			      "the %s of route %s is primary already; if it is "
			      "dead, run kvmirror failover %s%s",
			      c->st.order.back ? "source" : "target", c->name,
			      SHELL_WORD(c->name),
			      c->st.order.back ? "" : " --back");
	} else if (now->way == MARK_WAITING && !c->st.order.force) {
		cutover_abort(c, CUTOVER_ABORTED,
			      "that store has not rejoined since the last "
			      "failover, and lacks all changes since then; use "
			      "--force to make it primary anyway");
	} else if (!awaits_lead(c)) {
		cutover_job(c, facts_work, facts_done);
	}
}

/* ---- rejoin ---- */

static void rescue_moved(void *ctx)
{
	struct cutover *c = ctx;
	const struct kv_err *err = &rescue_result(c->rescue)->err;

	if (err->status != KV_OK) {
		cutover_abort(c, CUTOVER_FAILED,
			      "cannot save the old store's keys: %s",
			      err->text);
	} else if (c->pass != NULL && !c->pass->removed) {
		route_go_on(c->pass->route);
	}
	cutover_step_later(c);
}

/* Opens the file for the keys that the rejoin replaces. Its default name
 * depends on the failover, so that a second attempt finds it again. */
static int open_rescue(struct cutover *c, uint64_t failed_ms,
		       struct kv_err *err)
{
	const char *state = c->agent->p.state_path;
	struct agent_route *r = NULL;
	struct store *named = NULL;
	char *path = c->save != NULL
			 ? kv_strdup(c->save)
			 : rescue_path(state, c->name, failed_ms / 1000);
	char *escaped, *uri;
	struct stat file;
	int status;

	c->st.saved_file = path_absolute(path);
	escaped = mark_escape(slice_str(c->st.saved_file));
	uri = kv_asprintf("sqlite:%s", escaped);
	status = store_name(c->agent->p.registry, uri, &named, err);
	while (status == KV_OK && (r = agent_next(c->agent, r)) != NULL) {
		for (int side = 0; status == KV_OK && side < 2; side++) {
			struct store *used;

			status = store_name(c->agent->p.registry,
					    side == 0 ? r->conf.source
						      : r->conf.target,
					    &used, err);
			if (status == KV_OK && store_same_place(used, named)) {
				status = kv_fail(err, KV_BAD_ARGUMENT,
						 "%s is a store of route %s",
						 path, r->conf.name);
			}
			store_forget(used);
		}
	}
	if (status == KV_OK && stat(path, &file) == 0 && file.st_size > 0 &&
	    (uint64_t)file.st_mtime < failed_ms / 1000) {
		status =
		    kv_fail(err, KV_BAD_ARGUMENT,
			    "%s exists, and is older than the failover", path);
	}
	if (status == KV_OK) {
		status =
		    rescue_open(c->agent->p.registry, agent_sched(c->agent),
				uri, rescue_moved, c, &c->rescue, err);
	}
	store_forget(named);
	kv_free(path);
	kv_free(escaped);
	kv_free(uri);
	return status;
}

static void rejoin_looked(struct cutover *c, const struct primary_status *now)
{
	struct kv_err err = {0};

	if (now->since_ms == 0 || now->way == MARK_FINISHED ||
	    agent_find(c->agent, c->name) == NULL) {
		cutover_abort(c, CUTOVER_ABORTED,
			      "route %s does not wait for a store to rejoin",
			      c->name);
	} else if (now->side != cutover_side(c)) {
		cutover_set_direction(c, now->side == MARK_SOURCE);
		c->asked = false;
		cutover_step_later(c);
	} else if (now->way == MARK_RUNNING) {
		(void)snprintf(c->st.reason, sizeof c->st.reason,
			       "route %s is running already", c->st.to);
		cutover_succeed(c, c->st.order.dry_run ? CUTOVER_LOOKED
						       : CUTOVER_DONE);
	} else if (!c->st.old_answers) {
		cutover_abort(c, CUTOVER_ABORTED,
			      "the old store does not answer yet");
	} else if (!c->looked) {
		c->live = agent_find(c->agent, c->name);
		cutover_look(c);
	} else if (open_rescue(c, now->since_ms, &err) != KV_OK) {
		cutover_abort(c, CUTOVER_FAILED,
			      "cannot save the old store's keys: %.300s; name "
			      "another file with --save",
			      err.text);
	} else {
		cutover_prepare(c, CUTOVER_VERIFY);
	}
}

static void rescued(struct cutover *c)
{
	c->st.equal = c->adopt->equal;
	cutover_take_clients(c, &c->st.clients);
	rescue_finish(c->rescue);
	cutover_begin_step(c, CUTOVER_DRAIN);
}

static void made_equal(struct cutover *c)
{
	struct mark mark = {
	    .way = MARK_RUNNING,
	    .index = c->pass_index,
	    .time_ms = agent_find_record(c->agent, c->name)->row.cut_ms};

	cutover_begin_step(c, CUTOVER_SWITCH);
	cutover_switch_to(c, &mark);
}

/* Both passes run under the name of the route that runs afterwards. */
static void begin_pass(struct cutover *c, bool saves)
{
	struct conf_route conf;
	struct kv_err err = {0};

	if (cutover_next_conf(c, &conf, &err) != KV_OK) {
		cutover_abort(c, CUTOVER_FAILED, "%s", err.text);
		return;
	}
	conf.delete_policy = CONF_DELETE_OWNED;
	conf.max_delete = (struct conf_max_delete){CONF_FUSE_PERCENT, 100};
	/* A value that was written since the first pass is not saved. */
	conf.conflict = CONF_STOP;
	conf.drift = CONF_DRIFT_REPAIR;
	conf.counters = CONF_COUNTERS_DROP;
	if (conf.leases == CONF_LEASES_KEEP && !saves) {
		conf.leases =
		    CONF_LEASES_SKIP; /* left to the route that follows */
	}
	if (saves) {
		adopt_clear(c->adopt);
		c->adopt->rescue = c->rescue;
	}
	cutover_run_pass(c, &conf, saves, saves ? rescued : made_equal);
}

/* ---- forget ---- */

/* Other agents would restore a deleted mark from their records, as after a
 * wipe. So with `ha`, a newer mark at the source outranks it instead. */
static void forget_looked(struct cutover *c, const struct agent_cut *cut)
{
	(void)snprintf(c->st.reason, sizeof c->st.reason,
		       "forgotten: the source is primary");
	if (cut->row.cut_ms == 0) {
		cutover_succeed(c, CUTOVER_DONE);
	} else if (!c->st.old_answers) {
		cutover_abort(
		    c, CUTOVER_FAILED,
		    "both stores must answer, but the source does not");
	} else {
		cutover_set_direction(c, true);
		if (!awaits_lead(c)) {
			cutover_begin_step(c, CUTOVER_SWITCH);
			cutover_switch_to(c,
					  &(struct mark){.way = MARK_RUNNING});
		}
	}
}

/* ---- the steps ---- */

void failover_step(struct cutover *c)
{
	const struct agent_cut *cut = agent_find_record(c->agent, c->name);
	struct primary_status now = {0};

	if (c->st.order.kind == CUTOVER_FORGET && c->has_ha) {
		forget_looked(c, cut);
	} else if (c->st.order.kind == CUTOVER_FORGET) {
		cutover_begin_step(c, CUTOVER_SWITCH);
		cutover_switch_to(c, NULL);
	} else if (c->st.step == CUTOVER_LOOK) {
		(void)primary_status_of(&cut->row, &now);
		(c->st.order.kind == CUTOVER_REJOIN ? rejoin_looked
						    : failover_looked)(c, &now);
	} else if (c->st.step == CUTOVER_VERIFY) {
		begin_pass(c, true);
	} else if (rescue_result(c->rescue)->finished) {
		POINT("rejoin.saved");
		c->st.saved = rescue_result(c->rescue)->keys;
		c->st.is_saved = true;
		begin_pass(c, false);
	}
}
