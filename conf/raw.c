/* raw.c: describes a configuration file to libcyaml and loads it. libcyaml logs
 * several lines about an error; they become one line for the user.
 *
 *   cyaml_load_data --log lines--> the first complaint, its field and line
 *                                  --> one line for a person
 */
#include "conf/conf_raw.h"

#include <cyaml/cyaml.h>
#include <stdio.h>

#include "store/base/shown.h"

#define TEXT_MAX CONF_TEXT_MAX
#define LIST_MAX 10000

#define MAY (CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL)

static const cyaml_schema_value_t glob_schema = {
    CYAML_VALUE_STRING(CYAML_FLAG_POINTER, char *, 0, TEXT_MAX)};

/* One for each row of conf_settings, and one for the section `verify`, which
 * has some of these rows. schema() fills them at the first load. */
static cyaml_schema_field_t route_fields[CONF_SETTINGS_MAX + 2];
static cyaml_schema_field_t verify_fields[CONF_SETTINGS_MAX + 1];
/* The same for conf_listen_rows. */
static cyaml_schema_field_t admin_fields[CONF_LISTEN_MAX + 1];
static cyaml_schema_field_t health_fields[CONF_LISTEN_MAX + 1];

/* clang-format off */
static const cyaml_schema_value_t route_schema = {
	CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_route, route_fields)
};

static const cyaml_schema_field_t log_fields[] = {
	CYAML_FIELD_STRING_PTR("level", MAY, struct raw_log, level, 0, TEXT_MAX),
	CYAML_FIELD_STRING_PTR("format", MAY, struct raw_log, format, 0, TEXT_MAX),
	CYAML_FIELD_END
};

static const cyaml_schema_field_t top_fields[] = {
	CYAML_FIELD_STRING_PTR("state", MAY, struct raw_conf, state, 0, TEXT_MAX),
	CYAML_FIELD_MAPPING_PTR("admin", MAY, struct raw_conf, admin, admin_fields),
	CYAML_FIELD_MAPPING_PTR("health", MAY, struct raw_conf, health, health_fields),
	CYAML_FIELD_MAPPING_PTR("log", MAY, struct raw_conf, log, log_fields),
	CYAML_FIELD_SEQUENCE("routes", CYAML_FLAG_POINTER, struct raw_conf, routes, &route_schema, 0, LIST_MAX),
	CYAML_FIELD_END
};

static const cyaml_schema_value_t top_schema = {
	CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw_conf, top_fields)
};
/* clang-format on */

/* Describes row `i` of conf_settings, whose value goes to index `i` of the
 * members of struct raw_route. */
static cyaml_schema_field_t field_of(size_t i)
{
	const struct conf_setting *s = &conf_settings[i];
	cyaml_schema_field_t text = {
	    .key = s->key,
	    .data_offset = (uint32_t)offsetof(struct raw_route, text[i]),
	    .value = {CYAML_VALUE_STRING(MAY, char, 0, TEXT_MAX)}};
	cyaml_schema_field_t list = {
	    .key = s->key,
	    .data_offset = (uint32_t)offsetof(struct raw_route, list[i]),
	    .count_offset = (uint32_t)offsetof(struct raw_route, n_list[i]),
	    .count_size = sizeof(unsigned),
	    .value = {
		CYAML_VALUE_SEQUENCE(MAY, char *, &glob_schema, 0, LIST_MAX)}};

	return s->kind == CONF_GLOBS ? list : text;
}

static void fill_listen_fields(void)
{
	size_t admin = 0, health = 0;

	for (size_t i = 0; conf_listen_rows[i].key != NULL; i++) {
		cyaml_schema_field_t field = {
		    .key = conf_listen_rows[i].key,
		    .data_offset =
			(uint32_t)offsetof(struct raw_listen, text[i]),
		    .value = {CYAML_VALUE_STRING(MAY, char, 0, TEXT_MAX)}};

		admin_fields[admin++] = field;
		if (conf_listen_rows[i].health) {
			health_fields[health++] = field;
		}
	}
	admin_fields[admin] = (cyaml_schema_field_t)CYAML_FIELD_SEQUENCE(
	    "hosts", MAY, struct raw_listen, hosts, &glob_schema, 0, LIST_MAX);
}

