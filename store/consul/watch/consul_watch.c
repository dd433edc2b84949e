/* consul_watch.c: answers the pulls of a watch; see consul_watch.h.
 *
 *   consul_changes --> first pull: index (and names) --> init batch
 *                  --> the plan has changes left: values of the next ones
 *                                                    --> batch
 *                  --> `want` is reached: progress report
 *                  --> pause, round --> watch_planned --> as above
 */
#include "store/consul/watch/consul_watch.h"

/* The shortest pause between two rounds. A round that received PAUSE_BYTES
 * bytes allows a millisecond of pause. */
#define PAUSE_MIN_MS 20
#define PAUSE_BYTES 1000
/* When rounds find nothing, a progress report is sent after this time. */
#define SILENCE_MS 5000
/* Changes in a batch, and bytes of their values that are aimed at. */
#define BATCH_ROWS 2048
#define BATCH_BYTES ((size_t)4 << 20)

static void step(struct consul_watch *cw);

static struct consul_watch **slot_of(struct store_watch *w)
{
	return w->impl;
}

/* ---- ends ---------------------------------------------------------------- */

/* Stops everything that is under way. A callback that the caller owes us still
 * comes. */
static void halt(struct consul_watch *cw)
{
	http_cancel(&cw->call);
	http_call_reset(&cw->call);
	fetch_cancel(&cw->fetch);
	section_probe_stop(cw);
	confirm_stop(cw);
	sched_timer_stop(&cw->pause);
	sched_timer_stop(&cw->quiet);
	store_batch_free(cw->batch);
	cw->batch = NULL;
}

static void free_watch(struct consul_watch *cw)
{
	names_free(&cw->known);
	names_free(&cw->gone);
	names_free(&cw->kept);
	names_free(&cw->fresh);
	kv_free(cw->plan);
	kv_free(cw->todo);
	kv_free(cw->items);
	kv_free(cw->ranges);
	ahead_clear(cw);
	arena_free(&cw->values);
	arena_free(&cw->arena);
	arena_free(&cw->after_arena);
	kv_free(cw);
}

void watch_ended(struct consul_watch *cw)
{
	PRE(cw->ended && !cw->known_reading);
	free_watch(cw);
}

void consul_unwatch(struct store_watch *w)
{
	struct consul_watch *cw = *slot_of(w);

	if (cw == NULL) {
		return;
	}
	halt(cw);
	*slot_of(w) = NULL;
	cw->ended = true;
	if (!cw->known_reading) {
		free_watch(cw);
	}
}

static void answer_pull(struct consul_watch *cw)
{
	struct store_next *next = cw->next;

	cw->next = NULL;
	store_done(&next->req);
}

/* PRE: there is a pull, as nothing runs without one. */
void watch_fail(struct consul_watch *cw, const struct kv_err *why)
{
	halt(cw);
	PRE(cw->next != NULL);
	cw->next->err = *why;
	answer_pull(cw);
}

void watch_fail_memory(struct consul_watch *cw)
{
	struct kv_err err;

	(void)kv_fail(&err, KV_NO_MEMORY, "consul: no memory for a watch");
	watch_fail(cw, &err);
}

void watch_fail_hidden(struct consul_watch *cw, struct slice key)
{
	const struct store_watch *w = cw->w;
	char text[SLICE_PRINT_MAX];
	struct kv_err err;

	(void)kv_fail_tagged(
	    &err, KV_DENIED, KV_TAG_RIGHTS, "consul: the token may not read %s",
	    w->key.n > 0 || w->dir.n > 0 ? "it"
					 : slice_print(key, text, sizeof text));
	watch_fail(cw, &err);
}

bool watch_same_epoch(struct consul_watch *cw, uint64_t epoch)
{
	struct kv_err err;

	if (cw->epoch == 0) {
		cw->epoch = epoch;
	}
	if (epoch == cw->epoch) {
		return true;
	}
	(void)kv_fail(&err, KV_NOT_REACHABLE,
		      "consul: the connection that the watch relied "
		      "on was lost");
	watch_fail(cw, &err);
	return false;
}

void watch_index_path(const struct consul_watch *cw, struct http_call *call)
{
	consul_index_path(cw->c, call, cw->one_key ? cw->w->key : cw->w->dir,
			  CONSUL_CONSISTENT);
}

bool watch_take_index(struct consul_watch *cw, struct http_call *call)
{
	if (http_check(call, true) != KV_OK) {
		watch_fail(cw, &call->err);
		return false;
	}
	if (!watch_same_epoch(cw, call->epoch)) {
		return false;
	}
	cw->global = call->head.index;
	cw->checked_ms = sched_now(cw->c->st->sched);
	http_call_reset(call);
	if (cw->global < cw->found_to) {
		watch_fail_went_back(cw, (struct slice){0});
		return false;
	}
	return true;
}

