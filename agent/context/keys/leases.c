/* leases.c: the leases, or the session, that hold a route's leased copies at
 * the target. */
#include "agent/context/keys/leases.h"

/* A lease is renewed so many times in its TTL. */
#define RENEWALS 3

static struct slice key_of(const uint64_t *id)
{
	return slice_of(id, sizeof *id);
}

static void wake_upkeep(struct route_leases *l)
{
	if (l->upkeep != NULL) {
		sched_post(l->sched, l->upkeep);
	}
}

void leases_init(struct route_leases *l, struct lease_policy policy,
		 struct sched *sched, struct sched_task *upkeep)
{
	*l = (struct route_leases){.policy = policy,
				   .sched = sched,
				   .upkeep = upkeep,
				   .due_ms = UINT64_MAX};
	list_init(&l->waits);
}

void leases_clear(struct route_leases *l)
{
	slice_map_clear(&l->table);
	kv_free(l->wanted);
}

/* ---- the table ---- */

struct route_lease *leases_find(const struct route_leases *l, uint64_t id)
{
	return slice_map_get(&l->table, key_of(&id));
}

static void set_due(struct route_leases *l, struct route_lease *entry,
		    uint64_t due_ms)
{
	entry->due_ms = due_ms;
	if (due_ms < l->due_ms) {
		l->due_ms = due_ms;
		wake_upkeep(l);
	}
}

void leases_renew_soon(struct route_leases *l, struct route_lease *entry)
{
	set_due(l, entry, sched_now(l->sched));
}

void leases_note_renewed(struct route_leases *l, struct route_lease *entry,
			 uint32_t ttl_s, uint64_t sent_ms)
{
	set_due(l, entry, sent_ms + (uint64_t)ttl_s * 1000 / RENEWALS);
}

void leases_note_not_granted(struct route_leases *l, struct route_lease *entry)
{
	entry->state = LEASE_MISSING;
	/* When it is due, it is forgotten unless a row has it. */
	leases_note_renewed(l, entry, LEASE_SHORT_S, sched_now(l->sched));
}

static struct route_lease *new_entry(struct route_leases *l,
				     struct key_lease lease,
				     enum lease_state state)
{
	struct route_lease *entry =
	    slice_map_put(&l->table, key_of(&lease.id), sizeof *entry);

	POST(entry != NULL);
	*entry = (struct route_lease){.lease = lease, .state = state};
	return entry;
}

struct route_lease *leases_add(struct route_leases *l, struct key_lease lease)
{
	struct route_lease *entry = leases_find(l, lease.id);

	if (entry == NULL) {
		entry = new_entry(l, lease, LEASE_HELD);
		leases_renew_soon(l, entry);
	}
	return entry;
}

void leases_forget(struct route_leases *l, uint64_t id)
{
	slice_map_remove(&l->table, key_of(&id));
}

static void ask_for_check(struct route_leases *l)
{
	bool can_vanish = l->policy.holder == HOLDER_SESSION ||
			  l->policy.holder == HOLDER_NAMED_LEASE;

	if (can_vanish && l->has_copies) {
		l->doubts_copies = true;
		wake_upkeep(l);
	}
}

void leases_doubt_copies(struct route_leases *l)
{
	l->doubts++;
	ask_for_check(l);
}

bool leases_try_others(struct route_leases *l)
{
	if (l->policy.holder != HOLDER_NAMED_LEASE ||
	    l->policy.avoids_originals) {
		return false;
	}
	l->policy.avoids_originals = l->must_move = true;
	leases_doubt_copies(l);
	return true;
}

void leases_note_lost(struct route_leases *l, uint64_t id)
{
	struct route_lease *entry = leases_find(l, id);

	if (entry != NULL && entry->state == LEASE_HELD) {
		entry->state = LEASE_MISSING;
		entry->keys = 0;
		leases_doubt_copies(l);
	}
}

void leases_note_row(struct route_leases *l, const struct state_row *row,
		     uint64_t doubts)
{
	if (!state_row_is_ours(row) || !row->leased) {
		return;
	}
	l->has_copies = true;
	if (doubts != l->doubts) {
		ask_for_check(l); /* the last one could not see this row */
	}
	if (l->policy.holder == HOLDER_NAMED_LEASE && row->lease.id != 0) {
		leases_add(l, row->lease)->is_saved = true;
	}
}

/* ---- requests ---- */

bool leases_have(const struct route_leases *l, struct key_lease original)
{
	const struct route_lease *entry;

	if (l->policy.holder != HOLDER_NAMED_LEASE) {
		return l->policy.holder != HOLDER_SESSION || l->has_session;
	}
	entry = leases_find(l, lease_of_copy(&l->policy, original).id);
	return entry != NULL && entry->state == LEASE_HELD;
}

static void want_lease(struct route_leases *l, struct key_lease lease)
{
	struct route_lease *entry = leases_find(l, lease.id);

	if (entry == NULL) {
		entry = new_entry(l, lease, LEASE_MISSING);
		entry->due_ms = UINT64_MAX;
	}
	if (entry->state == LEASE_MISSING) {
		entry->state = LEASE_WANTED;
		mem_grow((void **)&l->wanted, &l->cap_wanted, l->n_wanted + 1,
			 sizeof *l->wanted);
		l->wanted[l->n_wanted++] = lease.id;
	}
}

bool leases_want(struct route_leases *l, struct key_lease original)
{
	if (leases_have(l, original)) {
		return true;
	}
	if (l->policy.holder == HOLDER_SESSION) {
		l->wants_session = true;
	} else {
		want_lease(l, lease_of_copy(&l->policy, original));
	}
	wake_upkeep(l);
	return false;
}

void leases_leave(struct lease_wait *w)
{
	if (w->task != NULL) {
		list_remove(&w->link);
		w->task = NULL;
	}
}

void leases_await(struct route_leases *l, struct lease_wait *w,
		  struct sched_task *task)
{
	leases_leave(w);
	w->task = task;
	list_init(&w->link);
	list_push_back(&l->waits, &w->link);
}

void leases_answer(struct route_leases *l, const struct kv_err *err)
{
	struct list *first;

	while (err->status != KV_OK && l->n_wanted > 0) {
		leases_note_not_granted(
		    l, leases_find(l, l->wanted[--l->n_wanted]));
	}
	l->wants_session = false;
	while ((first = list_first(&l->waits)) != NULL) {
		struct lease_wait *w =
		    kv_container_of(first, struct lease_wait, link);

		w->err = *err;
		sched_post(l->sched, w->task);
		leases_leave(w);
	}
}
