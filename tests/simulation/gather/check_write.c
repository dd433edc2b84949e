/* check_write.c: checks each write of a route as it takes effect.
 *
 *   - The route is not paused, and does not exclude the key.
 *   - It puts only its source's values, in their order.
 *   - It destroys a value only if that is superseded or saved.
 *   - It destroys a client's value only with `conflict: source-wins`.
 *   - It deletes no copy whose source still has it, and replaces none of an
 *     earlier route.
 *   - A held value stays until it is released, or an earlier route replaces it.
 */
#include "gather.h"

static void check_may_write(struct gather *g, const struct gather_route *r,
			    size_t key)
{
	if (r->is_paused) {
		run_fail("%s writes %s while it is paused", r->name,
			 key_names[key]);
	} else if (r->keys[key].is_excluded && g->target.late) {
		/* It was sent before the filter changed. */
		g->counts->excused_late_write++;
	} else if (r->keys[key].is_excluded) {
		report_finding(g, WRITES_EXCLUDED, r, key);
	}
}

/* Finds the first revision with that value, from *rev on. */
static bool find_revision(const struct fake_key *k, struct slice value,
			  size_t *rev)
{
	for (size_t i = *rev; k != NULL && i < k->n; i++) {
		if (k->revs[i].present && slice_eq(k->revs[i].value, value)) {
			*rev = i;
			return true;
		}
	}
	return false;
}

/* Returns the copy that the put makes. */
static struct written_copy check_put(struct gather *g, struct gather_route *r,
				     size_t key, struct slice value)
{
	const struct fake_key *k =
	    fake_find(&r->source, slice_str(key_names[key]));
	struct route_key *rk = &r->keys[key];

	if (!find_revision(k, value, &rk->written_rev)) {
		rk->written_rev = 0;
		if (!find_revision(k, value, &rk->written_rev)) {
			run_fail(
			    "%s puts a value of %s that its source never had",
			    r->name, key_names[key]);
			return (struct written_copy){0};
		}
		/* No guard can stop a late create once a client has deleted the
		 * key. */
		if (g->target.late && g->keys[key].is_clients &&
		    g->keys[key].value.n == 0) {
			g->counts->excused_late_write++;
		} else {
			report_finding(g, PUTS_OLD_VALUE, r, key);
		}
	}
	return (struct written_copy){.value = value,
				     .index = k->revs[rk->written_rev].index,
				     .was_excluded = rk->is_excluded};
}

static void check_saved(struct gather *g, const struct gather_route *writer,
			size_t key)
{
	bool is_superseded = false;
	bool was_held = false;

	for (size_t i = 0; i < g->n; i++) {
		const struct gather_route *r = &g->routes[i];
		const struct written_copy *copy = &r->keys[key].copy;

		if (!model_is_copy_of(g, r, key)) {
			continue;
		}
		if (copy->was_held) {
			was_held = true;
		} else if (source_changed_since(r, key, copy->index)) {
			is_superseded = true;
		}
	}
	if (g->keys[key].is_saved) {
		g->counts->destroyed_saved++;
		g->counts->destroyed_after_hold += was_held;
	} else if (is_superseded) {
		g->counts->destroyed_superseded++;
	} else {
		report_finding(g, DESTROYS_UNSAVED, writer, key);
	}
}

static struct state_checkpoint checkpoint_of(const struct gather *g,
					     const struct gather_route *r)
{
	struct state_checkpoint cp = {0};
	struct kv_err err = {0};

	if (state_checkpoint_load(g->harness.state, r->id, &cp, &err) !=
	    KV_OK) {
		run_fail("checkpoint: %s", err.text);
	}
	return cp;
}

static bool allows_no_delete(const struct gather_route *r)
{
	return r->conf.max_delete.kind == CONF_FUSE_COUNT &&
	       r->conf.max_delete.n == 0;
}

/* The fuse applies some held deletes by itself: those that it has overcounted,
 * or that waited only for the hour to pass. It saves a cause for the others. */
