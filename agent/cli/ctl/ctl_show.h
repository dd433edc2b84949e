/* ctl_show.h: says what a command has done to a route. */
#ifndef KV_CTL_SHOW_H
#define KV_CTL_SHOW_H

#include "agent/cli/out.h"

/* `route` is the route's status after the command. `before` is its status
 * before a `resume`, or NULL. */
void ctl_show(struct out *o, const char *command, const json_t *before,
	      const json_t *route);

#endif /* KV_CTL_SHOW_H */
