/* merge.c: reads the source, the target and the ledger side by side and
 * reports what each of them has of a key, one key after the other. Joins
 * three streams: two stores (merge_side.c) and the ledger (merge_ledger.c).
 *
 *   source  b c e        Each stream has a head, its next key. The smallest
 *   target  a b d        head is reported; every stream that has this key
 *   ledger  b d          moves on: a, b, c, d, e.
 *
 * merge_step() reports keys until a stream has to wait for a page. It is called
 * again when the page is there. */
#include "agent/read/merge/merge_int.h"

#include "agent/read/stranded.h"
#include "agent/rules/filter.h"

void merge_key_set(struct key_buf *b, struct slice key)
{
	void *p = b->p;

	mem_grow(&p, &b->cap, key.n + 1, 1);
	b->p = p;
	if (key.n > 0) {
		memcpy(b->p, key.p, key.n);
	}
	b->n = key.n;
}

void merge_key_free(struct key_buf *b)
{
	kv_free(b->p);
}

struct slice merge_key_get(const struct key_buf *b)
{
	return slice_of(b->p, b->n);
}

/* ---- the join -------------------------------------------------------------*/

/* The smallest of the three heads. n == 0: all streams are at their end. */
static struct slice smallest_key(struct merge *m)
{
	struct slice min = {0};
	struct state_row *row = merge_ledger_head(m);

	if (m->source.has_head) {
		min = m->source.head.key;
	}
	if (m->target.has_head &&
	    (min.n == 0 || slice_cmp(m->target.head.key, min) < 0)) {
		min = m->target.head.key;
	}
	if (row != NULL && (min.n == 0 || slice_cmp(row->key, min) < 0)) {
		min = row->key;
	}
	return min;
}

/* Reports a source key that has no name at the target. Nothing at the target or
 * in the ledger can belong to it. */
static bool report_nameless(struct merge *m)
{
	struct merge_item item = {0};
	bool go_on;

	item.source = merge_side_pair(&m->source);
	item.source_is_bare = m->source.page_is_bare || item.source->bare;
	item.key = item.source->key;
	item.item_key = m->source.head.item;
	item.source_key = item.source->key;
	item.source_at = m->source.at;
	item.refused = m->source.head.refused;
	item.cause = m->source.head.cause;
	go_on = m->p.item(m->p.ctx, &item);
	merge_side_advance(&m->source);
	return go_on;
}

enum store_which_files merge_which_files(const struct merge_params *p,
					 const struct merge_item *item)
{
	if (item->row == NULL && p->conf->delete_policy == CONF_DELETE_ALL) {
		return STORE_FILES_IGNORABLE;
	}
	return item->row != NULL && !p->has_new_filters ? STORE_FILES_LISTED
							: STORE_FILES_POSSIBLE;
}

/* For a key that the source has not listed: it is left out, rather than absent,
 * if it belongs to an excluded file. */
static void check_excluded_files(struct merge *m, struct merge_item *item)
{
	char file[SLICE_PRINT_MAX];
	enum store_exclusion by = store_find_excluded_file(
	    m->p.source, item->source_key,
	    item->outside ? STORE_FILES_LISTED : merge_which_files(&m->p, item),
	    file);

	if (by == STORE_NOT_EXCLUDED) {
		return;
	}
	item->outside = true;
	if (item->target != NULL && by == STORE_EXCLUDED_BY_PATTERN) {
		excluded_copies_add(&m->excluded, file, item->key);
	}
}

/* Finds the source's name of the key, and whether the filter lets it through.
 */
static void fill_source_key(struct merge *m, struct merge_item *item)
{

	if (item->source != NULL || item->skipped) {
		item->source_key = merge_side_pair(&m->source)->key;
		return;
	}
	arena_reset(&m->inverse);
	if (mapping_to_source(m->p.mapping, item->key, &m->inverse,
			      &item->source_key, NULL) != KV_OK) {
		/* The filter knows the source's names only. If the route has a
		 * filter, a key without such a name counts as left out. */
		item->source_key = slice_of(NULL, 0);
		item->outside = m->p.conf->n_include + m->p.conf->n_exclude > 0;
		return;
	}
	item->outside = !filter_pass(m->p.conf, item->source_key);
	check_excluded_files(m, item);
	/* The source cannot be asked for a name that it cannot hold. */
	if (item->row == NULL && store_check(m->p.source, item->source_key, 0,
					     NULL) == KV_INVALID_KEY) {
		item->source_key = slice_of(NULL, 0);
	}
}

/* Fills in what the source has of the key. */
static void fill_source(struct merge *m, struct merge_item *item)
{
	const struct store_pair *pair = merge_side_pair(&m->source);

	if (filter_skips(m->p.conf, pair->leased)) {
		item->skipped = true;
		item->source_at = KV_MAX(item->source_at, pair->index);
		return;
	}
	item->source = pair;
	item->source_created = store_pair_created(pair);
	item->source_is_bare = m->source.page_is_bare || pair->bare;
	item->refused = m->source.head.refused;
	item->cause = m->source.head.cause;
}

