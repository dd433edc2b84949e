/* zk_parent_acl.c: the ACLs of the parents that a write has to create although
 * no op puts them; see store_take_acls_from().
 *
 *   the original                     the new parent gets
 *   shows the parent's ACL           that ACL
 *   hides its digests                nothing: the puts below it are denied
 *   denies it                        only our login
 *   has deleted the parent           nothing: the puts below it are outdated
 *   is a file that lacks it          the ACL of a protected key below it, or
 *                                    else that of the znode above it
 *   does not answer                  nothing: the write fails
 *
 * Our login is added, unless the ACL is known to grant it everything. If it
 * would lock us out, the puts are denied.
 */
#include <zookeeper/zookeeper.h>

#include "store/zookeeper/client/zk_inherit.h"
#include "store/zookeeper/client/zk_login.h"
#include "store/zookeeper/write/zk_nodes.h"
#include "store/zookeeper/write/zk_write.h"

/* Reading a backup's parents then takes about a tenth of the time at most. */
#define BACKUP_PARENTS_PER_MS 100

/* One parent. It is in the write's arena. */
struct new_parent {
	struct list link; /* in zk_writing.acl_reads */
	struct zk_writing *x;
	struct zk_plan_node *node;
	const struct zk_attrs *key_acl;
	struct zk_attrs acl; /* the result, and node->copied_acl */
	struct zk_acl login; /* its only entry, if the original denies it */
	struct slice original_path;
	struct zk_query query;
};

/* ---- the choice ---------------------------------------------------------- */

static void note_no_memory(struct zk_writing *x)
{
	(void)kv_fail(&x->err, KV_NO_MEMORY, "zookeeper: no memory for an ACL");
}

/* Sets parent->acl. `wanted` is NULL if the original denies its ACL. */
static void choose_acl(struct new_parent *parent, const struct zk_attrs *wanted)
{
	struct zk_writing *x = parent->x;
	const struct zk_session *s = x->w->zk->session;

	if (wanted == NULL) {
		if (zk_login_entry(s, &x->arena, &(struct zk_attrs){},
				   &parent->login) != KV_OK) {
			note_no_memory(x);
		}
		parent->acl = (struct zk_attrs){.acls = &parent->login, .n = 1};
		parent->node->why_uncopied =
		    zk_has_login(s) ? NULL : "the source denies its ACL";
		return;
	}
	parent->node->why_uncopied = zk_why_acl_is_unfit(s, wanted);
	if (parent->node->why_uncopied == NULL &&
	    zk_acl_admit(s, &x->arena, wanted, &parent->acl) != KV_OK) {
		note_no_memory(x);
	}
}

static void choose_without_original(struct new_parent *parent)
{
	if (parent->key_acl->n > 0) {
		choose_acl(parent, parent->key_acl);
	} else {
		parent->node->lacks_original = true;
	}
}

static void choose_from_attrs(struct new_parent *parent, struct slice attrs)
{
	struct zk_writing *x = parent->x;
	struct zk_attrs wanted;

	if (zk_attrs_decode(&x->arena, attrs, &wanted, &x->err) == KV_OK) {
		choose_acl(parent, &wanted);
	}
}

/* ---- the original -------------------------------------------------------- */

/* The parent's path below the prefix. It is empty for the prefix itself. */
static struct slice key_of(const struct new_parent *parent)
{
	struct slice path = parent->node->path;
	size_t prefix_n = parent->x->w->zk->st->uri->prefix_n;

	return slice_of(path.p + prefix_n, path.n - prefix_n);
}

static const struct store_parent *find_saved(const struct new_parent *parent,
					     const struct store_parents *saved)
{
	struct slice key = key_of(parent);

	return store_parents_find(saved, key.n == 0 ? slice_str("/") : key);
}

/* A backup lists every parent of its tree, but a file of saved values none. */
static void take_from_restore(struct new_parent *parent)
{
	const struct store_parent *saved =
	    find_saved(parent, parent->x->w->zk->original.restored);

	if (saved != NULL) {
		choose_from_attrs(parent, saved->attrs);
	} else {
		choose_without_original(parent);
	}
}

/* Reading the parents blocks, so a long list is used for a while. */
static void reread_backup(struct zk_writing *x)
{
	struct zk_writer *w = x->w;
	uint64_t now = sched_now(w->zk->st->sched);

	if (now < w->backup_until_ms || x->err.status != KV_OK) {
		return;
	}
	store_peek_free(&w->backup);
	w->backup = (struct store_peek){.with_parents = true};
	if (store_peek(w->zk->original.store, &w->backup, &x->err) != KV_OK) {
		x->err.tags |= KV_TAG_SOURCE;
		return;
	}
	w->backup_until_ms =
	    now + 1 + w->backup.parents.n / BACKUP_PARENTS_PER_MS;
}

/* A backup that is still running saves a new parent later than its keys. */
static void take_from_followed_backup(struct new_parent *parent)
{
	struct zk_writing *x = parent->x;
	const struct store_parent *saved;
	struct slice attrs;

	reread_backup(x);
	if (x->err.status != KV_OK) {
		return;
	}
	saved = find_saved(parent, &x->w->backup.parents);
	if (saved == NULL) {
		choose_without_original(parent);
		return;
	}
	attrs = slice_dup(&x->arena, saved->attrs); /* outlives the next read */
	if (attrs.p == NULL) {
		note_no_memory(x);
		return;
	}
	choose_from_attrs(parent, attrs);
}

