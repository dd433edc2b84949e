/* prefix.c: follows the value at the source's prefix itself. */
#include "agent/upkeep/prefix.h"

#include "agent/rules/prefix_value.h"
#include "agent/write/reread.h"

#define RETRY_MS 2000
/* A login that may not read the key is common, and each attempt is a warning in
 * the server's log. The pause doubles up to this. */
#define DENIED_MAX_MS ((uint64_t)5 * 60 * 1000)
/* The watch is trusted to have reported the changes that are this old. */
#define REPORTED_MS 3000
/* How long a listing of the tree usually takes to show a delete. */
#define LISTED_MS 1000

/* Has both stores read. If the target has no place for the value, only its
 * entry in the quarantine comes or goes. */
static void hand_over(struct prefix_watch *p, const struct store_pair *pair)
{
	struct route_env *env = p->u->env;
	struct slice key = slice_str(STORE_PREFIX_KEY);
	struct batch *b = batch_new(sched_now(env->sched));

	if (prefix_value_is_auto(env->conf, key) &&
	    !prefix_value_is_set(pair)) {
		pair = NULL;
	}
	reread_add_seen(env, b, key, pair);
	p->handed = reread_hand_over(env, b);
}

/* The value may have vanished with the whole tree. Its delete must then be held
 * with the others, so the tree's watch has to find those first. */
static bool awaits_listing(struct prefix_watch *p,
			   const struct store_pair *pair)
{
	const struct route_env *env = p->u->env;
	uint64_t now = sched_now(env->sched);

	if (pair != NULL || !p->seen.is_known || p->seen.index == 0 ||
	    store_capabilities(env->source)->told_deletes) {
		p->listed_ms = 0;
	} else if (p->listed_ms == 0) {
		p->listed_ms = now + LISTED_MS;
	}
	return now < p->listed_ms;
}

static void check_again(void *ctx)
{
	prefix_watch_check(ctx);
}

/* `pair` NULL: the source has no value. */
static void see(struct prefix_watch *p, const struct store_pair *pair)
{
	struct prefix_seen was = p->seen, now = {.is_known = true};

	if (awaits_listing(p, pair)) {
		scope_timer_start(p->u->run, &p->listed_timer, LISTED_MS,
				  check_again, p);
		return;
	}
	p->listed_ms = 0;
	if (pair != NULL) {
		now.unreadable = pair->unreadable;
		now.index = pair->index;
	}
	if (was.is_known && was.unreadable == now.unreadable &&
	    was.index == now.index) {
		return;
	}
	p->seen = now;
	hand_over(p, pair);
	if (was.is_known) {
		p->changed(p);
	}
}

/* ---- the watch ---- */

static void read_next(struct prefix_watch *p);

/* The next check opens another one. */
static void close_watch(void *ctx)
{
	struct prefix_watch *p = ctx;

	if (p->watch != NULL) {
		store_watch_close(p->watch);
		p->watch = NULL;
	}
	p->index = 0;
}

static void see_batch(struct prefix_watch *p, const struct store_batch *batch)
{
	const struct store_change *c =
	    batch->n > 0 ? &batch->changes[batch->n - 1] : NULL;

	if (c != NULL && c->action != STORE_DELETE) {
		see(p, &(struct store_pair){.key = c->key,
					    .value = c->value,
					    .index = c->index,
					    .unreadable = c->unreadable,
					    .leased = c->leased,
					    .lease = c->lease});
	} else if (c != NULL || batch->init) {
		see(p, NULL);
	}
}

static void next_cb(struct store_next *req)
{
	struct prefix_watch *p = req->data;
	bool goes_on = scope_end(&p->pulling) && !p->u->draining &&
		       req->err.status == KV_OK;

	if (goes_on) {
		see_batch(p, req->batch);
	}
	store_batch_free(req->batch);
	if (goes_on) {
		read_next(p);
	} else {
		close_watch(p);
	}
}

