/* state_job.c: lets others than the routes read the state, on its worker. */
#include "agent/process/agent_int.h"

struct worker *agent_state_worker(const struct agent *a)
{
	if (a->state_watch.state == NULL || a->worker_closing) {
		return NULL;
	}
	return a->worker;
}

struct state *agent_state(const struct agent *a)
{
	return a->state;
}
