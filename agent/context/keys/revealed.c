/* revealed.c: keys that the source had hidden, and that are readable or gone.
 */
#include "agent/context/keys/revealed.h"

void revealed_add(struct revealed *r, struct slice source_key, bool is_key)
{
	r->has_key = r->has_key || is_key;
	if (r->n == REVEALED_MAX) {
		r->is_too_many = true;
		return;
	}
	if (r->keys == NULL) {
		r->keys =
		    arena_alloc(&r->arena, REVEALED_MAX * sizeof *r->keys);
	}
	r->keys[r->n++] = slice_dup(&r->arena, source_key);
}

void revealed_clear(struct revealed *r)
{
	arena_free(&r->arena);
	*r = (struct revealed){0};
}
