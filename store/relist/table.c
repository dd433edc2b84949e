/* table.c: the keys of the store as its users see them.
 *
 * Whatever a listing, a read or a write shows is entered here, and gets its
 * index. All three run on one worker, so their results arrive in the order in
 * which they were seen. */
#include "store/relist/relist_int.h"

/* Deletes that every open watch has returned are dropped above this number. */
#define KEPT_DELETES 1000

uint64_t relist_next_index(const struct relist *r)
{
	return KV_MAX(r->origin.index + 1, sched_wall(r->st->sched) * 1000);
}

static bool is_readable(const struct relist_entry *e)
{
	return !e->gone && !is_unreadable(e);
}

/* Records that the entry has changed. */
static void stamp(struct relist *r, struct relist_entry *e, uint64_t index)
{
	PRE(index >= r->origin.index);
	e->index = r->origin.index = index;
	e->was_refused = false;
	if (e->is_blind && !is_unreadable(e)) {
		e->is_blind = false;
		r->revealed = index;
	}
	/* If memory is out, only scans report the key. */
	if (!e->hides_keys || slice_map_put(&r->hiding, key_of(e), 0) == NULL) {
		slice_map_remove(&r->hiding, key_of(e));
	}
	if (r->be.digest != NULL && is_readable(e)) {
		e->digest = r->be.digest(e->version);
	}
	list_remove(&e->link);
	list_push_back(&r->by_index, &e->link);
}

static bool has_same_value(const struct relist *r, const struct relist_entry *e,
			   const struct relist_entry *seen)
{
	if (e->gone || !is_readable(seen)) {
		return false;
	}
	if (r->be.digest != NULL) {
		return e->digest == r->be.digest(seen->version);
	}
	return store_version_eq(e->version, seen->version);
}

static bool has_changed(const struct relist *r, const struct relist_entry *e,
			const struct relist_entry *seen)
{
	if (e->gone) {
		return !seen->gone;
	}
	if (is_unreadable(e)) {
		return !is_unreadable(seen) ||
		       !slice_eq(slice_str(e->why), slice_str(seen->why));
	}
	return e->was_refused || !has_same_value(r, e, seen);
}

/* Takes over seen->why. */
static void update(struct relist *r, struct relist_entry *e,
		   struct relist_entry *seen, uint64_t index)
{
	bool is_change = has_changed(r, e, seen);

	if (is_change) {
		e->is_restored = has_same_value(r, e, seen);
	}
	r->n_gone = r->n_gone - e->gone + seen->gone;
	e->version = seen->version;
	e->gone = seen->gone;
	e->hides_keys = seen->hides_keys;
	kv_free(e->why);
	e->why = seen->why;
	seen->why = NULL;
	if (is_change) {
		stamp(r, e, index);
	}
}

/* For a key that the listing covers. If it was not listed, it is gone, unless
 * it is below an unreadable key. */
static void note_if_missing(struct relist *r, struct relist_entry *e,
			    const struct entries *seen, uint64_t index)
{
	const struct relist_entry *above, *before;

	if (e->gone || entries_find(seen, key_of(e)) != NULL) {
		return;
	}
	above = entries_unreadable_above(seen, key_of(e));
	update(r, e, &(struct relist_entry){.gone = above == NULL}, index);
	before = above == NULL ? NULL : entries_find(&r->table, key_of(above));
	if (before != NULL && has_changed(r, before, above)) {
		stamp(r, e, index); /* it is unreadable for another reason */
	}
}

/* Does `key` come before all keys below `dir`? */
static bool is_before_children(struct slice key, struct slice dir)
{
	if (key.n > dir.n && slice_starts(key, dir)) {
		return key.p[dir.n] < '/';
	}
	return slice_cmp(key, dir) <= 0;
}

static size_t seek_children(const struct entries *t, struct slice dir)
{
	size_t low = 0, high = t->n;

	while (low < high) {
		size_t mid = low + (high - low) / 2;

		if (is_before_children(key_of(t->at[mid]), dir)) {
			low = mid + 1;
		} else {
			high = mid;
		}
	}
	return low;
}

static void note_missing(struct relist *r, const struct relist_listing *seen,
			 uint64_t index)
{
	const struct entries *t = &r->table;

	for (size_t i = 0; !seen->is_partial && i < t->n; i++) {
		note_if_missing(r, t->at[i], &seen->keys, index);
	}
	for (size_t c = 0; seen->is_partial && c < seen->covers.n; c++) {
		struct slice cover = key_of(seen->covers.at[c]);
		struct relist_entry *top = entries_find(t, cover);

		if (top != NULL) {
			note_if_missing(r, top, &seen->keys, index);
		}
		for (size_t i = seek_children(t, cover);
		     i < t->n && slice_below(key_of(t->at[i]), cover); i++) {
			note_if_missing(r, t->at[i], &seen->keys, index);
		}
	}
}

