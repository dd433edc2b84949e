/* excludes.c: sets of a route's `exclude` patterns. */
#include "agent/rules/switch/excludes.h"

#include "agent/rules/filter.h"
#include "agent/rules/mapping.h"

static size_t n_listable(const struct conf_route *conf)
{
	return KV_MIN(conf->n_exclude, (size_t)EXCLUDES_MAX);
}

/* Does the pattern exclude a key whose subtree the route leaves out? */
static bool excludes_top_of_subtree(const struct conf_route *conf,
				    const char *glob)
{
	for (size_t i = 0; i < n_listable(conf); i++) {
		const char *subtree = conf->exclude[i];
		const char *last = strrchr(subtree, '/');
		struct slice top;

		if (last == NULL || strcmp(last, "/**") != 0) {
			continue;
		}
		top = slice_of(subtree, (size_t)(last - subtree));
		if (slice_eq(top, slice_str(glob)) ||
		    glob_excludes(glob, top)) {
			return true;
		}
	}
	return false;
}

/* Both stores get the same list, so it must mean the same names in both. */
static bool suits_both_stores(const struct conf_route *conf, const char *glob)
{
	char *as_key = kv_asprintf("%s%s", glob[0] == '/' ? "" : "/", glob);
	bool suits = conf->escape == CONF_ESCAPE_NONE ||
		     mapping_keeps(slice_str(as_key));

	kv_free(as_key);
	return suits;
}

struct excludes excludes_of_switch(const struct conf_route *conf)
{
	struct excludes set = {0};
	size_t room = EXCLUDES_BYTES_MAX;

	for (size_t i = 0; i < n_listable(conf); i++) {
		const char *glob = conf->exclude[i];
		size_t n = strlen(glob);

		if (n > room || !suits_both_stores(conf, glob)) {
			continue;
		}
		if (glob_ends_in_stars(glob) ||
		    excludes_top_of_subtree(conf, glob)) {
			(void)excludes_add(&set, conf, glob);
			room -= n;
		}
	}
	return set;
}

bool excludes_add(struct excludes *set, const struct conf_route *conf,
		  const char *glob)
{
	for (size_t i = 0; i < n_listable(conf); i++) {
		if (strcmp(conf->exclude[i], glob) == 0) {
			set->bits[i / 8] |= (uint8_t)(1U << (i % 8));
			return true;
		}
	}
	return false;
}

bool excludes_have(const struct excludes *set, size_t at)
{
	return at < EXCLUDES_MAX && (set->bits[at / 8] & (1U << (at % 8))) != 0;
}

bool excludes_eq(const struct excludes *a, const struct excludes *b)
{
	return memcmp(a->bits, b->bits, sizeof a->bits) == 0;
}

struct excludes excludes_after_edit(const struct excludes *set,
				    const struct conf_route *before,
				    const struct conf_route *after)
{
	struct excludes kept = {0};

	for (size_t i = 0; i < before->n_exclude; i++) {
		if (excludes_have(set, i)) {
			(void)excludes_add(&kept, after, before->exclude[i]);
		}
	}
	return kept;
}
