/* test_one_tree.c: the name of one store is pointed at the other, and routes
 * between two stores that only look like one. */
#include "story.h"

#include <stdio.h>

#define ONE_STORE "lead to the same store"
#define BETWEEN(source, target, settings)                      \
	"routes:\n- {name: app, source: 'fake://east:1" source \
	"', target: 'fake://west:1" target "'" settings "}\n"
#define PAIR                                                   \
	APP_WITH("prefer: source")                             \
	"- {name: home, source: 'fake://west:1/app', target: " \
	"'fake://east:1/app'}\n"
#define SYNC "sync fake://east:1/app fake://west:1/app --state "

static void point(struct fake_world *name, struct fake_world *at)
{
	fake_set_member(name, 0,
			(struct fake_member){.stray = at == name ? NULL : at});
}

static void set_up_alike(void)
{
	memcpy(west->identity, east->identity, sizeof west->identity);
}

/* West is as if it had been restored from a snapshot of east. */
static void make_snapshot(void)
{
	set_up_alike();
	put_many(east, "/app/sub/k", 5);
	put_many(west, "/app/sub/k", 5);
}

static void start_with(const char *conf)
{
	machine_write_conf(host_a, conf);
	start_agent(host_a);
	pass_time(10 * SECONDS);
}

/* How often kvmirror has written keys that begin so. */
static size_t writes(const struct fake_world *w, const char *prefix)
{
	size_t n = 0;

	for (size_t i = 0; i < w->n_keys; i++) {
		const struct fake_key *k = w->keys[i];

		for (size_t r = 0; r < k->n; r++) {
			n += k->revs[r].writer == FAKE_AGENT &&
			     slice_starts(k->key, slice_str(prefix));
		}
	}
	return n;
}

/* Jobs pass through their states while a lock comes and goes. */
static void work(struct fake_world *w)
{
	static const char *const states[] = {"queued", "running", "done"};
	char key[32];

	for (unsigned job = 0; job < 20; job++) {
		(void)snprintf(key, sizeof key, "/app/sub/job%u", job);
		put(w, "/app/sub/lock", "held");
		pass_time(job % 4);
		erase(w, "/app/sub/lock");
		for (size_t i = 0; i < KV_COUNT(states); i++) {
			pass_time(job % 7);
			put(w, key, states[i]);
		}
		pass_time(SECONDS);
	}
}

static void expect_refusal(const char *route)
{
	struct process *status = start(host_a, "status");
	char command[64];

	ends(status, 0, ONE_STORE);
	assert_null(strstr(status->output, "other clients"));
	run(host_a, "status --json", 0, "needs_person");
	(void)snprintf(command, sizeof command, "wait %s --timeout 8s", route);
	run(host_a, command, 1, ONE_STORE);
	(void)snprintf(command, sizeof command, "wait %s --lag 1h --timeout 8s",
		       route);
	run(host_a, command, 1, ONE_STORE);
}

static void expect_no_writes(struct fake_world *w, const char *route)
{
	size_t before = writes(w, "/app/");

	work(w);
	pass_time(20 * SECONDS);
	assert_int_equal(writes(w, "/app/"), before);
	expect_refusal(route);
}

static void expect_recovery(struct fake_world *mirror)
{
	point(mirror, mirror);
	AWAIT(count_keys(mirror, "/job", "done") == 20);
	mirrors_from(host_a, "app", mirror == east ? west : east);
}

/* ---- without a switch ---- */

static void the_target_leads_to_the_source(void **state KV_UNUSED)
{
	begin_mirror(APP);
	point(west, east);
	expect_no_writes(east, "app");
	expect_recovery(west);
	assert_int_equal(writes(east, "/"), 0);
	assert_int_equal(writes(west, "/.kvmirror"), 0);
}

static void one_change_is_enough(void **state KV_UNUSED)
{
	begin_mirror(APP);
	point(west, east);
	pass_time(5 * SECONDS);
	put(east, "/app/a", "2");
	run(host_a, "wait app --timeout 5s", 1, ONE_STORE);
}

static void the_advice_keeps_the_newer_values(void **state KV_UNUSED)
{
	begin_mirror(APP);
	point(east, west);
	expect_no_writes(west, "app");
	run(host_a, "failover app --force", 0, "");
	point(east, east);
	run(host_a, "failover app --rejoin", 0, "");
	expect_recovery(east);
}

static void a_source_that_lists_leads_to_the_target(void **state KV_UNUSED)
{
	set_up_alike();
	infer_deletes(east);
	infer_deletes(west);
	begin_mirror(APP_WITH("delete: all"));
	point(east, west);
	expect_no_writes(west, "app");
}

