/* verify.c: compares both stores of a route while it follows the source, in
 * flat memory. */
#include "agent/read/verify.h"

#include "agent/read/foreign.h"
#include "agent/rules/backoff.h"

/* A key that keeps changing is read at most this often, and then counts as
 * equal: the route would have noticed a wrong value when it wrote the key. */
#define ROUNDS_MAX 16
/* See rounds_for_absence(). */
#define ABSENT_ROUNDS 4
#define ABSENT_ROUNDS_RELISTED 12

enum stage {
	STAGE_COMPARE,	 /* diff goes on */
	STAGE_FOREIGN,	 /* updates the list of foreign keys */
	STAGE_PASS,	 /* waits for the route */
	STAGE_TARGET,	 /* reads the suspects at the target */
	STAGE_PASS_BACK, /* a pair: waits for the other route */
	STAGE_SOURCE,	 /* reads them at the source */
	STAGE_REST,	 /* part() was called */
	STAGE_FAILED
};

struct suspect {
	struct diff_entry e;	 /* as it was read in the last round */
	struct diff_side target; /* as it is read in this one */
	unsigned calm_rounds;	 /* in a row, without a change at either side */
	uint64_t calm_since;	 /* the source's index before the first one */
};

struct verify {
	struct verify_params p;
	struct diff *diff;
	struct foreign *foreign;
	enum stage stage;
	struct suspect all[DIFF_KEYS];
	size_t n;
	size_t n_sure; /* of them, those at the front surely differ */
	struct diff_entry found[DIFF_KEYS]; /* for part() */
	struct arena arena;		    /* keys of the suspects */
	struct arena at;		    /* `upto` */
	struct slice upto;
	bool can_begin;
	uint64_t reported; /* keys compared at the last part() */
	unsigned rounds;
	uint64_t index; /* that must be passed */
	struct named read;
	struct backoff backoff;
	struct sched_timer retry;
	bool closing;
	bool diff_closed;
	struct sched_task task;
	void (*closed)(void *ctx);
	void *closed_ctx;
};

static void fail(struct verify *v, const struct kv_err *err)
{
	if (v->stage != STAGE_FAILED && !v->closing) {
		v->stage = STAGE_FAILED;
		v->p.failed(v->p.ctx, err);
	}
}

static void report_part(struct verify *v)
{
	struct verify_part part = {.upto = v->upto,
				   .can_begin = v->can_begin,
				   .keys = diff_count(v->diff),
				   .found = v->found,
				   .n = v->n_sure};

	for (size_t i = 0; i < v->n_sure; i++) {
		v->found[i] = v->all[i].e;
	}
	v->n = v->n_sure;
	v->reported = part.keys;
	v->stage = STAGE_REST;
	v->p.part(v->p.ctx, &part);
}

/* ---- suspects ----------------------------------------------------------- */

static bool same_side(const struct diff_side *a, const struct diff_side *b)
{
	return a->present == b->present && a->index == b->index;
}

static bool same_content(const struct diff_side *a, const struct diff_side *b)
{
	return a->present == b->present &&
	       (!a->present || kv_hash_eq(&a->hash, &b->hash));
}

/* An absent key has no index, so it may have been created and deleted between
 * two reads, as a lock is. A watch that compares lists also says nothing about
 * a key that comes or goes while it is being checked, and may do so several
 * times in a row. */
static unsigned rounds_for_absence(const struct store *st)
{
	return store_capabilities(st)->told_deletes ? ABSENT_ROUNDS
						    : ABSENT_ROUNDS_RELISTED;
}

/* How many calm rounds show that no change of the key is on its way. */
static unsigned rounds_needed(const struct route_env *env,
			      const struct suspect *s)
{
	if (!s->e.source.present) {
		return rounds_for_absence(env->source);
	}
	if (!env->pair.active) {
		return 1;
	}
	if (!s->target.present) {
		return rounds_for_absence(env->target);
	}
	/* The other route skips a value that has been replaced already. The
	 * second round shows that this one was not. */
	return 2;
}

