/* journal_load.c: reads routes' journals for a command that runs no route.
 * It has a loop and a worker of its own. */
#include "agent/process/ha/journal_load.h"

#include "agent/journal/reader.h"
#include "agent/process/agent_int.h"
#include "agent/process/loop.h"

/* The journals are read at the same time. */
struct loads {
	const struct store_registry *registry;
	struct state *state;
	uint64_t timeout_ms;
	struct loop loop;
	struct worker *worker;
	struct sources stores;
	size_t running;
};

struct load {
	struct loads *all;
	char *dir;
	struct journal_place place;
	struct reader reader;
	struct sched_timer limit;
	struct survey_ends surveys;
};

static void limit_fire(struct sched_timer *t)
{
	reader_cancel(&kv_container_of(t, struct load, limit)->reader);
}

static void worker_closed(void *ctx)
{
	(void)ctx;
}

static void end_one(struct loads *all)
{
	if (--all->running == 0) {
		worker_close(all->worker, worker_closed, NULL);
	}
}

static void read_cb(struct reader *r)
{
	struct load *l = kv_container_of(r, struct load, reader);

	if (r->err.status == KV_CANCELED) {
		(void)kv_fail(&r->err, KV_TIMED_OUT, "timed out");
	}
	sched_timer_stop(&l->limit);
	sources_put(&l->all->stores, l->place.store, NULL, NULL);
	survey_leave(&l->surveys);
	end_one(l->all);
}

/* Its result will be in l->reader.err. */
static void begin_load(struct loads *all, const struct conf_route *conf,
		       struct load *l)
{
	struct sched *sched = all->loop.sched;
	struct store *target = NULL;
	char *uri;

	*l = (struct load){.all = all,
			   .place = {.state = all->state,
				     .route = conf->name,
				     .sched = sched,
				     .worker = all->worker},
			   .reader = {.place = &l->place, .done = read_cb},
			   .limit.fire = limit_fire};
	if (store_name(all->registry, conf->target, &target, &l->reader.err) !=
	    KV_OK) {
		return;
	}
	uri = marks_uri(target, conf->meta_prefix);
	l->dir = journal_dir(conf->meta_prefix, conf->name, target);
	l->place.dir = l->dir;
	if (sources_get(&all->stores, all->registry, sched, uri, 0,
			&l->place.store, &l->reader.err) == KV_OK) {
		survey_join(&l->surveys,
			    &(struct survey_home){all->registry, sched,
						  &all->state, all->worker},
			    conf);
		all->running++;
		sched_timer_start(sched, &l->limit, all->timeout_ms);
		reader_start(&l->reader);
	}
	store_forget(target);
	kv_free(uri);
}

/* Reports the first error, and counts the others. */
static int conclude(const struct load *loads, size_t n, struct kv_err *err)
{
	const char *first = NULL;
	size_t failed = 0;

	kv_err_clear(err);
	for (size_t i = 0; i < n; i++) {
		if (loads[i].reader.err.status != KV_OK && failed++ == 0) {
			*err = loads[i].reader.err;
			first = loads[i].place.route;
		}
	}
	if (failed > 1) {
		return kv_wrap(
		    err, "cannot read the journals of route %s and %zu more",
		    first, failed - 1);
	}
	return failed == 0
		   ? KV_OK
		   : kv_wrap(err, "cannot read the journal of route %s", first);
}

static int run_loads(struct loads *all, const struct conf_route *confs,
		     struct load *loads, size_t n, struct kv_err *err)
{
	if (loop_open(&all->loop, err) != KV_OK) {
		return err->status;
	}
	all->worker = worker_open(all->loop.sched, "journal");
	if (all->worker == NULL) {
		loop_close(&all->loop);
		return kv_fail(err, KV_NO_MEMORY, "cannot start a thread");
	}
	all->running = 1; /* keeps the worker open until all have begun */
	for (size_t i = 0; i < n; i++) {
		begin_load(all, &confs[i], &loads[i]);
	}
	end_one(all);
	loop_close(&all->loop);
	return conclude(loads, n, err);
}

static int load_all(const struct store_registry *registry,
		    const struct conf_route *confs, size_t n,
		    struct state *state, uint64_t timeout_ms,
		    struct kv_err *err)
{
	struct loads *all = kv_calloc(1, sizeof *all);
	struct load *loads = kv_calloc(n, sizeof *loads);
	int status;

	all->registry = registry;
	all->state = state;
	all->timeout_ms = timeout_ms;
	status = run_loads(all, confs, loads, n, err);
	for (size_t i = 0; i < n; i++) {
		kv_free(loads[i].dir);
	}
	kv_free(loads);
	kv_free(all);
	return status;
}

int journal_load(const struct store_registry *registry,
		 const struct conf_route *conf, struct state *state,
		 uint64_t timeout_ms, struct kv_err *err)
{
	return load_all(registry, conf, 1, state, timeout_ms, err);
}

int agent_load_journals(struct agent *a, const struct conf_route *confs,
			size_t n, uint64_t timeout_ms, struct kv_err *err)
{
	PRE(a->p.idle && n > 0);
	return load_all(a->p.registry, confs, n, a->state, timeout_ms, err);
}
