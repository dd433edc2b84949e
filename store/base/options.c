/* options.c: gets and checks the values of options.
 *
 *   name=value of the URI, or the default
 *     --> env:, file: and cred: are replaced --> text --> number, yes or no
 */
#include "store/base/options.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "store/base/text/decimal.h"
#include "store/base/text/duration.h"
#include "store/base/text/file_encoding.h"
#include "store/base/text/relative_path.h"
#include "store/base/text/shown.h"

#define FILE_MAX ((size_t)64 * 1024) /* the largest file for a value */

static const struct option_row *find_row(const struct option_row *rows,
					 const char *name)
{
	for (; rows != NULL && rows->name != NULL; rows++) {
		if (strcmp(rows->name, name) == 0) {
			return rows;
		}
	}
	return NULL;
}

static const char *find_given(const struct option_value *given, size_t n,
			      const char *name)
{
	size_t i;

	for (i = 0; i < n; i++) {
		if (strcmp(given[i].name, name) == 0) {
			return given[i].value;
		}
	}
	return NULL;
}

const char *option_chosen(const struct option_row *rows,
			  const struct option_value *given, size_t n,
			  const char *name)
{
	const struct option_row *row = find_row(rows, name);
	const char *value = find_given(given, n, name);

	return value != NULL && row != NULL && row->initial != NULL &&
		       strcmp(value, row->initial) == 0
		   ? NULL
		   : value;
}

static bool is_reference(const char *value)
{
	return strncmp(value, "env:", 4) == 0 ||
	       strncmp(value, "file:", 5) == 0 ||
	       strncmp(value, "cred:", 5) == 0;
}

static bool is_credential_name(const char *name)
{
	return name[0] != '\0' && strchr(name, '/') == NULL;
}

static bool defers_reading;

void options_defer_reading(bool on)
{
	defers_reading = on;
}

bool option_is_for_a_service(const char *value)
{
	return strncmp(value, "cred:", 5) == 0 &&
	       is_credential_name(value + 5) &&
	       getenv("CREDENTIALS_DIRECTORY") == NULL;
}

int option_file(const char *name, const char *value, char **path,
		struct kv_err *err)
{
	const char *folder = getenv("CREDENTIALS_DIRECTORY");

	*path = NULL;
	if (strncmp(value, "file:", 5) == 0) {
		*path = kv_strdup(value + 5);
	} else if (strncmp(value, "cred:", 5) != 0) {
		return KV_OK;
	} else if (!is_credential_name(value + 5)) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "option %s: cred: takes the name of a "
			       "credential, without a '/'",
			       name);
	} else if (folder == NULL) {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "option %s: there are no credentials: systemd passes them "
		    "only to a service with LoadCredential=. In a shell, put "
		    "CREDENTIALS_DIRECTORY=DIR before the command, where the "
		    "file DIR/%s has the secret",
		    name, value + 5);
	} else {
		*path = kv_asprintf("%s/%s", folder, value + 5);
	}
	return *path != NULL ? KV_OK
			     : kv_fail(err, KV_NO_MEMORY,
				       "option %s: out of memory", name);
}

/* Reads up to `cap` bytes. Returns their number, or -1 with errno. */
static ssize_t read_up_to(int fd, char *buf, size_t cap)
{
	size_t n = 0;
	ssize_t got;

	while (n < cap) {
		got = read(fd, buf + n, cap - n);
		if (got < 0 && errno == EINTR) {
			continue;
		}
		if (got < 0) {
			return -1;
		}
		if (got == 0) {
			break;
		}
		n += (size_t)got;
	}
	return (ssize_t)n;
}

/* Checks the result of read_up_to(), and makes a string of the text. */
static int take_text(const char *name, const char *path, char *text, ssize_t n,
		     struct kv_err *err)
{
	if (n < 0) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "option %s: cannot read %s: %s", name,
			       shown_path(path), strerror(errno));
	}
	if ((size_t)n == FILE_MAX) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "option %s: %s is larger than %zu bytes; use a "
			       "file that contains only the value",
			       name, shown_path(path), FILE_MAX - 1);
	}
	if (encoding_make_string(text, (size_t)n, err) != KV_OK) {
		return kv_wrap(err, "option %s: %s", name, shown_path(path));
	}
	return KV_OK;
}

