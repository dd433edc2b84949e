/* command_text.c: the arguments of a command that a person can paste. */
#include "agent/context/text/command_text.h"

#include <stdlib.h>
#include <unistd.h>

#include "agent/context/text/escape.h"
#include "store/base/text/shell_word.h"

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
		char *escaped = escape_bytes(slice_str(cwd));

		whole = kv_asprintf("%s:%s/%s", u->scheme, escaped, colon + 1);
		kv_free(escaped);
	}
	uri_free(u);
	free(cwd);
	return whole != NULL ? whole : kv_strdup(text);
}

static char *option_of(const char *name, struct slice value)
{
	char *escaped = escape_bytes(value);
	char *option = kv_asprintf("%s=%s", name, escaped);

	kv_free(escaped);
	return option;
}

char *command_without_option(const char *uri, const char *name)
{
	char *text = kv_strdup(uri);
	char *at = strchr(text, '?');
	size_t n = strlen(name);

	while (at != NULL &&
	       (strncmp(at + 1, name, n) != 0 || at[n + 1] != '=')) {
		at = strchr(at + 1, '&');
	}
	if (at != NULL) {
		const char *next = strchr(at + 1, '&');

		if (next == NULL) {
			*at = '\0';
		} else {
			memmove(at + 1, next + 1, strlen(next));
		}
	}
	return text;
}

bool command_option_is(const struct uri *u, const char *name, const char *value)
{
	const char *given = uri_option(u, name);

	return given != NULL && strcmp(given, value) == 0;
}

char *command_prefix_option(const struct uri *u)
{
	const char *raw = uri_option(u, "raw_prefix");

	if (raw != NULL) {
		return option_of("raw_prefix", slice_str(raw));
	}
	return u->prefix_n == 0
		   ? kv_strdup("")
		   : option_of("prefix", slice_of(u->prefix, u->prefix_n));
}

char *command_start_option(const char *start, bool is_raw)
{
	return is_raw ? option_of("raw_prefix", slice_str(start))
		      : option_of("prefix", slice_of(start, strlen(start) - 1));
}

char *command_with_prefix(const struct uri *u, const char *option)
{
	char *without_raw = command_without_option(u->text, "raw_prefix");
	char *bare = command_without_option(without_raw, "prefix");
	char *uri = kv_asprintf("%s%c%s", bare,
				strchr(bare, '?') == NULL ? '?' : '&', option);

	kv_free(without_raw);
	kv_free(bare);
	return uri;
}

char *command_with_option(const char *uri, const char *name, const char *value)
{
	char *bare = command_without_option(uri, name);
	char *text =
	    kv_asprintf("%s%c%s=%s", bare,
			strchr(bare, '?') == NULL ? '?' : '&', name, value);

	kv_free(bare);
	return text;
}

bool command_uri_says(const char *uri, const char *name, const char *value)
{
	struct uri *u = NULL;
	bool says = uri_parse(uri, &u, NULL) == KV_OK &&
		    command_option_is(u, name, value);

	uri_free(u);
	return says;
}
