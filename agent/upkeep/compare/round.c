/* round.c: one pass over source, target and ledger while the route follows. */
#include "agent/upkeep/compare/round.h"

#include "agent/write/apply/decide.h"
#include "agent/write/containers.h"
#include "agent/write/reread.h"

static void fail(struct round *round, const struct kv_err *err)
{
	if (round->stage != ROUND_INTERRUPTED) {
		round->err = *err;
		round_interrupt(round);
	}
}

static void add_finding(struct round *round, struct round_finding f)
{
	mem_grow((void **)&round->found, &round->cap_found, round->n_found + 1,
		 sizeof f);
	f.key = slice_dup(&round->arena, f.key);
	f.source_key = slice_dup(&round->arena, f.source_key);
	round->found[round->n_found++] = f;
}

static void add_upkeep(struct round *round, struct slice source_key,
		       struct sighting seen)
{
	struct store_pair pair = {.index = seen.index,
				  .unreadable = seen.as == SEEN_HIDDEN};

	round->upkeep = reread_make_room(round->u->env, round->upkeep);
	(void)reread_add_seen(round->u->env, round->upkeep, source_key,
			      seen.as == SEEN_ABSENT ? NULL : &pair);
}

/* ---- LISTS ---- */

/* A version of ZooKeeper has only the index at which the key was created. A
 * folder's versions have no order. */
static bool is_old_copy(const struct round *round,
			const struct merge_item *item)
{
	const struct state_row *row = item->row;

	if (item->target == NULL || !merge_is_mirrored(item)) {
		return false;
	}
	if (store_capabilities(round->u->env->target)->local_indexes) {
		return true;
	}
	return (row->version_b != 0 ? row->version_b : row->version_a) <=
		   round->p.intact_at &&
	       !item->target->directory;
}

/* No watch reports a new ACL. */
static bool needs_acl(const struct round *round, const struct merge_item *item)
{
	return store_copies_acls(round->u->env->target) &&
	       acl_may_have_changed(item->row, item->source, item->target);
}

/* The stream has no change for such a key, and no row leads to it. */
static bool is_left_over(const struct round *round,
			 const struct merge_item *item)
{
	return !round->p.is_requested && item->source == NULL &&
	       item->target != NULL &&
	       decide_is_left_over(round->u->env, item->target, item->row);
}

static void look_at(struct round *round, const struct merge_item *item)
{
	const struct route_env *env = round->u->env;
	struct key_view view = key_view_of(env, item, round->p.with_target);
	struct key_state state = {};

	if (item->row != NULL) {
		state.row = *item->row;
	}
	if (finding_of(env->conf, &view, &state) == FINDING_NONE) {
		if (!round->only_lists &&
		    (needs_acl(round, item) || is_left_over(round, item))) {
			add_upkeep(round, item->source_key, view.source);
		}
	} else if (round->only_lists) {
		round->n_unchecked++;
	} else {
		suspects_add(&round->suspects, item, &view);
	}
}

/* The sorter puts the keys without a name at the target first, out of order. */
static bool is_in_order(const struct round *round,
			const struct merge_item *item)
{
	return round->u->env->mapping == MAPPING_NONE ||
	       slice_eq(item->key, item->item_key);
}

static bool item_cb(void *ctx, const struct merge_item *item)
{
	struct round *round = ctx;

	round->keys++;
	round->has_old_copy = round->has_old_copy || is_old_copy(round, item);
	if (round->foreign != NULL) {
		foreign_note(round->foreign, item);
	}
	if (!item->outside && !item->may_exist && item->source_key.n > 0) {
		look_at(round, item);
	}
	if (++round->part_keys < round->p.part_keys &&
	    round->suspects.n < SUSPECTS_MAX) {
		return true;
	}
	if (is_in_order(round, item)) {
		round->upto = slice_dup(&round->arena, item->key);
		round->can_continue = merge_can_begin_here(round->merge);
	}
	round->is_complete = true;
	scope_wake(round->u->run);
	return false;
}

static void page_cb(void *ctx, const struct store_page *page)
{
	struct round *round = ctx;

	if (round->is_whole) {
		env_note_parents(round->u->env, page);
	}
	if (filter_log_find_unlisted(round->filters, round->u->env->conf,
				     page)) {
		round->has_unlisted = true;
	}
}

