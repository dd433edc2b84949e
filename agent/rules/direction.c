/* direction.c: see direction.h. */
#include "agent/rules/direction.h"

struct choice {
	enum direction_action action;
	enum mark_side side;
	const struct mark *mark;
};

static bool is_pending(const struct mark *m)
{
	return m->there && m->way == MARK_PENDING;
}

/* Does it record a switch that has happened? */
static bool is_switch(const struct mark *m)
{
	return m->there && m->way != MARK_PENDING;
}

static uint64_t generation_of(const struct mark *m)
{
	return m->there ? m->generation : 0;
}

static bool outranks(const struct mark *a, const struct mark *b)
{
	return a->there && a->generation > generation_of(b);
}

static uint64_t highest_at(const struct direction_side *s)
{
	return KV_MAX(generation_of(s->mark), generation_of(s->record));
}

/* ---- which direction runs ---- */

/* The mark or the record, whichever counts at this side. */
static const struct mark *newest_at(const struct direction_side *s)
{
	if (!s->record->there) {
		return s->mark;
	}
	if (!s->mark->there || outranks(s->record, s->mark)) {
		return s->record;
	}
	/* The record of a group's switch is saved before its pending marks are
	 * replaced. */
	if (is_pending(s->mark) && !outranks(s->mark, s->record)) {
		return s->record;
	}
	return s->mark;
}

static void find_flow(const struct direction_in *in, struct direction_out *out)
{
	const struct mark *source = newest_at(&in->side[MARK_SOURCE]);
	const struct mark *target = newest_at(&in->side[MARK_TARGET]);
	bool source_wins = outranks(source, target);

	out->newest = source_wins ? source : target;
	if (is_pending(out->newest)) {
		out->flow = DIRECTION_UNDECIDED;
	} else if (target->there && !source_wins) {
		out->flow = DIRECTION_CUT;
	} else if (in->awaits_rejoin && source->there &&
		   source->way == MARK_WAITING) {
		out->flow = DIRECTION_AWAITS_REJOIN;
		out->newest = source;
	} else {
		out->flow = DIRECTION_RUNS;
	}
}

/* ---- a switch that was made elsewhere ---- */

/* Makes `m` the choice if it is a newer switch of exactly these two trees. */
static void consider(struct choice *best, enum mark_side side,
		     const struct mark *m)
{
	if (is_switch(m) && m->exact &&
	    (best->mark == NULL || outranks(m, best->mark))) {
		best->side = side;
		best->mark = m;
	}
}

/* Finds a switch that is newer than the route's own record. Of equal ones, a
 * record wins over a mark, and the source over the target. */
static bool find_news(const struct direction_in *in, struct choice *news)
{
	const struct direction_side *source = &in->side[MARK_SOURCE];
	const struct direction_side *target = &in->side[MARK_TARGET];
	const struct mark *known = NULL;

	*news = (struct choice){.action = ACTION_FOLLOW};
	consider(news, MARK_SOURCE, source->record);
	consider(news, MARK_TARGET, target->record);
	if (in->owns_record) {
		known = news->mark;
	}
	consider(news, MARK_SOURCE, source->mark);
	consider(news, MARK_TARGET, target->mark);
	return in->may_follow && news->mark != known;
}

/* ---- pending marks ---- */

/* Finds a pending mark that no record has decided, and what to do about it. */
static bool find_pending(const struct direction_in *in, struct choice *pending)
{
	const struct direction_side *source = &in->side[MARK_SOURCE];
	const struct direction_side *target = &in->side[MARK_TARGET];
	enum mark_side side =
	    outranks(source->mark, target->mark) ? MARK_SOURCE : MARK_TARGET;
	const struct mark *m = in->side[side].mark;

	if (!is_pending(m) || !m->exact) {
		return false;
	}
	if (!outranks(m, source->record) || !outranks(m, target->record)) {
		return false;
	}
	*pending = (struct choice){.side = side, .mark = m};
	if (in->verdict.generation != m->generation) {
		pending->action = ACTION_INQUIRE;
	} else if (in->verdict.switched) {
		pending->action = ACTION_COMPLETE;
	} else {
		pending->action = ACTION_WITHDRAW;
	}
	return true;
}

