/* consul_scan.c: pages of pairs.
 *
 *   first page:  index --> [names of the tree] --> the page's values
 *   later pages: index, and beside it ---------^ (consul_listing.c)
 *   named keys:  index --> values --> what is missing: checked
 *                     `--(names only)--> all checked
 *
 * Consul lists a tree as a whole or not at all. So the first page reads all
 * names, and they are kept until the last page (24 bytes and the name for each
 * key). If the store's index shows that nothing has changed since an earlier
 * scan read them, they are not read again.
 *
 * Values are read page by page. For a caller that goes through all pages, a
 * page ends early when the next value is still on its way: it can begin with
 * those that are here. A page shows the names as of the first page, and values
 * as of then or later: `at` is the store's index before the names were read.
 *
 * When the server is far, only the values of named keys wait for the index.
 * Everything else is at least as new as the last index that a scan has seen,
 * and `at` is that one.
 *
 * A named key that the token may not read is returned as unreadable, without an
 * index, as nobody knows whether it exists. */
#include "store/consul/read/consul_listing.h"
#include "store/internal/garbled.h"
#include "store/internal/leases.h"
#include "store/internal/page_dropped.h"

struct scan {
	struct consul *c;
	struct store_scan *req;
	struct arena arena;
	struct http_call index_call;
	struct http_call call; /* reads the names */
	struct names_reader reader;
	struct listing *listing;
	struct fetch fetch;
	struct consul_item *items;
	size_t n_items;
	struct store_page *page;
	size_t cap;
	size_t bytes;
	uint64_t index;
	/* what the scan reads is at least as new as this index */
	uint64_t known;
	uint64_t epoch;
	uint32_t limit;
	bool reading; /* the read of names or values has begun */
	/* The page is complete, but the answer with the index is still missing.
	 */
	bool ready;
	bool more;
	bool asked_limit;
};

static void fill_page(struct scan *s);

/* ---- the end ------------------------------------------------------------- */

static void free_scan(struct scan *s)
{
	http_cancel(&s->index_call);
	http_call_reset(&s->index_call);
	http_cancel(&s->call);
	http_call_reset(&s->call);
	if (s->fetch.consul != NULL) {
		fetch_cancel(&s->fetch);
	}
	listing_free(s->listing);
	store_page_free(s->page);
	kv_free(s->items);
	arena_free(&s->arena);
	kv_free(s);
}

static void end_scan(struct scan *s)
{
	struct store_scan *req = s->req;

	PRE((req->err.status == KV_OK) == (req->page != NULL));
	free_scan(s);
	store_done(&req->req);
}

static void fail_scan(struct scan *s, const struct kv_err *why)
{
	s->req->err = *why;
	end_scan(s);
}

static void fail_memory(struct scan *s)
{
	(void)kv_fail(&s->req->err, KV_NO_MEMORY,
		      "consul: no memory for a page");
	end_scan(s);
}

static void end_page(struct scan *s, bool more)
{
	struct store_page *page = s->page;
	struct listing *l = s->listing;

	if (http_going(&s->index_call)) {
		s->ready = true;
		s->more = more;
		return;
	}
	if (s->asked_limit) {
		consul_assume_default_limit(s->c);
	}
	page->more = more;
	page->left = more ? l->names.n - l->next : 0;
	page->at = KV_MIN(l != NULL ? l->at : s->known, s->index);
	consul_origin(s->c, s->index, s->epoch, &page->origin);
	s->req->page = page;
	s->page = NULL;
	if (more) {
		s->listing = NULL;
		listing_keep(l);
	}
	end_scan(s);
}

/* ---- pairs --------------------------------------------------------------- */

/* Adds a key that exists, or may exist, to the page; others are left out.
 * False: no memory. */
