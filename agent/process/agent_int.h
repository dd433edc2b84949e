/* agent_int.h: the inside of an agent, shared by agent.c (opens and closes),
 * agent_routes.c (the routes), agent_related.c (pairs, and routes that share a
 * target), agent_command.c (commands), agent_lead.c (`ha`), cuts/ (cut rows of
 * switches) and agent/cutover. */
#ifndef KV_AGENT_INT_H
#define KV_AGENT_INT_H

#include "agent/context/key_table.h"
#include "agent/process/agent.h"
#include "agent/process/prune.h"
#include "agent/process/recent.h"
#include "agent/process/shared_stores.h"
#include "agent/process/state_watch.h"
#include "agent/process/trees.h"
#include "agent/process/usage.h"
#include "agent/rules/backoff.h"
#include "agent/survey/survey.h"
#include "agent/upkeep/parents/raisers.h"

/* The primary marks of a route's two stores, and the best cut row of them. */
struct agent_marks {
	struct marks marks;
	struct agent *agent;
	/* Where marks.cut_row comes from, or NULL. */
	const struct agent_cut *best_cut;
};

/* What makes a route a pass: it runs once for a cutover or a rejoin. It is
 * hidden from other routes and from reports. */
struct agent_pass {
	/* It only makes its ledger. NULL: it makes the target equal. */
	struct adopt *adopt;
	const char *route; /* the name of ROUTE */
	/* Called when it has reached DONE; then remove it. NULL: it is no pass.
	 */
	void (*ended)(void *ctx);
	void *ctx;
};

/* A route's lead, and what it borrows. See agent_lead.c. */
struct agent_lead {
	struct lead *lead;
	struct agent *agent;
	struct agent_route *route;
	struct store *store;
	char *dir;
	char me[CARD_NAME_MAX];
	bool runs; /* route_start was called */
	struct sched_timer limit;
	void (*closed)(void *r);
	/* This process has led the route or stood by for it. */
	bool has_had_role;
};

struct agent_route {
	struct list link;    /* in agent.routes, or in agent.closing */
	struct list by_name; /* in agent.names, while it is in agent.routes */
	struct pair_end end; /* in agent.trees */
	struct agent *agent;
	struct conf_route conf;
	/* The settings that a running route takes over, as the file has them.
	 */
	struct conf_route file;
	char *uris[2]; /* see agent_uri */
	unsigned rank; /* its position in the configuration */
	uint64_t added_ms;
	struct recent recent;
	struct store *source;
	struct store *target;
	struct agent_marks at;
	struct survey_ends surveys; /* a pass has none */
	/* NULL: the stores could not be opened yet, as `error` says. `retry`
	 * tries again. */
	struct route *route;
	struct agent_lead *lead; /* or NULL; see agent_lead.c */
	struct seat *seat;	 /* or NULL; see agent_team.c */
	uint64_t seized_ms;	/* when it last tried to seize the lead, or 0 */
	uint64_t asks_until_ms; /* a command is waiting for the lead */
	struct leader_progress *leader_progress; /* or NULL */
	/* Each may be NULL; see fitness.h. */
	struct fitness_tree *fitness_tree;
	struct fitness_judge *fitness_judge;
	struct lag_prover *lag_prover; /* or NULL */
	bool reconciles; /* it gets this `order` when it has the lead */
	struct route_command order;
	struct kv_err error;
	struct route_counts failures; /* to open them: counts only errors */
	struct state_orders orders;   /* as long as `route` is NULL */
	struct backoff backoff;
	struct sched_timer retry;
	bool started; /* agent_start was called */
	/* It was cut over, and does not run: `route` stays NULL. */
	bool cut;
	/* Of store_name(), after a failover and until the route can be opened.
	 */
	struct store *named_target;
	/* By agent_check_cut, or if `cut` by agent_check_frozen. */
	bool refused;
	/* It would copy the wrong keys, or to the wrong place. That fails only
	 * this route, which can still be failed over. */
	bool has_slip;
	struct agent_pass pass;
	/* Of a ROUTE-back: its watch of the old store, or NULL, and the keys
	 * that clients have changed there. Set by agent/cutover/old_store.c.
	 */
	struct old_store *old_store;
	uint64_t client_changes;
	/* Its target overlaps that of another route, or once did. Only these
	 * routes are compared again when a route comes or goes. */
	bool overlaps;
	size_t share_at; /* see agent_find_shared; 0: it shares no target */
	bool leaving;	 /* see agent_set_leaving */
	bool removed;	 /* agent_remove was called */
	struct sched_task close_task;
	void (*gone)(void *ctx);
	void *gone_ctx;
};

