/* replaced.c: what a status and the result of a command say about values that
 * were saved before they were replaced. The checkpoint may name a file that has
 * expired or is on another agent's machine, so the directory decides. */
#include "agent/report/replaced.h"

#include "state/saved_files.h"

/* For so long, later files do not hide those of a rollback. */
#define ROLLBACK_SHOWN_MS ((uint64_t)24 * 3600 * 1000)

/* The route's files on this machine. */
struct files {
	const struct report_replaced *r;
	struct saved_name *names; /* the oldest first */
	size_t n;
	uint64_t loss_ms; /* see find_loss() */
	enum bring_back_way way;
};

/* NULL: there is none. */
static const struct saved_name *newest_lost_file(const struct files *f)
{
	for (size_t i = f->n; i-- > 0;) {
		if (f->names[i].kind == SAVED_LOST) {
			return &f->names[i];
		}
	}
	return NULL;
}

/* When the source began to lose the values that may be needed now, or 0. */
static uint64_t find_loss(const struct files *f)
{
	const struct report_replaced *r = f->r;
	uint64_t rollback_ms = r->known->rollback_ms;

	if (r->hold_began_ms != 0) {
		return r->hold_began_ms;
	}
	if (r->has_failed_over) { /* which has dropped the checkpoint */
		const struct saved_name *lost = newest_lost_file(f);
		uint64_t newest_ms = lost == NULL ? 0 : lost->time_ms;

		return newest_ms - KV_MIN(ROLLBACK_SHOWN_MS, newest_ms);
	}
	if (rollback_ms < r->pass_ms ||
	    rollback_ms + ROLLBACK_SHOWN_MS < f->names[f->n - 1].time_ms) {
		return 0;
	}
	return r->known->rollback_from_ms;
}

/* `file` may be NULL. */
static bool is_of_loss(const struct files *f, const struct saved_name *file)
{
	return f->loss_ms != 0 && file != NULL && file->kind == SAVED_LOST &&
	       file->time_ms >= f->loss_ms;
}

static const struct saved_name *find_last(const struct files *f)
{
	if (f->r->values == 0) {
		return newest_lost_file(f);
	}
	for (size_t i = 0; i < f->n; i++) {
		if (saved_file_is_last(f->names[i], f->r->known)) {
			return &f->names[i];
		}
	}
	return &f->names[f->n - 1];
}

static uint64_t count_values(const struct report_replaced *r,
			     struct saved_name file, const char *path)
{
	/* Each agent has had a daily file of that name. */
	bool is_shared = file.kind == SAVED_ROUTINE && r->has_ha;

	if (saved_file_is_last(file, r->known) && !is_shared) {
		return r->known->file_values;
	}
	return saved_file_count(path);
}

static json_t *describe(const struct files *f, const struct saved_name *file)
{
	const struct report_replaced *r = f->r;
	char *path = saved_file_path(r->state, r->route, *file);
	char *command = bring_back_command(&r->stores, f->way, path);
	char *restore =
	    bring_back_command(&r->stores, BRING_BACK_TO_TARGET, path);
	char *show_earlier = bring_back_show_earlier(path);
	json_t *object = json_object();

	json_add_uint(object, "file_ms", file->time_ms);
	json_add_bool(object, "routine", file->kind == SAVED_ROUTINE);
	json_add_uint(object, "file_values", count_values(r, *file, path));
	json_add_text(object, "file", path);
	json_add_text(object, "restore", restore);
	json_add_text(object, "command", command);
	json_add_text(object, "show_earlier", show_earlier);
	json_add_bool(object, "of_loss", is_of_loss(f, file));
	kv_free(path);
	kv_free(command);
	kv_free(restore);
	kv_free(show_earlier);
	return object;
}

/* Is the file shown, after newer ones with `shown` values? */
static bool is_wanted(const struct files *f, const struct saved_name *file,
		      const struct saved_name *last, uint64_t shown)
{
	uint64_t since_ms = f->r->pass_ms;

	if (file == last) {
		return true;
	}
	if (since_ms == 0) {
		return is_of_loss(f, file);
	}
	return shown < f->r->values && file->time_ms >= since_ms;
}

/* The files of a loss come first, and the oldest of them last: it has the
 * values from before the loss, while a later one may have applications'
 * defaults. The others follow in the order of time, so that their newest values
 * win. */
