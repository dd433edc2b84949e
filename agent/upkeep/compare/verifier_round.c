/* verifier_round.c: takes the verifier's round through its stages: lists its
 * parts, has its findings repaired, and saves its result. */
#include "agent/upkeep/compare/verifier_round.h"

#include <inttypes.h>

#include "agent/context/text/topic.h"
#include "agent/write/history.h"
#include "conf/suggest.h"
#include "store/base/log.h"
#include "store/base/text/shown.h"
#include "store/internal/rights.h"

/* The most keys of a part. */
#define PART_KEYS 1000
/* So often the place of a requested round is saved if nothing was found. */
#define SAVE_MS 5000
/* A requested round waits while the lag is larger. */
#define LAG_MS 10000
#define LOOK_AGAIN_MS 1000
/* Repairs count together until a day has passed without one. */
#define DAY_MS (UINT64_C(24) * 3600 * 1000)

static uint64_t now_ms(const struct verifier *v)
{
	return sched_now(v->u->env->sched);
}

static bool is_requested(const struct verifier *v)
{
	return v->kind == VERIFY_REQUESTED;
}

static void wake(void *ctx)
{
	scope_wake(((struct verifier *)ctx)->u->run);
}

bool verifier_time_has_come(struct verifier *v, uint64_t when_ms)
{
	uint64_t now = now_ms(v);

	if (now >= when_ms) {
		return true;
	}
	if (v->wake_ms != when_ms || !scope_timer_running(&v->timer)) {
		v->wake_ms = when_ms;
		scope_timer_start(v->u->run, &v->timer, when_ms - now, wake, v);
	}
	return false;
}

static void set_listed_to(struct verifier *v, struct slice key)
{
	arena_reset(&v->listed_arena);
	v->listed_to = slice_dup(&v->listed_arena, key);
}

/* ---- the beginning ---- */

static bool needs_target(const struct verifier *v)
{
	if (is_requested(v) || verify_state_differences(&v->state) > 0) {
		return true;
	}
	return !v->u->env->pair.active &&
	       (v->kind == VERIFY_REGULAR ||
		v->schedule.target_call > v->schedule.answered);
}

static void begin_new(struct verifier *v)
{
	struct route_env *env = v->u->env;
	const struct state_verify *saved = &v->state.saved.row;
	bool has_differences = verify_state_differences(&v->state) > 0;
	struct round_params p = {
	    .with_values = is_requested(v) || saved->n[STATE_CHANGED] > 0 ||
			   schedule_wants_values(&v->schedule, now_ms(v)),
	    .with_target = needs_target(v),
	    .is_requested = is_requested(v),
	    .part_keys = KV_MIN(schedule_rate(&v->schedule), PART_KEYS),
	    .intact_at = v->intact_at};
	bool omits_target;

	if (v->kind == VERIFY_FAST) {
		p.part_keys = PART_KEYS;
	}
	/* The reverse route of a pair lists the target. */
	omits_target = !p.with_target && !env->pair.active;
	p.with_values = p.with_values && !omits_target;
	v->began_wall_ms = sched_wall(env->sched);
	if (is_requested(v) && saved->began_ms != 0) {
		v->began_wall_ms = saved->began_ms;
		p.after = saved->place;
		p.keys = saved->keys;
	}
	if (is_requested(v)) {
		LOG_INFO(p.keys == 0 ? "verify" : "verify continues",
			 LOG_S("route", env->conf->name),
			 LOG_U("keys", p.keys));
		left_out_watch_count(v->left_out);
	}
	v->done = (struct schedule_round){.calls = v->schedule.calls,
					  .began_ms = now_ms(v),
					  .is_fast = v->kind == VERIFY_FAST,
					  .has_values = p.with_values,
					  .omits_target = omits_target};
	v->target_index = env->pos.cp.target_index;
	v->stage = VERIFIER_LISTS;
	repairs_begin(&v->repairs, is_requested(v), has_differences);
	round_begin(&v->round, &p);
	set_listed_to(v, v->round.place);
}

