/* slips.c: finds slips in the prefixes and patterns of a route; see slips.h. */
#include "agent/rules/slips.h"

#include <ctype.h>

#include "conf/glob.h"

#define CAPITALS "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define BLANKS " \t\r\n"
#define SEPARATORS ",;|" BLANKS

/* Does ${NAME}, $(NAME) or $NAME begin here? Names such as $schema and
 * Outer$Inner occur in keys, so a bare name counts only in capitals. */
static bool is_variable(const char *at)
{
	size_t n;

	if (at[0] != '$') {
		return false;
	}
	if (at[1] == '{' || at[1] == '(') {
		return true;
	}
	n = strspn(at + 1, CAPITALS "0123456789_");
	return strspn(at + 1, CAPITALS) > 0 && n > 1 &&
	       !islower((unsigned char)at[1 + n]);
}

static int refuse(struct kv_err *err, const char *why)
{
	return kv_fail(err, KV_BAD_ARGUMENT, "%s", why);
}

/* ---- prefixes ---- */

struct slice pattern_base(const struct uri *u)
{
	const char *raw = uri_option(u, "raw_prefix");
	const char *prefix = raw != NULL ? raw : u->prefix;
	struct slice base = slice_str(prefix + strspn(prefix, "/"));

	while (base.n > 0 && base.p[base.n - 1] == '/') {
		base.n--;
	}
	return base;
}

static bool has_variable(const char *text)
{
	while (*text != '\0' && !is_variable(text)) {
		text++;
	}
	return *text != '\0';
}

/* That is the result of "$SERVER/$PREFIX" if the prefix has its own slash. */
static bool has_doubled_slash(const struct uri *u)
{
	const char *servers = strstr(u->text, "://");
	const char *rest = servers == NULL ? "" : servers + strlen("://");

	return strstr(u->prefix, "//") != NULL &&
	       memmem(rest, strcspn(rest, "?"), "//", 2) != NULL;
}

/* A byte that the URI has only as %XX is meant. */
static int check_prefix(const struct uri *u, struct kv_err *err)
{
	const char *raw = uri_option(u, "raw_prefix");
	const char *prefix = raw != NULL ? raw : u->prefix;
	struct slice base = pattern_base(u);
	uint8_t last = base.n > 0 ? base.p[base.n - 1] : 0;

	if (strchr(prefix, '*') != NULL && strchr(u->text, '*') != NULL) {
		return refuse(err, "a * in a prefix is not a wildcard; select "
				   "keys with include, or write %2A for a "
				   "literal *");
	}
	if (has_variable(prefix) && has_variable(u->text)) {
		return refuse(
		    err, "a variable in the prefix is not expanded; use "
			 "double quotes in a shell and ${NAME} in a "
			 "configuration file, or write %24 for a literal $");
	}
	if (has_doubled_slash(u)) {
		return refuse(err, "a // in a prefix is a folder without a "
				   "name; remove one slash, or write /%2F if "
				   "you mean it");
	}
	if (isspace(last) && strchr(u->text, last) != NULL) {
		return refuse(err, "the prefix ends in white space; write the "
				   "URI on one line, or write %20 for a "
				   "literal space");
	}
	return KV_OK;
}

/* With an empty raw_prefix, the name /a gives the key //a. Only a target with
 * the same option takes that slash off again. */
static bool renames_every_key(const struct uri *source,
			      const struct uri *target)
{
	const char *raw = uri_option(source, "raw_prefix");
	bool has_prefix = target->prefix_n > 0 || target->prefix_given ||
			  uri_option(target, "raw_prefix") != NULL;

	return raw != NULL && raw[0] == '\0' && !has_prefix &&
	       slice_starts(slice_str(target->scheme), slice_str("etcd"));
}

int slips_check_slashes(const struct uri *source, const struct uri *target,
			struct kv_err *err)
{
	if (renames_every_key(source, target)) {
		return refuse(err, "the keys come from a URI with an empty "
				   "raw_prefix, so /x becomes //x; add "
				   "raw_prefix= to the target's URI, or "
				   "prefix=/ if you mean it");
	}
	return KV_OK;
}

static int check_uris(const struct uri *source, const struct uri *target,
		      struct kv_err *err)
{
	if (check_prefix(source, err) != KV_OK) {
		return kv_wrap(err, "source");
	}
	if (target == NULL) {
		return KV_OK;
	}
	if (check_prefix(target, err) != KV_OK) {
		return kv_wrap(err, "target");
	}
	return slips_check_slashes(source, target, err);
}

/* ---- patterns ---- */

/* Is the separator at `at` between two patterns? Names may contain blanks and
 * commas, so one side must look like the end or the start of a pattern. */
static bool separates(const char *glob, const char *at)
{
	const char *next = at + strspn(at, SEPARATORS);

	if (at == glob || *next == '\0') {
		return false;
	}
	if (*next == '/' || strncmp(next, "*.", 2) == 0 ||
	    strncmp(next, "**", 2) == 0) {
		return true;
	}
	if (strchr(BLANKS, *at) != NULL) {
		return false;
	}
	if (at[-1] == '*' || at[1] == ' ' || strchr(glob, '/') == NULL) {
		return true;
	}
	/* A shell's {a,b} */
	return *at == ',' && memchr(glob, '{', (size_t)(at - glob)) != NULL &&
	       strchr(at, '}') != NULL;
}

static int check_pattern(const char *setting, const char *glob,
			 struct kv_err *err)
{
	struct glob_token token = {.kind = GLOB_BYTE};

