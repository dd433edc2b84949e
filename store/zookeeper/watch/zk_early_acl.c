/* zk_early_acl.c: reads the ACL of a new znode just ahead of its data, so that
 * it costs no round trip. The answers come in the order of the requests, so the
 * ACLs wait in a queue. */
#include "store/zookeeper/watch/zk_watch.h"

struct early_acl {
	struct zk_fetch fetch;
	struct list link; /* in zk_watch.early_acls */
	const struct zk_todo *todo;
	uint64_t stamp; /* 0: there is no ACL */
	struct slice acl;
};

static struct early_acl *first_acl(const struct zk_watch *zw)
{
	return list_empty(&zw->early_acls)
		   ? NULL
		   : kv_container_of(zw->early_acls.next, struct early_acl,
				     link);
}

static void free_acl(struct early_acl *early)
{
	list_remove(&early->link);
	kv_free((void *)(uintptr_t)early->acl.p);
	kv_free(early);
}

/* After any failure, the ACL is read when the change is staged. */
static void acl_cb(struct zk_fetch *f, const struct zk_reply *r)
{
	struct early_acl *early = kv_container_of(f, struct early_acl, fetch);

	if (r->error == ZK_OK) {
		early->acl.p = kv_memdup(r->raw.p, r->raw.n);
	}
	if (early->acl.p != NULL) {
		early->acl.n = r->raw.n;
		early->stamp = zk_acl_stamp(&r->data.stat);
	}
}

void zk_early_acl_read(struct zk_watch *zw, const struct zk_todo *todo)
{
	struct early_acl *early = kv_calloc(1, sizeof *early);

	if (early == NULL) {
		return;
	}
	early->fetch = (struct zk_fetch){
	    .op = ZK_OP_GET_ACL, .path = todo->fetch.path, .done = acl_cb};
	early->todo = todo;
	list_init(&early->link);
	list_push_back(&zw->early_acls, &early->link);
	zk_fetch_add(&zw->fetcher, &early->fetch);
}

struct slice zk_early_acl(const struct zk_watch *zw, const struct zk_todo *todo,
			  const struct zk_stat *stat)
{
	const struct early_acl *early = first_acl(zw);
	bool fits = early != NULL && early->todo == todo &&
		    early->stamp == zk_acl_stamp(stat);

	return fits ? early->acl : slice_of(NULL, 0);
}

void zk_early_acl_drop(struct zk_watch *zw, const struct zk_todo *todo)
{
	struct early_acl *early = first_acl(zw);

	if (early != NULL && early->todo == todo) {
		free_acl(early);
	}
}

void zk_early_acls_free(struct zk_watch *zw)
{
	while (first_acl(zw) != NULL) {
		free_acl(first_acl(zw));
	}
}
