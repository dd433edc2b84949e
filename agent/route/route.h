/* route.h: a route mirrors one source into one target. This header is what the
 * rest of the program sees of it: opening, starting, closing, and its status.
 *
 *   INIT -> LOADING -> PROBING -> RECONCILING | FOLLOWING
 *   PROBING, RECONCILING, FOLLOWING <-> BACKOFF
 *   FOLLOWING <-> HELD
 *   any <-> PAUSED;  any -> FAILED;  any -> DRAINING -> CLOSED;  any -> DONE
 *
 *   PROBING      checks that both stores still have the history that the
 *                checkpoint was made with
 *   RECONCILING  compares both stores as a whole and writes the differences
 *   FOLLOWING    copies each change of the source to the target
 *   BACKOFF      something failed; the route tries again soon
 *   FAILED       a person has to fix something (credentials, say); the route
 *                tries again slowly
 *   HELD         some deletes wait for a person; everything else goes on.
 *                Under `conflict: stop` a conflict stops the whole route, which
 *                checks again later whether it may go on. So does a doubt, see
 *                agent/rules/switch/doubt.h
 *   PAUSED       a person has paused the route: it stands still and writes
 *                nothing until it is resumed
 *   CUT          the route was cut over: it never writes again. The agent shows
 *                this phase; there is no struct route any more
 *   STANDBY      another agent leads the route; only the agent shows this phase
 *   DONE         a route that does not follow (`sync` without --follow, a dry
 *                run) has ended
 *
 * Call everything on the loop thread of its scheduler. The route uses SQLite on
 * the state's worker thread only.
 */
#ifndef KV_ROUTE_H
#define KV_ROUTE_H

#include "agent/context/counts.h"
#include "agent/context/dropped.h"
#include "agent/journal/journal.h"
#include "agent/read/follow/permits.h"
#include "agent/rules/advice/wait_reason.h"
#include "agent/rules/identity/sameness.h"
#include "agent/rules/reconcile.h"
#include "agent/upkeep/results.h"
#include "agent/upkeep/turns/verify_turn.h"
#include "agent/write/marks/marks.h"
#include "agent/write/replaced/replaced.h"
#include "conf/conf.h"
#include "state/state.h"
#include "store/base/worker.h"
#include "store/history.h"
#include "store/store.h"

/* The warning for a pair of two ZooKeepers. */
#define SEQUENTIAL_NAMES_COLLIDE                                              \
	"in a pair, both ZooKeepers can give out the same sequential name, "  \
	"which is then quarantined; create such znodes at one side only, or " \
	"exclude them in both routes"

/* What it means if a route does not continue an earlier ledger. */
#define DELETED_KEYS_STAY \
	"keys that the source has deleted meanwhile stay at the target"

struct raisers;
struct roster_verdict;
struct route;

/* clang-format off */
#define ROUTE_PHASE_MAP(X) \
	X(INIT) \
	X(LOADING) \
	X(PROBING) \
	X(RECONCILING) \
	X(FOLLOWING) \
	X(BACKOFF) \
	X(HELD) \
	X(FAILED) \
	X(PAUSED) \
	X(CUT) \
	X(STANDBY) \
	X(DRAINING) \
	X(CLOSED) \
	X(DONE)
/* clang-format on */

enum route_phase {
#define X(name) ROUTE_##name,
	ROUTE_PHASE_MAP(X)
#undef X
};

/* The name of a phase as `status` shows it, for example "RECONCILING". */
const char *route_phase_name(enum route_phase phase);

enum health_level {
	HEALTH_FINE,
	HEALTH_DEGRADED,
	HEALTH_NEEDS_PERSON,
	HEALTH_LEVELS
};

struct route_health {
	enum health_level level;
	uint64_t since_ms;
	char reason[KV_ERR_TEXT_MAX]; /* "" if it is fine */
};

