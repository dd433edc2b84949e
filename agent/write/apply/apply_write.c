/* apply_write.c: the step WRITE of a batch. As many items as the target takes
 * at once go out in one write. Each operation has its own guard and its own
 * result.
 *
 *   ready items --> budgets (max_writes, max_bytes) --> store_write
 *      |--> done: a row for the ledger
 *      |--> guard failed, or no answer: READ
 *      `--> refused, or the guard keeps failing: quarantine
 */
#include "agent/context/position.h"
#include "agent/rules/filter.h"
#include "agent/write/apply/apply_int.h"
#include "agent/write/apply/by_row.h"
#include "agent/write/apply/decide.h"
#include "agent/write/apply/open_writes.h"
#include "agent/write/apply/splits.h"
#include "agent/write/history.h"
#include "agent/write/note.h"
#include "agent/write/replaced/to_log.h"
#include "agent/write/shared.h"
#include "store/base/log.h"
#include "store/base/point.h"
#include "store/internal/directories.h"

#define PLACE_MS 10
/* See set_rivals_aside(). */
#define RACED_WRITES_MAX 2

static void count_written(struct apply *a, struct batch_item *it)
{
	struct route_env *env = a->env;

	it->wrote = true;
	if (it->is_delete) {
		ENV_COUNT(env, deletes);
		if (delete_is_inferred(it->why) && !it->tries.counted_delete) {
			tries_count_delete(env, it,
					   reconcile_row_is_at_both(&it->row));
		}
		LOG_DEBUG("deleted", LOG_S("route", env->conf->name),
			  LOG_B("key", it->key),
			  LOG_S("why", delete_why_text(it->why)));
	} else {
		ENV_COUNT(env, puts);
		env->counts.value_bytes += it->content.value.n;
	}
	env->counts.written++;
	env->counts.written_bytes += it->key.n + content_size(it->content);
	if (it->reported_ms != 0) {
		count_age(&env->counts, a->answered_ms - it->reported_ms);
	}
}

/* The record of an ACL that is left to the reverse route stays as it was. */
static void note_acl(struct batch_item *it, const struct store_op *op)
{
	it->row.acl = it->acl.record;
	if (it->acl.record.hash != 0 && it->acl.verdict != ACL_LEAVE) {
		it->row.acl.target = op->acl_stamp;
	}
}

/* The target has carried out the operation: sets the row to be saved. */
static void note_for_log(struct route_env *env, const struct batch_item *it)
{
	if (it->is_delete && conf_keep_ms(env->conf) == 0) {
		to_log_omit(env);
	} else if (it->is_delete) {
		young_drop(&env->young, it->key);
	} else if (it->is_born && decide_has_log(env)) {
		young_add(&env->young, env->sched, it->key, it->reported_ms);
	}
}

static void op_done(struct apply *a, struct batch_item *it,
		    const struct store_op *op)
{
	count_written(a, it);
	tries_note_done(it);
	note_for_log(a->env, it);
	/* Indexes of the target only grow. If this one is lower than one that
	 * was seen before the write, the target was set back. One exception:
	 * Consul writes nothing if the key has this value already. The key then
	 * keeps the index that the guard names. */
	if (op->index < a->target_was && op->index > 0 &&
	    (op->guard != STORE_GUARD_VERSION ||
	     op->version.a != op->expect.a)) {
		history_note_sign(a->env, ENV_SIGN_BACK);
	}
	it->target_index = op->index;
	it->target_at = op->index;
	if (it->is_delete) {
		batch_item_set_row(it, STATE_ROW_GONE, it->source_index, NULL);
	} else {
		batch_item_set_row(
		    it, STATE_ROW_OWNED, it->source_index,
		    &(struct reconcile_side){.version = op->version,
					     .hash = it->hash,
					     .leased = it->content.leased,
					     .lease = op->lease});
		note_acl(it, op);
	}
	if (!it->is_delete && op->guard == STORE_GUARD_ABSENT) {
		env_note_new_parent(a->env, it->source_key, it->counter);
		env_note_fresh_acl(a->env, it->key, it->acl.record);
	}
	it->is_noted = a->note_is_conclusive && note_tells_version(op) &&
		       state_acl_eq(it->row.acl, it->decided_by.acl) &&
		       key_lease_eq(it->row.lease, it->decided_by.lease);
	batch_item_done(it);
}

