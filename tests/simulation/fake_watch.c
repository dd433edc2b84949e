/* fake_watch.c: watches of the fake store, of both kinds.
 *
 *   told:     world's transactions after the cursor --> batches
 *   inferred: what is there now, against what was there at the last look (or
 *             what the caller says it knows) --> differences --> batches
 *
 * The first answer of a watch is the init batch. A request for which there is
 * nothing waits until the world changes, or is answered by a progress report.
 */
#include <stdlib.h>

#include "fake_impl.h"

#define BATCH_MAX 6
#define HEARTBEAT_MS 20000

struct fake_watch *fake_watch_of(struct fake_req *fr)
{
	return kv_container_of(fr->req, struct store_next, req)
	    ->req.watch->impl;
}

static struct store_next *next_of(struct fake_req *fr)
{
	return kv_container_of(fr->req, struct store_next, req);
}

void fake_watch_free(struct fake_watch *fw)
{
	PRE(!fw->gathering);
	store_page_free(fw->known);
	store_batch_free(fw->queue);
}

void fake_watch_end(struct fake_req *fr, int status, const char *why)
{
	struct fake_watch *fw = fake_watch_of(fr);

	if (fw->gathering) {
		/* The page that was asked for comes first. */
		fw->abort = status;
		return;
	}
	fake_fail(fr, status, why);
}

/* ---- answers ------------------------------------------------------------- */

static void trace_batch(struct fake_world *w, const struct store_batch *b)
{
	FAKE_TRACE(w, "%s: watch tells %zu changes up to %llu%s%s%s", w->name,
		   b->n, (unsigned long long)b->index, b->init ? ", init" : "",
		   b->partial ? ", partial" : "",
		   b->relisted ? ", relisted" : "");
	for (size_t i = 0; w->trace != NULL && i < b->n; i++) {
		const struct store_change *c = &b->changes[i];

		FAKE_TRACE(w, "%s:   %s %.*s of %llu%s%s", w->name,
			   store_action_name(c->action), (int)c->key.n,
			   (const char *)c->key.p, (unsigned long long)c->index,
			   c->inferred ? ", inferred" : "",
			   c->tx_end ? ", end" : "");
	}
}

/* Where deletes are inferred: it knows what was there at the index of the
 * batch, whatever its user does. */
static bool is_settled(const struct fake_watch *fw, const struct store_batch *b)
{
	if (b->init) {
		return fw->w->after == 0;
	}
	return !b->partial && fw->queue == NULL && fw->listed == b->index &&
	       (fw->gathered || fw->w->after == 0);
}

static void answer_batch(struct fake_req *fr, struct store_batch *b)
{
	struct fake_world *w = fr->fs->w;

	b->settled = !w->kind.unsettled && is_settled(fake_watch_of(fr), b);
	fake_origin(fr->fs, &b->origin);
	next_of(fr)->batch = b;
	trace_batch(w, b);
	w->counts->batches++;
	w->counts->partial_batches += b->partial;
	w->counts->progress_reports += b->n == 0 && !b->init && !b->relisted;
	fake_answer(fr);
}

static struct store_batch *new_batch(const struct fake_watch *fw)
{
	struct store_batch *b = store_batch_new();

	PRE(b != NULL);
	b->index = fw->cursor;
	return b;
}

static void lose_history(struct fake_req *fr)
{
	fr->fs->w->counts->history_lost++;
	fake_fail(fr, KV_HISTORY_LOST, "compacted, or of another history");
}

static bool in_dir(const struct fake_watch *fw, struct slice stored)
{
	struct slice key = fake_client_key(fw->fs, stored);

	if (key.n == 0) {
		return false;
	}
	if (fw->w->key.n > 0) {
		return slice_eq(fw->w->key, key);
	}
	return slice_below(key, fw->w->dir);
}

static void open_watch(struct fake_req *fr, struct fake_watch *fw)
{
	const struct fake_world *w = fr->fs->w;
	const struct store_caps *caps = &w->kind.caps;
	struct store_batch *b;

	if (w->kind.loses_history || fw->w->after > w->index ||
	    (caps->told_deletes && fw->w->after != 0 &&
	     fw->w->after < w->compacted) ||
	    (!caps->told_deletes && fw->w->after != 0 &&
	     fw->w->known == NULL)) {
		lose_history(fr);
		return;
	}
	fw->cursor = fw->w->after == 0 ? w->index : fw->w->after;
	fw->opened = true;
	b = new_batch(fw);
	b->init = true;
	answer_batch(fr, b);
}

