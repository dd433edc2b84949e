/* test_file_watch.c: how soon a changed file is noticed, by a clock of the
 * test's own. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/process/file_watch.h"

/* What a user may wait for until a changed configuration counts. */
#define LONGEST_MS 20000

struct world {
	struct sched base;
	uint64_t now_ms;
	struct sched_timer *timer; /* the only one */
	struct file_watch watch;
	unsigned changes;
	char dir[128], path[160];
};

static uint64_t now_ms(struct sched *s)
{
	return kv_container_of(s, struct world, base)->now_ms;
}

static void timer_start(struct sched *s, struct sched_timer *t)
{
	kv_container_of(s, struct world, base)->timer = t;
}

static void timer_stop(struct sched *s, struct sched_timer *t)
{
	(void)t;
	kv_container_of(s, struct world, base)->timer = NULL;
}

static const struct sched_ops ops = {
    .now_ms = now_ms, .timer_start = timer_start, .timer_stop = timer_stop};

static void changed(struct file_watch *f)
{
	kv_container_of(f, struct world, watch)->changes++;
}

/* As the kubelet does it: a folder for each version, and a link that moves from
 * one to the next. The file has the same size each time. */
static void deliver(struct world *w, unsigned version)
{
	char folder[32], path[200], link[160];
	FILE *f;

	(void)snprintf(folder, sizeof folder, "..%u", version);
	(void)snprintf(path, sizeof path, "%s/%s", w->dir, folder);
	assert_int_equal(mkdir(path, 0700), 0);
	(void)snprintf(path, sizeof path, "%s/%s/c", w->dir, folder);
	f = fopen(path, "we");
	assert_non_null(f);
	assert_true(fprintf(f, "%u", version) > 0);
	assert_int_equal(fclose(f), 0);
	(void)snprintf(path, sizeof path, "%s/..next", w->dir);
	(void)snprintf(link, sizeof link, "%s/..data", w->dir);
	assert_int_equal(symlink(folder, path), 0);
	assert_int_equal(rename(path, link), 0);
}

/* Runs until the time is over. */
static void pass(struct world *w, uint64_t ms)
{
	uint64_t end = w->now_ms + ms;

	while (w->timer != NULL && w->timer->due_ms <= end) {
		struct sched_timer *t = w->timer;

		w->now_ms = t->due_ms;
		w->timer = NULL;
		sched_timer_fire(t);
	}
	w->now_ms = end;
}

static void a_swapped_file_is_noticed(void **state)
{
	const char *tmp = getenv("TMPDIR");
	struct world *w = test_calloc(1, sizeof *w);
	char text[200];

	(void)state;
	w->base.ops = &ops;
	(void)snprintf(w->dir, sizeof w->dir, "%s/kvtest-watch-XXXXXX",
		       tmp == NULL ? "/tmp" : tmp);
	assert_non_null(mkdtemp(w->dir));
	(void)snprintf(w->path, sizeof w->path, "%s/c", w->dir);
	assert_int_equal(symlink("..data/c", w->path), 0);
	deliver(w, 0);
	w->watch = (struct file_watch){
	    .sched = &w->base, .path = w->path, .changed = changed};
	assert_int_equal(stat(w->path, &w->watch.last), 0);
	file_watch_start(&w->watch);
	pass(w, 10 * LONGEST_MS);
	assert_int_equal(w->changes, 0);
	for (unsigned i = 1; i < 5; i++) {
		deliver(w, i);
		pass(w, LONGEST_MS);
		assert_int_equal(w->changes, i);
		pass(w, i * 1000); /* the next one comes at another moment */
	}
	file_watch_stop(&w->watch);
	assert_null(w->timer);
	(void)snprintf(text, sizeof text, "rm -r '%s'", w->dir);
	assert_int_equal(system(text), 0); /* NOLINT(cert-env33-c) */
	test_free(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_swapped_file_is_noticed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
