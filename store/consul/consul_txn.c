/* consul_txn.c: see consul_txn.h.
 *
 *   txn_begin, txn_add ..., txn_end --> PUT /v1/txn --> txn_parse
 *                      GET /v1/kv/PREFIX?recurse --> txn_parse_pairs
 */
#include "store/consul/consul_txn.h"

#include "store/consul/consul_json.h"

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

static bool ends_with(struct slice s, const char *tail)
{
	size_t n = strlen(tail);

	return s.n >= n && memcmp(s.p + s.n - n, tail, n) == 0;
}

/* Returns where `what` occurs last in s, or s.n. Names in the text may contain
 * anything, but they stand before it. */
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
	static const char mark[] = "current modify index ";
	size_t at = last_of(s, mark);
	uint64_t x = 0;

	if (at == s.n) {
		return 0;
	}
	for (at += sizeof mark - 1; at < s.n && IN('0', s.p[at], '9'); at++) {
		if (x > (UINT64_MAX - 9) / 10) {
			return 0;
		}
		x = x * 10 + (uint64_t)(s.p[at] - '0');
	}
	return at < s.n && s.p[at] == ' ' ? x : 0;
}

enum txn_trouble txn_trouble(struct slice s, uint64_t *index)
{
	*index = current_index(s);
	/* This comes first: some versions end the text with the key's name,
	 * which may be anything. */
	if (slice_starts(s, slice_str("Permission denied")) ||
	    ends_with(s, "Permission denied") ||
	    slice_starts(s, slice_str("ACL not found"))) {
		return TXN_DENIED;
	}
	if (ends_with(s, " doesn't exist")) {
		return TXN_MISSING;
	}
	if (slice_starts(s, slice_str("failed index check")) ||
	    ends_with(s, "index is stale")) {
		return TXN_OTHER;
	}
	if (ends_with(s, "lock is already held") ||
	    ends_with(s, "or is held by another session")) {
		return TXN_HELD;
	}
	if (ends_with(s, "due to lock delay")) {
		return TXN_DELAYED;
	}
	if (slice_starts(s, slice_str("invalid session"))) {
		return TXN_NO_SESSION;
	}
	return TXN_STRANGE;
}

/* ---- answers ------------------------------------------------------------- */

struct parse {
	struct json_reader in;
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

/* The last name or string without escapes; empty when memory is out. */
static struct slice plain_text(struct parse *p)
{
	struct slice s = json_text(&p->in, p->a);

	if (s.p == NULL) {
		no_memory(p);
	}
	return s;
}

/* Goes on to the next member of an object, and to its value. False: there is
 * none, or the text is broken. */
static bool next_member(struct parse *p, struct slice *name,
			enum json_token *value)
{
	enum json_token t = json_next(&p->in);

	*value = t;
	if (t == JSON_NAME && p->status == KV_OK) {
		*name = plain_text(p);
		*value = json_next(&p->in);
	}
	if (*value == JSON_BROKEN) {
		broken(p, "is not JSON");
	}
	return t == JSON_NAME && p->status == KV_OK;
}

/* Goes on to the next item of an array. False as above. */
static bool next_item(struct parse *p, enum json_token *value)
{
	*value = json_next(&p->in);
	return *value != JSON_CLOSE && *value != JSON_BROKEN &&
	       p->status == KV_OK;
}

static bool is(struct slice name, const char *text)
{
	return slice_eq(name, slice_str(text));
}

/* Copies the string that is the last token. `what`: the error if it is none. */
static struct slice take_text(struct parse *p, enum json_token t,
			      const char *what)
{
	struct slice s = {0};

	if (t != JSON_STRING) {
		broken(p, what);
		return s;
	}
	s = plain_text(p);
	if (s.p != NULL) {
		s = slice_dup(p->a, s);
	}
	if (s.p == NULL) {
		no_memory(p);
	}
	return s;
}

static uint64_t take_number(struct parse *p, enum json_token t,
			    const char *what)
{
	uint64_t x = 0;

	if (t != JSON_NUMBER || !json_u64(&p->in, &x)) {
		broken(p, what);
	}
	return x;
}

static struct slice take_value(struct parse *p, enum json_token t)
{
	struct slice s = {0};
	struct slice text;
	bool bad;

