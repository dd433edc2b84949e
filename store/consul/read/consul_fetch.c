/* consul_fetch.c: reads many keys by name, in transactions that run side by
 * side.
 *
 *   lane: [items from..to] --> txn --> all there: results
 *                           ^      `-> some missing or denied: marked --.
 *                           |------------------ the others again <------'
 *                           `-- half of them <-- too large, or its answer is
 *
 * If the server refuses a whole transaction, the names that are to blame count
 * as hidden (consul_search.h), and the others are read again.
 *
 * When one operation of a transaction fails, the answer has errors only. A
 * check uses that: its last operation always fails, and unchanged keys cost no
 * byte in the answer. */
#include "store/consul/read/consul_fetch.h"

#include <inttypes.h>

#include "store/base/log.h"

/* A transaction reads so many keys that their values should have fewer bytes.
 */
#define ANSWER_BYTES ((size_t)4 << 20)

static void on_answer(struct http_call *call);

/* Does the answer to a transaction without errors count? */
static bool wants_results(const struct fetch *f)
{
	return f->kind != FETCH_CHECK;
}

static void fail_fetch(struct fetch *f, const struct kv_err *why)
{
	if (f->err.status == KV_OK) {
		f->err = *why;
	}
}

static void fail_memory(struct fetch *f)
{
	struct kv_err err;

	(void)kv_fail(&err, KV_NO_MEMORY, "consul: no memory for a read");
	fail_fetch(f, &err);
}

static void note_epoch(struct fetch *f, uint64_t epoch)
{
	f->epoch = f->epoch == 0 ? epoch : KV_MIN(f->epoch, epoch);
}

static void hide_refused(struct consul_item *it)
{
	it->state = ITEM_HIDDEN;
	it->refused = true;
}

static void hide_known_refusals(struct fetch_lane *lane)
{
	struct fetch *f = lane->fetch;

	for (size_t i = lane->from; i < lane->to; i++) {
		struct consul_item *it = &f->items[i];

		if (it->state == ITEM_UNKNOWN &&
		    consul_refuses_read(f->consul, it->key)) {
			hide_refused(it);
			/* The fetch may end without any request. */
			note_epoch(f, f->consul->http->epoch);
		}
	}
}

/* How many items one transaction may read. */
static size_t lane_limit(const struct fetch *f)
{
	size_t ops = f->consul->txn_ops;
	size_t size = f->consul->pair_size;

	if (f->kind == FETCH_CHECK) {
		return ops - 1;
	}
	if (f->kind == FETCH_GET && size > ANSWER_BYTES / ops) {
		ops = KV_MAX(ANSWER_BYTES / size, 1);
	}
	return ops;
}

static void add_item(struct fetch *f, struct consul_buf *b,
		     const struct consul_item *it)
{
	struct txn_op op = {.verb = "get", .key = it->key};

	if (f->kind != FETCH_GET) {
		op.verb = "check-index";
		op.has_index = true;
		op.index = it->expect != 0 ? it->expect : TXN_NO_INDEX;
	}
	txn_add(b, &op);
}

/* Sends a transaction for the lane's items whose state is not known yet. False:
 * there are none. */
static bool send_lane(struct fetch_lane *lane)
{
	struct fetch *f = lane->fetch;
	struct http_call *call = &lane->call;
	const struct consul_item *last = NULL;
	size_t n = 0;

	hide_known_refusals(lane);
	txn_begin(&call->body);
	for (size_t i = lane->from; i < lane->to; i++) {
		if (f->items[i].state == ITEM_UNKNOWN) {
			n++;
			last = &f->items[i];
			add_item(f, &call->body, last);
		}
	}
	if (last == NULL) {
		buf_free(&call->body);
		return false;
	}
	if (f->kind == FETCH_CHECK) {
		txn_add(&call->body,
			&(struct txn_op){.verb = "check-index",
					 .key = last->key,
					 .has_index = true,
					 .index = TXN_NO_INDEX + 1});
	}
	txn_end(&call->body);
	consul_txn_path(f->consul, &call->path, f->how);
	call->values = true;
	call->max_reply = n == 1 ? CONSUL_MAX_PAIR : 0;
	if (f->max_reply != 0) {
		call->max_reply = f->max_reply;
	}
	call->done = on_answer;
	call->ctx = lane;
	http_start(f->consul->http, call);
	return true;
}

static size_t item_bytes(const struct consul_item *it)
{
	return it->key.n * 2 + CONSUL_OP_BYTES;
}

