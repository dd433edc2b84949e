/* server_check.h: the last step of a check of the history. May the route
 * believe the server that has answered?
 *
 *   the store seems replaced, or is in doubt --> ask the other listed servers,
 *                                                then read the keys again
 *   the servers disagree, and the route is new
 *   or would accept a replacement            --> an error
 *   a former identity is back                --> an error (flapping.h)
 *   both addresses may lead to one store     --> look, then read the keys again
 *   they do                                  --> an error (write/ends/ends.h)
 */
#ifndef KV_SERVER_CHECK_H
#define KV_SERVER_CHECK_H

#include "agent/context/env.h"
#include "agent/rules/identity/flapping.h"
#include "agent/write/ends/ends_look.h"
#include "store/base/roster.h"

/* What the check of the history has found at one end. */
struct server_finding {
	const char *identity; /* that the store has reported */
	enum history history;
};

struct server_check_end {
	struct server_check *check;
	struct roster *roster; /* or NULL */
	struct roster_watch watch;
	uint64_t verdicts; /* of the roster when the check began */
	struct flapping flapping;
};

struct server_check {
	struct route_env *env;
	struct server_check_end ends[2]; /* source, target */
	struct ends_look look;
	bool has_looked; /* since the check began */
	bool is_dry_run; /* set by the route */
	/* Set by the check of the history: a mirrored key if the source's name
	 * may have moved to the target, and otherwise empty. */
	struct slice suspect_key;
	void (*asked)(struct server_check *c);
};

void server_check_init(struct server_check *c, struct route_env *env,
		       void (*asked)(struct server_check *c));
/* A check of the history begins. */
void server_check_begin(struct server_check *c);
/* Both stores have answered; see ends_connected() for the arguments. True: it
 * looks whether they are one, and `asked` is called later. */
bool server_check_look(struct server_check *c,
		       const struct store_origin *source,
		       const struct store_origin *target, uint64_t later_index);
/* Asks the other servers if the findings call for it, unless they have been
 * asked since the check began. True: `asked` is called later. */
bool server_check_ask(struct server_check *c,
		      const struct server_finding found[2]);
/* If the servers are being asked, `asked` is called soon. */
void server_check_cancel(struct server_check *c);
/* `has_rows`: the ledger has. Notes a replaced store in the checkpoint. */
int server_check_judge(struct server_check *c,
		       const struct server_finding found[2], bool has_rows,
		       struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_SERVER_CHECK_H */
