/* failover_facts.h: what a failover, a rejoin or --forget has found. `c` is the
 * result, as the HTTP API reports it. */
#ifndef KV_CLI_FAILOVER_FACTS_H
#define KV_CLI_FAILOVER_FACTS_H

#include "agent/cli/out.h"

/* A dry run counts. */
bool failover_has_succeeded(const json_t *c);
/* Has the failover got as far as looking at the new primary? */
bool failover_has_facts(const json_t *c);
bool failover_is_counted(const json_t *c);
/* Prints ", with 3 keys as of 03:22:50 UTC", as far as that is known. */
void failover_print_keys(struct out *o, const json_t *c);
/* Why the result has no `complete_index`. */
const char *failover_why_unknown(const json_t *c);
/* Prints what is wrong with the new primary. Each line begins with `lead`. */
void failover_print_flaws(struct out *o, const json_t *c, const char *lead);
/* Print what the command does to the store that is called `store`. */
void failover_print_rejoin(struct out *o, const json_t *c, const char *store,
			   const char *lead);
void failover_print_forget(struct out *o, const json_t *c, const char *store,
			   const char *lead);
/* For a dry run: says if the switch would leave no mark. */
void failover_print_no_mark(struct out *o, const json_t *c);

#endif /* KV_CLI_FAILOVER_FACTS_H */
