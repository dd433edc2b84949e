/* cutover_look.c: may the route be cut over, who is still at its source, and
 * may the route that runs afterwards write there?
 *
 *   read a page --> note its clients --> try to write --> the next page
 */
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "agent/cutover/cutover_int.h"
#include "agent/route/route_lease.h"
#include "agent/rules/filter.h"
#include "store/base/duration.h"
#include "store/base/point.h"
#include "store/base/shell_word.h"
#include "store/base/shown.h"
#include "store/store_ops.h"

/* The most lag that a healthy route shows, even if the source's index is
 * rarely read. */
#define LAG_MS 60000
/* The test of our rights skips larger keys, as it writes several at once. */
#define TRIED_BYTES 32768

int cutover_next_conf(const struct cutover *c, struct conf_route *out,
		      struct kv_err *err)
{
	const struct agent_route *r = agent_find(c->agent, c->name);

	if (r == NULL) {
		return kv_fail(err, KV_CANCELED, "route %s no longer exists",
			       c->name);
	}
	if (c->st.order.back) {
		conf_route_copy(&r->conf, out);
	} else {
		conf_route_reverse(&r->conf, out);
	}
	return KV_OK;
}

/* Can the two routes change places at all? */
static int check_direction(const struct cutover *c, struct kv_err *err)
{
	const struct agent_cut *cut = agent_find_cut(c->agent, c->name);

	if (agent_is_way_back(c->agent, c->name)) {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "route %s is the reverse route of a cutover: run kvmirror "
		    "cutover %s --back",
		    c->name, SHELL_WORD(agent_base_name(c->agent, c->name)));
	}
	if (c->st.order.kind != CUTOVER_PLANNED) {
		return KV_OK; /* the marks decide, in LOOK */
	}
	if (cut != NULL && cut->row.waiting) {
		return kv_fail(
		    err, KV_KEY_MODIFIED,
		    "route %s has failed over, and the old store is out of "
		    "date: run kvmirror failover %s --rejoin first",
		    c->name, SHELL_WORD(c->name));
	}
	if (cut != NULL && cut->row.finished_ms != 0) {
		return kv_fail(
		    err, KV_KEY_MODIFIED,
		    "route %s was cut over, and the cutover is finished; "
		    "remove the route from the configuration",
		    c->name);
	}
	if (c->st.order.back && cut == NULL) {
		return kv_fail(
		    err, KV_KEY_MODIFIED,
		    "route %s was not cut over, so it cannot be switched back",
		    c->name);
	}
	if (!c->st.order.back && cut != NULL) {
		return kv_fail(
		    err, KV_KEY_MODIFIED,
		    "route %s was already cut over, and %s is running; use "
		    "kvmirror cutover %s --back to switch back, or --finish to "
		    "make the cutover final",
		    c->name, cut->back, SHELL_WORD(c->name));
	}
	return KV_OK;
}

/* Would another route be in the way of the one that runs afterwards? */
static int check_other(const struct cutover *c, const struct agent_route *r,
		       struct store *const stores[2],
		       const struct agent_route *o, struct kv_err *err)
{
	struct store *named = NULL;
	int status =
	    o->target != NULL
		? KV_OK
		: store_name(c->agent->p.registry, o->conf.target, &named, err);
	const struct store *target = o->target != NULL ? o->target : named;

	if (status == KV_OK && store_overlap(target, stores[MARK_TARGET])) {
		status = kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "route %s shares its target with other routes, so kvmirror "
		    "cannot tell which source a change should be copied back "
		    "to; give each route its own prefix first",
		    r->conf.name);
	} else if (status == KV_OK && !o->cut &&
		   route_leads_to(&o->conf, target, &r->conf,
				  stores[MARK_SOURCE])) {
		status = kv_fail(err, KV_BAD_ARGUMENT,
				 "route %s writes to the source of route "
				 "%s, and would overwrite the changes "
				 "that are copied back: remove it first",
				 o->conf.name, r->conf.name);
	}
	store_forget(named);
	return status;
}

/* Can a route run in the other direction than `r`, which has these stores? */
static int check_reversal(const struct cutover *c, const struct agent_route *r,
			  struct store *const stores[2], struct kv_err *err)
{
	struct agent_route *o = NULL;
	struct conf_route next;
	int status = KV_OK;

