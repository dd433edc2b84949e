/* sync_pass.h: shows the progress and the result of one route of `sync`.
 *
 *   sync_pass_begin --> the route runs --> announce_stop --> sync_pass_report
 */
#ifndef KV_SYNC_PASS_H
#define KV_SYNC_PASS_H

#include "agent/cli/announce.h"
#include "agent/cli/copy/oneshot.h"
#include "agent/cli/copy/plan_out.h"
#include "agent/cutover/cutover.h"

/* Zero it and set the members marked [in], which are borrowed. */
struct sync_pass {
	const struct cli_args *args; /* [in] */
	const char *state_path;	     /* [in] NULL with args->is_stateless */
	struct out *out;	     /* [in] */
	const struct conf *file;     /* [in] with -c; otherwise NULL */
	const char *route;	     /* [in] likewise, its name in that file */

	/* Why the route has failed. The caller sets it if the route cannot
	 * start. */
	struct kv_err err;
	bool is_left_out; /* that is no failure: the route must not write */
	struct old_store_status old_store; /* of a reverse route */
	struct announce announce;
	struct oneshot shot;

	/* Private. */
	char *label;	      /* the beginning of each message */
	struct plan_out plan; /* --dry-run */
	json_t *result;	      /* --json */
};

/* The agent's state_flags for a dry run, which neither changes nor creates the
 * state file. */
unsigned sync_dry_run_flags(const char *state_path);

/* Call this before the route starts. */
void sync_pass_begin(struct sync_pass *s, struct agent *agent);
/* Call this from the `plan` callback of the agent. It stops the agent if
 * standard output fails. */
void sync_pass_note_key(struct sync_pass *s, const struct route_plan *p);
/* Prints the result once the route is closed, and returns the exit code. */
int sync_pass_report(struct sync_pass *s);
/* Also allowed for a struct that is all zero, which it is afterwards. */
void sync_pass_free(struct sync_pass *s);

#endif /* KV_SYNC_PASS_H */
