/* earlier_sync.c: finds the state files of `sync` for the routes of `run`.
 *
 * It compares what the files say about their stores, not their names, because
 * a configuration often lists more servers than the command line did. */
#include "agent/cli/copy/earlier_sync.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/cli/state_path.h"
#include "agent/process/agent.h"
#include "agent/route/identity/fingerprint.h"
#include "conf/suggest.h"
#include "state/record/records.h"
#include "store/base/files/path.h"
#include "store/base/log.h"
#include "store/base/text/shell_word.h"

#define CONSEQUENCE \
	"keys that the source has deleted since that sync stay at the target"

struct candidate {
	const char *name;
	struct store *source, *target; /* named, not opened */
	char *stores, *filters; /* its fingerprint; NULL: skip the route */
};

struct search {
	const struct earlier_sync *e;
	struct state *own;	  /* of `run`, or NULL */
	struct candidate *routes; /* one for each of the configuration */
	size_t matches;
	/* The file of `sync` that is open, and its route. */
	struct state *file;
	struct state_summary *sync;
	/* What to do with a route that has the same stores. */
	int (*found)(struct search *s, const struct candidate *c);
	struct kv_err *err;
};

/* ---- the routes ---- */

static bool is_new(const struct search *s, const char *name)
{
	struct kv_err err = {0};
	int64_t route = 0;

	if (s->e->agent != NULL) {
		return agent_find(s->e->agent, name) == NULL;
	}
	if (s->own == NULL) {
		return true;
	}
	return state_route_find(s->own, name, &route, &err) == KV_OK &&
	       route == 0;
}

/* Returns the number of routes to look for. */
static size_t name_routes(struct search *s, bool only_new)
{
	const struct conf *conf = s->e->conf;
	size_t n = 0;

	s->routes = kv_calloc(conf->n_routes, sizeof *s->routes);
	for (size_t i = 0; i < conf->n_routes; i++) {
		const struct conf_route *r = &conf->routes[i];
		struct candidate *c = &s->routes[i];
		struct kv_err err = {0};

		c->name = r->name;
		if (store_name(s->e->registry, r->source, &c->source, &err) !=
			KV_OK ||
		    store_name(s->e->registry, r->target, &c->target, &err) !=
			KV_OK) {
			continue; /* the agent reports it */
		}
		if (!only_new || is_new(s, r->name)) {
			route_fingerprint(r, c->source, c->target, &c->stores,
					  &c->filters);
			n++;
		}
	}
	return n;
}

static void end_search(struct search *s)
{
	for (size_t i = 0; s->routes != NULL && i < s->e->conf->n_routes; i++) {
		store_forget(s->routes[i].source);
		store_forget(s->routes[i].target);
		kv_free(s->routes[i].stores);
		kv_free(s->routes[i].filters);
	}
	kv_free(s->routes);
	state_close(s->own);
}

/* In a pair, or with a shared target, another route may own the keys by now. */
static bool shares_keys(const struct search *s, const struct candidate *c)
{
	for (size_t i = 0; i < s->e->conf->n_routes; i++) {
		const struct candidate *other = &s->routes[i];

		if (other == c || other->target == NULL) {
			continue;
		}
		if (store_overlap(other->target, c->target)) {
			return true;
		}
		if (store_overlap(other->source, c->target) &&
		    store_overlap(other->target, c->source)) {
			return true;
		}
	}
	return false;
}

/* ---- the files ---- */

static bool is_same_file(const char *a, const char *b)
{
	struct stat one, other;

	if (stat(a, &one) != 0 || stat(b, &other) != 0) {
		return false;
	}
	return one.st_dev == other.st_dev && one.st_ino == other.st_ino;
}

static bool is_sync_file(const struct search *s, const char *path)
{
	if (!state_path_is_of_pair(path)) {
		return false;
	}
	return access(path, R_OK) == 0 && !is_same_file(path, s->e->state_path);
}

