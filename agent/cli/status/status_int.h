/* status_int.h: what the files of `kvmirror status` share.
 *
 *   cmd_status.c    the arguments, and which state files to show
 *   status_file.c   one state file, with what its agent says
 *   status_remote.c an agent at --admin URL
 *   status_text.c   the objects as text
 *   status_table.c  several routes at a terminal
 */
#ifndef KV_STATUS_INT_H
#define KV_STATUS_INT_H

#include "agent/cli/admin_client.h"
#include "agent/cli/out.h"

struct status {
	const struct cli *cli;
	struct cli_args *args;
	struct conf *conf; /* -c, or NULL */
	char *state; /* of a -c that is wrong, see cmd_status.c; else NULL */
	const char *only; /* the argument ROUTE, or NULL: all routes */
	struct out out;
	bool terminal;	/* routes are printed at the end, several as a table */
	json_t *object; /* the result of --json */
	json_t *routes; /* its member `routes`: all that are shown */
	/* The state file that is shown; NULL: it is the only one. */
	const char *file;
	size_t n_agents; /* whose answer is in `object` */
	struct kv_err err;
	int code; /* exit code for files that could not be shown */
};

/* Does the command show the status of routes, not --list or --key? */
static inline bool status_is_plain(const struct status *s)
{
	return s->args->list == NULL && s->args->key == NULL;
}

static inline bool status_wants(const struct status *s, const char *name)
{
	return s->only == NULL || strcmp(s->only, name) == 0;
}

/* The error for a ROUTE that the configuration does not have. */
int status_no_route(struct status *s);
/* Shows what a state file has, and what the agent says that runs with it. */
int status_show_file(struct status *s, const char *path) KV_MUSTCHECK;
/* Shows what the agent at --admin says. */
int status_show_remote(struct status *s) KV_MUSTCHECK;

/* Takes what an agent says about its process over into the result. */
void status_take_process(struct status *s, const json_t *agent);
/* Shows a route, or adds it to the result of --json. Takes over `route`. */
void status_add_route(struct status *s, json_t *route);
/* Before --list or --key: says on standard error if the agent's `route` shows a
 * standby. If the journal was not read, the command fails at its end. */
void status_note_standby(struct status *s, const json_t *route);
/* Shows a page of --list. `named`: several routes are shown, so that each line
 * of text needs the route's name. */
void status_add_page(struct status *s, const json_t *page, bool named);
/* Answers --key. `read` returns what is known of one key of a route. The key is
 * looked up as it was typed. If nothing is known of it, and it has the form in
 * which --list prints keys, with %XX for a byte, it is looked up by these
 * bytes. */
int status_show_key(struct status *s,
		    int (*read)(void *ctx, struct slice key, json_t **known),
		    void *ctx) KV_MUSTCHECK;

/* ---- text ---- */

/* Prints a route's first line, such as "app: PAUSED until
 * 2026-11-22T15:22:26Z".
 */
void status_print_phase(struct out *o, const json_t *route);
/* The phase as people see it: DONE for a `sync` that has finished. */
const char *status_shown_phase(const json_t *route);
/* Prints who leads the route, if it has `ha`. */
void status_print_leader(struct out *o, const json_t *route);
/* Prints the warning about keys that the source's URI leaves out, if any. */
void status_print_left_out(struct out *o, const json_t *route);
/* Prints max_writes and max_bytes, if there are any. */
void status_print_limits(struct out *o, const json_t *route);
/* Prints the ways out in a member `advice`, which may be null. */
void status_print_advice(struct out *o, const json_t *advice);
/* Prints a route's status. */
void status_print_route(struct out *o, const struct cli_args *args,
			const json_t *route);
/* Prints one line for each route, those in trouble first. */
void status_print_table(struct out *o, const json_t *routes);
/* Prints what concerns all routes of the result: how many there are in each
 * phase, which ones need a look, and whether the agent has refused its
 * configuration. */
void status_print_sum(struct out *o, const json_t *result);
/* Prints an entry of the list. */
void status_print_entry(struct out *o, const char *list, const json_t *entry);
/* Prints what is known of a key. */
void status_print_key(struct out *o, const json_t *known);

#endif /* KV_STATUS_INT_H */
