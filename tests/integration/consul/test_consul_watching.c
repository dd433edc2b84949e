/* test_consul_watching.c: a watch of a real Consul, which tells no events: what
 * is told when a watch ends amid a burst; when keys come and go between its
 * questions; and when the token may not read all any more. One server for all,
 * a prefix for each test. */
#include "store/consul/consul.h"
#include "store/consul/read/consul_fetch.h"
#include "tests/fixtures/consul_server.h"
#include "tests/lib/http_relay.h"
#include "tests/lib/integration/test_etcd_world.h"
#include "tests/lib/integration/test_known.h"

static struct consul_server *server;

struct cw {
	struct ew e;
	struct store *st;
	const char *prefix;
};

/* ---- surroundings -------------------------------------------------------- */

static int group_set_up(void **state)
{
	(void)state;
	(void)signal(SIGPIPE, SIG_IGN);
	server = consul_server_start(&(struct consul_options){.acl = true});
	(void)setenv("KVTEST_ROOT", consul_server_root(), 1);
	return 0;
}

static int group_tear_down(void **state)
{
	(void)state;
	consul_server_free(server);
	return 0;
}

static void cw_store(struct cw *w, int port, const char *token)
{
	struct kv_err err = {0};
	char uri[256];

	(void)snprintf(uri, sizeof uri, "consul://127.0.0.1:%d/%s?token=env:%s",
		       port, w->prefix, token);
	if (store_open(&w->e.registry, w->e.loop.sched, uri, 0, &w->st, &err) !=
	    KV_OK) {
		fail_msg("%s: %s", uri, err.text);
	}
}

static void cw_open(struct cw *w, const char *prefix)
{
	memset(w, 0, sizeof *w);
	w->prefix = prefix;
	test_loop_open(&w->e.loop);
	CHECK(store_register(&w->e.registry, &store_consul_ops, NULL) == KV_OK);
}

static void cw_close(struct cw *w)
{
	ew_shut(&w->e, w->st);
	ew_close(&w->e);
}

/* As a person would, from outside. value NULL: deletes. */
static void set(const struct cw *w, const char *key, const char *value)
{
	char path[256];

	(void)snprintf(path, sizeof path, "/v1/kv/%s%s", w->prefix, key);
	assert_int_equal(consul_server_call(server,
					    value == NULL ? "DELETE" : "PUT",
					    path, value, NULL),
			 200);
}

/* Of a key that ew_ops() has named. */
static size_t number_of(struct slice key)
{
	char text[SLICE_PRINT_MAX];

	return strtoul(slice_print(key, text, sizeof text) + 2, NULL, 10);
}

/* ---- a burst ------------------------------------------------------------- */

/* More than a batch takes. */
enum { BURST = 2200 };

struct burst {
	char names[BURST][16];
	const char *keys[BURST + 1];
	uint64_t indexes[BURST];
	bool told[BURST];
};

/* n puts a transaction. */
static void fill_burst(struct cw *w, size_t n)
{
	struct arena a = {0};

	for (size_t i = 0; i < BURST; i += n) {
		struct store_write req = {.epoch = 0};
		size_t part = KV_MIN(n, BURST - i);

		ew_write(&w->e, w->st, &req, ew_ops(&a, "", i, part, 1), part);
		CHECK_STATUS(req.err, KV_OK);
		arena_reset(&a);
	}
	arena_free(&a);
}

/* What a batch tells is known from then on. */
static void note_told(struct burst *x, const struct store_batch *b)
{
	for (size_t i = 0; i < b->n; i++) {
		size_t k = number_of(b->changes[i].key);

		assert_int_equal(b->changes[i].action, STORE_SET);
		assert_true(k < BURST);
		x->told[k] = true;
		x->indexes[k] = b->changes[i].index;
	}
}

/* What an agent that ended behind one batch knows: what was told up to the
 * batch's index, in its ledger. */