static bool add_pair(struct scan *s, const struct consul_item *it)
{
	struct store_page *page = s->page;
	struct slice key;
	bool value = !s->req->names_only;
	struct store_pair *p;

	if (it->state != ITEM_HERE && it->state != ITEM_HIDDEN) {
		return true;
	}
	key = consul_relative(s->c, &s->arena, it->key);
	if (key.p == NULL) {
		return false;
	}
	p = store_page_add(page, &s->cap, key,
			   value ? it->value : (struct slice){0});
	if (p == NULL) {
		return false;
	}
	if (it->state == ITEM_HIDDEN) {
		p->unreadable = true;
		s->bytes += key.n;
		return true;
	}
	p->index = it->index;
	p->version.a = it->index;
	p->leased = it->leased;
	p->lease = it->lease;
	p->own_lease = it->own;
	p->other_lease =
	    it->session.n > 0 && !consul_is_own_session(s->c, it->session);
	p->created = it->created;
	p->is_released = it->was_locked && it->session.n == 0;
	s->bytes += key.n + p->value.n;
	if (it->flags != 0 && !store_carries_attrs(s->c->st)) {
		return store_page_drop(
		    page, (struct store_dropped){.key = key,
						 .attr = STORE_ATTR_FLAGS,
						 .leased = it->leased});
	}
	return !value || consul_attrs(s->c, &page->arena, &p->attrs, it->flags);
}

static size_t bytes_wanted(const struct scan *s)
{
	return s->req->max_bytes > 0 ? s->req->max_bytes : (size_t)4 << 20;
}

static bool is_full(const struct scan *s)
{
	return s->page->n >= s->limit || s->bytes >= bytes_wanted(s);
}

/* How the page's items are read. A check does not tell the session of a key. */
static enum fetch_kind kind_of(const struct scan *s)
{
	return s->req->names_only && !store_lists_leases(s->c->st) ? FETCH_CHECK
								   : FETCH_GET;
}

static void start_fetch(struct scan *s, struct consul_item *items, size_t n,
			enum fetch_kind kind, void (*done)(struct fetch *f))
{
	s->fetch = (struct fetch){.consul = s->c,
				  .items = items,
				  .n = n,
				  .kind = kind,
				  .how = s->req->local ? CONSUL_STALE
						       : CONSUL_CONSISTENT,
				  .leases = store_tells_leases(s->c->st),
				  .arena = &s->page->arena,
				  .done = done};
	fetch_start(&s->fetch);
}

/* Is the next name all that the page needs? Only a read tells whether a garbled
 * name belongs to a key. */
static bool is_name_enough(const struct scan *s)
{
	const struct listing *l = s->listing;

	return s->req->spare_indexes && kind_of(s) == FETCH_CHECK &&
	       list_empty(&l->portions) &&
	       !store_is_garbled(names_at(&l->names, l->next));
}

static bool add_name(struct scan *s)
{
	struct listing *l = s->listing;
	struct consul_item item = {.key = names_at(&l->names, l->next),
				   .state = ITEM_HERE};

	l->told = l->asked = ++l->next;
	return add_pair(s, &item);
}

static void on_moved(struct listing *l)
{
	fill_page(l->ctx);
}

/* Moves pairs from the listing to the page until the page is full. When the
 * next one is not there yet, on_moved goes on. */
static void fill_page(struct scan *s)
{
	struct listing *l = s->listing;
	/* Who asks for pages of a size will go through all of them. */
	bool pages = s->req->limit == 0 && s->req->max_bytes > 0;

	l->moved = on_moved;
	l->ctx = s;
	l->whole = s->req->limit == 0;
	while (l->next < l->names.n && !is_full(s)) {
		const struct consul_item *it;
		size_t n = s->page->n;

		if (is_name_enough(s)) {
			if (!add_name(s)) {
				fail_memory(s);
				return;
			}
			continue;
		}
		if (l->undecided && pages && n > 0 && l->next == l->asked) {
			break;
		}
		l->undecided = l->undecided && pages;
		l->room_keys = s->limit - s->page->n;
		l->room_bytes = bytes_wanted(s) - s->bytes;
		it = listing_item(l);
		if (it == NULL && l->err.status != KV_OK) {
			fail_scan(s, &l->err);
			return;
		}
		if (it == NULL) {
			if (s->page->n > 0 && pages) {
				/* The caller can begin with these. */
				end_page(s, true);
			}
			return;
		}
		s->epoch = KV_MIN(s->epoch, l->epoch);
		if (!add_pair(s, it)) {
			fail_memory(s);
			return;
		}
		listing_pass(l);
		l->told = s->page->n > n ? l->next : l->told;
	}
	end_page(s, l->next < l->names.n);
}

/* ---- names --------------------------------------------------------------- */