void consul_changes_cancel(struct store_next *req)
{
	struct store_watch *w = req->req.watch;
	struct consul_watch *cw = *slot_of(w);

	halt(cw);
	(void)kv_fail(&req->err, KV_CANCELED, "consul: the watch was canceled");
	answer_pull(cw);
}

/* ---- batches ------------------------------------------------------------- */

/* See `settled` in store_ops.h: does the watch know the tree as of `delivered`,
 * without help of the caller? */
static bool is_settled(const struct consul_watch *cw)
{
	bool known = cw->w->known == NULL || cw->known_read;
	bool own = cw->w->after == 0 || cw->resumed;
	bool exact = !cw->unsure && cw->kept.n == 0 && !cw->list_hides_keys;

	return own && known && exact && !cw->announce_gone &&
	       cw->plan_at == cw->plan_n && cw->delivered == cw->found_to;
}

/* Answers the pull with the batch, which stands for b->index. */
static void hand_out(struct consul_watch *cw, struct store_batch *b)
{
	uint64_t now = KV_MAX(cw->found_to, cw->global);

	consul_origin(cw->c, KV_MAX(now, b->index), cw->epoch, &b->origin);
	if (!b->partial) {
		cw->delivered = KV_MAX(cw->delivered, b->index);
	}
	if (b->n > 0) {
		b->rewritten = cw->announce_rewrite;
		cw->announce_rewrite = false;
	}
	b->settled = !b->partial && is_settled(cw);
	cw->handed_ms = sched_now(cw->c->st->sched);
	cw->next->batch = b;
	answer_pull(cw);
}

/* Answers the pull with a batch without changes. relisted: it says how many
 * keys are gone. */
static void hand_progress(struct consul_watch *cw, bool init, bool relisted)
{
	struct store_batch *b = store_batch_new();

	if (b == NULL) {
		watch_fail_memory(cw);
		return;
	}
	b->init = init;
	b->index = cw->delivered;
	if (relisted) {
		b->relisted = true;
		b->inferred_deletes = cw->gone_n;
		b->known_keys = cw->known_n;
	}
	hand_out(cw, b);
}

/* Was the key of a put deleted and created again since it was last seen? */
static bool is_recreated(const struct plan_row *r, const struct consul_item *it)
{
	return it != NULL && r->existed_at != 0 && it->created > r->existed_at;
}

/* Adds a row of the plan to the batch. `it`: the item with a put's value; NULL
 * for others. Returns NULL when memory is out. */
static struct store_change *add_change(struct consul_watch *cw, size_t *cap,
				       const struct plan_row *r,
				       const struct consul_item *it)
{
	struct store_batch *b = cw->batch;
	struct slice key = consul_relative(cw->c, &b->arena, plan_key(cw, r));
	struct store_change *ch;

	if (key.p == NULL) {
		return NULL;
	}
	ch = store_batch_add(b, cap, key,
			     it != NULL ? it->value : (struct slice){0});
	if (ch == NULL) {
		return NULL;
	}
	ch->action = r->kind == ROW_GONE ? STORE_DELETE : STORE_SET;
	ch->inferred = r->kind == ROW_GONE;
	ch->recreated = is_recreated(r, it);
	ch->unreadable =
	    r->kind == ROW_HIDDEN || (it != NULL && it->state == ITEM_HIDDEN);
	ch->index = r->index;
	if (it != NULL && !ch->unreadable) {
		ch->version.a = it->index;
		ch->leased = it->leased;
		ch->lease = it->lease;
		ch->any_lease = it->session.n > 0;
		if (it->flags != 0 && !store_carries_attrs(cw->c->st)) {
			ch->dropped = STORE_ATTR_FLAGS;
		}
		if (!consul_attrs(cw->c, &b->arena, &ch->attrs, it->flags)) {
			return NULL;
		}
	}
	return ch;
}

/* Sets the index that the batch stands for: that of its last change. When the
 * next batch has changes of the same index, this one is partial. */
