/* cutover_finish.c: `kvmirror cutover --finish`. */
#include "agent/cli/switch/cutover_finish.h"

#include <inttypes.h>

#include "agent/cli/switch/result_text.h"
#include "agent/report/json.h"
#include "store/base/text/shown.h"

static void print_keys(struct out *o, const json_t *old)
{
	const json_t *keys = json_object_get(old, "keys"), *entry;
	uint64_t more = json_number_of(old, "changed") - json_array_size(keys);
	struct arena arena;
	size_t i;

	arena_init(&arena);
	json_array_foreach(keys, i, entry)
	{
		out_text(o, "%s ", json_text_of(entry, "kind"));
		out_key(o, json_get_key(entry, "key", &arena));
		out_text(o, "\n");
	}
	if (more > 0) {
		out_text(o, "and %" PRIu64 " more\n", more);
	}
	arena_free(&arena);
	out_flush(o);
}

static void print_finished(struct out *o, const json_t *old, const char *route,
			   const struct cli_args *args)
{
	uint64_t n = json_number_of(old, "changed");

	if (n > 0) {
		out_text(o,
			 "warning: the new store lacks what other clients have "
			 "changed at the old store (%" PRIu64 " key%s)\n",
			 n, n == 1 ? "" : "s");
	}
	if (json_is_string(json_object_get(old, "unchecked"))) {
		out_text(o,
			 "warning: the old store could not be checked for "
			 "writes by other clients: %s\n",
			 json_text_of(old, "unchecked"));
	}
	if (args->dry_run) {
		out_text(o,
			 "route %s can be finished; repeat the command without "
			 "--dry-run to give up the old store\n",
			 route);
		return;
	}
	out_text(
	    o,
	    "Finished. Remove route %s, or stop the agent if it is the last.\n",
	    route);
}

static const char *result_of(const struct cli_args *args, int status)
{
	if (status != KV_OK) {
		return "aborted";
	}
	return args->dry_run ? "looked" : "finished";
}

static void print_result(struct out *o, const struct cli_args *args,
			 const char *route, const json_t *answer,
			 const struct kv_err *err)
{
	json_t *old = json_object_get(answer, "old_store");
	json_t *left_behind = json_object_get(answer, "left_behind");
	json_t *shared = json_object_get(answer, "shared_target");

	if (args->json) {
		out_json(o, json_pack("{s:s, s:s, s:s?, s:O?, s:O?, s:O?}",
				      "route", route, "result",
				      result_of(args, err->status), "reason",
				      err->status == KV_OK ? NULL : err->text,
				      "old_store", old, "left_behind",
				      left_behind, "shared_target", shared));
		return;
	}
	print_keys(o, old);
	if (json_is_string(left_behind)) {
		out_text(o, "warning: %s\n", json_string_value(left_behind));
	}
	if (json_is_string(shared)) {
		out_text(o, "warning: %s\n", json_string_value(shared));
	}
	if (err->status == KV_OK) {
		print_finished(o, old, route, args);
	}
}

int cutover_finish_route(struct admin_client *client, struct out *o,
			 const struct cli_args *args, const char *route)
{
	char *path = admin_route_path(route, "cutover");
	json_t *answer = NULL;
	struct kv_err err = {0};
	char word[SHOWN_MAX];
	int code = CLI_OK;
	int status = admin_client_post(client, path,
				       json_pack("{s:b, s:b, s:b}", "finish", 1,
						 "dry_run", args->dry_run,
						 "accept", args->accept),
				       &answer, &err);

	if (client->code == 409 || (status == KV_OK && !args->is_precheck)) {
		print_result(o, args, route,
			     status == KV_OK ? answer : client->refusal, &err);
	}
	if (status != KV_OK && args->is_precheck) {
		(void)kv_wrap(&err, "route %s", shown_word(route, word));
	}
	if (status != KV_OK) {
		code = cli_error(&err);
	}
	json_decref(answer);
	kv_free(path);
	return client->code == 409 ? CLI_DIFFERENT : code;
}
