/* backup.c: saves what a restore needs beside the keys. */
#include "agent/upkeep/backup/backup.h"

#include "agent/context/text/command_text.h"
#include "agent/rules/coverage.h"
#include "agent/rules/filter.h"
#include "store/base/log.h"
#include "store/history.h"

/* The least time between two manifests, and the same for an idle file without a
 * history. */
#define MANIFEST_MS 1500U
#define IDLE_MANIFEST_MS 60000U
/* A route that is not confirmed for this long has stopped following. */
#define BREAK_MS 10000U
/* The least time between two lists, if keys have changed and if not. */
#define LIST_MS 2000U
#define IDLE_LIST_MS 10000U
/* The source rests for so many times as long as a list has taken. */
#define LIST_REST 100U
#define RETRY_MS 5000U
/* How long the last list may delay the end of a route. */
#define LAST_LIST_MS 2000U

/* A one-shot from a file may restore its target, or back up its source. It
 * needs a manifest if it keeps a history, or leaves out keys of a file that is
 * no backup. Otherwise it only replaces an older manifest. */
static bool needs_manifest(const struct route_env *env)
{
	bool has_filters = env->conf->n_include + env->conf->n_exclude > 0;

	if (env->disk.covered == NULL || store_keeps_history(env->target)) {
		return true;
	}
	return has_filters && env->disk.covered->n == 0;
}

bool backup_is_on(const struct backup *b)
{
	const struct route_env *env = b->u->env;
	bool is_switch = env->adopt != NULL || env->rejoins;

	if (!store_keeps_backups(env->target) || b->u->dry_run || is_switch) {
		return false;
	}
	return !store_is_past(env->source);
}

static bool has_parents(const struct backup *b)
{
	return store_kept_has_parents(store_kept(b->u->env->target));
}

bool backup_keeps_parents(const struct backup *b)
{
	return backup_is_on(b) && has_parents(b);
}

static bool carries(const void *conf, struct slice key)
{
	return filter_pass(conf, key);
}

static uint64_t source_index(const struct backup *b)
{
	return KV_MAX(b->lag->source_index, b->u->stream->position);
}

/* Asks the source now, so that the next manifest need not wait for its turn. */
static void ask_for_proof(struct backup *b)
{
	(void)lag_has_as_of(b->lag, sched_now(b->u->env->sched));
}

/* ---- counters that are newer than the list ---- */

static bool is_saving_list(const struct backup *b)
{
	return scope_is_pending(&b->asking) &&
	       b->req.action == STORE_SAVE_MANIFEST && b->req.parents != NULL;
}

bool backup_has_listed(const struct backup *b, uint64_t index)
{
	return index <= b->list.index &&
	       (b->list.state == LIST_SAVED || is_saving_list(b));
}

void backup_note_counters(struct backup *b, const struct store_parents *saved)
{
	for (size_t i = 0; i < saved->n && b->list.state != LIST_SAVED; i++) {
		if (saved->items[i].index > b->list.index) {
			parent_set_add(&b->list.newer, &saved->items[i]);
		}
	}
}

static void drop_deleted(struct store_parents *list)
{
	size_t n = 0;

	for (size_t i = 0; i < list->n; i++) {
		if (!list->items[i].is_deleted) {
			list->items[n++] = list->items[i];
		}
	}
	list->n = n;
}

/* Otherwise the file would take a lower counter for a parent that was created
 * again, and a missing parent for a deleted one. */
static void update_list(struct backup_list *list)
{
	struct store_parents newer = parent_set_take(&list->newer);
	size_t n_unlisted = 0;

	for (size_t i = 0; i < newer.n; i++) {
		struct store_parent parent = newer.items[i];
		struct store_parent *listed =
		    store_parents_find(&list->parents, parent.key);

		if (listed != NULL) {
			listed->counter =
			    KV_MAX(listed->counter, parent.counter);
			listed->is_deleted = parent.is_deleted;
		} else if (parent.is_needed && !parent.hides_acl) {
			newer.items[n_unlisted++] = parent;
		}
	}
	for (size_t i = 0; i < n_unlisted; i++) {
		(void)!store_parents_add(&list->parents, newer.items[i]);
	}
	drop_deleted(&list->parents);
	if (n_unlisted > 0) {
		store_parents_sort(&list->parents);
	}
	store_parents_free(&newer);
}

