/* sharers.h: finds the routes of a file that share their target. A command that
 * runs one route alone could destroy the values of the others. */
#ifndef KV_SHARERS_H
#define KV_SHARERS_H

#include "conf/conf.h"
#include "store/store.h"

/* Returns a new array with an entry for each route: the first other route that
 * can write keys of its target, or NULL. */
const struct conf_route **sharers_find(const struct store_registry *registry,
				       const struct conf *conf) KV_MUSTCHECK;

#endif /* KV_SHARERS_H */
