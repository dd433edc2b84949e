/* old_store.c: finds client changes while ROUTE-back runs. Callbacks record
 * what has happened, and step() starts whatever can be started. A round
 * judges the keys that were queued when it began. */
#include <stdio.h>
#include <stdlib.h>

#include "agent/cutover/old_store_int.h"
#include "agent/process/agent_int.h"
#include "agent/process/empty_store.h"
#include "agent/route/route_lease.h"
#include "agent/rules/filter.h"
#include "agent/write/apply/decide.h"
#include "agent/write/client_change.h"
#include "store/base/log.h"

#define ROUND_MS 1000	 /* between rounds, unless the queue is full */
#define LOAD_POLL_MS 100 /* while ROUTE-back loads its state */
#define PATIENCE_MS 3000 /* --finish tolerates errors for this long */
#define SILENCE_MS 20000 /* ... and a store that does not answer */

static uint64_t now(const struct old_store *w)
{
	return sched_now(w->env->sched);
}

static void wake_after(struct old_store *w, uint64_t ms)
{
	scope_timer_start(&w->scope, &w->timer, ms, old_store_wake, w);
}

/* ---- results ---- */

static void copy_status(struct old_store_status *to,
			const struct old_store_status *from)
{
	cutover_clear_keys(&to->changed);
	to->overwritten = from->overwritten;
	for (size_t i = 0; i < from->changed.listed; i++) {
		cutover_add_key(&to->changed, from->changed.key[i],
				from->changed.kind[i]);
	}
	to->changed.n = from->changed.n;
}

/* Answers the looks that were asked for until `before_ms`. `unchecked`: why the
 * scan has failed. "": it is complete, which answers only the looks that were
 * asked for before it began. */
static void answer(struct old_store *w, uint64_t before_ms,
		   const char *unchecked)
{
	struct list *first;

	while ((first = list_first(&w->looks)) != NULL) {
		struct old_store_look *look =
		    kv_container_of(first, struct old_store_look, link);
		struct old_store_status *result = look->result;

		if (look->asked_ms > before_ms ||
		    (unchecked[0] == '\0' && look->scan > w->scans)) {
			break;
		}
		list_remove(first);
		copy_status(result, &w->shown);
		(void)snprintf(result->unchecked, sizeof result->unchecked,
			       "%s", unchecked);
		look->done(look);
	}
}

static void silence_fire(void *ctx)
{
	answer(ctx, UINT64_MAX, "it does not answer");
}

static void note_progress(struct old_store *w)
{
	if (!list_empty(&w->looks)) {
		scope_timer_start(&w->scope, &w->silence, SILENCE_MS,
				  silence_fire, w);
	}
}

static void publish(struct old_store *w)
{
	char keys[KV_ERR_TEXT_MAX];

	if (w->found.changed.n > w->shown.changed.n ||
	    w->found.overwritten > w->shown.overwritten) {
		LOG_WARN(
		    "other clients have changed keys at the old store "
		    "since the cutover; the primary lacks these changes",
		    LOG_S("route",
			  agent_base_name(w->back->agent, w->back->conf.name)),
		    LOG_U("keys", w->found.changed.n),
		    LOG_U("overwritten", w->found.overwritten),
		    LOG_S("examples", cutover_name_keys(&w->found.changed, keys,
							sizeof keys)));
	}
	copy_status(&w->shown, &w->found);
	w->back->client_changes = w->shown.changed.n;
	if (w->watch != NULL) {
		w->shown.unchecked[0] = '\0';
	}
}

/* Changes may be missed from here on. `shown` keeps the last count until
 * another scan has ended. */
static void note_trouble(struct old_store *w, const struct kv_err *err)
{
	if (!w->scope.canceled && strcmp(w->shown.unchecked, err->text) != 0) {
		LOG_WARN("the old store cannot be checked for changes",
			 LOG_S("route", w->back->conf.name),
			 LOG_S("error", err->text));
	}
	memcpy(w->shown.unchecked, err->text, sizeof err->text);
	w->retry_ms =
	    now(w) + backoff_next(&w->backoff, sched_random(w->env->sched));
	old_store_wake(w);
}

static void fail(struct old_store *w, const struct kv_err *err)
{
	note_trouble(w, err);
	w->stage = FAILED;
	w->rescan = true;
	answer(w, now(w) - KV_MIN(now(w), (uint64_t)PATIENCE_MS), err->text);
}

