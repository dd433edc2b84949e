/* etcd_want.c: finds out whether a silent watch has returned everything up to
 * revision W. This is store_next.want, or store_watch.confirm. The first ends
 * the user's request, with a batch that has no changes; the second does not.
 *
 * If only keys outside of the watch change, etcd sends nothing. The watch could
 * then wait for W forever. There are two ways to find out:
 *
 *   1. A progress request. The server answers with its revision. This is enough
 *      if the answer comes after all events up to that revision, which is true
 *      for etcd 3.4.25, 3.5.8 and later. etcd_line.c reads the version.
 *   2. A proof by reads, for older servers, or if no answer comes.
 *
 * The proof. Let P be the watch's position: everything up to P was returned.
 * Read the names of all keys in the range, at a revision R >= W.
 *
 *   - If no key has a mod revision above P, each of them existed at P with the
 *     same value, because a change would have raised its mod revision. So the
 *     keys at R are a subset of those at P.
 *   - If there are also as many keys at R as at P, both sets are equal, and no
 *     key was deleted.
 *
 * Then the tree at R equals the tree at P, and the watch's position can be set
 * to R. If one of the two is not true, there were changes, and their events
 * will come.
 *
 * The number of keys at P is known without reading at P, which may be
 * compacted: the keys are counted before the first proof, and each later event
 * says whether it created or deleted a key. (They are not counted when the
 * watch is opened: the server looks at each of them, and most watches need no
 * proof.) If P is compacted before that, the history is lost.
 *
 * The proof does not notice a key that was created and deleted again between P
 * and R. The user needs that delete if it knows the key from elsewhere: it has
 * copied it before a crash, or has read or written it beside the watch. So:
 *
 *   - While the server may still be replaying its history to the watch,
 *     *barriers* come before the proof.
 *   - After that, the server sends each event as it commits it. If one is so
 *     late that a proof has passed it, the history is lost.
 *
 * A barrier creates another watch, which filters out all events. The server
 * collects missed events every 100 ms, and creates no watch while it does so.
 * The answer also comes after all events that the stream has ready. If several
 * barriers pass without an event, the watch has caught up.
 *
 * etcd 3.4.25 to 3.4.30 and 3.5.8 to 3.5.12 may never answer a progress request
 * that comes before the watch has caught up. `etcd grpc-proxy` answers none.
 */
#include "store/base/log.h"
#include "store/etcd/watch/etcd_watch.h"
#include "store/internal/confirm.h"

#define QUIET_MS 20
#define QUIET_MAX_MS 2000
#define PROOF_PAGE 5000
/* After so many progress requests without an answer, the proof by reads is
 * used. */
#define UNANSWERED_MAX 4
#define BARRIERS 3
#define BARRIER_PAUSE_MS 100
/* A listing of the history closes its watch at once, and so would not notice a
 * late event. */
#define LISTING_PAUSE_MS 200

static void start_timer(struct etcd_watch *ew)
{
	sched_timer_start(ew->e->client->sched, &ew->quiet, ew->quiet_ms);
}

/* W; 0: nobody wants to know. PRE: there is a request. */
static uint64_t wanted(const struct etcd_watch *ew)
{
	return KV_MAX(ew->next->want, ew->w->confirm);
}

/* Tries again after a pause, which doubles each time. */
static void wait_longer(struct etcd_watch *ew)
{
	ew->quiet_ms = KV_MIN(ew->quiet_ms * 2, (uint64_t)QUIET_MAX_MS);
	etcd_want_maybe_start(ew);
}

static bool is_wanted(const struct etcd_watch *ew)
{
	return ew->next != NULL && ew->phase == WATCH_LIVE &&
	       ew->init == NULL && ew->held == NULL &&
	       wanted(ew) > ew->events.position &&
	       !etcd_events_are_held(&ew->events) &&
	       watch_permit_state(ew->w) != PERMIT_AWAITED;
}

void etcd_want_maybe_start(struct etcd_watch *ew)
{
	if (is_wanted(ew) && !ew->calling && !sched_timer_running(&ew->quiet)) {
		start_timer(ew);
	}
}

void etcd_want_stop(struct etcd_watch *ew)
{
	sched_timer_stop(&ew->quiet);
	ew->quiet_ms = QUIET_MS;
	ew->unanswered = 0;
	if (ew->calling && ew->phase == WATCH_LIVE) {
		ew->calling = false;
		etcd_call_cancel(&ew->call);
	}
}

/* ---- progress by the server ---------------------------------------------- */

static void request_progress(struct etcd_watch *ew)
{
	/* A WatchRequest with an empty progress_request (field 3). */
	static const uint8_t frame[] = {0, 0, 0, 0, 2, 0x1a, 0};

	if (!grpc_send(&ew->stream, frame, sizeof frame)) {
		LOG_DEBUG("etcd: a progress request is still pending");
	}
	/* The server may not answer while it has events to send: ask again. */
	ew->quiet_ms = KV_MAX(ew->quiet_ms, (uint64_t)50);
	wait_longer(ew);
}

/* ---- proof by reads ------------------------------------------------------ */

static void read_page(struct etcd_watch *ew);

