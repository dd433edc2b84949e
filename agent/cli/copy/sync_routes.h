/* sync_routes.h: `kvmirror sync -c FILE [ROUTE]`. */
#ifndef KV_SYNC_ROUTES_H
#define KV_SYNC_ROUTES_H

#include "agent/cli/cli.h"

/* Makes one pass over the chosen routes, and returns the worst exit code. */
int sync_routes(const struct cli *cli, struct cli_args *args);

#endif /* KV_SYNC_ROUTES_H */
