/* diff.h: finds the keys in which a source and a target differ, in flat memory.
 *
 *   merge --> differs? --> pending --(full, or the end)--> read both sides of
 *     ^                                                    these keys again
 *     `------------- resume <-- still different: found() <------'
 *
 * The stores change while they are read, and they are not read at the same
 * moment. A difference is therefore reported only if it is still there when the
 * key is read again. A route that follows has its own comparison:
 * see agent/upkeep/compare/round.h. */
#ifndef KV_DIFF_H
#define KV_DIFF_H

#include "agent/context/named.h"
#include "agent/read/merge/merge.h"

enum diff_kind {
	DIFF_MISSING, /* the target lacks it */
	DIFF_EXTRA,   /* the source lacks it */
	DIFF_CHANGED,
	DIFF_UNREADABLE, /* both have it, and one does not let it be read */
	DIFF_BEHIND /* only the target's counter of sequential names is lower */
};

struct diff_side {
	bool present;
	bool unreadable; /* index and hash are unknown */
	bool is_empty;	 /* its value has no bytes, whatever its attrs are */
	uint64_t index;
	struct kv_hash hash;
	uint64_t acl_version; /* it changes with the ACL */
	uint32_t counter;
};

struct diff_entry {
	enum diff_kind kind;
	struct slice key;	 /* the target's */
	struct slice source_key; /* n == 0: no source key maps to `key` */
	bool only_source;	 /* the target cannot hold a key of this name */
	bool needs_value;	 /* an empty prefix is no key of the source */
	struct diff_side source;
	struct diff_side target;
	/* The copy lacked its ACL when the two had these versions; or 0. */
	uint64_t source_acl, target_acl;
	uint32_t counter; /* 0, or the source's, which the copy lacked */
};

/* Does the copy still lack its ACL? */
bool diff_lacks_acl(const struct diff_entry *e, const struct diff_side *source,
		    const struct diff_side *target);

/* "missing", "extra", "changed", "unreadable", "behind". */
const char *diff_kind_name(enum diff_kind kind);

/* The most keys that are read again together. */
#define DIFF_KEYS 64

struct diff;

struct diff_params {
	struct sched *sched;
	struct store *source;
	struct store *target;
	const struct conf_route *conf;
	/* Report only keys that kvmirror is responsible for: no foreign,
	 * yielded or quarantined ones. The three members below are needed for
	 * that. `escape: percent` needs worker and state, too, but any state
	 * will do.
	 */
	bool owned;
	/* With `owned`: also report keys whose delete may be waiting. */
	bool with_held;
	/* With `owned`: also report a stale copy of a key that the source has,
	 * unless it is quarantined. */
	bool with_outdated;
	struct worker *worker;
	struct state *state;
	/* Without `owned`, this may be 0. Otherwise its ledger shows which ACLs
	 * need not be read. */
	int64_t route;
	/* NULL: the rules for ACLs are those of a plain route. */
	const struct acl_policy *acls;
	/* End with KV_TIMED_OUT when no store has answered for this long. 0:
	 * never. */
	uint64_t timeout_ms;
	/* The rest may be 0 or NULL. */
	/* It gets all pages and keys, and found() none. `target` may then be
	 * NULL. */
	struct forecast *forecast;
	/* Also report znodes of forecast_is_unlisted(), ahead of their turn,
	 * forecast_hides_wanted_keys() as the key "/" without a source key, and
	 * the ACL or counter of a prefix.
	 */
	bool with_unlisted;
	bool
	    ignores_short; /* leased keys and their copies; see rules/lease.h */
	/* Called for each difference; `entry` is valid during the call. Return
	 * false to stop: `end` is then called with KV_OK. */
	bool (*found)(void *ctx, const struct diff_entry *entry);
	/* Called for an error that is retried, and may add advice to it. */
	void (*retries)(void *ctx, struct kv_err *err);
	/* Called once, at the end or with the error that stopped it. Do not
	 * free the diff here; call diff_close. */
	void (*end)(void *ctx, const struct kv_err *err);
	void *ctx;
};

/* The caller frees the diff with diff_close. */
struct diff *diff_open(const struct diff_params *p) KV_MUSTCHECK;
/* Starts comparing. found() and end() are called later. */
void diff_start(struct diff *d);
/* How many keys were compared so far. */
uint64_t diff_count(const struct diff *d);
/* How many of them are on both sides, with the same content. */
uint64_t diff_equal(const struct diff *d);
/* Has the source had no key so far? */
bool diff_source_is_empty(const struct diff *d);
/* The error that is being retried. Its status is KV_OK if there is none. */
const struct kv_err *diff_trouble(const struct diff *d);
/* How long no store has answered. */
uint64_t diff_silent_ms(const struct diff *d);
/* How far the comparison is. */
void diff_progress(const struct diff *d, struct merge_progress *out);

/* Cancels what is outstanding. `closed` is called later, exactly once; the diff
 * is freed right after it. */
void diff_close(struct diff *d, void (*closed)(void *ctx), void *ctx);

#endif /* KV_DIFF_H */
