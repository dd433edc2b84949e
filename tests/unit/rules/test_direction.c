/* Which direction runs, and what is written: some stories, and the rules that
 * hold for any marks, notices, cut rows, answers and requests. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "agent/rules/switch/direction.h"

#define S MARK_SOURCE
#define T MARK_TARGET
#define ANSWERED DIRECTION_ANSWERED
#define DENIED DIRECTION_DENIED
#define SILENT DIRECTION_SILENT

#define MARK(g, w) \
	{.there = true, .generation = (g), .time_ms = 100 + (g), .way = (w)}
#define RUNNING(g) MARK(g, MARK_RUNNING)
#define WAITING(g) MARK(g, MARK_WAITING)
#define PENDING(g) MARK(g, MARK_PENDING)
#define FORGOTTEN(g) MARK(g, MARK_FORGOTTEN)

/* A store, and the cut row if that makes it primary. */
struct side {
	enum direction_answer answer;
	struct mark_findings has;
	struct mark cut_row;
};

static void set_sides(struct direction_in *in, const struct side *source,
		      const struct side *target)
{
	in->side[S] = (struct direction_side){source->answer, &source->has,
					      &source->cut_row};
	in->side[T] = (struct direction_side){target->answer, &target->has,
					      &target->cut_row};
}

/* ---- stories ---- */

struct story {
	const char *what;
	struct side source, target;
	enum keeper_ask_kind request; /* its side is the target */
	enum direction_flow flow;
	enum direction_action action;
	enum mark_side side;
};

