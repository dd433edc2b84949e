/* diff.c: finds the keys in which a source and a target differ, in flat
 * memory. The merge runs until DIFF_KEYS keys differ, or their values fill
 * PENDING_BYTES. Then it pauses, and the stages SOURCE, TARGET and LISTED
 * check these keys again. */
#include "agent/read/diff.h"

#include "agent/context/env_counters.h"
#include "agent/read/diff_prefix.h"
#include "agent/read/forecast.h"
#include "agent/rules/backoff.h"
#include "agent/rules/content.h"
#include "agent/rules/filter.h"
#include "agent/rules/prefix_value.h"
#include "agent/rules/reconcile.h"
#include "agent/write/replaced/bring_back.h"
#include "state/lists.h"
#include "store/base/job.h"
#include "store/base/text/duration.h"
#include "store/internal/backup.h"
#include "store/internal/directories.h"
#include "store/internal/page_nodes.h"

#include "agent/rules/lease.h"
#include "store/internal/source.h"
#include "store/internal/znode_acl.h"

#define PENDING_BYTES ((size_t)1024 * 1024)
/* A following route passes a counter on within this time. */
#define COUNTER_MS 2500

enum stage {
	STAGE_MERGE,  /* the streams are joined */
	STAGE_SOURCE, /* pending keys are read again at the source */
	STAGE_TARGET,
	STAGE_LISTED, /* owned: the quarantine is searched for them */
	STAGE_PREFIX, /* at the end: see diff_prefix.h */
	STAGE_ENDED
};

struct diff {
	struct diff_params p;
	enum mapping_mode mapping;
	struct merge *merge;
	enum stage stage;
	bool merge_ended;
	bool compares_counters;
	bool has_waited;   /* for the counters of the pending keys */
	bool found_behind; /* so it waits no more */
	/* Keys that differed in the merge. */
	struct arena arena;
	struct diff_entry pending[DIFF_KEYS];
	size_t n_pending;
	size_t pending_max;
	size_t pending_bytes;
	struct named read;
	struct diff_prefix prefix;
	bool found_prefix; /* as a key */
	struct worker_job job;
	bool listed[DIFF_KEYS];
	struct kv_err job_err;
	bool searching; /* `job` is outstanding */
	struct backoff backoff;
	struct sched_timer retry;
	struct sched_timer deadline;
	uint64_t moved_ms; /* when a store answered last */
	uint64_t count;
	uint64_t equal;
	struct kv_err last; /* the error that is being retried */
	bool closing;
	bool merge_closed;
	struct sched_task close_task;
	void (*closed)(void *ctx);
	void *closed_ctx;
};

const char *diff_kind_name(enum diff_kind kind)
{
	static const char *const names[] = {"missing", "extra", "changed",
					    "unreadable", "behind"};

	return names[kind];
}

/* ---- the end --------------------------------------------------------------*/

/* Reports the end, once. */
static void end_diff(struct diff *d, const struct kv_err *err)
{
	if (d->stage == STAGE_ENDED || d->closing) {
		return;
	}
	d->stage = STAGE_ENDED;
	sched_timer_stop(&d->retry);
	sched_timer_stop(&d->deadline);
	d->p.end(d->p.ctx, err);
}

static void end_ok(struct diff *d)
{
	struct kv_err ok = {0};

	end_diff(d, &ok);
}

static void deadline_fire(struct sched_timer *timer)
{
	struct diff *d = kv_container_of(timer, struct diff, deadline);
	uint64_t idle = diff_silent_ms(d);
	char time[DURATION_TEXT_MAX];
	struct kv_err err = {0};

	if (idle < d->p.timeout_ms) {
		sched_timer_start(d->p.sched, timer, d->p.timeout_ms - idle);
		return;
	}
	(void)duration_text(d->p.timeout_ms, time);
	if (d->last.status != KV_OK) {
		(void)kv_fail_tagged(&err, KV_TIMED_OUT, d->last.tags,
				     "gave up after %s: %s", time,
				     d->last.text);
	} else {
		(void)kv_fail(
		    &err, KV_TIMED_OUT, "no answer from %s%s%s for %s",
		    store_uri(d->p.source)->shown,
		    d->p.target == NULL ? "" : " or ",
		    d->p.target == NULL ? "" : store_uri(d->p.target)->shown,
		    time);
	}
	end_diff(d, &err);
}

