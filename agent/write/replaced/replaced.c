/* replaced.c: saves the values that a route is about to overwrite or delete,
 * unless they are superseded. Callbacks only record and wake step(), which
 * takes a group of requests through its stages. */
#include "agent/write/replaced/replaced.h"

#include "agent/context/env.h"
#include "agent/context/position.h"
#include "agent/context/text/topic.h"
#include "agent/write/replaced/bring_back.h"
#include "state/saved_files.h"
#include "store/base/log.h"
#include "store/base/point.h"
#include "store/base/scope.h"

#define STREAM_FILE_MS (3600U * 1000)
#define IDLE_MS 1000   /* until the file is closed */
#define QUIET_MS 10000 /* until the log gets the rest of a tally */
/* The free space is measured again after this many bytes, or this part of the
 * room. On disk, a pair can take five times its estimated size. */
#define ROOM_MAX ((uint64_t)8 << 20)
#define ROOM_PARTS 8
#define NO_ROOM                                                               \
	"the saved files would take more than half of the free space beside " \
	"the state file"

struct file {
	struct saved_name name; /* its time is 0 if it is not begun */
	uint64_t began_ms;	/* that time by sched_now() */
	uint64_t values;
};

/* What may happen to routine values so often that the log only counts it. */
enum tally_kind { TALLY_SKIPPED, TALLY_DROPPED, TALLY_AGAIN, TALLY_KINDS };

struct tally {
	enum tally_kind kind;
	const struct route_env *env;
	struct env_log_limit limit;
	struct scope_timer quiet;
	char *detail; /* of the latest values */
};

struct replaced {
	struct route_env *env;
	struct replaced_place place;
	struct sched_task step;
	struct scope scope;
	struct list queue; /* of struct replaced_request */
	struct file files[REPLACED_OCCASIONS];
	uint64_t newest_ms; /* of their names, except for routine files */
	struct kv_err err;  /* of the last group that was not routine */
	struct tally tallies[TALLY_KINDS];
	struct env_log_limit overridden;

	/* ---- the group of requests under way */
	enum { IDLE, MEASURES, CLOSES, SAVES } activity;
	struct list group;
	enum replaced_occasion occasion;
	struct saved_pair *pairs;
	size_t n, cap;
	size_t overrides;
	uint64_t bytes; /* that they will take */
	struct scope_job measuring;
	uint64_t today_ms; /* for that job */
	struct kv_err measure_err;
	uint64_t room;	     /* the job's result, less what was saved since */
	bool is_today_large; /* likewise; see is_today_large() */
	bool measures_open_file;
	struct saving saving;
	struct scope_work saves, closes;

	/* ---- the open file */
	struct store *store; /* NULL: none */
	char *path;
	struct file open;
	struct scope_timer idle;
	struct env_log_limit logged;
};

/* ---- tallies ---- */

static void log_tally(const struct tally *t, uint64_t values)
{
	const char *route = t->env->conf->name;

	if (values == 0) {
		return;
	}
	if (t->kind == TALLY_SKIPPED) {
		LOG_WARN("replaced values are not saved", LOG_S("route", route),
			 LOG_U("values", values), LOG_S("reason", t->detail));
	} else if (t->kind == TALLY_AGAIN) {
		LOG_INFO("replaced values are saved again",
			 LOG_S("route", route), LOG_U("values", values),
			 LOG_S("file", t->detail));
	} else {
		LOG_WARN("saved values are overwritten by newer ones",
			 LOG_S("route", route), LOG_U("values", values),
			 LOG_S("file", t->detail),
			 LOG_S("reason", "space is short; exclude keys that "
					 "are constantly recreated"));
	}
}

static void flush_tally(void *ctx)
{
	struct tally *t = ctx;

	log_tally(t, t->limit.unlogged);
	t->limit.unlogged = 0;
}

