/* consul_listing.c: what a scan keeps from one page to the next. */
#include "store/consul/read/consul_listing.h"

#include "store/internal/leases.h"

/* Listings are kept for so many scans, and for so long without use; their
 * values are dropped earlier. */
#define LISTINGS_MAX 8
#define LISTING_MS 60000
#define VALUES_MS 5000
/* Names that are read first, while the size of values is not known. */
#define FIRST_NAMES ((size_t)8)
/* The check of a key takes some 200 bytes, and the server as long as a value of
 * this size. */
#define LARGE_VALUE 2048
/* Names that are checked together. */
#define CHECK_NAMES ((size_t)1024)
/* Portions that may be read at a time, the size of one, and the fewest names
 * that get a `?recurse` request of their own. */
#define PORTIONS 16
#define PORTION_BYTES ((size_t)512 * 1024)
#define RUN_LEAST ((size_t)16)
/* What a name takes besides its value. */
#define ITEM_BYTES (sizeof(struct consul_item) + 64)

/* Names whose values are read together. */
struct portion {
	struct list link;
	struct listing *listing;
	struct arena arena; /* takes the values */
	struct consul_item *items;
	size_t n;
	size_t at;    /* the first item that is not passed */
	size_t bytes; /* expected size */
	bool ready;
	struct kv_err err;
	uint64_t epoch; /* the lowest epoch of its answers; 0: none */
	struct http_call call;
	struct fetch fetch;
};

static void read_ahead(struct listing *l);

/* ---- portions ------------------------------------------------------------ */

static void free_portion(struct portion *p)
{
	list_remove(&p->link);
	http_cancel(&p->call);
	http_call_reset(&p->call);
	fetch_cancel(&p->fetch);
	arena_free(&p->arena);
	kv_free(p->items);
	kv_free(p);
}

static void drop_values(struct listing *l)
{
	struct list *i;

	while ((i = list_first(&l->portions)) != NULL) {
		free_portion(kv_container_of(i, struct portion, link));
	}
	l->asked = l->next;
}

static void note_epoch(struct portion *p, uint64_t epoch)
{
	if (epoch != 0) {
		p->epoch = p->epoch == 0 ? epoch : KV_MIN(p->epoch, epoch);
	}
}

/* While this holds, a listing reads only a few values. Keys that were read by
 * name do not count, as they need not be typical. */
static bool must_judge_sizes(const struct listing *l)
{
	return l->kind == FETCH_GET && !l->c->sizes_judged;
}

/* The first values of the store are here. If they are large, a caller that
 * knows the keys' indexes had better ask for names only. */
static void judge_sizes(struct portion *p)
{
	struct listing *l = p->listing;
	size_t n = 0, bytes = 0;

	if (!must_judge_sizes(l)) {
		return;
	}
	for (size_t i = 0; i < p->n; i++) {
		n += p->items[i].state == ITEM_HERE;
		bytes += p->items[i].value.n;
	}
	l->c->sizes_judged = n > 0;
	if (store_lists_leases(l->c->st)) {
		return;
	}
	l->undecided = n > 0 && bytes / n >= LARGE_VALUE;
	l->c->st->caps.names_tell_versions = l->undecided;
}

static void end_portion(struct portion *p, const struct kv_err *err)
{
	struct listing *l = p->listing;

	p->ready = true;
	p->err = *err;
	judge_sizes(p);
	read_ahead(l);
	if (l->waiting) {
		l->waiting = false;
		l->moved(l);
	}
}

static void on_fetched(struct fetch *f)
{
	struct portion *p = kv_container_of(f, struct portion, fetch);

	note_epoch(p, f->epoch);
	end_portion(p, &f->err);
}

static enum consul_read how_of(const struct listing *l)
{
	return l->local ? CONSUL_STALE : CONSUL_CONSISTENT;
}

/* Reads by name all items that are not passed, and whose state is not known
 * yet. */
static void fetch_rest(struct portion *p)
{
	const struct listing *l = p->listing;

	p->ready = false;
	p->fetch = (struct fetch){.consul = l->c,
				  .items = &p->items[p->at],
				  .n = p->n - p->at,
				  .kind = l->kind,
				  .how = how_of(l),
				  .leases = store_tells_leases(l->c->st),
				  .max_bytes = PORTION_BYTES * 4,
				  .arena = &p->arena,
				  .done = on_fetched};
	fetch_start(&p->fetch);
}

/* Fills items in from the pairs of an answer; both are sorted. Keys that were
 * created after the names were listed are left out. */
