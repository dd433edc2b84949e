/* fuse.c: protects the target from a source that lost its keys. */
#include "agent/rules/fuse.h"

#include <inttypes.h>
#include <stdio.h>

#include "store/base/text/shown.h"

#define FUSE_PERCENT 20
#define FUSE_COUNT 50
#define FUSE_ALL_OF 10
/* After a wipe, applications soon create some parents and defaults again. */
#define FUSE_WIPED_PERCENT 80

/* Is `part` more than `percent` % of `whole`? Cannot overflow for numbers of
 * keys. */
static bool exceeds(uint64_t part, uint64_t percent, uint64_t whole)
{
	return part * 100 > percent * whole;
}

/* The mirrored keys before some went missing. Keys that the source has gained
 * since then say nothing about what it has lost. */
static uint64_t keys_before(const struct fuse_in *in)
{
	return in->hold.keys == 0 ? in->ledger
				  : KV_MIN(in->hold.keys, in->ledger);
}

bool fuse_has_lost_data(const struct state_hold *hold)
{
	return hold->replaced || hold->cause == STATE_HOLD_EMPTY;
}

static bool lacks_every_key(const struct fuse_in *in)
{
	return in->deletes + in->ignored >= keys_before(in);
}

/* The deletes that the limit ignores. A percentage ignores none, because
 * directories are also part of its whole. */
static uint64_t exempt_deletes(const struct fuse_in *in)
{
	if (in->rule.kind != CONF_FUSE_COUNT || fuse_has_lost_data(&in->hold) ||
	    exceeds(in->deletes + in->ignored, FUSE_WIPED_PERCENT,
		    keys_before(in))) {
		return 0;
	}
	return KV_MIN(in->directories, in->deletes);
}

/* `recent`: how many deletes of the last hour count as well. */
static bool are_too_many(const struct fuse_in *in, uint64_t recent)
{
	uint64_t mirrored = in->deletes + recent;
	uint64_t all = mirrored + in->foreign;
	uint64_t least = in->hold.replaced && in->deletes > 0 ? 0 : FUSE_COUNT;

	switch (in->rule.kind) {
	case CONF_FUSE_COUNT:
		return all - exempt_deletes(in) > in->rule.n;
	case CONF_FUSE_PERCENT:
		return exceeds(all, in->rule.n,
			       in->ledger + in->foreign + recent);
	case CONF_FUSE_DEFAULT:
	default:
		if (in->deletes >= FUSE_ALL_OF && lacks_every_key(in)) {
			return true;
		}
		return mirrored > least && exceeds(mirrored, FUSE_PERCENT,
						   keys_before(in) + recent);
	}
}

/* Is the rule more generous than any under which the deletes have waited? Then
 * a person has chosen it for them. */
static bool is_raised(const struct fuse_in *in)
{
	switch (in->rule.kind) {
	case CONF_FUSE_COUNT:
		return in->rule.n >= in->hold.needs_count;
	case CONF_FUSE_PERCENT:
		return in->rule.n >= in->hold.needs_percent;
	case CONF_FUSE_DEFAULT:
	default:
		return false;
	}
}

void fuse_remember(struct state_hold *hold, enum state_hold_cause cause,
		   struct conf_max_delete rule)
{
	if (cause == STATE_HOLD_NONE || cause == STATE_HOLD_HOUR) {
		return;
	}
	hold->cause = KV_MAX(hold->cause, (uint64_t)cause);
	if (rule.kind == CONF_FUSE_COUNT) {
		hold->needs_count = KV_MAX(hold->needs_count, rule.n + 1);
	} else if (rule.kind == CONF_FUSE_PERCENT) {
		hold->needs_percent = KV_MAX(hold->needs_percent, rule.n + 1);
	}
}

/* "60 foreign keys" after the text `before`. Empty if there are none. */
static const char *foreign_text(const struct fuse_in *in, const char *before,
				char text[96])
{
	text[0] = '\0';
	if (in->foreign > 0) {
		(void)snprintf(text, 96, "%s%" PRIu64 " foreign key%s", before,
			       in->foreign, in->foreign == 1 ? "" : "s");
	}
	return text;
}

