/* etcd_events.c: the events that a watch has received; see etcd_events.h.
 *
 * The received messages form a list. etcd_events_take() goes through their
 * events, one step() each, and ends the batch between two revisions if it can.
 * The change's bytes are not copied if a whole message fits in the batch: the
 * batch then takes the message's memory.
 */
#include "store/etcd/watch/etcd_events.h"

/* When a batch has one of these sizes, it ends with the current revision. */
#define SOFT_CHANGES ((size_t)5000)
#define SOFT_BYTES ((size_t)1024 * 1024)
/* At this size it ends inside a revision. */
#define HARD_BYTES ((size_t)8 * 1024 * 1024)

struct message {
	struct list link;
	struct arena arena;
	Etcdserverpb__Event **events;
	size_t n;
	size_t next; /* the first event that was not returned yet */
	size_t size;
	uint64_t progress_to; /* the message has no events, but reports that all
			  up to this revision were sent */
	bool lent;	      /* the batch has taken its arena */
};

static struct message *message_of(struct list *l)
{
	return kv_container_of(l, struct message, link);
}

static uint64_t revision_of(const Etcdserverpb__Event *ev)
{
	return (uint64_t)ev->kv->mod_revision;
}

void etcd_events_init(struct etcd_events *e, const struct etcd_keys *keys,
		      uint64_t position)
{
	memset(e, 0, sizeof *e);
	e->keys = keys;
	e->position = e->reported = e->here = position;
	e->limit = ETCD_NO_LIMIT;
	list_init(&e->messages);
}

static void drop_message(struct etcd_events *e, struct message *m)
{
	e->bytes -= m->size;
	list_remove(&m->link);
	arena_free(&m->arena);
	kv_free(m);
}

void etcd_events_free(struct etcd_events *e)
{
	struct list *l;

	while ((l = list_first(&e->messages)) != NULL) {
		drop_message(e, message_of(l));
	}
}

static struct message *append_message(struct etcd_events *e)
{
	struct message *m = kv_calloc(1, sizeof *m);

	if (m != NULL) {
		list_init(&m->link);
		list_push_back(&e->messages, &m->link);
	}
	return m;
}

static bool is_sound(const Etcdserverpb__WatchResponse *m)
{
	uint64_t last = 0;
	size_t i;

	for (i = 0; i < m->n_events; i++) {
		const Etcdserverpb__Event *ev = m->events[i];

		if (ev->kv == NULL || ev->kv->key.len == 0 ||
		    ev->kv->mod_revision <= 0 || revision_of(ev) < last) {
			return false;
		}
		last = revision_of(ev);
	}
	return true;
}

int etcd_events_add(struct etcd_events *e, Etcdserverpb__WatchResponse *r,
		    struct arena *arena, struct kv_err *err)
{
	struct message *m;
	uint64_t last;

	PRE(r->n_events > 0);
	if (!is_sound(r)) {
		arena_free(arena);
		return kv_fail(err, KV_BROKEN,
			       "etcd: a watch's events are out of order");
	}
	m = append_message(e);
	if (m == NULL) {
		arena_free(arena);
		return kv_fail(err, KV_NO_MEMORY, "etcd: no memory for events");
	}
	m->arena = *arena;
	memset(arena, 0, sizeof *arena);
	m->events = r->events;
	m->n = r->n_events;
	m->size = m->arena.total;
	e->bytes += m->size;
	last = revision_of(r->events[r->n_events - 1]);
	e->open = r->fragment ? last : 0;
	e->here = KV_MAX(e->here, r->fragment ? last - 1 : last);
	return KV_OK;
}

int etcd_events_progress(struct etcd_events *e, uint64_t revision)
{
	struct message *m =
	    list_empty(&e->messages) ? NULL : message_of(e->messages.prev);

	if (m == NULL || m->n > 0) {
		m = append_message(e);
	}
	if (m == NULL) {
		return KV_NO_MEMORY;
	}
	m->progress_to = KV_MAX(m->progress_to, revision);
	e->here = KV_MAX(e->here, revision);
	return KV_OK;
}

bool etcd_events_are_held(const struct etcd_events *e)
{
	return KV_MAX(e->here, e->open) > e->limit;
}

/* ---- making a batch ------------------------------------------------------ */

struct taker {
	struct etcd_events *e;
	struct store_batch *b;
	size_t cap;
	size_t bytes;
	uint64_t revision; /* of the last event in the batch */
	bool force;
};

/* The event after the next one of message m, or NULL if it has not been
 * received. */
static const Etcdserverpb__Event *event_after(const struct etcd_events *e,
					      const struct message *m)
{
	const struct list *l;

	if (m->next + 1 < m->n) {
		return m->events[m->next + 1];
	}
	for (l = m->link.next; l != &e->messages; l = l->next) {
		m = kv_container_of(l, const struct message, link);
		if (m->n > 0) {
			return m->events[0];
		}
	}
	return NULL;
}

static struct store_change *push_change(struct taker *t)
{
	struct store_batch *b = t->b;
	size_t cap = t->cap == 0 ? 16 : t->cap * 2;
	struct store_change *more;

	if (b->n == t->cap) {
		more = arena_alloc(&b->arena, cap * sizeof *more);
		if (more == NULL) {
			return NULL;
		}
		if (b->n > 0) {
			memcpy(more, b->changes, b->n * sizeof *more);
		}
		b->changes = more;
		t->cap = cap;
	}
	memset(&b->changes[b->n], 0, sizeof *b->changes);
	return &b->changes[b->n++];
}