/* ---- requests ---- */

static void retry_cb(void *ctx)
{
	backup_step(ctx);
}

/* Without its parents, a backup is incomplete. Without a new manifest, it only
 * seems older than it is. */
static void note_failure(struct backup *b)
{
	struct kv_err err = b->req.err;
	bool is_list = b->req.action == STORE_LIST_PARENTS;

	if (!b->has_failed) {
		LOG_WARN(is_list ? "the backup cannot read counters and parents"
				 : "the backup cannot be recorded in its file",
			 LOG_S("route", b->u->env->conf->name),
			 LOG_S("reason", err.text));
	}
	b->has_failed = true;
	b->continues = false;
	if (b->req.parents != NULL) {
		b->list.state = LIST_NONE;
		blame_store(&err, is_list ? COUNT_SOURCE : COUNT_TARGET);
	} else {
		kv_err_clear(&err);
	}
	if (b->u->env->follows) {
		scope_timer_start(b->u->run, &b->retry, RETRY_MS, retry_cb, b);
	} else {
		upkeep_end_stage(b->u, &err);
	}
}

static void send_request(struct backup *b, struct store *st)
{
	b->req.carries = carries;
	b->req.ctx = b->u->env->conf;
	b->req.data = b;
	if (store_backup(st, &b->req) == KV_OK) {
		upkeep_request(b->u, &b->asking, &b->req.req);
	} else {
		note_failure(b);
	}
}

/* Ends the request. False: it has failed, or the route starts over. */
static bool end_request(struct backup *b)
{
	if (!scope_end(&b->asking)) {
		return false;
	}
	if (b->req.err.status != KV_OK) {
		note_failure(b);
		return false;
	}
	return true;
}

static void saved_cb(struct store_backup *req)
{
	struct backup *b = req->data;

	if (!end_request(b)) {
		return;
	}
	if (!b->u->env->follows) {
		upkeep_end_stage(b->u, &req->err);
		return;
	}
	b->has_failed = false;
	b->has_manifest = true;
	b->continues = req->manifest.followed_ms != 0;
	b->complete_ms = b->completes_ms;
	if (req->parents != NULL) {
		store_parents_free(req->parents);
		b->list.state = LIST_SAVED;
	}
	if (b->list.has_new_acls && !b->u->draining) {
		b->list.has_new_acls = false;
		upkeep_want(b->u)->reconcile = "an ACL was set at the source";
	}
}

/* Every `sync` has the same name, so the source's prefix is part of it. */
static void prepare_manifest(struct backup *b, enum coverage_flaw flaw)
{
	const struct route_env *env = b->u->env;
	const struct uri *u = store_uri(env->source);
	char *source = command_uri(env->conf->source);
	char *route = kv_asprintf("%s %.*s", env->conf->name, (int)u->prefix_n,
				  u->prefix);

	arena_reset(&b->arena);
	b->req =
	    (struct store_backup){.action = STORE_SAVE_MANIFEST,
				  .only_if_has_manifest = !needs_manifest(env),
				  .epoch = env->history.target_epoch};
	b->req.manifest.route = slice_dup(&b->arena, slice_str(route));
	b->req.manifest.settings =
	    coverage_settings(env->conf, u, source, flaw, &b->arena);
	b->req.manifest.kept = store_kept(env->target);
	kv_free(source);
	kv_free(route);
}

static bool doubts_source(const struct route_env *env)
{
	bool has_only_foreign = env->lists.keys == 0 && env->lists.foreign > 0;

	return env->lists.held > 0 || has_only_foreign;
}

