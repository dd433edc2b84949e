/* zk_login.c: recognizes a session's own entries in an ACL. */
#include "store/zookeeper/client/zk_login.h"

#include <openssl/evp.h>

#include "store/base/text/base64.h"

static int count_logins(const struct zk_session *s)
{
	return (s->digest.text != NULL) + (s->digest.before != NULL) +
	       (s->sasl.mech != ZK_SASL_NONE) + (s->servers.tls.cert != NULL);
}

bool zk_has_login(const struct zk_session *s)
{
	return count_logins(s) > 0;
}

static bool is_for_everybody(const struct zk_acl *entry)
{
	return slice_eq(entry->scheme, slice_str("world"));
}

#define DIGEST_TEXT_MAX BASE64_LENGTH(EVP_MAX_MD_SIZE)

/* The ID of "USER:PASSWORD" is "USER:" and the hash of that whole text. */
static struct slice user_part(const char *login)
{
	return slice_of(login, strcspn(login, ":") + 1);
}

/* Empty if OpenSSL fails. */
static struct slice hash_part(const char *login, const EVP_MD *function,
			      char text[DIGEST_TEXT_MAX])
{
	uint8_t hash[EVP_MAX_MD_SIZE];
	unsigned n;

	if (EVP_Digest(login, strlen(login), hash, &n, function, NULL) != 1) {
		n = 0;
	}
	return slice_of(
	    text, base64_encode(slice_of(hash, n), BASE64_STANDARD, text));
}

static bool is_digest_of(struct slice id, const char *login,
			 const EVP_MD *function)
{
	struct slice user = user_part(login);
	char text[DIGEST_TEXT_MAX];

	return slice_starts(id, user) &&
	       slice_eq(slice_of(id.p + user.n, id.n - user.n),
			hash_part(login, function, text));
}

/* A server can be set to another hash function than SHA-1. */
static bool has_any_digest_of(struct slice id, const char *login)
{
	return is_digest_of(id, login, EVP_sha1()) ||
	       is_digest_of(id, login, EVP_sha256()) ||
	       is_digest_of(id, login, EVP_sha3_256());
}

/* False if only the server can tell, as for Kerberos or an address. */
static bool is_for_login(const struct zk_session *s, const struct zk_acl *entry)
{
	if (slice_eq(entry->scheme, zk_acl_login().scheme)) {
		return true;
	}
	if (slice_eq(entry->scheme, slice_str("digest"))) {
		return s->digest.text != NULL &&
		       is_digest_of(entry->id, s->digest.text, EVP_sha1());
	}
	return slice_eq(entry->scheme, slice_str("sasl")) &&
	       s->sasl.user.text != NULL &&
	       slice_eq(entry->id, slice_str(s->sasl.user.text));
}

bool zk_acl_surely_grants_all(const struct zk_session *s,
			      const struct zk_attrs *acl)
{
	int32_t perms = 0;

	for (size_t i = 0; i < acl->n; i++) {
		if (is_for_everybody(&acl->acls[i]) ||
		    is_for_login(s, &acl->acls[i])) {
			perms |= acl->acls[i].perms;
		}
	}
	return acl->n == 0 || perms == ZK_PERM_ALL;
}

bool zk_acl_locks_out(const struct zk_session *s, const struct zk_attrs *acl)
{
	if (zk_has_login(s) || zk_acl_surely_grants_all(s, acl)) {
		return false;
	}
	for (size_t i = 0; i < acl->n; i++) {
		if (zk_acl_is_address_with_all(&acl->acls[i])) {
			return false;
		}
	}
	return true;
}

/* ---- the added login ---- */

/* A server can be set to remove the host and the realm from a principal. */
static bool is_name_of(struct slice id, const char *principal)
{
	size_t realm_at = strcspn(principal, "@");

	if (slice_ends(id, principal + realm_at)) {
		id.n -= strlen(principal + realm_at);
	}
	return slice_eq(id, slice_of(principal, realm_at)) ||
	       slice_eq(id, slice_of(principal, strcspn(principal, "/@")));
}

static bool seems_own(const struct zk_session *s, const struct zk_acl *entry)
{
	if (slice_eq(entry->scheme, slice_str("digest"))) {
		return s->digest.text != NULL &&
		       has_any_digest_of(entry->id, s->digest.text);
	}
	return slice_eq(entry->scheme, slice_str("sasl")) &&
	       s->sasl.principal != NULL &&
	       is_name_of(entry->id, s->sasl.principal);
}

