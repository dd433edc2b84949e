/* counter_watch.c: passes the counters that the watch reads on to the target.
 */
#include "agent/upkeep/parents/counter_watch.h"

#include "agent/rules/filter.h"

/* Counters are collected for this long, so that a busy lock costs the target
 * three requests a second, however often it is taken. */
#define COLLECT_MS 1000U
/* How long a batch waits for a route that is behind. */
#define PATIENCE_MS 500U
/* No watch sees so many steps between two batches, so the target's parent must
 * be new. That gap needs the budget. */
#define WATCHED_MAX 1000000
#define REMEMBERED_MAX ((size_t)16 * 1024)

static uint64_t now_ms(const struct counter_watch *w)
{
	return sched_now(w->u->env->sched);
}

/* ---- collecting ---- */

static void collect(struct counter_watch *w, const struct store_parent *parent)
{
	if (w->reported.list.n == 0) {
		w->reported_ms = now_ms(w);
		scope_wake(w->u->run);
	}
	parent_set_add(&w->reported, parent);
}

/* The backup's next list makes up for the keys that are forgotten. */
static void remember(struct key_table *table, struct slice key)
{
	if (table->n >= REMEMBERED_MAX) {
		key_table_clear(table);
	}
	(void)key_table_add(table, key);
}

static bool is_wanted(const struct counter_watch *w,
		      const struct store_parent *parent)
{
	if (parent->is_deleted) {
		return key_table_has(&w->directories, parent->key);
	}
	return counters_may_matter(w->u->env->conf, parent->key);
}

static void report_cb(struct store_counter_listener *l,
		      const struct store_parent *reported)
{
	struct counter_watch *w =
	    kv_container_of(l, struct counter_watch, listener);
	const struct conf_route *conf = w->u->env->conf;
	struct store_parent parent = *reported;

	if (!upkeep_may_work(w->u)) {
		return;
	}
	if (!backup_is_on(w->backup)) {
		if (!parent.is_deleted &&
		    env_may_be_behind(w->u->env, &parent) &&
		    !counters_update_listed(w->counters, &parent)) {
			collect(w, &parent);
		}
		return;
	}
	if (!is_wanted(w, &parent)) {
		return;
	}
	if (parent.is_needed) {
		env_add_witness(w->u->env, &parent);
	}
	if (parent.is_directory) {
		remember(&w->directories, parent.key);
	}
	parent.is_optional = parent.key.n > 1 && !filter_pass(conf, parent.key);
	collect(w, &parent);
	if (parent.is_needed && parent.hides_acl &&
	    !key_table_has(&w->introduced, parent.key)) {
		remember(&w->introduced, parent.key);
		parent_set_add(&w->unread, &parent);
		scope_wake(w->u->run);
	}
}

/* ---- the ACLs of new parents ---- */

static void early_acls_cb(struct store_backup *req)
{
	struct counter_watch *w = req->data;
	bool is_read = scope_end(&w->acl_asking) && req->err.status == KV_OK;

	for (size_t i = 0; is_read && i < w->reading.n; i++) {
		const struct store_parent *parent = &w->reading.items[i];

		if (!parent->is_gone &&
		    parent_set_find(&w->reported, parent->key) != NULL) {
			parent_set_add(&w->reported, parent);
		}
	}
	store_parents_free(&w->reading);
	scope_wake(w->u->run);
}

static void read_early_acls(struct counter_watch *w)
{
	store_parents_free(&w->reading);
	w->reading = parent_set_take(&w->unread);
	w->acl_req = (struct store_backup){.action = STORE_READ_PARENTS,
					   .parents = &w->reading,
					   .cb = early_acls_cb,
					   .data = w};
	if (store_backup(w->u->env->source, &w->acl_req) == KV_OK) {
		upkeep_request(w->u, &w->acl_asking, &w->acl_req.req);
	}
}

/* ---- sending a batch ---- */

static void keep_in_batch(struct counter_watch *w,
			  bool (*keeps)(const struct counter_watch *w,
					const struct store_parent *parent))
{
	size_t n = 0;

	for (size_t i = 0; i < w->batch.n; i++) {
		if (keeps(w, &w->batch.items[i])) {
			w->batch.items[n++] = w->batch.items[i];
		}
	}
	w->batch.n = n;
}