static int match_routes(struct search *s)
{
	int status = KV_OK;

	for (size_t i = 0; status == KV_OK && i < s->e->conf->n_routes; i++) {
		const struct candidate *c = &s->routes[i];

		if (c->stores != NULL &&
		    fingerprint_same(slice_str(s->sync->stores),
				     slice_str(c->stores))) {
			s->matches++;
			status = s->found(s, c);
		}
	}
	return status;
}

/* A file that cannot be read is skipped: it may be about any stores. */
static int search_file(struct search *s, const char *path)
{
	struct arena arena = {0};
	struct kv_err err = {0};
	int status = KV_OK;

	if (state_open(path, STATE_READ, &s->file, &err) != KV_OK) {
		return KV_OK;
	}
	if (state_summary_of(s->file, "sync", &arena, &s->sync, &err) ==
		KV_OK &&
	    s->sync != NULL && s->sync->keys + s->sync->held > 0) {
		status = match_routes(s);
	}
	arena_free(&arena);
	state_close(s->file);
	return status;
}

static void list_sync_files(const struct search *s, struct state_files *files)
{
	size_t n = 0;

	if (state_files_list(files, NULL) != KV_OK) {
		return; /* there is no default folder */
	}
	for (size_t i = 0; i < files->n; i++) {
		if (is_sync_file(s, files->paths[i])) {
			files->paths[n++] = files->paths[i];
		} else {
			kv_free(files->paths[i]);
		}
	}
	files->n = n;
}

static int search_files(struct search *s, const struct state_files *files)
{
	int status = KV_OK;

	for (size_t i = 0; status == KV_OK && i < files->n; i++) {
		status = search_file(s, files->paths[i]);
	}
	return status;
}

static bool sync_is_running(const struct search *s)
{
	bool in_use = false;

	return state_is_in_use(state_path_of(s->file), &in_use, NULL) ==
		   KV_OK &&
	       in_use;
}

/* ---- the warning ---- */

static void say(const struct search *s, const struct candidate *c,
		const char *advice, const char *command)
{
	const char *path = state_path_of(s->file);

	if (s->e->is_for_terminal) {
		(void)fprintf(stderr,
			      "%s: warning: an earlier sync has copied between "
			      "these stores;\n"
			      "  " CONSEQUENCE ".\n"
			      "  Its state file is %s\n"
			      "  %s:\n    %s\n",
			      c->name, path, advice, command);
		return;
	}
	LOG_WARN("an earlier sync has copied between these stores",
		 LOG_S("route", c->name), LOG_S("state", path),
		 LOG_S("reason", CONSEQUENCE), LOG_S("advice", advice),
		 LOG_S("command", command));
}

static void advise_review(const struct search *s, const struct candidate *c,
			  const char *why)
{
	char *advice = kv_asprintf(
	    "The route cannot continue from it, because %s. Review those keys",
	    why);
	char *command =
	    kv_asprintf("kvmirror status %s%s --list foreign",
			LONG_ROUTE_WORD(c->name), suggest_options());

	say(s, c, advice, command);
	kv_free(advice);
	kv_free(command);
}

/* Appends an option, and frees `command`. suggest.h does not serve here: during
 * a reload it has the options of `ctl`, such as --admin. */
static char *with_path(char *command, const char *option, const char *path)
{
	char *absolute = path_absolute(path);
	char word[SUGGEST_MAX];
	char *longer = kv_asprintf("%s %s %s", command, option,
				   shell_word(absolute, word, sizeof word));

	kv_free(absolute);
	kv_free(command);
	return longer;
}

static const char *steps_to_continue(const struct search *s)
{
	if (s->e->is_pass) {
		return "stop using that sync, and run this once, until the "
		       "route follows";
	}
	return sync_is_running(s) ? "stop that sync and this agent, then run"
				  : "stop this agent, then run";
}

