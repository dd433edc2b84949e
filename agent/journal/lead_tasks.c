/* lead_tasks.c: what a lead does with the journal before and instead of a
 * term: it reads, loads or deletes it. */
#include <jansson.h>
#include <stdio.h>

#include "agent/journal/lead_int.h"
#include "store/base/job.h"
#include "store/base/log.h"
#include "store/base/text/json_members.h"
#include "store/internal/poll.h"

/* ---- TASK_HEAD and TASK_READ ---- */

void lead_answer_all(struct list *reads, const struct kv_err *err)
{
	struct list *first;

	while ((first = list_pop_front(reads)) != NULL) {
		struct lead_read *q =
		    kv_container_of(first, struct lead_read, link);

		q->err = *err;
		q->done(q);
	}
}

/* A read answers only those who had asked before it began. */
static void serve_reads(struct lead *l)
{
	l->head_due = false;
	list_splice_back(&l->serving, &l->reads);
}

static void end_read(struct lead *l, const struct kv_err *err)
{
	l->read_err = *err;
	if (err->status != KV_OK) {
		l->head_read = (struct store_version){0};
	}
	lead_answer_all(&l->serving, err);
}

static void head_ended(struct store_scan *scan)
{
	struct lead *l = scan->data;

	(void)scope_end(&l->task_work);
}

/* A poll reads it only to see whether its command goes on. */
static bool needs_bulletin(const struct lead *l)
{
	return l->asking.is_served || !list_empty(&l->serving) ||
	       bulletin_has_command(&l->bulletin);
}

static void begin_head(struct lead *l)
{
	size_t first;

	serve_reads(l);
	l->asking.is_served = l->asking.is_wanted;
	l->asking.is_wanted = false;
	first = needs_bulletin(l) ? KEY_BULLETIN : KEY_HEAD;
	l->head = (struct store_scan){.keys = &l->head_keys[first],
				      .n_keys = HEAD_KEYS - first,
				      .cb = head_ended,
				      .data = l};
	if (store_poll(l->p.place.store, &l->head) != KV_OK) {
		head_ended(&l->head);
	}
}

static void cancel_head(void *ctx)
{
	struct lead *l = ctx;

	store_cancel(&l->head.req);
}

/* Returns its term. */
static uint64_t note_head(struct lead *l, const struct store_pair *pair)
{
	json_t *head =
	    json_loadb((const char *)pair->value.p, pair->value.n, 0, NULL);
	uint64_t term = json_number_of(head, "term");

	(void)snprintf(l->leader, sizeof l->leader, "%s",
		       json_text_of(head, "leader"));
	(void)snprintf(l->head_phase, sizeof l->head_phase, "%s",
		       json_text_of(head, "phase"));
	json_decref(head);
	l->head_read = pair->version;
	return term;
}

static void note_page(struct lead *l, const struct store_page *page)
{
	const struct store_pair *bulletin = NULL;
	uint64_t term = 0;

	for (size_t i = 0; i < page->n; i++) {
		if (slice_eq(page->pairs[i].key, l->head_keys[KEY_HEAD])) {
			term = note_head(l, &page->pairs[i]);
		} else {
			bulletin = &page->pairs[i];
		}
	}
	if (l->head.n_keys == HEAD_KEYS) {
		lead_note_bulletin(l, bulletin, term);
	}
	if (l->asking.is_served && !lead_is_closing(l)) {
		lead_answer_ask(l);
	}
}

static enum task conclude_head(struct lead *l)
{
	const struct store_scan *scan = &l->head;
	struct store_version was = l->head_read;
	bool is_wanted;

	if (scan->page != NULL) {
		note_page(l, scan->page);
	}
	store_page_free(scan->page);
	is_wanted =
	    !store_version_eq(was, l->head_read) || !list_empty(&l->serving);
	if (is_wanted && scan->err.status == KV_OK && !lead_is_closing(l)) {
		return TASK_READ;
	}
	end_read(l, &scan->err);
	return NO_TASK;
}

