/* ends_look.c: asks both ends of a route whether they are one tree. */
#include "agent/write/ends/ends_look.h"

#include <inttypes.h>
#include <stdio.h>

#include "agent/context/counts.h"
#include "agent/context/named.h"
#include "store/internal/paging.h"

/* The caller's keys below both prefixes, ends.key, and that of a search. */
#define KEYS_MAX 6

struct ends_look_run {
	struct ends_look *look;
	struct marks *marks;
	uint64_t serial; /* see struct ends */
	bool canceled;
	struct sched_task begin;
	struct arena arena;
	struct store_scan search;

	/* Two stores with the same prefix, by mark_side, and keys of them. */
	struct store *stores[2];
	struct slice keys[KEYS_MAX];
	size_t n_keys;
	bool compares_indexes; /* see read_own_trees() */
	struct named reads[ONE_TREE_READINGS];
	size_t n_reads;

	char probe[MARK_KEY_MAX]; /* its key; "": none was sent */
	struct store_op op;
	struct store_write write;
};

static void read_next(struct ends_look_run *r);

bool ends_look_is_due(const struct marks *m, bool may_probe)
{
	if (ends_verdict(m) == TREES_ALIKE) {
		return may_probe && !m->ends.has_probed;
	}
	return ends_verdict(m) == TREES_ONE;
}

static void free_reads(struct ends_look_run *r)
{
	while (r->n_reads > 0) {
		named_free(&r->reads[--r->n_reads]);
	}
}

static void finish(struct ends_look_run *r)
{
	struct ends_look *l = r->look;

	free_reads(r);
	arena_free(&r->arena);
	kv_free(r);
	l->run = NULL;
	l->cb(l);
}

static void note_error(struct ends_look_run *r, const struct kv_err *err,
		       enum mark_side side)
{
	bool is_refusal = err->status == KV_DENIED ||
			  err->status == KV_NO_SPACE ||
			  kv_status_class(err->status) == KV_CLASS_KEY;

	if (!is_refusal) {
		r->look->err = *err;
		blame_store(&r->look->err,
			    side == MARK_SOURCE ? COUNT_SOURCE : COUNT_TARGET);
	}
}

/* Is an answer still wanted, and about the present connections? */
static bool is_of_use(const struct ends_look_run *r)
{
	const struct ends *e = &r->marks->ends;

	return !r->canceled && r->look->err.status == KV_OK &&
	       r->serial == e->serial && e->verdict != TREES_TWO;
}

/* ---- the probe ---- */

/* These writes are never canceled, which would leave the probe behind. */
static void write_probe(struct ends_look_run *r, enum store_op_kind kind,
			store_write_cb cb)
{
	r->op = (struct store_op){.kind = kind, .key = slice_str(r->probe)};
	if (kind == STORE_OP_PUT) {
		r->op.value = r->op.key;
	}
	r->write = (struct store_write){
	    .ops = &r->op, .n_ops = 1, .cb = cb, .data = r};
	if (store_write(r->marks->store[MARK_TARGET], &r->write) != KV_OK) {
		cb(&r->write);
	}
}

static void deleted_cb(struct store_write *w)
{
	finish(w->data);
}

static void end_probe(struct ends_look_run *r)
{
	if (is_of_use(r)) {
		r->marks->ends.has_probed = true;
	}
	write_probe(r, STORE_OP_DELETE, deleted_cb);
}

static void put_cb(struct store_write *w)
{
	struct ends_look_run *r = w->data;

	if (w->err.status != KV_OK) {
		note_error(r, &w->err, MARK_TARGET);
		end_probe(r);
		return;
	}
	free_reads(r);
	memcpy(r->stores, r->marks->store, sizeof r->stores);
	r->compares_indexes = false;
	r->keys[0] = slice_str(r->probe);
	r->n_keys = 1;
	read_next(r);
}

static void end_reads(struct ends_look_run *r)
{
	const struct marks *m = r->marks;

	if (r->probe[0] != '\0') {
		end_probe(r);
	} else if (is_of_use(r) && r->look->may_probe && !m->ends.has_probed) {
		(void)snprintf(r->probe, sizeof r->probe,
			       "%s/probe-%016" PRIx64, mark_meta_leaf(m->meta),
			       (uint64_t)sched_random(m->sched));
		write_probe(r, STORE_OP_PUT, put_cb);
	} else {
		finish(r);
	}
}

/* ---- reading ---- */

