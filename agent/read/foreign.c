/* foreign.c: brings the list of foreign keys up to date during a round. */
#include "agent/read/foreign.h"

#include <stdlib.h>

#include "agent/context/named.h"
#include "agent/write/shared.h"
#include "store/base/job.h"
#include "store/base/log.h"

/* Listed keys that one job checks. The route's own jobs run in between. */
#define PRUNE_KEYS 1000
/* Limits of one read at the target. */
#define READ_KEYS 64
#define READ_BYTES ((size_t)1024 * 1024)
/* New keys that one comparison names in the log. */
#define LOGGED_KEYS 10

/* A key of this part that the target had, and that was not the route's copy. */
struct seen_key {
	struct slice key; /* comes first, for slice_order() */
	struct store_version version;
	size_t size;
	bool is_new;	  /* it is to be listed, as far as is known yet */
	bool has_changed; /* between the scan and READ */
	/* The last copy of it that the route has deleted; or zeros. */
	struct state_removed removed;
	bool is_revived;
};

struct foreign {
	struct route_env *env;
	void (*revived)(void *ctx, struct slice key);
	void (*done)(void *ctx, const struct kv_err *err);
	void *ctx;
	bool is_busy;
	bool is_canceled;
	unsigned to_log;

	/* The part. */
	struct arena arena;
	struct seen_key *seen; /* sorted */
	size_t n, cap;
	struct slice upto;
	struct arena place; /* for `after` */
	struct slice after; /* PRUNE has passed this key */
	bool is_pruned;
	uint64_t began_ms;
	struct state_others routes;
	size_t read_from, read_to; /* positions in `seen` */
	struct named read;

	/* The job, and its results. */
	struct worker_job job;
	struct arena scratch;
	struct state_list_counts counts;
	struct kv_err err;
};

static struct seen_key *find_seen(const struct foreign *f, struct slice key)
{
	if (f->n == 0) {
		return NULL;
	}
	return bsearch(&key, f->seen, f->n, sizeof *f->seen, slice_order);
}

/* The first new key at or after this position, or f->n. */
static size_t next_new(const struct foreign *f, size_t i)
{
	while (i < f->n && !f->seen[i].is_new) {
		i++;
	}
	return i;
}

static void move_past(struct foreign *f, struct slice key)
{
	arena_reset(&f->place);
	f->after = slice_dup(&f->place, key);
}

/* ---- on the worker ---- */

static int change_list(struct foreign *f, const struct state_commit *c)
{
	if (c->n_foreign + c->n_unforeign > 0 &&
	    state_commit(f->env->state, c, &f->err) != KV_OK) {
		return f->err.status;
	}
	return state_count_lists(f->env->state, c->route, &f->counts, &f->err);
}

static struct slice *collect_new(struct foreign *f, size_t *n)
{
	struct slice *keys =
	    arena_alloc(&f->scratch, (f->n + 1) * sizeof *keys);

	*n = 0;
	for (size_t i = next_new(f, 0); i < f->n; i = next_new(f, i + 1)) {
		keys[(*n)++] = f->seen[i].key;
	}
	return keys;
}

/* Rules out the keys for which any route has a row or an open intent. */
static int rule_out_copies(struct foreign *f)
{
	size_t n;
	struct slice *keys = collect_new(f, &n);
	struct state_stakes *stakes;
	int status;

	if (n == 0) {
		return KV_OK;
	}
	stakes = arena_alloc(&f->scratch, n * sizeof *stakes);
	status = state_stakes(f->env->state, &f->routes, keys, n, &f->scratch,
			      stakes, &f->err);
	for (size_t i = 0; status == KV_OK && i < n; i++) {
		find_seen(f, keys[i])->is_new = stakes[i].n == 0;
	}
	return status;
}

/* Of several deletes of a key, the last one counts. */
static int find_removed(struct foreign *f)
{
	struct state_deleted *deletes = NULL;
	size_t n = 0;
	int status = KV_OK;

	if (next_new(f, 0) < f->n) {
		status = state_deleted_all(f->env->state, f->routes.self,
					   &f->scratch, &deletes, &n, &f->err);
	}
	for (size_t i = 0; status == KV_OK && i < n; i++) {
		struct seen_key *seen = find_seen(f, deletes[i].key);

		if (seen != NULL) {
			seen->removed = deletes[i].copy;
		}
	}
	return status;
}

