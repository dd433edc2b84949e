/* export.c: reads the output of `consul kv export`, `etcdctl get -w json` and
 * `kvmirror store tree --json`, and the answer of Consul's /v1/kv. See
 * reader.h.
 *
 * Consul's entries are read as `consul kv import` reads them, because people
 * also write them by hand. In the other formats, unknown fields are refused.
 * etcd omits an empty value and an empty list of keys, so a damaged name would
 * otherwise erase data. */
#include <inttypes.h>
#include <strings.h>

#include "store/base/text/base64.h"
#include "store/base/text/decimal.h"
#include "store/document/reader.h"

#define FIELDS_MAX 9

static const struct {
	const char *command;
	const char *fields[FIELDS_MAX + 1]; /* of an entry */
} tools[] = {
    [DOCUMENT_CONSUL] = {"consul kv export",
			 {"key", "flags", "value", "namespace", "partition"}},
    [DOCUMENT_ETCD] = {"etcdctl get -w json",
		       {"key", "value", "create_revision", "mod_revision",
			"version", "lease"}},
    [DOCUMENT_KVMIRROR] = {"kvmirror store tree --json",
			   {"key", "value", "index", "version", "version_b",
			    "key_b64", "attrs", "unreadable"}},
    [DOCUMENT_CONSUL_API] = {.command = "curl .../v1/kv/?recurse"},
};

struct dump {
	struct doc_reader *r;
	enum document_format format;
	/* What etcd's answer has shown so far */
	bool has_header, has_kvs, has_count, has_value;
	uint64_t count;
};

const char *const *doc_export_fields(enum document_format format)
{
	return tools[format].fields;
}

static void refuse_field(struct dump *d, struct slice name, const char *why)
{
	char shown[32];

	doc_refuse(d->r, "not the output of `%s`: the field '%s' %s",
		   tools[d->format].command,
		   slice_print(name, shown, sizeof shown), why);
}

static const struct doc_node *field(const struct doc_node *entry,
				    const char *name)
{
	const struct doc_node *n = entry->first;

	while (n != NULL && !doc_is(n->name, name)) {
		n = n->next;
	}
	return n;
}

static const struct doc_node *
required(struct dump *d, const struct doc_node *entry, const char *name)
{
	const struct doc_node *n = field(entry, name);

	if (n == NULL) {
		refuse_field(d, slice_str(name), "is missing");
	}
	return n;
}

/* In the next functions, a field that is NULL is empty, 0 or false. */
static struct slice text_of(struct dump *d, const struct doc_node *n)
{
	if (n == NULL || n->kind == DOC_NULL) {
		return slice_str("");
	}
	if (n->kind != DOC_STRING) {
		refuse_field(d, n->name, "is not a string");
	}
	return n->text;
}

static struct slice copied(struct dump *d, const struct doc_node *n)
{
	return doc_keep(d->r, &d->r->out->arena, text_of(d, n));
}

/* The result may be in r->value. */
static struct slice without_line_ends(struct doc_reader *r, struct slice text)
{
	if (memchr(text.p, '\n', text.n) == NULL &&
	    memchr(text.p, '\r', text.n) == NULL) {
		return text;
	}
	r->value.n = 0;
	while (text.n > 0) {
		doc_append(r, &r->value, doc_take_line(&text));
	}
	return doc_bytes(&r->value);
}

/* The text may be wrapped, as the program base64 writes it. */
static struct slice decoded(struct dump *d, const struct doc_node *n)
{
	struct slice bytes = slice_str("");
	int status;

	if (n == NULL) {
		return bytes;
	}
	status = base64_decode(without_line_ends(d->r, text_of(d, n)),
			       BASE64_STANDARD, &d->r->out->arena, &bytes);
	if (status == KV_NO_MEMORY) {
		doc_no_memory(d->r);
	} else if (status != KV_OK) {
		refuse_field(d, n->name, "is not base64");
	}
	return bytes;
}

static uint64_t number_of(struct dump *d, const struct doc_node *n)
{
	uint64_t number = 0;

	if (n != NULL && !decimal_parse(n->text, &number)) {
		refuse_field(d, n->name, "is not an unsigned 64-bit integer");
	}
	return number;
}

static bool truth_of(struct dump *d, const struct doc_node *n)
{
	if (n != NULL && n->kind != DOC_BOOL) {
		refuse_field(d, n->name, "is neither true nor false");
	}
	return n != NULL && doc_is(n->text, "true");
}

const struct doc_node *doc_consul_field(const struct doc_node *entry,
					const char *name)
{
	const struct doc_node *last = NULL;
	size_t length = strlen(name);

	for (const struct doc_node *n = entry->first; n != NULL; n = n->next) {
		if (n->kind != DOC_NULL && n->name.n == length &&
		    strncasecmp((const char *)n->name.p, name, length) == 0) {
			last = n;
		}
	}
	return last;
}

/* The API's answer does not show whether a session deletes its keys when it
 * ends, so every key that is held counts as leased. */
static void consul_pair(struct dump *d, const struct doc_node *entry,
			struct document_pair *pair)
{
	const struct doc_node *key = doc_consul_field(entry, "key");

	if (key == NULL) {
		refuse_field(d, slice_str("key"), "is missing");
	}
	pair->key = copied(d, key);
	pair->value = decoded(d, doc_consul_field(entry, "value"));
	pair->flags = number_of(d, doc_consul_field(entry, "flags"));
	pair->leased = d->format == DOCUMENT_CONSUL_API &&
		       text_of(d, field(entry, "Session")).n > 0;
}

