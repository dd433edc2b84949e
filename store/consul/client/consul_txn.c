/* consul_txn.c: writes the bodies of /v1/txn, which carry many operations,
 * and reads the answers.
 *
 *   txn_begin, txn_add ..., txn_end --> PUT /v1/txn --> txn_parse
 *                      GET /v1/kv/PREFIX?recurse --> txn_parse_pairs
 */
#include "store/consul/client/consul_txn.h"

#include <jansson.h>
#include <stdlib.h>

#include "store/base/text/base64.h"
#include "store/base/text/decimal.h"

/* ---- requests ------------------------------------------------------------ */

void txn_begin(struct consul_buf *b)
{
	b->n = 0;
	buf_str(b, "[");
}

void txn_add(struct consul_buf *b, const struct txn_op *op)
{
	buf_str(b, b->n > 1 ? ",{\"KV\":{\"Verb\":\"" : "{\"KV\":{\"Verb\":\"");
	buf_str(b, op->verb);
	buf_str(b, "\",\"Key\":\"");
	buf_json(b, op->key);
	buf_str(b, "\"");
	if (op->has_value) {
		buf_str(b, ",\"Value\":\"");
		buf_base64(b, op->value);
		buf_str(b, "\"");
	}
	if (op->flags != 0) {
		buf_str(b, ",\"Flags\":");
		buf_num(b, op->flags);
	}
	if (op->has_index) {
		buf_str(b, ",\"Index\":");
		buf_num(b, op->index);
	}
	if (op->session != NULL) {
		buf_str(b, ",\"Session\":\"");
		buf_json(b, slice_str(op->session));
		buf_str(b, "\"");
	}
	buf_str(b, "}}");
}

void txn_end(struct consul_buf *b)
{
	buf_str(b, "]");
}

/* ---- errors -------------------------------------------------------------- */

/* Returns where `what` occurs last in s, or s.n. Names in the text may contain
 * anything, but they come before it. */
static size_t last_of(struct slice s, const char *what)
{
	size_t n = strlen(what);

	for (size_t i = s.n; i >= n; i--) {
		if (memcmp(s.p + i - n, what, n) == 0) {
			return i - n;
		}
	}
	return s.n;
}

/* Parses "..., current modify index 10 != 12". */
static uint64_t current_index(struct slice s)
{
	static const char needle[] = "current modify index ";
	size_t at = last_of(s, needle);
	uint64_t x = 0;

	if (at == s.n) {
		return 0;
	}
	at += sizeof needle - 1;
	s = slice_of(s.p + at, s.n - at);
	return decimal_take(&s, &x) && slice_starts(s, slice_str(" ")) ? x : 0;
}

enum txn_trouble txn_trouble(struct slice s, uint64_t *index)
{
	*index = current_index(s);
	/* This comes first: some versions end the text with the key's name,
	 * which may be anything. */
	if (slice_starts(s, slice_str("Permission denied")) ||
	    slice_ends(s, "Permission denied") ||
	    slice_starts(s, slice_str("ACL not found"))) {
		return TXN_DENIED;
	}
	if (slice_ends(s, " doesn't exist")) {
		return TXN_MISSING;
	}
	if (slice_starts(s, slice_str("failed index check")) ||
	    slice_ends(s, "index is stale")) {
		return TXN_OTHER;
	}
	if (slice_ends(s, "lock is already held") ||
	    slice_ends(s, "or is held by another session")) {
		return TXN_HELD;
	}
	if (slice_ends(s, "due to lock delay")) {
		return TXN_DELAYED;
	}
	if (slice_starts(s, slice_str("invalid session"))) {
		return TXN_NO_SESSION;
	}
	return TXN_STRANGE;
}

/* ---- answers ------------------------------------------------------------- */

struct parse {
	struct arena *a;
	struct kv_err *err;
	int status;
};

static void broken(struct parse *p, const char *what)
{
	if (p->status == KV_OK) {
		p->status =
		    kv_fail(p->err, KV_BROKEN,
			    "consul: the response to a transaction %s", what);
	}
}

static void no_memory(struct parse *p)
{
	if (p->status == KV_OK) {
		p->status = kv_fail(p->err, KV_NO_MEMORY,
				    "consul: no memory for an answer");
	}
}

/* Flags go up to 2^64 - 1, but jansson refuses integers above 2^63 - 1. If the
 * body has Flags of 19 digits or more, this copies it to `out` with quotes
 * around those numbers. Otherwise `out` stays empty. The needle cannot occur
 * inside a key, where quotes are escaped. */
static void quote_large_flags(struct consul_buf *out, struct slice body)
{
	static const char needle[] = "\"Flags\":";
	size_t copied = 0, at = 0;
	const uint8_t *found;

	while (at < body.n && (found = memmem(body.p + at, body.n - at, needle,
					      sizeof needle - 1)) != NULL) {
		size_t from = (size_t)(found - body.p) + sizeof needle - 1;

		while (from < body.n && body.p[from] <= ' ') {
			from++; /* servers in development mode indent JSON */
		}
		for (at = from; at < body.n && IN('0', body.p[at], '9'); at++) {
		}
		if (at - from >= 19) {
			buf_add(out, body.p + copied, from - copied);
			buf_str(out, "\"");
			buf_add(out, body.p + from, at - from);
			buf_str(out, "\"");
			copied = at;
		}
	}
	if (copied > 0) {
		buf_add(out, body.p + copied, body.n - copied);
	}
}

