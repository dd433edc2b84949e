/* test_etcd_outdated.c: calls and watches while users or roles change, so that
 * the server refuses one token after the other.
 *
 *   store --> played server: an empty tree, which refuses as often as it is
 * told
 */
#include <unistd.h>

#include "store/etcd/etcd.h"
#include "store/etcd/watch/etcd_watch.h"
#include "store/internal/login_retry.h"
#include "tests/unit/etcd/test_etcd_played.h"

#define OUTDATED "etcdserver: revision of auth store is old"

struct world {
	struct server s;
	struct store_registry registry;
	struct store *st;
	const char *code, *text;  /* of a refusal */
	unsigned refused_writes;  /* so many more */
	unsigned refused_watches; /* likewise */
	bool is_password_wrong;
	unsigned logins;
	unsigned writes; /* that were done */
	bool done;
};

static struct world *world; /* for the server's callbacks */

static void answer_login(struct conn *c, int32_t id)
{
	Etcdserverpb__AuthenticateResponse m =
	    ETCDSERVERPB__AUTHENTICATE_RESPONSE__INIT;
	char token[] = "token";

	world->logins++;
	if (world->is_password_wrong) {
		respond_status(c, id, "3", "etcdserver: authentication failed");
		return;
	}
	m.token = token;
	answer_with(c, id, &m.base);
}

static void answer_watch(struct conn *c, int32_t id)
{
	Etcdserverpb__WatchResponse m = ETCDSERVERPB__WATCH_RESPONSE__INIT;
	char reason[] = "rpc error: code = InvalidArgument desc = " OUTDATED;

	m.created = 1;
	m.watch_id = ETCD_WATCH_ID;
	if (world->refused_watches > 0) {
		world->refused_watches--;
		m.canceled = 1;
		m.cancel_reason = reason;
	}
	open_reply(
	    c, id,
	    (nghttp2_data_provider){{.ptr = reply_new(&m.base)}, send_only});
}

static void on_message(struct conn *c, int32_t id, const char *path,
		       const uint8_t *p KV_UNUSED, size_t n KV_UNUSED)
{
	Etcdserverpb__ResponseHeader h = ETCDSERVERPB__RESPONSE_HEADER__INIT;
	Etcdserverpb__RangeResponse range = ETCDSERVERPB__RANGE_RESPONSE__INIT;
	Etcdserverpb__PutResponse put = ETCDSERVERPB__PUT_RESPONSE__INIT;

	h.cluster_id = 7;
	h.revision = 10;
	range.header = put.header = &h;
	if (strcmp(path, "/etcdserverpb.Auth/Authenticate") == 0) {
		answer_login(c, id);
	} else if (strcmp(path, "/etcdserverpb.Watch/Watch") == 0) {
		answer_watch(c, id);
	} else if (strcmp(path, "/etcdserverpb.KV/Range") == 0) {
		answer_with(c, id, &range.base);
	} else if (world->refused_writes > 0) {
		world->refused_writes--;
		respond_status(c, id, world->code, world->text);
	} else {
		assert_string_equal(path, "/etcdserverpb.KV/Put");
		world->writes++;
		answer_with(c, id, &put.base);
	}
}

static void world_open(struct world *w, const char *options)
{
	struct kv_err err = {0};
	char uri[128];

	*w = (struct world){.code = "3", .text = OUTDATED};
	world = w;
	server_open(&w->s, NULL, 0);
	w->s.asked = on_message;
	assert_int_equal(store_register(&w->registry, &store_etcd_ops, &err),
			 KV_OK);
	(void)snprintf(uri, sizeof uri, "etcd://127.0.0.1:%s%s", w->s.port,
		       options);
	assert_int_equal(
	    store_open(&w->registry, w->s.loop.sched, uri, 0, &w->st, &err),
	    KV_OK);
}

static void on_closed(void *ctx KV_UNUSED)
{
	world->done = true;
}

static void await_done(struct world *w)
{
	test_loop_until(&w->s.loop, &w->done);
	w->done = false;
}

static void world_close(struct world *w)
{
	store_close(w->st, on_closed, w);
	await_done(w);
	server_close(&w->s);
	store_registry_free(&w->registry);
	world = NULL;
}

static void on_written(struct store_write *req KV_UNUSED)
{
	world->done = true;
}

static struct kv_err put_refused(struct world *w, unsigned times)
{
	struct store_op op = {.key = slice_str("/a")};
	struct store_write req = {.ops = &op, .n_ops = 1, .cb = on_written};

	w->refused_writes = times;
	assert_int_equal(store_write(w->st, &req), KV_OK);
	await_done(w);
	return req.err;
}

static void on_next(struct store_next *req KV_UNUSED)
{
	world->done = true;
}

static struct kv_err watch_refused(struct world *w, unsigned times)
{
	struct store_watch_params params = {0};
	struct store_watch *watch = store_watch_open(w->st, &params);
	struct store_next next = {.cb = on_next};

	w->refused_watches = times;
	assert_non_null(watch);
	assert_int_equal(store_watch_next(watch, &next), KV_OK);
	await_done(w);
	store_batch_free(next.batch);
	store_watch_close(watch);
	return next.err;
}