static void add_files(json_t *object, const struct files *f)
{
	json_t *list = json_object_get(object, "bring_back");
	const struct saved_name *last = find_last(f);
	uint64_t shown = 0;
	size_t n_lost = 0;

	for (size_t i = f->n; i-- > 0;) {
		json_t *file;

		if (!is_wanted(f, &f->names[i], last, shown)) {
			continue;
		}
		file = describe(f, &f->names[i]);
		shown += json_number_of(file, "file_values");
		if (&f->names[i] == last) {
			(void)json_object_update_existing(object, file);
		}
		if (saved_file_is_forgotten(f->names[i], f->r->forgotten)) {
			json_decref(file);
			continue;
		}
		(void)json_array_insert_new(list, n_lost, file);
		if (json_flag_of(file, "of_loss")) {
			n_lost++;
		}
	}
}

static void add_way(json_t *object, struct files *f)
{
	struct bring_back stores = f->r->stores;

	stores.source_went_back = is_of_loss(f, newest_lost_file(f));
	f->way = bring_back_way(&stores);
	json_add_text(object, "overwrites", bring_back_overwrites(f->way));
	json_add_bool(object, "needs_pause",
		      f->way == BRING_BACK_TO_PAUSED_TARGET);
}

/* The checkpoint has no count after a failover, or a kill. */
static uint64_t count_lost(const struct files *f)
{
	uint64_t values = 0;

	for (size_t i = 0; i < f->n; i++) {
		if (is_of_loss(f, &f->names[i])) {
			char *path = saved_file_path(f->r->state, f->r->route,
						     f->names[i]);

			values += saved_file_count(path);
			kv_free(path);
		}
	}
	return values;
}

json_t *report_replaced(const struct report_replaced *r)
{
	bool may_have_files =
	    r->values > 0 || r->hold_began_ms != 0 || r->has_failed_over;
	struct files f = {.r = r};
	uint64_t values;
	json_t *object;

	if (r->state != NULL && may_have_files) {
		f.names = saved_files_of_route(r->state, r->route, &f.n);
	}
	f.loss_ms = f.n > 0 ? find_loss(&f) : 0;
	values = r->values > 0 ? r->values : count_lost(&f);
	if (values == 0) {
		kv_free(f.names);
		return json_null();
	}
	object = json_object();
	json_add_uint(object, "values", values);
	json_add_uint(object, "file_ms", r->known->file_ms);
	json_add_uint(object, "file_values", r->known->file_values);
	json_add_text(object, "file", NULL);
	json_add_text(object, "restore", NULL);
	json_add_uint(object, "rollback_ms", r->known->rollback_ms);
	json_add_uint(object, "rollback_from_ms", r->known->rollback_from_ms);
	json_add_uint(object, "forgotten_ms", r->forgotten);
	json_add_uint(object, "files", f.n);
	json_add_text(object, "overwrites", NULL);
	json_add_bool(object, "needs_pause", false);
	(void)json_add_array(object, "bring_back");
	if (f.n > 0 && r->stores.source != NULL && r->stores.target != NULL) {

		add_way(object, &f);
		add_files(object, &f);
	}
	kv_free(f.names);
	return object;
}

char *report_command_after_switch(const struct report_replaced *r)
{
	enum bring_back_way way = r->stores.target_is_primary
				      ? BRING_BACK_TO_TARGET
				      : BRING_BACK_TO_SOURCE;
	size_t n = 0;

	if (r->state == NULL || r->stores.source == NULL ||
	    r->stores.target == NULL) {
		return NULL;
	}
	kv_free(saved_files_of_route(r->state, r->route, &n));
	if (n == 0) {
		return NULL;
	}
	return bring_back_command(&r->stores, way, "FILE");
}

json_t *report_files_of_loss(const json_t *replaced)
{
	json_t *found = json_array(), *file;
	size_t i;

	json_array_foreach(json_object_get(replaced, "bring_back"), i, file)
	{
		if (json_flag_of(file, "of_loss")) {
			(void)json_array_append(found, file);
		}
	}
	return found;
}

uint64_t report_count_values(const json_t *files)
{
	uint64_t n = 0;

	for (size_t i = 0; i < json_array_size(files); i++) {
		n += json_number_of(json_array_get(files, i), "file_values");
	}
	return n;
}
