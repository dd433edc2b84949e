/* restore_report.h: what `sync` and `diff --repair` say about a restore. */
#ifndef KV_RESTORE_REPORT_H
#define KV_RESTORE_REPORT_H

#include "agent/cli/cli.h"
#include "agent/report/json.h"
#include "agent/route/route.h"

struct restore_report {
	const char *command;
	const struct cli_args *args;
	const struct route_status *status; /* the last one */
	uint64_t puts, deletes;		   /* done, or planned by a dry run */
	bool allows_empty;
	uint64_t undeleted; /* in spite of --delete all */
};

/* Prints nothing unless the route was a restore. Returns the exit code. */
int restore_report(const struct restore_report *r);
/* Adds the member `backup` to the result of a restore. */
void restore_report_json(const struct restore_result *restored, json_t *object);

#endif /* KV_RESTORE_REPORT_H */
