/* decision_log.h: logs at `debug` what a route has decided about a key, and
 * why.
 *
 *   msg="decided" route=a key=/k action=put why="the target lacks the key"
 *
 * A key gets a line for each decision, such as put, read, and put again after a
 * failed guard. No line is dropped, and none has a value or attributes.
 */
#ifndef KV_DECISION_LOG_H
#define KV_DECISION_LOG_H

#include "agent/write/apply/batch.h"

/* Reasons that several files give. */
#define REASON_HELD \
	"the source lacks the key, but may have lost it (max_delete)"
#define REASON_UNREPORTED \
	"the source lacks the key, but has yet to report its delete"
#define REASON_FILTERED "left out by include or exclude"
#define REASON_NO_NAME "the target cannot have a key of this name"

enum decided {
	DECIDED_PUT,
	DECIDED_DELETE,
	DECIDED_SKIP, /* the target is not written */
	DECIDED_QUARANTINE,
	DECIDED_HOLD,
	DECIDED_STOP,
	/* Another decision follows these two. */
	DECIDED_READ,
	DECIDED_WAIT
};

struct decision {
	struct slice key; /* as in a batch_item, like the next one */
	struct slice source_key;
	enum decided action;
	const char *reason;
	const char *conflict; /* who wins it; NULL: there is none */
};

void decision_log(const struct route_env *env, const struct decision *d);

/* Logs the step that the item has just been given. For a quarantined key,
 * `it->refused` replaces the reason. */
void decision_log_item(const struct route_env *env, const struct batch_item *it,
		       const char *reason);

/* Logs a key of the source that the route leaves out. */
void decision_log_filtered(const struct route_env *env,
			   struct slice source_key);

#endif /* KV_DECISION_LOG_H */
