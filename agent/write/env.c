/* env.c: what all parts of one route share. */
#include "agent/write/env.h"

#include "agent/rules/filter.h"
#include "agent/write/deletes.h"
#include "agent/write/history.h"
#include "agent/write/position.h"
#include "agent/write/replaced/replaced.h"
#include "store/base/log.h"
#include "store/internal/unreadable.h"

/* The limits of a batch, even if the target would accept more. */
#define BATCH_OPS_MAX 1024
#define BATCH_BYTES_MAX (4U * 1024 * 1024)
#define LOGGED_MAX 256
#define LOG_PAUSE_MS 10000
/* How many operations we assume that a server does in a millisecond. */
#define OPS_A_MS 50
/* A batch has so many inferred deletes where reads are slow. */
#define FAR_DELETES 2048

uint64_t env_log_due(struct route_env *env, struct env_log_limit *limit,
		     uint64_t n)
{
	uint64_t now = sched_now(env->sched);

	limit->unlogged += n;
	if (limit->logged_ms != 0 && now - limit->logged_ms < LOG_PAUSE_MS) {
		return 0;
	}
	n = limit->unlogged;
	limit->logged_ms = now;
	limit->unlogged = 0;
	return n;
}

void env_count_split(struct route_env *env, const char *why)
{
	uint64_t n = env_log_due(env, &env->logged.splits, 1);

	ENV_COUNT(env, splits);
	if (n > 0) {
		LOG_INFO("a batch was split", LOG_S("route", env->conf->name),
			 LOG_S("why", why), LOG_U("splits", n));
	}
}

const char *env_why_hidden(const struct store *source, struct slice key,
			   const char *otherwise, struct arena *arena)
{
	const char *why = store_why_unreadable(source, key);
	struct kv_err err = {0};

	if (why == NULL) {
		return otherwise;
	}
	(void)kv_fail(&err, KV_DENIED, ENV_HIDDEN ": %s", why);
	return arena_memdup(arena, err.text, strlen(err.text) + 1);
}

void env_map_and_check(enum mapping_mode mapping, const struct store *source,
		       const struct store *target, struct slice source_key,
		       struct content content, struct arena *arena,
		       struct env_key *out)
{
	struct kv_err err = {0};
	int rv = mapping_to_target(mapping, source_key, arena, &out->key, &err);

	out->item = out->key;
	out->cause = STATE_CAUSE_UNFIT;
	if (rv != KV_OK) {
		out->key = slice_of(NULL, 0);
		out->item = mapping_nameless(arena, source_key);
	} else if (content.unreadable) {
		out->cause = STATE_CAUSE_SOURCE_HIDDEN;
		out->refused = env_why_hidden(
		    source, source_key, ENV_HIDDEN ", nor what may be below it",
		    arena);
		return;
	} else if (target != NULL) {
		rv = store_check_attrs(target, out->key, content.value.n,
				       content.attrs.n, &err);
	}
	out->refused =
	    rv == KV_OK ? NULL
			: arena_memdup(arena, err.text, strlen(err.text) + 1);
}

struct slice env_source_key(const struct route_env *env, struct slice key,
			    struct arena *arena)
{
	struct slice source_key;

	if (mapping_to_source(env->mapping, key, arena, &source_key, NULL) !=
		KV_OK ||
	    !filter_pass(env->conf, source_key) ||
	    store_check(env->target, key, 0, NULL) != KV_OK) {
		return slice_of(NULL, 0);
	}
	return source_key;
}

/* Notes the hash. False: it is among the last LOGGED_MAX. */
static bool note_logged(struct env_logged *logged, struct kv_hash what)
{
	if (logged->what == NULL) {
		logged->what = kv_malloc(LOGGED_MAX * sizeof *logged->what);
	}
	for (size_t i = 0; i < KV_MIN(logged->n, LOGGED_MAX); i++) {
		if (kv_hash_eq(&logged->what[i], &what)) {
			return false;
		}
	}
	logged->what[logged->n++ % LOGGED_MAX] = what;
	return true;
}

bool env_conflict_is_new(struct route_env *env, struct slice key,
			 const struct kv_hash *source,
			 const struct kv_hash *target)
{
	struct kv_hash parts[3] = {kv_hash(key), *source, *target};

	return note_logged(&env->logged.conflicts,
			   kv_hash(slice_of(parts, sizeof parts)));
}

