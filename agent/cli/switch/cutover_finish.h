/* cutover_finish.h: `kvmirror cutover --finish`. */
#ifndef KV_CLI_CUTOVER_FINISH_H
#define KV_CLI_CUTOVER_FINISH_H

#include "agent/cli/admin_client.h"
#include "agent/cli/out.h"

/* Asks the agent to finish the route's cutover, and prints the result. Returns
 * the exit code. */
int cutover_finish_route(struct admin_client *client, struct out *o,
			 const struct cli_args *args, const char *route);

#endif /* KV_CLI_CUTOVER_FINISH_H */
