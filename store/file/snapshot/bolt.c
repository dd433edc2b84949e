/* bolt.c: the pages and trees of a bbolt file; see bolt.h. Numbers are in the
 * byte order of the machine that wrote them; only little-endian is read. */
#include "store/file/snapshot/bolt.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#define MAGIC 0xED0CDAEDU
#define VERSION 2
#define PAGE_SIZE_MIN 512U
#define PAGE_SIZE_MAX 65536U

/* A page begins with its header, and its elements follow. */
enum { PAGE_ID = 0, PAGE_FLAGS = 8, PAGE_COUNT = 10, PAGE_OVERFLOW = 12 };
#define HEADER_SIZE 16U
#define ELEMENT_SIZE 16U
enum { PAGE_BRANCH = 1, PAGE_LEAF = 2 };

/* An element's position counts from the element itself. */
enum { BRANCH_POSITION = 0, BRANCH_KEY_SIZE = 4, BRANCH_CHILD = 8 };
enum {
	LEAF_FLAGS = 0,
	LEAF_POSITION = 4,
	LEAF_KEY_SIZE = 8,
	LEAF_VALUE_SIZE = 12
};
#define LEAF_IS_BUCKET 1U
/* A bucket's value: its root and a counter, then an inline leaf. */
#define BUCKET_SIZE 16U

/* What follows the header of a meta page. */
enum {
	META_MAGIC = 0,
	META_VERSION = 4,
	META_PAGE_SIZE = 8,
	META_ROOT = 16,
	META_PAGES = 40,
	META_TRANSACTION = 48,
	META_CHECKSUM = 56,
	META_SIZE = 64
};

static uint64_t number(const uint8_t *p, size_t bytes)
{
	uint64_t value = 0;

	while (bytes-- > 0) {
		value = value << 8 | p[bytes];
	}
	return value;
}

int bolt_damaged(struct kv_err *err, const char *fmt, ...)
{
	char text[KV_ERR_TEXT_MAX];
	va_list args;

	va_start(args, fmt);
	(void)vsnprintf(text, sizeof text, fmt, args);
	va_end(args);
	return kv_fail(err, KV_BROKEN,
		       "the file is damaged: %s; use another copy", text);
}

int bolt_read(const struct bolt *b, uint64_t offset, void *to, size_t n,
	      struct kv_err *err)
{
	for (size_t done = 0; done < n;) {
		ssize_t got = pread(b->fd, (uint8_t *)to + done, n - done,
				    (off_t)(offset + done));

		if (got == 0) {
			return bolt_damaged(err, "it is cut short");
		}
		if (got < 0 && errno != EINTR) {
			return kv_fail(err, KV_BROKEN, "cannot read it: %s",
				       strerror(errno));
		}
		done += got > 0 ? (size_t)got : 0;
	}
	return KV_OK;
}

/* ---- the meta pages ------------------------------------------------------ */

static uint64_t fnv1a(const uint8_t *p, size_t n)
{
	uint64_t hash = 0xcbf29ce484222325U;

	for (size_t i = 0; i < n; i++) {
		hash = (hash ^ p[i]) * 0x100000001b3U;
	}
	return hash;
}

static bool has_meta_at(int fd, uint64_t offset, uint8_t meta[META_SIZE])
{
	if (pread(fd, meta, META_SIZE, (off_t)(offset + HEADER_SIZE)) !=
	    META_SIZE) {
		return false;
	}
	if (offset != 0 && offset != number(meta + META_PAGE_SIZE, 4)) {
		return false; /* as in a tar archive of the file */
	}
	return number(meta + META_MAGIC, 4) == MAGIC &&
	       number(meta + META_VERSION, 4) == VERSION;
}

/* The first meta page is at 0. The second is at the page size, which only the
 * meta pages state. */
static uint64_t next_meta_offset(uint64_t offset)
{
	return offset == 0 ? PAGE_SIZE_MIN : 2 * offset;
}

bool bolt_is_file(int fd)
{
	uint8_t meta[META_SIZE];

	for (uint64_t at = 0; at <= PAGE_SIZE_MAX; at = next_meta_offset(at)) {
		if (has_meta_at(fd, at, meta)) {
			return true;
		}
	}
	return false;
}

static bool is_valid_meta(const uint8_t *meta)
{
	uint64_t page_size = number(meta + META_PAGE_SIZE, 4);

	if (fnv1a(meta, META_CHECKSUM) != number(meta + META_CHECKSUM, 8)) {
		return false;
	}
	return IN(PAGE_SIZE_MIN, page_size, PAGE_SIZE_MAX);
}

/* A crash can tear the meta page that is being written. The other one then
 * names the transaction before it. */
