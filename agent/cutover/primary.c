/* primary.c: see primary.h. A keeper works in rounds. Each begins by reading
 * the marks, and does at most one thing about them. */
#include <stdio.h>
#include <unistd.h>

#include "agent/cutover/primary_int.h"
#include "agent/route/fingerprint.h"
#include "store/base/log.h"
#include "store/base/point.h"
#include "store/base/shell_word.h"

#define ROUND_MS 15000
/* To notice that the old store is back, or that another agent has switched. */
#define WAITING_ROUND_MS 3000
#define READ_MS 20000
/* Once the needed side has answered, the other one gets this long. */
#define OTHER_MS 5000
#define RETRY_MS 500
#define PATIENCE_MS 10000 /* of a request, with retries */
#define DENIED_MS 300000  /* until a denied write is tried again */

static const struct kv_err no_error;

static void begin_round(struct sched_timer *t);

static struct sched *sched_of(const struct keeper *k)
{
	return agent_sched(k->agent);
}

static void close_stores(struct keeper *k)
{
	agent_marks_close(&k->at);
	for (int side = MARK_SOURCE; side <= MARK_TARGET; side++) {
		store_forget(k->named[side]);
		k->named[side] = NULL;
	}
	conf_route_clear(&k->conf);
	kv_free(k->stores);
	k->stores = NULL;
}

/* ---- the end of a round ---- */

static void answer(struct primary_ask *q, const struct kv_err *err)
{
	list_remove(&q->link);
	q->err = *err;
	q->done(q);
}

static void rest(struct keeper *k, uint64_t ms)
{
	k->busy = false;
	k->ask = NULL;
	k->timer.fire = begin_round;
	sched_timer_start(sched_of(k), &k->timer, ms);
}

void keeper_end(struct keeper *k, const struct kv_err *err)
{
	struct primary_ask *q = k->ask;
	bool waits = k->cut->row.waiting || k->undecided ||
		     (k->conf.ha_ttl_ms != 0 && k->cut->row.cut_ms != 0);

	rest(k, k->again ? 0 : waits ? WAITING_ROUND_MS : ROUND_MS);
	k->settled = true;
	if (q != NULL) {
		answer(q, err);
	}
	if (!list_empty(&k->asks)) {
		rest(k, 0);
	} else if (k->stopped ||
		   !(k->again || k->undecided ||
		     agent_cut_mark(k->cut).there) ||
		   agent_find(k->agent, k->cut->name) == NULL) {
		sched_timer_stop(&k->timer);
		close_stores(k);
	}
}

/* Ends a round that has failed. A route whose group has switched follows all
 * the same; its mark is written later, from the record. */
static void give_up(struct keeper *k, const struct kv_err *err)
{
	struct primary_ask *q = k->ask;

	if (q == NULL || !q->decided) {
		keeper_end(k, err);
		return;
	}
	(void)snprintf(q->unmarked, sizeof q->unmarked,
		       "the primary mark is not written yet: %.400s",
		       err->text);
	memcpy(k->unmarked, q->unmarked, sizeof k->unmarked);
	keeper_take(k, q->side, &q->mark);
}

/* A store has failed. A switch whose mark may have been written cannot be given
 * up: the writers would return to a store that is no longer primary. */
static void retry(struct keeper *k, const struct kv_err *err)
{
	struct primary_ask *q = k->ask;

	if (q != NULL && (q->unsure || (err->status != KV_DENIED &&
					sched_now(sched_of(k)) - q->began_ms <
					    PATIENCE_MS))) {
		rest(k, RETRY_MS);
	} else {
		give_up(k, err);
	}
}

/* ---- WRITE ---- */

static const char *meta_of(const struct keeper *k)
{
	return k->conf.meta_prefix == NULL ? CONF_META_DEFAULT
					   : k->conf.meta_prefix;
}

static void note_unmarked(struct keeper *k, enum mark_side side,
			  const char *verb, char *text)
{
	(void)snprintf(text, KV_ERR_TEXT_MAX,
		       "the primary mark below %s cannot be %s at %.200s",
		       meta_of(k), verb, store_uri(k->named[side])->shown);
}

