/* cmd_store.c: `kvmirror store`: reads or writes one store from the shell. A
 * table has a row for each call (get, put ...) with the function that sends it.
 * A call that fails because no server answers is repeated until --timeout.
 *
 *   argv --> call table --> submit --> callback --> print --> close
 *               ^                         |
 *               `-- backoff <-- no server
 */
#include <curl/curl.h>
#include <inttypes.h>
#include <signal.h>

#include "agent/cli/cli.h"
#include "agent/cli/out.h"
#include "agent/cli/progress.h"
#include "agent/cli/store/store_args.h"
#include "agent/cli/store/store_export.h"
#include "agent/cli/store/store_print.h"
#include "agent/cli/waiting.h"
#include "agent/process/loop.h"
#include "agent/route/login_hint.h"
#include "agent/rules/backoff.h"
#include "agent/upkeep/left_out.h"
#include "store/base/text/duration.h"
#include "store/base/text/shown.h"
#include "store/extra/paging.h"

struct call;

enum call_kind {
	CALL_GET,
	CALL_PUT,
	CALL_DELETE,
	CALL_EXISTS,
	CALL_LIST,
	CALL_TREE,
	CALL_WATCH
};

/* One kind of call. */
struct call_row {
	const char *name;
	enum call_kind kind;
	size_t min_args; /* KEY, VALUE */
	size_t max_args;
	enum cli_use use;
	bool (*submit)(struct call *c, struct kv_err *err);
};

struct call {
	struct cli_args *args;
	const struct call_row *row;
	struct loop loop;
	struct store *store;
	unsigned open_flags;
	struct out out;
	struct store_export exported;
	struct slice key;
	char *decoded; /* KEY with its %XX decoded, once the literal one is
			  absent */
	struct slice value;
	struct input input; /* value from standard input */
	struct store_single single;
	struct store_scan scan;
	struct store_watch *watch;
	struct store_next next;
	struct arena after;  /* last key of a page */
	uint64_t changes;    /* shown */
	uint64_t deleted;    /* keys that `delete --recursive` had deleted
				at the last deadline */
	uint64_t unreadable; /* pairs that were shown without their value */
	bool begun;	     /* a watch has answered */
	bool has_explained;  /* a name was not UTF-8 */
	struct left_out left_out;
	struct store_req *outstanding;
	struct backoff backoff;
	struct sched_timer retry;
	struct sched_timer deadline;
	struct kv_err last;	  /* the last failure */
	struct progress progress; /* runs until the first answer */
	struct waiting_probe probe;
	bool timed_out;
	bool stopped; /* by a signal */
	bool ended;
	int code;
};

/* ---- the end, and trying again ------------------------------------------- */

static void stop_progress(struct call *c)
{
	progress_stop(&c->progress);
	waiting_probe_stop(&c->probe);
}

static void end_call(struct call *c, int code)
{
	PRE(!c->ended);
	c->ended = true;
	stop_progress(c);
	c->code = code;
	sched_timer_stop(&c->retry);
	sched_timer_stop(&c->deadline);
	if (c->watch != NULL) {
		store_watch_close(c->watch);
		c->watch = NULL;
	}
	store_close(c->store, NULL, NULL);
}

static void end_failed(struct call *c, const struct kv_err *err)
{
	struct kv_err told = *err;

	stop_progress(c);
	(void)kv_wrap(&told, "store %s", c->row->name);
	if (err->status == KV_KEY_NOT_FOUND) {
		end_call(c, cli_complain(CLI_DIFFERENT, "%s", told.text));
	} else {
		login_hint_add(&told, c->args->args[1]);
		cli_advise(&told);
		end_call(c, cli_error(&told));
	}
}

