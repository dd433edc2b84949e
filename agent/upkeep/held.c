/* held.c: deletes that wait for a person. */
#include "agent/upkeep/held.h"

#include <stdio.h>

#include "agent/context/lost_ledger.h"
#include "agent/context/text/topic.h"
#include "agent/read/merge/gone_directories.h"
#include "agent/rules/advice/ways_out.h"
#include "agent/write/reread.h"
#include "agent/write/shared.h"
#include "conf/suggest.h"
#include "state/commit.h"
#include "state/ledger/yielded.h"
#include "store/base/log.h"

#define JUDGE_MAX_MS (5U * 60 * 1000)
#define JUDGE_MIN_MS 5000
#define YIELDED_KEYS 256 /* so many are read at most */

/* The numbers in a reason change with each delete, but it stays one hold. */
static bool is_new_hold(const struct held *h, enum wait_reason why,
			const char *reason)
{
	if (why != h->why || h->reason[0] == '\0') {
		return true;
	}
	return why == WAIT_CONFLICT && strcmp(h->reason, reason) != 0;
}

static void log_hold(const struct route_env *env, enum wait_reason why,
		     const char *reason)
{
	bool has_ways = env->follows && why != WAIT_PAUSED;
	char *advice = kv_asprintf("`kvmirror status%s` shows what you can do",
				   suggest_options());

	LOG_TOPIC(TOPIC_OUTCOME, LOG_LEVEL_ERROR, "held",
		  LOG_S("route", env->conf->name), LOG_S("reason", reason),
		  LOG_S(has_ways ? "advice" : NULL, advice));
	kv_free(advice);
}

void held_set(struct held *h, enum wait_reason why, const char *reason)
{
	if (is_new_hold(h, why, reason)) {
		log_hold(h->u->env, why, reason);
	}
	h->why = why;
	(void)snprintf(h->reason, sizeof h->reason, "%s", reason);
}

void held_end(struct held *h)
{
	h->why = WAIT_NONE;
	h->reason[0] = '\0';
	backoff_reset(&h->backoff);
}

/* No delete waits any more. */
static void end_hold(struct held *h)
{
	if (h->why != WAIT_NONE) {
		LOG_INFO("no deletes are held any more",
			 LOG_S("route", h->u->env->conf->name));
		topic_say("%s: no deletes are held any more.",
			  h->u->env->conf->name);
	}
	held_end(h);
}

/* No released delete is left: the order is carried out. */
static void end_release(struct held *h)
{
	const char *name = h->u->env->conf->name;

	h->err.status =
	    state_orders_load(h->u->env->state, name, &h->orders, &h->err);
	if (h->err.status == KV_OK && h->orders.release_ms != 0) {
		h->orders.release_ms = 0;
		h->err.status = state_orders_save(h->u->env->state, name,
						  &h->orders, &h->err);
	}
}

/* Saves h->hold, and leaves the rest of the checkpoint as it is in the state.
 */
static int save_hold(struct held *h)
{
	struct state_checkpoint cp;
	struct state_commit c = {.route = h->u->env->route, .checkpoint = &cp};
	int rv = state_checkpoint_load(h->u->env->state, c.route, &cp, &h->err);

	cp.hold = h->hold;
	return rv == KV_OK ? state_commit(h->u->env->state, &c, &h->err) : rv;
}

/* The value at the prefix counts only once if its own delete waits. It is then
 * the first row. */
static uint64_t ignored_rows(const struct held *h)
{
	bool is_prefix_held =
	    h->n > 0 && slice_eq(h->rows[0].key, slice_str(STORE_PREFIX_KEY));

	return is_prefix_held ? h->counts.yielded
			      : delete_ignored_rows(&h->counts);
}

/* Does the source lack every key that the route has not yielded? */
static bool has_only_yielded_keys(const struct held *h)
{
	return h->counts.held > 0 && h->counts.yielded > 0 &&
	       h->counts.held + ignored_rows(h) >= h->counts.keys;
}

