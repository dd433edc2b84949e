/* dr_agent.c: the process under test. It runs one route at a time, and the
 * command that writes a mark. Only its state outlives it. */
#include <stdio.h>
#include <stdlib.h>

#include "agent/write/env.h"
#include "dr.h"

static const char *const uris[] = {"fake://old:1", "fake://new:1"};
static char back_name[] = "app-back";

static void must(int status, const struct kv_err *err)
{
	if (status != KV_OK) {
		(void)fprintf(stderr, "%s\n", err->text);
		abort();
	}
}

/* ---- the process --------------------------------------------------------- */

void dr_boot(struct dr *d, struct slice state)
{
	struct kv_err err = {0};

	memset(&d->p, 0, sizeof d->p);
	must(state_from_dump(state.p, state.n, &d->state, &err), &err);
	must(store_register(&d->p.registry, &fake_store_ops, &err), &err);
	d->p.worker = worker_open(&d->sched.base, "state");
	adopt_init(&d->p.adopt);
}

struct slice dr_copy_state(struct dr *d)
{
	struct kv_err err = {0};
	struct slice copy;
	uint8_t *bytes;
	size_t n;

	must(state_dump(d->state, &bytes, &n, &err), &err);
	copy = region_dup(d->region, slice_of(bytes, n));
	kv_free(bytes);
	return copy;
}

void dr_crash(struct dr *d, enum dr_state state)
{
	struct slice next = state == DR_CURRENT ? dr_copy_state(d)
			    : state == DR_OLDER ? d->older_state
						: d->empty_state;

	dr_trace(d, "agent: crash, with %s state",
		 state == DR_CURRENT ? "the current"
		 : state == DR_OLDER ? "an older"
				     : "no");
	d->counts->crashes++;
	d->counts->older_states += state == DR_OLDER;
	d->counts->lost_states += state == DR_LOST;
	if (state != DR_CURRENT) {
		memset(d->settled, 0, sizeof d->settled);
	}
	for (size_t i = 0; i < DR_WORLDS; i++) {
		fake_forget_agent(&d->worlds[i]);
	}
	sim_sched_forget_agent(&d->sched);
	state_close(d->state);
	sim_mem_drop(d->mem);
	dr_boot(d, next);
}

static void closed(void *ctx)
{
	((struct dr *)ctx)->p.closing--;
}

static void await_closed(struct dr *d)
{
	uint64_t until = d->sched.now_ms + 600000;

	while (d->p.closing > 0 && d->sched.now_ms < until &&
	       sim_sched_step(&d->sched)) {
	}
	if (d->p.closing > 0) {
		must(KV_TIMED_OUT, &(struct kv_err){.text = "a close hangs"});
	}
}

static void close_stores(struct dr *d, struct store *stores[2])
{
	for (size_t i = 0; i < 2; i++) {
		if (stores[i] != NULL) {
			d->p.closing++;
			store_close(stores[i], closed, d);
			stores[i] = NULL;
		}
	}
	await_closed(d);
}

void dr_exit(struct dr *d)
{
	dr_stop(d);
	rescue_close(d->p.rescue);
	adopt_clear(&d->p.adopt);
	close_stores(d, d->p.command.marks.store);
	store_forget(d->p.named[DR_OLD]);
	store_forget(d->p.named[DR_NEW]);
	d->p.closing++;
	worker_close(d->p.worker, closed, d);
	while (!sim_sched_agent_gone(&d->sched) && sim_sched_step(&d->sched)) {
	}
	store_registry_free(&d->p.registry);
	state_close(d->state);
	d->state = NULL;
	if (d->p.closing > 0 || d->mem->n > 0) {
		dr_fail(d, "%zu blocks are left after a close", d->mem->n);
	}
}

/* ---- marks --------------------------------------------------------------- */

static int open_marks(struct marks *m, enum mark_side side, struct kv_err *err)
{
	struct dr *d = kv_container_of(m, struct dr_marks, marks)->d;
	char *uri = marks_uri(m->tree[side], NULL);
	int status = store_open(&d->p.registry, &d->sched.base, uri, 0,
				&m->store[side], err);

	kv_free(uri);
	return status;
}

static struct dr_marks marks_of(struct dr *d, struct store *const trees[2])
{
	return (struct dr_marks){.marks = {.route = d->conf.name,
					   .tree = {trees[0], trees[1]},
					   .open = open_marks},
				 .d = d};
}

static void was_read(struct mark_read *r)
{
	r->data = r->err.status == KV_OK ? r : NULL;
}

static void was_written(struct mark_write *w KV_UNUSED)
{
}

/* Reads and writes in turn, until a read finds the mark. */
bool dr_mark(struct dr *d, enum mark_way way)
{
	struct dr_process *p = &d->p;
	struct mark found = p->read.found;
	uint64_t wall = sched_wall(&d->sched.base);
	struct kv_err err = {0};

	if (p->named[DR_OLD] == NULL) {
		for (size_t i = 0; i < 2; i++) {
			must(store_name(&p->registry, uris[i], &p->named[i],
					&err),
			     &err);
		}
		p->command = marks_of(d, p->named);
	}
	if (p->read.busy || p->write.busy) {
		return false;
	}
	if (p->read.data == NULL) {
		p->read = (struct mark_read){.marks = &p->command.marks,
					     .side = MARK_TARGET,
					     .cb = was_read};
		(void)!mark_read_start(&p->read);
		return false;
	}
	p->read.data = NULL;
	if (found.there && found.way == way) {
		return true;
	}
	p->write = (struct mark_write){
	    .marks = &p->command.marks,
	    .side = MARK_TARGET,
	    .what = MARK_PUT,
	    .mark = {.generation = KV_MAX(wall, found.generation + 1),
		     .time_ms = wall,
		     .way = way,
		     .by = "failover app"},
	    .previous = found,
	    .cb = was_written};
	(void)!mark_write_start(&p->write);
	return false;
}

