/* zk_walk_take.c: stores the server's answers in the entries of a walk. */
#include "store/zookeeper/tree/zk_walk_impl.h"

#include <stdlib.h>

/* When values turn out larger than expected, and more data than this is in
 * memory, the data of znodes that are not at the front is freed and read again
 * later. The first ZK_AHEAD_SAMPLE values of a folder fit, with 1 MiB each. */
#define BUFFERED_BYTES ((size_t)17 * 1024 * 1024)

static bool copy_bytes(struct slice *to, struct slice from)
{
	to->p = kv_memdup(from.p, from.n);
	to->n = from.n;
	return to->p != NULL;
}

static void drop_list(struct zk_walk *w, struct path_entry *node)
{
	struct path_entry *list = node->partner;

	if (list != NULL) {
		zk_entry_free(w, list);
	}
}

/* The NODE was read. Frees its TO_LIST when there are no children, or makes it
 * independent, so that it can be requested. */
static void release_list(struct zk_walk *w, struct path_entry *node)
{
	if (node->partner == NULL) {
		return;
	}
	if (node->partner->guessed) {
		node->partner->closed = node->error == ZK_NO_AUTH;
		node->partner->partner = NULL;
		node->partner = NULL;
		return;
	}
	if (node->error != ZK_OK || node->data.stat.num_children <= 0) {
		drop_list(w, node);
		return;
	}
	w->again = true;
	node->partner->children = (size_t)node->data.stat.num_children;
	node->partner->partner = NULL;
	node->partner = NULL;
}

/* Frees what was read of a NODE, which will be requested again. */
static void forget_data(struct zk_walk *w, struct path_entry *e)
{
	w->bytes -= e->bytes;
	e->bytes = 0;
	kv_free((void *)(uintptr_t)e->data.data.p);
	kv_free((void *)(uintptr_t)e->acl.p);
	e->data = (struct zk_data){0};
	e->acl = slice_of(NULL, 0);
	e->acl_stamp = 0;
	e->requested = false;
	w->again = true;
}

static int take_data(struct zk_walk *w, struct path_entry *e,
		     const struct zk_reply *res)
{
	size_t size = (size_t)KV_MAX(res->data.stat.data_length, 0);

	w->n_sizes = KV_MIN(w->n_sizes + 1, ZK_AHEAD_SAMPLE);
	w->value_size = (w->value_size * (w->n_sizes - 1) + size) / w->n_sizes;
	e->data = res->data;
	e->data.data = slice_of(NULL, 0);
	if (!copy_bytes(&e->data.data, res->data.data)) {
		return zk_walk_no_memory(w);
	}
	e->bytes = res->data.data.n;
	w->bytes += e->bytes;
	return KV_OK;
}

/* If the znode is missing or may not be read, the answer for its data says so.
 */
int zk_walk_take_acl(struct zk_walk *w, struct path_entry *e,
		     const struct zk_reply *res)
{
	if (res->error == ZK_NO_NODE || res->error == ZK_NO_AUTH) {
		return KV_OK;
	}
	if (res->error != ZK_OK) {
		return zk_fail(&w->err, res->error, zk_entry_path(e));
	}
	e->acl_stamp = zk_acl_stamp(&res->data.stat);
	return copy_bytes(&e->acl, res->raw) ? KV_OK : zk_walk_no_memory(w);
}

/* Has the znode got another ACL between the two reads? A value must not travel
 * with an ACL that it never had. */
static bool has_outdated_acl(const struct zk_walk *w,
			     const struct path_entry *e)
{
	return w->p.acls && e->error == ZK_OK &&
	       e->acl_stamp != zk_acl_stamp(&e->data.stat);
}