/* A store answered. */
static void note_answer(struct diff *d)
{
	d->moved_ms = sched_now(d->p.sched);
	backoff_reset(&d->backoff);
	kv_err_clear(&d->last);
}

/* An error. If it may pass, the same step is repeated after a pause; otherwise
 * the diff ends. */
static void retry_later(struct diff *d, const struct kv_err *err)
{
	enum kv_class class = kv_status_class(err->status);
	struct kv_err advised = *err;

	if (class != KV_CLASS_RETRY && class != KV_CLASS_RESYNC) {
		end_diff(d, err);
		return;
	}
	if (d->p.retries != NULL) {
		d->p.retries(d->p.ctx, &advised);
	}
	d->last = advised;
	sched_timer_start(d->p.sched, &d->retry,
			  backoff_next(&d->backoff, sched_random(d->p.sched)));
}

/* ---- reading the pending keys again ---------------------------------------*/

static uint64_t acl_version_of(const struct store_pair *pair)
{
	return pair->acl_stamp != 0 ? pair->acl_stamp : pair->index;
}

bool diff_lacks_acl(const struct diff_entry *e, const struct diff_side *source,
		    const struct diff_side *target)
{
	return e->source_acl != 0 && source->acl_version == e->source_acl &&
	       target->acl_version == e->target_acl;
}

static struct diff_side diff_side_of(const struct store_pair *pair)
{
	if (pair == NULL) {
		return (struct diff_side){0};
	}
	return (struct diff_side){.present = true,
				  .unreadable = pair->unreadable,
				  .is_empty =
				      !pair->unreadable && pair->value.n == 0,
				  .index = pair->index,
				  .acl_version = acl_version_of(pair),
				  .counter = pair->counter,
				  .hash = content_hash(content_of_pair(pair))};
}

/* A leased key that the route skips counts as absent. */
static struct diff_side diff_source_side(const struct named *read,
					 const struct conf_route *conf,
					 struct slice key)
{
	const struct store_pair *pair = named_find(read, key);

	return diff_side_of(
	    pair != NULL && filter_skips(conf, pair->leased) ? NULL : pair);
}

/* Notes what the side that was read has of the pending keys. */
static void update_pending(struct diff *d)
{
	for (size_t i = 0; i < d->n_pending; i++) {
		struct diff_entry *e = &d->pending[i];

		if (d->stage == STAGE_SOURCE) {
			e->source = diff_source_side(&d->read, d->p.conf,
						     e->source_key);
			if (e->needs_value && e->source.is_empty) {
				e->source = diff_side_of(NULL);
			}
		} else {
			e->target = diff_side_of(
			    e->only_source ? NULL
					   : named_find(&d->read, e->key));
		}
	}
}

/* Sets the kind of difference. False: there is none. */
static bool set_kind(struct diff_entry *e)
{
	if (e->source.present && e->target.present) {
		if (e->source.unreadable || e->target.unreadable) {
			e->kind = DIFF_UNREADABLE;
			return true;
		}
		e->kind = DIFF_CHANGED;
		if (!kv_hash_eq(&e->source.hash, &e->target.hash) ||
		    diff_lacks_acl(e, &e->source, &e->target)) {
			return true;
		}
		e->kind = DIFF_BEHIND;
		return e->target.counter <
		       KV_MIN(e->counter, e->source.counter);
	}
	e->kind = e->source.present ? DIFF_MISSING : DIFF_EXTRA;
	return e->source.present || e->target.present;
}

static void read_side(struct diff *d, enum stage stage);
static void maybe_closed(struct diff *d);

static void prefix_cb(struct diff_prefix *prefix)
{
	struct diff *d = kv_container_of(prefix, struct diff, prefix);

	if (d->closing || d->stage == STAGE_ENDED) {
		maybe_closed(d);
	} else if (prefix->err.status != KV_OK) {
		retry_later(d, &prefix->err);
	} else if (prefix->differs && !d->has_waited && !d->found_behind &&
		   prefix->entry.kind == DIFF_BEHIND) {
		d->has_waited = true;
		sched_timer_start(d->p.sched, &d->retry, COUNTER_MS);
	} else {
		if (prefix->differs) {
			(void)d->p.found(d->p.ctx, &prefix->entry);
		}
		end_ok(d);
	}
}

