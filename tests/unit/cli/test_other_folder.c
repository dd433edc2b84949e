/* test_other_folder.c: somebody else's backend is treated as a folder if it has
 * `tree_path`, whatever its name. Each test runs with `dir:` and with a copy of
 * that backend, `tree:`. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/cli/cli.h"
#include "store/dir/dir.h"
#include "store/sqlite/sqlite.h"
#include "store/store_ops.h"

#define WORDS_MAX 12

static struct store_registry registry;
static const char *scheme; /* of the folder in the running test */
static char home[64];
static char printed[16384]; /* by the last command, on both streams */

static void write_file(const char *path, const char *text)
{
	FILE *f = fopen(path, "w");

	assert_non_null(f);
	assert_true(fputs(text, f) >= 0);
	assert_int_equal(fclose(f), 0);
}

static int run_words(int argc, char **argv)
{
	int streams[] = {dup(STDOUT_FILENO), dup(STDERR_FILENO)};
	int fd = open("printed", O_RDWR | O_CREAT | O_TRUNC, 0600);
	ssize_t n;
	int code;

	assert_true(fd >= 0);
	(void)fflush(NULL);
	(void)dup2(fd, STDOUT_FILENO);
	(void)dup2(fd, STDERR_FILENO);
	code = cli_main(&registry, argc, argv);
	(void)fflush(NULL);
	(void)dup2(streams[0], STDOUT_FILENO);
	(void)dup2(streams[1], STDERR_FILENO);
	(void)close(streams[0]);
	(void)close(streams[1]);
	n = pread(fd, printed, sizeof printed - 1, 0);
	(void)close(fd);
	assert_true(n >= 0);
	printed[n] = '\0';
	return code;
}

/* Runs kvmirror with the words of `command`, and checks its exit code. */
static void run(int code, const char *command)
{
	char *line = kv_asprintf("kvmirror %s", command);
	char *argv[WORDS_MAX + 1] = {0};
	char *rest = line;
	int argc = 0;

	while (rest != NULL) {
		assert_true(argc < WORDS_MAX);
		argv[argc++] = strsep(&rest, " ");
	}
	if (run_words(argc, argv) != code) {
		fail_msg("`%s` has not ended with %d: %s", command, code,
			 printed);
	}
	kv_free(line);
}

static void expect_printed(const char *text)
{
	if (strstr(printed, text) == NULL) {
		fail_msg("\"%s\" is not in: %s", text, printed);
	}
}

/* Writes a configuration that mirrors the folder into target.db. */
static void configure(const char *folder)
{
	char *text = kv_asprintf("state: state.db\n"
				 "routes:\n"
				 "- name: app\n"
				 "  source: %s:%s\n"
				 "  target: sqlite:target.db\n",
				 scheme, folder);

	write_file("app.yaml", text);
	kv_free(text);
}

/* Without -c, the name of the state file comes from the two URIs. */
static void sync_folder(const char *folder)
{
	char *command =
	    kv_asprintf("sync %s:%s sqlite:target.db", scheme, folder);

	run(CLI_OK, command);
	kv_free(command);
}

static void check_wants_folder(void **state)
{
	(void)state;
	configure("keys");
	run(CLI_OK, "check -c app.yaml");
	configure("keys/a");
	run(CLI_USAGE, "check -c app.yaml");
	expect_printed("keys/a: not a folder");
}

/* Only a route that still has its ledger deletes the copy of `a`. */
static void expect_only_b_at_target(void)
{
	run(CLI_OK, "store get sqlite:target.db /b");
	run(CLI_DIFFERENT, "store get sqlite:target.db /a");
}

static void moved_folder_keeps_ledger(void **state)
{
	(void)state;
	configure("keys");
	run(CLI_OK, "sync -c app.yaml");
	assert_int_equal(rename("keys", "moved"), 0);
	assert_int_equal(unlink("moved/a"), 0);
	configure("moved");
	run(CLI_OK, "sync -c app.yaml");
	expect_only_b_at_target();
}

/* git-sync points one link at a new folder for each commit. */
static void swapped_link_keeps_state_file(void **state)
{
	(void)state;
	assert_int_equal(symlink(".", "current"), 0);
	sync_folder("current/keys");
	assert_int_equal(mkdir("next", 0700), 0);
	assert_int_equal(mkdir("next/keys", 0700), 0);
	write_file("next/keys/b", "2");
	assert_int_equal(unlink("current"), 0);
	assert_int_equal(symlink("next", "current"), 0);
	sync_folder("current/keys");
	expect_only_b_at_target();
}

/* A folder is usually a checkout, so no command may write saved values to it.
 */
static void saved_values_go_to_target(void **state)
{
	(void)state;
	run(CLI_OK, "store put sqlite:target.db /a other");
	configure("keys");
	run(CLI_OK, "sync -c app.yaml");
	run(CLI_OK, "status -c app.yaml --json");
	expect_printed("\"overwrites\":\"target\"");
	run(CLI_OK, "status --state state.db --json");
	expect_printed("\"overwrites\":\"target\"");
}

static int enter_home(void **state)
{
	(void)state;
	(void)snprintf(home, sizeof home, "/tmp/kv-other-folder-XXXXXX");
	assert_non_null(mkdtemp(home));
	assert_int_equal(chdir(home), 0);
	assert_int_equal(setenv("XDG_STATE_HOME", home, 1), 0);
	assert_int_equal(mkdir("keys", 0700), 0);
	write_file("keys/a", "1");
	write_file("keys/b", "2");
	return 0;
}

static int remove_entry(const char *path, const struct stat *sb, int type,
			struct FTW *ftw)
{
	(void)sb;
	(void)type;
	(void)ftw;
	return remove(path);
}

static int remove_home(void **state)
{
	(void)state;
	assert_int_equal(chdir("/"), 0);
	return nftw(home, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

#define TEST(name) \
	cmocka_unit_test_setup_teardown(name, enter_home, remove_home)

int main(void)
{
	static const char *const schemes[] = {"tree", NULL};
	const struct CMUnitTest tests[] = {
	    TEST(check_wants_folder),
	    TEST(moved_folder_keeps_ledger),
	    TEST(swapped_link_keeps_state_file),
	    TEST(saved_values_go_to_target),
	};
	struct store_ops copy = store_dir_ops;
	int failed;

	copy.name = "tree";
	copy.schemes = schemes;
	assert_int_equal(store_register(&registry, &copy, NULL), KV_OK);
	assert_int_equal(store_register(&registry, &store_dir_ops, NULL),
			 KV_OK);
	assert_int_equal(store_register(&registry, &store_sqlite_ops, NULL),
			 KV_OK);

	scheme = "dir";
	failed = cmocka_run_group_tests_name(scheme, tests, NULL, NULL);
	scheme = "tree";
	failed += cmocka_run_group_tests_name(scheme, tests, NULL, NULL);
	store_registry_free(&registry);
	return failed;
}
