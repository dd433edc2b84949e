/* excluded_files.c: gives a route's excludes to its source, and reports what
 * they leave out. */
#include "agent/read/excluded_files.h"

#include "agent/rules/filter.h"
#include "store/base/log.h"

/* Further files share one warning. */
#define NAMED_FILES_MAX 20

bool excluded_files_apply(const struct conf_route *conf,
			  const struct store *source)
{
	return conf->n_exclude > 0 && store_drops_extensions(source);
}

void excluded_files_hide(const struct conf_route *conf, struct store *source)
{
	struct store_globs globs = {conf->exclude, conf->n_exclude,
				    glob_excludes};
	bool ok = store_exclude_files(source, globs);

	POST(ok); /* in the agent, a failed allocation ends the program */
}

bool excluded_files_took(const struct store *source,
			 const struct store_change *c)
{
	char file[SLICE_PRINT_MAX];

	return c->action == STORE_DELETE &&
	       store_find_excluded_file(source, c->key, STORE_FILES_LISTED,
					file) != STORE_NOT_EXCLUDED;
}

struct count {
	struct pattern_use *patterns;
	struct finding *excluded, *ignored;
};

static void glob_cb(void *ctx, const char *glob)
{
	struct count *count = ctx;

	pattern_use_note_exclude(count->patterns, glob);
}

static void key_cb(void *ctx, struct slice key, enum store_exclusion by)
{
	struct count *count = ctx;

	pattern_use_add_match(count->patterns, key);
	if (by == STORE_EXCLUDED_BY_PATTERN) {
		finding_add_key(count->excluded, key);
	} else if (filter_pass(count->patterns->conf, key)) {
		finding_add_key(count->ignored, key);
	}
}

void excluded_files_count(const struct store *source,
			  struct pattern_use *patterns,
			  struct finding *excluded, struct finding *ignored)
{
	struct count count = {patterns, excluded, ignored};

	store_visit_excluded_files(
	    source, (struct store_files_visitor){glob_cb, key_cb, &count});
}

void excluded_copies_add(struct excluded_copies *c, const char *file,
			 struct slice key)
{
	struct slice name = slice_str(file);

	if (c->by_file.n >= NAMED_FILES_MAX &&
	    slice_map_get(&c->by_file, name) == NULL) {
		name = slice_str("(others)");
	}
	finding_add_key(
	    slice_map_put(&c->by_file, name, sizeof(struct finding)), key);
}

void excluded_copies_warn(const struct excluded_copies *c,
			  const struct conf_route *conf)
{
	for (size_t i = 0; i < c->by_file.n; i++) {
		const struct slice_map_item *item = c->by_file.items[i];
		const struct finding *keys = item->value;

		LOG_WARN_ONCE("the target has keys of an excluded file; they "
			      "stay until you delete them",
			      LOG_S("route", conf->name),
			      LOG_S("file", (const char *)item->key.p),
			      LOG_U("keys", keys->n),
			      LOG_S("example", keys->example));
	}
}

void excluded_copies_free(struct excluded_copies *c)
{
	slice_map_clear(&c->by_file);
}
