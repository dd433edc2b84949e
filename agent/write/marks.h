/* marks.h: the primary mark, which says that applications write to a store.
 *
 * A cutover or a failover writes one small JSON value to the store that becomes
 * primary, at META_PREFIX/primary/ID. It names its own tree, and the tree that
 * it took over from. Marks are never removed automatically: the one with the
 * higher generation wins. The state file's record counts as a mark, too.
 *
 *   mark at the target  mark at the source         route source -> target
 *   none                any                        runs
 *   generation G        none, unreadable, or <= G  is cut: writes nothing
 *   generation G        above G                    runs
 *
 * Every write of a route is guarded, so it can destroy an application's value
 * only after it has read that value's version. That is why a route checks the
 * marks after such a read (apply.c), and the fast path needs no request.
 */
#ifndef KV_MARKS_H
#define KV_MARKS_H

#include "conf/conf.h"
#include "store/store.h"

enum mark_side { MARK_SOURCE, MARK_TARGET };

static inline enum mark_side mark_other(enum mark_side side)
{
	return side == MARK_SOURCE ? MARK_TARGET : MARK_SOURCE;
}

/* Are changes copied back to the old store? */
enum mark_way {
	MARK_RUNNING, /* after a cutover or a rejoin */
	MARK_WAITING, /* after a failover, until the old store rejoins */
	MARK_FINISHED,
	/* No switch yet: it depends on the mark of the route `first`. Until
	 * that is known, neither direction runs. See primary_group.c. */
	MARK_PENDING
};
const char *mark_way_name(enum mark_way way);

#define MARK_KEY_MAX (CONF_META_MAX + 64)

struct mark {
	bool there;
	uint64_t generation;
	uint64_t time_ms; /* of the switch */
	uint64_t index;	  /* of the old store at the switch; 0: unknown */
	enum mark_way way;
	char by[128];			   /* which command, on which host */
	char identity[STORE_IDENTITY_MAX]; /* of the old store, or "" */
	char first[128];		   /* of a pending mark */
	/* For writing only: the trees that switch with it, or NULL. See
	 * mark_add_to_group. */
	const char *group;
	/* It names exactly the route's two trees, not just overlapping ones. */
	bool exact;
	char key[MARK_KEY_MAX]; /* "": it is a record of the state file */
	struct store_version version;
};

/* Where the marks of two trees are. The owner fills it in, by mark_side. */
struct marks {
	const char *route;	     /* for messages; not ROUTE-back */
	const char *meta;	     /* meta_prefix; NULL: the default */
	const struct store *tree[2]; /* the route's stores; need not be open */
	/* Opened with marks_uri(). If one is NULL when it is needed, `open` is
	 * called to set it. The owner closes them. */
	struct store *store[2];
	int (*open)(struct marks *m, enum mark_side side, struct kv_err *err);
	/* The route is also cut while the source's mark says that the target
	 * has yet to rejoin. */
	bool awaits_rejoin;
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

/* May the route write? Sets marks->cut. */
struct marks_check {
	struct marks *marks;		   /* [in] */
	void (*cb)(struct marks_check *c); /* [in] */
	/* KV_BAD_ARGUMENT with marks->cut: it may not. Any other error: that is
	 * not known. A pending mark sets marks->cut, too. */
	struct kv_err err;

	/* private */
	struct mark_read read;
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
