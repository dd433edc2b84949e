/* conf_route.c: sets the settings of a route from texts, as they come from the
 * file or the command line, and compares two routes. */
#include "conf/conf.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "conf/glob.h"
#include "conf/settings.h"
#include "store/base/text/decimal.h"
#include "store/base/text/duration.h"
#include "store/base/text/no_scheme.h"
#include "store/base/text/shown.h"

static const char *const levels[] = {"debug", "info", "warn", "error", NULL};
static const char *const formats[] = {"text", "json", NULL};

void conf_route_init(struct conf_route *r)
{
	*r = (struct conf_route){0};
}

static void list_clear(char **list, size_t n)
{
	size_t i;

	for (i = 0; i < n; i++) {
		kv_free(list[i]);
	}
	kv_free(list);
}

void conf_route_clear(struct conf_route *r)
{
	kv_free(r->name);
	kv_free(r->source);
	kv_free(r->target);
	kv_free(r->meta_prefix);
	list_clear(r->include, r->n_include);
	list_clear(r->exclude, r->n_exclude);
	conf_route_init(r);
}

static char **list_copy(char *const *list, size_t n)
{
	char **copy = n == 0 ? NULL : kv_calloc(n, sizeof(char *));

	for (size_t i = 0; i < n; i++) {
		copy[i] = kv_strdup(list[i]);
	}
	return copy;
}

/* Copies a text that may be missing. */
static char *text_copy(const char *text)
{
	return text == NULL ? NULL : kv_strdup(text);
}

void conf_route_copy(const struct conf_route *r, struct conf_route *out)
{
	*out = *r;
	out->name = text_copy(r->name);
	out->source = text_copy(r->source);
	out->target = text_copy(r->target);
	out->meta_prefix = text_copy(r->meta_prefix);
	out->include = list_copy(r->include, r->n_include);
	out->exclude = list_copy(r->exclude, r->n_exclude);
}

void conf_route_reverse(const struct conf_route *r, struct conf_route *out)
{
	char *source;

	conf_route_copy(r, out);
	kv_free(out->name);
	out->name = kv_asprintf("%s-back", r->name);
	source = out->source;
	out->source = out->target;
	out->target = source;
	out->variables[0] = r->variables[1];
	out->variables[1] = r->variables[0];
	if (out->conflict != CONF_STOP) {
		out->conflict = CONF_SOURCE_WINS;
	}
	out->delete_policy = CONF_DELETE_OWNED;
	out->cut = CONF_CUT_NO;
	out->way_back = true;
}