static int add_directories(struct held *h, const struct state_held *page,
			   size_t n, struct arena *arena,
			   struct gone_directories *gone)
{
	const struct route_env *env = h->u->env;
	struct slice *keys = arena_alloc(arena, n * sizeof *keys);
	struct state_row *rows = arena_alloc(arena, n * sizeof *rows);
	int rv;

	for (size_t i = 0; i < n; i++) {
		keys[i] = page[i].key;
	}
	rv = state_ledger_get(env->state, env->route, keys, n, rows, &h->err);
	for (size_t i = 0; i < n && rv == KV_OK; i++) {
		if (!page[i].foreign) {
			gone_directories_add(
			    gone, keys[i],
			    state_row_is_ours(&rows[i]) &&
				kv_hash_eq(&rows[i].hash, &h->directory_hash));
		}
	}
	return rv;
}

/* Counts the directories among all held keys, from the page in h->rows on. */
static int count_directories(struct held *h)
{
	const struct route_env *env = h->u->env;
	struct gone_directories gone = {0};
	struct state_held *page = h->rows;
	struct arena arena = {0};
	size_t n = h->n;
	int rv = KV_OK;

	while (rv == KV_OK && n > 0) {
		struct slice last = slice_dup(&h->arena, page[n - 1].key);

		rv = add_directories(h, page, n, &arena, &gone);
		arena_reset(&arena);
		if (rv == KV_OK) {
			rv = state_held_page(env->state, env->route, last,
					     h->page_keys, &arena, &page, &n,
					     &h->err);
		}
	}
	arena_free(&arena);
	h->directories = gone.n;
	return rv;
}

static void judge_work(void *ctx)
{
	struct held *h = ctx;
	struct state *st = h->u->env->state;

	kv_err_clear(&h->err);
	arena_reset(&h->arena);
	h->n = 0;
	h->n_yielded = 0;
	h->directories = 0;
	if (h->saves && save_hold(h) != KV_OK) {
		return;
	}
	h->saves = false;
	if (state_count_lists(st, h->u->env->route, &h->counts, &h->err) !=
		KV_OK ||
	    state_held_foreign(st, h->u->env->route, &h->foreign, &h->err) !=
		KV_OK ||
	    state_released_page(st, h->u->env->route, h->page_keys, &h->arena,
				&h->rows, &h->n, &h->err) != KV_OK) {
		return;
	}
	h->released = h->n > 0;
	if (!h->released) {
		h->err.status = state_held_page(
		    st, h->u->env->route, slice_str(""), h->page_keys,
		    &h->arena, &h->rows, &h->n, &h->err);
	}
	if (!h->released && h->err.status == KV_OK &&
	    h->counts.held > h->directories_above) {
		h->err.status = count_directories(h);
	}
	if (!h->released && h->err.status == KV_OK) {
		end_release(h);
	}
	if (!h->released && h->err.status == KV_OK &&
	    has_only_yielded_keys(h)) {
		h->err.status = state_yielded_page(
		    st, h->u->env->route, slice_str(""), YIELDED_KEYS,
		    &h->arena, &h->yielded, &h->n_yielded, &h->err);
	}
}

enum state_hold_cause held_cause(const struct held *h, struct delete_load load,
				 char *reason, size_t cap)
{
	load.source_empty =
	    (load.ours > 0 && load.ours + load.ignored >= load.keys) ||
	    (load.foreign > 0 && h->source_empty);
	return delete_must_wait(h->u->env, &load, reason, cap);
}

/* May all deletes that wait be carried out? If not, the fuse remembers why, and
 * h->saves says whether that is new. The source is known to have `present` of
 * the yielded keys. */
