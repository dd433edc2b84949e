/* store_place.c: adds and removes the prefix of keys, and finds out whether two
 * stores have the same keys.
 *
 *   key /x/y, prefix /app <--> stored key /app/x/y
 */
#include <ctype.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "store/base/text/host.h"
#include "store/calls/store_impl.h"
#include "store/internal/nesting.h"
#include "store/internal/prefix_key.h"

struct slice store_stored_key(const struct store *st, struct arena *a,
			      struct slice key)
{
	size_t n;
	uint8_t *p;

	if (store_is_prefix_key(key)) {
		key = slice_str(st->uri->prefix_n > 0 ? "" : STORE_PREFIX_SLOT);
	}
	n = st->uri->prefix_n + key.n;
	p = arena_alloc(a, n);
	if (p == NULL) {
		return slice_of(NULL, 0);
	}
	if (st->uri->prefix_n > 0) {
		memcpy(p, st->uri->prefix, st->uri->prefix_n);
	}
	if (key.n > 0) {
		memcpy(p + st->uri->prefix_n, key.p, key.n);
	}
	return slice_of(p, n);
}

struct slice store_relative_key(const struct store *st, struct slice stored)
{
	size_t n = st->uri->prefix_n;

	if (n > 0 && slice_eq(stored, slice_of(st->uri->prefix, n))) {
		return slice_str(STORE_PREFIX_KEY);
	}
	if (stored.n <= n ||
	    !slice_starts(stored, slice_of(st->uri->prefix, n)) ||
	    stored.p[n] != '/') {
		return slice_of(NULL, 0);
	}
	return slice_of(stored.p + n, stored.n - n);
}

/* ---- do two stores have the same keys? ----------------------------------- */

/* If a port is missing, it is the backend's default, which is not known here.
 * Then the ports may be the same. */
static bool same_endpoint(const char *a, const char *b)
{
	struct host_port x = host_split(slice_str(a));
	struct host_port y = host_split(slice_str(b));

	if (x.port.n > 0 && y.port.n > 0 && !slice_eq(x.port, y.port)) {
		return false;
	}
	return (host_is_loopback(x.host) && host_is_loopback(y.host)) ||
	       host_eq(x.host, y.host);
}

static bool common_endpoint(const struct uri *a, const struct uri *b)
{
	size_t i, k;

	if (a->path != NULL && b->path != NULL) {
		return strcmp(a->path, b->path) == 0;
	}
	for (i = 0; i < a->n_endpoints; i++) {
		for (k = 0; k < b->n_endpoints; k++) {
			if (same_endpoint(a->endpoints[i], b->endpoints[k])) {
				return true;
			}
		}
	}
	return false;
}

/* The bytes that all stored keys of a URI begin with: its prefix and a '/', or
 * the option `raw_prefix` as it is. A new string of *n bytes. NULL: memory is
 * out, or the option cannot be read. */
static char *stored_prefix(const struct store_ops *ops, const struct uri *u,
			   size_t *n)
{
	const struct option_row *row = ops->options;
	char *raw = NULL;
	char *p;

	while (row != NULL && row->name != NULL &&
	       strcmp(row->name, "raw_prefix") != 0) {
		row++;
	}
	if (row != NULL && row->name != NULL &&
	    option_text(ops->options, u->options, u->n_options, "raw_prefix",
			&raw, NULL) != KV_OK) {
		return NULL;
	}
	if (raw != NULL) {
		*n = strlen(raw);
		return raw;
	}
	p = kv_malloc(u->prefix_n + 1);
	if (p != NULL) {
		memcpy(p, u->prefix, u->prefix_n);
		p[u->prefix_n] = '/';
		*n = u->prefix_n + 1;
	}
	return p;
}

/* Do both URIs give this option, with different values? */
static bool differ_in(const struct store_ops *ops, const struct uri *a,
		      const struct uri *b, const char *name)
{
	char *x = NULL, *y = NULL;
	bool differ = option_text(ops->options, a->options, a->n_options, name,
				  &x, NULL) == KV_OK &&
		      option_text(ops->options, b->options, b->n_options, name,
				  &y, NULL) == KV_OK &&
		      x != NULL && y != NULL && strcmp(x, y) != 0;

	kv_free(x);
	kv_free(y);
	return differ;
}

