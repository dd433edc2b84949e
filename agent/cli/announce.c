/* announce.c: shows on a terminal what an agent does, in place of log lines.
 * Twice a second it looks at the status of all routes.
 *
 *   copies that have ended --> a sentence for each route, or their sum
 *   all routes have begun  --> "Following ..."
 *   the rest               --> the progress line
 */
#include "agent/cli/announce.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "agent/cli/summary.h"
#include "agent/cli/waiting.h"
#include "agent/context/text/topic.h"
#include "agent/cutover/keeper/keeper.h"
#include "conf/suggest.h"
#include "store/base/log.h"
#include "store/base/text/shell_word.h"
#include "store/base/text/shown.h"

/* With more routes, their copies are summed up. */
#define ROUTES_MAX 10

/* ---- log lines that say the same ---- */

/* The summary counts conflicts and quarantined keys, and the progress line
 * shows errors. */
#define TOPICS_OF_A_COPY \
	(TOPIC_CONFLICT | TOPIC_QUARANTINE | TOPIC_RETRY | TOPIC_FAILURE)

static void filter_log(void)
{
	topic_set_muted(topic_muted() | TOPICS_OF_A_COPY);
	log_set_level(LOG_LEVEL_WARN); /* see say_following */
}

bool announce_replaces_log(const struct cli_args *args, const struct conf *conf)
{
	if (args->log_level != NULL || args->log_format != NULL) {
		return false;
	}
	return conf == NULL ||
	       (!conf->log_level_given && !conf->log_format_given);
}

/* What all routes do at the moment. */
struct sight {
	unsigned all;
	unsigned copying;
	unsigned following, standby;
	unsigned switched, paused, held;
	unsigned resumed; /* following without a copy */
	bool fresh; /* a copy has ended just now: the next look announces it */
	bool first; /* one of them makes its first copy */
	struct copy_progress sum;
	const struct agent_route *probing; /* one that connects, or NULL */
	bool trouble;
	char waits[KV_ERR_TEXT_MAX +
		   128]; /* why one of them waits; "": none does */
};

/* ---- sentences ---- */

/* Says what a copy has done. `name`: of the route; NULL: there is only one. */
static void say_copy(struct announce *a, const char *name,
		     const struct copy_result *c, const char *rest)
{
	char copy[SUMMARY_MAX], line[4 * SUMMARY_MAX];

	summary_copy(c, copy, sizeof copy);
	if (name != NULL) {
		copy[0] = (char)tolower((unsigned char)copy[0]);
	}
	(void)snprintf(line, sizeof line, "%s%s%s%s%s.",
		       name == NULL ? "" : name, name == NULL ? "" : ": ", copy,
		       rest[0] == '\0' ? "" : ". ", rest);
	progress_say(&a->line, line);
}

static void say_route(struct announce *a, const char *name,
		      const struct route_status *st, bool quarantine)
{
	char rest[SUMMARY_MAX], line[4 * SUMMARY_MAX];
	const char *list = summary_rest(st, quarantine, rest, sizeof rest);

	say_copy(a, name, &st->copied, rest);
	if (list != NULL && a->state_path != NULL) {
		(void)snprintf(line, sizeof line,
			       "  see kvmirror status%s%s%s --list %s",
			       a->only != NULL ? " " : "",
			       a->only != NULL ? ROUTE_WORD(a->only) : "",
			       suggest_options(), list);
		progress_say(&a->line, line);
	}
}

void announce_result(struct announce *a, const struct route_status *st)
{
	/* A dry run has no result, nor has a copy that a pause or a conflict
	 * has stopped. */
	if (!a->is_on || (st->copied.n == 0 && st->copied.filtered == 0)) {
		return;
	}
	say_route(a, a->only, st, false);
}

static void add_to_sum(struct announce *a, const struct copy_result *c)
{
	uint64_t began = c->ended_ms - c->took_ms;

	a->began_ms = a->n_sum == 0 ? began : KV_MIN(a->began_ms, began);
	a->n_sum++;
	a->sum.keys += c->keys;
	a->sum.put += c->put;
	a->sum.equal += c->equal;
	a->sum.bytes += c->bytes;
	a->sum.deleted += c->deleted;
	a->sum.conflicts += c->conflicts;
	a->sum.refused += c->refused;
	a->sum.filtered += c->filtered;
}

static void say_sum(struct announce *a)
{
	uint64_t now = sched_now(a->line.sched);
	char name[64];

	a->sum.took_ms = now - a->began_ms;
	say_copy(a,
		 summary_count(name, sizeof name, a->n_sum, "route", "routes"),
		 &a->sum, "");
	a->sum = (struct copy_result){0};
	a->n_sum = 0;
}

