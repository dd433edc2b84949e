/* zk_write_acl.c: the ACLs that the new znodes of a write inherit.
 *
 * With `ha`, every write has a note, which inherits its ACL. To read that for
 * each write would cost a round trip, so the writer keeps it for a while. */
#include "store/zookeeper/client/zk_inherit.h"
#include "store/zookeeper/write/zk_write.h"

#define NOTE_ACL_MS 10000

static uint64_t now_ms(const struct zk_writing *x)
{
	return sched_now(x->w->zk->session->sched);
}

/* The parent of the write's note; NULL: there is none. */
static struct zk_node *notes_parent(const struct zk_plan *p)
{
	for (size_t i = p->n_nodes; p->note != NULL && i > 0; i--) {
		const struct zk_node *node = &p->nodes[i - 1];

		if (node->op == p->note && node->parent != ZK_NO_NODE) {
			return &p->nodes[node->parent];
		}
	}
	return NULL;
}

/* Without memory, the next write reads the ACL again. */
static void remember_note_acl(struct zk_writing *x, struct zk_node *parent)
{
	struct zk_note_acl *kept = &x->w->note_acl;

	arena_reset(&kept->arena);
	kept->until_ms = 0;
	kept->parent = slice_dup(&kept->arena, parent->path);
	if (kept->parent.p != NULL &&
	    zk_attrs_encode(&kept->arena, &parent->acl, &kept->acl) == KV_OK) {
		kept->until_ms = now_ms(x) + NOTE_ACL_MS;
	}
}

void zk_writing_recall_note_acl(struct zk_writing *x)
{
	const struct zk_note_acl *kept = &x->w->note_acl;
	struct zk_node *parent = notes_parent(&x->plan);
	struct slice acl;

	if (parent == NULL || now_ms(x) >= kept->until_ms ||
	    !slice_eq(parent->path, kept->parent)) {
		return;
	}
	acl = slice_dup(&x->arena, kept->acl);
	parent->acl_known =
	    acl.p != NULL &&
	    zk_attrs_decode(&x->arena, acl, &parent->acl, NULL) == KV_OK;
}

void zk_writing_keep_acl(struct zk_writing *x, struct zk_node *node,
			 const struct zk_attrs *read)
{
	struct zk *zk = x->w->zk;
	const struct zk_node *parent = notes_parent(&x->plan);
	bool has_notes = parent != NULL && parent == node;
	struct zk_heir heir = {.has_login = zk_has_login(zk),
			       .keeps_access =
				   zk->always_inherits || has_notes};
	bool is_whole;

	if (zk_acl_inherit(&x->arena, read, heir, &node->acl, &is_whole) !=
	    KV_OK) {
		(void)kv_fail(&x->err, KV_NO_MEMORY,
			      "zookeeper: no memory for an ACL");
		return;
	}
	node->acl_is_partial = !is_whole;
	if (!is_whole && !zk->needs_whole_acls) {
		zk_acl_warn_hidden(node->path, &zk->told_hidden_acl);
	}
	if (has_notes) {
		remember_note_acl(x, node);
	}
}
