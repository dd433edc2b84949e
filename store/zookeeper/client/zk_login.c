/* zk_login.c: recognizes a session's own entries in an ACL. */
#include "store/zookeeper/client/zk_login.h"

#include <openssl/evp.h>

#include "store/base/text/base64.h"

bool zk_has_login(const struct zk_session *s)
{
	return s->digest.text != NULL || s->sasl.mech != ZK_SASL_NONE ||
	       s->servers.tls.cert != NULL;
}

static bool is_for_everybody(const struct zk_acl *entry)
{
	return slice_eq(entry->scheme, slice_str("world"));
}

/* The ID of "USER:PASSWORD" is "USER:" and the hash of that whole text. */
static bool is_digest_of(struct slice id, const char *login,
			 const EVP_MD *function)
{
	size_t user_n = strcspn(login, ":") + 1;
	uint8_t hash[EVP_MAX_MD_SIZE];
	char text[BASE64_LENGTH(sizeof hash)];
	unsigned hash_n;
	size_t text_n;

	if (!slice_starts(id, slice_of(login, user_n)) ||
	    EVP_Digest(login, strlen(login), hash, &hash_n, function, NULL) !=
		1) {
		return false;
	}
	text_n = base64_encode(slice_of(hash, hash_n), BASE64_STANDARD, text);
	return slice_eq(slice_of(id.p + user_n, id.n - user_n),
			slice_of(text, text_n));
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

int zk_acl_admit(const struct zk_session *s, struct arena *a,
		 const struct zk_attrs *acl, struct zk_attrs *out)
{
	struct zk_acl *entries;

	if (!zk_has_login(s) || zk_acl_surely_grants_all(s, acl)) {
		*out = *acl;
		return KV_OK;
	}
	entries = arena_alloc(a, (acl->n + 1) * sizeof *entries);
	if (entries == NULL) {
		return KV_NO_MEMORY;
	}
	memcpy(entries, acl->acls, acl->n * sizeof *entries);
	entries[acl->n] = zk_acl_login();
	*out = (struct zk_attrs){
	    .null = acl->null, .acls = entries, .n = acl->n + 1};
	return KV_OK;
}

static bool has_any_digest_of(struct slice id, const char *login)
{
	return is_digest_of(id, login, EVP_sha1()) ||
	       is_digest_of(id, login, EVP_sha256()) ||
	       is_digest_of(id, login, EVP_sha3_256());
}

/* May the server have made this entry of zk_acl_login()? It has one for
 * each way in which the session has logged in, and may use another of its hash
 * functions. */
static bool may_be_added_login(const struct zk_session *s,
			       const struct zk_acl *entry)
{
	const char *login = s->digest.text;

	if (entry->perms != ZK_PERM_ALL) {
		return false;
	}
	if (slice_eq(entry->scheme, slice_str("digest"))) {
		return login != NULL && has_any_digest_of(entry->id, login);
	}
	if (slice_eq(entry->scheme, slice_str("sasl"))) {
		return s->sasl.mech == ZK_SASL_GSSAPI || is_for_login(s, entry);
	}
	return slice_eq(entry->scheme, slice_str("x509")) &&
	       s->servers.tls.cert != NULL;
}

static bool has_scheme(const struct slice *schemes, size_t n,
		       const struct zk_acl *entry)
{
	for (size_t i = 0; i < n; i++) {
		if (slice_eq(schemes[i], entry->scheme)) {
			return true;
		}
	}
	return false;
}

bool zk_acl_is_copy(const struct zk_session *s, const struct zk_attrs *acl,
		    const struct zk_attrs *original)
{
	struct slice added[3]; /* the schemes of the added entries */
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
		if (!may_be_added_login(s, entry) ||
		    has_scheme(added, n_added, entry)) {
			return false;
		}
		added[n_added++] = entry->scheme;
	}
	return true;
}
