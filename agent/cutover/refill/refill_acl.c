/* refill_acl.c: decides which ACL a znode gets back. The target's ACL may have
 * kvmirror's login too, or be an administrator's. The ledger has the hash of
 * the source's (agent/rules/acl.h). */
#include "agent/cutover/refill/refill_int.h"
#include "store/internal/znode_acl.h"

/* The copies of a route that has never compared ACLs may lack them. */
void refill_limit_acls(struct refill *f)
{
	const struct state_acls *acls =
	    &route_env_of(f->live->route)->pos.cp.acls;

	f->acls.record = acls->prefix;
	f->acls.rules.inherits_if_tighter =
	    !store_keeps_backups(f->target) &&
	    (acls->are_lacking || !state_acl_is_set(acls->prefix));
	store_set_acl_rules(f->source, &f->acls.rules);
}

struct slice refill_attrs(const struct refill_key *k, struct arena *arena)
{
	bool was_open = state_row_is_ours(&k->row) &&
			acl_is_recorded(k->row.acl, slice_of(NULL, 0));

	return was_open ? znode_acl_remove(k->target->attrs)
			: acl_of_original(&k->row, k->target->attrs, arena);
}

/* A change of only an ACL reaches the target late, so even a restored source
 * may have the newer one. Its stamp then is higher than the row's. */
bool refill_restores_acl(const struct refill *f, const struct refill_key *k)
{
	struct arena arena = {0};
	struct slice now, before;
	bool restores;

	if (!store_copies_acls(f->source) || k->source == NULL ||
	    k->target == NULL || k->source->lacks_acl ||
	    k->source->unreadable || k->target->lacks_acl) {
		return false;
	}
	now = k->source->attrs;
	before = refill_attrs(k, &arena);
	if (!acl_is_recorded(k->row.acl, before) ||
	    znode_acl_opens(now, before) ||
	    store_acl_is_copy(f->source, now, before) ||
	    znode_acl_is_hidden(before)) {
		restores = false;
	} else {
		restores = k->source->acl_stamp <= k->row.acl.source ||
			   znode_acl_opens(before, now);
	}
	arena_free(&arena);
	return restores;
}

static void prefix_cb(struct store_backup *req)
{
	struct refill *f = req->data;
	struct store_parent prefix = *f->acls.prefix.items;
	struct state_row row = {.kind = STATE_ROW_OWNED, .acl = f->acls.record};

	if (!scope_end(&f->asking)) {
		return;
	}
	if (req->err.status != KV_OK) {
		blame_store(&req->err, COUNT_TARGET);
		refill_fail(f, &req->err);
	} else if (state_acl_is_set(row.acl) ? acl_was_protected(row.acl)
					     : prefix.has_own_acl) {
		(void)!store_parents_add(
		    &f->restore.file.parents,
		    (struct store_parent){
			.key = prefix.key,
			.attrs = acl_of_original(&row, prefix.attrs,
						 &f->acls.prefix.arena)});
	}
}

/* A backup's parents have the prefix already. */
void refill_read_prefix(struct refill *f)
{
	struct store_backup *req = &f->acls.req;

	if (!store_copies_acls(f->source) || !f->has_znodes ||
	    store_keeps_backups(f->target)) {
		return;
	}
	(void)!store_parents_add(&f->acls.prefix,
				 (struct store_parent){.key = slice_str("/")});
	*req = (struct store_backup){.action = STORE_READ_PARENTS,
				     .parents = &f->acls.prefix,
				     .cb = prefix_cb,
				     .data = f};
	if (store_backup(f->target, req) == KV_OK) {
		scope_begin(&f->scope, &f->asking, upkeep_cancel_request,
			    &req->req);
	} else {
		refill_fail(f, &req->err);
	}
}
