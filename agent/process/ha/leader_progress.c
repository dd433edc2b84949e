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
#include "agent/upkeep/known.h"
#include "agent/upkeep/status/lag.h"
#include "agent/upkeep/target_sample.h"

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
	uint64_t looked_ms; /* as proven_ms, but perhaps without a sample */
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

	/* As much of a route as `known`, `sample` and `check` need. */
	struct route_env env;
	struct upkeep upkeep;
	struct known known;
	struct target_sample sample;
	struct key_check check;
};

static void end_round(struct leader_progress *c, const char *why)
{
	uint64_t now = sched_now(c->scope.sched);

	(void)snprintf(c->why, sizeof c->why, "%s", why);
	c->found = FOUND_WORK;
	/* Rounds that read a large tree get longer pauses. */
	c->next_ms = now + KV_MAX(PAUSE_MS, now - c->now.asked_ms);
	if (c->watch != NULL) {
		store_watch_close(c->watch);
		c->watch = NULL;
	}
	scope_cancel(&c->scope);
}

static bool goes_on(struct leader_progress *c, const struct kv_err *err)
{
	if (!c->scope.canceled && err->status != KV_OK) {
		end_round(c, err->text);
		c->found = FOUND_ERROR;
	}
	return !c->scope.canceled;
}

static const char behind[] = "the leader has not copied the latest changes";
static const char went_back[] = "the source was replaced or restored, and the "
				"leader has not compared it yet";

static void prove(struct leader_progress *c, uint64_t when_ms)
{
	c->looked_ms = KV_MAX(c->looked_ms, when_ms);
	if (!c->is_look) {
		c->proven_ms = KV_MAX(c->proven_ms, when_ms);
	}
}

static void caught_up(struct leader_progress *c)
{
	prove(c, c->now.asked_ms);
	c->copied_to = c->now.index;
	c->oldest.asked_ms = 0;
	end_round(c, behind);
	c->found = FOUND_NOTHING;
}

/* ---- the changes since the checkpoint ----
 *
 * The leader may have copied them without a segment, so their keys are compared
 * with the target: first those that the notes name, then those that a watch of
 * the source reports. */

static void pull(struct leader_progress *c);

/* False: the round has ended. */
static bool are_keys_copied(struct leader_progress *c)
{
	if (goes_on(c, &c->check.err) && !c->check.is_copied) {
		end_round(c, behind);
	}
	return !c->scope.canceled;
}

static void batch_checked(void *ctx)
{
	struct leader_progress *c = ctx;

	if (!are_keys_copied(c)) {
		return;
	}
	if (c->is_last_batch) {
		caught_up(c);
	} else {
		pull(c);
	}
}

/* A delete matters only if the key has a copy. */
static void deleted_work(void *ctx)
{
	struct leader_progress *c = ctx;
	struct state_row row;
	size_t n = 0;

	for (size_t i = 0; i < c->n_deleted; i++) {
		if (state_ledger_get(c->env.state, c->env.route, &c->deleted[i],
				     1, &row, NULL) != KV_OK ||
		    row.kind != STATE_ROW_NONE) {
			c->deleted[n++] = c->deleted[i];
		}
	}
	c->n_deleted = n;
}

static void deleted_done(void *ctx)
{
	struct leader_progress *c = ctx;
	struct store_batch *b = c->next.batch;

	c->is_last_batch = !b->init && !b->partial && b->index >= c->now.index;
	for (size_t i = 0; i < c->n_deleted; i++) {
		key_check_add(&c->check, c->deleted[i]);
	}
	store_batch_free(b);
	if (!c->scope.canceled) {
		key_check_start(&c->check);
	}
}

/* Each agent numbers the changes of a folder or a file by itself, so the
 * leader's checkpoint says nothing about this agent's indexes. */
static bool has_own_indexes(const struct leader_progress *c)
{
	return store_capabilities(c->r->source)->local_indexes;
}

/* The source has compacted the changes since the checkpoint. */
static void list_changes(struct leader_progress *c)
{
	bool checks_all = has_own_indexes(c) && c->since == c->checkpoint;

	c->is_last_batch = true;
	c->lost_at = c->checkpoint;
	key_check_changed(&c->check, checks_all ? 0 : c->since);
}