/* The route's own writes report the target's trouble, so this logs nothing. */
static void end_batch(struct counter_watch *w, bool has_failed)
{
	w->has_failed = has_failed;
	w->done_ms = has_failed ? w->done_ms : w->batch_ms;
	for (size_t i = 0; has_failed && i < w->batch.n; i++) {
		w->batch.items[i].is_gone = false;
		w->batch.items[i].refusal = NULL;
		collect(w, &w->batch.items[i]);
	}
	store_parents_free(&w->batch);
	scope_wake(w->u->run);
}

static void ask(struct counter_watch *w, struct store *st,
		enum store_backup_action action,
		void (*cb)(struct store_backup *req))
{
	struct route_env *env = w->u->env;

	w->req = (struct store_backup){.action = action,
				       .parents = &w->batch,
				       .epoch = env->history.target_epoch,
				       .cb = cb,
				       .data = w};
	if (!backup_is_on(w->backup)) {
		w->req.raising =
		    raising_for_steps(&w->raising, w->counters->raisers,
				      env->target, &env->pace.keys_out);
		w->req.raising->is_in_pair = env->pair.active;
		w->req.most_steps = counters_are_level(w->counters)
					? WATCHED_MAX
					: STORE_SMALL_GAP;
	}
	if (w->batch.n > 0 && store_backup(st, &w->req) == KV_OK) {
		upkeep_request(w->u, &w->asking, &w->req.req);
	} else {
		end_batch(w, w->req.err.status != KV_OK);
	}
}

static bool is_gone(const struct counter_watch *w KV_UNUSED,
		    const struct store_parent *parent)
{
	return parent->is_gone;
}

static bool has_acl(const struct counter_watch *w KV_UNUSED,
		    const struct store_parent *parent)
{
	return !parent->is_gone && !parent->hides_acl;
}

static bool is_unsaved(const struct counter_watch *w,
		       const struct store_parent *parent)
{
	return !backup_has_listed(w->backup, parent->index);
}

/* A view of the backup from before a delete still needs the parent. So unless
 * the route has judged and written that delete, it is left to the next list. */
static void ignore_unwritten_deletes(struct counter_watch *w)
{
	uint64_t reached = follow_reached(w->u->stream);

	for (size_t i = 0; i < w->batch.n; i++) {
		struct store_parent *parent = &w->batch.items[i];

		if (parent->index > reached || backup_only_adds(w->backup)) {
			parent->is_deleted = false;
		}
	}
}

static void raised_cb(struct store_backup *req);

static void raise_batch(struct counter_watch *w)
{
	if (backup_is_on(w->backup)) {
		keep_in_batch(w, is_unsaved);
		ignore_unwritten_deletes(w);
		backup_note_counters(w->backup, &w->batch);
	}
	ask(w, w->u->env->target, STORE_RAISE_COUNTERS, raised_cb);
}

/* If the source is lost, the backup reads all of it when it is back. */
static void acls_cb(struct store_backup *req)
{
	struct counter_watch *w = req->data;

	if (!scope_end(&w->asking) || req->err.status != KV_OK) {
		end_batch(w, false);
		return;
	}
	keep_in_batch(w, has_acl);
	raise_batch(w);
}

/* The backup needs these parents, but cannot add them without their ACLs. */
static void read_acls(struct counter_watch *w)
{
	for (size_t i = 0; i < w->batch.n; i++) {
		w->batch.items[i].is_gone = false;
	}
	ask(w, w->u->env->source, STORE_READ_PARENTS, acls_cb);
}

/* A missing parent may still be on its way, so it is tried again. */
static void pass_on_rest(struct counter_watch *w)
{
	for (size_t i = 0; i < w->batch.n; i++) {
		struct store_parent *parent = &w->batch.items[i];

		if (parent->steps_behind > 0 ||
		    (parent->is_gone && !w->is_early && parent->is_bare)) {
			counters_add_gap(w->counters, parent);
		} else if (parent->is_gone && w->is_early) {
			parent->is_gone = false;
			collect(w, parent);
		}
	}
}

