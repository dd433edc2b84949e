/* test_zk_inherit.c: the ACL that a new znode gets from its parent, and the
 * login that kvmirror adds to an ACL. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "store/zookeeper/client/zk_inherit.h"
#include "store/zookeeper/client/zk_login.h"

#define CDR (ZK_PERM_CREATE | ZK_PERM_DELETE | ZK_PERM_READ)

static const struct zk_session plain_session = {};
static const struct zk_heir with_login = {.login = &plain_session,
					  .keeps_access = true};
static const struct zk_heir without_login = {.keeps_access = true};
static const struct zk_heir for_application = {.login = &plain_session};

/* What a znode inherits from a parent with one entry, as "SCHEME:PERMS ...".
 * A '?' at the end means that a part is hidden. */
static const char *inherit(struct zk_heir heir, const char *scheme,
			   const char *id, int32_t perms)
{
	static char text[64];
	struct zk_acl entry = {perms, slice_str(scheme), slice_str(id)};
	struct zk_attrs parent = {.acls = &entry, .n = 1}, acl;
	struct arena arena = {0};
	bool is_whole;
	size_t n = 0;

	assert_int_equal(zk_acl_inherit(&arena, scheme == NULL ? NULL : &parent,
					heir, &acl, &is_whole),
			 KV_OK);
	for (size_t i = 0; i < acl.n; i++) {
		n += (size_t)snprintf(text + n, sizeof text - n, "%.*s:%d ",
				      (int)acl.acls[i].scheme.n,
				      acl.acls[i].scheme.p, acl.acls[i].perms);
	}
	(void)snprintf(text + n, sizeof text - n, "%s", is_whole ? "" : "?");
	arena_free(&arena);
	return text;
}

static void a_sufficient_acl_is_copied(void **state KV_UNUSED)
{
	assert_string_equal(inherit(with_login, "world", "anyone", ZK_PERM_ALL),
			    "world:31 ");
	assert_string_equal(inherit(with_login, "sasl", "joe", 15), "sasl:15 ");
	assert_string_equal(inherit(without_login, "ip", "::1", ZK_PERM_READ),
			    "ip:1 ");
}

static void kvmirror_is_not_locked_out(void **state KV_UNUSED)
{
	assert_string_equal(inherit(with_login, "world", "anyone", CDR),
			    "world:13 auth:31 ");
	assert_string_equal(inherit(without_login, "ip", "::1", CDR), "ip:15 ");
	assert_string_equal(inherit(without_login, "sasl", "joe", CDR),
			    "sasl:13 ");
	assert_string_equal(inherit(for_application, "sasl", "joe", CDR),
			    "sasl:13 ");
}

static void the_login_replaces_what_is_hidden(void **state KV_UNUSED)
{
	assert_string_equal(inherit(with_login, "digest", "joe:x", ZK_PERM_ALL),
			    "auth:31 ?");
	assert_string_equal(inherit(with_login, NULL, NULL, 0), "auth:31 ?");
}

/* Fills `entries` from words such as "sasl:joe", each with these permissions.
 */
static size_t parse_acl(const char *text, int32_t perms, struct zk_acl *entries)
{
	size_t n = 0;

	while (*text != '\0') {
		size_t scheme_n = strcspn(text, ":"),
		       word_n = strcspn(text, " ");

		entries[n++] = (struct zk_acl){
		    perms, slice_of(text, scheme_n),
		    slice_of(text + scheme_n + 1, word_n - scheme_n - 1)};
		text += word_n + strspn(text + word_n, " ");
	}
	return n;
}

/* The digests of "kv:pw", and of "kv:former". */
#define SHA1 "digest:kv:qlxEeLh3xIUA+opc8PUMCw3w67k="
#define SHA256 "digest:kv:DI4BZhPDRHuhfK11M40aenkqAxJB6DL81MEm+KkbjPU="
#define FORMER "digest:kv:sTT/JIvbvdJM71ILdIpNtlfgtJU="

