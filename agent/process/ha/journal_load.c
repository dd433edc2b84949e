/* journal_load.c: reads a route's journal for a command that runs no route.
 * It has a loop and a worker of its own. */
#include "agent/process/ha/journal_load.h"

#include "agent/journal/reader.h"
#include "agent/process/agent_int.h"
#include "agent/process/loop.h"

struct load {
	struct journal_place place;
	struct reader reader;
	struct sched_timer limit;
	struct survey_claims claims;
};

static void limit_fire(struct sched_timer *t)
{
	reader_cancel(&kv_container_of(t, struct load, limit)->reader);
}

static void worker_closed(void *ctx)
{
	(void)ctx;
}

static void read_cb(struct reader *r)
{
	struct load *l = kv_container_of(r, struct load, reader);

	if (r->err.status == KV_CANCELED) {
		(void)kv_fail(&r->err, KV_TIMED_OUT, "timed out");
	}
	sched_timer_stop(&l->limit);
	store_close(l->place.store, NULL, NULL);
	survey_release(&l->claims);
	worker_close(l->place.worker, worker_closed, NULL);
}

int journal_load(const struct store_registry *registry,
		 const struct conf_route *conf, struct state *state,
		 uint64_t timeout_ms, struct kv_err *err)
{
	struct load l = {.place = {.state = state, .route = conf->name},
			 .reader = {.place = &l.place, .done = read_cb},
			 .limit.fire = limit_fire};
	struct store *target;
	struct loop loop;
	char *uri, *dir;

	if (store_name(registry, conf->target, &target, err) != KV_OK ||
	    loop_open(&loop, err) != KV_OK) {
		store_forget(target);
		return err->status;
	}
	uri = marks_uri(target, conf->meta_prefix);
	l.place.dir = dir = journal_dir(conf->meta_prefix, conf->name, target);
	l.place.sched = loop.sched;
	l.place.worker = worker_open(loop.sched, "journal");
	if (l.place.worker == NULL) {
		(void)kv_fail(&l.reader.err, KV_NO_MEMORY,
			      "cannot start a thread");
	} else if (store_open(registry, loop.sched, uri, 0, &l.place.store,
			      &l.reader.err) != KV_OK) {
		worker_close(l.place.worker, worker_closed, NULL);
	} else {
		survey_claim(&l.claims,
			     &(struct survey_home){registry, loop.sched,
						   &l.place.state,
						   l.place.worker},
			     conf);
		sched_timer_start(loop.sched, &l.limit, timeout_ms);
		reader_start(&l.reader);
	}
	loop_close(&loop);
	store_forget(target);
	kv_free(uri);
	kv_free(dir);
	*err = l.reader.err;
	return err->status == KV_OK
		   ? KV_OK
		   : kv_wrap(err, "cannot read the journal of route %s",
			     conf->name);
}

int agent_load_journal(struct agent *a, const struct conf_route *conf,
		       uint64_t timeout_ms, struct kv_err *err)
{
	PRE(a->p.idle);
	return journal_load(a->p.registry, conf, a->state, timeout_ms, err);
}
