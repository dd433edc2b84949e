/* zk_lock_acquire.c: takes a lock.
 *
 *   read the queue: sync, then the children of the lock's key
 *     |-- no contender is ours --> create one, and missing parents; read again
 *     |-- ours is the lowest ----> read its Stat: the lock is ours
 *     `-- another one is before ours
 *           |-- seize: delete it, and read again. The holder goes last, so no
 *           |   waiter gets in between; they queue again behind ours
 *           |-- try_only: read who it is; the request fails
 *           `-- else set a watch on that one alone, so that its delete wakes
 *               nobody but us; then read again
 *
 * With at_key, the request waits until the queue is empty, and then creates the
 * key itself as an ephemeral znode. While that exists, the server refuses
 * contenders, and all other requests watch the key.
 *
 * A znode with the name of a contender that is not ephemeral is no real
 * contender. Mirrors of a tree with locks contain such copies. They are
 * skipped.
 *
 * When a connection or the answer to a create is lost, the queue is read again,
 * and our contender is found by its id. A create may still be done after that,
 * when the server had received it over the lost connection. There are two
 * contenders then. The next read finds both, and one is deleted.
 *
 * The sync goes to the leader, which proves that the session still exists. The
 * read behind it shows at least the state at that time.
 */
#include "store/zookeeper/client/zk_inherit.h"
#include "store/zookeeper/lock/zk_lock.h"

enum { QUEUE_SYNC, QUEUE_CHILDREN };

/* Something has changed at the same time: may the request begin again? False:
 * it has done so too often, and fails. */
static bool once_more(struct zk_locking *k)
{
	char key[SLICE_PRINT_MAX];

	if (++k->tries < ZK_LOCK_TRIES) {
		return true;
	}
	(void)kv_fail_tagged(
	    &k->result, KV_TIMED_OUT, KV_TAG_NAMES_KEY,
	    "zookeeper: lock %s: other clients change the same "
	    "znodes too often",
	    slice_print(k->parent, key, sizeof key));
	zk_lock_refuse(k);
	return false;
}

/* Is `before`, which has this Stat, a real contender? If not, it is skipped,
 * and the queue is read again. */
static bool is_somebody(struct zk_locking *k, const struct zk_stat *stat)
{
	if (stat->ephemeral_owner != 0) {
		return true;
	}
	zk_lock_copy_name(k->bound, slice_str(k->before));
	zk_lock_read_queue(k);
	return false;
}

static void holder_read(struct zk_locking *k)
{
	const struct zk_lock_call *c = &k->calls[0];

	if (c->error == ZK_NO_NODE) {
		if (once_more(k)) {
			zk_lock_read_queue(k);
		}
	} else if (c->error != ZK_OK && c->error != ZK_NO_AUTH) {
		zk_lock_fail(k, c->error, k->parent);
	} else if (c->error == ZK_NO_AUTH || is_somebody(k, &c->stat)) {
		(void)store_lock_taken(k->req, c->data);
		k->result = k->req->err;
		zk_lock_refuse(k);
	}
}

static void read_holder(struct zk_locking *k)
{
	zk_lock_begin(k, holder_read);
	zk_lock_add_read(k, ZK_OP_GET_DATA,
			 zk_lock_path(k, slice_str(k->before)), false);
	zk_lock_send(k);
}

/* ---- a contender --------------------------------------------------------- */

static void put_contender(struct zk_locking *k, struct jute_out *o)
{
	struct zk_create c = {
	    .path = k->at_key ? k->parent : zk_lock_path(k, slice_str(k->stem)),
	    .data = k->req->value,
	    .acls = k->acl.acls,
	    .n_acls = k->acl.n,
	    .mode = k->at_key ? ZK_EPHEMERAL : ZK_EPHEMERAL_SEQUENTIAL,
	};

	zk_put_create(o, &c);
	k->sent = true;
}

static void read_key(struct zk_locking *k);

