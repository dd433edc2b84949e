/* checkpoint_text.c: prints and parses the part of a checkpoint that has no
 * columns of its own.
 *
 * The counters are saved as one text, "puts=1 deletes=2 ...", and read by their
 * names. So counters can be added or removed without another schema. The
 * source's run, the hold, the replaced values, the doubt and the dropped
 * attributes follow them; a version that does not know these ignores them. The
 * text ends with "example KEY", where every version stops reading numbers. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "state/state_int.h"

#define EXAMPLE "example "
#define PEAK "peak_" /* and a place in fuse.peaks */

/* The values of "keeps_drift". Versions before 0.9 take both for the first. */
enum { FOR_SETTINGS = 1, FOR_REPLAY = 2 };

/* The members of struct state_hold. Each is saved as hold_NAME unless it is 0.
 */
/* clang-format off */
#define HOLD_MAP(X) \
	X(known) X(reconciling) X(keys) X(replaced) X(cause) \
	X(needs_count) X(needs_percent) X(began_ms) X(saved)
/* clang-format on */
#define HOLD_NUMBERS (sizeof(struct state_hold) / sizeof(uint64_t))
/* Likewise, those of struct state_replaced, as replaced_NAME. */
#define REPLACED_MAP(X) \
	X(values)       \
	X(file_ms)      \
	X(file_values)  \
	X(rollback_ms) X(earlier_history) X(rollback_from_ms)
#define REPLACED_NUMBERS (sizeof(struct state_replaced) / sizeof(uint64_t))
/* Likewise, those of struct state_doubt, as doubt_NAME. */
#define DOUBT_MAP(X)        \
	X(known)            \
	X(cause)            \
	X(hold)             \
	X(overwrites)       \
	X(deletes)          \
	X(released)         \
	X(mark)             \
	X(mark_ms)          \
	X(mark_is_record)   \
	X(accepted_mark)    \
	X(accepted_mark_ms) \
	X(source) X(source_index) X(accepted_source) X(forgotten)
#define DOUBT_NUMBERS (sizeof(struct state_doubt) / sizeof(uint64_t))
/* The names of state_checkpoint.former, each with its place. */
#define FORMER_MAP(X)           \
	X(former_source, 0, 0)  \
	X(earlier_source, 0, 1) \
	X(former_target, 1, 0) X(earlier_target, 1, 1)

#define X(name, help) +sizeof(#name) + 22
static_assert(COUNTERS_MAX >
		  1 STATE_COUNTER_MAP(X) +
		      (5 + HOLD_NUMBERS) * (sizeof "hold_needs_percent" + 22) +
		      REPLACED_NUMBERS *
			  (sizeof "replaced_rollback_from_ms" + 22) +
		      DOUBT_NUMBERS * (sizeof "doubt_accepted_mark_ms" + 22) +
		      2 * STATE_FORMER * (sizeof "earlier_source" + 22) +
		      (1 + STATE_FUSE_OLDER) * (sizeof PEAK + 23) +
		      sizeof EXAMPLE + SLICE_PRINT_MAX,
	      "the counters fit");
#undef X

static char *print_peaks(const struct state_checkpoint *cp, char *p)
{
	for (size_t i = 0; i < KV_COUNT(cp->fuse.peaks); i++) {
		if (cp->fuse.peaks[i] != 0) {
			p += sprintf(p, PEAK "%zu=%" PRIu64 " ", i,
				     cp->fuse.peaks[i]);
		}
	}
	return p;
}

static void set_peak(struct state_checkpoint *cp, struct slice name,
		     uint64_t value)
{
	size_t i;

	if (name.n != strlen(PEAK) + 1 ||
	    !slice_starts(name, slice_str(PEAK))) {
		return;
	}
	i = (size_t)name.p[name.n - 1] - '0';
	if (i < KV_COUNT(cp->fuse.peaks)) {
		cp->fuse.peaks[i] = value;
	}
}