/* clang-format off */
static const struct story stories[] = {
    {"there was never a switch",
     {.answer = ANSWERED}, {.answer = ANSWERED},
     PRIMARY_KEEP, DIRECTION_RUNS, ACTION_NONE, T},
    {"right after a cutover",
     {.answer = ANSWERED},
     {ANSWERED, .has.mark = RUNNING(1), .cut_row = RUNNING(1)},
     PRIMARY_KEEP, DIRECTION_CUT, ACTION_NOTIFY, S},
    {"... and when the old store has its notice",
     {ANSWERED, .has.notice = RUNNING(1)},
     {ANSWERED, .has.mark = RUNNING(1), .cut_row = RUNNING(1)},
     PRIMARY_KEEP, DIRECTION_CUT, ACTION_IN_PLACE, T},
    {"the state file is lost",
     {.answer = ANSWERED}, {ANSWERED, .has.mark = RUNNING(1)},
     PRIMARY_KEEP, DIRECTION_CUT, ACTION_FOLLOW, T},
    {"the primary is wiped",
     {.answer = ANSWERED}, {ANSWERED, .cut_row = RUNNING(1)},
     PRIMARY_KEEP, DIRECTION_CUT, ACTION_RESTORE, T},
    {"both, and only the notice is left",
     {ANSWERED, .has.notice = RUNNING(1)}, {.answer = ANSWERED},
     PRIMARY_KEEP, DIRECTION_CUT, ACTION_FOLLOW, T},
    {"the primary is dead",
     {ANSWERED, .has.notice = RUNNING(1)}, {SILENT, .cut_row = RUNNING(1)},
     PRIMARY_KEEP, DIRECTION_CUT, ACTION_NO_ANSWER, T},
    {"only the state file may know of the switch",
     {.answer = DENIED}, {DENIED, .cut_row = RUNNING(1)},
     PRIMARY_KEEP, DIRECTION_CUT, ACTION_UNREADABLE, T},
    {"another agent has switched back",
     {ANSWERED, .has.mark = RUNNING(2)},
     {ANSWERED, .has.mark = RUNNING(1), .cut_row = RUNNING(1)},
     PRIMARY_KEEP, DIRECTION_RUNS, ACTION_FOLLOW, S},
    {"... and then the source has died",
     {.answer = SILENT},
     {ANSWERED, .has = {.mark = RUNNING(1), .notice = RUNNING(2)}},
     PRIMARY_KEEP, DIRECTION_RUNS, ACTION_FOLLOW, S},
    {"another agent has failed back",
     {ANSWERED, .has.mark = WAITING(2)},
     {ANSWERED, .has.mark = RUNNING(1), .cut_row = RUNNING(1)},
     PRIMARY_SWITCH, DIRECTION_AWAITS_REJOIN, ACTION_FOLLOW, S},
    {"... with the generation of a rejoin that it could not read",
     {ANSWERED, .has.mark = WAITING(2)},
     {ANSWERED, .has.mark = RUNNING(2), .cut_row = RUNNING(2)},
     PRIMARY_KEEP, DIRECTION_AWAITS_REJOIN, ACTION_FOLLOW, S},
    {"... or of another failover",
     {ANSWERED, .has.mark = WAITING(2)},
     {ANSWERED, .has.mark = WAITING(2), .cut_row = WAITING(2)},
     PRIMARY_LOOK, DIRECTION_CUT, ACTION_TRY, T},
    {"a group's cutover was interrupted",
     {.answer = ANSWERED}, {ANSWERED, .has.mark = PENDING(1)},
     PRIMARY_KEEP, DIRECTION_UNDECIDED, ACTION_INQUIRE, T},
    {"... after the records were saved",
     {.answer = ANSWERED},
     {ANSWERED, .has.mark = PENDING(1), .cut_row = RUNNING(1)},
     PRIMARY_KEEP, DIRECTION_CUT, ACTION_RESTORE, T},
    {"a failover needs no source",
     {.answer = SILENT}, {.answer = ANSWERED},
     PRIMARY_SWITCH, DIRECTION_RUNS, ACTION_MARK, T},
    {"a switch without the right to read marks",
     {.answer = ANSWERED}, {.answer = DENIED},
     PRIMARY_SWITCH, DIRECTION_RUNS, ACTION_OMIT_MARK, T},
    {"--forget needs both stores",
     {.answer = SILENT},
     {ANSWERED, .has.mark = RUNNING(1), .cut_row = RUNNING(1)},
     PRIMARY_FORGET, DIRECTION_CUT, ACTION_NO_ANSWER, S},
    {"--forget deletes the older mark first",
     {ANSWERED, .has.mark = RUNNING(2), .cut_row = RUNNING(2)},
     {ANSWERED, .has.mark = RUNNING(1)},
     PRIMARY_FORGET, DIRECTION_RUNS, ACTION_DELETE, T},
    {"--forget leaves the mark of other trees, and writes its notice",
     {.answer = ANSWERED}, {ANSWERED, .has.near = RUNNING(1)},
     PRIMARY_FORGET, DIRECTION_CUT, ACTION_NOTIFY, S},
    {"a backup brings back a forgotten mark",
     {ANSWERED, .has.notice = FORGOTTEN(2)},
     {ANSWERED, .has.mark = RUNNING(1), .cut_row = FORGOTTEN(2)},
     PRIMARY_KEEP, DIRECTION_RUNS, ACTION_NOTIFY, T},
    {"a backup brings back a forgotten record",
     {ANSWERED, .has.notice = FORGOTTEN(2)},
     {SILENT, .cut_row = RUNNING(1)},
     PRIMARY_KEEP, DIRECTION_RUNS, ACTION_FOLLOW, T},
    {"... with its store at another address",
     {ANSWERED, .has.forgotten = {.there = true, .generation = 2,
				  .way = MARK_FORGOTTEN, .undone_ms = 101}},
     {ANSWERED, .has.mark = RUNNING(1)},
     PRIMARY_KEEP, DIRECTION_RUNS, ACTION_FOLLOW, T},
    {"... which may be that of an earlier rehearsal",
     {ANSWERED, .has.forgotten = FORGOTTEN(2)},
     {ANSWERED, .has.mark = RUNNING(1)},
     PRIMARY_KEEP, DIRECTION_CUT, ACTION_ADOPT, T},
    {"a rehearsal with a third store was forgotten",
     {ANSWERED, .has = {.notice = RUNNING(1), .forgotten = FORGOTTEN(2)}},
     {ANSWERED, .has.mark = RUNNING(1), .cut_row = RUNNING(1)},
     PRIMARY_KEEP, DIRECTION_CUT, ACTION_IN_PLACE, T},
    {"a mark is damaged",
     {.answer = ANSWERED},
     {ANSWERED, .has.not_understood[MARK_PRIMARY].there = true},
     PRIMARY_LOOK, DIRECTION_NOT_UNDERSTOOD, ACTION_NOT_UNDERSTOOD, T},
    {"a notice is damaged",
     {ANSWERED, .has.not_understood[MARK_NOTICE].there = true},
     {.answer = ANSWERED},
     PRIMARY_KEEP, DIRECTION_NOT_UNDERSTOOD, ACTION_NONE, T},
};
/* clang-format on */

