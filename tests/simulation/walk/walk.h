/* walk.h: an operator's random walk on a site (site.h), beside applications
 * that write to the store that the last successful command has named.
 *
 *   walk_main.c     the command line, and a walk from its seed to its end
 *   walk_plan.c     the servers, the machines and their configurations
 *   walk_time.c     lets time pass; restarts agents; springs traps
 *   walk_operator.c which command the operator types next
 *   walk_command.c  types it, and draws the consequences of its exit code
 *   walk_status.c   what `status` shows, and whether that is true
 *   walk_leaders.c  which agent leads
 *   walk_runbook.c  the way back to a mirror that follows
 *   walk_rollback.c the primary of such a mirror is restored
 *   walk_refill.c   the operator refills a primary that has lost data
 *   walk_drills.c   pauses during faults, agents without a ledger, reused keys
 *   walk_names.c    the mirror's name leads to the primary for a while
 *   walk_apps.c     the applications, and what became of their values
 *   walk_faults.c   what goes wrong
 *   walk_marks.c    the marks and cut rows that exist
 *   walk_limits.c   what is not guaranteed after a restore
 *   walk_excuses.h  why a check may accept what looks like a failure
 *   walk_copies.c   when the excuse of a key begins and ends
 *   walk_compare.c  compares a mirror with its primary
 *   walk_check.c    what must hold of each write, and of each switch
 *   walk_plant.c    bugs that are planted on purpose
 *
 * A failure names one of these checks:
 *
 *   1. The primary has exactly what its applications left there.
 *   2. Every acknowledged value that no application has replaced is in a store
 *      or in a saved file, unless a fault itself destroyed it.
 *   3. `status` names the primary that the operator was told, and exit codes
 *      are true.
 *   4. Health is not "fine" for long while the mirror lacks a change, or at
 *      a standby that could not take over.
 *   5. With both stores up, documented commands lead back to a mirror that
 *      follows. Only a fault, a pause or a failover takes a cutover's lead.
 *   6. With `ha`, a pause lasts until a resume, and no ledger is lost while a
 *      state file has it.
 *   7. With `rollback: hold`, a route waits if a key of its source went back.
 *   8. A refill writes only what the mirror has, and however often it is
 *      killed, both stores end with that. It replaces check 1 meanwhile.
 *
 * Checks 1 and 3 are waived once faults have left a machine without any trace
 * of the last switch. Check 2 never is. A key that is copied while two agents
 * run without `ha` may differ until its next change, or a full comparison.
 */
#ifndef WALK_H
#define WALK_H

#include <jansson.h>

#include "site.h"
#include "walk_excuses.h"

#define WALK_TREES 2
/* The most keys of a tree that change now and then, and that are heartbeats. */
#define WALK_PLAIN_KEYS 12
#define WALK_HEARTBEATS 11
#define WALK_KEYS (WALK_PLAIN_KEYS + WALK_HEARTBEATS)
#define WALK_WORD 32
#define WALK_SERVERS 64
/* One that the operator waits for, and one that is typed meanwhile. */
#define WALK_COMMANDS 2
/* After this time without trouble, every agent must know the direction. Routes
 * read the marks once a minute, and retry at least as often. */
#define WALK_SETTLE_MS 130000

