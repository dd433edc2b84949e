/* journal_load.h: reads a route's journal for a command that runs no route. */
#ifndef KV_JOURNAL_LOAD_H
#define KV_JOURNAL_LOAD_H

#include "agent/process/agent.h"

/* Brings `state` up to date with the journal of a route with `ha`, without
 * taking the lead. Blocks; nobody else may use `state` meanwhile. A missing
 * journal is no error. */
int journal_load(const struct store_registry *registry,
		 const struct conf_route *conf, struct state *state,
		 uint64_t timeout_ms, struct kv_err *err) KV_MUSTCHECK;
/* The same for `n` routes at once, into the state of an idle agent, before its
 * loop runs. One route's error does not stop the others. */
int agent_load_journals(struct agent *a, const struct conf_route *confs,
			size_t n, uint64_t timeout_ms,
			struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_JOURNAL_LOAD_H */
