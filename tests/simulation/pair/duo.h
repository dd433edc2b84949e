/* duo.h: one run of the simulation of a pair: two played stores, the two routes
 * between them that mirror two ways, and users that write on both sides.
 *
 *   duo_plan.c   what kind of run a seed is; what users and faults do
 *   duo_agent.c  the agent under test: start, crash, close, its state
 *   duo_steer.c  a person who pauses, resumes and releases the routes
 *   duo_check.c  what must hold of writes, rows, and both sides at the end
 *   duo_order.c  who had seen what, and which of two values is the newer one
 *   duo_era.c    stores that lose their data, or go back
 *   duo_revived.c  deleted keys that a restore brings back
 *   duo_contest.c  a user who keeps rewriting a key
 *   duo_transactions.c  users whose transactions must stay whole
 *   duo_plant.c  bugs that are planted
 *   duo_main.c   a run from its seed to its end
 *
 *            users                                       users
 *              |                                           |
 *         fake_world left <--- route there (real) ---> fake_world right
 *              |          <--- route back  (real) --->     |
 *              `------------ duo_check <--- state ---------'
 */
#ifndef DUO_H
#define DUO_H

#include "../excuse.h"
#include "../harness.h"
#include "../rounds.h"
#include "../trace.h"
#include "../transactions.h"
#include "state/commit.h"

#define DUO_KEYS_MAX 64

/* What a key is on one side. */
struct duo_value {
	bool present;
	struct slice bytes;
};

/* What a revision of a key stands on, see duo_order.c. */
struct duo_rev {
	unsigned clock[2];
	unsigned known[2]; /* ... as far as kvmirror can know */
	bool by_us;
	bool ghost;  /* a late write of ours that covered a user's change */
	size_t from; /* then: the revision of the other side; SIZE_MAX: none */
};

struct duo_history {
	struct duo_rev *revs; /* as those of the fake_key */
	size_t n, cap;
};

/* See duo_revived.c. */
enum duo_fate {
	DUO_ORDINARY,
	DUO_DELETED,  /* at both stores, and the state says so */
	DUO_WAITING,  /* it is back at the store that is not preferred */
	DUO_RELEASED, /* ... and a person has agreed to delete it */
	DUO_DOUBTED   /* it is back at the preferred store */
};

/* A key, and what the checks know of it. */
struct duo_key {
	struct slice name;
	bool outside; /* the filter leaves it out */
	/* What both had when kvmirror last knew them to be equal. */
	struct duo_value base;
	size_t base_at[2]; /* the revisions that are that */
	struct duo_history history[2];
	unsigned count[2]; /* changes by users of that side */
	/* Each of those changes allows one write of kvmirror. */
	unsigned writes_allowed;
	/* An older state was loaded, and no row has said since that both stores
	 * have the key's present value. */
	bool has_older_rows;
	enum duo_fate fate;
};

struct duo_plan {
	unsigned n_keys;
	unsigned storm_steps;
	unsigned act_one_in; /* steps */
	unsigned fill;
	unsigned crash_one_in; /* steps; 0: never */
	unsigned stop_one_in;
	bool faults; /* anything may go wrong */
	bool compaction;
	bool outages;
	bool apart; /* see sim_mem_apart */
	bool full_disk;
	bool attrs;
	bool older_state;
	bool prefer_left;
	bool filtered;
	bool eras;	   /* a store may lose its data, or go back */
	bool restores;	   /* one is restored after the first rest */
	bool holds;	   /* `rollback: hold` */
	bool reloads;	   /* one route ends and comes back alone */
	bool close_writes; /* users like the key that was written last */
};

/* Counted over all seeds. X(name). */
#define DUO_COUNT_MAP(X)        \
	PACKED_COUNT_MAP(X)     \
	X(steps)                \
	X(starts)               \
	X(crashes)              \
	X(closes)               \
	X(reloads)              \
	X(older_states)         \
	X(eras)                 \
	X(revived_at_preferred) \
	X(revived_at_other)     \
	X(releases)             \
	X(user_writes)          \
	X(user_deletes)         \
	X(agent_writes)         \
	X(contests)             \
	X(contests_passed)      \
	X(transactions)         \
	X(clashes)              \
	X(asked)                \
	X(conflicts)            \
	X(held)                 \
	X(full_disks)           \
	X(obeyed)               \
	X(strict)               \
	X(rows_checked)         \
	X(converged)