static void reader_ended(struct reader *r)
{
	struct lead *l = kv_container_of(r, struct lead, reader);

	l->reads_done += r->err.status == KV_OK;
	if (r->err.status == KV_OK && !r->found.had_ledger) {
		l->had_no_ledger = true;
	}
	(void)scope_end(&l->task_work);
}

static void begin_read(struct lead *l)
{
	l->reader = (struct reader){.place = &l->p.place,
				    .takes_over = l->task == TASK_LOAD,
				    .keeps_file = l->p.mode == LEAD_REPLACE,
				    .compare_stores = l->p.compare_stores,
				    .done = reader_ended};
	reader_start(&l->reader);
}

static void cancel_read(void *ctx)
{
	struct lead *l = ctx;

	reader_cancel(&l->reader);
}

const char *lead_unloaded_phase(const struct lead *l)
{
	return l->has_kept_file ? l->head_phase : NULL;
}

/* Does the file have a pause that the journal may lack? */
static bool has_unshared_pause(const struct journal_found *found)
{
	return found->loaded ? found->stamp.unshared_pause : found->was_paused;
}

bool lead_has_brought_pause(const struct lead *l)
{
	return l->role == LEAD_LEADER && has_unshared_pause(&l->reader.found);
}

static void seize_to_share(struct lead *l, uint64_t now)
{
	LOG_INFO("taking the lead: the state file knows more than the journal",
		 LOG_S("route", l->p.place.route));
	l->sharing.at_ms = now + l->p.ttl_ms / 3;
	/* Only a pause may abort a cutover at the leader. */
	if (has_unshared_pause(&l->reader.found)) {
		lead_seize(l);
	} else {
		lead_ask(l);
	}
}

static bool is_barred(const struct lead *l)
{
	return l->p.is_barred != NULL && l->p.is_barred(l->p.ctx);
}

/* Only a leader writes the journal, so a standby that knows more takes the
 * lead. Each time that it loses the lock too early, it waits twice as long.
 * So one of two such agents gets the time to finish a base of any size. */
static void share_knowledge(struct lead *l)
{
	const struct journal_found *found = &l->reader.found;
	struct lead_sharing *s = &l->sharing;
	struct sched *sched = l->p.place.sched;
	uint64_t now = sched_now(sched);
	bool has_pause = found->has_journal && has_unshared_pause(found);
	bool has_claims = found->loaded && found->stamp.unshared_claims;

	if (!has_pause && !has_claims) {
		*s = (struct lead_sharing){0};
		return;
	}
	if (s->had_lock) {
		s->had_lock = false;
		s->wait_ms = 2 * s->wait_ms + l->p.ttl_ms / 3;
		s->at_ms = now + s->wait_ms;
	} else if (s->at_ms == 0 && has_pause) {
		s->at_ms = now;
	} else if (s->at_ms == 0) {
		/* Two agents with claims should not begin at the same time. */
		s->at_ms = now + sched_random(sched) % l->p.ttl_ms;
	}
	l->head_read = (struct store_version){0}; /* each poll reads again */
	if (now >= s->at_ms && !is_barred(l)) {
		seize_to_share(l, now);
	}
}

struct lead_sharing lead_sharing(const struct lead *l)
{
	if (journal_has_state(&l->journal)) {
		return (struct lead_sharing){0};
	}
	return l->sharing;
}

void lead_continue_sharing(struct lead *l, struct lead_sharing sharing)
{
	l->sharing = sharing;
}

static enum task conclude_read(struct lead *l)
{
	if (l->reader.err.status == KV_OK) {
		l->has_kept_file = !l->reader.found.loaded;
	}
	end_read(l, &l->reader.err);
	if (l->reader.err.status == KV_OK && l->role <= LEAD_STANDBY &&
	    l->p.mode == LEAD_WAIT && !lead_is_closing(l)) {
		share_knowledge(l);
	}
	return NO_TASK;
}