static bool is_in_part(const struct foreign *f, struct slice key)
{
	return f->upto.n == 0 || slice_cmp(key, f->upto) <= 0;
}

static int prune_page(struct foreign *f)
{
	struct state_commit c = {.route = f->routes.self};
	struct slice *listed, *gone;
	size_t i, n;

	if (state_foreign_page(f->env->state, c.route, f->after, PRUNE_KEYS,
			       &f->scratch, &listed, &n, &f->err) != KV_OK) {
		return f->err.status;
	}
	c.unforeign = gone = arena_alloc(&f->scratch, (n + 1) * sizeof *gone);
	for (i = 0; i < n && is_in_part(f, listed[i]); i++) {
		struct seen_key *seen = find_seen(f, listed[i]);

		if (seen == NULL) {
			gone[c.n_unforeign++] = listed[i];
		} else {
			seen->is_new = false;
		}
	}
	if (change_list(f, &c) != KV_OK) {
		return f->err.status;
	}
	f->is_pruned = i < PRUNE_KEYS;
	if (f->is_pruned) {
		return rule_out_copies(f) == KV_OK ? find_removed(f)
						   : f->err.status;
	}
	move_past(f, listed[i - 1]);
	return KV_OK;
}

static void prune_work(struct worker_job *job)
{
	struct foreign *f = kv_container_of(job, struct foreign, job);

	f->err.status = prune_page(f);
	arena_reset(&f->scratch);
}

/* A route may have put and deleted a key, such as a lock, between PRUNE and
 * ADD. Only its list of deletes tells that from another client's heartbeat. */
static int check_deletes(struct foreign *f, const struct state_other *route)
{
	struct state_other back = {.cut = route->add, .add = route->cut};
	struct state_deleted *deletes;
	size_t n;
	int status = state_deleted_all(f->env->state, route->route, &f->scratch,
				       &deletes, &n, &f->err);

	for (size_t i = 0; status == KV_OK && i < n; i++) {
		struct seen_key *seen = find_seen(
		    f, state_other_key(&back, deletes[i].key, &f->scratch));

		if (seen == NULL) {
			continue;
		}
		if (seen->has_changed && deletes[i].wall_ms >= f->began_ms) {
			seen->is_new = false;
		}
	}
	arena_reset(&f->scratch);
	return status;
}

static void add_work(struct worker_job *job)
{
	struct foreign *f = kv_container_of(job, struct foreign, job);
	struct state_other self = {.route = f->routes.self};
	struct state_commit c = {.route = self.route};
	int status = check_deletes(f, &self);

	for (size_t i = 0; status == KV_OK && i < f->routes.n; i++) {
		status = check_deletes(f, &f->routes.list[i]);
	}
	if (status == KV_OK) {
		status = rule_out_copies(f);
	}
	for (size_t i = 0; i < f->n; i++) {
		struct seen_key *seen = &f->seen[i];

		seen->is_revived = seen->is_revived && seen->is_new;
		seen->is_new = seen->is_new && !seen->is_revived;
	}
	if (status == KV_OK) {
		c.foreign = collect_new(f, &c.n_foreign);
		status = change_list(f, &c);
	}
	f->err.status = status;
	arena_reset(&f->scratch);
}

/* ---- the steps ---- */

static void end_update(struct foreign *f)
{
	struct kv_err err = f->err;

	if (err.status == KV_OK) {
		move_past(f, f->upto);
		f->n = 0;
		arena_reset(&f->arena);
	}
	f->is_busy = false;
	f->done(f->ctx, &err);
}

static void report_added(struct foreign *f, const struct seen_key *seen)
{
	if (seen->is_revived) {
		f->revived(f->ctx, seen->key);
	} else if (seen->is_new && f->to_log > 0) {
		f->to_log--;
		LOG_INFO("verify found a new foreign key",
			 LOG_S("route", f->env->conf->name),
			 LOG_B("key", seen->key));
	}
}

static void add_done(struct worker_job *job)
{
	struct foreign *f = kv_container_of(job, struct foreign, job);

	if (f->err.status != KV_OK) {
		end_update(f);
		return;
	}
	env_take_foreign(f->env, f->counts.foreign);
	for (size_t i = 0; i < f->n; i++) {
		report_added(f, &f->seen[i]);
	}
	end_update(f);
}

static void take_step(struct foreign *f);

