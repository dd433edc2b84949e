/* client.c: the calls of store.h, made on the loop thread while the caller
 * waits. Watches, locks and leases are in client_watch.c, client_lock.c and
 * client_lease.c.
 *
 *   kv_get --> loop_thread_call --> store_get ... callback --> loop_call_end
 */
#include "store/client/client_int.h"

#include "store/backends.h"

/* ---- opening and closing ------------------------------------------------- */

struct open_call {
	struct loop_call call;
	struct kv_client *c;
	struct kv_err err;
};

static void open_begin(struct loop_call *call)
{
	struct open_call *o = kv_container_of(call, struct open_call, call);
	struct kv_client *c = o->c;

	if (store_register_all(&c->registry, &o->err) == KV_OK) {
		o->err.status =
		    store_open(&c->registry, loop_thread_sched(c->thread),
			       c->uri, STORE_CREATE, &c->store, &o->err);
	}
	loop_call_end(call);
}

struct close_call {
	struct loop_call call;
	struct kv_client *c;
	struct store *store;
};

static void store_gone(void *ctx)
{
	struct close_call *o = ctx;

	store_registry_free(&o->c->registry);
	loop_call_end(&o->call);
}

/* Closes the stores of the leases, one after the other, and then the client's.
 */
static void close_next(void *ctx)
{
	struct close_call *o = ctx;

	if (!list_empty(&o->c->leases)) {
		client_close_lease(o->c, close_next, o);
	} else if (o->store == NULL) {
		store_gone(o);
	} else {
		store_close(o->store, store_gone, o);
	}
}

static void close_begin(struct loop_call *call)
{
	struct close_call *o = kv_container_of(call, struct close_call, call);

	o->store = o->c->store;
	o->c->store = NULL;
	close_next(o);
}

void client_retain(struct kv_client *c)
{
	(void)atomic_fetch_add(&c->refs, 1);
}

void client_release(struct kv_client *c)
{
	if (atomic_fetch_sub(&c->refs, 1) == 1) {
		loop_thread_close(c->thread);
		kv_free(c->uri);
		kv_free(c);
	}
}

void kv_close(struct kv_client *c)
{
	struct close_call o = {.call = {.begin = close_begin}, .c = c};

	if (c == NULL) {
		return;
	}
	atomic_store(&c->closed, true);
	loop_thread_call(c->thread, &o.call);
	client_release(c);
}

int client_fail_closed(struct kv_err *err)
{
	return kv_fail(err, KV_CANCELED, "the client was closed");
}

int client_result(const struct kv_err *from, struct kv_err *err)
{
	int status = from->status;

	if (err != NULL && err != from) {
		*err = *from;
	}
	return status;
}

int kv_open(const char *uri, struct kv_client **out, struct kv_err *err)
{
	struct kv_client *c = kv_calloc(1, sizeof *c);
	struct open_call o = {.call = {.begin = open_begin}, .c = c};

	*out = NULL;
	if (c != NULL) {
		atomic_init(&c->refs, 1);
		atomic_init(&c->closed, false);
		list_init(&c->leases);
		c->uri = kv_strdup(uri);
		c->thread = c->uri == NULL ? NULL : loop_thread_open();
	}
	if (c == NULL || c->thread == NULL) {
		kv_free(c == NULL ? NULL : c->uri);
		kv_free(c);
		return kv_fail(err, KV_NO_MEMORY,
			       "no memory, files or threads for a store");
	}
	loop_thread_call(c->thread, &o.call);
	if (o.err.status != KV_OK) {
		kv_close(c);
		return client_result(&o.err, err);
	}
	*out = c;
	return client_result(&o.err, err);
}

/* ---- entries ------------------------------------------------------------- */

void kv_entry_free(struct kv_entry *e)
{
	kv_free(e->key);
	kv_free(e->value);
	memset(e, 0, sizeof *e);
}

bool client_entry(struct kv_entry *e, struct slice key,
		  const struct slice *value)
{
	memset(e, 0, sizeof *e);
	e->key = kv_memdup(key.p, key.n);
	if (value != NULL) {
		e->value = kv_memdup(value->p, value->n);
		e->size = value->n;
	}
	if (e->key == NULL || (value != NULL && e->value == NULL)) {
		kv_entry_free(e);
		return false;
	}
	return true;
}

static bool entry_of_pair(struct kv_entry *e, const struct store_pair *p)
{
	if (!client_entry(e, p->key, p->unreadable ? NULL : &p->value)) {
		return false;
	}
	e->index = p->index;
	e->version = p->version;
	return true;
}

/* ---- calls about one key ------------------------------------------------- */

struct single_call {
	struct loop_call call;
	struct store **store; /* that of the client, or of a lease */
	int (*send)(struct store *st, struct store_single *req);
	struct store_single req;
	struct store_pair previous;
};

static void single_done(struct store_single *req)
{
	struct single_call *o = req->data;

	loop_call_end(&o->call);
}

static void single_begin(struct loop_call *call)
{
	struct single_call *o = kv_container_of(call, struct single_call, call);

	o->req.cb = single_done;
	o->req.data = o;
	if (*o->store == NULL) {
		(void)client_fail_closed(&o->req.err);
		loop_call_end(call);
	} else if (o->send(*o->store, &o->req) != KV_OK) {
		loop_call_end(call);
	}
}

/* Sends o->req and waits for its result. The caller frees the result. */
static int single(struct single_call *o, struct kv_client *c, const char *key,
		  int (*send)(struct store *st, struct store_single *req),
		  struct kv_err *err)
{
	o->call.begin = single_begin;
	o->store = o->store != NULL ? o->store : &c->store;
	o->send = send;
	o->req.key = slice_str(key);
	loop_thread_call(c->thread, &o->call);
	return client_result(&o->req.err, err);
}

