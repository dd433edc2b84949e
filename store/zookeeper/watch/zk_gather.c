/* zk_gather.c: a heap of changes by index, and the array of those that are
 * staged; see zk_gather.h. */
#include "store/zookeeper/watch/zk_gather.h"

/* After this many changes, or bytes, a batch ends where the index changes. */
#define STAGE_CHANGES ((size_t)2048)
#define STAGE_BYTES ((size_t)1024 * 1024)
/* After this many bytes, it ends between two changes of the same index. */
#define BATCH_BYTES ((size_t)4 * 1024 * 1024)

/* ---- the heap ------------------------------------------------------------ */

static bool is_before(const struct zk_change *a, const struct zk_change *b)
{
	return a->index != b->index ? a->index < b->index : a->order < b->order;
}

static void sift_up(struct zk_gather *g, size_t i)
{
	struct zk_change *change = g->heap[i];

	while (i > 0 && is_before(change, g->heap[(i - 1) / 2])) {
		g->heap[i] = g->heap[(i - 1) / 2];
		i = (i - 1) / 2;
	}
	g->heap[i] = change;
}

static struct zk_change *pop(struct zk_gather *g)
{
	struct zk_change *first = g->heap[0], *change = g->heap[--g->n];
	size_t i = 0, child;

	while ((child = 2 * i + 1) < g->n) {
		if (child + 1 < g->n &&
		    is_before(g->heap[child + 1], g->heap[child])) {
			child++;
		}
		if (!is_before(g->heap[child], change)) {
			break;
		}
		g->heap[i] = g->heap[child];
		i = child;
	}
	if (g->n > 0) {
		g->heap[i] = change;
	}
	return first;
}

static size_t weight(const struct zk_change *change)
{
	return sizeof *change + change->key.n + sizeof change;
}

static void drop_value(struct zk_gather *g, struct zk_change *change)
{
	if (change->value != NULL) {
		g->value_bytes -= change->value_n + change->attrs_n;
	}
	kv_free(change->value);
	change->value = NULL;
}

static void change_free(struct zk_gather *g, struct zk_change *change)
{
	drop_value(g, change);
	g->bytes -= weight(change);
	kv_free(change);
}

void zk_gather_free(struct zk_gather *g)
{
	size_t i;

	for (i = 0; i < g->n; i++) {
		change_free(g, g->heap[i]);
	}
	for (i = g->staged_pos; i < g->n_staged; i++) {
		change_free(g, g->staged[i]);
	}
	kv_free(g->heap);
	kv_free(g->staged);
	g->heap = g->staged = NULL;
	g->n = g->cap = g->n_staged = g->staged_pos = g->staged_cap = 0;
}

/* ---- finding ------------------------------------------------------------- */

static struct zk_change *heap_add(struct zk_gather *g, struct slice key,
				  uint64_t index)
{
	void *items = g->heap;
	struct zk_change *change;

	if (!kv_grow(&items, &g->cap, g->n + 1, sizeof *g->heap)) {
		return NULL;
	}
	g->heap = items;
	change = kv_malloc(sizeof *change + key.n);
	if (change == NULL) {
		return NULL;
	}
	memset(change, 0, sizeof *change);
	memcpy(change->bytes, key.p, key.n);
	change->key = slice_of(change->bytes, key.n);
	change->index = index;
	change->order = g->order++;
	g->bytes += weight(change);
	g->heap[g->n++] = change;
	sift_up(g, g->n - 1);
	return change;
}

static bool store_value(struct zk_gather *g, struct zk_change *change,
			struct slice value, struct slice attrs)
{
	change->value = kv_malloc(value.n + attrs.n + 1);
	if (change->value == NULL) {
		return false;
	}
	if (value.n > 0) {
		memcpy(change->value, value.p, value.n);
	}
	if (attrs.n > 0) {
		memcpy(change->value + value.n, attrs.p, attrs.n);
	}
	change->value_n = value.n;
	change->attrs_n = attrs.n;
	g->value_bytes += value.n + attrs.n;
	return true;
}

struct zk_change *zk_gather_put(struct zk_gather *g, struct slice key,
				struct slice value, struct slice attrs,
				uint64_t index, struct store_version version)
{
	struct zk_change *change = heap_add(g, key, index);

	if (change == NULL) {
		return NULL;
	}
	change->kind = ZK_CHANGE_PUT;
	change->version = version;
	change->dropped = g->value_bytes + value.n + attrs.n > ZK_GATHER_VALUES;
	change->value_n = value.n;
	return change->dropped || store_value(g, change, value, attrs) ? change
								       : NULL;
}

