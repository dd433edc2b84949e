/* scan.c: makes pages from the index. Values are read from the file each time.
 */
#include "store/file/snapshot/contents.h"

#define PAGE_KEYS 5000
#define PAGE_BYTES ((size_t)4 << 20)

struct reading {
	struct contents *c;
	struct store_scan *req;
	struct store_page *page;
	size_t cap;
	size_t bytes; /* that were read for the page */
};

static int add_pair(struct reading *r, const struct index_entry *entry)
{
	struct contents *c = r->c;
	struct kv_err *err = &r->req->err;
	struct store_pair *pair;
	struct record record;

	if (!kv_grow((void **)&c->record, &c->record_cap, entry->size, 1)) {
		return contents_no_memory(err);
	}
	if (database_read(&c->database, entry->offset, c->record, entry->size,
			  &record, err) != KV_OK) {
		return err->status;
	}
	if (r->req->names_only) {
		record.value = slice_str("");
	}
	pair = store_page_add(r->page, &r->cap, index_key(entry), record.value);
	if (pair == NULL) {
		return contents_no_memory(err);
	}
	pair->index = pair->version.a = record.revision;
	pair->other_lease = record.is_leased;
	pair->leased = record.is_leased && store_tells_leases(c->store);
	pair->lease.ttl_s = pair->leased ? KEY_LEASE_UNKNOWN : 0;
	r->bytes += entry->size;
	return KV_OK;
}

static int read_named(struct reading *r)
{
	const struct index *keys = &r->c->keys;
	int rv = KV_OK;

	for (size_t i = 0; rv == KV_OK && i < r->req->n_keys; i++) {
		size_t at = index_find(keys, r->req->keys[i]);

		if (at < keys->n &&
		    slice_eq(index_key(keys->entries[at]), r->req->keys[i])) {
			rv = add_pair(r, keys->entries[at]);
		}
	}
	return rv;
}

/* The position of the first key that is not less than `text` and one more byte.
 * SIZE_MAX: memory is out. */
static size_t find_after(struct contents *c, struct slice text, uint8_t byte)
{
	if (!kv_grow((void **)&c->key, &c->key_cap, text.n + 1, 1)) {
		return SIZE_MAX;
	}
	if (text.n > 0) {
		memcpy(c->key, text.p, text.n);
	}
	c->key[text.n] = byte;
	return index_find(&c->keys, slice_of(c->key, text.n + 1));
}

static int read_directory(struct reading *r)
{
	const struct store_scan *req = r->req;
	size_t limit = req->limit == 0 ? PAGE_KEYS : req->limit;
	size_t max_bytes = req->max_bytes == 0 ? PAGE_BYTES : req->max_bytes;
	size_t first = find_after(r->c, req->dir, '/');
	size_t next = find_after(r->c, req->after, '\0');
	size_t end = find_after(r->c, req->dir, '/' + 1);
	size_t at = KV_MAX(first, next);
	int rv = KV_OK;

	if (at == SIZE_MAX || end == SIZE_MAX) {
		return contents_no_memory(&r->req->err);
	}
	while (rv == KV_OK && at < end && r->page->n < limit &&
	       r->bytes < max_bytes) {
		rv = add_pair(r, r->c->keys.entries[at++]);
	}
	r->page->more = at < end;
	r->page->left = r->page->more ? end - at : 0;
	return rv;
}

static int read_unslashed(struct reading *r)
{
	const struct index *names = &r->c->unslashed;

	r->page->total = names->n;
	if (names->n > 0 &&
	    store_page_add(r->page, &r->cap, index_key(names->entries[0]),
			   slice_str("")) == NULL) {
		return contents_no_memory(&r->req->err);
	}
	return KV_OK;
}

static int read_page(struct reading *r)
{
	r->page = store_page_new();
	if (r->page == NULL) {
		return contents_no_memory(&r->req->err);
	}
	r->page->at = r->c->revision;
	r->page->origin = (struct store_origin){
	    .identity = "snapshot", .index = r->c->revision, .epoch = 1};
	if (r->req->unslashed) {
		return read_unslashed(r);
	}
	if (r->req->keys != NULL) {
		return read_named(r);
	}
	return r->req->origin_only ? KV_OK : read_directory(r);
}

int contents_scan(struct contents *c, struct store_scan *req)
{
	struct reading r = {.c = c, .req = req};
	int rv = contents_load(c, !req->origin_only, &req->err);

	if (rv == KV_OK) {
		rv = read_page(&r);
	}
	rv = contents_finish(c, rv, &req->err);
	if (rv == KV_OK) {
		req->page = r.page;
	} else {
		store_page_free(r.page);
	}
	return rv;
}
