/* server_check.c: checks that the servers of a URI are one store, and that
 * those of the two URIs are not. */
#include "agent/route/identity/server_check.h"

#include "agent/context/position.h"
#include "agent/rules/identity/identity.h"
#include "agent/write/history.h"
#include "store/base/text/duration.h"
#include "store/internal/member.h"

enum { SOURCE, TARGET };

static_assert(STATE_FORMER == FLAPPING_FORMER, "all of them are saved");

/* ---- asking the other servers ---- */

static bool is_asking(const struct server_check *c)
{
	return c->ends[SOURCE].watch.is_started ||
	       c->ends[TARGET].watch.is_started;
}

static void verdict_cb(struct sched_task *task)
{
	struct server_check_end *end =
	    kv_container_of(task, struct server_check_end, watch.task);

	roster_watch_stop(&end->watch);
	if (!is_asking(end->check)) {
		end->check->asked(end->check);
	}
}

void server_check_init(struct server_check *c, struct route_env *env,
		       void (*asked)(struct server_check *c))
{
	*c = (struct server_check){.env = env, .asked = asked};
	for (int side = SOURCE; side <= TARGET; side++) {
		c->ends[side].check = c;
		c->ends[side].watch.task.run = verdict_cb;
	}
}

void server_check_begin(struct server_check *c)
{
	PRE(!is_asking(c));
	c->has_looked = false;
	kv_err_clear(&c->look.err);
	c->ends[SOURCE].roster = store_roster(c->env->source);
	c->ends[TARGET].roster = store_roster(c->env->target);
	for (int side = SOURCE; side <= TARGET; side++) {
		struct server_check_end *end = &c->ends[side];

		end->verdicts = end->roster == NULL ? 0 : end->roster->verdicts;
	}
}

bool server_check_ask(struct server_check *c,
		      const struct server_finding found[2])
{
	for (int side = SOURCE; side <= TARGET; side++) {
		struct server_check_end *end = &c->ends[side];
		bool is_suspect = found[side].history != HISTORY_SAME;

		if (is_suspect && end->roster != NULL &&
		    end->roster->verdicts == end->verdicts &&
		    roster_ask(end->roster)) {
			roster_watch_start(end->roster, &end->watch);
		}
	}
	return is_asking(c);
}

void server_check_cancel(struct server_check *c)
{
	ends_look_cancel(&c->look);
	for (int side = SOURCE; side <= TARGET; side++) {
		if (c->ends[side].watch.is_started) {
			sched_post(c->env->sched, &c->ends[side].watch.task);
		}
	}
}

/* ---- looking at both ends ---- */

/* A user who never switches and has no `ha` gets no key of kvmirror's own. */
static bool may_probe(const struct server_check *c)
{
	const struct route_env *env = c->env;
	bool has_switched =
	    marks_have_cut_row(env->marks) || env->marks->stranger.there;

	return !c->is_dry_run && (has_switched || env->journal != NULL);
}

static void looked_cb(struct ends_look *l)
{
	struct server_check *c = kv_container_of(l, struct server_check, look);

	c->asked(c);
}

bool server_check_look(struct server_check *c,
		       const struct store_origin *source,
		       const struct store_origin *target, uint64_t later_index)
{
	struct route_env *env = c->env;
	struct marks *m = env->marks;
	bool is_suspect;
	uint64_t serial;

	if (m == NULL) {
		return false;
	}
	serial = m->ends.serial;
	ends_connected(m, source, target, later_index);
	/* Something else may have copied keys while the route was paused. But a
	 * route in doubt has no watch, and sees only such older changes. */
	if (env->pos.cp.doubt.cause == STATE_DOUBT_NONE) {
		ends_discount(m, KV_MAX(source->index, target->index));
	}
	if (c->has_looked && serial == m->ends.serial) {
		return false;
	}
	is_suspect = ends_verdict(m) == TREES_ALIKE && c->suspect_key.n > 0;
	if (!is_suspect && !ends_look_is_due(m, may_probe(c))) {
		return false;
	}
	c->has_looked = true;
	c->look = (struct ends_look){.marks = m,
				     .trees = {env->source, env->target},
				     .may_probe = may_probe(c),
				     .needs_difference = is_suspect,
				     .keys = {c->suspect_key},
				     .cb = looked_cb};
	ends_look_start(&c->look);
	return true;
}

static int judge_ends(const struct server_check *c, struct kv_err *err)
{
	enum one_tree verdict = ends_verdict(c->env->marks);

	if (verdict == TREES_ONE) {
		return ends_refuse(c->env->marks, err);
	}
	if (verdict == TREES_ALIKE && c->look.err.status != KV_OK) {
		*err = c->look.err;
		return err->status;
	}
	return KV_OK;
}

/* ---- judging ---- */

static uint64_t hash_of(const char *identity)
{
	return identity[0] == '\0' ? 0 : identity_hash(slice_str(identity));
}

static uint64_t known_hash(const struct route_env *env, int side)
{
	struct state_store known = history_known_store(
	    env, side == SOURCE ? MARK_SOURCE : MARK_TARGET);

	return hash_of(identity_present(&known));
}

static bool is_unknown(const struct route_env *env, enum mark_side side)
{
	struct state_store known = history_known_store(env, side);

	return identity_is_unknown(&known);
}

static int judge_agreement(const struct server_check *c, int side,
			   const struct server_finding *found, bool is_new,
			   struct kv_err *err)
{
	const char *complaint = roster_complaint(c->ends[side].roster);
	bool is_replaced = found->history == HISTORY_REPLACED;

	if (complaint == NULL || !(is_new || is_replaced)) {
		return KV_OK;
	}
	return kv_fail(err, KV_NOT_REACHABLE,
		       "nothing is copied until the servers agree: %s",
		       complaint);
}

/* Files that are exchanged for each other are no load balancer. */
static int judge_flapping(struct server_check *c, int side,
			  const struct server_finding *found,
			  struct kv_err *err)
{
	struct route_env *env = c->env;
	const struct uri *uri =
	    store_uri(side == SOURCE ? env->source : env->target);
	struct flapping *f = &c->ends[side].flapping;
	uint64_t *former = position_edit_former(
	    env, side == SOURCE ? MARK_SOURCE : MARK_TARGET);
	char wait[DURATION_TEXT_MAX];

	if (uri->n_endpoints == 0 ||
	    flapping_allows(f, former, known_hash(env, side),
			    hash_of(found->identity), sched_now(env->sched))) {
		return KV_OK;
	}
	return kv_fail(
	    err, KV_NOT_REACHABLE,
	    "the identity of %s changes back and forth, so the servers behind "
	    "that address are not one store; nothing is copied until it has "
	    "stayed the same for %s: remove the stray server from the load "
	    "balancer or the DNS name",
	    uri->shown, duration_about(wait, sizeof wait, flapping_wait_ms(f)));
}

int server_check_judge(struct server_check *c,
		       const struct server_finding found[2], bool has_rows,
		       struct kv_err *err)
{
	bool is_new = !has_rows && is_unknown(c->env, MARK_SOURCE) &&
		      is_unknown(c->env, MARK_TARGET);

	if (judge_ends(c, err) != KV_OK) {
		return err->status;
	}
	for (int side = SOURCE; side <= TARGET; side++) {
		if (judge_agreement(c, side, &found[side], is_new, err) !=
			KV_OK ||
		    judge_flapping(c, side, &found[side], err) != KV_OK) {
			blame_store(err, side == SOURCE ? COUNT_SOURCE
							: COUNT_TARGET);
			return err->status;
		}
	}
	return KV_OK;
}
