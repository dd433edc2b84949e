/* shared.c: coordinates routes that write to the same tree. */
#include "agent/write/shared.h"

#include "agent/write/reread.h"

/* A route that comes before this one has written the key and not saved that
 * yet: how often the key is read again, and for how long. */
#define SETTLE_MS 50
#define PATIENCE_MS (60U * 1000)

/* Fills in what a key of the tree with prefix `tree` is called in the tree with
 * prefix `other`. False: they have no key in common. */
static bool relate_trees(struct slice tree, struct slice other,
			 struct shared_other *out)
{
	if (slice_below(other, tree)) {
		out->cut = slice_of(other.p + tree.n, other.n - tree.n);
		return true;
	}
	if (slice_below(tree, other)) {
		out->add = slice_of(tree.p + other.n, tree.n - other.n);
		return true;
	}
	return false;
}

/* The prefix of a store's tree. False: raw_prefix is set, so keys are named
 * otherwise. */
static bool tree_of(const struct store *st, struct slice *tree)
{
	const struct uri *u = store_uri(st);

	*tree = slice_of(u->prefix, u->prefix_n);
	for (size_t i = 0; i < u->n_options; i++) {
		if (strcmp(u->options[i].name, "raw_prefix") == 0) {
			return false;
		}
	}
	return true;
}

bool shared_relate(const struct store *target, const struct store *other,
		   struct shared_other *out)
{
	struct slice a, b;

	out->cut = slice_of(NULL, 0);
	out->add = slice_of(NULL, 0);
	if (store_same_tree(target, other)) {
		return true;
	}
	if (!store_same_place(target, other) || !store_overlap(target, other)) {
		return false;
	}
	return tree_of(target, &a) && tree_of(other, &b) &&
	       relate_trees(a, b, out);
}

static int64_t route_of(const struct shared_other *o)
{
	return o->env != NULL && o->env->route != 0 ? o->env->route : o->route;
}

/* The row in the state of the other route with that name. After a change of the
 * configuration the route's object is another one, which does not know its row
 * yet. */
static int64_t known_route(const struct route_env *env, const char *name)
{
	for (size_t i = 0; i < env->shared.n_others; i++) {
		if (strcmp(env->shared.others[i].name, name) == 0) {
			return route_of(&env->shared.others[i]);
		}
	}
	return 0;
}

void shared_keep_texts(struct shared_other *others, size_t n,
		       struct arena *texts)
{
	for (size_t i = 0; i < n; i++) {
		size_t size = strlen(others[i].name) + 1;

		others[i].name =
		    memcpy(arena_alloc(texts, size), others[i].name, size);
		others[i].cut = slice_dup(texts, others[i].cut);
		others[i].add = slice_dup(texts, others[i].add);
	}
}

void shared_link(struct route_env *env, struct shared_other *others, size_t n,
		 size_t n_before, struct arena texts)
{
	PRE(n_before <= n && (n == 0 || env->pair.reverse == NULL));
	for (size_t i = 0; i < n; i++) {
		others[i].route = known_route(env, others[i].name);
	}
	kv_free(env->shared.others);
	arena_free(&env->shared.arena);
	env->shared.others = others;
	env->shared.arena = texts;
	env->shared.n_others = n;
	env->shared.n_before = n_before;
}

void shared_leave(struct route_env *env)
{
	for (size_t i = 0; i < env->shared.n_others; i++) {
		const struct route_env *other = env->shared.others[i].env;

		for (size_t k = 0; other != NULL && k < other->shared.n_others;
		     k++) {
			struct shared_other *o = &other->shared.others[k];

			if (o->env == env) {
				o->route = route_of(o);
				o->env = NULL;
			}
		}
	}
	shared_link(env, NULL, 0, 0, (struct arena){0});
	shared_set_scanning(env, false);
}

void shared_set_scanning(struct route_env *env, bool is_scanning)
{
	env->shared.is_scanning = is_scanning;
	key_table_clear(&env->shared.given_up);
}

