/* cutover_verify.c: compares both sides, with a pass of the route that will run
 * afterwards (agent/read/switch/adopt.h). LOOK does that as a preview, while
 * the writers still write, and VERIFY when they have stopped. */
#include "agent/cutover/cutover_int.h"
#include "store/base/point.h"

/* ---- the comparison ---- */

void cutover_begin_compare(struct cutover *c)
{
	const struct agent_cut *cut = agent_find_cut(c->agent, c->name);
	bool preview = c->st.step == CUTOVER_LOOK;
	struct conf_route conf;
	struct kv_err err = {0};

	if (!preview && POINT_FAILS("cutover.verify")) {
		cutover_abort(c, CUTOVER_FAILED, "the comparison cannot start");
		return;
	}
	adopt_clear(c->adopt);
	c->adopt->since = cut == NULL ? 0 : cut->row.source_index;
	c->adopt->unfit = c->st.order.back ? &c->former.unfit : NULL;
	c->adopt->preview = preview;
	c->adopt->carried = cutover_carries_data(c) ? &c->carried : NULL;
	c->adopt->compares_until = c->st.index;
	if (cutover_next_conf(c, &conf, &err) != KV_OK) {
		cutover_abort(c, CUTOVER_FAILED, "%s", err.text);
		return;
	}
	kv_free(conf.name);
	conf.name = kv_strdup(c->ledger.prepared);
	conf.max_bytes = 0; /* writers wait */
	conf.max_writes = 0;
	conf.counters = CONF_COUNTERS_DROP; /* it writes nothing */
	if (preview) {
		conf.ha_ttl_ms = 0; /* it leaves no journal */
	}
	cutover_begin_pass(c, &conf, true);
}

enum cutover_result cutover_check_compare(struct cutover *c)
{
	if (cutover_check_pass(c) == CUTOVER_OVER) {
		return CUTOVER_OVER;
	}
	c->st.is_compared = true;
	c->st.equal = c->adopt->equal;
	c->st.left = c->adopt->left;
	cutover_describe_unfit(c);
	return CUTOVER_PROCEED;
}

/* ---- the preview ---- */

static void on_heard(void *ctx, struct slice key)
{
	struct cutover *c = ctx;

	(void)key_table_add(&c->verify.moving, key);
}

enum cutover_result cutover_open_preview(struct cutover *c)
{
	route_hear(c->live->route, on_heard, c);
	route_env_of(c->live->route)->watch.hears_all = true;
	return CUTOVER_PROCEED;
}

void cutover_end_preview(struct cutover *c)
{
	cutover_stop_hearing(c); /* the job reads verify.moving */
	cutover_begin_judge(c);
}

/* ---- VERIFY ---- */

enum cutover_result cutover_check_clients(struct cutover *c)
{
	struct cutover_keys *staying = &c->st.staying;

	if (c->verify.gives_up) {
		cutover_take_leases(c, staying);
		return cutover_abort_late(c);
	}
	cutover_take_keys(&c->adopt->clients, staying);
	if (staying->n > 0 && cutover_is_late(c)) {
		/* The message says how long their leases have left. */
		c->verify.gives_up = true;
		cutover_read_leases(c, staying);
		POST(staying->listed > 0); /* so the read wakes it */
		return CUTOVER_WAIT;
	}
	if (c->quiet.heard && staying->n == 0) {
		c->quiet.heard_ms = cutover_now(c);
		return CUTOVER_REPEAT;
	}
	return CUTOVER_PROCEED;
}

enum cutover_result cutover_check_verdict(struct cutover *c)
{
	if (!c->judge.compares_again) {
		return CUTOVER_PROCEED;
	}
	return cutover_is_late(c) ? cutover_abort_late(c) : CUTOVER_REPEAT;
}
