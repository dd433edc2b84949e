/* filter.c: matches keys against patterns.
 *
 * A wildcard first matches nothing. When the text after it does not match, the
 * wildcard takes one byte more, and the rest is tried again. It is enough to
 * remember the last `**` and the last `*` after it: an earlier wildcard could
 * only take bytes that the later one can take as well. */
#include "agent/rules/filter.h"

#include "store/base/text/utf8.h"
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

/* How much of a key a pattern has to match. */
enum reach {
	REACH_ALL,
	REACH_PATH,  /* all of it, or up to one of its slashes */
	REACH_ABOVE, /* only up to one of its slashes */
	REACH_START  /* any number of its first bytes */
};

static bool may_end_at(enum reach reach, struct slice key, size_t i)
{
	if (reach == REACH_START) {
		return true;
	}
	if (i == key.n) {
		return reach != REACH_ABOVE;
	}
	return reach != REACH_ALL && i > 0 && key.p[i] == '/';
}

/* The pattern is the text from `glob` up to `end`. */
static bool match(const char *glob, const char *end, struct slice key,
		  enum reach reach)
{
	struct retry star = {0}, stars = {0};
	size_t i = 0;

	for (;;) {
		struct glob_token t;
		const char *next = glob_token(glob, &t);

		if (glob >= end) {
			t.kind = GLOB_END;
		}
		if (t.kind == GLOB_BAD) {
			return false;
		}
		if (t.kind == GLOB_STAR) {
			star = (struct retry){next, i};
		} else if (t.kind == GLOB_STARS) {
			star.glob = NULL;
			stars = (struct retry){next, i};
		} else if (t.kind == GLOB_END && may_end_at(reach, key, i)) {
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

bool glob_match(const char *glob, struct slice key)
{
	return match(glob, glob + strlen(glob), key, REACH_ALL);
}

char *glob_of_bytes(struct slice bytes)
{
	char *glob = kv_malloc(2 * bytes.n + 1);
	char *end = glob;

	for (size_t i = 0; i < bytes.n;) {
		size_t n = utf8_printable(slice_of(bytes.p + i, bytes.n - i));

		if (n == 0) {
			*end++ = '?';
			i++;
			continue;
		}
		if (strchr(GLOB_SPECIAL, bytes.p[i]) != NULL) {
			*end++ = '\\';
		}
		memcpy(end, bytes.p + i, n);
		end += n;
		i += n;
	}
	*end = '\0';
	return glob;
}

/* ---- one pattern of `exclude` ---- */

/* Does it end in a slash, with at most stars since the slash before? It then
 * selects the keys that stand for folders, not the folders of some name. */
static bool selects_folder_keys(const char *glob, const char *end)
{
	const char *p = end - 1;

	if (end == glob || *p != '/') {
		return false;
	}
	while (p > glob && p[-1] == '*') {
		p--;
	}
	return p == glob || (p[-1] == '/' && p < end - 1);
}

/* Compares a name with the segments that follow a slash. `reach` is REACH_PATH
 * for all of them, and REACH_ABOVE for all but the last. */
static bool match_segments(const char *glob, const char *end, struct slice key,
			   enum reach reach)
{
	const uint8_t *slash = key.n == 0 ? NULL : memchr(key.p, '/', key.n);

	while (slash != NULL) {
		const uint8_t *name = slash + 1;
		size_t n = key.n - (size_t)(name - key.p);

		slash = memchr(name, '/', n);
		if (slash != NULL) {
			n = (size_t)(slash - name);
		} else if (reach == REACH_ABOVE) {
			return false;
		}
		if (n > 0 && match(glob, end, slice_of(name, n), REACH_ALL)) {
			return true;
		}
	}
	return false;
}

/* `reach` is REACH_PATH or REACH_ABOVE. */
static bool covers(const char *glob, struct slice key, enum reach reach)
{
	const char *end = glob + strlen(glob);

	if (glob_is_name(glob)) {
		return match_segments(glob, end, key, reach);
	}
	if (selects_folder_keys(glob, end)) {
		return reach == REACH_PATH && match(glob, end, key, REACH_ALL);
	}
	if (end == glob || end[-1] != '/') {
		return match(glob, end, key, reach);
	}
	return glob_is_plain(glob) ? match(glob, end - 1, key, reach)
				   : match(glob, end, key, REACH_START);
}

bool glob_excludes(const char *glob, struct slice key)
{
	return covers(glob, key, REACH_PATH);
}

bool glob_excludes_exactly(const char *glob, struct slice key)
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

static enum glob_kind last_kind(const char *glob)
{
	struct glob_token t;
	enum glob_kind last = GLOB_END;

	for (glob = glob_token(glob, &t);
	     t.kind != GLOB_END && t.kind != GLOB_BAD;
	     glob = glob_token(glob, &t)) {
		last = t.kind;
	}
	return t.kind == GLOB_END ? last : GLOB_BAD;
}

bool glob_ends_in_stars(const char *glob)
{
	return last_kind(glob) == GLOB_STARS;
}

char *glob_below(const char *glob)
{
	const char *end = glob + strlen(glob);

	if (glob_is_name(glob)) {
		return kv_asprintf("**/%s/**", glob);
	}
	if (end == glob || glob_ends_in_stars(glob) ||
	    selects_folder_keys(glob, end)) {
		return NULL;
	}
	if (end - glob >= 2 && strcmp(end - 2, "/*") == 0) {
		return kv_asprintf("%s*", glob);
	}
	return kv_asprintf("%s%s", glob, end[-1] == '/' ? "**" : "/**");
}

char *glob_only_below(const char *glob)
{
	bool is_folder = glob[0] != '\0' && glob[strlen(glob) - 1] == '/';

	return kv_asprintf("%s%s", glob, is_folder ? "?**" : "/**");
}

/* Does the pattern exclude every key that begins with these bytes? Final stars
 * match whatever follows them. */
static bool excludes_all_below(const char *glob, struct slice begin)
{
	enum glob_kind last = last_kind(glob);
	bool ends_open = last == GLOB_STAR || last == GLOB_STARS;

	return covers(glob, begin, ends_open ? REACH_PATH : REACH_ABOVE);
}

static bool matches_all_below(const char *glob, struct slice begin)
{
	return glob_ends_in_stars(glob) && glob_match(glob, begin);
}

/* ---- all patterns of a route ---- */

static bool match_any(char **globs, size_t n, struct slice key,
		      bool (*matches)(const char *glob, struct slice key))
{
	for (size_t i = 0; i < n; i++) {
		if (matches(globs[i], key)) {
			return true;
		}
	}
	return false;
}

bool filter_excludes(const struct conf_route *route, struct slice source_key)
{
	return match_any(route->exclude, route->n_exclude, source_key,
			 route->has_exact_excludes ? glob_excludes_exactly
						   : glob_excludes);
}

static bool is_included(const struct conf_route *route, struct slice key)
{
	return route->n_include == 0 ||
	       match_any(route->include, route->n_include, key, glob_match);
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
		return true; /* see prefix_value.h */
	}
	return !filter_is_meta(route, source_key) &&
	       !filter_excludes(route, source_key) &&
	       is_included(route, source_key);
}

const char *filter_exclude_above(const struct conf_route *route,
				 struct slice source_key)
{
	if (filter_is_meta(route, source_key) ||
	    !is_included(route, source_key) ||
	    match_any(route->exclude, route->n_exclude, source_key,
		      glob_excludes_exactly)) {
		return NULL;
	}
	for (size_t i = 0; i < route->n_exclude; i++) {
		if (glob_excludes(route->exclude[i], source_key)) {
			return route->exclude[i];
		}
	}
	return NULL;
}

/* Has the pattern no wildcard, and is the key below the path that it names? */
static bool names_path_above(const char *glob, struct slice key)
{
	const char *end = glob + strlen(glob);

	return glob_is_plain(glob) && end > glob &&
	       match(glob, end, key,
		     end[-1] == '/' ? REACH_START : REACH_ABOVE);
}

/* Do the pattern's first segments match the key? Two stars do not count,
 * because they lead through every key. */
static bool leads_through(const char *glob, struct slice key)
{
	const char *stars = strstr(glob, "**");

	if (key.n > 1 && key.p[key.n - 1] == '/') {
		key.n--;
	}
	for (const char *p = strchr(glob, '/');
	     p != NULL && (stars == NULL || p < stars);
	     p = strchr(p + 1, '/')) {
		if (p[1] != '\0' && match(glob, p, key, REACH_ALL)) {
			return true;
		}
	}
	return false;
}

const char *filter_include_above(const struct conf_route *route,
				 struct slice source_key)
{
	const char *nearest = NULL;

	for (size_t i = 0; i < route->n_include; i++) {
		const char *glob = route->include[i];

		if (names_path_above(glob, source_key) &&
		    (nearest == NULL || strlen(glob) > strlen(nearest))) {
			nearest = glob;
		}
	}
	if (nearest == NULL || is_included(route, source_key) ||
	    filter_is_meta(route, source_key) ||
	    filter_excludes(route, source_key)) {
		return NULL;
	}
	/* To exclude such a key would also exclude the included ones. */
	return match_any(route->include, route->n_include, source_key,
			 leads_through)
		   ? NULL
		   : nearest;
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
	return out || match_any(route->exclude, route->n_exclude, begin,
				route->has_exact_excludes ? matches_all_below
							  : excludes_all_below);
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

/* Is `glob` the pattern `exclude`, or the one for the keys below it? */
static bool is_spelled_by(const struct conf_route *route, const char *exclude,
			  const char *glob)
{
	char *below = route->has_exact_excludes ? NULL : glob_below(exclude);
	bool is = strcmp(exclude, glob) == 0 ||
		  (below != NULL && strcmp(below, glob) == 0);

	kv_free(below);
	return is;
}

bool filter_leaves_out_matches(const struct conf_route *route, const char *glob)
{
	struct slice begin = slice_of(glob, strcspn(glob, "*?[\\"));

	for (size_t i = 0; i < route->n_exclude; i++) {
		if (is_spelled_by(route, route->exclude[i], glob)) {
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
	    filter_excludes(route, source_key)) {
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
