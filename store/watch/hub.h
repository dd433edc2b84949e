/* hub.h: lets several watches of one directory share one watch at the backend.
 * Only files of store/ itself include it.
 *
 *   subscriber  the watch that a user has opened
 *   feed        a watch at the backend
 *   hub         one feed for several subscribers, its members
 *
 *   subscriber --its own feed--------------------> ops->changes
 *        |
 *        | joins a hub
 *        v
 *   member --reads--> hub: log of batches <--feed--> ops->changes
 *   member --reads-----^
 *
 * A subscriber starts with its own feed. If other subscribers watch the same
 * directory, one of their feeds becomes the feed of a hub. The others join the
 * hub if they can continue from its log, and close their own feeds. All members
 * read the same batches, which count their references.
 *
 * Each member reads at its own speed. The hub requests the next batch only when
 * a member has read the whole log and wants more. A member that is too slow for
 * the size of the log is removed. It continues with its own feed from where it
 * was, and can join again later.
 *
 * A subscriber can join if it has the same identity and epoch as the hub, and
 * if it will then get each change exactly once. When this is so depends on the
 * backend:
 *
 * With caps.told_deletes, every watch sees a change with the same index, and a
 * batch contains all changes up to its index. A subscriber can join anywhere
 * after the oldest index that the log continues from. Changes up to its own
 * position are skipped. It may even be ahead of the hub, if the hub has reached
 * the store's latest index. There is one exception: for store_next.want a
 * backend may report an index as reached without looking at changes that cancel
 * each other out. Therefore a hub does not pass `want` to such a feed.
 *
 * Without caps.told_deletes, the index of a change is the one at which a watch
 * noticed it, and two watches may differ. A subscriber can join only if it is
 * settled at exactly an index at which the hub was settled too. Then both have
 * returned all changes up to there, and the hub returns all later ones.
 */
#ifndef KV_HUB_H
#define KV_HUB_H

#include "store/calls/store_impl.h"
#include "store/internal/allowance.h"

/* The most that a log keeps for slow members. A single batch may be larger.
 * (The number of batches is in store->hub_batches, so that tests can lower it.)
 */
#define HUB_BYTES ((size_t)8 << 20)
#define HUB_BATCHES 256
/* The most that a log keeps after all members have read it, for subscribers
 * that may join. */
#define HUB_KEEP_BYTES ((size_t)1 << 20)
#define HUB_KEEP_BATCHES 64

/* A watch at the backend, with its request for the next batch. */
struct feed {
	struct store_watch w; /* the backend's view of it */
	struct store_next next;
	bool pulling;	    /* `next` is under way */
	bool is_distrusted; /* see store_distrust_watches() */
	/* Everything up to this index was returned. May be later than the last
	 * batch's index: see silence.c. */
	uint64_t reached;
	uint64_t confirm_ms;	 /* when w.confirm was set */
	uint64_t rests_until_ms; /* it is not set again before */
	/* See allowance.c. `go` is valid while the permit is awaited. */
	enum permit_state permit;
	void (*go)(struct store_watch *w);
	/* The owner: one of these two. If both are NULL, the feed is freed as
	 * soon as its request ends. */
	struct subscriber *sub;
	struct hub *hub;
};

/* A watch that a user has opened. It has its own feed, or is in a hub. It has
 * neither if the hub removed it because it was too slow, or if it has ended. */
struct subscriber {
	struct store_watch w; /* the user's handle; it has no impl */
	struct feed *feed;    /* its own, or NULL */
	/* The feed continues a watch that the user has seen the start of: the
	 * feed's first batch is not for the user. */
	bool resuming;
	/* From the last batch that the user got. */
	bool opened; /* the user has got a batch */
	bool settled;
	uint64_t position; /* its index */
	struct store_origin origin;
	/* The watch has ended while the user had no request. The next one
	 * returns this error. */
	struct kv_err err;
	/* See store_watch_params. */
	void (*asked)(void *ctx, uint64_t index, uint64_t asked_ms);
	void (*confirmed)(void *ctx);
	void *asked_ctx;
	/* See store_watch_limit(); or NULL. */
	const size_t *allowance;
	struct sched_task *permit_changed;
	/* If it is in a hub: */
	struct hub *hub;
	struct list link;
	struct store_batch *at; /* the next one to read; NULL: none yet */
	bool waiting;		/* the user's request waits for the hub */
	/* The user has already got the changes up to this index from its own
	 * feed. 0: there is nothing to skip any more. */
	uint64_t skip;
};

