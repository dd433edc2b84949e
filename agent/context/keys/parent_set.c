/* parent_set.c: collects the counters of parents, one for each key. */
#include "agent/context/keys/parent_set.h"

static void merge(struct parent_set *s, struct store_parent *into,
		  const struct store_parent *from)
{
	if (from->index > into->index) {
		into->index = from->index;
		into->is_directory = from->is_directory;
		into->is_bare = from->is_bare;
		into->is_deleted = from->is_deleted;
	}
	into->counter = KV_MAX(into->counter, from->counter);
	into->is_needed = into->is_needed || from->is_needed;
	if (into->hides_acl && !from->hides_acl) {
		into->hides_acl = false;
		into->attrs = slice_dup(&s->list.arena, from->attrs);
	}
}

struct store_parent *parent_set_find(const struct parent_set *s,
				     struct slice key)
{
	const size_t *place = key_table_find(&s->places, key);

	return place == NULL ? NULL : &s->list.items[*place];
}

void parent_set_add(struct parent_set *s, const struct store_parent *parent)
{
	struct store_parent *known = parent_set_find(s, parent->key);

	if (known != NULL) {
		merge(s, known, parent);
	} else {
		*(size_t *)key_table_add(&s->places, parent->key) = s->list.n;
		(void)!store_parents_add(&s->list, *parent);
	}
}

struct store_parents parent_set_take(struct parent_set *s)
{
	struct store_parents list = s->list;

	key_table_clear(&s->places);
	*s = (struct parent_set){0};
	return list;
}

void parent_set_clear(struct parent_set *s)
{
	struct store_parents list = parent_set_take(s);

	store_parents_free(&list);
}