/* NULL: the body is not JSON, or memory is out. */
static json_t *load(struct parse *p, struct slice body)
{
	struct consul_buf quoted = {0};
	json_error_t why = {0};
	json_t *root = NULL;

	quote_large_flags(&quoted, body);
	if (quoted.n > 0) {
		body = slice_of(quoted.p, quoted.n);
	}
	if (!quoted.failed) {
		root = json_loadb((const char *)body.p, body.n, JSON_ALLOW_NUL,
				  &why);
	}
	buf_free(&quoted);
	/* jansson gives no reason when an allocation has failed. */
	if (root == NULL && why.text[0] == '\0') {
		no_memory(p);
	} else if (root == NULL) {
		broken(p, "is not JSON");
	}
	return root;
}

/* Copies a string into the arena. `what`: the error if it is not a string. */
static struct slice text_of(struct parse *p, const json_t *j, const char *what)
{
	struct slice s = slice_of(json_string_value(j), json_string_length(j));

	if (s.p == NULL) {
		broken(p, what);
		return s;
	}
	s = slice_dup(p->a, s);
	if (s.p == NULL) {
		no_memory(p);
	}
	return s;
}

static uint64_t flags_of(struct parse *p, const json_t *j)
{
	const char *text = json_string_value(j);
	uint64_t x = (uint64_t)json_integer_value(j);
	bool ok = j == NULL || (json_is_integer(j) && x <= INT64_MAX);

	if (text != NULL && IN('1', text[0], '9')) {
		ok = decimal_parse(slice_str(text), &x);
	}
	if (!ok) {
		broken(p, "has Flags that are not a number");
	}
	return x;
}

static struct slice value_of(struct parse *p, const json_t *j)
{
	struct slice s = slice_of(json_string_value(j), json_string_length(j));
	int rv =
	    s.p == NULL ? KV_OK : base64_decode(s, BASE64_STANDARD, p->a, &s);

	if (rv == KV_NO_MEMORY) {
		no_memory(p);
	} else if (rv != KV_OK) {
		broken(p, "has a value that is not base64");
	} else if (j != NULL && !json_is_null(j) && !json_is_string(j)) {
		broken(p, "has a value that is not a string");
	}
	return s;
}

static void read_entry(struct parse *p, const json_t *j, struct txn_entry *e)
{
	const json_t *session = json_object_get(j, "Session");

	*e = (struct txn_entry){0};
	e->key =
	    text_of(p, json_object_get(j, "Key"), "has an entry without a key");
	e->value = value_of(p, json_object_get(j, "Value"));
	e->flags = flags_of(p, json_object_get(j, "Flags"));
	e->index =
	    (uint64_t)json_integer_value(json_object_get(j, "ModifyIndex"));
	e->created =
	    (uint64_t)json_integer_value(json_object_get(j, "CreateIndex"));
	e->was_locked = json_integer_value(json_object_get(j, "LockIndex")) > 0;
	if (e->index == 0 || e->index >= TXN_NO_INDEX) {
		broken(p, "has an entry without its index");
	}
	if (session != NULL) {
		e->session =
		    text_of(p, session, "has a session that is not a string");
	}
}

/* Allocates an item of `size` bytes for each item of the list. */
static void *items_for(struct parse *p, const json_t *list, size_t size)
{
	size_t n = json_array_size(list);
	void *items = n == 0 ? NULL : arena_alloc(p->a, n * size);

	if (n > 0 && items == NULL) {
		no_memory(p);
	}
	return items;
}

/* `wrapped`: each entry is inside {"KV": ...}, as in a transaction. */
static void read_entries(struct parse *p, const json_t *list, bool wrapped,
			 struct txn_answer *out)
{
	out->entries = items_for(p, list, sizeof *out->entries);
	while (p->status == KV_OK && out->n_entries < json_array_size(list)) {
		const json_t *j = json_array_get(list, out->n_entries);

		read_entry(p, wrapped ? json_object_get(j, "KV") : j,
			   &out->entries[out->n_entries++]);
	}
}

static void read_errors(struct parse *p, const json_t *list,
			struct txn_answer *out)
{
	out->errors = items_for(p, list, sizeof *out->errors);
	while (p->status == KV_OK && out->n_errors < json_array_size(list)) {
		const json_t *j = json_array_get(list, out->n_errors);
		const json_t *op = json_object_get(j, "OpIndex");
		struct txn_error *e = &out->errors[out->n_errors++];

		if (!json_is_integer(op) || json_integer_value(op) < 0) {
			broken(p, "has an error that belongs to no operation");
		}
		e->op = (size_t)json_integer_value(op);
		e->text = text_of(p, json_object_get(j, "What"),
				  "has an error without a message");
		e->trouble = txn_trouble(e->text, &e->index);
	}
}

int txn_parse(struct arena *a, struct slice body, struct txn_answer *out,
	      struct kv_err *err)
{
	struct parse p = {.a = a, .err = err};
	json_t *root = load(&p, body);

	*out = (struct txn_answer){0};
	if (!json_is_object(root)) {
		broken(&p, "is not an object");
	}
	read_entries(&p, json_object_get(root, "Results"), true, out);
	read_errors(&p, json_object_get(root, "Errors"), out);
	json_decref(root);
	return p.status;
}

int txn_parse_pairs(struct arena *a, struct slice body, struct txn_answer *out,
		    struct kv_err *err)
{
	struct parse p = {.a = a, .err = err};
	json_t *root = load(&p, body);

	*out = (struct txn_answer){0};
	if (!json_is_array(root)) {
		broken(&p, "is not a list");
	}
	read_entries(&p, root, false, out);
	json_decref(root);
	return p.status;
}
