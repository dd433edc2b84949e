/* history.c: tracks whether both stores are still those that the ledger
 * describes. */
#include "agent/write/history.h"

#include <stdio.h>

#include "agent/rules/identity/identity.h"
#include "agent/write/position.h"

static void set_identity(char *to, const char *identity)
{
	(void)snprintf(to, STATE_IDENTITY_MAX, "%s", identity);
}

void history_loaded(struct route_env *env)
{
	history_set_stamped(env, false);
	env->history.source_run = 0;
	if (store_capabilities(env->target)->local_indexes) {
		env->pos.cp.target_index = 0;
	}
}

void history_checked(struct route_env *env, const struct store_origin *source,
		     const struct store_origin *target)
{
	env->history.source_epoch = source->epoch;
	env->history.target_epoch = target->epoch;
}

/* A source in doubt is treated as a new one: the reconcile compares hashes, not
 * indexes. `replaced` is set only if it is certain. */
void history_note_verdict(struct route_env *env, struct history_verdict v)
{
	struct env_history *h = &env->history;
	const struct state_checkpoint *cp = &env->pos.cp;
	/* The identity in the checkpoint may itself be a doubt. Then only an
	 * index that went back makes it certain. */
	bool sure = h->new_source || !identity_is_unsure(cp->source_identity) ||
		    v.source_went_back;
	/* An earlier run found a store replaced, and did not finish its
	 * reconcile. */
	bool unfinished = strcmp(cp->source_identity, IDENTITY_UNSURE) == 0 ||
			  strcmp(cp->target_identity, IDENTITY_UNSURE) == 0;
	bool source_replaced = v.new_source && sure;
	bool target_replaced =
	    v.new_target && !identity_is_unsure(cp->target_identity);

	h->new_source = h->new_source || v.new_source || v.doubt_source;
	h->new_target = h->new_target || v.new_target;
	h->restored = h->restored || h->new_target || v.doubt_target;
	h->replaced =
	    h->replaced || unfinished || source_replaced || target_replaced;
}

void history_note_replaced(struct route_env *env, bool source, bool target)
{
	env->history.new_source = env->history.new_source || source;
	env->history.new_target = env->history.new_target || target;
	env->history.replaced = true;
}

void history_begin(struct route_env *env, const struct store_origin *source,
		   const struct store_origin *target, bool versions_are_enough)
{
	struct env_history *h = &env->history;
	struct state_checkpoint *cp = &env->pos.cp;

	h->versions_are_enough = versions_are_enough;
	h->source_run = source->run;
	set_identity(h->source_identity, source->identity);
	set_identity(h->target_identity, target->identity);
	set_identity(cp->source_identity, source->identity);
	set_identity(cp->target_identity, target->identity);
	history_to_checkpoint(h, cp);
	if (h->new_source && !store_capabilities(env->source)->local_indexes) {
		cp->replaced.earlier_history = 1;
	}
	if (h->new_source) {
		cp->source_index = 0;
		position_reset(env);
		env_overtaken_clear(env);
	}
	if (h->new_target) {
		cp->target_index = 0;
		position_set_incomplete(env);
	}
	if (h->restored || cp->counters.reconciles == 0) {
		witness_reset(&h->witnesses);
	} else if (cp->keeps_drift) {
		h->witnesses.knows_checked = false; /* older changes may stay */
	}
	env_saw_source(env, source);
	env_saw_target(env, target);
}

void history_set_stamped(struct route_env *env, bool stamped)
{
	env->history.stamped = stamped;
}

void history_reconciled(struct route_env *env)
{
	struct env_history *h = &env->history;

	h->new_source = false;
	h->new_target = false;
	h->replaced = false;
	h->restored = false;
	set_identity(env->pos.cp.source_identity, h->source_identity);
	set_identity(env->pos.cp.target_identity, h->target_identity);
}

void env_saw_source(struct route_env *env, const struct store_origin *o)
{
	if (o->epoch == env->history.source_epoch) {
		(void)identity_learn(env->history.source_identity, o->identity);
		(void)identity_learn(env->pos.cp.source_identity, o->identity);
	}
	env->pos.cp.source_index = KV_MAX(env->pos.cp.source_index, o->index);
}

void env_saw_target(struct route_env *env, const struct store_origin *o)
{
	if (o->epoch == env->history.target_epoch) {
		(void)identity_learn(env->history.target_identity, o->identity);
		(void)identity_learn(env->pos.cp.target_identity, o->identity);
	}
	env->pos.cp.target_index = KV_MAX(env->pos.cp.target_index, o->index);
}

void history_note_sign(struct route_env *env, enum env_sign sign)
{
	env->history.target_sign = KV_MAX(env->history.target_sign, sign);
}

enum env_sign history_take_sign(struct route_env *env)
{
	enum env_sign sign = env->history.target_sign;

	env->history.target_sign = ENV_SIGN_NONE;
	return sign;
}

void history_to_checkpoint(const struct env_history *h,
			   struct state_checkpoint *cp)
{
	if (h->new_source) {
		set_identity(cp->source_identity,
			     h->replaced ? IDENTITY_UNSURE : IDENTITY_DOUBTED);
	}
	if (h->new_target) {
		set_identity(cp->target_identity, IDENTITY_UNSURE);
	}
}

bool history_is_saved(const struct env_history *h,
		      const struct state_checkpoint *cp)
{
	struct state_checkpoint updated = *cp;

	history_to_checkpoint(h, &updated);
	return strcmp(updated.source_identity, cp->source_identity) == 0 &&
	       strcmp(updated.target_identity, cp->target_identity) == 0;
}