static enum one_tree judge_key(const struct ends_look_run *r, struct slice key)
{
	struct one_tree_reading readings[ONE_TREE_READINGS] = {0};

	for (size_t i = 0; i < r->n_reads; i++) {
		readings[i].index = r->reads[i].page->origin.index;
		if (!r->compares_indexes) {
			readings[i].pair = named_find(&r->reads[i], key);
		}
	}
	return one_tree_judge(readings, r->n_reads, r->marks->ends.new_after);
}

static bool ends_differ(const struct ends_look_run *r)
{
	if (r->marks->ends.has_two_identities && r->n_reads >= 2 &&
	    one_tree_identities_differ(r->reads[0].page->origin.identity,
				       r->reads[1].page->origin.identity)) {
		return true;
	}
	for (size_t i = 0; i < r->n_keys; i++) {
		if (judge_key(r, r->keys[i]) == TREES_TWO) {
			return true;
		}
	}
	return false;
}

/* All readings are here, and show no difference. */
static void find_shared_write(struct ends_look_run *r)
{
	struct ends *e = &r->marks->ends;

	if (r->look->needs_difference) {
		e->verdict = TREES_ONE;
	}
	/* A trial delete leaves no key, but it has moved the source's index. */
	if (e->has_tried && r->reads[0].page->origin.index > e->tried_index) {
		e->verdict = TREES_ONE;
	}
	for (size_t i = 0; i < r->n_keys; i++) {
		if (judge_key(r, r->keys[i]) == TREES_ONE) {
			e->verdict = TREES_ONE;
			ends_keep_key(e,
				      ends_stored_key(r->stores[0], r->keys[i],
						      &r->arena));
		}
	}
}

static enum mark_side side_of_read(size_t i)
{
	return i % 2 == 0 ? MARK_SOURCE : MARK_TARGET;
}

/* A name may have moved between two readings. */
static bool has_reconnected(const struct ends_look_run *r)
{
	size_t last = r->n_reads - 1;

	return last >= 2 && r->reads[last].page->origin.epoch !=
				r->reads[last - 2].page->origin.epoch;
}

static bool may_read_own_trees(const struct ends_look_run *r)
{
	return !r->compares_indexes && r->probe[0] == '\0' &&
	       r->look->trees[0] != NULL;
}

/* With narrow rights, each end shows only the route's own tree. Their keys
 * cannot be compared, but the read of any key brings the store's index. */
static void read_own_trees(struct ends_look_run *r)
{
	free_reads(r);
	memcpy(r->stores, r->look->trees, sizeof r->stores);
	r->compares_indexes = true;
	r->keys[0] = slice_str("/probe");
	r->n_keys = 1;
	read_next(r);
}

static void read_cb(struct named *read)
{
	struct ends_look_run *r = read->data;

	if (read->err.status == KV_DENIED && may_read_own_trees(r)) {
		read_own_trees(r);
		return;
	}

	if (read->page != NULL && has_reconnected(r)) {
		(void)kv_fail(&read->err, KV_NOT_REACHABLE,
			      "the connection was replaced");
	}
	if (read->page == NULL || read->err.status != KV_OK) {
		note_error(r, &read->err, side_of_read(r->n_reads - 1));
		end_reads(r);
		return;
	}
	r->look->index = read->page->origin.index;
	if (is_of_use(r) && ends_differ(r)) {
		r->marks->ends.verdict = TREES_TWO;
	}
	if (is_of_use(r) && r->n_reads == ONE_TREE_READINGS) {
		find_shared_write(r);
	}
	read_next(r);
}

static void read_next(struct ends_look_run *r)
{
	struct named *read;

	if (!is_of_use(r) || r->n_reads == ONE_TREE_READINGS) {
		end_reads(r);
		return;
	}
	read = &r->reads[r->n_reads];
	*read = (struct named){.store = r->stores[side_of_read(r->n_reads)],
			       .cb = read_cb,
			       .data = r};
	r->n_reads++;
	for (size_t i = 0; i < r->n_keys; i++) {
		named_add(read, r->keys[i]);
	}
	named_start(read);
}

/* ---- the start ---- */

/* A stored key as that store calls it; empty if it is outside its tree. */
static struct slice key_in(struct ends_look_run *r, const struct store *st,
			   struct slice stored)
{
	struct slice prefix = ends_stored_key(st, slice_str("/"), &r->arena);
	size_t n;
	char *key;

