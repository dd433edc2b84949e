/* cmd_ctl.c: `kvmirror ctl`: tells a running agent what to do.
 *
 *   WORD [ROUTE] --> a row of `orders` --> POST /api/v1/... --> the route's
 *   phase, or the agent's error
 *
 * `backup` asks no agent: it reads the state file itself.
 */
#include <errno.h>
#include <inttypes.h>
#include <unistd.h>

#include "agent/cli/admin_client.h"
#include "agent/cli/cli_int.h"
#include "agent/cli/ctl/ctl_reload.h"
#include "agent/cli/ctl/ctl_show.h"
#include "agent/cli/ctl/ctl_verify.h"
#include "agent/cli/out.h"
#include "agent/cli/status/status_members.h"
#include "conf/suggest.h"
#include "state/state.h"
#include "store/base/text/shown.h"

/* What stands behind the word. */
enum takes { TAKES_ROUTE, TAKES_LEVEL, TAKES_FILE, TAKES_NOTHING };

static const struct order {
	const char *word;
	enum takes takes;
	bool takes_time;   /* --for */
	bool takes_hold;   /* --hold, which it needs */
	bool takes_limits; /* --max-writes, --max-bytes, one of which it needs
			    */
} orders[] = {
    {"pause", TAKES_ROUTE, true, false, false},
    {"resume", TAKES_ROUTE, false, false, false},
    {"reconcile", TAKES_ROUTE, false, false, false},
    {"verify", TAKES_ROUTE, false, false, false},
    {"release", TAKES_ROUTE, false, true, false},
    {"limit", TAKES_ROUTE, false, false, true},
    {"cancel", TAKES_ROUTE, false, false, false},
    {"reload", TAKES_NOTHING, false, false, false},
    {"log-level", TAKES_LEVEL, false, false, false},
    {"backup", TAKES_FILE, false, false, false},
};

static const struct order *find_order(const char *word)
{
	for (size_t i = 0; i < KV_COUNT(orders); i++) {
		if (strcmp(orders[i].word, word) == 0) {
			return &orders[i];
		}
	}
	return NULL;
}

bool ctl_has_action(const char *word)
{
	return find_order(word) != NULL;
}

static int check_args(const struct cli_args *a, const struct order *order,
		      struct kv_err *err)
{
	char word[SHOWN_MAX];

	if (order == NULL) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "ctl: %s, expected pause, resume, reconcile, "
			       "verify, release, limit, cancel, reload, "
			       "log-level or backup",
			       shown_word(a->args[0], word));
	}
	if (order->takes == TAKES_NOTHING && a->n_args > 1) {
		return kv_fail(err, KV_BAD_ARGUMENT, "ctl %s takes no ROUTE",
			       order->word);
	}
	if (order->takes == TAKES_LEVEL && a->n_args < 2) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "ctl log-level: LEVEL is missing, expected "
			       "debug, info, warn or error");
	}
	if (order->takes == TAKES_FILE && (a->n_args < 2 || a->admin != NULL)) {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    a->n_args < 2
			? "ctl backup: FILE is missing; `-` is standard output"
			: "ctl backup takes no --admin: run it on the agent's "
			  "machine, with -c FILE or --state FILE");
	}
	if (a->for_ms != 0 && !order->takes_time) {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "ctl %s takes no --for: it applies only to pause",
		    order->word);
	}
	if (a->wait && strcmp(order->word, "verify") != 0) {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "ctl %s takes no --wait: it applies only to verify",
		    order->word);
	}
	if (a->hold != NULL && !order->takes_hold) {
		return kv_fail(err, KV_BAD_ARGUMENT, "ctl %s takes no --hold",
			       order->word);
	}
	if ((a->max_writes != NULL || a->max_bytes != NULL) !=
	    order->takes_limits) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       order->takes_limits
				   ? "ctl limit: give --max-writes N, "
				     "--max-bytes N or both"
				   : "ctl %s takes no limits",
			       order->word);
	}
	if (a->hold == NULL && order->takes_hold) {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "ctl release: --hold ID is missing; `kvmirror status%s` "
		    "shows what is held and the full command",
		    suggest_options());
	}
	return KV_OK;
}

/* After a switch, a command is for the reverse route. */
static const char *first_running_route(const json_t *routes)
{
	const json_t *route;
	size_t i;

	json_array_foreach(routes, i, route)
	{
		if (!is_phase(route, "CUT") &&
		    !is_phase(route, "UNCONFIGURED")) {
			return word(route, "name");
		}
	}
	return NULL;
}

static int fail_without_route(const char *command, const json_t *routes,
			      struct kv_err *err)
{
	const char *example = first_running_route(routes);

	return kv_fail(err, KV_BAD_ARGUMENT,
		       "ctl %s: the agent has %zu routes; name one%s%s "
		       "(`kvmirror status%s` lists them)",
		       command, json_array_size(routes),
		       example == NULL ? "" : ", such as ",
		       example == NULL ? "" : example, suggest_options());
}

/* The agent's only route, for a command that names none. */
static int only_route(struct admin_client *c, const char *command, char **name,
		      struct kv_err *err)
{
	json_t *status = NULL, *routes;
	int rv = admin_client_get(c, "/api/v1/status", &status, err);