static bool text_eq(const char *a, const char *b)
{
	return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

static bool same_globs(const struct conf_route *a, const struct conf_route *b,
		       const struct conf_setting *s)
{
	size_t n, n_b;
	char *const *globs = conf_globs(a, s, &n);
	char *const *others = conf_globs(b, s, &n_b);

	return globs_eq(globs, n, others, n_b);
}

/* Do the two routes have the same value for this setting? */
static bool same_setting(const struct conf_route *a, const struct conf_route *b,
			 const struct conf_setting *s)
{
	const void *at_a = (const char *)a + s->offset;
	const void *at_b = (const char *)b + s->offset;
	const struct conf_max_delete *x = at_a, *y = at_b;

	switch (s->kind) {
	case CONF_TEXT:
	case CONF_URI:
	case CONF_PREFIX:
		return text_eq(*(char *const *)at_a, *(char *const *)at_b);
	case CONF_MAX_DELETE:
		return x->kind == y->kind && x->n == y->n;
	case CONF_BYTE_RATE:
	case CONF_KEY_RATE:
	case CONF_TIME:
	case CONF_KEEP_TIME:
		return memcmp(at_a, at_b, sizeof(uint64_t)) == 0;
	case CONF_GLOBS:
		return same_globs(a, b, s);
	case CONF_CHOICE:
	case CONF_LEASE_TIME:
		break;
	}
	return memcmp(at_a, at_b, sizeof(unsigned)) == 0;
}

bool conf_route_eq(const struct conf_route *a, const struct conf_route *b)
{
	const struct conf_setting *s = conf_settings;

	while (s->key != NULL &&
	       ((s->flags & CONF_LIVE) != 0 || same_setting(a, b, s))) {
		s++;
	}
	return s->key == NULL && a->has_delete == b->has_delete &&
	       a->ha_ttl_ms == b->ha_ttl_ms;
}

/* Adds to the text, and frees the old one. */
static char *with_line(char *text, const char *key, const char *value)
{
	char *longer = kv_asprintf("%s%s=%s\n", text, key, value);

	kv_free(text);
	return longer;
}

static char *with_setting(char *text, const struct conf_route *r,
			  const struct conf_setting *s)
{
	const void *at = (const char *)r + s->offset;
	const struct conf_max_delete *max = at;
	char *const *globs;
	char number[48] = "";
	size_t n;

	switch (s->kind) {
	case CONF_TEXT:
	case CONF_URI:
	case CONF_PREFIX:
		return with_line(text, s->key, *(char *const *)at);
	case CONF_GLOBS:
		globs = conf_globs(r, s, &n);
		for (size_t i = 0; i < n; i++) {
			text = with_line(text, s->key, globs[i]);
		}
		return text;
	case CONF_CHOICE:
		return with_line(text, s->key, conf_word(r, s));
	case CONF_MAX_DELETE:
		(void)snprintf(number, sizeof number, "%d %" PRIu64,
			       (int)max->kind, (uint64_t)max->n);
		break;
	case CONF_LEASE_TIME:
		(void)snprintf(number, sizeof number, "%u",
			       *(const unsigned *)at);
		break;
	case CONF_BYTE_RATE:
	case CONF_KEY_RATE:
	case CONF_TIME:
	case CONF_KEEP_TIME:
		(void)snprintf(number, sizeof number, "%" PRIu64,
			       *(const uint64_t *)at);
		break;
	}
	return with_line(text, s->key, number);
}

char *conf_route_describe(const struct conf_route *r)
{
	const struct conf_route defaults = {0};
	char *text = kv_asprintf("ttl=%" PRIu32 "\n", r->ha_ttl_ms);

	for (const struct conf_setting *s = conf_settings; s->key != NULL;
	     s++) {
		if ((s->flags & CONF_REQUIRED) == 0 &&
		    !same_setting(r, &defaults, s)) {
			text = with_setting(text, r, s);
		}
	}
	return text;
}

static void copy_value(struct conf_route *to, const struct conf_route *from,
		       const struct conf_setting *s)
{
	size_t n = s->kind == CONF_CHOICE ? sizeof(unsigned) : sizeof(uint64_t);

	PRE(s->kind == CONF_CHOICE || s->kind == CONF_BYTE_RATE ||
	    s->kind == CONF_KEY_RATE || s->kind == CONF_TIME ||
	    s->kind == CONF_KEEP_TIME);
	memcpy((char *)to + s->offset, (const char *)from + s->offset, n);
}

bool conf_route_take_live(struct conf_route *r, struct conf_route *file,
			  const struct conf_route *fresh)
{
	bool changed = false;

	for (const struct conf_setting *s = conf_settings; s->key != NULL;
	     s++) {
		if ((s->flags & CONF_LIVE) == 0 ||
		    same_setting(file, fresh, s)) {
			continue;
		}
		changed = changed || !same_setting(r, fresh, s);
		copy_value(r, fresh, s);
		copy_value(file, fresh, s);
	}
	r->ha_priority = fresh->ha_priority;
	file->ha_priority = fresh->ha_priority;
	return changed;
}

/* YAML has other words for `yes` and `no`, and programs that write a file
 * again, such as helm, use them. */
static const char *plain_yes_no(const char *text)
{
	static const char *const words[] = {"no",  "false", "off",
					    "yes", "true",  "on"};

	for (size_t i = 0; i < KV_COUNT(words); i++) {
		if (strcasecmp(text, words[i]) == 0) {
			return words[i / 3 * 3];
		}
	}
	return text;
}

/* Finds the index of `text` in `choices`. The error lists the choices. */
static int choose(const char *name, const char *text,
		  const char *const *choices, unsigned *out, struct kv_err *err)
{
	char names[128] = "";
	char word[SHOWN_MAX];
	unsigned i;

	if (strcmp(choices[0], "no") == 0) {
		text = plain_yes_no(text);
	}
	for (i = 0; choices[i] != NULL; i++) {
		if (strcasecmp(choices[i], text) == 0) {
			*out = i;
			return KV_OK;
		}
		(void)strncat(names, i == 0 ? "" : ", ",
			      sizeof(names) - strlen(names) - 1);
		(void)strncat(names, choices[i],
			      sizeof(names) - strlen(names) - 1);
	}
	return kv_fail(err, KV_BAD_ARGUMENT, "%s: %s, expected one of %s", name,
		       shown_word(text, word), names);
}

static int set_max_delete(struct conf_max_delete *out, const char *name,
			  const char *text, struct kv_err *err)
{
	size_t n = strlen(text);
	bool percent = n > 0 && text[n - 1] == '%';
	char word[SHOWN_MAX];
	uint64_t count;

	if (!decimal_parse(slice_of(text, percent ? n - 1 : n), &count) ||
	    (percent && count > 100)) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s: %s, expected a number of keys, or 0%% to "
			       "100%% (100%% never holds deletes)",
			       name, shown_word(text, word));
	}
	out->kind = percent ? CONF_FUSE_PERCENT : CONF_FUSE_COUNT;
	out->n = count;
	return KV_OK;
}

