/* session_trial.h: finds out whether a store grants a lock or a lease, by
 * taking one and giving it back. */
#ifndef KV_SESSION_TRIAL_H
#define KV_SESSION_TRIAL_H

#include "store/base/scope.h"
#include "store/store.h"

struct session_trial {
	/* [in] Opened for this trial, which closes it. A shared store would not
	 * do, as it can have only one lease. */
	struct store *store;
	/* [in] The lock's key, which the trial frees. NULL: try a lease. */
	char *lock_key;
	uint32_t ttl_ms;   /* [in] */
	struct kv_err err; /* out */
	bool is_granted;   /* out, until session_trial_end() */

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
/* These two also take a trial that was never started. */
bool session_trial_has_result(const struct session_trial *t);
/* Gives back what was granted. Canceling the scope does that, too. */
void session_trial_end(struct session_trial *t);

#endif /* KV_SESSION_TRIAL_H */