int zk_walk_take_node(struct zk_walk *w, struct path_entry *e,
		      const struct zk_reply *res)
{
	e->zxid = e->zxid == 0 ? (int64_t)res->zxid
			       : KV_MIN(e->zxid, (int64_t)res->zxid);
	if (res->error == ZK_NO_NODE || res->error == ZK_NO_AUTH) {
		e->error = res->error;
		/* Newer servers do not even return the Stat. The znode may have
		 * changed at any time until now. */
		e->data.stat.mzxid = e->unreadable ? (int64_t)res->zxid : 0;
	} else if (e->unreadable) {
		e->data.stat = res->data.stat;
	} else if (res->error != ZK_OK) {
		return zk_fail(&w->err, res->error, zk_entry_path(e));
	} else if (take_data(w, e, res) != KV_OK) {
		return w->err.status;
	}
	if (!e->unreadable) {
		zk_ahead_answered(&w->ahead, e->folder, e->bytes,
				  (size_t)KV_MAX(e->data.stat.num_children, 0));
	}
	if (w->bytes > BUFFERED_BYTES && e->bytes > 0 &&
	    zk_walk_first(w) != e) {
		forget_data(w, e);
		return KV_OK;
	}
	if (e->bare && e->error == ZK_OK && e->data.stat.data_length <= 0) {
		e->empty = true;
		forget_data(w, e);
		return KV_OK;
	}
	if (has_outdated_acl(w, e)) {
		forget_data(w, e);
		return KV_OK;
	}
	if (e->error == ZK_NO_AUTH && !e->unreadable) {
		e->unreadable = true;
		e->requested = false;
		w->again = true;
	} else {
		e->known = true;
	}
	release_list(w, e);
	return KV_OK;
}

static bool is_name(struct slice s)
{
	return s.n > 0 && memchr(s.p, '/', s.n) == NULL;
}

/* The children were listed: the TO_LIST becomes a LISTED. */
static int take_names(struct zk_walk *w, struct path_entry *e,
		      const struct zk_reply *res)
{
	struct jute_in in;
	size_t i;

	w->lists -= e->bytes;
	w->guesses -= e->guessed;
	e->bytes = 0;
	e->kind = LISTED;
	e->zxid = (int64_t)res->zxid;
	e->requested = false;
	w->again = true;
	if (res->error == ZK_NO_NODE || res->n_names == 0 || e->closed) {
		return KV_OK;
	}
	e->blob = kv_memdup(res->raw.p, res->raw.n);
	e->names = kv_calloc(res->n_names, sizeof *e->names);
	e->folder = zk_folder_new();
	if (e->blob == NULL || e->names == NULL || e->folder == NULL) {
		return zk_walk_no_memory(w);
	}
	in = (struct jute_in){.p = e->blob, .n = res->raw.n};
	for (i = 0; i < res->n_names; i++) {
		e->names[i] = jute_get_bytes(&in, NULL);
		if (!is_name(e->names[i])) {
			return kv_fail(&w->err, KV_BROKEN,
				       "zookeeper: the server returned an "
				       "invalid name in a list of children");
		}
	}
	e->n_names = res->n_names;
	e->bytes = res->raw.n + res->n_names * sizeof *e->names;
	w->listing += e->bytes;
	qsort(e->names, e->n_names, sizeof *e->names, slice_order);
	return KV_OK;
}

/* Is this the directory at which the walk began? Its path is the shortest. */
static bool is_top(const struct zk_walk *w, const struct path_entry *e)
{
	return e->path_n == w->p.dir.n;
}

int zk_walk_take_list(struct zk_walk *w, struct path_entry *e,
		      const struct zk_reply *res)
{
	if (e->closed ||
	    (res->error == ZK_NO_AUTH && w->p.names_only && !is_top(w, e))) {
		return take_names(w, e, res);
	}
	if (res->error == ZK_NO_AUTH && w->entries.next != &e->link) {
		/* The directory could be read before, but may not be any more.
		 * A new walk handles it as unreadable. */
		return kv_fail(&w->err, KV_NOT_REACHABLE,
			       "zookeeper: the permissions of a znode changed "
			       "while the tree was read");
	}
	if (res->error != ZK_OK && res->error != ZK_NO_NODE) {
		return zk_fail(&w->err, res->error, zk_entry_path(e));
	}
	return take_names(w, e, res);
}
