/* route_reconcile.c: the stages of a reconcile. The first copy is a reconcile
 * with an empty ledger.
 *
 *   PREPARE   empties the lists of quarantined, foreign and held keys
 *   (RECOVER) settles open writes, see route_recover.c
 *   WATCH     opens the watch: changes during the scan go into the backlog
 *   SEED      compares both stores and writes the differences. Deletes go into
 *             the backlog; at the end the fuse counts them. Changes of the
 *             source leave it before, see route_meanwhile.c
 *   CATCHUP   one-shot: waits until the watch has reached the end of the scan
 *   QUIET     the watch reads nothing more
 *   BACKLOG   applies the backlog
 *   FINISH    saves the checkpoint, then FOLLOW, or RELEASE and DONE
 *
 * A dry run has SEED alone, and reports what a run would do (plan.h). A pass
 * that only makes the ledger (read/switch/adopt.h) has no watch and no CATCHUP:
 * whoever follows later begins at the index of the scan.
 */
#include "agent/context/lost_ledger.h"
#include "agent/context/position.h"
#include "agent/context/text/scheme.h"
#include "agent/context/text/topic.h"
#include "agent/read/switch/adopt.h"
#include "agent/route/env_life.h"
#include "agent/route/identity/fingerprint.h"
#include "agent/route/route_int.h"
#include "agent/rules/advice/ways_out.h"
#include "agent/write/history.h"
#include "agent/write/reverse.h"
#include "state/commit.h"
#include "store/base/log.h"

/* ---- PREPARE, WATCH ---- */

/* The source was replaced. Saves the open intents again without their indexes,
 * which mean nothing in the new history: the next start may find them still
 * open. Keys to reread have no index, and keep their own batches. */
static void forget_intent_indexes(struct route_load *l, struct state_commit *c)
{
	struct state_intent *writes =
	    arena_alloc(&l->arena, (l->n + 1) * sizeof *writes);
	int64_t *ids = arena_alloc(&l->arena, (l->n + 1) * sizeof *ids);
	size_t n = 0;

	for (size_t i = 0; i < l->n; i++) {
		if (!l->intents[i].to_reread) {
			l->intents[i].source_index = 0;
			writes[n] = l->intents[i];
			ids[n++] = l->ids[i];
		}
	}
	c->close_intents = ids;
	c->n_close_intents = n;
	c->keep_intents = writes;
	c->n_keep_intents = n;
	c->keep_id = &l->kept;
}

/* An open put shows that the source had the key again. If it is missing once
 * more, an earlier release must not cover that delete. */
static void unhold_open_puts(struct route_load *l, struct state_commit *c)
{
	struct slice *keys = arena_alloc(&l->arena, (l->n + 1) * sizeof *keys);

	for (size_t i = 0; i < l->n; i++) {
		if (!l->intents[i].to_reread && !l->intents[i].is_delete) {
			keys[c->n_unhold++] = l->intents[i].key;
		}
	}
	c->unhold = keys;
}

static void prepare_work(void *ctx)
{
	struct route *r = ctx;
	struct route_load *l = &r->load;
	struct state_commit c = {.route = r->env.route,
				 .clear_held = true,
				 .clear_foreign = true,
				 .clear_quarantine = true,
				 .checkpoint = &r->scan.cp};

	/* Contested keys stay listed. In a pair, the other route has left their
	 * changes to this one, and the scan may find nothing to do about them.
	 */
	c.quarantine = l->contested;
	c.n_quarantine = l->n_contested;
	/* Tombstones have indexes of the source. */
	c.purge_tombstones =
	    r->scan.source_history != HISTORY_SAME ? INT64_MAX : 0;
	if ((r->scan.needs_deleted &&
	     revived_load(&r->env, l->reverse_name, &r->scan.deleted,
			  &r->scan.err) != KV_OK) ||
	    r->p.dry_run) {
		return;
	}
	unhold_open_puts(l, &c);
	if (r->scan.source_history == HISTORY_REPLACED) {
		forget_intent_indexes(l, &c);
	}
	if (state_commit(r->env.state, &c, &r->scan.err) != KV_OK) {
		return;
	}
	for (size_t i = 0; c.n_keep_intents > 0 && i < l->n; i++) {
		if (!l->intents[i].to_reread) {
			l->ids[i] = l->kept;
		}
	}
	r->scan.err.status =
	    state_backlog_clear(r->env.state, r->env.route, &r->scan.err);
}

