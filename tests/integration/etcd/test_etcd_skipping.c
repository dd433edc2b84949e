/* test_etcd_skipping.c: etcd compacts while a watch is behind. 3.4.23 then
 * skips events, which the watch must report. 3.5.30 must not be suspected of
 * that. unit/test_etcd_recheck covers the timing, and clusters of mixed
 * versions. */
#include "store/internal/allowance.h"
#include "tests/lib/integration/test_etcd_world.h"

#define LOGIN "?user=m&password=env:KVTEST_PASSWORD"

/* etcd queues 128 responses for a watch. */
enum { NEARLY_FULL = 120, PATIENCE_MS = 30000 };

/* A watch that receives only as much as the test pulls. */
struct slow {
	struct ew *w;
	struct store *st;
	struct store_watch *watch;
	struct sched_task permit;
	struct sched_timer deadline;
	uint64_t position;
	unsigned written, received;
};

static void permit_cb(struct sched_task *task)
{
	struct slow *s = kv_container_of(task, struct slow, permit);

	if (store_watch_permit_state(s->watch) == PERMIT_AWAITED) {
		store_watch_permit(s->watch);
	}
}

static void deadline_cb(struct sched_timer *t KV_UNUSED)
{
	fprintf(stderr, "the watch has neither caught up nor ended\n");
	abort();
}

/* The watch is due a change for each revision, so a gap shows at once. */
static struct kv_err pull(struct slow *s)
{
	struct kv_err err;
	struct store_batch *b = ew_next(s->w, s->watch, 0, &err);

	if (b != NULL) {
		CHECK(b->init || b->index == s->position + b->n);
		s->position = b->index;
		s->received += (unsigned)b->n;
		store_batch_free(b);
	}
	return err;
}

static struct kv_err pull_all(struct slow *s)
{
	struct kv_err err = {0};

	while (err.status == KV_OK && s->received < s->written) {
		err = pull(s);
	}
	return err;
}

static void put_times(struct slow *s, unsigned times, size_t size)
{
	for (unsigned i = 0; i < times; i++) {
		ew_fill(s->w, s->st, "", 1, size);
		s->written++;
	}
}

static void delete_key(struct slow *s)
{
	CHECK(ew_delete(s->w, s->st, "/k000000").status == KV_OK);
	s->written++;
}

/* Large values block the stream, and small ones queue up behind them. */
static void fall_behind(struct slow *s, struct ew *w, const char *options)
{
	static const size_t allowance = (size_t)64 * 1024;
	struct kv_err err;
	char uri[256];

	*s = (struct slow){
	    .w = w, .permit.run = permit_cb, .deadline.fire = deadline_cb};
	(void)snprintf(uri, sizeof uri, "etcd://%s/m%s",
		       etcd_server_endpoints_for(w->server, "/m"), options);
	CHECK(ew_try_store(w, &s->st, &err, uri) == KV_OK);
	sched_timer_start(w->loop.sched, &s->deadline, PATIENCE_MS);
	s->watch = ew_watch(s->st, "", 0);
	store_watch_limit(s->watch, &allowance, &s->permit);
	CHECK(pull(s).status == KV_OK);
	put_times(s, 4, 5 * allowance);
	put_times(s, NEARLY_FULL - 4, 1);
}

static void slow_close(struct slow *s)
{
	sched_timer_stop(&s->deadline);
	store_watch_close(s->watch);
	sched_unpost(&s->permit);
	ew_shut(s->w, s->st);
}

static bool has_overflowed(const struct slow *s)
{
	return etcd_server_metric(s->w->server,
				  "\netcd_debugging_mvcc_slow_watcher_total") >
	       0;
}

static void overflow(struct slow *s)
{
	while (!has_overflowed(s)) {
		put_times(s, 1, 1);
	}
}

/* etcd's issue 17529: there is room for the response that has overflowed, but
 * not for the cancellation. */
static void lose_puts(struct slow *s)
{
	put_times(s, 3, 1);
	etcd_server_compact(s->w->server);
	CHECK(pull(s).status == KV_OK);
	while (has_overflowed(s)) {
		ew_run_ms(s->w, 50);
	}
}

/* etcd's issue 18089: the first missed revision is the compacted one. */
static void lose_a_delete(struct slow *s)
{
	delete_key(s);
	etcd_server_compact(s->w->server);
}

static void expect_loss(struct ew *w, void (*lose)(struct slow *),
			unsigned later_puts)
{
	struct kv_err err;
	struct slow s;

	fall_behind(&s, w, LOGIN);
	overflow(&s);
	lose(&s);
	put_times(&s, later_puts, 1);
	err = pull_all(&s);
	CHECK_STATUS(err, KV_HISTORY_LOST);
	slow_close(&s);
}

static void skipped_puts_are_lost_history(void **state)
{
	expect_loss(*state, lose_puts, 1);
}

static void a_skipped_delete_is_lost_history(void **state)
{
	expect_loss(*state, lose_a_delete, 1);
}

static void a_gap_is_found_if_nothing_follows(void **state)
{
	expect_loss(*state, lose_puts, 0);
	expect_loss(*state, lose_a_delete, 0);
}

static void expect_no_loss(const struct etcd_options *o)
{
	struct slow s;
	struct ew w;

	ew_open(&w, o);
	fall_behind(&s, &w, o->auth ? LOGIN : "");
	delete_key(&s);
	etcd_server_compact(w.server);
	CHECK(pull_all(&s).status == KV_OK);
	/* A check would fail while these are written. */
	put_times(&s, 10, 1);
	CHECK(pull_all(&s).status == KV_OK);
	slow_close(&s);
	ew_close(&w);
}

static void a_fixed_server_delivers_its_queue(void **state KV_UNUSED)
{
	const char *missing = etcd_server_missing(ETCD_3_5);

	if (missing != NULL) {
		fprintf(stderr, "SKIP: etcd 3.5: %s\n", missing);
		return;
	}
	expect_no_loss(
	    &(struct etcd_options){.release = ETCD_3_5, .auth = true});
	expect_no_loss(
	    &(struct etcd_options){.release = ETCD_3_5, .proxy = true});
}

static int start_old_server(void **state)
{
	static struct ew w;

	ew_open(&w, &(struct etcd_options){.release = ETCD_3_4, .auth = true});
	*state = &w;
	return setenv("KVTEST_PASSWORD", "mpw", 1);
}

static int stop_old_server(void **state)
{
	ew_close(*state);
	return 0;
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(skipped_puts_are_lost_history),
	    cmocka_unit_test(a_skipped_delete_is_lost_history),
	    cmocka_unit_test(a_gap_is_found_if_nothing_follows),
	    cmocka_unit_test(a_fixed_server_delivers_its_queue),
	};
	const char *missing = etcd_server_missing(ETCD_3_4);

	if (missing != NULL) {
		fprintf(stderr, "SKIP: etcd 3.4: %s\n", missing);
		return 77;
	}
	if (argc > 1) {
		cmocka_set_test_filter(argv[1]);
	}
	return cmocka_run_group_tests(tests, start_old_server, stop_old_server);
}
