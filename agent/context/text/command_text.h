/* command_text.h: the arguments of a command that a person can paste. Strings
 * that are returned are new. */
#ifndef KV_COMMAND_TEXT_H
#define KV_COMMAND_TEXT_H

#include "store/uri.h"

/* The text, in quotes if a shell needs them. */
char *command_word(const char *text) KV_MUSTCHECK;
/* The URI with an absolute path, so that it works in any directory. */
char *command_uri(const char *text) KV_MUSTCHECK;
char *command_without_option(const char *uri, const char *name) KV_MUSTCHECK;

/* Does the URI spell out this value for the option? */
bool command_option_is(const struct uri *u, const char *name,
		       const char *value);
/* The option that selects the URI's tree, such as "prefix=/app"; or "". */
char *command_prefix_option(const struct uri *u) KV_MUSTCHECK;
/* The option for the names that begin with `start`, which ends in a slash
 * unless `is_raw`. */
char *command_start_option(const char *start, bool is_raw) KV_MUSTCHECK;
/* The URI with such an option in place of its own. */
char *command_with_prefix(const struct uri *u, const char *option) KV_MUSTCHECK;

/* The URI with this option in place of its own. The value is not escaped. */
char *command_with_option(const char *uri, const char *name,
			  const char *value) KV_MUSTCHECK;
/* command_option_is() for the text of a URI. */
bool command_uri_says(const char *uri, const char *name, const char *value);

#endif /* KV_COMMAND_TEXT_H */
