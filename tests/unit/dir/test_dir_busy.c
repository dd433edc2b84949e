/* test_dir_busy.c: the store dir: as a source that other programs are still
 * changing. */
#include <fcntl.h>

#include "store/internal/unreadable.h"
#include "tests/unit/dir/test_dir_world.h"

#define NOBODY 65534
#define PATIENT "quiet=1&poll=1h&wait=1h"
#define HASTY "d?quiet=1&poll=1h&wait=50"

static int begin_writing(const struct world *w, const char *name)
{
	char path[256];
	int fd;

	(void)snprintf(path, sizeof path, "%s/%s", w->dir, name);
	fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
	assert_true(fd >= 0);
	return fd;
}

static void end_writing(int fd)
{
	assert_int_equal(write(fd, "new", 3), 3);
	assert_int_equal(close(fd), 0);
}

struct alarm {
	struct sched_timer timer;
	bool is_due;
};

static void alarm_due(struct sched_timer *timer)
{
	kv_container_of(timer, struct alarm, timer)->is_due = true;
}

/* Asks for changes, and sees that none come for many times the quiet time. */
static void assert_waits(struct world *w, struct puller *p)
{
	struct alarm alarm = {.timer.fire = alarm_due};

	puller_ask(p, 0);
	sched_timer_start(w->loop.sched, &alarm.timer, 150);
	test_loop_until(&w->loop, &alarm.is_due);
	assert_false(p->done);
}

static void assert_arrives(struct world *w, struct puller *p, const char *text)
{
	char got[256];

	assert_int_equal(puller_wait(w, p), KV_OK);
	assert_string_equal(batch_text(p->batch, got, sizeof got), text);
}

static void an_open_file_is_waited_for(void **state)
{
	struct world *w = *state;
	struct puller p;
	int fd;

	sh(w, "printf old | tee d/a >d/b");
	open_dir(w, "d?" PATIENT, 0);
	puller_start(w, &p, "", 0);
	fd = begin_writing(w, "d/b");
	assert_waits(w, &p);
	sh(w, "printf new >d/a");
	end_writing(fd);
	assert_arrives(w, &p, "/a=new /b=new");

	fd = begin_writing(w, "d/b");
	assert_waits(w, &p);
	puller_close(w, &p);
	world_close(w); /* ends the wait */
	end_writing(fd);
}

/* As root, the test reads as another user, for whom only inotify shows the
 * writer. */
static void a_file_that_stays_open_is_reported(void **state)
{
	struct world *w = *state;
	struct puller p;
	int fd;

	sh(w, "printf old >d/a; chmod -R a+rX .");
	open_dir(w, HASTY, 0);
	puller_start(w, &p, "", 0);
	fd = begin_writing(w, "d/a");
	assert_int_equal(seteuid(getuid() == 0 ? NOBODY : getuid()), 0);
	assert_true(puller_next(w, &p)->changes[0].unreadable);
	assert_non_null(strstr(store_why_unreadable(w->st, slice_str("/a")),
			       "open for writing"));
	assert_unreadable(w, "/a");
	end_writing(fd);
	assert_next(w, &p, "/a=new");
	puller_close(w, &p);
}

static void a_writer_from_before_the_start_counts(void **state)
{
	struct world *w = *state;
	int fd = begin_writing(w, "d/a");

	open_dir(w, HASTY, 0);
	assert_unreadable(w, "/a");
	open_dir(w, "d?wait=0", 0);
	assert_unreadable(w, "");
	end_writing(fd);
}

static void a_single_pass_distrusts_a_new_empty_file(void **state)
{
	struct world *w = *state;
	int fd = begin_writing(w, "d/a");

	sh(w, "chmod -R a+rX .");
	open_dir(w, "d?quiet=1h&wait=50", 0);
	assert_int_equal(seteuid(getuid() == 0 ? NOBODY : getuid()), 0);
	assert_unreadable(w, "/a");
	end_writing(fd);
}

static void a_checkout_is_waited_for(void **state)
{
	/* The repository's git folder is `g`, wherever the repository begins.
	 */
	static const char *const layouts[] = {
	    "mkdir d/.git; ln -s d/.git g", "mkdir .git; ln -s .git g",
	    "mkdir g; echo 'gitdir: ../../g' >d/s/.git",
	    "mkdir g; echo \"gitdir: $PWD/g\" >.git"};
	struct world *w = *state;
	struct puller p;

	for (size_t i = 0; i < KV_COUNT(layouts); i++) {
		sh(w, "rm -rf d g .git; mkdir -p d/s; printf old >d/s/a");
		sh(w, layouts[i]);
		open_dir(w, "d?" PATIENT, 0);
		puller_start(w, &p, "", 0);
		sh(w, ": >g/index.lock; rm d/s/a");
		assert_waits(w, &p);
		sh(w, "printf new >d/s/a; rm g/index.lock");
		assert_arrives(w, &p, "/s/a=new");
		puller_close(w, &p);
	}
}

static void only_an_unused_lock_is_passed(void **state)
{
	struct world *w = *state;
	struct store_scan req = {0};
	int fd;

	sh(w, "mkdir d/.git; printf 1 >d/a");
	fd = begin_writing(w, "d/.git/index.lock");
	open_dir(w, HASTY, 0);
	assert_null(world_scan(w, &req));
	assert_non_null(strstr(w->err.text, "d/.git/index.lock"));
	end_writing(fd);
	assert_tree(w, "/a=1");
}

static void old_checkouts_are_not_watched(void **state)
{
	struct world *w = *state;
	struct puller p;

	sh(w, "mkdir -p 1/a/b 2; printf 1 >2/k; ln -s 1 now");
	open_dir(w, "now?" PATIENT, 0);
	puller_start(w, &p, "", 0);
	sh(w, "[ $(cat /proc/$PPID/fdinfo/* | grep -c ^inotify) = 3 ]");
	sh(w, "ln -s 2 next; mv -T next now");
	assert_next(w, &p, "/k=1");
	sh(w, "[ $(cat /proc/$PPID/fdinfo/* | grep -c ^inotify) = 1 ]");
	puller_close(w, &p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    in_a_folder(an_open_file_is_waited_for),
	    in_a_folder(a_file_that_stays_open_is_reported),
	    in_a_folder(a_writer_from_before_the_start_counts),
	    in_a_folder(a_single_pass_distrusts_a_new_empty_file),
	    in_a_folder(a_checkout_is_waited_for),
	    in_a_folder(only_an_unused_lock_is_passed),
	    in_a_folder(old_checkouts_are_not_watched),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
