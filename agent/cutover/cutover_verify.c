/* cutover_verify.c: compares both sides, with a pass of the route that will run
 * afterwards (agent/read/adopt.h). */
#include "agent/cutover/cutover_int.h"
#include "store/base/point.h"

static void judged(struct cutover *c)
{
	if (cutover_is_blocked(c)) {
		return;
	}
	if (c->compares_again && cutover_is_late(c)) {
		cutover_abort_late(c);
	} else {
		cutover_begin_step(c, c->compares_again ? CUTOVER_FREEZE
							: CUTOVER_SWITCH);
	}
}

/* The pass has ended, and its stores are closed. */
static void pass_gone(void *ctx)
{
	struct cutover *c = ctx;

	c->pass = NULL;
	if (c->ending != CUTOVER_RUNS || c->stopped) {
		cutover_step_later(c);
		return;
	}
	if (c->st.step != CUTOVER_LOOK && POINT_FAILS("cutover.verified")) {
		(void)kv_fail(&c->err, KV_BROKEN, "the comparison failed");
	}
	if (c->err.status == KV_OK) {
		c->when_passed(c);
	} else if (c->st.step != CUTOVER_DRAIN) {
		cutover_abort(c, CUTOVER_FAILED,
			      "cannot compare source and target: %s",
			      c->err.text);
	} else {
		cutover_abort(c, CUTOVER_FAILED,
			      "cannot make the old store equal; stop its "
			      "clients and repeat the command: %.350s",
			      c->err.text);
	}
}

static void order_work(struct cutover *c, struct state *st)
{
	struct route_command order = {.order = ROUTE_ORDER_RECONCILE};
	struct state_orders orders;

	c->err.status = route_save_order(st, c->st.to, &order, c->st.began_ms,
					 &orders, &c->err);
}

static void order_done(struct cutover *c)
{
	cutover_stop_pass(c);
	cutover_step_later(c);
}

static void pass_ended(void *ctx)
{
	struct cutover *c = ctx;
	struct route_status st;

	if (c->job_busy) {
		return;
	}
	agent_status(c->pass, &st);
	kv_err_clear(&c->err);
	if (st.exit_status != KV_OK || st.held != NULL) {
		(void)kv_fail(&c->err, KV_BROKEN, "%s",
			      st.held != NULL ? st.held : st.error.text);
	}
	c->new_index = st.end_index;
	c->next_number = agent_state_number(c->pass);
	c->pass_index = route_env_of(c->pass->route)->pos.cp.target_index;
	if (c->err.status == KV_OK && c->adopt->later > 0 &&
	    agent_lead(c->pass) != NULL) {
		/* Any agent may lead next, so the journal must have the order.
		 */
		cutover_job(c, order_work, order_done);
	} else {
		agent_remove(c->pass, pass_gone, c);
	}
}

void cutover_stop_pass(struct cutover *c)
{
	if (c->pass != NULL && !c->pass->removed) {
		agent_remove(c->pass, pass_gone, c);
	}
}

void cutover_run_pass(struct cutover *c, struct conf_route *conf, bool adopts,
		      void (*done)(struct cutover *c))
{
	struct agent_pass pass = {.adopt = adopts ? c->adopt : NULL,
				  .route = c->name,
				  .ended = pass_ended,
				  .ctx = c};

	c->when_passed = done;
	if (agent_open_pass(c->agent, conf, &pass, &c->pass, &c->err) !=
	    KV_OK) {
		pass_gone(c);
	}
}

void cutover_take_clients(struct cutover *c, struct cutover_keys *out)
{
	cutover_clear_keys(out);
	for (size_t i = 0; i < KV_MIN(c->adopt->clients, ADOPT_CLIENTS); i++) {
		cutover_add_key(out, c->adopt->client[i], NULL);
	}
	out->n = c->adopt->clients;
}

static void previewed(struct cutover *c)
{
	c->st.equal = c->adopt->equal;
	c->st.left = c->adopt->left;
	c->preview_ms = cutover_now(c);
	cutover_step_later(c);
}

static void verified(struct cutover *c)
{
	c->st.equal = c->adopt->equal;
	c->st.left = c->adopt->left;
	cutover_take_clients(c, &c->st.staying);
	if (c->st.staying.n > 0 && cutover_is_late(c)) {
		c->gives_up = true;
		cutover_look_at_leases(c, &c->st.staying);
	} else if (c->heard || c->st.staying.n > 0) {
		c->heard_ms = cutover_now(c);
		cutover_begin_step(c, CUTOVER_FREEZE);
	} else {
		cutover_judge(c, judged);
	}
}

void cutover_compare(struct cutover *c)
{
	const struct agent_cut *cut = agent_find_cut(c->agent, c->name);
	bool preview = c->st.step == CUTOVER_LOOK;
	struct conf_route conf;
	struct kv_err err = {0};

	if (c->gives_up) {
		if (!c->scanning) {
			cutover_abort_late(c);
		}
		return;
	}
	if (!preview && POINT_FAILS("cutover.verify")) {
		cutover_abort(c, CUTOVER_FAILED, "the comparison cannot start");
		return;
	}
	adopt_clear(c->adopt);
	c->adopt->since = cut == NULL ? 0 : cut->row.source_index;
	c->adopt->preview = preview;
	c->adopt->settled = c->st.index;
	if (cutover_next_conf(c, &conf, &err) != KV_OK) {
		cutover_abort(c, CUTOVER_FAILED, "%s", err.text);
		return;
	}
	kv_free(conf.name);
	conf.name = kv_strdup(c->prepared);
	conf.max_bytes = 0; /* writers wait */
	conf.max_writes = 0;
	conf.ha_ttl_ms =
	    preview ? 0 : conf.ha_ttl_ms;   /* it leaves no journal */
	conf.counters = CONF_COUNTERS_DROP; /* it writes nothing */
	cutover_run_pass(c, &conf, true, preview ? previewed : verified);
}
