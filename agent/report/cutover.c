/* cutover.c: a cutover as a JSON object: for a person, for a script, and for
 * `kvmirror cutover`, which waits for its end. */
#include <stdio.h>

#include "agent/context/text/command_text.h"
#include "agent/cutover/cutover_advice.h"
#include "agent/process/agent_int.h"
#include "agent/report/advice.h"
#include "agent/report/inspect.h"
#include "agent/report/report_int.h"
#include "agent/write/replaced/bring_back.h"
#include "conf/suggest.h"
#include "state/saved_files.h"
#include "store/base/text/shell_word.h"

void report_keys(json_t *object, const char *name, const struct cutover_keys *k)
{
	json_t *part = json_add_object(object, name);
	json_t *keys;

	json_add_uint(part, "count", k->n);
	keys = json_add_array(part, "keys");
	for (size_t i = 0; i < k->listed; i++) {
		json_t *entry = json_object();

		json_add_key(entry, "key", k->key[i]);
		if (k->kind[i] != NULL) {
			json_add_text(entry, "kind", k->kind[i]);
		}
		json_array_append_new(keys, entry);
	}
}

static const char *level_of(const struct cutover_status *st,
			    enum finding_kind kind)
{
	if (!finding_blocks(kind) || st->order.kind == CUTOVER_FAILOVER) {
		return "warning";
	}
	return st->order.accept ? "accepted" : "blocking";
}

static void add_findings(json_t *object, const struct cutover_status *st)
{
	json_t *list = json_add_array(object, "findings");

	for (enum finding_kind kind = 0; kind < FINDING_KINDS; kind++) {
		const struct finding *f = &st->found[kind];

		if (f->n > 0 && f->text[0] != '\0') {
			report_finding(list, kind, level_of(st, kind), f);
		}
	}
}

#define NO_NOTICE                                                          \
	"; warning: the source has refused to record the switch, "         \
	"so keep the state file: "                                         \
	"without it, a backup of the target from before now would become " \
	"primary again"

/* Such a route cannot be cut over. */
static bool is_at_shared_target(struct agent *a,
				const struct cutover_status *st)
{
	const struct agent_route *r = agent_find(a, st->name);

	return r != NULL && !st->order.back &&
	       cutover_is_refused_for_sharing(r);
}

/* The next step after the dry run of a failover or a rejoin. */
static void next_of_dry_run(struct agent *a, const struct cutover_status *st,
			    const char *primary, char *text, size_t cap)
{
	const char *back = st->order.back ? " --back" : "";

	if (st->order.kind == CUTOVER_REJOIN) {
		(void)snprintf(text, cap,
			       "to rejoin: kvmirror failover %s --rejoin%s%s",
			       LONG_ROUTE_WORD(st->name),
			       st->order.force ? " --force" : "",
			       suggest_switch_options());
	} else if (st->damage[0] != '\0') {
		(void)snprintf(text, cap,
			       "the %s %.300s; to make it primary anyway: "
			       "kvmirror failover %s%s --force%s",
			       st->order.back ? "source" : "target", st->damage,
			       LONG_ROUTE_WORD(st->name), back,
			       suggest_switch_options());
	} else if (st->needs_force && !st->old_answers) {
		(void)snprintf(
		    text, cap,
		    "the %s still answers, so a failover needs --force: %s",
		    st->order.back ? "target" : "source", st->old_refusal);
	} else if (st->needs_force && is_at_shared_target(a, st)) {
		(void)snprintf(
		    text, cap,
		    "the source still answers, so a failover needs --force");
	} else if (st->needs_force) {
		(void)snprintf(text, cap,
			       "the %s still answers: use kvmirror cutover "
			       "%s%s%s, or fail over with --force",
			       st->order.back ? "target" : "source",
			       LONG_ROUTE_WORD(st->name), back,
			       suggest_switch_options());
	} else {
		(void)snprintf(
		    text, cap,
		    "to make %.300s primary: kvmirror failover %s%s%s%s",
		    primary, LONG_ROUTE_WORD(st->name), back,
		    st->order.force ? " --force" : "",
		    suggest_switch_options());
	}
}

