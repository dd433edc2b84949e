/* rejoin_acls.c: warns if a rejoin rebuilds a protected ZooKeeper tree. The
 * primary has its ACLs only with acls=copy, and never that of the prefix. */

#include "agent/cutover/cutover_int.h"
#include "agent/write/command_text.h"

static bool has_option(const struct uri *u, const char *name, const char *value)
{
	for (size_t i = 0; i < u->n_options; i++) {
		if (strcmp(u->options[i].name, name) == 0) {
			return strcmp(u->options[i].value, value) == 0;
		}
	}
	return false;
}

/* Has the old store lost znodes that were protected? */
static bool rebuilds_protected_tree(const struct cutover *c)
{
	const struct adopt_replaced *found = &c->adopt->replaced;
	const struct state_dropped *before = &c->former.dropped;
	uint64_t created = found->at_source - found->at_both;

	if (created == 0 ||
	    strcmp(store_backend(c->source), "zookeeper") != 0) {
		return false;
	}
	if (before->attr == STORE_ATTR_ACL &&
	    before->n > c->look.forecast->saved.dropped.n) {
		return true;
	}
	/* A route that has seen the wipe has counted the ACLs anew, and the
	 * state may be lost. Then only the login shows that there were any. */
	return created >= found->at_both &&
	       command_has_zookeeper_login(store_uri(c->source));
}

/* ---- the ACL of the prefix ---- */

static void cancel_request(void *req)
{
	store_cancel(req);
}

static void scan_cb(struct store_scan *scan)
{
	struct cutover_acls *acls =
	    kv_container_of(scan, struct cutover_acls, scan);
	const struct store_page *page = scan->page;

	acls->is_protected = page != NULL && page->dropped != NULL;
	store_page_free(scan->page);
	(void)scope_end(&acls->reading);
}

/* If the ACL cannot be read, it counts as open. */
void rejoin_begin_acls(struct cutover *c)
{
	struct cutover_acls *acls = &c->acls;
	struct agent *a = c->agent;
	struct conf_route next;
	struct kv_err err = {0};

	acls->are_lost = rebuilds_protected_tree(c);
	if (!acls->are_lost || acls->store != NULL ||
	    cutover_next_conf(c, &next, &err) != KV_OK) {
		return;
	}
	acls->key = slice_str(STORE_PREFIX_KEY);
	acls->scan = (struct store_scan){.keys = &acls->key,
					 .n_keys = 1,
					 .acls = STORE_ACLS_ALL,
					 .cb = scan_cb};
	if (sources_get(&a->sources, a->p.registry, agent_sched(a), next.target,
			STORE_PREFIX_VALUE, &acls->store, &err) == KV_OK &&
	    store_scan(acls->store, &acls->scan) == KV_OK) {
		scope_begin(&c->scope, &acls->reading, cancel_request,
			    &acls->scan.req);
	}
	conf_route_clear(&next);
}

/* ---- the warning ---- */

/* Do new znodes get their parent's ACL? A reverse route needs no option for
 * that. */
static bool inherits(const struct cutover *c, const struct uri *old)
{
	if (has_option(old, "inherit_acls", "yes") ||
	    has_option(old, "inherit_acls", "true") ||
	    has_option(old, "inherit_acls", "1")) {
		return true;
	}
	return !c->st.order.back && !has_option(old, "acls", "open");
}

static void warn_of_open_tree(struct cutover *c, const struct uri *old,
			      const char *prefix, uint64_t n)
{
	const char *store = cutover_old_label(&c->st);
	const char *option =
	    inherits(c, old) ? "" : ", and add inherit_acls=yes to the URI";

	if (c->st.order.dry_run) {
		cutover_find(c, FINDING_ACLS, n,
			     "everybody can read the znodes that the rejoin "
			     "creates at %s, unless they inherit an ACL: "
			     "first create %s and the protected parents below "
			     "it with their ACLs%s",
			     store, prefix, option);
	} else {
		cutover_find(
		    c, FINDING_ACLS, n,
		    "everybody can read the znodes that the rejoin has created "
		    "at %s, unless they inherited an ACL: "
		    "protect them with `setAcl -R %s ACL` in zkCli.sh. To "
		    "avoid this, first create %s with its ACL%s",
		    store, prefix, prefix, option);
	}
}

enum cutover_result rejoin_check_acls(struct cutover *c)
{
	const struct adopt_replaced *found = &c->adopt->replaced;
	const struct uri *old = store_uri(c->source);
	const char *prefix = old->prefix_n == 0 ? "/" : old->prefix;
	const char *store = cutover_old_label(&c->st);
	bool is_dry_run = c->st.order.dry_run;
	bool are_copied =
	    has_option(old, "acls", "copy") && store_carries_attrs(c->source);
	uint64_t n = found->at_source - found->at_both;

	if (!c->acls.are_lost || (are_copied && c->acls.is_protected)) {
		return CUTOVER_PROCEED;
	}
	if (are_copied) {
		cutover_find(
		    c, FINDING_ACLS, 1,
		    "the ACL of %s itself is not copied, so everybody can "
		    "list, create and delete its children at %s: %s",
		    prefix, store,
		    is_dry_run ? "first create it with its ACL"
			       : "set its ACL");
	} else if (c->acls.is_protected && inherits(c, old)) {
		cutover_find(c, FINDING_ACLS, n,
			     "new znodes at %s get their parent's ACL: if any "
			     "below %s had another one, %s",
			     store, prefix,
			     is_dry_run ? "first create them with it"
					: "set it again");
	} else {
		warn_of_open_tree(c, old, prefix, n);
	}
	return CUTOVER_PROCEED;
}
