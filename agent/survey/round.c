/* round.c: one round of a survey. Callbacks only wake the step function.
 *
 *   IDLE --> RECALL --> FIRST --the answers differ--> SECOND
 *    ^        ^ |         |                             |
 *    |        `-+---------+- the reference cannot tell -+
 *    `---- SAVE, if there are other strays now ---------'
 */
#include "agent/survey/survey_int.h"
#include "store/base/job.h"

/* The time between two rounds that nobody has asked for. */
#define EVERY_MS 5000
/* Such rounds keep their reference for this long while the servers agree,
 * because finding the newest rows may take a scan of the ledger. */
#define RECALL_MS 60000
/* How long a question waits for all servers. Until one has answered, it waits
 * as long as their own time limits allow. */
#define PATIENCE_MS 1200
/* How long it waits in any case after the first answer. */
#define GRACE_MS 200
/* The most routes that a round tries as its reference. */
#define MOST_REFERENCES 8

static uint64_t now_ms(const struct survey *s)
{
	return sched_now(s->home.sched);
}

static void wake(struct survey *s)
{
	sched_post(s->home.sched, &s->round.step);
}

/* ---- the servers ---- */

static void abandon_probes(struct survey *s)
{
	for (size_t i = 0; i < s->n; i++) {
		if (s->members[i].probe != NULL) {
			probe_abandon(s->members[i].probe);
			s->members[i].probe = NULL;
		}
	}
}

/* Replaces the servers' stores by those of this URI; NULL: by none. The new
 * ones are opened first, so that they take over the connections. */
static void open_members(struct survey *s, const char *uri)
{
	bool is_same = uri != NULL && s->members_uri != NULL &&
		       strcmp(uri, s->members_uri) == 0;

	for (size_t i = 0; i < s->n; i++) {
		struct survey_member *m = &s->members[i];
		struct store *old = m->store;

		if (is_same && old != NULL) {
			continue;
		}
		if (uri == NULL ||
		    store_open_member(s->home.registry, s->home.sched, uri, i,
				      &m->store, &m->err) != KV_OK) {
			m->store = NULL;
		}
		if (old != NULL) {
			store_close(old, NULL, NULL);
		}
	}
	kv_free(s->members_uri);
	s->members_uri = uri == NULL ? NULL : kv_strdup(uri);
}

static struct agreement_answer *answer_of(const struct survey *s, size_t i)
{
	return s->round.phase == ROUND_FIRST ? &s->servers[i].first
					     : &s->servers[i].second;
}

static void probe_done(void *ctx)
{
	struct survey_member *m = ctx;
	struct survey *s = m->survey;

	m->probe = NULL;
	if (s->round.answered_ms == 0 &&
	    answer_of(s, (size_t)(m - s->members))->reply == REPLY_GIVEN) {
		s->round.answered_ms = now_ms(s);
	}
	wake(s);
}

/* The second question goes only to those that have answered the first. */
static void ask_servers(struct survey *s, enum round_phase phase)
{
	s->round.phase = phase;
	s->round.asked_ms = now_ms(s);
	s->round.answered_ms = 0;
	for (size_t i = 0; i < s->n; i++) {
		struct survey_member *m = &s->members[i];

		if (m->store == NULL) {
			answer_of(s, i)->reply = REPLY_FAILED;
		} else if (phase == ROUND_FIRST ||
			   s->servers[i].first.reply == REPLY_GIVEN) {
			m->probe = probe_start(m->store, &s->round.reference,
					       answer_of(s, i), &m->err,
					       probe_done, m);
		}
	}
	wake(s);
}

/* May a connection that waits do without the slow servers? Only if another one
 * is the route's store, or if they all agreed the last time. */
static bool may_hurry(const struct survey *s)
{
	bool had_agreed = roster_complaint(s->roster) == NULL;
	enum agreement_fit enough = had_agreed ? FIT_POSSIBLE : FIT_PROVEN;

	if (!s->round.is_urgent || s->roster->verdicts == 0) {
		return false;
	}
	for (size_t i = 0; i < s->n; i++) {
		const struct agreement_answer *a = answer_of(s, i);

		if (a->reply == REPLY_GIVEN && a->fit >= enough) {
			return true;
		}
	}
	return false;
}

/* If those that have answered are not the route's store, the others matter. */
static bool has_only_other_answers(const struct survey *s)
{
	for (size_t i = 0; i < s->n; i++) {
		const struct agreement_answer *a = answer_of(s, i);

		if (a->reply == REPLY_GIVEN && a->fit != FIT_OTHER) {
			return false;
		}
	}
	return true;
}