	if (!c->st.order.back && !agent_is_way_back(c->agent, c->back) &&
	    agent_find(c->agent, c->back) != NULL) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "the reverse route of %s would be named %s, but "
			       "the configuration already has a route with "
			       "that name: rename that route",
			       c->name, c->back);
	}
	while (status == KV_OK && (o = agent_next(c->agent, o)) != NULL) {
		if (strcmp(o->conf.name, c->name) != 0 &&
		    strcmp(o->conf.name, c->back) != 0 &&
		    !(o->cut && c->st.order.kind == CUTOVER_PLANNED)) {
			status = check_other(c, r, stores, o, err);
		}
	}
	if (status == KV_OK &&
	    store_capabilities(stores[MARK_SOURCE])->read_only) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "source %s is read-only, so changes could not "
			       "be copied back to it",
			       agent_uri(r, AGENT_SOURCE));
	}
	if (status != KV_OK || cutover_next_conf(c, &next, err) != KV_OK) {
		return err->status;
	}
	status =
	    route_check(&next, stores[MARK_TARGET], stores[MARK_SOURCE], err);
	if (status == KV_OK) {
		status = leases_check(c->agent->p.registry, &next, err);
	}
	conf_route_clear(&next);
	return status == KV_OK
		   ? KV_OK
		   : kv_wrap(err, "route %s cannot be reversed", r->conf.name);
}

/* Do the settings allow the order? `r` need not be open. */
static int check_settings(const struct cutover *c, const struct agent_route *r,
			  struct kv_err *err)
{
	const struct store_registry *registry = c->agent->p.registry;
	enum cutover_kind kind = c->st.order.kind;
	struct store *named[2] = {NULL, NULL};
	int status =
	    store_name(registry, r->conf.source, &named[MARK_SOURCE], err);

	if (status == KV_OK) {
		status = store_name(registry, r->conf.target,
				    &named[MARK_TARGET], err);
	}
	if (status == KV_OK &&
	    !marks_can_turn(named[MARK_SOURCE], named[MARK_TARGET])) {
		status = kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "route %s has a folder at one end, and a %s needs two "
		    "stores "
		    "that keep a history; stop the writers, run kvmirror wait "
		    "and kvmirror diff, then remove the route",
		    r->conf.name, cutover_kind_name(kind));
	}
	if (status == KV_OK && kind != CUTOVER_FORGET && !r->cut &&
	    agent_has_reverse(r, named[MARK_SOURCE], named[MARK_TARGET])) {
		status = kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "route %s is part of a pair, which already mirrors both "
		    "ways: applications can move without a %s",
		    r->conf.name, cutover_kind_name(kind));
	}
	if (status == KV_OK &&
	    (kind == CUTOVER_PLANNED ||
	     (kind == CUTOVER_REJOIN && !c->st.order.back))) {
		status = check_reversal(
		    c, r,
		    r->route != NULL ? (struct store *[]){r->source, r->target}
				     : named,
		    err);
	}
	store_forget(named[MARK_SOURCE]);
	store_forget(named[MARK_TARGET]);
	return status;
}

int cutover_check_live(const struct cutover *c, struct kv_err *err)
{
	const char *name = c->live->conf.name;
	char behind[DURATION_TEXT_MAX];
	struct route_status st;

	agent_status(c->live, &st);
	if (st.phase != ROUTE_FOLLOWING || st.paused) {
		const char *why = st.held != NULL ? st.held : st.error.text;

		if (st.paused) {
			return kv_fail(err, KV_KEY_MODIFIED,
				       "route %s is paused: kvmirror ctl "
				       "resume %s",
				       name, SHELL_WORD(name));
		}
		return kv_fail(err, KV_KEY_MODIFIED,
			       "route %s must follow first (phase FOLLOWING), "
			       "but is %s%s%.230s; if its source is dead or "
			       "wiped, run kvmirror failover %s%s (see "
			       "\"Disaster recovery\" in the manual)",
			       name, route_phase_name(st.phase),
			       why[0] == '\0' ? "" : ": ", why,
			       SHELL_WORD(c->name),
			       c->st.order.back ? " --back" : "");
	}
	if (st.lag_ms > LAG_MS) {
		return kv_fail(
		    err, KV_KEY_MODIFIED,
		    "the target of route %s is %s behind; if its "
		    "source is dead, run kvmirror failover %s%s",
		    name, duration_about(behind, sizeof behind, st.lag_ms),
		    SHELL_WORD(c->name), c->st.order.back ? " --back" : "");
	}
	return KV_OK;
}

/* `sync --follow` has no configuration that could have a way back. */
static int refuse_sync(const struct cutover *c, struct kv_err *err)
{
	const char *state = c->agent->p.state_path;
	char whole[PATH_MAX];

	return kv_fail(
	    err, KV_BAD_ARGUMENT,
	    "`kvmirror sync` cannot run the reverse route. Stop it, and write "
	    "a configuration file with `state: %s` and a route `name: %s` that "
	    "has the same source, target and settings. `kvmirror run -c FILE` "
	    "then continues where sync stopped, and supports a cutover or "
	    "failover",
	    realpath(state, whole) == NULL ? state : whole, c->name);
}

