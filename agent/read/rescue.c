/* rescue.c: see rescue.h. One batch is filled while the other one is saved. */
#include "agent/read/rescue.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>

#include "store/base/hash.h"

#define BATCH_KEYS 512
#define BATCH_BYTES ((size_t)512 * 1024)
#define SUFFIX_BYTES 17 /* "~" and a hash */

struct pairs {
	struct arena arena;
	struct slice keys[BATCH_KEYS], values[BATCH_KEYS];
	size_t n, bytes;
};

struct rescue {
	struct store *file;
	struct pairs batches[2], *filling, *saving;
	struct store_scan scan;
	struct store_write write;
	struct store_op ops[BATCH_KEYS];
	bool busy; /* `scan` or `write` is under way */
	bool finishing;
	struct rescue_result result;
	void (*moved)(void *ctx); /* NULL: it is being closed */
	void *ctx;
};

static void step(struct rescue *r);

static void clear(struct pairs *b)
{
	arena_reset(&b->arena);
	b->n = b->bytes = 0;
}

/* Ends a request. False: there is nothing more to do. */
static bool go_on(struct rescue *r, const struct kv_err *err)
{
	r->busy = false;
	r->result.err = *err;
	if (r->moved == NULL) {
		rescue_close(r);
		return false;
	}
	if (err->status != KV_OK) {
		r->moved(r->ctx);
	}
	return err->status == KV_OK;
}

static void written_cb(struct store_write *w)
{
	struct rescue *r = w->data;

	if (go_on(r, &w->err)) {
		step(r);
		r->moved(r->ctx);
	}
}

/* rescue_add has left room for the suffix after the key. */
static struct slice with_suffix(struct slice key, struct slice value)
{
	uint64_t hash;

	memcpy(&hash, kv_hash(value).b, sizeof hash);
	(void)snprintf((char *)key.p + key.n, SUFFIX_BYTES + 1, "~%016" PRIx64,
		       hash);
	return slice_of(key.p, key.n + SUFFIX_BYTES);
}

static void read_cb(struct store_scan *scan)
{
	struct rescue *r = scan->data;
	struct store_page *page = scan->page;
	const struct pairs *b = r->saving;
	size_t n = 0, at = 0;

	for (size_t i = 0; page != NULL && i < b->n; i++) {
		bool there =
		    at < page->n && slice_eq(page->pairs[at].key, b->keys[i]);

		if (!there || !slice_eq(page->pairs[at].value, b->values[i])) {
			r->ops[n++] = (struct store_op){
			    .kind = STORE_OP_PUT,
			    .guard =
				there ? STORE_GUARD_NONE : STORE_GUARD_ABSENT,
			    .key = there ? with_suffix(b->keys[i], b->values[i])
					 : b->keys[i],
			    .value = b->values[i]};
		}
		at += there ? 1 : 0;
	}
	store_page_free(page);
	if (!go_on(r, &scan->err)) {
		return;
	}
	r->write = (struct store_write){
	    .ops = r->ops, .n_ops = n, .cb = written_cb, .data = r};
	r->busy = n > 0 && store_write(r->file, &r->write) == KV_OK;
	if (!r->busy) {
		written_cb(&r->write);
	}
}

static void counted_cb(struct store_scan *scan)
{
	struct rescue *r = scan->data;

	r->result.finished = scan->page != NULL;
	r->result.keys =
	    scan->page == NULL ? 0 : scan->page->n + scan->page->left;
	store_page_free(scan->page);
	if (go_on(r, &scan->err)) {
		r->moved(r->ctx);
	}
}

static void step(struct rescue *r)
{
	struct pairs *b = r->filling;

	if (r->busy || r->result.err.status != KV_OK || r->result.finished ||
	    !(r->finishing || rescue_is_full(r))) {
		return;
	}
	r->filling = r->saving;
	r->saving = b;
	clear(r->filling);
	r->scan = b->n > 0 ? (struct store_scan){.keys = b->keys,
						 .n_keys = b->n,
						 .cb = read_cb}
			   : (struct store_scan){.names_only = true,
						 .limit = 1,
						 .count = true,
						 .cb = counted_cb};
	r->scan.data = r;
	r->busy = store_scan(r->file, &r->scan) == KV_OK;
	if (!r->busy) {
		(void)go_on(r, &r->scan.err);
	}
}

static char *path_with(const char *state, const char *route, uint64_t seconds)
{
	return kv_asprintf("%s-saved-%s-%" PRIu64 ".sqlite", state, route,
			   seconds);
}

/* SQLite keeps files with longer names beside a database. */
static bool is_too_long(const char *path)
{
	const char *slash = strrchr(path, '/');
	const char *name = slash == NULL ? path : slash + 1;

	return strlen(name) + strlen("-journal") > NAME_MAX;
}

char *rescue_path(const char *state, const char *route, uint64_t seconds)
{
	char *path = path_with(state, route, seconds);

	if (strchr(route, '/') != NULL || is_too_long(path)) {
		struct kv_hash hash = kv_hash(slice_str(route));
		char hex[KV_HASH_HEX_MAX];

		kv_free(path);
		path = path_with(state, kv_hash_hex(&hash, hex), seconds);
	}
	return path;
}

int rescue_open(const struct store_registry *registry, struct sched *sched,
		const char *uri, void (*moved)(void *ctx), void *ctx,
		struct rescue **out, struct kv_err *err)
{
	struct rescue *r = kv_calloc(1, sizeof *r);
	int status =
	    store_open(registry, sched, uri, STORE_CREATE | STORE_PREFIX_VALUE,
		       &r->file, err);

	*out = NULL;
	if (status != KV_OK) {
		kv_free(r);
		return status;
	}
	r->filling = &r->batches[0];
	r->saving = &r->batches[1];
	r->moved = moved;
	r->ctx = ctx;
	*out = r;
	return KV_OK;
}

void rescue_close(struct rescue *r)
{
	if (r == NULL) {
		return;
	}
	r->moved = NULL;
	if (!r->busy) {
		store_close(r->file, NULL, NULL);
		arena_free(&r->filling->arena);
		arena_free(&r->saving->arena);
		kv_free(r);
	}
}

void rescue_add(struct rescue *r, struct slice key, struct slice value)
{
	struct pairs *b = r->filling;
	uint8_t *copy;

	if (b->n > 0 && slice_cmp(key, b->keys[b->n - 1]) <= 0) {
		clear(b); /* these keys come again */
	}
	PRE(b->n < BATCH_KEYS);
	copy = arena_alloc(&b->arena, value.n + key.n + SUFFIX_BYTES + 1);
	if (value.n > 0) {
		memcpy(copy, value.p, value.n);
	}
	memcpy(copy + value.n, key.p, key.n);
	b->values[b->n] = slice_of(copy, value.n);
	b->keys[b->n++] = slice_of(copy + value.n, key.n);
	b->bytes += key.n + value.n;
	step(r);
}

bool rescue_is_full(const struct rescue *r)
{
	return r != NULL && (r->filling->n == BATCH_KEYS ||
			     r->filling->bytes >= BATCH_BYTES);
}

void rescue_finish(struct rescue *r)
{
	r->finishing = true;
	step(r);
}

const struct rescue_result *rescue_result(const struct rescue *r)
{
	return &r->result;
}
