/* test_client.c: the calls that wait (store/client.h), over an embedded store,
 * from one thread and from several. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <pthread.h>
#include <sqlite3.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "store/client.h"

struct world {
	char dir[64];
	char uri[96];
	struct kv_client *c;
	struct kv_err err;
};

static int set_up(void **state)
{
	struct world *w = calloc(1, sizeof *w);

	assert_non_null(w);
	(void)snprintf(w->dir, sizeof w->dir, "/tmp/kvmirror-client-XXXXXX");
	assert_non_null(mkdtemp(w->dir));
	(void)snprintf(w->uri, sizeof w->uri, "sqlite:%s/a.db", w->dir);
	assert_int_equal(kv_open(w->uri, &w->c, &w->err), KV_OK);
	*state = w;
	return 0;
}

static int tear_down(void **state)
{
	static const char *const files[] = {"a.db", "a.db-wal", "a.db-shm"};
	struct world *w = *state;
	char path[96];

	kv_close(w->c);
	for (size_t i = 0; i < KV_COUNT(files); i++) {
		(void)snprintf(path, sizeof path, "%s/%s", w->dir, files[i]);
		(void)unlink(path);
	}
	assert_int_equal(rmdir(w->dir), 0);
	free(w);
	return 0;
}

static void put(struct world *w, const char *key, const char *value)
{
	assert_int_equal(kv_put(w->c, key, value, strlen(value), &w->err),
			 KV_OK);
}

static void one_key(void **state)
{
	struct world *w = *state;
	struct kv_entry e, later;
	bool found;

	assert_int_equal(kv_get(w->c, "/a", &e, &w->err), KV_KEY_NOT_FOUND);
	assert_non_null(strstr(w->err.text, "/a"));
	assert_int_equal(kv_create(w->c, "/a", "1", 1, &w->err), KV_OK);
	assert_int_equal(kv_create(w->c, "/a", "2", 1, &w->err), KV_KEY_EXISTS);
	assert_int_equal(kv_get(w->c, "/a", &e, &w->err), KV_OK);
	assert_string_equal(e.key, "/a");
	assert_string_equal(e.value, "1");
	assert_int_equal(e.size, 1);
	put(w, "/a", "3");
	assert_int_equal(kv_replace(w->c, &e, "4", 1, NULL), KV_KEY_MODIFIED);
	assert_int_equal(kv_remove(w->c, &e, NULL), KV_KEY_MODIFIED);
	assert_int_equal(kv_get(w->c, "/a", &later, &w->err), KV_OK);
	assert_int_equal(kv_replace(w->c, &later, "5", 1, &w->err), KV_OK);
	assert_int_equal(kv_exists(w->c, "/a", &found, &w->err), KV_OK);
	assert_true(found);
	assert_int_equal(kv_delete(w->c, "/a", &w->err), KV_OK);
	assert_int_equal(kv_delete(w->c, "/a", &w->err), KV_KEY_NOT_FOUND);
	assert_int_equal(kv_exists(w->c, "/a", &found, &w->err), KV_OK);
	assert_false(found);
	kv_entry_free(&e);
	kv_entry_free(&later);
}

static void a_list_has_all_pages(void **state)
{
	struct world *w = *state;
	struct kv_entries l;
	char key[32];
	uint64_t n;

	for (int i = 0; i < 3000; i++) {
		(void)snprintf(key, sizeof key, "/dir/%04d", i);
		put(w, key, key);
	}
	put(w, "/other", "x");
	assert_int_equal(kv_list(w->c, "/dir", &l, &w->err), KV_OK);
	assert_int_equal(l.n, 3000);
	assert_string_equal(l.list[2999].key, "/dir/2999");
	assert_string_equal(l.list[2999].value, "/dir/2999");
	kv_list_free(&l);
	assert_int_equal(kv_list(w->c, "/nothing", &l, &w->err), KV_OK);
	assert_int_equal(l.n, 0);
	assert_int_equal(kv_delete_tree(w->c, "/dir", &n, &w->err), KV_OK);
	assert_int_equal(n, 3000);
	assert_int_equal(kv_list(w->c, "/", &l, &w->err), KV_OK);
	assert_int_equal(l.n, 1);
	kv_list_free(&l);
}

static void a_watch_reports_each_change(void **state)
{
	struct world *w = *state;
	struct kv_change c;
	struct kv_watch *watch;

	put(w, "/a/1", "old");
	assert_int_equal(kv_watch(w->c, "/a", &watch, &w->err), KV_OK);
	assert_int_equal(kv_next(watch, 0, &c, &w->err), KV_TIMED_OUT);
	put(w, "/b", "elsewhere");
	put(w, "/a/1", "new");
	assert_int_equal(kv_next(watch, KV_FOREVER, &c, &w->err), KV_OK);
	assert_string_equal(c.entry.key, "/a/1");
	assert_string_equal(c.entry.value, "new");
	assert_false(c.deleted);
	kv_change_free(&c);
	assert_int_equal(kv_delete(w->c, "/a/1", &w->err), KV_OK);
	assert_int_equal(kv_next(watch, KV_FOREVER, &c, &w->err), KV_OK);
	assert_true(c.deleted);
	assert_null(c.entry.value);
	kv_change_free(&c);
	kv_watch_close(watch);
}

/* Takes all locks away from their holders. */
static void break_locks(const struct world *w)
{
	sqlite3 *db;

	assert_int_equal(sqlite3_open(w->uri + strlen("sqlite:"), &db),
			 SQLITE_OK);
	assert_int_equal(sqlite3_busy_timeout(db, 60000), SQLITE_OK);
	assert_int_equal(
	    sqlite3_exec(db, "DELETE FROM kv_hold", NULL, NULL, NULL),
	    SQLITE_OK);
	assert_int_equal(sqlite3_close(db), SQLITE_OK);
}

