/* cutover_wait.h: follows a cutover or failover that runs in the agent. */
#ifndef KV_CLI_CUTOVER_WAIT_H
#define KV_CLI_CUTOVER_WAIT_H

#include "agent/cli/switch/cutover_watch.h"

/* Sends `body` to a route, or asks it if that is NULL. Frees `body`. */
int watch_call(struct cutover_watch *w, size_t route, const char *what,
	       json_t *body, json_t **out, struct kv_err *err);
/* Must the agent wait until we have seen the file of --save? */
bool watch_checks_file(const struct cutover_watch *w);

/* Shows the steps and the result, and returns the exit code. */
int watch_wait_for_end(struct cutover_watch *w);
/* An agent elsewhere may still rely on a look at the marks from before the
 * switch. When the command returns, none does. */
void watch_outwait_other_agents(struct cutover_watch *w);
/* After --forget, only the route's first comparison shows which file has the
 * values. The command has succeeded, whatever happens here. */
void watch_report_saved_values(struct cutover_watch *w);

#endif /* KV_CLI_CUTOVER_WAIT_H */
