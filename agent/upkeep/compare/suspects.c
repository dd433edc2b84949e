/* suspects.c: finds out whether keys really are out of step with their rows. */
#include "agent/upkeep/compare/suspects.h"

#include "agent/read/paced.h"
#include "agent/rules/filter.h"
#include "agent/write/reverse.h"
#include "agent/write/shared.h"

/* One read takes about so many bytes of values from each store. */
#define READ_BYTES ((size_t)8 << 20)
/* A value counts as this large if the listing has not shown a smaller one. */
#define LARGE_VALUE (READ_BYTES / 32)
/* See reads_needed(). */
#define ABSENT_READS 4
#define ABSENT_READS_RELISTED 12
/* A key that keeps changing at the source while its row stays the same counts
 * as missed after so many reads. ZooKeeper's general reader can lose a watch.
 */
#define READS_MAX 16

enum { SOURCE, TARGET };

void suspects_reset(struct suspects *s)
{
	PRE(!suspects_are_busy(s));
	arena_reset(&s->arena);
	s->list = NULL;
	s->n = s->n_sure = 0;
	s->source_at = s->target_at = 0;
	s->stage = SUSPECTS_NEW;
	kv_err_clear(&s->err);
}

/* Consul reads the values after its index, so a key can be newer than that. */
static void note_indexes(struct suspects *s, const struct key_view *view)
{
	if (view->source.as == SEEN_READABLE) {
		s->source_at = KV_MAX(s->source_at, view->source.index);
	}
	s->target_at = KV_MAX(s->target_at, view->target.index);
}

static size_t expected_size(const struct store_pair *pair, bool is_bare)
{
	if (pair == NULL) {
		return 0;
	}
	return is_bare ? LARGE_VALUE : KV_MIN(pair->value.n, LARGE_VALUE);
}

void suspects_add(struct suspects *s, const struct merge_item *item,
		  const struct key_view *view)
{
	const struct route_env *env = s->u->env;
	struct suspect *x;
	struct env_key mapped;

	PRE(s->n < SUSPECTS_MAX);
	if (s->list == NULL) {
		s->list = arena_alloc(&s->arena, SUSPECTS_MAX * sizeof *x);
	}
	env_map_and_check(env->conf, env->mapping, env->source, env->target,
			  item->source_key, content_none(), &s->arena, &mapped);
	x = &s->list[s->n++];
	*x = (struct suspect){
	    .key = slice_dup(&s->arena, item->item_key),
	    .source_key = slice_dup(&s->arena, item->source_key),
	    .row = item->row != NULL ? *item->row : (struct state_row){},
	    .view = *view,
	    .size = KV_MAX(expected_size(item->source, item->source_is_bare),
			   expected_size(item->target, item->target_is_bare)),
	    .has_name = mapped.refused == NULL};
	x->row.key = x->key;
	note_indexes(s, view);
}

void suspects_begin(struct suspects *s, uint64_t source_at)
{
	s->source_at = KV_MAX(s->source_at, source_at);
}

/* ---- LOOKS_UP ---- */

static int load_states(struct suspects *s, const struct slice *keys, size_t n)
{
	const struct route_env *env = s->u->env;
	struct suspect *open = s->list + s->n_sure;
	struct state_row *rows = arena_alloc(&s->state_arena, n * sizeof *rows);
	struct state_listed *listed =
	    arena_alloc(&s->state_arena, n * sizeof *listed);
	int rv = state_ledger_get(env->state, env->route, keys, n, rows,
				  &s->job_err);

	for (size_t i = 0; i < n; i++) {
		listed[i] = (struct state_listed){
		    .key = keys[i], .source_key = open[i].source_key};
	}
	if (rv == KV_OK) {
		rv = state_listed_get(env->state, env->route, listed, n,
				      &s->state_arena, &s->job_err);
	}
	for (size_t i = 0; i < n && rv == KV_OK; i++) {
		open[i].state =
		    (struct key_state){.row = rows[i],
				       .quarantined = listed[i].quarantined,
				       .is_held = listed[i].is_held};
	}
	return rv;
}

