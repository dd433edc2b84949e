/* direction.c: which direction runs between two stores, and which primary
 * mark or notice is to be written. */
#include "agent/rules/switch/direction.h"

static const struct mark none;

/* A mark, notice or cut row, and the side that it makes primary. */
struct decision {
	enum mark_side side;
	const struct mark *mark;
};

struct choice {
	enum direction_action action;
	enum mark_side side;
	const struct mark *mark;
};

static bool is_pending(const struct mark *m)
{
	return m->there && m->way == MARK_PENDING;
}

static bool is_forgotten(const struct mark *m)
{
	return m->there && m->way == MARK_FORGOTTEN;
}

/* Does it record a switch that has happened? */
static bool is_switch(const struct mark *m)
{
	return m->there && !is_pending(m) && !is_forgotten(m);
}

static uint64_t generation_of(const struct mark *m)
{
	return m->there ? m->generation : 0;
}

/* Orders the ways within one generation. A cut row is saved before its pending
 * mark is replaced, --forget voids only what is older, and a way back that has
 * stopped at one agent must not run at another. */
static int weight_of(const struct mark *m)
{
	if (!is_switch(m)) {
		return 0;
	}
	return m->way == MARK_RUNNING ? 1 : 2;
}

static bool outranks(const struct mark *a, const struct mark *b)
{
	if (!a->there || !b->there) {
		return a->there;
	}
	if (a->generation != b->generation) {
		return a->generation > b->generation;
	}
	return weight_of(a) > weight_of(b);
}

/* Of equal ones, the first. */
static const struct mark *newer(const struct mark *a, const struct mark *b)
{
	return outranks(b, a) ? b : a;
}

static struct decision newer_decision(struct decision a, struct decision b)
{
	return outranks(b.mark, a.mark) ? b : a;
}

/* ---- what is known of the route's own two trees ---- */

static const struct mark *mark_at(const struct direction_in *in,
				  enum mark_side side)
{
	return &in->side[side].found->mark;
}

/* Has this side forgotten a switch to some store since the other side got its
 * mark, and no notice of the other side itself? A backup is often restored at a
 * new address, and its mark cannot tell. */
static bool may_have_forgotten(const struct direction_in *in,
			       enum mark_side side)
{
	const struct mark_findings *found = in->side[side].found;
	const struct mark *mark = mark_at(in, mark_other(side));

	return !found->notice.there && mark->there &&
	       outranks(&found->forgotten, mark);
}

static const struct mark *notice_at(const struct direction_in *in,
				    enum mark_side side)
{
	const struct mark_findings *found = in->side[side].found;
	uint64_t switch_ms = mark_at(in, mark_other(side))->time_ms;

	if (may_have_forgotten(in, side) &&
	    found->forgotten.undone_ms == switch_ms) {
		return &found->forgotten;
	}
	return &found->notice;
}

static struct decision best_cut_row(const struct direction_in *in)
{
	return newer_decision(
	    (struct decision){MARK_SOURCE, in->side[MARK_SOURCE].cut_row},
	    (struct decision){MARK_TARGET, in->side[MARK_TARGET].cut_row});
}

/* The last switch or --forget. Of equal ones, a cut row wins over a mark, a
 * mark over a notice, and the source over the target. */
static struct decision last_decision(const struct direction_in *in)
{
	struct decision last = best_cut_row(in);

	for (enum mark_side s = MARK_SOURCE; s <= MARK_TARGET; s++) {
		if (!is_pending(mark_at(in, s))) {
			last = newer_decision(
			    last, (struct decision){s, mark_at(in, s)});
		}
	}
	for (enum mark_side s = MARK_SOURCE; s <= MARK_TARGET; s++) {
		last = newer_decision(
		    last, (struct decision){s, notice_at(in, mark_other(s))});
	}
	return last;
}

/* Has --forget made it void? */
static bool is_void(const struct direction_in *in, const struct mark *m)
{
	for (enum mark_side s = MARK_SOURCE; s <= MARK_TARGET; s++) {
		const struct mark *cut_row = in->side[s].cut_row;
		const struct mark *notice = notice_at(in, s);

		if (is_forgotten(cut_row) && !outranks(m, cut_row)) {
			return true;
		}
		if (is_forgotten(notice) && !outranks(m, notice)) {
			return true;
		}
	}
	return false;
}

/* With `ha`, versions up to 1.1 stored --forget as a switch to the source. No
 * other switch has a way back that runs from no index. */
static bool is_forget_with_ha(const struct decision *d)
{
	return d->mark->there && d->side == MARK_SOURCE &&
	       d->mark->way == MARK_RUNNING && d->mark->index == 0;
}

