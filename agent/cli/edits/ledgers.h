/* ledgers.h: finds the ledgers that an edit of the configuration leaves behind,
 * as when a route is renamed.
 *
 * The state file is read only once, before the agent opens it: closing a second
 * descriptor would release SQLite's locks. Later, the agent's routes show what
 * has changed. */
#ifndef KV_LEDGERS_H
#define KV_LEDGERS_H

#include "agent/process/agent.h"
#include "agent/report/json.h"

struct ledgers {
	const struct store_registry *registry;
	const char *state_path;
	struct known_ledger *all;
	size_t n;
};

/* Borrows both arguments. A file that cannot be read has no ledgers. */
void ledgers_load(struct ledgers *l, const struct store_registry *registry,
		  const char *state_path);
void ledgers_free(struct ledgers *l);

/* Does the state file record a switch of this route, in either direction? */
bool ledgers_have_switch(const struct ledgers *l, const char *route);

/* Adds a warning (warnings.h) for each route of `conf` that is certain to leave
 * a ledger behind. `agent` has the previous routes, or is NULL at the start.
 * Also warns or fails if only one of two related routes gets a new address. */
int ledgers_check(struct ledgers *l, const struct conf *conf,
		  struct agent *agent, json_t *warnings,
		  struct kv_err *err) KV_MUSTCHECK;
/* Logs those about another route's ledger. A route that drops its own ledger
 * logs that itself. */
void ledgers_log(const struct ledgers *l, const json_t *warnings);
/* ledgers_check and ledgers_log, before an agent starts. */
int ledgers_check_at_start(struct ledgers *l, const struct conf *conf,
			   struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_LEDGERS_H */