/* As between two Consuls, of which `ahead` has the higher index. */
static void point_away_and_back(struct fake_world *ahead)
{
	set_up_alike();
	infer_deletes(east);
	infer_deletes(west);
	put_many(ahead, "/elsewhere", 100);
	put(west, "/app/own", "foreign");
	begin_mirror(APP);
	pass_time(10 * SECONDS);
	point(east, west);
	pass_time(30 * SECONDS);
	expect_refusal("app");
	put(west, "/app/a", "newer");
	pass_time(30 * SECONDS);
	point(east, east);
	put(east, "/app/a", "from east");
	AWAIT(has(west, "/app/a", "from east"));
	pass_time(30 * SECONDS);
	assert_true(has(west, "/app/own", "foreign"));
	assert_int_equal(count_keys(disk, "", "newer"), 1);
}

static void a_target_that_is_behind_is_not_adopted(void **state KV_UNUSED)
{
	point_away_and_back(east);
}

static void a_target_that_is_ahead_is_not_adopted(void **state KV_UNUSED)
{
	point_away_and_back(west);
}

/* They drain a queue at the target while kvmirror keeps its connection. */
static void the_applications_move_first(void **state KV_UNUSED)
{
	char key[32];

	begin_mirror(APP);
	for (unsigned job = 0; job < 10; job++) {
		(void)snprintf(key, sizeof key, "/app/job%u", job);
		put(east, key, "queued");
		AWAIT(has(west, key, "queued"));
		erase(west, key);
	}
	point(east, west);
	pass_time(30 * SECONDS);
	expect_refusal("app");
}

static void a_scheduled_sync_fails_while_all_is_quiet(void **state KV_UNUSED)
{
	put_many(east, "/app/k", 5);
	ends(site_spawn(host_a, SYNC "%s", host_a->state_path), 0, "");
	point(east, west);
	for (int night = 0; night < 2; night++) {
		ends(site_spawn(host_a, SYNC "%s", host_a->state_path), 2,
		     ONE_STORE);
	}
	point(east, east);
	ends(site_spawn(host_a, SYNC "%s --rollback hold", host_a->state_path),
	     0, "");
}

static void a_balancer_keeps_its_connections(void **state KV_UNUSED)
{
	set_up_alike();
	put_many(east, "/elsewhere", 100);
	begin_mirror(APP);
	pass_time(10 * SECONDS);
	fake_redirect(west, east);
	/* Only a refused write shows it, so the first change must last. */
	put(east, "/app/a", "2");
	pass_time(SECONDS);
	expect_no_writes(east, "app");
}

static void release_hold(void)
{
	struct process *p = start(host_a, "status");
	char hold[32], command[64];

	ends(p, 0, "--hold ");
	assert_int_equal(
	    sscanf(strstr(p->output, "--hold "), "--hold %31[0-9a-f]", hold),
	    1);
	(void)snprintf(command, sizeof command, "ctl release app --hold %s",
		       hold);
	run(host_a, command, 0, "");
}

static void a_release_allows_no_write(void **state KV_UNUSED)
{
	begin_mirror(APP);
	fake_restore(east, 0, true);
	pass_time(10 * SECONDS);
	point(east, west);
	release_hold();
	expect_no_writes(west, "app");
}

static void a_pair_stops(void **state KV_UNUSED)
{
	begin_mirror(PAIR);
	point(west, east);
	expect_no_writes(east, "app");
	expect_refusal("home");
	expect_recovery(west);
}

static void a_single_pass_fails(void **state KV_UNUSED)
{
	struct process *p;

	put_many(east, "/app/k", 50);
	east->kind.latency = 5;
	point(west, east);
	p = site_spawn(host_a, SYNC "%s", host_a->state_path);
	for (unsigned i = 0; !process_has_ended(p); i++) {
		put(east, "/app/heartbeat", i % 2 == 0 ? "tick" : "tock");
		pass_time(10);
	}
	ends(p, 2, ONE_STORE);
	assert_int_equal(writes(east, "/"), 0);
}

static void a_cutover_is_refused_while_all_is_quiet(void **state KV_UNUSED)
{
	begin_mirror(APP);
	point(east, west);
	pass_time(20 * SECONDS);
	run(host_a, "cutover app", 1, ONE_STORE);
	assert_int_equal(count_keys(west, "/.kvmirror", ""), 0);
}

static void ha_finds_it_while_all_is_quiet(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	point(west, east);
	pass_time(90 * SECONDS);
	expect_refusal("app");
	expect_no_writes(east, "app");
	expect_recovery(west);
}

static void wait_fails_at_a_standby(void **state KV_UNUSED)
{
	begin_mirror(HA APP);
	start_agent(host_b);
	pass_time(30 * SECONDS);
	point(east, west);
	pass_time(60 * SECONDS);
	run(host_a, "wait app --timeout 10s", 1, "");
	run(host_b, "wait app --timeout 10s", 1, "");
}

