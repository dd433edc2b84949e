/* freezer.h: runs the command of `cutover --freeze`. */
#ifndef KV_CLI_FREEZER_H
#define KV_CLI_FREEZER_H

#include <sys/types.h>

#include "store/store.h"

/* Begins all zero. */
struct freezer {
	enum { FREEZER_IDLE, FREEZER_RUNS, FREEZER_DONE, FREEZER_FAILED } state;
	pid_t pid;
};

/* Starts the command at the first call; later calls update `state`. After an
 * error it is still idle. */
int freezer_poll(struct freezer *f, const char *command,
		 struct kv_err *err) KV_MUSTCHECK;
/* Ends a command that still runs, with all that it has started. It would stop
 * writers that nobody starts again. */
void freezer_end(struct freezer *f);

#endif /* KV_CLI_FREEZER_H */
