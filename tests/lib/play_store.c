/* play_store.c: a backend for tests of watches, which answers when and how the
 * test says. */
#include "tests/lib/play_store.h"

#include <stdio.h>
#include <stdlib.h>

struct play *play_of(struct store *st)
{
	return st->impl;
}

static struct play *play_of_watch(const struct play_watch *pw)
{
	return pw->w->store->impl;
}

struct slice play_key(unsigned key, char buf[16])
{
	(void)snprintf(buf, 16, "/d/%02u", key);
	return slice_str(buf);
}

bool play_at(const struct play *p, unsigned key, uint64_t index,
	     uint64_t *changed)
{
	for (size_t i = p->n_log; i > 0; i--) {
		const struct play_event *e = &p->log[i - 1];

		if (e->key == key && e->index <= index) {
			*changed = e->index;
			return e->present;
		}
	}
	*changed = 0;
	return false;
}

/* ---- the history --------------------------------------------------------- */

void play_write(struct store *st, size_t n)
{
	struct play *p = play_of(st);
	unsigned first = (unsigned)sim_below(&p->rand, PLAY_KEYS);

	PRE(n >= 1 && n <= PLAY_KEYS && p->n_log + n <= PLAY_LOG);
	p->index++;
	for (size_t i = 0; i < n; i++) {
		struct play_event *e = &p->log[p->n_log];
		uint64_t changed;

		e->index = p->index;
		e->key = (first + (unsigned)i) % PLAY_KEYS;
		e->present = !play_at(p, e->key, p->index, &changed) ||
			     sim_chance(&p->rand, 1, 2);
		e->tx_end = i + 1 == n;
		p->n_log++;
	}
}

void play_write_elsewhere(struct store *st)
{
	play_of(st)->index++;
}

void play_cut(struct store *st)
{
	play_of(st)->epoch++;
}

static void set_origin(const struct play_watch *pw, struct store_batch *b)
{
	(void)snprintf(b->origin.identity, sizeof b->origin.identity, "play");
	b->origin.index = play_of_watch(pw)->index;
	b->origin.epoch = pw->epoch;
}

/* ---- answers ------------------------------------------------------------- */

static void answer_err(struct play_watch *pw, int status)
{
	struct store_next *next = pw->next;

	pw->next = NULL;
	(void)kv_fail(&next->err, status, "play");
	store_done(&next->req);
}

static void answer(struct play_watch *pw, struct store_batch *b)
{
	struct store_next *next = pw->next;

	pw->next = NULL;
	set_origin(pw, b);
	next->batch = b;
	store_done(&next->req);
}

static bool add(struct play_watch *pw, struct store_batch *b, size_t *cap,
		const struct play_told *t)
{
	struct play *p = play_of_watch(pw);
	struct store_change *c;
	char key[16];
	char value[4096];
	size_t n = p->value_size;

	(void)snprintf(value, sizeof value, "%llu",
		       (unsigned long long)t->index);
	n = n == 0 ? strlen(value) : KV_MIN(n, sizeof value);
	c = store_batch_add(b, cap, play_key(t->key, key),
			    slice_of(value, t->present ? n : 0));
	if (c == NULL) {
		return false;
	}
	c->action = t->present ? STORE_SET : STORE_DELETE;
	c->index = t->index;
	c->version.a = t->present ? t->index : 0;
	return true;
}

/* ---- told ---------------------------------------------------------------- */

/* Fills b with the next events; false: no memory. */
static bool fill_told(struct play_watch *pw, struct store_batch *b)
{
	struct play *p = play_of_watch(pw);
	size_t most = (size_t)sim_range(&p->rand, 1, 6);
	size_t at = pw->at, cap = 0;

	for (; at < p->n_log && b->n < most; at++) {
		const struct play_event *e = &p->log[at];
		struct play_told t = {e->key, e->index, e->present};

		if (e->index <= pw->position) {
			continue;
		}
		if (!add(pw, b, &cap, &t)) {
			return false;
		}
		b->changes[b->n - 1].tx_end = e->tx_end;
	}
	pw->at = at;
	b->partial = b->n > 0 && !b->changes[b->n - 1].tx_end;
	if (!b->partial && at == p->n_log && sim_chance(&p->rand, 1, 2)) {
		pw->position = p->index;
	} else {
		for (size_t i = 0; i < b->n; i++) {
			if (b->changes[i].tx_end) {
				pw->position = b->changes[i].index;
			}
		}
	}
	b->index = pw->position;
	return true;
}

static bool has_told(const struct play_watch *pw)
{
	const struct play *p = play_of_watch(pw);

	return p->n_log > 0 && p->log[p->n_log - 1].index > pw->position &&
	       pw->at < p->n_log;
}

/* ---- inferred ------------------------------------------------------------ */

static void look(struct play_seen *out, const struct play *p)
{
	for (unsigned k = 0; k < PLAY_KEYS; k++) {
		out[k] = (struct play_seen){0};
		out[k].there = play_at(p, k, p->index, &out[k].index);
	}
}

static int by_index(const void *a, const void *b)
{
	const struct play_told *x = a, *y = b;

	return x->index < y->index ? -1 : x->index > y->index;
}

