/* plan.c: what a dry run prints: for each key what a run would do.
 *
 *   plan_flush --> find_refused_work --> read_source --> read_cb
 */
#include "agent/route/plan.h"

#include "agent/rules/filter.h"
#include "agent/write/apply/decide.h"
#include "store/base/job.h"

/* The queue is full at this many lines, keys to be read, or bytes. An answer of
 * the source adds little: most of the keys are missing there. */
#define PLAN_LINES 4096
#define PLAN_READS 1024
#define PLAN_BYTES ((size_t)1024 * 1024)

struct plan_line {
	struct route_plan plan;
	struct reconcile_in *in; /* its key is to be read; else NULL */
	uint64_t index;		 /* of the source's value */
};

void plan_init(struct plan *p, struct route_env *env)
{
	memset(p, 0, sizeof *p);
	p->env = env;
}

void plan_free(struct plan *p)
{
	PRE(!plan_is_busy(p));
	sched_unpost(&p->task);
	kv_free(p->lines);
	p->lines = NULL;
	arena_free(&p->arena);
}

static void clear_queue(struct plan *p)
{
	p->n = 0;
	p->n_unread = 0;
	p->puts = 0;
	arena_reset(&p->arena);
}

void plan_begin(struct plan *p)
{
	PRE(!plan_is_busy(p));
	clear_queue(p);
	p->flushing = false;
	p->ours = 0;
	p->directories = (struct gone_directories){0};
	p->foreign = 0;
	p->keys = p->env->lists.keys;
	p->ignored = delete_ignored_rows(&p->env->lists);
}

/* ---- counting ---- */

static bool is_key(enum state_row_kind kind)
{
	return kind == STATE_ROW_OWNED || kind == STATE_ROW_STALE ||
	       kind == STATE_ROW_YIELDED;
}

/* See delete_ignored_rows(). */
static bool is_ignored(struct slice key, enum state_row_kind kind)
{
	return kind == STATE_ROW_YIELDED ||
	       (is_key(kind) && slice_eq(key, slice_str(STORE_PREFIX_KEY)));
}

/* Counts what the decision makes of the key's row in the ledger. */
static void count_row(struct plan *p, struct slice key,
		      const struct reconcile_in *in,
		      const struct reconcile_out *out)
{
	enum state_row_kind was = state_row_base_kind(in->row);
	enum state_row_kind is = out->row_kind;

	if (out->verdict == RECONCILE_DELETE ||
	    out->verdict == RECONCILE_STOP) {
		/* The ledger has the key until the delete is carried out. */
		p->keys += !is_key(was) && in->n_intents > 0 ? 1 : 0;
		/* A delete is counted among `ours` instead. */
		p->ignored -=
		    was != STATE_ROW_YIELDED && is_ignored(key, was) ? 1 : 0;
		return;
	}
	p->keys += is_key(is) ? 1 : 0;
	p->keys -= is_key(was) ? 1 : 0;
	p->ignored += is_ignored(key, is) ? 1 : 0;
	p->ignored -= is_ignored(key, was) ? 1 : 0;
}

/* Counts a delete for the fuse. A key of ours that the source has leased
 * (under `leases: skip`) does not count: its delete is not
 * concluded from absence. */
static void count_delete(struct plan *p, const struct plan_line *line)
{
	const struct reconcile_in *in = line->in;
	bool ours = in->n_intents > 0 || reconcile_row_is_at_both(in->row);

	if (ours && in->obstacle != OBSTACLE_SKIPPED) {
		p->ours++;
		gone_directories_add(&p->directories, line->plan.key,
				     delete_may_be_exempt(p->env, in->row));
	}
	p->foreign += ours ? 0 : 1;
}

/* ---- the queue ---- */

