/* backlog.c: keeps changes until they cannot get in the way of a reconcile's
 * scan. A page of the table becomes a batch. When the batch is saved, one
 * job removes the page's rows and reads the next page. A row stays if a
 * newer change has replaced it in the meantime. */
#include "agent/read/follow/backlog.h"

#include "agent/read/change.h"
#include "agent/write/apply/decision_log.h"
#include "agent/write/reread.h"
#include "store/base/job.h"

/* ---- into the table -------------------------------------------------------*/

void backlog_put_init(struct backlog_put *put, struct route_env *env,
		      void (*done)(struct backlog_put *put), void *ctx)
{
	memset(put, 0, sizeof *put);
	put->env = env;
	put->done = done;
	put->ctx = ctx;
}

void backlog_put_clear(struct backlog_put *put)
{
	PRE(!put->busy);
	arena_free(&put->arena);
	kv_free(put->rows);
	put->rows = NULL;
	put->n = 0;
	put->cap = 0;
}

void backlog_put_add(struct backlog_put *put, const struct state_backlog *row)
{
	void *rows = put->rows;
	struct state_backlog *copy;

	PRE(!put->busy);
	mem_grow(&rows, &put->cap, put->n + 1, sizeof *put->rows);
	put->rows = rows;
	copy = &put->rows[put->n++];
	*copy = *row;
	copy->key = slice_dup(&put->arena, row->key);
	copy->source_key = slice_dup(&put->arena, row->source_key);
	copy->value = slice_dup(&put->arena, row->value);
	copy->attrs = slice_dup(&put->arena, row->attrs);
}

void backlog_put_change(struct backlog_put *put, const struct store_change *c)
{
	const struct route_env *env = put->env;
	struct content content = change_content(env->conf, c);
	struct state_backlog row = {.source_key = c->key,
				    .value = content.value,
				    .attrs = content.attrs,
				    .index = c->index,
				    .created = change_created(c),
				    .is_delete = change_is_delete(env->conf, c),
				    .unreadable = content.unreadable,
				    .leased = c->leased,
				    .lease = content.lease,
				    .lacks_acl = content.lacks_acl,
				    .inferred = c->action == STORE_DELETE &&
						c->inferred};
	struct env_key mapped;

	if (!change_passes(env->conf, env->source, c)) {
		return;
	}
	env_map_and_check(env->conf, env->mapping, env->source, env->target,
			  c->key, content_none(), &put->arena, &mapped);
	row.key = mapped.item;
	backlog_put_add(put, &row);
}

static void put_work(struct worker_job *job)
{
	struct backlog_put *put = kv_container_of(job, struct backlog_put, job);

	kv_err_clear(&put->err);
	put->err.status = state_backlog_put(put->env->state, put->env->route,
					    put->rows, put->n, &put->err);
}

static void put_done(struct worker_job *job)
{
	struct backlog_put *put = kv_container_of(job, struct backlog_put, job);

	put->busy = false;
	if (put->err.status == KV_OK) {
		put->n = 0;
		arena_reset(&put->arena);
	}
	put->done(put);
}

void backlog_put_send(struct backlog_put *put)
{
	PRE(!put->busy);
	put->busy = true;
	job_submit(put->env->worker, &put->job, put_work, put_done);
}

/* ---- out of the table -----------------------------------------------------*/

static void next_page(struct backlog *log);

static void end_abort(struct backlog *log)
{
	log->aborting = false;
	log->running = false;
	log->failed = false;
	log->dropping = false;
	log->aborted(log);
}

static void fill_item(struct backlog *log, struct batch *b,
		      const struct state_backlog *row)
{
	bool found;
	struct batch_item *it =
	    batch_item(b, row->key, row->source_key, &found);
	struct content content = content_of(row->value, row->attrs);
	struct env_key mapped;

	PRE(!found);
	content.unreadable = row->unreadable;
	content.leased = row->leased && !row->is_delete;
	content.lease = row->lease;
	content.lacks_acl = row->lacks_acl;
	it->why =
	    delete_why_of(log->env, row->is_delete, row->inferred, row->leased);
	it->may_be_lost = delete_is_inferred(it->why);
	it->created = row->created;
	batch_set(b, it, content, row->is_delete, row->index);
	if (row->source_key.n == 0) {
		return;
	}
	env_map_and_check(log->env->conf, log->env->mapping, log->env->source,
			  log->env->target, row->source_key, content, &b->arena,
			  &mapped);
	if (!row->is_delete) {
		it->refused = mapped.refused;
		it->cause = mapped.cause;
	} else if (mapped.refused != NULL) {
		it->step = ITEM_DONE;
		decision_log_item(log->env, it, REASON_NO_NAME);
	}
}

/* During a scan: takes the rows out of the page that may not be written now.
 * They stay in the table. */
static void leave_out_rows(struct backlog *log)
{
	size_t n = 0;

	for (size_t i = 0; i < log->n; i++) {
		if (log->may_write(log, &log->rows[i])) {
			log->rows[n++] = log->rows[i];
		}
	}
	log->left_some = n < log->n;
	log->n = n;
}

