/* shared.c: routes that write the same tree. state_stakes() reads what each of
 * them has of a key, and shared_move_keys() moves keys between them as part of
 * a commit. The agent decides which keys move. */
#include <stdlib.h>

#include "state/state_int.h"

struct slice state_other_key(const struct state_other *o, struct slice key,
			     struct arena *arena)
{
	uint8_t *p;

	/* The prefix of the inner tree is an ordinary key of the outer one. */
	if (slice_eq(key, slice_str(PREFIX_KEY)) && o->add.n > 0) {
		return slice_dup(arena, o->add);
	}
	if (o->cut.n > 0 && slice_eq(key, o->cut)) {
		return slice_str(PREFIX_KEY);
	}
	if (o->cut.n > 0) {
		return slice_below(key, o->cut)
			   ? slice_of(key.p + o->cut.n, key.n - o->cut.n)
			   : slice_of(NULL, 0);
	}
	if (o->add.n == 0 || key.n == 0) {
		return key;
	}
	p = arena_alloc(arena, o->add.n + key.n);
	memcpy(p, o->add.p, o->add.n);
	memcpy(p + o->add.n, key.p, key.n);
	return slice_of(p, o->add.n + key.n);
}

/* ---- reading stakes */

/* A key as one route names it. */
struct asked_key {
	struct slice key; /* comes first, for slice_order() */
	struct state_stakes *stakes;
	uint64_t row_index; /* its row's source_index, or 0 */
};

/* Reads the stakes of one route. */
struct stake_reader {
	struct state *st;
	struct arena *arena; /* for the results */
	struct arena scratch;
	int64_t route;
	enum stake_rank rank;
	struct asked_key *keys; /* sorted */
	size_t n;
};

static void add_stake(const struct stake_reader *r, struct state_stakes *to,
		      struct state_stake stake)
{
	/* The capacity is the next power of two. */
	size_t cap = to->n == 0 ? 1 : 2 * to->n;

	if ((to->n & (to->n - 1)) == 0) {
		struct state_stake *larger =
		    arena_alloc(r->arena, cap * sizeof stake);

		for (size_t i = 0; i < to->n; i++) {
			larger[i] = to->at[i];
		}
		to->at = larger;
	}
	stake.route = r->route;
	stake.rank = r->rank;
	to->at[to->n++] = stake;
}

static bool is_stake(const struct state_row *row)
{
	return state_row_is_ours(row) || state_row_is_yielded(row);
}

static int read_rows(struct stake_reader *r, struct kv_err *err)
{
	struct slice *keys = arena_alloc(&r->scratch, r->n * sizeof *keys);
	struct state_row *rows = arena_alloc(&r->scratch, r->n * sizeof *rows);
	int status;

	for (size_t i = 0; i < r->n; i++) {
		keys[i] = r->keys[i].key;
	}
	status = ledger_read(r->st, r->route, keys, r->n, rows, err);
	for (size_t i = 0; status == KV_OK && i < r->n; i++) {
		struct state_stake stake = {
		    .hash = rows[i].hash,
		    .version_a = rows[i].version_a,
		    .version_b = rows[i].version_b,
		    .is_stale = state_row_is_stale(&rows[i]),
		    .is_leased = rows[i].leased,
		    .is_overridden = rows[i].kind == STATE_ROW_OVERRIDDEN};

		r->keys[i].row_index =
		    rows[i].kind == STATE_ROW_NONE ? 0 : rows[i].source_index;
		if (is_stake(&rows[i])) {
			stake.kind = state_row_is_ours(&rows[i]) ? STAKE_OWNS
								 : STAKE_WAITS;
			add_stake(r, r->keys[i].stakes, stake);
		}
	}
	return status;
}

static enum stake_kind kind_of_intent(const struct state_intent *in)
{
	if (in->to_reread) {
		return STAKE_HANDED;
	}
	return in->is_delete ? STAKE_DELETES : STAKE_PUTS;
}

