/* fake_world.h: a server's whole history, which outlives whoever talks to it.
 *
 *   source's writer, foreign writer --> transactions --> keys' revisions
 *   compaction, wipe, restore ------------------------------^
 *   fake_store (scan, changes, write) reads and writes it
 *
 * Every key keeps all its revisions for ever (the checks need them); what a
 * client may still read is bounded by `compacted` and by the era: a wipe or a
 * restore begins a new one, in which each key has one revision that stands for
 * where it starts from.
 */
#ifndef FAKE_WORLD_H
#define FAKE_WORLD_H

#include "sim_mem.h"
#include "sim_rand.h"
#include "sim_region.h"
#include "sim_sched.h"
#include "store/store.h"

enum fake_writer {
	FAKE_NOBODY,  /* the start of an era */
	FAKE_OWNER,   /* the source's own writer */
	FAKE_FOREIGN, /* somebody else at the target */
	FAKE_AGENT,
	FAKE_LEASE /* nobody: the lease of the key ended */
};

struct fake_rev {
	uint64_t index;
	struct store_version version;
	uint64_t created; /* index of the put that made the key */
	uint32_t era;
	bool present;
	bool start;	    /* stands for the state at the start of its era */
	uint8_t writer;	    /* of the value */
	struct slice value; /* whole: see fake_split */
	uint64_t lease;	    /* that it hangs on; 0: none that is kept here */
	bool closed;	    /* the agent may not read it */
};

struct fake_key {
	struct slice key;
	struct fake_rev *revs; /* oldest first, never empty */
	size_t n, cap;
};

/* A change of a transaction: the key's revision number `rev`. */
struct fake_event {
	struct fake_key *key;
	size_t rev;
};

struct fake_tx {
	uint64_t index;
	uint32_t era;
	struct fake_event *events; /* n == 0: outside the tree */
	size_t n, cap;
};

/* A moment in the history of a world. */
struct fake_moment {
	uint32_t era;
	uint64_t index; /* 0: empty */
};

/* A lease of a client's, which ends by itself when it is not renewed. */
struct fake_lease {
	struct fake_world *w;
	uint64_t id;
	uint64_t
	    name; /* with caps.named_leases: the ID that it was granted with */
	uint64_t ttl_ms;
	uint64_t until_ms; /* 0: it has ended */
	struct slice lock; /* the directory of its lock; empty: it has none */
	struct sim_event event;
	struct fake_lease *next; /* older */
};

/* What kind of server it is. */
struct fake_kind {
	struct store_caps caps;
	bool at;	    /* serves scans at an old index */
	bool czxid;	    /* versions as ZooKeeper's, else as etcd's */
	bool tells_left;    /* pages say how many keys follow */
	bool keeps_history; /* claims to, like SQLite with history= */
	bool watch_buffers; /* compaction does not touch an open watch */
	bool silent;	    /* no progress is told that nobody wants */
	bool mute;	    /* ... nor any that somebody wants */
	bool unsettled;	    /* watches never say that they know all */
	bool runs;	    /* it tells its run, which ends with the era */
	bool loses_history; /* every watch does, at once */
	bool is_rewritten; /* each listing says so: see store_batch.rewritten */
	/* As Consul: a write that puts what is there changes nothing, and is
	 * answered with the key's old index. */
	bool keeps_equal;
	/* As Consul and ZooKeeper: a watch that compares lists reports no put
	 * at an index that it has passed. A restore makes such puts. */
	bool only_newer;
	/* As ZooKeeper: an empty key that has or had keys below it is a
	 * directory; see store_pair.directory. */
	bool has_directories;
	/* As a distant Consul: a page has the index from before its keys were
	 * read, and a watch leaves some deletes to its next list. */
	bool reads_in_steps;
	/* Writes may be sent behind others. With `goes_on`, one that fails does
	 * not stop those behind it; see store_room_behind(). */
	bool has_room;
	bool goes_on;
	unsigned latency; /* up to so many ms a way */
	/* It takes so long to confirm a silent watch; 0: no time. No progress
	 * is told then that nobody wants. */
	unsigned confirm_ms;
	/* A store sees only the keys below its prefix, as at a real server. */
	bool has_prefixes;
	/* Otherwise all stores of a world see the same keys. With this, those
	 * with a prefix do not see the meta keys. */
	bool hides_meta;
	/* As somebody else's backend: it has none of the capabilities that let
	 * a mirror skip a check. */
	bool lacks_promises;
	uint32_t session_limit; /* see store_session_limit() */
	size_t packed_bytes;	/* see packed.h; 0: no limit */
};

