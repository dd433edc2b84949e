/* test_hints.c: a common mistake gets a message that says what to write. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>

#include "agent/read/prefix/slashes.h"
#include "agent/report/no_route.h"
#include "agent/route/login_hint.h"
#include "store/consul/consul.h"
#include "store/etcd/etcd.h"
#include "store/sqlite/sqlite.h"
#include "store/zookeeper/zookeeper.h"

static struct store_registry registry;

static void expect_part(const char *text, const char *part)
{
	if (strstr(text, part) == NULL) {
		fail_msg("'%s' lacks '%s'", text, part);
	}
}

static void wrong_uris(void **state KV_UNUSED)
{
	static const char *const rows[][2] = {
	    {"127.0.0.1:1", "put zk://, etcd:// or consul:// before"},
	    {"127.0.0.1:8500/app", "put consul:// before"},
	    {"etcd1:2379", "put etcd:// before"},
	    {"a:2181,b:2182/app", "put zk:// before"},
	    {"http://a", "write etcd:// or consul:// instead of http://"},
	    {"https://a:2379/app", "write etcds:// instead of https://"},
	    {"zookeeper://a:1", "write zk://"},
	    {"etcd+https://a", "write etcds://"},
	    {"sqlite3:a.db", "write sqlite:PATH"},
	    {"etcd://a:1,etcd://b:1", "scheme once: etcd://"},
	    {"zk://a:1/app,zk://b:1/app", "scheme once: zk://"},
	    {"consul://http://a:1", "scheme once: consul://"},
	    {"https://a:1,https://b:1", "scheme once: etcds://"},
	    {"etcds://a?cacert=x", "unknown option; did you mean ca?"},
	    {"etcds://a?tls_key=x", "did you mean key?"},
	    {"etcd://a?timeout=1", "did you mean timeout_ms?"},
	    {"etcd://a?prefx=/a", "did you mean prefix?"},
	    {"etcd://a?user=a&frob=1", "after user; the options are"},
	    {"zk://a?raw_prefix=", "has no option raw_prefix"},
	    {"/", "for a folder, write dir:/"},
	    {"none.db", "write sqlite:FILE"},
	};

	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		struct kv_err err = {0};
		struct store *st = NULL;

		assert_int_not_equal(
		    store_name(&registry, rows[i][0], &st, &err), KV_OK);
		expect_part(err.text, rows[i][1]);
	}
}

static void renamed_keys(void **state KV_UNUSED)
{
	static const struct {
		const char *source, *target, *text;
		bool doubled;
	} rows[] = {
	    {"etcd://a?raw_prefix=", "etcd://b", " /x becomes //x", true},
	    {"etcd://a", "etcd://b?raw_prefix=", " /x becomes x", false},
	    {"etcd://a?raw_prefix=p/", "etcd://b/p", " p/x becomes /p/x",
	     false},
	    {"etcd://a?raw_prefix=/p", "etcd://b/p", " /p/x becomes /p//x",
	     true},
	    {"etcd://a?raw_prefix=", "sqlite:b", NULL, true},
	    {"etcd://a?raw_prefix=", "etcd://b?raw_prefix=", NULL, false},
	    {"etcd://a?raw_prefix=/p/", "etcd://b/p", NULL, false},
	    {"etcd://a/p", "etcd://b/q", NULL, false},
	    {"consul://a/p", "etcd://b?raw_prefix=p/", NULL, false},
	};

	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		struct store *from = NULL, *to = NULL;
		char text[KV_ERR_TEXT_MAX] = "";

		assert_int_equal(
		    store_name(&registry, rows[i].source, &from, NULL), KV_OK);
		assert_int_equal(
		    store_name(&registry, rows[i].target, &to, NULL), KV_OK);
		assert_int_equal(slashes_differ(from, to, text, sizeof text),
				 rows[i].text != NULL);
		expect_part(text, rows[i].text == NULL ? "" : rows[i].text);
		assert_int_equal(
		    slashes_are_doubled(from, to, slice_str("//x")),
		    rows[i].doubled);
		assert_false(slashes_are_doubled(from, to, slice_str("/x")));
		store_forget(from);
		store_forget(to);
	}
}

static void expect_hint(int status, unsigned tags, const char *uri,
			const char *text)
{
	struct kv_err err;

	(void)kv_fail_tagged(&err, status, tags, "no");
	login_hint_add(&err, uri);
	login_hint_add(&err, uri);
	assert_string_equal(err.text, text);
}

static void unread_variables(void **state KV_UNUSED)
{
	static const char *const names[] = {"ETCDCTL_USER", "ETCDCTL_PASSWORD",
					    "ETCDCTL_CACERT", "ETCDCTL_CERT",
					    "ETCDCTL_KEY"};

	for (size_t i = 0; i < KV_COUNT(names); i++) {
		assert_int_equal(setenv(names[i], "secret", 1), 0);
	}
	expect_hint(KV_DENIED, 0, "etcd://a",
		    "no; ETCDCTL_USER is not read; add "
		    "?user=NAME&password=env:ETCDCTL_PASSWORD to the URI");
	expect_hint(KV_NOT_REACHABLE, KV_TAG_CERTIFICATE, "etcds://a?ca=x",
		    "no; ETCDCTL_CERT is not read; add "
		    "&cert=env:ETCDCTL_CERT&key=env:ETCDCTL_KEY to the URI");
	expect_hint(KV_DENIED, 0, "etcd://a?user=a&password=env:P", "no");
	expect_hint(KV_NOT_REACHABLE, 0, "etcds://a", "no");
}

static void a_uri_without_a_login(void **state KV_UNUSED)
{
	assert_int_equal(unsetenv("CONSUL_HTTP_TOKEN"), 0);
	assert_int_equal(unsetenv("CONSUL_HTTP_TOKEN_FILE"), 0);
	expect_hint(KV_DENIED, 0, "consuls://a?ca=x",
		    "no; the URI has no login; add the option token=env:NAME "
		    "or token=file:PATH");
	expect_hint(KV_DENIED, KV_TAG_RIGHTS, "zk://a",
		    "no; the URI has no login; add the option digest=env:NAME, "
		    "or sasl with user and password");
	expect_hint(KV_DENIED, 0, "zk://a?sasl=gssapi", "no");
	expect_hint(KV_DENIED, 0, "consul://a?token=env:T", "no");
	expect_hint(KV_DENIED, 0, "sqlite:a.db", "no");
}

static void expect_restart(unsigned tags, const char *uri, const char *secret)
{
	struct kv_err err;
	char *hint = kv_asprintf("no; if %s has changed, restart kvmirror, "
				 "because a reload does not renew it",
				 secret == NULL ? "" : secret);

	(void)kv_fail_tagged(&err, KV_DENIED, tags, "no");
	login_hint_add_restart(&err, uri);
	login_hint_add_restart(&err, uri);
	assert_string_equal(err.text, secret == NULL ? "no" : hint);
	kv_free(hint);
}

static void secrets_that_need_a_restart(void **state KV_UNUSED)
{
	expect_restart(0, "etcd://a?user=a&password=cred:p", "cred:p");
	expect_restart(0, "consul://a?token=env:T", "env:T");
	expect_restart(KV_TAG_RIGHTS, "zk://a?digest=cred:d", "cred:d");
	expect_restart(0, "etcds://a?ca=env:CA&user=a&password=file:p", NULL);
	expect_restart(KV_TAG_RIGHTS, "consul://a?token=env:T", NULL);
	expect_restart(KV_TAG_CERTIFICATE, "consuls://a?token=env:T", NULL);
	expect_restart(0, NULL, NULL);
}

static void expect_routes(const char *wanted, size_t n, const char *text)
{
	static const char *const names[] = {"main", "b", "c", "d", "e", "shop"};
	struct no_route known = {.wanted = wanted};
	struct kv_err err;

	for (size_t i = 0; i < n; i++) {
		no_route_add(&known, names[i]);
	}
	assert_int_equal(no_route_fail(&known, &err), KV_BAD_ARGUMENT);
	expect_part(err.text, text);
}

static void unknown_routes(void **state KV_UNUSED)
{
	expect_routes("app", 1, "no route named 'app'; the only route is main");
	expect_routes("app", 6, "the routes are main, b, c, d, e and 1 more");
	expect_routes("shpo", 6, "did you mean shop?");
}

int main(void)
{
	static const struct store_ops *const all[] = {
	    &store_sqlite_ops, &store_etcd_ops, &store_zookeeper_ops,
	    &store_consul_ops};
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(wrong_uris),
	    cmocka_unit_test(renamed_keys),
	    cmocka_unit_test(unread_variables),
	    cmocka_unit_test(a_uri_without_a_login),
	    cmocka_unit_test(secrets_that_need_a_restart),
	    cmocka_unit_test(unknown_routes),
	};
	int failed = 0;

	for (size_t i = 0; i < KV_COUNT(all); i++) {
		failed += store_register(&registry, all[i], NULL) != KV_OK;
	}
	failed += cmocka_run_group_tests(tests, NULL, NULL);
	store_registry_free(&registry);
	return failed;
}