static void tally(struct replaced *r, enum tally_kind kind, uint64_t values,
		  const char *detail)
{
	struct tally *t = &r->tallies[kind];

	kv_free(t->detail);
	t->detail = kv_strdup(detail);
	log_tally(t, env_log_due(r->env, &t->limit, values));
	scope_timer_start(&r->scope, &t->quiet, QUIET_MS, flush_tally, t);
}

static void count_skipped(struct replaced *r, uint64_t values,
			  const char *reason)
{
	r->env->counts.not_saved.skipped += values;
	r->env->counts.not_saved.last_ms = sched_wall(r->env->sched);
	tally(r, TALLY_SKIPPED, values, reason);
}

static void count_dropped(struct replaced *r, uint64_t values)
{
	r->env->counts.not_saved.dropped += values;
	r->env->counts.not_saved.last_ms = sched_wall(r->env->sched);
	tally(r, TALLY_DROPPED, values, r->path);
}

/* ---- the open file ---- */

static void log_file(const struct replaced *r)
{
	const struct conf_route *conf = r->env->conf;
	struct bring_back stores = bring_back_of_open(r->env->source, conf);
	enum bring_back_way way = bring_back_way(&stores);
	char *command;
	enum log_level level = r->open.name.kind == SAVED_ROUTINE
				   ? LOG_LEVEL_INFO
				   : LOG_LEVEL_WARN;

	if (saved_file_is_forgotten(r->open.name, replaced_forgotten(r->env))) {
		LOG_OUTCOME(
		    "replaced values are saved", LOG_S("route", conf->name),
		    LOG_U("values", r->open.values), LOG_S("file", r->path));
		return;
	}
	command = bring_back_command(&stores, way, r->path);
	LOG_TOPIC(TOPIC_OUTCOME, level, "replaced values are saved",
		  LOG_S("route", conf->name), LOG_U("values", r->open.values),
		  LOG_S("file", r->path),
		  LOG_S("overwrites", bring_back_overwrites(way)),
		  LOG_S("restore", command));
	kv_free(command);
}

static void log_overrides(struct replaced *r, uint64_t n)
{
	uint64_t due = env_log_due(r->env, &r->overridden, n);

	if (due > 0) {
		LOG_INFO("overriding the values of a later route",
			 LOG_S("route", r->env->conf->name),
			 LOG_U("values", due), LOG_S("file", r->path));
	}
}

static void close_file(void *ctx)
{
	struct replaced *r = ctx;

	if (r->logged.unlogged > 0) {
		log_file(r);
	}
	if (r->store != NULL) {
		store_close(r->store, NULL, NULL);
	}
	kv_free(r->path);
	r->store = NULL;
	r->path = NULL;
	r->logged = (struct env_log_limit){0};
}

static bool has_name(const struct file *f, struct saved_name name)
{
	return f->name.kind == name.kind && f->name.time_ms == name.time_ms;
}

/* The group's file with this name, which an earlier run may have begun. */
static const struct file *file_at(struct replaced *r, enum saved_kind kind,
				  uint64_t time_ms)
{
	const struct state_replaced *known = &r->env->pos.cp.replaced;
	struct file *f = &r->files[r->occasion];
	struct saved_name name = {kind, time_ms};

	if (!has_name(f, name)) {
		*f = (struct file){.name = name,
				   .values = saved_file_is_last(name, known)
						 ? known->file_values
						 : 0};
	}
	return f;
}

/* Does the group have values that the source has lost? */
static bool saves_loss(const struct replaced *r)
{
	if (r->occasion == REPLACED_ROUTINE) {
		return false;
	}
	if (r->occasion == REPLACED_RELEASE) {
		return r->env->pos.cp.hold.replaced != 0;
	}
	return r->occasion == REPLACED_RETURNED || env_source_went_back(r->env);
}

/* Does the group have values that --forget discards? */
static bool saves_rehearsal(const struct replaced *r)
{
	const struct state_checkpoint *cp = &r->env->pos.cp;

	if (cp->doubt.released != STATE_RELEASED_FORGET ||
	    r->occasion != REPLACED_PASS) {
		return false;
	}
	if (saves_loss(r) || r->env->conf->is_once) {
		return false;
	}
	/* A new state also finds the notice of a rehearsal that is long over.
	 */
	return cp->counters.reconciles > 0;
}

