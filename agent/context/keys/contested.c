/* contested.c: the set of keys whose writes lose against another client. */
#include "agent/context/keys/contested.h"

bool contested_has(const struct contested *set, struct slice source_key)
{
	return set->keys.n > 0 && slice_map_get(&set->keys, source_key) != NULL;
}

int contested_load(struct state *st, int64_t route,
		   const struct state_list_counts *counts, struct arena *arena,
		   struct state_quarantined **entries, size_t *n,
		   struct kv_err *err)
{
	*entries = NULL;
	*n = 0;
	if (counts->classes[STATE_CLASS_OTHER] == 0) {
		return KV_OK;
	}
	return state_quarantine_by_cause(st, route, STATE_CAUSE_CONTESTED,
					 arena, entries, n, err);
}

int contested_count(struct state *st, int64_t route,
		    const struct state_list_counts *counts, size_t *n,
		    struct kv_err *err)
{
	struct state_quarantined *entries;
	struct arena arena = {0};
	int status =
	    contested_load(st, route, counts, &arena, &entries, n, err);

	arena_free(&arena);
	return status;
}

static void add(struct contested *set, struct slice source_key)
{
	const struct contested_key *k =
	    slice_map_put(&set->keys, source_key, sizeof *k);

	POST(k != NULL);
}

void contested_reset(struct contested *set,
		     const struct state_quarantined *entries, size_t n)
{
	contested_clear(set);
	for (size_t i = 0; i < n; i++) {
		add(set, entries[i].key);
	}
}

void contested_note_saved(struct contested *set, const struct state_commit *c)
{
	for (size_t i = 0; i < c->n_quarantine; i++) {
		if (c->quarantine[i].cause == STATE_CAUSE_CONTESTED) {
			add(set, c->quarantine[i].key);
		} else {
			slice_map_remove(&set->keys, c->quarantine[i].key);
		}
	}
	for (size_t i = 0; i < c->n_unquarantine; i++) {
		slice_map_remove(&set->keys, c->unquarantine[i]);
	}
}

void contested_clear(struct contested *set)
{
	slice_map_clear(&set->keys);
}
