/* rejoin.c: the stages of a rejoin. It makes three passes: a preview, one that
 * saves what only the old store has, and one that makes the old store equal to
 * the primary. */
#include <inttypes.h>
#include <stdio.h>

#include "agent/cutover/cutover_advice.h"
#include "agent/cutover/cutover_int.h"
#include "agent/cutover/failover/route_relation.h"
#include "store/base/point.h"
#include "store/base/text/shell_word.h"
#include "store/base/text/shown.h"

/* A primary that lacks so many keys, and this share of them, is taken for
 * wiped. Applications recreate a few keys at once, such as heartbeats and
 * defaults. */
#define LOST_KEYS 10
#define LOST_PERCENT 75

static const struct state_cut *cut_row_of(const struct cutover *c)
{
	return &agent_find_cut_row(c->agent, c->name)->row;
}

/* ---- LOOK ---- */

/* The store that is not primary, by the cut row. */
static enum mark_side mirror_side(const struct state_cut *cut_row)
{
	return cut_row->cut_ms != 0 && !cut_row->back ? MARK_SOURCE
						      : MARK_TARGET;
}

bool rejoin_is_in_doubt(const struct cutover *c, enum mark_side mirror)
{
	const struct agent_route *r = agent_find(c->agent, c->name);
	struct route_status st;

	if (c->keeper.ask.stranger[mirror] == 0) {
		return false;
	}
	if (agent_way_back(r) != NULL) {
		r = agent_way_back(r);
	}
	if (r->route == NULL || !agent_leads(r)) {
		return true;
	}
	agent_status(r, &st);
	return st.doubt.cause == STATE_DOUBT_MARK;
}

/* A stranger's mark says that `side` is primary. Has the other store a claim
 * too? It has with a newer such mark, or if `status` shows it as the primary of
 * a failover, and has thus announced a rejoin in the other direction. */
static bool is_contested(const struct cutover *c, enum mark_side side)
{
	const uint64_t *stranger = c->keeper.ask.stranger;
	struct primary_status shown;

	if (stranger[mark_other(side)] > stranger[side]) {
		return true;
	}
	return primary_status_of(cut_row_of(c), &shown) &&
	       shown.way == MARK_WAITING;
}

/* The route before this one in a chain, if it awaits its rejoin too. */
static const struct agent_route *waiting_previous_link(const struct cutover *c)
{
	const struct agent_route *r = agent_find(c->agent, c->name);
	struct agent_route *other = NULL;

	while ((other = agent_next(c->agent, other)) != NULL) {
		if (cutover_has_failed_over(other) &&
		    route_relation_of(r, other).writes_source) {
			return other;
		}
	}
	return NULL;
}

/* Either direction would be a guess. The stranger's mark at `side` may be that
 * of another route, even another agent's, or of this one at another address.
 * So the message only repeats what the mark says. */
static enum cutover_result refuse_two_primaries(struct cutover *c,
						enum mark_side side)
{
	const char *from = c->keeper.ask.stranger_from[side];
	const struct agent_route *previous = waiting_previous_link(c);
	char order[KV_ERR_TEXT_MAX] = "";

	/* Our reverse route would share its target, and forbid its rejoin. */
	if (previous != NULL) {
		(void)snprintf(
		    order, sizeof order,
		    ", beginning with route %s if its source is back",
		    previous->conf.name);
	}
	return cutover_abort(
	    c, CUTOVER_ABORTED,
	    "both stores have taken over, the %s from %.100s. If "
	    "the applications use the target, first run `kvmirror failover %s "
	    "--force%s`. If they use the source, add --back to that. Then "
	    "rejoin%s",
	    side == MARK_SOURCE ? "source" : "target",
	    from[0] != '\0' ? from : "another address", ROUTE_WORD(c->name),
	    c->options, order);
}

enum cutover_result rejoin_check_cut_row(struct cutover *c)
{
	struct primary_status now;
	struct kv_err err = {0};