static void a_lock_has_one_holder(void **state)
{
	struct world *w = *state;
	struct kv_client *other;
	struct kv_lock *a, *b;
	struct kv_entry e;

	assert_int_equal(kv_open(w->uri, &other, &w->err), KV_OK);
	assert_int_equal(kv_lock(w->c, "/l", 0, &a, &w->err), KV_OK);
	assert_true(kv_lock_is_held(a));
	assert_int_equal(kv_lock_put(a, "/by", "a", 1, &w->err), KV_OK);
	/* Somebody breaks the lock, which its holder need not know yet. */
	break_locks(w);
	assert_int_equal(kv_lock_put(a, "/by", "a", 1, &w->err),
			 KV_CANNOT_LOCK);
	(void)kv_unlock(a, NULL);
	assert_int_equal(kv_lock(w->c, "/l", 0, &a, &w->err), KV_OK);
	assert_int_equal(kv_lock(other, "/l", 0, &b, &w->err), KV_CANNOT_LOCK);
	assert_int_equal(kv_lock(other, "/l", 1, &b, &w->err), KV_CANNOT_LOCK);
	assert_null(b);
	assert_int_equal(kv_unlock(a, &w->err), KV_OK);
	/* However short the wait is, a free lock is taken. */
	assert_int_equal(kv_lock(other, "/l", 1, &b, &w->err), KV_OK);
	assert_int_equal(kv_unlock(b, &w->err), KV_OK);
	assert_int_equal(kv_lock(other, "/l", KV_FOREVER, &b, &w->err), KV_OK);
	assert_int_equal(kv_unlock(b, NULL), KV_OK);

	assert_int_equal(kv_lock_at_key(other, "/l", "me", 2, 0, &b, &w->err),
			 KV_OK);
	assert_int_equal(kv_get(w->c, "/l", &e, &w->err), KV_OK);
	assert_string_equal(e.value, "me");
	kv_entry_free(&e);
	assert_int_equal(kv_unlock(b, NULL), KV_OK);
	assert_int_equal(kv_get(w->c, "/l", &e, &w->err), KV_KEY_NOT_FOUND);
	kv_close(other);
}

struct writer {
	struct world *w;
	int number;
	pthread_t thread;
};

