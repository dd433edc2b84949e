/* status.c: the members of a route's status. */
#include <inttypes.h>

#include "agent/context/dropped.h"
#include "agent/report/report_int.h"
#include "agent/route/health.h"
#include "agent/rules/advice/ways_out.h"
#include "agent/survey/survey.h"

static uint64_t known(uint64_t n)
{
	return n == 0 ? REPORT_UNKNOWN : n;
}

static void add_number(json_t *object, const char *name, uint64_t n)
{
	if (n == REPORT_UNKNOWN) {
		json_add_text(object, name, NULL);
	} else {
		json_add_uint(object, name, n);
	}
}

static void add_positions(json_t *object, const struct route_status *s)
{
	add_number(object, "seen", s->seen);
	add_number(object, "applied", s->applied);
	add_number(object, "saved", s->saved);
	add_number(object, "source_index", known(s->source_index));
	add_number(object, "lag_ms", s->lag_ms);
}

void report_dropped(json_t *object, const struct state_dropped *d)
{
	char text[KV_ERR_TEXT_MAX];

	add_number(object, "attrs_dropped",
		   d->counted || d->n > 0 ? d->n : REPORT_UNKNOWN);
	json_add_text(object, "attrs_dropped_reason",
		      dropped_text(d, text, sizeof text));
}

static void add_counts(json_t *object, const struct route_status *s)
{
	add_number(object, "keys", s->keys);
	add_number(object, "leased", s->leased);
	add_number(object, "conflicts", s->counters.conflicts);
	add_number(object, "quarantine", s->quarantine);
	add_number(object, "refused", s->refused);
	add_number(object, "foreign", s->foreign);
	add_number(object, "yielded", s->conflicts_open);
	add_number(object, "left_alone", s->left_alone);
	add_number(object, "left_out", s->left_out);
	json_add_text(object, "left_out_reason",
		      s->left_out == 0 ? NULL : s->left_out_text);
	json_add_text(object, "unlisted_reason", s->unlisted);
	json_add_text(object, "no_keys_reason", route_no_keys_warning(s));
	json_add_text(object, "space_reason", s->space);
	add_number(object, "held_keys", s->held_keys);
	report_dropped(object, &s->dropped);
}

/* Scripts pass the id of a hold back as they got it: as a text it survives
 * those that read numbers as floating point. */
static void add_hold(json_t *object, uint64_t hold)
{
	char text[24];

	(void)snprintf(text, sizeof text, "%" PRIu64, hold);
	json_add_text(object, "hold", hold == 0 ? NULL : text);
}

static void add_doubt(json_t *object, const struct route_status *r)
{
	const struct state_doubt *d = &r->doubt;
	json_t *part;

	if (d->hold == 0) {
		(void)json_object_set_new(object, "doubt", json_null());
		return;
	}
	part = json_add_object(object, "doubt");
	json_add_text(part, "cause",
		      d->cause == STATE_DOUBT_MARK ? "mark" : "rollback");
	add_number(part, "overwrites", d->overwrites);
	add_number(part, "deletes", d->deletes);
	if (r->doubts_first_copy) {
		add_number(part, "target_lacks", d->target_lacks);
	}
}

static void add_orders(json_t *object, const struct route_status *s,
		       const char *agent)
{
	json_t *part;

	if (s->paused) {
		part = json_add_object(object, "paused");
		add_number(part, "since_ms", s->paused_since_ms);
		add_number(part, "until_ms", known(s->paused_until_ms));
		if (s->paused_with_open_write) {
			json_add_bool(part, "outcome_unknown", true);
		}
	} else {
		json_add_text(object, "paused", NULL);
	}
	if (s->command != NULL) {
		part = json_add_object(object, "command");
		json_add_text(part, "name", s->command);
		add_number(part, "since_ms", s->command_since_ms);
		json_add_text(part, "agent", agent);
	} else {
		json_add_text(object, "command", NULL);
	}
}

