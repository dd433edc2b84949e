/* cache.c: what an open state keeps in memory of each route. It can be
 * forgotten at any time. sql.c calls this file, which therefore runs no
 * statements. */
#include "state/state_int.h"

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

void walk_clear(struct ledger_walk *w)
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