/* The target has refused a newer value, and keeps what it has. If that is ours,
 * its row is marked as STALE. */
static void keep_stale(const struct route_env *env, struct batch_item *it)
{
	const struct reconcile_side *target = &it->conflict_target;
	bool unheard = false; /* is it ours although the answer was lost? */

	for (size_t i = 0; i < it->tries.n_intents; i++) {
		unheard = unheard || (!it->tries.intents[i].is_delete &&
				      kv_hash_eq(&it->tries.intents[i].hash,
						 &target->hash));
	}
	unheard = unheard && target->present &&
		  it->guard == STORE_GUARD_VERSION &&
		  store_version_eq(it->expect, target->version);
	if (it->guard == STORE_GUARD_ABSENT && state_row_is_ours(&it->row)) {
		/* READ has found that the target lacks the key. */
		batch_item_set_row(it, STATE_ROW_GONE, it->source_index, NULL);
	} else if (unheard) {
		batch_item_set_row(it, STATE_ROW_STALE, it->source_index,
				   target);
		it->target_index = target->index;
	} else if (state_row_is_ours(&it->row)) {
		batch_item_set_stale(it);
		if (env_has_new_target(env)) {
			/* It would prove the same restore again. */
			batch_item_forget_version(it);
		}
	}
}

void apply_refuse(struct apply *a, struct batch_item *it,
		  enum state_cause cause, const char *reason)
{
	if (it->tries.earlier == WRITES_OPEN) {
		/* An earlier write of the key may still land. What the target
		 * keeps is known only after that. */
		it->step = ITEM_WAIT;
		it->wait_until_ms = a->env->open.lands_until_ms;
		decision_log_item(a->env, it,
				  "an earlier write may still arrive");
		return;
	}
	it->refused =
	    arena_memdup(&a->batch->arena, reason, strlen(reason) + 1);
	it->cause = cause;
	it->listed = LISTED_QUARANTINED;
	keep_stale(a->env, it);
	batch_item_done(it);
	decision_log_item(a->env, it, reason);
}

/* The target refuses this key for good, or until it has room: the key is
 * quarantined. The reason is the store's own message if it has one. */
static void op_refused(struct apply *a, struct batch_item *it, int status)
{
	const struct kv_err *err = &a->write.err;
	enum state_cause cause = STATE_CAUSE_UNFIT;
	const char *what = NULL;
	const char *text = err->status == status && err->text[0] != '\0'
			       ? err->text
			       : kv_status_text(status);
	struct kv_err reason;

	if (status == KV_NO_SPACE) {
		cause = STATE_CAUSE_NO_ROOM;
		what = ENV_NO_ROOM;
		a->env->session.has_refused = false;
	} else if (status == KV_DENIED) {
		cause = STATE_CAUSE_NO_RIGHT;
		what =
		    kv_err_has(err, KV_TAG_REMEDY) ? ENV_REFUSED : ENV_NO_RIGHT;
		a->env->denial = *err;
	}
	(void)kv_fail(&reason, status, "%s%s%s", what == NULL ? "" : what,
		      what == NULL ? "" : ": ", text);
	if (what != NULL && it->tries.earlier != WRITES_OPEN) {
		env_count_no_room(a->env, status, what, text);
	}
	apply_refuse(a, it, cause, reason.text);
}

/* Does the target deny the write of single keys, so that the others can go on?
 */
static bool is_denied_key(const struct apply *a, int status)
{
	return status == KV_DENIED &&
	       (store_capabilities(a->env->target)->denies_keys ||
		kv_err_has(&a->write.err, KV_TAG_SINGLE_KEYS));
}

/* Does the put take a copy for lost only because a listing lacks it? */
static bool may_hide_copy(const struct batch_item *it)
{
	return it->guard == STORE_GUARD_ABSENT && state_row_is_ours(&it->row) &&
	       it->read_index == 0;
}

/* Was the put taken for that of an old key only because the watch does not say
 * when the key was created? */