static void contender_created(struct zk_locking *k)
{
	int error = k->calls[0].error;

	if (error == ZK_OK && !k->req->seize) {
		zk_lock_read_queue(k);
	} else if (error == ZK_OK || error == ZK_NO_NODE ||
		   error == ZK_NODE_EXISTS) {
		/* Somebody has created or deleted a parent. Or two that seize
		 * the lock may be deleting each other's contenders. */
		if (once_more(k)) {
			zk_lock_read_queue(k);
		}
	} else if (error == ZK_NO_CHILDREN_FOR_EPHEMERALS &&
		   k->tries < ZK_LOCK_TRIES / 2) {
		/* A holder with at_key. If the key never shows one, a znode
		 * above it is ephemeral, and the error is reported. */
		read_key(k);
	} else {
		zk_lock_fail(k, error, k->parent);
	}
}

static void create_contender(struct zk_locking *k)
{
	size_t i, depth = zk_lock_depth(k);
	struct jute_out *o;

	zk_lock_begin(k, contender_created);
	if (k->existing == depth) {
		put_contender(k, zk_lock_add(k, ZK_OP_CREATE));
		zk_lock_send(k);
		return;
	}
	o = zk_lock_add(k, ZK_OP_MULTI);
	for (i = k->existing; i < (k->at_key ? depth - 1 : depth); i++) {
		zk_put_multi_op(o, ZK_OP_CREATE);
		zk_put_create(
		    o, &(struct zk_create){.path = zk_lock_ancestor(k, i + 1),
					   .null = true,
					   .acls = k->acl.acls,
					   .n_acls = k->acl.n});
		zk_put_multi_op(o, ZK_OP_SET_DATA); /* zk_is_made_here */
		zk_put_set_data(o, zk_lock_ancestor(k, i + 1),
				slice_of(NULL, 0), true, 0);
	}
	zk_put_multi_op(o, ZK_OP_CREATE);
	put_contender(k, o);
	zk_put_multi_end(o);
	zk_lock_send(k);
}

/* The znode whose ACL the new ones inherit. */
static struct slice last_existing(const struct zk_locking *k)
{
	return k->existing == 0 ? slice_str("/")
				: zk_lock_ancestor(k, k->existing);
}

static int inherit_acl(struct zk_locking *k, const struct zk_lock_call *c)
{
	const struct zk_session *s = k->zk->session;
	struct zk_heir heir = {.login = zk_has_login(s) ? s : NULL,
			       .keeps_access = true};
	struct jute_in in = {.p = c->data.p, .n = c->data.n};
	size_t n = c->error == ZK_OK ? jute_get_count(&in, ZK_ACL_LEAST) : 0;
	struct zk_attrs parent = {
	    .acls = arena_alloc(&k->scratch, (n + 1) * sizeof *parent.acls)};
	bool is_whole = true;
	int rv = KV_NO_MEMORY;

	if (parent.acls != NULL) {
		while (parent.n < n) {
			zk_get_acl(&in, &parent.acls[parent.n++]);
		}
		rv = zk_acl_inherit(&k->arena,
				    c->error == ZK_OK ? &parent : NULL, heir,
				    &k->acl, &is_whole);
	}
	if (rv == KV_OK && !is_whole) {
		zk_acl_warn_hidden(last_existing(k), &k->zk->told_hidden_acl);
	}
	return rv;
}

static void acl_read(struct zk_locking *k)
{
	const struct zk_lock_call *c = &k->calls[0];

	if (c->error == ZK_NO_NODE) {
		if (once_more(k)) {
			zk_lock_read_queue(k);
		}
	} else if (c->error != ZK_OK && c->error != ZK_NO_AUTH) {
		zk_lock_fail(k, c->error, last_existing(k));
	} else if (inherit_acl(k, c) != KV_OK) {
		(void)kv_fail(&k->result, KV_NO_MEMORY,
			      "zookeeper: no memory for a lock");
		zk_lock_refuse(k);
	} else {
		create_contender(k);
	}
}

/* Creates the contender. The first `existing` segments of the key are there. */
static void create_below(struct zk_locking *k, size_t existing)
{
	k->existing = existing;
	if (k->zk->always_inherits) {
		zk_lock_begin(k, acl_read);
		zk_lock_add_path(k, ZK_OP_GET_ACL, last_existing(k));
		zk_lock_send(k);
	} else {
		create_contender(k);
	}
}

