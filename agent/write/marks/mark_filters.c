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

static bool has_glob(char *const *globs, size_t n, const char *glob)
{
	for (size_t i = 0; i < n; i++) {
		if (strcmp(globs[i], glob) == 0) {
			return true;
		}
	}
	return false;
}

/* What came with the switch `came` and was left out when the others `went` is
 * still here, even if this switch leaves it out. */
static json_t *list_filters(const struct conf_route *conf,
			    const struct conf_route *came,
			    const struct conf_route *went)
{
	json_t *with = list_globs(conf->include, conf->n_include);
	json_t *without = json_array();
	bool repeats_include = went->n_include > 0;

	for (size_t i = 0; i < conf->n_exclude; i++) {
		const char *glob = conf->exclude[i];

		if (!has_glob(went->exclude, went->n_exclude, glob) ||
		    has_glob(came->exclude, came->n_exclude, glob)) {
			json_array_append_new(without, json_string(glob));
		}
	}
	for (size_t i = 0; i < went->n_include; i++) {
		repeats_include =
		    repeats_include &&
		    has_glob(conf->include, conf->n_include, went->include[i]);
	}
	if (repeats_include && came->n_include == 0) {
		json_array_clear(with);
	}
	for (size_t i = 0; repeats_include && i < came->n_include; i++) {
		if (!has_glob(conf->include, conf->n_include,
			      came->include[i])) {
			json_array_append_new(with,
					      json_string(came->include[i]));
		}
	}
	return json_pack("{s:o, s:o}", "with", with, "without", without);
}

json_t *mark_filters_format(const struct mark_filters *f,
			    const struct mark_filters *other,
			    const struct mark *mark,
			    const struct conf_route *conf)
{
	static const struct conf_route none = {};
	bool repeats = f->generation != 0 && f->time_ms == mark->time_ms;
	bool returns =
	    !repeats && f->generation != 0 && other->generation > f->generation;
	json_t *filters;

	conf = repeats ? &f->conf : conf;
	if (mark->kind != MARK_PRIMARY || conf == NULL ||
	    conf->n_include + conf->n_exclude == 0) {
		return NULL;
	}
	filters = list_filters(conf, &f->conf, returns ? &other->conf : &none);
	if (json_dumpb(filters, NULL, 0, JSON_COMPACT) > EXCLUDES_BYTES_MAX) {
		json_decref(filters);
		return NULL;
	}
	return filters;
}