/* Does the target's empty data stand in for null data that the route wrote? */
static bool is_stand_in(const struct merge *m, const struct merge_item *item)
{
	return merge_is_mirrored(item) &&
	       content_stands_in(m->p.target, item->target, &item->row->hash);
}

void merge_check_target(const struct merge *m, struct merge_item *item)
{
	if (item->target != NULL && item->target->unreadable &&
	    item->refused == NULL) {
		item->refused = env_why_target_hides(m->p.target, item->key);
		item->cause = STATE_CAUSE_TARGET_HIDDEN;
	}
}

/* Reports the smallest key and moves past it, if merge_admits() it. False:
 * item() wants to pause. */
static bool report_next_key(struct merge *m)
{
	struct merge_item item = {0};
	struct state_row *row = merge_ledger_head(m);
	struct store_pair null, own;
	bool go_on = true;

	item.key = smallest_key(m);
	item.item_key = item.key;
	item.source_at = m->source.gap_at;
	item.target_at = m->target.gap_at;
	if (m->source.has_head && slice_eq(m->source.head.key, item.key)) {
		fill_source(m, &item);
	}
	if (m->target.has_head && slice_eq(m->target.head.key, item.key)) {
		item.target = merge_side_pair(&m->target);
		item.target_is_bare =
		    m->target.page_is_bare || item.target->bare;
	}
	if (row != NULL && slice_eq(row->key, item.key)) {
		item.row = row;
	}
	acl_convert_row(item.row != NULL ? row : NULL, item.source,
			item.target);
	if (is_stand_in(m, &item)) {
		null = content_as_null(m->p.target, item.target,
				       &m->target.page->arena);
		item.target = &null;
	}
	if (lease_is_routes(&m->leases, item.source, item.target, item.row)) {
		own = lease_as_routes(item.target);
		item.target = &own;
	}
	item.may_exist = merge_is_hidden(m, item.key) && item.source == NULL &&
			 !item.skipped;
	merge_check_target(m, &item);
	fill_source_key(m, &item);
	if (item.outside) {
		stranded_check(&m->p, &item, &m->inverse);
	}
	merge_decide_acl(m, &item);
	if (merge_wait_for_acls(m, &item) || !merge_admits(m, &item)) {
		return true;
	}
	if (!item.outside || item.row != NULL || item.refused != NULL) {
		item.left_out = m->left_out;
		m->left_out = false;
		go_on = m->p.item(m->p.ctx, &item);
	} else {
		m->left_out = m->left_out || item.target != NULL;
	}
	merge_key_set(&m->passed, item.key);
	if (item.source != NULL || item.skipped) {
		merge_side_advance(&m->source);
	}
	if (item.target != NULL) {
		merge_side_advance(&m->target);
	}
	if (item.row != NULL) {
		m->ledger.pos++;
	}
	return go_on;
}

static bool is_at_end(struct merge *m)
{
	return m->p.ends_with_source ? !m->source.has_head
				     : smallest_key(m).n == 0;
}

static void report_end(struct merge *m, const struct kv_err *err)
{
	struct kv_err copy = *err;

	m->running = false;
	m->ended = copy.status == KV_OK;
	m->p.end(m->p.ctx, &copy);
}

static const struct kv_err *first_error(const struct merge *m)
{
	if (m->source.err.status != KV_OK) {
		return &m->source.err;
	}
	if (m->target.err.status != KV_OK) {
		return &m->target.err;
	}
	/* While the job runs, its error belongs to the worker. */
	return !m->ledger.busy && m->ledger.err.status != KV_OK ? &m->ledger.err
								: NULL;
}

/* Must the heads stay as they are, because keys are being read by name? */
static bool reads_by_name(const struct merge *m)
{
	return named_is_busy(&m->reread) || named_is_busy(&m->source.acls) ||
	       named_is_busy(&m->target.acls);
}

static bool is_busy(const struct merge *m)
{
	return m->source.busy || m->target.busy || m->ledger.busy ||
	       reads_by_name(m) || named_is_busy(&m->source.prefix) ||
	       named_is_busy(&m->target.prefix);
}

static void free_merge(struct merge *m)
{
	void (*closed)(void *ctx) = m->closed;
	void *ctx = m->closed_ctx;
	struct side *sides[2] = {&m->source, &m->target};

	for (int i = 0; i < 2; i++) {
		store_page_free(sides[i]->page);
		store_page_free(sides[i]->ahead);
		named_free(&sides[i]->prefix);
		merge_key_free(&sides[i]->after);
		merge_key_free(&sides[i]->last_head);
	}
	merge_hidden_free(m);
	excluded_copies_free(&m->excluded);
	sorter_free(m->source.sorter);
	merge_key_free(&m->ledger.after);
	merge_key_free(&m->passed);
	arena_free(&m->ledger.page.arena);
	arena_free(&m->ledger.ahead.arena);
	arena_free(&m->scratch);
	arena_free(&m->inverse);
	sched_unpost(&m->task);
	kv_free(m);
	if (closed != NULL) {
		closed(ctx);
	}
}