static bool may_be_new_key(const struct route_env *env,
			   const struct batch_item *it,
			   const struct store_op *op)
{
	return op->comes_back && env->pos.cp.acls.copied_until != 0 &&
	       it->guard == STORE_GUARD_ABSENT && it->read_index == 0;
}

/* Handles the result of one operation. Returns whether its guard failed. */
static bool op_result(struct apply *a, struct batch_item *it,
		      const struct store_op *op)
{
	/* The ACL may have been set although the data was not. */
	it->acl.target_stamp = op->acl_stamp;
	switch (op->status) {
	case KV_OK:
		op_done(a, it, op);
		return false;
	case KV_KEY_MODIFIED:
	case KV_KEY_EXISTS:
	case KV_KEY_NOT_FOUND:
		/* Somebody has changed the key, or a late write of ours has. If
		 * source and target are one tree, the source's own change did
		 * it: check that too. */
		ends_question(a->env->marks, a->env->pos.cp.source_index);
		apply_read_instead(
		    a, it, "the target's key is not as the write expected");
		it->reads_target_only = by_row_trusts_change(a->env, it);
		if (tries_note_lost_race(a->env, it)) {
			apply_refuse(a, it, STATE_CAUSE_CONTESTED,
				     CONTESTED_REASON);
		}
		return true;
	case KV_TOO_LARGE:
	case KV_INVALID_KEY:
	case KV_NO_SPACE:
		op_refused(a, it, op->status);
		return false;
	case KV_DENIED:
		if (is_denied_key(a, op->status) && may_hide_copy(it)) {
			apply_read_instead(
			    a, it,
			    "the target denies the put, and may hide the copy");
		} else if (is_denied_key(a, op->status) &&
			   may_be_new_key(a->env, it, op)) {
			apply_read_instead(
			    a, it,
			    "the target denies the put, unless the key is new");
		} else if (is_denied_key(a, op->status)) {
			op_refused(a, it, op->status);
		}
		return false;
	case KV_UNKNOWN_OUTCOME:
		tries_note_unanswered(it, a->write.settled);
		it->step = ITEM_READ;
		/* A shared key may have changed hands meanwhile. */
		it->reads_target_only =
		    !shared_is(a->env) && by_row_trusts_change(a->env, it);
		decision_log_item(a->env, it,
				  "the outcome of the write is unknown");
		return false;
	default:
		return false; /* not done: it is written again */
	}
}

/* One failed guard fails a whole transaction. With many heartbeats in a batch,
 * another one fails each time, although each key loses only now and then. So
 * all keys that have lost step aside together. */
static void set_rivals_aside(struct apply *a)
{
	for (size_t i = 0; i < a->batch->n; i++) {
		struct batch_item *it = &a->batch->items[i];
		bool tries_again =
		    it->step == ITEM_READ || it->step == ITEM_WRITE;

		if (tries_again && it->tries.lost_races > 0 &&
		    it->tries.earlier == WRITES_ANSWERED) {
			apply_refuse(a, it, STATE_CAUSE_CONTESTED,
				     CONTESTED_REASON);
		}
	}
}

/* Handles the results of all operations. `all_unknown`: none of them can be
 * trusted. */
static void ops_results(struct apply *a, bool all_unknown)
{
	size_t guards = 0;
	size_t unknown = 0;
	bool has_new_rival = false;

	for (size_t i = 0; i < a->write.n_ops; i++) {
		struct batch_item *it = &a->batch->items[a->op_items[i]];

		if (all_unknown) {
			a->ops[i].status = KV_UNKNOWN_OUTCOME;
		}
		if (op_result(a, it, &a->ops[i])) {
			guards++;
			/* The first failure is an ordinary conflict. */
			has_new_rival =
			    has_new_rival || it->tries.lost_races == 2;
		}
		unknown += it->tries.earlier == WRITES_OPEN ? 1 : 0;
	}
	a->n_raced += has_new_rival ? 1 : 0;
	if (guards > 0 && a->n_raced >= RACED_WRITES_MAX && a->env->follows) {
		set_rivals_aside(a);
	}
	if (guards > 0 && a->write.n_ops > 1) {
		splits_count(a, "a guard failed");
	}
	splits_check_write(a);
	if (unknown == 0) {
		return;
	}
	/* Operations without an answer may still land, until the target's
	 * server has given them up. */
	ENV_COUNT(a->env, unknown);
	env_note_write_may_land(a->env);
	for (size_t i = 0; i < a->write.n_ops; i++) {
		const struct store_op *op = &a->ops[i];

		if (op->status == KV_UNKNOWN_OUTCOME &&
		    op->kind == STORE_OP_PUT &&
		    op->guard == STORE_GUARD_ABSENT) {
			env_open_put_add(a->env, op->key, op->leased);
		}
	}
}

