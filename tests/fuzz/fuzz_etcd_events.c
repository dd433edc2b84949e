/* fuzz_etcd_events.c: events of a watch: any bytes as a message, and any
 * schedule of events that a server may send.
 *
 *   input: {0}, bytes --> etcd_unpack --> etcd_events_add --> etcd_events_take
 *          {1}, steps --> events, parts, progress, pulls --> each event once,
 *                         in order, its transaction whole
 */
#include "store/etcd/watch/etcd_events.h"
#include "tests/fuzz/fuzz.h"

#define EVENTS_MAX ((size_t)256)

static const struct etcd_keys keys = {{(const uint8_t *)"/p", 2}, false};

/* ---- any bytes ----------------------------------------------------------- */

static void take_all(struct etcd_events *e)
{
	struct store_batch *b = NULL;
	uint64_t last = 0;
	int pulls;

	for (pulls = 0; pulls < 1000; pulls++) {
		FUZZ_CHECK(etcd_events_take(e, true, &b) == KV_OK);
		if (b == NULL) {
			return;
		}
		FUZZ_CHECK(b->index >= last);
		last = b->index;
		for (size_t i = 0; i < b->n; i++) {
			FUZZ_CHECK(b->changes[i].key.n > 0);
			FUZZ_CHECK(b->changes[i].key.p[0] == '/');
		}
		store_batch_free(b);
	}
	FUZZ_CHECK(pulls < 1000);
}

static void any_bytes(struct slice in)
{
	uint8_t *copy = fuzz_copy(in, false);
	struct etcd_events e;
	int rv = KV_OK;

	etcd_events_init(&e, &keys, 0);
	for (int i = 0; i < 2 && rv == KV_OK; i++) {
		Etcdserverpb__WatchResponse *m;
		struct arena a = {0};
		struct kv_err err = {0};

		rv = etcd_unpack(&etcdserverpb__watch_response__descriptor, &a,
				 copy, in.n, &m, &err);
		FUZZ_CHECK(rv == KV_OK || rv == KV_BROKEN);
		if (rv == KV_OK && m->n_events > 0) {
			rv = etcd_events_add(&e, m, &a, &err);
			FUZZ_CHECK(rv == KV_OK || rv == KV_BROKEN);
		}
		arena_free(&a);
	}
	free(copy);
	take_all(&e);
	etcd_events_free(&e);
}

/* ---- what a server may send ---------------------------------------------- */

struct sent {
	uint64_t revision;
	uint8_t name;
	bool deletes;
};

struct play {
	struct etcd_events e;
	struct sent all[EVENTS_MAX + 1];
	size_t n;	   /* events made */
	size_t n_sent;	   /* of them, in messages */
	size_t n_told;	   /* of them, handed out */
	uint64_t revision; /* the latest one */
	bool open;	   /* the last message was a fragment */
	bool whole;	   /* nothing more comes of `revision` */
	uint64_t index;	   /* of the last batch */
};

static void make_event(struct play *p, unsigned what)
{
	/* One transaction never has a key twice, but that is not looked at. */
	p->revision += KV_MAX(what & 3, (unsigned)p->whole);
	p->whole = false;
	p->all[p->n++] = (struct sent){.revision = p->revision,
				       .name = (uint8_t)('a' + (what >> 4)),
				       .deletes = (what & 4) != 0};
}

static void *make(struct arena *a, size_t n)
{
	void *p = arena_alloc(a, n);

	FUZZ_CHECK(p != NULL);
	return memset(p, 0, n);
}

static Etcdserverpb__Event *event_of(struct arena *a, const struct sent *s)
{
	Etcdserverpb__Event *ev = make(a, sizeof *ev);

	etcdserverpb__event__init(ev);
	ev->kv = make(a, sizeof *ev->kv);
	etcdserverpb__key_value__init(ev->kv);
	ev->kv->key.len = 4;
	ev->kv->key.data = make(a, 4);
	memcpy(ev->kv->key.data, "/p/", 3);
	ev->kv->key.data[3] = s->name;
	ev->kv->mod_revision = (int64_t)s->revision;
	ev->type = s->deletes ? ETCDSERVERPB__EVENT__EVENT_TYPE__DELETE
			      : ETCDSERVERPB__EVENT__EVENT_TYPE__PUT;
	return ev;
}