static bool keep_name(const void *ctx, struct slice name)
{
	const struct listing *l = ctx;

	return name.n > 0 && slice_starts(name, l->dir) &&
	       !(l->dir.n > 0 && name.n < l->dir.n);
}

static int on_names(struct http_call *call, const uint8_t *p, size_t n)
{
	struct scan *s = call->ctx;

	return names_feed(&s->reader, p, n);
}

static void begin_names(struct http_call *call)
{
	struct scan *s = call->ctx;

	names_free(&s->listing->names);
	s->reader = (struct names_reader){.out = &s->listing->names,
					  .keep = keep_name,
					  .ctx = s->listing,
					  .flags_garbled = true};
}

static void fail_hidden(struct scan *s, struct slice key)
{
	char text[SLICE_PRINT_MAX];
	struct kv_err err;

	(void)kv_fail_tagged(
	    &err, KV_DENIED, KV_TAG_RIGHTS,
	    "consul: nothing is listed below %s, and the token may "
	    "not read there: it needs key:read for the prefix",
	    s->req->dir.n > 0 ? "it" : slice_print(key, text, sizeof text));
	fail_scan(s, &err);
}

/* The list is empty: is the tree empty, or may the token not read it? */
static void on_proof(struct fetch *f)
{
	struct scan *s = kv_container_of(f, struct scan, fetch);

	if (f->err.status == KV_OK && f->items[0].state == ITEM_HIDDEN) {
		fail_hidden(s, f->items[0].key);
	} else if (f->err.status != KV_OK) {
		fail_scan(s, &f->err);
	} else {
		end_page(s, false);
	}
}

static void start_proof(struct scan *s)
{
	s->n_items = 1;
	s->items = kv_calloc(1, sizeof *s->items);
	if (s->items == NULL) {
		fail_memory(s);
		return;
	}
	s->items[0].key = s->listing->dir;
	if (s->listing->dir.n == 0) {
		s->items[0].key = slice_str("kvmirror-no-such-key");
	}
	start_fetch(s, s->items, 1, FETCH_CHECK, on_proof);
}

static void on_listed(struct http_call *call)
{
	struct scan *s = call->ctx;
	struct listing *l = s->listing;
	struct slice after;

	if (http_check(call, true) != KV_OK) {
		fail_scan(s, &call->err);
		return;
	}
	if (call->code == 200 && names_end(&s->reader) != KV_OK) {
		(void)kv_fail(&call->err, s->reader.status,
			      "consul: the list of names is not understood");
		fail_scan(s, &call->err);
		return;
	}
	s->epoch = KV_MIN(s->epoch, call->epoch);
	l->at_epoch = KV_MIN(l->at_epoch, call->epoch);
	l->listed_ms = sched_now(s->c->st->sched);
	if (s->req->dir.n == 0) {
		s->c->hides_keys = consul_list_hides_keys(s->c, call, l->dir);
	} else if (consul_list_hides_keys(s->c, call, l->dir)) {
		s->c->hiding_dir = kv_hash(s->req->dir);
	}
	http_call_reset(call);
	names_sort(&l->names);
	if (s->req->after.n > 0) {
		after = consul_stored(s->c, &s->arena, s->req->after);
		if (after.p == NULL) {
			fail_memory(s);
			return;
		}
		l->next = names_find(&l->names, after);
		if (l->next < l->names.n &&
		    slice_eq(names_at(&l->names, l->next), after)) {
			l->next++;
		}
	}
	if (l->names.n == 0) {
		start_proof(s);
	} else if (l->next >= l->names.n) {
		end_page(s, false);
	} else {
		fill_page(s);
	}
}

static void start_names(struct scan *s, struct slice dir)
{
	struct listing *l = listing_new(s->c, dir);

	s->listing = l;
	if (l == NULL) {
		fail_memory(s);
		return;
	}
	l->at = s->known;
	l->at_epoch = KV_MIN(s->epoch, s->c->http->epoch);
	l->local = s->req->local;
	l->kind = kind_of(s);
	consul_list_path(s->c, &s->call,
			 &(struct consul_list){.prefix = dir,
					       .how = l->local
							  ? CONSUL_STALE
							  : CONSUL_CONSISTENT});
	s->call.gzip = true;
	s->call.ctx = s;
	s->call.data = on_names;
	s->call.again = begin_names;
	s->call.done = on_listed;
	begin_names(&s->call);
	http_start(s->c->http, &s->call);
}

