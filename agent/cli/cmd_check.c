/* cmd_check.c: `kvmirror check`: checks a configuration file. It opens no store
 * and connects to no server. */
#include <sys/stat.h>

#include "agent/cli/cli.h"
#include "agent/cli/edits/route_ends.h"
#include "agent/cli/out.h"
#include "agent/process/check.h"
#include "agent/process/cuts/clashes.h"
#include "agent/route/identity/fingerprint.h"
#include "agent/rules/advice/ways_out.h"
#include "conf/suggest.h"
#include "state/orders.h"
#include "state/summary.h"
#include "store/base/files/path.h"
#include "store/base/text/shell_word.h"
#include "store/internal/folder.h"
#include "store/uri.h"

/* The switches in the state file, as far as it is there and can be read. */
struct switches {
	struct arena arena;
	struct state_cut *rows;
	size_t n;
};

static void load_switches(const struct cli *cli, const struct cli_args *args,
			  const struct conf *conf, struct switches *s)
{
	struct kv_err ignored = {0};
	struct state *st = NULL;
	char *path = NULL;

	if (cli_state_path(cli, args, conf, &path, &ignored) == KV_OK &&
	    state_open(path, STATE_READ, &st, &ignored) == KV_OK &&
	    state_cuts_load(st, &s->arena, &s->rows, &s->n, &ignored) !=
		KV_OK) {
		s->n = 0;
	}
	state_close(st);
	kv_free(path);
}

static int check_switches(const struct cli *cli, const struct conf *conf,
			  const struct switches *s, struct conf_mistakes *all,
			  struct kv_err *err)
{
	struct clash *list = clashes_find(cli->registry, conf, s->rows, s->n);
	int status = KV_OK;

	for (const struct clash *c = list; c != NULL && status == KV_OK;
	     c = c->next) {
		if (c->next != NULL &&
		    strcmp(c->next->err.text, c->err.text) == 0) {
			continue; /* one mistake stops several routes */
		}
		status =
		    conf_mistake(all, clash_refuse(c, all->path, err), err);
	}
	clashes_free(list);
	return status;
}

static bool has_other_trees(const struct cli *cli, const struct conf *conf,
			    const struct state_cut *cut)
{
	struct route_ends now;
	bool has;

	if (cut->stores[0] == '\0' ||
	    !route_ends_of_conf(&now, cli->registry,
				conf_find_route(conf, cut->name))) {
		return false;
	}
	has = fingerprint_ledger_fit(cut->stores, now.stores) ==
	      LEDGER_DOES_NOT_FIT;
	route_ends_free(&now);
	return has;
}

/* Names the routes that were cut over. */
static void show_cuts(const struct cli *cli, const struct conf *conf,
		      const struct state_cut *cuts, size_t n, struct out *o)
{
	for (size_t i = 0; i < n; i++) {
		if (cuts[i].cut_ms == 0 ||
		    conf_find_route(conf, cuts[i].name) == NULL) {
			continue;
		}
		if (cuts[i].waiting) {
			char *ways = ways_out_line(
			    cuts[i].name,
			    wait_after_failover(cuts[i].back, false), SIZE_MAX);

			out_text(
			    o,
			    "route %s has failed over; nothing is copied; %s\n",
			    cuts[i].name, ways);
			kv_free(ways);
			continue;
		}
		if (state_cut_runs_back(&cuts[i]) &&
		    has_other_trees(cli, conf, &cuts[i])) {
			out_text(
			    o,
			    "route %s was cut over with another source, "
			    "target or escape, so this file stops %s-back\n",
			    cuts[i].name, cuts[i].name);
			continue;
		}
		out_text(o, "route %s was cut over and no longer writes; ",
			 cuts[i].name);
		if (cuts[i].finished_ms == 0) {
			out_text(o, "%s-back runs instead\n", cuts[i].name);
		} else {
			out_text(o, "remove it from the configuration\n");
		}
	}
}

/* Prints all mistakes, in the order of their lines. */
static int complain(const struct conf_mistakes *all)
{
	int code = CLI_OK;

	for (size_t i = 0; i < all->n; i++) {
		int one = cli_error(&all->errs[i]);

		code = KV_MAX(code, one);
	}
	return code;
}

/* A path that does not exist is fine: the file may be for another machine. */
static bool can_be_file(const char *path)
{
	struct stat sb;

	return path[0] != '\0' && path[strlen(path) - 1] != '/' &&
	       (stat(path, &sb) != 0 || S_ISREG(sb.st_mode));
}

