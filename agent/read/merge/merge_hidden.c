/* merge_hidden.c: keys that the source may hide.
 *
 * A ZooKeeper node that must not be read has an unknown number of children. No
 * key below it may be taken for deleted. While the merge passes such a node,
 * the node is kept in a list, with the innermost first. Keys ascend, so a node
 * can be dropped as soon as the merge is past everything below it. */
#include "agent/read/merge/merge_int.h"

void merge_hide_below(struct merge *m, const struct store_pair *pair)
{
	struct hidden_dir *c;
	struct slice key;

	arena_reset(&m->scratch);
	if (mapping_to_target(m->p.mapping, pair->key, &m->scratch, &key,
			      NULL) != KV_OK) {
		return; /* no name at the target, and none for keys below it */
	}
	c = kv_calloc(1, sizeof *c);
	merge_key_set(&c->key, key);
	c->outer = m->hidden_dirs;
	m->hidden_dirs = c;
}

static void leave_hidden_dir(struct merge *m)
{
	struct hidden_dir *c = m->hidden_dirs;

	m->hidden_dirs = c->outer;
	merge_key_free(&c->key);
	kv_free(c);
}

/* The merge is at `key`. Can a later key still be below `dir`? A key such as
 * "/a-b" sorts between "/a" and "/a/b". */
static bool may_come(struct slice dir, struct slice key)
{
	return slice_cmp(key, dir) <= 0 ||
	       (slice_starts(key, dir) && key.p[dir.n] <= '/');
}

/* May the source have this key and hide it? Call it with ascending keys. */
bool merge_is_hidden(struct merge *m, struct slice key)
{
	const struct hidden_dir *c;

	while (m->hidden_dirs != NULL &&
	       !may_come(merge_key_get(&m->hidden_dirs->key), key)) {
		leave_hidden_dir(m);
	}
	for (c = m->hidden_dirs; c != NULL; c = c->outer) {
		if (slice_below(key, merge_key_get(&c->key))) {
			return true;
		}
	}
	return false;
}

void merge_hidden_free(struct merge *m)
{
	while (m->hidden_dirs != NULL) {
		leave_hidden_dir(m);
	}
}