static bool awaits_release(const struct gather *g, const struct gather_route *r,
			   size_t key)
{
	const struct route_key *rk = &r->keys[key];

	if (rk->held_index == 0 || rk->copy.was_released ||
	    source_changed_since(r, key, rk->held_index)) {
		return false;
	}
	return allows_no_delete(r) ||
	       checkpoint_of(g, r).hold.cause != STATE_HOLD_NONE;
}

/* Has a read found the key missing, and held it, ahead of the watch? The
 * watch's delete is then judged by itself, and may be allowed. */
static bool is_judged_twice(const struct gather *g,
			    const struct gather_route *r, size_t key)
{
	if (allows_no_delete(r) && !r->source.kind.caps.told_deletes) {
		return false;
	}
	return source_changed_since(r, key, checkpoint_of(g, r).index) &&
	       !model_lists_release(g, r, key);
}

/* `owner` mirrors the value that `writer` destroys. They may be one route. */
static void check_owner(struct gather *g, const struct gather_route *writer,
			const struct gather_route *owner, size_t key,
			bool deletes)
{
	const struct route_key *rk = &owner->keys[key];
	bool is_live = !source_changed_since(owner, key, rk->copy.index);

	if (!deletes && writer->rank <= owner->rank) {
		return;
	}
	if (!is_live && !awaits_release(g, owner, key)) {
		return;
	}
	if (!deletes && g->target.sent_ms <= g->reordered_ms) {
		g->counts->excused_old_order++;
	} else if (!is_live && writer == owner &&
		   is_judged_twice(g, owner, key)) {
		g->counts->excused_judged_twice++;
	} else if (!deletes) {
		report_finding(g, REPLACES_EARLIER_ROUTE, writer, key);
	} else {
		report_finding(g, is_live ? DELETES_LIVE_COPY : DELETES_HELD,
			       writer, key);
	}
}

static void check_destroyed(struct gather *g, const struct gather_route *writer,
			    size_t key, bool deletes)
{
	check_saved(g, writer, key);
	if (g->keys[key].is_clients && g->plan.conflict != CONF_SOURCE_WINS) {
		report_finding(g, DESTROYS_CLIENTS, writer, key);
	}
	for (size_t i = 0; i < g->n; i++) {
		const struct gather_route *r = &g->routes[i];

		if (model_is_copy_of(g, r, key) && model_owns(r, key) &&
		    !r->keys[key].is_excluded) {
			check_owner(g, writer, r, key, deletes);
		}
	}
}

void check_applied(struct fake_world *w, struct fake_key *key,
		   const struct store_op *op, void *ctx)
{
	struct gather *g = ctx;
	struct gather_route *r = &g->routes[w->sender];
	struct written_copy copy = {0};
	size_t k;

	if (key == NULL) {
		if (!transactions_are_whole(&g->transactions)) {
			trace("a transaction is torn");
			g->was_torn = true;
		}
		return;
	}
	k = key_number(key->key);
	if (w != &g->target || k == KEYS) {
		run_fail("%s writes %.*s at %s", r->name, VALUE_ARGS(key->key),
			 w->name);
		return;
	}
	if (op->kind == STORE_OP_PUT) {
		copy = check_put(g, r, k, fake_now(key)->value);
	}
	trace("route %s writes %s = %.*s%s", r->name, key_names[k],
	      VALUE_ARGS(copy.value), w->late ? ", late" : "");
	check_may_write(g, r, k);
	if (g->keys[k].value.n > 0 && !slice_eq(g->keys[k].value, copy.value)) {
		check_destroyed(g, r, k, copy.value.n == 0);
	}
	model_note_write(g, r, k, copy.value);
	r->keys[k].copy = copy;
}

void check_conflict(struct gather *g, struct gather_route *r, size_t key)
{
	PRE(key < KEYS);
	r->keys[key].has_met_client = true;
	r->keys[key].accepted = g->keys[key].value;
	g->keys[key].has_conflicted[r->number] = true;
	if (!g->may_conflict[key]) {
		report_finding(g, FALSE_CONFLICT, r, key);
	}
}
