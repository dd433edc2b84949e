/* mark_filters.c: reads and writes the member "filters" of a primary mark. */
#include "agent/write/marks/mark_filters.h"

#include "conf/glob.h"

/* Leaves out patterns that are not understood. */
static size_t read_globs(const json_t *list, char ***globs, struct arena *arena)
{
	const json_t *member;
	size_t i, n = 0;

	*globs =
	    arena_alloc(arena, (json_array_size(list) + 1) * sizeof **globs);
	json_array_foreach(list, i, member)
	{
		const char *glob = json_string_value(member);

		if (glob != NULL && glob_check_exclude(glob, NULL) == KV_OK) {
			(*globs)[n++] =
			    arena_memdup(arena, glob, strlen(glob) + 1);
		}
	}
	return n;
}

void mark_filters_take(struct mark_filters *f, const struct mark *mark,
		       struct slice value)
{
	struct conf_route *conf = &f->conf;
	const json_t *filters, *without;
	json_t *stored;

	if (f->generation == mark->generation) {
		return;
	}
	mark_filters_clear(f);
	f->generation = mark->generation;
	f->time_ms = mark->time_ms;
	f->index = mark->index;
	stored = json_loadb((const char *)value.p, value.n, 0, NULL);
	filters = json_object_get(stored, "filters");
	/* A mark of 1.1 lists only the excluded subtrees. */
	without = filters == NULL ? json_object_get(stored, "exclude")
				  : json_object_get(filters, "without");
	conf->n_include = read_globs(json_object_get(filters, "with"),
				     &conf->include, &f->arena);
	conf->n_exclude = read_globs(without, &conf->exclude, &f->arena);
	json_decref(stored);
}

void mark_filters_clear(struct mark_filters *f)
{
	arena_free(&f->arena);
	*f = (struct mark_filters){};
}

static json_t *list_globs(char *const *globs, size_t n)
{
	json_t *list = json_array();

	for (size_t i = 0; i < n; i++) {
		json_array_append_new(list, json_string(globs[i]));
	}
	return list;
}

json_t *mark_filters_format(const struct mark_filters *f,
			    const struct mark *mark,
			    const struct conf_route *conf)
{
	json_t *filters;

	if (f->generation != 0 && f->time_ms == mark->time_ms) {
		conf = &f->conf;
	}
	if (mark->kind != MARK_PRIMARY || conf == NULL ||
	    conf->n_include + conf->n_exclude == 0) {
		return NULL;
	}
	filters = json_pack(
	    "{s:o, s:o}", "with", list_globs(conf->include, conf->n_include),
	    "without", list_globs(conf->exclude, conf->n_exclude));
	if (json_dumpb(filters, NULL, 0, JSON_COMPACT) > EXCLUDES_BYTES_MAX) {
		json_decref(filters);
		return NULL;
	}
	return filters;
}