/* The names that an earlier scan has read, if they are those of the index `at`.
 */
static struct listing *earlier_names(struct scan *s, struct slice dir,
				     uint64_t at)
{
	return dir.p == NULL || s->req->local || s->req->after.n > 0
		   ? NULL
		   : listing_find_at(s->c, dir, at, s->c->http->epoch);
}

static void start_tree(struct scan *s)
{
	struct slice dir = consul_stored_dir(s->c, &s->arena, s->req->dir);
	struct listing *l = earlier_names(s, dir, s->index);

	if (dir.p == NULL) {
		fail_memory(s);
	} else if (l != NULL) {
		/* Nothing has changed in the whole store since. */
		listing_again(l, kind_of(s));
		s->listing = l;
		fill_page(s);
	} else {
		start_names(s, dir);
	}
}

/* Takes the listing that the scan of the page before has kept. False: there is
 * none. */
static bool has_names(struct scan *s)
{
	struct slice dir, after;

	if (s->req->keys != NULL || s->req->after.n == 0) {
		return false;
	}
	dir = consul_stored_dir(s->c, &s->arena, s->req->dir);
	after = consul_stored(s->c, &s->arena, s->req->after);
	if (dir.p != NULL && after.p != NULL) {
		s->listing =
		    listing_find(s->c, dir, after, s->req->local, kind_of(s));
	}
	return s->listing != NULL;
}

/* ---- named keys ---------------------------------------------------------- */

static void finish_named(struct scan *s)
{
	for (size_t i = 0; i < s->n_items; i++) {
		if (!add_pair(s, &s->items[i])) {
			fail_memory(s);
			return;
		}
	}
	end_page(s, false);
}

/* Keys that a get did not find are missing, or hidden from the token: the check
 * tells which. A key that was created in between counts as missing. */
static void on_named_proof(struct fetch *f)
{
	struct scan *s = kv_container_of(f, struct scan, fetch);

	if (f->err.status != KV_OK) {
		fail_scan(s, &f->err);
		return;
	}
	s->epoch = KV_MIN(s->epoch, f->epoch);
	for (size_t i = 0; i < f->n; i++) {
		if (f->items[i].state == ITEM_HIDDEN) {
			s->items[f->items[i].pos].state = ITEM_HIDDEN;
		}
	}
	finish_named(s);
}

static void on_named(struct fetch *f)
{
	struct scan *s = kv_container_of(f, struct scan, fetch);
	struct consul_item *missing;
	size_t n = 0;

	if (f->err.status != KV_OK) {
		fail_scan(s, &f->err);
		return;
	}
	s->epoch = KV_MIN(s->epoch, f->epoch);
	missing = arena_alloc(&s->arena, s->n_items * sizeof *missing);
	if (missing == NULL) {
		fail_memory(s);
		return;
	}
	for (size_t i = 0; i < s->n_items; i++) {
		if (s->items[i].state == ITEM_MISSING) {
			missing[n++] = (struct consul_item){
			    .key = s->items[i].key, .pos = (uint32_t)i};
		}
	}
	if (n == 0 || kind_of(s) == FETCH_CHECK) {
		finish_named(s);
	} else {
		start_fetch(s, missing, n, FETCH_CHECK, on_named_proof);
	}
}

static void start_named(struct scan *s)
{
	const struct store_scan *req = s->req;

	s->n_items = req->n_keys;
	s->items = kv_calloc(req->n_keys, sizeof *s->items);
	if (s->items == NULL) {
		fail_memory(s);
		return;
	}
	for (size_t i = 0; i < req->n_keys; i++) {
		s->items[i].key = consul_stored(s->c, &s->arena, req->keys[i]);
		if (s->items[i].key.p == NULL) {
			fail_memory(s);
			return;
		}
	}
	start_fetch(s, s->items, s->n_items, kind_of(s), on_named);
}

/* ---- the beginning ------------------------------------------------------- */

/* Starts to read names or values. They are at least as new as the index
 * `known`. */
static void start_reading(struct scan *s, uint64_t known)
{
	s->reading = true;
	s->known = known;
	if (s->req->keys != NULL) {
		start_named(s);
	} else {
		start_tree(s);
	}
}

