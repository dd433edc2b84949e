/* saving.c: puts values into an SQLite store before they are destroyed
 * elsewhere. */
#include "agent/write/replaced/saving.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "agent/context/text/escape.h"
#include "store/base/hash.h"
#include "store/base/log.h"
#include "store/internal/prefix_key.h"

#define SUFFIX_BYTES 17 /* "~" and a hash */
/* A pair takes about this much more than its value and four times its key. */
#define PAIR_OVERHEAD 64

enum store_kept saving_kept_of(const struct store *from)
{
	if (store_has_counters(from, from)) {
		return STORE_KEPT_ACLS;
	}
	if (strcmp(store_backend(from), "consul") == 0 &&
	    store_carries_attrs(from)) {
		return STORE_KEPT_FLAGS;
	}
	return store_kept(from);
}

int saving_open_as(const struct store_registry *registry, struct sched *sched,
		   enum store_kept kept, const char *path, struct store **file,
		   struct kv_err *err)
{
	char *escaped = escape_bytes(slice_str(path));
	char *uri = kv_asprintf("sqlite:%s", escaped);
	int status =
	    store_open(registry, sched, uri,
		       STORE_CREATE | STORE_LEASES | STORE_MIRRORS_LEASES |
			   store_flags_to_keep(kept),
		       file, err);

	kv_free(escaped);
	kv_free(uri);
	return status;
}

int saving_open(const struct store_registry *registry, const struct store *from,
		const char *path, struct store **file, struct kv_err *err)
{
	return saving_open_as(registry, store_sched(from), saving_kept_of(from),
			      path, file, err);
}

uint64_t saving_bytes(const struct saved_pair *pairs, size_t n)
{
	uint64_t bytes = 0;

	for (size_t i = 0; i < n; i++) {
		bytes += pairs[i].value.n + pairs[i].attrs.n +
			 4 * pairs[i].key.n + PAIR_OVERHEAD;
	}
	return bytes;
}

static void finish(struct saving *s, const struct kv_err *err)
{
	s->err = *err;
	s->written = err->status == KV_OK ? s->written : 0;
	arena_free(&s->arena);
	s->cb(s);
}

static void write_next(struct saving *s);

static void written_cb(struct store_write *w)
{
	if (w->err.status == KV_OK) {
		write_next(w->data);
	} else {
		finish(w->data, &w->err);
	}
}

/* One write is enough, unless many or large values are put aside. */
static void write_next(struct saving *s)
{
	size_t n = 0, bytes = 0;

	if (s->n_ops == 0) {
		finish(s, &(struct kv_err){0});
		return;
	}
	for (; n < s->n_ops && n < SAVING_KEYS && bytes <= SAVING_BYTES; n++) {
		bytes +=
		    s->ops[n].key.n + s->ops[n].value.n + s->ops[n].attrs.n;
	}
	s->write = (struct store_write){
	    .ops = s->ops, .n_ops = n, .cb = written_cb, .data = s};
	s->ops += n;
	s->n_ops -= n;
	if (store_write(s->file, &s->write) != KV_OK) {
		finish(s, &s->write.err);
	}
}

/* The name of a value whose key has another one. */
static struct slice aside_key(struct saving *s, struct slice key, uint64_t hash)
{
	size_t head = strlen(s->aside);
	size_t n = head + key.n;
	char *name = arena_alloc(&s->arena, n + SUFFIX_BYTES + 1);

	memcpy(name, s->aside, head);
	memcpy(name + head, key.p, key.n);
	(void)snprintf(name + n, SUFFIX_BYTES + 1, "~%016" PRIx64, hash);
	return slice_of(name, n + SUFFIX_BYTES);
}

static bool repeats_key(const struct saving *s, size_t i)
{
	return i > 0 && slice_eq(s->pairs[i - 1].key, s->pairs[i].key);
}

/* Does one of the pairs have this value? */
static bool has_value(const struct saved_pair *pairs, size_t n,
		      struct slice value)
{
	for (size_t i = 0; i < n; i++) {
		if (slice_eq(pairs[i].value, value)) {
			return true;
		}
	}
	return false;
}

static struct saved_pair pair_in_file(struct saving *s,
				      const struct store_pair *has)
{
	return (struct saved_pair){.key = slice_dup(&s->arena, has->key),
				   .value = slice_dup(&s->arena, has->value),
				   .attrs = slice_dup(&s->arena, has->attrs),
				   .leased = has->leased,
				   .lease = has->lease};
}

/* A put that replaces `has`, which may be NULL. */
static struct store_op put_of(const struct saved_pair *pair,
			      const struct store_pair *has)
{
	return (struct store_op){
	    .kind = STORE_OP_PUT,
	    .guard = has == NULL ? STORE_GUARD_ABSENT : STORE_GUARD_VERSION,
	    .expect = has == NULL ? (struct store_version){} : has->version,
	    .key = pair->key,
	    .value = pair->value,
	    .attrs = pair->attrs,
	    .leased = pair->leased,
	    .lease = pair->lease};
}

