/* Which direction runs, and which mark is written: some stories, and the rules
 * that hold for every combination of marks, records, answers and requests. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "agent/rules/direction.h"

#define S MARK_SOURCE
#define T MARK_TARGET
#define ANSWERED DIRECTION_ANSWERED
#define DENIED DIRECTION_DENIED
#define SILENT DIRECTION_SILENT

#define MARK(g, w)                                  \
	(&(const struct mark){.there = true,        \
			      .exact = true,        \
			      .generation = (g),    \
			      .time_ms = 100 + (g), \
			      .way = (w)})
#define RUNNING(g) MARK(g, MARK_RUNNING)
#define WAITING(g) MARK(g, MARK_WAITING)
#define PENDING(g) MARK(g, MARK_PENDING)

static const struct mark none;
#define NONE (&none)

/* ---- stories ---- */

struct story {
	const char *what;
	struct direction_side source, target;
	enum primary_request request; /* its side is the target */
	enum direction_flow flow;
	enum direction_action action;
	enum mark_side side;
};

/* clang-format off */
static const struct story stories[] = {
    {"there was never a switch",
     {ANSWERED, NONE, NONE}, {ANSWERED, NONE, NONE},
     PRIMARY_KEEP, DIRECTION_RUNS, ACTION_NONE, T},
    {"after a cutover",
     {ANSWERED, NONE, NONE}, {ANSWERED, RUNNING(1), RUNNING(1)},
     PRIMARY_KEEP, DIRECTION_CUT, ACTION_IN_PLACE, T},
    {"the state file is lost",
     {ANSWERED, NONE, NONE}, {ANSWERED, RUNNING(1), NONE},
     PRIMARY_KEEP, DIRECTION_CUT, ACTION_FOLLOW, T},
    {"the primary is wiped",
     {ANSWERED, NONE, NONE}, {ANSWERED, NONE, RUNNING(1)},
     PRIMARY_KEEP, DIRECTION_CUT, ACTION_RESTORE, T},
    {"the primary is dead",
     {ANSWERED, NONE, NONE}, {SILENT, NONE, RUNNING(1)},
     PRIMARY_KEEP, DIRECTION_CUT, ACTION_NO_ANSWER, T},
    {"only the state file may know of the switch",
     {ANSWERED, NONE, NONE}, {DENIED, NONE, RUNNING(1)},
     PRIMARY_KEEP, DIRECTION_CUT, ACTION_UNREADABLE, T},
    {"another agent has switched back",
     {ANSWERED, RUNNING(2), NONE}, {ANSWERED, RUNNING(1), RUNNING(1)},
     PRIMARY_KEEP, DIRECTION_RUNS, ACTION_FOLLOW, S},
    {"another agent has failed back",
     {ANSWERED, WAITING(2), NONE}, {ANSWERED, RUNNING(1), RUNNING(1)},
     PRIMARY_SWITCH, DIRECTION_AWAITS_REJOIN, ACTION_FOLLOW, S},
    {"a group's cutover was interrupted",
     {ANSWERED, NONE, NONE}, {ANSWERED, PENDING(1), NONE},
     PRIMARY_KEEP, DIRECTION_UNDECIDED, ACTION_INQUIRE, T},
    {"... after the records were saved",
     {ANSWERED, NONE, NONE}, {ANSWERED, PENDING(1), RUNNING(1)},
     PRIMARY_KEEP, DIRECTION_CUT, ACTION_RESTORE, T},
    {"a failover needs no source",
     {SILENT, NONE, NONE}, {ANSWERED, NONE, NONE},
     PRIMARY_SWITCH, DIRECTION_RUNS, ACTION_MARK, T},
    {"a switch without the right to read marks",
     {ANSWERED, NONE, NONE}, {DENIED, NONE, NONE},
     PRIMARY_SWITCH, DIRECTION_RUNS, ACTION_OMIT_MARK, T},
    {"--forget needs both stores",
     {SILENT, NONE, NONE}, {ANSWERED, RUNNING(1), RUNNING(1)},
     PRIMARY_FORGET, DIRECTION_CUT, ACTION_NO_ANSWER, S},
    {"--forget deletes the older mark first",
     {ANSWERED, RUNNING(2), RUNNING(2)}, {ANSWERED, RUNNING(1), NONE},
     PRIMARY_FORGET, DIRECTION_RUNS, ACTION_DELETE, T},
};
/* clang-format on */