static void tell(struct play_watch *pw, unsigned key, uint64_t index,
		 bool present)
{
	pw->queue[pw->n_queue++] = (struct play_told){key, index, present};
}

/* What became of a name since the list was made. */
static void compare(struct play_watch *pw, unsigned k,
		    const struct play_seen *now)
{
	struct play_seen *was = &pw->known[k], *name = &pw->names[k];
	bool knew = was->there && !was->dead;

	if (name->there && now->there && !knew && now->index <= pw->position) {
		return; /* the caller did not know it: it was there */
	}
	if (name->there && now->there) {
		if (!knew || was->index != now->index) {
			/* Newer than the list: once more by the next look. */
			bool newer = now->index > pw->listed;

			tell(pw, k, newer ? pw->listed : now->index, true);
			name->index = newer ? 0 : now->index;
			pw->unsure = pw->unsure || newer;
		}
	} else if (name->there && !knew) {
		name->dead = true; /* the next list lacks it */
		pw->unsure = true;
	} else if (name->there) {
		name->index = was->index; /* the next look tells */
	} else if (knew && !now->there) {
		tell(pw, k, pw->listed, false);
		pw->n_deletes++;
	} else if (knew) {
		/* There again: still known, told as changed by the next. */
		*name = *was;
		name->index = 0;
		pw->unsure = true;
	}
}

static void end_look(struct play_watch *pw)
{
	const struct play *p = play_of_watch(pw);
	struct play_seen now[PLAY_KEYS];

	look(now, p);
	pw->looking = false;
	pw->n_queue = pw->queue_at = 0;
	pw->n_deletes = pw->n_known = 0;
	pw->unsure = false;
	for (unsigned k = 0; k < PLAY_KEYS; k++) {
		pw->n_known += pw->known[k].there && !pw->known[k].dead;
		compare(pw, k, &now[k]);
	}
	qsort(pw->queue, pw->n_queue, sizeof pw->queue[0], by_index);
	pw->announce = pw->n_deletes > 0;
	memcpy(pw->known, pw->names, sizeof pw->known);
	pw->own = true;
}

/* The next piece; false: no memory. */
static bool fill_queue(struct play_watch *pw, struct store_batch *b)
{
	struct play *p = play_of_watch(pw);
	size_t most = (size_t)sim_range(&p->rand, 1, 4), cap = 0;
	size_t i;

	if (pw->announce) {
		pw->announce = false;
		b->relisted = true;
		b->inferred_deletes = pw->n_deletes;
		b->known_keys = pw->n_known;
		b->index = pw->position;
		b->settled = p->always_settled;
		return true;
	}
	for (; pw->queue_at < pw->n_queue && b->n < most; pw->queue_at++) {
		const struct play_told *t = &pw->queue[pw->queue_at];

		if (!add(pw, b, &cap, t)) {
			return false;
		}
		b->changes[b->n - 1].inferred = !t->present;
	}
	for (i = 0; i < b->n; i++) {
		b->changes[i].tx_end =
		    i + 1 < b->n
			? b->changes[i].index != b->changes[i + 1].index
			: true;
	}
	if (pw->queue_at == pw->n_queue) {
		pw->position = KV_MAX(pw->position, pw->listed);
		b->settled = pw->own && !pw->unsure;
	} else {
		uint64_t next = pw->queue[pw->queue_at].index;

		b->partial = b->changes[b->n - 1].index == next;
		b->changes[b->n - 1].tx_end = !b->partial;
		for (i = 0; i < b->n; i++) {
			if (b->changes[i].index < next) {
				pw->position =
				    KV_MAX(pw->position, b->changes[i].index);
			}
		}
	}
	b->index = pw->position;
	b->settled = b->settled || (p->always_settled && !b->partial);
	return true;
}

/* ---- steps --------------------------------------------------------------- */

/* Where a caller says what it knows, that is all there was as of `after`, but
 * for what the caller leaves out: the odd keys. */
static void take_known(struct play_watch *pw)
{
	const struct play *p = play_of_watch(pw);

	for (unsigned k = 0; k < PLAY_KEYS; k++) {
		pw->known[k].there = k % 2 == 0 && play_at(p, k, pw->w->after,
							   &pw->known[k].index);
	}
}

static bool open_watch(struct play_watch *pw)
{
	struct play *p = play_of_watch(pw);
	struct store_batch *b;

	if (pw->w->after > p->index ||
	    (pw->w->after != 0 && pw->w->after < p->compacted)) {
		answer_err(pw, KV_HISTORY_LOST);
		return true;
	}
	b = store_batch_new();
	if (b == NULL) {
		answer_err(pw, KV_NO_MEMORY);
		return true;
	}
	pw->opened = true;
	pw->position = pw->w->after != 0 ? pw->w->after : p->index;
	if (!p->told && pw->w->after == 0) {
		look(pw->known, p);
		pw->own = true;
		b->settled = true;
	} else if (!p->told) {
		take_known(pw);
	}
	b->init = true;
	b->index = pw->position;
	answer(pw, b);
	return true;
}

