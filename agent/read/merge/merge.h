/* merge.h: reads the source, the target and the ledger side by side and reports
 * what each of them has of a key, one key after the other.
 *
 *   scan(source) -> filter -> map --\
 *   scan(target) -------------------> merge --> item(), once a key
 *   rows of the ledger -------------/
 *
 * All three come in ascending order of the target's keys, so memory stays flat
 * however large the stores are. The reconcile, the dry run and `diff` (which
 * may go without a ledger) use it.
 *
 *   merge_open --> merge_start --> item() ... --> end() --> merge_close
 */
#ifndef KV_MERGE_H
#define KV_MERGE_H

#include "agent/read/paced.h"
#include "agent/rules/acl.h"
#include "agent/rules/mapping.h"
#include "conf/conf.h"
#include "state/ledger/ledger.h"
#include "state/lists.h"
#include "store/base/worker.h"
#include "store/internal/files.h"
#include "store/store.h"

struct merge;

/* What source, target and ledger have of one key. Valid during the call of
 * item() only. */
struct merge_item {
	struct slice key;	 /* as the target names it */
	struct slice item_key;	 /* names it in a batch: see env_key.item */
	struct slice source_key; /* as the source names it; n == 0: no key of
				    the source maps to `key` */
	/* NULL: the source lacks the key, or `skipped` or `may_exist` is set.
	 */
	const struct store_pair *source;
	uint64_t source_created; /* the index of its creation; 0: not known */
	bool skipped; /* the source has it leased, and the route leaves leased
			 keys out */
	/* The source hides what is below a directory (it may not be read), and
	 * this key is below it. The source may or may not have the key. */
	bool may_exist;
	const struct store_pair *target; /* NULL: the target lacks the key */
	/* The pair was read without its value: see merge_params.skip_values. */
	bool source_is_bare;
	bool target_is_bare;
	const struct state_row *row; /* of the ledger; NULL: none */
	/* The index as of which the source has the key, or lacks it. */
	uint64_t source_at;
	uint64_t target_at; /* the same for the target; it may be too low */
	/* The filter leaves the key out. The ledger has a row for it, or
	 * `refused` says why it is listed (stranded.h). */
	bool outside;
	/* Between the item before and this one, the target has a key that the
	 * filter leaves out. */
	bool left_out;
	/* Why the key cannot be copied, or NULL. If it has no name at the
	 * target, `key` is the source's key. */
	const char *refused;
	enum state_cause cause; /* of `refused` */
	/* See merge_params.acls. It is ACL_READ only if a znode has just
	 * changed. */
	struct acl_decision acl;
};

/* Has the key a row of this kind, or of a special case of it? */
static inline bool merge_has_row(const struct merge_item *item,
				 enum state_row_kind kind)
{
	return item->row != NULL && (item->row->kind == kind ||
				     state_row_base_kind(item->row) == kind);
}

/* Does the ledger say that the target's key is our copy? */
static inline bool merge_is_mirrored(const struct merge_item *item)
{
	return state_row_is_ours(item->row);
}

/* Merges of one route that may run at the same time sort in different tables.
 */
enum merge_user { MERGE_FOR_ROUTE, MERGE_FOR_REFILL, MERGE_FOR_ROUND };

