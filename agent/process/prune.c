/* prune.c: removes saved files and deleted values once they are older than
 * their route's `keep_replaced`. */
#include "agent/process/agent_int.h"
#include "state/saved_files.h"
#include "store/base/job.h"
#include "store/base/log.h"

#define INTERVAL_MAX_MS ((uint64_t)3600 * 1000)
#define SCRATCH_MS (24 * INTERVAL_MAX_MS)

static void prune_file(const struct prune *p, const struct saved_file *f)
{
	const uint64_t *keep_ms =
	    key_table_find(&p->routes, slice_str(f->route));
	struct kv_err err = {0};

	if (keep_ms == NULL || f->written_ms + *keep_ms > p->wall_ms) {
		return;
	}
	if (saved_file_remove(f->path, &err) == KV_OK) {
		LOG_INFO("replaced values have expired",
			 LOG_S("file", f->path));
	} else {
		LOG_WARN("expired values are not removed",
			 LOG_S("reason", err.text));
	}
}

static void prune_log(const struct prune *p, struct deleted_log *log)
{
	struct kv_err err = {0};
	int status = KV_OK;

	for (size_t i = 0; i < p->n_kept && status == KV_OK; i++) {
		status = deleted_log_set_keep(log, p->kept[i].route,
					      p->kept[i].keep_ms, &err);
	}
	if (status != KV_OK ||
	    deleted_log_prune(log, p->wall_ms, &err) != KV_OK) {
		LOG_WARN("expired values are not removed",
			 LOG_S("reason", err.text));
	}
}

static void prune_work(struct worker_job *job)
{
	const struct agent *a = kv_container_of(job, struct agent, prune.job);
	struct arena arena = {0};
	struct saved_file *files;
	size_t n;

	/* If the directory cannot be read, a save reports that. */
	if (saved_files_list(a->saves.state, &arena, &files, &n, NULL) ==
	    KV_OK) {
		for (size_t i = 0; i < n; i++) {
			prune_file(&a->prune, &files[i]);
		}
	}
	arena_free(&arena);
	saved_files_remove_scratch(a->saves.state,
				   a->prune.wall_ms - SCRATCH_MS);
	prune_log(&a->prune, a->saves.log);
}

static void prune_done(struct worker_job *job)
{
	struct agent *a = kv_container_of(job, struct agent, prune.job);
	struct prune *p = &a->prune;

	PRE(p->is_busy);
	p->is_busy = false;
	key_table_clear(&p->routes);
	while (p->n_kept > 0) {
		kv_free(p->kept[--p->n_kept].route);
	}
	kv_free(p->kept);
	p->kept = NULL;
	p->cap_kept = 0;
	if (!a->stopping) {
		sched_timer_start(a->p.sched, &p->timer,
				  p->is_due ? 0 : p->shortest_ms);
	}
}

static void note_route(struct agent *a, const char *name, uint64_t keep_ms)
{
	struct prune *p = &a->prune;
	char *word = saved_file_route(a->saves.state, name);
	uint64_t *longest_ms = key_table_add(&p->routes, slice_str(word));

	*longest_ms = KV_MAX(*longest_ms, keep_ms);
	kv_free(word);
	mem_grow((void **)&p->kept, &p->cap_kept, p->n_kept + 1,
		 sizeof *p->kept);
	p->kept[p->n_kept++] = (struct prune_route){kv_strdup(name), keep_ms};
}

/* A route's setting also applies to the files of its way back, which may have
 * ended long ago. */
static void note_routes(struct agent *a)
{
	struct agent_route *r = NULL;

	a->prune.shortest_ms = INTERVAL_MAX_MS;
	while ((r = agent_next(a, r)) != NULL) {
		uint64_t keep_ms = conf_keep_ms(&r->conf);
		char *back;

		if (keep_ms == 0) {
			continue;
		}
		note_route(a, r->conf.name, keep_ms);
		back = kv_asprintf("%s-back", r->conf.name);
		if (agent_find(a, back) == NULL) {
			note_route(a, back, keep_ms);
		}
		kv_free(back);
		a->prune.shortest_ms = KV_MIN(a->prune.shortest_ms, keep_ms);
	}
}

static void prune_fire(struct sched_timer *timer)
{
	struct agent *a = kv_container_of(timer, struct agent, prune.timer);
	struct prune *p = &a->prune;

	PRE(!p->is_busy);
	if (a->stopping) {
		return;
	}
	note_routes(a);
	p->is_busy = true;
	p->is_due = false;
	p->wall_ms = sched_wall(a->p.sched);
	job_submit(a->worker, &p->job, prune_work, prune_done);
}

void agent_prune_soon(struct agent *a)
{
	struct prune *p = &a->prune;

	if (a->saves.registry == NULL || a->saves.state == NULL ||
	    a->stopping) {
		return;
	}
	/* Such an agent only serves one command. */
	if (a->p.idle || a->p.spares_files) {
		return;
	}
	p->is_due = true;
	p->timer.fire = prune_fire;
	if (!p->is_busy) {
		sched_timer_start(a->p.sched, &p->timer, 0);
	}
}

void agent_prune_stop(struct agent *a)
{
	sched_timer_stop(&a->prune.timer);
}