static void queue_line(struct plan *p, const struct route_plan *plan,
		       const struct reconcile_in *in)
{
	void *lines = p->lines;
	struct plan_line *line;

	mem_grow(&lines, &p->cap, p->n + 1, sizeof *p->lines);
	p->lines = lines;
	line = &p->lines[p->n++];
	*line = (struct plan_line){.plan = *plan, .index = in->source.index};
	line->plan.key = slice_dup(&p->arena, plan->key);
	line->plan.source_key = slice_dup(&p->arena, plan->source_key);
	if (plan->reason != NULL) {
		line->plan.reason = arena_memdup(&p->arena, plan->reason,
						 strlen(plan->reason) + 1);
	}
	if (plan->verdict == RECONCILE_DELETE) {
		line->in = arena_memdup(&p->arena, in, sizeof *in);
		if (in->row != NULL) {
			line->in->row =
			    arena_memdup(&p->arena, in->row, sizeof *in->row);
		}
		p->n_unread++;
	}
	p->puts += plan->verdict == RECONCILE_PUT ? 1 : 0;
}

void plan_add(struct plan *p, const struct seed_decision *d)
{
	struct route_plan plan = {.verdict = d->out->verdict,
				  .conflict = d->out->conflict,
				  .spared = d->out->spared,
				  .key = d->item->key,
				  .source_key = d->item->source_key,
				  .reason = d->item->refused};

	if (plan.reason == NULL && plan.conflict) {
		plan.reason = d->out->decision;
	}
	if (d->item->source != NULL) {
		plan.bytes =
		    plan.key.n + content_size(content_of_pair(d->item->source));
		plan.value_bytes = d->item->source->value.n;
	}
	count_row(p, d->item->key, d->in, d->out);
	if (p->n > 0 || plan.verdict == RECONCILE_DELETE ||
	    (plan.verdict == RECONCILE_PUT && p->env->lists.quarantine > 0)) {
		queue_line(p, &plan, d->in);
	} else {
		p->report(p, &plan);
	}
}

static size_t max_reads(const struct plan *p)
{
	uint32_t most = store_capabilities(p->env->source)->max_ops;

	return most == 0 ? PLAN_READS : KV_MIN(most, PLAN_READS);
}

bool plan_is_full(const struct plan *p)
{
	return p->n >= PLAN_LINES || p->arena.total >= PLAN_BYTES ||
	       p->n_unread >= max_reads(p);
}

/* ---- reading the source ---- */

static void fail(struct plan *p, const struct kv_err *err)
{
	struct kv_err copy = *err;

	p->flushing = true;
	p->trouble(p, &copy);
}

/* The source has a key that was missing in its list: decides again. */
static void decide_again(struct plan *p, struct plan_line *line,
			 const struct store_pair *pair)
{
	struct reconcile_in *in = line->in;
	struct reconcile_out out;
	struct env_key mapped;

	env_map_and_check(p->env->conf, p->env->mapping, p->env->source,
			  p->env->target, pair->key, content_of_pair(pair),
			  &p->arena, &mapped);
	in->source = decide_side_of(pair, pair->index);
	in->obstacle = mapped.refused != NULL ? OBSTACLE_UNFIT : OBSTACLE_NONE;
	in->same_data = kv_hash_eq(&in->source.hash, &in->target.hash);
	reconcile_keep_index(in);
	out = reconcile(in);
	count_row(p, line->plan.key, in, &out);
	line->plan.bytes =
	    line->plan.key.n + content_size(content_of_pair(pair));
	line->plan.verdict = out.verdict;
	line->plan.conflict = out.conflict;
	line->plan.spared = out.spared;
	if (pair->unreadable) {
		line->plan.reason = env_why_hidden(p->env->source, pair->key,
						   ENV_HIDDEN_KEPT, &p->arena);
	} else {
		line->plan.reason =
		    out.conflict ? out.decision : mapped.refused;
	}
}

/* Decides the deletes with the source's answer, and reports all lines. */
static void report_all(struct plan *p)
{
	for (size_t i = 0; i < p->n; i++) {
		struct plan_line *line = &p->lines[i];
		const struct store_pair *pair =
		    line->in == NULL
			? NULL
			: named_find(&p->read, line->plan.source_key);

		if (pair != NULL && filter_skips(p->env->conf, pair->leased)) {
			line->in->obstacle = OBSTACLE_SKIPPED;
			count_delete(p, line);
		} else if (pair != NULL) {
			decide_again(p, line, pair);
		} else if (line->in != NULL) {
			count_delete(p, line);
		}
		if (line->plan.verdict != RECONCILE_NOTHING) {
			p->report(p, &line->plan);
		}
	}
	clear_queue(p);
}

