/* verify.h: compares both stores of a route while it follows the source, in
 * flat memory. What the route has not copied yet is no difference.
 *
 *   diff --> a few keys differ: suspects
 *     ^        |
 *     |        v
 *     |      wait until the route has copied what was read of them at the
 *     |      source --> read the target --> read the source again
 *     |        ^                                       |
 *     |        `--- a side has changed meanwhile <-----+--> equal: forget it
 *     |                                                `--> still different
 *   verify_go_on <-- the owner saves the part <-- part()
 *
 * The source had the same value all the time, and the route had copied it
 * before the target was read. So the target should have had it. (An absent key
 * takes more rounds.)
 *
 * In a pair, a change at the target is copied back to the source. There the
 * other route has to pass the target's index, too, before the source is read
 * again.
 *
 * Each part also updates the list of foreign keys (foreign.h).
 */
#ifndef KV_VERIFY_H
#define KV_VERIFY_H

#include "agent/context/env.h"
#include "agent/read/diff.h"

struct verify;

/* What was compared since the last part. Valid during the call. */
struct verify_part {
	struct slice upto; /* the last key; empty: the end was reached */
	bool can_begin;	   /* another verify can begin after it */
	uint64_t keys;	   /* compared since verify_open */
	/* Keys that differ, or that cannot be read and are in no list. Where
	 * the source lacks one, but the ledger has a row of it with an index
	 * above source_at, it had come back: leave it out.
	 */
	const struct diff_entry *found;
	size_t n;
};

struct verify_params {
	struct route_env *env;
	struct slice after; /* begin after this key; it is copied */
	uint64_t step;	    /* the most keys of a part */
	/* Has the route copied everything up to this index of its source?
	 * `hurry`: if not, it is worth asking a silent watch how far it is. */
	bool (*passed)(void *ctx, uint64_t index, bool hurry);
	/* In a pair: has the other route copied everything up to this index of
	 * the target? */
	bool (*passed_back)(void *ctx, uint64_t index, bool hurry);
	/* Compares nothing more until verify_again, or verify_go_on, which may
	 * not be called from here. */
	void (*part)(void *ctx, const struct verify_part *part);
	/* It cannot go on. Call verify_close. */
	void (*failed)(void *ctx, const struct kv_err *err);
	void *ctx;
};

/* Starts; part() is called later. */
struct verify *verify_open(const struct verify_params *p) KV_MUSTCHECK;
/* Goes on with the next part. Not after the last one. */
void verify_go_on(struct verify *v);
/* Reads what part() has reported once more, and calls part() again. */
void verify_again(struct verify *v);
/* Call this when the route has copied something: passed() may say something
 * else. */
void verify_moved(struct verify *v);
/* How far it is. */
void verify_progress(const struct verify *v, struct merge_progress *out);
/* Cancels what is outstanding. `closed` is called later, when `v` is freed. */
void verify_close(struct verify *v, void (*closed)(void *ctx), void *ctx);

#endif /* KV_VERIFY_H */