static void fill_route_fields(void)
{
	size_t route = 0, verify = 0;

	for (size_t i = 0; conf_settings[i].key != NULL; i++) {
		if (conf_settings[i].in_verify) {
			verify_fields[verify++] = field_of(i);
		} else {
			route_fields[route++] = field_of(i);
		}
	}
	route_fields[route] = (cyaml_schema_field_t)CYAML_FIELD_MAPPING_PTR(
	    "verify", MAY, struct raw_route, verify, verify_fields);
}

static const cyaml_schema_value_t *schema(void)
{
	if (route_fields[0].key == NULL) {
		fill_route_fields();
		fill_listen_fields();
	}
	return &top_schema;
}

/* What libcyaml logged about an error. */
struct complaint {
	char text[256]; /* the first line, without its prefix */
	char field[64]; /* the innermost field of the backtrace */
	unsigned line;	/* the innermost line of the backtrace */
};

static unsigned line_of(const char *text)
{
	const char *at = strstr(text, "(line: ");
	unsigned line = 0;

	if (at == NULL || sscanf(at, "(line: %u", &line) != 1) {
		return 0;
	}
	return line;
}

static void note_trace(struct complaint *c, const char *text)
{
	static const char field[] = "  in mapping field '";

	if (c->line == 0) {
		c->line = line_of(text);
	}
	if (strncmp(text, field, sizeof(field) - 1) == 0 &&
	    c->field[0] == '\0') {
		(void)sscanf(text + sizeof(field) - 1, "%63[^']", c->field);
	}
}

static void KV_PRINTF(3, 0)
    log_cb(cyaml_log_t level, void *ctx, const char *fmt, va_list args)
{
	static const char prefix[] = "Load: ";
	struct complaint *c = ctx;
	char line[sizeof(c->text)];
	const char *text = line;

	(void)vsnprintf(line, sizeof(line), fmt, args);
	line[strcspn(line, "\n")] = '\0';
	if (level < CYAML_LOG_ERROR) {
		return;
	}
	if (strncmp(line, prefix, sizeof(prefix) - 1) == 0) {
		text += sizeof(prefix) - 1;
	} else if (strncmp(line, "  in ", 5) == 0) {
		note_trace(c, line);
		return;
	}
	if (strcmp(text, "Backtrace:") != 0 && c->text[0] == '\0') {
		(void)snprintf(c->text, sizeof(c->text), "%s", text);
	}
}

static void *mem_cb(void *ctx, void *ptr, size_t size)
{
	(void)ctx;
	if (size == 0) {
		kv_free(ptr);
		return NULL;
	}
	return kv_realloc(ptr, size);
}

static cyaml_config_t config(struct complaint *c)
{
	return (cyaml_config_t){
	    .log_fn = c == NULL ? NULL : log_cb,
	    .log_ctx = c,
	    .mem_fn = mem_cb,
	    .log_level = CYAML_LOG_ERROR,
	    .flags = CYAML_CFG_IGNORE_UNKNOWN_KEYS,
	};
}

/* Translates libcyaml's names of types and events. */
static const char *plain_word(const char *word)
{
	static const struct {
		const char *word, *plain;
	} words[] = {
	    {"SEQUENCE", "a list"},	     {"STRING", "a single value"},
	    {"MAPPING", "settings"},	     {"SCALAR", "a single value"},
	    {"SEQUENCE_START", "a list"},    {"MAPPING_START", "settings"},
	    {"SEQUENCE_END", "end of list"}, {"MAPPING_END", "no value"},
	};
	size_t i;

	for (i = 0; i < KV_COUNT(words); i++) {
		if (strcmp(words[i].word, word) == 0) {
			return words[i].plain;
		}
	}
	return word;
}

/* Lists the names of the fields: "name, source, ...". */
static void list_fields(const cyaml_schema_field_t *f, char *buf, size_t cap)
{
	size_t n = 0;

	buf[0] = '\0';
	for (; f->key != NULL; f++) {
		int more = snprintf(buf + n, cap - n, "%s%s",
				    n == 0 ? "" : ", ", f->key);

		if (more < 0 || (size_t)more >= cap - n) {
			return;
		}
		n += (size_t)more;
	}
}

/* Returns " 'conflit'" when the unknown key is nearly the name of a setting,
 * else an empty text. Other keys are not shown: they may be a part of a URI
 * that has no quotes, with a secret in it. */