static void take_pairs(struct portion *p, const struct txn_answer *in)
{
	size_t k = 0;

	for (size_t i = 0; i < p->n && k < in->n_entries; i++) {
		int cmp = -1;

		while (k < in->n_entries &&
		       (cmp = slice_cmp(in->entries[k].key, p->items[i].key)) <
			   0) {
			k++;
		}
		if (cmp == 0 &&
		    !fetch_needs_name(p->listing->c, p->items[i].key)) {
			fetch_take(p->listing->c, &p->items[i],
				   &in->entries[k++]);
		}
	}
}

/* The answer to `?recurse`. Items that it lacks are read by name, which tells
 * why. Without a usable answer that is all of them. */
static void on_tree(struct http_call *call)
{
	struct portion *p = call->ctx;
	struct txn_answer in;
	struct kv_err err = {0};

	if (http_check(call, true) == KV_OK && call->code == 200 &&
	    txn_parse_pairs(&p->arena, slice_of(call->reply.p, call->reply.n),
			    &in, &err) == KV_OK) {
		note_epoch(p, call->epoch);
		take_pairs(p, &in);
	}
	http_call_reset(call);
	fetch_rest(p);
}

/* Starts to read the next n names. `common`: these are all names that begin
 * with so many bytes of the first one, and one `?recurse` reads them; 0: there
 * are others. False: no memory. */
static bool add_portion(struct listing *l, size_t n, size_t common)
{
	struct portion *p = kv_calloc(1, sizeof *p);
	struct slice first = names_at(&l->names, l->asked);

	if (p == NULL) {
		return false;
	}
	list_init(&p->link);
	p->listing = l;
	p->items = kv_calloc(n, sizeof *p->items);
	if (p->items == NULL) {
		kv_free(p);
		return false;
	}
	p->n = n;
	p->bytes = n * ITEM_BYTES;
	p->bytes += l->kind == FETCH_GET ? n * l->c->pair_size : 0;
	for (size_t i = 0; i < n; i++) {
		p->items[i].key = names_at(&l->names, l->asked + i);
	}
	l->asked += n;
	list_push_back(&l->portions, &p->link);
	if (common > 0 &&
	    consul_tree_path(l->c, &p->call.path, slice_of(first.p, common),
			     how_of(l))) {
		p->call.values = true;
		p->call.done = on_tree;
		p->call.ctx = p;
		http_start(l->c->http, &p->call);
	} else {
		fetch_rest(p);
	}
	return true;
}

/* How many names to read when the page may be the only one, or the size of
 * values is not known. */
static size_t names_for_page(const struct listing *l)
{
	size_t n = KV_MIN(l->names.n - l->asked, l->room_keys);
	size_t size = l->c->pair_size + 1;

	if (l->kind == FETCH_CHECK) {
		return n;
	}
	if (must_judge_sizes(l)) {
		n = KV_MIN(n, FIRST_NAMES);
	}
	return KV_MIN(n, KV_MAX(l->room_bytes / size, 1));
}

/* Starts the next portion that is read ahead. False: no memory. */
static bool add_next(struct listing *l)
{
	size_t most = KV_MAX(PORTION_BYTES / (l->c->pair_size + 64), 1);
	size_t left = l->names.n - l->asked;
	size_t common = 0;
	size_t n;

	if (l->kind == FETCH_CHECK) {
		return add_portion(l, KV_MIN(left, CHECK_NAMES), 0);
	}
	n = names_run(&l->names, l->asked, most, l->dir.n, &common);
	if (n < RUN_LEAST) {
		/* Many short runs of names: read by name instead. */
		n = KV_MIN(KV_MIN(most, left), (size_t)l->c->txn_ops - 1);
		common = 0;
	}
	return add_portion(l, n, common);
}

/* Starts portions, as many as line_ahead allows. When memory is out there are
 * fewer; listing_item reports it when there is none. */
static void read_ahead(struct listing *l)
{
	size_t most = line_ahead(&l->c->http->line);
	size_t bytes = 0, busy = 0;

	if (!l->whole || l->undecided || must_judge_sizes(l)) {
		return;
	}
	for (struct list *i = l->portions.next; i != &l->portions;
	     i = i->next) {
		const struct portion *p =
		    kv_container_of(i, struct portion, link);

		busy += !p->ready;
		bytes += p->bytes;
	}
	while (l->asked < l->names.n && busy < PORTIONS && bytes < most &&
	       add_next(l)) {
		busy++;
		bytes += kv_container_of(l->portions.prev, struct portion, link)
			     ->bytes;
	}
}

/* ---- items --------------------------------------------------------------- */

static const struct consul_item *no_memory(struct listing *l)
{
	(void)kv_fail(&l->err, KV_NO_MEMORY, "consul: no memory for a page");
	return NULL;
}

