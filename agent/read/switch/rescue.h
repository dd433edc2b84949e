/* rescue.h: saves keys of the old store to an SQLite store file, before a
 * rejoin overwrites or deletes them.
 *
 *   rescue_add ... --> a batch is full --> saving.h --> `moved`
 *   rescue_finish --> the last batch --> count the keys --> close --> `moved`
 *
 * Nothing in the file is ever overwritten, so an interrupted rejoin can be
 * repeated. If the file already has the key with another value, the new value
 * goes to KEY~HASH.
 */
#ifndef KV_RESCUE_H
#define KV_RESCUE_H

#include "store/store.h"

struct rescue;

struct rescue_result {
	struct kv_err err; /* after an error nothing more is saved */
	bool finished;	   /* everything is on the disk */
	uint64_t keys;	   /* in the file, once finished */
};

/* The default file for the rejoin after a failover at that time, for kv_free:
 * STATE-saved-ROUTE-SECONDS.sqlite. A hash replaces a ROUTE that cannot be part
 * of a file's name. */
char *rescue_path(const char *state, const char *route,
		  uint64_t seconds) KV_MUSTCHECK;

/* Opens or creates the file that `uri` names. `moved` is called on the loop
 * when there is room again, or the result has changed. Errors as for
 * store_open. */
int rescue_open(const struct store_registry *registry, const struct store *from,
		const char *path, void (*moved)(void *ctx), void *ctx,
		struct rescue **out, struct kv_err *err) KV_MUSTCHECK;
/* `moved` is not called any more. NULL is allowed. */
void rescue_close(struct rescue *r);

/* Copies a pair. Keys come in ascending order; a key that does not means that
 * the pass has started over. The rescue must not be full. */
void rescue_add(struct rescue *r, struct slice key,
		const struct store_pair *old);
/* Must the pass wait for `moved`? False for NULL. */
bool rescue_is_full(const struct rescue *r);
/* No more pairs come. */
void rescue_finish(struct rescue *r);
const struct rescue_result *rescue_result(const struct rescue *r);

#endif /* KV_RESCUE_H */
