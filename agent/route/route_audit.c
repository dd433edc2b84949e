/* route_audit.c: lists all keys of the source, and compares their indexes with
 * the ledger, before the route writes anything.
 *
 * It runs after a gap at the source. The few keys that the check of the history
 * reads (identity/history_check.h) may all be heartbeats, which applications
 * rewrite right after a restore.
 *
 *   a key is older than its row        the source went back (merge.h)
 *   a change that the watch missed     the source is doubted
 *   an old key that the ledger lacks   likewise: a restore may have revived it
 *   no copied key is left as it was    see looks_wiped()
 *   all keys have changed at once      see may_be_snapshot()
 *   none of these                      the route continues
 *
 * etcd is listed as of the checkpoint, so that later writes hide nothing. A key
 * that differs there is also read as of its own row: if it was not written
 * then, the source went back.
 *
 * A route that resumes waits only so long. It then saves every value that it
 * replaces, until a round has seen all keys (agent/upkeep/compare/verifier.h).
 *
 * Before a reconcile, the audit also shows whether too many keys are missing,
 * which the scan knows only at its end.
 */
#include "agent/context/text/topic.h"
#include "agent/route/route_int.h"
#include "agent/write/history.h"
#include "agent/write/snapshot_day.h"
#include "store/base/log.h"
#include "store/internal/unreadable.h"

/* Fewer keys may well all be deleted during a gap. */
#define WIPED_KEYS_MIN 10
/* How long it may delay the writes of a route that resumes. */
#define DELAY_MAX_MS 5000
/* So many keys are read as of their own rows. */
#define ODD_KEYS_MAX 16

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

static bool needs_listing(const struct route *r)
{
	const struct history_check *c = &r->check;

	return c->is_unproven ||
	       (c->needs_proof && c->saved_to != 0 && route_reports_deletes(r));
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
		return needs_listing(r) || may_have_lost_keys(r);
	}
	if (suspects_wipe(r)) {
		return r->check.is_unproven;
	}
	/* Otherwise repeated gaps could keep a large tree from being copied. */
	return needs_listing(r) && !watch_audits(r) &&
	       !r->env.history.is_unproven;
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

/* The key is as of the checkpoint. It may differ from its row within one
 * history: the route drops a put if the key is deleted by then, and what the
 * reverse route of a pair writes may leave a row as it was. */
static void note_past_key(struct route_audit *a, const struct merge_item *item)
{
	enum row_finding finding =
	    row_compare(ROW_AT_SOURCE, item->row, item->source);
	struct state_row row;

	if (finding == ROW_UNKNOWN || finding == ROW_SAME || item->skipped ||
	    item->outside || item->row->source_index > a->checkpoint) {
		return;
	}
	if (a->odd.n < ODD_KEYS_MAX) {
		row = *item->row;
		row.key = slice_dup(&a->arena, row.key);
		sample_add(&a->odd, &row, 1);
	}
}

