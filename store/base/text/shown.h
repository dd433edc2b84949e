/* shown.h: keeps passwords out of error texts.
 *
 * An error text should repeat the wrong input. But a misspelled URI can have a
 * password in any of its parts, and with mixed-up arguments a URI can be the
 * value of any option. Error texts therefore repeat input only if one of these
 * functions allows it:
 *
 *   shown_word   a value that is a simple word or a pattern for keys
 *   shown_name   a name that is almost a known one
 *   shown_path   the name of a file
 */
#ifndef KV_SHOWN_H
#define KV_SHOWN_H

#include "store/base/base.h"

#define SHOWN_MAX 128

/* Returns the text in quotes ('soon'), or "(hidden)" if it may contain a URI or
 * a password. */
const char *shown_word(const char *text, char buf[SHOWN_MAX]);

/* Is `name` the known name, or does it differ by one or two typing errors? Then
 * it can be repeated. */
bool shown_name(const char *name, const char *known);

/* Counts the typing errors that have made `name` of `known`. Two swapped
 * letters are one error. SIZE_MAX: the names are not alike. */
size_t shown_typos(const char *name, const char *known);

/* Returns the path if it certainly is one: it begins with '/' or '.', or a file
 * of this name exists. Else returns "(hidden)". */
const char *shown_path(const char *path);

/* Chooses the word that agrees with a number:
 *
 *   printf("%zu %s missing", n, plural(n, "key is", "keys are"));
 */
static inline const char *plural(uint64_t n, const char *one, const char *many)
{
	return n == 1 ? one : many;
}

#endif /* KV_SHOWN_H */