/* null: no limit */
static void add_limits(json_t *object, const struct conf_route *c)
{
	json_t *part;

	if (c == NULL) {
		json_add_text(object, "limits", NULL);
		return;
	}
	part = json_add_object(object, "limits");
	add_number(part, "max_writes", known(c->max_writes));
	add_number(part, "max_bytes", known(c->max_bytes));
	json_add_text(part, "limit", conf_limit_name(c->limit));
}

/* How far the comparison of both stores has come. */
static void add_progress(json_t *object, const struct copy_progress *p)
{
	json_t *part;

	if (!p->running) {
		json_add_text(object, "progress", NULL);
		return;
	}
	part = json_add_object(object, "progress");
	add_number(part, "keys", p->keys);
	add_number(part, "bytes", p->bytes);
	add_number(part, "total", known(p->total));
	add_number(part, "keys_per_s", p->keys_per_s);
	add_number(part, "left_s", known(p->left_s));
}

const char *report_difference_kind(enum state_difference_kind kind)
{
	static const char *const names[] = {[STATE_MISSING] = "missing",
					    [STATE_EXTRA] = "extra",
					    [STATE_CHANGED] = "changed",
					    [STATE_NEWER] = "changed"};

	return names[kind];
}

static void add_repairs(json_t *verify, const struct state_repairs *r)
{
	json_t *part;

	if (r->last_ms == 0) {
		json_add_text(verify, "repaired", NULL);
		return;
	}
	part = json_add_object(verify, "repaired");
	add_number(part, "time_ms", r->last_ms);
	add_number(part, "keys", r->keys);
	add_number(part, "times", r->n);
}

/* What comparisons beside the stream have found. null: there was none. */
static void add_verify(json_t *object, const struct verify_status *v)
{
	static const char *const kinds[] = {[VERIFY_REQUESTED] = "requested",
					    [VERIFY_FAST] = "fast",
					    [VERIFY_REGULAR] = "regular"};
	json_t *part, *list;

	if (v->began_ms == 0 && v->ended_ms == 0 && v->repairs.last_ms == 0) {
		json_add_text(object, "verify", NULL);
		return;
	}
	part = json_add_object(object, "verify");
	add_number(part, "ended_ms", known(v->ended_ms));
	add_number(part, "keys", v->ended_keys);
	add_number(part, "missing", v->n[STATE_MISSING]);
	add_number(part, "extra", v->n[STATE_EXTRA]);
	add_number(part, "changed", v->n[STATE_CHANGED] + v->n[STATE_NEWER]);
	add_number(part, "newer", v->n[STATE_NEWER]);
	list = json_add_array(part, "first");
	for (size_t i = 0; i < v->n_first; i++) {
		json_t *entry = json_object();

		json_add_text(entry, "kind",
			      report_difference_kind(v->first[i].kind));
		json_add_key(entry, "key", v->first[i].key);
		json_array_append_new(list, entry);
	}
	json_add_bool(part, "outdated", v->is_outdated);
	add_number(part, "interval_ms", known(v->interval_ms));
	add_repairs(part, &v->repairs);
	if (v->began_ms == 0) {
		json_add_text(part, "running", NULL);
		return;
	}
	part = json_add_object(part, "running");
	json_add_text(part, "kind", kinds[v->kind]);
	add_number(part, "since_ms", v->began_ms);
	add_number(part, "keys", v->keys);
	add_number(part, "total", known(v->total));
	json_add_bool(part, "awaits_turn", v->awaits_turn);
}

/* null: the route has had no switch. */
static void add_primary(json_t *object, const struct report_status *s)
{
	const struct primary_status *p = s->primary;
	json_t *part;

	if (p == NULL) {
		json_add_text(object, "primary", NULL);
		return;
	}
	part = json_add_object(object, "primary");
	json_add_text(part, "side",
		      p->side == MARK_SOURCE ? "source" : "target");
	json_add_text(part, "store",
		      p->side == MARK_SOURCE ? s->source : s->target);
	json_add_text(part, "way_back", way_back_state_name(p->way));
	add_number(part, "since_ms", p->since_ms);
	add_number(part, "generation", p->generation);
	json_add_text(part, "unmarked", p->unmarked);
	if (p->old_asked) {
		json_add_bool(part, "old_store_answers", p->old_answers);
	} else {
		json_add_text(part, "old_store_answers", NULL);
	}
}

