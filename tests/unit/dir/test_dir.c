/* test_dir.c: the store dir: as files on disk. What it has in common with other
 * stores is in tests/conformance. */
#include "store/dir/names.h"
#include "store/internal/files.h"
#include "tests/lib/sweep.h"
#include "tests/unit/dir/test_dir_world.h"

/* ---- names ---- */

/* Random text, made of the pieces that matter. */
static struct slice random_text(unsigned *seed, char buf[NAME_MAX + 1])
{
	static const char *const pieces[] = {
	    "%",    "%", "%", "%25", "%00",    "25",	"",    ".",
	    ".git", "a", "~", "#",   "%value", "value", "\xff"};
	size_t n = 0;

	for (int i = rand_r(seed) % 6; i > 0; i--) {
		const char *piece =
		    pieces[(size_t)rand_r(seed) % KV_COUNT(pieces)];
		size_t length = KV_MAX(strlen(piece), 1); /* "" is a NUL */

		memcpy(buf + n, piece, length);
		n += length;
	}
	buf[n] = '\0';
	return slice_of(buf, n);
}

static void names_and_segments_correspond(void **state KV_UNUSED)
{
	char text[NAME_MAX + 1], name[NAME_MAX + sizeof NAME_BESIDE];
	uint8_t segment[NAME_MAX];
	unsigned seed = 30;
	size_t n;

	for (int i = 0; i < 50000; i++) {
		struct slice s = random_text(&seed, text);
		enum name_kind kind;

		/* As a segment, it has names that lead back to it. */
		assert_true(name_of_segment(s, name));
		assert_int_equal(name_to_segment(name, segment, &n),
				 NAME_IS_SEGMENT);
		assert_true(slice_eq(s, slice_of(segment, n)));
		memcpy(name + strlen(name), NAME_BESIDE, sizeof NAME_BESIDE);
		assert_int_equal(name_to_segment(name, segment, &n),
				 NAME_IS_BESIDE);
		assert_true(slice_eq(s, slice_of(segment, n)));
		/* As a name, it is the only one of its segment. */
		kind = name_to_segment(text, segment, &n);
		if (kind == NAME_IS_SEGMENT || kind == NAME_IS_BESIDE) {
			assert_true(
			    name_of_segment(slice_of(segment, n), name));
			assert_memory_equal(name, text, strlen(name));
			assert_string_equal(text + strlen(name),
					    kind == NAME_IS_BESIDE ? NAME_BESIDE
								   : "");
		}
	}
}

static void keys_have_the_documented_names(void **state)
{
	static const char *const keys[] = {"/100%.txt", "/.env",    "/%a%",
					   "/db/",	"/../x",    "/.git/c",
					   "/n~",	"/x%value", "/..data"};
	struct world *w = *state;
	char key[300] = "/";

	for (size_t i = 0; i < KV_COUNT(keys); i++) {
		(void)world_put(w, keys[i], "v");
	}
	assert_files(w, "%..% %..%/x %..data% %.git% %.git%/c %a% %n~% "
			"%x%25value% .env 100%.txt db db/%%");
	memset(key + 1, 'k', 255);
	assert_int_equal(try(w, op_put(key, "v")), KV_OK);
	memcpy(key + 256, "/c", 3); /* its value would have no name */
	assert_int_equal(try(w, op_put(key, "v")), KV_INVALID_KEY);
	key[256] = 'k';
	assert_int_equal(store_check(w->st, slice_str(key), 1, NULL),
			 KV_INVALID_KEY);
}

static void a_key_without_a_name_is_refused(void **state)
{
	struct world *w = *state;
	char key[1024] = "/";

	memset(key + 1, '%', 100); /* each takes three bytes when escaped */
	key[101] = '~';
	assert_int_equal(store_check(w->st, slice_str(key), 1, NULL),
			 KV_INVALID_KEY);
	for (size_t i = 0; i <= NAME_DEPTH_MAX; i++) {
		memcpy(key + 2 * i, "/k", 3);
	}
	assert_int_equal(try(w, op_put(key, "v")), KV_INVALID_KEY);
	assert_files(w, "");
}

/* ---- as a target ---- */

