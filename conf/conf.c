/* conf.c: loads a configuration file. Each value is checked by conf_route_set;
 * an error message begins with the file and the line of the value.
 *
 *   file --read--> bytes --marks_scan--> lines of the values
 *                    \-----raw_load----> strings --conf_route_set--> routes
 */
#include "conf/conf.h"

#include <errno.h>
#include <stdio.h>

#include "conf/conf_raw.h"

#define FILE_MAX ((size_t)16 * 1024 * 1024)

/* One call of conf_load. */
struct load {
	const char *path;
	struct marks marks;
	struct raw_conf *raw;
	struct conf *conf;
	struct conf_mistakes *all; /* NULL: the first one ends it */
	struct kv_err *err;
};

static size_t n_mistakes(const struct load *l)
{
	return l->all == NULL ? 0 : l->all->n;
}

static int no_memory(const struct load *l)
{
	return kv_fail(l->err, KV_NO_MEMORY, "%s: out of memory", l->path);
}

static int file_failed(const char *path, int error, struct kv_err *err)
{
	int status = KV_BROKEN;

	if (error == ENOENT || error == ENOTDIR) {
		status = KV_KEY_NOT_FOUND;
	} else if (error == EACCES || error == EPERM) {
		status = KV_DENIED;
	}
	return kv_fail(err, status, "%s: cannot read the configuration: %s",
		       path, strerror(error));
}

/* Reads the whole file. The caller frees *out. */
static int read_file(const char *path, uint8_t **out, size_t *n,
		     struct kv_err *err)
{
	FILE *f = fopen(path, "rbe");
	uint8_t *buf = NULL;
	size_t cap = 0, got = 1;
	int status = KV_OK;

	*n = 0;
	if (f == NULL) {
		return file_failed(path, errno, err);
	}
	while (status == KV_OK && got > 0) {
		if (*n > FILE_MAX) {
			status = kv_fail(err, KV_BAD_ARGUMENT,
					 "%s:1: the file is too large for a "
					 "configuration (over %zu bytes)",
					 path, FILE_MAX);
		} else if (!kv_grow((void **)&buf, &cap, *n + 4096, 1)) {
			status = kv_fail(err, KV_NO_MEMORY, "%s: out of memory",
					 path);
		} else {
			errno = 0;
			got = fread(buf + *n, 1, cap - *n, f);
			*n += got;
		}
	}
	if (status == KV_OK && ferror(f)) {
		status = file_failed(path, errno == 0 ? EIO : errno, err);
	}
	(void)fclose(f);
	if (status != KV_OK) {
		kv_free(buf);
		buf = NULL;
	}
	*out = buf;
	return status;
}

/* Sets one value of a route. An error gets the file and line before its text.
 */
static int take_value(struct load *l, struct conf_route *r, int route,
		      const char *name, unsigned entry, const char *text)
{
	int status;

	if (text == NULL) {
		return KV_OK;
	}
	status = conf_route_set(r, name, text, l->err);
	if (status != KV_OK) {
		(void)kv_wrap(l->err, "%s:%u", l->path,
			      marks_line(&l->marks, route, name, entry));
	}
	return conf_mistake(l->all, status, l->err);
}

static int take_list(struct load *l, struct conf_route *r, int route,
		     const char *name, char **list, unsigned n)
{
	int status = KV_OK;
	unsigned i;

	for (i = 0; i < n && status == KV_OK; i++) {
		status = take_value(l, r, route, name, i, list[i]);
	}
	return status;
}

static int check_needed(struct load *l, const struct raw_route *raw,
			unsigned line)
{
	int status = KV_OK;

	for (size_t i = 0; conf_settings[i].key != NULL && status == KV_OK;
	     i++) {
		if ((conf_settings[i].flags & CONF_REQUIRED) != 0 &&
		    raw->text[i] == NULL) {
			status = kv_fail(l->err, KV_BAD_ARGUMENT,
					 "%s:%u: '%s' is missing in this route",
					 l->path, line, conf_settings[i].key);
			status = conf_mistake(l->all, status, l->err);
		}
	}
	return status;
}

static int take_route(struct load *l, const struct raw_route *raw, int route)
{
	struct conf_route *r = &l->conf->routes[route];
	size_t before = n_mistakes(l);
	int status;

	PRE(raw != NULL);
	r->line = marks_line(&l->marks, route, "", 0);
	status = check_needed(l, raw, r->line);
	for (size_t i = 0; conf_settings[i].key != NULL && status == KV_OK;
	     i++) {
		const struct conf_setting *s = &conf_settings[i];
		const struct raw_route *from = s->in_verify ? raw->verify : raw;

		if (from != NULL) {
			status = s->kind == CONF_GLOBS
				     ? take_list(l, r, route, s->key,
						 from->list[i], from->n_list[i])
				     : take_value(l, r, route, s->key, 0,
						  from->text[i]);
		}
	}
	r->has_mistake = n_mistakes(l) > before ||
			 marks_unknown(&l->marks, PLACE_ROUTE, route) ||
			 marks_unknown(&l->marks, PLACE_VERIFY, route);
	return status;
}

