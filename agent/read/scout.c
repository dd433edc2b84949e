/* scout.c: a watch that runs beside a scan, for a source whose watch
 * compares lists. One pull is under way at a time, and its changes are in
 * the backlog before the next one. */
#include "agent/read/scout.h"

#include "agent/rules/identity/identity.h"
#include "agent/write/history.h"

static void pull(struct scout *s);

/* Is this the store, and the connection, whose history was checked? */
static bool is_checked(const struct scout *s, const struct store_origin *o)
{
	if (history_outlasts_identity(s->env, MARK_SOURCE, o)) {
		return true;
	}
	return o->epoch == s->env->history.source_epoch &&
	       identity_judge(s->env->history.source_identity, o->identity) ==
		   HISTORY_SAME;
}

/* False: the scout cannot go on. */
static bool take_batch(struct scout *s, const struct store_batch *b)
{
	history_watched(s->env, &b->origin);
	if (!is_checked(s, &b->origin)) {
		return false;
	}
	if (b->init) {
		s->began_at = b->index;
	}
	for (size_t i = 0; i < b->n; i++) {
		const struct store_change *c = &b->changes[i];
		bool is_missing = c->action == STORE_DELETE && c->inferred;

		/* An inferred delete has to pass the fuse, with all others. */
		if (!is_missing && !c->unreadable) {
			backlog_put_change(&s->put, c);
		}
	}
	return true;
}

static void on_next(struct store_next *req)
{
	struct scout *s = req->data;
	bool goes_on = s->watch != NULL && req->err.status == KV_OK &&
		       take_batch(s, req->batch);

	s->pulling = false;
	store_batch_free(req->batch);
	if (!goes_on) {
		scout_stop(s);
		backlog_put_clear(&s->put);
		s->moved(s);
	} else if (s->put.n > 0) {
		s->found = true;
		backlog_put_send(&s->put);
	} else {
		pull(s);
	}
}

static void on_put(struct backlog_put *put)
{
	struct scout *s = put->ctx;

	if (put->err.status != KV_OK) {
		scout_stop(s);
		backlog_put_clear(put);
	}
	if (s->watch != NULL) {
		pull(s);
	}
	s->moved(s);
}

static void pull(struct scout *s)
{
	s->next = (struct store_next){.cb = on_next, .data = s};
	s->pulling = store_watch_next(s->watch, &s->next) == KV_OK;
	if (!s->pulling) {
		scout_stop(s);
	}
}

void scout_init(struct scout *s, struct route_env *env,
		void (*moved)(struct scout *s))
{
	*s = (struct scout){.env = env, .moved = moved};
	backlog_put_init(&s->put, env, on_put, s);
}

void scout_clear(struct scout *s)
{
	PRE(scout_is_idle(s));
	backlog_put_clear(&s->put);
}

void scout_start(struct scout *s)
{
	static const struct store_watch_params from_now;

	PRE(scout_is_idle(s));
	s->watch = store_watch_open(s->env->source, &from_now);
	pull(s);
}

void scout_stop(struct scout *s)
{
	struct store_watch *w = s->watch;

	s->watch = NULL;
	if (w != NULL) {
		store_watch_close(w);
	}
}

bool scout_is_idle(const struct scout *s)
{
	return s->watch == NULL && !s->pulling && !s->put.busy;
}

uint64_t scout_covers(const struct scout *s, uint64_t low)
{
	return s->found ? KV_MIN(low, s->began_at) : low;
}

void scout_forget(struct scout *s)
{
	s->found = false;
}
