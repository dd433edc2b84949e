/* zk_lock_call.c: sends the requests of a lock in rounds: several together, and
 * one function that handles the answers when all have come.
 *
 *   begin, add ... send --> zk_conn --> each answer into its call --> answered
 *                                  `--- lost: the stage begins again when
 *                                       there is another connection
 */
#include "store/zookeeper/lock/zk_lock.h"

/* How much of a contender's data is kept. It names the holder in an error. */
#define DATA_SHOWN ((size_t)256)

void zk_lock_forget(struct zk_locking *k)
{
	size_t i;

	for (i = 0; i < k->n_calls; i++) {
		zk_call_forget(&k->calls[i].call);
		jute_out_free(&k->calls[i].call.frame);
	}
	k->n_calls = k->pending = 0;
	k->answered = NULL;
}

void zk_lock_begin(struct zk_locking *k, void (*answered)(struct zk_locking *k))
{
	PRE(k->pending == 0);
	zk_lock_forget(k);
	k->lost = k->server_unfit = false;
	kv_err_clear(&k->fault);
	arena_reset(&k->scratch);
	k->answered = answered;
}

static void no_memory(struct zk_locking *k)
{
	(void)kv_fail(&k->fault, KV_NO_MEMORY,
		      "zookeeper: no memory for a lock");
}

/* ---- answers ------------------------------------------------------------- */

/* Reads the reply to a multi. When it failed, c->error is the error of the part
 * that was the reason. */
static void take_results(struct zk_lock_call *c, struct jute_in *in)
{
	struct zk_created ignored;
	struct zk_stat stat;
	int op, error;

	while (zk_get_multi_result(in, &op, &error)) {
		if (error != ZK_OK && error != ZK_ROLLED_BACK &&
		    c->error == ZK_OK) {
			c->error = c->k->stage == ZK_LOCK_TAKING
				       ? zk_error_of_ephemeral(error)
				       : error;
		}
		if (op == ZK_OP_CREATE || op == ZK_OP_CREATE2) {
			zk_get_created(in, op, &ignored);
		} else if (op == ZK_OP_SET_DATA) {
			zk_get_stat(in, &stat);
		}
	}
}

static void take_body(struct zk_lock_call *c, struct jute_in *in)
{
	struct arena *a = &c->k->scratch;
	struct zk_reply r = {0};

	if (c->call.op == ZK_OP_MULTI) {
		take_results(c, in);
	} else if (zk_get_reply(in, c->call.op, false, &r)) {
		c->stat = r.data.stat;
		c->null = r.data.null;
		if (c->call.op == ZK_OP_GET_DATA) {
			r.data.data.n = KV_MIN(r.data.data.n, DATA_SHOWN);
			c->data = slice_dup(a, r.data.data);
		} else if (c->call.op == ZK_OP_GET_ACL) {
			c->data = slice_dup(a, r.raw);
			if (c->data.p == NULL) {
				no_memory(c->k);
			}
		} else if (r.n_names > 0) {
			c->names = zk_copy_names(&r, a);
			c->n_names = c->names == NULL ? 0 : r.n_names;
			if (c->names == NULL) {
				no_memory(c->k);
			}
		}
	}
	if (in->failed) {
		(void)kv_fail(&c->k->fault, KV_BROKEN,
			      "zookeeper: an answer to a lock was not "
			      "understood");
	}
}

static void all_answered(struct zk_locking *k)
{
	if (k->lost) {
		return; /* down_cb follows */
	}
	if (k->server_unfit) {
		zk_lasting_session_next_server(&k->session);
		zk_lock_down(k);
	} else if (k->fault.status != KV_OK) {
		k->result = k->fault;
		zk_lock_refuse(k);
	} else {
		k->answered(k);
	}
}

