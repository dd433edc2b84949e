/* test_etcd_recheck.c: the checks that a watch repeats on an old etcd: when
 * they are made, what waits for them, and when they end the watch.
 *
 *   store --> played server, which answers a check when the test says so
 *
 * The clock stands still, and distance is counted in responses.
 */
#include <signal.h>

#include "store/etcd/etcd.h"
#include "store/etcd/watch/etcd_watch.h"
#include "tests/unit/etcd/test_etcd_played.h"

#define OLD "3.4.23"
#define FIXED "3.5.16"
#define DENIES "etcdserver: permission denied"
#define FAILS "etcdserver: invalid auth token"

/* How far apart the revisions of the watch's events are. */
enum { ADJACENT = 1, APART = 2 };
/* 100 ms at 4,000 responses a second. */
enum { ROUND_TRIP = 400 };

struct read {
	struct conn *conn;
	int32_t id;
	int64_t revision;
	unsigned sent; /* responses before it came */
};

static struct world {
	struct server s;
	struct sched_ops ops;
	uint64_t now_ms;
	/* Two members answer Status in turn. The second serves the watch. */
	const char *versions[2];
	unsigned statuses;
	bool is_proxy;
	int64_t revision, compacted;
	struct conn *line;
	int32_t stream;
	struct read checks[256];
	unsigned n_checks, n_answered;
	unsigned sent;

	struct store_registry registry;
	struct store *st;
	struct store_watch *watch;
	struct store_next next;
	unsigned returned;
	uint64_t index;
	bool is_live, has_ended, is_closed;
} w;

/* ---- the server ---------------------------------------------------------- */

static Etcdserverpb__ResponseHeader header_of(unsigned member)
{
	Etcdserverpb__ResponseHeader h = ETCDSERVERPB__RESPONSE_HEADER__INIT;

	h.cluster_id = 7;
	h.member_id = member + 1;
	h.revision = w.revision;
	return h;
}

static void answer_status(struct conn *c, int32_t id)
{
	Etcdserverpb__StatusResponse m = ETCDSERVERPB__STATUS_RESPONSE__INIT;
	unsigned member = w.statuses++ % 2;
	Etcdserverpb__ResponseHeader h = header_of(member);
	char version[64];

	(void)snprintf(version, sizeof version, "%s", w.versions[member]);
	m.header = &h;
	m.version = version;
	if (strstr(version, "etcdserver") != NULL) {
		respond_status(c, id, "2", version);
	} else {
		answer_with(c, id, &m.base);
	}
}

static void answer_read(const struct read *r)
{
	Etcdserverpb__RangeResponse m = ETCDSERVERPB__RANGE_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader h = header_of(0);

	m.header = &h;
	if (r->revision < w.compacted) {
		respond_status(r->conn, r->id, "11",
			       "required revision has been compacted");
	} else {
		answer_with(r->conn, r->id, &m.base);
	}
}

static void take_read(struct conn *c, int32_t id, const uint8_t *p, size_t n)
{
	Etcdserverpb__RangeRequest *m =
	    etcdserverpb__range_request__unpack(NULL, n, p);
	struct read r = {c, id, m->revision, w.sent};

	etcdserverpb__range_request__free_unpacked(m, NULL);
	if (w.is_live) {
		assert_true(w.n_checks < KV_COUNT(w.checks));
		w.checks[w.n_checks++] = r;
	} else {
		answer_read(&r);
	}
}

static nghttp2_data_provider response_of(Etcdserverpb__WatchResponse m)
{
	Etcdserverpb__ResponseHeader h = header_of(1);

	m.header = &h;
	m.watch_id = w.is_proxy ? 0 : ETCD_WATCH_ID;
	return (nghttp2_data_provider){{.ptr = reply_new(&m.base)}, send_only};
}