bool zk_gather_unreadable(struct zk_gather *g, struct slice key, uint64_t index)
{
	struct zk_change *change = heap_add(g, key, index);

	if (change == NULL) {
		return false;
	}
	change->kind = ZK_CHANGE_UNREADABLE;
	return true;
}

static bool is_inferred(const struct zk_change *change)
{
	return change->kind == ZK_CHANGE_INFERRED ||
	       change->kind == ZK_CHANGE_UNPROVABLE;
}

bool zk_gather_delete(struct zk_gather *g, struct slice key, uint64_t index,
		      enum zk_change_kind kind)
{
	struct zk_change *change = heap_add(g, key, index);

	if (change == NULL) {
		return false;
	}
	change->kind = kind;
	g->inferred += is_inferred(change);
	return true;
}

void zk_gather_confirm_deletes(struct zk_gather *g, bool unwitnessed)
{
	size_t i;

	for (i = 0; i < g->n; i++) {
		if (g->heap[i]->kind == ZK_CHANGE_INFERRED) {
			g->heap[i]->kind = ZK_CHANGE_DELETE;
			g->heap[i]->unwitnessed = unwitnessed;
			g->inferred--;
		}
	}
}

bool zk_gather_is_full(const struct zk_gather *g)
{
	return g->bytes > ZK_GATHER_BYTES;
}

/* ---- handing out --------------------------------------------------------- */

void zk_gather_end_unit(struct zk_gather *g, uint64_t end, uint64_t known)
{
	PRE(g->unit == 0 && end >= g->position);
	g->unit = end;
	g->known = KV_MAX(known, g->inferred);
	g->announced = g->inferred == 0;
}

bool zk_gather_stage(struct zk_gather *g, uint64_t limit)
{
	void *items = g->staged;
	size_t bytes = 0;

	if (g->staged_pos < g->n_staged) {
		return true;
	}
	g->n_staged = g->staged_pos = 0;
	while (g->n > 0 && g->heap[0]->index <= limit) {
		const struct zk_change *next = g->heap[0];

		if ((g->n_staged >= STAGE_CHANGES || bytes >= STAGE_BYTES) &&
		    next->index != g->staged[g->n_staged - 1]->index) {
			break;
		}
		if (bytes >= BATCH_BYTES) {
			break;
		}
		if (!kv_grow(&items, &g->staged_cap, g->n_staged + 1,
			     sizeof *g->staged)) {
			/* Return those that are staged already. */
			return g->n_staged > 0;
		}
		g->staged = items;
		bytes += next->key.n + next->value_n + next->attrs_n;
		g->staged[g->n_staged++] = pop(g);
	}
	return true;
}

size_t zk_gather_staged_bytes(const struct zk_gather *g)
{
	size_t bytes = 0;

	for (size_t i = g->staged_pos; i < g->n_staged; i++) {
		bytes += g->staged[i]->value_n;
	}
	return bytes;
}

void zk_gather_drop(struct zk_gather *g, struct zk_change *change)
{
	drop_value(g, change);
	change->dropped = true;
}

bool zk_gather_fill(struct zk_gather *g, struct zk_change *change,
		    struct slice value, struct slice attrs)
{
	PRE(change->dropped && change->value == NULL);
	change->dropped = false;
	return store_value(g, change, value, attrs);
}

bool zk_gather_set_attrs(struct zk_gather *g, struct zk_change *change,
			 struct slice attrs)
{
	uint8_t *old = change->value;
	size_t had = change->value_n + change->attrs_n;

	PRE(old != NULL);
	if (!store_value(g, change, slice_of(old, change->value_n), attrs)) {
		change->value = old;
		return false;
	}
	g->value_bytes -= had;
	kv_free(old);
	return true;
}

static int add_to_batch(struct store_batch *b, size_t *cap,
			const struct zk_change *change)
{
	struct store_change *c = store_batch_add(
	    b, cap, change->key, slice_of(change->value, change->value_n));

	if (c == NULL ||
	    !store_attrs_set(&b->arena, &c->attrs,
			     slice_of(change->value == NULL
					  ? NULL
					  : change->value + change->value_n,
				      change->attrs_n))) {
		return KV_NO_MEMORY;
	}
	c->action = change->kind == ZK_CHANGE_PUT ||
			    change->kind == ZK_CHANGE_UNREADABLE
			? STORE_SET
			: STORE_DELETE;
	c->unreadable = change->kind == ZK_CHANGE_UNREADABLE;
	c->inferred = is_inferred(change);
	c->unwitnessed = change->unwitnessed;
	c->leased = change->leased;
	c->lease.id = change->leased ? change->owner : 0;
	c->any_lease = change->owner != 0;
	c->index = change->index;
	c->version = change->version;
	c->acl_stamp = change->acl_stamp;
	c->lacks_acl = change->lacks_acl;
	return KV_OK;
}

