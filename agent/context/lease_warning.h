/* lease_warning.h: warns if a route copies leased keys, and its configuration
 * does not say how. By default the copies are ordinary keys. After a failover,
 * nothing deletes them, and nothing at the target shows that they were locks.
 *
 * The warning stays when its key is deleted, because most locks are held only
 * briefly. It is not saved, so a route that has been restarted looks at its
 * newest keys again. */
#ifndef KV_LEASE_WARNING_H
#define KV_LEASE_WARNING_H

#include "agent/context/named.h"
#include "store/base/scope.h"

struct route_env;

/* Fill it with zeros. A route that follows its source sets the first two. */
struct lease_warning {
	struct route_env *env;
	struct scope *scope;
	char *text; /* NULL: no leased key has been read */

	/* The look at the newest keys. */
	bool has_looked;
	struct scope_job job;
	struct arena arena;
	struct state_row *rows;
	size_t n;
	struct scope_work reading;
	struct named read;
};

/* These two take what the route has read from its source. */
void lease_warning_note_page(struct lease_warning *w,
			     const struct store_page *page);
void lease_warning_note_batch(struct lease_warning *w,
			      const struct store_batch *b);
/* Reads the ledger's newest keys at the source, unless it has done so. */
void lease_warning_look(struct lease_warning *w);
/* NULL: there is nothing to warn of. */
const char *lease_warning_text(const struct lease_warning *w);
void lease_warning_clear(struct lease_warning *w);

#endif /* KV_LEASE_WARNING_H */
