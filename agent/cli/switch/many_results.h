/* many_results.h: collects and prints the results of a failover of several
 * routes. A `report` is an object of agent/report/failovers.h. */
#ifndef KV_CLI_MANY_RESULTS_H
#define KV_CLI_MANY_RESULTS_H

#include "agent/cli/cli.h"
#include "agent/cli/out.h"

struct many_results {
	const struct cli_args *args;
	struct out *out;
	json_t *routes;	      /* an entry for each */
	bool *is_shown;	      /* its line has been printed */
	uint64_t ended_ms;    /* when a route last ended */
	uint64_t switched_ms; /* when one last failed over; 0: none has */
	bool said_waiting;
};

/* Both take over the report. */
void many_begin(struct many_results *m, struct out *o,
		const struct cli_args *args, json_t *report);
void many_update(struct many_results *m, json_t *report);

bool many_is_running(const struct many_results *m);
/* The results of the routes that still run will stay unknown. */
void many_give_up(struct many_results *m, const char *why);
/* How much longer an agent elsewhere may rely on a look at the marks from
 * before the last switch. */
uint64_t many_trust_left_ms(const struct many_results *m);
/* Prints the results and frees them. Returns the exit code. */
int many_end(struct many_results *m);

#endif /* KV_CLI_MANY_RESULTS_H */
