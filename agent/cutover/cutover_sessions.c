/* cutover_sessions.c: does the old store grant the lock (`ha`) of the
 * route that runs afterwards? The keeper has tried to
 * write below the meta prefix there, and cutover_look.c in the tree. */
#include "agent/cutover/cutover_int.h"
#include "store/base/point.h"

/* After this time, the next route asks although this one has no answer. */
#define TURN_MS 200

static bool has_had_turn(const struct cutover *c,
			 const struct cutover_stage *asking)
{
	if (c->ending != CUTOVER_RUNS || c->stage > asking) {
		return true;
	}
	return c->stage == asking && cutover_now(c) - c->stage_ms >= TURN_MS;
}

enum cutover_result cutover_await_turn(struct cutover *c)
{
	const struct cutover *before = c;

	while (before->group.peer != c) {
		before = before->group.peer;
	}
	/* A dry run may have lost its first route to a later command. */
	if (c->group.position <= before->group.position ||
	    has_had_turn(before, c->stage + 1)) {
		return CUTOVER_PROCEED;
	}
	return CUTOVER_WAIT;
}

static bool open_store(const struct cutover *c, struct session_trial *t,
		       const char *uri, unsigned flags)
{
	return store_open(c->agent->p.registry, agent_sched(c->agent), uri,
			  flags, &t->store, &t->err) == KV_OK;
}

/* The lock is in the journal's directory, so taking it also tests the right to
 * read and write there. */
static void try_lock(struct cutover *c, const struct conf_route *next)
{
	struct session_trial *t = &c->sessions.lock;
	char *uri = marks_uri(c->source, next->meta_prefix);
	char *dir = journal_dir(next->meta_prefix, next->name, c->source);

	if (open_store(c, t, uri, STORE_FOR_RECORDS)) {
		t->lock_key = kv_asprintf("%s/lock", dir);
		t->ttl_ms = next->ha_ttl_ms;
		session_trial_start(t, &c->scope);
	}
	kv_free(dir);
	kv_free(uri);
}

void cutover_begin_sessions(struct cutover *c)
{
	/* A lock in a file needs only the right to write, which the keeper has
	 * tested. Taking it would leave a table behind. */
	bool is_file = store_uri(c->source)->path != NULL;
	struct conf_route next;
	struct kv_err err = {0};

	if (cutover_next_conf(c, &next, &err) != KV_OK) {
		cutover_fail(c, &err);
		return;
	}
	POINT("cutover.sessions");
	if (next.ha_ttl_ms != 0 && !is_file) {
		try_lock(c, &next);
	}
	conf_route_clear(&next);
}

enum cutover_result cutover_await_sessions(struct cutover *c)
{
	return session_trial_has_result(&c->sessions.lock) ? CUTOVER_PROCEED
							   : CUTOVER_WAIT;
}

void cutover_end_sessions(struct cutover *c)
{
	session_trial_end(&c->sessions.lock);
}

static const char *advice_for(const struct cutover *c, const struct kv_err *err)
{
	if (kv_status_class(err->status) == KV_CLASS_RETRY &&
	    strcmp(store_backend(c->source), "zookeeper") == 0) {
		return "; each route needs a connection for it, so "
		       "maxClientCnxns may be too low";
	}
	if (err->status != KV_DENIED) {
		return "";
	}
	if (strcmp(store_backend(c->source), "consul") == 0) {
		return "; grant access there, including session:write";
	}
	return "; grant access there";
}

/* VERIFY needs the lock, so --accept-differences would not help. */
static enum cutover_result refuse_lock(struct cutover *c,
				       const struct kv_err *err)
{
	bool is_refusal = kv_status_class(err->status) == KV_CLASS_FATAL;

	return cutover_abort(
	    c, is_refusal ? CUTOVER_ABORTED : CUTOVER_FAILED,
	    "with `ha`, route %s needs a lock below %s/ha at %s: %.300s%s",
	    c->st.to, mark_meta(c->live->conf.meta_prefix),
	    cutover_old_label(&c->st), err->text, advice_for(c, err));
}

enum cutover_result cutover_check_sessions(struct cutover *c)
{
	const struct cutover_sessions *s = &c->sessions;

	if (s->lock.err.status != KV_OK) {
		return refuse_lock(c, &s->lock.err);
	}
	return CUTOVER_PROCEED;
}
