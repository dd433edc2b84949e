/* guess.c: chooses the format of a file. An export is recognized by its fields,
 * whatever the file is called. For other files the extension decides, and then
 * the text.
 *
 * A format is never chosen because another one has failed: a damaged export
 * that is expanded would replace every key in the target. Properties and
 * environment files are known only by their names, because the same lines are
 * valid in both, and mean different values. */
#include <strings.h>

#include "store/base/text/base64.h"
#include "store/document/reader.h"

/* The other results are values of enum document_format. */
enum { UNKNOWN = -1, MAYBE_EXPORT = -2 };

static const char *const v2_indexes[] = {"createdIndex", "modifiedIndex", NULL};

static bool has_at(struct slice name, size_t at, const char *part)
{
	size_t n = strlen(part);

	return at + n <= name.n &&
	       strncasecmp((const char *)name.p + at, part, n) == 0;
}

bool document_named(struct slice name, enum document_format *format)
{
	static const struct {
		const char *text;
		enum document_format format;
	} extensions[] = {{".yaml", DOCUMENT_YAML},
			  {".yml", DOCUMENT_YAML},
			  {".json", DOCUMENT_JSON},
			  {".properties", DOCUMENT_PROPERTIES},
			  {".env", DOCUMENT_ENV}};
	size_t base = name.n;

	for (size_t i = 0; i < KV_COUNT(extensions); i++) {
		size_t n = strlen(extensions[i].text);

		if (n <= name.n &&
		    has_at(name, name.n - n, extensions[i].text)) {
			*format = extensions[i].format;
			return true;
		}
	}
	while (base > 0 && name.p[base - 1] != '/') {
		base--;
	}
	*format = DOCUMENT_ENV;
	return has_at(name, base, ".env.");
}

static int by_name(const char *name)
{
	enum document_format format;

	if (name == NULL || !document_named(slice_str(name), &format)) {
		return UNKNOWN;
	}
	return (int)format;
}

/* One byte may be wrong, so that a damaged export is still recognized, and then
 * refused. */
static bool resembles(struct slice name, const char *known)
{
	size_t wrong = 0;

	if (name.n != strlen(known)) {
		return false;
	}
	for (size_t i = 0; i < name.n; i++) {
		wrong += name.p[i] != (uint8_t)known[i];
	}
	return wrong <= 1;
}

static const struct doc_node *find(const struct doc_node *map, const char *name,
				   enum doc_kind kind)
{
	for (const struct doc_node *n = map->first; n != NULL; n = n->next) {
		if (n->kind == kind && resembles(n->name, name)) {
			return n;
		}
	}
	return NULL;
}

static bool has_number(const struct doc_node *map, const char *name)
{
	const struct doc_node *quoted = find(map, name, DOC_STRING);

	if (quoted != NULL) { /* some tools write 64-bit numbers like this */
		return doc_json_kind(quoted->text) == DOC_NUMBER;
	}
	return find(map, name, DOC_NUMBER) != NULL;
}

static bool resembles_one_of(struct slice name, const char *const *names)
{
	while (*names != NULL && !resembles(name, *names)) {
		names++;
	}
	return *names != NULL;
}

/* Counts the members that have one of these names. */
static size_t count_known(const struct doc_node *map, const char *const *names)
{
	size_t count = 0;

	for (const struct doc_node *n = map->first; n != NULL; n = n->next) {
		count += resembles_one_of(n->name, names);
	}
	return count;
}

static bool has_only(const struct doc_node *map, const char *const *names)
{
	size_t count = 0;

	for (const struct doc_node *n = map->first; n != NULL; n = n->next) {
		count++;
	}
	return count == count_known(map, names);
}

static bool has_only_fields_of(const struct doc_node *map,
			       enum document_format format)
{
	return has_only(map, doc_export_fields(format));
}

static bool decode(struct doc_reader *r, const struct doc_node *n,
		   struct slice *bytes)
{
	int status = base64_decode(n->text, BASE64_STANDARD, &r->nodes, bytes);

	if (status == KV_NO_MEMORY) {
		doc_no_memory(r);
	}
	return status == KV_OK;
}

static bool has_base64(struct doc_reader *r, const struct doc_node *map,
		       const char *name)
{
	const struct doc_node *n = find(map, name, DOC_STRING);
	struct slice bytes;

	return n != NULL && decode(r, n, &bytes);
}