void shared_others(const struct route_env *env, struct arena *arena,
		   struct state_others *out)
{
	struct state_other *list =
	    arena_alloc(arena, (env->shared.n_others + 1) * sizeof *list);

	*out = (struct state_others){.list = list, .self = env->route};
	for (size_t i = 0; i < env->shared.n_others; i++) {
		const struct shared_other *o = &env->shared.others[i];

		if (route_of(o) == 0) {
			continue; /* it has no ledger yet */
		}
		list[out->n++] =
		    (struct state_other){route_of(o), slice_dup(arena, o->cut),
					 slice_dup(arena, o->add)};
		out->before += i < env->shared.n_before ? 1 : 0;
	}
}

/* ---- LOOKUP ------------------------------------------------------------- */

void shared_note_row(struct batch_item *it, const struct state_row *row)
{
	it->shared.was_ours = row_is_ours(row);
	if (it->shared.was_ours) {
		it->shared.left_hash = row->hash;
	}
}

/* The key is another route's: nothing is written, and only the row is saved. */
static void leave_alone(const struct route_env *env, struct batch_item *it,
			const struct state_row *row)
{
	uint64_t index = it->source_index;

	if (env_has_current_indexes(env)) {
		index = KV_MAX(index, row->source_index);
	}
	it->conflict = false;
	it->listed = LISTED_NOT;
	it->hold = HOLD_END;
	it->has_row = false;
	it->row = *row;
	it->row.key = it->key;
	if (it->shared.yields) {
		batch_item_set_row(it, STATE_ROW_YIELDED, index, NULL);
	} else if (row->kind != STATE_ROW_NONE) {
		batch_item_set_row(it, STATE_ROW_GONE, index, NULL);
	}
	batch_item_done(it);
}

/* Does the source lack the key, by what the scan saw or the stream brought? */
static bool source_lacks(const struct batch_item *it, bool scanned)
{
	return scanned && it->step == ITEM_DONE ? !it->conflict_source.present
						: it->is_delete;
}

void shared_decide(const struct route_env *env, struct batch_item *it,
		   bool scanned, const struct state_row *row,
		   const struct state_claim *claim)
{
	if (it->relevance != ITEM_RELEVANT || it->step == ITEM_READ) {
		return; /* READ takes the others into account itself */
	}
	/* A conflict is decided again in any case: the other value may be that
	 * of a route which has given the key up since. */
	if (claim->heir == 0 && !(scanned && it->conflict)) {
		return;
	}
	it->shared.yields = claim->holder != 0 && !source_lacks(it, scanned);
	if (claim->holder != 0 ||
	    (source_lacks(it, scanned) && !it->shared.was_ours &&
	     it->tries.n_intents == 0)) {
		leave_alone(env, it, row);
		return;
	}
	it->row = *row;
	it->row.key = it->key;
	it->has_row = false;
	it->conflict = false;
	it->listed = LISTED_NOT;
	it->why = scanned ? DELETE_FOUND : it->why;
	it->step = ITEM_READ;
}

/* ---- READ --------------------------------------------------------------- */

/* Does our source lack the key, while a route of a lower rank owns the target's
 * value? Then that route decides on the delete, which its fuse may hold. */
static bool is_left_to_owner(const struct state_claim *claim,
			     const struct reconcile_in *in)
{
	if (in->source.present || !in->target.present) {
		return false;
	}
	return claim->shadows && kv_hash_eq(&claim->shadow, &in->target.hash);
}

void shared_fill(const struct batch_item *it, const struct state_claim *claim,
		 struct state_put *given, struct reconcile_in *in)
{
	in->outranked = claim->holder != 0;
	in->wanted = claim->heir != 0;
	in->given = it->shared.given && !is_left_to_owner(claim, in);
	in->in_transit = claim->in_transit;
	in->others = claim->put;
	if (in->given) {
		*given = (struct state_put){.hash = it->shared.given_hash,
					    .next = claim->put};
		in->others = given;
	}
}

/* Which other route has put the target's value? NULL: none. */
static const struct state_put *find_put(const struct reconcile_in *in)
{
	const struct state_put *p = in->others;

	while (p != NULL && !kv_hash_eq(&p->hash, &in->target.hash)) {
		p = p->next;
	}
	return p;
}

