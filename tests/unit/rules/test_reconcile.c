/* The decision as a table: what source, target and ledger say, under which
 * policies, and what becomes of the key. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "agent/rules/reconcile.h"

/* Values as letters; 0: absent. */
enum { NO_ROW = 0 };

struct row_case {
	const char *what;
	char source;	    /* value, 0: absent */
	uint64_t source_at; /* index */
	char target;
	uint64_t version; /* of the target */
	enum state_row_kind row;
	char row_value;
	uint64_t row_index;
	uint64_t row_version;
	char put_intent; /* value of an open put intent, 0: none */
	bool delete_intent;
	enum conf_conflict conflict;
	enum conf_delete delete_policy;
	enum conf_drift drift;
	bool new_source, new_target, uncarried;
	enum reconcile_share share;
	enum reconcile_direction direction;
	bool predates_switch, was_empty, made_parent, filtered_out;
	/* expected */
	enum reconcile_verdict verdict;
	bool is_conflict;
	enum state_row_kind kind;
};

#define O STATE_ROW_OWNED
#define G STATE_ROW_GONE
#define Y STATE_ROW_YIELDED
#define S STATE_ROW_STALE
#define L STATE_ROW_LEFT
#define N STATE_ROW_NONE

static const struct row_case table[] = {
    /* nothing known of the key */
    {.what = "neither", .verdict = RECONCILE_NOTHING, .kind = N},
    {.what = "only the source",
     .source = 'a',
     .source_at = 5,
     .verdict = RECONCILE_PUT,
     .kind = O},
    {.what = "both equal",
     .source = 'a',
     .source_at = 5,
     .target = 'a',
     .version = 9,
     .verdict = RECONCILE_ADOPT,
     .kind = O},
    {.what = "both differ, source wins",
     .source = 'a',
     .source_at = 5,
     .target = 'b',
     .version = 9,
     .verdict = RECONCILE_PUT,
     .is_conflict = true,
     .kind = O},
    {.what = "both differ, target wins",
     .source = 'a',
     .source_at = 5,
     .target = 'b',
     .version = 9,
     .conflict = CONF_TARGET_WINS,
     .verdict = RECONCILE_YIELD,
     .is_conflict = true,
     .kind = Y},
    {.what = "both differ, stop",
     .source = 'a',
     .source_at = 5,
     .target = 'b',
     .version = 9,
     .conflict = CONF_STOP,
     .verdict = RECONCILE_STOP,
     .is_conflict = true,
     .kind = N},
    {.what = "foreign",
     .target = 'b',
     .version = 9,
     .verdict = RECONCILE_FOREIGN,
     .kind = N},
    {.what = "foreign, never delete",
     .target = 'b',
     .version = 9,
     .delete_policy = CONF_DELETE_NEVER,
     .verdict = RECONCILE_FOREIGN,
     .kind = N},
    {.what = "foreign, delete all",
     .target = 'b',
     .version = 9,
     .delete_policy = CONF_DELETE_ALL,
     .verdict = RECONCILE_DELETE,
     .kind = G},
    /* ours, untouched at the target */
    {.what = "settled",
     .source = 'a',
     .source_at = 5,
     .target = 'a',
     .version = 9,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .verdict = RECONCILE_NOTHING,
     .kind = O},
    {.what = "source moved, same value",
     .source = 'a',
     .source_at = 6,
     .target = 'a',
     .version = 9,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .verdict = RECONCILE_ADOPT,
     .kind = O},
    {.what = "source moved",
     .source = 'c',
     .source_at = 6,
     .target = 'a',
     .version = 9,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .verdict = RECONCILE_PUT,
     .kind = O},
    {.what = "our version, another value: the target was restored",
     .source = 'c',
     .source_at = 6,
     .target = 'b',
     .version = 9,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .verdict = RECONCILE_PUT,
     .is_conflict = true,
     .kind = O},
    {.what = "source deleted",
     .source_at = 7,
     .target = 'a',
     .version = 9,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .verdict = RECONCILE_DELETE,
     .kind = G},
    {.what = "source deleted, never delete",
     .source_at = 7,
     .target = 'a',
     .version = 9,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .delete_policy = CONF_DELETE_NEVER,
     .verdict = RECONCILE_KEEP,
     .kind = S},
    {.what = "both deleted",
     .source_at = 7,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .verdict = RECONCILE_FORGET,
     .kind = G},
    {.what = "older read of the source",
     .source = 'z',
     .source_at = 4,
     .target = 'a',
     .version = 9,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .verdict = RECONCILE_NOTHING,
     .kind = O},
    {.what = "older read says absent",
     .source_at = 4,
     .target = 'a',
     .version = 9,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .verdict = RECONCILE_NOTHING,
     .kind = O},
    {.what = "rewritten at the target with our value",
     .source = 'c',
     .source_at = 6,
     .target = 'a',
     .version = 12,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .verdict = RECONCILE_PUT,
     .kind = O},
    /* ours, changed at the target */
    {.what = "drift repaired",
     .source = 'a',
     .source_at = 5,
     .target = 'x',
     .version = 12,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .verdict = RECONCILE_PUT,
     .is_conflict = true,
     .kind = O},
    {.what = "drift kept",
     .source = 'a',
     .source_at = 5,
     .target = 'x',
     .version = 12,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .drift = CONF_DRIFT_KEEP,
     .verdict = RECONCILE_KEEP,
     .kind = Y},
    {.what = "not the source's last value, and changed, keep",
     .source = 'c',
     .source_at = 6,
     .target = 'x',
     .version = 12,
     .row = S,
     .row_value = 'a',
     .row_index = 6,
     .row_version = 9,
     .drift = CONF_DRIFT_KEEP,
     .verdict = RECONCILE_PUT,
     .is_conflict = true,
     .kind = O},
    {.what = "drift, source moved, keep",
     .source = 'c',
     .source_at = 6,
     .target = 'x',
     .version = 12,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .drift = CONF_DRIFT_KEEP,
     .verdict = RECONCILE_PUT,
     .is_conflict = true,
     .kind = O},
    {.what = "drift, target wins",
     .source = 'c',
     .source_at = 6,
     .target = 'x',
     .version = 12,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .conflict = CONF_TARGET_WINS,
     .verdict = RECONCILE_YIELD,
     .is_conflict = true,
     .kind = Y},
    {.what = "drift, stop",
     .source = 'c',
     .source_at = 6,
     .target = 'x',
     .version = 12,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .conflict = CONF_STOP,
     .verdict = RECONCILE_STOP,
     .is_conflict = true,
     .kind = O},
    {.what = "deleted at the target",
     .source = 'a',
     .source_at = 5,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .verdict = RECONCILE_PUT,
     .is_conflict = true,
     .kind = O},
    {.what = "deleted at the target, kept",
     .source = 'a',
     .source_at = 5,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .drift = CONF_DRIFT_KEEP,
     .verdict = RECONCILE_KEEP,
     .kind = Y},
    {.what = "deleted at the target, target wins",
     .source = 'a',
     .source_at = 5,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .conflict = CONF_TARGET_WINS,
     .verdict = RECONCILE_YIELD,
     .is_conflict = true,
     .kind = Y},
    {.what = "deleted by the source, changed at the target",
     .source_at = 7,
     .target = 'x',
     .version = 12,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .verdict = RECONCILE_DELETE,
     .is_conflict = true,
     .kind = G},
    {.what = "deleted by the source, changed, target wins",
     .source_at = 7,
     .target = 'x',
     .version = 12,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .conflict = CONF_TARGET_WINS,
     .verdict = RECONCILE_YIELD,
     .is_conflict = true,
     .kind = Y},
    /* yielded */
    {.what = "yielded, still differs",
     .source = 'c',
     .source_at = 8,
     .target = 'x',
     .version = 12,
     .row = Y,
     .row_value = 'x',
     .row_index = 5,
     .row_version = 12,
     .conflict = CONF_TARGET_WINS,
     .verdict = RECONCILE_NOTHING,
     .kind = Y},
    {.what = "yielded, equal again",
     .source = 'x',
     .source_at = 8,
     .target = 'x',
     .version = 12,
     .row = Y,
     .row_value = 'x',
     .row_index = 5,
     .row_version = 12,
     .conflict = CONF_TARGET_WINS,
     .verdict = RECONCILE_ADOPT,
     .kind = O},
    {.what = "yielded, gone at the target",
     .source = 'c',
     .source_at = 8,
     .row = Y,
     .row_value = 'x',
     .row_index = 5,
     .row_version = 12,
     .conflict = CONF_TARGET_WINS,
     .verdict = RECONCILE_NOTHING,
     .kind = Y},
    {.what = "yielded, policy now source wins",
     .source = 'c',
     .source_at = 8,
     .target = 'x',
     .version = 12,
     .row = Y,
     .row_value = 'x',
     .row_index = 5,
     .row_version = 12,
     .verdict = RECONCILE_PUT,
     .is_conflict = true,
     .kind = O},
    {.what = "kept drift stays kept",
     .source = 'c',
     .source_at = 5,
     .target = 'x',
     .version = 12,
     .row = Y,
     .row_value = 'x',
     .row_index = 5,
     .row_version = 12,
     .drift = CONF_DRIFT_KEEP,
     .verdict = RECONCILE_NOTHING,
     .kind = Y},
    {.what = "kept drift, source moves",
     .source = 'd',
     .source_at = 6,
     .target = 'x',
     .version = 12,
     .row = Y,
     .row_value = 'x',
     .row_index = 5,
     .row_version = 12,
     .drift = CONF_DRIFT_KEEP,
     .verdict = RECONCILE_PUT,
     .is_conflict = true,
     .kind = O},
    /* left alone by a cutover: row_value is the source's */
    {.what = "left alone, only the source has it",
     .source = 'a',
     .source_at = 5,
     .row = L,
     .row_value = 'a',
     .row_index = 5,
     .verdict = RECONCILE_NOTHING,
     .kind = L},
    {.what = "left alone, the sides differ",
     .source = 'a',
     .source_at = 5,
     .target = 'b',
     .version = 9,
     .row = L,
     .row_value = 'a',
     .row_index = 5,
     .verdict = RECONCILE_NOTHING,
     .kind = L},
    {.what = "left alone, changed since",
     .source = 'c',
     .source_at = 6,
     .row = L,
     .row_value = 'a',
     .row_index = 5,
     .verdict = RECONCILE_PUT,
     .kind = O},
    {.what = "left alone, changed since, target wins",
     .source = 'c',
     .source_at = 6,
     .row = L,
     .row_value = 'a',
     .row_index = 5,
     .conflict = CONF_TARGET_WINS,
     .verdict = RECONCILE_PUT,
     .kind = O},
    {.what = "left alone, changed since, the sides differ",
     .source = 'c',
     .source_at = 6,
     .target = 'b',
     .version = 9,
     .row = L,
     .row_value = 'a',
     .row_index = 5,
     .verdict = RECONCILE_PUT,
     .is_conflict = true,
     .kind = O},
    {.what = "left alone, equal by now",
     .source = 'c',
     .source_at = 6,
     .target = 'c',
     .version = 9,
     .row = L,
     .row_value = 'a',
     .row_index = 5,
     .verdict = RECONCILE_ADOPT,
     .kind = O},
    {.what = "left alone, the source deleted it",
     .source_at = 6,
     .row = L,
     .row_value = 'a',
     .row_index = 5,
     .verdict = RECONCILE_FORGET,
     .kind = G},
    {.what = "left alone, the source deleted it, the target got it since",
     .source_at = 6,
     .target = 'b',
     .version = 9,
     .row = L,
     .row_value = 'a',
     .row_index = 5,
     .verdict = RECONCILE_FOREIGN,
     .kind = N},
    {.what = "left alone, both had it, the source deleted it",
     .source_at = 6,
     .target = 'b',
     .version = 9,
     .row = L,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .verdict = RECONCILE_DELETE,
     .is_conflict = true,
     .kind = G},
    {.what = "left alone, both had it, the source deleted it, target wins",
     .source_at = 6,
     .target = 'b',
     .version = 9,
     .row = L,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .conflict = CONF_TARGET_WINS,
     .verdict = RECONCILE_YIELD,
     .is_conflict = true,
     .kind = Y},
    {.what = "left alone, both had it, the source deleted it, never delete",
     .source_at = 6,
     .target = 'b',
     .version = 9,
     .row = L,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .delete_policy = CONF_DELETE_NEVER,
     .verdict = RECONCILE_FOREIGN,
     .kind = N},
    {.what = "left alone, another history, the same value",
     .source = 'a',
     .source_at = 2,
     .row = L,
     .row_value = 'a',
     .row_index = 5,
     .new_source = true,
     .verdict = RECONCILE_NOTHING,
     .kind = L},
    {.what = "left alone, another history, another value",
     .source = 'c',
     .source_at = 2,
     .row = L,
     .row_value = 'a',
     .row_index = 5,
     .new_source = true,
     .verdict = RECONCILE_PUT,
     .kind = O},
    {.what = "yielded, source deleted",
     .source_at = 9,
     .target = 'x',
     .version = 12,
     .row = Y,
     .row_value = 'x',
     .row_index = 5,
     .row_version = 12,
     .conflict = CONF_TARGET_WINS,
     .verdict = RECONCILE_NOTHING,
     .kind = Y},
    {.what = "yielded, source deleted, source wins: foreign",
     .source_at = 9,
     .target = 'x',
     .version = 12,
     .row = Y,
     .row_value = 'x',
     .row_index = 5,
     .row_version = 12,
     .verdict = RECONCILE_FOREIGN,
     .kind = N},
    /* tombstones */
    {.what = "gone, and again at the source",
     .source = 'a',
     .source_at = 9,
     .row = G,
     .row_index = 8,
     .verdict = RECONCILE_PUT,
     .kind = O},
    {.what = "gone, older read",
     .source = 'a',
     .source_at = 7,
     .row = G,
     .row_index = 8,
     .verdict = RECONCILE_NOTHING,
     .kind = G},
    {.what = "gone, somebody else's now",
     .source_at = 9,
     .target = 'x',
     .version = 3,
     .row = G,
     .row_index = 8,
     .verdict = RECONCILE_FOREIGN,
     .kind = N},
    {.what = "gone on both",
     .source_at = 9,
     .row = G,
     .row_index = 8,
     .verdict = RECONCILE_NOTHING,
     .kind = G},
    /* open intents */
    {.what = "our put landed",
     .source = 'c',
     .source_at = 6,
     .target = 'b',
     .version = 12,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .put_intent = 'b',
     .verdict = RECONCILE_PUT,
     .kind = O},
    {.what = "our put landed, source deleted",
     .source_at = 7,
     .target = 'b',
     .version = 12,
     .put_intent = 'b',
     .verdict = RECONCILE_DELETE,
     .kind = G},
    {.what = "our delete landed, source has it again",
     .source = 'c',
     .source_at = 7,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .delete_intent = true,
     .verdict = RECONCILE_PUT,
     .kind = O},
    {.what = "an intent is no claim on another value",
     .source = 'c',
     .source_at = 6,
     .target = 'x',
     .version = 12,
     .put_intent = 'b',
     .verdict = RECONCILE_PUT,
     .is_conflict = true,
     .kind = O},
    /* other histories */
    {.what = "new source, lower index",
     .source = 'c',
     .source_at = 2,
     .target = 'a',
     .version = 9,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .new_source = true,
     .verdict = RECONCILE_PUT,
     .kind = O},
    {.what = "new source, equal: stamped anew",
     .source = 'a',
     .source_at = 5,
     .target = 'a',
     .version = 9,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .new_source = true,
     .verdict = RECONCILE_ADOPT,
     .kind = O},
    {.what = "new target, lost our key",
     .source = 'a',
     .source_at = 5,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .new_target = true,
     .verdict = RECONCILE_PUT,
     .kind = O},
    {.what = "new target, key absent that the old one had kept",
     .source = 'a',
     .source_at = 5,
     .row = Y,
     .row_value = 'a',
     .row_index = 5,
     .conflict = CONF_TARGET_WINS,
     .drift = CONF_DRIFT_KEEP,
     .new_target = true,
     .verdict = RECONCILE_PUT,
     .kind = O},
    {.what = "new target, older value",
     .source = 'a',
     .source_at = 5,
     .target = 'z',
     .version = 3,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .new_target = true,
     .verdict = RECONCILE_PUT,
     .is_conflict = true,
     .kind = O},
    {.what = "new target: an equal version says nothing",
     .source = 'a',
     .source_at = 5,
     .target = 'a',
     .version = 9,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .new_target = true,
     .verdict = RECONCILE_ADOPT,
     .kind = O},
    /* what cannot be carried */
    {.what = "uncarried, new",
     .source = 'a',
     .source_at = 5,
     .uncarried = true,
     .verdict = RECONCILE_QUARANTINE,
     .kind = N},
    {.what = "uncarried, but adopted in a switch",
     .source = 'a',
     .source_at = 6,
     .target = 'a',
     .version = 9,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .uncarried = true,
     .verdict = RECONCILE_ADOPT,
     .kind = O},
    {.what = "uncarried, older value of ours there",
     .source = 'c',
     .source_at = 6,
     .target = 'a',
     .version = 9,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .uncarried = true,
     .verdict = RECONCILE_QUARANTINE,
     .kind = S},
    {.what = "stale, source deleted",
     .source_at = 7,
     .target = 'a',
     .version = 9,
     .row = S,
     .row_value = 'a',
     .row_index = 6,
     .row_version = 9,
     .verdict = RECONCILE_DELETE,
     .kind = G},
    {.what = "stale, source shrank",
     .source = 'd',
     .source_at = 7,
     .target = 'a',
     .version = 9,
     .row = S,
     .row_value = 'a',
     .row_index = 6,
     .row_version = 9,
     .verdict = RECONCILE_PUT,
     .kind = O},
    /* the way back */
    {.what = "too large, but equal",
     .source = 'a',
     .source_at = 5,
     .target = 'a',
     .uncarried = true,
     .direction = RUNS_BACK,
     .verdict = RECONCILE_ADOPT,
     .kind = O},
    {.what = "an expired znode",
     .source = 'a',
     .source_at = 5,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .direction = RUNS_BACK_TO_ZOOKEEPER,
     .verdict = RECONCILE_PUT,
     .kind = O},
    /* the way back with wider filters */
    {.what = "a key that was left out keeps its value",
     .source = 'a',
     .source_at = 5,
     .target = 'b',
     .version = 10,
     .direction = RUNS_BACK,
     .filtered_out = true,
     .is_conflict = true,
     .verdict = RECONCILE_KEEP,
     .kind = L},
    {.what = "... and does not stop the route",
     .source = 'a',
     .source_at = 5,
     .target = 'b',
     .version = 10,
     .direction = RUNS_BACK,
     .filtered_out = true,
     .conflict = CONF_STOP,
     .is_conflict = true,
     .verdict = RECONCILE_KEEP,
     .kind = L},
    {.what = "... but is created if it is missing",
     .source = 'a',
     .source_at = 5,
     .direction = RUNS_BACK,
     .filtered_out = true,
     .verdict = RECONCILE_PUT,
     .kind = O},
    {.what = "... and adopted if it is equal",
     .source = 'a',
     .source_at = 5,
     .target = 'a',
     .version = 10,
     .direction = RUNS_BACK,
     .filtered_out = true,
     .verdict = RECONCILE_ADOPT,
     .kind = O},
    {.what = "... and is listed only once",
     .source = 'a',
     .source_at = 5,
     .target = 'b',
     .version = 10,
     .row = L,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 10,
     .direction = RUNS_BACK,
     .filtered_out = true,
     .verdict = RECONCILE_NOTHING,
     .kind = L},
    {.what = "... until the source changes it",
     .source = 'c',
     .source_at = 6,
     .target = 'b',
     .version = 10,
     .row = L,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 10,
     .direction = RUNS_BACK,
     .filtered_out = true,
     .is_conflict = true,
     .verdict = RECONCILE_PUT,
     .kind = O},
    {.what = "a key that the filters have always passed is overwritten",
     .source = 'a',
     .source_at = 5,
     .target = 'b',
     .version = 10,
     .direction = RUNS_BACK,
     .is_conflict = true,
     .verdict = RECONCILE_PUT,
     .kind = O},
    /* after a switch back */
    {.what = "a removed container",
     .source = 'a',
     .source_at = 5,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .predates_switch = true,
     .was_empty = true,
     .conflict = CONF_STOP,
     .verdict = RECONCILE_PUT,
     .kind = O},
    {.what = "a removed container is no drift to keep",
     .source = 'a',
     .source_at = 5,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .predates_switch = true,
     .was_empty = true,
     .drift = CONF_DRIFT_KEEP,
     .verdict = RECONCILE_PUT,
     .kind = O},
    {.what = "a child has brought the container back",
     .source = 'a',
     .source_at = 5,
     .target = 'b',
     .version = 10,
     .made_parent = true,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .predates_switch = true,
     .was_empty = true,
     .conflict = CONF_STOP,
     .verdict = RECONCILE_PUT,
     .kind = O},
    {.what = "... and the source has deleted it",
     .source_at = 6,
     .target = 'b',
     .version = 10,
     .made_parent = true,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .predates_switch = true,
     .conflict = CONF_STOP,
     .verdict = RECONCILE_DELETE,
     .kind = G},
    {.what = "a client has written the container",
     .source = 'a',
     .source_at = 5,
     .target = 'b',
     .version = 10,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .predates_switch = true,
     .was_empty = true,
     .conflict = CONF_STOP,
     .is_conflict = true,
     .verdict = RECONCILE_STOP,
     .kind = O},
    {.what = "a deleted value is drift",
     .source = 'a',
     .source_at = 5,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .predates_switch = true,
     .conflict = CONF_STOP,
     .is_conflict = true,
     .verdict = RECONCILE_STOP,
     .kind = O},
    {.what = "... also if a child has brought its znode back",
     .source = 'a',
     .source_at = 5,
     .target = 'b',
     .version = 10,
     .made_parent = true,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .predates_switch = true,
     .conflict = CONF_STOP,
     .is_conflict = true,
     .verdict = RECONCILE_STOP,
     .kind = O},
    {.what = "an empty znode of our own is no container",
     .source = 'a',
     .source_at = 5,
     .row = O,
     .row_value = 'a',
     .row_index = 5,
     .row_version = 9,
     .was_empty = true,
     .conflict = CONF_STOP,
     .is_conflict = true,
     .verdict = RECONCILE_STOP,
     .kind = O},
    /* a shared target */
    {.what = "outranked",
     .source = 'a',
     .source_at = 5,
     .target = 'b',
     .version = 9,
     .share = SHARE_OUTRANKED,
     .verdict = RECONCILE_YIELD,
     .kind = Y},
    {.what = "a later route's value is no conflict",
     .source = 'a',
     .source_at = 5,
     .target = 'b',
     .version = 9,
     .conflict = CONF_STOP,
     .share = SHARE_THEIRS,
     .verdict = RECONCILE_PUT,
     .kind = O},
    {.what = "a later route's value outlasts our open put",
     .target = 'b',
     .version = 9,
     .put_intent = 'b',
     .share = SHARE_THEIRS,
     .verdict = RECONCILE_FORGET,
     .kind = G},
    {.what = "a later route keeps what we cannot replace",
     .source = 'a',
     .source_at = 5,
     .target = 'b',
     .version = 9,
     .uncarried = true,
     .share = SHARE_THEIRS,
     .verdict = RECONCILE_QUARANTINE,
     .kind = N},
    {.what = "given up, and deleted",
     .source = 'a',
     .source_at = 5,
     .row = Y,
     .conflict = CONF_TARGET_WINS,
     .share = SHARE_GIVEN_UP,
     .verdict = RECONCILE_PUT,
     .kind = O},
    {.what = "given up, and our source lacks it",
     .target = 'b',
     .version = 9,
     .row = Y,
     .share = SHARE_GIVEN_UP,
     .verdict = RECONCILE_DELETE,
     .kind = G},
    {.what = "given up, and we cannot replace it",
     .source = 'a',
     .source_at = 5,
     .target = 'b',
     .version = 9,
     .uncarried = true,
     .share = SHARE_GIVEN_UP,
     .verdict = RECONCILE_QUARANTINE,
     .kind = S},
    {.what = "delete: all spares a key that another route wants",
     .target = 'b',
     .version = 9,
     .delete_policy = CONF_DELETE_ALL,
     .share = SHARE_WANTED,
     .verdict = RECONCILE_NOTHING,
     .kind = N},
};

