/* seed.c: compares both stores in one pass, and writes the differences. This
 * file runs the pass: it feeds the window with batches and pauses the merge
 * while there is no room. What is done about a single key is in seed_key.c.
 *
 * Every event ends in seed_step(), which starts whatever can be started. */
#include "agent/read/seed_int.h"

#include <stdio.h>

#include "agent/read/switch/adopt.h"
#include "store/base/log.h"
#include "store/base/point.h"

/* This many deletes are moved to the backlog together; this many sealed batches
 * may wait for the window. */
#define SEED_DELETES 1000
#define SEED_SEALED 2
/* How old a batch may become that has room, see seed_seal_late(). */
#define SEED_LATE_MS 100
/* The window is also limited by the bytes of all its batches. With a distant
 * target, many small batches are under way; with a slow link, a few large ones.
 */
#define SEED_WINDOW_BYTES (12 * SEED_BYTES)
/* It is limited by their keys, too: a write of another client waits at the
 * target behind all of these. */
#define SEED_WINDOW_KEYS 8192
/* What a key takes beside its name and value, from look-up to save. */
#define SEED_KEY_BYTES 1024

static void seed_step(struct seed *s);

void seed_step_later(struct seed *s)
{
	sched_post(s->env->sched, &s->task);
}

void seed_seal(struct seed *s, struct batch **slot)
{
	if (*slot != NULL && (*slot)->n > 0) {
		list_push_back(&s->sealed, &(*slot)->link);
		*slot = NULL;
	}
}

bool seed_has_room(struct seed *s)
{
	const struct adopt *adopt = s->env->adopt;
	size_t sealed = 0;

	for (struct list *l = s->sealed.next; l != &s->sealed; l = l->next) {
		sealed++;
	}
	if (adopt != NULL && rescue_is_full(adopt->rescue)) {
		return false;
	}
	return sealed < SEED_SEALED && s->put.n < SEED_DELETES &&
	       !s->waits_for_owner;
}

/* ---- the window -----------------------------------------------------------*/

/* The memory of a batch that is under way. Its request has a copy of the names
 * and values. */
static size_t memory_of(const struct batch *b)
{
	return 2 * b->bytes + b->n * SEED_KEY_BYTES;
}

static const struct apply_events apply_events;

/* An apply that can take the first sealed batch, or NULL. */
static struct apply *idle_apply(struct seed *s)
{
	const struct batch *next =
	    kv_container_of(s->sealed.next, struct batch, link);
	struct apply *idle = NULL;
	size_t bytes = memory_of(next);
	size_t keys = next->n;
	bool is_alone = true;

	for (uint32_t i = 0; i < s->n_window; i++) {
		if (apply_is_idle(s->window[i])) {
			idle = s->window[i];
		} else {
			bytes += memory_of(s->window[i]->batch);
			keys += s->window[i]->batch->n;
			is_alone = false;
		}
	}
	if (!is_alone &&
	    (bytes > SEED_WINDOW_BYTES || keys > SEED_WINDOW_KEYS)) {
		return NULL;
	}
	if (idle == NULL && s->n_window < s->max_window) {
		idle = kv_malloc(sizeof *idle);
		apply_init(idle, s->env, &apply_events, s);
		idle->dropped = &s->dropped;
		s->window[s->n_window++] = idle;
	}
	return idle;
}

static uint32_t count_busy(const struct seed *s)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < s->n_window; i++) {
		n += apply_is_idle(s->window[i]) ? 0 : 1;
	}
	return n;
}

static bool window_idle(const struct seed *s)
{
	return count_busy(s) == 0;
}

/* Is the target so busy that a batch can wait for others, and share a
 * transaction of the state with them? */
static bool may_gather(const struct seed *s)
{
	return s->merge_state != SEED_MERGE_OVER &&
	       count_busy(s) > s->max_window / 2;
}

static bool is_late(const struct seed *s, const struct batch *b)
{
	return b != NULL && b->n > 0 &&
	       sched_now(s->env->sched) >= b->born_ms + SEED_LATE_MS;
}

void seed_seal_late(struct seed *s)
{
	if (!s->stopped && (is_late(s, s->writes) || is_late(s, s->reads)) &&
	    window_idle(s)) {
		seed_seal(s, &s->writes);
		seed_seal(s, &s->reads);
		seed_step_later(s);
	}
}

static void maybe_start_batches(struct seed *s)
{
	struct apply *a;

	while (!list_empty(&s->sealed) && (a = idle_apply(s)) != NULL) {
		struct batch *b =
		    kv_container_of(s->sealed.next, struct batch, link);

		if (seed_waits_for_lent(s, b)) {
			return;
		}
		a->role = may_gather(s) ? ROLE_PATIENT : ROLE_PLAIN;
		list_remove(&b->link);
		apply_start(a, b);
	}
}