static void next_cb(struct store_next *req)
{
	struct leader_progress *c = req->data;
	const struct store_batch *b = req->batch;

	(void)scope_end(&c->request);
	if (req->err.status == KV_HISTORY_LOST && !c->scope.canceled) {
		list_changes(c);
		return;
	}
	if (!goes_on(c, &req->err)) {
		store_batch_free(req->batch);
		return;
	}
	c->deleted = arena_alloc(&c->arena, (b->n + 1) * sizeof *c->deleted);
	c->n_deleted = 0;
	for (size_t i = 0; i < b->n && !c->scope.canceled; i++) {
		const struct store_change *change = &b->changes[i];
		const struct conf_route *conf = &c->r->conf;
		struct slice key;

		/* A watch that compares lists also reports older keys that the
		 * ledger lacks, such as quarantined ones. */
		if (!filter_pass(conf, change->key) ||
		    (change->action != STORE_DELETE &&
		     change->index <= c->since)) {
			continue;
		}
		if (mapping_to_target(c->env.mapping, change->key, &c->arena,
				      &key, NULL) != KV_OK) {
			continue; /* it cannot be copied */
		}
		if (change_is_delete(conf, change)) {
			c->deleted[c->n_deleted++] = key;
		} else {
			key_check_add(&c->check, key);
		}
	}
	scope_submit(&c->scope, &c->job, c->env.worker, deleted_work,
		     deleted_done, c);
}

static void pull(struct leader_progress *c)
{
	c->next =
	    (struct store_next){.want = c->now.index, .cb = next_cb, .data = c};
	if (store_watch_next(c->watch, &c->next) == KV_OK) {
		scope_begin(&c->scope, &c->request, NULL, NULL);
	} else {
		(void)goes_on(c, &c->next.err);
	}
}

static void watch(struct leader_progress *c)
{
	struct store_watch_params p = {.after = c->since};

	c->env.lists.held = c->lists.held;
	c->env.lists.keys = c->lists.keys;
	p.known = known_list(&c->known, p.after);
	c->watch = store_watch_open(c->r->source, &p);
	pull(c);
}

static void intents_checked(void *ctx)
{
	struct leader_progress *c = ctx;

	if (are_keys_copied(c)) {
		c->check.done = batch_checked;
		watch(c);
	}
}

/* To list a large tree for each `status` would be too slow. */
static bool continues_last_proof(const struct leader_progress *c)
{
	return c->is_look && c->lost_at == c->checkpoint &&
	       IN(c->checkpoint, c->copied_to, c->now.index);
}

static void check_intents(struct leader_progress *c)
{
	c->since = continues_last_proof(c) ? c->copied_to : c->checkpoint;
	key_check_clear(&c->check);
	c->env.source = c->r->source;
	for (size_t i = 0; i < c->n_intents; i++) {
		key_check_add(&c->check, c->intents[i].key);
	}
	c->check.done = intents_checked;
	key_check_start(&c->check);
}

/* ---- the checkpoint ---- */

static void compare(struct leader_progress *c,
		    const struct store_origin *source)
{
	const struct state_checkpoint *cp = &c->saved->checkpoint;
	bool rests = cp->index == c->checkpoint;

	c->now.index = source->index;
	c->checkpoint = cp->index;
	if (source->index < c->oldest.index) {
		c->oldest = (struct lag_moment){0}; /* the source went back */
	}
	if ((source->index < cp->index && !has_own_indexes(c)) ||
	    identity_history(cp->source_identity) != HISTORY_SAME ||
	    identity_judge_across_uris(cp->source_identity, source->identity) ==
		HISTORY_REPLACED) {
		end_round(c, went_back);
		return;
	}
	/* A busy source is always ahead of the journal. */
	if (c->oldest.asked_ms == 0 || c->oldest.index <= cp->index) {
		prove(c, c->oldest.asked_ms);
		c->oldest = c->now;
	}
	if (source->index == cp->index) {
		caught_up(c);
	} else if (!fingerprint_has_filters_of(c->saved->filters,
					       &c->r->conf)) {
		end_round(c, "this agent has other filters than the leader, "
			     "and cannot tell what is copied; ask the leader");
		c->found = FOUND_ERROR;
	} else if ((rests || c->is_look) && cp->index != 0) {
		check_intents(c);
	} else {
		end_round(c, behind);
	}
}

static void index_cb(struct store_scan *scan)
{
	struct leader_progress *c = scan->data;

	(void)scope_end(&c->request);
	if (goes_on(c, &scan->err)) {
		compare(c, &scan->page->origin);
	}
	store_page_free(scan->page);
}

static void ask_index(struct leader_progress *c)
{
	upkeep_ask_index(&c->upkeep, &c->request, c->r->source, &c->scan,
			 index_cb, c);
	(void)goes_on(c, &c->scan.err);
}

