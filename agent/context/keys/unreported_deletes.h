/* unreported_deletes.h: keys whose delete the source's watch may never report.
 *
 * Some watches only compare lists of keys (caps.h, told_deletes). They miss a
 * key that came and went between two lists. The route may know such a key all
 * the same: it has read it by name, or the reverse route has written it. These
 * keys are kept here until the watch has reported them, or until they are read
 * again.
 *
 *   a row is saved; the source changed its key at index i --> unreported_add
 *   the watch reports a change of the key, at i or later -->
 * unreported_note_change all changes up to i are applied, without that key -->
 * unreported_due: the key has probably gone: read it
 *
 * When there are too many keys, all are dropped and `lost` is
 * set. follow.c then opens a new watch, which compares the source with the
 * ledger and finds the same keys.
 */
#ifndef KV_UNREPORTED_DELETES_H
#define KV_UNREPORTED_DELETES_H

#include "store/base/base.h"
#include "store/base/slice.h"
#include "store/base/slice_map.h"

#define UNREPORTED_MAX 65536

struct unreported_deletes {
	struct slice_map keys; /* of struct unreported_key, by source key */
	struct list order;     /* as they were added */
	uint64_t lowest;       /* no key has a lower index */
	bool lost;	       /* keys were dropped: open a new watch */
};

struct unreported_key {
	struct list order;
	uint64_t index;	  /* of the source's last known change */
	struct slice key; /* the target's */
	struct slice source_key;
};

void unreported_init(struct unreported_deletes *u);
/* Drops all keys, frees their memory, and resets `lost`. */
void unreported_clear(struct unreported_deletes *u);

/* Adds a key (both names are copied). If it is there already, the greater index
 * counts. Both names must be non-empty. */
void unreported_add(struct unreported_deletes *u, struct slice key,
		    struct slice source_key, uint64_t index);
/* The watch has reported a change of that source key: drops the key, unless the
 * change is older than the one that it was added for. */
void unreported_note_change(struct unreported_deletes *u,
			    struct slice source_key, uint64_t index);
/* The index that a source key was added for; 0: it is not in the set. */
uint64_t unreported_index(struct unreported_deletes *u,
			  struct slice source_key);

/* A key that has to be read once all changes up to `reached` are applied; NULL:
 * none. It stays in the set until unreported_drop(). */
struct unreported_key *unreported_due(struct unreported_deletes *u,
				      uint64_t reached);
void unreported_drop(struct unreported_deletes *u, struct unreported_key *k);
/* Is there such a key, or may there be one, as keys were dropped? Then the
 * checkpoint must not move to `reached` yet. */
bool unreported_is_due(struct unreported_deletes *u, uint64_t reached);

#endif /* KV_UNREPORTED_DELETES_H */