/* ---- routes -------------------------------------------------------------- */

static void rescue_moved(void *ctx)
{
	struct dr *d = ctx;

	if (d->p.route != NULL && d->p.job == DR_SAVE) {
		route_go_on(d->p.route);
	}
}

/* As conf_route_reverse, and make_conf in agent/cutover/rejoin.c. */
static void reverse(struct conf_route *c, enum dr_job job)
{
	c->name = back_name;
	c->conflict = job == DR_BACK ? CONF_SOURCE_WINS : CONF_STOP;
	c->delete_policy = CONF_DELETE_OWNED;
	c->max_delete = (struct conf_max_delete){CONF_FUSE_PERCENT, 100};
	c->drift = CONF_DRIFT_REPAIR;
	if (job == DR_EQUAL && c->leases == CONF_LEASES_KEEP) {
		c->leases = CONF_LEASES_SKIP;
	}
}

static void prepare_rescue(struct dr *d)
{
	struct dr_process *p = &d->p;
	struct kv_err err = {0};

	must(state_cut_discard(d->state, d->conf.name, "", back_name, &err),
	     &err);
	rescue_close(p->rescue);
	must(rescue_open(&p->registry, &d->sched.base, "fake://saved:1",
			 rescue_moved, d, &p->rescue, &err),
	     &err);
	adopt_clear(&p->adopt);
	p->adopt.rescue = p->rescue;
}

void dr_start(struct dr *d, enum dr_job job)
{
	struct dr_process *p = &d->p;
	struct route_params params = {
	    .sched = &d->sched.base,
	    .worker = p->worker,
	    .state = d->state,
	    .conf = &p->conf,
	    .follow = job == DR_FOLLOW || job == DR_BACK,
	    .repair = job == DR_REPAIR || job == DR_EQUAL,
	    .rejoins = job == DR_EQUAL,
	    .adopt = job == DR_SAVE ? &p->adopt : NULL,
	    .marks = job == DR_SAVE ? NULL : &p->marks.marks,
	    .batch_ops = dr_pick(d, 0, 4),
	    .window = dr_pick(d, 0, 3)};
	size_t from = job >= DR_SAVE ? DR_NEW : DR_OLD;
	struct kv_err err = {0};

	PRE(p->route == NULL);
	dr_trace(d, "agent: job %d starts", (int)job);
	p->job = job;
	p->started_late = d->marked != 0;
	p->was_cut = false;
	p->conf = d->conf;
	if (from == DR_NEW) {
		reverse(&p->conf, job);
	}
	if (job == DR_SAVE) {
		prepare_rescue(d);
	}
	for (size_t i = 0; i < 2; i++) {
		unsigned flags =
		    p->conf.leases == CONF_LEASES_KEEP ? STORE_LEASES : 0;

		if (i == MARK_SOURCE && p->conf.leases == CONF_LEASES_SKIP) {
			flags = STORE_LEASES | STORE_HELD_IS_LEASED;
		}
		must(store_open(&p->registry, &d->sched.base, uris[from ^ i],
				flags, &p->stores[i], &err),
		     &err);
	}
	p->marks = marks_of(d, p->stores);
	p->marks.marks.awaits_rejoin = params.follow;
	if (job == DR_BACK) {
		p->marks.marks.record[MARK_SOURCE] = p->read.found;
	}
	params.source = p->stores[MARK_SOURCE];
	params.target = p->stores[MARK_TARGET];
	must(route_open(&params, &p->route, &err), &err);
	if (dr_one_in(d, 2)) {
		/* As if the target were known to be far away. */
		struct route_env *env = route_env_of(p->route);

		env->pace.stream_ops = env_most_ops(env);
	}
	route_start(p->route);
}

void dr_stop(struct dr *d)
{
	struct route *route = d->p.route;

	if (route == NULL) {
		return;
	}
	dr_trace(d, "agent: the route is closed");
	d->p.route = NULL;
	d->p.closing++;
	route_close(route, dr_one_in(d, 3) ? 0 : 5000, closed, d);
	await_closed(d);
	close_stores(d, d->p.marks.marks.store);
	close_stores(d, d->p.stores);
}

static void order_done(struct route_command *c)
{
	struct dr *d = c->ctx;

	d->p.ordered = false;
	d->counts->releases += c->order == ROUTE_ORDER_RELEASE &&
			       c->err.status == KV_OK && d->marked != 0;
}

void dr_order(struct dr *d)
{
	struct dr_process *p = &d->p;
	struct route_status st;

	if (p->route == NULL || p->job != DR_FOLLOW || p->ordered) {
		return;
	}
	route_status(p->route, &st);
	p->order = (struct route_command){
	    .order = st.hold != 0      ? ROUTE_ORDER_RELEASE
		     : dr_one_in(d, 2) ? ROUTE_ORDER_RECONCILE
				       : ROUTE_ORDER_VERIFY,
	    .hold = st.hold,
	    .done = order_done,
	    .ctx = d};
	dr_trace(d, "a person gives order %d", (int)p->order.order);
	p->ordered = true;
	route_command(p->route, &p->order);
}
