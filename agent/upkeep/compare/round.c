/* round.c: one pass over source, target and ledger while the route follows. */
#include "agent/upkeep/compare/round.h"

#include "agent/write/reread.h"

static void fail(struct round *r, const struct kv_err *err)
{
	if (r->stage != ROUND_INTERRUPTED) {
		r->err = *err;
		round_interrupt(r);
	}
}

static void add_finding(struct round *r, struct round_finding f)
{
	mem_grow((void **)&r->found, &r->cap_found, r->n_found + 1, sizeof f);
	f.key = slice_dup(&r->arena, f.key);
	f.source_key = slice_dup(&r->arena, f.source_key);
	r->found[r->n_found++] = f;
}

static void add_upkeep(struct round *r, struct slice source_key,
		       struct sighting seen)
{
	struct store_pair pair = {.index = seen.index,
				  .unreadable = seen.as == SEEN_HIDDEN};

	r->upkeep = reread_make_room(r->u->env, r->upkeep);
	(void)reread_add_seen(r->u->env, r->upkeep, source_key,
			      seen.as == SEEN_ABSENT ? NULL : &pair);
}

/* ---- LISTS ---- */

/* A version of ZooKeeper has only the index at which the key was created. A
 * folder's versions have no order. */
static bool is_old_copy(const struct round *r, const struct merge_item *item)
{
	const struct state_row *row = item->row;

	if (item->target == NULL || !merge_is_mirrored(item)) {
		return false;
	}
	if (store_capabilities(r->u->env->target)->local_indexes) {
		return true;
	}
	return (row->version_b != 0 ? row->version_b : row->version_a) <=
		   r->p.intact_at &&
	       !item->target->directory;
}

/* No watch reports a new ACL. */
static bool needs_acl(const struct round *r, const struct merge_item *item)
{
	return store_copies_acls(r->u->env->target) &&
	       acl_may_have_changed(item->row, item->source, item->target);
}

static void look_at(struct round *r, const struct merge_item *item)
{
	const struct route_env *env = r->u->env;
	struct key_view view = key_view_of(env, item, r->p.with_target);
	struct key_state state = {};

	if (item->row != NULL) {
		state.row = *item->row;
	}
	if (finding_of(env->conf, &view, &state) == FINDING_NONE) {
		if (!r->only_lists && needs_acl(r, item)) {
			add_upkeep(r, item->source_key, view.source);
		}
	} else if (r->only_lists) {
		r->n_unchecked++;
	} else {
		suspects_add(&r->suspects, item, &view);
	}
}

/* The sorter puts the keys without a name at the target first, out of order. */
static bool is_in_order(const struct round *r, const struct merge_item *item)
{
	return r->u->env->mapping == MAPPING_NONE ||
	       slice_eq(item->key, item->item_key);
}

static bool item_cb(void *ctx, const struct merge_item *item)
{
	struct round *r = ctx;

	r->keys++;
	r->has_old_copy = r->has_old_copy || is_old_copy(r, item);
	if (r->foreign != NULL) {
		foreign_note(r->foreign, item);
	}
	if (!item->outside && !item->may_exist && item->source_key.n > 0) {
		look_at(r, item);
	}
	if (++r->part_keys < r->p.part_keys && r->suspects.n < SUSPECTS_MAX) {
		return true;
	}
	if (is_in_order(r, item)) {
		r->upto = slice_dup(&r->arena, item->key);
		r->can_continue = merge_can_begin_here(r->merge);
	}
	r->is_complete = true;
	scope_wake(r->u->run);
	return false;
}

static void page_cb(void *ctx, const struct store_page *page)
{
	struct round *r = ctx;

	if (r->is_whole) {
		env_note_parents(r->u->env, page);
	}
	if (filter_log_find_unlisted(r->filters, r->u->env->conf, page)) {
		r->has_unlisted = true;
	}
}