static bool common_server(const struct store_ops *ops, const struct uri *a,
			  const struct uri *b)
{
	const char *const *name = ops->place_options;

	while (name != NULL && *name != NULL && !differ_in(ops, a, b, *name)) {
		name++;
	}
	return (name == NULL || *name == NULL) && common_endpoint(a, b);
}

/* Does the URI, of the same backend, name the server or file of this store? */
static bool at_place(const struct store *st, const struct uri *u)
{
	if (st->ops->same_path != NULL && st->uri->path != NULL &&
	    u->path != NULL) {
		return st->ops->same_path(st->uri->path, u->path);
	}
	return common_server(st->ops, st->uri, u);
}

/* Do both stores use the same server or file? Stores that are not open
 * (store_name) are compared by their URIs. */
bool store_same_place(const struct store *a, const struct store *b)
{
	if (a->ops != b->ops) {
		return false;
	}
	if (a->impl == NULL || b->impl == NULL) {
		return at_place(a, b->uri);
	}
	return a->ops->same_place != NULL
		   ? a->ops->same_place(a, b)
		   : common_server(a->ops, a->uri, b->uri);
}

bool store_has_file(const struct store *st, const char *path)
{
	struct uri file = {.path = (char *)(uintptr_t)path};
	char *tree, *at;
	bool inside;

	if (st->ops->tree_path == NULL) {
		return false;
	}
	tree = st->ops->tree_path(st->uri);
	at = st->ops->tree_path(&file);
	inside = tree != NULL && at != NULL &&
		 slice_starts(slice_str(at), slice_str(tree)) &&
		 strstr(at + strlen(tree) - 1, "/.git/") == NULL;
	kv_free(tree);
	kv_free(at);
	return inside;
}

char *store_key_behind_link(const struct store *folder, const char *path)
{
	const struct uri *u = folder->uri;
	struct uri top = {.path = u->path};
	struct uri file = {.path = (char *)(uintptr_t)path};
	char *base, *tree, *at, *unlinked, *key = NULL;

	if (!store_has_file(folder, path)) {
		return NULL;
	}
	base = folder->ops->tree_path(&top);
	tree = folder->ops->tree_path(u);
	at = folder->ops->tree_path(&file);
	unlinked = base == NULL
		       ? NULL
		       : kv_asprintf("%.*s%.*s/", (int)strlen(base) - 1, base,
				     (int)u->prefix_n, u->prefix);
	/* All these paths end with a slash. */
	if (unlinked != NULL && tree != NULL && at != NULL &&
	    strcmp(unlinked, tree) != 0) {
		key = kv_asprintf("%.*s", (int)(strlen(at) - strlen(tree)),
				  at + strlen(tree) - 1);
	}
	kv_free(base);
	kv_free(tree);
	kv_free(at);
	kv_free(unlinked);
	return key;
}

bool store_has_server(const struct store *st, const char *endpoint)
{
	for (size_t i = 0; i < st->uri->n_endpoints; i++) {
		if (same_endpoint(st->uri->endpoints[i], endpoint)) {
			return true;
		}
	}
	return false;
}

char *store_tree_prefix(const struct store *st, size_t *n)
{
	return stored_prefix(st->ops, st->uri, n);
}

static bool is_among(const char *const *names, const char *option)
{
	while (names != NULL && *names != NULL && strcmp(*names, option) != 0) {
		names++;
	}
	return names != NULL && *names != NULL;
}

static bool names_tree(const struct store_ops *ops, const char *option)
{
	return is_among(ops->place_options, option) ||
	       is_among(ops->tree_options, option);
}

bool store_is_named_by(const struct store *st, const char *option)
{
	return names_tree(st->ops, option);
}

bool store_option_names_tree(const struct store_registry *r, const char *scheme,
			     const char *option)
{
	const struct store_ops *ops = registry_find(r, scheme);

	return ops != NULL && names_tree(ops, option);
}

