/* cutover_watch.h: what `kvmirror cutover` and `failover` know of the routes
 * that they wait for, and how they show it. cutover_wait.c asks the agent. */
#ifndef KV_CLI_CUTOVER_WATCH_H
#define KV_CLI_CUTOVER_WATCH_H

#include "agent/cli/admin_client.h"
#include "agent/cli/switch/cutover_screen.h"
#include "agent/cli/switch/failover.h"
#include "agent/cli/switch/freezer.h"

/* Parts of formats. Each takes suggest_options(). */
#define KEEP_STOPPED                                                    \
	"keep the writers stopped until `kvmirror status%s` shows the " \
	"direction"
#define MARK_MAY_ARRIVE                                                        \
	"the primary mark may still arrive. Keep the writers stopped and "     \
	"repeat the command, or see in two minutes which direction `kvmirror " \
	"status%s` shows"

struct cutover_watch {
	const struct cli *cli;
	const struct cli_args *args;
	enum cutover_kind kind;
	char *save;	       /* --save, as an absolute path */
	bool has_checked_file; /* the agent knows whether we see it */
	struct admin_client client;
	struct out out;
	json_t *answers[CLI_ARGS_MAX]; /* the last one for each route */
	/* From the first answer: when the command began, and the generation of
	 * the route's last switch. */
	uint64_t since_ms[CLI_ARGS_MAX], generations[CLI_ARGS_MAX];
	bool has_shown_freeze;
	/* The last line about leases: its number of keys, and its time. */
	uint64_t awaited_keys, awaited_ms;
	struct cutover_screen screen;
	struct freezer freezer;
	uint64_t freeze_ms; /* when it was started */
	bool told; /* the writers were told to stop, or --freeze was started */
	bool must_cancel, canceled;
	bool said_waiting;
	uint64_t heard_ms; /* when the agent last answered */
};

/* The cutover in a route's last answer; borrowed. */
json_t *watch_cutover(const struct cutover_watch *w, size_t route);
/* The first route with this result; n_args: none. A cutover that the agent does
 * not know has the result "". */
size_t watch_find(const struct cutover_watch *w, const char *result);
/* Has any route this result? */
bool watch_has(const struct cutover_watch *w, const char *result);
/* Is this member true in the answer for any route, or for all? */
bool watch_any(const struct cutover_watch *w, const char *member);
bool watch_all(const struct cutover_watch *w, const char *member);
/* Why it was aborted; borrowed. */
const char *watch_reason(const struct cutover_watch *w);
/* The agent reports only the last command of a route. Is that another one than
 * in the first answer? Call this after each answer. */
bool watch_is_superseded(struct cutover_watch *w);
/* Was it aborted for a reason that another process's switch would explain? */
bool watch_is_contested(const struct cutover_watch *w);
/* Has a route switched since the first answer? */
bool watch_has_switched(const struct cutover_watch *w);
/* The step that all routes have reached. */
size_t watch_step(const struct cutover_watch *w);
/* Has something aborted one of the routes, and so all of them? */
bool watch_is_off(const struct cutover_watch *w);
/* Prints a line for each step that has begun since the last call. */
void watch_show_steps(struct cutover_watch *w);
/* The end of a message about an abort: what to do about the writers, or "". */
const char *watch_advice(const struct cutover_watch *w);
/* Prints the result; returns the exit code. */
int watch_show_end(struct cutover_watch *w);
/* With --json: the result of which the agent has no more to say. */
void watch_show_result(struct cutover_watch *w, const char *result,
		       const char *reason);

#endif /* KV_CLI_CUTOVER_WATCH_H */