static enum saved_kind kind_of_new_file(const struct replaced *r)
{
	return saves_loss(r) ? SAVED_LOST : SAVED_REPLACED;
}

static bool needs_new_file(const struct replaced *r, const struct file *f)
{
	if (f->name.time_ms == 0 || f->name.kind != kind_of_new_file(r)) {
		return true;
	}
	if (saves_loss(r)) {
		return f->name.time_ms < r->env->pos.cp.hold.began_ms;
	}
	return r->occasion == REPLACED_STREAM &&
	       sched_now(r->env->sched) - f->began_ms >= STREAM_FILE_MS;
}

static const struct file *file_of_group(struct replaced *r)
{
	struct file *f = &r->files[r->occasion];
	uint64_t now = sched_now(r->env->sched);
	/* The hold may have begun at an agent whose clock is ahead. */
	uint64_t wall_ms =
	    KV_MAX(sched_wall(r->env->sched), r->env->pos.cp.hold.began_ms);
	uint64_t rehearsal_ms =
	    r->env->pos.cp.doubt.forgotten + SAVED_FILE_REHEARSAL_MS;

	if (r->occasion == REPLACED_ROUTINE) {
		return file_at(r, SAVED_ROUTINE,
			       saved_file_day(sched_wall(r->env->sched)));
	}
	if (wall_ms > rehearsal_ms && saves_rehearsal(r)) {
		/* The file is dated back for saved_file_is_forgotten(). */
		return file_at(r, SAVED_REPLACED, rehearsal_ms);
	}
	if (needs_new_file(r, f)) {
		r->newest_ms = KV_MAX(wall_ms, r->newest_ms + 1);
		*f = (struct file){.name = {kind_of_new_file(r), r->newest_ms},
				   .began_ms = now};
	}
	return f;
}

static int open_file(struct replaced *r, struct kv_err *err)
{
	const struct file *f = file_of_group(r);

	if (r->path == NULL || !has_name(&r->open, f->name)) {
		close_file(r);
		r->open = *f;
		r->path = saved_file_path(r->place.state, r->env->conf->name,
					  f->name);
	}
	if (r->store != NULL) {
		return KV_OK;
	}
	return saving_open(r->place.registry, r->env->target, r->path,
			   &r->store, err);
}

/* ---- a group of requests ---- */

static struct replaced_request *request_of(struct list *link)
{
	return kv_container_of(link, struct replaced_request, link);
}

static bool fits_group(const struct replaced *r,
		       const struct replaced_request *q)
{
	return q->occasion == r->occasion && r->n + q->n <= SAVING_KEYS &&
	       r->bytes + saving_bytes(q->pairs, q->n) <= SAVING_BYTES;
}

/* Requests that have waited together share one sync of the disk. */
static void take_group(struct replaced *r)
{
	struct list *first = list_first(&r->queue);

	r->occasion = request_of(first)->occasion;
	r->n = r->overrides = r->bytes = 0;
	do {
		const struct replaced_request *q = request_of(first);

		mem_grow((void **)&r->pairs, &r->cap, r->n + q->n,
			 sizeof *r->pairs);
		memcpy(r->pairs + r->n, q->pairs, q->n * sizeof *r->pairs);
		r->n += q->n;
		r->overrides += q->overrides;
		r->bytes += saving_bytes(q->pairs, q->n);
		list_remove(first);
		list_push_back(&r->group, first);
		first = list_first(&r->queue);
	} while (first != NULL && fits_group(r, request_of(first)));
}

static const char *remedy_for(const struct replaced *r, int status)
{
	if (r->place.is_in_default_folder) {
		return "set XDG_STATE_HOME to a writable directory with room";
	}
	return status == KV_NO_SPACE
		   ? "free some space, shorten keep_replaced"
		   : "make the directory of the state file writable";
}