static void list_known(struct burst *x, uint64_t index, struct knower *k)
{
	size_t n = 0;

	for (size_t i = 0; i < BURST; i++) {
		x->told[i] = x->told[i] && x->indexes[i] <= index;
		if (x->told[i]) {
			(void)snprintf(x->names[n], sizeof x->names[n],
				       "/k%06zu", i);
			x->keys[n] = x->names[n];
			x->indexes[n++] = x->indexes[i];
		}
	}
	x->keys[n] = NULL;
	*k = (struct knower){
	    .keys = x->keys, .indexes = x->indexes, .page_keys = 500};
}

/* Whoever ends behind the first batch of a burst goes on from its index: the
 * rest is told then. */
static void ends_within_a_burst(const char *prefix, size_t n)
{
	struct burst *x = calloc(1, sizeof *x);
	struct store_watch *watch;
	struct store_batch *b;
	struct knower known;
	struct kv_err err;
	struct cw w;
	uint64_t index;
	uint64_t end;

	assert_non_null(x);
	cw_open(&w, prefix);
	cw_store(&w, consul_server_port(server), "KVTEST_ROOT");
	watch = ew_watch_now(&w.e, w.st, "", 0, &index);
	fill_burst(&w, n);
	b = ew_next(&w.e, watch, 0, &err);
	CHECK_STATUS(err, KV_OK);
	assert_true(b->n > 0 && b->n < BURST);
	end = b->origin.index;
	index = b->index;
	assert_true(index < end);
	note_told(x, b);
	store_batch_free(b);
	store_watch_close(watch);

	list_known(x, index, &known);
	watch = knower_watch(w.st, index, &known);
	do {
		b = ew_next(&w.e, watch, end, &err);
		CHECK_STATUS(err, KV_OK);
		note_told(x, b);
		index = b->index;
		store_batch_free(b);
	} while (index < end);
	for (size_t i = 0; i < BURST; i++) {
		if (!x->told[i]) {
			fail_msg("key %zu was never told", i);
		}
	}
	store_watch_close(watch);
	cw_close(&w);
	free(x);
}

static void the_rest_of_a_burst_is_told_later(void **state)
{
	(void)state;
	ends_within_a_burst("single", 1);
}

/* The first batch ends amid a transaction, which is told again as a whole. */
static void a_torn_transaction_is_told_again(void **state)
{
	(void)state;
	ends_within_a_burst("sixties", 60);
}

/* ---- between two questions ----------------------------------------------- */

enum { NONE, PUT, DELETE, ACTS };

/* One key, and what others do to it: at the start, before the watch looks at
 * the key, before it reads the value, and before it lists the names again. */
struct story {
	struct cw w;
	struct http_relay relay;
	char key[16];
	char value[16]; /* that it has; "": it does not exist */
	char told[16];	/* what whoever applies all that is told has */
	unsigned acts[4];
	unsigned n; /* acts done */
	bool looked;
};

static void act(struct story *x, unsigned which)
{
	unsigned what = x->acts[which];

	x->acts[which] = NONE;
	x->n += what != NONE ? 1 : 0;
	if (what == PUT) {
		(void)snprintf(x->value, sizeof x->value, "v%u", x->n);
		set(&x->w, x->key, x->value);
	} else if (what == DELETE) {
		x->value[0] = '\0';
		set(&x->w, x->key, NULL);
	}
}

static void before(void *ctx, const char *request)
{
	struct story *x = ctx;

	if (strncmp(request, "PUT /v1/txn", 11) != 0) {
		act(x, x->looked ? 3 : 0);
	} else if (strstr(request, x->key) != NULL) {
		act(x, strstr(request, "\"check-index\"") != NULL ? 1 : 2);
		x->looked = true;
	}
}

static void apply(struct story *x, const struct store_batch *b)
{
	for (size_t i = 0; i < b->n; i++) {
		const struct store_change *c = &b->changes[i];

		assert_true(slice_eq(c->key, slice_str(x->key)));
		(void)snprintf(x->told, sizeof x->told, "%.*s", (int)c->value.n,
			       (const char *)c->value.p);
	}
}

