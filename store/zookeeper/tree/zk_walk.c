/* zk_walk.c: the list of entries of a walk. zk_walk.h says what a walk does.
 *
 *   NODE     idle --requested--> known --> returned at the front, freed
 *   TO_LIST  waits for its NODE --has children--> requested --> LISTED
 *                              `--none, or gone--> freed
 *   LISTED   the names of a directory. NODE and TO_LIST entries are made from
 *            them, in front of the LISTED, as they are needed.
 *
 * When only names are read, a NODE is known as soon as it is made, and every
 * TO_LIST is requested, because nothing else tells whether there are children.
 *
 * The subtree of "a" comes behind all names that begin with "a" and continue
 * with a byte before '/', such as "a-x". The TO_LIST of "a" therefore waits in
 * the LISTED until entries for these names were made.
 */
#include "store/zookeeper/tree/zk_walk_impl.h"

#include "store/zookeeper/client/zk_attrs.h"

int zk_walk_no_memory(struct zk_walk *w)
{
	return kv_fail(&w->err, KV_NO_MEMORY,
		       "zookeeper: no memory to walk the tree");
}

/* ---- entries ------------------------------------------------------------- */

/* An entry for the path dir + "/" + name, or for dir itself when name.n == 0.
 * NULL: no memory. */
static struct path_entry *entry_new(enum kind kind, struct slice dir,
				    struct slice name)
{
	size_t base = dir.n == 1 && name.n > 0 ? 0 : dir.n;
	size_t n = base + (name.n > 0 ? 1 + name.n : 0);
	struct path_entry *e = kv_calloc(1, sizeof *e + n);

	if (e == NULL) {
		return NULL;
	}
	list_init(&e->link);
	list_init(&e->waiting);
	e->kind = kind;
	e->path_n = n;
	memcpy(e->path, dir.p, base);
	if (name.n > 0) {
		e->path[base] = '/';
		memcpy(e->path + base + 1, name.p, name.n);
	}
	return e;
}

void zk_entry_free(struct zk_walk *w, struct path_entry *e)
{
	struct list *l;

	while ((l = list_first(&e->waiting)) != NULL) {
		zk_entry_free(w, kv_container_of(l, struct path_entry, link));
	}
	if (e->partner != NULL) {
		e->partner->partner = NULL;
	}
	if (w->finished == &e->link) {
		w->finished = e->link.prev;
	}
	list_remove(&e->link);
	w->nodes -= e->kind == NODE;
	w->bytes -= e->kind == NODE ? e->bytes : 0;
	w->listing -= e->kind == LISTED ? e->bytes : 0;
	kv_free((void *)(uintptr_t)e->data.data.p);
	kv_free((void *)(uintptr_t)e->acl.p);
	kv_free(e->names);
	kv_free(e->blob);
	zk_folder_drop(e->folder);
	kv_free(e);
}

static void put_before(struct path_entry *at, struct path_entry *e)
{
	list_remove(&e->link);
	list_push_back(&at->link, &e->link);
}

/* ---- from a listing to entries ------------------------------------------- */

/* Does the path `name` come between the znode `dir` and its subtree? */
static bool is_between(struct slice dir, struct slice name)
{
	return name.n > dir.n && slice_starts(name, dir) && name.p[dir.n] < '/';
}

/* Inserts the waiting TO_LISTs that come before `path`, or all of them when it
 * is NULL. */
static void insert_waiting(struct path_entry *listed, const struct slice *path)
{
	struct list *l;
	struct path_entry *e;

	while ((l = list_first(&listed->waiting)) != NULL) {
		e = kv_container_of(l, struct path_entry, link);
		if (path != NULL && is_between(zk_entry_path(e), *path)) {
			return;
		}
		put_before(listed, e);
	}
}

static struct slice after_of(const struct zk_walk *w)
{
	return slice_of(w->after, w->after_n);
}

/* Can the directory contain znodes that come after the walk's `after`? */
static bool wants_below(const struct zk_walk *w, struct slice path)
{
	struct slice after = after_of(w);
	size_t n = KV_MIN(path.n, after.n);
	int cmp = n == 0 ? 0 : memcmp(path.p, after.p, n);

	if (cmp != 0 || after.n <= path.n) {
		return cmp >= 0;
	}
	return after.p[path.n] <= '/'; /* `after` is in it, or before it */
}

static bool wants_node(const struct zk_walk *w, struct slice path)
{
	return slice_cmp(path, after_of(w)) > 0;
}

/* Makes the entries for the next name of a LISTED, if the walk needs them.
 * False: no memory. */
static bool make_entries(struct zk_walk *w, struct path_entry *listed)
{
	struct slice dir = zk_entry_path(listed), path;
	struct path_entry *list =
	    entry_new(TO_LIST, dir, listed->names[listed->pos]);
	struct path_entry *node;

	if (list == NULL) {
		return false;
	}
	path = zk_entry_path(list);
	if (dir.n == 1 && slice_eq(path, slice_str("/zookeeper"))) {
		zk_entry_free(w, list); /* it belongs to the server */
		return true;
	}
	insert_waiting(listed, &path);
	if (wants_node(w, path)) {
		node = entry_new(NODE, path, slice_of(NULL, 0));
		if (node == NULL) {
			zk_entry_free(w, list);
			return false;
		}
		node->zxid = listed->zxid;
		node->folder = zk_folder_share(listed->folder);
		node->known = w->p.names_only;
		if (!node->known) {
			node->partner = list;
			list->partner = node;
		}
		w->nodes++;
		put_before(listed, node);
	} else if (!wants_below(w, path)) {
		zk_entry_free(w, list);
		return true;
	}
	list_push_front(&listed->waiting, &list->link);
	return true;
}

