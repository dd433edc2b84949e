/* glob.h: reads the globs of include and exclude, and checks them.
 * agent/rules/filter.h matches keys against them and explains the grammar. */
#ifndef KV_CONF_GLOB_H
#define KV_CONF_GLOB_H

#include "store/base/slice.h"
#include "store/base/status.h"

/* The bytes that need a backslash in a pattern that matches a given name: the
 * wildcards, and what could be taken for a variable or for a second pattern. */
#define GLOB_SPECIAL "*?[]\\$,;| "

/* One element of a glob. */
enum glob_kind {
	GLOB_END,
	GLOB_BYTE,  /* exactly `byte` */
	GLOB_ANY,   /* ?: one byte, not '/' */
	GLOB_SET,   /* [...]: one byte of a set, not '/' */
	GLOB_STAR,  /* *: any bytes but '/' */
	GLOB_STARS, /* **: any bytes */
	GLOB_BAD    /* the glob is wrong: `why` says how */
};

struct glob_token {
	enum glob_kind kind;
	uint8_t byte;
	const char *set; /* of a GLOB_SET: the text behind '[' */
	const char *why;
};

/* Reads the element at `p` and returns where the next one begins. */
const char *glob_token(const char *p, struct glob_token *out);

/* Is `byte` in the set that begins behind the '[' at `set`? */
bool glob_set_has(const char *set, uint8_t byte);

/* Checks a glob: it begins with '/' or '*', each '[' has its ']', and no
 * backslash is at the end. The text of KV_BAD_ARGUMENT says what is wrong. */
int glob_check(const char *glob, struct kv_err *err) KV_MUSTCHECK;

/* Has the glob no '/', and no two stars at its start? It then matches no whole
 * key. As an exclude, it is compared with each segment of a key. */
bool glob_is_name(const char *glob);
/* Like glob_check, but also accepts such a name. */
int glob_check_exclude(const char *glob, struct kv_err *err) KV_MUSTCHECK;

/* Is it free of wildcards? */
bool glob_is_plain(const char *glob);

/* Are these the same globs, in the same order? */
bool globs_eq(char *const *a, size_t n_a, char *const *b, size_t n_b);

#endif /* KV_CONF_GLOB_H */