/* Does this page agree with the proof? */
static bool agrees(const struct etcd_watch *ew,
		   const Etcdserverpb__RangeResponse *m)
{
	size_t i;

	if (m->count < 0 ||
	    (ew->proof_last.n == 0 && m->count != ew->events.count)) {
		return false;
	}
	for (i = 0; i < m->n_kvs; i++) {
		if ((uint64_t)m->kvs[i]->mod_revision > ew->proof_base) {
			return false;
		}
	}
	return true;
}

/* The last key of the page before; empty: there was none. */
static struct slice last_key(const struct etcd_watch *ew)
{
	return slice_of(ew->proof_last.p,
			ew->proof_last.n - (ew->proof_last.n > 0));
}

static bool remember_last(struct etcd_watch *ew,
			  const Etcdserverpb__RangeResponse *m)
{
	const Etcdserverpb__KeyValue *kv = m->kvs[m->n_kvs - 1];
	uint8_t *p;

	etcd_near_learn(&ew->proof_near, last_key(ew), ew->proof_tries, m);
	ew->proof_tries = 0;
	arena_reset(&ew->proof_names);
	p = arena_alloc(&ew->proof_names, kv->key.len + 1);
	if (p == NULL) {
		return false;
	}
	memcpy(p, kv->key.data, kv->key.len);
	p[kv->key.len] = 0; /* the first possible key after it */
	ew->proof_last = slice_of(p, kv->key.len + 1);
	return true;
}

static void take_page(struct etcd_watch *ew,
		      const Etcdserverpb__RangeResponse *m)
{
	uint64_t revision = (uint64_t)m->header->revision;
	struct kv_err err;

	if (ew->proof_revision == 0) {
		if (revision < wanted(ew)) {
			(void)kv_fail(&err, KV_HISTORY_LOST,
				      "etcd: the revision went back, to %llu "
				      "from %llu",
				      (unsigned long long)revision,
				      (unsigned long long)wanted(ew));
			etcd_watch_fail(ew, &err);
			return;
		}
		ew->proof_revision = revision;
	}
	if (!agrees(ew, m) || ew->events.position != ew->proof_base) {
		wait_longer(ew);
		return;
	}
	if (ew->proof_is_near || (m->more && m->n_kvs > 0)) {
		if (m->n_kvs == 0) {
			ew->proof_tries++;
			read_page(ew);
		} else if (remember_last(ew, m)) {
			read_page(ew);
		} else {
			wait_longer(ew);
		}
		return;
	}
	if (ew->next->want <= ew->events.position) {
		/* The position stays: the events that the proof does not notice
		 * are not skipped. */
		store_watch_confirmed(ew->w, ew->proof_revision);
	} else if (etcd_events_progress(&ew->events, ew->proof_revision) !=
		   KV_OK) {
		wait_longer(ew);
		return;
	} else {
		ew->proven = ew->proof_revision;
	}
	etcd_watch_step(ew);
}

static void page_cb(struct etcd_call *c)
{
	struct etcd_watch *ew = kv_container_of(c, struct etcd_watch, call);
	Etcdserverpb__RangeResponse *m;
	struct arena arena = {0};
	uint8_t *reply = c->reply; /* reading the next page overwrites c */

	ew->calling = false;
	if (is_wanted(ew) && etcd_range_reply(c, &arena, &m, NULL) == KV_OK) {
		take_page(ew, m);
	} else {
		wait_longer(ew);
	}
	arena_free(&arena);
	kv_free(reply);
}

static void send_range(struct etcd_watch *ew,
		       const Etcdserverpb__RangeRequest *m,
		       void (*done)(struct etcd_call *))
{
	ew->calling =
	    etcd_call_send(ew->e->client, &ew->call, "/etcdserverpb.KV/Range",
			   &m->base, false, done);
	if (!ew->calling) {
		wait_longer(ew);
	}
}

static void read_page(struct etcd_watch *ew)
{
	Etcdserverpb__RangeRequest m = ETCDSERVERPB__RANGE_REQUEST__INIT;
	struct slice from =
	    ew->proof_last.n > 0 ? ew->proof_last : ew->range.start;
	struct arena names = {0};
	struct slice end =
	    etcd_near_end(&ew->proof_near, &names, last_key(ew), ew->range.end,
			  PROOF_PAGE + PROOF_PAGE / 2, ew->proof_tries);

	ew->proof_is_near = end.p != ew->range.end.p;
	m.key = etcd_bytes(from);
	m.range_end = etcd_bytes(end);
	m.revision = (int64_t)ew->proof_revision;
	m.keys_only = 1;
	m.limit = PROOF_PAGE;
	if (end.p == NULL && !ew->single) {
		wait_longer(ew);
	} else {
		send_range(ew, &m, page_cb);
	}
	arena_free(&names);
}

static void begin_proof(struct etcd_watch *ew);