void verifier_round_begin(struct verifier *v)
{
	if (v->stage == VERIFIER_RESTS) {
		begin_new(v);
	} else {
		round_continue(&v->round);
	}
	/* The round lists some keys again. Parts without a difference may not
	 * be saved yet. */
	if (slice_cmp(v->round.place, v->listed_to) < 0) {
		set_listed_to(v, v->round.place);
	}
	v->has_taken_part = false;
	v->part_ms = now_ms(v);
}

/* ---- LISTS ---- */

static void list_difference(struct verifier *v, const struct round_finding *f)
{
	mem_grow((void **)&v->differences, &v->cap_differences,
		 v->n_differences + 1, sizeof *v->differences);
	v->differences[v->n_differences++] =
	    (struct state_difference){.key = f->key,
				      .kind = f->kind,
				      .wall_ms = sched_wall(v->u->env->sched)};
}

static struct state_verified part_to_save(const struct verifier *v)
{
	return (struct state_verified){.after = v->listed_to,
				       .upto = v->round.upto,
				       .found = v->differences,
				       .n = v->n_differences};
}

/* Only a requested round continues after a restart. It must not skip keys that
 * were waiting for their repair. */
static bool saves_place(const struct verifier *v)
{
	return is_requested(v) && v->round.can_continue && v->repairs.n == 0;
}

/* A part without a difference can wait, since the next one includes it. */
static void maybe_save_part(struct verifier *v)
{
	struct state_verify row = v->state.saved.row;
	struct state_verified part = part_to_save(v);
	bool is_place_due = now_ms(v) - v->saved_ms >= SAVE_MS ||
			    verify_turn_is_wanted(&v->slot);

	if (part.n == 0 && !(saves_place(v) && is_place_due)) {
		return;
	}
	if (saves_place(v)) {
		row.began_ms = v->began_wall_ms;
		row.place = v->round.upto;
		row.keys = v->round.keys;
	}
	/* Without the differences that leave the list now, the last result
	 * would say that the stores were equal. */
	row.is_outdated |=
	    row.ended_ms != 0 && verify_state_differences(&v->state) > 0;
	verify_state_save(&v->state, &row, &part, false);
	v->saved_ms = now_ms(v);
	set_listed_to(v, v->round.upto);
}

/* Somebody waits for a requested round, so only a `rate` that is set slows it.
 */
static bool is_paced(const struct verifier *v)
{
	if (is_requested(v)) {
		return v->u->env->conf->verify_rate != 0;
	}
	return !v->done.is_fast;
}

static void take_part(struct verifier *v)
{
	struct round *round = &v->round;

	v->has_taken_part = true;
	v->n_differences = 0;
	for (size_t i = 0; i < round->n_found; i++) {
		if (repairs_take(&v->repairs, &round->found[i])) {
			list_difference(v, &round->found[i]);
		}
	}
	round->only_lists |= repairs_are_many(&v->repairs, round);
	if (repairs_are_due(&v->repairs) && !v->doubts_target) {
		v->doubts_target = true;
		v->done.is_fast = v->done.is_fast || !is_requested(v);
		upkeep_want(v->u)->status_changed = true;
	}
	v->next_ms = v->part_ms;
	if (is_paced(v)) {
		v->next_ms +=
		    round->part_keys * 1000 / schedule_rate(&v->schedule);
	}
	backoff_reset(&v->backoff);
	if (round->can_continue || round->is_last) {
		verify_turn_note_progress(&v->slot, round->is_last);
	}
	if (round->upto.n > 0) {
		maybe_save_part(v);
	}
}

static bool may_go_on(struct verifier *v)
{
	if (is_requested(v) && lag_ms(v->lag) > LAG_MS) {
		v->next_ms = KV_MAX(v->next_ms, now_ms(v) + LOOK_AGAIN_MS);
	}
	return verifier_time_has_come(v, v->next_ms) && !v->u->trouble;
}