static void parents_read(struct zk_locking *k)
{
	size_t depth = zk_lock_depth(k), first = 0;

	/* A parent that may not be read exists. */
	while (first < depth && (k->calls[first].error == ZK_OK ||
				 k->calls[first].error == ZK_NO_AUTH)) {
		first++;
	}
	if (first < depth && k->calls[first].error != ZK_NO_NODE) {
		zk_lock_fail(k, k->calls[first].error,
			     zk_lock_ancestor(k, first + 1));
	} else {
		create_below(k, first);
	}
}

/* Creates the missing parents in one transaction with the contender, so that
 * nobody sees them without it. */
static void create_with_parents(struct zk_locking *k)
{
	size_t i, depth = zk_lock_depth(k);

	zk_lock_begin(k, parents_read);
	for (i = 0; i < depth; i++) {
		zk_lock_add_read(k, ZK_OP_EXISTS, zk_lock_ancestor(k, i + 1),
				 false);
	}
	zk_lock_send(k);
}

/* ---- whose turn it is ---------------------------------------------------- */

static void confirmed(struct zk_locking *k)
{
	const struct zk_lock_call *c = &k->calls[0];

	if (c->error == ZK_NO_NODE) {
		if (once_more(k)) {
			zk_lock_read_queue(k);
		}
	} else if (c->error != ZK_OK) {
		zk_lock_fail(k, c->error, k->parent);
	} else {
		k->token = (uint64_t)c->stat.czxid;
		zk_lock_acquired(k);
	}
}

static void confirm(struct zk_locking *k)
{
	zk_lock_begin(k, confirmed);
	k->fired = false;
	zk_lock_add_read(k, ZK_OP_EXISTS, zk_lock_path(k, slice_str(k->mine)),
			 true);
	zk_lock_send(k);
}

static void start_waiting(struct zk_locking *k)
{
	k->waiting = true;
	k->tries = 0;
	sched_timer_stop(&k->deadline);
}

static void before_watched(struct zk_locking *k)
{
	const struct zk_lock_call *c = &k->calls[0];

	if (c->error == ZK_NO_NODE || k->fired) {
		zk_lock_read_queue(k);
	} else if (c->error != ZK_OK) {
		zk_lock_fail(k, c->error, k->parent);
	} else if (is_somebody(k, &c->stat)) {
		start_waiting(k);
	}
}

static void watch_before(struct zk_locking *k)
{
	k->fired = false;
	zk_lock_begin(k, before_watched);
	zk_lock_add_read(k, ZK_OP_EXISTS, zk_lock_path(k, slice_str(k->before)),
			 true);
	zk_lock_send(k);
}

static void extra_deleted(struct zk_locking *k)
{
	int error = k->calls[0].error;

	if (error != ZK_OK && error != ZK_NO_NODE && error != ZK_NOT_EMPTY &&
	    error != ZK_BAD_VERSION) {
		zk_lock_fail(k, error, k->parent);
	} else if ((error == ZK_OK && k->req->seize) || once_more(k)) {
		zk_lock_read_queue(k);
	}
}

static void delete_extra(struct zk_locking *k, struct slice name)
{
	char extra[ZK_CONTENDER_MAX];

	zk_lock_copy_name(extra, name); /* zk_lock_begin frees `name` */
	zk_lock_begin(k, extra_deleted);
	zk_put_delete(zk_lock_add(k, ZK_OP_DELETE),
		      zk_lock_path(k, slice_str(extra)), ZK_ANY_VERSION);
	zk_lock_send(k);
}

/* ---- the key itself, for at_key ------------------------------------------ */

static void refuse_occupied(struct zk_locking *k)
{
	(void)store_lock_occupied(k->req);
	k->result = k->req->err;
	zk_lock_refuse(k);
}

static void witness_created(struct zk_locking *k)
{
	int error = k->calls[0].error;

	if (error == ZK_OK || error == ZK_NODE_EXISTS) {
		zk_lock_acquired(k);
	} else {
		zk_lock_fail(k, error, k->witness);
	}
}

