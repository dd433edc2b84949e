/* lint.h: finds values that are valid, but probably not what was meant. Used
 * only inside conf/. The function returns KV_OK, or puts a warning in `err`.
 */
#ifndef KV_CONF_LINT_H
#define KV_CONF_LINT_H

#include "store/base/status.h"

/* Looks for a variable without braces, in a text that is not expanded yet. */
int lint_variables(const char *text, struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_CONF_LINT_H */
