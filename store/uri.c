/* uri.c: reads a URI into a struct uri, from left to right.
 *
 *   scheme : //authority /path ? name=value & name=value
 *   scheme : path              ? ...
 *
 * Error texts do not repeat any part of a wrong URI, as a password may be
 * anywhere in it.
 */
#include "store/uri.h"

#include <ctype.h>

#include "store/base/text/decimal.h"
#include "store/base/text/host.h"
#include "store/base/text/no_scheme.h"
#include "store/base/text/percent.h"

static int fail_memory(struct kv_err *err)
{
	return kv_fail(err, KV_NO_MEMORY, "URI: out of memory");
}

/* Decodes the %XX in n bytes of text into a new string, and sets *out_n to its
 * length. If out_n is NULL, %00 is refused. */
static int decode(const char *text, size_t n, char **out, size_t *out_n,
		  struct kv_err *err)
{
	char *p = kv_malloc(n + 1);
	size_t len;

	if (p == NULL) {
		return fail_memory(err);
	}
	if (!percent_decode(slice_of(text, n), p, n + 1, &len) ||
	    (out_n == NULL && strlen(p) != len)) {
		kv_free(p);
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "URI: a percent sign is not followed by a valid "
			       "code; write the sign itself as %%25");
	}
	*out = p;
	if (out_n != NULL) {
		*out_n = len;
	}
	return KV_OK;
}

static int parse_scheme(struct uri *u, const char *text, const char **rest,
			struct kv_err *err)
{
	size_t i, n = strspn(text, "abcdefghijklmnopqrstuvwxyz"
				   "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+-.");

	if (n == 0 || text[n] != ':') {
		return no_scheme_fail("URI", text, err);
	}
	u->scheme = kv_memdup(text, n);
	if (u->scheme == NULL) {
		return fail_memory(err);
	}
	for (i = 0; i < n; i++) {
		u->scheme[i] = (char)tolower((unsigned char)u->scheme[i]);
	}
	*rest = text + n + 1;
	return KV_OK;
}

/* ---- endpoints ----------------------------------------------------------- */

static bool is_port(struct slice text)
{
	uint64_t port;

	return text.n <= 5 && decimal_parse(text, &port) &&
	       IN(1, port, UINT16_MAX);
}

static bool is_host(const char *p, size_t n, bool v6)
{
	size_t i;

	for (i = 0; i < n; i++) {
		bool fits_name = isalnum((unsigned char)p[i]) || p[i] == '.' ||
				 p[i] == '-' || p[i] == '_';
		bool fits_v6 = v6 && (p[i] == ':' || p[i] == '%');

		if (!fits_name && !fits_v6) {
			return false;
		}
	}
	return n > 0;
}

/* host, host:port, [v6], [v6]:port */
static bool is_endpoint(struct host_port e)
{
	return is_host((const char *)e.host.p, e.host.n, e.in_brackets) &&
	       (e.port.p == NULL || is_port(e.port));
}

static int refuse_password(struct kv_err *err)
{
	return kv_fail(
	    err, KV_BAD_ARGUMENT,
	    "URI: user and password must not appear before the host; use the "
	    "backend's options with env:NAME or file:PATH");
}

static int add_endpoint(struct uri *u, const char *p, size_t n, size_t *cap,
			struct kv_err *err)
{
	void *items = u->endpoints;

	if (!is_endpoint(host_split(slice_of(p, n)))) {
		/* With a user and password before the host, the servers seem to
		 * end at the first slash or question mark of the password. */
		if (strchr(p, '@') != NULL) {
			return refuse_password(err);
		}
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "URI: server number %zu is not host:port",
			       u->n_endpoints + 1);
	}
	if (!kv_grow(&items, cap, u->n_endpoints + 1, sizeof(char *))) {
		return fail_memory(err);
	}
	u->endpoints = items;
	u->endpoints[u->n_endpoints] = kv_memdup(p, n);
	if (u->endpoints[u->n_endpoints] == NULL) {
		return fail_memory(err);
	}
	u->n_endpoints++;
	return KV_OK;
}