/* ---- tests --------------------------------------------------------------- */

static void a_write_is_repeated_with_new_tokens(void **state)
{
	static const char *const refusals[][2] = {
	    {"3", OUTDATED},
	    {"2", OUTDATED},
	    {"2", "auth: revision in header is old"}};
	struct world w;

	(void)state;
	for (size_t i = 0; i < KV_COUNT(refusals); i++) {
		world_open(&w, "?user=u");
		w.code = refusals[i][0];
		w.text = refusals[i][1];
		assert_int_equal(put_refused(&w, 3).status, KV_OK);
		assert_int_equal(w.writes, 1);
		assert_int_equal(w.logins, 4);
		assert_int_equal(w.s.accepted, 1);
		world_close(&w);
	}
}

/* A client certificate names the user, and a change overtakes the request. */
static void a_write_without_a_token_is_repeated(void **state)
{
	struct world w;

	(void)state;
	world_open(&w, "");
	assert_int_equal(put_refused(&w, 3).status, KV_OK);
	assert_int_equal(w.logins, 0);
	world_close(&w);
}

static void a_watch_is_opened_with_new_tokens(void **state)
{
	struct world w;

	(void)state;
	world_open(&w, "?user=u");
	assert_int_equal(watch_refused(&w, 3).status, KV_OK);
	assert_int_equal(w.logins, 4);
	world_close(&w);
}

/* The caller may try again, and must not take the server for dead. */
static void assert_temporary(struct kv_err err)
{
	assert_int_equal(err.status, KV_NOT_REACHABLE);
	assert_true(kv_err_has(&err, KV_TAG_CLIENT_REFUSED));
	assert_non_null(strstr(err.text, "users or roles keep changing"));
}

static void endless_changes_are_a_temporary_error(void **state)
{
	struct world w;

	(void)state;
	world_open(&w, "?user=u");
	assert_temporary(put_refused(&w, 1000));
	assert_int_equal(w.writes, 0);
	assert_temporary(watch_refused(&w, 1000));
	assert_int_equal(put_refused(&w, 0).status, KV_OK);
	world_close(&w);
}

static void a_changed_password_is_denied(void **state)
{
	struct kv_err err;
	struct world w;

	(void)state;
	world_open(&w, "?user=u");
	assert_int_equal(put_refused(&w, 0).status, KV_OK);
	w.is_password_wrong = true;
	err = put_refused(&w, 1);
	assert_int_equal(err.status, KV_DENIED);
	assert_non_null(
	    strstr(err.text, "check the options user and password"));
	assert_int_equal(w.logins, 2);
	world_close(&w);
}

static void a_refused_login_is_repeated_only_later(void **state)
{
	struct kv_err err;
	struct world w;

	(void)state;
	world_open(&w, "?user=u");
	w.is_password_wrong = true;
	assert_int_equal(put_refused(&w, 0).status, KV_DENIED);
	err = watch_refused(&w, 0);
	assert_int_equal(err.status, KV_DENIED);
	assert_non_null(strstr(err.text, "authentication failed"));
	assert_int_equal(w.logins, 1);

	w.is_password_wrong = false;
	for (unsigned i = 0; put_refused(&w, 0).status != KV_OK; i++) {
		assert_true(i < 100);
		uv_sleep(50);
	}
	assert_int_equal(w.logins, 2);
	world_close(&w);
}

static void a_command_gets_one_new_login(void **state)
{
	struct world w;

	(void)state;
	world_open(&w, "?user=u");
	w.is_password_wrong = true;
	assert_int_equal(put_refused(&w, 0).status, KV_DENIED);
	login_retry_request();
	assert_int_equal(put_refused(&w, 0).status, KV_DENIED);
	assert_int_equal(put_refused(&w, 0).status, KV_DENIED);
	assert_int_equal(w.logins, 2);
	world_close(&w);
}

static void a_corrected_password_is_tried_at_once(void **state)
{
	char options[] = "?user=u&password=file:/tmp/kvtest-password-XXXXXX";
	char *path = strchr(options, '/');
	int fd = mkstemp(path);
	struct world w;

	(void)state;
	assert_int_equal(write(fd, "pass", 4), 4);
	world_open(&w, options);
	w.is_password_wrong = true;
	assert_int_equal(put_refused(&w, 0).status, KV_DENIED);
	assert_int_equal(write(fd, "word", 4), 4);
	w.is_password_wrong = false;
	/* The second login must not meet the old refusal either. */
	assert_int_equal(put_refused(&w, 1).status, KV_OK);
	assert_int_equal(w.logins, 3);
	world_close(&w);
	assert_int_equal(close(fd), 0);
	assert_int_equal(unlink(path), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_write_is_repeated_with_new_tokens),
	    cmocka_unit_test(a_write_without_a_token_is_repeated),
	    cmocka_unit_test(a_watch_is_opened_with_new_tokens),
	    cmocka_unit_test(endless_changes_are_a_temporary_error),
	    cmocka_unit_test(a_changed_password_is_denied),
	    cmocka_unit_test(a_refused_login_is_repeated_only_later),
	    cmocka_unit_test(a_command_gets_one_new_login),
	    cmocka_unit_test(a_corrected_password_is_tried_at_once),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