enum verdict { EQUAL, DIFFERENT, UNCLEAR };

/* Both sides were read again, the target first; `source` is what the source has
 * now. Before that, the route had copied what the source had last time. */
static enum verdict judge_suspect(const struct route_env *env,
				  struct suspect *s,
				  const struct diff_side *source)
{
	const struct diff_side *before = &s->e.source;
	bool has_value = same_content(&s->target, source) ||
			 same_content(&s->target, before);

	if ((has_value && !diff_lacks_acl(&s->e, source, &s->target)) ||
	    source->unreadable || s->target.unreadable) {
		return EQUAL;
	}
	if (!same_side(source, before)) {
		s->calm_rounds = 0;
		return UNCLEAR;
	}
	if (s->calm_rounds == 0 || !same_side(&s->target, &s->e.target)) {
		s->calm_rounds = 0;
		s->calm_since = s->e.source_at;
	}
	return ++s->calm_rounds < rounds_needed(env, s) ? UNCLEAR : DIFFERENT;
}

static void set_kind(struct diff_entry *e)
{
	if (!e->target.present) {
		e->kind = DIFF_MISSING;
	} else if (!e->source.present) {
		e->kind = DIFF_EXTRA;
	} else {
		e->kind = DIFF_CHANGED;
	}
}

static void begin_round(struct verify *v);

/* The source was read: decides about each suspect that is not sure yet. */
static void judge_all(struct verify *v)
{
	size_t n = v->n_sure;

	for (size_t i = v->n_sure; i < v->n; i++) {
		struct suspect s = v->all[i];
		struct diff_side source =
		    diff_source_side(&v->read, v->p.env->conf, s.e.source_key);
		enum verdict verdict = judge_suspect(v->p.env, &s, &source);

		if (verdict == EQUAL) {
			continue;
		}
		s.e.source = source;
		s.e.source_at = v->read.page->at;
		s.e.target = s.target;
		set_kind(&s.e);
		v->all[n] = s;
		if (verdict == DIFFERENT) {
			s.e.source_at =
			    source.present ? s.e.source_at : s.calm_since;
			v->all[n] = v->all[v->n_sure];
			v->all[v->n_sure++] = s;
		}
		n++;
	}
	v->n = n;
	if (v->n > v->n_sure && ++v->rounds < ROUNDS_MAX) {
		begin_round(v);
	} else {
		report_part(v);
	}
}

/* ---- reading them ------------------------------------------------------- */

static void read_side(struct verify *v, enum stage stage);

static void maybe_closed(struct verify *v)
{
	if (v->closing && v->diff_closed && !named_is_busy(&v->read) &&
	    !foreign_is_busy(v->foreign)) {
		void (*closed)(void *ctx) = v->closed;
		void *ctx = v->closed_ctx;

		foreign_free(v->foreign);
		arena_free(&v->arena);
		arena_free(&v->at);
		sched_unpost(&v->task);
		kv_free(v);
		closed(ctx);
	}
}

static void retry_later(struct verify *v, const struct kv_err *err)
{
	enum kv_class class = kv_status_class(err->status);

	if (class != KV_CLASS_RETRY && class != KV_CLASS_RESYNC) {
		fail(v, err);
		return;
	}
	sched_timer_start(
	    v->p.env->sched, &v->retry,
	    backoff_next(&v->backoff, sched_random(v->p.env->sched)));
}

static void retry_fire(struct sched_timer *timer)
{
	struct verify *v = kv_container_of(timer, struct verify, retry);

	if (v->stage == STAGE_FOREIGN) {
		foreign_update(v->foreign, v->upto);
	} else {
		read_side(v, v->stage);
	}
}

/* The index that a route must pass to have copied what was read of a key. The
 * page's index will not do for a key that has its own. It may be too low, since
 * Consul reads it first. And to wait for a higher one would hide a difference
 * at a busy key, which would be read just after the route's next write. */
static uint64_t index_to_pass(const struct diff_side *side, uint64_t page_at)
{
	return side->present ? side->index : page_at;
}