static void etcd_pair(struct dump *d, const struct doc_node *entry,
		      struct document_pair *pair)
{
	const struct doc_node *value = field(entry, "value");
	const struct doc_node *lease = field(entry, "lease");

	pair->key = decoded(d, required(d, entry, "key"));
	pair->value = decoded(d, value);
	/* The ID may be negative, hexadecimal, or rounded by jq. */
	pair->leased = lease != NULL && lease->kind != DOC_NULL &&
		       !doc_is(lease->text, "0");
	d->has_value |= value != NULL && value->kind != DOC_NULL;
}

static void kvmirror_pair(struct dump *d, const struct doc_node *entry,
			  struct document_pair *pair)
{
	const struct doc_node *encoded = field(entry, "key_b64");
	const struct doc_node *value = field(entry, "value");

	if (encoded == NULL) {
		pair->key = copied(d, required(d, entry, "key"));
	} else if (field(entry, "key") == NULL) {
		pair->key = decoded(d, encoded);
	} else {
		refuse_field(d, encoded->name, "is given together with 'key'");
	}
	if (!doc_at(pair->key, 0, "/") && !doc_is(pair->key, ".")) {
		refuse_field(d, slice_str("key"), "does not begin with '/'");
	}
	pair->unreadable = truth_of(d, field(entry, "unreadable"));
	if (pair->unreadable) {
		return;
	}
	if (value == NULL || value->kind == DOC_NULL) {
		refuse_field(d, slice_str("value"),
			     "is missing, as after `store list`");
	}
	pair->value = decoded(d, value);
	pair->attrs = decoded(d, field(entry, "attrs"));
}

static void check_fields(struct dump *d, const struct doc_node *entry)
{
	if (entry->kind != DOC_MAP) {
		doc_refuse(d->r,
			   "not the output of `%s`: expected a JSON object",
			   tools[d->format].command);
	}
	if (document_is_from_consul(d->format)) {
		return;
	}
	for (const struct doc_node *n = entry->first; n != NULL; n = n->next) {
		if (!doc_is_one_of(n->name, tools[d->format].fields)) {
			refuse_field(d, n->name, "is unknown");
		}
	}
}

static void read_entry(struct dump *d)
{
	struct doc_reader *r = d->r;
	const struct doc_node *entry = doc_json_value(r, 0);
	struct document_pair pair = {0};
	uint32_t last_line = r->line;

	if (entry == NULL) {
		return;
	}
	r->line = pair.line = entry->line;
	check_fields(d, entry);
	if (document_is_from_consul(d->format)) {
		consul_pair(d, entry, &pair);
	} else if (d->format == DOCUMENT_ETCD) {
		etcd_pair(d, entry, &pair);
	} else {
		kvmirror_pair(d, entry, &pair);
	}
	if (pair.key.n == 0) {
		refuse_field(d, slice_str("key"), "is empty");
	}
	doc_add(r, &pair);
	doc_forget_nodes(r);
	r->line = last_line;
}

static void read_entries(struct dump *d)
{
	for (size_t i = 0; doc_json_next(d->r, DOC_LIST, i); i++) {
		read_entry(d);
	}
}

static void read_etcd_field(struct dump *d)
{
	struct slice name = doc_json_name(d->r);
	struct doc_node *n;

	if (doc_is(name, "kvs") && !d->has_kvs) {
		d->has_kvs = true;
		read_entries(d);
		return;
	}
	n = doc_json_value(d->r, 1);
	if (n == NULL) {
		return;
	}
	n->name = name;
	if (doc_is(name, "header") && !d->has_header) {
		d->has_header = true;
		(void)required(d, n, "revision");
	} else if (doc_is(name, "count") && !d->has_count) {
		d->has_count = true;
		d->count = number_of(d, n);
	} else if (!doc_is(name, "more")) {
		refuse_field(d, name, "is unknown or repeated");
	} else if (truth_of(d, n)) {
		doc_refuse(
		    d->r,
		    "the export lacks some keys; run etcdctl without --limit");
	}
}

static void read_etcd(struct dump *d)
{
	struct doc_reader *r = d->r;

	for (size_t i = 0; doc_json_next(r, DOC_MAP, i); i++) {
		read_etcd_field(d);
	}
	if (!d->has_header && !d->has_kvs) {
		refuse_field(d, slice_str("header"), "is missing");
	} else if (d->has_count && d->count != r->out->n) {
		doc_refuse(
		    r,
		    "the export has %zu of %" PRIu64
		    " keys; run etcdctl without --limit or --count-only, or "
		    "remove 'count' if you have edited the list",
		    r->out->n, d->count);
	} else if (r->out->n > 0 && !d->has_value) {
		doc_refuse(r, "the export has no values; run etcdctl without "
			      "--keys-only, or add \"value\":\"\" to a key if "
			      "all values are empty");
	}
}

void doc_read_export(struct doc_reader *r, enum document_format format)
{
	struct dump d = {.r = r, .format = format};

	if (format == DOCUMENT_ETCD) {
		read_etcd(&d);
	} else if (document_is_from_consul(format) || doc_json_peek(r) == '[') {
		read_entries(&d); /* `jq -s` makes a list of kvmirror's lines */
	} else {
		while (doc_json_peek(r) != 0) {
			read_entry(&d);
		}
	}
	doc_json_end(r);
}
