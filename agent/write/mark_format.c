/* mark_format.c: see mark_format.h. */
#include "agent/write/mark_format.h"

#include <ctype.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>

#include "agent/rules/identity.h"
#include "store/base/hash.h"
#include "store/base/path.h"

#define MARK_VERSION 1

/* Options that tell apart stores at the same servers. */
static const char *const places[] = {"dc", "namespace", "partition"};

const char *mark_way_name(enum mark_way way)
{
	static const char *const names[] = {"running", "waiting", "finished",
					    "pending"};

	PRE((size_t)way < KV_COUNT(names));
	return names[way];
}

char *mark_escape(struct slice bytes)
{
	char *text = kv_malloc(3 * bytes.n + 1);
	size_t n = 0;

	for (size_t i = 0; i < bytes.n; i++) {
		int c = bytes.p[i];

		if (c != 0 && c < 0x80 &&
		    (isalnum(c) || strchr("/._-:", c) != NULL)) {
			text[n++] = (char)c;
		} else {
			n += (size_t)snprintf(text + n, 4, "%%%02X",
					      (unsigned)c);
		}
	}
	text[n] = '\0';
	return text;
}

/* Encodes the bytes, and frees them. */
static json_t *take_escaped(char *bytes, size_t n)
{
	char *text = mark_escape(slice_of(bytes, n));
	json_t *string = json_string(text);

	kv_free(bytes);
	kv_free(text);
	return string;
}

/* Leaves out the bytes that JSON cannot hold, such as those of a character that
 * was cut in two when a name was shortened. */
static json_t *valid_part(const char *text)
{
	char *valid = kv_strdup(text);
	size_t n = 0;
	json_t *string;

	while (*text != '\0') {
		size_t length = slice_utf8_char(slice_str(text));

		memcpy(valid + n, text, length);
		n += length;
		text += KV_MAX(length, 1);
	}
	string = json_stringn(valid, n);
	kv_free(valid);
	return string;
}

/* Describes one of the route's trees, as in "from". */
static json_t *describe(const struct store *tree, const char *identity)
{
	const struct uri *u = store_uri(tree);
	json_t *t = json_pack("{s:s}", "backend", store_backend(tree));
	size_t n = 0;
	char *bytes = store_tree_prefix(tree, &n);

	json_object_set_new(t, "prefix", take_escaped(bytes, n));
	if (u->path != NULL) {
		bytes = path_absolute(u->path);
		bytes = bytes != NULL ? bytes : kv_strdup(u->path);
		json_object_set_new(t, "path",
				    take_escaped(bytes, strlen(bytes)));
	} else {
		json_object_set_new(t, "servers", json_array());
	}
	for (size_t i = 0; u->path == NULL && i < u->n_endpoints; i++) {
		json_array_append_new(json_object_get(t, "servers"),
				      json_string(u->endpoints[i]));
	}
	for (size_t i = 0; i < u->n_options; i++) {
		const struct option_value *o = &u->options[i];

		for (size_t k = 0; k < KV_COUNT(places); k++) {
			if (strcmp(o->name, places[k]) == 0 &&
			    (k == 0 || strcmp(o->value, "default") != 0)) {
				json_object_set_new(
				    t, places[k],
				    take_escaped(kv_strdup(o->value),
						 strlen(o->value)));
			}
		}
	}
	/* All Consuls report the same identity. */
	if (identity[0] != '\0' && !identity_is_unsure(identity) &&
	    strcmp(store_backend(tree), "consul") != 0) {
		json_object_set_new(t, "identity", json_string(identity));
	}
	return t;
}

static char *dump(const json_t *value)
{
	size_t n = json_dumpb(value, NULL, 0, JSON_COMPACT);
	char *text = kv_calloc(1, n + 1);

	(void)json_dumpb(value, text, n, JSON_COMPACT);
	return text;
}

char *mark_add_to_group(const char *group, const char *route,
			const struct store *old, const struct store *primary)
{
	json_t *all = json_loads(group == NULL ? "[]" : group, 0, NULL);
	json_t *entry = describe(primary, "");
	char *text;

	json_object_set_new(entry, "from", describe(old, ""));
	json_object_set_new(entry, "route", json_string(route));
	json_array_append_new(all, entry);
	text = dump(all);
	json_decref(all);
	return text;
}

