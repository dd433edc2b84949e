/* zk_watch.h: what the files of a watch share.
 *
 *   zk_watch.c       returns batches; the end of a watch
 *   zk_watch_open.c  everything until the first batch; adds changes
 *   zk_stage.c       reads what a change still lacks: ACL, dropped value
 *   zk_early_acl.c   reads the ACL of a new znode together with its data
 *   zk_fast.c        finds changes with one recursive watch
 *   zk_general.c     finds changes with a watch on each znode
 *   zk_resume.c      finds what changed since the index to resume after:
 *                      zk_paths.c  the paths that may have changed
 *                      zk_diff.c   which of them did
 *
 *   connection --event--> way: todo --read--> zk_gather --> batch --> caller
 *
 * A watch does not repair itself. When its connection is lost, it ends with an
 * error. The caller then checks that the store is still the same one, and opens
 * another watch after the last index.
 */
#ifndef KV_ZK_WATCH_H
#define KV_ZK_WATCH_H

#include "store/base/hash.h"
#include "store/internal/allowance.h"
#include "store/zookeeper/tree/zk_impl.h"
#include "store/zookeeper/watch/zk_gather.h"
#include "store/zookeeper/watch/zk_todo.h"

/*
 * IDLE -> OPENING -> ARMING -> RESUMING -> LIVE
 *   OPENING   waits for a connection and sends a sync, so that nothing older is
 *             read than what others have seen
 *   ARMING    sets the watches: all changes after the index `base` cause events
 *   RESUMING  finds the changes between the index to resume after and `base`
 * Every phase may lead to ENDED; err says why.
 */
enum zk_watch_phase {
	ZK_WATCH_IDLE,
	ZK_WATCH_OPENING,
	ZK_WATCH_ARMING,
	ZK_WATCH_RESUMING,
	ZK_WATCH_LIVE,
	ZK_WATCH_ENDED
};

struct zk_watch;

/* What a resume has found besides missing keys. It tells a lost tree from a
 * queue that has turned over. */
struct zk_arrivals {
	uint64_t recreated; /* known keys that were deleted and created again */
	bool has_default;   /* one of them is persistent, and has a value */
	bool has_data;	    /* a put of a key that shows_data() */
	bool has_parent;    /* a put of an empty znode with children */
};

/* A way of finding changes: zk_fast_ops or zk_general_ops. */
struct zk_way_ops {
	/* Begins to set the watches. zk_watch_armed() ends this. */
	void (*arm)(struct zk_watch *zw);
	/* Continues to set them. May be NULL. */
	void (*arming)(struct zk_watch *zw);
	void (*event)(struct zk_watch *zw, enum zk_event_type type,
		      struct slice path);
	/* The caller waits for a batch: read the todos. */
	void (*pump)(struct zk_watch *zw);
	/* The index up to which all changes are in `gather`; `none` when there
	 * is no todo. */
	uint64_t (*limit)(const struct zk_watch *zw, uint64_t none);
	/* Finds what changed since w->after. It is called whenever the step
	 * function runs, until it calls zk_watch_resumed(). */
	void (*resume)(struct zk_watch *zw);
	void (*free)(struct zk_watch *zw);
};

/* What was last returned for a key. A znode may be read several times for one
 * change, and the change shall be returned once. This is a small table by the
 * key's hash. When a key has been pushed out of it, a change may be returned
 * twice, which is harmless. */
#define ZK_LAST_REPORTED 256
struct zk_last_reported {
	struct kv_hash key;
	uint64_t index; /* 0: nothing, or a delete */
};

/* What the root of a recursive watch must look like if the events that name it
 * were about itself; see zk_fast.c. */
struct zk_root_check {
	struct zk_call call; /* reads the root's Stat */
	bool known;	     /* it was read once */
	bool pending;	     /* there are events that no read has confirmed */
	uint64_t since;	     /* the last zxid before the first of them */
	bool there;
	bool created; /* since the last read, which has shown `czxid` */
	int64_t czxid;
	int64_t version;
	bool impossible; /* the root cannot have had these events */
};

struct zk_watch {
	struct zk *zk;
	struct store_watch *w;
	struct store_next *next; /* the caller's request for a batch, or NULL */
	enum zk_watch_phase phase;
	struct kv_err err;
	struct arena names; /* holds root */
	struct slice root;  /* the watch is for this znode and all below it */
	bool single;	    /* the watch is for one key */
	struct sched_task task;

	struct zk_listener listener;
	bool up;
	struct zk_query query; /* the sync of OPENING */
	bool syncing;	       /* `query` is active */
	uint64_t epoch;	       /* of the connection with the watches */
	bool armed;	       /* the recursive watch was requested */
	struct zk_call call;   /* addWatch; later the syncs of maybe_sync() */
	bool calling;
	struct sched_timer quiet; /* delays the next sync, or the resume */
	uint64_t quiet_ms;

	const struct zk_way_ops *way;
	struct zk_root_check check;
	struct zk_fetcher fetcher;
	struct zk_todos todos;
	struct zk_general *general;
	struct zk_resume *resume;
	uint64_t base; /* only changes after this index come by events */
	bool
	    resume_unreported; /* it has resumed, and returned no batch since */
	bool unsettled;	       /* the last batch was not marked as settled */
	struct zk_arrivals arrivals;
	bool unbroken; /* a known key that is missing was deleted by a client:
			  see zk_run.h */

