/* acls.h: how a store treats the ACLs of znodes. znode_acl.h compares ACLs
 * without a store. This header is not installed. */
#ifndef KV_STORE_ACLS_H
#define KV_STORE_ACLS_H

#include "store/store.h"

struct store_parents;

/* Does the URI spell out this value for the option, even if it is the default?
 * This also works on an object from store_name(). */
bool store_says(const struct store *st, const char *name, const char *value);

/* Does the URI have a login or a client certificate? */
bool store_has_login(const struct store *st);

/* Does it turn `inherit_acls` on? */
bool store_inherits_acls(const struct store *st);
/* Has a ZooKeeper's URI a login, but no option for the ACLs of new znodes? */
bool store_must_guess_acls(const struct store *st);

/* Do the attrs of this store have ACLs? */
bool store_copies_acls(const struct store *st);

/* Why the store cannot give a key the ACL in these attrs, and what to do; a
 * static text. NULL: it can, as far as it knows without a request. */
const char *store_why_acl_is_unfit(const struct store *st, struct slice attrs);

/* Is the ACL in `attrs` what the store makes of the original's? ZooKeeper may
 * add its own login. */
bool store_acl_is_copy(const struct store *st, struct slice attrs,
		       struct slice original);

/* Where the keys come from that are written to a store. */
struct store_original {
	const struct store *store;
	/* NULL, or the parents of a backup that is being restored (backup.h).
	 * STORE_PROTECT_PARENTS then follows the writes. */
	const struct store_parents *restored;
};

/* If `copy` copies ACLs, each parent that its writes have to create gets the
 * ACL that it has in the original. That includes the prefix. The original's
 * store and parents must outlive those writes. If its store does not answer, a
 * write does nothing, and fails with that error and KV_TAG_SOURCE. If it has
 * deleted such a parent, the puts below that fail with KV_KEY_MODIFIED, so that
 * the caller reads those keys again. */
void store_take_acls_from(struct store *copy, struct store_original original);

/* Limits on the znodes that a ZooKeeper's writes put. A put that breaks one
 * gets KV_DENIED, and the write's error has the reason. Zero: no limits. */
struct store_acl_rules {
	const char *no_creates; /* why no key may be created, or NULL */
	/* Why a new key's ACL may name only logins that its parent has, if that
	 * is protected; or NULL. */
	const char *no_other_logins;
	/* Why no key may inherit an ACL that lets everybody read; or NULL. */
	const char *no_public_heirs;
	const char *no_public_returns; /* the same, for store_op.comes_back */
	/* Why no key may be put whose znode has the open ACL; or NULL. It costs
	 * a request for each key that exists. Copied ACLs do not need it. */
	const char *no_open_copies;
	/* Why the prefix may not be created with an open ACL that it inherits;
	 * or NULL. */
	const char *no_open_prefix;
	/* A new znode inherits its ACL if its own would give everybody a right
	 * that the parent does not. */
	bool inherits_if_tighter;
	/* A new znode does not inherit an entry that only lets everybody read.
	 */
	bool closes_heirs;
};

/* A reason for no_public_heirs. */
#define STORE_FORMER_ACL_UNKNOWN                                           \
	"its former ACL is unknown, and its parent's is open; create the " \
	"parent with a protected ACL, or accept the open one with "        \
	"inherit_acls=yes in ZooKeeper's URI"

/* Sets the rules for keys that go back to the store `to`. A login protects them
 * at `from`, which lacks their former ACLs. `has_lost_keys`: any new znode, or
 * its parent, may be one that `to` had before. */
void store_limit_way_back(const struct store *from, const struct store *to,
			  bool has_lost_keys, struct store_acl_rules *rules);

/* The rules are read at each write, and must outlive the writes. NULL: none. */
void store_set_acl_rules(struct store *st, const struct store_acl_rules *rules);

#endif /* KV_STORE_ACLS_H */
