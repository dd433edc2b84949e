/* expand.h: replaces ${VAR}, ${VAR:-default} and ~ in a value of the file. Used
 * only inside conf/. */
#ifndef KV_CONF_EXPAND_H
#define KV_CONF_EXPAND_H

#include "conf/conf.h"

/* Addresses have only variables. A path may also begin with ~, and so may the
 * paths inside a URI. */
enum expand { EXPAND_NONE, EXPAND_ADDRESS, EXPAND_PATH, EXPAND_URI };

/* Writes the result to `out`, which has CONF_TEXT_MAX + 1 bytes, and notes the
 * variables in `c` for conf_hide. KV_KEY_NOT_FOUND: a variable is not set.
 * KV_BAD_ARGUMENT: any other mistake. */
int expand(struct conf *c, enum expand how, const char *text, char *out,
	   struct kv_err *err) KV_MUSTCHECK;

/* Takes both values as they are written in the file. `state` may be "". */
struct conf_variables expand_find_variables(const char *uri, const char *state);

#endif /* KV_CONF_EXPAND_H */
