/* note.h: with `ha`, each write tells the next leader what it does.
 *
 * That leader makes rows of a conclusive note (state/record/record_notes.c), so
 * these rows can wait for a segment. Any other row gets one at once. */
#ifndef KV_NOTE_H
#define KV_NOTE_H

#include "agent/write/apply/apply.h"

/* Adds the note to a->write, and sets a->note_is_conclusive. */
void note_add(struct apply *a);

/* Of an operation that was done: has the key the version that the next leader
 * would infer from the note? */
bool note_tells_version(const struct store_op *op);

#endif /* KV_NOTE_H */