static void end_keys(struct diff *d)
{
	if (d->p.with_unlisted && !d->found_prefix &&
	    store_has_counters(d->p.target, d->p.source)) {
		d->stage = STAGE_PREFIX;
		diff_prefix_start(&d->prefix);
	} else {
		end_ok(d);
	}
}

/* Both sides were read again: reports what still differs and lets the merge go
 * on. */
static void report_pending(struct diff *d)
{
	size_t i;

	for (i = 0; i < d->n_pending; i++) {
		bool differs = set_kind(&d->pending[i]);

		d->found_behind |= differs && d->pending[i].kind == DIFF_BEHIND;
		d->found_prefix |=
		    differs &&
		    slice_eq(d->pending[i].key, slice_str(STORE_PREFIX_KEY));
		if (!differs && d->pending[i].source.present) {
			d->equal++;
		}
		if (differs && !d->listed[i] &&
		    !d->p.found(d->p.ctx, &d->pending[i])) {
			end_ok(d);
			return;
		}
	}
	d->n_pending = 0;
	d->pending_bytes = 0;
	d->has_waited = false;
	if (d->merge_ended) {
		end_keys(d);
	} else {
		d->stage = STAGE_MERGE;
		arena_reset(&d->arena);
		merge_resume(d->merge);
	}
}

/* Does the key's row, which may be NULL, explain a difference? */
static bool diff_is_excused(const struct state_row *row, bool in_source)
{
	enum state_row_kind kind = state_row_base_kind(row);
	bool left_alone = kind == STATE_ROW_LEFT && row->source_index != 0;
	bool foreign = !in_source && kind != STATE_ROW_OWNED;

	return kind == STATE_ROW_YIELDED || kind == STATE_ROW_STALE ||
	       left_alone || foreign;
}

static void list_work(struct worker_job *job)
{
	struct diff *d = kv_container_of(job, struct diff, job);

	kv_err_clear(&d->job_err);
	for (size_t i = 0; i < d->n_pending && d->job_err.status == KV_OK;
	     i++) {
		d->job_err.status = state_quarantine_has(
		    d->p.state, d->p.route, d->pending[i].source_key,
		    &d->listed[i], &d->job_err);
	}
}

static void list_done(struct worker_job *job)
{
	struct diff *d = kv_container_of(job, struct diff, job);

	d->searching = false;
	if (d->closing || d->stage == STAGE_ENDED) {
		maybe_closed(d);
	} else if (d->job_err.status != KV_OK) {
		retry_later(d, &d->job_err);
	} else {
		report_pending(d);
	}
}

/* Searches the quarantine: the merge does not know which keys the target
 * refused. */
static void search_lists(struct diff *d)
{
	d->stage = STAGE_LISTED;
	d->searching = true;
	job_submit(d->p.worker, &d->job, list_work, list_done);
}

static bool must_wait_for_counter(struct diff *d)
{
	for (size_t i = 0;
	     !d->has_waited && !d->found_behind && i < d->n_pending; i++) {
		if (set_kind(&d->pending[i]) &&
		    d->pending[i].kind == DIFF_BEHIND) {
			return true;
		}
	}
	return false;
}

static void read_cb(struct named *read)
{
	struct diff *d = read->data;

	if (read->page != NULL) {
		note_answer(d);
		update_pending(d);
	}
	named_free(read);
	if (d->closing || d->stage == STAGE_ENDED) {
		maybe_closed(d);
	} else if (read->err.status != KV_OK) {
		retry_later(d, &read->err);
	} else if (d->stage == STAGE_SOURCE) {
		read_side(d, STAGE_TARGET);
	} else if (must_wait_for_counter(d)) {
		d->has_waited = true;
		sched_timer_start(d->p.sched, &d->retry, COUNTER_MS);
	} else if (d->p.owned) {
		search_lists(d);
	} else {
		report_pending(d);
	}
}

