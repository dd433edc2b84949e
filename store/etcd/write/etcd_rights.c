/* etcd_rights.c: finds out for which of its keys a write was denied.
 *
 *   "permission denied" --> UserGet: our roles --> RoleGet for each one
 *      |--> the user may write something in the tree: the operations that no
 *      |    role allows get KV_DENIED
 *      `--> else the write is denied as a whole
 *
 * etcd refuses a whole transaction for one key, and names none. It gives the
 * same answer to a user who may only read, or was deleted. But every user may
 * read their own roles, and that takes two trips however many keys are denied.
 *
 * The roles never decide what is written: a write is only ever explained after
 * the server has refused it.
 */
#include "store/etcd/write/etcd_txn.h"

#define MAY_READ 1U
#define MAY_WRITE 2U

struct etcd_rights {
	char *user;
	struct slice *keys; /* of the ops and the note, as they are stored */
	uint8_t *granted;   /* for each op: MAY_READ, MAY_WRITE */
	struct etcd_range tree;
	bool writes_in_tree;
	/* The user's roles; NULL: they are being asked for. */
	Etcdserverpb__AuthUserGetResponse *roles;
	size_t n_asked;
};

/* ---- what a role allows -------------------------------------------------- */

/* Is `key` less than the end of the range? */
static bool is_before_end(struct slice key, const struct etcd_range *r)
{
	if (r->end.n == 0) {
		return slice_cmp(key, r->start) <= 0;
	}
	return (r->end.n == 1 && r->end.p[0] == 0) ||
	       slice_cmp(key, r->end) < 0;
}

static void take_permission(struct etcd_rights *r, size_t n_ops,
			    const Etcdserverpb__Permission *p)
{
	const struct etcd_range range = {
	    slice_of(p->key.data, p->key.len),
	    slice_of(p->range_end.data, p->range_end.len)};
	unsigned may =
	    (p->type != ETCDSERVERPB__PERMISSION__TYPE__WRITE ? MAY_READ : 0) |
	    (p->type != ETCDSERVERPB__PERMISSION__TYPE__READ ? MAY_WRITE : 0);

	if ((may & MAY_WRITE) != 0 && is_before_end(range.start, &r->tree) &&
	    is_before_end(r->tree.start, &range)) {
		r->writes_in_tree = true;
	}
	for (size_t i = 0; i < n_ops; i++) {
		if (slice_cmp(r->keys[i], range.start) >= 0 &&
		    is_before_end(r->keys[i], &range)) {
			r->granted[i] |= (uint8_t)may;
		}
	}
}

/* All roles are known: marks the operations that none of them allows. A guard
 * reads its key. */
static void flag_denied(struct etcd_write *w)
{
	const struct etcd_rights *r = w->rights;
	struct store_write *req = w->req;
	char user[SLICE_PRINT_MAX];
	size_t n = 0;

	(void)slice_print(slice_str(r->user), user, sizeof user);
	if (!r->writes_in_tree) {
		(void)kv_fail_tagged(
		    &req->err, KV_DENIED, KV_TAG_RIGHTS,
		    "etcd: permission denied: user %s may not write below this "
		    "prefix: it needs a role with readwrite",
		    user);
		return;
	}
	if (req->note_key.n > 0 && (r->granted[req->n_ops] & MAY_WRITE) == 0) {
		store_note_refused(req, KV_DENIED,
				   "permission denied: the user needs a role "
				   "with readwrite for it");
		return;
	}
	for (size_t i = 0; i < req->n_ops; i++) {
		struct store_op *op = &req->ops[i];
		unsigned needs =
		    MAY_WRITE | (op->guard != STORE_GUARD_NONE ? MAY_READ : 0);

		if ((r->granted[i] & needs) != needs) {
			op->status = KV_DENIED;
			n++;
		}
	}
	if (n > 0) {
		(void)kv_fail_tagged(
		    &req->err, KV_DENIED, KV_TAG_RIGHTS,
		    "etcd: permission denied: user %s has no role "
		    "with readwrite for the key",
		    user);
	}
}

/* ---- asking -------------------------------------------------------------- */

static void answer_cb(struct etcd_call *c);