/* Of which export is this an entry? DOCUMENT_JSON: of none. */
static int by_entry(struct doc_reader *r, const struct doc_node *entry,
		    bool in_list)
{
	static const char *const revisions[] = {"create_revision",
						"mod_revision", NULL};
	static const char *const consul_indexes[] = {"LockIndex", "CreateIndex",
						     "ModifyIndex", NULL};
	const struct doc_node *key = find(entry, "key", DOC_STRING);
	bool encoded = has_base64(r, entry, "value");
	bool flags = has_number(entry, "flags");
	bool indexed =
	    has_number(entry, "index") && has_number(entry, "version");
	bool path;

	if (in_list && count_known(entry, consul_indexes) == 3) {
		return DOCUMENT_CONSUL_API;
	}
	if (key == NULL && find(entry, "key_b64", DOC_STRING) == NULL) {
		return DOCUMENT_JSON;
	}
	path =
	    key == NULL || doc_at(key->text, 0, "/") || doc_is(key->text, ".");
	if (count_known(entry, revisions) == 2) {
		return DOCUMENT_ETCD;
	}
	if (count_known(entry, v2_indexes) == 2) {
		return MAYBE_EXPORT; /* a node that was taken out of its dump */
	}
	if (in_list && flags && has_only_fields_of(entry, DOCUMENT_CONSUL)) {
		return DOCUMENT_CONSUL;
	}
	if (has_only_fields_of(entry, DOCUMENT_KVMIRROR)) {
		if (indexed && (path || encoded)) {
			return DOCUMENT_KVMIRROR;
		}
		if (encoded && (path || in_list)) {
			return MAYBE_EXPORT; /* fields were removed */
		}
	}
	if (encoded && (flags || indexed)) {
		return MAYBE_EXPORT; /* fields were added */
	}
	return DOCUMENT_JSON;
}

/* Has the entry a key for `consul kv import`, which needs no other field? A key
 * that begins with a slash, plainly or in base64, is kvmirror's or etcd's. */
static bool has_consul_key(struct doc_reader *r, const struct doc_node *entry)
{
	const struct doc_node *key = doc_consul_field(entry, "key");
	struct slice bytes;

	if (key == NULL || key->kind != DOC_STRING) {
		return false;
	}
	if (decode(r, key, &bytes) && doc_at(bytes, 0, "/") &&
	    slice_is_utf8(bytes)) {
		return false;
	}
	return !doc_at(key->text, 0, "/") && !doc_is(key->text, ".");
}

static bool has_consul_value(struct doc_reader *r, const struct doc_node *entry)
{
	const struct doc_node *value = doc_consul_field(entry, "value");
	struct slice bytes;

	if (value == NULL) {
		return true;
	}
	return value->kind == DOC_STRING &&
	       (decode(r, value, &bytes) ||
		memchr(value->text.p, '\n', value->text.n) != NULL);
}

/* A list gives keys only if it is an export, or is numbered. So only with
 * lists=numbered can a hand-written entry for Consul mean something else. */
static int by_item(struct doc_reader *r, const struct doc_node *entry)
{
	int format = by_entry(r, entry, true);
	bool is_certain =
	    format >= DOCUMENT_CONSUL && format != DOCUMENT_KVMIRROR;

	if (is_certain || !has_consul_key(r, entry)) {
		return format;
	}
	if (r->lists != DOCUMENT_LISTS_NUMBERED) {
		return DOCUMENT_CONSUL;
	}
	return has_consul_value(r, entry) ? MAYBE_EXPORT : format;
}

/* Reads a list up to the first entry of an export. UNKNOWN: it is empty. */
static int by_list(struct doc_reader *r)
{
	int result = UNKNOWN;

	for (size_t i = 0; doc_json_next(r, DOC_LIST, i); i++) {
		const struct doc_node *entry = doc_json_value(r, 1);
		int format = entry == NULL ? DOCUMENT_JSON : by_item(r, entry);

		if (format >= DOCUMENT_CONSUL) {
			return format;
		}
		if (result != DOCUMENT_JSON) {
			result = format;
		}
	}
	return result;
}

/* Looks at the first entry of "kvs", without moving the reader. */
static int by_kvs(struct doc_reader *r)
{
	struct slice rest = r->rest;
	uint32_t line = r->line;
	const struct doc_node *entry = NULL;
	int format;

	if (doc_json_peek(r) == '[' && doc_json_next(r, DOC_LIST, 0)) {
		entry = doc_json_value(r, 2);
	}
	r->rest = rest;
	r->line = line;
	if (entry == NULL) {
		return DOCUMENT_JSON;
	}
	format = by_entry(r, entry, true);
	if (format == DOCUMENT_ETCD || has_base64(r, entry, "key")) {
		return format;
	}
	return DOCUMENT_JSON;
}

