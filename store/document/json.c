/* json.c: reads strict JSON (RFC 8259). jansson is not used, because it loses
 * the text of a number, refuses Consul's largest Flags, and would hold a whole
 * export as a tree. See reader.h. */
#include "store/base/text/no_break.h"
#include "store/document/reader.h"

#define DIGITS "0123456789"

static void expected(struct doc_reader *r, const char *what)
{
	if (r->rest.n == 0) {
		doc_refuse(r, "not JSON: the file is cut short");
	} else if (doc_at(r->rest, 0, "/#")) {
		doc_refuse(r, "not JSON: comments are not allowed");
	} else if (slice_starts(r->rest, slice_str(NO_BREAK_SPACE))) {
		doc_refuse(r, "not JSON: " NO_BREAK_ADVICE);
	} else {
		doc_refuse(r, "not JSON: expected %s", what);
	}
}

uint8_t doc_json_peek(struct doc_reader *r)
{
	doc_skip(&r->rest, " \t");
	while (doc_at(r->rest, 0, "\r\n")) {
		doc_take_line(&r->rest);
		r->line += r->rest.n > 0;
		doc_skip(&r->rest, " \t");
	}
	return r->rest.n > 0 && doc_ok(r) ? r->rest.p[0] : 0;
}

/* Removes the first byte if it is in `set`. */
static bool take_one(struct slice *s, const char *set)
{
	if (!doc_at(*s, 0, set)) {
		return false;
	}
	doc_take(s, 1);
	return true;
}

static bool take_token(struct doc_reader *r, const char *token)
{
	return doc_json_peek(r) != 0 && take_one(&r->rest, token);
}

static bool is_number(struct slice s)
{
	take_one(&s, "-");
	if (!take_one(&s, "0") && doc_skip(&s, DIGITS) == 0) {
		return false;
	}
	if (take_one(&s, ".") && doc_skip(&s, DIGITS) == 0) {
		return false;
	}
	if (take_one(&s, "eE")) {
		take_one(&s, "+-");
		if (doc_skip(&s, DIGITS) == 0) {
			return false;
		}
	}
	return s.n == 0;
}

enum doc_kind doc_json_kind(struct slice word)
{
	if (is_number(word)) {
		return DOC_NUMBER;
	}
	if (doc_is(word, "true") || doc_is(word, "false")) {
		return DOC_BOOL;
	}
	return doc_is(word, "null") ? DOC_NULL : DOC_STRING;
}

struct slice doc_json_take_literal(struct slice *s)
{
	size_t n = 0;

	while (n < s->n && s->p[n] >= ' ' && s->p[n] != '"' &&
	       s->p[n] != '\\') {
		n++;
	}
	return doc_take(s, n);
}

static void read_escape(struct doc_reader *r)
{
	static const char letters[] = "\"\\/bfnrt", bytes[] = "\"\\/\b\f\n\r\t";

	if (doc_at(r->rest, 1, "u")) {
		doc_unescape_unicode(r, &r->rest, &r->value);
	} else if (doc_at(r->rest, 1, letters)) {
		const char *letter =
		    strchr(letters, doc_take(&r->rest, 2).p[1]);

		doc_append(r, &r->value, slice_of(&bytes[letter - letters], 1));
	} else {
		doc_refuse(r, "not JSON: an escape is invalid or incomplete; "
			      "write a backslash as \\\\");
	}
}

/* Reads what follows the opening quote. */
static struct slice read_string(struct doc_reader *r)
{
	struct slice start = doc_json_take_literal(&r->rest);

	if (take_one(&r->rest, "\"")) {
		return start;
	}
	r->value.n = 0;
	doc_append(r, &r->value, start);
	while (doc_ok(r) && doc_at(r->rest, 0, "\\")) {
		read_escape(r);
		doc_append(r, &r->value, doc_json_take_literal(&r->rest));
	}
	if (!take_one(&r->rest, "\"")) {
		expected(r, "a closing quote before the line break, tab or "
			    "control character");
	}
	return doc_keep(r, &r->nodes, doc_bytes(&r->value));
}

static struct doc_node *read_word(struct doc_reader *r)
{
	struct slice word = r->rest;
	enum doc_kind kind;

	word.n = doc_skip(&r->rest, DIGITS "+-.Eabcdefghijklmnopqrstuvwxyz");
	kind = doc_json_kind(word);
	if (kind == DOC_STRING) {
		expected(r, "a value; text needs double quotes");
	}
	return doc_scalar(r, kind, word);
}

bool doc_json_next(struct doc_reader *r, enum doc_kind kind, size_t i)
{
	bool map = kind == DOC_MAP;
	const char *closing = map ? "}" : "]";
	uint32_t comma_line;

	if (i == 0 && !take_token(r, map ? "{" : "[")) {
		doc_refuse(r, "expected a JSON %s", map ? "object" : "list");
	}
	if (take_token(r, closing)) {
		return false;
	}
	if (i > 0 && !take_token(r, ",")) {
		expected(r, map ? "',' or '}'" : "',' or ']'");
	}
	comma_line = r->line;
	if (take_token(r, closing)) {
		r->line = comma_line;
		doc_refuse(r, "not JSON: a comma before '%s'", closing);
	}
	return doc_ok(r);
}

struct slice doc_json_name(struct doc_reader *r)
{
	struct slice name;

	if (!take_token(r, "\"")) {
		expected(r, "a name in double quotes");
		return slice_str("");
	}
	name = read_string(r);
	if (!take_token(r, ":")) {
		expected(r, "':'");
	}
	return name;
}

static struct doc_node *read_children(struct doc_reader *r, enum doc_kind kind,
				      unsigned depth)
{
	struct doc_node *n = doc_begin(r, kind, depth), **tail;

	if (n == NULL) {
		return NULL;
	}
	tail = &n->first;
	for (size_t i = 0; doc_json_next(r, kind, i); i++) {
		uint32_t line = r->line;
		struct slice name =
		    kind == DOC_MAP ? doc_json_name(r) : slice_str("");
		struct doc_node *child = doc_json_value(r, depth + 1);

		if (child == NULL) {
			return NULL;
		}
		child->name = name;
		child->line = line;
		*tail = child;
		tail = &child->next;
	}
	return doc_close(r, n);
}

struct doc_node *doc_json_value(struct doc_reader *r, unsigned depth)
{
	switch (doc_json_peek(r)) {
	case '{':
		return read_children(r, DOC_MAP, depth);
	case '[':
		return read_children(r, DOC_LIST, depth);
	case '"':
		doc_take(&r->rest, 1);
		return doc_scalar(r, DOC_STRING, read_string(r));
	default:
		return read_word(r);
	}
}

void doc_json_skip(struct doc_reader *r, unsigned depth)
{
	uint8_t first = doc_json_peek(r);
	enum doc_kind kind = first == '{' ? DOC_MAP : DOC_LIST;

	if (first != '{' && first != '[') {
		(void)doc_json_value(r, depth);
		doc_forget_nodes(r);
		return;
	}
	doc_check_depth(r, depth + 1);
	for (size_t i = 0; doc_json_next(r, kind, i); i++) {
		if (kind == DOC_MAP) {
			(void)doc_json_name(r);
		}
		doc_json_skip(r, depth + 1);
	}
}

void doc_json_end(struct doc_reader *r)
{
	if (doc_json_peek(r) != 0) {
		expected(r, "the end of the file after the first document");
	}
}
