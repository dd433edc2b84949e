/* agent_pause.h: the pause of a route with `ha`, for agent_command(). */
#ifndef KV_AGENT_PAUSE_H
#define KV_AGENT_PAUSE_H

#include "agent/process/agent.h"

/* Saves the pause in the state file, takes the lead, and passes the pause to
 * the route. Without the lead, the result is KV_TIMED_OUT: the pause stays in
 * the file, and the agent takes the lead when it can. */
int agent_pause(struct agent_route *r, struct agent_command *c,
		struct kv_err *err) KV_MUSTCHECK;

/* A resume at an agent that may not lead, for the reason `bar`. It ends a pause
 * that only this agent has, and fails, as it cannot reach the others. */
int agent_resume_barred(struct agent_route *r, struct agent_command *c,
			const struct kv_err *bar,
			struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_AGENT_PAUSE_H */