/* Counted over all seeds. X(name). */
#define WALK_COUNT_MAP(X)     \
	X(commands)           \
	X(disks_filled)       \
	X(standbys_checked)   \
	X(leaders_checked)    \
	X(commands_refused)   \
	X(commands_failed)    \
	X(commands_meanwhile) \
	X(advice_followed)    \
	X(cutovers)           \
	X(cutovers_back)      \
	X(group_cutovers)     \
	X(failovers)          \
	X(failovers_alone)    \
	X(rejoins)            \
	X(refills)            \
	X(refills_killed)     \
	X(finishes)           \
	X(forgets)            \
	X(pauses)             \
	X(pause_drills)       \
	X(ledger_drills)      \
	X(reuse_drills)       \
	X(releases)           \
	X(reloads)            \
	X(outcomes_unknown)   \
	X(traps_sprung)       \
	X(agents_killed)      \
	X(agents_stopped)     \
	X(agents_frozen)      \
	X(commands_killed)    \
	X(links_cut)          \
	X(outages)            \
	X(mirrors_wiped)      \
	X(mirrors_restored)   \
	X(primaries_wiped)    \
	X(states_lost)        \
	X(states_restored)    \
	X(stores_moved)       \
	X(names_repointed)    \
	X(stray_servers)      \
	X(routes_renamed)     \
	X(settings_changed)   \
	X(values_written)     \
	X(heartbeats)         \
	X(restores_overtaken) \
	X(rollbacks_held)     \
	X(sessions)           \
	X(waits_checked)      \
	X(stray_writes)       \
	X(values_saved)       \
	X(claims_checked)     \
	X(primaries_checked)  \
	X(lacks_watched)      \
	X(calm_comparisons)   \
	X(mirrors_following)

struct walk_counts {
#define X(name) uint64_t name;
	WALK_COUNT_MAP(X)
#undef X
	uint64_t excused[EXCUSE_END - 1]; /* without EXCUSE_NONE */
};

enum walk_way_state { WAY_RUNNING, WAY_WAITING, WAY_FINISHED, WAY_FORGOTTEN };

/* A mark or a notice in a store, or a cut row in a state file. */
struct trace_of_switch {
	uint64_t generation; /* 0: there is none, and the source is primary */
	enum site_world primary;
	enum walk_way_state way;
};

/* A value that an application has written. Its text is "v" and its number.
 * The number 0 stands for no value, and is never owed. */
struct value {
	struct walk_tree *tree;
	size_t key;
	bool is_owed;		    /* check 2 applies to it */
	bool is_replaced_at_mirror; /* by a client */
	/* A route that may run the wrong way takes that client for an
	 * application. */
	bool looks_superseded;
	/* A restore that broke no connection has taken its key from a store. */
	bool is_lost_unseen;
	bool has_been_at[2]; /* by site_world */
};

struct tree_key {
	uint64_t changed_ms; /* in either store */
	/* By node: why its ledger may not know the mirror's copy. */
	enum excuse unknown[SITE_MACHINES];
	enum excuse unnoticed; /* why only a round may find that it differs */
	uint64_t unnoticed_ms; /* since then */
	bool has_drifted;      /* a client or a restore changed it last, at the
				  mirror */
	size_t left_alone;     /* the value that a cutover does not copy back */
	bool is_delete_due; /* a route that knows the copy has to delete it */
	/* Two agents ran without `ha` when it was last copied. Each takes the
	 * other's writes for a client's (undetected.md). */
	bool had_two_agents;
};

/* The last successful switch, as the operator saw it. */
struct told_switch {
	bool was_failover;
	uint64_t time_ms;
	size_t first_value; /* the number of the first value after it */
	struct fake_moment old_store;
};

/* The keys of one route, in both stores. */
struct walk_tree {
	const char *name; /* its prefix is "/NAME", and route names begin so */
	struct tree_key keys[WALK_KEYS];

	/* What the operator believes. */
	enum site_world primary;
	struct told_switch last;
	/* A command's outcome is unknown, so the applications wait. */
	bool is_undecided;
	bool writers_stopped; /* for a command that is running */
	bool is_being_refilled;
	bool may_be_finished; /* the operator has typed --finish */
	bool has_local_pause; /* its agent takes the lead as soon as it may */

	/* What has happened to it. */
	struct trace_of_switch marks[2]; /* now, by site_world */
	struct trace_of_switch notices[2];
	struct trace_of_switch newest; /* of all that the stores ever had */
	enum excuse waiver;	       /* checks 1 and 3 */
	bool primary_is_wiped;	       /* so the applications are down */
	bool mirror_is_damaged;
	/* Both end with a switch at which all machines have the same
	 * addresses. */
	bool has_new_address[2];  /* on any machine, by site_world */
	bool had_alias;		  /* on one machine only */
	uint64_t ledger_lost_ms;  /* the last time, on any machine */
	uint64_t two_writers_ms;  /* when two agents last ran it; 0: never */
	uint64_t told_generation; /* `newest` when the primary was last set */
};