static void test_stories(void **state)
{
	static const struct mark unnumbered = {.way = MARK_RUNNING};

	(void)state;
	for (size_t i = 0; i < KV_COUNT(stories); i++) {
		const struct story *s = &stories[i];
		struct direction_in in = {.awaits_rejoin = true,
					  .request = s->request,
					  .needed = T,
					  .asked = &unnumbered,
					  .owns_cut_row = true,
					  .may_follow = true,
					  .may_restore = true,
					  .may_notify = {true, true}};
		struct direction_out out;

		set_sides(&in, &s->source, &s->target);
		out = direction(&in);
		if (out.flow != s->flow || out.action != s->action ||
		    out.side != s->side) {
			fail_msg("%s: flow %d, action %d at side %d", s->what,
				 out.flow, out.action, out.side);
		}
	}
}

/* The route has left a switch of generation 5 behind with its previous target.
 */
static enum direction_action at_new_target(struct side target)
{
	const struct side source = {.answer = ANSWERED};
	struct direction_in in = {.former_generation = 5,
				  .owns_cut_row = target.cut_row.there,
				  .may_follow = true};

	target.answer = ANSWERED;
	set_sides(&in, &source, &target);
	return direction(&in).action;
}

static void a_former_switch_starts_no_way_back(void **state)
{
	const struct side older = {.has.mark = RUNNING(4)};
	const struct side same = {.has.mark = RUNNING(5)};
	const struct side newer = {.has.mark = RUNNING(6)};
	const struct side rejoined = {.has.mark = RUNNING(5),
				      .cut_row = WAITING(4)};

	(void)state;
	assert_int_equal(at_new_target(older), ACTION_ADOPT);
	assert_int_equal(at_new_target(same), ACTION_ADOPT);
	assert_int_equal(at_new_target(newer), ACTION_FOLLOW);
	assert_int_equal(at_new_target(rejoined), ACTION_FOLLOW);
}

static bool is_in_doubt(struct side source, struct side target)
{
	struct direction_in in = {0};

	source.answer = target.answer = ANSWERED;
	target.has.stranger = (struct mark)RUNNING(5);
	set_sides(&in, &source, &target);
	return direction(&in).stranger[T]->there;
}

static void a_stranger_counts_until_something_newer_does(void **state)
{
	const struct side empty = {0};

	(void)state;
	assert_true(is_in_doubt(empty, empty));
	assert_true(is_in_doubt((struct side){.has.mark = RUNNING(4)}, empty));
	assert_true(is_in_doubt(empty, (struct side){.has.handed_over = 4}));
	assert_false(is_in_doubt(empty, (struct side){.has.handed_over = 6}));
	assert_false(is_in_doubt((struct side){.has.mark = RUNNING(6)}, empty));
	assert_false(is_in_doubt((struct side){.cut_row = RUNNING(6)}, empty));
	assert_false(
	    is_in_doubt(empty, (struct side){.has.notice = RUNNING(6)}));
}

/* ---- any situation ---- */

#define SITUATIONS 50000
/* Only their order matters. A cut row of schema 8 has generation 0. */
#define GENERATIONS 4

static uint64_t seed;

static unsigned pick(unsigned n)
{
	seed = seed * 6364136223846793005U + 1442695040888963407U;
	return (unsigned)((seed >> 33) % n);
}

/* `special` is the way that this sort of mark has beside the usual three. */
static struct mark any_mark(enum way_back_state special)
{
	static char *globs[] = {(char *)"/in/**"};
	unsigned way = pick(4);
	uint64_t generation = 1 + pick(GENERATIONS);
	struct mark mark =
	    MARK(generation, way == 3 ? special : (enum way_back_state)way);

	mark.excludes = (struct excludes){globs, pick(2)};
	mark.lists_removed_exclude = pick(8) == 0;
	return pick(2) == 0 ? mark : (struct mark){0};
}

static void draw(struct side sides[2])
{
	static const enum direction_answer answers[] = {ANSWERED, ANSWERED,
							DENIED, SILENT};
	struct mark cut_row = any_mark(MARK_FORGOTTEN);
	bool is_forgotten = cut_row.way == MARK_FORGOTTEN;

	for (int side = S; side <= T; side++) {
		struct side *s = &sides[side];

		*s = (struct side){.answer = answers[pick(4)]};
		s->has.mark = any_mark(MARK_PENDING);
		s->has.notice = any_mark(MARK_FORGOTTEN);
		if (pick(4) == 0) {
			s->has.near = any_mark(MARK_PENDING);
			s->has.near.is_inner = pick(2) == 0;
		}
	}
	if (!is_forgotten && pick(8) == 0) {
		cut_row.generation = 0;
	}
	sides[pick(2)].cut_row = cut_row;
}