int bolt_open(struct bolt *b, int fd, uint64_t size, struct kv_err *err)
{
	uint8_t meta[META_SIZE];
	uint64_t newest = 0;

	*b = (struct bolt){.fd = fd};
	for (uint64_t at = 0; at <= PAGE_SIZE_MAX; at = next_meta_offset(at)) {
		if (has_meta_at(fd, at, meta) && is_valid_meta(meta) &&
		    number(meta + META_TRANSACTION, 8) >= newest) {
			newest = number(meta + META_TRANSACTION, 8);
			b->page_size =
			    (uint32_t)number(meta + META_PAGE_SIZE, 4);
			b->pages = number(meta + META_PAGES, 8);
			b->root = number(meta + META_ROOT, 8);
		}
	}
	if (b->page_size == 0) {
		return bolt_damaged(err, "it has no valid header");
	}
	if (b->pages <= size / b->page_size && size % b->page_size != 0) {
		return bolt_damaged(
		    err, "it is cut short, or has extra bytes at its end");
	}
	if (b->pages > size / b->page_size) {
		return bolt_damaged(err,
				    "it is cut short: %" PRIu64
				    " bytes do not hold its %" PRIu64
				    " pages of %" PRIu32,
				    size, b->pages, b->page_size);
	}
	return b->root != 0 ? KV_OK : bolt_damaged(err, "it has no root");
}

int bolt_bucket_of(const struct bolt_item *item, struct bolt_bucket *out,
		   struct kv_err *err)
{
	PRE(item->is_bucket);
	if (item->value.n < BUCKET_SIZE) {
		return bolt_damaged(err, "a bucket has no header");
	}
	*out = (struct bolt_bucket){.root = number(item->value.p, 8),
				    .inline_offset = item->offset + BUCKET_SIZE,
				    .inline_size = item->value.n - BUCKET_SIZE};
	return KV_OK;
}

/* ---- nodes --------------------------------------------------------------- */

/* A page with its overflow pages, or an inline leaf. */
struct node {
	uint8_t *p;
	size_t size, cap;
	uint64_t offset;
	size_t count; /* of its elements */
	size_t next;  /* the element to visit next */
	bool is_leaf;
	/* Its keys must be at least `low`, and less than a `high` that is not
	 * empty. Both point into the nodes above. */
	struct slice low, high;
};

struct walk {
	const struct bolt *bolt;
	struct node path[BOLT_DEPTH_MAX];
	size_t depth;
	/* A tree has each page once, so this ends a walk through a cycle. */
	uint64_t pages_left;
	struct kv_err *err;
};

static int damaged_node(const struct walk *w, const struct node *n,
			const char *what)
{
	return bolt_damaged(w->err, "the page at byte %" PRIu64 " %s",
			    n->offset, what);
}

/* Reads the node's bytes from n->size up to `size`. */
static int extend(struct walk *w, struct node *n, size_t size)
{
	size_t have = n->size;

	if (size > BOLT_NODE_MAX || size < HEADER_SIZE) {
		return damaged_node(w, n, "has an impossible size");
	}
	if (!kv_grow((void **)&n->p, &n->cap, size, 1)) {
		return kv_fail(w->err, KV_NO_MEMORY, "no memory for a page");
	}
	n->size = size;
	return bolt_read(w->bolt, n->offset + have, n->p + have, size - have,
			 w->err);
}

static int read_page(struct walk *w, struct node *n, uint64_t id)
{
	const struct bolt *b = w->bolt;
	uint64_t pages;

	if (!IN(2, id, b->pages - 1) || b->pages == 0) {
		return bolt_damaged(w->err, "it has no page %" PRIu64, id);
	}
	n->offset = id * b->page_size;
	n->size = 0;
	if (extend(w, n, b->page_size) != KV_OK) {
		return w->err->status;
	}
	pages = 1 + number(n->p + PAGE_OVERFLOW, 4);
	if (number(n->p + PAGE_ID, 8) != id || pages > b->pages - id ||
	    pages > w->pages_left) {
		return damaged_node(w, n, "has a wrong header");
	}
	w->pages_left -= pages;
	return extend(w, n, (size_t)KV_MIN(pages * b->page_size, SIZE_MAX));
}

static const uint8_t *element(const struct node *n, size_t i)
{
	return n->p + HEADER_SIZE + i * ELEMENT_SIZE;
}

/* Where the key and the value of an element are, from the node's start. */
struct extent {
	uint64_t start, key_size, value_size;
};

static struct extent extent_of(const struct node *n, size_t i)
{
	const uint8_t *e = element(n, i);
	uint64_t at = (uint64_t)(e - n->p);

	if (!n->is_leaf) {
		return (struct extent){at + number(e + BRANCH_POSITION, 4),
				       number(e + BRANCH_KEY_SIZE, 4), 0};
	}
	return (struct extent){at + number(e + LEAF_POSITION, 4),
			       number(e + LEAF_KEY_SIZE, 4),
			       number(e + LEAF_VALUE_SIZE, 4)};
}

