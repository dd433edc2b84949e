/* failover_znodes.c: raises the counters of a ZooKeeper that becomes primary
 * above its sequential names. That happens after the switch, when no more names
 * arrive from the old store, and never fails a failover. */
#include <inttypes.h>

#include "agent/cutover/cutover_int.h"
#include "agent/rules/filter.h"
#include "agent/upkeep/upkeep.h"
#include "store/base/text/shown.h"

/* For all counters together. */
#define PATIENCE_MS 30000

static bool carries(void *ctx, struct slice key)
{
	const struct cutover *c = ctx;
	const struct agent_route *r = agent_find(c->agent, c->name);

	return r != NULL && filter_pass(&r->conf, key);
}

static void warn_of_error(struct cutover *c, const struct kv_err *err)
{
	cutover_find(c, FINDING_COUNTERS, 1,
		     "the counters of sequential names may still be below "
		     "existing names (%s): repeat the command before you start "
		     "the applications",
		     err->status == KV_CANCELED ? "timed out" : err->text);
}

static void warn_of_behind(struct cutover *c, const struct store_counters *req)
{
	struct finding *f = &c->st.found[FINDING_COUNTERS];
	const struct store_behind *b = req->behind;

	cutover_list_behind(c, req->behind, req->n_behind);
	finding_add_key(f, b->key);
	cutover_find(
	    c, FINDING_COUNTERS, req->n_behind,
	    "%" PRIu64 " %s of sequential names cannot be raised, such as that "
	    "of %s from %" PRIu64 " to %" PRIu64
	    " (%s), so new names would come before existing ones: %s",
	    req->n_behind, plural(req->n_behind, "counter", "counters"),
	    f->example, b->next, b->wanted,
	    b->refused != NULL ? b->refused : "it is too far behind",
	    b->refused != NULL
		? "let kvmirror create and delete children there, and repeat "
		  "the command"
		: "point the application at a new parent");
}

static void raised_cb(struct store_counters *req)
{
	struct cutover *c = req->data;

	scope_timer_stop(&c->names.patience);
	if (req->err.status != KV_OK) {
		warn_of_error(c, &req->err);
	} else if (req->n_behind > 0) {
		warn_of_behind(c, req);
	}
	(void)scope_end(&c->names.raising);
}

static bool primary_has_counters(const struct cutover *c,
				 const struct agent_route *r)
{
	const struct store_registry *registry = c->agent->p.registry;
	const char *uri = c->st.order.back ? r->conf.source : r->conf.target;
	struct store *named = NULL;
	bool has_counters;

	has_counters = store_name(registry, uri, &named, NULL) == KV_OK &&
		       store_has_counters(named, named);
	store_forget(named);
	return has_counters;
}

void failover_begin_counters(struct cutover *c)
{
	const struct agent_route *r = agent_find(c->agent, c->name);
	struct store_counters *req = &c->names.req;

	if (r == NULL || !primary_has_counters(c, r)) {
		return;
	}
	if (failover_open_primary(c, &r->conf, &req->err) != KV_OK) {
		warn_of_error(c, &req->err);
		return;
	}
	*req = (struct store_counters){
	    .from = c->source,
	    .raising = raising_for_gaps(&c->names.limits, &c->agent->raisers,
					&r->conf, c->source, NULL),
	    .names = true,
	    .dry_run = c->st.order.dry_run,
	    .carries = carries,
	    .ctx = c,
	    .cb = raised_cb,
	    .data = c};
	req->raising->allow = NULL; /* the applications are waiting */
	if (req->dry_run) {
		raising_pretend(&c->names.limits);
	}
	if (store_raise_counters(c->source, req) != KV_OK) {
		warn_of_error(c, &req->err);
		return;
	}
	scope_begin(&c->scope, &c->names.raising, upkeep_cancel_request,
		    &req->req);
	scope_timer_start(&c->scope, &c->names.patience, PATIENCE_MS,
			  upkeep_cancel_request, &req->req);
}

/* Names cannot show this: the parent of a lock is usually empty. A running
 * route may know more than its state file. */
static void warn_of_known_behind(struct cutover *c)
{
	const struct agent_route *live = agent_find(c->agent, c->st.from);
	struct route_status st = {};
	const char *text = c->st.facts.counters_behind;

	if (live != NULL) {
		agent_status(live, &st);
	}
	if (st.counters_behind != NULL) {
		text = st.counters_behind;
	}
	if (text[0] != '\0') {
		cutover_add_finding(c, FINDING_COUNTERS_LOST, 1, text);
	}
}

void failover_preview_counters(struct cutover *c)
{
	warn_of_known_behind(c);
	if (c->st.order.dry_run) {
		failover_begin_counters(c);
	}
}