static void take_answer(struct new_parent *parent)
{
	struct zk_writing *x = parent->x;
	struct zk_call *call = &parent->query.call;
	bool is_answered = call->err.status == KV_OK;
	struct zk_reply reply = {0};
	struct slice attrs;

	if (is_answered && call->error == ZNONODE) {
		parent->node->is_gone_at_original = true;
	} else if (is_answered && call->error == ZNOAUTH) {
		choose_acl(parent, NULL);
	} else if (zk_call_status(call, parent->original_path, &x->err) !=
		   KV_OK) {
		(void)kv_wrap(&x->err, "source: cannot read a parent's ACL");
		x->err.tags |= KV_TAG_SOURCE;
	} else if (!zk_get_reply(&call->body, ZK_OP_GET_ACL, false, &reply)) {
		(void)kv_fail(&x->err, KV_BROKEN,
			      "zookeeper: an ACL was not understood");
	} else if (zk_attrs_of(&x->arena, false, reply.raw, &attrs, &x->err) ==
		   KV_OK) {
		choose_from_attrs(parent, attrs);
	}
}

static bool has_gone_parent(const struct zk_plan *p)
{
	for (size_t i = 0; i < p->n_nodes; i++) {
		if (p->nodes[i].is_gone_at_original) {
			return true;
		}
	}
	return false;
}

static void maybe_plan_again(struct zk_writing *x)
{
	bool has_failed = x->err.status != KV_OK;

	if (!has_failed && !list_empty(&x->acl_reads)) {
		return;
	}
	if (!has_failed && has_gone_parent(&x->plan)) {
		zk_writing_end_outdated(x);
		return;
	}
	zk_writing_start_deadline(x);
	zk_writing_reads_done(x);
}

static void answered_cb(struct zk_query *q)
{
	struct new_parent *parent =
	    kv_container_of(q, struct new_parent, query);

	list_remove(&parent->link);
	take_answer(parent);
	maybe_plan_again(parent->x);
}

/* This needs no sync: the original's session has read the key below the parent,
 * and never sees an older state than that. */
static void ask_original(struct new_parent *parent)
{
	struct zk_writing *x = parent->x;
	const struct store *original = x->w->zk->original.store;

	parent->original_path = zk_path(original, &x->arena, key_of(parent));
	if (parent->original_path.p == NULL) {
		note_no_memory(x);
		return;
	}
	parent->query.done = answered_cb;
	zk_call_begin(&parent->query.call, ZK_OP_GET_ACL);
	zk_put_path(&parent->query.call.frame, parent->original_path);
	list_init(&parent->link);
	list_push_back(&x->acl_reads, &parent->link);
	zk_query_start(zk_of(original)->session, &parent->query);
}

static void find_acl(struct zk_writing *x, struct zk_plan_node *node,
		     const struct zk_attrs *key_acl)
{
	const struct store_original *original = &x->w->zk->original;
	struct new_parent *parent = arena_alloc(&x->arena, sizeof *parent);

	if (parent == NULL) {
		note_no_memory(x);
		return;
	}
	*parent = (struct new_parent){.x = x, .node = node, .key_acl = key_acl};
	node->copied_acl = &parent->acl;
	if (original->restored != NULL) {
		take_from_restore(parent);
	} else if (original->store->ops == x->w->zk->st->ops) {
		ask_original(parent);
	} else if (store_keeps_backups(original->store)) {
		take_from_followed_backup(parent);
	} else {
		choose_without_original(parent);
	}
}

/* ---- which parents ------------------------------------------------------- */

/* For a node above a key. Those above the prefix have no original. */
static bool needs_original_acl(const struct zk_plan *p,
			       const struct zk_plan_node *node)
{
	return node->fate == ZK_CREATED && !is_put(node) &&
	       node->copied_acl == NULL && node->path.n >= p->root.n;
}

/* Finds the ACLs above the new keys that are protected, or above the open ones.
 * Returns for how many parents. */
static size_t find_above_keys(struct zk_writing *x, bool are_protected)
{
	const struct zk_plan *p = &x->plan;
	size_t n = 0;

	for (size_t i = 0; i < p->n_nodes; i++) {
		const struct zk_plan_node *key = &p->nodes[i];

		if (!is_put(key) || key->op == p->note ||
		    (key->attrs.n > 0) != are_protected) {
			continue;
		}
		for (struct zk_plan_node *up = parent_of(p, key); up != NULL;
		     up = parent_of(p, up)) {
			if (needs_original_acl(p, up)) {
				find_acl(x, up, &key->attrs);
				n++;
			}
		}
	}
	return n;
}

bool zk_writing_find_parent_acls(struct zk_writing *x)
{
	size_t n;

	if (x->w->zk->original.store == NULL) {
		return true;
	}
	/* If a parent has to take a key's ACL, a protected key is preferred.
	 * But the open keys of an export inherit, so that would close them too.
	 */
	n = find_above_keys(x, x->w->zk->copy_acls);
	n += find_above_keys(x, !x->w->zk->copy_acls);
	if (n == 0) {
		return true;
	}
	/* The original has a timeout of its own, and an error that names it. */
	sched_timer_stop(&x->deadline);
	x->phase = ZK_WRITE_READING;
	maybe_plan_again(x);
	return false;
}

void zk_writing_cancel_acl_reads(struct zk_writing *x)
{
	struct list *l;

	while ((l = list_pop_front(&x->acl_reads)) != NULL) {
		zk_query_cancel(
		    &kv_container_of(l, struct new_parent, link)->query);
	}
}
