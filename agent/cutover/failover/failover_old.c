/* failover_old.c: what will the new primary lack, or have in another way? The
 * route's settings say what is possible. If the old store still works, as in a
 * rehearsal, its keys say what really applies. Nothing here fails a failover,
 * or delays it for long. */
#include "agent/cutover/cutover_int.h"
#include "agent/route/route_lease.h"
#include "store/internal/paging.h"

/* For all pages together, and the wait for a turn. */
#define PATIENCE_MS 2000
/* A mirror that is further behind may have keys that the old store has lost. */
#define CURRENT_MS 15000

/* ---- reading the old store ---- */

static void cancel_request(void *req)
{
	store_cancel(req);
}

static void scan_cb(struct store_scan *scan)
{
	struct cutover_old *old =
	    kv_container_of(scan, struct cutover_old, scan);

	old->page = scan->page;
	scope_timer_stop(&old->patience);
	(void)scope_end(&old->reading);
}

/* False: nothing was sent. */
static bool read_page(struct cutover *c, struct slice after)
{
	struct cutover_old *old = &c->old;
	uint64_t spent_ms = cutover_now(c) - c->stage_ms;

	store_page_free(old->page);
	old->page = NULL;
	old->scan = (struct store_scan){.after = after, .cb = scan_cb};
	if (spent_ms >= PATIENCE_MS ||
	    store_scan(c->source, &old->scan) != KV_OK) {
		return false;
	}
	scope_begin(&c->scope, &old->reading, cancel_request, &old->scan.req);
	scope_timer_start(&c->scope, &old->patience, PATIENCE_MS - spent_ms,
			  cancel_request, &old->scan.req);
	return true;
}

bool failover_is_mirrored_now(const struct cutover *c)
{
	const struct agent_route *live = agent_find(c->agent, c->st.from);
	struct route_status st;

	if (live == NULL || !c->st.old_answers) {
		return false;
	}
	agent_status(live, &st);
	return st.phase == ROUTE_FOLLOWING && !st.paused &&
	       st.lag_ms <= CURRENT_MS;
}

static bool open_old_store(struct cutover *c)
{
	struct agent *a = c->agent;
	struct leases_flags flags;
	struct kv_err err = {0};

	if (c->source != NULL) {
		sources_put(&a->sources, c->source, NULL, NULL);
		c->source = NULL;
	}
	return leases_open_flags(a->p.registry, &c->old.conf, &flags, &err) ==
		   KV_OK &&
	       sources_get(&a->sources, a->p.registry, agent_sched(a),
			   c->old.conf.source, flags.source, &c->source,
			   &err) == KV_OK;
}

/* ---- the stage ---- */

void failover_begin_old(struct cutover *c)
{
	const struct store_registry *registry = c->agent->p.registry;
	const struct agent_route *r = agent_find(c->agent, c->name);
	struct cutover_old *old = &c->old;

	if (r == NULL || c->failover.repeats) {
		return;
	}
	if (c->st.order.back) {
		conf_route_reverse(&r->conf, &old->conf);
	} else {
		conf_route_copy(&r->conf, &old->conf);
	}
	if (store_name(registry, old->conf.source, &old->from, NULL) != KV_OK ||
	    store_name(registry, old->conf.target, &old->to, NULL) != KV_OK) {
		return;
	}
	old->forecast =
	    forecast_new(&old->conf, old->from, old->to, FORECAST_FAILOVER);
	if (c->count.is_kubernetes) {
		old->forecast->is_kubernetes = true;
	}
	if (failover_is_mirrored_now(c) && open_old_store(c)) {
		(void)read_page(c, slice_str(""));
	}
}

enum cutover_result failover_check_old(struct cutover *c)
{
	struct cutover_old *old = &c->old;
	struct forecast *f = old->forecast;

	if (f == NULL) {
		return CUTOVER_PROCEED;
	}
	if (old->page != NULL) {
		forecast_add_page(f, old->page);
		f->has_all_pages = !paging_has_next(old->page);
		if (!f->has_all_pages &&
		    read_page(c, paging_copy_after(old->page, &old->after))) {
			return CUTOVER_WAIT;
		}
	}
	store_page_free(old->page);
	old->page = NULL;
	f->saved = c->failover.saved;
	forecast_finish(f);
	cutover_take_forecast(c, f);
	return CUTOVER_PROCEED;
}

void failover_clear_old(struct cutover_old *old)
{
	store_page_free(old->page);
	forecast_free(old->forecast);
	store_forget(old->from);
	store_forget(old->to);
	conf_route_clear(&old->conf);
	arena_free(&old->after);
	*old = (struct cutover_old){0};
}
