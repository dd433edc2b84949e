/* test_status_screen.c: the states of routes, as a terminal shows them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "agent/cli/status/status_int.h"
#include "agent/report/overview.h"

/* It is 00:10:00 on the first day, and every problem is 9 s old. */
#define NOW_MS 600000
#define HEALTH(level, reason)                                 \
	"'health': {'level': '" level "', 'reason': '" reason \
	"', 'since_ms': 591000}"
#define CUT(way)                                                    \
	"'phase': 'CUT', 'keys': 0, 'primary': {'side': 'target', " \
	"'store': 'etcd://e:2/app', 'since_ms': 60000, 'way_back': '" way "'}"
#define STANDBY(phase)                                                  \
	"'phase': 'STANDBY', 'ha': {'role': 'standby', 'leader': 'b', " \
	"'phase': '" phase "'}"
#define REVERSE "'source': 'etcd://e:2/app', 'target': 'zk://z:1/app'"
#define STORES "  zk://z:1/app -> etcd://e:2/app\n"

/* A healthy route, except for `members`, which is JSON with single quotes. */
static json_t *route(const char *name, const char *members)
{
	char *text = kv_asprintf(
	    "{'name': '%s', 'phase': 'FOLLOWING', 'health': {'level': 'fine'}, "
	    "'source': 'zk://z:1/app', 'target': 'etcd://e:2/app', "
	    "'keys': 213, 'lag_ms': 800, 'updated_ms': 600000, 'seeded': "
	    "true%s%s}",
	    name, members[0] == '\0' ? "" : ", ", members);
	json_t *object;

	for (char *p = text; (p = strchr(p, '\'')) != NULL;) {
		*p = '"';
	}
	object = json_loads(text, 0, NULL);
	assert_non_null(object);
	kv_free(text);
	return object;
}

/* Takes over `routes`. `level` is that of the first one. */
static void expect_screen(json_t *routes, const char *level, const char *screen)
{
	json_t *result =
	    json_pack("{so, si}", "routes", routes, "now_ms", NOW_MS);
	json_t *reverses = json_array();
	const json_t *overview;
	char *text = NULL;
	size_t n = 0;
	struct out out = {.f = open_memstream(&text, &n), .terminal = true};

	overview_add_all(routes);
	overview = json_object_get(json_array_get(routes, 0), "overview");
	if (json_is_string(json_object_get(overview, "reverse"))) {
		json_array_append(reverses, json_array_get(routes, 1));
	}
	status_print_screen(&out, result, reverses, false);
	assert_int_equal(fclose(out.f), 0);
	assert_string_equal(text, screen);
	assert_string_equal(json_text_of(overview, "level"), level);
	free(text);
	json_decref(reverses);
	json_decref(result);
}

static void expect_route(const char *members, const char *level,
			 const char *screen)
{
	expect_screen(json_pack("[o]", route("app", members)), level, screen);
}

static void expect_reverse(const char *members, const char *level,
			   const char *screen)
{
	expect_screen(json_pack("[oo]", route("app", CUT("running")),
				route("app-back", members)),
		      level, screen);
}

/* clang-format off */
static void healthy(void **state KV_UNUSED)
{
	expect_route("", "fine",
		"app: in sync, 213 keys, 0.8 s behind\n" STORES);
	expect_route("'verify': {'ended_ms': 1000}", "fine",
		"app: in sync, 213 keys, 0.8 s behind, verified equal at 00:00:01 UTC\n" STORES);
	expect_route("'verify': {'ended_ms': 1000, 'outdated': true}", "fine",
		"app: in sync, 213 keys, 0.8 s behind\n" STORES);
	expect_route("'verify': {'ended_ms': 1000}, 'foreign': 2", "fine",
		"app: in sync, 213 keys, 0.8 s behind, verified at 00:00:01 UTC\n" STORES
		"  2 keys exist only at the target (--list foreign)\n");
	expect_route("'phase': 'RECONCILING'", "fine",
		"app: copying: comparing all keys\n" STORES);
	expect_route("'phase': 'STOPPED', 'done': true, 'updated_ms': 1000", "fine",
		"app: done, 213 keys, as of 00:00:01 UTC\n" STORES);
	expect_route(STANDBY("FOLLOWING"), "fine",
		"app: in sync, 213 keys, 0.8 s behind\n" STORES
		"  This agent is a standby; the leader is b.\n");
}

static void warnings(void **state KV_UNUSED)
{
	static const char *const causes[] = {
		HEALTH("degraded", "why"), "'no_keys_reason': 'why'",
		"'left_out_reason': 'why'", "'attrs_dropped_reason': 'why'",
		"'error': 'why'", "'ha': {'unfit': 'why'}"};

	for (size_t i = 0; i < KV_COUNT(causes); i++) {
		expect_route(causes[i], "warning",
			"app: in sync, 213 keys, 0.8 s behind, with 1 warning\n"
			"  Warning: why\n" STORES);
	}
	expect_route("'lag_ms': 61000, " HEALTH("degraded", "far behind"), "warning",
		"app: copying: far behind\n" STORES
		"  The target has 213 keys, as of 00:08:59 UTC.\n");
}