/* What a person does after a failover, a rejoin or --forget. */
static void next_of_failover(struct agent *a, const struct cutover_status *st,
			     const char *primary, char *text, size_t cap)
{
	if (st->order.kind == CUTOVER_FORGET && st->end == CUTOVER_LOOKED) {
		bool has_failed_over =
		    cutover_wait_reason(a, st->name) != WAIT_NONE;

		(void)snprintf(
		    text, cap,
		    "to make the source primary: kvmirror %s %s --forget%s",
		    has_failed_over ? "failover" : "cutover",
		    LONG_ROUTE_WORD(st->name), suggest_switch_options());
	} else if (st->cut_by_other) {
		(void)snprintf(text, cap,
			       "route %s still writes nothing, because another "
			       "route has switched a tree that overlaps its "
			       "target; see kvmirror status%s%s",
			       st->name, suggest_options(),
			       st->lacks_notice ? NO_NOTICE : "");
	} else if (st->order.kind == CUTOVER_FORGET) {
		(void)snprintf(
		    text, cap,
		    "route %s copies its source to its target again%s%s",
		    st->name,
		    st->still_cut ? "; remove `cut: yes` from its configuration"
				  : "",
		    st->lacks_notice ? NO_NOTICE : "");
	} else if (st->end == CUTOVER_LOOKED) {
		next_of_dry_run(a, st, primary, text, cap);
	} else if (st->order.kind == CUTOVER_FAILOVER) {
		char *ways = advice_line_after_failover(a, st, cap / 2);

		(void)snprintf(
		    text, cap,
		    "point the applications at %.250s. Afterwards, %s", primary,
		    ways);
		kv_free(ways);
	} else if (st->order.back) {
		(void)snprintf(
		    text, cap, "route %s mirrors its source as before%s",
		    st->name,
		    st->still_cut ? "; remove `cut: yes` from its configuration"
				  : "");
	} else {
		(void)snprintf(text, cap,
			       "route %s copies changes to the old store; to "
			       "fail back, run `kvmirror cutover %s --back%s` "
			       "with " FREEZE_ADVICE,
			       st->to, LONG_ROUTE_WORD(st->name),
			       suggest_switch_options());
	}
}

/* Why the route that the switch should have started is not open, or NULL. */
static const char *open_error_of(struct agent *a,
				 const struct cutover_status *st)
{
	const struct agent_route *r = agent_find_running(a, st->name);

	if (st->end != CUTOVER_DONE || st->order.kind == CUTOVER_FAILOVER) {
		return NULL;
	}
	/* `cut: yes` stops the route on purpose, and has its own advice. */
	if (r == NULL || agent_open_error(r) == NULL ||
	    agent_conf(r)->cut == CONF_CUT_YES) {
		return NULL;
	}
	return agent_open_error(r)->text;
}