static void a_value_makes_room_for_children(void **state)
{
	struct world *w = *state;
	struct store_op op = op_put("/a", "1");

	assert_int_equal(world_op(w, &op), KV_OK);
	(void)world_put(w, "/a/b/c", "2");
	(void)world_put(w, "/a/b", "3");
	assert_files(w, "a a%value a/b a/b%value a/b/c");
	assert_tree(w, "/a=1 /a/b=3 /a/b/c=2");
	(void)world_delete(w, "/a/b/c");
	assert_files(w, "a a%value a/b");
	(void)world_delete(w, "/a/b");
	assert_files(w, "a");
	op.guard = STORE_GUARD_VERSION; /* the version has outlasted all that */
	op.expect = op.version;
	assert_int_equal(world_op(w, &op), KV_OK);
}

static void only_our_own_folders_go(void **state)
{
	struct world *w = *state;

	sh(w, "mkdir d/theirs");
	open_dir(w, "d?mode=0640", STORE_CREATE);
	(void)world_put(w, "/theirs/ours/k", "v");
	sh(w, "[ \"$(stat -c %a d/theirs/ours d/theirs/ours/k | xargs)\" = "
	      "'750 640' ]");
	open_dir(w, "d", STORE_CREATE);
	(void)world_delete(w, "/theirs/ours/k");
	(void)world_put(w, "/k", "v");
	assert_files(w, "k theirs");
	sh(w, "[ $(stat -c %a d/k) = 600 ]");
}

static void a_target_is_tidied_after_a_crash(void **state)
{
	struct world *w = *state;

	(void)world_put(w, "/b", "2");
	(void)world_put(w, "/b/c", "3");
	sh(w, "printf 1 >d/a%value; mv d/b/c d/b/.kvmirror-tmp-1");
	open_dir(w, "d", 0);
	assert_tree(w, "/a=1 /b=2");
	assert_files(w, "a%value b b%value b/.kvmirror-tmp-1");
	open_dir(w, "d", STORE_CREATE);
	assert_tree(w, "/a=1 /b=2");
	assert_files(w, "a b");
}

static void a_value_beside_no_folder_is_still_its_key(void **state)
{
	struct world *w = *state;
	struct store_op op = op_put("/a", "new");

	sh(w, "printf old >d/a%value");
	op.guard = STORE_GUARD_ABSENT;
	assert_int_equal(try(w, op), KV_KEY_EXISTS);
	(void)world_delete(w, "/a");
	assert_files(w, "");
}

static void a_value_makes_no_room_at_the_cost_of_another(void **state)
{
	struct world *w = *state;

	sh(w, "printf 1 >d/a; printf 2 >d/a%value");
	assert_int_equal(try(w, op_put("/a/b", "3")), KV_DENIED);
	sh(w, "[ $(cat d/a d/a%value) = 12 ]");
}

static void nothing_is_tidied_behind_a_link(void **state)
{
	struct world *w = *state;

	sh(w, "mkdir d/real; touch d/real/.kvmirror-tmp-1; ln -s real d/link");
	open_dir(w, "d?prefix=/link", STORE_CREATE);
	assert_tree(w, "");
	assert_files(w, "link real real/.kvmirror-tmp-1");
}

static void a_target_needs_its_parent_folder(void **state)
{
	struct world *w = *state;

	sh(w, "mkdir disk");
	open_dir(w, "disk/d", STORE_CREATE);
	sh(w, "rmdir disk");
	assert_int_equal(try(w, op_put("/a", "1")), KV_NOT_REACHABLE);
	assert_int_equal(try(w, op_delete("/a")), KV_NOT_REACHABLE);
	assert_int_equal(try_open(w, "disk/d", STORE_CREATE), KV_BAD_ARGUMENT);
	sh(w, "[ ! -e disk ]; touch file; ln -s loop loop");
	assert_int_equal(try_open(w, "file", STORE_CREATE), KV_BAD_ARGUMENT);
	assert_int_equal(try_open(w, "loop", STORE_CREATE), KV_BAD_ARGUMENT);
}