static void test_stories(void **state)
{
	(void)state;
	for (size_t i = 0; i < KV_COUNT(stories); i++) {
		const struct story *s = &stories[i];
		struct direction_in in = {
		    .side = {[S] = s->source, [T] = s->target},
		    .awaits_rejoin = true,
		    .request = s->request,
		    .needed = T,
		    .asked = RUNNING(9),
		    .owns_record = true,
		    .own_generation = s->target.record->generation,
		    .may_follow = true,
		    .may_restore = true};
		struct direction_out out = direction(&in);

		if (out.flow != s->flow || out.action != s->action ||
		    out.side != s->side) {
			fail_msg("%s: flow %d, action %d at side %d", s->what,
				 out.flow, out.action, out.side);
		}
	}
}

/* ---- every combination ---- */

/* Only the order of generations matters, and there are at most three of them:
 * two marks and a record. A record of schema 8 has generation 0. */
#define GENERATIONS 3
#define WAYS 4

/* By side, so that a pointer tells where it is from. The first is absent. */
static struct mark marks[2][1 + GENERATIONS * WAYS * 2];
/* A record is exact, and never pending. */
static struct mark records[1 + (GENERATIONS + 1) * (WAYS - 1)];
static unsigned long seen[ACTION_REPORT_NOT_SWITCHED + 1];

static void make_marks(void)
{
	size_t n_marks = 1, n_records = 1;

	for (uint64_t g = 0; g <= GENERATIONS; g++) {
		for (int way = 0; way < WAYS; way++) {
			struct mark m = *MARK(g, (enum mark_way)way);

			if (way != MARK_PENDING) {
				records[n_records++] = m;
			}
			for (int exact = 0; g > 0 && exact <= 1; exact++) {
				m.exact = exact == 1;
				marks[S][n_marks] = m;
				marks[T][n_marks++] = m;
			}
		}
	}
	assert_int_equal(n_marks, KV_COUNT(marks[S]));
	assert_int_equal(n_records, KV_COUNT(records));
}

static void print_mark(const char *what, const struct mark *m)
{
	if (m->there) {
		print_error("  %s: generation %d, way %d, exact %d\n", what,
			    (int)m->generation, m->way, m->exact);
	}
}

static void report(const struct direction_in *in, const char *rule)
{
	struct direction_out out = direction(in);

	for (int side = S; side <= T; side++) {
		print_error("side %d: answer %d\n", side,
			    in->side[side].answer);
		print_mark("mark", in->side[side].mark);
		print_mark("record", in->side[side].record);
	}
	print_error("request %d at side %d: flow %d, action %d at side %d\n",
		    in->request, in->needed, out.flow, out.action, out.side);
	fail_msg("not true: %s", rule);
}

