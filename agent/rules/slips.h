/* slips.h: refuses prefixes and patterns that are well-formed, but would put
 * keys in the wrong place, or select other keys than they seem to. Each error
 * says how to write the text if it is meant literally. */
#ifndef KV_RULES_SLIPS_H
#define KV_RULES_SLIPS_H

#include "conf/conf.h"
#include "store/uri.h"

/* Contacts no store. A reverse route passes, because it has to keep the old
 * store up to date however the original route is spelled. */
int slips_check(const struct conf_route *route,
		struct kv_err *err) KV_MUSTCHECK;

/* What patterns are relative to: the URI's prefix or raw_prefix, without its
 * outer slashes. Points into the URI. */
struct slice pattern_base(const struct uri *u);

/* Spells a pattern for a suggested command with this source, so that it is not
 * refused for repeating the prefix. Free it with kv_free. */
char *pattern_for_source(const char *glob, const char *source) KV_MUSTCHECK;

/* The part of that check which compares the two URIs. */
int slips_check_slashes(const struct uri *source, const struct uri *target,
			struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_RULES_SLIPS_H */