/* Reads a value, and keeps none of it. Is it a node of etcd's v2 store? The
 * root has no indexes, so it counts only together with "action": "get". */
static bool is_v2_node(struct doc_reader *r, bool *needs_action)
{
	size_t indexes = 0, others = 0;
	bool is_directory = false;

	if (doc_json_peek(r) != '{') {
		return false;
	}
	for (size_t i = 0; doc_json_next(r, DOC_MAP, i); i++) {
		struct slice name = doc_json_name(r);

		indexes += resembles_one_of(name, v2_indexes);
		others += !resembles_one_of(name, doc_etcd_v2_fields);
		is_directory |=
		    resembles(name, "dir") && doc_json_peek(r) == 't';
		doc_json_skip(r, 2);
	}
	*needs_action = indexes < 2;
	return indexes >= 2 || (is_directory && others == 0);
}

/* Is this object an answer of etcd's v2 API? Its nodes are not kept, because a
 * dump may be larger than any configuration file. */
static bool is_v2_answer(struct doc_reader *r)
{
	static const char *const nodes[] = {"node", "prevNode", NULL};
	bool has_node = false, needs_action = false, is_get = false;

	for (size_t i = 0; doc_json_next(r, DOC_MAP, i); i++) {
		struct slice name = doc_json_name(r);

		if (resembles(name, "action")) {
			const struct doc_node *n = doc_json_value(r, 1);

			is_get = n != NULL && resembles(n->text, "get");
		} else if (resembles_one_of(name, nodes) &&
			   is_v2_node(r, &needs_action)) {
			has_node = true;
		} else {
			return false;
		}
	}
	return has_node && (is_get || !needs_action);
}

static bool is_v2_error(const struct doc_node *map)
{
	static const char *const fields[] = {"errorCode", "message", "cause",
					     "index", NULL};

	return has_only(map, fields) && has_number(map, "errorCode") &&
	       has_number(map, "index");
}

/* Is this an answer of etcd's v2 API to which fields were added? */
static bool contains_v2_answer(const struct doc_node *map)
{
	const struct doc_node *node = find(map, "node", DOC_MAP), *children;

	if (node == NULL || find(map, "action", DOC_STRING) == NULL) {
		return false;
	}
	children = find(node, "nodes", DOC_LIST);
	if (children != NULL && children->first != NULL) {
		node = children->first; /* the root has no indexes */
	}
	return count_known(node, v2_indexes) == 2;
}

static int by_object(struct doc_reader *r)
{
	static const char *const header[] = {"cluster_id", "member_id",
					     "revision", "raft_term", NULL};
	struct doc_node object = {.kind = DOC_MAP};
	int kvs = DOCUMENT_JSON;
	struct slice start = r->rest;
	uint32_t line = r->line;

	if (is_v2_answer(r)) {
		return DOCUMENT_ETCD_V2;
	}
	r->rest = start;
	r->line = line;
	for (size_t i = 0; doc_json_next(r, DOC_MAP, i); i++) {
		struct slice name = doc_json_name(r);
		struct doc_node *n;

		if (doc_is(name, "kvs")) {
			kvs = by_kvs(r);
		}
		if (kvs == DOCUMENT_ETCD) {
			return DOCUMENT_ETCD;
		}
		n = doc_json_value(r, 1);
		if (n == NULL) {
			break;
		}
		if (resembles(name, "header") && count_known(n, header) >= 3) {
			return DOCUMENT_ETCD;
		}
		n->name = name;
		n->next = object.first;
		object.first = n;
	}
	if (is_v2_error(&object)) {
		return DOCUMENT_ETCD_V2; /* its reader explains the error */
	}
	if (kvs == MAYBE_EXPORT || contains_v2_answer(&object)) {
		return MAYBE_EXPORT;
	}
	return by_entry(r, &object, false);
}

static int by_json(struct doc_reader *r)
{
	int format = doc_json_peek(r) == '[' ? by_list(r) : by_object(r);

	if (format == DOCUMENT_JSON) {
		doc_json_end(r);
	}
	return format == UNKNOWN ? DOCUMENT_CONSUL : format;
}

