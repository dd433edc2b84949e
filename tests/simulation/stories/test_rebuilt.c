/* test_rebuilt.c: with `rollback: hold`, a source that is rebuilt at a new
 * address is treated like one that was wiped at the old address. */
#include <stdio.h>

#include "story_team.h"

#define LINK(name, source, target, settings)                   \
	"- {name: " name ", source: 'fake://" source "/app', " \
	"target: 'fake://" target "/app', rollback: hold" settings "}\n"
#define OLD "routes:\n" LINK("app", "east:1", "west:1", "")
#define NEW "routes:\n" LINK("app", "east:2", "west:1", "")
#define PAIR(east, prefer)                                           \
	"routes:\n" LINK("app", east, "west:1", ", prefer: " prefer) \
	    LINK("back", "west:1", east, "")
#define KEPT "the source is a new store; the ledger is kept"
#define DROPPED "the source is a new store; the ledger is dropped"
#define PATIENCE_MS (900 * SECONDS)

/* The store is empty, and answers only at its second address. */
static void rebuild(struct fake_world *w, bool has_new_identity)
{
	pass_time(5 * SECONDS);
	w->first_port = 2;
	fake_cut(w);
	fake_restore_moment(w, (struct fake_moment){0}, has_new_identity);
}

static void reload_says(const char *conf, const char *text)
{
	machine_write_conf(host_a, conf);
	run(host_a, "ctl reload", 0, text);
}

/* An application starts only after the route has seen the empty source. */
static void expect_doubt(struct machine *m)
{
	await_in_phase(m, "HELD", PATIENCE_MS);
	assert_true(says(m, "has lost all mirrored keys") ||
		    says(m, "would overwrite 0 keys and delete"));
	put(east, "/app/a", "default");
	await_text(m, "would overwrite 1 key and delete", PATIENCE_MS);
	assert_true(says(m, "went back or was replaced"));
	assert_true(has(west, "/app/a", "1") && has(west, "/app/b", "1"));
}

static void release_as_shown(void)
{
	const char *shown = strstr(status_at(host_a), "--hold ");
	char id[32], command[64];

	PRE(shown != NULL);
	assert_int_equal(sscanf(shown, "--hold %31s", id), 1);
	(void)snprintf(command, sizeof command, "ctl release app --hold %s",
		       id);
	run(host_a, command, 0, "");
}

/* ---- the route waits ---- */

static void it_waits_after_a_reload(void **state KV_UNUSED)
{
	begin_mirror(OLD);
	rebuild(east, true);
	reload_says(NEW, KEPT);
	expect_doubt(host_a);

	release_as_shown();
	AWAIT(has(west, "/app/a", "default") && has(west, "/app/b", NULL));
	assert_int_equal(count_keys(disk, "", "1"), 3);
	run(host_a, "ctl pause app", 0, "");
	put(east, "/app/a", "later");
	run(host_a, "ctl resume app", 0, "");
	AWAIT(has(west, "/app/a", "later"));
}

static void it_waits_after_a_restart(void **state KV_UNUSED)
{
	begin_mirror(OLD);
	rebuild(east, false);
	kill_agent(host_a);
	start_with(host_a, NEW);
	expect_doubt(host_a);
}

static void it_waits_after_each_take_over(void **state KV_UNUSED)
{
	begin_with_standby(HA OLD, HA OLD);
	rebuild(east, true);
	reload(host_b, HA NEW);
	kill_agent(host_a);
	expect_doubt(host_b);

	start_with(host_a, HA NEW);
	kill_agent(host_b);
	await_text(host_a, LEADS, PATIENCE_MS);
	await_text(host_a, "would overwrite 1 key and delete 2", PATIENCE_MS);
}

static void switch_back_and_rebuild(const char *before, const char *after)
{
	begin_mirror(before);
	run(host_a, "cutover app", 0, "");
	run(host_a, "wait app-back", 0, "");
	run(host_a, "cutover app --back", 0, "");
	rebuild(east, true);
	reload(host_a, after);
	expect_doubt(host_a);
}

static void it_waits_after_switching_back(void **state KV_UNUSED)
{
	switch_back_and_rebuild(OLD, NEW);
}

static void it_waits_after_switching_back_with_ha(void **state KV_UNUSED)
{
	switch_back_and_rebuild(HA OLD, HA NEW);
}