/* What a person does next, or NULL. */
static const char *next_of(struct agent *a, const struct cutover_status *st,
			   const char *target, char *text, size_t cap)
{
	const struct agent_route *from = agent_find(a, st->from);
	/* With `leases: skip` the clients may stay. */
	bool must_end = st->clients.n > 0 && from != NULL &&
			agent_conf(from)->leases != CONF_LEASES_SKIP;

	if (st->end != CUTOVER_LOOKED && st->end != CUTOVER_DONE) {
		return NULL;
	}
	if (open_error_of(a, st) != NULL) {
		(void)snprintf(text, cap,
			       "the applications must use %s; nothing is "
			       "mirrored until the route can be opened",
			       cutover_new_label(st));
	} else if (st->order.kind != CUTOVER_PLANNED) {
		next_of_failover(a, st, target, text, cap);
	} else if (st->end == CUTOVER_LOOKED) {
		bool warns = false;

		for (enum finding_kind kind = 0; kind < FINDING_KINDS; kind++) {
			warns = warns || st->found[kind].n > 0;
		}
		(void)snprintf(
		    text, cap,
		    "no%s problems found%s; to switch, repeat the command "
		    "without --dry-run, and with " FREEZE_ADVICE,
		    warns ? " other" : "",
		    must_end ? ", but these clients must be stopped "
			       "along with the writers"
			     : "");
	} else if (agent_find(a, st->name) == NULL) {
		(void)snprintf(text, cap,
			       "point the applications at the new primary and "
			       "start them; nothing is mirrored until route %s "
			       "is in the configuration again",
			       st->name);
	} else if (st->order.back) {
		(void)snprintf(
		    text, cap,
		    "point the applications at %s and start them; route %s "
		    "mirrors their changes as before%s",
		    target, st->name,
		    st->still_cut
			? ". Remove `cut: yes` from its configuration, or the "
			  "route will not start the next time"
			: "");
	} else {
		(void)snprintf(
		    text, cap,
		    "point the applications at %s and start them; route %s "
		    "copies their changes back to the old store. Later, run "
		    "`kvmirror cutover %s --back%s` to switch back "
		    "(with " FREEZE_ADVICE "), or "
		    "`--finish` to make the cutover final",
		    target, st->to, st->names, suggest_switch_options());
	}
	return text;
}

static void add_known(json_t *object, const char *name, uint64_t n)
{
	if (n == 0) {
		json_add_text(object, name, NULL);
	} else {
		json_add_uint(object, name, n);
	}
}

static void add_count(json_t *object, const struct failover_count *count)
{
	if (count->is_done) {
		json_add_uint(object, "found_keys", count->keys);
	} else {
		json_add_text(object, "found_keys", NULL);
	}
	json_add_uint(object, "expected_keys", count->expected);
	report_keys(object, "missing", &count->missing);
	report_keys(object, "changed", &count->changed);
	report_keys(object, "left_alone", &count->left_alone);
	report_keys(object, "expiring", &count->expiring);
	json_add_uint(object, "expiring_data", count->expiring_data);
	report_keys(object, "expired", &count->expired);
	json_add_text(object, "read_error",
		      count->unread[0] == '\0' ? NULL : count->unread);
	json_add_text(object, "write_error",
		      count->refusal[0] == '\0' ? NULL : count->refusal);
}

static void add_failover(json_t *object, const struct cutover_status *st)
{
	if (st->order.kind == CUTOVER_FAILOVER) {
		json_add_bool(object, "source_answers",
			      cutover_old_is_alive(st));
		json_add_bool(object, "state_known", st->facts.known);
		json_add_bool(object, "source_went_back",
			      st->facts.source_went_back);
		json_add_bool(object, "hold_has_saved",
			      st->facts.hold_has_saved);
		if (st->facts.doubts_first_copy) {
			json_add_uint(object, "target_lacks", st->facts.lacks);
		}
		add_known(object, "complete_index", st->facts.index);
		add_known(object, "complete_ms", st->facts.ms);
		report_keys(object, "held", &st->facts.held);
		report_keys(object, "quarantined", &st->facts.quarantined);
		if (st->is_saved) {
			json_add_text(object, "saved_file", st->saved_file);
			json_add_uint(object, "saved_keys", st->saved);
		}
		json_add_bool(object, "was_primary", st->was_primary);
		json_add_bool(object, "was_mirror", st->was_mirror);
		add_count(object, &st->count);
	} else if (st->order.kind == CUTOVER_REJOIN) {
		json_add_text(object, "saved_file",
			      st->is_saved ? st->saved_file : NULL);
		json_add_uint(object, "saved_keys", st->saved);
		json_add_uint(object, "created_keys", st->created);
		report_keys(object, "overwritten", &st->overwritten);
		report_keys(object, "deleted", &st->deleted);
	} else if (st->order.kind == CUTOVER_FORGET && st->forget.is_known) {
		report_keys(object, "overwritten", &st->overwritten);
		report_keys(object, "deleted", &st->deleted);
		json_add_text(object, "conflict",
			      conf_conflict_name(st->forget.conflict));
		json_add_text(object, "delete",
			      conf_delete_name(st->forget.deletes));
		json_add_text(object, "saved_files", st->forget.saved_files);
	}
}

