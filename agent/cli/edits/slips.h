/* slips.h: warns of patterns that are valid, but unlikely to be
 * what was meant. No store is contacted.
 *
 * It adds to `warnings` (warnings.h), or logs if that is NULL. */
#ifndef KV_SLIPS_H
#define KV_SLIPS_H

#include "agent/report/json.h"
#include "conf/conf.h"

void slips_in_patterns(const struct conf_route *r, json_t *warnings);

#endif /* KV_SLIPS_H */
