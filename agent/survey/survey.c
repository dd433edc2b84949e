/* survey.c: the claims of routes. A survey lasts as long as it has one. */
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
	list_init(&s->claims);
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

static void claim_side(struct survey_claims *c, const struct survey_home *home,
		       const struct conf_route *conf, enum survey_side side)
{
	struct survey_claim *claim = &c->at[side];
	const char *uri = side == SURVEY_SOURCE ? conf->source : conf->target;

	*claim = (struct survey_claim){
	    .survey = survey_of(home, uri), .conf = conf, .side = side};
	if (claim->survey != NULL) {
		list_init(&claim->link);
		list_push_back(&claim->survey->claims, &claim->link);
		claim->survey->n_claims++;
	}
}

void survey_claim(struct survey_claims *c, const struct survey_home *home,
		  const struct conf_route *conf)
{
	claim_side(c, home, conf, SURVEY_SOURCE);
	claim_side(c, home, conf, SURVEY_TARGET);
}

void survey_release(struct survey_claims *c)
{
	for (size_t side = 0; side < SURVEY_SIDES; side++) {
		struct survey *s = c->at[side].survey;

		if (s == NULL) {
			continue;
		}
		c->at[side].survey = NULL;
		list_remove(&c->at[side].link);
		if (--s->n_claims == 0) {
			round_end_survey(s);
		}
	}
}

struct roster *survey_roster(const struct survey_claims *c,
			     enum survey_side side)
{
	return c->at[side].survey == NULL ? NULL : c->at[side].survey->roster;
}

void survey_prepare(const struct survey_claims *c)
{
	for (size_t side = 0; side < SURVEY_SIDES; side++) {
		struct survey *s = c->at[side].survey;

		if (s != NULL && s->round.asked_ms == 0) {
			round_ask(s, false);
		}
	}
}
