/* counts.h: what a route has done since the process began, for metrics.
 *
 * Only the loop thread uses it. Nothing here is saved, and nothing is ever set
 * back while the route is open: the counters of the state file (state.h) live
 * longer, but go back when an older file is restored.
 */
#ifndef KV_COUNTS_H
#define KV_COUNTS_H

#include "state/state.h"

/* Classes of errors: X(name, label). Every status of the stores and of the
 * state has one, see count_error_of(). */
#define COUNT_ERROR_MAP(X)              \
	X(UNREACHABLE, "unreachable")   \
	X(TIMED_OUT, "timed_out")       \
	X(DENIED, "denied")             \
	X(NO_SPACE, "no_space")         \
	X(HISTORY_LOST, "history_lost") \
	X(OTHER, "other")

/* Why a route reconciled: X(name, label). */
#define COUNT_WHY_MAP(X)                \
	X(FIRST_COPY, "first_copy")     \
	X(HISTORY_LOST, "history_lost") \
	X(CONFIG, "config")             \
	X(ASKED, "asked")               \
	X(OTHER, "other")

/* How a conflict was decided: X(name, label). */
#define COUNT_DECISION_MAP(X)         \
	X(SOURCE_WINS, "source_wins") \
	X(TARGET_WINS, "target_wins") \
	X(STOPPED, "stopped")

/* clang-format off */
enum count_error {
#define X(name, label) COUNT_ERROR_##name,
	COUNT_ERROR_MAP(X)
#undef X
	COUNT_ERRORS
};

enum count_why {
#define X(name, label) COUNT_WHY_##name,
	COUNT_WHY_MAP(X)
#undef X
	COUNT_WHYS
};

enum count_decision {
#define X(name, label) COUNT_DECISION_##name,
	COUNT_DECISION_MAP(X)
#undef X
	COUNT_DECISIONS
};
/* clang-format on */

/* Where an error has occurred. The agent's own concern its state file, its
 * memory or its settings. */
enum count_side { COUNT_SOURCE, COUNT_TARGET, COUNT_AGENT, COUNT_SIDES };

/* The buckets of a histogram by their upper bounds, in milliseconds and as
 * Prometheus names them: X(ms, seconds). */
#define COUNT_AGE_MAP(X) \
	X(1, "0.001")    \
	X(10, "0.01")    \
	X(100, "0.1")    \
	X(1000, "1")     \
	X(5000, "5")     \
	X(20000, "20")   \
	X(60000, "60")   \
	X(UINT64_MAX, "+Inf")
#define COUNT_AGES 8

/* Values that the log of deleted values lacks. */
struct not_saved {
	uint64_t skipped; /* they could not be written */
	uint64_t dropped; /* the route's newer ones have taken their room */
	uint64_t last_ms; /* wall clock; 0: there are none */
};

/* The latest burst of deletes that the log has got. */
struct latest_deletes {
	uint64_t keys;
	uint64_t first_ms, last_ms; /* wall clock */
	char tree[200];		    /* that has them all; "" is the root */
};

struct route_counts {
	/* The same as the checkpoint's, see ENV_COUNT. */
	struct state_counters done;
	uint64_t written;	/* keys */
	uint64_t written_bytes; /* of keys, values and attributes */
	uint64_t value_bytes;	/* of the values that were put */
	/* Writes that wait for room or rights at the target, or for room for
	 * the value that they would replace. */
	uint64_t no_room;
	struct not_saved not_saved;
	struct latest_deletes latest_deletes;
	/* The same for values that were replaced while a restore was possible.
	 */
	struct latest_deletes latest_doubted;
	uint64_t saved_values; /* see replaced.h */
	uint64_t batches;      /* writes that the target has answered */
	uint64_t scanned;      /* keys that reconciles have compared */
	uint64_t found_equal;  /* of them, those that were equal already */
	uint64_t conflicts[COUNT_DECISIONS];
	uint64_t reconciles[COUNT_WHYS]; /* finished */
	uint64_t errors[COUNT_ERRORS];
	uint64_t sides[COUNT_SIDES]; /* the same by their side */
	uint64_t repairs;	     /* rounds that have repaired keys */
	uint64_t repaired_keys;
	uint64_t mass_deletes; /* see rules/loss.h */
	/* Keys that reconciles have stopped mirroring because of a filter or of
	 * `leases: skip`. */
	uint64_t let_go;
	/* How long writes or reads have waited for max_writes or max_bytes. */
	uint64_t throttled_ms;
	uint64_t error_ms; /* wall clock of the last error; 0: none */
	/* Watches that were closed because they reported nothing although the
	 * source had changed. */
	uint64_t watch_resets;
	/* Keys written by their age: the time from the source's report until
	 * the target had answered. */
	uint64_t ages[COUNT_AGES];
	uint64_t ages_ms; /* the sum */
};

/* The class of an error's status. */
enum count_error count_error_of(int status);
/* Counts an error; `wall_ms` is the present time. */
void count_error(struct route_counts *c, const struct kv_err *err,
		 uint64_t wall_ms);
/* Puts "source: " or "target: " before the text of a store's error, if it is
 * one, and tags it with that side. */
void blame_store(struct kv_err *err, enum count_side side);
/* "source", "target" or "agent" */
const char *count_side_name(const struct kv_err *err);
/* The counter of a state_conflict.decision. */
enum count_decision count_decision_of(const char *text);
/* Counts a key that was written `ms` after its change was reported. */
void count_age(struct route_counts *c, uint64_t ms);

#endif /* KV_COUNTS_H */