static bool has_enough(const struct fetch *f)
{
	return f->max_bytes > 0 && f->bytes >= f->max_bytes;
}

/* Gives the lane its next items. False: there are none left. */
static bool next_items(struct fetch_lane *lane)
{
	struct fetch *f = lane->fetch;
	size_t limit = lane_limit(f);
	size_t bytes = 0;

	if (has_enough(f)) {
		return false;
	}
	lane->from = f->next;
	while (f->next < f->n && f->next - lane->from < limit) {
		bytes += item_bytes(&f->items[f->next]);
		if (f->next > lane->from && bytes > f->consul->max_read) {
			break;
		}
		f->next++;
	}
	lane->to = lane->end = f->next;
	return lane->from < lane->to;
}

/* Sends the lane's next transaction. False: nothing of its items is left to
 * read. */
static bool ask_lane(struct fetch_lane *lane)
{
	while (!send_lane(lane)) {
		if (lane->to == lane->end || has_enough(lane->fetch)) {
			return false;
		}
		lane->from = lane->to;
		lane->to =
		    KV_MIN(lane->end, lane->from + lane_limit(lane->fetch));
	}
	return true;
}

/* The answer was too long: reads fewer items at a time. When it was a single
 * one, the item counts as hidden, as nobody can read it. */
static void ask_fewer(struct fetch_lane *lane)
{
	struct consul *c = lane->fetch->consul;
	size_t n = lane->to - lane->from;

	if (n > 1) {
		lane->to = lane->from + n / 2;
		c->pair_size = KV_MAX(c->pair_size, HTTP_REPLY_MAX / n);
		return;
	}
	lane->fetch->items[lane->from].state = ITEM_HIDDEN;
	LOG_WARN_ONCE("consul: a value is too large to be copied",
		      LOG_B("key", lane->fetch->items[lane->from].key),
		      LOG_U("most", CONSUL_MAX_VALUE));
}

/* Gives a free lane items, and sends its transaction. False: there are none
 * left. */
static bool start_lane(struct fetch_lane *lane)
{
	while (next_items(lane)) {
		if (ask_lane(lane)) {
			lane->fetch->busy++;
			return true;
		}
	}
	return false;
}

static void start_lanes(struct fetch *f)
{
	f->next = 0;
	f->bytes = 0;
	for (size_t i = 0; i < FETCH_LANES; i++) {
		if (!start_lane(&f->lanes[i])) {
			break;
		}
	}
}

static void stop_lanes(struct fetch *f)
{
	for (size_t i = 0; i < FETCH_LANES; i++) {
		http_cancel(&f->lanes[i].call);
		http_call_reset(&f->lanes[i].call);
		search_free(f->lanes[i].search);
		f->lanes[i].search = NULL;
	}
	http_cancel(&f->sessions_call);
	http_call_reset(&f->sessions_call);
	fetch_stop_garbled(f);
	f->busy = 0;
	sched_unpost(&f->task);
}

/* ---- answers ------------------------------------------------------------- */

/* Finds the item of the transaction's operation number `op`. NULL: there is
 * none. */
static struct consul_item *item_of(struct fetch_lane *lane, size_t op)
{
	struct consul_item *items = lane->fetch->items;

	for (size_t i = lane->from; i < lane->to; i++) {
		if (items[i].state == ITEM_UNKNOWN && op-- == 0) {
			return &items[i];
		}
	}
	return NULL;
}

static void fail_text(struct fetch *f, int status, const char *what,
		      struct slice text)
{
	char shown[SLICE_PRINT_MAX];
	struct kv_err err;

	(void)kv_fail(&err, status, "consul: %s: %s", what,
		      slice_print(text, shown, sizeof shown));
	fail_fetch(f, &err);
}

static void take_error(struct fetch *f, struct consul_item *it,
		       const struct txn_error *e)
{
	if (e->trouble == TXN_MISSING) {
		it->state = ITEM_MISSING;
	} else if (e->trouble == TXN_DENIED) {
		it->state = ITEM_HIDDEN;
	} else if (e->trouble == TXN_OTHER && f->kind != FETCH_GET &&
		   e->index != 0) {
		it->state = ITEM_HERE;
		it->index = e->index;
	} else {
		fail_text(f, KV_BROKEN, "a read is refused", e->text);
	}
}

