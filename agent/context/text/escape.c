/* escape.c: percent-encodes bytes. */
#include "agent/context/text/escape.h"

#include "store/base/text/percent.h"

char *escape_bytes(struct slice bytes)
{
	char *text = kv_malloc(PERCENT_ROOM(bytes.n));

	percent_encode(bytes, "/._-:", text);
	return text;
}
