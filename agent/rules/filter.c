/* filter.c: matches keys against patterns.
 *
 * A wildcard first matches nothing. When the text after it does not match, the
 * wildcard takes one byte more, and the rest is tried again. It is enough to
 * remember the last `**` and the last `*` after it: an earlier wildcard could
 * only take bytes that the later one can take as well. */
#include "agent/rules/filter.h"

#include "store/store.h"

/* Where to try again when the text after a wildcard did not match. */
struct retry {
	const char *glob; /* what follows the wildcard; NULL: there is none */
	size_t at;	  /* the wildcard matches the key up to here */
};

/* Does the byte match a pattern element that stands for exactly one byte? */
static bool match_one(const struct glob_token *t, uint8_t byte)
{
	switch (t->kind) {
	case GLOB_BYTE:
		return t->byte == byte;
	case GLOB_ANY:
		return byte != '/';
	case GLOB_SET:
		return byte != '/' && glob_set_has(t->set, byte);
	default:
		return false;
	}
}

/* Lets the last wildcard that can do so take one byte more, and continues after
 * it. False: none can. */
static bool retreat(struct retry *star, struct retry *stars, struct slice key,
		    const char **glob, size_t *i)
{
	struct retry *r = star;

	if (star->glob == NULL || star->at >= key.n || key.p[star->at] == '/') {
		star->glob = NULL;
		r = stars;
	}
	if (r->glob == NULL || r->at >= key.n) {
		return false;
	}
	r->at++;
	*glob = r->glob;
	*i = r->at;
	return true;
}

bool glob_match(const char *glob, struct slice key)
{
	struct retry star = {0}, stars = {0};
	size_t i = 0;

	for (;;) {
		struct glob_token t;
		const char *next = glob_token(glob, &t);

		if (t.kind == GLOB_BAD) {
			return false;
		}
		if (t.kind == GLOB_STAR) {
			star = (struct retry){next, i};
		} else if (t.kind == GLOB_STARS) {
			star.glob = NULL;
			stars = (struct retry){next, i};
		} else if (t.kind == GLOB_END && i == key.n) {
			return true;
		} else if (i < key.n && match_one(&t, key.p[i])) {
			i++;
		} else {
			if (!retreat(&star, &stars, key, &glob, &i)) {
				return false;
			}
			continue;
		}
		glob = next;
	}
}

bool glob_excludes(const char *glob, struct slice key)
{
	size_t at = key.n;

	if (!glob_is_name(glob)) {
		return glob_match(glob, key);
	}
	while (at > 0 && key.p[at - 1] != '/') {
		at--;
	}
	return at < key.n && glob_match(glob, slice_of(key.p + at, key.n - at));
}

static bool match_any(char **globs, size_t n, struct slice key,
		      bool (*match)(const char *glob, struct slice key))
{
	size_t i;

	for (i = 0; i < n; i++) {
		if (match(globs[i], key)) {
			return true;
		}
	}
	return false;
}

/* Is the key at or below a meta prefix? `at`: see conf_route.meta_at. */
static bool is_meta(struct slice key, const char *meta, uint8_t at)
{
	struct slice rest, name;

	if (at == 0 || key.n == 0) {
		return false;
	}
	rest = slice_str(meta + at - 1);
	name = slice_of(key.p + 1, key.n - 1);
	return slice_starts(name, rest) &&
	       (name.n == rest.n || name.p[rest.n] == '/');
}

bool filter_is_meta(const struct conf_route *route, struct slice source_key)
{
	for (size_t i = 0; i < KV_COUNT(route->meta_at); i++) {
		if (is_meta(source_key, route->meta_prefix,
			    route->meta_at[i].own) ||
		    is_meta(source_key, CONF_META_DEFAULT,
			    route->meta_at[i].usual)) {
			return true;
		}
	}
	return false;
}

bool filter_pass(const struct conf_route *route, struct slice source_key)
{
	if (slice_eq(source_key, slice_str(STORE_PREFIX_KEY))) {
		return true; /* this key is there only if `prefix_value` asks
				for it */
	}
	if (filter_is_meta(route, source_key) ||
	    match_any(route->exclude, route->n_exclude, source_key,
		      glob_excludes)) {
		return false;
	}
	return route->n_include == 0 ||
	       match_any(route->include, route->n_include, source_key,
			 glob_match);
}

