/* by_row.c: decides a change of the source by the ledger's row alone, without
 * reading a store.
 *
 * Usually the change is written, guarded by the version in the row: see
 * write_guarded(). Two tables list the exceptions. Most of these have the
 * key read, which is slower, and leaves the decision to reconcile().
 *
 * Start at the end of the file, with the tables and by_row_decide().
 *
 * `it->row` begins as the ledger's row. Setting `it->has_row` tells SAVE to
 * write it back.
 */
#include "agent/write/apply/by_row.h"

#include "agent/context/lost_ledger.h"
#include "agent/write/apply/decide.h"
#include "agent/write/apply/decision_log.h"
#include "agent/write/apply/open_writes.h"
#include "agent/write/apply/unchecked.h"
#include "agent/write/history.h"
#include "agent/write/replaced/replaced.h"
#include "agent/write/reverse.h"
#include "store/internal/backup.h"

/* ---- conditions for any change ---- */

/* In a two-way pair: may the put be newer than its tombstone says? Consul and
 * ZooKeeper do not tell the index of a delete, so the reverse route reads one
 * afterwards. A client may have created the key again by then. */
static bool may_follow_delete(const struct route_env *env,
			      const struct batch_item *it)
{
	return env->pair.active &&
	       !store_capabilities(env->source)->told_deletes &&
	       !it->is_delete && it->row.kind == STATE_ROW_GONE &&
	       it->source_index <= it->row.source_index;
}

/* Does the ledger have this change, or a newer one?
 *
 * Changes that the watch reported have an index of their own, so the same index
 * means the same change. Keys that a listing of the source lacks, that cannot
 * be read, or that are skipped, come with the index of the listing. That may
 * equal the row's index although the change is new.
 *
 * A delete that has waited for a person is never too old, although its index is
 * as old as its entry among the held deletes. */
static bool is_too_old(const struct route_env *env, const struct batch_item *it)
{
	bool from_list = it->content.unreadable ||
			 (it->why != DELETE_NOT && it->why != DELETE_REPORTED);
	uint64_t known = it->row.source_index;
	bool row_is_as_new = it->source_index < known ||
			     (it->source_index == known && !from_list);

	if (it->released) {
		return false;
	}
	if (it->row.kind != STATE_ROW_NONE && env_has_current_indexes(env) &&
	    row_is_as_new) {
		return true;
	}
	return env_is_overtaken(env, it->source_key, it->source_index,
				it->is_delete);
}

/* Is it a row of ours without a version that could guard a write, such as a
 * claim? */
static bool lacks_version(const struct route_env *env KV_UNUSED,
			  const struct batch_item *it)
{
	return state_row_is_ours(&it->row) && it->row.version_a == 0 &&
	       it->row.version_b == 0;
}

static bool is_unchecked(const struct route_env *env,
			 const struct batch_item *it)
{
	return unchecked_has(env, it->key);
}

/* After a write without an answer, the target may have a newer value of ours
 * than the row says. A put that is sent need not care: its guard fails then. */
static bool depends_on_open_write(const struct route_env *env KV_UNUSED,
				  const struct batch_item *it)
{
	return it->tries.n_intents > 0 &&
	       (it->is_delete || it->refused != NULL);
}

static bool is_refused(const struct route_env *env KV_UNUSED,
		       const struct batch_item *it)
{
	return it->refused != NULL;
}

/* What becomes of such a key depends on what the target has. */
static bool has_uncopied_lease(const struct route_env *env,
			       const struct batch_item *it)
{
	struct lease_policy policy = env_lease_policy(env);

	return it->content.leased &&
	       !lease_is_copied(&policy, it->content.lease);
}

/* Is it a put of a key that is already contested, such as a heartbeat that
 * clients write at both stores? The put is not sent. The key stays in
 * quarantine, and its next retry reads the newest value. */
static bool joins_contest(const struct route_env *env,
			  const struct batch_item *it)
{
	return !it->is_delete && it->tries.n_intents == 0 &&
	       contested_has(&env->contested, it->source_key);
}

