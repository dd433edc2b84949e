/* catch_up.h: what `wait` does, for other commands. It is in cmd_wait.c. */
#ifndef KV_CLI_CATCH_UP_H
#define KV_CLI_CATCH_UP_H

#include "agent/cli/cli.h"

/* Waits until the agent of that state file has copied the route's changes so
 * far. Differences that the route has only listed are no error. */
int catch_up_await(const struct cli *cli, const char *state, const char *route,
		   uint64_t timeout_ms, struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_CLI_CATCH_UP_H */
