/* consul_lock.c: locks. Each client that takes a lock has a session and a
 * contender key of its own.
 *
 *   app/l                  the lock's key; only written with at_key
 *   app/l/_lock/<session>  a contender key: attached to the session in its
 *                          name. Other keys below _lock/ are ignored
 *
 *   read _lock/ ----- has a contender -----> another client has the lock
 *       | has none                                 ^
 *       v                                          |
 *   create a session                         destroy the session
 *       |                                          ^
 *       v                                          |
 *   put our key and read _lock/ -- has another contender
 *       | has only ours
 *       v
 *   we have the lock
 *
 * The contender key is put and _lock/ is read in one transaction. If two
 * clients do that at the same time, the later one sees both contender keys.
 * With at_key, the value is therefore written only afterwards, in a separate
 * transaction.
 *
 * To seize the lock, that transaction first deletes all keys below _lock/.
 *
 * Unlocking deletes the contender key, then destroys the session. With at_key
 * it only destroys the session, which deletes both keys and never another
 * client's.
 *
 * The token is the index at which the contender key was put. Tokens grow, and a
 * write that relies on the lock checks that the contender key still has that
 * index.
 *
 * The owner counts the TTL from the time when it sent the request. It notices
 * other ways of losing the lock by watching the contender key
 * (store_guard.c). */
#include "store/consul/lock/consul_lock.h"

#include "store/internal/holder.h"

static struct store_lock_req *req_of(const struct session_call *l)
{
	return kv_container_of(l->req, struct store_lock_req, req);
}

static int no_memory(struct store_lock_req *req)
{
	return kv_fail(&req->err, KV_NO_MEMORY, "consul: no memory for a lock");
}

/* ---- taking -------------------------------------------------------------- */

/* Ends the request. If its error is set, the session is destroyed. */
static void lock_end(struct session_call *l)
{
	struct store_lock_req *req = req_of(l);

	if (req->err.status != KV_OK && l->session[0] != '\0') {
		session_destroy(l->c, l->session);
		req->token = 0;
	}
	session_call_end(l);
}

static void lock_acquired(struct session_call *l)
{
	struct store_lock_req *req = req_of(l);
	struct store_hold *h;

	h = store_lock_add(l->c->st, req, l->session, l->ttl_ms, l->sent_ms);
	if (h == NULL) {
		(void)no_memory(req);
	} else {
		memcpy(h->session, l->session, sizeof l->session);
	}
	lock_end(l);
}

/* Is it a contender key: a key that is attached to the session in its name? */
static bool is_contender(const struct session_call *l,
			 const struct txn_entry *e)
{
	return e->session.n > 0 && slice_starts(e->key, l->dir) &&
	       slice_eq(slice_of(e->key.p + l->dir.n, e->key.n - l->dir.n),
			e->session);
}

/* Returns the first contender key of another session, or NULL. */
static const struct txn_entry *find_other(const struct session_call *l,
					  const struct txn_answer *in)
{
	for (size_t i = 0; i < in->n_entries; i++) {
		const struct txn_entry *e = &in->entries[i];

		if (is_contender(l, e) &&
		    !slice_eq(e->session, slice_str(l->session))) {
			return e;
		}
	}
	return NULL;
}

/* Reads the transaction's answer. KV_OK: nobody else has the lock. An operation
 * that fails with `expected` is left to the caller. */
static int check_txn(struct session_call *l, struct txn_answer *in,
		     bool (*expected)(const struct txn_error *e))
{
	struct http_call *call = &l->call;
	struct store_lock_req *req = req_of(l);
	const struct txn_entry *other;
	char text[SLICE_PRINT_MAX];

	if (call->err.status != KV_OK ||
	    (call->code != 409 && http_check(call, false) != KV_OK)) {
		req->err = call->err;
		return req->err.status;
	}
	if (txn_parse(&l->arena, slice_of(call->reply.p, call->reply.n), in,
		      &req->err) != KV_OK) {
		return req->err.status;
	}
	if (in->n_errors > 0 &&
	    (expected == NULL || !expected(&in->errors[0]))) {
		return kv_fail_tagged(
		    &req->err,
		    in->errors[0].trouble == TXN_DENIED ? KV_DENIED
							: KV_NOT_REACHABLE,
		    in->errors[0].trouble == TXN_DENIED ? KV_TAG_RIGHTS : 0,
		    "consul: %s",
		    slice_print(in->errors[0].text, text, sizeof text));
	}
	other = find_other(l, in);
	if (other == NULL) {
		return KV_OK;
	}
	store_lock_note_holder(req, other->session, other->index);
	return store_lock_taken(req, other->value);
}

