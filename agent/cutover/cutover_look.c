/* cutover_look.c: who is still at the old store, what does the route leave out,
 * and may the route that runs afterwards write there?
 *
 *   read a page --> note its clients --> try to write --> the next page
 */
#include <stdio.h>

#include "agent/cutover/cutover_int.h"
#include "agent/route/route_lease.h"
#include "agent/rules/filter.h"
#include "agent/rules/prefix_value.h"
#include "store/base/point.h"
#include "store/base/text/shown.h"
#include "store/internal/paging.h"
#include "store/store_ops.h"

/* The test of our rights skips larger keys, as it writes several at once. */
#define TRIED_BYTES 32768

/* The side of c->live that the clients leave. In a rejoin, c->live is ROUTE in
 * both directions. */
static enum agent_side old_side(const struct cutover *c)
{
	return c->live->cut && c->st.order.back ? AGENT_TARGET : AGENT_SOURCE;
}

static void cancel_request(void *req)
{
	store_cancel(req);
}

static void scan_cb(struct store_scan *scan)
{
	struct cutover_look *look =
	    kv_container_of(scan, struct cutover_look, scan);

	look->page = scan->page;
	(void)scope_end(&look->reading);
}

/* Sends look.scan. Afterwards look.page is its result, or NULL. */
static void send_scan(struct cutover *c)
{
	struct cutover_look *look = &c->look;

	PRE(look->page == NULL);
	look->scan.cb = scan_cb;
	scope_begin(&c->scope, &look->reading, cancel_request, &look->scan.req);
	if (store_scan(c->source, &look->scan) != KV_OK) {
		(void)scope_end(&look->reading);
	}
}

static void free_page(struct cutover_look *look)
{
	store_page_free(look->page);
	look->page = NULL;
}

/* ---- our rights ---- */

/* " with user=joe": how we have logged in, as the URI has it. These options
 * name where a secret is, and never contain one. */
static const char *login_of(const struct store *st, char *text, size_t cap)
{
	static const char *const names[] = {"token", "digest", "user"};

	text[0] = '\0';
	for (size_t k = 0; k < KV_COUNT(names) && text[0] == '\0'; k++) {
		const char *value = uri_option(store_uri(st), names[k]);

		if (value != NULL) {
			(void)snprintf(text, cap, " with %s=%s", names[k],
				       value);
		}
	}
	return text;
}

static enum cutover_result note_denied(struct cutover *c,
				       const struct kv_err *err)
{
	char login[128];

	c->st.rights = CUTOVER_DENIED;
	(void)snprintf(
	    c->st.rights_reason, sizeof c->st.rights_reason,
	    "route %s, which runs afterwards, may not write to %s%s: let it "
	    "create, change and delete keys there (%.150s)",
	    c->st.to, agent_uri(c->live, old_side(c)),
	    login_of(c->source, login, sizeof login), err->text);
	if (c->st.order.kind == CUTOVER_PLANNED) {
		cutover_find(c, FINDING_RIGHTS, 1, "%s", c->st.rights_reason);
	} else if (!c->st.order.accept) {
		return cutover_abort(c, CUTOVER_ABORTED, "%s",
				     c->st.rights_reason);
	}
	return CUTOVER_PROCEED;
}

enum cutover_result cutover_abort_tried(struct cutover *c,
					const struct store_write *w,
					const char *where)
{
	char name[SLICE_PRINT_MAX];

	return cutover_abort(
	    c, CUTOVER_ABORTED,
	    "another client deleted %zu %s at the %s while write "
	    "permission was being tested, and the test wrote %s back, "
	    "such as %s: repeat the delete",
	    w->n_ops - 1, plural(w->n_ops - 1, "key", "keys"), where,
	    plural(w->n_ops - 1, "it", "them"),
	    slice_print(w->ops[1].key, name, sizeof name));
}