/* Is the wait for the answers over? If not, starts the timer that ends it. */
static bool has_waited_enough(struct survey *s)
{
	struct survey_round *r = &s->round;
	uint64_t until_ms = r->answered_ms + GRACE_MS;
	bool is_pending = false;

	for (size_t i = 0; i < s->n; i++) {
		is_pending = is_pending || s->members[i].probe != NULL;
	}
	if (!is_pending || r->answered_ms == 0) {
		return !is_pending;
	}
	if (has_only_other_answers(s)) {
		until_ms = r->answered_ms + PATIENCE_MS;
	} else if (!may_hurry(s)) {
		until_ms = KV_MAX(until_ms, r->asked_ms + PATIENCE_MS);
	}
	if (now_ms(s) >= until_ms) {
		return true;
	}
	sched_timer_start(s->home.sched, &r->timer, until_ms - now_ms(s));
	return false;
}

/* ---- the state ---- */

static void free_survey(struct survey *s)
{
	reference_clear(&s->round.reference);
	uri_free(s->uri);
	for (size_t i = 0; i < s->n; i++) {
		kv_free(s->members[i].name);
	}
	kv_free(s->members);
	kv_free(s->servers);
	kv_free(s->strays);
	kv_free(s);
}

static void recall_work(struct worker_job *job)
{
	struct survey *s = kv_container_of(job, struct survey, round.job);

	PRE(s->home.state != NULL);
	reference_recall(&s->round.reference, *s->home.state);
	memory_load(s, *s->home.state);
}

static void save_work(struct worker_job *job)
{
	struct survey *s = kv_container_of(job, struct survey, round.job);

	PRE(s->home.state != NULL);
	memory_save(s, *s->home.state);
}

static void job_done(struct worker_job *job)
{
	struct survey *s = kv_container_of(job, struct survey, round.job);

	s->round.is_working = false;
	if (s->roster == NULL) {
		free_survey(s);
	} else {
		wake(s);
	}
}

static void submit(struct survey *s, job_fn work)
{
	struct survey_round *r = &s->round;

	r->is_working = true;
	if (s->home.worker != NULL) {
		job_submit(s->home.worker, &r->job, work, job_done);
	} else {
		work(&r->job);
		job_done(&r->job);
	}
}

static void begin_recall(struct survey *s)
{
	struct survey_round *r = &s->round;

	reference_choose(
	    &r->reference,
	    kv_container_of(list_first(&s->ends), struct survey_end, link),
	    s->home.registry);
	r->phase = ROUND_RECALL;
	r->references++;
	r->recalled_ms = now_ms(s);
	submit(s, recall_work);
}

/* Does the round still use the reference of an earlier one? */
static bool has_kept_reference(const struct survey_round *r)
{
	return r->references == 0;
}

/* False: there is no other. */
static bool try_next_reference(struct survey *s)
{
	if (s->round.references >= KV_MIN(s->n_ends, (size_t)MOST_REFERENCES)) {
		return false;
	}
	list_push_back(&s->ends, list_pop_front(&s->ends));
	begin_recall(s);
	return true;
}

/* ---- the step ---- */

static void end_round(struct survey *s, enum agreement agreement)
{
	struct survey_round *r = &s->round;

	r->phase = ROUND_IDLE;
	r->is_wanted = false;
	r->is_urgent = false;
	/* The servers may fail only for this reference's keys. */
	if (agreement == AGREEMENT_NO_ANSWER ||
	    agreement == AGREEMENT_ONLY_STRAYS) {
		list_push_back(&s->ends, list_pop_front(&s->ends));
		reference_clear(&r->reference);
	}
	verdict_publish(s, agreement);
	sched_timer_start(s->home.sched, &r->timer, EVERY_MS);
}

/* A stray is saved before anybody hears of it. */
static void conclude(struct survey *s, enum agreement agreement)
{
	if (!memory_has_news(s)) {
		end_round(s, agreement);
		return;
	}
	s->round.phase = ROUND_SAVE;
	s->round.agreement = agreement;
	submit(s, save_work);
}

static void step_recall(struct survey *s)
{
	struct survey_round *r = &s->round;
	bool is_known = reference_basis(&r->reference).is_known;

	memory_take(s);
	if (!is_known && try_next_reference(s)) {
		return;
	}
	if (!is_known && r->is_undecided) {
		conclude(s, AGREEMENT_UNDECIDED);
		return;
	}
	open_members(s, reference_uri(&r->reference));
	r->is_confirming = false;
	roster_begin(s->roster);
	ask_servers(s, ROUND_FIRST);
}

/* Before a new alarm, the servers are asked once more. A member that lags may
 * show part of an answer as it was at the previous question. True: they are. */
static bool maybe_confirm(struct survey *s)
{
	if (s->round.is_confirming || roster_complaint(s->roster) != NULL ||
	    !agreement_finds_several(s->servers, s->n)) {
		return false;
	}
	s->round.is_confirming = true;
	for (size_t i = 0; i < s->n; i++) {
		s->servers[i].first = s->servers[i].second;
	}
	ask_servers(s, ROUND_SECOND);
	return true;
}

static bool are_apart(const struct agreement_server *a,
		      const struct agreement_server *b)
{
	return agreement_finds_several((struct agreement_server[]){*a, *b}, 2);
}