static struct kv_hash hash_of(char letter)
{
	return kv_hash(slice_of(&letter, 1));
}

static struct reconcile_out decide(const struct row_case *c)
{
	struct state_row row = {.kind = c->row,
				.source_index = c->row_index,
				.version_a = c->row_version,
				.hash = hash_of(c->row_value)};
	struct state_intent intents[2];
	struct reconcile_in in = {
	    .row = c->row == N ? NULL : &row,
	    .intents = intents,
	    .source_history = c->new_source ? HISTORY_DOUBTED : HISTORY_SAME,
	    .target_history = c->new_target ? HISTORY_REPLACED : HISTORY_SAME,
	    .obstacle = c->uncarried ? OBSTACLE_UNFIT : OBSTACLE_NONE,
	    .share = c->share,
	    .direction = c->direction,
	    .copy_predates_switch = c->predates_switch,
	    .copy_was_empty = c->was_empty,
	    .was_filtered_out = c->filtered_out,
	    .conflict = c->conflict,
	    .delete_policy = c->delete_policy,
	    .drift = c->drift};

	in.source.present = c->source != 0;
	in.source.index = c->source_at;
	in.source.hash = hash_of(c->source);
	in.target.present = c->target != 0;
	in.target.version.a = c->version;
	in.target.hash = hash_of(c->target);
	in.target.is_made_parent = c->made_parent;
	if (c->put_intent != 0) {
		intents[in.n_intents++] =
		    (struct state_intent){.hash = hash_of(c->put_intent)};
	}
	if (c->delete_intent) {
		intents[in.n_intents++] =
		    (struct state_intent){.is_delete = true};
	}
	return reconcile(&in);
}

