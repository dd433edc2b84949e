/* test_etcd_client.c: calls against a server that misbehaves on purpose.
 *
 *   etcd_call --> socket on 127.0.0.1 --> a scripted HTTP/2 server, same loop
 *
 * What matters: a write that may have been done is never said to be undone, one
 * that surely was not is sent again or said so, and every call ends once.
 */
#include "tests/unit/etcd/test_etcd_played.h"

struct one {
	struct etcd_call call;
	unsigned done;
	bool ended;
};

static void done_cb(struct etcd_call *call)
{
	struct one *o = kv_container_of(call, struct one, call);

	o->done++;
	o->ended = true;
	if (call->err.status == KV_OK) {
		assert_int_equal(call->reply_n, 2);
		assert_memory_equal(call->reply, "ok", 2);
		kv_free(call->reply);
	}
}

static void start(struct server *s, struct one *o, bool mutates, size_t size)
{
	memset(o, 0, sizeof *o);
	o->call.path = "/etcdserverpb.KV/Test";
	o->call.frame = kv_calloc(1, GRPC_PREFIX + size);
	assert_non_null(o->call.frame);
	grpc_put_prefix(o->call.frame, size);
	o->call.frame_n = GRPC_PREFIX + size;
	o->call.mutates = mutates;
	o->call.done = done_cb;
	etcd_call_start(&s->client, &o->call);
	assert_int_equal(o->done, 0);
}

static int call(struct server *s, bool mutates)
{
	struct one o;

	start(s, &o, mutates, 10);
	test_loop_until(&s->loop, &o.ended);
	assert_int_equal(o.done, 1);
	return o.call.err.status;
}

/* ---- the tests ----------------------------------------------------------- */

static const struct {
	enum etcd_act act[2];
	int read, write; /* of a call that meets it */
	unsigned read_requests, write_requests;
} rows[] = {
    {{ACT_OK, ACT_OK}, KV_OK, KV_OK, 1, 1},
    {{ACT_TWO, ACT_OK}, KV_OK, KV_OK, 1, 1},
    {{ACT_EMPTY, ACT_OK}, KV_BROKEN, KV_UNKNOWN_OUTCOME, 1, 1},
    /* A read is sent again once, a write that may have been done never. */
    {{ACT_STATUS, ACT_OK}, KV_OK, KV_UNKNOWN_OUTCOME, 2, 1},
    {{ACT_STATUS, ACT_STATUS}, KV_NOT_REACHABLE, KV_UNKNOWN_OUTCOME, 2, 1},
    {{ACT_HTTP, ACT_OK}, KV_OK, KV_UNKNOWN_OUTCOME, 2, 1},
    {{ACT_NO_STATUS, ACT_OK}, KV_OK, KV_UNKNOWN_OUTCOME, 2, 1},
    {{ACT_NO_STATUS, ACT_HTTP}, KV_NOT_REACHABLE, KV_UNKNOWN_OUTCOME, 2, 1},
    {{ACT_COMPRESSED, ACT_OK}, KV_OK, KV_UNKNOWN_OUTCOME, 2, 1},
    {{ACT_RESET, ACT_OK}, KV_OK, KV_UNKNOWN_OUTCOME, 2, 1},
    {{ACT_RESET, ACT_RESET}, KV_NOT_REACHABLE, KV_UNKNOWN_OUTCOME, 2, 1},
    {{ACT_CLOSE, ACT_OK}, KV_OK, KV_UNKNOWN_OUTCOME, 2, 1},
    {{ACT_CLOSE, ACT_CLOSE}, KV_NOT_REACHABLE, KV_UNKNOWN_OUTCOME, 2, 1},
    /* What was surely not looked at is sent again, writes too. */
    {{ACT_REFUSE, ACT_OK}, KV_OK, KV_OK, 2, 2},
    {{ACT_REFUSE, ACT_REFUSE}, KV_NOT_REACHABLE, KV_NOT_REACHABLE, 2, 2},
    {{ACT_REFUSE, ACT_RESET}, KV_NOT_REACHABLE, KV_UNKNOWN_OUTCOME, 2, 2},
    {{ACT_GOAWAY_LATE, ACT_OK}, KV_OK, KV_OK, 1, 1},
};

static void ends_are_told_apart(void **state)
{
	size_t i;
	int mutates;

	(void)state;
	for (i = 0; i < KV_COUNT(rows); i++) {
		for (mutates = 0; mutates < 2; mutates++) {
			struct server s;
			int status, want;

			server_open(&s, rows[i].act, 2);
			status = call(&s, mutates == 1);
			want = mutates ? rows[i].write : rows[i].read;
			if (status != want ||
			    s.requests != (mutates ? rows[i].write_requests
						   : rows[i].read_requests)) {
				fail_msg("row %zu, %s: %s after %u requests", i,
					 mutates ? "write" : "read",
					 kv_status_name(status), s.requests);
			}
			/* And then all is well again. */
			s.n_script = 0;
			assert_int_equal(call(&s, true), KV_OK);
			server_close(&s);
		}
	}
}