static void end_cb(void *ctx, const struct kv_err *err)
{
	struct round *round = ctx;

	if (err->status == KV_OK) {
		round->is_last = round->is_complete = true;
		if (round->is_whole) {
			env_listing_ends(round->u->env);
		}
	} else {
		fail(round, err);
	}
	scope_wake(round->u->run);
}

static void merge_closed(void *ctx)
{
	(void)scope_end(&((struct round *)ctx)->listing);
}

static void close_merge(void *ctx)
{
	struct round *round = ctx;
	struct merge_progress read;

	if (round->merge != NULL) {
		merge_progress(round->merge, &read);
		round->bytes += read.bytes;
		round->wire_bytes += read.wire_bytes;
		merge_close(round->merge, merge_closed, round);
		round->merge = NULL;
	}
}

static void drop_part(struct round *round)
{
	if (round->upkeep != NULL) {
		batch_free(round->upkeep);
		round->upkeep = NULL;
	}
	suspects_reset(&round->suspects);
	arena_reset(&round->arena);
	round->n_found = 0;
	round->part_keys = 0;
	round->upto = slice_of(NULL, 0);
	round->is_complete = round->is_last = round->can_continue = false;
}

/* ---- FOREIGN ---- */

static void revived_cb(void *ctx, struct slice key)
{
	add_finding(ctx, (struct round_finding){.key = key,
						.finding = FINDING_REVIVED,
						.kind = STATE_EXTRA});
}

static void foreign_cb(void *ctx, const struct kv_err *err)
{
	struct round *round = ctx;

	(void)scope_end(&round->updating);
	if (err->status != KV_OK) {
		fail(round, err);
	}
}

static void cancel_foreign(void *foreign)
{
	foreign_cancel(foreign);
}

static void free_foreign(struct round *round)
{
	if (round->foreign != NULL) {
		foreign_free(round->foreign);
		round->foreign = NULL;
	}
}

static void update_foreign(struct round *round)
{
	round->stage = ROUND_FOREIGN;
	if (round->foreign != NULL && (round->is_last || round->upto.n > 0)) {
		scope_begin(round->u->run, &round->updating, cancel_foreign,
			    round->foreign);
		foreign_update(round->foreign, round->upto);
	}
}

/* ---- the step ---- */

static void take_suspects(struct round *round)
{
	for (size_t i = 0; i < round->suspects.n; i++) {
		const struct suspect *x = &round->suspects.list[i];

		if (x->finding == FINDING_UPKEEP || !x->has_name) {
			add_upkeep(round, x->source_key, x->view.source);
			round->n_upkeep++;
			continue;
		}
		add_finding(round,
			    (struct round_finding){
				.key = x->key,
				.source_key = x->source_key,
				.finding = x->finding,
				.kind = finding_kind(x->finding, &x->view),
				.was_empty = containers_was_empty(round->u->env,
								  &x->row)});
	}
	round->handed = reread_hand_over(round->u->env, round->upkeep);
	round->upkeep = NULL;
}

static bool check_suspects(struct round *round)
{
	round->suspects.peer = round->p.with_target ? round->peer : NULL;
	if (!suspects_step(&round->suspects)) {
		return false;
	}
	if (round->suspects.err.status != KV_OK) {
		fail(round, &round->suspects.err);
		return false;
	}
	take_suspects(round);
	update_foreign(round);
	return true;
}

/* Begins the next stage. False: it has to wait for something. */
static bool advance(struct round *round)
{
	switch (round->stage) {
	case ROUND_LISTS:
		if (!round->is_complete) {
			return false;
		}
		/* A page's own index is that of its earliest read. */
		suspects_begin(&round->suspects,
			       merge_source_end(round->merge));
		if (round->is_last) {
			close_merge(round);
		}
		round->stage = ROUND_CHECKS;
		return true;
	case ROUND_CHECKS:
		return check_suspects(round);
	case ROUND_FOREIGN:
		if (scope_is_pending(&round->updating)) {
			return false;
		}
		round->stage = ROUND_COPIES;
		return true;
	case ROUND_COPIES:
		if (upkeep_is_reread(round->u, round->handed) &&
		    !(round->is_last && round_is_busy(round))) {
			round->stage = ROUND_HAS_PART;
		}
		return false;
	case ROUND_IDLE:
	case ROUND_HAS_PART:
	case ROUND_INTERRUPTED:
	default:
		return false;
	}
}

