/* tree.c: reads a YAML file into a tree of nodes, with aliases and merge
 * keys resolved. The tree is built from libyaml's events, because its own
 * loader has no limits, and is quadratic in depth and in anchors. */
#include "conf/tree.h"

#include <errno.h>
#include <stdio.h>
#include <yaml.h>

#include "store/base/text/file_encoding.h"
#include "store/base/text/no_break.h"

/* The manual states these limits. */
#define FILE_MIB 16
#define EXPANDED_MIB 64
#define NODE_BYTES 32 /* what a node counts, besides its text */
#define DEPTH_MAX 32
#define MERGED_MAX 64

#define BUCKETS 8192

struct tree_name {
	struct tree_name *next;
	enum tree_space space;
	const char *name;
	const struct node *node;
};

struct reader {
	const char *path;
	struct tree *tree;
	uint8_t *bytes;
	size_t n;
	yaml_parser_t parser;
	yaml_event_t event;
	size_t size; /* of all nodes so far; each alias counts in full */
	bool stopped;
	struct kv_err err; /* the first error */
};

/* Notes an error. Reading goes on, so that `state` can still be found. */
static void refuse(struct reader *r, size_t line, const char *why)
{
	if (r->err.status == KV_OK) {
		(void)kv_fail(&r->err, KV_BAD_ARGUMENT, "%s:%zu: %s", r->path,
			      line, why);
	}
}

static void stop(struct reader *r, size_t line, const char *why)
{
	refuse(r, line, why);
	r->stopped = true;
}

/* libyaml has its own allocator, whose failures do not end the program. */
static void yaml_out_of_memory(struct reader *r)
{
	(void)kv_fail(&r->err, KV_NO_MEMORY, "%s: out of memory", r->path);
	r->stopped = true;
}

const struct node **tree_name(struct tree *t, enum tree_space space,
			      const char *name)
{
	struct tree_name *e;
	uint64_t at = 0;

	for (const char *p = name; *p != '\0'; p++) {
		at = (at * 131 + (uint8_t)*p) % 1000000007;
	}
	at %= BUCKETS;
	for (e = t->names[at]; e != NULL; e = e->next) {
		if (e->space == space && strcmp(e->name, name) == 0) {
			return &e->node;
		}
	}
	e = arena_alloc(&t->arena, sizeof *e);
	*e = (struct tree_name){t->names[at], space, name, NULL};
	t->names[at] = e;
	return &e->node;
}

static void add_no_break_advice(const struct reader *r, char *why, size_t cap)
{
	size_t line = no_break_yaml_line(slice_of(r->bytes, r->n),
					 r->parser.problem_mark.line + 1);
	size_t n = strlen(why);

	if (line != 0) {
		(void)snprintf(why + n, cap - n,
			       "; line %zu has " NO_BREAK_ADVICE, line);
	}
}

static void parser_failed(struct reader *r)
{
	const yaml_parser_t *p = &r->parser;
	bool encoding = p->error == YAML_READER_ERROR;
	size_t line = 0, i = 0;
	char why[256];

	/* An unquoted pattern that begins with '*' looks like an alias. */
	if (p->context != NULL &&
	    strcmp(p->context, "while scanning an alias") == 0) {
		stop(r, p->context_mark.line + 1,
		     "put the pattern in quotes, because it begins with *");
		return;
	}
	/* For a wrong encoding, libyaml knows the offset but not the line. */
	while (i < r->n && (encoding ? i < p->problem_offset
				     : line < p->problem_mark.line)) {
		line += r->bytes[i++] == '\n';
	}
	while (i < r->n && (r->bytes[i] == ' ' || r->bytes[i] == 0)) {
		i++; /* the NULs are those of UTF-16 */
	}
	(void)snprintf(why, sizeof why, "not YAML: %s%s%s%s",
		       p->context == NULL ? "" : p->context,
		       p->context == NULL ? "" : ", ",
		       p->problem == NULL ? "?" : p->problem,
		       encoding ? "; " ENCODING_ADVICE : "");
	add_no_break_advice(r, why, sizeof why);
	stop(r, (encoding ? line : p->problem_mark.line) + 1,
	     !encoding && i < r->n && r->bytes[i] == '\t'
		 ? "not YAML: the line is indented with a tab; use spaces"
		 : why);
}

