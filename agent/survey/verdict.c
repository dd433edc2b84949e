/* verdict.c: turns what a round has found into the standing of each server, and
 * into words. */
#include <stdio.h>

#include "agent/context/text/topic.h"
#include "agent/survey/survey_int.h"
#include "store/base/log.h"

#define NAMES_MAX 128

static bool has_answered(const struct agreement_server *server)
{
	return server->second.reply == REPLY_GIVEN;
}

/* A stray that is merely slow stays one. One that is down disagrees with
 * nobody. */
static void note_strays(struct survey *s, struct roster_verdict *v)
{
	for (size_t i = 0; i < s->n; i++) {
		struct agreement_server *server = &s->servers[i];
		struct survey_member *m = &s->members[i];

		if (server->second.reply != REPLY_PENDING) {
			m->is_named = server->is_stray;
		}
		if (m->is_named) {
			s->strays[v->n_strays++] = s->uri->endpoints[i];
		}
	}
	v->strays = s->strays;
}

/* If no group has most of the servers, either may be the healthy one. */
static bool is_tie(const struct survey *s, enum agreement agreement)
{
	size_t others = 0;

	for (size_t i = 0; i < s->n; i++) {
		if (has_answered(&s->servers[i]) && !s->members[i].is_named) {
			others++;
		}
	}
	return agreement == AGREEMENT_UNDECIDED && 2 * others <= s->n;
}

/* A server may refuse the survey's question, and yet serve others. */
static bool has_refused(const struct survey_member *m)
{
	return m->err.status != KV_NOT_REACHABLE &&
	       m->err.status != KV_TIMED_OUT;
}

static enum roster_standing standing_of(const struct survey *s, size_t i,
					enum agreement agreement)
{
	const struct agreement_server *server = &s->servers[i];

	if (s->members[i].is_named || server->was_stray) {
		return ROSTER_SHUNNED;
	}
	if (agreement == AGREEMENT_NO_ANSWER && has_refused(&s->members[i])) {
		return ROSTER_ADMITTED;
	}
	if (!has_answered(server)) {
		return ROSTER_UNCHECKED;
	}
	return agreement == AGREEMENT_UNDECIDED ? ROSTER_SHUNNED
						: ROSTER_ADMITTED;
}

/* Lists the strays, or the other servers. */
static void list_servers(const struct survey *s, bool strays,
			 char out[NAMES_MAX])
{
	size_t n = 0;

	out[0] = '\0';
	for (size_t i = 0; i < s->n && n < NAMES_MAX; i++) {
		if (s->members[i].is_named == strays) {
			n += (size_t)snprintf(out + n, NAMES_MAX - n, "%s%s",
					      n == 0 ? "" : ", ",
					      s->uri->endpoints[i]);
		}
	}
}

static void describe(const struct survey *s, enum agreement agreement,
		     struct roster_verdict *v)
{
	const char *plural = v->n_strays == 1 ? "" : "s";
	char strays[NAMES_MAX], others[NAMES_MAX];

	list_servers(s, true, strays);
	list_servers(s, false, others);
	if (agreement == AGREEMENT_UNDECIDED) {
		(void)snprintf(v->text, sizeof v->text,
			       "the servers are not one store (%s against %s), "
			       "so none is used; repair the stray server, or "
			       "remove it from the URI",
			       strays, others);
	} else if (agreement == AGREEMENT_ONLY_STRAYS) {
		(void)snprintf(
		    v->text, sizeof v->text,
		    "stray server%s %s: not the store that the route "
		    "knows, and %s cannot be asked; if the store was "
		    "replaced or repaired, list only its servers in the URI",
		    plural, strays, others);
	} else {
		(void)snprintf(
		    v->text, sizeof v->text,
		    "stray server%s %s: not the same store as the "
		    "other servers, and not used; repair the server%s"
		    ", or change the URI",
		    plural, strays, plural);
	}
}

/* The length of what two errors begin with, such as the backend's name. */
static size_t common_start(const char *a, const char *b)
{
	size_t n = 0;

	for (size_t i = 0; a[i] != '\0' && a[i] == b[i]; i++) {
		if (i > 0 && a[i - 1] == ':' && a[i] == ' ') {
			n = i + 1;
		}
	}
	return n;
}

/* One error with those of all servers. */
static void join_errors(const struct survey *s, struct kv_err *out)
{
	const char *first = s->members[0].err.text;

	/* These tags are kept if all errors have them. */
	(void)kv_fail_tagged(out, KV_NOT_REACHABLE,
			     s->members[0].err.tags &
				 (KV_TAG_CERTIFICATE | KV_TAG_REMEDY),
			     "%s", first);
	for (size_t i = 1; i < s->n; i++) {
		const char *text = s->members[i].err.text;
		size_t n = strlen(out->text);

		(void)snprintf(out->text + n, sizeof out->text - n, "; %s",
			       text + common_start(first, text));
		out->tags &= s->members[i].err.tags;
	}
	/* One running server is enough for this one. */
	for (size_t i = 0; i < s->n; i++) {
		out->tags |= s->members[i].err.tags & KV_TAG_CLIENT_REFUSED;
	}
}

static void log_change(const struct survey *s, const struct roster_verdict *v)
{
	if (strcmp(v->text, s->roster->verdict.text) == 0) {
		return;
	}
	if (v->n_strays > 0) {
		LOG_WARN("the servers of a URI disagree",
			 LOG_S("store", s->uri->shown),
			 LOG_S("reason", v->text));
	} else {
		LOG_INFO("the servers of a URI no longer disagree",
			 LOG_S("store", s->uri->shown));
		topic_say("The servers of %s agree again.", s->uri->shown);
	}
}

void verdict_publish(struct survey *s, enum agreement agreement)
{
	enum roster_standing *standing = kv_calloc(s->n, sizeof *standing);
	struct roster_verdict v = {0};
	bool admits_any = false;

	note_strays(s, &v);
	for (size_t i = 0; i < v.n_strays && is_tie(s, agreement); i++) {
		s->strays[i] = NULL;
	}
	for (size_t i = 0; i < s->n; i++) {
		standing[i] = standing_of(s, i, agreement);
		admits_any = admits_any || standing[i] == ROSTER_ADMITTED;
	}
	if (v.n_strays > 0) {
		describe(s, agreement, &v);
		v.since_ms = roster_complaint(s->roster) != NULL
				 ? s->roster->verdict.since_ms
				 : sched_wall(s->home.sched);
	}
	if (!admits_any && v.n_strays > 0) {
		(void)kv_fail(&v.refusal, KV_NOT_REACHABLE, "%s", v.text);
	} else if (!admits_any) {
		join_errors(s, &v.refusal);
	}
	log_change(s, &v);
	roster_publish(s->roster, standing, &v);
	kv_free(standing);
}