static int warn_of_route(struct search *s, const struct candidate *c)
{
	char *advice, *command;

	if (shares_keys(s, c)) {
		advise_review(s, c, "another route writes the same keys");
		return KV_OK;
	}
	command = with_path(kv_strdup("kvmirror run --continue-sync"), "-c",
			    s->e->args->conf);
	if (s->e->args->state != NULL) {
		command = with_path(command, "--state", s->e->args->state);
	}
	advice = kv_asprintf(
	    "To continue from it (saves and deletes those keys), %s",
	    steps_to_continue(s));
	say(s, c, advice, command);
	kv_free(advice);
	kv_free(command);
	return KV_OK;
}

void earlier_sync_warn(const struct earlier_sync *e)
{
	struct kv_err err = {0};
	struct search s = {.e = e, .found = warn_of_route, .err = &err};
	struct state_files files;

	list_sync_files(&s, &files);
	if (files.n > 0 && e->agent == NULL &&
	    state_open(e->state_path, STATE_READ, &s.own, &err) != KV_OK) {
		s.own = NULL; /* all routes are new */
	}
	if (files.n > 0 && name_routes(&s, true) > 0) {
		(void)search_files(&s, &files);
	}
	state_files_free(&files);
	end_search(&s);
}

/* ---- --continue-sync ---- */

static int check_switched(struct search *s, const char *name,
			  bool *has_switched)
{
	struct arena arena = {0};
	struct state_cut *cuts = NULL;
	size_t n = 0;
	int status = state_cuts_load(s->own, &arena, &cuts, &n, s->err);

	for (size_t i = 0; status == KV_OK && i < n; i++) {
		*has_switched |=
		    strcmp(cuts[i].name, name) == 0 && cuts[i].cut_ms != 0;
	}
	arena_free(&arena);
	return status;
}

static int continue_route(struct search *s, const struct candidate *c)
{
	struct state_inherit in = {.file = s->file,
				   .from = s->sync,
				   .route = {.name = c->name,
					     .stores = c->stores,
					     .filters = c->filters},
				   .compare_stores =
				       fingerprint_compare_ledgers};
	bool has_switched = false, is_trusted = false;

	if (shares_keys(s, c)) {
		return warn_of_route(s, c);
	}
	if (sync_is_running(s)) {
		return kv_fail(s->err, KV_CANNOT_LOCK,
			       "the sync with the state file %s is still "
			       "running; stop it first",
			       state_path_of(s->file));
	}
	if (check_switched(s, c->name, &has_switched) != KV_OK) {
		return s->err->status;
	}
	if (has_switched) {
		advise_review(s, c, "it has switched");
		return KV_OK;
	}
	if (state_inherit(s->own, &in, &is_trusted, s->err) != KV_OK) {
		return s->err->status;
	}
	if (!is_trusted) {
		advise_review(s, c, "the source went back or was replaced");
	} else if (s->e->is_for_terminal) {
		(void)fprintf(stderr, "%s: continuing from the earlier sync.\n",
			      c->name);
	} else {
		LOG_INFO("continuing from an earlier sync",
			 LOG_S("route", c->name),
			 LOG_S("state", state_path_of(s->file)));
	}
	return KV_OK;
}

int earlier_sync_continue(const struct earlier_sync *e, struct kv_err *err)
{
	struct search s = {.e = e, .found = continue_route, .err = err};
	struct state_files files;
	int status = state_open(e->state_path, 0, &s.own, err);

	if (status != KV_OK) {
		return status;
	}
	list_sync_files(&s, &files);
	(void)name_routes(&s, false);
	status = search_files(&s, &files);
	if (s.matches == 0) {
		LOG_WARN(
		    "--continue-sync is ignored: the default folder has no "
		    "state file of a sync between the stores of a route");
	}
	state_files_free(&files);
	end_search(&s);
	return status == KV_OK ? KV_OK : kv_wrap(err, "--continue-sync");
}
