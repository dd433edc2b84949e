/* limits.h: limits that only the server knows. It is not installed.
 *
 * A backend finds them with an oversized request that cannot write anything.
 * Servers and proxies log that as an error, so it is sent only on demand. */
#ifndef KV_STORE_LIMITS_H
#define KV_STORE_LIMITS_H

#include "store/store.h"

/* Every server is assumed to accept a value of this size. It is well below the
 * default limits, because those can be lowered. */
#define STORE_SMALL_VALUE ((size_t)64 * 1024)

/* Must the server's limit be known to predict the write of such a value? Only
 * with STORE_PREDICTS_WRITES. */
bool store_limits_matter(const struct store *st, size_t value_size);

/* Once a scan that begins after this call has succeeded, store_check_attrs()
 * refuses values that are too large for the server. If the server does not name
 * its limit, its default is assumed. */
void store_want_limits(struct store *st);

#endif /* KV_STORE_LIMITS_H */