/* Switches without a mark, if anything else will remember it. */
static void switch_unmarked(struct keeper *k, const char *verb)
{
	struct primary_ask *q = k->ask;
	struct kv_err err = {0};

	note_unmarked(k, q->side, verb, q->unmarked);
	if (q->what == PRIMARY_PLEDGE) {
		keeper_end(k, &no_error);
		return;
	}
	if (k->agent->p.idle) {
		(void)kv_fail(
		    &err, KV_KEY_MODIFIED,
		    "%.300s, and no agent is running to record the switch: "
		    "grant access, or set meta_prefix, or add `cut: yes` to "
		    "route %s before any agent starts",
		    q->unmarked, k->cut->name);
		keeper_end(k, &err);
		return;
	}
	memcpy(k->unmarked, q->unmarked, sizeof k->unmarked);
	k->marked = false;
	keeper_take(k, q->side, &q->mark);
}

static void written_cb(struct mark_write *w)
{
	struct keeper *k = w->data;
	struct primary_ask *q = k->ask;
	bool denied = w->err.status == KV_DENIED;

	if (k->stopped) {
		keeper_end(k, &no_error);
	} else if (w->what == MARK_DELETE && w->err.status == KV_OK) {
		rest(k, 0); /* there may be another one */
	} else if (q == NULL) {
		if (denied && w->what == MARK_PUT) {
			k->denied_ms = sched_now(sched_of(k));
			note_unmarked(k, w->side, "written", k->unmarked);
		} else if (w->err.status == KV_OK && w->what == MARK_PUT) {
			k->unmarked[0] = '\0';
			k->again = k->again || k->undecided; /* to follow it */
			LOG_INFO("missing primary mark written",
				 LOG_S("route", k->cut->name));
		}
		keeper_end(k, &no_error);
	} else if (q->what == PRIMARY_LOOK && w->side != q->side && denied) {
		(void)kv_fail(
		    &w->err, KV_KEY_MODIFIED,
		    "with `ha`, the route that runs afterwards keeps its "
		    "journal below %s at %.200s: grant access there, or "
		    "set meta_prefix",
		    meta_of(k), store_uri(k->named[w->side])->shown);
		keeper_end(k, &w->err);
	} else if (q->what == PRIMARY_LOOK && w->side == q->side &&
		   w->err.status == KV_OK && q->tries_old && q->old_answers &&
		   k->conf.ha_ttl_ms != 0) {
		k->write = (struct mark_write){.what = MARK_TRY};
		keeper_write(k, mark_other(q->side));
	} else if (w->err.status == KV_CANNOT_LOCK &&
		   (q->lost_lock || !q->unsure)) {
		(void)kv_fail(&w->err, KV_KEY_MODIFIED,
			      "this agent has lost the lead of route %s",
			      k->cut->name);
		keeper_end(k, &w->err);
	} else if ((q->what == PRIMARY_LOOK || q->what == PRIMARY_PLEDGE) &&
		   (denied || w->err.status == KV_OK)) {
		if (denied) {
			note_unmarked(k, w->side, "written", q->unmarked);
		}
		keeper_end(k, &no_error);
	} else if (q->what == PRIMARY_SWITCH && denied) {
		switch_unmarked(k, "written");
	} else if (w->err.status == KV_OK) {
		POINT("cutover.marked");
		k->unmarked[0] = '\0';
		k->marked = true;
		keeper_take(k, q->side, &q->mark);
	} else {
		/* One more read shows whether an earlier write has landed. */
		q->lost_lock = w->err.status == KV_CANNOT_LOCK;
		q->unsure =
		    q->unsure || (q->what == PRIMARY_SWITCH && !q->decided &&
				  w->err.status == KV_UNKNOWN_OUTCOME);
		retry(k, &w->err);
	}
}

void keeper_write(struct keeper *k, enum mark_side side)
{
	struct mark_write *w = &k->write;
	char host[64] = "";

	(void)gethostname(host, sizeof host - 1);
	(void)snprintf(w->mark.by, sizeof w->mark.by, "%s %.40s on %s",
		       k->ask != NULL && k->ask->command != NULL
			   ? k->ask->command
			   : "the state file of",
		       k->cut->name, host);
	w->marks = &k->at.marks;
	w->side = side;
	w->cb = written_cb;
	w->data = k;
	if (w->what != MARK_TRY) {
		w->previous = k->reads[side].found;
	}
	if (!mark_write_start(w)) {
		written_cb(w);
	}
}

