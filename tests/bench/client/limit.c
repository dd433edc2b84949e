/* limit.c: limit: the time that a first copy cannot do without. It reads the
 * source and writes the target side by side, by the requests that kvmirror
 * makes when nothing disturbs it. It compares nothing and remembers nothing.
 *
 *   source --> page ahead --> page --> write being filled --> writes in flight
 *
 * A write borrows the bytes of its pages. A page is freed when all its pairs
 * are at the target.
 */
#include <stdio.h>
#include <stdlib.h>

#include "store/internal/packing.h"
#include "tests/bench/client/bench.h"

/* The sizes of kvmirror's requests in a first copy. */
#define PAGE_BYTES ((size_t)2 * 1024 * 1024)
#define WRITE_BYTES ((size_t)1024 * 1024)
#define WRITE_OPS 1024U
#define GAP_WRITE_OPS 512U

struct page {
	struct store_page *page;
	size_t next; /* pair that no write has yet */
	size_t left; /* pairs that are not at the target yet */
};

struct write {
	struct copy *c;
	struct list link; /* in copy.idle */
	struct store_write req;
	struct store_op *ops;
	struct page **from; /* the page of each operation */
	size_t n;
	size_t bytes;
};

struct copy {
	struct store *source, *target;
	bool with_acls;
	struct store_scan scan;
	struct page *page;  /* being consumed */
	struct page *ahead; /* the next one */
	bool reading;
	bool last;	    /* there is no page after `ahead` */
	struct arena after; /* the last key that was read */
	struct slice last_key;
	uint64_t at;
	size_t most_ops, most_bytes; /* of a write */
	struct list idle;	     /* writes that can be filled */
	struct write *filling;
	size_t in_flight;
	uint64_t keys;
	bool all;
};

static void copy_step(struct copy *c);

/* ---- reading ---- */

static void on_page(struct store_scan *req)
{
	struct copy *c = req->data;
	struct store_page *p = req->page;

	if (req->err.status != KV_OK) {
		bench_die("scan: %s", req->err.text);
	}
	c->reading = false;
	c->last = !p->more;
	c->at = p->at;
	if (p->n == 0) {
		store_page_free(p);
	} else {
		arena_reset(&c->after);
		c->last_key = slice_dup(&c->after, p->pairs[p->n - 1].key);
		c->ahead = calloc(1, sizeof *c->ahead);
		if (c->ahead == NULL || c->last_key.p == NULL) {
			bench_die("no memory");
		}
		c->ahead->page = p;
		c->ahead->left = p->n;
	}
	copy_step(c);
}

static void maybe_read(struct copy *c)
{
	if (c->reading || c->last || c->ahead != NULL) {
		return;
	}
	memset(&c->scan, 0, sizeof c->scan);
	c->scan.after = c->last_key;
	c->scan.max_bytes = PAGE_BYTES;
	c->scan.at = c->at;
	c->scan.with_acls = c->with_acls;
	c->scan.cb = on_page;
	c->scan.data = c;
	c->reading = true;
	if (store_scan(c->source, &c->scan) != KV_OK) {
		bench_die("scan: %s", c->scan.err.text);
	}
}

/* The next pair that is to be written; NULL: wait for a page, or it was the
 * last one. */
static const struct store_pair *next_pair(struct copy *c)
{
	if (c->page == NULL || c->page->next == c->page->page->n) {
		c->page = c->ahead;
		c->ahead = NULL;
		maybe_read(c);
	}
	return c->page == NULL ? NULL : &c->page->page->pairs[c->page->next];
}

/* ---- writing ---- */

static void on_write(struct store_write *req)
{
	struct write *w = req->data;
	struct copy *c = w->c;

	if (req->err.status != KV_OK) {
		bench_die("write: %s", req->err.text);
	}
	for (size_t i = 0; i < w->n; i++) {
		struct page *p = w->from[i];

		if (--p->left == 0) {
			if (c->page == p) {
				c->page = NULL;
			}
			store_page_free(p->page);
			free(p);
		}
	}
	c->keys += w->n;
	c->in_flight--;
	list_push_back(&c->idle, &w->link);
	copy_step(c);
}

