/* no_break.c: finds no-break spaces; see no_break.h. */
#include "store/base/text/no_break.h"

static bool needs_space_after(uint8_t c)
{
	return c == '\n' || c == ':' || c == '-';
}

size_t no_break_yaml_line(struct slice text, size_t last_line)
{
	size_t line = 1, found = 0;
	uint8_t previous = '\n'; /* not counting spaces */

	for (size_t i = 0; i < text.n && line <= last_line; i++) {
		struct slice rest = slice_of(text.p + i, text.n - i);

		if (needs_space_after(previous) &&
		    slice_starts(rest, slice_str(NO_BREAK_SPACE))) {
			found = line;
		}
		if (text.p[i] == '\n') {
			line++;
		}
		if (text.p[i] != ' ') {
			previous = text.p[i];
		}
	}
	return found;
}