/* ---- the source's history ---- */

static void witnesses_cb(struct sample *s)
{
	struct leader_progress *c = s->data;
	bool has_older = sample_count(s, ROW_OLDER) > 0;

	c->err = s->err;
	sample_free(s);
	(void)scope_end(&c->request);
	if (!goes_on(c, &c->err)) {
		return;
	}
	if (has_older) {
		end_round(c, went_back);
	} else {
		ask_index(c);
	}
}

static void cancel_witnesses(void *sample)
{
	sample_cancel(sample);
}

/* A restored source may keep its identity, and reach the checkpoint's index
 * again. Then only a key that is older than its row shows the restore. */
static void read_witnesses(struct leader_progress *c)
{
	if (c->n_newest == 0 || has_own_indexes(c)) {
		ask_index(c);
		return;
	}
	c->witnesses = (struct sample){.store = c->r->source,
				       .side = ROW_AT_SOURCE,
				       .mapping = c->env.mapping,
				       .cb = witnesses_cb,
				       .data = c};
	sample_add(&c->witnesses, c->newest, c->n_newest);
	scope_begin(&c->scope, &c->request, cancel_witnesses, &c->witnesses);
	sample_read(&c->witnesses);
}

/* ---- the target ---- */

static void refreshed_cb(struct lead_read *q)
{
	struct leader_progress *c =
	    kv_container_of(q, struct leader_progress, read);

	(void)scope_end(&c->request);
	target_sample_go_on(&c->sample, &q->err);
}

static void refresh(void *ctx)
{
	struct leader_progress *c = ctx;

	c->read = (struct lead_read){.done = refreshed_cb};
	scope_begin(&c->scope, &c->request, NULL, NULL);
	lead_read(agent_lead(c->r), &c->read);
}

static void sample_done(void *ctx)
{
	struct leader_progress *c = ctx;

	if (!goes_on(c, &c->sample.err)) {
		return;
	}
	if (c->sample.verdict != DAMAGE_NONE) {
		end_round(c, "keys at the target are missing or outdated, and "
			     "the leader has not compared them yet");
		return;
	}
	read_witnesses(c);
}

static void fill_env(struct leader_progress *c)
{
	const struct route_env *env = route_env_of(c->r->route);

	c->env.route = c->saved->route;
	c->env.target = env->target;
	c->env.pair.active = env->pair.active || env->pair.reverse != NULL;
	c->env.shared.n_others = env->shared.n_others;
}

static void take_sample(struct leader_progress *c)
{
	c->sample = (struct target_sample){.env = &c->env,
					   .scope = &c->scope,
					   .refresh = refresh,
					   .done = sample_done,
					   .ctx = c};
	target_sample_start(&c->sample);
}

/* ---- the journal ---- */

/* Why the leader does not follow the source; NULL: it does. */
static const char *find_obstacle(const struct leader_progress *c)
{
	const struct state_summary *s = c->saved;
	struct route_status st = {0};
	const char *doubt =
	    s == NULL ? NULL : fitness_doubt_stores(c->r, s->stores);

	if (doubt != NULL) {
		return doubt;
	}
	if (s == NULL || !s->checkpoint.complete) {
		return "the leader has not finished comparing both stores";
	}
	route_orders_status(&s->orders, sched_wall(c->scope.sched), &st);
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
	return lists_lack_room(&c->lists, c->n_contested) > 0
		   ? "the target has no room for new values"
		   : NULL;
}

static void saved_work(void *ctx)
{
	struct leader_progress *c = ctx;

	c->err.status = state_summary_of(c->env.state, c->name, &c->arena,
					 &c->saved, &c->err);
	if (c->err.status == KV_OK && c->saved != NULL) {
		c->err.status = state_count_lists(c->env.state, c->saved->route,
						  &c->lists, &c->err);
	}
	if (c->err.status == KV_OK && c->saved != NULL) {
		c->err.status =
		    contested_count(c->env.state, c->saved->route, &c->lists,
				    &c->n_contested, &c->err);
	}
	if (c->err.status == KV_OK && c->saved != NULL) {
		int64_t *ids;

		c->err.status = state_intents_load(
		    c->env.state, c->saved->route, &c->arena, &c->intents, &ids,
		    &c->n_intents, &c->err);
	}
	if (c->err.status == KV_OK && c->saved != NULL && !c->is_look) {
		c->err.status = state_ledger_newest(
		    c->env.state, c->saved->route, NEWEST_KEYS, &c->arena,
		    &c->newest, &c->n_newest, &c->err);
	}
}