/* Sends a transaction of one or two operations. That which puts our contender
 * key makes room for it if the lock is seized. */
static void start_txn(struct session_call *l, const struct txn_op *first,
		      const struct txn_op *last,
		      void (*done)(struct http_call *call))
{
	txn_begin(&l->call.body);
	if (l->seizing) {
		txn_add(&l->call.body,
			&(struct txn_op){.verb = "delete-tree", .key = l->dir});
	}
	if (first != NULL) {
		txn_add(&l->call.body, first);
	}
	txn_add(&l->call.body, last);
	txn_end(&l->call.body);
	consul_txn_path(l->c, &l->call.path,
			first != NULL ? CONSUL_WRITE : CONSUL_CONSISTENT);
	session_send(l, first != NULL, done);
}

static bool is_not_absent(const struct txn_error *e)
{
	return e->op == 0 && e->trouble != TXN_DENIED;
}

static void on_value_put(struct http_call *call)
{
	struct session_call *l = call->ctx;
	struct txn_answer in = {0};

	if (check_txn(l, &in, is_not_absent) != KV_OK) {
		lock_end(l);
	} else if (in.n_errors > 0) {
		/* The key has appeared since it was read. The next try finds
		 * out whose it is. */
		(void)store_lock_taken(req_of(l), slice_of(NULL, 0));
		lock_end(l);
	} else {
		lock_acquired(l);
	}
}

static void put_value(struct session_call *l)
{
	start_txn(l, &(struct txn_op){.verb = "check-not-exists", .key = l->at},
		  &(struct txn_op){.verb = "lock",
				   .key = l->at,
				   .has_value = true,
				   .value = req_of(l)->value,
				   .session = l->session},
		  on_value_put);
}

/* The first entry is our contender key, and the others are the keys below
 * _lock/. They must include our contender key. If they do not, the token may
 * not read there, and Consul may have left out another client's contender key,
 * too. */
static void on_locked(struct http_call *call)
{
	struct session_call *l = call->ctx;
	struct txn_answer in = {0};
	bool seen = false;

	if (check_txn(l, &in, NULL) != KV_OK) {
		lock_end(l);
		return;
	}
	for (size_t i = 1; i < in.n_entries; i++) {
		seen |= slice_eq(in.entries[i].key, l->key);
	}
	if (seen) {
		req_of(l)->token = in.entries[0].index;
		if (req_of(l)->at_key) {
			put_value(l);
		} else {
			lock_acquired(l);
		}
		return;
	}
	(void)kv_fail_tagged(&req_of(l)->err, KV_DENIED, KV_TAG_RIGHTS,
			     "consul: the token may not read the keys below it "
			     "(key_prefix, policy read)");
	lock_end(l);
}

static void start_lock(struct session_call *l)
{
	size_t n = l->dir.n;
	uint8_t *key = arena_alloc(&l->arena, n + CONSUL_SESSION);
	struct txn_op op = {.verb = "lock",
			    .has_value = true,
			    .value = req_of(l)->value,
			    .session = l->session};

	l->granting = false;
	if (key == NULL) {
		(void)no_memory(req_of(l));
		lock_end(l);
		return;
	}
	memcpy(key, l->dir.p, n);
	memcpy(key + n, l->session, CONSUL_SESSION);
	l->key = op.key = slice_of(key, n + CONSUL_SESSION);
	start_txn(l, &op, &(struct txn_op){.verb = "get-tree", .key = l->dir},
		  on_locked);
}

static void on_created(struct http_call *call)
{
	struct session_call *l = call->ctx;
	struct consul_grant grant;

	if (session_take_grant(l, &grant, &req_of(l)->err) == KV_OK) {
		start_lock(l);
	} else {
		lock_end(l);
	}
}

static void create_session(struct session_call *l)
{
	const struct store_lock_req *req = req_of(l);

	session_create(l, req->fenced ? req->ttl_ms / 2 : req->ttl_ms,
		       on_created);
	l->ttl_ms = KV_MIN(KV_MAX(l->ttl_ms, req->fenced ? req->ttl_ms : 0),
			   2 * l->ttl_ms);
}

