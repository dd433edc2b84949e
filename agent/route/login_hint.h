/* login_hint.h: hints for users who expect kvmirror to read the environment
 * variables of `consul` or `etcdctl`, or to see a secret that has changed. */
#ifndef KV_LOGIN_HINT_H
#define KV_LOGIN_HINT_H

#include "store/base/status.h"

/* Warns once if a Consul URI has no token although the environment has one.
 * Consul does not refuse such a listing, but leaves keys out. `uri` may be
 * NULL. */
void login_hint_warn(const char *uri);
/* If a login or a certificate was refused, adds the options that `uri` lacks
 * although their variables are set, or else those for a login. No value is
 * shown. `uri` may be NULL. */
void login_hint_add(struct kv_err *err, const char *uri);
/* The same with the URI of the side that the error comes from. */
void login_hint_add_side(struct kv_err *err, const char *source,
			 const char *target);
/* That URI, or NULL if the error comes from neither side. */
const char *login_hint_side(const struct kv_err *err, const char *source,
			    const char *target);
/* For a process that keeps running. If a login was refused, and `uri` takes its
 * secret from env: or cred:, adds that a new secret needs a restart. `uri` may
 * be NULL. */
void login_hint_add_restart(struct kv_err *err, const char *uri);

#endif /* KV_LOGIN_HINT_H */
