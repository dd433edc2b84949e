/* leader_progress.c: lets a standby find out how far the leader has come, for
 * `wait`. A round ends by canceling the scope. */
#include "agent/process/ha/leader_progress.h"

#include <stdio.h>

#include "agent/process/agent_int.h"
#include "agent/process/ha/fitness.h"
#include "agent/process/ha/key_check.h"
#include "agent/read/change.h"
#include "agent/read/sample.h"
#include "agent/route/identity/fingerprint.h"
#include "agent/rules/identity/identity.h"
#include "agent/upkeep/compare/quick_check.h"
#include "agent/upkeep/known.h"
#include "agent/upkeep/status/lag.h"

#define PAUSE_MS 300 /* between two rounds, at least */
/* A status in the journal that is younger is proof enough for a look. */
#define RECENT_MS 2000
#define NEWEST_KEYS 8 /* are read at the source */

struct leader_progress {
	struct agent_route *r; /* NULL: closed, and freed when it is idle */
	struct scope scope;
	struct sched_task task;
	uint64_t proven_ms;	  /* the target has what the source had then */
	struct lag_moment now;	  /* of this round */
	struct lag_moment oldest; /* that is not proven; asked_ms 0: none */
	uint64_t checkpoint;	  /* in the last round */
	uint64_t next_ms;	  /* of the next round */
	char why[KV_ERR_TEXT_MAX];
	enum { FOUND_NOTHING, FOUND_WORK, FOUND_ERROR } found;
	uint64_t
	    looked_ms; /* as proven_ms, but perhaps without a quick check */
	uint64_t saved_ms, known_ms; /* see lag_proof */
	bool is_look;		     /* this round; see leader_progress_look */
	bool looker_waits;
	const struct leader_progress_looker *looker; /* or NULL */

	struct scope_work request;
	struct lead_read read;
	struct store_scan scan;
	struct store_watch *watch;
	struct store_next next;
	struct scope_job job;
	char *name;
	struct arena arena;
	struct state_summary *saved; /* in the arena, or NULL */
	struct state_list_counts lists;
	size_t n_contested;
	struct slice *deleted; /* keys of the target, in next.batch */
	size_t n_deleted;
	bool is_last_batch;
	uint64_t since; /* the index after which this round reads the changes */
	uint64_t copied_to; /* the source's index at the last proof */
	uint64_t lost_at;   /* a checkpoint that the source has compacted */
	struct state_intent *intents; /* open ones, in the arena */
	size_t n_intents;
	struct state_row *newest; /* of the ledger, in the arena */
	size_t n_newest;
	struct sample witnesses; /* their keys at the source */
	struct kv_err err;

	/* As much of a route as `known`, `quick` and `check` need. */
	struct route_env env;
	struct upkeep upkeep;
	struct known known;
	struct quick_check quick;
	struct key_check check;
};

static void end_round(struct leader_progress *p, const char *why)
{
	uint64_t now = sched_now(p->scope.sched);

	(void)snprintf(p->why, sizeof p->why, "%s", why);
	p->found = FOUND_WORK;
	/* Rounds that read a large tree get longer pauses. */
	p->next_ms = now + KV_MAX(PAUSE_MS, now - p->now.asked_ms);
	if (p->watch != NULL) {
		store_watch_close(p->watch);
		p->watch = NULL;
	}
	scope_cancel(&p->scope);
}

static bool goes_on(struct leader_progress *p, const struct kv_err *err)
{
	if (!p->scope.canceled && err->status != KV_OK) {
		end_round(p, err->text);
		p->found = FOUND_ERROR;
	}
	return !p->scope.canceled;
}

static const char behind[] = "the leader has not copied the latest changes";
static const char went_back[] = "the source was replaced or restored, and the "
				"leader has not compared it yet";

static void prove(struct leader_progress *p, uint64_t when_ms)
{
	p->looked_ms = KV_MAX(p->looked_ms, when_ms);
	if (!p->is_look) {
		p->proven_ms = KV_MAX(p->proven_ms, when_ms);
	}
}

static void caught_up(struct leader_progress *p)
{
	prove(p, p->now.asked_ms);
	p->copied_to = p->now.index;
	p->oldest.asked_ms = 0;
	end_round(p, behind);
	p->found = FOUND_NOTHING;
}

/* ---- the changes since the checkpoint ----
 *
 * The leader may have copied them without a segment, so their keys are compared
 * with the target: first those that the notes name, then those that a watch of
 * the source reports. */

