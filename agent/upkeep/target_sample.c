/* target_sample.c: reads a few keys at the target, and compares them with
 * the ledger. */
#include "agent/upkeep/target_sample.h"

#define NEWEST 4
#define AT_EACH_END DAMAGE_ENOUGH_MISSING
#define KEYS_MAX (WITNESSES_MAX + NEWEST + 2 * AT_EACH_END)
/* Values may be large, so at most this many are read. */
#define VALUES_MAX 16

static void finish(struct target_sample *t)
{
	named_free(&t->read);
	arena_free(&t->arena);
	t->is_running = false;
	if (!t->scope->canceled) {
		t->done(t->ctx);
	}
}

/* Finishes after an error, or if the scope is canceled. */
static bool goes_on(struct target_sample *t)
{
	if (t->scope->canceled || t->err.status != KV_OK) {
		finish(t);
		return false;
	}
	return true;
}

/* Returns t->n if the sample lacks the key. */
static size_t find(const struct target_sample *t, struct slice key)
{
	size_t i = 0;

	while (i < t->n && !slice_eq(t->names[i], key)) {
		i++;
	}
	return i;
}

static void add(struct target_sample *t, struct slice key,
		struct store_version deleted)
{
	if (find(t, key) == t->n) {
		PRE(t->n < KEYS_MAX);
		t->names[t->n] = slice_dup(&t->arena, key);
		t->deleted[t->n++] = deleted;
	}
}

/* ---- what a key shows ---- */

static struct store_version version_of(const struct state_row *row)
{
	return (struct store_version){row->version_a, row->version_b};
}

/* A folder's versions are made of the times and contents of its files, and any
 * client can set these. */
static bool has_ordered_versions(const struct target_sample *t)
{
	return !store_capabilities(t->env->target)->local_indexes;
}

static bool is_older(struct store_version x, struct store_version y)
{
	return x.b < y.b || (x.b == y.b && x.a < y.a);
}

/* For damage_key.written. A version of ZooKeeper has only the index at which
 * the key was created. That is enough: a later write that is undone leaves an
 * older version. */
static uint64_t written_at(const struct target_sample *t,
			   struct store_version v)
{
	return has_ordered_versions(t) && v.b != 0 ? v.b : v.a;
}

/* Is it normal that other clients delete such a key, or that it expires? */
static bool may_vanish(const struct route_env *env, const struct state_row *row)
{
	bool is_kept =
	    env->conf->leases == CONF_LEASES_KEEP && env->leases.exists;
	bool has_ephemerals = env->conf->way_back &&
			      store_capabilities(env->target)->hierarchical;

	return env->pair.active || has_ephemerals || (row->leased && !is_kept);
}

/* Does the route expect other writers, and deal with them in its own way? */
static bool has_other_writers(const struct route_env *env)
{
	return env->pair.active || env->shared.n_others > 0 ||
	       env->conf->way_back;
}

/* `pair`: the target's, or NULL. A key with another version counts as changed
 * until its value is read. */
static enum damage_finding judge_put(const struct target_sample *t,
				     const struct state_row *row,
				     const struct store_pair *pair)
{
	if (pair == NULL) {
		return may_vanish(t->env, row) ? DAMAGE_KEY_UNKNOWN
					       : DAMAGE_KEY_MISSING;
	}
	if (store_version_eq(pair->version, version_of(row))) {
		return DAMAGE_KEY_INTACT;
	}
	if (has_ordered_versions(t) &&
	    is_older(pair->version, version_of(row))) {
		return DAMAGE_KEY_OLDER;
	}
	return has_other_writers(t->env) ? DAMAGE_KEY_UNKNOWN
					 : DAMAGE_KEY_CHANGED;
}

/* Has a key that the route deleted come back as it was? A key that stays as the
 * parent of others may keep its version. */
static bool is_revived(const struct target_sample *t,
		       struct store_version deleted,
		       const struct store_pair *pair)
{
	if (pair == NULL || pair->directory || deleted.a == 0) {
		return false;
	}
	return store_version_eq(pair->version, deleted) ||
	       (has_ordered_versions(t) && is_older(pair->version, deleted));
}

