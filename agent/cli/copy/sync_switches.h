/* sync_switches.h: brings the switches in a state file up to date with the
 * primary marks, for `sync -c`.
 *
 * In `run`, each route's keeper does that all the time. But a keeper closes and
 * restarts its routes, so here it works in an agent of its own, which runs
 * none. Every pass checks the marks itself, so nothing is written in the old
 * direction if this fails. */
#ifndef KV_SYNC_SWITCHES_H
#define KV_SYNC_SWITCHES_H

#include "agent/cli/cli.h"
#include "agent/context/key_table.h"

struct sync_switches {
	const struct store_registry *registry;
	const struct conf *conf;
	const char *state_path;
	uint64_t timeout_ms;
	/* The routes whose marks are read, each with its agent_proof().
	 * ROUTE-back stands for ROUTE. */
	struct key_table routes;
};

/* Does nothing if `routes` is empty, which it is afterwards. No other agent may
 * be open. Errors are those of the state file, and KV_CANCELED for a signal. */
int sync_switches_update(struct sync_switches *s,
			 struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_SYNC_SWITCHES_H */