static void explain_failure(const struct replaced *r, const struct kv_err *why,
			    struct kv_err *out)
{
	(void)kv_fail(out, KV_NO_SPACE,
		      ENV_UNSAVED ": %.320s; %s, or %s to replace values "
				  "without saving them",
		      why->text, remedy_for(r, why->status),
		      conf_is_from_file(r->env->conf)
			  ? "set `keep_replaced: off`"
			  : "add --keep-replaced off");
}

/* The applies go on in a task of their own, so `r` stays valid. */
static void answer_group(struct replaced *r, const struct kv_err *err)
{
	struct kv_err answer = {0};
	struct list *first;

	r->activity = IDLE;
	if (r->occasion != REPLACED_ROUTINE) {
		if (err->status != KV_OK) {
			explain_failure(r, err, &answer);
		}
		r->err = answer;
	} else if (err->status != KV_OK) {
		count_skipped(r, r->n, err->text);
	}
	while ((first = list_pop_front(&r->group)) != NULL) {
		request_of(first)->err = answer;
		request_of(first)->done(request_of(first));
	}
	scope_timer_start(&r->scope, &r->idle, IDLE_MS, close_file, r);
}

/* ---- MEASURES ---- */

/* Runs on the worker. Removes routine files, the oldest first, until the group
 * fits. Today's files make room only for values that must be saved. */
static void make_room(struct replaced *r)
{
	uint64_t before =
	    r->occasion == REPLACED_ROUTINE ? r->today_ms : UINT64_MAX;
	struct kv_err *err = &r->measure_err;
	struct arena arena = {0};
	struct saved_file *files = NULL;
	size_t n = 0;

	err->status = saved_files_list(r->place.state, &arena, &files, &n, err);
	for (size_t i = 0; i < n && r->room < r->bytes && err->status == KV_OK;
	     i++) {
		const struct saved_file *f = &files[i];

		if (f->name.kind == SAVED_ROUTINE && f->name.time_ms < before &&
		    saved_file_remove(f->path, err) == KV_OK) {
			LOG_WARN("saved values of missing keys are removed "
				 "to make room",
				 LOG_S("file", f->path));
			err->status =
			    saved_files_room(r->place.state, &r->room, err);
		}
	}
	arena_free(&arena);
}

/* Runs on the worker. Have today's routine files used half of all that the
 * files may take? The rest is then kept for keys that they lack, and for one
 * more value of each other key (saving.h). So a key which is constantly
 * recreated leaves room for a lost tree. */
static bool is_today_large(struct replaced *r)
{
	struct arena arena = {0};
	struct saved_file *files = NULL;
	uint64_t today = 0, rest = r->room;
	size_t n = 0;

	r->measure_err.status = saved_files_list(r->place.state, &arena, &files,
						 &n, &r->measure_err);
	for (size_t i = 0; i < n; i++) {
		if (files[i].name.kind != SAVED_ROUTINE) {
			continue;
		}
		if (files[i].name.time_ms == r->today_ms) {
			today += files[i].bytes;
		} else {
			rest += files[i].bytes; /* make_room() would free it */
		}
	}
	arena_free(&arena);
	return today > rest;
}

static void measure_work(void *ctx)
{
	struct replaced *r = ctx;

	kv_err_clear(&r->measure_err);
	r->room = 0;
	if (r->place.state == NULL) {
		(void)kv_fail(&r->measure_err, KV_BAD_ARGUMENT,
			      "neither XDG_STATE_HOME nor HOME is set");
		return;
	}
	r->measure_err.status =
	    saved_files_room(r->place.state, &r->room, &r->measure_err);
	/* Closing the file comes first, because it may free enough. */
	if (r->measure_err.status == KV_OK && r->room < r->bytes &&
	    !r->measures_open_file) {
		make_room(r);
	}
	if (r->measure_err.status == KV_OK) {
		r->is_today_large = is_today_large(r);
	}
}

static void wake(void *ctx)
{
	struct replaced *r = ctx;

	scope_wake(&r->scope);
}