/* The state file finds a route by its name, so no two may have the same. */
static int check_names(struct load *l)
{
	const struct conf_route *routes = l->conf->routes;
	int status = KV_OK;

	for (size_t i = 1; i < l->conf->n_routes && status == KV_OK; i++) {
		size_t k = 0;

		while (k < i &&
		       (routes[i].name == NULL || routes[k].name == NULL ||
			strcmp(routes[i].name, routes[k].name) != 0)) {
			k++;
		}
		if (k == i) {
			continue;
		}
		status =
		    kv_fail(l->err, KV_BAD_ARGUMENT,
			    "%s:%u: a second route named '%s' (the first is on "
			    "line %u); names must be unique",
			    l->path, marks_line(&l->marks, (int)i, "name", 0),
			    routes[i].name, routes[k].line);
		status = conf_mistake(l->all, status, l->err);
	}
	return status;
}

static int take_routes(struct load *l)
{
	struct conf *c = l->conf;
	unsigned i;
	int status = KV_OK;

	if (l->raw->routes_count == 0) {
		return kv_fail(l->err, KV_BAD_ARGUMENT,
			       "%s:%u: 'routes' is empty, expected at least "
			       "one",
			       l->path, marks_line(&l->marks, -1, "routes", 0));
	}
	c->routes = kv_calloc(l->raw->routes_count, sizeof(c->routes[0]));
	if (c->routes == NULL) {
		return no_memory(l);
	}
	for (i = 0; i < l->raw->routes_count && status == KV_OK; i++) {
		conf_route_init(&c->routes[i]);
		c->n_routes++;
		status = take_route(l, &l->raw->routes[i], (int)i);
	}
	return status == KV_OK ? check_names(l) : status;
}

static int take_log(struct load *l)
{
	const struct raw_log *log = l->raw->log;
	struct kv_err *err = l->err;
	int status = KV_OK;

	if (log == NULL) {
		return KV_OK;
	}
	if (log->level != NULL) {
		status = conf_log_level(log->level, &l->conf->log_level, err);
		if (status != KV_OK) {
			(void)kv_wrap(err, "%s:%u", l->path,
				      marks_line(&l->marks, -1, "level", 0));
		}
		status = conf_mistake(l->all, status, err);
	}
	if (log->format != NULL && status == KV_OK) {
		l->conf->log_format_given = true;
		status =
		    conf_log_format(log->format, &l->conf->log_format, err);
		if (status != KV_OK) {
			(void)kv_wrap(err, "%s:%u", l->path,
				      marks_line(&l->marks, -1, "format", 0));
		}
		status = conf_mistake(l->all, status, err);
	}
	return status;
}

/* Sets one value of `admin` or `health`. `line` is where the section begins. */
static int take_listen_text(struct load *l, const char *section,
			    struct conf_listen *to, const char *name,
			    const char *text)
{
	int status = conf_listen_set(to, name, text, l->err);

	if (status != KV_OK) {
		(void)kv_wrap(l->err, "%s:%u: %s", l->path,
			      marks_find(&l->marks, name, to->line), section);
	}
	return conf_mistake(l->all, status, l->err);
}

static int take_listen(struct load *l, const char *section,
		       const struct raw_listen *raw, struct conf_listen *to)
{
	int status = KV_OK;

	if (raw == NULL) {
		return KV_OK;
	}
	to->line = marks_line(&l->marks, -1, section, 0);
	for (size_t i = 0; conf_listen_rows[i].key != NULL && status == KV_OK;
	     i++) {
		if (raw->text[i] != NULL) {
			status = take_listen_text(l, section, to,
						  conf_listen_rows[i].key,
						  raw->text[i]);
		}
	}
	for (unsigned i = 0; i < raw->hosts_count && status == KV_OK; i++) {
		status =
		    take_listen_text(l, section, to, "hosts", raw->hosts[i]);
	}
	return status;
}

static int take_doors(struct load *l)
{
	struct conf *c = l->conf;
	size_t before = n_mistakes(l);
	int status = take_listen(l, "admin", l->raw->admin, &c->admin);

	if (status == KV_OK) {
		status = take_listen(l, "health", l->raw->health, &c->health);
	}
	c->listen_has_mistake = n_mistakes(l) > before ||
				marks_unknown(&l->marks, PLACE_ADMIN, -1) ||
				marks_unknown(&l->marks, PLACE_HEALTH, -1);
	return status;
}

