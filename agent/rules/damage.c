/* damage.c: decides from a sample whether the target has lost data. */
#include "agent/rules/damage.h"

#include "store/base/base.h"

static bool is_present(const struct damage_key *k)
{
	return k->finding != DAMAGE_KEY_UNKNOWN &&
	       k->finding != DAMAGE_KEY_MISSING;
}

/* Counts the keys with this finding that were written at `from` or later. */
static size_t count(const struct damage_sample *s, enum damage_finding finding,
		    uint64_t from)
{
	size_t n = 0;

	for (size_t i = 0; i < s->n; i++) {
		if (s->keys[i].finding == finding &&
		    s->keys[i].written >= from) {
			n++;
		}
	}
	return n;
}

/* The first write that may have been undone since the last good check. 0: any
 * write may. */
static uint64_t first_unproven(const struct damage_sample *s)
{
	uint64_t first = 0;

	for (size_t i = 0; i < s->n; i++) {
		const struct damage_key *k = &s->keys[i];

		if (k->finding == DAMAGE_KEY_INTACT &&
		    k->written <= s->checked_to) {
			first = KV_MAX(first, k->written + 1);
		}
	}
	return first;
}

/* When the oldest key that the target still has was written; UINT64_MAX: it has
 * none. */
static uint64_t oldest_present(const struct damage_sample *s)
{
	uint64_t oldest = UINT64_MAX;

	for (size_t i = 0; i < s->n; i++) {
		if (is_present(&s->keys[i])) {
			oldest = KV_MIN(oldest, s->keys[i].written);
		}
	}
	return oldest;
}

/* Are the findings more than a person's edit of a key or two? */
static bool looks_restored(const struct damage_sample *s, uint64_t from)
{
	size_t missing = count(s, DAMAGE_KEY_MISSING, from);
	size_t lost = missing + count(s, DAMAGE_KEY_CHANGED, from);

	if (lost == 0) {
		return false;
	}
	/* An import also writes the keys whose values have not changed. */
	if (count(s, DAMAGE_KEY_REWRITTEN, from) > 0) {
		return true;
	}
	missing += s->met_missing;
	lost += s->met_missing + s->met_changed;
	return missing >= 2 || lost >= DAMAGE_ENOUGH_LOST;
}

/* In a tiny mirror, half of the keys may still be a person's edit. */
static bool has_lost_half(const struct damage_sample *s)
{
	return s->spaced_missing >= DAMAGE_ENOUGH_LOST &&
	       2 * s->spaced_missing >= s->spaced;
}

enum damage_verdict damage_judge(const struct damage_sample *s)
{
	uint64_t from = first_unproven(s);
	uint64_t oldest = oldest_present(s);
	size_t oldest_missing = count(s, DAMAGE_KEY_MISSING, 0) -
				count(s, DAMAGE_KEY_MISSING, oldest);

	if (count(s, DAMAGE_KEY_OLDER, 0) > 0) {
		return DAMAGE_WENT_BACK;
	}
	if (oldest_missing >= DAMAGE_ENOUGH_MISSING) {
		/* A process that has just started takes all writes as checked,
		 * although its predecessor may have written after a wipe. */
		return from == 0 ? DAMAGE_EMPTIED : DAMAGE_POSSIBLE;
	}
	if (oldest_missing > 0 && oldest == UINT64_MAX) {
		return DAMAGE_POSSIBLE; /* all keys of a small mirror */
	}
	if (looks_restored(s, from) || has_lost_half(s)) {
		return DAMAGE_POSSIBLE;
	}
	return DAMAGE_NONE;
}
