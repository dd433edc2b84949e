/* history.c: lists the changes that the file has since its last compaction. */
#include <inttypes.h>

#include "store/file/snapshot/contents.h"

#define PAGE_EVENTS 4096
#define PAGE_BYTES ((size_t)4 << 20)

struct listing {
	struct contents *c;
	struct store_history *req;
	size_t limit;
};

static bool is_wanted(const struct store_history *req, struct slice key)
{
	if (req->key.n > 0) {
		return slice_eq(key, req->key);
	}
	return key.n > 0 && !store_is_prefix_key(key);
}

/* False: memory is out. */
static bool add_event(struct store_history *req, struct slice key,
		      const struct change *change)
{
	struct store_event *e = &req->events[req->n++];

	*e = (struct store_event){.key = slice_dup(&req->arena, key),
				  .deleted = change->place.is_delete,
				  .revision = change->place.revision,
				  .write = change->place.revision};
	if (req->names_only || change->record.value.n == 0) {
		return e->key.p != NULL;
	}
	e->value = slice_dup(&req->arena, change->record.value);
	return e->key.p != NULL && e->value.p != NULL;
}

/* A page ends within a revision only if it has no other. */
static void end_page(struct listing *l, uint64_t next_revision)
{
	struct store_history *req = l->req;

	req->more = true;
	if (req->events[0].revision == next_revision) {
		return;
	}
	while (req->events[req->n - 1].revision == next_revision) {
		req->n--;
	}
	l->c->listed = (struct record_place){0};
}

static int list_change(void *ctx, const struct change *change,
		       struct kv_err *err)
{
	struct listing *l = ctx;
	struct store_history *req = l->req;
	struct slice key;

	if (change->place.revision > l->c->revision) {
		return BOLT_STOP;
	}
	if (contents_key_of(l->c, change->record.name, &key, err) != KV_OK) {
		return err->status;
	}
	if (!is_wanted(req, key)) {
		return KV_OK;
	}
	if (req->n == l->limit ||
	    (req->n > 0 && req->arena.total > PAGE_BYTES)) {
		end_page(l, change->place.revision);
		return BOLT_STOP;
	}
	l->c->listed = change->place;
	return add_event(req, key, change) ? KV_OK : contents_no_memory(err);
}

static int list_page(struct contents *c, struct store_history *req)
{
	struct listing l = {.c = c,
			    .req = req,
			    .limit =
				req->limit == 0 ? PAGE_EVENTS : req->limit};
	struct record_place after = {.revision =
					 KV_MAX(req->after, c->span.oldest),
				     .number = UINT64_MAX};
	int rv;

	req->oldest.revision = c->span.oldest;
	if (req->after != 0 && req->after < c->span.oldest) {
		return kv_fail(&req->err, KV_HISTORY_LOST,
			       "the changes up to revision %" PRIu64
			       " have been compacted",
			       c->span.oldest);
	}
	if (req->after != 0 && req->after == c->listed.revision) {
		after = c->listed; /* the last page has ended within it */
	}
	req->events = arena_alloc(&req->arena, l.limit * sizeof *req->events);
	if (req->events == NULL) {
		return contents_no_memory(&req->err);
	}
	rv = database_walk(&c->database, &after, list_change, &l, &req->err);
	if (!req->more) {
		c->listed = (struct record_place){0};
	}
	return rv;
}

int contents_history(struct contents *c, struct store_history *req)
{
	int rv = contents_load(c, false, &req->err);

	if (rv == KV_OK) {
		rv = list_page(c, req);
	}
	return contents_finish(c, rv, &req->err);
}
