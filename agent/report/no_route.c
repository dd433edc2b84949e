/* no_route.c: the error for an unknown route; see no_route.h. */
#include "agent/report/no_route.h"

#include "store/base/text/shown.h"

void no_route_add(struct no_route *known, const char *name)
{
	size_t least = known->similar == NULL
			   ? SIZE_MAX
			   : shown_typos(known->wanted, known->similar);

	if (shown_typos(known->wanted, name) < least) {
		known->similar = name;
	}
	if (known->n < NO_ROUTE_LISTED) {
		known->listed[known->n] = name;
	}
	known->n++;
}

int no_route_fail(const struct no_route *known, struct kv_err *err)
{
	const char *before =
	    plural(known->n, "; the only route is", "; the routes are");
	char word[SHOWN_MAX];

	(void)kv_fail(err, KV_BAD_ARGUMENT, "no route named %s",
		      shown_word(known->wanted, word));
	if (known->n > NO_ROUTE_LISTED && known->similar != NULL) {
		kv_append(err, "; did you mean %s?", known->similar);
		return KV_BAD_ARGUMENT;
	}
	for (size_t i = 0; i < known->n && i < NO_ROUTE_LISTED; i++) {
		kv_append(err, "%s %s", i == 0 ? before : ",",
			  known->listed[i]);
	}
	if (known->n > NO_ROUTE_LISTED) {
		kv_append(err, " and %zu more", known->n - NO_ROUTE_LISTED);
	}
	return KV_BAD_ARGUMENT;
}

int no_route_in_conf(const struct conf *conf, const char *wanted,
		     struct kv_err *err)
{
	struct no_route known = {.wanted = wanted};

	for (size_t i = 0; i < conf->n_routes; i++) {
		no_route_add(&known, conf->routes[i].name);
	}
	return no_route_fail(&known, err);
}

int no_route_in_agent(struct agent *agent, const char *wanted,
		      struct kv_err *err)
{
	struct no_route known = {.wanted = wanted};
	struct agent_route *r = NULL;

	while ((r = agent_next(agent, r)) != NULL) {
		no_route_add(&known, agent_conf(r)->name);
	}
	return no_route_fail(&known, err);
}
