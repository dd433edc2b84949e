/* refill_scan.c: walks through source, target and ledger, and puts the keys
 * that differ into batches. */
#include "agent/cutover/refill/refill_int.h"

/* Batches under way. This bounds the memory of a refill. */
#define WINDOW 8
/* If the source refuses so many keys, it will hardly take the others. */
#define FAILED_MAX 100

static bool is_equal(const struct refill *f, const struct merge_item *item)
{
	struct refill_key k = {.source = item->source, .target = item->target};

	if (item->row != NULL) {
		k.row = *item->row;
	}
	return k.source != NULL && k.target != NULL &&
	       content_eq(content_of_pair(k.source),
			  content_of_pair(k.target)) &&
	       !refill_restores_acl(f, &k);
}

static bool is_for_this_step(const struct refill *f,
			     const struct merge_item *item)
{
	if (item->outside || item->source_key.n == 0) {
		return false;
	}
	if (f->scan.only_emptied && !key_table_has(&f->emptied, item->key)) {
		return false;
	}
	return f->st.step == REFILL_STEP_WRITE ||
	       (item->source != NULL && item->target == NULL);
}

/* `delete: all` also holds foreign keys whose names the source cannot have. */
static bool is_held_without_name(const struct refill *f,
				 const struct merge_item *item)
{
	if (!f->policy.only_held || f->conf.delete_policy != CONF_DELETE_ALL) {
		return false;
	}
	return item->target != NULL && !item->outside &&
	       item->source_key.n == 0;
}

static void seal(struct refill_scan *scan)
{
	if (scan->filling != NULL) {
		refill_batch_start(scan->filling);
		scan->filling = NULL;
	}
}

static bool item_cb(void *ctx, const struct merge_item *item)
{
	struct refill *f = ctx;
	struct refill_scan *scan = &f->scan;
	uint64_t next;
	bool sure;

	f->st.compared++;
	if (is_held_without_name(f, item)) {
		cutover_add_key(&f->st.foreign, item->key, NULL);
	}
	if (!is_for_this_step(f, item)) {
		return true;
	}
	if (store_name_number(item->source_key, &next, &sure)) {
		scan->has_numbered_key = true;
	}
	if (is_equal(f, item)) {
		f->st.equal++;
		return true;
	}
	if (scan->filling == NULL) {
		scan->filling = refill_batch_new(f);
	}
	if (!refill_batch_add(scan->filling, item)) {
		seal(scan);
		scan->is_paused = f->writer.n_batches >= WINDOW;
	}
	return !scan->is_paused;
}

static void closed_cb(void *ctx)
{
	struct refill_scan *scan = ctx;

	(void)scope_end(&scan->merging);
}

static void close_merge(void *ctx)
{
	struct refill_scan *scan = ctx;

	if (scan->merge != NULL) {
		merge_close(scan->merge, closed_cb, scan);
		scan->merge = NULL;
	}
}

static void end_cb(void *ctx, const struct kv_err *err)
{
	struct refill *f = ctx;

	if (err->status != KV_OK) {
		refill_fail(f, err);
		return;
	}
	f->st.equal -= KV_MIN(f->scan.written_before, f->st.equal);
	seal(&f->scan);
	close_merge(&f->scan);
}

/* Forgets what a scan finds again. What was done stays counted. */
static void reset_findings(struct refill *f)
{
	struct refill_status *st = &f->st;

	st->compared = 0;
	st->equal = 0;
	st->unknown = 0;
	cutover_clear_keys(&st->foreign);
	cutover_clear_keys(&st->leased);
	cutover_clear_keys(&st->kept);
	cutover_clear_keys(&st->left_out);
	cutover_clear_keys(&st->changed);
	cutover_clear_keys(&st->failed);
	if (st->order.dry_run) {
		cutover_clear_keys(&st->created);
		cutover_clear_keys(&st->overwritten);
		cutover_clear_keys(&st->revived);
		cutover_clear_keys(&st->deleted);
	}
	f->scan = (struct refill_scan){.written_before =
					   st->created.n + st->overwritten.n};
}

static void open_merge(struct refill *f)
{
	bool with_acls =
	    store_copies_acls(f->source) && f->st.step == REFILL_STEP_WRITE;
	/* With `source_now`, the guards are as recent as they can be. */
	struct merge_params p = {
	    .sched = agent_sched(f->agent),
	    .source = f->source,
	    .target = f->target,
	    .conf = &f->conf,
	    .mapping = f->mapping,
	    .worker = f->agent->worker,
	    .state = f->agent->state,
	    .route = f->ledger,
	    .user = MERGE_FOR_REFILL,
	    .source_epoch = &f->origin.epoch,
	    .source_now = true,
	    .with_source_acls = with_acls && !f->policy.only_held,
	    .with_target_acls = with_acls,
	    .ends_with_source = f->st.step == REFILL_STEP_DELETE,
	    .item = item_cb,
	    .end = end_cb,
	    .ctx = f};

	f->scan.merge = merge_open(&p);
	scope_begin(&f->scope, &f->scan.merging, close_merge, &f->scan);
	merge_start(f->scan.merge);
}

void refill_begin_deletes(struct refill *f)
{
	reset_findings(f);
	if (!f->st.order.dry_run && !refill_is_partial(&f->policy)) {
		/* An earlier attempt may have ended between two rounds. */
		f->scan.needs_round = f->emptied.n > 0;
		open_merge(f);
	}
}

void refill_begin_writes(struct refill *f)
{
	reset_findings(f);
	open_merge(f);
}

static void fail_for_keys(struct refill *f)
{
	const struct cutover_keys *failed = &f->st.failed;
	char key[SLICE_PRINT_MAX];
	struct kv_err err = {0};

	(void)kv_fail(&err, KV_REFUSED, "cannot %s %s%s: %s",
		      f->st.step == REFILL_STEP_DELETE ? "delete" : "write",
		      slice_print(failed->key[0], key, sizeof key),
		      failed->n > 1 ? " and other keys" : "",
		      f->writer.refusal.text);
	refill_fail(f, &err);
}

bool refill_step_scan(struct refill *f)
{
	struct refill_scan *scan = &f->scan;
	bool is_done;

	refill_step_batches(f);
	if (f->scope.canceled) {
		return false;
	}
	if (scan->is_paused && f->writer.n_batches < WINDOW) {
		scan->is_paused = false;
		merge_resume(scan->merge);
	}
	is_done = scope_is_empty(&f->scope) && f->writer.n_batches == 0;
	if (f->st.failed.n >= (is_done ? 1 : FAILED_MAX)) {
		fail_for_keys(f);
	}
	return is_done;
}

/* A ZooKeeper directory can be deleted only after its last child, and may not
 * even be a key until then. */
bool refill_step_deletes(struct refill *f)
{
	if (!refill_step_scan(f) || f->scope.canceled) {
		return false;
	}
	if (!f->scan.needs_round) {
		return true;
	}
	reset_findings(f);
	f->scan.only_emptied = true;
	open_merge(f);
	return false;
}
