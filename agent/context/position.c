/* position.c: how far a route has come, in indexes of the source. */
#include "agent/context/position.h"

void position_load(struct route_env *env, const struct state_checkpoint *cp)
{
	struct env_position *p = &env->pos;

	p->cp = *cp;
	p->saved = cp->index;
	p->reached = cp->index;
	p->checked_to = cp->index;
	p->scanned_from = KV_MAX(p->scanned_from, cp->index);
	p->pulled_run = cp->source_run;
	p->reached_run = cp->source_run;
}

void position_reset(struct route_env *env)
{
	struct env_position *p = &env->pos;

	p->cp.index = 0;
	p->cp.complete = false;
	p->saved = 0;
	p->reached = 0;
	p->checked_to = 0;
	p->scanned_from = 0;
	p->unnamed_to = 0;
}

void position_set_incomplete(struct route_env *env)
{
	env->pos.cp.complete = false;
}

void position_scan_begins(struct route_env *env, uint64_t index)
{
	env->pos.scanned_from = KV_MAX(env->pos.scanned_from, index);
}

void position_scan_ends(struct route_env *env, uint64_t index)
{
	env->pos.checked_to = KV_MAX(env->pos.checked_to, index);
}

void position_reconciled(struct route_env *env, uint64_t index, bool exact,
			 uint64_t run)
{
	struct env_position *p = &env->pos;

	p->cp.complete = true;
	p->cp.owners = true;
	p->cp.index = KV_MAX(p->cp.index, index);
	p->cp.exact = exact && p->unnamed_to <= p->cp.index;
	p->cp.source_run = run;
	p->pulled_run = run;
	p->reached_run = run;
	p->reached = KV_MAX(p->reached, p->cp.index);
	p->checked_to = KV_MAX(p->checked_to, p->cp.index);
}

void position_pulled(struct route_env *env, uint64_t run)
{
	env->pos.pulled_run = run;
}

void position_advance(struct route_env *env, uint64_t index, uint64_t run,
		      bool settled, bool parked)
{
	struct env_position *p = &env->pos;

	settled = settled && index >= p->reached;
	if (index >= p->reached) {
		p->reached = index;
		p->reached_run = run;
	}
	p->checked_to = KV_MAX(p->checked_to, p->reached);
	if (parked || unreported_is_due(&env->unreported, p->reached)) {
		return;
	}
	p->cp.exact = p->reached >= p->unnamed_to &&
		      (settled || (p->cp.exact && p->reached == p->cp.index));
	p->cp.index = KV_MAX(p->cp.index, p->reached);
	p->cp.source_run = p->reached_run;
}

void position_note_unnamed(struct route_env *env, uint64_t index)
{
	if (index > env->pos.cp.index) {
		env->pos.unnamed_to = KV_MAX(env->pos.unnamed_to, index);
		env->pos.cp.exact = false;
	}
}

void position_saved(struct route_env *env, uint64_t index)
{
	env->pos.saved = KV_MAX(env->pos.saved, index);
}