int kv_get(struct kv_client *c, const char *key, struct kv_entry *out,
	   struct kv_err *err)
{
	struct single_call o = {0};
	int rv = single(&o, c, key, store_get, err);

	memset(out, 0, sizeof *out);
	if (rv == KV_OK && !entry_of_pair(out, &o.req.pair)) {
		rv = kv_fail(err, KV_NO_MEMORY, "get: no memory");
	}
	store_single_free(&o.req);
	return rv;
}

int kv_exists(struct kv_client *c, const char *key, bool *found,
	      struct kv_err *err)
{
	struct single_call o = {0};
	int rv = single(&o, c, key, store_exists, err);

	*found = rv == KV_OK && o.req.found;
	store_single_free(&o.req);
	return rv;
}

static int put(struct single_call *o, struct kv_client *c, const char *key,
	       const void *value, size_t size,
	       int (*send)(struct store *st, struct store_single *req),
	       struct kv_err *err)
{
	int rv;

	o->req.value = slice_of(value, size);
	rv = single(o, c, key, send, err);
	store_single_free(&o->req);
	return rv;
}

int kv_put(struct kv_client *c, const char *key, const void *value, size_t size,
	   struct kv_err *err)
{
	struct single_call o = {0};

	return put(&o, c, key, value, size, store_put, err);
}

int client_put(struct kv_client *c, struct store **store, const char *key,
	       struct slice value, const struct store_single *how,
	       struct kv_err *err)
{
	struct single_call o = {.store = store, .req = *how};

	return put(&o, c, key, value.p, value.n, store_put, err);
}

int kv_create(struct kv_client *c, const char *key, const void *value,
	      size_t size, struct kv_err *err)
{
	struct single_call o = {0};

	return put(&o, c, key, value, size, store_atomic_put, err);
}

/* Makes the call hold only if the key is still as it was when `last` was read.
 */
static void expect(struct single_call *o, const struct kv_entry *last)
{
	o->previous = (struct store_pair){.key = slice_str(last->key),
					  .index = last->index,
					  .version = last->version};
	o->req.previous = &o->previous;
}

int kv_replace(struct kv_client *c, const struct kv_entry *last,
	       const void *value, size_t size, struct kv_err *err)
{
	struct single_call o = {0};

	expect(&o, last);
	return put(&o, c, last->key, value, size, store_atomic_put, err);
}

int kv_remove(struct kv_client *c, const struct kv_entry *last,
	      struct kv_err *err)
{
	struct single_call o = {0};
	int rv;

	expect(&o, last);
	rv = single(&o, c, last->key, store_atomic_delete, err);
	store_single_free(&o.req);
	return rv;
}

static int remove_keys(struct kv_client *c, const char *key, bool recursive,
		       uint64_t *n, struct kv_err *err)
{
	struct single_call o = {.req = {.recursive = recursive}};
	int rv = single(&o, c, key, store_delete, err);

	if (n != NULL) {
		*n = o.req.deleted;
	}
	store_single_free(&o.req);
	return rv;
}

int kv_delete(struct kv_client *c, const char *key, struct kv_err *err)
{
	return remove_keys(c, key, false, NULL, err);
}

int kv_delete_tree(struct kv_client *c, const char *dir, uint64_t *n,
		   struct kv_err *err)
{
	return remove_keys(c, dir, true, n, err);
}

/* ---- lists --------------------------------------------------------------- */

struct scan_call {
	struct loop_call call;
	struct kv_client *c;
	struct store_scan req;
};

static void scan_done(struct store_scan *req)
{
	struct scan_call *o = req->data;

	loop_call_end(&o->call);
}

static void scan_begin(struct loop_call *call)
{
	struct scan_call *o = kv_container_of(call, struct scan_call, call);

	o->req.cb = scan_done;
	o->req.data = o;
	if (o->c->store == NULL) {
		(void)client_fail_closed(&o->req.err);
		loop_call_end(call);
	} else if (store_scan(o->c->store, &o->req) != KV_OK) {
		loop_call_end(call);
	}
}

void kv_list_free(struct kv_entries *l)
{
	for (size_t i = 0; i < l->n; i++) {
		kv_entry_free(&l->list[i]);
	}
	kv_free(l->list);
	memset(l, 0, sizeof *l);
}

static bool add_page(struct kv_entries *l, size_t *cap,
		     const struct store_page *page)
{
	void *list = l->list;
	bool ok = kv_grow(&list, cap, l->n + page->n, sizeof *l->list);

	l->list = list;
	for (size_t i = 0; ok && i < page->n; i++) {
		ok = entry_of_pair(&l->list[l->n], &page->pairs[i]);
		l->n += ok ? 1 : 0;
	}
	return ok;
}

int kv_list(struct kv_client *c, const char *dir, struct kv_entries *out,
	    struct kv_err *err)
{
	size_t cap = 0;
	bool more = true;
	int rv = KV_OK;

	memset(out, 0, sizeof *out);
	client_retain(c);
	while (rv == KV_OK && more) {
		struct scan_call o = {.call = {.begin = scan_begin},
				      .c = c,
				      .req = {.dir = slice_str(dir)}};

		if (out->n > 0) {
			o.req.after = slice_str(out->list[out->n - 1].key);
		}
		loop_thread_call(c->thread, &o.call);
		rv = client_result(&o.req.err, err);
		more = rv == KV_OK && o.req.page->more;
		if (rv == KV_OK && !add_page(out, &cap, o.req.page)) {
			rv = kv_fail(err, KV_NO_MEMORY, "list: no memory");
		}
		store_page_free(o.req.page);
	}
	client_release(c);
	if (rv != KV_OK) {
		kv_list_free(out);
	}
	return rv;
}
