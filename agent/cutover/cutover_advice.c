/* cutover_advice.c: what a refusal says about the state of a route's switch. */
#include "agent/cutover/cutover_advice.h"

#include "agent/process/agent_int.h"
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
	if (cut == NULL) {
		return (struct advice){"to switch to its target", "cutover",
				       ""};
	}
	if (cut->row.waiting) {
		return (struct advice){"when the old store is back", "failover",
				       " --rejoin"};
	}
	if (cut->row.finished_ms != 0) {
		return (struct advice){
		    "remove it from the configuration, or, to make the old "
		    "store primary although it is out of date",
		    "failover", " --back --force"};
	}
	return (struct advice){"to switch back", "cutover", " --back"};
}

int cutover_refuse(struct agent *a, const char *name, const char *problem,
		   struct kv_err *err)
{
	struct advice advice = advice_for(agent_find_cut(a, name));

	return kv_fail(err, KV_KEY_MODIFIED,
		       "route %s %s; %s, run kvmirror %s %s%s%s", name, problem,
		       advice.purpose, advice.command, ROUTE_WORD(name),
		       advice.options, suggest_switch_options());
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