/* Likewise, see excuse.h. */
#define DUO_EXCUSE_MAP(X)              \
	X(excused_extra_write)         \
	X(excused_row_without_version) \
	X(excused_order_late_write)    \
	X(excused_order_over_ghost)    \
	X(excused_order_looks_copied)  \
	X(excused_order_state_lost)    \
	X(excused_order_changed_back)  \
	X(excused_order_lost_answer)   \
	X(excused_backup_at_both)      \
	X(excused_backup_late_write)   \
	X(excused_backup_older_state)  \
	X(excused_ghost)               \
	X(excused_late_in_pause)

struct duo_counts {
#define X(name) uint64_t name;
	DUO_COUNT_MAP(X)
	DUO_EXCUSE_MAP(X)
#undef X
};

/* Bugs that are planted on purpose, to see that they are found: duo_plant.c. */
#define DUO_PLANT_MAP(X)     \
	X(none)              \
	X(lost_ask)          \
	X(blind_watch)       \
	X(unknown_echo)      \
	X(no_waiting)        \
	X(old_echo)          \
	X(forgotten_reverse) \
	X(forgotten_deletes) \
	X(forgotten_restore)

enum duo_plant {
#define X(name) DUO_PLANT_##name,
	DUO_PLANT_MAP(X)
#undef X
};

struct duo;

struct duo_agent {
	struct route_status status[2];
	/* A route that was told to end alone, and comes back. */
	bool reloads;
	size_t reloaded;
};

/* See duo_steer.c. */
struct duo_order {
	struct duo *d;
	size_t i; /* the route's number */
	struct route_command command;
	bool waits;   /* for its answer */
	bool rests;   /* the route is paused, and has said so */
	bool resumed; /* the last order ended a pause */
};

struct duo_person {
	struct sim_rand rand;
	bool steers;
	struct duo_order orders[2];
};

struct duo {
	uint64_t seed;
	struct duo_plan plan;
	struct sim_rand rand;
	struct sim_rand
	    era_rand; /* of its own: other seeds stay as they were */
	struct sim_rand contest_rand;
	struct sim_sched sched;
	struct region *region;
	struct duo_counts *counts;
	struct fake_counts *faults;
	struct fake_world worlds[2]; /* left, right */
	struct conf_route conf[2];   /* there, back */
	uint32_t batch_ops[2], window[2];
	struct duo_key keys[DUO_KEYS_MAX];
	size_t n_keys;
	size_t last_key; /* that a user wrote */
	uint64_t next_value;
	struct harness harness;
	struct duo_agent agent;
	struct duo_person person;
	struct state_copy old_state;
	struct slice fresh_state;
	/* No faults have been injected since the start or the last rest. */
	bool strict;
	bool was_restored[2]; /* that store, since the last rest */
	struct fake_faults storm_faults[2]; /* of the worlds, during a rest */
	uint64_t full_disk_until_ms;
	uint64_t user_writes, agent_writes;
	struct transactions transactions[2];
	uint64_t splits_before[2];
};

/* NULL: it is not open. */
static inline struct route *duo_route(const struct duo *d, size_t i)
{
	return d->harness.routes[i].route;
}

/* The preferred side, and the route that reads it. */
static inline size_t duo_preferred(const struct duo *d)
{
	return d->plan.prefer_left ? 0 : 1;
}

/* Has a fault taken away what kvmirror knew of the key's past? */
static inline bool duo_past_is_lost(const struct duo *d,
				    const struct duo_key *k)
{
	return k->has_older_rows || d->was_restored[0] || d->was_restored[1];
}

