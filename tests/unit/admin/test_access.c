/* test_access.c: who may do what at admin.listen, as a table. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/admin/access.h"

#define TOKEN "secret\n" /* as in its file */
#define GOOD "Bearer secret"

enum { LOOPBACK = 1, HAS_TOKEN = 2, HAS_CA = 4, CERT = 8 };

static const struct {
	unsigned flags;
	enum api_right right;
	const char *host;
	const char *authorization;
	unsigned status;
} rows[] = {
    /* Host */
    {LOOPBACK, API_READ, "localhost:1", NULL, 0},
    {LOOPBACK, API_READ, "127.0.0.2", NULL, 0},
    {LOOPBACK, API_READ, "[::1]:24081", NULL, 0},
    {LOOPBACK, API_READ, "LOCALHOST", NULL, 0},
    {LOOPBACK, API_READ, "proxy.example.com", NULL, 0},
    {LOOPBACK, API_READ, "10.0.0.5:80", NULL, 0}, /* where it listens */
    {LOOPBACK, API_READ, NULL, NULL, 421},
    {LOOPBACK, API_READ, "", NULL, 421},
    {LOOPBACK, API_READ, ":80", NULL, 421},
    {LOOPBACK, API_READ, "localhost.example.com", NULL, 421},
    {LOOPBACK, API_READ, "127.0.0.1.example.com", NULL, 421},
    {LOOPBACK, API_READ, "example.com", NULL, 421},
    {LOOPBACK, API_PROBE, "example.com", NULL, 421},
    {LOOPBACK | HAS_TOKEN, API_COMMAND, "example.com", GOOD, 421},
    /* loopback: reading is free, commands are not */
    {LOOPBACK, API_COMMAND, "localhost", NULL, 403},
    {LOOPBACK, API_COMMAND, "localhost", GOOD, 403},
    {LOOPBACK | HAS_TOKEN, API_READ, "localhost", NULL, 0},
    {LOOPBACK | HAS_TOKEN, API_COMMAND, "localhost", NULL, 401},
    {LOOPBACK | HAS_TOKEN, API_COMMAND, "localhost", GOOD, 0},
    {LOOPBACK | HAS_TOKEN, API_COMMAND, "localhost", "bearer secret", 0},
    {LOOPBACK | HAS_TOKEN, API_COMMAND, "localhost", "Basic secret", 401},
    {LOOPBACK | HAS_TOKEN, API_COMMAND, "localhost", "Bearer ", 401},
    {LOOPBACK | HAS_TOKEN, API_COMMAND, "localhost", "Bearer secre", 401},
    {LOOPBACK | HAS_TOKEN, API_COMMAND, "localhost", "Bearer secrets", 401},
    {LOOPBACK | HAS_TOKEN, API_COMMAND, "localhost", "Bearer Secret", 401},
    {LOOPBACK | HAS_TOKEN, API_READ, "localhost", "Bearer wrong", 401},
    {LOOPBACK | HAS_CA, API_COMMAND, "localhost", NULL, 401},
    {LOOPBACK | HAS_CA | CERT, API_COMMAND, "localhost", NULL, 0},
    /* elsewhere nothing is free but the page */
    {HAS_TOKEN, API_PAGE, "localhost", NULL, 0},
    {HAS_TOKEN, API_PROBE, "localhost", NULL, 401},
    {HAS_TOKEN, API_READ, "localhost", NULL, 401},
    {HAS_TOKEN, API_READ, "localhost", GOOD, 0},
    {HAS_TOKEN, API_COMMAND, "localhost", GOOD, 0},
    {HAS_TOKEN | HAS_CA | CERT, API_COMMAND, "localhost", NULL, 0},
    {HAS_TOKEN | HAS_CA, API_COMMAND, "localhost", GOOD, 0},
    {HAS_CA, API_READ, "localhost", GOOD, 401},
};

static void test_table(void **state)
{
	char name[] = "proxy.example.com", file[] = "file",
	     listen[] = "10.0.0.5:24081";
	char *hosts[] = {name};

	(void)state;
	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		unsigned flags = rows[i].flags, status;
		struct conf_listen conf = {
		    .listen = listen,
		    .token_file = (flags & HAS_TOKEN) != 0 ? file : NULL,
		    .client_ca_file = (flags & HAS_CA) != 0 ? file : NULL,
		    .hosts = hosts,
		    .n_hosts = 1};
		struct access_rules rules = {
		    .conf = &conf,
		    .loopback = (flags & LOOPBACK) != 0,
		    .token = (flags & HAS_TOKEN) != 0 ? TOKEN : NULL};
		struct access_request r = {.right = rows[i].right,
					   .host = rows[i].host,
					   .authorization =
					       rows[i].authorization,
					   .client_cert = (flags & CERT) != 0};
		struct kv_err err = {0};

		status = access_check(&rules, &r, &err);
		if (status != rows[i].status) {
			fail_msg("row %zu: %u, expected %u: %s", i, status,
				 rows[i].status, err.text);
		}
		assert_int_equal(status != 0, err.text[0] != '\0');
	}
}

/* A token file that became unreadable: no token is good, not every one. */
static void test_no_token(void **state)
{
	char file[] = "file", listen[] = "0.0.0.0:1";
	struct conf_listen conf = {.listen = listen, .token_file = file};
	struct access_rules rules = {.conf = &conf};
	struct access_request r = {
	    .right = API_READ, .host = "localhost", .authorization = "Bearer "};
	struct kv_err err = {0};

	(void)state;
	assert_int_equal(access_check(&rules, &r, &err), 401);
	rules.token = "\n";
	assert_int_equal(access_check(&rules, &r, &err), 401);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_table),
	    cmocka_unit_test(test_no_token),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