bool env_is_no_room(enum state_cause cause)
{
	return cause == STATE_CAUSE_NO_ROOM || cause == STATE_CAUSE_NO_RIGHT ||
	       cause == STATE_CAUSE_UNSAVED;
}

bool env_quarantine_is_new(struct route_env *env, struct slice key,
			   const char *reason)
{
	struct kv_hash parts[2] = {kv_hash(key), kv_hash(slice_str(reason))};

	return note_logged(&env->logged.quarantines,
			   kv_hash(slice_of(parts, sizeof parts)));
}

void env_take_counts(struct route_env *env,
		     const struct state_list_counts *counts)
{
	env->lists = *counts;
	env->fuse.unsaved = 0;
}

void env_take_held(struct route_env *env,
		   const struct state_list_counts *counts)
{
	env->lists.held = counts->held;
	env->lists.hold = counts->hold;
}

void env_take_keys(struct route_env *env, uint64_t keys)
{
	env->lists.keys = keys;
}

void env_count_held(struct route_env *env)
{
	env->lists.held++;
}

/* While the target has no room, often every put is refused: only some are
 * logged. */
void env_count_no_room(struct route_env *env, int status, const char *what,
		       const char *why)
{
	uint64_t n = env_log_due(env, &env->logged.no_room, 1);
	uint64_t *waiting = &env->lists.classes[STATE_CLASS_OTHER];
	struct kv_err err = {.status = status};

	env->counts.no_room++;
	count_blame(&err, COUNT_TARGET);
	count_error(&env->counts, &err, sched_wall(env->sched));
	/* It counts as lag at once, not only when the batch is saved. */
	*waiting = KV_MAX(*waiting, status == KV_NO_SPACE ? 1U : 0U);
	if (n > 0) {
		LOG_WARN(what, LOG_S("route", env->conf->name),
			 LOG_S("side", "target"), LOG_U("puts", n),
			 LOG_S("reason", why));
	}
}

void env_explain_unsaved(const char *why, struct kv_err *err)
{
	(void)kv_fail(err, KV_NO_SPACE,
		      ENV_UNSAVED ": %.330s; free some space, shorten "
				  "keep_replaced, or set it to off to replace "
				  "values without saving them",
		      why);
}

void env_count_unsaved(struct route_env *env, const char *why,
		       struct kv_err *reason)
{
	uint64_t n = env_log_due(env, &env->logged.no_room, 1);
	uint64_t *waiting = &env->lists.classes[STATE_CLASS_OTHER];

	env_explain_unsaved(why, reason);
	env->counts.no_room++;
	count_error(&env->counts, reason, sched_wall(env->sched));
	*waiting = KV_MAX(*waiting, 1U);
	if (n > 0) {
		LOG_WARN("keys are not written",
			 LOG_S("route", env->conf->name), LOG_U("keys", n),
			 LOG_S("reason", reason->text));
	}
}

bool env_source_went_back(const struct route_env *env)
{
	return env->history.source == HISTORY_REPLACED &&
	       !store_capabilities(env->source)->local_indexes;
}

const struct mark *env_stranger(const struct route_env *env)
{
	static const struct mark none;

	return env->marks == NULL ? &none : &env->marks->stranger;
}

bool env_meets_new_mark(const struct route_env *env)
{
	const struct state_doubt *d = &env->pos.cp.doubt;

	return env->marks != NULL &&
	       (doubt_is_new_mark(d, &env->marks->stranger) ||
		env->marks->forgotten > d->forgotten);
}

struct superseded_route env_superseded(const struct route_env *env)
{
	bool keeps_deleted = env->conf->delete_policy == CONF_DELETE_NEVER;

	return (struct superseded_route){
	    .has_no_history = store_capabilities(env->source)->local_indexes,
	    .was_in_doubt = env->pos.cp.doubt.released != 0,
	    .stale_is_kept = keeps_deleted && env->lists.held == 0 &&
			     !env->pos.cp.replaced.earlier_history};
}

uint32_t env_most_ops(const struct route_env *env)
{
	const struct store_caps *caps = store_capabilities(env->target);

	return env->pace.small_batches
		   ? env->pace.batch_ops
		   : KV_MAX(env->pace.batch_ops, caps->max_loose);
}

void env_adapt_batches(struct route_env *env, size_t n_ops, uint64_t took_ms)
{
	uint64_t work_ms = n_ops / OPS_A_MS;
	uint64_t way_ms = took_ms - KV_MIN(took_ms, work_ms);

	if (n_ops == 0) {
		return;
	}
	if (way_ms > 10 + work_ms) {
		env->pace.stream_ops = (uint32_t)KV_MAX(
		    KV_MIN(way_ms * OPS_A_MS, env_most_ops(env)),
		    env->pace.batch_ops);
	} else if (way_ms < 5) {
		env->pace.stream_ops =
		    KV_MAX(env->pace.stream_ops / 4, env->pace.batch_ops);
	}
}

