/* test_hub_random.c: watches of one store over one directory, by chance: they
 * open anywhere, pull, lag, want progress reports, cancel, close; connections
 * are lost, history is compacted away, memory refused. Whatever they share,
 * each is told what a watch of its own would have told it.
 *
 * Where changes are told, that is the history behind its first index: every
 * change once, in order, in whole transactions. Where they are inferred, that
 * is what turns what its user knew into what is there now, no change twice and
 * no delete that was not announced. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "store/watch/hub.h"
#include "tests/lib/loop.h"
#include "tests/lib/play_store.h"

#define SUBS 6
#define STEPS 1500

struct world;

/* One user: its watch, and the tree as it has been told of it. */
struct user {
	struct world *w;
	struct store_watch *watch; /* NULL: none */
	struct store_next next;
	bool outstanding;
	bool canceled;
	bool closed; /* while its next was outstanding */
	bool ended;
	unsigned frozen; /* steps */
	bool opened;
	bool odd; /* it knew of all keys */
	uint64_t after;
	uint64_t epoch;
	uint64_t position;
	bool partial;
	size_t event;  /* told: of the log, the next to be told */
	uint64_t last; /* index of the last change */
	uint64_t announced;
	struct play_seen tree[PLAY_KEYS];
	struct play_seen told[PLAY_KEYS];
	unsigned batches;
};

struct world {
	struct test_loop loop;
	struct store_registry registry;
	struct store *st;
	struct sim_rand rand;
	struct user users[SUBS];
	uint64_t seed;
	bool closed;
	bool planted_found;
	bool planted;
	uint64_t joined, fell_out, sent; /* seen so often */
};

struct known {
	struct store_known known;
};

static void no_page(struct store_known *known KV_UNUSED,
		    struct slice after KV_UNUSED,
		    void (*page)(void *ctx, int status, struct store_page *page)
			KV_UNUSED,
		    void *ctx KV_UNUSED)
{
	abort(); /* the played store knows without asking */
}

static struct store_known known = {.next = no_page};

