/* etcd_v2.c: reads the answer of etcd's v2 API to
 * /v2/keys/PREFIX?recursive=true. See reader.h.
 *
 *   {"action": "get", "node": NODE}
 *
 * A NODE has a "value", or it has "dir": true and its children in "nodes". The
 * root has no "key", and an empty directory no "nodes". The fields may come in
 * any order, because jq can sort them. Unknown ones are refused, as in
 * export.c. */
#include "store/document/reader.h"

#define NOT_A_DUMP "not a dump of etcd's v2 store: "

enum field {
	KEY,
	VALUE,
	DIR,
	NODES,
	TTL,
	EXPIRATION,
	CREATED,
	MODIFIED,
	FIELDS
};

const char *const doc_etcd_v2_fields[FIELDS + 1] = {[KEY] = "key",
						    [VALUE] = "value",
						    [DIR] = "dir",
						    [NODES] = "nodes",
						    [TTL] = "ttl",
						    [EXPIRATION] = "expiration",
						    [CREATED] = "createdIndex",
						    [MODIFIED] =
							"modifiedIndex"};

struct dump {
	struct doc_reader *r;
	struct slice subdirectory; /* the first one below the top; or empty */
	bool has_grandchildren;	   /* of the top */
};

struct node {
	unsigned level; /* the top has 0 */
	bool has[FIELDS];
	bool is_directory;
	struct document_pair pair;
};

static void refuse_field(struct doc_reader *r, struct slice name,
			 const char *why)
{
	char shown[32];

	doc_refuse(r, NOT_A_DUMP "the field '%s' %s",
		   slice_print(name, shown, sizeof shown), why);
}

/* The result lasts until the nodes are forgotten. */
static struct slice read_scalar(struct doc_reader *r, const char *name,
				enum doc_kind kind)
{
	const struct doc_node *n = doc_json_value(r, 0);

	if (n != NULL && n->kind == kind) {
		return n->text;
	}
	refuse_field(r, slice_str(name), "has the wrong type");
	return slice_str("");
}

static struct slice read_text(struct doc_reader *r, const char *name)
{
	return doc_keep(r, &r->out->arena, read_scalar(r, name, DOC_STRING));
}

static void read_node(struct dump *d, unsigned level);

static void read_field(struct dump *d, struct node *n)
{
	struct doc_reader *r = d->r;
	struct slice name = doc_json_name(r);
	enum field field = KEY;

	while (field < FIELDS && !doc_is(name, doc_etcd_v2_fields[field])) {
		field++;
	}
	if (field == FIELDS || n->has[field]) {
		refuse_field(r, name, "is unknown or repeated");
		return;
	}
	n->has[field] = true;
	switch (field) {
	case KEY:
		n->pair.key = read_text(r, "key");
		break;
	case VALUE:
		n->pair.value = read_text(r, "value");
		break;
	case DIR:
		n->is_directory =
		    doc_is(read_scalar(r, "dir", DOC_BOOL), "true");
		break;
	case NODES:
		for (size_t i = 0; doc_json_next(r, DOC_LIST, i); i++) {
			read_node(d, n->level + 1);
		}
		break;
	default:
		doc_json_skip(r, 0);
	}
	doc_forget_nodes(r);
}

static void check_node(struct doc_reader *r, const struct node *n)
{
	bool is_root = n->level == 0 && n->is_directory && !n->has[KEY];

	if (!is_root && !doc_at(n->pair.key, 0, "/")) {
		refuse_field(r, slice_str("key"),
			     "is missing, or does not begin with '/'");
	} else if (n->is_directory && n->pair.value.n > 0) {
		refuse_field(r, slice_str("value"), "is given for a directory");
	} else if (!n->is_directory && n->has[NODES]) {
		refuse_field(r, slice_str("dir"), "is missing");
	} else if (!n->is_directory && !n->has[VALUE]) {
		refuse_field(r, slice_str("value"), "is missing");
	}
}

static void read_node(struct dump *d, unsigned level)
{
	struct doc_reader *r = d->r;
	struct node n = {.level = level};
	size_t first_pair = r->out->n;

	doc_check_depth(r, 2 * (level + 1)); /* an object and a list for each */
	(void)doc_json_peek(r);
	n.pair.line = r->line;
	for (size_t i = 0; doc_json_next(r, DOC_MAP, i); i++) {
		read_field(d, &n);
	}
	check_node(r, &n);
	if (!n.is_directory) {
		doc_add(r, &n.pair);
	} else if (level == 1 && d->subdirectory.n == 0) {
		d->subdirectory = n.pair.key;
	}
	d->has_grandchildren |= level > 1;
	/* A directory expires with all keys below it. */
	if (n.has[TTL] || n.has[EXPIRATION]) {
		for (size_t i = first_pair; i < r->out->n; i++) {
			r->out->pairs[i].leased = true;
		}
	}
}

static void refuse_error_answer(struct doc_reader *r)
{
	struct slice code = read_scalar(r, "errorCode", DOC_NUMBER);
	char shown[16];

	doc_refuse(r, NOT_A_DUMP "etcd has answered with error %s%s",
		   slice_print(code, shown, sizeof shown),
		   doc_is(code, "100") ? " (key not found); check the prefix"
				       : "; its answer says why");
}

void doc_read_etcd_v2(struct doc_reader *r)
{
	struct dump d = {.r = r};
	bool has_node = false;

	for (size_t i = 0; doc_json_next(r, DOC_MAP, i); i++) {
		struct slice name = doc_json_name(r);

		if (doc_is(name, "node") && !has_node) {
			has_node = true;
			read_node(&d, 0);
		} else if (doc_is(name, "errorCode")) {
			refuse_error_answer(r);
		} else if (!doc_is(name, "action")) {
			refuse_field(r, name, "is unknown or repeated");
		} else if (!doc_is(read_scalar(r, "action", DOC_STRING),
				   "get")) {
			refuse_field(r, slice_str("action"), "is not \"get\"");
		}
	}
	if (!has_node) {
		refuse_field(r, slice_str("node"), "is missing");
	}
	doc_json_end(r);
	if (!d.has_grandchildren) {
		r->out->maybe_unlisted = d.subdirectory;
	}
}
