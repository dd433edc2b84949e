/* state.h: the SQLite file that survives a restart: opening it, and each
 * route's checkpoint and lease. The other headers cover one subject each:
 *
 *   ledger.h    the ledger's rows and open intents
 *   stakes.h    those of other routes that write the same tree
 *   lists.h     conflicts, deletes, quarantined and foreign keys, differences
 *   commit.h    saving all results of a batch together
 *   orders.h    commands and switches that survive a restart
 *   records.h   a route's state as bytes, for the journal of `ha`
 *   scratch.h   temporary tables: the backlog and sorted pairs
 *   saved_files.h  the files of replaced values beside it
 *   strays.h    servers that are not the store of their URI
 *   summary.h   what `status` shows
 *
 * The following rules apply to all of them.
 *
 * Threads: all functions block, and only one thread at a time may call them.
 * The agent calls them from its state worker.
 *
 * Transactions: each function that changes something is one SQLite transaction,
 * unless it is called in a group. After a kill the file has all of it or
 * nothing. It is written with WAL and synchronous NORMAL: after a power cut the
 * file may be at an older state, which is a normal start.
 *
 * Errors: functions return KV_NO_SPACE (the disk is full), KV_DENIED (no
 * permission, or read-only), KV_BROKEN (the file is damaged, or was written by
 * a newer kvmirror), KV_CANNOT_LOCK (another agent has it open) or
 * KV_NO_MEMORY. `err` names the file and says what to do. */
#ifndef KV_STATE_H
#define KV_STATE_H

#include "store/base/hash.h"
#include "store/base/key_lease.h"
#include "store/base/slice.h"
#include "store/base/status.h"
#include "store/base/worker.h"

struct state;

enum {
	/* read only, also beside a running agent; takes no lock */
	STATE_READ = 1,
	STATE_MEMORY = 2, /* in memory, for tests; the path is ignored */
	/* with STATE_MEMORY: if it grows large, in a file without a name */
	STATE_SPILLS = 4,
	STATE_AS_IS = 256, /* with STATE_READ: an older schema is not updated */
};

/* Opens the file. The caller closes *out with state_close.
 *
 * To write: creates the file and its folder (mode 0700) when they are missing,
 * and updates an older schema. Only one process at a time may have the file
 * open: KV_CANNOT_LOCK names the other one's pid (flock on FILE-lock). A file
 * of up to 8 MiB is checked as a whole; in a larger one damage is found when it
 * is read.
 *
 * With STATE_READ: KV_KEY_NOT_FOUND when the file is missing. When its schema
 * is older, a temporary copy is updated and read, which does not show later
 * changes. In a folder that cannot be written, a file can be read while an
 * agent has it open, or when it has no WAL. */
int state_open(const char *path, unsigned flags, struct state **out,
	       struct kv_err *err) KV_MUSTCHECK;
void state_close(struct state *st);
/* The path that it was opened with. */
const char *state_path_of(const struct state *st);

/* Makes a consistent copy of the file at `path`, with its schema unchanged and
 * mode 0600. It gets the name `to` when it is complete. If `to` is NULL, it is
 * made in the same directory and has no name. Read it from *fd, and close that
 * unless it is -1. KV_BAD_ARGUMENT: `to` must not be replaced. */
int state_backup(const char *path, const char *to, int *fd,
		 struct kv_err *err) KV_MUSTCHECK;

/* Checks that the file is still at its path, with its WAL and its lock file,
 * and can be written; otherwise everything that is saved would be lost.
 * KV_BROKEN: one of them was removed or replaced. KV_DENIED: the file system
 * became read-only. Every transaction begins with this check. It reads only the
 * file system, and is the one function that any thread may call. */
int state_check_place(const struct state *st, struct kv_err *err) KV_MUSTCHECK;

/* Between these two, the calls that change or read rows of the ledger share one
 * transaction. What they return counts only when state_group_end() returns
 * KV_OK. After any other result the file is as it was before the group: make
 * each call again, so that one that fails fails alone. */
void state_group_begin(struct state *st);
int state_group_end(struct state *st, struct kv_err *err) KV_MUSTCHECK;
/* For worker_submit_grouped(): the same for jobs that use the state. */
struct worker_group *state_group(struct state *st);

