/* acl.h: decides whether a copy gets the ACL of its original. A copy is never
 * more open than its original, but an administrator may give it an ACL of its
 * own. So the ACL is written
 *
 *   - when the copy is created;
 *   - when the original's has changed since the two were last compared;
 *   - when the copy's gives everybody more than the original's;
 *   - when a restore of the target has brought an older one back, unless
 *     that would open it;
 *   - when the route first meets a znode that it has not made, unless that
 *     would open it.
 *
 * An ACL costs a request. So a row of the ledger has a record (struct
 * state_acl) with the hash of the original's, and the stamps that both znodes
 * had. While the stamps stay, neither ACL is read again.
 *
 * These functions do no I/O. */
#ifndef KV_ACL_H
#define KV_ACL_H

#include "agent/rules/content.h"
#include "state/ledger/ledger.h"

struct store_parent;

/* What a route does with ACLs. Zero: it copies none. */
struct acl_policy {
	const struct store *target;
	bool is_exact;	  /* the target is a file, which nobody administers */
	bool never_opens; /* it is the old store of a switch */
	bool rejoins;	  /* and has missed the primary's changes */
	bool is_pair;
	bool prefers_source; /* in a pair, if both ACLs have changed */
	bool has_new_store;  /* so equal stamps prove nothing */
	/* The source is a file, whose ACLs may be older than the target's. */
	bool doubts_logins;
	bool closes_prefix; /* a dry run: a real one would have protected it */
	/* Why no copy may be readable by everybody, or NULL. */
	const char *no_public_keys;
};

enum acl_verdict {
	ACL_KEEP,   /* the copy keeps its ACL, or there is none to copy */
	ACL_WRITE,  /* it needs the original's */
	ACL_READ,   /* the decision needs an ACL that was not read */
	ACL_LEAVE,  /* in a pair: the other route copies the target's */
	ACL_REFUSE, /* the key cannot be copied */
};

struct acl_decision {
	enum acl_verdict verdict;
	const char *refused; /* with ACL_REFUSE: why, and what to do */
	/* For the row, once the verdict is carried out. A write sets `target`.
	 */
	struct state_acl record;
	uint64_t target_stamp; /* that the decision relies on */
	/* The old store has an ACL that the primary has never got. */
	bool shows_lack;
};

/* What is known of a key. Each pointer is NULL if there is no such thing. */
struct acl_facts {
	const struct store_pair *source, *target;
	const struct state_row *row;
	/* A write of this route, or of the other route of a pair, may have
	 * stopped half way. */
	bool has_open_write, has_open_reverse_write;
};

/* For a plain route between these stores. `target` may be NULL. */
struct acl_policy acl_policy_between(const struct store *source,
				     const struct store *target, bool is_once);

struct acl_decision acl_decide(const struct acl_policy *policy,
			       const struct acl_facts *facts);
/* For a reported put, by the row alone: ACL_KEEP, ACL_WRITE for a new copy, or
 * ACL_READ. */
struct acl_decision acl_decide_by_row(const struct acl_policy *policy,
				      struct content put,
				      const struct state_row *row);
/* For a parent that is no key. `record` is the prefix's, or else NULL. */
struct acl_decision acl_decide_parent(const struct acl_policy *policy,
				      const struct store_parent *original,
				      const struct store_parent *copy,
				      const struct state_acl *record);

/* The same after ACL_WRITE, if the parent has children of others, whom that ACL
 * could lock out. Returns ACL_REFUSE or ACL_KEEP. */
struct acl_decision acl_decide_shared(const struct store_parent *original,
				      const struct store_parent *copy,
				      const struct state_acl *record);
/* Had the original the ACL that is in these attrs? */
bool acl_is_recorded(struct state_acl record, struct slice attrs);
/* Does the record show that everybody could read the original? */
bool acl_was_public(struct state_acl record);
/* Does the record show that the original was protected? */
bool acl_was_protected(struct state_acl record);

/* By the stamps alone: may the key need another ACL? `target` is NULL if it was
 * not read. */
bool acl_may_have_changed(const struct state_row *row,
			  const struct store_pair *source,
			  const struct store_pair *target);
/* Is the record that of an ACL whose digests the source has hidden? */
bool acl_is_hidden(struct state_acl record);
/* A record that stands for two ACLs which nobody has read, but which fit. */
struct state_acl acl_assume_fit(const struct store_pair *source,
				const struct store_pair *target);
/* A record that makes the next comparison write the original's ACL. */
struct state_acl acl_outdated(void);
/* The record of the other route of a pair. */
struct state_acl acl_reverse(struct state_acl record);

/* The copy's attrs, without the login that kvmirror has added to its ACL. */
struct slice acl_of_original(const struct state_row *row, struct slice attrs,
			     struct arena *arena);

/* Up to 1.1, the hash of a row included the ACL that the route had copied. If
 * one of the pairs shows such a hash, this gives the row today's, and a record.
 */
void acl_convert_row(struct state_row *row, const struct store_pair *source,
		     const struct store_pair *target);

#endif /* KV_ACL_H */
