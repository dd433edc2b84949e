/* login_hint.h: hints for users who expect kvmirror to read
 * the environment variables of `consul` or `etcdctl`. */
#ifndef KV_LOGIN_HINT_H
#define KV_LOGIN_HINT_H

#include "store/base/status.h"

/* Warns once if a Consul URI has no token although the environment has one.
 * Consul does not refuse such a listing, but leaves keys out. `uri` may be
 * NULL. */
void login_hint_warn(const char *uri);
/* If a login or a certificate was refused, adds the options that `uri` lacks
 * although their variables are set. No value is shown. `uri` may be NULL. */
void login_hint_add(struct kv_err *err, const char *uri);
/* The same with the URI of the side that the error comes from. */
void login_hint_add_side(struct kv_err *err, const char *source,
			 const char *target);

#endif /* KV_LOGIN_HINT_H */
