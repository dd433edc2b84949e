/* cmd_refill.c: `kvmirror refill`. The route's agent does the work. This
 * command asks for it, and polls until it has ended. */
#include "agent/cli/admin_client.h"
#include "agent/cli/clock.h"
#include "agent/cli/progress.h"
#include "agent/cli/status/status_members.h"
#include "agent/cli/switch/interrupt.h"
#include "agent/cli/switch/refill_show.h"
#include "conf/suggest.h"
#include "store/base/text/shell_word.h"
#include "store/base/text/shown.h"

#define PAUSE_MIN_MS 10
#define PAUSE_MAX_MS 50
/* Between two reports of progress. */
#define TERMINAL_MS 400
#define PIPE_MS 5000

struct refilling {
	const struct cli_args *args;
	const char *name;
	struct admin_client client;
	char *path;
	json_t *answer; /* the latest, or NULL */
	struct progress line;
	uint64_t shown_ms;
	bool has_canceled;
	struct kv_err err;
};

static bool has_result(const json_t *answer, const char *result)
{
	return strcmp(word(answer, "result"), result) == 0;
}

static bool progress_text(void *ctx, char *buf, size_t cap)
{
	const struct refilling *r = ctx;

	refill_progress_text(r->answer, buf, cap);
	return true;
}

static void show_progress(struct refilling *r)
{
	bool has_terminal = progress_has_terminal();
	char line[PROGRESS_TEXT_MAX];

	if (cli_now_ms() - r->shown_ms <
	    (has_terminal ? TERMINAL_MS : PIPE_MS)) {
		return;
	}
	r->shown_ms = cli_now_ms();
	if (has_terminal) {
		progress_draw(&r->line);
	} else {
		refill_progress_text(r->answer, line, sizeof line);
		progress_say(&r->line, line);
	}
}

static void cancel(struct refilling *r)
{
	char *path = admin_route_path(r->name, "cancel");
	struct kv_err err = {0};

	r->has_canceled = true;
	if (admin_client_post(&r->client, path, json_object(), NULL, &err) !=
	    KV_OK) {
		progress_hide(&r->line);
		(void)cli_error(&err);
	}
	kv_free(path);
}

static int poll_agent(struct refilling *r)
{
	uint64_t began_ms = number(r->answer, "began_ms");
	json_t *answer = NULL;

	if (admin_client_get(&r->client, r->path, &answer, &r->err) != KV_OK) {
		return r->err.status;
	}
	json_decref(r->answer);
	r->answer = answer;
	if (number(answer, "began_ms") != began_ms) {
		return kv_fail(&r->err, KV_REFUSED, "another one has begun");
	}
	return KV_OK;
}

static int await_end(struct refilling *r)
{
	uint64_t pause = PAUSE_MIN_MS;
	int status = KV_OK;

	r->line = (struct progress){.text = progress_text, .ctx = r};
	r->shown_ms = cli_now_ms();
	while (status == KV_OK && has_result(r->answer, "running")) {
		show_progress(r);
		if (is_interrupted() && !r->has_canceled) {
			cancel(r);
		}
		cli_sleep_ms(pause);
		pause = KV_MIN(2 * pause, PAUSE_MAX_MS);
		status = poll_agent(r);
	}
	progress_hide(&r->line);
	return status;
}

static int explain_failure(const struct refilling *r)
{
	const char *error = word(r->answer, "error");

	if (r->args->dry_run) {
		return cli_complain(CLI_DIFFERENT, "the dry run has failed: %s",
				    error);
	}
	if (strcmp(word(r->answer, "step"), "follow") == 0) {
		return cli_complain(
		    CLI_DIFFERENT,
		    "the keys are written, but %s; see kvmirror "
		    "status %s%s",
		    error, ROUTE_WORD(r->name), suggest_options());
	}
	return cli_complain(
	    CLI_DIFFERENT,
	    "the refill is incomplete: %s. It is safe to repeat "
	    "the command",
	    error);
}

static int refill(struct refilling *r, struct out *o)
{
	json_t *body = json_pack("{sb, sb}", "dry_run", r->args->dry_run,
				 "delete_all", r->args->deletes != NULL);

	interrupt_catch("refill");
	if (admin_client_post(&r->client, r->path, body, &r->answer, &r->err) !=
	    KV_OK) {
		int code = cli_error(&r->err);

		return r->client.code == 409 ? CLI_DIFFERENT : code;
	}
	if (await_end(r) != KV_OK) {
		return cli_complain(CLI_FAILED,
				    "the result of the refill is unknown, and "
				    "it is safe to repeat the command: %s",
				    r->err.text);
	}
	if (r->args->json) {
		out_json(o, json_incref(r->answer));
	} else {
		refill_show(o, r->answer);
	}
	out_flush(o);
	return has_result(r->answer, "failed") ? explain_failure(r) : CLI_OK;
}

int cmd_refill(const struct cli *cli, struct cli_args *args)
{
	struct refilling r = {.args = args, .name = args->args[0]};
	char shown[SHOWN_MAX];
	struct out o;
	int code;

	if (args->deletes != NULL && strcmp(args->deletes, "all") != 0) {
		return cli_complain(CLI_USAGE, "--delete: %s, expected all",
				    shown_word(args->deletes, shown));
	}
	out_init(&o);
	r.path = admin_route_path(r.name, "refill");
	if (admin_client_find(&r.client, cli, args, &r.err) == KV_OK) {
		code = refill(&r, &o);
	} else {
		code = cli_error(&r.err);
	}
	json_decref(r.answer);
	kv_free(r.path);
	admin_client_close(&r.client);
	return out_finish(&o, code);
}
