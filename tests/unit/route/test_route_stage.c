/* test_route_stage.c: which stage of a route follows which, as a table. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "agent/route/stage.h"
#include "store/base/base.h"

#define DONE(name) .stage = STAGE_##name, .work = WORK_DONE

/* clang-format off */
static const struct {
	struct stage_facts facts;
	enum route_stage next;
} rows[] = {
    {{DONE(IDLE)}, STAGE_WAIT},
    {{DONE(PAUSED)}, STAGE_WAIT},
    {{DONE(WAIT)}, STAGE_LOAD},
    {{DONE(WAIT), .waits = true}, STAGE_NONE},
    {{DONE(LOAD)}, STAGE_CHECK},
    {{DONE(LOAD), .paused = true}, STAGE_PAUSED},
    {{DONE(LOAD), .has_new_address = true}, STAGE_RECOGNIZE},
    {{DONE(LOAD), .has_new_address = true, .paused = true}, STAGE_PAUSED},
    {{DONE(RECOGNIZE)}, STAGE_WAIT},
    {{DONE(LOAD), .paused = true, .needs_lease = true}, STAGE_LEASE},
    {{DONE(LEASE), .paused = true}, STAGE_PAUSED},
    {{DONE(CHECK), .checks_access = true}, STAGE_ACCESS},
    {{DONE(LOAD), .needs_lease = true}, STAGE_LEASE},
    {{DONE(FINISH), .owes_renewals = true}, STAGE_RENEW},
    {{DONE(RENEW)}, STAGE_RELEASE},
    {{DONE(CHECK), .paused = true}, STAGE_PAUSED},
    {{DONE(CHECK), .must_save_replacement = true, .reconciles = true}, STAGE_WAIT},
    {{DONE(CHECK), .reconciles = true, .awaits_turn = true}, STAGE_TURN},
    {{DONE(CHECK), .reconciles = true, .checks_access = true}, STAGE_ACCESS},
    {{DONE(CHECK), .reconciles = true, .is_in_doubt = true}, STAGE_COUNT},
    {{DONE(CHECK), .reconciles = true, .is_in_doubt = true, .dry_run = true, .checks_access = true}, STAGE_ACCESS},
    {{DONE(CHECK), .accepts_marks = true}, STAGE_DOUBT},
    {{DONE(CHECK), .accepts_marks = true, .reconciles = true, .checks_access = true}, STAGE_ACCESS},
    {{DONE(CHECK), .needs_audit = true}, STAGE_AUDIT},
    {{DONE(CHECK), .needs_audit = true, .is_in_doubt = true}, STAGE_COUNT},
    {{DONE(AUDIT), .checks_access = true}, STAGE_ACCESS},
    {{DONE(AUDIT)}, STAGE_RECOVER},
    {{DONE(CHECK), .reconciles = true}, STAGE_PREPARE},
    {{DONE(CHECK), .reconciles = true, .adopts = true}, STAGE_PREPARE},
    {{DONE(ACCESS)}, STAGE_RECOVER},
    {{DONE(ACCESS), .reconciles = true}, STAGE_PREPARE},
    {{DONE(COUNT)}, STAGE_DOUBT},
    {{DONE(DOUBT)}, STAGE_NONE},
    {{DONE(LEASE)}, STAGE_CHECK},
    {{DONE(TURN)}, STAGE_CHECK},
    {{DONE(PREPARE)}, STAGE_RECOVER},
    {{DONE(PREPARE), .dry_run = true}, STAGE_SEED},
    {{DONE(RECOVER), .reports_deletes = true}, STAGE_FOLLOW},
    {{DONE(RECOVER), .reconciles = true, .reports_deletes = true}, STAGE_WATCH},
    {{DONE(RECOVER), .reconciles = true}, STAGE_SEED},
    {{DONE(RECOVER), .reconciles = true, .reports_deletes = true, .adopts = true}, STAGE_SEED},
    {{DONE(WATCH)}, STAGE_SEED},
    {{DONE(SEED), .reports_deletes = true}, STAGE_CATCHUP},
    {{DONE(SEED), .reports_deletes = true, .caught_up = true}, STAGE_QUIET},
    {{DONE(SEED), .reports_deletes = true, .follows = true}, STAGE_QUIET},
    {{DONE(SEED), .reports_deletes = true, .adopts = true}, STAGE_QUIET},
    {{DONE(SEED)}, STAGE_QUIET},
    {{DONE(CATCHUP)}, STAGE_QUIET},
    {{DONE(QUIET)}, STAGE_NONE},
    {{DONE(QUIET), .quiet = true}, STAGE_BACKLOG},
    {{DONE(BACKLOG), .watches = true}, STAGE_QUIET},
    {{DONE(BACKLOG), .quiet = true}, STAGE_CATCHUP},
    {{DONE(BACKLOG), .quiet = true, .watches = true}, STAGE_FINISH},
    {{DONE(BACKLOG), .quiet = true, .follows = true}, STAGE_FINISH},
    {{DONE(BACKLOG), .quiet = true, .adopts = true}, STAGE_FINISH},
    {{DONE(FINISH), .follows = true, .keeps_counters = true}, STAGE_FOLLOW},
    {{DONE(FINISH), .keeps_counters = true}, STAGE_COUNTERS},
    {{DONE(FINISH), .guards_parents = true, .keeps_counters = true}, STAGE_PARENTS},
    {{DONE(PARENTS), .keeps_counters = true}, STAGE_COUNTERS},
    {{DONE(PARENTS)}, STAGE_RELEASE},
    {{DONE(FINISH), .writes_backup = true}, STAGE_BACKUP},
    {{DONE(FINISH), .restores_parents = true}, STAGE_RESTORE},
    {{DONE(BACKUP), .writes_backup = true}, STAGE_RELEASE},
    {{DONE(RESTORE), .restores_parents = true}, STAGE_RELEASE},
    {{DONE(FINISH)}, STAGE_RELEASE},
    {{DONE(COUNTERS)}, STAGE_RELEASE},
    {{DONE(FOLLOW)}, STAGE_NONE},
    {{DONE(HELD)}, STAGE_NONE},
    {{DONE(DONE)}, STAGE_NONE},
};
/* clang-format on */

