/* diff_prefix.h: compares the ACLs and counters of two ZooKeepers' prefixes,
 * which need not be keys. */
#ifndef KV_DIFF_PREFIX_H
#define KV_DIFF_PREFIX_H

#include "agent/read/diff.h"
#include "store/internal/backup.h"

/* Fill it with zeros, and set the members before `err`. */
struct diff_prefix {
	struct store *source, *target;
	struct acl_policy acls;
	bool compares_counters;
	void (*cb)(
	    struct diff_prefix *p); /* it may come before start returns */

	struct kv_err err;
	bool differs;
	struct diff_entry entry;

	bool is_busy;
	struct store_parents original, copy;
	struct store_backup req;
};

void diff_prefix_start(struct diff_prefix *p);
void diff_prefix_cancel(struct diff_prefix *p);

#endif /* KV_DIFF_PREFIX_H */
