/* silence.c: finds out whether a silent watch has missed anything.
 *
 *   question: what is the latest index of these stores?
 *      |--> `asked` of all watches
 *      `--> has a feed returned less, and its request waits?
 *             ops->confirm --> store_watch_confirmed: nothing was missed
 *                         `--> changes, as usual
 *                         `--> neither, for 30 s: the watch is closed
 *
 * An index is one of the whole server, so a question is asked once for all
 * stores whose URIs differ in the prefix only.
 *
 * A question is a small read, and is asked again after two or three seconds,
 * however long the line is. To confirm a watch can cost more: some servers have
 * to list all names for it. The pause after that grows with the time that it
 * took beyond the line's own. */
#include "store/watch/hub.h"

#include "store/base/mem.h"
#include "store/internal/confirm.h"

/* The shortest and the longest pause between two questions. */
#define PAUSE_MS ((uint64_t)2000)
#define PAUSE_MAX_MS ((uint64_t)3000)
/* A pause is so many times as long as what it follows, within its limits. */
#define PAUSE_TIMES 100
/* The longest pause before a watch is confirmed again. */
#define REST_MAX_MS ((uint64_t)30000)
/* A backend may wait so long for a change before it tries to confirm a watch.
 */
#define CONFIRM_FREE_MS ((uint64_t)40)
/* How long a watch may be silent although the store has changed. */
#define PATIENCE_MS ((uint64_t)30000)
#define PATIENCE_MAX_MS ((uint64_t)600000)

struct store_question {
	struct share share; /* by the URI without its prefix */
	struct sched *sched;
	struct list stores;	  /* store.question_link */
	struct sched_timer timer; /* until the next one is asked */
	struct store_scan scan;
	bool asking; /* `scan` is under way */
	uint64_t sent_ms;
	uint64_t took_ms[3]; /* the last ones */
	unsigned n;	     /* how many were answered */
	/* How long a watch may be silent although the store has changed. */
	uint64_t patience_ms;
};

static bool wants_answers(const struct store_watch *w)
{
	const struct subscriber *sub =
	    kv_container_of(w, const struct subscriber, w);

	return sub->asked != NULL && !w->closing && !w->ended;
}

/* How long a question may take: the slowest of the last ones. */
static uint64_t slowest(const struct store_question *q)
{
	uint64_t took = q->took_ms[0];

	for (size_t i = 1; i < KV_COUNT(q->took_ms); i++) {
		took = KV_MAX(took, q->took_ms[i]);
	}
	return took;
}

static void wait_for_next(struct store_question *q)
{
	uint64_t pause = KV_MAX(slowest(q) * PAUSE_TIMES, PAUSE_MS);

	sched_timer_start(q->sched, &q->timer, KV_MIN(pause, PAUSE_MAX_MS));
}

/* How long a watch is not confirmed again after that took so long. The line may
 * be crossed twice for it. */
static uint64_t rest_after(const struct store_question *q, uint64_t took_ms)
{
	uint64_t free = CONFIRM_FREE_MS + 2 * slowest(q);

	return took_ms <= free
		   ? 0
		   : KV_MIN((took_ms - free) * PAUSE_TIMES, REST_MAX_MS);
}

/* ---- the watches --------------------------------------------------------- */

/* The watch says nothing although the store has changed. Its users open another
 * one, on another connection if this one is dead. The next silence may last
 * twice as long: a huge tree on a thin line can take its time. */
static void end_stalled(struct feed *f)
{
	struct store *st = f->w.store;
	struct subscriber *sub = f->sub;
	struct kv_err err;

	(void)kv_fail(
	    &err, KV_NOT_REACHABLE,
	    "%s: the watch has reported nothing for %llu s, although "
	    "the store has changed",
	    st->ops->name,
	    (unsigned long long)(sched_now(st->sched) - f->confirm_ms) / 1000);
	st->question->patience_ms =
	    KV_MIN(st->question->patience_ms * 2, PATIENCE_MAX_MS);
	if (f->hub != NULL) {
		hub_fail(f->hub, &err, true);
		return;
	}
	sub->feed = NULL;
	feed_release(f);
	sub->w.next->err = err;
	sub->w.next->stalled = true;
	store_done(&sub->w.next->req);
}

