/* escape.c: percent-encodes bytes. */
#include "agent/context/text/escape.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "store/base/mem.h"

char *escape_bytes(struct slice bytes)
{
	char *text = kv_malloc(3 * bytes.n + 1);
	size_t n = 0;

	for (size_t i = 0; i < bytes.n; i++) {
		int c = bytes.p[i];

		if (c != 0 && c < 0x80 &&
		    (isalnum(c) || strchr("/._-:", c) != NULL)) {
			text[n++] = (char)c;
		} else {
			n += (size_t)snprintf(text + n, 4, "%%%02X",
					      (unsigned)c);
		}
	}
	text[n] = '\0';
	return text;
}