/* Reads the pending keys at one side. */
static void read_side(struct diff *d, enum stage stage)
{
	bool source = stage == STAGE_SOURCE;

	d->stage = stage;
	d->read = (struct named){.store = source ? d->p.source : d->p.target,
				 .side = source ? "source" : "target",
				 .cb = read_cb,
				 .data = d};
	for (size_t i = 0; i < d->n_pending; i++) {
		const struct diff_entry *e = &d->pending[i];

		if (source || !e->only_source) {
			named_add(&d->read, source ? e->source_key : e->key);
		}
	}
	named_start(&d->read);
}

/* ---- the merge ------------------------------------------------------------*/

static bool is_short(const struct store_pair *pair)
{
	return pair != NULL && pair->leased && lease_is_short(pair->lease);
}

/* Short keys come and go, and a single pass leaves them out; but a permanent
 * key in the place of one would block its client. A folder has other leased
 * keys as plain files. */
static bool lease_excuses(const struct diff *d, const struct merge_item *item)
{
	const struct store_pair *source = item->source, *target = item->target;

	if (!d->p.ignores_short) {
		return false;
	}
	if (is_short(source != NULL ? source : target)) {
		return target == NULL || target->leased ||
		       !store_tells_leases(d->p.target);
	}
	return source != NULL && source->leased && target != NULL &&
	       !store_tells_leases(d->p.target) &&
	       slice_eq(source->value, target->value);
}

/* Is this key of no interest? It is if the filter leaves it out or the source
 * may hide it; with `owned`, also if kvmirror is not responsible for it. */
static bool is_left_out(const struct diff *d, const struct merge_item *item)
{
	if (item->outside || item->may_exist || lease_excuses(d, item)) {
		return true;
	}
	if (!d->p.owned) {
		return false;
	}
	/* An unreadable key is excused only once it is in quarantine. */
	if (item->refused != NULL && state_is_unfit(item->cause)) {
		return true;
	}
	if (merge_has_row(item, STATE_ROW_STALE)) {
		return item->source == NULL ? !d->p.with_held
					    : !d->p.with_outdated;
	}
	return diff_is_excused(item->row, item->source != NULL);
}

static bool lacks_acl(const struct merge_item *item)
{
	return item->source != NULL && item->target != NULL &&
	       (item->acl.verdict == ACL_WRITE ||
		item->acl.verdict == ACL_REFUSE);
}

/* Within one store, the copy itself raises the counters above it. */
static bool is_above_target(const struct diff *d, struct slice key)
{
	const struct uri *from = store_uri(d->p.source),
			 *to = store_uri(d->p.target);
	struct slice path = slice_of(to->prefix, to->prefix_n);

	if (strcmp(from->endpoints[0], to->endpoints[0]) != 0 ||
	    !slice_below(path, slice_of(from->prefix, from->prefix_n))) {
		return false;
	}
	path = slice_of(path.p + from->prefix_n, path.n - from->prefix_n);
	return slice_eq(key, slice_str(STORE_PREFIX_KEY)) ||
	       slice_below(path, key);
}

static bool is_behind(const struct diff *d, const struct merge_item *item)
{
	return d->compares_counters && item->source != NULL &&
	       item->target != NULL &&
	       item->target->counter < item->source->counter &&
	       !is_above_target(d, item->key);
}

/* A directory that only the target has is not a difference, unless it is the
 * copy of a key. Neither is a directory without attributes that only the source
 * has, unless it was mirrored: a flat target needs no directories, and no
 * target needs a remnant. */
static bool item_differs(const struct diff *d, const struct merge_item *item)
{
	if (item->source == NULL) {
		return item->target != NULL &&
		       (reconcile_row_is_at_both(item->row) ||
			!(item->target->directory || item->target->hidden));
	}
	if (item->target == NULL) {
		bool needs_attrs =
		    znode_acl_remove(item->source->attrs).n > 0 &&
		    store_kept(d->p.source) == STORE_KEPT_NONE &&
		    !store_is_remnant(d->p.source, item->source);

		return !item->source->directory || needs_attrs ||
		       reconcile_row_is_at_both(item->row);
	}
	return lacks_acl(item) || is_behind(d, item) ||
	       !content_eq(content_of_pair(item->source),
			   content_of_pair(item->target));
}