static void end_timed_out(struct call *c)
{
	char time[DURATION_TEXT_MAX];
	struct kv_err err = {0};

	(void)duration_text(c->args->timeout_ms, time);
	if (c->last.status != KV_OK) {
		(void)kv_fail_tagged(&err, KV_TIMED_OUT, c->last.tags,
				     "gave up after %s: %s", time,
				     c->last.text);
	} else {
		(void)kv_fail(&err, KV_TIMED_OUT, "no answer from %s for %s",
			      store_uri(c->store)->shown, time);
	}
	end_failed(c, &err);
}

/* Is it an error that may pass by itself? */
static bool is_passing(int status)
{
	return status == KV_NOT_REACHABLE || status == KV_TIMED_OUT;
}

static void submit(struct call *c);

static void retry_later(struct call *c)
{
	uint64_t delay = backoff_next(&c->backoff, sched_random(c->loop.sched));

	if (c->watch != NULL) {
		store_watch_close(c->watch);
		c->watch = NULL;
	}
	sched_timer_start(c->loop.sched, &c->retry, delay);
}

/* Call this when a read has found nothing. If KEY may be a name as `list`
 * prints it, this reads the decoded name. If that fails, too, it reads KEY
 * again, so that the result is about what was typed. False: nothing is left to
 * try. */
static bool try_other_name(struct call *c)
{
	enum call_kind kind = c->row->kind;
	int n = 0;

	if (kind == CALL_PUT || kind == CALL_DELETE || kind == CALL_WATCH ||
	    c->key.n == 0 || c->timed_out) {
		return false;
	}
	if (c->decoded == NULL) {
		c->decoded = curl_easy_unescape(NULL, c->args->args[2], 0, &n);
		if (c->decoded == NULL || (size_t)n == c->key.n) {
			return false;
		}
		c->key = slice_of(c->decoded, (size_t)n);
	} else if (c->key.p == (const uint8_t *)c->decoded) {
		c->key = slice_str(c->args->args[2]);
	} else {
		return false;
	}
	sched_timer_start(c->loop.sched, &c->retry, 0);
	return true;
}

/* Handles a call that failed: repeats it later, or ends the command. */
static void failed(struct call *c, const struct kv_err *err)
{
	if ((err->status == KV_KEY_NOT_FOUND ||
	     err->status == KV_BAD_ARGUMENT) &&
	    try_other_name(c)) {
		return;
	}
	if (c->stopped) {
		end_call(c, CLI_OK);
	} else if (c->timed_out &&
		   (is_passing(err->status) || err->status == KV_CANCELED)) {
		end_timed_out(c);
	} else if (!is_passing(err->status) || c->begun) {
		/* A watch that has printed changes would miss some. */
		end_failed(c, err);
	} else {
		struct kv_err hinted = *err;

		login_hint_add(&hinted, c->args->args[1]);
		waiting_log(&c->last, &hinted);
		c->last = hinted;
		retry_later(c);
	}
}

static void retry_fire(struct sched_timer *timer)
{
	submit(kv_container_of(timer, struct call, retry));
}

static void deadline_fire(struct sched_timer *timer)
{
	struct call *c = kv_container_of(timer, struct call, deadline);

	if (c->single.deleted > c->deleted) {
		/* The server is still deleting a large tree. */
		c->deleted = c->single.deleted;
		sched_timer_start(c->loop.sched, timer, c->args->timeout_ms);
		return;
	}
	c->timed_out = true;
	if (c->outstanding != NULL) {
		store_cancel(c->outstanding);
	} else {
		end_timed_out(c);
	}
}

static void submit(struct call *c)
{
	struct kv_err err = {0};

	if (!c->row->submit(c, &err)) {
		failed(c, &err);
	}
}

/* The outstanding request has called back. */
static void answered(struct call *c, const struct kv_err *err)
{
	c->outstanding = NULL;
	if (!is_passing(err->status)) {
		stop_progress(c);
	}
}