/* The last switch of a route, see cut_rows.c. It stays until the agent ends. */
struct agent_cut {
	struct list link;
	struct list by_name; /* in agent.cut_names */
	char *name;	     /* of the route */
	char *back;	 /* of the route in the other direction: NAME-back */
	char *former_of; /* see state_cut */
	/* As it is saved; owns `stores`. It may record no switch at all. */
	struct state_cut row;
	bool forgotten; /* its keeper is about to remove the cut row */
	/* The agent's start has found the half-made ledger of a command. */
	bool was_interrupted;
	/* Of the last mark at the target that said "running"; 0: none has. */
	uint64_t running_generation;
	bool is_forced; /* of the target's mark, as the keeper last saw it */
	struct keeper *keeper; /* or NULL; see keeper.h */
};

/* Does the route wait after a forced failover, which may be a rehearsal? */
static inline bool agent_cut_is_forced(const struct agent_cut *cut)
{
	return cut->is_forced && cut->row.waiting && !cut->row.back;
}

struct agent {
	struct agent_params p;
	struct worker *worker; /* runs all jobs of the state */
	struct state *state;
	struct state_watch state_watch;
	struct kv_err state_err; /* see agent_state_lost */
	struct replaced_place saves;
	struct prune prune;
	struct turns turns;  /* routes that may reconcile at once */
	struct turns proofs; /* see lag_proof.h */
	/* Other scans have their own queues, so that no kind delays another. */
	struct verify_turns verifies;
	struct raisers raisers;
	struct turns previews; /* of cutovers and --forget */
	struct turns rejoins;
	/* Applications wait for these three: see cutover_step.c. */
	struct turns comparisons; /* of cutovers, after the freeze */
	struct turns counts;	  /* of failovers, at the new primary */
	struct turns forecasts;	  /* of failovers, at the old store */
	struct turns old_stores;  /* see old_store.h */
	struct permits permits;
	struct permits check_permits;
	struct key_table snapshot_days; /* see struct env_history */
	struct sources sources;
	struct usage usage;
	struct usage_disk first_disk;	 /* read on the worker, by agent_load */
	struct sched_timer sample_timer; /* see agent_sample_all */
	struct list routes;
	struct buckets names, cut_names;
	struct trees trees;	/* also has passes and closing routes */
	struct list closing;	/* removed routes that have not ended yet */
	struct list passes;	/* see struct agent_pass */
	struct list cuts;	/* struct agent_cut, as they are saved */
	struct clash *clashes;	/* see agent_note_clashes */
	struct list mark_polls; /* see agent/upkeep/mark_poll.h */
	struct list mark_dirs;	/* see agent/write/marks/mark_scan.h */
	struct list cutovers;	/* the last one of each route, see cutover.h */
	struct list refills;	/* likewise, see refill.h */
	struct list finishes;	/* `cutover --finish` that are under way */
	struct list fitness_logins;	   /* see fitness_source.c */
	struct fitness_disk *fitness_disk; /* or NULL */
	/* A bool for each route's name: its rows may be older than a journal.
	 */
	struct key_table journaled;
	struct team *team;  /* NULL: no route has had a seat yet */
	unsigned next_rank; /* of the next route that is added */
	/* Each route knows which others write keys of its target. False: see
	 * agent_update_shared. */
	bool shared_is_known;
	struct sched_timer share_timer;
	bool stopping;
	bool worker_closing;
	int signum;
	struct sched_task stop_task;
};

