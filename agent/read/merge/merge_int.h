/* merge_int.h: structs and functions that the files of merge share. */
#ifndef KV_MERGE_INT_H
#define KV_MERGE_INT_H

#include "agent/context/env.h"
#include "agent/context/named.h"
#include "agent/read/excluded_files.h"
#include "agent/read/merge/merge.h"
#include "agent/read/merge/sorter.h"
#include "agent/read/pace.h"
#include "agent/rules/lease.h"

/* A copy of a key, which lives longer than the page that it is from. */
struct key_buf {
	uint8_t *p;
	size_t n;
	size_t cap;
};

struct side {
	struct merge *m;
	struct store *store;
	const uint64_t *epoch;
	struct paced_scan scan;
	struct sorter *sorter; /* of the source, if the mapping changes the
				  order; else NULL */
	bool busy;
	bool last_fetched; /* there is no page after `ahead`, or after `page` if
			      `ahead` is NULL */
	struct kv_err err;
	struct store_page *page;
	struct store_page *ahead;
	bool page_is_bare; /* it was read without values */
	bool ahead_is_bare;
	size_t pos;
	uint64_t at; /* the index at which `page` was read */
	/* The lowest index of all pages since the last reported key. A key
	 * between that one and the head is absent as of this index. */
	uint64_t gap_at;
	uint64_t read_at;	  /* the index to read at; 0: the present */
	struct key_buf after;	  /* last key of the last page that came */
	struct key_buf last_head; /* last head, to check the order */
	struct store_origin origin;
	struct named prefix; /* see merge_prefix.c */
	struct named acls;   /* see merge_acls.c */
	/* The ACLs of the pairs before this position have been read. */
	size_t acls_to;
	/* The next key of the stream. */
	bool has_head;
	struct env_key head; /* valid with has_head */
};

struct rows {
	struct arena arena;
	struct state_row *rows;
	size_t n;
};

struct ledger {
	struct worker_job job;
	bool busy;
	bool last_fetched;
	struct kv_err err;
	struct rows page;
	struct rows ahead;
	bool has_ahead;
	size_t pos;
	struct key_buf after;
};

/* A key of the source that cannot be read, while keys below it can still
 * follow: see merge_hidden.c. */
struct hidden_dir {
	struct key_buf key;
	struct hidden_dir *outer;
};

struct merge {
	struct merge_params p;
	struct lease_policy leases;
	struct hidden_dir *hidden_dirs; /* innermost first */
	struct side source;
	struct side target;
	struct ledger ledger;
	/* See merge_witness.c and merge_limits.c. */
	struct named reread;
	bool is_head_reread;
	bool has_limits;
	bool is_prefix_due;   /* see merge_prefix.c */
	struct arena scratch; /* for the head of the source */
	struct arena inverse; /* for merge_item.source_key */
	struct sched_task task;
	bool running;
	bool ended;
	uint64_t low; /* lowest and highest index of the source's pages */
	uint64_t high;
	uint64_t count;	       /* see merge_source_count */
	struct key_buf passed; /* see merge_passed */
	bool left_out;	       /* see merge_item */
	struct excluded_copies excluded;
	/* See merge_progress.c. */
	struct scan_tally tally; /* of the pages up to source.page */
	uint64_t bytes, wire_bytes;
	struct pace pace;
	void (*closed)(void *ctx);
	void *closed_ctx;
	bool closing;
};

/* merge.c */
/* Goes on as far as possible. Call it after every event. */
void merge_step(struct merge *m);
/* Copies the key into the buffer. */
void merge_key_set(struct key_buf *b, struct slice key);
void merge_key_free(struct key_buf *b);
struct slice merge_key_get(const struct key_buf *b);
/* Sets item->refused if the target does not let its key be read. */
void merge_check_target(const struct merge *m, struct merge_item *item);

/* merge_prefix.c */
/* Does such a merge read the value at the prefix by name? */
bool merge_wants_prefix(const struct merge_params *p);
/* Is that value read, or not due? False: wait for it, or an error is set. */
bool merge_prefix_ready(struct merge *m);
/* Reports it, if it is a key or has a row. False: item() wants to pause. */
bool merge_report_prefix(struct merge *m);

/* merge_side.c */
/* Is the next key known, or the end? False: wait for a page, or s->err is set.
 */
bool merge_side_ready(struct side *s);
/* The pair of the head. */
const struct store_pair *merge_side_pair(const struct side *s);
/* Moves past the head. */
void merge_side_advance(struct side *s);
struct sorter *merge_open_sorter(struct merge *m);
/* Sets m->source.head: its name at the target, and whether it fits there. */
void merge_map_source_head(struct merge *m);

/* merge_acls.c */

/* Must ACLs be read before the item is reported? Then this starts that. */
bool merge_wait_for_acls(struct merge *m, const struct merge_item *item);
/* Sets item->acl, and refuses the item if that says so. */
void merge_decide_acl(const struct merge *m, struct merge_item *item);

/* merge_limits.c */
/* Must the target's limits be known before the source's head is reported? */
bool merge_needs_limits(const struct merge *m);
/* Starts m->reread, which finds them. */
void merge_ask_limits(struct merge *m);

/* merge_witness.c */
/* May the item be reported? If not, m->source.err is set, or m->reread has been
 * started. */
bool merge_admits(struct merge *m, const struct merge_item *item);

/* merge_progress.c */
/* Call it now and then, to measure how many keys a second are handled. */
void merge_note_pace(struct merge *m);

/* merge_hidden.c */
/* The pair cannot be read, so keys below it may exist. */
void merge_hide_below(struct merge *m, const struct store_pair *pair);
/* May the source have this key and hide it? Keys must ascend from call to call.
 */
bool merge_is_hidden(struct merge *m, struct slice key);
void merge_hidden_free(struct merge *m);

/* merge_ledger.c */
/* Is the next row known, or the end? */
bool merge_ledger_ready(struct merge *m);
/* The next row; NULL: none is left, or the merge has no ledger. */
struct state_row *merge_ledger_head(struct merge *m);

#endif /* KV_MERGE_INT_H */
