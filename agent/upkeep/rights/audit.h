/* audit.h: decides when a following route compares its source with the ledger.
 *
 * ZooKeeper sends no events for znodes that the session may not read, and none
 * when an ACL changes. Nothing announces what the route has missed, so it has
 * to look (audit_pass.h):
 *
 *   at the whole tree   when it resumes, and with new credentials: `wait`
 *                       succeeds only afterwards
 *                       regularly, as often as the tree's size allows
 *                       when a `verify` has found differences
 *                       for counters and ACLs: after a new watch, and in a
 *                       cutover
 *   below one znode     when that has become readable (context/keys/revealed.h)
 *
 * A reconcile counts as an audit. So does the stage AUDIT (route_audit.c), or a
 * `verify`, if it finds nothing. The audits of a process take turns. */
#ifndef KV_UPKEEP_AUDIT_H
#define KV_UPKEEP_AUDIT_H

#include "agent/upkeep/rights/audit_pass.h"
#include "agent/upkeep/rights/hidden.h"
#include "agent/upkeep/verify.h"

/* Why the next audit of the whole tree is due, in order of urgency. */
enum audit_need {
	AUDIT_REGULAR,
	AUDIT_REQUIRED, /* `wait` waits for it */
	/* The same, and keys are known to have been out of sight. The route is
	 * not fine. */
	AUDIT_OWED
};

struct auditor {
	struct upkeep *u;
	struct verifier *verify;
	struct hidden_keys *hidden;
	struct filter_log *filters; /* of the last listing */
	struct audit_turns *all;    /* or NULL */
	bool is_on;		    /* the source needs audits */
	struct scope_work work;
	struct verify_turn slot;
	bool is_in_turn; /* a pass has begun in this one */
	struct audit_pass pass;

	enum audit_need need;
	bool repeats;	   /* the audit that is under way has begun too early */
	bool with_target;  /* the next one; see audit_pass */
	uint64_t due_ms;   /* of the next audit of the whole tree */
	uint64_t began_ms; /* of the last one */
	uint64_t retry_ms; /* no pass begins or continues before */
	struct audit_size size;
	unsigned logins; /* see store_logins(); when the last one began */
	struct scope_timer timer;

	/* Directories to read, from the last to the first. */
	struct revealed dirs;
	size_t dirs_left;
	bool dirs_lack_watches; /* see maybe_renew_watch() */
	bool repeats_dirs;	/* the watch was renewed for them */
	/* The last `verify` that has begun, and the last that has ended. */
	uint64_t verify_began_ms, verify_ended_ms;
};

/* The caller has set the first five members. */
void auditor_init(struct auditor *a);
void auditor_clear(struct auditor *a);
/* Call this before a listing that may count as an audit. */
void auditor_note_listing(struct auditor *a);
/* Call this when the route begins to follow. `read`: what it has read, if it
 * has just compared the whole source with the ledger; else NULL. */
void auditor_follow(struct auditor *a, const struct merge_progress *read);
/* Requires an audit that begins after this call. */
void auditor_require(struct auditor *a, bool with_target);
/* Starts whatever is due. Call it at every step of the route. */
void auditor_step(struct auditor *a);
enum audit_need auditor_need(const struct auditor *a);

#endif /* KV_UPKEEP_AUDIT_H */