/* Chances in 1000 of what goes wrong with a request. */
struct fake_faults {
	unsigned cut;	      /* the connection breaks */
	unsigned unreachable; /* the request never leaves */
	unsigned lost_write;  /* no answer; see fake_fate */
	unsigned timed_out;   /* not done, and known not to be */
	unsigned refused;     /* at submission */
};

/* What the seeds of packed.h exercised. X(name). */
#define PACKED_COUNT_MAP(X) \
	X(packed_writes)    \
	X(packed_behind) X(packed_whole) X(excused_packed_repeat)

/* Counted over all seeds, so that a run shows what it exercised. X(name). */
#define FAKE_COUNT_MAP(X)    \
	X(scans)             \
	X(scans_at)          \
	X(scans_of_keys)     \
	X(pages_lost)        \
	X(pages_mixed)       \
	X(writes)            \
	X(ops_put)           \
	X(attrs_put)         \
	X(leased_put)        \
	X(leases_granted)    \
	X(leases_attached)   \
	X(leases_renewed)    \
	X(leases_ended)      \
	X(lease_missing)     \
	X(leased_gone)       \
	X(closed_told)       \
	X(hidden_read)       \
	X(hidden_unlisted)   \
	X(hidden_withheld)   \
	X(hidden_denied)     \
	X(ops_deleted)       \
	X(kept_equal)        \
	X(guards_failed)     \
	X(loose_writes)      \
	X(loose_parts)       \
	X(writes_behind)     \
	X(out_of_turn)       \
	X(batches)           \
	X(progress_reports)  \
	X(confirms)          \
	X(partial_batches)   \
	X(relists)           \
	X(known_complete)    \
	X(inferred_deletes)  \
	X(history_lost)      \
	X(cuts)              \
	X(unreachable)       \
	X(refused)           \
	X(timed_out)         \
	X(denied)            \
	X(no_space)          \
	X(stale_epoch)       \
	X(canceled)          \
	X(unknown_done)      \
	X(unknown_never)     \
	X(unknown_later)     \
	X(landed_late)       \
	X(late_guard_failed) \
	X(compactions)       \
	X(wipes)             \
	X(restores)          \
	X(overtaken)         \
	X(rewinds)           \
	X(same_identity)     \
	X(early_answers)     \
	PACKED_COUNT_MAP(X)  \
	X(fenced)            \
	X(planted)

struct fake_counts {
#define X(name) uint64_t name;
	FAKE_COUNT_MAP(X)
#undef X
};

/* Bugs that are planted on purpose, to see that they are found. */
enum fake_plant {
	PLANT_NONE,
	PLANT_LOST_EVENT,	/* the watch drops a change */
	PLANT_NO_GUARD,		/* writes leave without their guards */
	PLANT_LOST_ATTRS,	/* writes leave without attrs */
	PLANT_EARLY_CHECKPOINT, /* saved before the write (see sim_wrap.c) */
	PLANT_PLAIN_ROWS, /* no row says that its key is leased (sim_wrap.c) */
	/* What came during a scan is taken for readable (sim_wrap.c). */
	PLANT_LOST_UNREADABLE,
	PLANT_LOOSE_BLIND, /* an op of a loose write is left out */
	/* A change is sent although the scan has not lent its key (sim_wrap.c).
	 */
	PLANT_UNPASSED,
	PLANT_LAST_PAGE, /* a page says that no more keys follow */
	/* Jobs that share a transaction are reported before its commit
	 * (sim_wrap.c). */
	PLANT_EARLY_REPORT,
	PLANT_SURE_GAP,	  /* where a scan saw no key, nothing is guarded */
	PLANT_OVERTAKES,  /* a write does not wait for the one ahead of it */
	PLANT_NO_FENCE,	  /* a write of a route does not check the lock */
	PLANT_NOTE_APART, /* its note follows in another transaction */
	/* A copy that the source has lost is not saved (sim_plant.c). */
	PLANT_UNSAVED,
	/* `drift: keep` outlasts the source's next put (sim_plant.c). */
	PLANT_ENDLESS_DRIFT
};

/* What becomes of a write whose client hears nothing. A late one lands at any
 * time before the timeout if its fate is drawn, else after half of it. */
enum fake_fate { FATE_DRAWN, FATE_NEVER, FATE_DONE, FATE_LATER };

enum fake_access { FAKE_READS, FAKE_WRITES, FAKE_WATCHES };

/* An answer of fake_world.screen: the request is held up, and screened again a
 * little later. */
#define FAKE_STALLS (-1)