static void pull(struct leader_progress *p);

/* False: the round has ended. */
static bool are_keys_copied(struct leader_progress *p)
{
	if (goes_on(p, &p->check.err) && !p->check.is_copied) {
		end_round(p, behind);
	}
	return !p->scope.canceled;
}

static void batch_checked(void *ctx)
{
	struct leader_progress *p = ctx;

	if (!are_keys_copied(p)) {
		return;
	}
	if (p->is_last_batch) {
		caught_up(p);
	} else {
		pull(p);
	}
}

/* A delete matters only if the key has a copy. */
static void deleted_work(void *ctx)
{
	struct leader_progress *p = ctx;
	struct state_row row;
	size_t n = 0;

	for (size_t i = 0; i < p->n_deleted; i++) {
		if (state_ledger_get(p->env.state, p->env.route, &p->deleted[i],
				     1, &row, NULL) != KV_OK ||
		    row.kind != STATE_ROW_NONE) {
			p->deleted[n++] = p->deleted[i];
		}
	}
	p->n_deleted = n;
}

static void deleted_done(void *ctx)
{
	struct leader_progress *p = ctx;
	struct store_batch *b = p->next.batch;

	p->is_last_batch = !b->init && !b->partial && b->index >= p->now.index;
	for (size_t i = 0; i < p->n_deleted; i++) {
		key_check_add(&p->check, p->deleted[i]);
	}
	store_batch_free(b);
	if (!p->scope.canceled) {
		key_check_start(&p->check);
	}
}

/* Each agent numbers the changes of a folder or a file by itself, so the
 * leader's checkpoint says nothing about this agent's indexes. */
static bool has_own_indexes(const struct leader_progress *p)
{
	return store_capabilities(p->r->source)->local_indexes;
}

/* The source has compacted the changes since the checkpoint. */
static void list_changes(struct leader_progress *p)
{
	bool checks_all = has_own_indexes(p) && p->since == p->checkpoint;

	p->is_last_batch = true;
	p->lost_at = p->checkpoint;
	key_check_changed(&p->check, checks_all ? 0 : p->since);
}

static void next_cb(struct store_next *req)
{
	struct leader_progress *p = req->data;
	const struct store_batch *b = req->batch;

	(void)scope_end(&p->request);
	if (req->err.status == KV_HISTORY_LOST && !p->scope.canceled) {
		list_changes(p);
		return;
	}
	if (!goes_on(p, &req->err)) {
		store_batch_free(req->batch);
		return;
	}
	p->deleted = arena_alloc(&p->arena, (b->n + 1) * sizeof *p->deleted);
	p->n_deleted = 0;
	for (size_t i = 0; i < b->n && !p->scope.canceled; i++) {
		const struct store_change *change = &b->changes[i];
		const struct conf_route *conf = &p->r->conf;
		struct slice key;

		/* A watch that compares lists also reports older keys that the
		 * ledger lacks, such as quarantined ones. */
		if (!filter_pass(conf, change->key) ||
		    (change->action != STORE_DELETE &&
		     change->index <= p->since)) {
			continue;
		}
		if (mapping_to_target(p->env.mapping, change->key, &p->arena,
				      &key, NULL) != KV_OK) {
			continue; /* it cannot be copied */
		}
		if (change_is_delete(conf, change)) {
			p->deleted[p->n_deleted++] = key;
		} else {
			key_check_add(&p->check, key);
		}
	}
	scope_submit(&p->scope, &p->job, p->env.worker, deleted_work,
		     deleted_done, p);
}

static void pull(struct leader_progress *p)
{
	p->next =
	    (struct store_next){.want = p->now.index, .cb = next_cb, .data = p};
	if (store_watch_next(p->watch, &p->next) == KV_OK) {
		scope_begin(&p->scope, &p->request, NULL, NULL);
	} else {
		(void)goes_on(p, &p->next.err);
	}
}

static void watch(struct leader_progress *p)
{
	struct store_watch_params params = {.after = p->since};

	p->env.lists.held = p->lists.held;
	p->env.lists.keys = p->lists.keys;
	params.known = known_list(&p->known, params.after);
	p->watch = store_watch_open(p->r->source, &params);
	pull(p);
}