static int parse_authority(struct uri *u, const char *p, size_t n, size_t *cap,
			   struct kv_err *err)
{
	const char *end = p + n;
	const char *comma;
	int rv;

	if (memchr(p, '@', n) != NULL) {
		return refuse_password(err);
	}
	for (;;) {
		comma = memchr(p, ',', (size_t)(end - p));
		n = (size_t)((comma == NULL ? end : comma) - p);
		rv = add_endpoint(u, p, n, cap, err);
		if (rv != KV_OK || comma == NULL) {
			return rv;
		}
		p = comma + 1;
	}
}

/* ---- prefix and options -------------------------------------------------- */

/* Sets the prefix: decodes it and removes slashes at its end. */
static int read_prefix(const char *text, size_t n, char **out, size_t *out_n,
		       struct kv_err *err)
{
	int rv = decode(text, n, out, out_n, err);

	if (rv != KV_OK) {
		return rv;
	}
	if (*out_n > 0 && (*out)[0] != '/') {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "URI: the prefix must begin with '/'");
	}
	while (*out_n > 0 && (*out)[*out_n - 1] == '/') {
		(*out)[--*out_n] = '\0';
	}
	return KV_OK;
}

static int set_prefix(struct uri *u, const char *text, size_t n,
		      struct kv_err *err)
{
	if (u->prefix != NULL && u->prefix_n > 0) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "URI: the prefix is given twice (as path and "
			       "as ?prefix=, or two times)");
	}
	kv_free(u->prefix);
	u->prefix = NULL;
	return read_prefix(text, n, &u->prefix, &u->prefix_n, err);
}

static int add_option(struct uri *u, const char *p, size_t n, size_t *cap,
		      struct kv_err *err)
{
	const char *eq = memchr(p, '=', n);
	size_t name_n = eq == NULL ? n : (size_t)(eq - p);
	struct option_value *o;
	void *items = u->options;
	int rv;

	if (eq == NULL || name_n == 0) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "URI: an option is not name=value; in a value, "
			       "write & as %%26");
	}
	if (name_n == 6 && memcmp(p, "prefix", 6) == 0) {
		u->prefix_given = true;
		return set_prefix(u, eq + 1, n - 7, err);
	}
	if (!kv_grow(&items, cap, u->n_options + 1, sizeof *o)) {
		return fail_memory(err);
	}
	u->options = items;
	o = &u->options[u->n_options];
	o->value = NULL;
	o->name = kv_memdup(p, name_n);
	if (o->name == NULL) {
		return fail_memory(err);
	}
	u->n_options++;
	rv = decode(eq + 1, n - name_n - 1, &o->value, NULL, err);
	return rv;
}

static int parse_options(struct uri *u, const char *p, struct kv_err *err)
{
	size_t cap = 0, n;
	int rv;

	while (*p != '\0') {
		n = strcspn(p, "&");
		if (n > 0) {
			rv = add_option(u, p, n, &cap, err);
			if (rv != KV_OK) {
				return rv;
			}
		}
		p += n + (p[n] == '&');
	}
	return KV_OK;
}

/* ---- the whole ----------------------------------------------------------- */

/* The file: `scheme:path` and `scheme:///path`. */
static int set_path(struct uri *u, const char *p, size_t n, struct kv_err *err)
{
	if (n == 0) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "URI: nothing follows the scheme; expected "
			       "SCHEME:FILE or SCHEME://host:port/prefix");
	}
	return decode(p, n, &u->path, NULL, err);
}

/* Returns where a path ends. Like many clients, we accept a path after each
 * server: h1:2181/app,h2:2181/app. So a path ends at a comma that a host:port
 * follows, or at n. Other commas belong to the path. */