static int fail_to_open(const char *name, const char *path, int errnum,
			struct kv_err *err)
{
	bool is_shown = shown_path(path) == path;

	(void)kv_fail(err, KV_BAD_ARGUMENT, "option %s: cannot open %s: %s",
		      name, is_shown ? path : "its file", strerror(errnum));
	relative_path_explain(path, err);
	return KV_BAD_ARGUMENT;
}

/* The length of a file's text without the end of its last line, and without the
 * blank lines after it. Spaces within that line may be part of a password. */
static size_t length_of_value(const char *text, size_t n)
{
	size_t end = n;
	const char *line_end;

	while (end > 0 && strchr(" \t\r\n", text[end - 1]) != NULL) {
		end--;
	}
	line_end = memchr(text + end, '\n', n - end);
	if (line_end == NULL) {
		return n;
	}
	if (line_end > text && line_end[-1] == '\r') {
		line_end--;
	}
	return (size_t)(line_end - text);
}

static int read_file(const char *name, const char *path, char **out,
		     struct kv_err *err)
{
	char *text;
	ssize_t n;
	int fd, rv;

	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0) {
		return fail_to_open(name, path, errno, err);
	}
	text = kv_malloc(FILE_MAX + 1);
	if (text == NULL) {
		rv = kv_fail(err, KV_NO_MEMORY, "option %s: out of memory",
			     name);
		goto out_fd;
	}
	n = read_up_to(fd, text, FILE_MAX);
	rv = take_text(name, path, text, n, err);
	if (rv != KV_OK) {
		kv_free(text);
		goto out_fd;
	}
	text[length_of_value(text, strlen(text))] = '\0';
	*out = text;
out_fd:
	(void)close(fd);
	return rv;
}

int option_resolve(const char *name, const char *value, char **out,
		   struct kv_err *err)
{
	char *path;
	int rv = option_file(name, value, &path, err);

	if (rv != KV_OK) {
		return rv;
	}
	if (path != NULL) {
		rv = read_file(name, path, out, err);
		kv_free(path);
		return rv;
	}
	if (strncmp(value, "env:", 4) == 0) {
		const char *text = getenv(value + 4);

		/* Do not repeat the name: somebody may have written the secret
		 * itself there. */
		if (text == NULL) {
			return kv_fail_tagged(
			    err, KV_BAD_ARGUMENT, KV_TAG_VARIABLE,
			    "option %s: the environment variable is not set",
			    name);
		}
		value = text;
	}
	*out = kv_strdup(value);
	if (*out == NULL) {
		return kv_fail(err, KV_NO_MEMORY, "option %s: out of memory",
			       name);
	}
	return KV_OK;
}

/* The value of an option for a certificate or key is the name of its file. So
 * `file:` before it is an understandable mistake. Does this file hold PEM, and
 * not the name of another file? */
static bool contains_pem(const char *path)
{
	static const char begins[] = "-----BEGIN ";
	char text[4096];
	ssize_t n = -1;
	int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd >= 0) {
		n = read_up_to(fd, text, sizeof text);
		(void)close(fd);
	}
	return n > 0 &&
	       memmem(text, (size_t)n, begins, sizeof begins - 1) != NULL;
}

static int resolve(const struct option_row *row, const char *value, char **out,
		   struct kv_err *err)
{
	char *path = NULL;
	int rv = row->type == OPTION_PEM
		     ? option_file(row->name, value, &path, err)
		     : KV_OK;

	if (rv != KV_OK) {
		return rv;
	}
	if (path != NULL && contains_pem(path)) {
		*out = path;
		return KV_OK;
	}
	kv_free(path);
	return option_resolve(row->name, value, out, err);
}