/* Either route of a pair may leave a key to the other one, as an intent. */
static int note_reverse_intents(struct suspects *s)
{
	struct state_intent *intents = NULL;
	int64_t *ids = NULL;
	size_t n = 0;
	int rv = state_intents_load(s->u->env->state, s->reverse_route,
				    &s->state_arena, &intents, &ids, &n,
				    &s->job_err);

	for (size_t i = 0; rv == KV_OK && i < n; i++) {
		for (size_t k = s->n_sure; k < s->n; k++) {
			s->list[k].has_open_write |=
			    slice_eq(intents[i].key, s->list[k].source_key);
		}
	}
	return rv;
}

/* Runs on the worker. */
static void look_up_work(void *ctx)
{
	struct suspects *s = ctx;
	struct suspect *open = s->list + s->n_sure;
	size_t n = s->n - s->n_sure;
	struct slice *keys = arena_alloc(&s->state_arena, n * sizeof *keys);
	struct state_stakes *stakes =
	    arena_alloc(&s->state_arena, n * sizeof *stakes);
	int rv;

	for (size_t i = 0; i < n; i++) {
		keys[i] = open[i].key;
	}
	rv = state_stakes(s->u->env->state, &s->routes, keys, n,
			  &s->state_arena, stakes, &s->job_err);
	for (size_t i = 0; i < n && rv == KV_OK; i++) {
		open[i].stakes = stakes[i];
		open[i].has_open_write = false;
	}
	if (rv == KV_OK) {
		rv = load_states(s, keys, n);
	}
	if (rv == KV_OK && s->reverse_route != 0) {
		rv = note_reverse_intents(s);
	}
	s->job_err.status = rv;
}

static bool has_moved(const struct state_row *a, const struct state_row *b)
{
	if (a->kind == STATE_ROW_GONE && b->kind == STATE_ROW_NONE) {
		return false; /* the checkpoint has passed a tombstone */
	}
	return a->kind != b->kind || a->source_index != b->source_index ||
	       a->version_a != b->version_a || a->version_b != b->version_b;
}

/* An intent may outlast the result of its write. A route that has nothing to
 * save keeps it for good. */
static bool has_intent(const struct route_env *env, struct state_stakes stakes)
{
	for (size_t i = 0; i < stakes.n; i++) {
		if (stakes.at[i].intent_id != 0 &&
		    !shared_is_saved_write(env, &stakes.at[i])) {
			return true;
		}
	}
	return false;
}

/* The row of a parked key lags behind the stream's position. The stream drops
 * the puts of a key that the reverse route contests or doubts, and rereads it
 * later. */
static bool is_with_stream(const struct suspects *s, const struct suspect *x)
{
	const struct batch *park = s->u->stream->park.batch;
	const struct batch_item *parked =
	    park == NULL ? NULL : batch_find(park, x->key);

	if (parked != NULL && parked->relevance != ITEM_BLANK) {
		return true;
	}
	if (x->has_open_write || has_intent(s->u->env, x->stakes) ||
	    has_moved(&x->row, &x->state.row)) {
		return true;
	}
	return reverse_has_contested(s->u->env, x->key) ||
	       reverse_doubts_target(s->u->env);
}

/* An absent key has no index, so it may have been created and deleted between
 * two reads, as a lock is. A watch that compares lists also says nothing about
 * a key that comes or goes while it is being checked, and may do so several
 * times in a row. */
static unsigned reads_for_absence(const struct store *st)
{
	return store_capabilities(st)->told_deletes ? ABSENT_READS
						    : ABSENT_READS_RELISTED;
}

/* How many calm reads show that no change of the key is on its way. */
static unsigned reads_needed(const struct suspects *s, const struct suspect *x)
{
	if (x->view.source.as == SEEN_ABSENT) {
		return reads_for_absence(s->u->env->source);
	}
	if (s->peer == NULL) {
		return 1;
	}
	/* The other route skips a value that has been replaced already. The
	 * second read shows that this one was not. */
	return x->view.target.as == SEEN_ABSENT
		   ? reads_for_absence(s->u->env->target)
		   : 2;
}

