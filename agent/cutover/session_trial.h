/* session_trial.h: takes a lock or a session, and gives it back. That shows
 * whether a store grants the lock, or it ends a session of kvmirror's. */
#ifndef KV_SESSION_TRIAL_H
#define KV_SESSION_TRIAL_H

#include "store/base/scope.h"
#include "store/store.h"

struct session_trial {
	/* [in] Opened for this trial, which closes it. A shared store would not
	 * do, as it can have only one lease. */
	struct store *store;
	/* [in] The lock's key, which the trial frees. NULL: a session. */
	char *lock_key;
	const char *session; /* [in] its ID, as in store_lease_req */
	uint32_t ttl_ms;     /* [in] */
	struct kv_err err;   /* out */
	bool is_granted;     /* out, until session_trial_end() */

	/* private */
	struct scope_work running;
	struct scope_timer retry;
	struct sched_timer grace;
	uint64_t began_ms;
	bool awaits_retry;
	struct store_lock_req lock;
	struct store_lease_req lease;
};

/* The trial is work of the scope until its store is closed. Errors that may
 * pass are retried for a while. */
void session_trial_start(struct session_trial *t, struct scope *scope);
/* These also take a trial that was never started. */
bool session_trial_has_result(const struct session_trial *t);
static inline bool session_trial_is_running(const struct session_trial *t)
{
	return scope_is_pending(&t->running);
}
/* Gives back what was granted. Canceling the scope does that, too. */
void session_trial_end(struct session_trial *t);

#endif /* KV_SESSION_TRIAL_H */