bool filter_passes_all(const struct conf_route *route, bool but_own_meta)
{
	bool is_usual = route->meta_prefix == NULL ||
			strcmp(route->meta_prefix, CONF_META_DEFAULT) == 0;
	bool has_usual = route->meta_at[0].usual != 0;
	bool has_own = is_usual ? has_usual : route->meta_at[0].own != 0;

	if (route->n_include > 0 || route->n_exclude > 0) {
		return false;
	}
	return (!has_own || but_own_meta) && (!has_usual || is_usual);
}

bool glob_ends_in_stars(const char *glob)
{
	struct glob_token t;
	enum glob_kind last = GLOB_END;

	for (glob = glob_token(glob, &t);
	     t.kind != GLOB_END && t.kind != GLOB_BAD;
	     glob = glob_token(glob, &t)) {
		last = t.kind;
	}
	return t.kind == GLOB_END && last == GLOB_STARS;
}

/* Do all keys that match the glob differ from `begin` in one of their first
 * bytes? False also where it would take more than the glob's bytes before its
 * first wildcard to tell. */
static bool begins_otherwise(const char *glob, struct slice begin)
{
	struct glob_token t;

	for (size_t i = 0; i < begin.n; i++) {
		glob = glob_token(glob, &t);
		if (t.kind != GLOB_BYTE) {
			return t.kind == GLOB_END;
		}
		if (t.byte != begin.p[i]) {
			return true;
		}
	}
	return false;
}

bool filter_leaves_out_below(const struct conf_route *route, struct slice begin)
{
	bool out = route->n_include > 0;

	PRE(begin.n > 0);
	for (size_t i = 0; out && i < route->n_include; i++) {
		out = begins_otherwise(route->include[i], begin);
	}
	for (size_t i = 0; !out && i < route->n_exclude; i++) {
		/* The last two stars match whatever follows `begin`. */
		out = glob_ends_in_stars(route->exclude[i]) &&
		      glob_match(route->exclude[i], begin);
	}
	return out;
}

bool filter_leaves_out(const struct conf_route *route, struct slice begin)
{
	bool names_parent = begin.n > 1 && begin.p[begin.n - 1] == '/';

	if (names_parent &&
	    filter_pass(route, slice_of(begin.p, begin.n - 1))) {
		return false;
	}
	return filter_leaves_out_below(route, begin);
}

bool filter_leaves_out_matches(const struct conf_route *route, const char *glob)
{
	struct slice begin = slice_of(glob, strcspn(glob, "*?[\\"));

	for (size_t i = 0; i < route->n_exclude; i++) {
		if (strcmp(route->exclude[i], glob) == 0) {
			return true;
		}
	}
	if (glob[0] != '/') {
		return false;
	}
	if (glob[begin.n] == '\0') {
		return !filter_pass(route, begin);
	}
	return filter_leaves_out_below(route, begin);
}

/* Does the pattern spell out `begin`, or take any name after it? */
static bool selects_children(const char *glob, struct slice begin)
{
	return slice_starts(slice_str(glob), begin) || glob_match(glob, begin);
}

bool filter_selects_children(const struct conf_route *route,
			     struct slice source_key)
{
	char *below =
	    kv_asprintf("%.*s/", (int)source_key.n, (const char *)source_key.p);
	bool does = route->n_include == 0 ||
		    match_any(route->include, route->n_include,
			      slice_str(below), selects_children);

	kv_free(below);
	return does;
}

/* May the glob match a key that begins with these bytes? */
static bool may_match_below(const char *glob, struct slice begin)
{
	size_t glob_slashes = 0, key_slashes = 0;

	for (const char *p = glob; *p != '\0'; p++) {
		glob_slashes += *p == '/';
	}
	for (size_t i = 0; i < begin.n; i++) {
		key_slashes += begin.p[i] == '/';
	}
	return !begins_otherwise(glob, begin) &&
	       (glob_slashes >= key_slashes || strstr(glob, "**") != NULL);
}

bool filter_wants_below(const struct conf_route *route, struct slice source_key)
{
	uint8_t *bytes;
	struct slice below;
	bool wants;

	if (route->n_include == 0 || filter_is_meta(route, source_key) ||
	    match_any(route->exclude, route->n_exclude, source_key,
		      glob_excludes)) {
		return false;
	}
	bytes = kv_malloc(source_key.n + 1);
	memcpy(bytes, source_key.p, source_key.n);
	bytes[source_key.n] = '/';
	below = slice_of(bytes, source_key.n + 1);
	wants = match_any(route->include, route->n_include, below,
			  may_match_below) &&
		!filter_leaves_out_below(route, below);
	kv_free(bytes);
	return wants;
}
