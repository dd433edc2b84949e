/* hidden.h: asks again for keys that are quarantined because a store does not
 * let them be read. No store reports that a right was granted.
 *
 *   quarantine --> read by name, at the store that hides the key
 *              --> readable, or gone: hand to the stream (reread.h)
 *
 * A round over all these keys begins a few seconds after one was added, and
 * then at growing intervals of less than a minute. While they stay hidden, a
 * round writes nothing, reads nothing at the other store, and starts no
 * comparison. It also asks for the znodes that are not in quarantine because
 * `include` leaves them out, but that may hide included keys.
 *
 * The same rounds ask the target for the keys of read/stranded.h. They ask
 * the source for those of ignored files. When one is gone, the route compares
 * both stores, which ends its entry. */
#ifndef KV_UPKEEP_HIDDEN_H
#define KV_UPKEEP_HIDDEN_H

#include "agent/context/named.h"
#include "agent/read/filter_log.h"
#include "agent/upkeep/upkeep.h"

enum hidden_stage {
	HIDDEN_RESTS,	  /* between two rounds */
	HIDDEN_LOADS,	  /* a page of the quarantine is due, or being loaded */
	HIDDEN_HAS_PAGE,  /* its keys are to be read at the source */
	HIDDEN_AT_SOURCE, /* they are, or were; the target comes next */
	HIDDEN_AT_TARGET
};

struct hidden_keys {
	struct upkeep *u;
	struct filter_log *filters;
	enum hidden_stage stage;
	struct scope_timer timer; /* nothing happens while it runs */
	uint64_t pause_ms;	  /* after this round */
	uint64_t n_before;	  /* hidden keys at the last step */
	bool is_first_round;	  /* since the route has resumed */
	/* See hidden_check_unfit(): for the next round, and for this one. */
	bool wants_unfit, checks_unfit;

	/* The page that is being checked. */
	struct scope_job job;
	struct kv_err err;
	struct arena arena;
	struct slice after; /* the next page follows this key; empty: none */
	struct state_quarantined *entries;
	size_t n;
	bool has_asked; /* a store, for one of its keys */
	struct named read;
	struct scope_work reading;
	uint64_t handed; /* see upkeep_is_reread() */
};

/* Call this when the route begins to follow. `has_compared`: it has just read
 * all keys. */
void hidden_follow(struct hidden_keys *h, bool has_compared);
/* Starts whatever is due. Call it at every step of the route. */
void hidden_step(struct hidden_keys *h);
/* The next round also asks whether the keys that do not fit the target still
 * exist. A comparison does not see their deletes, since they may have no row.
 */
void hidden_check_unfit(struct hidden_keys *h);
/* Has each key been asked for since the route has resumed? Rights often change
 * together with a restart. */
bool hidden_has_looked(const struct hidden_keys *h);
void hidden_clear(struct hidden_keys *h);

#endif /* KV_UPKEEP_HIDDEN_H */