static struct slice key_of(const struct node *n, size_t i)
{
	struct extent x = extent_of(n, i);

	return slice_of(n->p + x.start, (size_t)x.key_size);
}

/* bbolt writes the keys and values one after the other, right after the
 * elements. So a wrong count, position or size nearly always shows. */
static bool elements_fit(const struct node *n)
{
	uint64_t end = HEADER_SIZE + n->count * ELEMENT_SIZE;

	for (size_t i = 0; i < n->count && end <= n->size; i++) {
		struct extent x = extent_of(n, i);

		if (x.start != end || x.key_size == 0) {
			return false;
		}
		end += x.key_size + x.value_size;
	}
	return end <= n->size;
}

static bool keys_ascend(const struct node *n)
{
	if (n->count == 0) {
		return true;
	}
	for (size_t i = 1; i < n->count; i++) {
		if (slice_cmp(key_of(n, i - 1), key_of(n, i)) >= 0) {
			return false;
		}
	}
	if (n->high.n > 0 && slice_cmp(key_of(n, n->count - 1), n->high) >= 0) {
		return false;
	}
	return slice_cmp(n->low, key_of(n, 0)) <= 0;
}

/* Checks the node that has been read, and makes it the walk's current one. */
static int enter(struct walk *w, struct node *n)
{
	uint64_t flags = number(n->p + PAGE_FLAGS, 2);

	n->is_leaf = flags == PAGE_LEAF;
	n->count = (size_t)number(n->p + PAGE_COUNT, 2);
	n->next = 0;
	if (flags != PAGE_LEAF && flags != PAGE_BRANCH) {
		return damaged_node(w, n, "is not part of a tree");
	}
	if (n->count == 0 && (w->depth > 0 || !n->is_leaf)) {
		return damaged_node(w, n, "is empty");
	}
	if (!elements_fit(n)) {
		return damaged_node(w, n, "has wrong offsets");
	}
	if (!keys_ascend(n)) {
		return damaged_node(w, n, "has keys out of order");
	}
	w->depth++;
	return KV_OK;
}

/* ---- walks --------------------------------------------------------------- */

static int enter_root(struct walk *w, const struct bolt_bucket *bucket)
{
	struct node *n = &w->path[0];
	int rv;

	if (bucket->root != 0) {
		rv = read_page(w, n, bucket->root);
	} else {
		n->offset = bucket->inline_offset;
		rv = extend(w, n, bucket->inline_size);
	}
	return rv == KV_OK ? enter(w, n) : rv;
}

static int enter_child(struct walk *w, const struct node *parent, size_t i,
		       struct slice after)
{
	struct slice high =
	    i + 1 < parent->count ? key_of(parent, i + 1) : parent->high;
	struct node *n;

	if (high.n > 0 && slice_cmp(high, after) <= 0) {
		return KV_OK; /* none of its keys is wanted */
	}
	if (w->depth == BOLT_DEPTH_MAX) {
		return damaged_node(w, parent, "is nested too deeply");
	}
	n = &w->path[w->depth];
	n->low = key_of(parent, i);
	n->high = high;
	if (read_page(w, n, number(element(parent, i) + BRANCH_CHILD, 8)) !=
	    KV_OK) {
		return w->err->status;
	}
	return enter(w, n);
}

static struct bolt_item item_of(const struct node *n, size_t i)
{
	struct extent x = extent_of(n, i);
	uint64_t value = x.start + x.key_size;
	uint64_t flags = number(element(n, i) + LEAF_FLAGS, 4);

	return (struct bolt_item){
	    .key = key_of(n, i),
	    .value = slice_of(n->p + value, (size_t)x.value_size),
	    .offset = n->offset + value,
	    .is_bucket = (flags & LEAF_IS_BUCKET) != 0};
}

int bolt_walk(const struct bolt *b, const struct bolt_bucket *bucket,
	      struct slice after, bolt_visit visit, void *ctx,
	      struct kv_err *err)
{
	struct walk w = {.bolt = b, .pages_left = b->pages, .err = err};
	int rv = enter_root(&w, bucket);

	while (rv == KV_OK && w.depth > 0) {
		struct node *n = &w.path[w.depth - 1];
		size_t i = n->next++;

		if (i == n->count) {
			w.depth--;
		} else if (!n->is_leaf) {
			rv = enter_child(&w, n, i, after);
		} else if (slice_cmp(key_of(n, i), after) > 0) {
			struct bolt_item item = item_of(n, i);

			rv = visit(ctx, &item, err);
		}
	}
	for (size_t i = 0; i < BOLT_DEPTH_MAX; i++) {
		kv_free(w.path[i].p);
	}
	return rv == BOLT_STOP ? KV_OK : rv;
}
