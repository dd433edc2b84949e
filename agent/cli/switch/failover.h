/* failover.h: what `kvmirror failover` and `cutover --forget` add to
 * cmd_cutover.c: their output, and running them without an agent. */
#ifndef KV_CLI_FAILOVER_H
#define KV_CLI_FAILOVER_H

#include "agent/cli/cli.h"
#include "agent/cli/out.h"
#include "agent/cutover/cutover.h"

/* Prints the result `c`, as the HTTP API reports it. Returns the exit code. */
int failover_show(struct out *o, const struct cli_args *args, json_t *c);

/* Carries out the order in this process, with the configuration of -c, and
 * prints the result. Returns the exit code. */
int failover_alone(const struct cli *cli, const struct cli_args *args,
		   const struct cutover_order *order, struct out *o);

#endif /* KV_CLI_FAILOVER_H */
