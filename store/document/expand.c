/* expand.c: turns a tree into pairs. Maps become paths. A list becomes
 * compact JSON, or a path for each item. See reader.h. */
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

static void note_empty_map(struct doc_reader *r)
{
	struct document *d = r->out;

	r->pair_bytes += DOC_ITEM_BYTES + r->key.n;
	if (!doc_fits(r, r->pair_bytes)) {
		return;
	}
	if (!kv_grow((void **)&d->empty_maps, &d->cap_empty_maps,
		     d->n_empty_maps + 1, sizeof *d->empty_maps)) {
		doc_no_memory(r);
		return;
	}
	d->empty_maps[d->n_empty_maps++] =
	    doc_keep(r, &d->arena, doc_bytes(&r->key));
}

static void add_keys(struct doc_reader *r, const struct doc_node *n);

static void add_children(struct doc_reader *r, const struct doc_node *n)
{
	size_t path_length = r->key.n, position = 0;
	char number[24];

	for (const struct doc_node *c = n->first; c != NULL && doc_ok(r);
	     c = c->next) {
		if (n->kind == DOC_MAP) {
			doc_append_name(r, c->name);
		} else {
			(void)snprintf(number, sizeof number, "%zu",
				       position++);
			doc_append_name(r, slice_str(number));
		}
		add_keys(r, c);
		r->key.n = path_length;
	}
}

/* For lists=json. */
static void add_keys_of_maps(struct doc_reader *r, const struct doc_node *n)
{
	if (n->kind != DOC_MAP) {
		doc_add_setting(r, value_of(r, n));
	} else if (n->first != NULL) {
		add_children(r, n);
	} else if (r->key.n > 0) {
		note_empty_map(r);
	}
}

/* For lists=numbered. These keys mean to Traefik what the file would mean.
 * It takes null for "not set", but refuses an empty value as a number. And a
 * map or list counts even if it is empty: `tls: {}` turns TLS on. */
static void add_numbered_keys(struct doc_reader *r, const struct doc_node *n)
{
	size_t keys_before = r->out->n;

	if (n->kind == DOC_NULL) {
		return;
	}
	if (n->kind < DOC_LIST) {
		doc_add_setting(r, n->text);
		return;
	}
	add_children(r, n);
	if (r->out->n == keys_before && r->key.n > 0 && doc_ok(r)) {
		r->line = n->line;
		doc_add_setting(r, slice_str(n->kind == DOC_MAP ? "true" : ""));
	}
}

/* r->key is the path of the node. It is empty for the whole file. */
static void add_keys(struct doc_reader *r, const struct doc_node *n)
{
	r->line = n->line;
	if (r->lists == DOCUMENT_LISTS_NUMBERED) {
		add_numbered_keys(r, n);
	} else {
		add_keys_of_maps(r, n);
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
