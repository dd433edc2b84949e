/* zk_login.c: recognizes a session's own entries in an ACL. */
#include "store/zookeeper/client/zk_login.h"

#include <openssl/evp.h>

#include "store/base/text/base64.h"

static bool is_for_everybody(const struct zk_acl *entry)
{
	return slice_eq(entry->scheme, slice_str("world"));
}

/* The ID of "USER:PASSWORD" is "USER:" and the hash of that whole text. */
static bool is_digest_of(struct slice id, const char *login)
{
	size_t user_n = strcspn(login, ":") + 1;
	uint8_t hash[EVP_MAX_MD_SIZE];
	char text[BASE64_LENGTH(sizeof hash)];
	unsigned hash_n;
	size_t text_n;

	if (!slice_starts(id, slice_of(login, user_n)) ||
	    EVP_Digest(login, strlen(login), hash, &hash_n, EVP_sha1(), NULL) !=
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
	if (slice_eq(entry->scheme, slice_str("digest"))) {
		return s->digest.text != NULL &&
		       is_digest_of(entry->id, s->digest.text);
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

/* May the server have made this entry of zk_acl_add_login()? It has one for
 * each way in which the session has logged in, and may use another hash
 * function. */
static bool may_be_added_login(const struct zk_session *s,
			       const struct zk_acl *entry)
{
	const char *login = s->digest.text;

	if (entry->perms != ZK_PERM_ALL) {
		return false;
	}
	if (slice_eq(entry->scheme, slice_str("digest"))) {
		return login != NULL &&
		       slice_starts(entry->id,
				    slice_of(login, strcspn(login, ":") + 1));
	}
	if (slice_eq(entry->scheme, slice_str("sasl"))) {
		return s->sasl.mech == ZK_SASL_GSSAPI || is_for_login(s, entry);
	}
	return slice_eq(entry->scheme, slice_str("x509"));
}

bool zk_acl_is_copy(const struct zk_session *s, const struct zk_attrs *acl,
		    const struct zk_attrs *original)
{
	for (size_t i = 0; i < original->n; i++) {
		if (!zk_acl_has(acl, &original->acls[i])) {
			return false;
		}
	}
	for (size_t i = 0; i < acl->n; i++) {
		if (!zk_acl_has(original, &acl->acls[i]) &&
		    !may_be_added_login(s, &acl->acls[i])) {
			return false;
		}
	}
	return true;
}

static bool names(const struct zk_attrs *acl, const struct zk_acl *entry)
{
	for (size_t i = 0; i < acl->n; i++) {
		if (slice_eq(acl->acls[i].scheme, entry->scheme) &&
		    slice_eq(acl->acls[i].id, entry->id)) {
			return true;
		}
	}
	return false;
}

static bool has_extra_login(const struct zk_session *s,
			    const struct zk_attrs *acl,
			    const struct zk_attrs *other)
{
	for (size_t i = 0; i < acl->n; i++) {
		const struct zk_acl *entry = &acl->acls[i];

		if (!is_for_everybody(entry) && !is_for_login(s, entry) &&
		    !names(other, entry)) {
			return true;
		}
	}
	return false;
}

bool zk_acl_has_other_logins(const struct zk_session *s,
			     const struct zk_attrs *a, const struct zk_attrs *b)
{
	return has_extra_login(s, a, b) && has_extra_login(s, b, a);
}