/* As a server with default settings names the login. */
static struct zk_acl usual_entry(const struct zk_session *s,
				 struct arena *arena)
{
	const char *login = s->digest.text;
	char text[DIGEST_TEXT_MAX];
	struct slice user, hash;
	uint8_t *id;

	if (login == NULL) {
		user = slice_str(s->sasl.mech == ZK_SASL_GSSAPI
				     ? s->sasl.principal
				     : s->sasl.user.text);
		return (struct zk_acl){ZK_PERM_ALL, slice_str("sasl"),
				       slice_dup(arena, user)};
	}
	user = user_part(login);
	hash = hash_part(login, EVP_sha1(), text);
	id = arena_alloc(arena, user.n + hash.n);
	if (id != NULL) {
		memcpy(id, user.p, user.n);
		memcpy(id + user.n, hash.p, hash.n);
	}
	return (struct zk_acl){ZK_PERM_ALL, slice_str("digest"),
			       slice_of(id, user.n + hash.n)};
}

/* The server expands zk_acl_login() to all logins of the session. That would
 * include a digest that has been replaced, and a certificate that serves all
 * clients for TLS. */
int zk_login_entry(const struct zk_session *s, struct arena *a,
		   const struct zk_attrs *acl, struct zk_acl *out)
{
	if (count_logins(s) < 2) {
		*out = zk_acl_login();
		return KV_OK;
	}
	*out = usual_entry(s, a);
	if (out->id.p == NULL) {
		return KV_NO_MEMORY;
	}
	for (size_t i = 0; i < acl->n && !zk_acl_names(acl, out); i++) {
		if (seems_own(s, &acl->acls[i])) {
			*out = acl->acls[i];
			out->perms = ZK_PERM_ALL;
		}
	}
	return KV_OK;
}

int zk_acl_admit(const struct zk_session *s, struct arena *a,
		 const struct zk_attrs *acl, struct zk_attrs *out)
{
	struct zk_acl *entries;

	if (!zk_has_login(s) || zk_acl_surely_grants_all(s, acl)) {
		*out = *acl;
		return KV_OK;
	}
	entries = arena_alloc(a, (acl->n + 1) * sizeof *entries);
	if (entries == NULL ||
	    zk_login_entry(s, a, acl, &entries[acl->n]) != KV_OK) {
		return KV_NO_MEMORY;
	}
	memcpy(entries, acl->acls, acl->n * sizeof *entries);
	*out = (struct zk_attrs){
	    .null = acl->null, .acls = entries, .n = acl->n + 1};
	return KV_OK;
}

/* May this be what the server has made of zk_login_entry()? */
static bool may_be_own(const struct zk_session *s, const struct zk_acl *entry)
{
	if (slice_eq(entry->scheme, slice_str("sasl"))) {
		return s->sasl.mech == ZK_SASL_GSSAPI || is_for_login(s, entry);
	}
	if (slice_eq(entry->scheme, slice_str("x509"))) {
		return s->servers.tls.cert != NULL && count_logins(s) == 1;
	}
	return seems_own(s, entry);
}

/* A login with ADMIN can give itself all permissions. A route adds such a login
 * to its copies, which another user may then compare. */
static bool is_admin(const struct zk_attrs *acl, const struct zk_acl *entry)
{
	return !is_for_everybody(entry) &&
	       (zk_acl_of(acl, entry) & ZK_PERM_ADMIN) != 0;
}

bool zk_acl_is_copy(const struct zk_session *s, const struct zk_attrs *acl,
		    const struct zk_attrs *original)
{
	size_t n_added = 0;

	for (size_t i = 0; i < original->n; i++) {
		if (!zk_acl_has(acl, &original->acls[i])) {
			return false;
		}
	}
	for (size_t i = 0; i < acl->n; i++) {
		const struct zk_acl *entry = &acl->acls[i];

		if (zk_acl_has(original, entry)) {
			continue;
		}
		if (entry->perms != ZK_PERM_ALL || ++n_added > 1) {
			return false;
		}
		if (!may_be_own(s, entry) && !is_admin(original, entry)) {
			return false;
		}
	}
	return true;
}
