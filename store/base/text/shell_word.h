/* shell_word.h: a name or a path as one word of a command in a message. */
#ifndef KV_SHELL_WORD_H
#define KV_SHELL_WORD_H

#include <stddef.h>

/* What a shell takes literally. */
#define SHELL_PLAIN                                            \
	"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ" \
	"0123456789%+,-./:=@_"

/* Returns `text`, or `buf` with the text in quotes if a shell needs them or if
 * it ends like a sentence. What does not fit is left out. */
const char *shell_word(const char *text, char *buf, size_t cap);

/* Returns the argument that names a route, wherever it is in the command. A
 * name that looks like an option becomes --route=NAME. If the word does not fit
 * into `buf`, the result is the placeholder ROUTE: a part of a name could be
 * the name of another route. */
const char *shell_route(const char *name, char *buf, size_t cap);

/* shell_route, valid until the end of the block. The short form leaves room in
 * an error text for the rest of the command. */
#define ROUTE_WORD(route) shell_route(route, (char[104]){0}, 104)
#define LONG_ROUTE_WORD(route) shell_route(route, (char[2048]){0}, 2048)

#endif /* KV_SHELL_WORD_H */