static void test_table(void **state)
{
	(void)state;
	for (size_t i = 0; i < KV_COUNT(table); i++) {
		const struct row_case *c = &table[i];
		struct reconcile_out out = decide(c);

		assert_non_null(out.reason);
		if (out.verdict != c->verdict ||
		    out.conflict != c->is_conflict || out.row_kind != c->kind) {
			fail_msg("%s: %s%s, row %d; expected %s%s, row %d",
				 c->what, reconcile_verdict_name(out.verdict),
				 out.conflict ? " (conflict)" : "",
				 (int)out.row_kind,
				 reconcile_verdict_name(c->verdict),
				 c->is_conflict ? " (conflict)" : "",
				 (int)c->kind);
		}
	}
}

/* Whatever the input: a write is guarded by what was seen, a conflict has a
 * decision, a foreign key is not touched unless asked for. */
static void check_rules(const struct row_case *c)
{
	struct reconcile_out out = decide(c);
	bool write =
	    out.verdict == RECONCILE_PUT || out.verdict == RECONCILE_DELETE;

	if (write && c->target != 0) {
		assert_int_equal(out.guard, STORE_GUARD_VERSION);
		assert_int_equal(out.expect.a, c->version);
	} else if (write) {
		assert_int_equal(out.guard, STORE_GUARD_ABSENT);
	}
	assert_true(out.conflict == (out.decision != NULL));
	if (out.verdict == RECONCILE_PUT) {
		assert_true(c->source != 0 && !c->uncarried);
	}
	if (out.verdict == RECONCILE_DELETE) {
		assert_true(c->source == 0 && c->target != 0);
		assert_true(c->delete_policy != CONF_DELETE_NEVER);
	}
	if (out.verdict == RECONCILE_DELETE && c->row == N &&
	    c->put_intent == 0) {
		assert_int_equal(c->delete_policy, CONF_DELETE_ALL);
	}
	if (out.verdict == RECONCILE_ADOPT) {
		assert_int_equal(c->source, c->target);
	}
}