static void nothing_is_written_through_a_link(void **state)
{
	struct world *w = *state;

	sh(w, "mkdir out; printf old >out/f; ln -s ../out d/l; "
	      "ln -s ../out/f d/f; ln out/f d/hard; mkfifo d/p");
	assert_int_equal(try(w, op_put("/l/f", "new")), KV_DENIED);
	assert_int_equal(try(w, op_put("/l/x/y", "new")), KV_DENIED);
	assert_int_equal(try(w, op_put("/f", "new")), KV_DENIED);
	assert_int_equal(try(w, op_put("/p", "new")), KV_DENIED);
	assert_int_equal(try(w, op_put("/p/x", "new")), KV_DENIED);
	assert_int_equal(try(w, op_delete("/l/f")), KV_DENIED);
	assert_int_equal(try(w, op_put("/hard", "new")), KV_OK);
	sh(w, "[ $(ls -A out) = f ] && [ $(cat out/f) = old ]");
	assert_files(w, "f hard l p");
}

static void an_edit_that_keeps_size_and_time_is_noticed(void **state)
{
	struct world *w = *state;
	struct store_op op = op_put("/a", "1");
	struct puller p;

	assert_int_equal(world_op(w, &op), KV_OK);
	puller_start(w, &p, "", 0);
	sh(w, "touch -r d/a then; printf 2 >d/a; touch -r then d/a");
	op.guard = STORE_GUARD_VERSION;
	op.expect = op.version;
	assert_int_equal(world_op(w, &op), KV_KEY_MODIFIED);
	assert_next(w, &p, "/a=2");
	puller_close(w, &p);
}

/* ---- as a source ---- */

static void odd_files_are_left_out_or_reported(void **state)
{
	struct world *w = *state;

	sh(w, "printf s >secret; cd d; mkdir .git x y; printf 1 >a; "
	      "touch .git/config x/.git a~ .a.swp '#a#' a%value; mkfifo fifo; "
	      "ln -s a in; ln -s ../secret out; ln -s .git/config git; "
	      "ln -s loop loop; ln -s . up; ln -s ../y x/y; ln -s ../x y/x");
	assert_unreadable(w, "/fifo /git /loop /out /up /x/y/x /y/x/y");
	assert_tree(
	    w, "/a=1 /fifo= /git= /in=1 /loop= /out= /up= /x/y/x= /y/x/y=");
}

static void names_of_no_key_are_unreadable(void **state)
{
	struct world *w = *state;
	struct store_page *page;

	sh(w, "cd d; mkdir b%value s; touch s/%value b%value/k; "
	      "for p in 1 2 3 4 5 6 7 8; do mkfifo $p; touch $p%value; done; "
	      "deep=$(printf 'x/%.0s' $(seq 256)); mkdir -p $deep; "
	      "touch $deep/k");
	open_dir(w, "d", STORE_AS_SOURCE);
	page = world_scan(w, &(struct store_scan){.names_only = true});
	assert_non_null(page);
	assert_int_equal(page->n, 11); /* the FIFOs come first */
	assert_true(slice_eq(page->pairs[8].key, slice_str("/b")));
	assert_true(slice_eq(page->pairs[9].key, slice_str("/s/%value")));
	assert_int_equal(page->pairs[10].key.n, 2 * 257);
	for (size_t i = 0; i < page->n; i++) {
		struct store_page *named = world_scan(
		    w, &(struct store_scan){.keys = &page->pairs[i].key,
					    .n_keys = 1});

		assert_true(page->pairs[i].unreadable);
		assert_non_null(named);
		assert_true(named->n == 1 && named->pairs[0].unreadable);
		store_page_free(named);
	}
	store_page_free(page);
}

static void an_unreadable_prefix_is_not_an_empty_one(void **state)
{
	static const char *const stores[] = {"d?prefix=/p", "d?prefix=/p/q"};
	struct world *w = *state;

	sh(w, "mkdir -p out/q; touch out/q/k; ln -s ../out d/p");
	for (size_t i = 0; i < KV_COUNT(stores); i++) {
		open_dir(w, stores[i], 0);
		assert_null(world_scan(w, &(struct store_scan){0}));
		assert_int_equal(w->err.status, KV_DENIED);
	}
}

static void a_huge_file_is_neither_absent_nor_replaced(void **state)
{
	struct world *w = *state;
	struct slice key = slice_str("/a");
	struct store_op op = op_put("/a", "1");
	struct store_page *page;

	assert_int_equal(world_op(w, &op), KV_OK);
	sh(w, "truncate -s 65M d/a");
	assert_unreadable(w, "/a");
	page = world_scan(w, &(struct store_scan){.keys = &key, .n_keys = 1});
	assert_non_null(page);
	assert_true(page->n == 1 && page->pairs[0].unreadable);
	store_page_free(page);
	op.guard = STORE_GUARD_VERSION;
	op.expect = op.version;
	assert_int_equal(try(w, op), KV_TOO_LARGE);
	sh(w, "[ $(stat -c %s d/a) -gt 1 ]");
}

