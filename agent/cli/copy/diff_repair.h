/* diff_repair.h: `diff --repair` runs a route once, after it has differed. */
#ifndef KV_DIFF_REPAIR_H
#define KV_DIFF_REPAIR_H

#include "agent/cli/cli.h"

/* Tries to open the state file, if there is one, so that an error shows before
 * both stores are compared. `state_path` may be NULL. */
int diff_check_repair(const char *state_path, struct kv_err *err) KV_MUSTCHECK;

/* Prints the result, and returns the exit code. */
int diff_repair(const struct cli *cli, const struct cli_args *args,
		struct conf_route *conf, const char *state_path);

#endif /* KV_DIFF_REPAIR_H */