static void set_end(struct consul_watch *cw, struct store_batch *b)
{
	bool all = cw->plan_at == cw->plan_n;
	uint64_t last = cw->plan[cw->plan_at - 1].index;

	b->index = all ? cw->found_to : last;
	b->partial = !all && cw->plan[cw->plan_at].index == last;
	if (b->partial) {
		/* The batch stands for the last index that is complete. */
		b->index = cw->delivered;
		for (size_t i = cw->batch_from; i < cw->plan_at; i++) {
			if (cw->plan[i].index < last) {
				b->index = cw->plan[i].index;
			}
		}
	}
	/* The rows that are missing in the batch may have been all others of
	 * the last index. */
	if (b->n > 0 && b->changes[b->n - 1].index <= b->index) {
		b->partial = false;
	}
	for (size_t i = 0; i < b->n; i++) {
		b->changes[i].tx_end =
		    i + 1 < b->n
			? b->changes[i].index != b->changes[i + 1].index
			: !b->partial;
	}
}

/* The key may have changed again, or been hidden, after the round that found
 * its change: the next round has to report that. */
static void note_read(struct consul_watch *cw, struct consul_name *name,
		      const struct consul_item *it)
{
	if (it->state == ITEM_HIDDEN) {
		name->index = NAME_HIDDEN;
		cw->unsure = cw->unsure || !it->refused;
	} else if (it->index != name->index) {
		name->index = 0;
		cw->unsure = true;
	}
}

static void on_values(struct fetch *f)
{
	struct consul_watch *cw =
	    kv_container_of(f, struct consul_watch, fetch);
	struct store_batch *b = cw->batch;
	size_t cap = 0;
	size_t k = 0;

	if (f->err.status != KV_OK) {
		watch_fail(cw, &f->err);
		return;
	}
	if (f->epoch != 0 && !watch_same_epoch(cw, f->epoch)) {
		return;
	}
	for (size_t i = cw->batch_from; i < cw->plan_at; i++) {
		const struct plan_row *r = &cw->plan[i];
		const struct consul_item *it =
		    r->kind == ROW_PUT ? &cw->items[k++] : NULL;

		/* The key is gone meanwhile: the next round reports it. */
		if (it != NULL && it->state == ITEM_MISSING) {
			continue;
		}
		if (it != NULL) {
			note_read(cw, &cw->known.names[r->pos], it);
		}
		if (add_change(cw, &cap, r, it) == NULL) {
			watch_fail_memory(cw);
			return;
		}
	}
	kv_free(cw->items);
	cw->items = NULL;
	arena_free(&cw->values); /* the batch has copies */
	set_end(cw, b);
	cw->batch = NULL;
	if (b->n == 0 && b->partial) {
		store_batch_free(b);
		step(cw);
		return;
	}
	if (b->partial) {
		cw->delivered = KV_MAX(cw->delivered, b->index);
	}
	hand_out(cw, b);
}

static const struct consul_item *item_at(const struct consul_watch *cw,
					 uint32_t pos)
{
	size_t i = 0;

	while (cw->items[i].pos != pos) {
		i++;
		PRE(i < cw->n_items);
	}
	return &cw->items[i];
}

/* Makes a batch of the whole plan, as the round has read the values. */
static void take_values(struct consul_watch *cw)
{
	struct consul_item *items = kv_calloc(cw->plan_n, sizeof *items);

	cw->has_values = false;
	cw->batch = store_batch_new();
	if (cw->batch == NULL || items == NULL) {
		kv_free(items);
		watch_fail_memory(cw);
		return;
	}
	cw->batch_from = 0;
	for (; cw->plan_at < cw->plan_n; cw->plan_at++) {
		items[cw->plan_at] = *item_at(cw, cw->plan[cw->plan_at].pos);
	}
	kv_free(cw->items);
	cw->items = items;
	on_values(&cw->fetch);
}

/* Reads the values of the plan's next changes. */
static void start_batch(struct consul_watch *cw)
{
	size_t rows = KV_MIN((size_t)BATCH_ROWS,
			     BATCH_BYTES / (cw->c->pair_size + 1) + 1);
	size_t to = KV_MIN(cw->plan_at + rows, cw->plan_n);
	size_t k = 0;

	cw->batch = store_batch_new();
	kv_free(cw->items);
	cw->items = kv_calloc(to - cw->plan_at, sizeof *cw->items);
	if (cw->batch == NULL || cw->items == NULL) {
		watch_fail_memory(cw);
		return;
	}
	cw->batch_from = cw->plan_at;
	for (; cw->plan_at < to; cw->plan_at++) {
		const struct plan_row *r = &cw->plan[cw->plan_at];

		if (r->kind == ROW_PUT) {
			cw->items[k].key = plan_key(cw, r);
			ahead_fill(cw, r->pos, &cw->items[k++]);
		}
	}
	cw->fetch = (struct fetch){.consul = cw->c,
				   .items = cw->items,
				   .n = k,
				   .kind = FETCH_GET,
				   .how = CONSUL_CONSISTENT,
				   .leases = store_tells_leases(cw->c->st),
				   .arena = &cw->values,
				   .done = on_values};
	fetch_start(&cw->fetch);
}