/* --finish gives a mark a new generation, but keeps its time. */
static bool completes(const struct mark *m, const struct mark *pending)
{
	return is_switch(m) && (m->generation == pending->generation ||
				m->time_ms == pending->time_ms);
}

/* ---- the requests ---- */

static enum direction_action to_keep(const struct direction_in *in)
{
	const struct direction_side *s = &in->side[in->needed];
	bool expects_mark = in->owns_record && s->record->there;

	if (s->answer == DIRECTION_SILENT) {
		return ACTION_NO_ANSWER;
	}
	if (expects_mark && s->answer == DIRECTION_DENIED) {
		return ACTION_UNREADABLE;
	}
	if (is_switch(s->mark) && s->mark->generation >= in->own_generation) {
		return ACTION_IN_PLACE;
	}
	return expects_mark && in->may_restore ? ACTION_RESTORE : ACTION_NONE;
}

static enum direction_action to_look(const struct direction_in *in)
{
	enum direction_answer answer = in->side[in->needed].answer;

	if (answer == DIRECTION_SILENT) {
		return ACTION_NO_ANSWER;
	}
	return answer == DIRECTION_DENIED ? ACTION_UNREADABLE : ACTION_TRY;
}

static enum direction_action to_switch(const struct direction_in *in)
{
	enum direction_answer answer = in->side[in->needed].answer;

	/* --finish moves no writers, so its mark can be written later. */
	if (answer == DIRECTION_SILENT && in->asked->way != MARK_FINISHED) {
		return ACTION_NO_ANSWER;
	}
	return answer == DIRECTION_ANSWERED ? ACTION_MARK : ACTION_OMIT_MARK;
}

static enum direction_action to_report(const struct direction_in *in)
{
	const struct direction_side *s = &in->side[in->needed];

	if (completes(s->record, in->asked) || completes(s->mark, in->asked)) {
		return ACTION_REPORT_SWITCHED;
	}
	return s->answer == DIRECTION_SILENT ? ACTION_NO_ANSWER
					     : ACTION_REPORT_NOT_SWITCHED;
}

/* Deletes the older mark first, so that a kill in between changes nothing. */
static struct choice to_forget(const struct direction_in *in)
{
	const struct direction_side *source = &in->side[MARK_SOURCE];
	const struct direction_side *target = &in->side[MARK_TARGET];

	if (source->answer == DIRECTION_SILENT) {
		return (struct choice){ACTION_NO_ANSWER, MARK_SOURCE, NULL};
	}
	if (target->answer == DIRECTION_SILENT) {
		return (struct choice){ACTION_NO_ANSWER, MARK_TARGET, NULL};
	}
	if (source->mark->there &&
	    (!target->mark->there || outranks(target->mark, source->mark))) {
		return (struct choice){ACTION_DELETE, MARK_SOURCE,
				       source->mark};
	}
	if (target->mark->there) {
		return (struct choice){ACTION_DELETE, MARK_TARGET,
				       target->mark};
	}
	return (struct choice){ACTION_FORGET_RECORD, MARK_SOURCE, NULL};
}

static struct choice choose(const struct direction_in *in)
{
	struct choice found, asked = {.side = in->needed};

	if (in->request == PRIMARY_FORGET) {
		return to_forget(in);
	}
	if (in->request == PRIMARY_KEEP && find_pending(in, &found)) {
		return found;
	}
	if (find_news(in, &found)) {
		return found;
	}
	if (in->request == PRIMARY_KEEP) {
		asked.action = to_keep(in);
	} else if (in->request == PRIMARY_LOOK) {
		asked.action = to_look(in);
	} else if (in->request == PRIMARY_INQUIRE) {
		asked.action = to_report(in);
	} else {
		asked.action = to_switch(in);
	}
	return asked;
}

struct direction_out direction(const struct direction_in *in)
{
	struct choice choice = choose(in);
	struct direction_out out = {
	    .highest = KV_MAX(highest_at(&in->side[MARK_SOURCE]),
			      highest_at(&in->side[MARK_TARGET])),
	    .action = choice.action,
	    .side = choice.side,
	    .mark = choice.mark};

	find_flow(in, &out);
	POST(out.flow == DIRECTION_RUNS || out.newest->there);
	return out;
}
