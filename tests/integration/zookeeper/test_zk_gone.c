/* test_zk_gone.c: keys that are gone, that may have been lost, and that only
 * must not be read: against servers of two releases, as the newer one says
 * nothing of a znode that must not be read.
 */
#include "tests/lib/integration/test_zk_mirror.h"

static struct zk_server *server;
/* Does SetWatches report a change of a znode that must not be read? 3.9.6
 * checks the ACL there as for any event, so only a scan finds such a znode. */
static bool resume_sees_hidden;

/* ---- deletes that are proven --------------------------------------------- */

/* What is written while nobody watches is told; *inferred: so many deletes
 * were. */
static void in_a_gap(struct zw *w, struct store *st, struct mirror *m,
		     void (*write)(struct zw *w), uint64_t *deletes,
		     uint64_t *inferred)
{
	struct store_watch *wa;

	*deletes = m->deletes;
	*inferred = m->inferred;
	write(w);
	wa = watch_open(m, st);
	catch_up(m, w, st, wa);
	check_same(m, w, st);
	store_watch_close(wa);
	*deletes = m->deletes - *deletes;
	*inferred = m->inferred - *inferred;
}

static void turn_over(struct zw *w)
{
	zk_hand_delete_below(w->hand, "/t/q");
	zk_hand_fill(w->hand, "/t/q", "new%u", 9, 4);
}

static void restart(struct zw *w)
{
	zk_hand_delete_below(w->hand, "/t/q");
	zk_hand_fill(w->hand, "/t/q", "newer%u", 9, 4);
	zk_server_restart(server, 0);
}

static void leave_nothing(struct zw *w)
{
	zk_hand_delete_below(w->hand, "/t");
}

/* A server that served all the while cannot have lost a key. One that is left
 * with nothing is doubted all the same. */
static void deletes_are_proven_by(const char *reader, bool complete)
{
	uint64_t deletes, inferred;
	struct store_watch *wa;
	struct kv_err err;
	struct mirror m;
	struct store *st;
	struct zw w;

	zw_open(&w, server, reader);
	st = zw_store(&w, "");
	mirror_open(&m, &w, complete);
	m.says_run = true;
	wa = watch_open(&m, st);
	CHECK(pull(&m, &w, wa, 0, &err));
	zk_hand_put_text(w.hand, "/t/config", "1");
	zk_hand_fill(w.hand, "/t/q", "k%u", 10, 4);
	catch_up(&m, &w, st, wa);
	store_watch_close(wa);
	in_a_gap(&w, st, &m, turn_over, &deletes, &inferred);
	assert_int_equal(deletes, 10);
	assert_int_equal(inferred, 0);
	in_a_gap(&w, st, &m, restart, &deletes, &inferred);
	assert_int_equal(deletes, 9);
	assert_int_equal(inferred, 9);
	in_a_gap(&w, st, &m, leave_nothing, &deletes, &inferred);
	assert_int_equal(deletes, 10);
	assert_int_equal(inferred, 10);
	mirror_close(&m);
	ew_shut(&w.e, st);
	zw_close(&w);
}

static void a_server_that_served_on_proves_deletes(void **state)
{
	(void)state;
	for (size_t i = 0; i < KV_COUNT(zw_readers); i++) {
		deletes_are_proven_by(zw_readers[i], false);
		deletes_are_proven_by(zw_readers[i], true);
	}
}

static void delete_one(struct zw *w)
{
	zk_hand_delete_all(w->hand, "/t/deleted");
}

/* The caller lists a key without an index, which this server never had. */
static void know_lost_key(struct mirror *m)
{
	set_row(m, slice_str("/lost"), slice_str("1"), 0, true);
}

static void lost_key_is_inferred_by(const char *reader)
{
	uint64_t deletes, inferred;
	struct store_watch *wa;
	struct kv_err err;
	struct mirror m;
	struct store *st;
	struct zw w;

	zw_open(&w, server, reader);
	st = zw_store(&w, "");
	mirror_open(&m, &w, false);
	m.says_run = true;
	wa = watch_open(&m, st);
	CHECK(pull(&m, &w, wa, 0, &err));
	zk_hand_put_text(w.hand, "/t/config", "1");
	zk_hand_put_text(w.hand, "/t/deleted", "1");
	catch_up(&m, &w, st, wa);
	store_watch_close(wa);
	know_lost_key(&m);
	in_a_gap(&w, st, &m, delete_one, &deletes, &inferred);
	assert_int_equal(deletes, 2);
	assert_int_equal(inferred, 1);

	/* Nothing happens in this gap, but a write follows right after it. */
	know_lost_key(&m);
	wa = watch_open(&m, st);
	CHECK(pull(&m, &w, wa, 0, &err));
	zk_hand_put_text(w.hand, "/t/config", "2");
	catch_up(&m, &w, st, wa);
	assert_int_equal(m.deletes - m.inferred, 1);
	store_watch_close(wa);
	mirror_close(&m);
	ew_shut(&w.e, st);
	zw_close(&w);
}