/* When one operation is denied, the server does not answer the others. */
static bool has_denied(const struct txn_answer *in)
{
	for (size_t i = 0; i < in->n_errors; i++) {
		if (in->errors[i].trouble == TXN_DENIED) {
			return true;
		}
	}
	return false;
}

/* Finds all items before it changes one: item_of counts those whose state is
 * not known. */
static void take_errors(struct fetch_lane *lane, const struct txn_answer *in,
			struct arena *a)
{
	struct fetch *f = lane->fetch;
	struct consul_item **items =
	    arena_alloc(a, (in->n_errors + 1) * sizeof(*items));
	size_t n_answered = 0;

	if (items == NULL) {
		fail_memory(f);
		return;
	}
	for (size_t i = 0; i < in->n_errors; i++) {
		items[i] = item_of(lane, in->errors[i].op);
	}
	for (size_t i = 0; i < in->n_errors; i++) {
		if (items[i] != NULL) {
			take_error(f, items[i], &in->errors[i]);
			n_answered++;
		} else if (wants_results(f)) {
			fail_text(f, KV_BROKEN, "a read is refused",
				  in->errors[i].text);
		}
	}
	if (n_answered == 0 && has_denied(in)) {
		/* else the same transaction would be sent again for ever */
		fail_text(f, KV_DENIED, "a read is refused",
			  in->errors[0].text);
	}
}

/* A check was answered, and only the operation that always fails has: the other
 * keys are unchanged. */
static void take_same(struct fetch_lane *lane)
{
	for (size_t i = lane->from; i < lane->to; i++) {
		struct consul_item *it = &lane->fetch->items[i];

		if (it->state == ITEM_UNKNOWN && it->expect != 0) {
			it->state = ITEM_SAME;
			it->index = it->expect;
		} else if (it->state == ITEM_UNKNOWN) {
			fail_text(lane->fetch, KV_BROKEN,
				  "a check that must fail has passed", it->key);
		}
	}
}

void fetch_take(struct consul *c, struct consul_item *it,
		const struct txn_entry *e)
{
	it->state = ITEM_HERE;
	it->index = e->index;
	it->session = e->session;
	it->was_locked = e->was_locked;
	it->created = e->created;
	it->flags = e->flags;
	it->value = e->value;
	c->pair_size = c->pair_size - c->pair_size / 8 + (e->value.n + 8) / 8;
}

static void take_entry(struct fetch *f, struct consul_item *it,
		       const struct txn_entry *e)
{
	if (f->kind == FETCH_HOLDER) {
		it->state = ITEM_SAME;
		it->index = e->index;
		it->flags = e->flags;
		it->session = e->session;
		return;
	}
	fetch_take(f->consul, it, e);
	f->bytes += e->value.n;
}

/* Results are in the order of the operations. A key that exists and may not be
 * read is left out of them. */
static void take_entries(struct fetch_lane *lane, const struct txn_answer *in)
{
	struct fetch *f = lane->fetch;
	size_t k = 0;

	for (size_t i = lane->from; i < lane->to && k < in->n_entries; i++) {
		struct consul_item *it = &f->items[i];

		if (it->state == ITEM_UNKNOWN &&
		    slice_eq(it->key, in->entries[k].key)) {
			take_entry(f, it, &in->entries[k++]);
		}
	}
	if (k < in->n_entries) {
		fail_text(
		    f, KV_BROKEN,
		    "a response contains something that was not requested",
		    in->entries[k].key);
	}
	for (size_t i = lane->from; i < lane->to; i++) {
		if (f->items[i].state == ITEM_UNKNOWN) {
			f->items[i].state = ITEM_HIDDEN;
		}
	}
}

static void take_answer(struct fetch_lane *lane)
{
	struct fetch *f = lane->fetch;
	struct arena scratch = {0};
	struct arena *a = wants_results(f) ? f->arena : &scratch;
	struct http_call *call = &lane->call;
	struct txn_answer in;
	struct kv_err err = {0};

	if (txn_parse(a, slice_of(call->reply.p, call->reply.n), &in, &err) !=
	    KV_OK) {
		fail_fetch(f, &err);
	} else if (in.n_errors > 0) {
		take_errors(lane, &in, a);
		if (f->kind == FETCH_CHECK && f->err.status == KV_OK &&
		    !has_denied(&in)) {
			take_same(lane);
		}
	} else if (wants_results(f)) {
		take_entries(lane, &in);
	} else {
		fail_text(f, KV_BROKEN, "a check that must fail has passed",
			  slice_of(call->reply.p, KV_MIN(call->reply.n, 80)));
	}
	arena_free(&scratch);
}

