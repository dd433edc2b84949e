/* consul_sections.c: finds the parts of a tree that changed, and the indexes of
 * deletes.
 *
 * The sorted names are divided at the byte where they begin to differ. The
 * index of a list below such a prefix tells whether a key there was changed or
 * deleted. Large parts that changed are divided again. They are already divided
 * before, as long as all parts can be asked for at once, because that costs no
 * further round trip.
 *
 *   [all] --> aa.. ab.. b.. --(index > found_to?)--> ab.. --> ab1.. ab2..
 *                                                             marked to check
 */
#include "store/consul/watch/consul_watch.h"

/* Keys of parts with up to so many names are checked without asking for the
 * part. */
#define SMALL (WATCH_SECTION / 8)

static void on_probe(struct http_call *call);

static void flag_range(struct consul_watch *cw, size_t from, size_t to)
{
	for (; from < to; from++) {
		cw->todo[from] |= TODO_CHECK;
	}
}

static bool push_range(struct consul_watch *cw, size_t from, size_t to,
		       size_t common)
{
	if (cw->n_ranges == cw->ranges_cap &&
	    !kv_grow((void **)&cw->ranges, &cw->ranges_cap, cw->n_ranges + 1,
		     sizeof *cw->ranges)) {
		return false;
	}
	cw->ranges[cw->n_ranges++] =
	    (struct probe_range){.from = from, .to = to, .common = common};
	return true;
}

static bool is_same_byte(struct slice a, struct slice b, size_t i)
{
	return a.p != NULL && b.p != NULL && i < a.n && i < b.n &&
	       a.p[i] == b.p[i];
}

/* Returns how many bytes two names have in common at their beginning. */
static size_t common_of(struct slice a, struct slice b)
{
	size_t i = 0;

	while (is_same_byte(a, b, i)) {
		i++;
	}
	return i;
}

/* Returns the end of the names from `from` on that have the same byte number
 * `at`. */
static size_t part_end(const struct consul_names *x, size_t from, size_t to,
		       size_t at)
{
	struct slice first = names_at(x, from);

	do {
		from++;
	} while (from < to && is_same_byte(first, names_at(x, from), at));
	return from;
}

static bool are_created(const struct consul_watch *cw, size_t from, size_t to)
{
	while (from < to && (cw->todo[from] & TODO_CREATED) != 0) {
		from++;
	}
	return from == to;
}

/* Divides names [from, to) by the byte behind their common prefix. Parts of up
 * to `small` names, or of created ones, are marked. Others become ranges to ask
 * for. */
static bool cut_range(struct consul_watch *cw, size_t from, size_t to,
		      size_t small)
{
	const struct consul_names *x = &cw->fresh;
	size_t common = common_of(names_at(x, from), names_at(x, to - 1));

	while (from < to) {
		size_t end = part_end(x, from, to, common);

		if (end - from <= small || are_created(cw, from, end)) {
			flag_range(cw, from, end);
		} else if (!push_range(cw, from, end,
				       common_of(names_at(x, from),
						 names_at(x, end - 1)))) {
			return false;
		}
		from = end;
	}
	return true;
}

static size_t count_parts(const struct consul_watch *cw,
			  const struct probe_range *r)
{
	size_t n = 0;

	for (size_t at = r->from; at < r->to; n++) {
		at = part_end(&cw->fresh, at, r->to, r->common);
	}
	return n;
}

/* Divides the largest ranges again, as long as there is a lane for each. False:
 * no memory. */
static bool use_lanes(struct consul_watch *cw)
{
	for (;;) {
		struct probe_range *most = NULL;
		struct probe_range r;

		for (size_t i = 0; i < cw->n_ranges; i++) {
			struct probe_range *x = &cw->ranges[i];

			if (most == NULL ||
			    x->to - x->from > most->to - most->from) {
				most = x;
			}
		}
		if (most == NULL || most->to - most->from <= SMALL ||
		    cw->n_ranges - 1 + cw->probing + count_parts(cw, most) >
			PROBE_LANES) {
			return true;
		}
		r = *most;
		*most = cw->ranges[--cw->n_ranges];
		if (!cut_range(cw, r.from, r.to, 1)) {
			return false;
		}
	}
}

/* Asks for the index of the list below the range's prefix. Folders are listed
 * as one name, to keep the answer short. */
static void start_probe(struct probe_lane *lane)
{
	struct consul_watch *cw = lane->cw;
	struct slice name = names_at(&cw->fresh, lane->range.from);

	consul_list_path(cw->c, &lane->call,
			 &(struct consul_list){
			     .prefix = slice_of(name.p, lane->range.common),
			     .how = CONSUL_CONSISTENT,
			     .folded = true});
	lane->call.gzip = true;
	lane->call.data = http_drop_body;
	lane->call.done = on_probe;
	lane->call.ctx = lane;
	cw->probing++;
	http_start(cw->c->http, &lane->call);
}

