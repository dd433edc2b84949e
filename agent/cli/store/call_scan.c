/* call_scan.c: `kvmirror store list` and `tree`: prints keys page by page. */
#include "agent/cli/store/store_call.h"
#include "agent/cli/store/store_print.h"
#include "agent/rules/prefix_value.h"
#include "store/internal/acls.h"
#include "store/internal/paging.h"
#include "store/internal/prefix_key.h"

static void print_pair(struct cli_call *c, const struct store_pair *p,
		       bool value)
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
		print_pair_json(&c->out, p, value);
		return;
	}
	out_key(&c->out, p->key);
	if (value && !p->unreadable) {
		out_text(&c->out, "\t");
		out_value(&c->out, p->value);
	}
	out_text(&c->out, "\n");
}

/* As for a route, an empty or denied prefix is no key. */
static bool is_key(const struct cli_call *c, const struct store_pair *p)
{
	if (slice_eq(p->key, slice_str(STORE_PREFIX_SLOT)) &&
	    store_carries_prefix_value(c->store)) {
		return store_uri(c->store)->prefix_n >
		       0; /* else it is shown as . */
	}
	return !slice_eq(p->key, slice_str(STORE_PREFIX_KEY)) ||
	       prefix_value_is_set(p);
}

static void end_scan(struct left_out *b)
{
	struct cli_call *c = kv_container_of(b, struct cli_call, left_out);
	int code;

	call_answered(c, &b->scan.err);
	code = call_report_left_out(c);
	if (c->scan.err.status != KV_OK) {
		call_end_failed(c, &c->scan.err);
		return;
	}
	if (c->args->format != NULL) {
		code = export_end(&c->exported, c->args, &c->out, code);
	}
	call_end(c, code);
}

static void scan_cb(struct store_scan *req)
{
	struct cli_call *c = kv_container_of(req, struct cli_call, scan);
	struct store_page *page = req->page;
	bool values = c->row->kind == CALL_TREE;
	bool more, absent;
	size_t i;

	call_answered(c, &req->err);
	if (req->err.status == KV_KEY_NOT_FOUND && !c->timed_out) {
		if (!call_try_other_name(c)) {
			call_count_left_out(c, true, end_scan);
		}
		return;
	}
	if (req->err.status != KV_OK) {
		call_failed(c, &req->err);
		return;
	}
	absent = req->after.n == 0;
	for (i = 0; i < page->n; i++) {
		if (is_key(c, &page->pairs[i])) {
			print_pair(c, &page->pairs[i], values);
			absent = false;
		}
	}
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
		end_scan(&c->left_out);
	} else if (!more) {
		call_count_left_out(c, absent, end_scan);
	} else {
		call_submit(c);
	}
}

static bool submit_scan(struct cli_call *c,
			int (*fn)(struct store *st, struct store_scan *req),
			struct kv_err *err)
{
	struct slice after = c->scan.after;

	c->scan = (struct store_scan){.dir = c->key,
				      .after = after,
				      .names_only = fn == store_list,
				      .spare_indexes = !c->args->json,
				      .with_acls =
					  !store_says(c->store, "acls", "open"),
				      .cb = scan_cb};
	if (fn(c->store, &c->scan) != KV_OK) {
		*err = c->scan.err;
		return false;
	}
	c->outstanding = &c->scan.req;
	return true;
}

bool call_submit_list(struct cli_call *c, struct kv_err *err)
{
	return submit_scan(c, store_list, err);
}

bool call_submit_tree(struct cli_call *c, struct kv_err *err)
{
	return submit_scan(c, store_get_tree, err);
}