static bool is_missing(const struct txn_error *e)
{
	return e->trouble == TXN_MISSING;
}

/* If the lock's key is attached to a session, the lock counts as taken: the key
 * may be left from a broken lock whose session is about to end. */
static void on_key_read(struct http_call *call)
{
	struct session_call *l = call->ctx;
	struct txn_answer in = {0};

	if (check_txn(l, &in, is_missing) != KV_OK) {
		lock_end(l);
	} else if (in.n_entries == 0) {
		create_session(l);
	} else if (in.entries[0].session.n > 0) {
		(void)store_lock_taken(req_of(l), in.entries[0].value);
		lock_end(l);
	} else {
		(void)store_lock_occupied(req_of(l));
		lock_end(l);
	}
}

static void on_contenders_read(struct http_call *call)
{
	struct session_call *l = call->ctx;
	struct txn_answer in = {0};

	if (check_txn(l, &in, NULL) != KV_OK) {
		lock_end(l);
	} else if (req_of(l)->at_key) {
		start_txn(l, NULL,
			  &(struct txn_op){.verb = "get", .key = l->at},
			  on_key_read);
	} else {
		create_session(l);
	}
}

int consul_lock(struct store *st, struct store_lock_req *req)
{
	struct session_call *l = session_call_new(consul_of(st), &req->req, "");
	struct slice dir;

	if (l == NULL) {
		return no_memory(req);
	}
	dir = store_lock_dir(st, &l->arena, req->key);
	l->dir = dir.p == NULL ? dir : consul_stored_dir(l->c, &l->arena, dir);
	l->at = consul_stored(l->c, &l->arena, req->key);
	if (l->dir.p == NULL || l->at.p == NULL) {
		session_call_free(l);
		return no_memory(req);
	}
	l->granting = true;
	l->seizing = req->seize;
	if (l->seizing) {
		create_session(l);
	} else {
		start_txn(l, NULL,
			  &(struct txn_op){.verb = "get-tree", .key = l->dir},
			  on_contenders_read);
	}
	return KV_OK;
}

/* ---- unlocking ----------------------------------------------------------- */

static void on_unlocked(struct http_call *call)
{
	struct session_call *l = call->ctx;

	/* 409: the session does not have the key any more. */
	if (l->req != NULL &&
	    !(call->err.status == KV_OK && call->code == 409) &&
	    http_check(call, false) != KV_OK) {
		req_of(l)->err = call->err;
	}
	session_destroy(l->c, l->session);
	session_call_end(l);
}

/* `req`: the request that waits, or NULL. False: memory is out. */
static bool start_unlock(struct consul *c, struct store_req *req,
			 const struct store_hold *h)
{
	struct session_call *l = session_call_new(c, req, h->session);

	if (l == NULL) {
		return false;
	}
	if (h->at_key) {
		session_put(l, "destroy/", on_unlocked);
		return true;
	}
	l->key = consul_stored(c, &l->arena, h->record);
	if (l->key.p == NULL) {
		session_call_free(l);
		return false;
	}
	/* This deletes the contender key only if the session still has it. */
	start_txn(l,
		  &(struct txn_op){
		      .verb = "unlock", .key = l->key, .session = l->session},
		  &(struct txn_op){.verb = "delete", .key = l->key},
		  on_unlocked);
	return true;
}

int consul_unlock(struct store *st, struct store_lock_req *req)
{
	return start_unlock(consul_of(st), &req->req, req->hold)
		   ? KV_OK
		   : no_memory(req);
}

void consul_lock_cancel(struct store_lock_req *req)
{
	struct session_call *l = req->req.impl;

	(void)kv_fail(&req->err,
		      l->call.sent && !l->granting ? KV_UNKNOWN_OUTCOME
						   : KV_CANCELED,
		      "consul: lock canceled");
	lock_end(l);
}

void consul_lock_close(struct consul *c, void (*closed)(struct consul *c))
{
	struct list *all = &c->st->holds;

	for (struct list *i = all->next; i != all; i = i->next) {
		const struct store_hold *h =
		    kv_container_of(i, struct store_hold, link);

		if (h->at_key) {
			session_destroy(c, h->session);
		} else {
			(void)start_unlock(c, NULL, h);
		}
	}
	c->locks_closed = closed;
	session_calls_close(c);
}
