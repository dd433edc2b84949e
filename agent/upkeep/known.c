/* known.c: the keys that the source had, read from the ledger. */
#include "agent/upkeep/known.h"

#include "agent/rules/filter.h"
#include "agent/rules/reconcile.h"

#define KNOWN_ROWS 1000

/* Sets *known if the row's key belongs into the pages: a key that would be
 * deleted at the target if the source lacked it. The fuse compares the number
 * of missing keys with the number of these.
 *
 * Two kinds of rows are left out. A key whose delete is held was missing at the
 * source already, so the watch must not report it as deleted once more. The
 * value at the prefix itself is not part of the tree that is watched. */
static int is_known(struct known *k, const struct state_row *row, bool *known)
{
	bool held = false;
	int rv = KV_OK;

	if (row->kind != STATE_ROW_OWNED && k->any_held) {
		rv = state_held_has(k->u->env->state, k->u->env->route,
				    row->key, &held, &k->err);
	}
	*known = !held && !slice_eq(row->key, slice_str(STORE_PREFIX_KEY)) &&
		 reconcile_row_is_at_both(row);
	return rv;
}

/* 0: not known. With `leases: skip` and `delete: never`, the row of a locked
 * key has the index of the listing that left it out. The watch would find a
 * lower one, and take that for a restore. */
static uint64_t index_of_key(const struct known *k, const struct state_row *row)
{
	bool may_be_skipped = row->kind == STATE_ROW_STALE && k->skips_leases;

	return may_be_skipped ? 0 : row->source_index;
}

/* The number of the temporary table that sorts the rows by their source keys.
 * It differs from the numbers of routes, which the tables of scans have. */
static int64_t known_table(const struct known *k)
{
	return -1 - k->u->env->route;
}

/* Copies the page of the ledger after *after into the temporary table. *n: how
 * many rows it had. */
static int sort_page(struct known *k, struct arena *arena, struct slice *after,
		     size_t *n)
{
	const struct route_env *env = k->u->env;
	struct state_sorted *sorted;
	struct state_row *rows;
	size_t kept = 0;
	int rv = state_ledger_page(env->state, env->route, *after, KNOWN_ROWS,
				   arena, &rows, n, &k->err);

	if (rv != KV_OK || *n == 0) {
		return rv;
	}
	sorted = arena_alloc(arena, *n * sizeof *sorted);
	for (size_t i = 0; i < *n; i++) {
		bool known;

		rv = is_known(k, &rows[i], &known);
		if (rv != KV_OK) {
			return rv;
		}
		sorted[kept] =
		    (struct state_sorted){.index = index_of_key(k, &rows[i])};
		if (known &&
		    mapping_to_source(env->mapping, rows[i].key, arena,
				      &sorted[kept].key, NULL) == KV_OK) {
			kept++;
		}
	}
	*after = rows[*n - 1].key;
	return state_sort_put(env->state, known_table(k), sorted, kept,
			      &k->err);
}

/* Fills the temporary table from the whole ledger. */
static int sort_ledger(struct known *k)
{
	struct arena pages[2] = {{0}};
	struct slice after = {0};
	size_t n = KNOWN_ROWS;
	int rv = state_sort_clear(k->u->env->state, known_table(k), &k->err);

	for (int turn = 0; rv == KV_OK && n == KNOWN_ROWS; turn = 1 - turn) {
		arena_reset(&pages[turn]); /* `after` is in the other arena */
		rv = sort_page(k, &pages[turn], &after, &n);
	}
	arena_free(&pages[0]);
	arena_free(&pages[1]);
	return rv;
}

static void begin_page(struct store_page *page, size_t n)
{
	page->pairs = arena_alloc(&page->arena, (n + 1) * sizeof *page->pairs);
	page->more = n == KNOWN_ROWS;
}

/* Reads the page from the temporary table, which the first page fills. */
static int read_sorted(struct known *k, struct store_page *page)
{
	struct state_sorted *sorted;
	size_t n = 0;
	int rv = k->after.n == 0 ? sort_ledger(k) : KV_OK;

	if (rv == KV_OK) {
		rv = state_sort_page(k->u->env->state, known_table(k), k->after,
				     KNOWN_ROWS, SIZE_MAX, &page->arena,
				     &sorted, &n, &k->err);
	}
	begin_page(page, n);
	for (size_t i = 0; rv == KV_OK && i < n; i++) {
		page->pairs[page->n++] = (struct store_pair){
		    .key = sorted[i].key, .index = sorted[i].index};
	}
	return rv;
}

/* Reads the page from the ledger itself. It continues while no row qualifies,
 * because an empty page would end the list. */
static int read_rows(struct known *k, struct store_page *page)
{
	const struct route_env *env = k->u->env;
	struct slice after = k->after;

	for (;;) {
		struct state_row *rows;
		size_t n = 0;
		int rv =
		    state_ledger_page(env->state, env->route, after, KNOWN_ROWS,
				      &page->arena, &rows, &n, &k->err);

		begin_page(page, n);
		for (size_t i = 0; rv == KV_OK && i < n; i++) {
			bool known;

			rv = is_known(k, &rows[i], &known);
			if (known) {
				page->pairs[page->n++] = (struct store_pair){
				    .key = rows[i].key,
				    .index = index_of_key(k, &rows[i])};
			}
		}
		if (rv != KV_OK || page->n > 0 || !page->more) {
			return rv;
		}
		after = slice_dup(&k->after_arena, rows[n - 1].key);
		arena_reset(&page->arena);
	}
}

/* Marks the keys that the quarantine lists as unreadable at the source. The
 * watch has reported them as such before, and must report them again only when
 * they can be read. Both lists are sorted. */
