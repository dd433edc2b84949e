/* lookalike.c: formats whose lines are valid as properties too, but can mean
 * something else. See reader.h.
 *
 * kvmirror has no parsers for them. If a file's name shows such a format, the
 * file is read as properties only if that makes no difference. */
#include <strings.h>

#include "store/document/reader.h"

#define BLANKS " \t"
#define WORD                                                   \
	"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz" \
	"0123456789_-"

struct doc_lookalike {
	const char *extensions[5]; /* ends with NULL */
	const char *title;
	const char *comment_signs; /* that begin a comment after a blank */
	bool has_variables;	   /* $NAME is replaced */
	bool is_typed;	       /* text needs quotes, and a dot divides a name */
	bool indent_continues; /* an indented line is part of the last value */
};

static const struct doc_lookalike lookalikes[] = {
    {{"env", "envrc", "sh"}, "an environment file", "#", .has_variables = true},
    {{"toml"}, "TOML", "#", .is_typed = true},
    {{"tfvars", "tf", "hcl"}, "HCL", "#", .is_typed = true},
    {{"ini"}, "an INI file", "#;", .indent_continues = true},
};

static const struct doc_lookalike *by_extension(const char *text, size_t n)
{
	for (size_t i = 0; i < KV_COUNT(lookalikes); i++) {
		const char *const *known = lookalikes[i].extensions;

		for (; *known != NULL; known++) {
			if (strlen(*known) == n &&
			    strncasecmp(text, *known, n) == 0) {
				return &lookalikes[i];
			}
		}
	}
	return NULL;
}

const struct doc_lookalike *doc_lookalike_of(const char *path)
{
	const struct doc_lookalike *format = NULL;
	const char *slash = strrchr(path, '/');
	const char *dot = strchr(slash == NULL ? path : slash, '.');

	for (; dot != NULL && format == NULL; dot = strchr(dot + 1, '.')) {
		format = by_extension(dot + 1, strcspn(dot + 1, ".-_"));
	}
	return format;
}

static bool has_only(struct slice s, const char *set)
{
	doc_skip(&s, set);
	return s.n == 0;
}

/* Numbers, truth values and dates are kept as they are written. */
static bool is_literal(struct slice value)
{
	return has_only(value, WORD "+.: ") && !doc_is(value, "null");
}

/* These return what properties would read differently, or NULL. */

/* `text` is all that follows the '='. */
static const char *difference_in_value(const struct doc_lookalike *format,
				       struct slice text)
{
	struct slice value = text;

	doc_skip(&value, BLANKS);
	if (doc_at(value, 0, "\"'`")) {
		return "the quotes";
	}
	for (size_t i = 0; i < text.n; i++) {
		if (text.p[i] == '\\') {
			return "the backslash";
		}
		if (doc_at(text, i, BLANKS) &&
		    doc_at(text, i + 1, format->comment_signs)) {
			return "the comment";
		}
		if (format->has_variables && text.p[i] == '$' &&
		    doc_at(text, i + 1, WORD "{($")) {
			return "the '$'";
		}
	}
	if (value.n > 0 && doc_at(value, value.n - 1, BLANKS)) {
		return "the blanks at the end";
	}
	return format->is_typed && !is_literal(value) ? "the value" : NULL;
}

static const char *difference_in_line(const struct doc_lookalike *format,
				      struct slice line)
{
	bool is_indented = doc_skip(&line, BLANKS) > 0;
	struct slice name = line;

	if (line.n == 0 || line.p[0] == '#') {
		return NULL;
	}
	if (line.p[0] == '[') {
		return "the section";
	}
	if (is_indented && format->indent_continues) {
		return "the indentation";
	}
	name.n = 0;
	while (line.n > 0 && !doc_at(line, 0, "=:\\\"'!;\f" BLANKS)) {
		name.n += doc_take(&line, 1).n;
	}
	doc_skip(&line, BLANKS);
	if (name.n == 0 || !doc_at(line, 0, "=")) {
		return doc_is(name, "export") ? "'export'" : "this line";
	}
	if (format->is_typed && !has_only(name, WORD)) {
		return "the name";
	}
	doc_take(&line, 1);
	return difference_in_value(format, line);
}

void doc_check_lookalike(struct doc_reader *r,
			 const struct doc_lookalike *format, struct slice text)
{
	for (uint32_t number = 1; text.n > 0; number++) {
		const char *difference =
		    difference_in_line(format, doc_take_line(&text));

		if (difference != NULL) {
			kv_err_clear(&r->err);
			r->line = number;
			doc_refuse(r,
				   "by its name the file is %s, but it would "
				   "be read as properties, which treat %s "
				   "differently; convert it to YAML or JSON, "
				   "or accept that with format=properties",
				   format->title, difference);
			return;
		}
	}
}
