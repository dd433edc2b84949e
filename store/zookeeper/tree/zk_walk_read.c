/* zk_walk_read.c: decides which znodes a walk reads next, and sends the
 * requests.
 *
 *   zk_walk_go --> request_due: entries near the front --> batches --> reader
 *   answer --> item_cb: zk_walk_take.c --> done_cb --> zk_walk_turn
 *
 * A walk is a list of entries in key order: znodes to read (NODE), lists of
 * children to request (TO_LIST), and lists that have arrived (LISTED). Its
 * caller takes znodes from the front. To save round trips, the walk reads
 * ahead, in batches. A batch is one multiRead if the server has that request
 * (reader->fast), and otherwise one request for each item.
 *
 * Reading ahead costs memory, here and at the server, which holds each reply
 * until it is sent. The size of a value is unknown until it has been read, and
 * may be 1 MB. Most limits below balance this memory against round trips.
 */
#include "store/zookeeper/tree/zk_walk_impl.h"

/* ---- limits: how far the walk reads ahead -------------------------------- */

/* The list may have at least this many NODEs besides those in flight, so that
 * reading goes on while the caller is busy. Each one costs memory. */
#define EXTRA_NODES ((size_t)4096)
/* The most NODEs with zk_walk_params.few. The caller then wants at most 16 keys
 * (see zk_scan.c), but not every znode is a key. */
#define SHORT_SCAN_NODES ((size_t)64)
/* While a folder waits for its first answers, the walk skips its other names
 * and starts on later folders. It stops after this many names, because what it
 * reads that far ahead stays in memory for long. */
#define SKIPPED_NAMES_MAX ((size_t)128 * 1024)
/* The data that has arrived or is expected. Beyond this, only the front is
 * requested. The size is chosen so that the whole process stays below 64 MiB in
 * a first copy of large values. */
#define READ_AHEAD_BYTES ((size_t)8 * 1024 * 1024)
/* The expected size of all lists of children in flight. A list that is larger
 * than this is requested alone. */
#define LISTS_IN_FLIGHT_BYTES ((size_t)4 * 1024 * 1024)
/* The most lists in flight that were requested before their size was known (see
 * maybe_list_early). Each saves a round trip, but may have a million names. */
#define EARLY_LISTS_MAX ((size_t)256)

/* ---- limits: the size of a batch ----------------------------------------- */

/* The expected size of a batch. The server builds the whole reply in memory,
 * and by default it closes the connection at a request of more than 1 MB. */
#define BATCH_BYTES ((size_t)256 * 1024)
/* Small values may be followed by values of 1 MB, and the reply then has 64 MB.
 * Larger batches are not much faster, but their replies can take so long that
 * the scan times out at every attempt. */
#define BATCH_ITEMS ((size_t)64)
/* The first batch is small and is sent alone, because nothing is known about
 * the size of the values yet. */
#define FIRST_BATCH_ITEMS ((size_t)16)
/* Without multiRead. More is requested whenever a batch ends, so a batch is
 * only a quarter of the ZK_AHEAD_SINGLE_FIRST requests in flight. */
#define SINGLE_READ_ITEMS ((size_t)64)
/* When only names are read, a batch can be larger: most znodes have no
 * children, so most answers are empty. Four batches keep a nearby server busy.
 */
#define NAME_BATCH_ITEMS ((size_t)512)
#define NAME_BATCHES_IN_FLIGHT 4
#define NAME_ITEMS_IN_FLIGHT (NAME_BATCHES_IN_FLIGHT * NAME_BATCH_ITEMS)

/* Estimates for expected_bytes(). Besides its path and data, a znode takes 68
 * bytes for its Stat, and the rest for headers and lengths. A name in a list
 * takes 4 bytes for its length, and is guessed to have 20. */
#define NODE_OVERHEAD ((size_t)96)
#define NAME_BYTES ((size_t)24)

/* ---- what is read of a znode --------------------------------------------- */

/* From this average size on, zk_walk_params.spare_values reads Stats instead of
 * values. That saves traffic, but a multiRead cannot ask for a Stat alone. A
 * request of its own costs the server about 65 us, and a small value in a
 * multiRead only 3 us. */
#define LARGE_VALUE_BYTES ((size_t)2048)

/* Are the values so large that only the Stats of znodes are read? */
static bool skips_values(const struct zk_walk *w)
{
	return w->p.spare_values && w->value_size >= LARGE_VALUE_BYTES;
}

/* ---- answers ------------------------------------------------------------- */

/* The estimate rises at once, but falls by at most a quarter for each batch:
 * one that is too low costs memory, and one that is too high only speed. */
static void update_node_size(struct zk_reader *r, size_t bytes, size_t n)
{
	size_t average = bytes / n;

	r->node_size = KV_MAX(average, r->node_size - r->node_size / 4);
}

