/* scheme.h: the scheme of a URI that is not parsed. */
#ifndef KV_SCHEME_H
#define KV_SCHEME_H

#include <strings.h>

#include "store/base/slice.h"

/* `uri` may be NULL. */
static inline bool scheme_is(const char *uri, const char *scheme)
{
	size_t n = strlen(scheme);

	return uri != NULL && strncasecmp(uri, scheme, n) == 0 && uri[n] == ':';
}

static inline bool scheme_is_zookeeper(const char *uri)
{
	return scheme_is(uri, "zk") || scheme_is(uri, "zks");
}

static inline bool scheme_is_consul(const char *uri)
{
	return scheme_is(uri, "consul") || scheme_is(uri, "consuls");
}

#endif /* KV_SCHEME_H */
