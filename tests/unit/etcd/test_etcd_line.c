/* test_etcd_line.c: connections that carry watches: how many ride on one, what
 * a server's limit does, who hears of an end. */
#include "store/etcd/watch/etcd_line.h"
#include "tests/unit/etcd/test_etcd_played.h"

enum { RIDERS = 230 };

/* A rider that starts a stream, which stays open. */
struct rider {
	struct etcd_rider r;
	struct grpc_call stream;
	unsigned ups, downs, ends;
	bool lost; /* its stream ended, or its line */
};

static const uint8_t request[] = {0, 0, 0, 0, 1, 'x'};

static void message_cb(struct grpc_call *call KV_UNUSED, uint8_t *p,
		       size_t n KV_UNUSED)
{
	kv_free(p);
}

static void ended_cb(struct grpc_call *call)
{
	struct rider *x = kv_container_of(call, struct rider, stream);

	x->ends++;
	x->lost = true;
	etcd_line_leave(&x->r);
}

static void up_cb(struct etcd_rider *r)
{
	struct rider *x = kv_container_of(r, struct rider, r);

	x->ups++;
	x->stream.path = "/watch";
	x->stream.stream = true;
	x->stream.out = request;
	x->stream.out_n = sizeof request;
	x->stream.message = message_cb;
	x->stream.done = ended_cb;
	assert_int_equal(grpc_start(etcd_line_grpc(r), &x->stream), KV_OK);
}

static void down_cb(struct etcd_rider *r, const struct kv_err *why)
{
	struct rider *x = kv_container_of(r, struct rider, r);

	assert_int_not_equal(why->status, KV_OK);
	x->downs++;
	x->lost = true;
}

static void join(struct server *s, struct rider *x)
{
	struct kv_err err;

	memset(x, 0, sizeof *x);
	x->r.up = up_cb;
	x->r.down = down_cb;
	assert_int_equal(etcd_line_join(&s->client, 0, &x->r, &err), KV_OK);
}

static void leave(struct rider *x)
{
	grpc_cancel(&x->stream);
	etcd_line_leave(&x->r);
}

static void open_silent(struct server *s, uint32_t max_streams)
{
	static enum etcd_act silent[4 * RIDERS];
	size_t i;

	for (i = 0; i < KV_COUNT(silent); i++) {
		silent[i] = ACT_SILENT;
	}
	server_open(s, silent, KV_COUNT(silent));
	s->at_headers = true;
	s->max_streams = max_streams;
}

static void ride(struct server *s, struct rider *x, size_t n)
{
	size_t i;

	for (i = 0; i < n; i++) {
		join(s, &x[i]);
		assert_int_equal(x[i].ups, 0); /* never from inside */
	}
	while (s->open < n) {
		test_loop_turns(&s->loop, 1);
	}
	for (i = 0; i < n; i++) {
		assert_int_equal(x[i].ups, 1);
	}
}

static void leave_all(struct rider *x, size_t n)
{
	size_t i;

	for (i = 0; i < n; i++) {
		leave(&x[i]);
		assert_int_equal(x[i].downs + x[i].ends, 0);
	}
}

static void a_hundred_ride_together(void **state)
{
	static struct rider x[RIDERS];
	struct server s;

	(void)state;
	open_silent(&s, 0);
	ride(&s, x, RIDERS);
	assert_int_equal(s.accepted, 3);
	assert_int_equal(s.most, ETCD_LINE_RIDERS);
	/* A place that was left is taken again. */
	leave(&x[0]);
	join(&s, &x[0]);
	while (x[0].ups == 0) {
		test_loop_turns(&s.loop, 1);
	}
	assert_int_equal(s.accepted, 3);
	leave_all(x, RIDERS);
	server_close(&s);
}

/* One stream is left for a question of ours. */
static void a_servers_limit_is_kept(void **state)
{
	static struct rider x[RIDERS];
	struct server s;

	(void)state;
	open_silent(&s, 4);
	ride(&s, x, 31);
	assert_int_equal(s.most, 3);
	assert_int_equal(s.accepted, 11);
	leave_all(x, 31);
	server_close(&s);
	open_silent(&s, 1);
	ride(&s, x, 3);
	assert_int_equal(s.most, 1);
	assert_int_equal(s.accepted, 3);
	leave_all(x, 3);
	server_close(&s);
}

static void everybody_hears_of_the_end(void **state)
{
	static struct rider x[RIDERS];
	struct server s;
	struct list *l;
	size_t i;

	(void)state;
	open_silent(&s, 0);
	ride(&s, x, 20);
	leave(&x[7]);
	for (l = s.conns.next; l != &s.conns; l = l->next) {
		conn_close(kv_container_of(l, struct conn, link));
	}
	for (i = 0; i < 20; i++) {
		if (i != 7) {
			test_loop_until(&s.loop, &x[i].lost);
			assert_int_equal(x[i].ends + x[i].downs, 1);
		}
	}
	assert_int_equal(x[7].ends + x[7].downs, 0);
	/* The next one makes a new line. */
	join(&s, &x[0]);
	while (x[0].ups == 0) {
		test_loop_turns(&s.loop, 1);
	}
	assert_int_equal(s.accepted, 2);
	leave(&x[0]);
	server_close(&s);
}

/* An end without trailers: what stands between us and etcd may say it so. */
static void a_stream_that_just_ends_is_over(void **state)
{
	static const enum etcd_act script[] = {ACT_NO_STATUS, ACT_HTTP};
	struct rider x;
	struct server s;

	(void)state;
	server_open(&s, script, KV_COUNT(script));
	s.at_headers = true;
	for (size_t i = 0; i < KV_COUNT(script); i++) {
		join(&s, &x);
		test_loop_until(&s.loop, &x.lost);
		assert_int_equal(x.ends, 1);
		assert_int_equal(x.stream.end,
				 i == 0 ? GRPC_END_LOST : GRPC_END_STATUS);
	}
	assert_int_equal(x.stream.code, 404);
	server_close(&s);
}

/* A line that was never made, and riders that leave before it is. */
static void nobody_waits_for_a_line_in_vain(void **state)
{
	static struct rider x[3];
	struct server s;

	(void)state;
	open_silent(&s, 0);
	kv_free(s.client.servers.all[0].port);
	s.client.servers.all[0].port = kv_strdup("1");
	join(&s, &x[0]);
	join(&s, &x[1]);
	join(&s, &x[2]);
	leave(&x[1]);
	test_loop_until(&s.loop, &x[0].lost);
	test_loop_until(&s.loop, &x[2].lost);
	assert_int_equal(x[0].downs, 1);
	assert_int_equal(x[1].downs, 0);
	assert_int_equal(x[2].downs, 1);
	join(&s, &x[0]);
	leave(&x[0]);
	server_close(&s);
	assert_int_equal(x[0].ups + x[0].downs, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_hundred_ride_together),
	    cmocka_unit_test(a_servers_limit_is_kept),
	    cmocka_unit_test(everybody_hears_of_the_end),
	    cmocka_unit_test(a_stream_that_just_ends_is_over),
	    cmocka_unit_test(nobody_waits_for_a_line_in_vain),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
