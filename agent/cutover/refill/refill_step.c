/* refill_step.c: takes a refill through its stages. After an error that may
 * pass, it begins again: every write is guarded, so the next attempt finds what
 * is left to do. */
#include "agent/context/text/topic.h"
#include "agent/cutover/refill/refill_int.h"
#include "store/base/log.h"
#include "store/base/point.h"

#define POLL_MS 50
/* The waits double, and add up to about 15 s. */
#define RETRY_MS 500U
#define RETRIES_MAX 5

static void wake(void *ctx)
{
	struct refill *f = ctx;

	scope_wake(&f->scope);
}

/* ---- the stages ---- */

static void begin_delay(struct refill *f)
{
	if (f->retries > 0) {
		scope_timer_start(&f->scope, &f->tick,
				  (uint64_t)RETRY_MS << (f->retries - 1), wake,
				  f);
	}
}

static bool has_waited(struct refill *f)
{
	return !scope_timer_running(&f->tick);
}

static bool is_idle(struct refill *f)
{
	return scope_is_empty(&f->scope);
}

/* With `ha`, the next leader must know that the refill has begun. But the
 * applications need their keys even if the target takes no writes. */
static void begin_journal(struct refill *f)
{
	if (refill_saves_beginning(f)) {
		journal_sync(route_env_of(f->live->route)->journal);
	}
}

static bool await_journal(struct refill *f)
{
	struct journal *journal = route_env_of(f->live->route)->journal;

	if (!journal_is_behind(journal, &f->journal_wait, &f->step) ||
	    journal_error(journal) != NULL) {
		journal_leave(&f->journal_wait);
		scope_timer_stop(&f->tick);
		return true;
	}
	scope_timer_start(&f->scope, &f->tick, POLL_MS, wake, f);
	return false;
}

static void parents_done(void *ctx, const struct kv_err *err)
{
	struct refill *f = ctx;

	f->st.parents = f->restore.result;
	if (err->status != KV_OK) {
		refill_fail(f, err);
	}
}

static void begin_parents(struct refill *f)
{
	bool keeps_counters = refill_keeps_counters(f);
	struct restore_job job = {.conf = &f->conf,
				  .store = f->source,
				  .original =
				      keeps_counters ? f->target : f->source,
				  .scope = &f->scope,
				  .done = parents_done,
				  .ctx = f};
	bool has_work = keeps_counters || f->scan.has_numbered_key ||
			f->restore.file.parents.n > 0;

	POINT("refill.complete");
	if (has_work && store_has_counters(f->source, f->source)) {
		f->restore.raisers = &f->agent->raisers;
		restore_begin_parents(&f->restore, &job);
	}
}

/* The route follows even then, because a repeat would fail in the same way.
 * Without a saved counter, a number in a name may mean anything, and only gets
 * a warning. */
static void judge_parents(struct refill *f)
{
	const struct restore_result *parents = &f->st.parents;
	struct kv_err err = {0};

	if (parents->unfinished > 0 && !parents->lacks_counters) {
		(void)kv_fail(&err, KV_REFUSED, "%s", parents->why.text);
		refill_fail(f, &err);
	}
}

/* A dry run ends after WRITE, which then also counts the deletes. */
/* clang-format off */
static const struct {
	enum refill_step step;
	void (*begin)(struct refill *f);
	bool (*is_done)(struct refill *f);
} stages[] = {
    {REFILL_STEP_LOOK,    begin_delay,                has_waited},
    {REFILL_STEP_LOOK,    refill_ask_source,          is_idle},
    {REFILL_STEP_LOOK,    refill_load,                is_idle},
    {REFILL_STEP_LOOK,    begin_journal,              await_journal},
    {REFILL_STEP_LOOK,    refill_restore_parent_acls, is_idle},
    {REFILL_STEP_DELETE,  refill_begin_deletes,       refill_step_deletes},
    {REFILL_STEP_WRITE,   refill_begin_writes,        refill_step_scan},
    {REFILL_STEP_PARENTS, begin_parents,              is_idle},
    {REFILL_STEP_PARENTS, refill_ask_source,          is_idle},
    {REFILL_STEP_FOLLOW,  refill_release,             refill_await_route},
    {REFILL_STEP_FOLLOW,  refill_wake_others,         refill_await_others},
    {REFILL_STEP_FOLLOW,  judge_parents,              is_idle},
};
/* clang-format on */

static bool has_stage(const struct refill *f)
{
	if (f->stage == KV_COUNT(stages)) {
		return false;
	}
	return !f->st.order.dry_run ||
	       stages[f->stage].step <= REFILL_STEP_WRITE;
}

/* The route may have got another reason to wait, or a new `rollback`. Held
 * deletes simply end as their keys return. */
