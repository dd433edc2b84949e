/* etcd_members.h: which members of a cluster may skip a watch's events after a
 * compaction (see etcd_recheck.c). No I/O.
 *
 * Behind a proxy or a balancer, each call on a connection may reach another
 * member, and their versions differ during an upgrade. So a version counts only
 * for the member that has reported it.
 */
#ifndef KV_ETCD_MEMBERS_H
#define KV_ETCD_MEMBERS_H

#include <stddef.h>
#include <stdint.h>

/* etcd advises at most seven members, and a proxy calls them in turn. */
#define ETCD_MEMBERS_MAX 8

enum etcd_skipping { SKIPPING_UNKNOWN, SKIPPING_POSSIBLE, SKIPPING_FIXED };

/* Fill it with zeros before its first use. */
struct etcd_members {
	struct {
		uint64_t id;
		enum etcd_skipping skipping;
	} known[ETCD_MEMBERS_MAX];
	size_t n_known;
	uint64_t answers; /* versions and denials */
	bool has_denial;
};

void etcd_members_note_version(struct etcd_members *m, uint64_t id,
			       const char *version);
/* A member has denied its version to the user. The error does not say which. */
void etcd_members_note_denial(struct etcd_members *m);

/* Have there been enough answers to expect one from each member? */
bool etcd_members_were_all_asked(const struct etcd_members *m);
enum etcd_skipping etcd_members_skipping(const struct etcd_members *m,
					 uint64_t id);

#endif /* KV_ETCD_MEMBERS_H */
