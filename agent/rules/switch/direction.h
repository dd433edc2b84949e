/* direction.h: which direction runs between two stores, and which primary mark
 * or notice is to be written. There is no I/O and no clock here.
 *
 * Three things can say that a store is primary: its own mark, a notice in the
 * other store, and the cut row in the state file. The newest of them counts:
 *
 *   for the target  for the source              route source -> target
 *   none            any                         runs
 *   generation G    none, unreadable, or <= G   is cut: writes nothing
 *   generation G    above G                     runs
 *
 * A failover counts as above a cutover or a rejoin of the same generation.
 *
 * If the newest of all is pending, neither direction runs. A notice or cut row
 * of --forget voids all older ones of the same two trees. A mark at the target
 * or a notice at the source that is not understood cuts the route. So does the
 * mark of a subtree that the source's newer switch has left out.
 *
 * A route (agent/write/marks/marks.h) uses `flow` and `stranger`. Its keeper
 * (agent/cutover/keeper/keeper.h) carries out `action`.
 */
#ifndef KV_DIRECTION_H
#define KV_DIRECTION_H

#include "agent/rules/switch/mark.h"

/* How the read of a store's marks has ended. */
enum direction_answer {
	DIRECTION_NOT_ASKED,
	DIRECTION_ANSWERED,
	DIRECTION_DENIED,
	DIRECTION_SILENT /* any other error */
};

/* Neither pointer is NULL. */
struct direction_side {
	enum direction_answer answer;
	/* A read may have found something before it was denied or failed. */
	const struct mark_findings *found;
	/* If it makes this side primary. One of --forget is at either side. */
	const struct mark *cut_row;
};

/* What a keeper is asked to do. */
enum keeper_ask_kind {
	/* Nothing: it keeps marks and cut row in agreement. */
	PRIMARY_KEEP,
	/* Tests whether a mark may be written at the side. */
	PRIMARY_LOOK,
	PRIMARY_SWITCH, /* makes the side primary */
	PRIMARY_FORGET, /* replaces the marks by notices that outrank them */
	PRIMARY_PLEDGE, /* writes a pending mark */
	PRIMARY_INQUIRE /* finds out what became of another route's pledge */
};

/* Has the group of routes switched, whose pending marks have `generation`? */
struct direction_verdict {
	uint64_t generation; /* 0: no verdict is known */
	bool switched;
};

struct direction_in {
	struct direction_side side[2]; /* by enum mark_side */
	/* The route does not write to a target that has yet to rejoin. */
	bool awaits_rejoin;
	/* The route is a way back: it runs only while a switch makes its source
	 * primary. */
	bool needs_switch;

	/* The rest matters only to `action`. */
	enum keeper_ask_kind request;
	/* The side of the request. For KEEP: the one that the route's own
	 * cut row makes primary. */
	enum mark_side needed;
	/* SWITCH: the mark to be written. INQUIRE: the pending one. FORGET: the
	 * notice, which is there from the first write on. */
	const struct mark *asked;
	/* The best cut row may be that of another route between these
	 * stores. */
	bool owns_cut_row;
	/* Of the switch that the route left behind when it got another target.
	 * Only a newer one starts a way back. 0: any does. */
	uint64_t former_generation;
	bool adopts;	    /* LOOK: see ACTION_ADOPT */
	bool may_follow;    /* the route can change places */
	bool may_restore;   /* a missing mark may be written now */
	bool may_notify[2]; /* so may a missing notice, at this side */
	bool may_amend[2];  /* see ACTION_AMEND */
	bool keeps_list;    /* removed excludes stay in the mark for now */
	struct direction_verdict verdict;
};

/* Of the route from the source to the target. */
enum direction_flow {
	DIRECTION_RUNS,
	DIRECTION_CUT,		 /* the target is primary */
	DIRECTION_AWAITS_REJOIN, /* the source is, after a failover */
	DIRECTION_UNDECIDED,	 /* the newest mark is pending */
	DIRECTION_NOT_UNDERSTOOD,
	DIRECTION_LACKS_SWITCH /* see needs_switch */
};

enum direction_action {
	/* For several requests. */
	ACTION_NO_ANSWER,      /* nothing can be done without `side` */
	ACTION_FOLLOW,	       /* record the newer `mark`; `side` is primary */
	ACTION_UNREADABLE,     /* the mark at `side` may not be read */
	ACTION_NOT_UNDERSTOOD, /* a mark at `side` is not understood */
	ACTION_NOTIFY,	       /* write `mark` as a notice at `side` */
	/* KEEP */
	ACTION_NONE,
	ACTION_IN_PLACE, /* `side` has the mark that the cut row expects */
	ACTION_RESTORE,	 /* write the route's cut row as the mark at `side` */
	ACTION_AMEND,	 /* bring the excludes of `mark` at `side` up to date */
	ACTION_INQUIRE,	 /* ask the first route about the pending `mark` */
	ACTION_COMPLETE, /* replace it by a real one */
	ACTION_WITHDRAW, /* delete it */
	/* LOOK */
	ACTION_TRY,   /* test the right to write at `side` */
	ACTION_ADOPT, /* record `mark` as a failover to `side` */
	/* SWITCH and PLEDGE */
	ACTION_MARK,	  /* write the requested mark at `side` */
	ACTION_OMIT_MARK, /* only the state file can record the switch */
	/* FORGET */
	ACTION_DELETE,	       /* delete the mark at `side` */
	ACTION_FORGET_CUT_ROW, /* save `mark` as the cut row */
	/* INQUIRE */
	ACTION_REPORT_SWITCHED,
	ACTION_REPORT_NOT_SWITCHED
};

/* Its pointers are among those of the input. */
struct direction_out {
	enum direction_flow flow;
	const struct mark *newest; /* the reason for `flow`, if there is one */
	/* This side may have taken over from the other one, which had another
	 * name then. See mark.there. */
	const struct mark *stranger[2];
	/* The generation of --forget, if no switch has followed it; or 0. */
	uint64_t forgotten;
	bool has_news;	  /* the stores know more than the cut row */
	uint64_t highest; /* of all generations; 0: there is none */

	enum direction_action action;
	enum mark_side side;
	const struct mark *mark; /* or NULL */
};

struct direction_out direction(const struct direction_in *in);

#endif /* KV_DIRECTION_H */
