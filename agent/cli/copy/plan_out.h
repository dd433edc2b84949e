/* plan_out.h: prints the plan of a dry run: one line for each key, then the
 * totals.
 *
 *   lines before the first delete --> standard output
 *   the others --> a temporary file --plan_out_end--> standard output
 *
 * Only at the end of a dry run is it known whether its deletes would be carried
 * out or held. So the first delete and all lines behind it are kept until then.
 */
#ifndef KV_PLAN_OUT_H
#define KV_PLAN_OUT_H

#include "agent/cli/out.h"
#include "agent/route/route.h"

#define PLAN_VERDICTS (RECONCILE_STOP + 1)

struct plan_out {
	struct out *out;
	bool json;
	const char *route; /* each line names it; or NULL */
	struct out later;  /* the temporary file; f is NULL without one */
	uint64_t n[PLAN_VERDICTS]; /* keys with each verdict */
	uint64_t conflicts;
	uint64_t bytes;	      /* of the puts */
	uint64_t value_bytes; /* of the values alone, as `inspect` counts */
};

void plan_out_init(struct plan_out *o, struct out *out, bool json,
		   const char *route);
/* Prints or keeps the line of one key, and counts it. */
void plan_out_line(struct plan_out *o, const struct route_plan *p);
/* Call this after the last line. It prints those that were kept: deletes as
 * "hold" when `held` is true, else as "delete". */
void plan_out_end(struct plan_out *o, bool held);
/* Adds the totals to the object, as its member "plan". */
void plan_out_sum_json(const struct plan_out *o, json_t *object);
/* Prints the totals that are not zero as a line of text. */
void plan_out_sum(const struct plan_out *o);
void plan_out_free(struct plan_out *o);

#endif /* KV_PLAN_OUT_H */