/* Is there an error? It is reported when nothing is outstanding any more, so
 * that merge_resume finds all streams at rest. */
static bool stop_on_error(struct merge *m)
{
	const struct kv_err *err = first_error(m);

	if (err == NULL) {
		return false;
	}
	if (!is_busy(m)) {
		report_end(m, err);
	}
	return true;
}

void merge_step(struct merge *m)
{
	struct kv_err ok = {0};

	if (m->closing) {
		if (!is_busy(m)) {
			free_merge(m);
		}
		return;
	}
	while (m->running && !reads_by_name(m) && !stop_on_error(m)) {
		bool source = merge_side_ready(&m->source);
		bool target = merge_side_ready(&m->target);
		bool ledger = merge_ledger_ready(m);
		bool prefix = merge_prefix_ready(m);

		if (first_error(m) != NULL) {
			continue;
		}
		if (!source || !target || !ledger || !prefix) {
			ERGO(!source, m->source.busy);
			ERGO(!target, m->target.busy);
			ERGO(!ledger, m->ledger.busy);
			return; /* a page will come and call merge_step */
		}
		if (m->source.has_head && m->source.head.key.n == 0) {
			m->running = report_nameless(m) && m->running;
		} else if (m->is_prefix_due) {
			m->running = merge_report_prefix(m) && m->running;
		} else if (merge_needs_limits(m)) {
			merge_ask_limits(m);
		} else if (is_at_end(m)) {
			excluded_copies_warn(&m->excluded, m->p.conf);
			report_end(m, &ok);
		} else {
			m->running = report_next_key(m) && m->running;
		}
	}
}

static void task_run(struct sched_task *task)
{
	merge_step(kv_container_of(task, struct merge, task));
}

/* ---- the interface --------------------------------------------------------*/

struct merge *merge_open(const struct merge_params *p)
{
	struct merge *m = kv_calloc(1, sizeof *m);

	PRE(p->item != NULL && p->end != NULL);
	PRE(p->mapping == MAPPING_NONE || p->worker != NULL);
	m->p = *p;
	m->leases = lease_policy_of(p->conf, p->source, p->target);
	m->p.after = slice_of(NULL, 0); /* the caller's memory */
	m->source.m = m;
	m->source.store = p->source;
	m->source.epoch = p->source_epoch;
	m->source.read_at = p->source_at;
	m->target.m = m;
	m->target.store = p->target;
	m->target.last_fetched = p->target == NULL;
	m->target.epoch = p->target_epoch;
	m->is_prefix_due = merge_wants_prefix(p);
	m->task.run = task_run;
	pace_start(&m->pace, sched_now(p->sched));
	if (p->after.n > 0) {
		merge_key_set(&m->source.after, p->after);
		merge_key_set(&m->target.after, p->after);
		merge_key_set(&m->ledger.after, p->after);
	}
	if (p->mapping != MAPPING_NONE) {
		m->source.sorter = merge_open_sorter(m);
	}
	return m;
}

void merge_start(struct merge *m)
{
	PRE(!m->running && !m->ended);
	m->running = true;
	sched_post(m->p.sched, &m->task);
}

void merge_resume(struct merge *m)
{
	PRE(!m->ended);
	if (m->running || m->closing) {
		return;
	}
	kv_err_clear(&m->source.err);
	kv_err_clear(&m->target.err);
	kv_err_clear(&m->ledger.err);
	m->running = true;
	sched_post(m->p.sched, &m->task);
}

void merge_want_values(struct merge *m)
{
	m->p.skip_values = false;
}

void merge_close(struct merge *m, void (*closed)(void *ctx), void *ctx)
{
	PRE(!m->closing);
	m->closing = true;
	m->running = false;
	m->closed = closed;
	m->closed_ctx = ctx;
	if (m->source.busy && m->source.sorter != NULL) {
		sorter_cancel(m->source.sorter);
	} else if (m->source.busy) {
		paced_cancel(&m->source.scan);
	}
	if (m->target.busy) {
		paced_cancel(&m->target.scan);
	}
	named_cancel(&m->reread);
	named_cancel(&m->source.acls);
	named_cancel(&m->target.acls);
	named_cancel(&m->source.prefix);
	named_cancel(&m->target.prefix);
	sched_post(m->p.sched, &m->task);
}

bool merge_can_begin_here(const struct merge *m)
{
	return m->hidden_dirs == NULL;
}

struct slice merge_passed(const struct merge *m)
{
	return merge_key_get(&m->passed);
}

bool merge_target_has_ended(const struct merge *m)
{
	return !m->target.has_head && !m->is_prefix_due;
}

uint64_t merge_source_low(const struct merge *m)
{
	return m->low;
}

bool merge_source_is_one(const struct merge *m)
{
	return m->low == m->high &&
	       (m->source.sorter == NULL || sorter_is_one(m->source.sorter));
}

uint64_t merge_source_end(const struct merge *m)
{
	return m->source.origin.index;
}

uint64_t merge_source_count(const struct merge *m)
{
	return m->count;
}
