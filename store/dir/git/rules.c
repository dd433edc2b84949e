/* rules.c: gives a file's patterns to a repository that exists only in memory,
 * and asks that about paths. */
#include "store/dir/git/rules.h"

#include <git2.h>
#include <git2/sys/repository.h>
#include <limits.h>
#include <stdio.h>

#include "store/base/mem.h"
#include "store/base/status.h"

#define BOM "\xef\xbb\xbf"
/* The first pattern. Without its first byte, it ignores everything. */
#define KEEP_ALL "!*\n"

static char in_case(const struct ignore_rules *r, char c)
{
	if (r->folds_case && IN('A', c, 'Z')) {
		return (char)(c - 'A' + 'a');
	}
	return c;
}

/* Returns KEEP_ALL and the text, as a string that means to libgit2 what the
 * text means to git. libgit2 would stop at a NUL, and drop tabs at a line's
 * end. */
static char *text_for_libgit2(const struct ignore_rules *r, struct slice text)
{
	char *out = kv_malloc(sizeof KEEP_ALL + 2 * text.n + 1), *end;
	size_t i = slice_starts(text, slice_str(BOM)) ? strlen(BOM) : 0;

	if (out == NULL) {
		return NULL;
	}
	for (end = stpcpy(out, KEEP_ALL); i < text.n; i++) {
		if (text.p[i] == '\t' && end[-1] != '\\') {
			*end++ = '\\';
		}
		if (text.p[i] == '\0') {
			end = stpcpy(end, "\n#");
		} else {
			*end++ = in_case(r, (char)text.p[i]);
		}
	}
	memcpy(end, "\n", 2);
	return out;
}

static bool make_matcher(git_repository **matcher, const char *patterns)
{
	git_config *empty = NULL;
	bool ok = git_repository_new(matcher) == 0 &&
		  git_config_new(&empty) == 0 &&
		  git_repository_set_config(*matcher, empty) == 0 &&
		  git_ignore_add_rule(*matcher, patterns) == 0;

	git_config_free(empty);
	return ok;
}

bool ignore_rules_parse(struct ignore_rules *r, struct slice text)
{
	char *patterns = text_for_libgit2(r, text);
	bool ok = patterns != NULL && make_matcher(&r->else_kept, patterns);

	if (ok && strstr(patterns, "\n!") != NULL) {
		ok = make_matcher(&r->else_ignored, patterns + 1);
	}
	kv_free(patterns);
	return ok;
}

bool ignore_rules_set_unknown(struct ignore_rules *r, const char *path,
			      const char *why)
{
	char text[KV_ERR_TEXT_MAX], shown[SLICE_PRINT_MAX];

	(void)snprintf(text, sizeof text, "%s: %s",
		       slice_print(slice_str(path), shown, sizeof shown), why);
	r->why_unknown = kv_strdup(text);
	return r->why_unknown != NULL;
}

enum ignore_verdict ignore_rules_match(const struct ignore_rules *r,
				       const char *path)
{
	char asked[2 * PATH_MAX];
	size_t n = strlen(path);
	int is_ignored;

	PRE(n < sizeof asked);
	if (r->why_unknown != NULL) {
		return IGNORE_UNKNOWN;
	}
	if (r->else_kept == NULL) {
		return IGNORE_NO_MATCH;
	}
	for (size_t i = 0; i <= n; i++) {
		asked[i] = in_case(r, path[i]);
	}
	if (git_ignore_path_is_ignored(&is_ignored, r->else_kept, asked) != 0) {
		return IGNORE_NO_MEMORY;
	}
	if (is_ignored || r->else_ignored == NULL) {
		return is_ignored ? IGNORE_YES : IGNORE_NO_MATCH;
	}
	if (git_ignore_path_is_ignored(&is_ignored, r->else_ignored, asked) !=
	    0) {
		return IGNORE_NO_MEMORY;
	}
	return is_ignored ? IGNORE_NO_MATCH : IGNORE_NO;
}

void ignore_rules_free(struct ignore_rules *r)
{
	git_repository_free(r->else_kept);
	git_repository_free(r->else_ignored);
	kv_free(r->why_unknown);
	*r = (struct ignore_rules){0};
}
