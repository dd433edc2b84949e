/* rescue.c: saves keys of the old store to an SQLite store file, before a
 * rejoin overwrites or deletes them. One batch is filled while the other one
 * is saved. */
#include "agent/read/switch/rescue.h"

#include <inttypes.h>
#include <limits.h>

#include "agent/write/replaced/saving.h"
#include "store/base/files/path.h"
#include "store/base/hash.h"

#define BATCH_KEYS 512

struct pairs {
	struct arena arena;
	struct saved_pair pairs[BATCH_KEYS];
	size_t n, bytes;
};

struct rescue {
	struct store *file; /* NULL once the keys are counted */
	struct pairs batches[2], *filling, *saving;
	struct saving save;
	struct store_scan count;
	bool busy; /* one of these two is under way, or the file closes */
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

static void saved_cb(struct saving *s)
{
	struct rescue *r = kv_container_of(s, struct rescue, save);

	if (go_on(r, &s->err)) {
		step(r);
		r->moved(r->ctx);
	}
}

static void closed_cb(void *ctx)
{
	struct rescue *r = ctx;

	r->result.finished = true;
	if (go_on(r, &(struct kv_err){0})) {
		r->moved(r->ctx);
	}
}

/* Only a closed file is complete without its -wal file. */
static void counted_cb(struct store_scan *scan)
{
	struct rescue *r = scan->data;

	r->result.keys =
	    scan->page == NULL ? 0 : scan->page->n + scan->page->left;
	store_page_free(scan->page);
	if (go_on(r, &scan->err)) {
		r->busy = true;
		store_close(r->file, closed_cb, r);
		r->file = NULL;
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
	r->busy = true;
	if (b->n > 0) {
		r->save = (struct saving){.file = r->file,
					  .aside = "",
					  .pairs = b->pairs,
					  .n = b->n,
					  .cb = saved_cb};
		saving_start(&r->save);
		return;
	}
	r->count = (struct store_scan){.names_only = true,
				       .limit = 1,
				       .count = true,
				       .cb = counted_cb,
				       .data = r};
	if (store_scan(r->file, &r->count) != KV_OK) {
		(void)go_on(r, &r->count.err);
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
	return strlen(path_name(path)) + strlen("-journal") > NAME_MAX;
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

int rescue_open(const struct store_registry *registry, const struct store *from,
		const char *path, void (*moved)(void *ctx), void *ctx,
		struct rescue **out, struct kv_err *err)
{
	struct rescue *r = kv_calloc(1, sizeof *r);
	int status = saving_open(registry, from, path, &r->file, err);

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
		if (r->file != NULL) {
			store_close(r->file, NULL, NULL);
		}
		arena_free(&r->filling->arena);
		arena_free(&r->saving->arena);
		kv_free(r);
	}
}

void rescue_add(struct rescue *r, struct slice key,
		const struct store_pair *old)
{
	struct pairs *b = r->filling;

	if (b->n > 0 && slice_cmp(key, b->pairs[b->n - 1].key) <= 0) {
		clear(b); /* these keys come again */
	}
	PRE(b->n < BATCH_KEYS);
	b->pairs[b->n++] =
	    (struct saved_pair){.key = slice_dup(&b->arena, key),
				.value = slice_dup(&b->arena, old->value),
				.attrs = slice_dup(&b->arena, old->attrs),
				.leased = old->leased,
				.lease = old->lease};
	b->bytes += key.n + old->value.n + old->attrs.n;
	step(r);
}

bool rescue_is_full(const struct rescue *r)
{
	return r != NULL && (r->filling->n == BATCH_KEYS ||
			     r->filling->bytes >= SAVING_BYTES);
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