int cutover_check(struct cutover *c, struct kv_err *err)
{
	int status = check_direction(c, err);

	if (status != KV_OK) {
		return status;
	}
	if (!c->agent->p.reload) {
		return refuse_sync(c, err);
	}
	if (c->st.order.kind != CUTOVER_PLANNED) {
		return check_settings(c, agent_find(c->agent, c->name), err);
	}
	if (c->live == NULL) {
		return kv_fail(err, KV_KEY_MODIFIED, "route %s is not running",
			       c->st.from);
	}
	return check_settings(c, c->live, err);
}

/* ---- who is still there ---- */

static void read_page(struct cutover *c);

/* The side of c->live that the clients leave. In a rejoin, c->live is ROUTE in
 * both directions. */
static enum agent_side old_side(const struct cutover *c)
{
	return c->live->cut && c->st.order.back ? AGENT_TARGET : AGENT_SOURCE;
}

/* Every key was looked at. */
static void looked(struct cutover *c)
{
	if (POINT_FAILS("cutover.look")) {
		cutover_abort(c, CUTOVER_FAILED, "the source does not answer");
	} else if (c->st.order.dry_run && c->st.order.kind != CUTOVER_PLANNED) {
		cutover_succeed(c, CUTOVER_LOOKED);
	} else {
		c->looked = true;
		cutover_step_later(c);
	}
}

bool cutover_read_ended(struct cutover *c)
{
	c->scanning = false;
	if (!c->stopped && c->ending == CUTOVER_RUNS) {
		return false;
	}
	cutover_leave_source(c);
	cutover_step_later(c);
	return true;
}

static void next_page(struct cutover *c)
{
	if (c->more) {
		read_page(c);
	} else {
		looked(c);
	}
}

/* " with user=joe": how we have logged in, as the URI has it. These options
 * name where a secret is, and never contain one. */
static const char *login_of(const struct store *st, char *text, size_t cap)
{
	static const char *const names[] = {"token", "digest", "user"};
	const struct uri *u = store_uri(st);

	text[0] = '\0';
	for (size_t k = 0; k < KV_COUNT(names) && text[0] == '\0'; k++) {
		for (size_t i = 0; i < u->n_options; i++) {
			if (strcmp(u->options[i].name, names[k]) == 0) {
				(void)snprintf(text, cap, " with %s=%s",
					       names[k], u->options[i].value);
			}
		}
	}
	return text;
}

static void note_denied(struct cutover *c, const struct kv_err *err)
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
		cutover_abort(c, CUTOVER_ABORTED, "%s", c->st.rights_reason);
	}
}

static void tried_cb(struct store_write *w)
{
	struct cutover *c = kv_container_of(w, struct cutover, trial);
	bool changed = false;
	char name[SLICE_PRINT_MAX];

	for (size_t i = 0; i < w->n_ops; i++) {
		changed = changed || w->ops[i].status == KV_KEY_MODIFIED;
	}
	(void)slice_print(w->ops[1].key, name, sizeof name);
	store_page_free(w->data);
	if (cutover_read_ended(c)) {
		return;
	}
	if (w->err.status == KV_DENIED) {
		note_denied(c, &w->err);
	} else if (w->err.status == KV_OK) {
		cutover_abort(
		    c, CUTOVER_ABORTED,
		    "another client deleted %zu %s at the source while write "
		    "permission was being tested, and the test wrote %s back, "
		    "such as %s: repeat the delete",
		    w->n_ops - 1, plural(w->n_ops - 1, "key", "keys"),
		    plural(w->n_ops - 1, "it", "them"), name);
	} else if (w->err.status == KV_KEY_EXISTS && !changed) {
		c->st.rights = CUTOVER_MAY_WRITE;
		c->st.rights_reason[0] = '\0';
	} else if (c->st.rights == CUTOVER_NOT_TRIED) {
		/* A store may have noticed a change before it asked the
		 * server. */
		(void)snprintf(
		    c->st.rights_reason, sizeof c->st.rights_reason, "%s",
		    changed ? "the keys change too often" : w->err.text);
	}
	if (c->ending == CUTOVER_RUNS) {
		next_page(c);
	}
}

/* Finds the keys of the page that have not changed for longest, the oldest one
 * first. Returns how many. */