/* The generation of the last decision if that was a --forget, or else 0. */
static uint64_t last_forget(const struct direction_in *in)
{
	struct decision last = last_decision(in);

	if (is_forgotten(last.mark) || is_forget_with_ha(&last)) {
		return last.mark->generation;
	}
	return 0;
}

/* ---- which direction runs ---- */

/* The newest reason why this side is primary. */
static const struct mark *newest_for(const struct direction_in *in,
				     enum mark_side side)
{
	const struct mark *own = mark_at(in, side);

	own = newer(own, notice_at(in, mark_other(side)));
	own = newer(own, in->side[side].cut_row);
	if (is_void(in, own)) {
		own = &none;
	}
	return newer(own, &in->side[side].found->near);
}

/* What could say that the target is primary, if it were understood. */
static const struct mark *find_not_understood(const struct direction_in *in)
{
	return newer(&in->side[MARK_TARGET].found->not_understood[MARK_PRIMARY],
		     &in->side[MARK_SOURCE].found->not_understood[MARK_NOTICE]);
}

/* A switch to `side` has left out a subtree, which the route has since taken
 * in. May that subtree's primary be the other side? The switch then cannot
 * overrule the subtree's own mark, although it is newer. */
static bool is_split(const struct direction_in *in, enum mark_side side)
{
	const struct mark_findings *here = in->side[side].found;
	const struct mark_findings *there = in->side[mark_other(side)].found;
	bool has_grown = here->mark.lists_removed_exclude ||
			 there->notice.lists_removed_exclude;

	return has_grown && there->near.is_inner &&
	       outranks(&there->near, &here->near);
}

/* Of two switches with one generation, the target's counts. But a failover is
 * newer than a cutover or a rejoin of its generation: those read both stores,
 * and would have seen it. */
static bool is_tie(const struct mark *source, const struct mark *target)
{
	if (source->way == MARK_WAITING && target->way == MARK_RUNNING) {
		return false;
	}
	return is_switch(source) && is_switch(target) &&
	       source->generation == target->generation;
}

static void find_flow(const struct direction_in *in, struct direction_out *out)
{
	const struct mark *source = newest_for(in, MARK_SOURCE);
	const struct mark *target = newest_for(in, MARK_TARGET);
	bool source_wins = !is_tie(source, target) && outranks(source, target);

	out->newest = source_wins ? source : target;
	if (is_pending(out->newest)) {
		out->flow = DIRECTION_UNDECIDED;
	} else if (target->there && !source_wins) {
		out->flow = DIRECTION_CUT;
	} else if (is_split(in, MARK_SOURCE)) {
		out->flow = DIRECTION_CUT;
		out->newest = &in->side[MARK_TARGET].found->near;
	} else if (find_not_understood(in)->there) {
		out->flow = DIRECTION_NOT_UNDERSTOOD;
		out->newest = find_not_understood(in);
	} else if (in->needs_switch && !source->there) {
		out->flow = DIRECTION_LACKS_SWITCH;
	} else if (in->awaits_rejoin && source->there &&
		   source->way == MARK_WAITING) {
		out->flow = DIRECTION_AWAITS_REJOIN;
	} else {
		out->flow = DIRECTION_RUNS;
	}
}

/* A stranger's mark is out of date once its tree has handed over, or a newer
 * decision has been made about the route's own trees. */
static const struct mark *stranger_at(const struct direction_in *in,
				      enum mark_side side)
{
	const struct mark_findings *found = in->side[side].found;
	const struct mark *stranger = &found->stranger;
	const struct mark *last = last_decision(in).mark;

	if (found->handed_over > stranger->generation) {
		return &none;
	}
	if (last->there && last->generation >= stranger->generation) {
		return &none;
	}
	return stranger;
}

/* ---- a switch that was made elsewhere ---- */

/* The cut row of a route that runs cannot say that its way back is finished.
 * Such a mark comes from a route in the other direction. */
static bool is_saved(const struct direction_in *in, struct decision last)
{
	const struct mark *cut_row = in->side[MARK_SOURCE].cut_row;

	if (last.mark == best_cut_row(in).mark) {
		return true;
	}
	return last.side == MARK_SOURCE && last.mark->way == MARK_FINISHED &&
	       is_switch(cut_row) &&
	       cut_row->generation >= last.mark->generation;
}

/* May the store that `d` makes primary have been restored from a backup, of an
 * earlier rehearsal or of a target that the route has left? No ledger would
 * show a way back what it has lost. */