/* The index of a change beside the tree: all that is in the tree is older. */
static uint64_t advance_index(const struct cw *w)
{
	static unsigned n;
	char text[32];
	char *out;
	const char *at;
	uint64_t index;

	(void)snprintf(text, sizeof text, "%u", ++n);
	set(w, "-mark", text);
	(void)snprintf(text, sizeof text, "/v1/kv/%s-mark", w->prefix);
	assert_int_equal(consul_server_call(server, "GET", text, NULL, &out),
			 200);
	at = strstr(out, "\"ModifyIndex\":");
	assert_non_null(at);
	index = strtoull(at + 14, NULL, 10);
	free(out);
	return index;
}

/* Pulls until everything that is in the store by now was told. */
static void catch_up(struct story *x, struct store_watch *watch)
{
	struct store_batch *b;
	struct kv_err err;
	uint64_t want;
	uint64_t index;
	unsigned n;

	do {
		n = x->n;
		want = advance_index(&x->w);
		do {
			b = ew_next(&x->w.e, watch, want, &err);
			CHECK_STATUS(err, KV_OK);
			apply(x, b);
			index = b->index;
			store_batch_free(b);
		} while (index < want);
	} while (x->n != n);
}

/* Keys that nobody else is with are read at once, those beside a large value
 * are looked at before. */
static void come_and_go(const char *prefix, bool beside_large)
{
	struct story x;
	struct store_watch *watch;
	unsigned step = beside_large ? 1 : ACTS;
	uint64_t index;

	memset(&x, 0, sizeof x);
	cw_open(&x.w, prefix);
	if (beside_large) {
		char *large = calloc(1, 100001);

		assert_non_null(large);
		memset(large, 'v', 100000);
		set(&x.w, "/large", large);
		free(large);
	}
	http_relay_open(&x.relay, &x.w.e.loop.uv, consul_server_port(server));
	cw_store(&x.w, x.relay.port, "KVTEST_ROOT");
	watch = ew_watch_now(&x.w.e, x.w.st, "", 0, &index);
	x.relay.before = before;
	x.relay.ctx = &x;
	for (unsigned i = 0; i < 2 * ACTS * ACTS * ACTS; i++) {
		if (i / 2 % step != 0) {
			continue; /* nothing happens before a look */
		}
		(void)snprintf(x.key, sizeof x.key, "/k%03u", i);
		x.value[0] = x.told[0] = '\0';
		if (i % 2 == 1) {
			x.acts[0] = PUT;
			act(&x, 0);
			catch_up(&x, watch);
			assert_string_equal(x.told, x.value);
		}
		x.acts[0] = i % 2 == 1 ? DELETE : PUT;
		for (unsigned k = 1, rest = i / 2; k < 4; k++, rest /= ACTS) {
			x.acts[k] = rest % ACTS;
		}
		x.looked = false;
		act(&x, 0);
		catch_up(&x, watch);
		if (strcmp(x.told, x.value) != 0) {
			fail_msg("story %u: told \"%s\", there is \"%s\"", i,
				 x.told, x.value);
		}
	}
	store_watch_close(watch);
	http_relay_close(&x.relay);
	cw_close(&x.w);
}

static void keys_that_come_and_go_between_two_looks(void **state)
{
	(void)state;
	come_and_go("looks", true);
}

static void keys_that_come_and_go_as_they_are_read(void **state)
{
	(void)state;
	come_and_go("reads", false);
}

/* ---- what a change costs ------------------------------------------------- */

enum { TREE = 3000 };

struct tree {
	struct cw w;
	struct http_relay relay;
	struct store_page *page;
	const char *keys[TREE + 1];
	uint64_t indexes[TREE];
	struct knower known;
	unsigned requests;
	unsigned checks; /* of keys */
};

static void count(void *ctx, const char *request)
{
	struct tree *t = ctx;

	t->requests++;
	while ((request = strstr(request, "\"check-index\"")) != NULL) {
		t->checks++;
		request++;
	}
}

/* A watch by somebody who knows the whole tree, behind its first look. */
static struct store_watch *watch_tree(struct tree *t)
{
	struct store_scan scan = {.limit = TREE + 1};
	struct store_watch *watch;
	struct store_batch *b;
	struct kv_err err;

