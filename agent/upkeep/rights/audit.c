/* audit.c: decides when a following route compares its source with the ledger.
 */
#include "agent/upkeep/rights/audit.h"

#include "store/base/log.h"
#include "store/internal/rights.h"

/* Regular audits are so far apart. Within these bounds, they read at most so
 * many bytes a second on average. */
#define INTERVAL_MIN_MS 60000
#define INTERVAL_MAX_MS ((uint64_t)24 * 3600 * 1000)
#define ROUTE_RATE 1000
#define AGENT_RATE 20000
/* For a znode's Stat, its share of the listings, and the packets' headers. */
#define KEY_OVERHEAD 256
/* After an error that should pass by itself. */
#define RETRY_MS 5000

static uint64_t now_ms(const struct auditor *a)
{
	return sched_now(a->u->env->sched);
}

/* ---- the schedule ---- */

/* A key's name is listed, and then sent back as a path. */
static uint64_t bytes_on_the_wire(const struct auditor *a)
{
	uint64_t each = KEY_OVERHEAD + store_uri(a->u->env->source)->prefix_n;
	uint64_t znodes = a->size.keys + a->size.skipped;

	return a->size.bytes + a->size.key_bytes + znodes * each;
}

static uint64_t interval_ms(const struct auditor *a)
{
	uint64_t routes = a->all != NULL ? a->all->routes : 1;
	uint64_t bytes = bytes_on_the_wire(a);
	uint64_t ms = KV_MAX(bytes * 1000 / ROUTE_RATE,
			     bytes * 1000 * routes / AGENT_RATE);

	return KV_MIN(KV_MAX(ms, INTERVAL_MIN_MS), INTERVAL_MAX_MS);
}

static void audit_soon(struct auditor *a, enum audit_need need)
{
	a->need = KV_MAX(a->need, need);
	a->due_ms = KV_MIN(a->due_ms, a->began_ms + INTERVAL_MIN_MS);
}

static void audit_now(struct auditor *a, enum audit_need need)
{
	a->need = KV_MAX(a->need, need);
	a->due_ms = 0;
}

/* `verify` skips keys that are kept, yielded, quarantined or unlisted. */
static bool verify_sees_all(const struct auditor *a)
{
	const struct route_env *env = a->u->env;

	return env->conf->delete_policy != CONF_DELETE_NEVER &&
	       env->lists.yielded + env->lists.quarantine == 0 &&
	       !filter_log_has_unlisted(a->filters);
}

/* A `verify` shows how things were when it began. */
static void note_verify(struct auditor *a)
{
	const struct state_verify *v = &a->verify->saved;
	uint64_t interval = interval_ms(a);
	uint64_t age;

	a->verify_began_ms = KV_MAX(a->verify_began_ms, v->began_ms);
	if (v->ended_ms == a->verify_ended_ms) {
		return;
	}
	a->verify_ended_ms = v->ended_ms;
	age = v->ended_ms - a->verify_began_ms;
	if (verifier_has_differences(a->verify)) {
		audit_soon(a, AUDIT_REGULAR);
	} else if (a->need == AUDIT_REGULAR && age < interval &&
		   verify_sees_all(a)) {
		a->due_ms = KV_MAX(a->due_ms, now_ms(a) + interval - age);
	}
}

/* The general reader has a watch on each znode. It has none on those that were
 * hidden, and the server drops one whose event it withholds. Nor does it report
 * the delete of a key that only an audit has seen. True: it is renewed. */
static bool maybe_renew_watch(struct auditor *a)
{
	if (!store_capabilities(a->u->env->source)->watch_reads_all) {
		return false;
	}
	upkeep_want(a->u)->renew_watch = true;
	return true;
}

static void take_revealed(struct auditor *a)
{
	struct revealed *revealed = &a->u->env->revealed;

	if (a->dirs_left > 0 || revealed->n == 0) {
		return;
	}
	revealed_clear(&a->dirs);
	if (revealed->is_too_many) {
		revealed_clear(revealed);
		audit_soon(a, AUDIT_OWED);
		(void)maybe_renew_watch(a);
	} else {
		a->dirs = *revealed;
		*revealed = (struct revealed){0};
		a->dirs_left = a->dirs.n;
		a->dirs_lack_watches = a->dirs.has_key;
		a->repeats_dirs = false;
	}
}

static struct slice next_dir(const struct auditor *a)
{
	return a->dirs.keys[a->dirs_left - 1];
}

/* After the last directory, a renewed watch needs them all read again: keys may
 * have changed before it began. */
static void finish_dir(struct auditor *a)
{
	if (--a->dirs_left == 0 && a->dirs_lack_watches &&
	    maybe_renew_watch(a)) {
		a->dirs_left = a->dirs.n;
		a->dirs_lack_watches = false;
		a->repeats_dirs = true;
	}
}

