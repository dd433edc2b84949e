/* findings.c: fails a run, and shows what each route has of the key. */
#include "gather.h"

static const char *text_of(enum symptom symptom)
{
	static const char *const texts[] = {
	    [DESTROYS_UNSAVED] =
		"a value is destroyed that is neither superseded nor saved",
	    [DELETES_HELD] = "a held value is deleted without a release",
	    [DESTROYS_CLIENTS] =
		"a client's value is destroyed against the policy",
	    [DELETES_LIVE_COPY] = "a copy is deleted whose source still has it",
	    [REPLACES_EARLIER_ROUTE] = "an earlier route's value is replaced",
	    [PUTS_OLD_VALUE] = "an older value is put after a newer one",
	    [WRITES_EXCLUDED] = "an excluded key is written",
	    [FALSE_CONFLICT] = "another route is taken for a client",
	    [WRONG_VALUE] = "the target is wrong",
	    [WRONG_AFTER_RECONCILE] = "the target is wrong after a reconcile",
	    [FALLS_BEHIND] = "a route does not catch up",
	    [CALLS_SOURCE_EMPTY] = "a source with a key is called empty",
	    [LISTS_AS_FOREIGN] = "a route's key is listed as foreign"};

	return texts[symptom];
}

static void trace_key(const struct gather *g, size_t key)
{
	for (size_t i = 0; key < KEYS && i < g->n; i++) {
		const struct gather_route *r = &g->routes[i];
		struct intents open = model_intents(g, r, key);

		trace("%s at %s: rank %zu, source %.*s, copy %.*s%s%s%s%s%s",
		      key_names[key], r->name, r->rank,
		      VALUE_ARGS(source_value(r, key)),
		      VALUE_ARGS(r->keys[key].copy.value),
		      model_owns(r, key) ? ", owned" : "",
		      r->keys[key].is_excluded ? ", excluded" : "",
		      r->is_paused ? ", paused" : "",
		      open.write ? ", open write" : "",
		      open.hand_over ? ", handed over" : "");
	}
}

void report_finding(struct gather *g, enum symptom symptom,
		    const struct gather_route *route, size_t key)
{
	if (run_failed()) {
		return;
	}
	trace_key(g, key);
	run_fail("%s (route %s, key %s)", text_of(symptom),
		 route == NULL ? "none" : route->name,
		 key == KEYS ? "none" : key_names[key]);
}