static void counted_cb(struct etcd_call *c)
{
	struct etcd_watch *ew = kv_container_of(c, struct etcd_watch, call);
	Etcdserverpb__RangeResponse *m;
	struct arena arena = {0};
	struct kv_err err = c->err;

	ew->calling = false;
	if (err.status == KV_OK &&
	    etcd_unpack(&etcdserverpb__range_response__descriptor, &arena,
			c->reply, c->reply_n, &m, &err) == KV_OK) {
		/* Keys that events have created or deleted since the request
		 * are in it already. */
		ew->events.count += m->count;
		ew->counted = true;
	}
	arena_free(&arena);
	if (c->err.status == KV_OK) {
		kv_free(c->reply);
	}
	if (err.status == KV_HISTORY_LOST) {
		etcd_watch_fail(ew, &err);
	} else if (ew->counted && is_wanted(ew)) {
		begin_proof(ew);
	} else {
		wait_longer(ew);
	}
}

/* Counts the keys at the watch's position. */
static void count_keys(struct etcd_watch *ew)
{
	Etcdserverpb__RangeRequest m = ETCDSERVERPB__RANGE_REQUEST__INIT;

	if (ew->events.open != 0) {
		wait_longer(ew); /* a part of a revision was returned */
		return;
	}
	ew->events.count = 0;
	m.key = etcd_bytes(ew->range.start);
	m.range_end = etcd_bytes(ew->range.end);
	m.revision = (int64_t)ew->events.position;
	m.count_only = 1;
	send_range(ew, &m, counted_cb);
}

static void begin_proof(struct etcd_watch *ew)
{
	if (!ew->counted) {
		count_keys(ew);
		return;
	}
	ew->proof_revision = 0;
	ew->proof_base = ew->events.position;
	ew->proof_last = slice_of(NULL, 0);
	ew->proof_near = (struct etcd_near){0};
	ew->proof_tries = 0;
	read_page(ew);
}

/* ---- barriers ------------------------------------------------------------ */

static void send_barrier(struct etcd_watch *ew)
{
	Etcdserverpb__WatchCreateRequest__FilterType filters[] = {
	    ETCDSERVERPB__WATCH_CREATE_REQUEST__FILTER_TYPE__NOPUT,
	    ETCDSERVERPB__WATCH_CREATE_REQUEST__FILTER_TYPE__NODELETE};
	Etcdserverpb__WatchRequest m = ETCDSERVERPB__WATCH_REQUEST__INIT;
	Etcdserverpb__WatchCreateRequest c =
	    ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;
	size_t n = 0;

	c.key = etcd_bytes(ew->range.start);
	c.filters = filters;
	c.n_filters = KV_COUNT(filters);
	m.request_union_case =
	    ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST;
	m.create_request = &c;
	ew->barrier = etcd_pack(&m.base, &n);
	if (ew->barrier == NULL || !grpc_send(&ew->stream, ew->barrier, n)) {
		kv_free(ew->barrier);
		ew->barrier = NULL;
		wait_longer(ew);
	}
}

void etcd_want_take_barrier(struct etcd_watch *ew)
{
	kv_free(ew->barrier);
	ew->barrier = NULL;
	ew->barriers++;
	ew->unanswered = UNANSWERED_MAX; /* progress requests have been tried */
	if (ew->e->history != NULL) {
		ew->quiet_ms = LISTING_PAUSE_MS;
	} else if (ew->barriers < BARRIERS) {
		ew->quiet_ms = BARRIER_PAUSE_MS;
	}
	store_watch_confirm_begins(ew->w);
	etcd_want_maybe_start(ew);
}

static bool has_caught_up(const struct etcd_watch *ew)
{
	return ew->events.position >= ew->replays_to ||
	       ew->barriers >= BARRIERS;
}

/* For a server that does not report its progress in order. */
static void find_out_by_reads(struct etcd_watch *ew)
{
	if (has_caught_up(ew)) {
		begin_proof(ew);
	} else if (ew->barrier == NULL) {
		send_barrier(ew);
	}
}

static void quiet_cb(struct sched_timer *t)
{
	struct etcd_watch *ew = kv_container_of(t, struct etcd_watch, quiet);

	if (!is_wanted(ew)) {
		return;
	}
	switch (ew->is_proxied ? PROGRESS_UNSURE
			       : etcd_line_progress(&ew->rider)) {
	case PROGRESS_UNKNOWN:
		break; /* the line calls `knows` */
	case PROGRESS_ORDERED:
		if (ew->unanswered >= UNANSWERED_MAX) {
			find_out_by_reads(ew);
		} else {
			ew->unanswered++;
			request_progress(ew);
		}
		break;
	case PROGRESS_UNSURE:
		find_out_by_reads(ew);
		break;
	}
}

bool etcd_confirm(struct store_watch *w)
{
	struct etcd_watch *ew = *(struct etcd_watch **)w->impl;

	if (ew == NULL || ew->phase != WATCH_LIVE) {
		return false;
	}
	etcd_watch_step(ew);
	return true;
}

void etcd_wanted(struct store_watch *w)
{
	struct etcd_watch *ew = *(struct etcd_watch **)w->impl;

	if (ew != NULL) {
		etcd_want_maybe_start(ew);
	}
}

void etcd_want_init(struct etcd_watch *ew)
{
	ew->quiet.fire = quiet_cb;
	ew->quiet_ms = QUIET_MS;
}
