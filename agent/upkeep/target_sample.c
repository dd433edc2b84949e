/* target_sample.c: reads a few keys at the target, and compares them with
 * the ledger. */
#include "agent/upkeep/target_sample.h"

#include "agent/write/containers.h"

#define NEWEST 4
#define AT_EACH_END DAMAGE_ENOUGH_MISSING
#define KEYS_MAX (RECENT_WRITES_MAX + NEWEST + 2 * AT_EACH_END + STATE_SPACED)
/* Values may be large, so at most this many are read. */
#define VALUES_MAX 16

static void finish(struct target_sample *t)
{
	sample_free(&t->read);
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

/* For damage_key.written. A version of ZooKeeper has only the index at which
 * the key was created. That is enough: a later write that is undone leaves an
 * older version. */
static uint64_t written_at(const struct target_sample *t,
			   struct store_version v)
{
	return has_ordered_versions(t) && v.b != 0 ? v.b : v.a;
}

/* Is it normal that any key is missing at the target? */
static bool expects_deletes(const struct route_env *env)
{
	bool has_ephemerals = env->conf->way_back &&
			      store_capabilities(env->target)->hierarchical;

	return env->pair.active || has_ephemerals;
}

/* Is it normal that other clients delete such a key, or that it expires? */
static bool may_vanish(const struct route_env *env, const struct state_row *row)
{
	bool may_be_container =
	    containers_predates(containers_cut_index(env), row) &&
	    containers_was_empty(env, row);

	return expects_deletes(env) || may_be_container || row->leased;
}

/* Does the route expect other writers, and deal with them in its own way? */
static bool has_other_writers(const struct route_env *env)
{
	return env->pair.active || env->shared.n_others > 0 ||
	       env->conf->way_back;
}

/* A key with another version counts as changed until its value is read. */
static enum damage_finding judge_put(const struct target_sample *t,
				     const struct sample_key *k)
{
	switch (k->finding) {
	case ROW_MISSING:
		return may_vanish(t->env, &k->row) ? DAMAGE_KEY_UNKNOWN
						   : DAMAGE_KEY_MISSING;
	case ROW_SAME:
		return DAMAGE_KEY_INTACT;
	case ROW_OLDER:
		return DAMAGE_KEY_OLDER;
	case ROW_NEWER:
		return has_other_writers(t->env) ? DAMAGE_KEY_UNKNOWN
						 : DAMAGE_KEY_CHANGED;
	case ROW_UNKNOWN:
	default:
		return DAMAGE_KEY_UNKNOWN;
	}
}

/* Has a key that the route deleted come back as it was? A key that stays as the
 * parent of others may keep its version. */
static bool is_revived(const struct target_sample *t,
		       struct store_version deleted,
		       const struct store_pair *pair)
{
	struct state_row before = {.kind = STATE_ROW_OWNED,
				   .version_a = deleted.a,
				   .version_b = deleted.b};
	enum row_finding finding = row_compare(t->read.side, &before, pair);

	if (pair == NULL || pair->directory || deleted.a == 0) {
		return false;
	}
	return finding == ROW_SAME || finding == ROW_OLDER;
}

static struct damage_key judge_key(const struct target_sample *t, size_t i)
{
	const struct sample_key *k = &t->read.keys[i];
	bool is_deleted =
	    k->row.kind == STATE_ROW_NONE || k->row.kind == STATE_ROW_GONE;
	struct damage_key key = {.finding = DAMAGE_KEY_UNKNOWN};

	if (k->row.kind == STATE_ROW_OWNED) {
		key.finding = judge_put(t, k);
		key.written = written_at(t, version_of(&k->row));
	} else if (is_deleted && is_revived(t, t->deleted[i], k->pair)) {
		key.finding = DAMAGE_KEY_OLDER;
	}
	return key;
}

static bool is_lost_again(const struct target_sample *t,
			  const struct met_change *met)
{
	for (size_t i = 0; i < t->sample.n; i++) {
		struct kv_hash name = kv_hash(t->names[i]);

		if (kv_hash_eq(&name, &met->name)) {
			return t->keys[i].finding == DAMAGE_KEY_MISSING ||
			       t->keys[i].finding == DAMAGE_KEY_CHANGED;
		}
	}
	return false;
}

/* A busy route has written many lost keys again before the sample is taken. */
static enum damage_verdict judge(const struct target_sample *t)
{
	const struct recent_writes *w = &t->env->history.recent;
	struct damage_sample s = t->sample;

	for (size_t i = 0; i < w->n_met; i++) {
		if (is_lost_again(t, &w->met[i])) {
			continue;
		}
		if (w->met[i].was_missing) {
			s.met_missing++;
		} else {
			s.met_changed++;
		}
	}
	for (size_t i = 0; i < s.spaced; i++) {
		if (t->keys[t->spaced[i]].finding == DAMAGE_KEY_MISSING) {
			s.spaced_missing++;
		}
	}
	return damage_judge(&s);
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

	t->verdict = judge(t);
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
	sample_cancel(read);
}

static void start_read(struct target_sample *t)
{
	scope_begin(t->scope, &t->reading, cancel_read, &t->read);
	sample_read(&t->read);
}

static bool end_read(struct target_sample *t)
{
	(void)scope_end(&t->reading);
	t->err = t->read.err;
	return goes_on(t);
}

static void values_cb(struct sample *read)
{
	struct target_sample *t = read->data;

	if (!end_read(t)) {
		return;
	}
	for (size_t i = 0; i < t->sample.n; i++) {
		const struct store_pair *pair = read->keys[i].pair;

		if (t->keys[i].finding != DAMAGE_KEY_CHANGED) {
			continue;
		}
		if (pair == NULL || pair->unreadable) {
			t->keys[i].finding = DAMAGE_KEY_UNKNOWN;
		} else if (row_has_content(&t->rows[i], pair)) {
			t->keys[i].finding = DAMAGE_KEY_REWRITTEN;
		}
	}
	if (judge(t) == DAMAGE_NONE) {
		finish(t);
	} else if (t->refresh != NULL) {
		t->refresh(t->ctx);
	} else {
		target_sample_go_on(t, &read->err);
	}
}

static void read_changed_values(struct target_sample *t)
{
	size_t n = 0;

	for (size_t i = 0; i < t->n; i++) {
		struct sample_key *k = &t->read.keys[i];

		k->with_value = i < t->sample.n &&
				t->keys[i].finding == DAMAGE_KEY_CHANGED &&
				n < VALUES_MAX;
		k->is_skipped = !k->with_value;
		n += k->with_value ? 1 : 0;
	}
	t->read.cb = values_cb;
	start_read(t);
}

static void versions_cb(struct sample *read)
{
	struct target_sample *t = read->data;

	if (!end_read(t)) {
		return;
	}
	for (size_t i = 0; i < t->n; i++) {
		const struct sample_key *k = &read->keys[i];

		if (k->finding == ROW_MISSING && k->row.leased) {
			leases_doubt_copies(&t->env->leases);
		}
		t->keys[i] = judge_key(t, i);
		if (i < t->sample.n &&
		    t->keys[i].finding == DAMAGE_KEY_INTACT) {
			t->checked_to =
			    KV_MAX(t->checked_to, t->keys[i].written);
		}
	}
	if (judge(t) == DAMAGE_NONE) {
		finish(t);
		return;
	}
	read_changed_values(t);
}

/* ---- the ledger ---- */

static void add_rows(struct target_sample *t, const struct state_row *rows,
		     size_t n)
{
	for (size_t i = 0; i < n; i++) {
		add(t, rows[i].key, (struct store_version){0});
	}
}

static int add_spaced(struct target_sample *t)
{
	struct state_row rows[STATE_SPACED];
	int status;

	if (expects_deletes(t->env)) {
		return KV_OK;
	}
	status = state_ledger_spaced(t->env->state, t->env->route, &t->arena,
				     rows, &t->sample.spaced, &t->err);
	add_rows(t, rows, t->sample.spaced);
	for (size_t i = 0; i < t->sample.spaced; i++) {
		t->spaced[i] = find(t, rows[i].key);
	}
	return status;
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
	t->sample.n = t->n;
	t->err.status = add_spaced(t);
	if (t->err.status != KV_OK) {
		return;
	}
	t->err.status = state_ledger_get(env->state, env->route, t->names, t->n,
					 t->rows, &t->err);
}

static void rows_done(void *ctx)
{
	struct target_sample *t = ctx;

	if (!goes_on(t)) {
		return;
	}
	if (t->n == 0) {
		finish(t);
		return;
	}
	t->read = (struct sample){
	    .store = t->env->target,
	    .side = row_side_of_target(store_capabilities(t->env->target)),
	    .epoch = t->epoch,
	    .cb = versions_cb,
	    .data = t};
	sample_add(&t->read, t->rows, t->n);
	POST(t->read.n == t->n);
	start_read(t);
}

void target_sample_start(struct target_sample *t)
{
	const struct recent_writes *w = &t->env->history.recent;

	PRE(!t->is_running && t->env->state != NULL);
	t->is_running = true;
	kv_err_clear(&t->err);
	t->verdict = DAMAGE_NONE;
	t->checked_to = w->checked_to;
	t->n_met = w->n_met;
	t->n = 0;
	t->names = arena_alloc(&t->arena, KEYS_MAX * sizeof *t->names);
	t->deleted = arena_alloc(&t->arena, KEYS_MAX * sizeof *t->deleted);
	t->rows = arena_alloc(&t->arena, KEYS_MAX * sizeof *t->rows);
	t->keys = arena_alloc(&t->arena, KEYS_MAX * sizeof *t->keys);
	t->sample = (struct damage_sample){
	    .keys = t->keys,
	    .checked_to = w->knows_checked ? w->checked_to : UINT64_MAX};
	/* Of several writes of a key, the last one counts. */
	for (size_t i = w->n; i > 0; i--) {
		add(t, w->list[i - 1].key, w->list[i - 1].deleted);
	}
	scope_submit(t->scope, &t->job, t->env->worker, rows_work, rows_done,
		     t);
}