/* Has the server got as far as the guards? See cutover_plan_trial. */
static bool has_failed_as_planned(const struct cutover *c,
				  const struct store_write *w, bool changed)
{
	if (store_capabilities(c->source)->hierarchical) {
		return w->err.status == KV_KEY_EXISTS && !changed;
	}
	return w->err.status == KV_KEY_EXISTS ||
	       w->err.status == KV_KEY_MODIFIED;
}

static enum cutover_result check_trial(struct cutover *c)
{
	const struct store_write *w = &c->look.trial;
	bool changed = false;

	if (w->err.status == KV_DENIED) {
		return note_denied(c, &w->err);
	}
	if (w->err.status == KV_OK) {
		return cutover_abort_tried(c, w, "source");
	}
	for (size_t i = 0; i < w->n_ops; i++) {
		changed = changed || w->ops[i].status == KV_KEY_MODIFIED;
	}
	if (has_failed_as_planned(c, w, changed)) {
		c->st.rights = CUTOVER_MAY_WRITE;
		c->st.rights_reason[0] = '\0';
	} else if (c->st.rights == CUTOVER_NOT_TRIED) {
		/* A store may have noticed a change before it asked the
		 * server. */
		(void)snprintf(
		    c->st.rights_reason, sizeof c->st.rights_reason, "%s",
		    changed ? "the keys change too often" : w->err.text);
	}
	return CUTOVER_PROCEED;
}

static void tried_cb(struct store_write *w)
{
	(void)scope_end(
	    &kv_container_of(w, struct cutover_look, trial)->reading);
}

/* Finds the keys of the page that have not changed for longest, the oldest one
 * first. Returns how many. */
static size_t find_oldest(const struct conf_route *conf,
			  const struct store_page *page,
			  const struct store_pair *oldest[CUTOVER_TRIED])
{
	size_t n = 0;

	for (size_t i = 0; i < page->n; i++) {
		const struct store_pair *p = &page->pairs[i];
		size_t at = n;

		/* The prefix's own key is never created. */
		if (store_is_prefix_key(p->key) || p->unreadable || p->leased ||
		    p->other_lease || p->value.n + p->attrs.n > TRIED_BYTES ||
		    !filter_pass(conf, p->key)) {
			continue;
		}
		while (at > 0 && p->index < oldest[at - 1]->index) {
			at--;
		}
		if (at == CUTOVER_TRIED) {
			continue;
		}
		n = KV_MIN(n + 1, (size_t)CUTOVER_TRIED);
		memmove(&oldest[at + 1], &oldest[at],
			(n - 1 - at) * sizeof(struct store_pair *));
		oldest[at] = p;
	}
	return n;
}

/* Tests our rights with a write of some of the page's keys that have no lease.
 * A server checks the rights first, and then refuses the write, which requires
 *   - that the oldest key has a version that it never gets, or in ZooKeeper
 *     that it still has its own,
 *   - and that none of the others, at least two, exists.
 * The oldest keys are used because those of a queue come and go. In ZooKeeper,
 * the first key tests the right to change znodes, and the others the right to
 * create them. */
bool cutover_plan_trial(const struct store *store,
			const struct conf_route *conf,
			const struct store_page *page,
			struct store_op ops[CUTOVER_TRIED],
			struct store_write *w)
{
	const struct store_pair *oldest[CUTOVER_TRIED];
	size_t n = find_oldest(conf, page, oldest);

	if (n < 3) {
		return false;
	}
	for (size_t i = 0; i < n; i++) {
		ops[i] = (struct store_op){.kind = STORE_OP_PUT,
					   .guard = STORE_GUARD_ABSENT,
					   .expect = oldest[i]->version,
					   .key = oldest[i]->key,
					   .value = oldest[i]->value,
					   .attrs = oldest[i]->attrs};
		if (i > 0 && oldest[i]->lacks_acl) {
			ops[i].value.n = 0; /* it could come back open */
		}
	}
	ops[0].keeps_acl = oldest[0]->lacks_acl;
	ops[0].guard = STORE_GUARD_VERSION;
	/* Clients may delete all the others meanwhile. ZooKeeper would not get
	 * as far as these if the first guard failed. */
	if (!store_capabilities(store)->hierarchical) {
		ops[0].expect.a = INT64_MAX;
	}
	*w = (struct store_write){
	    .ops = ops, .n_ops = n, .epoch = page->origin.epoch};
	return true;
}

