/* excludes.c: lists of `exclude` patterns. */
#include "agent/rules/switch/excludes.h"

#include "agent/rules/filter.h"
#include "agent/rules/mapping.h"
#include "conf/glob.h"

static size_t n_listable(const struct conf_route *conf)
{
	return KV_MIN(conf->n_exclude, (size_t)EXCLUDES_MAX);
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

static struct excludes make_room(size_t n, struct arena *arena)
{
	struct excludes list = {0};

	list.globs = arena_alloc(arena, (n + 1) * sizeof *list.globs);
	return list;
}

static void append(struct excludes *list, const char *glob, struct arena *arena)
{
	list->globs[list->n++] = arena_memdup(arena, glob, strlen(glob) + 1);
}

static bool covers(struct excludes list, const char *glob)
{
	struct conf_route filters = excludes_as_filters(list);

	return filter_leaves_out_matches(&filters, glob);
}

/* Adds the pattern, unless the list has it, or has no room. `room` is in bytes.
 */
static void add_listable(struct excludes *list, const char *glob, size_t *room,
			 struct arena *arena)
{
	size_t n = strlen(glob);

	for (size_t i = 0; i < list->n; i++) {
		if (strcmp(list->globs[i], glob) == 0) {
			return;
		}
	}
	if (n <= *room && list->n < EXCLUDES_MAX) {
		append(list, glob, arena);
		*room -= n;
	}
}

struct excludes excludes_of_switch(const struct conf_route *conf,
				   struct arena *arena)
{
	struct excludes list = make_room(2 * n_listable(conf), arena);
	size_t room = EXCLUDES_BYTES_MAX;

	for (size_t i = 0; i < n_listable(conf); i++) {
		const char *glob = conf->exclude[i];
		char *below = glob_below(glob);
		bool has_subtree = below != NULL || glob_ends_in_stars(glob);

		if (has_subtree && suits_both_stores(conf, glob)) {
			add_listable(&list, glob, &room, arena);
			if (below != NULL) {
				add_listable(&list, below, &room, arena);
			}
		}
		kv_free(below);
	}
	return list;
}

struct excludes excludes_remaining(struct excludes list,
				   const struct conf_route *conf,
				   struct arena *arena)
{
	struct excludes kept = make_room(list.n + 2 * n_listable(conf), arena);
	struct excludes present;

	for (size_t i = 0; i < list.n; i++) {
		if (filter_leaves_out_matches(conf, list.globs[i])) {
			append(&kept, list.globs[i], arena);
		}
	}
	if (kept.n == list.n) {
		return kept;
	}
	/* A pattern may have been replaced by narrower ones. */
	present = excludes_of_switch(conf, arena);
	for (size_t i = 0; i < present.n && kept.n < EXCLUDES_MAX; i++) {
		if (covers(list, present.globs[i]) &&
		    !covers(kept, present.globs[i])) {
			append(&kept, present.globs[i], arena);
		}
	}
	return kept;
}

struct excludes excludes_without(struct excludes list, struct excludes other,
				 struct arena *arena)
{
	struct excludes rest = make_room(list.n, arena);

	for (size_t i = 0; i < list.n; i++) {
		if (!covers(other, list.globs[i])) {
			append(&rest, list.globs[i], arena);
		}
	}
	return rest;
}

struct excludes excludes_with(struct excludes list, struct excludes more,
			      struct arena *arena)
{
	struct excludes all = make_room(list.n + more.n, arena);

	for (size_t i = 0; i < list.n; i++) {
		append(&all, list.globs[i], arena);
	}
	for (size_t i = 0; i < more.n && all.n < EXCLUDES_MAX; i++) {
		if (!covers(list, more.globs[i])) {
			append(&all, more.globs[i], arena);
		}
	}
	return all;
}

struct excludes excludes_copy(struct excludes list, struct arena *arena)
{
	return excludes_with(list, (struct excludes){0}, arena);
}

bool excludes_eq(struct excludes a, struct excludes b)
{
	return globs_eq(a.globs, a.n, b.globs, b.n);
}
