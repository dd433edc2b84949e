/* agent.h: runs any number of routes. It has the state file with its worker
 * thread, and the stores of all routes. `run`, `sync` and `diff --repair` use
 * it.
 *
 *   agent_open --> agent_load --> agent_add, agent_start (for each route)
 *   agent_stop --> the scheduler has nothing left to run --> agent_free
 *
 * The caller provides the scheduler and the kinds of stores, and no call waits.
 * host.h runs an agent on a real event loop; the simulation runs it on a
 * simulated one. agent_add also works while routes run. All callbacks come on
 * the loop.
 */
#ifndef KV_AGENT_H
#define KV_AGENT_H

#include "agent/journal/lead.h"
#include "agent/route/route.h"
#include "agent/team/team.h"

struct agent;
struct agent_route;
struct agent_command;
struct clash;

/* A cutover, failover, --finish or similar command that is under way. */
struct agent_switch {
	const char *command; /* its name; NULL: there is none */
	uint64_t since_ms;   /* wall clock */
	/* Other agents must leave the lead here. Not for a dry run. */
	bool is_announced;
};

/* How the process reaches agent/cutover, which is above it. */
struct agent_hooks {
	/* The primary marks of the route's stores may have changed. */
	void (*check_marks)(struct agent_route *r);
	/* The route is open, has its lead if it needs one, and is about to
	 * start. */
	void (*starting)(struct agent_route *r);
	/* A command for the route has arrived. True: the hook has taken it, and
	 * will answer it, or has refused it with `err`. */
	bool (*command)(struct agent_route *r, struct agent_command *c,
			struct kv_err *err);
	/* `name` is that of ROUTE, also for its way back. */
	struct agent_switch (*find_switch)(struct agent *a, const char *name);
	/* Called by agent_remove, possibly inside a callback of the route. */
	void (*removed)(struct agent_route *r);
	/* Called after that. The route stays open until the hook calls done(r).
	 */
	void (*closing)(struct agent_route *r, void (*done)(void *r));
	void (*stop)(struct agent *a);	 /* the agent begins to stop */
	void (*closed)(struct agent *a); /* its loop has ended */
};

struct agent_params {
	struct sched *sched;
	const struct store_registry *registry;
	const struct agent_hooks *hooks; /* &cutover_hooks */
	const char *state_path;
	unsigned state_flags; /* for state_open */
	/* Replaced values are saved beside this path if `state_path` is NULL.
	 * It may be NULL, too. */
	const char *saves_beside;
	/* The one route that will run, or NULL. agent_load leaves the saved
	 * status of the others as it is. */
	const char *only_route;
	/* For every route, see route_params. */
	bool follow;
	bool dry_run;
	bool repair;
	bool keep_others;
	bool is_not_old_store;
	uint64_t timeout_ms;
	/* If the stores of a route cannot be opened (a file is missing, no
	 * permission): true: try again until they can; false:
	 * agent_add fails. Errors in the configuration fail always. */
	bool patient;
	/* Routes are added, but neither opened nor run: the agent only carries
	 * out a command such as `failover` while no other agent does. */
	bool idle;
	bool spares_files; /* `saves_beside` is another agent's state file */
	bool reload; /* SIGHUP calls reload_asked; else it ends the process */
	/* Each may be NULL. The first two are those of route_params. */
	void (*changed)(struct agent_route *r, void *ctx);
	void (*plan)(struct agent_route *r, const struct route_plan *p,
		     void *ctx);
	void (*reload_asked)(struct agent *a, void *ctx);
	void (*stopping)(void *ctx); /* the first call of agent_stop */
	void *ctx;
};

/* Makes an agent without a state or routes. KV_NO_MEMORY: its thread cannot be
 * started, and *out is NULL. */
int agent_open(const struct agent_params *p, struct agent **out,
	       struct kv_err *err) KV_MUSTCHECK;

/* A request to open the state file. It must stay valid until `done`. */
struct agent_load {
	void (*done)(struct agent_load *load); /* [in] called once, later */
	struct kv_err err; /* the result: errors are those of state_open */

	/* Private. */
	struct worker_job job;
	struct agent *agent;
};
/* Opens the state file. An old file is brought up to date first, which may take
 * long. Routes can be added once this has succeeded. */