void env_adapt_reads(struct route_env *env, uint64_t took_ms)
{
	env->pace.slow_reads = took_ms > ENV_FAR_MS;
}

void env_adapt_value_size(struct route_env *env, size_t size)
{
	size_t *usual = &env->pace.value_size;

	if (size > 0) {
		*usual = KV_MAX(size, *usual - *usual / 4);
	}
}

uint32_t env_delete_page(const struct route_env *env)
{
	size_t most = budget_most(&env->pace.keys_out, FAR_DELETES);

	return env->pace.slow_reads && !env->pace.small_batches
		   ? KV_MAX(env->pace.batch_ops, (uint32_t)most)
		   : env->pace.batch_ops;
}

void env_limit(struct route_env *env, bool reconciles)
{
	const struct conf_route *c = env->conf;
	bool bounded = reconciles || c->limit == CONF_LIMIT_ALL;

	env->pace.reconciles = reconciles;
	budget_set(&env->pace.keys_out, bounded ? c->max_writes : 0);
	budget_set(&env->pace.bytes_out, bounded ? c->max_bytes : 0);
	budget_set(&env->pace.bytes_in, c->max_bytes);
}

void env_take_limits(struct route_env *env, uint32_t most_ops)
{
	struct env_pace *pace = &env->pace;
	const struct store_caps *caps = store_capabilities(env->target);

	pace->small_batches = most_ops > 0;
	pace->batch_ops = KV_MIN(caps->max_ops, BATCH_OPS_MAX);
	if (pace->small_batches) {
		pace->batch_ops = KV_MIN(pace->batch_ops, most_ops);
	}
	pace->stream_ops = pace->batch_ops;
	pace->batch_bytes = KV_MIN(caps->max_bytes, BATCH_BYTES_MAX);
}

void env_init(struct route_env *env, uint32_t most_ops)
{
	struct env_pace *pace = &env->pace;

	env_take_limits(env, most_ops);
	budget_init(&pace->keys_out, env->sched, &pace->throttled, 0);
	budget_init(&pace->bytes_out, env->sched, &pace->throttled, 0);
	budget_init(&pace->bytes_in, env->sched, &pace->throttled, 0);
	env_limit(env, !env->follows);
	list_init(&env->admission.applies);
	list_init(&env->pair.blocked);
	list_init(&env->rereads);
	unreported_init(&env->unreported);
}

void env_loaded(struct route_env *env, const struct state_checkpoint *cp,
		const struct state_list_counts *counts)
{
	env->lists = *counts;
	position_load(env, cp);
	history_loaded(env);
	delete_loaded(env);
}

void env_lists_emptied(struct route_env *env)
{
	struct state_list_counts *lists = &env->lists;

	revived_note_foreign(env);
	lists->quarantine = 0;
	memset(lists->classes, 0, sizeof lists->classes);
	lists->foreign = 0;
	lists->held = 0;
}

void env_reconciled(struct route_env *env, uint64_t index, bool exact,
		    uint64_t run)
{
	if (env->follows) {
		replaced_end(env->disk.replaced, REPLACED_PASS);
	}
	revived_end(env);
	delete_reconcile_ends(env);
	history_reconciled(env);
	doubt_reconciled(&env->pos.cp.doubt);
	position_reconciled(env, index, exact, run);
	env->logged.conflicts.n = 0;
	ENV_COUNT(env, reconciles);
}

void env_clear(struct route_env *env)
{
	replaced_close(env->disk.replaced);
	budget_clear(&env->pace.keys_out);
	budget_clear(&env->pace.bytes_out);
	budget_clear(&env->pace.bytes_in);
	kv_free(env->logged.conflicts.what);
	kv_free(env->logged.quarantines.what);
	key_table_clear(&env->open.puts);
	kv_free(env->open.intents);
	key_table_clear(&env->pair.open_keys);
	key_table_clear(&env->pair.reverse_open_keys);
	unreported_free(&env->unreported);
	key_table_clear(&env->watch.numbers);
	key_table_clear(&env->open.overtaken);
	key_table_clear(&env->revived.deleted.keys);
	recent_writes_reset(&env->history.recent);
}
