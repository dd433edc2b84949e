/* no_keys.h: recognizes a route that has never had a key, or none since new
 * filters have left out all its keys. Its prefix or a pattern is probably
 * mistyped. A single pass refuses it, and an agent warns, because the keys may
 * still come. */
#ifndef KV_NO_KEYS_H
#define KV_NO_KEYS_H

#include "conf/conf.h"
#include "state/state.h"

#define NO_KEYS_ADVICE \
	"check the source's prefix, its permissions and the filters"
#define NO_KEYS_WARNING "the route has never had a key to copy; " NO_KEYS_ADVICE
/* The source may have been lost together with the state file. */
#define ONLY_TARGET_KEYS_WARNING                                              \
	"the route has never had a key to copy, but the target has "          \
	"keys; " NO_KEYS_ADVICE                                               \
	"; if the source has lost its data, keep the applications away from " \
	"it, and see \"The agent is lost\" in the manual's page "             \
	"reference/disaster-recovery.md"

/* `keys`: those that are mirrored, yielded or in quarantine. */
static inline bool has_had_keys(const struct state_counters *c, uint64_t keys)
{
	return keys > 0 || state_keys_met(c) > c->met_before;
}

/* A reverse route reads a tree that a switch has chosen, so it is not mistyped.
 */
static inline bool refuses_no_keys(const struct conf_route *conf)
{
	return (conf->is_once || conf->is_file_pass) && !conf->way_back &&
	       conf->allow_empty == CONF_ALLOW_EMPTY_NO;
}

static inline const char *allow_empty_text(const struct conf_route *conf)
{
	return conf_is_from_file(conf) ? "`allow_empty: yes`" : "--allow-empty";
}

#endif /* KV_NO_KEYS_H */