static void add_ha(json_t *object, const struct report_status *s)
{
	const char *const names[] = {"leader", "phase", "error"};
	const char *const texts[] = {s->ha.leader, s->ha.phase, s->ha.error};
	json_t *part;

	if (s->ha.role == AGENT_ALONE) {
		json_add_text(object, "ha", NULL);
		return;
	}
	part = json_add_object(object, "ha");
	json_add_text(part, "role", agent_role_name(s->ha.role));
	for (size_t i = 0; i < KV_COUNT(names); i++) {
		json_add_text(
		    part, names[i],
		    texts[i] == NULL || texts[i][0] == '\0' ? NULL : texts[i]);
	}
	json_add_text(part, "unfit", NULL); /* only a running agent knows */
	(void)json_add_array(part, "differences"); /* likewise */
}

static void add_health(json_t *object, const struct route_status *s)
{
	const struct route_health *h = &s->health;
	json_t *part = json_add_object(object, "health");

	json_add_text(part, "level", health_level_name(h->level));
	json_add_text(part, "reason", h->reason[0] == '\0' ? NULL : h->reason);
	add_number(part, "since_ms", h->since_ms);
}

static void add_stray_servers(json_t *object, const struct route_status *s)
{
	json_t *list = json_add_array(object, "stray_servers");

	for (enum survey_side side = 0; side < SURVEY_SIDES; side++) {
		const struct roster_verdict *v = s->stray_servers[side];

		for (size_t i = 0; v != NULL && i < v->n_strays; i++) {
			json_t *entry = json_object();

			json_add_text(entry, "side", survey_side_name(side));
			json_add_text(entry, "server", v->strays[i]);
			json_array_append_new(list, entry);
		}
	}
}

static json_t *not_saved_json(const struct not_saved *values)
{
	json_t *object;

	if (values->last_ms == 0) {
		return json_null();
	}
	object = json_object();
	json_add_uint(object, "skipped", values->skipped);
	json_add_uint(object, "overwritten", values->dropped);
	json_add_uint(object, "last_ms", values->last_ms);
	return object;
}

void status_json_replaced(json_t *object, const struct report_status *s)
{
	struct report_replaced r = {.values = s->route.replaced.values,
				    .known = &s->route.replaced,
				    .state = s->state,
				    .route = s->route.name,
				    .stores = s->stores,
				    .hold_began_ms = s->route.hold_began_ms,
				    .forgotten = s->route.forgotten,
				    .has_ha = s->ha.role != AGENT_ALONE};
	json_t *replaced;
	char *command = NULL;

	r.has_failed_over = s->route.awaits_rejoin;
	r.stores.target_is_primary =
	    s->primary != NULL && s->primary->side == MARK_TARGET;
	replaced = report_replaced(&r);
	if (s->primary != NULL && json_is_null(replaced)) {
		command = report_command_after_switch(&r);
	}
	(void)json_object_set_new(object, "replaced", replaced);
	json_add_text(object, "replaced_command", command);
	(void)json_object_set_new(object, "not_saved",
				  not_saved_json(&s->route.not_saved));
	kv_free(command);
}

/* The present error, and the present or last outage. */
static void add_errors(json_t *object, const struct report_status *s)
{
	const struct route_outage *o = &s->route.outage;
	const struct kv_err *err = &s->route.error;
	bool failing = err->text[0] != '\0';
	json_t *part;

	json_add_text(object, "error", failing ? err->text : NULL);
	json_add_text(object, "error_side",
		      failing ? count_side_name(err) : NULL);
	add_number(object, "error_ms", known(s->error_ms));
	if (o->since_ms == 0) {
		json_add_text(object, "outage", NULL);
		return;
	}
	part = json_add_object(object, "outage");
	add_number(part, "since_ms", o->since_ms);
	add_number(part, "ended_ms", known(o->ended_ms));
	json_add_text(part, "side", count_side_name(&o->error));
	json_add_text(part, "error", o->error.text);
}