void agent_load(struct agent *a, struct agent_load *load);

struct sched *agent_sched(struct agent *a);
const struct store_registry *agent_registry(const struct agent *a);

/* Opens a route and its stores. Takes over what `conf` holds, also on failure;
 * it is empty afterwards. KV_BAD_ARGUMENT, KV_BACKEND_NOT_SUPPORTED and
 * KV_CALL_NOT_SUPPORTED mean that the configuration has to be changed. */
int agent_add(struct agent *a, struct conf_route *conf,
	      struct agent_route **out, struct kv_err *err) KV_MUSTCHECK;

/* As agent_add, where nobody could act on an error: a route that cannot be
 * opened stays in the agent, shows why, and is tried again. `conf` is a copy or
 * the reverse of that of `origin`, which may just have been removed. */
struct agent_route *agent_add_anyway(const struct agent_route *origin,
				     struct conf_route *conf);
/* Why the route could not be opened, or NULL. */
const struct kv_err *agent_open_error(const struct agent_route *r);
/* Is that an error which only a person can remove? */
bool agent_is_stuck(const struct agent_route *r);

/* agent_add does not open a route with conf->is_file_pass, because those run
 * one at a time. This opens one that is not cut. Errors are those of agent_add,
 * but the route stays in the agent. */
int agent_open_route(struct agent_route *r, struct kv_err *err) KV_MUSTCHECK;

/* Where the configuration contradicts the agent's switches (cuts/clashes.h). */
struct clash *agent_find_clashes(struct agent *a,
				 const struct conf *conf) KV_MUSTCHECK;
/* Finds them, and keeps their routes from running. Call this before agent_add.
 */
void agent_note_clashes(struct agent *a, const struct conf *conf);
/* KV_BAD_ARGUMENT: a noted clash stops this route, or freezes its switch. */
int agent_check_clash(struct agent *a, const char *name,
		      struct kv_err *err) KV_MUSTCHECK;
/* Exchanges the noted clashes with *list. */
void agent_exchange_clashes(struct agent *a, struct clash **list);
/* Adds to the configuration, for each of its routes that was cut over and not
 * finished, the route in the other direction, unless its name is taken. */
void agent_add_ways_back(struct agent *a, struct conf *conf);

/* Says that the route will be removed soon, or will not after all. Routes that
 * are added before that are checked as if it were gone: they may not form a
 * ring with others (find_pairs.h). */
void agent_set_leaving(struct agent_route *r, bool leaving);
bool agent_is_leaving(const struct agent_route *r);

/* Sets the route's position in the configuration. If several routes write the
 * same key, the first of them wins. Without this call it is the order of
 * agent_add. Call agent_update_shared after the last one. */
void agent_rank(struct agent_route *r, unsigned rank);
/* The file was read again: the route takes over what has changed there and can
 * change while it runs (CONF_LIVE). */
void agent_take_live(struct agent_route *r, const struct conf_route *fresh);
/* Sets two of these settings until the agent ends, or the file gets other ones.
 * 0: no limit. */
void agent_limit(struct agent_route *r, uint64_t max_writes,
		 uint64_t max_bytes);
/* After agent_rank: has the route changed places with one that shares its
 * target, or moved up because one was removed? That holds until
 * agent_update_shared. */
bool agent_is_reordered(const struct agent_route *r);
/* Call this for both routes of a pair after agent_rank. True: the other side
 * wins conflicts from now on. */
bool agent_update_preference(struct agent_route *r);
/* Tells the routes which of them share a target, if that has changed.
 * agent_start does it, too. */
void agent_update_shared(struct agent *a);

/* Starts a route that was added. A second call has no effect. */
void agent_start(struct agent_route *r);

/* Removes a route: what it has read is written, then it and its stores are
 * closed, and `gone` (may be NULL) is called. `r` is invalid after that. */
void agent_remove(struct agent_route *r, void (*gone)(void *ctx), void *ctx);

/* Removes all routes and closes the state. May be called from any callback. The
 * agent has ended when it has no task, timer or request left. */
void agent_stop(struct agent *a);