static bool tell_next(struct play_watch *pw)
{
	struct play *p = play_of_watch(pw);
	struct store_batch *b = store_batch_new();

	if (b == NULL || !(p->told ? fill_told(pw, b) : fill_queue(pw, b))) {
		store_batch_free(b);
		answer_err(pw, KV_NO_MEMORY);
		return true;
	}
	answer(pw, b);
	return true;
}

static bool wants(const struct play_watch *pw)
{
	return pw->next->want != 0 && pw->next->want <= pw->position;
}

/* A watch that is asked gets on; false: it has nothing to do. */
static bool get_on(struct play_watch *pw)
{
	struct play *p = play_of_watch(pw);
	bool wanted = pw->next->want != 0 && pw->next->want <= p->index;

	if (pw->epoch != p->epoch) {
		answer_err(pw, KV_NOT_REACHABLE);
		return true;
	}
	if (!pw->opened) {
		return open_watch(pw);
	}
	if (p->told) {
		if (wanted && !has_told(pw)) {
			pw->position = p->index;
		}
		return (has_told(pw) || wants(pw)) && tell_next(pw);
	}
	/* `want` may change during a look, which must end first. */
	if (pw->announce || pw->queue_at < pw->n_queue ||
	    (wants(pw) && !pw->looking)) {
		return tell_next(pw);
	}
	if (pw->looking) {
		end_look(pw);
		return pw->n_queue == 0 && !wanted
			   ? (pw->position = pw->listed, true)
			   : tell_next(pw);
	}
	if (p->n_log > 0 && (p->log[p->n_log - 1].index > pw->position ||
			     !pw->own || pw->unsure || wanted)) {
		look(pw->names, p);
		pw->listed = p->index;
		pw->looking = true;
		return true;
	}
	return false;
}

bool play_step(struct store *st)
{
	struct play *p = play_of(st);
	size_t from =
	    p->n_watches == 0 ? 0 : (size_t)sim_below(&p->rand, p->n_watches);

	for (size_t i = 0; i < p->n_watches; i++) {
		struct play_watch *pw = p->watches[(from + i) % p->n_watches];

		if (pw->next != NULL && get_on(pw)) {
			return true;
		}
	}
	return false;
}

/* ---- the backend --------------------------------------------------------- */

static int changes(struct store_watch *w, struct store_next *req)
{
	struct play *p = play_of(w->store);
	struct play_watch *pw = w->impl;

	if (p->refuse > 0 && sim_chance(&p->rand, p->refuse, 1000)) {
		return kv_fail(&req->err, KV_NO_MEMORY, "play: refused");
	}
	if (!pw->counted) {
		PRE(p->n_watches < PLAY_WATCHES);
		pw->w = w;
		pw->counted = true;
		pw->epoch = p->epoch;
		p->watches[p->n_watches++] = pw;
		p->opened++;
	}
	PRE(pw->next == NULL);
	pw->next = req;
	if (sim_chance(&p->rand, 1, 8)) {
		(void)get_on(pw); /* from inside the call */
	}
	return KV_OK;
}

static void unwatch(struct store_watch *w)
{
	struct play *p = play_of(w->store);
	struct play_watch *pw = w->impl;
	size_t i = 0;

	PRE(pw->next == NULL);
	if (!pw->counted) {
		return;
	}
	while (p->watches[i] != pw) {
		i++;
	}
	p->watches[i] = p->watches[--p->n_watches];
}

static void cancel(struct store *st KV_UNUSED, struct store_req *req)
{
	struct play_watch *pw = req->watch->impl;

	if (pw->next != NULL) {
		answer_err(pw, KV_CANCELED);
	}
}

static int scan(struct store *st KV_UNUSED, struct store_scan *req)
{
	return kv_fail(&req->err, KV_CALL_NOT_SUPPORTED, "play: no scans");
}

static int no_write(struct store *st KV_UNUSED, struct store_write *req)
{
	return kv_fail(&req->err, KV_CALL_NOT_SUPPORTED, "play: no writes");
}

static int open_play(struct store *st, struct kv_err *err KV_UNUSED)
{
	struct play *p = play_of(st);

	p->st = st;
	p->told = strcmp(st->uri->path, "told") == 0;
	p->index = 1;
	p->epoch = 1;
	st->caps.told_deletes = p->told;
	st->caps.resumable = p->told;
	return KV_OK;
}

static void close_play(struct store *st)
{
	PRE(play_of(st)->n_watches == 0);
	store_closed(st);
}

static const char *const schemes[] = {"play", NULL};
static const struct option_row no_options[] = {{.name = NULL}};

/* play_step() looks at the request each time. */
static void want_changed(struct store_watch *w KV_UNUSED)
{
}

const struct store_ops play_ops = {
    .name = "play",
    .schemes = schemes,
    .options = no_options,
    .help = "a history, for tests",
    .store_size = sizeof(struct play),
    .watch_size = sizeof(struct play_watch),
    .open = open_play,
    .scan = scan,
    .changes = changes,
    .wanted = want_changed,
    .unwatch = unwatch,
    .write = no_write,
    .cancel = cancel,
    .close = close_play,
};
