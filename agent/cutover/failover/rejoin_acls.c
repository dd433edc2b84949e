/* rejoin_acls.c: warns if a rejoin leaves protected znodes open. The primary
 * has their ACLs only with acls=copy, as of the last reconcile.
 * Likewise for Consul keys that are created without Flags. */
#include <inttypes.h>

#include "agent/context/dropped.h"
#include "agent/context/text/command_text.h"
#include "agent/cutover/cutover_int.h"
#include "store/base/text/shown.h"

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

void rejoin_begin_acls(struct cutover *c)
{
	c->acls.are_lost = rebuilds_protected_tree(c);
	if (c->acls.are_lost) {
		prefix_acl_read(&c->acls.prefix, c->agent, &c->scope,
				store_uri(c->source)->text);
	}
	if (c->acls.are_lost && prefix_acl_is_left_out(c->source)) {
		const struct conf_route *conf = &c->live->conf;

		prefix_acl_read(&c->acls.original, c->agent, &c->scope,
				c->st.order.back ? conf->source : conf->target);
	}
}

/* ---- znodes that are created ---- */

/* Do new znodes get their parent's ACL? A reverse route needs no option for
 * that. */
static bool inherits(const struct cutover *c, const struct uri *old)
{
	if (command_inherits_acls(old)) {
		return true;
	}
	return !c->st.order.back && !command_option_is(old, "acls", "open");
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

static void warn_of_created(struct cutover *c)
{
	const struct adopt_replaced *found = &c->adopt->replaced;
	const struct uri *old = store_uri(c->source);
	const char *prefix = old->prefix_n == 0 ? "/" : old->prefix;
	const char *store = cutover_old_label(&c->st);
	bool is_dry_run = c->st.order.dry_run;
	bool are_copied = prefix_acl_is_left_out(c->source);
	uint64_t n = found->at_source - found->at_both;

	if (!c->acls.are_lost) {
		return;
	}
	if (are_copied &&
	    prefix_acl_ends_protected(&c->acls.prefix, &c->acls.original)) {
		return;
	}
	if (are_copied) {
		char *text = prefix_acl_warning(c->source, store, is_dry_run);

		cutover_find(c, FINDING_ACLS, 1, "%s", text);
		kv_free(text);
	} else if (c->acls.prefix.is_protected && inherits(c, old)) {
		cutover_find(c, FINDING_ACLS, n,
			     "new znodes at %s get their parent's ACL: if any "
			     "below %s had another one, %s",
			     store, prefix,
			     is_dry_run ? "first create them with it"
					: "set it again");
	} else {
		warn_of_open_tree(c, old, prefix, n);
	}
}

/* ---- znodes that are overwritten ---- */

static void warn_of_opened(struct cutover *c)
{
	const struct finding before = c->st.found[FINDING_ACLS];
	bool is_dry_run = c->st.order.dry_run;
	struct cutover_keys opened = {0};
	char keys[256];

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

/* ---- Consul keys that are created ---- */

static void warn_of_flags(struct cutover *c)
{
	const struct adopt_replaced *found = &c->adopt->replaced;
	uint64_t created = found->at_source - found->at_both;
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
	warn_of_created(c);
	if (c->adopt->replaced.opened.n > 0 &&
	    prefix_acl_is_left_out(c->source)) {
		warn_of_opened(c);
	}
	return CUTOVER_PROCEED;
}
