/* no_scheme.h: the error for a text that should be a URI, but has no scheme. */
#ifndef KV_NO_SCHEME_H
#define KV_NO_SCHEME_H

#include "store/base/status.h"

/* Fails with KV_BAD_ARGUMENT and "WHAT: ADVICE". The text may be a misplaced
 * password, so it is repeated only if a file or folder has that name. */
int no_scheme_fail(const char *what, const char *text, struct kv_err *err);

#endif /* KV_NO_SCHEME_H */