int option_text(const struct option_row *rows, const struct option_value *given,
		size_t n, const char *name, char **out, struct kv_err *err)
{
	const struct option_row *row = find_row(rows, name);
	const char *value = find_given(given, n, name);

	PRE(row != NULL);
	*out = NULL;
	if (value != NULL) {
		return resolve(row, value, out, err);
	}
	if (row->initial == NULL) {
		return KV_OK;
	}
	*out = kv_strdup(row->initial);
	if (*out == NULL) {
		return kv_fail(err, KV_NO_MEMORY, "option %s: out of memory",
			       name);
	}
	return KV_OK;
}

static bool parse_ms(const char *text, uint64_t *out)
{
	static const struct duration_bounds any = {.max_ms = UINT64_MAX,
						   .is_ms = true};
	struct kv_err err = {0};

	return duration_parse("", text, &any, out, &err) == KV_OK;
}

static bool parse_bool(const char *text, bool *out)
{
	static const char *const yes[] = {"yes", "true", "1"};
	static const char *const no[] = {"no", "false", "0"};
	size_t i;

	for (i = 0; i < KV_COUNT(yes); i++) {
		if (strcmp(text, yes[i]) == 0 || strcmp(text, no[i]) == 0) {
			*out = strcmp(text, yes[i]) == 0;
			return true;
		}
	}
	return false;
}

static bool is_choice(const char *choices, const char *text)
{
	size_t n = strlen(text);
	const char *p = choices;
	const char *end;

	while (p != NULL && n > 0) {
		end = strchrnul(p, '|');
		if ((size_t)(end - p) == n && memcmp(p, text, n) == 0) {
			return true;
		}
		p = *end == '\0' ? NULL : end + 1;
	}
	return false;
}

/* `given` is the value as written in the URI. The text of a variable or file is
 * not repeated: if it is the wrong one, it may contain a secret. */
static int fail_type(const struct option_row *row, const char *given,
		     const char *expected, struct kv_err *err)
{
	char word[SHOWN_MAX];

	return kv_fail(err, KV_BAD_ARGUMENT,
		       "option %s: %s is not valid, expected %s", row->name,
		       row->secret ? "(hidden)" : shown_word(given, word),
		       expected);
}

/* Parses the value of an OPTION_UINT or OPTION_MS. */
static int parse_number(const struct option_row *row, const char *given,
			const char *value, uint64_t *out, struct kv_err *err)
{
	if (row->type == OPTION_MS) {
		return parse_ms(value, out)
			   ? KV_OK
			   : fail_type(row, given,
				       "milliseconds, or a time such as 10s",
				       err);
	}
	return decimal_parse(slice_str(value), out)
		   ? KV_OK
		   : fail_type(row, given, "a whole number", err);
}

static int check_type(const struct option_row *row, const char *given,
		      const char *value, struct kv_err *err)
{
	uint64_t u;
	bool b;

	switch (row->type) {
	case OPTION_STR:
	case OPTION_PEM:
		return KV_OK;
	case OPTION_UINT:
	case OPTION_MS:
		return parse_number(row, given, value, &u, err);
	case OPTION_BOOL:
		return parse_bool(value, &b)
			   ? KV_OK
			   : fail_type(row, given, "yes or no", err);
	case OPTION_ENUM:
		return is_choice(row->choices, value)
			   ? KV_OK
			   : fail_type(row, given, row->choices, err);
	}
	return fail_type(row, given, "another type", err);
}

int option_uint(const struct option_row *rows, const struct option_value *given,
		size_t n, const char *name, uint64_t *out, struct kv_err *err)
{
	char *text;
	int rv = option_text(rows, given, n, name, &text, err);

	*out = 0;
	if (rv != KV_OK || text == NULL) {
		return rv;
	}
	rv = parse_number(find_row(rows, name), find_given(given, n, name),
			  text, out, err);
	if (rv != KV_OK) {
		*out = 0;
	}
	kv_free(text);
	return rv;
}

int option_bool(const struct option_row *rows, const struct option_value *given,
		size_t n, const char *name, bool *out, struct kv_err *err)
{
	char *text;
	int rv = option_text(rows, given, n, name, &text, err);

	*out = false;
	if (rv != KV_OK || text == NULL) {
		return rv;
	}
	if (!parse_bool(text, out)) {
		rv = fail_type(find_row(rows, name), find_given(given, n, name),
			       "yes or no", err);
	}
	kv_free(text);
	return rv;
}

