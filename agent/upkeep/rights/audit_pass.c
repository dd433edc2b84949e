/* audit_pass.c: compares the source with the ledger while the route follows,
 * and has the stream copy what the watch has missed. */
#include "agent/upkeep/rights/audit_pass.h"

#include "agent/write/reread.h"
#include "agent/write/reverse.h"

/* A part ends after so many suspects, or so many keys. */
#define PART_SUSPECTS 256
#define PART_KEYS 5000
/* A key that keeps changing while its row stays the same counts as missed after
 * so many reads. The general reader of ZooKeeper can lose a znode's watch.
 * A delete needs as many. */
#define ROUNDS_MAX 4
/* With more missed deletes, the route reconciles instead. */
#define DELETES_MAX 4096

void audit_size_add(struct audit_size *size, const struct merge_progress *read)
{
	size->keys += read->keys;
	size->skipped += read->skipped;
	size->key_bytes += read->key_bytes;
	size->bytes += read->bytes;
}

static void fail(struct audit_pass *p, const struct kv_err *err)
{
	if (p->stage != AUDIT_INTERRUPTED) {
		p->err = *err;
		audit_pass_interrupt(p);
	}
}

/* ---- LISTS ---- */

static void add_suspect(struct audit_pass *p, const struct merge_item *item)
{
	p->suspects[p->n++] = (struct audit_suspect){
	    .key = slice_dup(&p->arena, item->item_key),
	    .source_key = slice_dup(&p->arena, item->source_key),
	    .seen = sighting_of(p->u->env->conf, item->source, item->source_at),
	    .row_index = item->row != NULL ? item->row->source_index : 0};
}

static bool item_cb(void *ctx, const struct merge_item *item)
{
	struct audit_pass *p = ctx;
	struct route_env *env = p->u->env;

	if (missed_in_listing(env, item)) {
		add_suspect(p, item);
	} else if (missed_acl(env, item)) {
		p->new_acls = reread_make_room(env, p->new_acls);
		reread_add(p->new_acls, item->key, item->source_key, 0);
	}
	if (++p->n_listed < PART_KEYS && p->n < PART_SUSPECTS) {
		return true;
	}
	if (merge_can_begin_here(p->merge) &&
	    !mapping_is_nameless(item->item_key)) {
		p->upto = slice_dup(&p->arena, item->key);
	}
	p->is_complete = true;
	scope_wake(p->u->run);
	return false;
}

static void page_cb(void *ctx, const struct store_page *page)
{
	struct audit_pass *p = ctx;

	if (p->dir.n == 0) {
		env_note_parents(p->u->env, page);
	}
	if (filter_log_find_unlisted(p->filters, p->u->env->conf, page)) {
		p->has_unlisted = true;
	}
}

static void end_cb(void *ctx, const struct kv_err *err)
{
	struct audit_pass *p = ctx;

	if (err->status == KV_OK) {
		p->is_listed = true;
		if (p->dir.n == 0) {
			env_listing_ends(p->u->env);
		}
		p->is_complete = true;
	} else {
		fail(p, err);
	}
	scope_wake(p->u->run);
}

static void merge_closed(void *ctx)
{
	(void)scope_end(&((struct audit_pass *)ctx)->listing);
}

static void close_merge(void *ctx)
{
	struct audit_pass *p = ctx;
	struct merge_progress read;

	if (p->merge != NULL) {
		merge_progress(p->merge, &read);
		audit_size_add(&p->size, &read);
		merge_close(p->merge, merge_closed, p);
		p->merge = NULL;
	}
}

static void begin_part(struct audit_pass *p)
{
	arena_reset(&p->arena);
	p->suspects =
	    arena_alloc(&p->arena, PART_SUSPECTS * sizeof *p->suspects);
	p->stage = AUDIT_LISTS;
	p->n = 0;
	p->n_listed = 0;
	p->upto = slice_of(NULL, 0);
	p->is_complete = false;
	p->rounds = 0;
	p->handed = 0;
}

