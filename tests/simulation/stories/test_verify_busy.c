/* test_verify_busy.c: `verify` between distant stores that read as Consul does,
 * while the applications keep writing. */
#include <stdio.h>

#include "story.h"

#define SETTINGS "max_delete: 100%"
#define ONE_WAY APP_WITH(SETTINGS)
#define PAIR                                                           \
	ONE_WAY "- {name: back, source: 'fake://west:1/app', target: " \
		"'fake://east:1/app', " SETTINGS "}\n"
#define SHARED                                                          \
	"routes:\n- {name: app, source: 'fake://east:1/none', target: " \
	"'fake://west:1/app'}\n"                                        \
	"- {name: locks, source: 'fake://east:1/app', target: "         \
	"'fake://west:1/app', " SETTINGS "}\n"
#define RUNS 30

static struct sim_rand dice;

static void begin_busy(const char *conf, struct fake_world *distant)
{
	sim_rand_init(&dice, 1, 1);
	infer_deletes(distant);
	distant->kind.reads_in_steps = true;
	distant->kind.latency = 60;
	begin_mirror(conf);
}

static void update_status(struct fake_world *w)
{
	char key[32], value[32];

	(void)snprintf(key, sizeof key, "/app/status%u",
		       (unsigned)sim_below(&dice, 10));
	(void)snprintf(value, sizeof value, "%u", (unsigned)w->index);
	put(w, key, value);
	pass_time(50);
}

/* Each lock is held for a quarter of the time. */
static void use_locks(struct fake_world *w)
{
	for (unsigned i = 0; i < 20; i++) {
		char key[32];

		(void)snprintf(key, sizeof key, "/app/lock%u", i);
		if (!has(w, key, NULL)) {
			erase(w, key);
		} else if (sim_chance(&dice, 1, 3)) {
			put(w, key, "held");
		}
	}
	pass_time(10);
}

static void verify_during(void (*work)(struct fake_world *w),
			  struct fake_world *w, int code, const char *text)
{
	struct process *p = start(host_a, "ctl verify app --wait");

	while (!process_has_ended(p)) {
		work(w);
	}
	ends(p, code, text);
}

static void expect_no_difference(const char *conf, struct fake_world *w,
				 void (*work)(struct fake_world *w))
{
	begin_busy(conf, w);
	for (unsigned i = 0; i < RUNS; i++) {
		verify_during(work, w, 0, "no differences");
	}
}

static void changes_at_the_source(void **state KV_UNUSED)
{
	expect_no_difference(ONE_WAY, east, update_status);
}

/* The key has not changed again when it is read by name. */
static void update_next_key(struct fake_world *w)
{
	char key[32], value[32];

	(void)snprintf(key, sizeof key, "/app/k%05u", (unsigned)w->index % 100);
	(void)snprintf(value, sizeof value, "%u", (unsigned)w->index);
	put(w, key, value);
	pass_time(20);
}

static void keys_that_are_newer_than_their_page(void **state KV_UNUSED)
{
	put_many(east, "/app/k", 100);
	west->kind.latency = 60;
	expect_no_difference(ONE_WAY, east, update_next_key);
}

static void locks_at_the_source(void **state KV_UNUSED)
{
	expect_no_difference(ONE_WAY, east, use_locks);
}

static void locks_at_the_target_of_a_pair(void **state KV_UNUSED)
{
	expect_no_difference(PAIR, west, use_locks);
}

static void use_locks_and_beat(struct fake_world *w)
{
	put(west, "/app/heartbeat", "theirs");
	use_locks(w);
}

/* The target is distant, so that locks come and go during each read. */
static void expect_one_foreign_key(const char *conf)
{
	begin_busy(conf, west);
	for (unsigned i = 0; i < RUNS; i++) {
		verify_during(use_locks_and_beat, east, 0,
			      "not counting 1 key only at the target");
	}
}

static void copies_of_locks_are_not_foreign(void **state KV_UNUSED)
{
	expect_one_foreign_key(ONE_WAY);
}

static void locks_of_another_route_are_not_foreign(void **state KV_UNUSED)
{
	expect_one_foreign_key(SHARED);
}

static void update_and_tamper(struct fake_world *w)
{
	if (!has(west, "/app/status0", "theirs")) {
		put(west, "/app/status0", "theirs");
	}
	update_status(w);
}

static void a_busy_key_that_differs_is_found(void **state KV_UNUSED)
{
	put(east, "/app/status0", "0");
	begin_busy(ONE_WAY, east);
	verify_during(update_and_tamper, east, 1, "changed /status0\n");
}

static void beat_after_a_second(struct fake_world *w)
{
	pass_time(1 * SECONDS);
	put(w, "/app/a", "next");
}

static void verify_does_not_wait_for_the_next_heartbeat(void **state KV_UNUSED)
{
	east->kind.confirm_ms = 5 * SECONDS;
	begin_busy(ONE_WAY, east);
	put(west, "/app/a", "theirs");
	put(east, "/elsewhere", "1");
	verify_during(beat_after_a_second, east, 1, "changed /a\n");
}

int main(int argc, char **argv)
{
	const struct CMUnitTest stories[] = {
	    STORY(changes_at_the_source),
	    STORY(keys_that_are_newer_than_their_page),
	    STORY(locks_at_the_source),
	    STORY(locks_at_the_target_of_a_pair),
	    STORY(copies_of_locks_are_not_foreign),
	    STORY(locks_of_another_route_are_not_foreign),
	    STORY(a_busy_key_that_differs_is_found),
	    STORY(verify_does_not_wait_for_the_next_heartbeat),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