static bool next(struct probe_lane *lane)
{
	struct consul_watch *cw = lane->cw;

	if (cw->n_ranges == 0) {
		return false;
	}
	lane->range = cw->ranges[--cw->n_ranges];
	start_probe(lane);
	return true;
}

static void start_idle(struct consul_watch *cw)
{
	for (size_t i = 0; i < PROBE_LANES; i++) {
		if (!http_going(&cw->lanes[i].call) && !next(&cw->lanes[i])) {
			return;
		}
	}
}

/* Has the range changed, if its list has this index? After a restore, the index
 * is lower than one that a key of the range has had. */
static bool has_changed(const struct consul_watch *cw,
			const struct probe_range *r, uint64_t index)
{
	if (index > cw->found_to || index == 0) {
		return true;
	}
	for (size_t i = r->from; i < r->to; i++) {
		uint64_t known = cw->fresh.names[i].index;

		if (known > index && known < NAME_HIDDEN) {
			return true;
		}
	}
	return false;
}

static void on_probe(struct http_call *call)
{
	struct probe_lane *lane = call->ctx;
	struct consul_watch *cw = lane->cw;
	struct probe_range *r = &lane->range;
	bool is_refused = http_is_refused(call);

	cw->probing--;
	if (!is_refused && http_check(call, true) != KV_OK) {
		watch_fail(cw, &call->err);
		return;
	}
	if (!watch_same_epoch(cw, call->epoch)) {
		return;
	}
	http_call_reset(call);
	if (is_refused) {
		flag_range(cw, r->from, r->to);
	} else if (has_changed(cw, r, call->head.index)) {
		if (r->to - r->from <= WATCH_SECTION) {
			flag_range(cw, r->from, r->to);
		} else if (!cut_range(cw, r->from, r->to, SMALL) ||
			   !use_lanes(cw)) {
			watch_fail_memory(cw);
			return;
		}
	}
	start_idle(cw);
	if (cw->probing == 0) {
		section_probe_done(cw);
	}
}

void section_probe_start(struct consul_watch *cw)
{
	PRE(cw->probing == 0 && cw->fresh.n > 0);
	cw->n_ranges = 0;
	for (size_t i = 0; i < PROBE_LANES; i++) {
		cw->lanes[i].cw = cw;
	}
	if (!cut_range(cw, 0, cw->fresh.n, SMALL) || !use_lanes(cw)) {
		watch_fail_memory(cw);
		return;
	}
	start_idle(cw);
	if (cw->probing == 0) {
		section_probe_done(cw);
	}
}

void section_probe_stop(struct consul_watch *cw)
{
	for (size_t i = 0; i < PROBE_LANES; i++) {
		http_cancel(&cw->lanes[i].call);
		http_call_reset(&cw->lanes[i].call);
	}
	cw->probing = 0;
	cw->n_ranges = 0;
}

/* ---- deletes ------------------------------------------------------------- */

/* The list below the name of a deleted key has the index of its delete, as long
 * as the server remembers that, and if no other key is below the name. */
static void on_tombstone(struct http_call *call)
{
	struct probe_lane *lane = call->ctx;
	struct consul_watch *cw = lane->cw;
	struct plan_row *row = &cw->plan[lane->range.from];
	bool is_refused = http_is_refused(call);

	cw->probing--;
	if (!is_refused && http_check(call, true) != KV_OK) {
		watch_fail(cw, &call->err);
		return;
	}
	if (!watch_same_epoch(cw, call->epoch)) {
		return;
	}
	if (call->head.index > cw->found_to && call->head.index < row->index) {
		row->index = call->head.index;
	}
	http_call_reset(call);
	if (cw->probing == 0) {
		delete_probe_done(cw);
	}
}

void delete_probe_start(struct consul_watch *cw)
{
	PRE(cw->probing == 0);
	if (cw->plan_n == 1 && cw->round_index == cw->list_index) {
		/* The tree's only change has the tree's index already. */
		delete_probe_done(cw);
		return;
	}
	for (size_t i = 0; i < cw->plan_n && cw->gone_n <= PROBE_LANES; i++) {
		struct probe_lane *lane = &cw->lanes[cw->probing];

		if (cw->plan[i].kind != ROW_GONE) {
			continue;
		}
		lane->cw = cw;
		lane->range.from = i;
		consul_list_path(
		    cw->c, &lane->call,
		    &(struct consul_list){.prefix = plan_key(cw, &cw->plan[i]),
					  .how = CONSUL_CONSISTENT});
		lane->call.data = NULL;
		lane->call.done = on_tombstone;
		lane->call.ctx = lane;
		cw->probing++;
		http_start(cw->c->http, &lane->call);
	}
	if (cw->probing == 0) {
		delete_probe_done(cw);
	}
}
