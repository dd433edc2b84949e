/* shape.c: reads the lists of extensions, and applies a source's options to
 * names and values. */
#include "store/dir/shape.h"

#include "store/base/text/file_encoding.h"

static const struct {
	const char *option;
	struct extension extension;
} formats[] = {
    {"yaml", {".yaml", true, DOCUMENT_YAML}},
    {"yaml", {".yml", true, DOCUMENT_YAML}},
    {"json", {".json", true, DOCUMENT_JSON}},
    {"properties", {".properties", true, DOCUMENT_PROPERTIES}},
    {"env", {".env", true, DOCUMENT_ENV}},
    {"env", {"", true, DOCUMENT_ENV}},
};

static const struct extension *find(const struct shape *s, struct slice text)
{
	for (size_t i = 0; i < s->n_extensions; i++) {
		if (slice_eq(text, slice_str(s->extensions[i].text))) {
			return &s->extensions[i];
		}
	}
	return NULL;
}

/* The first mention of an extension counts. */
static int add(struct shape *s, const struct extension *x, struct kv_err *err)
{
	if (find(s, slice_str(x->text)) != NULL) {
		return KV_OK;
	}
	if (s->n_extensions == SHAPE_EXTENSIONS_MAX) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "dir: options strip and expand may name at most "
			       "%d extensions",
			       SHAPE_EXTENSIONS_MAX);
	}
	s->extensions[s->n_extensions++] = *x;
	return KV_OK;
}

static int add_expanded(struct shape *s, struct slice word, struct kv_err *err)
{
	char shown[SLICE_PRINT_MAX];
	bool is_known = false;
	int rv = KV_OK;

	for (size_t i = 0; rv == KV_OK && i < KV_COUNT(formats); i++) {
		if (slice_eq(word, slice_str(formats[i].option))) {
			is_known = true;
			rv = add(s, &formats[i].extension, err);
		}
	}
	if (!is_known) {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "dir: option expand: \"%s\" is not a format; use yaml (for "
		    ".yaml and .yml), json, properties or env, separated by "
		    "commas",
		    slice_print(word, shown, sizeof shown));
	}
	return rv;
}

/* `word` is part of a string. */
static int add_stripped(struct shape *s, struct slice word, struct kv_err *err)
{
	struct extension x = {.text = "."};
	char shown[SLICE_PRINT_MAX];
	size_t dot = slice_starts(word, slice_str(".")) ? 1 : 0;
	const char *text = (const char *)word.p + dot;
	size_t n = word.n - dot;

	if (!IN(1, n, SHAPE_EXTENSION_BYTES) || strcspn(text, "./%*; ") < n) {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "dir: option strip: \"%s\" is not an extension of up to %d "
		    "bytes; write strip=txt,conf, for example",
		    slice_print(word, shown, sizeof shown),
		    SHAPE_EXTENSION_BYTES);
	}
	memcpy(x.text + 1, text, n);
	return add(s, &x, err);
}

static int add_each(struct shape *s, const char *list,
		    int (*add_word)(struct shape *, struct slice,
				    struct kv_err *),
		    struct kv_err *err)
{
	int rv = KV_OK;

	while (rv == KV_OK && list != NULL) {
		size_t n = strcspn(list, ",");

		rv = add_word(s, slice_of(list, n), err);
		list = list[n] == ',' ? list + n + 1 : NULL;
	}
	return rv;
}

int shape_set_extensions(struct shape *s, const char *strip, const char *expand,
			 struct kv_err *err)
{
	int rv = add_each(s, expand, add_expanded, err);

	return rv == KV_OK ? add_each(s, strip, add_stripped, err) : rv;
}

bool shape_is_plain(const struct shape *s)
{
	return !s->trims && !s->skips_hidden && s->n_extensions == 0;
}

/* Is the name or path that of a file .env or .env.SOMETHING, but not one such
 * as .env.json? */
static bool is_dot_env(struct slice name)
{
	const uint8_t *slash = memrchr(name.p, '/', name.n);
	enum document_format format;

	if (slash != NULL) {
		name =
		    slice_of(slash + 1, name.n - (size_t)(slash + 1 - name.p));
	}
	if (!slice_eq(name, slice_str(".env")) &&
	    !slice_starts(name, slice_str(".env."))) {
		return false;
	}
	return document_named(name, &format) && format == DOCUMENT_ENV;
}

const struct extension *shape_extension_of(const struct shape *s,
					   struct slice name)
{
	const uint8_t *dot = name.n == 0 ? NULL : memrchr(name.p, '.', name.n);
	const struct extension *x = NULL;

	if (dot == NULL) {
		return NULL;
	}
	/* ".conf" is a hidden file without an extension. */
	if (dot != name.p && dot[-1] != '/') {
		x = find(s, slice_of(dot, name.n - (size_t)(dot - name.p)));
	}
	if (x != NULL) {
		return x;
	}
	x = find(s, slice_str(""));
	return x != NULL && is_dot_env(name) ? x : NULL;
}

bool shape_can_have(const struct shape *s, struct slice stem,
		    const struct extension *x)
{
	return x->text[0] != '\0' || shape_extension_of(s, stem) == x;
}

struct slice shape_stem(const struct shape *s, struct slice name)
{
	const struct extension *x = shape_extension_of(s, name);

	return x == NULL ? name : slice_of(name.p, name.n - strlen(x->text));
}

bool shape_file_name(struct slice stem, const struct extension *x,
		     char name[NAME_MAX + 1])
{
	uint8_t segment[NAME_MAX + sizeof x->text];

	if (x == NULL) {
		return name_of_segment(stem, name);
	}
	if (!IN(1, stem.n, NAME_MAX)) {
		return false;
	}
	memcpy(segment, stem.p, stem.n);
	memcpy(segment + stem.n, x->text, sizeof x->text);
	return name_of_segment(slice_of(segment, stem.n + strlen(x->text)),
			       name);
}

static bool ends_with(struct slice s, uint8_t byte)
{
	return s.n > 0 && s.p[s.n - 1] == byte;
}

struct slice shape_value(const struct shape *s, struct slice content)
{
	if (!s->trims) {
		return content;
	}
	content = encoding_skip_bom(content);
	if (ends_with(content, '\n')) {
		content.n--;
		if (ends_with(content, '\r')) {
			content.n--;
		}
	}
	return content;
}