/* duo_steer.c */
void duo_steer_init(struct duo *d);
/* After each step of the storm: may give an order. */
void duo_steer(struct duo *d);
/* Does the route wait for a person because a store was restored? */
bool duo_awaits_release(const struct duo *d, size_t i);
/* Now and then, releases a route that does. */
void duo_steer_release(struct duo *d);
/* Ends all pauses. True: they have ended. */
bool duo_steer_end(struct duo *d);
void duo_steer_crash(struct duo *d, bool older);
void duo_steer_wrote(struct duo *d, size_t route, struct slice key);

/* duo_plan.c */
void duo_plan(struct duo *d);
void duo_act(struct duo *d);
void duo_new_settings(struct duo *d);
/* Faults end. */
void duo_rest(struct duo *d);
/* They begin again. */
void duo_unrest(struct duo *d);
/* Users change and delete keys at both sides. */
void duo_work(struct duo *d);
/* Users end a conflict that `stop` waits for: the right becomes as the left. */
void duo_make_equal(struct duo *d);

/* duo_agent.c */
void duo_start(struct duo *d);
void duo_crash(struct duo *d);
void duo_close(struct duo *d);
/* One route ends, and begins anew beside the other. */
void duo_reload(struct duo *d);
/* After each step: has everything closed by now? */
void duo_reap(struct duo *d);
void duo_look(struct duo *d);
void duo_wrap_set(struct duo *d);

/* duo_main.c */
void duo_run_for(struct duo *d, uint64_t ms);
void duo_run_steps(struct duo *d, uint64_t n);

/* duo_transactions.c; the pair must be at rest for the first and the last */
void duo_transactions_begin(struct duo *d);
void duo_transactions_wrote(struct duo *d, size_t route);
void duo_transactions_end(struct duo *d);

/* duo_contest.c */
void duo_contest_init(struct duo *d);
/* After each step of the storm: such a user may start or stop. */
void duo_contest_act(struct duo *d);
/* For a pair at rest. False: this seed has no such day. */
bool duo_contest_day(struct duo *d);

/* duo_plant.c */
void duo_plant_set(enum duo_plant plant);

/* duo_era.c */
/* Index 0 wipes the store. */
void duo_restore(struct duo *d, size_t side, uint64_t index);
void duo_new_era(struct duo *d);
/* After each step. */
void duo_keep_evidence(struct duo *d);

/* duo_revived.c */
void duo_revived_saved(struct duo *d, size_t route,
		       const struct state_commit *c);
void duo_revived_restored(struct duo *d, size_t side);
void duo_revived_released(struct duo *d);
void duo_revived_wrote(struct duo *d, size_t side, struct duo_key *k);

/* duo_order.c */
void duo_order_user(struct duo *d, size_t side, struct duo_key *k);
void duo_order_wrote(struct duo *d, size_t side, struct duo_key *k);
void duo_order_saved(struct duo *d, size_t route, struct duo_key *k,
		     const struct state_row *row,
		     const struct state_row *reverse);
/* A full comparison has found the key equal at both sides. */
void duo_order_compared(struct duo *d, struct duo_key *k);

/* duo_check.c */
struct duo_value duo_now(const struct fake_world *w, struct slice key);
bool duo_same(struct duo_value a, struct duo_value b);
struct duo_key *duo_find(struct duo *d, struct slice name);
/* A user is about to end his transaction in which the key has changed. */
void duo_user_wrote(struct duo *d, size_t side, struct duo_key *k);
void duo_applied(struct fake_world *w, struct fake_key *key,
		 const struct store_op *op, void *ctx);
/* A route's rows were saved. */
/* The rows of a route were saved, and what they mean for its reverse route. */
void duo_saved(struct duo *d, size_t route, const struct state_commit *c);
/* Have both sides all they should? Else why not. */
bool duo_equal(struct duo *d, char *why, size_t cap);
/* At rest: both rows of each key are the same fact. */
void duo_check_rows(struct duo *d);
/* At rest, after a full comparison: earlier faults excuse nothing any more. */
void duo_end_excuses(struct duo *d);

#endif /* DUO_H */
