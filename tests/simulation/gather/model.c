/* model.c: what the checks know about each key. Writes and sources come from
 * the fake stores. Adoptions and holds show only in the state file. */
#include "agent/context/env.h"
#include "gather.h"
#include "state/commit.h"
#include "state/lists.h"

size_t key_number(struct slice key)
{
	size_t k = 0;

	while (k < KEYS && !slice_eq(key, slice_str(key_names[k]))) {
		k++;
	}
	return k;
}

/* ---- the stores ---- */

struct slice source_value_at(const struct gather_route *r, size_t key,
			     uint64_t index)
{
	const struct fake_key *k =
	    fake_find(&r->source, slice_str(key_names[key]));
	const struct fake_rev *rev =
	    k == NULL ? NULL : fake_at(&r->source, k, index);

	return rev != NULL && rev->present ? rev->value : slice_str("");
}

struct slice source_value(const struct gather_route *r, size_t key)
{
	return source_value_at(r, key, r->source.index);
}

bool source_changed_since(const struct gather_route *r, size_t key,
			  uint64_t index)
{
	const struct fake_key *k =
	    fake_find(&r->source, slice_str(key_names[key]));

	return k != NULL && fake_now(k)->index > index;
}

const struct gather_route *model_winner(const struct gather *g, size_t key)
{
	const struct gather_route *winner = NULL;

	for (size_t i = 0; i < g->n; i++) {
		const struct gather_route *r = &g->routes[i];

		if (r->keys[key].is_excluded || source_value(r, key).n == 0) {
			continue;
		}
		if (winner == NULL || r->rank < winner->rank) {
			winner = r;
		}
	}
	return winner;
}

bool model_is_copy_of(const struct gather *g, const struct gather_route *r,
		      size_t key)
{
	struct slice value = g->keys[key].value;

	return value.n > 0 && slice_eq(value, r->keys[key].copy.value);
}

void model_note_write(struct gather *g, const struct gather_route *writer,
		      size_t key, struct slice value)
{
	g->may_conflict[key] |= writer == NULL;
	g->keys[key] = (struct target_key){
	    .value = value,
	    .is_clients = writer == NULL,
	    .writer = writer,
	    .is_of_old_order =
		writer != NULL && g->target.sent_ms <= g->reordered_ms};
	for (size_t i = 0; i < g->n; i++) {
		struct gather_route *r = &g->routes[i];

		if (writer == NULL && value.n == 0) {
			r->keys[key].has_met_client = true;
		} else if (r == writer) {
			r->keys[key].has_met_client = false;
			r->keys[key].accepted = slice_of(NULL, 0);
		}
		/* An owner recognizes its value if that comes back. */
		if (r == writer || !model_owns(r, key)) {
			r->keys[key].copy = (struct written_copy){0};
		}
	}
}

void model_note_expired(struct fake_world *w, struct fake_key *key, void *ctx)
{
	struct gather *g = ctx;

	if (w == &g->target) {
		trace("%.*s expires", VALUE_ARGS(key->key));
		g->counts->expired++;
		g->keys[key_number(key->key)] = (struct target_key){};
	}
}

/* ---- the state file ---- */

bool model_owns(const struct gather_route *r, size_t key)
{
	return r->keys[key].row == STATE_ROW_OWNED ||
	       r->keys[key].row == STATE_ROW_STALE;
}

struct intents model_intents(const struct gather *g,
			     const struct gather_route *r, size_t key)
{
	struct state_intent *intents;
	struct kv_err err = {0};
	struct arena arena;
	struct intents found = {0};
	int64_t *ids;
	size_t n = 0;

	arena_init(&arena);
	if (state_intents_load(g->harness.state, r->id, &arena, &intents, &ids,
			       &n, &err) != KV_OK) {
		run_fail("intents: %s", err.text);
	}
	for (size_t i = 0; i < n; i++) {
		if (key_number(intents[i].key) == key) {
			found.any = true;
			found.write |= !intents[i].to_reread;
			found.hand_over |= intents[i].to_reread;
		}
	}
	arena_free(&arena);
	return found;
}

bool model_lists_release(const struct gather *g, const struct gather_route *r,
			 size_t key)
{
	struct kv_err err = {0};
	struct state_held *rows;
	struct arena arena;
	bool found = false;
	size_t n = 0;

	arena_init(&arena);
	if (state_released_page(g->harness.state, r->id, KEYS, &arena, &rows,
				&n, &err) != KV_OK) {
		run_fail("released deletes: %s", err.text);
	}
	for (size_t i = 0; i < n && !found; i++) {
		found = key_number(rows[i].key) == key;
	}
	arena_free(&arena);
	return found;
}

void model_note_filter(struct gather *g, struct gather_route *r, size_t key,
		       bool excludes)
{
	g->may_conflict[key] |= excludes;
	r->keys[key].is_excluded = excludes;
	r->keys[key].copy.was_excluded |= excludes;
}

