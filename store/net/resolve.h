/* resolve.h: finds the addresses of a host without blocking the loop. All
 * backends get their addresses here, when they need a new connection.
 *
 *   an IP address ------------------------------> done: that address
 *   a name --> lookup (names.h) --found---------> done: its addresses
 *                 |--no such name---------------> done: none
 *                 `--failed, or takes too long--> done: its last answer, if any
 *
 * The system does the lookup, so /etc/hosts, nsswitch.conf and search domains
 * apply. Every request asks it again: a server that has moved is found by the
 * next connection.
 */
#ifndef KV_RESOLVE_H
#define KV_RESOLVE_H

#include "store/base/sched.h"
#include "store/net/address.h"

/* If a name has a last good answer, that is used as soon as the lookup has been
 * under way for so long. */
#define RESOLVE_PATIENCE_MS ((uint64_t)250)
#define RESOLVE_TROUBLE_MAX 160

struct resolve;

struct resolved {
	struct addresses addresses;
	/* "the name lookup ..." if it has not succeeded, else "". The addresses
	 * are then those of the last good answer, or there are none. */
	char trouble[RESOLVE_TROUBLE_MAX];
};

/* Starts a request. `done` is called once, on a later turn of the loop and
 * after `timeout_ms` at the latest; the request has then ended. NULL: memory or
 * threads are out. */
struct resolve *resolve_start(struct sched *s, const char *host,
			      uint64_t timeout_ms,
			      void (*done)(void *ctx, const struct resolved *r),
			      void *ctx) KV_MUSTCHECK;

/* Ends a request before its `done`, which is then not called. Does nothing for
 * NULL. */
void resolve_cancel(struct resolve *r);

/* Address number `i` of the result has accepted a connection, and never
 * answered. Later requests for the host get its other addresses first. */
void resolved_note_silent(const struct resolved *r, const char *host, size_t i);

/* Adds to the text of a failed connection that its address may be outdated, if
 * it is from the last good answer. */
void resolved_explain(const struct resolved *r, char *text, size_t cap);

#endif /* KV_RESOLVE_H */
