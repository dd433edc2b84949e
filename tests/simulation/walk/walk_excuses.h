/* walk_excuses.h: every reason for which a check accepts what would otherwise
 * be a failure. Each has a counter. The pages are those of the manual. */
#ifndef WALK_EXCUSES_H
#define WALK_EXCUSES_H

/* Each map is a list of X(constant, name). */

/* A ledger may not know the mirror's copy of a key. If the primary lacks the
 * key, the copy is foreign and stays. These end when the route writes the key,
 * or has had the chance to adopt it. */
#define UNKNOWN_COPY_MAP(X)                                              \
	/* A client wrote it (conflicts.md). */                          \
	X(CLIENTS_KEY, clients_key)                                      \
	/* A restore of the mirror brought it back (deletes.md). */      \
	X(REAPPEARED, reappeared)                                        \
	/* The state file was lost or restored (state-file.md). */       \
	X(STATE_LOST, state_lost)                                        \
	/* An agent with another ledger wrote it (state-file.md). */     \
	X(OTHER_LEDGER, other_ledger)                                    \
	/* A rejoin without a state file did (disaster-recovery.md). */  \
	X(REJOIN_ALONE, rejoin_alone)                                    \
	/* A renamed route starts from scratch (settings.md). */         \
	X(RENAMED, renamed)                                              \
	/* So does one that cannot recognize a store (state-file.md). */ \
	X(STORE_MOVED, store_moved)                                      \
	/* The route ran onto itself (stray-servers.md). */              \
	X(ONTO_ITSELF, onto_itself)                                      \
	/* Only the old store had it at a cutover (cutover.md). */       \
	X(OLD_STORE_ONLY, old_store_only)                                \
	/* --forget keeps the target's keys (disaster-recovery.md). */   \
	X(FORGOTTEN, forgotten)                                          \
	/* One of the last two, in a switch with an unknown outcome. */  \
	X(UNSEEN_SWITCH, unseen_switch)

/* Only a round finds that a key differs, and then repairs or lists it. Until
 * then, `wait` may succeed and the route may be fine. */
#define UNNOTICED_MAP(X)                                         \
	/* kvmirror does not watch the target (conflicts.md). */ \
	X(DRIFT, drift)                                          \
	X(DRIFT_AGAIN, drift_again)                              \
	/* A restore looks like drift (conflicts.md). */         \
	X(MIRROR_LOOKS_EDITED, mirror_looks_edited)              \
	X(STATE_AS_OLD, state_as_old)

/* A route leaves a key different on purpose. */
#define INTENDED_MAP(X)                                                   \
	/* After a cutover, until it is copied (cutover.md). */           \
	X(LEFT_ALONE, left_alone)                                         \
	/* While an agent has that setting (deletes.md, conflicts.md). */ \
	X(DELETE_NEVER, delete_never)                                     \
	X(TARGET_WINS, target_wins)                                       \
	X(DRIFT_KEPT, drift_kept)                                         \
	/* `wait` does not wait for held deletes (kvmirror.md). */        \
	X(DELETE_HELD, delete_held)

/* A value is destroyed unsaved (check 2). */
#define LOSS_MAP(X)                               \
	/* A restore or a client did it. */       \
	X(DESTROYED_BY_FAULT, destroyed_by_fault) \
	/* See walk_limits.c. */                  \
	X(LOOKS_DELETED, looks_deleted)           \
	X(LOOKS_REWRITTEN, looks_rewritten)       \
	/* See value.looks_superseded. */         \
	X(LOOKS_SUPERSEDED, looks_superseded)

/* The direction is open, so checks 1, 3 and 4 do not apply to a tree. */
#define WAIVER_MAP(X)                                                       \
	/* Until `status` shows a command's outcome (cutover.md). */        \
	X(UNDECIDED, undecided)                                             \
	/* No mark, notice or cut row is left (undetected.md). */           \
	X(WAIVED_NO_TRACE, waived_no_trace)                                 \
	/* The clock was behind at a failover (undetected.md). */           \
	X(WAIVED_CLOCK, waived_clock)                                       \
	/* The operator released a doubt despite the warning (doubt.md). */ \
	X(WAIVED_RELEASE, waived_release)                                   \
	/* The operator went by an agent that has missed a switch. */       \
	X(WAIVED_ADDRESS, waived_address)

/* Each of these is explained where it applies. */
#define SINGLE_CHECK_MAP(X)                         \
	X(HANDING_OVER, handing_over)               \
	X(TWO_AGENTS, two_agents)                   \
	X(LATE_CHANGE, late_change)                 \
	X(SESSION_KEY, session_key)                 \
	X(ACCEPTED, accepted)                       \
	X(NAMED_BY_FAILOVER, named_by_failover)     \
	X(COMMANDS_OVERLAP, commands_overlap)       \
	X(RESTORE_IN_COMMAND, restore_in_command)   \
	X(LEAD_OVERRULED, lead_overruled)           \
	X(LEAD_LOST_IN_FAULT, lead_lost_in_fault)   \
	X(OTHER_ROUTES, other_routes)               \
	X(IDLE_AT_NEW_ADDRESS, idle_at_new_address) \
	X(NOT_SETTLED, not_settled)                 \
	X(STATE_IN_USE, state_in_use)               \
	X(DISK_FULL, disk_full)                     \
	X(STORE_DOWN, store_down)                   \
	X(FINISHED, finished)

#define EXCUSE_MAP(X)       \
	UNKNOWN_COPY_MAP(X) \
	UNNOTICED_MAP(X)    \
	INTENDED_MAP(X)     \
	LOSS_MAP(X)         \
	WAIVER_MAP(X)       \
	SINGLE_CHECK_MAP(X)

#define EXCUSE_CONSTANT(constant, name) EXCUSE_##constant,
enum excuse { EXCUSE_NONE, EXCUSE_MAP(EXCUSE_CONSTANT) EXCUSE_END };

#endif /* WALK_EXCUSES_H */
