/* client_lock.c: locks for callers that wait. The store renews a lock on the
 * loop thread, and tells there when it is lost. */
#include "store/client/client_int.h"

struct kv_lock {
	struct loop_call call;
	struct kv_client *c;
	char *key;
	struct store_lock_req req;
	atomic_bool held;
};

static void lost(void *ctx, const struct kv_err *why)
{
	struct kv_lock *l = ctx;

	(void)why;
	atomic_store(&l->held, false);
}

static void lock_done(struct store_lock_req *req)
{
	struct kv_lock *l = req->data;

	if (req->err.status == KV_OK) {
		atomic_store(&l->held, true);
	}
	loop_call_end(&l->call);
}

static void lock_begin(struct loop_call *call)
{
	struct kv_lock *l = kv_container_of(call, struct kv_lock, call);

	if (l->c->store == NULL) {
		(void)client_fail_closed(&l->req.err);
		loop_call_end(call);
	} else if (store_lock(l->c->store, &l->req) != KV_OK) {
		loop_call_end(call);
	}
}

static void free_lock(struct kv_lock *l)
{
	client_release(l->c);
	kv_free(l->key);
	kv_free(l);
}

static int take(struct kv_client *c, const char *key, bool at_key,
		struct slice value, uint32_t wait_ms, struct kv_lock **out,
		struct kv_err *err)
{
	struct kv_lock *l = kv_calloc(1, sizeof *l);
	int rv;

	*out = NULL;
	if (l != NULL) {
		l->key = kv_strdup(key);
	}
	if (l == NULL || l->key == NULL) {
		kv_free(l);
		return kv_fail_tagged(err, KV_NO_MEMORY, KV_TAG_NAMES_KEY,
				      "lock %s: no memory", key);
	}
	client_retain(c);
	l->c = c;
	l->req = (struct store_lock_req){
	    .key = slice_str(l->key),
	    .value = value,
	    .at_key = at_key,
	    .try_only = wait_ms == 0,
	    .wait_ms = wait_ms == KV_FOREVER ? 0 : wait_ms,
	    .lost = lost,
	    .lost_ctx = l,
	    .cb = lock_done,
	    .data = l};
	atomic_init(&l->held, false);
	l->call.begin = lock_begin;
	loop_thread_call(c->thread, &l->call);
	rv = client_result(&l->req.err, err);
	if (rv != KV_OK) {
		free_lock(l);
		return rv;
	}
	*out = l;
	return KV_OK;
}

int kv_lock(struct kv_client *c, const char *key, uint32_t wait_ms,
	    struct kv_lock **out, struct kv_err *err)
{
	return take(c, key, false, slice_of(NULL, 0), wait_ms, out, err);
}

int kv_lock_at_key(struct kv_client *c, const char *key, const void *value,
		   size_t size, uint32_t wait_ms, struct kv_lock **out,
		   struct kv_err *err)
{
	return take(c, key, true, slice_of(value, size), wait_ms, out, err);
}

bool kv_lock_is_held(const struct kv_lock *l)
{
	return atomic_load(&l->held) && !atomic_load(&l->c->closed);
}

int kv_lock_put(struct kv_lock *l, const char *key, const void *value,
		size_t size, struct kv_err *err)
{
	return client_put(l->c, &l->c->store, key, slice_of(value, size),
			  &(struct store_single){.lock_key = slice_str(l->key),
						 .lock_token = l->req.token},
			  err);
}

static void unlock_done(struct store_lock_req *req)
{
	struct kv_lock *l = req->data;

	loop_call_end(&l->call);
}

static void unlock_begin(struct loop_call *call)
{
	struct kv_lock *l = kv_container_of(call, struct kv_lock, call);
	uint64_t token = l->req.token;

	l->req = (struct store_lock_req){.key = slice_str(l->key),
					 .token = token,
					 .cb = unlock_done,
					 .data = l};
	/* Closing the store has released it. */
	if (l->c->store == NULL ||
	    store_unlock(l->c->store, &l->req) != KV_OK) {
		loop_call_end(call);
	}
}

int kv_unlock(struct kv_lock *l, struct kv_err *err)
{
	int rv;

	l->call.begin = unlock_begin;
	loop_thread_call(l->c->thread, &l->call);
	rv = client_result(&l->req.err, err);
	free_lock(l);
	return rv;
}
