/* When two texts of a route's stores mean the same route. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/route/identity/fingerprint.h"
#include "store/consul/consul.h"
#include "store/etcd/etcd.h"
#include "store/sqlite/sqlite.h"
#include "store/zookeeper/zookeeper.h"
#include "tests/lib/loop.h"

struct world {
	struct test_loop loop;
	struct store_registry registry;
};

static int set_up(void **state)
{
	struct world *w = kv_calloc(1, sizeof *w);
	struct kv_err err;

	assert_int_equal(chdir("/tmp"), 0);
	test_loop_open(&w->loop);
	assert_int_equal(store_register(&w->registry, &store_sqlite_ops, &err),
			 KV_OK);
	assert_int_equal(store_register(&w->registry, &store_consul_ops, &err),
			 KV_OK);
	assert_int_equal(
	    store_register(&w->registry, &store_zookeeper_ops, &err), KV_OK);
	assert_int_equal(store_register(&w->registry, &store_etcd_ops, &err),
			 KV_OK);
	*state = w;
	return 0;
}

static int tear_down(void **state)
{
	struct world *w = *state;

	test_loop_close(&w->loop);
	store_registry_free(&w->registry);
	kv_free(w);
	return 0;
}

/* The texts of a route between two URIs. */
static char *texts_of(struct world *w, const char *source, const char *target,
		      char **filters)
{
	struct conf_route conf;
	struct store *stores[2];
	struct kv_err err;
	char *text;

	conf_route_init(&conf);
	assert_int_equal(store_open(&w->registry, w->loop.sched, source,
				    STORE_CREATE, &stores[0], &err),
			 KV_OK);
	assert_int_equal(store_open(&w->registry, w->loop.sched, target,
				    STORE_CREATE, &stores[1], &err),
			 KV_OK);
	route_fingerprint(&conf, stores[0], stores[1], &text, filters);
	store_close(stores[0], NULL, NULL);
	store_close(stores[1], NULL, NULL);
	conf_route_clear(&conf);
	return text;
}

static char *stores_text(struct world *w, const char *source,
			 const char *target)
{
	char *filters;
	char *text = texts_of(w, source, target, &filters);

	kv_free(filters);
	return text;
}

struct pair_case {
	const char *source, *target;	 /* as saved */
	const char *source_b, *target_b; /* now */
	bool same;
};

static const struct pair_case table[] = {
    {"etcd://a:1/x", "etcd://b:1/y", "etcd://a:1/x", "etcd://b:1/y", true},
    {"etcd://a:1,c:1/x", "etcd://b:1", "etcd://c:1,a:1/x", "etcd://b:1", true},
    {"etcd://a:1,c:1/x", "etcd://b:1", "etcd://c:1,d:1/x", "etcd://b:1", true},
    {"etcd://localhost:1", "etcd://b:1", "etcd://127.0.0.1:1", "etcd://b:1",
     true},
    {"etcd://a:1/x", "etcd://b:1", "etcd://d:1/x", "etcd://b:1", false},
    {"etcd://a:1/x", "etcd://b:1", "etcd://a:1/z", "etcd://b:1", false},
    {"etcd://a:1/x", "etcd://b:1", "etcd://a:1/x", "etcd://c:1", false},
    {"etcd://a:1", "etcd://b:1", "etcd://b:1", "etcd://a:1", false},
    {"etcd://a:1", "etcd://b:1?raw_prefix=q", "etcd://a:1", "etcd://b:1",
     false},
    {"sqlite:/tmp/a.db", "etcd://b:1", "sqlite:/tmp/a.db", "etcd://b:1", true},
    {"sqlite:/tmp/a.db", "etcd://b:1", "sqlite:/tmp/c.db", "etcd://b:1", false},
    {"sqlite:/tmp/a.db", "etcd://b:1", "etcd://b:1", "etcd://b:1", false},
    /* The working folder is /tmp. */
    {"sqlite:a.db", "etcd://b:1", "sqlite:/tmp/a.db", "etcd://b:1", true},
    {"sqlite:/tmp/a.db", "etcd://b:1", "sqlite:../tmp/a.db", "etcd://b:1",
     true},
    {"sqlite:/tmp/a.db", "etcd://b:1", "sqlite:c.db", "etcd://b:1", false},
    {"consul://a:1/x?namespace=n", "etcd://b:1", "consul://a:1/x?namespace=n",
     "etcd://b:1", true},
    {"consul://a:1/x", "etcd://b:1", "consul://a:1/x?namespace=n", "etcd://b:1",
     false},
    {"etcd://b:1", "consul://a:1?partition=p", "etcd://b:1",
     "consul://a:1?partition=q", false},
    {"consul://a:1?base_path=/one", "etcd://b:1", "consul://a:1?base_path=/two",
     "etcd://b:1", false},
};

