/* store.c: opens and closes stores. Their requests are in store_req.c.
 *
 * The phases of store_close():
 *   STORE_WAITING  all requests are canceled; waits until they have ended
 *   STORE_BACKEND  the watches are freed; waits for the backend's close
 *   STORE_GONE     the backend is closed; the store is freed on the next turn
 */
#include "store/internal/backup.h"
#include "store/internal/directories.h"
#include "store/internal/garbled.h"
#include "store/internal/member.h"
#include "store/internal/rights.h"
#include "store/internal/session_limit.h"
#include "store/internal/unreadable.h"
#include "store/watch/hub.h"

/* store_cancel() calls this through st->cancel, so that the files that it calls
 * can cancel their inner requests without depending on each other. */
static void cancel_by_kind(struct store_req *req)
{
	switch (req->kind) {
	case STORE_REQ_SINGLE:
		single_cancel(req);
		break;
	case STORE_REQ_TREE:
		tree_cancel(req);
		break;
	case STORE_REQ_LOCK_WAIT:
		lock_wait_cancel(req);
		break;
	case STORE_REQ_WATCH:
		watch_cancel(req);
		break;
	case STORE_REQ_FENCE:
		fence_cancel(req);
		break;
	case STORE_REQ_POLL:
		poll_cancel(req);
		break;
	default:
		req->store->ops->cancel(req->store, req);
	}
}

/* ---- open ---------------------------------------------------------------- */

static void free_store(struct store *st)
{
	silence_end(st);
	uri_free(st->uri);
	roster_drop(st->roster);
	share_table_drop(st->shares);
	kv_free(st->fence);
	kv_free(st->impl);
	kv_free(st);
}

static int find_backend(const struct store_registry *r, const struct uri *u,
			const struct store_ops **ops, struct kv_err *err)
{
	*ops = registry_find(r, u->scheme);
	return *ops != NULL ? KV_OK : registry_refuse(r, u, err);
}

/* A key in a file never expires, so only a mirror asks whether it was leased.
 */
static bool reports_leases(const struct store_ops *ops, unsigned flags)
{
	bool is_for_mirror =
	    (flags & (STORE_MIRRORS_LEASES | STORE_HELD_IS_LEASED)) != 0;

	return ops->has_leases || (ops->shows_leases && is_for_mirror);
}

/* A store that the backend has not opened yet. On success it owns the URI. */
static struct store *new_store(const struct store_registry *r,
			       const struct store_ops *ops, struct sched *s,
			       struct uri *u, unsigned flags)
{
	struct store *st = kv_calloc(1, sizeof *st);

	if (st == NULL) {
		return NULL;
	}
	st->impl = kv_calloc(1, ops->store_size);
	if (st->impl == NULL) {
		kv_free(st);
		return NULL;
	}
	st->ops = ops;
	st->caps.local_indexes = ops->local_indexes;
	st->cancel = cancel_by_kind;
	st->sched = s;
	st->uri = u;
	st->shares = share_table_hold(r->shares);
	st->flags = flags;
	if (!ops->has_attrs && store_kept(st) == STORE_KEPT_NONE) {
		st->flags &= ~(unsigned)STORE_ATTRS;
	}
	if (!reports_leases(ops, flags)) {
		st->flags &= ~(unsigned)STORE_LEASES;
	}
	list_init(&st->outstanding);
	list_init(&st->watches);
	list_init(&st->hubs);
	st->hub_batches = HUB_BATCHES;
	list_init(&st->holds);
	return st;
}

/* Reads and checks the URI, and makes the store object. Does not call the
 * backend. */
static int make_store(const struct store_registry *r, struct sched *s,
		      const char *uri_text, unsigned flags, struct store **out,
		      struct kv_err *err)
{
	const struct store_ops *ops;
	struct uri *u;
	int rv = uri_parse(uri_text, &u, err);

	if (rv != KV_OK) {
		return rv;
	}
	rv = find_backend(r, u, &ops, err);
	if (rv != KV_OK) {
		goto err_uri;
	}
	rv = options_check(ops->options, u->options, u->n_options, err);
	if (rv != KV_OK) {
		goto err_uri;
	}
	*out = new_store(r, ops, s, u, flags);
	if (*out == NULL) {
		rv = kv_fail(err, KV_NO_MEMORY, "%s: out of memory", ops->name);
		goto err_uri;
	}
	return KV_OK;

err_uri:
	assert(rv != KV_OK);
	uri_free(u);
	return rv;
}

