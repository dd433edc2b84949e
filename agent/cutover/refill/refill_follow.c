/* refill_follow.c: the source is refilled, so its routes may follow again. */
#include "agent/cutover/refill/refill_int.h"

/* A route that has seen all writes judges its hold within this time. */
#define VERDICT_MS 3000
/* How long a route in trouble is waited for. */
#define TROUBLE_MS 30000

static uint64_t now_ms(const struct refill *f)
{
	return sched_now(agent_sched(f->agent));
}

static void released_cb(struct route_command *c)
{
	struct refill *f = c->ctx;

	f->follow.moved_ms = now_ms(f);
	if (scope_end(&f->asking) && c->err.status != KV_OK) {
		refill_fail(f, &c->err);
	}
}

static void release(struct refill *f, uint64_t hold)
{
	f->follow.release = (struct route_command){.order = ROUTE_ORDER_RELEASE,
						   .hold = hold,
						   .source = &f->origin,
						   .done = released_cb,
						   .ctx = f};
	scope_begin(&f->scope, &f->asking, NULL, NULL);
	route_command(f->live->route, &f->follow.release);
}

/* A release would delete such a key from the only store that has it. */
static void refuse_release(struct refill *f)
{
	struct kv_err err = {0};

	(void)kv_fail(&err, KV_REFUSED,
		      "the source still lacks keys that have changed at the "
		      "target. Copy them and repeat the refill, or fail over");
	refill_fail(f, &err);
}

/* Held deletes need no release: they end as their keys return. */
void refill_release(struct refill *f)
{
	f->follow.moved_ms = now_ms(f);
	if (f->policy.only_held) {
		route_want(f->live->route, f->origin.index);
	} else if (f->policy.only_newer) {
		route_compare_again(f->live->route);
	} else if (f->scan.stranded > 0) {
		refuse_release(f);
	} else {
		release(f, route_env_of(f->live->route)->pos.cp.doubt.hold);
	}
}

/* The copies of locks must go, as their holders have lost them. */
static bool holds_only_leased_keys(const struct refill *f,
				   const struct route_status *st)
{
	return st->held_for == WAIT_DELETES_HELD && st->hold == f->hold &&
	       f->st.left_out.n == 0 && IN(1, st->held_keys, f->st.leased.n) &&
	       f->follow.release.hold == 0;
}

static void give_up(struct refill *f, const struct route_status *st)
{
	struct kv_err err = {0};

	if (st->held_for == WAIT_DELETES_HELD) {
		(void)kv_fail(
		    &err, KV_REFUSED,
		    "the source still lacks keys whose deletes are held");
	} else if (f->policy.only_newer) {
		(void)kv_fail(&err, KV_REFUSED,
			      "the route still needs a decision: %.400s",
			      st->health.reason);
	} else {
		(void)kv_fail(&err, KV_REFUSED,
			      "the route does not follow yet: %.400s",
			      st->health.reason);
	}
	refill_fail(f, &err);
}

/* The round takes the refilled keys off the list of differences. */
static bool has_compared_again(struct refill *f, const struct route_status *st)
{
	if (st->looks_for_hidden) {
		f->st.compared = st->verify.keys;
		f->follow.moved_ms = now_ms(f);
		return false;
	}
	if (st->verify.n[STATE_NEWER] > 0) {
		give_up(f, st);
		return false;
	}
	return true;
}

bool refill_await_route(struct refill *f)
{
	struct refill_follow *w = &f->follow;
	struct route *route = f->live->route;
	struct route_status st;
	bool has_seen_all;

	if (scope_is_pending(&f->asking)) {
		return false;
	}
	route_keep_doubt(route, false);
	agent_status(f->live, &st);
	f->st.compared = st.progress.keys;
	f->st.is_paused = st.paused;
	if (st.paused || st.phase == ROUTE_FOLLOWING) {
		return st.paused || !f->policy.only_newer ||
		       has_compared_again(f, &st);
	}
	if (st.phase < ROUTE_FOLLOWING || st.held_keys < w->held_keys) {
		w->moved_ms = now_ms(f);
	}
	w->held_keys = st.held_keys;
	has_seen_all = route_has_passed(route, f->origin.index);
	if (has_seen_all && holds_only_leased_keys(f, &st)) {
		release(f, st.hold);
	} else if (now_ms(f) - w->moved_ms >=
		   (has_seen_all ? VERDICT_MS : TROUBLE_MS)) {
		give_up(f, &st);
	}
	return false;
}

/* A route in doubt would otherwise take up to five minutes to notice. */
void refill_wake_others(struct refill *f)
{
	struct agent_route *other = NULL;

	f->follow.moved_ms = now_ms(f);
	while ((other = refill_next_waiting(f->live, other)) != NULL) {
		if (store_overlap(other->source, f->live->source)) {
			route_recount_doubt(other->route);
		}
	}
}

bool refill_await_others(struct refill *f)
{
	struct agent_route *other = NULL;

	while ((other = refill_next_waiting(f->live, other)) != NULL) {
		if (store_overlap(other->source, f->live->source)) {
			return now_ms(f) - f->follow.moved_ms >= VERDICT_MS;
		}
	}
	return true;
}
