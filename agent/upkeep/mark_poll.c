/* mark_poll.c: asks a store for its primary marks again and again, and notes
 * since when they have been the same. */
#include "agent/upkeep/mark_poll.h"

#include "store/base/hash.h"

/* From one request to the next. It leaves the answer half a second. */
#define POLL_MS (MARKS_TRUST_MS - 500)
#define AFTER_ERROR_MS 10000
#define AFTER_DENIAL_MS 60000

struct mark_poll {
	struct list link; /* in marks.polls, as long as it has users */
	struct list users;
	struct sched *sched;
	struct mark_dir *dirs[2]; /* by mark_kind; the users keep them */
	/* For ways back, which --forget ends with a notice alone. */
	bool reads_notices;

	struct sched_timer timer;
	struct mark_scan scan;
	uint64_t asked_ms;
	uint64_t sum; /* of the keys and values that the request has found */

	uint64_t last_sum;
	uint64_t last_epoch;
	/* When the first answer with `last_sum` came; 0: none has. */
	uint64_t same_since_ms;
	struct mark_poll_user *last_user; /* it waits for the scan to end */
};

static void close_poll(struct mark_poll *p)
{
	(void)scope_end(&p->last_user->work);
	kv_free(p);
}

/* ---- one request ---- */

static void add_pair(struct mark_scan *s, const struct stored_mark *pair)
{
	struct mark_poll *p = s->data;
	struct kv_hash both[] = {kv_hash(pair->key), kv_hash(pair->value)};
	uint64_t part;

	memcpy(&part, kv_hash(slice_of(both, sizeof both)).b, sizeof part);
	p->sum += part;
}

static void tell_user(const struct mark_poll *p, struct mark_poll_user *u)
{
	struct marks *m = u->marks;

	if (p->scan.origin.epoch > p->last_epoch) {
		u->reconnected(u, p->scan.origin.epoch);
	}
	if (m->clear_ms > p->same_since_ms) {
		m->clear_ms = KV_MAX(m->clear_ms, p->asked_ms);
	} else {
		u->changed(u);
	}
}

static void take_answer(struct mark_poll *p)
{
	if (p->same_since_ms == 0 || p->sum != p->last_sum) {
		p->last_sum = p->sum;
		/* A check that begins in this millisecond has seen as much. */
		p->same_since_ms = KV_MAX(sched_now(p->sched), (uint64_t)2) - 1;
	}
	for (struct list *l = p->users.next; l != &p->users; l = l->next) {
		tell_user(p, kv_container_of(l, struct mark_poll_user, link));
	}
	p->last_epoch = KV_MAX(p->last_epoch, p->scan.origin.epoch);
}

static uint64_t pause_ms(const struct mark_poll *p)
{
	uint64_t took_ms = sched_now(p->sched) - p->asked_ms;

	if (p->scan.err.status != KV_OK) {
		return AFTER_ERROR_MS;
	}
	if (p->scan.denied && p->scan.kind == MARK_PRIMARY) {
		return AFTER_DENIAL_MS;
	}
	/* A slow store is not kept busy. */
	return took_ms < POLL_MS / 2 ? POLL_MS - took_ms : took_ms;
}

static void start_scan(struct mark_poll *p, enum mark_kind kind);

static void scanned_cb(struct mark_scan *s)
{
	struct mark_poll *p = s->data;
	bool answered = s->err.status == KV_OK;

	if (p->last_user != NULL) {
		close_poll(p);
		return;
	}
	if (answered && !s->denied && s->kind == MARK_PRIMARY &&
	    p->reads_notices) {
		start_scan(p, MARK_NOTICE);
		return;
	}
	if (answered) {
		take_answer(p);
	}
	sched_timer_start(p->sched, &p->timer, pause_ms(p));
}

static void start_scan(struct mark_poll *p, enum mark_kind kind)
{
	p->scan = (struct mark_scan){.dir = p->dirs[kind],
				     .each = add_pair,
				     .cb = scanned_cb,
				     .data = p};
	mark_scan_start(&p->scan);
}

static void ask(struct sched_timer *t)
{
	struct mark_poll *p = kv_container_of(t, struct mark_poll, timer);

	p->asked_ms = sched_now(p->sched);
	p->sum = 0;
	start_scan(p, MARK_PRIMARY);
}

/* ---- its users ---- */

static struct mark_poll *need_poll(struct marks *m)
{
	struct mark_dir *marks = marks_dir(m, MARK_TARGET, MARK_PRIMARY);
	struct mark_dir *notices = marks_dir(m, MARK_TARGET, MARK_NOTICE);
	struct mark_poll *p;

	for (struct list *l = m->polls->next; l != m->polls; l = l->next) {
		p = kv_container_of(l, struct mark_poll, link);
		if (p->dirs[MARK_PRIMARY] == marks &&
		    p->reads_notices == m->is_way_back) {
			return p;
		}
	}
	p = kv_malloc(sizeof *p);
	*p = (struct mark_poll){.sched = m->sched,
				.dirs = {marks, notices},
				.reads_notices = m->is_way_back,
				.timer.fire = ask};
	list_init(&p->users);
	list_init(&p->link);
	list_push_back(m->polls, &p->link);
	sched_timer_start(p->sched, &p->timer, 0);
	return p;
}

static void leave(void *ctx)
{
	struct mark_poll_user *u = ctx;
	struct mark_poll *p = u->poll;

	if (p == NULL) {
		return;
	}
	u->poll = NULL;
	list_remove(&u->link);
	if (!list_empty(&p->users)) {
		(void)scope_end(&u->work);
		return;
	}
	list_remove(&p->link);
	sched_timer_stop(&p->timer);
	p->last_user = u;
	if (p->scan.busy) {
		mark_scan_cancel(&p->scan);
	} else {
		close_poll(p);
	}
}

void mark_poll_join(struct mark_poll_user *u, struct scope *scope)
{
	PRE(u->marks->store[MARK_TARGET] != NULL);
	if (scope_is_pending(&u->work) || scope->canceled) {
		return;
	}
	u->poll = need_poll(u->marks);
	list_init(&u->link);
	list_push_back(&u->poll->users, &u->link);
	scope_begin(scope, &u->work, leave, u);
}
