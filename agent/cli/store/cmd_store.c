/* cmd_store.c: `kvmirror store`: reads or writes one store from the shell. A
 * table has a row for each call (get, put ...) with the function that sends it.
 * store_call.c runs the call. */
#include <curl/curl.h>
#include <inttypes.h>

#include "agent/cli/store/store_call.h"
#include "agent/cli/store/store_print.h"
#include "store/base/text/shown.h"
#include "store/internal/paging.h"

/* ---- printing ------------------------------------------------------------ */

static void print_pair(struct call *c, const struct store_pair *p, bool value)
{
	if (p->unreadable && explain_unreadable("store", c->store, p->key)) {
		c->has_explained = true;
	} else if (p->unreadable) {
		c->unreadable++;
	}
	if (c->args->format != NULL) {
		export_pair(&c->exported, &c->out, p);
		return;
	}
	if (c->args->json) {
		out_json(&c->out, json_of_pair(p, value));
		return;
	}
	out_key(&c->out, p->key);
	if (value && !p->unreadable) {
		out_text(&c->out, "\t");
		out_value(&c->out, p->value);
	}
	out_text(&c->out, "\n");
}

/* ---- one key ------------------------------------------------------------- */

static void print_single(struct call *c)
{
	const struct store_single *s = &c->single;
	json_t *object;

	if (c->row->kind == CALL_GET) {
		if (c->args->json) {
			out_json(&c->out, json_of_pair(&s->pair, true));
		} else {
			out_value(&c->out, s->pair.value);
		}
		return;
	}
	if (c->row->kind == CALL_EXISTS && !c->args->json) {
		out_text(&c->out, s->found ? "true\n" : "false\n");
	}
	if (!c->args->json) {
		return;
	}
	object = json_object();
	json_add_key(object, "key", c->key);
	if (c->row->kind == CALL_EXISTS) {
		json_add_bool(object, "exists", s->found);
	} else if (c->row->kind == CALL_PUT) {
		json_add_uint(object, "index", s->pair.index);
		json_add_uint(object, "version", s->pair.version.a);
	} else {
		json_add_uint(object, "deleted", s->deleted);
	}
	out_json(&c->out, object);
}

static void single_cb(struct store_single *req)
{
	struct call *c = kv_container_of(req, struct call, single);
	bool missing;

	call_answered(c, &req->err);
	if (req->err.status != KV_OK) {
		call_failed(c, &req->err);
		return;
	}
	missing = c->row->kind == CALL_EXISTS && !req->found;
	if (missing && call_try_other_name(c)) {
		return;
	}
	print_single(c);
	call_end(c, missing ? CLI_DIFFERENT : CLI_OK);
}

typedef int (*single_fn)(struct store *st, struct store_single *req);

static bool submit_single(struct call *c, single_fn fn, struct kv_err *err)
{
	store_single_free(&c->single);
	c->deleted = 0;
	c->single = (struct store_single){.key = c->key,
					  .value = c->value,
					  .recursive = c->args->recursive,
					  .cb = single_cb};
	if (fn(c->store, &c->single) != KV_OK) {
		*err = c->single.err;
		return false;
	}
	c->outstanding = &c->single.req;
	return true;
}

static bool submit_get(struct call *c, struct kv_err *err)
{
	return submit_single(c, store_get, err);
}

static bool submit_put(struct call *c, struct kv_err *err)
{
	return submit_single(c, store_put, err);
}

static bool submit_delete(struct call *c, struct kv_err *err)
{
	return submit_single(c, store_delete, err);
}

static bool submit_exists(struct call *c, struct kv_err *err)
{
	return submit_single(c, store_exists, err);
}

/* ---- list and tree: page by page ----------------------------------------- */

static void end_scan(struct call *c)
{
	int code = c->has_explained ? CLI_DIFFERENT : CLI_OK;

	if (c->unreadable > 0) {
		code =
		    cli_complain(CLI_DIFFERENT,
				 "store %s: %" PRIu64
				 " %s not readable, nor is anything below; use "
				 "credentials with read access",
				 c->row->name, c->unreadable,
				 plural(c->unreadable, "key is", "keys are"));
	}
	if (c->args->format != NULL) {
		code = export_end(&c->exported, &c->out, code);
	}
	call_end(c, code);
}

static void left_out_cb(struct left_out *b)
{
	struct call *c = kv_container_of(b, struct call, left_out);

	call_answered(c, &b->scan.err);
	if (b->names > 0) {
		out_flush(&c->out);
		(void)cli_complain(CLI_OK, "store %s: %s", c->row->name,
				   b->text);
	}
	if (c->scan.err.status != KV_OK) {
		call_end_failed(c, &c->scan.err);
	} else {
		end_scan(c);
	}
}

/* All pages are printed. Warns of names without a leading slash, unless the
 * user has asked for one directory and found it. */
static void find_left_out(struct call *c, bool is_empty)
{
	if (c->key.n > 1 && !is_empty) {
		end_scan(c);
		return;
	}
	c->outstanding = &c->left_out.scan.req;
	left_out_count(&c->left_out, c->store, is_empty, left_out_cb);
}

