/* test_secret.c: files of passwords: what is warned of, and when another one is
 * taken. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "store/base/log.h"
#include "store/net/secret.h"

static const struct option_row rows[] = {
    {"password", OPTION_STR, NULL, NULL, true, ""},
    SERVERS_OPTIONS,
    {NULL, OPTION_STR, NULL, NULL, false, NULL},
};

struct world {
	char dir[64];
	char path[80];
	char said[4096]; /* the log */
	struct secret secret;
};

static void catch_line(void *ctx, const char *line, size_t n)
{
	struct world *w = ctx;
	size_t at = strlen(w->said);

	assert_true(at + n < sizeof w->said);
	memcpy(w->said + at, line, n);
	w->said[at + n] = '\0';
}

static int set_up(void **state)
{
	static struct world w;

	memset(&w, 0, sizeof w);
	strcpy(w.dir, "/tmp/kv-secret-XXXXXX");
	assert_non_null(mkdtemp(w.dir));
	(void)snprintf(w.path, sizeof w.path, "%s/password", w.dir);
	log_set_sink(catch_line, &w);
	*state = &w;
	return 0;
}

static int tear_down(void **state)
{
	struct world *w = *state;

	log_set_sink(NULL, NULL);
	secret_free(&w->secret);
	(void)unlink(w->path);
	assert_int_equal(rmdir(w->dir), 0);
	return 0;
}

/* As secrets are mounted: another file takes the name. */
static void put(const struct world *w, const char *text, mode_t mode)
{
	char fresh[100];
	FILE *f;

	(void)snprintf(fresh, sizeof fresh, "%s.new", w->path);
	f = fopen(fresh, "w");
	assert_non_null(f);
	assert_true(fputs(text, f) >= 0);
	assert_int_equal(fclose(f), 0);
	assert_int_equal(chmod(fresh, mode), 0);
	assert_int_equal(rename(fresh, w->path), 0);
}

static int take(struct world *w, struct kv_err *err)
{
	char name[] = "password";
	char at[100];
	struct option_value given = {name, at};
	struct servers_text text = {
	    .who = "test", .rows = rows, .given = &given, .n_given = 1};

	(void)snprintf(at, sizeof at, "file:%s", w->path);
	secret_free(&w->secret);
	w->secret = (struct secret){.name = "password"};
	return secret_read(&text, &w->secret, err);
}

static void another_one_is_taken(void **state)
{
	struct world *w = *state;

	put(w, "one\n", 0600);
	assert_int_equal(take(w, NULL), KV_OK);
	assert_false(secret_renew(&w->secret));
	put(w, "one\r\n", 0600);
	assert_false(secret_renew(&w->secret));
	put(w, "two", 0600);
	assert_true(secret_renew(&w->secret));
	assert_string_equal(w->secret.text, "two");
	assert_string_equal(w->secret.before, "one");
	/* Whose call was refused with the first one may try again. */
	assert_true(secret_is_newer(&w->secret, 0));
	assert_false(secret_is_newer(&w->secret, 1));
	assert_int_equal(unlink(w->path), 0);
	assert_false(secret_renew(&w->secret));
	assert_non_null(strstr(w->said, "cannot be reloaded"));
	put(w, "three", 0600);
	assert_true(secret_renew(&w->secret));
	assert_null(strstr(w->said, "two"));
	assert_null(strstr(w->said, "three"));
}

/* systemd replaces credentials when a service reloads. */
static void a_credential_is_read_again(void **state)
{
	struct world *w = *state;
	char name[] = "password", at[] = "cred:secret";
	struct option_value given = {name, at};
	struct servers_text text = {
	    .who = "test", .rows = rows, .given = &given, .n_given = 1};
	char path[sizeof w->path];

	assert_int_equal(setenv("CREDENTIALS_DIRECTORY", w->dir, 1), 0);
	memcpy(path, w->path, sizeof path);
	(void)snprintf(w->path, sizeof w->path, "%s/secret", w->dir);
	put(w, "one\n", 0600);
	w->secret = (struct secret){.name = "password"};
	assert_int_equal(secret_read(&text, &w->secret, NULL), KV_OK);
	assert_string_equal(w->secret.text, "one");
	put(w, "two\n", 0600);
	assert_true(secret_renew(&w->secret));
	assert_string_equal(w->secret.text, "two");
	(void)unlink(w->path);
	memcpy(w->path, path, sizeof path);
	(void)unsetenv("CREDENTIALS_DIRECTORY");
}