static void open_merge(struct audit_pass *p)
{
	struct route_env *env = p->u->env;
	struct merge_params params = {
	    .sched = env->sched,
	    .source = env->source,
	    .target = p->with_target ? env->target : NULL,
	    .target_epoch = &env->history.target_epoch,
	    .conf = env->conf,
	    .mapping = env->mapping,
	    .worker = env->worker,
	    .state = env->state,
	    .route = env->route,
	    .user = MERGE_FOR_AUDIT,
	    .source_epoch = &env->history.source_epoch,
	    .source_now = true,
	    .after = p->place,
	    .dir = p->dir,
	    .reads = &env->pace.bytes_in,
	    .skip_values = true,
	    .has_witnesses = env_has_witnesses(env),
	    .source_page = page_cb,
	    .item = item_cb,
	    .end = end_cb,
	    .ctx = p};

	kv_err_clear(&p->err);
	p->is_listed = false;
	begin_part(p);
	p->merge = merge_open(&params);
	scope_begin(p->u->run, &p->listing, close_merge, p);
	merge_start(p->merge);
}

/* ---- LOOKS_UP ---- */

static int load_state(struct audit_pass *p, struct audit_suspect *s)
{
	const struct route_env *env = p->u->env;
	struct state_quarantined *entry = NULL;
	int rv = state_ledger_get(env->state, env->route, &s->key, 1,
				  &s->state.row, &p->job_err);

	if (rv == KV_OK) {
		rv = state_quarantine_get(env->state, env->route, s->source_key,
					  &p->state_arena, &entry, &p->job_err);
	}
	if (rv == KV_OK) {
		rv = state_held_has(env->state, env->route, s->key,
				    &s->state.is_held, &p->job_err);
	}
	s->state.quarantined = entry;
	return rv;
}

static void look_up_work(void *ctx)
{
	struct audit_pass *p = ctx;

	kv_err_clear(&p->job_err);
	arena_reset(&p->state_arena);
	for (size_t i = 0; i < p->n && p->job_err.status == KV_OK; i++) {
		p->job_err.status = load_state(p, &p->suspects[i]);
	}
}

static void look_up_done(void *ctx)
{
	struct audit_pass *p = ctx;
	size_t n = 0;

	if (p->job_err.status != KV_OK) {
		fail(p, &p->job_err);
		return;
	}
	for (size_t i = 0; i < p->n; i++) {
		const struct audit_suspect *s = &p->suspects[i];

		/* The stream drops its puts, and rereads it after the contest.
		 */
		if (reverse_has_contested(p->u->env, s->key)) {
			continue;
		}
		if (missed_in_state(p->u->env->conf, s->seen, &s->state)) {
			p->suspects[n++] = *s;
		}
	}
	p->n = n;
}

/* The row of a parked key lags behind the stream's position. */
static bool has_passed(const struct audit_pass *p)
{
	return upkeep_has_passed(p->u, p->read_at) &&
	       apply_is_idle(&p->u->stream->park);
}

static void look_up(struct audit_pass *p)
{
	p->stage = AUDIT_LOOKS_UP;
	p->had_passed = has_passed(p);
	scope_submit(p->u->run, &p->job, p->u->env->worker, look_up_work,
		     look_up_done, p);
}

/* ---- READS ---- */

static void add_delete(struct audit_pass *p, struct slice source_key)
{
	if (p->n_deletes == DELETES_MAX) {
		upkeep_want(p->u)->reconcile =
		    "the source has deletes that it never reported";
		return;
	}
	if (p->deletes == NULL) {
		p->deletes = arena_alloc(&p->deletes_arena,
					 DELETES_MAX * sizeof *p->deletes);
	}
	p->deletes[p->n_deletes++] = slice_dup(&p->deletes_arena, source_key);
}

static bool is_unchanged(struct sighting before, struct sighting now)
{
	return before.as == now.as &&
	       (now.as != SEEN_READABLE || before.index == now.index);
}

