/* etcd_proxy.c: watches through `etcd grpc-proxy`.
 *
 * The proxy merges watches of equal ranges as soon as it takes both for up to
 * date. It goes by the revision in a response's header, which is the newest one
 * even while etcd replays older events, 1,000 revisions at a time. A watch that
 * is merged then never gets the rest. So each watch there has a range that no
 * other has:
 *
 *   a directory   from /app/ to /app/, PADDING bytes 0xff, and random bytes
 *   one key       from /key to /key, PADDING bytes 0x00, and random bytes
 *
 * The first lies within the user's rights. The second may not, and then the
 * watch ends at /key 0x00, which only kvmirror's watches of that key do.
 *
 * The proxy is recognized because it ignores the ID that a client chooses for a
 * watch. So does etcd before 3.4, where none of this does harm.
 */
#include "store/etcd/watch/etcd_watch.h"

/* More than a binary name is likely to begin with, such as a UUID or a hash. */
#define PADDING 128

/* p is NULL if memory is out. */
static struct slice unique_name(struct etcd_watch *ew, struct slice prefix,
				uint8_t padding)
{
	uint64_t random = sched_random(ew->e->client->sched);
	size_t n = prefix.n + PADDING + sizeof random;
	uint8_t *p = arena_alloc(&ew->names, n);

	if (p != NULL) {
		memcpy(p, prefix.p, prefix.n);
		memset(p + prefix.n, padding, PADDING);
		memcpy(p + prefix.n + PADDING, &random, sizeof random);
	}
	return slice_of(p, n);
}

bool etcd_proxy_range_end(struct etcd_watch *ew, struct slice *end)
{
	struct slice start = ew->range.start;

	if (!ew->single) {
		/* The range of all keys begins at 0x00, which is no prefix. */
		bool is_all = start.n == 1 && start.p[0] == 0;

		*end = unique_name(ew, slice_of(start.p, is_all ? 0 : start.n),
				   0xff);
	} else if (ew->may_read_only_key) {
		*end =
		    slice_of(start.p, start.n + 1); /* see etcd_keys_store() */
	} else {
		*end = unique_name(ew, start, 0x00);
	}
	return end->p != NULL;
}

void etcd_proxy_drop_neighbors(const struct etcd_watch *ew,
			       Etcdserverpb__WatchResponse *m)
{
	size_t kept = 0;

	for (size_t i = 0; i < m->n_events; i++) {
		const Etcdserverpb__KeyValue *kv = m->events[i]->kv;

		if (kv == NULL || kv->key.len == ew->range.start.n) {
			m->events[kept++] = m->events[i];
		}
	}
	m->n_events = kept;
}
