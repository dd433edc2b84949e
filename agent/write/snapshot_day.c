/* snapshot_day.c: recognizes a snapshot that is restored after a refill. */
#include "agent/write/snapshot_day.h"

#include "agent/write/apply/admission.h"

#define DAY_MS ((uint64_t)24 * 3600 * 1000)
/* A tree that consists of heartbeats must not be held all day. */
#define FINDINGS_MAX 3
/* By then a pair has refilled its store, and the watch has seen that. */
#define PAIR_REFILL_MS ((uint64_t)10 * 60 * 1000)

static_assert(sizeof(struct snapshot_day) <= KEY_TABLE_VALUE_MAX,
	      "it is kept in a key_table");

static struct snapshot_day *day_of(struct route_env *env)
{
	if (env->history.snapshot_days == NULL) {
		return &env->history.own_day;
	}
	return key_table_add(env->history.snapshot_days,
			     slice_str(env->conf->name));
}

bool snapshot_can_arrive_unseen(const struct store *source)
{
	const struct store_caps *caps = store_capabilities(source);

	return !caps->resumable && !caps->local_indexes;
}

void snapshot_day_reconciled(struct route_env *env)
{
	struct snapshot_day *day = day_of(env);

	if (env->history.source == HISTORY_REPLACED) {
		day->until_ms = sched_now(env->sched) + DAY_MS;
		day->findings = day->has_new_finding ? day->findings : 0;
	}
	day->has_new_finding = false;
}

/* May be NULL. */
static const struct snapshot_day *find_day(const struct route_env *env)
{
	if (env->history.snapshot_days == NULL) {
		return &env->history.own_day;
	}
	return key_table_find(env->history.snapshot_days,
			      slice_str(env->conf->name));
}

bool snapshot_day_has_finding(const struct route_env *env)
{
	const struct snapshot_day *day = find_day(env);

	return day != NULL && day->has_new_finding;
}

/* 0: the day is not on. */
static uint64_t time_left_ms(const struct route_env *env)
{
	const struct snapshot_day *day = find_day(env);

	if (day == NULL || day->until_ms == 0 ||
	    day->findings >= FINDINGS_MAX ||
	    !snapshot_can_arrive_unseen(env->source)) {
		return 0;
	}
	return day->until_ms - KV_MIN(day->until_ms, sched_now(env->sched));
}

static bool is_on(const struct route_env *env)
{
	return time_left_ms(env) > 0;
}

bool snapshot_day_saves_all(const struct route_env *env)
{
	if (env->pos.cp.hold.reconciling != 0) {
		return is_on(env);
	}
	return env->pair.active && time_left_ms(env) > DAY_MS - PAIR_REFILL_MS;
}

/* The reverse route's saved writes stay in env->unreported until the watch has
 * reported them. */
static bool is_echo(struct route_env *env, const struct store_change *c)
{
	return env->unreported.lost ||
	       unreported_index(&env->unreported, c->key) >= c->index ||
	       admission_is_writing(env->pair.reverse, c->key);
}

/* Has the reverse route of a pair written at least half of the puts? */
static bool is_own_rewrite(struct route_env *env,
			   const struct store_batch *batch)
{
	size_t puts = 0, echoes = 0;

	if (env->pair.reverse == NULL) {
		return false;
	}
	for (size_t i = 0; i < batch->n; i++) {
		if (batch->changes[i].action != STORE_DELETE) {
			puts++;
			echoes += is_echo(env, &batch->changes[i]) ? 1 : 0;
		}
	}
	return 2 * echoes >= puts;
}

/* The watch does not finish a round in which the snapshot has brought back a
 * deleted key with an old index. */
static bool looks_restored(struct route_env *env,
			   const struct store_batch *batch,
			   const struct kv_err *err)
{
	if (err->status != KV_OK) {
		return err->status == KV_HISTORY_LOST &&
		       !kv_err_has(err, KV_TAG_WENT_BACK);
	}
	return batch->rewritten && !is_own_rewrite(env, batch);
}

void snapshot_day_judge(struct route_env *env, const struct store_batch *batch,
			struct kv_err *err)
{
	struct snapshot_day *day;
	struct kv_err cause;

	if (!is_on(env) || !looks_restored(env, batch, err)) {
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