bool backup_only_adds(const struct backup *b)
{
	const struct route_env *env = b->u->env;

	return doubts_source(env) || env->shared.n_others > 0 ||
	       env->conf->delete_policy == CONF_DELETE_NEVER;
}

/* `wall_ms`: the file has all changes up to then; 0: not known. */
static void save_manifest(struct backup *b, uint64_t wall_ms)
{
	const struct route_env *env = b->u->env;
	bool holds_deletes = env->lists.held > 0;

	prepare_manifest(b, env->lists.foreign > 0 ? COVERAGE_FOREIGN
						   : COVERAGE_WHOLE);
	b->req.manifest.followed_ms = holds_deletes ? 0 : wall_ms;
	b->req.manifest.uncopied = env->lists.quarantine;
	if (b->list.state == LIST_READ) {
		update_list(&b->list);
		b->req.parents = &b->list.parents;
	}
	b->req.continues = b->continues;
	b->req.doubts_source = doubts_source(env);
	b->req.only_adds = backup_only_adds(b);
	b->req.cb = saved_cb;
	send_request(b, env->target);
}

/* After an error, the route's own writes will fail as well. */
static void begun_cb(struct store_backup *req)
{
	(void)scope_end(&((struct backup *)req->data)->asking);
}

/* The file answers in order, so this ends before the scan does. */
void backup_begin_copy(struct backup *b)
{
	if (!backup_is_on(b) || scope_is_pending(&b->asking)) {
		return;
	}
	prepare_manifest(b, COVERAGE_COPYING);
	b->req.only_if_first = true;
	b->req.cb = begun_cb;
	b->req.data = b;
	if (store_backup(b->u->env->target, &b->req) == KV_OK) {
		upkeep_request(b->u, &b->asking, &b->req.req);
	}
}

static void listed_cb(struct store_backup *req)
{
	struct backup *b = req->data;
	struct backup_list *list = &b->list;

	if (!end_request(b)) {
		return;
	}
	list->state = LIST_READ;
	list->ended_ms = sched_now(b->u->env->sched);
	list->has_new_acls =
	    list->has_new_acls || list->acl_sum != req->acl_sum;
	list->acl_sum = req->acl_sum;
	if (b->lists_last) {
		save_manifest(b, 0);
	} else if (b->u->env->follows) {
		ask_for_proof(b);
	} else {
		save_manifest(b, b->once_wall_ms);
	}
}

static void list_parents(struct backup *b)
{
	const struct route_env *env = b->u->env;
	struct backup_list *list = &b->list;

	store_parents_free(&list->parents);
	parent_set_clear(&list->newer);
	list->state = LIST_NONE;
	list->misses_gap = false;
	list->began_ms = sched_now(env->sched);
	list->index = source_index(b);
	list->written = env->counts.written;
	list->proven_ms = b->proven_ms;
	b->req = (struct store_backup){.action = STORE_LIST_PARENTS,
				       .parents = &list->parents,
				       .epoch = env->history.source_epoch,
				       .cb = listed_cb};
	send_request(b, env->source);
}

void backup_once(struct backup *b)
{
	if (has_parents(b)) {
		list_parents(b);
	} else if (b->u->env->disk.covered != NULL) {
		save_manifest(b, 0); /* its source may be an old backup */
	} else {
		save_manifest(b, b->once_wall_ms);
	}
}

/* ---- while the route follows ---- */

static bool is_awaited(const struct backup *b)
{
	return b->complete_ms <= b->wanted_ms && b->wanted_ms < b->proven_ms;
}

static bool list_is_outdated(const struct backup *b)
{
	return has_parents(b) &&
	       (b->list.state == LIST_NONE || source_index(b) > b->list.index);
}

