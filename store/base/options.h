/* options.h: the options of a URI, `?name=value&...`.
 *
 * Each backend has a table of its options. URIs are checked against the table,
 * and `kvmirror backends` prints it.
 *
 * Instead of a value, a URI can name a place to read it from: `env:NAME` for an
 * environment variable, `file:PATH` for a file, `cred:NAME` for a credential
 * that systemd has passed to the service. (The line end at the end of a file,
 * LF or CRLF, is removed, and so are blank lines after it.) Secrets must be
 * given in this way. */
#ifndef KV_OPTIONS_H
#define KV_OPTIONS_H

#include "store/base/option_value.h"
#include "store/base/slice.h"
#include "store/base/status.h"

enum option_type {
	OPTION_STR,
	OPTION_UINT,
	/* A duration: a number of milliseconds, or a text such as 10s. */
	OPTION_MS,
	OPTION_BOOL,
	OPTION_ENUM,
	/* The path of a PEM file. If `file:PATH` names a PEM file, the option's
	 * value is PATH, not the text of the file. */
	OPTION_PEM
};

struct option_row {
	const char *name; /* NULL: end of the table */
	enum option_type type;
	const char *initial; /* the default, as text; NULL: none */
	const char *choices; /* ENUM: "auto|general|fast" */
	bool secret;	     /* must be given as env: or file: */
	const char *help;
};

/* Gets the value of option `name`: from the URI, or else the default. env: and
 * file: are replaced by what they name. *out is a new string (free it with
 * kv_free), or NULL if there is no value. KV_BAD_ARGUMENT: the value is wrong;
 * the text names the option and what was expected. */
int option_text(const struct option_row *rows, const struct option_value *given,
		size_t n, const char *name, char **out,
		struct kv_err *err) KV_MUSTCHECK;
/* For OPTION_UINT and OPTION_MS. */
int option_uint(const struct option_row *rows, const struct option_value *given,
		size_t n, const char *name, uint64_t *out,
		struct kv_err *err) KV_MUSTCHECK;
/* The value may be yes, no, true, false, 1 or 0. */
int option_bool(const struct option_row *rows, const struct option_value *given,
		size_t n, const char *name, bool *out,
		struct kv_err *err) KV_MUSTCHECK;

/* The path of the file that `file:PATH` or `cred:NAME` names, as a new string.
 * *path is NULL if `value` names no file. KV_BAD_ARGUMENT: there is no such
 * credential. */
int option_file(const char *name, const char *value, char **path,
		struct kv_err *err) KV_MUSTCHECK;

/* Replaces env:, file: and cred: in the value of option `name` by what they
 * name. *out is a new string. */
int option_resolve(const char *name, const char *value, char **out,
		   struct kv_err *err) KV_MUSTCHECK;

/* The value of `name` as it is written in the URI, with env: and file:. NULL:
 * it is not given, or is the default. */
const char *option_chosen(const struct option_row *rows,
			  const struct option_value *given, size_t n,
			  const char *name);

/* Checks the options of a URI: each is in the table, has a value of its type
 * and is given once, and secrets are given as env:, file: or cred:. The error
 * suggests a known option, or lists them. Outside of a service that
 * gets credentials, of cred: only the form is checked. */
int options_check(const struct option_row *rows,
		  const struct option_value *given, size_t n,
		  struct kv_err *err) KV_MUSTCHECK;

/* Does the value name a credential that cannot be read here? A credential is
 * there only for the service that it is passed to, not for whoever checks a
 * configuration in a shell. */
bool option_is_for_a_service(const char *value);
/* While this is on, naming a store reads no file or variable that its URI
 * refers to. Only opening it does. For a process that must work although some
 * of its secrets are lost. Call it while no other thread uses stores. */
void options_defer_reading(bool on);
/* Can all options that are no secrets be read here? PRE: options_check() has
 * passed. */
bool options_can_be_read(const struct option_row *rows,
			 const struct option_value *given, size_t n);

#endif /* KV_OPTIONS_H */
