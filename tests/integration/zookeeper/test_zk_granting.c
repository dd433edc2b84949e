/* test_zk_granting.c: an administrator grants kvmirror its rights in the middle
 * of a write, on a real server. New znodes must still inherit the whole ACL.
 */
#include <poll.h>

#include "tests/lib/integration/test_zk_calls.h"

#define LOGIN "&inherit_acls=yes&digest=env:KVTEST_LOGIN"

static struct zk_server *server;
static char mirror_id[] = "mirror:zzcbWHHj2vE+mofm/kI69+/VnPc=";

/* Does the znode have both the administrator's entry and kvmirror's? */
static bool has_whole_acl(struct zw *w, const char *path)
{
	struct ACL_vector acl;
	struct Stat stat;
	bool is_whole;

	if (zoo_get_acl(w->hand, path, &acl, &stat) != ZOK) {
		return false;
	}
	is_whole = acl.count == 2;
	(void)deallocate_ACL_vector(&acl);
	return is_whole;
}

/* Returns when the server has answered, but before the backend sees that. */
static void await_event(uv_loop_t *loop)
{
	struct pollfd events = {.fd = uv_backend_fd(loop), .events = POLLIN};

	CHECK(poll(&events, 1, uv_backend_timeout(loop)) >= 0);
}

/* Creates a key below each of two closed znodes, and grants all rights to them
 * before turn number `first` and `second` of the loop. False: the write has
 * ended before the last grant. */
static bool write_with_grants(struct zw *w, struct store *st, unsigned first,
			      unsigned second)
{
	struct store_op ops[] = {
	    {.kind = STORE_OP_PUT, .key = slice_str("/a/k")},
	    {.kind = STORE_OP_PUT, .key = slice_str("/b/dir/k")}};
	bool done = false;
	struct store_write req = {.ops = ops,
				  .n_ops = KV_COUNT(ops),
				  .cb = ew_write_cb,
				  .data = &done};
	unsigned turn = 0;

	CHECK(store_write(st, &req) == KV_OK);
	while (!done) {
		await_event(&w->e.loop.uv);
		if (turn == first) {
			zk_hand_allow(w->hand, "/t/a", mirror_id, "cdrwa");
		}
		if (turn == second) {
			zk_hand_allow(w->hand, "/t/b", mirror_id, "cdrwa");
		}
		test_loop_turns(&w->e.loop, 1);
		turn++;
	}
	if (req.err.status == KV_OK) {
		CHECK(has_whole_acl(w, "/t/a/k"));
		CHECK(has_whole_acl(w, "/t/b/dir"));
		CHECK(has_whole_acl(w, "/t/b/dir/k"));
	} else {
		CHECK(second > 0);
		CHECK_STATUS(req.err, KV_DENIED);
		CHECK(ops[0].status == KV_DENIED || ops[1].status == KV_DENIED);
	}
	return turn > second;
}

static void reset_znode(struct zw *w, const char *path, const char *rights)
{
	zk_hand_delete_all(w->hand, path);
	zk_hand_put_text(w->hand, path, "1");
	zk_hand_allow(w->hand, path, mirror_id, rights);
}

static void grant_at_every_turn(const char *rights_before)
{
	struct zw w;
	struct store *st;

	zw_open(&w, server, "general");
	st = zw_store(&w, LOGIN);
	for (unsigned gap = 0; gap < 8; gap++) {
		bool is_in_time = true;

		for (unsigned turn = 0; is_in_time; turn++) {
			reset_znode(&w, "/t/a", rights_before);
			reset_znode(&w, "/t/b", rights_before);
			is_in_time =
			    write_with_grants(&w, st, turn, turn + gap);
		}
	}
	ew_shut(&w.e, st);
	zw_close(&w);
}

static void the_acl_was_unreadable(void **state KV_UNUSED)
{
	grant_at_every_turn("");
}

static void its_digests_were_hidden(void **state KV_UNUSED)
{
	grant_at_every_turn("r");
}

/* Deletes the parent before turn number `first` of the loop, creates it again
 * with narrow rights `gap` turns later, and grants all rights after as many
 * more. False: the write has ended before the delete. */
static bool write_below_new_parent(struct zw *w, struct store *st,
				   unsigned first, unsigned gap)
{
	struct store_op op = {.kind = STORE_OP_PUT, .key = slice_str("/a/k")};
	bool done = false;
	struct store_write req = {
	    .ops = &op, .n_ops = 1, .cb = ew_write_cb, .data = &done};
	unsigned turn = 0;

	reset_znode(w, "/t/a", "r");
	CHECK(store_write(st, &req) == KV_OK);
	while (!done) {
		await_event(&w->e.loop.uv);
		if (turn == first) {
			zk_hand_delete_all(w->hand, "/t/a");
		} else if (turn == first + gap) {
			reset_znode(w, "/t/a", "r");
		} else if (turn == first + 2 * gap) {
			zk_hand_allow(w->hand, "/t/a", mirror_id, "cdrwa");
		}
		test_loop_turns(&w->e.loop, 1);
		turn++;
	}
	if (req.err.status == KV_OK) {
		CHECK(has_whole_acl(w, "/t/a/k"));
	} else {
		CHECK_STATUS(req.err, KV_DENIED);
	}
	return turn > first;
}

static void a_missing_parent_proves_no_right(void **state KV_UNUSED)
{
	struct zw w;
	struct store *st;

	zw_open(&w, server, "general");
	reset_znode(&w, "/t", "r");
	st = zw_store(&w, LOGIN);
	for (unsigned gap = 1; gap < 5; gap++) {
		unsigned first = 0;

		while (write_below_new_parent(&w, st, first, gap)) {
			first++;
		}
	}
	ew_shut(&w.e, st);
	zk_hand_open_up(w.hand, "/t");
	zw_close(&w);
}

static void only_own_records_get_a_partial_acl(void **state KV_UNUSED)
{
	struct zw w;
	struct store *st;

	zw_open(&w, server, "general");
	reset_znode(&w, "/t", "c");
	st = zw_store(&w, LOGIN);
	CHECK(ew_put(&w.e, st, "/k", slice_str("v")).status == KV_DENIED);
	ew_shut(&w.e, st);
	st = zw_store_at(&w, nullptr, LOGIN, STORE_FOR_RECORDS);
	CHECK(ew_put(&w.e, st, "/k", slice_str("v")).status == KV_OK);
	CHECK(ew_put(&w.e, st, "/k", slice_str("w")).status == KV_OK);
	CHECK(!has_whole_acl(&w, "/t/k"));
	ew_shut(&w.e, st);
	zk_hand_open_up(w.hand, "/t");
	zw_close(&w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(the_acl_was_unreadable),
	    cmocka_unit_test(its_digests_were_hidden),
	    cmocka_unit_test(a_missing_parent_proves_no_right),
	    cmocka_unit_test(only_own_records_get_a_partial_acl),
	};
	const char *missing = zk_server_missing(false);
	int failed;

	if (missing != NULL) {
		print_message("SKIP: %s\n", missing);
		return 77;
	}
	CHECK(setenv("KVTEST_LOGIN", "mirror:pw", 1) == 0);
	cmocka_set_test_filter(getenv("KVTEST_FILTER"));
	server = zk_server_start(&(struct zk_options){.nodes = 1});
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	zk_server_free(server);
	return failed;
}