static void prepared_cb(struct agent_job *job)
{
	struct keeper *k = kv_container_of(job, struct keeper, job);
	struct primary_ask *q = k->ask;

	/* A full disk must not prevent a failover. */
	if (k->stopped || (k->err.status != KV_OK &&
			   q->mark.way == MARK_RUNNING && !q->unsure)) {
		keeper_end(k, &k->err);
	} else if (k->reads[q->side].denied ||
		   k->reads[q->side].err.status != KV_OK) {
		switch_unmarked(k, "read");
	} else {
		k->write =
		    (struct mark_write){.what = MARK_PUT, .mark = q->mark};
		if (q->what == PRIMARY_PLEDGE) {
			k->write.mark.way = MARK_PENDING;
		}
		if (q->lock != NULL && !q->decided) {
			k->write.lock_key = slice_str(q->lock);
			k->write.lock_token = q->token;
		}
		keeper_write(k, q->side);
	}
}

/* ---- what the marks say ---- */

/* With `ha`, another agent may still run --forget. */
static bool is_final(const struct keeper *k)
{
	return k->cut->row.finished_ms != 0 && k->conf.ha_ttl_ms == 0;
}

/* The mark or record that is newer than the route's own record, if the route
 * can follow it. NULL: none. */
static const struct mark *find_news(struct keeper *k, enum mark_side *at)
{
	const struct agent_route *r = agent_find(k->agent, k->cut->name);
	const struct mark *own = NULL, *best = NULL;

	for (int i = 0; i < 4; i++) {
		enum mark_side side = (enum mark_side)(i % 2);
		const struct mark *m =
		    i < 2 ? &k->at.marks.record[side] : &k->reads[side].found;

		if (m->there) {
			k->highest = KV_MAX(k->highest, m->generation);
		}
		if (m->there && m->exact && m->way != MARK_PENDING &&
		    (best == NULL || m->generation > best->generation)) {
			own = i < 2 && k->at.record_of == k->cut ? m : own;
			best = m;
			*at = side;
		}
	}
	if (best == own || r == NULL || is_final(k) ||
	    agent_has_reverse(r, k->named[MARK_SOURCE],
			      k->named[MARK_TARGET]) ||
	    (!state_cut_runs_back(&k->cut->row) &&
	     agent_find(k->agent, k->cut->back) != NULL)) {
		return NULL;
	}
	return best;
}

static void follow_news(struct keeper *k, enum mark_side side,
			const struct mark *news)
{
	struct primary_ask *q = k->ask;
	struct kv_err err = {0};

	if (q == NULL || q->what != PRIMARY_SWITCH ||
	    news->generation != q->mark.generation) {
		k->ask = NULL; /* a LOOK gets another round */
		LOG_WARN("the route was switched elsewhere; following the "
			 "primary mark",
			 LOG_S("route", k->cut->name),
			 LOG_S("primary", store_uri(k->named[side])->shown),
			 LOG_S("by", news->by));
	}
	if (k->ask == NULL && q != NULL &&
	    (q->what == PRIMARY_SWITCH || q->what == PRIMARY_PLEDGE)) {
		(void)kv_fail(&err, KV_KEY_MODIFIED,
			      "the route was switched meanwhile by %s; see "
			      "kvmirror status",
			      news->by);
		answer(q, &err);
	}
	k->unmarked[0] = '\0';
	k->marked = true;
	k->again = true;
	keeper_take(k, side, news);
}

/* Deletes the older mark first, so that a kill in between changes nothing. */
static void forget(struct keeper *k)
{
	const struct mark *s = &k->reads[MARK_SOURCE].found,
			  *t = &k->reads[MARK_TARGET].found;
	struct agent_cut *other = NULL;

	for (int side = MARK_SOURCE; side <= MARK_TARGET; side++) {
		if (k->reads[side].err.status != KV_OK) {
			(void)kv_wrap(&k->reads[side].err,
				      "both stores must answer");
			retry(k, &k->reads[side].err);
			return;
		}
	}
	if (s->there || t->there) {
		k->write = (struct mark_write){.what = MARK_DELETE};
		keeper_write(
		    k, !t->there || (s->there && s->generation < t->generation)
			   ? MARK_SOURCE
			   : MARK_TARGET);
		return;
	}
	/* Other routes between these stores may have a record, too. */
	while ((other = agent_next_cut(k->agent, other)) != NULL) {
		enum mark_side side;

		if (other != k->cut &&
		    agent_cut_matches(other, &k->conf, &k->at.marks, &side)) {
			other->forgotten = true;
			keeper_wake(other, k->agent);
		}
	}
	k->marked = false;
	keeper_take(k, MARK_SOURCE, NULL);
}

