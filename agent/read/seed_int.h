/* seed_int.h: what seed.c (the pass and its window), seed_key.c (one key) and
 * seed_lend.c share. */
#ifndef KV_SEED_INT_H
#define KV_SEED_INT_H

#include "agent/read/seed.h"

/* The size of a batch of writes. A full window of them is most of the memory
 * that a seed needs. */
#define SEED_BYTES (1024U * 1024)

/* Starts on a later turn of the loop whatever can be started. */
void seed_step_later(struct seed *s);
/* Queues the batch in *slot for the window and empties the slot. Without keys
 * it stays. */
void seed_seal(struct seed *s, struct batch **slot);
/* Call this for each key. If the window is idle, it seals batches that have
 * waited a while, although they are not full. They would otherwise wait for the
 * end of the pass, which may be far off. */
void seed_seal_late(struct seed *s);
/* Is there room for another key? If not, the merge must pause. */
bool seed_has_room(struct seed *s);

/* Is the owner writing a key that this batch is to read? */
bool seed_waits_for_lent(struct seed *s, const struct batch *b);

/* merge_params.item; ctx is the seed. */
bool seed_item(void *ctx, const struct merge_item *item);

#endif /* KV_SEED_INT_H */