struct hub {
	struct list link; /* in store->hubs */
	struct store *store;
	struct feed *feed;
	struct list members; /* never empty */
	/* The log, the oldest batch first. */
	struct store_batch *first;
	struct store_batch **end; /* where the next batch is linked */
	size_t n;
	size_t bytes;
	/* The log has all changes after this index. `from_settled`: the hub was
	 * settled there. */
	uint64_t from;
	bool from_settled;
	/* From the last batch of the feed. */
	uint64_t position;
	struct store_origin origin;
};

static inline struct subscriber *subscriber_of(struct store_watch *w)
{
	return kv_container_of(w, struct subscriber, w);
}

static inline bool feeds_tell_deletes(const struct store *st)
{
	return st->caps.told_deletes;
}

/* ---- feed.c ---------------------------------------------------------------*/

/* Sets w's store, and its dir and key as in `like`. Their bytes are copied to
 * `bytes`. */
void watch_copy_names(struct store_watch *w, uint8_t *bytes,
		      const struct store_watch *like);

/* A new feed for the same directory or key as `like`. NULL: memory is out. */
struct feed *feed_new(const struct store_watch *like, uint64_t after,
		      struct store_known *known) KV_MUSTCHECK;
/* Requests the next batch from the backend. When it comes,
 * subscriber_on_answer() or hub_on_answer() is called, depending on who owns
 * the feed by then. If the backend refuses the request, the feed can still be
 * used. */
int feed_pull(struct feed *f, uint64_t want, struct kv_err *err) KV_MUSTCHECK;
/* Changes `want` of the request that is under way. */
void feed_set_want(struct feed *f, uint64_t want);
/* The batch that has come. The caller must free it. NULL: there was an error,
 * see f->next.err. */
struct store_batch *feed_take(struct feed *f);
/* Frees the feed: now, or when its request has ended. The owner is not called
 * any more. */
void feed_release(struct feed *f);

/* ---- store_watch.c --------------------------------------------------------*/

/* The request of its own feed has ended. */
void subscriber_on_answer(struct subscriber *sub);
/* Records that the user gets batch b. */
void subscriber_note(struct subscriber *sub, const struct store_batch *b);

/* ---- allowance.c ----------------------------------------------------------*/

/* Has its user look at store_watch_permit_state() again. */
void subscriber_report_permit(const struct subscriber *sub);
/* Ends the wait for a permit if the feed has gained a user without a limit, who
 * would never give one. */
void feed_waive_permit(struct feed *f);

/* ---- silence.c ------------------------------------------------------------*/

/* Starts to ask for the store's latest index, unless that is done already. It
 * ends with the last watch that has `asked`. False: memory is out. */
bool silence_start(struct store *st) KV_MUSTCHECK;

/* ---- hub.c ----------------------------------------------------------------*/

/* Handles a member's request for the next batch: from the log, or the member
 * waits. If *left is set, the member has left the hub, and the caller must use
 * an own feed. An error is returned as by feed_pull(). */
int hub_pull(struct subscriber *sub, bool *left,
	     struct kv_err *err) KV_MUSTCHECK;
/* Gives a waiting member its next batch from the log. If there is none,
 * requests one from the feed. */
void hub_serve(struct hub *hub, struct subscriber *sub);
/* Removes a member. The last one frees the hub. */
void hub_leave(struct subscriber *sub);
/* Ends the watches of all members with this error, and the hub. */
void hub_fail(struct hub *hub, const struct kv_err *err, bool stalled);
/* The request of the hub's feed has ended. */
void hub_on_answer(struct hub *hub);

/* ---- hub_join.c -----------------------------------------------------------*/

/* Call this before a request of `sub` with this `want`. Decides whether the
 * subscriber joins a hub, creates one, or, as the only member left, takes over
 * its feed. */
void hub_regroup(struct subscriber *sub, uint64_t want);
/* Lets all subscribers with their own feeds join that can. */
void hub_admit(struct hub *hub);
/* Is there a subscriber other than `self` (which may be NULL) that watches this
 * directory with its own feed? It may join later. */
bool hub_others_watch_alone(struct store *st, struct slice dir,
			    const struct subscriber *self);

static inline struct slice hub_dir(const struct hub *hub)
{
	return hub->feed->w.dir;
}

#endif /* KV_HUB_H */
