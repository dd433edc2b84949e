/* hooks.c: the only way from the process to this folder. */
#include "agent/cutover/cutover_advice.h"
#include "agent/cutover/cutover_int.h"
#include "agent/cutover/old_store.h"
#include "agent/cutover/refill/refill.h"
#include "conf/suggest.h"
#include "store/base/text/shell_word.h"

static void ordered(struct route_command *c)
{
	(void)c;
}

static void starting(struct agent_route *r)
{
	bool checks_old_store = r->agent->p.follow || r->conf.is_file_pass;

	if (checks_old_store && r->old_store == NULL &&
	    agent_is_way_back(r->agent, r->conf.name)) {
		old_store_open(r);
	}
	if (r->reconciles) {
		r->reconciles = false;
		route_accept_first_copy(r->route);
		r->order = (struct route_command){
		    .order = ROUTE_ORDER_RECONCILE, .done = ordered};
		route_command(r->route, &r->order);
	}
}

/* A route that was cut over takes no command; the error says what to do. */
static int refuse_command(const struct agent_route *r, struct kv_err *err)
{
	const char *name = r->conf.name;
	const struct cutover_status *now = cutover_in_progress(r->agent, name);

	if (now != NULL) {
		return kv_fail(err, KV_REFUSED,
			       "route %s is busy with the command '%s'; wait "
			       "for it, or run kvmirror ctl cancel %s%s",
			       name, cutover_kind_name(now->order.kind),
			       ROUTE_WORD(name), suggest_options());
	}
	return cutover_refuse_cut(r->agent, name, err);
}

static bool command(struct agent_route *r, struct agent_command *c,
		    struct kv_err *err)
{
	if (c->order == ROUTE_ORDER_CANCEL && cutover_cancel(r, c, err)) {
		return true;
	}
	if (refill_take_command(r, c, err)) {
		return true;
	}
	return r->cut && refuse_command(r, err) != KV_OK;
}

static struct agent_switch find_switch(struct agent *a, const char *name)
{
	const struct cutover *c = cutover_named(a, name);

	if (c == NULL || c->st.end != CUTOVER_RUNS) {
		struct agent_switch refill =
		    refill_find(agent_find_running(a, name));

		return refill.command != NULL ? refill : finish_find(a, name);
	}
	return (struct agent_switch){
	    .command = cutover_kind_name(c->st.order.kind),
	    .since_ms = c->st.began_ms,
	    .is_announced = !c->st.order.dry_run && c->ending == CUTOVER_RUNS};
}

static void removed(struct agent_route *r)
{
	cutover_lose(r);
	refill_lose(r);
}

static void closing(struct agent_route *r, void (*done)(void *r))
{
	if (r->old_store != NULL) {
		old_store_close(r->old_store, done);
	} else {
		done(r);
	}
}

static void stop(struct agent *a)
{
	cutover_stop_all(a);
	finish_stop_all(a);
	keeper_stop_all(a);
}

static void closed(struct agent *a)
{
	cutover_free_all(a);
	refill_free_all(a);
	keeper_free_all(a);
}

const struct agent_hooks cutover_hooks = {.check_marks = keeper_wake_route,
					  .starting = starting,
					  .command = command,
					  .find_switch = find_switch,
					  .removed = removed,
					  .closing = closing,
					  .stop = stop,
					  .closed = closed};