/* Nothing to tell. True: answered with a progress report all the same. */
static bool report_progress(struct fake_req *fr, struct fake_watch *fw)
{
	struct fake_world *w = fr->fs->w;
	uint64_t want = next_of(fr)->want;
	bool due =
	    !w->kind.silent && fr->event.what[0] == 'h'; /* the heartbeat */

	if (w->kind.mute) {
		return false;
	}
	if (w->sched->now_ms >= fw->confirmed_ms) {
		store_watch_confirmed(fw->w, w->index);
	}
	if (w->kind.confirm_ms > 0 && want == 0) {
		return false;
	}
	if (w->index <= fw->cursor) {
		if ((want == 0 || want > fw->cursor) && !due) {
			return false;
		}
	} else if (want == 0 || want > w->index) {
		if (!due && !sim_chance(&w->rand, 1, 4)) {
			return false;
		}
	}
	fw->cursor = w->index;
	answer_batch(fr, new_batch(fw));
	return true;
}

/* ---- told ---------------------------------------------------------------- */

static bool event_in(const struct fake_watch *fw, const struct fake_event *e)
{
	return in_dir(fw, e->key->key);
}

/* Is there an event of the tree in the transaction from number `i` on? */
static bool any_in(const struct fake_watch *fw, const struct fake_tx *tx,
		   size_t i)
{
	for (; i < tx->n; i++) {
		if (event_in(fw, &tx->events[i])) {
			return true;
		}
	}
	return false;
}

/* Moves to the next transaction that has something for this watch. */
static const struct fake_tx *next_tx(struct fake_watch *fw)
{
	const struct fake_world *w = fw->fs->w;

	for (; fw->tx < w->n_txs; fw->tx++, fw->off = 0) {
		const struct fake_tx *tx = &w->txs[fw->tx];

		if (tx->era == w->era && tx->index > fw->cursor &&
		    any_in(fw, tx, fw->off)) {
			return tx;
		}
	}
	return NULL;
}

static bool drops(struct fake_world *w)
{
	if (w->plant == PLANT_LOST_EVENT && sim_chance(&w->rand, 1, 100)) {
		w->counts->planted++;
		return true;
	}
	return false;
}

static struct store_change *add_change(const struct fake_watch *fw,
				       struct store_batch *b, size_t *cap,
				       struct slice key,
				       const struct fake_rev *r)
{
	bool closed = r->closed || fake_is_hidden(fw->fs->w, key);
	struct slice whole = closed ? slice_str("") : r->value;
	struct slice value, attrs;
	struct store_change *c;
	bool set;

	fake_split(whole, &value, &attrs);
	if (fake_is_meta(key)) {
		value = whole;
		attrs.n = 0;
	}
	c = store_batch_add(b, cap, fake_client_key(fw->fs, key), value);
	PRE(c != NULL);
	set = store_attrs_set(&b->arena, &c->attrs, attrs);
	PRE(set);
	c->leased = store_tells_leases(fw->fs->st) && fake_is_leased(whole);
	if (c->leased) {
		c->lease = fake_lease_of(fw->fs->w, r);
	}
	c->any_lease = fake_is_leased(whole);
	c->unreadable = closed;
	if (r->present && !closed) {
		c->version = r->version;
	}
	fw->fs->w->counts->closed_told += r->closed;
	return c;
}

static void add_event(const struct fake_watch *fw, struct store_batch *b,
		      size_t *cap, const struct fake_event *e, bool last)
{
	const struct fake_rev *r = &e->key->revs[e->rev];
	struct store_change *c = add_change(fw, b, cap, e->key->key, r);

	c->action = STORE_DELETE;
	if (r->present) {
		c->action =
		    e->key->revs[e->rev - 1].present ? STORE_UPDATE : STORE_SET;
	}
	c->index = r->index;
	c->tx_end = last;
}

/* One transaction, as far as the batch takes it. */
static void add_tx(struct fake_watch *fw, const struct fake_tx *tx,
		   struct store_batch *b, size_t *cap, size_t max)
{
	for (; fw->off < tx->n; fw->off++) {
		const struct fake_event *e = &tx->events[fw->off];

		if (!event_in(fw, e)) {
			continue;
		}
		if (b->n >= max) {
			b->partial = true;
			return;
		}
		if (!drops(fw->fs->w)) {
			add_event(fw, b, cap, e, !any_in(fw, tx, fw->off + 1));
		}
	}
	fw->cursor = tx->index;
	fw->tx++;
	fw->off = 0;
}

