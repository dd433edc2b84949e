/* cmd_history.c: `kvmirror store history URI [KEY]`: prints past changes,
 * oldest first, page by page. */
#include <curl/curl.h>
#include <inttypes.h>

#include "agent/cli/cli.h"
#include "agent/cli/progress.h"
#include "agent/cli/store/history_lines.h"
#include "agent/cli/waiting.h"
#include "agent/process/loop.h"
#include "agent/route/login_hint.h"
#include "store/base/text/time_text.h"

struct history {
	const struct cli_args *args;
	struct out out;
	struct store *store;
	struct store_history req;
	char *decoded; /* KEY with its %XX decoded */
	struct history_lines lines;
	struct history_advice advice;
	struct progress progress;
	struct store_scan head; /* finds `newest` */
	uint64_t newest;	/* revision; 0: not known */
	bool found;
	struct kv_err err;
};

static void print_json(struct out *out, const struct store_event *e)
{
	json_t *object = json_object();
	char when[TIME_TEXT_MAX];

	json_add_text(object, "time",
		      e->time_ms == 0 ? NULL : time_text_ms(e->time_ms, when));
	json_add_uint(object, "revision", e->revision);
	json_add_uint(object, "before", e->write - 1);
	json_add_text(object, "action", history_action(e));
	json_add_key(object, "key", e->key);
	if (!e->deleted) {
		json_add_base64(object, "value", e->value);
	}
	out_json(out, object);
}

/* ---- progress ---- */

static bool text_cb(void *ctx, char *buf, size_t cap)
{
	const struct history *h = ctx;

	if (!h->found && waiting_for_file(h->store, buf, cap)) {
		return true;
	}
	if (!h->found || h->newest < h->req.after) {
		(void)snprintf(buf, cap, "Reading the history of %s",
			       store_uri(h->store)->shown);
	} else {
		(void)snprintf(buf, cap,
			       "Reading the history: r%" PRIu64 " of r%" PRIu64,
			       h->req.after, h->newest);
	}
	return true;
}

static void head_cb(struct store_scan *req)
{
	struct history *h = req->data;

	if (req->page != NULL) {
		h->newest = req->page->origin.index;
	}
	store_page_free(req->page);
}

static void show_progress(struct history *h)
{
	if (!progress_has_terminal() || h->args->quiet) {
		return;
	}
	h->head = (struct store_scan){.origin_only = true,
				      .names_only = true,
				      .limit = 1,
				      .cb = head_cb,
				      .data = h};
	(void)!store_scan(h->store, &h->head);
	progress_start(&h->progress, store_sched(h->store), text_cb, h);
}

/* ---- reading ---- */

/* If KEY has no changes, it may be a name as this command prints it. */
static bool try_decoded(struct history *h)
{
	size_t typed = h->req.key.n;
	int n = 0;

	if (h->found || h->decoded != NULL || typed == 0) {
		return false;
	}
	h->decoded = curl_easy_unescape(NULL, h->args->args[2], 0, &n);
	h->req.key = slice_of(h->decoded, (size_t)n);
	return h->decoded != NULL && (size_t)n != typed;
}

static void stop(struct history *h)
{
	progress_stop(&h->progress);
	store_close(h->store, NULL, NULL);
}

/* False: it could not be requested, and the store is closed. */
static bool read_page(struct history *h)
{
	if (store_history(h->store, &h->req) == KV_OK) {
		return true;
	}
	h->err = h->req.err;
	stop(h);
	return false;
}

static void print_page(struct history *h)
{
	const struct store_history *page = &h->req;

	progress_hide(&h->progress);
	if (!h->args->json) {
		history_lines_add(&h->lines, page);
	}
	for (size_t i = 0; h->args->json && i < page->n; i++) {
		print_json(&h->out, &page->events[i]);
	}
	out_flush(&h->out);
}

static void page_cb(struct store_history *req)
{
	struct history *h = req->data;

	h->err = req->err;
	if (h->err.status == KV_OK && req->n > 0) {
		print_page(h);
		req->after = req->events[req->n - 1].revision;
		h->found = true;
	}
	if (h->err.status == KV_OK && out_ok(&h->out) &&
	    (req->more || try_decoded(h))) {
		(void)read_page(h);
	} else {
		stop(h);
	}
}

static int run(struct history *h, const struct cli *cli)
{
	const struct cli_args *a = h->args;
	struct loop loop;

	if (a->n_args > 3) {
		return kv_fail(&h->err, KV_BAD_ARGUMENT,
			       "too many arguments; see kvmirror store --help");
	}
	h->req = (struct store_history){
	    .key = slice_str(a->n_args > 2 ? a->args[2] : ""),
	    .after = a->index,
	    .names_only = !a->json,
	    .cb = page_cb,
	    .data = h};
	if (h->req.key.n > 0 && h->req.key.p[0] != '/') {
		return kv_fail(&h->err, KV_BAD_ARGUMENT,
			       "KEY must begin with '/'; the order is URI KEY");
	}
	if (cli_apply_log(a, NULL, &h->err) != KV_OK ||
	    loop_open(&loop, &h->err) != KV_OK) {
		return h->err.status;
	}
	if (store_open(cli->registry, loop.sched, a->args[1], 0, &h->store,
		       &h->err) == KV_OK) {
		history_advice_init(&h->advice, h->store);
		if (read_page(h)) {
			show_progress(h);
		}
	} else if (h->err.status == KV_KEY_NOT_FOUND) {
		h->err.status = KV_BAD_ARGUMENT; /* the file does not exist */
	}
	loop_close(&loop);
	history_lines_end(&h->lines);
	out_flush(&h->out);
	return h->err.status;
}

/* Returns the exit code. */
static int report_no_changes(const struct history *h)
{
	const struct store_moment *oldest = &h->req.oldest;
	bool has_key = h->args->n_args > 2;
	const char *which = has_key ? " of this key" : "";
	int code = has_key ? CLI_DIFFERENT : CLI_OK;
	char when[TIME_TEXT_MAX];

	if (oldest->time_ms != 0 && h->args->index == 0) {
		return cli_complain(code,
				    "store history: no changes%s since the "
				    "history begins, at %s",
				    which, time_text_ms(oldest->time_ms, when));
	}
	return cli_complain(code, "store history: no changes%s after r%" PRIu64,
			    which, KV_MAX(oldest->revision, h->args->index));
}

/* The change that the user is looking for may be older than the list. */
static void note_compaction(const struct history *h)
{
	const struct store_moment *oldest = &h->req.oldest;
	bool is_compacted = oldest->time_ms == 0 && oldest->revision > 1;

	if (is_compacted && h->args->index == 0 && !h->args->quiet) {
		(void)cli_complain(
		    CLI_OK,
		    "store history: etcd has compacted the "
		    "changes up to r%" PRIu64
		    "; only an older snapshot or backup has them",
		    oldest->revision);
	}
}

int cmd_history(const struct cli *cli, struct cli_args *args)
{
	struct history h = {.args = args};
	int code = CLI_OK;

	out_init(&h.out);
	history_lines_init(&h.lines, &h.out, &h.advice);
	if (run(&h, cli) != KV_OK) {
		login_hint_add(&h.err, args->args[1]);
		(void)kv_wrap(&h.err, "store history");
		code = cli_error(&h.err);
	} else if (out_ok(&h.out)) {
		note_compaction(&h);
		code = h.found ? CLI_OK : report_no_changes(&h);
	}
	history_advice_free(&h.advice);
	curl_free(h.decoded);
	return out_finish(&h.out, code);
}
