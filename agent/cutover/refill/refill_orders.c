/* refill_orders.c: begins and cancels refills, and ends them when their route
 * is removed. refill_step.c takes the steps. */
#include "agent/context/dropped.h"
#include "agent/cutover/refill/refill_int.h"
#include "agent/read/switch/rescue.h"
#include "agent/route/health.h"
#include "agent/rules/advice/store_label.h"
#include "agent/write/reverse.h"
#include "conf/suggest.h"
#include "store/base/files/path.h"
#include "store/base/log.h"
#include "store/base/text/shell_word.h"

static struct refill *find_named(struct agent *a, const char *name)
{
	for (struct list *l = a->refills.next; l != &a->refills; l = l->next) {
		struct refill *f = kv_container_of(l, struct refill, link);

		if (strcmp(f->conf.name, name) == 0) {
			return f;
		}
	}
	return NULL;
}

static struct refill *find_running(const struct agent_route *r)
{
	struct refill *f = find_named(r->agent, r->conf.name);

	return f != NULL && f->live == r ? f : NULL;
}

static void free_refill(struct refill *f)
{
	struct refill_status *st = &f->st;
	struct cutover_keys *lists[] = {
	    &st->created, &st->overwritten, &st->revived, &st->deleted,
	    &st->kept,	  &st->left_out,    &st->changed, &st->failed,
	    &st->leased,  &st->foreign};

	PRE(f->source == NULL && f->cancel == NULL);
	for (size_t i = 0; i < KV_COUNT(lists); i++) {
		cutover_clear_keys(lists[i]);
	}
	list_remove(&f->link);
	sched_unpost(&f->step);
	kv_free(st->labels[AGENT_SOURCE]);
	kv_free(st->labels[AGENT_TARGET]);
	kv_free(st->saved_file);
	conf_route_clear(&f->conf);
	kv_free(f);
}

/* The name depends on the doubt, whose ID is a time, so that a repeated command
 * finds the file again. */
static char *name_saved_file(const struct agent_route *r, uint64_t hold)
{
	char *name = kv_asprintf("%s-refill", r->conf.name);
	char *path =
	    rescue_path(agent_saves_beside(r->agent), name, hold / 1000);
	char *absolute = path_absolute(path);

	kv_free(name);
	kv_free(path);
	return absolute;
}

static struct refill *new_refill(struct agent_route *r,
				 const struct refill_order *o)
{
	const struct route_env *env = route_env_of(r->route);
	const char *source = agent_uri(r, AGENT_SOURCE);
	const char *target = agent_uri(r, AGENT_TARGET);
	struct refill *f = kv_calloc(1, sizeof *f);
	enum wait_reason reason;
	struct route_status st;

	agent_status(r, &st);
	reason = route_wait_reason(&st);
	list_init(&f->link);
	f->agent = r->agent;
	f->live = r;
	conf_route_copy(&r->conf, &f->conf);
	f->policy = (struct refill_policy){
	    .only_held = reason == WAIT_DELETES_HELD,
	    .only_newer = reason == WAIT_TARGET_IS_NEWER,
	    .deletes_all = o->deletes_all,
	    .trusts_target = env->pair.active && !env_has_new_target(env),
	    .shares_target = env->pair.active || env->shared.n_others > 0,
	    .keeps_deleted = r->conf.delete_policy == CONF_DELETE_NEVER};
	f->mapping = env->mapping;
	f->hold = st.hold;
	f->known_foreign = st.foreign;
	f->has_znodes = store_capabilities(r->source)->hierarchical;
	f->ledger = env->route;
	f->reverse_ledger = reverse_route(env);
	f->holds_revived = env->pos.cp.hold.cause == STATE_HOLD_REVIVED;
	f->st = (struct refill_status){
	    .name = f->conf.name,
	    .source = f->conf.source,
	    .labels[AGENT_SOURCE] = store_label(source, target),
	    .labels[AGENT_TARGET] = store_label(target, source),
	    .order = *o,
	    .cause = reason,
	    .began_ms = sched_wall(agent_sched(r->agent)),
	    .total = st.keys,
	    .is_redundant = refill_is_redundant(r),
	    .undoes_switch = st.source_fill == FILL_YES,
	    .misses_earlier_deletes = st.held_for == WAIT_DELETES_HELD &&
				      refill_misses_earlier_deletes(r),
	    .quarantined = refill_is_partial(&f->policy) ? 0 : st.quarantine,
	    .replaced = st.hold_saved,
	    .drops_leases = r->conf.leases == CONF_LEASES_DROP &&
			    store_has_leases(r->source),
	    .lacks_flags = dropped_lacks_flags(r->source)};
	if (!o->dry_run && !f->policy.only_held) {
		f->st.saved_file = name_saved_file(
		    r, f->policy.only_newer ? st.health.since_ms : st.hold);
	}
	return f;
}

