/* unfit.c: finds the values of the old store that the primary could not hold.
 */
#include "agent/read/switch/unfit.h"

#include "agent/rules/content.h"
#include "store/internal/limits.h"

#define PAGE 1000

void unfit_clear(struct unfit *u)
{
	kv_free(u->large);
	arena_free(&u->arena);
	key_table_clear(&u->refused);
	key_table_clear(&u->copied_values);
	key_table_clear(&u->copies);
	*u = (struct unfit){0};
}

void unfit_note(struct unfit *u, const struct store_pair *old)
{
	if (old->value.n > STORE_SMALL_VALUE) {
		mem_grow((void **)&u->large, &u->cap_large, u->n_large + 1,
			 sizeof *u->large);
		u->large[u->n_large++] = slice_dup(&u->arena, old->key);
	}
}

void unfit_set_primary(struct unfit *u, struct store *primary)
{
	u->primary = primary;
	if (u->n_large > 0) {
		store_want_limits(primary);
	}
}

/* ---- the state of the route that ran before ---- */

struct former_route {
	struct state *state;
	int64_t number;
	enum mapping_mode mapping;
};

static void add_hash(struct key_table *t, struct slice key, struct kv_hash hash)
{
	*(struct kv_hash *)key_table_add(t, key) = hash;
}

static int load_copy(struct unfit *u, const struct former_route *r,
		     struct slice key, struct kv_err *err)
{
	struct state_row row = {0};
	struct arena arena = {0};
	struct slice name;
	int status = KV_OK;

	if (mapping_to_target(r->mapping, key, &arena, &name, NULL) == KV_OK) {
		status =
		    state_ledger_get(r->state, r->number, &name, 1, &row, err);
	}
	if (state_row_is_ours(&row)) {
		add_hash(&u->copied_values, key, row.hash);
		add_hash(
		    &u->copies, key,
		    state_claim_hash(row.hash, row.version_a, row.version_b));
	}
	arena_free(&arena);
	return status;
}

static int load_quarantine(struct unfit *u, const struct former_route *r,
			   struct kv_err *err)
{
	struct slice after = slice_str("");
	struct arena pages[2] = {0};
	size_t n = PAGE;
	int status = KV_OK;

	for (size_t at = 0; status == KV_OK && n == PAGE; at = 1 - at) {
		struct state_quarantined *rows;

		arena_reset(&pages[at]); /* `after` is in the other one */
		status = state_quarantine_page(r->state, r->number, after, PAGE,
					       &pages[at], &rows, &n, err);
		for (size_t i = 0; status == KV_OK && i < n; i++) {
			after = rows[i].key;
			if (rows[i].cause == STATE_CAUSE_UNFIT) {
				uint64_t *index =
				    key_table_add(&u->refused, after);

				*index = rows[i].source_index;
				status = load_copy(u, r, after, err);
			}
		}
	}
	arena_free(&pages[0]);
	arena_free(&pages[1]);
	return status;
}

int unfit_load(struct unfit *u, struct state *st, const char *name,
	       enum mapping_mode mapping, struct kv_err *err)
{
	struct former_route r = {.state = st, .mapping = mapping};
	int status = state_route_find(st, name, &r.number, err);

	if (status != KV_OK || r.number == 0) {
		return status;
	}
	status = load_quarantine(u, &r, err);
	for (size_t i = 0; status == KV_OK && i < u->n_large; i++) {
		status = load_copy(u, &r, u->large[i], err);
	}
	return status;
}

/* ---- the verdict ---- */

static bool has_hash(const struct key_table *t, struct slice key,
		     struct kv_hash hash)
{
	const struct kv_hash *found = key_table_find(t, key);

	return found != NULL && kv_hash_eq(found, &hash);
}

bool unfit_was_refused(const struct unfit *u, struct slice key, uint64_t index)
{
	const uint64_t *refused = key_table_find(&u->refused, key);

	return refused != NULL && *refused == index;
}

static bool is_unfit(const struct unfit *u, const struct merge_item *item)
{
	const struct store_pair *old = item->target;

	if (unfit_was_refused(u, item->key, old->index)) {
		return true;
	}
	if (store_check_attrs(u->primary, item->source_key, old->value.n,
			      old->attrs.n, NULL) == KV_OK) {
		return false;
	}
	/* A limit may be an estimate, and the value was copied all the same. */
	return !has_hash(&u->copied_values, item->key,
			 content_hash(content_of_pair(old)));
}

/* Is the primary's value still the one that the route wrote? */
static bool is_stale_copy(const struct unfit *u, const struct merge_item *item)
{
	const struct store_pair *copy = item->source;
	struct kv_hash value = content_hash(content_of_pair(copy));

	return has_hash(
	    &u->copies, item->key,
	    state_claim_hash(value, copy->version.a, copy->version.b));
}

bool unfit_stays(const struct unfit *u, const struct merge_item *item)
{
	PRE(item->target != NULL && u->primary != NULL);
	if (item->target->directory || !is_unfit(u, item)) {
		return false;
	}
	return item->source == NULL || is_stale_copy(u, item);
}