static void every_policy(struct row_case c)
{
	for (int conflict = 0; conflict < 3; conflict++) {
		for (int del = 0; del < 3; del++) {
			for (int bits = 0; bits < 16; bits++) {
				c.conflict = (enum conf_conflict)conflict;
				c.delete_policy = (enum conf_delete)del;
				c.drift = (bits & 1) ? CONF_DRIFT_KEEP
						     : CONF_DRIFT_REPAIR;
				c.new_source = bits & 2;
				c.new_target = bits & 4;
				c.put_intent = (bits & 8) ? 'b' : 0;
				check_rules(&c);
			}
		}
	}
}

static void test_rules_everywhere(void **state)
{
	static const char letters[] = {0, 'a', 'b'};

	(void)state;
	for (int s = 0; s < 3; s++) {
		for (int t = 0; t < 3; t++) {
			for (int kind = N; kind <= S; kind++) {
				for (uint64_t at = 4; at <= 6; at++) {
					every_policy((struct row_case){
					    .source = letters[s],
					    .target = letters[t],
					    .source_at = at,
					    .version = 9 + (uint64_t)t,
					    .row = (enum state_row_kind)kind,
					    .row_value = 'a',
					    .row_index = 5,
					    .row_version = 10});
				}
			}
		}
	}
}