static int refuse_while_running(const struct refill *f, struct kv_err *err)
{
	return kv_fail(
	    err, KV_REFUSED,
	    "%s of route %s is in progress; wait for it, or run "
	    "kvmirror ctl cancel %s%s",
	    f->st.order.dry_run ? "the dry run for a refill" : "a refill",
	    f->conf.name, ROUTE_WORD(f->conf.name), suggest_options());
}

int agent_refill(struct agent_route *r, const struct refill_order *o,
		 struct kv_err *err)
{
	struct refill *last = find_named(r->agent, r->conf.name), *f;

	/* A user may repeat the command after the first client was killed. */
	if (last != NULL && last->st.end == CUTOVER_RUNS) {
		bool is_same = last->st.order.dry_run == o->dry_run &&
			       last->st.order.deletes_all == o->deletes_all;

		return is_same ? KV_OK : refuse_while_running(last, err);
	}
	if (refill_check_route(r, err) != KV_OK ||
	    agent_ask_for_lead(r, false, err) != KV_OK ||
	    refill_check_order(r, o, err) != KV_OK) {
		return err->status;
	}
	f = new_refill(r, o);
	if (refill_open_stores(f, err) != KV_OK) {
		refill_close_stores(f);
		free_refill(f);
		return err->status;
	}
	if (last != NULL) {
		free_refill(last);
	}
	list_push_back(&r->agent->refills, &f->link);
	LOG_INFO(o->dry_run ? "dry run of a refill" : "refill",
		 LOG_S("route", r->conf.name));
	refill_start(f);
	return KV_OK;
}

const struct refill_status *refill_status(struct agent *a, const char *name)
{
	const struct refill *f = find_named(a, name);

	return f == NULL ? NULL : &f->st;
}

static void stop_refill(struct refill *f, const char *reason)
{
	struct kv_err err = {0};

	(void)kv_fail(&err, KV_REFUSED, "%s", reason);
	refill_fail(f, &err);
}

bool refill_take_command(struct agent_route *r, struct agent_command *c,
			 struct kv_err *err)
{
	struct refill *f = find_running(r);

	if (f == NULL) {
		return false;
	}
	if (c->order == ROUTE_ORDER_RELEASE && !f->st.order.dry_run) {
		(void)refuse_while_running(f, err);
		return true;
	}
	if (c->order != ROUTE_ORDER_CANCEL || f->cancel != NULL) {
		return false;
	}
	if (f->st.step > REFILL_STEP_WRITE) {
		(void)kv_fail(
		    err, KV_REFUSED,
		    "it is too late to cancel: the refill of route %s "
		    "has written all keys",
		    r->conf.name);
		return true;
	}
	kv_err_clear(&c->err);
	f->cancel = c;
	stop_refill(f, "it was canceled");
	return true;
}

struct agent_switch refill_find(const struct agent_route *r)
{
	const struct refill *f = r == NULL ? NULL : find_running(r);

	if (f == NULL) {
		return (struct agent_switch){0};
	}
	return (struct agent_switch){.command = "refill",
				     .since_ms = f->st.began_ms,
				     .is_announced = !f->st.order.dry_run};
}

void refill_lose(struct agent_route *r)
{
	struct refill *f = find_running(r);

	if (f == NULL) {
		return;
	}
	f->live = NULL;
	if (r->agent->stopping) {
		stop_refill(f, "the agent is stopping");
	} else if (!agent_leads(r)) {
		stop_refill(f, "this agent has lost the lead of the route");
	} else {
		stop_refill(f,
			    "the route has switched, or a reload has changed "
			    "or removed it");
	}
}

void refill_free_all(struct agent *a)
{
	struct list *first;

	while ((first = list_pop_front(&a->refills)) != NULL) {
		free_refill(kv_container_of(first, struct refill, link));
	}
}
