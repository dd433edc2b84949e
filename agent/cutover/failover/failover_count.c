/* failover_count.c: what does the store that a failover makes primary really
 * have? It may have been wiped or restored since the ledger was written.
 *
 *   read a page --> compare it with the ledger --> the next page
 *                                `--> after the first: try to write --^
 */
#include <inttypes.h>
#include <stdio.h>

#include "agent/cutover/cutover_int.h"
#include "agent/route/route_lease.h"
#include "agent/rules/content.h"
#include "agent/rules/filter.h"
#include "store/base/text/shown.h"
#include "store/internal/paging.h"

/* How long the store may take to answer one request. */
#define PATIENCE_MS 20000
#define LEDGER_PAGE 1000

/* ---- the job that compares a page ---- */

struct comparison {
	struct cutover_count *count;
	struct arena arena;
	/* By outcome_of(): the newest source index of such a write. */
	struct key_table intended;
	struct state *state;
	int64_t ledger;
	const struct cutover_release *release;
	bool has_prefix_key; /* the scan would return STORE_PREFIX_KEY */
	size_t at;	     /* the next pair of the page */
};

/* A key with the hash of its value, which is all zeros if it is absent. */
static struct slice outcome_of(struct arena *arena, struct slice key,
			       const struct kv_hash *hash)
{
	uint8_t *bytes = arena_alloc(arena, sizeof hash->b + key.n);

	memcpy(bytes, hash->b, sizeof hash->b);
	memcpy(bytes + sizeof hash->b, key.p, key.n);
	return slice_of(bytes, sizeof hash->b + key.n);
}

/* A write may have reached the store, but not yet the ledger. */
static int load_intents(struct cutover *c, struct comparison *x)
{
	struct state_intent *intents;
	int64_t *ids;
	size_t n;
	int status =
	    state_intents_load(c->agent->state, c->failover.ledger, &x->arena,
			       &intents, &ids, &n, &c->job_err);

	for (size_t i = 0; status == KV_OK && i < n; i++) {
		struct slice outcome =
		    outcome_of(&x->arena, intents[i].key, &intents[i].hash);

		if (!intents[i].to_reread) {
			uint64_t *newest = key_table_add(&x->intended, outcome);

			*newest = KV_MAX(*newest, intents[i].source_index);
		}
	}
	return status;
}

/* The page's pair with this key, or NULL. Keys come in ascending order. */
static const struct store_pair *find_pair(struct comparison *x,
					  struct slice key)
{
	const struct store_page *page = x->count->page;

	while (x->at < page->n && slice_cmp(page->pairs[x->at].key, key) < 0) {
		x->at++;
	}
	if (x->at < page->n && slice_eq(page->pairs[x->at].key, key)) {
		return &page->pairs[x->at];
	}
	return NULL;
}

static bool is_left_alone(const struct state_row *row)
{
	return !row->leased &&
	       (row->kind == STATE_ROW_LEFT || row->kind == STATE_ROW_YIELDED);
}

/* A key on a lease may have expired. */
static bool is_expected(const struct state_row *row)
{
	return !row->leased && state_row_is_ours(row);
}

/* Had the route's source the key, when the route last heard of it? A row is
 * stale because of a delete that was not applied, or a value in quarantine. */
static bool is_at_source(struct comparison *x, const struct state_row *row)
{
	struct state_quarantined *entry = NULL;

	if (!state_row_is_stale(row)) {
		return true;
	}
	return state_quarantine_get(x->state, x->ledger, row->key, &x->arena,
				    &entry, NULL) == KV_OK &&
	       entry != NULL;
}

/* May a write of a later change than the row's have left this content? */
static bool is_intended(struct comparison *x, const struct state_row *row,
			const struct kv_hash *hash)
{
	const uint64_t *newest =
	    key_table_find(&x->intended, outcome_of(&x->arena, row->key, hash));

	return newest != NULL && (*newest == 0 || *newest >= row->source_index);
}

static void compare_row(struct comparison *x, const struct state_row *row)
{
	struct failover_count *found = &x->count->found;
	const struct store_pair *pair = find_pair(x, row->key);
	struct kv_hash hash = {{0}};

	if (pair == NULL && slice_eq(row->key, slice_str(STORE_PREFIX_KEY)) &&
	    !x->has_prefix_key) {
		return; /* the scan leaves it out */
	}
	if (pair != NULL && is_at_source(x, row)) {
		x->count->is_extra[x->at] = false;
	}
	if (row->leased && state_row_is_ours(row)) {
		failover_count_leased(x->release, row, pair != NULL, found);
	}
	if (is_left_alone(row)) {
		cutover_add_key(&found->left_alone, row->key, NULL);
	}
	if (!is_expected(row) || row->source_index > x->count->last_index) {
		return;
	}
	found->expected++;
	if (pair != NULL) {
		hash = content_hash(content_of_pair(pair));
	}
	if (pair != NULL &&
	    (state_row_is_stale(row) || kv_hash_eq(&hash, &row->hash))) {
		return;
	}
	if (!is_intended(x, row, &hash)) {
		cutover_add_key(pair == NULL ? &found->missing
					     : &found->changed,
				row->key, NULL);
	}
}