/* A server of a world: fake://west:1, fake://west-b:1 or fake://west-c:1. */
#define FAKE_MEMBERS 3
struct fake_member {
	struct fake_world *stray; /* it serves that world instead; or NULL */
	bool is_down;
	bool hides_cluster; /* see fake_identify() */
};

/* A client that rewrites one key faster than a round trip. */
struct fake_contest {
	struct slice key; /* empty: there is no such client */
	uint64_t period_ms;
	/* Makes one transaction. NULL: it puts a new value. */
	void (*rewrite)(struct fake_world *w, struct slice key);
	struct sim_event event;
};

struct fake_world {
	const char *name; /* "source", "target" */
	struct sim_sched *sched;
	struct sim_rand rand; /* what happens to requests */
	struct region *region;
	struct fake_kind kind;
	struct fake_faults faults;
	struct fake_counts *counts;
	enum fake_plant plant;
	enum fake_fate fate;
	/* Although its limits allow more, it refuses a larger piece of a
	 * journal. 0: none. */
	size_t piece_most;
	bool shuffle; /* pages come out of order */
	/* While it is set, writes stay on their way. They are counted. */
	bool holds_writes;
	unsigned held_writes;

	char identity[STORE_IDENTITY_MAX];
	uint32_t era;
	bool era_unseen; /* the agent has not asked since the era began */
	uint64_t index;
	uint64_t born;		/* index at which the era began */
	uint64_t compacted;	/* states before this index are gone */
	unsigned guards_failed; /* of writes to it */
	struct fake_key **keys; /* ascending */
	size_t n_keys, cap_keys;
	struct fake_tx *txs; /* oldest first, all eras */
	size_t n_txs, cap_txs;
	bool in_tx;
	bool late;	     /* what lands now has no client any more */
	unsigned sender;     /* the client that sent it; see sim_sched */
	uint64_t sent_ms;    /* and when */
	unsigned holder;     /* the client that got a lock last */
	uint64_t lock_lease; /* of that lock */

	struct fake_lease *leases; /* the youngest first */
	uint64_t leases_after;	   /* their IDs are above it */
	uint64_t outage_until_ms;
	/* While the server is out of reach, a request fails only after this
	 * time. */
	uint64_t silence_ms;
	bool ignores_cancels; /* always, not only now and then */
	unsigned first_port;  /* it no longer answers at lower ones */
	struct fake_member members[FAKE_MEMBERS]; /* see fake_set_member */
	uint64_t no_space_until_ms;
	uint64_t denied_until_ms;
	/* The agent may neither read nor write the keys that begin with this;
	 * empty: there are none. See fake_is_hidden(). */
	struct slice hidden;
	bool lets_read; /* it may read them after all */
	struct fake_contest contest;
	struct list stores;	 /* open fake stores */
	struct list late_writes; /* that may still land */

	/* Told of each operation of the agent that took effect. */
	void (*applied)(struct fake_world *w, struct fake_key *key,
			const struct store_op *op, void *ctx);
	/* May be NULL. The client does not learn the outcome of this write. */
	void (*unanswered)(unsigned client, const struct store_write *req,
			   void *ctx);
	/* May be NULL. The key went with its lease. */
	void (*expired)(struct fake_world *w, struct fake_key *key, void *ctx);
	/* May be NULL. Sees each request that arrives, with its first key or
	 * its directory. Returns KV_OK, the error that the request gets, or
	 * FAKE_STALLS. A write that gets KV_UNKNOWN_OUTCOME meets its `fate`.
	 */
	int (*screen)(struct fake_world *w, enum fake_access access,
		      struct slice key);
	void *ctx;
	void (*trace)(void *ctx, const char *fmt, ...) KV_PRINTF(2, 3);
};

void fake_world_init(struct fake_world *w, const char *name,
		     struct sim_sched *s, struct region *region);

/* ---- reading what is true ------------------------------------------------ */

struct fake_key *fake_find(const struct fake_world *w, struct slice key);
/* The revision that is true now; never NULL. */
const struct fake_rev *fake_now(const struct fake_key *key);
/* The one that was true at that index of the present era; NULL: absent. */
const struct fake_rev *fake_at(const struct fake_world *w,
			       const struct fake_key *key, uint64_t index);

/* The same for a moment of any era. */
const struct fake_rev *fake_then(const struct fake_key *key,
				 struct fake_moment moment);

/* What a key holds is kept as one: the value, FAKE_ATTRS, the attrs,
 * FAKE_LEASED. Where there is no FAKE_ATTRS in it, it has none; where
 * FAKE_LEASED is not at its end, it is not leased. */