static void send_filled(struct copy *c)
{
	struct write *w = c->filling;

	memset(&w->req, 0, sizeof w->req);
	w->req.ops = w->ops;
	w->req.n_ops = w->n;
	w->req.loose = w->n > store_capabilities(c->target)->max_ops;
	w->req.in_gap = true; /* the target is empty */
	w->req.cb = on_write;
	w->req.data = w;
	c->filling = NULL;
	c->in_flight++;
	if (store_write(c->target, &w->req) != KV_OK) {
		bench_die("write: %s", w->req.err.text);
	}
}

static void add_op(struct copy *c, const struct store_pair *pair)
{
	struct write *w = c->filling;

	memset(&w->ops[w->n], 0, sizeof *w->ops);
	w->ops[w->n].kind = STORE_OP_PUT;
	w->ops[w->n].guard = STORE_GUARD_ABSENT;
	w->ops[w->n].key = pair->key;
	w->ops[w->n].value = pair->value;
	w->ops[w->n].attrs = pair->attrs;
	w->from[w->n++] = c->page;
	w->bytes += pair->key.n + pair->value.n;
	c->page->next++;
}

/* Fills writes and sends them, until a page or an answer is missing. */
static void copy_step(struct copy *c)
{
	const struct store_pair *pair;

	maybe_read(c);
	while (c->filling != NULL || !list_empty(&c->idle)) {
		if (c->filling == NULL) {
			c->filling = kv_container_of(list_pop_front(&c->idle),
						     struct write, link);
			c->filling->n = 0;
			c->filling->bytes = 0;
		}
		pair = next_pair(c);
		if (pair == NULL) {
			break;
		}
		if (c->filling->n == c->most_ops ||
		    (c->filling->n > 0 &&
		     c->filling->bytes + pair->key.n + pair->value.n >
			 c->most_bytes)) {
			send_filled(c);
		} else {
			add_op(c, pair);
		}
	}
	if (c->last && c->page == NULL && c->ahead == NULL) {
		if (c->filling != NULL && c->filling->n > 0) {
			send_filled(c);
		}
		c->all = c->in_flight == 0;
	}
}

/* ---- the command ---- */

static struct write *open_writes(struct copy *c, size_t n)
{
	const struct store_caps *caps = store_capabilities(c->target);
	struct write *writes = calloc(n, sizeof *writes);

	c->most_ops = KV_MIN(caps->max_ops, WRITE_OPS);
	c->most_bytes = KV_MIN(caps->max_bytes, WRITE_BYTES);
	if (store_capabilities(c->target)->fills_gaps) {
		c->most_ops = GAP_WRITE_OPS;
		c->most_bytes = STORE_PACKED_BYTES;
	}
	for (size_t i = 0; writes != NULL && i < n; i++) {
		writes[i].c = c;
		writes[i].ops = calloc(c->most_ops, sizeof *writes[i].ops);
		writes[i].from = calloc(c->most_ops, sizeof(struct page *));
		if (writes[i].ops == NULL || writes[i].from == NULL) {
			return NULL;
		}
		list_init(&writes[i].link);
		list_push_back(&c->idle, &writes[i].link);
	}
	return writes;
}

int bench_limit(struct bench *b, const struct bench_args *a)
{
	unsigned flags = a->acls != 0 ? STORE_ATTRS | STORE_COPIES_ACLS : 0U;
	struct copy c = {.source = bench_store_with(b, a->words[0], flags),
			 .target = bench_store_with(b, a->words[1], flags),
			 .with_acls = a->acls != 0};
	size_t window = (size_t)KV_MAX(a->window, UINT64_C(1));
	uint64_t begin = bench_now_us();
	struct write *writes;
	double wall;

	list_init(&c.idle);
	writes = open_writes(&c, window);
	if (writes == NULL) {
		bench_die("no memory");
	}
	copy_step(&c);
	bench_until(b, &c.all, 600);
	wall = (double)(bench_now_us() - begin) / 1e6;
	(void)printf("keys=%llu seconds=%.3f rate=%.0f\n",
		     (unsigned long long)c.keys, wall, (double)c.keys / wall);
	for (size_t i = 0; i < window; i++) {
		free(writes[i].ops);
		free(writes[i].from);
	}
	free(writes);
	arena_free(&c.after);
	bench_close(b, c.target);
	bench_close(b, c.source);
	return 0;
}
