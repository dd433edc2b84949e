/* load.c: turns the tree of a file into a struct conf, in one walk. A table
 * says which settings each section takes, and what their values look like. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#include "conf/expand.h"
#include "conf/lint.h"
#include "conf/settings.h"
#include "conf/tree.h"
#include "store/base/text/duration.h"
#include "store/base/text/no_break.h"
#include "store/base/text/shown.h"

#define LIST_MAX 10000
/* Aliases multiply mistakes. The walk gives up after this many. */
#define MISTAKES_MAX 50000

enum place { NOWHERE, TOP, LOG, ADMIN, HEALTH, ROUTE, VERIFY, HA };
static const char *const places[] = {
    "", "the top level", "log", "admin", "health", "a route", "verify", "ha"};

struct row {
	enum place place;
	const char *key;
	enum expand expand;
	enum place section; /* NOWHERE: the value, or each entry, is text */
	bool list;
	bool required;
};

/* fill_rows() adds conf_listen_rows and conf_settings to these. */
static const struct row fixed_rows[] = {
    {TOP, "state", .expand = EXPAND_PATH},
    {TOP, "admin", .section = ADMIN},
    {TOP, "health", .section = HEALTH},
    {TOP, "log", .section = LOG},
    {TOP, "ha", .section = HA},
    {TOP, "routes", .section = ROUTE, .list = true, .required = true},
    {LOG, .key = "level"},
    {LOG, .key = "format"},
    {HA, .key = "ttl"},
    {HA, .key = "priority"},
    {ADMIN, "hosts", EXPAND_ADDRESS, .list = true},
    {ROUTE, "verify", .section = VERIFY}};
#define ROWS_MAX                                                    \
	(KV_COUNT(fixed_rows) + CONF_LISTEN_MAX + CONF_LISTEN_MAX + \
	 CONF_SETTINGS_MAX)

struct load {
	const char *path;
	struct conf_mistakes *all; /* NULL: the first mistake ends the walk */
	bool lenient;		   /* see conf_load_lenient */
	struct tree tree;
	struct row rows[ROWS_MAX];
	size_t n_rows;
	struct conf *conf;
	size_t cap_routes;
	struct conf_route *route; /* the one that is being read */
	char *text;		  /* the current value, expanded */
	uint64_t ha_ttl_ms;	  /* for all routes */
	int32_t ha_priority;
	size_t n_mistakes, n_warnings;
	int status; /* an error ends the walk */
	struct kv_err err;
};

static void fill_rows(struct load *l)
{
	struct row *row = l->rows;

	for (const struct conf_listen_row *s = conf_listen_rows; s->key != NULL;
	     s++) {
		enum expand how = strcmp(s->key, "listen") == 0 ? EXPAND_ADDRESS
								: EXPAND_PATH;

		*row++ = (struct row){ADMIN, s->key, .expand = how};
		if (s->health) {
			*row++ = (struct row){HEALTH, s->key, .expand = how};
		}
	}
	for (const struct conf_setting *s = conf_settings; s->key != NULL;
	     s++) {
		enum expand how =
		    s->kind == CONF_PREFIX ? EXPAND_ADDRESS : EXPAND_NONE;

		*row++ =
		    (struct row){s->in_verify ? VERIFY : ROUTE, s->key,
				 s->kind == CONF_URI ? EXPAND_URI : how,
				 .list = s->kind == CONF_GLOBS,
				 .required = (s->flags & CONF_REQUIRED) != 0};
	}
	memcpy(row, fixed_rows, sizeof fixed_rows);
	l->n_rows = (size_t)(row - l->rows) + KV_COUNT(fixed_rows);
}

/* Reports l->err as a mistake in that line, if `status` is an error. */
static void report(struct load *l, unsigned line, int status)
{
	if (status != KV_OK) {
		(void)kv_wrap(&l->err, "%s:%u", l->path, line);
		l->err.status = KV_BAD_ARGUMENT;
		l->status =
		    conf_mistake(++l->n_mistakes < MISTAKES_MAX ? l->all : NULL,
				 l->err.status, &l->err);
	}
}
#define REFUSE(l, line, ...) \
	report(l, line, kv_fail(&(l)->err, KV_BAD_ARGUMENT, __VA_ARGS__))