static size_t pair_size(const struct store_pair *pair)
{
	return pair == NULL ? 0 : content_size(content_of_pair(pair));
}

static void add_pending(struct diff *d, const struct merge_item *item)
{
	struct diff_entry *e = &d->pending[d->n_pending];

	*e = (struct diff_entry){
	    .only_source = item->refused != NULL && item->target == NULL,
	    .needs_value = prefix_value_is_auto(d->p.conf, item->key) &&
			   !prefix_value_is_key(NULL, item->row),
	    .key = slice_dup(&d->arena, item->key),
	    .source_key = slice_dup(&d->arena, item->source_key)};
	if (lacks_acl(item)) {
		e->source_acl = acl_version_of(item->source);
		e->target_acl = acl_version_of(item->target);
	}
	e->counter = is_behind(d, item) ? item->source->counter : 0;
	d->pending_bytes += item->key.n;
	d->pending_bytes += pair_size(item->source);
	d->pending_bytes += pair_size(item->target);
	d->n_pending++;
}

static bool item_cb(void *ctx, const struct merge_item *item)
{
	struct diff *d = ctx;
	struct merge_item without_row;
	bool due = false;

	if (d->stage != STAGE_MERGE || d->closing) {
		return false;
	}
	note_answer(d);
	if (!d->p.owned) {
		without_row = *item;
		without_row.row = NULL;
		item = &without_row;
	}
	d->count++;
	if (d->p.forecast != NULL) {
		forecast_add_item(d->p.forecast, item);
		return true;
	}
	if (!is_left_out(d, item) && item_differs(d, item)) {
		add_pending(d, item);
		due = d->n_pending >= d->pending_max ||
		      d->pending_bytes >= PENDING_BYTES;
	} else if (item->source != NULL && item->target != NULL &&
		   !is_left_out(d, item)) {
		d->equal++;
	}
	if (due) {
		read_side(d, STAGE_SOURCE);
	}
	return !due;
}

static void report_unlisted(struct diff *d, const struct store_page *page)
{
	for (const struct store_node *node = page->nodes; node != NULL;
	     node = node->next) {
		struct diff_entry entry = {
		    .kind = DIFF_UNREADABLE,
		    .key = node->key,
		    .source_key = node->key,
		    .source = {.present = true, .unreadable = true}};

		if (forecast_is_unlisted(d->p.conf, node)) {
			(void)d->p.found(d->p.ctx, &entry);
		}
	}
	if (!page->more && forecast_hides_wanted_keys(d->p.conf, d->p.source)) {
		struct diff_entry tree = {
		    .kind = DIFF_UNREADABLE,
		    .key = slice_str("/"),
		    .source = {.present = true, .unreadable = true}};

		(void)d->p.found(d->p.ctx, &tree);
	}
}

static void page_cb(void *ctx, const struct store_page *page)
{
	struct diff *d = ctx;

	d->moved_ms = sched_now(d->p.sched);
	if (d->p.forecast != NULL) {
		forecast_add_page(d->p.forecast, page);
	}
	if (d->p.with_unlisted) {
		report_unlisted(d, page);
	}
}

static void end_cb(void *ctx, const struct kv_err *err)
{
	struct diff *d = ctx;

	if (d->stage == STAGE_ENDED || d->closing) {
		return;
	}
	if (err->status != KV_OK) {
		retry_later(d, err);
		return;
	}
	d->merge_ended = true;
	if (d->n_pending > 0) {
		read_side(d, STAGE_SOURCE);
	} else {
		end_keys(d);
	}
}

static void retry_fire(struct sched_timer *timer)
{
	struct diff *d = kv_container_of(timer, struct diff, retry);

	if (d->stage == STAGE_MERGE) {
		merge_resume(d->merge);
	} else if (d->stage == STAGE_LISTED) {
		search_lists(d);
	} else if (d->stage == STAGE_PREFIX) {
		diff_prefix_start(&d->prefix);
	} else {
		read_side(d, d->stage);
	}
}

/* ---- the interface --------------------------------------------------------*/