static void a_finished_stage_leads_to_the_next(void **state)
{
	(void)state;
	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		enum route_stage next = next_stage(&rows[i].facts);

		if (next != rows[i].next) {
			fail_msg("row %zu: stage %d, not %d", i, next,
				 rows[i].next);
		}
	}
}

static void nothing_begins_during_work_or_trouble(void **state)
{
	(void)state;
	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		struct stage_facts f = rows[i].facts;

		f.trouble = true;
		assert_int_equal(next_stage(&f), STAGE_NONE);
		f.work = WORK_FAILED;
		assert_int_equal(next_stage(&f), STAGE_NONE);
		f.trouble = false;
		assert_int_equal(next_stage(&f), f.stage);
		f.work = WORK_RUNS;
		assert_int_equal(next_stage(&f), STAGE_NONE);
	}
}

static void a_canceled_stage_waits_for_its_work(void **state)
{
	(void)state;
	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		struct stage_facts f = rows[i].facts;

		f.canceled = f.trouble = true;
		f.after = STAGE_DONE;
		assert_int_equal(next_stage(&f), STAGE_NONE);
		f.idle = true;
		assert_int_equal(next_stage(&f), STAGE_DONE);
		f.after = STAGE_HELD;
		assert_int_equal(next_stage(&f),
				 f.paused ? STAGE_WAIT : STAGE_HELD);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_finished_stage_leads_to_the_next),
	    cmocka_unit_test(nothing_begins_during_work_or_trouble),
	    cmocka_unit_test(a_canceled_stage_waits_for_its_work),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