static void outages(void **state KV_UNUSED)
{
#define REFUSED "source: zookeeper: no server can be used: z:1: refused"
	expect_route("'phase': 'BACKOFF', 'lag_ms': 9000, 'error': '" REFUSED "', "
		HEALTH("degraded", REFUSED), "warning",
		"app: retrying for 9 s: " REFUSED "\n" STORES
		"  The target has 213 keys, as of 00:09:51 UTC.\n");
	expect_route("'outage': {'since_ms': 1, 'side': 'target'}, "
		HEALTH("degraded", "target:\\u001bfull"), "warning",
		"app: retrying for 9 s: target: full\n" STORES);
}

static void decisions(void **state KV_UNUSED)
{
#define HELD "the source is empty"
	expect_route(STANDBY("HELD") ", 'hold': '7', 'paused': {}, 'held': '" HELD "', "
		HEALTH("needs_person", HELD), "needs_you",
		"app: needs you: the source is empty\n"
		"  Warning: the route is paused\n" STORES
		"  This agent is a standby; the leader is b.\n"
		"  The target still has 213 keys.\n");
	expect_route("'hold': '7', 'held': 'went back', " HEALTH("needs_person", "went back")
		", 'doubt': {'cause': 'rollback', 'deletes': 213}", "needs_you",
		"app: needs you: the source has lost all mirrored keys\n" STORES
		"  The target still has 213 keys, as of 00:09:59 UTC.\n");
	expect_route(CUT("waiting") ", " HEALTH("needs_person", "failed over") ", "
		"'advice': {'summary': 'e:2 is primary', "
		"'ways': [{'text': 'If so', 'steps': [{'command': 'kvmirror x'}]}]}", "needs_you",
		"app: needs you: e:2 is primary\n"
		"  Switched to e:2 at 00:01:00 UTC.\n"
		"  Primary: etcd://e:2/app\n"
		"  If so:\n"
		"      kvmirror x\n");
}

static void switches(void **state KV_UNUSED)
{
	expect_reverse(REVERSE, "fine",
		"app: switched to e:2 at 00:01:00 UTC; changes are copied back to z:1 "
		"(213 keys, 0.8 s behind)\n"
		"  etcd://e:2/app -> zk://z:1/app\n"
		"  To switch back: kvmirror cutover app --back\n"
		"    with --freeze 'COMMAND' to stop the writers\n");
	expect_reverse(REVERSE ", 'phase': 'FAILED', 'error_side': 'target', "
		HEALTH("needs_person", "denied"), "needs_you",
		"app: needs you: reverse route app-back: denied\n"
		"  Switched to e:2 at 00:01:00 UTC; the reverse route is app-back.\n"
		"  etcd://e:2/app -> zk://z:1/app\n");
	expect_screen(json_pack("[oo]",
		route("app", CUT("running") ", 'old_store': {'unchecked': 'not the leader'}"),
		route("app-back", REVERSE ", " STANDBY("FOLLOWING"))), "fine",
		"app: switched to e:2 at 00:01:00 UTC; changes are copied back to z:1 "
		"(213 keys, 0.8 s behind)\n"
		"  etcd://e:2/app -> zk://z:1/app\n"
		"  This agent is a standby; the leader is b.\n"
		"  To switch back: kvmirror cutover app --back\n"
		"    with --freeze 'COMMAND' to stop the writers\n");
	expect_route(CUT("running"), "warning",
		"app: switched to e:2 at 00:01:00 UTC; nothing is mirrored, with 1 warning\n"
		"  Warning: the reverse route is not running\n"
		"  Primary: etcd://e:2/app\n");
	expect_route(CUT("finished"), "fine",
		"app: switched to e:2 at 00:01:00 UTC; the switch is final, and nothing is mirrored\n"
		"  Primary: etcd://e:2/app\n");
}

static void many_routes(void **state KV_UNUSED)
{
	json_t *routes = json_array();

	for (int i = 0; i < 44; i++) {
		json_array_append_new(routes, route("fine", STANDBY("FOLLOWING")));
	}
	json_array_append_new(routes, route("a", "'paused': {'since_ms': 1000}"));
	json_array_append_new(routes, route("b", HEALTH("needs_person", "denied")));
	json_array_append_new(routes, route("c", HEALTH("needs_person", "full")));
	json_array_append_new(routes, route("d", HEALTH("needs_person", "empty")));
	json_array_append_new(routes, route("e", "'phase': 'UNCONFIGURED'"));
	expect_screen(routes, "fine",
		"b: needs you: denied\n"
		"c: needs you: full\n"
		"d: needs you: empty\n"
		"a: paused since 00:00:01 UTC\n"
		"44 other routes are fine.\n"
		"1 route is no longer configured.\n"
		"This agent is a standby for 44 routes; the leader is b.\n"
		"3 routes need you. Add a route's name to the command to see what to do.\n");
}
/* clang-format on */

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(healthy),	cmocka_unit_test(warnings),
	    cmocka_unit_test(outages),	cmocka_unit_test(decisions),
	    cmocka_unit_test(switches), cmocka_unit_test(many_routes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
