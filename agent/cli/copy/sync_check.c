/* sync_check.c: what `sync -c` refuses before it opens anything. */
#include "agent/cli/copy/sync_check.h"

#include "agent/cli/copy/sharers.h"
#include "agent/process/check.h"
#include "agent/report/no_route.h"

int sync_check_options(const struct cli_args *args, struct kv_err *err)
{
	if (args->follow || args->admin_socket != NULL) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "sync: %s cannot be combined with -c; to keep "
			       "the routes running, use kvmirror run",
			       args->follow ? "--follow" : "--admin-socket");
	}
	if (args->is_stateless) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "sync: --stateless cannot be combined with -c; "
			       "to use another state file, give --state");
	}
	return KV_OK;
}

/* `partner`: the other route of its pair. It and `sharer` may be NULL. */
static int check_route(const struct conf_route *route,
		       const struct conf_route *partner,
		       const struct conf_route *sharer, struct kv_err *err)
{
	if (route->ha_ttl_ms != 0) {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "the file has `ha`, which is for agents that keep running; "
		    "use kvmirror run");
	}
	if (partner != NULL) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "it is a pair with route '%s', and a single "
			       "pass would undo the changes at its target; "
			       "use kvmirror run",
			       partner->name);
	}
	if (sharer != NULL) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "it shares its target with route '%s', whose "
			       "values a single pass could replace; "
			       "use kvmirror run, or separate prefixes",
			       sharer->name);
	}
	return KV_OK;
}

/* `chosen` NULL: all routes. */
static int refuse_chosen(const struct cli *cli, const struct conf *conf,
			 const char *path, const struct conf_route *chosen)
{
	const struct conf_route **partners, **sharers;
	struct kv_err err = {0};
	int code = CLI_OK;

	if (check_find_partners(cli->registry, conf, path, &partners, &err) !=
	    KV_OK) {
		return cli_error(&err);
	}
	sharers = sharers_find(cli->registry, conf);
	for (size_t i = 0; i < conf->n_routes; i++) {
		const struct conf_route *r = &conf->routes[i];

		if ((chosen == NULL || chosen == r) &&
		    check_route(r, partners[i], sharers[i], &err) != KV_OK) {
			(void)kv_wrap(&err, "sync: %s:%u: route '%s'", path,
				      r->line, r->name);
			code = cli_error(&err);
		}
	}
	kv_free(partners);
	kv_free(sharers);
	return code;
}

int sync_check_routes(const struct cli *cli, const struct conf *conf,
		      const char *path, const char *only)
{
	const struct conf_route *chosen;
	struct kv_err err = {0};

	if (only == NULL) {
		return refuse_chosen(cli, conf, path, NULL);
	}
	chosen = conf_find_route(conf, only);
	if (chosen == NULL) {
		chosen = conf_find_reversed(conf, only);
	}
	if (chosen == NULL) {
		(void)no_route_in_conf(conf, only, &err);
		return cli_error(&err);
	}
	return refuse_chosen(cli, conf, path, chosen);
}