/* If the batch is empty and the whole message certainly fits, gives the
 * message's memory to the batch. Then its bytes do not have to be copied. */
static void maybe_borrow(struct taker *t, struct message *m)
{
	if (t->b->n == 0 && t->cap == 0 && m->next == 0 && t->e->open == 0 &&
	    m->n <= SOFT_CHANGES && m->size <= SOFT_BYTES &&
	    t->b->arena.blocks == NULL && !etcd_events_are_held(t->e)) {
		t->b->arena = m->arena;
		memset(&m->arena, 0, sizeof m->arena);
		m->lent = true;
	}
}

/* Copies the bytes of s into the batch, if they are not there already. */
static bool copy_bytes(struct taker *t, const struct message *m,
		       struct slice *s)
{
	if (m->lent) {
		return true;
	}
	*s = slice_dup(&t->b->arena, *s);
	return s->p != NULL;
}

/* Updates the number of keys in the range. */
static void count_keys(struct etcd_events *e, const Etcdserverpb__Event *ev)
{
	if (ev->type == ETCDSERVERPB__EVENT__EVENT_TYPE__DELETE) {
		e->count--;
	} else if (ev->kv->create_revision == ev->kv->mod_revision) {
		e->count++;
	}
}

static int take_event(struct taker *t, const struct message *m,
		      const Etcdserverpb__Event *ev, bool last)
{
	const Etcdserverpb__KeyValue *kv = ev->kv;
	struct store_change *c;
	struct slice key = etcd_keys_relative(t->e->keys, &t->b->arena,
					      kv->key.data, kv->key.len);
	struct slice value = slice_of(kv->value.data, kv->value.len);

	count_keys(t->e, ev);
	if (key.n == 0) {
		return KV_OK; /* not in the tree */
	}
	if (key.p == NULL || !copy_bytes(t, m, &key) ||
	    !copy_bytes(t, m, &value)) {
		return KV_NO_MEMORY;
	}
	c = push_change(t);
	if (c == NULL) {
		return KV_NO_MEMORY;
	}
	c->key = key;
	c->index = revision_of(ev);
	c->tx_end = last;
	if (ev->type == ETCDSERVERPB__EVENT__EVENT_TYPE__DELETE) {
		c->action = STORE_DELETE;
	} else {
		c->action = kv->create_revision == kv->mod_revision
				? STORE_SET
				: STORE_UPDATE;
		c->value = value;
		c->version.a = c->index;
		c->leased = t->e->leases && kv->lease != 0;
		c->lease.id = c->leased ? (uint64_t)kv->lease : 0;
		c->any_lease = kv->lease != 0;
	}
	t->bytes += sizeof *c + kv->key.len + kv->value.len;
	return KV_OK;
}

/* Is the batch full, if the next event has this revision? */
static bool is_full(const struct taker *t, uint64_t revision)
{
	if (t->b->n == 0) {
		return false;
	}
	if (t->bytes >= HARD_BYTES) {
		return true;
	}
	return revision != t->revision &&
	       (t->b->n >= SOFT_CHANGES || t->bytes >= SOFT_BYTES);
}

/* Adds the next event of m to the batch, skips it, or removes the finished
 * message. Sets *stop if the batch ends before the event. */
static int take_next(struct taker *t, struct message *m, bool *stop)
{
	struct etcd_events *e = t->e;
	const Etcdserverpb__Event *ev, *after;
	uint64_t revision;
	bool last, awaits_fragment;
	int rv;

	if (m->progress_to > e->limit) {
		*stop = true;
		return KV_OK;
	}
	if (m->next == m->n) {
		e->position = KV_MAX(e->position, m->progress_to);
		drop_message(e, m);
		return KV_OK;
	}
	ev = m->events[m->next];
	revision = revision_of(ev);
	if (revision <= e->position) {
		m->next++; /* returned before */
		return KV_OK;
	}
	after = event_after(e, m);
	last = after != NULL ? revision_of(after) != revision
			     : revision != e->open;
	/* If more fragments of a revision follow, keep its last received event.
	 * It may turn out to be the last one of the transaction, and must then
	 * be marked as that. */
	awaits_fragment =
	    revision == e->open && (!t->force || (after == NULL && !last));
	*stop = is_full(t, revision) || awaits_fragment || revision > e->limit;
	if (*stop) {
		return KV_OK;
	}
	maybe_borrow(t, m);
	rv = take_event(t, m, ev, last);
	m->next++;
	t->revision = revision;
	t->b->partial = !last;
	if (last) {
		e->position = revision;
	}
	return rv;
}

int etcd_events_take(struct etcd_events *e, bool force,
		     struct store_batch **out)
{
	struct taker t = {.e = e, .force = force};
	struct list *l;
	bool stop = false;
	int rv;

	*out = NULL;
	if (list_empty(&e->messages)) {
		return KV_OK;
	}
	t.b = store_batch_new();
	rv = t.b == NULL ? KV_NO_MEMORY : KV_OK;
	while (rv == KV_OK && !stop && (l = list_first(&e->messages)) != NULL) {
		rv = take_next(&t, message_of(l), &stop);
	}
	if (rv != KV_OK) {
		/* An event is lost. Do not return the later ones, as the user
		 * would believe that there were no others. */
		etcd_events_free(e);
	}
	if (rv != KV_OK || (t.b->n == 0 && e->position == e->reported)) {
		store_batch_free(t.b);
		return rv;
	}
	t.b->index = e->reported = e->position;
	*out = t.b;
	return KV_OK;
}