static size_t path_end(const char *p, size_t n)
{
	struct host_port next;
	size_t i, end;

	for (i = 0; i < n; i = end) {
		end = i + 1;
		if (p[i] != ',') {
			continue;
		}
		while (end < n && p[end] != '/' && p[end] != ',') {
			end++;
		}
		next = host_split(slice_of(p + i + 1, end - i - 1));
		if (next.port.p != NULL && is_endpoint(next)) {
			return i;
		}
	}
	return n;
}

/* Does the path contain ",host/path"? This is meant as another server, but has
 * no port. Taken as a part of the path, it would name a prefix that does not
 * exist. */
static bool lacks_port(const char *p, size_t n)
{
	const char *comma = memchr(p, ',', n);
	const char *slash;
	size_t one, left;

	if (comma == NULL || comma == p) {
		return false;
	}
	one = (size_t)(comma - p);
	slash = memchr(comma, '/', n - one);
	if (slash == NULL ||
	    !is_host(comma + 1, (size_t)(slash - comma) - 1, false)) {
		return false;
	}
	left = (size_t)(p + n - slash);
	return left >= one && memcmp(slash, p, one) == 0 &&
	       (left == one || slash[one] == ',');
}

/* Checks that the path after another server is the same as before. */
static int check_path(const struct uri *u, const char *text, size_t n,
		      struct kv_err *err)
{
	char *prefix = NULL;
	size_t prefix_n = 0;
	int rv = read_prefix(text, n, &prefix, &prefix_n, err);

	PRE(rv != KV_OK || (prefix != NULL && u->prefix != NULL));
	if (rv == KV_OK && (prefix_n != u->prefix_n ||
			    memcmp(prefix, u->prefix, prefix_n) != 0)) {
		rv = kv_fail(err, KV_BAD_ARGUMENT,
			     "URI: server number %zu has a different path than "
			     "those before it; give all servers the same path, "
			     "or put one path after the last server; write a "
			     "comma in a name as %%2C",
			     u->n_endpoints);
	}
	kv_free(prefix);
	return rv;
}

/* Reads host:port,host:port/path, which may be repeated after a comma. */
static int parse_servers(struct uri *u, const char *p, size_t n,
			 struct kv_err *err)
{
	const char *end = p + n;
	const char *slash;
	size_t cap = 0;
	bool first = true;
	int rv;

	for (;; first = false) {
		slash = memchr(p, '/', (size_t)(end - p));
		slash = slash == NULL ? end : slash;
		rv = parse_authority(u, p, (size_t)(slash - p), &cap, err);
		if (rv != KV_OK) {
			return rv;
		}
		n = path_end(slash, (size_t)(end - slash));
		if (lacks_port(slash, n)) {
			return kv_fail(err, KV_BAD_ARGUMENT,
				       "URI: a server after a path needs its "
				       "port: host:port/path,host:port/path; "
				       "write a comma in a name as %%2C");
		}
		rv = first ? set_prefix(u, slash, n, err)
			   : check_path(u, slash, n, err);
		if (rv != KV_OK || slash + n == end) {
			return rv;
		}
		p = slash + n + 1;
	}
}

/* Does one of the servers begin with a scheme of its own? */
static bool repeats_scheme(const char *p, size_t n)
{
	const char *at = memmem(p, n, "://", 3);

	if (at == NULL || strchr(p, '@') != NULL) {
		return false;
	}
	while (at > p && isalpha((unsigned char)at[-1])) {
		at--;
	}
	return at == p || at[-1] == ',';
}

static int parse_place(struct uri *u, const char *p, size_t n,
		       struct kv_err *err)
{
	if (n < 2 || memcmp(p, "//", 2) != 0) {
		return set_path(u, p, n, err);
	}
	if (n == 2 || p[2] == '/') {
		return set_path(u, p + 2, n - 2, err);
	}
	if (repeats_scheme(p + 2, n - 2)) {
		/* etcdctl takes a list of http:// addresses. */
		bool is_http = strncmp(u->scheme, "http", 4) == 0;

		return kv_fail(err, KV_BAD_ARGUMENT,
			       "URI: write the scheme once: "
			       "%s%.40s://host1:port,host2:port/prefix",
			       is_http ? "etcd" : "",
			       u->scheme + (is_http ? 4 : 0));
	}
	return parse_servers(u, p + 2, n - 2, err);
}