/* What a machine's configuration says. */
struct setup {
	unsigned ports[2];	    /* by site_world */
	unsigned names[WALK_TREES]; /* a route is called NAME or NAMEn */
	const char *settings;	    /* of each route */
};

/* A copy of a state file. */
struct state_backup {
	struct slice state;
	struct fake_moment stores[2]; /* at that time, by site_world */
};

/* A machine, with the supervisor that restarts its agent. */
struct walk_node {
	struct walk *w;
	struct machine *machine;
	struct setup setup;
	unsigned priority; /* of `ha` */
	bool wants_agent;
	struct process *agent; /* the last one, or NULL */
	bool was_told_to_stop;
	struct sim_event restart;
	struct state_backup *backups;
	size_t n_backups, cap_backups;
	/* The last replacement of its state file; empty if that was a loss. */
	struct state_backup restored;
};

enum verb {
	VERB_CUTOVER,
	VERB_FAILOVER,
	VERB_FORGET,
	VERB_REJOIN,
	VERB_REFILL,
	VERB_FINISH,
	VERB_PAUSE,
	VERB_RESUME,
	VERB_RELEASE,
	VERB_RECONCILE,
	VERB_CANCEL,
	VERB_RELOAD
};

struct command {
	enum verb verb;
	struct walk_node *node;
	struct walk_tree *trees[WALK_TREES]; /* several only for a cutover */
	size_t n_trees;
	bool back, force, accept, dry_run;
	bool of_way_back; /* it names ROUTE-back */
	char hold[WALK_WORD];

	/* While it runs. */
	struct process *process;
	bool overlaps;	   /* with another command that switches */
	bool is_overruled; /* by a pause or a failover, which may take its lead
			    */
	bool is_behind;	   /* see node_is_behind */
	bool lacks_state;  /* its machine had no state file at the start */
	bool saw_restore; /* of either store, which voids what it has checked */
};

/* A fault that waits for a certain moment of a command. */
struct trap {
	struct walk_node *node; /* NULL: none is set */
	const char *point;	/* only points that begin so count */
	unsigned points;	/* that the switch has yet to reach */
	unsigned steps;		/* to wait after that */
	bool strikes_hard;	/* see fault_strike_hard */
	bool kills;		/* see refill_kill */
	bool fails_point;	/* the fault is that the point fails */
};

/* See walk_members.c. */
struct walk_members {
	bool are_listed; /* each URI lists three servers */
	enum site_world side;
	size_t stray;
	uint64_t stray_until_ms; /* 0: no server is a stray */
	struct sim_event repair;
};

struct walk {
	struct site site;
	struct sim_rand rand;
	struct walk_counts *counts;
	struct fake_counts fake_counts;

	/* The plan. */
	size_t n_trees, n_keys, n_nodes;
	size_t n_heartbeats; /* the last keys of each tree */
	size_t n_constant;   /* the last heartbeats, which keep their values */
	bool has_ha;
	bool has_sessions;	/* clients hold keys on leases */
	bool renames;		/* routes, which excludes cutovers of several */
	unsigned fault_percent; /* of the operator's turns */

	struct walk_tree trees[WALK_TREES];
	struct walk_node nodes[SITE_MACHINES];
	struct command commands[WALK_COMMANDS];
	struct trap trap;
	struct walk_members members;

	struct value *values;
	size_t n_values, cap_values;
	struct sim_event next_write;
	unsigned writes_left;

	uint64_t kept_copies_ms;  /* when `delete: never` was last replaced */
	uint64_t trouble_ms;	  /* the last fault, start or switch */
	bool has_switched;	  /* or has tried to */
	uint32_t identity_era[2]; /* in which each store got its identity */
	/* The last command that may have switched was a cutover of both trees,
	 * which had the same primary before. */
	bool switched_together;
	bool checks_only_values; /* check 2, as a planted bug breaks others */
};