	if (t == JSON_NULL) {
		return s;
	}
	if (t != JSON_STRING) {
		broken(p, "has a value that is not a string");
		return s;
	}
	text = plain_text(p);
	if (!base64_decode(p->a, (const char *)text.p, text.n, &s, &bad)) {
		if (bad) {
			broken(p, "has a value that is not base64");
		} else {
			no_memory(p);
		}
	}
	return s;
}

/* Reads a key with all that belongs to it. The object has begun. */
static void read_entry(struct parse *p, struct txn_entry *e)
{
	enum json_token t;
	struct slice name;

	*e = (struct txn_entry){0};
	while (next_member(p, &name, &t)) {
		if (is(name, "Key")) {
			e->key = take_text(p, t, "has an entry without a key");
		} else if (is(name, "Value")) {
			e->value = take_value(p, t);
		} else if (is(name, "Flags")) {
			e->flags = take_number(
			    p, t, "has Flags that are not a number");
		} else if (is(name, "ModifyIndex")) {
			e->index =
			    take_number(p, t, "has an entry without its index");
		} else if (is(name, "Session")) {
			e->session = take_text(
			    p, t, "has a session that is not a string");
		} else {
			json_skip(&p->in);
		}
	}
	if (e->key.p == NULL) {
		broken(p, "has an entry without a key");
	} else if (e->index == 0 || e->index >= TXN_NO_INDEX) {
		broken(p, "has an entry without its index");
	}
}

/* Reads an entry of a transaction: {"KV": entry}. */
static void read_result(struct parse *p, struct txn_entry *e)
{
	enum json_token t;
	struct slice name;
	bool found = false;

	while (next_member(p, &name, &t)) {
		if (is(name, "KV") && t == JSON_OBJECT) {
			read_entry(p, e);
			found = true;
		} else {
			json_skip(&p->in);
		}
	}
	if (!found) {
		broken(p, "has an entry without a key");
	}
}

static void read_error(struct parse *p, struct txn_error *e)
{
	uint64_t op = UINT64_MAX;
	enum json_token t;
	struct slice name;

	*e = (struct txn_error){0};
	while (next_member(p, &name, &t)) {
		if (is(name, "OpIndex")) {
			op = take_number(
			    p, t, "has an error that belongs to no operation");
		} else if (is(name, "What")) {
			e->text =
			    take_text(p, t, "has an error without a message");
		} else {
			json_skip(&p->in);
		}
	}
	if (op == UINT64_MAX) {
		broken(p, "has an error that belongs to no operation");
	} else if (e->text.p == NULL) {
		broken(p, "has an error without a message");
	}
	e->op = (size_t)op;
	e->trouble = txn_trouble(e->text, &e->index);
}

/* Makes room for one more item of a list in the arena. */
static bool add_room(struct parse *p, void **items, size_t n, size_t *cap,
		     size_t size)
{
	void *more;

	if (n < *cap) {
		return true;
	}
	*cap = KV_MAX(n * 2, (size_t)16);
	more = arena_alloc(p->a, *cap * size);
	if (more == NULL) {
		no_memory(p);
		return false;
	}
	if (n > 0) {
		memcpy(more, *items, n * size);
	}
	*items = more;
	return true;
}

/* Reads the entries of a list that has begun. `inner`: those of a transaction,
 * which stand in objects of their own. */
static void read_entries(struct parse *p, bool inner, struct txn_answer *out)
{
	void *items = out->entries;
	enum json_token t;
	size_t cap = 0;

	while (next_item(p, &t)) {
		if (t != JSON_OBJECT) {
			broken(p, "has an entry without a key");
		} else if (add_room(p, &items, out->n_entries, &cap,
				    sizeof *out->entries)) {
			out->entries = items;
			if (inner) {
				read_result(p, &out->entries[out->n_entries]);
			} else {
				read_entry(p, &out->entries[out->n_entries]);
			}
			out->n_entries++;
		}
	}
}

static void read_errors(struct parse *p, struct txn_answer *out)
{
	void *items = out->errors;
	enum json_token t;
	size_t cap = 0;

	while (next_item(p, &t)) {
		if (t != JSON_OBJECT) {
			broken(p, "has an error that belongs to no operation");
		} else if (add_room(p, &items, out->n_errors, &cap,
				    sizeof *out->errors)) {
			out->errors = items;
			read_error(p, &out->errors[out->n_errors++]);
		}
	}
}

/* The answer was read: is the text at its end? */
static int end_parse(struct parse *p)
{
	if (p->status == KV_OK && json_next(&p->in) != JSON_DONE) {
		broken(p, "is not JSON");
	}
	return p->status;
}

int txn_parse(struct arena *a, struct slice body, struct txn_answer *out,
	      struct kv_err *err)
{
	struct parse p = {.a = a, .err = err};
	enum json_token t;
	struct slice name;

	*out = (struct txn_answer){0};
	json_open(&p.in, body);
	if (json_next(&p.in) != JSON_OBJECT) {
		broken(&p, "is not an object");
	}
	while (next_member(&p, &name, &t)) {
		if (is(name, "Results") && t == JSON_ARRAY) {
			read_entries(&p, true, out);
		} else if (is(name, "Errors") && t == JSON_ARRAY) {
			read_errors(&p, out);
		} else {
			json_skip(&p.in);
		}
	}
	return end_parse(&p);
}

int txn_parse_pairs(struct arena *a, struct slice body, struct txn_answer *out,
		    struct kv_err *err)
{
	struct parse p = {.a = a, .err = err};

	*out = (struct txn_answer){0};
	json_open(&p.in, body);
	if (json_next(&p.in) != JSON_ARRAY) {
		broken(&p, "is not a list");
	} else {
		read_entries(&p, false, out);
	}
	return end_parse(&p);
}
