/* deletes.c: decides whether a key that the source lacks may be deleted at
 * the target. */
#include "agent/context/deletes.h"

#include <stdio.h>

#include "agent/context/lost_ledger.h"
#include "agent/context/position.h"
#include "agent/rules/content.h"
#include "agent/rules/fuse.h"
#include "agent/rules/no_keys.h"
#include "store/base/log.h"
#include "store/internal/directories.h"

const char *delete_why_text(enum delete_why why)
{
	static const char *const texts[] = {
	    [DELETE_NOT] = "not deleted at the source",
	    [DELETE_REPORTED] = STATE_DELETE_REPORTED,
	    [DELETE_SKIPPED] = "leased at the source, and leases: skip",
	    [DELETE_GIVEN] = "given up by the route that owned it",
	    [DELETE_ABSENT] = "absent at the source",
	    [DELETE_RECOUNTED] = "absent at the source",
	    [DELETE_RELEASED] = "absent at the source, released by an operator",
	    [DELETE_DOUBTED] =
		"absent at the source, along with too many others",
	    [DELETE_FOUND] = "found absent at the source"};

	PRE((size_t)why < KV_COUNT(texts));
	return texts[why];
}

enum state_deletion delete_why_kind(enum delete_why why)
{
	if (why == DELETE_SKIPPED || why == DELETE_GIVEN) {
		return STATE_DELETION_OF_COPY;
	}
	return why == DELETE_REPORTED ? STATE_DELETION_REPORTED
				      : STATE_DELETION_INFERRED;
}

enum delete_why delete_why_of(const struct route_env *env, bool is_delete,
			      bool inferred, bool skipped)
{
	if (!is_delete) {
		return DELETE_NOT;
	}
	if (skipped) {
		return DELETE_SKIPPED;
	}
	if (!inferred) {
		return DELETE_REPORTED;
	}
	return env->fuse.tripped ? DELETE_DOUBTED : DELETE_ABSENT;
}

uint64_t delete_ignored_rows(const struct state_list_counts *lists)
{
	return lists->yielded + (lists->has_prefix_value ? 1 : 0);
}

/* What the fuse compares with its peak. Held keys count until they are deleted:
 * otherwise a hold would use up the hour's limit, and its release would lower a
 * peak that never included them. */
static uint64_t mirrored_keys(const struct route_env *env)
{
	return env->lists.keys - KV_MIN(env->fuse.unsaved, env->lists.keys);
}

/* The mirrored keys that the source is not known to lack. The unsaved deletes
 * may be held ones. */
static uint64_t present_keys(const struct route_env *env)
{
	uint64_t gone = KV_MAX(env->lists.held, env->fuse.unsaved);

	return env->lists.keys - KV_MIN(gone, env->lists.keys);
}

/* Keys may go missing next. Unless deletes already wait, or a reconcile is
 * finding out which ones do, the fuse forgets the last hold. */
static void begin_hold(struct route_env *env)
{
	struct state_hold *hold = position_edit_hold(env);
	uint64_t keys = mirrored_keys(env);

	/* Not later: new keys may be copied before the missing ones are
	 * deleted. */
	fuse_note_keys(position_edit_fuse(env), sched_wall(env->sched),
		       keys - KV_MIN(env->fuse.pending, keys));
	if (env->lists.held == 0 && !hold->reconciling) {
		*hold = (struct state_hold){.keys = env->lists.keys,
					    .began_ms = sched_wall(env->sched)};
	}
}

void delete_loaded(struct route_env *env)
{
	env->fuse = (struct env_fuse){0};
}

bool delete_has_older(const struct route_env *env)
{
	const struct state_hold *hold = &env->pos.cp.hold;

	if (env->conf->delete_policy == CONF_DELETE_NEVER) {
		return false;
	}
	/* An interrupted reconcile has emptied the list of held keys. */
	if (hold->reconciling && hold->cause != STATE_HOLD_NONE) {
		return true;
	}
	return env->lists.held > 0 || env->lists.stale > env->lists.quarantine;
}

void delete_set_replaces_replay(struct route_env *env, bool replaces_replay)
{
	env->fuse.replaces_replay = replaces_replay;
	position_set_replaces_replay(env, replaces_replay);
}

void delete_reconcile_begins(struct route_env *env)
{
	struct state_hold *hold = position_edit_hold(env);

	begin_hold(env);
	hold->reconciling = 1;
	hold->replaced |= env->history.source == HISTORY_REPLACED ? 1 : 0;
}

