/* test_ha_fitness.c: a standby checks that it could take over, and that it has
 * the leader's stores. */
#include <stdio.h>

#include "../story.h"
#include "agent/report/json.h"

#define TTL_MS (10 * SECONDS) /* of HA */
#define BETWEEN(source, target)                                   \
	HA "routes:\n- {name: app, source: 'fake://" source "', " \
	   "target: 'fake://" target "'}\n"
#define OTHER_ADDRESS BETWEEN("east:2/app", "west:1/app")
#define OTHER_STORE BETWEEN("stray:1/app", "west:1/app")
#define UNPROVEN "cannot show that its source is the journal's"

static bool shows(struct machine *m, const char *command, const char *text)
{
	struct process *p = start(m, command);

	AWAIT(process_has_ended(p));
	return strstr(p->output, text) != NULL;
}

static void await_status(struct machine *m, const char *text)
{
	uint64_t since_ms = story_now();

	while (!shows(m, "status", text)) {
		if (story_now() >= since_ms + 10 * TTL_MS) {
			run(m, "status", 0, text); /* fails with the output */
		}
		pass_time(SECONDS);
	}
}

static bool is_fine(struct machine *m, const char *route)
{
	struct process *p = start(m, "status --json");
	json_t *status, *r;
	bool fine = false;
	size_t i;

	AWAIT(process_has_ended(p));
	status = json_loads(p->output, 0, NULL);
	json_array_foreach(json_object_get(status, "routes"), i, r)
	{
		const char *level =
		    json_text_of(json_object_get(r, "health"), "level");

		if (strcmp(json_text_of(r, "name"), route) == 0) {
			fine = strcmp(level, "fine") == 0;
		}
	}
	json_decref(status);
	return fine;
}

static void start_standby(const char *conf)
{
	machine_write_conf(host_b, conf);
	start_agent(host_b);
	pass_time(TTL_MS);
	run(host_b, "status --json", 0, PHASE("STANDBY"));
}

static void begin_both(const char *standby_conf)
{
	begin_mirror(HA APP);
	start_standby(standby_conf);
	assert_true(is_fine(host_b, "app"));
}

static void make_like_consul(struct fake_world *w)
{
	infer_deletes(w);
	w->identity[0] = '\0';
}

/* ---- could it work? ---- */

static void a_silent_source_counts_within_a_ttl(void **state KV_UNUSED)
{
	begin_both(HA APP);
	east->silence_ms = 6 * TTL_MS;
	machine_cut_link(host_b, SITE_EAST, story_now() + 3 * TTL_MS);
	pass_time(TTL_MS + SECONDS / 2);
	assert_false(is_fine(host_b, "app"));
	run(host_b, "status", 0, "could not take over: source: ");
	run(host_b, "health --ready", 0, "");
	assert_true(is_fine(host_a, "app"));

	machine_cut_link(host_b, SITE_EAST, story_now());
	pass_time(TTL_MS / 2);
	assert_true(is_fine(host_b, "app"));
	/* The probes that were lost end much later. */
	for (unsigned i = 0; i < 60; i++) {
		pass_time(SECONDS);
		assert_true(is_fine(host_b, "app"));
	}
}

static void one_lost_request_does_not_count(void **state KV_UNUSED)
{
	begin_both(HA APP);
	/* From now on, only the standby asks the source. */
	agent_on(host_a)->frozen_until_ms = story_now() + TTL_MS / 2;
	pass_time(SECONDS / 10);
	refuse(east, FAKE_READS, "/app", KV_NOT_REACHABLE);
	AWAIT(refusals(east) > 0);
	repair(east);
	pass_time(SECONDS);
	assert_false(shows(host_b, "status", "could not take over"));
}

static void a_full_disk_counts(void **state KV_UNUSED)
{
	begin_both(HA APP);
	fill_state(host_b);
	pass_time(TTL_MS / 2);
	run(host_b, "status", 0, "could not take over: no space");
	repair_state(host_b);
	pass_time(TTL_MS / 2);
	assert_true(is_fine(host_b, "app"));
}