/* After a wipe or a restore, new keys would only hide how much was lost.
 * Otherwise the absent keys may be new ones themselves. */
static uint64_t keys_shown(const struct fuse_in *in)
{
	if (fuse_has_lost_data(&in->hold) && in->deletes <= keys_before(in)) {
		return keys_before(in);
	}
	return KV_MAX(in->ledger, in->deletes);
}

/* "3 of 5 mirrored keys and 60 foreign keys". The number of all keys at the
 * target is not known, since the route may leave some out. */
static const char *missing_text(const struct fuse_in *in, char text[160])
{
	uint64_t keys = keys_shown(in);
	char foreign[96];

	if (in->deletes == 0) {
		(void)snprintf(text, 160, "%" PRIu64 " of the target's keys",
			       in->foreign);
	} else {
		(void)snprintf(text, 160,
			       "%" PRIu64 " of %" PRIu64 " mirrored %s%s",
			       in->deletes, keys, plural(keys, "key", "keys"),
			       foreign_text(in, " and ", foreign));
	}
	return text;
}

static const char *recent_text(const struct fuse_in *in, char text[64])
{
	if (in->recent == 0) {
		return "";
	}
	(void)snprintf(text, 64, " (%" PRIu64 " more deleted in the last hour)",
		       in->recent);
	return text;
}

static const char *exempt_text(const struct fuse_in *in, char text[96])
{
	uint64_t n = exempt_deletes(in);

	if (n == 0) {
		return "";
	}
	(void)snprintf(text, 96, ", including %" PRIu64 " %s not count", n,
		       plural(n, "directory that does", "directories that do"));
	return text;
}

static bool is_off(const struct fuse_in *in)
{
	return in->rule.kind == CONF_FUSE_PERCENT && in->rule.n >= 100;
}

/* A key that came back with a restore may be somebody else's, so it waits for
 * `ctl release` even without a fuse. A single pass between two URIs has no
 * other way to be released than --max-delete. */
static bool outlasts_fuse(const struct fuse_in *in)
{
	return in->hold.cause == STATE_HOLD_REVIVED &&
	       (in->follows || in->is_from_file);
}

/* A value of `max_delete` that lets these deletes pass. */
static const char *enough_text(const struct fuse_in *in, char text[24])
{
	uint64_t all = in->deletes - exempt_deletes(in) + in->foreign +
		       KV_MAX(in->recent, in->recent_all);

	if (in->source_empty) {
		return "100%";
	}
	/* A busy source deletes more keys until the next scheduled pass. */
	if (in->is_from_file) {
		all *= 2;
	}
	(void)snprintf(text, 24, "%" PRIu64, KV_MAX(all, in->hold.needs_count));
	return text;
}

/* What a person can do after a single pass. */
static const char *advice(const struct fuse_in *in, enum state_hold_cause cause,
			  char text[KV_ERR_TEXT_MAX])
{
	char enough[24];

	if (in->is_from_file) {
		(void)snprintf(text, KV_ERR_TEXT_MAX,
			       "check the source, or allow them by setting "
			       "`max_delete: %s` for %s",
			       enough_text(in, enough),
			       cause == STATE_HOLD_HOUR ? "an hour"
							: "one pass");
	} else {
		(void)snprintf(
		    text, KV_ERR_TEXT_MAX,
		    "check the source, or allow them with --max-delete %s",
		    enough_text(in, enough));
	}
	return text;
}