static inline bool walk_one_in(struct walk *w, uint64_t n)
{
	return sim_chance(&w->rand, 1, n);
}

/* 0 .. n-1. */
static inline size_t walk_pick(struct walk *w, size_t n)
{
	return (size_t)sim_below(&w->rand, n);
}

static inline uint64_t walk_now(const struct walk *w)
{
	return site_now(&w->site);
}

static inline enum site_world other_side(enum site_world side)
{
	return side == SITE_EAST ? SITE_WEST : SITE_EAST;
}

static inline enum site_world tree_mirror(const struct walk_tree *t)
{
	return other_side(t->primary);
}

static inline bool tree_is_waived(const struct walk_tree *t)
{
	return t->waiver != EXCUSE_NONE;
}

/* Why may the primary be another store than the operator believes? */
static inline enum excuse tree_waiver(const struct walk_tree *t)
{
	return t->is_undecided ? EXCUSE_UNDECIDED : t->waiver;
}

static inline bool tree_has_new_address(const struct walk_tree *t)
{
	return t->has_new_address[SITE_EAST] || t->has_new_address[SITE_WEST];
}

/* Did two agents run its route at once, at most `margin_ms` before `time_ms`,
 * or later? */
static inline bool tree_had_two_writers(const struct walk_tree *t,
					uint64_t time_ms, uint64_t margin_ms)
{
	return t->two_writers_ms != 0 &&
	       t->two_writers_ms + margin_ms >= time_ms;
}

static inline bool node_has_agent(const struct walk_node *n)
{
	return !process_has_ended(n->agent);
}

/* ---- walk_plan.c ---- */

void plan_draw(struct walk *w);
/* The settings of a route; NULL is never returned. */
const char *plan_draw_settings(struct walk *w);
void node_write_conf(struct walk_node *n);
const char *node_route_name(const struct walk_node *n,
			    const struct walk_tree *t, char name[WALK_WORD]);

/* ---- walk_members.c ---- */

/* The servers in that machine's URIs of the store. */
const char *members_list(const struct walk_node *n, enum site_world side,
			 char list[WALK_SERVERS]);
/* Makes a server of the store a stray, if it has several and there is none. */
void members_split(struct walk *w, enum site_world side, uint64_t until_ms);
void members_repair(struct walk *w);

/* ---- walk_time.c ---- */

void walk_step(struct walk *w, uint64_t limit_ms);
void walk_wait(struct walk *w, uint64_t ms);
void walk_await(struct walk *w, const struct process *p);
/* Has the supervisor keep an agent running, from `delay_ms` on. */
void node_start(struct walk_node *n, uint64_t delay_ms);
/* Both end the agent; with n->wants_agent it is restarted after some time. */
void node_kill(struct walk_node *n);
void node_stop(struct walk_node *n);
void node_keep_backup(struct walk_node *n);
/* For site.reached. The points of a switch bring a trap closer. */
bool walk_reached(void *ctx, const char *point);
/* Since when nothing has disturbed the agents; SITE_FOREVER if it still does.
 */
uint64_t walk_calm_since(const struct walk *w);
/* Has that calm lasted for WALK_SETTLE_MS? */
bool walk_is_settled(const struct walk *w);

/* ---- walk_operator.c ---- */

void operator_take_turn(struct walk *w);
/* Is the primary of any tree unknown? */
bool walk_is_undecided(const struct walk *w);
/* Starts a command while another one runs. */
void operator_interfere(struct walk *w);

/* ---- walk_command.c ---- */

/* Can the command change which store is primary? */
bool command_switches(const struct command *c);
/* Starts it. NULL: two commands run. */
struct process *command_start(struct walk *w, const struct command *c);
/* Starts it, and waits until no command runs. */
void command_run(struct walk *w, const struct command *c);
void commands_await(struct walk *w);
/* Call this after each step: takes the results of commands that have ended. */
void commands_reap(struct walk *w);
/* The running command of this kind that names the tree, and is no dry run. */
const struct command *command_on(const struct walk *w,
				 const struct walk_tree *t, enum verb verb);