/* Writes the page, or ends the drain if it is empty. */
static void start_batch(struct backlog *log)
{
	struct batch *b;

	if (log->below.n > 0) {
		leave_out_rows(log);
	}
	if (log->n == 0) {
		log->running = false;
		log->end(log);
		return;
	}
	b = batch_new(sched_now(log->env->sched));
	for (size_t i = 0; i < log->n; i++) {
		const struct state_backlog *row = &log->rows[i];

		if (row->inferred && !row->is_delete) {
			(void)reread_add(b, row->key, row->source_key, 0);
		} else {
			fill_item(log, b, row);
		}
	}
	apply_start(&log->apply, b);
}

static void page_work(struct worker_job *job)
{
	struct backlog *log = kv_container_of(job, struct backlog, job);
	struct route_env *env = log->env;

	kv_err_clear(&log->err);
	if (log->dropping &&
	    state_backlog_drop(env->state, env->route, log->rows, log->n,
			       &log->err) != KV_OK) {
		return;
	}
	log->dropping = false;
	log->n = 0;
	arena_reset(&log->arena);
	log->err.status =
	    log->below.n > 0
		? state_backlog_passed(env->state, env->route, log->below,
				       log->page_keys, log->page_bytes,
				       &log->arena, &log->rows, &log->n,
				       &log->err)
		: state_backlog_page(env->state, env->route, log->page_keys,
				     log->page_bytes, &log->arena, &log->rows,
				     &log->n, &log->err);
}

static void page_done(struct worker_job *job)
{
	struct backlog *log = kv_container_of(job, struct backlog, job);

	log->busy = false;
	if (log->aborting) {
		end_abort(log);
	} else if (log->err.status != KV_OK) {
		struct kv_err err = log->err;

		log->failed = true;
		log->trouble(log, &err);
	} else {
		start_batch(log);
	}
}

static void next_page(struct backlog *log)
{
	const struct route_env *env = log->env;

	/* In a large write, the guards take room, too: see batch_fits(). */
	log->page_keys = KV_MIN(env->pace.stream_ops, env_most_ops(env));
	log->page_keys = KV_MAX(log->page_keys, env_delete_page(env));
	log->page_bytes = log->page_keys > env->pace.batch_ops
			      ? env->pace.batch_bytes / 2
			      : env->pace.batch_bytes;
	log->busy = true;
	job_submit(log->env->worker, &log->job, page_work, page_done);
}

static void on_written(struct apply *a)
{
	env_adapt_batches(a->env, a->write.n_ops, a->answered_ms - a->sent_ms);
}

static void on_saved(struct apply *a)
{
	struct backlog *log = a->ctx;

	if (log->aborting) {
		end_abort(log);
		return;
	}
	if (a->stopped) {
		log->running = false;
		log->conflict(log, a->stop_reason);
		return;
	}
	log->moved(log);
	log->dropping = true;
	next_page(log);
}

static void on_trouble(struct apply *a, const struct kv_err *err)
{
	struct backlog *log = a->ctx;

	log->trouble(log, err);
}

static void on_aborted(struct apply *a)
{
	end_abort(a->ctx);
}

static const struct apply_events apply_events = {.written = on_written,
						 .saved = on_saved,
						 .trouble = on_trouble,
						 .aborted = on_aborted};

void backlog_init(struct backlog *log, struct route_env *env, void *ctx)
{
	memset(log, 0, sizeof *log);
	log->env = env;
	log->ctx = ctx;
	apply_init(&log->apply, env, &apply_events, log);
	/* Under a rate limit, a scan may have queued a minute of writes. */
	log->apply.turn.urgent = true;
}

void backlog_clear(struct backlog *log)
{
	PRE(!log->busy);
	apply_clear(&log->apply);
	arena_free(&log->arena);
	arena_free(&log->below_arena);
}

static void drain(struct backlog *log, struct slice below)
{
	PRE(!log->running && !log->busy);
	log->below = below;
	log->running = true;
	log->dropping = false;
	log->n = 0;
	next_page(log);
}

void backlog_drain(struct backlog *log)
{
	drain(log, slice_of(NULL, 0));
}

void backlog_drain_passed(struct backlog *log, struct slice below)
{
	PRE(below.n > 0);
	arena_reset(&log->below_arena);
	drain(log, slice_dup(&log->below_arena, below));
}

bool backlog_is_writing(const struct backlog *log, struct slice key)
{
	return !apply_is_idle(&log->apply) &&
	       batch_find(log->apply.batch, key) != NULL;
}

void backlog_retry(struct backlog *log)
{
	if (!log->running || log->busy) {
		return;
	}
	if (log->failed) {
		log->failed = false;
		next_page(log);
	} else {
		apply_retry(&log->apply);
	}
}

void backlog_abort(struct backlog *log)
{
	PRE(!log->aborting && log->running);
	log->aborting = true;
	if (!apply_is_idle(&log->apply)) {
		apply_abort(&log->apply);
	} else if (!log->busy) {
		/* A failure stopped it, and nothing is outstanding that could
		 * end the abort. One more job of the worker does. */
		log->dropping = false;
		next_page(log);
	}
}