static void denied_files_are_unreadable(void **state)
{
	struct world *w = *state;

	sh(w, "chmod 755 . d; cd d; mkdir shut kept; touch f shut/k; "
	      "chmod 0 f shut; chmod 555 kept");
	if (getuid() == 0 && seteuid(65534) != 0) {
		print_message("SKIP: cannot act as another user\n");
		skip();
	}
	assert_unreadable(w, "/f /shut");
	assert_int_equal(try(w, op_put("/kept/k", "v")), KV_DENIED);
}

static void a_swapped_link_is_followed(void **state)
{
	struct world *w = *state;
	struct puller p;

	sh(w, "mkdir -p 1/c 2/c; printf old >2/c/a; printf new >1/c/a; "
	      "printf 1 >1/c/b; ln -s 1 now");
	open_dir(w, "now/c?quiet=20&poll=1h", 0);
	puller_start(w, &p, "", 0);
	sh(w, "ln -s 2 next; mv -T next now");
	assert_next(w, &p, "/a=old -/b");
	assert_true(p.batch->changes[1].inferred);
	sh(w, "mkdir -p new/deep; printf 1 >new/deep/k; mv new 2/c");
	assert_next(w, &p, "/new/deep/k=1");
	sh(w, "printf 2 >k; mv k 2/c/new/deep");
	assert_next(w, &p, "/new/deep/k=2");
	sh(w, "rm now");
	puller_ask(&p, 0);
	assert_int_equal(puller_wait(w, &p), KV_NOT_REACHABLE);
	puller_close(w, &p);
}

static void a_config_map_is_followed(void **state)
{
	struct world *w = *state;
	struct puller p;

	sh(w, "cd d; for v in 1 2; do mkdir -p ..2026_$v/s; "
	      "printf $v | tee ..2026_$v/a >..2026_$v/s/b; done; "
	      "ln -s ..2026_1 ..data; ln -s ..data/a ..data/s .");
	assert_tree(w, "/a=1 /s/b=1");
	puller_start(w, &p, "", 0);
	sh(w, "cd d; ln -s ..2026_2 ..data_tmp; mv -T ..data_tmp ..data");
	assert_next(w, &p, "/a=2 /s/b=2");
	puller_close(w, &p);
}

/* ---- places and memory ---- */

static bool overlaps(struct world *w, const char *rest)
{
	struct store *other;
	char uri[256];
	bool overlap;

	(void)snprintf(uri, sizeof uri, "dir:%s/%s", w->dir, rest);
	assert_int_equal(store_name(&w->registry, uri, &other, &w->err), KV_OK);
	overlap = store_overlap(w->st, other);
	assert_int_equal(store_overlap(other, w->st), overlap);
	store_forget(other);
	return overlap;
}

static void a_folder_inside_another_overlaps(void **state)
{
	struct world *w = *state;
	char path[128];

	sh(w, "ln -s d link");
	assert_true(overlaps(w, "d/") && overlaps(w, "link/new/deep"));
	assert_true(overlaps(w, ".") && overlaps(w, ".?prefix=/d/x"));
	assert_false(overlaps(w, "dd") || overlaps(w, ".?prefix=/e"));
	(void)snprintf(path, sizeof path, "%s/link/state", w->dir);
	assert_true(store_has_file(w->st, path));
	(void)snprintf(path, sizeof path, "%s/d/.git/state", w->dir);
	assert_false(store_has_file(w->st, path) ||
		     store_has_file(w->st, w->path));
}