static int flag_hidden(struct known *k, struct store_page *page)
{
	const struct route_env *env = k->u->env;
	struct state_quarantined *listed;
	struct arena pages[2] = {{0}};
	struct slice after = k->after;
	size_t n = KNOWN_ROWS, at = 0;
	int rv = KV_OK;

	for (int turn = 0; rv == KV_OK && n == KNOWN_ROWS && at < page->n;
	     turn = 1 - turn) {
		arena_reset(&pages[turn]); /* `after` is in the other arena */
		rv = state_quarantine_page(env->state, env->route, after,
					   KNOWN_ROWS, &pages[turn], &listed,
					   &n, &k->err);
		for (size_t i = 0; rv == KV_OK && i < n; i++) {
			after = listed[i].key;
			while (at < page->n &&
			       slice_cmp(page->pairs[at].key, after) < 0) {
				at++;
			}
			if (at < page->n &&
			    slice_eq(page->pairs[at].key, after)) {
				page->pairs[at].unreadable =
				    listed[i].cause ==
				    STATE_CAUSE_SOURCE_HIDDEN;
			}
		}
	}
	arena_free(&pages[0]);
	arena_free(&pages[1]);
	return rv;
}

static void page_work(void *ctx)
{
	struct known *k = ctx;
	int rv = k->u->env->mapping != MAPPING_NONE ? read_sorted(k, k->page)
						    : read_rows(k, k->page);

	k->err.status = rv == KV_OK ? flag_hidden(k, k->page) : rv;
}

static void page_done(void *ctx)
{
	struct known *k = ctx;

	if (k->err.status != KV_OK) {
		store_page_free(k->page);
		k->page = NULL;
	}
	k->cb(k->ctx, k->err.status, k->page);
}

/* See store_known.next. */
static void
next_page(struct store_known *list, struct slice after,
	  void (*cb)(void *ctx, int status, struct store_page *page), void *ctx)
{
	struct known *k = kv_container_of(list, struct known, list);

	arena_reset(&k->after_arena);
	k->after = slice_dup(&k->after_arena, after);
	k->any_held = k->u->env->lists.held > 0;
	k->skips_leases = k->u->env->conf->leases == CONF_LEASES_SKIP;
	k->page = kv_calloc(1, sizeof *k->page);
	k->cb = cb;
	k->ctx = ctx;
	kv_err_clear(&k->err);
	scope_submit(k->u->run, &k->job, k->u->env->worker, page_work,
		     page_done, k);
}

/* See store_known.omits. The source may hold the journals of other routes. */
static bool omits(struct store_known *list, struct slice key)
{
	struct known *k = kv_container_of(list, struct known, list);

	return filter_is_meta(k->u->env->conf, key);
}

/* Is a primary mark or a notice among the source's keys? */
static bool has_mark_in_tree(const struct known *k)
{
	const struct marks *marks = k->u->env->marks;
	const struct conf_route *conf = k->u->env->conf;

	if (marks == NULL || !marks_have_cut_row(marks)) {
		return false;
	}
	return conf->meta_at[MARK_SOURCE].own != 0 ||
	       conf->meta_at[MARK_SOURCE].usual != 0;
}

bool known_has_all_keys(const struct known *k)
{
	const struct state_checkpoint *cp = &k->u->env->pos.cp;

	/* The ledger lacks keys of the source in these cases:
	 * - in a pair, or with a shared target, other routes change our rows
	 *   without our checkpoint;
	 * - keys are quarantined, yielded, or left alone by a cutover: the
	 *   pages leave them out;
	 * - filters, or `leases: skip`, leave keys out;
	 * - a primary mark is never mirrored. */
	return !has_mark_in_tree(k) && k->u->env->pair.reverse == NULL &&
	       k->u->env->shared.n_others == 0 && cp->complete && cp->exact &&
	       k->u->env->lists.quarantine == 0 &&
	       k->u->env->lists.yielded == 0 && k->u->env->lists.left == 0 &&
	       k->u->env->conf->leases != CONF_LEASES_SKIP &&
	       k->u->env->conf->n_include == 0 &&
	       k->u->env->conf->n_exclude == 0;
}

/* Does the list name every key that the source had at the index `after`? Not
 * while changes are on their way. */
static bool is_complete(const struct known *k, uint64_t after)
{
	return known_has_all_keys(k) && k->u->mode == UPKEEP_FOLLOWS &&
	       after == k->u->env->pos.cp.index && follow_is_idle(k->u->stream);
}

/* See store_known.run. */
static uint64_t run_of(const struct known *k)
{
	/* The pages may name keys that the source lacked in that run: with
	 * `delete: never` the ledger keeps keys that were deleted there, and in
	 * a pair it has a key as soon as the reverse route is writing it to the
	 * source. */
	bool more = k->u->env->pair.reverse != NULL ||
		    k->u->env->conf->delete_policy == CONF_DELETE_NEVER;

	return k->u->mode == UPKEEP_FOLLOWS && !more ? k->u->env->pos.pulled_run
						     : 0;
}

/* The ledger changes while the watch reads it: keys are read again by name and
 * copied, and a reverse route writes to the source. So a late index in a row is
 * no sign of a restore. Finding those is the job of route_audit.c. */
struct store_known *known_list(struct known *k, uint64_t after)
{
	k->list = (struct store_known){.complete = is_complete(k, after),
				       .run = run_of(k),
				       .n = k->u->env->lists.keys,
				       .later = true,
				       .next = next_page,
				       .omits = omits};
	return &k->list;
}

void known_clear(struct known *k)
{
	arena_free(&k->after_arena);
}
