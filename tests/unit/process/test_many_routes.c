/* test_many_routes.c: an agent compares the stores of its routes, to find pairs
 * and shared targets. It does so on the loop, where every route waits for it,
 * so the number of comparisons must not grow faster than that of the routes.
 * The index that prevents this must not miss a route either.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/cutover/cutover.h"
#include "agent/process/host.h"
#include "agent/process/trees.h"
#include "store/etcd/etcd.h"
#include "store/sqlite/sqlite.h"
#include "store/store_ops.h"
#include "tests/lib/loop.h"

#define N_ROUTES 40
/* For each route, from its start to its end. */
#define COMPARISONS_MAX 20

struct world {
	struct store_ops ops;
	struct store_registry registry;
	char dir[64];
	char state[96];
	struct host host;
	struct agent_route *routes[N_ROUTES];
	unsigned n_gone;
};

static unsigned long n_comparisons;

static bool counted_same_place(const struct store *a, const struct store *b)
{
	n_comparisons++;
	return store_sqlite_ops.same_place(a, b);
}

static void put_done(struct store_single *req)
{
	assert_int_equal(req->err.status, KV_OK);
	*(bool *)req->data = true;
}

/* The file of a source has to exist. */
static void make_file(struct world *w)
{
	bool done = false;
	struct store_single put = {.key = slice_str("/k"),
				   .value = slice_str("v"),
				   .cb = put_done,
				   .data = &done};
	struct kv_err err = {0};
	struct test_loop loop;
	struct store *st;
	char uri[128];

	test_loop_open(&loop);
	(void)snprintf(uri, sizeof uri, "sqlite:%s/store.db", w->dir);
	assert_int_equal(
	    store_open(&w->registry, loop.sched, uri, STORE_CREATE, &st, &err),
	    KV_OK);
	assert_int_equal(store_put(st, &put), KV_OK);
	test_loop_until(&loop, &done);
	store_close(st, NULL, NULL);
	test_loop_close(&loop);
}

static int setup(void **state)
{
	struct world *w = calloc(1, sizeof *w);
	struct agent_params p = {.hooks = &cutover_hooks, .follow = true};
	struct kv_err err = {0};

	assert_non_null(w);
	(void)snprintf(w->dir, sizeof w->dir, "/tmp/kvmirror-routes-XXXXXX");
	assert_non_null(mkdtemp(w->dir));
	(void)snprintf(w->state, sizeof w->state, "%s/state.db", w->dir);
	w->ops = store_sqlite_ops;
	w->ops.same_place = counted_same_place;
	assert_int_equal(store_register(&w->registry, &w->ops, &err), KV_OK);
	make_file(w);
	p.registry = &w->registry;
	p.state_path = w->state;
	assert_int_equal(host_open(&w->host, &p, &err), KV_OK);
	n_comparisons = 0;
	*state = w;
	return 0;
}

static int teardown(void **state)
{
	struct world *w = *state;
	char command[128];

	host_close(&w->host);
	store_registry_free(&w->registry);
	(void)snprintf(command, sizeof command, "rm -rf '%s'", w->dir);
	assert_int_equal(system(command), 0); /* NOLINT(cert-env33-c) */
	free(w);
	return 0;
}

static void set_store(const struct world *w, struct conf_route *conf,
		      const char *side, const char *tree, unsigned i)
{
	struct kv_err err = {0};
	char uri[128];

	(void)snprintf(uri, sizeof uri, "sqlite:%s/store.db?prefix=/%s/%u",
		       w->dir, tree, i);
	assert_int_equal(conf_route_set(conf, side, uri, &err), KV_OK);
}

/* Adds route number `i`, from /source/I to /target/TARGET. */
static void add_route(struct world *w, unsigned i, unsigned target)
{
	struct conf_route conf;
	struct kv_err err = {0};
	char name[16];

	conf_route_init(&conf);
	(void)snprintf(name, sizeof name, "r%u", i);
	assert_int_equal(conf_route_set(&conf, "name", name, &err), KV_OK);
	set_store(w, &conf, "source", "source", i);
	set_store(w, &conf, "target", "target", target);
	if (agent_add(w->host.agent, &conf, &w->routes[i], &err) != KV_OK) {
		fail_msg("%s", err.text);
	}
}

static void gone_cb(void *ctx)
{
	struct world *w = ctx;

	if (++w->n_gone == N_ROUTES / 2) {
		agent_stop(w->host.agent);
	}
}

/* Starts all routes, removes half of them as a reload would, and stops. */
static void live_through(struct world *w)
{
	for (unsigned i = 0; i < N_ROUTES; i++) {
		agent_start(w->routes[i]);
	}
	for (unsigned i = N_ROUTES / 2; i < N_ROUTES; i++) {
		agent_remove(w->routes[i], gone_cb, w);
	}
	host_run(&w->host);
	assert_int_equal(w->n_gone, N_ROUTES / 2);
	assert_in_range(n_comparisons, N_ROUTES, COMPARISONS_MAX * N_ROUTES);
}

