/* sync_check.h: what `sync -c` refuses before it opens anything. */
#ifndef KV_SYNC_CHECK_H
#define KV_SYNC_CHECK_H

#include "agent/cli/cli.h"

/* Refuses options that do not go with -c. */
int sync_check_options(const struct cli_args *args,
		       struct kv_err *err) KV_MUSTCHECK;

/* Prints an error for each chosen route that needs a running agent, and returns
 * the exit code. `only` names a route or its reverse route; NULL chooses all.
 */
int sync_check_routes(const struct cli *cli, const struct conf *conf,
		      const char *path, const char *only);

#endif /* KV_SYNC_CHECK_H */
