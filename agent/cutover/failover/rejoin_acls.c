/* rejoin_acls.c: warns if a rejoin leaves protected znodes open. The primary
 * has their ACLs only with acls=copy, as of the last reconcile.
 * Likewise for Consul keys that are created without Flags. */
#include <inttypes.h>
#include <stdio.h>

#include "agent/context/dropped.h"
#include "agent/context/text/command_text.h"
#include "agent/context/text/scheme.h"
#include "agent/cutover/cutover_int.h"
#include "store/base/text/shown.h"

static const char *primary_uri(const struct cutover *c)
{
	return c->st.order.back ? c->live->conf.source : c->live->conf.target;
}

static bool is_wiped(const struct cutover *c)
{
	const struct adopt_replaced *found = &c->adopt->replaced;

	return found->created.n > 0 && found->created.n >= found->at_both;
}

/* Does the rejoin create znodes that may have been protected? */
static bool loses_acls(const struct cutover *c)
{
	const struct state_dropped *before = &c->former.dropped;

	if (c->adopt->replaced.created.n == 0 ||
	    strcmp(store_backend(c->source), "zookeeper") != 0 ||
	    prefix_acl_is_left_out(c->source)) {
		return false;
	}
	if (before->attr == STORE_ATTR_ACL &&
	    before->n > c->look.forecast->saved.dropped.n) {
		return true;
	}
	/* No route has counted the ACLs that a wipe has taken, or those that
	 * clients have set in another ZooKeeper since the failover. Only the
	 * login shows that there may be any. */
	return command_has_zookeeper_login(store_uri(c->source)) &&
	       (is_wiped(c) || scheme_is_zookeeper(primary_uri(c)));
}

void rejoin_begin_acls(struct cutover *c)
{
	const char *primary = primary_uri(c);
	const char *old = store_uri(c->source)->text;
	struct prefix_question q = {
	    .agent = c->agent, .scope = &c->scope, .copy = old};

	c->acls.are_lost = loses_acls(c);
	if (c->acls.are_lost) {
		prefix_check_begin(&c->acls.old, &q);
	} else if (prefix_acl_is_left_out(c->source)) {
		q.original = primary;
		q.compares_logins = !c->st.order.back;
		prefix_check_begin(&c->acls.old, &q);
		/* The failover may not have known the old store's ACL. */
		q.copy = primary;
		q.original = old;
		q.compares_logins = false;
		prefix_check_begin(&c->acls.primary, &q);
	}
}

/* ---- the prefix ---- */

/* An old store that was wiped has lost the ACL that its prefix had. */
static enum prefix_fault fault_of_old_prefix(const struct cutover *c)
{
	const struct adopt_replaced *found = &c->adopt->replaced;
	const struct prefix_check *check = &c->acls.old;
	enum prefix_fault fault = prefix_check_fault(check);

	if (fault == PREFIX_FITS && is_wiped(c) && found->has_protected_znode &&
	    prefix_acl_is_open(prefix_check_outcome(check))) {
		return PREFIX_MAY_BE_OPEN;
	}
	return fault;
}

static void warn_of_prefix(struct cutover *c, const struct prefix_check *check,
			   enum prefix_fault fault, const char *label)
{
	char *text =
	    prefix_check_warning(check, fault, label, c->st.order.dry_run);

	if (text != NULL) {
		cutover_add_finding(c, FINDING_ACLS, 1, text);
		kv_free(text);
	}
}

static void warn_of_prefixes(struct cutover *c)
{
	enum prefix_fault of_old = fault_of_old_prefix(c);

	warn_of_prefix(c, &c->acls.old, of_old, cutover_old_label(&c->st));
	if (of_old == PREFIX_FITS) {
		warn_of_prefix(c, &c->acls.primary,
			       prefix_check_fault(&c->acls.primary),
			       cutover_new_label(&c->st));
	}
}

/* ---- znodes that are created without their ACLs ---- */

/* Do new znodes get their parent's ACL? A reverse route needs no option for
 * that. */
static bool inherits(const struct cutover *c, const struct uri *old)
{
	if (command_inherits_acls(old)) {
		return true;
	}
	return !c->st.order.back && !command_option_is(old, "acls", "open");
}

/* `keys`: the names of some of the n znodes. */
static void warn_of_open_tree(struct cutover *c, const struct uri *old,
			      const char *keys, uint64_t n)
{
	const char *prefix = old->prefix_n == 0 ? "/" : old->prefix;
	const char *store = cutover_old_label(&c->st);
	const char *option =
	    inherits(c, old) ? "" : ", and add inherit_acls=yes to the URI";

	if (c->st.order.dry_run) {
		cutover_find(c, FINDING_ACLS, n,
			     "everybody can read the znodes that the rejoin "
			     "creates at %s, unless they inherit an ACL: "
			     "first create %s and the protected parents below "
			     "it with their ACLs%s. It creates %" PRIu64
			     ", such as %s",
			     store, prefix, option, n, keys);
	} else {
		cutover_find(
		    c, FINDING_ACLS, n,
		    "everybody can read the znodes that the rejoin has created "
		    "at %s, unless they inherited an ACL: "
		    "protect them with `setAcl -R %s ACL` in zkCli.sh. To "
		    "avoid this, first create %s with its ACL%s. It has "
		    "created %" PRIu64 ", such as %s",
		    store, prefix, prefix, option, n, keys);
	}
}

