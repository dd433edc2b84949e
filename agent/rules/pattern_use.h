/* pattern_use.h: finds the patterns of `include` and `exclude` that do not do
 * what they seem to: they match no key, or an `include` names a directory
 * but not the keys in it, or the reverse. */
#ifndef KV_PATTERN_USE_H
#define KV_PATTERN_USE_H

#include "conf/conf.h"
#include "store/base/slice.h"

enum pattern_flaw {
	PATTERN_FINE,
	PATTERN_UNMATCHED,
	PATTERN_OMITS_BELOW, /* an include of a directory without its keys */
	PATTERN_OMITS_TOP    /* an include of those keys without its value */
};

struct pattern {
	char *glob;
	bool excludes;
	bool has_matched;
	char *below; /* the glob for the keys below it, or NULL */
	char
	    example[SLICE_PRINT_MAX]; /* such a key that it has missed, or "" */

	/* Only for an include: */
	bool has_matched_value; /* one that is not empty */
	bool passes_below;	/* the filters pass a key of `below` */
	char *top; /* the glob for the key whose subtree it names, or NULL */
	char omitted_top[SLICE_PRINT_MAX]; /* such a key with a value, or "" */
};

/* A zero-filled one has no patterns. */
struct pattern_use {
	const struct conf_route *conf;
	struct pattern *patterns;
	size_t n;
};

void pattern_use_init(struct pattern_use *u, const struct conf_route *conf);
void pattern_use_free(struct pattern_use *u);
/* Call this for each key of the source, whether it passes or not. */
void pattern_use_add(struct pattern_use *u, struct slice key,
		     struct slice value);
/* The key was listed without its value, so it may have one. */
void pattern_use_note_unread(struct pattern_use *u, struct slice key);
/* For an exclude that matches a file. */
void pattern_use_note_exclude(struct pattern_use *u, const char *glob);
/* For a key of an excluded file: only notes which patterns match. */
void pattern_use_add_match(struct pattern_use *u, struct slice key);

enum pattern_flaw pattern_flaw_of(const struct pattern *p);
bool pattern_names_one_level(const struct pattern *p);
/* Does the include end in a name, and match no value? With PATTERN_OMITS_BELOW,
 * that is hardly ever meant. */
bool pattern_names_empty_folder(const struct pattern *p);
/* Writes the warning, and returns `text`. PRE: it has a flaw. */
const char *pattern_warning(const struct pattern *p,
			    char text[KV_ERR_TEXT_MAX]);

#endif /* KV_PATTERN_USE_H */