/* In a two-way pair whose target wins conflicts: is the key contested for the
 * reverse route? Then this put comes from the client that makes that route's
 * writes fail. It is dropped, because its guard would fail after several round
 * trips. This route reads the key again when the contest ends. */
static bool loses_contest(const struct route_env *env,
			  const struct batch_item *it)
{
	return !it->is_delete && it->tries.n_intents == 0 &&
	       !env->pair.prefer_source && reverse_has_contested(env, it->key);
}

static bool was_left_alone(const struct route_env *env KV_UNUSED,
			   const struct batch_item *it)
{
	return state_row_is_yielded(&it->row) || it->row.kind == STATE_ROW_LEFT;
}

static bool may_follow_restore(const struct route_env *env,
			       const struct batch_item *it KV_UNUSED)
{
	return env_doubts_source(env) || env_has_new_target(env);
}

/* Does the put repeat the row's value, so that the target probably needs no
 * write? In a two-way pair, a change can bring back the value that both sides
 * had last. A source such as the `dir:` backend repeats a key when it becomes
 * readable again. */
static bool may_be_at_target(const struct route_env *env,
			     const struct batch_item *it)
{
	bool may_repeat = env->pair.reverse != NULL ||
			  store_capabilities(env->source)->local_indexes;

	return may_repeat && !it->is_delete && state_row_is_ours(&it->row) &&
	       kv_hash_eq(&it->row.hash, &it->hash);
}

/* In a pair, a new empty key may be a directory whose last child the reverse
 * route has deleted. Only a read shows that. */
static bool may_be_directory(const struct route_env *env,
			     const struct batch_item *it)
{
	bool is_new = !it->is_delete && !state_row_is_ours(&it->row);
	/* If the other store is an `sqlite:` file that keeps attrs, even a mere
	 * directory has some. Then only the value counts. */
	size_t size = store_kept(env->source) == STORE_KEPT_NONE
			  ? content_size(it->content)
			  : it->content.value.n;

	return env->pair.active && is_new && size == 0 &&
	       store_capabilities(env->source)->hierarchical;
}

static struct acl_decision decide_acl(const struct route_env *env,
				      const struct batch_item *it)
{
	struct acl_policy policy = env_acl_policy(env);

	return acl_decide_by_row(&policy, it->content, &it->row);
}

static bool has_unclear_acl(const struct route_env *env,
			    const struct batch_item *it)
{
	enum acl_verdict verdict =
	    it->is_delete ? ACL_KEEP : decide_acl(env, it).verdict;

	return verdict != ACL_KEEP && verdict != ACL_WRITE;
}

/* Must the target's value be read, in order to save it? */
static bool needs_old_value(const struct route_env *env,
			    const struct batch_item *it)
{
	struct superseded_change change = {
	    .is_delete = it->is_delete,
	    .created = it->created,
	    .repeats_value = kv_hash_eq(&it->hash, &it->row.hash)};

	if (!state_row_is_ours(&it->row) ||
	    !replaced_is_on(env->disk.replaced)) {
		return false;
	}
	if (!it->is_delete && delete_came_with_loss(env, it->source_index)) {
		return true; /* the source may have lost the old value */
	}
	return it->may_be_lost || history_saves_all(env) ||
	       !superseded_by_change(env_superseded(env), &it->row, change);
}

/* ---- conditions for a delete ---- */

static bool has_no_copy(const struct route_env *env KV_UNUSED,
			const struct batch_item *it)
{
	return !state_row_is_ours(&it->row);
}

static bool may_delete_foreign(const struct route_env *env,
			       const struct batch_item *it)
{
	bool is_held = lost_ledger_holds(env) && delete_is_inferred(it->why);

	return has_no_copy(env, it) &&
	       (is_held || env->conf->delete_policy == CONF_DELETE_ALL);
}

static bool is_skipped_without_copy(const struct route_env *env,
				    const struct batch_item *it)
{
	return has_no_copy(env, it) && it->why == DELETE_SKIPPED;
}

static bool never_deletes(const struct route_env *env,
			  const struct batch_item *it)
{
	return env->conf->delete_policy == CONF_DELETE_NEVER &&
	       !lease_ends_with_original(&env->leases.policy, &it->row);
}

