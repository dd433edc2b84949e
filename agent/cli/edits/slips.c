/* slips.c: finds slips in the prefixes and patterns of a route. */
#include "agent/cli/edits/slips.h"

#include <ctype.h>

#include "agent/cli/edits/warnings.h"
#include "agent/rules/pattern_use.h"
#include "store/base/log.h"

static void warn_of_side(const struct conf_route *r, const char *side,
			 const char *message, json_t *warnings)
{
	char *text;

	if (warnings == NULL) {
		LOG_WARN(message, LOG_S("route", r->name), LOG_S("side", side));
		return;
	}
	text = kv_asprintf("%s: %s", side, message);
	(void)warnings_add(warnings, r->name, text);
	kv_free(text);
}

static bool has_doubled_slash(const struct uri *u, const char *uri)
{
	const char *servers = strstr(uri, "://");
	const char *rest = servers == NULL ? uri : servers + strlen("://");

	return strstr(u->prefix, "//") != NULL && strstr(rest, "//") != NULL;
}

/* A byte that the URI has only as %XX is meant. */
static void check_prefix(const struct conf_route *r, const char *side,
			 const char *uri, json_t *warnings)
{
	struct uri *u = NULL;
	struct slice prefix;

	if (uri == NULL || uri_parse(uri, &u, NULL) != KV_OK) {
		return;
	}
	if (strchr(uri, '*') != NULL &&
	    memchr(u->prefix, '*', u->prefix_n) != NULL) {
		warn_of_side(r, side,
			     "a * in a prefix is not a wildcard; select keys "
			     "with include, or write %2A for a literal *",
			     warnings);
	}
	if (has_doubled_slash(u, uri)) {
		warn_of_side(r, side,
			     "a // in a prefix is a folder without a name; "
			     "remove one slash, or write /%2F if you mean it",
			     warnings);
	}
	prefix = pattern_base(u);
	if (prefix.n > 0 && isspace(prefix.p[prefix.n - 1]) &&
	    strchr(uri, prefix.p[prefix.n - 1]) != NULL) {
		warn_of_side(r, side,
			     "the prefix ends in white space; write the URI on "
			     "one line, or write %20 for a literal space",
			     warnings);
	}
	uri_free(u);
}

void slips_in_prefixes(const struct conf_route *r, json_t *warnings)
{
	check_prefix(r, "source", r->source, warnings);
	check_prefix(r, "target", r->target, warnings);
}

void slips_in_patterns(const struct conf_route *r, json_t *warnings)
{
	struct pattern_use use;

	pattern_use_init(&use, r);
	for (size_t i = 0; i < use.n; i++) {
		const struct pattern *p = &use.patterns[i];
		enum pattern_flaw flaw = pattern_flaw_of(p);
		char text[KV_ERR_TEXT_MAX];

		if (flaw != PATTERN_NEVER_MATCHES &&
		    flaw != PATTERN_HAS_PREFIX) {
			continue; /* only the keys can tell */
		}
		(void)pattern_warning(p, text);
		if (warnings == NULL) {
			LOG_WARN("check this pattern", LOG_S("route", r->name),
				 LOG_S("reason", text));
		} else {
			(void)warnings_add(warnings, r->name, text);
		}
	}
	pattern_use_free(&use);
}