/* SIGUSR1 logs the status of all routes, SIGHUP calls reload_asked, and any
 * other signal stops the agent. */
void agent_take_signal(struct agent *a, int signum);
/* The signal that has stopped the agent; 0: none. */
int agent_signal(const struct agent *a);

/* Call this when the agent has ended. True: the state file was removed or
 * replaced, as *err says. What the routes did since then is not saved, even if
 * they reported success. */
bool agent_state_lost(const struct agent *a, struct kv_err *err);

/* Frees an agent that has ended. */
void agent_free(struct agent *a);

/* The route after `r`, in the order in which they were added; NULL: `r` was the
 * last one. With `r` NULL the first one. */
struct agent_route *agent_next(struct agent *a, struct agent_route *r);
/* The route with that name, as the configuration has it now; NULL: none. */
struct agent_route *agent_find(struct agent *a, const char *name);
/* The direction of that route that is not cut, if there is one. `name` may be
 * NULL. */
struct agent_route *agent_find_running(struct agent *a, const char *name);
/* The running ROUTE-back of a ROUTE, or NULL. */
struct agent_route *agent_way_back(const struct agent_route *r);
/* Is it the way back of a route that was cut over? */
bool agent_is_way_back(struct agent *a, const char *name);
/* Is it the ROUTE-back of a route that was cut over, or that is starting and
 * may still learn that from its stores? */
bool agent_may_add_way_back(struct agent *a, const char *name);
/* ROUTE for such a ROUTE-back; otherwise `name`. */
const char *agent_base_name(struct agent *a, const char *name);

/* Does a switch, or `cut: yes`, keep the route from writing? */
bool agent_is_barred_by_switch(const struct agent_route *r);
/* Has a ROUTE-back recognized its stores at their new addresses? Its keeper
 * needs to know (marks.proof), also in an idle agent, where the route cannot
 * find out. */
enum sameness agent_proof(const struct agent_route *back);
void agent_set_proof(struct agent_route *back, enum sameness proof);

/* How long ago the route was added. */
uint64_t agent_age_ms(const struct agent_route *r);
const struct conf_route *agent_conf(const struct agent_route *r);
/* The URI of its source or target, without secrets. */
enum agent_side { AGENT_SOURCE, AGENT_TARGET };
const char *agent_uri(const struct agent_route *r, enum agent_side side);
/* NULL while the route is not open. */
const struct store *agent_source(const struct agent_route *r);
/* Has the route's source handed over by another route's forced failover? */
bool agent_handover_is_forced(const struct agent_route *r);
/* Counts the other routes that read the route's store at `side`. `text` warns
 * of them, for a switch that makes it the old store.
 * `counts` may rule out a route, or be NULL. */
uint64_t agent_name_readers(const struct agent_route *r, enum agent_side side,
			    bool (*counts)(const struct agent_route *reader,
					   const void *ctx),
			    const void *ctx, bool may_be_rehearsal, char *text,
			    size_t cap);
/* Do two open routes have different trees at this side, or no server in common?
 * False if either is not open. */
bool agent_store_differs(const struct agent_route *a,
			 const struct agent_route *b, enum agent_side side);
/* What the files of replaced values are named after, or NULL. */
const char *agent_saves_beside(const struct agent *a);
/* As route_status. A route whose stores are not open yet is in BACKOFF, with
 * the reason; or FAILED, see agent_route.refused and agent_is_stuck. */
void agent_status(const struct agent_route *r, struct route_status *out);
/* AGENT_ALONE: the route has no lock, as it has no `ha` or is cut. */
enum agent_role { AGENT_ALONE, AGENT_LEADER, AGENT_STANDBY };
enum agent_role agent_role(const struct agent_route *r);
/* "leader", "standby", or "" for AGENT_ALONE. */
const char *agent_role_name(enum agent_role role);
/* "HOST/PID" of the agent that has the lock, or "". Valid until the loop turns.
 */
const char *agent_leader(const struct agent_route *r);

/* NULL: the route has no `ha`, is cut, or is not open yet. */
struct lead *agent_lead(const struct agent_route *r);

