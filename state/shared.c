/* shared.c: routes that write the same tree, and what each knows of the others'
 * keys.
 *
 *   state_claims: who owns a key?      the others' rows, and their open puts
 *   shared_settle: with each commit    which route has to read a key again, as
 *                                      another may not have known of this one?
 */
#include <stdlib.h>

#include "state/state_int.h"

struct slice state_other_key(const struct state_other *o, struct slice key,
			     struct arena *arena)
{
	uint8_t *p;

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

/* ---- claims */

/* A key as the other route names it. */
struct claimed_key {
	struct slice key;
	struct state_claim *claim;
};

struct claims {
	struct state *st;
	struct arena *arena;
	const struct state_other *other;
	bool before;
	int64_t self;
	struct claimed_key *keys;
	size_t n;
};

static int by_key(const void *x, const void *y)
{
	const struct claimed_key *a = x;
	const struct claimed_key *b = y;

	return slice_cmp(a->key, b->key);
}

/* The other route owns the key, or would put it. */
static void claim_heir(const struct claims *c, struct state_claim *claim)
{
	if (claim->heir == 0) {
		claim->heir = c->other->route;
	}
	if (claim->lower_heir == 0 && !c->before) {
		claim->lower_heir = c->other->route;
	}
}

/* The other route has put this value, or is about to. */
static void claim_put(const struct claims *c, struct state_claim *claim,
		      const struct kv_hash *put, bool is_stale)
{
	struct state_put *p = arena_alloc(c->arena, sizeof *p);

	*p = (struct state_put){.hash = *put,
				.before = c->before,
				.is_stale = is_stale,
				.next = claim->put};
	claim->put = p;
}

static int claim_rows(struct claims *c, struct kv_err *err)
{
	struct slice *keys = arena_alloc(c->arena, c->n * sizeof *keys);
	struct state_row *rows = arena_alloc(c->arena, c->n * sizeof *rows);
	int status;

	for (size_t i = 0; i < c->n; i++) {
		keys[i] = c->keys[i].key;
	}
	status = ledger_read(c->st, c->other->route, keys, c->n, rows, err);
	for (size_t i = 0; status == KV_OK && i < c->n; i++) {
		struct state_claim *claim = c->keys[i].claim;
		const struct state_row *r = &rows[i];

		if (r->kind == STATE_ROW_YIELDED) {
			claim_heir(c, claim);
		} else if (r->kind == STATE_ROW_OWNED ||
			   r->kind == STATE_ROW_STALE) {
			claim_heir(c, claim);
			if (!c->before) {
				claim->shadows = true;
				claim->shadow = r->hash;
			}
			if (c->before && claim->holder == 0) {
				claim->holder = c->other->route;
			}
			claim_put(c, claim, &r->hash,
				  r->kind == STATE_ROW_STALE);
		}
	}
	return status;
}

/* Would the intent explain that the target lacks a key of ours? A delete
 * without a version is never sent. A key that we own is given to us or to a
 * route of a higher rank, so what a lower one has to read is from an earlier
 * time. */
static bool is_in_transit(const struct claims *c, const struct state_intent *in)
{
	if (in->to_reread) {
		return c->before || c->other->route == c->self;
	}
	return in->is_delete && in->versioned;
}

static int claim_intents(struct claims *c, struct kv_err *err)
{
	bool own = c->other->route == c->self;
	struct state_intent *intents;
	int64_t *ids;
	size_t n;
	int status = state_intents_load(c->st, c->other->route, c->arena,
					&intents, &ids, &n, err);

	for (size_t i = 0; status == KV_OK && i < n; i++) {
		struct claimed_key wanted = {.key = intents[i].key};
		const struct claimed_key *found;

		if ((own && !intents[i].to_reread) ||
		    unclaimed_has(c->st, ids[i])) {
			continue;
		}
		found = bsearch(&wanted, c->keys, c->n, sizeof wanted, by_key);
		if (found == NULL) {
			continue;
		}
		if (is_in_transit(c, &intents[i])) {
			found->claim->in_transit = true;
		}
		if (intents[i].is_delete) {
			continue;
		}
		/* The value of a key that the other route has to read again is
		 * still at the target, as an earlier route left it. */
		if (!intents[i].to_reread) {
			claim_heir(c, found->claim);
		}
		claim_put(c, found->claim, &intents[i].hash, false);
	}
	return status;
}

static int claims_of(struct claims *c, const struct slice *keys, size_t n,
		     struct state_claim *claims, struct kv_err *err)
{
	int status;