/* For the simulation, which crashes and goes back to older states. state_dump
 * copies the whole database, of a file or in memory, into a new block
 * (kv_free). state_from_dump makes a database in memory from it and updates an
 * older schema. */
int state_dump(struct state *st, uint8_t **bytes, size_t *n,
	       struct kv_err *err) KV_MUSTCHECK;
int state_from_dump(const uint8_t *bytes, size_t n, struct state **out,
		    struct kv_err *err) KV_MUSTCHECK;

/* ---- routes and checkpoints */

/* What a route mirrors, as texts. They are compared with the saved ones byte by
 * byte. */
struct state_fingerprint {
	const char *name;
	const char *stores;  /* source, target, prefixes and escape */
	const char *filters; /* include and exclude */
	/* Do two different texts of `stores` mean the same stores? NULL: never.
	 */
	bool (*same_stores)(struct slice saved, struct slice now);
	/* Do two different texts of `filters` treat drift alike? NULL: never.
	 */
	bool (*same_policies)(struct slice saved, struct slice now);
};

enum state_match {
	STATE_ROUTE_NEW,
	STATE_ROUTE_SAME,
	/* The filters differ. The ledger is kept; the checkpoint is not
	 * `complete` any more, and `has_former_filters`. */
	STATE_ROUTE_FILTERS,
	/* The stores differ. All that was saved of the route is dropped. */
	STATE_ROUTE_STORES
};

/* Finds the route's row by its name, or adds one, and saves the fingerprint.
 * *match says how it compares with the saved one. */
int state_route_open(struct state *st, const struct state_fingerprint *fp,
		     int64_t *route, enum state_match *match,
		     struct kv_err *err) KV_MUSTCHECK;

/* Sets *route to the number of the route with this name; 0: there is none. */
int state_route_find(struct state *st, const char *name, int64_t *route,
		     struct kv_err *err) KV_MUSTCHECK;

#define STATE_IDENTITY_MAX 64
#define STATE_FUSE_OLDER 6
#define STATE_FORMER 2

/* Counters that are never reset: X(name, help). */
#define STATE_COUNTER_MAP(X)                                                 \
	X(puts, "keys put at the target")                                    \
	X(deletes, "keys deleted at the target")                             \
	X(adopted, "equal keys added to the ledger without a write")         \
	X(conflicts, "conflicts found")                                      \
	X(splits,                                                            \
	  "batches split because a guard failed or a limit was reached")     \
	X(torn, "source transactions that did not fit into one write")       \
	X(unknown, "writes whose outcome had to be read")                    \
	X(reconciles, "seeds and reconciles finished")                       \
	X(released, "keys removed from the ledger because a filter changed") \
	X(repaired,                                                          \
	  "mirrored keys that were changed at the target and restored")

struct state_counters {
#define X(name, help) uint64_t name;
	STATE_COUNTER_MAP(X)
#undef X
	/* state_keys_met() when new filters last left out every key; or 0. */
	uint64_t met_before;
};

/* How often the route has met a key of the source. Deletes do not count,
 * because `delete: all` also deletes keys that the source never had. */
static inline uint64_t state_keys_met(const struct state_counters *c)
{
	return c->puts + c->adopted + c->conflicts + c->released;
}

/* What is known of a store's history, compared with the one that the ledger was
 * made with. A greater value overrides a smaller one. The numbers are saved. */
enum history {
	HISTORY_SAME,
	HISTORY_DOUBTED, /* it may be another */
	HISTORY_REPLACED /* the store went back, or is another store */
};

/* A store that a ledger was made with (agent/rules/identity/identity.h). */
struct state_store {
	char identity[STATE_IDENTITY_MAX]; /* "": not known */
	/* What has become of it. Unless that is HISTORY_SAME, the next start
	 * reconciles. */
	enum history history;
	/* After an edit of the URI: identity_address() of the old one, or 0. */
	uint32_t address;
};

/* What was known of a znode's ACL when it was last compared with its copy's
 * (agent/rules/acl.h). All zeros: it never was. */
struct state_acl {
	uint64_t hash;		 /* of the original's; 0: it was not read */
	uint64_t source, target; /* see store_pair.acl_stamp */
};