void delete_reconcile_ends(struct route_env *env)
{
	position_edit_hold(env)->reconciling = 0;
	env->fuse = (struct env_fuse){0};
}

/* The deletes of the last hour that count, if `keys` are left. */
static uint64_t count_recent(struct route_env *env, uint64_t keys)
{
	uint64_t now = sched_wall(env->sched);

	if (env->conf->max_delete.kind != CONF_FUSE_DEFAULT) {
		return fuse_recent(position_edit_fuse(env), now);
	}
	return fuse_recent_net(position_edit_fuse(env), now, keys);
}

static enum state_hold_cause judge_load(const struct route_env *env,
					const struct delete_load *load,
					uint64_t recent,
					const struct state_hold *hold,
					char *reason, size_t cap)
{
	struct state_fuse fuse = env->pos.cp.fuse;
	struct fuse_in in = {
	    .rule = env->conf->max_delete,
	    .deletes = load->ours,
	    .directories = load->directories,
	    .foreign = lost_ledger_holds(env) ? 0 : load->foreign,
	    .ledger = load->keys,
	    .ignored = load->ignored,
	    .source_empty = load->source_empty,
	    .follows = env->follows,
	    .is_from_file = conf_is_from_file(env->conf),
	    .recent = recent + env->fuse.pending,
	    .recent_all = fuse_recent(&fuse, sched_wall(env->sched)),
	    .hold = *hold};

	return fuse_judge(&in, reason, cap);
}

/* Has the route ever had a key other than the value at the prefix? */
static bool has_had_data(const struct route_env *env)
{
	const struct state_counters *c = &env->pos.cp.counters;
	uint64_t keys = env->lists.keys + env->lists.quarantine;

	if (env->lists.has_prefix_value) {
		return keys > 1 || c->deletes + c->released > 0;
	}
	return has_had_keys(c, keys);
}

/* Would `delete: all` empty the target for a source that the pass refuses? A
 * pass that resumes has no scan, and knows the empty source from its hold. */
static bool is_for_refused_source(const struct route_env *env,
				  const struct delete_load *load,
				  const struct state_hold *hold)
{
	bool was_empty = hold->cause == STATE_HOLD_EMPTY && !hold->reconciling;

	if (load->foreign == 0 || !refuses_no_keys(env->conf)) {
		return false;
	}
	return (load->source_empty || was_empty) && !has_had_data(env);
}

/* A replay's deletes would pass. It would not have deleted revived keys. */
static enum state_hold_cause ask_fuse(const struct route_env *env,
				      const struct delete_load *load,
				      uint64_t recent,
				      const struct state_hold *hold,
				      char *reason, size_t cap)
{
	if (is_for_refused_source(env, load, hold)) {
		(void)snprintf(reason, cap,
			       "the source has never had a key to copy, so the "
			       "target's keys are not deleted; " NO_KEYS_ADVICE
			       ", or accept that with %s",
			       allow_empty_text(env->conf));
		return STATE_HOLD_EMPTY;
	}
	if (env->fuse.replaces_replay && hold->cause != STATE_HOLD_REVIVED) {
		return STATE_HOLD_NONE;
	}
	return judge_load(env, load, recent, hold, reason, cap);
}

enum state_hold_cause delete_must_wait(struct route_env *env,
				       const struct delete_load *load,
				       char *reason, size_t cap)
{
	return ask_fuse(env, load, count_recent(env, load->keys),
			&env->pos.cp.hold, reason, cap);
}

/* A revived key has a row, but the source had deleted it before. */
static bool is_every_key(const struct route_env *env, uint64_t missing)
{
	bool holds_revived = env->pos.cp.hold.cause == STATE_HOLD_REVIVED;
	uint64_t keys = holds_revived ? present_keys(env) : env->lists.keys;

	return missing + delete_ignored_rows(&env->lists) >= keys;
}

/* The list does not name deletes that already wait, so it is judged by itself:
 * a source without reported deletes goes on being mirrored during a hold. The
 * number may be too high, as it also counts excluded, quarantined and yielded
 * keys, and directories. So it never begins a hold: upkeep/held.c first counts
 * the copies that would really be deleted. */
