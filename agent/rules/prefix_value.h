/* prefix_value.h: when the value at the prefix itself, such as the data of the
 * znode /app, is a key of a route. Its name is STORE_PREFIX_KEY. Pure.
 *
 *   skip  never
 *   copy  whenever it exists; the stores' scans return it like any key
 *   auto  if it is not empty, or the ledger says that the target has our copy;
 *         never if the route has an `include`
 *
 * Many prefixes exist only to hold the keys below them, and many logins may
 * read only those keys. So with `auto`, a value that is not a key does nothing:
 * the target's own value stays, whatever `delete` says. */
#ifndef KV_PREFIX_VALUE_H
#define KV_PREFIX_VALUE_H

#include "conf/conf.h"
#include "state/ledger/ledger.h"
#include "store/store.h"

/* Can it be a key of the route? */
bool prefix_value_is_copied(const struct conf_route *conf);

/* The same, if the route reads this source. That may have no such key. With
 * `auto`, ZooKeeper's data=leaves leaves it out, like the data of any parent.
 */
bool prefix_value_is_read(const struct conf_route *conf,
			  const struct store *source);

/* Is it this key, and does the rule of `auto` apply to it? */
bool prefix_value_is_auto(const struct conf_route *conf, struct slice key);

/* Is a value known to be there? `pair` may be NULL. */
bool prefix_value_is_set(const struct store_pair *pair);

/* For `auto`: is it a key? `source` and `row` may be NULL. */
bool prefix_value_is_key(const struct store_pair *source,
			 const struct state_row *row);

#endif /* KV_PREFIX_VALUE_H */
