/* cutover_show.h: prints what a cutover has found. `c` is the cutover as the
 * HTTP API reports it. */
#ifndef KV_CLI_CUTOVER_SHOW_H
#define KV_CLI_CUTOVER_SHOW_H

#include "agent/cli/out.h"

/* Permissions that are missing or untested. Each line begins with `lead`. */
void cutover_print_rights(struct out *o, const json_t *c, const char *lead);
/* What is known before the writers stop. */
void cutover_print_looked(struct out *o, const json_t *c);
/* Parents whose next sequential name may exist already. */
void cutover_print_behind(struct out *o, const json_t *c);
/* The keys that differ, one on each line. */
void cutover_print_different(struct out *o, const json_t *c);

#endif /* KV_CLI_CUTOVER_SHOW_H */
