/* marks.h: the primary mark, which says that applications write to a store.
 *
 * A cutover or a failover writes one small JSON value to the store that becomes
 * primary, at META_PREFIX/primary/ID. It names its own tree, and the tree that
 * it took over from. Marks are never removed automatically: the one with the
 * higher generation wins. The state file's record counts as a mark, too.
 * agent/rules/direction.h has the rule.
 *
 * Every write of a route is guarded, so it can destroy an application's value
 * only after it has read that value's version. That is why a route checks the
 * marks after such a read (apply.c), and the fast path needs no request.
 */
#ifndef KV_MARKS_H
#define KV_MARKS_H

#include "agent/rules/direction.h"

const char *mark_way_name(enum mark_way way);

/* Where the marks of two trees are. The owner fills it in, by mark_side. */
struct marks {
	/* For messages; not ROUTE-back. "": it is in no configuration. */
	const char *route;
	const char *meta;	     /* meta_prefix; NULL: the default */
	const struct store *tree[2]; /* the route's stores; need not be open */
	/* Opened with marks_uri(). If one is NULL when it is needed, `open` is
	 * called to set it. The owner closes them. */
	struct store *store[2];
	int (*open)(struct marks *m, enum mark_side side, struct kv_err *err);
	/* The route is also cut while the source's mark says that the target
	 * has yet to rejoin. */
	bool awaits_rejoin;
	/* Called whenever a check finds that the route is cut. May be NULL. */
	void (*found_cut)(struct marks *m);
	char identity[2][STORE_IDENTITY_MAX]; /* of `tree`; "": unknown */
	struct mark record[2];
	bool checked; /* marks_check has had a result */
	bool cut;     /* the last one */
};

/* The URI at which the marks of `tree` are read and written, for kv_free. */
char *marks_uri(const struct store *tree, const char *meta) KV_MUSTCHECK;

/* Can changes also be copied the other way, in a pair or after a switch? Both
 * depend on indexes that outlast the agent. If not, the route has no marks. */
bool marks_can_turn(const struct store *source, const struct store *target);

/* KV_BAD_ARGUMENT: one of the trees lies inside the meta prefix. */
int marks_check_trees(const struct conf_route *conf, const struct store *source,
		      const struct store *target,
		      struct kv_err *err) KV_MUSTCHECK;
/* Sets conf->meta_at, so that filter_pass() leaves out kvmirror's own keys in
 * both trees. */
void marks_hide(struct conf_route *conf, const struct store *source,
		const struct store *target);

/* The three requests below follow the rules of store.h: the caller zeroes the
 * struct and sets the members marked [in]. False from a start function: `cb`
 * is not called, and `err` says why. */

/* Finds the newest mark at one side that names the other side. */
struct mark_read {
	struct marks *marks;		 /* [in] */
	enum mark_side side;		 /* [in] */
	void (*cb)(struct mark_read *r); /* [in] */
	void *data;			 /* [in] */
	struct kv_err err;		 /* KV_DENIED is no error here */
	bool denied;			 /* then no mark is found */
	struct mark found;
	bool busy;

	/* private */
	bool canceled;
	char dir[MARK_KEY_MAX];
	struct store_scan scan;
	struct store_page *last;
};
bool mark_read_start(struct mark_read *r) KV_MUSTCHECK;
void mark_read_cancel(struct mark_read *r);
/* What a read that has ended has found out, with the record of that side. It
 * points into `r` and r->marks. */
struct direction_side mark_read_result(const struct mark_read *r);

/* May the route write? Sets marks->cut. */
struct marks_check {
	struct marks *marks;		   /* [in] */
	void (*cb)(struct marks_check *c); /* [in] */
	/* KV_BAD_ARGUMENT with marks->cut: it may not. Any other error: that is
	 * not known. A pending mark sets marks->cut, too. */
	struct kv_err err;

	/* private */
	struct mark_read read;
	enum direction_answer target_answer;
	struct mark at_target;
};
bool marks_check_start(struct marks_check *c) KV_MUSTCHECK;
void marks_check_cancel(struct marks_check *c);

/* Writes or removes the mark at one side, guarded by what was read there. */
struct mark_write {
	struct marks *marks; /* [in] */
	enum mark_side side; /* [in] */
	/* [in] TRY only finds out whether the user may write a mark. */
	enum { MARK_PUT, MARK_DELETE, MARK_TRY } what;
	struct mark mark;		  /* [in] for MARK_PUT */
	struct mark previous;		  /* [in] */
	struct slice lock_key;		  /* [in] see store_write */
	uint64_t lock_token;		  /* [in] */
	void (*cb)(struct mark_write *w); /* [in] */
	void *data;			  /* [in] */
	struct kv_err err;
	bool busy;

	/* private */
	char *text;
	struct store_op op;
	struct store_write write;
};
bool mark_write_start(struct mark_write *w) KV_MUSTCHECK;
void mark_write_cancel(struct mark_write *w);

#endif /* KV_MARKS_H */