/* What a route is doing. The texts are borrowed from the route. */
struct route_status {
	const char *name;
	enum route_phase phase;
	uint64_t phase_since_ms; /* like all times here, of the wall clock */
	/* Indexes of the source: changes up to there were read, are in the
	 * target, and are saved in the state. saved <= applied <= seen. */
	uint64_t seen, applied, saved;
	/* The source's latest index, as far as it is known. */
	uint64_t source_index;
	struct state_counters counters;
	bool seeded;	     /* the last full comparison has finished */
	uint64_t keys;	     /* mirrored keys */
	uint64_t quarantine; /* keys in it now */
	uint64_t classes[STATE_CLASSES]; /* the same by their class */
	uint64_t foreign;		 /* foreign keys at the target now */
	uint64_t held_keys;	 /* keys whose deletes wait for a person */
	uint64_t conflicts_open; /* keys that the route has yielded */
	uint64_t overridden; /* of them, to earlier routes at a shared target */
	uint64_t left_alone; /* keys that have differed since a cutover */
	/* These two are counted when the status is saved. */
	uint64_t leased;   /* of `keys`: put with a lease */
	uint64_t intents;  /* keys whose writes are not settled */
	uint64_t left_out; /* keys that the source's URI leaves out */
	char left_out_text[KV_ERR_TEXT_MAX]; /* an example, and what to do */
	/* A route that does not follow: leased keys of the source that became
	 * persistent keys at the target, see made_persistent.h. */
	uint64_t made_persistent;
	char made_persistent_text[KV_ERR_TEXT_MAX];
	uint64_t skipped; /* leased keys that the last scan has left out */
	/* A comparison has emptied the quarantine, and has yet to end. */
	bool checks_listed;
	struct state_dropped dropped; /* attributes that are not copied */
	bool is_session_overfull;     /* see context/keys/session.h */
	struct state_replaced replaced;
	uint64_t saved_values; /* of those, since the start */
	uint64_t would_save;   /* the same of a dry run */
	struct not_saved not_saved;
	/* Those of a single pass, or of the mass delete at `lost_ms`. */
	struct latest_deletes deletes;
	struct latest_deletes doubted; /* see route_counts.latest_doubted */
	struct copy_progress progress;
	struct copy_result copied;
	struct store_moment past; /* what the source shows, if it is a view */
	struct restore_result restored;
	/* Of a dry run, or NULL. Valid until the next turn of the loop. */
	const struct forecast *forecast;
	const char *unlisted; /* see filter_log_unlisted() */
	const char *space;    /* a warning of space_judge(), or NULL */
	bool is_space_low;
	/* It has yet to look for changes that it may have missed in a gap, or
	 * because of its rights. */
	bool looks_for_hidden;
	bool judges_deletes;  /* `held` may be out of date */
	bool source_is_empty; /* the last scan found no key to copy */
	struct verify_status verify;
	const char *counters_behind; /* see counters.summary */
	uint64_t n_counters_behind;  /* they count in `quarantine` too */
	uint64_t reconciled_ms; /* when the last reconcile ended; 0: unknown */
	uint64_t scanned;	/* keys that the reconcile has compared */
	uint64_t written;	/* keys written since start */
	uint64_t written_bytes;
	/* The target equals the source of so long ago, or of later. After a
	 * single pass, it is 0. See upkeep/status/lag.h. */
	uint64_t lag_ms;
	enum wait_reason held_for;
	const char *held; /* that reason in words, or NULL */
	/* Of the hold, while deletes are held: see struct state_hold. */
	uint64_t hold_began_ms, hold_saved;
	const char *unowned; /* see struct seed; as of the last scan, or NULL */
	/* The doubt, or else the deletes that wait: the id is another one as
	 * soon as others wait, or more. 0: none wait, or they are being counted
	 * anew. */
	uint64_t hold;
	struct state_doubt doubt; /* the route is in doubt if doubt.hold != 0 */
	bool doubts_first_copy;	  /* ... and has no ledger */
	uint64_t forgotten;	  /* see saved_file_is_forgotten() */
	/* If `sync -c` has dropped its ledger: those of the end that has
	 * changed. Otherwise all zeros. */
	struct conf_variables changed_variables;
	uint64_t extra; /* see struct seed */
	bool paused; /* by a person; also true while the phase is another one */
	bool paused_with_open_write; /* its outcome is unknown */
	uint64_t paused_since_ms;
	uint64_t paused_until_ms; /* 0: until it is resumed */
	/* What a person has asked for and what still goes on: "pause",
	 * "reconcile", "release", "verify"; or NULL. */
	const char *command;
	uint64_t command_since_ms;
	/* The last error. With status KV_OK there is none, and the text may
	 * name what the route waits for. */
	struct kv_err error;
	int exit_status;    /* in DONE: KV_OK, or why it ended */
	uint64_t end_index; /* in DONE: the target equals the source of then */
	/* Keys in quarantine that the target has refused for a cause that is
	 * not theirs: it is full, or denies all writes. They count as lag, and
	 * the target has not caught up while there are any. */
	uint64_t refused;
	struct route_outage outage; /* the present one, or the last */
	bool awaits_turn;	    /* to reconcile */
	uint64_t lost_ms;   /* when it last lost most of its keys; 0: never */
	bool stopped;	    /* read from a state file that no agent runs on */
	bool awaits_rejoin; /* CUT, and no way back runs */
	bool is_stopped_by_edit; /* ... although there was no failover */
	uint64_t
	    client_changes; /* CUT: keys that others changed at the old store */
	/* Of the source and the target, if the configuration has changed them
	 * since the ledger was made. */
	enum sameness sameness[2];
	/* The store that the source has handed over to, if nothing keeps the
	 * source up to date; or NULL. */
	const char *source_primary;
	const char *source_tree; /* the prefix that it has handed over */
	uint64_t source_abandoned_ms;
	bool may_be_rehearsal; /* it has handed over by a forced failover */
	/* FILL_NO unless the route suspects that its source has lost data. */
	enum fill_verdict source_fill;

