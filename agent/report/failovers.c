/* failovers.c: the failovers of several routes as JSON. */
#include "agent/report/failovers.h"

#include "agent/report/advice.h"
#include "agent/report/no_route.h"
#include "agent/report/report.h"
#include "store/base/text/shown.h"

static json_t *short_entry(const char *name, enum cutover_kind kind,
			   const char *result)
{
	json_t *entry = json_object();

	json_add_text(entry, "route", name);
	json_add_text(entry, "kind", cutover_kind_name(kind));
	json_add_text(entry, "result", result);
	return entry;
}

static void add_rejoin(json_t *entry, struct agent *a,
		       const struct cutover_status *st)
{
	char *obstacle = advice_rejoin_obstacle(a, st);

	json_add_text(entry, "rejoin_obstacle", obstacle);
	json_add_text(entry, "rival",
		      st->order.rival[0] == '\0' ? NULL : st->order.rival);
	kv_free(obstacle);
}

static json_t *entry_of(struct agent *a, const struct cutover_status *st)
{
	json_t *report, *entry;

	if (st->end == CUTOVER_RUNS) {
		entry = short_entry(st->name, st->order.kind, "running");
		json_add_uint(entry, "since_ms", st->began_ms);
		json_add_text(entry, "retrying", cutover_retrying(a, st->name));
		return entry;
	}
	report = report_cutover(a, st->name);
	entry = json_incref(json_object_get(report, "cutover"));
	json_decref(report);
	if (st->is_skipped) {
		json_add_text(entry, "result", "skipped");
	}
	json_add_bool(entry, "needs_force",
		      st->needs_force || st->damage[0] != '\0');
	json_add_text(entry, "damage",
		      st->damage[0] == '\0' ? NULL : st->damage);
	add_rejoin(entry, a, st);
	return entry;
}

static const char *result_of(const struct failover_member *m)
{
	if (m->is_skipped) {
		return "skipped";
	}
	switch (m->err.status) {
	case KV_REFUSED:
		return "aborted";
	case KV_BAD_ARGUMENT:
	case KV_KEY_NOT_FOUND:
		return "invalid";
	default:
		return "failed";
	}
}

static json_t *entry_of_error(struct agent *a, const struct failover_member *m)
{
	const char *name = m->name;
	struct kv_err err = m->err;
	char word[SHOWN_MAX];
	json_t *entry;

	if (agent_find(a, name) == NULL) {
		/* The argument may be a URI with a password. */
		const char *shown = shown_word(name, word);

		(void)no_route_in_agent(a, name, &err);
		name = shown[0] == '\'' ? name : shown;
	}
	entry = short_entry(name, m->order.kind, result_of(m));
	json_add_text(entry, "reason", err.text);
	return entry;
}

json_t *report_failover_set(struct agent *a, const struct failover_set *set)
{
	json_t *object = json_object();
	json_t *routes = json_add_array(object, "routes");

	for (size_t i = 0; i < set->n; i++) {
		const struct failover_member *m = &set->members[i];

		(void)json_array_append_new(
		    routes, m->err.status == KV_OK
				? entry_of(a, cutover_status(a, m->name))
				: entry_of_error(a, m));
	}
	return object;
}

json_t *report_failovers(struct agent *a)
{
	json_t *object = json_object();
	json_t *routes = json_add_array(object, "routes");
	const struct cutover_status *st = NULL;

	while ((st = cutover_next_status(a, st)) != NULL) {
		(void)json_array_append_new(routes, entry_of(a, st));
	}
	return object;
}
