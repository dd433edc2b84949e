/* env.c: reads an environment file. See reader.h.
 *
 * The format has no specification, so three rules decide:
 *
 *   - A value is what a POSIX shell reads.
 *   - A line from which a shell gets no value, such as `a.b = two words` or
 *     `URL=x?a=1&b=2`, is read as the dotenv libraries read it.
 *   - A value is refused if a shell would expand it, or if those libraries
 *     commonly give it another meaning. */
#include "store/document/reader.h"

#define BLANKS " \t"
#define LINE_ENDS "\r\n"
#define SHELL_NAME \
	"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_0123456789"
#define QUOTE_IT "put the value in single quotes"

static bool at_line_end(const struct doc_reader *r)
{
	return r->rest.n == 0 || doc_at(r->rest, 0, LINE_ENDS);
}

static void next_line(struct doc_reader *r)
{
	doc_take_line(&r->rest);
	r->line++;
}

/* Does the line have only blanks left, perhaps with a comment after them? */
static bool at_value_end(const struct doc_reader *r)
{
	struct slice rest = r->rest;
	bool is_spaced = doc_skip(&rest, BLANKS) > 0;

	return rest.n == 0 ||
	       doc_at(rest, 0, is_spaced ? LINE_ENDS "#" : LINE_ENDS);
}

/* Moves the next byte to the value. Every kind of line end becomes LF. */
static void keep_byte(struct doc_reader *r)
{
	if (at_line_end(r)) {
		next_line(r);
		doc_append(r, &r->value, slice_str("\n"));
	} else {
		doc_append(r, &r->value, doc_take(&r->rest, 1));
	}
}

static void refuse_expansion(struct doc_reader *r)
{
	bool is_dollar = doc_at(r->rest, 0, "$") &&
			 doc_at(r->rest, 1, SHELL_NAME "{([@*#?$!-\\");

	if (is_dollar || doc_at(r->rest, 0, "`")) {
		doc_refuse(r,
			   "a shell would expand the '%c'; write the result "
			   "instead, or " QUOTE_IT " to keep it as it is",
			   r->rest.p[0]);
	}
}

/* ---- values in quotes ---- */

/* Reads a backslash in double quotes. */
static void read_escape(struct doc_reader *r)
{
	if (doc_at(r->rest, 1, LINE_ENDS)) {
		next_line(r);
	} else if (doc_at(r->rest, 1, "$`\"\\")) {
		doc_take(&r->rest, 1);
		keep_byte(r);
	} else if (doc_at(r->rest, 1, "abfnrtv'")) {
		doc_refuse(r, "a shell keeps this backslash, but other readers "
			      "take it for an escape such as \\n; write the "
			      "line break or other character itself, or \\\\ "
			      "for a backslash");
	} else {
		keep_byte(r);
	}
}

static void read_quotes(struct doc_reader *r)
{
	uint8_t quote = doc_take(&r->rest, 1).p[0];
	uint32_t first_line = r->line;

	while (doc_ok(r) && r->rest.n > 0 && r->rest.p[0] != quote) {
		if (quote == '\'') {
			keep_byte(r);
		} else if (r->rest.p[0] == '\\') {
			read_escape(r);
		} else {
			refuse_expansion(r);
			keep_byte(r);
		}
	}
	if (r->rest.n > 0) {
		doc_take(&r->rest, 1);
	} else {
		r->line = first_line;
		doc_refuse(r, "the quote is never closed");
	}
}

/* Reads quotes, and the parts that programs join to them to write a single
 * quote: 'it'\''s' and 'it'"'"'s'. */
static void read_quoted(struct doc_reader *r)
{
	const char *openers = "'\"";

	while (doc_ok(r) && !at_value_end(r)) {
		if (doc_at(r->rest, 0, openers)) {
			openers = r->rest.p[0] == '"' ? "'" : "\"";
			read_quotes(r);
		} else if (slice_starts(r->rest, slice_str("\\'"))) {
			openers = "'\"";
			doc_take(&r->rest, 1);
			keep_byte(r);
		} else {
			doc_refuse(r, "text after the closing quote; put the "
				      "whole value in quotes of a kind that it "
				      "does not contain, and a space before a "
				      "comment");
		}
	}
}

/* ---- values without quotes ---- */