static void print_mark(const char *what, const struct mark *m)
{
	if (m->there) {
		print_error("  %s: generation %d, way %d\n", what,
			    (int)m->generation, m->way);
	}
}

static void report(const struct side sides[2], const char *rule)
{
	for (int side = S; side <= T; side++) {
		print_error("side %d: answer %d\n", side, sides[side].answer);
		print_mark("mark", &sides[side].has.mark);
		print_mark("near", &sides[side].has.near);
		print_mark("notice", &sides[side].has.notice);
		print_mark("record", &sides[side].cut_row);
	}
	fail_msg("not true: %s", rule);
}

#define RULE(condition)                            \
	do {                                       \
		if (!(condition)) {                \
			report(sides, #condition); \
		}                                  \
	} while (0)

static void for_any(void (*check)(struct side sides[2]))
{
	struct side sides[2];

	seed = 1;
	for (unsigned i = 0; i < SITUATIONS; i++) {
		draw(sides);
		check(sides);
	}
}

/* -1: it is not there. */
static int rank(const struct mark *m)
{
	return m->there ? (int)m->generation : -1;
}

static int rank_if(const struct mark *m, enum way_back_state way)
{
	return m->way == way ? rank(m) : -1;
}

static int switch_rank(const struct mark *m)
{
	return m->way == MARK_PENDING || m->way == MARK_FORGOTTEN ? -1
								  : rank(m);
}

static int forgotten_rank(const struct side sides[2])
{
	int best = -1;

	for (int side = S; side <= T; side++) {
		best =
		    KV_MAX(best, rank_if(&sides[side].cut_row, MARK_FORGOTTEN));
		best = KV_MAX(best,
			      rank_if(&sides[side].has.notice, MARK_FORGOTTEN));
	}
	return best;
}

/* Of the newest switch of the two trees to this side that is not forgotten. */
static int rank_for(const struct side sides[2], enum mark_side side)
{
	int best = switch_rank(&sides[side].has.mark);

	best = KV_MAX(best, switch_rank(&sides[side].cut_row));
	best = KV_MAX(best, switch_rank(&sides[mark_other(side)].has.notice));
	return best < forgotten_rank(sides) ? -1 : best;
}

/* Of the newest record with this way that makes the side primary. */
static int rank_of_way(const struct side sides[2], enum mark_side side,
		       enum way_back_state way)
{
	int best = rank_if(&sides[side].has.mark, way);

	best = KV_MAX(best, rank_if(&sides[side].cut_row, way));
	return KV_MAX(best, rank_if(&sides[mark_other(side)].has.notice, way));
}

/* Only a failover can win a tie, and only against a way back that runs. */
static bool may_win_tie(const struct side sides[2], enum mark_side side)
{
	enum mark_side other = mark_other(side);
	int tie = rank_for(sides, side);

	return tie >= 0 && rank_for(sides, other) == tie &&
	       rank_of_way(sides, side, MARK_WAITING) == tie &&
	       rank_of_way(sides, other, MARK_WAITING) < tie &&
	       rank_of_way(sides, other, MARK_FINISHED) < tie;
}

static bool has_only_switches(const struct side sides[2])
{
	for (int side = S; side <= T; side++) {
		if (sides[side].has.near.there ||
		    sides[side].has.mark.way == MARK_PENDING) {
			return false;
		}
	}
	return true;
}

/* ---- ... which direction runs ---- */

static enum direction_flow flow(const struct side *from, const struct side *to,
				bool is_way_back)
{
	struct direction_in in = {.needs_switch = is_way_back};

	set_sides(&in, from, to);
	return direction(&in).flow;
}

static void check_flow(struct side sides[2])
{
	int source = rank_for(sides, S), target = rank_for(sides, T);
	bool runs = flow(&sides[S], &sides[T], false) == DIRECTION_RUNS;
	bool runs_back = flow(&sides[T], &sides[S], true) == DIRECTION_RUNS;

	RULE(!runs || !runs_back);
	if (has_only_switches(sides)) {
		RULE(runs == (target < 0 || source > target) ||
		     may_win_tie(sides, S));
		RULE(runs_back == (target > source) || may_win_tie(sides, T));
	}
	/* --forget has no power over the mark of other trees. */
	if (sides[T].has.near.there && source < 0 && !sides[S].has.near.there) {
		RULE(!runs);
	}
}

static void the_newest_switch_decides(void **state)
{
	(void)state;
	for_any(check_flow);
}

/* ---- ... what the keeper does ---- */

static enum mark_side side_of_cut_row(const struct side sides[2])
{
	return sides[S].cut_row.there ? S : T;
}

static struct direction_out decide(const struct side sides[2],
				   enum keeper_ask_kind request,
				   const struct mark *asked)
{
	struct direction_in in = {.request = request,
				  .needed = side_of_cut_row(sides),
				  .asked = asked,
				  .owns_cut_row = true,
				  .may_follow = true,
				  .may_restore = true,
				  .may_notify = {true, true},
				  .may_amend = {true, true}};

	set_sides(&in, &sides[S], &sides[T]);
	return direction(&in);
}

/* False: the action changes nothing. */
static bool carry_out(struct side sides[2], const struct direction_out *out)
{
	struct side *at = &sides[out->side];
	struct mark mark = out->mark == NULL ? at->cut_row : *out->mark;

	mark.lists_removed_exclude = false; /* no write keeps one */
	switch (out->action) {
	case ACTION_FOLLOW:
		RULE(rank(&mark) >=
		     rank(&sides[side_of_cut_row(sides)].cut_row));
		sides[mark_other(out->side)].cut_row = (struct mark){0};
		at->cut_row = mark;
		return true;
	case ACTION_RESTORE:
		RULE(at->answer == ANSWERED && switch_rank(&mark) >= 0);
		RULE(rank(&mark) >= rank(&at->has.mark));
		at->has.mark = mark;
		return true;
	case ACTION_NOTIFY:
		RULE(at->answer == ANSWERED);
		RULE(rank(&mark) > rank(&at->has.notice));
		at->has.notice = mark;
		return true;
	case ACTION_AMEND:
		RULE(at->answer == ANSWERED && switch_rank(&mark) >= 0);
		mark.excludes = sides[side_of_cut_row(sides)].has.mark.excludes;
		*(out->mark == &at->has.mark ? &at->has.mark
					     : &at->has.notice) = mark;
		return true;
	case ACTION_DELETE:
		RULE(out->mark == &at->has.mark);
		at->has.mark = (struct mark){0};
		return true;
	default:
		return false;
	}
}

/* Returns the decision with which the rounds end. */
static struct direction_out take_rounds(struct side sides[2],
					enum keeper_ask_kind request,
					const struct mark *asked)
{
	struct direction_out out = decide(sides, request, asked);

	for (unsigned round = 0; carry_out(sides, &out); round++) {
		RULE(round < 5);
		out = decide(sides, request, asked);
	}
	return out;
}

static void check_keep(struct side sides[2])
{
	int last = KV_MAX(rank_for(sides, S), rank_for(sides, T));
	struct direction_out out = take_rounds(sides, PRIMARY_KEEP, NULL);
	enum mark_side primary = side_of_cut_row(sides);
	const struct side *old = &sides[mark_other(primary)];

	if (out.action == ACTION_INQUIRE) {
		RULE(out.mark->way == MARK_PENDING && rank(out.mark) > last);
		return;
	}
	RULE(!out.has_news && switch_rank(&sides[primary].cut_row) == last);
	if (last >= 0 && sides[primary].answer == ANSWERED) {
		RULE(switch_rank(&sides[primary].has.mark) == last);
		RULE(!sides[primary].has.mark.lists_removed_exclude ||
		     old->has.near.is_inner);
	}
	if (old->answer == ANSWERED) {
		RULE(rank(&old->has.notice) == rank(&sides[primary].cut_row));
	}
}

static void keeping_makes_all_three_remember(void **state)
{
	(void)state;
	for_any(check_keep);
}

static void check_forget(struct side sides[2])
{
	static const struct mark notice = FORGOTTEN(GENERATIONS + 1);
	struct side before[2] = {sides[S], sides[T]};
	struct direction_out out = take_rounds(sides, PRIMARY_FORGET, &notice);

	if (sides[S].answer == SILENT || sides[T].answer == SILENT) {
		RULE(out.action == ACTION_NO_ANSWER);
		RULE(rank(&sides[T].has.mark) == rank(&before[T].has.mark));
		return;
	}
	RULE(out.action == ACTION_FORGET_CUT_ROW && out.mark == &notice);
	RULE(!sides[S].has.mark.there && !sides[T].has.mark.there);
	/* Either store and the state file may now go back to a backup. */
	for (int kept = S; kept <= T; kept++) {
		struct side later[2] = {before[S], before[T]};

		later[kept].has = sides[kept].has;
		if (sides[kept].answer == ANSWERED &&
		    !later[T].has.near.there && !later[S].has.near.there) {
			RULE(flow(&later[S], &later[T], false) ==
			     DIRECTION_RUNS);
			RULE(flow(&later[T], &later[S], false) ==
			     DIRECTION_RUNS);
		}
	}
}

static void what_is_forgotten_does_not_return(void **state)
{
	(void)state;
	for_any(check_forget);
}

static void check_switch(struct side sides[2])
{
	static const struct mark running = RUNNING(9);
	static const struct mark finished = MARK(9, MARK_FINISHED);
	int last = KV_MAX(rank_for(sides, S), rank_for(sides, T));
	enum direction_answer answer = sides[side_of_cut_row(sides)].answer;
	struct direction_out out = decide(sides, PRIMARY_SWITCH, &running);

	if (last > switch_rank(&sides[side_of_cut_row(sides)].cut_row)) {
		RULE(out.action == ACTION_FOLLOW && rank(out.mark) == last);
	}
	if (out.action == ACTION_FOLLOW) {
		return;
	}
	RULE((out.action == ACTION_MARK) == (answer == ANSWERED));
	RULE((out.action == ACTION_NO_ANSWER) == (answer == SILENT));
	out = decide(sides, PRIMARY_SWITCH, &finished);
	RULE((out.action == ACTION_OMIT_MARK) == (answer != ANSWERED));
	out = decide(sides, PRIMARY_LOOK, NULL);
	RULE((out.action == ACTION_TRY) == (answer == ANSWERED));
	RULE((out.action == ACTION_UNREADABLE) == (answer == DENIED));
}

static void a_switch_yields_to_a_newer_one(void **state)
{
	(void)state;
	for_any(check_switch);
}

/* ---- pending marks ---- */

static enum direction_action with_verdict(struct direction_verdict verdict)
{
	const struct side source = {.answer = ANSWERED};
	const struct side target = {ANSWERED, .has.mark = PENDING(2)};
	struct direction_in in = {.needed = T, .verdict = verdict};

	set_sides(&in, &source, &target);
	return direction(&in).action;
}

static void only_its_own_verdict_decides_a_pending_mark(void **state)
{
	(void)state;
	assert_int_equal(with_verdict((struct direction_verdict){1, true}),
			 ACTION_INQUIRE);
	assert_int_equal(with_verdict((struct direction_verdict){2, true}),
			 ACTION_COMPLETE);
	assert_int_equal(with_verdict((struct direction_verdict){2, false}),
			 ACTION_WITHDRAW);
}

static enum direction_action inquire(struct side source, struct side target)
{
	static const struct mark pending = PENDING(2);
	struct direction_in in = {
	    .request = PRIMARY_INQUIRE, .needed = T, .asked = &pending};

	set_sides(&in, &source, &target);
	return direction(&in).action;
}

static void any_trace_shows_that_a_group_has_switched(void **state)
{
	const struct side up = {.answer = ANSWERED}, down = {.answer = SILENT};
	struct side finished = {ANSWERED, .has.mark = RUNNING(2)};

	(void)state;
	finished.has.mark.generation = 3;
	assert_int_equal(inquire(up, up), ACTION_REPORT_NOT_SWITCHED);
	assert_int_equal(inquire(up, down), ACTION_NO_ANSWER);
	assert_int_equal(inquire(up, finished), ACTION_REPORT_SWITCHED);
	assert_int_equal(
	    inquire(up, (struct side){ANSWERED, .has.mark = RUNNING(1)}),
	    ACTION_REPORT_NOT_SWITCHED);
	assert_int_equal(
	    inquire(up, (struct side){SILENT, .cut_row = RUNNING(2)}),
	    ACTION_REPORT_SWITCHED);
	assert_int_equal(
	    inquire((struct side){ANSWERED, .has.notice = RUNNING(2)}, down),
	    ACTION_REPORT_SWITCHED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_stories),
	    cmocka_unit_test(a_former_switch_starts_no_way_back),
	    cmocka_unit_test(a_stranger_counts_until_something_newer_does),
	    cmocka_unit_test(the_newest_switch_decides),
	    cmocka_unit_test(keeping_makes_all_three_remember),
	    cmocka_unit_test(what_is_forgotten_does_not_return),
	    cmocka_unit_test(a_switch_yields_to_a_newer_one),
	    cmocka_unit_test(only_its_own_verdict_decides_a_pending_mark),
	    cmocka_unit_test(any_trace_shows_that_a_group_has_switched),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
