/* sweep.c: deletes the records of a journal that are no longer needed. It
 * lists a page, deletes what is obsolete in it, and lists the next one. A
 * callback records its result, and wakes step(). */
#include "agent/journal/sweep.h"

#include "agent/journal/bulletin.h"
#include "store/internal/paging.h"

#define DELETES_MAX 128

static bool is_named(struct sweep *s, struct slice key, const char *name)
{
	return slice_eq(key, journal_key(s->place->dir, name, &s->arena));
}

static bool is_obsolete(struct sweep *s, struct slice key)
{
	struct state_position at;
	enum record_kind kind;

	if (!record_key_parse(s->place->dir, key, &kind, &at)) {
		return s->all && (is_named(s, key, "head") ||
				  is_named(s, key, BULLETIN_KEY));
	}
	return s->all || state_position_cmp(
			     at, kind == KIND_PIECE ? s->piece : s->note) < 0;
}

static void deleted(struct store_write *w)
{
	struct sweep *s = w->data;

	s->err = w->err;
	(void)scope_end(&s->request);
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
	s->err = scan->err;
	(void)scope_end(&s->request);
}

static void cancel_write(void *ctx)
{
	struct sweep *s = ctx;

	store_cancel(&s->write.req);
}

static void cancel_scan(void *ctx)
{
	struct sweep *s = ctx;

	store_cancel(&s->scan.req);
}

static void begin_write(struct sweep *s)
{
	scope_begin(&s->scope, &s->request, cancel_write, s);
	if (store_write(s->place->store, &s->write) != KV_OK) {
		deleted(&s->write);
	}
}

static void begin_scan(struct sweep *s)
{
	s->scan = (struct store_scan){.dir = slice_str(s->place->dir),
				      .names_only = true,
				      .cb = listed,
				      .data = s};
	s->scan.after = paging_after(s->page);
	scope_begin(&s->scope, &s->request, cancel_scan, s);
	if (store_scan(s->place->store, &s->scan) != KV_OK) {
		listed(&s->scan);
	}
}

static void finish(struct sweep *s)
{
	PRE(scope_is_empty(&s->scope) && !sched_posted(&s->step));
	store_page_free(s->page);
	arena_free(&s->arena);
	s->done(s);
}

static void step(struct sched_task *task)
{
	struct sweep *s = kv_container_of(task, struct sweep, step);

	if (!scope_is_empty(&s->scope)) {
		return;
	}
	arena_reset(&s->arena);
	if (s->err.status != KV_OK || s->scope.canceled) {
		finish(s);
	} else if (fill_write(s)) {
		begin_write(s);
	} else if (paging_has_next(s->page)) {
		begin_scan(s);
	} else {
		finish(s);
	}
}

void sweep_start(struct sweep *s)
{
	PRE(s->lock.token != 0 && s->page == NULL);
	s->step.run = step;
	scope_init(&s->scope, s->place->sched, &s->step);
	begin_scan(s);
}

void sweep_cancel(struct sweep *s)
{
	scope_cancel(&s->scope);
}