/* What the process and its stores use. Valid until the loop turns. */
struct usage;
const struct usage *agent_usage(struct agent *a);
/* See loop_busy_us(). */
uint64_t agent_busy_us(struct agent *a);
/* What the route has done since it was added, see counts.h. */
void agent_counts(const struct agent_route *r, struct route_counts *out);

/* The route's number in the state; 0: it has none yet. */
int64_t agent_state_number(const struct agent_route *r);

/* The worker for jobs that use the state. NULL: the state is not open yet, or
 * the agent is stopping. */
struct worker *agent_state_worker(const struct agent *a);
/* Call this only on that worker's thread. A job may use nothing there but the
 * state and its own data, because routes may be gone. */
struct state *agent_state(const struct agent *a);

/* ---- commands ---- */

/* A command for a route. Zero it and set the members marked [in]. It must
 * stay valid until `done`.
 */
struct agent_command {
	enum route_order order; /* [in] */
	uint64_t until_ms;	/* [in] PAUSE: its end (wall clock); 0: none */
	uint64_t hold; /* [in] RELEASE: the hold that the status showed */
	/* Called once, later, on the loop, when the command is saved; after a
	 * PAUSE also only when the route writes nothing any more, which takes
	 * some seconds if the target does not answer. */
	void (*done)(struct agent_command *c);
	/* Result. KV_REFUSED: the route is not in the state
	 * that the user saw (the hold has changed), or the command does not
	 * apply to it; the text says what to do. KV_BAD_ARGUMENT: until_ms
	 * is in the past. KV_CANCELED: the route was closed. KV_TIMED_OUT: a
	 * PAUSE is saved, but a write may still land. Else the state
	 * file could not be written, and nothing was changed. */
	struct kv_err err;

	/* Private. */
	struct agent *agent;
	char *name;
	struct route_command order_of_route;
	struct worker_job job;
	uint64_t wall_ms;
	struct state_orders orders;
};

/* Sends a command. Repeating one is no error. It also works while the route's
 * stores cannot be opened, except for RELEASE. Not KV_OK: `done` is not called.
 * KV_CANCELED: the route is being closed. KV_CANNOT_LOCK: see
 * agent_ask_for_lead.
 */
int agent_command(struct agent_route *r, struct agent_command *c,
		  struct kv_err *err) KV_MUSTCHECK;

/* False: the route has `ha`, is not cut, and this agent does not lead it. */
static inline bool agent_leads(const struct agent_route *r)
{
	return agent_role(r) != AGENT_STANDBY;
}
/* Lists up to `cap` agents whose configuration of such a route differs. */
size_t agent_differences(const struct agent_route *r, struct seat_peer *out,
			 size_t cap);
/* KV_REFUSED: this standby is unfit for a route that works at its leader.
 */
int agent_check_fit(const struct agent_route *r,
		    struct kv_err *err) KV_MUSTCHECK;
/* Asks the leader of such a route for its lead. KV_OK: this agent has it, the
 * route has loaded its state, and with `follows` has had the time to catch up.
 * KV_CANNOT_LOCK: not yet, as err says; call again soon. KV_REFUSED: a cutover
 * is under way at the leader, or the leader has other filters or policies. */
int agent_ask_for_lead(struct agent_route *r, bool follows,
		       struct kv_err *err) KV_MUSTCHECK;
/* The same, for a route that cannot continue without this lead. */
int agent_ask_for_lead_with_any_settings(struct agent_route *r, bool follows,
					 struct kv_err *err) KV_MUSTCHECK;
/* Takes the lead without asking, for a pause or a failover. That aborts a
 * cutover at the leader. */
int agent_seize_lead(struct agent_route *r, struct kv_err *err) KV_MUSTCHECK;
/* Does a command at this agent need the lead of the route or of its way back?
 * That holds from when it first asks for the lead, and for a cutover, a
 * failover, --finish or a dry run until it has ended. */
bool agent_is_switching(const struct agent_route *r);

/* As route_has_as_of, for the time `ago_ms` before now. *why is NULL, except at
 * a standby: there it explains a no. */
bool agent_has_as_of(struct agent_route *r, uint64_t ago_ms, const char **why);

/* Logs the status of a route in one line. */
void agent_log_status(const struct agent_route *r);

#endif /* KV_AGENT_H */