/* ---- a pair: both routes look at the same two sides ----------------------*/

static struct reconcile_side side_with(char value, uint64_t version)
{
	struct reconcile_side side = {.present = value != 0, .index = 7};

	side.version.a = version;
	side.hash = hash_of(value);
	return side;
}

/* What the route from `source` to `target` does; `last`: what both had last. */
static struct reconcile_out one_way(char source, char target, char last,
				    bool preferred, enum conf_conflict conflict)
{
	struct state_row row = {.kind = last == 0 ? G : O,
				.source_index = 5,
				.version_a = 3,
				.hash = hash_of(last)};
	struct reconcile_in in = {.row = &row,
				  .pair = preferred ? PAIR_SOURCE_WINS
						    : PAIR_TARGET_WINS,
				  .conflict = conflict,
				  .source = side_with(source, 11),
				  .target = side_with(target, 12)};

	return reconcile(&in);
}

static bool writes(const struct reconcile_out *out)
{
	return out->verdict == RECONCILE_PUT ||
	       out->verdict == RECONCILE_DELETE;
}

static void check_pair(char left, char right, char last)
{
	struct reconcile_out there =
	    one_way(left, right, last, true, CONF_SOURCE_WINS);
	struct reconcile_out back =
	    one_way(right, left, last, false, CONF_SOURCE_WINS);
	bool clash = left != last && right != last;

	if (left == right) {
		assert_false(writes(&there) || writes(&back));
		return;
	}
	/* One of them carries, and it is the side that changed; where both
	 * did, the one that is preferred. Only that is a conflict, once. */
	assert_true(writes(&there) != writes(&back));
	assert_int_equal(writes(&there), left != last);
	assert_int_equal(there.conflict, clash);
	assert_false(back.conflict);
	/* Who has nothing to do although both changed says so. */
	assert_false(there.hand_over);
	assert_int_equal(back.hand_over, clash);
	assert_int_equal(there.verdict == RECONCILE_DELETE,
			 writes(&there) && left == 0);
	there = one_way(left, right, last, true, CONF_STOP);
	back = one_way(right, left, last, false, CONF_STOP);
	assert_int_equal(there.verdict == RECONCILE_STOP, clash);
	assert_int_equal(back.verdict == RECONCILE_STOP, clash);
}