static void read_rows(struct gather *g, struct gather_route *r)
{
	static const char *const kinds[] = {
	    [STATE_ROW_NONE] = "unknown", [STATE_ROW_OWNED] = "owned",
	    [STATE_ROW_STALE] = "stale",  [STATE_ROW_YIELDED] = "yielded",
	    [STATE_ROW_GONE] = "gone",	  [STATE_ROW_LEFT] = "left"};
	struct state_row rows[KEYS];
	struct slice keys[KEYS];
	struct kv_err err = {0};

	for (size_t k = 0; k < KEYS; k++) {
		keys[k] = slice_str(key_names[k]);
	}
	if (state_ledger_get(g->harness.state, r->id, keys, KEYS, rows, &err) !=
	    KV_OK) {
		run_fail("ledger: %s", err.text);
		return;
	}
	for (size_t k = 0; k < KEYS; k++) {
		enum state_row_kind kind = state_row_base_kind(&rows[k]);

		if (r->keys[k].row != kind) {
			trace("ledger of %s: %s is %s", r->name, key_names[k],
			      kinds[kind]);
		}
		r->keys[k].row = kind;
	}
}

static void note_hold(struct gather *g, struct gather_route *r, size_t key,
		      uint64_t index)
{
	struct route_key *rk = &r->keys[key];

	if ((index != 0) != (rk->held_index != 0)) {
		trace("ledger of %s: %s is %s", r->name, key_names[key],
		      index != 0 ? "held" : "no longer held");
		g->counts->holds += index != 0;
	}
	rk->held_index = index;
	if (index > rk->copy.index && rk->row == STATE_ROW_STALE) {
		rk->copy.was_held = true;
	}
}

static void read_holds(struct gather *g, struct gather_route *r)
{
	uint64_t indexes[KEYS + 1] = {0};
	struct kv_err err = {0};
	struct state_held *rows;
	struct arena arena;
	size_t n = 0;

	arena_init(&arena);
	if (state_held_page(g->harness.state, r->id, slice_str(""), KEYS,
			    &arena, &rows, &n, &err) != KV_OK) {
		run_fail("held deletes: %s", err.text);
	}
	for (size_t i = 0; i < n; i++) {
		indexes[key_number(rows[i].key)] = rows[i].source_index;
	}
	arena_free(&arena);
	for (size_t k = 0; k < KEYS; k++) {
		note_hold(g, r, k, indexes[k]);
	}
}

void model_read_state(struct gather *g)
{
	g->has_new_commit = false;
	for (size_t i = 0; i < g->n; i++) {
		if (g->routes[i].id != 0) {
			read_rows(g, &g->routes[i]);
			read_holds(g, &g->routes[i]);
		}
	}
}

static bool any_excludes(const struct gather *g, size_t key)
{
	for (size_t i = 0; i < g->n; i++) {
		if (g->routes[i].keys[key].is_excluded) {
			return true;
		}
	}
	return false;
}

/* The route owns the value that the target has, so its conflicts are over. */
static void end_conflicts(struct gather *g, struct gather_route *r, size_t key)
{
	r->keys[key].has_met_client = false;
	r->keys[key].accepted = slice_of(NULL, 0);
	g->keys[key].has_conflicted[r->number] = false;
	if (g->keys[key].writer == r && !any_excludes(g, key)) {
		g->may_conflict[key] = false;
	}
}

/* The route saves that the target has its source's value. */
static void note_owned(struct gather *g, struct gather_route *r,
		       const struct state_row *row)
{
	const struct fake_key *key = fake_find(&r->source, row->key);
	const struct fake_rev *rev =
	    key == NULL ? NULL : fake_at(&r->source, key, row->source_index);

	if (rev != NULL && rev->present) {
		size_t k = key_number(row->key);
		struct route_key *rk = &r->keys[k];

		rk->copy =
		    (struct written_copy){.value = rev->value,
					  .index = rev->index,
					  .was_excluded = rk->is_excluded};
		if (model_is_copy_of(g, r, k)) {
			end_conflicts(g, r, k);
		}
	}
}

struct gather_route *model_find_route(struct gather *g, int64_t id)
{
	struct gather_route *found = NULL;

	for (size_t i = 0; i < g->n; i++) {
		struct gather_route *r = &g->routes[i];

		if (r->id == 0 && route_of(g, r) != NULL) {
			r->id = route_env_of(route_of(g, r))->route;
		}
		if (r->id == id) {
			found = r;
		}
	}
	return found;
}

/* A commit may decide whose the target's value is, and end open writes. */
static void note_look_alikes(struct gather *g, size_t key)
{
	struct target_key *t = &g->keys[key];

	for (size_t i = 0; i < g->n; i++) {
		const struct gather_route *r = &g->routes[i];

		t->has_looked_alike[i] |= open_writes_look_alike(g, r, key);
		t->may_be_left |=
		    t->has_looked_alike[i] && r->keys[key].is_excluded;
	}
}

static void note_commit(struct gather *g, struct gather_route *r,
			const struct state_commit *c)
{
	for (size_t k = 0; k < KEYS; k++) {
		note_look_alikes(g, k);
	}
	open_writes_note_commit(r, c);
	for (size_t i = 0; i < c->n_conflicts; i++) {
		check_conflict(g, r, key_number(c->conflicts[i].key));
	}
	for (size_t i = 0; i < c->n_rows; i++) {
		if (c->rows[i].kind == STATE_ROW_OWNED) {
			note_owned(g, r, &c->rows[i]);
		}
	}
}

int __real_state_commit(struct state *st, const struct state_commit *c,
			struct kv_err *err);
int __wrap_state_commit(struct state *st, const struct state_commit *c,
			struct kv_err *err);

int __wrap_state_commit(struct state *st, const struct state_commit *c,
			struct kv_err *err)
{
	struct gather *g = &the_gather;
	struct gather_route *r = model_find_route(g, c->route);

	g->has_new_commit = true;
	if (r != NULL) {
		note_commit(g, r, c);
	}
	return __real_state_commit(st, c, err);
}
