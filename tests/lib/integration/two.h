/* two.h: two real stores that mirror each other, with writers at both ends, the
 * agent killed (-9) now and then.
 *
 *   keys /l...  written at the left only     must end as the left left them
 *   keys /r...  written at the right only    likewise
 *   keys /x...  written at both ends         must end equal, as one end or the
 *                                            other last wrote them (or deleted)
 *   keys /t...  written here, and when it has arrived, there: no turn may be
 *               lost
 *   keys /g...  written here, and deleted there as soon as they have arrived
 *
 * No ping-pong: without a kill there is at most one change at an end for each
 * that was made at the other.
 */
#ifndef KV_TEST_TWO_H
#define KV_TEST_TWO_H

#include "tests/fixtures/tcp_proxy.h"
#include "tests/lib/integration/place.h"
#include "tests/lib/integration/program.h"

enum {
	TWO_KEYS = 24, /* of each class */
	TWO_VALUE_MAX = 32,
	TWO_NAME_MAX = 48,
	TWO_SETTLE_MS = 240000
};

enum two_side { LEFT, RIGHT };

/* What a user last did to a key. */
struct two_last {
	char value[TWO_VALUE_MAX]; /* "": deleted, or never there */
};

struct two {
	struct place *place[2];
	struct two_last mine[2][TWO_KEYS]; /* class l, class r */
	struct two_last both[2][TWO_KEYS]; /* class x, by each end */
	unsigned long writes[2];
	unsigned long serial;
	uint64_t rng;
	char dir[TEMP_PATH_MAX];
	char uri[2][PLACE_URI_MAX];
	char conf[TEMP_PATH_MAX + 16];
	struct tcp_proxy line; /* port 0: there is none */
	struct program agent;  /* as a pair of ends, for diff and status */
};

/* The agent's two routes are `there` and `back`; `more`: further lines of the
 * first one. Skips the test when servers are missing. */
struct two *two_open(enum place_kind left, enum place_kind right,
		     const char *more);
void two_close(struct two *t);

/* Before the agent runs: it reaches that side, a server, by a line of so many
 * milliseconds each way. Users and looks do not take it. */
void two_lay_line(struct two *t, enum two_side far, unsigned delay_ms);

/* Runs the agent. */
void two_start(struct two *t);
/* A user's put; "": a delete. */
void two_write_key(struct two *t, enum two_side side, char class, unsigned key,
		   const char *value);
/* `clash`: keys of both ends, too. */
void two_write_some(struct two *t, bool clash);
void two_write_for(struct two *t, unsigned ms, bool clash);
/* "": absent. */
bool two_has(struct two *t, enum two_side side, char class, unsigned key,
	     const char *want);
/* Until both ends are equal, and stay so for a second look. */
void two_settle(struct two *t);
/* Nothing that users did is lost. */
void two_expect_last(struct two *t);

/* Whole tests. */

/* All that ever happened at one end is no more than what users did. */
void two_no_echo(enum place_kind left, enum place_kind right,
		 enum two_side looked_at);
/* The same with one side far away, looked at from both ends, key by key. */
void two_no_echo_far(enum place_kind left, enum place_kind right,
		     enum two_side far);
/* A key goes to and fro; each turn is seen at the other end. */
void two_turns(enum place_kind left, enum place_kind right);
/* Keys that are deleted at the right as soon as they have arrived there, so
 * that a server which tells no deletes may never show them; no reconcile. */
void two_gone_at_once(enum place_kind left, enum place_kind right);
void two_under_kills(enum place_kind left, enum place_kind right,
		     unsigned lives);

#endif /* KV_TEST_TWO_H */