static void *write_some(void *arg)
{
	struct writer *x = arg;
	char key[32];

	for (int i = 0; i < 50; i++) {
		(void)snprintf(key, sizeof key, "/%d/%d", x->number, i);
		if (kv_put(x->w->c, key, "v", 1, NULL) != KV_OK) {
			return x;
		}
	}
	return NULL;
}

static void threads_share_a_client(void **state)
{
	struct world *w = *state;
	struct writer writers[4];
	struct kv_entries l;

	for (int i = 0; i < 4; i++) {
		writers[i] = (struct writer){.w = w, .number = i};
		assert_int_equal(pthread_create(&writers[i].thread, NULL,
						write_some, &writers[i]),
				 0);
	}
	for (int i = 0; i < 4; i++) {
		void *failed;

		assert_int_equal(pthread_join(writers[i].thread, &failed), 0);
		assert_null(failed);
	}
	assert_int_equal(kv_list(w->c, "/", &l, &w->err), KV_OK);
	assert_int_equal(l.n, 200);
	kv_list_free(&l);
}

/* A file has no server that could delete a key later. */
static void a_file_has_no_leases(void **state)
{
	struct world *w = *state;
	struct kv_lease *l;

	assert_int_equal(kv_put_ttl(w->c, "/a", "1", 1, 10000, &w->err),
			 KV_CALL_NOT_SUPPORTED);
	assert_non_null(strstr(w->err.text, "sqlite"));
	assert_int_equal(kv_put_ttl(w->c, "/a", "1", 1, 0, &w->err),
			 KV_BAD_ARGUMENT);
	assert_int_equal(kv_lease(w->c, 10000, &l, &w->err),
			 KV_CALL_NOT_SUPPORTED);
	assert_null(l);
}

static void *wait_for_change(void *watch)
{
	struct kv_change c;
	struct kv_err err;
	int rv;

	do {
		rv = kv_next(watch, KV_FOREVER, &c, &err);
		kv_change_free(&c);
	} while (rv == KV_OK);
	kv_watch_close(watch);
	return rv == KV_CANCELED ? NULL : watch;
}

/* What came from a client may go after it. */
static void closing_ends_the_waits_of_others(void **state)
{
	struct world *w = *state;
	struct kv_watch *waiting, *idle;
	struct kv_lock *lock;
	struct kv_change c;
	pthread_t thread;
	void *failed;

	assert_int_equal(kv_watch(w->c, "/", &waiting, &w->err), KV_OK);
	assert_int_equal(kv_watch(w->c, "/", &idle, &w->err), KV_OK);
	assert_int_equal(kv_lock(w->c, "/l", 0, &lock, &w->err), KV_OK);
	assert_int_equal(
	    pthread_create(&thread, NULL, wait_for_change, waiting), 0);
	put(w, "/a", "1");
	kv_close(w->c);
	w->c = NULL;
	assert_int_equal(pthread_join(thread, &failed), 0);
	assert_null(failed);
	assert_int_equal(kv_next(idle, KV_FOREVER, &c, &w->err), KV_CANCELED);
	kv_watch_close(idle);
	assert_false(kv_lock_is_held(lock));
	assert_int_equal(kv_unlock(lock, &w->err), KV_OK);
}

static void what_cannot_be_opened(void **state)
{
	struct kv_client *c;
	struct kv_err err;

	(void)state;
	assert_int_equal(kv_open("redis://h", &c, &err),
			 KV_BACKEND_NOT_SUPPORTED);
	assert_non_null(strstr(err.text, "zk"));
	assert_null(c);
	kv_close(c);
	assert_int_equal(kv_open("etcd://127.0.0.1:1?timeout=x", &c, NULL),
			 KV_BAD_ARGUMENT);
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
	const struct CMUnitTest tests[] = {
	    T(one_key),
	    T(a_list_has_all_pages),
	    T(a_watch_reports_each_change),
	    T(a_lock_has_one_holder),
	    T(threads_share_a_client),
	    T(a_file_has_no_leases),
	    T(closing_ends_the_waits_of_others),
	    cmocka_unit_test(what_cannot_be_opened)};
#undef T

	return cmocka_run_group_tests(tests, NULL, NULL);
}