static bool note_key(void *ctx, const struct merge_item *item)
{
	struct route *r = ctx;
	struct route_audit *a = &r->scan.audit;

	count_key(a, item);
	if (route_reports_deletes(r) && item->source_at <= a->checkpoint) {
		note_past_key(a, item);
		return true;
	}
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

/* A resumed watch counts the missing keys itself. */
static void note_loss(struct route *r)
{
	const struct route_audit *a = &r->scan.audit;

	if (r->restart.reconciles && delete_would_wait(&r->env, a->missing)) {
		delete_note_loss(&r->env, a->rewritten_to, a->others == 0);
	}
}

/* ---- the verdict ---- */

static void restart_with(struct route *r, enum history source, const char *why)
{
	history_note(&r->env, source, HISTORY_SAME);
	if (source == HISTORY_REPLACED) {
		route_restart_reverse(r);
	}
	route_restart(r, why);
}

static bool has_lost_write(const struct sample *odd)
{
	for (size_t i = 0; odd->err.status == KV_OK && i < odd->n; i++) {
		const struct sample_key *k = &odd->keys[i];

		if (k->finding == ROW_OLDER ||
		    (k->finding == ROW_MISSING && k->view == SAMPLE_PAST)) {
			return true;
		}
	}
	return false;
}

/* True: the route starts over. */
static bool restarts(struct route *r)
{
	const struct route_audit *a = &r->scan.audit;

	if (has_lost_write(&a->odd) || looks_wiped(r)) {
		restart_with(
		    r, HISTORY_REPLACED,
		    "the source was a different store, or was rolled back");
	} else if (a->has_missed_change) {
		/* That is no proof: the watch also misses changes that an ACL
		 * hides for a while. */
		restart_with(r, HISTORY_DOUBTED,
			     "the source has changes that it never reported");
	} else if (a->unknown_keys > r->env.lists.quarantine &&
		   !r->restart.reconciles) {
		restart_with(r, HISTORY_DOUBTED,
			     "the source has keys that it never reported");
	} else if (may_be_snapshot(r) &&
		   !delete_would_wait(&r->env, a->missing)) {
		restart_with(r, HISTORY_DOUBTED,
			     "all keys have changed at once");
	}
	return r->run.canceled;
}

static void conclude(struct route *r)
{
	struct route_audit *a = &r->scan.audit;

	if (restarts(r)) {
		return;
	}
	if (a->is_incomplete || a->odd.n > 0) {
		history_set_unproven(&r->env, true);
		delete_set_replaces_replay(&r->env, false);
	}
	if (r->stage == STAGE_AUDIT) {
		note_loss(r);
		route_work_done(r, STAGE_AUDIT);
	} else if (a->err.status != KV_OK) {
		route_trouble(r, &a->err);
	} else {
		route_history_audited(r);
	}
}

static void finish(struct route *r)
{
	struct route_audit *a = &r->scan.audit;

	a->is_running = false;
	scope_timer_stop(&r->scan.audit_timer);
	if (r->p.verifies != NULL) {
		turns_give_back(&r->p.verifies->audits, &a->turn);
	}
	if (scope_end(&a->work)) {
		conclude(r);
	}
	sample_free(&a->odd);
	arena_free(&a->arena);
}

/* After an error, the keys are left to the round. */
static void odd_keys_read(struct sample *odd)
{
	finish(odd->data);
}

static void merge_closed(void *ctx)
{
	struct route *r = ctx;
	struct sample *odd = &r->scan.audit.odd;

	r->scan.audit.is_closing = false;
	if (odd->n == 0 || r->run.canceled) {
		finish(r);
		return;
	}
	for (size_t i = 0; i < odd->n; i++) {
		odd->keys[i].at = odd->keys[i].row.source_index;
	}
	r->scan.audit.reads_odd_keys = true;
	sample_read(odd);
}

/* ---- the listing ---- */

static void stop(void *ctx)
{
	struct route *r = ctx;
	struct route_audit *a = &r->scan.audit;

	if (a->merge != NULL) {
		a->is_closing = true;
		merge_close(a->merge, merge_closed, r);
		a->merge = NULL;
	} else if (a->reads_odd_keys) {
		sample_cancel(&a->odd);
	} else if (!a->is_closing) {
		finish(r); /* it has waited for its turn */
	}
}

static void give_up(void *ctx)
{
	struct route *r = ctx;

	r->scan.audit.is_incomplete = true;
	stop(r);
}

static void merge_ended(void *ctx, const struct kv_err *err)
{
	struct route *r = ctx;

	if (err->status == KV_OK) {
		scope_timer_stop(&r->scan.audit_timer);
		stop(r);
	} else if (r->stage == STAGE_AUDIT ||
		   kv_err_has(err, KV_TAG_WENT_BACK)) {
		scope_timer_stop(&r->scan.audit_timer);
		route_scan_trouble(r, err);
	} else {
		r->scan.audit.err = *err;
		give_up(r);
	}
}

static void begin_listing(struct turn *turn)
{
	struct route *r = kv_container_of(turn, struct route, scan.audit.turn);
	struct route_env *env = &r->env;
	struct route_audit *a = &r->scan.audit;
	/* A reconcile needs to know what is missing now. */
	bool reads_past = route_reports_deletes(r) && !may_have_lost_keys(r);
	struct merge_params p = {.sched = env->sched,
				 .source = env->source,
				 .conf = env->conf,
				 .mapping = env->mapping,
				 .worker = env->worker,
				 .state = env->state,
				 .route = env->route,
				 .source_epoch = &env->history.source_epoch,
				 .source_at = reads_past ? a->checkpoint : 0,
				 .reads = &env->pace.bytes_in,
				 .skip_values = true,
				 .has_witnesses = true,
				 .item = note_key,
				 .end = merge_ended,
				 .ctx = r};

	a->merge = merge_open(&p);
	merge_start(a->merge);
}

static bool has_time_limit(const struct route *r)
{
	return r->p.follow && !r->p.dry_run && !r->restart.reconciles &&
	       !suspects_wipe(r);
}

void route_begin_audit(struct route *r)
{
	struct route_env *env = &r->env;
	struct route_audit *a = &r->scan.audit;
	bool has_checkpoint = env->pos.cp.complete || route_reports_deletes(r);

	/* A doubted source has no checkpoint, so a missed change restarts the
	 * route only once. */
	ERGO(env_doubts_source(env), !env->pos.cp.complete);
	LOG_STEP("checking that no key of the source went back",
		 LOG_S("route", r->p.conf->name),
		 LOG_U("keys", env->lists.keys));
	*a = (struct route_audit){.checkpoint =
				      has_checkpoint && !env_doubts_source(env)
					  ? r->check.saved_to
					  : 0,
				  .odd = {.store = env->source,
					  .side = ROW_AT_SOURCE,
					  .mapping = env->mapping,
					  .epoch = &env->history.source_epoch,
					  .cb = odd_keys_read,
					  .data = r},
				  .is_running = true,
				  .turn = {.begin = begin_listing}};
	scope_begin(&r->run, &a->work, stop, r);
	if (has_time_limit(r)) {
		scope_timer_start(&r->run, &r->scan.audit_timer, DELAY_MAX_MS,
				  give_up, r);
	}
	/* A route that reconciles has its turn already. */
	if (!has_time_limit(r) || r->p.verifies == NULL ||
	    turns_take(&r->p.verifies->audits, &a->turn)) {
		begin_listing(&a->turn);
	}
}

void route_retry_audit(struct route *r)
{
	if (r->scan.audit.merge == NULL) {
		return;
	}
	if (has_time_limit(r)) {
		scope_timer_start(&r->run, &r->scan.audit_timer, DELAY_MAX_MS,
				  give_up, r);
	}
	merge_resume(r->scan.audit.merge);
}