static bool contains(struct slice text, const char *part)
{
	return memmem(text.p, text.n, part, strlen(part)) != NULL;
}

/* For text that is not valid JSON: could it be the remains of an export? */
static bool mentions_export_fields(struct slice text)
{
	static const char *const names[] = {
	    "\"key\":",		 "\"value\":",	       "\"flags\":",
	    "\"index\":",	 "\"version\":",       "\"cluster_id\":",
	    "\"member_id\":",	 "\"raft_term\":",     "\"mod_revision\":",
	    "\"LockIndex\":",	 "\"CreateIndex\":",   "\"ModifyIndex\":",
	    "\"createdIndex\":", "\"modifiedIndex\":", "\"action\":\"get\"",
	    "\"node\":{",	 "\"dir\":true"};
	unsigned count = 0;

	for (size_t i = 0; i < KV_COUNT(names); i++) {
		count += contains(text, names[i]);
	}
	return count >= 2;
}

/* For text that begins with '[' or '{'. */
static int by_brackets(struct doc_reader *r, int named)
{
	struct slice text = r->rest;
	int format = by_json(r);

	if (named == DOCUMENT_JSON || r->err.status != KV_BAD_ARGUMENT) {
		return format;
	}
	if (mentions_export_fields(text)) {
		return UNKNOWN;
	}
	if (named == DOCUMENT_YAML) {
		kv_err_clear(&r->err); /* YAML's flow style */
		return DOCUMENT_YAML;
	}
	kv_append(&r->err, "; for another format, set format=");
	return UNKNOWN;
}

/* Judges by the first line that is not a comment. */
static bool resembles_yaml(struct slice text)
{
	struct slice line = {0};

	while (text.n > 0 && (line.n == 0 || line.p[0] == '#')) {
		line = doc_take_line(&text);
		doc_skip(&line, " \t");
	}
	if (doc_at(line, 0, "-%{[")) {
		return true;
	}
	for (size_t i = 0; i < line.n && line.p[i] != '='; i++) {
		if (line.p[i] == ':' &&
		    (i + 1 == line.n || doc_at(line, i + 1, " \t"))) {
			return true;
		}
	}
	return false;
}

/* This is how etcdctl, consul and Consul's API fail. It is often valid YAML. */
static bool is_error_message(struct slice text)
{
	return slice_starts(text, slice_str("Error")) ||
	       slice_starts(text, slice_str("rpc error")) ||
	       slice_starts(text, slice_str("Permission denied"));
}

static int choose(struct doc_reader *r, int named)
{
	uint8_t first = doc_json_peek(r);

	if (first == '[' || first == '{') {
		return by_brackets(r, named);
	}
	if (named != UNKNOWN) {
		return named;
	}
	if (mentions_export_fields(r->rest)) {
		return MAYBE_EXPORT;
	}
	if (is_error_message(r->rest)) {
		return UNKNOWN;
	}
	return resembles_yaml(r->rest) ? DOCUMENT_YAML : UNKNOWN;
}

/* Only the name can say so. A text that begins like JSON may be an export. */
static bool is_yaml_in_utf16(const char *name, struct slice text)
{
	return doc_is_utf16(text) && by_name(name) == DOCUMENT_YAML &&
	       !doc_at(text, 2, "[{") && !doc_at(text, 3, "[{");
}

int document_guess(const char *name, enum document_lists lists,
		   struct slice text, enum document_format *format,
		   struct kv_err *err)
{
	struct doc_reader r = {.lists = lists};
	int chosen = UNKNOWN;

	if (is_yaml_in_utf16(name, text)) {
		chosen = DOCUMENT_YAML;
	} else if (doc_open(&r, text)) {
		chosen = choose(&r, by_name(name));
	}
	r.line = 1;
	if (chosen == UNKNOWN) {
		doc_refuse(&r, "cannot tell the format of the file; add "
			       "format=env to its URI if it has a shell's "
			       "NAME=VALUE lines, format=properties if it is "
			       "for Java, or format=yaml or format=json");
	} else if (chosen == MAYBE_EXPORT) {
		doc_refuse(&r,
			   "the file may be an edited or damaged export; set "
			   "format= to consul, consul-api, etcd, etcd-v2 or "
			   "kvmirror if it is an export, and else to yaml, "
			   "json, properties or env");
	} else {
		*format = (enum document_format)chosen;
	}
	return doc_finish(&r, err);
}
