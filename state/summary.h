/* summary.h: what `status` reads from the state file. */
#ifndef KV_STATE_SUMMARY_H
#define KV_STATE_SUMMARY_H

#include "state/orders.h"

#define STATE_SIDES ((unsigned)(KV_TAG_SOURCE | KV_TAG_TARGET))

/* What a running agent last saved about a route; see state_holder_trouble. */
struct state_live {
	char phase[24]; /* "": nothing was saved yet */
	uint64_t seen;
	uint64_t applied;
	char held[KV_ERR_TEXT_MAX];  /* the reason, or "" */
	char error[KV_ERR_TEXT_MAX]; /* the last error, or "" */
	unsigned error_side;	     /* its tags among STATE_SIDES */
	uint64_t wall_ms;
	/* How old the target was at wall_ms: it had what the source had then.
	 */
	uint64_t lag_ms;
	/* Names beside the prefix that the route leaves out, and a text about
	 * them (agent/upkeep/left_out.h). */
	uint64_t left_out;
	char left_out_text[KV_ERR_TEXT_MAX];
};

int state_live_save(struct state *st, int64_t route,
		    const struct state_live *live,
		    struct kv_err *err) KV_MUSTCHECK;
/* The status of a route whose stores were never opened. Such a route has no
 * number in the state, so its status is saved and loaded under this number,
 * which follows from its name and is below 0. */
int64_t state_live_number(const char *name);
/* Reads what state_live_save saved. `live` is all zero when there is nothing.
 */
int state_live_load(struct state *st, int64_t route, struct state_live *live,
		    struct kv_err *err) KV_MUSTCHECK;
/* Removes what agents saved about the route `only`, or with NULL about all
 * routes, as none of them runs. How old the targets are stays, and so does a
 * status that came from a journal. */
int state_live_forget(struct state *st, const char *only,
		      struct kv_err *err) KV_MUSTCHECK;

struct state_summary {
	int64_t route;
	char *name;		/* in the arena */
	char *stores, *filters; /* its fingerprint; in the arena */
	/* If the checkpoint `has_former_filters`: one field (fields.h) for each
	 * text that `filters` has been since the last reconcile ended. */
	char *former_filters;
	struct state_live live;
	/* .index is what `status` calls "saved" */
	struct state_checkpoint checkpoint;
	uint64_t keys, quarantine, foreign, held, intents;
	uint64_t leased; /* how many of `keys` were put with a lease */
	uint64_t hold;	 /* id of the deletes that wait; 0: none, or they are
			    being counted anew */
	struct state_orders orders;
};

/* Are two ledgers about the same stores? */
enum state_stores {
	STATE_STORES_OTHER,
	STATE_STORES_SAME,
	STATE_STORES_UNSURE /* only the versions of their keys can tell */
};
typedef enum state_stores (*state_compare_stores)(
    const struct state_summary *a, const struct state_summary *b);

/* Reads all routes of the file, sorted by name. */
int state_summaries(struct state *st, struct arena *arena,
		    struct state_summary **routes, size_t *n,
		    struct kv_err *err) KV_MUSTCHECK;
/* Reads one of them. *route is NULL if the file has no route of that name. */
int state_summary_of(struct state *st, const char *name, struct arena *arena,
		     struct state_summary **route,
		     struct kv_err *err) KV_MUSTCHECK;
/* Does an agent have the file open? Its lock tells. */
int state_is_in_use(const char *path, bool *in_use,
		    struct kv_err *err) KV_MUSTCHECK;
/* Since when, by the wall clock in milliseconds. What state_live names as an
 * earlier time is of an agent before it. 0: unknown. */
uint64_t state_holder_since(const char *path);
/* Why the agent that has the file open cannot save anything, so that its last
 * state_live is out of date. KV_OK: it can. */
int state_holder_trouble(const char *path);

/* Counts what only `status` wants to know. It reads an index entry for each
 * leased key. */
struct state_details {
	uint64_t intents; /* keys of open intents */
	uint64_t leased;  /* keys that were put with a lease */
};
int state_details(struct state *st, int64_t route, struct state_details *out,
		  struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_STATE_SUMMARY_H */
