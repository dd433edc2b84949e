/* failover.h: what `kvmirror failover` and `cutover --forget` add to
 * cmd_cutover.c: their output, and running them without an agent. */
#ifndef KV_CLI_FAILOVER_H
#define KV_CLI_FAILOVER_H

#include "agent/cli/cli.h"
#include "agent/cli/out.h"
#include "agent/cutover/cutover.h"

/* Between two requests for the progress. */
#define SWITCH_PAUSE_MS 100
/* How long a command that can do without an agent waits for one. */
#define SWITCH_PROBE_MS 5000
/* So long the agent may be away: it may be starting again. */
#define SWITCH_AWAY_MS 30000

static inline bool failover_is_single(const struct cli_args *args)
{
	return args->n_args == 1 && !args->all;
}

/* The whole command otherwise. Returns the exit code. */
int failover_many(const struct cli *cli, const struct cli_args *args);

/* Is the command `failover --forget`, and not `cutover --forget`? */
bool failover_ends_rehearsal(const struct cli_args *args);

/* Prints the result `c`, as the HTTP API reports it. Returns the exit code. */
int failover_show(struct out *o, const struct cli_args *args, json_t *c);

/* Carries out the order in this process, with the configuration of -c, and
 * prints the result. Returns the exit code. */
int failover_alone(const struct cli *cli, const struct cli_args *args,
		   const struct cutover_order *order, struct out *o);

#endif /* KV_CLI_FAILOVER_H */