static void intents_checked(void *ctx)
{
	struct leader_progress *p = ctx;

	if (are_keys_copied(p)) {
		p->check.done = batch_checked;
		watch(p);
	}
}

/* To list a large tree for each `status` would be too slow. */
static bool continues_last_proof(const struct leader_progress *p)
{
	return p->is_look && p->lost_at == p->checkpoint &&
	       IN(p->checkpoint, p->copied_to, p->now.index);
}

static void check_intents(struct leader_progress *p)
{
	p->since = continues_last_proof(p) ? p->copied_to : p->checkpoint;
	key_check_clear(&p->check);
	p->env.source = p->r->source;
	for (size_t i = 0; i < p->n_intents; i++) {
		key_check_add(&p->check, p->intents[i].key);
	}
	p->check.done = intents_checked;
	key_check_start(&p->check);
}

/* ---- the checkpoint ---- */

static void compare(struct leader_progress *p,
		    const struct store_origin *source)
{
	const struct state_checkpoint *cp = &p->saved->checkpoint;
	bool rests = cp->index == p->checkpoint;

	p->now.index = source->index;
	p->checkpoint = cp->index;
	if (source->index < p->oldest.index) {
		p->oldest = (struct lag_moment){0}; /* the source went back */
	}
	if ((source->index < cp->index && !has_own_indexes(p)) ||
	    cp->source.history != HISTORY_SAME ||
	    identity_judge_across_uris(cp->source.identity, source->identity) ==
		HISTORY_REPLACED) {
		end_round(p, went_back);
		return;
	}
	/* A busy source is always ahead of the journal. */
	if (p->oldest.asked_ms == 0 || p->oldest.index <= cp->index) {
		prove(p, p->oldest.asked_ms);
		p->oldest = p->now;
	}
	if (source->index == cp->index) {
		caught_up(p);
	} else if (!fingerprint_has_filters_of(p->saved->filters,
					       &p->r->conf)) {
		end_round(p, "this agent has other filters than the leader, "
			     "and cannot tell what is copied; ask the leader");
		p->found = FOUND_ERROR;
	} else if ((rests || p->is_look) && cp->index != 0) {
		check_intents(p);
	} else {
		end_round(p, behind);
	}
}

static void index_cb(struct store_scan *scan)
{
	struct leader_progress *p = scan->data;

	(void)scope_end(&p->request);
	if (goes_on(p, &scan->err)) {
		compare(p, &scan->page->origin);
	}
	store_page_free(scan->page);
}

static void ask_index(struct leader_progress *p)
{
	upkeep_ask_index(&p->upkeep, &p->request, p->r->source, &p->scan,
			 index_cb, p);
	(void)goes_on(p, &p->scan.err);
}

/* ---- the source's history ---- */

static void witnesses_cb(struct sample *s)
{
	struct leader_progress *p = s->data;
	bool has_older = sample_count(s, ROW_OLDER) > 0;

	p->err = s->err;
	sample_free(s);
	(void)scope_end(&p->request);
	if (!goes_on(p, &p->err)) {
		return;
	}
	if (has_older) {
		end_round(p, went_back);
	} else {
		ask_index(p);
	}
}

static void cancel_witnesses(void *sample)
{
	sample_cancel(sample);
}

/* A restored source may keep its identity, and reach the checkpoint's index
 * again. Then only a key that is older than its row shows the restore. */
static void read_witnesses(struct leader_progress *p)
{
	if (p->n_newest == 0 || has_own_indexes(p)) {
		ask_index(p);
		return;
	}
	p->witnesses = (struct sample){.store = p->r->source,
				       .side = ROW_AT_SOURCE,
				       .mapping = p->env.mapping,
				       .cb = witnesses_cb,
				       .data = p};
	sample_add(&p->witnesses, p->newest, p->n_newest);
	scope_begin(&p->scope, &p->request, cancel_witnesses, &p->witnesses);
	sample_read(&p->witnesses);
}

/* ---- the target ---- */

static void refreshed_cb(struct lead_read *q)
{
	struct leader_progress *p =
	    kv_container_of(q, struct leader_progress, read);

	(void)scope_end(&p->request);
	quick_check_go_on(&p->quick, &q->err);
}

static void refresh(void *ctx)
{
	struct leader_progress *p = ctx;

	p->read = (struct lead_read){.done = refreshed_cb};
	scope_begin(&p->scope, &p->request, NULL, NULL);
	lead_read(agent_lead(p->r), &p->read);
}