/* 2M, 2MB, 2Mi and 2MiB are the same. */
static int set_max_bytes(uint64_t *out, const char *name, const char *text,
			 struct kv_err *err)
{
	static const char powers[] = "kKmMgG";
	size_t n = strspn(text, "0123456789");
	const char *unit = text + n + (text[n] == ' ');
	const char *power = *unit == '\0' ? NULL : strchr(powers, *unit);
	unsigned shift = 0;
	char word[SHOWN_MAX];
	uint64_t count;
	bool known_unit;

	if (power != NULL) {
		shift = 10 * (1 + (unsigned)(power - powers) / 2);
		unit += unit[1] == 'i' ? 2 : 1;
	}
	known_unit = *unit == '\0' || strcasecmp(unit, "B") == 0;
	if (!known_unit || !decimal_parse(slice_of(text, n), &count) ||
	    count == 0 || count > CONF_MAX_BYTES_MAX >> shift) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s: %s, expected bytes per second, above 0, "
			       "such as 800000, 500k, 2M or 1G",
			       name, shown_word(text, word));
	}
	*out = count << shift;
	return KV_OK;
}

static int set_count(uint64_t *out, const char *name, const char *text,
		     struct kv_err *err)
{
	char word[SHOWN_MAX];
	uint64_t count;

	if (!decimal_parse(slice_str(text), &count) ||
	    !IN(1, count, CONF_MAX_WRITES_MAX)) {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "%s: %s, expected a number of keys per second, above 0",
		    name, shown_word(text, word));
	}
	*out = count;
	return KV_OK;
}

static int set_time(uint64_t *out, const char *name, const char *text,
		    struct kv_err *err)
{
	static const struct duration_bounds bounds = {
	    .min_ms = CONF_VERIFY_EVERY_MIN_MS,
	    .max_ms = CONF_VERIFY_EVERY_MAX_MS};

	return duration_parse(name, text, &bounds, out, err);
}

/* A plain number is refused: 30 would be seconds where days are meant. */
static int set_keep_time(uint64_t *out, const char *name, const char *text,
			 struct kv_err *err)
{
	static const struct duration_bounds bounds = {
	    .min_ms = CONF_KEEP_MIN_MS, .max_ms = CONF_KEEP_MAX_MS};
	bool has_unit = text[strspn(text, "0123456789.")] != '\0';
	char word[SHOWN_MAX];

	if (strcmp(plain_yes_no(text), "no") == 0) {
		*out = CONF_KEEP_OFF;
		return KV_OK;
	}
	if (has_unit &&
	    duration_parse(name, text, &bounds, out, err) == KV_OK) {
		return KV_OK;
	}
	return kv_fail(err, KV_BAD_ARGUMENT,
		       "%s: %s, expected off, or a time from 1s to 3650d with "
		       "its unit, such as 30d",
		       name, shown_word(text, word));
}

static int set_lease_ttl(unsigned *out, const char *name, const char *text,
			 struct kv_err *err)
{
	static const struct duration_bounds bounds = {
	    .min_ms = CONF_LEASE_TTL_MIN * 1000,
	    .max_ms = CONF_LEASE_TTL_MAX * 1000,
	    .whole_s = true};
	uint64_t ms;
	int status = duration_parse(name, text, &bounds, &ms, err);

	if (status == KV_OK) {
		*out = (unsigned)(ms / 1000);
	}
	return status;
}