struct diff *diff_open(const struct diff_params *p)
{
	const struct store_caps *from = store_capabilities(p->source);
	const struct store_caps *to =
	    p->target == NULL ? from : store_capabilities(p->target);
	struct diff *d = kv_calloc(1, sizeof *d);
	struct merge_params mp = {
	    .sched = p->sched,
	    .source = p->source,
	    .target = p->target,
	    .conf = p->conf,
	    .worker = p->worker,
	    .state = p->state,
	    .route = p->route,
	    .sort_only = p->route == 0,
	    .shows_foreign_prefix = !p->owned,
	    .count = true,
	    .source_page = page_cb,
	    .acls = p->acls != NULL
			? *p->acls
			: acl_policy_between(p->source, p->target, false),
	    .item = item_cb,
	    .end = end_cb,
	    .ctx = d};

	PRE(!p->owned || (p->worker != NULL && p->state != NULL));
	d->p = *p;
	d->mapping = mapping_choose(
	    p->conf->escape == CONF_ESCAPE_PERCENT,
	    bring_back_reads_paths(p->source, p->target), to->hierarchical);
	d->pending_max = KV_MIN(DIFF_KEYS, KV_MIN(from->max_ops, to->max_ops));
	d->pending_max = KV_MAX(d->pending_max, 1);
	d->compares_counters = !p->owned && p->target != NULL &&
			       store_has_counters(p->target, p->source) &&
			       counters_are_kept(p->conf, p->source, p->target);
	d->prefix = (struct diff_prefix){
	    .source = p->source,
	    .target = p->target,
	    .acls = mp.acls,
	    .compares_counters =
		d->compares_counters &&
		!is_above_target(d, slice_str(STORE_PREFIX_KEY)),
	    .cb = prefix_cb};
	d->retry.fire = retry_fire;
	d->deadline.fire = deadline_fire;
	mp.mapping = d->mapping;
	mp.with_target_acls = mp.acls.target != NULL && p->route == 0 &&
			      p->conf->n_include + p->conf->n_exclude == 0;
	mp.with_source_acls = mp.with_target_acls || p->forecast != NULL;
	d->merge = merge_open(&mp);
	return d;
}

void diff_start(struct diff *d)
{
	note_answer(d);
	if (d->p.timeout_ms > 0) {
		sched_timer_start(d->p.sched, &d->deadline, d->p.timeout_ms);
	}
	merge_start(d->merge);
}

void diff_progress(const struct diff *d, struct merge_progress *out)
{
	merge_progress(d->merge, out);
}

const struct kv_err *diff_trouble(const struct diff *d)
{
	return &d->last;
}

uint64_t diff_silent_ms(const struct diff *d)
{
	uint64_t part_ms = KV_MAX(store_progress_ms(d->p.source),
				  store_progress_ms(d->p.target));

	if (backoff_keeps_failing(&d->backoff)) {
		part_ms = 0;
	}
	return sched_now(d->p.sched) - KV_MAX(d->moved_ms, part_ms);
}

uint64_t diff_count(const struct diff *d)
{
	return d->count;
}

uint64_t diff_equal(const struct diff *d)
{
	return d->equal;
}

bool diff_source_is_empty(const struct diff *d)
{
	return merge_source_count(d->merge) == 0;
}

static void maybe_closed(struct diff *d)
{
	if (!d->closing || !d->merge_closed || named_is_busy(&d->read) ||
	    d->searching || d->prefix.is_busy) {
		return;
	}
	d->closed(d->closed_ctx);
	arena_free(&d->arena);
	kv_free(d);
}

static void merge_closed_cb(void *ctx)
{
	struct diff *d = ctx;

	d->merge_closed = true;
	maybe_closed(d);
}

/* Runs on a later turn, because diff_close may be called from a callback of the
 * merge. */
static void close_run(struct sched_task *task)
{
	struct diff *d = kv_container_of(task, struct diff, close_task);

	named_cancel(&d->read);
	diff_prefix_cancel(&d->prefix);
	merge_close(d->merge, merge_closed_cb, d);
}

void diff_close(struct diff *d, void (*closed)(void *ctx), void *ctx)
{
	PRE(!d->closing && closed != NULL);
	d->closing = true;
	d->closed = closed;
	d->closed_ctx = ctx;
	sched_timer_stop(&d->retry);
	sched_timer_stop(&d->deadline);
	d->close_task.run = close_run;
	sched_post(d->p.sched, &d->close_task);
}