/* The store's latest index is, or was, `index`. */
static void maybe_confirm(struct feed *f, uint64_t index)
{
	const struct store *st = f->w.store;
	uint64_t now = sched_now(st->sched);

	if (!f->pulling || f->reached >= index || st->ops->confirm == NULL) {
		return;
	}
	if (f->w.confirm == 0 && now < f->rests_until_ms) {
		return;
	}
	if (f->w.confirm == 0) {
		f->w.confirm = index;
		f->confirm_ms = now;
	}
	if (f->permit == PERMIT_AWAITED || !st->ops->confirm(&f->w)) {
		f->confirm_ms = now;
	} else if (f->w.confirm != 0 &&
		   now - f->confirm_ms >= st->question->patience_ms) {
		end_stalled(f);
	}
}

void store_watch_confirm(struct store_watch *w, uint64_t index)
{
	struct subscriber *sub = subscriber_of(w);
	struct feed *f = sub->hub != NULL ? sub->hub->feed : sub->feed;

	if (f == NULL || !wants_answers(w)) {
		return;
	}
	f->rests_until_ms = 0;
	if (f->w.confirm != 0) {
		/* Otherwise a rest would follow the earlier confirmation. */
		f->w.confirm = KV_MAX(f->w.confirm, index);
	}
	maybe_confirm(f, index);
}

void store_watch_confirm_begins(struct store_watch *w)
{
	kv_container_of(w, struct feed, w)->confirm_ms =
	    sched_now(w->store->sched);
}

static void notify(const struct subscriber *sub)
{
	if (wants_answers(&sub->w) && store_watch_reached(&sub->w) > 0) {
		sub->confirmed(sub->asked_ctx);
	}
}

static void notify_owner(const struct feed *f)
{
	struct list *l;

	if (f->sub != NULL) {
		notify(f->sub);
	}
	if (f->hub == NULL) {
		return;
	}
	for (l = f->hub->members.next; l != &f->hub->members; l = l->next) {
		notify(kv_container_of(l, struct subscriber, link));
	}
}

void store_watch_confirmed(struct store_watch *w, uint64_t index)
{
	struct feed *f = kv_container_of(w, struct feed, w);
	struct store *st = w->store;
	uint64_t now = sched_now(st->sched);
	uint64_t took = now - f->confirm_ms;

	if (w->confirm == 0 || index < w->confirm) {
		return;
	}
	PRE(f->pulling);
	w->confirm = 0;
	f->reached = KV_MAX(f->reached, index);
	f->rests_until_ms = now + rest_after(st->question, took);
	st->question->patience_ms = PATIENCE_MS;
	notify_owner(f);
}

uint64_t store_watch_reached(const struct store_watch *w)
{
	const struct subscriber *sub =
	    kv_container_of(w, const struct subscriber, w);

	if (w->next == NULL || w->closing) {
		return 0;
	}
	if (sub->hub != NULL) {
		return sub->waiting && sub->at == NULL ? sub->hub->feed->reached
						       : 0;
	}
	return sub->feed != NULL && sub->feed->pulling && !sub->resuming
		   ? sub->feed->reached
		   : 0;
}

/* ---- the question -------------------------------------------------------- */

static void pass_on(struct store *st, uint64_t index, uint64_t asked_ms)
{
	struct list *l;

	for (l = st->watches.next; l != &st->watches; l = l->next) {
		struct store_watch *w =
		    kv_container_of(l, struct store_watch, link);
		struct subscriber *sub = subscriber_of(w);
		struct feed *f = sub->hub != NULL ? sub->hub->feed : sub->feed;

		if (!wants_answers(w)) {
			continue;
		}
		sub->asked(sub->asked_ctx, index, asked_ms);
		if (f != NULL) {
			maybe_confirm(f, index);
		}
	}
}

static struct store *store_at(struct list *l)
{
	return kv_container_of(l, struct store, question_link);
}

