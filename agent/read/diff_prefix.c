/* diff_prefix.c: compares the ACLs and counters of two prefixes. */
#include "agent/read/diff_prefix.h"

#include "agent/rules/acl.h"

static void judge(struct diff_prefix *p, const struct store_parent *original,
		  const struct store_parent *copy)
{
	struct diff_side side = {
	    .present = true, .is_empty = true, .acl_version = 1};
	bool lacks_acl =
	    p->acls.target != nullptr &&
	    acl_decide_parent(&p->acls, original, copy, nullptr).verdict !=
		ACL_KEEP;

	p->differs = lacks_acl || (p->compares_counters &&
				   copy->counter < original->counter);
	p->entry =
	    (struct diff_entry){.kind = lacks_acl ? DIFF_CHANGED : DIFF_BEHIND,
				.key = slice_str(STORE_PREFIX_KEY),
				.source_key = slice_str(STORE_PREFIX_KEY),
				.source = side,
				.target = side,
				.source_acl = lacks_acl ? side.acl_version : 0,
				.target_acl = side.acl_version};
}

static bool is_read(const struct store_parents *list)
{
	return !list->items->is_gone && !list->items->hides_acl;
}

static void read_prefix(struct diff_prefix *p, struct store *st,
			struct store_parents *list);

static void read_cb(struct store_backup *req)
{
	struct diff_prefix *p = req->data;

	p->err = req->err;
	if (p->err.status == KV_OK && req->parents == &p->original) {
		read_prefix(p, p->target, &p->copy);
		return;
	}
	if (p->err.status == KV_OK && is_read(&p->original) &&
	    is_read(&p->copy)) {
		judge(p, p->original.items, p->copy.items);
	}
	store_parents_free(&p->original);
	store_parents_free(&p->copy);
	p->is_busy = false;
	p->cb(p);
}

static void read_prefix(struct diff_prefix *p, struct store *st,
			struct store_parents *list)
{
	(void)!store_parents_add(list,
				 (struct store_parent){.key = slice_str("/")});
	p->req = (struct store_backup){.action = STORE_READ_PARENTS,
				       .parents = list,
				       .with_counters = true,
				       .cb = read_cb,
				       .data = p};
	if (store_backup(st, &p->req) != KV_OK) {
		read_cb(&p->req);
	}
}

void diff_prefix_start(struct diff_prefix *p)
{
	p->is_busy = true;
	p->differs = false;
	read_prefix(p, p->source, &p->original);
}

void diff_prefix_cancel(struct diff_prefix *p)
{
	if (p->is_busy) {
		store_cancel(&p->req.req);
	}
}