bool shared_is_routes_value(const struct reconcile_in *in)
{
	return find_put(in) != NULL;
}

/* Does our ledger say who wrote the target's value? A tombstone does not: its
 * hash may be that of another route's value. */
static bool is_known_by_row(const struct reconcile_in *in)
{
	return in->row->kind != STATE_ROW_GONE &&
	       kv_hash_eq(&in->row->hash, &in->target.hash);
}

bool shared_must_wait(const struct route_env *env, struct batch_item *it,
		      const struct reconcile_in *in)
{
	const struct state_put *put = find_put(in);
	uint64_t now = sched_now(env->sched);

	if (in->outranked || !in->target.present || is_known_by_row(in)) {
		return false;
	}
	if (put == NULL) {
		/* The value is a user's, or another route's that has replaced
		 * it since in its ledger. It is read again until its version
		 * stays the same. */
		bool again =
		    !store_version_eq(it->shared.read, in->target.version);

		it->shared.read = in->target.version;
		return again;
	}
	if (!put->before) {
		return false;
	}
	it->shared.patience_ms = it->shared.patience_ms == 0
				     ? now + PATIENCE_MS
				     : it->shared.patience_ms;
	if (now >= it->shared.patience_ms) {
		return false;
	}
	it->step = ITEM_WAIT;
	it->wait_until_ms = now + SETTLE_MS;
	if (it->tries.earlier == WRITES_OPEN) {
		/* After WAIT no write of ours counts as open any more. */
		it->wait_until_ms =
		    KV_MAX(it->wait_until_ms, env->open.lands_until_ms);
	}
	return true;
}

bool shared_may_offer(const struct route_env *env, const struct batch_item *it)
{
	return it->tries.n_intents == 0 && env->open.n_intents == 0 &&
	       env->open.lands_until_ms <= sched_now(env->sched);
}

/* ---- SAVE --------------------------------------------------------------- */

/* The intent of a delete is saved before the row is known. If it has no
 * version, the key was not ours, and nothing was sent. */
static bool may_have_deleted(const struct batch_item *it)
{
	for (size_t i = 0; i < it->tries.n_intents; i++) {
		const struct state_intent *in = &it->tries.intents[i];

		if (in->is_delete && in->versioned) {
			return true;
		}
	}
	return false;
}

/* Does the item adopt a value that another route may have deleted since it was
 * read? A read by name is short, so any key that was given up meanwhile counts.
 * A scan may adopt too many keys to read them all again. */
static bool may_be_gone(const struct route_env *env, const struct batch *b,
			const struct batch_item *it)
{
	if (it->shared.was_ours || it->wrote) {
		return false;
	}
	if (it->read_index != 0) {
		return env->shared.given_up_ms >= b->born_ms;
	}
	return key_table_find(&env->shared.given_up, it->key) != NULL;
}

/* Will the other routes still take this one for an heir of the key? */
static bool stays_heir(const struct batch_item *it)
{
	return it->row.kind == STATE_ROW_YIELDED || row_is_ours(&it->row);
}

/* Fills in what becomes of the key for the other routes. False: nothing that
 * they need to know. */
static bool share_of(const struct batch_item *it, struct state_shared *out)
{
	/* We were given the key and have no use for it: the next route gets it.
	 */
	bool passes = it->shared.given &&
		      (it->read_absent || it->listed == LISTED_QUARANTINED);

	if (it->step != ITEM_DONE || it->relevance != ITEM_RELEVANT) {
		return false;
	}
	*out = (struct state_shared){.key = it->key,
				     .left = it->shared.was_ours ||
						     it->shared.offered
						 ? it->shared.left_hash
						 : it->shared.given_hash};
	if (it->has_row && row_is_ours(&it->row)) {
		out->how = STATE_SHARE_OWNS;
		out->left = it->row.hash;
		return true;
	}
	if (it->shared.yields || it->shared.offered) {
		out->how =
		    it->shared.yields ? STATE_SHARE_YIELDS : STATE_SHARE_OFFERS;
		out->may_have_deleted = may_have_deleted(it);
		return true;
	}
	if (it->tries.n_intents > 0 || (it->shared.was_ours && it->has_row)) {
		out->how = STATE_SHARE_GIVES;
		return true;
	}
	out->how = stays_heir(it) ? STATE_SHARE_PASSES : STATE_SHARE_GIVES;
	return passes;
}