/* Ledgers, and the names of state files, go by these options and no others. */
static void test_places(void **state)
{
	static const char *const named[] = {
	    "base_path", "dc", "namespace", "partition", "raw_prefix",
	};
	struct world *w = *state;
	size_t n = 0;

	for (size_t i = 0; i < w->registry.n; i++) {
		const struct store_ops *ops = w->registry.ops[i];
		const struct option_row *row = ops->options;

		for (; row != NULL && row->name != NULL; row++) {
			if (store_option_names_tree(
				&w->registry, ops->schemes[0], row->name)) {
				assert_true(n < KV_COUNT(named));
				assert_string_equal(row->name, named[n++]);
			}
		}
	}
	assert_int_equal(n, KV_COUNT(named));
}

static void test_table(void **state)
{
	struct world *w = *state;

	for (size_t i = 0; i < KV_COUNT(table); i++) {
		const struct pair_case *c = &table[i];
		char *saved = stores_text(w, c->source, c->target);
		char *now = stores_text(w, c->source_b, c->target_b);

		if (fingerprint_same(slice_str(saved), slice_str(now)) !=
		    c->same) {
			fail_msg("%s, %s and %s, %s", c->source, c->target,
				 c->source_b, c->target_b);
		}
		kv_free(saved);
		kv_free(now);
	}
}

struct view_case {
	const char *source, *source_b; /* as saved, and now */
	bool same;
};

/* Options that choose which keys the source shows are filters; others are not,
 * and a default that is written out is none. */
static const struct view_case views[] = {
    {"zk://a:1/x", "zk://a:1/x?data=all&ephemerals=mirror", true},
    {"zk://a:1/x", "zk://a:1/x?reader=general&timeout_ms=5", true},
    {"zk://a:1/x", "zk://a:1/x?data=leaves", false},
    {"zk://a:1/x?data=leaves", "zk://a:1/x?data=nonempty", false},
    {"zk://a:1/x", "zk://a:1/x?ephemerals=skip", false},
    {"zk://a:1/x?ephemerals=skip&data=leaves",
     "zk://a:1/x?data=leaves&ephemerals=skip", true},
    {"zk://a:1/x", "zk://a:1/x?acls=copy", false},
    {"zk://a:1/x", "zk://a:1/x?digest=env:TEST_DIGEST", false},
};

static void test_views(void **state)
{
	assert_int_equal(setenv("TEST_DIGEST", "user:secret", 1), 0);
	for (size_t i = 0; i < KV_COUNT(views); i++) {
		const struct view_case *c = &views[i];
		char *was, *is;
		char *saved = texts_of(*state, c->source, "etcd://b:1", &was);
		char *now = texts_of(*state, c->source_b, "etcd://b:1", &is);

		assert_true(fingerprint_same(slice_str(saved), slice_str(now)));
		assert_null(strstr(is, "secret"));
		if ((strcmp(was, is) == 0) != c->same) {
			fail_msg("%s and %s", c->source, c->source_b);
		}
		kv_free(saved);
		kv_free(now);
		kv_free(was);
		kv_free(is);
	}
}

