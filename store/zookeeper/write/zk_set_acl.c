/* zk_set_acl.c: the ACLs of existing znodes that a write puts. A multi cannot
 * set them, so neither value must ever be under an ACL that is too wide for it:
 *
 *   getACL --> setACL: what both the old and the new ACL allow
 *          --> the multi
 *          --> setACL: the new one, if that allows more
 *
 * The first setACL has every entry of the new ACL, if only without permissions.
 * So if the server is going to refuse that ACL, no data is written.
 */
#include <zookeeper/zookeeper.h>

#include "store/zookeeper/client/zk_inherit.h"
#include "store/zookeeper/write/zk_nodes.h"
#include "store/zookeeper/write/zk_write.h"

/* False: no memory. */
static bool set_acl(struct zk_writing *x, struct zk_plan_node *node,
		    struct zk_attrs acl, int32_t version,
		    void (*done)(struct zk_lib *c))
{
	struct zk_lib *c =
	    zk_writing_call(x, ZK_LIB_SET_ACL, node->path, done, node);

	if (c != NULL) {
		c->attrs = acl;
		c->version = version;
		zk_writing_send(x, c);
	}
	return c != NULL;
}

static void count_new_acl(struct zk_plan_node *node)
{
	node->stat.aversion++;
	node->op->acl_stamp = zk_acl_stamp(&node->stat);
}

/* ---- before the multi ---------------------------------------------------- */

static void note_no_memory(struct zk_writing *x)
{
	(void)kv_fail(&x->err, KV_NO_MEMORY, "zookeeper: no memory for an ACL");
}

static void maybe_plan_again(struct zk_writing *x)
{
	if (x->pending > 0) {
		return;
	}
	if (x->acl_refused != NULL) {
		zk_writing_end_bad_acl(x, x->acl_refused, x->acl_rc);
	} else {
		zk_writing_reads_done(x);
	}
}

/* False: the call has failed, and `x` has the consequence. */
static bool end_call(struct zk_writing *x, const struct zk_lib *c)
{
	struct zk_plan_node *node = c->arg;
	bool is_refused = c->rc == ZNOAUTH || c->rc == ZINVALIDACL;

	if (!is_refused && c->rc != ZBADVERSION && c->rc != ZNONODE) {
		return zk_writing_read_ended(x, c, node->path);
	}
	x->pending--;
	zk_writing_note_answer(x, c->rc);
	if (is_refused) {
		x->acl_refused = node;
		x->acl_rc = c->rc;
	} else {
		x->again = true; /* another client was quicker */
	}
	return false;
}

static void tightened(struct zk_lib *c)
{
	struct zk_writing *x = c->data;

	if (end_call(x, c)) {
		count_new_acl(c->arg);
	}
	maybe_plan_again(x);
}

/* Limits the node's new ACL to what `now` allows. Sets acl_progress. */
static int limit_acl(struct zk_writing *x, struct zk_plan_node *node,
		     const struct zk_attrs *now, struct zk_attrs *out)
{
	struct zk_attrs both = node->attrs;
	bool is_whole;

	if (both.n == 0) {
		node->acl_progress = ZK_ACL_INTERIM;
		return zk_acl_inherit(&x->arena, now, (struct zk_heir){0}, out,
				      &is_whole);
	}
	both.acls =
	    arena_memdup(&x->arena, both.acls, both.n * sizeof *both.acls);
	if (both.acls == NULL) {
		return KV_NO_MEMORY;
	}
	for (size_t i = 0; i < both.n; i++) {
		struct zk_acl *entry = &both.acls[i];

		/* Without a login, it may be all the access that we have. */
		if (!zk_acl_is_address_with_all(entry)) {
			entry->perms &= zk_acl_of(now, entry);
		}
		if (entry->perms != node->attrs.acls[i].perms) {
			node->acl_progress = ZK_ACL_INTERIM;
		}
	}
	return zk_acl_admit(x->w->zk->session, &x->arena, &both, out);
}

/* The caller has not seen a znode that it wants absent. So its ACL may be an
 * administrator's, which is not opened, and not replaced at the prefix. */
static bool keeps_acl(const struct zk_writing *x,
		      const struct zk_plan_node *node,
		      const struct zk_attrs *now)
{
	if (node->op->guard == STORE_GUARD_ABSENT &&
	    (!node->below || zk_acl_opened(now, &node->attrs) != 0)) {
		return true;
	}
	if (node->attrs.n == 0) {
		return !zk_acl_is_custom(now->acls, now->n);
	}
	/* A further entry may only look like our login. */
	return now->n == node->attrs.n &&
	       zk_acl_is_copy(x->w->zk->session, now, &node->attrs);
}

static void tighten(struct zk_writing *x, struct zk_plan_node *node,
		    const struct zk_attrs *now)
{
	struct zk_attrs both;

	node->acl_progress = ZK_ACL_FINAL;
	if (keeps_acl(x, node, now)) {
		if ((zk_acl_opened(&node->attrs, now) & ZK_PERM_READ) != 0) {
			node->acl_progress = ZK_ACL_PUBLIC;
		}
	} else if (limit_acl(x, node, now, &both) != KV_OK ||
		   !set_acl(x, node, both, node->stat.aversion, tightened)) {
		note_no_memory(x);
	}
}

