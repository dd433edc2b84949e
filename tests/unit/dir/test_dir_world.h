/* test_dir_world.h: what the tests of the store dir: share. Each test has a
 * temporary folder, in which the store is `d`. */
#ifndef KV_TEST_DIR_WORLD_H
#define KV_TEST_DIR_WORLD_H

#include "store/dir/dir.h"
#include "tests/unit/sqlite/test_sqlite_world.h"

/* Runs a command in the test's folder, where the store is `d`. */
KV_UNUSED static void sh(const struct world *w, const char *command)
{
	char line[1024];

	(void)snprintf(line, sizeof line, "cd %s && set -e && %s", w->dir,
		       command);
	/* NOLINTNEXTLINE(cert-env33-c): the commands are those of this file */
	if (system(line) != 0) {
		fail_msg("failed: %s", command);
	}
}

/* Compares everything in `d` with a list of paths. */
KV_UNUSED static void assert_files(const struct world *w, const char *paths)
{
	char command[768];

	(void)snprintf(command, sizeof command,
		       "has=$(find d -mindepth 1 -printf '%%P\\n' | LC_ALL=C "
		       "sort | xargs); "
		       "[ \"$has\" = '%s' ] || { echo \"has: $has\"; false; }",
		       paths);
	sh(w, command);
}

KV_UNUSED static int try_open(struct world *w, const char *rest, unsigned flags)
{
	char uri[256];

	world_close(w);
	(void)snprintf(uri, sizeof uri, "dir:%s/%s", w->dir, rest);
	return store_open(&w->registry, w->loop.sched, uri, flags, &w->st,
			  &w->err);
}

KV_UNUSED static void open_dir(struct world *w, const char *rest,
			       unsigned flags)
{
	if (try_open(w, rest, flags) != KV_OK) {
		fail_msg("%s", w->err.text);
	}
}

KV_UNUSED static int set_up(void **state)
{
	static struct world w;

	world_set_up(&w);
	assert_int_equal(store_register(&w.registry, &store_dir_ops, &w.err),
			 KV_OK);
	sh(&w, "mkdir d");
	open_dir(&w, "d?quiet=20&poll=1h", STORE_CREATE);
	*state = &w;
	return 0;
}

KV_UNUSED static int tear_down(void **state)
{
	assert_int_equal(seteuid(getuid()), 0);
	sh(*state, "chmod -R u+rwx .");
	world_tear_down(*state);
	return 0;
}

KV_UNUSED static int try(struct world *w, struct store_op op)
{
	return world_op(w, &op);
}

/* Compares the keys that a scan calls unreadable with a list. */
KV_UNUSED static void assert_unreadable(struct world *w, const char *keys)
{
	struct store_scan req = {0};
	struct store_page *page = world_scan(w, &req);
	char text[512] = "";
	int n = 0;

	assert_non_null(page);
	for (size_t i = 0; i < page->n; i++) {
		const struct store_pair *p = &page->pairs[i];

		if (p->unreadable) {
			n += snprintf(text + n, sizeof text - (size_t)n,
				      "%s%.*s", n == 0 ? "" : " ",
				      (int)p->key.n, p->key.p);
		}
	}
	store_page_free(page);
	assert_string_equal(text, keys);
}

#define in_a_folder(test) \
	cmocka_unit_test_setup_teardown(test, set_up, tear_down)

#endif /* KV_TEST_DIR_WORLD_H */