struct merge_params {
	struct sched *sched;
	struct store *source;
	struct store *target; /* NULL: it has no keys, and refuses none */
	const struct conf_route *conf;
	enum mapping_mode mapping;
	/* Both are needed to read the ledger, and to sort the source when
	 * `mapping` changes the order of the keys. Otherwise NULL. */
	struct worker *worker;
	struct state *state;
	bool sort_only; /* do not read the ledger */
	int64_t route;	/* its row in the state */
	enum merge_user user;
	/* The ledger may have keys that the filters now leave out. */
	bool has_new_filters;
	/* The connections (store_origin.epoch) on which the caller has checked
	 * the identity of the stores. If a page comes from another connection,
	 * the merge ends with KV_NOT_REACHABLE and can be resumed after another
	 * check. NULL: any connection will do. */
	const uint64_t *source_epoch;
	const uint64_t *target_epoch;
	/* Read each page of the source as it is by then, not all as of the
	 * index of the first one: for a merge that takes long. */
	bool source_now;
	/* Without that: read the source as of this index, if it can. 0: now. */
	uint64_t source_at;
	/* Begin after this key of the target; empty: at the start. It is
	 * copied. */
	struct slice after;
	/* Report a value at the target's prefix that is no key of the route. */
	bool shows_foreign_prefix;
	bool ends_with_source; /* report nothing after the source's last key */
	/* Ask the source how many keys it has, see merge_progress. */
	bool count;
	struct budget *reads; /* limits the source's pages; NULL: no limit */
	/* Read keys without values from a store that reports versions with the
	 * names. */
	bool skip_values;
	/* If a key and its row prove that the source went back, end with
	 * history_fail_went_back() instead of reporting the key. */
	bool has_witnesses;
	/* NULL, or called with each page as the source has sent it. */
	void (*source_page)(void *ctx, const struct store_page *page);
	/* Unless this is zero, each item has a decision about its ACL. The ACLs
	 * that it needs are read. */
	struct acl_policy acls;
	/* These ACLs are needed in any case, so the scans read them. */
	bool with_source_acls, with_target_acls;
	/* Called for each key. Return false to pause after this key until
	 * merge_resume. */
	bool (*item)(void *ctx, const struct merge_item *item);
	/* Called once at the end, with KV_OK, or when an error stopped the
	 * merge. After an error of class RETRY, merge_resume goes on where it
	 * stopped: no key is left out or reported twice. */
	void (*end)(void *ctx, const struct kv_err *err);
	void *ctx;
};

/* The caller frees the merge with merge_close. */
struct merge *merge_open(const struct merge_params *p) KV_MUSTCHECK;
/* Starts reading. item() is called later, not from here. */
void merge_start(struct merge *m);
/* Goes on after item() returned false or end() reported an error. */
void merge_resume(struct merge *m);
/* Cancels `skip_values` for all pages that are not requested yet. */
void merge_want_values(struct merge *m);
/* Cancels what is outstanding. `closed` is called later, after the merge was
 * freed; item() and end() are not called any more. */
void merge_close(struct merge *m, void (*closed)(void *ctx), void *ctx);

/* Can another merge begin after the key of the last item(), and see the same?
 * Not where that key is below one that the source does not let be read. */
bool merge_can_begin_here(const struct merge *m);

/* During item(): has the target neither this key nor a later one? */
bool merge_target_has_ended(const struct merge *m);

/* The lowest index at which a page of the source was read: changes after it may
 * be missing in what was read. */
uint64_t merge_source_low(const struct merge *m);
/* The source's index when its last page was read. */
uint64_t merge_source_end(const struct merge *m);
/* The last key that was reported, as the target names it. Every key before it
 * was reported, too. n == 0: not known. */
struct slice merge_passed(const struct merge *m);
/* Were all pages of the source read at the same index? */
bool merge_source_is_one(const struct merge *m);
/* How many keys of the source the filter let through. */
uint64_t merge_source_count(const struct merge *m);

/* How far the merge is. All numbers are of the source's keys, whether the
 * filter lets them through or not. */
struct merge_progress {
	uint64_t keys;	 /* handled so far */
	uint64_t passed; /* of them, those that the filter let through */
	uint64_t total;	 /* about; 0: not known */
	uint64_t keys_per_s;
	uint64_t merged; /* as `keys`, but sorting a key does not count */
	uint64_t bytes;	 /* what the source has sent: keys and contents */
	/* About what it takes to list these keys again at both stores. */
	uint64_t wire_bytes;
};
void merge_progress(const struct merge *m, struct merge_progress *out);
/* The time left in seconds, at least 1; 0: not known. */
uint64_t merge_seconds_left(uint64_t keys, uint64_t total, uint64_t keys_per_s);

/* Which excluded files may have a key that the source has not listed? Such a
 * file may be missing, as in a fresh clone. But what was copied under the same
 * filters came from another file, and a foreign key matters to git's patterns
 * only if it would be deleted. */
enum store_which_files merge_which_files(const struct merge_params *p,
					 const struct merge_item *item);

#endif /* KV_MERGE_H */
