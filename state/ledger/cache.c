/* cache.c: what an open state keeps in memory, and how that follows a rollback.
 * sql.c calls this file, which therefore runs no statements. */
#include "state/state_int.h"

/* ---- of each route; it can be forgotten at any time */

struct memory *memory_of(struct state *st, int64_t route)
{
	struct memory *m;
	size_t at = 0, end = st->n_memories;

	while (at < end) { /* they are sorted by route */
		size_t mid = at + (end - at) / 2;

		if (st->memories[mid]->route == route) {
			return st->memories[mid];
		}
		if (st->memories[mid]->route < route) {
			at = mid + 1;
		} else {
			end = mid;
		}
	}
	mem_grow((void **)&st->memories, &st->cap_memories, st->n_memories + 1,
		 sizeof(struct memory *));
	m = kv_calloc(1, sizeof *m);
	m->route = route;
	memmove(st->memories + at + 1, st->memories + at,
		(st->n_memories++ - at) * sizeof(struct memory *));
	st->memories[at] = m;
	return m;
}

void newest_clear(struct newest *l)
{
	while (l->n > 0) {
		kv_free((void *)(uintptr_t)l->entries[--l->n].key.p);
	}
	l->low = 0;
	l->loaded = false;
	l->changed = false;
}

void walk_clear(struct walk *w)
{
	kv_free(w->last);
	memset(w, 0, sizeof *w);
}

void memory_forget(struct state *st)
{
	for (size_t i = 0; i < st->n_memories; i++) {
		newest_clear(&st->memories[i]->newest);
		walk_clear(&st->memories[i]->walk);
	}
}

void memory_free(struct state *st)
{
	memory_forget(st);
	for (size_t i = 0; i < st->n_memories; i++) {
		kv_free(st->memories[i]->settled);
		kv_free(st->memories[i]->joined.entries);
		kv_free(st->memories[i]);
	}
	kv_free(st->memories);
}

/* ---- intents that claim no key */

void unclaimed_add(struct state *st, const int64_t *ids, size_t n)
{
	mem_grow((void **)&st->unclaimed, &st->cap_unclaimed,
		 st->n_unclaimed + n, sizeof *ids);
	for (size_t i = 0; i < n; i++) {
		st->unclaimed[st->n_unclaimed++] = ids[i];
	}
}

static size_t unclaimed_find(const struct state *st, int64_t id)
{
	size_t i = 0;

	while (i < st->n_unclaimed && st->unclaimed[i] != id) {
		i++;
	}
	return i;
}

void unclaimed_drop(struct state *st, const int64_t *ids, size_t n)
{
	for (size_t i = 0; i < n && st->n_unclaimed > 0; i++) {
		size_t at = unclaimed_find(st, ids[i]);

		if (at < st->n_unclaimed) {
			st->unclaimed[at] = st->unclaimed[--st->n_unclaimed];
		}
	}
}

bool unclaimed_has(const struct state *st, int64_t id)
{
	return unclaimed_find(st, id) < st->n_unclaimed;
}

void unclaimed_begin_group(struct state *st)
{
	struct group_tx *g = &st->in_group;

	g->n_unclaimed = st->n_unclaimed;
	if (g->n_unclaimed > 0) {
		g->unclaimed = kv_memdup(st->unclaimed,
					 g->n_unclaimed * sizeof *g->unclaimed);
	}
}

void unclaimed_end_group(struct state *st, bool failed)
{
	struct group_tx *g = &st->in_group;

	if (failed) {
		st->n_unclaimed = 0;
		unclaimed_add(st, g->unclaimed, g->n_unclaimed);
	}
	kv_free(g->unclaimed);
	g->unclaimed = NULL;
}
