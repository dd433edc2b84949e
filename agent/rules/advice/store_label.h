/* store_label.h: what a message calls one of a route's two stores. */
#ifndef KV_STORE_LABEL_H
#define KV_STORE_LABEL_H

#include "store/base/mem.h"

/* The first server of `uri`, or all of it if that does not tell it from
 * `other`. Both are URIs without options. Returns a new string. */
char *store_label(const char *uri, const char *other) KV_MUSTCHECK;

#endif /* KV_STORE_LABEL_H */
