/* prefix_acl.h: compares the ACL of a ZooKeeper's prefix with its original's.
 * The prefix gets that ACL only when kvmirror creates it, so a failover, a
 * rejoin and a refill warn if it is open or outdated.
 *
 *   read the copy's ACL --> read the original's --> compare them
 *
 * No error fails the command. An ACL that was not read is unknown. */
#ifndef KV_PREFIX_ACL_H
#define KV_PREFIX_ACL_H

#include "store/base/scope.h"
#include "store/internal/backup.h"

struct agent;

struct prefix_question {
	struct agent *agent;
	struct scope *scope;
	/* URIs. The original may be NULL, and is then not read. */
	const char *copy, *original;
	/* Or NULL: what counts if the original is not read. */
	const struct store_parent *known;
	bool compares_logins; /* see store_backup */
};

struct prefix_acl {
	struct store *store;	    /* or NULL */
	struct store_parents known; /* only the prefix; empty: it is unknown */
};

/* Fill it with zeros. */
struct prefix_check {
	struct prefix_acl copy, original;
	enum store_acl_fit fit;

	struct agent *agent;
	struct scope *scope;
	bool compares_logins;
	struct store_parents asked;
	struct store_backup req;
	struct scope_work asking;
	struct scope_timer patience;
};

enum prefix_fault {
	PREFIX_FITS,
	PREFIX_OPEN,	 /* only the original is protected */
	PREFIX_OUTDATED, /* the original has other logins by now */
	/* The same, where the ACL that the prefix should have is lost */
	PREFIX_MAY_BE_OPEN,
	PREFIX_MAY_BE_OUTDATED
};

/* Does this end of a route have its ACLs copied, except to an existing prefix?
 */
bool prefix_acl_is_left_out(const struct store *st);

/* Each of these is false if the ACL is unknown. */
bool prefix_acl_is_missing(const struct prefix_acl *p);
bool prefix_acl_is_open(const struct prefix_acl *p);
bool prefix_acl_is_protected(const struct prefix_acl *p);

/* The result is known when the scope is empty. */
void prefix_check_begin(struct prefix_check *p,
			const struct prefix_question *q);
/* What the comparison proves. */
enum prefix_fault prefix_check_fault(const struct prefix_check *p);
/* The ACL that the copy has once keys are written below it. */
const struct prefix_acl *prefix_check_outcome(const struct prefix_check *p);
/* The warning, as a new string; NULL for PREFIX_FITS. `label` names the copy's
 * store. With `is_dry_run`, the user can still create a missing prefix. */
char *prefix_check_warning(const struct prefix_check *p,
			   enum prefix_fault fault, const char *label,
			   bool is_dry_run) KV_MUSTCHECK;
void prefix_check_close(struct prefix_check *p);

#endif /* KV_PREFIX_ACL_H */
