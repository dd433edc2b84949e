/* zk_walk_read.c: the requests of a walk.
 *
 *   zk_walk_go --> request_due: entries near the front --> batches --> reader
 *   answer --> item_cb: zk_walk_take.c --> done_cb --> zk_walk_turn
 */
#include "store/zookeeper/tree/zk_walk_impl.h"

#include "store/zookeeper/client/zk_attrs.h"

/* How many NODEs are made beyond those that may be under way, and how many
 * names without entries may be skipped to reach later folders. */
#define WINDOW ((size_t)4096)
#define NAMES_AHEAD ((size_t)128 * 1024)
/* How many NODEs are made with zk_walk_params.few. */
#define FEW ((size_t)64)
/* Data to read ahead. Beyond this, only the front is requested. */
#define AHEAD_BYTES ((size_t)8 * 1024 * 1024)
#define BATCH_BYTES ((size_t)256 * 1024)
/* Expected size of the listings under way. A larger one is requested alone. */
#define LISTS_BYTES ((size_t)4 * 1024 * 1024)
/* Items of a batch, and of the first one. Nobody knows the size of a value
 * before it is read, and a server keeps a whole reply in memory: after many
 * small values, a batch of 1 MB values may follow. */
#define BATCH_ITEMS ((size_t)64)
#define FIRST_ITEMS ((size_t)16)
/* Batches under way when only names are read. */
#define FAST_BATCHES 4
/* Items of a batch, and items under way, when only names are read. Most lists
 * are empty then; reader->node_size includes the others. */
#define NAMES_ITEMS ((size_t)512)
#define NAMES_FLYING ((size_t)2048)
#define GENERAL_ITEMS ((size_t)64)
/* How many lists of unknown size may be under way. Each of them may have a
 * million names. */
#define GUESSES ((size_t)256)
/* Bytes of a znode in a reply besides its data, and of a name in a list. */
#define NODE_OVERHEAD ((size_t)96)
#define NAME_BYTES ((size_t)24)

/* From this size on, values are worth sparing. A Stat needs a request of its
 * own, which costs a server 65 us where a small value in a multiRead costs 3.
 */
#define SPARE_BYTES ((size_t)2048)

/* The sample of ACLs, see wants_probe. */
#define PROBE_FIRST ((size_t)1000)
#define PROBE_FOLDER ((size_t)4)
#define PROBE_EVERY ((size_t)256)

bool zk_walk_may_probe(const struct zk_walk *w, size_t thousands)
{
	return w->probes <
	       thousands * PROBE_FIRST + 2 * w->candidates / PROBE_EVERY;
}

/* Are znodes read without their data at present? */
static bool is_sparing(const struct zk_walk *w)
{
	return w->p.spare_values && w->value_size >= SPARE_BYTES;
}

/* ---- answers ------------------------------------------------------------- */

static void learn_size(struct zk_reader *r, size_t bytes, size_t n)
{
	size_t now = bytes / n;

	r->node_size = KV_MAX(now, r->node_size - r->node_size / 4);
}

