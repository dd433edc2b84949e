/* cutover_advice.c: what a refusal says about the state of a route's switch. */
#include "agent/cutover/cutover_advice.h"

#include "agent/cutover/cutover.h"
#include "agent/cutover/failover/route_relation.h"
#include "agent/cutover/keeper/keeper.h"
#include "agent/process/agent_int.h"
#include "agent/rules/advice/store_label.h"
#include "agent/rules/advice/ways_out.h"
#include "conf/suggest.h"
#include "store/base/text/shell_word.h"

/* PURPOSE, run kvmirror COMMAND ROUTE OPTIONS */
struct advice {
	const char *purpose;
	const char *command;
	const char *options;
};

static struct advice advice_for(const struct agent_cut *cut)
{
	if (cut->row.finished_ms != 0) {
		return (struct advice){
		    "remove it from the configuration, or, to make the old "
		    "store primary although it is out of date",
		    "failover", " --back --force"};
	}
	return (struct advice){"to switch back", "cutover", " --back"};
}

enum wait_reason cutover_wait_reason(struct agent *a, const char *name)
{
	const struct agent_route *r = agent_find(a, name);
	struct primary_status st;

	if (r == NULL || !agent_primary(r, &st) || st.way != MARK_WAITING) {
		return WAIT_NONE;
	}
	return primary_wait_reason(&st);
}

static int refuse_with_ways(const char *name, const char *problem,
			    enum wait_reason reason, struct kv_err *err)
{
	size_t used = sizeof "route  ; " + strlen(name) + strlen(problem);
	size_t room = sizeof err->text - KV_MIN(used, sizeof err->text);
	char *ways = ways_out_line(name, reason, room);
	int status =
	    kv_fail(err, KV_REFUSED, "route %s %s; %s", name, problem, ways);

	kv_free(ways);
	return status;
}

/* The user may be repeating a switch back whose result was lost, and needs to
 * know where the applications belong. A cutover would undo that switch, so it
 * is advised only for a route that is known to have had none. */
static int refuse_with_primary(const struct agent_route *r, const char *problem,
			       struct kv_err *err)
{
	const char *name = r->conf.name;
	char *source =
	    store_label(agent_uri(r, AGENT_SOURCE), agent_uri(r, AGENT_TARGET));
	struct primary_status st;
	char *rest;
	int status;

	if (!agent_knows_direction(r)) {
		rest = kv_strdup(", unless the stores record a later switch "
				 "that this agent has not read");
	} else if (agent_primary(r, &st)) {
		rest = kv_strdup("");
	} else {
		rest = kv_asprintf(
		    "; to switch to its target, run kvmirror cutover %s%s",
		    ROUTE_WORD(name), suggest_switch_options());
	}
	status = kv_fail(err, KV_REFUSED,
			 "route %s %s; its source, %s, is primary%s", name,
			 problem, source, rest);
	kv_free(rest);
	kv_free(source);
	return status;
}

int cutover_refuse(struct agent *a, const char *name, const char *problem,
		   struct kv_err *err)
{
	enum wait_reason reason = cutover_wait_reason(a, name);
	const struct agent_cut *cut = agent_find_cut(a, name);
	struct advice advice;

	if (reason != WAIT_NONE) {
		return refuse_with_ways(name, problem, reason, err);
	}
	if (cut == NULL) {
		return refuse_with_primary(agent_find(a, name), problem, err);
	}
	advice = advice_for(cut);
	return kv_fail(err, KV_REFUSED,
		       "route %s %s; %s, run kvmirror %s %s%s%s", name, problem,
		       advice.purpose, advice.command, ROUTE_WORD(name),
		       advice.options, suggest_switch_options());
}

int cutover_refuse_before_rejoin(struct agent *a, const char *name,
				 struct kv_err *err)
{
	const char *problem = "has failed over and copies nothing";

	if (cutover_wait_reason(a, name) == WAIT_REVERSE_STOPPED) {
		problem =
		    "copies nothing: an edit has stopped its reverse route";
	}
	return cutover_refuse(a, name, problem, err);
}

int cutover_refuse_cut(struct agent *a, const char *name, struct kv_err *err)
{
	const struct agent_cut *cut = agent_find_cut_row(a, name);

	if (cut->row.finished_ms != 0) {
		return cutover_refuse(a, name, CUTOVER_FINISHED, err);
	}
	if (cut->row.waiting) {
		return cutover_refuse_before_rejoin(a, name, err);
	}
	return kv_fail(err, KV_REFUSED,
		       "route %s was cut over and will not write again; name "
		       "the reverse route %s instead, or, to switch back, run "
		       "kvmirror cutover %s --back%s",
		       name, cut->back, ROUTE_WORD(name),
		       suggest_switch_options());
}

int cutover_refuse_way_back(struct agent *a, const char *back,
			    const char *command, const char *option,
			    struct kv_err *err)
{
	return kv_fail(err, KV_BAD_ARGUMENT,
		       "route %s is the reverse route of a cutover: run "
		       "kvmirror %s %s %s%s",
		       back, command, ROUTE_WORD(agent_base_name(a, back)),
		       option, suggest_switch_options());
}

bool cutover_has_failed_over(const struct agent_route *r)
{
	enum wait_reason reason = cutover_wait_reason(r->agent, r->conf.name);

	return reason == WAIT_FAILED_OVER || reason == WAIT_FORCED_FAILOVER;
}

/* As in a chain whose next link has rejoined. */
static bool is_target_of_reverse_route(const struct agent_route *r)
{
	struct tree_walk walk = trees_walk(&r->end, TREE_WRITERS);
	const struct agent_route *other;

	while ((other = agent_next_near(&walk)) != NULL) {
		if (agent_is_way_back(r->agent, other->conf.name) &&
		    route_relation_of(r, other).writes_target) {
			return true;
		}
	}
	return false;
}

char *cutover_rejoin_obstacle(const struct agent_route *r, bool back)
{
	bool is_shared = cutover_target_is_shared(r);
	struct kv_err err = {0};

	if (back && is_shared) {
		return kv_strdup("because it would delete the keys of other "
				 "routes. Use `failover --forget` instead");
	}
	if (back) {
		return NULL;
	}
	if (route_has_twin(r)) {
		return kv_strdup("until you " MERGE_TWINS);
	}
	if (is_shared && !is_target_of_reverse_route(r)) {
		return kv_strdup(UNTIL_UNSHARED);
	}
	if (cutover_check_rejoin(r, &err) != KV_OK) {
		return kv_asprintf("because %s", err.text);
	}
	return NULL;
}