/* A scan saves no intent before it adopts a value, so our commit may find no
 * heir for a key that we give up. Commits run in the order in which they are
 * gathered: either ours finds the scan's row, or the scan's finds this note. */
static void note_given_up(const struct route_env *env, struct slice key,
			  struct arena *arena)
{
	for (size_t i = 0; i < env->shared.n_others; i++) {
		const struct shared_other *o = &env->shared.others[i];
		struct state_other how = {.cut = o->cut, .add = o->add};

		if (o->env == NULL) {
			continue;
		}
		o->env->shared.given_up_ms = sched_now(env->sched);
		if (o->env->shared.is_scanning) {
			(void)key_table_add(&o->env->shared.given_up,
					    state_other_key(&how, key, arena),
					    NULL, NULL);
		}
	}
}

void shared_gather(const struct route_env *env, const struct batch *b,
		   struct arena *arena, struct state_commit *c)
{
	struct state_others *others;

	if (!shared_is(env)) {
		return;
	}
	others = arena_alloc(arena, sizeof *others);
	c->shared = arena_alloc(arena, (b->n + 1) * sizeof *c->shared);
	shared_others(env, arena, others);
	c->others = others;
	for (size_t i = 0; i < b->n; i++) {
		struct state_shared *share = &c->shared[c->n_shared];

		if (!share_of(&b->items[i], share)) {
			continue;
		}
		if (share->how == STATE_SHARE_OWNS) {
			share->may_be_gone = may_be_gone(env, b, &b->items[i]);
		} else if (share->how == STATE_SHARE_GIVES ||
			   share->may_have_deleted) {
			note_given_up(env, share->key, arena);
		}
		c->n_shared++;
	}
}

void shared_add_reread(struct batch *b, struct slice key,
		       struct slice source_key, const struct kv_hash *left)
{
	struct batch_item *it;

	reread_add(b, key, source_key, 0);
	it = batch_find(b, key);
	it->why = DELETE_GIVEN;
	it->shared.given = true;
	it->shared.given_hash = *left;
}

/* Gives the route the keys that it has to read, as the commit found. `how`
 * translates their names; NULL: they are its own. If a key has no name at the
 * source, the state keeps the keys until the route's next start. */
static void hand_to(struct route_env *env, const struct state_commit *c,
		    const struct state_other *how)
{
	struct batch *b = NULL;
	bool ok = true;

	for (size_t i = 0; ok && i < c->n_shared; i++) {
		const struct state_shared *p = &c->shared[i];
		struct slice key = p->key, source_key;

		if (p->reread_by != env->route) {
			continue;
		}
		if (b == NULL) {
			b = batch_new(sched_now(env->sched));
			batch_add_intent_id(b, p->reread_id);
		}
		if (how != NULL) {
			key = state_other_key(how, p->key, &b->arena);
		}
		ok = mapping_to_source(env->mapping, key, &b->arena,
				       &source_key, NULL) == KV_OK;
		if (ok) {
			shared_add_reread(b, key, source_key, &p->reread_left);
		}
	}
	if (ok && b != NULL) {
		reread_hand_over(env, b);
	} else {
		batch_free(b);
	}
}

void shared_hand_over(struct route_env *env, const struct state_commit *c)
{
	if (c->n_shared == 0) {
		return;
	}
	hand_to(env, c, NULL);
	for (size_t i = 0; i < env->shared.n_others; i++) {
		const struct shared_other *o = &env->shared.others[i];
		struct state_other how = {route_of(o), o->cut, o->add};

		if (o->env != NULL && o->env->route != 0) {
			hand_to(o->env, c, &how);
		}
	}
}
