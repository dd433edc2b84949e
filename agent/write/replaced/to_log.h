/* to_log.h: gives a route's routine saves to the log of deleted values
 * (state/deleted_log/deleted_log.h). A failure is counted and logged, and holds
 * up no write. */
#ifndef KV_TO_LOG_H
#define KV_TO_LOG_H

#include "agent/write/replaced/replaced.h"

/* `log` NULL: there is no directory for it. */
void to_log_append(struct route_env *env, struct deleted_log *log,
		   struct replaced_request *q);
/* A copy was deleted with `keep_replaced: off`. */
void to_log_omit(struct route_env *env);
/* So many values could not even be read. */
void to_log_skip(struct route_env *env, uint64_t values, const char *reason);

#endif /* KV_TO_LOG_H */