static void maybe_send_deletes(struct seed *s)
{
	bool is_last = s->merge_state == SEED_MERGE_OVER && s->put.n > 0;
	bool is_due = s->put.n >= SEED_DELETES || is_last;

	if (is_due && !s->put.busy && !s->put_down) {
		backlog_put_send(&s->put);
	}
}

static void drop_batches(struct seed *s)
{
	struct list *elem;

	while ((elem = list_pop_front(&s->sealed)) != NULL) {
		batch_free(kv_container_of(elem, struct batch, link));
	}
	batch_free(s->writes);
	batch_free(s->rows);
	batch_free(s->reads);
	s->writes = NULL;
	s->rows = NULL;
	s->reads = NULL;
	key_table_clear(&s->lent);
}

static void on_merge_closed(void *ctx)
{
	struct seed *s = ctx;

	s->merge = NULL;
	s->merge_closing = false;
	seed_step(s);
}

static void close_merge(struct seed *s)
{
	if (s->merge != NULL && !s->merge_closing) {
		s->source_low = merge_source_low(s->merge);
		s->source_is_one = merge_source_is_one(s->merge);
		s->source_end = merge_source_end(s->merge);
		s->source_count = merge_source_count(s->merge);
		merge_progress(s->merge, &s->progress);
		s->merge_closing = true;
		merge_close(s->merge, on_merge_closed, s);
	}
}

/* The merge reads ahead of the writes, so its own pace would be too high. */
static void note_pace(struct seed *s)
{
	uint64_t now = sched_now(s->env->sched);
	struct merge_progress m;

	if (pace_is_due(&s->pace, now)) {
		seed_progress(s, &m);
		pace_note(&s->pace, now, m.keys * 1000);
	}
}

static void maybe_resume(struct seed *s)
{
	if (s->merge_state == SEED_MERGE_PAUSED && !s->put.busy &&
	    seed_has_room(s)) {
		s->merge_state = SEED_MERGE_READING;
		merge_resume(s->merge);
	}
}

static void maybe_finish(struct seed *s)
{
	if (s->merge_state != SEED_MERGE_OVER || s->put.busy || s->put.n > 0 ||
	    !list_empty(&s->sealed) || !window_idle(s)) {
		return;
	}
	close_merge(s);
	if (s->merge == NULL) {
		s->state = SEED_IDLE;
		key_table_clear(&s->lent);
		s->end(s);
	}
}

static void seed_step(struct seed *s)
{
	if (seed_is_idle(s)) {
		return;
	}
	if (s->state == SEED_ABORTING) {
		close_merge(s);
		if (s->merge == NULL && window_idle(s) && !s->put.busy) {
			drop_batches(s);
			s->state = SEED_IDLE;
			s->aborted(s);
		}
		return;
	}
	if (s->stopped && s->merge_state != SEED_MERGE_OVER) {
		/* After a conflict under `stop`, no further keys are read.
		 * Writes that are not sealed are dropped; everything sealed is
		 * still carried out. */
		s->merge_state = SEED_MERGE_OVER;
		close_merge(s);
		batch_free(s->writes);
		s->writes = NULL;
	}
	if (s->merge_state == SEED_MERGE_OVER) {
		seed_seal(s, &s->writes);
		seed_seal(s, &s->rows);
		seed_seal(s, &s->reads);
	}
	maybe_start_batches(s);
	maybe_send_deletes(s);
	note_pace(s);
	maybe_resume(s);
	maybe_finish(s);
}

static void task_run(struct sched_task *task)
{
	seed_step(kv_container_of(task, struct seed, task));
}

/* ---- what comes from below ------------------------------------------------*/

static void on_source_page(void *ctx, const struct store_page *page)
{
	struct seed *s = ctx;

	dropped_note_page(&s->dropped, page, true);
	env_note_parents(s->env, page);
	if (s->dry) {
		forecast_add_page(s->forecast, page);
	} else {
		filter_log_hiding(s->env);
		filter_log_skipped_keys(s->env, page);
	}
	filter_log_page(&s->filters, page);
}

static void free_findings(struct seed *s)
{
	filter_log_clear(&s->filters);
	forecast_free(s->forecast);
	s->forecast = NULL;
}

