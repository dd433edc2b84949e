/* etcd_ttls.c: finds the TTLs of the leases in a page or a batch. */
#include "store/etcd/leases/etcd_ttls.h"

#include <stdlib.h>

/* With more answers, the store forgets all of them. So many take 12 MB. */
#define REMEMBERED_MAX 131072

/* A value of etcd.ttls. */
struct known_ttl {
	uint64_t revision; /* of the server when it answered */
	uint32_t ttl_s;
};

static struct slice key_of(const uint64_t *id)
{
	return slice_of(id, sizeof *id);
}

bool etcd_ttls_add(struct etcd_ttls *t, struct key_lease *lease, uint64_t since)
{
	const struct known_ttl *known =
	    slice_map_get(&t->e->ttls, key_of(&lease->id));

	if (known != NULL && known->revision >= since) {
		lease->ttl_s = known->ttl_s;
		return true;
	}
	if (t->n == t->cap && !kv_grow((void **)&t->wanted, &t->cap, t->n + 1,
				       sizeof *t->wanted)) {
		return false;
	}
	t->wanted[t->n++] = lease;
	return true;
}

void etcd_ttls_cancel(struct etcd_ttls *t)
{
	etcd_bulk_cancel(&t->bulk);
	kv_free(t->bulk.leases);
	kv_free((void *)t->wanted);
	t->bulk.leases = NULL;
	t->wanted = NULL;
	t->n = t->cap = 0;
}

static void remember(struct etcd *e, const struct store_named_lease *lease,
		     uint64_t revision)
{
	struct known_ttl *known;

	if (e->ttls.n >= REMEMBERED_MAX) {
		slice_map_clear(&e->ttls);
	}
	known = slice_map_put(&e->ttls, key_of(&lease->id), sizeof *known);
	if (known != NULL) {
		*known = (struct known_ttl){revision, lease->ttl_s};
	}
}

/* `wanted` and the answers are both sorted by ID. */
static void take_answers(struct etcd_ttls *t)
{
	size_t at = 0;

	for (size_t i = 0; i < t->bulk.n; i++) {
		const struct store_named_lease *lease = &t->bulk.leases[i];

		for (; at < t->n && t->wanted[at]->id == lease->id; at++) {
			t->wanted[at]->ttl_s = lease->ttl_s;
		}
		t->most_left_s = KV_MAX(t->most_left_s, lease->left_s);
		if (lease->ttl_s != 0) { /* else it has ended */
			remember(t->e, lease, t->bulk.revision);
		}
	}
	POST(at == t->n);
}

static void looked_up(struct etcd_bulk *bulk)
{
	struct etcd_ttls *t = kv_container_of(bulk, struct etcd_ttls, bulk);

	t->err = bulk->err;
	if (t->err.status == KV_OK) {
		take_answers(t);
	}
	etcd_ttls_cancel(t);
	t->done(t);
}

static int by_id(const void *a, const void *b)
{
	const struct key_lease *x = *(struct key_lease *const *)a;
	const struct key_lease *y = *(struct key_lease *const *)b;

	return (x->id > y->id) - (x->id < y->id);
}

bool etcd_ttls_start(struct etcd_ttls *t)
{
	struct etcd_bulk *b = &t->bulk;

	kv_err_clear(&t->err);
	if (t->n == 0) {
		return false;
	}
	qsort((void *)t->wanted, t->n, sizeof *t->wanted, by_id);
	*b = (struct etcd_bulk){.e = t->e,
				.action = STORE_LOOK_UP_LEASES,
				.leases = kv_calloc(t->n, sizeof *b->leases),
				.done = looked_up};
	for (size_t i = 0; b->leases != NULL && i < t->n; i++) {
		if (i == 0 || t->wanted[i]->id != t->wanted[i - 1]->id) {
			b->leases[b->n++].id = t->wanted[i]->id;
		}
	}
	if (b->leases != NULL && etcd_bulk_start(b)) {
		return true;
	}
	etcd_ttls_cancel(t);
	(void)kv_fail(&t->err, KV_NO_MEMORY, "etcd: no memory for a lease");
	return false;
}