static bool have_nested_prefixes(const struct uri *a, const struct uri *b)
{
	const struct uri *outer = a->prefix_n <= b->prefix_n ? a : b;
	const struct uri *inner = outer == a ? b : a;
	size_t n = outer->prefix_n;

	if (!slice_starts(slice_of(inner->prefix, inner->prefix_n),
			  slice_of(outer->prefix, n))) {
		return false;
	}
	return inner->prefix_n == n || inner->prefix[n] == '/';
}

/* Are they folders of which only the paths show whether one is inside the
 * other? That includes two separate prefixes of one folder, because a prefix
 * may be a link. */
static bool are_two_folders(const struct store *a, const struct store *b)
{
	if (a->ops != b->ops || a->ops->tree_path == NULL) {
		return false;
	}
	return !store_same_place(a, b) || !have_nested_prefixes(a->uri, b->uri);
}

/* Where the tree of `st` begins, in a form that can be compared with that of
 * `other`. Like stored_prefix(). */
static char *tree_start(const struct store *st, const struct store *other,
			size_t *n)
{
	char *path;

	if (!are_two_folders(st, other)) {
		return stored_prefix(st->ops, st->uri, n);
	}
	path = st->ops->tree_path(st->uri);
	*n = slice_str(path).n;
	return path;
}

/* If memory is out, the answer is yes, as the caller is then careful. */
bool store_overlap(const struct store *a, const struct store *b)
{
	size_t an = 0, bn = 0;
	char *ap, *bp;
	bool overlap;

	if (!store_same_place(a, b) && !are_two_folders(a, b)) {
		return false;
	}
	ap = tree_start(a, b, &an);
	bp = tree_start(b, a, &bn);
	overlap =
	    ap == NULL || bp == NULL || memcmp(ap, bp, KV_MIN(an, bn)) == 0;
	kv_free(ap);
	kv_free(bp);
	return overlap;
}

bool store_contains(const struct store *outer, const struct store *inner)
{
	size_t outer_n = 0, inner_n = 0;

	kv_free(tree_start(outer, inner, &outer_n));
	kv_free(tree_start(inner, outer, &inner_n));
	return outer_n <= inner_n && store_overlap(outer, inner);
}

char *store_inner_tree(const struct store *a, const struct store *b, size_t *n)
{
	size_t an = 0, bn = 0;
	char *ap = tree_start(a, b, &an);
	char *bp = tree_start(b, a, &bn);
	char *inner = NULL;

	if (ap != NULL && bp != NULL && memcmp(ap, bp, KV_MIN(an, bn)) == 0) {
		/* Key "/x" of the outer tree is stored as its prefix and "x".
		 */
		const char *longer = an > bn ? ap : bp;
		size_t cut = KV_MIN(an, bn);

		*n = KV_MAX(an, bn) - cut + 1;
		inner = kv_malloc(*n);
		if (inner != NULL) {
			inner[0] = '/';
			memcpy(inner + 1, longer + cut, *n - 1);
		}
	}
	kv_free(ap);
	kv_free(bp);
	return inner;
}

static bool same_prefix(const struct store *st, const struct uri *u)
{
	size_t an = 0, bn = 0;
	char *ap = stored_prefix(st->ops, st->uri, &an);
	char *bp = stored_prefix(st->ops, u, &bn);
	bool same =
	    ap != NULL && bp != NULL && an == bn && memcmp(ap, bp, an) == 0;

	kv_free(ap);
	kv_free(bp);
	return same;
}

bool store_same_tree(const struct store *a, const struct store *b)
{
	return store_same_place(a, b) && same_prefix(a, b->uri);
}

static bool has_scheme(const struct store_ops *ops, const char *scheme)
{
	const char *const *s = ops->schemes;

	while (*s != NULL && strcmp(*s, scheme) != 0) {
		s++;
	}
	return *s != NULL;
}