static int read_intents(struct stake_reader *r, struct kv_err *err)
{
	struct state_intent *intents;
	int64_t *ids;
	size_t n;
	int status = state_intents_load(r->st, r->route, &r->scratch, &intents,
					&ids, &n, err);

	for (size_t i = 0; i < n; i++) {
		const struct state_intent *in = &intents[i];
		const struct asked_key *asked = bsearch(
		    &in->key, r->keys, r->n, sizeof *asked, slice_order);
		struct state_stake stake = {.kind = kind_of_intent(in),
					    .hash = in->hash,
					    .version_a = in->left_a,
					    .version_b = in->left_b,
					    .is_leased = in->leased,
					    .is_excluded = in->is_excluded,
					    .intent_id = ids[i]};

		/* A delete without a version is never sent. */
		if (asked != NULL && (!in->is_delete || in->versioned)) {
			stake.is_over = stake.kind == STAKE_PUTS &&
					asked->row_index > in->source_index;
			add_stake(r, asked->stakes, stake);
		}
	}
	return status;
}

static int read_route(struct stake_reader *r, const struct state_other *route,
		      const struct slice *keys, size_t n,
		      struct state_stakes *stakes, struct kv_err *err)
{
	int status;

	arena_reset(&r->scratch);
	r->route = route->route;
	r->keys = arena_alloc(&r->scratch, n * sizeof *r->keys);
	r->n = 0;
	for (size_t i = 0; i < n; i++) {
		struct slice key = state_other_key(route, keys[i], &r->scratch);

		if (key.n > 0) {
			r->keys[r->n++] =
			    (struct asked_key){key, &stakes[i], 0};
		}
	}
	if (r->n == 0) {
		return KV_OK;
	}
	qsort(r->keys, r->n, sizeof *r->keys, slice_order);
	status = read_rows(r, err);
	return status == KV_OK ? read_intents(r, err) : status;
}

int state_stakes(struct state *st, const struct state_others *o,
		 const struct slice *keys, size_t n, struct arena *arena,
		 struct state_stakes *stakes, struct kv_err *err)
{
	struct stake_reader r = {.st = st, .arena = arena};
	struct state_other self = {.route = o->self};
	int status = tx_begin(st, SQL_BEGIN_READ, err);

	if (status != KV_OK) {
		return status;
	}
	memset(stakes, 0, n * sizeof *stakes);
	r.rank = RANK_EARLIER;
	for (size_t i = 0; i < o->before && status == KV_OK; i++) {
		status = read_route(&r, &o->list[i], keys, n, stakes, err);
	}
	r.rank = RANK_SELF;
	if (status == KV_OK) {
		status = read_route(&r, &self, keys, n, stakes, err);
	}
	r.rank = RANK_LATER;
	for (size_t i = o->before; i < o->n && status == KV_OK; i++) {
		status = read_route(&r, &o->list[i], keys, n, stakes, err);
	}
	arena_free(&r.scratch);
	return tx_end(st, status, err);
}

/* ---- with each commit */

struct sorted_keys {
	struct slice *at;
	size_t n;
};

/* The commit's keys as that route names them. */
static struct sorted_keys keys_for(const struct state_commit *c,
				   const struct state_other *route,
				   bool only_owned, struct arena *arena)
{
	struct sorted_keys keys = {
	    .at = arena_alloc(arena, c->n_shared * sizeof *keys.at)};

	for (size_t i = 0; i < c->n_shared; i++) {
		struct slice key =
		    state_other_key(route, c->shared[i].key, arena);

		if (key.n > 0 && (c->shared[i].owns || !only_owned)) {
			keys.at[keys.n++] = key;
		}
	}
	qsort(keys.at, keys.n, sizeof *keys.at, slice_order);
	return keys;
}

static bool is_hand_over_of(const struct state_intent *in, int64_t id KV_UNUSED,
			    const void *sorted_keys)
{
	const struct sorted_keys *keys = sorted_keys;

	return in->to_reread && bsearch(&in->key, keys->at, keys->n,
					sizeof *keys->at, slice_order) != NULL;
}