/* Checks a route whose stores are open against the open routes.
 * KV_BAD_ARGUMENT: it closes a ring, or its settings contradict those of its
 * other direction. */
int agent_check_pair(struct agent_route *r, struct kv_err *err) KV_MUSTCHECK;
/* The same for an open route, which it pairs with its other direction. */
int agent_find_pair(struct agent_route *r, struct kv_err *err) KV_MUSTCHECK;
/* If the configuration has the other direction of the route, and it is not open
 * yet, makes the route wait for it. Alone it would take what the other
 * direction has written for somebody else's keys. */
void agent_maybe_await(struct agent_route *r);
/* Call this before a route is closed. Its other direction waits at its next
 * LOAD: after a reload of the configuration the closed route may be opened
 * again. */
void agent_await_replacement(struct agent_route *gone);
/* Call this when a route is closed. If the configuration no longer has it, the
 * route in the other direction stops waiting, and reconciles without a pair. */
void agent_update_pairs(struct agent_route *gone);
/* Does `other` write to the source of `r`, without being its pair? The stores
 * of `r` must be open. */
bool agent_feeds(const struct agent_route *other, const struct agent_route *r);
/* Is the route half of a pair? `source` and `target` are its stores. */
bool agent_has_reverse(const struct agent_route *r, const struct store *source,
		       const struct store *target);
/* trees_next, but only for routes that agent_next returns. */
struct agent_route *agent_next_near(struct tree_walk *w);

/* ---- agent.c ---- */

/* Closes the worker and the state if the agent stops and no route is left. */
void agent_maybe_finish(struct agent *a);

/* ---- left_behind.c ---- */

/* Sets marks.saved_handover. */
void agent_find_handover(struct agent_marks *at, const struct conf_route *conf);
/* Completes the status of an open route. */
void agent_add_handover(const struct agent_route *r, struct route_status *out);

/* ---- cuts/cut_rows.c: routes that were cut over ---- */

void agent_clear_cuts(struct agent *a);
/* NULL: there is none. */
struct agent_cut *agent_find_cut_row(struct agent *a, const char *name);
/* The same, but makes an empty one if there is none. */
struct agent_cut *agent_need_cut(struct agent *a,
				 const char *name) KV_MUSTCHECK;
void agent_set_former_of(struct agent_cut *cut, const char *route);
/* Copies a cut row to a name that no route has, since its route has other
 * stores now. It still counts for any route between its own stores. */
struct agent_cut *agent_copy_to_former(struct agent *a,
				       const struct agent_cut *cut);
/* NULL: the route is not cut. */
struct agent_cut *agent_find_cut(struct agent *a, const char *name);
/* Does the route wait for a rejoin because it was edited, and not because of a
 * failover? */
bool agent_cut_is_stopped_by_edit(const struct agent_cut *cut);
/* The cut row after `cut`, or with NULL the first one. NULL: no more. */
struct agent_cut *agent_next_cut(struct agent *a, const struct agent_cut *cut);
/* The cut row as a mark. */
struct mark agent_row_mark(const struct state_cut *row);
struct mark agent_cut_mark(const struct agent_cut *cut);

/* ---- cuts/cut_load.c ---- */

/* Reads the cut rows from the state, and drops ledgers that a cutover has left
 * half made. Runs on the worker while the agent opens. */
int agent_load_cuts(struct agent *a, struct kv_err *err) KV_MUSTCHECK;
/* KV_DENIED: the configuration says that the route was cut over, and the state
 * does not. KV_BAD_ARGUMENT: it has a clash. The route must not run. */
int agent_check_cut(struct agent *a, const struct conf_route *conf,
		    struct kv_err *err) KV_MUSTCHECK;
/* KV_BAD_ARGUMENT: a clash freezes the switch of this ROUTE or ROUTE-back.
 * `err` may be NULL. */
int agent_check_frozen(struct agent *a, const char *name,
		       struct kv_err *err) KV_MUSTCHECK;

