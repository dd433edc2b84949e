/* login_hint.h: explains a refused login to users who expect kvmirror to read
 * the environment variables of `consul` or `etcdctl`. */
#ifndef KV_LOGIN_HINT_H
#define KV_LOGIN_HINT_H

#include "store/base/status.h"

/* If the store of `uri` denied access, the URI has no credentials and such a
 * variable is set, adds the URI option to use to the error text. The variable's
 * value is never shown. `uri` may be NULL. */
void login_hint_add(struct kv_err *err, const char *uri);
/* The same with the URI of the side that the error comes from. */
void login_hint_add_side(struct kv_err *err, const char *source,
			 const char *target);

#endif /* KV_LOGIN_HINT_H */