static void quick_check_done(void *ctx)
{
	struct leader_progress *p = ctx;

	if (!goes_on(p, &p->quick.err)) {
		return;
	}
	if (p->quick.verdict != QUICK_INTACT) {
		end_round(p, "keys at the target are missing or outdated, and "
			     "the leader has not compared them yet");
		return;
	}
	read_witnesses(p);
}

static void fill_env(struct leader_progress *p)
{
	const struct route_env *env = route_env_of(p->r->route);

	p->env.route = p->saved->route;
	p->env.target = env->target;
	p->env.pair.active = env->pair.active || env->pair.reverse != NULL;
	p->env.shared.n_others = env->shared.n_others;
}

static void start_quick_check(struct leader_progress *p)
{
	p->quick = (struct quick_check){.env = &p->env,
					.scope = &p->scope,
					.refresh = refresh,
					.done = quick_check_done,
					.ctx = p};
	quick_check_start(&p->quick);
}

/* ---- the journal ---- */

/* Why the leader does not follow the source; NULL: it does. */
static const char *find_obstacle(const struct leader_progress *p)
{
	const struct state_summary *s = p->saved;
	struct route_status st = {0};
	const char *doubt =
	    s == NULL ? NULL : fitness_doubt_stores(p->r, s->stores);

	if (doubt != NULL) {
		return doubt;
	}
	if (s == NULL || !s->checkpoint.complete) {
		return "the leader has not finished comparing both stores";
	}
	route_orders_status(&s->orders, sched_wall(p->scope.sched), &st);
	if (st.paused) {
		return "the route is paused";
	}
	if (s->live.error[0] != '\0') {
		return s->live.error;
	}
	if (s->checkpoint.doubt.hold != 0) {
		return "the route is in doubt, and waits for a person";
	}
	if (s->live.held[0] != '\0' && s->held == 0) {
		return s->live.held; /* a conflict has stopped it */
	}
	if (!p->is_look && lead_bulletin(agent_lead(p->r))->is_comparing) {
		return "the leader is still comparing both stores";
	}
	return lists_lack_room(&p->lists, p->n_contested) > 0
		   ? "the target has no room for new values"
		   : NULL;
}

static void saved_work(void *ctx)
{
	struct leader_progress *p = ctx;

	p->err.status = state_summary_of(p->env.state, p->name, &p->arena,
					 &p->saved, &p->err);
	if (p->err.status == KV_OK && p->saved != NULL) {
		p->err.status = state_count_lists(p->env.state, p->saved->route,
						  &p->lists, &p->err);
	}
	if (p->err.status == KV_OK && p->saved != NULL) {
		p->err.status =
		    contested_count(p->env.state, p->saved->route, &p->lists,
				    &p->n_contested, &p->err);
	}
	if (p->err.status == KV_OK && p->saved != NULL) {
		int64_t *ids;

		p->err.status = state_intents_load(
		    p->env.state, p->saved->route, &p->arena, &p->intents, &ids,
		    &p->n_intents, &p->err);
	}
	if (p->err.status == KV_OK && p->saved != NULL && !p->is_look) {
		p->err.status = state_ledger_newest(
		    p->env.state, p->saved->route, NEWEST_KEYS, &p->arena,
		    &p->newest, &p->n_newest, &p->err);
	}
}

static void note_status(struct leader_progress *p)
{
	if (p->saved != NULL && p->saved->live.wall_ms != p->saved_ms) {
		p->saved_ms = p->saved->live.wall_ms;
		p->known_ms = sched_now(p->scope.sched);
	}
}

static bool has_recent_status(const struct leader_progress *p)
{
	uint64_t wall = sched_wall(p->scope.sched);

	return p->saved_ms <= wall && wall - p->saved_ms < RECENT_MS;
}

static void saved_done(void *ctx)
{
	struct leader_progress *p = ctx;
	const char *obstacle;

	if (!goes_on(p, &p->err)) {
		return;
	}
	note_status(p);
	obstacle = find_obstacle(p);
	if (obstacle != NULL) {
		end_round(p, obstacle);
		return;
	}
	fill_env(p);
	if (!p->is_look) {
		start_quick_check(p);
	} else if (has_recent_status(p)) {
		end_round(p, behind);
		p->found = FOUND_NOTHING;
	} else {
		ask_index(p);
	}
}