	bool is_target_doubted; /* by the other route of its pair */
	bool is_one_tree;	/* its two ends, see write/ends/ends.h */
	/* For the source and the target: its stray servers, or NULL. Only the
	 * agent fills this in. */
	const struct roster_verdict *stray_servers[2];
	/* Likewise: some servers of the source are down, and others work. */
	bool is_source_partly_down;
	struct route_health health;
};

/* Judges a status. s->health is the previous result, or all zeros: it dates
 * findings that have no time of their own. */
struct route_health route_health(const struct route_status *s, uint64_t now_ms);
/* "fine", "degraded" or "needs_person" */
const char *health_level_name(enum health_level level);

/* What a run would do to one key: one line of a dry run, or of a diff. Key and
 * reason are valid during the call. */
struct route_plan {
	enum reconcile_verdict verdict;
	bool conflict;
	bool spared;		 /* see reconcile_out */
	struct slice key;	 /* the target's */
	struct slice source_key; /* n == 0: no source key maps to it */
	const char *reason;	 /* of a quarantine or conflict; may be NULL */
	uint64_t bytes;		 /* of the key and its content, if it is put */
	uint64_t value_bytes;	 /* of its value alone */
};

struct route_params {
	struct sched *sched;
	struct worker *worker;	 /* the state's */
	struct state *state;	 /* used on the worker only */
	struct conf_route *conf; /* borrowed; outlives the route */
	struct store *source; /* borrowed; closed by the caller after CLOSED */
	struct store *target;
	bool follow;  /* follow the source after the first pass; else DONE */
	bool dry_run; /* write neither to the target nor to the state, report
			 each decision through `plan`, then DONE */
	bool repair;  /* reconcile although the checkpoint is good, then DONE */
	/* Or NULL. Without `follow`: compare both stores, save the ledger and
	 * write to neither; what they have is noted here. See
	 * read/switch/adopt.h. */
	struct adopt *adopt;
	/* Or NULL. The route stops with KV_BAD_ARGUMENT when these say that its
	 * target is primary. Borrowed; the route notes the stores' identities
	 * in it. */
	struct marks *marks;
	/* Or NULL. In place of `marks`, see struct mark_watch. */
	struct marks *source_marks;
	/* --not-old-store: the mark that the route finds at its start causes
	 * no doubt. */
	bool is_not_old_store;
	/* Or NULL. Borrowed; start the route only when its lead is taken. */
	struct journal *journal;
	struct replaced_place saves;
	/* Its deletes do not count for the fuse's hour, and it fails if its
	 * source goes back. */
	bool rejoins;
	/* Without `follow`: end in DONE with KV_TIMED_OUT, or the last error,
	 * when nothing was read, written or confirmed for so long. With
	 * `follow` this holds only until both stores have answered once.
	 * 0: never. */
	uint64_t timeout_ms;
	/* The state may hold a ledger under this route's name that was made
	 * with other stores. true: the route ends with KV_BAD_ARGUMENT. false:
	 * it drops that ledger and starts anew. */
	bool keep_others;
	/* Limits how many routes reconcile at once; must outlive the route.
	 * NULL: no limit. */
	struct turns *turns;
	struct verify_turns *verifies; /* likewise */
	struct raisers *raisers;       /* NULL: the route has its own */
	/* For asking a server what it allows without a login. NULL: it is not
	 * asked. */
	const struct store_registry *registry;
	/* Likewise, limits the memory for their changes. */
	struct permits *permits;
	/* See history_check_share_memory(). NULL: no limit. */
	struct permits *check_permits;
	struct key_table *snapshot_days; /* or NULL; see struct env_history */
	uint32_t batch_ops; /* operations a write; 0: as the target allows */
	uint32_t window;    /* writes in flight of a reconcile; 0: the most */
	/* May be NULL. The phase has changed, or the route has come to rest in
	 * HELD or DONE. */
	void (*changed)(struct route *r, void *ctx);
	/* May be NULL. Called by a dry run for each key that a run would
	 * change or list, and by a single pass for each key that it has
	 * quarantined or spared. */
	void (*plan)(struct route *r, const struct route_plan *p, void *ctx);
	void *ctx;
};