static void note_status(struct leader_progress *c)
{
	if (c->saved != NULL && c->saved->live.wall_ms != c->saved_ms) {
		c->saved_ms = c->saved->live.wall_ms;
		c->known_ms = sched_now(c->scope.sched);
	}
}

static bool has_recent_status(const struct leader_progress *c)
{
	uint64_t wall = sched_wall(c->scope.sched);

	return c->saved_ms <= wall && wall - c->saved_ms < RECENT_MS;
}

static void saved_done(void *ctx)
{
	struct leader_progress *c = ctx;
	const char *obstacle;

	if (!goes_on(c, &c->err)) {
		return;
	}
	note_status(c);
	obstacle = find_obstacle(c);
	if (obstacle != NULL) {
		end_round(c, obstacle);
		return;
	}
	fill_env(c);
	if (!c->is_look) {
		take_sample(c);
	} else if (has_recent_status(c)) {
		end_round(c, behind);
		c->found = FOUND_NOTHING;
	} else {
		ask_index(c);
	}
}

static void read_cb(struct lead_read *q)
{
	struct leader_progress *c =
	    kv_container_of(q, struct leader_progress, read);

	(void)scope_end(&c->request);
	if (goes_on(c, &q->err)) {
		scope_submit(&c->scope, &c->job, c->env.worker, saved_work,
			     saved_done, c);
	}
}

/* ---- from outside ---- */

static bool is_idle(const struct leader_progress *c)
{
	return c->scope.canceled && scope_is_empty(&c->scope);
}

static void step(struct sched_task *task)
{
	struct leader_progress *c =
	    kv_container_of(task, struct leader_progress, task);

	if (c->r != NULL && c->looker_waits && is_idle(c)) {
		c->looker_waits = false;
		c->looker->looked(c->r);
	}
	if (c->r == NULL && scope_is_empty(&c->scope)) {
		known_clear(&c->known);
		key_check_clear(&c->check);
		arena_free(&c->arena);
		kv_free(c->name);
		kv_free(c);
	}
}

static struct leader_progress *open_leader_progress(struct agent_route *r)
{
	struct leader_progress *c = kv_calloc(1, sizeof *c);

	c->r = r;
	c->name = kv_strdup(r->conf.name);
	c->task.run = step;
	c->env.conf = &r->conf;
	c->env.state = r->agent->state;
	c->env.worker = r->agent->worker;
	c->env.mapping = route_env_of(r->route)->mapping;
	c->upkeep = (struct upkeep){.env = &c->env, .run = &c->scope};
	c->known.u = &c->upkeep;
	c->check =
	    (struct key_check){.env = &c->env, .scope = &c->scope, .ctx = c};
	scope_init(&c->scope, r->agent->p.sched, &c->task);
	scope_cancel(&c->scope);
	return c;
}

static void begin_round(struct leader_progress *c, bool is_look,
			bool reads_journal)
{
	scope_reopen(&c->scope);
	arena_reset(&c->arena);
	c->is_look = is_look;
	c->now.asked_ms = sched_now(c->scope.sched);
	if (reads_journal) {
		c->read = (struct lead_read){.done = read_cb};
		scope_begin(&c->scope, &c->request, NULL, NULL);
		lead_read(agent_lead(c->r), &c->read);
	} else {
		scope_submit(&c->scope, &c->job, c->env.worker, saved_work,
			     saved_done, c);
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
	const struct leader_progress *c = r->leader_progress;
	uint64_t now = sched_now(r->agent->p.sched);

	*out = (struct lag_proof){0};
	if (c == NULL) {
		return;
	}
	out->is_proven = c->looked_ms != 0;
	out->age_ms = now - c->looked_ms;
	out->is_behind = c->found == FOUND_WORK;
	if (c->found != FOUND_NOTHING) {
		memcpy(out->why, c->why, sizeof out->why);
	}
	out->saved_ms = c->saved_ms;
	out->known_for_ms = now - c->known_ms;
}

bool leader_progress_has_as_of(struct agent_route *r, uint64_t when_ms,
			       const char **why)
{
	struct leader_progress *c =
	    r->leader_progress ? r->leader_progress : open_leader_progress(r);
	uint64_t now = sched_now(c->scope.sched);

	r->leader_progress = c;
	*why = c->why[0] == '\0' ? "its journal is being read" : c->why;
	if (c->proven_ms <= when_ms && now >= c->next_ms && is_idle(c)) {
		begin_round(c, false, true);
	}
	return c->proven_ms > when_ms;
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
