/* fake_lease.c: leases at the fake server: made, attached to, renewed; and what
 * hangs on one goes when it ends. A lock is a key on a lease of its own. */
#include "fake_impl.h"

#include <stdio.h>
#include <stdlib.h>

#include "store/internal/holder.h"
#include "store/internal/leases.h"

/* ---- the server's -------------------------------------------------------- */

static void expire(struct sim_event *e)
{
	struct fake_lease *l = kv_container_of(e, struct fake_lease, event);

	if (l->until_ms > l->w->sched->now_ms) {
		sim_event_start(l->w->sched, e, false,
				l->until_ms - l->w->sched->now_ms);
		return;
	}
	fake_lease_end(l);
}

struct fake_lease *fake_lease_new(struct fake_world *w, uint64_t ttl_ms)
{
	struct fake_lease *l = region_alloc(w->region, sizeof *l);

	*l = (struct fake_lease){.w = w, .ttl_ms = ttl_ms, .next = w->leases};
	l->id = (w->leases == NULL ? w->leases_after : w->leases->id) + 1;
	l->event.fire = expire;
	l->event.what = "lease";
	list_init(&l->event.link);
	w->leases = l;
	w->counts->leases_granted++;
	l->until_ms = w->sched->now_ms + ttl_ms;
	sim_event_start(w->sched, &l->event, false, ttl_ms);
	return l;
}

struct fake_lease *fake_lease_find(struct fake_world *w, uint64_t id)
{
	struct fake_lease *l = w->leases;

	while (l != NULL && l->id != id) {
		l = l->next;
	}
	if (l == NULL || l->until_ms == 0) {
		return NULL;
	}
	if (l->until_ms <= w->sched->now_ms) {
		fake_lease_end(l);
		return NULL;
	}
	return l;
}

struct fake_lease *fake_lease_named(struct fake_world *w, uint64_t name)
{
	struct fake_lease *l = w->leases;

	while (l != NULL && l->name != name) {
		l = l->next;
	}
	return l == NULL ? NULL : fake_lease_find(w, l->id);
}

struct key_lease fake_lease_of(const struct fake_world *w,
			       const struct fake_rev *r)
{
	const struct fake_lease *l = w->leases;
	uint8_t id = r->value.n < 2 ? 1 : r->value.p[r->value.n - 2];

	while (l != NULL && l->id != r->lease) {
		l = l->next;
	}
	if (l != NULL && l->name != 0) {
		return (struct key_lease){l->name,
					  (uint32_t)(l->ttl_ms / 1000)};
	}
	if (l != NULL) {
		return (struct key_lease){.id = l->id};
	}
	return (struct key_lease){w->leases_after + id,
				  id == FAKE_LONG_LEASE ? 3600 : 0};
}

void fake_lease_renew(struct fake_lease *l)
{
	l->until_ms = l->w->sched->now_ms + l->ttl_ms;
}

void fake_lease_end(struct fake_lease *l)
{
	struct fake_world *w = l->w;
	bool any = false;

	sim_event_stop(&l->event);
	l->until_ms = 0;
	w->counts->leases_ended++;
	for (size_t i = 0; i < w->n_keys; i++) {
		struct fake_key *k = w->keys[i];
		const struct fake_rev *r = fake_now(k);

		if (!r->present || r->lease != l->id) {
			continue;
		}
		if (!any) {
			fake_begin(w);
			any = true;
		}
		fake_delete(w, k->key, FAKE_LEASE);
		w->counts->leased_gone++;
		if (w->expired != NULL) {
			w->expired(w, k, w->ctx);
		}
	}
	FAKE_TRACE(w, "%s: lease %llu ends", w->name,
		   (unsigned long long)l->id);
	if (any) {
		fake_end(w);
	}
}

/* ---- what a client asks -------------------------------------------------- */

