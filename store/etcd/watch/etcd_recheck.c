/* etcd_recheck.c: notices that an old etcd has skipped events.
 *
 * etcd queues 128 responses for a stream. If the queue overflows, it reads the
 * later events from its history once there is room. If they were compacted
 * meanwhile, it should cancel the watch. Before 3.4.34 and 3.5.16, it may go on
 * without them, or without the deletes of the compaction's own revision (etcd's
 * issues 17529 and 18089). Nothing in the stream shows such a gap.
 *
 * But the 128 responses before a gap were still at the server when it
 * compacted. So the watch repeats its opening check: it reads at a revision up
 * to which it has missed nothing. If that is not compacted, there is no gap in
 * the responses so far, nor in the next hundred. These are *covered*.
 *
 * Checks run beside the stream, and so often that a watch that keeps up stays
 * covered. A response that is not covered waits for a check if it leaves out
 * revisions, so that the user's checkpoint cannot pass them. A failed check
 * counts only if it has read at the last covered response. A compaction before
 * that has taken nothing from us.
 *
 * `etcd grpc-proxy` has one queue at the server for all its watches, so only
 * a few of those 128 responses may be ours. There, a response that comes late
 * ends the cover.
 */
#include "store/etcd/watch/etcd_watch.h"

/* Fewer than 128, so that the cover runs out before a gap even if nothing comes
 * after it, and so that a few responses may overtake a check's answer. */
#define COVERED_AHEAD 100
#define RESPONSES_PER_CHECK 32
/* Enough for 10,000 responses a second at a round trip of 100 ms. */
#define CHECKS_MAX 32
/* The answer comes on another connection. If it takes longer than this, it may
 * be much older than the responses that have come meanwhile. */
#define PROMPT_MS 500

struct check {
	struct list link;
	struct etcd_watch *ew;
	struct etcd_call call;
	uint64_t revision; /* that is read */
	uint64_t started_ms;
	struct etcd_stream_point received; /* when it started */
};

static bool is_covered(const struct etcd_recheck *r)
{
	return r->received.responses <= r->covered.responses;
}

/* The server had compacted nothing that the watch needs when it sent the
 * response at `point`. */
static void cover_from(struct etcd_watch *ew, struct etcd_stream_point point)
{
	struct etcd_recheck *r = &ew->recheck;

	r->covered.responses =
	    KV_MAX(r->covered.responses, point.responses + COVERED_AHEAD);
	if (is_covered(r)) {
		r->covered.revision = r->received.revision;
		ew->events.limit = ETCD_NO_LIMIT;
	} else {
		r->covered.revision =
		    KV_MAX(r->covered.revision, point.revision);
		ew->events.limit = KV_MAX(ew->events.limit, point.revision);
	}
}

/* A member with the fix needs no checks. */
static void cover_if_fixed(struct etcd_watch *ew)
{
	if (grpc_call_is_open(&ew->stream) && !etcd_line_may_skip(&ew->rider)) {
		cover_from(ew, ew->recheck.received);
		ew->recheck.unchecked = 0;
	}
}

/* ---- checks -------------------------------------------------------------- */

static bool is_check_due(const struct etcd_recheck *r)
{
	if (r->n_checks == 0 && !is_covered(r)) {
		return true;
	}
	return r->unchecked >= RESPONSES_PER_CHECK && r->n_checks < CHECKS_MAX;
}

/* The responses of one turn of the loop share a check. */
static void maybe_post_check(struct etcd_watch *ew)
{
	if (is_check_due(&ew->recheck)) {
		sched_post(ew->e->client->sched, &ew->recheck.task);
	}
}

static void check_free(struct check *c)
{
	c->ew->recheck.n_checks--;
	list_remove(&c->link);
	kv_free(c);
}

static void fail_uncovered(struct etcd_watch *ew, const struct kv_err *cause)
{
	struct kv_err err = *cause;

	if (strstr(cause->text, "compacted") != NULL) {
		(void)kv_fail(
		    &err, KV_HISTORY_LOST,
		    "etcd: revision %llu was compacted while the watch was "
		    "behind, and etcd before 3.4.34 or 3.5.16 may then skip "
		    "changes",
		    (unsigned long long)ew->recheck.covered.revision);
	}
	etcd_watch_fail(ew, &err);
}

