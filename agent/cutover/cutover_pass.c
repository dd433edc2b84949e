/* cutover_pass.c: runs the route that takes over once, as a pass.
 *
 *   it runs --> it has ended --> an order is saved, if needed --> it is closed
 */
#include "agent/cutover/cutover_int.h"
#include "store/base/point.h"

/* Its stores are closed. */
static void gone_cb(void *ctx)
{
	struct cutover_pass *pass = ctx;

	pass->route = NULL;
	(void)scope_end(&pass->running);
}

static void close_pass(void *ctx)
{
	struct cutover_pass *pass = ctx;

	if (!pass->route->removed) {
		agent_remove(pass->route, gone_cb, pass);
	}
}

static void ended_cb(void *ctx)
{
	struct cutover *c = ctx;
	struct cutover_pass *pass = &c->pass;
	struct route_status st;

	if (pass->state != PASS_RUNS) {
		return;
	}
	pass->state = PASS_ENDED;
	agent_status(pass->route, &st);
	if (st.exit_status != KV_OK || st.held != NULL) {
		(void)kv_fail(&pass->err, KV_BROKEN, "%s",
			      st.held != NULL ? st.held : st.error.text);
	}
	pass->quarantine = st.quarantine;
	pass->source_index = st.end_index;
	pass->target_index =
	    route_env_of(pass->route->route)->pos.cp.target_index;
	pass->ledger = agent_state_number(pass->route);
	scope_wake(&c->scope);
}

void cutover_begin_pass(struct cutover *c, struct conf_route *conf, bool adopts)
{
	struct cutover_pass *pass = &c->pass;
	struct agent_pass p = {.adopt = adopts ? c->adopt : NULL,
			       .route = c->name,
			       .ended = ended_cb,
			       .ctx = c};
	struct kv_err err = {0};

	PRE(pass->route == NULL && c->ledger.prepared != NULL);
	pass->state = PASS_RUNS;
	kv_err_clear(&pass->err);
	if (agent_open_pass(c->agent, conf, &p, &pass->route, &err) == KV_OK) {
		scope_begin(&c->scope, &pass->running, close_pass, pass);
	} else {
		pass->err = err;
	}
}

void cutover_begin_overwrite_preview(struct cutover *c, struct conf_route *conf)
{
	kv_free(conf->name);
	conf->name = kv_strdup(c->ledger.prepared);
	conf->ha_ttl_ms = 0;		     /* it leaves no journal */
	conf->counters = CONF_COUNTERS_DROP; /* it writes nothing */
	adopt_clear(c->adopt);
	c->adopt->overwrites = true;
	if (c->st.order.kind == CUTOVER_REJOIN) {
		c->adopt->unfit = &c->former.unfit;
	}
	cutover_begin_pass(c, conf, true);
}

static void order_work(void *ctx)
{
	struct cutover *c = ctx;
	struct route_command order = {.order = ROUTE_ORDER_RECONCILE};
	struct state_orders orders;

	c->job_err.status =
	    route_save_order(c->agent->state, c->st.to, &order, c->st.began_ms,
			     &orders, &c->job_err);
}

/* Any agent may lead next, so the journal must have the order to copy the keys
 * that the target lacks. */
static bool needs_order(const struct cutover *c)
{
	return c->pass.err.status == KV_OK && c->adopt->later > 0 &&
	       agent_lead(c->pass.route) != NULL;
}

void cutover_step_pass(struct cutover *c)
{
	struct cutover_pass *pass = &c->pass;

	if (pass->route == NULL || pass->route->removed ||
	    pass->state == PASS_RUNS || scope_job_is_pending(&c->job)) {
		return;
	}
	if (pass->state == PASS_ENDED && needs_order(c)) {
		pass->state = PASS_ORDERED;
		cutover_begin_job(c, order_work);
		return;
	}
	if (pass->state == PASS_ORDERED) {
		pass->err = c->job_err;
	}
	close_pass(pass);
}

enum cutover_result cutover_check_pass(struct cutover *c)
{
	struct kv_err *err = &c->pass.err;

	PRE(c->pass.route == NULL);
	if (c->st.step != CUTOVER_LOOK && POINT_FAILS("cutover.verified")) {
		(void)kv_fail(err, KV_BROKEN, "the comparison failed");
	}
	if (err->status == KV_OK) {
		return CUTOVER_PROCEED;
	}
	if (c->st.step == CUTOVER_DRAIN) { /* of a rejoin */
		return cutover_abort(
		    c, CUTOVER_FAILED,
		    "cannot make the old store equal; stop its "
		    "clients and repeat the command: %.350s",
		    err->text);
	}
	return cutover_abort(c, CUTOVER_FAILED,
			     "cannot compare source and target: %s", err->text);
}

void cutover_take_keys(const struct adopt_keys *found, struct cutover_keys *out)
{
	cutover_clear_keys(out);
	for (size_t i = 0; i < KV_MIN(found->n, ADOPT_LISTED); i++) {
		cutover_add_key(out, found->key[i], NULL);
	}
	out->n = found->n;
}