/* Takes over the entries of `seen`, which are sorted. */
static void note_present(struct relist *r, struct entries *seen, uint64_t index)
{
	struct entries *t = &r->table;
	size_t fresh = 0, end = t->n;

	PRE(t->cap >= t->n + seen->n);
	for (size_t i = 0; i < seen->n; i++) {
		struct relist_entry *e = seen->at[i],
				    *old = entries_find(t, key_of(e));

		if (old == NULL && !e->gone) {
			stamp(r, e, index);
			seen->at[fresh++] = e;
			continue;
		}
		if (old != NULL) {
			update(r, old, e, index);
		}
		entries_free_one(e);
	}
	/* New keys go in from the back, so that each old one moves once. */
	for (t->n += fresh; fresh > 0; fresh--) {
		size_t i =
		    entries_seek(t->at, end, key_of(seen->at[fresh - 1]));

		memmove((void *)(t->at + i + fresh), (void *)(t->at + i),
			(end - i) * sizeof(void *));
		t->at[i + fresh - 1] = seen->at[fresh - 1];
		end = i;
	}
	seen->n = 0;
}

/* After a listing that shows the tree, or a part of it, for the first time. */
static void note_blind(struct relist *r)
{
	for (size_t i = 0; i < r->table.n; i++) {
		r->table.at[i]->is_blind = is_unreadable(r->table.at[i]);
	}
}

bool relist_enter_listing(struct relist *r, struct relist_listing *seen)
{
	struct entries *t = &r->table;
	uint64_t index = relist_next_index(r);
	bool had_all_keys = r->floor != 0 && r->scope.n == 0;
	bool has_room = kv_grow((void **)&t->at, &t->cap,
				t->n + seen->keys.n + 1, sizeof(void *));

	if (has_room) {
		note_missing(r, seen, index);
		note_present(r, &seen->keys, index);
	}
	if ((!had_all_keys && !seen->is_partial) || r->revealed == index) {
		note_blind(r);
	}
	relist_clear_listing(seen);
	POST(r->n_gone <= t->n);
	return has_room;
}

bool relist_enter_keys(struct relist *r, struct entries *seen)
{
	struct relist_listing listing = {.keys = *seen, .is_partial = true};
	uint64_t before = r->origin.index;

	*seen = (struct entries){0};
	entries_sort(&listing.keys);
	if (!relist_enter_listing(r, &listing)) {
		return false;
	}
	if (r->origin.index != before && !list_empty(&r->watches)) {
		relist_moved(r); /* watches only look after a listing */
	}
	return true;
}

void relist_drop_old_deletes(struct relist *r)
{
	struct entries *t = &r->table;
	uint64_t upto = r->listed;
	size_t old = 0, n = 0;

	if (r->n_gone <= KEPT_DELETES) {
		return;
	}

	for (struct list *l = r->watches.next; l != &r->watches; l = l->next) {
		upto = KV_MIN(upto,
			      kv_container_of(l, struct waiter, link)->index);
	}
	for (size_t i = 0; i < t->n; i++) {
		old += t->at[i]->gone && t->at[i]->index <= upto;
	}
	if (old <= KEPT_DELETES) {
		return;
	}
	for (size_t i = 0; i < t->n; i++) {
		if (t->at[i]->gone && t->at[i]->index <= upto) {
			r->floor = KV_MAX(r->floor, t->at[i]->index);
			entries_free_one(t->at[i]);
		} else {
			t->at[n++] = t->at[i];
		}
	}
	t->n = n;
	r->n_gone -= old;
}

void relist_wrote(struct relist *r, struct store_write *req)
{
	struct entries seen = {0};
	uint64_t before = r->origin.index;
	bool ok = true;

	for (size_t i = 0; ok && i < req->n_ops; i++) {
		const struct store_op *op = &req->ops[i];

		ok = op->status != KV_OK ||
		     entries_add(&seen, op->key, op->version,
				 op->kind == STORE_OP_DELETE);
	}
	if (!relist_enter_keys(r, &seen) || !ok) {
		relist_moved(r); /* the next listing finds the rest */
	}
	for (size_t i = 0; i < req->n_ops; i++) {
		if (req->ops[i].status != KV_OK) {
			continue;
		}
		if (r->origin.index == before) { /* the table lacked the keys */
			r->origin.index = relist_next_index(r);
		}
		req->ops[i].index = r->origin.index;
	}
	req->origin = r->origin;
}

const char *relist_why_unreadable(const struct store *st, struct slice key)
{
	const struct relist *r = *(struct relist **)st->impl;
	const struct relist_entry *e = entries_find(&r->table, key);

	while (e == NULL || e->why == NULL) {
		e = entries_unreadable_above(&r->table, key);
		if (e == NULL) {
			return NULL;
		}
		key = key_of(e);
	}
	return e->why;
}

const struct slice_map *relist_hiding_keys(const struct relist *r)
{
	return &r->hiding;
}
