/* watch.c: returns the changes of the table to a watch. */
#include <stdlib.h>

#include "store/internal/paging.h"
#include "store/relist/relist_int.h"

/* A change that a watch has yet to return. */
struct todo {
	struct slice key;
	uint64_t index;
	bool gone;
	bool is_restored;
};

/* A watch returns its changes in rounds. A round begins after a listing, has
 * all changes since the last one, and is one transaction. */
struct watch {
	struct waiter wait;
	struct relist *r;
	struct store_watch *w;	/* NULL: closed while `paging` */
	struct store_next *req; /* or NULL */
	bool began;		/* the first batch was returned */
	struct kv_err err;	/* ends the watch */
	/* The comparison with w->known: it is not over; a page is asked for. */
	bool compares, paging;
	struct slice known_to;
	/* Its user may know keys that the table has never had. */
	bool has_older_keys;
	/* The round. It ends at the index `end`; 0: there is none. */
	uint64_t end;
	struct arena arena;
	struct todo *todo;
	size_t n, cap, next;
	uint64_t deletes, keys; /* to announce */
	bool skipped;		/* a key has changed again meanwhile */
};

static void serve_watch(struct watch *s);

static struct watch *watch_of(const struct store_watch *w)
{
	return *(struct watch **)w->impl;
}

static bool is_watched(const struct watch *s, struct slice key)
{
	return s->w->key.n > 0
		   ? slice_eq(key, s->w->key)
		   : !store_is_prefix_key(key) && slice_below(key, s->w->dir);
}

static void end_round(struct watch *s)
{
	arena_free(&s->arena);
	kv_free(s->todo);
	s->todo = NULL;
	s->end = s->deletes = s->keys = s->n = s->cap = s->next = 0;
	s->skipped = false;
}

/* Ends the request with this batch, or with s->err if that is set. */
static void answer(struct watch *s, struct store_batch *b)
{
	struct store_next *req = s->req;

	PRE(req != NULL && req->req.impl == NULL);
	if (b == NULL && s->err.status == KV_OK) {
		(void)no_memory(&s->err);
	}
	if (b == NULL || s->err.status != KV_OK) {
		store_batch_free(b);
		req->err = s->err;
	} else {
		b->init = !s->began;
		b->partial = s->next < s->n && s->end != 0;
		b->settled = !b->partial && !s->compares && !s->skipped;
		b->relisted = s->deletes > 0;
		b->inferred_deletes = s->deletes;
		b->known_keys = b->relisted ? s->keys : 0;
		s->deletes = 0;
		s->began = true;
		if (!b->partial) {
			s->wait.index = KV_MAX(s->wait.index, s->end);
			end_round(s);
		}
		if (!b->partial && !b->init && b->n > 0) {
			b->changes[b->n - 1].tx_end = true;
		}
		b->index = s->wait.index;
		b->origin = s->r->origin;
		req->batch = b;
	}
	s->req = NULL;
	store_done(&req->req);
}

static void add_todo(struct watch *s, struct todo todo)
{
	todo.key = slice_dup(&s->arena, todo.key);
	if (todo.key.p == NULL ||
	    !kv_grow((void **)&s->todo, &s->cap, s->n + 1, sizeof *s->todo)) {
		(void)no_memory(&s->err);
	} else {
		s->todo[s->n++] = todo;
	}
}

/* Notes the known keys that the table lacks. */
static void on_known(void *ctx, int status, struct store_page *page)
{
	struct watch *s = ctx;

	PRE(s->paging);
	s->paging = false;
	if (s->w == NULL) {
		store_page_free(page);
		end_round(s);
		kv_free(s);
		return;
	}
	if (status != KV_OK) {
		(void)kv_fail(&s->err, status, "cannot read the known keys");
	}
	for (size_t i = 0; status == KV_OK && i < page->n; i++) {
		struct slice key = page->pairs[i].key;

		if (is_watched(s, key) &&
		    entries_find(&s->r->table, key) == NULL &&
		    entries_unreadable_above(&s->r->table, key) == NULL) {
			add_todo(s, (struct todo){.key = key, .gone = true});
		}
	}
	s->compares = status == KV_OK && paging_has_next(page);
	if (s->compares) {
		s->known_to = slice_dup(&s->arena, paging_after(page));
		if (s->known_to.p == NULL) {
			(void)no_memory(&s->err);
		}
	}
	store_page_free(page);
	serve_watch(s);
}

static int by_index(const void *a, const void *b)
{
	const struct todo *x = a, *y = b;

	if (x->index != y->index) {
		return x->index < y->index ? -1 : 1;
	}
	/* Real changes stay together if the round needs several writes. */
	if (x->is_restored != y->is_restored) {
		return x->is_restored ? 1 : -1;
	}
	return slice_cmp(x->key, y->key);
}

/* Adds the changes since the last round, in time that depends only on their
 * number. */
