/* expand.c: replaces ${VAR}, ${VAR:-default} and ~ in a value of the file. */
#include "conf/expand.h"

#include <stdio.h>
#include <stdlib.h>

#include "store/base/slice.h"

#define LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_"

static int variable(struct conf *c, const char *name, struct slice *out,
		    struct kv_err *err)
{
	const char *value = getenv(name);
	size_t i = 0;

	if (value == NULL) {
		return kv_fail_tagged(err, KV_KEY_NOT_FOUND, KV_TAG_VARIABLE,
				      "the environment variable %s is not set",
				      name);
	}
	if (strpbrk(value, "\r\n") != NULL) {
		return kv_fail_tagged(
		    err, KV_BAD_ARGUMENT, KV_TAG_VARIABLE,
		    "the environment variable %s contains a line "
		    "break; remove it",
		    name);
	}
	*out = slice_of(value, strlen(value));
	while (i < c->n_expanded && c->expanded[i] != value) {
		i++;
	}
	mem_grow((void **)&c->expanded, &c->cap_expanded, i + 1, sizeof value);
	c->expanded[i] = value;
	c->n_expanded = KV_MAX(c->n_expanded, i + 1);
	return KV_OK;
}

/* Reads the ${...} at *p, and moves *p past it. */
static int reference(struct conf *c, const char **p, struct slice *out,
		     struct kv_err *err)
{
	const char *start = *p + 2, *value;
	size_t n = strspn(start, LETTERS "0123456789");
	bool has_default = strncmp(start + n, ":-", 2) == 0;
	const char *end =
	    start + n + (has_default ? strcspn(start + n, "{}") : 0);
	char name[256];

	if (strspn(start, LETTERS) == 0 || n >= sizeof name || *end != '}') {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "expected ${NAME} or ${NAME:-default}; write $${ "
		    "for a literal ${");
	}
	(void)snprintf(name, sizeof name, "%.*s", (int)n, start);
	*p = end + 1;
	value = getenv(name);
	if (has_default && (value == NULL || value[0] == '\0')) {
		*out = slice_of(start + n + 2, (size_t)(end - start) - n - 2);
		return KV_OK;
	}
	return variable(c, name, out, err);
}

/* Does a path begin after the first n bytes of `text`? In a URI it does after
 * `sqlite:`, and in an option after `=` or `=file:`. */
static bool path_begins(enum expand how, const char *text, size_t n)
{
	if (how != EXPAND_URI || n == 0) {
		return how == EXPAND_PATH && n == 0;
	}
	if (memchr(text, '?', n) == NULL) {
		return memchr(text, ':', n) == text + n - 1;
	}
	return text[n - 1] == '=' ||
	       (n > 6 && memcmp(text + n - 6, "=file:", 6) == 0);
}

int expand(struct conf *c, enum expand how, const char *text, char *out,
	   struct kv_err *err)
{
	size_t n = 0;

	while (*text != '\0') {
		struct slice part = slice_of(text, 1);
		int status = KV_OK;

		if (how != EXPAND_NONE && strncmp(text, "$${", 3) == 0) {
			part = slice_of("${", 2);
			text += 3;
		} else if (how != EXPAND_NONE && strncmp(text, "${", 2) == 0) {
			status = reference(c, &text, &part, err);
		} else {
			text++;
		}
		/* A default may begin with ~, too. */
		if (status == KV_OK && part.n > 0 && part.p[0] == '~' &&
		    (part.n > 1 ? part.p[1] : *text) == '/' &&
		    path_begins(how, out, n)) {
			struct slice home = slice_of("", 0);

			status = variable(c, "HOME", &home, err);
			home.n = KV_MIN(home.n, CONF_TEXT_MAX - n);
			memcpy(out + n, home.p, home.n);
			n += home.n;
			part = slice_of(part.p + 1, part.n - 1);
		}
		if (status != KV_OK) {
			return status;
		}
		if (part.n > CONF_TEXT_MAX - n) {
			return kv_fail(err, KV_BAD_ARGUMENT,
				       "the value is longer than %d bytes",
				       CONF_TEXT_MAX);
		}
		memcpy(out + n, part.p, part.n);
		n += part.n;
	}
	out[n] = '\0';
	return KV_OK;
}

/* Finds the next ${NAME...} at or after *p, and moves *p past the name. */
static bool next_variable(const char **p, struct slice *name)
{
	while (**p != '\0' && strncmp(*p, "${", 2) != 0) {
		*p += strncmp(*p, "$${", 3) == 0 ? 3 : 1;
	}
	if (**p == '\0') {
		return false;
	}
	*name = slice_of(*p + 2, strspn(*p + 2, LETTERS "0123456789"));
	*p += 2 + name->n;
	return true;
}

static bool uses_variable(const char *text, struct slice wanted)
{
	struct slice name;

	while (next_variable(&text, &name)) {
		if (slice_eq(name, wanted)) {
			return true;
		}
	}
	return false;
}

/* Does the part of the URI that ends at `at` choose the store or its tree? */
static bool chooses_tree(const char *uri, const char *at)
{
	static const char *const options[] = {
	    "prefix=", "base_path=", "dc=", "namespace=", "partition="};
	const char *query = strchr(uri, '?');

	if (query == NULL || at <= query) {
		return true;
	}
	while (at[-1] != '&' && at - 1 != query) {
		at--;
	}
	for (size_t i = 0; i < KV_COUNT(options); i++) {
		if (strncmp(at, options[i], strlen(options[i])) == 0) {
			return true;
		}
	}
	return false;
}

struct conf_variables expand_find_variables(const char *uri, const char *state)
{
	struct conf_variables found = {0};
	char *list = found.not_in_state;
	struct slice name;

	for (const char *p = uri; next_variable(&p, &name);) {
		size_t n = strlen(list);

		if (!chooses_tree(uri, p)) {
			continue;
		}
		found.is_used = true;
		if (!uses_variable(state, name) && !uses_variable(list, name)) {
			(void)snprintf(list + n, sizeof found.not_in_state - n,
				       "%s${%.*s}", n == 0 ? "" : " and ",
				       (int)name.n, (const char *)name.p);
		}
	}
	return found;
}

void conf_hide(const struct conf *c, struct kv_err *err)
{
	static const char mask[] = "${...}";

	for (size_t i = 0; i < c->n_expanded; i++) {
		size_t n = strlen(c->expanded[i]);
		char *at = err->text;

		while (n > 0 && (at = strstr(at, c->expanded[i])) != NULL) {
			if (n < sizeof mask - 1) {
				/* Unless quoted, it may be an ordinary word. */
				if (at > err->text && at[-1] == '\'' &&
				    at[n] == '\'') {
					memset(at, '*', n);
				}
				at++;
				continue;
			}
			memmove(at + sizeof mask - 1, at + n,
				strlen(at + n) + 1);
			memcpy(at, mask, sizeof mask - 1);
			at += sizeof mask - 1;
		}
	}
}
