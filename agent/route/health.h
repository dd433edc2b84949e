/* health.h: what health.c offers besides route_health(). */
#ifndef KV_HEALTH_H
#define KV_HEALTH_H

#include "agent/route/route.h"

/* A larger lag is worth a look. */
#define HEALTH_BEHIND_MS 60000
/* The reason of a route that has no worse problem than its pause. */
#define HEALTH_PAUSED "the route is paused"

/* An error needs a person if it cannot pass by itself, or has lasted long. */
enum health_level health_of_trouble(const struct kv_err *err, uint64_t since_ms,
				    uint64_t now_ms);

/* Is a loss at that time still worth a warning? 0: there was none. */
bool health_shows_loss(uint64_t lost_ms, uint64_t now_ms);

/* Why a route that is not cut waits. A hold comes before a pause, because one
 * of its ways out begins with a pause. */
enum wait_reason route_wait_reason(const struct route_status *s);

/* The warning for a route that has read its source, but never found a key to
 * copy; otherwise NULL. It leaves the health level alone. */
const char *route_no_keys_warning(const struct route_status *s);

#endif /* KV_HEALTH_H */