#define RULE(condition)                         \
	do {                                    \
		if (!(condition)) {             \
			report(in, #condition); \
		}                               \
	} while (0)

/* -1: it is not there. */
static int rank(const struct mark *m)
{
	return m->there ? (int)m->generation : -1;
}

static bool is_real(const struct mark *m)
{
	return m->there && m->way != MARK_PENDING;
}

/* Of a switch that the route could follow; otherwise -1. */
static int switch_rank(const struct mark *m)
{
	return is_real(m) && m->exact ? rank(m) : -1;
}

static int rank_at(const struct direction_in *in, enum mark_side side)
{
	return KV_MAX(rank(in->side[side].mark), rank(in->side[side].record));
}

static int record_rank(const struct direction_in *in)
{
	return KV_MAX(rank(in->side[S].record), rank(in->side[T].record));
}

/* ---- ... which direction runs ---- */

static enum direction_flow flow_back(const struct direction_in *in)
{
	struct direction_in back = {.side = {in->side[T], in->side[S]}};

	return direction(&back).flow;
}

static void check_flow(const struct direction_in *in)
{
	struct direction_out out = direction(in);
	int source = rank_at(in, S), target = rank_at(in, T);
	const struct direction_side *top = &in->side[source > target ? S : T];
	bool is_pending = top->mark->there && !is_real(top->mark) &&
			  rank(top->mark) > rank(top->record);
	bool mark_counts =
	    is_real(top->mark) && rank(top->mark) >= rank(top->record);
	const struct mark *newest = mark_counts ? top->mark : top->record;

	RULE((int)out.highest == KV_MAX(KV_MAX(source, target), 0));
	if (is_pending) {
		RULE(out.flow == DIRECTION_UNDECIDED &&
		     out.newest == top->mark);
	} else if (target >= 0 && target >= source) {
		RULE(out.flow == DIRECTION_CUT && out.newest == newest);
	} else if (in->awaits_rejoin && newest->way == MARK_WAITING) {
		RULE(out.flow == DIRECTION_AWAITS_REJOIN);
	} else {
		RULE(out.flow == DIRECTION_RUNS);
	}
	/* After any switch, at most one direction runs. */
	if (source >= 0 || target >= 0) {
		RULE(out.flow != DIRECTION_RUNS ||
		     flow_back(in) != DIRECTION_RUNS);
	}
}

/* ---- ... what the keeper does ---- */

static void check_forget(const struct direction_in *in,
			 const struct direction_out *out)
{
	const struct mark *other = in->side[mark_other(out->side)].mark;

	if (in->side[S].answer == SILENT || in->side[T].answer == SILENT) {
		RULE(out->action == ACTION_NO_ANSWER);
		RULE(in->side[out->side].answer == SILENT);
	} else if (in->side[S].mark->there || in->side[T].mark->there) {
		RULE(out->action == ACTION_DELETE && out->mark->there);
		RULE(out->mark == in->side[out->side].mark);
		/* What remains after a kill names the same primary. */
		RULE(!other->there || rank(other) >= rank(out->mark));
	} else {
		RULE(out->action == ACTION_FORGET_RECORD);
	}
}

/* True: a pending mark is newer than all else, and takes the round. */
static bool check_pending(const struct direction_in *in,
			  const struct direction_out *out)
{
	enum mark_side side =
	    rank(in->side[S].mark) > rank(in->side[T].mark) ? S : T;
	const struct mark *m = in->side[side].mark;

	if (in->request != PRIMARY_KEEP || m->way != MARK_PENDING ||
	    !m->exact || rank(m) <= record_rank(in)) {
		return false;
	}
	RULE(out->mark == m && out->side == side);
	RULE(out->flow == DIRECTION_UNDECIDED);
	if (in->verdict.generation != m->generation) {
		RULE(out->action == ACTION_INQUIRE);
	} else {
		RULE(out->action == (in->verdict.switched ? ACTION_COMPLETE
							  : ACTION_WITHDRAW));
	}
	return true;
}

/* True: there is a switch that the route's own record does not have. */
static bool check_news(const struct direction_in *in,
		       const struct direction_out *out)
{
	int read = KV_MAX(switch_rank(in->side[S].mark),
			  switch_rank(in->side[T].mark));
	int newest = KV_MAX(read, record_rank(in));
	int known = in->owns_record ? record_rank(in) : -1;
	const struct direction_side *at = &in->side[out->side];

	if (!in->may_follow || newest <= known) {
		return false;
	}
	RULE(out->action == ACTION_FOLLOW && switch_rank(out->mark) == newest);
	RULE(out->mark == (read > record_rank(in) ? at->mark : at->record));
	return true;
}

static void check_keep(const struct direction_in *in,
		       enum direction_action action)
{
	const struct direction_side *at = &in->side[in->needed];
	bool is_own = in->owns_record && at->record->there;
	bool is_marked =
	    is_real(at->mark) && at->mark->generation >= in->own_generation;

	if (at->answer == SILENT) {
		RULE(action == ACTION_NO_ANSWER);
	} else if (at->answer == DENIED && is_own) {
		RULE(action == ACTION_UNREADABLE);
	} else if (is_marked) {
		RULE(action == ACTION_IN_PLACE);
	} else {
		RULE(action == (is_own && in->may_restore ? ACTION_RESTORE
							  : ACTION_NONE));
	}
}

static bool is_completed_by(const struct mark *pending, const struct mark *m)
{
	return is_real(m) && (m->generation == pending->generation ||
			      m->time_ms == pending->time_ms);
}

static void check_request(const struct direction_in *in,
			  enum direction_action action)
{
	const struct direction_side *at = &in->side[in->needed];
	bool inquires = in->request == PRIMARY_INQUIRE;

	if (inquires && (is_completed_by(in->asked, at->mark) ||
			 is_completed_by(in->asked, at->record))) {
		RULE(action == ACTION_REPORT_SWITCHED);
	} else if (at->answer == SILENT && in->asked->way != MARK_FINISHED) {
		RULE(action == ACTION_NO_ANSWER);
	} else if (inquires) {
		RULE(action == ACTION_REPORT_NOT_SWITCHED);
	} else if (in->request == PRIMARY_LOOK) {
		RULE(action ==
		     (at->answer == DENIED ? ACTION_UNREADABLE : ACTION_TRY));
	} else {
		RULE(action ==
		     (at->answer == ANSWERED ? ACTION_MARK : ACTION_OMIT_MARK));
	}
}

static void check_action(const struct direction_in *in)
{
	struct direction_out out = direction(in);

	seen[out.action]++;
	if (in->request == PRIMARY_FORGET) {
		check_forget(in, &out);
		return;
	}
	if (check_pending(in, &out) || check_news(in, &out)) {
		return;
	}
	RULE(out.side == in->needed);
	if (in->request == PRIMARY_KEEP) {
		check_keep(in, out.action);
	} else {
		check_request(in, out.action);
	}
}

/* ---- ... and the loops ---- */

/* Each request, with every value of the inputs that only it has. */
struct request {
	enum primary_request request;
	const struct mark *asked;
	bool may_restore;
	struct direction_verdict verdict;
};

static const struct mark same_time = {
    .there = true, .generation = 9, .time_ms = 102, .way = MARK_PENDING};
static const struct mark same_generation = {
    .there = true, .generation = 2, .time_ms = 9, .way = MARK_PENDING};

static const struct request requests[] = {
    {PRIMARY_KEEP, NONE, false, {0, false}},
    {PRIMARY_KEEP, NONE, false, {2, true}},
    {PRIMARY_KEEP, NONE, false, {2, false}},
    {PRIMARY_KEEP, NONE, true, {0, false}},
    {PRIMARY_KEEP, NONE, true, {2, true}},
    {PRIMARY_KEEP, NONE, true, {2, false}},
    {PRIMARY_LOOK, NONE, false, {0, false}},
    {PRIMARY_SWITCH, RUNNING(9), false, {0, false}},
    {PRIMARY_SWITCH, WAITING(9), false, {0, false}},
    {PRIMARY_SWITCH, MARK(9, MARK_FINISHED), false, {0, false}},
    {PRIMARY_PLEDGE, RUNNING(9), false, {0, false}},
    {PRIMARY_FORGET, NONE, false, {0, false}},
    {PRIMARY_INQUIRE, &same_time, false, {0, false}},
    {PRIMARY_INQUIRE, &same_generation, false, {0, false}},
};

static void each_request(struct direction_in *in)
{
	for (size_t i = 0; i < KV_COUNT(requests); i++) {
		in->request = requests[i].request;
		in->asked = requests[i].asked;
		in->may_restore = requests[i].may_restore;
		in->verdict = requests[i].verdict;
		for (int may_follow = 0; may_follow <= 1; may_follow++) {
			in->may_follow = may_follow == 1;
			check_action(in);
		}
	}
}

static void each_route(struct direction_in *in)
{
	in->request = PRIMARY_KEEP;
	in->awaits_rejoin = false;
	check_flow(in);
	in->awaits_rejoin = true;
	check_flow(in);
	for (int side = S; side <= T; side++) {
		in->needed = (enum mark_side)side;
		if (in->side[side].answer == DIRECTION_NOT_ASKED) {
			continue; /* a keeper always reads this side */
		}
		/* If the best record is another route's, its own is older. */
		in->owns_record = false;
		in->own_generation = 0;
		each_request(in);
		if (record_rank(in) >= 0) {
			in->owns_record = true;
			in->own_generation = (uint64_t)record_rank(in);
			each_request(in);
		}
	}
}

/* At most one side has a record. */
static void each_record(struct direction_in *in)
{
	in->side[S].record = in->side[T].record = NONE;
	each_route(in);
	for (int side = S; side <= T; side++) {
		for (size_t i = 1; i < KV_COUNT(records); i++) {
			in->side[side].record = &records[i];
			each_route(in);
		}
		in->side[side].record = NONE;
	}
}

/* Lists what a read can end with, and returns how many there are. */
static size_t list_reads(enum mark_side side, struct direction_side *reads)
{
	static const enum direction_answer answers[] = {ANSWERED, DENIED,
							SILENT};
	size_t n = 0;

	reads[n++] = (struct direction_side){DIRECTION_NOT_ASKED, NONE, NONE};
	for (size_t a = 0; a < KV_COUNT(answers); a++) {
		for (size_t m = 0; m < KV_COUNT(marks[side]); m++) {
			reads[n++] = (struct direction_side){
			    answers[a], &marks[side][m], NONE};
		}
	}
	return n;
}

static void test_every_combination(void **state)
{
	struct direction_side reads[2][1 + 3 * KV_COUNT(marks[S])];
	size_t n;

	(void)state;
	make_marks();
	n = list_reads(S, reads[S]);
	assert_int_equal(list_reads(T, reads[T]), n);
	for (size_t s = 0; s < n; s++) {
		for (size_t t = 0; t < n; t++) {
			struct direction_in in = {
			    .side = {reads[S][s], reads[T][t]}};

			each_record(&in);
		}
	}
	for (size_t action = 0; action < KV_COUNT(seen); action++) {
		assert_int_not_equal(seen[action], 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_stories),
	    cmocka_unit_test(test_every_combination),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