static bool may_be_from_backup(const struct direction_in *in, struct decision d)
{
	bool was_left = d.side == MARK_TARGET && !in->owns_cut_row &&
			in->former_generation != 0 &&
			d.mark->generation <= in->former_generation;
	bool may_be_forgotten = d.mark == mark_at(in, d.side) &&
				may_have_forgotten(in, mark_other(d.side));

	return was_left || may_be_forgotten;
}

/* Finds a decision that is newer than the route's own cut row. */
static bool find_news(const struct direction_in *in, struct choice *news)
{
	struct decision last = last_decision(in);
	bool is_known = in->owns_cut_row && is_saved(in, last);

	*news = (struct choice){ACTION_FOLLOW, last.side, last.mark};
	if (last.mark->way == MARK_RUNNING && may_be_from_backup(in, last)) {
		news->action = ACTION_ADOPT;
	}
	return in->may_follow && last.mark->there && !is_known;
}

/* Finds the mark that a rejoin takes for that of the route's own switch. */
static bool find_stranger(const struct direction_in *in, struct choice *found)
{
	const struct mark *stranger = stranger_at(in, in->needed);

	*found = (struct choice){ACTION_ADOPT, in->needed, stranger};
	return in->adopts && in->may_follow && stranger->there;
}

/* ---- pending marks ---- */