/* Makes a route in phase INIT; it does nothing before route_start. End it with
 * route_close. KV_BAD_ARGUMENT: the settings cannot work with these two stores
 * (see route_check); err says what to change. */
int route_open(const struct route_params *p, struct route **out,
	       struct kv_err *err) KV_MUSTCHECK;

/* Can a route with these settings run between these stores? KV_BAD_ARGUMENT:
 * the two overlap and no filter keeps them apart, the conflict policy needs
 * times that a store does not have, or a pattern is invalid. Reads nothing from
 * the stores. route_open calls this, too. */
int route_check(const struct conf_route *conf, const struct store *source,
		const struct store *target, struct kv_err *err) KV_MUSTCHECK;

/* Could `reader` read from `source` a key that `writer` has put to `target`? */
bool route_leads_to(const struct conf_route *writer, const struct store *target,
		    const struct conf_route *reader,
		    const struct store *source);

/* Do both name the same store as their "source" or "target"? See
 * identity/fingerprint.h.
 */
bool route_has_same_store(const struct route *a, const struct route *b,
			  const char *side);

/* Starts a route that route_open made. Results come through `changed` and
 * route_status. */
void route_start(struct route *r);
/* With `ha`: a store has an outage before the route has started. The route will
 * catch up like one that has kept running. */
void route_note_outage(struct route *r);

/* Ends a route that does not follow in DONE with this error, even if it was not
 * started. */
void route_give_up(struct route *r, const struct kv_err *err);

/* Ends and frees the route; call it once, in any phase. Changes that were read
 * are still written and saved, for at most `drain_ms`. Then `closed` (may be
 * NULL) is called; until then the stores must stay open. */
void route_close(struct route *r, uint64_t drain_ms, void (*closed)(void *ctx),
		 void *ctx);