bool zk_walk_unroll(struct zk_walk *w, struct path_entry *listed, size_t n)
{
	size_t from = w->nodes;

	while (listed->pos < listed->n_names && w->nodes - from < n) {
		if (!make_entries(w, listed)) {
			(void)zk_walk_no_memory(w);
			return false;
		}
		listed->pos++;
	}
	if (listed->pos == listed->n_names) {
		insert_waiting(listed, NULL);
	}
	return true;
}

/* ---- the front ----------------------------------------------------------- */

static void note_low(struct zk_walk *w, int64_t at)
{
	w->low = w->low == 0 ? at : KV_MIN(w->low, at);
}

const struct path_entry *zk_walk_first(const struct zk_walk *w)
{
	const struct list *l;

	for (l = w->entries.next; l != &w->entries; l = l->next) {
		const struct path_entry *e =
		    kv_container_of(l, const struct path_entry, link);

		if (!zk_entry_is_used_up(e)) {
			return e;
		}
	}
	return NULL;
}

/* The first entry, or NULL at the end of the walk. Frees the listings in front
 * of it that are used up. */
static struct path_entry *front(struct zk_walk *w)
{
	struct list *l;
	struct path_entry *e;

	while ((l = list_first(&w->entries)) != NULL) {
		e = kv_container_of(l, struct path_entry, link);
		if (!zk_entry_is_used_up(e)) {
			return e;
		}
		note_low(w, e->zxid);
		zk_entry_free(w, e);
	}
	return NULL;
}

const struct zk_walk_node *zk_walk_front(struct zk_walk *w)
{
	struct path_entry *e = front(w);

	if (e == NULL || e->kind != NODE || !e->known ||
	    w->err.status != KV_OK) {
		return NULL;
	}
	w->front.path = zk_entry_path(e);
	w->front.error = e->error;
	w->front.data = e->data;
	w->front.bare = e->bare;
	w->front.acl = e->acl;
	return &w->front;
}

void zk_walk_pop(struct zk_walk *w)
{
	struct path_entry *e = front(w);

	PRE(e != NULL && e->kind == NODE && e->known);
	note_low(w, e->zxid);
	zk_entry_free(w, e);
	w->popped++;
	if (w->n_finished > 0) {
		w->n_finished--;
	}
}

bool zk_walk_is_done(struct zk_walk *w)
{
	return front(w) == NULL;
}

const struct kv_err *zk_walk_err(const struct zk_walk *w)
{
	return &w->err;
}

int64_t zk_walk_low(struct zk_walk *w)
{
	int64_t low = w->low;

	w->low = 0;
	return low;
}

void zk_walk_give(struct zk_walk *w, void (*moved)(struct zk_walk *w),
		  void *data)
{
	if (moved != NULL) {
		w->p.few = false;
		w->again = true;
	}
	w->p.moved = moved;
	w->p.data = data;
}

void *zk_walk_data(const struct zk_walk *w)
{
	return w->p.data;
}

size_t zk_walk_bytes(const struct zk_walk *w)
{
	return w->listing + w->bytes + w->nodes * 2 * sizeof(struct path_entry);
}

/* ---- beginning and end --------------------------------------------------- */

static bool add_first(struct zk_walk *w, enum kind kind, struct slice path)
{
	struct path_entry *e = entry_new(kind, path, slice_of(NULL, 0));

	if (e == NULL) {
		return false;
	}
	w->nodes += kind == NODE;
	list_push_back(&w->entries, &e->link);
	return true;
}

static bool fill_first(struct zk_walk *w, const struct zk_walk_params *p)
{
	bool ok = true;
	size_t i;

	w->after = kv_memdup(p->after.p, p->after.n);
	w->after_n = p->after.n;
	if (w->after == NULL) {
		return false;
	}
	if (p->n_paths == 0) {
		return add_first(w, TO_LIST, p->dir);
	}
	for (i = 0; i < p->n_paths && ok; i++) {
		ok = add_first(w, NODE, p->paths[i]);
	}
	return ok;
}

struct zk_walk *zk_walk_open(const struct zk_walk_params *p)
{
	struct zk_walk *w = kv_calloc(1, sizeof *w);

	if (w == NULL) {
		return NULL;
	}
	w->p = *p;
	/* A multiRead cannot read ACLs, so each of them is a request. */
	if (!p->reader->fast || p->acls) {
		w->ahead.first = ZK_AHEAD_SINGLE_FIRST;
		w->ahead.limit = ZK_AHEAD_SINGLE_MOST;
	} else {
		w->ahead.first = ZK_AHEAD_FIRST;
		w->ahead.limit = ZK_AHEAD_MOST;
	}
	list_init(&w->entries);
	w->finished = &w->entries;
	list_init(&w->batches);
	w->task.run = zk_walk_turn;
	if (!fill_first(w, p)) {
		zk_walk_free(w);
		return NULL;
	}
	return w;
}

void zk_walk_free(struct zk_walk *w)
{
	struct list *l;

	if (w == NULL) {
		return;
	}
	sched_unpost(&w->task);
	while ((l = list_pop_front(&w->batches)) != NULL) {
		struct zk_walk_batch *b =
		    kv_container_of(l, struct zk_walk_batch, link);

		w->p.reader->cancel(w->p.reader, &b->read);
		kv_free(b);
	}
	while ((l = list_first(&w->entries)) != NULL) {
		zk_entry_free(w, kv_container_of(l, struct path_entry, link));
	}
	kv_free(w->after);
	kv_free(w);
}