static bool may_delete_list(struct route_env *env, uint64_t missing)
{
	struct delete_load load = {.ours = missing,
				   .keys = env->lists.keys,
				   .ignored = delete_ignored_rows(&env->lists),
				   .source_empty = is_every_key(env, missing)};
	struct state_hold alone = {.keys = present_keys(env)};
	char reason[KV_ERR_TEXT_MAX];

	if (ask_fuse(env, &load, count_recent(env, mirrored_keys(env)),
		     env->pos.cp.hold.reconciling ? &env->pos.cp.hold : &alone,
		     reason, sizeof reason) != STATE_HOLD_NONE) {
		return false;
	}
	env->fuse.pending += missing;
	return true;
}

bool delete_would_wait(const struct route_env *env, uint64_t missing)
{
	struct delete_load load = {.ours = missing,
				   .keys = env->lists.keys,
				   .ignored = delete_ignored_rows(&env->lists)};
	struct state_hold alone = {.keys = present_keys(env)};
	char reason[KV_ERR_TEXT_MAX];

	return env->conf->delete_policy != CONF_DELETE_NEVER &&
	       ask_fuse(env, &load, 0, &alone, reason, sizeof reason) !=
		   STATE_HOLD_NONE;
}

bool delete_can_hold_partial_loss(const struct route_env *env)
{
	return env->lists.keys > 0 &&
	       delete_would_wait(env, env->lists.keys - 1);
}

void delete_note_loss(struct route_env *env, uint64_t index, bool is_total)
{
	env->fuse.loss_index = index;
	env->fuse.is_total_loss = is_total;
}

bool delete_came_with_loss(const struct route_env *env, uint64_t index)
{
	return IN(1, index, env->fuse.loss_index) && env_has_witnesses(env);
}

void delete_judge_list(struct route_env *env, uint64_t missing)
{
	begin_hold(env);
	if (env->pos.cp.hold.reconciling && env->fuse.tripped) {
		return; /* the scan's deletes may still be in the backlog */
	}
	env->fuse.tripped = !may_delete_list(env, missing);
}

void delete_judge_emptied(struct route_env *env, uint64_t ours,
			  uint64_t foreign)
{
	struct delete_load load = {.ours = ours,
				   .foreign = foreign,
				   .keys = env->lists.keys,
				   .source_empty = true};
	char reason[KV_ERR_TEXT_MAX];
	enum state_hold_cause cause;

	begin_hold(env);
	cause = delete_must_wait(env, &load, reason, sizeof reason);
	env->fuse.tripped = cause != STATE_HOLD_NONE;
	(void)delete_remember(env, cause);
}

enum delete_why delete_judge_round(struct route_env *env, uint64_t missing)
{
	begin_hold(env);
	return may_delete_list(env, missing) ? DELETE_ABSENT : DELETE_DOUBTED;
}

/* A scheduled job is released by raising `max_delete` for one pass. As after
 * `ctl release`, those deletes must not hold the next ones. */
static bool is_release_of_job(const struct route_env *env,
			      const struct delete_load *load)
{
	return env->conf->is_file_pass && load->ours + load->foreign > 0 &&
	       env->pos.cp.hold.cause != STATE_HOLD_NONE;
}

static void warn_if_above_limit(struct route_env *env,
				const struct delete_load *load)
{
	char reason[KV_ERR_TEXT_MAX];

	if (judge_load(env, load, count_recent(env, load->keys),
		       &env->pos.cp.hold, reason,
		       sizeof reason) != STATE_HOLD_NONE) {
		LOG_WARN("the source deleted keys during the outage; "
			 "max_delete does not hold these deletes",
			 LOG_S("route", env->conf->name),
			 LOG_U("keys", load->ours + load->foreign));
	}
}

bool delete_judge_scan(struct route_env *env, const struct delete_load *load,
		       char *reason, size_t cap)
{
	env->fuse.is_released = doubt_allows_deletes(
	    &env->pos.cp.doubt, load->ours + load->foreign);
	if (!env->fuse.tripped && !env->fuse.is_released) {
		env->fuse.tripped =
		    delete_must_wait(env, load, reason, cap) != STATE_HOLD_NONE;
		env->fuse.is_released =
		    !env->fuse.tripped && is_release_of_job(env, load);
	}
	if (env->fuse.replaces_replay && !env->fuse.tripped) {
		warn_if_above_limit(env, load);
	}
	return env->fuse.tripped;
}

bool delete_remember(struct route_env *env, enum state_hold_cause cause)
{
	struct state_hold *hold = position_edit_hold(env);
	struct state_hold before = *hold;

	fuse_remember(hold, cause, env->conf->max_delete);
	return memcmp(&before, hold, sizeof before) != 0;
}