/* Restarts the route with a reconcile. A HELD route checks by it whether its
 * deletes may be carried out. */
void route_reconcile(struct route *r);
/* The target may have been restored. The route compares both sides as soon as
 * it follows. */
void route_doubt_target(struct route *r);

/* A person has just chosen the source, so a first copy is not doubted. */
void route_accept_first_copy(struct route *r);
/* While this is set, a doubt does not end by itself. */
void route_keep_doubt(struct route *r, bool keeps);
/* If the route is in doubt, it compares both stores again now. */
void route_recount_doubt(struct route *r);
/* Did it switch to a target that has since been replaced? See marks.former. */
bool route_has_former_target(const struct route *r);
/* Did the last count of a doubt find keys that only the source has? */
bool route_has_counted_new_keys(const struct route *r);
/* Is it in doubt, with the figures that an earlier run has saved? */
bool route_shows_earlier_count(const struct route *r);
/* What it has read of its source's marks. NULL if no switch can concern that
 * source, as with a folder. */
const struct marks *route_source_marks(const struct route *r);

/* ---- what a person asks for, see route_steer.c ---- */

enum route_order {
	/* Write nothing to the target until RESUME. Saved in the state. */
	ROUTE_ORDER_PAUSE,
	/* End a pause. The route continues where it stopped. */
	ROUTE_ORDER_RESUME,
	/* Compare both stores as a whole. A paused route does so when it is
	 * resumed. */
	ROUTE_ORDER_RECONCILE,
	/* End the doubt, or else carry out the deletes that wait, once. */
	ROUTE_ORDER_RELEASE,
	/* Compare both stores while the route follows, see upkeep/compare/. */
	ROUTE_ORDER_VERIFY,
	/* End what RECONCILE, RELEASE or VERIFY began. */
	ROUTE_ORDER_CANCEL
};

struct route_command {
	enum route_order order;
	uint64_t until_ms; /* PAUSE: when it ends by itself (wall clock); 0:
			      never */
	uint64_t hold;	   /* RELEASE: route_status.hold as a person saw it */
	/* RELEASE: NULL, or the source after a refill. The release does not
	 * cover a store that goes back from there. */
	const struct store_origin *source;
	/* Called once, later, when the order is saved; after a PAUSE also only
	 * when nothing is under way to the target any more. */
	void (*done)(struct route_command *c);
	/* Result. KV_REFUSED: the route is not in the state that the
	 * person saw, or the order makes no sense now; the text says what to
	 * do. KV_CANCELED: the route was closed. KV_TIMED_OUT: a PAUSE is
	 * saved, but a write may still land. Else an error of the state file:
	 * nothing was changed. */
	struct kv_err err;
	void *ctx;
	struct list link; /* the route's */
};

/* Gives the route an order. The command is the route's until `done`. Orders are
 * carried out one after the other. To repeat one is no error. */
void route_command(struct route *r, struct route_command *c);

/* What an order changes in the saved orders, if the route is not open. Runs on
 * the state's worker. */
int route_save_order(struct state *st, const char *name,
		     const struct route_command *c, uint64_t wall_ms,
		     struct state_orders *o, struct kv_err *err) KV_MUSTCHECK;

/* The error of a pause that is saved, but not in the journal of `ha`. */
void route_fail_unshared_pause(const char *name, const char *why,
			       struct kv_err *err);

/* Fills in what a status shows of these orders: paused and command. */
void route_orders_status(const struct state_orders *o, uint64_t wall_ms,
			 struct route_status *out);

/* Call this when the state file was lost, with the error: the route fails and
 * writes nothing. Call it with status KV_OK when the file is back: the route
 * tries again at once. */
void route_state_changed(struct route *r, const struct kv_err *err);

/* Call this when settings have changed that a running route takes over
 * (CONF_LIVE). */
void route_take_settings(struct route *r);

void route_status(const struct route *r, struct route_status *out);
void route_counts(const struct route *r, struct route_counts *out);