static void acl_read(struct zk_lib *c)
{
	struct zk_writing *x = c->data;
	struct zk_plan_node *node = c->arg;

	if (!end_call(x, c)) {
		/* `x` has the reason. */
	} else if (zk_acl_stamp(&c->stat) != zk_acl_stamp(&node->stat) ||
		   !zk_writing_is_up(x)) {
		x->again = true;
	} else if (x->w->zk->copy_acls) {
		tighten(x, node, &c->attrs);
	} else {
		node->acl_progress = zk_acl_is_custom(c->attrs.acls, c->attrs.n)
					 ? ZK_ACL_FINAL
					 : ZK_ACL_OPEN;
	}
	maybe_plan_again(x);
}

static bool needs_present_acl(const struct zk_writing *x,
			      const struct zk_plan_node *node)
{
	if (node->fate != ZK_CHANGED || node->op == x->plan.note ||
	    node->acl_progress != ZK_ACL_UNSEEN) {
		return false;
	}
	return x->w->zk->copy_acls
		   ? !node->op->keeps_acl
		   : zk_writing_rules(x)->no_open_copies != NULL;
}

bool zk_writing_tighten_acls(struct zk_writing *x)
{
	struct zk_plan *p = &x->plan;

	for (size_t i = 0; i < p->n_nodes; i++) {
		struct zk_plan_node *node = &p->nodes[i];

		if (!needs_present_acl(x, node)) {
			continue;
		}
		x->phase = ZK_WRITE_READING;
		if (!zk_writing_start(x, ZK_LIB_GET_ACL, node->path, acl_read,
				      node)) {
			zk_writing_forget_calls(x);
			zk_writing_end_no_memory(x);
			return false;
		}
	}
	return x->pending == 0;
}

/* ---- after the multi ----------------------------------------------------- */

void zk_writing_end_acls(struct zk_writing *x)
{
	for (size_t i = 0; i < x->plan.n_nodes; i++) {
		struct zk_plan_node *node = &x->plan.nodes[i];

		if (node->acl_progress == ZK_ACL_INTERIM) {
			zk_writing_end_unknown(x, "a znode may still lack its "
						  "new ACL");
			return;
		}
	}
	zk_writing_end_done(x);
}

static void end_last_call(struct zk_writing *x)
{
	if (--x->pending == 0) {
		zk_writing_end_acls(x);
	}
}

static void widened(struct zk_lib *c)
{
	struct zk_writing *x = c->data;
	struct zk_plan_node *node = c->arg;

	if (c->rc == ZOK) {
		node->acl_progress = ZK_ACL_FINAL;
		count_new_acl(node);
	}
	end_last_call(x);
}

/* Without the tag, the znode merely outlasts its children. */
static void tagged(struct zk_lib *c)
{
	end_last_call(c->data);
}

/* Sets the same ACL again, until zk_is_own_parent() accepts its version. */
static void tag(struct zk_lib *c)
{
	struct zk_writing *x = c->data;
	struct zk_plan_node *node = c->arg;
	uint32_t version = (uint32_t)node->stat.aversion;
	struct zk_attrs acl;
	bool is_whole;

	if (c->rc == ZOK && !c->memory && zk_writing_is_up(x) &&
	    zk_acl_inherit(&x->arena, &c->attrs, (struct zk_heir){0}, &acl,
			   &is_whole) == KV_OK) {
		bool is_known = is_whole && zk_acl_is_custom(acl.acls, acl.n);

		while (is_known && version % ZK_TAG_MOD != 0 &&
		       set_acl(x, node, acl, (int32_t)version, tagged)) {
			version++;
		}
	}
	end_last_call(x);
}

/* Is it a deleted key that stays for its children, with an ACL that would pass
 * for a client's? */
static bool needs_tag(const struct zk_plan *p, const struct zk_plan_node *node)
{
	return p->ignores_own_acls && node->fate == ZK_EMPTIED && node->below &&
	       node->op != NULL && node->stat.aversion % ZK_TAG_MOD != 0;
}

void zk_writing_set_acls(struct zk_writing *x)
{
	x->phase = ZK_WRITE_ACLS;
	for (size_t i = 0; i < x->plan.n_nodes && zk_writing_is_up(x); i++) {
		struct zk_plan_node *node = &x->plan.nodes[i];

		if (node->acl_progress == ZK_ACL_INTERIM) {
			(void)set_acl(x, node, node->put_acl,
				      node->stat.aversion, widened);
		} else if (needs_tag(&x->plan, node)) {
			(void)!zk_writing_start(x, ZK_LIB_GET_ACL, node->path,
						tag, node);
		}
	}
	if (x->pending == 0) {
		zk_writing_end_acls(x);
	}
}