/* ---- TASK_LOAD ---- */

static void begin_load(struct lead *l)
{
	PRE(l->role == LEAD_LOADING && !l->releases);
	serve_reads(l);
	begin_read(l);
}

static void begin_term(struct lead *l, const struct journal_found *found)
{
	const char *route = l->p.place.route;

	if (store_fence(l->p.target, l->p.place.store, l->lock.key,
			l->lock.token, &l->read_err) != KV_OK) {
		lead_step_aside(l);
		return;
	}
	if (found->has_gap && l->p.mode == LEAD_WAIT) {
		LOG_WARN("records of the journal are missing or damaged",
			 LOG_S("route", route));
	}
	LOG_INFO("leading", LOG_S("route", route),
		 LOG_S("state", found->loaded ? "from the journal"
					      : "from the state file"));
	l->bulletin = (struct bulletin){0};
	journal_open(&l->journal, l->lock, found);
	(void)snprintf(l->leader, sizeof l->leader, "%s", l->p.me);
	lead_set_role(l, LEAD_LEADER);
}

/* A target that was just out of reach may be back from a backup, which a
 * standby cannot tell if it had not read the end of the journal yet. */
static bool may_be_restored(const struct lead *l)
{
	return sched_now(l->p.place.sched) < l->doubts_until_ms &&
	       !l->req.seize && strcmp(l->leader, l->p.me) != 0;
}

/* Has this agent neither a file of the route, nor met its leader? Then it
 * cannot tell what the others know, or whether the target was restored. */
static bool is_newcomer(const struct lead *l)
{
	if (l->yielded || has_unshared_pause(&l->reader.found)) {
		return false;
	}
	return l->had_no_ledger && !l->waited && !l->req.seize;
}

/* The journal is gone, or may have gone back. If the last leader is alive, its
 * state file is the better one, so a former standby lets it go first, once. */
static bool must_yield(const struct lead *l, const struct journal_found *found)
{
	if (is_newcomer(l)) {
		return found->has_journal;
	}
	if (!l->waited || l->yielded || found->stamp.led ||
	    has_unshared_pause(found)) {
		return false;
	}
	return !found->loaded || may_be_restored(l);
}

static void yield(struct lead *l)
{
	l->yielded = true;
	lead_step_aside(l);
}

/* Would this agent fail in the same way if it tried again? */
static bool is_persistent(int status)
{
	return kv_status_class(status) == KV_CLASS_FATAL ||
	       status == KV_NO_SPACE;
}

static enum task conclude_load(struct lead *l)
{
	const struct reader *r = &l->reader;

	end_read(l, &r->err);
	if (l->role != LEAD_LOADING || lead_is_closing(l)) {
		return NO_TASK;
	}
	if (is_persistent(r->err.status)) {
		lead_step_aside(l); /* another agent may be able to load it */
	} else if (r->err.status != KV_OK) {
		lead_retry_later(l);
	} else if (l->p.mode == LEAD_END) {
		return TASK_SWEEP;
	} else if (must_yield(l, &r->found)) {
		yield(l);
	} else if (is_newcomer(l)) {
		return TASK_PEEK;
	} else {
		begin_term(l, &r->found);
	}
	return NO_TASK;
}

/* ---- TASK_PEEK ---- */

static void begin_peek(struct lead *l)
{
	l->head = (struct store_scan){
	    .limit = 1, .names_only = true, .cb = head_ended, .data = l};
	if (store_scan(l->p.target, &l->head) != KV_OK) {
		head_ended(&l->head);
	}
}

/* No other agent can know more about an empty target. The route reports an
 * error better than the lead could. */
static enum task conclude_peek(struct lead *l)
{
	bool has_keys = l->head.page != NULL && l->head.page->n > 0;