static int set_string(char **out, const char *name, const char *text,
		      struct kv_err *err)
{
	if (text[0] == '\0') {
		return kv_fail(err, KV_BAD_ARGUMENT, "%s: must not be empty",
			       name);
	}
	kv_free(*out);
	*out = kv_strdup(text);
	return KV_OK;
}

/* A name goes into log lines and labels: no control characters. */
static int set_name(char **out, const char *name, const char *text,
		    struct kv_err *err)
{
	const char *p;

	if (strlen(text) > CONF_NAME_MAX) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s: must not be longer than %d bytes", name,
			       CONF_NAME_MAX);
	}
	for (p = text; *p != '\0'; p++) {
		if ((unsigned char)*p < 0x20 || *p == 0x7f) {
			return kv_fail(
			    err, KV_BAD_ARGUMENT,
			    "%s: must not contain control characters", name);
		}
	}
	return set_string(out, name, text, err);
}

/* Only the scheme is checked here. The store checks the rest. */
static int set_uri(char **out, const char *name, const char *text,
		   struct kv_err *err)
{
	size_t n = strspn(text, "abcdefghijklmnopqrstuvwxyz"
				"ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+.-");

	if (n == 0 || text[n] != ':') {
		return no_scheme_fail(name, text, err);
	}
	return set_string(out, name, text, err);
}

static int add_glob(char ***list, size_t *n, const char *name, const char *text,
		    struct kv_err *err)
{
	int status = strcmp(name, "exclude") == 0
			 ? glob_check_exclude(text, err)
			 : glob_check(text, err);

	if (status != KV_OK) {
		(void)kv_wrap(err, "%s", name);
		return status;
	}
	*list = kv_realloc(*list, (*n + 1) * sizeof(char *));
	(*list)[(*n)++] = kv_strdup(text);
	return KV_OK;
}

/* Takes only names that every kind of store can hold. */
static int set_prefix(char **at, const char *name, const char *text,
		      struct kv_err *err)
{
	static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
				      "abcdefghijklmnopqrstuvwxyz0123456789._-";
	const char *p = text;

	while (*p == '/' && strspn(p + 1, letters) > strspn(p + 1, ".")) {
		p += 1 + strspn(p + 1, letters);
	}
	if (p == text || *p != '\0' || p - text > CONF_META_MAX) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s: expected a prefix such as /app/.kvmirror, "
			       "of at most %d letters, digits and ._-/ and "
			       "without a slash at the end",
			       name, CONF_META_MAX);
	}
	kv_free(*at);
	*at = kv_strdup(text);
	return KV_OK;
}

int conf_route_set(struct conf_route *r, const char *name, const char *text,
		   struct kv_err *err)
{
	const struct conf_setting *s = conf_setting_find(name);
	void *at = s == NULL ? NULL : (char *)r + s->offset;

	PRE(r != NULL && name != NULL && text != NULL);
	if (s == NULL) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s: no such route setting", name);
	}
	switch (s->kind) {
	case CONF_TEXT:
		return set_name(at, name, text, err);
	case CONF_URI:
		return set_uri(at, name, text, err);
	case CONF_PREFIX:
		return set_prefix(at, name, text, err);
	case CONF_MAX_DELETE:
		return set_max_delete(at, name, text, err);
	case CONF_BYTE_RATE:
		return set_max_bytes(at, name, text, err);
	case CONF_KEY_RATE:
		return set_count(at, name, text, err);
	case CONF_TIME:
		return set_time(at, name, text, err);
	case CONF_KEEP_TIME:
		return set_keep_time(at, name, text, err);
	case CONF_LEASE_TIME:
		return set_lease_ttl(at, name, text, err);
	case CONF_GLOBS:
		return add_glob(at, (void *)((char *)r + s->count), name, text,
				err);
	case CONF_CHOICE:
		break;
	}
	r->has_delete = r->has_delete || at == &r->delete_policy;
	return choose(name, text, s->words, at, err);
}

int conf_log_level(const char *text, enum log_level *out, struct kv_err *err)
{
	unsigned i = 0;
	int status = choose("log level",
			    strcasecmp(text, "warning") == 0 ? "warn" : text,
			    levels, &i, err);

	*out = status == KV_OK ? i : *out;
	return status;
}

int conf_log_format(const char *text, enum log_format *out, struct kv_err *err)
{
	unsigned i = 0;
	int status = choose("log format", text, formats, &i, err);

	*out = status == KV_OK ? i : *out;
	return status;
}
