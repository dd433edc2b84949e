/* ctl_verify.h: `kvmirror ctl verify --wait`. */
#ifndef KV_CTL_VERIFY_H
#define KV_CTL_VERIFY_H

#include "agent/cli/admin_client.h"
#include "agent/cli/out.h"

/* Why the route cannot be verified until a person acts, such as "is paused";
 * or NULL. */
const char *ctl_verify_obstacle(const json_t *route);

/* Has the agent compare both sides of the route, and prints the result or an
 * error. Returns the exit code. */
int ctl_verify_and_wait(const struct cli *cli, const struct cli_args *args,
			const char *name, struct out *o);

#endif /* KV_CTL_VERIFY_H */
