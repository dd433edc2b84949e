/* pattern_use.c: notes which keys each pattern of a filter matches or misses.
 */
#include "agent/rules/pattern_use.h"

#include <stdio.h>

#include "agent/rules/filter.h"

static bool ends_in(const char *glob, const char *end)
{
	size_t n = strlen(glob), n_end = strlen(end);

	return n >= n_end && strcmp(glob + n - n_end, end) == 0;
}

/* NULL: the glob does not name a subtree. */
static char *glob_top(const char *glob)
{
	int n = (int)strlen(glob) - (int)strlen("/**");

	return n > 0 && ends_in(glob, "/**") ? kv_asprintf("%.*s", n, glob)
					     : NULL;
}

static bool is_listed(char **globs, size_t n, const char *glob)
{
	for (size_t i = 0; glob != NULL && i < n; i++) {
		if (strcmp(globs[i], glob) == 0) {
			return true;
		}
	}
	return false;
}

static void add_patterns(struct pattern_use *u, char **globs, size_t n,
			 bool excludes)
{
	for (size_t i = 0; i < n; i++) {
		struct pattern *p = &u->patterns[u->n++];

		p->glob = kv_strdup(globs[i]);
		p->excludes = excludes;
		p->below = glob_below(globs[i]);
		p->top = excludes ? NULL : glob_top(globs[i]);
		/* The two name one tree, whose top need not be a key. */
		p->has_matched = is_listed(globs, n, p->below);
	}
}

void pattern_use_init(struct pattern_use *u, const struct conf_route *conf)
{
	size_t n = conf->n_include + conf->n_exclude;

	*u = (struct pattern_use){.conf = conf};
	if (n > 0) {
		u->patterns = kv_calloc(n, sizeof *u->patterns);
		add_patterns(u, conf->include, conf->n_include, false);
		add_patterns(u, conf->exclude, conf->n_exclude, true);
	}
}

void pattern_use_free(struct pattern_use *u)
{
	for (size_t i = 0; i < u->n; i++) {
		kv_free(u->patterns[i].glob);
		kv_free(u->patterns[i].below);
		kv_free(u->patterns[i].top);
	}
	kv_free(u->patterns);
	*u = (struct pattern_use){0};
}

/* Is the key left out only because no include matches it, and not listed?
 */
static bool lacks_include(const struct conf_route *conf, struct slice key)
{
	return !filter_notices(conf, key) && !filter_excludes(conf, key) &&
	       !filter_is_meta(conf, key);
}

void pattern_use_note_exclude(struct pattern_use *u, const char *glob)
{
	for (size_t i = 0; i < u->n; i++) {
		struct pattern *p = &u->patterns[i];

		if (p->excludes && strcmp(p->glob, glob) == 0) {
			p->has_matched = true;
		}
	}
}

void pattern_use_add_match(struct pattern_use *u, struct slice key)
{
	for (size_t i = 0; i < u->n; i++) {
		struct pattern *p = &u->patterns[i];

		if (!p->has_matched) {
			p->has_matched = p->excludes
					     ? glob_excludes(p->glob, key)
					     : glob_match(p->glob, key);
		}
	}
}

static void add_to_include(const struct pattern_use *u, struct pattern *p,
			   struct slice key, struct slice value)
{
	if (p->below != NULL && glob_match(p->below, key)) {
		/* The keys below one without wildcards are listed. */
		p->has_matched |= glob_is_plain(p->glob);
		p->passes_below |=
		    !glob_match(p->glob, key) && filter_pass(u->conf, key);
		if (p->example[0] == '\0' && lacks_include(u->conf, key)) {
			(void)slice_print(key, p->example, sizeof p->example);
		}
	}
	if (value.n == 0) {
		return;
	}
	if (!p->has_matched_value) {
		p->has_matched_value = glob_match(p->glob, key);
	}
	if (p->top != NULL && p->omitted_top[0] == '\0' &&
	    glob_match(p->top, key) && lacks_include(u->conf, key)) {
		(void)slice_print(key, p->omitted_top, sizeof p->omitted_top);
	}
}

void pattern_use_add(struct pattern_use *u, struct slice key,
		     struct slice value)
{
	pattern_use_add_match(u, key);
	for (size_t i = 0; i < u->n; i++) {
		struct pattern *p = &u->patterns[i];

		if (!p->excludes) {
			add_to_include(u, p, key, value);
		}
	}
}

void pattern_use_note_unread(struct pattern_use *u, struct slice key)
{
	for (size_t i = 0; i < u->n; i++) {
		struct pattern *p = &u->patterns[i];

		if (!p->excludes && !p->has_matched_value) {
			p->has_matched_value = glob_match(p->glob, key);
		}
	}
}

bool pattern_names_one_level(const struct pattern *p)
{
	return ends_in(p->glob, "/*");
}

/* The keys below an include are left out on purpose if another one selects some
 * of them, or if it asks for one level and finds values there. */
static bool omits_below(const struct pattern *p)
{
	bool wants_one_level =
	    pattern_names_one_level(p) && p->has_matched_value;

	return p->example[0] != '\0' && !p->passes_below && !wants_one_level;
}

bool pattern_names_empty_folder(const struct pattern *p)
{
	return !ends_in(p->glob, "*") && !p->has_matched_value;
}

enum pattern_flaw pattern_flaw_of(const struct pattern *p)
{
	if (p->omitted_top[0] != '\0') {
		return PATTERN_OMITS_TOP;
	}
	if (!p->has_matched) {
		return PATTERN_UNMATCHED;
	}
	return omits_below(p) ? PATTERN_OMITS_BELOW : PATTERN_FINE;
}

const char *pattern_warning(const struct pattern *p, char text[KV_ERR_TEXT_MAX])
{
	enum pattern_flaw flaw = pattern_flaw_of(p);
	const char *setting = p->excludes ? "exclude" : "include";

	PRE(flaw != PATTERN_FINE);
	if (flaw == PATTERN_OMITS_BELOW) {
		(void)snprintf(
		    text, KV_ERR_TEXT_MAX,
		    "include '%.130s' leaves out the keys below it, such as "
		    "%.130s; to copy them, include '%.140s' too",
		    p->glob, p->example, p->below);
	} else if (flaw == PATTERN_OMITS_TOP) {
		(void)snprintf(
		    text, KV_ERR_TEXT_MAX,
		    "include '%.130s' leaves out the value of %.130s itself; "
		    "to copy it, include '%.130s' too",
		    p->glob, p->omitted_top, p->top);
	} else if (p->example[0] != '\0') {
		(void)snprintf(text, KV_ERR_TEXT_MAX,
			       "%s '%.180s' matches no key of the source; "
			       "'%.190s' matches "
			       "the keys below it, and patterns are relative "
			       "to the source's prefix",
			       setting, p->glob, p->below);
	} else {
		(void)snprintf(
		    text, KV_ERR_TEXT_MAX,
		    "%s '%.300s' matches no key of the source; patterns are "
		    "relative to the source's prefix",
		    setting, p->glob);
	}
	return text;
}