const struct consul_item *listing_item(struct listing *l)
{
	struct list *first = list_first(&l->portions);
	struct portion *p;

	PRE(l->next < l->names.n);
	if (first == NULL) {
		l->asked = l->next;
		read_ahead(l);
		first = list_first(&l->portions);
	}
	if (first == NULL) {
		if (!add_portion(l, names_for_page(l), 0)) {
			return no_memory(l);
		}
		first = list_first(&l->portions);
	}
	p = kv_container_of(first, struct portion, link);
	if (p->ready && p->err.status != KV_OK) {
		l->err = p->err;
		return NULL;
	}
	if (p->ready && p->items[p->at].state == ITEM_UNKNOWN) {
		/* some were left out: their values were larger than expected */
		fetch_rest(p);
	}
	if (!p->ready) {
		l->waiting = true;
		return NULL;
	}
	l->epoch = p->epoch;
	return &p->items[p->at];
}

void listing_pass(struct listing *l)
{
	struct portion *p =
	    kv_container_of(list_first(&l->portions), struct portion, link);

	l->next++;
	if (++p->at == p->n) {
		free_portion(p);
		read_ahead(l);
	}
}

/* ---- between pages ------------------------------------------------------- */

struct listing *listing_new(struct consul *c, struct slice dir)
{
	struct listing *l = kv_calloc(1, sizeof *l);

	if (l == NULL) {
		return NULL;
	}
	list_init(&l->link);
	list_init(&l->portions);
	l->c = c;
	l->dir = slice_dup(&l->arena, dir);
	if (l->dir.p == NULL) {
		listing_free(l);
		return NULL;
	}
	return l;
}

void listing_free(struct listing *l)
{
	if (l != NULL) {
		drop_values(l);
		names_free(&l->names);
		arena_free(&l->arena);
		kv_free(l);
	}
}

static void remove_listing(struct listing *l)
{
	list_remove(&l->link);
	l->c->n_listings--;
}

static struct listing *first_of(struct consul *c)
{
	struct list *l = list_first(&c->listings);

	return l == NULL ? NULL : kv_container_of(l, struct listing, link);
}

void consul_scan_forget(struct consul *c)
{
	struct listing *l;

	while ((l = first_of(c)) != NULL) {
		remove_listing(l);
		listing_free(l);
	}
}

void listing_keep(struct listing *l)
{
	struct consul *c = l->c;

	l->used_ms = sched_now(c->st->sched);
	l->waiting = false;
	list_push_back(&c->listings, &l->link);
	if (++c->n_listings > LISTINGS_MAX) {
		l = first_of(c);
		remove_listing(l);
		listing_free(l);
	}
}

void listing_tidy(struct consul *c)
{
	uint64_t now = sched_now(c->st->sched);
	struct list *i = c->listings.next;

	while (i != &c->listings) {
		struct listing *l = kv_container_of(i, struct listing, link);

		i = i->next;
		if (now - l->used_ms > LISTING_MS) {
			remove_listing(l);
			listing_free(l);
		} else if (now - l->used_ms > VALUES_MS) {
			drop_values(l);
		}
	}
}

/* Has a read failed that nobody waited for? */
static bool has_failed(const struct listing *l)
{
	for (struct list *i = l->portions.next; i != &l->portions;
	     i = i->next) {
		if (kv_container_of(i, struct portion, link)->err.status !=
		    KV_OK) {
			return true;
		}
	}
	return false;
}

struct listing *listing_find(struct consul *c, struct slice dir,
			     struct slice after, bool local,
			     enum fetch_kind kind)
{
	for (struct list *i = c->listings.next; i != &c->listings;
	     i = i->next) {
		struct listing *l = kv_container_of(i, struct listing, link);

		if (l->told > 0 && l->local == local && slice_eq(l->dir, dir) &&
		    slice_eq(names_at(&l->names, l->told - 1), after)) {
			remove_listing(l);
			if (has_failed(l) || l->kind != kind) {
				drop_values(l);
			}
			l->kind = kind;
			l->undecided = false;
			return l;
		}
	}
	return NULL;
}

/* A scan with a limit is hardly ever continued. The names do not serve for
 * long: a token may get more rights, and the store's index does not show it. */
struct listing *listing_find_at(struct consul *c, struct slice dir, uint64_t at,
				uint64_t epoch)
{
	for (struct list *i = c->listings.next; i != &c->listings;
	     i = i->next) {
		struct listing *l = kv_container_of(i, struct listing, link);

		if (l->at == at && l->at_epoch == epoch && !l->local &&
		    !l->whole && slice_eq(l->dir, dir) &&
		    sched_now(c->st->sched) - l->listed_ms < VALUES_MS) {
			return l;
		}
	}
	return NULL;
}

void listing_again(struct listing *l, enum fetch_kind kind)
{
	remove_listing(l);
	l->next = l->told = 0;
	l->kind = kind;
	l->undecided = false;
	drop_values(l);
}
