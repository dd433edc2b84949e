/* key_count.h: does the target of a route have at least so many keys? It reads
 * only names, and only until it knows. */
#ifndef KV_KEY_COUNT_H
#define KV_KEY_COUNT_H

#include "agent/process/agent.h"
#include "store/base/scope.h"

struct key_count {
	/* The results. `keys` may stop at any number from `enough` on. */
	uint64_t keys;
	struct kv_err err;

	/* private */
	uint64_t enough;
	struct agent *agent;
	struct conf_route conf; /* of the reverse route */
	struct store *store;
	struct store_scan scan;
	struct arena after; /* holds scan.after */
	struct scope *scope;
	struct scope_work counting;
	struct scope_timer patience;
};

/* The count is work in `scope` until it has its results. */
void key_count_begin(struct key_count *k, struct agent_route *r,
		     uint64_t enough, struct scope *scope);

#endif /* KV_KEY_COUNT_H */