static const char *activity_of(const struct sight *s)
{
	if (s->standby == 0) {
		return "Following";
	}
	if (s->following == 0) {
		return "Standing by for";
	}
	return "Following or standing by for";
}

static unsigned count_idle(const struct sight *s)
{
	return s->switched + s->paused + s->held;
}

static void add_idle(char text[SUMMARY_MAX], unsigned n, const char *state)
{
	size_t used = strlen(text);

	if (n > 0) {
		(void)snprintf(text + used, SUMMARY_MAX - used, "; %u %s %s", n,
			       plural(n, "is", "are"), state);
	}
}

static void say_routes(struct announce *a, const struct sight *s)
{
	char routes[64], idle[SUMMARY_MAX] = "", line[2 * SUMMARY_MAX];

	add_idle(idle, s->switched, "switched");
	add_idle(idle, s->paused, "paused");
	add_idle(idle, s->held, "held");
	(void)snprintf(
	    line, sizeof line, "%s %s%s; stop with Ctrl-C.", activity_of(s),
	    summary_count(routes, sizeof routes, s->following + s->standby,
			  "route", "routes"),
	    idle);
	progress_say(&a->line, line);
}

static void say_following(struct announce *a, const struct sight *s)
{
	a->follows = true;
	if (a->replaces_log) {
		/* From here on the log says what happens. */
		topic_set_muted(TOPIC_STEP);
		log_set_level(LOG_LEVEL_INFO);
	}
	if (a->kind == ANNOUNCE_RUN || count_idle(s) > 0) {
		say_routes(a, s);
	} else if (s->resumed > 0) {
		progress_say(&a->line, "Following from where the last run "
				       "stopped; stop with Ctrl-C.");
	} else {
		progress_say(&a->line, "Following; stop with Ctrl-C.");
	}
}

/* ---- the routes ---- */

/* As agent_next, for the routes that are announced. */
static struct agent_route *next_route(const struct announce *a,
				      struct agent_route *r)
{
	if (a->only == NULL) {
		return agent_next(a->agent, r);
	}
	return r == NULL ? agent_find(a->agent, a->only) : NULL;
}

static void add_progress(struct sight *s, const struct route_status *st)
{
	const struct copy_progress *p = &st->progress;
	bool known = p->total > 0 && (s->copying == 0 || s->sum.total > 0);

	s->copying++;
	s->first = s->first || st->counters.reconciles == 0;
	s->sum.keys += p->keys;
	s->sum.bytes += p->bytes;
	s->sum.keys_per_s += p->keys_per_s;
	s->sum.total = known ? s->sum.total + p->total : 0;
	s->sum.left_s = s->sum.total > 0 ? KV_MAX(s->sum.left_s, p->left_s) : 0;
}

static void look_at(const struct announce *a, const struct route_status *st,
		    struct sight *s)
{
	bool trouble = st->error.status != KV_OK;

	s->all++;
	s->standby += st->phase == ROUTE_STANDBY;
	s->switched += st->phase == ROUTE_CUT;
	s->paused += st->phase == ROUTE_PAUSED;
	s->held += st->phase == ROUTE_HELD;
	if (st->phase == ROUTE_FOLLOWING) {
		s->following++;
		s->resumed += st->copied.n == 0;
	}
	if (st->progress.running) {
		add_progress(s, st);
	}
	/* An error is more important than waiting for other routes. */
	if (st->error.text[0] != '\0' &&
	    (s->waits[0] == '\0' || (trouble && !s->trouble))) {
		s->trouble = trouble;
		(void)snprintf(s->waits, sizeof s->waits, "%s%s%s",
			       a->kind == ANNOUNCE_RUN ? st->name : "",
			       a->kind == ANNOUNCE_RUN ? ": " : "",
			       st->error.text);
	}
}

/* Has the route ended a copy that was not announced yet, and is there anything
 * to say about it? Of later copies only what they have changed is told. */
static bool is_news(const struct announce *a, const struct copy_result *c,
		    uint64_t now)
{
	bool has_just_ended =
	    c->n > 0 && c->ended_ms >= a->until_ms && c->ended_ms < now;

	return has_just_ended && (c->n == 1 || c->put + c->deleted > 0);
}