/* How unlike a known option is this name? SIZE_MAX: they have nothing in
 * common. Other clients have names such as cacert, timeout and tls_key. */
static size_t unlikeness(const char *name, const char *known)
{
	enum { SAME_START = 100, SAME_END };
	size_t n = strlen(name), k = strlen(known), common = KV_MIN(n, k);
	size_t typos = shown_typos(name, known);

	if (typos != SIZE_MAX || common < 2) {
		return typos;
	}
	if (strncasecmp(name, known, common) == 0) {
		return SAME_START;
	}
	return strcasecmp(name + n - common, known + k - common) == 0
		   ? SAME_END
		   : SIZE_MAX;
}

static const char *closest_option(const struct option_row *rows,
				  const char *name)
{
	const char *closest = "prefix";
	size_t least = unlikeness(name, closest);

	for (; rows != NULL && rows->name != NULL; rows++) {
		if (unlikeness(name, rows->name) < least) {
			closest = rows->name;
			least = unlikeness(name, closest);
		}
	}
	return least == SIZE_MAX ? NULL : closest;
}

/* Does not repeat the name: if a password contains an '&', the rest of it looks
 * like an option. `previous` is the option before it, or NULL. */
static int fail_unknown(const struct option_row *rows, const char *name,
			const char *previous, struct kv_err *err)
{
	const char *closest = closest_option(rows, name);
	struct kv_err list;

	/* It is another backend's option, and `prefix` would not replace it. */
	if (strcmp(name, "raw_prefix") == 0) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "this kind of store has no option raw_prefix");
	}
	if (strcmp(name, "at") == 0) {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "this kind of store keeps no history, so it has no option "
		    "at; use that option on an SQLite backup with a history");
	}
	if (closest != NULL) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "unknown option; did you mean %s?", closest);
	}
	(void)kv_fail(&list, KV_BAD_ARGUMENT, "the options are: prefix");
	for (; rows != NULL && rows->name != NULL; rows++) {
		kv_append(&list, ", %s", rows->name);
	}
	return kv_fail(err, KV_BAD_ARGUMENT, "unknown option%s%s; %s",
		       previous == NULL ? "" : " after ",
		       previous == NULL ? "" : previous, list.text);
}

static int check_one(const struct option_row *rows,
		     const struct option_value *given, struct kv_err *err)
{
	const struct option_row *row = find_row(rows, given->name);
	char *text = NULL;
	int rv;

	PRE(row != NULL);
	if (row->secret && !is_reference(given->value)) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "option %s: a secret must not appear in a URI; "
			       "write env:NAME, file:PATH or cred:NAME",
			       row->name);
	}
	if (option_is_for_a_service(given->value) ||
	    (defers_reading && is_reference(given->value))) {
		return KV_OK; /* read when the store is opened */
	}
	rv = resolve(row, given->value, &text, err);
	if (rv != KV_OK) {
		return rv;
	}
	PRE(text != NULL);
	rv = check_type(row, given->value, text, err);
	kv_free(text);
	return rv;
}

int options_check(const struct option_row *rows,
		  const struct option_value *given, size_t n,
		  struct kv_err *err)
{
	size_t i;
	int rv;

	for (i = 0; i < n; i++) {
		const char *previous = i == 0 ? NULL : given[i - 1].name;

		if (find_given(given, i, given[i].name) != NULL) {
			return kv_fail(err, KV_BAD_ARGUMENT,
				       "option %s is given twice",
				       given[i].name);
		}
		rv = find_row(rows, given[i].name) == NULL
			 ? fail_unknown(rows, given[i].name, previous, err)
			 : check_one(rows, &given[i], err);
		if (rv != KV_OK) {
			return rv;
		}
	}
	return KV_OK;
}

bool options_can_be_read(const struct option_row *rows,
			 const struct option_value *given, size_t n)
{
	if (defers_reading) {
		return false;
	}
	for (size_t i = 0; i < n; i++) {
		if (option_is_for_a_service(given[i].value) &&
		    !find_row(rows, given[i].name)->secret) {
			return false;
		}
	}
	return true;
}
