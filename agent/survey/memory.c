/* memory.c: keeps the known strays in the state file. A stray that has a copy
 * of the route's keys looks like the store, so an agent that starts while the
 * other servers are down could not tell. */
#include "agent/survey/survey_int.h"
#include "state/strays.h"
#include "store/base/log.h"

/* A stray of one list may be a member of another, so the name has all that
 * store_roster_of() tells lists apart by. */
char *memory_name(const struct uri *uri, size_t server)
{
	char *name = kv_asprintf("%s of %s %s", uri->endpoints[server],
				 uri->scheme, store_roster_area(uri));

	for (size_t i = 0; i < uri->n_endpoints; i++) {
		char *longer = kv_asprintf("%s,%s", name, uri->endpoints[i]);

		kv_free(name);
		name = longer;
	}
	return name;
}

void memory_load(struct survey *s, struct state *state)
{
	struct kv_err err;

	if (state == NULL || s->memory != MEMORY_UNREAD) {
		return;
	}
	for (size_t i = 0; i < s->n; i++) {
		struct survey_member *m = &s->members[i];

		if (state_stray_load(state, m->name, &m->is_saved, &err) !=
		    KV_OK) {
			LOG_WARN("cannot read which servers are strays",
				 LOG_S("reason", err.text));
			return; /* the next recall tries again */
		}
	}
	s->memory = MEMORY_READ;
}

void memory_take(struct survey *s)
{
	if (s->memory != MEMORY_READ) {
		return;
	}
	for (size_t i = 0; i < s->n; i++) {
		s->servers[i].was_stray |= s->members[i].is_saved;
	}
	s->memory = MEMORY_IN_USE;
}

static bool is_unsaved(const struct survey *s, size_t i)
{
	return s->members[i].is_saved != s->servers[i].was_stray;
}

bool memory_has_news(const struct survey *s)
{
	for (size_t i = 0; i < s->n && s->memory == MEMORY_IN_USE; i++) {
		if (is_unsaved(s, i)) {
			return true;
		}
	}
	return false;
}

void memory_save(struct survey *s, struct state *state)
{
	struct kv_err err;

	for (size_t i = 0; i < s->n && state != NULL; i++) {
		struct survey_member *m = &s->members[i];
		bool is_stray = s->servers[i].was_stray;

		if (!is_unsaved(s, i)) {
			continue;
		}
		if (state_stray_save(state, m->name, is_stray, &err) != KV_OK) {
			LOG_WARN("cannot save which servers are strays",
				 LOG_S("reason", err.text));
			return; /* the next round tries again */
		}
		m->is_saved = is_stray;
	}
}