/* Older versions took ~ and ${VAR} literally. A state file that they left
 * there, or beside the configuration, must not be abandoned unnoticed. */
static int set_state(struct load *l, const char *written)
{
	const char *slash = strrchr(l->path, '/');
	char beside[4096];

	if (l->text[0] == '\0' || strstr(l->text, "://") != NULL) {
		return kv_fail(&l->err, KV_BAD_ARGUMENT,
			       "'state' is %s, expected the path of a file",
			       l->text[0] == '\0' ? "empty" : "a URI");
	}
	(void)snprintf(
	    beside, sizeof beside, "%.*s%s",
	    slash == NULL || written[0] == '/' ? 0 : (int)(slash + 1 - l->path),
	    l->path, written);
	if (strcmp(written, l->text) != 0 &&
	    (access(written, F_OK) == 0 || access(beside, F_OK) == 0)) {
		return kv_fail(&l->err, KV_BAD_ARGUMENT,
			       "'state' expands to %s, but a state file exists "
			       "under the literal path %s; move it there, with "
			       "its -wal file if it has one",
			       l->text,
			       access(written, F_OK) == 0 ? written : beside);
	}
	l->conf->state = kv_strdup(l->text);
	return KV_OK;
}

static struct conf_listen *listen_of(struct load *l, enum place place)
{
	return place == ADMIN ? &l->conf->admin : &l->conf->health;
}

static int set_priority(struct load *l)
{
	char *end;
	long long priority = strtoll(l->text, &end, 10);

	if (end == l->text || *end != '\0' ||
	    priority < -CONF_HA_PRIORITY_MAX ||
	    priority > CONF_HA_PRIORITY_MAX) {
		return kv_fail(
		    &l->err, KV_BAD_ARGUMENT,
		    "ha: priority must be a whole number from %d to %d",
		    -CONF_HA_PRIORITY_MAX, CONF_HA_PRIORITY_MAX);
	}
	l->ha_priority = (int32_t)priority;
	return KV_OK;
}

static int set_text(struct load *l, const struct row *row, const struct node *n)
{
	struct conf *c = l->conf;
	int status = expand(c, row->expand, n->text, l->text, &l->err);

	if (status == KV_KEY_NOT_FOUND && l->lenient && row->place != TOP) {
		return row->required ? conf_route_set(l->route, row->key,
						      "unset:", &l->err)
				     : KV_OK;
	}
	if (status != KV_OK) {
		return kv_wrap(&l->err, "%s", row->key);
	}
	if (row->place == TOP) {
		c->state_line = n->line;
		return set_state(l, n->text);
	}
	if (row->place == LOG && strcmp(row->key, "level") == 0) {
		c->log_level_given = true;
		return conf_log_level(l->text, &c->log_level, &l->err);
	}
	if (row->place == LOG) {
		c->log_format_given = true;
		return conf_log_format(l->text, &c->log_format, &l->err);
	}
	if (row->place == HA && strcmp(row->key, "priority") == 0) {
		return set_priority(l);
	}
	if (row->place == HA) {
		static const struct duration_bounds bounds = {
		    CONF_HA_TTL_MIN_MS, CONF_HA_TTL_MAX_MS, .whole_s = true};

		return duration_parse("ha: ttl", l->text, &bounds,
				      &l->ha_ttl_ms, &l->err);
	}
	if (row->place == ROUTE || row->place == VERIFY) {
		return conf_route_set(l->route, row->key, l->text, &l->err);
	}
	status = conf_listen_set(listen_of(l, row->place), row->key, l->text,
				 &l->err);
	if (status == KV_OK) {
		return KV_OK;
	}
	conf_hide(c, &l->err);
	return kv_wrap(&l->err, "%s", places[row->place]);
}

static bool has_kind(struct load *l, const struct row *row,
		     const struct node *n, enum node_kind kind)
{
	static const char *const kinds[] = {"no value", "a single value",
					    "a list", "settings"};

	if (n->kind != kind) {
		REFUSE(l, n->line, "%s'%s' must be %s, found %s",
		       row->list && kind != NODE_LIST ? "an entry of " : "",
		       row->key, kinds[kind], kinds[n->kind]);
	}
	return n->kind == kind;
}

