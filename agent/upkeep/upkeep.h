/* upkeep.h: what a route shares with the parts that work beside its stages.
 *
 * Each part of this folder has its own struct, and never calls the route. It
 * reads `struct upkeep`, and notes in `wants` what the route should do. That
 * wakes the route's step function (agent/route/step.c).
 *
 * A part puts its jobs, requests and timers into one of the two scopes, so the
 * route cancels them and waits for them without knowing what they are. */
#ifndef KV_UPKEEP_UPKEEP_H
#define KV_UPKEEP_UPKEEP_H

#include "agent/read/follow/follow.h"
#include "agent/upkeep/results.h"
#include "store/base/scope.h"

enum upkeep_mode {
	UPKEEP_WAITS,	   /* for a time, its turn, another route or a person */
	UPKEEP_STARTS,	   /* it has not written anything yet */
	UPKEEP_RECONCILES, /* or settles the writes of an earlier run */
	UPKEEP_FOLLOWS
};

struct upkeep_wants {
	struct kv_err error; /* KV_OK: there is none */
	bool ends_stage; /* the stage's work is done, or failed with `error` */
	bool gives_up;	 /* `error` ends the route */
	const char *reconcile; /* why one is needed, or NULL */
	bool check_history;
	bool renew_watch;
	bool take_sign; /* see history_take_sign() */
	uint64_t index; /* the watch should report everything up to here */
	bool status_changed;
	bool save_status;
};

struct upkeep {
	struct route_env *env;
	const struct follow *stream;
	struct scope *run;  /* canceled at each restart */
	struct scope *life; /* canceled when the route is closed */
	bool dry_run;

	/* Only the route changes these. */
	enum upkeep_mode mode;
	bool trouble;  /* an error has stopped it, or it checks the history */
	bool draining; /* it finishes what it has read, then pauses or closes */

	/* As they are saved. A part that completes a command updates them. */
	struct state_orders orders;
	struct upkeep_wants wants;
};

static inline bool upkeep_follows(const struct upkeep *u)
{
	return u->mode == UPKEEP_FOLLOWS && !u->run->canceled;
}

/* May a part start something that belongs to a following route? */
static inline bool upkeep_may_work(const struct upkeep *u)
{
	return upkeep_follows(u) && !u->draining;
}

/* Does the stream's position say what the target has? */
static inline bool upkeep_streams(const struct upkeep *u)
{
	return upkeep_follows(u) && u->stream->mode == FOLLOW_LIVE;
}

/* Wakes the route, and returns the wants for the caller to change. */
static inline struct upkeep_wants *upkeep_want(struct upkeep *u)
{
	scope_wake(u->run);
	return &u->wants;
}

/* Is everything up to this index of the source at the target? Not while a key
 * must be read again that the source may have lost by then. */
static inline bool upkeep_has_passed(const struct upkeep *u, uint64_t index)
{
	uint64_t reached = follow_reached(u->stream);

	return upkeep_streams(u) && reached >= index &&
	       !unreported_is_due(&u->env->unreported, reached);
}

/* Has the watch report everything up to that index. If it is silent, it is
 * otherwise confirmed only every few seconds. */
static inline void upkeep_hurry_watch(struct upkeep *u, uint64_t index)
{
	if (!upkeep_streams(u) || upkeep_has_passed(u, index)) {
		return;
	}
	if (index > KV_MAX(u->stream->want, u->wants.index)) {
		upkeep_want(u)->index = index;
	}
}

/* Is the stream done with the batch for which reread_hand_over() returned this
 * ID? 0 means that there is no such batch. */
static inline bool upkeep_is_reread(const struct upkeep *u, uint64_t id)
{
	return id == 0 ||
	       (list_empty(&u->env->rereads) && !follow_carries(u->stream, id));
}

/* Reports the result of a stage that a part carries out. */
static inline void upkeep_end_stage(struct upkeep *u, const struct kv_err *err)
{
	upkeep_want(u)->ends_stage = true;
	if (err->status != KV_OK) {
		u->wants.error = *err;
	}
}

static inline void upkeep_cancel_request(void *req)
{
	store_cancel(req);
}

/* Puts a request that a store has accepted into the scope `run`. */
static inline void upkeep_request(struct upkeep *u, struct scope_work *w,
				  struct store_req *req)
{
	scope_begin(u->run, w, upkeep_cancel_request, req);
}

/* Asks a store for its latest index. `cb` is called if `w` is pending now. */
static inline void upkeep_ask_index(struct upkeep *u, struct scope_work *w,
				    struct store *st, struct store_scan *scan,
				    store_scan_cb cb, void *data)
{
	*scan = (struct store_scan){.names_only = true,
				    .limit = 1,
				    .origin_only = true,
				    .cb = cb,
				    .data = data};
	if (store_scan(st, scan) == KV_OK) {
		upkeep_request(u, w, &scan->req);
	}
}

#endif /* KV_UPKEEP_UPKEEP_H */
