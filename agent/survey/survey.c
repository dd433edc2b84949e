/* survey.c: the routes that have joined a survey. It lasts as long as it has
 * one. */
#include "agent/survey/survey_int.h"

static void ask_cb(struct roster_judge *j, bool is_urgent)
{
	round_ask(kv_container_of(j, struct survey, judge), is_urgent);
}

/* Takes over the roster and the URI. */
static struct survey *new_survey(const struct survey_home *home,
				 struct roster *roster, struct uri *uri)
{
	struct survey *s = kv_calloc(1, sizeof *s);

	s->judge.ask = ask_cb;
	s->home = *home;
	s->roster = roster;
	s->uri = uri;
	list_init(&s->ends);
	s->n = uri->n_endpoints;
	s->members = kv_calloc(s->n, sizeof *s->members);
	s->servers = kv_calloc(s->n, sizeof *s->servers);
	s->strays = kv_calloc(s->n, sizeof *s->strays);
	for (size_t i = 0; i < s->n; i++) {
		s->members[i].name = memory_name(uri, i);
	}
	round_init(s);
	roster_set_judge(roster, &s->judge);
	return s;
}

/* NULL: the URI has no list of servers. If it is wrong, opening it says so. */
static struct survey *survey_of(const struct survey_home *home,
				const char *text)
{
	struct survey *found = NULL;
	struct roster *roster;
	struct kv_err err;
	struct uri *uri;

	if (text == NULL || strchr(text, ',') == NULL ||
	    uri_parse(text, &uri, &err) != KV_OK) {
		return NULL;
	}
	roster = store_roster_of(home->registry, home->sched, uri);
	if (roster != NULL && roster->judge == NULL) {
		return new_survey(home, roster, uri);
	}
	if (roster != NULL) {
		found = kv_container_of(roster->judge, struct survey, judge);
	}
	roster_drop(roster);
	uri_free(uri);
	return found;
}

static void join_side(struct survey_ends *ends, const struct survey_home *home,
		      const struct conf_route *conf, enum survey_side side)
{
	struct survey_end *end = &ends->at[side];
	const char *uri = side == SURVEY_SOURCE ? conf->source : conf->target;

	*end = (struct survey_end){
	    .survey = survey_of(home, uri), .conf = conf, .side = side};
	if (end->survey != NULL) {
		list_init(&end->link);
		list_push_back(&end->survey->ends, &end->link);
		end->survey->n_ends++;
	}
}

void survey_join(struct survey_ends *ends, const struct survey_home *home,
		 const struct conf_route *conf)
{
	join_side(ends, home, conf, SURVEY_SOURCE);
	join_side(ends, home, conf, SURVEY_TARGET);
}

void survey_leave(struct survey_ends *ends)
{
	for (size_t side = 0; side < SURVEY_SIDES; side++) {
		struct survey *s = ends->at[side].survey;

		if (s == NULL) {
			continue;
		}
		ends->at[side].survey = NULL;
		list_remove(&ends->at[side].link);
		if (--s->n_ends == 0) {
			round_end_survey(s);
		}
	}
}

struct roster *survey_roster(const struct survey_ends *ends,
			     enum survey_side side)
{
	return ends->at[side].survey == NULL ? NULL
					     : ends->at[side].survey->roster;
}

void survey_prepare(const struct survey_ends *ends)
{
	for (size_t side = 0; side < SURVEY_SIDES; side++) {
		struct survey *s = ends->at[side].survey;

		if (s != NULL && s->round.asked_ms == 0) {
			round_ask(s, false);
		}
	}
}