/* ---- the end ---- */

/* The saved row with this round's repair, which is logged and counted. */
static struct state_verify row_with_repair(struct verifier *v)
{
	struct route_env *env = v->u->env;
	struct state_verify row = v->state.saved.row;
	uint64_t keys = repairs_count(&v->repairs, &v->round);
	uint64_t missed = v->repairs.found[FINDING_MISSED];
	uint64_t now = sched_wall(env->sched);
	bool recurs = now < row.repairs.last_ms + DAY_MS;

	if (is_requested(v)) {
		row.began_ms = row.keys = 0;
		row.place = slice_of(NULL, 0);
	}
	if (keys == 0) {
		return row;
	}
	row.repairs = (struct state_repairs){
	    .last_ms = now, .keys = keys, .n = recurs ? row.repairs.n + 1 : 1};
	env->counts.repairs++;
	env->counts.repaired_keys += keys;
	if (missed > 0) {
		LOG_WARN("found changes that the source did not report; it may "
			 "have been restored, or an ACL hid them for a while",
			 LOG_S("route", env->conf->name),
			 LOG_U("keys", missed));
	}
	if (keys > missed) {
		LOG_WARN("copies were deleted or changed at the target, and "
			 "are written again",
			 LOG_S("route", env->conf->name),
			 LOG_U("keys", keys - missed));
	}
	return row;
}

static void begin_repair(struct verifier *v)
{
	verify_turn_give_back(&v->slot);
	if (repairs_need_reconcile(&v->repairs, &v->round)) {
		struct state_verify row = row_with_repair(v);

		v->stage = VERIFIER_RECONCILES;
		verify_state_save(&v->state, &row, NULL, false);
	} else {
		v->stage = VERIFIER_REPAIRS;
		repairs_hand_over(&v->repairs);
		wake(v);
	}
}

static void save_result(struct verifier *v)
{
	const struct state_verify *before = &v->state.saved.row;
	struct state_verify row = row_with_repair(v);
	struct state_verified part = part_to_save(v);
	bool has_list = verify_state_differences(&v->state) + part.n > 0;

	if (!v->done.omits_target) {
		row.ended_ms = sched_wall(v->u->env->sched);
		row.ended_keys = v->round.keys;
		row.is_outdated = v->u->env->lists.held > 0;
		v->is_outdated = v->forgets = false;
	}
	part.is_routine = v->kind == VERIFY_REGULAR && !has_list &&
			  row.is_outdated == before->is_outdated &&
			  row.repairs.last_ms == before->repairs.last_ms;
	v->stage = VERIFIER_SAVES;
	verify_state_save(&v->state, &row, &part, is_requested(v));
}

static void log_result(const struct verifier *v)
{
	const struct route_env *env = v->u->env;
	const struct state_verify *s = &v->state.saved.row;
	uint64_t n = verify_state_differences(&v->state);
	bool is_news = is_requested(v) || n != v->n_logged;

	LOG_AT(is_news ? LOG_LEVEL_INFO : LOG_LEVEL_DEBUG, "verified",
	       LOG_S("route", env->conf->name), LOG_U("keys", s->ended_keys),
	       LOG_U("missing", s->n[STATE_MISSING]),
	       LOG_U("extra", s->n[STATE_EXTRA]),
	       LOG_U("changed", s->n[STATE_CHANGED] + s->n[STATE_NEWER]),
	       LOG_U("foreign", env->lists.foreign),
	       LOG_U("left_out", v->left_out->found.names),
	       LOG_U("took_ms", now_ms(v) - v->done.began_ms),
	       LOG_U("interval_s", schedule_interval_ms(&v->schedule) / 1000));
	if (is_news && n > 0) {
		topic_say(
		    "%s: verify found %" PRIu64 " %s; see kvmirror status%s",
		    env->conf->name, n, plural(n, "difference", "differences"),
		    suggest_options());
	}
}