	if (!slice_starts(stored, prefix)) {
		return slice_str("");
	}
	n = stored.n - prefix.n;
	key = arena_alloc(&r->arena, n + 1);
	key[0] = '/';
	memcpy(key + 1, stored.p + prefix.n, n);
	return slice_of(key, n + 1);
}

static void add_key(struct ends_look_run *r, struct slice stored)
{
	struct slice key = key_in(r, r->stores[0], stored);

	for (size_t i = 0; i < r->n_keys; i++) {
		if (slice_eq(r->keys[i], key)) {
			return;
		}
	}
	if (key.n > 1) {
		PRE(r->n_keys < KEYS_MAX);
		r->keys[r->n_keys++] = key;
	}
}

/* The marks' stores are preferred, as the options of the route's own may hide a
 * key at one end only. But a meta_prefix or a raw_prefix can put the tree out
 * of their reach. */
static void choose_stores(struct ends_look_run *r)
{
	const struct marks *m = r->marks;
	struct slice tree =
	    ends_stored_key(m->tree[MARK_TARGET], slice_str("/"), &r->arena);
	bool is_in_reach = key_in(r, m->store[MARK_TARGET], tree).n > 0;

	if (is_in_reach || m->ends.is_nested || r->look->trees[0] == NULL) {
		memcpy(r->stores, m->store, sizeof r->stores);
	} else {
		memcpy(r->stores, r->look->trees, sizeof r->stores);
	}
}

static void choose_keys(struct ends_look_run *r)
{
	const struct marks *m = r->marks;
	const struct ends_look *l = r->look;

	add_key(r, slice_of(m->ends.key, m->ends.key_n));
	for (size_t i = 0; i < KV_COUNT(l->keys); i++) {
		for (int side = MARK_SOURCE; side <= MARK_TARGET; side++) {
			add_key(r, ends_stored_key(m->tree[side], l->keys[i],
						   &r->arena));
		}
	}
	/* Any key brings the index, and this one is likely to be readable. */
	if (r->n_keys == 0) {
		char *key = kv_asprintf("%s/probe", mark_meta_leaf(m->meta));

		r->keys[r->n_keys++] = slice_dup(&r->arena, slice_str(key));
		kv_free(key);
	}
}

static bool add_new_write(struct ends_look_run *r,
			  const struct store_page *page)
{
	const struct marks *m = r->marks;

	for (size_t i = 0; i < page->n; i++) {
		if (page->pairs[i].index > m->ends.new_after) {
			add_key(r,
				ends_stored_key(m->tree[MARK_SOURCE],
						page->pairs[i].key, &r->arena));
			return true;
		}
	}
	return false;
}

static void search_after(struct ends_look_run *r, struct slice key);

/* The reads report a source that fails. */
static void search_cb(struct store_scan *scan)
{
	struct ends_look_run *r = scan->data;
	struct store_page *page = scan->page;

	if (page != NULL && !add_new_write(r, page) && paging_has_next(page)) {
		search_after(r, slice_dup(&r->arena, paging_after(page)));
	} else {
		read_next(r);
	}
	store_page_free(page);
}

static void search_after(struct ends_look_run *r, struct slice key)
{
	r->search = (struct store_scan){
	    .after = key, .spare_values = true, .cb = search_cb, .data = r};
	if (!is_of_use(r) ||
	    store_scan(r->look->trees[MARK_SOURCE], &r->search) != KV_OK) {
		read_next(r);
	}
}

static void begin(struct sched_task *task)
{
	struct ends_look_run *r =
	    kv_container_of(task, struct ends_look_run, begin);

	if (r->look->searches) {
		search_after(r, slice_of(NULL, 0));
	} else {
		read_next(r);
	}
}

void ends_look_start(struct ends_look *l)
{
	struct ends_look_run *r = kv_calloc(1, sizeof *r);

	PRE(l->run == NULL);
	l->run = r;
	r->look = l;
	r->marks = l->marks;
	r->serial = l->marks->ends.serial;
	choose_stores(r);
	choose_keys(r);
	r->begin.run = begin;
	sched_post(l->marks->sched, &r->begin);
}

void ends_look_cancel(struct ends_look *l)
{
	if (l->run == NULL) {
		return;
	}
	l->run->canceled = true;
	store_cancel(&l->run->search.req);
	for (size_t i = 0; i < l->run->n_reads; i++) {
		named_cancel(&l->run->reads[i]);
	}
}
