/* backup.c: the calls of backup.h, apart from store_backup_flags(). */
#include "store/internal/backup.h"

#include <stdlib.h>

#include "store/calls/store_impl.h"

enum store_kept store_kept(const struct store *st)
{
	if ((st->flags & STORE_KEEPS_ACLS) != 0) {
		return STORE_KEPT_ACLS;
	}
	if ((st->flags & STORE_KEEPS_ZNODES) != 0) {
		return STORE_KEPT_ZNODES;
	}
	return (st->flags & STORE_KEEPS_FLAGS) != 0 ? STORE_KEPT_FLAGS
						    : STORE_KEPT_NONE;
}

bool store_leaves_attrs(const struct store *st)
{
	return (st->flags & STORE_LEAVES_ATTRS) != 0;
}

bool store_keeps_backups(const struct store *st)
{
	return st->ops->peek != NULL;
}

bool store_keeps_history(const struct store *st)
{
	return st->keeps_history;
}

bool store_parents_add(struct store_parents *list, struct store_parent parent)
{
	parent.key = slice_dup(&list->arena, parent.key);
	if (parent.key.p == NULL ||
	    !store_attrs_set(&list->arena, &parent.attrs, parent.attrs) ||
	    !kv_grow((void **)&list->items, &list->cap, list->n + 1,
		     sizeof parent)) {
		return false;
	}
	if (parent.refusal != NULL) {
		parent.refusal = arena_memdup(&list->arena, parent.refusal,
					      strlen(parent.refusal) + 1);
		if (parent.refusal == NULL) {
			return false;
		}
	}
	list->items[list->n++] = parent;
	return true;
}

static int compare_with_parent(const void *key, const void *parent)
{
	return slice_cmp(*(const struct slice *)key,
			 ((const struct store_parent *)parent)->key);
}

struct store_parent *store_parents_find(const struct store_parents *list,
					struct slice key)
{
	if (list->n == 0) {
		return NULL;
	}
	return bsearch(&key, list->items, list->n, sizeof *list->items,
		       compare_with_parent);
}

static int compare_parents(const void *a, const void *b)
{
	return compare_with_parent(&((const struct store_parent *)a)->key, b);
}

void store_parents_sort(struct store_parents *list)
{
	if (list->n > 0) {
		qsort(list->items, list->n, sizeof *list->items,
		      compare_parents);
	}
}

void store_parents_free(struct store_parents *list)
{
	arena_free(&list->arena);
	kv_free(list->items);
	*list = (struct store_parents){0};
}

int store_peek(const struct store *st, struct store_peek *peek,
	       struct kv_err *err)
{
	struct kv_err found = {0};
	int rv = st->ops->peek(st, peek, &found);

	if (rv != KV_OK) {
		store_peek_free(peek);
	}
	if (rv == KV_TIMED_OUT || rv == KV_NO_MEMORY) {
		return kv_fail(err, rv, "%s", found.text);
	}
	return KV_OK;
}

void store_peek_free(struct store_peek *peek)
{
	store_parents_free(&peek->parents);
	arena_free(&peek->arena);
	kv_free(peek->manifests);
	kv_free(peek->former);
	*peek = (struct store_peek){0};
}

static void deliver(struct store_req *r)
{
	struct store_backup *req = kv_container_of(r, struct store_backup, req);

	req->cb(req);
}

int store_backup(struct store *st, struct store_backup *req)
{
	PRE(req->cb != NULL && st->ops->backup != NULL);
	PRE(req->action == STORE_RAISE_COUNTERS ||
	    store_keeps_backups(st) == (req->action == STORE_SAVE_MANIFEST));
	kv_err_clear(&req->err);
	if (store_accepts(st, &req->err) != KV_OK) {
		return req->err.status;
	}
	req_begin(st, &req->req, STORE_REQ_BACKUP, deliver);
	return req_submitted(&req->req, st->ops->backup(st, req), &req->err);
}
