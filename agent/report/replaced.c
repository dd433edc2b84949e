/* replaced.c: what a status and the result of a command say about values that
 * were saved before they were replaced. The checkpoint may name a file that has
 * expired or is on another agent's machine, so the directory decides. */
#include "agent/report/replaced.h"

#include "state/saved_files.h"

/* A file that was begun this long before a rollback's last save is not its. */
#define ROLLBACK_LASTS_MS ((uint64_t)3600 * 1000)
/* For so long, later files do not hide that of a rollback. */
#define ROLLBACK_SHOWN_MS ((uint64_t)24 * 3600 * 1000)

/* The route's files on this machine. Each is known by the time in its name. */
struct files {
	const struct report_replaced *r;
	uint64_t *times; /* the oldest first */
	size_t n;
	uint64_t rollback; /* the file of a recent rollback, or 0 */
	enum bring_back_way way;
};

static uint64_t find_rollback(const struct files *f)
{
	uint64_t saved_ms = f->r->known->rollback_ms;
	uint64_t found = 0;

	if (saved_ms < f->r->pass_ms ||
	    saved_ms + ROLLBACK_SHOWN_MS < f->times[f->n - 1]) {
		return 0;
	}
	for (size_t i = 0; i < f->n && f->times[i] <= saved_ms; i++) {
		if (!saved_file_is_routine(f->times[i]) &&
		    saved_ms - f->times[i] < ROLLBACK_LASTS_MS) {
			found = f->times[i];
		}
	}
	return found;
}

static uint64_t find_last(const struct files *f)
{
	for (size_t i = 0; i < f->n; i++) {
		if (f->times[i] == f->r->known->file_ms) {
			return f->times[i];
		}
	}
	return f->times[f->n - 1];
}

static uint64_t count_values(const struct report_replaced *r, uint64_t time_ms,
			     const char *path)
{
	/* Each agent has a routine file of that name, and a single pass may
	 * have continued one that the checkpoint did not name. */
	bool is_shared =
	    saved_file_is_routine(time_ms) && (r->has_ha || r->pass_ms != 0);

	if (time_ms == r->known->file_ms && !is_shared) {
		return r->known->file_values;
	}
	return saved_file_count(path);
}

static json_t *describe(const struct files *f, uint64_t time_ms)
{
	const struct report_replaced *r = f->r;
	char *path = saved_file_path(r->state, r->route, time_ms);
	char *command = bring_back_command(&r->stores, f->way, path);
	char *restore =
	    bring_back_command(&r->stores, BRING_BACK_TO_TARGET, path);
	json_t *object = json_object();

	json_add_uint(object, "file_ms", time_ms);
	json_add_uint(object, "file_values", count_values(r, time_ms, path));
	json_add_text(object, "file", path);
	json_add_text(object, "restore", restore);
	json_add_text(object, "command", command);
	json_add_bool(object, "of_rollback", time_ms == f->rollback);
	kv_free(path);
	kv_free(command);
	kv_free(restore);
	return object;
}

/* Is an earlier file shown too, after files with `shown` values? */
static bool is_wanted(const struct files *f, uint64_t time_ms, uint64_t shown)
{
	uint64_t since_ms = f->r->pass_ms;

	if (since_ms == 0) {
		return time_ms == f->rollback;
	}
	if (saved_file_is_routine(time_ms)) {
		since_ms = saved_file_day(since_ms);
	}
	return shown < f->r->values && time_ms >= since_ms;
}

/* The oldest file comes first, so that the commands leave the newest values. */
static void add_files(json_t *object, const struct files *f)
{
	json_t *list = json_object_get(object, "bring_back");
	uint64_t last = find_last(f);
	json_t *file = describe(f, last);
	uint64_t shown = json_number_of(file, "file_values");

	(void)json_object_update_existing(object, file);
	(void)json_array_append_new(list, file);
	for (size_t i = f->n; i-- > 0;) {
		if (f->times[i] < last && is_wanted(f, f->times[i], shown)) {
			file = describe(f, f->times[i]);
			shown += json_number_of(file, "file_values");
			(void)json_array_insert_new(list, 0, file);
		}
	}
}

static void add_way(json_t *object, struct files *f)
{
	struct bring_back stores = f->r->stores;

	stores.source_went_back = f->rollback != 0;
	f->way = bring_back_way(&stores);
	json_add_text(object, "overwrites", bring_back_overwrites(f->way));
	json_add_bool(object, "needs_pause",
		      f->way == BRING_BACK_TO_PAUSED_TARGET);
}

json_t *report_replaced(const struct report_replaced *r)
{
	struct files f = {.r = r};
	json_t *object;

	if (r->values == 0) {
		return json_null();
	}
	if (r->state != NULL) {
		f.times = saved_files_of_route(r->state, r->route, &f.n);
	}
	object = json_object();
	json_add_uint(object, "values", r->values);
	json_add_uint(object, "file_ms", r->known->file_ms);
	json_add_uint(object, "file_values", r->known->file_values);
	json_add_text(object, "file", NULL);
	json_add_text(object, "restore", NULL);
	json_add_uint(object, "rollback_ms", r->known->rollback_ms);
	json_add_uint(object, "files", f.n);
	json_add_text(object, "overwrites", NULL);
	json_add_bool(object, "needs_pause", false);
	(void)json_add_array(object, "bring_back");
	if (f.n > 0 && r->stores.source != NULL && r->stores.target != NULL) {
		f.rollback = find_rollback(&f);
		add_way(object, &f);
		add_files(object, &f);
	}
	kv_free(f.times);
	return object;
}
