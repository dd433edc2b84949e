/* announce.h: tells the user at a terminal what an agent does, in place of log
 * lines:
 *
 *   while a copy runs   Copying: 1,200 of about 5,000 keys, 300 keys/s, 1.2 MB,
 *                       13 s left
 *   when it has ended   Copied 5,000 keys (5.1 MB) in 17 s.
 *   then                Following; stop with Ctrl-C.
 *
 * Nothing is shown when standard error is no terminal. */
#ifndef KV_ANNOUNCE_H
#define KV_ANNOUNCE_H

#include "agent/cli/cli.h"
#include "agent/cli/progress.h"
#include "agent/process/agent.h"

enum announce_kind {
	ANNOUNCE_PASS,	 /* one route that ends, see announce_result */
	ANNOUNCE_PLAN,	 /* the same, and writes nothing */
	ANNOUNCE_FOLLOW, /* one route that follows */
	ANNOUNCE_RUN	 /* the routes of a file */
};

struct announce {
	struct progress line;
	struct agent *agent;
	enum announce_kind kind;
	const char *state_path;
	const char *only; /* see announce_only_route */
	bool is_on;
	bool replaces_log;
	bool follows; /* all routes have begun to follow */
	uint64_t began_ms;
	/* Copies that ended before this moment were announced. */
	uint64_t until_ms;
	/* Of many routes: the sum of the copies that were not announced yet. */
	struct copy_result sum;
	unsigned n_sum;
};

/* Do announcements replace log lines? Yes, unless the user has said what to
 * log. `conf` may be NULL. */
bool announce_replaces_log(const struct cli_args *args,
			   const struct conf *conf);

/* Starts when the routes have been added. `state_path` must stay valid.
 * `replaces_log`: leaves out log lines that say the same. */
void announce_start(struct announce *a, struct agent *agent,
		    enum announce_kind kind, const char *state_path,
		    bool replaces_log);
/* After announce_start: the pass is that of this route of a file. It is named,
 * and the agent's other routes are ignored. `name` must stay valid. */
void announce_only_route(struct announce *a, const char *name);
/* For --quiet: no log lines about what the command itself says at its end. */
void announce_only_errors(void);
/* Says what a pass has done; `st` is the route's last status. It may be called
 * after announce_stop. */
void announce_result(struct announce *a, const struct route_status *st);
/* Logs everything again. Needed only if the program goes on. */
void announce_restore_log(const struct announce *a);
/* Call it before the agent closes its routes. It may be called again, and also
 * when announce_start was not. */
void announce_stop(struct announce *a);

#endif /* KV_ANNOUNCE_H */
