/* results.h: what the parts of the upkeep report to the users of a route. */
#ifndef KV_UPKEEP_RESULTS_H
#define KV_UPKEEP_RESULTS_H

#include "state/lists.h"
#include "store/store.h"

/* How far a reconcile is. The first copy is a reconcile, too. */
struct copy_progress {
	bool running;	/* false: none is under way, and the rest is 0 */
	uint64_t keys;	/* of the source, compared so far */
	uint64_t bytes; /* written to the target so far */
	uint64_t total; /* keys of the source in all, about; 0: not known */
	uint64_t keys_per_s;
	uint64_t left_s; /* the time left, at least 1; 0: not known */
};

/* What the last reconcile has done. */
struct copy_result {
	uint64_t n;	  /* reconciles ended since the start; with 0 the rest
			     is 0 */
	uint64_t keys;	  /* of the source */
	uint64_t put;	  /* of them, those written to the target */
	uint64_t bytes;	  /* of their values */
	uint64_t equal;	  /* keys that needed no write */
	uint64_t deleted; /* at the target */
	uint64_t conflicts;
	uint64_t refused; /* keys in quarantine at its end */
	uint64_t
	    filtered; /* if include and exclude left no key: the source's */
	uint64_t took_ms;
	uint64_t ended_ms; /* sched_now() of then */
};

/* The kinds of round; see compare/verifier.h. */
enum verify_queue {
	VERIFY_REQUESTED,
	VERIFY_FAST,
	VERIFY_REGULAR,
	VERIFY_QUEUES
};

/* What the rounds beside the stream have found. */
struct verify_status {
	uint64_t began_ms; /* of the one under way; 0: there is none */
	enum verify_queue kind;
	uint64_t keys;	  /* compared by it so far */
	uint64_t total;	  /* about; 0: not known */
	bool awaits_turn; /* it waits for the rounds of other routes */
	/* When the last complete one ended; 0: there was none. */
	uint64_t ended_ms;
	uint64_t ended_keys;
	bool is_outdated;		      /* see struct state_verify */
	uint64_t n[STATE_DIFFERENCES];	      /* keys that differ, by kind */
	const struct state_difference *first; /* some of them */
	size_t n_first;
	struct state_repairs repairs;

	/* Only a following route knows the rest. */
	uint64_t interval_ms;
	bool is_overdue;
	bool is_called;	      /* a round at full speed has yet to end */
	bool doubts_target;   /* it may lack data, until a round has ended */
	bool checks_revealed; /* keys that the source had hidden */
};
#define VERIFY_FIRST 3

static inline struct verify_status
verify_status_of(const struct state_verify *saved,
		 const struct state_difference *first, size_t n_first)
{
	struct verify_status s = {.began_ms = saved->began_ms,
				  .keys = saved->keys,
				  .ended_ms = saved->ended_ms,
				  .ended_keys = saved->ended_keys,
				  .is_outdated = saved->is_outdated,
				  .first = first,
				  .n_first = n_first,
				  .repairs = saved->repairs};

	memcpy(s.n, saved->n, sizeof s.n);
	return s;
}

enum outage_course {
	OUTAGE_FAILS,
	OUTAGE_RECOVERS, /* both stores answer again, but nothing is copied yet
			  */
	OUTAGE_RELAPSED	 /* there was another error after that */
};

/* A time in which errors kept changes from the target, retries included. */
struct route_outage {
	uint64_t since_ms;   /* 0: there was none */
	uint64_t ended_ms;   /* 0: it goes on */
	struct kv_err error; /* the last one */
	enum outage_course course;
};

struct restore_paths {
	uint64_t n;
	char example[SLICE_PRINT_MAX];
};

/* What a one-shot from a file or a view has found there, and done beside its
 * keys. */
struct restore_result {
	bool is_on;
	/* The source is an SQLite file. For a view of etcd's past, only
	 * `matches` is set. */
	bool has_file;
	/* The file has a history or a manifest. Any other may be made by
	 * hand. */
	bool is_backup;
	/* Wall times, or 0: see store_manifest and store_peek. */
	uint64_t followed_ms, written_ms, asked_ms, revision_ms;
	bool is_by_revision;   /* at=rN */
	uint64_t undoes_after; /* the revision of at=MOMENT.., or 0 */
	uint64_t uncopied;
	bool is_partial;    /* its first copy has not ended */
	bool has_foreign;   /* keys that its source lacked */
	uint64_t uncovered; /* keys to restore that no manifest covers */
	bool lacks_flags, lacks_counters;
	bool has_counters;	      /* and the target gets them */
	struct restore_paths unsaved; /* directories whose ACL is not known */
	/* Directories that were deleted later, and that the filters leave out.
	 */
	struct restore_paths unselected;
	uint64_t matches; /* keys and directories that pass the filters */
	uint64_t created, closed, raised; /* directories, ACLs and counters */
	uint64_t unfinished; /* parents; the first of them is in `why` */
	struct kv_err why;
};

struct route_raise {
	/* Called once, later. */
	void (*done)(struct route_raise *raise);
	bool dry_run;	/* see store_counters */
	uint64_t since; /* likewise, for a reverse route */
	/* Results, valid during `done`. KV_CANCELED: the route has started over
	 * or is closing. */
	struct kv_err err;
	/* Counters that are still behind; the first STORE_BEHIND_MAX of them
	 * are in `behind`. */
	uint64_t n_behind;
	const struct store_behind *behind;
	bool no_ttl;	  /* see store_counters */
	struct list link; /* the route's */
};

#endif /* KV_UPKEEP_RESULTS_H */
