/* Commands at a standby while a cutover is under way at the leader. */
#include <stdio.h>

#include "../story.h"

#define TTL (10 * SECONDS)
#define BUSY "is busy with the command 'cutover' at agent "

static void begin_with_standby(const char *conf)
{
	begin_mirror(conf);
	start_agent(host_b);
	run(host_b, "wait app", 0, "");
}

static bool has_printed(const struct process *p, const char *text)
{
	return p->output != NULL && strstr(p->output, text) != NULL;
}

/* Returns when the writers are stopped. The switch comes a minute later. */
static struct process *begin_cutover(struct machine *m, const char *routes)
{
	char command[80];
	struct process *p;

	(void)snprintf(command, sizeof command,
		       "cutover %s --freeze true --quiet 60s", routes);
	p = start(m, command);
	AWAIT(has_printed(p, "without writes to") || process_has_ended(p));
	assert_false(process_has_ended(p));
	return p;
}

static void commands_at_a_standby_leave_a_cutover_alone(void **state KV_UNUSED)
{
	static const struct {
		const char *words;
		int code;
	} commands[] = {
	    {"cutover app --dry-run", 1}, {"failover app --dry-run", 1},
	    {"cutover app", 1},		  {"ctl verify app", 3},
	    {"ctl reconcile app", 3},	  {"ctl resume app", 3},
	    {"ctl cancel app", 3},	  {"ctl limit app --max-writes 5", 3}};
	struct process *cutover;
	char refusal[80];

	begin_with_standby(HA APP);
	(void)snprintf(refusal, sizeof refusal, BUSY "%s/", host_a->name);
	cutover = begin_cutover(host_a, "app");
	for (size_t i = 0; i < KV_COUNT(commands); i++) {
		run(host_b, commands[i].words, commands[i].code, refusal);
		pass_time(TTL / 2);
	}
	ends(cutover, 0, "");
	mirrors_from(host_b, "app", west);
}

static void commands_leave_the_way_back_alone(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_with_standby(HA APP);
	run(host_a, "cutover app", 0, "");
	mirrors_from(host_a, "app", west);
	pass_time(TTL);
	cutover = begin_cutover(host_a, "app --back");
	run(host_b, "cutover app --back", 1, BUSY);
	run(host_b, "cutover app --finish --dry-run", 1, BUSY);
	run(host_b, "cutover app --finish --accept-differences", 1, BUSY);
	run(host_b, "cutover app --forget", 1, BUSY);
	run(host_b, "ctl verify app-back", 3, BUSY);
	ends(cutover, 0, "");
	mirrors_from(host_a, "app", east);
}

static void forget_leaves_a_second_cutover_alone(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_with_standby(HA APP);
	run(host_a, "cutover app", 0, "");
	mirrors_from(host_a, "app", west);
	run(host_a, "cutover app --back", 0, "");
	mirrors_from(host_a, "app", east);
	pass_time(TTL);
	cutover = begin_cutover(host_a, "app");
	run(host_b, "cutover app --forget", 1, "is busy");
	ends(cutover, 0, "");
}

static void commands_leave_a_finish_alone(void **state KV_UNUSED)
{
	struct process *finish;

	begin_with_standby(HA APP);
	run(host_a, "cutover app", 0, "");
	mirrors_from(host_a, "app", west);
	pass_time(TTL);
	run(host_a, "ctl resume app-back", 0, "");
	stall(west, FAKE_WRITES, MARKS);
	finish = start(host_a, "cutover app --finish");
	AWAIT(refusals(west) > 0);
	run(host_b, "ctl verify app-back", 3, "with the command 'finish' at");
	repair(west);
	AWAIT(process_has_ended(finish));
}

static void a_group_gathers_the_leads_and_keeps_them(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_with_standby(HA APP_AND_CFG);
	run(host_b, "ctl resume cfg", 0, "");
	run(host_b, "cutover app cfg --dry-run", 0, "");
	run(host_a, "ctl resume cfg", 0, "");
	cutover = begin_cutover(host_a, "app cfg");
	run(host_b, "cutover cfg app", 1, BUSY);
	run(host_b, "ctl verify app", 3, BUSY);
	run(host_b, "ctl verify cfg", 3, BUSY);
	ends(cutover, 0, "");
	mirrors_from(host_b, "app", west);
	mirrors_from(host_b, "cfg", west);
	pass_time(TTL);
	run(host_a, "ctl resume app-back", 0, "");
	run(host_b, "ctl resume cfg-back", 0, "");
	run(host_b, "cutover app cfg --back", 0, "");
	mirrors_from(host_b, "app", east);
	mirrors_from(host_b, "cfg", east);
}

static void a_group_with_one_busy_route_is_refused(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_with_standby(HA APP_AND_CFG);
	cutover = begin_cutover(host_a, "app");
	run(host_b, "cutover app cfg", 1, "route app " BUSY);
	ends(cutover, 0, "");
	mirrors_from(host_b, "cfg", east);
}

static void a_pause_aborts_a_cutover(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_with_standby(HA APP);
	cutover = begin_cutover(host_a, "app");
	run(host_b, "ctl pause app", 0, "");
	ends(cutover, 1, "lost the lead");
	run(host_a, "ctl resume app", 0, "");
}

static void a_failover_overrules_a_cutover(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_with_standby(HA APP);
	cutover = begin_cutover(host_a, "app");
	run(host_b, "failover app --force", 0, "");
	AWAIT(process_has_ended(cutover));
	assert_int_not_equal(cutover->code, 0);
	assert_ptr_equal(primary_of(host_b, "app"), west);
}