/* False: memory is out. */
static bool ask(struct etcd_write *w, const char *path,
		const ProtobufCMessage *m)
{
	kv_free(w->call.reply);
	return etcd_call_send(w->e->client, &w->call, path, m, false,
			      answer_cb);
}

static int take_answer(struct etcd_write *w)
{
	struct etcd_rights *r = w->rights;
	struct etcd_call *c = &w->call;
	Etcdserverpb__AuthRoleGetResponse *role;
	int rv;

	if (r->roles == NULL) {
		return etcd_unpack(
		    &etcdserverpb__auth_user_get_response__descriptor,
		    &w->arena, c->reply, c->reply_n, &r->roles, &c->err);
	}
	rv = etcd_unpack(&etcdserverpb__auth_role_get_response__descriptor,
			 &w->arena, c->reply, c->reply_n, &role, &c->err);
	for (size_t i = 0; rv == KV_OK && i < role->n_perm; i++) {
		take_permission(r, etcd_ops_with_note(w->req), role->perm[i]);
	}
	return rv;
}

static void answer_cb(struct etcd_call *c)
{
	struct etcd_write *w = kv_container_of(c, struct etcd_write, call);
	Etcdserverpb__AuthRoleGetRequest m =
	    ETCDSERVERPB__AUTH_ROLE_GET_REQUEST__INIT;
	struct etcd_rights *r = w->rights;

	if (c->err.status != KV_OK || take_answer(w) != KV_OK) {
		/* After a temporary error the write is sent again soon. After
		 * any other error it stays denied as a whole. */
		if (kv_status_class(c->err.status) == KV_CLASS_RETRY) {
			w->req->err = c->err;
		}
	} else if (r->n_asked == r->roles->n_roles) {
		flag_denied(w);
	} else {
		m.role = r->roles->roles[r->n_asked++];
		if (ask(w, "/etcdserverpb.Auth/RoleGet", &m.base)) {
			return;
		}
		(void)kv_fail(&w->req->err, KV_NO_MEMORY,
			      "etcd: no memory to ask for a role");
	}
	etcd_write_end(w);
}

/* The user as whom the server knows us, in the arena; NULL: none is known. */
static char *user_name(struct etcd_write *w)
{
	const struct etcd_client *c = w->e->client;

	if (c->user.text != NULL) {
		return arena_memdup(&w->arena, c->user.text,
				    strlen(c->user.text) + 1);
	}
	return c->servers.tls.cert != NULL
		   ? tls_common_name(c->servers.tls.cert, &w->arena)
		   : NULL;
}

/* NULL: there is no user, or memory is out. */
static struct etcd_rights *new_rights(struct etcd_write *w)
{
	const struct store_write *req = w->req;
	struct arena *a = &w->arena;
	struct etcd_rights *r = arena_alloc(a, sizeof *r);
	size_t n = etcd_ops_with_note(req);

	if (r == NULL) {
		return NULL;
	}
	*r = (struct etcd_rights){.user = user_name(w)};
	r->keys = arena_alloc(a, n * sizeof *r->keys);
	r->granted = arena_alloc(a, n);
	if (r->user == NULL || r->keys == NULL || r->granted == NULL ||
	    !etcd_keys_range(&w->e->keys, a, slice_str(""), slice_str(""),
			     &r->tree)) {
		return NULL;
	}
	for (size_t i = 0; i < n; i++) {
		r->keys[i] = i < req->n_ops ? etcd_keys_store(&w->e->keys, a,
							      req->ops[i].key)
					    : store_note_key(req, a);
		r->granted[i] = 0;
		if (r->keys[i].p == NULL) {
			return NULL;
		}
	}
	return r;
}

bool etcd_rights_ask(struct etcd_write *w)
{
	Etcdserverpb__AuthUserGetRequest m =
	    ETCDSERVERPB__AUTH_USER_GET_REQUEST__INIT;

	if (w->req->err.status != KV_DENIED ||
	    w->call.remedy != ETCD_REMEDY_APART) {
		return false;
	}
	w->rights = new_rights(w);
	if (w->rights == NULL) {
		return false;
	}
	m.name = w->rights->user;
	return ask(w, "/etcdserverpb.Auth/UserGet", &m.base);
}