/* The old store's address leads to the primary, where clients may write. */
static void fail_at_one_tree(struct old_store *w)
{
	struct kv_err err = {0};

	cutover_clear_keys(&w->shown.changed);
	w->back->client_changes = 0;
	(void)kv_fail(&err, KV_BAD_ARGUMENT,
		      "both addresses lead to one store");
	fail(w, &err);
}

/* ---- which keys to look at ---- */

static void close_watch(struct old_store *w)
{
	if (w->watch != NULL) {
		store_watch_close(w->watch);
		w->watch = NULL;
	}
}

static void next_cb(struct store_next *req)
{
	struct old_store *w = req->data;
	struct store_batch *b = req->batch;

	(void)scope_end(&w->pulling);
	if (b == NULL) {
		close_watch(w);
		note_trouble(w, &req->err);
		return;
	}
	w->rescan = w->rescan || b->init;
	if (b->init && b->origin.index < w->env->way_back.cut_index) {
		/* The store was wiped or restored. */
		w->env->way_back.cut_index = 0;
	}
	for (size_t i = 0; i < b->n; i++) {
		if (filter_pass(w->env->conf, b->changes[i].key)) {
			old_store_enqueue(w, b->changes[i].key);
		}
	}
	store_batch_free(b);
}

static bool item_cb(void *ctx, const struct merge_item *item)
{
	struct old_store *w = ctx;
	struct decide_read read = {.target = item->target, .row = item->row};
	struct reconcile_in in;
	bool is_suspect;

	note_progress(w);
	decide_input(w->env, &read, &in);
	is_suspect = client_change_kind(w->env, &in.target, in.row) != NULL ||
		     old_store_is_returned_parent(&in);
	if (!item->outside && is_suspect) {
		old_store_enqueue(w, item->key);
	}
	w->merge_paused = w->queue.n >= QUEUE_FULL;
	return !w->merge_paused;
}

static void end_cb(void *ctx, const struct kv_err *err)
{
	struct old_store *w = ctx;

	if (err->status != KV_OK) {
		fail(w, err);
	} else if (w->stage == SCANNING) {
		w->stage = SCANNED;
		old_store_wake(w);
	}
}

static void turn_begins(struct turn *turn)
{
	old_store_wake(kv_container_of(turn, struct old_store, turn));
}

/* A scan that --finish waits for skips the queue. */
static bool take_turn(struct old_store *w)
{
	struct turns *queue = &w->back->agent->old_stores;

	if (!list_empty(&w->looks)) {
		turns_force(queue, &w->turn);
	}
	return turns_take(queue, &w->turn);
}

static void end_turn(struct old_store *w)
{
	turns_give_back(&w->back->agent->old_stores, &w->turn);
}

static void merge_closed_cb(void *ctx)
{
	struct old_store *w = ctx;

	w->merge_paused = false;
	end_turn(w);
	(void)scope_end(&w->scanning);
}

static void close_merge(void *ctx)
{
	struct old_store *w = ctx;
	struct merge *merge = w->merge;

	if (merge != NULL) {
		w->merge = NULL;
		merge_close(merge, merge_closed_cb, w);
	}
}

/* With an empty source, the merge joins just the old store and the ledger. */
static void begin_scan(struct old_store *w)
{
	struct merge_params p = {.sched = w->env->sched,
				 .source = w->empty,
				 .target = w->store,
				 .conf = w->env->conf,
				 .worker = w->env->worker,
				 .state = w->env->state,
				 .route = w->route,
				 .item = item_cb,
				 .end = end_cb,
				 .ctx = w};

	PRE(w->chunk.stage == CHUNK_NONE);
	w->scans++;
	key_table_clear(&w->counted);
	cutover_clear_keys(&w->found.changed);
	w->found.overwritten = 0;
	w->seq = 0;
	w->queue.n = 0;
	w->in_round = w->rescan = false;
	w->stage = SCANNING;
	w->merge = merge_open(&p);
	scope_begin(&w->scope, &w->scanning, close_merge, w);
	merge_start(w->merge);
}

/* ---- rounds ---- */

static void end_chunk(struct old_store *w, const struct kv_err *err)
{
	struct chunk *c = &w->chunk;

	c->stage = CHUNK_NONE;
	c->pos += c->n;
	named_free(&c->read);
	arena_reset(&c->arena);
	if (err->status != KV_OK) {
		fail(w, err);
		return;
	}
	note_progress(w);
	w->in_round = c->pos < w->round.n;
	if (w->in_round || w->stage < LAST_ROUND) {
		return;
	}
	publish(w);
	if (w->stage == LAST_ROUND) {
		w->stage = COMPLETE;
		backoff_reset(&w->backoff);
		answer(w, UINT64_MAX, "");
	}
}

