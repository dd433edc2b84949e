/* failover.h: what `kvmirror failover` and `cutover --forget` add to
 * cmd_cutover.c: their output, and running them without an agent. */
#ifndef KV_CLI_FAILOVER_H
#define KV_CLI_FAILOVER_H

#include "agent/cli/cli.h"
#include "agent/cli/out.h"
#include "agent/cutover/cutover.h"

/* Prints the result `c`, as the HTTP API reports it. Returns the exit code. */
int failover_show(struct out *o, const struct cli_args *args, json_t *c);
/* Prints ", such as /a, /b" for a list of keys in such a result. */
void failover_print_keys(struct out *o, const json_t *list);
/* After --back: names the keys that only the old store has, in a line that
 * begins with `lead`. */
void failover_print_old_only(struct out *o, const json_t *c, const char *lead);
/* Advises `cut: yes` if a switch has left no mark. */
void failover_print_unmarked(struct out *o, const struct cli_args *args,
			     const json_t *c);

/* Carries out the order in this process, with the configuration of -c, and
 * prints the result. Returns the exit code. */
int failover_alone(const struct cli *cli, const struct cli_args *args,
		   const struct cutover_order *order, struct out *o);

#endif /* KV_CLI_FAILOVER_H */
