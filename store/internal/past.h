/* past.h: what the views of etcd's past have in common, whether a server or a
 * snapshot is behind them. history.h says what a view is. */
#ifndef KV_PAST_H
#define KV_PAST_H

#include "store/store_ops.h"

/* Reads the option `at`, which must name a revision. *revision is 0 without the
 * option. KV_BAD_ARGUMENT, KV_NO_MEMORY. */
int past_read_option(const struct store *st, uint64_t *revision,
		     struct kv_err *err) KV_MUSTCHECK;

/* The revisions that can be read. */
struct past_span {
	uint64_t oldest, newest;
};

/* KV_BAD_ARGUMENT: the revision is outside of the span. */
int past_check_revision(const struct past_span *span, uint64_t revision,
			struct kv_err *err) KV_MUSTCHECK;

/* A watch of a store that never changes. It is a member of the backend's watch,
 * filled with zeros. Its first batch comes from a scan of the store. */
struct past_watch {
	struct past_start *start; /* that scan, while it is under way */
	struct store_next *next;  /* the request that waits, or NULL */
	struct store_origin origin;
	bool has_started;
};

/* See the members of struct store_ops with these names. */
int past_changes(struct past_watch *p, struct store_watch *w,
		 struct store_next *req) KV_MUSTCHECK;
void past_wanted(struct past_watch *p);
bool past_confirm(struct past_watch *p, struct store_watch *w);
void past_cancel(struct past_watch *p);

#endif /* KV_PAST_H */