static void raised_cb(struct store_backup *req)
{
	struct counter_watch *w = req->data;

	if (!scope_end(&w->asking) || req->err.status != KV_OK) {
		end_batch(w, true);
		return;
	}
	if (backup_is_on(w->backup)) {
		keep_in_batch(w, is_gone);
		read_acls(w);
		return;
	}
	pass_on_rest(w);
	end_batch(w, false);
}

/* ---- when ---- */

static void wake_cb(void *ctx)
{
	const struct counter_watch *w = ctx;

	scope_wake(w->u->run);
}

/* If not, the route is woken at that time. */
static bool has_come(struct counter_watch *w, uint64_t when_ms)
{
	uint64_t now = now_ms(w);

	if (now < when_ms) {
		scope_timer_start(w->u->run, &w->timer, when_ms - now, wake_cb,
				  w);
	}
	return now >= when_ms;
}

/* The route is about to stop, may be stopped by a failover at any moment, or a
 * command waits for it. */
static bool is_urgent(const struct counter_watch *w)
{
	return !w->has_failed &&
	       (w->u->draining || w->u->trouble || w->awaited_ms > w->done_ms);
}

static void take_batch(struct counter_watch *w)
{
	store_parents_free(&w->batch);
	w->batch = parent_set_take(&w->reported);
	w->batch_ms = now_ms(w);
	w->batch_index = 0;
	for (size_t i = 0; i < w->batch.n; i++) {
		w->batch_index =
		    KV_MAX(w->batch_index, w->batch.items[i].index);
	}
}

/* Keys go first: they create their parents, and each one raises its parent's
 * counter without a request of ours. */
static bool has_written_keys(const struct counter_watch *w)
{
	return follow_is_idle(w->u->stream) ||
	       follow_reached(w->u->stream) >= w->batch_index;
}

void counter_watch_step(struct counter_watch *w)
{
	if (w->unread.list.n > 0 && upkeep_follows(w->u) &&
	    !scope_is_pending(&w->acl_asking)) {
		read_early_acls(w);
	}
	if (scope_is_pending(&w->asking)) {
		/* A lost source must not hold up the next batch. */
		if (w->u->trouble && w->req.action == STORE_READ_PARENTS) {
			store_cancel(&w->req.req);
		}
		return;
	}
	if (!upkeep_follows(w->u)) {
		parent_set_clear(&w->reported);
		store_parents_free(&w->batch);
		w->has_failed = false;
		return;
	}
	if (w->batch.n == 0 && w->reported.list.n > 0 &&
	    (is_urgent(w) || has_come(w, w->reported_ms + COLLECT_MS))) {
		take_batch(w);
	}
	if (w->batch.n > 0) {
		w->is_early = !has_written_keys(w);
		if (!w->is_early || has_come(w, w->batch_ms + PATIENCE_MS)) {
			raise_batch(w);
		}
	}
}

/* ---- the route's life ---- */

void counter_watch_init(struct counter_watch *w)
{
	w->listener.report = report_cb;
	list_init(&w->listener.link);
}

void counter_watch_follow(struct counter_watch *w)
{
	const struct route_env *env = w->u->env;

	list_remove(&w->listener.link);
	if (env_keeps_counters(env) || backup_keeps_parents(w->backup)) {
		store_listen_to_counters(env->source, &w->listener);
	}
	backup_list_again(w->backup);
	scope_wake(w->u->run);
}

bool counter_watch_has_as_of(struct counter_watch *w, uint64_t when_ms)
{
	if (backup_is_on(w->backup) || w->batch.n + w->reported.list.n == 0 ||
	    w->done_ms > when_ms) {
		return true;
	}
	w->awaited_ms = when_ms + 1;
	scope_wake(w->u->run);
	return false;
}

bool counter_watch_has_work(const struct counter_watch *w)
{
	return !w->has_failed && w->batch.n + w->reported.list.n > 0;
}

bool counter_watch_finish(struct counter_watch *w)
{
	counter_watch_step(w);
	return !counter_watch_has_work(w);
}

void counter_watch_clear(struct counter_watch *w)
{
	list_remove(&w->listener.link);
	key_table_clear(&w->directories);
	key_table_clear(&w->introduced);
	parent_set_clear(&w->unread);
	store_parents_free(&w->reading);
	parent_set_clear(&w->reported);
	store_parents_free(&w->batch);
}