static void on_message(struct conn *c, int32_t id, const char *path,
		       const uint8_t *p, size_t n)
{
	Etcdserverpb__WatchResponse m = ETCDSERVERPB__WATCH_RESPONSE__INIT;

	if (strcmp(path, "/etcdserverpb.Watch/Watch") == 0) {
		w.line = c;
		w.stream = id;
		m.created = 1;
		open_reply(c, id, response_of(m));
	} else if (strcmp(path, "/etcdserverpb.KV/Range") == 0) {
		take_read(c, id, p, n);
	} else {
		answer_status(c, id);
	}
}

/* Sends what is ready, and waits until the client has reacted. Its reaction may
 * follow the answer to a PING, so it gets two. */
static void settle(void)
{
	for (unsigned round = 0; round < 2 && !w.has_ended; round++) {
		unsigned pongs = w.s.pongs;

		for (struct list *l = w.s.conns.next; l != &w.s.conns;
		     l = l->next) {
			struct conn *c = kv_container_of(l, struct conn, link);

			conn_flush(c);
			assert_int_equal(
			    nghttp2_submit_ping(c->session, 0, NULL), 0);
			conn_flush(c);
			pongs++;
		}
		while (w.s.pongs < pongs && !w.has_ended) {
			test_loop_turns(&w.s.loop, 1);
		}
	}
}

static void send_response(Etcdserverpb__WatchResponse m)
{
	nghttp2_data_provider d;

	assert_false(w.has_ended);
	d = response_of(m);
	assert_int_equal(nghttp2_submit_data(w.line->session, 0, w.stream, &d),
			 0);
	w.sent++;
	settle();
}

static void send_events(unsigned n, int64_t step)
{
	Etcdserverpb__WatchResponse m = ETCDSERVERPB__WATCH_RESPONSE__INIT;
	Etcdserverpb__Event ev = ETCDSERVERPB__EVENT__INIT, *events = &ev;
	Etcdserverpb__KeyValue kv = ETCDSERVERPB__KEY_VALUE__INIT;

	kv.key = etcd_bytes(slice_str("/a"));
	ev.kv = &kv;
	m.events = &events;
	m.n_events = 1;
	for (unsigned i = 0; i < n; i++) {
		w.revision += step;
		kv.mod_revision = w.revision;
		send_response(m);
	}
}

/* Answers the checks that came at least so many responses ago. */
static void answer_checks(unsigned age)
{
	while (!w.has_ended && w.n_answered < w.n_checks &&
	       w.checks[w.n_answered].sent + age <= w.sent) {
		answer_read(&w.checks[w.n_answered++]);
		settle();
	}
}

/* Returns how many of the events had to wait. */
static unsigned send_from_afar(unsigned n, int64_t step)
{
	unsigned delayed = 0;

	for (unsigned i = 0; i < n; i++) {
		send_events(1, step);
		delayed += w.returned < w.sent;
		answer_checks(ROUND_TRIP);
	}
	return delayed;
}

static void end_stream(const char *code, const char *text)
{
	nghttp2_nv trailers[] = {nv("grpc-status", code),
				 nv("grpc-message", text)};

	assert_int_equal(
	    nghttp2_submit_trailer(w.line->session, w.stream, trailers, 2), 0);
	conn_flush(w.line);
	test_loop_until(&w.s.loop, &w.has_ended);
}

/* ---- the client ---------------------------------------------------------- */

static void on_next(struct store_next *req)
{
	if (req->err.status != KV_OK) {
		w.has_ended = true;
		return;
	}
	w.is_live = true;
	w.returned += (unsigned)req->batch->n;
	w.index = req->batch->index;
	store_batch_free(req->batch);
	*req = (struct store_next){.cb = on_next};
	assert_int_equal(store_watch_next(w.watch, req), KV_OK);
}

static uint64_t stopped_clock(struct sched *s KV_UNUSED)
{
	return w.now_ms;
}