void verifier_round_count(struct verifier *v)
{
	schedule_note_round(&v->schedule, &v->done, now_ms(v));
	if (v->done.answers && !v->done.omits_target) {
		v->intact_at = v->target_index;
	}
	if (!schedule_is_called(&v->schedule)) {
		history_set_unproven(v->u->env, false);
	}
	if (v->schedule.answered >= v->doubted_call &&
	    (v->doubts_target || v->checks_revealed)) {
		v->doubts_target = v->checks_revealed = false;
		upkeep_want(v->u)->status_changed = true;
	}
}

/* What else follows from a listing of a source that withholds changes. */
static void check_rights(struct verifier *v)
{
	const struct store *source = v->u->env->source;
	bool has_missed =
	    v->repairs.found[FINDING_MISSED] + v->round.n_upkeep > 0;

	if (v->round.is_whole && !v->round.has_unlisted) {
		filter_log_clear_unlisted(v->filters);
	}
	if (store_withholds_silently(source) || v->done.is_fast) {
		hidden_check_unfit(v->hidden);
	}
	/* The server drops a watch on a znode whose event it withholds. The old
	 * watch may have missed more during this round. */
	if (has_missed && store_withholds_silently(source) &&
	    store_capabilities(source)->watch_reads_all) {
		upkeep_want(v->u)->renew_watch = true;
		v->done.repeats_soon = true;
	}
}

static void finish(struct verifier *v)
{
	v->done.answers = v->round.is_whole && !v->repairs.has_deferred;
	v->done.repeats_soon = v->repairs.has_deferred;
	v->done.bytes = v->round.bytes;
	v->done.wire_bytes = v->round.wire_bytes + v->round.suspects.bytes;
	check_rights(v);
	verifier_round_count(v);
	log_result(v);
	v->n_logged = verify_state_differences(&v->state);
	v->awaits_end_of_hold = v->repairs.spares_target && v->n_logged > 0;
	repairs_end(&v->repairs, true);
	verifier_round_drop(v);
}

static void leave_to_reconcile(struct verifier *v)
{
	repairs_reconcile(&v->repairs, &v->round);
	repairs_end(&v->repairs, true);
	verifier_round_drop(v);
	schedule_call(&v->schedule, now_ms(v), false);
}

void verifier_round_drop(struct verifier *v)
{
	verify_turn_give_back(&v->slot);
	repairs_end(&v->repairs, false);
	round_clear(&v->round);
	arena_free(&v->listed_arena);
	kv_free(v->differences);
	v->differences = NULL;
	v->n_differences = v->cap_differences = 0;
	v->stage = VERIFIER_RESTS;
}

/* ---- the step ---- */

static void step_listing(struct verifier *v)
{
	round_step(&v->round);
	if (v->round.stage != ROUND_HAS_PART) {
		return;
	}
	if (!v->has_taken_part) {
		take_part(v);
	}
	if (v->round.is_last) {
		begin_repair(v);
	} else if (!verify_state_is_busy(&v->state) && may_go_on(v)) {
		v->has_taken_part = false;
		v->part_ms = now_ms(v);
		round_next(&v->round);
	}
}

void verifier_round_step(struct verifier *v)
{
	switch (v->stage) {
	case VERIFIER_LISTS:
		step_listing(v);
		break;
	case VERIFIER_REPAIRS:
		if (upkeep_is_reread(v->u, v->repairs.handed)) {
			save_result(v);
		}
		break;
	case VERIFIER_SAVES:
		finish(v);
		break;
	case VERIFIER_RECONCILES:
		leave_to_reconcile(v);
		break;
	case VERIFIER_DROPS:
		if (!round_is_busy(&v->round)) {
			verifier_round_drop(v);
		}
		break;
	case VERIFIER_RESTS:
	default:
		break;
	}
}