	struct store_batch *init; /* the first batch, until it is returned */
	struct zk_gather gather;
	struct zk_last_reported last[ZK_LAST_REPORTED];
	struct list staging;	/* the reads of zk_stage.c */
	struct list early_acls; /* those of zk_early_acl.c */
	struct arena scratch;

	/* A page of known keys was requested from the caller. Until it comes,
	 * the caller's request must not be answered. */
	bool reading_known;
	bool canceled; /* the caller has canceled it in the meantime */
};

/* These end the watch. The error's status is changed to one that store.h allows
 * for watches. */
void zk_watch_fail(struct zk_watch *zw, const struct kv_err *err);
void zk_watch_fail_text(struct zk_watch *zw, int status, const char *text);
void zk_watch_no_memory(struct zk_watch *zw);
/* Runs the step function on a later turn. */
void zk_watch_step_later(struct zk_watch *zw);
/* May the watch hold so many bytes, or read so many znodes? If not, it takes
 * its next step when it has a permit (store/internal/allowance.h). */
bool zk_watch_may_hold(struct zk_watch *zw, size_t bytes) KV_MUSTCHECK;
bool zk_watch_may_read(struct zk_watch *zw, size_t n) KV_MUSTCHECK;

/* zk_stage.c */

/* Are the staged changes complete? If not, this reads what they lack, and the
 * step function runs again afterwards. */
bool zk_stage_is_complete(struct zk_watch *zw);
void zk_stage_free(struct zk_watch *zw);

/* zk_watch_open.c */

void zk_watch_open_init(struct zk_watch *zw);
void zk_watch_open(struct zk_watch *zw);
/* Begins ARMING again, in the way that the session uses now. */
void zk_watch_rearm(struct zk_watch *zw);
/* Encodes a znode's attributes into the scratch arena, when the store is open
 * with attributes. False: no memory. */
bool zk_watch_attrs(struct zk_watch *zw, const struct zk_data *d,
		    struct slice acl, struct slice *out) KV_MUSTCHECK;

/* The watches are set: all changes after `zxid` cause events. For a watch of
 * one key, `d` is the key as of zxid, or NULL when it does not exist. */
void zk_watch_armed(struct zk_watch *zw, uint64_t zxid,
		    const struct zk_data *d);
/* All changes up to `base` are in `gather`, and become a unit. `known` is the
 * number of known keys that were looked up. */
void zk_watch_resumed(struct zk_watch *zw, uint64_t known);

/* The key of a path; n == 0: the watch does not return changes of this path. */
struct slice zk_watch_key(const struct zk_watch *zw, struct slice path);

/* Does a store_counter_listener want the counter of this znode? */
bool zk_watch_wants_counter(const struct zk_watch *zw, struct slice path);
/* The znode's children have changed: reports its counter, if that is wanted. */
void zk_watch_report_counter(const struct zk_watch *zw, struct slice path,
			     const struct zk_data *d);

/* The same for a znode that was missing as of `zxid`. */
void zk_watch_report_deleted(const struct zk_watch *zw, struct slice path,
			     uint64_t zxid);

/* Do the known keys and their directories include every znode that existed at
 * the index w->after? PRE: there are known keys. */
bool zk_watch_knows_all(const struct zk_watch *zw);

/* Was the znode created in one transaction with its children? Then it has never
 * been a leaf. */
static inline bool zk_watch_born_dir(const struct zk_stat *s)
{
	return s->num_children > 0 && s->pzxid == s->czxid;
}

/* These add a change to `gather`, unless it was returned before: a key with its
 * data, a key that may not be read, and a key that is gone. False: no memory,
 * and the watch has ended. `acl` is empty if it was not read. */
bool zk_watch_put(struct zk_watch *zw, struct slice key,
		  const struct zk_data *d, struct slice acl, uint64_t index);
bool zk_watch_unreadable(struct zk_watch *zw, struct slice key, uint64_t index);
bool zk_watch_delete(struct zk_watch *zw, struct slice key, uint64_t index,
		     enum zk_change_kind kind);

/* Call this once for each known key that a resume finds changed. */
void zk_watch_note_known(struct zk_watch *zw, const struct zk_data *d);

/* zk_fast.c */
extern const struct zk_way_ops zk_fast_ops;
/* zk_general.c */
extern const struct zk_way_ops zk_general_ops;

/* zk_resume.c */
struct zk_resume *zk_resume_new(struct zk_watch *zw) KV_MUSTCHECK;
void zk_resume_step(struct zk_watch *zw);
void zk_resume_free(struct zk_watch *zw);

/* ---- zk_early_acl.c ---- */

/* Queues the read of the todo's ACL. That of its data must follow. */
void zk_early_acl_read(struct zk_watch *zw, const struct zk_todo *todo);
/* While the todo's data is handled: the ACL that belongs to it, or nothing. */
struct slice zk_early_acl(const struct zk_watch *zw, const struct zk_todo *todo,
			  const struct zk_stat *stat);
/* Call this when the todo's data has been handled. */
void zk_early_acl_drop(struct zk_watch *zw, const struct zk_todo *todo);
void zk_early_acls_free(struct zk_watch *zw);

#endif /* KV_ZK_WATCH_H */