static void put_aside(struct saving *s, struct saved_pair pair)
{
	uint64_t hash;

	memcpy(&hash, kv_hash(pair.value).b, sizeof hash);
	pair.key = aside_key(s, pair.key, hash);
	s->ops[s->n_ops] = put_of(&pair, NULL);
	s->ops[s->n_ops++].guard = STORE_GUARD_NONE;
}

/* Plans the writes for the `n` values of one key. `has` is the key in the file,
 * or NULL. Its value is put aside before it is overwritten. */
static void plan_key(struct saving *s, const struct saved_pair *pairs, size_t n,
		     const struct store_pair *has)
{
	struct store_op put = put_of(&pairs[s->newest_wins ? n - 1 : 0], has);

	if (has != NULL && !s->newest_wins) {
		put.value = has->value;
	}
	for (size_t i = 0; i < n; i++) {
		struct slice value = pairs[i].value;

		if (has_value(pairs, i, value) ||
		    (has != NULL && slice_eq(has->value, value))) {
			continue;
		}
		s->written++;
		if (!slice_eq(value, put.value)) {
			put_aside(s, pairs[i]);
		}
	}
	if (has != NULL) {
		if (!s->newest_wins) {
			return;
		}
		/* An equal value is put again. With its old index, a `sync
		 * --drift keep` that has brought it back once would skip it. */
		if (!slice_eq(has->value, put.value)) {
			put_aside(s, pair_in_file(s, has));
		}
	}
	s->ops[s->n_ops++] = put;
}

/* Fills s->ops. `page` has what the file has of the keys. */
static void plan_writes(struct saving *s, const struct store_page *page)
{
	size_t first = 0, at = 0;

	s->ops = arena_alloc(&s->arena, 2 * s->n * sizeof *s->ops);
	for (size_t end = 1; end <= s->n; end++) {
		const struct saved_pair *pairs = &s->pairs[first];
		const struct store_pair *has = NULL;
		size_t n = end - first;

		if (end < s->n && repeats_key(s, end)) {
			continue;
		}
		if (at < page->n && slice_eq(page->pairs[at].key, pairs->key)) {
			has = &page->pairs[at++];
		}
		plan_key(s, pairs, n, has);
		first = end;
	}
}

static void manifest_cb(struct store_backup *req)
{
	if (req->err.status == KV_OK) {
		write_next(req->data);
	} else {
		finish(req->data, &req->err);
	}
}

static void read_cb(struct store_scan *scan)
{
	struct saving *s = scan->data;
	bool may_be_empty;

	if (scan->page == NULL) {
		finish(s, &scan->err);
		return;
	}
	plan_writes(s, scan->page);
	s->manifest =
	    (struct store_backup){.action = STORE_SAVE_MANIFEST,
				  .manifest = {.route = slice_str(""),
					       .settings = slice_str(""),
					       .kept = store_kept(s->file)},
				  .only_if_first = true,
				  .epoch = scan->page->origin.epoch,
				  .cb = manifest_cb,
				  .data = s};
	may_be_empty =
	    scan->page->n == 0 && store_kept(s->file) != STORE_KEPT_NONE;
	store_page_free(scan->page);
	if (!may_be_empty) {
		write_next(s);
	} else if (store_backup(s->file, &s->manifest) != KV_OK) {
		finish(s, &s->manifest.err);
	}
}

static int by_key(const void *x, const void *y)
{
	const struct saved_pair *a = x, *b = y;
	int order = slice_cmp(a->key, b->key);

	return order != 0 ? order
			  : (a->order > b->order) - (a->order < b->order);
}

/* The names of earlier values are made from the stored name. */
static void rename_prefix_key(struct saving *s)
{
	for (size_t i = 0; i < s->n; i++) {
		if (slice_eq(s->pairs[i].key, slice_str(STORE_PREFIX_KEY))) {
			s->pairs[i].key = slice_str(STORE_PREFIX_SLOT);
		}
	}
}

static void read_file(struct saving *s)
{
	struct slice *keys = arena_alloc(&s->arena, s->n * sizeof *keys);
	size_t n = 0;

	for (size_t i = 0; i < s->n; i++) {
		if (!repeats_key(s, i)) {
			keys[n++] = s->pairs[i].key;
		}
	}
	s->scan = (struct store_scan){
	    .keys = keys, .n_keys = n, .cb = read_cb, .data = s};
	if (store_scan(s->file, &s->scan) != KV_OK) {
		finish(s, &s->scan.err);
	}
}

void saving_start(struct saving *s)
{
	PRE(IN(1, s->n, SAVING_KEYS));
	rename_prefix_key(s);
	for (size_t i = 0; i < s->n; i++) {
		s->pairs[i].order = i;
	}
	qsort(s->pairs, s->n, sizeof *s->pairs, by_key);
	read_file(s);
}
