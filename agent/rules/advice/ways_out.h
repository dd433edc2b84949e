/* ways_out.h: what a person can do about a route that waits. `status`, the
 * page, JSON and refusals all take their advice from the table in ways_out.c.
 */
#ifndef KV_WAYS_OUT_H
#define KV_WAYS_OUT_H

#include "agent/rules/advice/wait_reason.h"
#include "state/state.h"

#define EARLIER_DELETES_WARNING                                               \
	"Keys that went missing before or after the held ones are gone from " \
	"both "                                                               \
	"stores. Restore those that you need from a backup."

#define WAYS_MAX 10
#define WAY_STEPS_MAX 16

/* What a way or one of its steps can depend on. */
enum advice_fact {
	FACT_CAN_FAIL_OVER = 1 << 0,
	FACT_CAN_REFILL = 1 << 1,
	FACT_HAS_CONFIG = 1 << 2,
	FACT_HAS_HOLD_ID = 1 << 3,
	FACT_HAS_UNOWNED_KEYS = 1 << 4, /* at the target */
	FACT_IS_PAUSED = 1 << 5,
	FACT_IS_REVERSE = 1 << 6, /* the route is ROUTE-back */
	FACT_IS_STANDBY = 1 << 7,
	FACT_FOLLOWS = 1 << 8, /* it is not a single `sync` */
	FACT_DROPS_LEASES = 1 << 9,
	FACT_DROPS_ATTRS = 1 << 10,
	/* During the hold, the route has replaced values that the source had
	 * lost. Some are saved on this machine, or at another agent. */
	FACT_HAS_REPLACED = 1 << 12,
	FACT_SAVED_ELSEWHERE = 1 << 13,
	FACT_HAS_NO_AGENT = 1 << 14,
	FACT_HAS_DELETED = 1 << 15,	/* absent keys, in the last hour */
	FACT_SIBLING_RESUMED = 1 << 16, /* another route from the source */
	FACT_CANNOT_REJOIN = 1 << 17,
	FACT_IS_REFILLED = 1 << 18,    /* for certain, by another route */
	FACT_HAS_NEW_TARGET = 1 << 20, /* since its switch */
	FACT_IS_FIRST_COPY = 1 << 21,  /* that is in doubt */
	/* The source, by a switch: see fill.h. The second is certain. */
	FACT_MAY_BE_FILLED = 1 << 22,
	FACT_IS_FILLED = 1 << 23,
	FACT_SAVES = 1 << 24,	   /* the values that it replaces */
	FACT_IS_OF_URIS = 1 << 25, /* and of no configuration */
	ALL_FACTS = (1 << 26) - 1
};

struct situation {
	enum wait_reason reason;
	unsigned facts;	   /* of enum advice_fact */
	bool is_too_early; /* to know which way is safe, so none is offered */
	const char *route;
	const char *base;	     /* ROUTE of a ROUTE-back; NULL: `route` */
	const char *source, *target; /* short names; NULL: "the source" */
	const char *hold;
	uint64_t target_lacks; /* with FACT_IS_FIRST_COPY */
	const char *copy_back; /* the arguments of `sync`, see copy_back.h */
	const char *again;     /* the arguments of the single `sync` itself */
	const char *unowned;   /* ", such as KEY", or NULL */
	const char
	    *obstacle; /* of FACT_CANNOT_REJOIN: "until ..." or "because ..." */
	/* For way_step_is_for_each_file(): what follows `kvmirror` to bring
	 * back the values of one file. */
	const char *saved_to_source, *saved_to_target;
	/* NULL: suggest_switch_options() */
	const char *switch_options;
};

enum way_effect {
	WAY_KEEPS_BOTH,
	WAY_OVERWRITES_SOURCE,
	WAY_OVERWRITES_TARGET
};

struct way_step {
	const char *text; /* a command to paste, or a sentence */
	unsigned needs;	  /* of enum advice_fact: all of these */
};

/* Its texts have {placeholders}: see way_expand(). */
struct way {
	const char *name;
	const char *when; /* the condition, and what the way does */
	enum way_effect effect;
	unsigned needs, unless; /* all of these facts, and none of those */
	struct way_step steps[WAY_STEPS_MAX];
};

/* ---- ways_out.c ---- */

const char *wait_reason_name(enum wait_reason reason);
/* WAIT_NONE if no reason has that name. */
enum wait_reason wait_reason_named(const char *name);
/* What has happened, with placeholders. */
const char *wait_summary(enum wait_reason reason);

/* The reasons for which a checkpoint holds a route. */
enum wait_reason wait_reason_of_doubt(const struct state_doubt *doubt);
enum wait_reason wait_reason_of_deletes(const struct state_hold *hold);

/* Finds the ways that apply, and returns their number. The way that is most
 * likely to keep the newest data comes first. */
size_t ways_out(const struct situation *s, const struct way *found[WAYS_MAX]);
bool way_step_applies(const struct way_step *step, const struct situation *s);
bool way_step_is_command(const struct way_step *step);
/* Is it repeated for each file of FACT_HAS_REPLACED? */
bool way_step_is_for_each_file(const struct way_step *step);

/* ---- ways_text.c: each returns a new string ---- */

char *way_expand(const char *text, const struct situation *s) KV_MUSTCHECK;
/* "If ..., fail over (overwrites nothing)" */
char *way_heading(const struct way *way,
		  const struct situation *s) KV_MUSTCHECK;
/* The ways out in one line, for a refusal. It is only for reasons whose ways
 * are single commands that always apply, as after a failover. If the line would
 * take more than `room` bytes, it refers to `status` instead. */
char *ways_out_line(const char *route, enum wait_reason reason,
		    size_t room) KV_MUSTCHECK;

#endif /* KV_WAYS_OUT_H */