static void no_delete_is_proven_without_an_index(void **state)
{
	(void)state;
	for (size_t i = 0; i < KV_COUNT(zw_readers); i++) {
		lost_key_is_inferred_by(zw_readers[i]);
	}
}

/* ---- what must not be read ----------------------------------------------- */

static bool is_hidden(struct mirror *m, const char *key)
{
	const struct row *r = row_of(m, slice_str(key));

	return r->there && r->hidden;
}

/* Told while it is followed (where anything is), and by a resume: as there, and
 * never as gone. */
static void hidden_keys(const char *reader, bool complete)
{
	struct zw w;
	struct store *st;
	struct store_watch *wa;
	struct mirror m;
	struct kv_err err;

	zw_open(&w, server, reader);
	zk_hand_auth(w.hand, "me:secret");
	zk_hand_put_text(w.hand, "/t/a", "1");
	st = zw_store(&w, "");
	mirror_open(&m, &w, complete);
	wa = watch_open(&m, st);
	CHECK(pull(&m, &w, wa, 0, &err));
	zk_hand_put_text(w.hand, "/t/b", "1");
	catch_up(&m, &w, st, wa);
	zk_hand_put_text(w.hand, "/t/a", "2");
	zk_hand_put_text(w.hand, "/t/c/d", "3");
	catch_up(&m, &w, st, wa);
	store_watch_close(wa);
	/* In a gap: one that was known, a new one, one below a closed one. */
	zk_hand_put_text(w.hand, "/t/a", "3");
	zk_hand_close_off(w.hand, "/t/a");
	zk_hand_put_text(w.hand, "/t/n", "1");
	zk_hand_close_off(w.hand, "/t/n");
	zk_hand_close_off(w.hand, "/t/c");
	wa = watch_open(&m, st);
	catch_up(&m, &w, st, wa);
	CHECK(row_of(&m, slice_str("/a"))->there);
	if (resume_sees_hidden) {
		CHECK(is_hidden(&m, "/a"));
		CHECK(is_hidden(&m, "/n"));
	}
	CHECK(row_of(&m, slice_str("/b"))->there);
	CHECK(row_of(&m, slice_str("/c/d"))->there);
	CHECK(m.inferred == 0);
	store_watch_close(wa);
	/* And what is gone, is gone. */
	zk_hand_delete_all(w.hand, "/t/a");
	zk_hand_delete_all(w.hand, "/t/c");
	wa = watch_open(&m, st);
	catch_up(&m, &w, st, wa);
	CHECK(!row_of(&m, slice_str("/a"))->there);
	CHECK(!row_of(&m, slice_str("/c/d"))->there);
	CHECK(m.inferred == 2);
	store_watch_close(wa);
	zk_hand_delete_all(w.hand, "/t");
	mirror_close(&m);
	ew_shut(&w.e, st);
	zw_close(&w);
}

static void what_must_not_be_read_is_there(void **state)
{
	(void)state;
	for (size_t i = 0; i < KV_COUNT(zw_readers); i++) {
		hidden_keys(zw_readers[i], false);
		hidden_keys(zw_readers[i], true);
	}
}

/* It says nothing to those who must not read it; its directory does. (To a
 * recursive watch neither says a word.) */
