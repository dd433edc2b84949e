/* known.c: the keys that the source had, read from the ledger and the
 * quarantine. */
#include "agent/upkeep/known.h"

#include "agent/rules/filter.h"

#define KNOWN_ROWS 1000

/* Sets *known if the row's key belongs into the pages: if its delete would
 * change the target or one of the route's lists.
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
		 row->kind != STATE_ROW_GONE;
	return rv;
}

/* 0: not known, see store_known.next. Only an owned row says that the source
 * had the key at its index. Any other may have the index of a listing that
 * lacked the key or left it out, and the watch would take that for a restore.
 */
static uint64_t index_of_key(const struct state_row *row)
{
	return row->kind == STATE_ROW_OWNED ? row->source_index : 0;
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
		    (struct state_sorted){.index = index_of_key(&rows[i])};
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

/* A full read has ended at this key, so the page must not go beyond it. */
static void limit_page(struct known *k, struct slice last)
{
	if (!k->page->more || slice_cmp(last, k->last) < 0) {
		k->last = last;
	}
	k->page->more = true;
}

static struct store_pair *new_pairs(struct store_page *page, size_t n)
{
	return arena_alloc(&page->arena, (n + 1) * sizeof *page->pairs);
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
	page->pairs = new_pairs(page, n);
	for (size_t i = 0; rv == KV_OK && i < n; i++) {
		page->pairs[page->n++] = (struct store_pair){
		    .key = sorted[i].key, .index = sorted[i].index};
	}
	if (rv == KV_OK && n == KNOWN_ROWS) {
		limit_page(k, sorted[n - 1].key);
	}
	return rv;
}

/* Reads the page from the ledger itself. */
static int read_rows(struct known *k, struct store_page *page)
{
	const struct route_env *env = k->u->env;
	struct state_row *rows;
	size_t n = 0;
	int rv = state_ledger_page(env->state, env->route, k->after, KNOWN_ROWS,
				   &page->arena, &rows, &n, &k->err);

	page->pairs = new_pairs(page, n);
	for (size_t i = 0; rv == KV_OK && i < n; i++) {
		bool known;

		rv = is_known(k, &rows[i], &known);
		if (known) {
			page->pairs[page->n++] = (struct store_pair){
			    .key = rows[i].key,
			    .index = index_of_key(&rows[i])};
		}
	}
	if (rv == KV_OK && n == KNOWN_ROWS) {
		limit_page(k, rows[n - 1].key);
	}
	return rv;
}

static void page_work(void *ctx)
{
	struct known *k = ctx;
	const struct route_env *env = k->u->env;
	int rv = env->mapping != MAPPING_NONE ? read_sorted(k, k->page)
					      : read_rows(k, k->page);

	if (rv == KV_OK) {
		rv = state_quarantine_page(env->state, env->route, k->after,
					   KNOWN_ROWS, &k->page->arena,
					   &k->quarantined, &k->n_quarantined,
					   &k->err);
	}
	if (rv == KV_OK && k->n_quarantined == KNOWN_ROWS) {
		limit_page(k, k->quarantined[KNOWN_ROWS - 1].key);
	}
	k->err.status = rv;
}

/* With `delete: all`, the quarantine may list a foreign key whose delete the
 * target has refused. The source need not allow such a name. */
static bool can_be_watched(const struct known *k,
			   const struct state_quarantined *q)
{
	if (slice_eq(q->key, slice_str(STORE_PREFIX_KEY)) ||
	    q->class == STATE_CLASS_PARENT) {
		return false;
	}
	return q->cause == STATE_CAUSE_SOURCE_HIDDEN ||
	       store_check(k->u->env->source, q->key, 0, NULL) !=
		   KV_INVALID_KEY;
}

/* Merges the quarantined keys into the page. Both are sorted. */
static void add_quarantined(const struct known *k, struct store_page *page)
{
	const struct store_pair *row = page->pairs, *end = row + page->n;

	page->pairs = new_pairs(page, page->n + k->n_quarantined);
	page->n = 0;
	for (size_t i = 0; i < k->n_quarantined; i++) {
		const struct state_quarantined *q = &k->quarantined[i];
		struct store_pair pair = {.key = q->key};

		while (row < end && slice_cmp(row->key, q->key) < 0) {
			page->pairs[page->n++] = *row++;
		}
		if (row < end && slice_eq(row->key, q->key)) {
			pair = *row++;
		} else if (!can_be_watched(k, q)) {
			continue;
		}
		/* The watch has reported such a key before, and must report it
		 * again only when it can be read. */
		pair.unreadable = q->cause == STATE_CAUSE_SOURCE_HIDDEN;
		page->pairs[page->n++] = pair;
	}
	while (row < end) {
		page->pairs[page->n++] = *row++;
	}
}

/* Leaves the keys after k->last to the next page. */
static void trim_page(const struct known *k, struct store_page *page)
{
	while (page->more && page->n > 0 &&
	       slice_cmp(page->pairs[page->n - 1].key, k->last) > 0) {
		page->n--;
	}
}

static void read_page(struct known *k, struct slice after);

static void page_done(void *ctx)
{
	struct known *k = ctx;
	struct store_page *page = k->page;

	if (k->err.status != KV_OK) {
		store_page_free(page);
		k->cb(k->ctx, k->err.status, NULL);
		return;
	}
	add_quarantined(k, page);
	trim_page(k, page);
	if (page->n == 0 && page->more) {
		read_page(k, k->last); /* an empty page would end the list */
		store_page_free(page);
	} else {
		k->cb(k->ctx, KV_OK, page);
	}
}

static void read_page(struct known *k, struct slice after)
{
	arena_reset(&k->after_arena);
	k->after = slice_dup(&k->after_arena, after);
	k->any_held = k->u->env->lists.held > 0;
	k->page = kv_calloc(1, sizeof *k->page);
	kv_err_clear(&k->err);
	scope_submit(k->u->run, &k->job, k->u->env->worker, page_work,
		     page_done, k);
}

/* See store_known.next. */
static void
next_page(struct store_known *list, struct slice after,
	  void (*cb)(void *ctx, int status, struct store_page *page), void *ctx)
{
	struct known *k = kv_container_of(list, struct known, list);

	k->cb = cb;
	k->ctx = ctx;
	read_page(k, after);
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
	 * - keys are quarantined, yielded, or left alone by a cutover: their
	 *   indexes are not known;
	 * - filters or leases leave keys out;
	 * - a primary mark is never mirrored. */
	return !has_mark_in_tree(k) && k->u->env->pair.reverse == NULL &&
	       k->u->env->shared.n_others == 0 && cp->complete && cp->exact &&
	       k->u->env->lists.quarantine == 0 &&
	       k->u->env->lists.yielded == 0 && k->u->env->lists.left == 0 &&
	       k->u->env->conf->leases != CONF_LEASES_SKIP &&
	       !cp->lacks_leased && k->u->env->conf->n_include == 0 &&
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