/* The key may be on another client's lease although it has the ledger's
 * version: the rows of a pair record what both sides had, whoever wrote it. */
static bool may_be_on_clients_lease(const struct route_env *env,
				    const struct batch_item *it KV_UNUSED)
{
	return env->pair.active && store_has_leases(env->target);
}

/* The read of the old value confirms the absence, too. */
static bool is_absent_and_unsaved(const struct route_env *env,
				  const struct batch_item *it)
{
	return it->why == DELETE_ABSENT && needs_old_value(env, it);
}

/* Has the watch read the key by name before it reported the delete, and is that
 * newer than anything the ledger knows? In a pair, the reverse route may have
 * written the key since. */
static bool watch_has_asked(const struct route_env *env,
			    const struct batch_item *it)
{
	return store_capabilities(env->source)->asks_by_name &&
	       it->reported_ms != 0 && it->tries.earlier == WRITES_ANSWERED &&
	       it->source_index > it->row.source_index &&
	       env_has_current_indexes(env) && !env->pair.active &&
	       env->pair.reverse == NULL;
}

static bool is_inferred(const struct route_env *env KV_UNUSED,
			const struct batch_item *it)
{
	return delete_is_inferred(it->why);
}

static bool is_confirmed(const struct route_env *env,
			 const struct batch_item *it)
{
	return is_inferred(env, it) && watch_has_asked(env, it);
}

/* ---- is the change in doubt? ---- */

/* Has the source's own history reported it, so that all later changes of the
 * key will follow? */
static bool is_reported(const struct route_env *env,
			const struct batch_item *it)
{
	return store_capabilities(env->source)->told_deletes &&
	       it->reported_ms != 0 && !is_inferred(env, it) &&
	       it->created != CREATED_UNKNOWN;
}

/* The target alone shows what became of a write without an answer, except in a
 * pair, where the reverse route may have copied it. */
static bool has_unclear_write(const struct route_env *env,
			      const struct batch_item *it)
{
	if (is_unchecked(env, it)) {
		return true;
	}
	if (it->tries.earlier == WRITES_ANSWERED) {
		return it->tries.n_intents > 0;
	}
	return env->pair.active;
}

static bool may_follow_loss(const struct route_env *env,
			    const struct batch_item *it)
{
	return may_follow_restore(env, it) || it->may_be_lost ||
	       it->row.kind == STATE_ROW_REVIVED ||
	       delete_came_with_loss(env, it->source_index);
}

bool by_row_trusts_change(const struct route_env *env,
			  const struct batch_item *it)
{
	return is_reported(env, it) && !is_refused(env, it) &&
	       !has_unclear_write(env, it) && !may_follow_loss(env, it);
}

/* ---- actions ---- */

static void read_both(struct route_env *env KV_UNUSED, struct batch_item *it)
{
	it->step = ITEM_READ;
}

/* The question is only what the target has. */
static void read_target(struct route_env *env, struct batch_item *it)
{
	it->step = ITEM_READ;
	it->reads_target_only = by_row_trusts_change(env, it);
}

/* No write was sent. If READ finds that the key is gone, somebody else has
 * deleted it, so the intents say nothing. */
static void read_without_intents(struct route_env *env, struct batch_item *it)
{
	read_target(env, it);
	if (it->tries.earlier == WRITES_ANSWERED) {
		tries_forget_intents(it);
	}
}

static void confirm(struct route_env *env KV_UNUSED, struct batch_item *it)
{
	it->step = ITEM_CONFIRM;
}

static void skip(struct route_env *env KV_UNUSED, struct batch_item *it)
{
	batch_item_done(it);
}

static void skip_repeat(struct route_env *env KV_UNUSED, struct batch_item *it)
{
	it->relevance = ITEM_REPEATED;
	batch_item_done(it);
}

/* A tombstone gets the new index, so that an older change that is reported
 * again does not bring the key back. */
static void skip_delete(struct route_env *env KV_UNUSED, struct batch_item *it)
{
	if (it->row.kind == STATE_ROW_GONE) {
		state_row_set_index(&it->row, it->source_index);
		it->has_row = true;
	}
	batch_item_done(it);
}