static void prepare_done(void *ctx)
{
	struct route *r = ctx;

	revived_begin(&r->env, &r->scan.deleted);
	if (r->scan.err.status == KV_OK && !r->p.dry_run) {
		env_lists_emptied(&r->env);
	}
	route_end_work(r, &r->scan.err);
}

/* Runs a job of PREPARE or FINISH with a copy of the checkpoint. */
static void submit(struct route *r, void (*work)(void *ctx),
		   void (*done)(void *ctx))
{
	r->scan.cp = r->env.pos.cp;
	r->scan.source_history = r->env.history.source;
	kv_err_clear(&r->scan.err);
	scope_submit(&r->run, &r->scan.job, r->env.worker, work, done, r);
}

void route_begin_prepare(struct route *r)
{
	bool has_listed =
	    r->env.lists.quarantine > 0 ||
	    filter_log_unlisted(&r->seed.filters, &r->env) != NULL;

	r->scan.has_emptied_lists = r->scan.has_emptied_lists || has_listed;
	/* The scan finds these out again. */
	r->env.leases.doubts_copies = false;
	r->env.leases.left_out = 0;
	position_set_lacks_leased(&r->env, false);
	verifier_reconcile_begins(&r->verify);
	env_limit(&r->env, true);
	copy_begin(&r->copy);
	delete_reconcile_begins(&r->env);
	lost_ledger_reconcile_begins(&r->env, r->scan.has_met_copy);
	if (r->env.history.source == HISTORY_REPLACED) {
		env_forget_witnesses(&r->env);
	}
	if (r->p.dry_run) {
		route_give_intents_to_scan(r);
	} else {
		position_set_incomplete(&r->env);
	}
	if (r->p.dry_run && r->env.route == 0) {
		r->work = WORK_DONE; /* the state knows nothing of it */
	} else {
		r->scan.needs_deleted = revived_needs_list(&r->env);
		submit(r, prepare_work, prepare_done);
	}
}

/* The watch is open before the first page is read, so that no change is missed
 * between the two. */
void route_begin_watch(struct route *r)
{
	route_open_watch(r, FOLLOW_DRAIN, 0);
}

/* ---- SEED ---- */

/* Must the deletes of the scan wait? Either way the source is asked for each
 * key by name, and upkeep/held.c judges again those that it confirms. */
static bool scan_deletes_must_wait(struct route *r, char *reason, size_t cap)
{
	struct delete_load load = {
	    .ours = r->seed.deletes,
	    .directories = r->seed.directories.n,
	    .foreign = r->seed.foreign_deletes,
	    .keys = KV_MAX(r->env.lists.keys, r->scan.keys),
	    .ignored = delete_ignored_rows(&r->env.lists),
	    .source_empty = r->held.source_empty};

	if (!delete_judge_scan(&r->env, &load, reason, cap)) {
		return false;
	}
	if (load.source_empty && r->seed.emptiness.has_parent) {
		delete_judge_emptied(&r->env, load.ours, load.foreign);
	}
	return true;
}

/* The keys that were created again have waited in the backlog for this. */
static void note_loss(struct route *r)
{
	if (delete_would_wait(&r->env, r->seed.lost) &&
	    r->env.fuse.loss_index == 0) {
		delete_note_loss(&r->env, r->scan.end_index, false);
	}
}

/* A single pass that loads a file, or lets the target win, adds keys to a live
 * tree. A switch, or the release of a doubt, has looked at both stores. */
static bool expects_other_keys(const struct route *r)
{
	const struct route_env *env = &r->env;
	bool is_file = scheme_is(env->conf->source, "file") ||
		       scheme_is(env->conf->source, "sqlite");

	if (env->conf->has_delete ||
	    env->conf->delete_policy != CONF_DELETE_OWNED || env->pair.active ||
	    env->shared.n_others > 0) {
		return true;
	}
	if (!r->p.follow &&
	    (is_file || env->conf->conflict == CONF_TARGET_WINS)) {
		return true;
	}
	return env->conf->way_back || env->adopt != NULL || env->rejoins ||
	       env->pos.cp.doubt.released != 0;
}