/* Takes the chunk's next step, if its last one has ended. */
static void step_chunk(struct old_store *w)
{
	struct chunk *c = &w->chunk;

	if (c->stage == CHUNK_NONE || scope_is_pending(&c->reading) ||
	    scope_job_is_pending(&c->job)) {
		return;
	}
	if (c->read.err.status != KV_OK) {
		end_chunk(w, &c->read.err);
	} else if (c->stage == CHUNK_READS_STORE) {
		old_store_read_ledger(w);
	} else if (c->err.status != KV_OK) {
		end_chunk(w, &c->err);
	} else {
		old_store_judge_chunk(w);
		end_chunk(w, &c->err);
	}
}

static void begin_round(struct old_store *w)
{
	struct queue q = w->queue;
	size_t n = 0;

	w->queue = w->round;
	w->queue.n = 0;
	arena_reset(&w->queue.arena);
	if (q.n > 0) {
		qsort(q.keys, q.n, sizeof *q.keys, slice_order);
	}
	for (size_t i = 0; i < q.n; i++) {
		if (n == 0 || !slice_eq(q.keys[n - 1], q.keys[i])) {
			q.keys[n++] = q.keys[i];
		}
	}
	q.n = n;
	w->round = q;
	w->chunk.pos = 0;
	w->in_round = true;
	w->round_ms = now(w) + ROUND_MS;
	if (w->stage == SCANNED) {
		w->stage = LAST_ROUND;
	}
}

/* ---- what comes next ---- */

/* ROUTE-back drops its ledger if a store at a new address is another one. */
static bool may_drop_ledger(const struct old_store *w)
{
	const struct marks *marks = &w->back->at.marks;

	return marks->cut_row_needs_proof && marks->proof != SAMENESS_SAME;
}

/* False: ROUTE-back has not loaded its state yet, or may still drop it. */
static bool knows_ledger(struct old_store *w)
{
	struct route_status st;

	if (w->route == 0 && !may_drop_ledger(w)) {
		agent_status(w->back, &st);
		if (st.phase != ROUTE_INIT && st.phase != ROUTE_LOADING) {
			w->route = w->env->route;
		}
	}
	return w->route != 0;
}

/* False: it cannot be opened now. */
static bool open_store(struct old_store *w)
{
	struct agent *a = w->back->agent;
	struct leases_flags flags;
	struct kv_err err = {0};

	if (w->store == NULL &&
	    (leases_open_flags(a->p.registry, &w->back->conf, &flags, &err) !=
		 KV_OK ||
	     sources_get(&a->sources, a->p.registry, agent_sched(a),
			 w->back->conf.target, flags.target, &w->store,
			 &err) != KV_OK)) {
		fail(w, &err);
		return false;
	}
	return true;
}

static void pull(struct old_store *w)
{
	if (w->watch == NULL) {
		w->watch =
		    store_watch_open(w->store, &(struct store_watch_params){0});
	}
	w->next = (struct store_next){.cb = next_cb, .data = w};
	scope_begin(&w->scope, &w->pulling, NULL, NULL); /* see close_watch */
	if (store_watch_next(w->watch, &w->next) != KV_OK) {
		next_cb(&w->next);
	}
}

static void free_all(struct old_store *w)
{
	end_turn(w);
	sched_unpost(&w->step);
	named_free(&w->chunk.read);
	if (w->store != NULL) {
		sources_put(&w->back->agent->sources, w->store, NULL, NULL);
	}
	store_close(w->empty, NULL, NULL);
	arena_free(&w->queue.arena);
	arena_free(&w->round.arena);
	arena_free(&w->chunk.arena);
	kv_free(w->queue.keys);
	kv_free(w->round.keys);
	key_table_clear(&w->counted);
	cutover_clear_keys(&w->found.changed);
	cutover_clear_keys(&w->shown.changed);
	w->back->old_store = NULL;
	w->closed(w->back);
	kv_free(w);
}

static void step_scan(struct old_store *w)
{
	bool has_ended = w->stage == FAILED || w->stage == COMPLETE;

	if (w->rescan && has_ended && !scope_is_pending(&w->scanning) &&
	    w->chunk.stage == CHUNK_NONE && take_turn(w)) {
		begin_scan(w);
	}
}