static inline bool state_acl_eq(struct state_acl a, struct state_acl b)
{
	return a.hash == b.hash && a.source == b.source && a.target == b.target;
}

static inline bool state_acl_is_set(struct state_acl acl)
{
	return !state_acl_eq(acl, (struct state_acl){0});
}

/* The ACLs of a route, apart from those of its keys. */
struct state_acls {
	struct state_acl prefix;
	/* The sum of the stamps of the source's other parents that are no keys,
	 * when they were last compared. */
	uint64_t parents;
	/* On the way back: the primary was filled without its ACLs. */
	bool are_lacking;
	/* Likewise: the old store was wiped, and not all keys are back. */
	bool was_wiped;
	/* Likewise: the primary's index at the switch, or a later one; or 0. */
	uint64_t copied_until;
};

/* A parent whose counter of sequential names has changed lately. */
struct state_witness {
	uint64_t key;	/* a hash; 0: there is none */
	uint64_t index; /* when its children last changed */
	uint64_t counter;
};
#define STATE_WITNESSES 4

/* Keys of the source with an attribute that the route does not copy. */
struct state_dropped {
	bool counted;  /* a reconcile has begun to count */
	bool at_least; /* there may be more than `n` */
	uint64_t n;
	uint64_t attr;		   /* which one: enum store_attr */
	char key[SLICE_PRINT_MAX]; /* an example, in printable form */
};

/* What the fuse remembers about the inferred deletes of the last hour. */
struct state_fuse {
	/* How many were applied since since_ms, and in the periods before it,
	 * the latest first. */
	uint64_t since_ms;
	uint64_t deletes;
	uint64_t older[STATE_FUSE_OLDER];
	/* The most mirrored keys in each of these periods, the present one
	 * first. */
	uint64_t peaks[1 + STATE_FUSE_OLDER];
};

/* Why inferred deletes wait; a later value outranks an earlier one. The numbers
 * are saved. */
enum state_hold_cause {
	STATE_HOLD_NONE,
	STATE_HOLD_HOUR, /* only because of the deletes of the last hour */
	STATE_HOLD_MANY, /* too many keys were missing at once */
	STATE_HOLD_EMPTY,
	STATE_HOLD_REVIVED /* a restore of the target brought deleted keys back
			    */
};

/* What the fuse remembers about the deletes that wait, or that the reconcile
 * under way may find. */
struct state_hold {
	/* A reconcile has begun and not ended, so the list of deletes that wait
	 * is incomplete. */
	uint64_t reconciling;
	uint64_t keys;	   /* in the ledger before some went missing */
	uint64_t replaced; /* the source was replaced, or went back */
	uint64_t cause;	   /* enum state_hold_cause; never STATE_HOLD_HOUR */
	/* The smallest `max_delete` that ends the hold, in either unit. */
	uint64_t needs_count;
	uint64_t needs_percent;
	uint64_t began_ms; /* when keys were first found missing, wall clock */
	uint64_t saved;	   /* values in "lost" files since, see saved_files.h */
	/* The first copy has met an earlier one, so the deletes of foreign keys
	 * wait: see agent/context/lost_ledger.h. */
	uint64_t lost_ledger;
};

/* A route's last append to the log of deleted values, even if it has failed. */
struct state_logged {
	uint64_t serial, time_ms;
};

/* The values that a route has saved before it replaced them (saved_files.h).
 */
struct state_replaced {
	uint64_t values;      /* ever */
	uint64_t file_ms;     /* the time in the name of the last file */
	bool file_is_routine; /* and its kind */
	uint64_t file_values; /* in that file */
	/* When values were last saved because the source had gone back. */
	uint64_t rollback_ms;
	uint64_t rollback_from_ms; /* state_hold.began_ms at that time */
	struct state_logged logged;
};

/* Why a route is in doubt. The numbers are saved. */
enum state_doubt_cause {
	STATE_DOUBT_NONE,
	STATE_DOUBT_MARK,     /* its target took over from a similar store */
	STATE_DOUBT_ROLLBACK, /* its source went back, or was replaced */
	/* It has no ledger to show which of the stores is newer. */
	STATE_DOUBT_FIRST_COPY
};

/* What a person has allowed. Each value includes those before it. The numbers
 * are saved. */