/* The command that copies saved values to the primary. Those of a rejoin have
 * the old store's names. */
static void add_restore(json_t *object, const struct agent_route *r,
			const struct cutover_status *st)
{
	const struct conf_route *conf = agent_conf(r);
	bool to_source = cutover_leads_to_source(st);
	struct bring_back mirror = {
	    .source = to_source ? conf->source : conf->target,
	    .target = to_source ? conf->target : conf->source,
	    .escapes = conf->escape == CONF_ESCAPE_PERCENT &&
		       st->order.kind == CUTOVER_REJOIN,
	    .is_stateless = true};
	char *command =
	    bring_back_command(&mirror, BRING_BACK_TO_SOURCE, st->saved_file);

	json_add_text(object, "restore", command);
	kv_free(command);
}

/* After --forget, it is the route that saves values, once it runs again. They
 * are a rehearsal's, so no command offers to write them to production. */
static void add_forgotten(json_t *object, struct agent *a,
			  const struct agent_route *r,
			  const struct cutover_status *st)
{
	struct route_status route;
	char *file;

	json_add_text(object, "restore", NULL);
	agent_status(r, &route);
	if (route.replaced.file_ms < st->began_ms || !agent_leads(r)) {
		return;
	}
	file = saved_file_last_path(a->p.state_path, st->name, &route.replaced);
	json_add_text(object, "saved_file", file);
	json_add_uint(object, "saved_keys", route.replaced.file_values);
	kv_free(file);
}

static void add_saved(json_t *object, struct agent *a,
		      const struct cutover_status *st)
{
	const struct agent_route *r = agent_find(a, st->name);

	if (r == NULL) {
		return;
	}
	if (st->is_saved && st->saved > 0) {
		add_restore(object, r, st);
	} else if (st->forget.saved_files != NULL && st->end == CUTOVER_DONE) {
		add_forgotten(object, a, r, st);
	}
}

/* It is null if a failover back cannot tell. */
static void add_old_only(json_t *object, const struct cutover_status *st)
{
	bool fails_over = st->order.kind == CUTOVER_FAILOVER;

	if (!st->order.back && !st->count.knows_old_only) {
		return;
	}
	if (fails_over && !st->count.knows_old_only) {
		json_add_text(object, "old_only", NULL);
	} else if (fails_over || st->order.kind == CUTOVER_PLANNED) {
		report_keys(object, "old_only", &st->old_only);
	}
}

/* Its URI. NULL: a reload has removed the route. */
static const char *new_primary(struct agent *a, const struct cutover_status *st)
{
	const struct agent_route *r = agent_find(a, st->name);

	if (r == NULL) {
		return NULL;
	}
	return agent_uri(r, cutover_leads_to_source(st) ? AGENT_SOURCE
							: AGENT_TARGET);
}