/* ---- cuts/cut_match.c ---- */

/* Is the cut row about these two stores? *side: the one it makes primary. */
bool agent_cut_matches(const struct agent_cut *cut,
		       const struct conf_route *conf, const struct marks *m,
		       enum mark_side *side);
/* Finds the newest cut row of these two stores, under any route's name. */
void agent_marks_update(struct agent_marks *at, const struct conf_route *conf);
/* Updates the other routes, for which the filters of a route that has switched
 * decide whether they were left behind. */
void agent_update_handovers(const struct agent_route *added);
/* Replaces the cut row by a copy of `row`, and updates the routes that either
 * of them concerns. */
void agent_replace_cut_row(struct agent *a, struct agent_cut *cut,
			   const struct state_cut *row);

/* ---- agent_marks.c ---- */

/* All arguments are borrowed until agent_marks_close, which is also allowed for
 * a struct that is all zero. The stores of the marks are opened on demand. */
void agent_marks_init(struct agent_marks *at, struct agent *a,
		      const struct conf_route *conf, const struct store *source,
		      const struct store *target);
void agent_marks_close(struct agent_marks *at);

/* ---- agent_lead.c ---- */

/* Fills in a->journaled. Runs on the worker while the agent opens. */
int agent_load_journaled(struct agent *a, struct kv_err *err) KV_MUSTCHECK;
/* Sets r->lead if the route has `ha`, or had it. Its target must be open.
 * *journal is set only with `ha`. */
int agent_open_lead(struct agent_route *r, struct journal **journal,
		    struct kv_err *err) KV_MUSTCHECK;
/* Starts the route as soon as it has the lead. */
void agent_start_lead(struct agent_route *r);
/* Closes r->lead, if there is one, and then calls closed(r). That may be
 * NULL for a lead that was never started. */
void agent_close_lead(struct agent_route *r, void (*closed)(void *r));

/* ---- agent_status.c ---- */

/* May this error in opening a route pass without a person's help? */
bool agent_can_wait_out(int status);
/* Call this when a command that switches the route may have begun or ended. */
void agent_announce(struct agent *a, const char *name);

/* Replaces the route by a new one, which begins as a standby. */
void agent_reopen(struct agent_route *r);
/* The name by which other agents know this one. */
void agent_own_name(char *name, size_t cap);

/* ---- agent_team.c ---- */

/* Sets r->seat if the route has `ha`, and can stand by. */
void agent_take_seat(struct agent_route *r);

/* ---- agent_role.c ---- */

/* KV_CANNOT_LOCK: this standby must not take the lead, as err says. */
int agent_check_bar(const struct agent_route *r,
		    struct kv_err *err) KV_MUSTCHECK;
/* Since when that is because of a route of another name; or 0. */
uint64_t agent_waits_for_twin_since(const struct agent_route *r);

/* ---- routes ---- */

/* Opens and starts a pass. Takes over `conf`. */
int agent_open_pass(struct agent *a, struct conf_route *conf,
		    const struct agent_pass *pass, struct agent_route **out,
		    struct kv_err *err) KV_MUSTCHECK;

/* Samples all routes for recent.h, and starts the timer again. */
void agent_sample_all(struct sched_timer *timer);

/* Saves in the state file why the route cannot be opened, for `status`. */
void agent_save_trouble(const struct agent_route *r);

/* Measures the requests to the route's open stores, see usage.h. */
void agent_measure(struct agent_route *r);
/* Makes these measures before the stores can be opened, so that their metrics
 * begin at 0. */
void agent_note_backends(struct agent_route *r);

/* Compares the target of a route that was just opened with all others, and sets
 * `overlaps` on both sides. */
void agent_mark_overlaps(struct agent_route *r);
/* Tells each route which others write keys of its target. */
void agent_find_shared(struct agent *a);
/* Does that soon, once for all routes that close at about the same time. */
void agent_share_later(struct agent *a);

#endif /* KV_AGENT_INT_H */
