/* session.h: with `leases: keep`, the keys on the route's ZooKeeper session,
 * whose paths must stay within a limit (store/internal/session_limit.h).
 *
 *   the route loads its state --> they are counted (session_count.h)
 *   a leased put is due --> it reserves room, or waits in quarantine
 *   its item is saved --> the key is on the session, or the room is free again
 *
 * write/apply/apply_session.c does the last two. */
#ifndef KV_SESSION_H
#define KV_SESSION_H

#include "agent/context/key_table.h"
#include "store/store.h"

#define SESSION_FIX                                                          \
	"start the servers with -Dzookeeper.closeSessionTxn.enabled=false, " \
	"and add max_session_bytes=0 to the target's URI"
#define SESSION_FULL                                                       \
	"kvmirror's ZooKeeper session is full, and more ephemeral znodes " \
	"would stop the servers when it ends; split the route by prefix, " \
	"or " SESSION_FIX
#define SESSION_OVERFULL                                                      \
	"the ephemeral copies exceed max_session_bytes: when kvmirror's "     \
	"session ends, ZooKeeper may stop serving and fail to restart; keep " \
	"the agent running, " SESSION_FIX

enum session_use {
	SESSION_OFF,
	SESSION_RESERVED, /* a put may have attached the key, or is about to */
	SESSION_ON
};

struct session {
	const struct store *target;
	uint64_t limit;	       /* 0: there is none, and nothing is counted */
	struct key_table keys; /* enum session_use, by the target's name */
	uint64_t bytes_on, bytes_reserved;
	/* The last key that found no room was refused for this limit, and not
	 * by the server. */
	bool has_refused;
};

enum session_use session_use_of(const struct session *s, struct slice key);
void session_set(struct session *s, struct slice key, enum session_use use);
/* Is the session within its limit if it has this key, too? */
bool session_fits(const struct session *s, struct slice key);
/* Do the copies that exist exceed the limit? An older version, or a higher
 * limit, may have allowed them. */
bool session_is_overfull(const struct session *s);
/* Forgets all keys. */
void session_clear(struct session *s);

#endif /* KV_SESSION_H */
