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
	store_limit_way_back(f->target, f->live->source, &f->acls.rules);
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
 * may have the newer one. Its stamp then is higher than the record's. */
static bool must_restore(const struct refill *f, struct state_acl record,
			 struct slice before, const struct store_pair *now)
{
	if (!acl_is_recorded(record, before) || znode_acl_is_hidden(before) ||
	    znode_acl_opens(now->attrs, before) ||
	    store_acl_is_copy(f->source, now->attrs, before)) {
		return false;
	}
	return now->acl_stamp <= record.source ||
	       znode_acl_opens(before, now->attrs);
}

bool refill_restores_acl(const struct refill *f, const struct refill_key *k)
{
	struct arena arena = {0};
	bool restores;

	if (!store_copies_acls(f->source) || k->source == NULL ||
	    k->target == NULL || k->source->lacks_acl ||
	    k->source->unreadable || k->target->lacks_acl) {
		return false;
	}
	restores =
	    must_restore(f, k->row.acl, refill_attrs(k, &arena), k->source);
	arena_free(&arena);
	return restores;
}

/* ---- the prefix ---- */

static void ask(struct refill *f, struct store *st,
		enum store_backup_action action,
		void (*cb)(struct store_backup *req))
{
	struct store_backup *req = &f->acls.req;

	*req = (struct store_backup){
	    .action = action, .parents = &f->acls.prefix, .cb = cb, .data = f};
	if (store_backup(st, req) == KV_OK) {
		scope_begin(&f->scope, &f->asking, upkeep_cancel_request,
			    &req->req);
	} else {
		refill_fail(f, &req->err);
	}
}

/* False: the attempt is over. */
static bool end_request(struct refill *f, enum count_side side)
{
	struct store_backup *req = &f->acls.req;
	struct kv_err *err = req->refused > 0 ? &req->refusal : &req->err;

	if (!scope_end(&f->asking)) {
		return false;
	}
	if (err->status != KV_OK) {
		blame_store(err, side);
		refill_fail(f, err);
	}
	return err->status == KV_OK;
}

static void prefix_set_cb(struct store_backup *req)
{
	(void)end_request(req->data, COUNT_SOURCE);
}

static void source_prefix_cb(struct store_backup *req)
{
	struct refill *f = req->data;
	struct store_parent *prefix = f->acls.prefix.items;
	struct slice before = f->restore.file.parents.items->attrs;
	struct store_pair now = {.attrs = prefix->attrs,
				 .acl_stamp = prefix->acl_stamp};

	if (end_request(f, COUNT_SOURCE) && !prefix->is_gone &&
	    must_restore(f, f->acls.record, before, &now)) {
		prefix->attrs = before;
		ask(f, f->source, STORE_SET_ACLS, prefix_set_cb);
	}
}

static void target_prefix_cb(struct store_backup *req)
{
	struct refill *f = req->data;
	struct store_parent prefix = *f->acls.prefix.items;
	struct state_row row = {.kind = STATE_ROW_OWNED, .acl = f->acls.record};
	bool was_protected = state_acl_is_set(row.acl)
				 ? acl_was_protected(row.acl)
				 : prefix.has_own_acl;

	if (end_request(f, COUNT_TARGET) && was_protected) {
		(void)!store_parents_add(
		    &f->restore.file.parents,
		    (struct store_parent){
			.key = prefix.key,
			.attrs = acl_of_original(&row, prefix.attrs,
						 &f->acls.prefix.arena)});
		ask(f, f->source, STORE_READ_PARENTS, source_prefix_cb);
	}
}

void refill_restore_prefix(struct refill *f)
{
	if (store_copies_acls(f->source) && f->has_znodes &&
	    !store_keeps_backups(f->target)) {
		(void)!store_parents_add(
		    &f->acls.prefix,
		    (struct store_parent){.key = slice_str("/")});
		ask(f, f->target, STORE_READ_PARENTS, target_prefix_cb);
	}
}