static bool is_beyond(const struct store_page *page, struct slice key)
{
	return paging_has_next(page) && slice_cmp(key, paging_after(page)) > 0;
}

/* Lists the page's keys that the route has not written. */
static void list_extra(struct comparison *x)
{
	struct cutover_count *count = x->count;

	for (size_t i = 0; i < count->page->n; i++) {
		const struct store_pair *pair = &count->page->pairs[i];
		struct kv_hash hash;

		if (!count->is_extra[i]) {
			continue;
		}
		hash = content_hash(content_of_pair(pair));
		if (key_table_find(&x->intended,
				   outcome_of(&x->arena, pair->key, &hash)) ==
		    NULL) {
			cutover_add_key(&count->extra, pair->key, NULL);
		}
	}
}

/* Compares the rows in the page's range of keys. */
static void compare_work(void *ctx)
{
	struct cutover *c = ctx;
	struct comparison x = {.count = &c->count,
			       .state = c->agent->state,
			       .has_prefix_key =
				   store_carries_prefix_value(c->source),
			       .release = &c->release,
			       .ledger = c->failover.ledger};
	struct slice after = c->count.scan.after;
	struct arena pages[2] = {0};
	int status = load_intents(c, &x);
	bool has_more = true;

	for (size_t at = 0; status == KV_OK && has_more; at = 1 - at) {
		struct state_row *rows;
		size_t n;

		arena_reset(&pages[at]); /* `after` is in the other one */
		status = state_ledger_page(c->agent->state, c->failover.ledger,
					   after, LEDGER_PAGE, &pages[at],
					   &rows, &n, &c->job_err);
		has_more = n == LEDGER_PAGE;
		for (size_t i = 0; status == KV_OK && i < n; i++) {
			after = rows[i].key;
			if (is_beyond(c->count.page, after)) {
				has_more = false;
				break;
			}
			compare_row(&x, &rows[i]);
		}
	}
	list_extra(&x);
	c->job_err.status = status;
	key_table_clear(&x.intended);
	arena_free(&x.arena);
	arena_free(&pages[0]);
	arena_free(&pages[1]);
}

/* ---- requests ---- */

static void cancel_request(void *req)
{
	store_cancel(req);
}

static void await_request(struct cutover *c, struct store_req *req)
{
	scope_begin(&c->scope, &c->count.reading, cancel_request, req);
	scope_timer_start(&c->scope, &c->count.patience, PATIENCE_MS,
			  cancel_request, req);
}

static void end_request(struct cutover_count *count)
{
	scope_timer_stop(&count->patience);
	(void)scope_end(&count->reading);
}

static void scan_cb(struct store_scan *scan)
{
	struct cutover_count *count =
	    kv_container_of(scan, struct cutover_count, scan);

	if (scan->err.status == KV_CANCELED) {
		(void)kv_fail(&scan->err, KV_TIMED_OUT, "timed out");
	}
	count->page = scan->page;
	end_request(count);
}

static void read_page(struct cutover *c, struct slice after)
{
	struct cutover_count *count = &c->count;

	arena_reset(&count->after);
	count->doing = COUNT_READS;
	count->scan = (struct store_scan){
	    .after = slice_dup(&count->after, after), .cb = scan_cb};
	store_page_free(count->page);
	count->page = NULL;
	if (store_scan(c->source, &count->scan) == KV_OK) {
		await_request(c, &count->scan.req);
	} else {
		scope_wake(&c->scope);
	}
}

static void tried_cb(struct store_write *w)
{
	end_request(kv_container_of(w, struct cutover_count, trial));
}

/* False: nothing was sent. Applications write to a store that is primary. */
static bool try_to_write(struct cutover *c, const struct conf_route *conf)
{
	struct cutover_count *count = &c->count;

	if (count->scan.after.n > 0 || c->st.was_primary ||
	    !cutover_plan_trial(c->source, conf, count->page, count->tried,
				&count->trial)) {
		return false;
	}
	count->trial.cb = tried_cb;
	if (store_write(c->source, &count->trial) != KV_OK) {
		return false;
	}
	count->doing = COUNT_TRIES;
	await_request(c, &count->trial.req);
	return true;
}

/* ---- the result ---- */

static void describe_damage(struct cutover *c)
{
	const struct failover_count *found = &c->st.count;
	char *text = c->st.damage;
	size_t cap = sizeof c->st.damage;

	if (!found->is_done) {
		(void)snprintf(text, cap, "cannot be read (%.250s)",
			       found->unread);
	} else if (found->missing.n > found->expected / 2) {
		(void)snprintf(
		    text, cap,
		    "lacks %" PRIu64 " of the %" PRIu64 " %s copied to it",
		    found->missing.n, found->expected,
		    plural(found->expected, "key that was", "keys that were"));
	} else if (found->keys == 0) {
		(void)snprintf(text, cap, "is empty");
	}
}

static bool bears_out_ledger(const struct cutover *c)
{
	const struct failover_count *found = &c->st.count;

	return c->failover.ledger != 0 && c->st.damage[0] == '\0' &&
	       found->missing.n == 0 && found->changed.n == 0;
}