/* Writes the record's mark again if it is missing, as after a wipe. */
static void restore(struct keeper *k)
{
	const struct mark_read *r = &k->reads[k->needed];
	struct mark record = agent_cut_mark(k->cut);
	bool is_own =
	    k->at.record_of == k->cut && k->at.marks.record[k->needed].there;

	if (is_own && r->denied) {
		note_unmarked(k, k->needed, "read", k->unmarked);
	} else if (r->found.there && r->found.way != MARK_PENDING &&
		   r->found.generation >= record.generation) {
		k->unmarked[0] = '\0';
	} else if (is_own && !k->agent->p.idle &&
		   (k->denied_ms == 0 ||
		    sched_now(sched_of(k)) - k->denied_ms >= DENIED_MS)) {
		k->write =
		    (struct mark_write){.what = MARK_PUT, .mark = record};
		keeper_write(k, k->needed);
		return;
	}
	keeper_end(k, &no_error);
}

static void note_old_store(struct keeper *k)
{
	const struct state_cut *row = &k->cut->row;
	enum mark_side old = row->back ? MARK_TARGET : MARK_SOURCE;
	bool was_back = k->old_is_back;

	/* Both sides, since a switch may follow that changes which is old. */
	for (int side = MARK_SOURCE; side <= MARK_TARGET; side++) {
		if (k->reads[side].cb != NULL) {
			k->asked[side] = true;
			k->answers[side] = k->reads[side].err.status == KV_OK;
		}
	}
	k->old_is_back = row->waiting && k->answers[old];
	if (k->old_is_back && !was_back && !k->agent->p.idle) {
		char advice[KV_ERR_TEXT_MAX];

		(void)snprintf(advice, sizeof advice,
			       "run kvmirror failover %s --rejoin",
			       SHELL_WORD(k->cut->name));
		LOG_WARN("the old store answers after a failover: keep "
			 "applications away from it",
			 LOG_S("route", k->cut->name), LOG_S("advice", advice));
	}
}

static void decide(struct keeper *k)
{
	struct primary_ask *q = k->ask;
	struct mark_read *r = &k->reads[k->needed];
	enum mark_side side = MARK_TARGET;
	const struct mark *news = find_news(k, &side);

	note_old_store(k);
	if (q == NULL && keeper_resolve(k)) {
		return;
	}
	if (q != NULL && q->what == PRIMARY_FORGET) {
		forget(k);
	} else if (news != NULL) {
		follow_news(k, side, news);
	} else if (q != NULL && q->what == PRIMARY_INQUIRE) {
		keeper_answer_inquiry(k);
	} else if (r->err.status != KV_OK &&
		   (q == NULL || q->mark.way != MARK_FINISHED)) {
		(void)kv_wrap(&r->err, "%.150s does not answer",
			      store_uri(k->named[k->needed])->shown);
		retry(k, &r->err);
	} else if (q == NULL) {
		restore(k);
	} else if (q->what != PRIMARY_LOOK) {
		uint64_t wall = sched_wall(sched_of(k));

		q->mark.there = true;
		q->mark.time_ms = q->mark.time_ms != 0 ? q->mark.time_ms : wall;
		if (q->mark.generation == 0) {
			q->mark.generation =
			    primary_next_generation(k->agent, k->cut->name);
		}
		keeper_prepare(k, prepared_cb);
	} else if (r->denied) {
		note_unmarked(k, q->side, "read", q->unmarked);
		keeper_end(k, &no_error);
	} else {
		k->write = (struct mark_write){.what = MARK_TRY};
		keeper_write(k, q->side);
	}
}

/* ---- READ ---- */

static void cancel_reads(struct keeper *k)
{
	mark_read_cancel(&k->reads[MARK_SOURCE]);
	mark_read_cancel(&k->reads[MARK_TARGET]);
}

static void deadline_fire(struct sched_timer *t)
{
	cancel_reads(kv_container_of(t, struct keeper, timer));
}

static bool is_reading(const struct keeper *k)
{
	return k->reads[MARK_SOURCE].busy || k->reads[MARK_TARGET].busy;
}