static void a_copy_may_add_only_the_login(void **state KV_UNUSED)
{
	static char login[] = "kv:pw", user[] = "kv", file[] = "client.pem";
	static const struct zk_session none = {},
				       digest = {.digest.text = login};
	static const struct zk_session md5 = {
	    .sasl = {.mech = ZK_SASL_DIGEST_MD5, .user.text = user}};
	static const struct zk_session kerberos = {.sasl.mech = ZK_SASL_GSSAPI};
	static const struct zk_session x509 = {.servers.tls.cert = file};
	static const struct {
		const struct zk_session *session;
		const char *added;
		bool is_copy;
	} rows[] = {
	    {&none, "", true},
	    {&none, "sasl:kv", false},
	    {&digest, SHA1, true},
	    {&digest, SHA256, true},
	    {&digest, FORMER, false},
	    {&digest, SHA1 " " SHA256, false},
	    {&digest, "x509:CN=kv", false},
	    {&md5, "sasl:kv", true},
	    {&md5, "sasl:ann", false},
	    {&kerberos, "sasl:kv@REALM", true},
	    {&kerberos, "sasl:kv@REALM sasl:ann@REALM", false},
	    {&x509, "x509:CN=kv", true},
	    {&x509, "x509:CN=kv x509:CN=ann", false},
	    {&x509, "world:anyone", false},
	};
	struct zk_acl entries[3];
	struct zk_attrs original = {
	    .acls = entries, .n = parse_acl("sasl:app", ZK_PERM_ALL, entries)};
	struct zk_attrs acl = original;

	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		acl.n = 1 + parse_acl(rows[i].added, ZK_PERM_ALL, entries + 1);
		if (zk_acl_is_copy(rows[i].session, &acl, &original) !=
		    rows[i].is_copy) {
			fail_msg("row %zu: %s", i, rows[i].added);
		}
	}
	/* The added login has all permissions, and a copy lacks no entry. */
	acl.n = 1 + parse_acl(SHA1, CDR, entries + 1);
	assert_false(zk_acl_is_copy(&digest, &acl, &original));
	assert_false(zk_acl_is_copy(&digest, &original, &acl));
}

/* Checks the entry that is added to an ACL with these logins. */
static void expect_entry(const struct zk_session *s, const char *acl,
			 const char *wanted)
{
	struct zk_acl entries[2], expected, entry;
	struct zk_attrs attrs = {.acls = entries,
				 .n = parse_acl(acl, ZK_PERM_READ, entries)};
	struct arena arena = {};

	(void)parse_acl(wanted, ZK_PERM_ALL, &expected);
	assert_int_equal(zk_login_entry(s, &arena, &attrs, &entry), KV_OK);
	if (!zk_acl_has(&(struct zk_attrs){.acls = &entry, .n = 1},
			&expected)) {
		fail_msg("%s: no %s", acl, wanted);
	}
	arena_free(&arena);
}

static void only_one_login_is_added(void **state KV_UNUSED)
{
	static char login[] = "kv:pw", former[] = "kv:former", user[] = "kv",
		    file[] = "client.pem", principal[] = "kv/host@REALM";
	static struct zk_session s;

	s.digest.text = login;
	expect_entry(&s, "sasl:app", "auth:");
	s.digest.before = former;
	expect_entry(&s, FORMER, SHA1);
	expect_entry(&s, FORMER " " SHA256, SHA256);

	s = (struct zk_session){.servers.tls.cert = file};
	expect_entry(&s, "sasl:app", "auth:");
	s.sasl =
	    (struct zk_sasl){.mech = ZK_SASL_DIGEST_MD5, .user.text = user};
	expect_entry(&s, "x509:CN=kv", "sasl:kv");
	s.sasl =
	    (struct zk_sasl){.mech = ZK_SASL_GSSAPI, .principal = principal};
	expect_entry(&s, "sasl:kv/other@REALM sasl:kv@OTHER",
		     "sasl:kv/host@REALM");
	expect_entry(&s, "sasl:app sasl:kv", "sasl:kv");
	expect_entry(&s, "sasl:kv@REALM", "sasl:kv@REALM");
	expect_entry(&s, "sasl:kv@REALM sasl:kv/host@REALM",
		     "sasl:kv/host@REALM");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_sufficient_acl_is_copied),
	    cmocka_unit_test(kvmirror_is_not_locked_out),
	    cmocka_unit_test(the_login_replaces_what_is_hidden),
	    cmocka_unit_test(a_copy_may_add_only_the_login),
	    cmocka_unit_test(only_one_login_is_added),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