static size_t find_oldest(const struct cutover *c,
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
		    !filter_pass(&c->live->conf, p->key)) {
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
 *   - that the oldest key still has its version,
 *   - and that none of the others, at least two, exists.
 * The oldest keys are used because those of a queue come and go. In ZooKeeper,
 * the first key tests the right to change znodes, and the others the right to
 * create them. False: nothing was sent, and the caller still owns the page. */
static bool try_to_write(struct cutover *c, struct store_page *page)
{
	const struct store_pair *oldest[CUTOVER_TRIED];
	size_t n = find_oldest(c, page, oldest);

	if (n < 3 || c->st.rights == CUTOVER_DENIED) {
		return false;
	}
	for (size_t i = 0; i < n; i++) {
		c->tried[i] = (struct store_op){.kind = STORE_OP_PUT,
						.guard = STORE_GUARD_ABSENT,
						.expect = oldest[i]->version,
						.key = oldest[i]->key,
						.value = oldest[i]->value,
						.attrs = oldest[i]->attrs};
	}
	c->tried[0].guard = STORE_GUARD_VERSION;
	c->trial = (struct store_write){.ops = c->tried,
					.n_ops = n,
					.epoch = page->origin.epoch,
					.cb = tried_cb,
					.data = page};
	c->scanning = store_write(c->source, &c->trial) == KV_OK;
	if (!c->scanning && c->st.rights == CUTOVER_NOT_TRIED) {
		(void)snprintf(c->st.rights_reason, sizeof c->st.rights_reason,
			       "%s", c->trial.err.text);
	}
	return c->scanning;
}

/* Counts the page's keys, and those that will not be the same in the new store.
 */
static void note_page(struct cutover *c, const struct store_page *page)
{
	const struct conf_route *conf = &c->live->conf;

	for (size_t i = 0; i < page->n; i++) {
		const struct store_pair *p = &page->pairs[i];

		if (filter_pass(conf, p->key)) {
			c->source_keys++;
			if (p->leased || p->other_lease) {
				cutover_add_key(&c->st.clients, p->key, NULL);
			}
		} else if (!filter_is_meta(conf, p->key)) {
			finding_add_key(&c->st.found[FINDING_EXCLUDED], p->key);
		}
	}
	for (const struct store_dropped *k = page->dropped; k != NULL;
	     k = k->next) {
		if (filter_pass(conf, k->key) &&
		    !filter_skips(conf, k->leased) && c->dropped.n++ == 0) {
			c->dropped.attr = k->attr;
			(void)slice_print(k->key, c->dropped.key,
					  sizeof c->dropped.key);
		}
	}
}

static void page_cb(struct store_scan *scan)
{
	struct cutover *c = kv_container_of(scan, struct cutover, scan);
	struct store_page *page = scan->page;

	if (cutover_read_ended(c)) {
		store_page_free(page);
		return;
	}
	if (page == NULL) {
		cutover_abort(c, CUTOVER_FAILED, "cannot read the source: %s",
			      scan->err.text);
		return;
	}
	note_page(c, page);
	c->more = page->more && page->n > 0;
	if (c->more) {
		struct slice last = page->pairs[page->n - 1].key;

		arena_reset(&c->after);
		last.p = arena_memdup(&c->after, last.p, last.n);
		scan->after = last;
	}
	if (!try_to_write(c, page)) {
		store_page_free(page);
		next_page(c);
	}
}

static void read_page(struct cutover *c)
{
	c->scan = (struct store_scan){
	    .after = c->scan.after,
	    .acls = c->st.order.kind == CUTOVER_PLANNED ? STORE_ACLS_ALL
							: STORE_ACLS_NONE,
	    .cb = page_cb};
	c->scanning = store_scan(c->source, &c->scan) == KV_OK;
	if (!c->scanning) {
		cutover_abort(c, CUTOVER_FAILED, "cannot read the source: %s",
			      c->scan.err.text);
	}
}

void cutover_look(struct cutover *c)
{
	const struct conf_route *conf = &c->live->conf;
	struct leases_flags flags;
	struct kv_err err = {0};

	if (leases_open_flags(c->agent->p.registry, conf, &flags, &err) !=
		KV_OK ||
	    sources_get(
		&c->agent->sources, c->agent->p.registry, agent_sched(c->agent),
		old_side(c) == AGENT_SOURCE ? conf->source : conf->target,
		flags.source, &c->source, &err) != KV_OK) {
		cutover_abort(c, CUTOVER_FAILED, "%s", err.text);
		return;
	}
	(void)snprintf(c->st.rights_reason, sizeof c->st.rights_reason,
		       "the test needs three keys without a lease");
	read_page(c);
}

static void leases_cb(struct store_scan *scan)
{
	struct cutover *c = kv_container_of(scan, struct cutover, scan);

	c->lease_left_ms = scan->page == NULL ? 0 : scan->page->lease_left_ms;
	store_page_free(scan->page);
	if (!cutover_read_ended(c)) {
		cutover_describe_leases(c, scan->data);
		cutover_step_later(c);
	}
}

void cutover_look_at_leases(struct cutover *c, const struct cutover_keys *k)
{
	c->scan = (struct store_scan){.keys = k->key,
				      .n_keys = k->listed,
				      .names_only = true,
				      .lease_left = true,
				      .cb = leases_cb,
				      .data = (void *)k};
	c->scanning = k->listed > 0 && store_scan(c->source, &c->scan) == KV_OK;
	if (!c->scanning) {
		leases_cb(&c->scan);
	}
}