/* All that was made; as a fragment its last transaction goes on. */
static void send(struct play *p, bool fragment)
{
	Etcdserverpb__WatchResponse m = ETCDSERVERPB__WATCH_RESPONSE__INIT;
	struct arena a = {0};
	struct kv_err err = {0};

	if (p->n == p->n_sent) {
		return;
	}
	m.fragment = fragment;
	m.events = make(&a, (p->n - p->n_sent) * sizeof *m.events);
	while (p->n_sent < p->n) {
		m.events[m.n_events++] = event_of(&a, &p->all[p->n_sent++]);
	}
	FUZZ_CHECK(etcd_events_add(&p->e, &m, &a, &err) == KV_OK);
	p->open = fragment;
	p->whole = !fragment;
}

/* Only where no transaction is on its way. */
static void report_progress(struct play *p)
{
	if (!p->open && p->n == p->n_sent) {
		p->revision++;
		p->whole = true;
		FUZZ_CHECK(etcd_events_progress(&p->e, p->revision) == KV_OK);
	}
}

/* The next event that is to be told, or NULL. */
static const struct sent *next(const struct play *p)
{
	return p->n_told < p->n_sent ? &p->all[p->n_told] : NULL;
}

/* Was all of that transaction told? */
static bool is_end(const struct play *p, uint64_t revision)
{
	const struct sent *s = next(p);

	return s != NULL
		   ? s->revision != revision
		   : !p->open || revision != p->all[p->n_sent - 1].revision;
}

static bool pull(struct play *p, bool force)
{
	struct store_batch *b;

	FUZZ_CHECK(etcd_events_take(&p->e, force, &b) == KV_OK);
	if (b == NULL) {
		return false;
	}
	for (size_t i = 0; i < b->n; i++) {
		const struct store_change *c = &b->changes[i];
		const struct sent *s = next(p);

		FUZZ_CHECK(s != NULL && c->index == s->revision);
		FUZZ_CHECK(c->key.n == 2 && c->key.p[1] == s->name);
		FUZZ_CHECK((c->action == STORE_DELETE) == s->deletes);
		p->n_told++;
		FUZZ_CHECK(c->tx_end == is_end(p, c->index));
	}
	/* What the batch claims was told. */
	FUZZ_CHECK(b->index >= p->index);
	FUZZ_CHECK(next(p) == NULL || next(p)->revision > b->index);
	FUZZ_CHECK(!b->partial || b->n > 0);
	p->index = b->index;
	store_batch_free(b);
	return true;
}

static void any_schedule(struct slice in)
{
	struct play p = {.whole = true};

	etcd_events_init(&p.e, &keys, 0);
	while (in.n > 0) {
		unsigned what = fuzz_byte(&in);

		if (what >= 32) {
			if (p.n < EVENTS_MAX) {
				make_event(&p, what);
			}
		} else if (what < 12) {
			send(&p, what % 3 == 0);
		} else if (what < 16) {
			report_progress(&p);
		} else {
			(void)pull(&p, what % 4 == 0);
		}
	}
	/* The last fragment of all. */
	make_event(&p, 32);
	send(&p, false);
	while (pull(&p, false)) {
	}
	FUZZ_CHECK(next(&p) == NULL && p.index == p.revision);
	FUZZ_CHECK(p.e.bytes == 0);
	etcd_events_free(&p.e);
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	struct slice in = slice_of(p, n);

	if (fuzz_byte(&in) % 2 == 0) {
		any_bytes(in);
	} else {
		any_schedule(in);
	}
	return 0;
}
