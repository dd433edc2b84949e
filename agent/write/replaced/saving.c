/* saving.c: puts values into an SQLite store before they are destroyed
 * elsewhere. */
#include "agent/write/replaced/saving.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "agent/write/marks/mark_format.h"
#include "store/base/hash.h"
#include "store/base/log.h"

#define SUFFIX_BYTES 17 /* "~" and a hash */

int saving_open(const struct store_registry *registry, struct sched *sched,
		const char *path, struct store **file, struct kv_err *err)
{
	char *escaped = mark_escape(slice_str(path));
	char *uri = kv_asprintf("sqlite:%s", escaped);
	int status = store_open(registry, sched, uri, STORE_CREATE, file, err);

	kv_free(escaped);
	kv_free(uri);
	return status;
}

static void finish(struct saving *s, const struct kv_err *err)
{
	s->err = *err;
	s->written = err->status == KV_OK ? s->write.n_ops : 0;
	arena_free(&s->arena);
	s->cb(s);
}

static void written_cb(struct store_write *w)
{
	finish(w->data, &w->err);
}

/* The name of a value whose key the file has already. */
static struct slice later_key(struct saving *s, const struct saved_pair *pair)
{
	size_t head = strlen(s->later);
	size_t n = head + pair->key.n;
	char *name = arena_alloc(&s->arena, n + SUFFIX_BYTES + 1);
	uint64_t hash;

	memcpy(&hash, kv_hash(pair->value).b, sizeof hash);
	memcpy(name, s->later, head);
	memcpy(name + head, pair->key.p, pair->key.n);
	(void)snprintf(name + n, SUFFIX_BYTES + 1, "~%016" PRIx64, hash);
	return slice_of(name, n + SUFFIX_BYTES);
}

static bool repeats_key(const struct saving *s, size_t i)
{
	return i > 0 && slice_eq(s->pairs[i - 1].key, s->pairs[i].key);
}

/* Fills s->write with the values that are not among those of `page`. */
static void plan_write(struct saving *s, const struct store_page *page)
{
	struct store_op *ops = arena_alloc(&s->arena, s->n * sizeof *ops);
	size_t n = 0, at = 0;

	for (size_t i = 0; i < s->n; i++) {
		const struct saved_pair *pair = &s->pairs[i];
		struct store_op op = {.kind = STORE_OP_PUT,
				      .guard = STORE_GUARD_ABSENT,
				      .key = pair->key,
				      .value = pair->value};
		const struct slice *has = NULL;

		if (repeats_key(s, i)) {
			has = &s->pairs[i - 1].value;
		} else if (at < page->n &&
			   slice_eq(page->pairs[at].key, pair->key)) {
			has = &page->pairs[at++].value;
		}
		if (has != NULL && slice_eq(*has, pair->value)) {
			continue;
		}
		if (has != NULL) {
			op.guard = STORE_GUARD_NONE;
			op.key = later_key(s, pair);
		}
		ops[n++] = op;
	}
	s->write = (struct store_write){
	    .ops = ops, .n_ops = n, .cb = written_cb, .data = s};
}

static void read_cb(struct store_scan *scan)
{
	struct saving *s = scan->data;

	if (scan->page == NULL) {
		finish(s, &scan->err);
		return;
	}
	plan_write(s, scan->page);
	store_page_free(scan->page);
	if (s->write.n_ops == 0 || store_write(s->file, &s->write) != KV_OK) {
		written_cb(&s->write);
	}
}

static int by_key(const void *x, const void *y)
{
	const struct saved_pair *a = x, *b = y;
	int order = slice_cmp(a->key, b->key);

	return order != 0 ? order : slice_cmp(a->value, b->value);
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