static void world_start(const char *other, const char *serving, bool is_proxy)
{
	struct kv_err err = {0};
	char uri[64];

	w = (struct world){.versions = {other, serving},
			   .is_proxy = is_proxy,
			   .revision = 10,
			   .next.cb = on_next};
	server_open(&w.s, NULL, 0);
	w.s.asked = on_message;
	w.now_ms = sched_now(w.s.loop.sched);
	w.ops = *w.s.loop.sched->ops;
	w.ops.now_ms = stopped_clock;
	w.s.loop.sched->ops = &w.ops;
	assert_int_equal(store_register(&w.registry, &store_etcd_ops, &err),
			 KV_OK);
	(void)snprintf(uri, sizeof uri, "etcd://127.0.0.1:%s", w.s.port);
	assert_int_equal(
	    store_open(&w.registry, w.s.loop.sched, uri, 0, &w.st, &err),
	    KV_OK);
	w.watch = store_watch_open(w.st, &(struct store_watch_params){0});
	assert_int_equal(store_watch_next(w.watch, &w.next), KV_OK);
	test_loop_until(&w.s.loop, &w.is_live);
}

static void world_open(const char *other, const char *serving)
{
	world_start(other, serving, false);
}

static void on_closed(void *ctx KV_UNUSED)
{
	w.is_closed = true;
}

static void world_close(void)
{
	if (!w.has_ended) {
		end_stream("0", "");
	}
	store_watch_close(w.watch);
	store_close(w.st, on_closed, NULL);
	test_loop_until(&w.s.loop, &w.is_closed);
	server_close(&w.s);
	store_registry_free(&w.registry);
}

/* ---- tests --------------------------------------------------------------- */

static void a_distant_stream_is_not_delayed(void **state KV_UNUSED)
{
	world_open(OLD, OLD);
	assert_int_equal(send_from_afar(2 * ROUND_TRIP, ADJACENT), 0);
	assert_int_equal(send_from_afar(2 * ROUND_TRIP, APART), 0);
	assert_in_range(w.n_checks, 1, w.sent / 32);
	world_close();
}

static void a_burst_with_holes_waits_for_one_answer(void **state KV_UNUSED)
{
	world_open(OLD, OLD);
	send_events(300, APART);
	assert_int_equal(w.returned, 100);
	answer_read(&w.checks[0]);
	settle();
	assert_int_equal(w.returned, 300);
	world_close();
}

/* The compaction overtakes all checks that are under way. */
static void a_watch_that_keeps_up_survives_compactions(void **state KV_UNUSED)
{
	world_open(OLD, OLD);
	for (unsigned i = 0; i < 3; i++) {
		w.compacted = w.revision + 1;
		(void)send_from_afar(2 * ROUND_TRIP, APART);
		assert_int_equal(w.returned, w.sent);
	}
	w.compacted = w.revision + 1000; /* the tree has gone quiet */
	answer_checks(0);
	send_events(1, 2000);
	(void)send_from_afar(2 * ROUND_TRIP, APART);
	assert_int_equal(w.returned, w.sent);
	world_close();
}

/* Sends a full queue, after which revisions are compacted. */
static void send_up_to_gap(void)
{
	send_events(128, ADJACENT);
	w.revision += 5;
	w.compacted = w.revision;
}

static void assert_ended_before_gap(int status)
{
	assert_true(w.has_ended);
	assert_int_equal(w.next.err.status, status);
	assert_true(w.index < (uint64_t)w.compacted);
}

static void progress_does_not_pass_a_gap(void **state KV_UNUSED)
{
	world_open(OLD, OLD);
	send_up_to_gap();
	send_response(
	    (Etcdserverpb__WatchResponse)ETCDSERVERPB__WATCH_RESPONSE__INIT);
	answer_checks(0);
	assert_ended_before_gap(KV_HISTORY_LOST);
	world_close();
}

static void a_lost_stream_does_not_pass_a_gap(void **state KV_UNUSED)
{
	world_open(OLD, OLD);
	send_up_to_gap();
	send_events(1, ADJACENT);
	end_stream("14", "etcdserver: no leader");
	assert_ended_before_gap(KV_NOT_REACHABLE);
	world_close();
}