static void item_cb(struct zk_read *read, size_t i, const struct zk_reply *res)
{
	struct zk_walk_batch *b =
	    kv_container_of(read, struct zk_walk_batch, read);
	struct zk_walk *w = b->w;
	struct path_entry *e = b->entries[i];

	w->in_flight -= i < b->acls ? 0 : 1;
	if (w->err.status != KV_OK) {
		return;
	}
	if (i < b->acls) {
		(void)zk_walk_take_acl(w, e, res);
	} else if (e->kind == TO_LIST) {
		(void)zk_walk_take_list(w, e, res);
	} else {
		(void)zk_walk_take_node(w, e, res);
	}
}

static void call_moved_later(struct zk_walk *w)
{
	w->moved_due = true;
	sched_post(w->p.sched, &w->task);
}

static void done_cb(struct zk_read *read)
{
	struct zk_walk_batch *b =
	    kv_container_of(read, struct zk_walk_batch, read);
	struct zk_walk *w = b->w;
	size_t n = read->n - b->acls;

	if (read->err.status != KV_OK) {
		if (w->err.status == KV_OK) {
			w->err = read->err;
		}
	} else if (read->bytes > 0) {
		update_node_size(w->p.reader,
				 skips_values(w)
				     ? KV_MAX(read->bytes, n * w->value_size)
				     : read->bytes,
				 n);
		zk_ahead_took(&w->ahead, sched_now(w->p.sched) - b->sent_ms, n);
	}
	list_remove(&b->link);
	w->n_batches--;
	w->bytes_due -= b->bytes;
	kv_free(b);
	call_moved_later(w);
}

/* ---- requests ------------------------------------------------------------ */

/* The entries of the next batch, before it is sent. */
struct next_batch {
	struct path_entry **entries;
	size_t n;
	size_t max;	      /* the limit of n */
	size_t bytes;	      /* expected */
	size_t lists;	      /* TO_LISTs that are requested with their NODE */
	size_t unknown_sizes; /* NODEs in folders with no answer yet */
};

static size_t max_in_flight(const struct zk_walk *w)
{
	if (skips_values(w)) {
		return KV_MIN(zk_ahead_most(&w->ahead), ZK_AHEAD_SINGLE_MOST);
	}
	return w->p.reader->fast && w->p.names_only ? NAME_ITEMS_IN_FLIGHT
						    : zk_ahead_most(&w->ahead);
}

/* How many NODEs the list may have. */
static size_t max_nodes(const struct zk_walk *w)
{
	size_t most = max_in_flight(w);

	return w->p.few ? SHORT_SCAN_NODES
			: most + KV_MAX(EXTRA_NODES, most / 2);
}

static size_t max_batch_items(const struct zk_walk *w)
{
	const struct zk_reader *r = w->p.reader;
	size_t values = r->values == 0 ? BATCH_ITEMS : r->values;

	if (r->fast && w->p.names_only && r->node_size > 0) {
		return NAME_BATCH_ITEMS;
	}
	if (r->node_size == 0) {
		return KV_MIN(FIRST_BATCH_ITEMS, values);
	}
	return r->fast ? KV_MIN(BATCH_ITEMS, values) : SINGLE_READ_ITEMS;
}

/* Expected size of an entry in the request and its reply. The path counts
 * because a request has a size limit, too. */
static size_t expected_bytes(const struct zk_walk *w,
			     const struct path_entry *e)
{
	size_t size = w->p.reader->node_size;

	if (e->kind == TO_LIST && !w->p.names_only) {
		size = e->children * NAME_BYTES;
	} else if (skips_values(w)) {
		size = 0;
	} else if (e->folder != NULL) {
		size = KV_MAX(size, e->folder->largest);
	}
	return NODE_OVERHEAD + e->path_n + size;
}

/* To get only the Stat of a znode, this uses GET_CHILDREN2. Unlike EXISTS,
 * every server refuses that if the znode may not be read. */
static enum zk_op op_for(const struct path_entry *e)
{
	if (e->kind != NODE) {
		return ZK_OP_GET_CHILDREN;
	}
	if (e->unreadable) {
		return ZK_OP_EXISTS;
	}
	return e->bare ? ZK_OP_GET_CHILDREN2 : ZK_OP_GET_DATA;
}

