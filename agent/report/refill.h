/* refill.h: the progress and the result of a refill, as JSON. */
#ifndef KV_REPORT_REFILL_H
#define KV_REPORT_REFILL_H

#include "agent/cutover/refill/refill.h"
#include "agent/report/json.h"

/* Returns a new reference. */
json_t *report_refill(struct agent *a,
		      const struct refill_status *st) KV_MUSTCHECK;

#endif /* KV_REPORT_REFILL_H */
