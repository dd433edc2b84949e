/* slips.h: refuses prefixes and patterns that are well-formed, but would put
 * keys in the wrong place, or select other keys than they seem to. Each error
 * says how to write the text if it is meant literally. */
#ifndef KV_RULES_SLIPS_H
#define KV_RULES_SLIPS_H

#include "conf/conf.h"

/* Contacts no store. A reverse route passes, because it has to keep the old
 * store up to date however the original route is spelled. */
int slips_check(const struct conf_route *route,
		struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_RULES_SLIPS_H */
