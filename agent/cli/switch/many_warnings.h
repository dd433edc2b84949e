/* many_warnings.h: the warnings of a failover of several routes. */
#ifndef KV_CLI_MANY_WARNINGS_H
#define KV_CLI_MANY_WARNINGS_H

#include "agent/cli/cli.h"
#include "agent/cli/out.h"

/* Prints each warning of these results once, below the routes that have it. */
void many_print_warnings(struct out *o, const struct cli_args *args,
			 const json_t *routes);

#endif /* KV_CLI_MANY_WARNINGS_H */
