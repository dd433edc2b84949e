/* leases.h: the leases, or the session, that hold a route's leased copies at
 * the target. agent/rules/lease.h says which lease a copy gets.
 *
 *   a put needs one --> leases_want, leases_await --> upkeep/leases/ gets it
 *                                                       --> leases_answer
 *   its row is saved --> the lease is renewed until no row has it
 *   one is lost --> the copies are checked, and the missing ones put again
 *
 * Each lease takes about 100 bytes here, however many keys it has. */
#ifndef KV_CONTEXT_LEASES_H
#define KV_CONTEXT_LEASES_H

#include "agent/rules/lease.h"
#include "store/base/slice_map.h"

enum lease_state {
	LEASE_MISSING, /* at the target */
	LEASE_WANTED,  /* a put waits until it is granted */
	LEASE_HELD     /* or the ledger says so, and it is yet to be renewed */
};

struct route_lease {
	struct key_lease lease; /* as in state_row */
	uint64_t due_ms;	/* when it is to be renewed, or forgotten */
	uint32_t keys;		/* about how many it has */
	enum lease_state state;
	bool is_saved; /* a row with it was saved since its keys were counted */
};

struct lease_wait {
	struct list link;
	struct sched_task *task;
	struct kv_err err; /* why the last wait has failed */
};

struct route_leases {
	struct lease_policy policy;
	struct sched *sched;
	struct sched_task *upkeep; /* is posted when there is work for it */

	struct slice_map table; /* struct route_lease, by ID */
	uint64_t due_ms;	/* no lease is due before */
	uint64_t *wanted;	/* the IDs of those in LEASE_WANTED */
	size_t n_wanted, cap_wanted;

	bool has_session;
	bool wants_session;

	struct list waits;
	bool has_copies;    /* the ledger may have leased rows */
	bool doubts_copies; /* some of these may have vanished */
	uint64_t doubts;    /* how often copies may have vanished */
	bool must_move;	    /* all of them are to be read again */
	uint64_t left_out;  /* short keys, by the last single pass */
};

void leases_init(struct route_leases *l, struct lease_policy policy,
		 struct sched *sched, struct sched_task *upkeep);
void leases_clear(struct route_leases *l);

/* The entry of a lease, or NULL. */
struct route_lease *leases_find(const struct route_leases *l, uint64_t id);
/* Adds the lease of a row, unless it is known. A new one is due at once. */
struct route_lease *leases_add(struct route_leases *l, struct key_lease lease);
void leases_forget(struct route_leases *l, uint64_t id);
/* The target has granted or renewed the lease for `ttl_s`, in answer to a
 * request that was sent at `sent_ms`. */
void leases_note_renewed(struct route_leases *l, struct route_lease *entry,
			 uint32_t ttl_s, uint64_t sent_ms);
void leases_note_not_granted(struct route_leases *l, struct route_lease *entry);
void leases_renew_soon(struct route_leases *l, struct route_lease *entry);
/* The target lacks the lease, and so its keys. */
void leases_note_lost(struct route_leases *l, uint64_t id);
/* The row has been saved by a batch that began when l->doubts was `doubts`. */
void leases_note_row(struct route_leases *l, const struct state_row *row,
		     uint64_t doubts);
void leases_doubt_copies(struct route_leases *l);
/* A target that has originals has denied a request that used leases. True: the
 * copies move to other leases, which may help. */
bool leases_try_others(struct route_leases *l);

/* Can a copy of a key with this lease be written now? If not, its lease is
 * requested. */
bool leases_want(struct route_leases *l, struct key_lease original);
/* The same without a request. */
bool leases_have(const struct route_leases *l, struct key_lease original);
/* Posts the task at the next leases_answer(). */
void leases_await(struct route_leases *l, struct lease_wait *w,
		  struct sched_task *task);
/* It need not be waiting. */
void leases_leave(struct lease_wait *w);
/* Does the target refuse a lease or session until a person acts? Then only the
 * leased keys have to wait, in the quarantine. */
static inline bool leases_are_refused(const struct kv_err *err)
{
	return err->status == KV_DENIED || err->status == KV_BAD_ARGUMENT;
}

/* A request has ended. After an error, nothing is wanted any more. */
void leases_answer(struct route_leases *l, const struct kv_err *err);

#endif /* KV_CONTEXT_LEASES_H */