static void begin_findings(struct seed *s)
{
	const struct route_env *env = s->env;

	free_findings(s);
	if (s->dry) {
		s->forecast = forecast_new(env->conf, env->source, env->target,
					   FORECAST_COPY);
	} else {
		filter_log_begin(&s->filters, env, s->has_new_filters);
	}
}

static void on_merge_end(void *ctx, const struct kv_err *err)
{
	struct seed *s = ctx;

	if (s->state == SEED_ABORTING || s->stopped) {
		seed_step(s);
		return;
	}
	if (err->status != KV_OK) {
		s->merge_state = SEED_MERGE_FAILED;
		s->trouble(s, err);
		return;
	}
	env_listing_ends(s->env);
	env_doubt_parents(s->env);
	filter_log_end(&s->filters);
	dropped_log(&s->dropped);
	s->merge_state = SEED_MERGE_OVER;
	seed_step(s);
}

static void on_written(struct apply *a)
{
	struct seed *s = a->ctx;

	/* Measure the round trip for the changes that follow the pass. Only a
	 * write that was alone counts: others also wait at the server. */
	if (count_busy(s) == 1) {
		env_adapt_batches(s->env, a->write.n_ops,
				  a->answered_ms - a->sent_ms);
	}
	a->role = may_gather(s) ? ROLE_PATIENT : ROLE_PLAIN;
	POINT("seed.written");
}

static void on_saved(struct apply *a)
{
	struct seed *s = a->ctx;

	if (a->stopped && !s->stopped) {
		s->stopped = true;
		(void)snprintf(s->stop_reason, sizeof s->stop_reason, "%s",
			       a->stop_reason);
	}
	POINT("seed.saved");
	s->moved(s);
	seed_step_later(s);
}

static void on_trouble(struct apply *a, const struct kv_err *err)
{
	struct seed *s = a->ctx;

	s->trouble(s, err);
}

static void on_aborted(struct apply *a)
{
	seed_step_later(a->ctx);
}

static const struct apply_events apply_events = {.written = on_written,
						 .saved = on_saved,
						 .trouble = on_trouble,
						 .aborted = on_aborted};

static void on_put(struct backlog_put *put)
{
	struct seed *s = put->ctx;

	if (put->err.status != KV_OK && s->state != SEED_ABORTING) {
		s->put_down = true;
		s->trouble(s, &put->err);
		return;
	}
	seed_step(s);
}

void seed_init(struct seed *s, struct route_env *env, uint32_t window,
	       void *ctx)
{
	memset(s, 0, sizeof *s);
	s->env = env;
	s->dropped.env = env;
	s->ctx = ctx;
	s->max_window = KV_MAX(1, KV_MIN(window, SEED_WINDOW_MAX));
	s->task.run = task_run;
	list_init(&s->sealed);
	backlog_put_init(&s->put, env, on_put, s);
}

void seed_clear(struct seed *s)
{
	PRE(seed_is_idle(s));
	PRE(s->merge == NULL);
	drop_batches(s);
	dropped_free(&s->dropped);
	free_findings(s);
	sched_unpost(&s->task);
	backlog_put_clear(&s->put);
	seed_trim(s);
}

void seed_trim(struct seed *s)
{
	while (s->n_window > 0) {
		struct apply *a = s->window[--s->n_window];

		apply_clear(a);
		kv_free(a);
	}
}

bool seed_is_idle(const struct seed *s)
{
	return s->state == SEED_IDLE;
}

/* The pass of a cutover runs while the writers pause, so it reads no ACLs: the
 * route that is cut has just compared them. That of a rejoin needs the ACLs of
 * all values that it saves. */
static void choose_acls(const struct route_env *env, struct merge_params *p)
{
	const struct conf_route *conf = env->conf;

	if (env->adopt != NULL && !env->adopt->overwrites) {
		return;
	}
	p->acls = env_acl_policy(env);
	p->with_source_acls =
	    env->lists.keys == 0 && conf->n_include + conf->n_exclude == 0;
	p->with_target_acls = env->adopt != NULL;
}