static void add_changes(struct watch *s)
{
	const struct list *all = &s->r->by_index;

	for (struct list *l = all->prev; l != all; l = l->prev) {
		const struct relist_entry *e =
		    kv_container_of(l, struct relist_entry, link);

		if (e->index <= s->wait.index) {
			break;
		}
		if (!is_watched(s, key_of(e))) {
			continue;
		}
		if (e->index > s->end) {
			s->skipped = true;
		} else {
			add_todo(s, (struct todo){key_of(e), e->index, e->gone,
						  e->is_restored});
			s->deletes += e->gone;
		}
	}
}

/* How many of the watched keys exist. */
static uint64_t count_keys(const struct watch *s)
{
	const struct entries *t = &s->r->table;
	const struct relist_entry *prefix =
	    entries_find(t, slice_str(STORE_PREFIX_KEY));
	uint64_t n = 0;

	if (s->w->key.n == 0 && s->w->dir.n == 0) {
		n = t->n - s->r->n_gone;
		return prefix == NULL || prefix->gone ? n : n - 1;
	}
	for (size_t i = 0; i < t->n; i++) {
		n += !t->at[i]->gone && is_watched(s, key_of(t->at[i]));
	}
	return n;
}

static void begin_round(struct watch *s)
{
	const struct entries *t = &s->r->table;
	size_t n = 0;

	PRE(s->began && !s->compares && s->end == 0);
	if (s->has_older_keys && s->wait.index < s->r->revealed) {
		(void)kv_fail(&s->err, KV_HISTORY_LOST,
			      "%s: keys can be read again that could not be "
			      "read at the start",
			      s->r->st->ops->name);
		return;
	}
	/* Before a later index, others may have changed what is not listed yet.
	 */
	s->end = s->r->listed;
	/* What on_known() has noted, unless the key is back. */
	for (size_t i = 0; i < s->n; i++) {
		if (entries_find(t, s->todo[i].key) == NULL) {
			s->todo[n++] = (struct todo){.key = s->todo[i].key,
						     .index = s->end,
						     .gone = true};
		}
	}
	s->deletes = s->n = n;
	add_changes(s);
	if (s->deletes > 0) {
		s->keys = count_keys(s) + s->deletes;
	}
	if (s->n > 0) {
		qsort(s->todo, s->n, sizeof *s->todo, by_index);
	} else {
		s->wait.index = s->end;
		end_round(s);
	}
}

static void copy_attrs(struct watch *s, const struct store_pair *p,
		       struct store_batch *b, struct store_change *c)
{
	c->leased = p->leased;
	c->lease = p->lease;
	if (drops_flags(s->r, p)) {
		c->dropped = STORE_ATTR_FLAGS;
	} else if (!store_attrs_set(&b->arena, &c->attrs, p->attrs)) {
		(void)no_memory(&s->err);
	}
}

static void changes_done(struct worker_job *job)
{
	struct read *rd = kv_container_of(job, struct read, job);
	struct watch *s = rd->req == NULL ? NULL : watch_of(rd->req->watch);
	struct store_batch *b;
	size_t cap = 0;

	if (s == NULL) {
		relist_free_read(rd);
		return;
	}
	PRE(s->next + rd->page->n <= s->n);
	rd->req->impl = NULL;
	b = store_batch_new();
	if (relist_learn(rd) != KV_OK) {
		s->err = rd->err;
	}
	for (size_t i = 0;
	     b != NULL && s->err.status == KV_OK && i < rd->page->n; i++) {
		const struct store_pair *p = &rd->page->pairs[i];
		const struct todo *t = &s->todo[s->next++];
		struct store_change *c;

		/* A key that has changed again belongs to the next round. */
		if (s->began ? !t->gone && p->index != t->index : p->gone) {
			s->skipped = s->began;
		} else if ((c = store_batch_add(b, &cap, p->key, p->value)) ==
			   NULL) {
			(void)no_memory(&s->err);
		} else {
			c->action = t->gone ? STORE_DELETE : STORE_SET;
			c->action = s->began ? c->action : STORE_GET;
			c->inferred = t->gone;
			c->unreadable = p->unreadable;
			c->index = s->began ? t->index : p->index;
			c->version = p->version;
			copy_attrs(s, p, b, c);
		}
	}
	s->end = s->began ? s->end : s->r->origin.index;
	relist_free_read(rd);
	answer(s, b);
}