enum verdict { IS_MISSED, IS_FOLLOWED, IS_UNCLEAR };

/* The stream has passed s->seen, and the state still lacks it. */
static enum verdict judge(const struct audit_pass *p,
			  const struct audit_suspect *s, struct sighting now)
{
	if (is_unchanged(s->seen, now)) {
		/* An absent key has no index. It may have come and gone between
		 * the two reads, as a lock does, with its changes on their way.
		 */
		bool is_sure = now.as != SEEN_ABSENT || p->rounds >= ROUNDS_MAX;

		return is_sure ? IS_MISSED : IS_UNCLEAR;
	}
	if (s->state.row.source_index != s->row_index) {
		return IS_FOLLOWED;
	}
	if (p->rounds < ROUNDS_MAX) {
		return IS_UNCLEAR;
	}
	return now.as == SEEN_ABSENT ? IS_FOLLOWED : IS_MISSED;
}

/* Not so a key that is merely hidden, or whose row is merely stale. */
static bool is_change(struct sighting now, const struct state_row *row)
{
	return now.as == SEEN_ABSENT ||
	       (now.as == SEEN_READABLE && now.index > row->source_index);
}

static void judge_suspects(struct audit_pass *p)
{
	struct route_env *env = p->u->env;
	struct batch *b = NULL;
	size_t n = 0;

	p->rounds++;
	for (size_t i = 0; i < p->n; i++) {
		struct audit_suspect s = p->suspects[i];
		const struct store_pair *pair =
		    named_find(&p->read, s.source_key);
		struct sighting now =
		    sighting_of(env->conf, pair, p->read.page->at);
		enum verdict verdict = judge(p, &s, now);

		if (verdict == IS_UNCLEAR) {
			s.seen = now;
			p->suspects[n++] = s;
		}
		if (verdict != IS_MISSED) {
			continue;
		}
		p->missed += is_change(now, &s.state.row) ? 1 : 0;
		if (pair == NULL) {
			add_delete(p, s.source_key);
		} else {
			b = reread_make_room(env, b);
			reread_add_seen(env, b, s.source_key, pair);
		}
	}
	if (b != NULL) {
		p->handed = reread_hand_over(env, b);
	}
	p->n = n;
	p->read_at = p->read.page->origin.index;
}

static void read_cb(struct named *read)
{
	struct audit_pass *p = read->data;

	if (scope_end(&p->reading) && p->stage == AUDIT_READS) {
		if (read->page == NULL) {
			blame_store(&read->err, COUNT_SOURCE);
			fail(p, &read->err);
		} else if (upkeep_may_work(p->u)) {
			judge_suspects(p);
		}
	}
	named_free(read);
}

static void cancel_read(void *read)
{
	named_cancel(read);
}

static void read_suspects(struct audit_pass *p)
{
	const struct route_env *env = p->u->env;

	p->stage = AUDIT_READS;
	p->read = (struct named){.store = env->source,
				 .epoch = &env->history.source_epoch,
				 .side = "source",
				 .names_only = true,
				 .cb = read_cb,
				 .data = p};
	for (size_t i = 0; i < p->n; i++) {
		named_add(&p->read, p->suspects[i].source_key);
	}
	scope_begin(p->u->run, &p->reading, cancel_read, &p->read);
	named_start(&p->read);
}

/* ---- COPIES, ENDS ---- */

static void hand_over_deletes(struct audit_pass *p)
{
	struct route_env *env = p->u->env;
	enum delete_why why = delete_judge_audit(env, p->n_deletes);
	struct batch *b = NULL;

	for (size_t i = 0; i < p->n_deletes; i++) {
		struct batch_item *it;

		b = reread_make_room(env, b);
		it = reread_add_seen(env, b, p->deletes[i], NULL);
		it->why = why;
		it->may_be_lost = true;
	}
	if (b != NULL) {
		p->handed = reread_hand_over(env, b);
	}
}

