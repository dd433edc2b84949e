/* call_single.c: `kvmirror store get`, `put`, `delete` and `exists`: the calls
 * about one key.
 *
 * If the outcome of a write is unknown, the key is read, and once more when the
 * write can no longer take effect:
 *
 *   it is as intended                  the command has succeeded
 *   nobody has changed it meanwhile    the write is repeated
 *   otherwise                          the command fails
 *
 * Without the wait, a late write could undo what the caller writes next. */
#include "agent/cli/store/store_call.h"
#include "agent/cli/store/store_print.h"

/* If the key is first read later than this after the write was sent, the write
 * may have been done, and another client may have changed the key again. */
#define PROMPT_READ_MS 3000

/* A pipe gets the exact bytes. At a terminal, the prompt needs its own line. */
static void print_value(struct out *o, struct slice value)
{
	out_value(o, value);
	if (o->terminal && value.n > 0 && value.p[value.n - 1] != '\n') {
		out_text(o, "\n");
	}
}

static void print_single(struct cli_call *c)
{
	const struct store_single *s = &c->single;
	json_t *object;

	if (c->row->kind == CALL_GET) {
		if (c->args->json) {
			print_pair_json(&c->out, &s->pair, true);
		} else {
			print_value(&c->out, s->pair.value);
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

static void end_recursive_delete(struct left_out *b)
{
	struct cli_call *c = kv_container_of(b, struct cli_call, left_out);

	call_answered(c, &b->scan.err);
	call_end(c, call_report_left_out(c));
}

static void submit_later(struct cli_call *c,
			 bool (*submit)(struct cli_call *c, struct kv_err *err),
			 uint64_t delay_ms)
{
	c->submit = submit;
	sched_timer_start(c->loop.sched, &c->retry, delay_ms);
}

static void begin_settling(struct cli_call *c, const struct kv_err *err)
{
	waiting_log(&c->last, err);
	c->last = *err;
	c->unknown = (struct call_unknown){.err = *err, .sent_ms = c->sent_ms};
	submit_later(c, call_submit_get, 0);
}

/* `pair` is what the key has now, or NULL. */
static void settle(struct cli_call *c, const struct store_pair *pair)
{
	struct call_unknown *u = &c->unknown;
	uint64_t index = pair == NULL ? 0 : pair->index;
	bool is_done = pair == NULL;

	if (c->row->kind == CALL_PUT) {
		is_done = pair != NULL && slice_eq(pair->value, c->value);
	}
	if (is_done) {
		c->single.deleted = 1;
		print_single(c);
		call_end(c, CLI_OK);
	} else if (c->timed_out) {
		call_end_failed(c, &u->err);
	} else if (!u->has_waited) {
		u->has_waited = true;
		u->index = index;
		u->may_repeat =
		    sched_now(c->loop.sched) - u->sent_ms < PROMPT_READ_MS;
		submit_later(c, call_submit_get,
			     store_capabilities(c->store)->write_timeout_ms);
	} else if (u->may_repeat && index == u->index) {
		kv_err_clear(&u->err);
		submit_later(
		    c, c->row->submit,
		    backoff_next(&c->backoff, sched_random(c->loop.sched)));
	} else {
		call_end_failed(c, &u->err);
	}
}

/* On this machine, a read would find a value that has not reached the disk. */
static bool can_settle(const struct cli_call *c)
{
	return store_capabilities(c->store)->write_timeout_ms > 0 &&
	       !c->args->recursive && !c->stopped && !c->timed_out;
}

static void single_cb(struct store_single *req)
{
	struct cli_call *c = kv_container_of(req, struct cli_call, single);
	int status = req->err.status;
	bool missing;

	call_answered(c, &req->err);
	if (c->unknown.err.status != KV_OK &&
	    (status == KV_OK || status == KV_KEY_NOT_FOUND)) {
		settle(c, status == KV_OK ? &req->pair : NULL);
		return;
	}
	if (status == KV_UNKNOWN_OUTCOME && can_settle(c)) {
		begin_settling(c, &req->err);
		return;
	}
	if (status != KV_OK) {
		call_failed(c, &req->err);
		return;
	}
	missing = c->row->kind == CALL_EXISTS && !req->found;
	if (missing && call_try_other_name(c)) {
		return;
	}
	print_single(c);
	if (c->row->kind == CALL_DELETE && c->args->recursive) {
		call_count_left_out(c, false, end_recursive_delete);
	} else {
		call_end(c, missing ? CLI_DIFFERENT : CLI_OK);
	}
}

typedef int (*single_fn)(struct store *st, struct store_single *req);

static bool submit_single(struct cli_call *c, single_fn fn, struct kv_err *err)
{
	store_single_free(&c->single);
	c->deleted = 0;
	c->sent_ms = sched_now(c->loop.sched);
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

bool call_submit_get(struct cli_call *c, struct kv_err *err)
{
	return submit_single(c, store_get, err);
}

bool call_submit_put(struct cli_call *c, struct kv_err *err)
{
	return submit_single(c, store_put, err);
}

bool call_submit_delete(struct cli_call *c, struct kv_err *err)
{
	return submit_single(c, store_delete, err);
}

bool call_submit_exists(struct cli_call *c, struct kv_err *err)
{
	return submit_single(c, store_exists, err);
}