bool store_is_named(const struct store *st, const char *text)
{
	struct uri *u;
	bool named;

	if (uri_parse(text, &u, NULL) != KV_OK) {
		return false;
	}
	named = has_scheme(st->ops, u->scheme) && at_place(st, u) &&
		same_prefix(st, u);
	uri_free(u);
	return named;
}

/* ---- keys for an index of trees ------------------------------------------ */

struct keys {
	const char *prefix;
	store_key_fn add;
	void *ctx;
	bool ok;
};

/* Takes over `place`. Its case is ignored, as in a host name: a key may match
 * too many trees, but never too few. */
static void add_key(struct keys *k, char *place, bool weak)
{
	char *key;

	for (char *p = place; p != NULL && *p != '\0'; p++) {
		*p = (char)tolower((unsigned char)*p);
	}
	key = place == NULL ? NULL : kv_asprintf("%s\n%s", place, k->prefix);
	k->ok = k->ok && key != NULL && k->add(k->ctx, slice_str(key), weak);
	kv_free(key);
	kv_free(place);
}

/* Adds the inode of a file or folder, if it exists, followed by `name`. */
static void add_inode(struct keys *k, const char *path, const char *name)
{
	struct stat sb;

	if (stat(path, &sb) == 0) {
		add_key(k,
			kv_asprintf("%jx %jx %s", (uintmax_t)sb.st_dev,
				    (uintmax_t)sb.st_ino, name),
			false);
	}
}

/* A file, and even its folder, may be created later. So it is listed by its
 * path, by its inode, and by its name in the folder. */
static void add_file(struct keys *k, const char *path)
{
	char real[PATH_MAX];
	const char *at = realpath(path, real) != NULL ? real : path;
	const char *slash = strrchr(at, '/');
	int n = slash == NULL ? 0 : (int)(slash - at) + 1;
	char *folder = kv_asprintf("%.*s.", n, at);

	add_key(k, kv_strdup(path), false);
	add_inode(k, path, "");
	k->ok = k->ok && folder != NULL;
	if (k->ok) {
		add_inode(k, folder, at + n);
	}
	kv_free(folder);
}

/* An endpoint without a port matches all ports, see same_endpoint(). */
static void add_endpoint(struct keys *k, const char *text)
{
	struct host_port e = host_split(slice_str(text));
	struct slice host =
	    host_is_loopback(e.host) ? slice_str("localhost") : e.host;

	add_key(k, kv_asprintf("%.*s", (int)host.n, host.p), e.port.n > 0);
	if (e.port.n > 0) {
		add_key(k,
			kv_asprintf("%.*s:%s", (int)host.n, host.p, e.port.p),
			false);
	}
}

bool store_index_keys(const struct store_registry *r, const char *uri,
		      store_key_fn add, void *ctx)
{
	struct uri *u;
	int rv = uri_parse(uri, &u, NULL);
	const struct store_ops *ops =
	    rv == KV_OK ? registry_find(r, u->scheme) : NULL;
	size_t n = 0;
	char *bytes = ops == NULL ? NULL : stored_prefix(ops, u, &n);
	/* An unknown prefix overlaps all others, as in store_overlap(). */
	char *prefix = kv_asprintf("%.*s", (int)n, bytes == NULL ? "" : bytes);
	struct keys k = {prefix, add, ctx,
			 prefix != NULL && rv != KV_NO_MEMORY};

	if (k.ok && ops != NULL) {
		if (ops->same_place != NULL && ops->same_path == NULL) {
			add_key(&k, kv_strdup(""),
				false); /* only it can tell */
		} else if (u->path != NULL) {
			add_file(&k, u->path);
		}
		for (size_t i = 0; i < u->n_endpoints; i++) {
			add_endpoint(&k, u->endpoints[i]);
		}
	}
	if (k.ok && ops != NULL && ops->tree_path != NULL) {
		char *tree = ops->tree_path(u);

		k.prefix = tree == NULL ? "" : tree;
		add_key(&k, kv_strdup(""), false);
		kv_free(tree);
	}
	if (rv == KV_OK) {
		uri_free(u);
	}
	kv_free(prefix);
	kv_free(bytes);
	return k.ok;
}
