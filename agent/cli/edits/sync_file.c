/* sync_file.c: searches the default folder for the state file of a sync. */
#include "agent/cli/edits/sync_file.h"

#include <sys/stat.h>

#include "agent/cli/cli_int.h"
#include "agent/cli/edits/route_ends.h"
#include "agent/cli/edits/warnings.h"
#include "agent/cli/state_path.h"
#include "agent/route/identity/fingerprint.h"
#include "state/summary.h"
#include "store/base/log.h"

/* How well a file fits the command; a later value outranks an earlier one. */
enum fit {
	FIT_NONE,
	FIT_STORES,
	FIT_SPELLING /* it was last used with the very same lists of servers */
};

struct search {
	const struct store_registry *registry;
	struct conf_route conf; /* owns only its URIs */
	struct route_ends ends;
	bool has_settings; /* `status` takes no filters and no --escape */
	bool copies;	   /* or predicts a copy; otherwise it only reads */
	/* When the default file was written; 0: it is missing. */
	uint64_t own_ns;

	enum fit fit; /* the best so far */
	size_t n_fitting;
	const char *fitting;
	const char *left_behind; /* the newest such file, or NULL */
	uint64_t left_behind_ns;
};

/* 0: there is no such file. */
static uint64_t written_ns(const char *path)
{
	struct stat sb;

	if (stat(path, &sb) != 0) {
		return 0;
	}
	return KV_MAX((uint64_t)sb.st_mtim.tv_sec * 1000000000 +
			  (uint64_t)sb.st_mtim.tv_nsec,
		      1);
}

static bool is_in_use(const char *path)
{
	bool in_use = false;

	return state_is_in_use(path, &in_use, NULL) != KV_OK || in_use;
}

static bool has_same_side(const struct search *s, const char *stores,
			  const char *side)
{
	return fingerprint_same_side(slice_str(stores),
				     slice_str(s->ends.stores), side);
}

static bool is_same_job(const struct search *s,
			const struct state_summary *sync)
{
	bool never_deletes = s->conf.delete_policy == CONF_DELETE_NEVER;

	/* With a common ledger, one job would delete what the other keeps. */
	if (s->copies &&
	    never_deletes != fingerprint_never_deletes(sync->filters)) {
		return false;
	}
	return fingerprint_same(slice_str(sync->stores),
				slice_str(s->ends.stores)) &&
	       fingerprint_has_filters_of(sync->filters, &s->conf);
}

static enum fit fit_of(const struct search *s, const char *path,
		       const struct state_summary *sync)
{
	/* Such a file stands for the default one. So it outlasts a change of
	 * filters, and a job that overlaps its previous run fails at the lock.
	 */
	if (strcmp(sync->stores, s->ends.stores) == 0) {
		return FIT_SPELLING;
	}
	if (!has_same_side(s, sync->stores, "source") ||
	    !has_same_side(s, sync->stores, "target")) {
		return FIT_NONE;
	}
	if (s->has_settings && !is_same_job(s, sync)) {
		return FIT_NONE;
	}
	return s->copies && is_in_use(path) ? FIT_NONE : FIT_STORES;
}

/* May the file list keys of the target that the default file does not? */
static bool is_left_behind(const struct search *s,
			   const struct state_summary *sync)
{
	struct route_ends earlier;
	bool takes_over;

	if (sync->keys + sync->held == 0) {
		return false;
	}
	if (s->own_ns != 0) {
		/* The job has gone back to a spelling with an older file. */
		return is_same_job(s, sync);
	}
	route_ends_of_ledger(&earlier, s->registry, sync->stores,
			     sync->filters);
	/* A second input adds keys to those of the first. */
	takes_over = route_ends_take_over(&s->ends, &earlier) &&
		     !route_ends_read_other_path(&s->ends, &earlier);
	route_ends_free(&earlier);
	return takes_over;
}

static void note_fit(struct search *s, const char *path, enum fit fit)
{
	if (fit > s->fit) {
		s->fit = fit;
		s->fitting = path;
		s->n_fitting = 1;
	} else if (fit == s->fit && fit != FIT_NONE) {
		s->n_fitting++;
	}
}

/* A file that cannot be read is skipped: it may be about any stores. */
static void search_file(struct search *s, const char *path)
{
	uint64_t ns = written_ns(path);
	struct state_summary *sync = NULL;
	struct arena arena = {0};
	struct kv_err err = {0};
	struct state *st = NULL;

	if (!state_path_is_of_pair(path) || ns <= s->own_ns ||
	    state_open(path, STATE_READ, &st, &err) != KV_OK) {
		return;
	}
	if (state_summary_of(st, "sync", &arena, &sync, &err) == KV_OK &&
	    sync != NULL) {
		note_fit(s, path, fit_of(s, path, sync));
		if (ns > s->left_behind_ns && is_left_behind(s, sync)) {
			s->left_behind = path;
			s->left_behind_ns = ns;
		}
	}
	arena_free(&arena);
	state_close(st);
}

static void warn_of_file(const char *earlier, const char *path)
{
	char *command = warnings_review_command("sync", path);

	LOG_WARN("the state file of an earlier sync is left behind",
		 LOG_S("state", earlier), LOG_S("reason", DELETED_KEYS_STAY),
		 LOG_S("advice",
		       "If that was the same job, name its file with "
		       "--state, or review those keys after the copy"),
		 LOG_S("command", command));
	kv_free(command);
}

/* Replaces *path, the default, if another file is to be used. */
static void search_folder(struct search *s, char **path)
{
	struct state_files files;

	if (state_files_list(&files, NULL) == KV_OK) {
		for (size_t i = 0; i < files.n; i++) {
			search_file(s, files.paths[i]);
		}
	}
	if (s->own_ns == 0 && s->n_fitting == 1) {
		kv_free(*path);
		*path = kv_strdup(s->fitting);
		if (s->copies) {
			LOG_INFO("using the state file of an earlier sync",
				 LOG_S("state", *path));
		}
	} else if (s->copies && s->left_behind != NULL &&
		   s->conf.delete_policy != CONF_DELETE_ALL) {
		warn_of_file(s->left_behind, *path);
	}
	state_files_free(&files);
}

int sync_file_choose(const struct cli *cli, const struct cli_args *args,
		     char **out, struct kv_err *err)
{
	struct search s = {
	    .registry = cli->registry,
	    .conf = args->route,
	    .has_settings = (args->command->bit & (STATUS | UNDELETE)) == 0,
	    .copies = args->command->bit == SYNC || args->repair};
	int status = state_path_of_pair(cli->registry, args->args[0],
					args->args[1], out, err);

	if (status != KV_OK) {
		return status;
	}
	s.own_ns = written_ns(*out);
	/* `status` has no route. */
	s.conf.source = kv_strdup(args->args[0]);
	s.conf.target = kv_strdup(args->args[1]);
	if (route_ends_of_conf(&s.ends, cli->registry, &s.conf)) {
		POST(s.ends.stores != NULL);
		search_folder(&s, out);
		route_ends_free(&s.ends);
	}
	kv_free(s.conf.source);
	kv_free(s.conf.target);
	return KV_OK;
}
