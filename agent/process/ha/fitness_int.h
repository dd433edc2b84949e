/* fitness_int.h: the three checks of fitness.h. */
#ifndef KV_FITNESS_INT_H
#define KV_FITNESS_INT_H

#include "agent/process/agent_int.h"
#include "agent/process/ha/fitness.h"

#define FITNESS_CHECKS_PER_TTL 3

/* The result of a check. */
struct fitness_finding {
	bool is_known;
	struct kv_err trouble;
	uint64_t since_ms;     /* of the trouble, by the wall clock */
	uint64_t unnoticed_ms; /* see struct fitness */
};

/* True: the trouble has begun or ended. */
bool finding_set(struct fitness_finding *f, const struct kv_err *err,
		 struct sched *s);

/* ---- fitness_source.c ---- */

/* The check of the route's open source, which other routes may share. */
struct fitness_tree *fitness_tree_get(struct agent_route *r) KV_MUSTCHECK;
void fitness_tree_put(struct fitness_tree *t);
/* See fitness.has_lost_source. It needs a source that reports an identity. */
bool fitness_tree_is_lost(const struct fitness_tree *t);
const struct fitness_finding *
fitness_tree_finding(const struct fitness_tree *t);
const char *fitness_tree_identity(const struct fitness_tree *t);

/* ---- fitness_disk.c ---- */

/* The check runs from the first get to the last put. */
void fitness_disk_get(struct agent *a, uint32_t ttl_ms);
void fitness_disk_put(struct agent *a);
const struct fitness_finding *fitness_disk_finding(const struct agent *a);

/* ---- fitness_stores.c ---- */

struct fitness_judge *fitness_judge_open(struct agent_route *r,
					 struct lead *lead) KV_MUSTCHECK;
void fitness_judge_close(struct fitness_judge *j);
/* Then there is nothing to judge. */
bool fitness_judge_leads(const struct fitness_judge *j);
bool fitness_judge_has_other_filters(const struct fitness_judge *j);
/* Trouble means FITNESS_STORES_OTHER. */
const struct fitness_finding *
fitness_judge_finding(const struct fitness_judge *j);
/* See fitness_source_alias(). */
const struct store *fitness_judge_alias(const struct fitness_judge *j);
/* See fitness_doubt_stores(). */
const char *fitness_judge_doubt(struct fitness_judge *j, const char *stores);

#endif /* KV_FITNESS_INT_H */
