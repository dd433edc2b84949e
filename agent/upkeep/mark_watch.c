/* mark_watch.c: checks whether the route's target has become primary. */
#include "agent/upkeep/mark_watch.h"

#include "store/internal/poll.h"

#define MARKS_MS 60000
/* A switch or a rejoin may fill the source, which changes the advice. */
#define MARKS_AFTER_LOSS_MS 5000

static void checked_cb(struct marks_check *c)
{
	struct mark_watch *m = kv_container_of(c, struct mark_watch, check);
	/* The marks of the route's own switch are no fault. The route cannot
	 * write without a check of its own, and keeps listening to the source.
	 */
	bool is_expected = c->marks->cut && c->marks->is_switching;

	if (scope_end(&m->checking) && c->err.status != KV_OK && !is_expected) {
		upkeep_want(m->u)->error = c->err;
	}
}

static void cancel(void *check)
{
	marks_check_cancel(check);
}

static void check(struct mark_watch *m, enum marks_source source)
{
	if (m->u->draining || scope_is_pending(&m->checking)) {
		return;
	}
	m->check = (struct marks_check){
	    .marks = m->u->env->marks, .source = source, .cb = checked_cb};
	scope_begin(m->u->run, &m->checking, cancel, &m->check);
	if (!marks_check_start(&m->check)) {
		checked_cb(&m->check);
	}
}

static void repeat_later(struct mark_watch *m, void (*read)(void *m))
{
	uint64_t period_ms = m->suspects_loss ? MARKS_AFTER_LOSS_MS : MARKS_MS;

	scope_timer_start(m->u->run, &m->timer,
			  store_poll_delay(m->u->env->sched, period_ms), read,
			  m);
}

static void check_both(void *ctx)
{
	struct mark_watch *m = ctx;

	repeat_later(m, check_both);
	check(m, MARKS_TRY_SOURCE);
}

static void marks_changed(struct mark_poll_user *u)
{
	check(kv_container_of(u, struct mark_watch, poll), MARKS_SKIP_SOURCE);
}

/* The target's name may lead to the source now. Only changes after the check
 * can prove that, so an idle route does not put it off until the next one. */
static void target_reconnected(struct mark_poll_user *user, uint64_t epoch)
{
	struct upkeep *u = kv_container_of(user, struct mark_watch, poll)->u;
	const struct ends *ends = &user->marks->ends;

	if (ends->could_overlap && epoch > ends->epochs[MARK_TARGET] &&
	    upkeep_may_work(u)) {
		upkeep_want(u)->check_history = true;
	}
}

static void source_cb(struct mark_read *r)
{
	struct mark_watch *m = r->data;

	if (scope_end(&m->checking) && r->err.status == KV_OK) {
		m->of_source->handover = r->found.handover;
		m->of_source->has_read_source = true;
	}
}

static void cancel_source(void *read)
{
	mark_read_cancel(read);
}

/* The route itself reports a source that fails. */
static void read_source(void *ctx)
{
	struct mark_watch *m = ctx;

	repeat_later(m, read_source);
	if (m->u->draining || scope_is_pending(&m->checking)) {
		return;
	}
	m->source = (struct mark_read){.marks = m->of_source,
				       .side = MARK_SOURCE,
				       .cb = source_cb,
				       .data = m};
	scope_begin(m->u->run, &m->checking, cancel_source, &m->source);
	if (!mark_read_start(&m->source)) {
		source_cb(&m->source);
	}
}

void mark_watch_start(struct mark_watch *m)
{
	struct marks *marks = m->u->env->marks;

	if (m->of_source != NULL) {
		read_source(m);
	}
	if (marks == NULL) {
		return;
	}
	repeat_later(m, check_both);
	/* A file is near enough to be read when a change needs it. */
	if (store_uri(marks->tree[MARK_TARGET])->path == NULL) {
		m->poll.marks = marks;
		m->poll.changed = marks_changed;
		m->poll.reconnected = target_reconnected;
		mark_poll_join(&m->poll, m->u->run);
	}
}

void mark_watch_note_loss(struct mark_watch *m, bool suspects_loss)
{
	bool has_begun = suspects_loss && !m->suspects_loss;

	m->suspects_loss = suspects_loss;
	if (has_begun && scope_timer_running(&m->timer)) {
		repeat_later(m,
			     m->of_source != NULL ? read_source : check_both);
	}
}