/* ---- nested prefixes ---- */

static void a_target_inside_the_source_gets_one_key(void **state KV_UNUSED)
{
	put_many(east, "/app/k", 50);
	point(west, east);
	start_with(BETWEEN("/app", "/app/copy", ""));
	assert_int_equal(writes(east, "/"), 1);
	expect_no_writes(east, "app");
}

static void a_busy_source_inside_the_target_stops(void **state KV_UNUSED)
{
	put_many(east, "/app/sub/k", 50);
	start_with(BETWEEN("/app/sub", "/app", ", delete: all"));
	point(west, east);
	expect_no_writes(east, "app");
}

/* ---- after a switch ---- */

static void the_way_back_stops_while_all_is_quiet(void **state KV_UNUSED)
{
	uint64_t index;

	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	point(east, west);
	pass_time(60 * SECONDS);
	index = west->index;
	expect_refusal("app-back");
	pass_time(120 * SECONDS);
	assert_int_equal(west->index, index);
	assert_int_equal(count_keys(west, "/.kvmirror", ""), 1);
	expect_no_writes(west, "app-back");
	expect_recovery(east);
}

static void a_team_reports_its_way_back(void **state KV_UNUSED)
{
	set_up_alike();
	begin_mirror(HA APP);
	start_agent(host_b);
	pass_time(30 * SECONDS);
	run(host_a, "cutover app", 0, "");
	pass_time(30 * SECONDS);
	point(east, west);
	pass_time(90 * SECONDS);
	run(host_a, "status", 0, ONE_STORE);
	run(host_b, "status", 0, ONE_STORE);
	run(host_a, "wait app-back --timeout 10s", 1, "");
	run(host_b, "wait app-back --timeout 10s", 1, "");
	work(west);
	expect_recovery(east);
}

static void a_fixed_address_repairs_the_way_back(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	point(east, west);
	expect_no_writes(west, "app-back");
	erase(west, "/app/a");
	reload(host_a, "routes:\n- {name: app, source: 'fake://east-b:1/app', "
		       "target: 'fake://west:1/app'}\n");
	mirrors_from(host_a, "app", west);
	AWAIT(has(east, "/app/a", NULL));
}

static void equal_identities_do_not_turn_the_route(void **state KV_UNUSED)
{
	set_up_alike();
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	kill_agent(host_a);
	lose_state(host_a);
	point(east, west);
	start_agent(host_a);
	expect_no_writes(west, "app-back");
	expect_recovery(east);
}

static void the_primary_leads_to_the_old_store(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	point(west, east);
	pass_time(60 * SECONDS);
	expect_refusal("app-back");
	assert_int_equal(count_marks(east, ""), 0);
	point(west, west);
	mirrors_from(host_a, "app", west);
}

static void a_denied_probe_leaves_it_to_the_keys(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "cutover app", 0, "");
	refuse(west, FAKE_WRITES, "/.kvmirror", KV_DENIED);
	point(east, west);
	pass_time(60 * SECONDS);
	run(host_a, "wait app-back", 0, "");
	expect_no_writes(west, "app-back");
}

static void the_primary_does_not_rejoin_itself(void **state KV_UNUSED)
{
	begin_mirror(APP);
	run(host_a, "failover app --force", 0, "");
	point(east, west);
	work(west);
	run(host_a, "failover app --rejoin --dry-run", 1, ONE_STORE);
	run(host_a, "failover app --rejoin --force", 1, ONE_STORE);
	assert_int_equal(count_keys(west, "/.kvmirror", ""), 1);
	point(east, east);
	run(host_a, "failover app --rejoin", 0, "");
	expect_recovery(east);
}

/* ---- healthy routes ---- */

static void expect_no_alarm(void)
{
	struct process *p = start(host_a, "status --json");

	ends(p, 0, "\"fine\"");
	assert_null(strstr(p->output, ONE_STORE));
	run(host_a, "wait app", 0, "");
}

static void a_snapshot_is_a_second_store(void **state KV_UNUSED)
{
	uint64_t reads;

	make_snapshot();
	start_with(APP);
	expect_no_alarm();
	put(east, "/app/a", "1");
	AWAIT(has(west, "/app/a", "1"));
	assert_int_equal(east->index, west->index);
	reads = east->counts->scans_of_keys;
	put(east, "/app/a", "2");
	AWAIT(has(west, "/app/a", "2"));
	assert_int_equal(east->counts->scans_of_keys, reads);
	run(host_a, "cutover app --dry-run", 0, "");
	assert_int_equal(writes(west, "/.kvmirror"), 0);
	run(host_a, "cutover app", 0, "");
	mirrors_from(host_a, "app", west);
}