/* ---- passes ---- */

static void leave_queue(void *ctx)
{
	struct auditor *a = ctx;

	a->is_in_turn = false;
	verify_turn_give_back(&a->slot);
}

/* Nothing below a key without a name at the target has one. */
static bool can_read_below(const struct auditor *a, struct slice key)
{
	struct arena arena = {0};
	struct slice mapped;
	int rv =
	    mapping_to_target(a->u->env->mapping, key, &arena, &mapped, NULL);

	arena_free(&arena);
	return rv == KV_OK && !slice_eq(key, slice_str(STORE_PREFIX_KEY));
}

static void begin_pass(struct auditor *a)
{
	if (a->pass.stage == AUDIT_INTERRUPTED) {
		audit_pass_continue(&a->pass);
	} else if (a->dirs_left > 0) {
		audit_pass_begin(&a->pass, next_dir(a), false);
	} else {
		a->began_ms = now_ms(a);
		a->repeats = false;
		audit_pass_begin(&a->pass, slice_of(NULL, 0), a->with_target);
	}
}

static void end_audit(struct auditor *a)
{
	const struct audit_pass *p = &a->pass;
	const char *name = a->u->env->conf->name;

	a->size = p->size;
	if (!p->has_unlisted) {
		filter_log_clear_unlisted(a->filters);
	}
	if (!a->repeats) {
		a->need = AUDIT_REGULAR;
		a->due_ms = a->began_ms + interval_ms(a);
		a->with_target = false;
	}
	hidden_check_unfit(a->hidden);
	LOG_DEBUG("audited the source", LOG_S("route", name),
		  LOG_U("keys", p->size.keys),
		  LOG_U("took_ms", now_ms(a) - a->began_ms),
		  LOG_U("interval_s", interval_ms(a) / 1000));
	if (p->missed > 0) {
		LOG_WARN(
		    "found changes that the source did not report; if it has "
		    "ACLs, check whether one hid these keys for a while",
		    LOG_S("route", name), LOG_U("keys", p->missed));
	}
	if (p->missed > 0 && maybe_renew_watch(a)) {
		/* The old watch may have missed more during this audit. */
		audit_soon(a, AUDIT_REGULAR);
	}
}

static void end_directory(struct auditor *a)
{
	const struct audit_pass *p = &a->pass;

	if (!a->repeats_dirs && p->size.keys + p->missed > 0) {
		a->dirs_lack_watches = true;
	} else if (p->missed > 0 && maybe_renew_watch(a)) {
		audit_soon(a, AUDIT_REGULAR);
	}
	finish_dir(a);
}

static void end_pass(struct auditor *a)
{
	if (auditor_need(a) == AUDIT_OWED) {
		upkeep_want(a->u)->status_changed = true;
	}
	if (a->pass.dir.n > 0) {
		end_directory(a);
	} else {
		end_audit(a);
	}
	if (a->pass.missed > 0) {
		verifier_repeat(a->verify);
		verifier_step(a->verify);
	}
	verify_turn_note_progress(&a->slot, true);
	audit_pass_clear(&a->pass);
}

/* The route checks the history after an error that it is told of, and paces the
 * next try. */
static void handle_error(struct auditor *a)
{
	struct kv_err err = a->pass.err;
	enum kv_class class = kv_status_class(err.status);
	bool may_pass = class == KV_CLASS_RETRY || class == KV_CLASS_RESYNC;

	kv_err_clear(&a->pass.err);
	if (may_pass && !kv_err_has(&err, KV_TAG_WENT_BACK)) {
		LOG_DEBUG("the audit was interrupted",
			  LOG_S("route", a->u->env->conf->name),
			  LOG_S("reason", err.text));
		a->retry_ms = now_ms(a) + RETRY_MS;
	} else if (a->pass.dir.n > 0 && err.status == KV_DENIED) {
		/* It is hidden again, which only its parent's listing shows. */
		audit_pass_clear(&a->pass);
		finish_dir(a);
		audit_soon(a, AUDIT_OWED);
	} else {
		a->need = AUDIT_OWED;
		upkeep_want(a->u)->error = err;
	}
}

/* Takes the pass further. True: none is under way any more. */
static bool continue_pass(struct auditor *a)
{
	struct audit_pass *p = &a->pass;

	if (p->stage == AUDIT_IDLE) {
		return true;
	}
	audit_pass_step(p);
	if (p->has_advanced) {
		p->has_advanced = false;
		verify_turn_note_progress(&a->slot, false);
	}
	if (a->is_in_turn && p->merge == NULL) {
		leave_queue(a);
	}
	if (p->stage == AUDIT_IDLE) {
		end_pass(a);
	} else if (p->stage != AUDIT_INTERRUPTED || audit_pass_is_busy(p)) {
		return false;
	} else if (p->err.status != KV_OK) {
		handle_error(a);
	}
	return true;
}

