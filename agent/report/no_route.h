/* no_route.h: the error for an unknown route, which names the known ones. */
#ifndef KV_NO_ROUTE_H
#define KV_NO_ROUTE_H

#include "agent/process/agent.h"

#define NO_ROUTE_LISTED 5

/* Set `wanted`, add each known route, and then fail. The names are borrowed. */
struct no_route {
	const char *wanted;
	const char *listed[NO_ROUTE_LISTED];
	const char *similar;
	size_t n;
};

void no_route_add(struct no_route *known, const char *name);

/* These set `err`, and return KV_BAD_ARGUMENT. */
int no_route_fail(const struct no_route *known, struct kv_err *err);
int no_route_in_conf(const struct conf *conf, const char *wanted,
		     struct kv_err *err);
int no_route_in_agent(struct agent *agent, const char *wanted,
		      struct kv_err *err);

#endif /* KV_NO_ROUTE_H */
