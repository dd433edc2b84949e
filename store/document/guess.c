/* guess.c: chooses the format of a file. An export is recognized by its fields,
 * whatever the file is called. For other files the extension decides, and then
 * the text.
 *
 * A format is never chosen because another one has failed. Almost any text is
 * valid as properties, and a damaged export that is expanded would replace
 * every key in the target. */
#include <strings.h>

#include "store/base/text/base64.h"
#include "store/document/reader.h"

/* The other results are values of enum document_format. */
enum { UNKNOWN = -1, MAYBE_EXPORT = -2 };

static const char *const v2_indexes[] = {"createdIndex", "modifiedIndex", NULL};

static int by_extension(const char *name)
{
	const char *dot = name == NULL ? NULL : strrchr(name, '.');

	if (dot == NULL) {
		return UNKNOWN;
	}
	if (strcasecmp(dot, ".yaml") == 0 || strcasecmp(dot, ".yml") == 0) {
		return DOCUMENT_YAML;
	}
	if (strcasecmp(dot, ".json") == 0) {
		return DOCUMENT_JSON;
	}
	return strcasecmp(dot, ".properties") == 0 ? DOCUMENT_PROPERTIES
						   : UNKNOWN;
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

static bool has_base64(struct doc_reader *r, const struct doc_node *map,
		       const char *name)
{
	const struct doc_node *n = find(map, name, DOC_STRING);
	struct slice bytes;
	int status;

	if (n == NULL) {
		return false;
	}
	status = base64_decode(n->text, BASE64_STANDARD, &r->nodes, &bytes);
	if (status == KV_NO_MEMORY) {
		doc_no_memory(r);
	}
	return status == KV_OK;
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

/* Reads a list up to the first entry of an export. UNKNOWN: it is empty. */
static int by_list(struct doc_reader *r)
{
	int result = UNKNOWN;

	for (size_t i = 0; doc_json_next(r, DOC_LIST, i); i++) {
		const struct doc_node *entry = doc_json_value(r, 1);
		int format =
		    entry == NULL ? DOCUMENT_JSON : by_entry(r, entry, true);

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
	if (doc_resembles_properties(r->rest)) {
		return DOCUMENT_PROPERTIES;
	}
	return resembles_yaml(r->rest) ? DOCUMENT_YAML : UNKNOWN;
}

static int choose_by_name_and_text(struct doc_reader *r, const char *name)
{
	const struct doc_lookalike *lookalike = NULL;
	struct slice text = r->rest;
	int named = by_extension(name), chosen = choose(r, named);

	if (named == UNKNOWN && name != NULL && r->err.status != KV_NO_MEMORY) {
		lookalike = doc_lookalike_of(name);
	}
	if (lookalike != NULL &&
	    (chosen == DOCUMENT_PROPERTIES || chosen == UNKNOWN)) {
		doc_check_lookalike(r, lookalike, text);
	}
	return chosen;
}

/* Only the name can say so. A text that begins like JSON may be an export. */
static bool is_yaml_in_utf16(const char *name, struct slice text)
{
	return doc_is_utf16(text) && by_extension(name) == DOCUMENT_YAML &&
	       !doc_at(text, 2, "[{") && !doc_at(text, 3, "[{");
}

int document_guess(const char *name, struct slice text,
		   enum document_format *format, struct kv_err *err)
{
	struct doc_reader r = {0};
	int chosen = UNKNOWN;

	if (is_yaml_in_utf16(name, text)) {
		chosen = DOCUMENT_YAML;
	} else if (doc_open(&r, text)) {
		chosen = choose_by_name_and_text(&r, name);
	}
	r.line = 1;
	if (chosen == UNKNOWN) {
		doc_refuse(&r, "cannot tell the format of the file; set "
			       "format= to yaml, json or properties");
	} else if (chosen == MAYBE_EXPORT) {
		doc_refuse(&r,
			   "the file may be an edited or damaged export; set "
			   "format= to consul, consul-api, etcd, etcd-v2 or "
			   "kvmirror if it is an export, and else to yaml, "
			   "json or properties");
	} else {
		*format = (enum document_format)chosen;
	}
	return doc_finish(&r, err);
}