static size_t count_ops(const struct apply *a, int status)
{
	size_t n = 0;

	for (size_t i = 0; i < a->write.n_ops; i++) {
		n += a->ops[i].status == status ? 1 : 0;
	}
	return n;
}

static bool some_op_failed(const struct apply *a)
{
	return count_ops(a, KV_OK) + count_ops(a, KV_CANCELED) < a->write.n_ops;
}

/* Some operations have failed. A loose write may be done without them, or be
 * refused as a whole. Then it goes again without them. If that is refused, too,
 * there are probably more to come (another writer is at work, or the target
 * denies many keys), and each refusal costs a trip with all the others: the
 * next writes are smaller. */
static void note_failures(struct apply *a)
{
	uint32_t n = (uint32_t)a->write.n_ops;

	if (count_ops(a, KV_OK) > 0) {
		env_saw_target(a->env, &a->write.origin);
	} else if (a->write.loose) {
		a->limit = a->limit == UINT32_MAX
			       ? n
			       : KV_MAX(n / 4, a->env->pace.batch_ops);
	}
}

/* Handles the answer to a write. What an error means for the batch depends on
 * the class of its status. */
static void write_result(struct apply *a)
{
	struct kv_err blamed = a->write.err, *err = &blamed;

	blame_store(err, COUNT_TARGET);
	if (apply_needs_other_lease(a)) {
		ops_results(a, false);
		apply_step(a); /* it gets another lease, and is sent again */
		return;
	}
	if (err->status == KV_CANNOT_LOCK) {
		journal_sync(
		    a->env->journal); /* finds out if the lead is lost */
	}
	if (a->write.out_of_turn) {
		apply_step(a); /* nothing was done: it is sent again */
		return;
	}
	switch (kv_status_class(err->status)) {
	case KV_CLASS_OK:
		env_saw_target(a->env, &a->write.origin);
		ops_results(a, false);
		apply_step(a);
		return;
	case KV_CLASS_KEY:
		/* If no operation is to blame, the write as a whole was too
		 * large: half as many are tried. */
		if (some_op_failed(a)) {
			if (err->status == KV_INVALID_KEY &&
			    a->write.n_ops > 1) {
				splits_count(a, "the target refuses a key");
			}
			note_failures(a);
			ops_results(a, false);
		} else if (a->write.n_ops == 1) {
			op_refused(a, &a->batch->items[a->op_items[0]],
				   KV_TOO_LARGE);
		} else {
			a->limit = (uint32_t)((a->write.n_ops + 1) / 2);
			splits_count(a,
				     "the target accepts only smaller writes");
		}
		apply_step(a);
		return;
	case KV_CLASS_RESYNC:
		/* Every operation counts as unknown. Unless the answer was
		 * lost, READ can find out at once. */
		ops_results(a, true);
		if (a->write.settled) {
			apply_step(a);
		} else {
			apply_trouble(a, err);
		}
		return;
	case KV_CLASS_RETRY:
	case KV_CLASS_FATAL:
	default:
		/* What was not done is written again after apply_retry(). If
		 * the target has only refused single keys, the others need not
		 * wait for that. */
		ops_results(a, false);
		if ((err->status == KV_NO_SPACE ||
		     is_denied_key(a, err->status)) &&
		    some_op_failed(a)) {
			if (a->write.n_ops > 1 && !a->batch->is_split) {
				splits_count(a, "the target refuses a key");
			}
			note_failures(a);
			apply_step(a); /* the others go on */
		} else {
			apply_trouble(a, err);
		}
		return;
	}
}