/* Announces the copies that have ended before `now`. */
static void look_at_all(struct announce *a, uint64_t now, struct sight *s)
{
	struct agent_route *r = NULL;
	unsigned n = 0;

	while ((r = next_route(a, r)) != NULL) {
		n++;
	}
	while ((r = next_route(a, r)) != NULL) {
		struct route_status st;

		agent_status(r, &st);
		if (agent_awaits_rejoin(r)) { /* must not count as following */
			st.phase = ROUTE_BACKOFF;
			(void)kv_fail(&st.error, KV_NOT_REACHABLE,
				      "failed over; see kvmirror status%s",
				      suggest_options());
		}
		look_at(a, &st, s);
		if (st.phase == ROUTE_PROBING) {
			s->probing = r;
		}
		s->fresh =
		    s->fresh || (st.copied.n > 0 && st.copied.ended_ms >= now);
		if (!is_news(a, &st.copied, now)) {
			continue;
		}
		if (n > ROUTES_MAX) {
			add_to_sum(a, &st.copied);
		} else {
			say_route(a, a->kind == ANNOUNCE_RUN ? st.name : NULL,
				  &st, true);
		}
	}
	a->until_ms = now;
}

static const char *activity(const struct announce *a, const struct sight *s)
{
	if (a->kind == ANNOUNCE_PLAN) {
		return "Planning";
	}
	return s->first || s->sum.bytes > 0 ? "Copying" : "Comparing";
}

/* Writes the progress line. False: there is nothing to show. */
static bool fill_line(const struct announce *a, const struct sight *s,
		      char *buf, size_t cap)
{
	char progress[SUMMARY_MAX], of[64] = "";

	if (s->waits[0] != '\0' && (s->copying == 0 || s->all == 1)) {
		(void)snprintf(buf, cap, PROGRESS_WAITING "%s", s->waits);
		return true;
	}
	if (s->all == 1 &&
	    waiting_for_file(agent_source(next_route(a, NULL)), buf, cap)) {
		return true;
	}
	if (s->copying == 0 && s->probing != NULL && !a->follows) {
		(void)snprintf(buf, cap, "Waiting for an answer from %s or %s",
			       agent_uri(s->probing, AGENT_SOURCE),
			       agent_uri(s->probing, AGENT_TARGET));
		return progress_age_ms(&a->line) >= WAITING_SILENT_MS;
	}
	if (s->copying == 0) {
		return false;
	}
	if (a->kind == ANNOUNCE_RUN) {
		(void)snprintf(of, sizeof of, " (%u of %u %s following)",
			       s->following, s->all,
			       plural(s->all, "route", "routes"));
	} else if (a->only != NULL) {
		(void)snprintf(of, sizeof of, " %s", a->only);
	}
	summary_progress(&s->sum, progress, sizeof progress);
	(void)snprintf(buf, cap, "%s%s: %s%s%s", activity(a, s), of, progress,
		       s->trouble ? "; waiting: " : "",
		       s->trouble ? s->waits : "");
	return true;
}

static bool text_cb(void *ctx, char *buf, size_t cap)
{
	struct announce *a = ctx;
	struct sight s = {0};

	if (a->kind == ANNOUNCE_FOLLOW || a->kind == ANNOUNCE_RUN) {
		look_at_all(a, sched_now(a->line.sched), &s);
		if (a->n_sum > 0 && s.copying == 0) {
			say_sum(a);
		}
		if (!a->follows && !s.fresh && s.all > 0 &&
		    s.following + s.standby + count_idle(&s) == s.all) {
			say_following(a, &s);
		}
	} else {
		look_at_all(a, 0, &s);
	}
	return fill_line(a, &s, buf, cap);
}

void announce_start(struct announce *a, struct agent *agent,
		    enum announce_kind kind, const char *state_path,
		    bool replaces_log)
{
	struct sched *sched = agent_sched(agent);

	*a = (struct announce){.agent = agent,
			       .kind = kind,
			       .state_path = state_path,
			       .is_on = progress_has_terminal(),
			       .replaces_log = replaces_log,
			       .until_ms = sched_now(sched)};
	if (a->is_on && replaces_log) {
		filter_log();
	}
	progress_start(&a->line, sched, text_cb, a);
}

void announce_only_route(struct announce *a, const char *name)
{
	a->only = name;
}

void announce_only_errors(void)
{
	if (progress_has_terminal()) {
		/* There is no progress line to show why it waits. */
		topic_set_muted(topic_muted() |
				(TOPICS_OF_A_COPY & ~TOPIC_RETRY));
	}
}

void announce_restore_log(const struct announce *a)
{
	if (a->is_on && a->replaces_log) {
		topic_set_muted(0);
		log_set_level(LOG_LEVEL_INFO);
	}
}

void announce_stop(struct announce *a)
{
	struct sight s = {0};

	if (a->line.running && a->kind != ANNOUNCE_PASS &&
	    a->kind != ANNOUNCE_PLAN) {
		look_at_all(a, UINT64_MAX, &s);
		if (a->n_sum > 0) {
			say_sum(a);
		}
		a->line.shown = true; /* removes the ^C that was typed */
		progress_say(&a->line, "Stopping.");
	}
	progress_stop(&a->line);
}