/* See context/lost_ledger.h. */
static bool has_met_earlier_copy(const struct route *r)
{
	if (r->env.pos.cp.counters.reconciles > 0 || r->seed.extra == 0 ||
	    lost_ledger_holds(&r->env) || expects_other_keys(r)) {
		return false;
	}
	return 2 * (r->scan.met_before + r->seed.met) > r->seed.names;
}

/* The dry run has reported every key. Ends it, with HELD if a run would hold
 * its deletes. */
static void end_dry_run(struct route *r)
{
	struct delete_load confirmed = {.ours = r->plan.ours,
					.directories = r->plan.directories.n,
					.foreign = r->plan.foreign,
					.keys = r->plan.keys,
					.ignored = r->plan.ignored};
	char reason[KV_ERR_TEXT_MAX];

	if (route_end_count(r)) {
		route_done(r, KV_OK);
	} else if (r->seed.stop_reason[0] != '\0') {
		route_hold(r, WAIT_CONFLICT, r->seed.stop_reason);
	} else if (scan_deletes_must_wait(r, reason, sizeof reason) &&
		   held_cause(&r->held, confirmed, reason, sizeof reason) !=
		       STATE_HOLD_NONE) {
		route_hold(r, WAIT_DELETES_HELD, reason);
	} else if (has_met_earlier_copy(r) ||
		   (lost_ledger_holds(&r->env) && r->seed.extra > 0)) {
		lost_ledger_explain(&r->env, r->seed.extra, reason,
				    sizeof reason);
		route_hold(r, WAIT_LEDGER_LOST, reason);
	} else {
		route_done(r, KV_OK);
	}
}

/* The scan is over, and it is known what the source's URI leaves out: logs it
 * and goes on. */
static void on_left_out(struct left_out *b)
{
	struct route *r = kv_container_of(b, struct route, left_out.found);
	char reason[KV_ERR_TEXT_MAX];

	route_wake(r);
	if (r->run.canceled) {
		return;
	}
	left_out_watch_log(&r->left_out);
	if (r->p.dry_run) {
		left_out_finish_forecast(b, r->seed.forecast);
		end_dry_run(r);
	} else if (has_met_earlier_copy(r)) {
		r->scan.has_met_copy = true;
		route_restart(r, "the target has an earlier copy");
	} else {
		(void)scan_deletes_must_wait(r, reason, sizeof reason);
		note_loss(r);
		r->work = WORK_DONE;
	}
}

void route_begin_seed(struct route *r)
{
	position_scan_begins(&r->env, r->follow.position);
	r->scan.run = r->check.source.run;
	r->scan.keys = r->env.lists.keys;
	r->scan.met_before =
	    r->env.pos.cp.counters.adopted + r->env.pos.cp.counters.conflicts;
	plan_begin(&r->plan);
	seed_start(&r->seed, r->p.dry_run);
	route_meanwhile_begin(r);
	left_out_begin(&r->left_out.found, r->env.source, on_left_out);
}

static void on_seed_end(struct seed *s)
{
	struct route *r = s->ctx;

	memcpy(r->scan.unowned, s->unowned, sizeof r->scan.unowned);
	if (r->stage == STAGE_COUNT) {
		(void)route_end_count(r);
		route_work_done(r, STAGE_COUNT);
		return;
	}
	r->scan.end_index = seed_source_end(s);
	r->held.source_empty = emptiness_is_empty(&s->emptiness);
	if (s->stopped) {
		route_hold(r, WAIT_CONFLICT, s->stop_reason);
		return;
	}
	if (r->p.dry_run) {
		plan_flush(&r->plan);
		return;
	}
	left_out_find(&r->left_out.found, r->env.source,
		      seed_source_count(s) == 0, on_left_out);
}

static void on_seed_moved(struct seed *s)
{
	route_progress(s->ctx);
}

static void on_seed_trouble(struct seed *s, const struct kv_err *err)
{
	route_scan_trouble(s->ctx, err);
}

