/* strays.h: the servers that were found not to be the store of their URI. They
 * belong to no route, and the journal of `ha` does not copy them. */
#ifndef KV_STATE_STRAYS_H
#define KV_STATE_STRAYS_H

#include "state/state.h"

int state_stray_load(struct state *st, const char *server, bool *is_stray,
		     struct kv_err *err) KV_MUSTCHECK;
/* Does nothing if the file was opened for reading. */
int state_stray_save(struct state *st, const char *server, bool is_stray,
		     struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_STATE_STRAYS_H */