static void explain(const struct fuse_in *in, enum state_hold_cause cause,
		    char *reason, size_t cap)
{
	char what[400], foreign[96], recent[64], missing[160], exempt[96],
	    how[KV_ERR_TEXT_MAX];

	if (in->source_empty) {
		(void)snprintf(
		    what, sizeof what,
		    "the source is empty, and %" PRIu64
		    " %s mirrored from it%s",
		    in->ledger, plural(in->ledger, "key was", "keys were"),
		    foreign_text(in,
				 in->is_from_file
				     ? ", and `delete: all` would remove "
				     : ", and --delete all would remove ",
				 foreign));
	} else if (cause == STATE_HOLD_REVIVED) {
		(void)snprintf(what, sizeof what,
			       "the target was restored, and deleted keys have "
			       "reappeared there: the source lacks %" PRIu64
			       " of its keys",
			       in->deletes + in->foreign);
	} else if (cause == STATE_HOLD_EMPTY) {
		(void)snprintf(what, sizeof what,
			       "the source was empty, and still lacks %s",
			       missing_text(in, missing));
	} else {
		(void)snprintf(
		    what, sizeof what, "%s%s %s absent at the source%s%s",
		    in->hold.replaced
			? "the source was replaced or rolled back, and "
			: "",
		    missing_text(in, missing),
		    plural(in->deletes + in->foreign, "is", "are"),
		    exempt_text(in, exempt), recent_text(in, recent));
	}
	if (in->follows) { /* its status lists the ways out */
		(void)snprintf(reason, cap, "%s; the deletes are held", what);
	} else {
		(void)snprintf(reason, cap, "%s; the deletes are held: %s",
			       what, advice(in, cause, how));
	}
}

enum state_hold_cause fuse_judge(const struct fuse_in *in, char *reason,
				 size_t cap)
{
	enum state_hold_cause was = (enum state_hold_cause)in->hold.cause;
	enum state_hold_cause cause = STATE_HOLD_NONE;

	if (in->deletes + in->foreign == 0 ||
	    (is_off(in) && !outlasts_fuse(in))) {
		return STATE_HOLD_NONE;
	}
	if (in->source_empty) {
		cause = STATE_HOLD_EMPTY;
	} else if (are_too_many(in, 0)) {
		cause = STATE_HOLD_MANY;
	} else if (are_too_many(in, in->recent)) {
		cause = STATE_HOLD_HOUR;
	}
	if (cause != STATE_HOLD_NONE || !is_raised(in)) {
		cause = KV_MAX(cause, was);
	}
	if (cause != STATE_HOLD_NONE) {
		explain(in, cause, reason, cap);
	}
	return cause;
}

/* Moves the slots on to the present. */
static void move_slots(struct state_fuse *fuse, uint64_t now)
{
	uint64_t slots;

	/* The clock was set back. All deletes that count now are kept for
	 * another hour; otherwise they would count until the clock has caught
	 * up. */
	if (fuse->since_ms == 0 || now < fuse->since_ms) {
		fuse->since_ms = now;
	}
	slots = (now - fuse->since_ms) / FUSE_SLOT_MS;
	fuse->since_ms += slots * FUSE_SLOT_MS;
	for (slots = KV_MIN(slots, STATE_FUSE_OLDER + 1); slots > 0; slots--) {
		for (size_t i = STATE_FUSE_OLDER - 1; i > 0; i--) {
			fuse->older[i] = fuse->older[i - 1];
		}
		fuse->older[0] = fuse->deletes;
		fuse->deletes = 0;
		memmove(&fuse->peaks[1], &fuse->peaks[0],
			STATE_FUSE_OLDER * sizeof fuse->peaks[0]);
		fuse->peaks[0] = 0;
	}
}

uint64_t fuse_recent(struct state_fuse *fuse, uint64_t now)
{
	uint64_t sum;

	move_slots(fuse, now);
	sum = fuse->deletes;
	for (size_t i = 0; i < STATE_FUSE_OLDER; i++) {
		sum += fuse->older[i];
	}
	return sum;
}

uint64_t fuse_recent_net(struct state_fuse *fuse, uint64_t now, uint64_t keys)
{
	uint64_t recent = fuse_recent(fuse, now), peak = keys;

	for (size_t i = 0; i < KV_COUNT(fuse->peaks); i++) {
		peak = KV_MAX(peak, fuse->peaks[i]);
	}
	return KV_MIN(recent, peak - keys);
}

void fuse_note_keys(struct state_fuse *fuse, uint64_t now, uint64_t keys)
{
	move_slots(fuse, now);
	fuse->peaks[0] = KV_MAX(fuse->peaks[0], keys);
}

void fuse_count(struct state_fuse *fuse, uint64_t now)
{
	move_slots(fuse, now);
	fuse->deletes++;
}

void fuse_excuse(struct state_fuse *fuse)
{
	for (size_t i = 0; i < KV_COUNT(fuse->peaks); i++) {
		if (fuse->peaks[i] > 0) {
			fuse->peaks[i]--;
		}
	}
}
