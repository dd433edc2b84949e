/* replaced_out.h: says on standard error how many values a `sync` or a repair
 * has saved, and how to bring them back. */
#ifndef KV_REPLACED_OUT_H
#define KV_REPLACED_OUT_H

#include "agent/report/json.h"

/* `replaced` is the result of report_replaced(). `deleted` is the number of
 * keys that the run is known to have deleted. `has_refusals`: some saved values
 * were not replaced after all. */
void replaced_out(const char *command, const json_t *replaced, uint64_t deleted,
		  bool has_refusals);

#endif /* KV_REPLACED_OUT_H */