static void read_cb(struct mark_read *r)
{
	struct keeper *k = r->data;

	if (r->err.status == KV_CANCELED) {
		(void)kv_fail(&r->err, KV_TIMED_OUT, "timed out");
	}
	if (is_reading(k)) {
		if (r->side == k->needed && !k->stopped) {
			sched_timer_start(sched_of(k), &k->timer, OTHER_MS);
		}
		return;
	}
	sched_timer_stop(&k->timer);
	if (k->stopped || k->again) {
		keeper_end(k, &no_error);
		return;
	}
	if (k->ask != NULL) {
		k->ask->old_answers =
		    k->reads[mark_other(k->needed)].err.status == KV_OK;
	}
	decide(k);
}

/* Takes over the route's settings, unless they are the same as before. */
static int take_conf(struct keeper *k, const struct agent_route *r,
		     struct kv_err *err)
{
	const struct store_registry *registry = k->agent->p.registry;
	char *filters = NULL;
	int status = KV_OK;

	if (k->stores == NULL || !conf_route_eq(&k->conf, &r->conf)) {
		close_stores(k);
		conf_route_copy(&r->conf, &k->conf);
		for (int side = MARK_SOURCE;
		     status == KV_OK && side <= MARK_TARGET; side++) {
			status =
			    store_name(registry,
				       side == MARK_SOURCE ? k->conf.source
							   : k->conf.target,
				       &k->named[side], err);
		}
		if (status == KV_OK) {
			agent_marks_init(&k->at, k->agent, &k->conf,
					 k->named[MARK_SOURCE],
					 k->named[MARK_TARGET]);
			route_fingerprint(&k->conf, k->named[MARK_SOURCE],
					  k->named[MARK_TARGET], &k->stores,
					  &filters);
		}
		kv_free(filters);
	}
	if (status == KV_OK) {
		agent_marks_update(&k->at, &k->conf);
	}
	return status;
}

/* The route that runs knows the identities of its stores. */
static void take_identities(struct keeper *k)
{
	bool back = state_cut_runs_back(&k->cut->row);
	const struct agent_route *r =
	    agent_find(k->agent, back ? k->cut->back : k->cut->name);

	for (int side = MARK_SOURCE; r != NULL && side <= MARK_TARGET; side++) {
		const char *identity =
		    r->at.marks.identity[back ? 1 - side : side];

		if (identity[0] != '\0') {
			memcpy(k->at.marks.identity[side], identity,
			       STORE_IDENTITY_MAX);
		}
	}
}

static void begin_round(struct sched_timer *t)
{
	struct keeper *k = kv_container_of(t, struct keeper, timer);
	const struct agent_route *r = agent_find(k->agent, k->cut->name);
	struct list *first = list_first(&k->asks);
	struct kv_err err = {0};
	bool both;

	k->busy = true;
	k->again = false;
	k->ask = first == NULL
		     ? NULL
		     : kv_container_of(first, struct primary_ask, link);
	if (k->cut->forgotten && k->ask == NULL) {
		keeper_take(k, MARK_SOURCE, NULL);
		return;
	}
	if (r == NULL) {
		(void)kv_fail(&err, KV_CANCELED, "route %s no longer exists",
			      k->cut->name);
		if (k->ask != NULL && k->ask->unsure) {
			retry(k, &err); /* until a reload brings it back */
		} else {
			give_up(k, &err);
		}
		return;
	}
	if (take_conf(k, r, &err) != KV_OK) {
		retry(k, &err);
		return;
	}
	take_identities(k);
	k->needed = k->ask != NULL     ? k->ask->side
		    : k->cut->row.back ? MARK_SOURCE
				       : MARK_TARGET;
	/* Read only the needed side while writers wait for a switch, and after
	 * --finish. */
	both = k->ask != NULL ? k->ask->what != PRIMARY_SWITCH &&
				    k->ask->what != PRIMARY_PLEDGE
			      : !is_final(k);
	for (int side = MARK_SOURCE; side <= MARK_TARGET; side++) {
		k->reads[side] =
		    (struct mark_read){.marks = &k->at.marks,
				       .side = (enum mark_side)side,
				       .data = k};
		if (both || side == (int)k->needed) {
			k->reads[side].cb = read_cb;
			(void)!mark_read_start(&k->reads[side]);
		}
	}
	k->timer.fire = deadline_fire;
	sched_timer_start(sched_of(k), &k->timer,
			  k->reads[k->needed].busy ? READ_MS : OTHER_MS);
	if (!is_reading(k)) {
		read_cb(&k->reads[k->needed]);
	}
}

/* ---- from outside ---- */

