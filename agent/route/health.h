/* health.h: the part of health.c that needs no struct route_status. */
#ifndef KV_HEALTH_H
#define KV_HEALTH_H

#include "agent/route/route.h"

/* An error needs a person if it cannot pass by itself, or has lasted long. */
enum health_level health_of_trouble(const struct kv_err *err, uint64_t since_ms,
				    uint64_t now_ms);

#endif /* KV_HEALTH_H */