char *mark_format(const struct marks *m, enum mark_side side,
		  const struct mark *mark, uint64_t *id)
{
	enum mark_side old = mark_other(side);
	json_t *own = describe(m->tree[side], "");
	json_t *from = describe(m->tree[old], m->identity[old][0] != '\0'
						  ? m->identity[old]
						  : mark->identity);
	json_t *all = json_pack(
	    "{s:i, s:O, s:I, s:I, s:I, s:s, s:o, s:O}", "version", MARK_VERSION,
	    "prefix", json_object_get(own, "prefix"), "generation",
	    (json_int_t)mark->generation, "time_ms", (json_int_t)mark->time_ms,
	    "index", (json_int_t)mark->index, "way_back",
	    mark_way_name(mark->way), "by", valid_part(mark->by), "from", from);
	char *text, *pair;

	if (mark->way == MARK_PENDING) {
		json_object_set_new(all, "first", json_string(mark->first));
	}
	if (mark->group != NULL) {
		json_object_set_new(all, "group",
				    json_loads(mark->group, 0, NULL));
	}
	POST(all != NULL);
	text = dump(all);
	/* Two agents that switch the same route choose the same key. */
	(void)json_object_del(from, "identity");
	json_object_set(from, "to", json_object_get(own, "prefix"));
	pair = dump(from);
	memcpy(id, kv_hash(slice_str(pair)).b, sizeof *id);
	kv_free(pair);
	json_decref(all);
	json_decref(from);
	json_decref(own);
	return text;
}

/* ---- reading ---- */

static const char *text_of(const json_t *object, const char *name)
{
	const char *text = json_string_value(json_object_get(object, name));

	return text == NULL ? "" : text;
}

static uint64_t number_of(const json_t *object, const char *name)
{
	json_int_t n = json_integer_value(json_object_get(object, name));

	return n < 0 ? 0 : (uint64_t)n;
}

static bool same_text(const json_t *a, const json_t *b, const char *name)
{
	return strcmp(text_of(a, name), text_of(b, name)) == 0;
}

/* Is the tree `inner` at or below the tree `outer`? */
static bool is_within(const json_t *inner, const json_t *outer)
{
	const char *prefix = text_of(outer, "prefix");

	return strncmp(text_of(inner, "prefix"), prefix, strlen(prefix)) == 0;
}

static bool overlap(const json_t *a, const json_t *b)
{
	return is_within(a, b) || is_within(b, a);
}

/* Does `from` name the store `tree`, which `described` describes? */
static bool names_store(const json_t *from, const json_t *described,
			const struct store *tree)
{
	const json_t *server;
	size_t i;

	for (i = 0; i < KV_COUNT(places); i++) {
		if (!same_text(from, described, places[i])) {
			return false;
		}
	}
	if (!same_text(from, described, "backend")) {
		return false;
	}
	json_array_foreach(json_object_get(from, "servers"), i, server)
	{
		if (json_is_string(server) &&
		    store_has_server(tree, json_string_value(server))) {
			return true;
		}
	}
	return (text_of(from, "path")[0] != '\0' &&
		same_text(from, described, "path")) ||
	       (text_of(from, "identity")[0] != '\0' &&
		same_text(from, described, "identity"));
}

static void take_printable(char *to, size_t cap, const char *text)
{
	(void)snprintf(to, cap, "%s", text);
	for (char *p = to; *p != '\0'; p++) {
		*p = *p < ' ' || *p > '~' ? '?' : *p;
	}
}

void mark_set_first(struct mark *mark, const char *route)
{
	uint64_t hash;

	take_printable(mark->first, sizeof mark->first, route);
	if (strcmp(mark->first, route) != 0) {
		memcpy(&hash, kv_hash(slice_str(route)).b, sizeof hash);
		(void)snprintf(mark->first, sizeof mark->first, "%016" PRIx64,
			       hash);
	}
}

static void take_mark(const json_t *mark, struct mark *out)
{
	const char *way = text_of(mark, "way_back");

	out->there = true;
	out->generation = number_of(mark, "generation");
	out->time_ms = number_of(mark, "time_ms");
	out->index = number_of(mark, "index");
	/* Nothing runs after a word that this version does not know. */
	out->way = strcmp(way, "running") == 0	  ? MARK_RUNNING
		   : strcmp(way, "finished") == 0 ? MARK_FINISHED
		   : strcmp(way, "pending") == 0  ? MARK_PENDING
						  : MARK_WAITING;
	take_printable(out->by, sizeof out->by, text_of(mark, "by"));
	take_printable(out->first, sizeof out->first, text_of(mark, "first"));
	(void)snprintf(out->identity, sizeof out->identity, "%s",
		       text_of(json_object_get(mark, "from"), "identity"));
}

void mark_parse(const struct marks *m, enum mark_side side, struct slice value,
		struct mark *out)
{
	enum mark_side old = mark_other(side);
	json_t *mark = json_loadb(value.n == 0 ? "" : (const char *)value.p,
				  value.n, 0, NULL);
	json_t *own = describe(m->tree[side], "");
	json_t *other = describe(m->tree[old], m->identity[old]);
	const json_t *from = json_object_get(mark, "from");

	*out = (struct mark){0};
	/* A mark never cuts a route that reads the mark's own tree. */
	if (from != NULL && overlap(mark, own) && overlap(from, other) &&
	    names_store(from, other, m->tree[old]) &&
	    !(store_same_place(m->tree[old], m->tree[side]) &&
	      is_within(other, mark))) {
		take_mark(mark, out);
		out->exact = same_text(mark, own, "prefix") &&
			     same_text(from, other, "prefix");
	}
	json_decref(mark);
	json_decref(own);
	json_decref(other);
}