static void take_target(struct verify *v)
{
	v->index = 0;
	for (size_t i = v->n_sure; i < v->n; i++) {
		struct suspect *s = &v->all[i];
		const struct store_pair *copy = named_find(&v->read, s->e.key);

		s->target = diff_side_of(copy);
		if (content_stands_in(v->read.store, copy, &s->e.source.hash)) {
			s->target.hash = s->e.source.hash;
		}
		v->index = KV_MAX(v->index,
				  index_to_pass(&s->target, v->read.page->at));
	}
	v->stage = STAGE_PASS_BACK;
	verify_moved(v);
}

static void read_cb(struct named *read)
{
	struct verify *v = read->data;

	if (v->closing) {
		named_free(read);
		maybe_closed(v);
		return;
	}
	if (read->page == NULL) {
		retry_later(v, &read->err);
	} else if (v->stage == STAGE_SOURCE) {
		backoff_reset(&v->backoff);
		judge_all(v);
	} else {
		backoff_reset(&v->backoff);
		take_target(v);
	}
	named_free(read);
}

/* Reads the suspects at one side, by name. */
static void read_side(struct verify *v, enum stage stage)
{
	const struct route_env *env = v->p.env;
	bool source = stage == STAGE_SOURCE;

	v->stage = stage;
	v->read = (struct named){.store = source ? env->source : env->target,
				 .epoch = source ? &env->history.source_epoch
						 : &env->history.target_epoch,
				 .side = source ? "source" : "target",
				 .cb = read_cb,
				 .data = v};
	for (size_t i = v->n_sure; i < v->n; i++) {
		const struct diff_entry *e = &v->all[i].e;

		if (source || !e->only_source) {
			named_add(&v->read, source ? e->source_key : e->key);
		}
	}
	named_start(&v->read);
}

/* Waits until the route has passed what was read of the source. */
static void begin_round(struct verify *v)
{
	v->index = 0;
	for (size_t i = v->n_sure; i < v->n; i++) {
		const struct diff_entry *e = &v->all[i].e;

		v->index =
		    KV_MAX(v->index, index_to_pass(&e->source, e->source_at));
	}
	v->stage = STAGE_PASS;
	verify_moved(v);
}

static void task_run(struct sched_task *task)
{
	struct verify *v = kv_container_of(task, struct verify, task);
	bool hurry = v->rounds > 0; /* many more rounds may follow */

	if (v->closing) {
		return;
	}
	if (v->stage == STAGE_PASS && v->p.passed(v->p.ctx, v->index, hurry)) {
		read_side(v, STAGE_TARGET);
	} else if (v->stage == STAGE_PASS_BACK &&
		   v->p.passed_back(v->p.ctx, v->index, hurry)) {
		read_side(v, STAGE_SOURCE);
	}
}

/* Continues on a later turn of the loop, because the caller may be in the
 * middle of its work. */
void verify_moved(struct verify *v)
{
	if ((v->stage == STAGE_PASS || v->stage == STAGE_PASS_BACK) &&
	    !v->closing && !sched_posted(&v->task)) {
		sched_post(v->p.env->sched, &v->task);
	}
}

/* ---- the diff ----------------------------------------------------------- */

static bool found_cb(void *ctx, const struct diff_entry *entry)
{
	struct verify *v = ctx;
	bool is_unreadable =
	    entry->source.unreadable || entry->target.unreadable;
	struct suspect *s = &v->all[v->n];

	PRE(v->n < DIFF_KEYS);
	v->n++;
	if (is_unreadable) {
		*s = v->all[v->n_sure]; /* no round could show more */
		s = &v->all[v->n_sure++];
	}
	*s = (struct suspect){.e = *entry};
	s->e.kind = is_unreadable ? DIFF_UNREADABLE : entry->kind;
	s->e.key = slice_dup(&v->arena, entry->key);
	s->e.source_key = slice_dup(&v->arena, entry->source_key);
	return true;
}