static const char *shown_key(const char *key, char buf[SHOWN_MAX])
{
	static const cyaml_schema_field_t *const all[] = {
	    top_fields, route_fields, verify_fields, log_fields, admin_fields};

	if (strcmp(key, "<<") == 0) {
		return " '<<' (YAML merge keys are not supported)";
	}
	for (size_t i = 0; i < KV_COUNT(all); i++) {
		for (const cyaml_schema_field_t *f = all[i]; f->key != NULL;
		     f++) {
			if (shown_name(key, f->key)) {
				(void)snprintf(buf, SHOWN_MAX, " '%s'", key);
				return buf;
			}
		}
	}
	return "";
}

int raw_check_name(const char *path, const struct mark *mark,
		   struct kv_err *err)
{
	static const struct {
		const cyaml_schema_field_t *fields;
		const char *name;
	} places[] = {[PLACE_TOP] = {top_fields, "the top level"},
		      [PLACE_LOG] = {log_fields, "log"},
		      [PLACE_ADMIN] = {admin_fields, "admin"},
		      [PLACE_HEALTH] = {health_fields, "health"},
		      [PLACE_ROUTE] = {route_fields, "a route"},
		      [PLACE_VERIFY] = {verify_fields, "verify"}};
	const cyaml_schema_field_t *f;
	char names[256];
	char word[SHOWN_MAX];

	if (mark->place == PLACE_NONE) {
		return KV_OK;
	}
	(void)schema(); /* fills the fields */
	f = places[mark->place].fields;
	while (f->key != NULL && strcmp(f->key, mark->name) != 0) {
		f++;
	}
	if (f->key != NULL) {
		return KV_OK;
	}
	list_fields(places[mark->place].fields, names, sizeof(names));
	return kv_fail(err, KV_BAD_ARGUMENT,
		       "%s:%u: unknown setting%s, %s takes: %s", path,
		       mark->line, shown_key(mark->name, word),
		       places[mark->place].name, names);
}

/* Turns what libcyaml logged into one line: file, line, what was expected. */
static int explain(const char *path, const struct complaint *c,
		   const struct marks *marks, struct kv_err *err)
{
	unsigned line = c->line == 0 ? 1 : c->line;
	char a[64], b[64];

	/* Only `routes` is needed here. */
	if (sscanf(c->text, "Missing required mapping field: %63s", a) == 1) {
		return kv_fail(err, KV_BAD_ARGUMENT, "%s:1: '%s' is missing",
			       path, a);
	}
	if (sscanf(c->text, "Mapping field already seen: %63s", a) == 1) {
		unsigned again = marks_find(marks, a, line + 1);

		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s:%u: '%s' is given twice", path,
			       again == 0 ? line : again, a);
	}
	if (sscanf(c->text, "Expecting %63[^,], got event: %63s", a, b) == 2) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s:%u: '%s' must be %s, found %s", path, line,
			       c->field, plain_word(a), plain_word(b));
	}
	/* What libcyaml writes behind a colon is the value, which may be
	 * secret. */
	return kv_fail(err, KV_BAD_ARGUMENT, "%s:%u: '%s': %.*s", path, line,
		       c->field, (int)strcspn(c->text, ":"),
		       c->text[0] == '\0' ? "invalid value" : c->text);
}

int raw_load(const char *path, struct slice text, const struct marks *marks,
	     struct raw_conf **out, struct kv_err *err)
{
	struct complaint c = {0};
	cyaml_config_t cfg = config(&c);
	cyaml_data_t *data = NULL;
	cyaml_err_t failed;

	*out = NULL;
	failed = cyaml_load_data(text.p, text.n, &cfg, schema(), &data, NULL);
	if (failed == CYAML_ERR_OOM) {
		return kv_fail(err, KV_NO_MEMORY, "%s: out of memory", path);
	}
	if (failed != CYAML_OK) {
		if (c.text[0] == '\0') {
			(void)snprintf(c.text, sizeof(c.text), "%s",
				       cyaml_strerror(failed));
		}
		return explain(path, &c, marks, err);
	}
	*out = data;
	if (data == NULL) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s:1: the file is empty, expected 'routes:'",
			       path);
	}
	return KV_OK;
}

void raw_free(struct raw_conf *raw)
{
	cyaml_config_t cfg = config(NULL);

	(void)cyaml_free(&cfg, schema(), raw, 0);
}