	/* A token begins at each byte that is neither escaped nor in a set. */
	for (const char *at = glob; *at != '\0' && token.kind != GLOB_BAD;
	     at = glob_token(at, &token)) {
		if (is_variable(at)) {
			return kv_fail(err, KV_BAD_ARGUMENT,
				       "%s '%.200s': variables in patterns are "
				       "not expanded; write the value, or \\$ "
				       "for a literal $",
				       setting, glob);
		}
		if (strchr(SEPARATORS, *at) != NULL && separates(glob, at)) {
			return kv_fail(
			    err, KV_BAD_ARGUMENT,
			    "%s '%.200s' looks like several patterns; give "
			    "each its own option or list entry, or put a "
			    "backslash before each '%c' that is part of a name",
			    setting, glob, *at > ' ' ? *at : ' ');
		}
	}
	return KV_OK;
}

static int check_include(const char *glob, struct kv_err *err)
{
	int rv = check_pattern("include", glob, err);

	if (rv == KV_OK && glob_is_name(glob)) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "include '%.180s' can match no key, because * "
			       "does not match a /; write '**/%.180s' for any "
			       "depth",
			       glob, glob);
	}
	return rv;
}

/* What follows the source's prefix in a pattern that begins with it, or NULL.
 */
static const char *after_prefix(const char *glob, const struct uri *source)
{
	struct slice base = pattern_base(source);
	const char *rest;

	if (base.n == 0 || glob[0] != '/' ||
	    !slice_starts(slice_str(glob + 1), base)) {
		return NULL;
	}
	rest = glob + 1 + base.n;
	if (rest[0] == '\0' || strcmp(rest, "/") == 0) {
		return "/**";
	}
	return rest[0] == '/' ? rest : NULL;
}

/* The same pattern, with another spelling of its first name. A backslash is the
 * second choice, because YAML's double quotes would consume it. */
static char *respelled(const char *glob)
{
	return isalnum((unsigned char)glob[1])
		   ? kv_asprintf("/[%c]%s", glob[1], glob + 2)
		   : kv_asprintf("/\\%s", glob + 1);
}

char *pattern_for_source(const char *glob, const char *source)
{
	struct uri *u = NULL;
	bool repeats = uri_parse(source, &u, NULL) == KV_OK &&
		       after_prefix(glob, u) != NULL;

	uri_free(u);
	return repeats ? respelled(glob) : kv_strdup(glob);
}

/* `side` names the URI. */
static int check_relative(const char *setting, const char *glob,
			  const struct uri *u, const char *side,
			  struct kv_err *err)
{
	const char *relative = after_prefix(glob, u);
	char *literal;
	int rv;

	if (relative == NULL) {
		return KV_OK;
	}
	literal = respelled(glob);
	rv = kv_fail(err, KV_BAD_ARGUMENT,
		     "%s '%.100s' begins with the %s's prefix, but "
		     "patterns are relative to it; write '%.100s', or "
		     "'%.100s' if the path repeats below the prefix",
		     setting, glob, side, relative, literal);
	kv_free(literal);
	return rv;
}

static bool have_same_address(const struct uri *a, const struct uri *b)
{
	if (a->path != NULL && b->path != NULL) {
		return strcmp(a->path, b->path) == 0;
	}
	return a->n_endpoints > 0 && globs_eq(a->endpoints, a->n_endpoints,
					      b->endpoints, b->n_endpoints);
}

/* A route from /app to the root of the same store has to exclude /app, or it
 * would write to its own source. */
static bool keeps_trees_apart(const char *glob, const struct uri *source,
			      const struct uri *target)
{
	const char *relative = after_prefix(glob, source);

	return relative != NULL && strcmp(relative, "/**") == 0 &&
	       target != NULL && have_same_address(source, target) &&
	       !slice_eq(pattern_base(source), pattern_base(target));
}

/* A user knows the keys of a whole file or folder by their names at the target,
 * and also those that `delete: all` is to spare. */
static bool may_mean_target(const struct conf_route *route,
			    const struct uri *source, const struct uri *target)
{
	bool is_whole_file =
	    source->path != NULL && pattern_base(source).n == 0;

	return target != NULL && !have_same_address(source, target) &&
	       (is_whole_file || route->delete_policy == CONF_DELETE_ALL);
}

static int check_all_relative(const struct conf_route *route,
			      const struct uri *source,
			      const struct uri *target, struct kv_err *err)
{
	size_t n = route->n_include + route->n_exclude;
	int rv = KV_OK;

	for (size_t i = 0; i < n && rv == KV_OK; i++) {
		bool is_include = i < route->n_include;
		const char *setting = is_include ? "include" : "exclude";
		const char *glob = is_include
				       ? route->include[i]
				       : route->exclude[i - route->n_include];

		if (is_include || !keeps_trees_apart(glob, source, target)) {
			rv = check_relative(setting, glob, source, "source",
					    err);
		}
		if (rv == KV_OK && may_mean_target(route, source, target)) {
			rv = check_relative(setting, glob, target, "target",
					    err);
		}
	}
	return rv;
}

int slips_check(const struct conf_route *route, struct kv_err *err)
{
	struct uri *source = NULL, *target = NULL;
	int rv = KV_OK;

	if (route->way_back) {
		return KV_OK;
	}
	/* A URI that is not valid is reported when its store is opened. */
	if (uri_parse(route->source, &source, NULL) == KV_OK &&
	    (route->target == NULL ||
	     uri_parse(route->target, &target, NULL) == KV_OK)) {
		rv = check_uris(source, target, err);
	}
	if (rv == KV_OK && source != NULL) {
		rv = check_all_relative(route, source, target, err);
	}
	uri_free(source);
	uri_free(target);
	for (size_t i = 0; i < route->n_include && rv == KV_OK; i++) {
		rv = check_include(route->include[i], err);
	}
	for (size_t i = 0; i < route->n_exclude && rv == KV_OK; i++) {
		rv = check_pattern("exclude", route->exclude[i], err);
	}
	return rv;
}