/* Reads the values for the next batch of the round. */
static void read_changes(struct watch *s)
{
	struct read *rd = relist_new_read(s->r, &s->req->req, changes_done);

	PRE(s->req->req.impl == NULL && !s->paging);
	for (size_t i = s->next;
	     rd != NULL && i < s->n && rd->page->n < PAGE_KEYS; i++) {
		const struct relist_entry *e =
		    entries_find(&s->r->table, s->todo[i].key);
		struct store_pair *p = relist_add_pair(rd, s->todo[i].key);

		if (p == NULL) {
			relist_free_read(rd);
			rd = NULL;
		} else {
			p->bare = p->gone = s->todo[i].gone;
			p->unreadable =
			    !p->gone && e != NULL && is_unreadable(e);
		}
	}
	if (rd == NULL) {
		answer(s, NULL);
		return;
	}
	s->req->req.impl = rd;
	worker_submit(s->r->worker, &rd->job);
}

/* The first listing of the watch is here. */
static void begin_watch(struct watch *s)
{
	const struct relist *r = s->r;
	const struct store_watch *w = s->w;

	s->wait.index = w->after == 0 ? r->origin.index : w->after;
	s->compares = w->key.n == 0 && s->wait.index < r->floor;
	if (s->wait.index > r->origin.index ||
	    (s->compares && w->known == NULL)) {
		(void)kv_fail(&s->err, KV_HISTORY_LOST,
			      "%s: the changes after index %llu are not known: "
			      "this store keeps no history",
			      r->st->ops->name, (unsigned long long)w->after);
	} else if (w->key.n > 0) {
		end_round(s);
		add_todo(s, (struct todo){.key = w->key});
		read_changes(s);
		return;
	}
	answer(s, store_batch_new());
}

/* Takes the watch's request a step further, if it has one. */
static void serve_watch(struct watch *s)
{
	struct relist *r = s->r;

	if (s->req == NULL || s->req->req.impl != NULL || s->paging ||
	    s->wait.listing > r->ended) {
		return;
	}
	if (s->err.status == KV_OK && s->began && !s->compares && s->end == 0 &&
	    s->wait.index < r->listed) {
		begin_round(s);
	}
	if (s->err.status != KV_OK) {
		answer(s, NULL);
	} else if (!s->began) {
		begin_watch(s);
	} else if (s->compares) {
		s->paging = true;
		s->w->known->next(s->w->known, s->known_to, on_known, s);
	} else if (s->end != 0) {
		read_changes(s);
	} else if (s->req->want != 0 && s->req->want <= s->wait.index) {
		answer(s, store_batch_new());
	} else if (s->req->want != 0 || s->w->confirm > s->wait.index) {
		r->wanted = KV_MAX(r->wanted, s->req->want);
		(void)relist_ask(r);
		relist_plan(r);
	} else {
		store_watch_confirmed(s->w, s->wait.index);
	}
}

static void watch_listed(struct waiter *w, const struct kv_err *err)
{
	struct watch *s = kv_container_of(w, struct watch, wait);

	if (err->status != KV_OK) {
		s->err = *err;
	}
	serve_watch(s);
}

int relist_changes(struct store_watch *w, struct store_next *req)
{
	struct relist *r = *(struct relist **)w->store->impl;
	struct watch *s = watch_of(w);

	if (s == NULL) {
		s = *(struct watch **)w->impl = kv_calloc(1, sizeof *s);
		if (s == NULL) {
			return no_memory(&req->err);
		}
		*s = (struct watch){
		    .r = r, .w = w, .has_older_keys = w->known != NULL};
		s->wait = (struct waiter){.index = w->after,
					  .listing = relist_ask_all(r),
					  .listed = watch_listed};
		list_init(&s->wait.link);
		list_push_back(&r->watches, &s->wait.link);
		relist_plan(r);
	}
	s->req = req;
	serve_watch(s);
	return KV_OK;
}

void relist_wanted(struct store_watch *w)
{
	serve_watch(watch_of(w));
}

bool relist_confirm(struct store_watch *w)
{
	serve_watch(watch_of(w));
	return false; /* a listing never loses a change, however long it takes
		       */
}

void relist_unwatch(struct store_watch *w)
{
	struct watch *s = watch_of(w);

	if (s == NULL) {
		return;
	}
	list_remove(&s->wait.link);
	if (list_empty(&s->r->watches)) {
		relist_plan(s->r);
	}
	s->w = NULL;
	if (!s->paging) {
		end_round(s);
		kv_free(s);
	}
}

void relist_cancel(struct store *st, struct store_req *req)
{
	struct read *rd = req->impl;
	struct kv_err *err;

	(void)st;
	if (req->kind == STORE_REQ_SCAN) {
		err = &kv_container_of(req, struct store_scan, req)->err;
	} else if (req->kind == STORE_REQ_NEXT) {
		err = &kv_container_of(req, struct store_next, req)->err;
		watch_of(req->watch)->req = NULL;
	} else {
		return;
	}
	if (rd != NULL && list_empty(&rd->wait.link)) {
		rd->req = NULL; /* it is on the worker */
	} else if (rd != NULL) {
		relist_free_read(rd);
	}
	req->impl = NULL;
	(void)kv_fail(err, KV_CANCELED, "canceled");
	store_done(req);
}