static void warn_of_inherited(struct cutover *c, const struct uri *old,
			      const char *keys, uint64_t n)
{
	cutover_find(
	    c, FINDING_ACLS, n,
	    "new znodes at %s get their parent's ACL: if any below %s "
	    "had another one, %s, or they may be open to everyone. "
	    "The rejoin %s %" PRIu64 ", such as %s",
	    cutover_old_label(&c->st), old->prefix_n == 0 ? "/" : old->prefix,
	    c->st.order.dry_run ? "first create them with it" : "set it again",
	    c->st.order.dry_run ? "creates" : "has created", n, keys);
}

static void warn_of_created(struct cutover *c)
{
	const struct uri *old = store_uri(c->source);
	struct cutover_keys created = {0};
	char names[256], keys[sizeof names + 64];

	cutover_take_keys(&c->adopt->replaced.created, &created);
	finding_add_key(&c->st.found[FINDING_ACLS], created.key[0]);
	(void)cutover_name_keys(&created, names, sizeof names);
	(void)snprintf(keys, sizeof keys, "%s%s", names,
		       c->st.order.dry_run && created.n > 3
			   ? "; `kvmirror diff` with both URIs lists all"
			   : "");
	if (prefix_acl_is_protected(&c->acls.old.copy) && inherits(c, old)) {
		warn_of_inherited(c, old, keys, created.n);
	} else {
		warn_of_open_tree(c, old, keys, created.n);
	}
	cutover_clear_keys(&created);
}

/* ---- znodes that are overwritten ---- */

static void warn_of_opened(struct cutover *c)
{
	const struct finding before = c->st.found[FINDING_ACLS];
	bool is_dry_run = c->st.order.dry_run;
	struct cutover_keys opened = {0};
	char keys[256];

	if (c->adopt->replaced.opened.n == 0) {
		return;
	}
	cutover_take_keys(&c->adopt->replaced.opened, &opened);
	finding_add_key(&c->st.found[FINDING_ACLS], opened.key[0]);
	cutover_find(c, FINDING_ACLS, before.n + opened.n,
		     "the rejoin %s %" PRIu64
		     " protected %s at %s to everybody, such as %s, "
		     "because the primary's ACL allows more: %s%s%s",
		     is_dry_run ? "would open" : "has opened", opened.n,
		     plural(opened.n, "znode", "znodes"),
		     cutover_old_label(&c->st),
		     cutover_name_keys(&opened, keys, sizeof keys),
		     is_dry_run ? "first set the ACL at the primary"
				: "set the ACL again in both stores",
		     before.n > 0 ? "; " : "", before.text);
	cutover_clear_keys(&opened);
}

/* The primary's ACLs are outdated if a login was replaced at the old store
 * after the last reconcile. */
static void warn_of_logins(struct cutover *c)
{
	struct cutover_keys changed = {0};
	char keys[256], *text;

	if (c->adopt->replaced.other_logins.n == 0) {
		return;
	}
	cutover_take_keys(&c->adopt->replaced.other_logins, &changed);
	text = kv_asprintf(
	    "the primary's ACLs %s logins from %" PRIu64
	    " %s at %s, such as %s, and ACLs are not saved: if those logins "
	    "are "
	    "the current ones, %s",
	    c->st.order.dry_run ? "would remove" : "have removed", changed.n,
	    plural(changed.n, "znode", "znodes"), cutover_old_label(&c->st),
	    cutover_name_keys(&changed, keys, sizeof keys),
	    c->st.order.dry_run ? "first set the ACLs at the primary"
				: "set the ACLs again in both stores");
	cutover_add_finding(c, FINDING_ACLS, changed.n, text);
	kv_free(text);
	cutover_clear_keys(&changed);
}

/* ---- Consul keys that are created ---- */

static void warn_of_flags(struct cutover *c)
{
	const struct adopt_replaced *found = &c->adopt->replaced;
	uint64_t created = found->created.n;
	bool may_need_them =
	    c->former.dropped.n > 0 || created >= found->at_both;

	if (created > 0 && may_need_them && dropped_lacks_flags(c->source)) {
		cutover_find(
		    c, FINDING_DROPPED, created,
		    "the primary has no Flags, so " DROPPED_FLAGS_ADVICE);
	}
}

enum cutover_result rejoin_check_acls(struct cutover *c)
{
	warn_of_flags(c);
	c->st.found[FINDING_ACLS] = (struct finding){0};
	if (c->acls.are_lost) {
		warn_of_created(c);
	} else if (prefix_acl_is_left_out(c->source)) {
		warn_of_prefixes(c);
		warn_of_opened(c);
		warn_of_logins(c);
	}
	return CUTOVER_PROCEED;
}
