/* snapshot_day.c: recognizes a snapshot that is restored after a refill. */
#include "agent/write/snapshot_day.h"

#include "agent/write/apply/admission.h"

#define DAY_MS ((uint64_t)24 * 3600 * 1000)
/* A tree that consists of heartbeats must not be held all day. */
#define FINDINGS_MAX 3

_Static_assert(sizeof(struct snapshot_day) <= KEY_TABLE_VALUE_MAX,
	       "it is kept in a key_table");

static struct snapshot_day *day_of(struct route_env *env)
{
	if (env->history.snapshot_days == NULL) {
		return &env->history.own_day;
	}
	return key_table_add(env->history.snapshot_days,
			     slice_str(env->conf->name));
}

static bool is_like_consul(const struct store *source)
{
	const struct store_caps *caps = store_capabilities(source);

	return !caps->resumable && !caps->local_indexes;
}

void snapshot_day_reconciled(struct route_env *env)
{
	struct snapshot_day *day = day_of(env);

	if (day->has_new_finding) {
		day->has_new_finding = false; /* it does not extend the day */
	} else if (env->history.source == HISTORY_REPLACED) {
		*day = (struct snapshot_day){.until_ms = sched_now(env->sched) +
							 DAY_MS};
	}
}

bool snapshot_day_is_on(struct route_env *env)
{
	const struct snapshot_day *day = day_of(env);

	return is_like_consul(env->source) && day->findings < FINDINGS_MAX &&
	       sched_now(env->sched) < day->until_ms;
}

/* Has the reverse route of a pair just written most of the keys? Its saved
 * writes stay in env->unreported until the watch has reported them. */
static bool is_own_rewrite(const struct route_env *env)
{
	size_t written;

	if (env->pair.reverse == NULL) {
		return false;
	}
	written = env->unreported.n + admission_count_keys(env->pair.reverse);
	return env->unreported.lost || 2 * written > env->lists.keys;
}

/* The watch does not finish a round in which the snapshot has brought back a
 * deleted key with an old index. */
static bool looks_restored(const struct route_env *env,
			   const struct store_batch *batch,
			   const struct kv_err *err)
{
	if (err->status != KV_OK) {
		return err->status == KV_HISTORY_LOST &&
		       !kv_err_has(err, KV_TAG_WENT_BACK);
	}
	return batch->rewritten && !is_own_rewrite(env);
}

void snapshot_day_judge(struct route_env *env, const struct store_batch *batch,
			struct kv_err *err)
{
	struct snapshot_day *day;
	struct kv_err cause;

	if (!looks_restored(env, batch, err) || !snapshot_day_is_on(env)) {
		return;
	}
	day = day_of(env);
	day->findings++;
	day->has_new_finding = true;
	cause = *err;
	(void)kv_fail_tagged(err, KV_HISTORY_LOST, KV_TAG_WENT_BACK,
			     "%.300s; the store lost data within the last day, "
			     "so a snapshot was probably restored",
			     cause.status == KV_OK
				 ? "all keys have changed at once"
				 : cause.text);
}
