/* test_share.c: who shares a client, and who does not; what makes two sets of
 * servers the same. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "store/base/mem.h"
#include "store/net/servers.h"

struct client {
	int x;
	struct share share;
};

static void key_of(struct share_key *k, const char *a, const char *b)
{
	memset(k, 0, sizeof *k);
	share_key_add(k, a);
	share_key_add(k, b);
	assert_false(k->failed);
}

static struct share *find(struct share_table *t, const char *a, const char *b,
			  const void *home)
{
	struct share_key k;
	struct share *s;

	key_of(&k, a, b);
	s = share_find(t, &k, home);
	share_key_free(&k);
	return s;
}

static void equal_keys_meet(void **state)
{
	struct share_table *t = share_table_new();
	struct client c = {0};
	struct share_key k;
	int home = 0, elsewhere = 0;

	(void)state;
	assert_null(find(t, "a", "b", &home));
	key_of(&k, "a", "b");
	share_add(t, &c.share, &k, &home);
	assert_null(k.p);
	assert_ptr_equal(find(t, "a", "b", &home), &c.share);
	/* Another loop, another text, none instead of an empty one. */
	assert_null(find(t, "a", "b", &elsewhere));
	assert_null(find(t, "ab", "", &home));
	assert_null(find(t, "a", NULL, &home));
	assert_null(find(t, "a", "", &home));
	assert_false(share_leave(&c.share));
	assert_true(share_leave(&c.share));
	share_table_drop(t);
}

static void parts_stay_apart(void **state)
{
	struct share_key a, b;

	(void)state;
	key_of(&a, "", NULL);
	key_of(&b, NULL, "");
	assert_false(a.n == b.n && memcmp(a.p, b.p, a.n) == 0);
	share_key_free(&a);
	key_of(&a, "x+y", NULL);
	share_key_free(&b);
	key_of(&b, "x", "y");
	assert_false(a.n == b.n && memcmp(a.p, b.p, a.n) == 0);
	share_key_free(&a);
	share_key_free(&b);
}

/* From the moment the last one left, a new one is made. */
static void one_that_was_left_is_not_found(void **state)
{
	struct share_table *t = share_table_new();
	struct client old = {0}, young = {0};
	struct share_key k;

	(void)state;
	key_of(&k, "a", "b");
	share_add(t, &old.share, &k, NULL);
	assert_true(share_leave(&old.share));
	assert_null(find(t, "a", "b", NULL));
	key_of(&k, "a", "b");
	share_add(t, &young.share, &k, NULL);
	assert_ptr_equal(find(t, "a", "b", NULL), &young.share);
	assert_false(share_leave(&young.share));
	assert_true(share_leave(&young.share));
	share_table_drop(t);
}

/* Users that hold it keep the table, whoever made it. */
static void a_table_lives_as_long_as_it_is_held(void **state)
{
	struct share_table *t = share_table_new();
	struct client c = {0};
	struct share_key k;

	(void)state;
	assert_ptr_equal(share_table_hold(t), t);
	key_of(&k, "a", "b");
	share_add(t, &c.share, &k, NULL);
	share_table_drop(t);
	assert_ptr_equal(find(t, "a", "b", NULL), &c.share);
	assert_false(share_leave(&c.share));
	assert_true(share_leave(&c.share));
	share_table_drop(t);
}

/* ---- servers ------------------------------------------------------------- */

static const struct option_row rows[] = {
    SERVERS_OPTIONS,
    {NULL, OPTION_STR, NULL, NULL, false, NULL},
};

static int read_them(struct servers *out, const char *hosts, const char *option,
		     const char *value, struct kv_err *err)
{
	struct option_value given = {(char *)(uintptr_t)option,
				     (char *)(uintptr_t)value};
	char *endpoints[2] = {NULL, NULL};
	char text[64], *colon;
	struct servers_text t = {.who = "x",
				 .rows = rows,
				 .given = &given,
				 .n_given = option != NULL,
				 .endpoints = endpoints,
				 .n_endpoints = 1,
				 .default_port = "7",
				 .scheme = "x",
				 .tls_scheme = "xs"};

	strcpy(text, hosts);
	endpoints[0] = text;
	colon = strchr(text, ',');
	if (colon != NULL) {
		*colon = '\0';
		endpoints[1] = colon + 1;
		t.n_endpoints = 2;
	}
	return servers_read(&t, out, err);
}

static void the_key_of(struct share_key *k, const char *hosts,
		       const char *option, const char *value)
{
	struct servers s;
	struct kv_err err;

	memset(k, 0, sizeof *k);
	assert_int_equal(read_them(&s, hosts, option, value, &err), KV_OK);
	servers_key(&s, k);
	servers_free(&s);
}

static void what_differs_shows_in_the_key(void **state)
{
	static const struct {
		const char *hosts, *option, *value;
		bool same;
	} cases[] = {
	    {"a,b", NULL, NULL, true},
	    {"a:7,b:7", NULL, NULL, true},
	    {"a,b", "timeout_ms", "10000", true},
	    {"a,b", "timeout_ms", "9999", false},
	    {"b,a", NULL, NULL, false},
	    {"a:71,b", NULL, NULL, false},
	    {"a", NULL, NULL, false},
	};
	struct share_key first, k;

	(void)state;
	the_key_of(&first, "a,b", NULL, NULL);
	for (size_t i = 0; i < KV_COUNT(cases); i++) {
		bool same;

		the_key_of(&k, cases[i].hosts, cases[i].option, cases[i].value);
		same = k.n == first.n && memcmp(k.p, first.p, k.n) == 0;
		if (same != cases[i].same) {
			fail_msg("%s %s", cases[i].hosts, cases[i].value);
		}
		share_key_free(&k);
	}
	share_key_free(&first);
}

static void failures_are_told_together(void **state)
{
	struct servers s;
	struct kv_err err;

	(void)state;
	assert_int_equal(read_them(&s, "a,b:9", NULL, NULL, &err), KV_OK);
	assert_int_equal(servers_unreachable(&s, "x", &err), KV_NOT_REACHABLE);
	assert_string_equal(err.text,
			    "x: no server answered in time (a:7, ...)");
	(void)kv_fail(&s.all[0].last, KV_DENIED, "a: no");
	assert_int_equal(servers_unreachable(&s, "x", &err), KV_DENIED);
	(void)kv_fail(&s.all[1].last, KV_DENIED, "b: neither");
	assert_int_equal(servers_unreachable(&s, "x", &err), KV_DENIED);
	assert_string_equal(err.text,
			    "x: no server can be used: a: no; b: neither");
	(void)kv_fail(&s.all[1].last, KV_TIMED_OUT, "b: late");
	assert_int_equal(servers_unreachable(&s, "x", &err), KV_NOT_REACHABLE);
	servers_free(&s);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(equal_keys_meet),
	    cmocka_unit_test(parts_stay_apart),
	    cmocka_unit_test(one_that_was_left_is_not_found),
	    cmocka_unit_test(a_table_lives_as_long_as_it_is_held),
	    cmocka_unit_test(what_differs_shows_in_the_key),
	    cmocka_unit_test(failures_are_told_together),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
