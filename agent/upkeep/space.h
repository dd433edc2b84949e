/* space.h: notices that the target is filling up. etcd keeps every old value
 * until it is compacted. Kubernetes compacts only its own etcd, so a standby
 * with the same settings grows until it refuses all writes. kvmirror compacts
 * nothing itself, because other clients may need that history. */
#ifndef KV_UPKEEP_SPACE_H
#define KV_UPKEEP_SPACE_H

#include "agent/upkeep/upkeep.h"
#include "store/internal/space.h"

struct space_watch {
	struct upkeep *u;
	struct store_space req;
	struct scope_work asking;
	struct scope_timer timer;
	bool is_due;
	bool is_unsupported;
	uint64_t written; /* what the route had added when it last asked */

	struct store_use use;
	bool is_low;		    /* the route is degraded */
	char text[KV_ERR_TEXT_MAX]; /* the size and the remedy, or "" */
};

/* Sets `text` to a warning, or to "". True: the target is nearly full. */
bool space_judge(const struct store_use *use, char text[KV_ERR_TEXT_MAX]);

/* Call this when the route begins to follow. */
void space_follow(struct space_watch *w);
void space_step(struct space_watch *w);

#endif /* KV_UPKEEP_SPACE_H */
