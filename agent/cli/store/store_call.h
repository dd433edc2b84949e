/* store_call.h: one call of `kvmirror store`. If it fails because no server
 * answers, it is repeated until --timeout.
 *
 *   call_run --> submit --> callback --> print --> call_end
 *                  ^           |
 *                  `- backoff -' no server
 */
#ifndef KV_CLI_STORE_CALL_H
#define KV_CLI_STORE_CALL_H

#include "agent/cli/cli.h"
#include "agent/cli/out.h"
#include "agent/cli/progress.h"
#include "agent/cli/store/store_args.h"
#include "agent/cli/store/store_export.h"
#include "agent/cli/waiting.h"
#include "agent/process/loop.h"
#include "agent/rules/backoff.h"
#include "agent/upkeep/left_out.h"

struct cli_call;

enum call_kind {
	CALL_GET,
	CALL_PUT,
	CALL_DELETE,
	CALL_EXISTS,
	CALL_LIST,
	CALL_TREE,
	CALL_WATCH
};

/* One kind of call. */
struct call_row {
	const char *name;
	enum call_kind kind;
	size_t min_args; /* KEY, VALUE */
	size_t max_args;
	enum cli_use use;
	bool (*submit)(struct cli_call *c, struct kv_err *err);
};

/* A write whose outcome is unknown: see call_single.c. */
struct call_unknown {
	struct kv_err err; /* KV_OK: there is none */
	uint64_t sent_ms;
	bool may_repeat;
	bool has_waited;
	uint64_t index; /* of the key before the wait; 0: it was missing */
};

struct cli_call {
	struct cli_args *args;
	const struct call_row *row;
	bool (*submit)(struct cli_call *c, struct kv_err *err); /* the next */
	struct loop loop;
	struct store *store;
	unsigned open_flags;
	struct out out;
	struct store_export exported;
	struct slice key;
	char *decoded; /* KEY with its %XX decoded, once the literal one is
			  absent */
	struct slice value;
	struct input input; /* value from standard input */
	struct store_single single;
	uint64_t sent_ms; /* of `single` */
	struct call_unknown unknown;
	struct store_scan scan;
	struct store_watch *watch;
	struct store_next next;
	struct arena after;  /* last key of a page */
	uint64_t changes;    /* shown */
	uint64_t deleted;    /* keys that `delete --recursive` had deleted
				at the last deadline */
	uint64_t unreadable; /* pairs that were shown without their value */
	bool begun;	     /* a watch has answered */
	bool has_explained;  /* why a key is unreadable */
	struct left_out left_out;
	struct store_req *outstanding;
	struct backoff backoff;
	struct sched_timer retry;
	struct sched_timer deadline;
	struct kv_err last;	  /* the last failure */
	struct progress progress; /* runs until the first answer */
	struct waiting_probe probe;
	bool timed_out;
	bool stopped; /* by a signal */
	int signum;   /* that has interrupted a write, or 0 */
	bool ended;
	int code; /* the worst so far */
};

/* Opens the store, and runs the loop until the call has ended. */
int call_run(struct cli_call *c, const struct cli *cli, struct kv_err *err);

/* Sends the next request. */
void call_submit(struct cli_call *c);
/* The outstanding request has called back. */
void call_answered(struct cli_call *c, const struct kv_err *err);
/* Handles a call that failed: repeats it later, or ends the command. */
void call_failed(struct cli_call *c, const struct kv_err *err);
/* Call this when a read has found nothing. If KEY may be a name as `list`
 * prints it, this reads the decoded name. If that fails, too, it reads KEY
 * again, so that the result is about what was typed. False: nothing is left to
 * try. */
bool call_try_other_name(struct cli_call *c);
/* Ends the command with this exit code, or with this error. */
void call_end(struct cli_call *c, int code);
void call_end_failed(struct cli_call *c, const struct kv_err *err);

/* Counts the names without a leading slash, and then calls `done`. `is_empty`:
 * the call has found no key. */
void call_count_left_out(struct cli_call *c, bool is_empty,
			 void (*done)(struct left_out *b));
/* Says which keys a call about a tree has not reached. Returns the exit code.
 */
int call_report_left_out(struct cli_call *c);

/* For call_row.submit, in call_single.c, call_scan.c and call_watch.c. False:
 * nothing was sent, and `err` says why. */
bool call_submit_get(struct cli_call *c, struct kv_err *err);
bool call_submit_put(struct cli_call *c, struct kv_err *err);
bool call_submit_delete(struct cli_call *c, struct kv_err *err);
bool call_submit_exists(struct cli_call *c, struct kv_err *err);
bool call_submit_list(struct cli_call *c, struct kv_err *err);
bool call_submit_tree(struct cli_call *c, struct kv_err *err);
bool call_submit_watch(struct cli_call *c, struct kv_err *err);

#endif /* KV_CLI_STORE_CALL_H */
