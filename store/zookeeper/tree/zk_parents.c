/* zk_parents.c: STORE_LIST_PARENTS (see backup.h).
 *
 *   read the prefix's znode --> walk the tree below it --> keep what is needed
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
	bool has_root; /* the walk reads what is below it */
	struct arena scratch;
};

static void keep_needed(struct store_parents *list, bool with_acls)
{
	size_t n = 0;

	for (size_t i = 0; i < list->n; i++) {
		struct store_parent parent = list->items[i];

		parent.is_directory = parent.is_directory && parent.is_needed;
		if (parent.is_needed || (with_acls && parent.key.n > 1)) {
			list->items[n++] = parent;
		}
	}
	list->n = n;
}

static void end_listing(struct listing *l)
{
	struct store_backup *req = l->req;

	keep_needed(req->parents, l->zk->copy_acls);
	zk_walk_free(l->walk);
	arena_free(&l->scratch);
	kv_free(l);
	store_done(&req->req);
}

static int no_memory(struct store_backup *req)
{
	return kv_fail(&req->err, KV_NO_MEMORY,
		       "zookeeper: no memory to list parents");
}

/* ---- znodes -------------------------------------------------------------- */

static int add_parent(struct listing *l, struct slice key,
		      const struct zk_walk_node *n, bool is_carried)
{
	struct store_backup *req = l->req;
	const struct zk_stat *stat = &n->data.stat;
	bool has_lost_child = zk_counter(stat) > (uint64_t)stat->num_children;
	struct store_parent parent = {
	    .key = key,
	    .counter = zk_counter(stat),
	    .is_optional = !is_carried,
	    .is_directory = n->data.null && l->zk->data == ZK_DATA_ALL};
	int rv;

	arena_reset(&l->scratch);
	rv = zk_attrs_of(&l->scratch, false, n->acl, &parent.attrs, &req->err);
	parent.is_needed = has_lost_child || parent.attrs.n > 0;
	if (rv == KV_OK && !store_parents_add(req->parents, parent)) {
		return no_memory(req);
	}
	return rv;
}

static void note_uncopied_child(struct listing *l, struct slice key)
{
	struct store_parent *parent =
	    store_parents_find(l->req->parents, zk_parent_of(key));

	if (parent != NULL) {
		parent->is_needed = true;
	}
}

static void add_to_acl_sum(struct listing *l, const struct zk_walk_node *n)
{
	struct kv_hash both[] = {kv_hash(n->path), kv_hash(n->acl)};
	uint64_t part;

	memcpy(&part, kv_hash(slice_of(both, sizeof both)).b, sizeof part);
	l->req->acl_sum ^= part;
}

static int take_znode(struct listing *l, const struct zk_walk_node *n)
{
	const struct zk_stat *stat = &n->data.stat;
	bool is_readable = n->error == ZK_OK;
	struct slice key;
	bool is_carried;

	if (!l->has_root) {
		return is_readable ? add_parent(l, slice_str("/"), n, true)
				   : KV_OK;
	}
	if (zk_is_system(n->path)) {
		return KV_OK;
	}
	key = zk_key(l->zk->st, n->path);
	is_carried = l->req->carries(l->req->ctx, key);
	if (!is_readable || !is_carried || stat->ephemeral_owner != 0) {
		note_uncopied_child(l, key);
	} else if (l->zk->copy_acls && stat->aversion != 0) {
		add_to_acl_sum(l, n);
	}
	if (!is_readable || zk_counter(stat) == 0) {
		return KV_OK;
	}
	return add_parent(l, key, n, is_carried);
}

/* ---- the walks ----------------------------------------------------------- */

static void reader_start(struct zk_reader *r, struct zk_read *read)
{
	struct listing *l = kv_container_of(r, struct listing, reader);

	read->need_epoch = l->req->epoch;
	zk_read_start(l->zk->session, read);
}

static void reader_cancel(struct zk_reader *r KV_UNUSED, struct zk_read *read)
{
	zk_read_cancel(read);
}

static void moved_cb(struct zk_walk *w);

static void begin_walk(struct listing *l)
{
	struct zk_walk_params p = {.sched = l->zk->st->sched,
				   .reader = &l->reader,
				   .acls = l->zk->copy_acls,
				   .moved = moved_cb,
				   .data = l};

	if (l->has_root) {
		p.dir = l->root;
		p.spare_values = !p.acls;
	} else {
		p.paths = &l->root;
		p.n_paths = 1;
	}
	zk_walk_free(l->walk);
	l->walk = zk_walk_open(&p);
	if (l->walk == NULL) {
		(void)no_memory(l->req);
		end_listing(l);
		return;
	}
	zk_walk_go(l->walk);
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
	} else if (l->has_root) {
		end_listing(l);
	} else {
		l->has_root = true;
		begin_walk(l);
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
				       .cancel = reader_cancel,
				       .fast = zk->session->fast,
				       .values = zk_session_values(zk->session),
				       .node_size = zk->node_size};
	begin_walk(l);
	return KV_OK;
}

void zk_parents_list_cancel(struct store_backup *req)
{
	(void)kv_fail(&req->err, KV_CANCELED, "zookeeper: canceled");
	end_listing(req->req.impl);
}