	ew_fill(&t->w.e, t->w.st, "/some/folder", TREE, 1);
	ew_scan(&t->w.e, t->w.st, &scan);
	CHECK_STATUS(scan.err, KV_OK);
	t->page = scan.page;
	assert_int_equal(t->page->n, TREE);
	for (size_t i = 0; i < TREE; i++) {
		struct slice key = t->page->pairs[i].key;

		t->keys[i] = strndup((const char *)key.p, key.n);
		t->indexes[i] = t->page->pairs[i].index;
	}
	t->known = (struct knower){
	    .keys = t->keys, .indexes = t->indexes, .page_keys = TREE};
	watch = knower_watch(t->w.st, t->page->at, &t->known);
	for (unsigned i = 0; i < 2; i++) {
		b = ew_next(&t->w.e, watch, 0, &err);
		CHECK_STATUS(err, KV_OK);
		assert_int_equal(b->n, 0);
		store_batch_free(b);
	}
	return watch;
}

/* Pulls until a key was told, and nothing else. */
static void await_change(struct tree *t, struct store_watch *watch,
			 const char *key, enum store_action action)
{
	struct store_batch *b;
	struct kv_err err;
	size_t n = 0;

	while (n == 0) {
		b = ew_next(&t->w.e, watch, 0, &err);
		CHECK_STATUS(err, KV_OK);
		n = b->n;
		assert_in_range(n, 0, 1);
		if (n == 1) {
			assert_true(
			    slice_eq(b->changes[0].key, slice_str(key)));
			assert_int_equal(b->changes[0].action, action);
		}
		store_batch_free(b);
	}
}

/* Also behind a look at every key. */
static void a_change_does_not_cost_a_look_at_all(void **state)
{
	static const char key[] = "/some/folder/k001234";
	struct tree *t = calloc(1, sizeof *t);
	struct store_watch *watch;

	(void)state;
	assert_non_null(t);
	cw_open(&t->w, "costs");
	http_relay_open(&t->relay, &t->w.e.loop.uv, consul_server_port(server));
	cw_store(&t->w, t->relay.port, "KVTEST_ROOT");
	watch = watch_tree(t);
	t->relay.before = count;
	t->relay.ctx = t;
	for (unsigned i = 0; i < 4; i++) {
		t->requests = t->checks = 0;
		set(&t->w, key, i == 2 ? NULL : i % 2 == 0 ? "a" : "b");
		await_change(t, watch, key, i == 2 ? STORE_DELETE : STORE_SET);
		print_message("  a change: %u requests, %u checks\n",
			      t->requests, t->checks);
		assert_in_range(t->requests, 2, 40);
		assert_in_range(t->checks, 0, 300);
	}
	store_watch_close(watch);
	http_relay_close(&t->relay);
	cw_close(&t->w);
	store_page_free(t->page);
	for (size_t i = 0; i < TREE; i++) {
		free((char *)(uintptr_t)t->keys[i]);
	}
	free(t);
}

static void a_single_delete_costs_no_more_than_a_put(void **state)
{
	struct tree *t = calloc(1, sizeof *t);
	struct store_watch *watch;
	uint64_t index;

	(void)state;
	assert_non_null(t);
	cw_open(&t->w, "lone");
	set(&t->w, "/stays", "1");
	http_relay_open(&t->relay, &t->w.e.loop.uv, consul_server_port(server));
	cw_store(&t->w, t->relay.port, "KVTEST_ROOT");
	watch = ew_watch_now(&t->w.e, t->w.st, "", 0, &index);
	set(&t->w, "/k", "1");
	await_change(t, watch, "/k", STORE_SET);
	t->relay.before = count;
	t->relay.ctx = t;
	set(&t->w, "/k", "2");
	await_change(t, watch, "/k", STORE_SET);
	assert_int_equal(t->requests, 2); /* the names, and the keys */
	t->requests = 0;
	set(&t->w, "/k", NULL);
	await_change(t, watch, "/k", STORE_DELETE);
	assert_int_equal(t->requests, 2);
	store_watch_close(watch);
	http_relay_close(&t->relay);
	cw_close(&t->w);
	free(t);
}