static void a_denied_tree_counts_only_for_its_route(void **state KV_UNUSED)
{
	begin_mirror(HA APP_AND_CFG);
	refuse(east, FAKE_READS, "/cfg", KV_DENIED);
	start_standby(HA APP_AND_CFG);
	run(host_b, "status cfg --json", 0, "could not take over: source: ");
	assert_true(is_fine(host_b, "app"));
	repair(east);
	pass_time(TTL_MS / 2);
	assert_false(shows(host_b, "status cfg", "could not take over"));
}

static void a_worse_health_of_the_leader_hides_nothing(void **state KV_UNUSED)
{
	infer_deletes(east);
	begin_mirror(HA APP_WITH("max_delete: 0"));
	start_standby(HA APP_WITH("max_delete: 0"));
	erase(east, "/app/b");
	await_status(host_b, "needs you");
	machine_cut_link(host_b, SITE_EAST, SITE_FOREVER);
	await_status(host_b, "Warning: this agent could not take over");
	run(host_b, "status", 0, "needs you");
}

static unsigned reads_at_source;

static int count_read(struct fake_world *w KV_UNUSED, enum fake_access access,
		      struct slice key)
{
	reads_at_source +=
	    access == FAKE_READS && slice_starts(key, slice_str("/tree"));
	return KV_OK;
}

static void routes_share_the_probes(void **state KV_UNUSED)
{
	enum { ROUTES = 40 };
	char conf[ROUTES * 100] = HA "routes:\n";
	uint64_t index;

	for (unsigned i = 0; i < ROUTES; i++) {
		size_t n = strlen(conf);

		(void)snprintf(conf + n, sizeof conf - n, ROUTE("tree%u", ""),
			       i, i, i);
	}
	/* Without the target, the agent does nothing but check. */
	take_down(west);
	east->screen = count_read;
	reads_at_source = 0;
	index = east->index;
	machine_write_conf(host_b, conf);
	start_agent(host_b);
	pass_time(SECONDS);
	assert_in_range(reads_at_source, ROUTES, ROUTES + 1);
	reads_at_source = 0;
	pass_time(3 * TTL_MS);
	assert_in_range(reads_at_source, 8, 10);
	assert_int_equal(east->index, index);
}

/* ---- has it the same stores? ---- */

static void another_address_is_recognized(void **state KV_UNUSED)
{
	make_like_consul(east);
	begin_both(OTHER_ADDRESS);
	run(host_b, "wait app", 0, "");
}

/* It has the same values, and is as far as the leader's source. */
static void another_source_is_not_fine(void **state KV_UNUSED)
{
	struct fake_world *other = &host_a->site->worlds[SITE_STRAY];

	make_like_consul(east);
	make_like_consul(other);
	begin_mirror(HA APP);
	put(other, "/app/c", "1");
	put(other, "/app/a", "1");
	put(other, "/app/b", "1");
	while (other->index < east->index) {
		put(other, "/cfg/a", "1");
	}
	machine_write_conf(host_b, OTHER_STORE);
	start_agent(host_b);
	await_status(host_b, "app: ");
	run(host_b, "wait app --timeout 20s", 1, UNPROVEN);
	run(host_b, "status", 0, UNPROVEN " (fake://east:1/app)");
	assert_false(is_fine(host_b, "app"));
}

static void another_prefix_is_not_fine(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	start_standby(BETWEEN("east:1/cfg", "west:1/app"));
	run(host_b, "status", 0, "give all agents the same route");
	run(host_b, "wait app --timeout 5s", 1, "the same route");
}

static void an_empty_ledger_proves_nothing(void **state KV_UNUSED)
{
	machine_write_conf(host_a, HA APP);
	start_agent(host_a);
	run(host_a, "wait app", 0, "");
	start_standby(OTHER_ADDRESS);
	run(host_b, "status", 0, "no key has been copied");
	put(east, "/app/a", "1");
	AWAIT(is_fine(host_b, "app"));
}

