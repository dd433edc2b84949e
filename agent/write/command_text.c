/* command_text.c: the arguments of a command that a person can paste. */
#include "agent/write/command_text.h"

#include <stdlib.h>
#include <unistd.h>

#include "agent/write/marks/mark_format.h"
#include "store/base/text/shell_word.h"
#include "store/uri.h"

char *command_word(const char *text)
{
	size_t cap = 4 * strlen(text) + 8;
	char *buf = kv_malloc(cap);
	char *word = kv_strdup(shell_word(text, buf, cap));

	kv_free(buf);
	return word;
}

char *command_uri(const char *text)
{
	const char *colon = strchr(text, ':');
	char *cwd = getcwd(NULL, 0), *whole = NULL;
	struct uri *u = NULL;

	if (cwd != NULL && uri_parse(text, &u, NULL) == KV_OK &&
	    u->path != NULL && u->path[0] != '/') {
		char *escaped = mark_escape(slice_str(cwd));

		whole = kv_asprintf("%s:%s/%s", u->scheme, escaped, colon + 1);
		kv_free(escaped);
	}
	uri_free(u);
	free(cwd);
	return whole != NULL ? whole : kv_strdup(text);
}
