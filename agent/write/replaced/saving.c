/* saving.c: puts values into an SQLite store before they are destroyed
 * elsewhere. */
#include "agent/write/replaced/saving.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "agent/context/escape.h"
#include "store/base/hash.h"
#include "store/base/log.h"

#define SUFFIX_BYTES 17 /* "~" and a hash */

int saving_open(const struct store_registry *registry, struct sched *sched,
		const char *path, struct store **file, struct kv_err *err)
{
	char *escaped = escape_bytes(slice_str(path));
	char *uri = kv_asprintf("sqlite:%s", escaped);
	int status = store_open(registry, sched, uri, STORE_CREATE, file, err);

	kv_free(escaped);
	kv_free(uri);
	return status;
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
		bytes += s->ops[n].key.n + s->ops[n].value.n;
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
static struct slice aside_key(struct saving *s, const struct saved_pair *pair)
{
	size_t head = strlen(s->aside);
	size_t n = head + pair->key.n;
	char *name = arena_alloc(&s->arena, n + SUFFIX_BYTES + 1);
	uint64_t hash;

	memcpy(&hash, kv_hash(pair->value).b, sizeof hash);
	memcpy(name, s->aside, head);
	memcpy(name + head, pair->key.p, pair->key.n);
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

static void put_aside(struct saving *s, const struct saved_pair *pair)
{
	s->ops[s->n_ops++] =
	    (struct store_op){.kind = STORE_OP_PUT,
			      .guard = STORE_GUARD_NONE,
			      .key = aside_key(s, pair),
			      .value = slice_dup(&s->arena, pair->value)};
}

/* Plans the writes for the `n` values of one key. `has` is the key in the file,
 * or NULL. Its value is put aside before it is overwritten. */
static void plan_key(struct saving *s, const struct saved_pair *pairs, size_t n,
		     const struct store_pair *has)
{
	struct store_op put = {.kind = STORE_OP_PUT,
			       .guard = STORE_GUARD_ABSENT,
			       .key = pairs[0].key,
			       .value =
				   has != NULL ? has->value : pairs[0].value};

	if (s->newest_wins) {
		put.value = pairs[n - 1].value;
	}
	for (size_t i = 0; i < n; i++) {
		struct slice value = pairs[i].value;

		if (has_value(pairs, i, value) ||
		    (has != NULL && slice_eq(has->value, value))) {
			continue;
		}
		s->written++;
		if (!slice_eq(value, put.value)) {
			put_aside(s, &pairs[i]);
		}
	}
	if (has != NULL) {
		if (slice_eq(has->value, put.value)) {
			return;
		}
		put_aside(s, &(struct saved_pair){.key = put.key,
						  .value = has->value});
		put.guard = STORE_GUARD_VERSION;
		put.expect = has->version;
	}
	s->ops[s->n_ops++] = put;
}

/* Fills s->ops. `page` has what the file has of the keys. */
static void plan_writes(struct saving *s, const struct store_page *page)
{
	size_t first = 0, at = 0;

	s->ops = arena_alloc(&s->arena, 2 * s->n * sizeof *s->ops);
	for (size_t end = 1; end <= s->n; end++) {
		const struct store_pair *has = NULL;

		if (end < s->n && repeats_key(s, end)) {
			continue;
		}
		if (at < page->n &&
		    slice_eq(page->pairs[at].key, s->pairs[first].key)) {
			has = &page->pairs[at++];
		}
		if (has != NULL && s->skips_repeats) {
			s->skipped += end - first;
		} else {
			plan_key(s, &s->pairs[first], end - first, has);
		}
		first = end;
	}
}

static void read_cb(struct store_scan *scan)
{
	struct saving *s = scan->data;

	if (scan->page == NULL) {
		finish(s, &scan->err);
		return;
	}
	plan_writes(s, scan->page);
	store_page_free(scan->page);
	write_next(s);
}

static int by_key(const void *x, const void *y)
{
	const struct saved_pair *a = x, *b = y;
	int order = slice_cmp(a->key, b->key);

	return order != 0 ? order
			  : (a->order > b->order) - (a->order < b->order);
}

static void rename_prefix_key(struct saving *s)
{
	for (size_t i = 0; i < s->n; i++) {
		if (slice_eq(s->pairs[i].key, slice_str(STORE_PREFIX_KEY))) {
			s->pairs[i].key = slice_str(SAVING_PREFIX_KEY);
			LOG_WARN(
			    "the value of the prefix itself is saved under "
			    "another key, which `sync` leaves out",
			    LOG_S("key", SAVING_PREFIX_KEY));
		}
	}
}

void saving_start(struct saving *s)
{
	struct slice *keys = arena_alloc(&s->arena, s->n * sizeof *keys);
	size_t n = 0;

	PRE(IN(1, s->n, SAVING_KEYS));
	rename_prefix_key(s);
	for (size_t i = 0; i < s->n; i++) {
		s->pairs[i].order = i;
	}
	qsort(s->pairs, s->n, sizeof *s->pairs, by_key);
	for (size_t i = 0; i < s->n; i++) {
		if (!repeats_key(s, i)) {
			keys[n++] = s->pairs[i].key;
		}
	}
	s->scan = (struct store_scan){
	    .keys = keys, .n_keys = n, .cb = read_cb, .data = s};
	if (store_scan(s->file, &s->scan) != KV_OK) {
		read_cb(&s->scan);
	}
}
