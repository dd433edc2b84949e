/* coverage.c: which keys of its source a backup was meant to have. */
#include "agent/rules/coverage.h"

#include "agent/rules/filter.h"
#include "agent/rules/prefix_value.h"

/* ---- writing the settings ---- */

struct bytes {
	char *p;
	size_t n, cap;
};

static void append(struct bytes *b, struct slice more)
{
	if (more.n > 0) {
		mem_grow((void **)&b->p, &b->cap, b->n + more.n, 1);
		memcpy(b->p + b->n, more.p, more.n);
		b->n += more.n;
	}
}

static void add_setting(struct bytes *b, const char *name, const char *value)
{
	append(b, slice_str(name));
	append(b, slice_str("="));
	append(b, slice_of(value, strlen(value) + 1));
}

const char *coverage_data_option(const struct uri *u)
{
	const char *data = uri_option(u, "data");

	return data == NULL || strcmp(data, "all") == 0 ? "" : data;
}

struct slice coverage_settings(const struct conf_route *conf,
			       const struct uri *source, const char *source_uri,
			       enum coverage_flaw flaw, struct arena *arena)
{
	struct bytes b = {0};
	struct slice settings;

	add_setting(&b, "source", source_uri);
	add_setting(&b, "data", coverage_data_option(source));
	add_setting(&b, "escape", conf_escape_name(conf->escape));
	if (flaw != COVERAGE_WHOLE) {
		add_setting(&b,
			    flaw == COVERAGE_FOREIGN ? "foreign" : "copying",
			    "yes");
	}
	if (conf->prefix_value == CONF_PREFIX_VALUE_COPY) {
		add_setting(&b, "prefix_value", "copy");
	} else if (prefix_value_is_copied(conf)) {
		add_setting(&b, "prefix_value", "auto");
	}
	for (size_t i = 0; i < conf->n_include; i++) {
		add_setting(&b, "include", conf->include[i]);
	}
	for (size_t i = 0; i < conf->n_exclude; i++) {
		add_setting(&b, "exclude", conf->exclude[i]);
	}
	if (conf->n_exclude > 0) {
		add_setting(&b, "excludes_below", "yes");
	}
	if (conf->meta_at[0].own != 0) {
		char *glob = kv_asprintf(
		    "/%s/**", conf->meta_prefix + conf->meta_at[0].own - 1);

		add_setting(&b, "exclude", glob);
		kv_free(glob);
	}
	settings = slice_dup(arena, slice_of(b.p, b.n));
	kv_free(b.p);
	return settings;
}

/* ---- reading them ---- */

/* Takes settings off `rest`, up to one of this name. NULL: there is none. */
static const char *next_value(struct slice *rest, const char *name)
{
	size_t n = strlen(name);

	while (rest->n > 0 && memchr(rest->p, 0, rest->n) != NULL) {
		const char *text = (const char *)rest->p;
		size_t size = strlen(text) + 1;

		*rest = slice_of(rest->p + size, rest->n - size);
		if (strncmp(text, name, n) == 0 && text[n] == '=') {
			return text + n + 1;
		}
	}
	return NULL;
}

const char *coverage_setting(const struct store_manifest *manifest,
			     const char *name)
{
	struct slice rest = manifest->settings;
	const char *value = next_value(&rest, name);

	return value == NULL ? "" : value;
}

static bool has_setting(const struct store_manifest *manifest, const char *name)
{
	return coverage_setting(manifest, name)[0] != '\0';
}

static bool matches(const struct store_manifest *manifest, const char *name,
		    struct slice key,
		    bool (*match)(const char *glob, struct slice key))
{
	struct slice rest = manifest->settings;
	const char *glob;

	while ((glob = next_value(&rest, name)) != NULL) {
		if (match(glob, key)) {
			return true;
		}
	}
	return false;
}

static bool have_same(const struct store_manifest *a,
		      const struct store_manifest *b, const char *name)
{
	struct slice rest_a = a->settings, rest_b = b->settings;

	for (;;) {
		const char *x = next_value(&rest_a, name);
		const char *y = next_value(&rest_b, name);

		if (x == NULL || y == NULL) {
			return x == y;
		}
		if (strcmp(x, y) != 0) {
			return false;
		}
	}
}

bool coverage_replaces(const struct store_manifest *later,
		       const struct store_manifest *earlier)
{
	if (!slice_eq(later->tree, earlier->tree)) {
		return false;
	}
	if (!has_setting(later, "include") && !has_setting(later, "exclude")) {
		return true;
	}
	return have_same(later, earlier, "include");
}

static bool manifest_has(const struct store_manifest *manifest,
			 struct slice stored)
{
	struct slice key;

	if (slice_eq(stored, manifest->tree)) {
		return has_setting(manifest, "prefix_value");
	}
	if (!slice_below(stored, manifest->tree)) {
		return false;
	}
	key =
	    slice_of(stored.p + manifest->tree.n, stored.n - manifest->tree.n);
	/* Up to 1.1, a backup had the keys below an excluded one. */
	if (matches(manifest, "exclude", key,
		    has_setting(manifest, "excludes_below")
			? glob_excludes
			: glob_excludes_exactly)) {
		return false;
	}
	return !has_setting(manifest, "include") ||
	       matches(manifest, "include", key, glob_match);
}

/* The first manifest from `from` on that covers the key; c->n if none does. */
static size_t find_manifest(const struct coverage *c, struct slice key,
			    size_t from)
{
	struct bytes stored = {0};
	size_t i = from;

	append(&stored, c->prefix);
	if (!slice_eq(key, slice_str(STORE_PREFIX_KEY))) {
		append(&stored, key);
	}
	while (i < c->n &&
	       !manifest_has(&c->manifests[i], slice_of(stored.p, stored.n))) {
		i++;
	}
	kv_free(stored.p);
	return i;
}

bool coverage_has(const struct coverage *c, struct slice key)
{
	return c->n == 0 || find_manifest(c, key, 0) < c->n;
}

/* A route from another kind of store may have a tree around the key's, and
 * leaves its attributes alone. One from a ZooKeeper replaces them. */
bool coverage_has_kept(const struct coverage *c, struct slice key,
		       enum store_kept kept)
{
	size_t least_tree = 0;

	for (size_t i = find_manifest(c, key, 0); i < c->n;
	     i = find_manifest(c, key, i + 1)) {
		const struct store_manifest *manifest = &c->manifests[i];

		if (manifest->kept == kept) {
			return manifest->tree.n >= least_tree;
		}
		if (manifest->kept == STORE_KEPT_ZNODES &&
		    kept == STORE_KEPT_ACLS) {
			return false;
		}
		least_tree = KV_MAX(least_tree, manifest->tree.n + 1);
	}
	return false;
}