static void read_with_permit(struct store_watch *w)
{
	struct consul_watch *cw = *slot_of(w);

	if (cw->next != NULL) {
		start_batch(cw);
	}
}

static void maybe_start_batch(struct consul_watch *cw)
{
	size_t rows = KV_MIN(cw->plan_n - cw->plan_at, (size_t)BATCH_ROWS);
	size_t each = KV_MAX(cw->c->pair_size, WATCH_VALUE_GUESS);
	size_t bytes = cw->ahead.arena.total + rows * each;

	if (watch_may_hold(cw->w, bytes, read_with_permit)) {
		start_batch(cw);
	}
}

/* ---- the first batch ----------------------------------------------------- */

static void hand_first(struct consul_watch *cw)
{
	struct store_batch *b = cw->batch;

	cw->batch = NULL;
	cw->delivered = cw->found_to;
	cw->opened = true;
	b->init = true;
	b->index = cw->delivered;
	hand_out(cw, b);
}

static void on_pair(struct fetch *f)
{
	struct consul_watch *cw =
	    kv_container_of(f, struct consul_watch, fetch);
	struct consul_item *it = &cw->items[0];
	struct plan_row row = {0};
	struct store_change *ch;
	size_t cap = 0;

	if (f->err.status != KV_OK) {
		watch_fail(cw, &f->err);
		return;
	}
	if (!watch_same_epoch(cw, f->epoch)) {
		return;
	}
	if (it->state == ITEM_HIDDEN) {
		watch_fail_hidden(cw, it->key);
		return;
	}
	if (it->state == ITEM_HERE) {
		if (!names_add(&cw->known, cw->prefix, it->index)) {
			watch_fail_memory(cw);
			return;
		}
		row.index = it->index;
		ch = add_change(cw, &cap, &row, it);
		if (ch == NULL) {
			watch_fail_memory(cw);
			return;
		}
		ch->action = STORE_GET;
		ch->tx_end = true;
		cw->found_to = KV_MAX(cw->found_to, it->index);
	}
	hand_first(cw);
}

static void start_pair(struct consul_watch *cw)
{
	cw->batch = store_batch_new();
	cw->items = kv_calloc(1, sizeof *cw->items);
	if (cw->batch == NULL || cw->items == NULL) {
		watch_fail_memory(cw);
		return;
	}
	cw->items[0].key = cw->prefix;
	cw->fetch = (struct fetch){.consul = cw->c,
				   .items = cw->items,
				   .n = 1,
				   .kind = FETCH_GET,
				   .how = CONSUL_CONSISTENT,
				   .leases = store_tells_leases(cw->c->st),
				   .arena = &cw->batch->arena,
				   .done = on_pair};
	fetch_start(&cw->fetch);
}

static void opened(struct consul_watch *cw)
{
	cw->delivered = cw->found_to;
	cw->opened = true;
	hand_progress(cw, true, false);
}

static void on_first_names(struct http_call *call)
{
	struct consul_watch *cw = call->ctx;
	uint64_t index;

	if (names_taken(cw, call, &index) != KV_OK) {
		return;
	}
	cw->known = cw->fresh;
	cw->fresh = (struct consul_names){0};
	cw->list_index = index;
	cw->unsure = index > cw->found_to;
	opened(cw);
}

static void on_first_index(struct http_call *call)
{
	struct consul_watch *cw = call->ctx;
	uint64_t after = cw->w->after;
	struct kv_err err;

	if (http_check(call, true) != KV_OK) {
		watch_fail(cw, &call->err);
		return;
	}
	if (!watch_same_epoch(cw, call->epoch)) {
		return;
	}
	cw->global = KV_MAX(call->head.index, 1);
	cw->checked_ms = sched_now(cw->c->st->sched);
	http_call_reset(call);
	if (cw->global < after) {
		(void)kv_fail(&err, KV_HISTORY_LOST,
			      "consul: the store's index is older than the "
			      "index to resume from");
		watch_fail(cw, &err);
		return;
	}
	cw->found_to = after != 0 ? after : cw->global;
	if (after != 0) {
		cw->never_listed = cw->w->known == NULL || cw->one_key;
		opened(cw);
	} else if (cw->one_key) {
		start_pair(cw);
	} else {
		names_start(cw, 0, on_first_names);
	}
}