static void on_seed_aborted(struct seed *s)
{
	route_wake(s->ctx);
}

/* ---- a dry run ---- */

static void on_decision(struct seed *s, const struct seed_decision *d)
{
	struct route *r = s->ctx;

	route_count_decision(r, d);
	if (r->stage == STAGE_COUNT) {
		return;
	}
	plan_add(&r->plan, d);
	if (plan_is_full(&r->plan)) {
		s->waits_for_owner = true;
		plan_flush(&r->plan);
	}
}

static void on_plan_line(struct plan *p, const struct route_plan *line)
{
	struct route *r = kv_container_of(p, struct route, plan);

	if (r->p.plan != NULL) {
		r->p.plan(r, line, r->p.ctx);
	}
}

static void on_plan_done(struct plan *p)
{
	struct route *r = kv_container_of(p, struct route, plan);

	if (!seed_is_idle(&r->seed)) {
		seed_go_on(&r->seed);
	} else {
		left_out_find(&r->left_out.found, r->env.source,
			      seed_source_count(&r->seed) == 0, on_left_out);
	}
}

static void on_plan_trouble(struct plan *p, const struct kv_err *err)
{
	route_trouble(kv_container_of(p, struct route, plan), err);
}

static void on_plan_canceled(struct plan *p)
{
	route_wake(kv_container_of(p, struct route, plan));
}

/* ---- CATCHUP, QUIET, BACKLOG, FINISH ---- */

void route_begin_catchup(struct route *r)
{
	if (r->follow.mode == FOLLOW_OFF) {
		route_open_watch(r, FOLLOW_DRAIN,
				 KV_MAX(seed_source_low(&r->seed), 1));
	}
	follow_want(&r->follow, r->scan.end_index);
}

void route_begin_quiet(struct route *r)
{
	scout_stop(&r->scout);
	follow_pause(&r->follow);
	r->work = WORK_DONE;
}

void route_begin_backlog(struct route *r)
{
	history_set_stamped(&r->env, true);
	position_scan_ends(&r->env, r->follow.position);
	backlog_drain(&r->backlog);
}

/* The reconcile that a person has asked for is done. */
static int end_order(struct route *r)
{
	struct state_orders *o = &r->load.orders;
	const char *name = r->p.conf->name;
	int rv = state_orders_load(r->env.state, name, o, &r->scan.err);

	if (rv == KV_OK && o->reconcile_ms != 0) {
		o->reconcile_ms = 0;
		rv = state_orders_save(r->env.state, name, o, &r->scan.err);
	}
	r->scan.err.status = rv;
	return rv;
}

static void finish_work(void *ctx)
{
	struct route *r = ctx;
	struct state_commit c = {.route = r->env.route,
				 .checkpoint = &r->scan.cp,
				 .end_held = true,
				 .purge_tombstones = r->scan.purge_to};

	if (r->scan.follows_forget &&
	    route_order_sharers(r->env.state, &r->load, &r->scan.err) !=
		KV_OK) {
		return;
	}
	if (state_commit(r->env.state, &c, &r->scan.err) == KV_OK &&
	    end_order(r) == KV_OK) {
		r->scan.err.status = state_count_lists(
		    r->env.state, r->env.route, &r->load.counts, &r->scan.err);
	}
}

static void finish_done(void *ctx)
{
	struct route *r = ctx;

	if (r->scan.err.status == KV_OK && r->scan.follows_forget) {
		route_restart_sharers(r);
	}
	if (r->scan.err.status == KV_OK && !r->run.canceled) {
		position_saved(&r->env, r->scan.cp.index);
		env_take_counts(&r->env, &r->load.counts);
		r->u.orders = r->load.orders;
		lag_reconciled(&r->lag);
		r->reconciled_ms = sched_wall(r->env.sched);
		verifier_reconciled(&r->verify, &r->seed.progress);
		copy_end(&r->copy);
		route_restart_later_sharers(r);
		position_set_settings_pass(&r->env, false);
		route_progress(r);
	}
	route_end_work(r, &r->scan.err);
}

/* The reconcile is over: the target has every change up to the watch's
 * position, or, without a watch, up to the index of the scan. */