static void what_is_closed_off_and_goes_is_gone(void **state)
{
	struct zw w;
	struct store *st;
	struct store_watch *wa;
	struct mirror m;
	struct kv_err err;

	(void)state;
	zw_open(&w, server, "general");
	zk_hand_auth(w.hand, "me:secret");
	zk_hand_put_text(w.hand, "/t", "");
	st = zw_store(&w, "");
	mirror_open(&m, &w, false);
	wa = watch_open(&m, st);
	CHECK(pull(&m, &w, wa, 0, &err));
	for (unsigned i = 0; i < 4; i++) {
		zk_hand_put_text(w.hand, "/t/a", "2");
		if (i % 2 == 0) {
			/* Read before, or as one that must not be read. */
			catch_up(&m, &w, st, wa);
		}
		zk_hand_close_off(w.hand, "/t/a");
		catch_up(&m, &w, st, wa);
		CHECK(row_of(&m, slice_str("/a"))->there);
		zk_hand_delete_all(w.hand, "/t/a");
		catch_up(&m, &w, st, wa);
		CHECK(!row_of(&m, slice_str("/a"))->there);
		zk_hand_put_text(w.hand, "/t/a", "3");
		catch_up(&m, &w, st, wa);
		check_same(&m, &w, st);
	}
	store_watch_close(wa);
	zk_hand_delete_all(w.hand, "/t");
	mirror_close(&m);
	ew_shut(&w.e, st);
	zw_close(&w);
}

/* "/a /b! ": the named keys that there are; "!": it must not be read. */
static void check_named(struct zw *w, struct store *st,
			const struct slice *keys, size_t n, const char *want)
{
	for (int names_only = 0; names_only < 2; names_only++) {
		struct store_scan req = {
		    .keys = keys, .n_keys = n, .names_only = names_only};
		char text[128] = "";
		size_t len = 0;

		ew_scan(&w->e, st, &req);
		CHECK_STATUS(req.err, KV_OK);
		for (size_t i = 0; i < req.page->n; i++) {
			const struct store_pair *p = &req.page->pairs[i];

			CHECK(p->index > 0);
			len += (size_t)snprintf(text + len, sizeof text - len,
						"%.*s%s ", (int)p->key.n,
						(const char *)p->key.p,
						p->unreadable ? "!" : "");
		}
		assert_string_equal(text, want);
		store_page_free(req.page);
	}
}

/* Only what the server says is not there is missing. */
static void what_must_not_be_read_is_not_missing(void **state)
{
	const struct slice keys[] = {slice_str("/a"), slice_str("/shut"),
				     slice_str("/shut/in"),
				     slice_str("/shut/none"), slice_str("/z")};
	struct store_scan all = {0};
	struct zw w;
	struct store *st;

	(void)state;
	for (size_t i = 0; i < KV_COUNT(zw_readers); i++) {
		zw_open(&w, server, zw_readers[i]);
		zk_hand_auth(w.hand, "me:secret");
		zk_hand_put_text(w.hand, "/t/a", "1");
		zk_hand_put_text(w.hand, "/t/shut/in", "2");
		zk_hand_close_off(w.hand, "/t/shut");
		st = zw_store(&w, "");
		check_named(&w, st, keys, KV_COUNT(keys),
			    "/a /shut! /shut/in ");
		/* The prefix itself. */
		zk_hand_close_off(w.hand, "/t");
		check_named(&w, st, keys, KV_COUNT(keys),
			    "/a /shut! /shut/in ");
		ew_shut(&w.e, st);
		st = zw_store(&w, "");
		ew_scan(&w.e, st, &all);
		CHECK_STATUS(all.err, KV_DENIED);
		ew_shut(&w.e, st);
		zk_hand_delete_all(w.hand, "/t");
		zw_close(&w);
	}
}

/* ---- servers ------------------------------------------------------------- */

static int run(const struct zk_options *o)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_server_that_served_on_proves_deletes),
	    cmocka_unit_test(no_delete_is_proven_without_an_index),
	    cmocka_unit_test(what_must_not_be_read_is_there),
	    cmocka_unit_test(what_must_not_be_read_is_not_missing),
	    cmocka_unit_test(what_is_closed_off_and_goes_is_gone),
	};
	int rv;

	server = zk_server_start(o);
	resume_sees_hidden = !o->next;
	rv = cmocka_run_group_tests(tests, NULL, NULL);
	zk_server_free(server);
	return rv;
}

int main(int argc, char **argv)
{
	const char *missing = zk_server_missing(false);
	int rv;

	if (missing != NULL) {
		(void)fprintf(stderr, "SKIP: %s\n", missing);
		return 77;
	}
	if (argc > 1) {
		cmocka_set_test_filter(argv[1]);
	}
	rv = run(&(struct zk_options){0});
	missing = zk_server_next_missing();
	if (missing != NULL) {
		print_message("SKIP: ZooKeeper 3.9: %s\n", missing);
		return rv;
	}
	return rv + run(&(struct zk_options){.next = true});
}