static void add_store_change(json_t *object, const enum sameness sameness[2])
{
	json_t *part;

	if (sameness[0] == SAMENESS_UNCHANGED &&
	    sameness[1] == SAMENESS_UNCHANGED) {
		json_add_text(object, "store_change", NULL);
		return;
	}
	part = json_add_object(object, "store_change");
	json_add_text(part, "source", sameness_name(sameness[0]));
	json_add_text(part, "target", sameness_name(sameness[1]));
	if (sameness_of_either(sameness, SAMENESS_REBUILT)) {
		json_add_bool(part, "rebuilt", true);
	}
}

static void add_source_primary(json_t *object, const struct route_status *r)
{
	json_t *part;

	if (r->source_primary == NULL) {
		json_add_text(object, "source_primary", NULL);
		return;
	}
	part = json_add_object(object, "source_primary");
	json_add_text(part, "store", r->source_primary);
	add_number(part, "since_ms", r->source_abandoned_ms);
}

static enum wait_reason wait_reason_of_cut(const struct report_status *s)
{
	if (s->primary != NULL && s->primary->way == MARK_WAITING) {
		return primary_wait_reason(s->primary);
	}
	return s->route.client_changes > 0 ? WAIT_OLD_STORE_CHANGED : WAIT_NONE;
}

static enum wait_reason wait_reason_of(const struct report_status *s)
{
	if (s->done || strcmp(s->phase, "UNCONFIGURED") == 0) {
		return WAIT_NONE;
	}
	if (strcmp(s->phase, "CUT") == 0) {
		return wait_reason_of_cut(s);
	}
	return s->route.stopped ? WAIT_NO_AGENT : route_wait_reason(&s->route);
}

/* advice.h completes it. */
static void add_advice(json_t *object, enum wait_reason reason)
{
	if (reason == WAIT_NONE) {
		json_add_text(object, "advice", NULL);
	} else {
		json_add_text(json_add_object(object, "advice"), "reason",
			      wait_reason_name(reason));
	}
}

json_t *status_json(const struct report_status *s)
{
	const struct route_status *r = &s->route;
	json_t *object = json_object(), *counts;

	json_add_text(object, "name", r->name);
	json_add_text(object, "phase", s->phase);
	add_number(object, "phase_since_ms", known(r->phase_since_ms));
	add_health(object, r);
	json_add_bool(object, "done", s->done);
	add_ha(object, s);
	json_add_text(object, "source", s->source);
	json_add_text(object, "target", s->target);
	add_store_change(object, r->sameness);
	add_source_primary(object, r);
	add_stray_servers(object, r);
	add_primary(object, s);
	report_old_store(object, s->old_store);
	add_positions(object, r);
	add_counts(object, r);
	json_add_text(object, "held", r->held);
	add_number(object, "hold_began_ms", known(r->hold_began_ms));
	add_number(object, "hold_saved", r->hold_saved);
	json_add_bool(object, "holds_rollback",
		      s->limits != NULL && conf_holds_rollback(s->limits));
	add_hold(object, r->hold);
	add_doubt(object, r);
	add_advice(object, wait_reason_of(s));
	status_json_replaced(object, s);
	add_errors(object, s);
	json_add_bool(object, "seeded", r->seeded);
	add_number(object, "intents", r->intents);
	add_number(object, "updated_ms", s->updated_ms);
	json_add_text(object, "state", s->state);
	add_orders(object, r, s->command_agent);
	add_limits(object, s->limits);
	add_progress(object, &r->progress);
	add_verify(object, &r->verify);
	add_number(object, "compared_ms",
		   known(KV_MAX(r->reconciled_ms, r->verify.ended_ms)));
	add_number(object, "written", r->written);
	add_number(object, "written_bytes", r->written_bytes);
	counts = json_add_object(object, "counters");
#define X(name, help) json_add_uint(counts, #name, r->counters.name);
	STATE_COUNTER_MAP(X)
#undef X
	return object;
}