static void test_pair_has_one_decision(void **state)
{
	static const char letters[] = {0, 'a', 'b', 'c'};

	(void)state;
	for (size_t l = 0; l < KV_COUNT(letters); l++) {
		for (size_t r = 0; r < KV_COUNT(letters); r++) {
			for (size_t k = 0; k < KV_COUNT(letters); k++) {
				check_pair(letters[l], letters[r], letters[k]);
			}
		}
	}
}

/* A write of ours landed, nobody heard of it, and the source took it back. */
static void test_pair_after_a_lost_answer(void **state)
{
	struct state_row row = {
	    .kind = O, .source_index = 5, .version_a = 3, .hash = hash_of('a')};
	struct state_intent put = {.hash = hash_of('b')};
	struct reconcile_in in = {.row = &row,
				  .intents = &put,
				  .n_intents = 1,
				  .pair = PAIR_TARGET_WINS,
				  .source = side_with('a', 11),
				  .target = side_with('b', 12)};
	struct reconcile_out out = reconcile(&in);

	(void)state;
	assert_int_equal(out.verdict, RECONCILE_PUT);
	assert_false(out.conflict);
}

/* `left` is a write of the other route's, which heard no answer to it. */
static void test_pair_knows_what_the_other_one_wrote(void **state)
{
	struct state_row row = {
	    .kind = O, .source_index = 5, .version_a = 3, .hash = hash_of('a')};
	struct state_intent put = {.hash = hash_of('b')};
	struct state_intent gone = {.is_delete = true};
	struct reconcile_in in = {.row = &row,
				  .reverse_intents = &put,
				  .n_reverse_intents = 1,
				  .pair = PAIR_SOURCE_WINS,
				  .source = side_with('b', 11),
				  .target = side_with('c', 12)};
	struct reconcile_out out = reconcile(&in);

	(void)state;
	/* Its own side has moved on since: that is newer, whoever wins. */
	assert_int_equal(out.verdict, RECONCILE_NOTHING);
	assert_false(out.conflict);
	in.reverse_intents = &gone;
	in.source = side_with(0, 0);
	in.source.index = 11;
	assert_int_equal(reconcile(&in).verdict, RECONCILE_NOTHING);
	/* Another value is somebody's. */
	in.reverse_intents = &put;
	assert_int_equal(reconcile(&in).verdict, RECONCILE_DELETE);
	/* Both wrote: by preference, once. */
	in.source = side_with('b', 11);
	in.intents = &put;
	in.n_intents = 1;
	put.hash = hash_of('b');
	in.target = side_with('c', 12);
	assert_int_equal(reconcile(&in).verdict, RECONCILE_NOTHING);
}