static bool list_is_due(const struct backup *b)
{
	const struct route_env *env = b->u->env;
	const struct backup_list *list = &b->list;
	uint64_t least =
	    env->counts.written != list->written ? LIST_MS : IDLE_LIST_MS;
	uint64_t rest = (list->ended_ms - list->began_ms) * LIST_REST;

	if (!list_is_outdated(b) || list->state == LIST_READ) {
		return false;
	}
	return list->state == LIST_NONE || list->misses_gap || is_awaited(b) ||
	       sched_now(env->sched) >= list->ended_ms + KV_MAX(least, rest);
}

static bool manifest_is_due(const struct backup *b)
{
	const struct route_env *env = b->u->env;
	bool is_idle = env->counts.written == b->written &&
		       !store_keeps_history(env->target);

	if (b->list.state == LIST_READ) {
		return b->proven_ms >= b->list.ended_ms;
	}
	return b->saved_ms == 0 || is_awaited(b) ||
	       b->proven_ms >=
		   b->saved_ms + (is_idle ? IDLE_MANIFEST_MS : MANIFEST_MS);
}

static void save_proof(struct backup *b)
{
	const struct route_env *env = b->u->env;
	uint64_t age_ms = sched_now(env->sched) - b->proven_ms;

	b->saved_ms = b->proven_ms;
	b->written = env->counts.written;
	b->completes_ms =
	    list_is_outdated(b) ? b->list.proven_ms : b->proven_ms;
	b->completes_ms = KV_MAX(b->completes_ms, b->complete_ms);
	save_manifest(b, sched_wall(env->sched) - age_ms);
}

static bool may_begin(const struct backup *b)
{
	if (scope_is_pending(&b->asking) || scope_timer_running(&b->retry)) {
		return false;
	}
	return backup_is_on(b) && upkeep_may_work(b->u) && !b->u->trouble;
}

void backup_step(struct backup *b)
{
	if (!may_begin(b)) {
		return;
	}
	lag_update(b->lag);
	if (b->lag->proven_ms > b->proven_ms + BREAK_MS) {
		b->continues = false;
	}
	b->proven_ms = b->lag->proven_ms;
	/* The first manifest ends a first copy, so it waits for the parents. */
	if (!b->has_manifest && !has_parents(b)) {
		b->completes_ms = b->complete_ms;
		save_manifest(b, 0);
	} else if (b->proven_ms == 0) {
		/* The file is still catching up. */
	} else if (list_is_due(b)) {
		list_parents(b);
	} else if (manifest_is_due(b)) {
		save_proof(b);
	}
}

void backup_follow(struct backup *b)
{
	if (backup_is_on(b)) {
		b->has_manifest = false;
		b->saved_ms = 0;
		b->list.state = LIST_NONE;
		ask_for_proof(b);
	}
}

void backup_list_again(struct backup *b)
{
	b->list.misses_gap = true;
}

static void wake_cb(void *ctx)
{
	const struct backup *b = ctx;

	scope_wake(b->u->run);
}

bool backup_finish(struct backup *b)
{
	struct upkeep *u = b->u;
	bool closes = u->life->canceled && upkeep_follows(u) && !u->trouble;

	if (!closes || !backup_keeps_parents(b)) {
		return true;
	}
	if (!b->finishes) {
		b->finishes = true;
		scope_timer_start(u->run, &b->last_list, LAST_LIST_MS, wake_cb,
				  b);
	}
	if (!b->lists_last && !scope_is_pending(&b->asking)) {
		b->lists_last = true;
		list_parents(b);
	}
	return !scope_is_pending(&b->asking) ||
	       !scope_timer_running(&b->last_list);
}

bool backup_has_as_of(struct backup *b, uint64_t when_ms)
{
	if (!backup_is_on(b) || (b->has_failed && !has_parents(b))) {
		return true;
	}
	b->wanted_ms = KV_MAX(b->wanted_ms, when_ms);
	backup_step(b);
	return b->complete_ms > when_ms;
}

void backup_clear(struct backup *b)
{
	store_parents_free(&b->list.parents);
	parent_set_clear(&b->list.newer);
	arena_free(&b->arena);
}
