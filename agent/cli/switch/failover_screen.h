/* failover_screen.h: a failover, a rejoin or --forget as text. */
#ifndef KV_CLI_FAILOVER_SCREEN_H
#define KV_CLI_FAILOVER_SCREEN_H

#include "agent/cli/cli.h"
#include "agent/cli/out.h"

/* Prints all of the result `c`, except why it was refused or has failed. */
void failover_screen(struct out *o, const struct cli_args *args,
		     const json_t *c);

#endif /* KV_CLI_FAILOVER_SCREEN_H */
