/* nesting.h: warns of a dump or a view that lands below its own prefix.
 *
 * A dump of /app has the key /app/x. If only the target's URI has the prefix
 * /app, that key becomes /app/app/x. The check uses the pages of the scan,
 * because a dump may come from a pipe. */
#ifndef KV_NESTING_H
#define KV_NESTING_H

#include "agent/context/env.h"

/* True: the source's page has such a key, and a warning was logged. */
bool nesting_warn(const struct route_env *env, const struct store_page *page);

#endif /* KV_NESTING_H */