static void read_next(struct prefix_watch *p)
{
	p->next = (struct store_next){.cb = next_cb, .data = p};
	if (store_watch_next(p->watch, &p->next) == KV_OK) {
		scope_begin(p->u->run, &p->pulling, close_watch, p);
	} else {
		close_watch(p);
	}
}

static void open_watch(struct prefix_watch *p)
{
	struct store_watch_params params = {.key = slice_str(STORE_PREFIX_KEY)};

	if (p->watch == NULL && !scope_is_pending(&p->pulling)) {
		p->watch = store_watch_open(p->u->env->source, &params);
		read_next(p);
	}
}

/* ---- the check ---- */

static void start_check(void *ctx);

static void take_check(struct prefix_watch *p, const struct store_pair *pair)
{
	bool is_denied = pair != NULL && pair->unreadable;

	p->checked_ms = p->asked_ms;
	p->denied_ms =
	    is_denied ? KV_MIN(2 * p->denied_ms + RETRY_MS, DENIED_MAX_MS) : 0;
	see(p, pair);
	if (!is_denied && prefix_value_is_set(pair)) {
		open_watch(p);
	}
}

static void check_cb(struct named *read)
{
	struct prefix_watch *p = read->data;
	bool goes_on = scope_end(&p->reading) && upkeep_may_work(p->u);
	bool has_failed = read->page == NULL;

	if (goes_on && !has_failed) {
		take_check(p, named_find(read, slice_str(STORE_PREFIX_KEY)));
	}
	named_free(read);
	p->is_check_due = p->is_check_due || has_failed;
	if (goes_on && p->is_check_due) {
		scope_timer_start(p->u->run, &p->check_timer,
				  has_failed ? RETRY_MS : 0, start_check, p);
	}
}

static void cancel_check(void *read)
{
	named_cancel(read);
}

static void start_check(void *ctx)
{
	struct prefix_watch *p = ctx;

	if (!p->is_check_due || scope_is_pending(&p->reading) ||
	    !upkeep_may_work(p->u)) {
		return;
	}
	p->is_check_due = false;
	p->asked_ms = sched_now(p->u->env->sched);
	p->read = (struct named){
	    .store = p->u->env->source, .cb = check_cb, .data = p};
	named_add(&p->read, slice_str(STORE_PREFIX_KEY));
	scope_begin(p->u->run, &p->reading, cancel_check, &p->read);
	named_start(&p->read);
}

/* ---- the interface ---- */

void prefix_watch_follow(struct prefix_watch *p)
{
	const struct route_env *env = p->u->env;

	p->is_on = prefix_value_is_read(env->conf, env->source);
	p->seen.is_known = false;
	p->handed = 0;
	p->listed_ms = 0;
	p->denied_ms = 0;
	p->index = 0;
	prefix_watch_check(p);
}

void prefix_watch_asked(struct prefix_watch *p, uint64_t index)
{
	bool is_due = index != p->index;

	if (p->denied_ms > 0) {
		is_due =
		    sched_now(p->u->env->sched) >= p->checked_ms + p->denied_ms;
	}
	if (is_due && p->watch == NULL) {
		p->index = index;
		prefix_watch_check(p);
	}
}

void prefix_watch_check(struct prefix_watch *p)
{
	if (p->is_on && upkeep_may_work(p->u)) {
		p->is_check_due = true;
		start_check(p);
	}
}

static bool has_dealt_with_last(const struct prefix_watch *p)
{
	return p->listed_ms == 0 && upkeep_is_reread(p->u, p->handed);
}

bool prefix_watch_is_settled(const struct prefix_watch *p)
{
	return !p->is_check_due && !scope_is_pending(&p->reading) &&
	       has_dealt_with_last(p);
}

bool prefix_watch_has_as_of(struct prefix_watch *p, uint64_t when_ms)
{
	if (!p->is_on || when_ms + REPORTED_MS < sched_now(p->u->env->sched)) {
		return true;
	}
	if (p->checked_ms > when_ms) {
		return has_dealt_with_last(p);
	}
	if (!scope_is_pending(&p->reading)) {
		prefix_watch_check(p);
	}
	return false;
}
