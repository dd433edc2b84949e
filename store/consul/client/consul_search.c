/* consul_search.c: finds the names that made a server refuse a transaction. */
#include "store/consul/client/consul_search.h"

#include "store/base/log.h"

static void add_trial(struct name_search *s, const char *verb, struct slice key)
{
	txn_add(&s->call.body, &(struct txn_op){.verb = verb,
						.key = key,
						.has_index = true,
						.index = TXN_NO_INDEX});
}

static void add_plain_name(struct name_search *s)
{
	struct arena scratch = {0};
	struct slice name = consul_plain_name(s->consul, &scratch);

	if (name.p == NULL) {
		s->call.body.failed = true;
	} else {
		add_trial(s, s->suspects[s->from].verb, name);
	}
	arena_free(&scratch);
}

static void send_trial(struct name_search *s)
{
	PRE(s->width > 0 && s->from + s->width <= s->n);
	http_call_reset(&s->call);
	txn_begin(&s->call.body);
	if (s->fence.verb != NULL) {
		txn_add(&s->call.body, &s->fence);
	}
	if (s->step == SEARCH_PLAIN) {
		add_plain_name(s);
	} else {
		for (size_t i = s->from; i < s->from + s->width; i++) {
			add_trial(s, s->suspects[i].verb, s->suspects[i].key);
		}
	}
	txn_end(&s->call.body);
	consul_txn_path(s->consul, &s->call.path, s->how);
	http_start(s->consul->http, &s->call);
}

/* The current suspects are settled. Goes on with the next `width`. */
static void advance(struct name_search *s, size_t width)
{
	s->step = SEARCH_HALVING;
	s->from += s->width;
	s->width = KV_MIN(width, s->n - s->from);
}

static void blame(struct name_search *s)
{
	struct suspect *it = &s->suspects[s->from];

	it->refused = true;
	kv_err_clear(&s->err);
	consul_note_refused(s->consul, it->key, s->how != CONSUL_WRITE);
	LOG_WARN_ONCE("consul: the server refuses a key's name",
		      LOG_B("key", it->key), LOG_S("error", s->call.err.text));
}

static void take_acceptance(struct name_search *s)
{
	if (s->step == SEARCH_PLAIN) {
		s->step = SEARCH_ONCE_MORE;
	} else {
		advance(s, 2 * s->width);
	}
}

static void take_refusal(struct name_search *s)
{
	if (s->step == SEARCH_ONCE_MORE) {
		blame(s);
		advance(s, 1); /* its neighbours often have similar names */
	} else if (s->width == 1) {
		s->step = SEARCH_PLAIN;
	} else {
		s->width /= 2;
	}
}

static void on_trial(struct http_call *call)
{
	struct name_search *s = call->ctx;
	bool is_refused = http_is_refused(call);
	bool has_rolled_back = call->err.status == KV_OK && call->code == 409;

	if (has_rolled_back || http_check(call, false) == KV_OK) {
		take_acceptance(s);
	} else if (is_refused && s->step != SEARCH_PLAIN) {
		take_refusal(s);
	} else {
		s->err = call->err;
		s->done(s);
		return;
	}
	if (s->from < s->n) {
		send_trial(s);
	} else {
		s->done(s);
	}
}

struct name_search *search_new(struct consul *c, size_t most)
{
	struct name_search *s =
	    kv_calloc(1, sizeof *s + most * sizeof *s->suspects);

	if (s != NULL) {
		s->consul = c;
		s->call.done = on_trial;
		s->call.ctx = s;
	}
	return s;
}

void search_start(struct name_search *s, struct http_call *refused)
{
	int status = http_check(refused, false);

	PRE(status != KV_OK);
	s->err = refused->err;
	s->width = (s->n + 1) / 2;
	send_trial(s);
}

void search_free(struct name_search *s)
{
	if (s != NULL) {
		http_cancel(&s->call);
		http_call_reset(&s->call);
		kv_free(s);
	}
}