static void create_witness(struct zk_locking *k, uint64_t token)
{
	k->token = token;
	k->witness = zk_contender_witness(&k->arena, k->parent, token);
	if (k->witness.p == NULL) {
		(void)kv_fail(&k->result, KV_NO_MEMORY,
			      "zookeeper: no memory for a lock");
		zk_lock_refuse(k);
		return;
	}
	zk_lock_begin(k, witness_created);
	zk_put_create(zk_lock_add(k, ZK_OP_CREATE),
		      &(struct zk_create){.path = k->witness,
					  .acls = k->acl.acls,
					  .n_acls = k->acl.n,
					  .mode = ZK_EPHEMERAL});
	zk_lock_send(k);
}

static void key_read(struct zk_locking *k)
{
	const struct zk_lock_call *c = &k->calls[0];
	struct zk_stat stat = c->stat;
	bool held = stat.ephemeral_owner != 0;

	if (c->error != ZK_OK && c->error != ZK_NO_NODE) {
		zk_lock_fail(k, c->error, k->parent);
	} else if (zk_lock_owns(k, c)) {
		create_witness(k, (uint64_t)stat.czxid);
	} else if (held && (k->req->try_only || k->req->seize)) {
		(void)store_lock_taken(k->req, c->data);
		k->result = k->req->err;
		zk_lock_refuse(k);
	} else if (held && !k->fired) {
		k->sent = false; /* no znode of ours can exist */
		start_waiting(k);
	} else if (held || c->error == ZK_NO_NODE || !k->at_key ||
		   stat.num_children > 0) {
		if (once_more(k)) {
			zk_lock_read_queue(k);
		}
	} else if (c->null && stat.cversion != 0 && zk_is_made_here(&stat)) {
		/* The parent of a contender whose session has expired. */
		zk_lock_begin(k, extra_deleted);
		zk_put_delete(zk_lock_add(k, ZK_OP_DELETE), k->parent,
			      stat.version);
		zk_lock_send(k);
	} else {
		refuse_occupied(k);
	}
}

static void read_key(struct zk_locking *k)
{
	k->fired = false;
	zk_lock_begin(k, key_read);
	zk_lock_add_read(k, ZK_OP_GET_DATA, k->parent, true);
	zk_lock_send(k);
}

/* ---- the queue ----------------------------------------------------------- */

static void queue_read(struct zk_locking *k)
{
	int error = k->calls[QUEUE_CHILDREN].error;
	struct zk_contenders found;

	if (error != ZK_OK && error != ZK_NO_NODE) {
		zk_lock_fail(k, error, k->parent);
		return;
	}
	zk_lock_contenders(k, QUEUE_CHILDREN, &found);
	if (!slice_eq(found.mine, slice_str(k->mine))) {
		/* Our contender is a new one. There may be real contenders
		 * between the bound and it. */
		k->bound[0] = '\0';
		zk_lock_contenders(k, QUEUE_CHILDREN, &found);
	}
	zk_lock_copy_name(k->mine, found.mine);
	zk_lock_copy_name(k->before, found.before);
	if (found.extra.n > 0) {
		delete_extra(k, found.extra);
	} else if (found.before.n > 0 && found.mine.n > 0 && k->req->seize) {
		delete_extra(k, found.before);
	} else if (found.before.n > 0 && k->req->try_only && !k->req->seize) {
		read_holder(k);
	} else if (found.mine.n == 0 && error == ZK_NO_NODE) {
		create_with_parents(k);
	} else if (found.mine.n == 0 && !k->at_key) {
		create_below(k, zk_lock_depth(k));
	} else if (found.before.n > 0) {
		watch_before(k);
	} else if (k->at_key && k->calls[QUEUE_CHILDREN].n_names > 0) {
		refuse_occupied(k);
	} else if (k->at_key) {
		read_key(k);
	} else {
		confirm(k);
	}
}

void zk_lock_read_queue(struct zk_locking *k)
{
	zk_lock_begin(k, queue_read);
	k->queue_read_ms = sched_now(k->session.sched);
	zk_lock_add_path(k, ZK_OP_SYNC, k->parent);
	zk_lock_add_read(k, ZK_OP_GET_CHILDREN, k->parent, false);
	zk_lock_send(k);
}
