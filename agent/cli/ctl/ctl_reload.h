/* ctl_reload.h: what `ctl reload` says about the routes that it has changed. */
#ifndef KV_CTL_RELOAD_H
#define KV_CTL_RELOAD_H

#include "agent/cli/admin_client.h"
#include "agent/cli/out.h"

/* Waits until the routes in the answer's "store_change" know what has become of
 * their stores, and fills that in. */
void reload_await_stores(struct admin_client *c, json_t *answer);
void reload_show(struct out *o, const json_t *answer);

#endif /* KV_CTL_RELOAD_H */