static int take_state(struct load *l)
{
	const char *state = l->raw->state;
	int status;

	if (state == NULL) {
		return KV_OK;
	}
	if (state[0] == '\0' || strstr(state, "://") != NULL) {
		status =
		    kv_fail(l->err, KV_BAD_ARGUMENT,
			    "%s:%u: 'state' is %s, expected the path of a file",
			    l->path, marks_line(&l->marks, -1, "state", 0),
			    state[0] == '\0' ? "empty" : "a URI");
		return conf_mistake(l->all, status, l->err);
	}
	l->conf->state = kv_strdup(state);
	return l->conf->state == NULL ? no_memory(l) : KV_OK;
}

static int take_all(struct load *l)
{
	int status;

	l->conf = kv_calloc(1, sizeof(*l->conf));
	if (l->conf == NULL) {
		return no_memory(l);
	}
	l->conf->log_level = LOG_LEVEL_INFO;
	status = take_state(l);
	if (status == KV_OK) {
		status = take_log(l);
	}
	if (status == KV_OK) {
		status = take_doors(l);
	}
	if (status == KV_OK) {
		status = take_routes(l);
	}
	return status;
}

/* Refuses unknown settings. */
static int check_settings(struct load *l)
{
	int status = KV_OK;

	for (size_t i = 0; i < l->marks.n && status == KV_OK; i++) {
		struct mark *mark = &l->marks.marks[i];

		status = raw_check_name(l->path, mark, l->err);
		mark->unknown = status != KV_OK;
		status = conf_mistake(l->all, status, l->err);
	}
	return status;
}

int conf_check(const char *path, struct conf_mistakes *all, struct conf **out,
	       struct kv_err *err)
{
	struct load l = {.path = path, .all = all, .err = err};
	uint8_t *bytes = NULL;
	size_t n = 0;
	int status;

	*out = NULL;
	status = read_file(path, &bytes, &n, err);
	if (status != KV_OK) {
		return status;
	}
	status = marks_scan(path, slice_of(bytes, n), &l.marks, err);
	if (status == KV_OK) {
		status = check_settings(&l);
	}
	if (status == KV_OK) {
		status =
		    raw_load(path, slice_of(bytes, n), &l.marks, &l.raw, err);
	}
	if (status == KV_OK) {
		status = take_all(&l);
	}
	if (status == KV_OK) {
		*out = l.conf;
	} else {
		conf_free(l.conf);
	}
	raw_free(l.raw);
	marks_clear(&l.marks);
	kv_free(bytes);
	return status;
}

int conf_load(const char *path, struct conf **out, struct kv_err *err)
{
	return conf_check(path, NULL, out, err);
}

void conf_drop_mistaken(struct conf *c)
{
	size_t n = 0;

	for (size_t i = 0; i < c->n_routes; i++) {
		if (c->routes[i].has_mistake) {
			conf_route_clear(&c->routes[i]);
		} else {
			c->routes[n++] = c->routes[i];
		}
	}
	c->n_routes = n;
}

int conf_find_state(const char *path, char **out, struct kv_err *err)
{
	uint8_t *bytes = NULL;
	size_t n = 0;
	int status = read_file(path, &bytes, &n, err);

	*out = NULL;
	if (status == KV_OK) {
		status = raw_find_state(path, slice_of(bytes, n), out, err);
	}
	kv_free(bytes);
	return status;
}

void conf_free(struct conf *c)
{
	size_t i;

	if (c == NULL) {
		return;
	}
	for (i = 0; i < c->n_routes; i++) {
		conf_route_clear(&c->routes[i]);
	}
	kv_free(c->routes);
	conf_listen_clear(&c->admin);
	conf_listen_clear(&c->health);
	kv_free(c->state);
	kv_free(c);
}

const struct conf_route *conf_find_route(const struct conf *c, const char *name)
{
	for (size_t i = 0; i < c->n_routes; i++) {
		if (strcmp(c->routes[i].name, name) == 0) {
			return &c->routes[i];
		}
	}
	return NULL;
}

int conf_add_way_back(struct conf *c, const char *name, struct kv_err *err)
{
	const struct conf_route *r = conf_find_route(c, name), *taken;
	struct conf_route back, *grown;
	int status;

	PRE(r != NULL);
	status = conf_route_reverse(r, &back, err);
	if (status != KV_OK) {
		return status;
	}
	taken = conf_find_route(c, back.name);
	grown = taken != NULL
		    ? NULL
		    : kv_realloc(c->routes, (c->n_routes + 1) * sizeof back);
	if (taken != NULL) {
		status =
		    kv_fail(err, KV_BAD_ARGUMENT,
			    "line %u: the name %s is taken: route %s was cut "
			    "over, and its reverse route has that name; rename "
			    "the other route, or remove the reverse route with "
			    "kvmirror cutover %s --finish",
			    taken->line, taken->name, name, name);
	} else if (grown == NULL) {
		status = kv_fail(err, KV_NO_MEMORY, "out of memory");
	}
	if (grown == NULL) {
		conf_route_clear(&back);
		return status;
	}
	c->routes = grown;
	c->routes[c->n_routes++] = back;
	return KV_OK;
}
