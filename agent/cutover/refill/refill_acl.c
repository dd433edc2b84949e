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
	store_limit_way_back(f->target, f->live->source, true, &f->acls.rules);
	store_set_acl_rules(f->source, &f->acls.rules);
}

struct slice refill_attrs(const struct refill_key *k, struct arena *arena)
{
	bool was_open = state_row_is_ours(&k->row) &&
			acl_is_recorded(k->row.acl, slice_of(NULL, 0));

	return was_open ? znode_acl_remove(k->target->attrs)
			: acl_of_original(&k->row, k->target->attrs, arena);
}

static bool may_replace(const struct refill *f, struct slice now,
			struct slice before)
{
	return !znode_acl_is_hidden(before) && !znode_acl_opens(now, before) &&
	       !store_acl_is_copy(f->source, now, before);
}

/* A change of only an ACL reaches the target late, so even a restored source
 * may have the newer one. Its stamp then is higher than the record's. */
static bool must_restore(const struct refill *f, struct state_acl record,
			 struct slice before, const struct store_pair *now)
{
	if (!acl_is_recorded(record, before) ||
	    !may_replace(f, now->attrs, before)) {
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

/* ---- parents ---- */

static void ask(struct refill *f, struct store *st,
		enum store_backup_action action,
		void (*cb)(struct store_backup *req))
{
	struct store_backup *req = &f->acls.req;

	*req = (struct store_backup){
	    .action = action, .parents = &f->acls.parents, .cb = cb, .data = f};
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

static void parents_set_cb(struct store_backup *req)
{
	(void)end_request(req->data, COUNT_SOURCE);
}

/* A parent without children may have been created for the refill, with the ACL
 * that it is to have. For a backup's parents, the ledger has no record. They
 * only lose the logins that the backup lacks. */
static bool must_restore_parent(const struct refill *f,
				const struct store_parent *now,
				struct slice before)
{
	if (now->is_gone || now->hides_acl || !now->has_had_children) {
		return false;
	}
	if (!store_keeps_backups(f->target)) {
		return must_restore(
		    f, f->acls.record, before,
		    &(struct store_pair){.attrs = now->attrs,
					 .acl_stamp = now->acl_stamp});
	}
	return !refill_is_partial(&f->policy) &&
	       may_replace(f, now->attrs, before) &&
	       !znode_acl_has_logins(before, now->attrs);
}

static void source_parents_cb(struct store_backup *req)
{
	struct refill *f = req->data;
	struct store_parents *list = &f->acls.parents;
	size_t n = 0;

	if (!end_request(f, COUNT_SOURCE)) {
		return;
	}
	for (size_t i = 0; i < list->n; i++) {
		struct slice before = f->restore.file.parents.items[i].attrs;

		if (must_restore_parent(f, &list->items[i], before)) {
			list->items[n] = list->items[i];
			list->items[n++].attrs = before;
		}
	}
	list->n = n;
	if (n > 0) {
		ask(f, f->source, STORE_SET_ACLS, parents_set_cb);
	}
}

/* Reads the parents that are to be restored, in their order. */
static void read_source_parents(struct refill *f)
{
	const struct store_parents *wanted = &f->restore.file.parents;

	store_parents_free(&f->acls.parents);
	for (size_t i = 0; i < wanted->n; i++) {
		(void)!store_parents_add(
		    &f->acls.parents,
		    (struct store_parent){.key = wanted->items[i].key});
	}
	if (wanted->n > 0) {
		ask(f, f->source, STORE_READ_PARENTS, source_parents_cb);
	}
}

static void target_prefix_cb(struct store_backup *req)
{
	struct refill *f = req->data;
	struct store_parent prefix = *f->acls.parents.items;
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
						 &f->acls.parents.arena)});
		read_source_parents(f);
	}
}

/* A backup's parents have the prefix already. */
void refill_restore_parent_acls(struct refill *f)
{
	if (!store_copies_acls(f->source) || !f->has_znodes ||
	    f->st.order.dry_run) {
		return;
	}
	if (store_keeps_backups(f->target)) {
		read_source_parents(f);
		return;
	}
	(void)!store_parents_add(&f->acls.parents,
				 (struct store_parent){.key = slice_str("/")});
	ask(f, f->target, STORE_READ_PARENTS, target_prefix_cb);
}