#define FAKE_ATTRS '~'
#define FAKE_LEASED '^'
void fake_split(struct slice whole, struct slice *value, struct slice *attrs);
bool fake_is_leased(struct slice whole);
/* The byte before FAKE_LEASED is the ID of a client's lease. This one has a TTL
 * of an hour, and the others show none. */
#define FAKE_LONG_LEASE 'L'
/* Do the agent's rights leave out the key at the moment? With kind.czxid, the
 * store then behaves as ZooKeeper: it lists the key as unreadable, but nothing
 * below it, and an open watch is silent about it. Otherwise it behaves as
 * Consul: only a read by name shows the key, whether it exists or not. */
bool fake_is_hidden(const struct fake_world *w, struct slice key);
bool fake_denies_write(const struct fake_world *w, struct slice key);
/* Below the meta prefix, a key holds nothing but its value. */
bool fake_is_meta(struct slice key);

/* ---- changing it ------------------------------------------------------------
 * Changes stand between begin and end: they are one transaction with one new
 * index. */

void fake_begin(struct fake_world *w);
void fake_put(struct fake_world *w, struct slice key, struct slice value,
	      enum fake_writer writer);
/* Nothing when the key is not there. */
void fake_delete(struct fake_world *w, struct slice key,
		 enum fake_writer writer);
/* The key that was put last hangs on that lease. */
void fake_bind(struct fake_world *w, struct slice key, uint64_t lease);
/* What was put last at that key may not be read by the agent. */
void fake_close(struct fake_world *w, struct slice key);
/* Tells the watches. */
void fake_end(struct fake_world *w);

/* States before `index` can no longer be read. */
void fake_compact(struct fake_world *w, uint64_t index);

/* Begins a new era from the state at `index` (0: empty); the present index goes
 * back to it. Connections break, late writes are dead. */
void fake_restore(struct fake_world *w, uint64_t index, bool new_identity);

/* The same from a backup that was made in any era. */
void fake_restore_moment(struct fake_world *w, struct fake_moment moment,
			 bool new_identity);

/* Likewise, and nobody notices: the index goes on from where it is, and so do
 * the connections (a snapshot that is restored into a running Consul). */
void fake_rewind(struct fake_world *w, uint64_t index);

/* ---- a contested key ----------------------------------------------------- */

/* The client rewrites the key at that interval, and also just before each of
 * the agent's writes of it arrives. */
void fake_contest_begin(struct fake_world *w, struct slice key,
			uint64_t period_ms);
/* Does nothing if there is no such client. */
void fake_contest_end(struct fake_world *w);
/* A write of the agent is about to be checked. */
void fake_contest_race(struct fake_world *w, const struct store_op *ops,
		       size_t n);

/* ---- leases ---------------------------------------------------------------*/

struct fake_lease *fake_lease_new(struct fake_world *w, uint64_t ttl_ms);
/* The one of that id, if it stands now; NULL: it does not. */
struct fake_lease *fake_lease_find(struct fake_world *w, uint64_t id);
/* The one that was granted with this ID; NULL as above. */
struct fake_lease *fake_lease_named(struct fake_world *w, uint64_t name);
/* What a client sees of the lease of a leased key. */
struct key_lease fake_lease_of(const struct fake_world *w,
			       const struct fake_rev *r);
void fake_lease_renew(struct fake_lease *l);
/* It ends, and its keys go: one transaction. */
void fake_lease_end(struct fake_lease *l);

/* Breaks all connections. */
void fake_cut(struct fake_world *w);

/* Changes a server of the world, which breaks the connections to it. */
void fake_set_member(struct fake_world *w, size_t member,
		     struct fake_member to);
/* Sends the requests for `w` to another world, as a load balancer does that
 * keeps its connections. */
void fake_redirect(struct fake_world *w, struct fake_world *to);

/* The watches that are open report nothing any more, and nobody notices. */
void fake_deafen(struct fake_world *w);

/* The agent crashed: its connections are gone, what it had sent may still be
 * done, and nothing of its memory is touched any more. */
void fake_forget_agent(struct fake_world *w);

/* Lets every write that is under way at the server land or die now. */
void fake_settle(struct fake_world *w);

#define FAKE_TRACE(w, ...)                                 \
	do {                                               \
		if ((w)->trace != NULL) {                  \
			(w)->trace((w)->ctx, __VA_ARGS__); \
		}                                          \
	} while (0)

/* Does the target take loose writes, and of how many ops? Other writes have at
 * least `least` ops. Drawn from numbers of its own: the other choices of a seed
 * stay. */
void fake_draw_loose(struct fake_kind *k, uint64_t seed, uint64_t stream,
		     uint32_t least);

#endif /* FAKE_WORLD_H */