/* Lets the backend open a store that was just made. Frees it after an error. */
static int open_backend(const struct store_registry *r, struct store *st,
			struct store **out, struct kv_err *err)
{
	int rv = KV_NO_MEMORY;

	st->roster = store_roster_of(r, st->sched, st->uri);
	if (st->roster != NULL || st->uri->n_endpoints < 2) {
		rv = st->ops->open(st, err);
	}
	if (rv != KV_OK) {
		if (err->status != rv) {
			(void)kv_fail(err, rv, "%s: %s", st->ops->name,
				      kv_status_text(rv));
		}
		free_store(st); /* with the URI */
		return rv;
	}
	*out = st;
	return KV_OK;
}

int store_open(const struct store_registry *r, struct sched *s,
	       const char *uri_text, unsigned flags, struct store **out,
	       struct kv_err *err)
{
	struct kv_err ignored = {0};
	struct store *st;
	int rv;

	*out = NULL;
	err = err == NULL ? &ignored : err;
	rv = make_store(r, s, uri_text, flags, &st, err);
	return rv == KV_OK ? open_backend(r, st, out, err) : rv;
}

static void keep_one_endpoint(struct uri *u, size_t server)
{
	PRE(server < u->n_endpoints);
	for (size_t i = 0; i < u->n_endpoints; i++) {
		if (i != server) {
			kv_free(u->endpoints[i]);
		}
	}
	u->endpoints[0] = u->endpoints[server];
	u->n_endpoints = 1;
}

int store_open_member(const struct store_registry *r, struct sched *s,
		      const char *uri_text, size_t server, struct store **out,
		      struct kv_err *err)
{
	struct store *st;
	int rv = make_store(r, s, uri_text, 0, &st, err);

	*out = NULL;
	if (rv != KV_OK) {
		return rv;
	}
	keep_one_endpoint(st->uri, server);
	return open_backend(r, st, out, err);
}

int store_open_member_in(const struct store_registry *r, unsigned set,
			 struct sched *s, const char *uri_text, size_t server,
			 struct store **out, struct kv_err *err)
{
	struct store_registry other = *r;

	for (unsigned i = 0; i < set; i++) {
		other.shares = share_table_spare(other.shares);
		if (other.shares == NULL) {
			*out = NULL;
			return kv_fail(err, KV_NO_MEMORY,
				       "no memory to open a store");
		}
	}
	return store_open_member(&other, s, uri_text, server, out, err);
}

/* Would the backend refuse to open the store, whatever its servers and files
 * are like? */
static int check_named(struct store *st, struct kv_err *err)
{
	const struct store_ops *ops = st->ops;
	const struct uri *u = st->uri;
	struct kv_err ignored = {0};

	if (ops->has_servers && u->n_endpoints == 0) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s: the URI names no endpoint (%s://host:port)",
			       ops->name, u->scheme);
	}
	if (ops->check == NULL ||
	    !options_can_be_read(ops->options, u->options, u->n_options)) {
		return KV_OK;
	}
	return ops->check(st, err == NULL ? &ignored : err);
}

int store_name(const struct store_registry *r, const char *uri_text,
	       struct store **out, struct kv_err *err)
{
	struct store *st;
	int rv = make_store(r, NULL, uri_text, 0, &st, err);

	*out = NULL;
	if (rv != KV_OK) {
		return rv;
	}
	rv = check_named(st, err);
	/* A NULL here tells store_place.c that the store is not open. */
	kv_free(st->impl);
	st->impl = NULL;
	if (rv != KV_OK) {
		free_store(st);
		return rv;
	}
	*out = st;
	return KV_OK;
}

void store_forget(struct store *st)
{
	if (st != NULL) {
		PRE(st->impl == NULL);
		free_store(st);
	}
}

/* ---- close --------------------------------------------------------------- */

static void finish_close(struct sched_task *task)
{
	struct store *st = kv_container_of(task, struct store, close_task);
	void (*closed)(void *ctx) = st->closed;
	void *ctx = st->closed_ctx;

	PRE(st->closing == STORE_GONE);
	free_store(st);
	if (closed != NULL) {
		closed(ctx);
	}
}