static void scan_cb(struct store_scan *req)
{
	struct call *c = kv_container_of(req, struct call, scan);
	struct store_page *page = req->page;
	bool values = c->row->kind == CALL_TREE;
	bool more, absent;
	size_t i;

	call_answered(c, &req->err);
	if (req->err.status == KV_KEY_NOT_FOUND && !c->timed_out) {
		if (!call_try_other_name(c)) {
			find_left_out(c, true);
		}
		return;
	}
	if (req->err.status != KV_OK) {
		call_failed(c, &req->err);
		return;
	}
	for (i = 0; i < page->n; i++) {
		print_pair(c, &page->pairs[i], values);
	}
	absent = page->n == 0 && req->after.n == 0;
	more = paging_has_next(page);
	if (more) {
		req->after = paging_copy_after(page, &c->after);
	}
	store_page_free(page);
	req->page = NULL;
	/* A page is an answer, so the next one has the whole --timeout. */
	sched_timer_start(c->loop.sched, &c->deadline, c->args->timeout_ms);
	backoff_reset(&c->backoff);
	if (absent && call_try_other_name(c)) {
		return;
	}
	if (!out_ok(&c->out)) {
		end_scan(c);
	} else if (!more) {
		find_left_out(c, absent);
	} else {
		call_submit(c);
	}
}

static bool submit_scan(struct call *c,
			int (*fn)(struct store *st, struct store_scan *req),
			struct kv_err *err)
{
	struct slice after = c->scan.after;

	c->scan = (struct store_scan){.dir = c->key,
				      .after = after,
				      .names_only = fn == store_list,
				      .cb = scan_cb};
	if (fn(c->store, &c->scan) != KV_OK) {
		*err = c->scan.err;
		return false;
	}
	c->outstanding = &c->scan.req;
	return true;
}

static bool submit_list(struct call *c, struct kv_err *err)
{
	return submit_scan(c, store_list, err);
}

static bool submit_tree(struct call *c, struct kv_err *err)
{
	return submit_scan(c, store_get_tree, err);
}

/* ---- watch --------------------------------------------------------------- */

/* Returns false after --count changes. */
static bool print_batch(struct call *c, const struct store_batch *b)
{
	size_t i;

	if (b->init) {
		print_watch_start(&c->out, c->args->json, b);
	}
	for (i = 0; i < b->n; i++) {
		print_watch_change(&c->out, c->args->json, &b->changes[i]);
		c->changes++;
		if (c->args->count > 0 && c->changes >= c->args->count) {
			return false;
		}
	}
	return true;
}

static void next_cb(struct store_next *req)
{
	struct call *c = kv_container_of(req, struct call, next);
	bool more;

	call_answered(c, &req->err);
	if (c->ended) {
		return;
	}
	if (req->err.status != KV_OK) {
		call_failed(c, &req->err);
		return;
	}
	c->begun = true;
	sched_timer_stop(&c->deadline);
	more = print_batch(c, req->batch);
	store_batch_free(req->batch);
	req->batch = NULL;
	out_flush(&c->out);
	if (!more || c->stopped || !out_ok(&c->out)) {
		call_end(c, CLI_OK);
	} else {
		call_submit(c);
	}
}

/* Watches one key (KEY), all keys below one (DIR/), or the whole tree. */
static struct store_watch *open_watch(struct call *c)
{
	struct store_watch_params p = {.after = c->args->index};

	if (c->key.n > 0 && c->key.p[c->key.n - 1] != '/') {
		p.key = c->key;
	} else {
		p.dir = c->key;
	}
	return store_watch_open(c->store, &p);
}

static bool submit_watch(struct call *c, struct kv_err *err)
{
	if (c->watch == NULL) {
		c->watch = open_watch(c);
	}
	c->next = (struct store_next){.cb = next_cb};
	if (store_watch_next(c->watch, &c->next) != KV_OK) {
		*err = c->next.err;
		return false;
	}
	c->outstanding = &c->next.req;
	return true;
}

/* ---- the calls ----------------------------------------------------------- */

static const struct call_row rows[] = {
    {"get", CALL_GET, 1, 1, CLI_READS_ONCE, submit_get},
    {"put", CALL_PUT, 2, 2, CLI_WRITES, submit_put},
    {"delete", CALL_DELETE, 1, 1, CLI_WRITES, submit_delete},
    {"exists", CALL_EXISTS, 1, 1, CLI_READS_ONCE, submit_exists},
    {"list", CALL_LIST, 0, 1, CLI_READS_ONCE, submit_list},
    {"tree", CALL_TREE, 0, 1, CLI_READS_ONCE, submit_tree},
    {"watch", CALL_WATCH, 0, 1, CLI_FOLLOWS, submit_watch},
};

static int find_row(struct call *c, struct kv_err *err)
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

static int prepare_store(struct call *c, const struct cli *cli,
			 struct kv_err *err)
{
	const char *uri = c->args->args[1];
	int status = cli_prepare_store(cli, uri, c->row->use, err);

	c->open_flags = (c->row->kind == CALL_PUT ? STORE_CREATE : 0U) |
			(c->args->json ? STORE_ATTRS : 0U);
	if (status == KV_OK && c->args->format != NULL) {
		status = export_open_flags(cli, uri, &c->open_flags, err);
	}
	return status == KV_OK ? KV_OK : kv_wrap(err, "store %s", c->row->name);
}

int cmd_store(const struct cli *cli, struct cli_args *args)
{
	struct call c = {.args = args};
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