/* An earlier route overrides these keys. The route can no longer delete
 * them, so their held deletes end. */
static int yield_keys(struct state *st, int64_t route, struct sorted_keys keys,
		      struct arena *arena, struct kv_err *err)
{
	struct state_row *rows = arena_alloc(arena, keys.n * sizeof *rows);
	struct state_commit unhold = {
	    .route = route, .unhold = keys.at, .n_unhold = keys.n};
	struct row_tally t = {0};
	size_t n = 0;
	int status = ledger_read(st, route, keys.at, keys.n, rows, err);

	for (size_t i = 0; status == KV_OK && i < keys.n; i++) {
		if (is_stake(&rows[i]) &&
		    rows[i].kind != STATE_ROW_OVERRIDDEN) {
			rows[n++] = (struct state_row){
			    .key = keys.at[i],
			    .kind = STATE_ROW_OVERRIDDEN,
			    .source_index = rows[i].source_index};
		}
	}
	if (n == 0) {
		return status;
	}
	status = ledger_put(st, route, rows, n, &t, err);
	if (status == KV_OK) {
		status = newest_note(st, route, rows, n, err);
	}
	if (status == KV_OK) {
		status = held_change(st, &unhold, &t, err);
	}
	return status == KV_OK ? tally_add(st, route, &t, err) : status;
}

/* Keys that this route owns are not foreign to the other route number `at`. If
 * that is a later route, it loses them. */
static int take_keys(struct state *st, const struct state_commit *c, size_t at,
		     struct arena *arena, struct kv_err *err)
{
	const struct state_other *other = &c->others->list[at];
	struct sorted_keys keys = keys_for(c, other, true, arena);
	int status;

	if (keys.n == 0) {
		return KV_OK;
	}
	status = foreign_drop(st, other->route, keys.at, keys.n, err);
	if (status != KV_OK || at < c->others->before) {
		return status;
	}
	status = yield_keys(st, other->route, keys, arena, err);
	if (status != KV_OK) {
		return status;
	}
	return intents_end_if(st, other->route, is_hand_over_of, &keys,
			      c->wall_ms, err);
}

/* Saves the keys that the other route is handed as one batch of its intents. */
static int hand_keys(struct state *st, const struct state_commit *c,
		     const struct state_other *other, struct arena *arena,
		     struct kv_err *err)
{
	struct state_intent *intents =
	    arena_alloc(arena, c->n_shared * sizeof *intents);
	size_t n = 0;
	int64_t id;

	for (size_t i = 0; i < c->n_shared; i++) {
		const struct state_shared *s = &c->shared[i];

		if (s->next == other->route) {
			intents[n++] = (struct state_intent){
			    .key = state_other_key(other, s->key, arena),
			    .to_reread = true,
			    .hash = s->left,
			    .left_a = s->left_a,
			    .left_b = s->left_b,
			    .is_excluded = s->is_excluded};
		}
	}
	if (n == 0) {
		return KV_OK;
	}
	return intents_add(st, other->route, intents, n, c->wall_ms, &id, err);
}

int shared_move_keys(struct state *st, const struct state_commit *c,
		     struct kv_err *err)
{
	struct state_other self = {.route = c->route};
	struct arena arena = {0};
	struct sorted_keys keys;
	int status;

	if (c->n_shared == 0) {
		return KV_OK;
	}
	keys = keys_for(c, &self, false, &arena);
	status = intents_end_if(st, c->route, is_hand_over_of, &keys,
				c->wall_ms, err);
	for (size_t i = 0; status == KV_OK && i < c->others->n; i++) {
		arena_reset(&arena);
		status = take_keys(st, c, i, &arena, err);
		if (status == KV_OK) {
			status =
			    hand_keys(st, c, &c->others->list[i], &arena, err);
		}
	}
	arena_free(&arena);
	return status;
}
