/* clashes.h: finds where a configuration contradicts the recorded switches.
 *
 * Such a file is valid by itself. `check` and a reload refuse it. A process
 * that starts has no other file to go on with, so it stops only the routes
 * concerned.
 */
#ifndef KV_CLASHES_H
#define KV_CLASHES_H

#include "conf/conf.h"
#include "state/orders.h"
#include "store/store.h"

/* A list. NULL is the empty one. */
struct clash {
	struct clash *next;
	char *switched; /* the route whose switch the file contradicts */
	char *stopped;	/* the route that must not run */
	/* Until the file is corrected, nothing may change the switch either. */
	bool freezes_switch;
	unsigned line;
	struct kv_err err; /* KV_BAD_ARGUMENT */
};

/* Contacts no store. Reverse routes that `conf` has already are ignored. */
struct clash *clashes_find(const struct store_registry *registry,
			   const struct conf *conf,
			   const struct state_cut *rows,
			   size_t n_rows) KV_MUSTCHECK;
void clashes_free(struct clash *list);

/* Fails with the clash as a mistake in the file at `path`. */
int clash_refuse(const struct clash *c, const char *path, struct kv_err *err);

#endif /* KV_CLASHES_H */
