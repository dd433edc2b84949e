/* host.h: runs an agent as the program does: on an event loop of its own, and
 * with the signals of the process. The agent itself never waits; these calls
 * do.
 *
 *   host_open --> agent_add, agent_start (for each route) --> host_run
 *   host_run returns after agent_stop, SIGTERM or SIGINT --> host_close
 */
#ifndef KV_HOST_H
#define KV_HOST_H

#include "agent/process/agent.h"
#include "agent/process/loop.h"

/* Zero it and set the members marked [in]. */
struct host {
	/* [in] or NULL. `listen` is called when the agent has no state yet. The
	 * loop turns while the state file is opened, so that what was started
	 * here answers. If it returns an error, host_open fails with that.
	 * `unlisten` is called before the loop is closed: it must close the
	 * handles that would keep the loop running. Both get agent_params.ctx.
	 */
	int (*listen)(struct agent *a, void *ctx, struct kv_err *err);
	void (*unlisten)(void *ctx);

	struct agent *agent; /* NULL: it is not open */

	/* Private. */
	struct loop loop;
	void *ctx;
};

/* Makes a loop and an agent on it, and runs the loop until the state file is
 * open. p->sched is ignored. Errors are those of loop_open and agent_load;
 * after one, the host is closed. */
int host_open(struct host *h, const struct agent_params *p,
	      struct kv_err *err) KV_MUSTCHECK;

/* Runs the loop until the agent has stopped: after agent_stop, SIGTERM or
 * SIGINT. A second signal ends the process at once. */
void host_run(struct host *h);

/* Stops the agent if it still runs, waits for its end, and frees it. Does
 * nothing if the host is not open. */
void host_close(struct host *h);

#endif /* KV_HOST_H */