void seed_start(struct seed *s, bool dry)
{
	struct route_env *env = s->env;
	const struct state_dropped *dropped = &env->pos.cp.dropped;
	/* Flags are read with the values. If no key had any, it is enough to
	 * look at the keys that have changed. */
	bool needs_flags =
	    !dropped->counted ||
	    (dropped->n > 0 && dropped->attr == STORE_ATTR_FLAGS);
	struct merge_params p = {
	    .sched = env->sched,
	    .source = env->source,
	    .target = env->target,
	    .conf = env->conf,
	    .mapping = env->mapping,
	    .worker = env->state == NULL ? NULL : env->worker,
	    .state = env->state,
	    .route = env->route,
	    .has_new_filters = s->has_new_filters,
	    .shows_foreign_prefix =
		env->adopt != NULL && env->adopt->overwrites,
	    .source_epoch = &env->history.source_epoch,
	    .target_epoch = &env->history.target_epoch,
	    .reads = &env->pace.bytes_in,
	    .count = env->lists.keys == 0,
	    .skip_values = env->history.versions_are_enough && !dry &&
			   !needs_flags && env->adopt == NULL,
	    .has_witnesses = env_has_witnesses(env) && !dry,
	    .source_page = on_source_page,
	    .item = seed_item,
	    .end = on_merge_end,
	    .ctx = s};

	PRE(seed_is_idle(s) && s->merge == NULL);
	drop_batches(s);
	backlog_put_clear(&s->put);
	choose_acls(env, &p);
	env_listing_begins(env);
	s->merge = merge_open(&p);
	s->state = SEED_RUNNING;
	pace_start(&s->pace, sched_now(env->sched));
	s->dry = dry;
	s->merge_closing = false;
	s->put_down = false;
	s->stopped = false;
	s->stop_reason[0] = '\0';
	s->scanned = 0;
	s->has_released = false;
	s->at_target = 0;
	s->extra = s->names = s->met = 0;
	s->unowned[0] = '\0';
	s->bare = 0;
	s->deletes = 0;
	s->lost = 0;
	s->directories = (struct gone_directories){0};
	s->hidden_copies = 0;
	s->foreign_deletes = 0;
	s->has_numbered_key = false;
	s->waits_for_owner = false;
	s->made_persistent = (struct made_persistent){0};
	s->skipped = 0;
	s->emptiness = (struct emptiness){0};
	dropped_begin(&s->dropped);
	begin_findings(s);
	s->filters.gets_only_names =
	    p.skip_values &&
	    store_capabilities(env->source)->names_tell_versions;
	s->progress = (struct merge_progress){0};
	/* An aborted pass may have left the rescue full. */
	s->merge_state = SEED_MERGE_PAUSED;
	maybe_resume(s);
}

void seed_retry(struct seed *s)
{
	if (s->state != SEED_RUNNING) {
		return;
	}
	s->put_down = false;
	for (uint32_t i = 0; i < s->n_window; i++) {
		apply_retry(s->window[i]);
	}
	if (s->merge_state == SEED_MERGE_FAILED) {
		s->merge_state = SEED_MERGE_READING;
		merge_resume(s->merge);
	}
	seed_step_later(s);
}

void seed_go_on(struct seed *s)
{
	s->waits_for_owner = false;
	seed_step_later(s);
}

void seed_abort(struct seed *s)
{
	PRE(!seed_is_idle(s));
	if (s->state == SEED_ABORTING) {
		return;
	}
	s->state = SEED_ABORTING;
	for (uint32_t i = 0; i < s->n_window; i++) {
		if (!apply_is_idle(s->window[i])) {
			apply_abort(s->window[i]);
		}
	}
	seed_step_later(s);
}

uint64_t seed_source_low(const struct seed *s)
{
	return s->source_low;
}

bool seed_source_is_one(const struct seed *s)
{
	return s->source_is_one;
}

uint64_t seed_source_end(const struct seed *s)
{
	return s->source_end;
}

uint64_t seed_source_count(const struct seed *s)
{
	return s->source_count;
}

static size_t batch_keys(const struct batch *b)
{
	return b == NULL ? 0 : b->n;
}

/* Keys that the merge has passed, and that are not written or saved yet. */
static size_t keys_under_way(const struct seed *s)
{
	size_t n =
	    batch_keys(s->writes) + batch_keys(s->rows) + batch_keys(s->reads);

	for (const struct list *l = s->sealed.next; l != &s->sealed;
	     l = l->next) {
		n += kv_container_of(l, const struct batch, link)->n;
	}
	for (uint32_t i = 0; i < s->n_window; i++) {
		const struct batch *b = s->window[i]->batch;

		/* Under a limit, a batch takes many writes. */
		for (size_t j = 0; j < batch_keys(b); j++) {
			n += b->items[j].step != ITEM_DONE;
		}
	}
	return n;
}

void seed_progress(const struct seed *s, struct merge_progress *out)
{
	size_t n = keys_under_way(s);

	if (s->merge != NULL && !s->merge_closing) {
		merge_progress(s->merge, out);
	} else {
		*out = s->progress;
	}
	out->keys -= KV_MIN(out->keys, n);
	out->passed -= KV_MIN(out->passed, n);
	out->merged -= KV_MIN(out->merged, n);
}