/* The request was too large: reads half as many items. The limit follows from
 * what was sent, because several lanes may be refused at the same time. */
static void split_request(struct fetch_lane *lane)
{
	struct consul *c = lane->fetch->consul;
	struct consul_item *first = &lane->fetch->items[lane->from];
	size_t n = lane->to - lane->from;

	if (n == 1) {
		consul_note_refused(c, first->key, true);
		hide_refused(first);
		return;
	}
	if (http_excess_of(&lane->call) == HTTP_EXCESS_OPS) {
		consul_set_ops(c, CONSUL_OPS_OLD);
	} else {
		c->max_read = KV_MIN(c->max_read, lane->call.body_bytes / 2);
	}
	lane->to = lane->from + n / 2;
}

/* No lane has anything left to do. */
static void maybe_done(struct fetch *f)
{
	if (f->err.status != KV_OK || !f->leases || !wants_results(f) ||
	    fetch_sessions(f)) {
		fetch_find_garbled(f);
	}
}

void fetch_sessions_done(struct fetch *f)
{
	if (f->err.status == KV_OK) {
		start_lanes(f);
	}
	if (f->busy == 0) {
		maybe_done(f);
	}
}

/* The lane's transaction has been dealt with. */
static void continue_lane(struct fetch_lane *lane)
{
	struct fetch *f = lane->fetch;

	f->busy--;
	http_call_reset(&lane->call);
	if (f->err.status == KV_OK) {
		if (ask_lane(lane)) {
			f->busy++;
		} else {
			(void)start_lane(lane);
		}
	} else {
		stop_lanes(f);
	}
	if (f->busy == 0) {
		maybe_done(f);
	}
}

static void on_searched(struct name_search *s)
{
	struct fetch_lane *lane = s->ctx;
	struct fetch *f = lane->fetch;

	if (s->err.status != KV_OK) {
		fail_fetch(f, &s->err);
	}
	for (size_t i = 0; i < s->n; i++) {
		if (s->suspects[i].refused) {
			hide_refused(&f->items[s->suspects[i].pos]);
		}
	}
	search_free(s);
	lane->search = NULL;
	continue_lane(lane);
}

static void search_lane(struct fetch_lane *lane)
{
	struct fetch *f = lane->fetch;
	struct name_search *s = search_new(f->consul, lane->to - lane->from);

	if (s == NULL) {
		fail_memory(f);
		continue_lane(lane);
		return;
	}
	for (size_t i = lane->from; i < lane->to; i++) {
		if (f->items[i].state == ITEM_UNKNOWN) {
			s->suspects[s->n++] =
			    (struct suspect){.verb = "check-index",
					     .key = f->items[i].key,
					     .pos = i};
		}
	}
	s->how = f->how;
	s->done = on_searched;
	s->ctx = lane;
	lane->search = s;
	search_start(s, &lane->call);
}

static void on_answer(struct http_call *call)
{
	struct fetch_lane *lane = call->ctx;
	struct fetch *f = lane->fetch;

	note_epoch(f, call->epoch);
	if (http_is_refused(call)) {
		search_lane(lane);
		return;
	}
	if (http_excess_of(call) != HTTP_EXCESS_NONE) {
		split_request(lane);
	} else if (call->too_long && f->max_reply != 0) {
		f->too_long = true;
		fail_fetch(f, &call->err);
	} else if (call->too_long && f->kind == FETCH_GET) {
		ask_fewer(lane);
	} else if (call->code == 409 && call->err.status == KV_OK) {
		take_answer(lane);
	} else if (http_check(call, false) != KV_OK) {
		fail_fetch(f, &call->err);
	} else {
		take_answer(lane);
	}
	continue_lane(lane);
}

static void run_done(struct sched_task *task)
{
	maybe_done(kv_container_of(task, struct fetch, task));
}

void fetch_start(struct fetch *f)
{
	f->busy = 0;
	f->session_tries = 0;
	f->epoch = 0;
	f->too_long = false;
	f->task.run = run_done;
	kv_err_clear(&f->err);
	for (size_t i = 0; i < FETCH_LANES; i++) {
		f->lanes[i].fetch = f;
	}
	start_lanes(f);
	if (f->busy == 0) {
		sched_post(f->consul->st->sched, &f->task);
	}
}

void fetch_cancel(struct fetch *f)
{
	if (f->consul != NULL) {
		stop_lanes(f);
	}
}