static void step_round(struct old_store *w)
{
	uint64_t at = now(w);
	bool is_due = w->queue.n > 0 && at >= w->round_ms;

	if (w->stage == FAILED) {
		return;
	}
	if (!w->in_round) {
		if (is_due || w->stage == SCANNED || w->queue.n >= QUEUE_FULL) {
			begin_round(w);
		} else if (w->queue.n > 0) {
			wake_after(w, w->round_ms - at);
		}
	}
	if (w->in_round && w->chunk.stage == CHUNK_NONE) {
		old_store_begin_chunk(w);
	}
}

/* The scan and the watch go on while the queue has room. */
static void fill_queue(struct old_store *w)
{
	if (w->stage == SCANNING && w->merge_paused &&
	    w->queue.n < QUEUE_FULL) {
		w->merge_paused = false;
		merge_resume(w->merge);
	}
	if (!scope_is_pending(&w->pulling) && w->queue.n < QUEUE_FULL) {
		pull(w);
	}
}

static void step(struct sched_task *task)
{
	struct old_store *w = kv_container_of(task, struct old_store, step);
	uint64_t at = now(w);

	if (w->scope.canceled) {
		if (scope_is_empty(&w->scope)) {
			free_all(w);
		}
		return;
	}
	step_chunk(w);
	if (w->stage != SCANNING) {
		close_merge(w);
	}
	if (at < w->retry_ms) {
		wake_after(w, w->retry_ms - at);
	} else if (ends_verdict(w->env->marks) == TREES_ONE) {
		fail_at_one_tree(w);
	} else if (!knows_ledger(w)) {
		wake_after(w, LOAD_POLL_MS);
	} else if (open_store(w)) {
		step_scan(w);
		step_round(w);
		fill_queue(w);
	}
	if (w->turn.at == TURN_TAKEN && !scope_is_pending(&w->scanning) &&
	    w->chunk.stage == CHUNK_NONE) {
		end_turn(w); /* it cannot scan now */
	}
}

/* ---- the interface ---- */

void old_store_open(struct agent_route *back)
{
	struct old_store *w = kv_calloc(1, sizeof *w);
	struct agent *a = back->agent;

	w->back = back;
	w->env = route_env_of(back->route);
	w->env->way_back.cut_index =
	    agent_find_cut_row(a, agent_base_name(a, back->conf.name))
		->row.source_index;
	w->env->way_back.row_saved = old_store_row_saved_cb;
	w->env->way_back.row_saved_ctx = w;
	w->empty = empty_open(agent_sched(a));
	w->step.run = step;
	w->turn.begin = turn_begins;
	scope_init(&w->scope, agent_sched(a), &w->step);
	w->backoff.max_ms = RETRY_MS;
	list_init(&w->looks);
	(void)snprintf(w->shown.unchecked, sizeof w->shown.unchecked,
		       "the first check has not finished");
	old_store_wake(w);
	back->old_store = w;
}

void old_store_close(struct old_store *w, void (*closed)(void *back))
{
	w->closed = closed;
	w->env->way_back.row_saved = NULL;
	answer(w, UINT64_MAX, "the reverse route was stopped");
	close_watch(w);
	scope_cancel(&w->scope);
}

const struct old_store_status *old_store_status(const struct agent_route *r)
{
	static const struct old_store_status closed = {
	    .unchecked = "the reverse route cannot be opened"};
	static const struct old_store_status standby = {
	    .unchecked = "only the leader of the reverse route checks it"};
	const struct agent_route *back = agent_way_back(r);

	if (back == NULL) {
		return NULL;
	}
	if (back->old_store != NULL) {
		return &back->old_store->shown;
	}
	return agent_lead(back) != NULL ? &standby : &closed;
}

bool old_store_look(struct agent_route *r, struct old_store_look *look)
{
	const struct agent_route *back = agent_way_back(r);
	struct old_store *w = back == NULL ? NULL : back->old_store;

	if (w == NULL) {
		return false;
	}
	look->asked_ms = now(w);
	look->scan = w->scans + 1;
	list_init(&look->link);
	list_push_back(&w->looks, &look->link);
	w->rescan = true;
	w->retry_ms = 0;
	backoff_reset(&w->backoff);
	note_progress(w);
	old_store_wake(w);
	return true;
}