/* Does a command run that can change the tree's primary? */
bool tree_is_switching(const struct walk *w, const struct walk_tree *t);
/* The operator now takes that store for the primary. */
void tree_set_primary(struct walk *w, struct walk_tree *t, enum site_world side,
		      bool was_failover);
/* For site.freeze. */
bool command_freeze(void *ctx, const char *text);

/* ---- walk_status.c ---- */

/* What `status --json` of one agent shows of a tree's routes. */
struct view {
	bool is_known; /* the agent has answered, and has the route */
	enum site_world primary;
	enum walk_way_state way;
	bool is_fine;
	/* Of the route that runs, which may be ROUTE-back. */
	bool is_way_back, is_paused, is_leader, is_standby;
	bool is_unfit; /* a standby that could not take over */
	/* It is held, as its target may be primary. `primary` is that store. */
	bool is_in_doubt;
	char phase[WALK_WORD];
	char hold[WALK_WORD];
	char trouble[512];
};

/* Runs `status`, fills in a view for each tree, and applies check 3. */
void status_look(struct walk_node *n, struct view views[WALK_TREES]);
/* Lets some minutes pass, and applies check 4. */
void status_watch(struct walk *w);
/* The views of all nodes at about the same time, by node and tree. */
void leaders_check(struct walk *w,
		   struct view views[SITE_MACHINES][WALK_TREES]);
/* Runs `wait`, and applies check 3. */
void status_wait(struct walk_node *n);
/* Does one of the things that the text of `status` advises, if there is any. */
void status_follow_advice(struct walk_node *n);

/* ---- walk_runbook.c ---- */

/* A node that has an agent, or will soon. */
struct walk_node *runbook_ensure_agent(struct walk *w);
/* Repairs everything, and finds out which stores are primary. */
void runbook_decide(struct walk *w);
/* Check 5. */
void runbook_recover(struct walk *w);

/* ---- walk_rollback.c ---- */

/* Check 7. Call it after runbook_recover. */
void rollback_run(struct walk *w);

/* ---- walk_refill.c ---- */

/* Stops the applications, and repeats the command after each kill. False: it is
 * refused, or the route still waits. */
bool refill_try(struct walk_node *n, struct walk_tree *t);
/* The same where it must succeed: the mirror was complete before the loss.
 * `lost` has the primary's values from that time, see refill_note_values. */
void refill_run(struct walk_node *n, struct walk_tree *t, const size_t *lost);
/* Fills in the number of each key's value. */
void refill_note_values(const struct walk *w, const struct walk_tree *t,
			enum site_world side, size_t *values);
/* Kills the command, or the agent. */
void refill_kill(struct walk_node *n);
/* `value` is written at the primary; 0: the key is deleted. */
void refill_check_write(struct walk *w, const struct walk_tree *t, size_t key,
			size_t value);

/* ---- walk_drills.c ---- */

/* Check 6. Call it after runbook_recover. */
void drills_run(struct walk *w);

/* ---- walk_names.c ---- */

/* Call it after runbook_recover, with which it also ends. */
void names_repoint(struct walk *w);

/* ---- walk_apps.c ---- */

/* What a key holds now; NULL: it is absent. */
const struct fake_rev *tree_rev(const struct walk *w, const struct walk_tree *t,
				size_t key, enum site_world side);
/* NULL: the key has never existed there. */
const struct fake_key *tree_key(const struct walk *w, const struct walk_tree *t,
				size_t key, enum site_world side);