/* ---- the step ---- */

static void wake(void *ctx)
{
	scope_wake(((struct auditor *)ctx)->u->run);
}

/* Takes over what has happened since the last pass. */
static void plan(struct auditor *a)
{
	unsigned logins = store_logins(a->u->env->source);

	if (logins != a->logins) {
		a->logins = logins;
		audit_pass_clear(&a->pass); /* one that was interrupted */
		audit_now(a, AUDIT_REQUIRED);
	}
	if (a->pass.stage == AUDIT_INTERRUPTED) {
		return;
	}
	note_verify(a);
	take_revealed(a);
	while (a->dirs_left > 0 && !can_read_below(a, next_dir(a))) {
		finish_dir(a);
	}
}

static uint64_t next_pass_ms(const struct auditor *a)
{
	bool has_work = a->dirs_left > 0 || a->pass.stage == AUDIT_INTERRUPTED;

	return KV_MAX(a->retry_ms, has_work ? 0 : a->due_ms);
}

/* Does the route first have to deal with an error, or to open its watch? */
static bool must_wait_for_route(const struct upkeep *u)
{
	return u->trouble || u->wants.error.status != KV_OK ||
	       u->wants.renew_watch || u->stream->is_opening;
}

void auditor_step(struct auditor *a)
{
	uint64_t now, next;

	if (!a->is_on || !upkeep_may_work(a->u) || !continue_pass(a)) {
		return;
	}
	plan(a);
	now = now_ms(a);
	next = next_pass_ms(a);
	if (must_wait_for_route(a->u) || now < next) {
		leave_queue(a);
		if (now < next) {
			scope_timer_start(a->u->run, &a->timer, next - now,
					  wake, a);
		}
	} else if (verify_turn_take(&a->slot,
				    auditor_need(a) != AUDIT_REGULAR)) {
		a->is_in_turn = true;
		begin_pass(a);
	}
}

enum audit_need auditor_need(const struct auditor *a)
{
	const struct route_env *env = a->u->env;

	if (!a->is_on) {
		return AUDIT_REGULAR;
	}
	if (a->dirs_left > 0 || env->revealed.n > 0) {
		return AUDIT_OWED;
	}
	if (store_logins(env->source) != a->logins) {
		return KV_MAX(a->need, AUDIT_REQUIRED);
	}
	return a->need;
}

void auditor_require(struct auditor *a, bool with_target)
{
	a->repeats = true;
	a->with_target = a->with_target || with_target;
	audit_now(a, AUDIT_REQUIRED);
	scope_wake(a->u->run);
}

void auditor_note_listing(struct auditor *a)
{
	a->logins = store_logins(a->u->env->source);
}

void auditor_follow(struct auditor *a, const struct merge_progress *read)
{
	bool was_owed = auditor_need(a) == AUDIT_OWED;

	audit_pass_clear(&a->pass);
	a->dirs_left = 0;
	a->verify_ended_ms = a->verify->saved.ended_ms;
	a->retry_ms = 0;
	a->need = AUDIT_REGULAR;
	if (read == NULL) {
		auditor_note_listing(a);
		revealed_clear(&a->u->env->revealed);
		audit_now(a, was_owed ? AUDIT_OWED : AUDIT_REQUIRED);
		return;
	}
	a->size = (struct audit_size){0};
	audit_size_add(&a->size, read);
	a->due_ms = now_ms(a) + interval_ms(a);
}

/* ---- its life ---- */

static void interrupt(void *ctx)
{
	audit_pass_interrupt(&((struct auditor *)ctx)->pass);
}

/* The pass puts its own work into the scope. */
static bool is_never_busy(const void *ctx KV_UNUSED)
{
	return false;
}

static void turn_granted(void *ctx)
{
	struct auditor *a = ctx;

	if (upkeep_may_work(a->u)) {
		wake(a);
	} else {
		leave_queue(a);
	}
}

void auditor_init(struct auditor *a)
{
	const struct route_env *env = a->u->env;

	a->is_on = env->follows && env->state != NULL &&
		   store_withholds_silently(env->source);
	a->need = AUDIT_REQUIRED;
	a->pass.u = a->u;
	a->pass.filters = a->filters;
	a->slot = (struct verify_turn){.scope = a->u->run,
				       .granted = turn_granted,
				       .expired = interrupt,
				       .ctx = a};
	if (a->is_on && a->all != NULL) {
		a->slot.all = &a->all->turns;
		a->all->routes++;
	}
	scope_attach(a->u->run, &a->work, leave_queue, is_never_busy, a);
}

void auditor_clear(struct auditor *a)
{
	leave_queue(a);
	audit_pass_clear(&a->pass);
	revealed_clear(&a->dirs);
	if (a->is_on && a->all != NULL) {
		a->all->routes--;
	}
}