static void read_cb(struct named *read)
{
	struct foreign *f = read->data;

	f->err = read->err;
	for (size_t i = f->read_from; read->page != NULL && i < f->read_to;
	     i = next_new(f, i + 1)) {
		struct seen_key *seen = &f->seen[i];
		const struct store_pair *now = named_find(read, seen->key);

		seen->is_new = now != NULL;
		seen->has_changed =
		    now != NULL &&
		    !store_version_eq(now->version, seen->version);
		seen->is_revived = now != NULL && !seen->has_changed &&
				   revived_applies(f->env) &&
				   revived_is_copy(f->env, &seen->removed, now);
	}
	named_free(read);
	take_step(f);
}

static void read_new(struct foreign *f)
{
	size_t i = next_new(f, f->read_to);
	size_t bytes = 0;

	f->read = (struct named){.store = f->env->target,
				 .epoch = &f->env->history.target_epoch,
				 .side = "target",
				 .cb = read_cb,
				 .data = f};
	f->read_from = i;
	while (i < f->n && f->read.n_keys < READ_KEYS && bytes < READ_BYTES) {
		named_add(&f->read, f->seen[i].key);
		bytes += f->seen[i].size;
		i = next_new(f, i + 1);
	}
	f->read_to = i;
	named_start(&f->read);
}

static void prune_done(struct worker_job *job)
{
	struct foreign *f = kv_container_of(job, struct foreign, job);

	if (f->err.status == KV_OK) {
		env_take_foreign(f->env, f->counts.foreign);
	}
	take_step(f);
}

static void take_step(struct foreign *f)
{
	bool is_complete = f->is_pruned && next_new(f, 0) == f->n;

	if (is_complete || f->is_canceled || f->err.status != KV_OK) {
		end_update(f);
	} else if (!f->is_pruned) {
		job_submit(f->env->worker, &f->job, prune_work, prune_done);
	} else if (next_new(f, f->read_to) < f->n) {
		read_new(f);
	} else {
		job_submit(f->env->worker, &f->job, add_work, add_done);
	}
}

/* ---- the interface ---- */

struct foreign *foreign_open(const struct foreign_params *p)
{
	struct foreign *f = kv_calloc(1, sizeof *f);

	f->env = p->env;
	f->revived = p->revived;
	f->done = p->done;
	f->ctx = p->ctx;
	f->to_log = p->logs_new_keys ? LOGGED_KEYS : 0;
	move_past(f, p->after);
	return f;
}

static bool looks_foreign(const struct route_env *env,
			  const struct merge_item *item)
{
	if (env->pair.active || item->source != NULL || item->may_exist) {
		return false;
	}
	if (item->target->directory || item->target->hidden) {
		return false;
	}
	return item->row == NULL || merge_has_row(item, STATE_ROW_GONE);
}

void foreign_note(struct foreign *f, const struct merge_item *item)
{
	/* A round could not list such a key again if it was only hidden. */
	bool stays =
	    merge_has_row(item, STATE_ROW_YIELDED) && item->source != NULL;
	struct seen_key *seen;

	PRE(!f->is_busy);
	if (item->outside || merge_is_mirrored(item)) {
		return;
	}
	if (item->target == NULL && !stays) {
		return;
	}
	mem_grow((void **)&f->seen, &f->cap, f->n + 1, sizeof *f->seen);
	seen = &f->seen[f->n++];
	*seen = (struct seen_key){.key = slice_dup(&f->arena, item->key)};
	if (item->target != NULL) {
		seen->version = item->target->version;
		seen->size = item->target->value.n;
		seen->is_new = looks_foreign(f->env, item);
	}
}

void foreign_update(struct foreign *f, struct slice upto)
{
	PRE(!f->is_busy);
	f->is_busy = true;
	f->upto = upto;
	/* Most routes have nothing to prune or to select. */
	f->is_pruned = f->n == 0 && f->env->lists.foreign == 0;
	f->read_to = 0;
	f->began_ms = sched_wall(f->env->sched);
	shared_others(f->env, &f->arena, &f->routes);
	kv_err_clear(&f->err);
	take_step(f);
}

void foreign_cancel(struct foreign *f)
{
	f->is_canceled = true;
	named_cancel(&f->read);
}

void foreign_free(struct foreign *f)
{
	PRE(!f->is_busy);
	arena_free(&f->arena);
	arena_free(&f->place);
	arena_free(&f->scratch);
	kv_free(f->seen);
	kv_free(f);
}
