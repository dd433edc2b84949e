/* ha_wrap.c: the calls of a real agent that the linker hands over (--wrap).
 * They keep its state file in memory, make its batches and the pieces of its
 * journal small, and show the checks which route runs. Without --ha they only
 * pass the call on.
 */
#include <stdio.h>

#include "../fake_impl.h"
#include "ha.h"

/* The agent whose code runs. */
static struct ha_agent *current;

void ha_wrap_set(struct ha_agent *a)
{
	current = a;
}

#define WRAPPED(type, name, params) \
	type __real_##name params;  \
	type __wrap_##name params;  \
	type __wrap_##name params

/* ---- the state file ---- */

WRAPPED(int, state_open,
	(const char *path, unsigned flags, struct state **out,
	 struct kv_err *err))
{
	struct ha_agent *a = current;

	if (a == NULL) {
		return __real_state_open(path, flags, out, err);
	}
	PRE(a->state == NULL);
	a->state =
	    state_copy_open(a->file.bytes == NULL ? a->sim->fresh_state
						  : state_copy_bytes(&a->file));
	*out = a->state;
	return a->state != NULL ? KV_OK : kv_fail(err, KV_BROKEN, "no state");
}

WRAPPED(void, state_close, (struct state * st))
{
	struct ha_agent *a = current;

	if (a != NULL && st != NULL && st == a->state) {
		state_copy_take(&a->file, st);
		a->state = NULL;
	}
	__real_state_close(st);
}

/* ---- stores ---- */

/* The target's tiny limits are there to quarantine keys. Below the meta prefix,
 * others cut the journal into pieces, and let it outgrow its base soon. */
static int open_store(struct store *st, struct kv_err *err)
{
	bool is_meta = st->uri->prefix_given && st->uri->prefix_n == 0;
	int status = fake_store_ops.open(st, err);

	if (status == KV_OK && is_meta) {
		st->caps.max_key = 0;
		st->caps.max_value = (size_t)256 << (current->sim->seed % 4);
	}
	return status;
}

struct store_ops ha_store_ops(const struct sim *sim)
{
	struct store_ops ops = fake_store_ops;

	ops.open = open_store;
	ops.has_attrs = sim->plan.attrs;
	return ops;
}

void ha_new_client(struct ha_agent *a)
{
	struct ha *ha = a->sim->ha;
	struct list *stores = &a->sim->target.stores;

	a->sched.client = ++ha->clients;
	if (a->sim->conf.ha_ttl_ms == 0) {
		ha->unfenced = ha->clients;
	}
	trace("agent %s: is client %u", a->name, ha->clients);
	for (struct list *l = stores->next; l != stores; l = l->next) {
		struct fake_store *fs =
		    kv_container_of(l, struct fake_store, link);

		if (fs->st->sched == &a->sched.base) {
			fs->client = a->sched.client;
		}
	}
}

/* ---- the lead ---- */

WRAPPED(struct lead *, lead_open, (const struct lead_params *p))
{
	struct ha *ha = current->sim->ha;
	struct lead_params named = *p;

	named.me = current->name; /* a host and a pid differ from run to run */
	(void)snprintf(ha->dir, sizeof ha->dir, "%s", p->place.dir);
	return __real_lead_open(&named);
}

/* The route of the lead before has closed by now. */
WRAPPED(void, lead_start, (struct lead * l))
{
	PRE(current->route == NULL && !current->exits);
	current->life = LIFE_UP;
	ha_new_client(current);
	__real_lead_start(l);
}

/* ---- the route ---- */

WRAPPED(int, route_open,
	(const struct route_params *p, struct route **out, struct kv_err *err))
{
	struct route_params small = *p;

	if (current != NULL) {
		small.batch_ops = current->sim->batch_ops;
		small.window = current->sim->window;
	}
	return __real_route_open(&small, out, err);
}

WRAPPED(void, route_start, (struct route * r))
{
	struct ha_agent *a = current;

	if (a != NULL) {
		PRE(a->route == NULL);
		a->route = r;
		ha_route_starts(a);
	}
	if (a == NULL || !a->sim->ha->only_loads) {
		__real_route_start(r);
	}
}

static void route_closed(void *ctx)
{
	struct ha_agent *a = ctx;

	a->route = NULL;
	a->closed(a->closed_ctx);
}

WRAPPED(void, route_close,
	(struct route * r, uint64_t drain_ms, void (*closed)(void *ctx),
	 void *ctx))
{
	struct ha_agent *a = current;

	if (a != NULL && !a->exits) {
		a->sim->counts->leads_lost++;
		a->life = LIFE_CLOSING;
	}
	if (a == NULL || r != a->route) {
		__real_route_close(r, drain_ms, closed, ctx);
		return;
	}
	a->closed = closed;
	a->closed_ctx = ctx;
	__real_route_close(r, drain_ms, route_closed, a);
}
