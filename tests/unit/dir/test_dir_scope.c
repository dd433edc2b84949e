/* test_dir_scope.c: a scan of one directory reads only that part of the folder.
 */
#include "tests/unit/dir/test_dir_world.h"

static uint64_t bytes_read_so_far(void)
{
	FILE *io = fopen("/proc/self/io", "r");
	char line[64];

	assert_non_null(io);
	assert_non_null(fgets(line, sizeof line, io));
	(void)fclose(io);
	return strtoull(line + strlen("rchar: "), NULL, 10);
}

/* Compares the names of one page with a list. */
static void assert_page(struct world *w, struct store_scan req,
			const char *keys)
{
	struct store_page *page = world_scan(w, &req);
	char text[512] = "";
	int n = 0;

	assert_non_null(page);
	for (size_t i = 0; i < page->n; i++) {
		n += snprintf(text + n, sizeof text - (size_t)n, "%s%.*s",
			      n == 0 ? "" : " ", (int)page->pairs[i].key.n,
			      page->pairs[i].key.p);
	}
	store_page_free(page);
	assert_string_equal(text, keys);
}

static void other_directories_are_not_read(void **state)
{
	struct world *w = *state;
	uint64_t before;

	sh(w, "mkdir d/a d/b && echo 1 >d/a/1 && truncate -s 8M d/b/large");
	before = bytes_read_so_far();
	assert_page(w, (struct store_scan){.dir = slice_str("/a")}, "/a/1");
	assert_true(bytes_read_so_far() - before < 1000000);
}

static void a_later_page_of_another_directory_is_complete(void **state)
{
	struct world *w = *state;

	sh(w, "mkdir d/a d/b && touch d/a/1 d/a/2 d/b/1 d/b/2");
	assert_page(w, (struct store_scan){.dir = slice_str("/a"), .limit = 1},
		    "/a/1");
	assert_page(w, (struct store_scan){.after = slice_str("/a/1")},
		    "/a/2 /b/1 /b/2");
	sh(w, "rm d/a/1 d/b/1");
	assert_page(w, (struct store_scan){.dir = slice_str("/a")}, "/a/2");
	assert_page(w, (struct store_scan){.after = slice_str("/a/1")},
		    "/a/2 /b/2");
}

/* The file is unusable, because it has a key in common with another one. */
static void a_clash_beside_the_directory_counts(void **state)
{
	struct world *w = *state;

	sh(w, "mkdir d/a && echo 1 >d/a/c && echo '{\"b\": {\"k\": 1}, \"c\": "
	      "2}' >d/a.json");
	open_dir(w, "d?expand=json", 0);
	assert_page(
	    w,
	    (struct store_scan){.dir = slice_str("/a/b"), .names_only = true},
	    "");
}

static void each_read_sees_the_present_folder(void **state)
{
	struct world *w = *state;
	struct slice key = slice_str("/a/b/k");
	struct store_scan req = {.keys = &key, .n_keys = 1};
	struct store_page *page;

	sh(w, "mkdir -p d/a/b && printf old >d/a/b/k");
	assert_page(w, req, "/a/b/k");
	sh(w, "mv d/a moved && mkdir -p d/a/b && printf new >d/a/b/k");
	page = world_scan(w, &req);
	assert_non_null(page);
	assert_true(slice_eq(page->pairs[0].value, slice_str("new")));
	store_page_free(page);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    in_a_folder(other_directories_are_not_read),
	    in_a_folder(a_later_page_of_another_directory_is_complete),
	    in_a_folder(a_clash_beside_the_directory_counts),
	    in_a_folder(each_read_sees_the_present_folder),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