void keeper_wake(struct agent_cut *cut, struct agent *a)
{
	struct keeper *k = cut->keeper;

	if (k == NULL) {
		k = kv_malloc(sizeof *k);
		*k = (struct keeper){.agent = a, .cut = cut};
		list_init(&k->asks);
		conf_route_init(&k->conf);
		cut->keeper = k;
	}
	if (!k->busy && !a->stopping) {
		rest(k, 0);
	}
}

void primary_wake(struct agent_route *r)
{
	struct agent *a = r->agent;

	if (a->p.reload && !a->p.idle) {
		keeper_wake(agent_need_cut(a, agent_base_name(a, r->conf.name)),
			    a);
	}
}

int primary_ask(struct agent *a, const char *name, struct primary_ask *q,
		struct kv_err *err)
{
	struct agent_cut *cut;
	struct keeper *k;

	if (a->stopping) {
		return kv_fail(err, KV_CANCELED, "the agent is shutting down");
	}
	cut = agent_need_cut(a, name);
	keeper_wake(cut, a);
	k = cut->keeper;
	q->began_ms = sched_now(agent_sched(a));
	list_init(&q->link);
	list_push_back(&k->asks, &q->link);
	if (k->ask == NULL && is_reading(k)) {
		k->again = true;
		cancel_reads(k);
	}
	return KV_OK;
}

void primary_abandon(struct agent *a, const char *name, struct primary_ask *q)
{
	struct keeper *k = agent_find_record(a, name)->keeper;

	PRE(q->what == PRIMARY_LOOK);
	list_remove(&q->link);
	if (k->ask == q) {
		k->ask = NULL;
		k->again = true;
		cancel_reads(k);
	}
}

uint64_t primary_next_generation(struct agent *a, const char *name)
{
	const struct keeper *k = agent_find_record(a, name)->keeper;

	return KV_MAX(sched_wall(sched_of(k)), k->highest + 1);
}

void primary_stop_all(struct agent *a)
{
	struct kv_err err = {0};

	(void)kv_fail(&err, KV_CANCELED, "the agent is shutting down");
	for (struct agent_cut *c = NULL; (c = agent_next_cut(a, c)) != NULL;) {
		struct keeper *k = c->keeper;
		struct list *first;
		bool was_waiting;

		if (k == NULL) {
			continue;
		}
		was_waiting = sched_timer_running(&k->timer) && !is_reading(k);
		k->stopped = true;
		k->ask = NULL;
		sched_timer_stop(&k->timer);
		while ((first = list_first(&k->asks)) != NULL) {
			answer(kv_container_of(first, struct primary_ask, link),
			       &err);
		}
		cancel_reads(k);
		mark_write_cancel(&k->write);
		if (!k->busy || was_waiting) {
			close_stores(k);
		}
	}
}

void primary_free_all(struct agent *a)
{
	for (struct agent_cut *c = NULL; (c = agent_next_cut(a, c)) != NULL;) {
		kv_free(c->keeper);
	}
}

bool primary_status_of(const struct state_cut *row, struct primary_status *out)
{
	struct mark mark = agent_row_mark(row);

	*out = (struct primary_status){.side = row->back ? MARK_SOURCE
							 : MARK_TARGET,
				       .way = mark.way,
				       .since_ms = mark.time_ms,
				       .generation = mark.generation};
	return mark.there;
}

bool agent_primary(const struct agent_route *r, struct primary_status *out)
{
	const struct agent_cut *cut = agent_find_record(r->agent, r->conf.name);
	const struct keeper *k = cut == NULL ? NULL : cut->keeper;

	if (cut == NULL || !primary_status_of(&cut->row, out)) {
		return false;
	}
	out->unmarked =
	    k == NULL || k->unmarked[0] == '\0' ? NULL : k->unmarked;
	out->old_asked = k != NULL && out->way != MARK_FINISHED &&
			 k->asked[mark_other(out->side)];
	out->old_answers = out->old_asked && k->answers[mark_other(out->side)];
	return true;
}

bool agent_is_settled(const struct agent_route *r)
{
	const struct agent_cut *cut = agent_find_record(r->agent, r->conf.name);

	if (cut != NULL && cut->keeper != NULL &&
	    (!cut->keeper->settled || cut->keeper->undecided)) {
		return false;
	}
	if (!agent_leads(r)) {
		return cut != NULL && cut->keeper != NULL &&
		       cut->keeper->answers[MARK_TARGET];
	}
	return r->cut || (r->at.marks.checked && !r->at.marks.cut);
}