static bool fill_told(struct fake_req *fr, struct fake_watch *fw)
{
	struct fake_world *w = fr->fs->w;
	size_t max = (size_t)sim_range(&w->rand, 1, BATCH_MAX), cap = 0;
	const struct fake_tx *tx = next_tx(fw);
	struct store_batch *b;

	if (tx == NULL) {
		return report_progress(fr, fw);
	}
	if (tx->index <= w->compacted && !w->kind.watch_buffers) {
		lose_history(fr);
		return true;
	}
	b = new_batch(fw);
	while (tx != NULL && b->n < max && !b->partial) {
		add_tx(fw, tx, b, &cap, max);
		tx = next_tx(fw);
	}
	if (tx == NULL && sim_chance(&w->rand, 1, 2)) {
		fw->cursor = w->index;
	}
	b->index = fw->cursor;
	answer_batch(fr, b);
	return true;
}

/* ---- inferred ------------------------------------------------------------ */

static void known_page(void *ctx, int status, struct store_page *page);
static void check_complete(const struct fake_watch *fw);
static void check_run(const struct fake_watch *fw);

static void ask_known(struct fake_watch *fw)
{
	struct slice after = slice_str("");

	if (fw->known != NULL && fw->known->n > 0) {
		after = fw->known->pairs[fw->known->n - 1].key;
	}
	fw->gathering = true;
	fw->w->known->next(fw->w->known, after, known_page, fw);
}

static void known_add(struct store_page **page, size_t *cap, struct slice key,
		      uint64_t index)
{
	struct store_pair *p;

	if (*page == NULL) {
		*page = store_page_new();
		PRE(*page != NULL);
	}
	p = store_page_add(*page, cap, key, slice_str(""));
	PRE(p != NULL);
	p->index = index;
}

static void known_page(void *ctx, int status, struct store_page *page)
{
	struct fake_watch *fw = ctx;
	struct fake_req *fr = fw->gather_req;
	bool more = false;

	PRE(fw->gathering);
	fw->gathering = false;
	if (page != NULL) {
		for (size_t i = 0; i < page->n; i++) {
			PRE(fw->known == NULL || fw->known->n == 0 ||
			    slice_cmp(fw->known->pairs[fw->known->n - 1].key,
				      page->pairs[i].key) < 0);
			known_add(&fw->known, &fw->known_cap,
				  page->pairs[i].key, page->pairs[i].index);
		}
		more = page->more;
		store_page_free(page);
	}
	if (fw->abort != KV_OK || status != KV_OK) {
		fake_fail(fr, fw->abort != KV_OK ? fw->abort : status,
			  "ended while the known keys were read");
	} else if (more) {
		ask_known(fw);
	} else {
		check_complete(fw);
		if (fw->known != NULL) {
			check_run(fw);
		}
		fw->gathered = true;
		sim_event_stop(&fr->event);
		fake_req_after(fr, 0);
	}
}

static const struct store_pair *known_find(const struct fake_watch *fw,
					   struct slice key)
{
	size_t low = 0, high = fw->known == NULL ? 0 : fw->known->n;

	while (low < high) {
		size_t mid = low + (high - low) / 2;
		int cmp = slice_cmp(fw->known->pairs[mid].key, key);

		if (cmp == 0) {
			return &fw->known->pairs[mid];
		}
		if (cmp < 0) {
			low = mid + 1;
		} else {
			high = mid;
		}
	}
	return NULL;
}

/* A route reads leased keys again when it starts, and so may apply a delete
 * before the watch has read its list. */
static bool is_ended_lease(const struct fake_watch *fw,
			   const struct fake_key *k)
{
	bool is_deleted = false;

	for (size_t i = 0; i < k->n; i++) {
		is_deleted |=
		    !k->revs[i].present && k->revs[i].index > fw->w->after;
	}
	return is_deleted &&
	       fake_is_leased(fake_at(fw->fs->w, k, fw->w->after)->value);
}

/* Known keys that are said to be all of them: are they? Nobody who talks to
 * this server can know of another era, or of keys that it has hidden. */
