/* saved_values.h: says on standard error how to bring back the values that a
 * rejoin or --forget has saved. `c` is the result of that command. */
#ifndef KV_CLI_SAVED_VALUES_H
#define KV_CLI_SAVED_VALUES_H

#include "agent/cli/out.h"

/* After --forget, it is the route that saves values. May it have any to save?
 */
bool saved_values_are_expected(const json_t *c);
/* After a rejoin: how to see the values, and to bring one back. */
void saved_values_advise(struct out *o, const json_t *c, const char *lead);
/* `is_final`: the route has ended its comparison, and saves no more. */
void saved_values_print(struct out *o, const json_t *c, bool is_final);
#endif /* KV_CLI_SAVED_VALUES_H */
