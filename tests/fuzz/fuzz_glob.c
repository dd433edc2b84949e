/* fuzz_glob.c: globs of include and exclude against a matcher that tries
 * everything.
 *
 *   input: {length of the glob}, glob, key
 *
 * What glob_check takes matches exactly the keys that the plain matcher finds;
 * a key with a backslash before each byte is a glob that matches that key
 * alone.
 */
#include "agent/rules/filter.h"
#include "tests/fuzz/fuzz.h"

#define GLOB_BYTES ((size_t)24)
#define KEY_BYTES ((size_t)32)

/* ---- the plain matcher: as filter.h has the grammar ---------------------- */

/* One member of a set, and behind it. */
static uint8_t member(const char **p)
{
	*p += **p == '\\';
	return (uint8_t)*(*p)++;
}

/* `p` stands behind the '[', and behind the ']' in the end. */
static bool in_set(const char **p, uint8_t byte)
{
	bool not = **p == '!', in = false, first = true;

	*p += not;
	for (; **p != ']' || first; first = false) {
		uint8_t low = member(p), high = low;

		if (**p == '-' && (*p)[1] != ']') {
			(*p)++;
			high = member(p);
		}
		in |= low <= byte && byte <= high;
	}
	(*p)++;
	return byte != '/' && in != not;
}

struct plain {
	const char *glob;
	struct slice key;
	/* What is known not to match, so that it stays quick. */
	bool failed[GLOB_BYTES + 1][KEY_BYTES + 1];
};

static bool plain_match(struct plain *m, const char *g, size_t i);

/* A wildcard that takes any number of bytes, slashes too where it is `deep`. */
static bool any_number(struct plain *m, const char *behind, size_t i, bool deep)
{
	while (!plain_match(m, behind, i)) {
		if (i == m->key.n || (!deep && m->key.p[i] == '/')) {
			return false;
		}
		i++;
	}
	return true;
}

static bool try_here(struct plain *m, const char *g, size_t i)
{
	bool more = i < m->key.n;
	uint8_t byte = more ? m->key.p[i] : 0;

	switch (*g) {
	case '\0':
		return !more;
	case '*':
		return g[1] == '*' ? any_number(m, g + 2, i, true)
				   : any_number(m, g + 1, i, false);
	case '?':
		return more && byte != '/' && plain_match(m, g + 1, i + 1);
	case '[':
		g++;
		return in_set(&g, byte) && more && plain_match(m, g, i + 1);
	case '\\':
		g++;
		break;
	default:
		break;
	}
	return more && (uint8_t)*g == byte && plain_match(m, g + 1, i + 1);
}

static bool plain_match(struct plain *m, const char *g, size_t i)
{
	bool *failed = &m->failed[g - m->glob][i];

	if (*failed) {
		return false;
	}
	*failed = !try_here(m, g, i);
	return !*failed;
}

/* ---- the two of them ----------------------------------------------------- */

static void check_escaped(struct slice key)
{
	char glob[2 * KEY_BYTES + 3];
	size_t n = 0;

	for (size_t i = 0; i < key.n; i++) {
		if (key.p[i] == '\0') {
			return; /* no glob has one */
		}
		if (i > 0) {
			glob[n++] = '\\';
		}
		glob[n++] = (char)key.p[i];
	}
	glob[n] = '\0';
	if (key.n == 0 || key.p[0] != '/') {
		return;
	}
	FUZZ_CHECK(glob_check(glob, NULL) == KV_OK);
	FUZZ_CHECK(glob_match(glob, key));
	FUZZ_CHECK(!glob_match(glob, slice_of(key.p, key.n - 1)));
	glob[n++] = '?';
	glob[n] = '\0';
	FUZZ_CHECK(!glob_match(glob, key));
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	struct slice in = slice_of(p, n);
	struct slice text = fuzz_bytes(&in, fuzz_byte(&in) % GLOB_BYTES);
	struct slice key = fuzz_bytes(&in, KEY_BYTES);
	char glob[GLOB_BYTES + 1] = "";
	struct plain plain = {.glob = glob, .key = key};

	if (text.n > 0) {
		memcpy(glob, text.p, text.n);
	}
	if (glob_check(glob, NULL) == KV_OK) {
		FUZZ_CHECK(glob_match(glob, key) ==
			   plain_match(&plain, glob, 0));
	} else {
		(void)(glob_match(glob, key) && true);
	}
	check_escaped(key);
	return 0;
}