static void answer_cb(struct zk_call *call)
{
	struct zk_lock_call *c =
	    kv_container_of(call, struct zk_lock_call, call);
	struct zk_locking *k = c->k;

	k->pending--;
	c->error = call->error;
	if (call->err.status == KV_NO_MEMORY) {
		k->fault = call->err;
	} else if (call->err.status != KV_OK) {
		k->lost = true;
	} else if (zk_error_is_of_server(call->error)) {
		char text[32];

		k->server_unfit = true;
		(void)kv_fail(&k->conn_err, KV_NOT_REACHABLE,
			      "zookeeper: a lock: %s",
			      zk_error_text(call->error, text, sizeof text));
	} else if (call->error == ZK_OK) {
		take_body(c, &call->body);
	}
	if (k->pending == 0) {
		all_answered(k);
	}
}

/* ---- requests ------------------------------------------------------------ */

struct jute_out *zk_lock_add(struct zk_locking *k, enum zk_op op)
{
	struct zk_lock_call *c = &k->calls[k->n_calls++];

	PRE(k->n_calls <= k->cap_calls);
	*c = (struct zk_lock_call){.k = k, .call.done = answer_cb};
	zk_call_begin(&c->call, op);
	return &c->call.frame;
}

void zk_lock_add_path(struct zk_locking *k, enum zk_op op, struct slice path)
{
	zk_put_path(zk_lock_add(k, op), path);
}

void zk_lock_add_read(struct zk_locking *k, enum zk_op op, struct slice path,
		      bool watch)
{
	zk_put_path_watch(zk_lock_add(k, op), path, watch);
}

void zk_lock_send(struct zk_locking *k)
{
	size_t i;

	PRE(k->session.up && k->n_calls > 0);
	if (k->fault.status != KV_OK) {
		k->result = k->fault;
		zk_lock_refuse(k);
		return;
	}
	k->asked_ms = sched_now(k->session.sched);
	k->pending = k->n_calls;
	for (i = 0; i < k->n_calls; i++) {
		zk_call_start(k->session.conn, &k->calls[i].call);
	}
}

/* ---- paths and names ----------------------------------------------------- */

struct slice zk_lock_path(struct zk_locking *k, struct slice name)
{
	size_t n = k->parent.n + 1 + name.n;
	uint8_t *p;

	if (name.n == 0) {
		return k->parent;
	}
	p = arena_alloc(&k->scratch, n);
	if (p == NULL) {
		no_memory(k);
		return k->parent; /* zk_lock_send will fail */
	}
	memcpy(p, k->parent.p, k->parent.n);
	p[k->parent.n] = '/';
	memcpy(p + k->parent.n + 1, name.p, name.n);
	return slice_of(p, n);
}

size_t zk_lock_depth(const struct zk_locking *k)
{
	size_t i, n = 0;

	for (i = 0; i < k->parent.n; i++) {
		n += k->parent.p[i] == '/';
	}
	return n;
}

struct slice zk_lock_ancestor(const struct zk_locking *k, size_t n)
{
	size_t i;

	PRE(n > 0);
	for (i = 1; i < k->parent.n; i++) {
		if (k->parent.p[i] == '/' && --n == 0) {
			break;
		}
	}
	return slice_of(k->parent.p, i);
}

void zk_lock_contenders(const struct zk_locking *k, size_t i,
			struct zk_contenders *out)
{
	zk_contenders_read(k->calls[i].names, k->calls[i].n_names,
			   slice_str(k->stem), slice_str(k->bound), out);
}

bool zk_lock_owns(const struct zk_locking *k, const struct zk_lock_call *c)
{
	return c->error == ZK_OK && c->stat.ephemeral_owner != 0 &&
	       c->stat.ephemeral_owner == k->session.ident.session;
}

void zk_lock_copy_name(char to[ZK_CONTENDER_MAX], struct slice name)
{
	PRE(name.n < ZK_CONTENDER_MAX);
	if (name.n > 0) {
		memcpy(to, name.p, name.n);
	}
	to[name.n] = '\0';
}