static void answered(struct store_scan *req)
{
	struct store_question *q = req->data;
	struct store_page *page = req->page;
	struct store *by = req->req.store;
	struct list *l;

	q->asking = false;
	q->took_ms[q->n++ % KV_COUNT(q->took_ms)] =
	    sched_now(q->sched) - q->sent_ms;
	wait_for_next(q);
	if (page == NULL) {
		/* Another store may have the rights that this one lacks. */
		list_remove(&by->question_link);
		list_push_back(&q->stores, &by->question_link);
		return;
	}
	for (l = q->stores.next; l != &q->stores; l = l->next) {
		if (store_at(l)->closing == STORE_OPEN) {
			pass_on(store_at(l), page->origin.index, q->sent_ms);
		}
	}
	store_page_free(page);
}

/* Does a watch of the store want to know? */
static bool has_listener(const struct store *st)
{
	const struct list *l = st->watches.next;

	if (st->closing != STORE_OPEN) {
		return false;
	}
	while (l != &st->watches && !wants_answers(kv_container_of(
					l, const struct store_watch, link))) {
		l = l->next;
	}
	return l != &st->watches;
}

static void ask(struct sched_timer *t)
{
	struct store_question *q =
	    kv_container_of(t, struct store_question, timer);
	struct list *l = q->stores.next;

	while (l != &q->stores && !has_listener(store_at(l))) {
		l = l->next;
	}
	if (l == &q->stores) {
		return; /* nobody wants to know any more */
	}
	memset(&q->scan, 0, sizeof q->scan);
	q->scan.names_only = true;
	q->scan.origin_only = true;
	q->scan.limit = 1;
	q->scan.cb = answered;
	q->scan.data = q;
	q->sent_ms = sched_now(q->sched);
	q->asking = scan_plain(store_at(l), &q->scan) == KV_OK;
	if (!q->asking) {
		wait_for_next(q);
	}
}

/* ---- sharing it ---------------------------------------------------------- */

/* What the URIs of stores with the same index have in common. */
static void add_place(struct share_key *key, const struct store *st)
{
	const struct uri *u = st->uri;

	share_key_add(key, "latest index");
	share_key_add(key, u->scheme);
	share_key_add(key, u->path);
	share_key_num(key, u->n_endpoints);
	for (size_t i = 0; i < u->n_endpoints; i++) {
		share_key_add(key, u->endpoints[i]);
	}
	for (size_t i = 0; i < u->n_options; i++) {
		share_key_add(key, u->options[i].name);
		share_key_add(key, u->options[i].value);
	}
}

static struct store_question *question_new(struct store *st,
					   struct share_key *key)
{
	struct store_question *q = kv_calloc(1, sizeof *q);

	if (q != NULL) {
		q->sched = st->sched;
		q->timer.fire = ask;
		q->patience_ms = PATIENCE_MS;
		list_init(&q->stores);
		share_add(st->shares, &q->share, key, st->sched);
	}
	return q;
}

/* Finds the question that the store shares, or makes it. */
static bool join(struct store *st)
{
	struct share_key key = {0};
	struct share *found = NULL;

	add_place(&key, st);
	if (!key.failed) {
		found = share_find(st->shares, &key, st->sched);
		st->question =
		    found == NULL
			? question_new(st, &key)
			: kv_container_of(found, struct store_question, share);
	}
	share_key_free(&key);
	if (st->question == NULL) {
		return false;
	}
	list_init(&st->question_link);
	list_push_back(&st->question->stores, &st->question_link);
	return true;
}

bool silence_start(struct store *st)
{
	struct store_question *q;

	if (st->question == NULL && !join(st)) {
		return false;
	}
	q = st->question;
	if (!q->asking && !sched_timer_running(&q->timer)) {
		sched_timer_start(q->sched, &q->timer, 0);
	}
	return true;
}

void silence_end(struct store *st)
{
	struct store_question *q = st->question;

	if (q == NULL) {
		return;
	}
	list_remove(&st->question_link);
	st->question = NULL;
	if (share_leave(&q->share)) {
		PRE(!q->asking);
		sched_timer_stop(&q->timer);
		kv_free(q);
	}
}