enum verdict { IS_CLEARED, IS_SURE, IS_UNCLEAR };

static enum verdict judge(const struct suspects *s, struct suspect *x)
{
	bool is_at_source = x->view.source.as == SEEN_READABLE &&
			    x->view.source.index > x->row.source_index;

	x->finding = finding_of(s->u->env->conf, &x->view, &x->state);
	if (x->finding == FINDING_NONE || is_with_stream(s, x)) {
		return IS_CLEARED;
	}
	if (x->calm_reads >= reads_needed(s, x)) {
		return IS_SURE;
	}
	if (x->reads < READS_MAX) {
		return IS_UNCLEAR;
	}
	return is_at_source ? IS_SURE : IS_CLEARED;
}

static void look_up_done(void *ctx)
{
	struct suspects *s = ctx;
	size_t n = s->n_sure;

	if (s->job_err.status != KV_OK) {
		s->err = s->job_err;
		return;
	}
	for (size_t i = s->n_sure; i < s->n; i++) {
		struct suspect x = s->list[i];
		enum verdict verdict = judge(s, &x);

		if (verdict == IS_SURE) {
			s->list[n++] = s->list[s->n_sure];
			s->list[s->n_sure++] = x;
		} else if (verdict == IS_UNCLEAR) {
			s->list[n++] = x;
		}
	}
	s->n = n;
}

/* The stream has nothing to bring for a key whose source matches its row. */
static bool needs_stream(const struct suspects *s)
{
	for (size_t i = s->n_sure; i < s->n; i++) {
		const struct suspect *x = &s->list[i];

		if (x->view.source.as != SEEN_READABLE ||
		    x->row.kind != STATE_ROW_OWNED ||
		    x->view.source.index != x->row.source_index) {
			return true;
		}
	}
	return false;
}

static bool has_passed(const struct suspects *s)
{
	if (needs_stream(s) && !upkeep_has_passed(s->u, s->source_at)) {
		return false;
	}
	return s->peer == NULL || upkeep_has_passed(s->peer, s->target_at);
}

static void look_up(struct suspects *s)
{
	s->stage = SUSPECTS_LOOKS_UP;
	s->had_passed = has_passed(s);
	kv_err_clear(&s->job_err);
	arena_reset(&s->state_arena);
	s->reverse_route = reverse_route(s->u->env);
	shared_others(s->u->env, &s->state_arena, &s->routes);
	scope_submit(s->u->run, &s->job, s->u->env->worker, look_up_work,
		     look_up_done, s);
}

/* ---- READS ---- */

static bool needs_values(const struct suspect *x)
{
	bool may_be_rewritten = state_row_is_ours(&x->row) &&
				x->view.source.index > x->row.source_index;

	return x->view.source.as == SEEN_READABLE &&
	       (x->view.target.as == SEEN_READABLE || may_be_rewritten);
}

static void take_read(struct suspects *s, struct suspect *x)
{
	const struct route_env *env = s->u->env;
	const struct named *source = &s->read[SOURCE];
	const struct named *target = &s->read[TARGET];
	struct merge_item item = {
	    .key = x->key,
	    .item_key = x->key,
	    .source = named_find(source, x->source_key),
	    .target = x->has_name ? named_find(target, x->key) : NULL,
	    .source_is_bare = source->names_only,
	    .target_is_bare = target->names_only,
	    .row = x->row.kind == STATE_ROW_NONE ? NULL : &x->row,
	    .source_at = source->page->at,
	    .target_at = target->page->at};
	struct key_view now;

	if (item.source != NULL &&
	    filter_skips(env->conf, item.source->leased)) {
		item.source_at = KV_MAX(item.source_at, item.source->index);
		item.source = NULL;
	}
	now = key_view_of(env, &item, true);
	x->calm_reads =
	    key_view_is_calm(&x->view, &now) ? x->calm_reads + 1 : 0;
	x->reads++;
	x->view = now;
	note_indexes(s, &now);
}