static void fill_items(struct zk_walk *w, struct zk_walk_batch *b,
		       struct zk_read_item *items,
		       const struct next_batch *next)
{
	struct path_entry *list;
	size_t i, n = 0;

	/* A multiRead cannot read ACLs. They come first, so that they do not
	 * split it. */
	for (i = 0; w->p.acls && i < next->n; i++) {
		struct path_entry *e = next->entries[i];

		if (e->kind == NODE && !e->unreadable) {
			b->entries[n] = e;
			items[n].op = ZK_OP_GET_ACL;
			items[n++].path = zk_entry_path(e);
		}
	}
	b->acls = n;
	for (i = 0; i < next->n; i++) {
		struct path_entry *e = next->entries[i];
		bool node = e->kind == NODE;

		b->entries[n] = e;
		e->bare =
		    node && skips_values(w) && !e->empty && !e->unreadable;
		items[n].op = op_for(e);
		items[n++].path = zk_entry_path(e);
		e->requested = true;
		list = node ? e->partner : NULL;
		if (list != NULL && list->guessed && !list->requested &&
		    list->kind == TO_LIST) {
			b->entries[n] = list;
			items[n].op = ZK_OP_GET_CHILDREN;
			items[n++].path = zk_entry_path(list);
			list->requested = true;
		}
	}
	b->read.n = n;
}

/* Sends the batch. False: no memory, and the walk has failed. */
static bool send_batch(struct zk_walk *w, struct next_batch *next)
{
	size_t most = next->n * (w->p.acls ? 2 : 1) + next->lists;
	struct zk_read_item *items;
	struct zk_walk_batch *b;

	if (next->n == 0) {
		return true;
	}
	b = kv_calloc(1, sizeof *b + most * sizeof(struct path_entry *));
	items = kv_calloc(most, sizeof *items);
	if (b == NULL || items == NULL) {
		kv_free(b);
		kv_free(items);
		(void)zk_walk_no_memory(w);
		return false;
	}
	b->w = w;
	b->sent_ms = sched_now(w->p.sched);
	b->bytes = next->bytes;
	w->bytes_due += b->bytes;
	b->entries = (struct path_entry **)(void *)(b + 1);
	fill_items(w, b, items, next);
	b->read.items = items;
	b->read.item = item_cb;
	b->read.done = done_cb;
	list_init(&b->link);
	list_push_back(&w->batches, &b->link);
	w->n_batches++;
	w->in_flight += b->read.n - b->acls;
	w->p.reader->start(w->p.reader, &b->read);
	kv_free(items);
	next->n = next->bytes = next->lists = next->unknown_sizes = 0;
	return true;
}

/* Is the entry waiting to be requested? A TO_LIST is due only after its NODE
 * has been read and has shown that there are children. */
static bool is_due(const struct path_entry *e)
{
	if (e->requested || e->known) {
		return false;
	}
	return e->kind == NODE || (e->kind == TO_LIST && e->partner == NULL);
}

/* Do the limits of the whole walk allow another request? */
static bool may_request_more(const struct zk_walk *w,
			     const struct next_batch *next)
{
	/* The first answers show how large values are. */
	size_t most =
	    w->p.reader->node_size == 0 ? FIRST_BATCH_ITEMS : max_in_flight(w);
	const struct path_entry *first;
	size_t bytes_due;

	if (w->in_flight + next->n >= most ||
	    (w->p.reader->fast && w->p.names_only &&
	     w->n_batches >= NAME_BATCHES_IN_FLIGHT)) {
		return false;
	}
	bytes_due =
	    skips_values(w)
		? w->bytes_due
		: KV_MAX(w->bytes_due, w->in_flight * w->p.reader->node_size);
	if (w->bytes + bytes_due + next->bytes < READ_AHEAD_BYTES) {
		return true;
	}
	/* The front must be read, however much data waits behind it. */
	first = zk_walk_first(w);
	return w->in_flight == 0 && next->bytes < BATCH_BYTES &&
	       (first == NULL || !first->known);
}

/* Has this entry reached the limit of its folder, or that of the lists? Later
 * entries may still be requested. */
static bool must_wait(const struct zk_walk *w, const struct path_entry *e)
{
	if (!w->p.reader->fast || w->p.names_only || e->unreadable) {
		return false;
	}
	return e->kind == NODE
		   ? zk_ahead_room(&w->ahead, e->folder) == 0
		   : w->lists > 0 && w->lists + expected_bytes(w, e) >
					 LISTS_IN_FLIGHT_BYTES;
}

static void reserve_list_bytes(struct zk_walk *w, struct path_entry *list,
			       size_t bytes)
{
	list->bytes = bytes;
	w->lists += bytes;
}

/* When the NODE is likely to have children, requests their list in the same
 * batch, instead of a round trip later. */
static void maybe_list_early(struct zk_walk *w, struct next_batch *next,
			     struct path_entry *e)
{
	struct path_entry *list = e->partner;
	size_t bytes;

	if (w->p.careful || e->unreadable || list == NULL || list->guessed ||
	    w->guesses == EARLY_LISTS_MAX ||
	    !zk_ahead_guess(e->folder, &list->children)) {
		return;
	}
	bytes = expected_bytes(w, list);
	if (w->lists + bytes > LISTS_IN_FLIGHT_BYTES ||
	    next->bytes + bytes > BATCH_BYTES) {
		return;
	}
	list->guessed = true;
	w->guesses++;
	next->lists++;
	next->bytes += bytes;
	reserve_list_bytes(w, list, bytes);
}

