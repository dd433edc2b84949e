/* received.c: remembers the last changes that the source's watch has reported.
 */
#include "agent/read/follow/received.h"

#include "agent/read/change.h"

/* An unreadable key comes with the index of a listing, and without a value. */
static bool can_be_checked(const struct route_env *env,
			   const struct store_change *c)
{
	return !c->unreadable && change_passes(env->conf, env->source, c);
}

static void forget(struct received *r, size_t i)
{
	kv_free((void *)r->changes[i].key.p);
	r->n--;
	memmove(&r->changes[i], &r->changes[i + 1],
		(r->n - i) * sizeof *r->changes);
}

static void make_room_for(struct received *r, struct slice key)
{
	for (size_t i = 0; i < r->n; i++) {
		if (slice_eq(r->changes[i].key, key)) {
			forget(r, i);
			return;
		}
	}
	if (r->n == RECEIVED_KEYS) {
		forget(r, 0);
	}
}

static void remember(struct received *r, const struct store_change *c)
{
	const void *key = kv_memdup(c->key.p, c->key.n);

	make_room_for(r, c->key);
	r->changes[r->n++] =
	    (struct received_change){.key = slice_of(key, c->key.n),
				     .index = c->index,
				     .is_delete = c->action == STORE_DELETE,
				     .value = kv_hash(c->value)};
}

void received_note(struct received *r, const struct route_env *env,
		   const struct store_batch *b)
{
	const struct store_change *last[RECEIVED_KEYS];
	size_t n = 0;

	for (size_t i = b->n; i > 0 && n < RECEIVED_KEYS; i--) {
		if (can_be_checked(env, &b->changes[i - 1])) {
			last[n++] = &b->changes[i - 1];
		}
	}
	while (n > 0) {
		remember(r, last[--n]);
	}
}

void received_clear(struct received *r)
{
	while (r->n > 0) {
		forget(r, r->n - 1);
	}
}
