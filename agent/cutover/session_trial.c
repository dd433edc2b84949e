/* session_trial.c: takes a lock or a lease, and gives it back.
 *
 *   ask --granted--> session_trial_end --> close the store
 *    ^  |--refused---------------------------^
 *    `--' an error that may pass
 */
#include "agent/cutover/session_trial.h"

#define RETRY_MS 500
/* As long as a cutover's pass waits for its lock. */
#define PATIENCE_MS 30000
/* How long a canceled trial may take to give back what it has asked for. After
 * that, the lock or lease is left to expire. */
#define GRACE_MS 1500

static void ask(void *ctx);

/* ---- the end ---- */

static void closed_cb(void *ctx)
{
	struct session_trial *t = ctx;

	kv_free(t->lock_key);
	t->lock_key = NULL;
	(void)scope_end(&t->running);
}

static void close_store(struct session_trial *t)
{
	struct store *store = t->store;

	if (store != NULL) {
		t->store = NULL;
		sched_timer_stop(&t->grace);
		store_close(store, closed_cb, t);
	}
}

static void grace_fire(struct sched_timer *timer)
{
	close_store(kv_container_of(timer, struct session_trial, grace));
}

static void cancel_trial(void *ctx)
{
	struct session_trial *t = ctx;

	if (t->store != NULL) {
		sched_timer_start(store_sched(t->store), &t->grace,
				  t->awaits_retry ? 0 : GRACE_MS);
		session_trial_end(t);
	}
}

/* ---- giving back ---- */

static void unlocked_cb(struct store_lock_req *req)
{
	close_store(req->data);
}

static void lease_ended_cb(struct store_lease_req *req)
{
	struct session_trial *t = req->data;

	t->err = req->err;
	close_store(t);
}

static void give_back(struct session_trial *t)
{
	int status;

	if (t->lock_key != NULL) {
		t->lock.cb = unlocked_cb;
		status = store_unlock(t->store, &t->lock);
	} else {
		t->lease.cb = lease_ended_cb;
		status = store_lease_end(t->store, &t->lease);
	}
	if (status != KV_OK) {
		close_store(t);
	}
}

void session_trial_end(struct session_trial *t)
{
	if (t->is_granted) {
		t->is_granted = false;
		give_back(t);
	}
}

bool session_trial_has_result(const struct session_trial *t)
{
	return t->is_granted || t->store == NULL;
}

/* ---- asking ---- */

static bool should_retry(const struct session_trial *t)
{
	const struct scope *scope = t->running.scope;

	return kv_status_class(t->err.status) != KV_CLASS_FATAL &&
	       !scope->canceled &&
	       sched_now(scope->sched) - t->began_ms < PATIENCE_MS;
}

static void take_answer(struct session_trial *t, const struct kv_err *err)
{
	t->err = *err;
	if (t->store == NULL) {
		return; /* the grace period is over */
	}
	if (err->status == KV_OK && t->running.scope->canceled) {
		give_back(t);
	} else if (err->status == KV_OK) {
		t->is_granted = true;
	} else if (err->status == KV_CANNOT_LOCK) {
		/* Another agent holds the lock, so the store does grant it. */
		kv_err_clear(&t->err);
		close_store(t);
	} else if (should_retry(t)) {
		t->awaits_retry = true;
		scope_timer_start(t->running.scope, &t->retry, RETRY_MS, ask,
				  t);
	} else {
		close_store(t);
	}
}

static void locked_cb(struct store_lock_req *req)
{
	take_answer(req->data, &req->err);
}

static void leased_cb(struct store_lease_req *req)
{
	take_answer(req->data, &req->err);
}

static void ask_for_lock(struct session_trial *t)
{
	t->lock = (struct store_lock_req){.key = slice_str(t->lock_key),
					  .value = slice_str("cutover"),
					  .ttl_ms = t->ttl_ms,
					  .try_only = true,
					  .fenced = true,
					  .cb = locked_cb,
					  .data = t};
	if (store_lock(t->store, &t->lock) != KV_OK) {
		locked_cb(&t->lock);
	}
}

static void ask_for_lease(struct session_trial *t)
{
	t->lease = (struct store_lease_req){
	    .ttl_ms = t->ttl_ms, .cb = leased_cb, .data = t};
	memcpy(t->lease.id, t->session, strlen(t->session) + 1);
	if (store_lease(t->store, &t->lease) != KV_OK) {
		leased_cb(&t->lease);
	}
}

static void ask(void *ctx)
{
	struct session_trial *t = ctx;

	t->awaits_retry = false;
	if (t->lock_key != NULL) {
		ask_for_lock(t);
	} else {
		ask_for_lease(t);
	}
}

void session_trial_start(struct session_trial *t, struct scope *scope)
{
	PRE(t->store != NULL && !scope->canceled);
	t->began_ms = sched_now(scope->sched);
	t->grace.fire = grace_fire;
	scope_begin(scope, &t->running, cancel_trial, t);
	ask(t);
}