void store_closed(struct store *st)
{
	struct list *l;

	PRE(st->closing == STORE_BACKEND);
	while ((l = list_first(&st->holds)) != NULL) {
		store_hold_free(kv_container_of(l, struct store_hold, link));
	}
	if (st->lease != NULL) {
		store_hold_free(st->lease);
	}
	st->closing = STORE_GONE;
	st->close_task.run = finish_close;
	sched_post(st->sched, &st->close_task);
}

static void close_backend(struct sched_task *task)
{
	struct store *st = kv_container_of(task, struct store, close_task);
	struct list *l;

	PRE(st->closing == STORE_WAITING);
	PRE(list_empty(&st->outstanding));
	while ((l = list_first(&st->watches)) != NULL) {
		watch_free(kv_container_of(l, struct store_watch, link));
	}
	st->closing = STORE_BACKEND;
	st->ops->close(st);
}

/* Requests are removed from the list on a later turn, when they are delivered.
 * So the loop over the list is safe, whatever the backend does in `cancel`. */
void store_close(struct store *st, void (*closed)(void *ctx), void *ctx)
{
	struct list *l;

	PRE(st->closing == STORE_OPEN);
	st->closing = STORE_WAITING;
	st->close_task.run = close_backend;
	st->closed = closed;
	st->closed_ctx = ctx;
	for (l = st->holds.next; l != &st->holds; l = l->next) {
		store_hold_mute(kv_container_of(l, struct store_hold, link));
	}
	if (st->lease != NULL) {
		store_hold_mute(st->lease);
	}
	for (l = st->outstanding.next; l != &st->outstanding; l = l->next) {
		store_cancel(kv_container_of(l, struct store_req, link));
	}
	store_maybe_close(st);
}

/* ---- properties ---------------------------------------------------------- */

const struct uri *store_uri(const struct store *st)
{
	return st->uri;
}

static const char *view_of_flags(const struct store *st)
{
	static const char *const kept[] = {[STORE_KEPT_NONE] = "",
					   [STORE_KEPT_FLAGS] = "flags",
					   [STORE_KEPT_ZNODES] = "znodes",
					   [STORE_KEPT_ACLS] = "acls"};

	if (store_has_directory_keys(st)) {
		return "directories";
	}
	return kept[store_kept(st)];
}

const char *store_why_unreadable(const struct store *st, struct slice key)
{
	if (st->impl != NULL && st->ops->why_unreadable != NULL) {
		return st->ops->why_unreadable(st, key);
	}
	return store_is_garbled(key) ? STORE_GARBLED_REASON : NULL;
}

const char *store_why_hiding(const struct store *st)
{
	if (st->impl == NULL || st->ops->why_hiding == NULL) {
		return NULL;
	}
	return st->ops->why_hiding(st);
}

unsigned store_logins(const struct store *st)
{
	return st->logins;
}

uint64_t store_session_limit(const struct store *st)
{
	return st->session_limit;
}

const struct slice_map *store_hiding_keys(const struct store *st)
{
	return st->hiding_keys;
}

char *store_view(const struct store *st)
{
	const struct uri *u = st->uri;
	const char *const *name = st->ops->view_options;
	char *view = kv_strdup(view_of_flags(st));

	for (; name != NULL && *name != NULL && view != NULL; name++) {
		const char *value = option_chosen(st->ops->options, u->options,
						  u->n_options, *name);
		char *shorter = view;

		if (value != NULL) {
			view = kv_asprintf("%s%s%s=%s", shorter,
					   shorter[0] == '\0' ? "" : "&", *name,
					   value);
			kv_free(shorter);
		}
	}
	return view;
}

bool store_carries_attrs(const struct store *st)
{
	return (st->flags & STORE_ATTRS) != 0;
}

bool store_takes_option(const struct store *st, const char *name)
{
	const struct option_row *row = st->ops->options;

	while (row != NULL && row->name != NULL &&
	       strcmp(row->name, name) != 0) {
		row++;
	}
	return row != NULL && row->name != NULL;
}

bool store_tells_leases(const struct store *st)
{
	return (st->flags & STORE_LEASES) != 0;
}

bool store_has_leases(const struct store *st)
{
	return st->ops->has_leases;
}

uint64_t store_answers(const struct store *st)
{
	return st->answers;
}

const char *store_backend(const struct store *st)
{
	return st->ops->name;
}

struct sched *store_sched(const struct store *st)
{
	return st->sched;
}
