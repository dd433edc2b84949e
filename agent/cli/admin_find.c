/* admin_find.c: finds the agent that a command is for.
 *
 *   --admin URL -----------------------------------------> the client
 *   -c FILE, --state FILE, or the default folder
 *     --> the state file STATE --> is it in use? --> STATE-admin --> the client
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "agent/cli/admin_client.h"
#include "agent/cli/cli_int.h"
#include "agent/cli/state_path.h"
#include "conf/suggest.h"
#include "state/summary.h"
#include "store/base/text/shown.h"

#define HOW_TO_NAME "select an agent with -c FILE, --state FILE or --admin URL"

/* A URI that was given as the state file may have a password in it. */
static const char *shown_state(const char *path)
{
	PRE(path != NULL);
	return strpbrk(path, ":@=&") == NULL ? path : shown_path(path);
}

/* The error when an agent has left no path of a socket. */
static int fail_no_place(const char *state_path, int errnum, struct kv_err *err)
{
	bool in_use = false;
	int status;

	if (errnum == EACCES) {
		return kv_fail(err, KV_DENIED,
			       "%s-admin cannot be read: %s; run this as the "
			       "user that the agent runs as",
			       shown_state(state_path), strerror(errnum));
	}
	status = state_is_in_use(state_path, &in_use, err);
	if (status != KV_OK) {
		return status;
	}
	return kv_fail(err, KV_NOT_REACHABLE,
		       in_use ? "the agent that uses the state file %s has no "
				"admin socket; " HOW_TO_NAME
			      : "no agent is running with the state file %s: "
				"start it, or " HOW_TO_NAME,
		       shown_state(state_path));
}

/* An agent that was killed leaves the file behind. Then nobody answers at that
 * socket. */
int admin_client_open_state(struct admin_client *c, const char *state_path,
			    struct kv_err *err)
{
	char url[4096] = "unix:";
	char *path = kv_asprintf("%s-admin", state_path);
	FILE *f = fopen(path, "re");
	int errnum = errno;

	*c = (struct admin_client){0};
	kv_free(path);
	if (f == NULL) {
		return fail_no_place(state_path, errnum, err);
	}
	if (fgets(url + 5, sizeof(url) - 5, f) == NULL) {
		url[5] = '\0';
	}
	(void)fclose(f);
	url[strcspn(url, "\n")] = '\0';
	return url[5] == '\0' ? fail_no_place(state_path, 0, err)
			      : admin_client_open_url(c, url, NULL, err);
}

/* ---- the default folder ---- */

/* Finds the one state file of the default folder that is in use. */
static int find_running(char **found, struct kv_err *err)
{
	struct state_files files;
	int status = state_files_list(&files, err);

	for (size_t i = 0; i < files.n && status == KV_OK; i++) {
		bool in_use = false;

		status = state_is_in_use(files.paths[i], &in_use, err);
		if (status == KV_OK && in_use && *found != NULL) {
			status = kv_fail(
			    err, KV_BAD_ARGUMENT,
			    "several agents are running, with %s and %s: "
			    "select one with -c FILE or --state FILE",
			    *found, files.paths[i]);
		} else if (status == KV_OK && in_use) {
			*found = kv_strdup(files.paths[i]);
		}
	}
	if (status == KV_OK && *found == NULL) {
		status = kv_fail(err, KV_NOT_REACHABLE,
				 "no agent is running with a state file in %s: "
				 "start it, or " HOW_TO_NAME,
				 files.folder);
	}
	state_files_free(&files);
	return status;
}

/* ---- the command line ---- */

/* The path of the state file that -c names. Of the file only `state` counts
 * here: its other settings may be wrong. */
int admin_state_of_conf(const struct cli *cli, const struct cli_args *args,
			char **path, struct kv_err *err)
{
	struct conf conf = {0};
	int status = conf_find_state(args->conf, &conf.state, err);

	if (status == KV_OK) {
		status = cli_state_path(cli, args, &conf, path, err);
	} else {
		struct kv_err inner = *err;

		status = kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "cannot find the agent: %s; select it with --state FILE",
		    inner.text);
	}
	kv_free(conf.state);
	return status;
}

static bool has_state_files(void)
{
	struct state_files files;
	bool any = state_files_list(&files, NULL) == KV_OK && files.n > 0;

	state_files_free(&files);
	return any;
}

/* Is a command that names no agent meant for the packaged service? An agent in
 * the default folder comes first, and for `status`, so do idle state files
 * there while the service is not running. */
static bool means_service(const struct cli *cli, const struct cli_args *args)
{
	struct cli_args service = *args;
	struct kv_err err = {0};
	char *own = NULL, *path = NULL;
	bool in_use = false, yes;
	int found = find_running(&own, &err);

	service.conf = SERVICE_CONF;
	if (admin_state_of_conf(cli, &service, &path, &err) != KV_OK ||
	    state_is_in_use(path, &in_use, &err) != KV_OK) {
		in_use = false;
	}
	if (own != NULL) {
		/* In the container image, the service uses that folder. */
		yes = found == KV_OK && path != NULL && strcmp(own, path) == 0;
	} else {
		yes = in_use || args->command->bit != STATUS ||
		      !has_state_files();
	}
	kv_free(own);
	kv_free(path);
	return yes;
}

static bool service_conf_may_exist(void)
{
	return access(SERVICE_CONF, F_OK) == 0 || errno == EACCES;
}

int admin_choose(const struct cli *cli, struct cli_args *a, struct kv_err *err)
{
	unsigned bit = a->command->bit;
	bool names_agent =
	    a->admin != NULL || a->conf != NULL || a->state != NULL;
	bool names_stores = (bit == STATUS && a->n_args >= 2) ||
			    (bit == UNDELETE && a->n_args == 3);

	if ((bit & (STATUS | CONTROL | UNDELETE)) != 0 && !names_agent &&
	    !names_stores && service_conf_may_exist() &&
	    means_service(cli, a)) {
		if (access(SERVICE_CONF, R_OK) != 0) {
			return kv_fail(err, KV_DENIED,
				       "cannot read " SERVICE_CONF
				       ", the service's configuration: %s; "
				       "run this as root, or " HOW_TO_NAME,
				       strerror(errno));
		}
		a->conf = SERVICE_CONF;
	}
	suggest_set(&(struct suggest_agent){a->admin, a->token_file, a->conf,
					    a->state});
	return KV_OK;
}

int admin_find_state(const struct cli *cli, const struct cli_args *args,
		     char **path, struct kv_err *err)
{
	*path = args->state == NULL ? NULL : kv_strdup(args->state);
	if (*path != NULL) {
		return KV_OK;
	}
	if (args->conf != NULL) {
		return admin_state_of_conf(cli, args, path, err);
	}
	return find_running(path, err);
}

int admin_client_find(struct admin_client *c, const struct cli *cli,
		      const struct cli_args *args, struct kv_err *err)
{
	char *path = NULL;
	int status = KV_OK;

	*c = (struct admin_client){0};
	if (args->admin != NULL) {
		status = admin_client_open_url(c, args->admin, args->token_file,
					       err);
	} else {
		status = admin_find_state(cli, args, &path, err);
		if (status == KV_OK) {
			status = admin_client_open_state(c, path, err);
		}
	}
	c->timeout_ms = args->timeout_ms;
	kv_free(path);
	return status;
}
