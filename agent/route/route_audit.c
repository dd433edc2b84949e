/* route_audit.c: the stage AUDIT lists all keys of the source, and compares
 * their indexes with the ledger, before the route writes anything.
 *
 * It runs after a gap, if the check of the history (identity/history_check.h)
 * has no proof either way. The few keys that the check reads may all be
 * heartbeats, which applications rewrite right after a restore.
 *
 *   a key is older than its row        the source went back (merge.h)
 *   a change that the watch missed     the source is doubted
 *   an old key that the ledger lacks   likewise: a restore may have revived it
 *   no copied key is left as it was    see looks_wiped()
 *   all keys have changed at once      see may_be_snapshot()
 *   none of these                      the route continues
 *
 * Before a reconcile, it also shows whether too many keys are missing, which
 * the scan knows only at its end.
 *
 * A following route is audited, too, for changes that ZooKeeper has withheld
 * (agent/upkeep/rights/audit.h). A clean result here saves that second listing.
 */
#include "agent/context/text/topic.h"
#include "agent/route/route_int.h"
#include "agent/write/history.h"
#include "agent/write/snapshot_day.h"
#include "store/base/log.h"
#include "store/internal/unreadable.h"

/* Fewer keys may well all be deleted during a gap. */
#define WIPED_KEYS_MIN 10

/* Consul's watch does all this when it is opened, if the ledger has every
 * key. ZooKeeper's only asks for newer changes. */
static bool watch_audits(const struct route *r)
{
	return store_capabilities(r->env.source)->watch_finds_restore &&
	       known_has_all_keys(&r->known);
}

/* A wiped ZooKeeper or Consul leaves no proof once its index has caught up.
 * Other routes then stop at the fuse, but `delete: never` has no deletes for it
 * to hold. */
static bool suspects_wipe(const struct route *r)
{
	const struct conf_route *conf = r->p.conf;
	const struct store_caps *caps = store_capabilities(r->env.source);
	bool allows_any_loss = conf->max_delete.kind == CONF_FUSE_PERCENT &&
			       conf->max_delete.n >= 100;
	/* Had the prefix been recreated, it would have another identity. */
	bool has_its_prefix =
	    store_capabilities(r->env.source)->identifies_prefix &&
	    r->check.source.identity[0] != '\0';

	if (conf->delete_policy != CONF_DELETE_NEVER ||
	    !conf_holds_rollback(conf) || allows_any_loss) {
		return false;
	}
	return r->check.all_newest_differ && !caps->told_deletes &&
	       !has_its_prefix && store_why_hiding(r->env.source) == NULL;
}

/* May the source have lost enough keys for a hold? Without creation indexes,
 * nothing else shows that a changed key may have been created again. A single
 * pass never sees deletes, so any change since the last one may be such a loss.
 */
static bool may_have_lost_keys(const struct route *r)
{
	bool has_unseen_changes =
	    !r->p.follow && r->check.source.index > r->env.pos.cp.index;

	if (store_capabilities(r->env.source)->records_creation ||
	    !delete_can_hold_partial_loss(&r->env)) {
		return false;
	}
	return r->check.all_newest_differ || has_unseen_changes;
}

bool route_needs_audit(const struct route *r, bool reconciles)
{
	if (!env_has_witnesses(&r->env) || r->p.adopt != NULL) {
		return false;
	}
	if (r->check.n == 0 && reconciles) {
		return false; /* no key can have gone back */
	}
	/* It cannot start over once it has printed a part of its plan. */
	if (r->p.dry_run) {
		return true;
	}
	if (reconciles) {
		return r->check.is_unproven || may_have_lost_keys(r);
	}
	return r->check.is_unproven && (!watch_audits(r) || suspects_wipe(r));
}

/* The resumed watch reports deletes, and the changes after the checkpoint. */
static bool is_left_to_watch(const struct route_audit *a,
			     const struct merge_item *item)
{
	if (item->source == NULL) {
		return !item->skipped;
	}
	return !item->source->unreadable && item->source->index > a->checkpoint;
}

static void count_key(struct route_audit *a, const struct merge_item *item)
{
	enum row_finding finding;

	a->added += item->row == NULL && item->source != NULL ? 1 : 0;
	if (!merge_has_row(item, STATE_ROW_OWNED) || item->outside ||
	    item->row->leased || item->skipped) {
		return;
	}
	finding = row_compare(ROW_AT_SOURCE, item->row, item->source);
	if (finding == ROW_MISSING && !item->may_exist) {
		a->missing++;
	} else if (finding == ROW_NEWER) {
		a->rewritten++;
		a->rewritten_to = KV_MAX(a->rewritten_to, item->source->index);
	} else {
		a->others++;
	}
}

/* Applications may already have written heartbeats and defaults. A queue or a
 * registry replaces its keys with new ones. */
static bool looks_wiped(const struct route *r)
{
	const struct route_audit *a = &r->scan.audit;
	bool lacks_many = a->missing >= WIPED_KEYS_MIN &&
			  5 * a->missing > a->missing + a->rewritten;
	bool has_turned_over = 2 * a->added >= a->missing;

	return suspects_wipe(r) && a->others == 0 && lacks_many &&
	       !has_turned_over;
}