static void keep_copy(struct route_env *env KV_UNUSED, struct batch_item *it)
{
	batch_item_outlive_original(it);
	batch_item_done(it);
}

/* The row gets the index of the change, except where the source does not let
 * the key be read. There the index may be that of the list which showed the key
 * as unreadable. The row keeps its older index, which the key may still have
 * when it can be read again. */
void by_row_quarantine(struct route_env *env KV_UNUSED, struct batch_item *it)
{
	it->listed = LISTED_QUARANTINED;
	if (state_row_is_ours(&it->row)) {
		state_row_set_base_kind(&it->row, STATE_ROW_STALE);
		if (!it->content.unreadable) {
			state_row_set_index(&it->row, it->source_index);
		}
		it->has_row = true;
	}
	batch_item_done(it);
}

static void join_contest(struct route_env *env, struct batch_item *it)
{
	it->refused = CONTESTED_REASON;
	it->cause = STATE_CAUSE_CONTESTED;
	by_row_quarantine(env, it);
}

/* Does the log of deleted values need the copy? */
static bool deletes_for_log(const struct route_env *env,
			    const struct batch_item *it)
{
	bool has_only_got_lease =
	    it->why == DELETE_SKIPPED && it->created <= it->row.source_index;

	if (!it->is_delete || has_only_got_lease || it->row.leased) {
		return false;
	}
	return it->last_put == NULL && !batch_item_was_young(it) &&
	       decide_has_log(env);
}

/* The usual case. The target accepts the write only if the key still has the
 * version that we gave it, or is still absent if we have no copy. */
static void write_guarded(struct route_env *env, struct batch_item *it)
{
	if (needs_old_value(env, it)) {
		read_target(env, it);
		it->reason = "the old value may have to be saved";
		return;
	}
	it->step = ITEM_WRITE;
	it->rescue = SAVE_NOT;
	if (deletes_for_log(env, it)) {
		it->rescue = SAVE_ROUTINE;
		it->lacks_replaced = it->ends_copy = true;
	}
	if (!it->is_delete) {
		it->acl = decide_acl(env, it);
	}
	if (state_row_is_ours(&it->row)) {
		it->guard = STORE_GUARD_VERSION;
		it->expect.a = it->row.version_a;
		it->expect.b = it->row.version_b;
		it->unbind = it->row.leased && !it->content.leased;
	} else {
		it->guard = STORE_GUARD_ABSENT;
	}
}

void by_row_judge_absent(struct route_env *env, struct batch_item *it)
{
	switch (delete_judge(env, it->why, &it->row, true)) {
	case DELETE_GO:
		if (delete_may_be_exempt(env, &it->row)) {
			it->reason = "max_delete does not count the key if it "
				     "is a directory";
			read_both(env, it);
		} else {
			write_guarded(env, it);
		}
		break;
	case DELETE_HOLD:
		it->reason = REASON_HELD;
		it->hold = HOLD_ADD;
		keep_copy(env, it);
		break;
	case DELETE_KEEP:
	default:
		it->reason = REASON_UNREPORTED;
		batch_item_done(it);
		break;
	}
}

/* ---- the decision ---- */

struct rule {
	const char *reason; /* for the debug log */
	bool (*condition)(const struct route_env *env,
			  const struct batch_item *it);
	void (*action)(struct route_env *env, struct batch_item *it);
};

