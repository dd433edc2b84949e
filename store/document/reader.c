/* reader.c: the errors, buffers and results of a reader. See reader.h. */
#include "store/document/reader.h"

#include <stdarg.h>
#include <stdio.h>

void doc_refuse(struct doc_reader *r, const char *fmt, ...)
{
	char why[KV_ERR_TEXT_MAX];
	va_list args;

	if (!doc_ok(r)) {
		return;
	}
	va_start(args, fmt);
	(void)vsnprintf(why, sizeof why, fmt, args);
	va_end(args);
	(void)kv_fail(&r->err, KV_BAD_ARGUMENT, "line %u: %s", r->line, why);
}

void doc_refuse_empty(struct doc_reader *r)
{
	r->line = 1;
	doc_refuse(r, "the file is empty, or has only comments");
}

void doc_refuse_duplicate(struct doc_reader *r, struct slice name,
			  uint32_t line_a, uint32_t line_b)
{
	char shown[SLICE_PRINT_MAX / 2];

	r->line = KV_MAX(line_a, line_b);
	doc_refuse(r, "duplicate name '%s', first in line %u",
		   slice_print(name, shown, sizeof shown),
		   KV_MIN(line_a, line_b));
}

void doc_no_memory(struct doc_reader *r)
{
	if (doc_ok(r)) {
		(void)kv_fail(&r->err, KV_NO_MEMORY, "out of memory");
	}
}

bool doc_fits(struct doc_reader *r, size_t total)
{
	if (total > (size_t)DOC_EXPANDED_MIB << 20) {
		doc_refuse(r, "the file expands to more than %d MiB",
			   DOC_EXPANDED_MIB);
	}
	return doc_ok(r);
}

void doc_append(struct doc_reader *r, struct doc_buffer *b, struct slice s)
{
	if (s.n == 0 || !doc_ok(r)) {
		return;
	}
	if (!kv_grow((void **)&b->p, &b->cap, b->n + s.n, 1)) {
		doc_no_memory(r);
		return;
	}
	memcpy(b->p + b->n, s.p, s.n);
	b->n += s.n;
}

void doc_append_name(struct doc_reader *r, struct slice name)
{
	bool may_be_full = r->names == DOCUMENT_NAMES_FULL && r->key.n == 0;

	if (!may_be_full || !doc_at(name, 0, "/")) {
		doc_append(r, &r->key, slice_str("/"));
	}
	doc_append(r, &r->key, name);
}

struct slice doc_keep(struct doc_reader *r, struct arena *a, struct slice s)
{
	struct slice copy = slice_dup(a, s);

	if (copy.p == NULL) {
		doc_no_memory(r);
		return slice_str("");
	}
	return copy;
}

void doc_add(struct doc_reader *r, const struct document_pair *pair)
{
	struct document *d = r->out;

	if (!doc_ok(r)) {
		return;
	}
	if (!kv_grow((void **)&d->pairs, &d->cap, d->n + 1, sizeof *pair)) {
		doc_no_memory(r);
		return;
	}
	d->pairs[d->n++] = *pair;
}

void doc_add_setting(struct doc_reader *r, struct slice value)
{
	struct document_pair pair = {.line = r->line};

	r->pair_bytes += DOC_ITEM_BYTES + r->key.n + value.n;
	if (doc_fits(r, r->pair_bytes)) {
		pair.key = doc_keep(r, &r->out->arena, doc_bytes(&r->key));
		pair.value = doc_keep(r, &r->out->arena, value);
		doc_add(r, &pair);
	}
}

int doc_finish(struct doc_reader *r, struct kv_err *err)
{
	kv_free(r->key.p);
	kv_free(r->value.p);
	arena_free(&r->nodes);
	if (!doc_ok(r) && err != NULL) {
		*err = r->err;
	}
	return r->err.status;
}
