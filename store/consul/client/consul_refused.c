/* consul_refused.c: remembers the names that the server has refused. Otherwise
 * each round of a watch would search for them again (consul_search.h). */
#include "store/consul/client/consul_impl.h"
#include "store/internal/garbled.h"
#include "store/internal/refused.h"

/* After this time, a read asks again: the server's rules may have changed. */
#define REFUSAL_MS ((uint64_t)5 * 60 * 1000)
/* Names may come and go, so all are forgotten when there are this many. */
#define REFUSALS_MAX 65536

#define HIDING_REASON                                                        \
	"Consul hides some keys from the token: grant it the right to read " \
	"them, or exclude those keys"

void consul_note_refused(struct consul *c, struct slice name, bool in_read)
{
	uint64_t *unreadable_until_ms;

	if (c->refused.n >= REFUSALS_MAX) {
		slice_map_clear(&c->refused);
	}
	unreadable_until_ms =
	    slice_map_put(&c->refused, name, sizeof *unreadable_until_ms);
	if (unreadable_until_ms != NULL && in_read) {
		*unreadable_until_ms = sched_now(c->st->sched) + REFUSAL_MS;
	}
}

bool consul_was_refused(const struct consul *c, struct slice name)
{
	return slice_map_get(&c->refused, name) != NULL;
}

bool consul_refuses_read(const struct consul *c, struct slice name)
{
	const uint64_t *until_ms = slice_map_get(&c->refused, name);

	return until_ms != NULL && sched_now(c->st->sched) < *until_ms;
}

const char *consul_why_hiding(const struct store *st)
{
	return consul_of(st)->hides_keys ? HIDING_REASON : NULL;
}

const char *consul_why_unreadable(const struct store *st, struct slice key)
{
	const struct consul *c = consul_of(st);
	struct arena scratch = {0};
	struct kv_hash hash = kv_hash(key);
	bool is_refused = false;

	if (c->refused.n > 0) {
		struct slice name = consul_stored(c, &scratch, key);

		is_refused = name.p != NULL && consul_was_refused(c, name);
		arena_free(&scratch);
	}
	if (is_refused) {
		return STORE_REFUSED_REASON;
	}
	if (kv_hash_eq(&hash, &c->hiding_dir)) {
		return HIDING_REASON;
	}
	return store_is_garbled(key) ? STORE_GARBLED_REASON : NULL;
}