/* Adds an entry to the next batch. If that is full, sends it first, and begins
 * another. False: no memory, and the walk has failed. */
static bool add_entry(struct zk_walk *w, struct next_batch *next,
		      struct path_entry *e)
{
	size_t bytes = expected_bytes(w, e);
	bool is_size_unknown =
	    e->kind == NODE && e->folder != NULL && e->folder->answered == 0;
	bool full = next->n == next->max ||
		    (next->n > 0 && next->bytes + bytes > BATCH_BYTES);

	if (full ||
	    (is_size_unknown &&
	     next->unknown_sizes >= zk_ahead_blind_together(&w->ahead))) {
		if (!send_batch(w, next)) {
			return false;
		}
	}
	next->entries[next->n++] = e;
	next->unknown_sizes += is_size_unknown ? 1 : 0;
	next->bytes += bytes;
	if (e->kind == TO_LIST) {
		reserve_list_bytes(w, e, bytes);
	} else {
		maybe_list_early(w, next, e);
	}
	if (e->kind == NODE && !e->unreadable) {
		zk_ahead_asked(&w->ahead, e->folder);
	}
	return true;
}

/* How many names of a LISTED may be turned into entries. It is 0 while the
 * folder has as many znodes in flight as zk_ahead.h allows. */
static size_t max_new_entries(const struct zk_walk *w,
			      const struct path_entry *listed)
{
	return !w->p.reader->fast || w->p.names_only || w->p.few
		   ? SIZE_MAX
		   : zk_ahead_room(&w->ahead, listed->folder);
}

/* Returns the first entry that may still need a request. With a slow consumer,
 * thousands of finished ones are in front of it. */
static struct list *skip_finished(struct zk_walk *w)
{
	while (w->finished->next != &w->entries) {
		const struct path_entry *e =
		    kv_container_of(w->finished->next, struct path_entry, link);

		if (e->kind == NODE && e->known) {
			w->n_finished++;
		} else if (!zk_entry_is_used_up(e)) {
			break;
		}
		w->finished = w->finished->next;
	}
	POST(w->n_finished <= w->nodes);
	return w->finished->next;
}

/* Goes through the list, turns listed names into entries, and requests what is
 * due. Sets w->again if a limit has made it leave something for later.
 * False: no memory, and the walk has failed. */
static bool request_due(struct zk_walk *w, struct next_batch *next)
{
	struct list *l = skip_finished(w), *before;
	size_t nodes = w->n_finished, most = max_nodes(w);
	size_t skipped_names = 0, due;

	w->again = false;
	w->popped = 0;
	while (l != &w->entries && nodes < most &&
	       skipped_names < SKIPPED_NAMES_MAX) {
		struct path_entry *e =
		    kv_container_of(l, struct path_entry, link);

		if (e->kind == LISTED && e->pos < e->n_names) {
			before = l->prev;
			due = max_new_entries(w, e);
			if (due == 0) {
				w->again = true;
				skipped_names += e->n_names - e->pos;
				l = l->next;
				continue;
			}
			if (!zk_walk_unroll(w, e, KV_MIN(due, most - nodes))) {
				return false;
			}
			l = before->next; /* the entries that were made */
			continue;
		}
		if (is_due(e)) {
			if (!may_request_more(w, next)) {
				w->again = true;
				return true;
			}
			if (must_wait(w, e)) {
				w->again = true;
			} else if (!add_entry(w, next, e)) {
				return false;
			}
		}
		nodes += e->kind == NODE;
		l = l->next;
	}
	return true;
}

void zk_walk_go(struct zk_walk *w)
{
	struct path_entry *entries[NAME_BATCH_ITEMS];
	struct next_batch next = {.entries = entries,
				  .max = max_batch_items(w)};
	bool few_are_new =
	    w->in_flight > 0 && !w->again && w->popped < EXTRA_NODES / 4;

	/* Going through the list takes time, so wait until there is room for
	 * many requests: a quarter of those in flight, or of EXTRA_NODES. */
	if (w->err.status != KV_OK || w->in_flight > max_in_flight(w) * 3 / 4 ||
	    few_are_new) {
		return;
	}
	if (!request_due(w, &next) || !send_batch(w, &next)) {
		call_moved_later(w);
	}
}

void zk_walk_turn(struct sched_task *task)
{
	struct zk_walk *w = kv_container_of(task, struct zk_walk, task);
	bool moved_due = w->moved_due;

	w->moved_due = false;
	zk_walk_go(w);
	if (moved_due && w->p.moved != NULL) {
		w->p.moved(w);
	}
}