/* The setting that is most like `text`, or NULL if none is like it. */
static const char *nearest_key(const struct load *l, enum place place,
			       const char *text)
{
	const char *nearest = NULL;
	size_t fewest = SIZE_MAX;
	char name[SHOWN_MAX];

	(void)snprintf(name, sizeof name, "%s", text + strspn(text, "-"));
	for (char *p = name; *p != '\0'; p++) {
		*p = (char)tolower((unsigned char)*p);
	}
	for (size_t i = 0; i < l->n_rows; i++) {
		size_t typos = shown_typos(name, l->rows[i].key);

		if (l->rows[i].place == place && typos < fewest) {
			nearest = l->rows[i].key;
			fewest = typos;
		}
	}
	return nearest;
}

/* Inside {...}, a comma splits a URI that has no quotes. A key without a value
 * may therefore be the rest of a password, and is not repeated. */
static void refuse_unknown(struct load *l, enum place place,
			   const struct node *key)
{
	bool split = key->flow && key->value->kind == NODE_NULL;
	char names[320] = "", word[SHOWN_MAX];
	const char *shown = shown_word(key->text, word);
	const char *meant = split ? NULL : nearest_key(l, place, key->text);
	size_t n = 0;

	if (strstr(key->text, NO_BREAK_SPACE) != NULL) {
		REFUSE(l, key->line, "the line has " NO_BREAK_ADVICE);
		return;
	}
	for (const char *p = key->text; *p != '\0'; p++) {
		shown = (uint8_t)*p < ' ' ? "(hidden)" : shown;
	}
	if (meant != NULL) {
		REFUSE(l, key->line, "unknown setting %s; did you mean '%s'?",
		       shown, meant);
		return;
	}
	for (size_t i = 0; i < l->n_rows && n < sizeof names; i++) {
		if (l->rows[i].place == place) {
			n += (size_t)snprintf(names + n, sizeof names - n,
					      "%s%s", n == 0 ? "" : ", ",
					      l->rows[i].key);
		}
	}
	REFUSE(l, key->line, "unknown setting %s, %s takes: %s",
	       split ? "without a value (quote values that contain a comma)"
		     : shown,
	       places[place], names);
}

/* Returns the value of a setting, or NULL if it is not set. */
static const struct node *value_of(const struct node *map, const char *name)
{
	const struct node *key = map->kind == NODE_MAP ? map->first : NULL;

	while (key != NULL && strcmp(key->text, name) != 0) {
		key = key->next;
	}
	return key == NULL || key->value == NULL ||
		       key->value->kind == NODE_NULL
		   ? NULL
		   : key->value;
}

/* Returns a setting's text before it is expanded, or "". */
static const char *written_text(const struct node *map, const char *name)
{
	const struct node *value = value_of(map, name);

	return value != NULL && value->kind == NODE_TEXT ? value->text : "";
}

static void note_variables(struct load *l, const struct node *route)
{
	const char *state = written_text(l->tree.root, "state");

	l->route->variables[0] =
	    expand_find_variables(written_text(route, "source"), state);
	l->route->variables[1] =
	    expand_find_variables(written_text(route, "target"), state);
}

static void walk(struct load *l, enum place place, const struct node *map);

static void take_route(struct load *l, const struct node *map)
{
	struct conf *c = l->conf;
	const struct node *name = value_of(map, "name"), **first;
	size_t before = l->n_mistakes;

	mem_grow((void **)&c->routes, &l->cap_routes, c->n_routes + 1,
		 sizeof c->routes[0]);
	l->route = &c->routes[c->n_routes++];
	conf_route_init(l->route);
	l->route->line = map->line;
	note_variables(l, map);
	walk(l, ROUTE, map);
	l->route->has_mistake = l->n_mistakes > before;
	if (l->status != KV_OK || name == NULL || l->route->name == NULL) {
		return;
	}
	/* The state file finds a route by its name. */
	first = tree_name(&l->tree, TREE_ROUTES, name->text);
	if (*first == NULL) {
		*first = map;
	} else {
		REFUSE(l, KV_MAX(name->line, map->line),
		       "a second route named '%s' (the first is on line %u); "
		       "names must be unique",
		       name->text, (*first)->line);
	}
}