static bool begins_assignment(struct slice word)
{
	return doc_skip(&word, SHELL_NAME) > 0 && doc_at(word, 0, "=");
}

/* Moves blanks to the value, unless a shell would end the value at them without
 * an error. */
static void read_blanks(struct doc_reader *r, bool is_exported)
{
	struct slice blanks = r->rest;

	blanks.n = doc_skip(&r->rest, BLANKS);
	doc_append(r, &r->value, blanks);
	if (is_exported || begins_assignment(r->rest)) {
		doc_refuse(r, "a shell would end the value at the space; "
			      "remove that, or " QUOTE_IT);
	}
}

/* `A=1;` and `A=1; export A` are from a script, but `A=Host=x;Port=1;` is one
 * value. */
static bool ends_command(const struct doc_reader *r)
{
	bool has_settings =
	    r->value.n > 0 && memchr(r->value.p, '=', r->value.n) != NULL;

	return doc_at(r->rest, 0, ";") && !has_settings &&
	       (r->rest.n == 1 || doc_at(r->rest, 1, BLANKS LINE_ENDS));
}

static bool is_special(const struct doc_reader *r)
{
	const struct doc_buffer *value = &r->value;

	if (doc_at(r->rest, 0, "~")) {
		return value->n == 0 || value->p[value->n - 1] == ':';
	}
	if (doc_at(r->rest, 0, "(")) {
		return value->n == 0; /* an array of bash */
	}
	return doc_at(r->rest, 0, "\\") || ends_command(r);
}

static void read_bare(struct doc_reader *r, bool is_exported)
{
	while (doc_ok(r) && !at_value_end(r)) {
		if (doc_at(r->rest, 0, BLANKS)) {
			read_blanks(r, is_exported);
		} else if (doc_at(r->rest, 0, "'\"")) {
			doc_refuse(r, "a shell would remove the quotes inside "
				      "the value; put the whole value in "
				      "quotes of the other kind");
		} else if (is_special(r)) {
			doc_refuse(r,
				   "a shell gives the '%c' a meaning of its "
				   "own; " QUOTE_IT " to keep it as it is",
				   r->rest.p[0]);
		} else {
			refuse_expansion(r);
			keep_byte(r);
		}
	}
}

/* ---- lines ---- */

static bool take_export(struct slice *line)
{
	struct slice rest = *line;

	if (!slice_starts(rest, slice_str("export"))) {
		return false;
	}
	doc_take(&rest, strlen("export"));
	if (doc_skip(&rest, BLANKS) == 0 || doc_at(rest, 0, "=")) {
		return false;
	}
	*line = rest;
	return true;
}

/* Reads what follows the '='. */
static void read_value(struct doc_reader *r, bool is_exported)
{
	r->value.n = 0;
	if (doc_at(r->rest, 0, BLANKS) && !at_value_end(r)) {
		read_blanks(r, is_exported);
		r->value.n = 0;
	}
	if (doc_at(r->rest, 0, "'\"")) {
		read_quoted(r);
	} else {
		read_bare(r, is_exported);
	}
}

static void read_assignment(struct doc_reader *r)
{
	bool is_exported = take_export(&r->rest);
	struct slice name = r->rest;

	name.n = doc_skip(&r->rest, SHELL_NAME ".-/");
	if (doc_skip(&r->rest, BLANKS) > 0) {
		is_exported = false; /* a shell fails on `export A = b` */
	}
	if (name.n == 0 || !doc_at(r->rest, 0, "=")) {
		doc_refuse(r, "expected NAME=VALUE, with only ASCII letters, "
			      "digits and _ . - / in the name; a comment "
			      "begins with #");
		return;
	}
	doc_take(&r->rest, 1);
	r->key.n = 0;
	doc_append_name(r, name);
	read_value(r, is_exported);
	doc_add_setting(r, doc_bytes(&r->value));
}

void doc_read_env(struct doc_reader *r)
{
	while (doc_ok(r) && r->rest.n > 0) {
		doc_skip(&r->rest, BLANKS);
		if (!at_line_end(r) && !doc_at(r->rest, 0, "#")) {
			read_assignment(r);
		}
		next_line(r);
	}
	if (r->out->n == 0) {
		doc_refuse_empty(r);
	}
}