/* False: nothing was sent. */
static bool try_to_write(struct cutover *c)
{
	struct cutover_look *look = &c->look;

	if (c->st.rights == CUTOVER_DENIED ||
	    !cutover_plan_trial(c->source, &c->live->conf, look->page,
				look->tried, &look->trial)) {
		return false;
	}
	look->trial.cb = tried_cb;
	if (store_write(c->source, &look->trial) == KV_OK) {
		scope_begin(&c->scope, &look->reading, cancel_request,
			    &look->trial.req);
		return true;
	}
	if (c->st.rights == CUTOVER_NOT_TRIED) {
		(void)snprintf(c->st.rights_reason, sizeof c->st.rights_reason,
			       "%s", look->trial.err.text);
	}
	return false;
}

/* A rejoin replaces leased data, and leaves other leased keys to their clients.
 */
static bool is_clients(const struct cutover *c, const struct store_pair *p)
{
	if (c->st.order.kind == CUTOVER_REJOIN && lease_is_data(p)) {
		return false;
	}
	return p->leased || p->other_lease;
}

/* ---- all keys ---- */

/* Counts the page's keys, and those that will not be the same in the new store.
 */
static void note_page(struct cutover *c, const struct store_page *page)
{
	const struct conf_route *conf = &c->live->conf;

	for (size_t i = 0; i < page->n; i++) {
		const struct store_pair *p = &page->pairs[i];

		if (lease_is_data(p) && cutover_carries_data(c)) {
			(void)key_table_add(&c->carried, p->key);
		} else if (is_clients(c, p) && filter_pass(conf, p->key)) {
			cutover_add_key(&c->st.clients, p->key, NULL);
		}
		if (c->st.order.kind == CUTOVER_REJOIN) {
			cutover_note_old_key(c, p);
			rejoin_count_unescaped(c, p->key);
		}
	}
	forecast_add_page(c->look.forecast, page);
}

static void read_page(struct cutover *c, struct slice after)
{
	c->look.has_tried = false;
	c->look.scan = (struct store_scan){.after = after};
	send_scan(c);
}

static enum cutover_result read_next_page(struct cutover *c)
{
	struct cutover_look *look = &c->look;
	const struct store_page *page = look->page;
	struct slice last;

	if (!paging_has_next(page)) {
		free_page(look);
		look->is_done = true;
		if (POINT_FAILS("cutover.look")) {
			return cutover_abort(c, CUTOVER_FAILED,
					     "the source does not answer");
		}
		return CUTOVER_PROCEED;
	}
	last = paging_copy_after(page, &look->after);
	free_page(look);
	read_page(c, last);
	return CUTOVER_WAIT;
}

void cutover_begin_look(struct cutover *c)
{
	const struct conf_route *conf = &c->live->conf;
	const char *uri =
	    old_side(c) == AGENT_SOURCE ? conf->source : conf->target;
	struct agent *a = c->agent;
	struct leases_flags flags;
	struct kv_err err = {0};

	PRE(c->source == NULL);
	if (leases_open_flags(a->p.registry, conf, &flags, &err) != KV_OK ||
	    sources_get(&a->sources, a->p.registry, agent_sched(a), uri,
			flags.source, &c->source, &err) != KV_OK) {
		cutover_abort(c, CUTOVER_FAILED, "%s", err.text);
		return;
	}
	(void)snprintf(c->st.rights_reason, sizeof c->st.rights_reason,
		       "the test needs three keys without a lease");
	forecast_free(c->look.forecast);
	c->look.forecast =
	    forecast_new(conf, c->source, c->live->target, FORECAST_CUTOVER);
	read_page(c, slice_of(NULL, 0));
}