static void read_cb(struct named *read)
{
	struct plan *p = read->data;
	bool stopping = p->stopping;

	if (read->page != NULL && !stopping) {
		report_all(p);
	}
	named_free(read);
	if (stopping) {
		p->canceled(p);
	} else if (read->err.status != KV_OK) {
		fail(p, &read->err);
	} else {
		p->done(p);
	}
}

static void read_source(struct plan *p)
{
	p->read = (struct named){.store = p->env->source,
				 .epoch = &p->env->history.source_epoch,
				 .side = "source",
				 .cb = read_cb,
				 .data = p};
	for (size_t i = 0; i < p->n; i++) {
		if (p->lines[i].in != NULL) {
			named_add(&p->read, p->lines[i].plan.source_key);
		}
	}
	named_start(&p->read);
}

/* ---- puts that were refused before ---- */

/* Has the target refused this very value before? A key that is listed because
 * the source did not let it be read does not count: it was read just now. Nor
 * does a contested key, which the target has not refused. */
static bool is_refused(const struct plan *p, const struct plan_line *line,
		       const struct state_quarantined *row)
{
	const char *backend = store_backend(p->env->target);
	/* These have just named their limit, which may have been raised. */
	bool knows_limit =
	    strcmp(backend, "etcd") == 0 || strcmp(backend, "consul") == 0;

	if (row == NULL || (knows_limit && row->class == STATE_CLASS_SIZE)) {
		return false;
	}
	return row->source_index == line->index &&
	       row->cause != STATE_CAUSE_SOURCE_HIDDEN &&
	       row->cause != STATE_CAUSE_CONTESTED;
}

/* Turns puts that the target has refused before into quarantined keys. Runs on
 * the worker. */
static void find_refused_work(struct worker_job *job)
{
	static const char when[] = ", at the last attempt";
	struct plan *p = kv_container_of(job, struct plan, job);

	kv_err_clear(&p->job_err);
	for (size_t i = 0; i < p->n; i++) {
		struct plan_line *line = &p->lines[i];
		struct state_quarantined *row;
		char *reason;
		size_t n;

		if (line->plan.verdict != RECONCILE_PUT) {
			continue;
		}
		if (state_quarantine_get(p->env->state, p->env->route,
					 line->plan.source_key, &p->arena, &row,
					 &p->job_err) != KV_OK) {
			return;
		}
		if (!is_refused(p, line, row)) {
			continue;
		}
		n = strlen(row->reason);
		reason = arena_alloc(&p->arena, n + sizeof when);
		memcpy(reason, row->reason, n);
		memcpy(reason + n, when, sizeof when);
		line->plan.verdict = RECONCILE_QUARANTINE;
		line->plan.conflict = false;
		line->plan.reason = reason;
	}
}

static void find_refused_done(struct worker_job *job)
{
	struct plan *p = kv_container_of(job, struct plan, job);

	p->searching = false;
	if (p->stopping) {
		p->canceled(p);
	} else if (p->job_err.status != KV_OK) {
		fail(p, &p->job_err);
	} else {
		p->puts = 0;
		read_source(p);
	}
}

static void task_run(struct sched_task *task)
{
	struct plan *p = kv_container_of(task, struct plan, task);

	p->flushing = false;
	p->stopping = false;
	if (p->puts == 0 || p->env->lists.quarantine == 0) {
		read_source(p);
		return;
	}
	p->searching = true;
	job_submit(p->env->worker, &p->job, find_refused_work,
		   find_refused_done);
}

void plan_flush(struct plan *p)
{
	p->flushing = true;
	plan_retry(p);
}

void plan_retry(struct plan *p)
{
	if (p->flushing) {
		p->task.run = task_run;
		sched_post(p->env->sched, &p->task);
	}
}

bool plan_is_busy(const struct plan *p)
{
	return named_is_busy(&p->read) || p->searching;
}

void plan_cancel(struct plan *p)
{
	sched_unpost(&p->task);
	p->flushing = false;
	p->stopping = true;
	named_cancel(&p->read);
}