static void check_complete(const struct fake_watch *fw)
{
	const struct fake_world *w = fw->fs->w;

	w->counts->known_complete += fw->w->known->complete;
	for (size_t i = 0; i < w->n_keys; i++) {
		const struct fake_key *k = w->keys[i];

		if (!fw->w->known->complete || w->era > 0 ||
		    w->kind.caps.denies_keys || !in_dir(fw, k->key) ||
		    fake_at(w, k, fw->w->after) == NULL ||
		    is_ended_lease(fw, k)) {
			continue;
		}
		if (known_find(fw, fake_client_key(fw->fs, k->key)) == NULL) {
			FAKE_TRACE(w,
				   "%s: %.*s was there at %llu, and is not "
				   "known",
				   w->name, (int)k->key.n,
				   (const char *)k->key.p,
				   (unsigned long long)fw->w->after);
			abort();
		}
	}
}

static bool is_of_run(const struct fake_watch *fw)
{
	const struct fake_world *w = fw->fs->w;

	return w->kind.runs && fw->w->known != NULL &&
	       fw->w->known->run == w->era + 1;
}

/* Known keys that are said to have been there in this run: were they? */
static void check_run(const struct fake_watch *fw)
{
	const struct fake_world *w = fw->fs->w;

	for (size_t i = 0; is_of_run(fw) && i < fw->known->n; i++) {
		struct slice key = fw->known->pairs[i].key;
		const struct fake_key *k = fake_find_for(fw->fs, key);
		bool was = false;

		for (size_t n = 0; k != NULL && n < k->n; n++) {
			was = was ||
			      (k->revs[n].era == w->era && k->revs[n].present);
		}
		if (!was && fw->known->pairs[i].index != 0) {
			FAKE_TRACE(w, "%s: %.*s was never there in this run",
				   w->name, (int)key.n, (const char *)key.p);
			abort();
		}
	}
}

/* Puts go by their index, as changes do. */
static void sort_changes(struct store_batch *b)
{
	for (size_t i = 1; i < b->n; i++) {
		struct store_change c = b->changes[i];
		size_t k = i;

		for (; k > 0 && b->changes[k - 1].index > c.index; k--) {
			b->changes[k] = b->changes[k - 1];
		}
		b->changes[k] = c;
	}
}

/* See fake_kind.reads_in_steps. It concerns three of four new deletes. */
static bool is_postponed(const struct fake_watch *fw, const struct fake_rev *r)
{
	return fw->fs->w->kind.reads_in_steps && !r->present &&
	       r->index > fw->listed && r->index % 4 != 0;
}

/* The first look of a resumed watch compares what it is given, hidden or not.
 */
static bool withholds(const struct fake_watch *fw, struct slice stored)
{
	bool is_withheld = fw->listed != 0 && fake_is_hidden(fw->fs->w, stored);

	fw->fs->w->counts->hidden_withheld += is_withheld;
	return is_withheld;
}

/* `known` may be NULL. */
static bool marks_as_recreated(const struct fake_watch *fw,
			       const struct store_pair *known,
			       const struct fake_rev *r)
{
	const struct fake_kind *kind = &fw->fs->w->kind;

	if (kind->czxid || !store_capabilities(fw->fs->st)->records_creation) {
		return false;
	}
	return known != NULL && r->created > known->index;
}

static void queue_puts(struct fake_watch *fw, size_t *cap,
		       struct store_page **now, size_t *now_cap)
{
	struct fake_world *w = fw->fs->w;

	for (size_t i = 0; i < w->n_keys; i++) {
		const struct fake_key *k = w->keys[i];
		const struct fake_rev *r = fake_now(k);
		const struct store_pair *p;
		struct store_change *c;

		if (!in_dir(fw, k->key)) {
			continue;
		}
		p = known_find(fw, fake_client_key(fw->fs, k->key));
		if (p != NULL && is_postponed(fw, r)) {
			known_add(now, now_cap, p->key, p->index);
		}
		if (!r->present) {
			continue;
		}
		known_add(now, now_cap, fake_client_key(fw->fs, k->key),
			  r->index);
		if ((p != NULL && p->index == r->index) || drops(w)) {
			continue;
		}
		if ((w->kind.only_newer && r->index <= fw->cursor) ||
		    withholds(fw, k->key)) {
			continue;
		}
		c = add_change(fw, fw->queue, cap, k->key, r);
		c->action = p == NULL ? STORE_SET : STORE_UPDATE;
		c->recreated = marks_as_recreated(fw, p, r);
		c->index = r->index;
	}
	sort_changes(fw->queue);
}

