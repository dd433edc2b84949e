/* lost_acls.c: the warning of a pass that gives znodes other ACLs than they
 * had.
 */
#include "agent/cli/copy/lost_acls.h"

#include <inttypes.h>

#include "agent/context/text/command_text.h"
#include "agent/cutover/cutover_keys.h"
#include "agent/cutover/prefix_acl.h"
#include "state/saved_files.h"
#include "store/base/text/shown.h"

static bool has_acls(const struct store *source)
{
	return store_kept(source) == STORE_KEPT_ACLS ||
	       prefix_acl_is_left_out(source);
}

static bool is_saved_file(const struct store *source)
{
	const char *path = store_uri(source)->path;

	return path != NULL && saved_file_has_name(path);
}

/* An ordinary mirror's znodes never had other ACLs at this target. */
static bool may_be_way_back(const struct agent_route *r,
			    const struct cli_args *args)
{
	const struct conf_route *conf = agent_conf(r);
	const struct store *source = agent_source(r);
	bool is_file = store_keeps_backups(source) ||
		       strcmp(store_backend(source), "file") == 0;
	bool only_fills_gaps = conf->conflict == CONF_TARGET_WINS &&
			       conf->delete_policy == CONF_DELETE_NEVER;

	return is_file || only_fills_gaps || args->is_stateless;
}

static const char *choose_warning(const struct conf_route *conf,
				  const struct cli_args *args)
{
	if (!args->dry_run) {
		return COMMAND_LOSES_ACLS "; protect it with setAcl, also in "
					  "any mirror";
	}
	return conf->conflict == CONF_SOURCE_WINS
		   ? COMMAND_ACL_WARNING
		   : COMMAND_ACL_WARNING_FOR_MISSING;
}

static void warn_once(struct lost_acls *l)
{
	if (l->warning != NULL) {
		(void)cli_complain(CLI_OK, "%s: warning: %s", l->command,
				   l->warning);
		l->warning = NULL;
	}
}

void lost_acls_begin(struct lost_acls *l, const struct agent_route *r,
		     const struct cli_args *args, const char *command)
{
	const struct conf_route *conf = agent_conf(r);
	const struct store *source = agent_source(r);
	struct route_status st;

	agent_status(r, &st);
	if (!conf->is_once || has_acls(source) ||
	    !command_uri_has_login(conf->target)) {
		return;
	}
	/* A quiet job may copy a file that was made by hand every minute. */
	if (args->quiet) {
		l->applies = st.restored.is_backup || is_saved_file(source);
	} else {
		l->applies = may_be_way_back(r, args);
	}
	l->command = command;
	l->warning = l->applies ? choose_warning(conf, args) : NULL;
	if (!args->quiet) {
		warn_once(l);
	}
}

void lost_acls_note_new(struct lost_acls *l, struct slice key)
{
	if (l->applies) {
		warn_once(l);
		cutover_add_key(&l->created, key, NULL);
	}
}

void lost_acls_report(const struct lost_acls *l, const struct route_status *st)
{
	const struct cutover_keys *created = &l->created;
	char key[SLICE_PRINT_MAX];

	if (!l->applies) {
		return;
	}
	for (size_t i = 0; i < created->listed; i++) {
		(void)cli_complain(
		    CLI_OK, "%s: check the ACL of %s", l->command,
		    slice_print(created->key[i], key, sizeof key));
	}
	if (created->n > created->listed) {
		(void)cli_complain(
		    CLI_OK,
		    "%s: check those of %" PRIu64
		    " more new %s too; `kvmirror store list` with the "
		    "first URI shows all keys",
		    l->command, created->n - created->listed,
		    plural(created->n - created->listed, "znode", "znodes"));
	}
	if (st->restored.created > 0) {
		(void)cli_complain(
		    CLI_OK, "%s: check the ACL of %" PRIu64 " new empty %s",
		    l->command, st->restored.created,
		    plural(st->restored.created, "directory", "directories"));
	}
}

void lost_acls_free(struct lost_acls *l)
{
	cutover_clear_keys(&l->created);
}