static void end_part(struct audit_pass *p)
{
	if (p->is_listed) {
		close_merge(p);
		p->stage = AUDIT_ENDS;
		if (p->n_deletes > 0) {
			hand_over_deletes(p);
		}
		return;
	}
	if (p->upto.n > 0) {
		arena_reset(&p->place_arena);
		p->place = slice_dup(&p->place_arena, p->upto);
		p->deletes_at_place = p->n_deletes;
		p->has_advanced = true;
	}
	begin_part(p);
	merge_resume(p->merge);
}

/* ---- the step ---- */

/* Begins the next stage. False: it has to wait for something. */
static bool advance(struct audit_pass *p)
{
	switch (p->stage) {
	case AUDIT_LISTS:
		if (!p->is_complete) {
			return false;
		}
		if (p->new_acls != NULL) {
			p->handed = reread_hand_over(p->u->env, p->new_acls);
			p->new_acls = NULL;
		}
		/* A page's own index is that of its earliest read. */
		p->read_at = merge_source_end(p->merge);
		if (p->n > 0) {
			look_up(p);
		} else {
			p->stage = AUDIT_COPIES;
		}
		return true;
	case AUDIT_LOOKS_UP:
		if (p->n > 0 && p->had_passed) {
			read_suspects(p);
		} else {
			p->stage = p->n > 0 ? AUDIT_WAITS : AUDIT_COPIES;
		}
		return true;
	case AUDIT_WAITS:
		if (!has_passed(p)) {
			upkeep_hurry_watch(p->u, p->read_at);
			return false;
		}
		look_up(p);
		return true;
	case AUDIT_READS:
		p->stage = p->n > 0 ? AUDIT_WAITS : AUDIT_COPIES;
		return true;
	case AUDIT_COPIES:
		if (!upkeep_is_reread(p->u, p->handed)) {
			return false;
		}
		end_part(p);
		return true;
	case AUDIT_ENDS:
		if (upkeep_is_reread(p->u, p->handed) &&
		    !scope_is_pending(&p->listing)) {
			p->stage = AUDIT_IDLE;
		}
		return false;
	case AUDIT_IDLE:
	case AUDIT_INTERRUPTED:
	default:
		return false;
	}
}

void audit_pass_step(struct audit_pass *p)
{
	while (!scope_job_is_pending(&p->job) &&
	       !scope_is_pending(&p->reading) && advance(p)) {
	}
}

void audit_pass_begin(struct audit_pass *p, struct slice dir, bool with_target)
{
	audit_pass_clear(p);
	p->dir = dir;
	p->with_target = with_target;
	if (dir.n == 0) {
		env_listing_begins(p->u->env);
	}
	open_merge(p);
}

void audit_pass_interrupt(struct audit_pass *p)
{
	if (p->merge == NULL) {
		return; /* it has listed everything, and holds little */
	}
	p->stage = AUDIT_INTERRUPTED;
	close_merge(p);
	named_cancel(&p->read);
}

void audit_pass_continue(struct audit_pass *p)
{
	PRE(p->stage == AUDIT_INTERRUPTED && !audit_pass_is_busy(p));
	p->n_deletes = p->deletes_at_place; /* the others are found again */
	open_merge(p);
}

bool audit_pass_is_busy(const struct audit_pass *p)
{
	return scope_is_pending(&p->listing) || scope_is_pending(&p->reading) ||
	       scope_job_is_pending(&p->job);
}

void audit_pass_clear(struct audit_pass *p)
{
	struct audit_pass empty = {.u = p->u, .filters = p->filters};

	PRE(!audit_pass_is_busy(p));
	if (p->new_acls != NULL) {
		batch_free(p->new_acls);
	}
	arena_free(&p->place_arena);
	arena_free(&p->arena);
	arena_free(&p->state_arena);
	arena_free(&p->deletes_arena);
	*p = empty;
}