/* Is what is gone by the next look deleted for sure? Not where nothing is left.
 */
static bool proves_deletes(const struct fake_watch *fw)
{
	if (fw->listed != 0 || fw->w->after == 0) {
		return fw->fs->w->kind.runs;
	}
	return is_of_run(fw) && fw->queue->n > 0;
}

static void queue_deletes(struct fake_watch *fw, size_t *cap)
{
	struct fake_world *w = fw->fs->w;
	bool is_proven = proves_deletes(fw);

	fw->queue_deletes = 0;
	fw->queue_known = fw->known == NULL ? 0 : fw->known->n;
	for (size_t i = 0; i < fw->queue_known; i++) {
		const struct fake_key *k =
		    fake_find_for(fw->fs, fw->known->pairs[i].key);
		struct store_change *c;

		if (k != NULL &&
		    (fake_now(k)->present || is_postponed(fw, fake_now(k)) ||
		     withholds(fw, k->key))) {
			continue;
		}
		c = store_batch_add(fw->queue, cap, fw->known->pairs[i].key,
				    slice_str(""));
		PRE(c != NULL);
		c->action = STORE_DELETE;
		c->inferred = !is_proven || fw->known->pairs[i].index == 0;
		c->index = w->index;
		fw->queue_deletes += c->inferred;
	}
	w->counts->inferred_deletes += fw->queue_deletes;
}

static void relist(struct fake_watch *fw)
{
	struct store_page *now = NULL;
	size_t now_cap = 0, cap = 0;

	PRE(fw->queue == NULL);
	fw->fs->w->counts->relists++;
	fw->queue = store_batch_new();
	PRE(fw->queue != NULL);
	queue_puts(fw, &cap, &now, &now_cap);
	queue_deletes(fw, &cap);
	if (fw->queue->n > 0) {
		/* The unit is the whole look: between two of its changes the
		 * tree is as it never was. */
		fw->queue->changes[fw->queue->n - 1].tx_end = true;
	}
	fw->queue_off = 0;
	fw->announced = fw->queue_deletes == 0;
	fw->listed = fw->fs->w->index;
	store_page_free(fw->known);
	fw->known = now;
	fw->known_cap = now_cap;
}

static void copy_change(struct store_batch *b, size_t *cap,
			const struct store_change *from)
{
	struct store_change *c =
	    store_batch_add(b, cap, from->key, from->value);
	struct slice key, value, attrs;
	bool set;

	PRE(c != NULL);
	set = store_attrs_set(&b->arena, &attrs, from->attrs);
	PRE(set);
	key = c->key;
	value = c->value;
	*c = *from;
	c->key = key;
	c->value = value;
	c->attrs = attrs;
}

/* The next piece of the queue. */
static void hand_out(struct fake_req *fr, struct fake_watch *fw)
{
	struct fake_world *w = fr->fs->w;
	size_t max = (size_t)sim_range(&w->rand, 1, BATCH_MAX), cap = 0;
	struct store_batch *b = new_batch(fw);

	b->rewritten = w->kind.is_rewritten && fw->queue_off == 0;
	while (b->n < max && fw->queue_off < fw->queue->n) {
		const struct store_change *c =
		    &fw->queue->changes[fw->queue_off];

		if (c->action == STORE_DELETE && c->inferred &&
		    !fw->announced) {
			/* Said before the first one is handed out. */
			b->relisted = true;
			b->inferred_deletes = fw->queue_deletes;
			b->known_keys = fw->queue_known;
			fw->announced = true;
			break;
		}
		copy_change(b, &cap, c);
		fw->queue_off++;
	}
	b->partial = fw->queue_off < fw->queue->n;
	if (!b->partial) {
		fw->cursor = fw->listed;
		store_batch_free(fw->queue);
		fw->queue = NULL;
	}
	b->index = fw->cursor;
	answer_batch(fr, b);
}

/* A watch that cannot resume compares every index, as Consul's does. */
static bool is_of_other_history(const struct fake_watch *fw,
				const struct fake_key *k)
{
	const struct store_pair *known =
	    known_find(fw, fake_client_key(fw->fs, k->key));
	uint64_t index = fake_now(k)->index;

	if (known != NULL && index < known->index) {
		return true;
	}
	if (!fw->fs->w->kind.only_newer || index > fw->cursor) {
		return false;
	}
	if (known == NULL) {
		return fw->listed != 0 || fw->w->known->complete;
	}
	return known->index != 0 && known->index != index;
}