/* A broken promise: the end of the test, but where one was planted. */
#define CHECK(u, cond)                                                     \
	do {                                                               \
		if (!(cond)) {                                             \
			if (!(u)->w->planted) {                            \
				fail_msg("%s:%d: seed %llu, user %td: %s", \
					 __FILE__, __LINE__,               \
					 (unsigned long long)(u)->w->seed, \
					 (u) - (u)->w->users, #cond);      \
			}                                                  \
			(u)->w->planted_found = true;                      \
		}                                                          \
	} while (0)

/* ---- what a batch says --------------------------------------------------- */

static struct play *play(const struct world *w)
{
	return play_of(w->st);
}

static unsigned key_of(const struct store_change *c)
{
	return (unsigned)(c->key.p[c->key.n - 2] - '0') * 10 +
	       (unsigned)(c->key.p[c->key.n - 1] - '0');
}

/* The tree as of where it begins. */
static void begin(struct user *u, uint64_t index)
{
	const struct play *p = play(u->w);

	u->opened = true;
	u->position = index;
	u->last = index;
	for (unsigned k = 0; k < PLAY_KEYS; k++) {
		u->tree[k].there = play_at(p, k, index, &u->tree[k].index);
	}
	for (u->event = 0;
	     u->event < p->n_log && p->log[u->event].index <= index;
	     u->event++) {
	}
}

static void take_told(struct user *u, const struct store_change *c)
{
	const struct play *p = play(u->w);
	const struct play_event *e = &p->log[u->event];

	CHECK(u, u->event < p->n_log);
	CHECK(u, c->index == e->index && key_of(c) == e->key);
	CHECK(u, (c->action == STORE_SET) == e->present);
	CHECK(u, c->tx_end == e->tx_end && !c->inferred);
	CHECK(u, !e->present || c->version.a == c->index);
	u->event++;
}

static void take_inferred(struct user *u, const struct store_change *c)
{
	unsigned k = key_of(c);
	bool put = c->action == STORE_SET;

	CHECK(u, c->index >= u->last && c->index <= play(u->w)->index);
	CHECK(u, put != c->inferred);
	u->last = c->index;
	if (!put) {
		CHECK(u, u->announced > 0);
		u->announced -= u->announced > 0;
	}
	if (!u->odd && k % 2 == 1) {
		return; /* it does not know what there was */
	}
	CHECK(u, put || u->tree[k].there);
	CHECK(u, !put || u->told[k].index != c->index || !u->told[k].there);
	u->tree[k].there = u->told[k].there = put;
	u->tree[k].index = u->told[k].index = c->index;
}

static void check_end(struct user *u, const struct store_batch *b)
{
	const struct play *p = play(u->w);

	CHECK(u, b->index >= u->position);
	CHECK(u, b->index <= p->index);
	/* What began on one connection does not go on with another one's. */
	CHECK(u, b->origin.epoch == u->epoch && b->origin.index >= b->index);
	for (size_t i = 0; i < b->n; i++) {
		CHECK(u, b->partial || b->changes[i].index <= b->index);
	}
	CHECK(u, b->n == 0 || b->changes[b->n - 1].tx_end == !b->partial);
	if (p->told && !b->partial) {
		CHECK(u,
		      u->event == 0 || p->log[u->event - 1].index <= b->index);
		CHECK(u, u->event == p->n_log ||
			     p->log[u->event].index > b->index);
	}
}

static void take_batch(struct user *u, const struct store_batch *b)
{
	bool told = play(u->w)->told;

	u->batches++;
	CHECK(u, b->init == !u->opened);
	if (b->init) {
		CHECK(u, b->n == 0 && (u->after == 0 || b->index == u->after));
		u->epoch = b->origin.epoch;
		begin(u, b->index);
		return;
	}
	if (b->relisted) {
		CHECK(u, b->n == 0 && u->announced == 0);
		u->announced = b->inferred_deletes;
	}
	for (size_t i = 0; i < b->n; i++) {
		if (told) {
			take_told(u, &b->changes[i]);
		} else {
			take_inferred(u, &b->changes[i]);
		}
	}
	check_end(u, b);
	u->position = b->index;
	u->partial = b->partial;
}

static void next_cb(struct store_next *req)
{
	struct user *u = req->data;
	int status = req->err.status;

	assert_true(u->outstanding);
	u->outstanding = false;
	if (u->closed) {
		assert_int_not_equal(status, KV_OK);
		u->closed = false;
		return;
	}
	if (status == KV_OK) {
		take_batch(u, req->batch);
		store_batch_free(req->batch);
		return;
	}
	u->ended = true;
	assert_true(status == KV_NOT_REACHABLE || status == KV_NO_MEMORY ||
		    (status == KV_HISTORY_LOST && play(u->w)->compacted > 0) ||
		    (status == KV_CANCELED && u->canceled));
}

/* ---- what users do ------------------------------------------------------- */

static void open_user(struct user *u, uint64_t after)
{
	struct store_watch_params p = {.dir = slice_str("/d"), .after = after};
	struct world *w = u->w;

	*u = (struct user){.w = w, .after = after};
	u->odd = after == 0 || play(w)->told;
	p.known = after == 0 ? NULL : &known;
	u->watch = store_watch_open(w->st, &p);
	assert_non_null(u->watch);
}

/* From where it stood, from anywhere, or from now. */
static void open_again(struct user *u)
{
	const struct play *p = play(u->w);
	uint64_t after = u->position;

	if (after == 0 || after < p->compacted ||
	    sim_chance(&u->w->rand, 1, 3)) {
		after = sim_chance(&u->w->rand, 1, 2)
			    ? 0
			    : sim_range(&u->w->rand, KV_MAX(p->compacted, 1),
					p->index);
	}
	open_user(u, after);
}

static void close_user(struct user *u)
{
	u->closed = u->outstanding;
	store_watch_close(u->watch);
	u->watch = NULL;
}

static void pull(struct user *u, uint64_t want)
{
	int rv;

	memset(&u->next, 0, sizeof u->next);
	u->next.want = want;
	u->next.cb = next_cb;
	u->next.data = u;
	u->outstanding = true;
	u->canceled = false;
	rv = store_watch_next(u->watch, &u->next);
	if (rv != KV_OK) {
		assert_int_equal(rv, KV_NO_MEMORY);
		u->outstanding = false;
	}
}

static void act(struct user *u)
{
	struct sim_rand *r = &u->w->rand;
	uint64_t want = 0;

	if (u->outstanding) {
		if (sim_chance(r, 1, 150) && u->watch != NULL) {
			close_user(u);
		} else if (sim_chance(r, 1, 150)) {
			u->canceled = true;
			store_cancel(&u->next.req);
		}
		return;
	}
	if (u->watch == NULL) {
		open_again(u);
	} else if (u->ended || sim_chance(r, 1, 150)) {
		close_user(u);
	} else if (u->frozen > 0) {
		u->frozen--;
	} else if (sim_chance(r, 1, 60)) {
		u->frozen = (unsigned)sim_range(r, 1, 300);
	} else {
		if (sim_chance(r, 1, 20)) {
			want = sim_range(r, 1, play(u->w)->index + 3);
		}
		pull(u, want);
	}
}

/* ---- what holds inside --------------------------------------------------- */

static bool in_log(const struct hub *hub, const struct store_batch *b)
{
	const struct store_batch *at = hub->first;

	while (at != NULL && at != b) {
		at = at->later;
	}
	return at == b;
}

static void check_hub(struct world *w, struct hub *hub)
{
	struct list *l;
	size_t n = 0, bytes = 0;
	struct store_batch *b;

	for (b = hub->first; b != NULL; b = b->later) {
		n++;
		bytes += b->arena.total;
	}
	assert_int_equal(n, hub->n);
	assert_int_equal(bytes, hub->bytes);
	assert_true(n <= w->st->hub_batches);
	assert_true(n <= 1 || bytes <= HUB_BYTES);
	assert_false(list_empty(&hub->members));
	for (l = hub->members.next; l != &hub->members; l = l->next) {
		struct subscriber *s =
		    kv_container_of(l, struct subscriber, link);

		w->joined++;
		assert_ptr_equal(s->hub, hub);
		assert_null(s->feed);
		assert_true(in_log(hub, s->at));
		assert_true(!s->waiting ||
			    (s->at == NULL && hub->feed->pulling));
	}
}

static void check_inside(struct world *w)
{
	struct list *l;

	for (l = w->st->hubs.next; l != &w->st->hubs; l = l->next) {
		check_hub(w, kv_container_of(l, struct hub, link));
	}
	for (size_t i = 0; i < SUBS; i++) {
		struct user *u = &w->users[i];
		struct subscriber *s;

		if (u->watch == NULL) {
			continue;
		}
		s = subscriber_of(u->watch);
		w->fell_out += s->feed == NULL && s->hub == NULL;
		/* Somebody is asked for each that asks. */
		assert_true(!u->outstanding || s->w.next == NULL ||
			    s->waiting ||
			    (s->feed != NULL && s->feed->pulling) ||
			    s->w.next->req.state == REQ_DONE);
	}
}

/* ---- runs ---------------------------------------------------------------- */

static void note_closed(void *ctx)
{
	((struct world *)ctx)->closed = true;
}

static void world_open(struct world *w, const char *uri, uint64_t seed)
{
	struct kv_err err = {0};

	memset(w, 0, sizeof *w);
	w->seed = seed;
	test_loop_open(&w->loop);
	sim_rand_init(&w->rand, seed, 1);
	assert_int_equal(store_register(&w->registry, &play_ops, &err), KV_OK);
	assert_int_equal(
	    store_open(&w->registry, w->loop.sched, uri, 0, &w->st, &err),
	    KV_OK);
	sim_rand_init(&play(w)->rand, seed, 2);
	if (seed % 4 != 0) {
		w->st->hub_batches = (size_t)sim_range(&w->rand, 1, 20);
	}
	for (size_t i = 0; i < SUBS; i++) {
		w->users[i].w = w;
	}
}

static void world_close(struct world *w)
{
	store_close(w->st, note_closed, w);
	for (size_t i = 0; i < SUBS; i++) {
		w->users[i].closed = w->users[i].outstanding;
	}
	test_loop_until(&w->loop, &w->closed);
	test_loop_close(&w->loop);
	store_registry_free(&w->registry);
}

static void play_on(struct world *w)
{
	struct sim_rand *r = &w->rand;
	struct play *p = play(w);

	if (sim_chance(r, 1, 3) && p->n_log + PLAY_KEYS < PLAY_LOG) {
		play_write(w->st, (size_t)sim_range(r, 1, 4));
	} else if (sim_chance(r, 1, 10)) {
		play_write_elsewhere(w->st);
	} else if (sim_chance(r, 1, 400)) {
		play_cut(w->st);
	} else if (p->told && sim_chance(r, 1, 300)) {
		p->compacted = p->index > 30 ? p->index - 30 : p->compacted;
	}
}

static void step(struct world *w)
{
	struct sim_rand *r = &w->rand;

	play_on(w);
	act(&w->users[sim_below(r, SUBS)]);
	if (sim_chance(r, 2, 3)) {
		(void)play_step(w->st);
	}
	test_loop_turns(&w->loop, (unsigned)sim_below(r, 3));
	check_inside(w);
}

/* Everybody pulls, whoever ended opens again, until nothing moves. */
static void drain(struct world *w)
{
	bool moved = true;

	play(w)->refuse = 0;
	while (moved) {
		moved = false;
		for (size_t i = 0; i < SUBS; i++) {
			struct user *u = &w->users[i];

			if (u->outstanding) {
				continue;
			}
			moved = true;
			if (u->watch == NULL) {
				open_user(u, 0);
			} else if (u->ended) {
				close_user(u);
			} else {
				pull(u, 0);
			}
		}
		moved = play_step(w->st) || moved;
		test_loop_turns(&w->loop, 2);
		check_inside(w);
	}
}

static void check_trees(struct world *w)
{
	const struct play *p = play(w);

	for (size_t i = 0; i < SUBS; i++) {
		struct user *u = &w->users[i];

		if (p->told) {
			CHECK(u, u->event == p->n_log);
			continue;
		}
		CHECK(u, u->announced == 0);
		for (unsigned k = 0; k < PLAY_KEYS; k++) {
			uint64_t index;
			bool there = play_at(p, k, p->index, &index);

			if (!u->odd && k % 2 == 1) {
				continue;
			}
			CHECK(u, u->tree[k].there == there);
			CHECK(u, !there || u->tree[k].index == index);
		}
	}
}

static void run(const char *uri, uint64_t seed, struct world *w,
		bool settled_always)
{
	world_open(w, uri, seed);
	w->planted = settled_always;
	play(w)->always_settled = settled_always;
	play(w)->refuse = seed % 3 == 0 ? 20 : 0;
	play(w)->value_size = seed % 5 == 0 ? 4000 : 0;
	for (unsigned i = 0; i < STEPS && !w->planted_found; i++) {
		step(w);
	}
	drain(w);
	check_trees(w);
	/* One change that all see, and they have found together. */
	play_write(w->st, 1);
	drain(w);
	check_trees(w);
	if (!settled_always) {
		drain(w);
		assert_int_equal(play(w)->n_watches, 1);
	}
	world_close(w);
}

static void run_many(const char *uri)
{
	uint64_t joined = 0, fell_out = 0;

	for (uint64_t seed = 1; seed <= 150; seed++) {
		struct world w;

		run(uri, seed, &w, false);
		joined += w.joined;
		fell_out += w.fell_out;
	}
	print_message("members seen %llu, fallen out %llu\n",
		      (unsigned long long)joined, (unsigned long long)fell_out);
	assert_true(joined > 1000 && fell_out > 100);
}

static void told(void **state KV_UNUSED)
{
	run_many("play:told");
}

static void inferred(void **state KV_UNUSED)
{
	run_many("play:inferred");
}

/* Joining where it is not right must show. */
static void a_planted_fault_is_found(void **state KV_UNUSED)
{
	unsigned found = 0;

	for (uint64_t seed = 1; seed <= 40; seed++) {
		struct world w;

		run("play:inferred", seed, &w, true);
		found += w.planted_found;
	}
	print_message("found in %u of 40 runs\n", found);
	assert_true(found > 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(told),
	    cmocka_unit_test(inferred),
	    cmocka_unit_test(a_planted_fault_is_found),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
