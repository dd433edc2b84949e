/* many_screen.h: the text of a failover of several routes. `routes` is an array
 * of their results, and `c` is one of them. */
#ifndef KV_CLI_MANY_SCREEN_H
#define KV_CLI_MANY_SCREEN_H

#include "agent/cli/cli.h"
#include "agent/cli/out.h"

size_t many_count(const json_t *routes, const char *result);

void many_print_line(struct out *o, const struct cli_args *args,
		     const json_t *c);
/* Prints what follows those lines: the total, the warnings, the next step. */
void many_print_end(struct out *o, const struct cli_args *args,
		    const json_t *routes);

#endif /* KV_CLI_MANY_SCREEN_H */