/* Behind a balancer, the next connection may reach another member. */
static void an_unavailable_address_is_dialed_again(void **state KV_UNUSED)
{
	static const enum etcd_act script[] = {ACT_STATUS, ACT_OK};
	struct server s;

	server_open(&s, script, KV_COUNT(script));
	assert_int_equal(call(&s, false), KV_OK);
	assert_int_equal(s.accepted, 2);
	server_close(&s);
}

/* GOAWAY under a request that it was not looked at. */
static void a_goodbye_moves_calls_to_a_new_connection(void **state)
{
	static const enum etcd_act script[] = {ACT_OK, ACT_GOAWAY, ACT_OK};
	struct server s;
	uint64_t epoch;

	(void)state;
	server_open(&s, script, KV_COUNT(script));
	assert_int_equal(call(&s, true), KV_OK);
	epoch = s.client.epoch;
	assert_int_equal(call(&s, true), KV_OK);
	assert_int_equal(s.client.epoch, epoch + 1);
	assert_int_equal(s.requests, 3);
	assert_int_equal(s.accepted, 2);
	server_close(&s);
}

/* The end of the connection catches a request half sent: it was surely not
 * done, and goes out again as a whole. */
static void half_a_request_is_no_request(void **state)
{
	static const enum etcd_act script[] = {ACT_OK, ACT_CLOSE};
	struct server s;
	struct one o;

	(void)state;
	server_open(&s, script, 2);
	s.window = 1000;
	assert_int_equal(call(&s, true), KV_OK);
	s.at_headers = true;
	start(&s, &o, true, 100000);
	test_loop_until(&s.loop, &o.ended);
	/* The second connection's headers were answered with success. */
	assert_int_equal(o.call.err.status, KV_OK);
	assert_int_equal(o.done, 1);
	assert_int_equal(s.requests, 3);
	server_close(&s);
}

static void a_call_may_be_bound_to_its_connection(void **state)
{
	static const enum etcd_act script[] = {ACT_OK, ACT_CLOSE};
	struct server s;
	struct one o;
	uint64_t epoch;

	(void)state;
	server_open(&s, script, 2);
	assert_int_equal(call(&s, true), KV_OK);
	epoch = s.client.epoch;
	assert_int_equal(call(&s, true), KV_UNKNOWN_OUTCOME);
	memset(&o, 0, sizeof o);
	o.call.path = "/etcdserverpb.KV/Test";
	o.call.frame = kv_calloc(1, GRPC_PREFIX);
	o.call.frame_n = GRPC_PREFIX;
	o.call.need_epoch = epoch;
	o.call.mutates = true;
	o.call.done = done_cb;
	etcd_call_start(&s.client, &o.call);
	test_loop_until(&s.loop, &o.ended);
	assert_int_equal(o.call.err.status, KV_NOT_REACHABLE);
	assert_int_equal(s.requests, 2); /* it was not sent */
	server_close(&s);
}

static void silence_ends_at_the_deadline(void **state)
{
	static const enum etcd_act script[] = {ACT_OK, ACT_SILENT, ACT_SILENT};
	struct server s;

	(void)state;
	server_open(&s, script, 3);
	s.client.servers.timeout_ms = 100;
	assert_int_equal(call(&s, true), KV_OK);
	assert_int_equal(call(&s, true), KV_UNKNOWN_OUTCOME);
	/* Not a byte came meanwhile: another connection is made. */
	assert_int_equal(call(&s, false), KV_TIMED_OUT);
	assert_int_equal(s.accepted, 2);
	assert_int_equal(call(&s, true), KV_OK);
	server_close(&s);
}

static void a_canceled_call_says_nothing_more(void **state)
{
	static const enum etcd_act script[] = {ACT_OK, ACT_SILENT};
	struct server s;
	struct one o;

	(void)state;
	server_open(&s, script, 2);
	assert_int_equal(call(&s, true), KV_OK);
	start(&s, &o, true, 10);
	while (s.requests < 2) {
		test_loop_turns(&s.loop, 1);
	}
	etcd_call_cancel(&o.call);
	assert_true(o.call.sent);
	assert_int_equal(call(&s, false), KV_OK);
	assert_int_equal(s.canceled, 1);
	assert_int_equal(o.done, 0);
	/* One that waits for a connection was not sent. */
	server_close(&s);
	server_open(&s, NULL, 0);
	start(&s, &o, true, 10);
	etcd_call_cancel(&o.call);
	assert_false(o.call.sent);
	test_loop_turns(&s.loop, 20);
	assert_int_equal(o.done, 0);
	server_close(&s);
}

static void many_calls_share_a_connection(void **state)
{
	static struct one o[300];
	struct server s;
	size_t i;

	(void)state;
	server_open(&s, NULL, 0);
	for (i = 0; i < KV_COUNT(o); i++) {
		start(&s, &o[i], i % 2 == 0, i * 10);
	}
	for (i = 0; i < KV_COUNT(o); i++) {
		test_loop_until(&s.loop, &o[i].ended);
		assert_int_equal(o[i].call.err.status, KV_OK);
		assert_int_equal(o[i].done, 1);
	}
	assert_int_equal(s.accepted, 1);
	server_close(&s);
}

