/* uri.h: reads the URI of a store.
 *
 *   scheme://host:port,host:port/prefix?option=value&option=value
 *   sqlite:PATH?prefix=/a/b
 *
 * Every scheme accepts `?prefix=` instead of the path. The path may be repeated
 * after each host:port: `host1:1/a,host2:2/a`. A comma in the path itself is
 * written %2C.
 *
 * Percent-escapes are decoded in the prefix, in the values of options and in
 * the path of a SQLite file, where %3F is a `?`. A URI with a user or password
 * before the host is refused, and no error text repeats it.
 */
#ifndef KV_STORE_URI_H
#define KV_STORE_URI_H

#include "store/base/option_value.h"
#include "store/base/slice.h"
#include "store/base/status.h"

struct uri {
	char *text;   /* the URI as it was given */
	char *shown;  /* for messages: the URI without its options */
	char *scheme; /* lower case */
	/* "host:port", or "host" for the backend's default port. */
	char **endpoints;
	size_t n_endpoints;
	char *path;   /* the file of a SQLite store, else NULL */
	char *prefix; /* "" or "/a/b", without a '/' at the end */
	size_t prefix_n;
	/* The URI has `?prefix=`. Then even "/" is a choice: names that begin
	 * with '/'. */
	bool prefix_given;
	struct option_value *options; /* without `prefix` */
	size_t n_options;
};

/* Reads a URI into a new struct. Free it with uri_free(). KV_BAD_ARGUMENT: the
 * text says what is wrong and where. KV_NO_MEMORY. */
int uri_parse(const char *text, struct uri **out,
	      struct kv_err *err) KV_MUSTCHECK;
void uri_free(struct uri *u);

/* The value of an option, as it is written. NULL: the URI does not have it. */
const char *uri_option(const struct uri *u, const char *name);

/* Puts "SCHEME://" before each of `hosts`. (libkv's create_endpoints.) Returns
 * a new array of n new strings: free each string and the array with kv_free.
 * NULL: memory is out. */
char **store_create_endpoints(const char *const *hosts, size_t n,
			      const char *scheme) KV_MUSTCHECK;

/* Brings a key to the form "/path/to/key": one slash at the start, none at the
 * end, no empty segments. (libkv's normalize.) Returns a new string. Use it for
 * input by people: the other calls take every key as it is. */
char *store_normalize(const char *key) KV_MUSTCHECK;

#endif /* KV_STORE_URI_H */
