/* orders.h: the commands and the switches of a route, which survive a restart.
 * They are saved under its name. */
#ifndef KV_STATE_ORDERS_H
#define KV_STATE_ORDERS_H

#include "state/state.h"

/* ---- orders */

/* What a person has asked of a route, and what is not over yet. Times are of
 * the wall clock in milliseconds; 0: not asked for. */
struct state_orders {
	uint64_t paused_ms;    /* since when the route is paused */
	uint64_t until_ms;     /* when the pause ends; 0: when it is told to */
	uint64_t reconcile_ms; /* when a reconcile was asked for */
	uint64_t release_ms;   /* when deletes that waited were released */
	uint64_t verify_ms;    /* when a comparison was asked for */
	/* Grows with each pause and resume, so that agents can tell which one
	 * came later. It is at least paused_ms; 0: there was none. */
	uint64_t serial;
};

/* Loads the orders of the route with that name; all zeros: there are none. The
 * route need not have a row in the state. */
int state_orders_load(struct state *st, const char *name,
		      struct state_orders *o, struct kv_err *err) KV_MUSTCHECK;
int state_orders_save(struct state *st, const char *name,
		      const struct state_orders *o,
		      struct kv_err *err) KV_MUSTCHECK;

/* ---- routes that were cut over */

/* The last switch of a route: a cutover, a failover or a rejoin. It records the
 * same facts as the primary mark in the stores (agent/write/marks/marks.h). */
struct state_cut {
	const char *name; /* of the route in the configuration */
	/* The route whose ledger is worth nothing: it is half made, or the
	 * route has ended. The next start drops it. "": none. */
	const char *discard;
	uint64_t cut_ms;      /* since when it is cut, wall clock; 0: it runs */
	uint64_t finished_ms; /* when the way back was given up; 0: it is open
			       */
	uint64_t
	    source_index; /* the new primary has all of the old one up to it */
	uint64_t generation; /* 0: the switch has left no mark */
	bool back;	     /* the route's source is primary, not its target */
	bool waiting;	     /* nothing runs until the old store rejoins */
	const char *stores;  /* see state_fingerprint; NULL or "": unknown */
	/* The route that had this row until it got other stores, or NULL or "".
	 * `name` is then no route's. */
	const char *former_of;
	/* For state_cut_save: one more row for the same transaction, or NULL.
	 */
	const struct state_cut *with;
};

static inline bool state_cut_is_former(const struct state_cut *c)
{
	return c->former_of != NULL && c->former_of[0] != '\0';
}

/* Does the route in the other direction run instead of the route? */
static inline bool state_cut_runs_back(const struct state_cut *c)
{
	return c->cut_ms != 0 && c->finished_ms == 0 && !c->waiting;
}

/* Does it record that --forget has undone all switches below its generation?
 * Such a row makes neither store primary. */
static inline bool state_cut_is_forgotten(const struct state_cut *c)
{
	return c->generation != 0 && c->cut_ms == 0 && !c->back;
}

/* Loads all of them into the arena. */
int state_cuts_load(struct state *st, struct arena *arena,
		    struct state_cut **cuts, size_t *n,
		    struct kv_err *err) KV_MUSTCHECK;
/* Saves one, and waits until it is on the disk. Removes it when none of
 * `cut_ms`, `generation` and `discard` is set. The same transaction drops all
 * that was saved of the route `forget` (NULL: of none).
 */
int state_cut_save(struct state *st, const struct state_cut *cut,
		   const char *forget, struct kv_err *err) KV_MUSTCHECK;
/* The same, but only changes `discard` in the row of the route `name`. */
int state_cut_discard(struct state *st, const char *name, const char *discard,
		      const char *forget, struct kv_err *err) KV_MUSTCHECK;
/* Frees the room of what was dropped, which may take some time. state_open does
 * it, too. */
int state_cut_sweep(struct state *st, struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_STATE_ORDERS_H */
