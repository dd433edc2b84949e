/* yaml.c: builds nodes from libyaml's events. libyaml's own loader has no
 * limits, and is quadratic in depth and in anchors. See reader.h. */
#include <search.h>
#include <yaml.h>

#include "store/base/text/no_break.h"
#include "store/document/reader.h"

#define STANDARD_TAG "tag:yaml.org,2002:"
#define TAG_DIRECTIVES_MAX 100

struct anchor {
	struct slice name; /* first, for slice_order */
	const struct doc_node *node;
};

struct yaml {
	struct doc_reader *r;
	yaml_parser_t parser;
	yaml_event_t event;
	void *anchors; /* a tree of tsearch */
	size_t alias_bytes;
};

static const char *const nulls[] = {"", "~", "null", "Null", "NULL", NULL};
/* A scalar with one of these tags is read as if it had no quotes. */
static const char *const plain_tags[] = {"null",  "bool",  "int",
					 "float", "merge", NULL};
static const char *const other_tags[] = {
    "str", "binary", "timestamp", "map", "seq", "set", "omap", "pairs", NULL};

static struct slice text_of(const yaml_char_t *s)
{
	return slice_str((const char *)s);
}

static bool tag_in(const yaml_char_t *tag, const char *const *names)
{
	return slice_starts(text_of(tag), slice_str(STANDARD_TAG)) &&
	       doc_is_one_of(text_of(tag + strlen(STANDARD_TAG)), names);
}

static void parser_failed(struct yaml *y)
{
	const yaml_parser_t *p = &y->parser;
	struct doc_reader *r = y->r;
	struct slice text = r->rest, line = {0};
	size_t no_break = no_break_yaml_line(text, p->problem_mark.line + 1);

	if (p->error == YAML_MEMORY_ERROR || p->problem == NULL) {
		doc_no_memory(r);
		return;
	}
	if (p->error == YAML_READER_ERROR) {
		r->line = doc_line_at(text, p->problem_offset);
		doc_refuse(r, "not YAML: %s", p->problem);
		return;
	}
	for (r->line = 0; r->line <= p->problem_mark.line && text.n > 0;
	     r->line++) {
		line = doc_take_line(&text);
	}
	doc_skip(&line, " ");
	if (p->error == YAML_SCANNER_ERROR && doc_at(line, 0, "\t")) {
		doc_refuse(
		    r, "not YAML: the line is indented with a tab; use spaces");
	} else if (no_break != 0) {
		doc_refuse(r, "not YAML: %s; line %zu has " NO_BREAK_ADVICE,
			   p->problem, no_break);
	} else if (p->context != NULL && p->context_mark.line + 1 < r->line) {
		doc_refuse(r, "not YAML: %s %s that begins in line %zu",
			   p->problem, p->context, p->context_mark.line + 1);
	} else {
		doc_refuse(r, "not YAML: %s", p->problem);
	}
}

/* Reads the next event. False: its type is `end`, or there is an error. */
static bool next(struct yaml *y, yaml_event_type_t end)
{
	yaml_event_delete(&y->event);
	if (!doc_ok(y->r)) {
		return false;
	}
	if (!yaml_parser_parse(&y->parser, &y->event)) {
		parser_failed(y);
		return false;
	}
	y->r->line = (uint32_t)y->event.start_mark.line + 1;
	return y->event.type != end;
}

/* The text after a tag such as !include or !vault is not the value. */
static void check_tag(struct yaml *y, const yaml_char_t *tag)
{
	if (tag == NULL || doc_is(text_of(tag), "!")) {
		return;
	}
	if (!tag_in(tag, plain_tags) && !tag_in(tag, other_tags)) {
		doc_refuse(y->r, "custom tags are not supported; put a value "
				 "that begins with '!' in quotes");
	}
}

static void set_anchor(struct yaml *y, const yaml_char_t *name,
		       const struct doc_node *n)
{
	struct anchor *a, **found = NULL;

	if (name == NULL || n == NULL) {
		return;
	}
	a = arena_alloc(&y->r->nodes, sizeof *a);
	if (a != NULL) {
		a->name = doc_keep(y->r, &y->r->nodes, text_of(name));
		found = tsearch(a, &y->anchors, slice_order);
	}
	if (found == NULL) {
		doc_no_memory(y->r);
		return;
	}
	(*found)->node = n;
}