static void read_cb(struct lead_read *q)
{
	struct leader_progress *p =
	    kv_container_of(q, struct leader_progress, read);

	(void)scope_end(&p->request);
	if (goes_on(p, &q->err)) {
		scope_submit(&p->scope, &p->job, p->env.worker, saved_work,
			     saved_done, p);
	}
}

/* ---- from outside ---- */

static bool is_idle(const struct leader_progress *p)
{
	return p->scope.canceled && scope_is_empty(&p->scope);
}

static void step(struct sched_task *task)
{
	struct leader_progress *p =
	    kv_container_of(task, struct leader_progress, task);

	if (p->r != NULL && p->looker_waits && is_idle(p)) {
		p->looker_waits = false;
		p->looker->looked(p->r);
	}
	if (p->r == NULL && scope_is_empty(&p->scope)) {
		known_clear(&p->known);
		key_check_clear(&p->check);
		arena_free(&p->arena);
		kv_free(p->name);
		kv_free(p);
	}
}

static struct leader_progress *open_leader_progress(struct agent_route *r)
{
	struct leader_progress *p = kv_calloc(1, sizeof *p);

	p->r = r;
	p->name = kv_strdup(r->conf.name);
	p->task.run = step;
	p->env.conf = &r->conf;
	p->env.state = r->agent->state;
	p->env.worker = r->agent->worker;
	p->env.mapping = route_env_of(r->route)->mapping;
	p->upkeep = (struct upkeep){.env = &p->env, .run = &p->scope};
	p->known.u = &p->upkeep;
	p->check =
	    (struct key_check){.env = &p->env, .scope = &p->scope, .ctx = p};
	scope_init(&p->scope, r->agent->p.sched, &p->task);
	scope_cancel(&p->scope);
	return p;
}

static void begin_round(struct leader_progress *p, bool is_look,
			bool reads_journal)
{
	scope_reopen(&p->scope);
	arena_reset(&p->arena);
	p->is_look = is_look;
	p->now.asked_ms = sched_now(p->scope.sched);
	if (reads_journal) {
		p->read = (struct lead_read){.done = read_cb};
		scope_begin(&p->scope, &p->request, NULL, NULL);
		lead_read(agent_lead(p->r), &p->read);
	} else {
		scope_submit(&p->scope, &p->job, p->env.worker, saved_work,
			     saved_done, p);
	}
}

void leader_progress_add_looker(struct agent_route *r,
				const struct leader_progress_looker *looker)
{
	if (r->leader_progress == NULL) {
		r->leader_progress = open_leader_progress(r);
	}
	r->leader_progress->looker = looker;
}

void leader_progress_look(struct agent_route *r, bool reads_journal)
{
	PRE(r->leader_progress->looker != NULL);
	r->leader_progress->looker_waits = true;
	if (is_idle(r->leader_progress)) {
		begin_round(r->leader_progress, true, reads_journal);
	}
}

void leader_progress_result(const struct agent_route *r, struct lag_proof *out)
{
	const struct leader_progress *p = r->leader_progress;
	uint64_t now = sched_now(r->agent->p.sched);

	*out = (struct lag_proof){0};
	if (p == NULL) {
		return;
	}
	out->is_proven = p->looked_ms != 0;
	out->age_ms = now - p->looked_ms;
	out->is_behind = p->found == FOUND_WORK;
	if (p->found != FOUND_NOTHING) {
		memcpy(out->why, p->why, sizeof out->why);
	}
	out->saved_ms = p->saved_ms;
	out->known_for_ms = now - p->known_ms;
}

bool leader_progress_has_as_of(struct agent_route *r, uint64_t when_ms,
			       const char **why)
{
	struct leader_progress *p =
	    r->leader_progress ? r->leader_progress : open_leader_progress(r);
	uint64_t now = sched_now(p->scope.sched);

	r->leader_progress = p;
	*why = p->why[0] == '\0' ? "its journal is being read" : p->why;
	if (p->proven_ms <= when_ms && now >= p->next_ms && is_idle(p)) {
		begin_round(p, false, true);
	}
	return p->proven_ms > when_ms;
}

void leader_progress_close(struct agent_route *r)
{
	if (r->leader_progress != NULL) {
		if (r->leader_progress->looker != NULL) {
			r->leader_progress->looker->closed(r);
		}
		end_round(r->leader_progress, "");
		r->leader_progress->r = NULL;
		r->leader_progress = NULL;
	}
}
