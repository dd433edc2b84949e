/* gather.h: the simulation of routes that gather several sources in one target.
 *
 *   storm: users, other clients of the target, an operator, faults and crashes
 *     --> lull: pauses, holds and an outage remain, and all other keys must
 * settle
 *     --> a second storm and lull
 *     --> rest: all routes are resumed and released, and each key must have the
 *         value of the first route whose source has it
 *     --> the same after a reconcile --> a day of transactions
 *     --> close: nothing leaks
 *
 * check_write.c checks every write, and check_rest.c the lulls and the rest.
 */
#ifndef GATHER_H
#define GATHER_H

#include "tests/simulation/harness.h"
#include "tests/simulation/packed.h"
#include "tests/simulation/rounds.h"
#include "tests/simulation/seeds.h"
#include "tests/simulation/transactions.h"

#define ROUTES HARNESS_ROUTES
#define KEYS 6
#define BATCH_KEYS 3
/* A client's key at the target, which no source ever has. */
#define FOREIGN_KEY "/theirs"

extern const char *const key_names[KEYS];

/* Counted over all seeds. X(name). */
#define GATHER_COUNT_MAP(X)     \
	PACKED_COUNT_MAP(X)     \
	X(crashes)              \
	X(restarts)             \
	X(pauses)               \
	X(outages)              \
	X(holds)                \
	X(releases)             \
	X(reorders)             \
	X(filter_changes)       \
	X(client_writes)        \
	X(expired)              \
	X(transactions)         \
	X(splits)               \
	X(yielded)              \
	X(conflicts)            \
	X(destroyed_superseded) \
	X(destroyed_saved)      \
	X(destroyed_after_hold) \
	X(excused_late_write)   \
	X(excused_old_order)    \
	X(excused_judged_twice) \
	X(excused_equal_left)   \
	X(excused_paused_write) \
	X(excused_paused)       \
	X(excused_held)         \
	X(excused_foreign)      \
	X(excused_drift)        \
	X(excused_target_wins)  \
	X(excused_accepted_change) X(excused_outage)

struct gather_counts {
#define X(name) uint64_t name;
	GATHER_COUNT_MAP(X)
#undef X
};

/* See plant.c. X(name). */
#define GATHER_PLANT_MAP(X) \
	X(none)             \
	X(unsaved_conflict) \
	X(unsaved_hold)     \
	X(unsaved_override) \
	X(no_rank)          \
	X(no_admission)     \
	X(never_makes_way)  \
	X(lost_hand_over)   \
	X(unasked_release) X(forgotten_pause) X(ignored_policy)

enum gather_plant {
#define X(name) GATHER_PLANT_##name,
	GATHER_PLANT_MAP(X)
#undef X
};

/* What may happen in a seed. */
struct gather_plan {
	bool moves;  /* users move keys between sources, unchanged */
	bool leases; /* keys of the sources may be leased */
	bool bursts; /* users change several keys at once */
	bool faults, pauses, reorders, filters, clients, outages;
	enum conf_conflict conflict;
};

/* The value that a route last wrote or adopted. Values are never empty, so an
 * empty slice stands for "none" throughout. */
struct written_copy {
	struct slice value;
	uint64_t index;	   /* at which its source had the value */
	bool was_held;	   /* the route has held its delete since */
	bool was_released; /* the operator has released that delete */
	bool was_excluded; /* the route has excluded the key since */
};

/* One key of one route. */
struct route_key {
	bool is_excluded;
	struct written_copy copy;
	size_t written_rev; /* the source's revision that was last put */
	enum state_row_kind row;
	uint64_t held_index; /* at which the source lacked it; 0: not held */
	/* Since the route last wrote or adopted the key, it has had a conflict
	 * there, or a client has deleted the key. */
	bool has_met_client;
	struct slice accepted;		/* the value of its last conflict */
	struct open_write *open_writes; /* see open_writes.c */
};

struct gather_route {
	char name[8];
	size_t number; /* in the harness */
	size_t rank;   /* in the configuration; 0 wins */
	int64_t id;    /* in the state; 0: it has none yet */
	struct fake_world source;
	struct conf_route conf;
	char patterns[KEYS][8];
	char *exclude[KEYS];
	struct route_key keys[KEYS];

	bool is_cut_off; /* its source cannot be reached */
	struct route_command command;
	bool awaits_answer;
	bool is_paused; /* a pause is confirmed, and no resume was sent */
};

/* One key of the target. */
struct target_key {
	struct slice value;
	bool is_clients;	     /* a client has made the last change */
	bool has_conflicted[ROUTES]; /* that route took the value for foreign */
	bool is_saved;
	const struct gather_route *writer; /* NULL: a client, or nobody */
	/* Its write was sent before a reorder, and has landed after it. */
	bool is_of_old_order;
	bool has_looked_alike[ROUTES]; /* see open_writes_look_alike() */
	bool may_be_left;	       /* such a route has excluded the key */
};

struct gather {
	struct sim_sched sched;
	struct sim_rand rand;
	struct gather_plan plan;
	struct gather_counts *counts;
	struct fake_counts fake_counts;
	struct harness harness;
	struct gather_route routes[ROUTES];
	size_t n;
	struct fake_world target;
	struct target_key keys[KEYS];
	/* A client has written the key, or a route has excluded it. That ends
	 * when a route saves its own write of the key, unless some route still
	 * excludes it. */
	bool may_conflict[KEYS];
	unsigned values; /* how many the users have made up */
	bool must_heal;	 /* the rounds have had their time */
	bool has_new_commit;
	uint64_t reordered_ms; /* when the routes were last reordered */
	struct transactions transactions;
	bool was_torn; /* the target has shown only a part of one */
};