/* The first rule whose condition holds decides, so the order matters. */
/* clang-format off */
static const struct rule exceptions[] = {
    {"two-way: the put may be newer than the key's last delete",
     may_follow_delete,            read_both},
    {"this change, or a newer one, is already applied",
     is_too_old,                   skip_repeat},
    {"the delete already waits in quarantine",
     unchecked_repeats_delete,     skip_repeat},
    {"the version of the copy is not known",
     lacks_version,                read_both},
    {"an earlier write has yet to be checked",
     is_unchecked,                 read_both},
    {"an earlier write got no response",
     depends_on_open_write,        read_target},
    {"the key cannot be copied",
     is_refused,                   by_row_quarantine},
    {"the key has a lease that its copy cannot get",
     has_uncopied_lease,           read_target},
    {"another client keeps rewriting the key",
     joins_contest,                join_contest},
    {"two-way: both stores keep changing the key, and the target wins",
     loses_contest,                skip},
    {"the target's key was left alone earlier",
     was_left_alone,               read_both},
    {"a store may have been restored or replaced",
     may_follow_restore,           read_both},
    {"the target may already have this value",
     may_be_at_target,             read_target},
    {"two-way: the key may be an emptied directory",
     may_be_directory,             read_both},
    {"the key may need another ACL",
     has_unclear_acl,              read_both},
};

static const struct rule delete_exceptions[] = {
    {"the route has no copy, but deletes foreign keys (delete: all)",
     may_delete_foreign,           read_target},
    {"leased at the source, and leases: skip",
     is_skipped_without_copy,      skip_delete},
    {"the route has no copy to delete",
     has_no_copy,                  skip_delete},
    {"the source lacks the key, but the copy stays (delete: never)",
     never_deletes,                keep_copy},
    {"two-way: the key may be on another client's lease",
     may_be_on_clients_lease,      read_without_intents},
    {"the source lacks the key, and the old value may have to be saved",
     is_absent_and_unsaved,        read_both},
    {"the source lacks the key",
     is_confirmed,                 by_row_judge_absent},
    {"a listing of the source lacks the key",
     is_inferred,                  confirm},
};
/* clang-format on */

static const struct rule *find_rule(const struct rule *rules, size_t n,
				    const struct route_env *env,
				    const struct batch_item *it)
{
	for (size_t i = 0; i < n; i++) {
		if (rules[i].condition(env, it)) {
			return &rules[i];
		}
	}
	return NULL;
}

/* A key without a copy was created within this batch. With `delete: never`, the
 * copy has outlived its original, and so is no longer young. */
static bool is_young(const struct route_env *env, const struct batch_item *it)
{
	if (!it->is_watched || env->conf->delete_policy == CONF_DELETE_NEVER) {
		return false;
	}
	return !state_row_is_ours(&it->row) ||
	       young_has(&env->young, it->key, it->reported_ms);
}

/* Spares the log of deleted values the keys that come and go, and the changes
 * that it has seen before. */
static void note_age(const struct route_env *env, struct batch_item *it)
{
	bool is_created =
	    !state_row_is_ours(&it->row) || it->created > it->row.source_index;
	/* Then the value of the copy that is deleted matters more than that
	 * put. */
	bool follows_delete = state_row_is_ours(&it->row) &&
			      env->conf->delete_policy != CONF_DELETE_NEVER &&
			      it->last_put_created > it->row.source_index;

	it->is_born = it->is_watched && is_created && !it->content.leased;
	if (is_young(env, it)) {
		it->created = 0;
		it->last_put = NULL;
	}
	if (it->last_put != NULL && (follows_delete || is_too_old(env, it))) {
		it->last_put = NULL;
	}
}

/* Not every watch tells when a key was created. An old key without a copy is in
 * quarantine. If the target refuses the put, the source is read. */
static bool is_new_key(const struct route_env *env, const struct batch_item *it)
{
	if (it->created == 0) {
		return env->lists.classes[STATE_CLASS_DENIED] == 0;
	}
	return it->created != CREATED_UNKNOWN &&
	       env_is_new_key(env, it->created);
}

void by_row_decide(struct route_env *env, struct batch_item *it)
{
	const struct rule *rule;

	it->is_new_key = is_new_key(env, it);
	note_age(env, it);
	rule = find_rule(exceptions, KV_COUNT(exceptions), env, it);
	if (rule == NULL && it->is_delete) {
		rule = find_rule(delete_exceptions, KV_COUNT(delete_exceptions),
				 env, it);
	}
	if (rule != NULL) {
		it->reason = rule->reason;
		rule->action(env, it);
		return;
	}
	it->reason = it->is_delete ? delete_why_text(it->why)
				   : "the source has a new value";
	write_guarded(env, it);
}
