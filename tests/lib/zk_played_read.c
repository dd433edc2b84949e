/* zk_played_read.c: how a played server answers what writes nothing: reads,
 * alone or in a multiRead, and requests that set watches.
 */
#include "tests/lib/zk_played_int.h"

static void put_children(struct played *p, const char *path,
			 struct played_bytes *o)
{
	size_t n = strlen(path);
	struct played_bytes names = {0};
	int32_t count = 0;

	for (struct played_node *c = p->nodes; c != NULL; c = c->next) {
		const char *name = c->path + (n == 1 ? 1 : n + 1);

		if (strncmp(c->path, path, n) == 0 && strlen(c->path) > n &&
		    (n == 1 || c->path[n] == '/') &&
		    strchr(name, '/') == NULL) {
			put_bytes(&names, name, strlen(name));
			count++;
		}
	}
	put_int(o, count);
	put_raw(o, names.p, names.n);
	free(names.p);
}

/* Of a znode that is there. */
static void put_read(struct played *p, int op, const struct played_node *n,
		     struct played_bytes *o)
{
	if (op == ZK_OP_GET_DATA) {
		if (n->null) {
			put_int(o, -1);
		} else {
			put_bytes(o, n->data, n->n);
		}
	} else if (op != ZK_OP_EXISTS) {
		put_children(p, n->path, o);
	}
	if (op != ZK_OP_GET_CHILDREN) {
		put_stat(o, &n->stat);
	}
}

static int do_read(struct played *p, int op, struct jute_in *in,
		   struct played_bytes *o, struct peer *peer)
{
	char *path = played_text(jute_get_bytes(in, NULL));
	bool watch = jute_get_bool(in);
	struct played_node *n;

	assert_false(in->failed);
	if (p->reads != NULL && !p->multi) {
		p->reads(p, op, path);
	}
	n = played_find(p, path);
	if (watch && (n != NULL || op == ZK_OP_EXISTS)) {
		played_watch(p, peer,
			     op == ZK_OP_GET_CHILDREN ||
				     op == ZK_OP_GET_CHILDREN2
				 ? PLAYED_ON_KIDS
				 : PLAYED_ON_DATA,
			     path);
	}
	if (n != NULL) {
		n->reads += op == ZK_OP_GET_DATA;
		put_read(p, op, n, o);
	}
	free(path);
	return n == NULL ? ZK_NO_NODE : ZK_OK;
}

static void do_multi_read(struct played *p, struct jute_in *in,
			  struct played_bytes *o)
{
	int op, error;

	if (p->reads != NULL) {
		p->reads(p, ZK_OP_MULTI_READ, "");
	}
	p->multi = true;
	for (;;) {
		struct played_bytes body = {0};

		op = jute_get_int(in);
		if (jute_get_bool(in)) {
			break;
		}
		(void)jute_get_int(in);
		error = do_read(p, op, in, &body, NULL);
		put_multi_header(o, error == ZK_OK ? op : -1, false, error);
		if (error != ZK_OK) {
			put_int(o, error);
		}
		put_raw(o, body.p, body.n);
		free(body.p);
	}
	p->multi = false;
	put_multi_header(o, -1, true, -1);
}

/* What moved since `after` is told, and not watched any more. */
static void set_watch(struct played *p, struct peer *peer,
		      enum played_kind kind, int64_t after, const char *path)
{
	const struct played_node *n = played_find(p, path);

	if (n == NULL) {
		played_tell(peer, ZK_EVENT_DELETED, path);
	} else if (kind == PLAYED_ON_KIDS ? n->stat.pzxid > after
					  : n->stat.mzxid > after) {
		played_tell(peer,
			    kind == PLAYED_ON_KIDS ? ZK_EVENT_CHILD
						   : ZK_EVENT_CHANGED,
			    path);
	} else {
		played_watch(p, peer, kind, path);
	}
}

static void do_set_watches(struct played *p, struct jute_in *in,
			   struct peer *peer)
{
	int64_t after = jute_get_long(in);

	for (int i = 0; i < 3; i++) {
		size_t n = jute_get_count(in, 4);

		assert_true(i != 1 || n == 0); /* of exists: not played */
		while (n-- > 0) {
			char *path = played_text(jute_get_bytes(in, NULL));

			set_watch(p, peer,
				  i == 0 ? PLAYED_ON_DATA : PLAYED_ON_KIDS,
				  after, path);
			free(path);
		}
	}
}

/* How many znodes are below the path. */
static int do_count(struct played *p, struct jute_in *in,
		    struct played_bytes *o)
{
	char *path = played_text(jute_get_bytes(in, NULL));
	bool all = strcmp(path, "/") == 0;
	int32_t n = 0;
	int error = played_find(p, path) == NULL ? ZK_NO_NODE : ZK_OK;

	for (const struct played_node *c = p->nodes; c != NULL; c = c->next) {
		n += all ? strcmp(c->path, path) != 0
			 : slice_below(slice_str(c->path), slice_str(path));
	}
	if (error == ZK_OK) {
		put_int(o, n);
	}
	free(path);
	return error;
}

/* Every znode is open. */
static int do_get_acl(struct played *p, struct jute_in *in,
		      struct played_bytes *o)
{
	char *path = played_text(jute_get_bytes(in, NULL));
	const struct played_node *n = played_find(p, path);

	free(path);
	if (n == NULL) {
		return ZK_NO_NODE;
	}
	put_int(o, 1);
	put_int(o, ZK_PERM_ALL);
	put_bytes(o, "world", strlen("world"));
	put_bytes(o, "anyone", strlen("anyone"));
	put_stat(o, &n->stat);
	return ZK_OK;
}

/* Requests about a path that read nothing. */
static void do_path(struct played *p, int op, struct jute_in *in,
		    struct played_bytes *o, struct peer *peer)
{
	char *path = played_text(jute_get_bytes(in, NULL));

	if (op == ZK_OP_SYNC) {
		put_bytes(o, path, strlen(path));
	} else if (op == ZK_OP_REMOVE_WATCHES) {
		played_unwatch(p, peer, path);
	} else {
		assert_int_equal(op, ZK_OP_ADD_WATCH);
		assert_int_equal(jute_get_int(in), 1); /* recursive */
		played_watch(p, peer, PLAYED_ON_ALL, path);
		put_int(o, 0);
	}
	free(path);
}

int played_answer(struct played *p, int op, struct jute_in *in,
		  struct played_bytes *o, struct peer *peer)
{
	switch (op) {
	case ZK_OP_PING:
	case ZK_OP_CLOSE_SESSION:
		return ZK_OK;
	case ZK_OP_MULTI_READ:
		do_multi_read(p, in, o);
		return ZK_OK;
	case ZK_OP_SET_WATCHES:
		do_set_watches(p, in, peer);
		return ZK_OK;
	case ZK_OP_GET_ACL:
		return do_get_acl(p, in, o);
	case ZK_OP_COUNT:
		return do_count(p, in, o);
	case ZK_OP_SYNC:
	case ZK_OP_ADD_WATCH:
	case ZK_OP_REMOVE_WATCHES:
		do_path(p, op, in, o, peer);
		return ZK_OK;
	default:
		assert_true(op == ZK_OP_EXISTS || op == ZK_OP_GET_DATA ||
			    op == ZK_OP_GET_CHILDREN ||
			    op == ZK_OP_GET_CHILDREN2);
		return do_read(p, op, in, o, peer);
	}
}
