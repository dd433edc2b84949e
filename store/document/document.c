/* document.c: turns the text of one file into keys and values. */
#include <stdlib.h>

#include "store/document/reader.h"

static int by_key(const void *a, const void *b)
{
	const struct document_pair *x = a, *y = b;

	return slice_cmp(x->key, y->key);
}

static int by_key_and_line(const void *a, const void *b)
{
	const struct document_pair *x = a, *y = b;
	int order = by_key(x, y);

	return order != 0 ? order : (x->line > y->line) - (x->line < y->line);
}

/* Of the sorted pairs with one key, only the last one stays. */
static void drop_overridden(struct document *d)
{
	size_t n = 0;

	for (size_t i = 0; i < d->n; i++) {
		if (i + 1 == d->n ||
		    by_key(&d->pairs[i], &d->pairs[i + 1]) != 0) {
			d->pairs[n++] = d->pairs[i];
		}
	}
	d->n = n;
}

/* The first pair whose key is not greater than the one before it, or NULL. */
static const struct document_pair *out_of_order(const struct document *d)
{
	for (size_t i = 1; i < d->n; i++) {
		if (by_key(&d->pairs[i - 1], &d->pairs[i]) >= 0) {
			return &d->pairs[i];
		}
	}
	return NULL;
}

static void sort_pairs(struct doc_reader *r)
{
	struct document *d = r->out;
	const struct document_pair *twin;

	if (!doc_ok(r) || out_of_order(d) == NULL) {
		return; /* exports are usually sorted */
	}
	qsort(d->pairs, d->n, sizeof *d->pairs, by_key_and_line);
	if (d->format == DOCUMENT_ENV) {
		drop_overridden(d); /* as in a shell */
	}
	twin = out_of_order(d);
	if (twin != NULL) {
		doc_refuse_duplicate(r, twin->key, twin[-1].line, twin->line);
	}
}

static void read_pairs(struct doc_reader *r, enum document_format format)
{
	const struct doc_node *root;

	switch (format) {
	case DOCUMENT_YAML:
		doc_expand(r, doc_read_yaml(r));
		break;
	case DOCUMENT_JSON:
		root = doc_json_value(r, 0);
		doc_json_end(r);
		doc_expand(r, root);
		break;
	case DOCUMENT_PROPERTIES:
		doc_read_properties(r);
		break;
	case DOCUMENT_ENV:
		doc_read_env(r);
		break;
	case DOCUMENT_CONSUL:
	case DOCUMENT_ETCD:
	case DOCUMENT_KVMIRROR:
	case DOCUMENT_CONSUL_API:
		doc_read_export(r, format);
		break;
	case DOCUMENT_ETCD_V2:
		doc_read_etcd_v2(r);
		break;
	}
}

int document_parse(enum document_format format, enum document_lists lists,
		   enum document_names names, struct slice text,
		   struct document *out, struct kv_err *err)
{
	struct doc_reader r = {.rest = text,
			       .line = 1,
			       .lists = lists,
			       .names = names,
			       .out = out};
	bool is_export = document_is_export(format);

	document_free(out);
	out->format = format;
	if (!is_export && text.n > DOCUMENT_TEXT_MAX) {
		doc_refuse(&r, "the file is too large to expand (over %zu MiB)",
			   DOCUMENT_TEXT_MAX >> 20);
	} else if ((format == DOCUMENT_YAML && doc_is_utf16(text)) ||
		   doc_open(&r, text)) {
		read_pairs(&r, format);
		sort_pairs(&r);
	}
	if (!doc_ok(&r)) {
		document_free(out);
	}
	return doc_finish(&r, err);
}

const struct document_pair *document_find(const struct document *d,
					  struct slice key)
{
	struct document_pair wanted = {.key = key};

	if (d->n == 0) {
		return NULL;
	}
	return bsearch(&wanted, d->pairs, d->n, sizeof wanted, by_key);
}

void document_free(struct document *d)
{
	arena_free(&d->arena);
	kv_free(d->pairs);
	kv_free(d->empty_maps);
	*d = (struct document){0};
}
