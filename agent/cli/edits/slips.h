/* slips.h: warns of prefixes and patterns that are valid, but unlikely to be
 * what was meant. No store is contacted.
 *
 * Both functions add to `warnings` (warnings.h), or log if that is NULL. */
#ifndef KV_SLIPS_H
#define KV_SLIPS_H

#include "agent/report/json.h"
#include "conf/conf.h"

void slips_in_prefixes(const struct conf_route *r, json_t *warnings);
void slips_in_patterns(const struct conf_route *r, json_t *warnings);

#endif /* KV_SLIPS_H */