void round_step(struct round *round)
{
	while (advance(round)) {
	}
}

static void open_listing(struct round *round)
{
	struct route_env *env = round->u->env;
	struct merge_params p = {.sched = env->sched,
				 .source = env->source,
				 .target =
				     round->p.with_target ? env->target : NULL,
				 .conf = env->conf,
				 .mapping = env->mapping,
				 .worker = env->worker,
				 .state = env->state,
				 .route = env->route,
				 .user = MERGE_FOR_ROUND,
				 .source_epoch = &env->history.source_epoch,
				 .target_epoch = &env->history.target_epoch,
				 .source_now = true,
				 .after = round->place,
				 .reads = &env->pace.bytes_in,
				 .skip_values = !round->p.with_values,
				 .has_witnesses = env_has_witnesses(env),
				 .source_page = page_cb,
				 .item = item_cb,
				 .end = end_cb,
				 .ctx = round};

	kv_err_clear(&round->err);
	drop_part(round);
	free_foreign(round);
	if (round->p.with_target) {
		round->foreign = foreign_open(&(struct foreign_params){
		    .env = env,
		    .after = round->place,
		    .logs_new_keys = round->p.is_requested,
		    .revived = revived_cb,
		    .done = foreign_cb,
		    .ctx = round});
	}
	if (round->place.n == 0) {
		round->is_whole = true;
		env_listing_begins(env);
	}
	round->keys = round->keys_at_place;
	round->stage = ROUND_LISTS;
	round->merge = merge_open(&p);
	scope_begin(round->u->run, &round->listing, close_merge, round);
	merge_start(round->merge);
}

static void set_place(struct round *round, struct slice key, uint64_t keys)
{
	arena_reset(&round->place_arena);
	round->place = slice_dup(&round->place_arena, key);
	round->keys_at_place = keys;
}

void round_begin(struct round *round, const struct round_params *p)
{
	PRE(round->stage == ROUND_IDLE);
	round->p = *p;
	round->p.after = slice_of(NULL, 0); /* the caller's memory */
	round->suspects.u = round->u;
	set_place(round, p->after, p->keys);
	open_listing(round);
}

void round_next(struct round *round)
{
	PRE(round->stage == ROUND_HAS_PART && !round->is_last);
	if (round->can_continue) {
		set_place(round, round->upto, round->keys);
	}
	drop_part(round);
	round->stage = ROUND_LISTS;
	merge_resume(round->merge);
}

void round_interrupt(struct round *round)
{
	if (round->stage == ROUND_IDLE) {
		return;
	}
	if (round->stage == ROUND_HAS_PART && round->can_continue) {
		set_place(round, round->upto, round->keys);
	}
	round->stage = ROUND_INTERRUPTED;
	close_merge(round);
	suspects_cancel(&round->suspects);
	if (scope_is_pending(&round->updating)) {
		foreign_cancel(round->foreign);
	}
}

void round_continue(struct round *round)
{
	PRE(round->stage == ROUND_INTERRUPTED && !round_is_busy(round));
	open_listing(round);
}

bool round_is_busy(const struct round *round)
{
	return scope_is_pending(&round->listing) ||
	       scope_is_pending(&round->updating) ||
	       suspects_are_busy(&round->suspects);
}

uint64_t round_total(const struct round *round)
{
	const struct state_list_counts *lists = &round->u->env->lists;
	uint64_t total = lists->keys + lists->foreign;

	return total == 0 ? 0 : KV_MAX(total, round->keys);
}

void round_clear(struct round *round)
{
	PRE(!round_is_busy(round));
	drop_part(round);
	free_foreign(round);
	suspects_clear(&round->suspects);
	arena_free(&round->arena);
	arena_free(&round->place_arena);
	kv_free(round->found);
	*round = (struct round){
	    .u = round->u, .filters = round->filters, .peer = round->peer};
}