/* Warns of a valid value that is probably a mistake, if warnings are wanted. */
static void lint(struct load *l, const struct row *row, const struct node *n)
{
	struct kv_err warning = {0};
	int status = KV_OK;

	if (l->all == NULL || l->all->warnings == NULL || l->status != KV_OK) {
		return;
	}
	if (row->expand != EXPAND_NONE) {
		status = lint_variables(n->text, &warning);
	}
	if (status != KV_OK && l->n_warnings++ < MISTAKES_MAX) {
		(void)kv_wrap(&warning, "%s:%u: warning: %s", l->path, n->line,
			      row->key);
		l->status = conf_mistake(l->all->warnings, status, &warning);
	}
}

/* `ha: true` is short for `ha: {}`. */
static int set_ha(struct load *l, const char *text)
{
	static const char *const on[] = {"true", "yes", "on"};
	static const char *const off[] = {"false", "no", "off"};

	for (size_t i = 0; i < KV_COUNT(on); i++) {
		if (strcasecmp(text, on[i]) == 0) {
			l->ha_ttl_ms = CONF_HA_TTL_MS;
			return KV_OK;
		}
		if (strcasecmp(text, off[i]) == 0) {
			return KV_OK;
		}
	}
	return kv_fail(
	    &l->err, KV_BAD_ARGUMENT,
	    "'ha' must be true, false, or settings such as {ttl: 15s}");
}

/* `verify: 1h` is short for `verify: {every: 1h}`. */
static int set_verify(struct load *l, const char *text)
{
	if (conf_route_set(l->route, "every", text, &l->err) != KV_OK) {
		return kv_wrap(&l->err, "verify");
	}
	return KV_OK;
}

static void take_text(struct load *l, const struct row *row,
		      const struct node *n)
{
	int status = set_text(l, row, n);

	if (status != KV_OK && strstr(n->text, NO_BREAK_SPACE) != NULL) {
		kv_append(&l->err, "; the value has " NO_BREAK_ADVICE);
	}
	report(l, n->line, status);
}

/* Takes a value, or one entry of a list. */
static void take(struct load *l, const struct row *row, const struct node *n)
{
	if (row->section == HA && n->kind == NODE_TEXT) {
		report(l, n->line, set_ha(l, n->text));
		return;
	}
	if (row->section == VERIFY && n->kind == NODE_TEXT) {
		report(l, n->line, set_verify(l, n->text));
		return;
	}
	if (!has_kind(l, row, n,
		      row->section == NOWHERE ? NODE_TEXT : NODE_MAP)) {
		return;
	}
	if (row->section == NOWHERE) {
		take_text(l, row, n);
		lint(l, row, n);
	} else if (row->section == ROUTE) {
		take_route(l, n);
	} else if (row->section == ADMIN || row->section == HEALTH) {
		size_t before = l->n_mistakes;

		listen_of(l, row->section)->line = n->line;
		walk(l, row->section, n);
		l->conf->listen_has_mistake |= l->n_mistakes > before;
	} else {
		if (row->section == HA) {
			l->ha_ttl_ms = CONF_HA_TTL_MS;
		}
		walk(l, row->section, n);
	}
}

static void take_list(struct load *l, const struct row *row,
		      const struct node *list)
{
	size_t count = 0;

	if (row->place == ROUTE && list->kind == NODE_TEXT) {
		take(l, row, list); /* a single pattern */
		return;
	}
	if (!has_kind(l, row, list, NODE_LIST)) {
		return;
	}
	if (row->required && list->first == NULL) {
		REFUSE(l, list->line, "'%s' is empty, expected at least one",
		       row->key);
	}
	for (const struct node *n = list->first;
	     n != NULL && l->status == KV_OK; n = n->next) {
		if (++count > LIST_MAX) {
			REFUSE(l, n->line, "'%s' has more than %d entries",
			       row->key, LIST_MAX);
			return;
		}
		take(l, row, n);
	}
}