/* Reads the next event. False: its type is `end`, or the reader has stopped. */
static bool next(struct reader *r, yaml_event_type_t end)
{
	yaml_event_delete(&r->event);
	if (!r->stopped && !yaml_parser_parse(&r->parser, &r->event)) {
		if (r->parser.error == YAML_MEMORY_ERROR) {
			yaml_out_of_memory(r);
		}
		parser_failed(r);
	}
	return !r->stopped && r->event.type != end;
}

static void *keep(struct reader *r, const void *p, size_t n)
{
	return arena_memdup(&r->tree->arena, p, n);
}

/* Where the node of an anchor is stored. NULL: no anchor. */
static const struct node **anchor(struct reader *r, const yaml_char_t *text)
{
	const char *name =
	    text == NULL ? NULL : keep(r, text, strlen((const char *)text) + 1);

	return name == NULL ? NULL : tree_name(r->tree, TREE_ANCHORS, name);
}

static void read_scalar(struct reader *r, struct node *n)
{
	static const char *const nulls[] = {"", "~", "null", "Null", "NULL"};
	yaml_scalar_style_t style = r->event.data.scalar.style;
	size_t length = r->event.data.scalar.length;
	char *text = keep(r, r->event.data.scalar.value, length + 1);

	if (strlen(text) != length) {
		refuse(r, n->line, "a value must not contain a NUL byte");
	}
	while ((style == YAML_FOLDED_SCALAR_STYLE ||
		style == YAML_LITERAL_SCALAR_STYLE) &&
	       length > 0 && text[length - 1] == '\n') {
		text[--length] = '\0';
	}
	n->kind = NODE_TEXT;
	n->text = text;
	n->size += length;
	n->plain = style == YAML_PLAIN_SCALAR_STYLE &&
		   r->event.data.scalar.tag == NULL;
	for (size_t i = 0; n->plain && i < KV_COUNT(nulls); i++) {
		n->kind = strcmp(text, nulls[i]) == 0 ? NODE_NULL : n->kind;
	}
}

/* Appends the keys of `from` that `map` does not have. */
static void merge(struct reader *r, struct node *map, const struct node *from)
{
	struct node **tail = &map->first;
	size_t own = 0, all;

	if (from->kind != NODE_MAP) {
		stop(r, from->line, "'<<' takes settings, as in <<: *defaults");
	}
	for (; *tail != NULL; tail = &(*tail)->next) {
		own++;
	}
	all = own;
	for (const struct node *key = from->first;
	     key != NULL && all <= MERGED_MAX && !r->stopped; key = key->next) {
		const struct node *has = map->first;
		size_t i = 0;

		for (; i < own && strcmp(has->text, key->text) != 0; i++) {
			has = has->next;
		}
		if (i == own) {
			*tail = keep(r, key, sizeof *key);
			tail = &(*tail)->next;
			*tail = NULL;
			map->size += key->size + key->value->size;
			all++;
		}
	}
	if (all > MERGED_MAX) {
		stop(r, map->line, "'<<' results in more than 64 settings");
	}
}

static void read_node(struct reader *r, struct node **out, unsigned depth);

static void read_children(struct reader *r, struct node *n, unsigned depth)
{
	bool is_map = n->kind == NODE_MAP;
	struct node **tail = &n->first, *child;
	const struct node *merged = NULL;

	while (next(r, is_map ? YAML_MAPPING_END_EVENT
			      : YAML_SEQUENCE_END_EVENT)) {
		read_node(r, tail, depth);
		child = *tail;
		if (is_map && next(r, YAML_NO_EVENT)) {
			child->flow = n->flow;
			read_node(r, &child->value, depth);
		}
		if (r->stopped) {
			return;
		}
		if (is_map && child->plain && strcmp(child->text, "<<") == 0) {
			if (merged != NULL) {
				refuse(
				    r, child->line,
				    "'<<' is given twice; write <<: [*a, *b]");
			}
			merged = child->value;
			*tail = NULL;
			continue;
		}
		n->size += child->size + (is_map ? child->value->size : 0);
		tail = &child->next;
	}
	if (merged != NULL && merged->kind != NODE_LIST) {
		merge(r, n, merged);
	} else if (merged != NULL) {
		for (child = merged->first; child != NULL && !r->stopped;
		     child = child->next) {
			merge(r, n, child);
		}
	}
}