static void on_index(struct http_call *call)
{
	struct scan *s = call->ctx;

	if (http_check(call, true) != KV_OK) {
		fail_scan(s, &call->err);
		return;
	}
	s->index = call->head.index;
	s->epoch = KV_MIN(s->epoch, call->epoch);
	consul_note_index(s->c, s->index, call->epoch);
	http_call_reset(call);
	if (s->req->origin_only) {
		s->known = s->index;
		end_page(s, false);
	} else if (!s->reading) {
		start_reading(s, s->index);
	} else if (s->ready) {
		end_page(s, s->more);
	}
}

/* The directory that is listed, or the first of the named keys. */
static struct slice subject_of(const struct store_scan *req)
{
	return req->keys != NULL && req->n_keys > 0 ? req->keys[0] : req->dir;
}

static void read_index(struct scan *s)
{
	struct http_call *call = &s->index_call;

	consul_index_path(s->c, call, subject_of(s->req),
			  s->req->local ? CONSUL_STALE : CONSUL_CONSISTENT);
	call->done = on_index;
	call->ctx = s;
	http_start(s->c->http, call);
}

/* Reads a page that is not the first: its names are here. From a far server its
 * values may be here, too; then only the last page asks for the store's index
 * again. */
static void continue_scan(struct scan *s)
{
	const struct listing *l = s->listing;
	bool last = l->names.n - l->next <= s->limit;

	s->reading = true;
	s->index = consul_last_index(s->c);
	if (last || s->index == 0 || !line_is_far(&s->c->http->line)) {
		read_index(s);
	}
	fill_page(s);
}

/* May the first page be read beside the index? Not if keys are read by name: a
 * watch may have reported a later index than the last one that a scan has seen,
 * and the absence of a key must not look older than its last change. Not either
 * if the index will probably show that the names are here already. */
static bool may_read_at_once(struct scan *s)
{
	struct slice dir;
	bool reads_by_name = s->req->keys != NULL && !s->req->names_only;

	if (reads_by_name || s->req->local || s->req->origin_only ||
	    !line_is_far(&s->c->http->line)) {
		return false;
	}
	dir = consul_stored_dir(s->c, &s->arena, s->req->dir);
	return s->req->keys != NULL ||
	       earlier_names(s, dir, consul_last_index(s->c)) == NULL;
}

static void begin_scan(struct scan *s)
{
	struct consul *c = s->c;
	uint64_t known;

	listing_tidy(c);
	consul_maybe_find_ops(c);
	if (has_names(s)) {
		continue_scan(s);
	} else {
		read_index(s);
		known = may_read_at_once(s) ? consul_last_index(c) : 0;
		if (known != 0) {
			start_reading(s, known);
		}
	}
}

static void on_limit(struct http_call *call)
{
	struct scan *s = call->ctx;

	s->asked_limit = true;
	consul_take_limit(s->c, call);
	begin_scan(s);
}

int consul_scan(struct store *st, struct store_scan *req)
{
	struct consul *c = consul_of(st);
	struct scan *s = kv_calloc(1, sizeof *s);

	req->page = NULL;
	if (s == NULL) {
		return kv_fail(&req->err, KV_NO_MEMORY,
			       "consul: no memory for a page");
	}
	s->page = store_page_new();
	if (s->page == NULL) {
		kv_free(s);
		return kv_fail(&req->err, KV_NO_MEMORY,
			       "consul: no memory for a page");
	}
	s->c = c;
	s->req = req;
	s->epoch = UINT64_MAX;
	s->limit = req->limit > 0 ? req->limit : CONSUL_PAGE;
	req->req.impl = s;
	if (consul_needs_limit(c)) {
		s->call.done = on_limit;
		s->call.ctx = s;
		consul_ask_limit(c, &s->call);
	} else {
		begin_scan(s);
	}
	return KV_OK;
}

void consul_scan_cancel(struct store_scan *req)
{
	(void)kv_fail(&req->err, KV_CANCELED, "consul: the scan was canceled");
	if (http_is_being_limited(consul_of(req->req.store)->http)) {
		req->err.tags |= KV_TAG_CLIENT_REFUSED;
	}
	free_scan(req->req.impl);
	store_done(&req->req);
}