static void end_cb(void *ctx, const struct kv_err *err)
{
	struct round *r = ctx;

	if (err->status == KV_OK) {
		r->is_last = r->is_complete = true;
		if (r->is_whole) {
			env_listing_ends(r->u->env);
		}
	} else {
		fail(r, err);
	}
	scope_wake(r->u->run);
}

static void merge_closed(void *ctx)
{
	(void)scope_end(&((struct round *)ctx)->listing);
}

static void close_merge(void *ctx)
{
	struct round *r = ctx;
	struct merge_progress read;

	if (r->merge != NULL) {
		merge_progress(r->merge, &read);
		r->bytes += read.bytes;
		r->wire_bytes += read.wire_bytes;
		merge_close(r->merge, merge_closed, r);
		r->merge = NULL;
	}
}

static void drop_part(struct round *r)
{
	if (r->upkeep != NULL) {
		batch_free(r->upkeep);
		r->upkeep = NULL;
	}
	suspects_reset(&r->suspects);
	arena_reset(&r->arena);
	r->n_found = 0;
	r->part_keys = 0;
	r->upto = slice_of(NULL, 0);
	r->is_complete = r->is_last = r->can_continue = false;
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
	struct round *r = ctx;

	(void)scope_end(&r->updating);
	if (err->status != KV_OK) {
		fail(r, err);
	}
}

static void cancel_foreign(void *foreign)
{
	foreign_cancel(foreign);
}

static void free_foreign(struct round *r)
{
	if (r->foreign != NULL) {
		foreign_free(r->foreign);
		r->foreign = NULL;
	}
}

static void update_foreign(struct round *r)
{
	r->stage = ROUND_FOREIGN;
	if (r->foreign != NULL && (r->is_last || r->upto.n > 0)) {
		scope_begin(r->u->run, &r->updating, cancel_foreign,
			    r->foreign);
		foreign_update(r->foreign, r->upto);
	}
}

/* ---- the step ---- */

static void take_suspects(struct round *r)
{
	for (size_t i = 0; i < r->suspects.n; i++) {
		const struct suspect *x = &r->suspects.list[i];

		if (x->finding == FINDING_UPKEEP || !x->has_name) {
			add_upkeep(r, x->source_key, x->view.source);
			r->n_upkeep++;
			continue;
		}
		add_finding(r, (struct round_finding){
				   .key = x->key,
				   .source_key = x->source_key,
				   .finding = x->finding,
				   .kind = finding_kind(x->finding, &x->view)});
	}
	r->handed = reread_hand_over(r->u->env, r->upkeep);
	r->upkeep = NULL;
}

static bool check_suspects(struct round *r)
{
	r->suspects.peer = r->p.with_target ? r->peer : NULL;
	if (!suspects_step(&r->suspects)) {
		return false;
	}
	if (r->suspects.err.status != KV_OK) {
		fail(r, &r->suspects.err);
		return false;
	}
	take_suspects(r);
	update_foreign(r);
	return true;
}

/* Begins the next stage. False: it has to wait for something. */
static bool advance(struct round *r)
{
	switch (r->stage) {
	case ROUND_LISTS:
		if (!r->is_complete) {
			return false;
		}
		/* A page's own index is that of its earliest read. */
		suspects_begin(&r->suspects, merge_source_end(r->merge));
		if (r->is_last) {
			close_merge(r);
		}
		r->stage = ROUND_CHECKS;
		return true;
	case ROUND_CHECKS:
		return check_suspects(r);
	case ROUND_FOREIGN:
		if (scope_is_pending(&r->updating)) {
			return false;
		}
		r->stage = ROUND_COPIES;
		return true;
	case ROUND_COPIES:
		if (upkeep_is_reread(r->u, r->handed) &&
		    !(r->is_last && round_is_busy(r))) {
			r->stage = ROUND_HAS_PART;
		}
		return false;
	case ROUND_IDLE:
	case ROUND_HAS_PART:
	case ROUND_INTERRUPTED:
	default:
		return false;
	}
}

