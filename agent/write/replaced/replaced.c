/* replaced.c: saves the values that a route is about to overwrite or delete,
 * unless they are superseded. Callbacks only record and wake step(), which
 * takes a group of requests through its stages. */
#include "agent/write/replaced/replaced.h"

#include "agent/context/env.h"
#include "agent/context/position.h"
#include "agent/context/text/topic.h"
#include "agent/write/replaced/bring_back.h"
#include "agent/write/replaced/to_log.h"
#include "state/saved_files.h"
#include "store/base/log.h"
#include "store/base/point.h"
#include "store/base/scope.h"

#define STREAM_FILE_MS (3600U * 1000)
#define IDLE_MS 1000 /* until the file is closed */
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

struct replaced {
	struct route_env *env;
	struct replaced_place place;
	struct sched_task step;
	struct scope scope;
	struct list queue; /* of struct replaced_request */
	struct file files[REPLACED_OCCASIONS];
	uint64_t newest_ms; /* of their names */
	struct kv_err err;  /* of the last group */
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
	struct kv_err measure_err;
	uint64_t room; /* the job's result, less what was saved since */
	struct saving saving;
	struct scope_work saves, closes;

	/* ---- the open file */
	struct store *store; /* NULL: none */
	char *path;
	struct file open;
	struct scope_timer idle;
	struct env_log_limit logged;
};

/* ---- the open file ---- */

static void log_file(const struct replaced *r)
{
	const struct conf_route *conf = r->env->conf;
	struct bring_back stores = bring_back_of_open(r->env->source, conf);
	enum bring_back_way way = bring_back_way(&stores);
	char *command;

	if (saved_file_is_forgotten(r->open.name, replaced_forgotten(r->env))) {
		LOG_OUTCOME(
		    "replaced values are saved", LOG_S("route", conf->name),
		    LOG_U("values", r->open.values), LOG_S("file", r->path));
		return;
	}
	command = bring_back_command(&stores, way, r->path);
	LOG_TOPIC(TOPIC_OUTCOME, LOG_LEVEL_WARN, "replaced values are saved",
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
	if (err->status != KV_OK) {
		explain_failure(r, err, &answer);
	}
	r->err = answer;
	while ((first = list_pop_front(&r->group)) != NULL) {
		request_of(first)->err = answer;
		request_of(first)->done(request_of(first));
	}
	scope_timer_start(&r->scope, &r->idle, IDLE_MS, close_file, r);
}

/* ---- MEASURES ---- */

/* Runs on the worker. Removes daily files, the oldest first, until the group
 * fits. Their values were only saved as a precaution. */
static void make_room(struct replaced *r)
{
	struct kv_err *err = &r->measure_err;
	struct arena arena = {0};
	struct saved_file *files = NULL;
	size_t n = 0;

	err->status = saved_files_list(r->place.state, &arena, &files, &n, err);
	for (size_t i = 0; i < n && r->room < r->bytes && err->status == KV_OK;
	     i++) {
		if (files[i].name.kind == SAVED_ROUTINE &&
		    saved_file_remove(files[i].path, err) == KV_OK) {
			LOG_WARN("saved values of missing keys are removed "
				 "to make room",
				 LOG_S("file", files[i].path));
			err->status =
			    saved_files_room(r->place.state, &r->room, err);
		}
	}
	arena_free(&arena);
}

static void measure_work(void *ctx)
{
	struct replaced *r = ctx;

	kv_err_clear(&r->measure_err);
	r->room = 0;
	if (r->place.state == NULL) {
		(void)kv_fail(&r->measure_err, KV_BAD_ARGUMENT,
			      REPLACED_NO_HOME);
		return;
	}
	r->measure_err.status =
	    saved_files_room(r->place.state, &r->room, &r->measure_err);
	if (r->measure_err.status == KV_OK && r->room < r->bytes) {
		make_room(r);
	}
}

static void wake(void *ctx)
{
	struct replaced *r = ctx;

	scope_wake(&r->scope);
}

static void begin_measure(struct replaced *r)
{
	r->activity = MEASURES;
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
	r->saving = (struct saving){.file = r->store,
				    .aside = REPLACED_EARLIER,
				    .newest_wins = true,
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
	} else if (r->room < r->bytes && r->store != NULL) {
		begin_close(r);
	} else if (r->room >= r->bytes) {
		r->room =
		    KV_MAX(KV_MIN(r->room / ROOM_PARTS, ROOM_MAX), r->bytes);
		begin_save(r);
	} else {
		(void)kv_fail(&err, KV_NO_SPACE, NO_ROOM);
		answer_group(r, &err);
	}
}

/* The file has `n` more values. */
static void count_values(struct replaced *r, uint64_t n)
{
	struct route_env *env = r->env;
	struct state_replaced *known = position_edit_replaced(env);
	struct file *f = &r->files[r->occasion];

	r->open.values += n;
	if (has_name(f, r->open.name)) {
		f->values = r->open.values;
	}
	env->counts.saved_values += n;
	known->values += n;
	known->file_ms = r->open.name.time_ms;
	known->file_is_routine = false;
	known->file_values = r->open.values;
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
		log_overrides(r, n);
	} else if (env_log_due(env, &r->logged, n) > 0) {
		log_file(r);
	}
}

static void conclude_save(struct replaced *r)
{
	const struct saving *s = &r->saving;

	if (s->err.status != KV_OK) {
		close_file(r);
		answer_group(r, &s->err);
		return;
	}
	POINT("apply.rescued");
	if (s->written > 0) {
		count_values(r, s->written);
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
	if (q->occasion == REPLACED_ROUTINE) {
		to_log_append(r->env, r->place.log, q);
		return;
	}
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
