/* oneshot.h: decides when a single route is finished and how it ended, for
 * `sync` and `diff --repair`.
 *
 *   changed --> oneshot_changed --> DONE, HELD, FAILED, or stuck
 */
#ifndef KV_ONESHOT_H
#define KV_ONESHOT_H

#include "agent/cli/cli.h"
#include "agent/context/key_table.h"
#include "agent/process/agent.h"
#include "agent/report/json.h"

struct oneshot {
	struct agent *agent; /* [in] */
	bool follow;	     /* [in] goes on after the first copy */
	uint64_t timeout_ms; /* [in] give up after so long without progress */
	bool done;	     /* the route has ended: see `last` */
	bool stuck;	     /* it ended after timeout_ms without progress */
	struct route_status last;   /* the newest status of the route */
	char held[KV_ERR_TEXT_MAX]; /* the text of last.held */
	/* Its source has handed over, or a store has stray servers. */
	bool has_doubtful_store;
	bool worked; /* it has written a key or reached FOLLOWING */
	/* Since when the route is in BACKOFF without progress, and how many
	 * keys it had handled by then. */
	uint64_t trouble_ms;
	uint64_t work_done;
	const struct cli_args *args; /* [in] */
	const char *command;	     /* [in] begins its messages */
	/* Keys that were not copied, and that `status` could not name: those
	 * that were spared and, in a restore, the first quarantined ones. */
	json_t *not_copied; /* objects with key and reason; NULL: none */
	struct key_table named;
	uint64_t spared;
	uint64_t planned_puts, planned_deletes; /* of a dry run */
	json_t *findings;			/* likewise, or NULL */
	json_t *advice; /* of a pass that was held, or NULL */
	bool deletes_all;
	struct conf_route conf; /* a copy, which outlasts the route */
	uint64_t began_ms;	/* by the wall clock */
};

/* Keeps out of the log what the command reports at its end, until oneshot_free.
 * Call it before announce_start. */
void oneshot_mute_log(const struct oneshot *o);

/* Call this from the `changed` callback of the agent. True, once: the route is
 * finished, and the caller must remove it or stop the agent. */
bool oneshot_changed(struct oneshot *o,
		     const struct agent_route *r) KV_MUSTCHECK;

/* Call this from the `plan` callback of the agent. */
void oneshot_note_key(struct oneshot *o, const struct route_plan *p);
/* Prints what the command has restored, and names the keys in `not_copied`.
 * Returns the exit code for that. */
int oneshot_report(const struct oneshot *o);
/* Warns of keys that have arrived without their attributes or leases. */
void oneshot_warn(const struct oneshot *o);
/* report_replaced() for this run, once it has ended. */
json_t *oneshot_replaced(const struct oneshot *o) KV_MUSTCHECK;
/* Says how many values the run has replaced, and how to bring them back. Call
 * it last, however the run has ended. */
void oneshot_report_replaced(const struct oneshot *o);
void oneshot_free(struct oneshot *o);

/* Fills *err and returns true when the route ended with an error. A route that
 * ended in HELD has none. */
bool oneshot_failed(const struct oneshot *o, struct kv_err *err);

#endif /* KV_ONESHOT_H */