static void end_part(struct verify *v)
{
	v->rounds = 0;
	if (v->n > v->n_sure) {
		begin_round(v);
	} else {
		report_part(v);
	}
}

static void scanned_cb(void *ctx, const struct merge_item *item)
{
	struct verify *v = ctx;

	foreign_note(v->foreign, item);
}

static void foreign_cb(void *ctx, const struct kv_err *err)
{
	struct verify *v = ctx;

	if (v->closing) {
		maybe_closed(v);
	} else if (err->status != KV_OK) {
		retry_later(v, err);
	} else if (v->stage != STAGE_FAILED) {
		backoff_reset(&v->backoff);
		end_part(v);
	}
}

static void update_foreign(struct verify *v)
{
	v->stage = STAGE_FOREIGN;
	foreign_update(v->foreign, v->upto);
}

static bool reached_cb(void *ctx, struct slice key, bool can_begin)
{
	struct verify *v = ctx;

	if (v->n == 0 && diff_count(v->diff) - v->reported < v->p.step) {
		return true; /* keys had differed, and were equal soon after */
	}
	arena_reset(&v->at);
	v->upto = slice_dup(&v->at, key);
	v->can_begin = can_begin;
	update_foreign(v);
	return false;
}

static void end_cb(void *ctx, const struct kv_err *err)
{
	struct verify *v = ctx;

	if (err->status != KV_OK) {
		fail(v, err);
	} else if (v->stage != STAGE_FAILED) {
		v->upto = slice_of(NULL, 0);
		v->can_begin = true;
		update_foreign(v);
	}
}

/* ---- the interface ------------------------------------------------------ */

struct verify *verify_open(const struct verify_params *p)
{
	struct route_env *env = p->env;
	struct verify *v = kv_calloc(1, sizeof *v);
	struct acl_policy acls = env_acl_policy(env);
	struct diff_params dp = {.sched = env->sched,
				 .acls = &acls,
				 .source = env->source,
				 .target = env->target,
				 .conf = env->conf,
				 .owned = true,
				 .with_held = env->pos.cp.hold.cause ==
					      STATE_HOLD_REVIVED,
				 .worker = env->worker,
				 .state = env->state,
				 .route = env->route,
				 .after = p->after,
				 .has_witnesses = env_has_witnesses(env),
				 .source_now = true,
				 .source_epoch = &env->history.source_epoch,
				 .target_epoch = &env->history.target_epoch,
				 .reads = &env->pace.bytes_in,
				 .step = p->step,
				 .scanned = scanned_cb,
				 .found = found_cb,
				 .reached = reached_cb,
				 .end = end_cb,
				 .ctx = v};

	v->p = *p;
	v->p.after = slice_of(NULL, 0); /* the caller's memory */
	v->retry.fire = retry_fire;
	v->task.run = task_run;
	v->foreign = foreign_open(env, p->after, foreign_cb, v);
	v->diff = diff_open(&dp);
	diff_start(v->diff);
	return v;
}

void verify_go_on(struct verify *v)
{
	PRE(v->stage == STAGE_REST && v->upto.n > 0);
	v->n = 0;
	v->n_sure = 0;
	arena_reset(&v->arena);
	v->stage = STAGE_COMPARE;
	diff_resume(v->diff);
}

void verify_again(struct verify *v)
{
	PRE(v->stage == STAGE_REST);
	v->n_sure = 0;
	end_part(v);
}

void verify_progress(const struct verify *v, struct merge_progress *out)
{
	diff_progress(v->diff, out);
}

static void diff_closed_cb(void *ctx)
{
	struct verify *v = ctx;

	v->diff_closed = true;
	maybe_closed(v);
}

void verify_close(struct verify *v, void (*closed)(void *ctx), void *ctx)
{
	PRE(!v->closing && closed != NULL);
	v->closing = true;
	v->closed = closed;
	v->closed_ctx = ctx;
	sched_timer_stop(&v->retry);
	named_cancel(&v->read);
	foreign_cancel(v->foreign);
	diff_close(v->diff, diff_closed_cb, v);
}