void round_step(struct round *r)
{
	while (advance(r)) {
	}
}

static void open_listing(struct round *r)
{
	struct route_env *env = r->u->env;
	struct merge_params p = {.sched = env->sched,
				 .source = env->source,
				 .target =
				     r->p.with_target ? env->target : NULL,
				 .conf = env->conf,
				 .mapping = env->mapping,
				 .worker = env->worker,
				 .state = env->state,
				 .route = env->route,
				 .user = MERGE_FOR_ROUND,
				 .source_epoch = &env->history.source_epoch,
				 .target_epoch = &env->history.target_epoch,
				 .source_now = true,
				 .after = r->place,
				 .reads = &env->pace.bytes_in,
				 .skip_values = !r->p.with_values,
				 .has_witnesses = env_has_witnesses(env),
				 .source_page = page_cb,
				 .item = item_cb,
				 .end = end_cb,
				 .ctx = r};

	kv_err_clear(&r->err);
	drop_part(r);
	free_foreign(r);
	if (r->p.with_target) {
		r->foreign = foreign_open(&(struct foreign_params){
		    .env = env,
		    .after = r->place,
		    .logs_new_keys = r->p.logs_foreign_keys,
		    .revived = revived_cb,
		    .done = foreign_cb,
		    .ctx = r});
	}
	if (r->place.n == 0) {
		r->is_whole = true;
		env_listing_begins(env);
	}
	r->keys = r->keys_at_place;
	r->stage = ROUND_LISTS;
	r->merge = merge_open(&p);
	scope_begin(r->u->run, &r->listing, close_merge, r);
	merge_start(r->merge);
}

static void set_place(struct round *r, struct slice key, uint64_t keys)
{
	arena_reset(&r->place_arena);
	r->place = slice_dup(&r->place_arena, key);
	r->keys_at_place = keys;
}

void round_begin(struct round *r, const struct round_params *p)
{
	PRE(r->stage == ROUND_IDLE);
	r->p = *p;
	r->p.after = slice_of(NULL, 0); /* the caller's memory */
	r->suspects.u = r->u;
	set_place(r, p->after, p->keys);
	open_listing(r);
}

void round_next(struct round *r)
{
	PRE(r->stage == ROUND_HAS_PART && !r->is_last);
	if (r->can_continue) {
		set_place(r, r->upto, r->keys);
	}
	drop_part(r);
	r->stage = ROUND_LISTS;
	merge_resume(r->merge);
}

void round_interrupt(struct round *r)
{
	if (r->stage == ROUND_IDLE) {
		return;
	}
	if (r->stage == ROUND_HAS_PART && r->can_continue) {
		set_place(r, r->upto, r->keys);
	}
	r->stage = ROUND_INTERRUPTED;
	close_merge(r);
	suspects_cancel(&r->suspects);
	if (scope_is_pending(&r->updating)) {
		foreign_cancel(r->foreign);
	}
}

void round_continue(struct round *r)
{
	PRE(r->stage == ROUND_INTERRUPTED && !round_is_busy(r));
	open_listing(r);
}

bool round_is_busy(const struct round *r)
{
	return scope_is_pending(&r->listing) ||
	       scope_is_pending(&r->updating) ||
	       suspects_are_busy(&r->suspects);
}

uint64_t round_total(const struct round *r)
{
	const struct state_list_counts *lists = &r->u->env->lists;
	uint64_t total = lists->keys + lists->foreign;

	return total == 0 ? 0 : KV_MAX(total, r->keys);
}

void round_clear(struct round *r)
{
	PRE(!round_is_busy(r));
	drop_part(r);
	free_foreign(r);
	suspects_clear(&r->suspects);
	arena_free(&r->arena);
	arena_free(&r->place_arena);
	kv_free(r->found);
	*r = (struct round){.u = r->u, .filters = r->filters, .peer = r->peer};
}