static struct damage_key judge_key(const struct target_sample *t, size_t i)
{
	const struct state_row *row = &t->rows[i];
	const struct store_pair *pair = named_find(&t->read, t->names[i]);
	bool is_deleted =
	    row->kind == STATE_ROW_NONE || row->kind == STATE_ROW_GONE;
	struct damage_key key = {.finding = DAMAGE_KEY_UNKNOWN};

	if (pair != NULL && pair->unreadable) {
		return key;
	}
	if (row->kind == STATE_ROW_OWNED) {
		key.finding = judge_put(t, row, pair);
		key.written = written_at(t, version_of(row));
	} else if (is_deleted && is_revived(t, t->deleted[i], pair)) {
		key.finding = DAMAGE_KEY_OLDER;
	}
	return key;
}

/* ---- the second look at the ledger ---- */

/* Runs on the worker. An intent is closed by the commit that changes the row,
 * so the intents are read first. */
static void confirm_work(void *ctx)
{
	struct target_sample *t = ctx;
	const struct route_env *env = t->env;
	struct state_row *now = arena_alloc(&t->arena, t->n * sizeof *now);
	struct state_intent *intents = NULL;
	int64_t *ids = NULL;
	size_t n = 0;

	t->err.status = state_intents_load(env->state, env->route, &t->arena,
					   &intents, &ids, &n, &t->err);
	if (t->err.status == KV_OK) {
		t->err.status = state_ledger_get(env->state, env->route,
						 t->names, t->n, now, &t->err);
	}
	if (t->err.status != KV_OK) {
		return;
	}
	for (size_t i = 0; i < n; i++) {
		size_t at = find(t, intents[i].key);

		if (at < t->n && t->keys[at].finding != DAMAGE_KEY_INTACT) {
			t->keys[at].finding = DAMAGE_KEY_UNKNOWN;
		}
	}
	for (size_t i = 0; i < t->n; i++) {
		bool is_same = now[i].kind == t->rows[i].kind &&
			       store_version_eq(version_of(&now[i]),
						version_of(&t->rows[i]));

		if (!is_same && t->keys[i].finding != DAMAGE_KEY_INTACT) {
			t->keys[i].finding = DAMAGE_KEY_UNKNOWN;
		}
	}
}

static void confirm_done(void *ctx)
{
	struct target_sample *t = ctx;

	t->verdict = damage_judge(&t->sample);
	finish(t);
}

void target_sample_go_on(struct target_sample *t, const struct kv_err *err)
{
	t->err = *err;
	if (goes_on(t)) {
		scope_submit(t->scope, &t->job, t->env->worker, confirm_work,
			     confirm_done, t);
	}
}

/* ---- the target ---- */

static void cancel_read(void *read)
{
	named_cancel(read);
}

static void prepare_read(struct target_sample *t, void (*cb)(struct named *n))
{
	named_free(&t->read);
	t->read = (struct named){.store = t->env->target,
				 .epoch = t->epoch,
				 .side = "target",
				 .cb = cb,
				 .data = t};
}

static void start_read(struct target_sample *t)
{
	scope_begin(t->scope, &t->reading, cancel_read, &t->read);
	named_start(&t->read);
}

static bool end_read(struct target_sample *t)
{
	(void)scope_end(&t->reading);
	t->err = t->read.err;
	count_blame(&t->err, COUNT_TARGET);
	return goes_on(t);
}

static bool has_value_of(const struct store_pair *pair,
			 const struct state_row *row)
{
	struct kv_hash hash = content_hash(content_of_pair(pair));

	return kv_hash_eq(&hash, &row->hash);
}

