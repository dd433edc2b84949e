/* flapping.c: detects an address that alternates between different stores. */
#include "agent/rules/identity/flapping.h"

#define FIRST_WAIT_MS ((uint64_t)30000)
#define LONGEST_WAIT_MS ((uint64_t)3600 * 1000)

uint64_t flapping_wait_ms(const struct flapping *f)
{
	return KV_MIN(FIRST_WAIT_MS << 2 * KV_MIN(f->returns, 4U),
		      LONGEST_WAIT_MS);
}

static bool is_former(const uint64_t former[FLAPPING_FORMER], uint64_t identity)
{
	for (size_t i = 0; i < FLAPPING_FORMER; i++) {
		if (former[i] == identity) {
			return identity != 0;
		}
	}
	return false;
}

/* The store `known` is replaced by `reported`. */
static void note_replaced(uint64_t former[FLAPPING_FORMER], uint64_t known,
			  uint64_t reported)
{
	uint64_t kept[FLAPPING_FORMER] = {known};
	size_t n = known != 0;

	for (size_t i = 0; i < FLAPPING_FORMER && n < FLAPPING_FORMER; i++) {
		if (former[i] != known && former[i] != reported) {
			kept[n++] = former[i];
		}
	}
	for (size_t i = 0; i < FLAPPING_FORMER; i++) {
		former[i] = kept[i];
	}
}

bool flapping_allows(struct flapping *f, uint64_t former[FLAPPING_FORMER],
		     uint64_t known, uint64_t reported, uint64_t now_ms)
{
	if (reported != f->seen) {
		f->seen = reported;
		f->since_ms = now_ms;
		f->accepted = 0;
	}
	if (reported != known && reported != f->accepted &&
	    is_former(former, reported)) {
		f->is_trouble = true;
	}
	if (f->is_trouble) {
		if (now_ms - f->since_ms < flapping_wait_ms(f)) {
			return false;
		}
		f->is_trouble = false;
		f->accepted = reported;
		f->returns++;
	}
	if (reported != 0 && reported != known) {
		note_replaced(former, known, reported);
	}
	return true;
}