static void a_busy_source_stays_recognized(void **state KV_UNUSED)
{
	char value[16];

	make_like_consul(east);
	begin_both(OTHER_ADDRESS);
	for (unsigned i = 0; i < 100; i++) {
		(void)snprintf(value, sizeof value, "v%u", i);
		put(east, "/app/a", value);
		put(east, "/app/b", value);
		put(east, "/app/c", value);
		assert_false(shows(host_b, "status", UNPROVEN));
		pass_time(SECONDS / 5);
	}
}

static void new_stores_in_the_journal_are_judged(void **state KV_UNUSED)
{
	begin_both(HA APP);
	agent_on(host_b)->frozen_until_ms = SITE_FOREVER;
	pass_time(2 * TTL_MS);
	reload(host_a, BETWEEN("east:1/cfg", "west:1/app"));
	put(east, "/cfg/d", "1");
	AWAIT(has(west, "/app/d", "1"));
	pass_time(TTL_MS);
	agent_on(host_b)->frozen_until_ms = story_now();
	await_status(host_b, "This agent is a standby");
	pass_time(TTL_MS);
	run(host_b, "status --json", 0, "\"unfit\":\"this agent's stores");
}

/* ---- a switch at an agent with another address ---- */

static void a_cutover_is_followed(void **state KV_UNUSED)
{
	make_like_consul(east);
	begin_both(OTHER_ADDRESS);
	run(host_a, "cutover app", 0, "");
	put(west, "/app/a", "2");
	await_status(host_b, "changes are copied back");
	kill_agent(host_a);
	mirrors_from(host_b, "app", west);
	assert_true(has(west, "/app/a", "2"));
	run(host_b, "cutover app --back", 0, "");
	mirrors_from(host_b, "app", east);
}

static void fail_over_at(struct machine *here, struct machine *other)
{
	make_like_consul(east);
	begin_both(OTHER_ADDRESS);
	take_down(east);
	run(here, "failover app --force", 0, "");
	put(west, "/app/a", "2");
	await_status(other, "kvmirror failover app --rejoin");
	repair(east);
	run(other, "failover app --rejoin", 0, "");
	mirrors_from(other, "app", west);
	await_status(here, "changes are copied back");
	assert_true(has(west, "/app/a", "2"));
}

static void the_standby_follows_a_failover(void **state KV_UNUSED)
{
	fail_over_at(host_a, host_b);
}

static void the_leader_follows_a_failover(void **state KV_UNUSED)
{
	fail_over_at(host_b, host_a);
}

static void an_agent_that_cannot_know_holds(void **state KV_UNUSED)
{
	make_like_consul(east);
	begin_mirror(HA APP);
	take_down(east);
	run(host_a, "failover app --force", 0, "");
	put(west, "/app/a", "2");
	kill_agent(host_a);
	repair(east);
	put(east, "/app/a", "late");
	put(east, "/app/b", "late");
	put(east, "/app/c", "late");
	machine_write_conf(host_b, OTHER_ADDRESS);
	start_agent(host_b);
	await_status(host_b, "app: needs you");
	assert_true(has(west, "/app/a", "2"));
}

int main(int argc, char **argv)
{
	const struct CMUnitTest stories[] = {
	    STORY(a_silent_source_counts_within_a_ttl),
	    STORY(one_lost_request_does_not_count),
	    STORY(a_full_disk_counts),
	    STORY(a_denied_tree_counts_only_for_its_route),
	    STORY(a_worse_health_of_the_leader_hides_nothing),
	    STORY(routes_share_the_probes),
	    STORY(another_address_is_recognized),
	    STORY(another_source_is_not_fine),
	    STORY(another_prefix_is_not_fine),
	    STORY(an_empty_ledger_proves_nothing),
	    STORY(a_busy_source_stays_recognized),
	    STORY(new_stores_in_the_journal_are_judged),
	    STORY(a_cutover_is_followed),
	    STORY(the_standby_follows_a_failover),
	    STORY(the_leader_follows_a_failover),
	    STORY(an_agent_that_cannot_know_holds),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