static void check_cause(struct refill *f)
{
	const struct state_doubt *doubt =
	    &route_env_of(f->live->route)->pos.cp.doubt;
	bool is_same = refill_is_partial(&f->policy)
			   ? doubt->cause == STATE_DOUBT_NONE
			   : doubt_is_of_source(doubt);
	struct kv_err err = {0};

	if (f->st.step < REFILL_STEP_FOLLOW && !is_same) {
		(void)kv_fail(&err, KV_REFUSED,
			      "the route no longer waits for the same reason");
		refill_fail(f, &err);
	}
}

static void run_stages(struct refill *f)
{
	check_cause(f);
	while (!f->scope.canceled) {
		if (!has_stage(f)) {
			kv_err_clear(&f->st.err);
			scope_cancel(&f->scope);
		} else if (!f->has_begun) {
			f->has_begun = true;
			f->st.step = stages[f->stage].step;
			stages[f->stage].begin(f);
		} else if (stages[f->stage].is_done(f)) {
			f->stage++;
			f->has_begun = false;
		} else {
			break;
		}
	}
	if (f->st.step == REFILL_STEP_FOLLOW) {
		scope_timer_start(&f->scope, &f->tick, POLL_MS, wake, f);
	}
}

/* ---- the end of an attempt ---- */

static bool may_retry(const struct refill *f)
{
	int status = f->st.err.status;
	bool may_pass = kv_status_class(status) == KV_CLASS_RETRY ||
			kv_status_class(status) == KV_CLASS_RESYNC;

	return may_pass && status != KV_NO_SPACE && f->retries < RETRIES_MAX &&
	       f->st.step < REFILL_STEP_FOLLOW;
}

static void retry(struct refill *f)
{
	LOG_WARN("the refill is trying again", LOG_S("route", f->conf.name),
		 LOG_S("reason", f->st.err.text));
	f->retries++;
	f->stage = 0;
	f->has_begun = false;
	f->origin = (struct store_origin){0};
	scope_reopen(&f->scope);
	scope_wake(&f->scope);
}

static void announce(const struct refill *f)
{
	agent_announce(f->agent, agent_base_name(f->agent, f->conf.name));
}

static void finish(struct refill *f)
{
	struct agent_command *cancel = f->cancel;
	struct refill_status *st = &f->st;

	st->ended_ms = sched_wall(agent_sched(f->agent));
	if (st->err.status != KV_OK) {
		st->end = CUTOVER_FAILED;
		LOG_WARN(
		    st->order.dry_run ? "the dry run of a refill has failed"
				      : "the refill has failed",
		    LOG_S("route", st->name), LOG_S("reason", st->err.text));
	} else if (st->order.dry_run) {
		st->end = CUTOVER_LOOKED;
	} else {
		st->end = CUTOVER_DONE;
		LOG_INFO("refilled", LOG_S("route", st->name),
			 LOG_U("written", st->created.n + st->overwritten.n),
			 LOG_U("deleted", st->revived.n + st->deleted.n),
			 LOG_U("left_out", st->left_out.n));
		topic_say("%s: refilled the source.", st->name);
	}
	if (st->saved > 0) {
		LOG_INFO("the source's previous values are saved",
			 LOG_S("route", st->name), LOG_U("values", st->saved),
			 LOG_S("file", st->saved_file));
	}
	key_table_clear(&f->emptied);
	budget_clear(&f->writer.keys);
	budget_clear(&f->writer.bytes);
	refill_close_stores(f);
	if (f->live != NULL) {
		route_keep_doubt(f->live->route, false);
		f->live = NULL;
		announce(f);
	}
	f->cancel = NULL;
	if (cancel != NULL) {
		cancel->done(cancel);
	}
}

static void closed_cb(void *ctx)
{
	struct refill *f = ctx;

	(void)scope_end(&f->closing);
}

/* The refill waits for this, because only a closed SQLite file is complete
 * without its -wal file. */
static void close_written(struct refill *f, struct store **st)
{
	scope_begin(&f->scope, &f->closing, NULL, NULL);
	store_close(*st, closed_cb, f);
	*st = NULL;
}

static void step(struct sched_task *task)
{
	struct refill *f = kv_container_of(task, struct refill, step);

	if (!f->scope.canceled) {
		run_stages(f);
	}
	if (!f->scope.canceled || !scope_is_empty(&f->scope) ||
	    f->st.end != CUTOVER_RUNS) {
		return;
	}
	if (f->source != NULL) {
		refill_free_batches(f);
		refill_unload(f);
		if (may_retry(f)) {
			retry(f);
		} else {
			close_written(f, &f->source);
		}
	} else if (f->file != NULL) {
		close_written(f, &f->file);
	} else {
		finish(f);
	}
}

void refill_start(struct refill *f)
{
	struct sched *sched = agent_sched(f->agent);

	f->step.run = step;
	scope_init(&f->scope, sched, &f->step);
	list_init(&f->writer.batches);
	budget_init(&f->writer.keys, sched, NULL, f->conf.max_writes);
	budget_init(&f->writer.bytes, sched, NULL, f->conf.max_bytes);
	route_keep_doubt(f->live->route, true);
	announce(f);
	scope_wake(&f->scope);
}
