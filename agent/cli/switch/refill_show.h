/* refill_show.h: the agent's report of a refill, as text. */
#ifndef KV_CLI_REFILL_SHOW_H
#define KV_CLI_REFILL_SHOW_H

#include "agent/cli/out.h"

/* One line about a refill that is running. */
void refill_progress_text(const json_t *refill, char *buf, size_t cap);
/* What it has done, or would do. The caller reports its error. */
void refill_show(struct out *o, const json_t *refill);

#endif /* KV_CLI_REFILL_SHOW_H */
