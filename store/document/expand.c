/* expand.c: turns a tree into pairs. Maps become paths, and a list becomes
 * compact JSON. See reader.h. */
#include <stdio.h>

#include "store/document/reader.h"

static void write_bytes(struct doc_reader *r, struct slice s)
{
	if (doc_fits(r, r->pair_bytes + r->value.n + s.n)) {
		doc_append(r, &r->value, s);
	}
}

static void write_text(struct doc_reader *r, const char *text)
{
	write_bytes(r, slice_str(text));
}

static void write_escape(struct doc_reader *r, uint8_t byte)
{
	static const char bytes[] = "\"\\\b\f\n\r\t", letters[] = "\"\\bfnrt";
	const char *known = memchr(bytes, byte, sizeof bytes - 1);
	char escape[8];

	if (known != NULL) {
		(void)snprintf(escape, sizeof escape, "\\%c",
			       letters[known - bytes]);
	} else {
		(void)snprintf(escape, sizeof escape, "\\u%04x", byte);
	}
	write_text(r, escape);
}

static void write_string(struct doc_reader *r, struct slice s)
{
	write_text(r, "\"");
	while (s.n > 0 && doc_ok(r)) {
		write_bytes(r, doc_json_take_literal(&s));
		if (s.n > 0) {
			write_escape(r, doc_take(&s, 1).p[0]);
		}
	}
	write_text(r, "\"");
}

static void write_json(struct doc_reader *r, const struct doc_node *n);

static void write_children(struct doc_reader *r, const struct doc_node *n)
{
	write_text(r, n->kind == DOC_MAP ? "{" : "[");
	for (const struct doc_node *c = n->first; c != NULL && doc_ok(r);
	     c = c->next) {
		if (c != n->first) {
			write_text(r, ",");
		}
		if (n->kind == DOC_MAP) {
			write_string(r, c->name);
			write_text(r, ":");
		}
		write_json(r, c);
	}
	write_text(r, n->kind == DOC_MAP ? "}" : "]");
}

static void write_json(struct doc_reader *r, const struct doc_node *n)
{
	switch (n->kind) {
	case DOC_NULL:
		write_text(r, "null");
		break;
	case DOC_BOOL:
	case DOC_NUMBER:
		write_bytes(r, n->text);
		break;
	case DOC_STRING:
		write_string(r, n->text);
		break;
	case DOC_LIST:
	case DOC_MAP:
		write_children(r, n);
		break;
	}
}

static struct slice value_of(struct doc_reader *r, const struct doc_node *n)
{
	if (n->kind == DOC_LIST) {
		r->value.n = 0;
		write_json(r, n);
		return doc_bytes(&r->value);
	}
	return n->kind == DOC_NULL ? slice_str("") : n->text;
}

/* r->key is the path of the node. */
static void add_keys(struct doc_reader *r, const struct doc_node *n)
{
	size_t path_length = r->key.n;

	r->line = n->line;
	if (n->kind != DOC_MAP) {
		doc_add_setting(r, value_of(r, n));
		return;
	}
	for (const struct doc_node *c = n->first; c != NULL && doc_ok(r);
	     c = c->next) {
		r->key.n = path_length;
		doc_append(r, &r->key, slice_str("/"));
		doc_append(r, &r->key, c->name);
		add_keys(r, c);
	}
}

void doc_expand(struct doc_reader *r, const struct doc_node *root)
{
	if (!doc_ok(r)) {
		return;
	}
	if (root->kind < DOC_LIST) {
		r->line = root->line;
		doc_refuse(r,
			   "the file is a single value, not a map or a list");
		return;
	}
	add_keys(r, root);
}