static void test_other_addresses(void **state)
{
	char *saved = stores_text(*state, "etcd://a:1/x", "etcd://b:1/y");
	char *now[] = {stores_text(*state, "etcd://a:1/x", "etcd://c:1/y"),
		       stores_text(*state, "etcd://a:1/x", "etcd://c:1/z"),
		       stores_text(*state, "etcd://c:1/x", "etcd://b:1/y")};

	for (size_t i = 0; i < KV_COUNT(now); i++) {
		assert_false(
		    fingerprint_same(slice_str(saved), slice_str(now[i])));
		assert_int_equal(
		    fingerprint_same_trees(slice_str(saved), slice_str(now[i])),
		    i != 1);
		kv_free(now[i]);
	}
	kv_free(saved);
}

static const struct {
	const char *one, *other;
	enum fingerprint_change change;
} edits[] = {
    {"etcd://a:1/x", "etcds://a:1/x", FINGERPRINT_SAME},
    {"zk://a:1,b:1/x", "zks://b:1,a:1/x", FINGERPRINT_SAME},
    {"consul://a:1?dc=d&namespace=n&base_path=/c",
     "consuls://a:1?base_path=/c&namespace=n&dc=d", FINGERPRINT_SAME},
    {"consul://a:1", "consuls://a:2", FINGERPRINT_ADDRESS},
    {"consul://a:1", "consul://a:1?base_path=/c", FINGERPRINT_ADDRESS},
    {"consul://a:1?base_path=/b", "consul://a:1?base_path=/c",
     FINGERPRINT_ADDRESS},
    {"consul://a:1", "consul://a:1?dc=d", FINGERPRINT_SELECTOR},
    {"consul://a:1", "consuls://b:2?namespace=n", FINGERPRINT_SELECTOR},
    {"consul://a:1?dc=d", "consul://a:1?partition=p", FINGERPRINT_SELECTOR},
    {"consul://a:1?dc=d", "consul://a:1?dc=e", FINGERPRINT_TREE},
    {"consul://a:1?namespace=m", "consul://a:1?dc=d&namespace=n",
     FINGERPRINT_TREE},
    {"consul://a:1/x", "consul://a:1/y?dc=d", FINGERPRINT_TREE},
    {"etcd://a:1", "etcd://a:1?raw_prefix=", FINGERPRINT_TREE},
    {"etcds://a:1/x", "zks://a:1/x", FINGERPRINT_TREE},
};

static void expect_change(const char *from, const char *to, const char *side,
			  enum fingerprint_change change)
{
	struct slice saved = slice_str(from), now = slice_str(to);

	if (fingerprint_change_of(saved, now, side) != change) {
		fail_msg("%s and\n%s", from, to);
	}
	assert_int_equal(fingerprint_same(saved, now),
			 change == FINGERPRINT_SAME);
	assert_int_equal(fingerprint_same_trees(saved, now),
			 change != FINGERPRINT_TREE);
}

/* Each edit at the source and at the target, and in both directions. */
static void test_edits(void **state)
{
	for (size_t i = 0; i < KV_COUNT(edits); i++) {
		char *texts[] = {
		    stores_text(*state, edits[i].one, "etcd://z:1"),
		    stores_text(*state, edits[i].other, "etcd://z:1"),
		    stores_text(*state, "etcd://z:1", edits[i].one),
		    stores_text(*state, "etcd://z:1", edits[i].other)};

		expect_change(texts[0], texts[1], "source", edits[i].change);
		expect_change(texts[1], texts[0], "source", edits[i].change);
		expect_change(texts[2], texts[3], "target", edits[i].change);
		expect_change(texts[3], texts[2], "target", edits[i].change);
		for (size_t k = 0; k < KV_COUNT(texts); k++) {
			kv_free(texts[k]);
		}
	}
}