static void start_first(struct consul_watch *cw)
{
	watch_index_path(cw, &cw->call);
	cw->call.done = on_first_index;
	cw->call.ctx = cw;
	http_start(cw->c->http, &cw->call);
}

/* ---- pulls --------------------------------------------------------------- */

bool watch_take_want(struct consul_watch *cw)
{
	uint64_t want = cw->next->want;

	if (want <= cw->found_to || want == cw->tried_want) {
		return false;
	}
	cw->tried_want = want;
	return true;
}

static void on_pause(struct sched_timer *t)
{
	struct consul_watch *cw =
	    kv_container_of(t, struct consul_watch, pause);

	watch_round_start(cw, watch_take_want(cw));
}

static uint64_t pause_ms(const struct consul_watch *cw)
{
	uint64_t worth = cw->got_bytes / PAUSE_BYTES;

	return KV_MAX(KV_MIN(cw->took_ms, worth), PAUSE_MIN_MS);
}

/* Does the watch resume from keys that its caller knows, and that it has not
 * read yet? */
static bool resumes_from_known(const struct consul_watch *cw)
{
	return cw->w->known != NULL && !cw->known_read && cw->w->after != 0 &&
	       !cw->one_key;
}

/* Starts a round, after a pause that lets many changes share it. */
static void start_round(struct consul_watch *cw)
{
	struct sched *s = cw->c->st->sched;
	uint64_t due = cw->ended_ms + pause_ms(cw);
	uint64_t now = sched_now(s);

	ahead_clear(cw);
	watch_drained(cw->w);
	if (watch_take_want(cw)) {
		watch_round_start(cw, true);
	} else if (cw->ended_ms != 0 && now < due) {
		cw->pause.fire = on_pause;
		sched_timer_start(s, &cw->pause, due - now);
	} else if (cw->never_listed || resumes_from_known(cw)) {
		/* What is known is older than the store: it does not wait. */
		watch_round_start(cw, true);
	} else {
		watch_round_start(cw, false);
	}
}

void watch_planned(struct consul_watch *cw)
{
	uint64_t now = sched_now(cw->c->st->sched);
	/* Who resumes a watch waits for a batch after all was compared. */
	bool first = !cw->resumed && cw->w->after != 0;

	cw->resumed = true;
	cw->behind = false;
	if (cw->plan_n > 0) {
		step(cw);
		return;
	}
	cw->delivered = cw->found_to;
	store_watch_confirmed(cw->w, cw->unsure ? 0 : cw->delivered);
	if (first || (cw->next->want != 0 && cw->next->want <= cw->delivered) ||
	    now - cw->handed_ms > SILENCE_MS) {
		hand_progress(cw, false, false);
	} else {
		start_round(cw);
	}
}

void watch_quiet(struct consul_watch *cw)
{
	if (sched_now(cw->c->st->sched) - cw->handed_ms > SILENCE_MS) {
		hand_progress(cw, false, false);
	} else {
		start_round(cw);
	}
}

static void step(struct consul_watch *cw)
{
	if (!cw->opened) {
		start_first(cw);
	} else if (cw->announce_gone) {
		cw->announce_gone = false;
		hand_progress(cw, false, true);
	} else if (cw->plan_at < cw->plan_n && cw->has_values) {
		take_values(cw);
	} else if (cw->plan_at < cw->plan_n) {
		maybe_start_batch(cw);
	} else if (cw->next->want != 0 && cw->next->want <= cw->delivered) {
		hand_progress(cw, false, false);
	} else {
		start_round(cw);
	}
}

static struct consul_watch *new_watch(struct store_watch *w)
{
	struct consul *c = consul_of(w->store);
	struct consul_watch *cw = kv_calloc(1, sizeof *cw);

	if (cw == NULL) {
		return NULL;
	}
	cw->w = w;
	cw->c = c;
	cw->one_key = w->key.n > 0;
	cw->prefix = cw->one_key ? consul_stored(c, &cw->arena, w->key)
				 : consul_stored_dir(c, &cw->arena, w->dir);
	if (cw->prefix.p == NULL) {
		free_watch(cw);
		return NULL;
	}
	return cw;
}

int consul_changes(struct store_watch *w, struct store_next *req)
{
	struct consul_watch **slot = slot_of(w);

	if (*slot == NULL) {
		*slot = new_watch(w);
		if (*slot == NULL) {
			return kv_fail(&req->err, KV_NO_MEMORY,
				       "consul: no memory for a watch");
		}
	}
	consul_maybe_find_ops(consul_of(w->store));
	(*slot)->next = req;
	step(*slot);
	return KV_OK;
}