/* One side was restored from a backup, and is behind what both had last: that
 * is no change of it. The preferred side wins, whichever it is. */
static void test_pair_does_not_trust_a_backup(void **state)
{
	struct state_row row = {
	    .kind = O, .source_index = 5, .version_a = 3, .hash = hash_of('b')};
	struct state_intent put = {.hash = hash_of('b')};
	struct reconcile_in in = {.row = &row,
				  .pair = PAIR_TARGET_WINS,
				  .source_history = HISTORY_REPLACED,
				  .source = side_with('a', 11),
				  .target = side_with('b', 12)};
	struct reconcile_out out = reconcile(&in);

	(void)state;
	assert_int_equal(out.verdict, RECONCILE_NOTHING);
	assert_true(out.hand_over);
	in.pair = PAIR_SOURCE_WINS;
	assert_int_equal(reconcile(&in).verdict, RECONCILE_PUT);
	assert_true(reconcile(&in).conflict);
	/* The backup was made before the key was. */
	in.source = side_with(0, 0);
	in.pair = PAIR_TARGET_WINS;
	assert_int_equal(reconcile(&in).verdict, RECONCILE_NOTHING);
	/* The row was not saved yet when the agent was killed. */
	in.source = side_with('a', 11);
	in.row = NULL;
	in.intents = &put;
	in.n_intents = 1;
	assert_int_equal(reconcile(&in).verdict, RECONCILE_NOTHING);
	/* Of a store that is the known one, who differs has changed. */
	in.source_history = HISTORY_DOUBTED;
	assert_int_equal(reconcile(&in).verdict, RECONCILE_PUT);
}

/* A key that the other route has left to this one. */
static void test_pair_asked(void **state)
{
	struct state_row row = {
	    .kind = O, .source_index = 5, .version_a = 3, .hash = hash_of('a')};
	struct reconcile_in in = {.row = &row,
				  .pair = PAIR_SOURCE_WINS,
				  .source = side_with('a', 5),
				  .target = side_with('b', 12)};
	struct reconcile_out out = reconcile(&in);
	unsigned turns = 0;

	(void)state;
	/* Not asked, the other route's stream tells it. */
	assert_int_equal(out.verdict, RECONCILE_NOTHING);
	assert_false(out.hand_over);
	/* Asked, it goes back: the source is as it was. */
	in.handovers = 1;
	out = reconcile(&in);
	assert_int_equal(out.verdict, RECONCILE_NOTHING);
	assert_true(out.hand_over);
	/* Not for ever, should their rows not be the same fact. */
	while (out.hand_over && turns < 100) {
		in.handovers++;
		turns++;
		out = reconcile(&in);
	}
	assert_int_equal(out.verdict, RECONCILE_PUT);
	assert_true(out.conflict);
	/* One that was read as of an older state goes back, too. */
	in.handovers = 1;
	in.source = side_with('c', 11);
	in.source.index = 4;
	out = reconcile(&in);
	assert_int_equal(out.verdict, RECONCILE_NOTHING);
	assert_true(out.hand_over);
	/* Nor that for ever: the row may speak of a history that is gone. */
	for (turns = 0; out.hand_over && turns < 100; turns++) {
		in.handovers++;
		out = reconcile(&in);
	}
	assert_int_equal(out.verdict, RECONCILE_PUT);
	assert_true(out.conflict);
}

/* No policy deletes or reports a key that the target does not let be read. A
 * copy keeps its row, and so does a key that a write of ours may have put. */
static void test_unreadable_stays(void **state)
{
	struct state_row row = {.kind = STATE_ROW_OWNED, .source_index = 5};
	struct state_intent put = {.source_index = 6, .hash = hash_of('a')};

	(void)state;
	for (int i = 0; i < 12; i++) {
		struct reconcile_in in = {
		    .source = {.index = 7},
		    .target = {.present = true, .unreadable = true, .index = 3},
		    .pair = i % 2 == 1 ? PAIR_SOURCE_WINS : PAIR_NONE,
		    .delete_policy = (enum conf_delete)(i / 2 % 3),
		    .conflict = i < 6 ? CONF_SOURCE_WINS : CONF_STOP};
		struct reconcile_out out = reconcile(&in);

		assert_int_equal(out.verdict, RECONCILE_FOREIGN);
		assert_int_equal(out.row_kind, STATE_ROW_NONE);
		assert_false(out.conflict);

		in.intents = &put;
		in.n_intents = 1;
		assert_int_equal(reconcile(&in).verdict, RECONCILE_QUARANTINE);

		in.n_intents = 0;
		in.row = &row;
		out = reconcile(&in);
		assert_int_equal(out.verdict, RECONCILE_QUARANTINE);
		assert_int_equal(out.row_kind, STATE_ROW_STALE);
		assert_true(out.keeps_row);
		assert_false(out.conflict);
	}
}

/* Consul refuses to read a name whether or not it has the key. A key that it
 * lists does exist. */
static void test_refused_name_is_not_foreign(void **state)
{
	struct reconcile_in in = {
	    .source = {.index = 7},
	    .target = {.present = true, .unreadable = true}};

	(void)state;
	assert_int_equal(reconcile(&in).verdict, RECONCILE_FOREIGN);
	in.is_read_by_name = true;
	assert_int_equal(reconcile(&in).verdict, RECONCILE_NOTHING);
}