/* Makes the text for messages. If the path contains an '@', it may be a part of
 * a password that contains a slash, and is left out. */
static int set_shown(struct uri *u, size_t n, struct kv_err *err)
{
	u->shown = u->n_endpoints > 0 && strchr(u->text, '@') != NULL
		       ? kv_asprintf("%s://...", u->scheme)
		       : kv_memdup(u->text, n);
	return u->shown == NULL ? fail_memory(err) : KV_OK;
}

static int parse(struct uri *u, const char *text, struct kv_err *err)
{
	const char *rest = text;
	size_t n;
	int rv;

	u->text = kv_strdup(text);
	if (u->text == NULL) {
		return fail_memory(err);
	}
	rv = parse_scheme(u, text, &rest, err);
	if (rv != KV_OK) {
		return rv;
	}
	n = strcspn(rest, "?");
	rv = parse_place(u, rest, n, err);
	if (rv != KV_OK) {
		return rv;
	}
	if (rest[n] == '?') {
		rv = parse_options(u, rest + n + 1, err);
		if (rv != KV_OK) {
			return rv;
		}
	}
	if (u->prefix == NULL) {
		u->prefix = kv_strdup("");
		rv = u->prefix == NULL ? fail_memory(err) : KV_OK;
	}
	return rv == KV_OK ? set_shown(u, (size_t)(rest - text) + n, err) : rv;
}

int uri_parse(const char *text, struct uri **out, struct kv_err *err)
{
	struct uri *u = kv_calloc(1, sizeof *u);
	int rv;

	*out = NULL;
	if (u == NULL) {
		return fail_memory(err);
	}
	rv = parse(u, text, err);
	if (rv != KV_OK) {
		uri_free(u);
		return rv;
	}
	*out = u;
	return KV_OK;
}

void uri_free(struct uri *u)
{
	size_t i;

	if (u == NULL) {
		return;
	}
	for (i = 0; i < u->n_endpoints; i++) {
		kv_free(u->endpoints[i]);
	}
	for (i = 0; i < u->n_options; i++) {
		kv_free(u->options[i].name);
		kv_free(u->options[i].value);
	}
	kv_free(u->endpoints);
	kv_free(u->options);
	kv_free(u->text);
	kv_free(u->shown);
	kv_free(u->scheme);
	kv_free(u->path);
	kv_free(u->prefix);
	kv_free(u);
}

const char *uri_option(const struct uri *u, const char *name)
{
	for (size_t i = 0; i < u->n_options; i++) {
		if (strcmp(u->options[i].name, name) == 0) {
			return u->options[i].value;
		}
	}
	return NULL;
}

/* ---- libkv's helpers ----------------------------------------------------- */

char **store_create_endpoints(const char *const *hosts, size_t n,
			      const char *scheme)
{
	char **list = kv_calloc(n, sizeof *list);
	size_t i;

	if (list == NULL) {
		return NULL;
	}
	for (i = 0; i < n; i++) {
		list[i] = kv_asprintf("%s://%s", scheme, hosts[i]);
		if (list[i] == NULL) {
			goto err;
		}
	}
	return list;
err:
	while (i > 0) {
		kv_free(list[--i]);
	}
	kv_free(list);
	return NULL;
}

char *store_normalize(const char *key)
{
	char *out = kv_malloc(strlen(key) + 2);
	size_t n = 0, segment;

	if (out == NULL) {
		return NULL;
	}
	while (*key != '\0') {
		segment = strcspn(key, "/");
		if (segment > 0) {
			out[n++] = '/';
			memcpy(out + n, key, segment);
			n += segment;
		}
		key += segment + (key[segment] == '/');
	}
	if (n == 0) {
		out[n++] = '/';
	}
	out[n] = '\0';
	return out;
}