/* A single pass does not know whether Consul was refilled lately
 * (snapshot_day.h), so it saves the values of a tree that was rewritten as a
 * whole. */
static bool may_be_snapshot(const struct route *r)
{
	const struct route_audit *a = &r->scan.audit;

	if (r->p.follow || env_doubts_source(&r->env) ||
	    !snapshot_can_arrive_unseen(r->env.source)) {
		return false;
	}
	return a->others == 0 && a->rewritten > a->missing &&
	       a->rewritten + a->missing >= WIPED_KEYS_MIN;
}

static bool note_key(void *ctx, const struct merge_item *item)
{
	struct route *r = ctx;
	struct route_audit *a = &r->scan.audit;

	if ((!is_left_to_watch(a, item) && missed_in_listing(&r->env, item)) ||
	    missed_acl(&r->env, item)) {
		a->is_clean = false;
	}
	count_key(a, item);
	if (item->source == NULL ||
	    !change_is_covered(item->source, a->checkpoint)) {
		return true;
	}
	if (merge_has_row(item, STATE_ROW_OWNED)) {
		/* What the reverse route of a pair writes may leave a row as it
		 * was. */
		if (row_compare(ROW_AT_SOURCE, item->row, item->source) ==
			ROW_NEWER &&
		    !r->env.pair.active) {
			a->has_missed_change = true;
		}
	} else if (item->row == NULL ||
		   item->row->source_index > item->source->index) {
		a->unknown_keys++;
	}
	return true;
}

static void note_page(void *ctx, const struct store_page *page)
{
	struct route *r = ctx;

	if (!r->restart.reconciles) {
		(void)filter_log_find_unlisted(&r->seed.filters, r->p.conf,
					       page);
	}
}

/* A resumed watch counts the missing keys itself. */
static void note_loss(struct route *r)
{
	const struct route_audit *a = &r->scan.audit;

	if (r->restart.reconciles && delete_would_wait(&r->env, a->missing)) {
		delete_note_loss(&r->env, a->rewritten_to, a->others == 0);
	}
}

static void merge_closed(void *ctx)
{
	struct route *r = ctx;
	struct route_audit *a = &r->scan.audit;

	if (!scope_end(&a->work)) {
		return;
	}
	if (looks_wiped(r)) {
		history_note(&r->env, HISTORY_REPLACED, HISTORY_SAME);
		route_restart(
		    r, "the source was a different store, or was rolled back");
	} else if (a->has_missed_change) {
		/* That is no proof: the watch also misses changes that an ACL
		 * hides for a while. */
		history_note(&r->env, HISTORY_DOUBTED, HISTORY_SAME);
		route_restart(r,
			      "the source has changes that it never reported");
	} else if (a->unknown_keys > r->env.lists.quarantine &&
		   !r->restart.reconciles) {
		history_note(&r->env, HISTORY_DOUBTED, HISTORY_SAME);
		route_restart(r, "the source has keys that it never reported");
	} else if (may_be_snapshot(r) &&
		   !delete_would_wait(&r->env, a->missing)) {
		history_note(&r->env, HISTORY_DOUBTED, HISTORY_SAME);
		route_restart(r, "all keys have changed at once");
	} else {
		note_loss(r);
		route_work_done(r, STAGE_AUDIT);
	}
}

static void close_merge(void *ctx)
{
	struct route *r = ctx;

	if (r->scan.audit.merge != NULL) {
		merge_progress(r->scan.audit.merge, &r->scan.audit.read);
		merge_close(r->scan.audit.merge, merge_closed, r);
		r->scan.audit.merge = NULL;
	}
}

static void merge_ended(void *ctx, const struct kv_err *err)
{
	if (err->status == KV_OK) {
		close_merge(ctx);
	} else {
		route_scan_trouble(ctx, err);
	}
}

void route_begin_audit(struct route *r)
{
	struct route_env *env = &r->env;
	struct route_audit *a = &r->scan.audit;
	struct merge_params p = {.sched = env->sched,
				 .source = env->source,
				 .conf = env->conf,
				 .mapping = env->mapping,
				 .worker = env->worker,
				 .state = env->state,
				 .route = env->route,
				 .source_epoch = &env->history.source_epoch,
				 .reads = &env->pace.bytes_in,
				 .skip_values = true,
				 .has_witnesses = true,
				 .source_page = note_page,
				 .item = note_key,
				 .end = merge_ended,
				 .ctx = r};

	/* A doubted source has no checkpoint, so a missed change restarts the
	 * route only once. */
	ERGO(env_doubts_source(env), !env->pos.cp.complete);
	LOG_STEP("checking that no key of the source went back",
		 LOG_S("route", r->p.conf->name),
		 LOG_U("keys", env->lists.keys));
	auditor_note_listing(&r->auditor);
	*a = (struct route_audit){
	    .merge = merge_open(&p),
	    .is_clean = true,
	    .checkpoint = env->pos.cp.complete ? env->pos.saved : 0};
	scope_begin(&r->run, &a->work, close_merge, r);
	merge_start(a->merge);
}

void route_retry_audit(struct route *r)
{
	if (r->scan.audit.merge != NULL) {
		merge_resume(r->scan.audit.merge);
	}
}