static void a_canceled_cutover_blocks_nobody(void **state KV_UNUSED)
{
	begin_with_standby(HA APP);
	(void)begin_cutover(host_a, "app");
	run(host_b, "cutover app", 1, BUSY);
	run(host_a, "ctl cancel app", 0, "");
	AWAIT(count_keys(west, "/bulletin", "") == 0);
	run(host_b, "cutover app", 0, "");
}

static void a_dead_cutover_ends_with_its_lock(void **state KV_UNUSED)
{
	begin_with_standby(HA APP);
	(void)begin_cutover(host_a, "app");
	kill_agent(host_a);
	run(host_b, "cutover app", 1, BUSY);
	pass_time(TTL);
	run(host_b, "cutover app", 0, "");
}

/* The leader keeps its lock, so no new term makes the bulletin obsolete. */
static void a_bulletin_that_is_not_renewed_expires(void **state KV_UNUSED)
{
	begin_with_standby(HA APP);
	(void)begin_cutover(host_a, "app");
	refuse(west, FAKE_WRITES, "/.kvmirror/ha/", KV_NO_SPACE);
	run(host_a, "ctl cancel app", 0, "");
	run(host_b, "ctl verify app", 3, BUSY);
	pass_time(TTL);
	(void)start(host_b, "ctl verify app");
	pass_time(2 * SECONDS);
	repair(west);
	pass_time(TTL);
	run(host_b, "status app -v", 0, "This agent is the leader");
}

static void no_writer_stops_before_the_announcement(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_with_standby(HA APP);
	pass_time(TTL);
	refuse(west, FAKE_WRITES, "/.kvmirror/ha/", KV_NO_SPACE);
	cutover = start(host_a, "cutover app --freeze true");
	ends(cutover, 3, "cannot announce the cutover");
	assert_false(has_printed(cutover, "without writes to"));
}

/* Whichever comes first, a cutover that has stopped the writers switches. */
static void a_command_races_with_the_start_of_a_cutover(void **state KV_UNUSED)
{
	begin_with_standby(HA APP);
	for (uint64_t delay_ms = 0; delay_ms < 60; delay_ms += 4) {
		struct process *dry_run, *cutover;

		run(host_a, "ctl resume app", 0, "");
		pass_time(2 * SECONDS);
		dry_run = start(host_b, "cutover app --dry-run");
		pass_time(delay_ms);
		cutover = start(host_a, "cutover app --freeze hang");
		AWAIT(process_has_ended(dry_run));
		pass_time(TTL);
		assert_int_equal(process_has_ended(cutover),
				 !has_printed(cutover, "without writes to"));
		if (!process_has_ended(cutover)) {
			process_kill(cutover);
			run(host_a, "ctl cancel app", 0, "");
		}
	}
}

/* A standby that has missed the first write shows itself at the second. */
static void one_write_does_not_announce_a_cutover(void **state KV_UNUSED)
{
	struct process *cutover;

	begin_with_standby(HA APP);
	pass_time(TTL);
	cutover = start(host_a, "cutover app --freeze true");
	AWAIT(count_keys(west, "/bulletin", "cutover") > 0);
	refuse(west, FAKE_WRITES, "/.kvmirror/ha/", KV_NO_SPACE);
	ends(cutover, 3, "cannot announce the cutover");
	assert_false(has_printed(cutover, "without writes to"));
}

static void fail_over_with_two_agents(void)
{
	begin_mirror(HA APP);
	start_agent(host_b);
	run(host_a, "failover app --force", 0, "");
	pass_time(10 * SECONDS);
}

static void a_cutover_follows_a_rejoin_elsewhere(void **state KV_UNUSED)
{
	fail_over_with_two_agents();
	run(host_b, "cutover app --back", 1, "--rejoin");
	run(host_a, "failover app --rejoin", 0, "");
	run(host_b, "cutover app --back", 0, "");
	mirrors_from(host_b, "app", east);
}

static void a_second_rejoin_elsewhere_does_nothing(void **state KV_UNUSED)
{
	fail_over_with_two_agents();
	run(host_a, "failover app --rejoin", 0, "");
	put(east, "/app/stray", "1");
	run(host_b, "failover app --rejoin", 0, "is running already");
	assert_true(has(east, "/app/stray", "1"));
	mirrors_from(host_b, "app", west);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest stories[] = {
	    STORY(commands_at_a_standby_leave_a_cutover_alone),
	    STORY(commands_leave_the_way_back_alone),
	    STORY(forget_leaves_a_second_cutover_alone),
	    STORY(commands_leave_a_finish_alone),
	    STORY(a_group_gathers_the_leads_and_keeps_them),
	    STORY(a_group_with_one_busy_route_is_refused),
	    STORY(a_pause_aborts_a_cutover),
	    STORY(a_failover_overrules_a_cutover),
	    STORY(a_canceled_cutover_blocks_nobody),
	    STORY(a_dead_cutover_ends_with_its_lock),
	    STORY(a_bulletin_that_is_not_renewed_expires),
	    STORY(no_writer_stops_before_the_announcement),
	    STORY(a_command_races_with_the_start_of_a_cutover),
	    STORY(one_write_does_not_announce_a_cutover),
	    STORY(a_cutover_follows_a_rejoin_elsewhere),
	    STORY(a_second_rejoin_elsewhere_does_nothing),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