static void leave_in_arena(void *anchor)
{
	(void)anchor;
}

static struct doc_node *read_alias(struct yaml *y, unsigned depth)
{
	struct slice name = text_of(y->event.data.alias.anchor);
	struct anchor **found = tfind(&name, &y->anchors, slice_order);
	struct doc_node n;

	if (found == NULL) {
		doc_refuse(y->r, "this alias has no anchor before it; put a "
				 "value that begins with '*' in quotes");
		return NULL;
	}
	n = *(*found)->node;
	n.name = slice_str("");
	n.line = y->r->line;
	if (n.kind >= DOC_LIST && n.height == 0) {
		doc_refuse(y->r, "this alias is inside its own anchor");
	}
	y->alias_bytes += n.size;
	if (y->alias_bytes > (size_t)DOC_ALIASES_MIB << 20) {
		doc_refuse(y->r, "the aliases expand to more than %d MiB",
			   DOC_ALIASES_MIB);
	}
	doc_check_depth(y->r, depth + n.height);
	return doc_copy(y->r, &n);
}

static bool is_plain(const yaml_event_t *e)
{
	if (e->type != YAML_SCALAR_EVENT) {
		return false;
	}
	if (e->data.scalar.tag != NULL) {
		return tag_in(e->data.scalar.tag, plain_tags);
	}
	return e->data.scalar.style == YAML_PLAIN_SCALAR_STYLE;
}

static struct doc_node *read_scalar(struct yaml *y)
{
	const yaml_event_t *e = &y->event;
	struct slice text =
	    slice_of(e->data.scalar.value, e->data.scalar.length);
	enum doc_kind kind = DOC_STRING;
	struct doc_node *n;

	check_tag(y, e->data.scalar.tag);
	if (is_plain(e)) {
		kind =
		    doc_is_one_of(text, nulls) ? DOC_NULL : doc_json_kind(text);
	}
	n = doc_scalar(y->r, kind, doc_keep(y->r, &y->r->nodes, text));
	set_anchor(y, e->data.scalar.anchor, n);
	return n;
}

static struct doc_node *read_node(struct yaml *y, unsigned depth);

static struct doc_node *read_list(struct yaml *y, unsigned depth)
{
	struct doc_node *list = doc_begin(y->r, DOC_LIST, depth), **tail;

	if (list == NULL) {
		return NULL;
	}
	check_tag(y, y->event.data.sequence_start.tag);
	set_anchor(y, y->event.data.sequence_start.anchor, list);
	tail = &list->first;
	while (next(y, YAML_SEQUENCE_END_EVENT)) {
		*tail = read_node(y, depth + 1);
		if (*tail == NULL) {
			return NULL;
		}
		tail = &(*tail)->next;
	}
	return doc_close(y->r, list);
}

/* Appends copies of the members of `from`, and returns the new tail. */
static struct doc_node **merge_map(struct doc_reader *r, struct doc_node **tail,
				   const struct doc_node *from)
{
	if (from->kind != DOC_MAP) {
		doc_refuse(r, "'<<' takes maps, as in <<: *defaults");
		return tail;
	}
	for (const struct doc_node *m = from->first; m != NULL; m = m->next) {
		*tail = doc_copy(r, m);
		if (*tail == NULL) {
			break;
		}
		(*tail)->merged = true;
		tail = &(*tail)->next;
	}
	return tail;
}

static void merge(struct doc_reader *r, struct doc_node **tail,
		  const struct doc_node *from)
{
	r->line = from->line;
	if (from->kind != DOC_LIST) {
		merge_map(r, tail, from);
		return;
	}
	for (from = from->first; from != NULL; from = from->next) {
		tail = merge_map(r, tail, from);
	}
}

/* Reads a name and its value. */
static struct doc_node *read_member(struct yaml *y, unsigned depth)
{
	const struct doc_node *name = read_node(y, depth);
	struct doc_node *value;

