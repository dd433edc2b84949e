/* glob.c: reads globs element by element.
 *
 *   "/a[!x-z]*" --glob_token--> BYTE '/', BYTE 'a', SET "!x-z]*", STAR, END
 */
#include "conf/glob.h"

#include <string.h>

#include "store/base/text/shown.h"

/* Reads one byte of a set, which may have a backslash before it, and moves *p
 * behind it. Returns false at the end of the text. */
static bool set_byte(const char **p, uint8_t *out)
{
	const char *s = *p;

	if (*s == '\\') {
		s++;
	}
	if (*s == '\0') {
		return false;
	}
	*out = (uint8_t)*s;
	*p = s + 1;
	return true;
}

/* Reads a byte or a range such as a-z and moves *p behind it. For a single byte
 * *low equals *high. */
static bool set_range(const char **p, uint8_t *low, uint8_t *high)
{
	if (!set_byte(p, low)) {
		return false;
	}
	*high = *low;
	if (**p == '-' && (*p)[1] != ']' && (*p)[1] != '\0') {
		*p += 1;
		return set_byte(p, high);
	}
	return true;
}

/* Returns the text behind the ']' of a set. When the set is wrong, returns NULL
 * and says in *why what is wrong. */
static const char *set_end(const char *p, const char **why)
{
	bool first = true;
	uint8_t low, high;

	if (*p == '!') {
		p++;
	}
	while (*p != ']' || first) {
		first = false;
		if (!set_range(&p, &low, &high)) {
			*why = "'[' is not closed by ']'";
			return NULL;
		}
		if (low > high) {
			*why = "a range in '[...]' runs backwards";
			return NULL;
		}
	}
	return p + 1;
}

bool glob_set_has(const char *set, uint8_t byte)
{
	bool negated = *set == '!';
	bool first = true, found = false;
	const char *p = set + (negated ? 1 : 0);
	uint8_t low, high;

	while (*p != ']' || first) {
		first = false;
		if (!set_range(&p, &low, &high)) {
			return false;
		}
		found = found || IN(low, byte, high);
	}
	return found != negated;
}

static const char *bad(struct glob_token *out, const char *p, const char *why)
{
	out->kind = GLOB_BAD;
	out->why = why;
	return p;
}

const char *glob_token(const char *p, struct glob_token *out)
{
	const char *end;

	*out = (struct glob_token){.kind = GLOB_BYTE, .byte = (uint8_t)*p};
	switch (*p) {
	case '\0':
		out->kind = GLOB_END;
		return p;
	case '?':
		out->kind = GLOB_ANY;
		return p + 1;
	case '*':
		out->kind = p[1] == '*' ? GLOB_STARS : GLOB_STAR;
		while (*p == '*') {
			p++;
		}
		return p;
	case '[':
		out->kind = GLOB_SET;
		out->set = p + 1;
		end = set_end(p + 1, &out->why);
		return end == NULL ? bad(out, p, out->why) : end;
	case '\\':
		if (p[1] == '\0') {
			return bad(out, p, "the pattern ends with a backslash");
		}
		out->byte = (uint8_t)p[1];
		return p + 2;
	default:
		return p + 1;
	}
}

static int check_syntax(const char *glob, struct kv_err *err)
{
	struct glob_token t;
	const char *p = glob;
	char word[SHOWN_MAX];

	do {
		p = glob_token(p, &t);
	} while (t.kind != GLOB_END && t.kind != GLOB_BAD);
	if (t.kind == GLOB_BAD) {
		return kv_fail(err, KV_BAD_ARGUMENT, "glob %s: %s",
			       shown_word(glob, word), t.why);
	}
	return KV_OK;
}

int glob_check(const char *glob, struct kv_err *err)
{
	char word[SHOWN_MAX];

	if (*glob != '/' && *glob != '*') {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "glob %s: must begin with '/' or '*', because "
		    "keys begin with '/'; at any depth, **/NAME matches a key, "
		    "and **/NAME/** the keys below it",
		    shown_word(glob, word));
	}
	return check_syntax(glob, err);
}

bool glob_is_name(const char *glob)
{
	return glob[0] != '\0' && strchr(glob, '/') == NULL &&
	       strncmp(glob, "**", 2) != 0;
}

bool glob_is_plain(const char *glob)
{
	struct glob_token t;

	do {
		glob = glob_token(glob, &t);
	} while (t.kind == GLOB_BYTE);
	return t.kind == GLOB_END;
}

int glob_check_exclude(const char *glob, struct kv_err *err)
{
	return glob_is_name(glob) ? check_syntax(glob, err)
				  : glob_check(glob, err);
}

bool globs_eq(char *const *a, size_t n_a, char *const *b, size_t n_b)
{
	for (size_t i = 0; n_a == n_b && i < n_a; i++) {
		if (strcmp(a[i], b[i]) != 0) {
			return false;
		}
	}
	return n_a == n_b;
}
