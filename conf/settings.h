/* settings.h: a table with one row for each setting of a route.
 *
 *   rows --> the keys of a file (load.c)
 *        --> the options of `sync` and `diff`, with their help (agent)
 *        --> conf_route_set, conf_route_eq (conf_route.c)
 *        --> which changes make a route compare both sides again (agent)
 *
 * agent/README.md says how to add a setting.
 */
#ifndef KV_CONF_SETTINGS_H
#define KV_CONF_SETTINGS_H

#include "conf/conf.h"

enum conf_kind {
	CONF_TEXT, /* char *: a name */
	CONF_URI,
	CONF_PREFIX,	 /* char *: such as /a/b */
	CONF_CHOICE,	 /* an enum: one of `words`, in its order */
	CONF_MAX_DELETE, /* struct conf_max_delete */
	CONF_BYTE_RATE,	 /* uint64_t: bytes a second */
	CONF_KEY_RATE,	 /* uint64_t: how many a second */
	CONF_TIME,	 /* uint64_t: milliseconds */
	CONF_KEEP_TIME,	 /* uint64_t: milliseconds, or CONF_KEEP_OFF */
	CONF_LEASE_TIME, /* unsigned: seconds */
	CONF_GLOBS	 /* char **: a list, whose length is at `count` */
};

enum {
	/* A route of a file must have it. */
	CONF_REQUIRED = 1,
	/* A change of it does not restart the route, which takes the new value
	 * over: see agent_take_live(). Only for CONF_CHOICE, CONF_BYTE_RATE,
	 * CONF_KEY_RATE, CONF_TIME and CONF_KEEP_TIME. */
	CONF_LIVE = 2,
	/* After a change of it both sides are compared. Only for CONF_CHOICE
	 * and CONF_GLOBS. */
	CONF_RECONCILES = 4,
	/* An option of `sync`, not of `diff`. */
	CONF_SYNC_ONLY = 8
};

struct conf_setting {
	const char *key;    /* in a file: max_delete; NULL ends the rows */
	const char *option; /* of a command: max-delete; NULL: none */
	enum conf_kind kind;
	size_t offset;		  /* of the member in struct conf_route */
	size_t count;		  /* CONF_GLOBS: offset of the length */
	const char *const *words; /* CONF_CHOICE; the first is the default */
	unsigned flags;
	const char *arg; /* the name of the value in the help */
	const char *help;
	/* In a file the setting is in the section `verify` of its route.
	 * Its name is unique all the same. */
	bool in_verify;
};

/* The largest number of rows, without the one that ends the table. */
#define CONF_SETTINGS_MAX 32

extern const struct conf_setting conf_settings[];

/* Finds the row by key or option name. Returns NULL when there is none. */
const struct conf_setting *conf_setting_find(const char *name);

/* Returns the word that a route has for a setting of kind CONF_CHOICE. */
const char *conf_word(const struct conf_route *r, const struct conf_setting *s);

/* Returns the list of a setting of kind CONF_GLOBS, and its length in *n. */
char *const *conf_globs(const struct conf_route *r,
			const struct conf_setting *s, size_t *n);

#endif /* KV_CONF_SETTINGS_H */
