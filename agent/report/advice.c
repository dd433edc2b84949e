/* advice.c: finds a route's situation, and reports its ways out. */
#include "agent/report/advice.h"

#include "agent/cutover/cutover_advice.h"
#include "agent/process/agent_int.h"
#include "agent/report/refill.h"
#include "agent/rules/advice/store_label.h"
#include "agent/rules/advice/ways_out.h"
#include "conf/suggest.h"

/* ---- the object ---- */

/* Takes over the text. */
static void add_new_text(json_t *object, const char *name, char *text)
{
	json_add_text(object, name, text);
	kv_free(text);
}

static json_t *step_json(const struct way_step *step, const struct situation *s)
{
	json_t *object = json_pack("{sn, sn}", "command", "text");

	add_new_text(object, way_step_is_command(step) ? "command" : "text",
		     way_expand(step->text, s));
	return object;
}

static json_t *way_json(const struct way *way, const struct situation *s)
{
	static const char *const sides[] = {[WAY_KEEPS_BOTH] = NULL,
					    [WAY_OVERWRITES_SOURCE] = "source",
					    [WAY_OVERWRITES_TARGET] = "target"};
	json_t *object = json_object(), *steps;

	json_add_text(object, "name", way->name);
	json_add_text(object, "overwrites", sides[way->effect]);
	add_new_text(object, "text", way_heading(way, s));
	steps = json_add_array(object, "steps");
	for (size_t i = 0; i < WAY_STEPS_MAX; i++) {
		if (way_step_applies(&way->steps[i], s)) {
			json_array_append_new(steps,
					      step_json(&way->steps[i], s));
		}
	}
	return object;
}

static json_t *advice_json(struct situation s, const char *source_uri,
			   const char *target_uri)
{
	char *source = store_label(source_uri, target_uri);
	char *target = store_label(target_uri, source_uri);
	const struct way *ways[WAYS_MAX];
	size_t n = ways_out(&s, ways);
	json_t *object = json_object(), *list;

	/* Otherwise the URIs are unknown, or differ only in their options. */
	if (strcmp(source, target) != 0) {
		s.source = source;
		s.target = target;
	}
	json_add_text(object, "reason", wait_reason_name(s.reason));
	add_new_text(object, "summary", way_expand(wait_summary(s.reason), &s));
	list = json_add_array(object, "ways");
	for (size_t i = 0; i < n; i++) {
		json_array_append_new(list, way_json(ways[i], &s));
	}
	kv_free(source);
	kv_free(target);
	return object;
}

static void set_advice(json_t *route, const struct situation *s)
{
	json_t *advice = json_null();

	if (s->reason != WAIT_NONE) {
		advice = advice_json(*s, json_text_of(route, "source"),
				     json_text_of(route, "target"));
	}
	(void)json_object_set_new(route, "advice", advice);
}

/* ---- the situation ---- */

static void note(struct situation *s, enum way_fact fact, bool holds)
{
	if (holds) {
		s->facts |= (unsigned)fact;
	}
}

static bool part_is(const json_t *route, const char *part, const char *name,
		    const char *value)
{
	return strcmp(json_text_of(json_object_get(route, part), name),
		      value) == 0;
}

/* What the status itself shows. The result borrows from it. */
static struct situation situation_of(const json_t *route)
{
	const json_t *advice = json_object_get(route, "advice");
	struct situation s = {
	    .reason = wait_reason_named(json_text_of(advice, "reason")),
	    .route = json_text_of(route, "name"),
	    .hold = json_text_of(route, "hold")};

	if (part_is(route, "command", "name", "rejoin")) {
		s.reason = WAIT_NONE; /* a way has been chosen */
	}
	note(&s, WAY_HAS_HOLD_ID, s.hold[0] != '\0');
	note(&s, WAY_IS_PAUSED,
	     json_is_object(json_object_get(route, "paused")));
	note(&s, WAY_IS_STANDBY, part_is(route, "ha", "role", "standby"));
	note(&s, WAY_HAS_UNOWNED_KEYS, json_number_of(route, "foreign") > 0);
	note(&s, WAY_HAS_UNOWNED_KEYS, json_number_of(route, "yielded") > 0);
	return s;
}

static bool can_fail_over(const struct agent_route *r)
{
	if (!r->agent->p.reload || refill_is_from_backup(&r->conf)) {
		return false;
	}
	if (r->source == NULL || r->target == NULL) {
		return true; /* a dead store may never have opened */
	}
	return marks_can_turn(r->source, r->target) &&
	       !agent_has_reverse(r, r->source, r->target);
}

/* After a switch, the marks refuse a copy from the mirror to the primary; a
 * failover and a rejoin do that job. A folder belongs to whoever edits it. */
static bool can_refill(const struct agent_route *r)
{
	struct primary_status primary;

	if (r->source == NULL || r->conf.way_back ||
	    agent_primary(r, &primary)) {
		return false;
	}
	return !store_capabilities(r->source)->read_only &&
	       !store_capabilities(r->source)->local_indexes;
}

void advice_from_agent(json_t *route, struct agent *a,
		       const struct agent_route *r)
{
	struct situation s = situation_of(route);
	struct route_status st;
	char *refill;

	if (s.reason == WAIT_NONE) {
		set_advice(route, &s);
		return;
	}
	agent_status(r, &st);
	s.base = agent_base_name(a, r->conf.name);
	s.refill = refill = refill_arguments(&r->conf);
	note(&s, WAY_CAN_FAIL_OVER, can_fail_over(r));
	note(&s, WAY_CAN_REFILL, can_refill(r));
	note(&s, WAY_CAN_RELOAD, a->p.reload);
	note(&s, WAY_IS_REVERSE, r->conf.way_back);
	note(&s, WAY_HAS_UNOWNED_KEYS, st.has_unowned_keys);
	set_advice(route, &s);
	kv_free(refill);
}

void advice_from_file(json_t *route, const struct report_file *f)
{
	struct situation s = situation_of(route);
	char *options = kv_asprintf(" -c FILE%s", suggest_switch_options());

	if (f->conf == NULL) {
		s.switch_options = options; /* needed without an agent */
	}
	set_advice(route, &s);
	kv_free(options);
}

/* The route may have rejoined since. */
static enum wait_reason reason_after(struct agent *a,
				     const struct cutover_status *st)
{
	enum wait_reason now = cutover_wait_reason(a, st->name);

	return now != WAIT_NONE ? now
				: wait_after_failover(st->order.back, false);
}

json_t *advice_after_failover(struct agent *a, const struct cutover_status *st)
{
	const struct agent_route *r = agent_find(a, st->name);
	struct situation s = {.reason = reason_after(a, st), .route = st->name};

	if (r == NULL || st->order.kind != CUTOVER_FAILOVER ||
	    st->end != CUTOVER_DONE) {
		return json_null();
	}
	return advice_json(s, agent_uri(r, AGENT_SOURCE),
			   agent_uri(r, AGENT_TARGET));
}

char *advice_line_after_failover(struct agent *a,
				 const struct cutover_status *st, size_t room)
{
	return ways_out_line(st->name, reason_after(a, st), room);
}