/* A second endpoint; at the same played server, whose connections tell. */
static void add_endpoint(struct server *s)
{
	struct net_server *all = kv_calloc(2, sizeof *all);

	assert_non_null(all);
	all[0] = s->client.servers.all[0];
	all[1].host = kv_strdup("127.0.0.1");
	all[1].port = kv_strdup(s->port);
	kv_free(s->client.servers.all);
	s->client.servers.all = all;
	s->client.servers.n = 2;
}

/* It answers some calls, and others never: a member that is defragmented, or
 * has lost its disk. */
static void an_endpoint_that_hangs_is_left(void **state)
{
	static const enum etcd_act script[] = {ACT_OK, ACT_SILENT, ACT_OK};
	struct server s;
	struct one o;

	(void)state;
	server_open(&s, script, 3);
	add_endpoint(&s);
	assert_int_equal(call(&s, true), KV_OK);
	s.client.servers.timeout_ms = 300;
	start(&s, &o, false, 10);
	while (s.requests < 2) {
		test_loop_turns(&s.loop, 1);
	}
	s.client.servers.timeout_ms = 5000;
	assert_int_equal(call(&s, true), KV_OK);
	test_loop_until(&s.loop, &o.ended);
	assert_int_equal(o.call.err.status, KV_TIMED_OUT);
	assert_int_equal(call(&s, true), KV_OK);
	assert_int_equal(s.accepted, 2);
	server_close(&s);
}

/* A member without a leader cannot authenticate anybody; the next one can. */
static void who_cannot_authenticate_is_left(void **state)
{
	static const enum etcd_act script[] = {ACT_STATUS, ACT_STATUS, ACT_OK};
	struct server s;
	struct one o;

	(void)state;
	server_open(&s, script, 3);
	add_endpoint(&s);
	s.client.user.text = kv_strdup("m");
	start(&s, &o, true, 10);
	while (s.requests < 1) {
		test_loop_turns(&s.loop, 1);
	}
	s.code = "9";
	s.message = "etcdserver: authentication is not enabled";
	test_loop_until(&s.loop, &o.ended);
	assert_int_equal(o.call.err.status, KV_OK);
	assert_int_equal(s.accepted, 2);
	server_close(&s);
}

/* What it says it has surely not done goes to the next one, writes too: etcd
 * 3.6 has another code for it than 3.5. */
static void a_member_that_does_not_serve_is_left(void **state)
{
	static const enum etcd_act script[] = {ACT_STATUS, ACT_OK};
	static const char *const codes[] = {"9", "14"};
	static const char *const texts[] = {
	    "etcdserver: rpc not supported for learner",
	    "etcdserver: not capable"};

	(void)state;
	for (size_t i = 0; i < 4; i++) {
		struct server s;

		server_open(&s, script, 2);
		add_endpoint(&s);
		s.code = codes[i / 2];
		s.message = texts[i % 2];
		assert_int_equal(call(&s, true), KV_OK);
		assert_int_equal(s.requests, 2);
		assert_int_equal(s.accepted, 2);
		server_close(&s);
	}
}

/* Its answer to a PING may wait for a while, but it comes, whether there is
 * anything else to be sent or not. */
static void every_ping_is_answered(void **state)
{
	static const size_t sizes[] = {10, 10000, 10};
	struct server s;

	(void)state;
	server_open(&s, NULL, 0);
	for (unsigned i = 0; i < KV_COUNT(sizes); i++) {
		struct conn *c;
		struct one o;

		start(&s, &o, true, sizes[i]);
		test_loop_until(&s.loop, &o.ended);
		c = kv_container_of(s.conns.next, struct conn, link);
		for (uint8_t k = 1; k <= 3; k++) {
			uint8_t ping[8] = {0, 0, 0, 0, 0, 0, 0, k};

			assert_int_equal(
			    nghttp2_submit_ping(c->session, 0, ping), 0);
		}
		conn_flush(c);
		while (s.pongs < 3 * (i + 1)) {
			assert_int_not_equal(uv_run(&s.loop.uv, UV_RUN_ONCE),
					     0);
		}
		assert_int_equal(s.pong_sum, 6 * (i + 1));
	}
	server_close(&s);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(ends_are_told_apart),
	    cmocka_unit_test(an_unavailable_address_is_dialed_again),
	    cmocka_unit_test(a_goodbye_moves_calls_to_a_new_connection),
	    cmocka_unit_test(half_a_request_is_no_request),
	    cmocka_unit_test(a_call_may_be_bound_to_its_connection),
	    cmocka_unit_test(silence_ends_at_the_deadline),
	    cmocka_unit_test(a_canceled_call_says_nothing_more),
	    cmocka_unit_test(many_calls_share_a_connection),
	    cmocka_unit_test(an_endpoint_that_hangs_is_left),
	    cmocka_unit_test(who_cannot_authenticate_is_left),
	    cmocka_unit_test(a_member_that_does_not_serve_is_left),
	    cmocka_unit_test(every_ping_is_answered),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
