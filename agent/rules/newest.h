/* newest.h: the newest keys of a ledger that is behind its open intents.
 *
 * A new leader of `ha` has the last writes only as intents, and they may reach
 * back further than the source's history does. */
#ifndef KV_NEWEST_H
#define KV_NEWEST_H

#include "state/ledger/ledger.h"

/* Removes the rows whose keys may have been deleted since, and returns how many
 * are left. */
size_t newest_without_deleted(struct state_row *rows, size_t n,
			      const struct state_intent *intents,
			      size_t n_intents);

/* The same for keys with any open intent. */
size_t newest_without_open(struct state_row *rows, size_t n,
			   const struct state_intent *intents,
			   size_t n_intents);

/* The last changes of the source that the rows and the intents know of, one for
 * each key that it has, newest first. They may lack their versions.
 * `saved_to` is the checkpoint's index.
 * Returns how many there are in *out, which is in the arena. */
size_t newest_at_source(const struct state_row *rows, size_t n,
			const struct state_intent *intents, size_t n_intents,
			uint64_t saved_to, struct arena *arena,
			struct state_row **out);

#endif /* KV_NEWEST_H */
