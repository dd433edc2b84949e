/* sweep.c: see sweep.h. */
#include "agent/journal/sweep.h"

#define DELETES_MAX 128

static void go_on(struct sweep *s, const struct kv_err *err);

static bool is_obsolete(struct sweep *s, struct slice key)
{
	struct state_position at;
	enum record_kind kind;

	if (!record_key_parse(s->place->dir, key, &kind, &at)) {
		return s->all && slice_eq(key, journal_key(s->place->dir,
							   "head", &s->arena));
	}
	return s->all || state_position_cmp(
			     at, kind == KIND_PIECE ? s->piece : s->note) < 0;
}

static void deleted(struct store_write *w)
{
	go_on(w->data, &w->err);
}

/* Fills the next write. False: the page has nothing more to delete. */
static bool fill_write(struct sweep *s)
{
	uint32_t limit = store_capabilities(s->place->store)->max_ops;
	size_t most = IN(2, limit, DELETES_MAX) ? limit - 1 : DELETES_MAX;
	struct store_write *w = &s->write;

	*w = (struct store_write){
	    .ops = arena_alloc(&s->arena, most * sizeof *w->ops),
	    .lock_key = s->lock.key,
	    .lock_token = s->lock.token,
	    .cb = deleted,
	    .data = s};
	for (; s->next < s->page->n && w->n_ops < most; s->next++) {
		struct slice key = s->page->pairs[s->next].key;

		if (is_obsolete(s, key)) {
			w->ops[w->n_ops++] = (struct store_op){
			    .kind = STORE_OP_DELETE, .key = key};
		}
	}
	return w->n_ops > 0;
}

static void listed(struct store_scan *scan)
{
	struct sweep *s = scan->data;

	store_page_free(s->page);
	s->page = scan->page;
	s->next = 0;
	go_on(s, &scan->err);
}

/* Sends the next request. False: there is none, or s->err says why not. */
static bool send_next(struct sweep *s)
{
	const struct store_page *page = s->page;

	arena_reset(&s->arena);
	if (page != NULL && fill_write(s)) {
		bool sent = store_write(s->place->store, &s->write) == KV_OK;

		s->err = s->write.err;
		return sent;
	}
	if (page != NULL && (!page->more || page->n == 0)) {
		return false;
	}
	s->scan = (struct store_scan){.dir = slice_str(s->place->dir),
				      .names_only = true,
				      .cb = listed,
				      .data = s};
	if (page != NULL) {
		s->scan.after = page->pairs[page->n - 1].key;
	}
	if (store_scan(s->place->store, &s->scan) != KV_OK) {
		s->err = s->scan.err;
	}
	return s->err.status == KV_OK;
}

static void go_on(struct sweep *s, const struct kv_err *err)
{
	s->err = *err;
	if (s->err.status == KV_OK && !s->canceled && send_next(s)) {
		return;
	}
	store_page_free(s->page);
	arena_free(&s->arena);
	s->busy = false;
	s->done(s);
}

void sweep_start(struct sweep *s)
{
	s->busy = true;
	go_on(s, &(struct kv_err){0});
}

void sweep_cancel(struct sweep *s)
{
	if (s->busy) {
		s->canceled = true;
		store_cancel(&s->scan.req);
		store_cancel(&s->write.req);
	}
}
