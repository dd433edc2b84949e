/* command_text.h: the arguments of a command that a person can paste. Both
 * functions return a new string. */
#ifndef KV_COMMAND_TEXT_H
#define KV_COMMAND_TEXT_H

#include "store/base/base.h"

/* The text, in quotes if a shell needs them. */
char *command_word(const char *text) KV_MUSTCHECK;
/* The URI with an absolute path, so that it works in any directory. */
char *command_uri(const char *text) KV_MUSTCHECK;

#endif /* KV_COMMAND_TEXT_H */