static void write_cb(struct store_write *req)
{
	struct apply *a = req->data;

	POINT("apply.write_answered");
	a->request = REQUEST_NONE;
	a->answered_ms = sched_now(a->env->sched);
	a->env->counts.batches++;
	apply_advanced(a);
	write_result(a);
}

static struct slice parent_key(struct slice key)
{
	do {
		key.n--;
	} while (key.n > 0 && key.p[key.n] != '/');
	return key;
}

/* Where directories are keys, a parent stays until its own delete arrives. None
 * arrives for those that the filters leave out. Of these, the ones that only
 * lead to an included name would pile up, so they go with their last child,
 * unless another route may mirror them. Returns store_op.purge_from. */
static size_t unmirrored_parents(const struct route_env *env,
				 const struct batch_item *it)
{
	struct slice source, target;
	size_t from = 0;

	if (!it->is_delete || it->source_key.n == 0 || shared_is(env) ||
	    !store_has_directory_keys(env->target)) {
		return 0;
	}
	source = parent_key(it->source_key);
	target = parent_key(it->key);
	while (source.n > 0 && target.n > 0 &&
	       !filter_pass(env->conf, source) &&
	       !filter_selects_children(env->conf, source)) {
		from = target.n;
		source = parent_key(source);
		target = parent_key(target);
	}
	return from;
}

static void op_fill(const struct route_env *env, struct store_op *op,
		    const struct batch_item *it)
{
	PRE(it->rescue == SAVE_NOT);
	memset(op, 0, sizeof *op);
	op->kind = it->is_delete ? STORE_OP_DELETE : STORE_OP_PUT;
	op->guard = it->guard;
	op->expect = it->expect;
	op->key = it->key;
	op->value = it->content.value;
	op->attrs = it->content.attrs;
	op->leased = it->content.leased;
	if (op->leased) {
		op->lease =
		    lease_of_copy(&env->leases.policy, it->content.lease);
	}
	if (!it->is_delete && it->guard == STORE_GUARD_VERSION &&
	    store_copies_acls(env->target)) {
		op->keeps_acl = it->acl.verdict != ACL_WRITE;
		op->acl_stamp = it->acl.target_stamp;
	}
	ERGO(it->content.lacks_acl, op->keeps_acl);
	/* An empty znode has no secret, and may be a container. */
	op->comes_back = !it->is_new_key && op->value.n > 0 && !op->leased;
	op->unbind = it->unbind;
	op->purge_from = unmirrored_parents(env, it);
	/* The backend sets the status of each operation that it tries. */
	op->status = KV_CANCELED;
}

bool apply_is_ready(const struct apply *a, const struct batch_item *it)
{
	return it->step == ITEM_WRITE && apply_wait_until(a, it) == 0;
}

static size_t count_unfinished(const struct batch *b)
{
	size_t n = 0;

	for (size_t i = 0; i < b->n; i++) {
		n += b->items[i].step == ITEM_DONE ? 0 : 1;
	}
	return n;
}

/* Fills a->ops with what one write can take. */
static void write_prepare(struct apply *a)
{
	const struct store_caps *caps = store_capabilities(a->env->target);
	size_t most_bytes =
	    budget_most(&a->env->pace.bytes_out, caps->max_bytes);
	size_t most = KV_MIN(KV_MAX(caps->max_ops, caps->max_loose), a->limit);
	struct batch *b = a->batch;
	struct batch_size packed = {0};
	size_t bytes = 0;
	size_t n = 0;
	struct lease_load load = {};
	const char *limit = NULL;
	bool noted = a->env->journal != NULL;
	size_t note = noted ? JOURNAL_NOTE_FIXED : 0;

	most = budget_most(&a->env->pace.keys_out, most);
	most = KV_MAX(KV_MIN(most, b->n), 1);
	if (a->ends.is_trial) {
		most = 1;
	}
	arena_reset(&a->scratch);
	a->ops = arena_alloc(&a->scratch, most * sizeof *a->ops);
	a->op_items = arena_alloc(&a->scratch, most * sizeof *a->op_items);
	for (size_t i = 0; i < b->n && n < most; i++) {
		const struct batch_item *it = &b->items[i];
		size_t size = it->key.n + content_size(it->content);

		if (!apply_is_ready(a, it)) {
			continue;
		}
		size += noted ? it->key.n + JOURNAL_NOTE_OP : 0;
		if (n > 0 && note + bytes + size > most_bytes) {
			limit = note + bytes + size <= caps->max_bytes
				    ? "max_bytes"
				    : limit;
			continue;
		}
		batch_size_add(&packed, it->key, it->content);
		if (!b->stays_whole && !batch_may_pack(a->env, packed)) {
			break;
		}
		if (it->content.leased &&
		    !apply_lease_has_room(a->env, it, &load) && n > 0) {
			limit =
			    "the target limits the leased keys in one write";
			break;
		}
		bytes += size;
		a->op_items[n] = i;
		op_fill(a->env, &a->ops[n++], it);
	}
	memset(&a->write, 0, sizeof a->write);
	a->write.ops = a->ops;
	a->write.n_ops = n;
	a->write.loose = n > caps->max_ops;
	a->write.in_gap = b->in_gap;
	if (limit != NULL) {
		splits_count(a, limit);
	}
	a->bytes = bytes;
	a->writes_all = apply_has_window(a) && n == count_unfinished(b);
	POST(n > 0);
}