/* Reads the node that begins with the current event. */
static void read_node(struct reader *r, struct node **out, unsigned depth)
{
	const yaml_event_t *e = &r->event;
	unsigned line = (unsigned)e->start_mark.line + 1;
	struct node empty = {.line = line, .size = NODE_BYTES, .text = ""};
	struct node *n = *out = keep(r, &empty, sizeof empty);
	const struct node **named = NULL;

	if (e->type == YAML_ALIAS_EVENT) {
		const struct node **to = anchor(r, e->data.alias.anchor);

		if (to != NULL && *to != NULL) {
			*n = **to;
			n->next = n->value = NULL;
		} else {
			refuse(r, line,
			       "put the pattern in quotes; as an alias, it has "
			       "no anchor before it");
		}
	} else if (e->type == YAML_SCALAR_EVENT) {
		named = anchor(r, e->data.scalar.anchor);
		read_scalar(r, n);
	} else if (e->type == YAML_SEQUENCE_START_EVENT) {
		named = anchor(r, e->data.sequence_start.anchor);
		n->kind = NODE_LIST;
	} else {
		named = anchor(r, e->data.mapping_start.anchor);
		n->kind = NODE_MAP;
		n->flow =
		    e->data.mapping_start.style == YAML_FLOW_MAPPING_STYLE;
	}
	r->size += n->size;
	if (r->size > (size_t)EXPANDED_MIB << 20) {
		stop(r, line,
		     "with its aliases expanded, the file exceeds 64 MiB");
	} else if (e->type != YAML_ALIAS_EVENT && n->kind >= NODE_LIST) {
		if (depth == DEPTH_MAX) {
			stop(r, line, "nested more than 32 levels deep");
		}
		read_children(r, n, depth + 1);
	}
	if (named != NULL) {
		*named = n; /* only now, so that no node contains itself */
	}
}

/* Empty documents, as after a closing `---`, do not count. */
static void read_documents(struct reader *r)
{
	while (next(r, YAML_STREAM_END_EVENT)) {
		struct node *n = NULL;

		if (r->event.type == YAML_DOCUMENT_START_EVENT &&
		    next(r, YAML_NO_EVENT)) {
			read_node(r, &n, 0);
		}
		if (n == NULL || n->kind == NODE_NULL) {
			continue;
		}
		if (r->tree->root == NULL) {
			r->tree->root = n;
		} else {
			stop(r, n->line,
			     "a second document; the file must contain only "
			     "one");
		}
	}
}

static void read_file(struct reader *r)
{
	FILE *f = fopen(r->path, "rbe");
	int error = f == NULL ? errno : 0;
	size_t cap = 0;

	while (f != NULL && error == 0 && !r->stopped && !feof(f)) {
		if (r->n > (size_t)FILE_MIB << 20) {
			stop(r, 1, "the file is too large (over 16 MiB)");
		} else {
			mem_grow((void **)&r->bytes, &cap, r->n + 4096, 1);
			r->n += fread(r->bytes + r->n, 1, 4096, f);
			error = ferror(f) ? errno : 0;
		}
	}
	if (f != NULL) {
		(void)fclose(f);
	}
	if (error != 0) {
		int status =
		    error == EACCES || error == EPERM ? KV_DENIED : KV_BROKEN;

		r->stopped = true;
		(void)kv_fail(&r->err,
			      error == ENOENT || error == ENOTDIR
				  ? KV_KEY_NOT_FOUND
				  : status,
			      "%s: cannot read the configuration: %s", r->path,
			      strerror(error));
	}
}

int tree_read(const char *path, struct tree *out, struct kv_err *err)
{
	struct reader r = {.path = path, .tree = out};

	*out = (struct tree){
	    .names = kv_calloc(BUCKETS, sizeof(struct tree_name *))};
	arena_init(&out->arena);
	read_file(&r);
	if (!r.stopped && !yaml_parser_initialize(&r.parser)) {
		yaml_out_of_memory(&r);
	}
	if (!r.stopped) {
		yaml_parser_set_input_string(&r.parser, r.bytes, r.n);
		read_documents(&r);
		yaml_event_delete(&r.event);
		yaml_parser_delete(&r.parser);
	}
	kv_free(r.bytes);
	return r.err.status == KV_OK
		   ? KV_OK
		   : kv_fail(err, r.err.status, "%s", r.err.text);
}

void tree_clear(struct tree *t)
{
	arena_free(&t->arena);
	kv_free(t->names);
}