static void item_cb(struct zk_read *read, size_t i, const struct zk_reply *res)
{
	struct zk_walk_batch *b =
	    kv_container_of(read, struct zk_walk_batch, read);
	struct zk_walk *w = b->w;
	struct path_entry *e = b->entries[i];
	bool acl = i > b->probes && b->entries[i] == b->entries[i - 1];

	if (i < b->probes) {
		/* Only an ACL that is not open can be hidden. */
		e->restricted =
		    res->error == ZK_NO_AUTH ||
		    (res->error == ZK_OK && zk_acl_bytes_are_custom(res->raw));
		return;
	}
	w->in_flight--;
	if (w->err.status != KV_OK) {
		return;
	}
	if (e->kind == TO_LIST) {
		(void)zk_walk_take_list(w, e, res);
	} else {
		(void)zk_walk_take_node(w, e, res, acl);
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
	size_t n = read->n - b->probes;

	if (read->err.status != KV_OK) {
		if (w->err.status == KV_OK) {
			w->err = read->err;
		}
	} else if (read->bytes > 0) {
		learn_size(w->p.reader,
			   is_sparing(w)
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
struct filling {
	struct path_entry **entries;
	size_t n;
	size_t cap;   /* at most */
	size_t bytes; /* expected */
	size_t lists; /* TO_LISTs that are requested with their NODE */
	size_t blind; /* NODEs of folders without any answer */
};

static size_t max_in_flight(const struct zk_walk *w)
{
	if (is_sparing(w)) {
		return KV_MIN(zk_ahead_most(&w->ahead), ZK_AHEAD_SINGLE_MOST);
	}
	return w->p.reader->fast && w->p.names_only ? NAMES_FLYING
						    : zk_ahead_most(&w->ahead);
}

static size_t window(const struct zk_walk *w)
{
	size_t most = max_in_flight(w);

	return w->p.few ? FEW : most + KV_MAX(WINDOW, most / 2);
}

static size_t batch_cap(const struct zk_walk *w)
{
	const struct zk_reader *r = w->p.reader;
	size_t values = r->values == 0 ? BATCH_ITEMS : r->values;

	if (r->fast && w->p.names_only && r->node_size > 0) {
		return NAMES_ITEMS;
	}
	if (r->node_size == 0) {
		return KV_MIN(FIRST_ITEMS, values);
	}
	return r->fast ? KV_MIN(BATCH_ITEMS, values) : GENERAL_ITEMS;
}

/* Expected size of an entry in the request and its reply. The path counts
 * because a request has a size limit, too. */
static size_t expected_bytes(const struct zk_walk *w,
			     const struct path_entry *e)
{
	size_t size = w->p.reader->node_size;

	if (e->kind == TO_LIST && !w->p.names_only) {
		size = e->children * NAME_BYTES;
	} else if (is_sparing(w)) {
		size = 0;
	} else if (e->folder != NULL) {
		size = KV_MAX(size, e->folder->largest);
	}
	return NODE_OVERHEAD + e->path_n + size;
}

/* Unlike EXISTS, GET_CHILDREN2 is refused by every server if the znode may not
 * be read. */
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

/* Is the entry's ACL to be read? To read them all would make a walk several
 * times slower. The sample has the first znodes of the walk and of each folder
 * (neighbours tend to have the same ACL), those whose ACL was changed, and a
 * few of the rest. */
static bool wants_probe(struct zk_walk *w, struct path_entry *e)
{
	if (w->p.probe == STORE_ACLS_NONE || e->kind != NODE || e->probed ||
	    e->unreadable) {
		return false;
	}
	w->candidates++;
	e->probed = w->p.probe == STORE_ACLS_ALL || e->probe_due ||
		    e->folder == NULL || w->candidates <= PROBE_FIRST ||
		    w->candidates % PROBE_EVERY == 0;
	if (!e->probed) {
		bool early_in_folder = e->folder->probed++ < PROBE_FOLDER;

		e->probed = early_in_folder && zk_walk_may_probe(w, 2);
	}
	w->probes += e->probed && !e->probe_due;
	return e->probed;
}

static void fill_items(struct zk_walk *w, struct zk_walk_batch *b,
		       struct zk_read_item *items, const struct filling *f)
{
	struct path_entry *list;
	size_t i, n = 0;

	/* Probes come first: they do not split the multiRead, and are answered
	 * before their entries can be freed. */
	for (i = 0; i < f->n; i++) {
		if (wants_probe(w, f->entries[i])) {
			b->entries[n] = f->entries[i];
			items[n].op = ZK_OP_GET_ACL;
			items[n++].path = zk_entry_path(f->entries[i]);
		}
	}
	b->probes = n;
	for (i = 0; i < f->n; i++) {
		struct path_entry *e = f->entries[i];
		bool node = e->kind == NODE;

		b->entries[n] = e;
		e->bare = node && is_sparing(w) && !e->empty && !e->unreadable;
		items[n].op = op_for(e);
		items[n++].path = zk_entry_path(e);
		e->requested = true;
		e->answers_due = 1;
		if (node && w->p.acls && !e->unreadable) {
			b->entries[n] = e;
			items[n].op = ZK_OP_GET_ACL;
			items[n++].path = zk_entry_path(e);
			e->answers_due = 2;
		}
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
static bool send_batch(struct zk_walk *w, struct filling *f)
{
	bool acls = w->p.acls || w->p.probe != STORE_ACLS_NONE;
	size_t most = f->n * (acls ? 2 : 1) + f->lists;
	struct zk_read_item *items;
	struct zk_walk_batch *b;

	if (f->n == 0) {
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
	b->bytes = f->bytes;
	w->bytes_due += b->bytes;
	b->entries = (struct path_entry **)(void *)(b + 1);
	fill_items(w, b, items, f);
	b->read.items = items;
	b->read.item = item_cb;
	b->read.done = done_cb;
	list_init(&b->link);
	list_push_back(&w->batches, &b->link);
	w->n_batches++;
	w->in_flight += b->read.n - b->probes;
	w->p.reader->start(w->p.reader, &b->read);
	kv_free(items);
	f->n = f->bytes = f->lists = f->blind = 0;
	return true;
}

/* Is the entry waiting to be requested? A TO_LIST is only when its NODE was
 * read and has children. */
static bool is_due(const struct path_entry *e)
{
	if (e->requested || e->known) {
		return false;
	}
	return e->kind == NODE || (e->kind == TO_LIST && e->partner == NULL);
}

/* May another entry be requested at all? */
static bool may_ask(const struct zk_walk *w, const struct filling *f)
{
	/* The first answers show how large values are. */
	size_t most =
	    w->p.reader->node_size == 0 ? FIRST_ITEMS : max_in_flight(w);
	const struct path_entry *first;
	size_t bytes_due;

	if (w->in_flight + f->n >= most ||
	    (w->p.reader->fast && w->p.names_only &&
	     w->n_batches >= FAST_BATCHES)) {
		return false;
	}
	bytes_due =
	    is_sparing(w)
		? w->bytes_due
		: KV_MAX(w->bytes_due, w->in_flight * w->p.reader->node_size);
	if (w->bytes + bytes_due + f->bytes < AHEAD_BYTES) {
		return true;
	}
	/* The front must be read, however much data waits behind it. */
	first = zk_walk_first(w);
	return w->in_flight == 0 && f->bytes < BATCH_BYTES &&
	       (first == NULL || !first->known);
}

/* Must this entry wait, while others behind it may be requested? */
static bool must_wait(const struct zk_walk *w, const struct path_entry *e)
{
	if (!w->p.reader->fast || w->p.names_only || e->unreadable) {
		return false;
	}
	return e->kind == NODE
		   ? zk_ahead_room(&w->ahead, e->folder) == 0
		   : w->lists > 0 &&
			 w->lists + expected_bytes(w, e) > LISTS_BYTES;
}

static void add_list(struct zk_walk *w, struct path_entry *list, size_t bytes)
{
	list->bytes = bytes;
	w->lists += bytes;
}

/* When the NODE is likely to have children, requests their list in the same
 * batch, instead of a round trip later. */
static void maybe_guess(struct zk_walk *w, struct filling *f,
			struct path_entry *e)
{
	struct path_entry *list = e->partner;
	size_t bytes;

	if (w->p.careful || e->unreadable || list == NULL || list->guessed ||
	    w->guesses == GUESSES ||
	    !zk_ahead_guess(e->folder, &list->children)) {
		return;
	}
	bytes = expected_bytes(w, list);
	if (w->lists + bytes > LISTS_BYTES || f->bytes + bytes > BATCH_BYTES) {
		return;
	}
	list->guessed = true;
	w->guesses++;
	f->lists++;
	f->bytes += bytes;
	add_list(w, list, bytes);
}

/* Adds an entry to the batch. Sends the batch before when it is full. */
static bool add_entry(struct zk_walk *w, struct filling *f,
		      struct path_entry *e)
{
	size_t bytes = expected_bytes(w, e);
	bool blind =
	    e->kind == NODE && e->folder != NULL && e->folder->answered == 0;
	bool full =
	    f->n == f->cap || (f->n > 0 && f->bytes + bytes > BATCH_BYTES);

	if (full || (blind && f->blind >= zk_ahead_blind_together(&w->ahead))) {
		if (!send_batch(w, f)) {
			return false;
		}
	}
	f->entries[f->n++] = e;
	f->blind += blind ? 1 : 0;
	f->bytes += bytes;
	if (e->kind == TO_LIST) {
		add_list(w, e, bytes);
	} else {
		maybe_guess(w, f, e);
	}
	if (e->kind == NODE && !e->unreadable) {
		zk_ahead_asked(&w->ahead, e->folder);
	}
	return true;
}

/* How many names of a LISTED may get entries now. 0 while the first znodes of
 * the folder are under way; later folders are requested in the meantime. */
static size_t due_names(const struct zk_walk *w,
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

/* Goes through the list: makes entries from listings, and requests what is due.
 * False: no memory, and the walk has failed. */
static bool request_due(struct zk_walk *w, struct filling *f)
{
	struct list *l = skip_finished(w), *before;
	size_t nodes = w->n_finished, passed = 0, most = window(w), due;

	w->again = false;
	w->popped = 0;
	while (l != &w->entries && nodes < most && passed < NAMES_AHEAD) {
		struct path_entry *e =
		    kv_container_of(l, struct path_entry, link);

		if (e->kind == LISTED && e->pos < e->n_names) {
			before = l->prev;
			due = due_names(w, e);
			if (due == 0) {
				w->again = true;
				passed += e->n_names - e->pos;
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
			if (!may_ask(w, f)) {
				w->again = true;
				return true;
			}
			if (must_wait(w, e)) {
				w->again = true;
			} else if (!add_entry(w, f, e)) {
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
	struct path_entry *entries[NAMES_ITEMS];
	struct filling f = {.entries = entries, .cap = batch_cap(w)};
	bool few_are_new =
	    w->in_flight > 0 && !w->again && w->popped < WINDOW / 4;

	/* Going through the list is not worth it for a few entries. */
	if (w->err.status != KV_OK || w->in_flight > max_in_flight(w) * 3 / 4 ||
	    few_are_new) {
		return;
	}
	if (!request_due(w, &f) || !send_batch(w, &f)) {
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