	if (agent_find(c->agent, c->name) == NULL) {
		return cutover_abort(c, CUTOVER_ABORTED,
				     "route %s no longer exists", c->name);
	}
	c->failover.adopts = rejoin_is_in_doubt(c, mirror_side(cut_row_of(c)));
	if (c->failover.adopts) {
		now = (struct primary_status){
		    .side = mirror_side(cut_row_of(c)), .way = MARK_WAITING};
		if (is_contested(c, now.side)) {
			return refuse_two_primaries(c, now.side);
		}
	} else if (!primary_status_of(cut_row_of(c), &now) ||
		   now.way == MARK_FINISHED) {
		(void)cutover_refuse(c->agent, c->name,
				     "does not wait for a store to rejoin",
				     &err);
		return cutover_fail(c, &err);
	}
	if (now.side != cutover_side(c)) {
		cutover_set_direction(c, now.side == MARK_SOURCE);
		/* The settings were checked for the other direction. */
		if (cutover_check(c, &err) != KV_OK) {
			return cutover_fail(c, &err);
		}
		return CUTOVER_REPEAT;
	}
	if (now.way == MARK_RUNNING) {
		(void)snprintf(c->st.reason, sizeof c->st.reason,
			       "route %s is running already", c->st.to);
		return cutover_succeed(c);
	}
	if (!c->st.old_answers) {
		return cutover_abort(c, CUTOVER_ABORTED,
				     "the old store does not answer yet");
	}
	return CUTOVER_PROCEED;
}

/* From now on, the route is as after a failover of its own. */
void rejoin_begin_adopt(struct cutover *c)
{
	if (c->failover.adopts) {
		c->live = NULL; /* the keeper closes it */
		c->keeper.ask =
		    (struct keeper_ask){.what = PRIMARY_LOOK, .adopts = true};
		cutover_send(c);
	}
}

/* A rejoin that repeats looks only once. */
void rejoin_begin_look(struct cutover *c)
{
	if (c->look.is_done) {
		return;
	}
	c->live = agent_find(c->agent, c->name);
	if (c->live == NULL) { /* removed during the wait for a turn */
		cutover_abort(c, CUTOVER_ABORTED, "route %s no longer exists",
			      c->name);
		return;
	}
	cutover_begin_look(c);
}

enum cutover_result rejoin_check_look(struct cutover *c)
{
	return c->look.is_done ? CUTOVER_PROCEED : cutover_check_look(c);
}

/* ---- the passes ---- */

/* Each runs the route that runs afterwards. False: the rejoin is aborted. */
static bool make_conf(struct cutover *c, struct conf_route *conf)
{
	struct kv_err err = {0};

	if (cutover_next_conf(c, conf, &err) != KV_OK) {
		cutover_abort(c, CUTOVER_FAILED, "%s", err.text);
		return false;
	}
	conf->delete_policy = CONF_DELETE_OWNED;
	conf->max_delete = (struct conf_max_delete){CONF_FUSE_PERCENT, 100};
	/* A value that was written since the saving pass is not saved. */
	conf->conflict = CONF_STOP;
	conf->drift = CONF_DRIFT_REPAIR;
	conf->counters = CONF_COUNTERS_DROP;
	return true;
}

void rejoin_begin_preview(struct cutover *c)
{
	struct conf_route conf;

	if (make_conf(c, &conf)) {
		cutover_begin_overwrite_preview(c, &conf);
	}
}

/* That tells a wipe from clients that have added keys to the old store. Without
 * the right to use marks, there was none to lose. */
static bool has_lost_mark(const struct cutover *c)
{
	return c->keeper.ask.has_lost_mark && c->st.unmarked[0] == '\0';
}