/* The tree and the number of a stored key. NULL: it is in no tree. */
struct walk_tree *tree_of_key(struct walk *w, struct slice stored, size_t *key);
/* The number of a revision's value; 0 for NULL or a delete. */
size_t value_number(const struct fake_rev *r);
bool value_is_saved(const struct walk *w, size_t number);
bool value_exists(const struct walk *w, size_t number);
/* Sets value.is_lost_unseen, after such a restore. */
void values_note_rewind(struct walk *w, enum site_world side);
/* From now on, a route may take the mirror's clients for applications. */
void tree_waive(struct walk *w, struct walk_tree *t, enum excuse why);
/* Values that a fault has destroyed are owed no longer. */
void values_write_off(struct walk *w);

/* Writes a new value, or deletes the key, at the primary. */
void apps_write(struct walk *w, struct walk_tree *t, size_t key, bool deletes);
/* The applications whose primary is that store write all their heartbeats. */
void apps_beat(struct walk *w, enum site_world side);
/* The applications make some writes from now on. */
void apps_wake(struct walk *w);
void apps_end_sessions(struct walk *w, const struct walk_tree *t);
/* Is it the key that clients hold on a lease? No check applies to it. */
bool is_session_key(struct slice key);
/* A client that was overlooked writes at a mirror. */
void apps_stray(struct walk *w);
void apps_put_stray(struct walk *w, struct walk_tree *t, size_t key);
/* A client writes a value to both stores, and then another to the mirror. */
void apps_straddle(struct walk *w, struct walk_tree *t);

/* ---- walk_faults.c ---- */

/* One fault, which is likely to hit this node. */
void fault_strike(struct walk_node *n);
/* The node loses its agent, perhaps with its state file, or loses both stores
 * for longer than a command waits. */
void fault_strike_hard(struct walk_node *n);
/* Freezes the agents of all other nodes. */
void fault_freeze_others(const struct walk_node *n);
void fault_outage(struct walk *w, enum site_world side, uint64_t until_ms);
/* The store is wiped, or goes back to a backup. */
void fault_restore(struct walk *w, enum site_world side);
void fault_restore_to(struct walk *w, enum site_world side,
		      struct fake_moment to, bool gets_identity);
/* Gives the agent the configuration of n->setup. */
void node_reload(struct walk_node *n);
/* Writes that configuration, for the next start of the agent. */
void node_set_up(struct walk_node *n, struct setup setup);
void fault_lose_state(struct walk_node *n);
/* Ends all outages, cuts and freezes. */
void faults_heal(struct walk *w);

/* ---- walk_marks.c ---- */

/* Is it the key of a mark or a notice? */
bool is_mark_key(struct slice key);
/* Call this when a store's marks or notices may have changed. */
void marks_refresh(struct walk *w, enum site_world side);
/* The mark or notice that wins. */
struct trace_of_switch tree_mark(const struct walk_tree *t);
/* Can every machine still learn of the newest switch or --forget? */
bool tree_has_trace(const struct walk *w, const struct walk_tree *t);
/* Are the node's clock, its cut row and the store at `side` all behind that
 * switch? Without the other store, it cannot choose a higher generation. */
bool node_is_behind(const struct walk_node *n, const struct walk_tree *t,
		    enum site_world side);
/* The newest cut row of the tree in a copy of a state file. */
struct trace_of_switch cut_row_in(struct slice state,
				  const struct walk_tree *t);
struct trace_of_switch node_cut_row(const struct walk_node *n,
				    const struct walk_tree *t);
/* Does an agent run that takes the other store for the primary? */
bool tree_has_unaware_agent(const struct walk *w, const struct walk_tree *t);

/* ---- walk_limits.c ---- */

/* Is the key older at `source` than the copy that a route has made of it? */
bool key_went_back(const struct walk *w, const struct walk_tree *t, size_t key,
		   enum site_world source);
/* Call this right after a restore that has kept the identity. */
void limits_note_restore(struct walk *w, enum site_world side);
/* Call this after the node's state file has gone back to n->restored. */
void limits_note_old_state(const struct walk_node *n);
/* May the copy of `value` be replaced unsaved, as nothing shows the restore? */
enum excuse limits_excuse_loss(const struct walk *w, size_t value,
			       size_t new_value, enum site_world source);