enum { MANY = 7000 };

/* Puts the first `n` keys, and pulls until each was told once, with that value.
 * Returns how many keys were checked by name. */
static unsigned change_many(struct tree *t, struct store_watch *watch, size_t n,
			    size_t value_n)
{
	bool told[MANY] = {0};

	ew_fill(&t->w.e, t->w.st, "", n, value_n);
	t->requests = t->checks = 0;
	for (size_t seen = 0; seen < n;) {
		struct kv_err err;
		struct store_batch *b = ew_next(&t->w.e, watch, 0, &err);

		CHECK_STATUS(err, KV_OK);
		for (size_t i = 0; i < b->n; i++) {
			const struct store_change *c = &b->changes[i];
			size_t k = number_of(c->key);

			assert_true(k < n && !told[k]);
			assert_int_equal(c->value.n, value_n);
			assert_int_equal(c->version.a, c->index);
			told[k] = true;
		}
		seen += b->n;
		store_batch_free(b);
	}
	print_message("  %zu changes: %u requests, %u checks\n", n, t->requests,
		      t->checks);
	return t->checks;
}

/* By name, each trip of a long line brings only some 2,000 keys. */
static void a_large_change_is_read_by_prefix(void **state)
{
	struct tree *t = calloc(1, sizeof *t);
	struct store_watch *watch;
	uint64_t index;

	(void)state;
	assert_non_null(t);
	cw_open(&t->w, "many");
	http_relay_open(&t->relay, &t->w.e.loop.uv, consul_server_port(server));
	cw_store(&t->w, t->relay.port, "KVTEST_ROOT");
	watch = ew_watch_now(&t->w.e, t->w.st, "", 0, &index);
	t->relay.before = count;
	t->relay.ctx = t;
	assert_in_range(change_many(t, watch, MANY, 10), 0, 100);
	/* Of known keys, the first checks have to show that all have changed.
	 * That is one transaction in each lane. */
	assert_in_range(change_many(t, watch, MANY, 20), 0,
			FETCH_LANES * consul_of(t->w.st)->txn_ops + 100);
	/* The guess is wrong. */
	(void)change_many(t, watch, 2100, 30);
	/* Answers are much longer than expected, and are given up. */
	(void)change_many(t, watch, 4100, 2500);
	store_watch_close(watch);
	http_relay_close(&t->relay);
	cw_close(&t->w);
	free(t);
}

/* ---- out of sight -------------------------------------------------------- */

struct seen {
	unsigned puts;
	unsigned hidden;
	bool settled;
};

/* Changes /a and pulls once; the pull's status. No delete is told. */
static int change_and_pull(struct cw *w, struct store_watch *watch,
			   struct seen *seen)
{
	static unsigned n;
	char value[16];
	struct store_batch *b;
	struct kv_err err;

	(void)snprintf(value, sizeof value, "%u", ++n);
	set(w, "/a", value);
	b = ew_next(&w->e, watch, 0, &err);
	if (b == NULL) {
		return err.status;
	}
	assert_int_equal(b->inferred_deletes, 0);
	for (size_t i = 0; i < b->n; i++) {
		const struct store_change *c = &b->changes[i];

		assert_int_equal(c->action, STORE_SET);
		assert_int_equal(c->unreadable,
				 slice_below(c->key, slice_str("/shut")));
		seen->hidden += c->unreadable ? 1 : 0;
		seen->puts += c->unreadable ? 0 : 1;
	}
	seen->settled = b->settled;
	store_batch_free(b);
	return KV_OK;
}

#define ALL "key_prefix \"sight/\" { policy = \"read\" } "
#define SHUT "key_prefix \"sight/shut/\" { policy = \"deny\" }"

/* Keys that the token may not read any more are told as unreadable, once, and
 * never as deleted; when they can be read again all is to be compared. */
