/* stage.c: the stages of a route, and which one follows which. There is no
 * I/O and no clock here. */
#include "agent/route/stage.h"

static enum route_stage after_load(const struct stage_facts *f)
{
	/* The copies would vanish if nobody renewed their session, so that
	 * depends neither on the source nor on a pause. */
	if (f->needs_lease) {
		return f->has_new_address ? STAGE_RECOGNIZE : STAGE_LEASE;
	}
	if (f->paused) {
		return STAGE_PAUSED;
	}
	return f->has_new_address ? STAGE_RECOGNIZE : STAGE_CHECK;
}

static enum route_stage after_access(const struct stage_facts *f)
{
	return f->reconciles ? STAGE_PREPARE : STAGE_RECOVER;
}

static enum route_stage after_audit(const struct stage_facts *f)
{
	return f->checks_access ? STAGE_ACCESS : after_access(f);
}

static enum route_stage after_check(const struct stage_facts *f)
{
	if (f->paused) {
		return STAGE_PAUSED;
	}
	if (f->must_save_replacement) {
		return STAGE_WAIT;
	}
	if (f->awaits_turn) {
		return STAGE_TURN;
	}
	if (f->is_in_doubt && !f->dry_run) {
		return STAGE_COUNT;
	}
	if (f->accepts_marks && !f->reconciles) {
		return STAGE_DOUBT; /* PREPARE would save that, too */
	}
	return f->needs_audit ? STAGE_AUDIT : after_audit(f);
}

static enum route_stage after_parents(const struct stage_facts *f)
{
	return f->keeps_counters ? STAGE_COUNTERS : STAGE_RELEASE;
}

/* Each of these needs other kinds of store. */
static enum route_stage after_single_pass(const struct stage_facts *f)
{
	if (f->owes_renewals) {
		return STAGE_RENEW;
	}
	if (f->writes_backup) {
		return STAGE_BACKUP;
	}
	if (f->restores_parents) {
		return STAGE_RESTORE;
	}
	return f->guards_parents ? STAGE_PARENTS : after_parents(f);
}

/* The work of the stage is done. */
static enum route_stage after_work(const struct stage_facts *f)
{
	/* A watch that compares lists is opened after the scan. It starts from
	 * the ledger, which must have every key that the scan has read, or a
	 * key that is deleted right after the scan would never be reported. */
	bool watches_scan = f->reports_deletes && !f->adopts;

	switch (f->stage) {
	case STAGE_IDLE:
	case STAGE_PAUSED:
	case STAGE_RECOGNIZE:
		return STAGE_WAIT;
	case STAGE_WAIT:
		return f->waits ? STAGE_NONE : STAGE_LOAD;
	case STAGE_LOAD:
		return after_load(f);
	case STAGE_CHECK:
		return after_check(f);
	case STAGE_LEASE:
		return f->paused ? STAGE_PAUSED : STAGE_CHECK;
	case STAGE_TURN:
		return STAGE_CHECK; /* the last check is out of date */
	case STAGE_AUDIT:
		return after_audit(f);
	case STAGE_ACCESS:
		return after_access(f);
	case STAGE_PARENTS:
		return after_parents(f);
	case STAGE_COUNT:
		return STAGE_DOUBT;
	case STAGE_PREPARE:
		return f->dry_run ? STAGE_SEED : STAGE_RECOVER;
	case STAGE_RECOVER:
		if (!f->reconciles) {
			return STAGE_FOLLOW;
		}
		return watches_scan ? STAGE_WATCH : STAGE_SEED;
	case STAGE_WATCH:
		return STAGE_SEED;
	case STAGE_SEED:
		return !f->follows && watches_scan && !f->caught_up
			   ? STAGE_CATCHUP
			   : STAGE_QUIET;
	case STAGE_CATCHUP:
		return STAGE_QUIET;
	case STAGE_QUIET:
		return f->quiet ? STAGE_BACKLOG : STAGE_NONE;
	case STAGE_BACKLOG:
		if (!f->quiet) {
			return STAGE_QUIET; /* an answer was still on its way */
		}
		/* One list shows a one-shot what has changed during the scan.
		 */
		return !f->follows && !f->watches && !f->adopts ? STAGE_CATCHUP
								: STAGE_FINISH;
	case STAGE_FINISH:
		if (f->follows) {
			return STAGE_FOLLOW;
		}
		return after_single_pass(f);
	case STAGE_RENEW:
	case STAGE_BACKUP:
	case STAGE_RESTORE:
	case STAGE_COUNTERS:
		return STAGE_RELEASE;
	case STAGE_DOUBT:
	case STAGE_RELEASE:
	case STAGE_FOLLOW:
	case STAGE_HELD:
	case STAGE_DONE:
	case STAGE_NONE:
	default:
		return STAGE_NONE; /* these end by being canceled */
	}
}

enum route_stage next_stage(const struct stage_facts *f)
{
	if (f->canceled) {
		if (!f->idle) {
			return STAGE_NONE;
		}
		return f->after == STAGE_HELD && f->paused ? STAGE_WAIT
							   : f->after;
	}
	if (f->trouble || f->work == WORK_RUNS) {
		return STAGE_NONE;
	}
	return f->work == WORK_FAILED ? f->stage : after_work(f);
}