	c->keys = arena_alloc(c->arena, n * sizeof *c->keys);
	c->n = 0;
	for (size_t i = 0; i < n; i++) {
		struct claimed_key *k = &c->keys[c->n];

		k->key = state_other_key(c->other, keys[i], c->arena);
		k->claim = &claims[i];
		c->n += k->key.n > 0 ? 1 : 0;
	}
	if (c->n == 0) {
		return KV_OK;
	}
	qsort(c->keys, c->n, sizeof *c->keys, by_key);
	status = c->other->route == c->self ? KV_OK : claim_rows(c, err);
	return status == KV_OK ? claim_intents(c, err) : status;
}

static int claims_read(struct state *st, const struct state_others *o,
		       const struct slice *keys, size_t n, struct arena *arena,
		       struct state_claim *claims, struct kv_err *err)
{
	struct state_other self = {.route = o->self};
	int status = KV_OK;

	memset(claims, 0, n * sizeof *claims);
	for (size_t i = 0; i <= o->n && status == KV_OK; i++) {
		struct claims c = {.st = st,
				   .arena = arena,
				   .other = i < o->n ? &o->list[i] : &self,
				   .before = i < o->before,
				   .self = o->self};

		status = claims_of(&c, keys, n, claims, err);
	}
	return status;
}

int state_claims(struct state *st, const struct state_others *o,
		 const struct slice *keys, size_t n, struct arena *arena,
		 struct state_claim *claims, struct kv_err *err)
{
	int status = tx_begin(st, SQL_BEGIN_READ, err);

	if (status != KV_OK) {
		return status;
	}
	return tx_end(st, claims_read(st, o, keys, n, arena, claims, err), err);
}

/* ---- with each commit */

/* Returns the route that has to read the key again; 0: none. Sets the hash that
 * it is told. */
static int64_t who_rereads(const struct state_commit *c,
			   struct state_shared *key,
			   const struct state_claim *claim)
{
	key->reread_left = key->left;
	switch (key->how) {
	case STATE_SHARE_OWNS:
		/* Both routes have put the key without knowing of each other.
		 * Either may have been the last one to write. */
		if (claim->holder == 0 && claim->shadows) {
			key->reread_left = claim->shadow;
			return c->route;
		}
		if (claim->holder == 0 && key->may_be_gone) {
			return c->route;
		}
		return claim->holder;
	case STATE_SHARE_YIELDS:
		if (claim->holder == 0) {
			return c->route;
		}
		/* The holder may have adopted the value that was deleted. */
		return key->may_have_deleted ? claim->holder : 0;
	case STATE_SHARE_GIVES:
		return claim->heir;
	case STATE_SHARE_PASSES:
		return claim->lower_heir;
	case STATE_SHARE_OFFERS:
	default:
		return claim->heir != 0 ? claim->heir : c->route;
	}
}

/* Translates the key for the route that has to read it again. */
static struct slice key_there(const struct state_commit *c,
			      const struct state_shared *p, struct arena *arena)
{
	for (size_t i = 0; i < c->others->n; i++) {
		if (c->others->list[i].route == p->reread_by) {
			return state_other_key(&c->others->list[i], p->key,
					       arena);
		}
	}
	return p->key;
}

/* Saves the keys that the route has to read again as one batch of intents, and
 * notes its id in each of them. */
static int add_rereads(struct state *st, const struct state_commit *c,
		       int64_t route, struct arena *arena, struct kv_err *err)
{
	struct state_intent *intents =
	    arena_alloc(arena, c->n_shared * sizeof *intents);
	int64_t id;
	size_t n = 0;
	int status;

	for (size_t i = 0; i < c->n_shared; i++) {
		const struct state_shared *p = &c->shared[i];

		if (p->reread_by == route) {
			intents[n++] =
			    (struct state_intent){.key = key_there(c, p, arena),
						  .to_reread = true,
						  .hash = p->reread_left};
		}
	}
	if (n == 0) {
		return KV_OK;
	}
	status = intents_add(st, route, intents, n, c->wall_ms, &id, err);
	for (size_t i = 0; i < c->n_shared && status == KV_OK; i++) {
		if (c->shared[i].reread_by == route) {
			c->shared[i].reread_id = id;
		}
	}
	return status;
}

static int settle_rereads(struct state *st, const struct state_commit *c,
			  struct arena *arena, struct kv_err *err)
{
	struct slice *keys = arena_alloc(arena, c->n_shared * sizeof *keys);
	struct state_claim *claims =
	    arena_alloc(arena, c->n_shared * sizeof *claims);
	int status;