static void test_targets_of_their_own(void **state)
{
	struct world *w = *state;

	for (unsigned i = 0; i < N_ROUTES; i++) {
		add_route(w, i, i);
	}
	live_through(w);
}

static void test_two_share_a_target(void **state)
{
	struct world *w = *state;

	for (unsigned i = 0; i < N_ROUTES; i++) {
		add_route(w, i, i == 1 ? 0 : i);
	}
	live_through(w);
}

static void test_many_share_in_twos(void **state)
{
	struct world *w = *state;

	for (unsigned i = 0; i < N_ROUTES; i++) {
		add_route(w, i, i % (N_ROUTES / 2));
	}
	live_through(w);
}

/* ---- the index against a comparison of each route with each ---- */

#define PICK(seed, from) ((from)[(size_t)rand_r(seed) % KV_COUNT(from)])

static char *random_uri(const struct world *w, unsigned *seed)
{
	static const char *const servers[] = {
	    "a:1",  "A:1",  "a:2",	   "a",		  "a:1,b:1", "b:1",
	    "ab:1", "a:11", "localhost:1", "127.0.0.2:1", "[::1]:1"};
	static const char *const files[] = {
	    "store.db", "./store.db", "hard.db", "soft.db",
	    "new.db",	"./new.db",   "other.db"};
	static const char *const prefixes[] = {"/",   "/p",	"/p/q",
					       "/pq", "/p/q/r", "/q"};
	static const char *const raw[] = {"/p", "/p/", "p", "/"};

	switch (rand_r(seed) % 4) {
	case 0:
		return kv_asprintf("sqlite:%s/%s?prefix=%s", w->dir,
				   PICK(seed, files), PICK(seed, prefixes));
	case 1:
		return kv_asprintf("etcd://%s?raw_prefix=%s",
				   PICK(seed, servers), PICK(seed, raw));
	default:
		return kv_asprintf("etcd://%s%s", PICK(seed, servers),
				   PICK(seed, prefixes));
	}
}

static const struct store *named(const struct world *w, const char *uri)
{
	struct kv_err err = {0};
	struct store *st;

	if (store_name(&w->registry, uri, &st, &err) != KV_OK) {
		fail_msg("%s: %s", uri, err.text);
	}
	return st;
}

/* With these URIs, the index names exactly the routes that overlap. */
static void compare_all(struct pair_end *ends, size_t n, enum tree_use use)
{
	for (size_t i = 0; i < n; i++) {
		struct pair_ends near = {0};
		size_t found = 0;

		trees_list(&ends[i], use, &near);
		for (size_t k = 0; k < n; k++) {
			if (store_overlap(ends[i].target,
					  use == TREE_READERS
					      ? ends[k].source
					      : ends[k].target)) {
				assert_true(found < near.n &&
					    near.at[found++] == &ends[k]);
			}
		}
		assert_int_equal(found, near.n);
		kv_free(near.at);
	}
}

static void test_the_index_finds_what_overlaps(void **state)
{
	struct world *w = *state;
	char file[96], other[96];

	assert_int_equal(store_register(&w->registry, &store_etcd_ops, NULL),
			 KV_OK);
	(void)snprintf(file, sizeof file, "%s/store.db", w->dir);
	(void)snprintf(other, sizeof other, "%s/hard.db", w->dir);
	assert_int_equal(link(file, other), 0);
	(void)snprintf(other, sizeof other, "%s/soft.db", w->dir);
	assert_int_equal(symlink(file, other), 0);
	for (unsigned round = 0; round < 20; round++) {
		struct conf_route confs[16];
		struct pair_end ends[KV_COUNT(confs)];
		struct trees trees = {0};
		unsigned seed = round;

		for (size_t i = 0; i < KV_COUNT(ends); i++) {
			confs[i].source = random_uri(w, &seed);
			confs[i].target = random_uri(w, &seed);
			ends[i] = (struct pair_end){
			    .source = named(w, confs[i].source),
			    .target = named(w, confs[i].target),
			    .conf = &confs[i]};
			trees_add(&trees, &w->registry, &ends[i]);
		}
		for (size_t i = 0; i < KV_COUNT(ends); i++) {
			trees_add(&trees, &w->registry, &ends[i]);
			compare_all(ends + i, KV_COUNT(ends) - i, TREE_READERS);
			compare_all(ends + i, KV_COUNT(ends) - i, TREE_WRITERS);
			trees_remove(&trees, &ends[i]);
			store_forget((struct store *)ends[i].source);
			store_forget((struct store *)ends[i].target);
			kv_free(confs[i].source);
			kv_free(confs[i].target);
		}
		assert_null(trees.root);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(test_targets_of_their_own, setup,
					    teardown),
	    cmocka_unit_test_setup_teardown(test_two_share_a_target, setup,
					    teardown),
	    cmocka_unit_test_setup_teardown(test_many_share_in_twos, setup,
					    teardown),
	    cmocka_unit_test_setup_teardown(test_the_index_finds_what_overlaps,
					    setup, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
