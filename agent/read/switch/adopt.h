/* adopt.h: a pass over both stores that writes to neither. It makes the ledger
 * of a route that is to take over from the route of the other direction: see
 * agent/cutover/cutover.h.
 *
 *                 what both stores have of a key
 *   equal                    its row is saved: the key is mirrored
 *   only the source has it   left alone until the source changes it
 *   only the target has it   listed as foreign
 *   they differ              left alone, too
 *
 * On the way back, the source may have keys that the target lacks: somebody
 * wrote them after the first switch, or the filter excluded them until then.
 * The route has to copy these: their rows have no index, so its next reconcile
 * does not leave them alone.
 *
 * Before a rejoin, the pass hands the target's differing and extra keys to a
 * struct rescue, and gives them rows of kind STALE. The next reconcile then
 * overwrites or deletes exactly the versions that were saved. A value that the
 * source could not hold (unfit.h) is foreign or left alone instead.
 *
 * The caller decides which of these differences are acceptable.
 *
 * The seed (seed.h) makes such a pass if the route's env has a struct adopt.
 */
#ifndef KV_ADOPT_H
#define KV_ADOPT_H

#include "agent/context/key_table.h"
#include "agent/read/merge/merge.h"
#include "agent/read/switch/rescue.h"
#include "agent/read/switch/unfit.h"
#include "agent/rules/reconcile.h"

/* The most keys of one kind that are listed. */
#define ADOPT_LISTED 20

struct adopt_keys {
	uint64_t n;
	struct slice key[ADOPT_LISTED]; /* the first of them, in the arena */
};

/* What the route replaces if it makes its target equal to its source. */
struct adopt_replaced {
	struct adopt_keys overwritten, deleted, created;
	/* Like `created`, these count no directories, which a wiped store may
	 * have again. */
	uint64_t at_source; /* keys */
	uint64_t at_both;
	uint64_t deleted_leased; /* of `deleted` */
};

/* A key that the pass's source may have removed by itself. */
struct adopt_vanished {
	uint64_t missing_at; /* that store's index as of which it was gone */
	/* It is back only as the parent of a new copy, and counts as missing.
	 */
	bool has_returned;
	bool is_empty; /* at the primary */
};
static_assert(sizeof(struct adopt_vanished) <= KEY_TABLE_VALUE_MAX,
	      "it is kept in a key table");

struct adopt {
	/* The source's index at the first switch; 0: this is not the way back.
	 */
	uint64_t since;
	/* Applications still write to the target. Their leased keys, and keys
	 * that changed after the index `compares_until`, are not compared. */
	bool preview;
	uint64_t compares_until;
	/* NULL, or the leased keys that the switch carries over instead of
	 * waiting for them, under the target's names. The pass adds to them. */
	struct key_table *carried;
	bool overwrites;       /* before a rejoin or --forget */
	struct rescue *rescue; /* NULL in their previews */
	/* In a rejoin: the primary's keys up to this index may be copies of the
	 * old store's. 0: not known. */
	uint64_t copied_until;
	struct adopt_replaced replaced;
	struct unfit *unfit;	/* in a rejoin and on the way back; or NULL */
	struct adopt_keys kept; /* the values that stay for that reason */
	uint64_t equal;		/* keys that both sides have */
	/* Keys that only the source has: rows of kind LEFT without a version.
	 */
	uint64_t left;
	uint64_t missing; /* only at the target: listed as foreign */
	uint64_t changed; /* they differ: rows of kind LEFT with a version */
	uint64_t later;	  /* keys to be copied after the switch */
	/* At the target these are on leases or sessions of clients, which the
	 * route of the other direction copies as plain keys. */
	struct adopt_keys clients;
	/* In a cutover: all keys of `clients`, in order. */
	struct adopt_leased {
		struct slice *keys;
		size_t n, cap;
	} leased;
	struct arena arena;
	/* A struct adopt_vanished for each key that the source lacks, if its
	 * value is empty or it has returned. */
	struct key_table vanished;
};

void adopt_init(struct adopt *a);
void adopt_clear(struct adopt *a);

/* Notes what the pass has found of a key. Replaces a verdict that would write
 * something by one that only saves a row, with the source's index in `in`.
 */
void adopt_judge(struct adopt *a, const struct conf_route *conf,
		 const struct merge_item *item, struct reconcile_in *in,
		 struct reconcile_out *out);

/* For the key's row. */
struct state_acl adopt_acl_record(const struct adopt *a,
				  const struct merge_item *item,
				  bool copies_acls);

#endif /* KV_ADOPT_H */