static void a_doubt_outlasts_the_new_address(void **state KV_UNUSED)
{
	begin_mirror(OLD);
	fake_restore_moment(east, (struct fake_moment){0}, true);
	await_in_phase(host_a, "HELD", PATIENCE_MS);
	rebuild(east, true);
	reload_says(NEW, KEPT);
	expect_doubt(host_a);
}

static void a_source_with_all_values_is_followed(void **state KV_UNUSED)
{
	begin_mirror(OLD);
	rebuild(east, true);
	put(east, "/app/c", "1");
	put(east, "/app/b", "1");
	put(east, "/app/a", "1");
	reload_says(NEW, KEPT);
	mirrors_from(host_a, "app", east);
}

/* ---- evidence, if neither the identity nor the index gives any ---- */

static void rebuild_alike(void)
{
	begin_mirror(OLD);
	rebuild(east, false);
	for (unsigned i = 0; i < 20; i++) {
		put(east, "/cfg/a", "the index catches up");
	}
}

static void missing_keys_are_evidence(void **state KV_UNUSED)
{
	east->kind.at = false;
	rebuild_alike();
	reload_says(NEW, KEPT);
	expect_doubt(host_a);
}

static void the_evidence_outlasts_a_kill(void **state KV_UNUSED)
{
	east->kind.at = false;
	rebuild_alike();
	reload_says(NEW, KEPT);
	kill_agent(host_a);
	start_agent(host_a);
	expect_doubt(host_a);
}

static void another_past_is_evidence(void **state KV_UNUSED)
{
	rebuild_alike();
	put(east, "/app/c", "1");
	reload_says(NEW, KEPT);
	expect_doubt(host_a);
}

static void changed_keys_are_no_evidence(void **state KV_UNUSED)
{
	east->kind.at = false;
	rebuild_alike();
	put(east, "/app/c", "1");
	reload_says(NEW, DROPPED);
}

/* ---- pairs ---- */

static void a_pair_waits_for_its_preferred_store(void **state KV_UNUSED)
{
	begin_mirror(PAIR("east:1", "source"));
	rebuild(east, true);
	reload_says(PAIR("east:2", "source"),
		    "back: the target is a new store; the ledger is kept");
	expect_doubt(host_a);
}

static void a_pair_fills_its_other_store(void **state KV_UNUSED)
{
	begin_mirror(PAIR("east:1", "target"));
	rebuild(east, true);
	put(east, "/app/a", "default");
	reload_says(PAIR("east:2", "target"), KEPT);
	AWAIT(count_keys(east, "/app/", "1") == 3);
	run(host_a, "wait app", 0, "");
	assert_int_equal(count_keys(west, "/app/", "1"), 3);
}

/* ---- the route starts anew ---- */

static void two_new_stores_get_a_new_ledger(void **state KV_UNUSED)
{
	begin_mirror(OLD);
	rebuild(east, true);
	rebuild(west, true);
	reload_says("routes:\n" LINK("app", "east:2", "west:2", ""), DROPPED);
	mirrors_from(host_a, "app", east);
}

/* The agent's ledger dates from before a failover that it has missed. */
static void a_primary_target_keeps_its_keys(void **state KV_UNUSED)
{
	begin_mirror(OLD);
	kill_agent(host_a);
	run(host_b, "failover app --force", 0, "");
	rebuild(east, true);
	start_with(host_a, NEW);
	await_text(host_a, "would overwrite 0 keys and delete 0", PATIENCE_MS);
	assert_true(says(host_a, "failover app --rejoin"));
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    STORY(it_waits_after_a_reload),
	    STORY(it_waits_after_a_restart),
	    STORY(it_waits_after_each_take_over),
	    STORY(it_waits_after_switching_back),
	    STORY(it_waits_after_switching_back_with_ha),
	    STORY(a_doubt_outlasts_the_new_address),
	    STORY(a_source_with_all_values_is_followed),
	    STORY(missing_keys_are_evidence),
	    STORY(the_evidence_outlasts_a_kill),
	    STORY(another_past_is_evidence),
	    STORY(changed_keys_are_no_evidence),
	    STORY(a_pair_waits_for_its_preferred_store),
	    STORY(a_pair_fills_its_other_store),
	    STORY(two_new_stores_get_a_new_ledger),
	    STORY(a_primary_target_keeps_its_keys),
	};

	story_take_arguments(argc, argv);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