/* Whatever version an unreadable copy shows, its row stays. */
static void test_unreadable_is_stale(void **state)
{
	struct state_row row = {.kind = STATE_ROW_OWNED,
				.source_index = 5,
				.version_a = 9,
				.hash = hash_of('a')};
	struct reconcile_in in = {
	    .source = {.present = true, .index = 7},
	    .target = {.present = true, .unreadable = true},
	    .obstacle = OBSTACLE_UNFIT,
	    .row = &row};

	(void)state;
	for (uint64_t version = 0; version < 20; version += 9) {
		in.target.version.a = version;
		assert_int_equal(reconcile(&in).verdict, RECONCILE_QUARANTINE);
		assert_int_equal(reconcile(&in).row_kind, STATE_ROW_STALE);
		assert_true(reconcile(&in).keeps_row);
	}
}

/* `drift: keep` holds for a client's delete while the key was unreadable, but
 * not for a copy that went with a replaced target. */
static void test_drift_while_unreadable(void **state)
{
	struct state_row row = {.kind = STATE_ROW_STALE,
				.source_index = 5,
				.version_a = 9,
				.hash = hash_of('a')};
	struct reconcile_in in = {
	    .source = {.present = true, .index = 5, .hash = hash_of('a')},
	    .drift = CONF_DRIFT_KEEP,
	    .row = &row};

	(void)state;
	assert_int_equal(reconcile(&in).verdict, RECONCILE_KEEP);
	row.version_a = 0;
	assert_int_equal(reconcile(&in).verdict, RECONCILE_PUT);
}

/* A source that says nothing of a key, not even whether it exists: what was
 * mirrored stays, and the row still tells which change of it that was. */
static void test_hidden_source_keeps_the_row(void **state)
{
	struct state_row row = {
	    .kind = STATE_ROW_OWNED, .source_index = 5, .version_a = 3};
	struct reconcile_in in = {
	    .source = {.present = true, .unreadable = true},
	    .target = {.present = true, .version = {3, 0}},
	    .obstacle = OBSTACLE_UNFIT,
	    .row = &row,
	    .delete_policy = CONF_DELETE_ALL};
	struct reconcile_out out;

	(void)state;
	reconcile_keep_index(&in);
	assert_int_equal(in.source.index, 5);
	out = reconcile(&in);
	assert_int_equal(out.verdict, RECONCILE_QUARANTINE);
	assert_int_equal(out.row_kind, STATE_ROW_STALE);
	/* An index of another history says nothing. */
	in.source.index = 0;
	in.source_history = HISTORY_DOUBTED;
	reconcile_keep_index(&in);
	assert_int_equal(in.source.index, 0);
	assert_int_equal(reconcile(&in).verdict, RECONCILE_QUARANTINE);
	/* One that is told stands. */
	in.source.index = 9;
	in.source_history = HISTORY_SAME;
	reconcile_keep_index(&in);
	assert_int_equal(in.source.index, 9);
}

/* The source has 'a', and the target 'b' on another client's lease. */
static void test_file_spares_clients(void **state)
{
	static const struct {
		bool file, pair, absent, unleased;
		enum state_row_kind row;
		enum conf_conflict conflict;
		enum reconcile_verdict verdict;
		bool spared;
	} cases[] = {
	    {.verdict = RECONCILE_PUT},
	    {.file = true, .verdict = RECONCILE_FOREIGN, .spared = true},
	    {.file = true,
	     .row = O,
	     .verdict = RECONCILE_FOREIGN,
	     .spared = true},
	    {.file = true,
	     .row = S,
	     .verdict = RECONCILE_FOREIGN,
	     .spared = true},
	    {.file = true,
	     .row = Y,
	     .verdict = RECONCILE_FOREIGN,
	     .spared = true},
	    {.file = true, .unleased = true, .verdict = RECONCILE_PUT},
	    {.file = true,
	     .row = Y,
	     .unleased = true,
	     .verdict = RECONCILE_PUT},
	    {.file = true, .pair = true, .verdict = RECONCILE_PUT},
	    {.file = true, .absent = true, .verdict = RECONCILE_DELETE},
	    {.file = true,
	     .conflict = CONF_TARGET_WINS,
	     .verdict = RECONCILE_YIELD},
	    {.file = true, .conflict = CONF_STOP, .verdict = RECONCILE_STOP},
	};

	(void)state;
	for (size_t i = 0; i < KV_COUNT(cases); i++) {
		struct state_row row = {.kind = cases[i].row,
					.source_index = 5,
					.version_a = 3,
					.hash = hash_of('a')};
		struct reconcile_in in = {
		    .source = side_with(cases[i].absent ? 0 : 'a', 11),
		    .target = side_with('b', 12),
		    .row = &row,
		    .spares_clients = cases[i].file,
		    .pair = cases[i].pair ? PAIR_SOURCE_WINS : PAIR_NONE,
		    .conflict = cases[i].conflict,
		    .delete_policy = CONF_DELETE_ALL};
		struct reconcile_out out;

		in.target.other_lease = !cases[i].unleased;
		out = reconcile(&in);
		assert_int_equal(out.verdict, cases[i].verdict);
		assert_int_equal(out.spared, cases[i].spared);
		assert_true(!out.spared ||
			    (out.row_kind == Y && !out.conflict));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_pair_has_one_decision),
	    cmocka_unit_test(test_pair_after_a_lost_answer),
	    cmocka_unit_test(test_pair_knows_what_the_other_one_wrote),
	    cmocka_unit_test(test_pair_does_not_trust_a_backup),
	    cmocka_unit_test(test_pair_asked),
	    cmocka_unit_test(test_unreadable_stays),
	    cmocka_unit_test(test_refused_name_is_not_foreign),
	    cmocka_unit_test(test_unreadable_is_stale),
	    cmocka_unit_test(test_drift_while_unreadable),
	    cmocka_unit_test(test_hidden_source_keeps_the_row),
	    cmocka_unit_test(test_file_spares_clients),
	    cmocka_unit_test(test_table),
	    cmocka_unit_test(test_rules_everywhere),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