static bool must_announce(const struct zk_gather *g,
			  const struct zk_change *change)
{
	return is_inferred(change) && !g->announced && !change->skip;
}

/* Adds staged changes to the batch; *n: how many were used up. It stops in
 * front of the first inferred delete, and sets the numbers of inferred deletes
 * and known keys in the batch. The receiver thus knows them before the deletes
 * come. */
static int fill_batch(const struct zk_gather *g, struct store_batch *b,
		      size_t *n)
{
	size_t i, cap = 0;

	for (i = g->staged_pos; i < g->n_staged; i++) {
		const struct zk_change *change = g->staged[i];

		PRE(change->skip || (!change->dropped && !change->wants_acl));
		if (must_announce(g, change)) {
			b->relisted = true;
			b->inferred_deletes = g->inferred;
			b->known_keys = g->known;
			b->has_only_parents = g->has_only_parents;
			break;
		}
		if (!change->skip && add_to_batch(b, &cap, change) != KV_OK) {
			return KV_NO_MEMORY;
		}
	}
	*n = i - g->staged_pos;
	return KV_OK;
}

/* The next change behind the first `taken` staged ones; NULL: there is none up
 * to `limit`. */
static const struct zk_change *next_change(const struct zk_gather *g,
					   size_t taken, uint64_t limit)
{
	if (g->staged_pos + taken < g->n_staged) {
		return g->staged[g->staged_pos + taken];
	}
	return g->n > 0 && g->heap[0]->index <= limit ? g->heap[0] : NULL;
}

/* Marks where the transactions of the batch end, and sets its index: all
 * changes up to it have been returned. `next` is the first change behind the
 * batch. */
static void set_ends(const struct zk_gather *g, struct store_batch *b,
		     const struct zk_change *next, uint64_t limit)
{
	uint64_t last = b->n > 0 ? b->changes[b->n - 1].index : 0;
	bool in_unit = g->unit != 0 && next != NULL && next->index <= g->unit;
	size_t i;

	b->index = g->position;
	b->partial = in_unit || (next != NULL && next->index == last);
	for (i = 0; i < b->n; i++) {
		const struct store_change *c = &b->changes[i];
		bool end = i + 1 < b->n ? c[1].index != c->index : !b->partial;
		bool unit = g->unit != 0 && c->index <= g->unit;

		/* A unit is one transaction, which ends with its last change.
		 */
		b->changes[i].tx_end =
		    unit ? !in_unit && (i + 1 == b->n || c[1].index > g->unit)
			 : end;
	}
	if (in_unit) {
		return;
	}
	if (next == NULL) {
		b->index = KV_MAX(b->index, limit);
	} else if (next->index > 0) {
		b->index = KV_MAX(b->index, next->index - 1);
		b->index = KV_MIN(b->index, limit);
	}
}

static void free_staged(struct zk_gather *g, size_t n)
{
	while (n-- > 0) {
		change_free(g, g->staged[g->staged_pos++]);
	}
	if (g->staged_pos == g->n_staged) {
		g->staged_pos = g->n_staged = 0;
	}
}

int zk_gather_take(struct zk_gather *g, uint64_t limit,
		   struct store_batch **out)
{
	const struct zk_change *next;
	struct store_batch *b;
	size_t n;

	*out = NULL;
	if (g->staged_pos == g->n_staged) {
		g->position = KV_MAX(g->position, limit);
		if (g->unit != 0 && limit >= g->unit) {
			g->unit = 0;
		}
		return KV_OK;
	}
	b = store_batch_new();
	if (b == NULL || fill_batch(g, b, &n) != KV_OK) {
		store_batch_free(b);
		return KV_NO_MEMORY;
	}
	next = next_change(g, n, limit);
	set_ends(g, b, next, limit);
	g->announced = g->announced || b->relisted;
	free_staged(g, n);
	g->position = b->index;
	if (g->unit != 0 && (next == NULL || next->index > g->unit)) {
		g->unit = 0;
		g->inferred = 0;
	}
	*out = b;
	return KV_OK;
}
