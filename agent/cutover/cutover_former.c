/* cutover_former.c: loads the state of the "former" route, which last copied
 * from the store that a rejoin or a switch back brings back into use.
 *
 * That state shows which values and attributes the route did not copy, and how
 * it named keys. If the state is gone, the command continues without it. */
#include "agent/context/text/scheme.h"
#include "agent/cutover/cutover_int.h"
#include "agent/route/identity/fingerprint.h"
#include "state/summary.h"

void cutover_note_old_key(struct cutover *c, const struct store_pair *old)
{
	unfit_note(&c->former.unfit, old);
}

/* Runs on the state's worker. */
static void load_work(void *ctx)
{
	struct cutover *c = ctx;
	struct cutover_former *f = &c->former;
	struct state *st = c->agent->state;
	struct kv_err *err = &c->job_err;
	struct state_summary *s = NULL;
	struct arena arena = {0};

	err->status = state_summary_of(st, f->name, &arena, &s, err);
	if (err->status == KV_OK && s != NULL) {
		f->dropped = s->checkpoint.dropped;
		f->target_index = s->checkpoint.target_index;
		f->ran_without_escape =
		    s->keys > 0 && !fingerprint_escapes(s->stores);
		err->status =
		    unfit_load(&f->unfit, st, f->name, f->mapping, err);
	}
	arena_free(&arena);
}

void cutover_begin_former(struct cutover *c)
{
	bool rejoins = c->st.order.kind == CUTOVER_REJOIN;
	bool escapes, old_is_path, new_is_path;
	struct kv_err err = {0};
	struct conf_route next;

	if (!rejoins && !c->st.order.back) {
		return;
	}
	if (cutover_next_conf(c, &next, &err) != KV_OK) {
		cutover_fail(c, &err);
		return;
	}
	/* After a rejoin, the next route copies in the opposite direction to
	 * the former one. After a switch back, it is the former route again. */
	escapes = next.escape == CONF_ESCAPE_PERCENT;
	old_is_path = scheme_is_zookeeper(rejoins ? next.target : next.source);
	new_is_path = scheme_is_zookeeper(rejoins ? next.source : next.target);
	conf_route_clear(&next);
	c->former.name = rejoins ? c->st.from : c->st.to;
	c->former.mapping = mapping_choose(escapes, old_is_path, new_is_path);
	cutover_begin_job(c, load_work);
}