static void what_goes_out_of_sight_is_told_once(void **state)
{
	struct store_watch *watch;
	struct seen seen = {0};
	struct cw w;
	uint64_t index;
	int status;

	(void)state;
	cw_open(&w, "sight");
	set(&w, "/shut/1", "x");
	set(&w, "/shut/2", "x");
	(void)setenv("KVTEST_PART", consul_server_token(server, ALL), 1);
	cw_store(&w, consul_server_port(server), "KVTEST_PART");
	watch = ew_watch_now(&w.e, w.st, "", 0, &index);
	assert_int_equal(change_and_pull(&w, watch, &seen), KV_OK);
	assert_true(seen.settled);
	consul_server_allow(server, ALL SHUT);
	while (seen.hidden < 2) {
		assert_int_equal(change_and_pull(&w, watch, &seen), KV_OK);
	}
	/* Whether one that is hidden still exists nobody can tell. */
	set(&w, "/shut/1", NULL);
	for (seen.puts = 0; seen.puts < 3;) {
		assert_int_equal(change_and_pull(&w, watch, &seen), KV_OK);
		assert_int_equal(seen.hidden, 2);
		assert_false(seen.settled);
	}
	consul_server_allow(server, ALL);
	while ((status = change_and_pull(&w, watch, &seen)) == KV_OK) {
	}
	assert_int_equal(status, KV_HISTORY_LOST);
	assert_int_equal(seen.hidden, 2);
	store_watch_close(watch);
	/* A token that may read nothing is a lost one. */
	watch = ew_watch_now(&w.e, w.st, "", 0, &index);
	consul_server_allow(server, "");
	while ((status = change_and_pull(&w, watch, &seen)) == KV_OK) {
	}
	assert_int_equal(status, KV_DENIED);
	assert_int_equal(seen.hidden, 2);
	store_watch_close(watch);
	cw_close(&w);
}

/* A prefix that no URL can have whole, and a token for it alone. */
static void a_prefix_that_no_url_can_have(void **state)
{
	static const char *const prefixes[] = {"\xc3\xa9", "odd//x", "odd/..x",
					       "odd/ "};
	struct store_watch *watch;
	struct store_batch *b;
	struct kv_err err;
	char rules[128];
	struct cw w;
	uint64_t index;

	(void)state;
	for (size_t i = 0; i < KV_COUNT(prefixes); i++) {
		cw_open(&w, prefixes[i]);
		(void)snprintf(rules, sizeof rules,
			       "key_prefix \"%s/\" { policy = \"write\" }",
			       w.prefix);
		(void)setenv("KVTEST_PART", consul_server_token(server, rules),
			     1);
		cw_store(&w, consul_server_port(server), "KVTEST_PART");
		watch = ew_watch_now(&w.e, w.st, "", 0, &index);
		CHECK_STATUS(ew_put(&w.e, w.st, "/a", slice_str("1")), KV_OK);
		b = ew_next(&w.e, watch, 0, &err);
		CHECK_STATUS(err, KV_OK);
		assert_int_equal(b->n, 1);
		assert_true(slice_eq(b->changes[0].key, slice_str("/a")));
		store_batch_free(b);
		CHECK_STATUS(ew_delete(&w.e, w.st, "/a"), KV_OK);
		CHECK_STATUS(ew_get(&w.e, w.st, "/a"), KV_KEY_NOT_FOUND);
		store_watch_close(watch);
		cw_close(&w);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(the_rest_of_a_burst_is_told_later),
	    cmocka_unit_test(a_torn_transaction_is_told_again),
	    cmocka_unit_test(keys_that_come_and_go_between_two_looks),
	    cmocka_unit_test(keys_that_come_and_go_as_they_are_read),
	    cmocka_unit_test(a_change_does_not_cost_a_look_at_all),
	    cmocka_unit_test(a_single_delete_costs_no_more_than_a_put),
	    cmocka_unit_test(a_large_change_is_read_by_prefix),
	    cmocka_unit_test(what_goes_out_of_sight_is_told_once),
	    cmocka_unit_test(a_prefix_that_no_url_can_have),
	};

	if (consul_server_program() == NULL) {
		print_message("SKIP: no consul here\n");
		return 77;
	}
	return cmocka_run_group_tests(tests, group_set_up, group_tear_down);
}