/* ---- walk_copies.c ---- */

/* No ledger may know what the mirror has at that key. */
void copy_note_unknown(struct walk_tree *t, size_t key, enum excuse why);
/* The ledger of that node, or of every node, may be gone or outdated. */
void copies_lose_ledger(const struct walk_node *n, struct walk_tree *t,
			enum excuse why);
void copies_lose_ledgers(struct walk *w, struct walk_tree *t, enum excuse why);
/* Call this after a cutover: the keys that differ stay as they are. */
void copies_note_left_alone(struct walk *w, struct walk_tree *t,
			    enum excuse why);
/* The node makes a ledger for a new direction, which the others lack. */
void copies_note_new_ledger(const struct walk_node *n, struct walk_tree *t);
/* A route of that node has written the key at the mirror. */
void copy_note_written(const struct walk_node *n, struct walk_tree *t,
		       size_t key);
/* The primary has deleted the key while the route on `n` was following. The
 * ledgers and settings of other machines do not excuse that route. */
void copy_note_deleted(const struct walk_node *n, struct walk_tree *t,
		       size_t key);
/* Since that time, the route has caught up, has compared both stores in full,
 * or has rejoined. This ends excuses of keys that have not changed meanwhile.
 */
void copies_note_adopted(const struct walk_node *n, struct walk_tree *t,
			 uint64_t since_ms);
void copies_note_compared(struct walk *w, struct walk_tree *t,
			  uint64_t since_ms);
void copies_note_rejoin(const struct walk_node *n, struct walk_tree *t,
			uint64_t since_ms);

/* ---- walk_compare.c ---- */

struct comparison {
	uint64_t before_ms; /* only keys that last changed before; 0: all */
	bool is_full;	    /* no difference may be unnoticed, or a conflict */
	/* The route says that it is fine, and has had time for a round. */
	bool has_compared;
	bool allows_held; /* the route holds deletes, and says so */
	bool allows_kept; /* it had `delete: never` when the command began */
};

struct verdict {
	bool is_accepted;
	char letter; /* if not: the name of a key that has no excuse */
	enum excuse excuses[WALK_KEYS];
};

bool key_differs(const struct walk *w, const struct walk_tree *t, size_t key);
/* Why may the ledger of an agent in service not know the mirror's copy? */
void key_note_unnoticed(const struct walk *w, struct tree_key *k,
			enum excuse why);
enum excuse copy_why_unknown(const struct walk *w, const struct tree_key *k);
struct verdict tree_compare(const struct walk *w, const struct walk_tree *t,
			    struct comparison how);
/* Is a full comparison accepted? This counts no excuse. */
bool tree_is_mirrored(const struct walk *w, const struct walk_tree *t);
/* Adds a key that differs. */
void verdict_add(struct verdict *v, size_t key, enum excuse why);
/* Returns v->is_accepted, and if so counts the excuses. */
bool walk_accepts(struct walk *w, const struct verdict *v);

/* ---- walk_check.c ---- */

void walk_fail(struct walk *w, int check, const char *fmt, ...) KV_PRINTF(3, 4);
/* Call this only if a check would fail. Counts the excuse; false: it is none.
 */
bool walk_excuses(struct walk *w, enum excuse why);
/* For fake_world.applied. */
void check_each_write(struct fake_world *world, struct fake_key *key,
		      const struct store_op *op, void *ctx);
/* A cutover has exited with 0. Call this before tree_set_primary. */
void check_cutover(struct walk *w, const struct command *c,
		   const struct walk_tree *t);
/* The same for a failover to `side`. */
void check_failover(struct walk *w, const struct command *c,
		    const struct walk_tree *t, enum site_world side);
/* Call this after a fault: waives checks if no trace of a switch is left. */
void check_traces(struct walk *w);

/* ---- walk_plant.c ---- */

extern const char *const plant_names[];
extern const size_t n_plant_names;
void plant_set(struct walk *w, unsigned plant);

#endif /* WALK_H */