static void a_late_answer_does_not_cover_a_gap(void **state KV_UNUSED)
{
	world_open(OLD, OLD);
	send_events(32, ADJACENT);
	assert_int_equal(w.n_checks, 1);
	w.checks[0].revision = INT64_MAX; /* it is read before the compaction */
	send_up_to_gap();
	send_events(1, ADJACENT);
	w.now_ms += 1000;
	answer_checks(0);
	assert_ended_before_gap(KV_HISTORY_LOST);
	world_close();
}

/* Lets time pass until the client asks the proxy for the cluster's status. */
static void await_pulse(void)
{
	unsigned before = w.statuses;

	w.now_ms += 500;
	while (w.statuses == before) {
		(void)uv_run(&w.s.loop.uv, UV_RUN_ONCE);
	}
	settle();
}

/* Other watches of the proxy have filled the rest of the queue. */
static void one_late_response_of_a_proxy_is_checked(void **state KV_UNUSED)
{
	world_start(OLD, OLD, true);
	send_events(10, APART);
	w.revision += 200;
	w.compacted = w.revision;
	await_pulse();
	await_pulse();
	assert_int_equal(w.n_checks, 0);
	w.revision -= 200;
	send_events(1, APART);
	send_events(1, 200);
	answer_checks(0);
	assert_ended_before_gap(KV_HISTORY_LOST);
	world_close();
}

static void the_serving_members_version_decides(void **state KV_UNUSED)
{
	static const struct {
		const char *other, *serving;
		bool is_checked;
	} rows[] = {
	    {OLD, "3.3.27", true},    {OLD, "3.4.33", true},
	    {OLD, "3.4.34", false},   {OLD, "3.5.15", true},
	    {OLD, FIXED, false},      {OLD, "3.6.0", false},
	    {OLD, DENIES, false},     {DENIES, DENIES, false},
	    {FIXED, OLD, true},	      {DENIES, OLD, true},
	    {FIXED, "unknown", true}, {FAILS, FAILS, true},
	};

	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		world_open(rows[i].other, rows[i].serving);
		send_up_to_gap();
		answer_checks(0);
		assert_int_equal(w.n_checks > 0, rows[i].is_checked);
		assert_int_equal(w.has_ended, rows[i].is_checked);
		assert_in_range(w.statuses, 1, 8);
		world_close();
	}
}

static void an_unknown_version_is_asked_for_again(void **state KV_UNUSED)
{
	world_open(FAILS, FIXED);
	send_events(200, APART);
	assert_int_equal(w.returned, 200);
	assert_int_equal(w.n_checks, 1);
	world_close();
}

static void a_replay_that_is_too_large_is_lost(void **state KV_UNUSED)
{
	static const struct {
		const char *text;
		int status;
	} rows[] = {
	    {"trying to send message larger than max (2200000000 vs. "
	     "2147483647)",
	     KV_HISTORY_LOST},
	    {"grpc: message too large (4400000000 bytes)", KV_HISTORY_LOST},
	    {"etcdserver: too many requests", KV_NOT_REACHABLE},
	};

	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		world_open(FIXED, FIXED);
		end_stream("8", rows[i].text);
		assert_int_equal(w.next.err.status, rows[i].status);
		world_close();
	}
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_distant_stream_is_not_delayed),
	    cmocka_unit_test(a_burst_with_holes_waits_for_one_answer),
	    cmocka_unit_test(a_watch_that_keeps_up_survives_compactions),
	    cmocka_unit_test(progress_does_not_pass_a_gap),
	    cmocka_unit_test(a_lost_stream_does_not_pass_a_gap),
	    cmocka_unit_test(a_late_answer_does_not_cover_a_gap),
	    cmocka_unit_test(one_late_response_of_a_proxy_is_checked),
	    cmocka_unit_test(the_serving_members_version_decides),
	    cmocka_unit_test(an_unknown_version_is_asked_for_again),
	    cmocka_unit_test(a_replay_that_is_too_large_is_lost),
	};

	(void)signal(SIGPIPE, SIG_IGN);
	if (argc > 1) {
		cmocka_set_test_filter(argv[1]);
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}