static bool held_may_go(struct held *h, uint64_t present, char *reason,
			size_t cap)
{
	struct delete_load load = {.ours = h->counts.held -
					   KV_MIN(h->foreign, h->counts.held),
				   .directories = h->directories,
				   .foreign = h->foreign,
				   .keys = h->counts.keys,
				   .ignored = ignored_rows(h) - present};
	enum state_hold_cause cause = held_cause(h, load, reason, cap);

	h->saves = delete_remember(h->u->env, cause);
	if (cause == STATE_HOLD_NONE && h->foreign > 0 &&
	    lost_ledger_holds(h->u->env)) {
		lost_ledger_explain(h->u->env, h->foreign, reason, cap);
		return false;
	}
	return cause == STATE_HOLD_NONE;
}

/* Does the key wait in the park for an earlier write that may still land? Its
 * delete could do nothing before that is over. */
static bool is_parked(const struct held *h, struct slice key)
{
	const struct batch *park = h->u->stream->park.batch;
	const struct batch_item *it =
	    park == NULL ? NULL : batch_find(park, key);

	return it != NULL && it->relevance != ITEM_BLANK;
}

/* Why the deletes that wait may be carried out. */
static enum delete_why why_allowed(const struct held *h)
{
	bool was_held = h->why != WAIT_NONE ||
			h->u->env->pos.cp.hold.cause != STATE_HOLD_NONE;

	if (h->released) {
		return DELETE_RELEASED;
	}
	return was_held ? DELETE_ABSENT : DELETE_RECOUNTED;
}

/* Makes a batch of the first deletes that wait. */
static struct batch *page_batch(const struct held *h)
{
	const struct route_env *env = h->u->env;
	struct batch *b = batch_new(sched_now(env->sched));

	for (size_t i = 0; i < h->n; i++) {
		const struct state_held *row = &h->rows[i];
		struct slice source_key;
		struct batch_item *it;
		bool found;

		if (is_parked(h, row->key)) {
			continue;
		}
		if (mapping_to_source(env->mapping, row->key, &b->arena,
				      &source_key, NULL) != KV_OK ||
		    (row->foreign && store_check(env->source, source_key, 0,
						 NULL) == KV_INVALID_KEY)) {
			source_key = slice_of(NULL, 0); /* no key maps to it */
		}
		it = batch_change(b, row->key, source_key, content_none(), true,
				  row->source_index, &found);
		it->why = why_allowed(h);
		it->released = true;
	}
	return b;
}

uint64_t held_delay_ms(struct held *h)
{
	uint64_t delay;

	h->backoff.max_ms = JUDGE_MAX_MS;
	delay = backoff_next(&h->backoff, sched_random(h->u->env->sched));
	return KV_MAX(delay, JUDGE_MIN_MS);
}

void held_judge_again(struct held *h)
{
	h->judged = UINT64_MAX;
	scope_wake(h->u->run);
}

static void judge_again(void *ctx)
{
	held_judge_again(ctx);
}

/* Deletes of more than an hour ago will no longer count. */
static void judge_later(struct held *h)
{
	scope_timer_start(h->u->run, &h->timer, held_delay_ms(h), judge_again,
			  h);
}

/* Carries out the first deletes that wait. */
static void apply_page(struct held *h)
{
	struct route_env *env = h->u->env;
	struct batch *b = page_batch(h);

	if (b->n == 0) {
		/* Their number changes when they leave the park, unless they
		 * were there for another reason. */
		batch_free(b);
		judge_later(h);
		return;
	}
	if (why_allowed(h) != DELETE_RECOUNTED) {
		LOG_INFO("applying the held deletes",
			 LOG_S("route", env->conf->name), LOG_U("keys", b->n));
	}
	h->judged = UINT64_MAX; /* more may wait after this page */
	delete_add_pending(env, h->released ? 0 : b->n);
	if (env->follows) {
		reread_hand_over(env, b);
	} else {
		h->once->park = NULL;
		apply_start(h->once, b);
	}
}

static void judge(struct held *h);

