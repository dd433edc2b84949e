/* escape.h: makes bytes safe for a URI or a primary mark. */
#ifndef KV_ESCAPE_H
#define KV_ESCAPE_H

#include "store/base/slice.h"

/* Percent-encodes all but letters, digits and "/._-:". For kv_free. */
char *escape_bytes(struct slice bytes) KV_MUSTCHECK;

#endif /* KV_ESCAPE_H */
