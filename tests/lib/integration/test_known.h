/* test_known.h: what a watch's caller knows of the tree, from arrays: the
 * struct store_known of tests that resume a watch which re-lists. */
#ifndef KV_TEST_KNOWN_H
#define KV_TEST_KNOWN_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "store/store_ops.h"

struct knower {
	struct store_known known;
	struct sched *sched;
	const char *const *keys; /* sorted; NULL ends them */
	const uint64_t *indexes;
	size_t page_keys; /* 0: two a page */
	/* private */
	struct sched_task task;
	void (*page)(void *ctx, int status, struct store_page *page);
	void *ctx;
	size_t from;
};

static inline void knower_give(struct sched_task *task)
{
	struct knower *k = kv_container_of(task, struct knower, task);
	struct store_page *page = store_page_new();
	size_t most = k->page_keys == 0 ? 2 : k->page_keys;
	size_t cap = 0;

	assert_non_null(page);
	for (; k->keys[k->from] != NULL && page->n < most; k->from++) {
		struct store_pair *p = store_page_add(
		    page, &cap, slice_str(k->keys[k->from]), (struct slice){0});

		assert_non_null(p);
		p->index = k->indexes[k->from];
	}
	page->more = k->keys[k->from] != NULL;
	k->page(k->ctx, KV_OK, page);
}

static inline void knower_next(struct store_known *known, struct slice after,
			       void (*page)(void *ctx, int status,
					    struct store_page *page),
			       void *ctx)
{
	struct knower *k = kv_container_of(known, struct knower, known);

	k->from = 0;
	while (after.n > 0 && k->keys[k->from] != NULL &&
	       slice_cmp(slice_str(k->keys[k->from]), after) <= 0) {
		k->from++;
	}
	k->page = page;
	k->ctx = ctx;
	k->task.run = knower_give;
	sched_post(k->sched, &k->task);
}

/* A watch of the whole tree from `after` on; k NULL: nothing is known. */
static inline struct store_watch *knower_watch(struct store *st, uint64_t after,
					       struct knower *k)
{
	struct store_watch_params p = {.after = after};
	struct store_watch *watch;

	if (k != NULL) {
		k->sched = store_sched(st);
		k->known.next = knower_next;
		p.known = &k->known;
	}
	watch = store_watch_open(st, &p);
	assert_non_null(watch);
	return watch;
}

#endif /* KV_TEST_KNOWN_H */
