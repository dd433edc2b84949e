/* cmd_store.c: `kvmirror store`: reads or writes one store from the shell. A
 * table has a row for each call (get, put ...) with the function that sends it.
 * store_call.c runs the call. */
#include <curl/curl.h>

#include "agent/cli/store/store_call.h"
#include "store/base/text/shown.h"

static const struct call_row rows[] = {
    {"get", CALL_GET, 1, 1, CLI_READS_ONCE, call_submit_get},
    {"put", CALL_PUT, 2, 2, CLI_WRITES, call_submit_put},
    {"delete", CALL_DELETE, 1, 1, CLI_WRITES, call_submit_delete},
    {"exists", CALL_EXISTS, 1, 1, CLI_READS_ONCE, call_submit_exists},
    {"list", CALL_LIST, 0, 1, CLI_READS_ONCE, call_submit_list},
    {"tree", CALL_TREE, 0, 1, CLI_READS_ONCE, call_submit_tree},
    {"watch", CALL_WATCH, 0, 1, CLI_FOLLOWS, call_submit_watch},
};

static int find_row(struct cli_call *c, struct kv_err *err)
{
	size_t n = c->args->n_args - 2, i;
	char word[SHOWN_MAX];

	for (i = 0; i < KV_COUNT(rows); i++) {
		if (strcmp(rows[i].name, c->args->args[0]) == 0) {
			c->row = &rows[i];
		}
	}
	if (c->row == NULL) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "store: unknown call %s, expected get, put, "
			       "delete, exists, list, tree, watch, history or "
			       "lock, and then the URI",
			       shown_word(c->args->args[0], word));
	}
	if (n < c->row->min_args || n > c->row->max_args) {
		const char *missing =
		    n == 0 ? "KEY is missing" : "VALUE is missing";

		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "store %s: %s; see kvmirror store --help", c->row->name,
		    n > c->row->max_args ? "too many arguments" : missing);
	}
	return KV_OK;
}

static int prepare_store(struct cli_call *c, const struct cli *cli,
			 struct kv_err *err)
{
	const char *uri = c->args->args[1];
	int status = cli_prepare_store(cli, uri, c->row->use, err);

	c->open_flags = (c->row->kind == CALL_PUT ? STORE_CREATE : 0U) |
			(c->args->json ? STORE_ATTRS | STORE_SHOWS_ACLS : 0U);
	if (status == KV_OK && c->args->format != NULL) {
		status = export_open_flags(cli, uri, &c->open_flags, err);
	}
	if (c->row->kind == CALL_TREE && c->key.n == 0) {
		c->open_flags |= STORE_PREFIX_VALUE;
	}
	return status == KV_OK ? KV_OK : kv_wrap(err, "store %s", c->row->name);
}

int cmd_store(const struct cli *cli, struct cli_args *args)
{
	struct cli_call c = {.args = args};
	struct kv_err err = {0};
	int code;

	if (export_check(args, &err) != KV_OK) {
		return cli_error(&err);
	}
	if (strcmp(args->args[0], "lock") == 0) {
		return cmd_lock(cli, args);
	}
	if (strcmp(args->args[0], "history") == 0) {
		return cmd_history(cli, args);
	}
	out_init(&c.out);
	if (cli_apply_log(args, NULL, &err) != KV_OK ||
	    find_row(&c, &err) != KV_OK ||
	    store_args_key(args, &c.key, &err) != KV_OK ||
	    prepare_store(&c, cli, &err) != KV_OK ||
	    store_args_value(args, &c.input, &c.value, &err) != KV_OK ||
	    call_run(&c, cli, &err) != KV_OK) {
		code = cli_error(&err);
	} else {
		code = c.code;
	}
	kv_free(c.input.p);
	curl_free(c.decoded);
	return out_finish(&c.out, code);
}
