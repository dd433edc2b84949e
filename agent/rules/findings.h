/* findings.h: everything that will not be the same at a target as at its
 * source. `inspect`, a dry run, `cutover` and `failover` all report these. A
 * finding of a kind that blocks aborts a cutover, unless the command accepts
 * differences. */
#ifndef KV_FINDINGS_H
#define KV_FINDINGS_H

#include "store/base/slice.h"
#include "store/base/status.h"

/* Name, name in JSON, and whether it blocks. */
/* clang-format off */
#define FINDING_MAP(X) \
	X(EMPTY,        "empty",           true) \
	X(LEFT_OUT,     "left_out",        true) \
	X(RIGHTS,       "rights",          true) \
	X(UNMIRRORED,   "not_mirrored",    true) \
	X(DIFFERENT,    "different",       true) \
	X(COUNTERS,     "counters_behind", true) \
	X(OTHER_PRIMARY, "other_primary",  false) \
	X(LEFT_BEHIND,  "left_behind",     false) \
	X(SHARED_TARGET, "shared_target",  false) \
	X(SAME_SOURCE,  "same_source",     false) \
	X(FEEDER,       "feeder",          false) \
	X(NO_REJOIN,    "no_rejoin",       false) \
	X(LEASES,       "leases",          false) \
	X(REVISION,     "revision",        false) \
	X(EXCLUDED,     "excluded",        false) \
	X(IGNORED,      "ignored",         false) \
	X(FOREIGN,      "foreign",         false) \
	X(EXPIRED,      "expired",         false) \
	X(STALE,        "stale",           false) \
	X(UNFIT,        "only_copy",       false) \
	X(DROPPED,      "dropped",         false) \
	X(COUNTERS_LOST, "counters_lost",  false) \
	X(PATTERN,      "pattern",         false) \
	X(HIDDEN,       "hidden",          false) \
	X(RENAMED,      "renamed",         false) \
	X(SPACE,        "space",           false) \
	X(CONFLICT,     "conflict",        false) \
	X(TOO_LARGE,    "too_large",       true) \
	X(BAD_NAME,     "bad_name",        true) \
	X(OMITTED,      "not_included",    true) \
	X(PREFIX_VALUE, "prefix_value",    true) \
	X(OCCUPIED,     "occupied",        true) \
	X(DOUBLED,      "doubled_slash",   true) \
	X(UNLISTED,     "unlisted",        true) \
	X(UNREADABLE,   "unreadable",      true)
/* clang-format on */

enum finding_kind {
#define X(name, text, blocks) FINDING_##name,
	FINDING_MAP(X)
#undef X
	    FINDING_KINDS
};

struct finding {
	uint64_t n; /* keys; 1 if it is not about keys; 0: none */
	char example[SLICE_PRINT_MAX];	/* the first key, or "" */
	char text[3 * KV_ERR_TEXT_MAX]; /* what it means, and what to do */
	/* A short sentence that replaces the text on a terminal, or "". */
	char brief[256];
};

const char *finding_name(enum finding_kind kind);
bool finding_blocks(enum finding_kind kind);
void finding_add_key(struct finding *f, struct slice key);

#endif /* KV_FINDINGS_H */
