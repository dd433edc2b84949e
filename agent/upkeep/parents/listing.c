/* listing.c: keeps parents in the quarantine. */
#include "agent/upkeep/parents/listing.h"

#include <stdlib.h>

#include "agent/context/key_table.h"
#include "agent/context/text/topic.h"
#include "state/commit.h"
#include "store/base/log.h"

/* The log names so many; `status` has all. */
#define REPORTED_MAX 100

static struct slice entry_of(const struct listing *l, struct slice parent,
			     struct arena *arena)
{
	size_t n = parent.n == 1 ? 0 : parent.n;
	uint8_t *bytes = arena_alloc(arena, n + 2);

	memcpy(bytes, parent.p, n);
	bytes[n] = '/';
	bytes[n + 1] = '.';
	return slice_of(bytes, l->cause == STATE_CAUSE_COUNTER ? n + 1 : n + 2);
}

struct slice listing_parent_of(struct slice entry)
{
	return slice_of(entry.p, KV_MAX(entry.n - 1, 1));
}

/* ---- on the worker ---- */

static bool is_same(const struct state_quarantined *a,
		    const struct state_quarantined *b)
{
	return a->source_index == b->source_index &&
	       strcmp(a->reason, b->reason) == 0;
}

/* Fills the commit with the differences from the entries that are saved. */
static void plan_commit(const struct listing *l, struct state_quarantined *old,
			size_t n_old, struct arena *arena,
			struct state_commit *c)
{
	struct state_quarantined *add =
	    arena_alloc(arena, (l->parents.n + 1) * sizeof *add);
	struct slice *drop = arena_alloc(arena, (n_old + 1) * sizeof *drop);
	struct key_table stays = {0};

	static_assert(offsetof(struct state_quarantined, key) == 0,
		      "slice_order() compares them");
	for (size_t i = 0; i < l->parents.n; i++) {
		const struct store_parent *parent = &l->parents.items[i];
		struct state_quarantined entry = {
		    .key = entry_of(l, parent->key, arena),
		    .reason = parent->refusal,
		    .cause = l->cause,
		    .class = STATE_CLASS_PARENT,
		    .source_index = parent->counter,
		    .wall_ms = c->wall_ms};
		const struct state_quarantined *saved =
		    n_old == 0 ? NULL
			       : bsearch(&entry.key, old, n_old, sizeof *old,
					 slice_order);

		if (saved != NULL) {
			(void)key_table_add(&stays, entry.key);
			entry.wall_ms = saved->wall_ms;
		}
		if (saved == NULL || !is_same(saved, &entry)) {
			add[c->n_quarantine++] = entry;
		}
	}
	for (size_t i = 0; i < n_old; i++) {
		if (!key_table_has(&stays, old[i].key)) {
			drop[c->n_unquarantine++] = old[i].key;
		}
	}
	c->quarantine = add;
	c->unquarantine = drop;
	key_table_clear(&stays);
}

static int save(struct listing *l, struct arena *arena)
{
	const struct route_env *env = l->u->env;
	struct state_commit c = {.route = env->route, .wall_ms = l->wall_ms};
	struct state_list_counts counts;
	struct state_checkpoint cp;
	struct state_quarantined *old;
	size_t n_old;

	if (state_quarantine_by_cause(env->state, env->route, l->cause, arena,
				      &old, &n_old, &l->err) != KV_OK ||
	    state_checkpoint_load(env->state, env->route, &cp, &l->err) !=
		KV_OK) {
		return l->err.status;
	}
	plan_commit(l, old, n_old, arena, &c);
	if (!state_acl_eq(cp.acls.prefix, l->acls.prefix) ||
	    cp.acls.parents != l->acls.parents ||
	    cp.acls.are_lacking != l->acls.are_lacking) {
		cp.acls = l->acls;
		c.checkpoint = &cp;
	}
	if ((c.checkpoint != NULL || c.n_quarantine + c.n_unquarantine > 0) &&
	    state_commit(env->state, &c, &l->err) != KV_OK) {
		return l->err.status;
	}
	if (state_count_lists(env->state, env->route, &counts, &l->err) !=
	    KV_OK) {
		return l->err.status;
	}
	l->listed = counts.classes[STATE_CLASS_PARENT];
	return KV_OK;
}

static void save_work(void *ctx)
{
	struct listing *l = ctx;
	struct arena arena = {0};

	l->err.status = save(l, &arena);
	arena_free(&arena);
}

/* ---- on the loop ---- */

static void save_done(void *ctx)
{
	struct listing *l = ctx;

	store_parents_free(&l->parents);
	if (l->err.status != KV_OK) {
		upkeep_want(l->u)->error = l->err;
		return;
	}
	env_take_parents(l->u->env, l->listed);
	journal_sync(l->u->env->journal);
	upkeep_want(l->u)->status_changed = true;
}

static void report(const struct listing *l)
{
	struct route_env *env = l->u->env;
	struct arena arena = {0};

	for (size_t i = 0; i < l->parents.n && i < REPORTED_MAX; i++) {
		const struct store_parent *parent = &l->parents.items[i];
		struct slice entry = entry_of(l, parent->key, &arena);

		if (parent->is_optional) {
			continue;
		}
		if (!l->u->dry_run && env_quarantine_is_new(env, entry, "")) {
			LOG_TOPIC(TOPIC_QUARANTINE, LOG_LEVEL_WARN,
				  "quarantined",
				  LOG_S("route", env->conf->name),
				  LOG_B("key", entry),
				  LOG_S("reason", parent->refusal));
		}
		env->logged.not_copied(env, entry, false, parent->refusal);
	}
	arena_free(&arena);
}

void listing_save(struct listing *l, struct store_parents *parents)
{
	const struct route_env *env = l->u->env;

	PRE(!listing_is_busy(l));
	store_parents_free(&l->parents);
	l->parents = *parents;
	*parents = (struct store_parents){0};
	report(l);
	if (l->u->dry_run || env->state == NULL || env->route == 0) {
		return;
	}
	l->acls = env->pos.cp.acls;
	l->wall_ms = sched_wall(env->sched);
	kv_err_clear(&l->err);
	scope_submit(l->u->run, &l->job, env->worker, save_work, save_done, l);
}

bool listing_is_busy(const struct listing *l)
{
	return scope_job_is_pending(&l->job);
}

void listing_clear(struct listing *l)
{
	store_parents_free(&l->parents);
}