static void walk(struct load *l, enum place place, const struct node *map)
{
	bool seen[ROWS_MAX] = {false};
	size_t i;

	for (const struct node *key = map->first;
	     key != NULL && l->status == KV_OK; key = key->next) {
		for (i = 0; i < l->n_rows &&
			    (l->rows[i].place != place ||
			     strcmp(l->rows[i].key, key->text) != 0);) {
			i++;
		}
		if (key->kind >= NODE_LIST) {
			REFUSE(l, key->line,
			       "found a list or mapping where the name of a "
			       "setting was expected");
		} else if (i == l->n_rows) {
			if (place != TOP || strncmp(key->text, "x-", 2) != 0) {
				refuse_unknown(l, place, key);
			}
		} else if (seen[i]) {
			REFUSE(l, key->line, "'%s' is given twice", key->text);
		} else {
			seen[i] = true;
			if (key->value->kind != NODE_NULL) {
				(l->rows[i].list ? take_list : take)(
				    l, &l->rows[i], key->value);
			}
		}
	}
	for (i = 0; i < l->n_rows && l->status == KV_OK; i++) {
		const struct row *row = &l->rows[i];

		if (row->place == place && row->required &&
		    value_of(map, row->key) == NULL) {
			REFUSE(l, map->line, "'%s' is missing%s", row->key,
			       place == ROUTE ? " in this route" : "");
		}
	}
}

/* Two letters tell the kind of store, with or without TLS. */
static bool is_same_kind(const char *a, const char *b)
{
	return a != NULL && b != NULL && strncasecmp(a, b, 2) == 0;
}

static bool has_opposite_route(const struct conf *c, const struct conf_route *r)
{
	for (size_t i = 0; i < c->n_routes; i++) {
		if (is_same_kind(c->routes[i].source, r->target) &&
		    is_same_kind(c->routes[i].target, r->source)) {
			return true;
		}
	}
	return false;
}

/* Reads the whole file, or only `state`. */
static int load(struct load *l, bool only_state, struct conf **out,
		struct kv_err *err)
{
	const struct node *root, *state;

	l->status = tree_read(l->path, &l->tree, &l->err);
	l->conf = kv_calloc(1, sizeof *l->conf);
	l->text = kv_malloc(CONF_TEXT_MAX + 1);
	root = l->tree.root;
	state = root == NULL ? NULL : value_of(root, "state");
	if (only_state && state != NULL && state->kind == NODE_TEXT) {
		l->status = KV_OK;
		take(l, &fixed_rows[0], state);
	} else if (!only_state && l->status == KV_OK) {
		l->conf->log_level = LOG_LEVEL_INFO;
		fill_rows(l);
		if (root == NULL) {
			REFUSE(l, 1, "the file is empty, expected 'routes:'");
		} else if (root->kind != NODE_MAP) {
			REFUSE(l, root->line,
			       "expected settings ('routes:' ...) at the top "
			       "level");
		} else {
			walk(l, TOP, root);
		}
	}
	for (size_t i = 0; i < l->conf->n_routes; i++) {
		l->conf->routes[i].ha_ttl_ms = (uint32_t)l->ha_ttl_ms;
		l->conf->routes[i].ha_priority = l->ha_priority;
		l->conf->routes[i].may_be_paired =
		    has_opposite_route(l->conf, &l->conf->routes[i]);
	}
	tree_clear(&l->tree);
	kv_free(l->text);
	*out = l->status == KV_OK ? l->conf : NULL;
	if (l->status == KV_OK) {
		return KV_OK;
	}
	conf_free(l->conf);
	return kv_fail_tagged(err, l->status, l->err.tags, "%s", l->err.text);
}

int conf_check(const char *path, struct conf_mistakes *all, struct conf **out,
	       struct kv_err *err)
{
	return load(&(struct load){.path = path, .all = all}, false, out, err);
}

int conf_load_lenient(const char *path, struct conf **out, struct kv_err *err)
{
	return load(&(struct load){.path = path, .lenient = true}, false, out,
		    err);
}

int conf_find_state(const char *path, char **out, struct kv_err *err)
{
	struct conf *c;
	int status = load(&(struct load){.path = path}, true, &c, err);

	*out = NULL;
	if (c != NULL) {
		*out = c->state;
		c->state = NULL;
		conf_free(c);
	}
	return status;
}
