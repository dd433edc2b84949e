/* suite.h: what all scenarios of a pair stand on: two real stores and, one
 * after the other, routes between new prefixes of theirs with new state files;
 * what a person does at either end; waiting for conditions; and comparing both
 * ends by the stores' own means.
 *
 *   suite_open -> { suite_route -> suite_fill ... suite_follow -> AWAIT ...
 *                   suite_settled -> suite_stop } -> suite_close
 *
 *   files with scenarios: seed.c, deletes.c, conflict.c, outage.c, crash.c,
 *                         line.c, loss.c
 */
#ifndef KV_PAIRS_SUITE_H
#define KV_PAIRS_SUITE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/fixtures/tcp_proxy.h"
#include "tests/lib/integration/place.h"
#include "tests/lib/integration/program.h"

enum end { SOURCE, TARGET };

enum { SUITE_MORE = 8, AWAIT_MS = 240000 };

struct suite {
	enum place_kind kind[2];
	struct place *place[2];
	char dir[TEMP_PATH_MAX];
	unsigned routes; /* so far */
	bool impatient;	 /* silence of a server is noticed soon */
	char prefix[2][32];
	char uri[2][PLACE_URI_MAX];
	struct tcp_proxy line; /* port 0: there is none */
	enum end far;	       /* the end behind it */
	struct program agent;
	size_t log_offset; /* of its log */
};

/* Both stores started. `killed`: their servers will be, and routes are told not
 * to wait for them for long. */
void suite_open(struct suite *s, enum place_kind source, enum place_kind target,
		bool killed);
void suite_close(struct suite *s);
/* From the next route on the agent reaches that end, a server, by a line of its
 * own, and notices silence soon; what a person does there does not take it. */
void suite_lay_line(struct suite *s, enum end far);

/* A new route. suite_uri: the URI anew, for another prefix. */
void suite_route(struct suite *s);
void suite_uri(struct suite *s, enum end end);

/* ---- what a person does: keys below the route's prefix --------------------*/

void suite_put(struct suite *s, enum end end, const char *name,
	       const char *value);
void suite_del(struct suite *s, enum end end, const char *name);
/* /kFROM .. /kTO with VALUE-N, a hundred in a transaction; all of them gone. */
void suite_fill(struct suite *s, enum end end, unsigned from, unsigned to,
		const char *value);
void suite_clear(struct suite *s, enum end end, unsigned from, unsigned to);

/* Holds the key this text? NULL: is it missing? */
bool suite_is(struct suite *s, enum end end, const char *name,
	      const char *value);
unsigned suite_count(struct suite *s, enum end end);

/* ---- the agent ------------------------------------------------------------*/

/* One pass must end with this code. Further options, ended by NULL. */
void suite_once(struct suite *s, int code, ...) __attribute__((sentinel));
/* Follows in the background; the first one waits until it does. */
void suite_follow(struct suite *s, ...) __attribute__((sentinel));
void suite_start(struct suite *s, ...) __attribute__((sentinel));
/* SIGTERM: it still runs, and ends well. */
void suite_stop(struct suite *s);

bool suite_phase_is(struct suite *s, const char *phase);
bool suite_held(struct suite *s);
bool suite_trouble(struct suite *s); /* neither following nor held */
long long suite_conflicts(struct suite *s);
/* Is the key in `status --list WHAT`? */
bool suite_listed(struct suite *s, const char *what, const char *name);
/* From here on; was this logged since? */
void suite_skip_log(struct suite *s);
bool suite_logged(struct suite *s, const char *text);

/* ---- judging --------------------------------------------------------------*/

/* Hold both ends the same keys and values, as the stores themselves tell?
 * Names that begin with `but` (NULL: none) do not count. */
bool suite_same(struct suite *s, const char *but);
/* They come to be, `diff` agrees, and so many conflicts there were. */
void suite_settled(struct suite *s, long long conflicts);

/* The end of the agent's log, and the test ends. */
[[noreturn]] void suite_fail(struct suite *s, const char *what,
			     const char *file, int line);
/* One nap; ends the test past the time (of process_clock), or when the agent
 * has ended by itself. */
void suite_nap(struct suite *s, unsigned long long end, const char *what,
	       const char *file, int line);

#define CHECK(s, expr)                                            \
	do {                                                      \
		if (!(expr)) {                                    \
			suite_fail(s, #expr, __FILE__, __LINE__); \
		}                                                 \
	} while (0)

#define AWAIT(s, expr)                                                 \
	do {                                                           \
		unsigned long long end_ = process_clock() + AWAIT_MS;  \
                                                                       \
		while (!(expr)) {                                      \
			suite_nap(s, end_, #expr, __FILE__, __LINE__); \
		}                                                      \
	} while (0)

/* ---- the scenarios: each gets `struct suite *` as its state ---------------*/

struct scenario {
	const char *name;
	void (*run)(struct suite *s);
	/* Only for such pairs; NULL: for all. */
	bool (*when)(const struct suite *s);
};

/* Ended by a name that is NULL. */
extern const struct scenario scenarios_mirror[];
extern const struct scenario scenarios_deletes[];
extern const struct scenario scenarios_conflict[];
extern const struct scenario scenarios_outage[];
extern const struct scenario scenarios_crash[];
extern const struct scenario scenarios_line[];
extern const struct scenario scenarios_loss[];

bool when_source_tells_past(const struct suite *s);
bool when_source_is_server(const struct suite *s);
bool when_target_is_server(const struct suite *s);
bool when_source_is_consul(const struct suite *s);
/* Does a source tell of deletes while it is followed? Consul and a folder
 * never do. */
bool source_tells_deletes(const struct suite *s);

#endif /* KV_PAIRS_SUITE_H */