static json_t *cutover_object(struct agent *a, const struct cutover_status *st)
{
	const char *target = new_primary(a, st);
	json_t *object = json_object(), *steps;
	char next[SUGGEST_MAX];

	json_add_text(object, "route", st->name);
	json_add_text(object, "kind", cutover_kind_name(st->order.kind));
	json_add_text(object, "primary", target);
	json_add_text(object, "primary_name", cutover_new_label(st));
	json_add_text(object, "other_name", cutover_old_label(st));
	json_add_text(object, "from", st->from);
	json_add_text(object, "to", st->to);
	json_add_text(object, "step", cutover_step_name(st->step));
	json_add_text(object, "result", cutover_end_name(st->end));
	json_add_text(object, "reason",
		      st->reason[0] == '\0' ? NULL : st->reason);
	if (strcmp(st->names, LONG_ROUTE_WORD(st->name)) != 0) {
		json_add_bool(object, "by_other_route", st->by_peer);
	}
	if (open_error_of(a, st) != NULL) {
		json_add_text(object, "open_error", open_error_of(a, st));
	}
	json_add_bool(object, "contested", st->is_contested);
	json_add_bool(object, "outcome_unknown", st->is_unsure);
	json_add_uint(object, "since_ms", st->began_ms);
	json_add_bool(object, "frozen", st->is_frozen);
	json_add_bool(object, "awaits_route",
		      st->awaits_route && st->end == CUTOVER_RUNS);
	json_add_bool(object, "compared", st->is_compared);
	json_add_bool(object, "still_cut", st->still_cut);
	steps = json_add_object(object, "took_ms");
	for (int i = 0; i < CUTOVER_STEPS; i++) {
		json_add_uint(steps, cutover_step_name((enum cutover_step)i),
			      st->took_ms[i]);
	}
	json_add_uint(object, "index", st->index);
	json_add_uint(object, "equal_keys", st->equal);
	json_add_uint(object, "foreign_keys", st->left);
	json_add_uint(object, "writers_stood_ms", st->stood_ms);
	if (st->rights == CUTOVER_NOT_TRIED) {
		json_add_text(object, "may_write", NULL);
	} else {
		json_add_bool(object, "may_write",
			      st->rights == CUTOVER_MAY_WRITE);
	}
	json_add_text(object, "may_write_reason",
		      st->rights_reason[0] == '\0' ? NULL : st->rights_reason);
	report_keys(object, "clients", &st->clients);
	report_keys(object, "staying_clients", &st->staying);
	if (st->awaits_leases && st->end == CUTOVER_RUNS) {
		json_add_uint(object, "awaited_keys", st->staying.n);
		json_add_uint(object, "lease_left_ms", st->lease_left_ms);
	}
	if (cutover_retrying(a, st->name) != NULL) {
		json_add_text(object, "retrying",
			      cutover_retrying(a, st->name));
	}
	report_keys(object, "counters_behind", &st->behind);
	report_keys(object, "changing", &st->changing);
	report_keys(object, "different", &st->different);
	json_add_text(object, "unmarked",
		      st->unmarked[0] == '\0' ? NULL : st->unmarked);
	json_add_text(object, "stray_servers",
		      st->stray_servers[0] == '\0' ? NULL : st->stray_servers);
	add_findings(object, st);
	add_failover(object, st);
	add_saved(object, a, st);
	add_old_only(object, st);
	(void)json_object_set_new(object, "advice",
				  advice_after_failover(a, st));
	json_add_text(object, "next",
		      next_of(a, st, target == NULL ? "the target" : target,
			      next, sizeof next));
	return object;
}

static bool leads(struct agent *a, const char *name)
{
	const struct agent_route *r = agent_find(a, name);

	return r != NULL && agent_role(r) == AGENT_LEADER &&
	       agent_knows_direction(r);
}

json_t *report_cutover(struct agent *a, const char *name)
{
	const struct agent_route *r = agent_find(a, name);
	const struct cutover_status *st = cutover_status(a, name);
	struct primary_status primary;
	struct route_status route;
	json_t *object = json_object();

	if (r != NULL) {
		agent_status(r, &route);
	}
	json_add_text(object, "phase",
		      r == NULL ? NULL : route_phase_name(route.phase));
	json_add_bool(object, "starting",
		      r != NULL && route.phase < ROUTE_FOLLOWING);
	json_add_bool(object, "settled", r != NULL && agent_knows_direction(r));
	json_add_bool(object, "leads", st != NULL && leads(a, st->from));
	json_add_bool(object, "died_before_switch",
		      st == NULL && cutover_died_unsent(a, name));
	if (r != NULL && agent_primary(r, &primary)) {
		json_add_uint(object, "generation", primary.generation);
	}
	if (st == NULL) {
		json_add_text(object, "cutover", NULL);
	} else {
		json_object_set_new(object, "cutover", cutover_object(a, st));
	}
	return object;
}
