/* entries.c: sorted arrays of keys with their versions, and the listings that a
 * backend makes of them. */
#include <stdlib.h>

#include "store/relist/relist_int.h"

size_t entries_seek(struct relist_entry *const *at, size_t n, struct slice key)
{
	size_t low = 0;

	while (low < n) {
		size_t mid = low + (n - low) / 2;

		if (slice_cmp(key_of(at[mid]), key) < 0) {
			low = mid + 1;
		} else {
			n = mid;
		}
	}
	return low;
}

struct relist_entry *entries_find(const struct entries *l, struct slice key)
{
	size_t i = entries_seek(l->at, l->n, key);

	return i < l->n && slice_eq(key_of(l->at[i]), key) ? l->at[i] : NULL;
}

const struct relist_entry *entries_unreadable_above(const struct entries *l,
						    struct slice key)
{
	while (key.n-- > 1) {
		const struct relist_entry *e =
		    key.p[key.n] == '/' ? entries_find(l, key) : NULL;

		if (e != NULL && is_unreadable(e)) {
			return e;
		}
	}
	return NULL;
}

bool entries_add(struct entries *l, struct slice key,
		 struct store_version version, bool gone)
{
	struct relist_entry *e;

	if (!kv_grow((void **)&l->at, &l->cap, l->n + 1, sizeof(void *)) ||
	    (e = kv_malloc(sizeof *e + key.n)) == NULL) {
		return false;
	}
	*e = (struct relist_entry){.n = (uint32_t)key.n, .gone = gone};
	e->version = gone ? e->version : version;
	list_init(&e->link);
	memcpy(e->key, key.p, key.n);
	l->at[l->n++] = e;
	return true;
}

void entries_free_one(struct relist_entry *e)
{
	list_remove(&e->link);
	kv_free(e->why);
	kv_free(e);
}

void entries_clear(struct entries *l)
{
	for (size_t i = 0; i < l->n; i++) {
		entries_free_one(l->at[i]);
	}
	kv_free((void *)l->at);
	*l = (struct entries){0};
}

static int by_key(const void *a, const void *b)
{
	return slice_cmp(key_of(*(struct relist_entry *const *)a),
			 key_of(*(struct relist_entry *const *)b));
}

void entries_sort(struct entries *l)
{
	size_t n = 1;

	if (l->n < 2) {
		return;
	}
	qsort((void *)l->at, l->n, sizeof(void *), by_key);
	for (size_t i = 1; i < l->n; i++) {
		if (slice_eq(key_of(l->at[i]), key_of(l->at[n - 1]))) {
			entries_free_one(l->at[i]);
		} else {
			l->at[n++] = l->at[i];
		}
	}
	l->n = n;
}

/* ---- listings ---- */

bool relist_add(struct relist_listing *l, struct slice key,
		struct store_version version)
{
	return entries_add(&l->keys, key, version, false);
}

bool relist_add_unreadable(struct relist_listing *l, struct slice key,
			   struct relist_unreadable reason)
{
	struct relist_entry *e;

	if (!relist_add(l, key, (struct store_version){0})) {
		return false;
	}
	e = l->keys.at[l->keys.n - 1];
	e->hides_keys = reason.hides_keys;
	e->why = kv_strdup(reason.why);
	return e->why != NULL;
}

struct slice relist_scope(const struct relist_listing *l)
{
	return l->scope;
}

bool relist_wants_all(const struct relist_listing *l)
{
	return l->wants_all;
}

void relist_set_partial(struct relist_listing *l)
{
	PRE(!l->wants_all || l->scope.n > 0);
	l->is_partial = true;
}

bool relist_cover(struct relist_listing *l, struct slice key)
{
	PRE(l->is_partial && key.n > 0 && key.p[0] == '/');
	return entries_add(&l->covers, key, (struct store_version){0}, false);
}

void relist_set_disturbed(struct relist_listing *l)
{
	l->is_disturbed = true;
}

void relist_clear_listing(struct relist_listing *l)
{
	entries_clear(&l->keys);
	entries_clear(&l->covers);
	*l = (struct relist_listing){.is_partial = true};
}

/* Does a partial listing say whether this key exists? */
static bool is_covered(const struct relist_listing *l, struct slice key)
{
	return entries_find(&l->keys, key) != NULL ||
	       entries_find(&l->covers, key) != NULL ||
	       entries_unreadable_above(&l->covers, key) != NULL;
}

static bool move_entries(struct entries *to, struct entries *from)
{
	if (!kv_grow((void **)&to->at, &to->cap, to->n + from->n + 1,
		     sizeof(void *))) {
		return false;
	}
	for (size_t i = 0; i < from->n; i++) {
		to->at[to->n++] = from->at[i];
	}
	from->n = 0;
	entries_sort(to);
	return true;
}

bool relist_overlay(struct relist_listing *older, struct relist_listing *newer)
{
	size_t kept = 0;
	bool ok;

	entries_sort(&newer->keys);
	entries_sort(&newer->covers);
	if (!newer->is_partial) {
		relist_clear_listing(older);
		*older = *newer;
		*newer = (struct relist_listing){.is_partial = true};
		return true;
	}
	for (size_t i = 0; i < older->keys.n; i++) {
		struct relist_entry *e = older->keys.at[i];

		if (is_covered(newer, key_of(e))) {
			entries_free_one(e);
		} else {
			older->keys.at[kept++] = e;
		}
	}
	older->keys.n = kept;
	ok = move_entries(&older->keys, &newer->keys) &&
	     move_entries(&older->covers, &newer->covers);
	relist_clear_listing(newer);
	return ok;
}