/* Checks the path of a store that is a file or a folder. `state` is absolute,
 * or NULL. */
static int check_store_file(const struct store_registry *registry,
			    const char *text, const char *state,
			    struct kv_err *err)
{
	struct uri *u;
	int status = uri_parse(text, &u, err);
	char *path =
	    u == NULL || u->path == NULL ? NULL : path_absolute(u->path);
	struct stat sb;

	if (path != NULL && store_uri_is_folder(registry, text)) {
		if (stat(u->path, &sb) == 0 && !S_ISDIR(sb.st_mode)) {
			status = kv_fail(err, KV_BAD_ARGUMENT,
					 "%s: not a folder", u->path);
		}
	} else if (path != NULL && !can_be_file(u->path)) {
		status = kv_fail(err, KV_BAD_ARGUMENT, "%s: not a regular file",
				 u->path);
	} else if (path != NULL && state != NULL && strcmp(path, state) == 0) {
		status = kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "%s is also the state file; use another file for 'state'",
		    u->path);
	}
	kv_free(path);
	uri_free(u);
	return status;
}

/* `run` finds these mistakes when it opens the state file and the stores. */
static int check_paths(const struct store_registry *registry,
		       const struct conf *conf, struct conf_mistakes *all,
		       struct kv_err *err)
{
	char *state = conf->state == NULL ? NULL : path_absolute(conf->state);
	int status = KV_OK;

	if (state != NULL && (!can_be_file(conf->state) ||
			      strcmp(conf->state, ":memory:") == 0)) {
		status =
		    kv_fail(err, KV_BAD_ARGUMENT,
			    "%s:%u: 'state' must be the path of a regular file",
			    all->path, conf->state_line);
		status = conf_mistake(all, status, err);
	}
	for (size_t i = 0; i < 2 * conf->n_routes && status == KV_OK; i++) {
		const struct conf_route *r = &conf->routes[i / 2];

		if (check_store_file(registry,
				     i % 2 == 0 ? r->source : r->target, state,
				     err) != KV_OK) {
			status = kv_wrap(err, "%s:%u: route '%s'", all->path,
					 r->line, r->name);
			status = conf_mistake(all, status, err);
		}
	}
	kv_free(state);
	return status;
}

/* Checks the whole file. *shared is for a file without a mistake. */
static int check_file(const struct cli *cli, const struct cli_args *args,
		      struct conf_mistakes *all, struct conf **conf,
		      char **shared, struct kv_err *err)
{
	struct conf_listen admin, health;
	int status = cli_check_conf(cli, args->conf, all, conf, err);

	if (status == KV_OK && !(*conf)->listen_has_mistake) {
		status = cli_listen_of(args, *conf, &admin, &health, err);
		conf_listen_clear(&admin);
		conf_listen_clear(&health);
		status = conf_mistake(all, status, err);
	}
	if (status == KV_OK) {
		status = check_paths(cli->registry, *conf, all, err);
	}
	if (status == KV_OK && (*conf)->n_routes > 0) {
		status = check_routes(cli->registry, *conf, all, shared, err);
	}
	return conf_mistake(all, status, err);
}

int cmd_check(const struct cli *cli, struct cli_args *args)
{
	struct conf_mistakes warnings = {.path = args->conf};
	struct conf_mistakes all = {.path = args->conf, .warnings = &warnings};
	struct conf *conf = NULL;
	struct kv_err err = {0};
	struct switches switches = {0};
	struct out o;
	char *shared = NULL;
	int code, status;

	if (args->conf == NULL) {
		return cli_complain(CLI_USAGE,
				    "check: no configuration file given; "
				    "usage: kvmirror check FILE");
	}
	status = check_file(cli, args, &all, &conf, &shared, &err);
	if (status == KV_OK && all.n == 0) {
		load_switches(cli, args, conf, &switches);
		status = check_switches(cli, conf, &switches, &all, &err);
	}
	(void)complain(&warnings);
	if (status != KV_OK) {
		code = cli_error(&err);
	} else if (all.n > 0) {
		code = complain(&all);
	} else {
		out_init(&o);
		out_text(&o, "%s: ok, %zu route%s\n", args->conf,
			 conf->n_routes, conf->n_routes == 1 ? "" : "s");
		out_text(&o, "%s", shared);
		show_cuts(cli, conf, switches.rows, switches.n, &o);
		code = out_finish(&o, CLI_OK);
	}
	arena_free(&switches.arena);
	kv_free(shared);
	conf_free(conf);
	conf_mistakes_clear(&all);
	conf_mistakes_clear(&warnings);
	return code;
}
