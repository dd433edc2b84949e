/* marks.h: the primary mark, which says that applications write to a store.
 *
 * A cutover or a failover writes one small JSON value to the store that becomes
 * primary, at META_PREFIX/primary/ID. It names its own tree, and the tree that
 * it took over from. The other store gets a notice of the same switch, at
 * META_PREFIX/notices/ID. The highest generation wins, and the state file's
 * cut row counts, too. agent/rules/switch/direction.h has the rule.
 *
 * Every write of a route is guarded, so it can destroy an application's value
 * only after it has read that value's version. That is why a route checks the
 * marks after such a read (apply.c).
 *
 * Any other write needs only a recent look at the target's marks, which
 * agent/upkeep/mark_poll.h provides in the background. A command that has
 * switched waits until all earlier looks have expired.
 */
#ifndef KV_MARKS_H
#define KV_MARKS_H

#include "agent/rules/identity/sameness.h"
#include "agent/rules/switch/direction.h"
#include "agent/write/ends/ends.h"
#include "agent/write/marks/mark_filters.h"
#include "agent/write/marks/mark_scan.h"

/* So long after a route has asked for the marks, it may act on the answer. */
#define MARKS_TRUST_MS 2000

const char *way_back_state_name(enum way_back_state way);

/* Where the marks of two trees are. The owner fills it in, by mark_side. */
struct marks {
	/* For messages; not ROUTE-back. "": it is in no configuration. */
	const char *route;
	const char *meta;	       /* meta_prefix; NULL: the default */
	const struct conf_route *conf; /* for its filters; may be NULL */
	struct arena *lists; /* for mark.excludes; NULL: reads leave it empty */
	struct sched *sched;
	struct list *polls;	     /* of the whole process, see mark_poll.h */
	struct list *all_dirs;	     /* likewise, see mark_scan.h */
	const struct store *tree[2]; /* the route's stores; need not be open */
	/* Opened with marks_uri(). If one is NULL when it is needed, `open` is
	 * called to set it. The owner closes them after marks_release(). */
	struct store *store[2];
	struct mark_dir *dirs[2][2]; /* in these, by side and mark_kind */
	int (*open)(struct marks *m, enum mark_side side, struct kv_err *err);
	/* May be NULL. Returns that tree at the address of another agent with
	 * `ha`, if it is known to be the same store; otherwise NULL. */
	const struct store *(*find_alias)(const struct marks *m,
					  enum mark_side side);
	/* The route is also cut while the source's mark says that the target
	 * has yet to rejoin. */
	bool awaits_rejoin;
	bool is_way_back; /* it runs only by virtue of a switch */
	/* A command of this process is writing the marks that end the route. */
	bool is_switching;
	/* Called whenever a check finds that the route is cut, or that the
	 * stores know more than the cut row. May be NULL. */
	void (*found_news)(struct marks *m);
	char identity[2][STORE_IDENTITY_MAX]; /* of `tree`; "": unknown */
	struct mark cut_row[2];
	/* The cut row of a switch that may be the route's own, from before one
	 * of its stores got a new address. It counts like a stranger's mark. */
	struct mark former;
	/* A store has a new address since `cut_row` was made. The way back
	 * finds out whether it is the same one, sets `proof`, and calls
	 * found_news. */
	bool cut_row_needs_proof;
	enum sameness proof;
	/* What the other routes' cut rows say about the source. */
	struct handover saved_handover;
	bool checked; /* marks_check has had a result */

	/* The last result. */
	bool cut;
	bool is_denied; /* the target's marks may not be read */
	/* The target may have taken over from this source, which had another
	 * name then. */
	struct mark stranger;
	uint64_t forgotten;	  /* see struct direction_out */
	struct handover handover; /* of the source, when it was last read */
	bool has_read_source;	  /* or was denied its marks */
	/* No mark cut the route at this time of sched_now(); 0: one does. */
	uint64_t clear_ms;
	struct mark_filters filters[2]; /* by mark_side; every read sets them */

	struct ends ends; /* are the two trees one? */
};

/* Gives back the directories. No request may be under way. */
void marks_release(struct marks *m);
/* PRE: the store of that side is open. */
struct mark_dir *marks_dir(struct marks *m, enum mark_side side,
			   enum mark_kind kind);