	for (size_t i = 0; i < c->n_shared; i++) {
		keys[i] = c->shared[i].key;
	}
	status =
	    claims_read(st, c->others, keys, c->n_shared, arena, claims, err);
	for (size_t i = 0; status == KV_OK && i < c->n_shared; i++) {
		c->shared[i].reread_by =
		    who_rereads(c, &c->shared[i], &claims[i]);
	}
	if (status == KV_OK) {
		status = add_rereads(st, c, c->route, arena, err);
	}
	for (size_t i = 0; status == KV_OK && i < c->others->n; i++) {
		status =
		    add_rereads(st, c, c->others->list[i].route, arena, err);
	}
	return status;
}

/* The other route yields those of the keys that it owns. */
static int yield_keys(struct state *st, const struct state_other *other,
		      const struct slice *keys, size_t n, struct arena *arena,
		      struct kv_err *err)
{
	struct state_row *rows = arena_alloc(arena, n * sizeof *rows);
	struct tally t = {0};
	size_t owned = 0;
	int status;

	status = ledger_read(st, other->route, keys, n, rows, err);
	for (size_t i = 0; status == KV_OK && i < n; i++) {
		if (rows[i].kind == STATE_ROW_OWNED ||
		    rows[i].kind == STATE_ROW_STALE) {
			rows[owned++] = (struct state_row){
			    .key = keys[i],
			    .kind = STATE_ROW_YIELDED,
			    .source_index = rows[i].source_index};
		}
	}
	if (status == KV_OK && owned > 0) {
		status = ledger_put(st, other->route, rows, owned, &t, err);
	}
	if (status == KV_OK && owned > 0) {
		status = newest_note(st, other->route, rows, owned, err);
	}
	return status == KV_OK ? tally_add(st, other->route, &t, err) : status;
}

/* Keys that this route owns are no foreign keys of the other route. When that
 * one has a lower rank, it yields them. */
static int claim_owned(struct state *st, const struct state_commit *c,
		       size_t at, struct arena *arena, struct kv_err *err)
{
	const struct state_other *other = &c->others->list[at];
	struct slice *keys = arena_alloc(arena, c->n_shared * sizeof *keys);
	size_t n = 0;
	int status;

	for (size_t i = 0; i < c->n_shared; i++) {
		if (c->shared[i].how == STATE_SHARE_OWNS) {
			keys[n] =
			    state_other_key(other, c->shared[i].key, arena);
			n += keys[n].n > 0 ? 1 : 0;
		}
	}
	if (n == 0) {
		return KV_OK;
	}
	status = foreign_drop(st, other->route, keys, n, err);
	return status == KV_OK && at >= c->others->before
		   ? yield_keys(st, other, keys, n, arena, err)
		   : status;
}

int shared_settle(struct state *st, const struct state_commit *c,
		  struct kv_err *err)
{
	struct arena arena;
	int status;

	if (c->n_shared == 0) {
		return KV_OK;
	}
	arena_init(&arena);
	status = settle_rereads(st, c, &arena, err);
	for (size_t i = 0; status == KV_OK && i < c->others->n; i++) {
		status = claim_owned(st, c, i, &arena, err);
	}
	arena_free(&arena);
	return status;
}