	if (name == NULL) {
		return NULL;
	}
	if (name->kind >= DOC_LIST) {
		y->r->line = name->line;
		doc_refuse(y->r, "a name cannot be a list or a map; put a {{ "
				 "template }} in quotes");
	}
	value = next(y, YAML_NO_EVENT) ? read_node(y, depth) : NULL;
	if (value != NULL) {
		value->name = name->text;
		value->line = name->line;
	}
	return value;
}

static struct doc_node *read_map(struct yaml *y, unsigned depth)
{
	struct doc_node *map = doc_begin(y->r, DOC_MAP, depth), **tail;
	const struct doc_node *merged = NULL;

	if (map == NULL) {
		return NULL;
	}
	check_tag(y, y->event.data.mapping_start.tag);
	set_anchor(y, y->event.data.mapping_start.anchor, map);
	tail = &map->first;
	while (next(y, YAML_MAPPING_END_EVENT)) {
		bool plain_name = is_plain(&y->event);
		struct doc_node *member = read_member(y, depth + 1);

		if (member == NULL) {
			return NULL;
		}
		if (!plain_name || !doc_is(member->name, "<<")) {
			*tail = member;
			tail = &member->next;
		} else if (merged == NULL) {
			merged = member;
		} else {
			y->r->line = member->line;
			doc_refuse(y->r,
				   "'<<' is given twice; write <<: [*a, *b]");
		}
	}
	if (merged != NULL) {
		merge(y->r, tail, merged);
	}
	return doc_close(y->r, map);
}

/* Reads the node that begins with the current event. */
static struct doc_node *read_node(struct yaml *y, unsigned depth)
{
	switch (y->event.type) {
	case YAML_ALIAS_EVENT:
		return read_alias(y, depth);
	case YAML_SCALAR_EVENT:
		return read_scalar(y);
	case YAML_SEQUENCE_START_EVENT:
		return read_list(y, depth);
	case YAML_MAPPING_START_EVENT:
		return read_map(y, depth);
	default:
		doc_refuse(y->r, "not YAML: expected a value");
		return NULL;
	}
}

/* Empty documents, as after a closing `---`, do not count. */
static struct doc_node *read_documents(struct yaml *y)
{
	struct doc_node *root = NULL;

	while (next(y, YAML_STREAM_END_EVENT)) {
		struct doc_node *n = NULL;

		if (y->event.type == YAML_DOCUMENT_START_EVENT &&
		    next(y, YAML_NO_EVENT)) {
			n = read_node(y, 0);
		}
		if (n == NULL || (n->kind == DOC_NULL && n->text.n == 0)) {
			continue;
		}
		if (root != NULL) {
			y->r->line = n->line;
			doc_refuse(y->r, "a second document; the file must "
					 "contain only one");
		}
		root = n;
	}
	if (root == NULL) {
		doc_refuse_empty(y->r);
	}
	return root;
}

/* libyaml compares each %TAG with all earlier ones before it reports any. */
static void limit_directives(struct doc_reader *r)
{
	struct slice wide = slice_of("%\0T\0A\0G", 7); /* in UTF-16 */
	unsigned count = 0;

	for (struct slice s = r->rest; s.n > 0; doc_take(&s, 1)) {
		count += s.p[0] == '%' && slice_starts(s, slice_str("%TAG")) &&
			 doc_at(s, 4, " \t");
		count += s.p[0] == '%' && slice_starts(s, wide);
	}
	if (count > TAG_DIRECTIVES_MAX) {
		doc_refuse(r, "more than %d %%TAG directives",
			   TAG_DIRECTIVES_MAX);
	}
}

bool doc_is_utf16(struct slice text)
{
	return slice_starts(text, slice_str("\xff\xfe")) ||
	       slice_starts(text, slice_str("\xfe\xff"));
}

struct doc_node *doc_read_yaml(struct doc_reader *r)
{
	struct yaml y = {.r = r};
	struct doc_node *root;

	if (!yaml_parser_initialize(&y.parser)) {
		doc_no_memory(r);
		return NULL;
	}
	limit_directives(r);
	yaml_parser_set_input_string(&y.parser, r->rest.p, r->rest.n);
	root = read_documents(&y);
	yaml_event_delete(&y.event);
	yaml_parser_delete(&y.parser);
	tdestroy(y.anchors, leave_in_arena);
	return doc_ok(r) ? root : NULL;
}
