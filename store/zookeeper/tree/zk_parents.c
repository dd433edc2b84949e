/* zk_parents.c: lists the parent znodes that a backup needs, for
 * STORE_LIST_PARENTS (see backup.h).
 *
 *   read the prefix's znode --> walk its tree --> read the parents' ACLs
 *
 * A restore creates a parent with its first child, and each child raises its
 * counter by one. So a backup needs only the parents that have lost a child,
 * have a child that is not copied, or have an ACL. If ACLs are copied, it also
 * lists the others, so that a restore can tell an open parent from an unknown
 * one.
 */
#include "store/base/hash.h"
#include "store/zookeeper/tree/zk_impl.h"

struct listing {
	struct store_backup *req;
	struct zk *zk;
	struct zk_reader reader;
	struct zk_walk *walk;
	struct slice root;
	/* An ACL costs a request of its own, so the tree is read without them.
	 */
	enum { READS_ROOT, READS_TREE, READS_ACLS } step;
	struct store_parents found; /* all parents, without their ACLs */
};

static void end_listing(struct listing *l)
{
	struct store_backup *req = l->req;

	zk_walk_free(l->walk);
	store_parents_free(&l->found);
	kv_free(l);
	store_done(&req->req);
}

static int no_memory(struct store_backup *req)
{
	return kv_fail(&req->err, KV_NO_MEMORY,
		       "zookeeper: no memory to list parents");
}

/* ---- znodes -------------------------------------------------------------- */

static struct slice key_of(const struct zk *zk, struct slice path)
{
	return slice_eq(path, slice_str(zk->root)) ? slice_str("/")
						   : zk_key(zk->st, path);
}

struct store_parent zk_parent_from(const struct zk *zk, struct slice path,
				   const struct zk_data *d)
{
	uint64_t counter = zk_counter(zk, &d->stat);
	bool has_lost_child = counter > (uint64_t)d->stat.num_children;

	return (struct store_parent){.key = key_of(zk, path),
				     .counter = counter,
				     .index = (uint64_t)d->stat.pzxid,
				     .is_directory =
					 d->null && zk->data == ZK_DATA_ALL,
				     .is_needed = has_lost_child};
}

static int add_parent(struct listing *l, const struct zk_walk_node *n,
		      bool is_carried)
{
	struct store_parent parent = zk_parent_from(l->zk, n->path, &n->data);

	parent.is_optional = !is_carried;
	return store_parents_add(&l->found, parent) ? KV_OK : no_memory(l->req);
}

static int list_if_needed(struct listing *l, struct store_parent parent)
{
	bool is_needed = parent.is_needed || parent.attrs.n > 0;

	if (!is_needed && !l->zk->copy_acls) {
		return KV_OK;
	}
	parent.is_directory = parent.is_directory && is_needed;
	return store_parents_add(l->req->parents, parent) ? KV_OK
							  : no_memory(l->req);
}

static int take_acl(struct listing *l, const struct zk_walk_node *n)
{
	struct store_parent *parent =
	    store_parents_find(&l->found, key_of(l->zk, n->path));
	int rv;

	if (n->error != ZK_OK || parent == NULL) {
		return KV_OK;
	}
	rv = zk_attrs_of(&l->found.arena, false, n->acl, &parent->attrs,
			 &l->req->err);
	return rv == KV_OK ? list_if_needed(l, *parent) : rv;
}

static void note_uncopied_child(struct listing *l, struct slice key)
{
	struct store_parent *parent =
	    store_parents_find(&l->found, zk_parent_of(key));

	if (parent != NULL) {
		parent->is_needed = true;
	}
}

static void add_to_acl_sum(struct listing *l, const struct zk_walk_node *n)
{
	int64_t version[] = {n->data.stat.czxid, n->data.stat.aversion};
	struct kv_hash both[2];
	uint64_t part;

	if (!l->zk->copy_acls || n->error != ZK_OK ||
	    n->data.stat.aversion == 0) {
		return;
	}
	both[0] = kv_hash(n->path);
	both[1] = kv_hash(slice_of(version, sizeof version));
	memcpy(&part, kv_hash(slice_of(both, sizeof both)).b, sizeof part);
	l->req->acl_sum ^= part;
}