	if (rv != KV_OK) {
		return rv;
	}
	routes = json_object_get(status, "routes");
	if (json_array_size(routes) == 1) {
		*name = kv_strdup(json_string_value(
		    json_object_get(json_array_get(routes, 0), "name")));
	} else {
		rv = fail_without_route(command, routes, err);
	}
	json_decref(status);
	return rv;
}

static json_t *body_of(const struct cli_args *a, const struct order *order)
{
	char text[32];

	if (order->takes == TAKES_LEVEL) {
		return json_pack("{ss}", "level", a->args[1]);
	}
	if (a->hold != NULL) {
		return json_pack("{ss}", "hold", a->hold);
	}
	if (order->takes_limits) {
		return json_pack("{ss*, ss*}", "max_writes", a->max_writes,
				 "max_bytes", a->max_bytes);
	}
	if (a->for_ms != 0) {
		(void)snprintf(text, sizeof(text), "%" PRIu64 "ms", a->for_ms);
		return json_pack("{ss}", "for", text);
	}
	return json_object();
}

/* The route's status, or NULL. The command itself reports any error. */
static json_t *read_route(struct admin_client *c, const char *name)
{
	char *path = admin_route_path(name, NULL);
	struct kv_err err = {0};
	json_t *route = NULL;
	int status = admin_client_get(c, path, &route, &err);

	kv_free(path);
	return status == KV_OK ? route : NULL;
}

static void show_answer(struct out *o, const struct cli_args *a,
			const json_t *before, json_t *answer)
{
	json_t *route = json_object_get(answer, "route");

	if (a->json) {
		out_json(o, json_incref(route != NULL ? route : answer));
	} else if (json_is_object(route)) {
		ctl_show(o, a->args[0], before, route);
	} else if (json_is_string(json_object_get(answer, "file"))) {
		reload_show(o, answer);
	}
}

/* `name` is NULL unless the order is for a route. Returns the exit code. */
static int give_order(struct admin_client *c, const struct cli_args *a,
		      const struct order *order, const char *name,
		      struct out *o)
{
	char *path = name != NULL ? admin_route_path(name, order->word)
				  : kv_asprintf("/api/v1/%s", order->word);
	json_t *before = NULL, *answer = NULL;
	struct kv_err err = {0};
	int code = CLI_OK;

	if (o->terminal && strcmp(order->word, "resume") == 0) {
		before = read_route(c, name);
	}
	if (admin_client_post(c, path, body_of(a, order), &answer, &err) ==
	    KV_OK) {
		reload_await_stores(c, answer);
		show_answer(o, a, before, answer);
	} else {
		code = cli_error(&err);
	}
	json_decref(before);
	json_decref(answer);
	kv_free(path);
	return code;
}

static int ask_agent(const struct cli *cli, const struct cli_args *a,
		     const struct order *order, struct out *o)
{
	struct admin_client c = {0};
	struct kv_err err = {0};
	char *name = NULL;
	int code, status = admin_client_find(&c, cli, a, &err);

	if (status == KV_OK && order->takes == TAKES_ROUTE) {
		if (a->n_args > 1) {
			name = kv_strdup(a->args[1]);
		} else {
			status = only_route(&c, order->word, &name, &err);
		}
	}
	if (status != KV_OK) {
		code = cli_error(&err);
	} else if (a->wait) {
		code = ctl_verify_and_wait(cli, a, name, o);
	} else {
		code = give_order(&c, a, order, name, o);
	}
	kv_free(name);
	admin_client_close(&c);
	return code;
}

static int backup(const struct cli *cli, const struct cli_args *a,
		  struct out *o, struct kv_err *err)
{
	const char *to = strcmp(a->args[1], "-") == 0 ? NULL : a->args[1];
	char *path = NULL, part[65536];
	int fd = -1, status;
	ssize_t n = 1;

	if (to == NULL && o->terminal) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "ctl backup: standard output is a terminal; "
			       "redirect it to a file, and run kubectl exec "
			       "without -t");
	}
	status = admin_find_state(cli, a, &path, err);
	if (status == KV_OK) {
		status = state_backup(path, to, &fd, err);
	}
	while (status == KV_OK && to == NULL && n > 0 && out_ok(o)) {
		n = read(fd, part, sizeof part);
		if (n < 0) {
			status = kv_fail(err, KV_BROKEN,
					 "cannot read the copy of %s: %s", path,
					 strerror(errno));
		} else {
			out_bytes(o, slice_of(part, (size_t)n));
		}
	}
	if (status == KV_OK && to != NULL && a->json) {
		json_t *object = json_object();

		json_add_text(object, "state", path);
		json_add_text(object, "backup", to);
		out_json(o, object);
	} else if (status == KV_OK && to != NULL) {
		out_text(o, "copied %s to %s\n", path, to);
	}
	if (fd >= 0) {
		(void)close(fd);
	}
	kv_free(path);
	return status;
}

int cmd_ctl(const struct cli *cli, struct cli_args *args)
{
	const struct order *order = find_order(args->args[0]);
	struct kv_err err = {0};
	struct out o;
	int code = CLI_OK;

	out_init(&o);
	if (check_args(args, order, &err) != KV_OK) {
		return cli_error(&err);
	}
	if (order->takes == TAKES_FILE) {
		code = backup(cli, args, &o, &err) == KV_OK ? CLI_OK
							    : cli_error(&err);
	} else {
		code = ask_agent(cli, args, order, &o);
	}
	return out_finish(&o, code);
}
