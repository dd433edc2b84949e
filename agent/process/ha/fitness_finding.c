/* fitness_finding.c: the result of a check; see fitness_int.h. */
#include "agent/process/ha/fitness_int.h"

bool finding_set(struct fitness_finding *f, const struct kv_err *err,
		 struct sched *s)
{
	bool had_trouble = f->trouble.status != KV_OK;
	bool has_trouble = err->status != KV_OK;

	f->is_known = true;
	f->trouble = *err;
	if (had_trouble == has_trouble) {
		return false;
	}
	f->since_ms = has_trouble ? sched_wall(s) : 0;
	return true;
}
