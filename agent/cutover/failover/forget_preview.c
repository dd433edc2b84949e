/* forget_preview.c: what will the route do to its target once --forget has let
 * it run again? A pass of the route compares both stores, and writes nothing.
 */
#include "agent/cutover/cutover_int.h"
#include "state/saved_files.h"

static void note_settings(struct cutover *c, const struct conf_route *conf)
{
	struct forget_facts *f = &c->st.forget;
	const char *state = c->agent->p.state_path;

	f->conflict = conf->conflict;
	f->deletes = conf->delete_policy;
	if (conf_keep_ms(conf) != 0) {
		f->saved_files = saved_file_pattern(state, c->name);
	}
}

void forget_begin_preview(struct cutover *c)
{
	const struct agent_route *r = agent_find(c->agent, c->name);
	struct conf_route conf;

	if (r == NULL) {
		cutover_abort(c, CUTOVER_FAILED, "route %s no longer exists",
			      c->name);
		return;
	}
	note_settings(c, &r->conf);
	conf_route_copy(&r->conf, &conf);
	cutover_begin_overwrite_preview(c, &conf);
}

enum cutover_result forget_check_preview(struct cutover *c)
{
	const struct adopt_replaced *found = &c->adopt->replaced;

	if (c->pass.err.status != KV_OK) {
		return cutover_abort(c, CUTOVER_FAILED,
				     "both stores must answer: %s",
				     c->pass.err.text);
	}
	c->st.equal = c->adopt->equal;
	cutover_take_keys(&found->overwritten, &c->st.overwritten);
	cutover_take_keys(&found->deleted, &c->st.deleted);
	c->st.forget.is_known = true;
	return CUTOVER_PROCEED;
}