void counters_print(const struct state_checkpoint *cp, char text[COUNTERS_MAX])
{
	const struct state_dropped *d = &cp->dropped;
	char *p = text;

#define X(name, help) p += sprintf(p, #name "=%" PRIu64 " ", cp->counters.name);
	STATE_COUNTER_MAP(X)
#undef X
	if (cp->source_run != 0) {
		p += sprintf(p, "source_run=%" PRIu64 " ", cp->source_run);
	}
#define X(name)                                                                \
	if (cp->hold.name != 0) {                                              \
		p += sprintf(p, "hold_" #name "=%" PRIu64 " ", cp->hold.name); \
	}
	HOLD_MAP(X)
#undef X
#define X(name)                                                    \
	if (cp->replaced.name != 0) {                              \
		p += sprintf(p, "replaced_" #name "=%" PRIu64 " ", \
			     cp->replaced.name);                   \
	}
	REPLACED_MAP(X)
#undef X
#define X(name)                                                 \
	if (cp->doubt.name != 0) {                              \
		p += sprintf(p, "doubt_" #name "=%" PRIu64 " ", \
			     cp->doubt.name);                   \
	}
	DOUBT_MAP(X)
#undef X
#define X(name, side, age)                                                     \
	if (cp->former[side][age] != 0) {                                      \
		p += sprintf(p, #name "=%" PRIu64 " ", cp->former[side][age]); \
	}
	FORMER_MAP(X)
#undef X
	p = print_peaks(cp, p);
	if (cp->is_settings_pass && !cp->complete) {
		p += sprintf(p, "keeps_drift=%d ",
			     cp->replaces_replay ? FOR_REPLAY : FOR_SETTINGS);
	}
	if (d->counted) {
		p += sprintf(p, "dropped=%" PRIu64 " ", d->n);
	}
	if (d->n > 0) {
		p += sprintf(p,
			     "dropped_more=%d dropped_attr=%" PRIu64 " " EXAMPLE
			     "%s ",
			     d->at_least, d->attr, d->key);
	}
	p[p > text ? -1 : 0] = '\0';
}

static void counter_set(struct state_checkpoint *cp, const char *name, size_t n,
			uint64_t value)
{
	struct slice given = slice_of(name, n);

	if (slice_eq(given, slice_str("source_run"))) {
		cp->source_run = value;
	} else if (slice_eq(given, slice_str("keeps_drift"))) {
		cp->is_settings_pass = value != 0;
		cp->replaces_replay = value == FOR_REPLAY;
	} else if (slice_eq(given, slice_str("dropped"))) {
		cp->dropped.counted = true;
		cp->dropped.n = value;
	} else if (slice_eq(given, slice_str("dropped_more"))) {
		cp->dropped.at_least = value != 0;
	} else if (slice_eq(given, slice_str("dropped_attr"))) {
		cp->dropped.attr = value;
	}
	set_peak(cp, given, value);

#define X(member, help)                            \
	if (slice_eq(given, slice_str(#member))) { \
		cp->counters.member = value;       \
		return;                            \
	}
	STATE_COUNTER_MAP(X)
#undef X
#define X(member)                                          \
	if (slice_eq(given, slice_str("hold_" #member))) { \
		cp->hold.member = value;                   \
	}
	HOLD_MAP(X)
#undef X
#define X(member)                                              \
	if (slice_eq(given, slice_str("replaced_" #member))) { \
		cp->replaced.member = value;                   \
	}
	REPLACED_MAP(X)
#undef X
#define X(member)                                           \
	if (slice_eq(given, slice_str("doubt_" #member))) { \
		cp->doubt.member = value;                   \
	}
	DOUBT_MAP(X)
#undef X
#define X(name, side, age)                       \
	if (slice_eq(given, slice_str(#name))) { \
		cp->former[side][age] = value;   \
	}
	FORMER_MAP(X)
#undef X
}

void counters_parse(const char *text, struct state_checkpoint *cp)
{
	while (*text != '\0') {
		size_t n = strcspn(text, "= ");
		char *end;

		if (strncmp(text, EXAMPLE, strlen(EXAMPLE)) == 0) {
			(void)snprintf(cp->dropped.key, sizeof cp->dropped.key,
				       "%s", text + strlen(EXAMPLE));
		}
		if (text[n] != '=') {
			return;
		}
		counter_set(cp, text, n, strtoull(text + n + 1, &end, 10));
		text = end + (*end == ' ' ? 1 : 0);
	}
}