static int take_znode(struct listing *l, const struct zk_walk_node *n)
{
	const struct zk_stat *stat = &n->data.stat;
	bool is_readable = n->error == ZK_OK;
	struct slice key;
	bool is_carried;

	if (l->step == READS_ACLS) {
		return take_acl(l, n);
	}
	if (l->step == READS_ROOT) {
		add_to_acl_sum(l, n);
		return is_readable ? add_parent(l, n, true) : KV_OK;
	}
	if (zk_is_system(n->path)) {
		return KV_OK;
	}
	key = zk_key(l->zk->st, n->path);
	is_carried = l->req->carries(l->req->ctx, key);
	if (!is_readable || !is_carried || stat->ephemeral_owner != 0) {
		note_uncopied_child(l, key);
	} else {
		add_to_acl_sum(l, n);
	}
	if (!is_readable || zk_least_counter(stat) == 0) {
		return KV_OK;
	}
	return add_parent(l, n, is_carried);
}

/* ---- the walks ----------------------------------------------------------- */

static void reader_start(struct zk_reader *r, struct zk_read *read)
{
	struct listing *l = kv_container_of(r, struct listing, reader);

	read->need_epoch = l->req->epoch;
	zk_read_start(l->zk->session, read);
}

static void moved_cb(struct zk_walk *w);

static void begin_walk(struct listing *l, struct zk_walk_params p)
{
	p.sched = l->zk->st->sched;
	p.reader = &l->reader;
	p.moved = moved_cb;
	p.data = l;
	zk_walk_free(l->walk);
	l->walk = zk_walk_open(&p);
	if (l->walk == NULL) {
		(void)no_memory(l->req);
		end_listing(l);
		return;
	}
	zk_walk_go(l->walk);
}

/* NULL: memory is out. */
static struct slice *paths_of_parents(struct listing *l)
{
	struct store_parents *found = &l->found;
	struct slice *paths =
	    arena_alloc(&found->arena, found->n * sizeof *paths);

	for (size_t i = 0; paths != NULL && i < found->n; i++) {
		struct slice key = found->items[i].key;

		paths[i] = key.n == 1 ? l->root
				      : zk_path(l->zk->st, &found->arena, key);
		if (paths[i].p == NULL) {
			return NULL;
		}
	}
	return paths;
}

static void read_acls(struct listing *l)
{
	struct zk_walk_params p = {
	    .paths = paths_of_parents(l), .n_paths = l->found.n, .acls = true};

	l->step = READS_ACLS;
	if (p.paths == NULL) {
		(void)no_memory(l->req);
		end_listing(l);
	} else {
		begin_walk(l, p);
	}
}

static void end_without_acls(struct listing *l)
{
	int rv = KV_OK;

	for (size_t i = 0; i < l->found.n && rv == KV_OK; i++) {
		rv = list_if_needed(l, l->found.items[i]);
	}
	end_listing(l);
}

static void end_walk(struct listing *l)
{
	if (l->step == READS_ROOT) {
		l->step = READS_TREE;
		begin_walk(l, (struct zk_walk_params){.dir = l->root,
						      .spare_values = true});
	} else if (l->step == READS_ACLS || l->found.n == 0) {
		end_listing(l);
	} else if (l->zk->copy_acls) {
		read_acls(l);
	} else {
		end_without_acls(l);
	}
}

static void moved_cb(struct zk_walk *w)
{
	struct listing *l = zk_walk_data(w);
	const struct zk_walk_node *n;

	while ((n = zk_walk_front(w)) != NULL) {
		if (take_znode(l, n) != KV_OK) {
			end_listing(l);
			return;
		}
		zk_walk_pop(w);
		l->req->read++;
	}
	if (zk_walk_err(w)->status != KV_OK) {
		l->req->err = *zk_walk_err(w);
		end_listing(l);
	} else if (!zk_walk_is_done(w)) {
		zk_walk_go(w);
	} else {
		end_walk(l);
	}
}

int zk_parents_list(struct store *st, struct store_backup *req)
{
	struct zk *zk = zk_of(st);
	struct listing *l = kv_calloc(1, sizeof *l);

	PRE(req->parents->n == 0);
	if (l == NULL) {
		return no_memory(req);
	}
	req->req.impl = l;
	l->req = req;
	l->zk = zk;
	l->root = slice_str(zk->root);
	l->reader = (struct zk_reader){.start = reader_start,
				       .cancel = zk_reader_cancel,
				       .fast = zk->session->fast,
				       .values = zk_session_values(zk->session),
				       .node_size = zk->node_size};
	begin_walk(l, (struct zk_walk_params){.paths = &l->root, .n_paths = 1});
	return KV_OK;
}

void zk_parents_list_cancel(struct store_backup *req)
{
	(void)kv_fail(&req->err, KV_CANCELED, "zookeeper: canceled");
	end_listing(req->req.impl);
}