enum state_released {
	STATE_RELEASED_NOTHING,
	STATE_RELEASED_DOUBT,
	STATE_RELEASED_FORGET /* --forget: also undo changes at the target */
};

/* A route in doubt writes nothing until a person releases it, see
 * agent/rules/switch/doubt.h. */
struct state_doubt {
	uint64_t known; /* the route has judged the marks in its stores */
	uint64_t cause; /* enum state_doubt_cause */
	/* The ID that a release has to name; 0: the keys are not counted yet.
	 */
	uint64_t hold;
	/* What a reconcile would do to the target's keys. */
	uint64_t overwrites;
	uint64_t deletes;
	uint64_t target_lacks; /* keys of the source; only for a first copy */
	/* enum state_released; it lasts until the next reconcile has ended. */
	uint64_t released;

	/* The generation and time of the primary mark that is the cause, and of
	 * the last one that was accepted. */
	uint64_t mark;
	uint64_t mark_ms;
	uint64_t accepted_mark;
	uint64_t accepted_mark_ms;
	uint64_t mark_is_record; /* of a state file; no store has the mark */
	uint64_t forgotten;	 /* the generation of the last --forget */

	/* The source after it went back: a hash of its identity, or 0, and its
	 * index. `accepted_source` lasts until the next reconcile has ended. A
	 * refill may set it before the release, see doubt_begin_refill(). */
	uint64_t source;
	uint64_t source_index;
	uint64_t accepted_source;
};

struct state_checkpoint {
	/* All changes up to this index are in the target; 0: no first copy has
	 * finished, or no reconcile since a gap in the journal. */
	uint64_t index;
	/* The last reconcile has finished. While this is false, the next start
	 * reconciles. */
	bool complete;
	/* With `complete`: the ledger and the lists have every key that the
	 * source had at `index`. False after a scan whose pages stood for
	 * different indexes, and while rows are missing that were removed for a
	 * later change. */
	bool exact;
	struct state_store source, target;
	uint64_t source_index; /* the greatest index seen of each side */
	uint64_t target_index;
	/* The run of the source (store_origin) in which all changes up to
	 * `index` were reported; 0: not known. */
	uint64_t source_run;
	struct state_fuse fuse;
	struct state_hold hold;
	struct state_replaced replaced;
	struct state_doubt doubt;
	struct state_counters counters;
	struct state_dropped dropped;
	struct state_acls acls;
	/* See agent/context/env_counters.h. */
	struct state_witness witnesses[STATE_WITNESSES];
	/* Without `complete`: only a changed setting or a long outage calls
	 * for the reconcile, so it spares keys that only the target changed. */
	bool is_settings_pass;
	bool replaces_replay; /* with it: only the outage does */
	/* A single pass has not copied leased keys that a following route
	 * would. */
	bool lacks_leased;
	/* Only missing keys show that the target was replaced. */
	bool target_only_lacks;
	/* The filters have changed since the last reconcile ended, so the
	 * ledger was made with those in state_summary.former_filters. */
	bool has_former_filters;
	/* The source's index when the first reconcile with the present filters
	 * began; 0: it has not. See agent/context/former_filters.h. */
	uint64_t widened_at;
	/* For the source and the target: hashes of the identities that it had
	 * before it was replaced, the latest first; or 0. */
	uint64_t former[2][STATE_FORMER];
};

/* Has the route at least begun its first copy? */
static inline bool state_has_run(const struct state_checkpoint *cp)
{
	return cp->index > 0 || cp->counters.reconciles > 0 ||
	       cp->hold.reconciling != 0;
}

/* Loads the checkpoint; all zeros when none was saved. */
int state_checkpoint_load(struct state *st, int64_t route,
			  struct state_checkpoint *cp,
			  struct kv_err *err) KV_MUSTCHECK;

/* ---- the lease */

#define STATE_LEASE_MAX 128

/* The session at the target that holds a route's leased copies. */
struct state_lease {
	char id[STATE_LEASE_MAX]; /* "": none was saved */
	uint64_t ttl_ms;	  /* as requested */
};

int state_lease_load(struct state *st, int64_t route, struct state_lease *lease,
		     struct kv_err *err) KV_MUSTCHECK;
int state_lease_save(struct state *st, int64_t route,
		     const struct state_lease *lease,
		     struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_STATE_H */
