/* no_break.h: finds no-break spaces, which come with text that is copied from a
 * web page. They look like spaces, so a parser's own error is of no help. */
#ifndef KV_NO_BREAK_H
#define KV_NO_BREAK_H

#include "store/base/slice.h"

#define NO_BREAK_SPACE "\xc2\xa0"
#define NO_BREAK_ADVICE \
	"a no-break space (U+00A0); replace it with an ordinary space"

/* Returns the last line up to `last_line` that has one where YAML needs a
 * space: in the indentation, or after ':' or '-'. Lines count from 1; 0 means
 * none. It does not parse the text, so use it only to explain an error. */
size_t no_break_yaml_line(struct slice text, size_t last_line);

#endif /* KV_NO_BREAK_H */