static void values_cb(struct named *read)
{
	struct target_sample *t = read->data;

	if (!end_read(t)) {
		return;
	}
	for (size_t i = 0; i < t->n; i++) {
		const struct store_pair *pair = named_find(read, t->names[i]);

		if (t->keys[i].finding != DAMAGE_KEY_CHANGED) {
			continue;
		}
		if (pair == NULL || pair->unreadable) {
			t->keys[i].finding = DAMAGE_KEY_UNKNOWN;
		} else if (has_value_of(pair, &t->rows[i])) {
			t->keys[i].finding = DAMAGE_KEY_REWRITTEN;
		}
	}
	if (damage_judge(&t->sample) == DAMAGE_NONE) {
		finish(t);
	} else if (t->refresh != NULL) {
		t->refresh(t->ctx);
	} else {
		target_sample_go_on(t, &read->err);
	}
}

static void versions_cb(struct named *read)
{
	struct target_sample *t = read->data;

	if (!end_read(t)) {
		return;
	}
	for (size_t i = 0; i < t->n; i++) {
		t->keys[i] = judge_key(t, i);
		if (t->keys[i].finding == DAMAGE_KEY_INTACT) {
			t->checked_to =
			    KV_MAX(t->checked_to, t->keys[i].written);
		}
	}
	if (damage_judge(&t->sample) == DAMAGE_NONE) {
		finish(t);
		return;
	}
	prepare_read(t, values_cb);
	for (size_t i = 0; i < t->n && read->n_keys < VALUES_MAX; i++) {
		if (t->keys[i].finding == DAMAGE_KEY_CHANGED) {
			named_add(read, t->names[i]);
		}
	}
	start_read(t);
}

/* ---- the ledger ---- */

static void add_rows(struct target_sample *t, const struct state_row *rows,
		     size_t n)
{
	for (size_t i = 0; i < n; i++) {
		add(t, rows[i].key, (struct store_version){0});
	}
}

/* Runs on the worker. */
static void rows_work(void *ctx)
{
	struct target_sample *t = ctx;
	const struct route_env *env = t->env;
	struct state_row *rows = NULL;
	size_t n = 0;

	t->err.status = state_ledger_newest(env->state, env->route, NEWEST,
					    &t->arena, &rows, &n, &t->err);
	if (t->err.status != KV_OK) {
		return;
	}
	add_rows(t, rows, n);
	t->err.status = state_ledger_ends(env->state, env->route, AT_EACH_END,
					  &t->arena, &rows, &n, &t->err);
	if (t->err.status != KV_OK) {
		return;
	}
	add_rows(t, rows, n);
	t->err.status = state_ledger_get(env->state, env->route, t->names, t->n,
					 t->rows, &t->err);
}

static void rows_done(void *ctx)
{
	struct target_sample *t = ctx;

	if (!goes_on(t)) {
		return;
	}
	t->sample.n = t->n;
	prepare_read(t, versions_cb);
	t->read.names_only = true;
	for (size_t i = 0; i < t->n; i++) {
		named_add(&t->read, t->names[i]);
	}
	start_read(t);
}

void target_sample_start(struct target_sample *t)
{
	const struct witnesses *w = &t->env->history.witnesses;

	PRE(!t->is_running && t->env->state != NULL);
	t->is_running = true;
	kv_err_clear(&t->err);
	t->verdict = DAMAGE_NONE;
	t->checked_to = w->checked_to;
	t->n = 0;
	t->names = arena_alloc(&t->arena, KEYS_MAX * sizeof *t->names);
	t->deleted = arena_alloc(&t->arena, KEYS_MAX * sizeof *t->deleted);
	t->rows = arena_alloc(&t->arena, KEYS_MAX * sizeof *t->rows);
	t->keys = arena_alloc(&t->arena, KEYS_MAX * sizeof *t->keys);
	t->sample = (struct damage_sample){
	    .keys = t->keys,
	    .checked_to = w->knows_checked ? w->checked_to : UINT64_MAX,
	    .met_change = w->met_change};
	/* Of several writes of a key, the last one counts. */
	for (size_t i = w->n; i > 0; i--) {
		add(t, w->list[i - 1].key, w->list[i - 1].deleted);
	}
	scope_submit(t->scope, &t->job, t->env->worker, rows_work, rows_done,
		     t);
}