/* The seed that is running, for callbacks that have no context. */
extern struct gather the_gather;

/* The arguments of "%.*s" for a value. */
#define VALUE_ARGS(v) \
	(v).n > 0 ? (int)(v).n : 6, (v).n > 0 ? (const char *)(v).p : "(none)"

static inline bool one_in(struct gather *g, uint64_t n)
{
	return sim_chance(&g->rand, 1, n);
}

static inline struct gather_route *any_route(struct gather *g)
{
	return &g->routes[sim_below(&g->rand, g->n)];
}

static inline bool is_up(const struct gather *g)
{
	return g->harness.life == LIFE_UP;
}

static inline struct route *route_of(const struct gather *g,
				     const struct gather_route *r)
{
	return g->harness.routes[r->number].route;
}

static inline struct route_status status_of(const struct gather *g,
					    const struct gather_route *r)
{
	struct route_status st;

	route_status(route_of(g, r), &st);
	return st;
}

/* ---- plan.c ---- */

void plan_draw(struct gather *g, const struct seeds_run *run);
void plan_start_faults(struct gather *g);
void plan_end_faults(struct gather *g);
/* Now and then, a source goes down until the next plan_end_outages(). */
void plan_maybe_cut_off(struct gather *g);
void plan_end_outages(struct gather *g);

/* ---- process.c ---- */

void process_start(struct gather *g);
void process_step(struct gather *g);
void process_run_for(struct gather *g, uint64_t ms);
void process_crash(struct gather *g);
void process_stop(struct gather *g);
/* The parts of a reload. */
void process_share(struct gather *g);
void process_close_route(struct gather *g, struct gather_route *r);
void process_reopen_route(struct gather *g, struct gather_route *r);

/* ---- users.c and operator.c ---- */

void users_act(struct gather *g);
void operator_act(struct gather *g);
/* These two wait for the answers. The second is false if nothing is held. */
void operator_resume_all(struct gather *g);
bool operator_release_all(struct gather *g);

/* ---- model.c ---- */

/* What a route has yet to settle for a key. */
struct intents {
	bool any;
	bool write;
	bool hand_over; /* it has to read the key for another route */
};

/* KEYS: it is none of key_names. */
size_t key_number(struct slice key);
struct slice source_value(const struct gather_route *r, size_t key);
struct slice source_value_at(const struct gather_route *r, size_t key,
			     uint64_t index);
bool source_changed_since(const struct gather_route *r, size_t key,
			  uint64_t index);
/* The first route that has the key to copy, or NULL. */
const struct gather_route *model_winner(const struct gather *g, size_t key);
/* Has the route written or adopted the value that the target has? */
bool model_is_copy_of(const struct gather *g, const struct gather_route *r,
		      size_t key);
/* Does its ledger claim the key? */
bool model_owns(const struct gather_route *r, size_t key);
struct intents model_intents(const struct gather *g,
			     const struct gather_route *r, size_t key);
/* Does the state file list its delete as released? */
bool model_lists_release(const struct gather *g, const struct gather_route *r,
			 size_t key);
void model_note_filter(struct gather *g, struct gather_route *r, size_t key,
		       bool excludes);
/* `writer` is NULL for a client. */
void model_note_write(struct gather *g, const struct gather_route *writer,
		      size_t key, struct slice value);
/* For fake_world.expired. */
void model_note_expired(struct fake_world *w, struct fake_key *key, void *ctx);
void model_read_state(struct gather *g);
/* The route with that row in the state file, or NULL. */
struct gather_route *model_find_route(struct gather *g, int64_t id);

/* ---- open_writes.c ---- */

struct state_commit;

/* For fake_world.unanswered. */
void open_writes_note_lost(unsigned client, const struct store_write *req,
			   void *ctx);
void open_writes_note_crash(struct gather *g);
void open_writes_note_commit(struct gather_route *r,
			     const struct state_commit *c);
/* Has an open write of the key got no answer? */
bool open_writes_has_unanswered(const struct gather_route *r, size_t key);
/* Is the target's value from another route's put that got no answer, while this
 * route has an open put or delete of an equal value? Then the value does not
 * show whose it is. */
bool open_writes_look_alike(const struct gather *g,
			    const struct gather_route *r, size_t key);

/* ---- check_write.c, check_rest.c and check_transactions.c ---- */

/* For fake_world.applied. */
void check_applied(struct fake_world *w, struct fake_key *key,
		   const struct store_op *op, void *ctx);
void check_conflict(struct gather *g, struct gather_route *r, size_t key);
/* These run the agent until it has settled. */
void check_lull(struct gather *g);
void check_rest(struct gather *g);
void check_transactions(struct gather *g);

/* ---- findings.c ---- */

enum symptom {
	/* Of a write. The model still has the value that it destroys. */
	DESTROYS_UNSAVED,
	DELETES_HELD,
	DESTROYS_CLIENTS,
	DELETES_LIVE_COPY,
	REPLACES_EARLIER_ROUTE,
	PUTS_OLD_VALUE,
	WRITES_EXCLUDED,
	/* Of a commit. */
	FALSE_CONFLICT,
	/* Of a lull, or of the rest. */
	WRONG_VALUE,
	WRONG_AFTER_RECONCILE,
	FALLS_BEHIND,
	CALLS_SOURCE_EMPTY,
	LISTS_AS_FOREIGN
};

/* Fails the run. For a wrong value, `route` is model_winner(). */
void report_finding(struct gather *g, enum symptom symptom,
		    const struct gather_route *route, size_t key);

/* ---- plant.c ---- */

void plant_set(enum gather_plant plant);

#endif /* GATHER_H */
