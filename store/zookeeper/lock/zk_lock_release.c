/* zk_lock_release.c: releases a lock, or removes what a failed request has
 * left.
 *
 *   read: sync; the children of the lock's key; its data, and that of the
 *         znodes above it
 *     |-- there is nothing of ours --> end
 *     `-- one multi: delete the contender, and each parent without data and
 *         without other children, up to the prefix
 *           |-- done --> end
 *           |-- done, but the parents had other children --> read once more,
 *           |   as these may have been deleted at the same time
 *           `-- failed, as others have changed the same znodes --> read again
 *
 * As with writes (zk_plan.h), only parents that kvmirror has made are deleted.
 *
 * When the server refuses to delete the contender, closing the session does it.
 */
#include "store/zookeeper/lock/zk_lock.h"

enum { RELEASE_SYNC, RELEASE_CHILDREN, RELEASE_PARENTS };

static void said_goodbye(struct zk_locking *k)
{
	zk_lock_end(k);
}

static void end_session(struct zk_locking *k)
{
	zk_lock_begin(k, said_goodbye);
	(void)zk_lock_add(k, ZK_OP_CLOSE_SESSION);
	zk_lock_send(k);
}

static void deleted(struct zk_locking *k)
{
	int error = k->calls[0].error;

	if (error == ZK_OK && (k->with_parents || k->swept)) {
		zk_lock_end(k);
	} else if (error == ZK_OK) {
		k->swept = true;
		zk_lock_release(k);
	} else if ((error == ZK_NO_NODE || error == ZK_NOT_EMPTY ||
		    error == ZK_BAD_VERSION) &&
		   ++k->tries < ZK_LOCK_TRIES) {
		zk_lock_release(k);
	} else {
		end_session(k);
	}
}

static bool is_below(struct slice path, const char *root)
{
	struct slice r = slice_str(root);

	return r.n == 1 ? path.n > 1 : path.n > r.n && slice_below(path, r);
}

/* May the parent be deleted? It must be kvmirror's, have no data and no ACL of
 * a client's, and have no children but those `children` that are deleted as
 * well. */
static bool may_delete(const struct zk_locking *k, const struct zk_lock_call *c,
		       struct slice path, size_t children)
{
	bool ours;

	if (c->error != ZK_OK || !c->null) {
		return false;
	}
	ours = zk_is_made_here(&c->stat) || zk_is_left_for_children(&c->stat);
	return ours && c->stat.aversion == 0 &&
	       (size_t)c->stat.num_children == children &&
	       is_below(path, k->zk->root);
}

static void put_delete(struct jute_out *o, struct slice path, int32_t version)
{
	zk_put_multi_op(o, ZK_OP_DELETE);
	zk_put_delete(o, path, version);
}

/* What is to be deleted. */
struct going {
	char names[2][ZK_CONTENDER_MAX]; /* our contenders */
	size_t n_names;
	size_t n_parents; /* the lock's key, and znodes above it */
	bool key;	  /* the key is our ephemeral znode (at_key) */
	bool witness;	  /* and its witness exists */
};

static void choose_deletes(const struct zk_locking *k, struct going *g)
{
	size_t i, depth = zk_lock_depth(k), children;
	struct zk_contenders found;

	*g = (struct going){0};
	zk_lock_contenders(k, RELEASE_CHILDREN, &found);
	if (found.mine.n > 0) {
		zk_lock_copy_name(g->names[g->n_names++], found.mine);
	}
	if (found.extra.n > 0) {
		zk_lock_copy_name(g->names[g->n_names++], found.extra);
	}
	children = g->n_names;
	g->key = zk_lock_owns(k, &k->calls[RELEASE_PARENTS]);
	if (g->key) {
		g->witness =
		    k->witness.n > 0 &&
		    zk_lock_owns(k, &k->calls[RELEASE_PARENTS + depth]);
		g->n_parents = 1;
		children = g->witness ? 2 : 1;
	}
	for (i = g->n_parents; i < depth; i++) {
		if (!may_delete(k, &k->calls[RELEASE_PARENTS + i],
				zk_lock_ancestor(k, depth - i), children)) {
			break;
		}
		g->n_parents++;
		children = 1;
	}
}

/* There is no contender of ours. When no delete of ours can have removed it,
 * somebody else has, and the unlock reports that the lock was lost. */
static void note_missing(struct zk_locking *k)
{
	char key[SLICE_PRINT_MAX];

	if (k->unlocking && !k->deleting && k->result.status == KV_OK) {
		(void)kv_fail(
		    &k->result, KV_KEY_NOT_FOUND,
		    "zookeeper: unlock %s: the lock had already been lost",
		    slice_print(k->req->key, key, sizeof key));
	}
}

static void state_read(struct zk_locking *k)
{
	size_t i, depth = zk_lock_depth(k);
	struct jute_out *o;
	struct going g;

	choose_deletes(k, &g);
	if (g.n_names == 0 && !g.key) {
		note_missing(k);
	}
	if (g.n_names == 0 && !g.key && (g.n_parents == 0 || !k->deleting)) {
		zk_lock_end(k);
		return;
	}
	for (i = 0; i < g.n_parents; i++) {
		k->versions[i] = k->calls[RELEASE_PARENTS + i].stat.version;
	}
	k->with_parents = g.n_parents > 0;
	k->deleting = true;
	zk_lock_begin(k, deleted);
	o = zk_lock_add(k, ZK_OP_MULTI);
	if (g.witness) {
		put_delete(o, k->witness, ZK_ANY_VERSION);
	}
	for (i = 0; i < g.n_names; i++) {
		put_delete(o, zk_lock_path(k, slice_str(g.names[i])),
			   ZK_ANY_VERSION);
	}
	for (i = 0; i < g.n_parents; i++) {
		put_delete(o, zk_lock_ancestor(k, depth - i), k->versions[i]);
	}
	zk_put_multi_end(o);
	zk_lock_send(k);
}

void zk_lock_release(struct zk_locking *k)
{
	size_t i, depth = zk_lock_depth(k);

	PRE(k->stage == ZK_LOCK_RELEASING);
	zk_lock_begin(k, state_read);
	zk_lock_add_path(k, ZK_OP_SYNC, k->parent);
	zk_lock_add_read(k, ZK_OP_GET_CHILDREN, k->parent, false);
	for (i = depth; i > 0; i--) {
		zk_lock_add_read(k, ZK_OP_GET_DATA, zk_lock_ancestor(k, i),
				 false);
	}
	if (k->witness.n > 0) {
		zk_lock_add_read(k, ZK_OP_EXISTS, k->witness, false);
	}
	zk_lock_send(k);
}
