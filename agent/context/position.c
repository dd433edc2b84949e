/* position.c: the owner of a route's checkpoint. */
#include "agent/context/position.h"

/* ---- moving back */

void position_load(struct route_env *env, const struct state_checkpoint *cp)
{
	struct env_position *p = &env->pos;

	p->private_cp = *cp;
	p->saved = cp->index;
	p->reached = cp->index;
	p->checked_to = cp->index;
	p->scanned_from = KV_MAX(p->scanned_from, cp->index);
	p->pulled_run = cp->source_run;
	p->reached_run = cp->source_run;
}

void position_reset_source(struct route_env *env)
{
	struct env_position *p = &env->pos;

	PRE(env_doubts_source(env));
	p->private_cp.index = 0;
	p->private_cp.source_index = 0;
	p->private_cp.acls.copied_until = 0;
	p->private_cp.complete = false;
	p->saved = 0;
	p->reached = 0;
	p->checked_to = 0;
	p->scanned_from = 0;
	p->unnamed_to = 0;
}

void position_reset_target(struct route_env *env)
{
	PRE(env_has_new_target(env) ||
	    store_capabilities(env->target)->local_indexes);
	env->pos.private_cp.target_index = 0;
}

/* ---- moving forward */

static void move_checkpoint(struct env_position *p, uint64_t index,
			    uint64_t run)
{
	PRE(index >= p->cp.index);
	PRE(index <= p->reached && p->reached <= p->checked_to);
	p->private_cp.index = index;
	p->private_cp.source_run = run;
}

void position_saw_source(struct route_env *env, uint64_t index)
{
	env->pos.private_cp.source_index =
	    KV_MAX(env->pos.cp.source_index, index);
}

void position_saw_target(struct route_env *env, uint64_t index)
{
	env->pos.private_cp.target_index =
	    KV_MAX(env->pos.cp.target_index, index);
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
	uint64_t to = KV_MAX(p->cp.index, index);

	PRE(!env_doubts_source(env) && !env_has_new_target(env));
	p->pulled_run = run;
	p->reached_run = run;
	p->reached = KV_MAX(p->reached, to);
	p->checked_to = KV_MAX(p->checked_to, to);
	p->private_cp.complete = true;
	p->private_cp.has_former_filters = false;
	p->private_cp.widened_at = 0;
	p->private_cp.exact = exact && p->unnamed_to <= to;
	move_checkpoint(p, to, run);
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
	p->private_cp.exact =
	    p->reached >= p->unnamed_to &&
	    (settled || (p->cp.exact && p->reached == p->cp.index));
	move_checkpoint(p, p->reached, p->reached_run);
}

void position_saved(struct route_env *env, uint64_t index)
{
	env->pos.saved = KV_MAX(env->pos.saved, index);
}

/* ---- what the next start has to do */

void position_set_incomplete(struct route_env *env)
{
	env->pos.private_cp.complete = false;
}

void position_set_settings_pass(struct route_env *env, bool is_settings_pass)
{
	env->pos.private_cp.is_settings_pass = is_settings_pass;
	env->pos.private_cp.replaces_replay = false;
}

void position_set_lacks_leased(struct route_env *env, bool lacks_leased)
{
	env->pos.private_cp.lacks_leased = lacks_leased;
}

void position_set_target_only_lacks(struct route_env *env, bool only_lacks)
{
	env->pos.private_cp.target_only_lacks = only_lacks;
}

void position_set_replaces_replay(struct route_env *env, bool replaces_replay)
{
	ERGO(replaces_replay, env->pos.cp.is_settings_pass);
	env->pos.private_cp.replaces_replay = replaces_replay;
}

void position_set_widened_at(struct route_env *env, uint64_t index)
{
	env->pos.private_cp.widened_at = index;
}

void position_note_unnamed(struct route_env *env, uint64_t index)
{
	if (index > env->pos.cp.index) {
		env->pos.unnamed_to = KV_MAX(env->pos.unnamed_to, index);
		env->pos.private_cp.exact = false;
	}
}

/* ---- what is saved along with the indexes */

struct state_store *position_edit_store(struct route_env *env,
					enum mark_side side)
{
	struct state_checkpoint *cp = &env->pos.private_cp;

	return side == MARK_SOURCE ? &cp->source : &cp->target;
}

uint64_t *position_edit_former(struct route_env *env, enum mark_side side)
{
	return env->pos.private_cp.former[side];
}

struct state_fuse *position_edit_fuse(struct route_env *env)
{
	return &env->pos.private_cp.fuse;
}

struct state_hold *position_edit_hold(struct route_env *env)
{
	return &env->pos.private_cp.hold;
}

struct state_doubt *position_edit_doubt(struct route_env *env)
{
	return &env->pos.private_cp.doubt;
}

struct state_replaced *position_edit_replaced(struct route_env *env)
{
	return &env->pos.private_cp.replaced;
}

struct state_dropped *position_edit_dropped(struct route_env *env)
{
	return &env->pos.private_cp.dropped;
}

struct state_acls *position_edit_acls(struct route_env *env)
{
	return &env->pos.private_cp.acls;
}

struct state_witness *position_edit_witnesses(struct route_env *env)
{
	return env->pos.private_cp.witnesses;
}

struct state_counters *position_edit_counters(struct route_env *env)
{
	return &env->pos.private_cp.counters;
}
