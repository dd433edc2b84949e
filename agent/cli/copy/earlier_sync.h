/* earlier_sync.h: a route of `run` between two stores that `sync` has copied
 * before.
 *
 * The two commands have different state files. The route adopts the keys that
 * both stores have, but a key that the source has deleted in between looks like
 * another client's, and would stay at the target for good. */
#ifndef KV_EARLIER_SYNC_H
#define KV_EARLIER_SYNC_H

#include "agent/cli/cli.h"

struct agent;

struct earlier_sync {
	const struct store_registry *registry;
	const struct cli_args *args;
	const struct conf *conf;
	const char *state_path; /* of `run` */
	struct agent *agent;	/* at a reload; NULL before the agent starts */
	bool is_pass;		/* the command is `sync -c` */
	bool is_for_terminal;	/* sentences instead of log lines */
};

/* Warns of each new route for which the default folder has the state file of
 * such a `sync`, and says how to continue from it. */
void earlier_sync_warn(const struct earlier_sync *e);

/* `run --continue-sync`: makes the routes own the keys that those files list.
 * Call it before the agent opens its state file. */
int earlier_sync_continue(const struct earlier_sync *e,
			  struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_EARLIER_SYNC_H */
