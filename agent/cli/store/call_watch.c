/* call_watch.c: `kvmirror store watch`: prints changes as they happen. */
#include "agent/cli/store/store_call.h"
#include "agent/cli/store/store_print.h"

static void report_unreadable(struct cli_call *c, struct slice key)
{
	char name[SLICE_PRINT_MAX];

	c->code = CLI_DIFFERENT;
	if (!explain_unreadable("store", c->store, key)) {
		(void)cli_complain(
		    CLI_DIFFERENT,
		    "store: cannot read %s; use credentials with read access",
		    slice_print(key, name, sizeof name));
	}
}

/* Returns false after --count changes. */
static bool print_batch(struct cli_call *c, const struct store_batch *b)
{
	size_t i;

	if (b->init) {
		print_watch_start(&c->out, c->args->json, b);
	}
	for (i = 0; i < b->n; i++) {
		print_watch_change(&c->out, c->args->json, &b->changes[i]);
		if (b->changes[i].unreadable) {
			report_unreadable(c, b->changes[i].key);
		}
		c->changes++;
		if (c->args->count > 0 && c->changes >= c->args->count) {
			return false;
		}
	}
	return true;
}

/* A watch may run for long, so it says at once which names it will not show. */
static void left_out_cb(struct left_out *b)
{
	struct cli_call *c = kv_container_of(b, struct cli_call, left_out);

	call_answered(c, &b->scan.err);
	if (call_report_left_out(c) != CLI_OK) {
		c->code = CLI_DIFFERENT;
	}
	if (c->stopped) {
		call_end(c, CLI_OK);
	} else {
		call_submit(c);
	}
}

static void next_cb(struct store_next *req)
{
	struct cli_call *c = kv_container_of(req, struct cli_call, next);
	bool more, is_first = !c->begun;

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
	} else if (is_first) {
		call_count_left_out(c, false, left_out_cb);
	} else {
		call_submit(c);
	}
}

/* Watches one key (KEY), all keys below one (DIR/), or the whole tree. */
static struct store_watch *open_watch(struct cli_call *c)
{
	struct store_watch_params p = {.after = c->args->index};

	if (c->key.n > 0 && c->key.p[c->key.n - 1] != '/') {
		p.key = c->key;
	} else {
		p.dir = c->key;
	}
	return store_watch_open(c->store, &p);
}

bool call_submit_watch(struct cli_call *c, struct kv_err *err)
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