/* Until the first comparison has ended, the ledger lacks mirrored keys too. */
static bool can_tell_extra(const struct cutover *c)
{
	return c->st.count.is_done && c->failover.ledger != 0 &&
	       c->failover.is_seeded;
}

static enum cutover_result conclude(struct cutover *c)
{
	store_page_free(c->count.page);
	c->count.page = NULL;
	c->st.count = c->count.found;
	c->count.found = (struct failover_count){0};
	if (can_tell_extra(c)) {
		c->st.count.knows_old_only = true;
		c->st.old_only = c->count.extra;
		c->count.extra = (struct cutover_keys){0};
	}
	describe_damage(c);
	if (!bears_out_ledger(c)) {
		c->st.facts.index = 0;
		c->st.facts.ms = 0;
	}
	return CUTOVER_PROCEED;
}

/* ---- the stage ---- */

/* Opens the store as the route that has written to it does. */
int failover_open_primary(struct cutover *c, const struct conf_route *forward,
			  struct kv_err *err)
{
	struct agent *a = c->agent;
	struct conf_route conf = {0};
	struct leases_flags flags;
	struct store *before = c->source;
	int status;

	c->source = NULL;
	if (c->st.order.back) {
		conf_route_reverse(forward, &conf);
	} else {
		conf_route_copy(forward, &conf);
	}
	status = leases_open_flags(a->p.registry, &conf, &flags, err);
	if (status == KV_OK) {
		status =
		    sources_get(&a->sources, a->p.registry, agent_sched(a),
				conf.target, flags.target, &c->source, err);
	}
	if (before != NULL) {
		sources_put(&a->sources, before, NULL, NULL);
	}
	conf_route_clear(&conf);
	return status;
}

void failover_begin_count(struct cutover *c)
{
	const struct agent_route *r = agent_find(c->agent, c->name);
	bool may_be_writing =
	    c->st.old_answers && c->st.facts.index != 0 && !c->agent->p.idle;

	PRE(c->source == NULL);
	c->count.last_index = may_be_writing ? c->st.facts.index : UINT64_MAX;
	if (r != NULL && !c->failover.repeats &&
	    failover_open_primary(c, &r->conf, &c->count.scan.err) == KV_OK) {
		read_page(c, slice_str(""));
	}
}

static void count_page(struct cutover_count *count,
		       const struct conf_route *conf)
{
	count->is_extra =
	    arena_alloc(&count->after, (count->page->n + 1) * sizeof(bool));
	for (size_t i = 0; i < count->page->n; i++) {
		const struct store_pair *p = &count->page->pairs[i];
		bool counts = !p->directory && filter_pass(conf, p->key);

		count->found.keys += counts ? 1 : 0;
		count->is_extra[i] = counts && !p->leased && !p->other_lease;
		if (counts && forecast_is_kubernetes(p)) {
			count->is_kubernetes = true;
		}
	}
}

static enum cutover_result after_trial(struct cutover *c)
{
	struct cutover_count *count = &c->count;
	const struct kv_err *err = &count->trial.err;
	const struct store_page *page = count->page;

	if (count->doing == COUNT_TRIES && err->status == KV_OK) {
		return cutover_abort_tried(c, &count->trial, "new store");
	}
	if (err->status == KV_DENIED || err->status == KV_NO_SPACE) {
		memcpy(count->found.refusal, err->text, sizeof err->text);
	}
	if (!paging_has_next(page)) {
		count->found.is_done = true;
		return conclude(c);
	}
	read_page(c, paging_after(page));
	return CUTOVER_WAIT;
}

static enum cutover_result after_comparison(struct cutover *c,
					    const struct conf_route *conf)
{
	/* A damaged state must not prevent a failover: then less is known. */
	if (c->job_err.status != KV_OK) {
		c->failover.ledger = 0;
		c->st.facts.known = false;
	}
	return try_to_write(c, conf) ? CUTOVER_WAIT : after_trial(c);
}

static enum cutover_result after_read(struct cutover *c,
				      const struct conf_route *conf)
{
	struct cutover_count *count = &c->count;

	if (count->page == NULL) {
		memcpy(count->found.unread, count->scan.err.text,
		       sizeof count->found.unread);
		return conclude(c);
	}
	cutover_weigh_page(c, count->page);
	count_page(count, conf);
	if (c->failover.ledger == 0) {
		return after_comparison(c, conf);
	}
	count->doing = COUNT_COMPARES;
	cutover_begin_job(c, compare_work);
	return CUTOVER_WAIT;
}

enum cutover_result failover_check_count(struct cutover *c)
{
	const struct agent_route *r = agent_find(c->agent, c->name);

	if (c->failover.repeats) {
		return CUTOVER_PROCEED;
	}
	if (r == NULL) {
		return cutover_abort(c, CUTOVER_FAILED,
				     "route %s no longer exists", c->name);
	}
	switch (c->count.doing) {
	case COUNT_READS:
		return after_read(c, &r->conf);
	case COUNT_COMPARES:
		return after_comparison(c, &r->conf);
	case COUNT_TRIES:
	default:
		return after_trial(c);
	}
}
