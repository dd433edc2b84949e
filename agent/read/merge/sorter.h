/* sorter.h: returns a source's keys in the order of the target's names. It is
 * needed when the mapping changes the order.
 *
 *   scan(source) --> filter, map --> sorted table --> pages by the target's key
 *
 * The table is a temporary one in the state file, so memory stays flat. */
#ifndef KV_SORTER_H
#define KV_SORTER_H

#include "agent/read/paced.h"
#include "agent/read/tally.h"
#include "agent/rules/mapping.h"
#include "conf/conf.h"
#include "state/state.h"
#include "store/base/worker.h"
#include "store/store.h"

struct sorter;

struct sorter_params {
	struct store *source;
	const struct conf_route *conf;
	enum mapping_mode mapping;
	struct worker *worker;
	struct state *state;
	int64_t route;
	const uint64_t *epoch; /* see merge_params.source_epoch */
	struct slice after; /* return what comes after this key of the target;
			       stays the caller's */
	size_t page_bytes;
	bool count;	      /* see merge_params.count */
	struct budget *reads; /* limits the source's pages; NULL: no limit */
	/* These two: see merge_params. */
	void (*source_page)(void *ctx, const struct store_page *page);
	bool with_acls;
	/* The answer to sorter_next: an error, or a page, which the receiver
	 * frees. The pairs have the source's keys, sorted by the target's
	 * names. Keys that have no name at the target come first. After an
	 * error, sorter_next goes on where it stopped. */
	void (*page)(void *ctx, const struct kv_err *err,
		     struct store_page *page);
	void *ctx;
};

/* The caller frees it with sorter_free. */
struct sorter *sorter_open(const struct sorter_params *p) KV_MUSTCHECK;
/* Requests the next page; `page` is called later. Only one request at a time.
 * The first one takes long, because the whole source is read before it is
 * answered. */
void sorter_next(struct sorter *s);
/* Were all pages of the source read at the same index? */
bool sorter_is_one(const struct sorter *s);
/* What was read of the source so far, and how many keys of it are in the table:
 * the filter leaves out others. */
const struct scan_tally *sorter_tally(const struct sorter *s,
				      uint64_t *in_table);
/* Asks an outstanding sorter_next to end soon. `page` is still called. */
void sorter_cancel(struct sorter *s);
/* No sorter_next may be outstanding. NULL is allowed. */
void sorter_free(struct sorter *s);

#endif /* KV_SORTER_H */
