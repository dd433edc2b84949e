/* failover_znodes.c: what a ZooKeeper needs beside its keys to become primary:
 * an ACL on its prefix, and counters above its sequential names. Neither fails
 * a failover. The counters are raised after the switch, when no more names
 * arrive from the old store. */
#include <inttypes.h>

#include "agent/cutover/cutover_int.h"
#include "agent/rules/filter.h"
#include "agent/upkeep/upkeep.h"
#include "store/base/text/shown.h"

/* For all counters together. */
#define PATIENCE_MS 30000

/* ---- the ACL of the prefix ---- */

/* What the route has last read of the old store's prefix, or NULL. A route that
 * is held may have found it open only because the store was wiped. */
static const struct store_parent *last_known_prefix(const struct cutover *c)
{
	const struct agent_route *live = agent_find(c->agent, c->st.from);
	const struct store_parent *prefix;
	struct route_status st;

	if (live == NULL) {
		return NULL;
	}
	agent_status(live, &st);
	prefix = st.verify.source_prefix;
	if (prefix != NULL && prefix->attrs.n == 0 && st.held != NULL) {
		return NULL;
	}
	return prefix;
}

void failover_begin_acl(struct cutover *c)
{
	const struct agent_route *r = agent_find(c->agent, c->name);
	bool back = c->st.order.back;
	struct prefix_question q = {
	    .agent = c->agent, .scope = &c->scope, .compares_logins = back};

	if (r == NULL || c->source == NULL ||
	    !prefix_acl_is_left_out(c->source)) {
		return;
	}
	q.copy = store_uri(c->source)->text;
	q.known = last_known_prefix(c);
	if (failover_is_mirrored_now(c)) {
		q.original = back ? r->conf.target : r->conf.source;
	}
	prefix_check_begin(&c->acls.primary, &q);
}

/* Without the original, protected znodes are the only sign that their prefix
 * needs an ACL. With --back, the prefix is the applications' own. */
static bool may_be_open(const struct cutover *c)
{
	const struct prefix_check *check = &c->acls.primary;

	return check->original.known.n == 0 && !c->st.order.back &&
	       prefix_acl_is_open(&check->copy) && c->count.has_protected_znode;
}

enum cutover_result failover_check_acl(struct cutover *c)
{
	const struct prefix_check *check = &c->acls.primary;
	enum prefix_fault fault =
	    may_be_open(c) ? PREFIX_MAY_BE_OPEN : prefix_check_fault(check);
	char *text = prefix_check_warning(check, fault,
					  cutover_new_label(&c->st), false);

	if (text != NULL) {
		cutover_add_finding(c, FINDING_ACLS, 1, text);
		kv_free(text);
	}
	return CUTOVER_PROCEED;
}

/* ---- counters ---- */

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
	*req = (struct store_counters){.from = c->source,
				       .most = ROUTE_COUNTER_STEPS,
				       .names = true,
				       .dry_run = c->st.order.dry_run,
				       .carries = carries,
				       .ctx = c,
				       .cb = raised_cb,
				       .data = c};
	if (store_raise_counters(c->source, req) != KV_OK) {
		warn_of_error(c, &req->err);
		return;
	}
	scope_begin(&c->scope, &c->names.raising, upkeep_cancel_request,
		    &req->req);
	scope_timer_start(&c->scope, &c->names.patience, PATIENCE_MS,
			  upkeep_cancel_request, &req->req);
}

/* Names cannot show this: the parent of a lock is usually empty. */
static void warn_of_known_behind(struct cutover *c)
{
	const struct agent_route *live = agent_find(c->agent, c->st.from);
	struct route_status st;

	if (live == NULL) {
		return;
	}
	agent_status(live, &st);
	if (st.counters_behind != NULL) {
		cutover_add_finding(c, FINDING_COUNTERS_LOST, 1,
				    st.counters_behind);
	}
}

void failover_preview_counters(struct cutover *c)
{
	warn_of_known_behind(c);
	if (c->st.order.dry_run) {
		failover_begin_counters(c);
	}
}