static void take_reads(struct suspects *s)
{
	s->source_at = KV_MAX(s->source_at, s->read[SOURCE].page->origin.index);
	for (size_t i = s->n_sure; i < s->n; i++) {
		if (s->list[i].is_being_read) {
			take_read(s, &s->list[i]);
		}
	}
	s->bytes += paced_page_bytes(s->read[SOURCE].page) +
		    paced_page_bytes(s->read[TARGET].page);
}

static void read_cb(struct named *read)
{
	struct suspects *s = read->data;
	bool is_source = read == &s->read[SOURCE];

	(void)scope_end(&s->reading[is_source ? SOURCE : TARGET]);
	if (read->page == NULL && s->err.status == KV_OK) {
		s->err = read->err;
		blame_store(&s->err, is_source ? COUNT_SOURCE : COUNT_TARGET);
	}
	if (suspects_are_busy(s)) {
		return;
	}
	if (s->err.status == KV_OK) {
		take_reads(s);
	}
	named_free(&s->read[SOURCE]);
	named_free(&s->read[TARGET]);
}

static void cancel_read(void *read)
{
	named_cancel(read);
}

/* Reads some of the keys that need their values, or else all the others. */
static void read_suspects(struct suspects *s)
{
	const struct route_env *env = s->u->env;
	bool with_values = needs_values(&s->list[s->n_sure]);
	size_t bytes = 0;

	s->stage = SUSPECTS_READS;
	s->read[SOURCE] = (struct named){.store = env->source,
					 .epoch = &env->history.source_epoch,
					 .side = "source"};
	s->read[TARGET] = (struct named){.store = env->target,
					 .epoch = &env->history.target_epoch,
					 .side = "target"};
	for (size_t i = s->n_sure; i < s->n; i++) {
		struct suspect *x = &s->list[i];
		bool is_full = with_values && bytes >= READ_BYTES;

		x->is_being_read = needs_values(x) == with_values && !is_full;
		if (x->is_being_read) {
			named_add(&s->read[SOURCE], x->source_key);
			bytes += x->size;
		}
		if (x->is_being_read && x->has_name) {
			named_add(&s->read[TARGET], x->key);
		}
	}
	for (int side = SOURCE; side <= TARGET; side++) {
		struct named *read = &s->read[side];

		read->names_only = !with_values;
		read->cb = read_cb;
		read->data = s;
		scope_begin(s->u->run, &s->reading[side], cancel_read, read);
	}
	named_start(&s->read[SOURCE]);
	named_start(&s->read[TARGET]);
}

/* ---- the step ---- */

/* Begins the next stage. False: it has to wait for a stream. */
static bool advance(struct suspects *s)
{
	if (s->stage == SUSPECTS_NEW || s->stage == SUSPECTS_READS) {
		look_up(s);
	} else if (s->stage == SUSPECTS_LOOKS_UP && s->had_passed) {
		read_suspects(s);
	} else if (has_passed(s)) {
		look_up(s);
	} else {
		s->stage = SUSPECTS_WAITS;
		upkeep_hurry_watch(s->u, s->source_at);
		if (s->peer != NULL) {
			upkeep_hurry_watch(s->peer, s->target_at);
		}
		return false;
	}
	return true;
}

bool suspects_step(struct suspects *s)
{
	while (!suspects_are_busy(s)) {
		if (s->n == s->n_sure || s->err.status != KV_OK) {
			return true;
		}
		if (!advance(s)) {
			break;
		}
	}
	return false;
}

bool suspects_are_busy(const struct suspects *s)
{
	return scope_job_is_pending(&s->job) ||
	       scope_is_pending(&s->reading[SOURCE]) ||
	       scope_is_pending(&s->reading[TARGET]);
}

void suspects_cancel(struct suspects *s)
{
	named_cancel(&s->read[SOURCE]);
	named_cancel(&s->read[TARGET]);
}

void suspects_clear(struct suspects *s)
{
	PRE(!suspects_are_busy(s));
	arena_free(&s->arena);
	arena_free(&s->state_arena);
	*s = (struct suspects){.u = s->u};
}