static void checked_cb(struct etcd_call *call)
{
	struct check *c = kv_container_of(call, struct check, call);
	struct etcd_watch *ew = c->ew;
	struct etcd_recheck *r = &ew->recheck;
	struct kv_err err = call->err;
	bool has_read_last = c->revision == r->covered.revision;
	bool is_prompt =
	    sched_now(ew->e->client->sched) - c->started_ms <= PROMPT_MS;

	if (err.status == KV_OK) {
		kv_free(call->reply);
		cover_from(ew, is_prompt ? r->received : c->received);
	}
	check_free(c);
	cover_if_fixed(ew); /* the version may have come meanwhile */
	if (err.status != KV_OK && has_read_last && !is_covered(r)) {
		fail_uncovered(ew, &err);
		return;
	}
	maybe_post_check(ew);
	etcd_watch_step(ew);
}

static void start_check(struct etcd_watch *ew)
{
	Etcdserverpb__RangeRequest m = ETCDSERVERPB__RANGE_REQUEST__INIT;
	struct etcd_recheck *r = &ew->recheck;
	struct check *c = kv_calloc(1, sizeof *c);

	PRE(r->covered.revision > 0); /* 0 would read the present */
	m.key = etcd_bytes(ew->range.start);
	m.revision = (int64_t)r->covered.revision;
	m.count_only = 1;
	if (c == NULL ||
	    !etcd_call_send(ew->e->client, &c->call, "/etcdserverpb.KV/Range",
			    &m.base, false, checked_cb)) {
		kv_free(c);
		etcd_watch_no_memory(ew);
		return;
	}
	c->ew = ew;
	c->revision = r->covered.revision;
	c->started_ms = sched_now(ew->e->client->sched);
	c->received = r->received;
	list_init(&c->link);
	list_push_back(&r->checks, &c->link);
	r->n_checks++;
	r->unchecked = 0;
}

static void task_cb(struct sched_task *task)
{
	struct etcd_watch *ew =
	    kv_container_of(task, struct etcd_watch, recheck.task);

	if (!is_check_due(&ew->recheck)) {
		return;
	}
	if (grpc_call_is_open(&ew->stream)) {
		etcd_line_learn_version(&ew->rider);
	}
	start_check(ew);
}

/* ---- responses ----------------------------------------------------------- */

static uint64_t revision_of(const Etcdserverpb__Event *ev)
{
	return ev->kv == NULL ? 0 : (uint64_t)ev->kv->mod_revision;
}

/* The revision that the stream reaches with this message; 0: it has none. */
static uint64_t last_revision(const Etcdserverpb__WatchResponse *m)
{
	if (m->n_events > 0) {
		return revision_of(m->events[m->n_events - 1]);
	}
	return m->header == NULL ? 0 : (uint64_t)m->header->revision;
}

/* A response that leaves out no revision need not wait, so a burst is not
 * delayed. It is still checked, because its first transaction may have lost its
 * deletes and kept its puts. */
static bool leaves_out_revisions(const struct etcd_recheck *r,
				 const Etcdserverpb__WatchResponse *m)
{
	if (m->n_events > 0) {
		return revision_of(m->events[0]) > r->received.revision + 1;
	}
	return last_revision(m) > r->received.revision;
}

static void begin_response(struct etcd_watch *ew,
			   const Etcdserverpb__WatchResponse *m)
{
	struct etcd_recheck *r = &ew->recheck;

	r->received.responses++;
	r->unchecked++;
	if (!is_covered(r) && leaves_out_revisions(r, m)) {
		ew->events.limit = KV_MIN(ew->events.limit, ew->events.here);
	}
}

void etcd_recheck_note_message(struct etcd_watch *ew,
			       const Etcdserverpb__WatchResponse *m)
{
	struct etcd_recheck *r = &ew->recheck;

	if (r->received.responses == 0) {
		r->received.revision = ew->events.here;
	}
	if (!r->is_in_response) {
		begin_response(ew, m);
	}
	r->is_in_response = grpc_missing(&ew->stream) > 0;
	r->received.revision = KV_MAX(r->received.revision, last_revision(m));
	if (is_covered(r)) {
		r->covered.revision = r->received.revision;
		if (!r->is_in_response &&
		    etcd_line_is_overdue(&ew->rider, r->received.revision)) {
			r->covered.responses = r->received.responses - 1;
		}
	}
	cover_if_fixed(ew);
	maybe_post_check(ew);
}

void etcd_recheck_stop(struct etcd_watch *ew)
{
	struct list *l;

	sched_unpost(&ew->recheck.task);
	while ((l = list_first(&ew->recheck.checks)) != NULL) {
		struct check *c = kv_container_of(l, struct check, link);

		etcd_call_cancel(&c->call);
		check_free(c);
	}
}

void etcd_recheck_init(struct etcd_watch *ew)
{
	ew->recheck.covered.responses = COVERED_AHEAD;
	ew->recheck.task.run = task_cb;
	list_init(&ew->recheck.checks);
}