/* Finds a pending mark that nothing has decided, and what to do about it. */
static bool find_pending(const struct direction_in *in, struct choice *pending)
{
	struct decision newest = newer_decision(
	    (struct decision){MARK_TARGET, mark_at(in, MARK_TARGET)},
	    (struct decision){MARK_SOURCE, mark_at(in, MARK_SOURCE)});
	const struct mark *m = newest.mark;

	if (!is_pending(m) || !outranks(m, last_decision(in).mark)) {
		return false;
	}
	*pending = (struct choice){.side = newest.side, .mark = m};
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

/* Is a notice of this generation to be written at the side now? */
static bool needs_notice(const struct direction_in *in, enum mark_side side,
			 uint64_t generation)
{
	const struct mark *notice = &in->side[side].found->notice;

	if (in->side[side].answer != DIRECTION_ANSWERED ||
	    !in->may_notify[side]) {
		return false;
	}
	return !notice->there || notice->generation < generation;
}

/* What the cut row asks of the store that it makes primary. */
static enum direction_action to_keep_mark(const struct direction_in *in)
{
	const struct direction_side *s = &in->side[in->needed];
	const struct mark *mark = &s->found->mark;

	if (s->answer == DIRECTION_SILENT) {
		return ACTION_NO_ANSWER;
	}
	if (!in->owns_cut_row || !is_switch(s->cut_row)) {
		return ACTION_NONE;
	}
	if (s->answer == DIRECTION_DENIED) {
		return ACTION_UNREADABLE;
	}
	if (is_switch(mark) && mark->generation >= s->cut_row->generation) {
		return ACTION_IN_PLACE;
	}
	if (s->found->not_understood[MARK_PRIMARY].there) {
		return ACTION_NOT_UNDERSTOOD;
	}
	return in->may_restore ? ACTION_RESTORE : ACTION_NONE;
}

/* An exclude that the route has lost leaves the mark, and the notice lists what
 * the mark does. But while the tree is split, the old list protects it. */
static bool find_amendment(const struct direction_in *in, struct choice *found)
{
	enum mark_side old = mark_other(in->needed);
	const struct mark *mark = mark_at(in, in->needed);
	const struct mark *notice = &in->side[old].found->notice;

	if (is_split(in, in->needed)) {
		return false;
	}
	if (mark->lists_removed_exclude && !in->keeps_list) {
		*found = (struct choice){ACTION_AMEND, in->needed, mark};
		return in->may_amend[in->needed];
	}
	if (in->side[old].answer != DIRECTION_ANSWERED || !is_switch(notice) ||
	    notice->generation != mark->generation) {
		return false;
	}
	*found = (struct choice){ACTION_AMEND, old, notice};
	return in->may_amend[old] &&
	       !excludes_eq(notice->excludes, mark->excludes);
}

/* The mark comes first, and then the notices. */
static struct choice to_keep(const struct direction_in *in)
{
	const struct mark *cut_row = in->side[in->needed].cut_row;
	struct choice for_mark = {to_keep_mark(in), in->needed, NULL};
	struct choice amendment;

	if (for_mark.action == ACTION_IN_PLACE &&
	    find_amendment(in, &amendment)) {
		return amendment;
	}
	if (for_mark.action == ACTION_RESTORE || !in->owns_cut_row ||
	    !cut_row->there) {
		return for_mark;
	}
	for (enum mark_side s = MARK_SOURCE; s <= MARK_TARGET; s++) {
		bool gets_notice = s != in->needed || is_forgotten(cut_row);

		if (gets_notice && needs_notice(in, s, cut_row->generation)) {
			return (struct choice){ACTION_NOTIFY, s, cut_row};
		}
	}
	return for_mark;
}

static enum direction_action to_look(const struct direction_in *in)
{
	const struct direction_side *s = &in->side[in->needed];

	if (s->answer == DIRECTION_SILENT) {
		return ACTION_NO_ANSWER;
	}
	if (s->found->not_understood[MARK_PRIMARY].there) {
		return ACTION_NOT_UNDERSTOOD;
	}
	return s->answer == DIRECTION_DENIED ? ACTION_UNREADABLE : ACTION_TRY;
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

	if (completes(s->cut_row, in->asked) ||
	    completes(&s->found->mark, in->asked) ||
	    completes(notice_at(in, mark_other(in->needed)), in->asked)) {
		return ACTION_REPORT_SWITCHED;
	}
	return s->answer == DIRECTION_SILENT ? ACTION_NO_ANSWER
					     : ACTION_REPORT_NOT_SWITCHED;
}

/* It would keep the route cut, or be in the way of a notice. */
static bool find_not_understood_to_forget(const struct direction_in *in,
					  struct choice *found)
{
	const struct mark *at_target =
	    &in->side[MARK_TARGET].found->not_understood[MARK_NOTICE];
	const struct mark *mark = newer(find_not_understood(in), at_target);
	bool is_at_target = mark == at_target || mark->kind == MARK_PRIMARY;

	*found =
	    (struct choice){ACTION_NOT_UNDERSTOOD,
			    is_at_target ? MARK_TARGET : MARK_SOURCE, mark};
	return mark->there;
}

/* The marks go first, so that nothing has changed if that is denied. The older
 * one goes before the newer one, so that a kill in between changes nothing. */
static struct choice to_forget(const struct direction_in *in)
{
	const struct mark *source = mark_at(in, MARK_SOURCE);
	const struct mark *target = mark_at(in, MARK_TARGET);
	bool has_begun = in->asked->there;
	struct choice news;

	for (enum mark_side s = MARK_SOURCE; s <= MARK_TARGET; s++) {
		if (in->side[s].answer == DIRECTION_SILENT) {
			return (struct choice){ACTION_NO_ANSWER, s, NULL};
		}
	}
	if (find_not_understood_to_forget(in, &news)) {
		return news;
	}
	if (has_begun && find_news(in, &news) &&
	    outranks(news.mark, in->asked)) {
		return news;
	}
	if (source->there && (!target->there || outranks(target, source))) {
		return (struct choice){ACTION_DELETE, MARK_SOURCE, source};
	}
	if (target->there) {
		return (struct choice){ACTION_DELETE, MARK_TARGET, target};
	}
	/* Even if no switch shows, a killed command's mark may be on its way.
	 */
	for (enum mark_side s = MARK_SOURCE; s <= MARK_TARGET; s++) {
		uint64_t generation =
		    has_begun ? in->asked->generation : UINT64_MAX;

		if (needs_notice(in, s, generation)) {
			return (struct choice){ACTION_NOTIFY, s, in->asked};
		}
	}
	return (struct choice){ACTION_FORGET_CUT_ROW, MARK_SOURCE, in->asked};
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
	if (find_news(in, &found) || find_stranger(in, &found)) {
		return found;
	}
	if (in->request == PRIMARY_KEEP) {
		return to_keep(in);
	}
	if (in->request == PRIMARY_LOOK) {
		asked.action = to_look(in);
	} else if (in->request == PRIMARY_INQUIRE) {
		asked.action = to_report(in);
	} else {
		asked.action = to_switch(in);
	}
	return asked;
}

static uint64_t highest_at(const struct direction_side *s)
{
	return KV_MAX(s->found->highest, generation_of(s->cut_row));
}

struct direction_out direction(const struct direction_in *in)
{
	struct choice choice = choose(in);
	struct direction_out out = {
	    .stranger = {stranger_at(in, MARK_SOURCE),
			 stranger_at(in, MARK_TARGET)},
	    .forgotten = last_forget(in),
	    .has_news = last_decision(in).mark->there &&
			!is_saved(in, last_decision(in)),
	    .highest = KV_MAX(highest_at(&in->side[MARK_SOURCE]),
			      highest_at(&in->side[MARK_TARGET])),
	    .action = choice.action,
	    .side = choice.side,
	    .mark = choice.mark};

	find_flow(in, &out);
	POST(out.flow == DIRECTION_RUNS || out.flow == DIRECTION_LACKS_SWITCH ||
	     out.newest->there);
	return out;
}
