/* verify_result.h: prints what the last comparison of a route has found. */
#ifndef KV_VERIFY_RESULT_H
#define KV_VERIFY_RESULT_H

#include "agent/cli/admin_client.h"
#include "agent/cli/out.h"

/* `route` is the route's status, and `c` its agent. Returns the exit code. */
int verify_result_show(struct admin_client *c, json_t *route, bool json,
		       struct out *o);

#endif /* KV_VERIFY_RESULT_H */