void delete_hold_revived(struct route_env *env)
{
	begin_hold(env);
	(void)delete_remember(env, STATE_HOLD_REVIVED);
}

void delete_add_pending(struct route_env *env, uint64_t n)
{
	env->fuse.pending += n;
}

void delete_clear_pending(struct route_env *env)
{
	env->fuse.pending = 0;
}

bool delete_note_old_loss(struct route_env *env, const struct state_row *row)
{
	/* While the source is in doubt, any row may lack its index. */
	if (row == NULL || row->kind != STATE_ROW_OWNED ||
	    row->source_index != 0 || env_doubts_source(env)) {
		return false;
	}
	position_edit_hold(env)->replaced = 1;
	return true;
}

enum delete_verdict delete_judge(struct route_env *env, enum delete_why why,
				 const struct state_row *row, bool ours)
{
	struct delete_load load = {.ours = ours ? 1 : 0,
				   .foreign = ours ? 0 : 1,
				   .keys = env->lists.keys};
	char reason[KV_ERR_TEXT_MAX];

	if (why != DELETE_NOT &&
	    lease_ends_with_original(&env->leases.policy, row)) {
		return DELETE_GO;
	}
	if (!ours && lost_ledger_holds(env) && delete_is_inferred(why)) {
		return why == DELETE_RELEASED ? DELETE_GO : DELETE_HOLD;
	}
	switch (why) {
	case DELETE_NOT:
		return DELETE_KEEP;
	case DELETE_REPORTED:
	case DELETE_SKIPPED:
	case DELETE_GIVEN:
	case DELETE_RECOUNTED:
	case DELETE_RELEASED:
		return DELETE_GO;
	case DELETE_ABSENT:
		/* Only a scan has seen the rows before it asked the fuse. For
		 * others, upkeep/held.c asks again. */
		if (!env->pos.cp.hold.reconciling &&
		    delete_note_old_loss(env, row)) {
			env->fuse.pending -= env->fuse.pending > 0 ? 1 : 0;
			return DELETE_HOLD;
		}
		return DELETE_GO;
	case DELETE_DOUBTED:
		return DELETE_HOLD;
	case DELETE_FOUND:
	default:
		/* While other deletes wait, an absent key is no proof. */
		begin_hold(env);
		if (env->lists.held > 0 ||
		    delete_must_wait(env, &load, reason, sizeof reason) !=
			STATE_HOLD_NONE) {
			return DELETE_HOLD;
		}
		env->fuse.pending++;
		return DELETE_GO;
	}
}

static bool exempts_directories(const struct route_env *env)
{
	return env->conf->max_delete.kind == CONF_FUSE_COUNT &&
	       store_has_directory_keys(env->target);
}

uint64_t delete_directories_matter_above(struct route_env *env)
{
	uint64_t limit = env->conf->max_delete.n, used;

	if (!exempts_directories(env) ||
	    fuse_has_lost_data(&env->pos.cp.hold)) {
		return UINT64_MAX;
	}
	used = count_recent(env, env->lists.keys) + env->fuse.pending;
	return limit - KV_MIN(used, limit);
}

struct kv_hash delete_directory_hash(const struct route_env *env)
{
	return content_hash(content_of(
	    slice_str(""), store_capabilities(env->target)->null_attrs));
}

bool delete_may_be_exempt(const struct route_env *env,
			  const struct state_row *row)
{
	struct kv_hash directory;

	if (!exempts_directories(env) || !state_row_is_ours(row)) {
		return false;
	}
	directory = delete_directory_hash(env);
	return kv_hash_eq(&row->hash, &directory);
}

void delete_count_exempt(struct route_env *env)
{
	env->fuse.unsaved++;
	env->fuse.pending -= env->fuse.pending > 0 ? 1 : 0;
}

/* Deletes of foreign keys count only if the user has set `max_delete`. */
void delete_count(struct route_env *env, enum delete_why why, bool ours)
{
	bool is_released = why == DELETE_RELEASED || env->fuse.is_released;

	env->fuse.unsaved += ours ? 1 : 0;
	if (is_released || env->fuse.replaces_replay || env->rejoins) {
		if (ours) {
			fuse_excuse(position_edit_fuse(env));
		}
		return;
	}
	if (ours || env->conf->max_delete.kind != CONF_FUSE_DEFAULT) {
		fuse_count(position_edit_fuse(env), sched_wall(env->sched));
	}
	env->fuse.pending -= env->fuse.pending > 0 ? 1 : 0;
}