static bool is_one_line(const char *text)
{
	return strchr(text, '\n') == NULL;
}

static void a_further_line_is_named(void **state)
{
	struct world *w = *state;

	put(w, "one\n", 0600);
	assert_int_equal(take(w, NULL), KV_OK);
	w->secret.fits = is_one_line;
	w->secret.expected = "a token";
	put(w, "two\n\n", 0600);
	assert_true(secret_renew(&w->secret));
	assert_string_equal(w->secret.text, "two");
	put(w, "\nthree\n", 0600);
	assert_false(secret_renew(&w->secret));
	assert_non_null(strstr(w->said, "has more than one line"));
}

static void who_may_read_it(void **state)
{
	struct world *w = *state;
	static const char warning[] = "readable by every user";

	assert_int_equal(chmod(w->dir, 0755), 0);
	put(w, "one", 0640);
	assert_int_equal(take(w, NULL), KV_OK);
	assert_null(strstr(w->said, warning));
	/* A folder above it keeps others out. */
	put(w, "one", 0644);
	assert_int_equal(chmod(w->dir, 0700), 0);
	assert_int_equal(take(w, NULL), KV_OK);
	assert_null(strstr(w->said, warning));
	assert_int_equal(chmod(w->dir, 0755), 0);
	assert_int_equal(take(w, NULL), KV_OK);
	assert_non_null(strstr(w->said, warning));
	/* Once. */
	w->said[0] = '\0';
	assert_int_equal(take(w, NULL), KV_OK);
	assert_string_equal(w->said, "");
}

/* What servers_warn says of a URI with these. */
static const char *warned(struct world *w, const char *scheme, char *endpoint,
			  const char *skip, bool credentials)
{
	char name[] = "insecure_skip_verify";
	char value[8];
	struct option_value given = {name, value};
	struct servers_text text = {.who = "test",
				    .rows = rows,
				    .given = &given,
				    .n_given = skip != NULL,
				    .endpoints = &endpoint,
				    .n_endpoints = 1,
				    .default_port = "1",
				    .scheme = scheme,
				    .tls_scheme = "tests"};
	struct servers s;

	(void)snprintf(value, sizeof value, "%s", skip == NULL ? "" : skip);
	w->said[0] = '\0';
	assert_int_equal(servers_read(&text, &s, NULL), KV_OK);
	servers_warn(&text, &s, credentials);
	servers_free(&s);
	return w->said;
}

static void who_stands_between(void **state)
{
	struct world *w = *state;
	char near[][16] = {"localhost:2", "127.0.0.9", "[::1]:2"};
	char far[] = "db.example:2";
	char look_near[][24] = {"127.example.com:2", "localhost.corp:2"};

	for (size_t i = 0; i < KV_COUNT(near); i++) {
		assert_string_equal(warned(w, "test", near[i], NULL, true), "");
	}
	for (size_t i = 0; i < KV_COUNT(look_near); i++) {
		assert_non_null(
		    strstr(warned(w, "test", look_near[i], NULL, true),
			   "unencrypted"));
	}
	assert_string_equal(warned(w, "test", far, NULL, false), "");
	assert_string_equal(warned(w, "tests", far, NULL, true), "");
	assert_string_equal(warned(w, "tests", far, "no", true), "");
	assert_non_null(
	    strstr(warned(w, "test", far, NULL, true), "unencrypted"));
	assert_string_equal(warned(w, "test", far, NULL, true), "");
	assert_non_null(strstr(warned(w, "tests", far, "yes", false),
			       "insecure_skip_verify"));
	assert_string_equal(warned(w, "tests", far, "yes", false), "");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(a_credential_is_read_again, set_up,
					    tear_down),
	    cmocka_unit_test_setup_teardown(another_one_is_taken, set_up,
					    tear_down),
	    cmocka_unit_test_setup_teardown(a_further_line_is_named, set_up,
					    tear_down),
	    cmocka_unit_test_setup_teardown(who_may_read_it, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(who_stands_between, set_up,
					    tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
