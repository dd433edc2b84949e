/* properties.c: reads the format of java.util.Properties. See reader.h. */
#include "store/document/reader.h"

#define BLANKS " \t\f"

/* Does the line end with an odd number of backslashes? */
static bool is_continued(struct slice line)
{
	size_t n = 0;

	while (n < line.n && line.p[line.n - 1 - n] == '\\') {
		n++;
	}
	return n % 2 == 1;
}

static struct slice take_unindented_line(struct slice *text)
{
	struct slice line = doc_take_line(text);

	doc_skip(&line, BLANKS);
	return line;
}

static bool begins_property(struct slice line)
{
	return line.n > 0 && !doc_at(line, 0, "#!");
}

/* Removes the name and the blanks after it. The result still has its escapes.
 */
static struct slice take_name(struct slice *line)
{
	struct slice name;
	size_t n = 0;

	while (n < line->n && !doc_at(*line, n, "=:" BLANKS)) {
		n += line->p[n] == '\\' ? 2 : 1;
	}
	name = doc_take(line, KV_MIN(n, line->n));
	doc_skip(line, BLANKS);
	return name;
}

static void unescape(struct doc_reader *r, struct slice s,
		     struct doc_buffer *to)
{
	static const char letters[] = "tnrf", bytes[] = "\t\n\r\f";

	while (s.n > 0 && doc_ok(r)) {
		if (s.p[0] != '\\') {
			doc_append(r, to, doc_take(&s, 1));
		} else if (doc_at(s, 1, "u")) {
			doc_unescape_unicode(r, &s, to);
		} else if (doc_at(s, 1, letters)) {
			const char *letter =
			    strchr(letters, doc_take(&s, 2).p[1]);

			doc_append(r, to,
				   slice_of(&bytes[letter - letters], 1));
		} else {
			doc_append(r, to, slice_of(doc_take(&s, 2).p + 1, 1));
		}
	}
}

static void add_property(struct doc_reader *r, struct slice line)
{
	r->key.n = r->value.n = 0;
	unescape(r, take_name(&line), &r->value);
	doc_append_name(r, doc_bytes(&r->value));
	r->value.n = 0;
	if (doc_at(line, 0, "=:")) {
		doc_take(&line, 1);
		doc_skip(&line, BLANKS);
	}
	unescape(r, line, &r->value);
	doc_add_setting(r, doc_bytes(&r->value));
}

/* Does the line begin another section, as Spring Boot reads it? Beside a
 * comment with the same sign, it is only a decoration. */
static bool is_separator(struct slice before, struct slice line,
			 struct slice rest)
{
	struct slice sign, after = take_unindented_line(&rest);

	if (!slice_starts(line, slice_str("#---")) &&
	    !slice_starts(line, slice_str("!---"))) {
		return false;
	}
	sign = doc_take(&line, 1);
	doc_take(&line, strlen("---"));
	doc_skip(&line, BLANKS);
	return line.n == 0 && !slice_starts(before, sign) &&
	       !slice_starts(after, sign);
}

void doc_read_properties(struct doc_reader *r)
{
	struct doc_buffer joined = {0};
	struct slice line = {0};
	uint32_t separator =
	    0; /* the line that has ended a section with keys */

	for (uint32_t number = 1; r->rest.n > 0 && doc_ok(r); number++) {
		struct slice before = line, whole = doc_take_line(&r->rest);

		line = whole;
		doc_skip(&line, BLANKS);
		if (joined.n == 0 && !begins_property(line)) {
			if (r->out->n > 0 &&
			    is_separator(before, whole, r->rest)) {
				separator = number;
			}
			continue;
		}
		if (separator != 0) {
			r->line = separator;
			doc_refuse(r, "a second section, as Spring Boot reads "
				      "this line; give each section a file, or "
				      "remove the line to merge them");
		} else if (joined.n == 0) {
			r->line = number;
		}
		doc_append(r, &joined, line);
		if (!doc_ok(r)) {
			break;
		}
		if (!is_continued(line)) {
			add_property(r, doc_bytes(&joined));
			joined.n = 0;
		} else if (r->rest.n > 0) {
			joined.n--; /* the backslash */
		} else {
			r->line = number;
			doc_refuse(r, "the last line ends with a backslash; "
				      "the file may be cut short");
		}
	}
	kv_free(joined.p);
	if (r->out->n == 0) {
		doc_refuse_empty(r);
	}
}