/* How the primary shows that it has lost its data, or NULL. */
static const char *sign_of_loss(const struct cutover *c)
{
	const struct adopt_replaced *found = &c->adopt->replaced;
	/* Leased keys may have expired. */
	uint64_t lost = found->deleted.n - found->deleted_leased;
	bool lacks_most = 100 * lost > LOST_PERCENT * (lost + found->at_both);

	if (found->at_source == 0 && lost > 0) {
		return "is empty";
	}
	if (lost < LOST_KEYS) {
		return NULL;
	}
	if (found->at_both == 0) {
		return "has none of the old store's keys";
	}
	if (lacks_most && has_lost_mark(c)) {
		return "lacks most of the old store's keys";
	}
	return NULL;
}

enum cutover_result rejoin_check_preview(struct cutover *c)
{
	const struct adopt_replaced *found = &c->adopt->replaced;
	const char *sign = sign_of_loss(c);

	if (cutover_check_pass(c) == CUTOVER_OVER) {
		return CUTOVER_OVER;
	}
	c->st.equal = c->adopt->equal;
	cutover_take_keys(&c->adopt->clients, &c->st.clients);
	cutover_take_keys(&found->overwritten, &c->st.overwritten);
	cutover_take_keys(&found->deleted, &c->st.deleted);
	c->st.created = found->at_source - found->at_both;
	cutover_describe_unfit(c);
	if (sign == NULL || c->st.order.force) {
		return CUTOVER_PROCEED;
	}
	return cutover_abort(
	    c, CUTOVER_ABORTED,
	    "the primary %s, so a rejoin would delete %" PRIu64
	    " %s from the old store. If the primary has lost its data, make "
	    "the old store primary with `kvmirror failover %s%s --force%s`. To "
	    "rejoin anyway, add --force",
	    sign, found->deleted.n, plural(found->deleted.n, "key", "keys"),
	    ROUTE_WORD(c->name), c->st.order.back ? "" : " --back", c->options);
}

void rejoin_begin_save(struct cutover *c)
{
	struct conf_route conf;

	POINT("rejoin.previewed");
	if (make_conf(c, &conf)) {
		adopt_clear(c->adopt);
		c->adopt->overwrites = true;
		c->adopt->rescue = c->rescue;
		c->adopt->copied_until = c->former.target_index;
		c->adopt->unfit = &c->former.unfit;
		cutover_begin_pass(c, &conf, true);
	}
}

enum cutover_result rejoin_check_save(struct cutover *c)
{
	/* The primary may have been wiped since the preview. */
	if (rejoin_check_preview(c) == CUTOVER_OVER) {
		return CUTOVER_OVER;
	}
	rescue_finish(c->rescue);
	return CUTOVER_PROCEED;
}

void rejoin_begin_copy(struct cutover *c)
{
	struct conf_route conf;

	PRE(c->st.is_saved);
	if (!make_conf(c, &conf)) {
		return;
	}
	/* Leases are left to the route that follows. */
	if (conf.leases == CONF_LEASES_KEEP) {
		conf.leases = CONF_LEASES_SKIP;
	}
	cutover_begin_pass(c, &conf, false);
}

enum cutover_result rejoin_check_copy(struct cutover *c)
{
	uint64_t n = c->pass.quarantine;

	cutover_find(c, FINDING_UNMIRRORED, n,
		     "%" PRIu64
		     " %s not copied to the old store; see `kvmirror "
		     "status %s%s --list quarantine`",
		     n, plural(n, "key is", "keys are"), ROUTE_WORD(c->st.to),
		     c->options);
	return cutover_check_pass(c);
}

/* Like that of --finish, the mark moves no writers. It has the lowest
 * generation that replaces the failover's, so it outranks no later command if
 * it arrives late. */
void rejoin_begin_switch(struct cutover *c)
{
	struct mark mark = {.way = MARK_RUNNING,
			    .generation = cut_row_of(c)->generation + 1,
			    .index = c->pass.target_index,
			    .time_ms = cut_row_of(c)->cut_ms};

	cutover_commit(c, &mark);
	cutover_send(c);
}