/* What all parts of the route share, see env.h. Valid until `closed`. */
struct route_env *route_env_of(struct route *r);

/* ---- a cutover watches the route that it will end ---- */

/* Calls `heard` for each change that the source reports and that the route
 * mirrors. NULL: for none. */
void route_hear(struct route *r, void (*heard)(void *ctx, struct slice key),
		void *ctx);
/* Asks the source's watch to report everything up to this index of the source
 * soon. */
void route_want(struct route *r, uint64_t index);
/* Is everything up to this index of the source at the target, and saved? */
bool route_has(const struct route *r, uint64_t index);
/* The same, but later changes may be on their way. */
bool route_has_passed(const struct route *r, uint64_t index);
/* A write whose answer was lost, in this run or the last, may land until the
 * target's server has given it up. Is there one? */
bool route_write_may_land(const struct route *r);
/* Has each contested key been tried since that time of sched_now()? If not,
 * they are tried at once: call again soon. */
bool route_has_tried_contested(struct route *r, uint64_t since_ms);
/* Has the route handled all that the source had at that time of sched_now()? If
 * that is not known yet, this asks the source, and checks that the target was
 * not replaced: call again soon. */
bool route_has_as_of(struct route *r, uint64_t when_ms);

/* Lets a pass continue that waits for its struct rescue; see
 * read/switch/adopt.h. */
void route_go_on(struct route *r);

/* Calls for a round that begins after this call, at once. */
void route_compare_again(struct route *r);
/* ZooKeeper reports neither ACLs nor all counters, so this calls for a round if
 * the route copies them. The second function says when all that it has found is
 * copied or listed. */
void route_audit_parents(struct route *r);
bool route_has_audited_parents(struct route *r);

/* ---- counters of sequential names, see store_raise_counters() ---- */

/* Raises the target's counters to the source's, whatever the setting `counters`
 * says. Once nobody writes to the source any more, clients can go on at the
 * target with the numbers that come next. A reverse route also raises them
 * above the numbered names, whatever kind of store its source is.
 * KV_CALL_NOT_SUPPORTED: there is nothing to raise. KV_REFUSED: the
 * route does not follow now. After an error `done` is not called. */
int route_raise_counters(struct route *r, struct route_raise *raise,
			 struct kv_err *err) KV_MUSTCHECK;

/* ---- pairs: two routes in opposite directions, see reverse.h ---- */

/* Makes the two routes a pair. Neither may be in a pair already. Where a key
 * was changed on both sides, the source of `a` wins if prefer_a is set, else
 * that of `b`. A route that is running restarts with a reconcile. */
void route_pair(struct route *a, struct route *b, bool prefer_a);
/* Changes that for one route of a pair. False: it was so already. */
bool route_prefer(struct route *r, bool prefer_source);
/* Is the route in a pair whose other route still exists? */
bool route_is_paired(const struct route *r);
/* Was the route in a pair whose other route is gone? It keeps the rules of a
 * pair until it loads its state again. */
bool route_has_left_pair(const struct route *r);
/* Has it left a pair, or was it told to wait for the other direction? */
bool route_misses_reverse(const struct route *r);
/* Tells the route to wait for the other direction, the route called `name`:
 * before it loads its state the next time, it waits until route_pair is called,
 * or this function with NULL. Its status says for whom it waits. Alone it would
 * take what the other direction has written for somebody else's keys. */
void route_await(struct route *r, const char *name);

/* ---- routes that write the same tree, see shared.h ---- */

struct shared_other;
/* Which other routes write keys of a route's target. */
struct route_sharing {
	struct route *route;
	/* In the order of the configuration (from kv_calloc);
	 * the first `n_before` of them come before the route. */
	struct shared_other *others;
	size_t n;
	size_t n_before;
	/* private */
	struct arena texts;
	bool changed;
};
/* Tells all these routes of each other, and takes over each `others`. A running
 * route whose others are not the same as before restarts with a reconcile. */
void route_share(struct route_sharing *all, size_t n);

#endif /* KV_ROUTE_H */
