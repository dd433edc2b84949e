/* session.c: adds up the paths on the route's ZooKeeper session. */
#include "agent/context/keys/session.h"

#include "store/internal/session_limit.h"

enum session_use session_use_of(const struct session *s, struct slice key)
{
	const enum session_use *use = key_table_find(&s->keys, key);

	return use != NULL ? *use : SESSION_OFF;
}

static bool is_used(const void *use, const void *ctx KV_UNUSED)
{
	return *(const enum session_use *)use != SESSION_OFF;
}

void session_set(struct session *s, struct slice key, enum session_use use)
{
	uint64_t bytes = store_session_bytes(s->target, key);
	enum session_use was = session_use_of(s, key);
	enum session_use *entry;

	if (use == was) {
		return;
	}
	s->bytes_on -= was == SESSION_ON ? bytes : 0;
	s->bytes_reserved -= was == SESSION_RESERVED ? bytes : 0;
	s->bytes_on += use == SESSION_ON ? bytes : 0;
	s->bytes_reserved += use == SESSION_RESERVED ? bytes : 0;
	entry = key_table_add_pruning(&s->keys, key, is_used, NULL);
	*entry = use;
}

bool session_fits(const struct session *s, struct slice key)
{
	uint64_t bytes = s->bytes_on + s->bytes_reserved;

	if (session_use_of(s, key) == SESSION_OFF) {
		bytes += store_session_bytes(s->target, key);
	}
	return bytes <= s->limit;
}

bool session_is_overfull(const struct session *s)
{
	return s->bytes_on > s->limit;
}

void session_clear(struct session *s)
{
	key_table_clear(&s->keys);
	s->bytes_on = 0;
	s->bytes_reserved = 0;
}
