/* undelete_copy.c: copies the file of `undelete` to the primary, with a single
 * pass that has no state file. */
#include "agent/cli/copy/oneshot.h"
#include "agent/cli/summary.h"
#include "agent/cli/undelete/undelete.h"
#include "agent/context/text/escape.h"
#include "agent/context/text/topic.h"
#include "agent/cutover/cutover.h"
#include "agent/process/host.h"

struct copy_back {
	struct undelete *u;
	struct cli_args args; /* of the same `sync` */
	struct oneshot shot;
	struct host host;
	uint64_t planned, refused; /* by a dry run */
};

/* ---- the command line ---- */

/* The filters spare the pass from listing the primary's other trees. */
static int make_args(struct copy_back *c, struct kv_err *err)
{
	const struct undelete *u = c->u;
	bool is_whole = u->tree[0] != '/' || u->mapping != MAPPING_NONE;
	char *path = escape_bytes(slice_str(u->file));
	char *file = kv_asprintf("sqlite:%s", path);
	char *words[] = {"kvmirror",
			 "sync",
			 file,
			 u->primary,
			 "--stateless",
			 "--conflict",
			 u->args->overwrites ? "source-wins" : "target-wins",
			 "--include",
			 u->globs[0],
			 "--include",
			 u->globs[1],
			 NULL};
	size_t n = KV_COUNT(words) - 1 - (is_whole ? 4 : 0);
	int status;

	words[n] = NULL;
	status = cli_parse((int)n, words, &c->args, err);
	c->args.dry_run = u->args->dry_run;
	if (status == KV_OK) {
		status = cli_route_of_args(u->cli, &c->args, err);
	}
	/* What it overwrites is then listed and expires with the route's files.
	 */
	if (status == KV_OK) {
		kv_free(c->args.route.name);
		c->args.route.name = kv_strdup(u->route);
	}
	c->args.n_args = c->args.n_words = 0;
	kv_free(path);
	kv_free(file);
	return status;
}

/* ---- the pass ---- */

static void changed_cb(struct agent_route *r, void *ctx)
{
	struct copy_back *c = ctx;

	if (oneshot_changed(&c->shot, r)) {
		agent_stop(c->host.agent);
	}
}

static void plan_cb(struct agent_route *r KV_UNUSED, const struct route_plan *p,
		    void *ctx)
{
	struct copy_back *c = ctx;

	oneshot_note_key(&c->shot, p);
	c->planned += p->verdict == RECONCILE_PUT;
	c->refused += p->verdict == RECONCILE_QUARANTINE;
	if (p->conflict) {
		json_t *entry = json_object();

		json_add_key(entry, "key", p->key);
		(void)json_array_append_new(c->u->differing, entry);
	}
}

static int run_pass(struct copy_back *c, struct kv_err *err)
{
	struct agent_params p = {.hooks = &cutover_hooks,
				 .registry = c->u->cli->registry,
				 .state_flags = STATE_MEMORY | STATE_SPILLS,
				 .saves_beside = c->u->state_path,
				 .spares_files = true,
				 .dry_run = c->args.dry_run,
				 .timeout_ms = c->shot.timeout_ms,
				 .changed = changed_cb,
				 .plan = plan_cb,
				 .ctx = c};
	struct agent_route *route;

	if (host_open(&c->host, &p, err) != KV_OK ||
	    agent_add(c->host.agent, &c->args.route, &route, err) != KV_OK) {
		return err->status;
	}
	c->shot.agent = c->host.agent;
	oneshot_mute_log(&c->shot);
	topic_set_muted(topic_muted() | TOPIC_CONFLICT);
	agent_start(route);
	host_run(&c->host);
	if (!c->shot.done) {
		return kv_fail(err, KV_CANCELED,
			       "interrupted by a signal; run the same command "
			       "to continue");
	}
	return oneshot_failed(&c->shot, err) ? err->status : KV_OK;
}

/* ---- the result ---- */

static void take_counts(struct copy_back *c)
{
	const struct route_status *st = &c->shot.last;
	struct undelete *u = c->u;
	uint64_t written = c->args.dry_run ? c->planned : st->copied.put;
	uint64_t overwritten =
	    u->args->overwrites ? json_array_size(u->differing) : 0;

	u->has_copied = true;
	u->created = written - KV_MIN(written, overwritten);
	u->equal = st->copied.equal;
	u->not_copied = json_incref(c->shot.not_copied);
}

static int report(struct copy_back *c)
{
	const struct route_status *st = &c->shot.last;
	uint64_t refused = c->args.dry_run ? c->refused : st->quarantine;
	char keys[SUMMARY_MAX];
	int code;

	if (st->held != NULL) {
		return cli_complain(CLI_DIFFERENT, "undelete: held: %s",
				    st->held);
	}
	take_counts(c);
	/* No plan is printed, so the report has to name the keys. */
	c->args.dry_run = false;
	c->shot.last.restored.has_file = false; /* its age means nothing */
	c->shot.last.restored.lacks_flags =
	    false; /* see undelete.lacks_flags */
	oneshot_warn(&c->shot);
	code = oneshot_report(&c->shot);
	if (refused > 0) {
		code = cli_complain(
		    CLI_DIFFERENT, "undelete: %s cannot be brought back",
		    summary_count(keys, sizeof keys, refused, "key", "keys"));
	}
	return code;
}

/* The pass's target is the route's primary. */
static void report_replaced_values(struct copy_back *c)
{
	json_t *replaced = c->u->replaced = oneshot_replaced(&c->shot);
	const json_t *files = json_object_get(replaced, "bring_back");

	if (json_array_size(files) == 0) {
		return;
	}
	json_add_text(replaced, "overwrites",
		      c->u->is_target_primary ? "target" : "source");
	(void)cli_complain(CLI_OK, "undelete: the values that it overwrites "
				   "are saved. To put them back:");
	for (size_t i = 0; i < json_array_size(files); i++) {
		(void)fprintf(
		    stderr, "  %s\n",
		    json_text_of(json_array_get(files, i), "restore"));
	}
}

int undelete_copy(struct undelete *u)
{
	struct copy_back c = {.u = u};
	struct kv_err err = {0};
	int code;

	c.shot = (struct oneshot){.args = &c.args,
				  .command = "undelete",
				  .timeout_ms = u->args->timeout_ms};
	topic_set_log_level(LOG_LEVEL_WARN);
	if (make_args(&c, &err) == KV_OK && run_pass(&c, &err) == KV_OK) {
		code = report(&c);
	} else {
		cli_advise(&err);
		(void)kv_wrap(&err, "undelete");
		code = cli_error(&err);
	}
	if (c.shot.conf.name != NULL) {
		report_replaced_values(&c);
	}
	host_close(&c.host);
	oneshot_free(&c.shot);
	cli_args_clear(&c.args);
	return code;
}
