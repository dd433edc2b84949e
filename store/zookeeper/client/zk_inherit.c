/* zk_inherit.c: the ACL that a new znode inherits from its parent. */
#include "store/zookeeper/client/zk_inherit.h"

#include "store/base/log.h"

#define OWNER_PERMS \
	(ZK_PERM_READ | ZK_PERM_WRITE | ZK_PERM_CREATE | ZK_PERM_DELETE)

/* A client cannot tell which entries apply to it. But if it can create the
 * znode, one of those with CREATE does. */
static bool may_lock_out(const struct zk_acl *entry)
{
	return (entry->perms & ZK_PERM_CREATE) != 0 &&
	       (entry->perms & OWNER_PERMS) != OWNER_PERMS;
}

static bool needs_no_login(const struct zk_acl *entry)
{
	return !slice_eq(entry->scheme, slice_str("digest")) &&
	       !slice_eq(entry->scheme, slice_str("sasl"));
}

static bool only_publishes(const struct zk_acl *entry)
{
	return entry->perms == ZK_PERM_READ &&
	       slice_eq(entry->scheme, slice_str("world"));
}

bool zk_acl_may_lock_creator_out(const struct zk_attrs *acl)
{
	for (size_t i = 0; i < acl->n; i++) {
		if (may_lock_out(&acl->acls[i])) {
			return true;
		}
	}
	return false;
}

bool zk_acl_has_other_logins(const struct zk_attrs *acl,
			     const struct zk_attrs *parent)
{
	for (size_t i = 0; i < acl->n; i++) {
		const struct zk_acl *entry = &acl->acls[i];
		bool is_login = !slice_eq(entry->scheme, slice_str("world")) &&
				!slice_eq(entry->scheme, zk_acl_login().scheme);

		if (is_login && !zk_acl_names(parent, entry)) {
			return zk_acl_is_custom(parent->acls, parent->n);
		}
	}
	return false;
}

int zk_acl_inherit(struct arena *a, const struct zk_attrs *parent,
		   struct zk_heir heir, struct zk_attrs *out, bool *is_whole)
{
	size_t n = parent == NULL ? 0 : parent->n;
	bool needs_access = false;

	*is_whole = parent != NULL;
	*out = (struct zk_attrs){
	    .acls = arena_alloc(a, (n + 1) * sizeof *out->acls)};
	if (out->acls == NULL) {
		return KV_NO_MEMORY;
	}
	for (size_t i = 0; i < n; i++) {
		struct zk_acl entry = {parent->acls[i].perms,
				       slice_dup(a, parent->acls[i].scheme),
				       slice_dup(a, parent->acls[i].id)};

		if (entry.scheme.p == NULL || entry.id.p == NULL) {
			return KV_NO_MEMORY;
		}
		if (zk_acl_is_masked(&entry)) {
			*is_whole = false;
			continue;
		}
		if (heir.is_private && only_publishes(&entry) && n > 1) {
			continue;
		}
		if (heir.keeps_access && may_lock_out(&entry)) {
			needs_access = true;
			if (heir.login == NULL && needs_no_login(&entry)) {
				entry.perms |= OWNER_PERMS;
			}
		}
		out->acls[out->n++] = entry;
	}
	if (heir.login != NULL && (needs_access || !*is_whole)) {
		if (zk_login_entry(heir.login, a, out, &out->acls[out->n]) !=
		    KV_OK) {
			return KV_NO_MEMORY;
		}
		out->n++;
	}
	return KV_OK;
}

void zk_acl_warn_hidden(struct slice parent, bool *told)
{
	char path[SLICE_PRINT_MAX];

	if (!*told) {
		LOG_WARN(
		    "zookeeper: new znodes cannot inherit the whole ACL of "
		    "their parent, so other users may be locked out; grant "
		    "kvmirror the ADMIN permission, and correct them with "
		    "setAcl",
		    LOG_S("parent", slice_print(parent, path, sizeof path)));
	}
	*told = true;
}

void zk_acl_refuse_hidden(struct slice parent, struct kv_err *err)
{
	char path[SLICE_PRINT_MAX];

	(void)kv_fail(err, KV_DENIED,
		      "zookeeper: a new znode cannot inherit the ACL of %s, "
		      "because the server hides its digests; grant kvmirror "
		      "the permission `a` (admin) there, for cdrwa in all, or "
		      "accept open znodes with acls=open",
		      slice_print(parent, path, sizeof path));
}