static int use_once(void *ctx)
{
	struct world w = {0};
	struct store_scan scan = {0};
	int rv = KV_NO_MEMORY;

	test_loop_open(&w.loop);
	if (w.loop.sched != NULL &&
	    (rv = store_register(&w.registry, &store_dir_ops, &w.err)) ==
		KV_OK) {
		rv = store_open(&w.registry, w.loop.sched, ctx, STORE_CREATE,
				&w.st, &w.err);
	}
	rv = rv == KV_OK ? try(&w, op_put("/a/b", "1")) : rv;
	if (rv == KV_OK) {
		store_page_free(world_scan(&w, &scan));
		rv = w.err.status;
	}
	rv = rv == KV_OK ? try(&w, op_delete("/a/b")) : rv;
	world_close(&w);
	store_registry_free(&w.registry);
	test_loop_close(&w.loop);
	return rv;
}

static void any_allocation_may_fail(void **state KV_UNUSED)
{
	struct world w = {.dir = "/tmp/kvmirror-dir-XXXXXX"};
	char uri[128];

	assert_non_null(mkdtemp(w.dir));
	(void)snprintf(uri, sizeof uri, "dir:%s?prefix=/p", w.dir);
	assert_true(sweep_run(use_once, uri) > 20);
	sh(&w, "rmdir \"$PWD\""); /* it is empty again */
}

static bool is_same_path(const char *glob, struct slice path)
{
	return slice_eq(slice_str(glob), path);
}

static int exclude_once(void *ctx)
{
	char glob[] = "/secret.txt", file[SLICE_PRINT_MAX];
	char *globs[] = {glob};
	struct world w = {0};
	struct store_scan scan = {0};
	struct store_page *page = NULL;
	int rv = KV_NO_MEMORY;

	test_loop_open(&w.loop);
	if (w.loop.sched != NULL) {
		rv = store_register(&w.registry, &store_dir_ops, &w.err);
	}
	if (rv == KV_OK) {
		rv = store_open(&w.registry, w.loop.sched, ctx, 0, &w.st,
				&w.err);
	}
	if (rv == KV_OK &&
	    !store_exclude_files(
		w.st, (struct store_globs){globs, 1, is_same_path})) {
		rv = KV_NO_MEMORY;
	}
	if (rv == KV_OK) {
		page = world_scan(&w, &scan);
		rv = w.err.status;
	}
	if (page != NULL) {
		assert_int_equal(page->n, 0);
		assert_true(store_find_excluded_file(w.st, slice_str("/secret"),
						     STORE_FILES_LISTED, file));
	}
	store_page_free(page);
	world_close(&w);
	store_registry_free(&w.registry);
	test_loop_close(&w.loop);
	return rv;
}

static void a_file_stays_excluded_if_memory_is_out(void **state KV_UNUSED)
{
	struct world w = {.dir = "/tmp/kvmirror-dir-XXXXXX"};
	char uri[128];

	assert_non_null(mkdtemp(w.dir));
	sh(&w, "echo 1 >secret.txt");
	(void)snprintf(uri, sizeof uri, "dir:%s?strip=txt", w.dir);
	assert_true(sweep_run(exclude_once, uri) > 20);
	sh(&w, "rm secret.txt && rmdir \"$PWD\"");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(names_and_segments_correspond),
	    in_a_folder(keys_have_the_documented_names),
	    in_a_folder(a_key_without_a_name_is_refused),
	    in_a_folder(a_value_makes_room_for_children),
	    in_a_folder(only_our_own_folders_go),
	    in_a_folder(a_target_is_tidied_after_a_crash),
	    in_a_folder(a_value_beside_no_folder_is_still_its_key),
	    in_a_folder(a_value_makes_no_room_at_the_cost_of_another),
	    in_a_folder(nothing_is_tidied_behind_a_link),
	    in_a_folder(a_target_needs_its_parent_folder),
	    in_a_folder(nothing_is_written_through_a_link),
	    in_a_folder(an_edit_that_keeps_size_and_time_is_noticed),
	    in_a_folder(odd_files_are_left_out_or_reported),
	    in_a_folder(names_of_no_key_are_unreadable),
	    in_a_folder(an_unreadable_prefix_is_not_an_empty_one),
	    in_a_folder(a_huge_file_is_neither_absent_nor_replaced),
	    in_a_folder(denied_files_are_unreadable),
	    in_a_folder(a_swapped_link_is_followed),
	    in_a_folder(a_config_map_is_followed),
	    in_a_folder(a_folder_inside_another_overlaps),
	    cmocka_unit_test(any_allocation_may_fail),
	    cmocka_unit_test(a_file_stays_excluded_if_memory_is_out),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