enum cutover_result cutover_check_look(struct cutover *c)
{
	struct cutover_look *look = &c->look;

	if (look->page == NULL) {
		return cutover_abort(c, CUTOVER_FAILED, "cannot read %s: %s",
				     cutover_old_label(&c->st),
				     look->scan.err.text);
	}
	if (look->has_tried) {
		return check_trial(c) == CUTOVER_OVER ? CUTOVER_OVER
						      : read_next_page(c);
	}
	cutover_weigh_page(c, look->page);
	note_page(c, look->page);
	look->has_tried = try_to_write(c);
	return look->has_tried ? CUTOVER_WAIT : read_next_page(c);
}

/* ---- keys that the URI leaves out ---- */

static void cancel_left_out(void *left_out)
{
	left_out_cancel(left_out);
}

static void left_out_cb(struct left_out *b)
{
	(void)scope_end(
	    &kv_container_of(b, struct cutover_look, left_out)->reading);
}

void cutover_begin_left_out(struct cutover *c)
{
	struct cutover_look *look = &c->look;
	bool is_empty = forecast_source_is_empty(look->forecast);

	scope_begin(&c->scope, &look->reading, cancel_left_out,
		    &look->left_out);
	look->left_out.wants_value =
	    c->st.order.kind == CUTOVER_PLANNED &&
	    prefix_value_is_read(&c->live->conf, c->source);
	left_out_find(&look->left_out, c->source, is_empty, left_out_cb);
}

enum cutover_result cutover_check_left_out(struct cutover *c)
{
	left_out_finish_forecast(&c->look.left_out, c->look.forecast);
	cutover_take_forecast(c, c->look.forecast);
	/* A route goes on without that value, but a cutover would lose it. */
	if (c->look.left_out.wants_value && c->look.left_out.is_value_denied) {
		cutover_find(
		    c, FINDING_PREFIX_VALUE, 1,
		    "%s does not let kvmirror read the key of the prefix "
		    "itself, so a "
		    "value there would be left behind; grant access to "
		    "that key, or set `prefix_value: skip`",
		    cutover_old_label(&c->st));
	}
	return CUTOVER_PROCEED;
}

/* ---- ACLs and counters ---- */

void cutover_begin_parents(struct cutover *c)
{
	route_audit_parents(c->live->route);
}

enum cutover_result cutover_check_parents(struct cutover *c)
{
	struct route_status st;

	agent_status(c->live, &st);
	if (route_has_audited_parents(c->live->route)) {
		return CUTOVER_PROCEED;
	}
	if (st.phase == ROUTE_FOLLOWING || st.phase == ROUTE_RECONCILING ||
	    st.phase <= ROUTE_PROBING) {
		return CUTOVER_WAIT;
	}
	return cutover_abort(c, CUTOVER_FAILED,
			     "the route is not following the source");
}

/* ---- leases ---- */

void cutover_read_leases(struct cutover *c, const struct cutover_keys *k)
{
	if (k->listed > 0) {
		c->look.scan = (struct store_scan){.keys = k->key,
						   .n_keys = k->listed,
						   .names_only = true,
						   .lease_left = true};
		send_scan(c);
	}
}

void cutover_take_leases(struct cutover *c, const struct cutover_keys *k)
{
	struct cutover_look *look = &c->look;

	look->lease_left_ms =
	    look->page == NULL ? 0 : look->page->lease_left_ms;
	free_page(look);
	cutover_describe_leases(c, k);
}

void cutover_begin_leases(struct cutover *c)
{
	cutover_read_leases(c, &c->st.clients);
}

enum cutover_result cutover_check_leases(struct cutover *c)
{
	cutover_take_leases(c, &c->st.clients);
	return CUTOVER_PROCEED;
}