static bool text_cb(void *ctx, char *buf, size_t cap)
{
	const struct call *c = ctx;

	return c->single.deleted == 0 &&
	       waiting_line(&c->last, progress_age_ms(&c->progress), c->store,
			    NULL, buf, cap);
}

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

	answered(c, &req->err);
	if (req->err.status != KV_OK) {
		failed(c, &req->err);
		return;
	}
	missing = c->row->kind == CALL_EXISTS && !req->found;
	if (missing && try_other_name(c)) {
		return;
	}
	print_single(c);
	end_call(c, missing ? CLI_DIFFERENT : CLI_OK);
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
	end_call(c, code);
}

static void left_out_cb(struct left_out *b)
{
	struct call *c = kv_container_of(b, struct call, left_out);

	answered(c, &b->scan.err);
	if (b->names > 0) {
		out_flush(&c->out);
		(void)cli_complain(CLI_OK, "store %s: %s", c->row->name,
				   b->text);
	}
	if (c->scan.err.status != KV_OK) {
		end_failed(c, &c->scan.err);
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

	answered(c, &req->err);
	if (req->err.status == KV_KEY_NOT_FOUND && !c->timed_out) {
		if (!try_other_name(c)) {
			find_left_out(c, true);
		}
		return;
	}
	if (req->err.status != KV_OK) {
		failed(c, &req->err);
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
	if (absent && try_other_name(c)) {
		return;
	}
	if (!out_ok(&c->out)) {
		end_scan(c);
	} else if (!more) {
		find_left_out(c, absent);
	} else {
		submit(c);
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

	answered(c, &req->err);
	if (c->ended) {
		return;
	}
	if (req->err.status != KV_OK) {
		failed(c, &req->err);
		return;
	}
	c->begun = true;
	sched_timer_stop(&c->deadline);
	more = print_batch(c, req->batch);
	store_batch_free(req->batch);
	req->batch = NULL;
	out_flush(&c->out);
	if (!more || c->stopped || !out_ok(&c->out)) {
		end_call(c, CLI_OK);
	} else {
		submit(c);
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

static void signal_cb(void *ctx, int signum)
{
	struct call *c = ctx;

	(void)signum;
	c->stopped = true;
	if (!c->ended && c->outstanding != NULL) {
		store_cancel(c->outstanding);
	}
}

static int start(struct call *c, const struct cli *cli, struct kv_err *err)
{
	static const int signums[] = {SIGTERM, SIGINT};
	int status = KV_OK;

	if (c->row->kind == CALL_WATCH) {
		status = loop_signals(&c->loop, signums, KV_COUNT(signums),
				      signal_cb, c, err);
	}
	if (status == KV_OK) {
		status =
		    store_open(cli->registry, c->loop.sched, c->args->args[1],
			       c->open_flags, &c->store, err);
	}
	if (status != KV_OK) {
		/* The file of an SQLite store does not exist. */
		err->status =
		    status == KV_KEY_NOT_FOUND ? KV_BAD_ARGUMENT : err->status;
		return kv_wrap(err, "store %s", c->row->name);
	}
	login_hint_warn(c->args->args[1]);
	progress_start(&c->progress, c->loop.sched, text_cb, c);
	if (c->row->use == CLI_WRITES) {
		waiting_probe_start(&c->probe, c->store, c->key, &c->last);
	}
	c->retry.fire = retry_fire;
	c->deadline.fire = deadline_fire;
	sched_timer_start(c->loop.sched, &c->deadline, c->args->timeout_ms);
	submit(c);
	return KV_OK;
}

static int run(struct call *c, const struct cli *cli, struct kv_err *err)
{
	int status = loop_open(&c->loop, err);

	if (status != KV_OK) {
		return status;
	}
	arena_init(&c->after);
	status = start(c, cli, err);
	loop_close(&c->loop);
	store_single_free(&c->single);
	arena_free(&c->after);
	return status;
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
	    run(&c, cli, &err) != KV_OK) {
		code = cli_error(&err);
	} else {
		code = c.code;
	}
	kv_free(c.input.p);
	curl_free(c.decoded);
	return out_finish(&c.out, code);
}