static void test_ledger_fit(void **state)
{
	static const struct {
		const char *source, *target;
		enum ledger_fit fit;
	} rows[] = {
	    {"consul://a:1/x", "consul://b:1/x", LEDGER_FITS},
	    {"consuls://a:1/x", "consul://c:1,b:1/x", LEDGER_FITS},
	    {"consul://c:1/x", "consul://b:1/x", LEDGER_MAY_FIT},
	    {"consul://a:1/x", "consul://b:1/x?dc=d", LEDGER_MAY_FIT},
	    {"consul://b:1/x", "consul://a:1/x", LEDGER_MAY_FIT},
	    {"etcd://a:1/x", "consul://b:1/x", LEDGER_DOES_NOT_FIT},
	    {"consul://a:1/x", "consul://b:1/y", LEDGER_DOES_NOT_FIT},
	    {"consul://c:1/x", "consul://b:1/y", LEDGER_DOES_NOT_FIT},
	};
	char *saved = stores_text(*state, "consul://a:1/x", "consul://b:1/x");

	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		char *now = stores_text(*state, rows[i].source, rows[i].target);

		if (fingerprint_ledger_fit(saved, now) != rows[i].fit) {
			fail_msg("%s to %s", rows[i].source, rows[i].target);
		}
		kv_free(now);
	}
	kv_free(saved);
}

/* Two namespaces have one identity, so it must not decide. */
static void test_ledgers_with_selector(void **state)
{
	struct state_summary plain = {.checkpoint.source.identity = "consul"};
	struct state_summary source = plain, target = plain;

	plain.stores = stores_text(*state, "consul://a:1", "consul://b:1");
	source.stores =
	    stores_text(*state, "consul://a:1?namespace=n", "consul://b:1");
	target.stores =
	    stores_text(*state, "consul://a:1", "consul://b:1?namespace=n");
	assert_int_equal(fingerprint_compare_ledgers(&plain, &source),
			 STATE_STORES_UNSURE);
	assert_int_equal(fingerprint_compare_ledgers(&plain, &target),
			 STATE_STORES_OTHER);
	kv_free(plain.stores);
	kv_free(source.stores);
	kv_free(target.stores);
}

/* Text that is cut or damaged is another route's, whatever stands there. */
static void test_damaged(void **state)
{
	char *text = stores_text(*state, "etcd://a:1,b:1/x", "etcd://c:1");
	struct slice whole = slice_str(text);

	for (size_t n = 0; n < whole.n; n++) {
		assert_false(fingerprint_same(slice_of(text, n), whole));
	}
	assert_false(
	    fingerprint_same(slice_str("99999999999999999999:x"), whole));
	assert_true(fingerprint_same(whole, whole));
	kv_free(text);
}

/* `status` shows the stores of a saved route as URIs. */
static void test_uris(void **state)
{
	static const char *const uris[] = {
	    "etcd://a:1,b:1/x/y",
	    "etcd://a:1",
	    "etcd://a:1?raw_prefix=q",
	    "zk://a:1,b:1/x",
	    "sqlite:/tmp/a.db",
	    "sqlite:/tmp/a.db?prefix=/x",
	    "consul://a:1/x?dc=east&namespace=n",
	};

	for (size_t i = 0; i < KV_COUNT(uris); i++) {
		const char *other = uris[(i + 1) % KV_COUNT(uris)];
		char *text = stores_text(*state, uris[i], other);
		char *source = fingerprint_uri(text, "source");
		char *target = fingerprint_uri(text, "target");

		assert_string_equal(source, uris[i]);
		assert_string_equal(target, other);
		kv_free(source);
		kv_free(target);
		kv_free(text);
	}
	assert_null(fingerprint_uri("", "source"));
	assert_null(fingerprint_uri("6:source", "source"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(test_table, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_places, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_views, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_other_addresses, set_up,
					    tear_down),
	    cmocka_unit_test_setup_teardown(test_edits, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_ledger_fit, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_ledgers_with_selector, set_up,
					    tear_down),
	    cmocka_unit_test_setup_teardown(test_damaged, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(test_uris, set_up, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