/* Is the state file still there? The intents may have been saved long ago, and
 * the target unreachable since. Looking takes five system calls, so it is done
 * for all writes within PLACE_MS once. */
static int check_place(struct route_env *env, struct kv_err *err)
{
	uint64_t now = sched_now(env->sched);

	if (env->disk.placed_ms != 0 && now - env->disk.placed_ms < PLACE_MS) {
		return KV_OK;
	}
	env->disk.placed_ms = 0;
	if (state_check_place(env->state, err) != KV_OK) {
		return err->status;
	}
	env->disk.placed_ms = now;
	return KV_OK;
}

/* Sends the write, which both budgets have let pass. */
static void write_send(struct apply *a)
{
	struct kv_err err = {0};
	int rv;

	/* Earlier writes may have failed while this one waited for a budget. */
	if (!apply_take_turn(a)) {
		a->request = REQUEST_NONE;
		return;
	}
	if (!apply_ends_allow(a)) { /* there is a new connection by now */
		a->request = REQUEST_NONE;
		apply_step_later(a);
		return;
	}
	if (check_place(a->env, &err) != KV_OK) {
		a->request = REQUEST_NONE;
		apply_trouble(a, &err);
		return;
	}
	if (a->env->journal != NULL) {
		note_add(a);
	}
	apply_ends_note_write(a);
	a->target_was = a->env->pos.cp.target_index;
	a->write.epoch = a->env->history.target_epoch;
	a->write.cb = write_cb;
	a->write.data = a;
	a->sent_ms = sched_now(a->env->sched);
	a->request = REQUEST_WRITE;
	a->n_writes++;
	rv = store_write(a->env->target, &a->write);
	if (rv != KV_OK) {
		a->request = REQUEST_NONE;
		write_result(a);
		return;
	}
	apply_count_lease_keys(a);
	POINT("apply.write_sent");
	apply_advanced(a);
}

static void bytes_taken(struct budget_turn *turn)
{
	write_send(kv_container_of(turn, struct apply, turn));
}

static void keys_taken(struct budget_turn *turn)
{
	struct apply *a = kv_container_of(turn, struct apply, turn);

	a->budget = &a->env->pace.bytes_out;
	a->turn.go = bytes_taken;
	if (budget_take(a->budget, &a->turn, a->bytes)) {
		write_send(a);
	}
}

void apply_write_start(struct apply *a)
{
	if (journal_is_behind(a->env->journal, &a->journal_wait, &a->task)) {
		return;
	}
	write_prepare(a);
	if (!apply_take_turn(a)) {
		return;
	}
	a->request = REQUEST_BUDGET;
	a->budget = &a->env->pace.keys_out;
	a->turn.go = keys_taken;
	if (budget_take(a->budget, &a->turn, a->write.n_ops)) {
		keys_taken(&a->turn);
	}
}

void apply_write_withdraw(struct apply *a)
{
	if (a->turn.waiting) {
		budget_leave(a->budget, &a->turn);
		a->request = REQUEST_NONE;
	}
}