/* The state was read: applies a page of deletes, or begins or ends the hold. */
static void act_on_judgement(struct held *h, uint64_t present)
{
	struct upkeep *u = h->u;
	char reason[KV_ERR_TEXT_MAX];

	env_take_held(u->env, &h->counts);
	h->judged = h->counts.held;
	if (!h->released) {
		u->orders = h->orders;
	}
	if (h->n == 0) {
		end_hold(h);
	} else if (h->released ||
		   held_may_go(h, present, reason, sizeof reason)) {
		h->unknown = false;
		apply_page(h);
		return;
	} else if (h->saves) {
		judge(h); /* nobody is told before the cause is saved */
		return;
	} else {
		held_set(h, wait_reason_of_deletes(&u->env->pos.cp.hold),
			 reason);
		judge_later(h);
	}
	h->unknown = false;
	replaced_end(u->env->disk.replaced, REPLACED_RELEASE);
	upkeep_want(u)->status_changed = true;
	u->wants.ends_stage = !u->env->follows;
}

static void end_judgement(struct held *h, uint64_t present)
{
	struct upkeep *u = h->u;

	if (u->run->canceled || u->draining) {
		return;
	}
	if (h->err.status == KV_OK) {
		act_on_judgement(h, present);
		return;
	}
	held_judge_again(h);
	u->wants.error = h->err;
	u->wants.ends_stage = !u->env->follows;
}

static void yielded_cb(struct named *read)
{
	struct held *h = read->data;
	uint64_t present = 0;

	for (size_t i = 0; read->page != NULL && i < read->n_keys; i++) {
		const struct store_pair *pair = named_find(read, read->keys[i]);

		present += pair != NULL && !pair->unreadable ? 1 : 0;
	}
	h->err = read->err;
	if (h->err.status != KV_OK) {
		blame_store(&h->err, COUNT_SOURCE);
	}
	named_free(read);
	if (scope_end(&h->reading)) {
		end_judgement(h, present);
	}
}

static void cancel_read(void *read)
{
	named_cancel(read);
}

/* The ledger cannot say whether the source still has a yielded key: under
 * `target-wins`, its row outlasts the delete. */
static void read_yielded(struct held *h)
{
	struct route_env *env = h->u->env;

	h->read = (struct named){.store = env->source,
				 .epoch = &env->history.source_epoch,
				 .side = "source",
				 .names_only = true,
				 .cb = yielded_cb,
				 .data = h};
	for (size_t i = 0; i < h->n_yielded; i++) {
		named_add(&h->read,
			  env_source_key(env, h->yielded[i].key, &h->arena));
	}
	scope_begin(h->u->run, &h->reading, cancel_read, &h->read);
	named_start(&h->read);
}

static void judge_done(void *ctx)
{
	struct held *h = ctx;

	if (h->err.status == KV_OK && h->n_yielded > 0 &&
	    shared_is(h->u->env) && !h->u->run->canceled) {
		read_yielded(h);
	} else {
		end_judgement(h, 0);
	}
}

static void judge(struct held *h)
{
	struct route_env *env = h->u->env;

	scope_timer_stop(&h->timer);
	h->hold = env->pos.cp.hold;
	h->page_keys = env_delete_page(env);
	h->directories_above = delete_directories_matter_above(env);
	h->directory_hash = delete_directory_hash(env);
	scope_submit(h->u->run, &h->job, env->worker, judge_work, judge_done,
		     h);
}

void held_begin(struct held *h)
{
	h->unknown = h->u->env->lists.held > 0 && h->why == WAIT_NONE;
	judge(h);
}

bool held_is_judging(const struct held *h)
{
	return h->u->env->lists.held != h->judged ||
	       scope_job_is_pending(&h->job) || scope_is_pending(&h->reading);
}

bool held_maybe_judge(struct held *h)
{
	struct upkeep *u = h->u;

	if (!upkeep_may_work(u) || u->trouble ||
	    u->env->lists.held == h->judged || !list_empty(&u->env->rereads)) {
		return false;
	}
	if (!scope_job_is_pending(&h->job) && !scope_is_pending(&h->reading) &&
	    follow_is_idle_but_for_parked(u->stream)) {
		judge(h);
	}
	return true;
}

void held_clear(struct held *h)
{
	arena_free(&h->arena);
}
