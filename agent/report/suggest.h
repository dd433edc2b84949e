/* suggest.h: makes the commands that messages suggest work as printed.
 *
 * A message names a command with its route, as in "run kvmirror ctl resume
 * app", quoted by ROUTE_WORD. Where text leaves the process (standard output,
 * errors, the log, JSON), suggest_complete adds the options that select the
 * agent.
 */
#ifndef KV_SUGGEST_H
#define KV_SUGGEST_H

#include "store/base/log_rewrite.h"

#define SUGGEST_MAX LOG_REWRITE_MAX

/* The values of --admin, --token-file, -c and --state. Each may be NULL. */
struct suggest_agent {
	const char *admin, *token_file, *conf, *state;
};

/* Sets the agent for the whole process. Call it before threads start. */
void suggest_set(const struct suggest_agent *agent);
/* The same with absolute paths, for an agent's own messages, which are read in
 * other folders. `conf` may be NULL. */
void suggest_set_files(const char *conf, const char *state);

/* Completes each `kvmirror status`, ctl, wait, cutover and failover in the
 * text, and replaces options that another process has added. Returns `buf`, or
 * `text` if there is nothing to add or the result does not fit. */
const char *suggest_complete(const char *text, char buf[SUGGEST_MAX]);

#endif /* KV_SUGGEST_H */