static void different_indexes_need_no_look(void **state KV_UNUSED)
{
	uint64_t reads;

	make_snapshot();
	put(west, "/elsewhere", "1");
	start_with(APP);
	reads = east->counts->scans_of_keys;
	put(east, "/app/a", "1");
	AWAIT(has(west, "/app/a", "1"));
	assert_int_equal(east->counts->scans_of_keys, reads);
}

static void an_application_may_write_to_both(void **state KV_UNUSED)
{
	static const char *const values[] = {"1", "2", "3", "4"};

	start_with(APP);
	for (size_t i = 0; i < KV_COUNT(values); i++) {
		put(west, "/app/a", values[i]);
		put(east, "/app/a", values[i]);
		assert_int_equal(east->index, west->index);
		pass_time(SECONDS);
		expect_no_alarm();
	}
}

static void a_pair_may_count_alike(void **state KV_UNUSED)
{
	make_snapshot();
	start_with(PAIR);
	put(east, "/app/a", "1");
	AWAIT(has(west, "/app/a", "1"));
	run(host_a, "ctl reconcile home", 0, "");
	pass_time(10 * SECONDS);
	put(east, "/app/b", "east");
	put(west, "/app/b", "west");
	AWAIT(has(west, "/app/b", "east"));
	expect_no_alarm();
}

static void a_snapshot_gets_a_nested_copy(void **state KV_UNUSED)
{
	make_snapshot();
	start_with(BETWEEN("/app", "/app/copy", ""));
	assert_int_equal(count_keys(west, "/app/copy/", ""), 5);
	expect_no_alarm();
}

/* Each end may read only its own prefix, so only the indexes can be compared.
 */
static void narrow_rights_cause_no_delay(void **state KV_UNUSED)
{
	set_up_alike();
	refuse(west, FAKE_READS, "/app/added", KV_DENIED);
	start_with(BETWEEN("/app", "/app/copy", ""));
	put_many(east, "/app/added", 20);
	pass_time(SECONDS);
	assert_int_equal(count_keys(west, "/app/copy/", ""), 20);
}

static void copies_within_one_store(const char *conf)
{
	point(west, east);
	start_with(conf);
	work(east);
	AWAIT(count_keys(east, "/copy/sub/job", "done") == 20);
	expect_no_alarm();
}

static void two_prefixes_may_share_a_store(void **state KV_UNUSED)
{
	copies_within_one_store(HA BETWEEN("/app", "/copy", ""));
}

static void an_excluded_target_may_be_inside(void **state KV_UNUSED)
{
	copies_within_one_store(
	    BETWEEN("/app", "/app/copy", ", exclude: ['/copy', '/copy/**']"));
}

int main(int argc, char **argv)
{
	const struct CMUnitTest stories[] = {
	    STORY(the_target_leads_to_the_source),
	    STORY(one_change_is_enough),
	    STORY(the_advice_keeps_the_newer_values),
	    STORY(a_source_that_lists_leads_to_the_target),
	    STORY(a_target_that_is_behind_is_not_adopted),
	    STORY(a_target_that_is_ahead_is_not_adopted),
	    STORY(the_applications_move_first),
	    STORY(a_scheduled_sync_fails_while_all_is_quiet),
	    STORY(a_balancer_keeps_its_connections),
	    STORY(a_release_allows_no_write),
	    STORY(a_pair_stops),
	    STORY(a_single_pass_fails),
	    STORY(a_cutover_is_refused_while_all_is_quiet),
	    STORY(ha_finds_it_while_all_is_quiet),
	    STORY(wait_fails_at_a_standby),
	    STORY(a_target_inside_the_source_gets_one_key),
	    STORY(a_busy_source_inside_the_target_stops),
	    STORY(the_way_back_stops_while_all_is_quiet),
	    STORY(a_team_reports_its_way_back),
	    STORY(a_fixed_address_repairs_the_way_back),
	    STORY(equal_identities_do_not_turn_the_route),
	    STORY(the_primary_leads_to_the_old_store),
	    STORY(a_denied_probe_leaves_it_to_the_keys),
	    STORY(the_primary_does_not_rejoin_itself),
	    STORY(a_snapshot_is_a_second_store),
	    STORY(different_indexes_need_no_look),
	    STORY(an_application_may_write_to_both),
	    STORY(a_pair_may_count_alike),
	    STORY(a_snapshot_gets_a_nested_copy),
	    STORY(narrow_rights_cause_no_delay),
	    STORY(two_prefixes_may_share_a_store),
	    STORY(an_excluded_target_may_be_inside),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(stories, NULL, NULL);
}