static void end_reconcile(struct route *r)
{
	const struct state_checkpoint *cp = &r->env.pos.cp;
	bool watched = r->follow.mode != FOLLOW_OFF;

	r->scan.follows_forget = cp->doubt.released == STATE_RELEASED_FORGET;
	if (r->env.history.source == HISTORY_REPLACED ||
	    r->env.history.target != HISTORY_SAME) {
		verifier_outdate(&r->verify);
	}
	if (r->env.adopt != NULL && r->env.adopt->copied_until != 0) {
		position_edit_acls(&r->env)->copied_until =
		    r->env.adopt->copied_until;
	}
	if (r->seed.has_released && r->held.source_empty) {
		position_edit_counters(&r->env)->met_before =
		    state_keys_met(&cp->counters);
	}
	/* The run is known only if the source has not restarted during the
	 * scan. */
	env_reconciled(
	    &r->env,
	    watched ? r->follow.position
		    : scout_covers(&r->scout, seed_source_low(&r->seed)),
	    watched || (seed_source_is_one(&r->seed) && !r->scout.found),
	    r->scan.run == r->check.source.run ? r->scan.run : 0);
	r->scan.has_emptied_lists = false;
	r->seed.has_new_filters = false;
	r->restart.reconciles = false;
	r->scan.has_begun_again = r->scan.has_met_copy = false;
	r->restart.why = NULL;
	if (r->trouble.history_lost) {
		r->trouble.history_lost = false;
		r->trouble.recovered_ms = sched_now(r->env.sched);
	}
	/* Deletes count as held until they are judged. */
	r->held.why = r->env.lists.held > 0 ? wait_reason_of_deletes(&cp->hold)
					    : WAIT_NONE;
	r->env.counts.reconciles[r->restart.why_class]++;
	LOG_STEP("reconciled", LOG_S("route", r->p.conf->name),
		 LOG_U("index", cp->index), LOG_U("scanned", r->seed.scanned),
		 LOG_U("written", r->env.counts.written - r->copy.written),
		 LOG_U("quarantine", r->env.lists.quarantine),
		 LOG_U("foreign", r->env.lists.foreign));
}

void route_begin_finish(struct route *r)
{
	if (r->previous != STAGE_FINISH) {
		end_reconcile(r);
	}
	r->scan.purge_to =
	    reverse_needs_tombstones(&r->env) ? 0 : r->scan.cp.index;
	submit(r, finish_work, finish_done);
}

static void on_backlog_end(struct backlog *d)
{
	route_work_done(d->ctx, STAGE_BACKLOG);
	route_meanwhile_sent(d->ctx);
}

static void on_backlog_moved(struct backlog *d)
{
	struct route *r = d->ctx;

	seed_given_back(&r->seed);
	route_progress(r);
}

static void on_backlog_trouble(struct backlog *d, const struct kv_err *err)
{
	route_trouble(d->ctx, err);
}

static void on_backlog_conflict(struct backlog *d, const char *reason)
{
	route_hold(d->ctx, WAIT_CONFLICT, reason);
}

static void on_backlog_aborted(struct backlog *d)
{
	route_wake(d->ctx);
}

void route_reconcile_init(struct route *r)
{
	uint32_t window = r->p.window == 0 ? SEED_WINDOW_MAX : r->p.window;

	seed_init(&r->seed, &r->env, window, r);
	r->seed.end = on_seed_end;
	r->seed.moved = on_seed_moved;
	r->seed.trouble = on_seed_trouble;
	r->seed.aborted = on_seed_aborted;
	r->seed.decision = on_decision;
	plan_init(&r->plan, &r->env);
	r->plan.report = on_plan_line;
	r->plan.done = on_plan_done;
	r->plan.trouble = on_plan_trouble;
	r->plan.canceled = on_plan_canceled;
	backlog_init(&r->backlog, &r->env, r);
	r->backlog.end = on_backlog_end;
	r->backlog.moved = on_backlog_moved;
	r->backlog.trouble = on_backlog_trouble;
	r->backlog.conflict = on_backlog_conflict;
	r->backlog.aborted = on_backlog_aborted;
}