static bool is_space_short(const struct replaced *r)
{
	return r->is_today_large || r->room < r->bytes;
}

static void begin_measure(struct replaced *r)
{
	r->activity = MEASURES;
	r->measures_open_file = r->store != NULL;
	r->today_ms = saved_file_day(sched_wall(r->env->sched));
	scope_submit(&r->scope, &r->measuring, r->env->worker, measure_work,
		     wake, r);
}

/* ---- CLOSES ---- */

static void closed_cb(void *ctx)
{
	struct replaced *r = ctx;

	(void)scope_end(&r->closes);
}

/* The WAL of an open file takes up to 4 MiB of the room, even if values are
 * only overwritten. So close the file, and measure again. */
static void begin_close(struct replaced *r)
{
	struct store *store = r->store;

	r->activity = CLOSES;
	r->store = NULL;
	scope_begin(&r->scope, &r->closes, NULL, NULL);
	store_close(store, closed_cb, r);
}

/* ---- SAVES ---- */

static void saved_cb(struct saving *s)
{
	(void)scope_end(&kv_container_of(s, struct replaced, saving)->saves);
}

static void begin_save(struct replaced *r)
{
	struct kv_err err = {0};

	if (open_file(r, &err) != KV_OK) {
		answer_group(r, &err);
		return;
	}
	r->activity = SAVES;
	r->saving = (struct saving){
	    .file = r->store,
	    .aside = REPLACED_EARLIER,
	    .newest_wins = true,
	    .saves_space = r->occasion == REPLACED_ROUTINE && is_space_short(r),
	    .room = r->room,
	    .pairs = r->pairs,
	    .n = r->n,
	    .cb = saved_cb};
	r->room -= KV_MIN(r->bytes, r->room);
	scope_begin(&r->scope, &r->saves, NULL, NULL);
	saving_start(&r->saving);
}

static void conclude_measure(struct replaced *r)
{
	struct kv_err err = {0};

	if (r->measure_err.status != KV_OK) {
		answer_group(r, &r->measure_err);
	} else if (is_space_short(r) && r->store != NULL) {
		begin_close(r);
	} else if (r->room >= r->bytes) {
		r->room =
		    KV_MAX(KV_MIN(r->room / ROOM_PARTS, ROOM_MAX), r->bytes);
		begin_save(r);
	} else if (r->occasion == REPLACED_ROUTINE) {
		begin_save(r); /* of the values that need little or no room */
	} else {
		(void)kv_fail(&err, KV_NO_SPACE, NO_ROOM);
		answer_group(r, &err);
	}
}

/* The status names one file. A routine one must not hide another of the same
 * day, except that a single pass has to name a file of its own. */
static bool is_shown(const struct replaced *r)
{
	uint64_t other_ms =
	    r->env->follows ? r->env->pos.cp.replaced.file_ms : r->newest_ms;

	return r->occasion != REPLACED_ROUTINE ||
	       other_ms <= r->open.name.time_ms;
}

/* The file has `n` more values, and `again` others were saved in place. */
static void count_values(struct replaced *r, uint64_t n, uint64_t again)
{
	struct route_env *env = r->env;
	struct state_replaced *known = position_edit_replaced(env);
	struct file *f = &r->files[r->occasion];

	r->open.values += n;
	if (has_name(f, r->open.name)) {
		f->values = r->open.values;
	}
	env->counts.saved_values += n + again;
	known->values += n;
	if (is_shown(r)) {
		known->file_ms = r->open.name.time_ms;
		known->file_is_routine = r->open.name.kind == SAVED_ROUTINE;
		known->file_values = r->open.values;
	}
	if (r->open.name.kind == SAVED_LOST) {
		position_edit_hold(env)->saved += n;
	}
	if (r->open.name.kind == SAVED_LOST && env_source_went_back(env)) {
		/* So a command that was shown also covers keys that return
		 * later. */
		r->files[REPLACED_RETURNED] = r->open;
		known->rollback_from_ms = env->pos.cp.hold.began_ms;
		known->rollback_ms = sched_wall(env->sched);
	}
	if (r->overrides == r->n) {
		log_overrides(r, n + again);
		return;
	}
	if (n > 0 && env_log_due(env, &r->logged, n) > 0) {
		log_file(r);
	}
	if (again > 0) {
		tally(r, TALLY_AGAIN, again, r->path);
	}
}

