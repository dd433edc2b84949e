/* beside.c: simulates other watchers that share the route's source store. */
#include "beside.h"

#include <stdio.h>
#include <string.h>

void beside_init(struct beside *b, uint64_t seed)
{
	*b = (struct beside){0};
	sim_rand_init(&b->rand, seed, 41);
	b->n = sim_chance(&b->rand, 1, 2)
		   ? (size_t)sim_range(&b->rand, 1, BESIDE_MAX)
		   : 0;
}

void beside_start(struct beside *b, struct store *store)
{
	b->store = store;
	for (size_t i = 0; i < b->n; i++) {
		b->ones[i] = (struct beside_one){.all = b};
	}
}

static void fail(struct beside *b, const char *why)
{
	if (b->failure[0] == '\0') {
		(void)snprintf(b->failure, sizeof b->failure,
			       "another watch of the source: %s", why);
	}
}

static void check(struct beside_one *one, const struct store_batch *b)
{
	uint64_t last = one->position;

	if (b->init) {
		one->position = b->index;
		return;
	}
	if (b->index < one->position) {
		fail(one->all, "its index went back");
	}
	for (size_t i = 0; i < b->n; i++) {
		if (b->changes[i].index <= one->position) {
			fail(one->all, "told what it has been told of");
		}
		if (b->changes[i].index < last) {
			fail(one->all, "told in another order");
		}
		last = b->changes[i].index;
	}
	one->position = b->index;
}

static void next_cb(struct store_next *req)
{
	struct beside_one *one = req->data;

	one->outstanding = false;
	if (req->err.status != KV_OK) {
		one->over = true;
	} else if (!one->dropped && one->all->store != NULL) {
		one->all->batches++;
		check(one, req->batch);
	}
	one->dropped = false;
	store_batch_free(req->batch);
}

static void pull(struct beside_one *one)
{
	memset(&one->next, 0, sizeof one->next);
	one->next.cb = next_cb;
	one->next.data = one;
	one->outstanding = store_watch_next(one->watch, &one->next) == KV_OK;
}

static void drop(struct beside_one *one)
{
	one->dropped = one->outstanding;
	store_watch_close(one->watch);
	one->watch = NULL;
}

static void open_one(struct beside_one *one)
{
	struct store_watch_params p = {0};
	struct beside *b = one->all;

	if (store_capabilities(b->store)->told_deletes &&
	    sim_chance(&b->rand, 1, 2)) {
		p.after = one->position; /* where it was */
	}
	one->over = false;
	one->position = 0;
	one->watch = store_watch_open(b->store, &p);
}

static void act(struct beside_one *one)
{
	struct sim_rand *r = &one->all->rand;

	if (one->lags > 0) {
		one->lags--;
	} else if (one->dropped) {
		return;
	} else if (one->watch == NULL) {
		if (sim_chance(r, 1, 8)) {
			open_one(one);
		}
	} else if ((one->over && !one->outstanding) || sim_chance(r, 1, 120)) {
		drop(one);
	} else if (!one->outstanding) {
		if (sim_chance(r, 1, 20)) {
			one->lags = (unsigned)sim_range(r, 1, 60);
		} else {
			pull(one);
		}
	}
}

void beside_act(struct beside *b)
{
	for (size_t i = 0; b->store != NULL && i < b->n; i++) {
		act(&b->ones[i]);
	}
}

void beside_end(struct beside *b)
{
	b->store = NULL;
}
