/* to_log.c: gives a route's routine saves to the log of deleted values. */
#include "agent/write/replaced/to_log.h"

#include <ctype.h>

#include "agent/context/position.h"
#include "store/base/job.h"
#include "store/base/log.h"
#include "store/base/point.h"

struct append_job {
	struct worker_job job;
	struct route_env *env;
	struct deleted_log *log;
	struct replaced_request *request;
	struct deleted_append append;
	struct kv_err err;
	char *route; /* a reload may free the settings meanwhile */
	struct deleted_value values[];
};

/* The serial follows the clock, because a new leader may not know of its
 * predecessor's last appends. */
static struct state_logged count_append(struct route_env *env)
{
	struct state_logged *last = &position_edit_replaced(env)->logged;

	last->time_ms = sched_wall(env->sched);
	last->serial = KV_MAX(last->serial + 1, last->time_ms);
	return *last;
}

static void count_skipped(struct route_env *env, uint64_t values,
			  const char *reason)
{
	uint64_t due = env_log_due(env, &env->logged.skipped_values, values);

	env->counts.not_saved.skipped += values;
	env->counts.not_saved.last_ms = sched_wall(env->sched);
	if (due > 0) {
		LOG_WARN("deleted values are not kept",
			 LOG_S("route", env->conf->name), LOG_U("values", due),
			 LOG_S("reason", reason));
	}
}

void to_log_omit(struct route_env *env)
{
	(void)count_append(env);
}

void to_log_skip(struct route_env *env, uint64_t values, const char *reason)
{
	(void)count_append(env);
	count_skipped(env, values, reason);
}

static void count_displaced(struct route_env *env, uint64_t values,
			    const char *file)
{
	uint64_t due = env_log_due(env, &env->logged.displaced_values, values);

	env->counts.not_saved.dropped += values;
	env->counts.not_saved.last_ms = sched_wall(env->sched);
	if (due > 0) {
		LOG_WARN("the log of deleted values is full, and drops its "
			 "oldest ones",
			 LOG_S("route", env->conf->name), LOG_U("values", due),
			 LOG_S("file", file));
	}
}

/* ---- the latest burst ---- */

/* Shortens the tree until it has the key. The root is "". */
static void widen_tree(char *tree, struct slice key)
{
	size_t n = 0;

	while (n < key.n && tree[n] != '\0' && (uint8_t)tree[n] == key.p[n]) {
		n++;
	}
	if (tree[n] == '\0' && (n == key.n || key.p[n] == '/')) {
		return;
	}
	if (n != key.n || tree[n] != '/') {
		while (n > 0 && tree[--n] != '/') {
		}
	}
	tree[n] = '\0';
}

/* The tree begins as the key, as far as that is plain text. */
static void begin_burst(struct latest_deletes *d, struct slice key,
			uint64_t now_ms)
{
	*d = (struct latest_deletes){.first_ms = now_ms};
	for (size_t i = 0;
	     i < KV_MIN(key.n, sizeof d->tree - 1) && isprint(key.p[i]) != 0;
	     i++) {
		d->tree[i] = (char)key.p[i];
	}
}

/* A single pass is one burst. */
static void note_burst(struct route_env *env, const struct deleted_append *a)
{
	for (size_t i = 0; i < a->n; i++) {
		struct latest_deletes *d = a->values[i].is_deleted
					       ? &env->counts.latest_deletes
					       : &env->counts.latest_doubted;
		bool has_paused =
		    env->follows &&
		    a->now.time_ms >= d->last_ms + DELETED_QUIET_MS;

		if (!a->values[i].is_deleted && a->values[i].leased) {
			continue; /* a lock */
		}
		if (d->keys == 0 || has_paused) {
			begin_burst(d, a->values[i].key, a->now.time_ms);
		}
		widen_tree(d->tree, a->values[i].key);
		d->last_ms = a->now.time_ms;
		d->keys++;
	}
}

/* ---- the job ---- */

static void append_work(struct worker_job *job)
{
	struct append_job *j = kv_container_of(job, struct append_job, job);

	if (j->log == NULL) {
		(void)kv_fail(&j->err, KV_BAD_ARGUMENT, REPLACED_NO_HOME);
	} else {
		j->err.status = deleted_log_append(j->log, &j->append, &j->err);
	}
}

static void append_done(struct worker_job *job)
{
	struct append_job *j = kv_container_of(job, struct append_job, job);

	if (j->append.displaced > 0) {
		count_displaced(j->env, j->append.displaced,
				deleted_log_path(j->log));
	}
	if (j->err.status == KV_OK) {
		POINT("apply.rescued");
		note_burst(j->env, &j->append);
	} else {
		count_skipped(j->env, j->append.n, j->err.text);
	}
	j->request->done(j->request);
	kv_free(j->route);
	kv_free(j);
}

void to_log_append(struct route_env *env, struct deleted_log *log,
		   struct replaced_request *q)
{
	struct append_job *j =
	    kv_calloc(1, sizeof *j + q->n * sizeof *j->values);
	enum store_kept kept = saving_kept_of(env->target);
	/* Without its ACL, a value must not pass for that of an open znode. */
	enum store_kept kept_by_source =
	    saving_kept_of(env->source) == kept ? kept : STORE_KEPT_NONE;
	struct state_logged before = env->pos.cp.replaced.logged;

	for (size_t i = 0; i < q->n; i++) {
		const struct saved_pair *p = &q->pairs[i];

		j->values[i] = (struct deleted_value){
		    .key = p->source_key.n > 0 ? p->source_key : p->key,
		    .value = p->value,
		    .attrs = p->attrs,
		    .kept = p->is_from_source ? kept_by_source : kept,
		    .leased = p->leased,
		    .lease = p->lease,
		    .is_deleted = p->is_deleted};
	}
	j->env = env;
	j->log = log;
	j->request = q;
	j->route = kv_strdup(env->conf->name);
	j->append = (struct deleted_append){.route = j->route,
					    .keep_ms = conf_keep_ms(env->conf),
					    .before = before,
					    .now = count_append(env),
					    .syncs = q->syncs,
					    .values = j->values,
					    .n = q->n};
	job_submit(env->worker, &j->job, append_work, append_done);
}