static void conclude_save(struct replaced *r)
{
	const struct saving *s = &r->saving;
	/* A day's file gets an equal value at a second loss. Other files mostly
	 * get one when a write is retried. */
	size_t again = r->occasion == REPLACED_ROUTINE ? s->rewritten : 0;

	if (s->err.status != KV_OK) {
		close_file(r);
		answer_group(r, &s->err);
		return;
	}
	POINT("apply.rescued");
	if (s->dropped > 0) {
		count_dropped(r, s->dropped);
	}
	if (s->skipped > 0) {
		count_skipped(r, s->skipped, NO_ROOM);
	}
	if (s->written + again > 0) {
		count_values(r, s->written, again);
	}
	answer_group(r, &s->err);
}

/* ---- the step ---- */

static void begin_group(struct replaced *r)
{
	scope_timer_stop(&r->idle);
	take_group(r);
	if (r->store != NULL && r->bytes <= r->room) {
		begin_save(r);
	} else {
		begin_measure(r);
	}
}

static void step(struct sched_task *task)
{
	struct replaced *r = kv_container_of(task, struct replaced, step);

	if (r->activity == MEASURES && !scope_job_is_pending(&r->measuring)) {
		conclude_measure(r);
	} else if (r->activity == CLOSES && !scope_is_pending(&r->closes)) {
		begin_measure(r);
	} else if (r->activity == SAVES && !scope_is_pending(&r->saves)) {
		conclude_save(r);
	}
	while (r->activity == IDLE && !list_empty(&r->queue)) {
		begin_group(r);
	}
}

/* ---- the interface ---- */

struct replaced *replaced_open(struct route_env *env,
			       const struct replaced_place *place)
{
	struct replaced *r;

	if (place->registry == NULL) {
		return NULL;
	}
	r = kv_calloc(1, sizeof *r);
	r->env = env;
	r->place = *place;
	r->step.run = step;
	scope_init(&r->scope, env->sched, &r->step);
	list_init(&r->queue);
	list_init(&r->group);
	for (enum tally_kind kind = 0; kind < TALLY_KINDS; kind++) {
		r->tallies[kind] = (struct tally){.kind = kind, .env = env};
	}
	return r;
}

void replaced_close(struct replaced *r)
{
	if (r == NULL) {
		return;
	}
	PRE(r->activity == IDLE && list_empty(&r->queue));
	close_file(r);
	scope_cancel(&r->scope);
	sched_unpost(&r->step);
	for (enum tally_kind kind = 0; kind < TALLY_KINDS; kind++) {
		flush_tally(&r->tallies[kind]);
		kv_free(r->tallies[kind].detail);
	}
	kv_free(r->pairs);
	kv_free(r);
}

bool replaced_is_on(const struct replaced *r)
{
	return r != NULL && conf_keep_ms(r->env->conf) != 0;
}

void replaced_save(struct replaced *r, struct replaced_request *q)
{
	PRE(IN(1, q->n, SAVING_KEYS));
	list_init(&q->link);
	list_push_back(&r->queue, &q->link);
	wake(r);
}

void replaced_end(struct replaced *r, enum replaced_occasion occasion)
{
	if (r != NULL) {
		r->files[occasion] = (struct file){0};
	}
}

const char *replaced_trouble(const struct replaced *r)
{
	return replaced_is_on(r) && r->err.status != KV_OK ? r->err.text : NULL;
}

uint64_t replaced_forgotten(const struct route_env *env)
{
	if (env->conf->is_once) { /* its command writes to the target */
		return 0;
	}
	return KV_MAX(env->pos.cp.doubt.forgotten, env->shared.forgotten);
}