static struct store_lease_req *lease_of(struct fake_req *fr)
{
	return kv_container_of(fr->req, struct store_lease_req, req);
}

static void attach(struct fake_req *fr)
{
	struct fake_world *w = fr->fs->w;
	struct store_lease_req *req = lease_of(fr);
	struct fake_lease *l = fake_lease_find(w, strtoull(req->id, NULL, 10));
	struct store_hold *h;

	req->fresh = l == NULL;
	if (l == NULL) {
		l = fake_lease_new(w, req->ttl_ms);
	} else {
		w->counts->leases_attached++;
		fake_lease_renew(l);
	}
	h = store_lease_add(fr->fs->st, req, (uint32_t)l->ttl_ms,
			    w->sched->now_ms);
	PRE(h != NULL);
	h->lease = l->id;
	(void)snprintf(req->id, sizeof req->id, "%llu",
		       (unsigned long long)l->id);
	FAKE_TRACE(w, "%s: %s lease %s", w->name,
		   req->fresh ? "new" : "attached to", req->id);
}

static void end(struct fake_req *fr)
{
	struct fake_lease *l =
	    fake_lease_find(fr->fs->w, fr->fs->st->lease->lease);

	if (l != NULL) {
		fake_lease_end(l);
	}
}

static void serve_named(struct fake_world *w, enum store_leases_action action,
			struct store_named_lease *named)
{
	struct fake_lease *l = fake_lease_named(w, named->id);

	named->is_new = action == STORE_GRANT_LEASES && l == NULL;
	if (named->is_new) {
		l = fake_lease_new(w, named->ttl_s * UINT64_C(1000));
		l->name = named->id;
		FAKE_TRACE(w, "%s: new lease %llu", w->name,
			   (unsigned long long)l->id);
	} else if (action == STORE_RENEW_LEASES) {
		named->ttl_s = l == NULL ? 0 : (uint32_t)(l->ttl_ms / 1000);
		w->counts->leases_renewed++;
	}
	if (l != NULL && action == STORE_RENEW_LEASES) {
		fake_lease_renew(l);
	} else if (l != NULL && action == STORE_REVOKE_LEASES) {
		fake_lease_end(l);
	}
}

static void serve_all_named(struct fake_req *fr)
{
	struct store_leases *req =
	    kv_container_of(fr->req, struct store_leases, req);

	for (size_t i = 0; i < req->n; i++) {
		serve_named(fr->fs->w, req->action, &req->leases[i]);
	}
}

/* `dir` has the keys of a lock. NULL: it is free. */
static const struct fake_key *find_holder(struct fake_world *w,
					  struct slice dir)
{
	for (size_t i = 0; i < w->n_keys; i++) {
		const struct fake_rev *r = fake_now(w->keys[i]);

		if (r->present && slice_below(w->keys[i]->key, dir)) {
			return fake_lease_find(w, r->lease) != NULL ? w->keys[i]
								    : NULL;
		}
	}
	return NULL;
}

/* Also if the lock's key was deleted, which a restore could bring back. */
static void end_lock(struct fake_world *w, struct slice dir)
{
	struct fake_lease *l = w->leases;

	while (l != NULL && !slice_eq(l->lock, dir)) {
		l = l->next;
	}
	l = l == NULL ? NULL : fake_lease_find(w, l->id);
	if (l != NULL) {
		fake_lease_end(l);
	}
}

