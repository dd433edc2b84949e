/* status_int.h: what the files of `kvmirror status` share.
 *
 *   cmd_status.c    the arguments, and which state files to show
 *   status_file.c   one state file, with what its agent says
 *   status_remote.c an agent at --admin URL
 *   status_screen.c which routes are shown
 *   status_brief.c  one route as text
 *   status_details.c, status_text.c, status_replaced.c: some of its lines
 */
#ifndef KV_STATUS_INT_H
#define KV_STATUS_INT_H

#include "agent/cli/admin_client.h"
#include "agent/cli/out.h"
#include "agent/context/key_table.h"
#include "agent/report/report.h"

struct status {
	const struct cli *cli;
	struct cli_args *args;
	struct conf *conf; /* -c, or NULL */
	char *state; /* of a -c that is wrong, see cmd_status.c; else NULL */
	const char *only; /* the argument ROUTE, or NULL: all routes */
	struct out out;
	json_t *object;	  /* the result of --json */
	json_t *routes;	  /* its member `routes`: all that are shown */
	json_t *reverses; /* the reverse routes that their overviews cover */
	/* The state file that is shown; NULL: it is the only one. */
	const char *file;
	bool has_entries;		/* --list has printed some as text */
	size_t n_agents;		/* whose answer is in `object` */
	struct key_table shown_deletes; /* commands that --key has printed */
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
/* Adds a route to the result. Takes over `route`, which
 * has its overview. `reverse` is its reverse route, or NULL. */
void status_add_route(struct status *s, json_t *route, json_t *reverse);
/* Before --list held: a route in doubt counts the `keys` that wait, but has no
 * list of them. Says so on standard error. */
void status_note_doubt(struct status *s, const char *name, uint64_t keys);
bool status_lists_foreign(const struct status *s);
/* Before --list foreign: says on standard error how old that list is. */
void status_note_foreign_age(const json_t *route);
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

/* For `ctl`: prints a route's phase, such as "app: PAUSED until
 * 2026-11-22T15:22:26Z".
 */
void status_print_phase(struct out *o, const json_t *route);
/* Prints the warning about keys that the source's URI leaves out, if any. */
void status_print_left_out(struct out *o, const json_t *route);
/* How many saved values the route has on its agent's machine. */
uint64_t status_saved_values(const json_t *route);
/* time_text() of that member of a saved file. A file of routine saves has only
 * a date. */
const char *status_saved_time(const json_t *file, const char *member,
			      char *when);
/* Prints the commands that bring the saved values back. */
void status_print_replaced(struct out *o, const json_t *route);
/* Prints these commands only if the source has recently gone back. */
void status_print_rollback(struct out *o, const json_t *route);
/* Prints max_writes and max_bytes, if there are any. */
void status_print_limits(struct out *o, const json_t *route);
/* Prints the ways out in a member `advice`, which may be null. */
void status_print_advice(struct out *o, const json_t *advice);
/* Prints an entry of the list. */
void status_print_entry(struct out *o, const char *list, const json_t *entry);
/* Prints what is known of a key. */
void status_print_key(struct out *o, const json_t *known);

/* ---- a route as text ---- */

struct status_brief {
	const json_t *route;   /* with its overview */
	const json_t *reverse; /* or NULL */
	uint64_t now_ms;
	bool is_verbose;
};

/* Prints the routes of the result, problems first. Those in `reverses` are
 * shown as a part of their switched routes. */
void status_print_screen(struct out *o, const json_t *result,
			 const json_t *reverses, bool is_verbose);
/* Prints the route's state and warnings. */
void status_print_headline(struct out *o, const struct status_brief *b);
/* Prints its stores, what is in progress, and the ways out. */
void status_print_explanation(struct out *o, const struct status_brief *b);

/* Some of its lines. */
void status_print_details(struct out *o, const json_t *route);
void status_print_progress(struct out *o, const json_t *p);
void status_print_verify(struct out *o, const json_t *route);
void status_print_repairs(struct out *o, const json_t *route);
/* The round that is under way, unless it is a regular one; or NULL. */
const json_t *status_awaited_verify(const json_t *verify);
void status_print_cutover(struct out *o, const json_t *route);
void status_print_old_keys(struct out *o, const json_t *old);

/* ---- status_deletes.c */

/* Adds the member `deletes` to what report_key() has made. */
void status_add_deletes(struct status *s, struct report_file *f,
			const struct state_summary *saved, struct slice key,
			json_t *known);
void status_print_deletes(struct status *s, const json_t *known);

#endif /* KV_STATUS_INT_H */
