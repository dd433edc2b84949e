/* fuzz_uri.c: URIs out of any text.
 *
 *   input: {0}, text --uri_parse--> parts --> another URI of the same parts
 *          {1 or 2}, a password, where people put one --> no error repeats it
 */
#include "store/uri.h"

#include "tests/fuzz/fuzz.h"

/* ---- there and back ------------------------------------------------------ */

struct text {
	char p[8192];
	size_t n;
};

static void add(struct text *t, const char *s)
{
	size_t n = strlen(s);

	FUZZ_CHECK(t->n + n < sizeof t->p);
	memcpy(t->p + t->n, s, n + 1);
	t->n += n;
}

static void add_escaped(struct text *t, const char *s, size_t n)
{
	char code[4];

	for (size_t i = 0; i < n; i++) {
		(void)snprintf(code, sizeof code, "%%%02x", (uint8_t)s[i]);
		add(t, code);
	}
}

static void write_uri(struct text *t, const struct uri *u)
{
	add(t, u->scheme);
	add(t, u->path != NULL ? ":" : "://");
	for (size_t i = 0; i < u->n_endpoints; i++) {
		add(t, i == 0 ? "" : ",");
		add(t, u->endpoints[i]);
	}
	if (u->path != NULL) {
		add_escaped(t, u->path, strlen(u->path));
	}
	add(t, "?prefix=");
	add_escaped(t, u->prefix, u->prefix_n);
	for (size_t i = 0; i < u->n_options; i++) {
		add(t, "&");
		add(t, u->options[i].name);
		add(t, "=");
		add_escaped(t, u->options[i].value,
			    strlen(u->options[i].value));
	}
}

static bool same(const char *a, const char *b)
{
	return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

static void check_same(const struct uri *a, const struct uri *b)
{
	FUZZ_CHECK(same(a->scheme, b->scheme) && same(a->path, b->path));
	FUZZ_CHECK(slice_eq(slice_of(a->prefix, a->prefix_n),
			    slice_of(b->prefix, b->prefix_n)));
	FUZZ_CHECK(a->n_endpoints == b->n_endpoints);
	for (size_t i = 0; i < a->n_endpoints; i++) {
		FUZZ_CHECK(same(a->endpoints[i], b->endpoints[i]));
	}
	FUZZ_CHECK(a->n_options == b->n_options);
	for (size_t i = 0; i < a->n_options; i++) {
		FUZZ_CHECK(same(a->options[i].name, b->options[i].name));
		FUZZ_CHECK(same(a->options[i].value, b->options[i].value));
	}
}

static void any_text(const char *text)
{
	static struct text again;
	struct uri *u, *v;
	struct kv_err err = {0};
	int rv = uri_parse(text, &u, &err);

	FUZZ_CHECK(rv == KV_OK || rv == KV_BAD_ARGUMENT);
	if (rv != KV_OK) {
		FUZZ_CHECK(u == NULL && err.text[0] != '\0');
		return;
	}
	FUZZ_CHECK(u->prefix_n == 0 ||
		   (u->prefix[0] == '/' && u->prefix[u->prefix_n - 1] != '/'));
	FUZZ_CHECK((u->path == NULL) == (u->n_endpoints > 0));
	again.n = 0;
	write_uri(&again, u);
	FUZZ_CHECK(uri_parse(again.p, &v, &err) == KV_OK);
	check_same(u, v);
	uri_free(u);
	uri_free(v);
}

/* ---- passwords ----------------------------------------------------------- */

/* The text stands between two sentinels, neither of which may come back. */
static void check_silent(const char *before, const char *text,
			 const char *behind)
{
	char *whole = kv_asprintf("%sZ%sQ%s", before, text, behind);
	struct uri *u;
	struct kv_err err = {0};

	FUZZ_CHECK(whole != NULL);
	if (strpbrk(text, "ZQ") != NULL) {
		kv_free(whole);
		return;
	}
	if (uri_parse(whole, &u, &err) != KV_OK) {
		FUZZ_CHECK(strchr(err.text, 'Z') == NULL);
		FUZZ_CHECK(strchr(err.text, 'Q') == NULL);
	}
	uri_free(u);
	kv_free(whole);
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	struct slice in = slice_of(p, n);
	unsigned what = fuzz_byte(&in) % 3;
	char *text = fuzz_text(&in, 1024);

	if (what == 0) {
		any_text(text);
	} else if (what == 1) {
		check_silent("consul://user:", text, "@host:8500/app");
	} else {
		check_silent("etcd://host:2379/app?password=", text, "&user=x");
	}
	free(text);
	return 0;
}
