/* counters.h: closes the gaps between the source's counters of sequential names
 * (ZooKeeper) and the target's. A gap comes from a listing of the source
 * (context/env_counters.h), or is more than counter_watch.h may pass on.
 *
 *   gaps --> RAISES, within the budget --> what stays behind is listed, and
 *              ^      |                    tried again every minute
 *              |      | the target lacks a parent that no key creates
 *         CREATES <-- READS its ACL
 *
 * WALKS is for a cutover, and for `counters: names`. The store then finds the
 * gaps itself. A one-shot does one of the two, in the stage COUNTERS. */
#ifndef KV_UPKEEP_COUNTERS_H
#define KV_UPKEEP_COUNTERS_H

#include "agent/upkeep/parents/listing.h"
#include "agent/upkeep/parents/raisers.h"

enum counters_stage {
	COUNTERS_IDLE,
	COUNTERS_RAISES,
	COUNTERS_READS,
	COUNTERS_CREATES,
	COUNTERS_WALKS
};

struct counters {
	struct upkeep *u;
	struct raisers *raisers;
	enum counters_stage stage;
	struct raising raising;
	struct scope_work asking;
	struct store_backup req;
	struct store_counters walk;
	struct list asked;	 /* of struct route_raise, which wait */
	struct route_raise *now; /* the one that is under way, or NULL */

	struct parent_set waiting;  /* for the next round */
	struct store_parents round; /* of the present one */
	struct store_parents missing;
	uint64_t round_at; /* see env_counters.first_at; 0: it has no listing */
	bool has_created;  /* in this round */
	bool is_for_switch; /* the next listing is */
	/* A round has ended with a listing from after the watch began. */
	bool has_compared;
	bool is_stage;	 /* the route waits for it */
	bool is_due;	 /* the timer has fired */
	bool has_failed; /* so only the timer begins the next round */
	struct scope_timer timer, patience;

	struct parent_set behind; /* each with its `refusal` */
	struct parent_set loaded; /* the same, while LOAD reads it */
	/* For a failover or refill: what is behind, as a clause; or NULL. */
	char *summary;
	struct listing listing;
	bool owes_listing;
	bool has_listed_round; /* it takes long, and may not get to its end */
};

void counters_init(struct counters *c, struct upkeep *u,
		   struct raisers *raisers);
void counters_clear(struct counters *c);
/* LOAD reads the listed counters, on the worker. The second function then takes
 * them over, on the loop. */
int counters_load(struct counters *c, int64_t route,
		  struct kv_err *err) KV_MUSTCHECK;
void counters_loaded(struct counters *c);

/* The stage COUNTERS. */
void counters_begin_stage(struct counters *c);
/* The route follows with a watch that may have missed steps. */
void counters_follow(struct counters *c);
/* Call this at every step of the route. */
void counters_step(struct counters *c);
/* The route has drained. False: call this again when the route is woken. */
bool counters_finish(struct counters *c);
/* Is every gap that the route knows closed or listed? */
bool counters_are_done(const struct counters *c);
/* It grows while counters are raised. */
uint64_t counters_progress(const struct counters *c);

/* For the watch: takes over a parent that it has left behind. */
void counters_add_gap(struct counters *c, const struct store_parent *parent);
/* True: the parent is listed, and its entry now has this counter. */
bool counters_update_listed(struct counters *c,
			    const struct store_parent *parent);
/* Can a gap only come from steps that the watch has seen? */
bool counters_are_level(const struct counters *c);

/* See route_raise_counters. */
int counters_raise(struct counters *c, struct route_raise *raise,
		   struct kv_err *err) KV_MUSTCHECK;
/* The warning for `n` listed counters, with one as the example. Free it. */
char *counters_describe_behind(size_t n, struct slice parent, uint64_t counter);

#endif /* KV_UPKEEP_COUNTERS_H */