/* Is a key of known index gone, although the store's index has not moved? */
static bool has_lost_key_silently(const struct fake_watch *fw)
{
	if (fw->known == NULL || fw->fs->w->index != fw->cursor) {
		return false;
	}
	for (size_t i = 0; i < fw->known->n; i++) {
		const struct store_pair *p = &fw->known->pairs[i];
		const struct fake_key *k = fake_find_for(fw->fs, p->key);

		if (p->index != 0 && (k == NULL || !fake_now(k)->present)) {
			return true;
		}
	}
	return false;
}

static bool finds_other_history(const struct fake_watch *fw)
{
	const struct fake_world *w = fw->fs->w;

	if (w->kind.lacks_promises) {
		return false;
	}
	for (size_t i = 0; i < w->n_keys; i++) {
		const struct fake_key *k = w->keys[i];

		if (fake_now(k)->present && in_dir(fw, k->key) &&
		    is_of_other_history(fw, k)) {
			return true;
		}
	}
	return !w->kind.runs && has_lost_key_silently(fw);
}

static bool fill_inferred(struct fake_req *fr, struct fake_watch *fw)
{
	const struct fake_world *w = fr->fs->w;

	if (!fw->gathered && fw->w->known != NULL && fw->w->after != 0) {
		fw->gather_req = fr;
		ask_known(fw);
		return true; /* answered later */
	}
	if (fw->queue == NULL && (fw->listed == 0 || w->index > fw->listed)) {
		if (!w->kind.caps.resumable && finds_other_history(fw)) {
			lose_history(fr);
			return true;
		}
		relist(fw);
		if (fw->queue->n == 0) {
			store_batch_free(fw->queue);
			fw->queue = NULL;
		}
	}
	if (fw->queue != NULL) {
		hand_out(fr, fw);
		return true;
	}
	return report_progress(fr, fw);
}

/* ---- arrival ------------------------------------------------------------- */

/* From now on the tree is compared with what is there at this moment. */
static void start_from_now(struct fake_watch *fw)
{
	const struct fake_world *w = fw->fs->w;

	for (size_t i = 0; i < w->n_keys; i++) {
		const struct fake_rev *r = fake_now(w->keys[i]);

		if (r->present && in_dir(fw, w->keys[i]->key)) {
			known_add(&fw->known, &fw->known_cap,
				  fake_client_key(fw->fs, w->keys[i]->key),
				  r->index);
		}
	}
	fw->listed = w->index;
}

static void wait_for_change(struct fake_req *fr)
{
	struct fake_world *w = fr->fs->w;
	const struct fake_watch *fw = fake_watch_of(fr);
	bool confirms =
	    fw->w->confirm != 0 && w->sched->now_ms < fw->confirmed_ms;
	uint64_t heartbeat = sim_range(&w->rand, 1000, HEARTBEAT_MS);

	fr->stage = FAKE_WAITING;
	fr->event.what = confirms ? "confirm" : "heartbeat";
	sim_event_stop(&fr->event);
	fake_req_after(fr, confirms ? fw->confirmed_ms - w->sched->now_ms
				    : heartbeat);
}

void fake_watch_arrive(struct fake_req *fr)
{
	struct fake_watch *fw = fake_watch_of(fr);
	struct fake_world *w = fr->fs->w;
	bool filled;

	if (fake_is_down(fr->fs) || fw->epoch != fr->fs->epoch) {
		w->counts->unreachable++;
		fake_fail(fr, KV_NOT_REACHABLE, "the connection was lost");
	} else if (w->sched->now_ms < w->denied_until_ms) {
		w->counts->denied++;
		fake_fail(fr, KV_DENIED, "credentials refused");
	} else if (fake_roll(w, w->faults.cut)) {
		fake_cut(w);
	} else if (!fw->opened) {
		open_watch(fr, fw);
		if (fw->opened && fw->w->after == 0 &&
		    !w->kind.caps.told_deletes) {
			start_from_now(fw);
		}
	} else if (fw->deaf) {
		wait_for_change(fr);
	} else {
		filled = w->kind.caps.told_deletes ? fill_told(fr, fw)
						   : fill_inferred(fr, fw);
		if (!filled) {
			wait_for_change(fr);
		}
	}
}