static inline bool marks_have_cut_row(const struct marks *m)
{
	return m->cut_row[MARK_SOURCE].there || m->cut_row[MARK_TARGET].there;
}

/* Makes `cut_row` the former one, unless that is newer. */
void marks_note_former(struct marks *m, const struct mark *cut_row);

/* Has the source handed over to another route's store? Never NULL. */
const struct handover *marks_handover(const struct marks *m);

/* Has the switch that made the source primary left this key's application at
 * the target? `m` may be NULL. */
bool marks_key_has_stayed(const struct marks *m, struct slice source_key);

/* Is this index of the source from before it last handed over to the target? */
static inline bool marks_predate_switch(const struct marks *m, uint64_t index)
{
	return m != NULL && index <= m->filters[MARK_TARGET].index;
}

/* May the route write without another check? */
bool marks_are_fresh(const struct marks *m);

/* The URI at which the marks of `tree` are read and written, for kv_free. */
char *marks_uri(const struct store *tree, const char *meta) KV_MUSTCHECK;

/* Can changes also be copied the other way, in a pair or after a switch? Both
 * need a source that can be written, and indexes that outlast the agent. If
 * not, the route has no marks. */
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

/* Finds the marks and notices at one side that concern the route. */
struct mark_read {
	struct marks *marks;		 /* [in] */
	enum mark_side side;		 /* [in] */
	void (*cb)(struct mark_read *r); /* [in] */
	void *data;			 /* [in] */
	struct kv_err err;		 /* KV_DENIED is no error here */
	struct mark_findings found;
	struct store_origin origin; /* all zero if no page has come */

	/* private */
	char keys[2][MARK_KEY_MAX]; /* that the route would write, by kind */
	char *prefix;		    /* of the route's tree, as in a mark */
	struct mark_scan scans[2];  /* by mark_kind */
	struct handovers handovers;
};
bool mark_read_start(struct mark_read *r) KV_MUSTCHECK;
void mark_read_cancel(struct mark_read *r);
/* What a read that has ended has found out, with the cut row of that side. It
 * points into `r` and r->marks. A read without `cb` was never started. */
struct direction_side mark_read_result(const struct mark_read *r);

/* What a check reads of the source, if the target lets the route run. */
enum marks_source {
	MARKS_SKIP_SOURCE,
	MARKS_TRY_SOURCE, /* its errors are ignored */
	MARKS_NEED_SOURCE
};

/* May the route write? Sets the last result in `marks`. */
struct marks_check {
	struct marks *marks;		   /* [in] */
	enum marks_source source;	   /* [in] */
	void (*cb)(struct marks_check *c); /* [in] */
	/* KV_BAD_ARGUMENT with marks->cut: it may not. Any other error: that is
	 * not known. A pending mark sets marks->cut, too. */
	struct kv_err err;
	uint64_t lowest_index; /* that either store has reported, or 0 */

	/* private */
	uint64_t began_ms;
	bool canceled;
	struct mark_read *reads; /* by mark_side, while it is under way */
};
bool marks_check_start(struct marks_check *c) KV_MUSTCHECK;
void marks_check_cancel(struct marks_check *c);

/* Sets `err` to KV_BAD_ARGUMENT, with the advice to remove a mark or notice at
 * `side` that is not understood. */
void marks_refuse_unknown(const struct marks *m, enum mark_side side,
			  const struct mark *mark, struct kv_err *err);

/* Writes or removes a mark or notice at one side, guarded by what was read
 * there. */
struct mark_write {
	struct marks *marks; /* [in] */
	enum mark_side side; /* [in] */
	/* [in] TRY only finds out whether the user may write a mark. */
	enum { MARK_PUT, MARK_DELETE, MARK_TRY } what;
	struct mark mark;		  /* [in] for MARK_PUT, with its kind */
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

/* Has the route's target been the primary? `m` may be NULL. */
static inline bool marks_target_was_primary(const struct marks *m)
{
	return m != NULL &&
	       (m->is_way_back || m->cut_row[MARK_SOURCE].index != 0);
}

#endif /* KV_MARKS_H */