static void lock(struct fake_req *fr, struct store_lock_req *req)
{
	struct fake_world *w = fr->fs->w;
	struct store *st = fr->fs->st;
	char text[256];
	int n = snprintf(text, sizeof text, "%.*s%s", (int)req->key.n,
			 (const char *)req->key.p, st->ops->lock_dir);
	struct fake_lease *l;
	struct store_hold *h;
	struct fake_key *k;
	const struct fake_key *holder = find_holder(w, slice_str(text));

	if (holder != NULL && !req->seize) {
		size_t dir = (size_t)n + 1;

		store_lock_note_holder(
		    req, slice_of(holder->key.p + dir, holder->key.n - dir),
		    fake_now(holder)->index);
		(void)store_lock_taken(req, slice_of(NULL, 0));
		return;
	}
	end_lock(w, slice_str(text));
	l = fake_lease_new(w, req->ttl_ms);
	l->lock = region_dup(w->region, slice_str(text));
	w->lock_lease = l->id;
	(void)snprintf(text + n, sizeof text - (size_t)n, "/%llu",
		       (unsigned long long)l->id);
	fake_begin(w);
	fake_put(w, slice_str(text), req->value, FAKE_AGENT);
	fake_bind(w, slice_str(text), l->id);
	k = fake_find(w, slice_str(text));
	k->revs[k->n - 1].version.a = w->index; /* the token */
	fake_end(w);
	w->holder = fr->fs->client;
	FAKE_TRACE(w, "%s: client %u locks with token %llu", w->name, w->holder,
		   (unsigned long long)w->index);
	if (fake_roll(w, w->faults.lost_write)) {
		(void)kv_fail(&req->err, KV_UNKNOWN_OUTCOME, "%s: no answer",
			      w->name);
		return;
	}
	req->token = w->index;
	h = store_lock_add(st, req, text + n + 1, req->ttl_ms,
			   w->sched->now_ms);
	PRE(h != NULL);
	h->lease = l->id;
}

void fake_release(struct store *st, struct store_hold *held)
{
	struct fake_store *fs = st->impl;
	struct fake_lease *l = held->key.n == 0 || fake_is_down(fs)
				   ? NULL
				   : fake_lease_find(fs->w, held->lease);

	if (l != NULL) {
		fake_lease_end(l);
	}
}

static void lock_or_unlock(struct fake_req *fr)
{
	struct store_lock_req *req =
	    kv_container_of(fr->req, struct store_lock_req, req);

	if (req->hold != NULL) {
		fake_release(fr->fs->st, req->hold);
	} else {
		lock(fr, req);
	}
}

void fake_lease_arrive(struct fake_req *fr)
{
	struct fake_world *w = fr->fs->w;

	if (fake_is_down(fr->fs) || fake_roll(w, w->faults.unreachable)) {
		w->counts->unreachable++;
		fake_fail(fr, KV_NOT_REACHABLE, "the server is down");
	} else if (fake_roll(w, w->faults.timed_out)) {
		w->counts->timed_out++;
		fake_fail(fr, KV_TIMED_OUT, "no answer");
	} else if (w->sched->now_ms < w->denied_until_ms) {
		w->counts->denied++;
		fake_fail(fr, KV_DENIED, "credentials refused");
	} else if (fr->req->kind == STORE_REQ_LEASES) {
		serve_all_named(fr);
		fake_answer(fr);
	} else if (fr->req->kind == STORE_REQ_LOCK) {
		lock_or_unlock(fr);
		fake_answer(fr);
	} else {
		(fr->fs->lease_end ? end : attach)(fr);
		fake_answer(fr);
	}
}

/* The answer comes at once, or not at all. */
void fake_renew(struct store *st, struct store_hold *held)
{
	struct fake_store *fs = st->impl;
	struct fake_world *w = fs->w;
	struct fake_lease *l;
	struct kv_err err;

	if (fake_is_down(fs) || fake_roll(w, w->faults.unreachable) ||
	    w->sched->now_ms < w->denied_until_ms) {
		w->counts->unreachable++;
		return;
	}
	l = fake_lease_find(w, held->lease);
	if (l != NULL) {
		fake_lease_renew(l);
		store_hold_renewed(held, w->sched->now_ms);
		return;
	}
	(void)kv_fail(&err, KV_CANNOT_LOCK, "%s: lease %llu has ended", w->name,
		      (unsigned long long)held->lease);
	store_hold_lost(held, &err);
}