	store_page_free(l->head.page);
	if (l->role != LEAD_LOADING || lead_is_closing(l)) {
		return NO_TASK;
	}
	if (has_keys) {
		yield(l);
	} else {
		begin_term(l, &l->reader.found);
	}
	return NO_TASK;
}

/* ---- TASK_SWEEP and TASK_UNSTAMP ---- */

static void sweep_ended(struct sweep *s)
{
	struct lead *l = kv_container_of(s, struct lead, sweep);

	(void)scope_end(&l->task_work);
}

static void begin_sweep(struct lead *l)
{
	/* The state file has all that the journal has. */
	PRE(l->p.mode == LEAD_END && l->read_err.status == KV_OK);
	l->sweep = (struct sweep){.place = &l->p.place,
				  .lock = l->lock,
				  .all = true,
				  .done = sweep_ended};
	sweep_start(&l->sweep);
}

/* The stamp goes last: as long as it is there, each start tries again. A
 * journal that stays behind would mislead the agents when `ha` is switched on
 * again. */
static enum task conclude_sweep(struct lead *l)
{
	const struct kv_err *err = &l->sweep.err;

	if (err->status == KV_OK) {
		LOG_INFO("ha is off: the journal is deleted",
			 LOG_S("route", l->p.place.route));
		return TASK_UNSTAMP;
	}
	if (is_persistent(err->status) ||
	    kv_status_class(err->status) == KV_CLASS_KEY) {
		LOG_WARN("ha is off, but the journal could not be deleted",
			 LOG_S("route", l->p.place.route),
			 LOG_S("reason", err->text));
		return TASK_UNSTAMP;
	}
	lead_retry_later(l);
	return NO_TASK;
}

static void unstamp_work(struct worker_job *job)
{
	struct lead *l = kv_container_of(job, struct lead, unstamp);

	l->unstamp_err.status =
	    state_stamp_save(l->p.place.state, l->p.place.route,
			     &(struct state_stamp){0}, &l->unstamp_err);
}

static void unstamp_ended(struct worker_job *job)
{
	struct lead *l = kv_container_of(job, struct lead, unstamp);

	(void)scope_end(&l->task_work);
}

static void begin_unstamp(struct lead *l)
{
	kv_err_clear(&l->unstamp_err);
	job_submit(l->p.place.worker, &l->unstamp, unstamp_work, unstamp_ended);
}

static enum task conclude_unstamp(struct lead *l)
{
	l->read_err = l->unstamp_err;
	l->ended = l->unstamp_err.status == KV_OK;
	lead_step_aside(l);
	return NO_TASK;
}

/* ---- the table ---- */

/* A close lets a sweep finish, as half a journal looks like a damaged one. */
/* clang-format off */
static const struct {
	void (*begin)(struct lead *l);
	void (*cancel)(void *ctx);
	enum task (*conclude)(struct lead *l); /* names the task that follows */
} tasks[] = {
    [TASK_HEAD]    = {begin_head,    cancel_head, conclude_head},
    [TASK_READ]    = {begin_read,    cancel_read, conclude_read},
    [TASK_LOAD]    = {begin_load,    cancel_read, conclude_load},
    [TASK_PEEK]    = {begin_peek,    cancel_head, conclude_peek},
    [TASK_SWEEP]   = {begin_sweep,   NULL,        conclude_sweep},
    [TASK_UNSTAMP] = {begin_unstamp, NULL,        conclude_unstamp},
};
/* clang-format on */

void lead_begin_task(struct lead *l, enum task task)
{
	PRE(!scope_is_pending(&l->task_work));
	l->task = task;
	if (task != NO_TASK) {
		scope_begin(&l->run, &l->task_work, tasks[task].cancel, l);
		tasks[task].begin(l);
	}
}

void lead_conclude_task(struct lead *l)
{
	lead_begin_task(l, tasks[l->task].conclude(l));
}