static bool may_be_one_store(const struct agreement_server *a,
			     const struct agreement_server *b)
{
	return b->second.reply == REPLY_GIVEN && !are_apart(a, b);
}

/* Does the answer fit two servers that are different stores? */
static bool fits_two_stores(const struct survey *s,
			    const struct agreement_server *server)
{
	for (size_t i = 0; i < s->n; i++) {
		for (size_t k = 0; k < i; k++) {
			if (are_apart(&s->servers[i], &s->servers[k]) &&
			    may_be_one_store(server, &s->servers[i]) &&
			    may_be_one_store(server, &s->servers[k])) {
				return true;
			}
		}
	}
	return false;
}

/* A fresh copy of a cluster differs from it only in its leader and its members.
 * A server that names neither may then belong to either store. If its answer
 * counted, it would join the two into one store, or give the copy a majority.
 */
static void ignore_ambiguous_answers(struct survey *s)
{
	for (size_t i = 0; i < s->n; i++) {
		struct agreement_answer *answer = &s->servers[i].second;

		if (answer->reply == REPLY_GIVEN &&
		    answer->traits[TRAIT_CLUSTER] == 0 &&
		    fits_two_stores(s, &s->servers[i])) {
			answer->reply = REPLY_FAILED;
		}
	}
}

static void step_answers(struct survey *s)
{
	struct survey_round *r = &s->round;
	enum agreement agreement;

	sched_timer_stop(&r->timer);
	abandon_probes(s);
	if (r->phase == ROUND_FIRST) {
		for (size_t i = 0; i < s->n; i++) {
			s->servers[i].second = s->servers[i].first;
		}
		if (agreement_needs_second(s->servers, s->n)) {
			ask_servers(s, ROUND_SECOND);
			return;
		}
	} else if (maybe_confirm(s)) {
		return;
	}
	/* What a kept reference knows may be out of date, so it judges nobody.
	 */
	if (has_kept_reference(r) &&
	    agreement_finds_several(s->servers, s->n)) {
		begin_recall(s);
		return;
	}
	ignore_ambiguous_answers(s);
	agreement =
	    agreement_judge(s->servers, s->n, reference_basis(&r->reference));
	if (has_kept_reference(r) && agreement == AGREEMENT_ONLY_STRAYS) {
		begin_recall(s);
		return;
	}
	r->is_undecided = agreement == AGREEMENT_UNDECIDED;
	if (!r->is_undecided || !try_next_reference(s)) {
		conclude(s, agreement);
	}
}

static bool may_keep_reference(const struct survey *s)
{
	const struct survey_round *r = &s->round;

	if (r->is_urgent || roster_is_asked(s->roster) ||
	    roster_complaint(s->roster) != NULL) {
		return false;
	}
	return r->reference.n_rows > 0 &&
	       now_ms(s) < r->recalled_ms + RECALL_MS;
}

static void begin_round(struct survey *s)
{
	sched_timer_stop(&s->round.timer);
	s->round.references = 0;
	s->round.is_undecided = false;
	if (may_keep_reference(s)) {
		step_recall(s);
	} else {
		begin_recall(s);
	}
}

static void step_run(struct sched_task *task)
{
	struct survey *s = kv_container_of(task, struct survey, round.step);
	struct survey_round *r = &s->round;

	switch (r->phase) {
	case ROUND_IDLE:
		if (r->is_wanted) {
			begin_round(s);
		}
		break;
	case ROUND_RECALL:
		if (!r->is_working) {
			step_recall(s);
		}
		break;
	case ROUND_FIRST:
	case ROUND_SECOND:
		if (has_waited_enough(s)) {
			step_answers(s);
		}
		break;
	case ROUND_SAVE:
		if (!r->is_working) {
			end_round(s, r->agreement);
		}
		break;
	}
}

/* Servers that nobody uses are left alone, and are no concern. */
static void timer_fire(struct sched_timer *t)
{
	struct survey *s = kv_container_of(t, struct survey, round.timer);

	if (s->round.phase != ROUND_IDLE) {
		wake(s);
	} else if (roster_is_in_use(s->roster)) {
		round_ask(s, false);
	} else {
		open_members(s, NULL);
		roster_forget(s->roster);
	}
}

void round_init(struct survey *s)
{
	s->round.step.run = step_run;
	s->round.timer.fire = timer_fire;
	for (size_t i = 0; i < s->n; i++) {
		s->members[i].survey = s;
	}
}

void round_ask(struct survey *s, bool is_urgent)
{
	s->round.is_wanted = true;
	s->round.is_urgent = s->round.is_urgent || is_urgent;
	wake(s);
}

void round_end_survey(struct survey *s)
{
	sched_unpost(&s->round.step);
	sched_timer_stop(&s->round.timer);
	abandon_probes(s);
	open_members(s, NULL);
	roster_set_judge(s->roster, NULL);
	roster_drop(s->roster);
	s->roster = NULL;
	if (!s->round.is_working) {
		free_survey(s);
	}
}
