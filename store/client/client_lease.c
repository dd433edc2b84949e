/* client_lease.c: keys that go by themselves, for callers that wait. A store
 * object has one lease, so each lease here has a store object of its own.
 *
 *   kv_lease      opens the store and gives it a lease, which it renews
 *   kv_lease_put  puts a leased key there
 *   kv_lease_end  ends the lease and closes the store
 *   kv_put_ttl    the first two, then closes the store: nobody renews the lease
 */
#include "store/client/client_int.h"

struct kv_lease {
	struct loop_call call;
	struct kv_client *c;
	struct list link; /* in c->leases while the store is open */
	struct store *store;
	struct store_lease_req req;
	atomic_bool held;
};

/* ---- getting one --------------------------------------------------------- */

static void lost(void *ctx, const struct kv_err *why)
{
	struct kv_lease *l = ctx;

	(void)why;
	atomic_store(&l->held, false);
}

static void lease_done(struct store_lease_req *req)
{
	struct kv_lease *l = req->data;

	loop_call_end(&l->call);
}

static void lease_begin(struct loop_call *call)
{
	struct kv_lease *l = kv_container_of(call, struct kv_lease, call);
	struct kv_client *c = l->c;
	struct store *st = c->store;

	if (st == NULL) {
		(void)client_fail_closed(&l->req.err);
	} else if (!store_capabilities(st)->leases) {
		(void)!store_lease(st, &l->req); /* says so */
	} else if (store_open(&c->registry, loop_thread_sched(c->thread),
			      c->uri, 0, &l->store, &l->req.err) == KV_OK) {
		list_push_back(&c->leases, &l->link);
		if (store_lease(l->store, &l->req) == KV_OK) {
			return;
		}
	}
	loop_call_end(call);
}

/* ---- closing the store --------------------------------------------------- */

static void close_store(struct kv_lease *l, void (*closed)(void *ctx),
			void *ctx)
{
	struct store *st = l->store;

	l->store = NULL;
	list_remove(&l->link);
	store_close(st, closed, ctx);
}

static void store_gone(void *ctx)
{
	loop_call_end(ctx);
}

static void close_begin(struct loop_call *call)
{
	struct kv_lease *l = kv_container_of(call, struct kv_lease, call);

	if (l->store == NULL) {
		loop_call_end(call);
	} else {
		close_store(l, store_gone, call);
	}
}

/* A lease that has not ended is left to its time. */
static void free_lease(struct kv_lease *l)
{
	l->call.begin = close_begin;
	loop_thread_call(l->c->thread, &l->call);
	client_release(l->c);
	kv_free(l);
}

void client_close_lease(struct kv_client *c, void (*closed)(void *ctx),
			void *ctx)
{
	struct list *first = list_first(&c->leases);

	close_store(kv_container_of(first, struct kv_lease, link), closed, ctx);
}

/* ---- the calls ----------------------------------------------------------- */

int kv_lease(struct kv_client *c, uint32_t ttl_ms, struct kv_lease **out,
	     struct kv_err *err)
{
	struct kv_lease *l = kv_calloc(1, sizeof *l);
	int rv;

	*out = NULL;
	if (l == NULL) {
		return kv_fail(err, KV_NO_MEMORY, "lease: no memory");
	}
	client_retain(c);
	l->c = c;
	l->req = (struct store_lease_req){.ttl_ms = ttl_ms,
					  .lost = lost,
					  .lost_ctx = l,
					  .cb = lease_done,
					  .data = l};
	list_init(&l->link);
	atomic_init(&l->held, true);
	l->call.begin = lease_begin;
	loop_thread_call(c->thread, &l->call);
	rv = client_result(&l->req.err, err);
	if (rv != KV_OK) {
		free_lease(l);
		return rv;
	}
	*out = l;
	return KV_OK;
}

int kv_lease_put(struct kv_lease *l, const char *key, const void *value,
		 size_t size, struct kv_err *err)
{
	return client_put(l->c, &l->store, key, slice_of(value, size),
			  &(struct store_single){.leased = true}, err);
}

bool kv_lease_is_held(const struct kv_lease *l)
{
	return atomic_load(&l->held) && !atomic_load(&l->c->closed);
}

static void end_begin(struct loop_call *call)
{
	struct kv_lease *l = kv_container_of(call, struct kv_lease, call);

	l->req = (struct store_lease_req){.cb = lease_done, .data = l};
	if (l->store == NULL) {
		(void)client_fail_closed(&l->req.err);
		loop_call_end(call);
	} else if (store_lease_end(l->store, &l->req) != KV_OK) {
		loop_call_end(call);
	}
}

int kv_lease_end(struct kv_lease *l, struct kv_err *err)
{
	int rv;

	l->call.begin = end_begin;
	loop_thread_call(l->c->thread, &l->call);
	rv = client_result(&l->req.err, err);
	free_lease(l);
	return rv;
}

int kv_put_ttl(struct kv_client *c, const char *key, const void *value,
	       size_t size, uint32_t ttl_ms, struct kv_err *err)
{
	struct kv_lease *l;
	int rv;

	if (ttl_ms == 0) {
		return kv_fail(err, KV_BAD_ARGUMENT, "put %s: its ttl_ms is 0",
			       key);
	}
	rv = kv_lease(c, ttl_ms, &l, err);
	if (l == NULL) {
		return rv;
	}
	if (l->req.granted_ms < ttl_ms) {
		rv = kv_fail(err, KV_BAD_ARGUMENT,
			     "put %s: the store would delete it after at most "
			     "%u ms, not %u: use kv_lease",
			     key, l->req.granted_ms, ttl_ms);
	} else {
		rv = kv_lease_put(l, key, value, size, err);
	}
	if (rv == KV_OK) {
		free_lease(l);
	} else {
		(void)kv_lease_end(l, NULL);
	}
	return rv;
}
