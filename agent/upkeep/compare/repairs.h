/* repairs.h: decides which findings of a round are repaired, and carries that
 * out when the round has ended, because its last key can prove a restore.
 *
 *   MISSED    the stream saves the copy, and then replaces or deletes it
 *   LOST      the stream copies the key, unless `conflict` or `drift` objects
 *   OLDER     the target went back, so the route reconciles
 *   NEWER     it is listed for a person. An edit looks exactly like a source
 *             and a state file that were restored together.
 *   REVIVED   the route reconciles, which holds the delete
 *
 * Many keys are left to a reconcile, too. What is not repaired is listed. */
#ifndef KV_UPKEEP_REPAIRS_H
#define KV_UPKEEP_REPAIRS_H

#include "agent/upkeep/compare/round.h"

/* With more keys, the route reconciles instead. */
#define REPAIRS_MAX 4096

/* Fill it with zeros, and set `u`. */
struct repairs {
	struct upkeep *u;
	/* For each key of the last round, and of this one: how many repairs in
	 * a row it has had. */
	struct key_table before, now;

	/* The round. */
	bool only_looks;    /* a person has asked for it, without `repair` */
	bool spares_target; /* the route is held */
	bool lists_edits;
	struct arena arena;
	struct round_finding *list;
	size_t n, cap;
	uint64_t found[FINDING_REVIVED + 1]; /* in the list, by finding */
	bool has_given_up;		     /* on a key */
	bool has_deferred; /* something that another round would repair */
	uint64_t handed;   /* see upkeep_is_reread() */
};

void repairs_begin(struct repairs *r, bool is_requested, bool has_differences);
/* True: the finding has to be listed. Otherwise it is kept for the end. */
bool repairs_take(struct repairs *r, const struct round_finding *f);
/* Is a reconcile cheaper than rereading the keys? */
bool repairs_are_many(const struct repairs *r, const struct round *round);
/* Has the round found data that the target lacks? */
bool repairs_are_due(const struct repairs *r);
/* How many keys of the target the repair changes. */
uint64_t repairs_count(const struct repairs *r, const struct round *round);

/* The round has ended. Does it take a reconcile to repair its findings? */
bool repairs_need_reconcile(const struct repairs *r, const struct round *round);
void repairs_reconcile(struct repairs *r, const struct round *round);
/* If not: gives the keys to the stream. */
void repairs_hand_over(struct repairs *r);

/* Forgets the round. `is_complete`: it counts among the repairs in a row. */
void repairs_end(struct repairs *r, bool is_complete);
/* Also forgets the earlier rounds. */
void repairs_clear(struct repairs *r);

#endif /* KV_UPKEEP_REPAIRS_H */
